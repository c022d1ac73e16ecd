/*
 * no_address.h - the peer address of a server that has none.
 *
 * A single server does not listen for other servers, see raftd(8).  Its
 * configurations store this text, until it moves to a real address.
 */
#ifndef RAFTD_HOST_BASE_NO_ADDRESS_H
#define RAFTD_HOST_BASE_NO_ADDRESS_H

#define HOST_NO_ADDRESS "unix:(none)"

#endif

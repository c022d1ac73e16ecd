/*
 * listener_address.h - what raftd and its gateways agree on about the address
 * of a listener.
 */
#ifndef RAFTCTL_LIB_BASE_LISTENER_ADDRESS_H
#define RAFTCTL_LIB_BASE_LISTENER_ADDRESS_H

#include <string.h>

/* A listener has one socket for each local address of its host name. */
#define LISTENER_SOCKETS_MAX 32

/*
 * Return the advertised address of a gateway without "https://".  An address
 * has this prefix if it belongs to a proxy that ends TLS.
 */
static inline const char *
listener_skip_https(const char *address)
{
	static const char scheme[] = "https://";

	return strncmp(address, scheme, sizeof(scheme) - 1) == 0
		   ? address + sizeof(scheme) - 1
		   : address;
}

#endif

/*
 * lend.h - send long bytes as a part of a call, without a copy.
 */
#ifndef RAFTCTL_LIB_CLIENT_LEND_H
#define RAFTCTL_LIB_CLIENT_LEND_H

#include "raftctl/lib/wire/mp.h"

struct call;

/*
 * Insert bytes at position `at` of the params of a call that has just begun,
 * see client_last_call().  The bytes must stay valid until the callback runs,
 * or until the client is freed.  The call must not have CLIENT_SESSION.
 */
void client_lend(struct call *, size_t at, struct mp_span bytes);

#endif

/*
 * address.h - the text of a socket's address.
 *
 *	unix:/path	/path	host:port	[::1]:port
 */
#ifndef RAFTCTL_LIB_BASE_TEXT_ADDRESS_H
#define RAFTCTL_LIB_BASE_TEXT_ADDRESS_H

#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"

#define ADDRESS_TEXT_MAX 256 /* including the NUL */

struct address {
	const char *path;	     /* within the text; NULL for TCP */
	char host[ADDRESS_TEXT_MAX]; /* without brackets */
	uint16_t port;
};

/* Return the path of a Unix socket's address, or NULL. */
const char *address_path(const char *text);
/* Return 0, or -EINVAL with a reason.  The port can be 0. */
int address_parse(const char *text, struct address *, struct errtext *);
/* Return true if the host is 0.0.0.0 or [::], in any notation. */
bool address_is_wildcard(const char *text);
/*
 * Replace a wildcard, to which no client can connect, by the host of the
 * server's peer address.  Return false if a wildcard cannot be replaced.
 */
bool address_replace_wildcard(
    char *text, size_t size, const void *peer, size_t peer_len);

#endif

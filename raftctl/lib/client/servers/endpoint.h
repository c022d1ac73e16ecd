/*
 * endpoint.h - the address at which a server accepts clients.
 *
 *	unix:/path	/path	host:port	[::1]:port
 *
 * Lists are separated by commas.  The parser checks only the text.  Host names
 * are resolved only when the program connects, because a name might not exist
 * yet when the list is parsed.
 */
#ifndef RAFTCTL_LIB_CLIENT_SERVERS_ENDPOINT_H
#define RAFTCTL_LIB_CLIENT_SERVERS_ENDPOINT_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>
#include <time.h>

#include "raftctl/lib/base/errtext.h"

#define ENDPOINT_TEXT_MAX 256 /* including the NUL */
#define ENDPOINTS_MAX 64      /* maximum entries per list */
#define ENDPOINT_ADDRS_MAX 8  /* maximum addresses per host name */

struct endpoint_addr {
	struct sockaddr_storage sa;
	socklen_t len;
};

struct lookup; /* shared with the threads of a lookup */

struct endpoint {
	char text[ENDPOINT_TEXT_MAX]; /* as given by the user */
	char host[ENDPOINT_TEXT_MAX]; /* host name, IP address or path */
	char port[8];		      /* empty for a path */
	/* number of known addresses; 0: not resolved */
	unsigned count;
	/* An address keeps its position.  An unused position has the len 0. */
	struct endpoint_addr addr[ENDPOINT_ADDRS_MAX];
	struct lookup *lookup; /* running lookup, or NULL */
	time_t looked_up;      /* monotonic start time of the last lookup */
	bool failed;	       /* its server has failed */
};

/* Parse one address of len bytes.  Return 0, or -EINVAL with the reason. */
int endpoint_parse(
    const char *text, size_t len, struct endpoint *, struct errtext *);

/*
 * Parse a list of addresses.  The caller frees *list with free().  Return
 * -EINVAL if the list is empty.
 */
int endpoint_parse_list(const char *text, struct endpoint **list,
    unsigned *count, struct errtext *);

/*
 * Resolve the host name if its addresses are unknown.  Do not wait for the
 * resolver.  Return 0, or -EHOSTUNREACH with the resolver's error message.
 * While the lookup is running, return -EINPROGRESS; the caller should then try
 * again shortly.
 *
 * If the server fails, the caller sets the field `failed`, because the name
 * may now resolve to different addresses.  A later call then resolves the name
 * again.  The old addresses stay valid until that lookup succeeds.  New ones
 * alternate between IPv6 and IPv4 (RFC 8305, section 4).
 */
int endpoint_look_up(struct endpoint *, struct errtext *);
/*
 * Release the endpoint's lookup.  A caller of endpoint_look_up() must call this
 * function before freeing the endpoint.
 */
void endpoint_release(struct endpoint *);

/* Return the nth address of a resolved endpoint, modulo their number. */
const struct endpoint_addr *endpoint_address(
    const struct endpoint *, unsigned n);
bool endpoint_addr_is_equal(
    const struct endpoint_addr *, const struct endpoint_addr *);
bool endpoint_has_address(
    const struct endpoint *, const struct endpoint_addr *);
/* Write an address as a path, or as an IP address with a port. */
void endpoint_addr_text(const struct endpoint_addr *, char[ENDPOINT_TEXT_MAX]);
/* Return false for a path and for an IP address. */
bool endpoint_is_name(const struct endpoint *);
/*
 * Return true if both are paths, or both use TCP.  Servers identify their
 * clients differently on the two kinds.
 */
bool endpoint_is_same_kind(const struct endpoint *, const struct endpoint *);

#endif

/*
 * access.h - access control: check requests against the access rules.
 *
 * A client's name depends on how it connects.  Over TLS, the name comes from
 * the client's certificate.  Over a Unix socket, the name is the user ID.  Over
 * TCP without TLS, the client has no name.  A gateway also names the clients
 * that have logged in with a password.
 *
 * Each line of the file grants a right to a client, in one group or in all
 * groups.  The right covers all keys, or only the keys with a given prefix.  A
 * request without a matching line is refused.  Without rules, all requests are
 * allowed.  The local root user is an administrator unless the file has a line
 * for root, because root could edit the file anyway.
 *
 * The rules that the cluster stores have the same form.  A request must pass
 * both them and the file, see access_chain() and rule_set.h.
 *
 * A server checks each request as soon as it arrives from the client, and the
 * other servers trust this check.  The keys of a lease can change after the
 * check, so such a request also gets a guard.
 *
 * Format: raftd.access(5).
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_RULES_ACCESS_H
#define RAFTD_SERVER_RULES_ACCESS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/base/errtext.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/fsm/fsm.h"

#define ACCESS_WHO_MAX 72 /* size of "cn:", a name of 64 bytes, and the NUL */
#define ACCESS_FILE_MAX (1u << 20)
#define ACCESS_LINES_MAX 4096
#define ACCESS_DIGEST_MAX 17 /* size of 16 hex digits and the NUL */

struct access;
/* Rights of one client in one group, collected from all lines. */
struct access_grants;

/*
 * Read the file into *out, which the caller frees with access_free().  Return
 * 0, -EINVAL if a line is invalid, or another -errno.  The error text contains
 * the line number.
 */
int access_read_file(const char *path, struct access **out, struct errtext *);
/* Read access rules from memory, in the format of raftd.access(5). */
int access_parse(
    const char *text, size_t len, struct access **out, struct errtext *);
void access_free(struct access *); /* the argument can be NULL */
/*
 * Return the rules of a server that does not know the stored ones.  They admit
 * root and the server's own account.  Other clients can only ask for the status
 * and found a cluster, and get WIRE_NO_LEADER for the rest.  Return NULL if out
 * of memory.
 */
struct access *access_new_unknown(unsigned own_uid);
/*
 * Make `rules` allow only what the borrowed rules `also` allow, too.  These can
 * be NULL, and must not be a chain.
 */
void access_chain(struct access *rules, const struct access *also);
bool access_is_unknown(const struct access *); /* the argument can be NULL */
/*
 * Return the rules that keep the other ports as strict as etcd's: they admit
 * the users of struct root_users, and the client `exempt` unless it is "".
 * Other clients can only ask for the status and the members.  Return NULL if
 * out of memory.
 */
struct access *access_new_roots(
    struct mp_span names, const char *exempt, unsigned own_uid);
/*
 * Return the rules, or NULL if they do not apply to this client.  Those of
 * access_new_roots() apply neither to Unix sockets, which have file modes, nor
 * to etcd and HTTP clients, whose roles the gateway checks.
 */
const struct access *access_select(
    const struct access *, const char *who, bool is_etcd);
/*
 * Write a digest of the rules, without those for the users of this machine.
 * Order and repetitions do not count.  Return false if out of memory.
 */
bool access_digest(const struct access *, char text[ACCESS_DIGEST_MAX]);
/* Return true if no line grants a right. */
bool access_is_empty(const struct access *);
/* Return true if a client without a name has a right in group 1. */
bool access_admits_everybody(const struct access *);
/*
 * Return the next warning about a rule that probably grants nothing, such as
 * "line 2: no such user 'x'", or NULL after the last.  Set *next to 0 before
 * the first call.  These rules are no errors: a user may have been deleted, and
 * keys can contain any character.
 */
const char *access_next_warning(const struct access *, size_t *next);

/*
 * Write the rules that allow reading, for raftd-kafka: a map of `version` and
 * `rules`, and in a chain `also`.  Each rule is a map of who, group, prefix,
 * writes and admin.  If the rules are NULL, the map has `open` instead.
 */
void access_put_rules(struct mp_buf *, const struct access *, uint64_t version);

/*
 * Collect the rights of the client `who` in the group with this number and
 * name.  Return NULL if out of memory.  Do not use the result after
 * access_free() has freed the rules.
 */
struct access_grants *access_grants_new(
    const struct access *, const char *who, uint32_t group, const char *name);
void access_grants_free(struct access_grants *); /* the argument can be NULL */
bool access_is_admin(const struct access_grants *);
/* Do the same without grants.  Return false if out of memory. */
bool access_makes_admin(
    const struct access *, const char *who, uint32_t group, const char *name);
/* Return true if a method is refused only because the rules are unknown. */
bool access_needs_rules(const struct access_grants *, struct mp_span method);
/* Return true if the client may read every key, or make a backup. */
bool access_reads_all(const struct access_grants *);

/*
 * Callback that visits the keys and locks of a lease, see
 * fsm_key_ops.visit_client_lease.
 */
struct access_leases {
	const void *ctx;
	int (*holds)(const void *ctx, uint64_t lease,
	    bool (*visit)(void *arg, struct mp_span name), void *arg);
};

struct access_verdict {
	bool is_admin; /* only an administrator may send the request */
	/* Fields for the guard of the request (raftctl/lib/wire/guard.h).  The
	 * set is empty if the request needs no guard. */
	struct mp_buf set;
	bool is_partial, needs_content;
};

/*
 * Check whether the client may send this request to a group with this state
 * machine.  Return WIRE_OK, WIRE_DENIED with a reason, or the error of the
 * method's parser.  Return WIRE_BUSY if the request names a lease that this
 * server does not know yet, and WIRE_NO_LEADER only for unknown rules.  Only
 * administrators may call an unknown method.  The caller must release the
 * verdict, also after an error.
 */
enum wire_status access_check(const struct access_grants *,
    const struct fsm_ops *, const struct frame *, const struct access_leases *,
    struct access_verdict *, struct wire_error *);
void access_verdict_release(struct access_verdict *);

#endif

/*
 * rule_set.h - the access rules that one process enforces: those that the
 * cluster stores, and those of the server's file.
 *
 * Stored rules that cannot be parsed count as unknown, so no error lets a
 * client in.  These functions use neither sockets nor clocks, so that the
 * simulator can call them.
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_RULES_RULE_SET_H
#define RAFTD_SERVER_RULES_RULE_SET_H

#include "raftd/host/stored_rules.h"
#include "raftd/server/rules/access.h"

struct rule_set {
	struct access *file, *stored; /* NULL: there are none */
	struct access *unknown;	      /* see access_new_unknown() */
	struct access *roots;	 /* see access_new_roots(); NULL: not needed */
	bool lacks_roots;	 /* no memory for them: refuse all clients */
	uint64_t stored_version; /* as in struct stored_rules */
	/* This grows with each change, which frees the previous rules.  0:
	 * there have never been rules. */
	unsigned version;
};

/* Begin without rules.  Return 0 or -ENOMEM. */
int rule_set_init(struct rule_set *, unsigned own_uid);
void rule_set_release(struct rule_set *);
/* Replace the rules of the file, and take ownership of the new ones. */
void rule_set_replace_file(struct rule_set *, struct access *);
/*
 * Replace the stored rules, unless the set has this version.  Return 0, or the
 * error of access_parse(), after which they are unknown.
 */
int rule_set_adopt(
    struct rule_set *, uint64_t version, struct mp_span text, struct errtext *);
/* Replace the rules that apply without others, and take ownership of them. */
void rule_set_replace_roots(struct rule_set *, struct access *, bool is_needed);
/* Return all rules as a chain, or NULL if everything is allowed. */
const struct access *rule_set_get(const struct rule_set *);
/*
 * Check a text that the client `who` wants to store.  Return WIRE_OK, or
 * WIRE_DATA if a rule is invalid or doubtful, or if the client could not change
 * the rules again.
 */
enum wire_status rule_set_check_text(
    struct mp_span text, const char *who, struct wire_error *);

#endif

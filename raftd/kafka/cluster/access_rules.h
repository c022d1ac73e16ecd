/*
 * access_rules.h - a copy of raftd's access rules, see raftd.access(5).
 *
 * raftd checks each call that this process makes for a client.  That is not
 * enough for requests that this process answers itself, or executes under its
 * own name.  kafka_rights.h checks those requests against this copy.
 *
 * The settings from raftd name the current version of the rules.  Requests wait
 * until the copy has this version.  The copy can still be outdated when a write
 * reaches raftd, see request_call_checked().  Without rules, everything is
 * allowed.
 */
#ifndef RAFTD_KAFKA_CLUSTER_ACCESS_RULES_H
#define RAFTD_KAFKA_CLUSTER_ACCESS_RULES_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/cluster/own_calls.h"

struct access_rule;
struct streams;

/* The stored rules, or those of the file. */
struct rule_list {
	struct access_rule *rule; /* sorted by client and prefix */
	uint32_t count;
};

struct access_rules {
	uint64_t wanted;    /* version in the settings; 0: there are no rules */
	uint64_t version;   /* version of the copy */
	struct mp_buf text; /* reply of raftd; the rules point into it */
	struct rule_list list[2]; /* each of them must allow a request */
	uint32_t lists;
	bool is_open; /* this version has no rules */
	struct own_call call;
};

/* A question to the rules. */
struct rules_query {
	struct mp_span who;
	bool writes;
	/* NULL: at least one stream group */
	const struct streams *streams;
	/* RULES_TOPIC: the keys `name`/...; RULES_ANY_KEY: `name` is ignored */
	enum { RULES_KEY, RULES_TOPIC, RULES_ANY_KEY } kind;
	struct mp_span name;
};

/*
 * Fill a zeroed copy with the output of access_put_rules().  Call
 * rules_release() even if this fails.
 */
bool rules_read(struct access_rules *, struct mp_span text);
/* Return true if the copy is up to date.  Otherwise request a new copy. */
bool rules_are_current(struct kafka *);
/* Record that raftd has rules that are newer than `version`. */
void rules_expire(struct access_rules *, uint64_t version);
/* Return true if there are no rules, so that everything is allowed. */
bool rules_are_open(const struct access_rules *);
bool rules_allow(const struct kafka *, const struct rules_query *);
/* Return true if `who` has every right in stream groups that `other` has. */
bool rules_include(
    const struct kafka *, struct mp_span who, struct mp_span other);
void rules_release(struct access_rules *);

#endif

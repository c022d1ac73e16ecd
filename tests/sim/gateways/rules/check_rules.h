/*
 * check_rules.h - the access rules that the cluster stores: profile "rules".
 *
 * The clients are those of rights/rights.h, and job workers.  check_rights.h
 * judges their requests by the rules that check_rules_oldest() leaves possible.
 *
 *	check_rules.c	the oldest rules that each node may enforce
 *	change_rules.c	root, which stores rules and causes faults around that
 *	workers.c	workers that wait for jobs, and their producer
 *
 * A node must enforce at least the version
 *
 *	- that its status has reported, because `raftctl access set` trusts it;
 *	- that the cluster had when the node started with an empty disk.
 *
 * After a node has enforced stored rules, it must never allow everything again.
 */
#ifndef TESTS_SIM_GATEWAYS_RULES_CHECK_RULES_H
#define TESTS_SIM_GATEWAYS_RULES_CHECK_RULES_H

#include "tests/sim/gateways/rights/access_files.h"

/* From this time on, a node must know the rules of this entry. */
struct promise {
	uint64_t ns, index;
};

struct stored_history {
	struct access_file *text; /* each text that root has sent, by number */
	size_t text_count, text_cap;
	bool has_enforced[SIM_SERVERS_MAX];
	uint32_t life[SIM_SERVERS_MAX]; /* of the last start that was seen */
	struct promise *promise[SIM_SERVERS_MAX];
	size_t count[SIM_SERVERS_MAX], cap[SIM_SERVERS_MAX];
	struct task *producer; /* NULL: not running */
	unsigned worker_count;
};

/* Create r->stored.  With conf.rules_ms, start the tasks. */
void check_rules_start(struct rights *);
void check_rules_free(struct stored_history *);

/* Return the index of the oldest rules that the node may use at this time. */
uint64_t check_rules_oldest(const struct rights *, unsigned node, uint64_t ns);
/* Return the rules after an entry, or NULL if no rules are stored. */
const struct access_file *check_rules_at(const struct rights *, uint64_t index);

/* The status of a node has reported this version. */
void check_rules_reported(struct rights *, unsigned node, uint64_t version);
/* The first process of a node enforces this version after a turn. */
void check_rules_enforced(struct rights *, unsigned node, uint64_t version);

void change_rules(struct task *, void *rights);
void run_rules_worker(struct task *, void *rights);
void run_rules_producer(struct task *, void *rights);

#endif

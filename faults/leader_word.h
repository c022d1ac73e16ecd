/*
 * leader_word.h - replace the word "leader" in the arguments of a fault by the
 * ID of a server.  Scenarios, the command line of faults(8) and raftlab(1) all
 * choose the server with leader_find().
 */
#ifndef FAULTS_LEADER_WORD_H
#define FAULTS_LEADER_WORD_H

#include <stdbool.h>
#include <stdint.h>

#include "faults/lab.h"
#include "raftctl/lib/base/errtext.h"

/* The status of one server.  All fields are 0 if it did not respond. */
struct leader_report {
	uint64_t term;
	unsigned leader; /* 0: the server knows no leader */
	bool has_responded;
};

/*
 * Choose the leader from the reports of the lab's servers, which are indexed by
 * ID.  Return -ESRCH if there is no leader, or if a deposed leader still
 * believes that it leads.
 */
int leader_choose(const struct lab *,
    const struct leader_report report[LAB_SERVERS_MAX + 1], unsigned *id,
    struct errtext *);
/*
 * Ask each server with the program `raftctl`, and choose the leader of the
 * group in RAFT_GROUP.  Do not wait for an election.  Return 0 or -ESRCH.
 */
int leader_find(
    const struct lab *, const char *raftctl, unsigned *id, struct errtext *);

/*
 * Replace the word in place, also in lists such as "leader|1,2".  An ID is
 * shorter than the word, so the arguments do not grow.
 */
void leader_replace(int argc, char *const argv[], unsigned id);
/*
 * Find the leader once and replace the word.  If no argument has the word, ask
 * no server and set *id to 0.  Return 0 or -ESRCH.
 */
int leader_resolve(const struct lab *, int argc, char *const argv[],
    unsigned *id, struct errtext *);

#endif

/*
 * leader_word.h - replace the word "leader" in the arguments of a fault by the
 * ID of a server.  Scenarios, the command line of faults(8) and raftlab(1) all
 * choose the server with leader_find().
 */
#ifndef FAULTS_LAB_LEADER_WORD_H
#define FAULTS_LAB_LEADER_WORD_H

#include <stdint.h>

#include "faults/lab/lab.h"
#include "raftctl/lib/base/errtext.h"

/*
 * The status of one server.  All fields are 0 if it did not respond.  Outside
 * group 1, the ID of a member can differ from that of its server.
 */
struct leader_report {
	uint64_t term;
	uint64_t leader;  /* member ID; 0: the server knows no leader */
	uint64_t member;  /* the server's own member ID */
	uint64_t members; /* size of the group */
};

/*
 * Choose the server that leads the highest term, from the reports of the lab's
 * servers, which are indexed by ID.  Return -ESRCH if there is no leader.
 */
int leader_choose(const struct lab *,
    const struct leader_report report[LAB_SERVERS_MAX + 1], unsigned *id,
    struct errtext *);
/*
 * Ask the servers with the program `raftctl`, and choose the leader of the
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

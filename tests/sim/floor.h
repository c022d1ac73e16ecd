/*
 * floor.h - the rise of a group to the floor, see raise_level.c.
 *
 * Every new group begins below the floor.  These rules hold in all profiles:
 *
 *  - A server below the floor starts no linearizable read.
 *  - A leader below the floor writes no command other than `rules`.
 *  - It raises its group only after group 1 on its server has reached the
 *    floor, and never above the level of group 1.
 *  - While it waits for group 1, it refuses requests after an election timeout.
 *  - A majority reaches the floor without the other members.
 *
 * The knobs first_floor_ms, late_founder_ms and floor_faults hinder the rise.
 */
#ifndef TESTS_SIM_FLOOR_H
#define TESTS_SIM_FLOOR_H

#include <stdbool.h>
#include <stdint.h>

struct host_reply;
struct job;
struct server;

/* The data about a server since its last start. */
struct floor_state {
	uint32_t first_level; /* highest one that group 1 has shown */
	uint64_t index, term; /* of its `rules` entry, while that is pending */
	bool has_just_proposed; /* this entry */
	bool has_refused;	/* a request, while it waited for group 1 */
};

/* Check a write job, a reply that is being sent, and the state after a turn. */
void floor_check_write(struct server *, const struct job *);
void floor_check_reply(struct server *, const struct host_reply *);
void floor_check_turn(struct server *);
/* Check the leader of a group whose members have applied all entries. */
void floor_check_reached(const struct server *);
void floor_note_crash(const struct server *);
/*
 * Kill or isolate a leader that has just proposed the floor, if the run has
 * such a fault left.  Return true if it was killed.
 */
bool floor_interrupt_leader(struct server *);

#endif

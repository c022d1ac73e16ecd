/*
 * limping.h - PLANNED_LIMP, and the checks that go with it.
 *
 * In an otherwise healthy cluster, some links become slow.  The cause is a
 * fault, or a load that fills the network card or the processor quota of equal
 * servers.  The knob "limp" selects a scenario with one or two such stages.
 *
 * Each stage limits the number of trials, and says whether the leadership must
 * move or stay.  Only a server with a fault may judge itself sick.
 */
#ifndef TESTS_SIM_LIMPING_H
#define TESTS_SIM_LIMPING_H

#include "tests/sim/sim_server.h"

/* Set the other knobs to fit the knob "limp". */
void limping_draw_knobs(struct swarm *, uint64_t seed);
void limping_set_options(const struct server *, struct host_options *);

struct limping {
	unsigned stage;
	uint64_t began_ns;     /* of the stage; 0: not yet */
	struct server *leader; /* when the stage began */
	struct server *last;   /* the last known leader, and its term */
	uint64_t term;
	unsigned terms; /* that have begun in this stage */
	/* These sets have one bit for each server. */
	uint32_t on_trial, tried, faulty, noticed;
	bool has_restarted; /* the server on trial */
	uint64_t pause_ns;  /* start of the next pause of a starved server */
	/* the equal servers, and their load */
	uint64_t card_bytes_per_s, percent, queue_ns, burst_ns, gap_ns;
};

#define LIMPING_STEP_NS (10 * SIM_MS)
void limping_step(struct sim *, struct limping *);

#endif

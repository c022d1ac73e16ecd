/*
 * limping.h - PLANNED_LIMP, and the checks that go with it.
 *
 * In an otherwise healthy cluster, some links become slow for the rest of the
 * run.  Depending on the knob "limp", leadership must either move away within
 * 15 seconds or stay.  From then on, no term may begin.
 *
 * In other scenarios, the servers are equal and have no fault.  A random load,
 * steady or in bursts, fills the network card or the processor quota of some of
 * them.  The leader must stay, and no server may judge itself sick.
 */
#ifndef TESTS_SIM_LIMPING_H
#define TESTS_SIM_LIMPING_H

#include "tests/sim/sim_server.h"

/* Set the other knobs to fit the knob "limp". */
void limping_draw_knobs(struct swarm *, uint64_t seed);
void limping_set_options(const struct server *, struct host_options *);

struct limping {
	struct server *leader; /* when the fault began; NULL: not yet */
	uint64_t term;	       /* that must last; 0: not known yet */
	uint64_t pause_ns;     /* start of the next pause of a starved server */
	bool is_noticed;       /* a server has judged itself sick */
	/* the equal servers, and their load; burst_ns 0: not drawn yet */
	uint64_t card_bytes_per_s, millicores, queue_ns, burst_ns, gap_ns;
};

#define LIMPING_STEP_NS (10 * SIM_MS)
void limping_step(struct sim *, struct limping *);

#endif

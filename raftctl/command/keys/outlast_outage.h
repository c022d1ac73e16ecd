/*
 * outlast_outage.h - let one write wait for the servers without a time limit.
 *
 * A command must not repeat a write after a timeout, because the servers may
 * have applied it.  Within one call, the client retries with the same sequence
 * number, which is safe.  Therefore, this module extends the call itself.
 */
#ifndef RAFTCTL_COMMAND_KEYS_OUTLAST_OUTAGE_H
#define RAFTCTL_COMMAND_KEYS_OUTLAST_OUTAGE_H

#include <time.h>

#include "raftctl/cli/cli.h"

struct outage {
	uint64_t timeout_ms; /* the command's own time limit */
	timer_t timer;
	bool has_timer;
};

/*
 * Suspend the time limit.  If outage_end() is not called within that limit,
 * print that no server responds.
 */
void outage_begin(struct cli *, struct outage *);
void outage_end(struct cli *, struct outage *);

#endif

/*
 * lease.h - the Lease that lets only one operator work at a time.
 */
#ifndef RAFTD_OPERATOR_API_LEASE_H
#define RAFTD_OPERATOR_API_LEASE_H

#include <stdint.h>

#include "raftctl/lib/base/errtext.h"

#define LEASE_SECONDS 30

/* Set `space` and `holder`, and zero the rest. */
struct lease {
	const char *space, *holder;
	/* The clocks of two nodes can differ, so measure the age here. */
	char seen_version[64];
	uint64_t seen_ms;
};

/*
 * Take or renew the Lease.  Return 0, -EEXIST if another operator holds it, or
 * an error of kube.h.
 */
int lease_hold(struct lease *, struct errtext *);
/* Give up the Lease, if this operator holds it. */
void lease_release(const struct lease *);

#endif

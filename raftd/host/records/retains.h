/*
 * retains.h - the kind of a group.  Only this folder and the start may ask for
 * it; other code uses the answers in records.h.
 */
#ifndef RAFTD_HOST_RECORDS_RETAINS_H
#define RAFTD_HOST_RECORDS_RETAINS_H

#include "raftd/host/base/base.h"

/* Return true if the group keeps old entries, see retain_log.h. */
static inline bool
retains(const struct host *h)
{
	return h->ops->log != NULL;
}

#endif

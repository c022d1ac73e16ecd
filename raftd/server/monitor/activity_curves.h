/*
 * activity_curves.h - draw the last hour on the status page.
 */
#ifndef RAFTD_SERVER_MONITOR_ACTIVITY_CURVES_H
#define RAFTD_SERVER_MONITOR_ACTIVITY_CURVES_H

#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/server/monitor/activity.h"

/* Append a section with small curves in SVG. */
void curves_put(struct mp_buf *, const struct activity *);
/* Append a duration such as "0.25 s", "12 s", "5 min" or "3 h 20 min". */
void curves_put_duration(struct mp_buf *, uint64_t ns);

#endif

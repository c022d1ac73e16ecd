/*
 * outages.h - stop servers and zones as `health --can-stop` allows.
 */
#ifndef TESTS_SIM_ADMIN_OUTAGES_H
#define TESTS_SIM_ADMIN_OUTAGES_H

#include "tests/sim/admin/admin.h"

/* Test the verdict while faults last and replicas move: rule 13. */
void outages_stop_allowed(struct admin *);
/* Stop a zone until its replicas are rebuilt, and start it again: rule 14. */
void outages_lose_zone(struct admin *);

#endif

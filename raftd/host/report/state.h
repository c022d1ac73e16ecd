/*
 * state.h - what the process adds to the status.
 */
#ifndef RAFTD_HOST_REPORT_STATE_H
#define RAFTD_HOST_REPORT_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/host.h"

struct report_state {
	char restart_for[HOST_RESTART_MAX]; /* see host_set_restart_for() */
	const char *warning;		    /* see host_set_warning() */
	bool has_unlisted;		    /* see host_set_unlisted() */
	struct host_certificates certificates;
};

#endif

/*
 * state.h - what the process adds to the status.
 */
#ifndef RAFTD_HOST_REPORT_STATE_H
#define RAFTD_HOST_REPORT_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/host.h"

/* The state of stored_rules.c. */
struct rules_state {
	uint64_t rev;	/* of the rules at the last call */
	uint64_t index; /* applied index at which they were first seen */
	/* the write that commits this index on disk; UINT64_MAX: none yet */
	uint64_t seq;
	uint64_t enforced; /* see host_set_enforced_rules() */
	const char *file;  /* see host_set_access_file() */
	bool is_reload_refused;
	bool may_lack; /* at the start, the state may have lacked rules */
};

struct report_state {
	struct rules_state rules;
	char restart_for[HOST_RESTART_MAX]; /* see host_set_restart_for() */
	const char *warning;		    /* see host_set_warning() */
	bool has_unlisted;		    /* see host_set_unlisted() */
	struct host_certificates certificates;
};

#endif

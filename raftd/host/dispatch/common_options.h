/*
 * common_options.h - the options that the host reads, whatever the method is.
 *
 * The options are a map in the last parameter.  An option that is nil counts as
 * missing.  The state machine checks whether a method accepts an option.
 *
 * Ownership: the spans point into the params.
 *
 * Format: raftrpc(5).
 */
#ifndef RAFTD_HOST_DISPATCH_COMMON_OPTIONS_H
#define RAFTD_HOST_DISPATCH_COMMON_OPTIONS_H

#include "raftctl/lib/wire/mp.h"

enum common_option {
	COMMON_GROUP = 1,
	COMMON_SESSION = 2,
	COMMON_READ = 4,
	COMMON_MAX_STALE = 8,
	COMMON_WAIT = 16,
	COMMON_SINCE = 32,
};

struct common_options {
	bool is_array;	  /* the params are an array */
	unsigned given;	  /* options with a valid value: enum common_option */
	unsigned invalid; /* options that are repeated or have the wrong type */
	uint64_t group, max_stale_ms, wait_ms;
	uint64_t since; /* UINT64_MAX if missing: the session lasts for a day */
	struct mp_span session, read;
};

void common_options_read(struct mp_span params, struct common_options *);

#endif

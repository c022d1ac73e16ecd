/*
 * run_options.h - the options of `loadgen run`.
 */
#ifndef LOADGEN_LOAD_RUN_OPTIONS_H
#define LOADGEN_LOAD_RUN_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

#include "loadgen/load/workload.h"

#define RUN_SLOTS_MAX (1u << 20) /* limit for clients * pipeline */
#define RUN_LINKS_MAX 4096
#define RUN_PREFIX_MAX 64
#define RUN_FRESH_LEN 17 /* bytes that --fresh adds to the prefix */

enum run_read { RUN_LINEARIZABLE, RUN_LEASE, RUN_STALE, RUN_READS };
enum run_target { RUN_ANY, RUN_LEADER, RUN_TARGETS };
/*
 * The content of values: random bytes, which cannot be compressed, or letters.
 */
enum run_values { RUN_VALUES_RANDOM, RUN_VALUES_TEXT, RUN_VALUES_KINDS };
enum run_progress { RUN_TEXT, RUN_JSON, RUN_QUIET, RUN_PROGRESSES };
/* The format of the result.  AUTO: text on a terminal, otherwise JSON. */
enum run_output { RUN_OUTPUT_TEXT, RUN_OUTPUT_JSON, RUN_OUTPUT_AUTO };

struct run_options {
	const char *endpoints;
	/* shared by all connections, see client_stay_in_cluster(); or NULL */
	char *cluster;
	uint32_t clients;
	uint32_t pipeline;    /* maximum operations in flight per client */
	uint32_t connections; /* number of connections that all clients share */
	uint32_t asked_connections; /* argument of --connections, or 0 */
	double rate;		    /* operations per second, 0: closed loop */
	uint64_t time_ms;
	/* number of operations to measure; 0: measure for time_ms */
	uint64_t ops;
	uint64_t warmup_ms;
	uint32_t timeout_ms; /* limit for one operation */
	struct work_options work;
	uint32_t value_size;
	enum run_values values;
	bool load;	 /* store each key once before the warm-up */
	bool preloads;	 /* the same in a separate, faster run */
	bool is_fresh;	 /* --fresh, see keyspace.h */
	bool has_prefix; /* --prefix was given */
	enum run_read read;
	enum run_target target;
	bool has_target; /* --target was given */
	enum run_progress progress;
	enum run_output output;
	const char *prefix;  /* beginning of each key */
	const char *history; /* history file, or NULL */
	const char *hgrm;    /* file for percentiles, or NULL */
	uint32_t watchers, lockers;
};

extern const char *const run_read_names[RUN_READS];
extern const char *const run_target_names[RUN_TARGETS];
extern const char *const run_values_names[RUN_VALUES_KINDS];

/*
 * Parse the options.  Return -1 if the load can start, or the exit status after
 * --help or an error.
 */
int run_options_parse(int argc, char **argv, struct run_options *);
/*
 * Return true if the history or the percentiles go to standard output.  In this
 * case, the caller must not print the result to standard output.
 */
bool run_options_fill_stdout(const struct run_options *);
/* Return true if the result is text: on a terminal, or with -o text. */
bool run_options_want_text(const struct run_options *);
/*
 * Return true if advice belongs on standard error.  A script that has turned
 * off the text of the progress may parse that stream.
 */
bool run_options_want_warnings(const struct run_options *);
/* Warn if --connections was more than the clients can use. */
void run_options_warn_connections(const struct run_options *);
/*
 * Prepare a load that begins without keys: set `preloads` if the mix reads
 * keys, and they are small enough to store unasked.
 */
void run_options_start_empty(struct run_options *);

#endif

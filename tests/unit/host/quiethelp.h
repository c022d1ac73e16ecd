/*
 * quiethelp.h - let days pass for a server in memory, and restart it.
 */
#ifndef TESTS_UNIT_HOST_QUIETHELP_H
#define TESTS_UNIT_HOST_QUIETHELP_H

#include "tests/unit/host/requesthelp.h"

#define MINUTE_MS UINT64_C(60000)
#define HOUR_MS (60 * MINUTE_MS)
#define DAY_MS (24 * HOUR_MS)

static struct host_options options; /* for the next start */
static void (*event_cb)(void *, enum host_log_level, const char *) = env_log;

static inline void
run_turns(unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		turn(&server);
}

/* Let time pass in steps that count as replicated time. */
static inline void
pass_ms(uint64_t ms, uint64_t step_ms)
{
	for (; ms >= step_ms; ms -= step_ms) {
		server.now_ns += step_ms * MS_NS;
		server.host->now.mono_ns += step_ms * MS_NS;
		server.host->clock.steady_ns += step_ms * MS_NS;
		run_turns(3);
		/* An open job would look like a stalled disk. */
		for (int i = 0; i < TURNS && server.host->log.jobs_out > 0; i++)
			turn(&server);
	}
}

static inline void
pass_hours(uint64_t hours)
{
	pass_ms(hours * HOUR_MS, 10 * MINUTE_MS);
}

static inline void
open_at(uint64_t now_ns)
{
	struct errtext et = {""};

	ck_assert_msg(
	    server_open_as(&server, mem, &options, &et) == 0, "%s", et.text);
	server.host->env.log = event_cb;
	server.now_ns = now_ns;
	ck_assert(becomes_leader(&server));
	run_turns(TURNS);
}

static inline void
set_options(bool streams)
{
	options = server_options("peer:1", 1);
	options.streams = streams;
	options.snapshot_bytes = 64u << 20;
	options.clean_ms = DAY_MS;
	options.history_ns = 10 * MINUTE_MS * MS_NS;
	options.history_bytes = 256u << 20;
}

static inline void
start_quiet(void)
{
	mem = mem_new();
	open_at(UINT64_C(1000000000));
}

static inline void
crash_and_start(void)
{
	const uint64_t now_ns = server.now_ns;

	server_close(&server);
	open_at(now_ns);
}

#endif

/*
 * lock_options.c - options of `lock` and `elect`.
 */
#include "raftctl/command/locks/lock_options.h"

#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/tasks/lease_times.h"
#include "raftctl/lib/client/tasks/lock_holder.h"

const struct lock_options lock_defaults = {
    .ttl_ms = 10000, .busy_status = -1, .slots = 1};

/*
 * Parse optarg as a duration.  `name` is the name of the option.  Return a
 * negative number if the command should continue, else the exit status.
 */
static int
parse_lock_time(struct cli *cli, const char *name, uint64_t *ms)
{
	double seconds;
	char *end;

	/* Like flock(1), accept a number without a unit, such as 0.5, as
	 * seconds. */
	if (strcmp(name, "wait") == 0 && optarg[0] != '\0' &&
	    strspn(optarg, "0123456789.") == strlen(optarg)) {
		seconds = strtod(optarg, &end);
		if (*end == '\0' && end != optarg && seconds <= UINT32_MAX) {
			*ms = (uint64_t)(seconds * 1000);
			return -1;
		}
	}
	if (units_duration_ms(optarg, ms) < 0)
		return cli_usage(cli,
		    "--%s must be a time such as 250ms, 5s or 2m, not '%s'",
		    name, optarg);
	return -1;
}

static int
parse_busy_status(struct cli *cli, struct lock_options *o)
{
	uint64_t status;

	if (units_u64(optarg, &status) < 0 || status > 255)
		return cli_usage(cli,
		    "-E must be an exit status from 0 to 255, not '%s'",
		    optarg);
	o->busy_status = (int)status;
	return -1;
}

int
lock_parse_option(struct cli *cli, const char *name, struct lock_options *o)
{
	if (strcmp(name, "conflict-exit-code") == 0)
		return parse_busy_status(cli, o);
	if (strcmp(name, "ttl") == 0)
		return parse_lock_time(cli, name, &o->ttl_ms);
	if (strcmp(name, "wait") == 0) {
		o->has_wait = true;
		return parse_lock_time(cli, name, &o->wait_ms);
	}
	if (strcmp(name, "grace") == 0) {
		o->has_grace = true;
		return parse_lock_time(cli, name, &o->grace_ms);
	}
	o->nonblock |= strcmp(name, "nonblock") == 0;
	o->no_leftovers |= strcmp(name, "close") == 0;
	return -1;
}

int
lock_check_options(struct cli *cli, struct lock_options *o)
{
	if (o->ttl_ms < LOCK_TTL_MS_MIN || o->ttl_ms > LOCK_TTL_MS_MAX)
		return cli_usage(cli, "--ttl must be between 100ms and 24h");
	if (!o->has_grace)
		o->grace_ms = lease_grace_ms(o->ttl_ms);
	/* Limit --grace, because SIGTERM must not be sent before the first
	 * renewal, which is due after a third of --ttl. */
	if (o->grace_ms > o->ttl_ms / 2)
		return cli_usage(cli, "--grace must be at most half of --ttl");
	if (o->nonblock && o->has_wait)
		return cli_usage(cli, "-n cannot be combined with -w");
	if (o->name[0] == '\0' || strlen(o->name) > WIRE_KEY_LEN_MAX)
		return cli_usage(cli, "the name of the lock or election must "
				      "be 1 to 4096 bytes long");
	return -1;
}

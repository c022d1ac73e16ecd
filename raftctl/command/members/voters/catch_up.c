/*
 * catch_up.c - keep a command waiting while members catch up with the leader.
 */
#include "raftctl/command/members/voters/catch_up.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/registry.h"

/* Loading a snapshot shows no progress.  Assume at least this speed. */
#define LOAD_BYTES_PER_MS 1000
#define LINE_MS 1000 /* between two lines about the lag */

/* Add to the meter, and begin it if it shows nothing or another phase. */
static void
show_progress(struct catch_up *c, const struct member *m, uint64_t amount)
{
	const bool is_snapshot = m->snapshot_total != 0;

	if (c->shown != 0 && c->shown != m->id)
		return;
	if (c->shown == 0 || c->shows_snapshot != is_snapshot) {
		meter_end();
		if (is_snapshot) {
			meter_begin("send snapshot", m->snapshot_total);
			amount = m->snapshot_sent;
		} else {
			meter_begin_count("catch up", "entries", 0);
		}
	}
	c->shown = m->id;
	c->shows_snapshot = is_snapshot;
	meter_add(amount);
}

/* Return the bytes or entries by which the member has advanced. */
static uint64_t
measure_advance(struct catch_up_member *was, const struct member *m)
{
	uint64_t amount = 0;

	if (m->snapshot_total != 0) {
		if (m->snapshot_total != was->snapshot_total)
			was->snapshot_sent = 0; /* another snapshot */
		was->snapshot_total = m->snapshot_total;
		if (m->snapshot_sent > was->snapshot_sent) {
			amount = m->snapshot_sent - was->snapshot_sent;
			was->loaded_by_ms =
			    mono_ms() + m->snapshot_total / LOAD_BYTES_PER_MS;
			was->snapshot_sent = m->snapshot_sent;
		}
		was->lowest_lag = m->lag; /* it grows during the transfer */
	} else if (m->lag < was->lowest_lag) {
		amount = was->lowest_lag - m->lag;
		was->lowest_lag = m->lag;
	}
	return amount;
}

static bool
is_loading(const struct cli *cli, const struct catch_up_member *was,
    const struct member *m)
{
	return m->snapshot_total != 0 &&
	       m->snapshot_sent == m->snapshot_total &&
	       m->contact_ms < cli->timeout_ms && mono_ms() < was->loaded_by_ms;
}

void
catch_up_poll(struct cli *cli, struct catch_up *c, const struct members *now)
{
	const struct member *shown;

	for (unsigned i = 0; i < now->count; i++) {
		const struct member *m = &now->member[i];
		struct catch_up_member *was = &c->member[i];
		uint64_t amount;

		/* Ignore the varying lag of a member that has caught up. */
		if (was->id != m->id ||
		    (member_has_caught_up(m) && c->shown != m->id))
			*was = (struct catch_up_member){
			    .id = m->id, .lowest_lag = m->lag};
		amount = measure_advance(was, m);
		if (amount > 0 || is_loading(cli, was, m))
			cli_restart_timeout(cli);
		if (amount > 0)
			show_progress(c, m, amount);
	}
	shown = find_member(now, c->shown);
	if (c->shown != 0 && (shown == NULL || member_has_caught_up(shown))) {
		meter_end();
		c->shown = 0;
	}
}

bool
catch_up_begin_line(const struct cli *cli)
{
	if (cli->quiet ||
	    (cli->progress != NULL && strcmp(cli->progress, "text") != 0))
		return false;
	meter_hide();
	return true;
}

void
catch_up_print_lag(const struct cli *cli, struct catch_up *c,
    const struct member *m, uint64_t server)
{
	char group[REGISTRY_NAME_MAX + 16] = "", name[MEMBER_NAME_MAX];

	if (m == NULL ||
	    (c->printed_ms != 0 && (m->lag == c->printed_lag ||
				       mono_ms() - c->printed_ms < LINE_MS)) ||
	    !catch_up_begin_line(cli))
		return;
	c->printed_lag = m->lag;
	c->printed_ms = mono_ms();
	if (cli->subject != NULL)
		(void)snprintf(group, sizeof(group), "'%s': ", cli->subject);
	fprintf(stderr, "raftctl: %s%s: %s, %llu entries behind\n", group,
	    member_name(m->id, server, name), m->voter ? "voter" : "learner",
	    (unsigned long long)m->lag);
}

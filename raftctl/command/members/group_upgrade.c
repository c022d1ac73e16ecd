/*
 * group_upgrade.c - group upgrade: let the stream groups follow the feature
 * level of the cluster.
 */
#include <stdio.h>

#include "raftctl/command/members/group_commands.h"
#include "raftctl/command/members/query_members.h"
#include "raftctl/lib/wire/feature_level.h"

static const struct output_column columns[] = {
    {"GROUP", "group"},
    {"NAME", "name"},
    {"LEVEL", "level"},
    {0},
};

/* Store the decision in group 1.  Return -1, or the exit status. */
static int
allow_upgrade(struct cli *cli)
{
	struct client_answer a;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, 0);
	(void)cli_write(cli, "streams.upgrade", &b, NULL, &a);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return a.status == WIRE_OK ? -1 : wire_status_info(a.status)->exit;
}

/* Return the level of a group, or 0.  Wait until it is at least `wanted`. */
static uint64_t
await_level(struct cli *cli, uint32_t group, uint64_t wanted)
{
	uint64_t level = 0;
	char number[12];
	struct cli in;

	(void)snprintf(number, sizeof(number), "%u", group);
	cli_restart_timeout(cli);
	in = placement_select_group(cli, number);
	for (;;) {
		(void)query_status_number(
		    &in, "level_in_effect", cli_left_ms(cli), &level);
		if (level >= wanted || cli_left_ms(cli) <= 2 * GROUP_POLL_MS)
			break;
		cli_sleep(GROUP_POLL_MS);
	}
	client_sync_close(in.sync);
	return level;
}

/* Print the levels of the stream groups.  Return the exit status. */
static int
report_levels(struct cli *cli, const struct placement *p, uint64_t wanted)
{
	struct output_table t;
	int status = 0;

	output_begin(&t, cli->format, columns);
	for (unsigned i = 0; i < p->count; i++) {
		const struct registry_group *g = &p->group[i].record;
		uint64_t level;

		if (!g->streams)
			continue;
		level = await_level(cli, g->id, wanted);
		output_record(
		    &t, json_pack("{s:I, s:s, s:o}", "group", (json_int_t)g->id,
			    "name", g->name, "level",
			    level > 0 ? json_integer((json_int_t)level)
				      : json_null()));
		if (level < wanted)
			status = cli_fail(cli, WIRE_TIMEOUT,
			    "group '%s' has not reached feature level %d yet: "
			    "it rises when all its replicas run",
			    g->name, (int)wanted);
	}
	output_end(&t);
	return status;
}

int
group_upgrade(struct cli *cli, const struct group_args *a)
{
	struct placement p;
	int status;

	if (a->operands > 0)
		return cli_usage(cli, "'group upgrade' takes no operands");
	status = a->dry_run ? -1 : allow_upgrade(cli);
	if (status >= 0)
		return status;
	status = placement_load_registry(cli, &p);
	if (status < 0)
		status =
		    report_levels(cli, &p, a->dry_run ? 0 : FSM_LEVEL_YEARS);
	placement_release(&p);
	return status;
}

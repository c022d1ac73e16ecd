/*
 * group_upgrade.c - group upgrade: let the stream groups follow the feature
 * level of the cluster.
 */
#include <stdio.h>

#include "raftctl/command/members/group_commands.h"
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

/*
 * Wait until the level of a group is at least `wanted`.  Return the level, or 0
 * with the reason in *e.
 */
static uint64_t
await_level(
    struct cli *cli, uint32_t group, uint64_t wanted, struct wire_error *e)
{
	struct client_answer a;
	uint64_t level = 0;
	char number[12];
	struct cli in;

	(void)snprintf(number, sizeof(number), "%u", group);
	cli_restart_timeout(cli);
	in = placement_select_group(cli, number);
	for (;;) {
		struct mp_cur c;
		struct mp_map m;

		(void)cli_try_call(&in, "status", NULL,
		    CLIENT_READ | CLIENT_ANY_SERVER, cli_left_ms(cli), &a);
		c = mp_cur(a.result.data, a.result.len);
		if (mp_read_mapping(&c, &m) == 0)
			(void)mp_get_u64(&m, "level_in_effect", &level);
		mp_buf_release(&a.result);
		if (level >= wanted || cli_left_ms(cli) <= 2 * GROUP_POLL_MS)
			break;
		cli_sleep(GROUP_POLL_MS);
	}
	*e = a.error;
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
		char text[WIRE_ERROR_TEXT_MAX];
		struct wire_error e;
		uint64_t level;

		if (!g->streams)
			continue;
		level = await_level(cli, g->id, wanted, &e);
		output_record(
		    &t, json_pack("{s:I, s:s, s:o}", "group", (json_int_t)g->id,
			    "name", g->name, "level",
			    level > 0 ? json_integer((json_int_t)level)
				      : json_null()));
		if (level == 0 && wanted > 0 && e.status != WIRE_OK)
			status = cli_fail(cli, WIRE_TIMEOUT,
			    "cannot read the feature level of group '%s': %s",
			    g->name, wire_error_text(&e, text));
		else if (level < wanted)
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

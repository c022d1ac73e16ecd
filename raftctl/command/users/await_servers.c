/*
 * await_servers.c - wait until the servers enforce a stored change.
 */
#include "raftctl/command/users/await_servers.h"

#include "raftctl/lib/base/text/jsontext.h"

#define POLL_MS 20

/* Return a server that responds, but lacks the change. */
static const struct member_answer_row *
find_late_server(const struct member_answers *s, const struct awaited_change *c)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status != NULL
			? jsontext_u64(s->rows[i].status, c->key) < c->rev
			: c->is_strict &&
			      s->rows[i].error.status == WIRE_DENIED)
			return &s->rows[i];
	return NULL;
}

static void
name_unchecked_servers(const struct cli *cli, const struct member_answers *s)
{
	if (!s->members_known)
		cli_warn(cli, "the change is stored, but not all servers were "
			      "checked, because no leader responds");
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status == NULL)
			cli_warn(cli,
			    "the change is stored, but server %llu was not "
			    "checked: %s",
			    (unsigned long long)s->rows[i].id,
			    s->rows[i].error.message);
}

/* Report why the wait has not ended.  `late` can be NULL. */
static int
fail_to_confirm(struct cli *cli, const struct member_answer_row *late)
{
	if (late == NULL)
		return cli_fail(cli, WIRE_UNKNOWN,
		    "the change is stored, but not all servers were checked, "
		    "because no leader responds");
	if (late->status == NULL)
		return cli_fail(cli, WIRE_UNKNOWN,
		    "the change is stored, but server %llu was not checked: %s",
		    (unsigned long long)late->id, late->error.message);
	return cli_fail(cli, WIRE_TIMEOUT,
	    "the change is stored, but server %llu has not applied it yet: see "
	    "'raftctl doctor'",
	    (unsigned long long)late->id);
}

int
await_servers(
    struct cli *cli, const struct awaited_change *c, struct member_answers *s)
{
	const struct member_answer_row *late;
	struct wire_error e = {0};

	cli_restart_timeout(cli);
	for (;;) {
		*s = (struct member_answers){0};
		if (query_members(cli, c->method, s, &e) != WIRE_OK)
			return cli_fail(cli, WIRE_UNKNOWN,
			    "the change is stored, but no server was checked: "
			    "%s",
			    e.message);
		late = find_late_server(s, c);
		if (late == NULL && (s->members_known || !c->is_strict)) {
			name_unchecked_servers(cli, s);
			return 0;
		}
		if (cli_left_ms(cli) <= cli_limit_ms(cli) / 2)
			return fail_to_confirm(cli, late);
		member_answers_release(s);
		cli_sleep(POLL_MS);
	}
}

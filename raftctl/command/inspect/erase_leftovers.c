/*
 * erase_leftovers.c - wait until the servers have deleted the files of their
 * former replicas.
 */
#include "raftctl/command/inspect/erase_leftovers.h"

#include <stdio.h>
#include <stdlib.h>

#include "raftctl/command/inspect/erase_group.h"
#include "raftctl/command/inspect/find_problems.h"
#include "raftctl/command/members/placement.h"
#include "raftctl/command/members/query_members.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/jsontext.h"

#define KEY_MAX 300

/* Return the key of a server's directory in a set. */
static const char *
get_key(uint64_t server, const char *directory, char key[KEY_MAX])
{
	(void)snprintf(
	    key, KEY_MAX, "%llu/%s", (unsigned long long)server, directory);
	return key;
}

/* Ask all members of a group.  The caller releases *s in any case. */
static void
ask_members(const struct cli *cli, const char *group, struct member_answers *s,
    struct wire_error *e)
{
	struct cli in = erasure_select_group(cli, group);

	if (query_members(&in, "directories", s, e) == WIRE_OK &&
	    !s->members_known)
		*e = s->members_error;
	client_sync_close(in.sync);
}

/* Add the directories of a group's members to a set. */
static void
add_members(
    const struct cli *cli, uint32_t group, json_t *used, struct wire_error *e)
{
	char number[12], key[KEY_MAX];
	struct member_answers s;

	(void)snprintf(number, sizeof(number), "%u", group);
	ask_members(cli, number, &s, e);
	for (unsigned i = 0; i < s.count && e->status == WIRE_OK; i++) {
		const uint64_t server =
		    jsontext_u64(s.rows[i].status, "server");

		if (s.rows[i].status == NULL)
			*e = s.rows[i].error;
		else
			(void)json_object_set_new(
			    used, get_key(server, number, key), json_true());
	}
	member_answers_release(&s);
}

static void
find_used(
    const struct cli *cli, uint32_t group, json_t *used, struct wire_error *e)
{
	struct cli first = erasure_select_group(cli, "1");
	struct placement p;

	e->status = placement_read_registry(&first, &p, e);
	for (unsigned i = 0; e->status == WIRE_OK && i < p.count; i++)
		if (group == 0 || group == p.group[i].record.id)
			add_members(cli, p.group[i].record.id, used, e);
	placement_release(&p);
	client_sync_close(first.sync);
}

static void
check_server(const struct member_answer_row *row, uint32_t group, json_t *used,
    struct wire_error *e)
{
	json_t *names = json_object_get(row->status, "directories");
	char key[KEY_MAX];

	if (!json_is_array(names)) {
		*e = (struct wire_error){.status = WIRE_CONDITION};
		(void)snprintf(e->message, sizeof(e->message),
		    "server %llu cannot read its directory 'groups'",
		    (unsigned long long)row->id);
	}
	for (size_t i = 0; i < json_array_size(names); i++) {
		const char *name = json_string_value(json_array_get(names, i));

		if (name == NULL ||
		    (group != 0 && strtoul(name, NULL, 10) != group) ||
		    json_object_get(used, get_key(row->id, name, key)) != NULL)
			continue;
		*e = (struct wire_error){.status = WIRE_CONDITION};
		(void)snprintf(e->message, sizeof(e->message),
		    "server %llu has files in 'groups/%.100s' that belong to "
		    "no member: see raftctl-erase(1)",
		    (unsigned long long)row->id, name);
		return;
	}
}

static bool
is_excused(json_t *excused, uint64_t server)
{
	for (size_t i = 0; i < json_array_size(excused); i++)
		if (jsontext_u64(json_array_get(excused, i), "id") == server)
			return true;
	return false;
}

static void
report_silent(const struct member_answer_row *row, struct wire_error *e)
{
	*e = (struct wire_error){.status = row->error.status};
	(void)snprintf(e->message, sizeof(e->message),
	    "cannot list the directories of server %llu: %.160s",
	    (unsigned long long)row->id, error_reason(&row->error));
}

/* Read the directories first, so that a new replica is a member by then. */
static void
find_leftover(const struct cli *cli, uint32_t group, json_t *excused,
    struct wire_error *e)
{
	struct member_answers servers;
	json_t *used = json_object();

	ask_members(cli, "1", &servers, e);
	if (e->status == WIRE_OK)
		find_used(cli, group, used, e);
	for (unsigned i = 0; i < servers.count && e->status == WIRE_OK; i++) {
		if (servers.rows[i].status != NULL)
			check_server(&servers.rows[i], group, used, e);
		else if (!is_excused(excused, servers.rows[i].id))
			report_silent(&servers.rows[i], e);
	}
	member_answers_release(&servers);
	json_decref(used);
}

void
erasure_await_leftovers(
    struct cli *cli, uint32_t group, json_t *excused, struct wire_error *e)
{
	const uint64_t began_ms = mono_ms();

	find_leftover(cli, group, excused, e);
	while (
	    e->status != WIRE_OK && mono_ms() - began_ms < cli_limit_ms(cli)) {
		cli_sleep(ERASE_POLL_MS);
		find_leftover(cli, group, excused, e);
	}
}

/*
 * erase_leftovers.c - find the files that no member of a group cleans.
 */
#include "raftctl/command/erase/erase_leftovers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/erase/erase_group.h"
#include "raftctl/command/inspect/checks/find_problems.h"
#include "raftctl/command/members/groups/placement.h"
#include "raftctl/command/members/voters/query_members.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/jsontext.h"

#define KEY_MAX 300
#define POLL_MS_MIN 10 /* a server usually lists its files at once */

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

struct search {
	uint32_t group; /* 0: all */
	json_t *used;	/* set of the directories of members */
	json_t *found;
	uint64_t age_ms_max; /* of a list that began after the search */
	bool can_change;     /* a server may yet respond, or delete files */
	bool lacks_list;     /* a server is still listing its files */
};

/* Add a row.  `server` can be NULL.  Take ownership of `file` and `detail`. */
static void
add_row(struct search *s, const struct member_answer_row *server,
    enum wire_status status, uint64_t group, json_t *file, json_t *detail)
{
	(void)json_array_append_new(s->found,
	    json_pack("{s:i, s:o?, s:o?, s:o?, s:o?, s:o?}", "status",
		(int)status, "detail", detail, "file", file, "group",
		group != 0 ? json_integer((json_int_t)group) : NULL, "server",
		server != NULL ? json_integer((json_int_t)server->id) : NULL,
		"endpoint",
		server != NULL ? jsontext_string(server->endpoint) : NULL));
}

static void
check_directories(struct search *s, const struct member_answer_row *row)
{
	json_t *names = json_object_get(row->status, "directories");
	const unsigned long long id = row->id;
	char key[KEY_MAX];

	if (!json_is_array(names)) {
		s->can_change = true;
		add_row(s, row, WIRE_CONDITION, 0, NULL,
		    json_sprintf(
			"server %llu cannot read its directory 'groups'", id));
	}
	for (size_t i = 0; i < json_array_size(names); i++) {
		const char *name = json_string_value(json_array_get(names, i));
		const uint64_t group =
		    name != NULL ? strtoull(name, NULL, 10) : 0;

		if (name == NULL || (s->group != 0 && group != s->group) ||
		    json_object_get(s->used, get_key(id, name, key)) != NULL)
			continue;
		/* Nothing deletes a directory that was set aside. */
		s->can_change |= strchr(name, '.') == NULL;
		add_row(s, row, WIRE_CONDITION, group,
		    json_sprintf("groups/%s", name),
		    json_sprintf("server %llu has files in 'groups/%s' that "
				 "belong to no member: see raftctl-erase(1)",
			id, name));
	}
}

static void
check_kept(struct search *s, const struct member_answer_row *row)
{
	json_t *kept = json_object_get(row->status, "kept"), *file;
	const unsigned long long id = row->id;
	size_t i;

	if (kept == NULL) {
		add_row(s, row, WIRE_CONDITION, 0, NULL,
		    json_sprintf("server %llu is older than version 1.17, and "
				 "cannot list quarantine/ and its archives: "
				 "upgrade it, or check them yourself",
			id));
		return;
	}
	if (!json_is_object(kept) ||
	    jsontext_u64(kept, "age_ms") >= s->age_ms_max) {
		s->lacks_list = true;
		add_row(s, row, WIRE_TIMEOUT, 0, NULL,
		    json_sprintf("server %llu has not listed quarantine/ and "
				 "its archives yet: check their disks",
			id));
		return;
	}
	json_array_foreach(json_object_get(kept, "files"), i, file)
	{
		const uint64_t group = jsontext_u64(file, "group");
		json_t *path = json_object_get(file, "path");

		if (s->group == 0 || group == 0 || group == s->group)
			add_row(s, row, WIRE_CONDITION, group,
			    json_incref(path),
			    json_sprintf("delete '%s' on server %llu, because "
					 "it can have deleted data",
				json_is_string(path) ? json_string_value(path)
						     : "?",
				id));
	}
}

/* Read the directories first, so that a new replica is a member by then. */
static void
search_servers(const struct cli *cli, struct search *s)
{
	struct member_answers servers;
	struct wire_error e = {.status = WIRE_OK};

	ask_members(cli, "1", &servers, &e);
	if (e.status == WIRE_OK && s->group != 1)
		find_used(cli, s->group, s->used, &e);
	s->can_change = e.status != WIRE_OK;
	if (e.status != WIRE_OK)
		add_row(s, NULL, e.status, 0, NULL,
		    json_sprintf(
			"cannot check the files of former replicas: %s",
			error_reason(&e)));
	for (unsigned i = 0; i < servers.count; i++) {
		const struct member_answer_row *row = &servers.rows[i];

		if (row->status != NULL && e.status == WIRE_OK && s->group != 1)
			check_directories(s, row);
		if (row->status != NULL) {
			check_kept(s, row);
			continue;
		}
		s->can_change = true;
		add_row(s, row, row->error.status, 0, NULL,
		    json_sprintf("cannot list the files of server %llu: %s",
			(unsigned long long)row->id,
			error_reason(&row->error)));
	}
	member_answers_release(&servers);
}

json_t *
erasure_find_leftovers(struct cli *cli, uint32_t group, bool waits)
{
	const uint64_t began_ms = mono_ms();

	for (uint32_t ms = POLL_MS_MIN;; ms = MIN(2 * ms, ERASE_POLL_MS)) {
		struct search s = {.group = group,
		    .used = json_object(),
		    .found = json_array(),
		    .age_ms_max = mono_ms() - began_ms};

		search_servers(cli, &s);
		json_decref(s.used);
		if (!(s.lacks_list || (s.can_change && waits)) ||
		    s.age_ms_max >= cli_limit_ms(cli))
			return s.found;
		json_decref(s.found);
		cli_sleep(ms);
	}
}

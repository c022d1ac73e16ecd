/*
 * member_list.c - read the members of a cluster.
 */
#include "raftctl/command/members/voters/member_list.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/json_member.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/wire/old_errors.h"

static void
copy_member_text(char *out, size_t size, json_t *row, const char *key)
{
	(void)snprintf(out, size, "%s", json_member_text(row, key));
}

static void
read_member_row(json_t *row, struct member *m)
{
	const char *role = json_string_value(json_object_get(row, "role"));

	m->id = jsontext_u64(row, "id");
	m->match = jsontext_u64(row, "match");
	m->lag = jsontext_u64(row, "lag_entries");
	m->contact_ms = json_is_integer(json_object_get(row, "contact_ms"))
			    ? jsontext_u64(row, "contact_ms")
			    : UINT64_MAX;
	m->snapshot_sent =
	    jsontext_u64(json_object_get(row, "snapshot"), "sent");
	m->snapshot_total =
	    jsontext_u64(json_object_get(row, "snapshot"), "total");
	m->priority = jsontext_u64(row, "priority");
	copy_member_text(m->address, sizeof(m->address), row, "address");
	copy_member_text(m->name, sizeof(m->name), row, "name");
	copy_member_text(m->zone, sizeof(m->zone), row, "zone");
	copy_member_text(
	    m->link_error, sizeof(m->link_error), row, "link_error");
	m->other_id = wire_other_id_of_text(m->link_error);
	m->voter = json_is_true(json_object_get(row, "voter"));
	m->in_sync = json_is_true(json_object_get(row, "in_sync"));
	m->can_lead = json_is_true(json_object_get(row, "can_lead"));
	m->knows_room = json_is_integer(json_object_get(row, "room_bytes"));
	m->room = jsontext_u64(row, "room_bytes");
	m->will_vote = json_is_true(json_object_get(row, "promote"));
	m->leaving = json_is_true(json_object_get(row, "leaving"));
	m->quarantined = json_is_true(json_object_get(row, "quarantined"));
	m->leader = role != NULL && strcmp(role, "leader") == 0;
	m->works = json_is_true(json_object_get(row, "working"));
	m->halves = (unsigned)jsontext_u64(row, "halves");
}

static void
read_config(json_t *row, struct members *m)
{
	json_t *age = json_object_get(row, "config_age_ms"), *change;
	size_t i;

	m->joint = json_is_true(json_object_get(row, "joint"));
	m->min_insync = jsontext_u64(row, "min_insync");
	m->bytes = jsontext_u64(row, "size_bytes");
	m->config_index = jsontext_u64(row, "config_index");
	m->config_committed =
	    !json_is_false(json_object_get(row, "config_committed"));
	m->config_age_ms = json_is_integer(age)
			       ? (uint64_t)json_integer_value(age)
			       : UINT64_MAX;
	/* Only the row of the leader contains the times of membership
	 * changes. */
	json_array_foreach(json_object_get(row, "changes_ms"), i, change)
	{
		if (i == MEMBERS_CHANGES_MAX)
			break;
		m->change_ms[i] = (uint64_t)json_integer_value(change);
		m->changes = (unsigned)i + 1;
	}
}

/* Read the links of the member at a position, after all rows. */
static void
read_links(json_t *links, struct members *all, unsigned at)
{
	uint32_t *age_ms = all->links.age_ms[at];
	json_t *link;
	size_t i;

	for (i = 0; i < all->count; i++)
		age_ms[i] = TOLERANCE_NO_LINK;
	json_array_foreach(links, i, link)
	{
		const struct member *to =
		    find_member(all, jsontext_u64(link, "id"));
		const uint64_t ms = jsontext_u64(link, "contact_ms");

		if (to != NULL && ms < TOLERANCE_NO_LINK)
			age_ms[to - all->member] = (uint32_t)ms;
	}
}

enum wire_status
parse_members(struct mp_span result, struct members *out, struct wire_error *e)
{
	json_t *list = output_json(result, OUTPUT_AUTO), *row;
	size_t i;

	memset(out, 0, sizeof(*out));
	json_array_foreach(list, i, row)
	{
		if (out->count == MEMBERS_MAX)
			break;
		read_config(row, out);
		read_member_row(row, &out->member[out->count++]);
	}
	for (unsigned at = 0; at < out->count; at++)
		read_links(json_object_get(json_array_get(list, at), "links"),
		    out, at);
	json_decref(list);
	if (out->count > 0)
		return WIRE_OK;
	e->status = WIRE_PROTOCOL_ERROR;
	(void)snprintf(
	    e->message, sizeof(e->message), "malformed response to 'members'");
	return e->status;
}

enum wire_status
read_members(struct cli *cli, struct members *out, struct wire_error *e)
{
	struct client_answer answer;
	enum wire_status status;

	memset(out, 0, sizeof(*out));
	if (cli_try_call(cli, "members", NULL, CLIENT_READ, UINT32_MAX,
		&answer) != WIRE_OK) {
		*e = answer.error;
		return e->status;
	}
	status = parse_members(
	    mp_span(answer.result.data, answer.result.len), out, e);
	mp_buf_release(&answer.result);
	return status;
}

const struct member *
find_member(const struct members *m, uint64_t id)
{
	for (unsigned i = 0; i < m->count; i++)
		if (m->member[i].id == id)
			return &m->member[i];
	return NULL;
}

const struct member *
find_member_at(const struct members *m, const char *address)
{
	for (unsigned i = 0; i < m->count; i++)
		if (strcmp(m->member[i].address, address) == 0)
			return &m->member[i];
	return NULL;
}

const char *
member_name(uint64_t id, uint64_t server, char text[MEMBER_NAME_MAX])
{
	if (server == 0 || server == id)
		(void)snprintf(text, MEMBER_NAME_MAX, "member %llu",
		    (unsigned long long)id);
	else
		(void)snprintf(text, MEMBER_NAME_MAX,
		    "the replica on server %llu", (unsigned long long)server);
	return text;
}

const char *
member_replace_command(const struct member *m, char text[MEMBER_COMMAND_MAX])
{
	const unsigned long long id = m->id, other = m->other_id;

	if (other != 0)
		(void)snprintf(text, MEMBER_COMMAND_MAX,
		    "raftctl replace %llu %llu=%s", id, other, m->address);
	else
		(void)snprintf(text, MEMBER_COMMAND_MAX,
		    "raftctl replace %llu ID=ADDR", id);
	return text;
}

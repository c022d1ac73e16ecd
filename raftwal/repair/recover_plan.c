/*
 * recover_plan.c - parse the plan of a recovery: raftkit-recover(5).
 */
#include <errno.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftwal/repair/recover.h"

static int
bad_key(struct errtext *et, const char *key)
{
	return errtext(et, -EBADMSG,
	    "not a recovery plan: the key '%s' is missing or invalid", key);
}

static int
get_id(const json_t *o, const char *key, uint8_t *out, struct errtext *et)
{
	const char *text = json_string_value(json_object_get(o, key));

	if (text == NULL || strlen(text) != 2 * IDENTITY_ID_LEN ||
	    !hex_decode(text, IDENTITY_ID_LEN, out))
		return bad_key(et, key);
	return 0;
}

static int
get_number(const json_t *o, const char *key, uint64_t min, uint64_t *out,
    struct errtext *et)
{
	const json_t *n = json_object_get(o, key);

	if (!json_is_integer(n) || json_integer_value(n) < (json_int_t)min)
		return bad_key(et, key);
	*out = (uint64_t)json_integer_value(n);
	return 0;
}

/*
 * Read a string.  A missing key is an error if `needed` is set, and otherwise
 * yields an empty string.
 */
static int
get_text(const json_t *o, const char *key, bool needed, char *out, size_t size,
    struct errtext *et)
{
	const json_t *t = json_object_get(o, key);
	size_t len = json_string_length(t);

	out[0] = '\0';
	if (t == NULL && !needed)
		return 0;
	if (!json_is_string(t) || len >= size || (needed && len == 0))
		return bad_key(et, key);
	memcpy(out, json_string_value(t), len + 1);
	return strlen(out) == len ? 0 : bad_key(et, key);
}

static int
get_donor(const json_t *o, struct recover_plan *p, struct errtext *et)
{
	const json_t *donor = json_object_get(o, "donor");
	const json_t *uuid = json_object_get(donor, "uuid");

	if (!json_is_object(donor) ||
	    get_number(donor, "id", 1, &p->donor, et) < 0 ||
	    get_number(donor, "last", 0, &p->donor_last, et) < 0 ||
	    get_number(donor, "last_term", 0, &p->donor_last_term, et) < 0)
		return bad_key(et, "donor");
	p->has_uuid = uuid != NULL && !json_is_null(uuid);
	return p->has_uuid ? get_id(donor, "uuid", p->donor_uuid, et) : 0;
}

static int
get_members(const json_t *o, struct recover_plan *p, struct errtext *et)
{
	const json_t *list = json_object_get(o, "members"), *j;
	size_t n = json_array_size(list);
	bool donor = false;

	if (n == 0 || n > RECOVER_MEMBERS_MAX)
		return bad_key(et, "members");
	for (size_t i = 0; i < n; i++) {
		struct recover_member *m = &p->member[i];

		j = json_array_get(list, i);
		if (get_number(j, "id", 1, &m->id, et) < 0 ||
		    get_text(j, "address", true, m->address, sizeof(m->address),
			et) < 0 ||
		    get_text(j, "name", false, m->name, sizeof(m->name), et) <
			0 ||
		    get_text(j, "zone", false, m->zone, sizeof(m->zone), et) <
			0 ||
		    (json_object_get(j, "priority") != NULL &&
			get_number(j, "priority", 0, &m->priority, et) < 0))
			return -EBADMSG;
		if (i > 0 && m->id <= m[-1].id)
			return bad_key(et, "members");
		donor |= m->id == p->donor;
	}
	p->members = (unsigned)n;
	return donor ? 0 : bad_key(et, "donor");
}

bool
recover_has_member(const struct recover_plan *p, uint64_t id)
{
	for (unsigned i = 0; i < p->members; i++)
		if (p->member[i].id == id)
			return true;
	return false;
}

static int
get_removed(const json_t *o, struct recover_plan *p, struct errtext *et)
{
	const json_t *list = json_object_get(o, "removed");
	size_t n = json_array_size(list);

	if (!json_is_array(list) || n > RECOVER_REMOVED_MAX)
		return bad_key(et, "removed");
	for (size_t i = 0; i < n; i++) {
		const json_t *id = json_array_get(list, i);

		if (!json_is_integer(id) || json_integer_value(id) < 1)
			return bad_key(et, "removed");
		p->removed[i] = (uint64_t)json_integer_value(id);
		if ((i > 0 && p->removed[i] <= p->removed[i - 1]) ||
		    recover_has_member(p, p->removed[i]))
			return bad_key(et, "removed");
	}
	p->removed_count = (unsigned)n;
	return 0;
}

/* Count the old entries whose loss the plan states.  The key is optional. */
static int
get_missing(const json_t *o, struct recover_plan *p, struct errtext *et)
{
	const json_t *list = json_object_get(o, "missing");
	uint64_t from = 0, to = 0;

	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *range = json_array_get(list, i);

		if (get_number(range, "from", to + 1, &from, et) < 0 ||
		    get_number(range, "to", from, &to, et) < 0 ||
		    to == INT64_MAX)
			return bad_key(et, "missing");
		p->missing += to - from + 1;
	}
	return 0;
}

static int
check_format(const json_t *o, uint64_t wanted, struct errtext *et)
{
	uint64_t n = 0;
	int error = get_number(o, "format", 1, &n, et);

	if (error < 0 || n == wanted)
		return error;
	if (n == RECOVER_FORMAT)
		return errtext(et, -EBADMSG,
		    "the plan covers only one group: make it with --all, or "
		    "omit --all");
	if (n == RECOVER_FORMAT_ALL)
		return errtext(
		    et, -EBADMSG, "the plan covers all groups: add --all");
	return errtext(et, -EBADMSG,
	    "the plan has format %llu, but this raftwal supports only "
	    "formats up to %d: use a newer raftwal",
	    (unsigned long long)n, RECOVER_FORMAT_ALL);
}

static int
plan_get(const json_t *o, struct recover_plan *p, struct errtext *et)
{
	uint64_t n = 0;
	int error = check_format(o, RECOVER_FORMAT, et);

	if (error == 0)
		error = get_id(o, "cluster", p->cluster, et);
	if (error == 0)
		error = get_id(o, "new_cluster", p->new_cluster, et);
	if (error == 0 &&
	    memcmp(p->cluster, p->new_cluster, sizeof(p->cluster)) == 0)
		error = bad_key(et, "new_cluster");
	if (error == 0)
		error = get_number(o, "epoch", 1, &p->epoch, et);
	if (error == 0)
		error = get_number(o, "term", 1, &p->term, et);
	if (error == 0)
		error = get_number(o, "group", 1, &n, et);
	if (error == 0)
		error = n > UINT32_MAX ? bad_key(et, "group") : 0;
	p->group = (uint32_t)n;
	if (error == 0)
		error = get_donor(o, p, et);
	if (error == 0 && p->term <= p->donor_last_term)
		error = bad_key(et, "term");
	if (error == 0)
		error = get_missing(o, p, et);
	if (error == 0)
		error = get_members(o, p, et);
	return error == 0 ? get_removed(o, p, et) : error;
}

static json_t *
load_json(const char *text, size_t len, struct errtext *et)
{
	json_error_t why;
	json_t *o = json_loadb(text, len, JSON_REJECT_DUPLICATES, &why);

	if (o == NULL)
		(void)errtext(et, 0, "the plan is not JSON: line %d: %s",
		    why.line, why.text);
	return o;
}

int
recover_plan_read(
    const char *text, size_t len, struct recover_plan *p, struct errtext *et)
{
	json_t *o = load_json(text, len, et);
	int error;

	memset(p, 0, sizeof(*p));
	if (o == NULL)
		return -EBADMSG;
	error = plan_get(o, p, et);
	json_decref(o);
	p->text = text;
	p->len = len;
	return error;
}

/* ---- a plan for all groups --------------------------------------------- */

static enum recover_action
action_of(const char *state)
{
	if (strcmp(state, "recover") == 0)
		return RECOVER_CARRY_OUT;
	if (strcmp(state, "majority") == 0)
		return RECOVER_KEEP;
	return strcmp(state, "removed") == 0 ? RECOVER_IGNORE : RECOVER_REFUSE;
}

static bool
lists_server(const json_t *list, uint64_t server)
{
	for (size_t i = 0; i < json_array_size(list); i++)
		if ((uint64_t)json_integer_value(json_array_get(list, i)) ==
		    server)
			return true;
	return false;
}

static int
get_group(const json_t *o, uint64_t server, struct recover_group *g,
    struct errtext *et)
{
	const json_t *servers = json_object_get(o, "servers"),
		     *problems = json_object_get(o, "problems"),
		     *born = json_object_get(o, "born");
	const char *problem = json_string_value(
	    json_array_get(problems, json_array_size(problems) - 1));
	char state[32];
	uint64_t id = 0;

	if (get_number(o, "group", 1, &id, et) < 0 ||
	    get_text(o, "name", false, g->name, sizeof(g->name), et) < 0 ||
	    get_text(o, "state", true, state, sizeof(state), et) < 0)
		return -EBADMSG;
	if (id > UINT32_MAX || !json_is_integer(born) ||
	    !json_is_array(servers))
		return bad_key(et, "groups");
	g->id = (uint32_t)id;
	g->born = (uint64_t)json_integer_value(born);
	g->action = action_of(state);
	g->is_here = lists_server(servers, server);
	g->is_left_out = lists_server(json_object_get(o, "left_out"), server);
	(void)snprintf(g->problem, sizeof(g->problem), "%s",
	    problem != NULL ? problem : "");
	if (g->action != RECOVER_CARRY_OUT)
		return 0;
	if (plan_get(json_object_get(o, "plan"), &g->plan, et) < 0)
		return -EBADMSG;
	return g->plan.group == g->id ? 0 : bad_key(et, "group");
}

/* Read the optional record that lists a group again. */
static int
get_record(const json_t *o, uint32_t id, struct recover_server_plan *p,
    struct errtext *et)
{
	const json_t *text = json_object_get(o, "record");
	struct recover_plan *first = &p->group[0].plan;
	struct registry_group *all;
	char key[32];

	if (text == NULL || json_is_null(text))
		return 0;
	all =
	    reallocarray(p->unlisted, first->unlisted_count + 1, sizeof(*all));
	if (all == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	first->unlisted = p->unlisted = all;
	(void)snprintf(key, sizeof(key), REGISTRY_PREFIX "%u", id);
	if (!json_is_string(text) ||
	    registry_read(mp_span(key, strlen(key)),
		mp_span(json_string_value(text), json_string_length(text)),
		&all[first->unlisted_count++]) < 0)
		return bad_key(et, "record");
	return 0;
}

static int
server_plan_get(const json_t *o, uint64_t server, struct recover_server_plan *p,
    struct errtext *et)
{
	const json_t *servers = json_object_get(o, "servers"),
		     *groups = json_object_get(o, "groups");
	const size_t count = json_array_size(groups);

	if (check_format(o, RECOVER_FORMAT_ALL, et) < 0 ||
	    get_id(o, "cluster", p->cluster, et) < 0)
		return -EBADMSG;
	if (count == 0 || count > RECOVER_GROUPS_MAX)
		return bad_key(et, "groups");
	for (size_t i = 0; i < json_array_size(servers); i++) {
		const json_t *s = json_array_get(servers, i);
		uint64_t id = 0;

		if (get_number(s, "id", 0, &id, et) < 0)
			return -EBADMSG;
		p->has_server |=
		    id == server && json_is_true(json_object_get(s, "ok"));
	}
	p->group = calloc(count, sizeof(*p->group));
	if (p->group == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	p->count = count;
	for (size_t i = 0; i < count; i++) {
		struct recover_group *g = &p->group[i];

		if (get_group(json_array_get(groups, i), server, g, et) < 0)
			return -EBADMSG;
		if ((g->id == 1) != (i == 0))
			return bad_key(et, "groups");
		if (get_record(json_array_get(groups, i), g->id, p, et) < 0)
			return -EBADMSG;
	}
	return 0;
}

int
recover_server_plan_read(const char *text, size_t len, uint64_t server,
    struct recover_server_plan *p, struct errtext *et)
{
	json_t *o = load_json(text, len, et);
	int error;

	memset(p, 0, sizeof(*p));
	if (o == NULL)
		return -EBADMSG;
	error = server_plan_get(o, server, p, et);
	json_decref(o);
	if (error < 0)
		recover_server_plan_release(p);
	for (size_t i = 0; i < p->count; i++) {
		p->group[i].plan.text = text;
		p->group[i].plan.len = len;
	}
	return error;
}

void
recover_server_plan_release(struct recover_server_plan *p)
{
	free(p->group);
	free(p->unlisted);
	memset(p, 0, sizeof(*p));
}

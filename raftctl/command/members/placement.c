/*
 * placement.c - the groups of a cluster, and which servers host their replicas.
 */
#include "raftctl/command/members/placement.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/cli/many_calls.h"
#include "raftctl/command/members/query_members.h"
#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/base/units.h"

#define POLL_MS 20
#define GROUP_MS_MAX 1000 /* timeout for a group that does not respond */
/* time for a new leader to hear from all running servers */
#define NEW_LEADER_MS 1000

struct cli
placement_select_group(const struct cli *cli, const char *group)
{
	struct cli in = *cli;

	/* Try the currently connected server first, because the servers before
	 * it in the endpoint list may be down. */
	if (cli->sync != NULL)
		in.first = client_sync_server(cli->sync);
	in.sync = NULL;
	in.group = group;
	/* With JSON output, commands in this group must not print progress
	 * messages. */
	in.quiet = cli->format == OUTPUT_JSON;
	return in;
}

int
placement_find_server(const struct placement *p, uint64_t id)
{
	for (unsigned i = 0; i < p->servers.count; i++)
		if (p->servers.member[i].id == id)
			return (int)i;
	return PLACEMENT_NOWHERE;
}

int64_t
placement_server_id(const struct placement *p, int server)
{
	return (int64_t)p->servers.member[server].id;
}

int
placement_find_address(const struct placement *p, const char *address)
{
	for (unsigned i = 0; i < p->servers.count; i++)
		if (strcmp(p->servers.member[i].address, address) == 0)
			return (int)i;
	return PLACEMENT_NOWHERE;
}

struct placed_group *
placement_find(struct placement *p, const char *group)
{
	uint64_t id = 0;

	(void)units_u64(group, &id);
	for (unsigned i = 0; i < p->count; i++)
		if (p->group[i].record.id == id ||
		    strcmp(p->group[i].record.name, group) == 0)
			return &p->group[i];
	return NULL;
}

bool
placement_has_replica(const struct placed_group *g, int server)
{
	for (unsigned i = 0; i < g->placed; i++)
		if (g->server[i] == server)
			return true;
	return false;
}

/* ---- registry --------------------------------------------------------- */

/* Read the registry's counter, from which group and member IDs are assigned. */
static enum wire_status
read_last_number(struct cli *cli, struct placement *p, struct wire_error *e)
{
	struct client_answer a;
	struct mp_span value;
	struct mp_map m;
	struct mp_cur c;
	char text[24];

	if (cli_try_get(cli, REGISTRY_LAST, UINT32_MAX, &a) != WIRE_OK)
		*e = a.error;
	c = mp_cur(a.result.data, a.result.len);
	if (a.status == WIRE_OK && mp_read_mapping(&c, &m) == 0 &&
	    mp_get_u64(&m, "mod_rev", &p->last_rev) == 0 &&
	    mp_get_bytes(&m, "value", &value, sizeof(text) - 1) == 0) {
		memcpy(text, value.p, value.len);
		text[value.len] = '\0';
		(void)units_u64(text, &p->last);
	}
	mp_buf_release(&a.result);
	return a.status;
}

/* Return false if memory is exhausted. */
static bool
add_group(struct placement *p, const struct registry_group *g)
{
	struct placed_group *all;

	/* Raise the counter to the highest group ID, so that no ID is assigned
	 * twice if the key that stores the counter was lost. */
	if (g->id > p->last)
		p->last = g->id;
	if (g->removed)
		return true;
	all = array_grow(p->group, &p->cap, p->count + 1, sizeof(*all));
	if (all == NULL)
		return false;
	p->group = all;
	memset(&all[p->count], 0, sizeof(*all));
	all[p->count++].record = *g;
	return true;
}

static enum wire_status
read_registry(struct cli *cli, const struct cli_read *read, struct placement *p,
    struct wire_error *e)
{
	struct registry_page page = {.more = true};
	struct registry_group g;
	struct client_answer a;
	struct mp_buf params, after;

	e->status = WIRE_OK;
	mp_buf_init(&after);
	while (e->status == WIRE_OK && page.more) {
		mp_buf_init(&params);
		mp_put_array(&params, 2);
		mp_put_str(&params, REGISTRY_PREFIX);
		mp_put_map(&params, cli_read_count(read) + (after.len > 0));
		cli_put_read(&params, read);
		if (after.len > 0)
			mp_put_kv_bin(&params, "after", after.data, after.len);
		if (cli_try_call(cli, "list", &params, CLIENT_READ, UINT32_MAX,
			&a) != WIRE_OK)
			*e = a.error;
		else if (registry_page(
			     mp_span(a.result.data, a.result.len), &page) < 0)
			*e = (struct wire_error){.status = WIRE_PROTOCOL_ERROR,
			    .message =
				"the response contains no list of groups"};
		while (e->status == WIRE_OK && registry_next(&page, &g) > 0)
			if (!add_group(p, &g))
				*e = (struct wire_error){.status = WIRE_BUG,
				    .message = "out of memory"};
		mp_buf_reset(&after);
		if (e->status == WIRE_OK)
			mp_put_raw(&after, page.last.p, page.last.len);
		mp_buf_release(&params);
		mp_buf_release(&a.result);
	}
	mp_buf_release(&after);
	return e->status;
}

static void
put_record(struct mp_buf *b, const char *key, const char *value, size_t len)
{
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2);
	mp_put_kv_str(b, "key", key);
	mp_put_kv_bin(b, "value", value, len);
}

int
placement_assign_number(struct cli *cli, const struct placement *p,
    struct registry_group *g, uint64_t *number)
{
	char last[24], key[48], record[REGISTRY_VALUE_MAX];
	struct client_answer a;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;
	bool succeeded = false;
	int len;

	*number = p->last < REGISTRY_FIRST ? REGISTRY_FIRST : p->last + 1;
	len = snprintf(last, sizeof(last), "%llu", (unsigned long long)*number);
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_map(&b, 2);
	mp_put_str(&b, "if");
	mp_put_array(&b, 1);
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "key", REGISTRY_LAST);
	mp_put_kv_u64(&b, "rev", p->last_rev);
	mp_put_str(&b, "then");
	mp_put_array(&b, 1 + (g != NULL));
	put_record(&b, REGISTRY_LAST, last, (size_t)len);
	if (g != NULL) {
		g->id = (uint32_t)*number;
		(void)snprintf(key, sizeof(key), REGISTRY_PREFIX "%u", g->id);
		put_record(&b, key, record, registry_print(g, record));
	}
	mp_put_map(&b, 0);
	if (cli_write(cli, "txn", &b, NULL, &a) != WIRE_OK) {
		cli->status = wire_status_info(a.status)->exit;
		mp_buf_release(&b);
		return -1;
	}
	c = mp_cur(a.result.data, a.result.len);
	if (mp_read_mapping(&c, &m) == 0)
		(void)mp_get_bool(&m, "succeeded", &succeeded);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return succeeded ? 0 : 1;
}

/* ---- groups ----------------------------------------------------------- */

/* Find the servers of a group's members, and count its replicas. */
static void
place_group(struct placement *p, struct placed_group *g)
{
	g->leader = PLACEMENT_NOWHERE;
	g->is_located = g->members.count > 0;
	g->placed = g->is_located ? g->members.count : g->record.count;
	for (unsigned i = 0; i < g->members.count; i++) {
		g->server[i] =
		    placement_find_address(p, g->members.member[i].address);
		if (g->members.member[i].leader)
			g->leader = g->server[i];
	}
	for (unsigned i = 0; i < g->record.count && g->members.count == 0; i++)
		g->server[i] =
		    placement_find_address(p, g->record.member[i].address);
	for (unsigned i = 0; i < p->servers.count; i++) {
		p->replicas[i] += placement_has_replica(g, (int)i);
		p->leaders[i] += g->leader == (int)i;
	}
}

/* Ask up to CLI_QUESTIONS_MAX groups for their members. */
static void
read_groups(struct cli *cli, struct placement *p, struct placed_group *g,
    unsigned count)
{
	const uint32_t left_ms = cli_left_ms(cli);
	struct cli_question q[CLI_QUESTIONS_MAX];
	char id[CLI_QUESTIONS_MAX][12];

	for (unsigned i = 0; i < count; i++) {
		(void)snprintf(id[i], sizeof(id[i]), "%u", g[i].record.id);
		q[i] = (struct cli_question){
		    .endpoints = cli->endpoints, .group = id[i]};
	}
	/* Each server without a replica may first refuse a connection. */
	cli_ask_many(
	    cli, "members", q, count, GROUP_MS_MAX, 1 + p->servers.count / 2);
	for (unsigned i = 0; i < count; i++) {
		struct client_answer *a = &q[i].answer;

		g[i].error = a->error;
		if (a->status != WIRE_OK ||
		    parse_members(mp_span(a->result.data, a->result.len),
			&g[i].members, &g[i].error) != WIRE_OK) {
			g[i].members.count = 0;
			/* Exclude the time spent on this group from the time
			 * limit, so that enough time is left for the other
			 * groups and for the command. */
			cli_set_time_left(cli, left_ms);
		}
		mp_buf_release(&a->result);
		place_group(p, &g[i]);
	}
}

/* Use the configuration in a replica's status, if it is the newest so far. */
static void
place_by_replica(
    const struct placement *p, struct placed_group *g, json_t *status)
{
	json_t *config = json_object_get(status, "config"),
	       *members = json_object_get(config, "members");
	const uint64_t index = jsontext_u64(config, "index");
	const size_t count = json_array_size(members);

	if (jsontext_u64(status, "group") != g->record.id || count == 0 ||
	    count > MEMBERS_MAX ||
	    (g->is_located && index <= g->replica_config))
		return;
	for (size_t i = 0; i < count; i++) {
		const char *address = json_string_value(
		    json_object_get(json_array_get(members, i), "address"));

		g->server[i] = address != NULL
				   ? placement_find_address(p, address)
				   : PLACEMENT_NOWHERE;
	}
	g->placed = (unsigned)count;
	g->replica_config = index;
	g->is_located = true;
}

/* Questions to single servers about groups without a leader. */
struct replica_questions {
	struct cli_question question[CLI_QUESTIONS_MAX];
	struct placed_group *group[CLI_QUESTIONS_MAX];
	char id[CLI_QUESTIONS_MAX][12];
	unsigned count;
};

static void
ask_replicas(
    struct cli *cli, const struct placement *p, struct replica_questions *q)
{
	const uint32_t left_ms = cli_left_ms(cli);

	cli_ask_many(cli, "status", q->question, q->count, GROUP_MS_MAX, 1);
	cli_set_time_left(cli, left_ms);
	for (unsigned i = 0; i < q->count; i++) {
		struct client_answer *a = &q->question[i].answer;

		if (a->status == WIRE_OK) {
			json_t *status =
			    output_json(mp_span(a->result.data, a->result.len),
				OUTPUT_AUTO);

			place_by_replica(p, q->group[i], status);
			json_decref(status);
		}
		mp_buf_release(&a->result);
	}
	q->count = 0;
}

static void
add_question(
    struct replica_questions *q, struct placed_group *g, const char *endpoint)
{
	const unsigned i = q->count++;

	(void)snprintf(q->id[i], sizeof(q->id[i]), "%u", g->record.id);
	q->question[i] =
	    (struct cli_question){.endpoints = endpoint, .group = q->id[i]};
	q->group[i] = g;
}

void
placement_ask_replicas(struct cli *cli, struct placement *p)
{
	const uint32_t left_ms = cli_left_ms(cli);
	struct replica_questions q = {.count = 0};
	struct member_answers s;
	struct wire_error e;
	unsigned first = 0;

	while (first < p->count && p->group[first].is_located)
		first++;
	if (first == p->count)
		return;
	if (query_members(cli, "status", &s, &e) != WIRE_OK)
		first = p->count;
	/* A server that hangs can have used up the time. */
	cli_set_time_left(cli, left_ms);
	for (unsigned i = first; i < p->count; i++)
		for (unsigned k = 0; k < s.count; k++) {
			if (p->group[i].members.count == 0 &&
			    s.rows[k].status != NULL)
				add_question(
				    &q, &p->group[i], s.rows[k].endpoint);
			if (q.count == CLI_QUESTIONS_MAX)
				ask_replicas(cli, p, &q);
		}
	ask_replicas(cli, p, &q);
	member_answers_release(&s);
}

enum wire_status
placement_peek_registry(
    struct cli *cli, struct placement *p, struct wire_error *e)
{
	const struct cli_read stale = {.mode = "stale"};

	memset(p, 0, sizeof(*p));
	if (read_members(cli, &p->servers, e) != WIRE_OK)
		return e->status;
	return read_registry(cli, &stale, p, e);
}

int
placement_load_registry(struct cli *cli, struct placement *p)
{
	const struct cli_read linearizable = {.mode = NULL};
	struct wire_error e = {0};

	memset(p, 0, sizeof(*p));
	if (read_members(cli, &p->servers, &e) != WIRE_OK ||
	    read_last_number(cli, p, &e) != WIRE_OK ||
	    read_registry(cli, &linearizable, p, &e) != WIRE_OK)
		return cli_error(cli, &e);
	return -1;
}

int
placement_load(struct cli *cli, struct placement *p)
{
	const int status = placement_load_registry(cli, p);
	const unsigned most = cli_questions_at_once();

	for (unsigned i = 0; i < p->count && status < 0; i += most)
		read_groups(cli, p, &p->group[i],
		    p->count - i < most ? p->count - i : most);
	return status;
}

int
placement_load_group(struct cli *cli, const char *group, struct placement *p,
    struct placed_group **g)
{
	int status = placement_load(cli, p);

	if (status < 0 && (*g = placement_find(p, group)) == NULL)
		status =
		    cli_fail(cli, WIRE_ABSENT, "no such group: '%s'", group);
	return status;
}

void
placement_release(struct placement *p)
{
	free(p->group);
	p->group = NULL;
}

/* Return true if a running server has no replica of the group. */
static bool
has_spare_server(const struct placement *p, const struct placed_group *g)
{
	for (int i = 0; i < (int)p->servers.count; i++)
		if (!placement_has_replica(g, i) &&
		    p->servers.member[i].link_error[0] == '\0')
			return true;
	return false;
}

/* Refuse if the server has replicas, and name a command that works instead. */
static int
check_replicas(struct cli *cli, const struct placement *p, int at)
{
	const struct member *m = &p->servers.member[at];
	const unsigned long long id = m->id;
	char names[60], advice[MEMBER_COMMAND_MAX + 64];
	char command[MEMBER_COMMAND_MAX];
	const char *silent = NULL;
	bool can_drain = true;
	size_t len = 0;

	for (unsigned i = 0; i < p->count; i++) {
		const struct placed_group *g = &p->group[i];

		if (!placement_has_replica(g, at))
			continue;
		if (len < sizeof(names))
			len +=
			    (size_t)snprintf(names + len, sizeof(names) - len,
				"%s%s", len > 0 ? ", " : "", g->record.name);
		if (g->members.count == 0)
			silent = g->record.name;
		can_drain = can_drain && has_spare_server(p, g);
	}
	if (len == 0)
		return -1;
	if (len >= sizeof(names))
		memcpy(names + sizeof(names) - 4, "...", 4);
	if (silent != NULL)
		(void)snprintf(advice, sizeof(advice),
		    "group '%s' does not respond; repair it, or give up these "
		    "replicas with 'raftctl remove --keep-replicas %llu'",
		    silent, id);
	else if (can_drain || !m->voter)
		(void)snprintf(advice, sizeof(advice),
		    "%smove them first with 'raftctl group drain %llu'",
		    can_drain ? "" : "add another server, and ", id);
	else
		(void)snprintf(advice, sizeof(advice),
		    "move them to a new server with '%s'",
		    member_replace_command(m, command));
	return cli_fail(cli, WIRE_CONDITION,
	    "server %llu has replicas of other groups (%s): %s", id, names,
	    advice);
}

int
placement_check_removal(struct cli *cli, uint64_t server)
{
	struct cli first;
	struct placement p;
	int at, status;

	if (client_group(cli->group) != NULL)
		return -1;
	first = placement_select_group(cli, NULL);
	status = placement_load(&first, &p);
	if (status < 0)
		placement_ask_replicas(&first, &p);
	at = placement_find_server(&p, server);
	if (status < 0 && at != PLACEMENT_NOWHERE)
		status = check_replicas(cli, &p, at);
	placement_release(&p);
	client_sync_close(first.sync);
	/* Restart the time limit, because a group that does not respond may
	 * have used up the time. */
	cli_restart_timeout(cli);
	return status;
}

/* ---- choice of a server ----------------------------------------------- */

/*
 * Return true if the zone of `server` has no replica yet.  Ignore the replica
 * on the server with index `but`.  A server without a zone counts as a separate
 * zone.
 */
static bool
is_new_zone(
    const struct placement *p, const bool has[MEMBERS_MAX], int but, int server)
{
	const char *zone = p->servers.member[server].zone;

	for (int i = 0; i < (int)p->servers.count && zone[0] != '\0'; i++)
		if (has[i] && i != but &&
		    strcmp(p->servers.member[i].zone, zone) == 0)
			return false;
	return true;
}

int
placement_choose(
    const struct placement *p, const bool has[MEMBERS_MAX], int but)
{
	int best = PLACEMENT_NOWHERE;
	int best_rank = 0, rank;

	for (int i = 0; i < (int)p->servers.count; i++) {
		const struct member *m = &p->servers.member[i];

		if (has[i] || i == but || !m->in_sync || m->leaving)
			continue;
		rank = 2 * !p->drained[i] + is_new_zone(p, has, but, i);
		if (best == PLACEMENT_NOWHERE || rank > best_rank ||
		    (rank == best_rank && p->replicas[i] < p->replicas[best])) {
			best = i;
			best_rank = rank;
		}
	}
	return best;
}

int
placement_update_sync(struct cli *cli, struct placement *p)
{
	struct wire_error e = {0};
	const struct member *m;
	struct members now;

	/* A failure after the time limit has passed is probably just a timeout.
	 * In that case, keep the previous in_sync values. */
	if (read_members(cli, &now, &e) != WIRE_OK)
		return cli_timed_out(cli) ? -1 : cli_error(cli, &e);
	for (unsigned i = 0; i < p->servers.count; i++) {
		m = find_member(&now, p->servers.member[i].id);
		p->servers.member[i].in_sync = m != NULL && m->in_sync;
	}
	return -1;
}

/*
 * Return true if a lagging server could take a replica once it has caught up.
 */
static bool
may_get_in_sync(const struct placement *p, const bool has[MEMBERS_MAX], int but)
{
	for (int i = 0; i < (int)p->servers.count; i++)
		if (!has[i] && i != but && !p->servers.member[i].leaving &&
		    !p->servers.member[i].in_sync)
			return true;
	return false;
}

int
placement_wait_for_server(
    struct cli *cli, struct placement *p, const bool has[MEMBERS_MAX], int *to)
{
	bool has_waited = false;
	int status = -1;

	while ((*to = placement_choose(p, has, PLACEMENT_NOWHERE)) ==
		   PLACEMENT_NOWHERE &&
	       may_get_in_sync(p, has, PLACEMENT_NOWHERE) && status < 0 &&
	       cli_left_ms(cli) > 2 * POLL_MS) {
		has_waited = true;
		cli_sleep(POLL_MS);
		status = placement_update_sync(cli, p);
	}
	if (has_waited)
		cli_restart_timeout(cli);
	return status;
}

int
placement_wait_in_sync(struct cli *cli, struct placement *p, int but)
{
	const bool none[MEMBERS_MAX] = {false};
	const uint64_t end_ms = mono_ms() + NEW_LEADER_MS;
	int status = -1;

	while (mono_ms() < end_ms && status < 0 &&
	       may_get_in_sync(p, none, but) &&
	       cli_left_ms(cli) > 2 * POLL_MS) {
		cli_sleep(POLL_MS);
		status = placement_update_sync(cli, p);
	}
	return status;
}

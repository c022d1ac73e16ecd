/*
 * placement.c - the groups of a cluster, and which servers host their replicas.
 */
#include "raftctl/command/members/groups/placement.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/cli/many_calls.h"
#include "raftctl/command/members/voters/query_members.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/units.h"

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
	return PLAN_NOWHERE;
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
	return PLAN_NOWHERE;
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

const struct member *
placement_find_member(const struct placed_group *g, int server)
{
	for (unsigned i = 0; i < g->members.count && server != PLAN_NOWHERE;
	     i++)
		if (g->server[i] == server)
			return &g->members.member[i];
	return NULL;
}

const struct member *
placement_find_old(
    const struct placement *p, const struct placed_group *g, uint64_t server)
{
	const struct replica_set *s = &placement_planned(p, g)->set;
	const int at = placement_find_server(p, server);

	if (at != PLAN_NOWHERE || server == 0)
		return placement_find_member(g, at);
	/* Without a record, only its ID can name the member's server. */
	for (unsigned i = 0; i < g->members.count; i++) {
		const uint64_t id = g->members.member[i].id;
		const struct replica_place *r = replica_set_find_member(s, id);

		if (g->server[i] == PLAN_NOWHERE &&
		    (r != NULL && placement_is_recorded(p, g)
			    ? r->server == server
			    : id % (plan_member_id(1, server) - server) ==
				  server))
			return &g->members.member[i];
	}
	return NULL;
}

/* ---- groups ----------------------------------------------------------- */

/* A successor that has just inherited a member is not in the record yet. */
static int
find_server_of(const struct placement *p, const struct placed_group *g,
    const struct member *m)
{
	const struct replica_place *r =
	    replica_set_find_member(&placement_planned(p, g)->set, m->id);
	const int at =
	    r != NULL ? placement_find_server(p, r->server) : PLAN_NOWHERE;

	return r != NULL && placement_is_recorded(p, g) &&
		       (at != PLAN_NOWHERE || !m->in_sync)
		   ? at
		   : placement_find_address(p, m->address);
}

static void
locate_silent(const struct placement *p, struct placed_group *g)
{
	const struct replica_set *s = &placement_planned(p, g)->set;
	const bool is_recorded = placement_is_recorded(p, g);

	g->placed = is_recorded ? s->count : g->record.count;
	for (unsigned i = 0; i < g->placed; i++)
		g->server[i] =
		    is_recorded ? placement_find_server(p, s->replica[i].server)
				: placement_find_address(
				      p, g->record.member[i].address);
}

static bool
is_ahead(const struct placement *p, const struct placed_group *g)
{
	const struct replica_set *s = &placement_planned(p, g)->set;

	if (g->members.count == 0 || g->is_led_from_outside)
		return false;
	if (!placement_is_recorded(p, g))
		return true;
	for (unsigned i = 0; i < g->members.count && s->moves == 0; i++) {
		const struct replica_place *r =
		    replica_set_find_member(s, g->members.member[i].id);

		if (r == NULL ||
		    placement_find_server(p, r->server) != g->server[i])
			return true;
	}
	return s->moves == 0 && s->index != g->members.config_index;
}

void
placement_locate(struct placement *p, struct placed_group *g)
{
	struct plan_group *planned = placement_planned(p, g);

	g->leader = PLAN_NOWHERE;
	g->is_located = g->members.count > 0;
	g->is_led_from_outside = false;
	g->placed = g->members.count;
	for (unsigned i = 0; i < g->members.count; i++) {
		g->server[i] = find_server_of(p, g, &g->members.member[i]);
		if (!g->members.member[i].leader)
			continue;
		g->leader = g->server[i];
		g->is_led_from_outside = g->leader == PLAN_NOWHERE;
	}
	if (!g->is_located)
		locate_silent(p, g);
	g->is_ahead = is_ahead(p, g);
	planned->leader = g->leader;
	/* A command asks for a new attempt, whatever became of earlier ones. */
	g->has_withdrawals |= planned->set.withdrawals != 0;
	planned->set.withdrawals = 0;
	if (g->members.count > 0 && g->members.bytes != 0)
		planned->set.bytes = g->members.bytes;
	planned->now = 0;
	for (unsigned i = 0; i < g->placed; i++)
		planned->now |= plan_bit(g->server[i]);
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
		q[i] = (struct cli_question){.group = id[i]};
	}
	/* Each server without a replica may first refuse a connection, and the
	 * search for other servers takes one more. */
	cli_ask_many(
	    cli, "members", q, count, GROUP_MS_MAX, 2 + p->servers.count / 2);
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
		placement_locate(p, &g[i]);
	}
	plan_count(&p->plan);
}

void
placement_read_group(
    struct cli *cli, struct placement *p, struct placed_group *g)
{
	read_groups(cli, p, g, 1);
}

bool
placement_await_group(struct cli *cli, struct placement *p,
    struct placed_group *g, uint32_t limit_ms)
{
	if (g->members.count == 0 && p->silent_end_ms == 0)
		p->silent_end_ms =
		    mono_ms() +
		    (limit_ms < cli_left_ms(cli) ? limit_ms : cli_left_ms(cli));
	while (g->members.count == 0 && g->error.status != WIRE_DENIED &&
	       mono_ms() < p->silent_end_ms) {
		cli_sleep(POLL_MS);
		cli_restart_timeout(cli);
		read_groups(cli, p, g, 1);
	}
	return g->members.count > 0;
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
	    (g->is_located && index <= g->replica_config) ||
	    (placement_is_recorded(p, g) &&
		index < placement_planned(p, g)->set.index))
		return;
	for (size_t i = 0; i < count; i++) {
		const char *address = json_string_value(
		    json_object_get(json_array_get(members, i), "address"));

		g->server[i] = address != NULL
				   ? placement_find_address(p, address)
				   : PLAN_NOWHERE;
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

int
placement_load(struct cli *cli, struct placement *p)
{
	const int status = placement_load_records(cli, p);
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

/* Return true if only the cluster itself wants the replica on this server. */
static bool
is_unasked(const struct replica_set *s, uint64_t server)
{
	const struct replica_place *r = replica_set_find_server(s, server);

	if (r != NULL)
		return r->is_unasked;
	return s->moves > 0 && s->move[0].is_unasked && s->move[0].to == server;
}

/* Refuse if the server has replicas, and name a command that works instead. */
static int
check_replicas(
    struct cli *cli, const struct placement *p, int at, bool *has_unasked)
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

		if (!placement_has_replica(g, at) &&
		    (placement_planned(p, g)->later & plan_bit(at)) == 0)
			continue;
		if (has_unasked != NULL && g->members.count > 0 &&
		    is_unasked(&placement_planned(p, g)->set, id)) {
			*has_unasked = true;
			continue;
		}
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

void
placement_warn_of_silent(
    struct cli *cli, const struct placement *p, uint64_t server)
{
	const struct member *m = find_member(&p->servers, server);

	if (m == NULL || m->in_sync)
		return;
	for (unsigned i = 0; i < p->count; i++) {
		const struct placed_group *g = &p->group[i];

		if (!g->is_located && !placement_is_recorded(p, g))
			cli_warn(cli,
			    "group '%s' does not respond, and may have its "
			    "last replica on server %llu: keep that server's "
			    "data",
			    g->record.name, (unsigned long long)m->id);
	}
}

int
placement_check_removal(struct cli *cli, uint64_t server, bool *has_unasked)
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
	if (status < 0 && at != PLAN_NOWHERE)
		status = check_replicas(cli, &p, at, has_unasked);
	if (status < 0)
		placement_warn_of_silent(cli, &p, server);
	placement_release(&p);
	client_sync_close(first.sync);
	/* Restart the time limit, because a group that does not respond may
	 * have used up the time. */
	cli_restart_timeout(cli);
	return status;
}

/* ---- choice of a server ----------------------------------------------- */

/*
 * Return true if a lagging server could take a replica once it has caught up.
 */
static bool
may_get_in_sync(const struct placement *p, uint32_t has)
{
	for (int i = 0; i < (int)p->servers.count; i++)
		if ((has & plan_bit(i)) == 0 && !p->servers.member[i].leaving &&
		    !p->servers.member[i].in_sync)
			return true;
	return false;
}

int
placement_wait_for_server(
    struct cli *cli, struct placement *p, uint32_t has, int *to)
{
	bool has_waited = false;
	int status = -1;

	while (
	    (*to = plan_choose(&p->plan, has, PLAN_NOWHERE)) == PLAN_NOWHERE &&
	    may_get_in_sync(p, has) && status < 0 &&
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
	const uint64_t end_ms = mono_ms() + NEW_LEADER_MS;
	int status = -1;

	while (mono_ms() < end_ms && status < 0 &&
	       may_get_in_sync(p, plan_bit(but)) &&
	       cli_left_ms(cli) > 2 * POLL_MS) {
		cli_sleep(POLL_MS);
		status = placement_update_sync(cli, p);
	}
	return status;
}

/* The record also knows the server of a member after that server has left. */
static uint64_t
find_server(const struct placement *p, const struct placed_group *g, unsigned i)
{
	const struct replica_place *r = replica_set_find_member(
	    &placement_planned(p, g)->set, g->members.member[i].id);

	if (g->server[i] != PLAN_NOWHERE)
		return p->servers.member[g->server[i]].id;
	return r != NULL && placement_is_recorded(p, g) ? r->server : 0;
}

void
placement_get_facts(const struct placement *p, const struct placed_group *g,
    struct tolerance_facts *f)
{
	const struct members *all = g != NULL ? &g->members : &p->servers;

	*f = (struct tolerance_facts){.servers = p->servers.count,
	    .members = all->count,
	    .record =
		g != NULL ? &placement_planned(p, g)->set : &p->plan.first,
	    .min_insync = all->min_insync,
	    .links = all->links,
	    .server_links = p->servers.links};
	for (unsigned i = 0; i < f->servers; i++)
		f->server[i] = (struct tolerance_server){
		    p->servers.member[i].id, p->servers.member[i].zone};
	for (unsigned i = 0; i < f->members; i++) {
		const struct member *m = &all->member[i];

		f->member[i] = (struct tolerance_member){
		    g != NULL ? find_server(p, g, i) : m->id, m->halves,
		    m->will_vote, m->leaving, m->in_sync, m->works};
	}
}

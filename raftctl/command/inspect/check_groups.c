/*
 * check_groups.c - check the groups other than group 1.
 *
 * Each group needs a connection of its own, and any server may have its
 * replicas.  A distant client would need too long to try one after the other.
 * The check therefore asks all servers about several groups at the same time.
 */
#include "raftctl/command/inspect/check_groups.h"

#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/members/placement.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client.h"

/*
 * The timeout of one request.  The command's time limit does not apply, because
 * a healthy cluster must pass the check however many groups it has.
 */
#define ASK_MS_MAX 2000
#define PROBES_MAX 64 /* connections that are open at the same time */
/* A group that was just created, as by raftd --kafka, gets this much time for
 * its members to connect. */
#define SETTLE_MS 1000
#define POLL_MS 100

/* The requests about one group to one server. */
struct probe {
	struct placed_group *group;
	struct client_set *set;
	struct client *client;
	json_t *status;		 /* of the replica; NULL: unknown */
	struct wire_error error; /* of the method `members` */
	bool pending;		 /* `members` has not returned yet */
	bool awaits_status;
	bool has_no_replica;
};

struct check {
	struct placement placement;
	struct event_base *base;
	/* servers that respond */
	const struct member_answer_row *server[PROBES_MAX];
	unsigned servers;
	/* This client cannot reach a server that is in sync. */
	bool has_hidden_server;
	struct probe probe[PROBES_MAX]; /* `servers` probes for each group */
};

/* ---- requests --------------------------------------------------------- */

/*
 * A server without a replica refuses the group with NO_LEADER, and the text
 * depends on its --follower-reads.  A server whose replica is not running uses
 * the same status.
 */
static void
status_cb(const struct client_reply *reply, void *ctx)
{
	struct probe *p = ctx;

	p->awaits_status = false;
	if (reply->status == WIRE_OK)
		p->status = output_json(reply->result, OUTPUT_AUTO);
	p->has_no_replica =
	    reply->status == WIRE_NO_LEADER &&
	    strstr(error_reason(reply->error), "is not running") == NULL;
}

static void
members_cb(const struct client_reply *reply, void *ctx)
{
	struct probe *p = ctx;

	p->pending = false;
	if (reply->error != NULL)
		p->error = *reply->error;
	else if (p->group->members.count == 0)
		(void)parse_members(
		    reply->result, &p->group->members, &p->error);
}

static void
probe_open(struct probe *p, struct event_base *base, struct placed_group *g,
    const char *endpoint)
{
	char id[12];
	struct client_config config = {.endpoints = endpoint, .group = id};
	struct errtext et = {""};

	(void)snprintf(id, sizeof(id), "%u", g->record.id);
	json_decref(p->status);
	*p = (struct probe){.group = g};
	p->pending = p->awaits_status =
	    client_set_new(base, &config, &p->set, &et) == 0 &&
	    (p->client = client_new(p->set, 0)) != NULL &&
	    client_call(p->client, "status", mp_span(NULL, 0),
		CLIENT_READ | CLIENT_ONCE, ASK_MS_MAX, status_cb, p) >= 0 &&
	    client_call(p->client, "members", mp_span(NULL, 0), CLIENT_READ,
		ASK_MS_MAX, members_cb, p) >= 0;
	if (p->pending)
		return;
	p->error.status = WIRE_UNREACHABLE;
	(void)snprintf(p->error.message, sizeof(p->error.message),
	    "cannot send a request: %.200s", et.text);
}

static void
probe_close(struct probe *p)
{
	client_free(p->client);
	client_set_free(p->set);
}

/*
 * Return true if a group can have replicas only on running servers that this
 * client cannot reach.  `p` is the first probe of the group.
 */
static bool
is_hidden(const struct check *c, const struct probe *p)
{
	for (unsigned i = 0; i < c->servers; i++)
		if (!p[i].has_no_replica)
			return false;
	return c->has_hidden_server;
}

/*
 * Return true if one of the first `count` groups still needs a response.  A
 * group needs one list of members, and the status of each replica.
 */
static bool
is_waiting(const struct check *c, unsigned count)
{
	for (unsigned i = 0; i < count * c->servers; i++)
		if (c->probe[i].awaits_status ||
		    (c->probe[i].pending &&
			c->probe[i].group->members.count == 0 &&
			!is_hidden(c, &c->probe[i - i % c->servers])))
			return true;
	return false;
}

/* Ask about `count` groups.  The results are in the groups and the probes. */
static void
ask_servers(struct check *c, struct placed_group *g, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		g[i].members.count = 0;
	for (unsigned i = 0; i < count * c->servers; i++)
		probe_open(&c->probe[i], c->base, &g[i / c->servers],
		    c->server[i % c->servers]->endpoint);
	while (
	    is_waiting(c, count) && event_base_loop(c->base, EVLOOP_ONCE) == 0)
		;
	for (unsigned i = 0; i < count * c->servers; i++)
		probe_close(&c->probe[i]);
}

/*
 * Return the problems that a replica reports, or NULL.  A replica that is not
 * ready may just be joining or leaving the group, so only its disk matters.
 * The list of members shows whether the group needs it.
 */
static json_t *
get_problems(const struct probe *p)
{
	const char *disk =
	    json_string_value(json_object_get(p->status, "disk"));

	if (json_is_true(json_object_get(p->status, "ready")) ||
	    (disk != NULL && strcmp(disk, "ok") != 0))
		return json_object_get(p->status, "problems");
	return NULL;
}

static bool
has_problem(const struct check *c, const struct placed_group *g, unsigned count)
{
	for (unsigned i = 0; i < count * c->servers; i++)
		if (json_array_size(get_problems(&c->probe[i])) > 0)
			return true;
	for (unsigned i = 0; i < count; i++)
		for (unsigned j = 0; j < g[i].members.count; j++)
			if (!g[i].members.member[j].in_sync)
				return true;
	return false;
}

/* ---- findings --------------------------------------------------------- */

static void
add_error(struct findings *f, const char *what, const struct wire_error *e)
{
	if (e->status == WIRE_DENIED)
		add_finding(f, what, true, "not checked: %s", error_reason(e));
	else
		add_finding(f, what, false, "%s", error_reason(e));
}

/* Add the problems of a group's replicas.  Return true if there are none. */
static bool
check_replicas(const struct check *c, struct findings *f, const char *what,
    const struct probe *p)
{
	json_t *problem;
	bool ok = true;
	size_t k;

	for (unsigned i = 0; i < c->servers; i++) {
		json_array_foreach(get_problems(&p[i]), k, problem)
		{
			add_finding(f, what, false, "on server %llu: %s",
			    (unsigned long long)c->server[i]->id,
			    json_string_value(problem));
			ok = false;
		}
	}
	return ok;
}

/* Add the members that are not in sync.  Return true if there are none. */
static bool
check_members(struct findings *f, const char *what, const struct placement *p,
    const struct members *members)
{
	bool ok = true;

	for (unsigned i = 0; i < members->count; i++) {
		const struct member *m = &members->member[i];
		int server = placement_find_address(p, m->address);

		if (m->in_sync)
			continue;
		ok = false;
		if (server == PLACEMENT_NOWHERE)
			add_finding(f, what, false,
			    "member %llu is not in sync",
			    (unsigned long long)m->id);
		else
			add_finding(f, what, false,
			    "its member on server %llu is not in sync",
			    (unsigned long long)p->servers.member[server].id);
	}
	return ok;
}

/* Add the findings about one group.  `p` is its first probe. */
static void
report_group(const struct check *c, struct findings *f, const struct probe *p)
{
	const struct members *members = &p->group->members;
	const struct wire_error *e = &p->error;
	char what[64];
	bool ok;

	(void)snprintf(what, sizeof(what), "group %s", p->group->record.name);
	ok = check_replicas(c, f, what, p);
	if (members->count > 0) {
		if (check_members(f, what, &c->placement, members) && ok)
			add_finding(f, what, true, "%u members in sync",
			    members->count);
		return;
	}
	if (is_hidden(c, p)) {
		add_finding(f, what, true,
		    "not checked: no server that responds to this client has a "
		    "replica");
		return;
	}
	for (unsigned i = 0; i < c->servers; i++) {
		if (p[i].error.status == WIRE_USAGE)
			return; /* the group was just removed */
		if (!p[i].has_no_replica)
			e = &p[i].error;
	}
	add_error(f, what, e);
}

/* ---- the check -------------------------------------------------------- */

/* Check as many groups as possible at the same time.  Return their number. */
static unsigned
check_batch(struct check *c, struct findings *f, unsigned first)
{
	struct placed_group *g = &c->placement.group[first];
	const uint64_t end_ms = mono_ms() + SETTLE_MS;
	unsigned count = c->placement.count - first;

	if (count > PROBES_MAX / c->servers)
		count = PROBES_MAX / c->servers;
	ask_servers(c, g, count);
	while (!f->bad && has_problem(c, g, count) && mono_ms() < end_ms) {
		cli_sleep(POLL_MS);
		ask_servers(c, g, count);
	}
	for (unsigned i = 0; i < count; i++)
		report_group(c, f, &c->probe[i * c->servers]);
	return count;
}

/*
 * Select all servers that have responded.  The user's endpoints are not enough,
 * because they may lead only to servers without a replica of a group.
 */
static void
select_servers(struct check *c, const struct member_answers *s)
{
	for (unsigned i = 0; i < s->count; i++) {
		const struct member *m =
		    find_member(&c->placement.servers, s->rows[i].id);

		if (s->rows[i].status == NULL)
			c->has_hidden_server |= m != NULL && m->in_sync;
		else if (c->servers < PROBES_MAX)
			c->server[c->servers++] = &s->rows[i];
	}
}

static void
read_groups(struct cli *cli, struct findings *f, struct placement *p)
{
	struct cli own = *cli;
	struct wire_error e = {0};

	own.timeout_ms = 2 * ASK_MS_MAX; /* for the servers and the registry */
	cli_restart_timeout(&own);
	if (placement_peek_registry(&own, p, &e) != WIRE_OK)
		add_error(f, "groups", &e);
	cli->sync = own.sync;
}

void
check_groups(struct cli *cli, struct findings *f,
    const struct member_answers *s, enum check_extent extent)
{
	struct check *c;
	unsigned done = 0;

	/* Without a leader, the servers of the cluster are unknown. */
	if (client_group(cli->group) != NULL || (!s->members_known && f->bad))
		return;
	c = calloc(1, sizeof(*c));
	if (c == NULL || (c->base = event_base_new()) == NULL) {
		add_finding(f, "groups", false, "out of memory");
		free(c);
		return;
	}
	read_groups(cli, f, &c->placement);
	select_servers(c, s);
	if (c->servers == 0 && c->placement.count > 0)
		add_finding(f, "groups", false, "no server responds in time");
	while (c->servers > 0 && done < c->placement.count &&
	       (extent == CHECK_ALL || !f->bad))
		done += check_batch(c, f, done);
	for (unsigned i = 0; i < PROBES_MAX; i++)
		json_decref(c->probe[i].status);
	placement_release(&c->placement);
	event_base_free(c->base);
	free(c);
}

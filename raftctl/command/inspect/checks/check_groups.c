/*
 * check_groups.c - check the groups other than group 1.
 *
 * Each group needs a connection of its own, and any server may have its
 * replicas.  A distant client would need too long to try one after the other.
 * The check therefore asks all servers about several groups at the same time.
 */
#include "raftctl/command/inspect/checks/check_groups.h"

#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/members/groups/placement.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/client/client.h"

/*
 * The timeout of one request.  The command's time limit does not apply, because
 * a healthy cluster must pass the check however many groups it has.
 */
#define ASK_MS_MAX 2000
#define PROBES_MAX 64 /* connections that are open at the same time */
/* A busy machine may need too long for PROBES_MAX handshakes of TLS. */
#define PROBES_FEW 9
/* A group that was just created, as by raftd --kafka, gets this much time for
 * its members to connect. */
#define SETTLE_MS 1000
#define POLL_MS 100
/* A follower tests a link in one interval, and reports it after the next. */
#define LINK_REPORT_MS 1000

/* The requests about one group to one server. */
struct probe {
	struct placed_group *group;
	struct client_set *set;
	struct client *client;
	json_t *status; /* of the replica; NULL: unknown */
	struct wire_error status_error;
	struct wire_error error; /* of the method `members` */
	bool pending;		 /* `members` has not returned yet */
	bool awaits_status;
	bool has_no_replica;
};

struct check {
	struct placement placement;
	struct event_base *base;
	json_t *replicas; /* see check_groups() */
	json_t *notes;	  /* see failures_note_group(); NULL: none */
	const struct stop_request *stop; /* see check_groups_stop(), or NULL */
	/* With `stop`: the times of the question and of the last requests, and
	 * the proofs for group 1 or for the groups of a batch. */
	uint64_t began_ms, asked_ms, proof_wait_ms;
	struct stop_proof proof[PROBES_MAX];
	/* servers that respond */
	const struct member_answer_row *server[PROBES_MAX];
	unsigned servers;
	unsigned batch_max; /* groups to ask at the same time */
	/* This client cannot reach a server that is in sync. */
	bool has_hidden_server;
	bool is_first_named;		/* the user has selected group 1 */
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
	else
		p->status_error = *reply->error;
	p->has_no_replica = reply->status == WIRE_NO_LEADER &&
			    reply->error->reason != WIRE_REASON_NOT_RUNNING;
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
	struct client_config config = {
	    .endpoints = endpoint, .group = id, .delay = cli_link_delay()};
	const uint32_t limit_ms = (uint32_t)cli_request_ms(ASK_MS_MAX);
	struct errtext et = {""};

	(void)snprintf(id, sizeof(id), "%u", g->record.id);
	json_decref(p->status);
	*p = (struct probe){.group = g};
	p->pending = p->awaits_status =
	    client_set_new(base, &config, &p->set, &et) == 0 &&
	    (p->client = client_new(p->set, 0)) != NULL &&
	    client_call(p->client, "status", mp_span(NULL, 0),
		CLIENT_READ | CLIENT_ONCE, limit_ms, status_cb, p) >= 0 &&
	    client_call(p->client, "members", mp_span(NULL, 0), CLIENT_READ,
		limit_ms, members_cb, p) >= 0;
	if (p->pending)
		return;
	p->error.status = WIRE_UNREACHABLE;
	(void)snprintf(p->error.message, sizeof(p->error.message),
	    "cannot send a request: %.200s", et.text);
	p->status_error = p->error;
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
	c->asked_ms = mono_ms();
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

/* ---- findings --------------------------------------------------------- */

/* Report groups whose state is unknown.  With -g 1, that is no failure. */
static void
add_unknown(const struct check *c, struct findings *f, const char *what,
    const char *cause, const char *advice)
{
	add_finding(f, what, c->is_first_named, NOT_CHECKED "%s; %s%s", cause,
	    advice, c->is_first_named ? "" : ", or skip such groups with -g 1");
}

const char *
explain_silent_group(const struct placement *p, const struct placed_group *g,
    uint32_t silent, char text[static SILENT_TEXT_MAX])
{
	const struct replica_set *set = &placement_planned(p, g)->set;
	size_t len = (size_t)snprintf(text, SILENT_TEXT_MAX, "%s",
	    set->count == 1 ? "its only replica is down"
			    : "all its replicas are down");

	for (unsigned i = 0; i < set->count && len < SILENT_TEXT_MAX; i++) {
		const uint64_t id = set->replica[i].server;
		const int at = placement_find_server(p, id);

		if (id != 0)
			len +=
			    (size_t)snprintf(text + len, SILENT_TEXT_MAX - len,
				"; server %llu %s", (unsigned long long)id,
				at == PLAN_NOWHERE ? "has left the cluster"
				: (silent & plan_bit(at)) != 0
				    ? "does not respond"
				    : "does not run it, see its log");
	}
	return text;
}

/*
 * Return true if the problems of a replica matter.  A replica that is not ready
 * may just be joining or leaving the group, so only its disk matters, unless
 * the leader counts on it.
 */
static bool
is_relevant(const struct probe *p)
{
	const char *disk =
	    json_string_value(json_object_get(p->status, "disk"));
	const struct member *m = find_member(
	    &p->group->members, (uint64_t)jsontext_integer(p->status, "id"));

	return json_is_true(json_object_get(p->status, "ready")) ||
	       json_is_true(json_object_get(p->status, "damaged")) ||
	       (disk != NULL && strcmp(disk, "ok") != 0) ||
	       (m != NULL && m->in_sync);
}

/* Add the problems that the replicas of a group report about themselves. */
static void
check_replicas(const struct check *c, struct findings *f, const char *what,
    const struct probe *p)
{
	json_t *problems, *problem;
	size_t k;

	for (unsigned i = 0; i < c->servers; i++) {
		if (!is_relevant(&p[i]))
			continue;
		problems = json_object_get(p[i].status, "problems");
		json_array_foreach(problems, k, problem)
		{
			add_finding(f, what, false, "on server %llu: %s",
			    (unsigned long long)c->server[i]->id,
			    json_string_value(problem));
		}
	}
}

/* Add the warnings of these replicas, which leave the group healthy. */
static void
add_replica_warnings(const struct check *c, struct findings *f,
    const char *what, const struct probe *p)
{
	json_t *warning;
	size_t k;

	for (unsigned i = 0; i < c->servers; i++) {
		if (!is_relevant(&p[i]))
			continue;
		json_array_foreach(
		    json_object_get(p[i].status, "warnings"), k, warning)
		{
			add_finding(f, what, true, "on server %llu: %s",
			    (unsigned long long)c->server[i]->id,
			    json_string_value(warning));
		}
	}
}

/*
 * Return the probe that was sent to a member, or NULL.  `server` is the ID of
 * the member's server, or 0.  `p` is the first probe of the group.
 */
static const struct probe *
find_probe(const struct check *c, const struct probe *p, const struct member *m,
    uint64_t server)
{
	for (unsigned i = 0; i < c->servers; i++)
		if (p[i].status != NULL
			? (uint64_t)jsontext_integer(p[i].status, "id") == m->id
			: c->server[i]->id == server)
			return &p[i];
	return NULL;
}

/*
 * Check one member of a group.  If this client cannot or may not ask the
 * member, append its name to `skipped`.
 */
static void
check_member(const struct check *c, struct findings *f, const char *what,
    const struct probe *p, const struct member *m,
    char skipped[FINDING_LEN_MAX])
{
	const int at = placement_find_address(&c->placement, m->address);
	const uint64_t server =
	    at != PLAN_NOWHERE ? c->placement.servers.member[at].id : 0;
	const struct probe *own = find_probe(c, p, m, server);
	const size_t len = strlen(skipped);
	char who[64];

	(void)snprintf(who, sizeof(who), "%s %llu",
	    server != 0 ? "its member on server" : "member",
	    (unsigned long long)(server != 0 ? server : m->id));
	if (!m->in_sync && own != NULL &&
	    own->status_error.reason == WIRE_REASON_NOT_RUNNING)
		add_finding(f, what, false,
		    "%s is not in sync: its process does not run, see that "
		    "server's log",
		    who);
	else if (!m->in_sync)
		add_finding(f, what, false, "%s is not in sync", who);
	else if (own != NULL && own->status != NULL)
		return;
	else if (own != NULL && own->status_error.status != WIRE_DENIED)
		add_finding(f, what, false, "%s does not respond: %s", who,
		    error_reason(&own->status_error));
	else if (m->quarantined)
		add_finding(f, what, false, "%s: " QUARANTINED, who);
	else if (!m->works)
		add_finding(f, what, false, "%s: " NOT_WORKING, who);
	else
		(void)snprintf(skipped + len, FINDING_LEN_MAX - len, "%s%s",
		    len == 0 ? "; " NOT_CHECKED "the disk of " : ", ", who);
}

/* Return the bit of a responding server, among those of the placement. */
static uint32_t
get_server_bit(const struct check *c, unsigned at)
{
	return plan_bit(
	    placement_find_server(&c->placement, c->server[at]->id));
}

static uint32_t
find_silent(const struct check *c)
{
	uint32_t silent = UINT32_MAX;

	for (unsigned i = 0; i < c->servers; i++)
		silent &= ~get_server_bit(c, i);
	return silent;
}

/* Report a group whose members are unknown.  `p` is its first probe. */
static void
report_silent_group(const struct check *c, struct findings *f, const char *what,
    const struct probe *p)
{
	const struct wire_error *e = NULL;
	char text[SILENT_TEXT_MAX];

	if (is_hidden(c, p)) {
		add_unknown(c, f, what,
		    "no server that responds to this client has a replica",
		    "give it access to all servers");
		return;
	}
	for (unsigned i = 0; i < c->servers; i++) {
		if (p[i].error.status == WIRE_USAGE) {
			add_finding(f, what, true,
			    NOT_CHECKED "server %llu does not know the group, "
					"which was probably just removed",
			    (unsigned long long)c->server[i]->id);
			return;
		}
		if (!p[i].has_no_replica)
			e = &p[i].error;
	}
	if (e == NULL)
		add_finding(f, what, false, "%s",
		    explain_silent_group(
			&c->placement, p->group, find_silent(c), text));
	else if (e->status == WIRE_DENIED)
		add_unknown(c, f, what, error_reason(e),
		    "give it a right in this group, upgrade the servers to "
		    "1.17");
	else
		add_finding(f, what, false, "%s", error_reason(e));
}

/* Add the findings about one group.  `p` is its first probe. */
static void
report_group(const struct check *c, struct findings *f, const struct probe *p)
{
	const struct members *members = &p->group->members;
	const size_t before = json_array_size(f->list);
	char what[64], skipped[FINDING_LEN_MAX] = "";

	(void)snprintf(what, sizeof(what), "group %s", p->group->record.name);
	check_replicas(c, f, what, p);
	for (unsigned i = 0; i < members->count; i++)
		check_member(c, f, what, p, &members->member[i], skipped);
	if (members->count == 0)
		report_silent_group(c, f, what, p);
	else if (json_array_size(f->list) == before)
		add_finding(f, what, true, "%u members in sync%s",
		    members->count, skipped);
	add_replica_warnings(c, f, what, p);
}

/*
 * Report a copy that waits for disk space, or advise more replicas.  Only a
 * missing replica is a problem, which the group also reports by itself.
 */
static void
advise_on_replicas(
    const struct check *c, struct findings *f, const struct placed_group *g)
{
	const struct replica_set *s = &placement_planned(&c->placement, g)->set;
	const unsigned capacity = plan_capacity(&c->placement.plan);
	const char *name = g->record.name;
	unsigned voters = 0;

	for (unsigned i = 0; i < g->members.count; i++)
		voters += g->members.member[i].voter;
	if (s->error.reason == WIRE_REASON_NO_ROOM)
		add_finding(f, "replicas",
		    s->moves > 0 && !s->move[0].is_unasked,
		    "a new replica of group '%s' waits: %s", name,
		    s->error.message);
	else if (voters > 0 && voters < PLAN_REPLICAS && voters < capacity &&
		 s->moves == 0 && s->wanted <= voters)
		add_finding(f, "replicas", true,
		    "group '%s' has %s, so the loss of one server can stop it; "
		    "add one with 'raftctl group grow %s'",
		    name, voters == 1 ? "one replica" : "two replicas", name);
}

/* Say which failures the group at this position of the batch survives. */
static void
report_failures(struct check *c, struct findings *f, unsigned at)
{
	const struct probe *p = &c->probe[at * c->servers];
	struct placed_group *g = p->group;
	char text[SILENT_TEXT_MAX];
	struct checked_group checked = {.placement = &c->placement,
	    .group = g,
	    .silent = find_silent(c),
	    .error =
		explain_silent_group(&c->placement, g, find_silent(c), text)};

	placement_locate(&c->placement, g);
	for (unsigned i = 0; i < g->members.count; i++) {
		const struct probe *own =
		    find_probe(c, p, &g->members.member[i], 0);

		checked.status[i] = own != NULL ? own->status : NULL;
	}
	for (unsigned i = 0; i < c->servers; i++) {
		if (p[i].status != NULL)
			checked.running |= get_server_bit(c, i);
		if (p[i].status_error.status == WIRE_NO_LEADER)
			checked.idle |= get_server_bit(c, i);
		if (!p[i].has_no_replica)
			checked.error = error_reason(&p[i].error);
	}
	if (c->stop != NULL) {
		checked.proof = &c->proof[at];
		failures_check_stop(f, &checked, c->stop);
	} else if (g->members.count > 0) {
		failures_note_group(c->notes, &checked);
	}
}

/* Do the same for group 1, whose members are the servers. */
static void
report_server_failures(struct check *c, struct findings *f)
{
	const struct members *all = &c->placement.servers;
	struct checked_group checked = {.placement = &c->placement,
	    .proof = c->stop != NULL ? c->proof : NULL,
	    .silent = find_silent(c)};

	for (unsigned i = 0; i < all->count; i++)
		for (unsigned k = 0; k < c->servers; k++)
			if (c->server[k]->id == all->member[i].id)
				checked.status[i] = c->server[k]->status;
	if (c->stop != NULL)
		failures_check_stop(f, &checked, c->stop);
	else
		failures_note_group(c->notes, &checked);
}

/* Return true if a responding group among the first `count` has a problem. */
static bool
has_problem(const struct check *c, unsigned count)
{
	struct findings f = {json_array(), false};

	for (unsigned i = 0; i < count * c->servers; i += c->servers)
		if (c->probe[i].group->members.count > 0)
			report_group(c, &f, &c->probe[i]);
	json_decref(f.list);
	return f.bad;
}

/* ---- the check -------------------------------------------------------- */

/* Return true if a request for a status in `count` groups got no response. */
static bool
lacks_response(const struct check *c, unsigned count)
{
	for (unsigned i = 0; i < count * c->servers; i++)
		if (c->probe[i].status_error.status == WIRE_UNREACHABLE ||
		    c->probe[i].status_error.status == WIRE_TIMEOUT)
			return true;
	return false;
}

static void
collect_replicas(const struct check *c, unsigned count)
{
	for (unsigned i = 0; i < count * c->servers; i++) {
		json_t *status = c->probe[i].status;

		if (status == NULL)
			continue;
		(void)json_object_set_new(status, "server",
		    json_integer((json_int_t)c->server[i % c->servers]->id));
		(void)json_array_append(c->replicas, status);
	}
}

/* A member that responds does so within an election timeout. */
static uint64_t
get_proof_wait_ms(const struct member_answers *s)
{
	uint64_t wait_ms = SETTLE_MS;

	for (unsigned i = 0; i < s->count; i++)
		wait_ms = MAX(
		    wait_ms, jsontext_u64(s->rows[i].status, "election_ms"));
	return wait_ms + LINK_REPORT_MS;
}

/* Update the proofs of a batch.  Return true if they need more time. */
static bool
awaits_proofs(struct check *c, unsigned count, uint64_t end_ms)
{
	bool waits = false;

	for (unsigned i = 0; i < count && c->stop != NULL; i++) {
		struct placed_group *g = c->probe[i * c->servers].group;

		placement_locate(&c->placement, g);
		waits |= failures_await_proof(
		    &c->proof[i], &c->placement, g, c->asked_ms - c->began_ms);
	}
	return waits && c->asked_ms < end_ms;
}

/*
 * Check as many groups as possible at the same time.  Return their number, or 0
 * if the check must be repeated with smaller batches.
 */
static unsigned
check_batch(struct check *c, struct findings *f, unsigned first)
{
	struct placed_group *g = &c->placement.group[first];
	const uint64_t end_ms = mono_ms() + SETTLE_MS;
	const uint64_t proof_end_ms = mono_ms() + c->proof_wait_ms;
	const unsigned few = (PROBES_FEW + c->servers - 1) / c->servers;
	unsigned count = c->placement.count - first;

	if (count > c->batch_max)
		count = c->batch_max;
	ask_servers(c, g, count);
	if (!f->bad && count > few && lacks_response(c, count)) {
		c->batch_max = few;
		return 0;
	}
	memset(c->proof, 0, sizeof(c->proof));
	while (awaits_proofs(c, count, proof_end_ms) ||
	       (!f->bad && has_problem(c, count) && mono_ms() < end_ms)) {
		cli_sleep(POLL_MS);
		ask_servers(c, g, count);
	}
	for (unsigned i = 0; i < count; i++) {
		if (c->stop == NULL)
			report_group(c, f, &c->probe[i * c->servers]);
		if (c->replicas != NULL)
			advise_on_replicas(c, f, &g[i]);
		if (c->stop != NULL || c->notes != NULL)
			report_failures(c, f, i);
	}
	if (c->replicas != NULL)
		collect_replicas(c, count);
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
	if (c->servers > 0)
		c->batch_max = PROBES_MAX / c->servers;
}

/* Return true if a server says that there is only group 1. */
static bool
has_only_first_group(struct cli *cli)
{
	struct wire_error e;
	json_t *answer = call_for_json(cli, "directories", &e);
	json_t *names = json_object_get(answer, "directories");
	/* Version 1.16 has only the directories. */
	const bool is_only = json_is_array(names) &&
			     json_array_size(names) == 0 &&
			     jsontext_u64(answer, "groups") == 0;

	json_decref(answer);
	return is_only;
}

enum wire_status
peek_groups(struct cli *cli, struct placement *p, struct wire_error *e)
{
	e->status = placement_peek_registry(cli, p, e);
	if (e->status == WIRE_DENIED && has_only_first_group(cli))
		*e = (struct wire_error){.status = WIRE_OK};
	return e->status;
}

/* Return false after an error.  A verdict on a stop needs the newest moves. */
static bool
read_groups(struct cli *cli, struct findings *f, struct check *c)
{
	struct cli own = *cli;
	struct wire_error e = {0};

	/* for the servers and the registry */
	own.timeout_ms = 2 * cli_request_ms(ASK_MS_MAX);
	cli_restart_timeout(&own);
	if (c->stop != NULL &&
	    placement_read_registry(&own, &c->placement, &e) != WIRE_OK)
		add_finding(f, "groups", false, "%s", error_reason(&e));
	if (c->stop == NULL &&
	    peek_groups(&own, &c->placement, &e) == WIRE_DENIED)
		add_unknown(c, f, "groups", error_reason(&e),
		    "give it that right in group 1");
	else if (c->stop == NULL && e.status != WIRE_OK)
		add_finding(f, "groups", false, "%s", error_reason(&e));
	cli->sync = own.sync;
	return e.status == WIRE_OK;
}

/* Do the same until the servers have given their proofs, if these matter. */
static bool
read_proven_groups(struct cli *cli, struct findings *f, struct check *c)
{
	const uint64_t end_ms = mono_ms() + c->proof_wait_ms;

	for (;;) {
		c->asked_ms = mono_ms();
		if (!read_groups(cli, f, c))
			return false;
		if (c->stop == NULL ||
		    !failures_await_proof(c->proof, &c->placement, NULL,
			c->asked_ms - c->began_ms) ||
		    c->asked_ms >= end_ms)
			return true;
		placement_release(&c->placement);
		cli_sleep(POLL_MS);
	}
}

static void
check_all(struct cli *cli, struct findings *f, const struct member_answers *s,
    enum check_extent extent, struct check *c)
{
	const bool is_read = read_proven_groups(cli, f, c);
	unsigned done = 0;

	if (c->stop != NULL &&
	    (!is_read || !failures_check_request(f, &c->placement, c->stop)))
		return;
	select_servers(c, s);
	if (c->servers > 0)
		placement_read_cluster(&c->placement, c->server[0]->status);
	if (is_read && c->placement.servers.count > 0 &&
	    (c->stop != NULL || c->notes != NULL))
		report_server_failures(c, f);
	if (c->servers == 0 && c->placement.count > 0)
		add_finding(f, "groups", false, "no server responds in time");
	while (c->servers > 0 && done < c->placement.count &&
	       (extent == CHECK_ALL || !f->bad))
		done += check_batch(c, f, done);
	failures_add_notes(f, c->notes);
}

static struct check *
check_new(struct findings *f)
{
	struct check *c = calloc(1, sizeof(*c));

	if (c != NULL && (c->base = event_base_new()) != NULL)
		return c;
	add_finding(f, "groups", false, "out of memory");
	free(c);
	return NULL;
}

static void
check_free(struct check *c)
{
	for (unsigned i = 0; i < PROBES_MAX; i++)
		json_decref(c->probe[i].status);
	json_decref(c->notes);
	placement_release(&c->placement);
	event_base_free(c->base);
	free(c);
}

void
check_groups(struct cli *cli, struct findings *f,
    const struct member_answers *s, enum check_extent extent, json_t *replicas)
{
	struct check *c;

	if (!s->members_known) {
		/* Without a leader, the cause was already reported. */
		add_finding(f, "members", f->bad,
		    NOT_CHECKED "other groups, and servers that are not "
				"endpoints, because the members are unknown");
		return;
	}
	if (client_group(cli->group) != NULL || (c = check_new(f)) == NULL)
		return;
	c->is_first_named = cli->group != NULL;
	c->replicas = replicas;
	c->notes = replicas != NULL ? json_object() : NULL;
	check_all(cli, f, s, extent, c);
	check_free(c);
}

void
check_groups_stop(struct cli *cli, struct findings *f,
    const struct member_answers *s, const struct stop_request *stop)
{
	struct check *c = check_new(f);

	if (c == NULL)
		return;
	c->stop = stop;
	c->began_ms = mono_ms();
	c->proof_wait_ms = get_proof_wait_ms(s);
	check_all(cli, f, s, CHECK_ALL, c);
	check_free(c);
}

/*
 * client_leader.c - move a client to the leader, or away from a sick follower.
 *
 * A follower forwards each write and relays its response, which costs both
 * servers processor time.  After several writes in a row, the client therefore
 * sends `hello` to learn whether its server leads.  If another server leads, a
 * second client (the scout) asks the other endpoints in the background.  The
 * client moves only to a leader that has responded to the scout, so an
 * unreachable endpoint delays no call.
 *
 * Other clients leave their reads to a follower, however long these take.  They
 * ask it once a second while they make calls.  If it says "sick", they search
 * in the same way for the next server that is neither sick nor slow.  The
 * servers keep such moves rare, see raftd/host/members/judge_server.h.
 */
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

/* number of writes between two checks; fewer are not worth a connection */
#define WRITES_MIN 16
/* time between two checks; it doubles while the leader is out of reach */
#define PAUSE_NS UINT64_C(1000000000)
#define PAUSE_DOUBLINGS_MAX 6

struct greeting {
	struct mp_span cluster;
	bool is_leader, is_sick, is_slow;
};

/* Decode the result of `hello`.  Return false if it names no leader. */
static bool
read_hello(struct mp_span result, struct greeting *g)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;
	uint64_t id, leader;

	g->is_sick = g->is_slow = false;
	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "id", &id) < 0 ||
	    mp_get_u64(&m, "leader", &leader) < 0 ||
	    mp_opt_bool(&m, "sick", &g->is_sick) < 0 ||
	    mp_opt_bool(&m, "slow", &g->is_slow) < 0 ||
	    mp_get_bytes(&m, "cluster", &g->cluster, CLIENT_CLUSTER_LEN_MAX) <
		0)
		return false;
	g->is_leader = id == leader;
	return true;
}

/* Return true if the client may move to this server. */
static bool
is_candidate(const struct client *cl, unsigned i)
{
	unsigned from = cl->leader.from;

	return i != from && server_is_listed(cl->set, i) &&
	       endpoint_is_same_kind(
		   cl->conns[i].endpoint, cl->conns[from].endpoint);
}

static void
end_search(struct client *cl, enum leader_state state)
{
	struct client *scout = cl->leader.scout;

	cl->leader.state = state;
	/* Close the connections of the scout. */
	scout->has_switched = scout->reconnects = true;
	client_schedule(scout);
}

static bool
is_suitable(const struct leader_search *s, const struct greeting *g)
{
	return s->wants_leader ? g->is_leader : !g->is_sick;
}

static void ask_next_endpoint(struct client *);

static void
scout_cb(const struct client_reply *r, void *ctx)
{
	struct client *cl = ctx;
	struct leader_search *s = &cl->leader;
	struct greeting g;

	/* If a server fails, the scout gets the response of another one. */
	if (r->status == WIRE_OK && r->server == s->to &&
	    read_hello(r->result, &g) && is_suitable(s, &g) &&
	    (s->wants_leader || !g.is_slow) &&
	    mp_span_eq(g.cluster, s->cluster))
		end_search(cl, LEADER_FOUND);
	else
		ask_next_endpoint(cl);
}

static void
ask_next_endpoint(struct client *cl)
{
	const struct client_set *set = cl->set;
	struct leader_search *s = &cl->leader;
	const struct conn *from = &cl->conns[s->from];

	do
		s->to = server_next_index(set, s->to);
	while (s->to != s->from && !is_candidate(cl, s->to));
	s->scout->current = s->to;
	s->scout->has_switched = true;
	if (s->to == s->from ||
	    client_call(s->scout, "hello", mp_span(NULL, 0),
		CLIENT_READ | CLIENT_ONCE,
		(uint32_t)((link_limit_ns(from, set->connect_ns) +
			       link_limit_ns(from, set->greet_ns)) /
			   1000000),
		scout_cb, cl) < 0)
		end_search(cl, LEADER_IDLE);
}

void
leader_note_call(struct client *cl, const char *method, unsigned flags)
{
	struct leader_search *s = &cl->leader;

	/* A client that also reads keeps its server, which may be nearer. */
	if ((flags & (CLIENT_READ | CLIENT_FOR_WRITE)) == CLIENT_READ)
		s->writes = 0;
	/* A watch ends with its connection. */
	if (s->is_wanted && strcmp(method, "watch") == 0)
		s->is_wanted = false;
}

/* Return true if a healthy server responds soon.  Other reads scan or wait. */
static bool
is_prompt(const struct call *call)
{
	struct mp_cur c = mp_cur(call->data, call->len);
	struct mp_span method;

	return (call->flags & (CLIENT_SESSION | CLIENT_IDEMPOTENT)) != 0 ||
	       (mp_read_bytes(&c, &method) == 0 && mp_span_eq(method, "get"));
}

/* Return true if it is time to ask the server whether it is sick. */
static bool
is_verdict_due(
    struct leader_search *s, const struct call *call, uint64_t now_ns)
{
	if (!call_suits_any_server(call)) {
		s->verdict_ns = 0; /* the caller wants this server */
		return false;
	}
	if (s->verdict_ns == 0)
		s->verdict_ns = now_ns + PAUSE_NS;
	return now_ns >= s->verdict_ns && is_prompt(call);
}

void
leader_count_call(const struct call *call, struct conn *c)
{
	struct leader_search *s = &c->client->leader;
	const uint64_t now_ns = c->received_ns;
	const uint64_t next_ns = now_ns + (PAUSE_NS << s->searches);

	if (!s->is_wanted || s->state != LEADER_IDLE)
		return;
	s->writes += call->seq != 0;
	if (c->leader_msgid != 0)
		return; /* a slow link still has the last check */
	if (s->writes >= WRITES_MIN && now_ns >= s->check_ns) {
		s->wants_leader = true;
		s->writes = 0;
		s->check_ns = next_ns;
	} else if (is_verdict_due(s, call, now_ns)) {
		s->wants_leader = false;
	} else {
		return;
	}
	s->verdict_ns = next_ns;
	conn_ask_for_leader(c);
}

void
leader_handle_hello(struct client *cl, struct conn *c, struct mp_span result)
{
	struct leader_search *s = &cl->leader;
	struct greeting g;

	c->leader_msgid = 0;
	if (s->state != LEADER_IDLE || c != &cl->conns[cl->current] ||
	    !read_hello(result, &g))
		return;
	if (g.is_leader || (s->is_sick && !g.is_sick))
		s->searches = 0;
	s->is_sick = g.is_sick;
	if (is_suitable(s, &g))
		return;
	if (s->scout == NULL && (s->scout = client_new(cl->set, 0)) == NULL)
		return;
	s->scout->is_scout = true;
	s->searches += s->searches < PAUSE_DOUBLINGS_MAX;
	memcpy(s->cluster, g.cluster.p, g.cluster.len);
	s->cluster[g.cluster.len] = '\0';
	s->state = LEADER_SEARCHING;
	s->from = s->to = cl->current;
	ask_next_endpoint(cl);
}

static void
move_to(struct client *cl, unsigned server)
{
	cl->current = server;
	cl->has_switched = true;
}

void
leader_leave_home(struct client *cl, unsigned server)
{
	if (!cl->leader.has_moved)
		cl->leader.home = cl->current;
	cl->leader.has_moved = true;
	move_to(cl, server);
}

bool
leader_holds_calls(const struct client *cl)
{
	const struct leader_search *s = &cl->leader;
	const struct call *call;

	if (s->state != LEADER_FOUND || !s->is_sick || !s->is_wanted ||
	    cl->current != s->from)
		return false;
	TAILQ_FOREACH (call, &cl->conns[cl->current].calls, link)
		if (!is_prompt(call))
			return false;
	return !TAILQ_EMPTY(&cl->conns[cl->current].calls);
}

void
leader_move(struct client *cl)
{
	struct leader_search *s = &cl->leader;

	/* Wait for all responses, so that no call overtakes an earlier one. */
	if (s->state != LEADER_FOUND || TAILQ_EMPTY(&cl->queue) ||
	    !TAILQ_EMPTY(&cl->conns[cl->current].calls))
		return;
	s->state = LEADER_IDLE;
	if (!s->is_wanted || cl->current != s->from)
		return;
	leader_leave_home(cl, s->to);
}

bool
leader_go_back(struct client *cl, const struct conn *c, enum wire_status status)
{
	struct leader_search *s = &cl->leader;

	if (!s->has_moved || c == &cl->conns[s->home] ||
	    (status != WIRE_DENIED && status != WIRE_TOO_LARGE))
		return false;
	s->has_moved = s->is_wanted = false;
	s->has_gone_back = true;
	move_to(cl, s->home);
	return true;
}

/*
 * client_cluster.c - check that a server is in the client's cluster.
 *
 * The list of servers can contain a standby or a reused address.  A set
 * therefore stays in the first cluster that has greeted it, and skips the
 * servers of other clusters as if they were down.  A recovered cluster names
 * its former IDs, and counts as the same one.  Each group has its own ID.  The
 * setting cluster_id names group 1, and also applies to the first server.
 *
 * A restored cluster looks like a standby, except that it has taken over the
 * addresses.  The cluster counts as replaced if none of its servers responds,
 * and more endpoints belong to other clusters than are down.  Waiting is then
 * useless, so the calls fail.  A caller whose next request depends on nothing
 * in the old cluster may follow.
 *
 * A client_home carries the ID of group 1 from one set to the next.  For
 * another group, showing this ID costs a round trip.  The server that has shown
 * it to an earlier set is spared that.
 *
 * A spare needs a proof to win a race.  A client that has had a server compares
 * the cluster's ID.  A new client knows only the address of the late server.
 * It requests the spare's members, and searches their addresses for that one.
 *
 * Without a proof, the client waits for the late server as if there were no
 * race.  This happens behind a proxy, for example.
 */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/lib/client/client_internal.h"

#define ADDRESSES_MAX 64 /* limits the lookups that a response can cause */

struct cluster_check {
	struct mp_buf greeting; /* the result of `hello` */
	uint32_t msgid;		/* of `members.local` */
	unsigned late;		/* the server that must be a member */
	/* the members' addresses that may be the late server's */
	struct endpoint *addresses;
	unsigned count;
};

static bool
read_cluster(struct mp_span greeting, struct mp_span *cluster)
{
	struct mp_cur c = mp_cur_span(greeting);
	struct mp_map m;

	return mp_read_mapping(&c, &m) == 0 &&
	       mp_get_bytes(&m, "cluster", cluster, CLIENT_CLUSTER_LEN_MAX) ==
		   0;
}

/* Return true if the server's cluster had this ID before a recovery. */
static bool
had_cluster(struct mp_span greeting, const char *cluster)
{
	struct mp_cur c = mp_cur_span(greeting);
	struct mp_span id;
	struct mp_map m;
	uint32_t n;

	if (mp_read_mapping(&c, &m) < 0 || mp_get(&m, "former", &c) < 0 ||
	    mp_read_array(&c, &n) < 0)
		return false;
	for (; n > 0 && mp_read_bytes(&c, &id) == 0; n--)
		if (mp_span_eq(id, cluster))
			return true;
	return false;
}

bool
client_clusters_differ(const char *a, const char *b)
{
	return a[0] != '\0' && b[0] != '\0' && strcmp(a, b) != 0;
}

/* A server that waits to be added has the ID 0. */
static bool
is_empty_id(struct mp_span id)
{
	for (size_t i = 0; i < id.len; i++)
		if (id.p[i] != '0')
			return false;
	return id.len > 0;
}

/* ---- staying in one cluster ---------------------------------------------- */

const char *
client_set_cluster(const struct client_set *set)
{
	return set->cluster;
}

static bool
continues(const char *cluster, struct mp_span id, struct mp_span greeting)
{
	return cluster[0] == '\0' || mp_span_eq(id, cluster) ||
	       had_cluster(greeting, cluster);
}

bool
client_stay_in_cluster(
    char cluster[CLIENT_CLUSTER_LEN_MAX + 1], struct mp_span greeting)
{
	struct mp_span id;

	if (!read_cluster(greeting, &id))
		return true;
	if (!continues(cluster, id, greeting))
		return false;
	if (!is_empty_id(id)) {
		memcpy(cluster, id.p, id.len);
		cluster[id.len] = '\0';
	}
	return true;
}

static void
forget_strangers(struct client *cl)
{
	for (unsigned i = 0; i < cl->set->server_max; i++)
		cl->conns[i].verdict = VERDICT_NONE;
	cl->is_replaced = cl->set->has_reported_stranger = false;
	cl->set->stranger.text[0] = '\0';
}

static void
remember_home(const struct conn *c)
{
	const struct client_set *set = c->client->set;
	const char *id = set->group == NULL ? c->cluster : c->home_id;
	struct client_home *home = set->home;

	if (home == NULL || id[0] == '\0')
		return;
	memcpy(home->id, id, sizeof(home->id));
	memcpy(home->witness, c->endpoint->text, sizeof(home->witness));
	home->id_cb();
}

void
cluster_remember(struct conn *c, struct mp_span greeting)
{
	struct client *cl = c->client;
	struct mp_span id;

	c->is_asked_again = false;
	if (!read_cluster(greeting, &id))
		return;
	c->is_empty = is_empty_id(id);
	if (c->is_empty)
		id.len = 0;
	memcpy(c->cluster, id.p, id.len);
	c->cluster[id.len] = '\0';
	if (conn_server(c) != cl->current || cl->is_scout)
		return;
	memcpy(cl->cluster, c->cluster, sizeof(cl->cluster));
	if (cl->set->accepts_any_cluster || c->is_empty)
		return;
	memcpy(cl->set->cluster, c->cluster, sizeof(c->cluster));
	forget_strangers(cl);
	remember_home(c);
}

void
cluster_note_response(struct conn *c)
{
	if (!c->is_empty || c->is_asked_again ||
	    c->client->set->accepts_any_cluster)
		return;
	c->is_asked_again = true;
	conn_send_hello(c);
}

/* Return true if the greeting, which has this ID, suits `wanted`; "": any. */
static bool
is_cluster(struct mp_span greeting, struct mp_span id, const char *wanted)
{
	return wanted[0] == '\0' || mp_span_eq(id, wanted) ||
	       had_cluster(greeting, wanted);
}

static int
refuse_stranger(
    struct conn *c, struct mp_span id, const char *wanted, struct errtext *et)
{
	/* Any cluster can add this server, and no greeting would show it. */
	if (is_empty_id(id))
		return errtext(et, -EPERM, CLIENT_EMPTY_SERVER);
	c->verdict = VERDICT_OTHER_CLUSTER;
	(void)errtext(&c->client->set->stranger, 0,
	    "%.120s belongs to %.*s, not to %s", c->endpoint->text, (int)id.len,
	    (const char *)id.p, wanted);
	return errtext(et, -EPERM, "the server belongs to another cluster");
}

int
cluster_check_greeting(
    struct conn *c, struct mp_span greeting, struct errtext *et)
{
	const char *wanted = c->client->set->cluster;
	struct mp_span id;

	c->verdict = VERDICT_NONE;
	if (!read_cluster(greeting, &id)) {
		c->verdict = VERDICT_NO_REPLICA;
		return 0;
	}
	return is_cluster(greeting, id, wanted)
		   ? 0
		   : refuse_stranger(c, id, wanted, et);
}

/* Count endpoints, because a name can have addresses on which none listens. */
static bool
has_mostly_strangers(const struct client *cl)
{
	const struct client_set *set = cl->set;
	unsigned count[VERDICT_OTHER_CLUSTER + 1] = {0};

	for (unsigned e = 0; e < set->endpoint_count; e++) {
		enum conn_verdict verdict = VERDICT_NONE;

		for (unsigned i = e; i < set->server_max;
		     i += set->endpoint_count)
			verdict = MAX(verdict, cl->conns[i].verdict);
		count[verdict] += set->endpoints[e].text[0] != '\0';
	}
	return count[VERDICT_OTHER_CLUSTER] > count[VERDICT_NONE];
}

static void
report_stranger(const struct client_set *set, const char *action)
{
	char text[sizeof(set->stranger.text) + 64];

	(void)snprintf(text, sizeof(text), "%s another cluster: %s", action,
	    set->stranger.text);
	if (set->cluster_cb != NULL)
		set->cluster_cb(text, set->cluster_ctx);
}

bool
client_cluster_is_replaced(const struct client *cl)
{
	return cl->is_replaced;
}

/* Return true if the set has inherited its cluster, and has not reached it. */
static bool
is_heir(const struct client_set *set)
{
	return set->home != NULL && set->home->id[0] != '\0' &&
	       set->home->witness[0] == '\0';
}

void
client_follow_replacement(struct client *cl)
{
	struct client_home *home = cl->set->home;

	if (!cl->is_replaced || (is_heir(cl->set) && !home->may_move))
		return;
	if (home != NULL) {
		home->id[0] = '\0';
		home->has_moved = true;
	}
	report_stranger(cl->set, "continuing in");
	cl->set->cluster[0] = cl->cluster[0] = '\0';
	forget_strangers(cl);
}

static void
queue_all(struct call_list *list)
{
	struct call *call;

	while ((call = TAILQ_FIRST(list)) != NULL) {
		call_unlink(call);
		call_queue(call);
	}
}

/* End the unsent calls, except for those whose caller checks the cluster. */
static void
end_calls(struct client *cl)
{
	struct call_list ending = TAILQ_HEAD_INITIALIZER(ending);
	struct call *call, *next;
	bool follows;

	queue_all(&cl->held);
	queue_all(&cl->waiting);
	for (call = TAILQ_FIRST(&cl->queue); call != NULL; call = next) {
		next = TAILQ_NEXT(call, link);
		if (is_heir(cl->set) ? cl->set->home->may_move
				     : (call->flags & CLIENT_IN_CLUSTER) != 0)
			continue;
		call_unlink(call);
		TAILQ_INSERT_TAIL(&ending, call, link);
	}
	follows = !TAILQ_EMPTY(&cl->queue);
	/* The callbacks can queue new calls. */
	while ((call = TAILQ_FIRST(&ending)) != NULL) {
		TAILQ_REMOVE(&ending, call, link);
		call_give_up(call);
	}
	if (follows)
		client_follow_replacement(cl);
}

void
cluster_judge_round(struct client *cl)
{
	struct client_set *set = cl->set;

	cl->has_new_round = false;
	if (set->stranger.text[0] == '\0' || cl->is_scout)
		return;
	cl->is_replaced = has_mostly_strangers(cl);
	if (cl->is_replaced) {
		end_calls(cl);
	} else if (!set->has_reported_stranger) {
		set->has_reported_stranger = true;
		report_stranger(set, "skipping a server of");
	}
}

void
cluster_explain(const struct client *cl, struct wire_error *e)
{
	if (cl->set->stranger.text[0] == '\0' ||
	    (e->status != WIRE_UNREACHABLE && e->status != WIRE_UNKNOWN &&
		!cl->is_replaced))
		return;
	(void)snprintf(
	    e->cause, sizeof(e->cause), "%.220s", cl->set->stranger.text);
	if (e->status == WIRE_UNKNOWN)
		return;
	e->status = WIRE_UNREACHABLE;
	e->reason = WIRE_REASON_NONE;
	(void)snprintf(e->message, sizeof(e->message), "%s",
	    cl->is_replaced
		? "another cluster has replaced this one; start again to use it"
		: "no server responds, except in another cluster");
}

/* ---- the ID of group 1 --------------------------------------------------- */

void
cluster_set_home(struct client_set *set, const struct client_config *config)
{
	struct client_home *home = config->home;

	if (home == NULL || home->endpoints == NULL ||
	    strcmp(home->endpoints, config->endpoints) != 0 ||
	    set->cluster_id[0] != '\0')
		return;
	set->home = home;
	if (set->group == NULL && set->cluster[0] == '\0')
		memcpy(set->cluster, home->id, sizeof(set->cluster));
}

bool
cluster_needs_id(const struct conn *c)
{
	const struct client_set *set = c->client->set;
	const struct client_home *home = set->home;

	if (search_wanted_cluster(c)[0] != '\0')
		return true;
	if (home == NULL || set->group == NULL)
		return false;
	/* After a recovery, a reconnection shows the new ID. */
	if (home->id[0] == '\0' || set->cluster[0] != '\0')
		return home->is_needed;
	return strcmp(home->witness, c->endpoint->text) != 0;
}

static int
check_home(struct conn *c, struct mp_span greeting, struct errtext *et)
{
	const struct client_set *set = c->client->set;
	struct mp_span id;

	if (set->home == NULL || !read_cluster(greeting, &id))
		return 0;
	/* If the set knows the ID of its own group, that one decides. */
	if (!is_cluster(greeting, id, set->home->id))
		return set->cluster[0] != '\0'
			   ? 0
			   : refuse_stranger(c, id, set->home->id, et);
	if (!is_empty_id(id))
		(void)snprintf(c->home_id, sizeof(c->home_id), "%.*s",
		    (int)id.len, (const char *)id.p);
	return 0;
}

int
cluster_check_id(struct conn *c, struct mp_span greeting, struct errtext *et)
{
	const struct client_set *set = c->client->set;
	struct mp_span id;

	if (search_wanted_cluster(c)[0] == '\0')
		return check_home(c, greeting, et);
	if (!read_cluster(greeting, &id))
		return errtext(
		    et, -EPERM, "the server does not report its cluster");
	if (mp_span_eq(id, search_wanted_cluster(c)))
		return check_home(c, greeting, et);
	if (set->cluster_id[0] == '\0')
		return errtext(et, -EPERM,
		    "on this machine, the address of that member leads to "
		    "another cluster");
	return errtext(et, -EPERM,
	    "the server belongs to cluster %.*s, but cluster-id is %s",
	    (int)id.len, (const char *)id.p, set->cluster_id);
}

/* ---- the addresses of the members ---------------------------------------- */

/* Return true for an address that means another server on each machine. */
static bool
is_local(const struct endpoint_addr *a)
{
	const struct sockaddr_in *in = (const void *)&a->sa;
	const struct sockaddr_in6 *in6 = (const void *)&a->sa;

	if (a->sa.ss_family == AF_INET)
		return ntohl(in->sin_addr.s_addr) >> IN_CLASSA_NSHIFT ==
		       IN_LOOPBACKNET;
	return a->sa.ss_family != AF_INET6 ||
	       IN6_IS_ADDR_LOOPBACK(&in6->sin6_addr);
}

/* Return true if a member of the spare certainly runs on this machine. */
static bool
is_on_this_machine(const struct conn *c, const struct mp_map *member)
{
	struct mp_span text;
	struct endpoint peer;

	if (!is_local(server_address(c->client->set, conn_server(c))) ||
	    mp_get_bytes(member, "address", &text, SIZE_MAX) < 0 ||
	    endpoint_parse((const char *)text.p, text.len, &peer, NULL) < 0)
		return false;
	if (endpoint_is_name(&peer))
		return strcmp(peer.host, "localhost") == 0;
	return endpoint_look_up(&peer, NULL) == 0 &&
	       is_local(endpoint_address(&peer, 0));
}

static void
add_addresses(const struct conn *c, const struct mp_map *member)
{
	const struct client_set *set = c->client->set;
	struct cluster_check *k = c->check;
	const char *port = server_endpoint(set, k->late)->port;
	struct mp_span text;
	struct mp_cur list;
	uint32_t n;

	if ((is_local(server_address(set, k->late)) &&
		!is_on_this_machine(c, member)) ||
	    mp_get(member, "client", &list) < 0 || mp_read_array(&list, &n) < 0)
		return;
	for (; n > 0 && k->count < ADDRESSES_MAX &&
	       mp_read_bytes(&list, &text) == 0;
	     n--) {
		struct endpoint *e = &k->addresses[k->count];

		if (endpoint_parse((const char *)text.p, text.len, e, NULL) ==
			0 &&
		    (!endpoint_is_name(e) || strcmp(e->port, port) == 0))
			k->count++;
	}
}

static enum race_verdict
read_members(struct conn *c, struct mp_span result)
{
	struct mp_cur members = mp_cur_span(result);
	struct mp_map member;
	uint32_t n;

	c->check->addresses = calloc(ADDRESSES_MAX, sizeof(struct endpoint));
	if (c->check->addresses == NULL || mp_read_array(&members, &n) < 0)
		return RACE_LOST;
	for (; n > 0 && mp_read_mapping(&members, &member) == 0; n--)
		add_addresses(c, &member);
	return cluster_check_poll(c);
}

/* ---- the check ----------------------------------------------------------- */

enum race_verdict
cluster_check_begin(struct conn *c, struct mp_span greeting)
{
	const struct client *cl = c->client;
	struct mp_span id;

	if (cl->cluster[0] != '\0')
		return read_cluster(greeting, &id) &&
			       mp_span_eq(id, cl->cluster)
			   ? RACE_WON
			   : RACE_LOST;
	c->check = calloc(1, sizeof(*c->check));
	if (c->check == NULL)
		return RACE_LOST;
	c->check->late = cl->current;
	mp_put_raw(&c->check->greeting, greeting.p, greeting.len);
	c->check->msgid = conn_ask_for_members(c);
	return c->check->greeting.failed ? RACE_LOST : RACE_OPEN;
}

enum race_verdict
cluster_check_response(struct conn *c, const struct frame *f)
{
	return f->type == FRAME_RESPONSE && f->msgid == c->check->msgid &&
		       c->check->addresses == NULL
		   ? read_members(c, f->result)
		   : RACE_LOST;
}

enum race_verdict
cluster_check_poll(struct conn *c)
{
	struct cluster_check *k = c->check;
	const struct endpoint_addr *late =
	    server_address(c->client->set, k->late);
	bool is_resolving = false;

	if (k->late != c->client->current || !link_is_opening(c))
		return RACE_LOST;
	for (unsigned i = k->count; i-- > 0;) {
		struct endpoint *e = &k->addresses[i];
		const int error = endpoint_look_up(e, NULL);

		if (error == 0 && endpoint_has_address(e, late))
			return RACE_WON;
		if (error == -EINPROGRESS)
			is_resolving = true;
		else
			*e = k->addresses[--k->count];
	}
	if (!is_resolving)
		return RACE_LOST;
	conn_poll_resolver(c);
	return RACE_OPEN;
}

void
cluster_check_end(struct conn *c, struct mp_buf *greeting)
{
	struct cluster_check *k = c->check;

	if (k == NULL)
		return;
	for (unsigned i = 0; i < k->count; i++)
		endpoint_release(&k->addresses[i]);
	if (greeting != NULL)
		*greeting = k->greeting;
	else
		mp_buf_release(&k->greeting);
	free(k->addresses);
	free(k);
	c->check = NULL;
}

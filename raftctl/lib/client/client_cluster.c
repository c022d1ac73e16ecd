/*
 * client_cluster.c - check that a server is in the client's cluster.
 *
 * The list of servers can contain a standby or a reused address.  If its own
 * server fails, a client continues there and reports the change, because a
 * restored cluster has a new ID, too.  Only the setting cluster_id makes it
 * refuse.  Each group has its own ID, and that setting names group 1.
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
#include <stdlib.h>
#include <string.h>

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

void
cluster_remember(struct conn *c, struct mp_span greeting)
{
	struct client *cl = c->client;
	struct mp_span id;

	if (!read_cluster(greeting, &id))
		return;
	memcpy(c->cluster, id.p, id.len);
	c->cluster[id.len] = '\0';
	/* A server that waits to be added has the ID 0. */
	c->is_empty = id.len > 0 && strspn(c->cluster, "0") == id.len;
	if (c->is_empty)
		c->cluster[0] = '\0';
	if (conn_server(c) != cl->current)
		return;
	memcpy(cl->cluster, c->cluster, sizeof(cl->cluster));
	if (cl->set->cluster[0] == '\0' ||
	    had_cluster(greeting, cl->set->cluster))
		memcpy(cl->set->cluster, c->cluster, sizeof(c->cluster));
	if (c->is_asked_again)
		cluster_note_response(c);
}

void
cluster_note_response(struct conn *c)
{
	struct client_set *set = c->client->set;

	if (set->cluster_cb == NULL || c->client->is_scout)
		return;
	/* The server may have joined a cluster since its greeting. */
	if (c->is_empty && !c->is_asked_again && set->cluster[0] != '\0') {
		c->is_asked_again = true;
		conn_send_hello(c);
		return;
	}
	c->is_asked_again = false;
	if (!client_clusters_differ(set->cluster, c->cluster))
		return;
	set->cluster_cb(
	    c->endpoint->text, set->cluster, c->cluster, set->cluster_ctx);
	memcpy(set->cluster, c->cluster, sizeof(set->cluster));
}

int
cluster_check_id(
    const struct conn *c, struct mp_span greeting, struct errtext *et)
{
	const struct client_set *set = c->client->set;
	struct mp_span id;

	if (!read_cluster(greeting, &id))
		return errtext(
		    et, -EPERM, "the server does not report its cluster");
	if (mp_span_eq(id, search_wanted_cluster(c)))
		return 0;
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

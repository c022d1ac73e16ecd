/*
 * client_search.c - find a group that has no replica on the given servers.
 *
 * When all servers have failed, and one of them has refused the group, the
 * client asks that server for the members of group 1.  Their addresses become
 * further endpoints of the set.  A client that reaches its group sends no
 * additional request.
 *
 * A path or a loopback address of a member can lead to another cluster on this
 * machine.  A server that was found must therefore show the ID of the cluster.
 */
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"

#define SEARCH_PAUSE_NS (1000 * MS_NS) /* between two searches of a client */
#define ADDRESSES_MAX 128	       /* of all members */

struct announced {
	struct mp_span text;
	uint32_t member; /* position in the list of members */
};

struct announcements {
	struct announced address[ADDRESSES_MAX];
	unsigned count;
};

static void
read_addresses(struct mp_span result, struct announcements *all)
{
	struct mp_cur members = mp_cur_span(result), list;
	struct mp_span text;
	struct mp_map m;
	uint32_t count = 0, n;

	all->count = 0;
	(void)mp_read_array(&members, &count);
	for (uint32_t i = 0; i < count && mp_read_mapping(&members, &m) == 0;
	     i++) {
		if (mp_get(&m, "client", &list) < 0 ||
		    mp_read_array(&list, &n) < 0)
			continue;
		for (; n > 0 && all->count < ADDRESSES_MAX &&
		       mp_read_bytes(&list, &text) == 0;
		     n--)
			all->address[all->count++] =
			    (struct announced){text, i};
	}
}

static bool
parse_address(const struct announced *a, struct endpoint *e)
{
	return endpoint_parse((const char *)a->text.p, a->text.len, e, NULL) ==
	       0;
}

/* Return true if one of the first `count` endpoints has this address. */
static bool
is_known(const struct client_set *set, unsigned count, const struct endpoint *e)
{
	for (unsigned i = 0; i < count; i++)
		if (strcmp(set->endpoints[i].host, e->host) == 0 &&
		    strcmp(set->endpoints[i].port, e->port) == 0)
			return true;
	return false;
}

/* Servers on different machines often have the same path. */
static bool
is_shared(const struct announcements *all, const struct announced *a)
{
	for (unsigned i = 0; i < all->count; i++)
		if (all->address[i].member != a->member &&
		    all->address[i].text.len == a->text.len &&
		    memcmp(all->address[i].text.p, a->text.p, a->text.len) == 0)
			return true;
	return false;
}

/* Return true if the caller has chosen an address for this member. */
static bool
is_given(const struct client_set *set, const struct announcements *all,
    uint32_t member)
{
	struct endpoint e;

	for (unsigned i = 0; i < all->count; i++)
		if (all->address[i].member == member &&
		    parse_address(&all->address[i], &e) &&
		    is_known(set, set->given_count, &e) &&
		    !is_shared(all, &all->address[i]))
			return true;
	return false;
}

/*
 * Store the paths or the TCP addresses from the position `at` on, and return
 * the next position.  Open connections to replaced addresses continue.
 */
static unsigned
store_addresses(struct client_set *set, const struct announcements *all,
    bool wants_paths, unsigned at)
{
	struct endpoint e;

	for (unsigned i = 0; i < all->count && at < set->endpoint_count; i++) {
		struct endpoint *place = &set->endpoints[at];

		if (!parse_address(&all->address[i], &e) ||
		    (e.port[0] == '\0') != wants_paths ||
		    is_known(set, at, &e) ||
		    is_given(set, all, all->address[i].member))
			continue;
		if (strcmp(place->text, e.text) != 0) {
			endpoint_release(place);
			*place = e;
		}
		at++;
	}
	return at;
}

static void
members_cb(const struct client_reply *r, void *ctx)
{
	struct client *cl = ctx;
	struct client_set *set = cl->set;
	struct client *asker = cl->search.asker;
	const bool was_held = search_holds_calls(cl);
	struct announcements all;
	unsigned at = set->given_count;

	/* Close the connection. */
	asker->has_switched = asker->reconnects = true;
	client_schedule(asker);
	cl->search.is_open = false;
	client_schedule(cl);
	if (r->status != WIRE_OK || r->cluster[0] == '\0')
		return;
	read_addresses(r->result, &all);
	/* Only a client that uses a path is known to be near a server. */
	if (asker->set->endpoints[0].port[0] == '\0')
		at = store_addresses(set, &all, true, at);
	if (store_addresses(set, &all, false, at) == set->given_count)
		return;
	(void)snprintf(
	    set->found_cluster, sizeof(set->found_cluster), "%s", r->cluster);
	client_tls_allow_tcp(&set->tls);
	if (was_held && cl->conns[cl->current].state == CONN_CLOSED) {
		cl->current = server_index(set, set->given_count, 0);
		cl->failed = cl->denied = 0;
		cl->connect_after_ns = 0;
	}
}

bool
search_note_refusal(struct conn *c, const struct wire_error *e)
{
	struct client *cl = c->client;

	/* A replica that is not running may be restarting. */
	if (e->status != WIRE_NO_LEADER || e->reason != WIRE_REASON_NONE)
		return false;
	cl->search.refuser = c;
	return client_has_found_servers(cl) && cl->last.status != WIRE_OK;
}

void
search_begin(struct client *cl)
{
	struct client_set *set = cl->set;
	struct group_search *s = &cl->search;
	struct client_config config = {.group = "1",
	    .settings = set->tls.settings,
	    .shared_tls = set->tls.used,
	    .tls_agent = set->tls.agent,
	    .delay = set->delay};
	struct client_set *first;

	if (set->endpoint_count == set->given_count || cl->is_scout ||
	    s->refuser == NULL || s->is_open || mono_ns() < s->next_ns)
		return;
	search_close(cl);
	s->next_ns = mono_ns() + SEARCH_PAUSE_NS;
	config.endpoints = s->refuser->endpoint->text;
	config.cluster_id = search_wanted_cluster(s->refuser);
	if (client_set_new(set->base, &config, &first, NULL) < 0)
		return;
	s->asker = client_new(first, 0);
	if (s->asker == NULL) {
		client_set_free(first);
		return;
	}
	s->is_open = client_call(s->asker, "members.local", mp_span(NULL, 0),
			 CLIENT_READ | CLIENT_ONCE,
			 (uint32_t)(link_limit_ns(s->refuser,
					first->connect_ns + first->greet_ns) /
				    MS_NS),
			 members_cb, cl) == 0;
}

bool
search_holds_calls(const struct client *cl)
{
	return cl->search.is_open && !client_has_found_servers(cl);
}

bool
client_set_is_given(const struct client_set *set, unsigned server)
{
	return server % set->endpoint_count < set->given_count;
}

const char *
search_wanted_cluster(const struct conn *c)
{
	const struct client_set *set = c->client->set;

	return client_set_is_given(set, conn_server(c)) ? set->cluster_id
							: set->found_cluster;
}

void
search_close(struct client *cl)
{
	struct client *asker = cl->search.asker;
	struct client_set *first = asker != NULL ? asker->set : NULL;

	client_free(asker);
	client_set_free(first);
	cl->search.asker = NULL;
}

bool
client_has_found_servers(const struct client *cl)
{
	return cl->set->found_cluster[0] != '\0';
}

bool
client_lacks_replica(const struct client *cl)
{
	return cl->search.refuser != NULL;
}

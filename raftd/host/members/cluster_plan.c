/*
 * cluster_plan.c - what group 1 knows about the servers and the other groups.
 */
#include <errno.h>
#include <string.h>

#include "raftctl/lib/placement/next_move.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/replicate/replicate.h"

/* Read the page after the key in `after`, and set it to the next such key. */
static int
read_page(struct host *h, struct mp_buf *after, struct mp_buf *params,
    struct mp_buf *reply)
{
	struct registry_page page;
	struct registry_key k;
	int error = 0;

	mp_buf_reset(params);
	mp_buf_reset(reply);
	registry_put_list(params, mp_span(after->data, after->len));
	if (params->failed ||
	    h->ops->query(h->fsm, mp_span("list", 4),
		mp_span(params->data, params->len), reply, NULL) != WIRE_OK ||
	    reply->failed ||
	    registry_page(mp_span(reply->data, reply->len), &page) < 0)
		return -ENOMEM;
	while (error == 0 && registry_next_key(&page, &k) > 0)
		error = plan_add_key(&h->members.plan, &k);
	mp_buf_reset(after);
	if (page.more)
		mp_put_raw(after, page.last.p, page.last.len);
	return after->failed ? -ENOMEM : error;
}

static int
read_counter(struct host *h, struct mp_buf *params, struct mp_buf *reply)
{
	struct registry_key k = {
	    .key = mp_span(REGISTRY_LAST, strlen(REGISTRY_LAST))};
	struct mp_cur c;
	struct mp_map m;

	mp_put_array(params, 1);
	mp_put_str(params, REGISTRY_LAST);
	if (!params->failed)
		(void)h->ops->query(h->fsm, mp_span("get", 3),
		    mp_span(params->data, params->len), reply, NULL);
	if (params->failed || reply->failed)
		return -ENOMEM;
	c = mp_cur(reply->data, reply->len);
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "mod_rev", &k.rev) < 0 ||
	    mp_get_bytes(&m, "value", &k.value, SIZE_MAX) < 0)
		return 0;
	return plan_add_key(&h->members.plan, &k);
}

static void
read_registry(struct host *h)
{
	struct mp_buf after, params, reply;
	int error;

	mp_buf_init(&after);
	mp_buf_init(&params);
	mp_buf_init(&reply);
	plan_reset(&h->members.plan);
	error = read_counter(h, &params, &reply);
	while (error == 0 &&
	       (error = read_page(h, &after, &params, &reply)) == 0 &&
	       after.len > 0)
		;
	mp_buf_release(&after);
	mp_buf_release(&params);
	mp_buf_release(&reply);
	/* A part of the registry would let a server go that has replicas. */
	if (error < 0)
		host_fail(h, 71, "out of memory");
	h->members.plan_rev = h->ops->rev(h->fsm);
}

bool
cluster_is_gone(const struct host *h, uint64_t id)
{
	const struct peer *p = host_find_peer(h, id);
	uint64_t since_ns = h->members.leads_ns;

	if (h->opt.rebuild_ns == 0 || since_ns == 0 || p == NULL)
		return false;
	if (p->heard_ns > since_ns)
		since_ns = p->heard_ns;
	return h->now.mono_ns > since_ns + h->opt.rebuild_ns &&
	       !members_is_reachable(h, id);
}

/*
 * Note the presence of a server, and return true if it is steady.  A change of
 * the servers also needs time, because their zones are set one after the other.
 */
static bool
watch_server(struct host *h, const struct plan_server *s)
{
	const uint64_t changed_ms =
	    h->group.config[h->group.config_count - 1].stamp;
	const uint64_t now_ns = h->now.mono_ns, rebuild_ns = h->opt.rebuild_ns;
	struct peer *p = host_peer(h, s->id);
	struct presence own = {0}, *seen = p != NULL ? &p->presence : &own;

	if (rebuild_ns == 0 || h->members.leads_ns == 0)
		return false;
	presence_note(seen,
	    s->is_gone			     ? PRESENCE_GONE
	    : members_is_connected(h, s->id) ? PRESENCE_HERE
					     : PRESENCE_AWAY,
	    now_ns, rebuild_ns);
	return now_ns >=
		   presence_steady_ns(seen, h->members.leads_ns, rebuild_ns) &&
	       replicated_now(h) >=
		   changed_ms + presence_steady_ns(&own, 0, rebuild_ns) / MS_NS;
}

static void
read_servers(struct host *h)
{
	const struct config_entry *e = group_config(h);
	struct plan *p = &h->members.plan;

	memcpy(p->cluster, h->identity.cluster, sizeof(p->cluster));
	p->servers = e->config.count;
	for (uint32_t i = 0; i < e->config.count; i++) {
		struct plan_server *s = &p->server[i];

		s->id = e->config.member[i].id;
		memcpy(s->address, e->address[i], sizeof(s->address));
		memcpy(s->zone, e->info[i].zone, sizeof(s->zone));
		s->is_voter = e->config.member[i].voter != 0;
		s->is_leaving = e->info[i].leaving;
		s->is_in_sync = members_in_sync(h, s->id);
		s->is_gone = cluster_is_gone(h, s->id);
		s->is_steady = watch_server(h, s);
		s->knows_room = host_get_room(h, s->id, &s->room);
	}
}

const struct plan *
host_plan(struct host *h)
{
	if (h->members.plan_rev != h->ops->rev(h->fsm) ||
	    h->members.plan.first.group == 0)
		read_registry(h);
	read_servers(h);
	plan_locate(&h->members.plan);
	return &h->members.plan;
}

const char *
cluster_find_endangered(struct host *h, const struct config_entry *target)
{
	const struct plan_group *g;
	const struct plan *p;
	uint32_t leaving = 0;

	if (!h->opt.places_groups)
		return NULL;
	p = host_plan(h);
	for (int i = 0; i < (int)p->servers; i++)
		if (config_find_member(target, p->server[i].id) < 0)
			leaving |= plan_bit(i);
	g = next_move_find_endangered(p, leaving);
	return g != NULL ? g->name : NULL;
}

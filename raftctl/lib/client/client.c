/*
 * client.c - create clients and their sets, and begin calls.
 */
#include "raftctl/lib/client/client.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/client_internal.h"
#include "raftctl/lib/client/servers/discover.h"
#include "raftctl/lib/client/servers/settings.h"
#include "raftctl/lib/client/servers/tls_environment.h"
#include "raftctl/lib/records/registry.h"

#define LOOKUP_MS_DEFAULT 2000
#define CONNECT_MS_DEFAULT 1000
#define STALL_MS_DEFAULT 1000
#define RACE_MS_DEFAULT 30  /* several times a TLS handshake in one site */
#define SERVER_WAIT_MS 1000 /* longest wait for one server to respond */

const char *
client_group(const char *given)
{
	const char *group = given != NULL ? given : settings_get("RAFT_GROUP");

	if (group != NULL)
		group = registry_group_text(group);
	return group == NULL || group[0] == '\0' || strcmp(group, "1") == 0
		   ? NULL
		   : group;
}

uint32_t
client_server_wait_ms(uint32_t timeout_ms)
{
	return timeout_ms / 3 < SERVER_WAIT_MS ? timeout_ms / 3 + 1
					       : SERVER_WAIT_MS;
}

uint32_t
client_set_group(const struct client_set *set)
{
	return set->group_id;
}

void
client_set_server_wait(struct client_set *set, uint32_t ms)
{
	set->connect_ns = set->stall_ns = set->greet_ns = ms * MS_NS;
}

static int
read_endpoints(struct client_set *set, const struct client_config *config,
    struct errtext *et)
{
	char *found;
	int r;

	if (config->shared_path != NULL) {
		assert(!config->finds_replicas);
		set->shares_endpoints = true;
		set->endpoints = config->shared_path;
		set->endpoint_count = 1;
		return 0;
	}
	r = discover(config->endpoints,
	    config->lookup_ms == 0 ? LOOKUP_MS_DEFAULT : config->lookup_ms,
	    &found, et);
	if (r == 0)
		r = endpoint_parse_list(
		    found != NULL ? found : config->endpoints, &set->endpoints,
		    &set->endpoint_count, et);
	free(found);
	return r;
}

static void
free_endpoints(struct client_set *set)
{
	if (set->shares_endpoints)
		return;
	for (unsigned i = 0; i < set->endpoint_count; i++)
		endpoint_release(&set->endpoints[i]);
	free(set->endpoints);
}

int
client_set_new(struct event_base *base, const struct client_config *config,
    struct client_set **out, struct errtext *et)
{
	struct client_set *set;
	const char *group;
	int r;

	if (config->cluster_id != NULL && config->cluster_id[0] != '\0' &&
	    (r = settings_check_cluster_id(config->cluster_id, et)) < 0)
		return r;
	set = calloc(1, sizeof(*set));
	if (set == NULL)
		return -ENOMEM;
	r = read_endpoints(set, config, et);
	if (r == 0 && client_tls_init(&set->tls, config, set->endpoints,
			  set->endpoint_count, et) < 0)
		r = -ENOKEY;
	group = client_group(config->group);
	if (r == 0 && group != NULL && (set->group = strdup(group)) == NULL)
		r = -ENOMEM;
	if (r == 0 && config->who != NULL &&
	    (set->who = strdup(config->who)) == NULL)
		r = -ENOMEM;
	if (r == 0)
		r = servers_init(set, config->finds_replicas && group != NULL);
	if (r < 0) {
		free(set->who);
		free(set->group);
		tls_free(set->tls.own);
		free_endpoints(set);
		free(set);
		return r;
	}
	set->base = base;
	set->delay = config->delay;
	set->has_soft_deadlines = config->has_soft_deadlines;
	set->group_id = 1;
	if (config->cluster_id != NULL)
		(void)snprintf(set->cluster_id, sizeof(set->cluster_id), "%s",
		    config->cluster_id);
	if (config->who != NULL && config->from != NULL)
		(void)snprintf(
		    set->from, sizeof(set->from), "%s", config->from);
	if (config->cluster != NULL)
		(void)snprintf(
		    set->cluster, sizeof(set->cluster), "%s", config->cluster);
	cluster_set_home(set, config);
	set->accepts_any_cluster = config->accepts_any_cluster;
	set->cluster_cb = config->cluster_cb;
	set->cluster_ctx = config->cluster_ctx;
	set->explain = config->explain;
	if (config->traceparent != NULL)
		set->trace = traceparent_parse(
		    mp_span(config->traceparent, strlen(config->traceparent)));
	set->seeks_leader = config->seeks_leader && !config->explain;
	set->connect_ns =
	    MS_NS *
	    (config->connect_ms == 0 ? CONNECT_MS_DEFAULT : config->connect_ms);
	set->stall_ns = MS_NS * (config->stall_ms == 0 ? STALL_MS_DEFAULT
						       : config->stall_ms);
	set->greet_ns =
	    config->greet_ms == 0 ? set->stall_ns : MS_NS * config->greet_ms;
	set->race_ns =
	    MS_NS * (config->race_ms == 0 ? RACE_MS_DEFAULT : config->race_ms);
	set->frame_len_max = config->frame_len_max == 0 ? WIRE_ANSWER_LEN_MAX
							: config->frame_len_max;
	set->timer_ns = UINT64_MAX;
	set->rng = mono_ns() | 1;
	TAILQ_INIT(&set->scheduled);
	event_assign(&set->timer, base, -1, EV_TIMEOUT, client_timer_cb, set);
	event_assign(&set->flush, base, -1, 0, client_flush_cb, set);
	*out = set;
	return 0;
}

void
client_set_free(struct client_set *set)
{
	if (set == NULL)
		return;
	assert(set->client_count == 0);
	event_del(&set->timer);
	event_del(&set->flush);
	deadlines_release(&set->deadlines);
	tls_free(set->tls.own);
	free(set->group);
	free(set->who);
	free_endpoints(set);
	free(set);
}

bool
client_has_untried_server(const struct client *cl)
{
	const uint64_t now_ns = mono_ns();

	for (unsigned i = 0; i < cl->set->server_max; i++) {
		const struct conn *c = &cl->conns[i];

		if (server_is_listed(cl->set, i) &&
		    (c->opened_ns == 0 ||
			(link_is_unfinished(c) &&
			    now_ns - c->opened_ns < cl->set->connect_ns / 2)))
			return true;
	}
	return false;
}

unsigned
client_server(const struct client *cl)
{
	return cl->current;
}

struct client *
client_new(struct client_set *set, unsigned first)
{
	unsigned n = set->server_max;
	struct client *cl;

	/* Each connection has a deadline, and so has the race. */
	if (deadlines_reserve(&set->deadlines, set->deadline_users + n + 1) < 0)
		return NULL;
	cl = calloc(1, sizeof(*cl));
	if (cl == NULL)
		return NULL;
	cl->conns = calloc(n, sizeof(*cl->conns));
	if (cl->conns == NULL) {
		free(cl);
		return NULL;
	}
	cl->set = set;
	cl->current = first % set->given_count;
	cl->trace = set->trace;
	cl->leader.is_wanted =
	    set->seeks_leader &&
	    (set->given_count > 1 || endpoint_is_name(&set->endpoints[0]));
	TAILQ_INIT(&cl->queue);
	TAILQ_INIT(&cl->held);
	TAILQ_INIT(&cl->waiting);
	session_init(cl);
	for (unsigned i = 0; i < n; i++)
		conn_init(&cl->conns[i], cl, server_endpoint(set, i));
	set->deadline_users += n + 1;
	set->client_count++;
	return cl;
}

static void
drop_calls(struct call_list *list)
{
	struct call *call;

	while ((call = TAILQ_FIRST(list)) != NULL) {
		call_unlink(call);
		call_free(call);
	}
}

void
client_free(struct client *cl)
{
	struct client_set *set;

	if (cl == NULL)
		return;
	client_free(cl->leader.scout);
	search_close(cl);
	set = cl->set;
	drop_calls(&cl->queue);
	drop_calls(&cl->held);
	drop_calls(&cl->waiting);
	for (unsigned i = 0; i < set->server_max; i++) {
		cl->conns[i].lender = NULL; /* its bytes may be gone */
		drop_calls(&cl->conns[i].calls);
		conn_release(&cl->conns[i]);
	}
	assert(cl->pending == 0);
	if (cl->is_scheduled)
		TAILQ_REMOVE(&set->scheduled, cl, schedule_link);
	deadline_cancel(&set->deadlines, &cl->race.delay);
	set->deadline_users -= set->server_max + 1;
	set->client_count--;
	free(cl->conns);
	free(cl);
}

void
client_on_notify(struct client *cl, client_notify_cb *cb, void *ctx)
{
	cl->notify = cb;
	cl->notify_ctx = ctx;
}

void
client_leave(struct client *cl)
{
	const struct conn *c = &cl->conns[cl->current];

	client_switch_server(cl);
	/* If there is only one server, reconnect, because the server's host
	 * name or a proxy may now point to a different machine.  In that case,
	 * the old connection might stay open forever. */
	cl->reconnects |=
	    c == &cl->conns[cl->current] && c->state == CONN_OPEN &&
	    mono_ns() >= c->received_ns + link_limit_ns(c, cl->set->stall_ns);
}

void
client_use_trace(struct client *cl, const struct trace_context *trace)
{
	cl->trace = trace != NULL ? *trace : (struct trace_context){0};
}

void
client_release_buffers(struct client *cl, uint64_t since_ns)
{
	for (unsigned i = 0; i < cl->set->server_max; i++) {
		struct conn *c = &cl->conns[i];

		if (c->received_ns >= since_ns)
			continue;
		if (c->reader.start == c->reader.end) {
			frame_reader_release(&c->reader);
			c->reads_much = false;
		}
		if (c->out.len == 0)
			mp_buf_release(&c->out);
	}
}

size_t
client_pending(const struct client *cl)
{
	return cl->pending;
}

int
client_call(struct client *cl, const char *method, struct mp_span params,
    unsigned flags, uint32_t timeout_ms, client_cb *cb, void *ctx)
{
	struct client_set *set = cl->set;
	size_t method_len = strlen(method), head;
	struct call *call;

	/* The name of the method is encoded as a fixstr, which has up to 31
	 * bytes. */
	assert(method_len < 32);
	if (deadlines_reserve(&set->deadlines, set->deadline_users + 1) < 0)
		return -ENOMEM;
	head = 1 + method_len;
	call = malloc(sizeof(*call) + head + (params.len > 0 ? params.len : 1));
	if (call == NULL)
		return -ENOMEM;
	memset(call, 0, sizeof(*call));
	call->data[0] = (uint8_t)(0xa0 | method_len);
	memcpy(call->data + 1, method, method_len);
	if (params.len > 0)
		memcpy(call->data + head, params.p, params.len);
	else
		call->data[head] = 0x90; /* [] */
	call->len = head + (params.len > 0 ? params.len : 1);
	call->client = cl;
	call->trace = cl->trace;
	call->cb = cb;
	call->ctx = ctx;
	call->flags = (uint16_t)flags;
	call->wake.expired_cb = call_deadline_cb;
	call->begun_ns = mono_ns();
	call->limit_ns = call->begun_ns + timeout_ms * MS_NS;
	call->last_ns =
	    flags & CLIENT_READ ? call->limit_ns : call_last_send_ns(call, 0);
	leader_note_call(cl, method, flags);
	/* Without calls, the event loop may have paused since the last ping. */
	if (cl->pending == 0 && cl->conns[cl->current].ping_msgid != 0)
		conn_ping(&cl->conns[cl->current]);
	set->deadline_users++;
	cl->pending++;
	call_queue(call);
	return 0;
}

void
client_lend(struct call *call, size_t at, struct mp_span bytes)
{
	const size_t head = 1 + (call->data[0] & 0x1f); /* the method */

	assert((call->flags & CLIENT_SESSION) == 0);
	assert(head + at <= call->len);
	call->lent = bytes;
	call->lent_at = head + at;
}

/*
 * key_limits.c - the longest keys and values that this server accepts.
 */
#include "raftd/host/dispatch/key_limits.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/args.h"

static void
check_length(struct limits *l, const char *what, size_t len, size_t max,
    const char *setting)
{
	if (len > max && l->status == WIRE_OK)
		l->status = kvargs_fail(l->err, WIRE_TOO_LARGE,
		    "%s too long: %zu bytes, the limit is %zu (setting %s)",
		    what, len, max, setting);
}

bool
limits_is_batch(struct mp_span method)
{
	return mp_span_eq(method, "stream.append") ||
	       mp_span_eq(method, "stream.rewrite");
}

bool
limits_is_one_key(struct mp_span from, struct mp_span to)
{
	return from.len > 0 && to.len == from.len + 1 && to.p[from.len] == 0 &&
	       memcmp(to.p, from.p, from.len) == 0;
}

void
limits_check_touch(void *ctx, const struct fsm_touch *t)
{
	struct limits *l = ctx;
	const struct host *h = l->host;

	l->touches++;
	l->has_range |=
	    t->object == FSM_RANGE && !limits_is_one_key(t->from, t->to);
	if ((t->use != FSM_STORES && t->use != FSM_COMPUTES) ||
	    (t->object == FSM_KEY && registry_is_ours(t->name)))
		return;
	check_length(l, "key",
	    t->object == FSM_TOPIC ? t->key_len : t->name.len,
	    h->opt.key_len_max, "key-max");
	check_length(l, "value", t->value.len,
	    l->has_batch ? host_batch_len_max(&h->opt) : h->opt.value_len_max,
	    "value-max");
}

enum wire_status
limits_check_request(
    struct limits *l, const struct request *r, const struct fsm_traits *t)
{
	const struct host_options *opt = &l->host->opt;
	const struct fsm_key_ops *keys = l->host->ops->keys;

	/* A leader does not check the size of a forwarded transaction, so that
	 * the result does not depend on which server is the leader. */
	if (t->txn.list_len > 0 && r->client != 0 &&
	    keys->check_txn(t->txn, (uint32_t)opt->txn_ops_max, l->err) !=
		WIRE_OK) {
		char *text = l->err->message;
		const size_t len = strlen(text);

		(void)snprintf(text + len, sizeof(l->err->message) - len,
		    " (setting txn-ops-max)");
		return WIRE_TOO_LARGE;
	}
	check_length(l, "request", r->len - r->guard.len,
	    host_frame_len_max(opt, l->has_batch),
	    "value-max or gateway-request-max");
	return l->status;
}

void
limits_warn_of_appends(struct host *h)
{
	struct fsm_grown grown;

	if (h->ops->keys == NULL)
		return;
	grown = h->ops->keys->longest_grown(h->fsm);
	if (grown.len <= h->opt.value_len_max ||
	    grown.len < 2 * h->dispatch.warned_len)
		return;
	h->dispatch.warned_len = grown.len;
	host_log(h, HOST_WARN,
	    "event=value_outgrown group=%u rev=%llu bytes=%llu "
	    "advice=\"no put or import can write a value of this length: "
	    "set value-max, which then also limits appends\"",
	    h->group_id, (unsigned long long)grown.rev,
	    (unsigned long long)grown.len);
}

/*
 * request_trace.c - turn the times of a sampled request into spans.
 */
#include "raftd/host/requests/request_trace.h"

#include <assert.h>
#include <string.h>

#include "raftctl/lib/base/compare.h"
#include "raftctl/lib/base/splitmix.h"
#include "raftd/host/requests/span.h"

#define SPANS_MAX (1 + REQUEST_TIMES_MAX + REQUEST_STORES_MAX)

/* Consecutive parts with the same name form one span. */
static const char *const step_name[TIME_PARTS] = {
    [TIME_QUEUEING] = "queue",
    [TIME_GATHERING] = "queue",
    [TIME_WAITING] = "wait",
    [TIME_FORWARDING] = "forward",
    [TIME_CONFIRMING] = "confirm",
    [TIME_LEADER_SYNC] = "replication",
    [TIME_NETWORK] = "replication",
    [TIME_FOLLOWER_SYNC] = "replication",
    [TIME_MAJORITY] = "replication",
    [TIME_APPLYING] = "apply",
    [TIME_ANSWERING] = "answer",
};

struct span_list {
	struct span span[SPANS_MAX]; /* the first is the whole request */
	unsigned count;
};

/* Return the next number of SplitMix64.  Each start has a random seed. */
static uint64_t
new_span_id(struct host *h)
{
	const uint64_t z = splitmix_hash(
	    h->opt.seed + ++h->requests.span_count * SPLITMIX_STEP);

	return z != 0 ? z : 1;
}

void
trace_begin(struct host *h, struct request *r, const char *method)
{
	r->trace.method = method;
	r->trace.span = new_span_id(h);
	/* The time that all input of this turn shares can be earlier than the
	 * start of the sender's span. */
	r->received_ns = h->env.clock(h->env.ctx);
}

struct trace_context
trace_forward(struct host *h, struct request *r)
{
	struct trace_context c = r->trace.context;

	if (h->env.spans != NULL)
		c.parent = r->trace.forward_span = new_span_id(h);
	return c;
}

void
trace_forward_failed(struct host *h, const struct request *r)
{
	struct span s = {.context = r->trace.context,
	    .id = r->trace.forward_span,
	    .name = step_name[TIME_FORWARDING],
	    .start_ns = r->work_ns,
	    .server = r->sent_to,
	    .kind = SPAN_CLIENT,
	    .status = r->maybe_applied ? WIRE_UNKNOWN : WIRE_NOT_APPLIED};

	if (h->env.spans == NULL)
		return;
	s.context.parent = r->trace.span;
	s.end_ns = h->env.clock(h->env.ctx);
	h->env.spans(h->env.ctx, &s, 1);
}

/* Append a span that takes no time yet. */
static struct span *
add_child(struct host *h, struct span_list *l, const struct span *parent,
    const char *name, uint64_t start_ns)
{
	struct span *s = &l->span[l->count];

	assert(l->count < SPANS_MAX);
	l->count++;
	*s = (struct span){.context = parent->context,
	    .id = new_span_id(h),
	    .name = name,
	    .start_ns = start_ns,
	    .end_ns = start_ns,
	    .kind = SPAN_INTERNAL};
	s->context.parent = parent->id;
	return s;
}

/* Append a span for each step.  Return the replication span, or NULL. */
static const struct span *
add_steps(struct host *h, const struct request *r,
    const struct request_times *times, struct span_list *l)
{
	const struct span *whole = &l->span[0], *replication = NULL;
	uint64_t at_ns = whole->start_ns;
	struct span *s = NULL;

	for (unsigned i = 0; i < times->count; i++) {
		const struct request_time *t = &times->time[i];
		const char *name = step_name[t->part];

		if (s == NULL || strcmp(s->name, name) != 0)
			s = add_child(h, l, whole, name, at_ns);
		s->end_ns = at_ns = min_u64(at_ns + t->ns, whole->end_ns);
		s->server = t->server;
		if (t->part == TIME_FORWARDING) {
			s->id = r->trace.forward_span;
			s->kind = SPAN_CLIENT;
			s->status = whole->status;
		}
		if (strcmp(name, step_name[TIME_MAJORITY]) == 0)
			replication = s;
	}
	return replication;
}

/*
 * Append a span for each server that synced the entry before the commit.  A
 * follower reports only durations, so assume that the network took equally long
 * in both directions.
 */
static void
add_syncs(struct host *h, const struct request_times *times,
    const struct span *replication, struct span_list *l)
{
	for (unsigned i = 0; i < times->stores; i++) {
		const struct request_store *st = &times->store[i];
		uint64_t took_ns = min_u64(st->took_ns, st->after_ns);
		uint64_t end_ns = took_ns + (st->after_ns - took_ns) / 2;
		struct span *s;

		if (st->after_ns > replication->end_ns - replication->start_ns)
			continue;
		end_ns += replication->start_ns;
		s = add_child(h, l, replication, "sync",
		    end_ns - min_u64(st->sync_ns, took_ns));
		s->end_ns = end_ns;
		s->server = st->server;
	}
}

void
trace_end(struct host *h, const struct request *r, enum wire_status status)
{
	const struct span *replication;
	struct request_times times;
	struct span_list l;

	if (h->env.spans == NULL)
		return;
	l.span[0] = (struct span){.context = r->trace.context,
	    .id = r->trace.span,
	    .name = r->trace.method,
	    .start_ns = r->received_ns,
	    .end_ns = h->env.clock(h->env.ctx),
	    .server = h->opt.id,
	    .index = r->state == REQUEST_PENDING ? r->index : 0,
	    .kind = SPAN_SERVER,
	    .status = status};
	l.count = 1;
	explain_own_times(h, r, &times);
	/* The last step lasts until the end of the request. */
	request_times_add(&times, TIME_ANSWERING, h->opt.id,
	    l.span[0].end_ns - r->received_ns);
	replication = add_steps(h, r, &times, &l);
	if (replication != NULL)
		add_syncs(h, &times, replication, &l);
	h->env.spans(h->env.ctx, l.span, l.count);
}

/*
 * wait_for_records.c - wait for new records at the end of partitions.
 */
#include "raftd/kafka/records/wait_for_records.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"

#define POLL_MS 5000
/* delay after an error, or after an immediate reply without new records */
#define RETRY_NS (100 * TIMER_MS)
#define BUCKETS 1024

struct tail {
	struct tails *tails;
	struct mp_buf topic;
	int32_t number;
	uint32_t group; /* stream group of the partition */
	bool reads_uncommitted;
	int64_t end; /* last known end offset */
	TAILQ_HEAD(, part) waiting;
	struct timer *retry;
	struct upstream *upstream; /* NULL: no poll is open */
	uint64_t polled_ns;	   /* start of the poll */
	bool is_waking;
	LIST_ENTRY(tail) link;
};

struct tails {
	struct kafka *kafka;
	LIST_HEAD(, tail) bucket[BUCKETS];
};

static void
tail_free(struct tail *t)
{
	LIST_REMOVE(t, link);
	mp_buf_release(&t->topic);
	timer_free(t->retry);
	free(t);
}

static void
free_if_unused(struct tail *t)
{
	if (TAILQ_EMPTY(&t->waiting) && t->upstream == NULL && !t->is_waking)
		tail_free(t);
}

/*
 * Wake the waiting fetches that have not read up to t->end, or all of them if
 * `all` is true.  Restart the search after each wakeup, because
 * fetch_continue() may change the list.
 */
static void
wake_parts(struct tail *t, bool all)
{
	struct part *p, *due;

	t->is_waking = true;
	do {
		due = NULL;
		TAILQ_FOREACH (p, &t->waiting, waiting)
			if (all || p->end < t->end) {
				due = p;
				break;
			}
		if (due != NULL) {
			TAILQ_REMOVE(&t->waiting, due, waiting);
			due->tail = NULL;
			fetch_continue(due);
		}
	} while (due != NULL);
	t->is_waking = false;
}

static void
tail_retry_cb(void *arg)
{
	struct tail *t = arg;

	wake_parts(t, true);
	free_if_unused(t);
}

static void poll_end(struct tail *);

static void
on_poll(const struct client_reply *r, void *ctx)
{
	struct tail *t = ctx;
	struct mp_map m;
	uint64_t end, took = process_now(t->upstream->process) - t->polled_ns;

	upstream_release(t->upstream);
	t->upstream = NULL;
	if (r->status == WIRE_OK && reply_map(r, &m) == 0 &&
	    mp_get_u64(&m, "end", &end) == 0 &&
	    ((int64_t)end > t->end ||
		((int64_t)end == t->end && took > RETRY_NS))) {
		t->end = (int64_t)end;
		wake_parts(t, false);
		if (!TAILQ_EMPTY(&t->waiting))
			poll_end(t);
	} else if (!TAILQ_EMPTY(&t->waiting))
		(void)timer_start(t->retry, RETRY_NS);
	free_if_unused(t);
}

static void
poll_end(struct tail *t)
{
	struct kafka *k = t->tails->kafka;
	char group[12];
	struct mp_buf b;
	int ret = -1;

	if (t->upstream != NULL)
		return;
	t->polled_ns = process_now(&k->process);
	(void)snprintf(group, sizeof(group), "%u", t->group);
	t->upstream = upstream_get(&k->process, NULL, group);
	if (t->upstream == NULL)
		return;
	mp_buf_init(&b);
	mp_put_array(&b, 4);
	mp_put_strn(&b, t->topic.data, t->topic.len);
	mp_put_u64(&b, (uint64_t)t->number);
	mp_put_u64(&b, (uint64_t)t->end);
	mp_put_map(&b, 4 + t->reads_uncommitted);
	if (t->reads_uncommitted)
		mp_put_kv_u64(&b, "uncommitted", 1);
	mp_put_kv_u64(&b, "bytes", 1);
	mp_put_kv_u64(&b, "least", 1);
	mp_put_kv_u64(&b, "wait", POLL_MS);
	mp_put_kv_str(&b, "read", "stale");
	if (!b.failed)
		ret = upstream_call(t->upstream, "stream.read",
		    mp_span(b.data, b.len), CLIENT_READ | CLIENT_ONCE,
		    POLL_MS + REQUEST_MS, on_poll, t);
	mp_buf_release(&b);
	if (ret == 0)
		return;
	upstream_release(t->upstream);
	t->upstream = NULL;
}

static struct tail *
tail_get(struct tails *ts, const struct part *p)
{
	unsigned bucket = (kt_hash(p->topic) ^ (uint32_t)p->number) % BUCKETS;
	const bool is_uncommitted = part_reads_uncommitted(p);
	struct tail *t;

	LIST_FOREACH (t, &ts->bucket[bucket], link)
		if (t->number == p->number && t->group == p->group &&
		    t->reads_uncommitted == is_uncommitted &&
		    kt_equal(mp_span(t->topic.data, t->topic.len), p->topic))
			return t;
	t = calloc(1, sizeof(*t));
	if (t == NULL)
		return NULL;
	t->tails = ts;
	t->number = p->number;
	t->group = p->group;
	t->reads_uncommitted = is_uncommitted;
	t->end = p->end;
	TAILQ_INIT(&t->waiting);
	LIST_INSERT_HEAD(&ts->bucket[bucket], t, link);
	mp_buf_init(&t->topic);
	mp_put_raw(&t->topic, p->topic.p, p->topic.len);
	t->retry = timer_new(&ts->kafka->process, tail_retry_cb, t);
	if (t->retry != NULL && !t->topic.failed)
		return t;
	tail_free(t);
	return NULL;
}

bool
tail_wait(struct part *p)
{
	struct tail *t = tail_get(p->request->kafka->tails, p);

	if (t == NULL)
		return false;
	if (t->end > p->end)
		return false;
	/* Do not change t->end while a poll is open.  If that poll reads from
	 * an offset below p->end, it returns without waiting, because records
	 * exist at that offset. */
	if (t->upstream == NULL)
		t->end = p->end;
	p->tail = t;
	TAILQ_INSERT_TAIL(&t->waiting, p, waiting);
	poll_end(t);
	return true;
}

void
tail_cancel(struct part *p)
{
	struct tail *t = p->tail;

	if (t == NULL)
		return;
	p->tail = NULL;
	TAILQ_REMOVE(&t->waiting, p, waiting);
	free_if_unused(t);
}

struct tails *
tails_new(struct kafka *k)
{
	struct tails *ts = calloc(1, sizeof(*ts));

	if (ts != NULL)
		ts->kafka = k;
	return ts;
}

void
tails_free(struct tails *ts)
{
	struct tail *t;

	for (unsigned i = 0; ts != NULL && i < BUCKETS; i++)
		while ((t = LIST_FIRST(&ts->bucket[i])) != NULL)
			tail_free(t);
	free(ts);
}

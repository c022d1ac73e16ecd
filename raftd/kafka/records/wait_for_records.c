/*
 * wait_for_records.c - find the idle partitions of a Fetch, and wait for their
 * next records.
 */
#include "raftd/kafka/records/wait_for_records.h"

#include <stdlib.h>

#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/records/partition_ends.h"

#define POLL_MS (OWN_CALL_MS / 2)
#define RETRY_NS (100 * TIMER_MS) /* delay after an error */
/*
 * After this many polls that woke no waiter, other partitions are busy.  Pause
 * before each further poll, so that not every write causes one.
 */
#define USELESS_POLLS_MAX 2
#define PAUSE_NS (2 * TIMER_MS)

/* A call of stream.changes. */
struct changes_call {
	struct own_call call; /* must be first */
	struct group_tails *group;
	uint64_t since;
};

struct group_tails {
	struct kafka *kafka;
	uint32_t group;
	struct partition_ends *ends; /* NULL: the group was not used yet */
	unsigned waiting;	     /* number of waiters */
	unsigned useless_polls;
	struct changes_call poll, refresh;
	struct timer timer;		 /* ends a pause, or follows an error */
	uint64_t refreshes;		 /* number of the last one that began */
	TAILQ_HEAD(, refresh) refreshed; /* sorted by number */
};

struct tails {
	struct kafka *kafka;
	/* in the order of cluster.streams */
	struct group_tails group[CLUSTER_STREAMS_MAX];
};

static struct group_tails *
tails_of(const struct waiter *w)
{
	return &w->request->kafka->tails->group[w->group_index];
}

/* Return the offset at which a read of the waiter would stop. */
static int64_t
readable_end(const struct tail *t, const struct waiter *w)
{
	return w->request->reads_committed ? t->stable : t->end;
}

/* ---- waiters ------------------------------------------------------------- */

static void
add_waiter(struct group_tails *g, struct tail *t, struct waiter *w)
{
	w->tail = t;
	LIST_INSERT_HEAD(&t->waiting, w, link);
	g->waiting++;
}

static void
remove_waiter(struct group_tails *g, struct waiter *w)
{
	LIST_REMOVE(w, link);
	w->tail = NULL;
	g->waiting--;
}

static void
wake_waiters_cb(struct tail *t, void *ctx)
{
	struct group_tails *g = ctx;
	struct waiter *w, *next;

	for (w = LIST_FIRST(&t->waiting); w != NULL; w = next) {
		next = LIST_NEXT(w, link);
		if (w->end == readable_end(t, w))
			continue;
		g->useless_polls = 0;
		remove_waiter(g, w);
		fetch_continue(w);
	}
}

/* ---- calls to raftd ------------------------------------------------------ */

static bool
ask_for_changes(struct group_tails *g, struct changes_call *c, uint64_t wait_ms,
    own_call_cb *cb)
{
	struct mp_buf b;

	c->group = g;
	c->since = g->ends->rev;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, c->since);
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "wait", wait_ms);
	mp_put_kv_u64(&b, "max_stale", LOCAL_STALE_MS);
	return own_call_run(&c->call, g->kafka, g->group, "stream.changes", &b,
	    CLIENT_READ, cb);
}

/* Stop using the copy.  Unless a later call succeeds, wake all waiters soon. */
static void
distrust_copy(struct group_tails *g)
{
	g->ends->rev = ENDS_UNKNOWN;
	if (!timer_is_pending(&g->timer))
		(void)timer_start(&g->timer, RETRY_NS);
}

static bool
apply_changes(const struct changes_call *c, const struct client_reply *r)
{
	struct group_tails *g = c->group;

	if (r->status == WIRE_OK &&
	    ends_update(g->ends, c->since, r->result, wake_waiters_cb, g))
		return true;
	distrust_copy(g);
	return false;
}

static void start_poll(struct group_tails *);

static void
on_poll(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	const struct changes_call *c = (struct changes_call *)call;
	struct group_tails *g = c->group;

	(void)k;
	g->useless_polls++;
	if (!apply_changes(c, r) || g->waiting == 0)
		return;
	if (g->useless_polls < USELESS_POLLS_MAX ||
	    !timer_start(&g->timer, PAUSE_NS))
		start_poll(g);
}

static void
start_poll(struct group_tails *g)
{
	if (!own_call_is_open(&g->poll.call) &&
	    !ask_for_changes(g, &g->poll, POLL_MS, on_poll))
		distrust_copy(g);
}

static void
resume_polls_cb(void *arg)
{
	struct group_tails *g = arg;

	if (g->ends->rev == ENDS_UNKNOWN)
		ends_reset(g->ends, wake_waiters_cb, g);
	if (g->waiting > 0)
		start_poll(g);
}

void
tails_poll(struct tails *ts)
{
	for (unsigned i = 0; i < ts->kafka->cluster.groups; i++)
		if (ts->group[i].waiting > 0) {
			ts->group[i].useless_polls = 0;
			start_poll(&ts->group[i]);
		}
}

/* Return the state for a group, or NULL if out of memory. */
static struct group_tails *
open_group(struct kafka *k, unsigned index)
{
	struct group_tails *g = &k->tails->group[index];

	g->group = k->cluster.streams[index].group;
	if (g->ends != NULL)
		return g;
	g->ends = ends_new();
	if (g->ends == NULL)
		return NULL;
	g->kafka = k;
	timer_init(&g->timer, &g->kafka->process, resume_polls_cb, g);
	TAILQ_INIT(&g->refreshed);
	return g;
}

/* ---- refreshes ----------------------------------------------------------- */

static own_call_cb on_refresh;

static bool
start_refresh(struct group_tails *g)
{
	g->refreshes++;
	if (ask_for_changes(g, &g->refresh, 0, on_refresh))
		return true;
	distrust_copy(g);
	return false;
}

void
tails_cancel_refresh(struct refresh *w)
{
	struct tails *ts = w->request->kafka->tails;

	if (w->number != 0)
		TAILQ_REMOVE(&ts->group[w->group_index].refreshed, w, link);
	w->number = 0;
}

/* Continue the requests that arrived before the last refresh began. */
static void
end_refresh(struct group_tails *g)
{
	struct refresh *w;

	while ((w = TAILQ_FIRST(&g->refreshed)) != NULL &&
	       w->number <= g->refreshes) {
		tails_cancel_refresh(w);
		fetch_refreshed(w->request);
	}
}

static void
on_refresh(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	const struct changes_call *c = (struct changes_call *)call;
	struct group_tails *g = c->group;

	(void)k;
	(void)apply_changes(c, r);
	end_refresh(g);
	if (!TAILQ_EMPTY(&g->refreshed) && !start_refresh(g))
		end_refresh(g);
}

bool
tails_refresh(struct refresh *w)
{
	struct group_tails *g = open_group(w->request->kafka, w->group_index);
	uint64_t next;

	if (g == NULL)
		return false;
	next = g->refreshes + 1;
	if (!own_call_is_open(&g->refresh.call) && !start_refresh(g))
		return false;
	w->number = next;
	TAILQ_INSERT_TAIL(&g->refreshed, w, link);
	return true;
}

/* ---- waits for records --------------------------------------------------- */

bool
tail_wait_if_idle(
    struct waiter *w, struct mp_span topic, uint32_t hash, uint32_t number)
{
	struct group_tails *g = tails_of(w);
	struct tail *t;

	if (g->ends->rev == ENDS_UNKNOWN)
		return false;
	t = ends_find(g->ends, topic, hash, number);
	if (t == NULL || w->end != readable_end(t, w))
		return false;
	add_waiter(g, t, w);
	return true;
}

bool
tail_wait(struct waiter *w, struct mp_span topic, uint32_t number)
{
	struct group_tails *g = open_group(w->request->kafka, w->group_index);
	struct tail *t = g == NULL ? NULL : ends_get(g->ends, topic, number);

	if (t == NULL)
		return false;
	if (g->ends->rev != ENDS_UNKNOWN && readable_end(t, w) > w->end) {
		/* The copy may describe a deleted topic of the same name. */
		start_poll(g);
		return false;
	}
	add_waiter(g, t, w);
	return true;
}

void
tail_cancel(struct waiter *w)
{
	struct tail *t = w->tail;
	struct group_tails *g;

	if (t == NULL)
		return;
	g = tails_of(w);
	remove_waiter(g, w);
	ends_drop_if_unused(g->ends, t);
}

struct tails *
tails_new(struct kafka *k)
{
	struct tails *ts = calloc(1, sizeof(*ts));

	if (ts != NULL)
		ts->kafka = k;
	return ts;
}

bool
tails_release(struct tails *ts, unsigned index)
{
	struct group_tails *g = &ts->group[index];

	if (g->ends == NULL)
		return true;
	if (g->waiting > 0 || !TAILQ_EMPTY(&g->refreshed) ||
	    own_call_is_open(&g->poll.call) ||
	    own_call_is_open(&g->refresh.call))
		return false;
	timer_stop(&g->timer);
	ends_reset(g->ends, wake_waiters_cb, g);
	g->ends->rev = ENDS_UNKNOWN;
	return true;
}

void
tails_free(struct tails *ts)
{
	for (unsigned i = 0; ts != NULL && i < CLUSTER_STREAMS_MAX; i++)
		if (ts->group[i].ends != NULL) {
			timer_stop(&ts->group[i].timer);
			ends_free(ts->group[i].ends);
		}
	free(ts);
}

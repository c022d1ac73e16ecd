/*
 * read_queue.c - limit the memory for reads of records, across all requests.
 */
#include "raftd/kafka/records/read_queue.h"

#include <assert.h>
#include <stdlib.h>

#include "raftctl/lib/base/shares/fair_queue.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/batch_limit.h"

/* interval of the checks for free memory */
#define RETRY_NS (10 * TIMER_MS)
/* a client that accepts no byte for this long has stopped reading */
#define STALL_NS (3000 * TIMER_MS)
/* bytes to free in one pass by disconnecting such clients */
#define EVICT_BYTES (PROCESS_OUTPUT_MAX / 16)

struct group_reads {
	size_t reserved;
	struct fair_queue waiting;
};

struct read_queue {
	struct kafka *kafka;
	struct timer timer; /* starts the waiting reads */
	size_t reserved;    /* in all groups */
	unsigned waiting;   /* in all groups */
	unsigned turn;	    /* index of the group that was served last */
	/* in the order of cluster.streams */
	struct group_reads group[CLUSTER_STREAMS_MAX];
};

static struct group_reads *
group_of(const struct part *p)
{
	return &p->request->kafka->reads->group[p->group_index];
}

size_t
reads_len_max(const struct kafka *k)
{
	const size_t half = k->client_output_max / 2;

	return half > k->process.value_len_max ? half
					       : k->process.value_len_max;
}

bool
reads_lack_memory(const struct kafka *k)
{
	return k->process.output_bytes + k->reads->reserved >=
	       PROCESS_OUTPUT_MAX;
}

static bool
has_room(const struct group_reads *g, const struct part *p)
{
	return g->reserved == 0 || g->reserved + p->read.len <=
				       p->request->kafka->client_output_max / 2;
}

/* Return true if the client may use the reserve of usage.h. */
static bool
has_memory(const struct part *p)
{
	const struct kafka *k = p->request->kafka;

	return !reads_lack_memory(k) ||
	       usage_fits(request_conn(p->request),
		   (struct usage_limit){USAGE_OUTPUT, p->read.len,
		       k->process.output_bytes + k->reads->reserved +
			   p->read.len,
		       PROCESS_OUTPUT_MAX});
}

static void
count_reservation(struct part *p, int64_t len)
{
	usage_add(
	    request_conn(p->request), &p->request->usage, USAGE_OUTPUT, len);
}

static void
start_read(struct read_queue *q, struct group_reads *g, struct part *p)
{
	g->reserved += p->read.len;
	q->reserved += p->read.len;
	count_reservation(p, (int64_t)p->read.len);
	p->read.start(p);
}

static void
enqueue(struct read_queue *q, struct group_reads *g, struct part *p)
{
	struct conn *c = request_conn(p->request);
	const struct fair_item item = {
	    .request = p, .place = &p->read.place, .cost = 1};

	if (!fair_add(&g->waiting, c->sender, item)) {
		conn_abort(c);
		start_read(q, g, p); /* so that reads_end() has a reservation */
		return;
	}
	q->waiting++;
	timer_fire(&q->timer);
}

void
reads_add(struct part *p, size_t len, void (*start)(struct part *))
{
	const struct kafka *k = p->request->kafka;
	struct group_reads *g = group_of(p);
	struct read_queue *q = k->reads;
	const size_t batch_len = batch_limit_of_read(k, p->topic);

	assert(p->read.len == 0);
	/* raftd returns at least one batch, however little was requested. */
	if (len < batch_len)
		len = batch_len;
	p->read = (struct part_read){start, len + WIRE_OVERHEAD_MAX, NULL};
	p->request->reads++;
	/* While memory is lacking, the queue does not move. */
	if ((q->waiting == 0 || reads_lack_memory(k)) && has_room(g, p) &&
	    has_memory(p))
		start_read(q, g, p);
	else
		enqueue(q, g, p);
}

void
reads_end(struct part *p)
{
	struct read_queue *q = p->request->kafka->reads;
	struct group_reads *g;

	if (p->read.len == 0)
		return;
	g = group_of(p);
	if (p->read.place != NULL) {
		fair_remove(p->read.place);
		q->waiting--;
	} else {
		count_reservation(p, -(int64_t)p->read.len);
		g->reserved -= p->read.len;
		q->reserved -= p->read.len;
	}
	p->read.len = 0;
	p->request->reads--;
	if (q->waiting > 0)
		timer_fire(&q->timer);
}

/* Return the client with unsent output that has been inactive longest. */
static struct conn *
find_stalled(struct process *d)
{
	const uint64_t now = process_now(d);
	struct conn *c, *oldest = NULL;

	TAILQ_FOREACH (c, &d->conns, link)
		if (!c->is_dead && c->is_writing &&
		    now - c->active_ns > STALL_NS &&
		    (oldest == NULL || c->active_ns < oldest->active_ns))
			oldest = c;
	return oldest;
}

static void
disconnect_stalled(struct process *d)
{
	struct conn *c;

	for (size_t freed = 0;
	     freed < EVICT_BYTES && (c = find_stalled(d)) != NULL;
	     freed += conn_output_len(c))
		conn_abort(c);
}

/* Serve the next group.  Return false if it has no read or no room. */
static bool
serve_next_group(struct read_queue *q)
{
	struct group_reads *g;
	struct part *p;

	q->turn = (q->turn + 1) % q->kafka->cluster.groups;
	g = &q->group[q->turn];
	p = fair_peek(&g->waiting);
	if (p == NULL || !has_room(g, p))
		return false;
	if (p->request->queue == NULL) { /* the client has disconnected */
		reads_end(p);
		return true;
	}
	(void)fair_take(&g->waiting);
	q->waiting--;
	start_read(q, g, p);
	request_continue(p->request);
	return true;
}

static void
serve_queue_cb(void *arg)
{
	struct read_queue *q = arg;
	unsigned misses = 0;

	while (q->waiting > 0 && misses < q->kafka->cluster.groups) {
		if (reads_lack_memory(q->kafka)) {
			disconnect_stalled(&q->kafka->process);
			(void)timer_start(&q->timer, RETRY_NS);
			return;
		}
		misses = serve_next_group(q) ? 0 : misses + 1;
	}
}

struct read_queue *
reads_new(struct kafka *k)
{
	struct read_queue *q = calloc(1, sizeof(*q));

	if (q == NULL)
		return NULL;
	q->kafka = k;
	timer_init(&q->timer, &k->process, serve_queue_cb, q);
	return q;
}

void
reads_free(struct read_queue *q)
{
	if (q != NULL)
		timer_stop(&q->timer);
	free(q);
}

/*
 * cleaner.c - compact the partitions of the stream groups that this server
 * leads.
 */
#include "raftd/kafka/records/cleaner.h"

#include <errno.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/topics/batch_limit.h"

#define IDLE_NS 500000000ull	/* pause after a search without a result */
#define FAILED_NS 2000000000ull /* pause after a search with an error */
#define FAILED_READS_MAX 5
/*
 * Ignore the rest of a reply after this many uncompressed bytes.  This limits
 * the queue of pieces, and the time for which clients wait.
 */
#define WORK_MAX (8u << 20)
#define PERIODS 16 /* the stamps in a piece differ by 1/16 of the retention */

static void search_group(struct kafka *);
static void continue_run(struct kafka *);

void
cleaner_close(struct kafka *k)
{
	survivors_release(&k->cleaner.survivors);
	mp_buf_release(&k->cleaner.queue);
	mp_buf_init(&k->cleaner.queue);
	k->cleaner.sent = 0;
}

static void
end_run(struct kafka *k, bool succeeded)
{
	k->cleaner.has_cleaned |= succeeded;
	k->cleaner.has_failed |= !succeeded;
	cleaner_close(k);
	search_group(k);
}

/* Write the first two of `count` parameters: topic and partition. */
static void
put_partition(struct mp_buf *b, const struct cleaner *c, uint32_t count)
{
	mp_put_array(b, count);
	mp_put_bin(b, c->topic, c->topic_len);
	mp_put_u64(b, c->partition);
}

/* Call the current group.  If that is impossible, the next poll starts over. */
static void
call_group(struct kafka *k, const char *method, struct mp_buf *params,
    unsigned flags, own_call_cb *cb)
{
	struct cleaner *c = &k->cleaner;

	if (!own_call_run(&c->call, k, k->cluster.streams[c->at].group, method,
		params, flags, cb))
		cleaner_close(k);
}

/* ---- writing ------------------------------------------------------------- */

static void
queue_piece(const struct stored_batch *piece, void *ctx)
{
	struct cleaner *c = ctx;
	struct mp_buf *b = &c->queue;

	put_partition(b, c, 5);
	mp_put_u64(b, piece->offset);
	mp_put_bin(b, piece->data.p, piece->data.len);
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "run", c->run);
	mp_put_kv_u64(b, "count", piece->count);
	mp_put_kv_u64(b, "time", piece->time);
	c->pieces++;
}

static void
on_piece_written(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call;
	if (r->status == WIRE_OK)
		continue_run(k);
	else
		end_run(k, false);
}

static void
write_piece(struct kafka *k)
{
	struct cleaner *c = &k->cleaner;
	struct mp_cur rest =
	    mp_cur(c->queue.data + c->sent, c->queue.len - c->sent);
	struct mp_span params;
	struct mp_buf b;

	if (mp_read_raw(&rest, &params) < 0) {
		end_run(k, false);
		return;
	}
	mp_buf_init(&b);
	mp_put_raw(&b, params.p, params.len);
	c->sent += params.len;
	if (c->sent == c->queue.len) {
		mp_buf_reset(&c->queue);
		c->sent = 0;
	}
	call_group(k, "stream.rewrite", &b, 0, on_piece_written);
}

static void
on_replaced(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call;
	end_run(k, r->status == WIRE_OK);
}

static void
replace_range(struct kafka *k)
{
	struct cleaner *c = &k->cleaner;
	struct mp_buf b;

	mp_buf_init(&b);
	put_partition(&b, c, 3);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "run", c->run);
	mp_put_kv_u64(&b, "pieces", c->pieces);
	mp_put_kv_u64(&b, "tombstones", c->survivors.tombstones);
	call_group(k, "stream.replace", &b, 0, on_replaced);
}

/* ---- reading ------------------------------------------------------------- */

/* Read an entry of stream.read.  Plain values become a batch in `made`. */
static int
read_stored_batch(
    struct mp_cur *list, struct stored_batch *b, struct mp_buf *made)
{
	struct mp_cur values, rest;
	struct mp_span raw;
	struct mp_map m;

	*b = (struct stored_batch){.stamp = 0};
	if (mp_read_mapping(list, &m) < 0 ||
	    mp_get_u64(&m, "offset", &b->offset) < 0 ||
	    mp_get_u64(&m, "count", &b->count) < 0 ||
	    mp_get_u64(&m, "time", &b->time) < 0 ||
	    mp_get_u64(&m, "stamp", &b->stamp) < 0 ||
	    mp_opt_bool(&m, "aborted", &b->is_aborted) < 0)
		return -EPROTO;
	if (mp_get_bytes(&m, "data", &b->data, SIZE_MAX) == 0) {
		b->stored_len = b->data.len;
		return 0;
	}
	if (mp_get(&m, "values", &values) < 0)
		return -EPROTO;
	rest = values;
	if (mp_read_raw(&rest, &raw) < 0)
		return -EPROTO;
	b->stored_len = raw.len;
	mp_buf_reset(made);
	if (batch_put_values(made, values, b->offset, b->time) < 0 ||
	    made->failed)
		return -ENOMEM;
	b->data = mp_span(made->data, made->len);
	return 0;
}

static int
process_batch(struct cleaner *c, const struct stored_batch *b)
{
	const uint64_t from = c->next;
	int error;

	/* After a recovery, the range can end with a gap. */
	if (b->offset >= c->end) {
		c->next = c->end;
		return 0;
	}
	c->next = b->offset + b->count;
	if (!c->is_copying)
		return survivors_scan(&c->survivors, b);
	error = survivors_copy(&c->survivors, b);
	if (error != -EAGAIN)
		return error;
	c->is_copying = false;
	c->copy_from = from;
	return survivors_scan(&c->survivors, b);
}

static int
process_batches(struct cleaner *c, const struct client_reply *r)
{
	struct stored_batch b;
	struct mp_buf made;
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;
	int error = 0;

	if (reply_map(r, &m) < 0 ||
	    reply_list(&m, "entries", &list, &count) < 0 || count == 0)
		return -EPROTO;
	mp_buf_init(&made);
	c->survivors.work = 0;
	while (error == 0 && count-- > 0 && c->next < c->end &&
	       c->survivors.work < WORK_MAX) {
		error = read_stored_batch(&list, &b, &made);
		if (error == 0)
			error = process_batch(c, &b);
	}
	mp_buf_release(&made);
	return error;
}

static void
on_batches(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct cleaner *c = &k->cleaner;
	bool can_continue;

	(void)call;
	if (r->status == WIRE_OK) {
		c->failed_reads = 0;
		can_continue = process_batches(c, r) == 0;
	} else {
		can_continue = r->status != WIRE_ABSENT &&
			       ++c->failed_reads < FAILED_READS_MAX;
	}
	if (can_continue)
		continue_run(k);
	else
		end_run(k, false);
}

/*
 * Read from the leader.  A stale read could return records from before the run,
 * even from a deleted topic with the same name.
 */
static void
read_batches(struct kafka *k)
{
	struct mp_buf b;

	mp_buf_init(&b);
	put_partition(&b, &k->cleaner, 4);
	mp_put_u64(&b, k->cleaner.next);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "brief", 1); /* avoid a timeout in a long log */
	call_group(k, "stream.read", &b, CLIENT_READ, on_batches);
}

/* ---- runs ---------------------------------------------------------------- */

static void
continue_run(struct kafka *k)
{
	struct cleaner *c = &k->cleaner;

	if (!c->is_copying && c->next >= c->end) {
		c->is_copying = true;
		c->next = c->copy_from;
	}
	if ((c->next >= c->end && survivors_flush(&c->survivors) < 0) ||
	    c->queue.failed)
		end_run(k, false);
	else if (c->queue.len > 0)
		write_piece(k);
	else if (c->next < c->end)
		read_batches(k);
	else
		replace_range(k);
}

static void
on_run_begun(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct cleaner *c = &k->cleaner;
	struct survivors_options o = {.len_max = batch_limit_of_server(k),
	    .former_len_max = k->process.value_len_max,
	    .emit = queue_piece,
	    .ctx = c};
	uint64_t retention_ms;
	struct mp_map m;

	(void)call;
	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_u64(&m, "run", &c->run) < 0 ||
	    mp_get_u64(&m, "start", &o.start) < 0 ||
	    mp_get_u64(&m, "dirty", &o.dirty) < 0 ||
	    mp_get_u64(&m, "end", &c->end) < 0 ||
	    mp_get_u64(&m, "purge", &o.purge) < 0 ||
	    mp_get_u64(&m, "retention_ms", &retention_ms) < 0 ||
	    mp_opt_bool(&m, "erases", &o.erases) < 0) {
		end_run(k, false);
		return;
	}
	o.period_ms = (retention_ms + PERIODS - 1) / PERIODS;
	survivors_init(&c->survivors, &o);
	c->next = o.dirty;
	c->copy_from = o.start;
	c->is_copying = false;
	c->failed_reads = 0;
	c->pieces = 0;
	continue_run(k);
}

/* ---- search -------------------------------------------------------------- */

/* Continue the search in the next group that this server leads. */
static void
search_from(struct kafka *k, unsigned at)
{
	struct cleaner *c = &k->cleaner;
	const struct streams *s;

	c->topic_len = 0;
	for (c->at = at; c->at < k->cluster.groups; c->at++) {
		s = &k->cluster.streams[c->at];
		if (!s->is_deleted && s->has_replica &&
		    s->leader == k->cluster.self) {
			search_group(k);
			return;
		}
	}
	if (!c->has_cleaned)
		c->next_ns = process_now(&k->process) +
			     (c->has_failed ? FAILED_NS : IDLE_NS);
}

static void
on_dirty(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct cleaner *c = &k->cleaner;
	struct mp_span topic;
	struct mp_buf b;
	struct mp_map m;

	(void)call;
	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_bytes(&m, "topic", &topic, sizeof(c->topic)) < 0 ||
	    mp_get_u64(&m, "partition", &c->partition) < 0 ||
	    k->cluster.streams[c->at].leader != k->cluster.self) {
		search_from(k, c->at + 1);
		return;
	}
	memcpy(c->topic, topic.p, topic.len);
	c->topic_len = topic.len;
	mp_buf_init(&b);
	put_partition(&b, c, 2);
	call_group(k, "stream.clean", &b, 0, on_run_begun);
}

/* Ask for the next dirty partition after the current one. */
static void
search_group(struct kafka *k)
{
	struct mp_buf b;

	mp_buf_init(&b);
	put_partition(&b, &k->cleaner, 3);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", "stale");
	call_group(k, "stream.dirty", &b, CLIENT_READ, on_dirty);
}

void
cleaner_poll(struct kafka *k)
{
	struct cleaner *c = &k->cleaner;

	if (own_call_is_open(&c->call) || process_now(&k->process) < c->next_ns)
		return;
	c->has_cleaned = c->has_failed = false;
	search_from(k, 0);
}

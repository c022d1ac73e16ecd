/*
 * load_records.c - send the records of a partition to a hidden topic.
 *
 * The appends of a window are in flight together.  Each names the end that it
 * expects, so after a lost or reordered append the later ones have no effect.
 * The next attempt then begins at the end that the group reports.  Each window
 * costs a round trip, so it grows on a link that is long but not narrow.
 */
#include "raftsnap/restore/load_records.h"

#include <sys/param.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftd/fsm/stream/state/streamstate.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/restore/load_room.h"

#define WINDOW_CALLS 256
#define WINDOW_BYTES (1u << 20)
#define WINDOW_BYTES_MAX (8u << 20)
#define WINDOWS_PER_TIMEOUT 8 /* only a window this quick may double */
#define LONG_WAIT_MS 10
#define STALLS_MAX 8 /* attempts in a row that do not advance the end */
#define STOPPED (-1) /* an append has failed; not an exit status */

struct sender {
	struct load *load;
	const struct load_job *job;
	struct load_part *part;
	struct offset_gaps gaps;
	bool only_counts; /* add to part->final_bytes, and send nothing */
	uint64_t next;	  /* offset after the last append that was sent */
	uint64_t time;	  /* of the last batch */
	size_t calls, bytes, bytes_max; /* of the window */
	uint64_t begun_ms;		/* of the window */
	bool is_reordered, lacks_room;
	struct wire_error error; /* the first one */
	struct mp_buf params;
};

static void
appended_cb(const struct client_reply *r, void *ctx)
{
	struct mp_cur c = mp_cur_span(r->result);
	struct sender *s = ctx;
	struct mp_span cause;
	bool succeeded = false;
	struct mp_map m;

	if (r->status != WIRE_OK && s->error.status == WIRE_OK)
		s->error = *r->error;
	if (r->status == WIRE_OK && mp_read_mapping(&c, &m) == 0) {
		(void)mp_get_bool(&m, "succeeded", &succeeded);
		s->lacks_room |=
		    mp_get_bytes(&m, "cause", &cause, SIZE_MAX) == 0 &&
		    mp_span_eq(cause, "room");
	}
	s->is_reordered |= !succeeded;
}

static bool
may_grow_window(const struct sender *s, uint64_t wait_ms)
{
	return s->bytes >= s->bytes_max && s->bytes_max < WINDOW_BYTES_MAX &&
	       !s->is_reordered && wait_ms >= LONG_WAIT_MS &&
	       mono_ms() - s->begun_ms <
		   s->load->cluster.timeout_ms / WINDOWS_PER_TIMEOUT;
}

static int
finish_window(struct sender *s)
{
	const uint64_t sent_ms = mono_ms();

	client_sync_finish(s->part->to->sync);
	if (may_grow_window(s, mono_ms() - sent_ms))
		s->bytes_max *= 2;
	meter_add(s->bytes);
	meter_poke();
	/* After a failure, send_all() reads the size from the group. */
	s->part->live.bytes += s->bytes + s->calls * ENTRY_EXTRA;
	s->calls = s->bytes = 0;
	if (snaptool_signal != 0)
		return TOOL_IO;
	return s->is_reordered ? STOPPED : TOOL_OK;
}

/* Write the parameters of an append.  Without data.p, it only fills offsets. */
static void
put_batch(struct sender *s, const struct source_batch *b)
{
	const bool is_filler = b->data.p == NULL;
	struct mp_buf *p = &s->params;

	mp_buf_reset(p);
	mp_put_array(p, b->is_values ? 3 : 4);
	mp_put_bin(p, s->job->name.text, s->job->name.len);
	if (b->is_values) {
		mp_put_raw(p, b->data.p, b->data.len);
		mp_put_map(p, 5);
		mp_put_kv_u64(p, "partition", s->part->number);
	} else {
		mp_put_u64(p, s->part->number);
		mp_put_bin(p, is_filler ? (const uint8_t *)"" : b->data.p,
		    b->data.len);
		mp_put_map(p, 5 + (is_filler || b->is_compacted));
		if (is_filler || b->is_compacted)
			mp_put_kv_u64(
			    p, is_filler ? "aborted" : "compacted", 1);
		mp_put_kv_u64(p, b->is_gap ? "gap" : "count", b->count);
	}
	mp_put_kv_u64(p, "time", b->time);
	mp_put_kv_u64(p, "restore", s->job->restore);
	mp_put_kv_u64(p, "at", b->offset);
	mp_put_kv_u64(p, "fit", 1);
}

static int
send_batch(struct sender *s, const struct source_batch *b)
{
	struct topic_cluster *c = &s->load->cluster;
	const struct mp_buf *p = &s->params;

	put_batch(s, b);
	if (p->failed)
		return load_status(s->load, topic_fail_memory(c));
	s->next = b->offset + b->count;
	if (s->only_counts) {
		s->part->final_bytes += p->len + ENTRY_EXTRA;
		return TOOL_OK;
	}
	if (s->calls == 0)
		s->begun_ms = mono_ms();
	if (client_call(client_sync_client(s->part->to->sync),
		b->is_values ? "append" : "stream.append",
		mp_span(p->data, p->len), CLIENT_IDEMPOTENT, c->timeout_ms,
		appended_cb, s) < 0)
		return load_status(s->load, topic_fail_memory(c));
	s->bytes += p->len;
	return ++s->calls == WINDOW_CALLS || s->bytes >= s->bytes_max
		   ? finish_window(s)
		   : TOOL_OK;
}

/*
 * Return the next batch that fills offsets before `end`.  A group below
 * FSM_LEVEL_GAPS needs one batch for each 2^31 offsets of a gap.
 */
static struct source_batch
plan_filler(const struct sender *s, uint64_t end)
{
	struct source_batch b = {.offset = s->next, .time = s->time};
	const struct offset_gap *g = s->gaps.gap, *last = g + s->gaps.count;

	while (g < last && g->end <= s->next)
		g++;
	if (g < last)
		end = MIN(end, g->start > s->next ? g->start : g->end);
	b.count = end - s->next;
	b.is_gap = g < last && g->start <= s->next &&
		   b.count >= OFFSET_GAP_MIN &&
		   s->part->to->level >= FSM_LEVEL_GAPS;
	if (!b.is_gap)
		b.count = MIN(b.count, INT32_MAX);
	return b;
}

/* Fill the offsets up to `end`, which have no records. */
static int
fill_to(struct sender *s, uint64_t end)
{
	int status = TOOL_OK;

	while (status == TOOL_OK && s->next < end) {
		const struct source_batch filler = plan_filler(s, end);

		status = send_batch(s, &filler);
	}
	return status;
}

static int
send_batch_cb(const struct source_batch *b, void *ctx)
{
	struct sender *s = ctx;
	const int status = fill_to(s, b->offset);

	s->time = b->time;
	return status == TOOL_OK ? send_batch(s, b) : status;
}

/* Process everything after the end that the partition has in the cluster. */
static int
walk_rest(struct sender *s)
{
	const struct load_part *p = s->part;
	int status = TOOL_OK;

	s->gaps = load_gaps(p);
	s->next = p->live.end;
	if (p->source != NULL)
		status = source_each_batch(&s->load->source, p->from, p->source,
		    MAX(s->next, load_start(p)), send_batch_cb, s);
	return status == TOOL_OK ? fill_to(s, p->end) : status;
}

int
load_measure(struct load *l, const struct load_job *j, struct load_part *p)
{
	struct sender s = {.load = l, .job = j, .part = p, .only_counts = true};
	int status;

	if (p->to == NULL || p->is_done || p->live.end >= p->end)
		return TOOL_OK;
	p->final_bytes = p->live.bytes;
	status = walk_rest(&s);
	mp_buf_release(&s.params);
	return status;
}

static int
send_rest(struct sender *s)
{
	int status, last;

	s->is_reordered = s->lacks_room = false;
	s->error.status = WIRE_OK;
	client_sync_catch_up(s->part->to->sync);
	status = walk_rest(s);
	last = finish_window(s);
	return status != TOOL_OK ? status : last;
}

static int
fail_sender(struct sender *s)
{
	struct topic_cluster *c = &s->load->cluster;

	if (s->error.status != WIRE_OK)
		return load_status(
		    s->load, topic_fail_call(c, s->part->to, &s->error));
	return load_status(s->load,
	    topic_fail(c, WIRE_CONDITION,
		"partition %u of topic '%.*s' does not match the backup: "
		"delete the topic, and repeat the command",
		s->part->number, (int)s->job->name.len, s->job->name.text));
}

/* Return true if the error can be that of a slow link or a lost response. */
static bool
is_transient(enum wire_status st)
{
	return st == WIRE_OK || st == WIRE_UNKNOWN ||
	       (wire_status_info(st)->retry && st != WIRE_NOSPACE);
}

static int
send_all(struct sender *s, struct load_job *j)
{
	for (unsigned stalls = 0; stalls < STALLS_MAX;) {
		const uint64_t before = s->part->live.end;
		int status = send_rest(s);

		if (status != STOPPED)
			return status;
		if (!is_transient(s->error.status))
			break;
		status = load_read_target(s->load, j, s->part->to);
		/* The check reports the error, unless there is room again. */
		if (status == TOOL_OK && s->lacks_room)
			status = load_check_room(s->load, s->part->to);
		if (status != TOOL_OK)
			return status;
		stalls = s->part->live.end > before ? 0 : stalls + 1;
		/* The time limit was too short for a whole window. */
		if (s->error.status != WIRE_OK && stalls > 0)
			break;
		if (s->error.status != WIRE_OK)
			s->bytes_max /= 2;
	}
	return fail_sender(s);
}

static int
trim_to_start(struct load *l, const struct load_job *j, struct load_part *p)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 4);
	mp_put_bin(&b, j->name.text, j->name.len);
	mp_put_u64(&b, p->number);
	mp_put_u64(&b, p->source->start);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "restore", j->restore);
	return load_status(l, topic_call(&l->cluster, p->to, "stream.trim", &b,
				  CLIENT_IDEMPOTENT, NULL));
}

int
load_records(struct load *l, struct load_job *j, struct load_part *p)
{
	struct sender s = {
	    .load = l, .job = j, .part = p, .bytes_max = WINDOW_BYTES};
	const int status = send_all(&s, j);

	mp_buf_release(&s.params);
	p->final_bytes = 0;
	return status == TOOL_OK && load_start(p) > 0 ? trim_to_start(l, j, p)
						      : status;
}

/*
 * fetch.c - send records to Kafka clients.
 *
 * The partitions of a Fetch request are read a few at a time, until the
 * response is full.  The response also lists the remaining partitions, because
 * clients discard a response in which a partition is missing.  A client can
 * request a minimum number of bytes.  Partitions with new records are then read
 * again, until the response reaches this minimum or the request times out.
 *
 * Partitions without new records are not read, see fetch_list.h and
 * wait_for_records.h.  The reads of all requests share a limit, read_queue.h.
 *
 * Records are read from this server without asking the leader, because all
 * entries that this server has applied are committed.  If this server does not
 * have the requested offset, it may be lagging.  In this case, the records are
 * read from the leader.  The first read after a restart also asks the leader,
 * see LOCAL_STALE_MS.
 *
 * For read_committed, raftd omits the data of aborted transactions.  Clients
 * therefore need no list of these transactions, and the log needs no markers.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/shared_reads.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/records/fetch_list.h"
#include "raftd/kafka/records/fetch_records.h"
#include "raftd/kafka/records/offsets_by_time.h"
#include "raftd/kafka/records/read_queue.h"
#include "raftd/kafka/records/wait_for_records.h"

/*
 * Size limit for a response.  Do not start another read if the reads in
 * progress could fill the response.
 */
#define BYTES_MAX (16u << 20)
/* size limit for a response while over half of PROCESS_OUTPUT_MAX is in use */
#define BYTES_MAX_SHORT (1u << 20)
#define WAIT_MS_MAX 60000
#define PAUSE_MS 20 /* delay to collect more records in one read */
#define QUEUE_CHECK_NS (100 * TIMER_MS) /* see wait_for_turn() */

struct fetch {
	uint64_t end_ns;
	size_t bytes_min, bytes_max, bytes;
	size_t bytes_asked;  /* bytes that pending reads may return */
	struct timer *timer; /* fires after the timeout or a delay */
	struct fetch_list list;
	struct refresh *refresh;
	unsigned refreshes, refreshed; /* how many have begun, and ended */
	bool has_ends;	 /* all groups of the list are refreshed */
	bool knows_idle; /* fetch_list_find_idle() has run */
	/* the timer delays the next read, to collect more records */
	bool is_delayed;
	bool is_complete; /* new records are ignored, so do not wait again */
	bool has_error;
};

/* ---- reading ------------------------------------------------------------- */

static void
mark_due(struct part *p)
{
	struct request *r = p->request;
	const uint32_t i = (uint32_t)(p - r->part);

	p->is_due = true;
	if (i < r->next_part)
		r->next_part = i;
}

/* Return false if the read must be repeated without shared buffers. */
static bool
append_records(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct fetch *f = r->state;
	uint64_t start, end, stable = UINT64_MAX, written = UINT64_MAX;
	const int64_t offset = p->offset;
	struct mp_map m;
	int ret = -EPROTO;

	if (reply_map(reply, &m) == 0 && mp_get_u64(&m, "start", &start) == 0 &&
	    mp_get_u64(&m, "end", &end) == 0 &&
	    mp_opt_u64(&m, "stable", &stable) == 0 &&
	    mp_opt_u64(&m, "written", &written) == 0)
		ret = part_records_read(p, &m, reply->result.len);
	if (ret == -ESTALE)
		return false;
	if (ret < 0) {
		p->error = KAFKA_UNKNOWN_SERVER_ERROR;
		return true;
	}
	if (p->offset != offset)
		mark_due(p);
	p->start = (int64_t)start;
	p->end = (int64_t)end;
	p->stable = (int64_t)stable;
	p->written = (int64_t)written;
	f->bytes += part_records_len(p);
	request_count_output(r, (int64_t)part_records_len(p));
	return true;
}

/*
 * Determine why a read found no records.  If the partition exists, the
 * requested offset is out of range.
 */
static void
on_start_offset(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct fetch *f = r->state;

	f->has_error = true;
	partitions_check_reply(r, p, reply);
	if (reply->status == WIRE_OK)
		p->error = KAFKA_OFFSET_OUT_OF_RANGE;
}

static void read_partition(struct request *, struct part *, bool from_leader);

static void
handle_read(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct fetch *f = r->state;

	if (reply->status == WIRE_OK && !append_records(r, p, reply)) {
		read_partition(r, p, true);
		return;
	}
	f->bytes_asked -= p->bytes_asked;
	reads_end(p);
	if (reply->status == WIRE_ABSENT)
		offsets_query(r, p, 0, on_start_offset);
	f->has_error |= p->error != KAFKA_NONE;
}

static void
on_local_read(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	if (reply->status == WIRE_ABSENT) {
		p->error = KAFKA_NONE;
		read_partition(r, p, true);
	} else
		handle_read(r, p, reply);
}

static void
read_partition(struct request *r, struct part *p, bool from_leader)
{
	const bool is_uncommitted = !r->reads_committed;
	const uint64_t id = part_read_id(p);
	const bool shares = !from_leader && part_records_can_share(p);
	struct mp_buf b;

	request_put_partition(&b, p, 4);
	mp_put_u64(&b, (uint64_t)p->offset);
	mp_put_map(
	    &b, 1 + 2 * !from_leader + is_uncommitted + (id != 0) + shares);
	if (shares)
		mp_put_kv_u64(
		    &b, "shared", shared_reads_id(r->kafka->shared_reads));
	if (id != 0)
		mp_put_kv_u64(&b, "topic_id", id);
	if (is_uncommitted)
		mp_put_kv_u64(&b, "uncommitted", 1);
	mp_put_kv_u64(&b, "bytes", p->bytes_asked);
	if (!from_leader) {
		mp_put_kv_str(&b, "read", "stale");
		mp_put_kv_u64(&b, "max_stale", LOCAL_STALE_MS);
	}
	request_call(r, p, p->group, "stream.read", &b, CLIENT_READ, REQUEST_MS,
	    from_leader ? handle_read : on_local_read);
}

static void
read_locally(struct part *p)
{
	read_partition(p->request, p, false);
}

/* Queue a read.  The response must not be full yet. */
static void
queue_read(struct request *r, struct part *p)
{
	struct fetch *f = r->state;

	p->bytes_asked = f->bytes_max - f->bytes;
	if (p->bytes_asked > p->bytes_max)
		p->bytes_asked = p->bytes_max;
	if (p->bytes_asked > reads_len_max(r->kafka))
		p->bytes_asked = reads_len_max(r->kafka);
	f->bytes_asked += p->bytes_asked;
	reads_add(p, p->bytes_asked, read_locally);
}

/* ---- request ------------------------------------------------------------- */

/* Skip the partitions that a fetch session is to forget. */
static void
skip_forgotten(struct request *r)
{
	for (int32_t n = field_count(r, 2 + 4); n > 0 && !r->reader.is_bad;
	     n--) {
		if (request_has_uuids(r))
			(void)kt_uuid(&r->reader);
		else
			(void)field_text(r);
		field_skip_numbers(r);
		field_end(r);
	}
}

static bool
read_fetch_end(struct request *r)
{
	if (r->version >= 7)
		skip_forgotten(r);
	if (r->version >= 11)
		(void)field_text(r); /* rack */
	field_end(r);
	return kt_done(&r->reader);
}

static enum kafka_error
check_partition(struct request *r, struct part *p)
{
	if (p->offset < 0)
		return KAFKA_OFFSET_OUT_OF_RANGE;
	return partitions_check(r, p);
}

/* Refresh the offsets in the groups of the partitions that may be idle. */
static bool
refresh_groups(struct request *r)
{
	struct fetch *f = r->state;
	uint64_t groups = f->list.groups;
	struct refresh *w;

	f->refresh = calloc(r->kafka->cluster.groups, sizeof(*f->refresh));
	if (f->refresh == NULL)
		return false;
	for (uint8_t i = 0; groups != 0; i++, groups >>= 1) {
		if ((groups & 1) == 0)
			continue;
		w = &f->refresh[f->refreshes];
		*w = (struct refresh){.request = r, .group_index = i};
		if (!tails_refresh(w))
			return false;
		f->refreshes++;
	}
	return true;
}

/*
 * Called after partitions_look_up(): check the partitions that it has looked
 * up.  fetch_respond() then reads them.
 */
static void
check_partitions(struct request *r)
{
	struct fetch *f = r->state;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		p->error = check_partition(r, p);
		if (p->error != KAFKA_NONE) {
			p->is_due = false;
			f->has_error = true;
		}
	}
	/* For one partition, a read is no more expensive than a refresh. */
	f->has_ends =
	    f->list.entries > 1 && f->list.groups != 0 && refresh_groups(r);
}

static void
look_up_fetched(struct request *r)
{
	partitions_look_up(r, PARTITIONS_CACHED, check_partitions);
}

static bool
is_memory_short(const struct request *r)
{
	return r->kafka->process.output_bytes > PROCESS_OUTPUT_MAX / 2;
}

static void
fetch_timer_cb(void *arg)
{
	struct request *r = arg;
	struct fetch *f = r->state;

	f->is_delayed = false;
	request_continue(r);
}

static void
fetch_start(struct request *r)
{
	struct fetch *f = calloc(1, sizeof(*f));
	int32_t wait, least, most = INT32_MAX;

	r->state = f;
	if (f != NULL)
		f->timer = timer_new(&r->kafka->process, fetch_timer_cb, r);
	if (r->version < 15)
		(void)kt_i32(&r->reader); /* replica */
	wait = kt_i32(&r->reader);
	least = kt_i32(&r->reader);
	if (r->version >= 3)
		most = kt_i32(&r->reader);
	if (r->version >= 4)
		r->reads_committed = kt_i8(&r->reader) != 0;
	if (r->version >= 7)
		(void)kt_i64(&r->reader); /* session: not supported */
	if (f == NULL || f->timer == NULL || !fetch_list_read(&f->list, r) ||
	    !read_fetch_end(r)) {
		request_reject(r);
		return;
	}
	wait = wait < 0 ? 0 : wait > WAIT_MS_MAX ? WAIT_MS_MAX : wait;
	f->end_ns = r->began_ns + (uint64_t)wait * 1000000;
	f->bytes_min = least < 0 ? 0 : (size_t)least;
	f->bytes_max = is_memory_short(r) ? BYTES_MAX_SHORT : BYTES_MAX;
	if (most < 1)
		most = 1; /* raftd always returns at least one complete batch */
	if ((size_t)most < f->bytes_max)
		f->bytes_max = (size_t)most;
	topic_ids_resolve(r, look_up_fetched);
}

static void
drop_records(struct request *r, struct part *p)
{
	struct fetch *f = r->state;

	f->bytes -= part_records_len(p);
	request_count_output(r, -(int64_t)part_records_len(p));
	part_records_release(p);
}

static void
end_reads(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		reads_end(&r->part[i]);
}

static void
send_records(struct request *r)
{
	struct fetch *f = r->state;

	end_reads(r);
	request_put_throttle_time(r, 1);
	if (r->version >= 7) {
		kt_put_i16(&r->out, KAFKA_NONE);
		kt_put_i32(&r->out, 0); /* no session */
	}
	fetch_list_put(&f->list, r, f->bytes_max);
	field_put_end(r, &r->out);
	for (uint32_t i = 0; i < r->parts; i++)
		part_records_release(&r->part[i]);
	request_count_output(r, -(int64_t)f->bytes);
	f->bytes = 0;
	request_respond(r);
}

static bool
set_timer(struct request *r, uint64_t ns)
{
	struct fetch *f = r->state;

	return timer_start(f->timer, ns + 1000);
}

/* Let a part wait for records.  Return false if it is due instead. */
static bool
wait_at_end(struct part *p)
{
	struct waiter *w = &p->entry->waiter;

	if (w->tail != NULL)
		return true;
	w->end = p->end;
	w->group_index = (uint8_t)p->group_index;
	if (tail_wait(w, p->topic, (uint32_t)p->number))
		return true;
	mark_due(p);
	return false;
}

/*
 * Wait until a partition has new records, or until the timeout.  Return false
 * if there are new records already.
 */
static bool
wait_for_more(struct request *r, uint64_t now)
{
	struct fetch *f = r->state;
	bool is_due = false;

	f->is_delayed = false;
	if (!set_timer(r, f->end_ns - now)) {
		f->end_ns = 0; /* out of memory: do not wait */
		return false;
	}
	for (uint32_t i = 0; i < r->parts; i++)
		is_due |= !wait_at_end(&r->part[i]);
	if (!is_due)
		tails_poll(r->kafka->tails);
	return !is_due;
}

/*
 * Wait until a queued read starts.  Return false if the request must respond
 * without its queued reads: other requests need the memory of its records, or
 * the client could give up.
 */
static bool
wait_for_turn(struct request *r, uint64_t now)
{
	const struct fetch *f = r->state;

	return (f->bytes == 0 || !reads_lack_memory(r->kafka)) &&
	       now < f->end_ns + REQUEST_MS * TIMER_MS &&
	       set_timer(r, QUEUE_CHECK_NS);
}

/*
 * Start reading the partitions whose `is_due` is true.  Stop at
 * READS_PER_REQUEST reads, or when the replies could fill the response.  Return
 * true if the caller must wait for replies from raftd.
 */
static bool
read_due(struct request *r)
{
	struct fetch *f = r->state;
	struct part *p;

	while (r->next_part < r->parts && r->reads < READS_PER_REQUEST &&
	       f->bytes + f->bytes_asked < f->bytes_max) {
		p = &r->part[r->next_part++];
		if (!p->is_due)
			continue;
		drop_records(r, p);
		p->is_due = false;
		queue_read(r, p);
	}
	return r->calls > 0;
}

static void
fetch_respond(struct request *r)
{
	struct fetch *f = r->state;
	uint64_t now;

	if (f->refreshed < f->refreshes)
		return;
	/* If the access rules have changed, let raftd check each partition. */
	if (!f->knows_idle)
		fetch_list_find_idle(&f->list,
		    f->has_ends && r->rules_version >= r->kafka->rules.wanted);
	f->knows_idle = true;
	for (;;) {
		if (read_due(r))
			return;
		now = process_now(&r->kafka->process);
		if (r->reads > 0 && wait_for_turn(r, now))
			return;
		if (r->reads > 0 || f->has_error || f->is_complete ||
		    f->bytes >= f->bytes_min || f->bytes >= f->bytes_max ||
		    now >= f->end_ns || (f->bytes > 0 && is_memory_short(r)))
			break;
		if (wait_for_more(r, now))
			return;
	}
	send_records(r);
}

void
fetch_refreshed(struct request *r)
{
	struct fetch *f = r->state;

	if (++f->refreshed == f->refreshes)
		timer_fire(f->timer);
}

/*
 * Called when the partition has new records: read it again.  If the client
 * waits for more than one byte, delay the read by PAUSE_MS, so that one read
 * returns more records.
 */
void
fetch_continue(struct waiter *w)
{
	struct request *r = w->request;
	struct fetch *f = r->state;
	const uint64_t now = process_now(&r->kafka->process);
	const uint64_t pause = PAUSE_MS * TIMER_MS;

	/* A busy producer must not postpone a response that is complete. */
	f->is_complete |= f->bytes >= f->bytes_min || now >= f->end_ns;
	if (f->is_complete)
		return;
	mark_due(fetch_list_part(&f->list, (struct fetch_entry *)w));
	if (f->is_delayed)
		return;
	if (f->bytes_min > 1 && now + pause < f->end_ns)
		f->is_delayed = set_timer(r, pause);
	if (!f->is_delayed)
		timer_fire(f->timer);
}

static void
fetch_end_wait(struct request *r)
{
	struct fetch *f = r->state;

	f->is_complete = true;
	request_continue(r);
}

static void
fetch_release(struct request *r)
{
	struct fetch *f = r->state;

	if (f == NULL)
		return;
	end_reads(r);
	for (uint32_t i = 0; i < r->parts; i++)
		part_records_release(&r->part[i]);
	for (unsigned i = 0; i < f->refreshes; i++)
		tails_cancel_refresh(&f->refresh[i]);
	fetch_list_release(&f->list);
	timer_free(f->timer);
	free(f->refresh);
	free(f);
}

const struct api_handler fetch_handler = {
    .start = fetch_start,
    .respond = fetch_respond,
    .release = fetch_release,
    .end_wait = fetch_end_wait,
};

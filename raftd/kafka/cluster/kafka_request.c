/*
 * kafka_request.c - requests of Kafka clients, and their responses.
 */
#include "raftd/kafka/cluster/kafka_request.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"

#define LENGTH_LEN 4
#define HEAD_LEN 8	  /* key, version and correlation ID */
#define CALL_HEAD_MAX 128 /* size of a call to raftd without its parameters */
#define PAUSE_MS 20

/* A call to raftd, or a delay. */
struct call {
	struct request *request;
	struct part *part;
	struct upstream *upstream;
	request_cb *cb;
	/* timer of a delay; a delay does not use `part`, `upstream` or `cb` */
	struct event *timer;
	LIST_ENTRY(call) link;
};

/* ---- creation and release ------------------------------------------------ */

static struct request *
request_new(struct request_queue *q)
{
	struct request *r = calloc(1, sizeof(*r));

	if (r == NULL)
		return NULL;
	r->kafka = kafka_of(q->conn->process);
	r->queue = q;
	mp_buf_init(&r->in);
	mp_buf_init(&r->out);
	return r;
}

static void
free_parts(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		mp_buf_release(&r->part[i].records);
	free(r->part);
	r->part = NULL;
	r->parts = 0;
}

static void
request_free(struct request *r)
{
	if (r->kafka->allowed_request == r)
		r->kafka->allowed_request = NULL;
	r->kafka->input_bytes -= r->in.len + r->unpacked_len;
	r->kafka->process.output_bytes -= r->output_counted;
	if (r->is_started && r->api->release != NULL)
		r->api->release(r);
	free_parts(r);
	free(r->transaction);
	mp_buf_release(&r->in);
	mp_buf_release(&r->out);
	free(r);
}

/*
 * Detach a request from its connection.  The request is freed as soon as it has
 * no pending calls to raftd.
 */
static void
detach_request(struct request *r)
{
	r->queue = NULL;
	if (r->calls == 0)
		request_free(r);
}

void
request_count_output(struct request *r, int64_t len)
{
	r->output_counted += (size_t)len;
	r->kafka->process.output_bytes += (size_t)len;
}

enum kafka_error
request_count_unpacked(struct request *r, size_t len)
{
	if (len > r->kafka->in_max - r->unpacked_len)
		return KAFKA_MESSAGE_TOO_LARGE;
	if (r->kafka->input_bytes + len > 2 * (size_t)REQUEST_INPUT_MAX)
		/* the client treats this error as temporary, and retries */
		return KAFKA_NOT_ENOUGH_REPLICAS;
	r->unpacked_len += len;
	r->kafka->input_bytes += len;
	return KAFKA_NONE;
}

/* ---- order of requests --------------------------------------------------- */

static const struct api *
find_api(int16_t key)
{
	for (const struct api *a = api_table; a->name != NULL; a++) {
		assert(a->needs != 0);
		if (a->key == key)
			return a;
	}
	return NULL;
}

/*
 * Start a request when the access rules are known.  In a new cluster, also wait
 * for the stream groups and their leaders, because not all clients retry.
 */
static void
start_api(struct request *r)
{
	if (r->api->needs != NEEDS_NOTHING && !rules_are_current(r->kafka)) {
		if (request_delay(r, PAUSE_MS))
			r->next = start_api;
		else
			request_reject(r);
	} else if ((!r->api->needs_no_cluster && !cluster_is_ready(r->kafka) &&
		       request_delay(r, PAUSE_MS)) ||
		   (r->api->names_group && coordinator_recheck(r)))
		r->next = start_api;
	else
		r->api->start(r);
}

static void
start_request(struct request *r)
{
	r->is_started = true;
	r->began_ns = process_now();
	/* respond() must not run before start_request() has returned */
	r->calls = 1;
	start_api(r);
	r->calls--;
	request_continue(r);
}

static void
start_requests(struct request_queue *q)
{
	bool is_free = true, only_overlapping = true;
	size_t unsent = q->conn->out.len;
	struct request *r;

	TAILQ_FOREACH (r, &q->open, entry) {
		/* Start no more requests while the client is not reading its
		 * responses. */
		if (q->conn->is_dead || unsent >= CONN_OUT_HIGH)
			break;
		if (!r->is_started &&
		    (is_free || (only_overlapping && r->api->overlaps)))
			start_request(r);
		if (r->is_done) {
			unsent += r->out.len;
			continue;
		}
		is_free = false;
		only_overlapping &= r->api->overlaps;
		/* A request that is looking up its partitions has not sent its
		 * appends yet.  Do not start the next request, because its
		 * appends could reach raftd first. */
		if (!r->is_started || !only_overlapping || r->next != NULL)
			break;
	}
}

void
request_continue(struct request *r)
{
	void (*next)(struct request *) = r->next;

	if (r->calls > 0 || r->is_done || r->queue == NULL)
		return;
	if (next != NULL) {
		r->next = NULL;
		r->calls++; /* as in start_request() */
		next(r);
		r->calls--;
		/* other requests may start now */
		conn_mark_dirty(r->queue->conn);
		request_continue(r);
	} else if (r->api->respond != NULL)
		r->api->respond(r);
}

void
request_respond(struct request *r)
{
	assert(!r->is_done);
	r->is_done = true;
	if (r->queue == NULL)
		return;
	request_count_output(r, (int64_t)r->out.len);
	if (r->out.failed || r->out.len > INT32_MAX - LENGTH_LEN)
		conn_abort(r->queue->conn);
	conn_mark_dirty(r->queue->conn); /* this also starts the next request */
}

void
request_reject(struct request *r)
{
	struct conn *c = r->queue != NULL ? r->queue->conn : NULL;

	r->is_done = r->is_silent = true;
	if (c != NULL && !c->discards_output)
		conn_abort(c);
	else if (c != NULL)
		conn_mark_dirty(c); /* later requests may still be valid */
}

/* ---- input --------------------------------------------------------------- */

static int
queue_open(struct conn *c)
{
	struct request_queue *q = calloc(1, sizeof(*q));

	if (q == NULL)
		return -ENOMEM;
	q->conn = c;
	TAILQ_INIT(&q->open);
	c->state = q;
	return 0;
}

struct mp_span
request_who(const struct request *r)
{
	return mp_span(r->queue->conn->who, strlen(r->queue->conn->who));
}

bool
request_is_compact(const struct request *r)
{
	return r->api->compact_from != 0 && r->version >= r->api->compact_from;
}

/*
 * Read the header.  Return false if the connection must be closed: the request
 * or its version is not supported, or this server has no replica.  For
 * ApiVersions, accept any version.
 */
static bool
read_header(struct request *r)
{
	int16_t key;

	r->reader =
	    kt_reader(mp_span(r->in.data + LENGTH_LEN, r->in.len - LENGTH_LEN));
	key = kt_i16(&r->reader);
	r->version = kt_i16(&r->reader);
	r->correlation = kt_i32(&r->reader);
	r->client = kt_text(&r->reader);
	r->api = find_api(key);
	if (r->api != NULL && request_is_compact(r)) {
		kt_skip_tags(&r->reader);
		kt_put_tags(&r->out);
	}
	return !cluster_has_no_replica(r->kafka) && !r->reader.is_bad &&
	       r->api != NULL && r->version >= 0 &&
	       (r->version <= r->api->version_max || key == 18);
}

/*
 * Return true if more input may be read from the connection.  Even at the
 * memory limit, one request is allowed to arrive in full.  Otherwise incomplete
 * requests could use up all memory, and no request could finish.
 */
static bool
may_read(const struct request_queue *q)
{
	struct kafka *k = kafka_of(q->conn->process);

	if (k->input_bytes < REQUEST_INPUT_MAX)
		return true;
	if (k->allowed_request == NULL && q->next != NULL &&
	    q->next->in_len > 0)
		k->allowed_request = q->next;
	return k->allowed_request != NULL && k->allowed_request == q->next;
}

static void
pause_if_full(struct request_queue *q)
{
	if (q->count >= REQUEST_QUEUE_MAX || q->bytes >= REQUEST_QUEUE_BYTES ||
	    !may_read(q))
		conn_pause(q->conn);
}

static bool
accept_request(struct request_queue *q)
{
	struct request *r = q->next;

	q->next = NULL;
	if (r->kafka->allowed_request == r)
		r->kafka->allowed_request = NULL;
	if (!read_header(r)) {
		request_free(r);
		return false;
	}
	TAILQ_INSERT_TAIL(&q->open, r, entry);
	q->count++;
	q->bytes += r->in.len;
	start_requests(q);
	return true;
}

/*
 * Return the number of bytes that are still missing from the request.  While
 * the length field is incomplete, count only that field.  Return 0 if the
 * length is invalid.
 */
static size_t
count_missing(struct request *r)
{
	struct kt_reader f;
	int32_t len;

	if (r->in_len == 0 && r->in.len < LENGTH_LEN)
		return LENGTH_LEN - r->in.len;
	if (r->in_len == 0) {
		f = kt_reader(mp_span(r->in.data, LENGTH_LEN));
		len = kt_i32(&f);
		if (len < HEAD_LEN || (size_t)len > r->kafka->in_max)
			return 0;
		r->in_len = LENGTH_LEN + (size_t)len;
	}
	return r->in_len - r->in.len;
}

static bool
read_requests(struct conn *c, const uint8_t *p, size_t len)
{
	struct request_queue *q = c->state;
	size_t n;

	while (len > 0 && !c->is_dead) {
		if (q->next == NULL)
			q->next = request_new(q);
		if (q->next == NULL)
			return false;
		n = count_missing(q->next);
		if (n == 0)
			return false;
		if (n > len)
			n = len;
		mp_put_raw(&q->next->in, p, n);
		if (q->next->in.failed)
			return false;
		q->next->kafka->input_bytes += n;
		p += n;
		len -= n;
		if (q->next->in.len == q->next->in_len && !accept_request(q))
			return false;
	}
	pause_if_full(q);
	return true;
}

/*
 * Process input.  After an invalid request, close the connection immediately.
 * Do not wait for outstanding responses, which may take a long time.
 */
static bool
queue_input(struct conn *c, const uint8_t *p, size_t len)
{
	if (!read_requests(c, p, len))
		conn_abort(c);
	return true;
}

/* ---- output -------------------------------------------------------------- */

static void
remove_request(struct request_queue *q, struct request *r)
{
	TAILQ_REMOVE(&q->open, r, entry);
	q->count--;
	q->bytes -= r->in.len;
}

static void
queue_output(struct conn *c)
{
	struct request_queue *q = c->state;
	struct request *r;

	while ((r = TAILQ_FIRST(&q->open)) != NULL && r->is_done &&
	       r->calls == 0 && c->out.len < CONN_OUT_HIGH) {
		if (!r->is_silent) {
			kt_put_i32(&c->out, (int32_t)(r->out.len + LENGTH_LEN));
			kt_put_i32(&c->out, r->correlation);
			mp_put_raw(&c->out, r->out.data, r->out.len);
		}
		remove_request(q, r);
		request_free(r);
	}
	if (c->is_paused && q->count < REQUEST_QUEUE_MAX / 2 &&
	    q->bytes < REQUEST_QUEUE_BYTES / 2 && may_read(q))
		conn_resume(c);
	start_requests(q);
}

/*
 * Return true if the connection has an incomplete request and the memory limit
 * for input has been reached.
 */
static bool
queue_has_partial_head(const struct conn *c)
{
	const struct request_queue *q = c->state;

	return q->next != NULL &&
	       kafka_of(c->process)->input_bytes >= REQUEST_INPUT_MAX;
}

static bool
queue_is_idle(const struct conn *c)
{
	const struct request_queue *q = c->state;

	return TAILQ_EMPTY(&q->open);
}

/*
 * Free the requests of a client that has disconnected, except for writes.
 * Writes must be executed anyway, because a producer with acks=0 may disconnect
 * right after sending its last batch.  Likewise, a consumer may disconnect
 * right after sending its last commit.
 */
static void
queue_on_disconnect(struct conn *c)
{
	struct request_queue *q = c->state;
	struct request *r, *next;

	if (q->next != NULL)
		request_free(q->next);
	q->next = NULL;
	for (r = TAILQ_FIRST(&q->open); r != NULL; r = next) {
		next = TAILQ_NEXT(r, entry);
		if (!r->api->changes) {
			remove_request(q, r);
			detach_request(r);
		}
	}
}

static void
queue_close(struct conn *c)
{
	struct request_queue *q = c->state;
	struct request *r;

	if (q->next != NULL)
		request_free(q->next);
	while ((r = TAILQ_FIRST(&q->open)) != NULL) {
		remove_request(q, r);
		detach_request(r);
	}
	free(q);
}

const struct conn_protocol request_protocol = {
    .open = queue_open,
    .input = queue_input,
    .output = queue_output,
    .has_partial_head = queue_has_partial_head,
    .is_idle = queue_is_idle,
    .on_disconnect = queue_on_disconnect,
    .close = queue_close,
};

/* ---- parts --------------------------------------------------------------- */

bool
part_reads_uncommitted(const struct part *p)
{
	return !p->request->reads_committed &&
	       cluster_has_transactions(p->request->kafka, p->group);
}

bool
part_is_valid(const struct part *p)
{
	return p->topic.len > 0 && p->topic.len <= PART_TOPIC_MAX &&
	       p->number >= 0 && p->number <= PART_NUMBER_MAX;
}

int
part_compare(const void *a, const void *b)
{
	const struct part *p = a, *q = b;
	size_t len = p->topic.len < q->topic.len ? p->topic.len : q->topic.len;
	int order = len == 0 ? 0 : memcmp(p->topic.p, q->topic.p, len);

	if (order == 0 && p->topic.len != q->topic.len)
		order = p->topic.len < q->topic.len ? -1 : 1;
	return order != 0 ? order
			  : (p->number > q->number) - (p->number < q->number);
}

struct part *
request_add_part(struct request *r)
{
	uint32_t room = r->parts_room == 0 ? 4 : r->parts_room * 2;
	struct part *p = r->part;

	if (r->parts == r->parts_room) {
		if (r->parts < REQUEST_PARTS_MAX)
			p = reallocarray(r->part, room, sizeof(*p));
		if (p == NULL || r->parts == REQUEST_PARTS_MAX) {
			request_reject(r);
			return NULL;
		}
		r->part = p;
		r->parts_room = room;
	}
	p = &r->part[r->parts++];
	*p = (struct part){.request = r,
	    .start = -1,
	    .end = -1,
	    .offset = -1,
	    .time = -1,
	    .stable = -1,
	    .written = -1};
	mp_buf_init(&p->records);
	return p;
}

bool
request_read_parts(struct request *r, size_t part_len_min,
    void (*read)(struct request *, struct part *))
{
	int32_t topics = field_count(r, 2 + 4), parts;
	struct mp_span topic;
	struct part *p;

	for (int32_t i = 0; i < topics && !r->reader.is_bad; i++) {
		topic = field_text(r);
		parts = field_count(r, part_len_min);
		for (int32_t j = 0; j < parts && !r->reader.is_bad; j++) {
			p = request_add_part(r);
			if (p == NULL)
				return false;
			p->topic_number = (uint32_t)i;
			p->topic = topic;
			p->number = kt_i32(&r->reader);
			if (read == NULL)
				continue;
			read(r, p);
			field_end(r);
		}
		field_end(r);
	}
	if (!r->reader.is_bad)
		return true;
	request_reject(r);
	return false;
}

bool
request_read_list(struct request *r, size_t element_len_min,
    void (*read)(struct request *, struct part *))
{
	struct part *p;

	for (int32_t n = field_count(r, element_len_min);
	     n > 0 && !r->reader.is_bad; n--) {
		p = request_add_part(r);
		if (p == NULL)
			return false;
		read(r, p);
	}
	return true;
}

void
request_put_throttle_time(struct request *r, int16_t since)
{
	if (r->version >= since)
		kt_put_i32(&r->out, 0);
}

/* Return the index after the last part of the topic that begins at `from`. */
static uint32_t
find_topic_end(const struct request *r, uint32_t from)
{
	uint32_t i = from + 1;

	while (i < r->parts &&
	       r->part[i].topic_number == r->part[from].topic_number)
		i++;
	return i;
}

void
request_put_parts(
    struct request *r, void (*put)(struct request *, const struct part *))
{
	uint32_t topics = 0, i, end;

	for (i = 0; i < r->parts; i = find_topic_end(r, i))
		topics++;
	field_put_count(r, &r->out, topics);
	for (i = 0; i < r->parts;) {
		end = find_topic_end(r, i);
		field_put_text(r, &r->out, r->part[i].topic);
		field_put_count(r, &r->out, end - i);
		for (; i < end; i++) {
			kt_put_i32(&r->out, r->part[i].number);
			put(r, &r->part[i]);
			field_put_end(r, &r->out);
		}
		field_put_end(r, &r->out);
	}
}

/* ---- calls to raftd ------------------------------------------------------ */

static void
call_cb(const struct client_reply *reply, void *ctx)
{
	struct call call = *(struct call *)ctx;
	struct request *r = call.request;

	LIST_REMOVE((struct call *)ctx, link);
	free(ctx);
	upstream_release(call.upstream);
	r->calls--;
	if (r->queue == NULL) {
		if (r->calls == 0)
			request_free(r);
		return;
	}
	/* cb() may start other calls; prevent respond() until it returns */
	r->calls++;
	if (call.part != NULL && reply->status != WIRE_OK)
		call.part->error = kafka_error_of(reply->error);
	call.cb(r, call.part, reply);
	r->calls--;
	if (r->is_done && r->calls == 0)
		conn_mark_dirty(r->queue->conn);
	request_continue(r);
}

size_t
request_call_len_max(const struct kafka *k)
{
	return k->process.value_len_max + WIRE_OVERHEAD_MAX - CALL_HEAD_MAX;
}

/*
 * Call raftd on behalf of the client `who`.  If `who` is NULL, use the identity
 * of this process.  Refuse oversized calls here, because raftd would close the
 * connection, which other clients share.
 */
static void
call_raftd(struct request *r, struct part *p, const char *who, uint32_t group,
    const char *method, struct mp_buf *params, unsigned flags,
    uint32_t timeout_ms, request_cb *cb)
{
	static const struct wire_error memory = {
	    .status = WIRE_BUSY, .message = "out of memory"};
	static const struct wire_error large = {
	    .status = WIRE_TOO_LARGE, .message = "too large"};
	bool fits = params->len <= request_call_len_max(r->kafka);
	const struct client_reply failed = {
	    .status = fits ? WIRE_BUSY : WIRE_TOO_LARGE,
	    .error = fits ? &memory : &large};
	struct call *c = malloc(sizeof(*c));
	struct upstream *u;
	char name[12];
	int ret = -ENOMEM;

	(void)snprintf(name, sizeof(name), "%u", group);
	u = upstream_get(&r->kafka->process, who, name);
	if (c != NULL && u != NULL && !params->failed && fits) {
		*c = (struct call){
		    .request = r, .part = p, .upstream = u, .cb = cb};
		ret = client_call(u->client, method,
		    mp_span(params->data, params->len), flags, timeout_ms,
		    call_cb, c);
	}
	mp_buf_release(params);
	if (ret == 0) {
		r->calls++;
		LIST_INSERT_HEAD(&r->kafka->calls, c, link);
		return;
	}
	free(c);
	upstream_release(u);
	if (p != NULL)
		p->error = kafka_error_of(failed.error);
	cb(r, p, &failed);
}

void
request_call(struct request *r, struct part *p, uint32_t group,
    const char *method, struct mp_buf *params, unsigned flags,
    uint32_t timeout_ms, request_cb *cb)
{
	call_raftd(r, p, r->queue->conn->who, group, method, params, flags,
	    timeout_ms, cb);
}

void
request_call_internal(struct request *r, struct part *p, uint32_t group,
    const char *method, struct mp_buf *params, unsigned flags, request_cb *cb)
{
	call_raftd(r, p, NULL, group, method, params, flags, REQUEST_MS, cb);
}

void
request_call_quick(struct request *r, uint32_t group, const char *method,
    struct mp_buf *params, request_cb *cb)
{
	call_raftd(r, NULL, NULL, group, method, params,
	    CLIENT_READ | CLIENT_ONCE, REQUEST_QUICK_MS, cb);
}

void
request_put_partition(struct mp_buf *b, const struct part *p, uint32_t count)
{
	mp_buf_init(b);
	mp_put_array(b, count);
	mp_put_strn(b, p->topic.p, p->topic.len);
	mp_put_u64(b, (uint64_t)p->number);
}

static void
delay_cb(evutil_socket_t fd, short what, void *arg)
{
	struct call *c = arg;
	struct request *r = c->request;

	(void)fd;
	(void)what;
	LIST_REMOVE(c, link);
	event_free(c->timer);
	free(c);
	r->calls--;
	if (r->queue == NULL && r->calls == 0)
		request_free(r);
	else
		request_continue(r);
}

bool
request_delay(struct request *r, uint32_t ms)
{
	const struct timeval tv = {ms / 1000, ms % 1000 * 1000};
	struct call *c = calloc(1, sizeof(*c));

	if (c != NULL)
		c->timer = evtimer_new(r->kafka->process.base, delay_cb, c);
	if (c == NULL || c->timer == NULL || event_add(c->timer, &tv) < 0) {
		if (c != NULL && c->timer != NULL)
			event_free(c->timer);
		free(c);
		return false;
	}
	c->request = r;
	r->calls++;
	LIST_INSERT_HEAD(&r->kafka->calls, c, link);
	return true;
}

bool
request_may_retry(const struct request *r, uint32_t limit_ms)
{
	const struct request *next = TAILQ_NEXT(r, entry);

	return (next == NULL || !next->is_started) &&
	       process_now() - r->began_ns < limit_ms * UINT64_C(1000000);
}

void
request_free_calls(struct kafka *k)
{
	struct request *r;
	struct call *c;

	while ((c = LIST_FIRST(&k->calls)) != NULL) {
		r = c->request;
		LIST_REMOVE(c, link);
		if (c->timer != NULL)
			event_free(c->timer);
		free(c);
		if (--r->calls == 0)
			request_free(r);
	}
}

/*
 * read_requests.c - read the requests of a connection, start their handlers,
 * and send the responses in order.
 *
 * Kafka's protocol cannot ask a client to leave.  A process that drains serves
 * its clients for a moment longer, and then discards new requests.  It ends a
 * connection after responding to all other requests.  A client then repeats
 * only requests that were not executed, so it writes no record twice.
 *
 * Kafka has no error that all clients retry for all requests.  So the requests
 * of a blocked client wait until its block or its connection ends.
 */
#include "raftd/kafka/read_requests.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#include "raftd/gateway_common/blocked_conns.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"
#include "raftd/kafka/api.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/coordinator/coordinator.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/login/sasl.h"
#include "raftd/kafka/send_away.h"

#define HEAD_LEN 8 /* key, version and correlation ID */
#define PAUSE_MS 20
/*
 * A long request is read into its own buffer, in pieces of these sizes.  A
 * shorter read could leave input of TLS behind.  The buffer grows to at most
 * ROOM_FACTOR times the bytes that have arrived.
 */
#define ROOM_LEN_MIN (32u << 10)
#define ROOM_LEN_MAX (256u << 10)
#define ROOM_FACTOR 32
/* A move to a higher lane costs a round trip, so a producer keeps its lane. */
#define LANE_KEEP_NS (10000 * TIMER_MS)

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

/*
 * Detach a request from its connection.  The request is freed as soon as it has
 * no pending calls to raftd.
 */
static void
detach_request(struct request *r)
{
	usage_end(r->queue->conn, &r->usage);
	r->queue = NULL;
	if (r->calls == 0)
		kafka_request_free(r);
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
	else {
		r->rules_version = r->kafka->rules.version;
		r->api->handler->start(r);
	}
}

static void
start_request(struct request *r)
{
	r->is_started = true;
	r->began_ns = process_now(&r->kafka->process);
	/* respond() must not run before start_request() has returned */
	r->calls = 1;
	start_api(r);
	r->calls--;
	request_continue(r);
}

/*
 * Choose the lane for a request, see upstream.h.  Return false if the request
 * must wait: appends in different lanes could reach the log in any order.
 */
static bool
take_lane(struct request_queue *q, bool is_free)
{
	const unsigned lane = upstream_choose_lane(q->conn->process, q->bytes);
	const uint64_t now = process_now(q->conn->process);

	if (is_free && (lane > q->lane || now - q->lane_ns > LANE_KEEP_NS))
		q->lane = lane;
	if (lane == q->lane)
		q->lane_ns = now;
	return lane <= q->lane;
}

static void
start_requests(struct request_queue *q)
{
	bool is_free = true, only_overlapping = true;
	size_t unsent = conn_output_len(q->conn);
	struct request *r;

	TAILQ_FOREACH (r, &q->open, entry) {
		/* Start no more requests while the client is not reading its
		 * responses. */
		if (q->conn->is_dead || unsent >= CONN_OUT_HIGH ||
		    conn_is_blocked(q->conn))
			break;
		if (!r->is_started &&
		    (is_free || (only_overlapping && r->api->overlaps)) &&
		    take_lane(q, is_free) && sasl_may_start(r))
			start_request(r);
		if (r->is_done) {
			unsent += request_response_len(r);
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

/*
 * Read the header.  Return false if the connection must be closed: the request
 * or its version is not supported, or the client must use another server.
 * For ApiVersions, accept any version.
 */
static bool
read_header(struct request *r)
{
	int16_t key;

	kt_put_i32(&r->out, 0); /* length, see move_response() */
	if (sasl_expects_raw(r->queue)) {
		r->api = find_api(SASL_AUTHENTICATE_KEY);
		r->version = SASL_RAW_VERSION;
		return true;
	}
	r->reader = kt_reader(mp_span(
	    r->in.data + REQUEST_LENGTH_LEN, r->in.len - REQUEST_LENGTH_LEN));
	key = kt_i16(&r->reader);
	r->version = kt_i16(&r->reader);
	r->correlation = kt_i32(&r->reader);
	r->client = kt_text(&r->reader);
	if (r->queue->conn->program[0] == '\0')
		load_set_program(r->queue->conn->program, r->client);
	kt_put_i32(&r->out, r->correlation);
	r->api = find_api(key);
	if (r->api != NULL && request_is_compact(r)) {
		kt_skip_tags(&r->reader);
		kt_put_tags(&r->out);
	}
	return !r->reader.is_bad && r->api != NULL && r->version >= 0 &&
	       (r->version <= r->api->version_max || key == 18) &&
	       !send_away_refuses(r);
}

static bool
has_memory(const struct conn *c)
{
	return usage_fits(
	    c, (struct usage_limit){USAGE_INPUT, 0,
		   kafka_of(c->process)->input_bytes + 1, REQUEST_INPUT_MAX});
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

	if (conn_is_blocked(q->conn))
		return false;
	if (has_memory(q->conn))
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
discards_requests(const struct process *d)
{
	return d->is_draining &&
	       process_now(d) - d->drain_ns >= PROCESS_REACTION_NS;
}

static bool
accept_request(struct request_queue *q)
{
	struct request *r = q->next;

	q->next = NULL;
	if (r->kafka->allowed_request == r)
		r->kafka->allowed_request = NULL;
	if (!read_header(r) || !sasl_accept_request(r)) {
		kafka_request_free(r);
		return false;
	}
	r->is_silent =
	    r->api->handler->is_silent != NULL && r->api->handler->is_silent(r);
	/* A client never repeats a request that has no response. */
	if (!r->is_silent && discards_requests(q->conn->process)) {
		kafka_request_free(r);
		return true;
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

	if (r->in_len == 0 && r->in.len < REQUEST_LENGTH_LEN)
		return REQUEST_LENGTH_LEN - r->in.len;
	if (r->in_len == 0) {
		f = kt_reader(mp_span(r->in.data, REQUEST_LENGTH_LEN));
		len = kt_i32(&f);
		if (len < (sasl_expects_raw(r->queue) ? 1 : HEAD_LEN) ||
		    (size_t)len > (sasl_is_pending(r->queue)
					  ? SASL_REQUEST_LEN_MAX
					  : r->kafka->in_max))
			return 0;
		r->in_len = REQUEST_LENGTH_LEN + (size_t)len;
	}
	return r->in_len - r->in.len;
}

static uint8_t *
queue_input_room(struct conn *c, size_t *len)
{
	const struct request_queue *q = c->state;
	struct request *r = q->next;
	size_t missing;

	if (r == NULL || r->in.len < ROOM_LEN_MIN ||
	    (missing = r->in_len - r->in.len) < ROOM_LEN_MIN)
		return NULL;
	*len = MIN(missing, ROOM_LEN_MAX);
	return mp_buf_reserve(
	    &r->in, r->in_len / ROOM_FACTOR <= r->in.len ? missing : *len);
}

/* Append received bytes, unless queue_input_room() has put them in place. */
static void
add_input(struct mp_buf *in, const uint8_t *p, size_t len)
{
	if (in->len > 0 && in->len < in->cap && p == in->data + in->len)
		in->len += len;
	else
		mp_put_raw(in, p, len);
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
		add_input(&q->next->in, p, n);
		if (q->next->in.failed)
			return false;
		q->next->kafka->input_bytes += n;
		usage_add(c, &q->next->usage, USAGE_INPUT, (int64_t)n);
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

/* Append a response to the output.  If possible, avoid copying a large one. */
static void
move_response(struct conn *c, struct request *r)
{
	kt_set_i32(&r->out, 0,
	    (int32_t)(request_response_len(r) - REQUEST_LENGTH_LEN));
	inserts_move(&c->inserts, &r->inserts, c->out.len);
	if (c->out.len > 0 || r->out.len <= c->out.cap) {
		mp_put_raw(&c->out, r->out.data, r->out.len);
		return;
	}
	mp_buf_release(&c->out);
	c->out = r->out;
	mp_buf_init(&r->out);
}

static void
queue_output(struct conn *c)
{
	struct request_queue *q = c->state;
	struct request *r;

	while ((r = TAILQ_FIRST(&q->open)) != NULL && r->is_done &&
	       r->calls == 0 && conn_output_len(c) < CONN_OUT_HIGH &&
	       sasl_may_respond(r)) {
		if (!r->is_silent) {
			move_response(c, r);
			q->responded_ns = process_now(c->process);
		}
		q->is_past_handshake |= !r->api->needs_no_cluster;
		remove_request(q, r);
		kafka_request_free(r);
	}
	if (c->is_paused && q->count < REQUEST_QUEUE_MAX / 2 &&
	    q->bytes < REQUEST_QUEUE_BYTES / 2 && may_read(q))
		conn_resume(c);
	start_requests(q);
}

/*
 * Return true if the connection has an incomplete request and the memory limit
 * for input has been reached, or if it is the client's turn to log in.
 */
static bool
queue_has_partial_head(const struct conn *c)
{
	const struct request_queue *q = c->state;

	if (sasl_is_pending(q) && TAILQ_EMPTY(&q->open))
		return true;
	return q->next != NULL && !has_memory(c);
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
		kafka_request_free(q->next);
	q->next = NULL;
	for (r = TAILQ_FIRST(&q->open); r != NULL; r = next) {
		next = TAILQ_NEXT(r, entry);
		if (!r->api->changes) {
			remove_request(q, r);
			detach_request(r);
		}
	}
}

/* End all waits.  Return true if the client still expects a response. */
static bool
end_waits(struct request_queue *q)
{
	bool owes_response = q->conn->out.len > 0;
	struct request *r;

	TAILQ_FOREACH (r, &q->open, entry) {
		owes_response |= !r->is_silent;
		if (r->is_started && !r->is_done && r->calls == 0 &&
		    r->next == NULL && r->api->handler->end_wait != NULL)
			r->api->handler->end_wait(r);
	}
	return owes_response;
}

/*
 * Pause between the last response and the end of the connection.  kafka-python
 * discards the responses that it reads together with the end.
 */
static bool
queue_drain(struct conn *c)
{
	struct request_queue *q = c->state;
	const uint64_t now = process_now(c->process);

	if (discards_requests(c->process) && !q->is_output_ended) {
		if (end_waits(q))
			q->responded_ns = now;
		q->is_output_ended =
		    now - q->responded_ns >= PROCESS_REACTION_NS;
		if (q->is_output_ended)
			conn_end_output(c);
	}
	return TAILQ_EMPTY(&q->open) && q->next == NULL;
}

static void
queue_close(struct conn *c)
{
	struct request_queue *q = c->state;
	struct request *r;

	if (q->next != NULL)
		kafka_request_free(q->next);
	while ((r = TAILQ_FIRST(&q->open)) != NULL) {
		remove_request(q, r);
		detach_request(r);
	}
	free(q->refused);
	sasl_release(q);
	free(q);
}

const struct conn_protocol request_protocol = {
    .open = queue_open,
    .input = queue_input,
    .input_room = queue_input_room,
    .output = queue_output,
    .has_partial_head = queue_has_partial_head,
    .is_idle = queue_is_idle,
    .on_disconnect = queue_on_disconnect,
    .drain = queue_drain,
    .close = queue_close,
};

/*
 * kafka_request.c - requests of Kafka clients, and their responses.
 */
#include "raftd/kafka/cluster/kafka_request.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/guard.h"
#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/upstream.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/kafka.h"

#define CALL_HEAD_MAX 128 /* size of a call to raftd without its parameters */
/*
 * Reads of records wait at PROCESS_OUTPUT_MAX (read_queue.h).  Other responses
 * have no size in advance.  Beyond this total, large ones are not sent.
 */
#define UNSENT_MAX (2 * (size_t)PROCESS_OUTPUT_MAX)
#define SMALL_RESPONSE_LEN (16u << 10)
#define LARGE_RESPONSE_LEN (16u << 20)

/* A call to raftd, or a delay. */
struct call {
	struct request *request;
	struct part *part;
	struct upstream *upstream;
	request_cb *cb;
	bool is_checked; /* see request_call_checked() */
	bool is_waiter;	 /* see request_wait() */
	void *append;	 /* for upstream_abandon(), or NULL */
	/* timer of a delay; a delay does not use `part`, `upstream` or `cb` */
	struct timer *timer;
	LIST_ENTRY(call) link, waiter;
};

struct request_copy {
	struct request_copy *next;
	uint8_t data[];
};

/* ---- memory -------------------------------------------------------------- */

/* Count memory that the request needs in addition to its own bytes. */
static void
count_derived(struct request *r, size_t len)
{
	r->derived_len += len;
	r->kafka->input_bytes += len;
	usage_add(request_conn(r), &r->usage, USAGE_INPUT, (int64_t)len);
}

struct mp_span
request_copy(struct request *r, struct mp_span s)
{
	struct request_copy *c = malloc(sizeof(*c) + s.len);

	if (c == NULL)
		return mp_span(NULL, 0);
	memcpy(c->data, s.p, s.len);
	c->next = r->copies;
	r->copies = c;
	count_derived(r, sizeof(*c) + s.len);
	return mp_span(c->data, s.len);
}

static void
free_copies(struct request *r)
{
	struct request_copy *c;

	while ((c = r->copies) != NULL) {
		r->copies = c->next;
		free(c);
	}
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

struct conn *
request_conn(const struct request *r)
{
	return r->queue != NULL ? r->queue->conn : NULL;
}

void
kafka_request_free(struct request *r)
{
	if (r->kafka->allowed_request == r)
		r->kafka->allowed_request = NULL;
	r->kafka->input_bytes -= r->in.len + r->derived_len;
	r->kafka->process.output_bytes -= r->output_counted;
	if (r->is_started && r->api->handler->release != NULL)
		r->api->handler->release(r);
	usage_end(request_conn(r), &r->usage);
	free_parts(r);
	free_copies(r);
	free(r->transaction);
	mp_buf_release(&r->in);
	mp_buf_release(&r->out);
	inserts_release(&r->inserts);
	free(r);
}

void
request_count_output(struct request *r, int64_t len)
{
	r->output_counted += (size_t)len;
	r->kafka->process.output_bytes += (size_t)len;
	usage_add(request_conn(r), &r->usage, USAGE_OUTPUT, len);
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
	count_derived(r, len);
	return KAFKA_NONE;
}

/* ---- progress and response ----------------------------------------------- */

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
	} else if (r->api->handler->respond != NULL)
		r->api->handler->respond(r);
}

void
request_respond(struct request *r)
{
	const size_t len = request_response_len(r);

	assert(!r->is_done);
	r->is_done = true;
	if (r->queue == NULL)
		return;
	request_count_output(r, (int64_t)len);
	if (r->out.failed || len > INT32_MAX ||
	    (len > SMALL_RESPONSE_LEN &&
		r->kafka->process.output_bytes > UNSENT_MAX))
		conn_abort(r->queue->conn);
	conn_mark_dirty(r->queue->conn); /* this also starts the next request */
}

void
request_reject(struct request *r)
{
	struct conn *c = request_conn(r);

	r->is_done = r->is_silent = true;
	if (c != NULL && !c->discards_output)
		conn_abort(c);
	else if (c != NULL)
		conn_mark_dirty(c); /* later requests may still be valid */
}

bool
request_is_abandoned(const struct request *r)
{
	return r->queue->conn->discards_output;
}

struct mp_span
request_who(const struct request *r)
{
	const char *who = r->queue->conn->who;

	return mp_span(who, strlen(who));
}

/* ---- parts --------------------------------------------------------------- */

uint64_t
part_read_id(const struct part *p)
{
	return p->uuid != NULL ? p->topic_id : 0;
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
		count_derived(r, (room - r->parts_room) * sizeof(*p));
		r->part = p;
		r->parts_room = room;
	}
	p = &r->part[r->parts++];
	*p = (struct part){.request = r,
	    .start = -1,
	    .end = -1,
	    .offset = -1,
	    .time = -1,
	    .committed_epoch = -1,
	    .stable = -1,
	    .written = -1};
	mp_buf_init(&p->records);
	return p;
}

bool
request_reserve_parts(struct request *r, uint32_t count)
{
	assert(r->part == NULL);
	r->part = reallocarray(NULL, count, sizeof(*r->part));
	r->parts_room = r->part != NULL ? count : 0;
	count_derived(r, r->parts_room * sizeof(*r->part));
	return r->part != NULL;
}

bool
request_read_parts(struct request *r, size_t part_len_min,
    void (*read)(struct request *, struct part *))
{
	int32_t topics = field_count(r, 2 + 4), parts;
	struct mp_span topic = {NULL, 0};
	const uint8_t *uuid = NULL;
	struct part *p;

	for (int32_t i = 0; i < topics && !r->reader.is_bad; i++) {
		if (request_has_uuids(r))
			uuid = kt_uuid(&r->reader);
		else
			topic = field_text(r);
		parts = field_count(r, part_len_min);
		for (int32_t j = 0; j < parts && !r->reader.is_bad; j++) {
			p = request_add_part(r);
			if (p == NULL)
				return false;
			p->topic_number = (uint32_t)i;
			p->topic = topic;
			p->uuid = uuid;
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
		if (r->part[i].uuid != NULL)
			mp_put_raw(&r->out, r->part[i].uuid, KT_UUID_LEN);
		else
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
			kafka_request_free(r);
		return;
	}
	/* cb() may start other calls; prevent respond() until it returns */
	r->calls++;
	if (call.part != NULL && reply->status != WIRE_OK)
		call.part->error = kafka_error_of(reply->error);
	if (reply->status == WIRE_CONDITION &&
	    (call.is_checked || reply->error->reason == WIRE_REASON_GUARD)) {
		if (reply->error->reason != WIRE_REASON_GUARD)
			rules_expire(&r->kafka->rules, r->rules_version);
		/* An earlier attempt may have been accepted. */
		if (call.part != NULL)
			call.part->error = KAFKA_REQUEST_TIMED_OUT;
	}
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
	const bool is_append = strcmp(method, "stream.append") == 0;
	const bool lends = is_append && p != NULL && p->lent_at != 0;
	/* The caller has checked a batch against batch_limit.h. */
	bool fits = params->len <= request_call_len_max(r->kafka) || is_append;
	const struct wire_error *why = fits ? &memory : &large;
	const struct client_reply failed = {
	    .status = why->status, .error = why};
	struct call *c = malloc(sizeof(*c));
	struct caller *caller = NULL;
	struct upstream *u;
	char name[12];
	int ret = -ENOMEM;

	(void)snprintf(name, sizeof(name), "%u", group);
	u = upstream_get(&r->kafka->process, who != NULL ? who : WIRE_SERVER,
	    who != NULL ? r->queue->conn->upstream->from : "", name);
	if (u != NULL)
		caller = upstream_lane(u, is_append ? r->queue->lane : 0);
	if (c != NULL && caller != NULL && !params->failed && fits) {
		const struct upstream_call call = {.method = method,
		    .params = mp_span(params->data, params->len),
		    .flags = flags,
		    .timeout_ms = timeout_ms,
		    .cb = call_cb,
		    .ctx = c,
		    .handle = is_append ? &c->append : NULL,
		    .lent = lends ? p->data : mp_span(NULL, 0),
		    .lent_at = lends ? p->lent_at : 0};

		*c = (struct call){.request = r,
		    .part = p,
		    .upstream = u,
		    .cb = cb,
		    .is_checked =
			who != NULL && strncmp(who, WIRE_SERVER_CHECKED,
					   strlen(WIRE_SERVER_CHECKED)) == 0};
		ret = caller_send(caller, &call);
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

/* Turn the parameters of a `txn` into those of a guarded request. */
static void
add_guard(struct mp_buf *params, uint64_t table_rev)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_str(&b, "txn");
	mp_put_raw(&b, params->data, params->len);
	guard_put(&b, &(struct guard){.has_auth = true, .auth = table_rev});
	b.failed |= params->failed;
	mp_buf_release(params);
	*params = b;
}

void
request_call_checked(
    struct request *r, struct part *p, struct mp_buf *params, request_cb *cb)
{
	const bool has_login = r->queue->conn->has_login;
	char who[sizeof(WIRE_SERVER_CHECKED) + 20];

	/* A closed connection may have lost its user with the current copy.
	 * Revision 0 means that there are no users, so its guard fails. */
	if (has_login)
		add_guard(params,
		    r->queue->conn->is_dead ? 0 : r->kafka->users.table_rev);
	(void)snprintf(who, sizeof(who), WIRE_SERVER_CHECKED "%llu",
	    (unsigned long long)r->rules_version);
	call_raftd(r, p, r->rules_version != 0 ? who : WIRE_SERVER, 1,
	    has_login ? GUARD_METHOD : "txn", params, 0, REQUEST_MS, cb);
}

void
request_call_quick(struct request *r, uint32_t group, const char *method,
    struct mp_buf *params, request_cb *cb)
{
	call_raftd(r, NULL, NULL, group, method, params,
	    CLIENT_READ | CLIENT_ONCE, REQUEST_QUICK_MS, cb);
}

void
request_put_options(struct mp_buf *b, const struct part *p, uint32_t more)
{
	mp_put_map(b, 1 + more);
	mp_put_kv_u64(b, "topic_id", p->topic_id);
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
free_call(struct call *c)
{
	LIST_REMOVE(c, link);
	if (c->is_waiter)
		LIST_REMOVE(c, waiter);
	timer_free(c->timer);
	free(c);
}

static void
delay_cb(void *arg)
{
	struct call *c = arg;
	struct request *r = c->request;

	free_call(c);
	r->calls--;
	if (r->queue == NULL && r->calls == 0)
		kafka_request_free(r);
	else
		request_continue(r);
}

bool
request_wait(struct request *r, struct request_waiters *list, uint32_t ms)
{
	struct call *c = calloc(1, sizeof(*c));

	if (c != NULL)
		c->timer = timer_new(&r->kafka->process, delay_cb, c);
	if (c == NULL || c->timer == NULL ||
	    !timer_start(c->timer, ms * TIMER_MS)) {
		if (c != NULL)
			timer_free(c->timer);
		free(c);
		return false;
	}
	c->request = r;
	r->calls++;
	LIST_INSERT_HEAD(&r->kafka->calls, c, link);
	c->is_waiter = list != NULL;
	if (c->is_waiter)
		LIST_INSERT_HEAD(list, c, waiter);
	return true;
}

bool
request_delay(struct request *r, uint32_t ms)
{
	return request_wait(r, NULL, ms);
}

void
request_wake(struct request_waiters *list)
{
	struct call *c;

	LIST_FOREACH (c, list, waiter)
		timer_fire(c->timer);
}

void
request_yield(struct request *r, void (*next)(struct request *))
{
	if (request_delay(r, 0))
		r->next = next;
	else
		request_reject(r);
}

bool
request_is_exhausted(const struct request *r)
{
	return r->out.len + r->output_counted > LARGE_RESPONSE_LEN ||
	       !request_is_younger(r, REQUEST_MS);
}

bool
request_is_followed(const struct request *r)
{
	const struct request *next = TAILQ_NEXT(r, entry);

	return next != NULL && next->is_started;
}

bool
request_is_younger(const struct request *r, uint32_t limit_ms)
{
	return process_now(&r->kafka->process) - r->began_ns <
	       limit_ms * UINT64_C(1000000);
}

bool
request_may_retry(const struct request *r, uint32_t limit_ms)
{
	return !request_is_followed(r) && request_is_younger(r, limit_ms);
}

/* The connection may be closed by now, and its upstream may lack an address. */
static bool
is_blocked_call(const struct call *c)
{
	const struct conn *conn = request_conn(c->request);
	const struct upstream *u = c->upstream;

	return (conn != NULL && conn_find_block(conn) != NULL) ||
	       (strcmp(u->who, WIRE_SERVER) != 0 &&
		   blocks_find(&u->process->blocks, u->who, u->from) != NULL);
}

void
request_abandon_blocked(struct process *d)
{
	struct call *c;

	/* The list begins with the newest call, so no partition gets a gap. */
	LIST_FOREACH (c, &kafka_of(d)->calls, link) {
		if (c->append == NULL || !is_blocked_call(c))
			continue;
		upstream_abandon(d, c->append, true);
		c->append = NULL;
	}
}

void
request_free_calls(struct kafka *k)
{
	struct request *r;
	struct call *c;

	while ((c = LIST_FIRST(&k->calls)) != NULL) {
		r = c->request;
		free_call(c);
		if (--r->calls == 0)
			kafka_request_free(r);
	}
}

/*
 * socket_io.c - read from and write to the sockets of clients.
 */
#include "raftd/server/clients/socket_io.h"

#include <errno.h>
#include <event2/event.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/clients/backpressure.h"
#include "raftd/server/clients/blocked_clients.h"
#include "raftd/server/clients/connections/connection.h"
#include "raftd/server/clients/handle_request.h"
#include "raftd/server/clients/log_requests.h"
#include "raftd/server/clients/refuse_excess.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/output_queue.h"
#include "raftd/server/os/traffic.h"

/* ---- reading: the shared buffer ---------------------------------------- */

static void
borrow_buffer(struct conn *c)
{
	struct frame_reader *r = &c->reader, *shared = &c->service->shared;
	size_t len = r->end - r->start;

	if (len > SERVICE_STASH_MAX || shared->cap < SERVICE_STASH_MAX)
		return;
	if (len > 0)
		memcpy(shared->data, r->data + r->start, len);
	free(r->data);
	r->data = shared->data;
	r->cap = shared->cap;
	r->start = 0;
	r->end = len;
	shared->data = NULL;
	shared->cap = 0;
}

/*
 * Give the shared read buffer back to the service.  If the buffer contains a
 * short incomplete message, copy the message out first.  If the incomplete
 * message is long, let the connection keep the buffer.
 */
static void
return_buffer(struct conn *c)
{
	struct frame_reader *r = &c->reader, *shared = &c->service->shared;
	size_t len = r->end - r->start;
	uint8_t *stash = NULL;

	if (shared->data != NULL || r->cap <= SERVICE_STASH_MAX ||
	    len > SERVICE_STASH_MAX)
		return;
	if (len > 0) {
		stash = malloc(len);
		if (stash == NULL)
			return;
		memcpy(stash, r->data + r->start, len);
	}
	shared->data = r->data;
	shared->cap = r->cap;
	r->data = stash;
	r->cap = r->end = len;
	r->start = 0;
}

/*
 * Update the total size of all input buffers after the buffer of a connection
 * has changed.
 */
static void
count_input(struct conn *c)
{
	struct service *s = c->service;

	if (c->held > 0)
		TAILQ_REMOVE(&s->holding, c, holding);
	s->input_bytes += c->reader.cap - c->held;
	c->held = c->reader.cap;
	if (c->held > 0)
		TAILQ_INSERT_TAIL(&s->holding, c, holding);
}

void
conn_limit_input(struct conn *c)
{
	struct service *s = c->service;
	struct conn *idle;

	count_input(c);
	while (s->input_bytes > s->opt.input_bytes_max &&
	       (idle = TAILQ_FIRST(&s->holding)) != NULL) {
		/* After a long message, the buffer can be large but empty. */
		if (idle->state == CONN_OPEN &&
		    idle->reader.end > idle->reader.start) {
			conn_send_error(idle,
			    conn_get_partial_msgid(&idle->reader), WIRE_BUSY,
			    "too many clients with incomplete messages");
			conn_stop_reading(idle);
		}
		frame_reader_release(&idle->reader);
		frame_reader_lenient(&idle->reader);
		count_input(idle);
	}
}

/* Only a Unix socket tells a close from a half-close. */
static bool
may_read(const struct conn *c)
{
	struct pollfd p = {.fd = c->fd};

	return poll(&p, 1, 0) <= 0 || (p.revents & POLLHUP) == 0;
}

static void
handle_read_end(struct conn *c, int err)
{
	/* Nothing else would keep the connection for its notifications. */
	if (err == 0 && c->has_notified &&
	    host_client_waits(c->service->host, c->id)) {
		conn_pause(c, PAUSE_CONN_END);
		return;
	}
	if (err == 0 && (c->requests > 0 || c->out.bytes > 0)) {
		/* Send the remaining answers, because the client may still be
		 * reading, as in `printf ... | nc -N`. */
		c->state = CONN_ENDED;
		(void)event_del(&c->read_ev);
		conn_mark_dirty(c);
		if (boot_ns() - c->input_ns > WIRE_HALF_CLOSE_NS)
			host_client_gave_up(c->service->host, c->id);
		host_client_ended(c->service->host, c->id, may_read(c));
		return;
	}
	conn_kill(c);
}

static void
discard_input(struct conn *c)
{
	uint8_t junk[16384]; /* not decrypted */
	ssize_t n = read(c->fd, junk, sizeof(junk));

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n > 0 && (size_t)n < c->linger_bytes)
		c->linger_bytes -= (size_t)n;
	else
		conn_kill(c);
}

/* Read once, and handle the messages.  Return true if there were bytes. */
static bool
read_input(struct conn *c)
{
	uint8_t *p;
	size_t room;
	ssize_t n;

	if (c->state != CONN_OPEN || backpressure_pause(c))
		return false;
	borrow_buffer(c);
	p = frame_room(&c->reader, &room);
	if (p == NULL) {
		conn_kill(c);
		return false;
	}
	n = c->tls != NULL ? tls_read(c->tls, p, room) : read(c->fd, p, room);
	if (n > 0) {
		c->input_ns = boot_ns();
		traffic_add(0, (size_t)n);
		frame_filled(&c->reader, (size_t)n);
		conn_read_frames(c);
		blocked_pause(c);
	} else if (n == 0)
		handle_read_end(c, 0);
	else if (errno != EAGAIN && errno != EINTR)
		handle_read_end(c, -errno);
	return_buffer(c);
	conn_limit_input(c);
	return n > 0;
}

void
conn_read_cb(evutil_socket_t, short, void *arg)
{
	struct conn *c = arg;
	const struct service *s = c->service;
	const uint64_t before = s->stat.requests;
	unsigned reads = 0;

	if (c->state == CONN_LINGER) {
		discard_input(c);
		return;
	}
	while (read_input(c) && c->pause == 0 &&
	       excess_may_read_on(c, ++reads, s->stat.requests - before))
		;
}

/* ---- writing ----------------------------------------------------------- */

static void
start_linger(struct conn *c)
{
	if (c->tls != NULL ? !tls_end_output(c->tls)
			   : shutdown(c->fd, SHUT_WR) < 0) {
		conn_kill(c);
		return;
	}
	c->state = CONN_LINGER;
	c->linger_ns = boot_ns() + SERVICE_LINGER_NS;
	c->linger_bytes = SERVICE_LINGER_BYTES;
	TAILQ_INSERT_TAIL(&c->service->linger, c, linger);
	frame_reader_release(&c->reader);
	conn_limit_input(c);
	if (event_add(&c->read_ev, NULL) < 0)
		conn_kill(c);
}

/*
 * Report the timing of each answered request.  Log the slow requests.  If the
 * client has asked for timings, send it the notification
 * [2, "explain", [msgid, {...}]].
 *
 * `sent_ns` is a timestamp taken just before the last write(2).  A timestamp
 * taken afterwards would be too late, because the kernel may run the client
 * before write(2) returns.
 */
static void
explain_answers(struct conn *c, uint64_t sent_ns)
{
	struct mp_buf b;
	struct answer_times *u;

	mp_buf_init(&b);
	STAILQ_FOREACH (u, &c->times, link) {
		request_times_add(&u->spent, TIME_ANSWERING,
		    host_identity(c->service->host)->id,
		    sent_ns > u->spent.done_ns ? sent_ns - u->spent.done_ns
					       : 0);
		if (u->spent.is_slow)
			log_slow_request(c, &u->spent);
		if (!c->explains)
			continue;
		frame_put_notify(&b, "explain");
		mp_put_array(&b, 2);
		mp_put_u64(&b, u->msgid);
		request_times_put(&b, &u->spent);
	}
	conn_free_times(c);
	if (!b.failed)
		outq_copy(&c->out, b.data, b.len);
	mp_buf_release(&b);
}

static void
conn_flush(struct conn *c)
{
	uint64_t sent_ns = STAILQ_EMPTY(&c->times) ? 0 : boot_ns();
	size_t before = c->out.bytes;
	int ret;

	ret = outq_flush(&c->out, c->fd, c->tls);
	if (ret == 0 && !STAILQ_EMPTY(&c->times)) {
		explain_answers(c, sent_ns);
		ret = outq_flush(&c->out, c->fd, c->tls);
	}
	c->service->output_bytes += c->out.bytes - before;
	if (ret < 0) {
		conn_kill(c);
		return;
	}
	if (ret > 0) {
		if (!c->is_writing && event_add(&c->write_ev, NULL) == 0)
			c->is_writing = true;
		return;
	}
	if (c->is_writing) {
		(void)event_del(&c->write_ev);
		c->is_writing = false;
	}
	if (c->state == CONN_REFUSED)
		start_linger(c);
	else if (c->state == CONN_ENDED && c->requests == 0)
		conn_kill(c);
}

void
conn_write_cb(evutil_socket_t fd, short what, void *arg)
{
	struct conn *c = arg;

	(void)fd;
	(void)what;
	conn_mark_dirty(c);
}

/*
 * Resume reading from the connections that no longer need to be paused.
 */
static void
resume_paused(struct service *s)
{
	struct conn *c, *next;
	bool flooded, refuses;

	if (TAILQ_EMPTY(&s->paused))
		return;
	flooded = host_is_stalled(s->host);
	if (host_pause(s->host) != 0 && !flooded)
		return;
	for (c = TAILQ_FIRST(&s->paused); c != NULL; c = next) {
		next = TAILQ_NEXT(c, paused);
		refuses = flooded || s->turn_ns < c->impatient_until_ns;
		if (refuses || !backpressure_lacks_room(c))
			c->pause &= ~(unsigned)PAUSE_CONN_HOST;
		/* Resume only when the open requests have dropped to half the
		 * limit.  Otherwise the connection would pause after each
		 * request. */
		if (c->requests <= s->opt.requests_max / 2 || refuses)
			c->pause &= ~(unsigned)PAUSE_CONN_REQUESTS;
		if (c->out.bytes <= s->opt.output_bytes_max / 32)
			c->pause &= ~(unsigned)PAUSE_CONN_OUTPUT;
		if ((c->pause & PAUSE_CONN_END) != 0 &&
		    !host_client_waits(s->host, c->id))
			c->pause &= ~(unsigned)PAUSE_CONN_END;
		if ((c->pause & PAUSE_CONN_RULES) != 0 &&
		    !conn_may_await_rules(c))
			c->pause &= ~(unsigned)PAUSE_CONN_RULES;
		if (c->pause != 0)
			continue;
		/* The end of its input may have arrived during the pause. */
		c->input_ns = boot_ns();
		TAILQ_REMOVE(&s->paused, c, paused);
		c->is_paused = false;
		if (c->state != CONN_OPEN)
			continue;
		/* conn_read_frames() can pause the connection again. */
		conn_read_frames(c);
		return_buffer(c);
		conn_limit_input(c);
		if (c->state == CONN_OPEN && c->pause == 0 &&
		    event_add(&c->read_ev, NULL) < 0)
			conn_kill(c);
		if (host_pause(s->host) != 0 && !flooded)
			return;
	}
}

/*
 * Write the output of all connections in the list `dirty`.  Connections that
 * are added meanwhile wait for the next call.
 */
static void
flush_dirty(struct service *s)
{
	struct conn *c, *last = TAILQ_LAST(&s->dirty, conn_list);
	bool more = last != NULL;

	while (more) {
		c = TAILQ_FIRST(&s->dirty);
		more = c != last;
		TAILQ_REMOVE(&s->dirty, c, dirty);
		c->is_dirty = false;
		if (c->state != CONN_DEAD)
			conn_flush(c);
		if (c->state == CONN_DEAD)
			conn_free(c);
	}
}

void
service_flush(struct service *s)
{
	log_wait();
	/* Test the list before the call, because service_flush() runs several
	 * times in a turn and the list is usually empty. */
	if (!TAILQ_EMPTY(&s->dirty))
		flush_dirty(s);
	resume_paused(s);
	log_wait();
	/* Some of the requests that were just read may already have answers. */
	if (!TAILQ_EMPTY(&s->dirty))
		flush_dirty(s);
}

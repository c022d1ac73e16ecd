/*
 * worker.c - the thread that runs handshakes and lets connections linger.
 *
 * The steps of handshakes take milliseconds, so the addresses of the peers take
 * turns.  Thousands of clients that reconnect thus delay no other machine.
 *
 * Closing a socket with unread input resets the connection, which destroys the
 * output that has not arrived yet.  A lingering connection has ended its
 * output, and discards input until the peer closes, too.
 */
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/base/thread.h"
#include "raftctl/lib/tls/internal.h"

/* Lingering connections use the descriptors that a server keeps in reserve. */
#define LINGERING_MAX 32
#define DISCARD_LEN 16384

/* ---- moving connections between the threads ------------------------------ */

static void
wake(const struct event *ev)
{
	(void)eventfd_write(event_get_fd(ev), 1);
}

static void
put(struct tls_conn *c, struct tls_conns *list, const struct event *receiver)
{
	struct tls *t = c->tls;
	bool was_empty;

	(void)pthread_mutex_lock(&t->lock);
	was_empty = TAILQ_EMPTY(list);
	TAILQ_INSERT_TAIL(list, c, link);
	(void)pthread_mutex_unlock(&t->lock);
	if (was_empty)
		wake(receiver);
}

static struct tls_conn *
take(struct tls *t, struct tls_conns *list)
{
	struct tls_conn *c;

	(void)pthread_mutex_lock(&t->lock);
	c = TAILQ_FIRST(list);
	if (c != NULL)
		TAILQ_REMOVE(list, c, link);
	(void)pthread_mutex_unlock(&t->lock);
	return c;
}

void
worker_submit(struct tls_conn *c, void (*begin)(struct tls_conn *))
{
	c->begin = begin;
	put(c, &c->tls->submitted, &c->tls->on_wake);
}

/* Make the thread forget a connection. */
static void
let_go(struct tls_conn *c)
{
	(void)event_del(&c->ready);
	(void)event_del(&c->limit);
	TAILQ_REMOVE(&c->tls->held, c, link);
}

static bool
set_limit(struct tls_conn *c, unsigned seconds, event_callback_fn cb)
{
	return evtimer_assign(&c->limit, c->tls->base, cb, c) == 0 &&
	       event_loop_set_timer(&c->limit, seconds * 1000ULL) == 0;
}

static bool
wait_for(struct tls_conn *c, short what, event_callback_fn cb)
{
	return event_assign(&c->ready, c->tls->base, c->fd, what, cb, c) == 0 &&
	       event_add(&c->ready, NULL) == 0;
}

/* ---- the end of a connection --------------------------------------------- */

static void
linger_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct tls_conn *c = ctx;
	uint8_t junk[DISCARD_LEN];

	if (what == EV_READ && recv(fd, junk, sizeof(junk), 0) > 0)
		return;
	(void)__atomic_sub_fetch(&c->tls->lingering, 1, __ATOMIC_RELAXED);
	let_go(c);
	handshake_free(c);
}

static void
begin_lingering(struct tls_conn *c)
{
	if (!set_limit(c, TLS_LINGER_S, linger_cb) ||
	    !wait_for(c, EV_READ | EV_PERSIST, linger_cb))
		linger_cb(-1, EV_TIMEOUT, c);
}

/* Return true if the caller wants the peer to see a reset. */
static bool
resets(int fd)
{
	struct linger linger;
	socklen_t len = sizeof(linger);

	return getsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, &len) == 0 &&
	       linger.l_onoff != 0;
}

/* End the output, and return true if the connection must linger. */
static bool
end_output(struct tls_conn *c)
{
	unsigned *lingering = &c->tls->lingering;

	if (c->step == TLS_PASSED || resets(c->fd))
		return false;
	if (!transfer_end_output(c))
		(void)shutdown(c->fd, SHUT_WR);
	if (!c->tls->is_started || c->has_ended ||
	    __atomic_load_n(lingering, __ATOMIC_RELAXED) >= LINGERING_MAX)
		return false;
	(void)__atomic_add_fetch(lingering, 1, __ATOMIC_RELAXED);
	return true;
}

void
worker_finish(struct tls_conn *c)
{
	if (end_output(c) && !c->tls->is_stopping) {
		begin_lingering(c);
		return;
	}
	let_go(c);
	handshake_free(c);
}

void
worker_close(struct tls_conn *c)
{
	if (c->is_away) {
		/* Make the handshake fail, so that return_cb() gets it back. */
		c->is_abandoned = true;
		(void)shutdown(c->fd, SHUT_RDWR);
	} else if (end_output(c)) {
		worker_submit(c, begin_lingering);
	} else {
		handshake_free(c);
	}
}

/* ---- handshakes ---------------------------------------------------------- */

static void
return_handshake(struct tls_conn *c, enum tls_step step)
{
	c->step = step;
	let_go(c);
	put(c, &c->tls->returned, &c->tls->on_return);
}

static void ready_cb(evutil_socket_t, short what, void *ctx);

static void
run_step(struct tls_conn *c)
{
	struct pollfd peer = {.fd = c->fd, .events = POLLRDHUP};
	enum tls_step step;

	/* Sign nothing for a client that has left while it waited. */
	if (!c->has_peeked && c->tls->steps.root != NULL &&
	    poll(&peer, 1, 0) == 1) {
		return_handshake(c, handshake_refuse(c, TLS_PEER_LEFT));
		return;
	}
	step = handshake_step(c);
	if (step != TLS_NEEDS_READ && step != TLS_NEEDS_WRITE)
		return_handshake(c, step);
	else if (c->is_late)
		return_handshake(
		    c, handshake_refuse(c, "TLS handshake timed out"));
	else if (!wait_for(
		     c, step == TLS_NEEDS_READ ? EV_READ : EV_WRITE, ready_cb))
		return_handshake(c, handshake_refuse(c, "out of memory"));
}

/* Return a number for the IP address of the peer. */
static uint64_t
hash_address(int fd)
{
	union {
		struct sockaddr sa;
		struct sockaddr_in in4;
		struct sockaddr_in6 in6;
	} peer = {.sa.sa_family = AF_UNSPEC};
	socklen_t len = sizeof(peer);
	uint64_t half[2];

	(void)getpeername(fd, &peer.sa, &len);
	if (peer.sa.sa_family != AF_INET6)
		return peer.sa.sa_family == AF_INET ? peer.in4.sin_addr.s_addr
						    : 0;
	memcpy(half, &peer.in6.sin6_addr, sizeof(half));
	return half[0] * 31 + half[1];
}

/*
 * Queue the next step of a handshake.  Steps that finish a handshake do not
 * wait behind all those that begin one.
 */
static void
ready_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct tls_conn *c = ctx;
	const struct fair_item item = {
	    .request = c, .place = &c->place, .cost = 1};

	(void)fd;
	/* A peer that waits for its turn is not late. */
	if (c->place != NULL) {
		(void)set_limit(c, TLS_HANDSHAKE_S, ready_cb);
		return;
	}
	c->is_late = what == EV_TIMEOUT;
	(void)event_del(&c->ready);
	if (!fair_add(&c->tls->steps,
		(struct fair_sender){hash_address(c->fd), c->has_peeked}, item))
		return_handshake(c, handshake_refuse(c, "out of memory"));
}

static void
begin_handshake(struct tls_conn *c)
{
	if (set_limit(c, TLS_HANDSHAKE_S, ready_cb))
		ready_cb(c->fd, EV_READ, c);
	else
		return_handshake(c, handshake_refuse(c, "out of memory"));
}

/* Report the results of handshakes.  This runs in the caller's loop. */
static void
return_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct tls *t = ctx;
	struct tls_conn *c;
	eventfd_t count;

	(void)what;
	(void)eventfd_read(fd, &count);
	while ((c = take(t, &t->returned)) != NULL) {
		const struct tls_waiter *w = &c->waiter;

		if (c->is_abandoned) {
			handshake_free(c);
		} else if (c->step == TLS_PASSED &&
			   (w->pass_cb == NULL ||
			       !w->pass_cb(c->group, w->ctx))) {
			worker_submit(c, begin_handshake);
		} else {
			c->is_away = false;
			handshake_finish(c);
			w->done_cb(c->step, w->ctx);
		}
	}
}

/* ---- the thread ---------------------------------------------------------- */

static void
wake_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct tls_conns fresh = TAILQ_HEAD_INITIALIZER(fresh);
	const struct timeval second = {1, 0};
	struct tls *t = ctx;
	struct tls_conn *c;
	eventfd_t count;

	(void)what;
	(void)eventfd_read(fd, &count);
	(void)pthread_mutex_lock(&t->lock);
	TAILQ_CONCAT(&fresh, &t->submitted, link);
	t->is_stopping = t->must_stop;
	(void)pthread_mutex_unlock(&t->lock);
	while ((c = TAILQ_FIRST(&fresh)) != NULL) {
		TAILQ_REMOVE(&fresh, c, link);
		TAILQ_INSERT_TAIL(&t->held, c, link);
		(void)evtimer_assign(&c->ready, t->base, NULL, NULL);
		(void)evtimer_assign(&c->limit, t->base, NULL, NULL);
		c->begin(c);
	}
	if (t->is_stopping)
		(void)event_base_loopexit(t->base, &second);
}

static bool
is_finished(struct tls *t)
{
	return t->is_stopping &&
	       (event_base_got_exit(t->base) ||
		   __atomic_load_n(&t->relays, __ATOMIC_RELAXED) == 0);
}

static void *
thread_main(void *arg)
{
	struct tls *t = arg;
	struct tls_conn *c, *next;

	while (!is_finished(t)) {
		(void)event_base_loop(
		    t->base, EVLOOP_ONCE |
				 (t->steps.root != NULL ? EVLOOP_NONBLOCK : 0));
		if ((c = fair_take(&t->steps)) != NULL)
			run_step(c);
	}
	fair_release(&t->steps);
	for (c = TAILQ_FIRST(&t->held); c != NULL; c = next) {
		next = TAILQ_NEXT(c, link);
		if (c->relay != NULL)
			c->end_relay(c);
		let_go(c);
		handshake_free(c);
	}
	return NULL;
}

static bool
open_wake_event(struct tls *t, struct event *ev, struct event_base *base,
    event_callback_fn cb)
{
	int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);

	if (fd < 0)
		return false;
	if (event_assign(ev, base, fd, EV_READ | EV_PERSIST, cb, t) == 0 &&
	    event_add(ev, NULL) == 0)
		return true;
	(void)close(fd);
	return false;
}

static void
close_wake_event(struct event *ev)
{
	(void)event_del(ev);
	(void)close(event_get_fd(ev));
}

static bool
start_thread(struct tls *t, struct event_base *callers)
{
	TAILQ_INIT(&t->held);
	TAILQ_INIT(&t->submitted);
	TAILQ_INIT(&t->returned);
	t->base = event_loop_new();
	if (t->base == NULL)
		return false;
	if (open_wake_event(t, &t->on_wake, t->base, wake_cb)) {
		if (open_wake_event(t, &t->on_return, callers, return_cb)) {
			if (thread_start(&t->thread, thread_main, t) == 0)
				return true;
			close_wake_event(&t->on_return);
		}
		close_wake_event(&t->on_wake);
	}
	event_base_free(t->base);
	return false;
}

int
worker_start_handshake(
    struct tls_conn *c, struct event_base *base, const struct tls_waiter *w)
{
	struct tls *t = c->tls;

	if (!t->is_started) {
		if (!start_thread(t, base))
			return -ENOMEM;
		t->is_started = true;
	}
	c->waiter = *w;
	c->is_away = true;
	worker_submit(c, begin_handshake);
	return 0;
}

void
worker_stop(struct tls *t)
{
	struct tls_conn *c;

	if (!t->is_started)
		return;
	(void)pthread_mutex_lock(&t->lock);
	t->must_stop = true;
	(void)pthread_mutex_unlock(&t->lock);
	wake(&t->on_wake);
	(void)pthread_join(t->thread, NULL);
	while ((c = take(t, &t->returned)) != NULL)
		handshake_free(c);
	close_wake_event(&t->on_return);
	close_wake_event(&t->on_wake);
	event_base_free(t->base);
}

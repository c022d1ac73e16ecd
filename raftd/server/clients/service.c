/*
 * service.c - serve the clients: listen, create connections, and pass the
 * host's answers to them.  connection.h lists the other parts of the service.
 */
#include "raftd/server/clients/service.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/clients/accept.h"
#include "raftd/server/clients/backpressure.h"
#include "raftd/server/clients/blocked_clients.h"
#include "raftd/server/clients/connections/add_up_users.h"
#include "raftd/server/clients/connections/connection.h"
#include "raftd/server/clients/connections/count_load.h"
#include "raftd/server/clients/handle_request.h"
#include "raftd/server/clients/refuse_excess.h"
#include "raftd/server/clients/socket_io.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/output_queue.h"

#define TIMES_MAX 4096	      /* maximum answer_times records per connection */
#define SERVICE_ACCEPT_MAX 64 /* maximum accepts per listener in one turn */
/* Delay before accept(2) is retried when no descriptors are left. */
#define SERVICE_ACCEPT_RETRY_NS 100000000ull
/* Interval for checking the connections with PAUSE_CONN_RULES. */
#define RULES_POLL_NS 100000000ull

/* ---- slots ------------------------------------------------------------- */

static int
slots_grow(struct service *s)
{
	uint32_t n = s->slots == 0 ? 64 : s->slots * 2, i;
	struct conn **slot;
	uint32_t *free_slot;

	if (n > SLOTS_MAX)
		return -ENOMEM;
	slot = realloc(s->slot, n * sizeof(*slot));
	if (slot == NULL)
		return -ENOMEM;
	s->slot = slot;
	free_slot = realloc(s->free_slot, n * sizeof(*free_slot));
	if (free_slot == NULL)
		return -ENOMEM;
	s->free_slot = free_slot;
	for (i = n; i > s->slots; i--) {
		s->slot[i - 1] = NULL;
		s->free_slot[s->free_slots++] = i - 1;
	}
	s->slots = n;
	return 0;
}

/*
 * Return the ID of a new connection.  The ID combines a serial number with the
 * slot index.  Slots are reused, but a serial number repeats only after four
 * billion connections.  The ID is never 0.
 */
static uint64_t
conn_id(const struct service *s, uint32_t slot)
{
	return (uint64_t)s->number << SLOT_BITS | slot;
}

/* ---- answers of the host ------------------------------------------------- */

/*
 * Pack a reply like reply_pack(), but use the error format that the client has
 * requested.
 */
static unsigned
pack_reply(const struct conn *c, const struct host_reply *reply,
    struct piece piece[REPLY_PIECES_MAX])
{
	struct mp_buf *b = &c->service->head;

	if (reply->type != REPLY_ERROR || !c->errors_as_string)
		return reply_pack(reply, b, piece);
	mp_buf_reset(b);
	frame_put_error(b, reply->msgid);
	conn_put_error(c, b, reply->error);
	mp_put_nil(b);
	piece[0] = (struct piece){NULL, b->data, b->len};
	return b->failed ? 0 : 1;
}

/*
 * Store the timing breakdown of a request.  After the answer is sent,
 * explain_answers() reports the breakdown to the client or logs it.
 */
static void
store_times(struct conn *c, const struct host_reply *reply)
{
	struct answer_times *u;

	if (c->times_count == TIMES_MAX)
		return;
	u = malloc(sizeof(*u));
	if (u == NULL)
		return;
	u->msgid = reply->msgid;
	u->spent = *reply->spent;
	STAILQ_INSERT_TAIL(&c->times, u, link);
	c->times_count++;
}

void
service_send(struct service *s, uint64_t client, const struct host_reply *reply)
{
	struct conn *c = conn_by_id(s, client);
	struct piece piece[REPLY_PIECES_MAX];
	unsigned count;

	if (c == NULL)
		return;
	if (c->wanted_group != NULL) {
		conn_handle_lookup_answer(c, reply);
		return;
	}
	if (reply->type == REPLY_ERROR) {
		conn_log_denial(c, reply->method, reply->error);
		excess_note_error(c, reply);
	}
	if (reply->type == REPLY_EVENT)
		c->watches = true;
	else if (c->requests > 0)
		c->requests--;
	if (reply->spent != NULL)
		store_times(c, reply);
	count = pack_reply(c, reply, piece);
	if (count == 0)
		conn_kill(c);
	else
		conn_queue_answer(c, piece, count);
	if (c->state == CONN_ENDED)
		conn_mark_dirty(c);
}

uint64_t
service_user(const struct service *s, uint64_t client)
{
	const struct conn *c = conn_by_id(s, client);

	return c != NULL ? conn_get_user(c) : 0;
}

size_t
service_backlog(const struct service *s, uint64_t client)
{
	struct conn *c;

	if (client == 0)
		return s->output_bytes;
	c = conn_by_id(s, client);
	return c != NULL ? c->out.bytes : 0;
}

/* ---- accepting --------------------------------------------------------- */

/*
 * Send an error to a new connection, and close the connection.  One write(2) is
 * enough, because the socket buffer is still empty.  With TLS, the client gets
 * no error, because sending one would require a handshake.
 */
static void
refuse_connection(struct service *s, int fd, bool in_clear)
{
	struct wire_error e = {
	    .status = WIRE_BUSY,
	    .message = "too many connections (setting connections, or the "
		       "limit on open files)",
	};
	struct mp_buf b;

	s->stat.refused++;
	mp_buf_init(&b);
	frame_put_error(&b, 0);
	wire_put_error(&b, &e, false);
	mp_put_nil(&b);
	if (!b.failed && in_clear)
		(void)!write(fd, b.data, b.len);
	mp_buf_release(&b);
	(void)close(fd);
}

static int
conn_new(struct service *s, int fd, const char *user, bool is_unix,
    struct conn **out)
{
	struct user_counts *place = accept_find_place(s, user, is_unix);
	struct conn *c;
	uint32_t i;

	if (place == NULL)
		return -EBUSY;
	if (s->free_slots == 0 && slots_grow(s) < 0)
		return -ENOMEM;
	c = calloc(1, sizeof(*c));
	if (c == NULL)
		return -ENOMEM;
	c->service = s;
	c->fd = fd;
	c->is_unix = is_unix;
	c->since_ns = boot_ns();
	c->request_ns = s->turn_ns;
	c->meter.total[LOAD_CONNECTS] = 1;
	c->user = users_add_connection(place, user);
	frame_reader_init(&c->reader, s->opt.frame_len_max);
	frame_reader_lenient(&c->reader);
	outq_init(&c->out);
	STAILQ_INIT(&c->times);
	if (c->user == NULL ||
	    event_assign(&c->read_ev, s->base, fd, EV_READ | EV_PERSIST,
		conn_read_cb, c) < 0 ||
	    event_assign(&c->write_ev, s->base, fd, EV_WRITE | EV_PERSIST,
		conn_write_cb, c) < 0) {
		users_remove(c->user);
		free(c);
		return -ENOMEM;
	}
	i = s->free_slot[--s->free_slots];
	if (++s->number == 0)
		s->number = 1;
	c->id = conn_id(s, i);
	s->slot[i] = c;
	s->open++;
	s->stat.accepted++;
	*out = c;
	return 0;
}

static void
start_reading(struct conn *c)
{
	conn_admit(c);
	if (c->pause == 0 && event_add(&c->read_ev, NULL) < 0)
		conn_kill(c);
}

static void
handshake_cb(enum tls_step step, void *ctx)
{
	struct conn *c = ctx;
	char quoted[300];

	/* A client leaves if another server has greeted it first. */
	if (step == TLS_REFUSED &&
	    strcmp(tls_refusal(c->tls), TLS_PEER_LEFT) != 0)
		log_once_per_minute(&c->service->refusals, HOST_WARN,
		    "event=client.refused from=%s cause=%s", c->user->address,
		    log_quote(quoted, sizeof(quoted), tls_refusal(c->tls)));
	if (step == TLS_DONE && c->state == CONN_OPEN)
		start_reading(c);
	else
		conn_kill(c);
}

static bool
pass_socket_cb(const char *group, void *ctx)
{
	struct conn *c = ctx;
	const struct service_route *route = c->service->opt.route;

	c->is_passed =
	    route != NULL && route->pass_socket(route->ctx, group, c->fd);
	return c->is_passed;
}

static void
start_handshake(struct conn *c)
{
	const struct tls_waiter waiter = {handshake_cb, pass_socket_cb, c};

	c->tls = tls_conn_new(c->service->opt.tls, c->fd, NULL);
	if (c->tls == NULL || tls_start(c->tls, c->service->base, &waiter) < 0)
		conn_kill(c);
}

/* Serve a new connection from which nothing was read. */
static void
add_socket(struct service *s, int fd, bool is_unix)
{
	bool in_clear = s->opt.tls == NULL || is_unix;
	char user[USERS_NAME_MAX];
	struct conn *c;

	net_name_user(fd, user);
	if (conn_new(s, fd, user, is_unix, &c) < 0) {
		refuse_connection(s, fd, in_clear);
		return;
	}
	if (in_clear)
		start_reading(c);
	else
		start_handshake(c);
}

void
service_add_tls_socket(struct service *s, int fd)
{
	if (s->opt.tls != NULL)
		add_socket(s, fd, false);
	else
		(void)close(fd);
}

static void
pause_accepting(struct service *s, int err)
{
	unsigned i;

	log_event(HOST_ERROR,
	    "event=client.accept error=\"%s\" "
	    "advice=\"check the limits on open files and memory\"",
	    strerror(-err));
	for (i = 0; i < s->listeners; i++)
		(void)event_del(s->listening[i].event);
	s->accept_retry_ns = boot_ns() + SERVICE_ACCEPT_RETRY_NS;
}

static void
accept_clients(struct listening *l, int count_max)
{
	struct service *s = l->service;
	int i, fd;

	for (i = 0; i < count_max; i++) {
		fd = net_accept(&l->listener);
		if (fd == -EAGAIN)
			return;
		if (fd == -EMFILE || fd == -ENFILE || fd == -ENOBUFS ||
		    fd == -ENOMEM) {
			pause_accepting(s, fd);
			return;
		}
		/* After another error, the client has disconnected. */
		if (fd >= 0)
			add_socket(s, fd, l->listener.addr.is_unix);
	}
}

static void
accept_cb(evutil_socket_t lfd, short what, void *arg)
{
	(void)lfd;
	(void)what;
	accept_clients(arg, SERVICE_ACCEPT_MAX);
}

void
service_add_connection(
    struct service *s, int fd, const char *name, uint8_t *data, size_t len)
{
	const char *address = strrchr(name, ' ');
	char user[USERS_NAME_MAX], who[ACCESS_WHO_MAX];
	struct conn *c;
	bool is_unix;

	(void)snprintf(who, sizeof(who), "%.*s",
	    (int)(address != NULL ? (size_t)(address - name) : strlen(name)),
	    name);
	/* The first process decrypts and relays the data of a TLS client.  The
	 * socket's credentials are therefore those of the server itself, so use
	 * the client's name instead. */
	if (strncmp(who, NAMELESS, strlen(NAMELESS)) == 0)
		(void)snprintf(user, sizeof(user), "%s", who);
	else
		net_name_user(fd, user);
	is_unix = strncmp(user, "uid:", 4) == 0;
	if (conn_new(s, fd, user, is_unix, &c) < 0) {
		refuse_connection(s, fd, true);
		free(data);
		return;
	}
	if (strcmp(who, NAMELESS) != 0)
		(void)snprintf(c->who, sizeof(c->who), "%s", who);
	if (address != NULL)
		(void)snprintf(c->from, sizeof(c->from), "%s", address + 1);
	c->reader.data = data;
	c->reader.end = c->reader.cap = len;
	start_reading(c);
	conn_read_frames(c);
	conn_limit_input(c);
}

/* ---- the service ------------------------------------------------------- */

int
service_new(struct event_base *base, struct host *host,
    const struct service_options *opt, struct net_listener *listener,
    unsigned count, struct service **out)
{
	struct service *s = calloc(1, sizeof(*s));
	struct listening *l;
	unsigned i;

	assert(count <= SERVICE_LISTENERS_MAX);
	if (s == NULL) {
		for (i = 0; i < count; i++)
			net_listener_close(&listener[i]);
		return -ENOMEM;
	}
	s->base = base;
	s->host = host;
	s->opt = *opt;
	s->older_ns = s->newer_ns = boot_ns();
	mp_buf_init(&s->head);
	TAILQ_INIT(&s->dirty);
	TAILQ_INIT(&s->paused);
	TAILQ_INIT(&s->linger);
	TAILQ_INIT(&s->holding);
	TAILQ_INIT(&s->leaving);
	s->block_step_ns = UINT64_MAX;
	for (i = 0; i < count; i++) {
		s->listening[i].service = s;
		s->listening[i].listener = listener[i];
	}
	s->listeners = count;
	for (i = 0; i < count; i++) {
		l = &s->listening[i];
		l->event = event_new(
		    base, l->listener.fd, EV_READ | EV_PERSIST, accept_cb, l);
		if (l->event == NULL || event_add(l->event, NULL) < 0) {
			service_free(s);
			return -ENOMEM;
		}
	}
	*out = s;
	return 0;
}

void
service_stop_listening(struct service *s)
{
	unsigned i;

	s->accept_retry_ns = 0;
	for (i = 0; i < s->listeners; i++) {
		if (s->listening[i].event != NULL)
			event_free(s->listening[i].event);
		s->listening[i].event = NULL;
		net_listener_close(&s->listening[i].listener);
	}
}

void
service_accept_waiting(struct service *s)
{
	/* Linux queues one connection more than the backlog. */
	for (unsigned i = 0; i < s->listeners; i++)
		if (s->listening[i].event != NULL)
			accept_clients(&s->listening[i], NET_BACKLOG + 1);
}

bool
service_end_input(struct service *s)
{
	bool is_all_read = true;
	int len;

	for (uint32_t i = 0; i < s->slots; i++) {
		const struct conn *c = s->slot[i];

		if (c == NULL || c->state != CONN_OPEN)
			continue;
		if (c->is_unix)
			(void)shutdown(c->fd, SHUT_RD);
		if (ioctl(c->fd, FIONREAD, &len) == 0 && len > 0)
			is_all_read = false;
	}
	return is_all_read;
}

void
service_free(struct service *s)
{
	uint32_t i;

	if (s == NULL)
		return;
	service_stop_listening(s);
	for (i = 0; i < s->slots; i++)
		if (s->slot[i] != NULL)
			conn_free(s->slot[i]);
	totals_release(&s->totals);
	frame_reader_release(&s->shared);
	mp_buf_release(&s->head);
	free(s->slot);
	free(s->free_slot);
	free(s);
}

void
service_set_options(struct service *s, const struct service_options *opt)
{
	const unsigned version = s->opt.access_version;

	/* frame_len_max cannot change, because open connections use it. */
	assert(opt->frame_len_max == s->opt.frame_len_max);
	s->opt = *opt;
	s->lacks_rules = access_is_unknown(opt->access);
	if (opt->access_version != version)
		host_review_reads(s->host, conn_may_continue, s);
}

void
service_set_rules(struct service *s, const struct rule_set *rules)
{
	struct service_options opt = s->opt;

	opt.access = rule_set_get(rules);
	opt.access_version = rules->version;
	service_set_options(s, &opt);
}

uint64_t
service_tick(struct service *s, struct host_time t)
{
	struct conn *c, *following;
	uint64_t next, notice_ns, step_ns;
	unsigned i;

	s->turn_ns = t.mono_ns;
	s->further_reads = 0;
	/* This runs in every turn, and usually no connection is leaving. */
	next = s->leaving_count > 0 ? accept_close_leaving(s) : UINT64_MAX;
	notice_ns = backpressure_notify(s);
	if (notice_ns < next)
		next = notice_ns;
	step_ns = blocked_tick(s);
	if (s->lacks_rules && !TAILQ_EMPTY(&s->paused))
		step_ns = MIN(step_ns, t.mono_ns + RULES_POLL_NS);
	if (step_ns < next)
		next = step_ns;
	if (t.mono_ns >= s->newer_ns + COUNT_PERIOD_NS) {
		users_note_peaks(s);
		count_end_period(s);
	}
	if (s->accept_retry_ns != 0 && t.mono_ns >= s->accept_retry_ns) {
		s->accept_retry_ns = 0;
		for (i = 0; i < s->listeners; i++)
			(void)event_add(s->listening[i].event, NULL);
	}
	if (s->accept_retry_ns != 0 && s->accept_retry_ns < next)
		next = s->accept_retry_ns;
	/* The list is sorted by start time, and therefore by deadline. */
	for (c = TAILQ_FIRST(&s->linger); c != NULL; c = following) {
		following = TAILQ_NEXT(c, linger);
		if (c->linger_ns > t.mono_ns) {
			if (c->linger_ns < next)
				next = c->linger_ns;
			break;
		}
		conn_kill(c);
	}
	return next;
}

void
service_addresses(const struct service *s, char *buf, size_t size)
{
	size_t len = 0;
	unsigned i;

	buf[0] = '\0';
	for (i = 0; i < s->listeners && len < size; i++)
		len += (size_t)snprintf(buf + len, size - len, "%s%s",
		    i > 0 ? "," : "", s->listening[i].listener.addr.text);
}

bool
service_is_flushed(const struct service *s)
{
	return s->output_bytes == 0;
}

void
service_stat(const struct service *s, struct service_stat *out)
{
	*out = s->stat;
	out->connections = s->open;
	out->output_bytes = s->output_bytes;
	out->input_bytes = s->input_bytes;
}

/*
 * service.c - serve the clients: listeners, connections, requests, answers.
 */
#include "raftd/server/clients/service.h"

#include <assert.h>
#include <errno.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <sys/socket.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/registry.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/server/clients/request_id_share.h"
#include "raftd/server/clients/user_connections.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/output_queue.h"

/* limit of log lines about refused requests, per second */
#define LOG_DENIALS_MAX 50
#define GROUP_TEXT_MAX 64 /* longest name of a group, with its NUL */
#define TIMES_MAX 4096	  /* maximum answer_times records per connection */
/*
 * Placeholder name for a TLS client whose certificate contains no name.  It is
 * used only when a connection is passed to the process of another group.
 */
#define NAMELESS "cn:"
#define SERVICE_ACCEPT_MAX 64 /* maximum accepts per listener in one turn */
/* Delay before accept(2) is retried when no descriptors are left. */
#define SERVICE_ACCEPT_RETRY_NS 100000000ull

/* The ID of a client consists of a slot (24 bits) and a number (32 bits). */
#define SLOT_BITS 24
#define SLOTS_MAX (1u << SLOT_BITS)

enum conn_state {
	CONN_OPEN,
	CONN_ENDED,   /* end of input; answers are still sent */
	CONN_REFUSED, /* malformed input: send the error, then close */
	CONN_LINGER,  /* the error was sent; input is discarded */
	CONN_DEAD,    /* freed at the next flush */
};

/* Timing breakdown of a request, up to the moment its answer was queued. */
struct answer_times {
	STAILQ_ENTRY(answer_times) link;
	uint64_t msgid;
	struct request_times spent;
};

struct conn {
	struct service *service;
	uint64_t id; /* number and slot, see conn_id() */
	int fd;
	enum conn_state state;
	unsigned pause;	   /* reasons for a pause, PAUSE_CONN_* */
	uint32_t requests; /* number of open requests */
	uint64_t requests_total, since_ns;
	/* if both are false, errors are sent as [0, text] */
	bool errors_as_map, errors_as_string;
	/* the client asked in its hello request for the timing of requests */
	bool explains;
	STAILQ_HEAD(, answer_times) times;
	unsigned times_count;
	struct user *user;
	/* start of the turn in which the last request arrived */
	uint64_t request_ns;
	bool watches;	     /* the client has received events of a watch */
	bool must_leave;     /* will be closed to make room for another user */
	bool is_admin_place; /* an extra connection for administrators */
	bool is_unix, is_secure; /* both false for TCP without TLS */
	bool has_logged_snapshot, has_logged_log; /* see continues_download() */
	/* the client is a gateway that acts on behalf of `who` */
	bool represents;
	/* client's name; "" if none or not known yet */
	char who[ACCESS_WHO_MAX];
	struct access_grants *grants;
	unsigned grants_version;
	char *wanted_group; /* group that is being looked up, or NULL */
	uint64_t hello_msgid;
	bool is_dirty, is_paused; /* in the lists `dirty` and `paused` */
	bool is_writing;	  /* write_ev is active */
	struct frame_reader reader;
	size_t held; /* memory of the reader, as counted in input_bytes */
	struct outq out;
	struct event read_ev, write_ev;
	uint64_t linger_ns;
	size_t linger_bytes;
	TAILQ_ENTRY(conn) dirty, paused, linger, holding, leaving;
};
TAILQ_HEAD(conn_list, conn);

struct listening {
	struct service *service;
	struct net_listener listener;
	struct event *event;
};

struct service {
	struct event_base *base;
	struct host *host;
	struct service_options opt;
	struct listening listening[SERVICE_LISTENERS_MAX];
	unsigned listeners;
	/* when to resume accepting; 0 if not paused */
	uint64_t accept_retry_ns;
	struct users *users;
	struct conn **slot;
	uint32_t slots;	     /* number of allocated slots */
	uint32_t *free_slot; /* stack of free slots */
	uint32_t free_slots;
	uint32_t number; /* number of the last connection */
	/* number of all connections, and of TLS connections */
	uint32_t open, secure;
	uint32_t admins_open; /* extra connections of administrators */
	struct conn_list dirty, paused, linger;
	/* connections that hold a buffer, least recently active first */
	struct conn_list holding;
	/* connections with must_leave set, see make_room() */
	struct conn_list leaving;
	uint32_t leaving_count;
	uint64_t turn_ns;	    /* start of this turn */
	struct frame_reader shared; /* owns the shared read buffer */
	struct mp_buf head;	    /* start of the answer being queued */
	size_t output_bytes;	    /* queued output of all connections */
	size_t input_bytes;
	struct service_stat stat;
	struct log_limit denials;
	struct log_recent refusals; /* recent log lines about refusals */
};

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

static uint32_t
slot_of(uint64_t id)
{
	return (uint32_t)(id & (SLOTS_MAX - 1));
}

static struct conn *
conn_by_id(const struct service *s, uint64_t id)
{
	uint32_t i = slot_of(id);

	if (i >= s->slots || s->slot[i] == NULL || s->slot[i]->id != id)
		return NULL;
	return s->slot[i];
}

/* ---- states ------------------------------------------------------------ */

static void
mark_dirty(struct conn *c)
{
	if (c->is_dirty)
		return;
	c->is_dirty = true;
	TAILQ_INSERT_TAIL(&c->service->dirty, c, dirty);
}

/*
 * Mark a connection as dead.  The caller may still be using the connection, so
 * it is not freed until the next flush.
 */
static void
conn_kill(struct conn *c)
{
	if (c->state == CONN_DEAD)
		return;
	if (c->state == CONN_LINGER)
		TAILQ_REMOVE(&c->service->linger, c, linger);
	c->state = CONN_DEAD;
	(void)event_del(&c->read_ev);
	mark_dirty(c);
}

static void
free_times(struct conn *c)
{
	struct answer_times *u;

	while ((u = STAILQ_FIRST(&c->times)) != NULL) {
		STAILQ_REMOVE_HEAD(&c->times, link);
		free(u);
	}
	c->times_count = 0;
}

static void
conn_free(struct conn *c)
{
	struct service *s = c->service;
	uint32_t i = slot_of(c->id);

	host_client_gone(s->host, c->id);
	(void)event_del(&c->read_ev);
	(void)event_del(&c->write_ev);
	if (c->is_dirty)
		TAILQ_REMOVE(&s->dirty, c, dirty);
	if (c->is_paused)
		TAILQ_REMOVE(&s->paused, c, paused);
	if (c->state == CONN_LINGER)
		TAILQ_REMOVE(&s->linger, c, linger);
	s->output_bytes -= c->out.bytes;
	if (c->held > 0)
		TAILQ_REMOVE(&s->holding, c, holding);
	s->input_bytes -= c->held;
	if (c->must_leave) {
		TAILQ_REMOVE(&s->leaving, c, leaving);
		s->leaving_count--;
	}
	free_times(c);
	outq_release(&c->out);
	frame_reader_release(&c->reader);
	free(c->wanted_group);
	access_grants_free(c->grants);
	users_remove(s->users, c->user);
	(void)close(c->fd);
	s->slot[i] = NULL;
	s->free_slot[s->free_slots++] = i;
	s->open--;
	s->secure -= c->is_secure;
	s->admins_open -= c->is_admin_place;
	free(c);
}

static void
conn_pause(struct conn *c, unsigned bits)
{
	c->pause |= bits;
	if (c->is_paused)
		return;
	c->is_paused = true;
	TAILQ_INSERT_TAIL(&c->service->paused, c, paused);
	if (c->state == CONN_OPEN)
		(void)event_del(&c->read_ev);
}

/* ---- answers ----------------------------------------------------------- */

static void
close_slow_client(struct conn *c)
{
	struct service *s = c->service;

	s->stat.slow++;
	log_event(HOST_WARN, "event=client.slow client=%llu unread=%zu",
	    (unsigned long long)c->id, c->out.bytes);
	conn_kill(c);
	/* Release the memory now.  Otherwise it would count against the total
	 * limit, and more clients could be disconnected. */
	s->output_bytes -= c->out.bytes;
	outq_release(&c->out);
}

/* Free memory: disconnect the client with the most unread answers. */
static void
close_slowest_client(struct service *s)
{
	struct conn *most = NULL, *c;

	for (uint32_t i = 0; i < s->slots; i++) {
		c = s->slot[i];
		if (c != NULL && c->state != CONN_DEAD &&
		    (most == NULL || c->out.bytes > most->out.bytes))
			most = c;
	}
	if (most != NULL)
		close_slow_client(most);
}

static void
queue_answer(struct conn *c, const struct piece *piece, unsigned count)
{
	struct service *s = c->service;
	size_t before = c->out.bytes;

	if (c->state == CONN_LINGER || c->state == CONN_DEAD)
		return;
	outq_add(&c->out, piece, count);
	s->output_bytes += c->out.bytes - before;
	mark_dirty(c);
	/* One answer can be longer than the limit.  Therefore, count only the
	 * earlier answers, which the client had time to read. */
	if (c->out.failed || before > s->opt.output_bytes_max)
		close_slow_client(c);
	else if (c->out.bytes > s->opt.output_bytes_max / 16)
		conn_pause(c, PAUSE_CONN_OUTPUT);
	if (s->output_bytes > SERVICE_OUTPUT_TOTAL_MAX)
		close_slowest_client(s);
}

static void handle_lookup_answer(struct conn *, const struct host_reply *);

/*
 * Write an error in the form that the client has requested: as a map, as a
 * string, or as [0, string].
 */
static void
put_error(const struct conn *c, struct mp_buf *b, const struct wire_error *e)
{
	struct mp_buf pair;
	struct mp_cur cur;
	uint32_t count;

	if (!c->errors_as_string) {
		wire_put_error(b, e, c->errors_as_map);
		return;
	}
	mp_buf_init(&pair);
	wire_put_error(&pair, e, false);
	cur = mp_cur(pair.data, pair.len);
	if (pair.failed || mp_read_array(&cur, &count) < 0 || mp_skip(&cur) < 0)
		b->failed = true;
	else
		mp_put_raw(b, cur.p, (size_t)(cur.end - cur.p));
	mp_buf_release(&pair);
}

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
	put_error(c, b, reply->error);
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
		handle_lookup_answer(c, reply);
		return;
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
		queue_answer(c, piece, count);
	if (c->state == CONN_ENDED)
		mark_dirty(c);
}

uint64_t
service_user(const struct service *s, uint64_t client)
{
	const struct conn *c = conn_by_id(s, client);

	return c != NULL ? users_get_number(c->user) : 0;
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

static void
send_answer(struct conn *c, struct mp_buf *b)
{
	struct piece piece = {.p = b->data, .len = b->len};

	if (b->failed)
		conn_kill(c);
	else
		queue_answer(c, &piece, 1);
	mp_buf_release(b);
}

static void __attribute__((format(printf, 4, 5))) send_error(struct conn *c,
    uint64_t msgid, enum wire_status status, const char *fmt, ...)
{
	struct wire_error e = {.status = status};
	struct mp_buf b;
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(e.message, sizeof(e.message), fmt, ap);
	va_end(ap);
	mp_buf_init(&b);
	frame_put_error(&b, msgid);
	put_error(c, &b, &e);
	mp_put_nil(&b);
	send_answer(c, &b);
}

/* Stop reading, and close the connection after its answers were sent. */
static void
stop_reading(struct conn *c)
{
	if (c->state == CONN_DEAD)
		return;
	c->state = CONN_REFUSED;
	(void)event_del(&c->read_ev);
}

/* ---- name and rights of a client --------------------------------------- */

static void
identify_client(struct conn *c)
{
	char name[TLS_NAME_MAX];
	struct ucred u;
	socklen_t len = sizeof(u);

	if (c->who[0] != '\0' || c->represents)
		return;
	if (c->is_unix &&
	    getsockopt(c->fd, SOL_SOCKET, SO_PEERCRED, &u, &len) == 0)
		(void)snprintf(
		    c->who, sizeof(c->who), "uid:%lu", (unsigned long)u.uid);
	else if (c->is_secure && tls_name(c->service->opt.tls, c->fd, name))
		(void)snprintf(c->who, sizeof(c->who), "cn:%s", name);
}

/*
 * Return true if the request reads another piece of a snapshot or of the log.
 * Only the first request of such a download is logged.
 */
static bool
continues_download(struct conn *c, const struct frame *f)
{
	const bool reads_snapshot = mp_span_eq(f->method, "snapshot.read");
	const bool reads_log = mp_span_eq(f->method, "log.read");

	if ((reads_snapshot && c->has_logged_snapshot) ||
	    (reads_log && c->has_logged_log))
		return true;
	if (reads_snapshot || mp_span_eq(f->method, "snapshot"))
		c->has_logged_snapshot = true;
	if (reads_log)
		c->has_logged_log = true;
	return false;
}

/* Quote a span for the log.  A long span is truncated. */
static const char *
quote_span(char *buf, size_t size, struct mp_span s, size_t len_max)
{
	char text[sizeof(((struct wire_error *)NULL)->message)];

	(void)snprintf(text, sizeof(text), "%.*s",
	    (int)(s.len < len_max ? s.len : len_max), (const char *)s.p);
	return log_quote(buf, size, text);
}

static void
log_denial(struct service *s, struct mp_span who, struct mp_span method,
    struct mp_span cause)
{
	char quoted[3][600];

	if (log_limit_count(&s->denials, LOG_DENIALS_MAX, boot_ns()))
		log_event(HOST_WARN, "event=denied who=%s method=%s cause=%s",
		    quote_span(quoted[0], sizeof(quoted[0]), who, who.len),
		    quote_span(quoted[1], sizeof(quoted[1]), method, 32),
		    quote_span(quoted[2], sizeof(quoted[2]), cause, cause.len));
}

/*
 * Log a request if access was denied, or if the request requires `admin`
 * access.  Quote the name of the method, because the client can send any bytes.
 */
static void
log_decision(struct conn *c, const struct frame *f, const struct wire_error *e,
    bool admin)
{
	char who[400], method[160];

	if (e->status == WIRE_DENIED)
		log_denial(c->service, mp_span(c->who, strlen(c->who)),
		    f->method, mp_span(e->message, strlen(e->message)));
	else if (admin && e->status == WIRE_OK && !continues_download(c, f))
		log_event(HOST_INFO, "event=admin who=%s method=%s",
		    log_quote(who, sizeof(who), c->who),
		    quote_span(method, sizeof(method), f->method, 32));
}

/*
 * Log a request that can change the state.  If its first parameter is a string,
 * log that string as the key.
 */
static void
log_change(struct conn *c, const struct frame *f)
{
	const struct fsm_method *m = method_find(f->method);
	struct mp_cur cur = mp_cur_span(f->params);
	char who[400], key[200], quoted[600];
	struct mp_span first = {0};
	uint32_t count;

	if (m == NULL || m->kind != FSM_COMMAND)
		return;
	if (mp_read_array(&cur, &count) < 0 || count == 0 ||
	    mp_read_bytes(&cur, &first) < 0)
		first.len = 0;
	(void)snprintf(key, sizeof(key), "%.*s", (int)first.len,
	    first.len > 0 ? (const char *)first.p : "");
	identify_client(c);
	log_event(HOST_INFO, "event=asked who=%s from=%s method=%s key=%s",
	    log_quote(who, sizeof(who), c->who), users_get_name(c->user),
	    m->name, log_quote(quoted, sizeof(quoted), key));
}

static int
lease_holds(const void *ctx, uint64_t lease,
    bool (*visit)(void *arg, struct mp_span name), void *arg)
{
	return host_lease_holds(ctx, lease, visit, arg);
}

static bool
is_allowed(struct conn *c, const struct frame *f)
{
	const struct service_options *opt = &c->service->opt;
	const struct access_leases leases = {c->service->host, lease_holds};
	struct wire_error why = {
	    .status = WIRE_BUSY, .message = "out of memory"};
	struct mp_span id;
	bool admin = false;

	if (c->grants == NULL || c->grants_version != opt->access_version) {
		identify_client(c);
		access_grants_free(c->grants);
		c->grants = access_grants_new(
		    opt->access, c->who, opt->group, opt->group_name);
		c->grants_version = opt->access_version;
	}
	if (c->grants != NULL)
		why.status = access_check(c->grants, method_right(f->method), f,
		    &leases, &admin, &why);
	if (why.status == WIRE_OK && shares_get_id(f, &id) &&
	    !shares_take_id(opt->shares, c->who,
		host_ids_left(c->service->host, id), boot_ns()))
		why = (struct wire_error){.status = WIRE_BUSY,
		    .message =
			"this user has used too many request IDs within a day: "
			"the remaining ones are reserved for other users"};
	log_decision(c, f, &why, admin);
	if (why.status == WIRE_OK)
		return true;
	if (f->type == FRAME_REQUEST)
		send_error(c, f->msgid, why.status, "%s", why.message);
	return false;
}

/* ---- other groups ------------------------------------------------------ */

static void
refuse_group(struct conn *c, const struct wire_error *why)
{
	send_error(c, c->hello_msgid, why->status, "%s", why->message);
	stop_reading(c);
}

/*
 * Look up the group that the client has named in its hello request.  Send the
 * lookup request under the client's ID, so that service_send() passes the
 * answer to handle_lookup_answer().
 */
static void
look_up_group(struct conn *c, struct mp_span after)
{
	const struct service_route *route = c->service->opt.route;
	struct frame f;
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 1, "list");
	route->put_lookup(route->ctx, after, &b);
	if (b.failed || frame_parse(b.data, b.len, &f) < 0)
		conn_kill(c);
	else
		host_client_request(
		    c->service->host, c->id, &f, HOST_ERRORS_AS_MAP);
	mp_buf_release(&b);
}

static void
handle_lookup_answer(struct conn *c, const struct host_reply *reply)
{
	const struct service_route *route = c->service->opt.route;
	struct mp_span after = {NULL, 0};
	struct wire_error why = {.status = WIRE_BUG};
	bool more = false;

	if (reply->type == REPLY_ERROR)
		why = *reply->error;
	else
		more = route->read_lookup(route->ctx, c->wanted_group,
			   mp_span(reply->value.p, reply->value.len), &after,
			   &why) > 0;
	if (more) {
		look_up_group(c, after);
	} else {
		free(c->wanted_group);
		c->wanted_group = NULL;
		refuse_group(c, &why);
	}
}

/*
 * Return the client name to send to the process of another group.  If the name
 * came from the hello request, return "", because the other process reads the
 * name from the same request.
 */
static const char *
get_passed_name(struct conn *c)
{
	identify_client(c);
	if (c->represents)
		return "";
	return c->is_secure && c->who[0] == '\0' ? NAMELESS : c->who;
}

/*
 * Pass the connection to the process of another group.  Also pass the hello
 * request and any bytes that were read after it.  Return the result of
 * service_route.pass().
 */
static int
pass_connection(struct conn *c, const struct frame *f, const char *group,
    struct wire_error *why)
{
	const struct service_route *route = c->service->opt.route;
	const struct frame_reader *r = &c->reader;
	struct mp_buf b;
	int ret = -ENOMEM;

	mp_buf_init(&b);
	mp_put_array(&b, 4);
	mp_put_u64(&b, FRAME_REQUEST);
	mp_put_u64(&b, f->msgid); /* frame_put_request() allows only 32 bits */
	mp_put_str(&b, "hello");
	mp_put_raw(&b, f->params.p, f->params.len);
	mp_put_raw(&b, r->data + r->start, r->end - r->start);
	if (!b.failed)
		ret = route->pass(route->ctx, group, get_passed_name(c), c->fd,
		    b.data, b.len, why);
	mp_buf_release(&b);
	return ret;
}

static void
select_other_group(struct conn *c, const struct frame *f, const char *group)
{
	struct wire_error why = {
	    .status = WIRE_BUSY, .message = "out of memory"};
	int ret;

	c->hello_msgid = f->msgid;
	if (c->requests > 0 || c->out.bytes > 0) {
		send_error(c, f->msgid, WIRE_USAGE,
		    "the group can be selected only in the first request of a "
		    "connection");
		return;
	}
	if (c->service->opt.route == NULL) {
		send_error(c, f->msgid, WIRE_USAGE,
		    "this connection already uses group %u",
		    c->service->opt.group);
		return;
	}
	ret = pass_connection(c, f, group, &why);
	if (ret > 0) {
		conn_kill(c);
	} else if (ret < 0) {
		refuse_group(c, &why);
	} else {
		c->wanted_group = strdup(group);
		if (c->wanted_group == NULL) {
			refuse_group(c, &why);
			return;
		}
		conn_pause(c, PAUSE_CONN_LOOKUP);
		look_up_group(c, mp_span(NULL, 0));
	}
}

/*
 * Copy the name or number in the option "group" to `text`.  If the option is
 * missing, set `text` to "".  Return 0 or -EINVAL.
 */
static int
read_group(const struct mp_map *map, char *text, size_t size)
{
	struct mp_span name;
	struct mp_cur c;
	const char *plain;
	uint64_t n;

	text[0] = '\0';
	if (mp_get(map, "group", &c) < 0 || mp_read_nil(&c) == 0)
		return 0;
	if (mp_read_u64(&c, &n) == 0) {
		(void)snprintf(text, size, "%llu", (unsigned long long)n);
		return 0;
	}
	if (mp_read_bytes(&c, &name) < 0 || name.len == 0 || name.len >= size ||
	    memchr(name.p, '\0', name.len) != NULL)
		return -EINVAL;
	memcpy(text, name.p, name.len);
	text[name.len] = '\0';
	plain = registry_group_text(text);
	memmove(text, plain, strlen(plain) + 1);
	return 0;
}

static bool
is_own_group(const struct service_options *opt, const char *group)
{
	char number[12];

	(void)snprintf(number, sizeof(number), "%u", opt->group);
	return group[0] == '\0' || strcmp(group, number) == 0 ||
	       (opt->group_name != NULL && strcmp(group, opt->group_name) == 0);
}

/* ---- requests ---------------------------------------------------------- */

static void
answer_hello(struct conn *c, uint64_t msgid)
{
	const struct identity *id = host_identity(c->service->host);
	char cluster[2 * IDENTITY_ID_LEN + 1];
	struct mp_buf b;
	size_t i;

	for (i = 0; i < IDENTITY_ID_LEN; i++)
		(void)snprintf(cluster + 2 * i, 3, "%02x", id->cluster[i]);
	mp_buf_init(&b);
	frame_put_ok(&b, msgid);
	mp_put_map(&b, 6 + c->explains);
	if (c->explains)
		mp_put_kv_bool(&b, "explain", true);
	mp_put_kv_u64(&b, "protocol", WIRE_PROTOCOL);
	mp_put_kv_str(&b, "version", RAFTKIT_VERSION);
	mp_put_kv_str(&b, "cluster", cluster);
	mp_put_kv_u64(&b, "id", id->id);
	mp_put_kv_u64(&b, "group", c->service->opt.group);
	mp_put_kv_u64(&b, "time", host_replicated_ms(c->service->host));
	send_answer(c, &b);
}

/*
 * Set the name of the client that this connection acts for.  A gateway does
 * this for clients of other protocols.
 *
 * Return false unless the gateway runs as the same user as this server.  That
 * user is trusted because it can read the data files anyway.
 */
static bool
set_represented_client(struct conn *c, struct mp_span who)
{
	struct ucred u;
	socklen_t len = sizeof(u);

	if (!c->is_unix || who.len >= sizeof(c->who) ||
	    memchr(who.p, '\0', who.len) != NULL ||
	    getsockopt(c->fd, SOL_SOCKET, SO_PEERCRED, &u, &len) < 0 ||
	    u.uid != geteuid())
		return false;
	memcpy(c->who, who.p, who.len);
	c->who[who.len] = '\0';
	c->represents = true;
	access_grants_free(c->grants);
	c->grants = NULL;
	return true;
}

/*
 * Handle the request "hello".  Its optional parameter is a map with the options
 * "errors", "protocol", "group", "who" and "explain"; see raftrpc(5).
 */
static void
handle_hello(struct conn *c, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct mp_span errors = {0}, who = {0};
	uint64_t protocol = WIRE_PROTOCOL;
	char group[GROUP_TEXT_MAX] = "";
	struct mp_map map;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count > 1) {
		send_error(c, f->msgid, WIRE_USAGE,
		    "the request 'hello' takes at most one parameter: a map of "
		    "options");
		return;
	}
	if (count == 1 && (mp_read_mapping(&cur, &map) < 0 ||
			      mp_opt_bytes(&map, "errors", &errors, 16) < 0 ||
			      mp_opt_u64(&map, "protocol", &protocol) < 0 ||
			      mp_opt_bytes(&map, "who", &who, SIZE_MAX) < 0 ||
			      mp_opt_bool(&map, "explain", &c->explains) < 0 ||
			      read_group(&map, group, sizeof(group)) < 0)) {
		send_error(c, f->msgid, WIRE_USAGE,
		    "invalid option in the request 'hello', see raftrpc(5)");
		return;
	}
	if (protocol < WIRE_PROTOCOL_MIN || protocol > WIRE_PROTOCOL) {
		send_error(c, f->msgid, WIRE_PROTOCOL_ERROR,
		    "protocol version %llu is not supported: use %d to %d",
		    (unsigned long long)protocol, WIRE_PROTOCOL_MIN,
		    WIRE_PROTOCOL);
		return;
	}
	if (errors.p != NULL && !mp_span_eq(errors, "map") &&
	    !mp_span_eq(errors, "text") && !mp_span_eq(errors, "string")) {
		send_error(c, f->msgid, WIRE_USAGE,
		    "hello: the option 'errors' must be \"map\", \"text\" or "
		    "\"string\"");
		return;
	}
	if (who.p != NULL && !set_represented_client(c, who)) {
		send_error(c, f->msgid, WIRE_DENIED,
		    "hello: the option 'who' requires a valid client name and "
		    "a Unix socket connection from the user that runs the "
		    "server");
		stop_reading(c);
		return;
	}
	if (errors.p != NULL) {
		c->errors_as_map = mp_span_eq(errors, "map");
		c->errors_as_string = mp_span_eq(errors, "string");
	}
	if (is_own_group(&c->service->opt, group))
		answer_hello(c, f->msgid);
	else
		select_other_group(c, f, group);
}

/* ---- methods about connections ----------------------------------------- */

static void
put_client(struct mp_buf *b, struct conn *c)
{
	char id[24];

	identify_client(c);
	(void)snprintf(id, sizeof(id), "%llu", (unsigned long long)c->id);
	mp_put_map(b, 7);
	mp_put_kv_str(b, "client", id);
	mp_put_kv_str(b, "who", c->who);
	mp_put_kv_str(b, "from", users_get_name(c->user));
	mp_put_kv_u64(b, "age_ms", (boot_ns() - c->since_ns) / 1000000);
	mp_put_kv_u64(b, "requests", c->requests_total);
	mp_put_kv_u64(b, "open", c->requests);
	mp_put_kv_u64(b, "unread_bytes", c->out.bytes);
}

static void
answer_clients(struct conn *c, uint64_t msgid)
{
	const struct service *s = c->service;
	struct mp_buf b;
	uint32_t n = 0;

	for (uint32_t i = 0; i < s->slots; i++)
		n += s->slot[i] != NULL && s->slot[i]->state == CONN_OPEN;
	mp_buf_init(&b);
	frame_put_ok(&b, msgid);
	mp_put_array(&b, n);
	for (uint32_t i = 0; i < s->slots; i++)
		if (s->slot[i] != NULL && s->slot[i]->state == CONN_OPEN)
			put_client(&b, s->slot[i]);
	send_answer(c, &b);
}

/* Handle the request "clients.close", whose parameter is a client ID. */
static void
close_client(struct conn *c, const struct frame *f)
{
	struct mp_cur cur = mp_cur_span(f->params);
	struct conn *other = NULL;
	struct mp_span text;
	uint32_t count;
	char id[24] = "", quoted[400];
	struct mp_buf b;

	if (mp_read_array(&cur, &count) == 0 && count == 1 &&
	    mp_read_bytes(&cur, &text) == 0 && text.len < sizeof(id)) {
		memcpy(id, text.p, text.len);
		other = conn_by_id(c->service, strtoull(id, NULL, 10));
	}
	if (other == NULL || other == c) {
		send_error(
		    c, f->msgid, WIRE_ABSENT, "no other client has this ID");
		return;
	}
	log_event(HOST_INFO, "event=client.closed client=%s by=%s", id,
	    log_quote(quoted, sizeof(quoted), c->who));
	conn_kill(other);
	mp_buf_init(&b);
	frame_put_ok(&b, f->msgid);
	mp_put_nil(&b);
	send_answer(c, &b);
}

/*
 * Handle the methods that list or close client connections.  Return false for
 * all other methods.
 */
static bool
handle_clients_method(struct conn *c, const struct frame *f)
{
	if (f->type != FRAME_REQUEST)
		return false;
	if (mp_span_eq(f->method, "clients"))
		answer_clients(c, f->msgid);
	else if (mp_span_eq(f->method, "clients.close"))
		close_client(c, f);
	else
		return false;
	return true;
}

/*
 * Handle the methods with which raftd-kafka applies the access rules.  Return
 * false for all other methods.  "access.rules" returns the rules.
 * "access.denied" logs a refusal; its parameters are who, method and cause.
 */
static bool
handle_access_method(struct conn *c, const struct frame *f)
{
	const struct service_options *opt = &c->service->opt;
	const bool wants_rules = mp_span_eq(f->method, "access.rules");
	struct mp_cur cur = mp_cur_span(f->params);
	struct mp_span who, method, cause;
	struct mp_buf b;
	uint32_t count;

	if (f->type != FRAME_REQUEST || opt->access == NULL ||
	    (!wants_rules && !mp_span_eq(f->method, "access.denied")))
		return false;
	if (mp_read_array(&cur, &count) == 0 && count == 3 &&
	    mp_read_bytes(&cur, &who) == 0 &&
	    mp_read_bytes(&cur, &method) == 0 &&
	    mp_read_bytes(&cur, &cause) == 0)
		log_denial(c->service, who, method, cause);
	mp_buf_init(&b);
	frame_put_ok(&b, f->msgid);
	if (wants_rules)
		access_put_rules(&b, opt->access, opt->access_version);
	else
		mp_put_nil(&b);
	send_answer(c, &b);
	return true;
}

/* ---- requests of the group --------------------------------------------- */

/*
 * Return true if new requests must be refused.  Usually, the server only stops
 * reading from a client that sends too fast.  But if the oldest requests have
 * already waited too long, the server is overloaded.  It must then keep
 * reading, so that it can refuse the new requests.  Otherwise they would wait
 * in the socket, and the client could not distinguish them from lost requests.
 */
static bool
is_overloaded(const struct conn *c)
{
	const struct service *s = c->service;

	return (c->requests >= s->opt.requests_max ||
		   host_pause(s->host) != 0) &&
	       host_is_overloaded(s->host);
}

/* Return true if the first parameter is REGISTRY_AUTH, and set its type. */
static bool
names_auth(const struct frame *f, enum mp_type *type)
{
	struct mp_cur cur = mp_cur_span(f->params), first;
	struct mp_span key;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count == 0)
		return false;
	first = cur;
	if (mp_read_bytes(&cur, &key) < 0 || !registry_is_auth(key))
		return false;
	*type = mp_peek(&first);
	return true;
}

/*
 * Decide whether a request comes from a process of this server.  Refuse other
 * requests for REGISTRY_AUTH, and return false.  reserved.h checks deletes and
 * transactions.
 *
 * A gateway writes this key in the name of its client, so that the access rules
 * apply.  It packs the key as text, but packs all keys of clients as bytes.
 */
static bool
check_sender(struct conn *c, const struct frame *f, bool *is_server)
{
	enum mp_type type;

	*is_server = c->represents && strcmp(c->who, WIRE_SERVER) == 0;
	if (*is_server || !names_auth(f, &type) ||
	    mp_span_eq(f->method, "delete"))
		return true;
	*is_server =
	    c->represents && type == MP_STR && mp_span_eq(f->method, "put");
	if (!*is_server && f->type == FRAME_REQUEST)
		send_error(c, f->msgid, WIRE_DENIED,
		    "the key '" REGISTRY_AUTH "' contains password hashes, and "
		    "only the server can use it: see raftkit-etcd-auth(7)");
	return *is_server;
}

static void
handle_frame(struct conn *c, const struct frame *f)
{
	struct service *s = c->service;
	bool is_server;

	if (f->type == FRAME_RESPONSE)
		return; /* ignore the response: the server sends no requests */
	s->stat.requests++;
	c->request_ns = s->turn_ns;
	if (c->must_leave && f->type == FRAME_REQUEST) {
		send_error(c, f->msgid, WIRE_BUSY,
		    "too many connections: closing this connection to make "
		    "room for another user");
		if (c->requests == 0)
			stop_reading(c);
		return;
	}
	if (f->has_ext) {
		if (f->type == FRAME_REQUEST)
			send_error(c, f->msgid, WIRE_USAGE,
			    "MessagePack ext values, such as timestamps, are "
			    "not supported");
		return;
	}
	if (f->type == FRAME_REQUEST && mp_span_eq(f->method, "hello")) {
		handle_hello(c, f);
		return;
	}
	if (is_overloaded(c)) {
		s->stat.flooded++;
		if (f->type == FRAME_REQUEST)
			send_error(c, f->msgid, WIRE_BUSY,
			    "too many requests: the server is overloaded");
		return;
	}
	if (!check_sender(c, f, &is_server) ||
	    (is_server && handle_access_method(c, f)) ||
	    (s->opt.access != NULL && !is_allowed(c, f)))
		return;
	c->requests_total++;
	if (s->opt.log_changes)
		log_change(c, f);
	if (handle_clients_method(c, f))
		return;
	if (f->type == FRAME_REQUEST && ++c->requests >= s->opt.requests_max)
		conn_pause(c, PAUSE_CONN_REQUESTS);
	host_client_request(s->host, c->id, f,
	    (c->errors_as_map ? HOST_ERRORS_AS_MAP : 0) |
		(c->explains ? HOST_EXPLAIN : 0) |
		(is_server ? HOST_SERVER : 0));
}

/* Return the message ID of the incomplete request in the buffer, or 0. */
static uint64_t
get_partial_msgid(const struct frame_reader *r)
{
	struct mp_cur cur = mp_cur(r->data + r->start, r->end - r->start);
	uint64_t type, msgid;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count != 4 ||
	    mp_read_u64(&cur, &type) < 0 || type != FRAME_REQUEST ||
	    mp_read_u64(&cur, &msgid) < 0)
		return 0;
	return msgid;
}

static void
refuse_malformed(struct conn *c, int err)
{
	c->service->stat.malformed++;
	log_event(HOST_DEBUG, "event=client.malformed client=%llu",
	    (unsigned long long)c->id);
	if (err == -E2BIG)
		send_error(c, get_partial_msgid(&c->reader), WIRE_TOO_LARGE,
		    "the message is too large: the limits are %zu bytes, %d "
		    "objects and %d nesting levels",
		    c->service->opt.frame_len_max, MP_OBJECTS_MAX,
		    MP_DEPTH_MAX);
	else
		send_error(
		    c, 0, WIRE_PROTOCOL_ERROR, "not a MessagePack-RPC message");
	stop_reading(c);
}

/*
 * Handle the complete messages in the buffer, until the connection is paused.
 */
static void
read_frames(struct conn *c)
{
	struct frame f;
	int ret;

	while (c->state == CONN_OPEN && c->pause == 0) {
		if (host_pause(c->service->host) != 0 && !is_overloaded(c)) {
			conn_pause(c, PAUSE_CONN_HOST);
			return;
		}
		ret = frame_next(&c->reader, &f);
		if (ret < 0)
			refuse_malformed(c, ret);
		if (ret <= 0)
			return;
		handle_frame(c, &f);
	}
}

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

/*
 * Limit the total memory used by incomplete messages.  Above the limit, the
 * connection that has been silent for the longest time gets an error.
 * Therefore clients that never complete their requests do not block other
 * clients.
 */
static void
limit_input(struct conn *c)
{
	struct service *s = c->service;
	struct conn *idle;

	count_input(c);
	while (s->input_bytes > s->opt.input_bytes_max &&
	       (idle = TAILQ_FIRST(&s->holding)) != NULL) {
		/* After a long message, the buffer can be large but empty. */
		if (idle->state == CONN_OPEN &&
		    idle->reader.end > idle->reader.start) {
			send_error(idle, get_partial_msgid(&idle->reader),
			    WIRE_BUSY,
			    "too many clients with incomplete messages");
			stop_reading(idle);
		}
		frame_reader_release(&idle->reader);
		frame_reader_lenient(&idle->reader);
		count_input(idle);
	}
}

static void
handle_read_end(struct conn *c, int err)
{
	struct tls *tls = c->service->opt.tls;
	char why[TLS_REASON_MAX], quoted[300];

	if (tls != NULL && tls_refused(tls, c->fd, why))
		log_once_per_minute(&c->service->refusals, HOST_WARN,
		    "event=client.refused from=%s cause=%s",
		    users_get_name(c->user),
		    log_quote(quoted, sizeof(quoted), why));
	if (err == 0 && (c->requests > 0 || c->out.bytes > 0)) {
		/* Send the remaining answers, because the client may still be
		 * reading, as in `printf ... | nc -N`. */
		c->state = CONN_ENDED;
		(void)event_del(&c->read_ev);
		mark_dirty(c);
		return;
	}
	conn_kill(c);
}

static void
discard_input(struct conn *c)
{
	uint8_t junk[16384];
	ssize_t n = read(c->fd, junk, sizeof(junk));

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n > 0 && (size_t)n < c->linger_bytes)
		c->linger_bytes -= (size_t)n;
	else
		conn_kill(c);
}

static void
read_cb(evutil_socket_t fd, short what, void *arg)
{
	struct conn *c = arg;
	uint8_t *p;
	size_t room;
	ssize_t n;

	(void)what;
	if (c->state == CONN_LINGER) {
		discard_input(c);
		return;
	}
	if (c->state != CONN_OPEN)
		return;
	if (host_pause(c->service->host) != 0) {
		conn_pause(c, PAUSE_CONN_HOST);
		return;
	}
	borrow_buffer(c);
	p = frame_room(&c->reader, &room);
	if (p == NULL) {
		conn_kill(c);
		return;
	}
	n = read(fd, p, room);
	if (n > 0) {
		frame_filled(&c->reader, (size_t)n);
		read_frames(c);
	} else if (n == 0)
		handle_read_end(c, 0);
	else if (errno != EAGAIN && errno != EINTR)
		handle_read_end(c, -errno);
	return_buffer(c);
	limit_input(c);
}

/* ---- writing ----------------------------------------------------------- */

static void
start_linger(struct conn *c)
{
	if (shutdown(c->fd, SHUT_WR) < 0) {
		conn_kill(c);
		return;
	}
	c->state = CONN_LINGER;
	c->linger_ns = boot_ns() + SERVICE_LINGER_NS;
	c->linger_bytes = SERVICE_LINGER_BYTES;
	TAILQ_INSERT_TAIL(&c->service->linger, c, linger);
	frame_reader_release(&c->reader);
	limit_input(c);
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
			host_log_slow(c->service->host, &u->spent);
		if (!c->explains)
			continue;
		frame_put_notify(&b, "explain");
		mp_put_array(&b, 2);
		mp_put_u64(&b, u->msgid);
		request_times_put(&b, &u->spent);
	}
	free_times(c);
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

	ret = outq_flush(&c->out, c->fd);
	if (ret == 0 && !STAILQ_EMPTY(&c->times)) {
		explain_answers(c, sent_ns);
		ret = outq_flush(&c->out, c->fd);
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

static void
write_cb(evutil_socket_t fd, short what, void *arg)
{
	struct conn *c = arg;

	(void)fd;
	(void)what;
	mark_dirty(c);
}

/*
 * Resume reading from the connections that no longer need to be paused.
 */
static void
resume_paused(struct service *s)
{
	struct conn *c, *next;
	bool flooded;

	if (TAILQ_EMPTY(&s->paused))
		return;
	flooded = host_is_overloaded(s->host);
	if (host_pause(s->host) != 0 && !flooded)
		return;
	for (c = TAILQ_FIRST(&s->paused); c != NULL; c = next) {
		next = TAILQ_NEXT(c, paused);
		c->pause &= ~(unsigned)PAUSE_CONN_HOST;
		/* Resume only when the open requests have dropped to half the
		 * limit.  Otherwise the connection would pause after each
		 * request. */
		if (c->requests <= s->opt.requests_max / 2 || flooded)
			c->pause &= ~(unsigned)PAUSE_CONN_REQUESTS;
		if (c->out.bytes <= s->opt.output_bytes_max / 32)
			c->pause &= ~(unsigned)PAUSE_CONN_OUTPUT;
		if (c->pause != 0)
			continue;
		TAILQ_REMOVE(&s->paused, c, paused);
		c->is_paused = false;
		if (c->state != CONN_OPEN)
			continue;
		/* read_frames() can pause the connection again. */
		read_frames(c);
		return_buffer(c);
		limit_input(c);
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
	/* Test the list before the call, because service_flush() runs several
	 * times in a turn and the list is usually empty. */
	if (!TAILQ_EMPTY(&s->dirty))
		flush_dirty(s);
	resume_paused(s);
	/* Some of the requests that were just read may already have answers. */
	if (!TAILQ_EMPTY(&s->dirty))
		flush_dirty(s);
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
	    .message = "too many connections",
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
conn_new(struct service *s, int fd, const char *user, struct conn **out)
{
	struct conn *c;
	uint32_t i;

	if (s->free_slots == 0 && slots_grow(s) < 0)
		return -ENOMEM;
	c = calloc(1, sizeof(*c));
	if (c == NULL)
		return -ENOMEM;
	c->service = s;
	c->fd = fd;
	c->since_ns = boot_ns();
	c->request_ns = s->turn_ns;
	c->user = users_add(s->users, user);
	frame_reader_init(&c->reader, s->opt.frame_len_max);
	frame_reader_lenient(&c->reader);
	outq_init(&c->out);
	STAILQ_INIT(&c->times);
	if (c->user == NULL ||
	    event_assign(&c->read_ev, s->base, fd, EV_READ | EV_PERSIST,
		read_cb, c) < 0 ||
	    event_assign(&c->write_ev, s->base, fd, EV_WRITE | EV_PERSIST,
		write_cb, c) < 0 ||
	    event_add(&c->read_ev, NULL) < 0) {
		users_remove(s->users, c->user);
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
pause_accepting(struct service *s, int err)
{
	unsigned i;

	log_event(
	    HOST_ERROR, "event=client.accept error=\"%s\"", strerror(-err));
	for (i = 0; i < s->listeners; i++)
		(void)event_del(s->listening[i].event);
	s->accept_retry_ns = boot_ns() + SERVICE_ACCEPT_RETRY_NS;
}

/*
 * Return the number of connections that use descriptors of this process.  TLS
 * connections that were passed to other groups also count, because this process
 * still encrypts and decrypts their data.
 */
static uint32_t
count_connections(const struct service *s)
{
	uint32_t tls = s->opt.tls != NULL ? tls_open(s->opt.tls) : 0;

	return s->open + (tls > s->secure ? tls - s->secure : 0);
}

/*
 * Return true if the user of a Unix socket is an administrator.  It is enough
 * if the user has `admin` access to the Raft group of this process.
 */
static bool
is_admin(const struct service *s, const char *user)
{
	const struct service_options *opt = &s->opt;
	struct access_grants *g;
	char own[USERS_NAME_MAX];
	bool is;

	(void)snprintf(own, sizeof(own), "uid:%lu", (unsigned long)geteuid());
	if (opt->access == NULL)
		return strcmp(user, "uid:0") == 0 || strcmp(user, own) == 0;
	g = access_grants_new(opt->access, user, opt->group, opt->group_name);
	is = g != NULL && access_is_admin(g);
	access_grants_free(g);
	return is;
}

enum place { PLACE_NONE, PLACE_NORMAL, PLACE_ADMIN };

/*
 * Return whether the client can be disconnected without losing a request or an
 * answer.
 */
static bool
is_idle(const struct conn *c)
{
	char byte;

	return c->requests == 0 && c->wanted_group == NULL &&
	       c->out.bytes == 0 && c->reader.end == c->reader.start &&
	       c->service->turn_ns - c->request_ns >= SERVICE_IDLE_NS &&
	       recv(c->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT) < 0;
}

/*
 * Return the least recently used connection of this user.  Prefer connections
 * without open requests and watches.
 */
static struct conn *
find_least_used(const struct service *s, const struct user *u)
{
	struct conn *best = NULL, *c;
	bool waits, best_waits = true;

	for (uint32_t i = 0; i < s->slots; i++) {
		c = s->slot[i];
		if (c == NULL || c->user != u || c->state != CONN_OPEN ||
		    c->is_admin_place || c->must_leave)
			continue;
		waits = c->requests > 0 || c->watches;
		if (best == NULL || waits < best_waits ||
		    (waits == best_waits && c->request_ns < best->request_ns)) {
			best = c;
			best_waits = waits;
		}
	}
	return best;
}

/*
 * Make room for a new connection of `user`.  Find the user with the most
 * connections, and close one of these connections.  Do so only if that user has
 * at least two more connections than `user`.  Return false if no room can be
 * made.
 *
 * An idle connection is closed immediately.  A busy connection stays open for
 * now, because a request in transit would get no answer.  It is closed once it
 * becomes idle, or after the server has refused its next request.
 */
static bool
make_room(struct service *s, const char *user)
{
	const struct user *most =
	    users_largest(s->users, users_count(s->users, user) + 1);
	struct conn *c = most != NULL ? find_least_used(s, most) : NULL;

	if (c == NULL)
		return false;
	if (is_idle(c)) {
		conn_free(c);
		return true;
	}
	if (s->leaving_count == SERVICE_LEAVING_MAX)
		return false;
	c->must_leave = true;
	TAILQ_INSERT_TAIL(&s->leaving, c, leaving);
	s->leaving_count++;
	return true;
}

/*
 * Close the connections in the list `leaving` that are idle now.  Return the
 * time of the next check.
 */
static uint64_t
close_leaving(struct service *s)
{
	struct conn *c, *next;

	for (c = TAILQ_FIRST(&s->leaving); c != NULL; c = next) {
		next = TAILQ_NEXT(c, leaving);
		if (c->state == CONN_OPEN && is_idle(c))
			conn_kill(c);
	}
	return s->leaving_count > 0 ? s->turn_ns + SERVICE_IDLE_NS : UINT64_MAX;
}

/*
 * Decide whether the limits allow a new connection.  Administrators may open
 * extra connections beyond the normal limit, so that other users cannot lock
 * them out.
 */
static enum place
find_place(struct service *s, const char *user, bool is_unix)
{
	uint32_t open =
	    count_connections(s) - s->admins_open - s->leaving_count;

	if (open < s->opt.connections_max)
		return PLACE_NORMAL;
	if (is_unix && s->admins_open < s->opt.admins_max && is_admin(s, user))
		return PLACE_ADMIN;
	return make_room(s, user) ? PLACE_NORMAL : PLACE_NONE;
}

static void
take_place(struct conn *c, enum place place)
{
	c->is_admin_place = place == PLACE_ADMIN;
	c->service->admins_open += c->is_admin_place;
}

static void
accept_cb(evutil_socket_t lfd, short what, void *arg)
{
	struct listening *l = arg;
	struct service *s = l->service;
	bool in_clear = s->opt.tls == NULL || l->listener.addr.is_unix;
	char user[USERS_NAME_MAX];
	enum place place;
	struct conn *c;
	int i, fd;

	(void)lfd;
	(void)what;
	for (i = 0; i < SERVICE_ACCEPT_MAX; i++) {
		fd = net_accept(&l->listener);
		if (fd == -EAGAIN)
			return;
		if (fd == -EMFILE || fd == -ENFILE || fd == -ENOBUFS ||
		    fd == -ENOMEM) {
			pause_accepting(s, fd);
			return;
		}
		if (fd < 0)
			continue; /* the client has disconnected */
		users_name_of_socket(fd, user);
		place = find_place(s, user, l->listener.addr.is_unix);
		if (place == PLACE_NONE) {
			refuse_connection(s, fd, in_clear);
			continue;
		}
		if (!in_clear)
			fd = tls_wrap(s->opt.tls, fd, TLS_ACCEPT, NULL);
		if (fd < 0)
			continue;
		if (conn_new(s, fd, user, &c) < 0) {
			refuse_connection(s, fd, in_clear);
			continue;
		}
		take_place(c, place);
		c->is_unix = l->listener.addr.is_unix;
		c->is_secure = !in_clear;
		s->secure += c->is_secure;
	}
}

void
service_add_connection(
    struct service *s, int fd, const char *who, uint8_t *data, size_t len)
{
	char user[USERS_NAME_MAX];
	enum place place;
	struct conn *c;
	bool is_unix;

	/* The first process decrypts and relays the data of a TLS client.  The
	 * socket's credentials are therefore those of the server itself, so use
	 * the client's name instead. */
	if (strncmp(who, NAMELESS, strlen(NAMELESS)) == 0)
		(void)snprintf(user, sizeof(user), "%s", who);
	else
		users_name_of_socket(fd, user);
	is_unix = strncmp(user, "uid:", 4) == 0;
	place = find_place(s, user, is_unix);
	if (place == PLACE_NONE || conn_new(s, fd, user, &c) < 0) {
		refuse_connection(s, fd, true);
		free(data);
		return;
	}
	take_place(c, place);
	c->is_unix = is_unix;
	if (strcmp(who, NAMELESS) != 0)
		(void)snprintf(c->who, sizeof(c->who), "%s", who);
	c->reader.data = data;
	c->reader.end = c->reader.cap = len;
	read_frames(c);
	limit_input(c);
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
	s->users = users_new();
	mp_buf_init(&s->head);
	TAILQ_INIT(&s->dirty);
	TAILQ_INIT(&s->paused);
	TAILQ_INIT(&s->linger);
	TAILQ_INIT(&s->holding);
	TAILQ_INIT(&s->leaving);
	for (i = 0; i < count; i++) {
		s->listening[i].service = s;
		s->listening[i].listener = listener[i];
	}
	s->listeners = count;
	if (s->users == NULL) {
		service_free(s);
		return -ENOMEM;
	}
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
service_free(struct service *s)
{
	uint32_t i;

	if (s == NULL)
		return;
	service_stop_listening(s);
	for (i = 0; i < s->slots; i++)
		if (s->slot[i] != NULL)
			conn_free(s->slot[i]);
	users_free(s->users);
	frame_reader_release(&s->shared);
	mp_buf_release(&s->head);
	free(s->slot);
	free(s->free_slot);
	free(s);
}

void
service_set_options(struct service *s, const struct service_options *opt)
{
	/* frame_len_max cannot change, because open connections use it. */
	assert(opt->frame_len_max == s->opt.frame_len_max);
	s->opt = *opt;
}

uint64_t
service_tick(struct service *s, struct host_time t)
{
	struct conn *c, *following;
	uint64_t next;
	unsigned i;

	s->turn_ns = t.mono_ns;
	next = close_leaving(s);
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

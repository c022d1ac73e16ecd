/*
 * test_client.c - calls of the client library to servers that misbehave.
 *
 * The servers run in the same event loop, on Unix sockets in a scratch
 * directory.  The clock is simulated, so a busy machine causes no timeouts.
 */
#include <check.h>
#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/client_internal.h"
#include "raftctl/lib/wire/frame.h"
#include "tests/common/suite.h"

#define SERVERS 3
#define CONNS_MAX 64

enum mode {
	ECHO,	    /* return the params, if short */
	FAIL,	    /* return .status .times times, then act as .then */
	SILENT,	    /* read requests, never respond */
	PATIENT,    /* the same, but return .status to a cancelled one */
	HANG_UP,    /* close on a request, .times times, then echo */
	GARBAGE,    /* send bytes that are not MessagePack-RPC */
	REVERSE,    /* answer groups of ten requests in reverse order */
	DENY_HELLO, /* refuse hello */
	REFUSE,	    /* send .status and close the connection */
	STRANGER,   /* the same with another protocol */
	DEAF,	    /* do not even read */
};

struct server;
struct peer {
	struct server *server;
	struct event *ev;
	struct frame_reader reader;
	struct mp_buf out;
	uint64_t held[10];
	unsigned held_count;
	uint64_t due_ms; /* when to read the waiting requests; 0: none waits */
	unsigned reads;
	int fd;
};

struct server {
	char path[108];
	struct event *ev;
	struct peer peers[CONNS_MAX];
	enum mode mode, then;
	enum wire_status status;
	unsigned times;
	const char *busy_for;	   /* method that is always refused, or NULL */
	enum wire_status no_group; /* response to a request for a group */
	unsigned group;		   /* group in hello, 0: groups unknown */
	unsigned accepted, calls, cancels; /* counters */
	const char *cluster;		   /* cluster in hello, NULL: "ours" */
	/* its addresses in the list of members; NULL: its path */
	const char *client, *peer;
	bool is_sick, is_slow;
	/* delay of a connection's first requests, and of its later ones */
	unsigned first_delay_ms, delay_ms;
	int fd;
};

static char dir[] = "/tmp/test_client.XXXXXX";
static char list[SERVERS * 120];
static struct event_base *base;
static struct server servers[SERVERS];
static unsigned leader;	  /* leader in hello, 1 to SERVERS; 0: none */
static bool has_queue;	  /* the servers send WIRE_WAITING */
static bool has_sessions; /* hello contains the server's time */
static struct {
	char id[64];
	uint64_t seq, ack, since;
	bool own; /* the option of the call itself is present */
} seen;
/* Largest distance from a write to the oldest open one. */
static uint64_t widest;
static struct client_set *set;
static struct client *client;

/* ---- the clock -------------------------------------------------------- */

static uint64_t clock_ms = 1000000;

/* Replace clock_gettime() of the C library, also for libevent. */
int
clock_gettime(clockid_t clock, struct timespec *ts)
{
	(void)clock;
	ts->tv_sec = (time_t)(clock_ms / 1000);
	ts->tv_nsec = (long)(clock_ms % 1000 * 1000000);
	return 0;
}

/* Handle events until none is ready, then advance the clock by 1 ms. */
static void
turn(void)
{
	ck_assert_int_ge(event_base_loop(base, EVLOOP_NONBLOCK), 0);
	clock_ms++;
	for (struct server *s = servers; s < servers + SERVERS; s++)
		for (unsigned i = 0; i < s->accepted && i < CONNS_MAX; i++)
			if (s->peers[i].due_ms != 0 &&
			    s->peers[i].due_ms <= clock_ms)
				event_add(s->peers[i].ev, NULL);
}

/* ---- the resolver ----------------------------------------------------- */

#define NAME "cluster.test:7000"

static const char *name_order = "012"; /* the servers that NAME has */
static unsigned lookups;

/* Replace getaddrinfo() of the C library.  A name resolves to the sockets. */
int
getaddrinfo(const char *name, const char *service, const struct addrinfo *req,
    struct addrinfo **pai)
{
	static struct sockaddr_un un[SERVERS];
	static struct addrinfo found[SERVERS];

	(void)name, (void)service, (void)req;
	for (unsigned i = 0; name_order[i] != '\0'; i++) {
		un[i].sun_family = AF_UNIX;
		memcpy(un[i].sun_path, servers[name_order[i] - '0'].path,
		    sizeof(un[i].sun_path));
		found[i] = (struct addrinfo){.ai_addrlen = sizeof(un[i]),
		    .ai_addr = (struct sockaddr *)&un[i],
		    .ai_next =
			name_order[i + 1] != '\0' ? &found[i + 1] : NULL};
	}
	lookups++;
	*pai = found;
	return 0;
}

void
freeaddrinfo(struct addrinfo *ai)
{
	(void)ai;
}

/* ---- servers ---------------------------------------------------------- */

static void
peer_close(struct peer *p)
{
	event_free(p->ev);
	close(p->fd);
	frame_reader_release(&p->reader);
	mp_buf_release(&p->out);
	memset(p, 0, sizeof(*p));
}

static void
put_fail(struct mp_buf *b, uint64_t msgid, enum wire_status status)
{
	struct wire_error e = {.status = status,
	    .message = "simulated error",
	    .reason = status == WIRE_NO_LEADER ? WIRE_REASON_NOT_RUNNING
		      : status == WIRE_BUSY && has_queue
			  ? WIRE_REASON_OVERLOADED
			  : WIRE_REASON_NONE};

	frame_put_error(b, msgid);
	wire_put_error(b, &e, true);
	mp_put_nil(b);
}

/* Store the session options of the last call in seen. */
static void
note_session(const struct frame *f)
{
	struct mp_cur c = mp_cur_span(f->params);
	struct mp_span id;
	struct mp_map m;
	uint32_t count;

	memset(&seen, 0, sizeof(seen));
	if (mp_read_array(&c, &count) < 0 || count != 2 || mp_skip(&c) < 0 ||
	    mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "session", &id, sizeof(seen.id) - 1) < 0)
		return;
	memcpy(seen.id, id.p, id.len);
	ck_assert_int_eq(mp_get_u64(&m, "seq", &seen.seq), 0);
	ck_assert_int_eq(mp_get_u64(&m, "ack", &seen.ack), 0);
	ck_assert_int_eq(mp_get_u64(&m, "since", &seen.since), 0);
	ck_assert_int_eq(mp_get_bool(&m, "own", &seen.own), 0);
	if (seen.seq - seen.ack > widest)
		widest = seen.seq - seen.ack;
}

static void
put_members(struct mp_buf *b, const struct server *from)
{
	unsigned count = 0;

	for (int i = 0; i < SERVERS; i++)
		count += servers[i].cluster == from->cluster;
	mp_put_array(b, count);
	for (const struct server *s = servers; s < servers + SERVERS; s++) {
		if (s->cluster != from->cluster)
			continue;
		mp_put_map(b, 2);
		mp_put_kv_str(
		    b, "address", s->peer != NULL ? s->peer : s->path);
		mp_put_str(b, "client");
		mp_put_array(b, 1);
		mp_put_str(b, s->client != NULL ? s->client : s->path);
	}
}

/* Answer a request.  Return false to close the connection. */
static bool
answer(struct peer *p, const struct frame *f)
{
	struct server *s = p->server;

	if (s->mode == REFUSE || s->mode == STRANGER) {
		if (!mp_span_eq(f->method, "hello"))
			return true;
		if (s->mode == REFUSE)
			put_fail(&p->out, 0, s->status);
		else
			mp_put_str(&p->out, "HTTP/1.1 400 Bad Request");
		return true;
	}
	if (mp_span_eq(f->method, "hello")) {
		if (s->mode == DENY_HELLO) {
			put_fail(&p->out, f->msgid, WIRE_DENIED);
			return true;
		}
		if (s->no_group != WIRE_OK) {
			put_fail(&p->out, f->msgid, s->no_group);
			s->mode = HANG_UP;
			return true;
		}
		frame_put_ok(&p->out, f->msgid);
		mp_put_map(&p->out,
		    has_sessions + (s->group != 0) + (leader != 0 ? 5 : 0));
		if (leader != 0) {
			mp_put_kv_u64(&p->out, "id", (size_t)(s - servers) + 1);
			mp_put_kv_u64(&p->out, "leader", leader);
			mp_put_kv_bool(&p->out, "sick", s->is_sick);
			mp_put_kv_bool(&p->out, "slow", s->is_slow);
			mp_put_kv_str(&p->out, "cluster",
			    s->cluster != NULL ? s->cluster : "ours");
		}
		if (s->group != 0)
			mp_put_kv_u64(&p->out, "group", s->group);
		if (has_sessions)
			mp_put_kv_u64(&p->out, "time", 4711);
		return true;
	}
	if (f->type == FRAME_NOTIFY) {
		struct mp_cur c = mp_cur_span(f->params);
		uint64_t msgid;
		uint32_t count;

		ck_assert(mp_span_eq(f->method, "cancel"));
		ck_assert_int_eq(mp_read_array(&c, &count), 0);
		ck_assert_int_eq(mp_read_u64(&c, &msgid), 0);
		s->cancels++;
		if (s->mode == PATIENT)
			put_fail(&p->out, msgid, s->status);
		return true;
	}
	if (mp_span_eq(f->method, "members.local")) {
		frame_put_ok(&p->out, f->msgid);
		put_members(&p->out, s);
		return true;
	}
	s->calls++;
	note_session(f);
	if (s->busy_for != NULL && mp_span_eq(f->method, s->busy_for)) {
		put_fail(&p->out, f->msgid, WIRE_BUSY);
		return true;
	}
	if (s->mode == FAIL && s->times > 0) {
		if (--s->times == 0)
			s->mode = s->then;
		put_fail(&p->out, f->msgid, s->status);
		return true;
	}
	if (s->mode == HANG_UP && s->times > 0) {
		s->times--;
		return false;
	}
	if (s->mode == REVERSE) {
		p->held[p->held_count++] = f->msgid;
		if (p->held_count < 10)
			return true;
		while (p->held_count > 0) {
			p->held_count--;
			frame_put_ok(&p->out, p->held[p->held_count]);
			mp_put_u64(&p->out, p->held[p->held_count]);
		}
	} else if (s->mode == PATIENT)
		return true;
	else if (s->mode == GARBAGE)
		mp_put_str(&p->out, "HTTP/1.1 400 Bad Request");
	else if (s->mode != SILENT) {
		frame_put_ok(&p->out, f->msgid);
		if (f->params.len < 1000)
			mp_put_raw(&p->out, f->params.p, f->params.len);
		else
			mp_put_nil(&p->out);
	}
	return true;
}

/* Return true if the requests are still on their way.  A turn resumes them. */
static bool
is_delayed(struct peer *p)
{
	const struct server *s = p->server;

	if (p->due_ms == 0)
		p->due_ms = clock_ms +
			    (p->reads == 0 ? s->first_delay_ms : s->delay_ms);
	if (clock_ms < p->due_ms) {
		event_del(p->ev);
		return true;
	}
	p->due_ms = 0;
	p->reads++;
	return false;
}

static void
peer_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct peer *p = ctx;
	struct frame f;
	uint8_t *data;
	size_t room;
	ssize_t n;

	(void)what;
	if (is_delayed(p))
		return;
	data = frame_room(&p->reader, &room);
	ck_assert_ptr_nonnull(data);
	n = read(fd, data, room);
	if (n <= 0) {
		peer_close(p);
		return;
	}
	frame_filled(&p->reader, (size_t)n);
	while (frame_next(&p->reader, &f) == 1)
		if (!answer(p, &f)) {
			peer_close(p);
			return;
		}
	n = send(fd, p->out.data, p->out.len, MSG_NOSIGNAL);
	ck_assert(n == (ssize_t)p->out.len || errno == EPIPE);
	mp_buf_reset(&p->out);
	if (p->server->mode == REFUSE || p->server->mode == STRANGER)
		peer_close(p);
}

static void
accept_cb(evutil_socket_t fd, short what, void *ctx)
{
	struct server *s = ctx;
	struct peer *p = s->peers;

	(void)what;
	while (p->server != NULL)
		p++;
	ck_assert(p < s->peers + CONNS_MAX);
	p->server = s;
	p->fd = accept(fd, NULL, NULL);
	ck_assert_int_ge(p->fd, 0);
	frame_reader_init(&p->reader, 1 << 20);
	p->ev = event_new(base, p->fd, EV_READ | EV_PERSIST, peer_cb, p);
	if (s->mode != DEAF)
		event_add(p->ev, NULL);
	s->accepted++;
}

static void
server_down(struct server *s)
{
	for (int i = 0; i < CONNS_MAX; i++)
		if (s->peers[i].server != NULL)
			peer_close(&s->peers[i]);
	if (s->ev == NULL)
		return;
	event_free(s->ev);
	close(s->fd);
	unlink(s->path);
	s->ev = NULL;
}

static void
server_up(struct server *s)
{
	struct sockaddr_un un = {.sun_family = AF_UNIX};

	memcpy(un.sun_path, s->path, sizeof(s->path));
	s->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0);
	ck_assert_int_ge(s->fd, 0);
	ck_assert_int_eq(bind(s->fd, (struct sockaddr *)&un, sizeof(un)), 0);
	ck_assert_int_eq(listen(s->fd, 64), 0);
	s->ev = event_new(base, s->fd, EV_READ | EV_PERSIST, accept_cb, s);
	event_add(s->ev, NULL);
}

static void
setup(void)
{
	struct client_config config = {.endpoints = list, .stall_ms = 50};

	ck_assert_ptr_nonnull(mkdtemp(dir));
	base = event_base_new();
	list[0] = '\0';
	for (int i = 0; i < SERVERS; i++) {
		(void)snprintf(
		    servers[i].path, sizeof(servers[i].path), "%s/%d", dir, i);
		server_up(&servers[i]);
		strcat(list, i == 0 ? "unix:" : ",");
		strcat(list, servers[i].path);
	}
	ck_assert_int_eq(client_set_new(base, &config, &set, NULL), 0);
	client = client_new(set, 0);
	ck_assert_ptr_nonnull(client);
}

static void
teardown(void)
{
	client_free(client);
	client_set_free(set);
	for (int i = 0; i < SERVERS; i++)
		server_down(&servers[i]);
	event_base_free(base);
	rmdir(dir);
}

/* ---- calls ------------------------------------------------------------ */

struct outcome {
	unsigned done;
	unsigned by_status[WIRE_STATUS_COUNT];
	enum wire_status status;
	uint32_t attempts;
	uint64_t number; /* result with REVERSE */
	struct wire_error error;
	char endpoint[256];
};

static void
done_cb(const struct client_reply *r, void *ctx)
{
	struct outcome *o = ctx;
	struct mp_cur c = mp_cur_span(r->result);

	o->done++;
	o->by_status[r->status]++;
	o->status = r->status;
	o->attempts = r->attempts;
	(void)mp_read_u64(&c, &o->number);
	ck_assert((r->error == NULL) == (r->status == WIRE_OK));
	if (r->error != NULL)
		o->error = *r->error;
	if (r->endpoint != NULL)
		(void)snprintf(
		    o->endpoint, sizeof(o->endpoint), "%s", r->endpoint);
}

static void
start_call(struct outcome *o, unsigned flags, uint32_t timeout_ms)
{
	ck_assert_int_eq(
	    client_call(client, "test", mp_span("\x93\x01\x02\x03", 4), flags,
		timeout_ms, done_cb, o),
	    0);
}

static void
wait_for_calls(void)
{
	while (client_pending(client) > 0)
		turn();
}

static struct outcome
call(unsigned flags, uint32_t timeout_ms)
{
	struct outcome o = {0};

	start_call(&o, flags, timeout_ms);
	wait_for_calls();
	ck_assert_uint_eq(o.done, 1);
	return o;
}

static unsigned
calls_seen(void)
{
	return servers[0].calls + servers[1].calls + servers[2].calls;
}

START_TEST(test_call_is_answered_by_the_first_server)
{
	struct outcome o = call(0, 5000);

	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.attempts, 1);
	ck_assert_str_eq(o.endpoint + strlen("unix:"), servers[0].path);
	ck_assert_uint_eq(servers[0].calls, 1);
	ck_assert_uint_eq(servers[1].accepted + servers[2].accepted, 0);
}
END_TEST

START_TEST(test_many_calls_share_one_connection)
{
	struct outcome o = {0};

	for (int i = 0; i < 5000; i++)
		start_call(&o, 0, 20000);
	wait_for_calls();
	ck_assert_uint_eq(o.by_status[WIRE_OK], 5000);
	ck_assert_uint_eq(servers[0].accepted, 1);
	ck_assert_uint_eq(servers[0].calls, 5000);
}
END_TEST

START_TEST(test_answers_may_arrive_in_any_order)
{
	static struct outcome o[100];

	servers[0].mode = REVERSE;
	for (int i = 0; i < 100; i++)
		start_call(&o[i], 0, 20000);
	wait_for_calls();
	/* The msgid 1 was used by hello. */
	for (uint64_t i = 0; i < 100; i++)
		ck_assert_uint_eq(o[i].number, i + 2);
}
END_TEST

START_TEST(test_dead_servers_are_skipped)
{
	struct outcome o;

	server_down(&servers[0]);
	server_down(&servers[1]);
	o = call(0, 5000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.attempts, 1);
	ck_assert_str_eq(o.endpoint, servers[2].path);
}
END_TEST

START_TEST(test_call_without_servers_returns_unreachable_and_cause)
{
	struct outcome o;

	for (int i = 0; i < SERVERS; i++)
		server_down(&servers[i]);
	o = call(0, 60);
	ck_assert_int_eq(o.status, WIRE_UNREACHABLE);
	ck_assert_uint_eq(o.attempts, 0);
	ck_assert_ptr_nonnull(strstr(o.error.cause, "connect "));
	ck_assert_ptr_nonnull(
	    strstr(o.error.cause, ": no such file or directory"));
	o = call(CLIENT_ONCE, 60000);
	ck_assert_int_eq(o.status, WIRE_UNREACHABLE);
}
END_TEST

START_TEST(test_call_succeeds_when_a_server_returns)
{
	struct outcome o = {0};

	for (int i = 0; i < SERVERS; i++)
		server_down(&servers[i]);
	start_call(&o, 0, 20000);
	for (int i = 0; i < 100; i++)
		turn();
	ck_assert_uint_eq(o.done, 0);
	server_up(&servers[1]);
	wait_for_calls();
	ck_assert_int_eq(o.status, WIRE_OK);
}
END_TEST

START_TEST(test_unapplied_call_is_retried_on_another_server)
{
	struct outcome o;

	servers[0].mode = servers[1].mode = FAIL;
	servers[0].status = servers[1].status = WIRE_NO_LEADER;
	servers[0].times = servers[1].times = 1000;
	o = call(0, 20000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.attempts, 3);
	ck_assert_str_eq(o.endpoint, servers[2].path);
}
END_TEST

START_TEST(test_call_to_a_busy_server_is_retried)
{
	struct outcome o;

	servers[0].mode = FAIL;
	servers[0].status = WIRE_BUSY;
	servers[0].times = 2;
	o = call(0, 20000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.attempts, 3);
	ck_assert_uint_eq(servers[0].calls, 3);
}
END_TEST

START_TEST(test_deadline_returns_the_last_error)
{
	struct outcome o;

	for (int i = 0; i < SERVERS; i++) {
		servers[i].mode = FAIL;
		servers[i].status = WIRE_NO_LEADER;
		servers[i].times = UINT32_MAX;
	}
	o = call(0, 800);
	ck_assert_int_eq(o.status, WIRE_NO_LEADER);
	ck_assert_str_eq(o.error.message, "simulated error");
	ck_assert_uint_gt(o.attempts, 2);
}
END_TEST

/*
 * Begin a write in the session of the client, with the params
 * [1, {"own": true}].
 */
static void
session_begin(struct outcome *o, const char *method, uint32_t timeout_ms)
{
	static const uint8_t params[] = {
	    0x92, 0x01, 0x81, 0xa3, 'o', 'w', 'n', 0xc3};

	ck_assert_int_eq(
	    client_call(client, method, mp_span(params, sizeof(params)),
		CLIENT_SESSION, timeout_ms, done_cb, o),
	    0);
}

static struct outcome
session_call(uint32_t timeout_ms)
{
	struct outcome o = {0};

	session_begin(&o, "put", timeout_ms);
	wait_for_calls();
	ck_assert_uint_eq(o.done, 1);
	return o;
}

START_TEST(test_writes_of_a_session_are_numbered)
{
	char id[64];

	has_sessions = true;
	ck_assert_int_eq(session_call(5000).status, WIRE_OK);
	ck_assert_uint_eq(seen.seq, 1);
	ck_assert_uint_eq(seen.since, 4711);
	ck_assert(seen.own);
	memcpy(id, seen.id, sizeof(id));
	ck_assert_int_eq(session_call(5000).status, WIRE_OK);
	ck_assert_uint_eq(seen.seq, 2);
	ck_assert_uint_eq(seen.ack, 2);
	ck_assert_str_eq(seen.id, id);
}
END_TEST

START_TEST(test_session_limits_its_open_writes)
{
	struct outcome o = {0};

	has_sessions = true;
	widest = 0;
	for (int i = 0; i < 3000; i++)
		session_begin(&o, "put", 20000);
	wait_for_calls();
	ck_assert_uint_eq(o.done, 3000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(widest, 1023);
}
END_TEST

START_TEST(test_refused_write_does_not_block_others)
{
	struct outcome refused = {0}, o = {0};

	has_sessions = true;
	servers[0].busy_for = "delete";
	session_begin(&refused, "delete", 30000);
	for (int i = 0; i < 3000; i++)
		session_begin(&o, "put", 20000);
	while (o.done < 3000)
		turn();
	ck_assert_uint_eq(o.by_status[WIRE_OK], 3000);
	ck_assert_uint_eq(refused.done, 0);
}
END_TEST

START_TEST(test_session_write_is_retried_after_a_lost_connection)
{
	struct outcome o;

	has_sessions = true;
	servers[0].mode = HANG_UP;
	servers[0].times = 1;
	o = session_call(20000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.attempts, 2);
	ck_assert_uint_eq(seen.seq, 1);
}
END_TEST

START_TEST(test_session_write_is_retried_if_its_outcome_is_unknown)
{
	struct outcome o;

	has_sessions = true;
	servers[0].mode = FAIL;
	servers[0].status = WIRE_UNKNOWN;
	servers[0].times = 1;
	o = session_call(20000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.attempts, 2);
	ck_assert_uint_eq(seen.seq, 1);
}
END_TEST

START_TEST(test_lost_session_write_without_a_leader_is_unknown)
{
	struct outcome o;

	has_sessions = true;
	servers[0].mode = HANG_UP;
	servers[0].times = 1;
	for (int i = 1; i < SERVERS; i++) {
		servers[i].mode = FAIL;
		servers[i].status = WIRE_NO_LEADER;
		servers[i].times = UINT32_MAX;
	}
	servers[0].times = UINT32_MAX;
	o = session_call(300);
	ck_assert_int_eq(o.status, WIRE_UNKNOWN);
}
END_TEST

START_TEST(test_expired_session_is_replaced)
{
	struct outcome o;
	char id[64];

	has_sessions = true;
	ck_assert_int_eq(session_call(5000).status, WIRE_OK);
	memcpy(id, seen.id, sizeof(id));
	servers[0].mode = FAIL;
	servers[0].status = WIRE_SESSION;
	servers[0].times = 1;
	o = session_call(20000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(seen.seq, 1);
	ck_assert_str_ne(seen.id, id);
}
END_TEST

START_TEST(test_lost_write_of_an_expired_session_is_unknown)
{
	struct outcome o;

	has_sessions = true;
	servers[0].mode = HANG_UP;
	servers[0].times = 1;
	for (int i = 1; i < SERVERS; i++) {
		servers[i].mode = FAIL;
		servers[i].status = WIRE_SESSION;
		servers[i].times = UINT32_MAX;
	}
	o = session_call(20000);
	ck_assert_int_eq(o.status, WIRE_UNKNOWN);
}
END_TEST

/*
 * The next server returns these errors without looking at the log, so the first
 * server may still have applied the write.
 */
START_TEST(test_lost_write_that_is_then_refused_is_unknown)
{
	static const enum wire_status refusal[] = {
	    WIRE_DENIED, WIRE_TOO_LARGE, WIRE_METHOD, WIRE_NOSPACE};
	struct outcome o;

	has_sessions = true;
	servers[0].mode = HANG_UP;
	servers[0].times = 1;
	for (int i = 1; i < SERVERS; i++) {
		servers[i].mode = FAIL;
		servers[i].status = refusal[_i];
		servers[i].times = UINT32_MAX;
	}
	o = session_call(20000);
	ck_assert_int_eq(o.status, WIRE_UNKNOWN);
	ck_assert_uint_eq(o.attempts, 2);
	/* If no earlier attempt is in doubt, the call returns the error of the
	 * server. */
	o = session_call(20000);
	ck_assert_int_eq(o.status, refusal[_i]);
}
END_TEST

/* In the second variant, no server has received the write. */
START_TEST(test_only_an_unknown_outcome_postpones_the_deadline)
{
	struct outcome o = {0};

	has_sessions = true;
	for (int i = 0; i < SERVERS; i++)
		servers[i].mode = _i == 0 ? SILENT : DEAF;
	ck_assert_int_eq(
	    client_call(client, "test", mp_span("\x91\x80", 2),
		CLIENT_SESSION | CLIENT_UNTIL_KNOWN, 100, done_cb, &o),
	    0);
	for (int ms = 0; ms < 2000; ms++)
		turn();
	ck_assert_uint_eq(o.done, _i);
	servers[1].mode = ECHO;
	wait_for_calls();
	ck_assert_int_eq(o.status, _i == 0 ? WIRE_OK : WIRE_UNREACHABLE);
	ck_assert_uint_eq(client->last_seq, _i == 0);
}
END_TEST

START_TEST(test_server_without_sessions_gets_plain_writes)
{
	struct outcome o;

	servers[0].mode = HANG_UP;
	servers[0].times = 1;
	o = session_call(20000);
	ck_assert_int_eq(o.status, WIRE_UNKNOWN);
	ck_assert_uint_eq(seen.seq, 0);
	ck_assert_uint_eq(o.attempts, 1);
}
END_TEST

START_TEST(test_final_errors_are_not_retried)
{
	static const enum wire_status final[] = {WIRE_USAGE, WIRE_UNKNOWN,
	    WIRE_TOO_LARGE, WIRE_COMPACTED, WIRE_NOSPACE, WIRE_METHOD};
	struct outcome o;

	for (size_t i = 0; i < sizeof(final) / sizeof(final[0]); i++) {
		/* Set all servers, because the client leaves a server that is
		 * slow to respond to hello. */
		for (int k = 0; k < SERVERS; k++) {
			servers[k].mode = FAIL;
			servers[k].times = UINT32_MAX;
			servers[k].status = final[i];
		}
		o = call(0, 20000);
		ck_assert_int_eq(o.status, final[i]);
		ck_assert_uint_eq(o.attempts, 1);
	}
}
END_TEST

START_TEST(test_call_with_once_is_not_retried)
{
	struct outcome o;

	servers[0].mode = FAIL;
	servers[0].status = WIRE_NO_LEADER;
	servers[0].times = 1;
	o = call(CLIENT_ONCE, 20000);
	ck_assert_int_eq(o.status, WIRE_NO_LEADER);
	ck_assert_uint_eq(calls_seen(), 1);
}
END_TEST

START_TEST(test_sent_write_is_unknown_when_the_connection_breaks)
{
	struct outcome o;

	servers[0].mode = HANG_UP;
	servers[0].times = 1;
	o = call(0, 20000);
	ck_assert_int_eq(o.status, WIRE_UNKNOWN);
	ck_assert_uint_eq(calls_seen(), 1);
	ck_assert_ptr_nonnull(strstr(o.error.cause, servers[0].path));
	/* The next call uses another server. */
	o = call(0, 20000);
	ck_assert_int_eq(o.status, WIRE_OK);
}
END_TEST

START_TEST(test_read_is_retried_when_the_connection_breaks)
{
	struct outcome o;

	for (int i = 0; i < SERVERS; i++) {
		servers[i].mode = HANG_UP;
		servers[i].times = 2;
	}
	o = call(CLIENT_READ, 20000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.attempts, 7);
}
END_TEST

START_TEST(test_write_is_unknown_at_its_deadline)
{
	struct outcome o;

	servers[0].mode = SILENT;
	o = call(0, 120);
	ck_assert_int_eq(o.status, WIRE_UNKNOWN);
	ck_assert_uint_eq(calls_seen(), 1);
	ck_assert_ptr_nonnull(strstr(o.error.cause, servers[0].path));
}
END_TEST

/* There is no leader, and the servers wait longer for one than the client. */
START_TEST(test_write_without_a_leader_returns_no_leader)
{
	struct client_config config = {.endpoints = list, .stall_ms = 400};
	struct outcome o;

	client_free(client);
	client_set_free(set);
	ck_assert_int_eq(client_set_new(base, &config, &set, NULL), 0);
	client = client_new(set, 0);
	ck_assert_ptr_nonnull(client);
	has_sessions = true;
	for (int i = 0; i < SERVERS; i++) {
		servers[i].mode = PATIENT;
		servers[i].status = WIRE_NO_LEADER;
	}
	o = call(0, 300);
	ck_assert_int_eq(o.status, WIRE_NO_LEADER);
	ck_assert_int_eq(session_call(300).status, WIRE_NO_LEADER);
	/* The timeout is long enough to leave each server, which does not make
	 * the outcome unknown. */
	o = session_call(1800);
	ck_assert_int_eq(o.status, WIRE_NO_LEADER);
	ck_assert_uint_gt(o.attempts, 2);
}
END_TEST

START_TEST(test_unsent_write_is_unreachable_at_its_deadline)
{
	static uint8_t params[8 << 20] = {
	    0x92, 0x01, 0xc6, 0x00, 0x7f, 0xff, 0xf9};
	struct outcome o = {0};

	for (int i = 0; i < SERVERS; i++)
		servers[i].mode = DEAF;
	ck_assert_int_eq(
	    client_call(client, "test", mp_span(params, sizeof(params)), 0, 120,
		done_cb, &o),
	    0);
	wait_for_calls();
	ck_assert_int_eq(o.status, WIRE_UNREACHABLE);
}
END_TEST

START_TEST(test_refused_connection_returns_the_reason)
{
	struct outcome o;

	for (int i = 0; i < SERVERS; i++) {
		servers[i].mode = REFUSE;
		servers[i].status = WIRE_BUSY;
	}
	/* With this timeout, the call does not end just after a request was
	 * sent. */
	o = call(0, 2000);
	ck_assert_int_eq(o.status, WIRE_BUSY);
	ck_assert_uint_eq(calls_seen(), 0);
	for (int i = 0; i < SERVERS; i++)
		servers[i].mode = ECHO;
	ck_assert_int_eq(call(0, 20000).status, WIRE_OK);
}
END_TEST

START_TEST(test_server_of_another_protocol_is_a_protocol_error)
{
	for (int i = 0; i < SERVERS; i++)
		servers[i].mode = STRANGER;
	ck_assert_int_eq(call(0, 120).status, WIRE_PROTOCOL_ERROR);
	ck_assert_int_eq(call(CLIENT_READ, 120).status, WIRE_PROTOCOL_ERROR);
}
END_TEST

START_TEST(test_reads_and_new_writes_avoid_a_silent_server)
{
	struct outcome read = {0}, write = {0}, later;

	servers[0].mode = SILENT;
	start_call(&write, 0, 400);
	start_call(&read, CLIENT_READ, 20000);
	while (read.done == 0)
		turn();
	ck_assert_int_eq(read.status, WIRE_OK);
	ck_assert_uint_eq(write.done, 0);
	later.done = 0;
	memset(&later, 0, sizeof(later));
	start_call(&later, 0, 20000);
	while (later.done == 0)
		turn();
	ck_assert_int_eq(later.status, WIRE_OK);
	ck_assert_str_eq(later.endpoint, servers[1].path);
	wait_for_calls();
	ck_assert_int_eq(write.status, WIRE_UNKNOWN);
}
END_TEST

/*
 * The process is stopped, for example, but its socket still exists.  A session
 * needs the response to hello.
 */
START_TEST(test_client_replaces_a_server_that_ignores_hello)
{
	struct outcome o;

	has_sessions = true;
	servers[0].mode = servers[1].mode = DEAF;
	o = session_call(5000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_str_eq(o.endpoint, servers[2].path);
}
END_TEST

/*
 * If all servers need longer than the stall time, a client that always leaves
 * early would never get a response.
 */
START_TEST(test_stall_time_grows_if_all_servers_are_slow)
{
	for (int i = 0; i < SERVERS; i++)
		servers[i].mode = SILENT;
	ck_assert_int_eq(call(CLIENT_READ, 1500).status, WIRE_UNREACHABLE);
	ck_assert_uint_ge(calls_seen(), 2);
	ck_assert_uint_le(calls_seen(), 5);
}
END_TEST

/*
 * A server that responded to hello is slow, not dead.  But a read needs no
 * disk, so it gets less time.
 */
START_TEST(test_write_waits_longer_than_a_read_after_hello)
{
	struct client_config config = {
	    .endpoints = list, .greet_ms = 50, .stall_ms = 60000};

	client_free(client);
	client_set_free(set);
	ck_assert_int_eq(client_set_new(base, &config, &set, NULL), 0);
	client = client_new(set, 0);
	servers[0].mode = SILENT;
	ck_assert_int_eq(call(CLIENT_IDEMPOTENT, 1000).status, WIRE_UNKNOWN);
	ck_assert_uint_eq(servers[0].calls, 1);
	ck_assert_uint_eq(servers[1].calls, 0);
	ck_assert_int_eq(call(CLIENT_READ, 1000).status, WIRE_OK);
	ck_assert_uint_eq(servers[1].calls, 1);
}
END_TEST

/* The timeout may end just after the next attempt was sent. */
START_TEST(test_read_returns_refusal_unless_server_became_silent)
{
	struct client_config config = {
	    .endpoints = servers[0].path, .stall_ms = _i == 0 ? 60000 : 50};
	struct outcome o;

	servers[0].mode = FAIL;
	servers[0].status = WIRE_BUSY;
	servers[0].times = 1;
	servers[0].then = SILENT;
	client_free(client);
	client_set_free(set);
	ck_assert_int_eq(client_set_new(base, &config, &set, NULL), 0);
	client = client_new(set, 0);
	o = call(CLIENT_READ, 1000);
	ck_assert_uint_ge(o.attempts, 2);
	if (_i == 0) {
		ck_assert_int_eq(o.status, WIRE_BUSY);
		ck_assert_str_eq(o.error.message, "simulated error");
	} else
		ck_assert_int_eq(o.status, WIRE_UNREACHABLE);
}
END_TEST

/*
 * The name of the server, or a proxy, now leads to another machine.  The old
 * connection is silent, but nothing reports its end.
 */
START_TEST(test_client_reconnects_to_its_only_silent_server)
{
	struct client_config config = {
	    .endpoints = servers[0].path, .stall_ms = 50};
	bool is_left = _i == 1;

	client_free(client);
	client_set_free(set);
	ck_assert_int_eq(client_set_new(base, &config, &set, NULL), 0);
	client = client_new(set, 0);
	ck_assert_int_eq(call(0, 5000).status, WIRE_OK);
	event_del(servers[0].peers[0].ev);
	if (is_left) {
		clock_ms += 60;
		client_leave(client);
	} else
		ck_assert_int_eq(call(0, 200).status, WIRE_UNKNOWN);
	ck_assert_int_eq(call(0, 2000).status, WIRE_OK);
	ck_assert_uint_eq(servers[0].accepted, 2);
}
END_TEST

static struct link_delay delay;

/* Use the default limits, and delay the requests to all servers. */
static void
use_link(const char *endpoints, unsigned first_ms, unsigned later_ms)
{
	const struct client_config config = {
	    .endpoints = endpoints, .delay = &delay};

	client_free(client);
	client_set_free(set);
	ck_assert_int_eq(client_set_new(base, &config, &set, NULL), 0);
	client = client_new(set, 0);
	has_sessions = true;
	for (int i = 0; i < SERVERS; i++) {
		servers[i].first_delay_ms = first_ms;
		servers[i].delay_ms = later_ms;
	}
}

START_TEST(test_first_of_several_distant_servers_is_used)
{
	struct outcome o;

	use_link(list, 1800, 600);
	o = session_call(3000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(servers[0].calls, 1);
	ck_assert_uint_ge(link_delay_ms(&delay), 600);
	ck_assert_uint_le(link_delay_ms(&delay), 610);
}
END_TEST

START_TEST(test_only_a_soft_deadline_waits_for_a_distant_write)
{
	use_link(list, 1800, 600);
	set->has_soft_deadlines = _i == 1;
	ck_assert_int_eq(
	    session_call(2200).status, _i == 1 ? WIRE_OK : WIRE_UNKNOWN);
}
END_TEST

/* The caller has chosen the deadline before the link was measured. */
START_TEST(test_first_write_gets_the_time_of_a_slow_link)
{
	use_link(list, 1800, 4500);
	set->has_soft_deadlines = true;
	ck_assert_int_eq(session_call(5000).status, WIRE_OK);
}
END_TEST

START_TEST(test_time_for_a_connection_doubles)
{
	use_link(_i == 0 ? list : NAME, 7000, 10);
	ck_assert_int_eq(session_call(40000).status, WIRE_OK);
}
END_TEST

START_TEST(test_distant_server_gets_time_for_its_response)
{
	use_link(list, 900, 900);
	ck_assert_int_eq(session_call(5000).status, WIRE_OK);
	servers[0].delay_ms += 700; /* a long poll */
	ck_assert_uint_eq(call(CLIENT_READ, 5000).attempts, 1);
}
END_TEST

/* The second variant reads its first response together with the greeting. */
START_TEST(test_late_greeting_does_not_extend_the_limits)
{
	struct outcome o;

	use_link(list, 900, 0);
	o = _i == 0 ? session_call(5000) : call(CLIENT_READ, 5000);
	ck_assert_int_eq(o.status, WIRE_OK);
	clock_ms += 60000;
	servers[0].mode = SILENT;
	servers[1].first_delay_ms = 0;
	ck_assert_int_eq(call(CLIENT_READ, 1050).status, WIRE_OK);
	ck_assert_uint_eq(link_delay_ms(&delay), 0);
}
END_TEST

START_TEST(test_each_hung_server_is_left_after_a_second)
{
	use_link(list, 0, 0);
	servers[0].mode = servers[1].mode = DEAF;
	ck_assert_int_eq(session_call(2400).status, WIRE_OK);
}
END_TEST

static void
count_notice_cb(const struct frame *f, void *ctx)
{
	(void)f;
	++*(unsigned *)ctx;
}

/*
 * A late server must not begin a second watch, or end the first.  The first
 * server is late in the first variant, and the second server in the other.
 */
START_TEST(test_late_server_does_not_disturb_the_chosen_one)
{
	static unsigned notices;

	use_link(list, 0, 0);
	servers[0].first_delay_ms = 1500;
	servers[1].first_delay_ms = _i == 0 ? 0 : 900;
	notices = 0;
	client_on_notify(client, count_notice_cb, &notices);
	ck_assert_int_eq(
	    (_i == 0 ? call(CLIENT_READ, 5000) : session_call(5000)).status,
	    WIRE_OK);
	for (int i = 0; i < 1000; i++)
		turn();
	ck_assert_uint_eq(notices, 0);
}
END_TEST

/* All servers share one name, as in Kubernetes. */
START_TEST(test_client_tries_all_addresses_of_a_name)
{
	static const enum mode modes[] = {FAIL, SILENT, DEAF};
	struct client_config config = {.endpoints = NAME, .stall_ms = 50};
	struct outcome o;

	client_free(client);
	client_set_free(set);
	ck_assert_int_eq(client_set_new(base, &config, &set, NULL), 0);
	client = client_new(set, 0);
	has_sessions = true;
	for (int i = 0; i < SERVERS - 1; i++) {
		servers[i].mode = modes[_i];
		servers[i].status = WIRE_NO_LEADER;
		servers[i].times = UINT32_MAX;
	}
	o = session_call(5000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(servers[SERVERS - 1].calls, 1);
	/* The client stays with this server. */
	ck_assert_int_eq(call(0, 5000).status, WIRE_OK);
	ck_assert_uint_eq(servers[SERVERS - 1].accepted, 1);
}
END_TEST

/* The second lookup returns the hung server in each of the positions. */
START_TEST(test_new_order_of_a_name_does_not_lead_back_to_a_hung_server)
{
	static const char *const orders[] = {"012", "201", "120"};
	struct outcome o = {0};

	use_link(NAME, 0, 0);
	servers[0].mode = DEAF;
	start_call(&o, CLIENT_READ, 1500);
	turn();
	name_order = orders[_i];
	wait_for_calls();
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_str_eq(o.endpoint, NAME);
	ck_assert_uint_eq(lookups, 2);
	ck_assert_uint_eq(servers[0].accepted, 1);
	ck_assert_uint_eq(servers[1].calls, 1);
}
END_TEST

/* The lookup removes the address that the client is about to try. */
START_TEST(test_removed_address_is_skipped)
{
	static const char *const later[] = {"02", "2"};

	name_order = _i == 0 ? "012" : "01";
	use_link(NAME, 0, 0);
	ck_assert_int_eq(call(0, 5000).status, WIRE_OK);
	name_order = later[_i];
	clock_ms += 2000;
	client_leave(client);
	ck_assert_int_eq(call(CLIENT_ONCE, 20).status, WIRE_OK);
	ck_assert_uint_eq(servers[1].accepted, 0);
	ck_assert_uint_eq(servers[2].calls, 1);
}
END_TEST

START_TEST(test_addresses_of_a_name_precede_the_next_endpoint)
{
	char endpoints[200];
	struct outcome o;

	(void)snprintf(
	    endpoints, sizeof(endpoints), NAME ",%s", servers[1].path);
	name_order = "02";
	use_link(endpoints, 0, 0);
	server_down(&servers[0]);
	ck_assert_int_eq(call(0, 5000).status, WIRE_OK);
	ck_assert_uint_eq(servers[1].accepted, 0);
	server_down(&servers[2]);
	o = call(CLIENT_READ, 5000);
	ck_assert_str_eq(o.endpoint, servers[1].path);
}
END_TEST

START_TEST(test_read_at_its_deadline_is_unreachable)
{
	struct outcome o;

	for (int i = 0; i < SERVERS; i++)
		servers[i].mode = SILENT;
	o = call(CLIENT_READ, 30);
	ck_assert_int_eq(o.status, WIRE_UNREACHABLE);
	ck_assert_ptr_nonnull(strstr(o.error.cause, "no answer"));
}
END_TEST

START_TEST(test_late_answers_are_ignored)
{
	struct outcome o = {0};

	/*
	 * Nine responses arrive after their deadline, together with the tenth.
	 */
	servers[0].mode = REVERSE;
	for (int i = 0; i < 9; i++)
		start_call(&o, 0, 20);
	wait_for_calls();
	ck_assert_uint_eq(o.by_status[WIRE_UNKNOWN], 9);
	o = call(0, 20000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.number, 11);
}
END_TEST

START_TEST(test_client_replaces_a_server_that_sends_garbage)
{
	struct outcome o;

	servers[0].mode = GARBAGE;
	o = call(CLIENT_READ, 20000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_str_eq(o.endpoint, servers[1].path);
	servers[1].mode = servers[2].mode = GARBAGE;
	o = call(0, 20000);
	ck_assert_int_eq(o.status, WIRE_UNKNOWN);
	ck_assert_ptr_nonnull(strstr(o.error.cause, "not a raftd server"));
}
END_TEST

START_TEST(test_refused_hello_does_not_stop_calls)
{
	struct outcome o;

	servers[0].mode = DENY_HELLO;
	o = call(0, 20000);
	ck_assert_int_eq(o.status, WIRE_OK);
}
END_TEST

static void
use_group(const char *group)
{
	struct client_config config = {
	    .endpoints = list, .group = group, .stall_ms = 50};

	client_free(client);
	client_set_free(set);
	ck_assert_int_eq(client_set_new(base, &config, &set, NULL), 0);
	client = client_new(set, 0);
}

/* The server would write into its only group. */
START_TEST(test_group_call_is_not_sent_to_server_without_groups)
{
	struct outcome o;

	use_group("orders");
	o = call(0, 2000);
	ck_assert_int_eq(o.status, WIRE_USAGE);
	ck_assert_ptr_nonnull(strstr(o.error.message, "only group 1"));
	ck_assert_uint_eq(calls_seen(), 0);
	use_group("1");
	ck_assert_int_eq(call(0, 2000).status, WIRE_OK);
}
END_TEST

START_TEST(test_client_skips_server_without_the_group)
{
	struct outcome o;

	servers[0].no_group = WIRE_NO_LEADER;
	servers[1].group = 7;
	use_group("orders");
	o = call(0, 5000);
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.attempts, 1);
	ck_assert_uint_eq(servers[0].calls, 0);
	ck_assert_uint_eq(servers[1].calls, 1);
	ck_assert_uint_eq(client_set_group(set), 7);
}
END_TEST

START_TEST(test_reason_belongs_to_the_last_failure)
{
	for (int i = 0; i < SERVERS; i++)
		servers[i].no_group = WIRE_NO_LEADER;
	use_group("orders");
	/* End between two changes of the server, which are 50 ms apart. */
	ck_assert_int_eq(call(0, 2025).error.reason, WIRE_REASON_NOT_RUNNING);
	for (int i = 0; i < SERVERS; i++) {
		servers[i].no_group = WIRE_OK;
		servers[i].mode = DEAF;
	}
	ck_assert_int_eq(call(0, 2000).error.reason, WIRE_REASON_NONE);
	for (int i = 0; i < SERVERS; i++)
		server_down(&servers[i]);
	ck_assert_int_eq(call(0, 2000).error.reason, WIRE_REASON_NO_LISTENER);
}
END_TEST

START_TEST(test_unknown_group_ends_all_calls)
{
	struct outcome o = {0};

	servers[0].no_group = WIRE_USAGE;
	use_group("orders");
	for (int i = 0; i < 10; i++)
		start_call(&o, 0, 5000);
	wait_for_calls();
	ck_assert_uint_eq(o.by_status[WIRE_USAGE], 10);
	ck_assert_str_eq(o.error.message, "simulated error");
	ck_assert_uint_eq(servers[1].accepted, 0);
}
END_TEST

START_TEST(test_lost_write_to_a_missing_group_is_unknown)
{
	has_sessions = true;
	servers[0].group = 7;
	servers[0].mode = HANG_UP;
	servers[0].times = 1;
	servers[1].no_group = WIRE_USAGE;
	use_group("orders");
	ck_assert_int_eq(session_call(5000).status, WIRE_UNKNOWN);
}
END_TEST

START_TEST(test_freed_client_runs_no_callbacks)
{
	struct outcome o = {0};

	servers[0].mode = SILENT;
	start_call(&o, 0, 20000);
	while (servers[0].calls == 0)
		turn();
	start_call(&o, 0, 20000);
	client_free(client);
	event_base_loop(base, EVLOOP_NONBLOCK);
	ck_assert_uint_eq(o.done, 0);
	client = client_new(set, 1);
	o = call(0, 20000);
	ck_assert_str_eq(o.endpoint, servers[1].path);
}
END_TEST

/* Start the next call when a response arrives, as a load generator does. */
static unsigned chain_left;

static void
chain_cb(const struct client_reply *r, void *ctx)
{
	ck_assert_int_eq(r->status, WIRE_OK);
	if (chain_left == 0)
		return;
	chain_left--;
	ck_assert_int_eq(
	    client_call(ctx, "test", mp_span(NULL, 0), 0, 20000, chain_cb, ctx),
	    0);
}

START_TEST(test_many_clients_call_from_their_callbacks)
{
	struct client *many[60];

	chain_left = 20000;
	for (unsigned i = 0; i < 60; i++) {
		many[i] = client_new(set, i);
		for (int j = 0; j < 4; j++)
			ck_assert_int_eq(
			    client_call(many[i], "test", mp_span(NULL, 0), 0,
				20000, chain_cb, many[i]),
			    0);
	}
	for (unsigned i = 0; i < 60; i++)
		while (client_pending(many[i]) > 0)
			turn();
	ck_assert_uint_eq(chain_left, 0);
	ck_assert_uint_eq(calls_seen(), 20240);
	for (int i = 0; i < SERVERS; i++)
		ck_assert_uint_eq(servers[i].accepted, 20);
	for (unsigned i = 0; i < 60; i++)
		client_free(many[i]);
}
END_TEST

START_TEST(test_unsent_writes_are_retried_when_connection_breaks)
{
	static uint8_t big[256 * 1024];
	struct outcome o = {0};
	struct mp_buf b;

	/* The calls exceed the socket buffer.  Calls that the server did not
	 * receive completely go to the next server; the outcome of the others
	 * is unknown. */
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_bin(&b, big, sizeof(big));
	servers[0].mode = HANG_UP;
	servers[0].times = 1000;
	for (int i = 0; i < 40; i++)
		ck_assert_int_eq(
		    client_call(client, "test", mp_span(b.data, b.len), 0,
			20000, done_cb, &o),
		    0);
	wait_for_calls();
	ck_assert_uint_eq(o.done, 40);
	ck_assert_uint_ge(o.by_status[WIRE_UNKNOWN], 1);
	ck_assert_uint_ge(o.by_status[WIRE_OK], 30);
	ck_assert_uint_eq(o.by_status[WIRE_UNKNOWN] + o.by_status[WIRE_OK], 40);
	ck_assert_uint_eq(
	    servers[1].calls + servers[2].calls, o.by_status[WIRE_OK]);
	mp_buf_release(&b);
}
END_TEST

/* ---- moving to the leader --------------------------------------------- */

/* Replace the client by one that seeks the leader, which is the last server. */
static void
seek_leader(void)
{
	struct client_config config = {
	    .endpoints = list, .stall_ms = 50, .seeks_leader = true};

	client_free(client);
	client_set_free(set);
	ck_assert_int_eq(client_set_new(base, &config, &set, NULL), 0);
	client = client_new(set, 0);
	has_sessions = true;
	leader = SERVERS;
}

static void
start_write(struct outcome *o)
{
	ck_assert_int_eq(client_call(client, "test", mp_span("\x91\x80", 2),
			     CLIENT_SESSION, 5000, done_cb, o),
	    0);
}

/* Write one after the other.  No write may fail, be repeated or be delayed. */
static void
write_promptly(unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		struct outcome o = {0};
		uint64_t from_ms = clock_ms;

		start_write(&o);
		while (o.done == 0)
			turn();
		ck_assert_int_eq(o.status, WIRE_OK);
		ck_assert_uint_eq(o.attempts, 1);
		ck_assert_uint_lt(clock_ms - from_ms, 20);
	}
}

static unsigned
open_peers(const struct server *s)
{
	unsigned n = 0;

	for (int i = 0; i < CONNS_MAX; i++)
		n += s->peers[i].server != NULL;
	return n;
}

START_TEST(test_few_writes_open_no_other_connection)
{
	seek_leader();
	write_promptly(10);
	ck_assert_uint_eq(servers[1].accepted + servers[2].accepted, 0);
}
END_TEST

START_TEST(test_writer_follows_the_leader)
{
	seek_leader();
	write_promptly(200);
	ck_assert_uint_gt(servers[2].calls, 150);
	ck_assert_uint_eq(calls_seen(), 200);
	ck_assert_uint_eq(open_peers(&servers[0]) + open_peers(&servers[1]), 0);
	ck_assert_uint_eq(open_peers(&servers[2]), 1);
	leader = 2;
	write_promptly(2000);
	ck_assert_uint_eq(client_server(client), 1);
}
END_TEST

/* The leader is down, hangs, or belongs to another cluster. */
START_TEST(test_writer_stays_if_the_leader_is_out_of_reach)
{
	seek_leader();
	if (_i == 0)
		server_down(&servers[2]);
	else if (_i == 1)
		servers[2].mode = DEAF;
	else
		servers[2].cluster = "other";
	write_promptly(5000);
	ck_assert_uint_eq(servers[0].calls, 5000);
	ck_assert_uint_le(servers[2].accepted, 5);
}
END_TEST

START_TEST(test_writer_finds_the_leader_after_a_silent_server)
{
	seek_leader();
	servers[1].mode = DEAF;
	write_promptly(2000); /* the search takes about 1100 ms */
	ck_assert_uint_eq(client_server(client), 2);
}
END_TEST

START_TEST(test_writer_does_not_move_while_a_write_is_open)
{
	struct outcome unanswered = {0};

	seek_leader();
	servers[0].mode = SILENT;
	start_write(&unanswered);
	while (servers[0].calls == 0)
		turn();
	servers[0].mode = ECHO;
	write_promptly(200);
	ck_assert_int_eq(client->leader.state, LEADER_FOUND);
	ck_assert_uint_eq(servers[2].calls, 0);
}
END_TEST

START_TEST(test_watcher_keeps_its_connection)
{
	struct outcome o = {0};

	seek_leader();
	ck_assert_int_eq(client_call(client, "watch", mp_span(NULL, 0),
			     CLIENT_READ, 5000, done_cb, &o),
	    0);
	write_promptly(200);
	ck_assert_uint_eq(servers[0].calls, 201);
}
END_TEST

START_TEST(test_client_that_also_reads_keeps_its_server)
{
	struct outcome o = {0};

	seek_leader();
	for (int i = 0; i < 50; i++) {
		write_promptly(2);
		ck_assert_int_eq(client_call(client, "test", mp_span(NULL, 0),
				     CLIENT_READ, 5000, done_cb, &o),
		    0);
		wait_for_calls();
	}
	ck_assert_uint_eq(servers[0].calls, 150);
}
END_TEST

START_TEST(test_writer_goes_back_if_the_leader_denies_access)
{
	struct outcome o = {0};

	seek_leader();
	servers[2].mode = FAIL;
	servers[2].status = WIRE_DENIED;
	servers[2].times = 1000;
	for (int i = 0; i < 3000; i++) {
		start_write(&o);
		wait_for_calls();
	}
	ck_assert_uint_eq(o.by_status[WIRE_OK], 3000);
	ck_assert_uint_eq(servers[2].calls, 1);
}
END_TEST

/* ---- late and slow servers -------------------------------------------- */

/* Use the default limits.  The last server leads. */
static void
use_cluster(void)
{
	use_link(list, 0, 0);
	client->leader.is_wanted = true;
	leader = SERVERS;
}

static void
start_read(struct outcome *o, const char *method, const char *mode)
{
	struct mp_buf b = {0};

	mp_put_array(&b, 2);
	mp_put_str(&b, "key");
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", mode);
	ck_assert_int_eq(client_call(client, method, mp_span(b.data, b.len),
			     CLIENT_READ, 5000, done_cb, o),
	    0);
	mp_buf_release(&b);
}

static void
get_repeatedly(const char *mode, unsigned count)
{
	struct outcome o = {0};

	for (unsigned i = 0; i < count; i++) {
		start_read(&o, "get", mode);
		wait_for_calls();
	}
	ck_assert_uint_eq(o.by_status[WIRE_OK], count);
}

START_TEST(test_silent_servers_delay_a_read_only_briefly)
{
	const uint64_t from_ms = clock_ms;

	use_cluster();
	for (int i = 0; i < _i; i++)
		servers[i].mode = DEAF;
	servers[_i].first_delay_ms = 10;
	get_repeatedly("linearizable", 200);
	ck_assert_uint_lt(clock_ms - from_ms, 200 + 20 + 50 * _i);
	ck_assert_uint_eq(servers[_i].calls, 200);
	for (int i = 0; i < SERVERS; i++)
		ck_assert_uint_eq(servers[i].accepted, i <= _i);
}
END_TEST

START_TEST(test_race_includes_the_addresses_of_a_name)
{
	const uint64_t from_ms = clock_ms;

	use_link(NAME, 0, 0);
	leader = SERVERS;
	for (int i = 0; i < _i; i++)
		servers[i].mode = DEAF;
	get_repeatedly("linearizable", 1);
	ck_assert_uint_lt(clock_ms - from_ms, 20 + 50 * _i);
	for (int i = 0; i < SERVERS; i++)
		ck_assert_uint_eq(servers[i].accepted, i <= _i);
}
END_TEST

START_TEST(test_writer_finds_the_leader_among_the_addresses_of_a_name)
{
	use_link(NAME, 0, 0);
	client->leader.is_wanted = true;
	leader = SERVERS;
	write_promptly(200);
	ck_assert_uint_gt(servers[2].calls, 150);
}
END_TEST

START_TEST(test_only_the_first_server_to_greet_gets_a_write)
{
	const bool first_wins = _i & 1;
	struct outcome o;

	use_cluster();
	servers[0].first_delay_ms = 70;
	servers[1].first_delay_ms = first_wins ? 70 : 0;
	o = _i & 2 ? session_call(5000) : call(CLIENT_IDEMPOTENT, 5000);
	ck_assert_int_eq(o.status, WIRE_OK);
	for (int i = 0; i < 200; i++)
		turn();
	ck_assert_uint_eq(servers[1].accepted, 1);
	ck_assert_uint_eq(servers[first_wins ? 0 : 1].calls, 1);
	ck_assert_uint_eq(calls_seen(), 1);
	ck_assert_uint_eq(open_peers(&servers[0]) + open_peers(&servers[1]), 1);
}
END_TEST

START_TEST(test_call_about_a_server_waits_for_it)
{
	struct outcome o = {0};

	use_cluster();
	servers[0].first_delay_ms = 800;
	servers[1].first_delay_ms = 100;
	start_write(&o);
	while (servers[1].accepted == 0 && o.done == 0)
		turn();
	if (_i == 0)
		start_read(&o, "get", "stale");
	else if (_i == 1)
		start_read(&o, "status", "");
	else
		start_call(&o, 0, 5000);
	wait_for_calls();
	ck_assert_uint_eq(o.by_status[WIRE_OK], 2);
	ck_assert_uint_eq(servers[0].calls, 2);
	ck_assert_uint_eq(servers[2].accepted, 0);
}
END_TEST

START_TEST(test_useless_server_does_not_replace_a_late_one)
{
	use_cluster();
	set->group = strdup("orders");
	servers[0].group = servers[1].group = 7;
	servers[0].first_delay_ms = 500;
	if (_i == 0) {
		servers[1].no_group = WIRE_USAGE;
	} else if (_i == 1) {
		leader = 0;
	} else {
		servers[1].mode = _i == 2 ? FAIL : REFUSE;
		servers[1].status = WIRE_DENIED;
		servers[1].times = 1000;
	}
	ck_assert_int_eq(session_call(5000).status, WIRE_OK);
	ck_assert_uint_eq(servers[0].calls, 1);
	ck_assert_uint_eq(servers[1].accepted, 1);
}
END_TEST

/* The next server is in another cluster, or cannot show that it is not. */
START_TEST(test_pause_sends_no_request_to_another_cluster)
{
	use_link(_i == 1 ? NAME : list, 0, 0);
	leader = SERVERS;
	servers[1].cluster = servers[2].cluster = _i <= 2 ? "other" : NULL;
	if (_i == 2) {
		/* The client knows its cluster, and connects again. */
		get_repeatedly("linearizable", 1);
		conn_close(&client->conns[0]);
	} else if (_i == 3) {
		servers[0].client = "/behind/a/proxy";
	} else if (_i == 4) {
		/* A member on another machine has the same path. */
		servers[0].peer = "remote.test:7001";
	}
	servers[0].first_delay_ms = 900;
	ck_assert_int_eq(session_call(5000).status, WIRE_OK);
	ck_assert_uint_eq(servers[1].calls + servers[2].calls, 0);
	ck_assert_uint_eq(servers[1].accepted + servers[2].accepted, 2);
}
END_TEST

START_TEST(test_race_finds_a_server_of_the_same_cluster)
{
	use_link(_i == 1 ? NAME : list, 0, 0);
	leader = SERVERS;
	servers[1].cluster = "other";
	if (_i == 1) {
		servers[0].client = NAME;
	} else if (_i == 2) {
		servers[0].client = "/behind/a/proxy";
		get_repeatedly("linearizable", 1);
		conn_close(&client->conns[0]);
	}
	servers[0].mode = DEAF;
	ck_assert_int_eq(session_call(150).status, WIRE_OK);
	ck_assert_uint_eq(servers[2].calls, 1);
}
END_TEST

/* The first server fails while the second one looks up its members. */
START_TEST(test_spare_takes_over_during_its_check)
{
	struct outcome o = {0};

	use_cluster();
	servers[0].mode = DEAF;
	servers[1].delay_ms = 20;
	start_write(&o);
	while (client->conns[1].check == NULL && o.done == 0)
		turn();
	server_down(&servers[0]);
	for (int ms = 0; ms < 100; ms++)
		turn();
	ck_assert_uint_eq(o.by_status[WIRE_OK], 1);
	ck_assert_uint_eq(servers[1].calls, 1);
}
END_TEST

/* The lookup for the spare leaves one address, so the write need not wait. */
START_TEST(test_race_ends_when_the_late_server_has_a_write)
{
	struct outcome o = {0};

	name_order = "01";
	use_link(NAME, 0, 0);
	leader = SERVERS;
	ck_assert_int_eq(session_call(5000).status, WIRE_OK);
	conn_close(&client->conns[0]);
	servers[0].mode = DEAF;
	servers[1].first_delay_ms = 10;
	clock_ms += 2000;
	start_write(&o);
	turn();
	name_order = "1";
	set->endpoints[0].failed = true;
	wait_for_calls();
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(servers[1].calls, 1);
}
END_TEST

/* Another client of the set looks up the name during a handshake of TLS. */
START_TEST(test_race_begins_when_a_name_gets_a_second_address)
{
	struct outcome o = {0};

	name_order = "0";
	use_link(NAME, 0, 0);
	leader = SERVERS;
	servers[0].mode = DEAF;
	start_write(&o);
	turn();
	name_order = "01";
	set->endpoints[0].looked_up = 0;
	set->endpoints[0].failed = true;
	ck_assert_int_eq(endpoint_look_up(&set->endpoints[0], NULL), 0);
	race_note_progress(&client->conns[0]);
	wait_for_calls();
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(servers[1].calls, 1);
}
END_TEST

static char late_server[ENDPOINT_TEXT_MAX];

static bool
was_late(const char *endpoint)
{
	return strcmp(endpoint, late_server) == 0;
}

static bool
set_late(const char *endpoint)
{
	return snprintf(late_server, sizeof(late_server), "%s",
		   endpoint != NULL ? endpoint : "") >= 0;
}

START_TEST(test_only_one_command_of_a_series_waits_for_a_late_server)
{
	static const struct tls_agent agent = {
	    .was_late = was_late, .set_late = set_late};

	for (int i = 0; i < 5; i++) {
		const uint64_t from_ms = clock_ms;

		use_cluster();
		set->tls.agent = &agent;
		servers[0].mode = i < 3 ? DEAF : ECHO;
		servers[1].first_delay_ms = 2;
		get_repeatedly("linearizable", 1);
		ck_assert_int_eq(clock_ms - from_ms > 10, i == 0);
	}
	ck_assert_uint_eq(servers[0].calls, 2);
	ck_assert_uint_eq(servers[1].accepted, 4);
}
END_TEST

/* Server 2 leads.  `sick` and `slow` have one bit for each server. */
START_TEST(test_reader_leaves_only_a_sick_follower)
{
	static const struct {
		const char *mode;
		unsigned follower_ms, sick, server, slow;
	} row[] = {{"linearizable", 150, 0, 0, 1},
	    {"linearizable", 10, 0, 0, 0}, {"linearizable", 10, 1, 1, 1},
	    {"linearizable", 10, 3, 2, 0}, {"linearizable", 10, 7, 0, 0},
	    {"stale", 20, 1, 0, 0}, {"linearizable", 10, 1, 2, 3},
	    {"linearizable", 10, 1, 0, 7}};

	use_cluster();
	servers[0].delay_ms = row[_i].follower_ms;
	for (unsigned i = 0; i < 3; i++) {
		servers[i].is_sick = row[_i].sick >> i & 1;
		servers[i].is_slow = row[_i].slow >> i & 1;
	}
	get_repeatedly(row[_i].mode, 3000 / row[_i].follower_ms);
	ck_assert_uint_eq(client_server(client), row[_i].server);
	if (row[_i].sick == 0)
		ck_assert_uint_eq(servers[1].accepted + servers[2].accepted, 0);
}
END_TEST

/* Keep a write open at all times: the server responds to groups of ten. */
START_TEST(test_overlapping_writes_leave_a_sick_follower)
{
	struct outcome o = {0};

	use_cluster();
	servers[0].mode = REVERSE;
	servers[0].delay_ms = 150;
	servers[0].is_sick = true;
	for (int i = 0; i < 5; i++)
		start_write(&o);
	for (int ms = 0; ms < 4000; ms++) {
		for (int i = 0; ms % 200 == 0 && i < 10; i++)
			start_write(&o);
		turn();
	}
	ck_assert_uint_ne(client_server(client), 0);
	ck_assert_uint_eq(o.by_status[WIRE_OK], 205);
}
END_TEST

/* ---- an overloaded server ---------------------------------------------- */

/* Let the first server report a queue for this long, while calls are open. */
static void
report_queue(uint64_t ms)
{
	static const char waiting[] = "\x93\x02\xa7" WIRE_WAITING "\x91\x32";

	has_queue = true;
	servers[0].mode = PATIENT;
	servers[0].status = WIRE_BUSY;
	for (uint64_t i = 0; i < ms && client_pending(client) > 0; i++) {
		turn();
		/* The first server may be silent for only 50 ms. */
		if (i % 10 == 0 && servers[0].peers[0].server != NULL)
			ck_assert_int_gt(write(servers[0].peers[0].fd, waiting,
					     sizeof(waiting) - 1),
			    0);
	}
}

START_TEST(test_call_that_gets_no_turn_ends_as_overloaded)
{
	const uint64_t begun_ms = clock_ms;
	struct outcome o = {0};

	start_call(&o, _i == 0 ? CLIENT_READ : 0, 1000);
	report_queue(5000);
	ck_assert_int_eq(o.status, WIRE_BUSY);
	ck_assert_int_eq(o.error.reason, WIRE_REASON_OVERLOADED);
	ck_assert_uint_gt(clock_ms - begun_ms, 700);
	ck_assert_uint_le(clock_ms - begun_ms, 1010);
	ck_assert_uint_eq(servers[0].calls, 1);
	ck_assert_uint_eq(servers[1].calls + servers[2].calls, 0);
}
END_TEST

START_TEST(test_short_read_is_cancelled_early_only_after_a_late_one)
{
	struct outcome o = {0};

	start_call(&o, CLIENT_READ, 400);
	report_queue(280);
	ck_assert_uint_eq(o.done + servers[0].cancels, 0);
	report_queue(120);
	ck_assert_int_eq(o.status, WIRE_BUSY);
	o = (struct outcome){0};
	start_call(&o, CLIENT_READ, 400);
	report_queue(280);
	ck_assert_int_eq(o.status, WIRE_BUSY);
	for (int i = 0; i < 600; i++)
		turn();
	o = (struct outcome){0};
	start_call(&o, CLIENT_READ, 400);
	report_queue(280);
	ck_assert_uint_eq(o.done, 0);
	report_queue(120);
}
END_TEST

START_TEST(test_only_idle_and_empty_buffers_are_released)
{
	static const uint8_t big[1 << 19] = {0x91, 0xc6, 0, 0x07, 0xff, 0xfa};
	const struct conn *c = &client->conns[0];
	struct outcome o = {0};

	ck_assert_int_eq(call(0, 1000).status, WIRE_OK);
	ck_assert_uint_lt(c->reader.cap, FRAME_READ_SIZE);
	client_release_buffers(client, c->received_ns);
	ck_assert(c->reader.cap > 0 && c->out.cap > 0);
	client_release_buffers(client, UINT64_MAX);
	ck_assert(c->reader.cap == 0 && c->out.cap == 0);

	/* Begin a notification and a request, and complete both later. */
	event_del(servers[0].peers[0].ev);
	ck_assert_int_eq(write(servers[0].peers[0].fd, "\x93\2\xa1", 3), 3);
	ck_assert_int_eq(client_call(client, "test", mp_span(big, sizeof(big)),
			     0, 60000, done_cb, &o),
	    0);
	while (c->reader.end == 0 || !c->write_armed)
		turn();
	ck_assert_uint_gt(c->out.len, 0);
	client_release_buffers(client, UINT64_MAX);
	ck_assert_int_eq(write(servers[0].peers[0].fd, "n\x90", 2), 2);
	event_add(servers[0].peers[0].ev, NULL);
	wait_for_calls();
	ck_assert_int_eq(o.status, WIRE_OK);
	ck_assert_uint_eq(o.attempts, 1);
}
END_TEST

START_TEST(test_server_is_full_only_just_after_a_late_call)
{
	struct outcome o = {0};

	start_call(&o, CLIENT_READ, 400);
	report_queue(280);
	ck_assert(!client_is_full(client));
	report_queue(60);
	ck_assert_int_eq(o.status, WIRE_BUSY);
	ck_assert(client_is_full(client));
	for (int i = 0; i < 100; i++)
		turn();
	ck_assert(!client_is_full(client));
}
END_TEST

START_TEST(test_server_that_does_not_read_is_full_until_it_is_silent)
{
	static const uint8_t big[1 << 20] = {0x91, 0xc6, 0, 0x0f, 0xff, 0xfa};
	struct outcome o = {0};

	ck_assert_int_eq(call(0, 1000).status, WIRE_OK);
	ck_assert(!client_is_full(client));
	event_del(servers[0].peers[0].ev);
	ck_assert_int_eq(client_call(client, "test", mp_span(big, sizeof(big)),
			     0, 60000, done_cb, &o),
	    0);
	for (int i = 0; i < 10; i++)
		turn();
	ck_assert(client_is_full(client));
	clock_ms += 500;
	ck_assert(!client_is_full(client));
	wait_for_calls();
}
END_TEST

START_TEST(test_patient_call_waits_only_up_to_its_limit)
{
	struct outcome o = {0};

	start_call(&o, 0, 1000);
	client_let_wait(client_last_call(client), 9000);
	report_queue(8000);
	ck_assert_uint_eq(o.done + servers[0].cancels, 0);
	report_queue(1010);
	ck_assert_int_eq(o.status, WIRE_BUSY);
}
END_TEST

START_TEST(test_patient_call_does_not_wait_for_a_silent_server)
{
	const uint64_t begun_ms = clock_ms;
	struct outcome o = {0};

	servers[0].mode = SILENT;
	start_call(&o, 0, 1000);
	client_let_wait(client_last_call(client), 9000);
	wait_for_calls();
	ck_assert_uint_le(clock_ms - begun_ms, 1010);
}
END_TEST

/* A read, a write in a queue, and a write to a server without a queue. */
START_TEST(test_abandoned_call_is_cancelled_unless_it_runs_anyway)
{
	struct outcome o = {0};
	struct call *handle;

	servers[0].mode = PATIENT;
	start_call(&o, _i == 0 ? CLIENT_READ : 0, 60000);
	handle = client_last_call(client);
	for (int i = 0; i < 10; i++)
		turn();
	if (_i == 1)
		report_queue(20);
	client_abandon(handle, true);
	for (int i = 0; i < 10; i++)
		turn();
	ck_assert_uint_eq(servers[0].cancels, _i < 2);
	ck_assert_uint_eq(o.done, _i < 2);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("client");
	TCase *t = tcase_create("client");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_set_timeout(t, 60);
	tcase_add_test(t, test_call_is_answered_by_the_first_server);
	tcase_add_test(t, test_many_calls_share_one_connection);
	tcase_add_test(t, test_answers_may_arrive_in_any_order);
	tcase_add_test(t, test_dead_servers_are_skipped);
	tcase_add_test(
	    t, test_call_without_servers_returns_unreachable_and_cause);
	tcase_add_test(t, test_call_succeeds_when_a_server_returns);
	tcase_add_test(t, test_unapplied_call_is_retried_on_another_server);
	tcase_add_test(t, test_call_to_a_busy_server_is_retried);
	tcase_add_test(t, test_deadline_returns_the_last_error);
	tcase_add_test(t, test_writes_of_a_session_are_numbered);
	tcase_add_test(t, test_session_limits_its_open_writes);
	tcase_add_test(t, test_refused_write_does_not_block_others);
	tcase_add_test(
	    t, test_session_write_is_retried_after_a_lost_connection);
	tcase_add_test(
	    t, test_session_write_is_retried_if_its_outcome_is_unknown);
	tcase_add_test(t, test_lost_session_write_without_a_leader_is_unknown);
	tcase_add_test(t, test_expired_session_is_replaced);
	tcase_add_test(t, test_lost_write_of_an_expired_session_is_unknown);
	tcase_add_loop_test(
	    t, test_lost_write_that_is_then_refused_is_unknown, 0, 4);
	tcase_add_test(t, test_server_without_sessions_gets_plain_writes);
	tcase_add_loop_test(
	    t, test_only_an_unknown_outcome_postpones_the_deadline, 0, 2);
	tcase_add_test(t, test_final_errors_are_not_retried);
	tcase_add_test(t, test_call_with_once_is_not_retried);
	tcase_add_test(
	    t, test_sent_write_is_unknown_when_the_connection_breaks);
	tcase_add_test(t, test_read_is_retried_when_the_connection_breaks);
	tcase_add_test(t, test_write_is_unknown_at_its_deadline);
	tcase_add_test(t, test_write_without_a_leader_returns_no_leader);
	tcase_add_test(t, test_unsent_write_is_unreachable_at_its_deadline);
	tcase_add_test(t, test_refused_connection_returns_the_reason);
	tcase_add_test(t, test_server_of_another_protocol_is_a_protocol_error);
	tcase_add_test(t, test_reads_and_new_writes_avoid_a_silent_server);
	tcase_add_test(t, test_client_replaces_a_server_that_ignores_hello);
	tcase_add_test(t, test_stall_time_grows_if_all_servers_are_slow);
	tcase_add_test(t, test_write_waits_longer_than_a_read_after_hello);
	tcase_add_loop_test(
	    t, test_read_returns_refusal_unless_server_became_silent, 0, 2);
	tcase_add_loop_test(
	    t, test_client_reconnects_to_its_only_silent_server, 0, 2);
	tcase_add_loop_test(t, test_client_tries_all_addresses_of_a_name, 0, 3);
	tcase_add_loop_test(t,
	    test_new_order_of_a_name_does_not_lead_back_to_a_hung_server, 0, 3);
	tcase_add_loop_test(t, test_removed_address_is_skipped, 0, 2);
	tcase_add_test(t, test_addresses_of_a_name_precede_the_next_endpoint);
	tcase_add_test(t, test_first_of_several_distant_servers_is_used);
	tcase_add_loop_test(
	    t, test_only_a_soft_deadline_waits_for_a_distant_write, 0, 2);
	tcase_add_test(t, test_first_write_gets_the_time_of_a_slow_link);
	tcase_add_loop_test(t, test_time_for_a_connection_doubles, 0, 2);
	tcase_add_test(t, test_distant_server_gets_time_for_its_response);
	tcase_add_loop_test(
	    t, test_late_greeting_does_not_extend_the_limits, 0, 2);
	tcase_add_test(t, test_each_hung_server_is_left_after_a_second);
	tcase_add_loop_test(
	    t, test_late_server_does_not_disturb_the_chosen_one, 0, 2);
	tcase_add_test(t, test_read_at_its_deadline_is_unreachable);
	tcase_add_test(t, test_late_answers_are_ignored);
	tcase_add_test(t, test_client_replaces_a_server_that_sends_garbage);
	tcase_add_test(t, test_refused_hello_does_not_stop_calls);
	tcase_add_test(t, test_group_call_is_not_sent_to_server_without_groups);
	tcase_add_test(t, test_client_skips_server_without_the_group);
	tcase_add_test(t, test_reason_belongs_to_the_last_failure);
	tcase_add_test(t, test_unknown_group_ends_all_calls);
	tcase_add_test(t, test_lost_write_to_a_missing_group_is_unknown);
	tcase_add_test(t, test_freed_client_runs_no_callbacks);
	tcase_add_test(t, test_many_clients_call_from_their_callbacks);
	tcase_add_test(
	    t, test_unsent_writes_are_retried_when_connection_breaks);
	tcase_add_test(t, test_few_writes_open_no_other_connection);
	tcase_add_test(t, test_writer_follows_the_leader);
	tcase_add_loop_test(
	    t, test_writer_stays_if_the_leader_is_out_of_reach, 0, 3);
	tcase_add_test(t, test_writer_finds_the_leader_after_a_silent_server);
	tcase_add_test(t, test_writer_does_not_move_while_a_write_is_open);
	tcase_add_test(t, test_watcher_keeps_its_connection);
	tcase_add_test(t, test_client_that_also_reads_keeps_its_server);
	tcase_add_test(t, test_writer_goes_back_if_the_leader_denies_access);
	tcase_add_loop_test(
	    t, test_silent_servers_delay_a_read_only_briefly, 0, SERVERS);
	tcase_add_loop_test(
	    t, test_only_the_first_server_to_greet_gets_a_write, 0, 4);
	tcase_add_loop_test(
	    t, test_race_includes_the_addresses_of_a_name, 0, SERVERS);
	tcase_add_test(
	    t, test_writer_finds_the_leader_among_the_addresses_of_a_name);
	tcase_add_loop_test(t, test_call_about_a_server_waits_for_it, 0, 3);
	tcase_add_loop_test(
	    t, test_useless_server_does_not_replace_a_late_one, 0, 4);
	tcase_add_loop_test(
	    t, test_pause_sends_no_request_to_another_cluster, 0, 5);
	tcase_add_loop_test(
	    t, test_race_finds_a_server_of_the_same_cluster, 0, 3);
	tcase_add_test(t, test_spare_takes_over_during_its_check);
	tcase_add_test(t, test_race_ends_when_the_late_server_has_a_write);
	tcase_add_test(t, test_race_begins_when_a_name_gets_a_second_address);
	tcase_add_loop_test(t, test_reader_leaves_only_a_sick_follower, 0, 8);
	tcase_add_test(t, test_overlapping_writes_leave_a_sick_follower);
	tcase_add_test(
	    t, test_only_one_command_of_a_series_waits_for_a_late_server);
	tcase_add_loop_test(
	    t, test_call_that_gets_no_turn_ends_as_overloaded, 0, 2);
	tcase_add_test(
	    t, test_short_read_is_cancelled_early_only_after_a_late_one);
	tcase_add_test(t, test_only_idle_and_empty_buffers_are_released);
	tcase_add_test(t, test_server_is_full_only_just_after_a_late_call);
	tcase_add_test(
	    t, test_server_that_does_not_read_is_full_until_it_is_silent);
	tcase_add_test(t, test_patient_call_waits_only_up_to_its_limit);
	tcase_add_test(t, test_patient_call_does_not_wait_for_a_silent_server);
	tcase_add_loop_test(
	    t, test_abandoned_call_is_cancelled_unless_it_runs_anyway, 0, 3);
	suite_add_tcase(s, t);
	/* Some tests end in the middle of a call, so run each in its own
	 * process. */
	(void)setenv("CK_FORK", "yes", 1);
	return run_suite(s);
}

/*
 * test_service.c - the client connections of raftd, with a simulated host that
 * echoes.
 */
#include <check.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/module.h"
#include "raftctl/lib/tls/tls_module.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/core/raft.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/server/clients/accept.h"
#include "raftd/server/clients/connections/connection.h"
#include "raftd/server/clients/refuse_excess.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/clients/socket_io.h"
#include "raftd/server/os/clocks.h"
#include "tests/common/suite.h"

#define TURNS_MAX 2000
#define OPEN_MAX 64
#define BIN_HEAD 5

/*
 * ---- a host that responds on request --------------------------------------
 */

struct host {
	uint64_t waiting; /* the client whose requests wait for their turn */
	bool is_full, is_stalled, knows_put;
	struct identity identity;
	unsigned pause;
	unsigned requests, notifications, gone, gave_up;
	struct {
		uint64_t client, msgid;
	} open[OPEN_MAX];
	unsigned open_count;
	uint64_t client; /* of the last request */
	bool hold;	 /* do not respond */
	bool as_map, explains, is_slow;
	unsigned slow; /* requests in the slow-request log */
	size_t result_len;
	struct blob *result;
};

static struct host fake;
static struct service *service;
static struct event_base *base;
static char dir[64], path[96];

static void
answer(uint64_t client, uint64_t msgid)
{
	struct host_reply reply = {.type = REPLY_RESULT, .msgid = msgid};
	static const uint8_t done[] = "\xa4"
				      "done";

	struct request_times spent = {
	    .done_ns = boot_ns() - 5000000, .is_slow = fake.is_slow};

	request_times_add(&spent, TIME_QUEUEING, 7, 1);
	if (fake.explains || fake.is_slow)
		reply.spent = &spent;
	reply.value = (struct piece){.p = done, .len = sizeof(done) - 1};
	if (fake.result != NULL)
		reply.value = (struct piece){.blob = fake.result,
		    .p = fake.result->data,
		    .len = BIN_HEAD + fake.result_len};
	service_send(service, client, &reply);
}

/* Create a result of this length, as a bin 32 that is not copied. */
static void
result_new(size_t len)
{
	uint8_t *p;

	fake.result_len = len;
	fake.result = blob_new(BIN_HEAD + len);
	p = fake.result->data;
	p[0] = 0xc6;
	for (int i = 1; i < BIN_HEAD; i++)
		p[i] = (uint8_t)(len >> (8 * (BIN_HEAD - 1 - i)));
	for (size_t i = 0; i < len; i++)
		p[BIN_HEAD + i] = (uint8_t)(i * 7);
}

void
host_client_request(
    struct host *h, uint64_t client, const struct frame *f, unsigned style)
{
	h->as_map = (style & HOST_ERRORS_AS_MAP) != 0;
	h->explains = (style & HOST_EXPLAIN) != 0;
	h->client = client;
	if (f->type == FRAME_NOTIFY) {
		h->notifications++;
		return;
	}
	h->requests++;
	if (!h->hold) {
		answer(client, f->msgid);
	} else if (h->open_count < OPEN_MAX) {
		h->open[h->open_count].client = client;
		h->open[h->open_count++].msgid = f->msgid;
	}
}

void
host_client_traced(struct host *h, uint64_t client, const struct frame *f,
    unsigned style, const struct trace_context *trace)
{
	ck_assert(trace_is_sampled(trace));
	host_client_request(h, client, f, style);
}

void
host_client_ended(struct host *h, uint64_t client, bool may_read)
{
	(void)may_read;
	(void)h;
	(void)client;
}

void
host_client_gone(struct host *h, uint64_t client)
{
	(void)client;
	h->gone++;
}

unsigned
host_pause(const struct host *h)
{
	return h->pause;
}

bool
host_is_stalled(const struct host *h)
{
	return h->is_stalled;
}

bool
host_has_queue(const struct host *h)
{
	return h->waiting != 0;
}

bool
host_client_waits(const struct host *h, uint64_t client)
{
	return client == h->waiting;
}

bool
host_client_must_yield(const struct host *h, uint64_t client, size_t len)
{
	(void)len;
	return h->is_full && client == h->waiting;
}

void
host_client_gave_up(struct host *h, uint64_t client)
{
	(void)client;
	h->gave_up++;
}

uint64_t
host_write_ns(const struct host *h)
{
	(void)h;
	return 70000000;
}

const struct identity *
host_identity(const struct host *h)
{
	return &h->identity;
}

const struct fsm_ops *
host_machine(const struct host *h)
{
	(void)h;
	return NULL;
}

const struct fsm_method *
method_find(const struct fsm_ops *ops, struct mp_span name)
{
	static const struct fsm_method put = {.kind = FSM_COMMAND};

	(void)ops;
	return fake.knows_put && mp_span_eq(name, "put") ? &put : NULL;
}

enum wire_status
method_accept(const struct fsm_ops *ops, const struct fsm_method *m,
    struct mp_span params, struct fsm_traits *t,
    const struct fsm_report *report, struct wire_error *err)
{
	const struct fsm_command c = {
	    .method = mp_span(m->name, strlen(m->name)), .params = params};

	return ops->accept(&c, t, report, err);
}

void
host_review_reads(struct host *h, host_review_cb *allows, void *ctx)
{
	(void)h;
	(void)allows;
	(void)ctx;
}

int
host_lease_holds(const struct host *h, uint64_t lease,
    bool (*visit)(void *ctx, struct mp_span name), void *ctx)
{
	(void)h;
	(void)lease;
	(void)visit;
	(void)ctx;
	return -ENOENT;
}

void
host_count_entries(const struct host *h, struct fsm_entries *e)
{
	(void)h;
	*e = (struct fsm_entries){{0}};
}

uint32_t
host_client_watches(const struct host *h, uint64_t client)
{
	(void)h, (void)client;
	return 0;
}

void
main_key_find(const struct fsm_ops *ops, struct mp_span method,
    struct mp_span params, struct main_key *key)
{
	(void)ops, (void)method, (void)params;
	key->len = 0;
}

void
host_log_slow(struct host *h, const struct request_times *s, const char *sender)
{
	ck_assert_ptr_nonnull(strstr(sender, " who=uid:"));
	ck_assert_uint_eq(s->time[s->count - 1].part, TIME_ANSWERING);
	h->slow++;
}

uint64_t
host_replicated_now(const struct host *h)
{
	return host_replicated_ms(h);
}

uint64_t
host_replicated_ms(const struct host *h)
{
	(void)h;
	return 1700000000123;
}

const struct raft *
host_core(const struct host *h, uint32_t group)
{
	(void)h, (void)group;
	return NULL;
}

const char *
host_waits_for(const struct host *)
{
	return NULL;
}

bool
host_expects_leader(const struct host *)
{
	return false;
}

void
raft_status(const struct raft *r, struct raft_status *st)
{
	(void)r;
	*st = (struct raft_status){.leader = RAFT_NONE};
}

/*
 * ---- TLS; only the number of connections matters here ----------------------
 */

static unsigned tls_connections;

static int
new_tls(const struct tls_files *f, struct tls **out, struct errtext *et)
{
	(void)f;
	(void)et;
	*out = (struct tls *)(void *)&tls_connections;
	return 0;
}

static unsigned
count_relays(const struct tls *t)
{
	(void)t;
	return tls_connections;
}

const void *
module_load(const char *file, const char *name, struct errtext *et)
{
	static const struct tls_calls calls = {
	    .new = new_tls, .relays = count_relays};

	(void)file;
	(void)name;
	(void)et;
	return &calls;
}

static void
answer_held(void)
{
	for (unsigned i = 0; i < fake.open_count; i++)
		answer(fake.open[i].client, fake.open[i].msgid);
	fake.open_count = 0;
}

/* ---- environment --------------------------------------------------------- */

static struct service_options
options(void)
{
	return (struct service_options){
	    .frame_len_max = 256 * 1024,
	    .connections_max = 8,
	    .requests_max = 4,
	    .output_bytes_max = 1024 * 1024,
	    .input_bytes_max = 512 * 1024,
	};
}

static void
setup(void)
{
	struct service_options opt = options();
	struct net_listener l;
	struct net_addr addr;

	(void)signal(SIGPIPE, SIG_IGN);
	memset(&fake, 0, sizeof(fake));
	fake.identity.id = 7;
	(void)snprintf(dir, sizeof(dir), "/tmp/test_service.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(path, sizeof(path), "%s/s", dir);
	base = event_base_new();
	ck_assert_int_eq(net_addr_parse(path, &addr, NULL), 0);
	ck_assert_int_eq(net_listen(&addr, &l, NULL), 0);
	ck_assert_int_eq(service_new(base, &fake, &opt, &l, 1, &service), 0);
}

static void
teardown(void)
{
	service_free(service);
	service = NULL;
	event_base_free(base);
	/* service_free() removes the socket. */
	ck_assert_int_ne(access(path, F_OK), 0);
	ck_assert_int_eq(rmdir(dir), 0);
	blob_unref(fake.result);
}

static void
turn(void)
{
	(void)event_base_loop(base, EVLOOP_ONCE | EVLOOP_NONBLOCK);
	service_flush(service);
}

static int
client(void)
{
	struct sockaddr_un un = {.sun_family = AF_UNIX};
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	(void)snprintf(un.sun_path, sizeof(un.sun_path), "%s", path);
	ck_assert_int_ge(fd, 0);
	ck_assert_int_eq(
	    connect(fd, (const struct sockaddr *)&un, sizeof(un)), 0);
	ck_assert_int_eq(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
	turn();
	return fd;
}

static void
send_all(int fd, const void *p, size_t len)
{
	const uint8_t *from = p;

	for (int i = 0; i < TURNS_MAX && len > 0; i++) {
		ssize_t n = write(fd, from, len);

		if (n > 0) {
			from += n;
			len -= (size_t)n;
		}
		turn();
	}
	ck_assert_uint_eq(len, 0);
}

static void
send_get(int fd, uint32_t msgid)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, msgid, "get");
	mp_put_array(&b, 1);
	mp_put_str(&b, "k");
	send_all(fd, b.data, b.len);
	mp_buf_release(&b);
}

/*
 * Read the next message.  Return 1, 0 at the end of the stream, or -EAGAIN if
 * none arrives within many turns.
 */
static int
receive(int fd, struct frame_reader *r, struct frame *f)
{
	for (int i = 0; i < TURNS_MAX; i++) {
		uint8_t *p;
		size_t room;
		ssize_t n;

		if (frame_next(r, f) == 1)
			return 1;
		turn();
		p = frame_room(r, &room);
		n = read(fd, p, room);
		if (n == 0)
			return 0;
		if (n > 0)
			frame_filled(r, (size_t)n);
		else if (errno != EAGAIN)
			return -errno;
	}
	return -EAGAIN;
}

static struct service_stat
stat_now(void)
{
	struct service_stat st;

	service_stat(service, &st);
	return st;
}

/* ---- other groups ------------------------------------------------------ */

static struct {
	int result; /* of pass_client() */
	char group[64];
	int fd;
	uint8_t *data;
	size_t len;
	unsigned asks;
} elsewhere;

static int
pass_client(void *ctx, const char *group, const char *who, int fd,
    const void *p, size_t len, struct wire_error *why)
{
	ck_assert_ptr_eq(ctx, &elsewhere);
	char own[32];

	(void)snprintf(own, sizeof(own), "uid:%lu", (unsigned long)geteuid());
	ck_assert_str_eq(who, own);
	(void)snprintf(elsewhere.group, sizeof(elsewhere.group), "%s", group);
	*why = (struct wire_error){.status = WIRE_NO_LEADER, .message = "no"};
	if (elsewhere.result <= 0)
		return elsewhere.result;
	elsewhere.fd = dup(fd);
	elsewhere.data = malloc(len);
	memcpy(elsewhere.data, p, len);
	elsewhere.len = len;
	return 1;
}

static void
ask_cluster(void *ctx, struct mp_span after, struct mp_buf *params)
{
	(void)ctx;
	ck_assert_uint_eq(after.len, elsewhere.asks > 0);
	elsewhere.asks++;
	mp_put_array(params, 0);
}

/* Check the response of the host.  The first time there is a further page. */
static int
check_cluster_answer(void *ctx, const char *group, struct mp_span answer,
    struct mp_span *after, struct wire_error *why)
{
	(void)ctx;
	ck_assert_str_eq(group, elsewhere.group);
	ck_assert_uint_eq(answer.len, 5);
	*after = mp_span("x", 1);
	*why = (struct wire_error){.status = WIRE_USAGE, .message = "none"};
	return elsewhere.asks == 1;
}

static const struct service_route route = {
    &elsewhere, pass_client, NULL, ask_cluster, check_cluster_answer};

static void
serve_group(uint32_t group, const char *name)
{
	struct service_options opt = options();

	opt.group = group;
	opt.group_name = name;
	opt.route = name == NULL ? &route : NULL;
	service_set_options(service, &opt);
}

static void
send_hello(int fd, const char *group)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 1, "hello");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "group", group);
	frame_put_request(&b, 2, "get");
	mp_put_array(&b, 1);
	mp_put_str(&b, "k");
	send_all(fd, b.data, b.len);
	mp_buf_release(&b);
}

/* ---- tests ------------------------------------------------------------- */

START_TEST(test_client_of_another_group_is_passed_on)
{
	struct frame_reader r;
	struct frame f;
	int fd;

	memset(&elsewhere, 0, sizeof(elsewhere));
	elsewhere.result = 1;
	serve_group(1, NULL);
	fd = client();
	frame_reader_init(&r, 1 << 20);
	send_hello(fd, "orders");
	turn();
	ck_assert_str_eq(elsewhere.group, "orders");
	ck_assert_uint_eq(fake.requests, 0);
	ck_assert_uint_eq(stat_now().connections, 0);
	/* Continue in the process of the other group. */
	serve_group(2, "orders");
	service_add_connection(
	    service, elsewhere.fd, "", elsewhere.data, elsewhere.len);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 1);
	ck_assert_uint_eq(f.error.len, 1);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 2);
	ck_assert_uint_eq(fake.requests, 1);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

/*
 * If pass_client() returns -1, the group is known but not available.  If it
 * returns 0, the group is unknown, and the service asks the cluster, which
 * takes two pages.
 */
START_TEST(test_unavailable_or_unknown_group_is_refused)
{
	struct frame_reader r;
	struct wire_error e;
	struct frame f;
	int fd;

	memset(&elsewhere, 0, sizeof(elsewhere));
	elsewhere.result = _i - 1;
	serve_group(1, NULL);
	fd = client();
	frame_reader_init(&r, 1 << 20);
	send_hello(fd, "7");
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 1);
	wire_read_error(f.error, &e);
	ck_assert_int_eq(e.status, _i == 0 ? WIRE_NO_LEADER : WIRE_USAGE);
	ck_assert_uint_eq(elsewhere.asks, _i == 0 ? 0 : 2);
	/* The host got no request of the client. */
	ck_assert_uint_eq(fake.requests, elsewhere.asks);
	ck_assert_int_eq(receive(fd, &r, &f), 0);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

START_TEST(test_group_must_be_selected_before_other_requests)
{
	struct frame_reader r;
	struct wire_error e;
	struct frame f;
	int fd;

	memset(&elsewhere, 0, sizeof(elsewhere));
	serve_group(1, NULL);
	fake.hold = true;
	fd = client();
	frame_reader_init(&r, 1 << 20);
	send_get(fd, 41);
	send_hello(fd, "orders");
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	wire_read_error(f.error, &e);
	ck_assert_int_eq(e.status, WIRE_USAGE);
	ck_assert_str_eq(elsewhere.group, "");
	frame_reader_release(&r);
	close(fd);
}
END_TEST

START_TEST(test_only_the_owner_can_use_the_socket)
{
	struct stat st;

	ck_assert_int_eq(stat(path, &st), 0);
	ck_assert_int_eq(st.st_mode & 0777, 0600);
}
END_TEST

START_TEST(test_request_is_answered)
{
	struct frame_reader r;
	struct frame f;
	int fd = client();

	frame_reader_init(&r, 1 << 20);
	send_get(fd, 41);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_int_eq(f.type, FRAME_RESPONSE);
	ck_assert_uint_eq(f.msgid, 41);
	ck_assert_uint_eq(fake.requests, 1);
	frame_reader_release(&r);
	close(fd);
	turn();
	ck_assert_uint_eq(fake.gone, 1);
	ck_assert_uint_eq(stat_now().connections, 0);
}
END_TEST

START_TEST(test_request_in_single_bytes_is_answered)
{
	static const uint8_t get[] = {
	    0x94, 0, 9, 0xa3, 'g', 'e', 't', 0x91, 0xa1, 'k'};
	struct frame_reader r;
	struct frame f;
	int fd = client();

	frame_reader_init(&r, 1 << 20);
	for (size_t i = 0; i < sizeof(get); i++) {
		ck_assert_uint_eq(fake.requests, 0);
		send_all(fd, get + i, 1);
	}
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 9);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

START_TEST(test_hello_returns_the_identity_and_sets_the_error_style)
{
	struct mp_span version;
	struct frame_reader r;
	struct mp_map map;
	struct mp_cur cur;
	struct mp_buf b;
	struct frame f;
	uint64_t id = 0;
	int fd = client();

	frame_reader_init(&r, 1 << 20);
	mp_buf_init(&b);
	frame_put_request(&b, 1, "hello");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "errors", "map");
	send_all(fd, b.data, b.len);
	mp_buf_release(&b);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	cur = mp_cur_span(f.error);
	ck_assert_int_eq(mp_read_nil(&cur), 0);
	cur = mp_cur_span(f.result);
	ck_assert_int_eq(mp_read_mapping(&cur, &map), 0);
	ck_assert_int_eq(mp_get_u64(&map, "id", &id), 0);
	ck_assert_uint_eq(id, 7);
	ck_assert_int_eq(mp_get_bytes(&map, "version", &version, 64), 0);
	ck_assert(mp_span_eq(version, RAFTKIT_VERSION));
	ck_assert_uint_eq(fake.requests, 0); /* handled without the host */
	send_get(fd, 2);
	ck_assert(fake.as_map);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

static void
send_explain_hello(int fd)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_request(&b, 1, "hello");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_kv_bool(&b, "explain", true);
	send_all(fd, b.data, b.len);
	mp_buf_release(&b);
}

/*
 * The explanation follows each response and includes the time until it was
 * sent.
 */
START_TEST(test_hello_can_request_explanations)
{
	struct frame_reader r;
	struct request_times spent;
	struct mp_map map;
	struct mp_cur cur;
	struct frame f;
	uint64_t msgid;
	uint32_t count;
	bool explains = false;
	int fd = client();

	frame_reader_init(&r, 1 << 20);
	send_explain_hello(fd);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	cur = mp_cur_span(f.result);
	ck_assert_int_eq(mp_read_mapping(&cur, &map), 0);
	ck_assert_int_eq(mp_get_bool(&map, "explain", &explains), 0);
	ck_assert(explains);
	for (uint32_t i = 2; i < 5; i++) {
		send_get(fd, i);
		ck_assert_int_eq(receive(fd, &r, &f), 1);
		ck_assert_int_eq(f.type, FRAME_RESPONSE);
		ck_assert_int_eq(receive(fd, &r, &f), 1);
		ck_assert_int_eq(f.type, FRAME_NOTIFY);
		ck_assert(mp_span_eq(f.method, "explain"));
		cur = mp_cur_span(f.params);
		ck_assert_int_eq(mp_read_array(&cur, &count), 0);
		ck_assert_int_eq(mp_read_u64(&cur, &msgid), 0);
		ck_assert_uint_eq(msgid, i);
		ck_assert_int_eq(
		    request_times_read(
			mp_span(cur.p, (size_t)(cur.end - cur.p)), &spent),
		    0);
		ck_assert_uint_eq(spent.count, 2);
		ck_assert_int_eq(spent.time[1].part, TIME_ANSWERING);
		ck_assert_uint_ge(spent.time[1].ns, 5000000);
		ck_assert_uint_eq(spent.time[1].server, 7);
	}
	ck_assert_uint_eq(fake.slow, 0);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

START_TEST(test_slow_request_is_logged_without_an_explanation)
{
	struct frame_reader r;
	struct frame f;
	int fd = client();

	fake.is_slow = true;
	frame_reader_init(&r, 1 << 20);
	for (uint32_t i = 1; i < 4; i++) {
		send_get(fd, i);
		ck_assert_int_eq(receive(fd, &r, &f), 1);
		ck_assert_int_eq(f.type, FRAME_RESPONSE);
		ck_assert_uint_eq(f.msgid, i);
	}
	ck_assert_uint_eq(fake.slow, 3);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

START_TEST(test_invalid_hello_does_not_end_the_connection)
{
	static const uint8_t hello[] = {
	    0x94, 0, 1, 0xa5, 'h', 'e', 'l', 'l', 'o', 0x91, 0x2a};
	struct frame_reader r;
	struct wire_error e;
	struct frame f;
	int fd = client();

	frame_reader_init(&r, 1 << 20);
	send_all(fd, hello, sizeof(hello));
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	wire_read_error(f.error, &e);
	ck_assert_int_eq(e.status, WIRE_USAGE);
	send_get(fd, 2);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 2);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

START_TEST(test_stray_response_and_notification_are_not_answered)
{
	static const uint8_t stray[] = {0x94, 1, 5, 0xc0, 0xc0};
	static const uint8_t note[] = {0x93, 2, 0xa1, 'x', 0x90};
	struct frame_reader r;
	struct frame f;
	int fd = client();

	frame_reader_init(&r, 1 << 20);
	send_all(fd, stray, sizeof(stray));
	send_all(fd, note, sizeof(note));
	send_get(fd, 3);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 3);
	ck_assert_uint_eq(fake.notifications, 1);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

/* Values of MessagePack's extension types, in each encoding. */
static const struct {
	const char *bytes;
	size_t len;
} exts[] = {
    {"\xd4\x01x", 3},
    {"\xd6\xffxxxx", 6}, /* a timestamp */
    {"\xd8\x01xxxxxxxxxxxxxxxx", 18},
    {"\xc7\x00\x01", 3},
    {"\xc7\x0c\xffxxxxxxxxxxxx", 15},
    {"\xc8\x00\x02\x01xx", 6},
    {"\xc9\x00\x00\x00\x01\x01x", 7},
};

START_TEST(test_ext_value_fails_only_its_own_request)
{
	struct frame_reader r;
	struct wire_error e;
	struct mp_buf b;
	struct frame f;
	int fd = client();

	mp_buf_init(&b);
	frame_put_request(&b, 1, "put");
	mp_put_array(&b, 3);
	mp_put_str(&b, "k");
	mp_put_raw(&b, exts[_i].bytes, exts[_i].len);
	mp_put_map(&b, 0);
	for (size_t i = 0; i < b.len; i++) /* in single bytes */
		send_all(fd, b.data + i, 1);
	send_get(fd, 2);
	frame_reader_init(&r, 1 << 20);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 1);
	wire_read_error(f.error, &e);
	ck_assert_int_eq(e.status, WIRE_USAGE);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 2);
	ck_assert_uint_eq(fake.requests, 1);
	frame_reader_release(&r);
	mp_buf_release(&b);
	close(fd);
}
END_TEST

/* Invalid messages of several kinds; the loop index selects one. */
static const struct {
	const char *bytes;
	size_t len;
	enum wire_status status;
} garbage[] = {
    {"GET / HTTP/1.1\r\n\r\n", 18, WIRE_PROTOCOL_ERROR},
    {"\x94\x00\x01\xc1\x90", 5, WIRE_PROTOCOL_ERROR},
    {"\x95\x00\x01\xa1x\x90\xc0", 7, WIRE_PROTOCOL_ERROR},
    {"\x94\x07\x01\xa1x\x90", 6, WIRE_PROTOCOL_ERROR},
    {"\xdd\xff\xff\xff\xff", 5, WIRE_TOO_LARGE}, /* a huge array length */
    {"\x94\x00\x01\xa1p\xc6\x7f\xff\xff\xff", 10, WIRE_TOO_LARGE},
    {"\x91\x91\x91\x91\x91\x91\x91\x91\x91"
     "\x91\x91\x91\x91\x91\x91\x91\x91\x91",
	18, WIRE_TOO_LARGE},
};

START_TEST(test_garbage_is_answered_and_the_connection_closed)
{
	struct frame_reader r;
	struct wire_error e;
	struct frame f;
	int other = client(), fd = client();

	frame_reader_init(&r, 1 << 20);
	send_all(fd, garbage[_i].bytes, garbage[_i].len);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_int_eq(f.type, FRAME_RESPONSE);
	wire_read_error(f.error, &e);
	ck_assert_int_eq(e.status, garbage[_i].status);
	ck_assert_int_eq(receive(fd, &r, &f), 0);
	close(fd);
	turn();
	ck_assert_uint_eq(stat_now().malformed, 1);
	/* Other connections are not affected. */
	frame_reader_release(&r);
	frame_reader_init(&r, 1 << 20);
	send_get(other, 1);
	ck_assert_int_eq(receive(other, &r, &f), 1);
	frame_reader_release(&r);
	close(other);
	turn();
	ck_assert_uint_eq(stat_now().connections, 0);
}
END_TEST

START_TEST(test_refused_client_is_disconnected_after_a_timeout)
{
	struct host_time t = now();
	int fd = client();

	send_all(fd, "garbage", 7);
	turn();
	ck_assert_uint_eq(stat_now().connections, 1);
	ck_assert_uint_ne(service_tick(service, t), UINT64_MAX);
	t.mono_ns += 2 * SERVICE_LINGER_NS;
	ck_assert_uint_eq(service_tick(service, t), UINT64_MAX);
	turn();
	ck_assert_uint_eq(stat_now().connections, 0);
	close(fd);
}
END_TEST

START_TEST(test_number_of_open_requests_is_limited)
{
	int fd = client();

	fake.hold = true;
	for (uint32_t i = 1; i <= 10; i++)
		send_get(fd, i);
	ck_assert_uint_eq(fake.requests, 4);
	answer_held();
	for (int i = 0; i < 10; i++)
		turn();
	ck_assert_uint_eq(fake.requests, 8);
	answer_held();
	for (int i = 0; i < 10; i++)
		turn();
	ck_assert_uint_eq(fake.requests, 10);
	close(fd);
}
END_TEST

START_TEST(test_reading_stops_while_the_host_pauses)
{
	struct frame_reader r;
	struct frame f;
	int fd = client();

	frame_reader_init(&r, 1 << 20);
	fake.pause = PAUSE_STORE;
	send_get(fd, 1);
	send_get(fd, 2);
	ck_assert_uint_eq(fake.requests, 0);
	fake.pause = 0;
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(fake.requests, 2);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

START_TEST(test_large_answers_are_complete_and_freed)
{
	struct frame_reader r;
	struct mp_span bytes;
	struct mp_cur cur;
	struct frame f;
	int fd = client();

	result_new(200000);
	frame_reader_init(&r, 1 << 20);
	for (uint32_t i = 1; i <= 3; i++)
		send_get(fd, i);
	for (uint32_t i = 1; i <= 3; i++) {
		ck_assert_int_eq(receive(fd, &r, &f), 1);
		cur = mp_cur_span(f.result);
		ck_assert_int_eq(mp_read_bytes(&cur, &bytes), 0);
		ck_assert_uint_eq(bytes.len, fake.result_len);
		ck_assert_mem_eq(
		    bytes.p, fake.result->data + BIN_HEAD, bytes.len);
	}
	turn();
	ck_assert_uint_eq(fake.result->refs, 1);
	ck_assert_uint_eq(stat_now().output_bytes, 0);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

START_TEST(test_client_that_does_not_read_is_paused_then_closed)
{
	struct service_options opt = options();
	int fd = client();

	opt.requests_max = 1000;
	service_set_options(service, &opt);
	result_new(300000);
	/* The server stops reading after the second request, because the kernel
	 * buffer takes about one response. */
	for (uint32_t i = 1; i <= 20; i++)
		send_get(fd, i);
	ck_assert_uint_lt(fake.requests, 4);
	ck_assert_uint_eq(stat_now().slow, 0);
	ck_assert_uint_eq(stat_now().connections, 1);
	/* Responses to requests that were already open exceed the limit. */
	for (uint32_t i = 0; i < 5; i++)
		answer(fake.client, 100 + i);
	turn();
	ck_assert_uint_eq(stat_now().slow, 1);
	ck_assert_uint_eq(stat_now().connections, 0);
	ck_assert_uint_eq(stat_now().output_bytes, 0);
	ck_assert_uint_eq(fake.result->refs, 1);
	close(fd);
}
END_TEST

/* A page of a list may be longer than any value and than the output limit. */
START_TEST(test_long_answer_does_not_close_the_connection)
{
	struct service_options opt = options();
	struct frame_reader r;
	struct frame f;
	int fd = client();

	opt.output_bytes_max = 100000;
	service_set_options(service, &opt);
	result_new(300000);
	frame_reader_init(&r, 1 << 20);
	for (uint32_t i = 1; i <= 3; i++) {
		send_get(fd, i);
		ck_assert_int_eq(receive(fd, &r, &f), 1);
		ck_assert_uint_eq(f.msgid, i);
	}
	ck_assert_uint_eq(stat_now().slow, 0);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

/*
 * One client leaves almost as much output unread as all clients may together.
 */
START_TEST(test_client_with_most_unread_output_is_closed)
{
	enum { LEN = 68 << 20, COUNT = SERVICE_OUTPUT_TOTAL_MAX / LEN };
	struct service_options opt = options();
	int idle = client(), fd = client();
	struct frame_reader r;
	struct frame f;

	opt.output_bytes_max = (size_t)2 * SERVICE_OUTPUT_TOTAL_MAX;
	service_set_options(service, &opt);
	result_new(LEN);
	send_get(idle, 1);
	for (uint32_t i = 1; i < COUNT; i++)
		answer(fake.client, 100 + i);
	turn();
	ck_assert_uint_eq(stat_now().slow, 0);
	frame_reader_init(&r, 2 * (size_t)LEN);
	for (uint32_t i = 2; i < 4; i++) {
		send_get(fd, i);
		ck_assert_int_eq(receive(fd, &r, &f), 1);
		ck_assert_uint_eq(f.msgid, i);
	}
	ck_assert_uint_eq(stat_now().slow, 1);
	ck_assert_uint_eq(stat_now().connections, 1);
	frame_reader_release(&r);
	close(idle);
	close(fd);
}
END_TEST

/*
 * Four clients use up the budget for incomplete messages and then stop sending.
 * The fifth client is served, and the server closes one of the four.
 */
START_TEST(test_incomplete_messages_do_not_block_other_clients)
{
	enum { IDLE = 4, LEN = 100000 };
	static uint8_t value[LEN];
	struct frame_reader r;
	struct wire_error e;
	struct mp_buf b;
	struct frame f;
	int idle[IDLE], fd, done = client();

	mp_buf_init(&b);
	frame_put_request(&b, 9, "put");
	mp_put_array(&b, 2);
	mp_put_str(&b, "k");
	mp_put_bin(&b, value, sizeof(value));
	send_all(done, b.data, b.len); /* keeps its empty buffer */
	for (int i = 0; i < IDLE; i++) {
		idle[i] = client();
		send_all(idle[i], b.data, b.len - 1);
	}
	fd = client();
	send_all(fd, b.data, b.len - 1);
	turn();
	send_all(fd, b.data + b.len - 1, 1);
	frame_reader_init(&r, 1 << 20);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 9);
	ck_assert(f.error.len == 1);
	ck_assert_uint_le(stat_now().input_bytes, 512 * 1024);
	ck_assert_int_eq(receive(idle[0], &r, &f), 1);
	wire_read_error(f.error, &e);
	ck_assert_int_eq(e.status, WIRE_BUSY);
	ck_assert_uint_eq(f.msgid, 9);
	frame_reader_release(&r);
	frame_reader_init(&r, 1 << 20);
	for (uint32_t i = 9; i < 11; i++) {
		ck_assert_int_eq(receive(done, &r, &f), 1);
		ck_assert_uint_eq(f.msgid, i);
		ck_assert(f.error.len == 1);
		send_get(done, i + 1);
	}
	frame_reader_release(&r);
	mp_buf_release(&b);
	close(fd);
	close(done);
	for (int i = 0; i < IDLE; i++)
		close(idle[i]);
}
END_TEST

START_TEST(test_connection_over_the_limit_gets_an_error)
{
	struct frame_reader r;
	struct wire_error e;
	struct frame f;
	int fd[9];

	for (int i = 0; i < 9; i++)
		fd[i] = client();
	frame_reader_init(&r, 1 << 20);
	ck_assert_int_eq(receive(fd[8], &r, &f), 1);
	wire_read_error(f.error, &e);
	ck_assert_int_eq(e.status, WIRE_BUSY);
	ck_assert_int_eq(receive(fd[8], &r, &f), 0);
	ck_assert_uint_eq(stat_now().connections, 8);
	ck_assert_uint_eq(stat_now().refused, 1);
	frame_reader_release(&r);
	for (int i = 0; i < 9; i++)
		close(fd[i]);
}
END_TEST

/* The user of this test is an administrator. */
START_TEST(test_administrator_has_a_reserved_connection)
{
	struct service_options opt = options();
	int fd[10];

	opt.admins_max = 1;
	service_set_options(service, &opt);
	for (int i = 0; i < 10; i++)
		fd[i] = client();
	ck_assert_uint_eq(stat_now().connections, 9);
	ck_assert_uint_eq(stat_now().refused, 1);
	for (int i = 0; i < 10; i++)
		close(fd[i]);
}
END_TEST

/* Connect as another user. */
static int
other_client(void)
{
	int pair[2];

	ck_assert_int_eq(
	    socketpair(
		AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair),
	    0);
	service_add_connection(service, pair[0], "cn:other", NULL, 0);
	turn();
	return pair[1];
}

/*
 * Read a message.  Return WIRE_OK, the status of the error in it, or -1 at the
 * end of the stream.
 */
static int
answer_of(int fd)
{
	struct wire_error e = {.status = WIRE_OK};
	struct frame_reader r;
	struct frame f;
	int ret;

	frame_reader_init(&r, 1 << 20);
	ret = receive(fd, &r, &f);
	ck_assert_int_ge(ret, 0);
	if (ret > 0 && *f.error.p != 0xc0) /* nil */
		wire_read_error(f.error, &e);
	frame_reader_release(&r);
	return ret == 0 ? -1 : (int)e.status;
}

static void
pass_time(uint64_t ns)
{
	struct host_time t = now();

	t.mono_ns += ns;
	(void)service_tick(service, t);
}

START_TEST(test_idle_client_is_closed_for_another_user)
{
	int fd[8], other[5];

	for (int i = 0; i < 8; i++)
		fd[i] = client();
	pass_time(0);
	send_get(fd[0], 1);
	ck_assert_int_eq(answer_of(fd[0]), WIRE_OK);
	pass_time(2 * SERVICE_IDLE_NS);
	/* Then both users have four of the eight places. */
	for (int i = 0; i < 5; i++)
		other[i] = other_client();
	ck_assert_uint_eq(stat_now().refused, 1);
	ck_assert_uint_eq(stat_now().connections, 8);
	ck_assert_int_eq(answer_of(other[4]), WIRE_BUSY);
	/* The client that was used last is still connected. */
	send_get(fd[0], 2);
	ck_assert_int_eq(answer_of(fd[0]), WIRE_OK);
	ck_assert_int_eq(answer_of(fd[1]), -1);
	for (int i = 0; i < 8; i++)
		close(fd[i]);
	for (int i = 0; i < 5; i++)
		close(other[i]);
}
END_TEST

START_TEST(test_closed_busy_client_loses_no_request)
{
	int fd[8], other, refused = 0;

	pass_time(0);
	fake.hold = true;
	for (int i = 0; i < 8; i++) {
		fd[i] = client();
		send_get(fd[i], 1);
	}
	pass_time(2 * SERVICE_IDLE_NS);
	other = other_client();
	ck_assert_uint_eq(stat_now().refused, 0);
	answer_held();
	fake.hold = false;
	for (int i = 0; i < 8; i++) {
		ck_assert_int_eq(answer_of(fd[i]), WIRE_OK);
		send_get(fd[i], 2);
		if (answer_of(fd[i]) == WIRE_OK)
			continue;
		refused++;
		ck_assert_int_eq(answer_of(fd[i]), -1);
	}
	ck_assert_int_eq(refused, 1);
	send_get(other, 1);
	ck_assert_int_eq(answer_of(other), WIRE_OK);
	for (int i = 0; i < 8; i++)
		close(fd[i]);
	close(other);
	turn();
	ck_assert_uint_eq(stat_now().connections, 0);
}
END_TEST

/* Seven clients with TLS were passed to other groups, so one place is left. */
START_TEST(test_passed_tls_clients_count_toward_the_limit)
{
	struct service_options opt = options();
	int fd[2];

	ck_assert_int_eq(tls_new(NULL, &opt.tls, NULL), 0);
	service_set_options(service, &opt);
	tls_connections = opt.connections_max - 1;
	for (int i = 0; i < 2; i++)
		fd[i] = client();
	turn();
	ck_assert_uint_eq(stat_now().connections, 1);
	ck_assert_uint_eq(stat_now().refused, 1);
	for (int i = 0; i < 2; i++)
		close(fd[i]);
}
END_TEST

START_TEST(test_half_closed_client_still_gets_its_answers)
{
	struct frame_reader r;
	struct frame f;
	int fd = client();

	frame_reader_init(&r, 1 << 20);
	fake.hold = true;
	send_get(fd, 1);
	ck_assert_int_eq(shutdown(fd, SHUT_WR), 0);
	for (int i = 0; i < 10; i++)
		turn();
	ck_assert_uint_eq(stat_now().connections, 1);
	answer_held();
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 1);
	ck_assert_int_eq(receive(fd, &r, &f), 0);
	ck_assert_uint_eq(stat_now().connections, 0);
	frame_reader_release(&r);
	close(fd);
}
END_TEST

START_TEST(test_late_answer_reaches_no_other_client)
{
	struct frame_reader r;
	struct frame f;
	int fd = client(), next;

	fake.hold = true;
	send_get(fd, 1);
	close(fd);
	/* The connection was reset.  The server notices that when it writes the
	 * response. */
	for (int i = 0; i < 10; i++)
		turn();
	answer_held();
	turn();
	ck_assert_uint_eq(stat_now().connections, 0);
	next = client(); /* uses the same slot */
	fake.hold = false;
	answer((uint64_t)1 << 32 | 0, 77);
	send_get(next, 5);
	frame_reader_init(&r, 1 << 20);
	ck_assert_int_eq(receive(next, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 5);
	frame_reader_release(&r);
	close(next);
}
END_TEST

/* ---- users and their shares ---------------------------------------------- */

/* Connect, and send a hello with these options.  Both texts can be NULL. */
static int
greet(const char *who, const char *from)
{
	const int fd = client();
	struct frame_reader r;
	struct mp_buf b = {0};
	struct frame f;

	frame_put_request(&b, 1, "hello");
	mp_put_array(&b, 1);
	mp_put_map(&b, who != NULL ? 3 : 1);
	mp_put_kv_bool(&b, WIRE_WAITING, true);
	if (who != NULL) {
		mp_put_kv_str(&b, "who", who);
		mp_put_kv_str(&b, "from", from);
	}
	send_all(fd, b.data, b.len);
	frame_reader_init(&r, 1 << 20);
	ck_assert_int_eq(receive(fd, &r, &f), 1);
	ck_assert(mp_span_eq(f.error, "\xc0"));
	frame_reader_release(&r);
	mp_buf_release(&b);
	return fd;
}

/* Send a request, and return the ID that the host has for this client. */
static uint64_t
identify(int fd)
{
	send_get(fd, 2);
	return fake.client;
}

START_TEST(test_name_and_address_make_the_user)
{
	const int fd[] = {greet("cn:a", "10.0.0.1"), greet("cn:a", "10.0.0.1"),
	    greet("cn:a", "10.0.0.2"), greet("cn:b", "10.0.0.1"),
	    greet(NULL, NULL)};
	uint64_t user[5];

	for (int i = 0; i < 5; i++)
		user[i] = service_user(service, identify(fd[i]));
	for (int i = 0; i < 5; i++) {
		ck_assert_uint_ne(user[i], 0);
		ck_assert_int_eq(user[i] == user[0], i < 2);
		close(fd[i]);
	}
}
END_TEST

START_TEST(test_gateways_take_no_places_of_clients)
{
	enum { GATEWAYS = 20, ALL = GATEWAYS + 8 };
	struct service_options opt = options();
	int fd[ALL + 1];

	opt.gateways_max = GATEWAYS;
	service_set_options(service, &opt);
	for (int i = 0; i < ALL; i++)
		fd[i] = greet("cn:a", "10.0.0.1");
	ck_assert_uint_eq(stat_now().refused, 0);
	fd[ALL] = client();
	ck_assert_uint_eq(stat_now().refused, 1);
	for (int i = 0; i <= ALL; i++)
		close(fd[i]);
}
END_TEST

START_TEST(test_user_with_most_unread_output_loses_a_connection)
{
	enum { LEN = 68 << 20 }; /* the limit has room for 15 answers */
	const int fd[] = {
	    greet("cn:a", ""), greet("cn:b", ""), greet("cn:b", "")};
	static const uint32_t answers[] = {6, 5, 5};
	struct service_options opt = options();
	uint64_t id[3];

	opt.output_bytes_max = (size_t)2 * SERVICE_OUTPUT_TOTAL_MAX;
	service_set_options(service, &opt);
	for (int i = 0; i < 3; i++)
		id[i] = identify(fd[i]);
	result_new(LEN);
	for (int i = 0; i < 3; i++)
		for (uint32_t n = 0; n < answers[i]; n++)
			answer(id[i], 100 + n);
	turn();
	ck_assert_uint_eq(stat_now().slow, 1);
	ck_assert_uint_ne(service_user(service, id[0]), 0);
	for (int i = 0; i < 3; i++)
		close(fd[i]);
}
END_TEST

START_TEST(test_only_the_heavy_client_waits_and_is_not_refused)
{
	const int heavy = greet(NULL, NULL), light = greet(NULL, NULL);
	struct frame_reader r;
	struct frame f;

	fake.waiting = identify(heavy);
	frame_reader_init(&r, 1 << 20);
	ck_assert_int_eq(receive(heavy, &r, &f), 1);
	fake.is_full = true;
	send_get(heavy, 3);
	send_get(light, 4);
	ck_assert_uint_eq(fake.requests, 2);
	(void)service_tick(service, (struct host_time){.mono_ns = boot_ns()});
	ck_assert_int_eq(receive(heavy, &r, &f), 1);
	ck_assert(f.type == FRAME_NOTIFY && mp_span_eq(f.method, WIRE_WAITING));
	/* Without progress, the client could not tell waiting from a loss. */
	fake.is_stalled = _i == 1;
	fake.is_full = _i == 1;
	ck_assert_int_eq(receive(heavy, &r, &f), 1);
	ck_assert_uint_eq(f.msgid, 3);
	ck_assert_int_eq(mp_span_eq(f.error, "\xc0"), _i == 0);
	frame_reader_release(&r);
	close(heavy);
	close(light);
}
END_TEST

/* Send a message without parameters.  Return true if the host gets it. */
static bool
reaches_host(int fd, const char *method, bool is_request)
{
	const unsigned before = fake.requests + fake.notifications;
	struct mp_buf b;

	mp_buf_init(&b);
	if (is_request)
		frame_put_request(&b, 9, method);
	else
		frame_put_notify(&b, method);
	mp_put_array(&b, 0);
	send_all(fd, b.data, b.len);
	mp_buf_release(&b);
	return fake.requests + fake.notifications > before;
}

/* Let the host report that a request of the waiting client has failed. */
static void
fail_waiting(const char *method, enum wire_reason reason)
{
	const struct wire_error e = {.status = WIRE_BUSY, .reason = reason};

	service_send(service, fake.waiting,
	    &(struct host_reply){.type = REPLY_ERROR,
		.error = &e,
		.method = mp_span(method, strlen(method))});
}

/* Start a turn after this time. */
static void
tick_after(uint64_t ns)
{
	(void)service_tick(
	    service, (struct host_time){.mono_ns = service->turn_ns + ns});
}

START_TEST(test_write_that_waited_in_vain_shortens_the_queue)
{
	const int fd = greet(NULL, NULL), other = greet(NULL, NULL);
	const uint64_t id = identify(fd), other_id = identify(other);

	fake.knows_put = true;
	fake.waiting = id;
	fail_waiting("put", WIRE_REASON_OVERLOADED);
	ck_assert(!reaches_host(fd, "put", true));
	ck_assert_uint_eq(stat_now().flooded, 1);
	ck_assert(reaches_host(fd, "get", true));
	ck_assert(reaches_host(fd, "put", false));
	fake.waiting = other_id;
	ck_assert(reaches_host(other, "put", true));
	ck_assert(reaches_host(fd, "put", true));
	/* The refusals themselves do not prolong the second. */
	fake.waiting = id;
	tick_after(900000000);
	ck_assert(!reaches_host(fd, "put", true));
	tick_after(100000000);
	ck_assert(reaches_host(fd, "put", true));
	close(fd);
	close(other);
}
END_TEST

START_TEST(test_other_failures_keep_the_queue)
{
	const int fd = _i == 0 ? greet("cn:a", "") : greet(NULL, NULL);

	fake.knows_put = true;
	fake.waiting = identify(fd);
	fail_waiting(_i == 1 ? "get" : "put",
	    _i == 2 ? WIRE_REASON_NONE : WIRE_REASON_OVERLOADED);
	ck_assert(reaches_host(fd, "put", true));
	close(fd);
}
END_TEST

/* Return how many requests of this size one event reads, out of 128 KiB. */
static unsigned
count_read_at_once(int fd, struct conn *c, size_t len)
{
	static const uint8_t value[1 << 15];
	const unsigned before = fake.requests;
	unsigned count;
	struct mp_buf b;

	mp_buf_init(&b);
	while (b.len < 1 << 17) {
		frame_put_request(&b, 1, "put");
		mp_put_array(&b, 1);
		mp_put_bin(&b, value, len);
	}
	ck_assert_int_eq(write(fd, b.data, b.len), (ssize_t)b.len);
	mp_buf_release(&b);
	conn_read_cb(c->fd, EV_READ, c);
	count = fake.requests - before;
	for (int i = 0; i < 4; i++)
		turn();
	return count;
}

START_TEST(test_large_requests_of_a_cancelling_client_are_read_sooner)
{
	const int fd = greet(NULL, NULL);
	struct conn *c = conn_by_id(service, identify(fd));

	ck_assert_uint_lt(count_read_at_once(fd, c, 1 << 15), 4);
	ck_assert(reaches_host(fd, "cancel", false));
	ck_assert_uint_eq(count_read_at_once(fd, c, 1 << 15), 4);
	/* Small requests fill a turn with one read. */
	ck_assert(!excess_may_read_on(c, 1, 64));
	ck_assert(!excess_may_read_on(c, 16, 0));
	tick_after(0);
	for (int i = 0; i < 256; i++)
		ck_assert(excess_may_read_on(c, 1, 0));
	ck_assert(!excess_may_read_on(c, 1, 0));
	tick_after(1000000000);
	ck_assert(!excess_may_read_on(c, 1, 0));
	close(fd);
}
END_TEST

START_TEST(test_only_a_late_end_of_input_gives_up_reads)
{
	const uint64_t age_ns = _i == 0 ? 0 : 2 * WIRE_HALF_CLOSE_NS;
	const int fd = client();

	fake.hold = true;
	send_get(fd, 1);
	conn_by_id(service, fake.client)->input_ns = boot_ns() - age_ns;
	ck_assert_int_eq(shutdown(fd, SHUT_WR), 0);
	turn();
	ck_assert_uint_eq(fake.gave_up, _i);
	close(fd);
}
END_TEST

START_TEST(test_pause_does_not_make_an_end_of_input_late)
{
	const int fd = client();
	struct conn *c;

	fake.hold = true;
	send_get(fd, 1);
	c = conn_by_id(service, fake.client);
	conn_pause(c, PAUSE_CONN_OUTPUT);
	c->input_ns = boot_ns() - 2 * WIRE_HALF_CLOSE_NS;
	ck_assert_int_eq(shutdown(fd, SHUT_WR), 0);
	turn();
	turn();
	ck_assert_int_eq(c->state, CONN_ENDED);
	ck_assert_uint_eq(fake.gave_up, 0);
	close(fd);
}
END_TEST

START_TEST(test_waiting_notification_outlives_the_end_of_input)
{
	static const char put[] = "\x93\x02\xa3put\x92\xa1k\xa1v";
	const int fd = client();

	fake.hold = true;
	send_all(fd, put, sizeof(put) - 1);
	fake.waiting = fake.client;
	close(fd);
	turn();
	turn();
	ck_assert_ptr_nonnull(conn_by_id(service, fake.client));
	fake.waiting = 0;
	turn();
	turn();
	ck_assert_ptr_null(conn_by_id(service, fake.client));
}
END_TEST

static Suite *
suite(void)
{
	Suite *s = suite_create("service");
	TCase *t = tcase_create("service");

	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_only_the_owner_can_use_the_socket);
	tcase_add_test(t, test_request_is_answered);
	tcase_add_test(t, test_request_in_single_bytes_is_answered);
	tcase_add_test(
	    t, test_hello_returns_the_identity_and_sets_the_error_style);
	tcase_add_test(t, test_hello_can_request_explanations);
	tcase_add_test(t, test_slow_request_is_logged_without_an_explanation);
	tcase_add_test(t, test_invalid_hello_does_not_end_the_connection);
	tcase_add_test(
	    t, test_stray_response_and_notification_are_not_answered);
	tcase_add_loop_test(t,
	    test_garbage_is_answered_and_the_connection_closed, 0,
	    (int)(sizeof(garbage) / sizeof(garbage[0])));
	tcase_add_loop_test(t, test_ext_value_fails_only_its_own_request, 0,
	    sizeof(exts) / sizeof(exts[0]));
	tcase_add_test(t, test_refused_client_is_disconnected_after_a_timeout);
	tcase_add_test(t, test_number_of_open_requests_is_limited);
	tcase_add_test(t, test_reading_stops_while_the_host_pauses);
	tcase_add_test(t, test_large_answers_are_complete_and_freed);
	tcase_add_test(t, test_client_that_does_not_read_is_paused_then_closed);
	tcase_add_test(t, test_long_answer_does_not_close_the_connection);
	tcase_add_test(t, test_client_with_most_unread_output_is_closed);
	tcase_add_test(t, test_incomplete_messages_do_not_block_other_clients);
	tcase_add_test(t, test_connection_over_the_limit_gets_an_error);
	tcase_add_test(t, test_administrator_has_a_reserved_connection);
	tcase_add_test(t, test_idle_client_is_closed_for_another_user);
	tcase_add_test(t, test_closed_busy_client_loses_no_request);
	tcase_add_test(t, test_passed_tls_clients_count_toward_the_limit);
	tcase_add_test(t, test_half_closed_client_still_gets_its_answers);
	tcase_add_test(t, test_late_answer_reaches_no_other_client);
	tcase_add_test(t, test_client_of_another_group_is_passed_on);
	tcase_add_loop_test(
	    t, test_unavailable_or_unknown_group_is_refused, 0, 2);
	tcase_add_test(t, test_group_must_be_selected_before_other_requests);
	tcase_add_test(t, test_name_and_address_make_the_user);
	tcase_add_test(t, test_gateways_take_no_places_of_clients);
	tcase_add_test(t, test_user_with_most_unread_output_loses_a_connection);
	tcase_add_loop_test(
	    t, test_only_the_heavy_client_waits_and_is_not_refused, 0, 2);
	tcase_add_test(t, test_write_that_waited_in_vain_shortens_the_queue);
	tcase_add_loop_test(t, test_other_failures_keep_the_queue, 0, 3);
	tcase_add_test(
	    t, test_large_requests_of_a_cancelling_client_are_read_sooner);
	tcase_add_loop_test(
	    t, test_only_a_late_end_of_input_gives_up_reads, 0, 2);
	tcase_add_test(t, test_pause_does_not_make_an_end_of_input_late);
	tcase_add_test(t, test_waiting_notification_outlives_the_end_of_input);
	suite_add_tcase(s, t);
	return s;
}

int
main(void)
{
	return run_suite(suite());
}

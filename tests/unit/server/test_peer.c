/*
 * test_peer.c - the connections between servers, with simulated hosts that
 * count events.
 */
#include <arpa/inet.h>
#include <check.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/os/clocks.h"
#include "raftd/server/peers/peer.h"
#include "tests/common/suite.h"

#define TURNS_MAX 3000
#define ELECTION_NS 40000000ull

/* ---- the clock ---------------------------------------------------------- */

/*
 * The servers measure timeouts with CLOCK_BOOTTIME.  This test advances that
 * clock by 1 ms per turn, so a busy machine causes no timeouts.
 */
static uint64_t boot_clock_ns = 1000000000000;

/* Replace clock_gettime() of the C library. */
int
clock_gettime(clockid_t clock, struct timespec *ts)
{
	if (clock != CLOCK_BOOTTIME)
		return (int)syscall(SYS_clock_gettime, clock, ts);
	ts->tv_sec = (time_t)(boot_clock_ns / 1000000000);
	ts->tv_nsec = (long)(boot_clock_ns % 1000000000);
	return 0;
}

/* ---- hosts -------------------------------------------------------------- */

struct host {
	uint64_t id, boot, nonce;
	uint32_t group;
	const char *refusal; /* reason to refuse a hello, or NULL */
	unsigned up, down, failed, gone, linked, messages;
	size_t bytes;
	bool reject; /* refuse messages as malformed */
};

void
host_hello_fill(const struct host *h, uint64_t to, struct host_hello *hello)
{
	memset(hello, 0, sizeof(*hello));
	hello->id = h->id;
	hello->to = to;
	hello->boot = h->boot;
	hello->nonce = h->nonce;
	hello->group = h->group;
}

const char *
host_hello_check(
    struct host *h, const struct host_hello *hello, struct host_time t)
{
	(void)t;
	if (hello->to != h->id)
		return "not the server that was meant";
	return h->refusal;
}

enum wire_reason
host_hello_reason(const char *why)
{
	(void)why;
	return WIRE_REASON_NONE;
}

void
host_hello_put_removed(const struct host *h, const char *why, struct mp_buf *b)
{
	(void)h;
	frame_put_notify(b, why);
	mp_put_array(b, 0);
}

static bool reports_ip; /* false: as in earlier releases */

void
host_hello_put(struct mp_buf *b, const struct host_hello *h)
{
	mp_put_map(b, 6);
	mp_put_kv_str(b, "ip", reports_ip ? h->ip : "");
	mp_put_kv_u64(b, "group", h->group);
	mp_put_kv_u64(b, "id", h->id);
	mp_put_kv_u64(b, "to", h->to);
	mp_put_kv_u64(b, "boot", h->boot);
	mp_put_kv_u64(b, "nonce", h->nonce);
}

int
host_hello_read(struct mp_span map, struct host_hello *out)
{
	struct mp_cur cur = mp_cur_span(map);
	uint64_t group = 0;
	struct mp_span ip;
	struct mp_map m;

	memset(out, 0, sizeof(*out));
	if (mp_read_mapping(&cur, &m) < 0 ||
	    mp_get_u64(&m, "id", &out->id) < 0 ||
	    mp_get_u64(&m, "to", &out->to) < 0 ||
	    mp_get_u64(&m, "boot", &out->boot) < 0 ||
	    mp_get_u64(&m, "nonce", &out->nonce) < 0 ||
	    mp_get_u64(&m, "group", &group) < 0)
		return -EPROTO;
	if (mp_get_bytes(&m, "ip", &ip, sizeof(out->ip) - 1) == 0)
		memcpy(out->ip, ip.p, ip.len);
	out->group = (uint32_t)group;
	return 0;
}

void
host_link_up(struct host *h, uint64_t peer)
{
	(void)peer;
	h->up++;
}

void
host_link_down(struct host *h, uint64_t peer)
{
	(void)peer;
	h->down++;
}

void
host_link_failed(struct host *h, uint64_t peer, bool is_refused,
    enum wire_reason reason, const char *cause)
{
	(void)peer;
	(void)is_refused;
	(void)reason;
	(void)cause;
	h->failed++;
}

void
host_peer_linked(struct host *h, uint64_t peer, struct host_time t)
{
	(void)peer;
	(void)t;
	h->linked++;
}

void
host_peer_gone(struct host *h, uint64_t peer, struct host_time t)
{
	(void)peer;
	(void)t;
	h->gone++;
}

int
host_peer_message(struct host *h, uint64_t peer, const struct frame *f)
{
	(void)peer;
	h->messages++;
	h->bytes += f->params.len;
	return h->reject ? -EPROTO : 0;
}

/* ---- two servers in one loop -------------------------------------------- */

static struct event_base *base;
static struct host host[3]; /* 1 and 2 */
static struct peers *peers[3];
static char dir[64], address[3][HOST_ADDR_MAX];
static size_t backlog_max;
static peers_pass_cb passes; /* for servers that start from now on */
static resolve_name resolver;

static void
start(int i)
{
	struct peers_options opt = {
	    .id = (uint64_t)i,
	    .election_ns = ELECTION_NS,
	    .frame_len_max = 4 << 20,
	    .backlog_bytes_max = backlog_max,
	    .pass = passes,
	    .resolve = resolver,
	};
	struct host_member m[2] = {{.id = 1}, {.id = 2}};
	struct net_listener l;
	struct net_addr addr;

	host[i].id = (uint64_t)i;
	host[i].boot++;
	host[i].nonce = host[i].boot * 1000;
	ck_assert_int_eq(net_addr_parse(address[i], &addr, NULL), 0);
	ck_assert_int_eq(net_listen(&addr, &l, NULL), 0);
	memcpy(address[i], l.addr.text, sizeof(address[i]));
	memcpy(m[0].address, address[1], HOST_ADDR_MAX);
	memcpy(m[1].address, address[2], HOST_ADDR_MAX);
	ck_assert_int_eq(peers_new(base, &opt, &l, &peers[i]), 0);
	peers_set_members(peers[i], m, 2);
	ck_assert_int_eq(peers_start(peers[i], &host[i]), 0);
}

static void
halt(int i)
{
	peers_free(peers[i]);
	peers[i] = NULL;
}

static void
turn(void)
{
	struct timeval ms = {.tv_usec = 1000};

	(void)event_base_loopexit(base, &ms);
	(void)event_base_loop(base, EVLOOP_ONCE);
	boot_clock_ns += 1000000;
	for (int i = 1; i <= 2; i++)
		if (peers[i] != NULL) {
			(void)peers_tick(peers[i], now());
			peers_flush(peers[i]);
		}
}

#define UNTIL(condition)                                               \
	do {                                                           \
		for (int n_ = 0; n_ < TURNS_MAX && !(condition); n_++) \
			turn();                                        \
		ck_assert(condition);                                  \
	} while (0)

static void
setup(void)
{
	(void)signal(SIGPIPE, SIG_IGN);
	memset(host, 0, sizeof(host));
	memset(peers, 0, sizeof(peers));
	backlog_max = 8 << 20;
	resolver = NULL;
	reports_ip = false;
	(void)snprintf(dir, sizeof(dir), "/tmp/test_peer.XXXXXX");
	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(address[1], HOST_ADDR_MAX, "unix:%s/1", dir);
	(void)snprintf(address[2], HOST_ADDR_MAX, "%s/2", dir);
	base = event_base_new();
}

static void
teardown(void)
{
	halt(1);
	halt(2);
	event_base_free(base);
	ck_assert_int_eq(rmdir(dir), 0);
}

static void
connect_both(void)
{
	start(1);
	start(2);
	UNTIL(host[1].up == 1 && host[2].up == 1 && host[1].linked == 1 &&
	      host[2].linked == 1);
}

static int
connect_stranger(int i)
{
	struct sockaddr_un un = {.sun_family = AF_UNIX};
	const char *path = address[i];
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);

	if (strncmp(path, "unix:", 5) == 0)
		path += 5;
	(void)snprintf(un.sun_path, sizeof(un.sun_path), "%.100s", path);
	ck_assert_int_eq(
	    connect(fd, (const struct sockaddr *)&un, sizeof(un)), 0);
	ck_assert_int_eq(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
	turn();
	return fd;
}

/* Read until the peer closes the connection.  Return the number of bytes. */
static size_t
read_to_end(int fd, uint8_t *buf, size_t size)
{
	size_t len = 0;

	for (int i = 0; i < TURNS_MAX; i++) {
		ssize_t n = read(fd, buf + len, size - len);

		if (n == 0 || (n < 0 && errno != EAGAIN))
			return len;
		if (n > 0)
			len += (size_t)n;
		turn();
	}
	ck_abort_msg("it was not closed");
	return 0;
}

/* ---- tests -------------------------------------------------------------- */

/*
 * Pass the connection to the process of group 5: peers[0], which has no
 * listener.
 */
static bool
pass_connection(
    void *ctx, const struct host_hello *h, int fd, const void *p, size_t len)
{
	uint8_t *data = malloc(len);

	(void)ctx;
	if (h->group != 5) {
		free(data);
		return false;
	}
	memcpy(data, p, len);
	peers_add_connection(peers[0], dup(fd), data, len);
	return true;
}

START_TEST(test_connection_for_another_group_is_passed_on)
{
	static const uint8_t note[] = {0x93, 2, 0xa1, 'm', 0x91, 0x07};
	struct piece piece = {.p = note, .len = sizeof(note)};
	struct peers_options opt = {.id = 1,
	    .group = 5,
	    .election_ns = ELECTION_NS,
	    .frame_len_max = 4 << 20,
	    .backlog_bytes_max = backlog_max};
	struct net_listener none = {.fd = -1};

	host[2].group = 5;
	host[0] = (struct host){.id = 1, .boot = 1, .nonce = 9, .group = 5};
	ck_assert_int_eq(net_addr_parse(address[1], &none.addr, NULL), 0);
	ck_assert_int_eq(peers_new(base, &opt, &none, &peers[0]), 0);
	ck_assert_int_eq(peers_start(peers[0], &host[0]), 0);
	passes = pass_connection;
	start(1);
	passes = NULL;
	start(2);
	UNTIL(host[2].up == 1 && host[0].linked == 1);
	ck_assert_uint_eq(host[1].linked, 0);
	peers_send(peers[2], 1, &piece, 1);
	UNTIL(host[0].messages == 1);
	/* No process has this group. */
	host[2].group = 6;
	peers_free(peers[0]);
	peers[0] = NULL;
	host[1].refusal = "no such group";
	UNTIL(host[2].failed > 0);
	ck_assert_uint_eq(host[1].linked, 0);
}
END_TEST

START_TEST(test_servers_connect_and_exchange_messages)
{
	static const uint8_t note[] = {0x93, 2, 0xa1, 'm', 0x91, 0x07};
	struct piece piece = {.p = note, .len = sizeof(note)};

	connect_both();
	ck_assert_uint_eq(peers_backlog(peers[1], 2), 0);
	peers_send(peers[1], 2, &piece, 1);
	peers_send(peers[1], 2, &piece, 1);
	UNTIL(host[2].messages == 2);
	ck_assert_uint_eq(host[1].messages, 0);
}
END_TEST

START_TEST(test_links_work_over_tcp)
{
	(void)snprintf(address[1], HOST_ADDR_MAX, "127.0.0.1:0");
	(void)snprintf(address[2], HOST_ADDR_MAX, "127.0.0.2:0");
	start(1);
	start(2); /* knows the address of 1; 1 does not know 2 */
	UNTIL(host[2].up == 1 && host[1].linked == 1);
	halt(1);
	UNTIL(host[2].down == 1);
}
END_TEST

static char ack_changes[8]; /* 'q': quick; 'd': deferred */

/* Record TCP_QUICKACK, because the kernel also changes that option itself. */
int
setsockopt(int fd, int level, int name, const void *value, socklen_t len)
{
	const size_t count = strlen(ack_changes);

	if (level == IPPROTO_TCP && name == TCP_QUICKACK &&
	    count + 1 < sizeof(ack_changes))
		ack_changes[count] = *(const int *)value ? 'q' : 'd';
	return (int)syscall(SYS_setsockopt, fd, level, name, value, len);
}

START_TEST(test_each_deferred_acknowledgement_is_sent)
{
	static const uint8_t note[] = {0x93, 2, 0xa1, 'm', 0x90};
	static const char *const expected[] = {"d", "qd", "q", ""};
	const struct piece piece = {.p = note, .len = sizeof(note)};

	(void)snprintf(address[1], HOST_ADDR_MAX, "127.0.0.1:0");
	(void)snprintf(address[2], HOST_ADDR_MAX, "127.0.0.2:0");
	start(1);
	start(2);
	UNTIL(host[2].up == 1 && host[1].linked == 1);
	for (unsigned i = 0; i < 4; i++) {
		memset(ack_changes, 0, sizeof(ack_changes));
		peers_send(peers[2], 1, &piece, 1);
		UNTIL(host[1].messages == i + 1);
		peers_acknowledge(peers[1], i < 2);
		peers_acknowledge(peers[1], true); /* without new input */
		ck_assert_str_eq(ack_changes, expected[i]);
	}
}
END_TEST

/* Simulated resolver: the address of peer2.test, and the time of a lookup. */
static const char *_Atomic found_at; /* NULL: not found */
static atomic_int answer_ms, asked;

static int
resolve(const char *name, const char *port, const struct addrinfo *hints,
    struct addrinfo **list)
{
	const struct timespec ms = {.tv_nsec = 1000000};
	const char *at;

	if (strcmp(name, "peer2.test") != 0)
		return EAI_NONAME;
	(void)atomic_fetch_add(&asked, 1);
	for (int i = 0; i < atomic_load(&answer_ms); i++)
		(void)nanosleep(&ms, NULL);
	at = found_at;
	return at != NULL ? getaddrinfo(at, port, hints, list) : EAI_AGAIN;
}

/*
 * Start server 2 at 127.0.0.2, and server 1, which knows only the name of
 * server 2.
 */
static void
start_named(const char *found, int takes_ms)
{
	char port[8];

	found_at = found;
	atomic_store(&answer_ms, takes_ms);
	atomic_store(&asked, 0);
	(void)snprintf(address[1], HOST_ADDR_MAX, "127.0.0.1:0");
	(void)snprintf(address[2], HOST_ADDR_MAX, "127.0.0.2:0");
	start(2);
	(void)snprintf(port, sizeof(port), "%s", strrchr(address[2], ':'));
	(void)snprintf(address[2], HOST_ADDR_MAX, "peer2.test%s", port);
	resolver = resolve;
	start(1);
}

START_TEST(test_changed_address_of_a_name_is_found)
{
	struct peers_stat st;

	start_named("127.0.0.3", 0);
	for (st.dials = 0; st.dials < 3; peers_stat(peers[1], &st))
		turn();
	ck_assert_uint_eq(host[1].up, 0);
	found_at = "127.0.0.2";
	UNTIL(host[1].up == 1);
}
END_TEST

/* The name of server 2 leads to its old address, as with a DNS cache. */
START_TEST(test_server_connects_back_to_the_address_of_a_member)
{
	char port[8];

	reports_ip = true;
	start_named("127.0.0.3", 0);
	/* Server 2 learns the port of server 1 when it starts again. */
	(void)snprintf(port, sizeof(port), "%s", strrchr(address[2], ':'));
	halt(2);
	(void)snprintf(address[2], HOST_ADDR_MAX, "127.0.0.2%s", port);
	start(2);
	UNTIL(host[1].up == 1);
}
END_TEST

START_TEST(test_server_connects_after_a_slow_lookup)
{
	start_named("127.0.0.2", 1000000);
	for (int i = 0; i < 300; i++)
		turn();
	ck_assert_uint_gt(host[1].failed, 0);
	atomic_store(&answer_ms, 0);
	UNTIL(host[1].up == 1);
	/* No second lookup starts while the first one is running. */
	ck_assert_int_eq(atomic_load(&asked), 1);
}
END_TEST

START_TEST(test_last_address_is_used_while_lookups_hang_or_fail)
{
	char port[8];

	start_named("127.0.0.2", 0);
	UNTIL(host[1].up == 1);
	(void)snprintf(port, sizeof(port), "%s", strrchr(address[2], ':'));
	halt(2);
	UNTIL(host[1].down == 1);
	atomic_store(&answer_ms, 1000000);
	(void)snprintf(address[2], HOST_ADDR_MAX, "127.0.0.2%s", port);
	start(2);
	UNTIL(host[1].up == 2);
	/* The last address also remains valid while lookups fail. */
	halt(2);
	found_at = NULL;
	atomic_store(&answer_ms, 0);
	UNTIL(host[1].down == 2);
	start(2);
	UNTIL(host[1].up == 3);
}
END_TEST

/* A name may have several addresses, and one of them may be dead. */
START_TEST(test_last_working_address_is_used_while_lookups_fail)
{
	struct peers_stat st;
	char port[8];
	uint64_t dials;

	start_named("127.0.0.2", 0);
	UNTIL(host[1].up == 1);
	(void)snprintf(port, sizeof(port), "%s", strrchr(address[2], ':'));
	found_at = "127.0.0.3";
	halt(2);
	UNTIL(host[1].down == 1);
	peers_stat(peers[1], &st);
	for (dials = st.dials + 3; st.dials < dials; peers_stat(peers[1], &st))
		turn();
	found_at = NULL;
	(void)snprintf(address[2], HOST_ADDR_MAX, "127.0.0.2%s", port);
	start(2);
	UNTIL(host[1].up == 2);
}
END_TEST

START_TEST(test_closed_peer_is_noticed_without_a_timeout)
{
	connect_both();
	halt(2);
	turn();
	turn();
	ck_assert_uint_eq(host[1].gone, 1);
	ck_assert_uint_eq(host[1].down, 1);
	ck_assert_uint_eq(peers_backlog(peers[1], 2), SIZE_MAX);
}
END_TEST

START_TEST(test_restarted_peer_is_connected_again)
{
	connect_both();
	halt(2);
	UNTIL(host[1].gone == 1);
	for (int i = 0; i < 50; i++)
		turn();
	start(2);
	UNTIL(host[1].up == 2 && host[1].linked == 2 && host[2].up == 2);
}
END_TEST

START_TEST(test_dial_delay_is_at_most_a_quarter_of_the_timeout)
{
	struct peers_stat st;
	uint64_t next;

	start(1);
	for (int i = 0; i < 40; i++) {
		next = peers_tick(peers[1], now());
		ck_assert_uint_ne(next, UINT64_MAX);
		boot_clock_ns = next;
	}
	peers_stat(peers[1], &st);
	ck_assert_uint_ge(st.dials, 10);
	/* The delay between attempts has reached its maximum. */
	next = peers_tick(peers[1], now());
	ck_assert_uint_le(next, boot_ns() + ELECTION_NS / 4);
}
END_TEST

/*
 * Let the timers of server 1 expire until it gives up a handshake.  Return the
 * time for which it has waited for the answer.
 */
static uint64_t
time_out_handshake(void)
{
	uint64_t waited = 0;
	unsigned failed = host[1].failed;

	for (int i = 0; i < 10; i++) {
		uint64_t next = peers_tick(peers[1], now());

		if (host[1].failed > failed)
			return waited;
		waited = next - boot_clock_ns;
		boot_clock_ns = next;
	}
	ck_abort_msg("the handshake has no timeout");
	return 0;
}

/* Server 2 listens, but does not answer before the first turn. */
START_TEST(test_time_for_the_hello_doubles_after_each_timeout)
{
	start(1);
	start(2);
	for (unsigned i = 0; i < 5; i++)
		ck_assert_uint_eq(time_out_handshake(),
		    PEER_HANDSHAKE_MIN_NS << (i < 3 ? i : 3));
	UNTIL(host[1].up == 1);
}
END_TEST

START_TEST(test_accepting_side_waits_for_a_slow_hello)
{
	uint8_t byte;
	int fd;

	start(1);
	fd = connect_stranger(1);
	boot_clock_ns += 7 * PEER_HANDSHAKE_MIN_NS;
	turn();
	ck_assert_int_eq(read(fd, &byte, 1), -1);
	ck_assert_int_eq(errno, EAGAIN);
	close(fd);
}
END_TEST

START_TEST(test_refused_server_connects_after_the_refusal_ends)
{
	host[2].refusal = "another cluster";
	start(1);
	start(2);
	for (int i = 0; i < 50; i++)
		turn();
	ck_assert_uint_eq(host[1].up, 0);
	ck_assert_uint_eq(host[2].linked, 0);
	ck_assert_uint_eq(host[2].gone, 0);
	host[2].refusal = NULL;
	UNTIL(host[1].up == 1 && host[2].up == 1);
}
END_TEST

/*
 * The other server has already accepted the connection, and may have no other
 * way to learn the reason.
 */
START_TEST(test_dialling_side_sends_its_refusal)
{
	host[1].refusal = "removed";
	start(1);
	start(2);
	UNTIL(host[2].messages > 0);
	ck_assert_uint_eq(host[1].up, 0);
}
END_TEST

START_TEST(test_other_server_at_the_address_is_refused)
{
	start(2);
	host[2].id = 3; /* responds with another ID */
	start(1);
	for (int i = 0; i < 50; i++)
		turn();
	ck_assert_uint_eq(host[1].up, 0);
}
END_TEST

/* Byte sequences that are not valid messages; the loop index selects one. */
static const struct {
	const char *bytes;
	size_t len;
} garbage[] = {
    {"GET / HTTP/1.1\r\n\r\n", 18},
    {"\xdd\xff\xff\xff\xff", 5},
    {"\x94\x00\x00\xa5hello\x90", 10},
    {"\x94\x00\x00\xa5hello\x91\x80", 11},
    {"\x93\x02\xa4raft\x90", 8},
    {"\x94\x00\x00\xa3get\x91\xa1k", 10},
    {"\x94\x00\x00\xa5hello\xc6\x00\x10\x00\x00", 14},
};

START_TEST(test_garbage_of_an_unknown_client_is_refused)
{
	uint8_t buf[1024];
	struct frame f;
	int fd;

	connect_both();
	fd = connect_stranger(1);
	ck_assert_int_eq(write(fd, garbage[_i].bytes, garbage[_i].len),
	    (ssize_t)garbage[_i].len);
	ck_assert_int_eq(
	    frame_parse(buf, read_to_end(fd, buf, sizeof(buf)), &f), 0);
	ck_assert_int_eq(f.type, FRAME_RESPONSE);
	ck_assert_uint_ne(f.error.p[0], 0xc0);
	close(fd);
	ck_assert_uint_eq(host[1].messages, 0);
	ck_assert_uint_eq(host[1].gone, 0);
	ck_assert_uint_ne(peers_backlog(peers[1], 2), SIZE_MAX);
}
END_TEST

START_TEST(test_silent_connections_are_closed_for_new_ones)
{
	enum { MANY = PEER_STRANGERS_MAX + 10 };
	struct host_time t;
	uint8_t buf[16];
	int fd[MANY];

	start(1);
	for (int i = 0; i < MANY; i++)
		fd[i] = connect_stranger(1);
	turn();
	/* The newest connection replaced the oldest one. */
	ck_assert_uint_eq(read_to_end(fd[0], buf, sizeof(buf)), 0);
	ck_assert_int_eq(read(fd[MANY - 1], buf, sizeof(buf)), -1);
	ck_assert_int_eq(errno, EAGAIN);
	/* A real peer can still connect. */
	start(2);
	UNTIL(host[2].up == 1 && host[1].linked == 1);
	t = now();
	t.mono_ns += PEER_HELLO_FACTOR_MAX * PEER_HANDSHAKE_MIN_NS;
	(void)peers_tick(peers[1], t);
	ck_assert_uint_eq(read_to_end(fd[MANY - 1], buf, sizeof(buf)), 0);
	for (int i = 0; i < MANY; i++)
		close(fd[i]);
}
END_TEST

START_TEST(test_malformed_message_closes_the_connection)
{
	static const uint8_t note[] = {0x93, 2, 0xa1, 'm', 0x90};
	struct piece piece = {.p = note, .len = sizeof(note)};

	connect_both();
	host[2].reject = true;
	peers_send(peers[1], 2, &piece, 1);
	UNTIL(host[2].gone == 1);
	/* The peer is dialled and linked again. */
	UNTIL(host[2].linked == 2);
}
END_TEST

/* Send bytes from server 1 to server 2, `seconds` from now. */
static void
send_after(unsigned seconds, const char *bytes)
{
	struct piece piece = {
	    .p = (const uint8_t *)bytes, .len = strlen(bytes)};

	boot_clock_ns += seconds * 1000000000ull;
	peers_send(peers[1], 2, &piece, 1);
	peers_flush(peers[1]);
	turn();
}

#define NOTE_HEAD "\x93\x02\xa1m"
#define NOTE_TAIL "\x90"

/* Check that a message with a damaged length times out after `seconds`. */
static void
assert_message_limit(unsigned seconds)
{
	const unsigned gone = host[2].gone, messages = host[2].messages;

	send_after(0, NOTE_HEAD "\x91\xc5\xff\xff");
	send_after(seconds - 1, NOTE_HEAD NOTE_TAIL);
	ck_assert_uint_eq(host[2].gone, gone);
	send_after(1, NOTE_HEAD NOTE_TAIL);
	ck_assert_uint_eq(host[2].gone, gone + 1);
	UNTIL(host[1].up == gone + 2);
	send_after(0, NOTE_HEAD NOTE_TAIL);
	ck_assert_uint_eq(host[2].messages, messages + 1);
}

START_TEST(test_link_recovers_from_a_damaged_length)
{
	connect_both();
	assert_message_limit(10);
	assert_message_limit(20);
	assert_message_limit(40);
	boot_clock_ns += PEER_RAISED_NS;
	assert_message_limit(10);
}
END_TEST

START_TEST(test_each_message_has_its_own_time_limit)
{
	connect_both();
	send_after(0, NOTE_HEAD NOTE_TAIL);
	send_after(60, NOTE_HEAD);
	send_after(9, NOTE_TAIL NOTE_HEAD);
	send_after(9, NOTE_TAIL NOTE_HEAD);
	send_after(60, NOTE_TAIL);
	ck_assert_uint_eq(host[2].messages, 4);
	ck_assert_uint_eq(host[2].gone, 0);
}
END_TEST

START_TEST(test_large_messages_are_not_copied)
{
	enum { LEN = 3 << 20 };
	uint8_t head[] = {0x93, 2, 0xa1, 'm', 0x91, 0xc6, 0, 0, 0, 0};
	struct blob *b = blob_new(LEN);
	struct piece piece[2];

	for (int i = 0; i < 4; i++)
		head[6 + i] = (uint8_t)(LEN >> (24 - 8 * i));
	memset(b->data, 7, LEN);
	piece[0] = (struct piece){.p = head, .len = sizeof(head)};
	piece[1] = (struct piece){.blob = b, .p = b->data, .len = LEN};
	connect_both();
	peers_send(peers[1], 2, piece, 2);
	peers_send(peers[1], 2, piece, 2);
	ck_assert_uint_eq(b->refs, 3);
	ck_assert_uint_eq(peers_backlog(peers[1], 2), 2 * (LEN + 10));
	UNTIL(host[2].messages == 2);
	ck_assert_uint_eq(host[2].bytes, 2 * (LEN + 6));
	ck_assert_uint_eq(b->refs, 1);
	blob_unref(b);
}
END_TEST

START_TEST(test_peer_that_reads_nothing_is_disconnected)
{
	struct blob *b = blob_new(1 << 20);
	struct piece piece = {.blob = b, .p = b->data, .len = 1 << 20};

	memset(b->data, 0, 1 << 20);
	backlog_max = 2 << 20;
	connect_both();
	for (int i = 0; i < 6; i++)
		peers_send(peers[1], 2, &piece, 1);
	peers_flush(peers[1]);
	ck_assert_uint_eq(host[1].down, 1);
	ck_assert_uint_eq(b->refs, 1);
	blob_unref(b);
}
END_TEST

/* The entry was written when longer values were allowed. */
START_TEST(test_a_message_longer_than_the_backlog_arrives)
{
	enum { LEN = 3 << 20 };
	uint8_t head[] = {0x93, 2, 0xa1, 'm', 0x91, 0xc6, 0, 0x30, 0, 0};
	struct blob *b = blob_new(LEN);
	struct piece piece[] = {{.p = head, .len = sizeof(head)},
	    {.blob = b, .p = b->data, .len = LEN}};

	memset(b->data, 7, LEN);
	backlog_max = 1 << 20;
	connect_both();
	peers_send(peers[1], 2, piece, 2);
	peers_flush(peers[1]);
	UNTIL(host[2].messages == 1);
	ck_assert_uint_eq(host[1].down, 0);
	blob_unref(b);
}
END_TEST

START_TEST(test_removed_member_is_not_dialled)
{
	struct host_member self = {.id = 1};

	connect_both();
	memcpy(self.address, address[1], HOST_ADDR_MAX);
	peers_set_members(peers[1], &self, 1);
	ck_assert_uint_eq(peers_backlog(peers[1], 2), SIZE_MAX);
	UNTIL(host[2].gone == 1);
	for (int i = 0; i < 50; i++)
		turn();
	ck_assert_uint_eq(host[1].up, 1);
}
END_TEST

START_TEST(test_moved_member_is_dialled_at_its_new_address)
{
	struct host_member m = {.id = 2};

	start(1);
	(void)snprintf(m.address, HOST_ADDR_MAX, "%s/old", dir);
	memcpy(m.other, address[2], HOST_ADDR_MAX);
	peers_set_members(peers[1], &m, 1);
	start(2);
	UNTIL(host[1].up == 1);
	/* The guessed address is now confirmed, so the link stays. */
	memcpy(m.address, address[2], HOST_ADDR_MAX);
	m.other[0] = '\0';
	peers_set_members(peers[1], &m, 1);
	for (int i = 0; i < 20; i++)
		turn();
	ck_assert_uint_eq(host[1].down, 0);
	(void)snprintf(m.address, HOST_ADDR_MAX, "%s/new", dir);
	peers_set_members(peers[1], &m, 1);
	UNTIL(host[1].down == 1);
	halt(2);
	memcpy(address[2], m.address, HOST_ADDR_MAX);
	start(2);
	UNTIL(host[1].up == 2);
}
END_TEST

static Suite *
suite(void)
{
	Suite *s = suite_create("peer");
	TCase *t = tcase_create("peer");

	tcase_set_timeout(t, 30);
	tcase_add_checked_fixture(t, setup, teardown);
	tcase_add_test(t, test_servers_connect_and_exchange_messages);
	tcase_add_test(t, test_links_work_over_tcp);
	tcase_add_test(t, test_each_deferred_acknowledgement_is_sent);
	tcase_add_test(t, test_changed_address_of_a_name_is_found);
	tcase_add_test(t, test_server_connects_back_to_the_address_of_a_member);
	tcase_add_test(t, test_server_connects_after_a_slow_lookup);
	tcase_add_test(t, test_last_address_is_used_while_lookups_hang_or_fail);
	tcase_add_test(t, test_last_working_address_is_used_while_lookups_fail);
	tcase_add_test(t, test_connection_for_another_group_is_passed_on);
	tcase_add_test(t, test_closed_peer_is_noticed_without_a_timeout);
	tcase_add_test(t, test_restarted_peer_is_connected_again);
	tcase_add_test(t, test_dial_delay_is_at_most_a_quarter_of_the_timeout);
	tcase_add_test(t, test_time_for_the_hello_doubles_after_each_timeout);
	tcase_add_test(t, test_accepting_side_waits_for_a_slow_hello);
	tcase_add_test(t, test_refused_server_connects_after_the_refusal_ends);
	tcase_add_test(t, test_dialling_side_sends_its_refusal);
	tcase_add_test(t, test_other_server_at_the_address_is_refused);
	tcase_add_loop_test(t, test_garbage_of_an_unknown_client_is_refused, 0,
	    (int)(sizeof(garbage) / sizeof(garbage[0])));
	tcase_add_test(t, test_silent_connections_are_closed_for_new_ones);
	tcase_add_test(t, test_malformed_message_closes_the_connection);
	tcase_add_test(t, test_link_recovers_from_a_damaged_length);
	tcase_add_test(t, test_each_message_has_its_own_time_limit);
	tcase_add_test(t, test_large_messages_are_not_copied);
	tcase_add_test(t, test_peer_that_reads_nothing_is_disconnected);
	tcase_add_test(t, test_a_message_longer_than_the_backlog_arrives);
	tcase_add_test(t, test_removed_member_is_not_dialled);
	tcase_add_test(t, test_moved_member_is_dialled_at_its_new_address);
	suite_add_tcase(s, t);
	return s;
}

int
main(void)
{
	return run_suite(suite());
}

/*
 * calls.c - scenarios for test_library.sh, which use the installed libraftkit
 * with the cluster in the environment.
 *
 *	calls SCENARIO
 */
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/public/raftkit.h"

#define CHECK(condition) check(condition, #condition, __LINE__)
#define OK(call) CHECK((call) == RAFTKIT_OK)
#define BYTES(literal) literal, sizeof(literal) - 1
#define LONG_MS 60000
#define FDS_MAX 256
#define INCR_N "\x93\xa1n\x01\x80" /* ["n", 1, {}] */

static void
check(bool is_true, const char *text, int line)
{
	if (is_true)
		return;
	(void)fprintf(
	    stderr, "calls.c:%d: %s: %s\n", line, text, raftkit_error());
	_exit(1);
}

static struct raftkit *
new_client(void)
{
	struct raftkit *rk = raftkit_new();

	OK(raftkit_load_settings(rk));
	return rk;
}

/* Return true if a record has this key and value.  NULL means no value. */
static bool
has(const struct raftkit_result *result, size_t i, const char *key,
    const char *value)
{
	const struct raftkit_record *r = raftkit_result_record(result, i);

	if (r == NULL || r->key == NULL || strcmp(r->key, key) != 0)
		return false;
	return value == NULL ? r->value == NULL
			     : r->value != NULL && strcmp(r->value, value) == 0;
}

static bool
is_stored(struct raftkit *rk, const char *key, const char *value)
{
	struct raftkit_result *result;
	bool is_equal =
	    raftkit_get(rk, key, strlen(key), &result) == RAFTKIT_OK &&
	    has(result, 0, key, value);

	raftkit_result_free(result);
	return is_equal;
}

/* List more keys than fit into one response. */
static void
check_long_list(struct raftkit *rk)
{
	struct raftkit_result *result;
	char key[32];

	for (int i = 0; i < 1100; i += 100) {
		struct raftkit_txn *txn = raftkit_txn_new();

		for (int k = i; k < i + 100; k++)
			raftkit_txn_put(txn, key,
			    (size_t)snprintf(key, sizeof(key), "many/%04d", k),
			    BYTES("v"));
		OK(raftkit_txn_run(rk, txn, NULL, NULL));
		raftkit_txn_free(txn);
	}
	OK(raftkit_list(rk, BYTES("many/"), &result));
	CHECK(raftkit_result_count(result) == 1100);
	for (size_t i = 0; i < 1100; i++) {
		(void)snprintf(key, sizeof(key), "many/%04zu", i);
		CHECK(has(result, i, key, "v"));
	}
	CHECK(raftkit_result_record(result, 1100) == NULL);
	raftkit_result_free(result);
}

static void
keys(struct raftkit *rk)
{
	const struct raftkit_record *r;
	struct raftkit_result *result;
	uint64_t rev, later;

	OK(raftkit_put(rk, BYTES("k\0\xff"), BYTES("\xfe\0v"), NULL, &rev));
	OK(raftkit_get(rk, BYTES("k\0\xff"), &result));
	r = raftkit_result_record(result, 0);
	CHECK(r->key_len == 3 && memcmp(r->key, "k\0\xff", 4) == 0);
	CHECK(r->value_len == 3 && memcmp(r->value, "\xfe\0v", 4) == 0);
	CHECK(r->create_rev == rev && r->mod_rev == rev && r->version == 1);
	raftkit_result_free(result);
	CHECK(raftkit_get(rk, BYTES("k"), &result) == RAFTKIT_NO);
	CHECK(result == NULL);

	OK(raftkit_put(rk, BYTES("empty"), NULL, 0, NULL, NULL));
	CHECK(is_stored(rk, "empty", ""));
	OK(raftkit_delete(rk, BYTES("empty"), NULL, &later));
	CHECK(later == rev + 2);
	CHECK(raftkit_delete(rk, BYTES("empty"), NULL, NULL) == RAFTKIT_NO);
	OK(raftkit_list(rk, NULL, 0, &result));
	CHECK(raftkit_result_count(result) == 1);
	CHECK(raftkit_result_rev(result) == later);
	raftkit_result_free(result);
	CHECK(raftkit_put(rk, BYTES("raftkit/x"), BYTES("v"), NULL, NULL) ==
	      RAFTKIT_DENIED);
	check_long_list(rk);
}

static void
transactions(struct raftkit *rk)
{
	struct raftkit_txn *txn = raftkit_txn_new();
	struct raftkit_result *result;

	OK(raftkit_put(rk, BYTES("t/old"), BYTES("x"), NULL, NULL));
	raftkit_txn_if_rev(txn, BYTES("t/new"), 0);
	raftkit_txn_if_value(txn, BYTES("t/old"), BYTES("x"));
	raftkit_txn_put(txn, BYTES("t/new"), BYTES("y"));
	raftkit_txn_delete(txn, BYTES("t/old"));
	raftkit_txn_get(txn, BYTES("t/old"));
	raftkit_txn_get(txn, BYTES("t/new"));
	raftkit_txn_else(txn);
	raftkit_txn_get(txn, BYTES("t/new"));
	OK(raftkit_txn_run(rk, txn, NULL, &result));
	CHECK(
	    raftkit_result_count(result) == 2 && has(result, 1, "t/new", "y"));
	CHECK(raftkit_result_record(result, 0)->value == NULL);
	raftkit_result_free(result);
	CHECK(raftkit_txn_run(rk, txn, NULL, &result) == RAFTKIT_NO);
	CHECK(
	    raftkit_result_count(result) == 1 && has(result, 0, "t/new", "y"));
	raftkit_result_free(result);
	raftkit_txn_put(txn, NULL, 1, BYTES("v"));
	CHECK(raftkit_txn_run(rk, txn, NULL, NULL) == RAFTKIT_INVALID);
	raftkit_txn_free(txn);
}

static void
request_ids(struct raftkit *rk)
{
	struct raftkit *other = new_client();
	struct raftkit_result *result;
	uint64_t first, second;
	const void *data;
	size_t len;

	OK(raftkit_put(rk, BYTES("once"), BYTES("v"), "a", &first));
	OK(raftkit_put(other, BYTES("once"), BYTES("v"), "a", &second));
	CHECK(first == second);
	CHECK(raftkit_put(rk, BYTES("once"), BYTES("w"), "a", NULL) ==
	      RAFTKIT_INVALID);
	OK(raftkit_call(
	    rk, RAFTKIT_CALL_WRITE, "incr", BYTES(INCR_N), "b", NULL));
	OK(raftkit_call(
	    other, RAFTKIT_CALL_WRITE, "incr", BYTES(INCR_N), "b", NULL));
	CHECK(is_stored(rk, "n", "1"));
	/* The caller's options remain: {"if_rev": 0} is false. */
	OK(raftkit_call(rk, RAFTKIT_CALL_WRITE, "incr",
	    BYTES("\x93\xa1n\x01\x81\xa6if_rev\0"), NULL, &result));
	data = raftkit_result_data(result, &len);
	CHECK(memmem(data, len, BYTES("succeeded\xc2")) != NULL);
	raftkit_result_free(result);
	OK(raftkit_call(rk, RAFTKIT_CALL_ONCE, "status", NULL, 0, NULL, NULL));
	CHECK(raftkit_call(rk, RAFTKIT_CALL_READ, "nothing", NULL, 0, NULL,
		  NULL) == RAFTKIT_INVALID);
	raftkit_free(other);
}

static void
watches(struct raftkit *rk)
{
	struct raftkit_txn *txn = raftkit_txn_new();
	unsigned char compact[] = {0x92, 0xcd, 0, 0, 0x80}; /* [revision, {}] */
	struct raftkit_result *result;
	struct raftkit_watch *w;
	uint64_t rev, last;
	int status;

	OK(raftkit_put(rk, BYTES("w/a"), BYTES("1"), NULL, &rev));
	raftkit_txn_delete(txn, BYTES("w/a"));
	raftkit_txn_put(txn, BYTES("w/b"), BYTES(""));
	OK(raftkit_txn_run(rk, txn, NULL, NULL));
	raftkit_txn_free(txn);
	OK(raftkit_watch_open(rk, BYTES("w/"), RAFTKIT_WATCH_PREFIX, rev, &w));
	OK(raftkit_watch_next(w, LONG_MS, &result));
	CHECK(raftkit_result_rev(result) == rev + 1 &&
	      raftkit_result_count(result) == 2);
	CHECK(has(result, 0, "w/a", NULL) && has(result, 1, "w/b", ""));
	raftkit_result_free(result);
	CHECK(raftkit_watch_next(w, 10, &result) == RAFTKIT_TIMEOUT);
	raftkit_watch_close(w);

	OK(raftkit_put(rk, BYTES("w/c"), BYTES("1"), NULL, &last));
	compact[2] = (unsigned char)(last >> 8);
	compact[3] = (unsigned char)last;
	OK(raftkit_call(rk, RAFTKIT_CALL_WRITE, "history.compact", compact,
	    sizeof(compact), NULL, NULL));
	/* A linearizable read waits until the server has applied that. */
	CHECK(is_stored(rk, "w/c", "1"));
	status =
	    raftkit_watch_open(rk, BYTES("w/"), RAFTKIT_WATCH_PREFIX, 0, &w);
	if (status == RAFTKIT_OK)
		status = raftkit_watch_next(w, LONG_MS, &result);
	CHECK(status == RAFTKIT_COMPACTED);
	raftkit_watch_close(w);
}

static int
put_fenced(struct raftkit *rk, uint64_t token)
{
	struct raftkit_txn *txn = raftkit_txn_new();
	int status;

	raftkit_txn_if_lock(txn, "l", token);
	raftkit_txn_put(txn, BYTES("fenced"), BYTES("v"));
	status = raftkit_txn_run(rk, txn, NULL, NULL);
	raftkit_txn_free(txn);
	return status;
}

/* Return true if a lock outlasts its time to live without any call. */
static bool
outlasts(struct raftkit *rk, uint32_t ttl_ms)
{
	struct raftkit_lock *lock;
	struct pollfd p = {.events = POLLIN};
	bool is_held;

	if (raftkit_lock_acquire(rk, "l", ttl_ms, LONG_MS, &lock) != RAFTKIT_OK)
		return false;
	p.fd = raftkit_lock_fd(lock);
	is_held = poll(&p, 1, (int)(ttl_ms + ttl_ms / 4)) == 0 &&
		  put_fenced(rk, raftkit_lock_token(lock)) == RAFTKIT_OK;
	return raftkit_lock_release(lock) == RAFTKIT_OK && is_held;
}

static void
locks(struct raftkit *rk)
{
	struct raftkit_lock *lock, *other;
	uint64_t token;

	OK(raftkit_lock_acquire(rk, "l", LONG_MS, 0, &lock));
	token = raftkit_lock_token(lock);
	CHECK(raftkit_lock_acquire(rk, "l", LONG_MS, 0, &other) == RAFTKIT_NO);
	CHECK(raftkit_lock_acquire(rk, "l", LONG_MS, 50, &other) ==
	      RAFTKIT_TIMEOUT);
	OK(put_fenced(rk, token));
	OK(raftkit_lock_release(lock));
	/* The client that gave up has left the queue. */
	OK(raftkit_lock_acquire(rk, "l", LONG_MS, 0, &lock));
	CHECK(raftkit_lock_token(lock) > token);
	CHECK(put_fenced(rk, token) == RAFTKIT_NO);
	OK(raftkit_lock_release(lock));
	/* On a busy machine, a short time to live is rightly lost. */
	CHECK(outlasts(rk, 800) || outlasts(rk, 4000) || outlasts(rk, 16000));
}

static bool
is_readable(int fd, int wait_ms)
{
	struct pollfd p = {.fd = fd, .events = POLLIN};

	return poll(&p, 1, wait_ms) == 1;
}

/* Wait until the lock "chief" has this many waiters. */
static void
await_waiters(struct raftkit *rk, char count)
{
	const uint64_t end_ms = mono_ms() + LONG_MS;
	char field[] = "waiters";
	bool is_found = false;

	field[sizeof(field) - 1] = count;
	while (!is_found) {
		struct raftkit_result *result;
		const void *data;
		size_t len;

		CHECK(poll(NULL, 0, 10) == 0 && mono_ms() < end_ms);
		OK(raftkit_call(rk, RAFTKIT_CALL_READ, "lock.list",
		    BYTES("\222\245chief\200"), NULL, &result));
		data = raftkit_result_data(result, &len);
		is_found = memmem(data, len, field, sizeof(field)) != NULL;
		raftkit_result_free(result);
	}
}

static void
campaigns(struct raftkit *rk)
{
	static const char *const text[] = {"a:1", "b:2", "", "d:4"};
	struct raftkit_result *result;
	struct raftkit_lock *lock[4];

	for (int i = 0; i < 4; i++) {
		OK(raftkit_lock_campaign(
		    rk, "chief", text[i], LONG_MS, &lock[i]));
		await_waiters(rk, (char)i);
	}
	CHECK(raftkit_lock_wait(lock[1], 20) == RAFTKIT_TIMEOUT);
	CHECK(raftkit_lock_check(lock[1]) == RAFTKIT_NO);
	CHECK(raftkit_lock_token(lock[1]) == 0);
	CHECK(!is_readable(raftkit_lock_wait_fd(lock[1]), 0));
	CHECK(raftkit_lock_holder(rk, "chi", &result) == RAFTKIT_NO);
	OK(raftkit_lock_release(lock[3]));
	for (int i = 0; i < 3; i++) {
		CHECK(is_readable(raftkit_lock_wait_fd(lock[i]), LONG_MS));
		OK(raftkit_lock_wait(lock[i], 0));
		CHECK(!is_readable(raftkit_lock_fd(lock[i]), 0));
		OK(raftkit_lock_holder(rk, "chief", &result));
		CHECK(has(result, 0, "chief", text[i]));
		CHECK(raftkit_result_record(result, 0)->mod_rev ==
		      raftkit_lock_token(lock[i]));
		raftkit_result_free(result);
		OK(raftkit_lock_release(lock[i]));
	}
	CHECK(raftkit_lock_holder(rk, "chief", &result) == RAFTKIT_NO);
}

/* Return true if a key outlasts its time to live.  Then replace it. */
static bool
key_outlasts(struct raftkit *rk, uint32_t ttl_ms)
{
	struct raftkit_ephemeral *old, *e;
	bool has_lasted;

	OK(raftkit_ephemeral_put(rk, BYTES("e"), BYTES("old"), ttl_ms, &old));
	has_lasted = !is_readable(raftkit_ephemeral_fd(old),
			 (int)(ttl_ms + ttl_ms / 4)) &&
		     is_stored(rk, "e", "old");
	OK(raftkit_ephemeral_put(rk, BYTES("e"), BYTES("new"), LONG_MS, &e));
	CHECK(is_readable(raftkit_ephemeral_fd(old), LONG_MS));
	CHECK(raftkit_ephemeral_check(old) == RAFTKIT_LOST);
	CHECK(raftkit_ephemeral_release(old) == RAFTKIT_LOST);
	CHECK(is_stored(rk, "e", "new"));
	OK(raftkit_ephemeral_check(e));
	OK(raftkit_ephemeral_release(e));
	return has_lasted;
}

static void
ephemeral(struct raftkit *rk)
{
	struct raftkit_result *result;

	CHECK(key_outlasts(rk, 800) || key_outlasts(rk, 4000) ||
	      key_outlasts(rk, 16000));
	CHECK(raftkit_get(rk, BYTES("e"), &result) == RAFTKIT_NO);
}

/* Take the TLS key away after the first request, and then the client. */
static void
sharing(struct raftkit *other)
{
	struct raftkit *rk = new_client();
	struct raftkit_result *result;
	struct raftkit_lock *lock;
	struct raftkit_watch *w;

	CHECK(symlink("me.key", "once.key") == 0);
	OK(raftkit_set(rk, "tls-key", "once.key"));
	OK(raftkit_put(rk, BYTES("first"), BYTES("v"), NULL, NULL));
	CHECK(unlink("once.key") == 0);
	OK(raftkit_lock_acquire(rk, "s", LONG_MS, 0, &lock));
	OK(raftkit_watch_open(rk, BYTES("s"), 0, RAFTKIT_NOW, &w));
	raftkit_free(rk);
	OK(raftkit_put(other, BYTES("s"), BYTES("v"), NULL, NULL));
	OK(raftkit_watch_next(w, LONG_MS, &result));
	raftkit_result_free(result);
	raftkit_watch_close(w);
	OK(raftkit_lock_release(lock));
}

static void *
count_thread(void *arg)
{
	struct raftkit *rk = new_client();

	for (int i = 0; i < 5; i++)
		OK(raftkit_call(rk, RAFTKIT_CALL_WRITE, "incr",
		    BYTES("\x93\xa1m\x01\x80"), NULL, NULL));
	CHECK(raftkit_set(rk, "mistake", "x") == RAFTKIT_INVALID);
	raftkit_free(rk);
	return arg;
}

static void
threads(struct raftkit *rk)
{
	pthread_t thread[4];

	for (int i = 0; i < 4; i++)
		CHECK(
		    pthread_create(&thread[i], NULL, count_thread, NULL) == 0);
	for (int i = 0; i < 4; i++)
		CHECK(pthread_join(thread[i], NULL) == 0);
	CHECK(raftkit_error()[0] == '\0');
	CHECK(is_stored(rk, "m", "20"));
}

/* Raise the limit of descriptors from none, until a request succeeds. */
static void
check_without_descriptors(struct raftkit *rk)
{
	struct rlimit old, limit;
	bool has_succeeded = false;

	CHECK(getrlimit(RLIMIT_NOFILE, &old) == 0);
	limit = old;
	OK(raftkit_set(rk, "timeout", "20ms"));
	for (limit.rlim_cur = 0; limit.rlim_cur < 20 && !has_succeeded;
	     limit.rlim_cur++) {
		CHECK(setrlimit(RLIMIT_NOFILE, &limit) == 0);
		has_succeeded = is_stored(rk, "n", "1");
	}
	CHECK(setrlimit(RLIMIT_NOFILE, &old) == 0);
	OK(raftkit_load_settings(rk));
}

/* Use a client with no free descriptor, and then with a few. */
static void
descriptors(struct raftkit *rk)
{
	struct raftkit_ephemeral *e;
	struct raftkit_lock *lock;
	struct raftkit_watch *w;
	struct rlimit limit;
	int fd = -1;

	/* OpenSSL reads its configuration only once. */
	CHECK(is_stored(rk, "n", "1"));
	OK(raftkit_load_settings(rk));
	CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
	limit.rlim_cur = FDS_MAX;
	CHECK(setrlimit(RLIMIT_NOFILE, &limit) == 0);
	while (fd < FDS_MAX - 1)
		CHECK((fd = dup(STDERR_FILENO)) >= 0);
	CHECK(raftkit_delete(rk, BYTES("d"), NULL, NULL) == RAFTKIT_FAILED);
	(void)close(fd);
	CHECK(
	    raftkit_lock_acquire(rk, "d", LONG_MS, 0, &lock) == RAFTKIT_FAILED);
	CHECK(raftkit_watch_open(rk, BYTES("d"), 0, 0, &w) == RAFTKIT_FAILED);
	CHECK(raftkit_ephemeral_put(rk, BYTES("d"), NULL, 0, LONG_MS, &e) ==
	      RAFTKIT_FAILED);
	for (int i = 0; i < 3; i++) /* now one for each server, and one more */
		(void)close(--fd);
	CHECK(is_stored(rk, "n", "1"));
	while (fd > FDS_MAX / 2) /* sanitizers need some at the exit */
		(void)close(--fd);
}

static void
check_child(
    struct raftkit *rk, struct raftkit_watch *w, struct raftkit_lock *lock)
{
	struct raftkit_result *result;
	const pid_t pid = fork();
	int status;

	if (pid == 0) {
		CHECK(raftkit_put(rk, BYTES("p"), BYTES("child"), NULL, NULL) ==
		      RAFTKIT_INVALID);
		CHECK(raftkit_watch_next(w, 0, &result) == RAFTKIT_INVALID);
		CHECK(raftkit_lock_release(lock) == RAFTKIT_INVALID);
		raftkit_watch_close(w);
		raftkit_free(rk);
#ifndef SANITIZED /* their malloc is not safe after a fork with threads */
		CHECK(is_stored(new_client(), "n", "1"));
#endif
		_exit(0);
	}
	CHECK(waitpid(pid, &status, 0) == pid && status == 0);
}

static void
process(struct raftkit *rk)
{
	struct sigaction before[NSIG] = {0}, action;
	struct raftkit_result *result;
	struct raftkit_lock *lock;
	struct raftkit_watch *w;
	int flags[FDS_MAX];

	for (int fd = 0; fd < FDS_MAX; fd++)
		flags[fd] = fcntl(fd, F_GETFD);
	for (int sig = 1; sig < SIGSYS; sig++)
		CHECK(sigaction(sig, NULL, &before[sig]) == 0);
	OK(raftkit_watch_open(rk, BYTES("p"), 0, RAFTKIT_NOW, &w));
	OK(raftkit_lock_acquire(rk, "p", LONG_MS, 0, &lock));
	CHECK(is_stored(rk, "n", "1"));
	for (int fd = 0; fd < FDS_MAX; fd++)
		CHECK(flags[fd] == 0 || fcntl(fd, F_GETFD) != 0);
	for (int sig = 1; sig < SIGSYS; sig++)
		CHECK(sigaction(sig, NULL, &action) == 0 &&
		      action.sa_handler == before[sig].sa_handler);
	check_child(rk, w, lock);
	OK(raftkit_put(rk, BYTES("p"), BYTES("parent"), NULL, NULL));
	OK(raftkit_watch_next(w, LONG_MS, &result));
	CHECK(has(result, 0, "p", "parent"));
	raftkit_result_free(result);
	raftkit_watch_close(w);
	OK(raftkit_lock_release(lock));
	OK(raftkit_load_settings(rk)); /* closes the connection */
	check_without_descriptors(rk);
	for (int fd = 0; fd < FDS_MAX; fd++)
		CHECK(fcntl(fd, F_GETFD) == flags[fd]);
}

/* Connect to a socket of this process that never responds. */
static void
handshake(struct raftkit *rk)
{
	struct sockaddr_in a = {
	    .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	const int fd = socket(AF_INET, SOCK_STREAM, 0);
	uint64_t best_ms = UINT64_MAX;
	socklen_t len = sizeof(a);
	char address[32];

	CHECK(bind(fd, (struct sockaddr *)&a, len) == 0 && listen(fd, 64) == 0);
	CHECK(getsockname(fd, (struct sockaddr *)&a, &len) == 0);
	(void)snprintf(
	    address, sizeof(address), "127.0.0.1:%d", ntohs(a.sin_port));
	OK(raftkit_set(rk, "timeout", "100ms"));
	/* The handshake's own limit is 5 s.  A stall can spoil one attempt. */
	for (int i = 0; i < 5 && best_ms > 2000; i++) {
		best_ms = mono_ms();
		OK(raftkit_set(rk, "endpoints", address));
		CHECK(raftkit_put(rk, BYTES("k"), BYTES("v"), NULL, NULL) ==
		      RAFTKIT_UNAVAILABLE);
		best_ms = mono_ms() - best_ms;
	}
	CHECK(best_ms >= 90 && best_ms <= 2000);
	(void)close(fd);
}

/* Print the figures of tests/bench/lock-cost.  Round 0 only connects. */
static void
cost(struct raftkit *rk)
{
	const int rounds = 10, calls = 100;
	double put_ns = 0, lock_ns = 0;
	struct raftkit_lock *lock;

	for (int round = 0; round <= rounds; round++) {
		const uint64_t start_ns = clock_ns(CLOCK_PROCESS_CPUTIME_ID);
		uint64_t middle_ns;

		for (int i = 0; i < calls; i++)
			OK(raftkit_put(rk, BYTES("k"), BYTES("v"), NULL, NULL));
		middle_ns = clock_ns(CLOCK_PROCESS_CPUTIME_ID);
		for (int i = 0; i < calls; i++) {
			OK(raftkit_lock_acquire(rk, "l", LONG_MS, 0, &lock));
			OK(raftkit_lock_release(lock));
		}
		if (round == 0)
			continue;
		put_ns += (double)(middle_ns - start_ns);
		lock_ns +=
		    (double)(clock_ns(CLOCK_PROCESS_CPUTIME_ID) - middle_ns);
	}
	(void)printf("{\"put_us\":%.0f,\"lock_us\":%.0f,\"ratio\":%.2f}\n",
	    put_ns / rounds / calls / 1000, lock_ns / rounds / calls / 1000,
	    lock_ns / put_ns);
}

#ifndef SANITIZED
/* The allocation of this thread that fails; 1 is the next, 0 is none. */
static _Thread_local unsigned countdown;

void *libc_realloc(void *, size_t) __asm__("__libc_realloc");
void *libc_calloc(size_t, size_t) __asm__("__libc_calloc");

static bool
must_fail(void)
{
	if (countdown == 0 || --countdown > 0)
		return false;
	errno = ENOMEM;
	return true;
}

void *
realloc(void *p, size_t len)
{
	return must_fail() ? NULL : libc_realloc(p, len);
}

void *
malloc(size_t len)
{
	return must_fail() ? NULL : libc_realloc(NULL, len);
}

void *
calloc(size_t count, size_t size)
{
	return must_fail() ? NULL : libc_calloc(count, size);
}

/* Use each part of the library once, and return the status of the write. */
static int
use_everything(const char *key)
{
	struct raftkit *rk = raftkit_new();
	struct raftkit_txn *txn = raftkit_txn_new();
	struct raftkit_result *result;
	struct raftkit_ephemeral *e;
	struct raftkit_lock *lock;
	struct raftkit_watch *w;
	int status;

	(void)raftkit_load_settings(rk);
	(void)raftkit_set(rk, "timeout", "300ms");
	(void)raftkit_watch_open(rk, key, strlen(key), 0, RAFTKIT_NOW, &w);
	raftkit_txn_put(txn, key, strlen(key), BYTES("v"));
	raftkit_txn_get(txn, key, strlen(key));
	status = raftkit_txn_run(rk, txn, NULL, &result);
	CHECK(status != RAFTKIT_OK || has(result, 0, key, "v"));
	raftkit_result_free(result);
	/* The watch must deliver the change in spite of the failure. */
	if (w != NULL && status == RAFTKIT_OK) {
		if (raftkit_watch_next(w, LONG_MS, &result) != RAFTKIT_OK)
			OK(raftkit_watch_next(w, LONG_MS, &result));
		CHECK(raftkit_result_count(result) == 1 &&
		      has(result, 0, key, "v"));
		raftkit_result_free(result);
	}
	(void)raftkit_list(rk, key, strlen(key), &result);
	raftkit_result_free(result);
	(void)raftkit_lock_acquire(rk, key, LONG_MS, 0, &lock);
	(void)raftkit_lock_holder(rk, key, &result);
	raftkit_result_free(result);
	(void)raftkit_lock_release(lock);
	(void)raftkit_lock_campaign(rk, key, "text", LONG_MS, &lock);
	(void)raftkit_lock_release(lock);
	(void)raftkit_ephemeral_put(rk, BYTES("e"), BYTES("v"), LONG_MS, &e);
	(void)raftkit_ephemeral_release(e);
	raftkit_watch_close(w);
	raftkit_txn_free(txn);
	raftkit_free(rk);
	return status;
}

static void
memory(struct raftkit *rk)
{
	bool has_failed = true;
	unsigned n;
	char key[32];

	for (n = 1; has_failed && n < 1000; n++) {
		int status;

		(void)snprintf(key, sizeof(key), "memory/%03u", n);
		countdown = n;
		status = use_everything(key);
		has_failed = countdown == 0;
		countdown = 0;
		CHECK(status == RAFTKIT_UNKNOWN ||
		      is_stored(rk, key, "v") == (status == RAFTKIT_OK));
	}
	CHECK(n > 20 && !has_failed);
}
#endif

int
main(int argc, char **argv)
{
	static const struct {
		const char *name;
		void (*run)(struct raftkit *);
	} scenarios[] = {
	    {"keys", keys},
	    {"transactions", transactions},
	    {"request_ids", request_ids},
	    {"watches", watches},
	    {"locks", locks},
	    {"threads", threads},
	    {"process", process},
	    {"descriptors", descriptors},
	    {"campaigns", campaigns},
	    {"ephemeral", ephemeral},
	    {"sharing", sharing},
	    {"cost", cost},
	    {"handshake", handshake},
#ifndef SANITIZED
	    {"memory", memory},
#endif
	};

	for (size_t i = 0;
	     argc == 2 && i < sizeof(scenarios) / sizeof(scenarios[0]); i++)
		if (strcmp(argv[1], scenarios[i].name) == 0) {
			struct raftkit *rk = new_client();

			scenarios[i].run(rk);
			raftkit_free(rk);
			return 0;
		}
	return 64;
}

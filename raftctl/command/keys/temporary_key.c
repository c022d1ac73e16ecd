/*
 * temporary_key.c - keep a key while a command runs.
 */
#include "raftctl/command/keys/temporary_key.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/command/process/guard_process.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/program/child.h"

#define MS_NS UINT64_C(1000000)
/*
 * Timeout of one request.  It is short, because this process cannot handle
 * signals or the command's exit while it waits for a response.
 */
#define ASK_MS_MAX 1000
#define RETRY_MS 200
#define EXIT_OS 71

static const int signals[] = {
    SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGUSR1, SIGUSR2};

struct temporary_key {
	struct cli *cli;
	const struct temporary_key_options *options;
	/* lease of the key, or 0 if the key is missing or another client has
	 * changed it */
	uint64_t lease;
	uint64_t renewal_ns; /* time of the next renewal or put */
	bool is_lost;	     /* the key is lost, and this was reported */
	struct guard guard;
	int status;
	int end_signal; /* signal that ended the command, or 0 */
};

/* ---- the key ----------------------------------------------------------- */

/* Call a method with the lease as its only parameter. */
static enum wire_status
call_with_lease(struct temporary_key *k, const char *method)
{
	struct client_answer a;
	struct mp_buf b;
	enum wire_status st;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, k->lease);
	mp_put_map(&b, 0);
	cli_restart_timeout(k->cli);
	st =
	    cli_try_call(k->cli, method, &b, CLIENT_IDEMPOTENT, ASK_MS_MAX, &a);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return st;
}

/*
 * Read the key, and store the ID of its lease in k->lease.  Store 0 if the key
 * was changed after revision `rev`.
 */
static enum wire_status
find_lease(struct temporary_key *k, uint64_t rev, struct client_answer *a)
{
	uint64_t mod_rev = 0, lease = 0;
	struct mp_cur c;
	struct mp_map m;
	enum wire_status st =
	    cli_try_get(k->cli, k->options->key, UINT32_MAX, a);

	c = mp_cur(a->result.data, a->result.len);
	k->lease = 0;
	if (st == WIRE_OK && mp_peek(&c) != MP_NIL &&
	    mp_read_mapping(&c, &m) == 0 &&
	    mp_get_u64(&m, "mod_rev", &mod_rev) == 0 && mod_rev == rev &&
	    mp_opt_u64(&m, "lease", &lease) == 0)
		k->lease = lease;
	return st;
}

/*
 * Store the key, and find its lease.  Return WIRE_CONDITION if the key already
 * exists and the `if_absent` option is set.
 */
static enum wire_status
put_temporary_key(
    struct temporary_key *k, uint64_t limit_ms, struct client_answer *a)
{
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;
	enum wire_status st;
	bool succeeded = false;
	uint64_t rev = 0;

	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, k->options->key, strlen(k->options->key));
	mp_put_bin(&b, k->options->value.p, k->options->value.len);
	mp_put_map(&b, 1 + k->options->if_absent);
	mp_put_kv_u64(&b, "ttl", k->options->ttl_ms);
	if (k->options->if_absent)
		mp_put_kv_bool(&b, "if_absent", true);
	cli_restart_timeout(k->cli);
	st = cli_try_call(k->cli, "put", &b, CLIENT_SESSION, limit_ms, a);
	mp_buf_release(&b);
	if (st != WIRE_OK)
		return st;
	c = mp_cur(a->result.data, a->result.len);
	if (mp_read_mapping(&c, &m) == 0)
		(void)(mp_get_bool(&m, "succeeded", &succeeded) +
		       mp_get_u64(&m, "rev", &rev));
	if (!succeeded)
		return WIRE_CONDITION;
	mp_buf_release(&a->result);
	return find_lease(k, rev, a);
}

static void
set_next_renewal(struct temporary_key *k, uint64_t ms)
{
	k->renewal_ns = boot_ns() + ms * MS_NS;
}

/*
 * Store the key again after it has disappeared or another client has changed
 * it.
 */
static void
put_key_again(struct temporary_key *k)
{
	struct client_answer a;
	enum wire_status st = put_temporary_key(k, ASK_MS_MAX, &a);

	mp_buf_release(&a.result);
	if (st == WIRE_OK && k->lease != 0) {
		if (k->is_lost)
			fprintf(stderr, "raftctl: key '%s' was stored again\n",
			    k->options->key);
		k->is_lost = false;
		set_next_renewal(k, k->options->ttl_ms / 3);
		return;
	}
	set_next_renewal(
	    k, st == WIRE_CONDITION ? k->options->ttl_ms / 3 : RETRY_MS);
}

static void
renew_key(struct temporary_key *k)
{
	enum wire_status st =
	    k->lease != 0 ? call_with_lease(k, "lease.renew") : WIRE_ABSENT;

	if (st == WIRE_OK) {
		set_next_renewal(k, k->options->ttl_ms / 3);
	} else if (st != WIRE_ABSENT) {
		set_next_renewal(k, RETRY_MS);
	} else {
		if (!k->is_lost)
			fprintf(stderr,
			    "raftctl: key '%s' expired; storing it again\n",
			    k->options->key);
		k->is_lost = true;
		k->lease = 0;
		put_key_again(k);
	}
}

/* ---- the command ------------------------------------------------------- */

/*
 * Handle an event from the guard process.  Return false if the command has
 * ended.
 */
static bool
handle_guard_event(struct temporary_key *k)
{
	int status = 0;

	switch (guard_read_event(&k->guard, &status)) {
	case GUARD_STOPPED:
		guard_suspend(&k->guard, status);
		return true;
	case GUARD_ENDED:
		k->status = child_status(status);
		k->end_signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
		return false;
	case GUARD_DIED:
		k->status = 128 + SIGKILL;
		return false;
	default:
		return true;
	}
}

static void
wait_for_command(struct temporary_key *k, int fd)
{
	struct pollfd p[2] = {{.fd = k->guard.fd, .events = POLLIN},
	    {.fd = fd, .events = POLLIN}};
	struct signalfd_siginfo info;
	uint64_t now;

	for (;;) {
		now = boot_ns();
		if (now >= k->renewal_ns) {
			renew_key(k);
			now = boot_ns();
		}
		if (poll(p, 2,
			k->renewal_ns > now
			    ? (int)((k->renewal_ns - now) / MS_NS) + 1
			    : 0) <= 0)
			continue;
		if (p[1].revents != 0 &&
		    read(fd, &info, sizeof(info)) == sizeof(info))
			guard_signal(&k->guard, (int)info.ssi_signo);
		if (p[0].revents != 0 && !handle_guard_event(k))
			return;
	}
}

static int
run_guarded_command(struct temporary_key *k)
{
	struct guard_job job = {.command = k->options->command,
	    .in = -1,
	    .own_group = true,
	    .term_ns = GUARD_NEVER,
	    .kill_ns = GUARD_NEVER};
	sigset_t set, old;
	int fd, error;

	(void)sigemptyset(&set);
	for (size_t i = 0; i < sizeof(signals) / sizeof(signals[0]); i++)
		if (signals[i] == SIGINT || signals[i] == SIGQUIT ||
		    !child_was_ignored(signals[i]))
			(void)sigaddset(&set, signals[i]);
	(void)sigprocmask(SIG_BLOCK, &set, &old);
	fd = signalfd(-1, &set, SFD_CLOEXEC);
	error = fd < 0 ? -errno : guard_start(&k->guard, &job);
	if (error == 0) {
		wait_for_command(k, fd);
		guard_close(&k->guard);
	} else {
		fprintf(stderr, "raftctl: cannot start a process: %s\n",
		    strerror(-error));
		k->status = EXIT_OS;
	}
	if (fd >= 0)
		(void)close(fd);
	(void)sigprocmask(SIG_SETMASK, &old, NULL);
	return k->status;
}

int
run_with_temporary_key(struct cli *cli, const struct temporary_key_options *o)
{
	struct temporary_key k = {.cli = cli, .options = o};
	struct client_answer a;
	enum wire_status st = put_temporary_key(&k, UINT32_MAX, &a);
	int status;

	if (st == WIRE_CONDITION)
		status = cli_fail(cli, st, "key '%s' already exists", o->key);
	else if (st != WIRE_OK)
		status = cli_error(cli, &a.error);
	else {
		set_next_renewal(&k, o->ttl_ms / 3);
		status = run_guarded_command(&k);
		/* Ignore errors: if the lease is not revoked, the key will
		 * expire. */
		if (k.lease != 0)
			(void)call_with_lease(&k, "lease.revoke");
	}
	mp_buf_release(&a.result);
	child_end_by(k.end_signal, k.guard.has_terminal);
	return status;
}

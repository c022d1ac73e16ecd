/*
 * job_worker.c - take the jobs of a queue, and run a command for each.
 */
#include "raftctl/command/topics/job_worker.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "raftctl/command/process/guard_process.h"
#include "raftctl/command/topics/job_queue.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/program/child.h"

#define MS_NS UINT64_C(1000000)
#define PAGE_JOBS 64 /* jobs in one response to `list` */
/* A busy worker looks for older jobs that are due again this often. */
#define RESCAN_MS 1000
/* longest wait for a change; shorter than the timeout for a silent server */
#define WAIT_MS 700
#define RETRY_MS 50 /* pause after a failed request */
#define EXIT_OS 71
#define EXIT_NOT_FOUND 127

struct worker {
	struct job_queue queue; /* first member, see should_retry() */
	const struct job_worker_options *options;
	sigset_t endings; /* signals that stop the worker */
	int signals;	  /* signalfd for `endings` */
	int end_signal;	  /* 0: no such signal has arrived */
	bool outage_reported;
	bool has_retried; /* a request was repeated */
	char name[128];	  /* value of the `taken` keys of this worker */
};

struct attempt {
	struct worker *worker;
	const char *id;
	json_t *record;	 /* record of the open job */
	uint64_t number; /* 1 for the first attempt */
	/* time at which the last successful claim or renewal was sent */
	uint64_t renewed_ns;
	bool is_lost; /* another worker may have taken the job */
	struct guard guard;
};

/* ---- signals ------------------------------------------------------------- */

/*
 * Block the signals that stop the worker, so that it can first return its job
 * to the queue.
 */
static int
catch_signals(struct worker *w)
{
	static const int endings[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};

	(void)sigemptyset(&w->endings);
	for (size_t i = 0; i < sizeof(endings) / sizeof(endings[0]); i++)
		if (!child_was_ignored(endings[i]))
			(void)sigaddset(&w->endings, endings[i]);
	(void)sigprocmask(SIG_BLOCK, &w->endings, NULL);
	w->signals = signalfd(-1, &w->endings, SFD_CLOEXEC | SFD_NONBLOCK);
	if (w->signals >= 0)
		return -1;
	fprintf(stderr, "raftctl: cannot catch signals: %s\n", strerror(errno));
	return EXIT_OS;
}

/*
 * Read a pending signal, and return true if the worker must stop.  If `running`
 * is not NULL, pass the signal on to that command.  A signal from the terminal
 * has reached the command already.
 */
static bool
is_stopping(struct worker *w, struct guard *running)
{
	struct signalfd_siginfo info;

	if (read(w->signals, &info, sizeof(info)) == sizeof(info)) {
		w->end_signal = (int)info.ssi_signo;
		if (running != NULL && info.ssi_code != SI_KERNEL)
			guard_signal(running, w->end_signal);
	}
	return w->end_signal != 0;
}

static bool
should_retry(struct job_queue *q, enum wire_status st)
{
	struct worker *w = (struct worker *)q;

	if (st == WIRE_OK)
		w->outage_reported = false;
	if (st == WIRE_OK || is_stopping(w, NULL) ||
	    !cli_should_retry(q->cli, st, &w->outage_reported))
		return false;
	w->has_retried = true;
	cli_sleep(RETRY_MS);
	return true;
}

/* ---- running the command ------------------------------------------------- */

/* Return the time at which `percent` of the time to live has passed. */
static uint64_t
ttl_time_ns(const struct attempt *a, uint64_t percent)
{
	return a->renewed_ns +
	       a->worker->options->ttl_ms * MS_NS / 100 * percent;
}

/* Percentages of the time to live at which the worker or the guard acts. */
enum { RENEW_AT = 33, SIGTERM_AT = 70, SIGKILL_AT = 95 };

/* Renew the `taken` key.  Return false if no server responded. */
static bool
renew(struct attempt *a)
{
	struct worker *w = a->worker;
	const uint64_t sent_ns = boot_ns(), ttl_ms = w->options->ttl_ms;
	char key[JOB_KEY_MAX];
	struct wire_error err;
	json_t *result;

	if (job_try_call(&w->queue, "put",
		json_pack("[ss{s:s,s:b,s:I}]",
		    job_key(&w->queue, "taken", a->id, key), w->name,
		    "if_value", w->name, "if_changed", true, "ttl",
		    (json_int_t)ttl_ms),
		CLIENT_IDEMPOTENT, ttl_ms / 3, &result, &err) != WIRE_OK)
		return false;
	if (json_is_true(json_object_get(result, "succeeded")))
		a->renewed_ns = sent_ns;
	else
		a->is_lost = true;
	json_decref(result);
	return true;
}

/* Renew the job until the command has ended, and return its exit status. */
static int
supervise(struct attempt *a)
{
	struct pollfd p[2] = {{.fd = a->guard.fd, .events = POLLIN},
	    {.fd = a->worker->signals, .events = POLLIN}};
	int status = 0;

	for (;;) {
		uint64_t now = boot_ns(), due = ttl_time_ns(a, RENEW_AT);
		int ms = due > now ? (int)((due - now) / MS_NS) + 1 : RETRY_MS;

		if (poll(p, 2, a->is_lost ? -1 : ms) == 0 && renew(a))
			guard_set_times(&a->guard,
			    a->is_lost ? 0 : ttl_time_ns(a, SIGTERM_AT),
			    a->is_lost ? 0 : ttl_time_ns(a, SIGKILL_AT));
		(void)is_stopping(a->worker, &a->guard);
		if (p[0].revents == 0)
			continue;
		switch (guard_read_event(&a->guard, &status)) {
		case GUARD_ENDED:
			return child_status(status);
		case GUARD_DIED:
			return 128 + SIGKILL;
		case GUARD_TIME_UP:
			a->is_lost = true;
			break;
		default:
			break;
		}
	}
}

static void
set_environment(const struct attempt *a, struct mp_span value)
{
	char number[24];
	char *text = memchr(value.p, '\0', value.len) != NULL
			 ? NULL
			 : strndup((const char *)value.p, value.len);

	(void)snprintf(
	    number, sizeof(number), "%llu", (unsigned long long)a->number);
	(void)setenv("RAFT_JOB_QUEUE", a->worker->queue.name, 1);
	(void)setenv("RAFT_JOB_ID", a->id, 1);
	(void)setenv("RAFT_JOB_ATTEMPT", number, 1);
	if (text == NULL || setenv("RAFT_JOB_VALUE", text, 1) < 0)
		(void)unsetenv("RAFT_JOB_VALUE");
	free(text);
}

/*
 * Start the command with the value of the job on its standard input.  Return 0
 * or -errno.
 */
static int
start_command(struct attempt *a)
{
	const struct guard_job job = {.command = a->worker->options->command,
	    .in = memfd_create("job", MFD_CLOEXEC),
	    .omissible = "RAFT_JOB_VALUE",
	    .term_ns = ttl_time_ns(a, SIGTERM_AT),
	    .kill_ns = ttl_time_ns(a, SIGKILL_AT)};
	struct mp_span value;
	struct mp_buf b;
	int error = -ENOMEM;

	if (job.in < 0)
		return -errno;
	mp_buf_init(&b);
	if (job_value(a->record, &b, &value) &&
	    pwrite(job.in, value.p, value.len, 0) == (ssize_t)value.len) {
		set_environment(a, value);
		error = guard_start(&a->guard, &job);
	}
	mp_buf_release(&b);
	(void)close(job.in);
	return error;
}

/* ---- the end of an attempt ----------------------------------------------- */

/*
 * Delete a job that is done.  Keep the `taken` key if another worker has the
 * job now, because that worker would kill its command halfway.
 */
static int
finish_job(struct attempt *a)
{
	bool succeeded = false;
	int status = -1;

	for (int i = 0; i < 2 && status < 0 && !succeeded; i++) {
		struct job_txn t = job_txn(&a->worker->queue, a->id);

		if (i == 0) {
			job_txn_if_value(&t, "taken", a->worker->name);
			job_txn_del(&t, "taken");
		}
		job_txn_del(&t, "open");
		job_txn_del(&t, "failed");
		job_txn_del(&t, "attempts");
		status = job_txn_commit(&t, &succeeded);
	}
	return status;
}

/* Begin a transaction that applies only if the job is open and still ours. */
static struct job_txn
owner_txn(struct attempt *a)
{
	struct job_txn t = job_txn(&a->worker->queue, a->id);

	job_txn_if_value(&t, "taken", a->worker->name);
	job_txn_if_record(&t, "open", a->record);
	return t;
}

/* Return the job to the queue.  This attempt does not count. */
static int
return_job(struct attempt *a)
{
	struct job_txn t = owner_txn(a);

	job_txn_del(&t, "taken");
	job_txn_put_attempts(&t, a->number - 1, -1);
	return job_txn_commit(&t, NULL);
}

/* Record a failed attempt: delay the job, or give up after the last attempt. */
static int
fail_attempt(struct attempt *a, int exit_status)
{
	const struct job_worker_options *o = a->worker->options;
	const bool is_last = a->number >= o->attempts_max;
	struct job_txn t = owner_txn(a);

	fprintf(stderr,
	    "raftctl: job %s: attempt %llu of %llu failed with status %d%s\n",
	    a->id, (unsigned long long)a->number,
	    (unsigned long long)o->attempts_max, exit_status,
	    is_last ? "; giving up" : "");
	job_txn_put_attempts(&t, a->number, exit_status);
	if (is_last)
		job_txn_move(&t, a->record, "open", "failed");
	if (is_last || o->delay_ms == 0)
		job_txn_del(&t, "taken");
	else
		job_txn_put(&t, "taken", "", o->delay_ms);
	return job_txn_commit(&t, NULL);
}

static int
run_attempt(struct attempt *a)
{
	int exit_status, error;

	if (is_stopping(a->worker, NULL))
		return return_job(a);
	error = start_command(a);
	if (error < 0) {
		fprintf(stderr, "raftctl: cannot start a process: %s\n",
		    strerror(-error));
		(void)return_job(a);
		return EXIT_OS;
	}
	exit_status = supervise(a);
	guard_close(&a->guard);
	if (a->is_lost)
		fprintf(stderr,
		    "raftctl: job %s was lost: it was removed or not renewed "
		    "in time; the command was stopped\n",
		    a->id);
	if (exit_status == 0 && !a->is_lost)
		return finish_job(a);
	if (a->is_lost || is_stopping(a->worker, NULL))
		return return_job(a);
	return fail_attempt(a, exit_status);
}

/* ---- taking a job -------------------------------------------------------- */

/*
 * Create the `taken` key and count the attempt.  Set a->is_lost if another
 * worker was faster.  `counted` is the `attempts` record.
 */
static int
claim(struct attempt *a, const json_t *counted)
{
	struct worker *w = a->worker;
	struct job_txn t = job_txn(&w->queue, a->id);
	bool succeeded;
	int status;

	job_txn_if_record(&t, "open", a->record);
	job_txn_if_record(&t, "attempts", counted);
	job_txn_if_record(&t, "taken", NULL);
	job_txn_put(&t, "taken", w->name, w->options->ttl_ms);
	job_txn_put_attempts(&t, a->number, -1);
	w->has_retried = false;
	a->renewed_ns = boot_ns();
	status = job_txn_commit(&t, &succeeded);
	/* A repeated claim also fails if its first copy has succeeded.  A
	 * renewal decides, and gives a slow claim its full time to live. */
	a->is_lost = !succeeded && !w->has_retried;
	if (status >= 0 || a->is_lost ||
	    (succeeded && boot_ns() < ttl_time_ns(a, RENEW_AT)))
		return status;
	while (!renew(a))
		if (!should_retry(&w->queue, WIRE_UNREACHABLE))
			return cli_fail(w->queue.cli, WIRE_UNREACHABLE,
			    "cannot take job %s: no server responds", a->id);
	return -1;
}

/* Give up on a job whose last attempt ended with the death of its worker. */
static int
give_up(struct attempt *a, const json_t *counted)
{
	struct job_txn t = job_txn(&a->worker->queue, a->id);
	bool succeeded;
	int status;

	job_txn_if_record(&t, "attempts", counted);
	job_txn_if_record(&t, "taken", NULL);
	job_txn_move(&t, a->record, "open", "failed");
	status = job_txn_commit(&t, &succeeded);
	if (succeeded)
		fprintf(stderr,
		    "raftctl: job %s: no attempt is left; giving up\n", a->id);
	return status;
}

/* Run a job, unless another worker has taken or finished it. */
static int
try_job(struct worker *w, const char *id)
{
	struct attempt a = {.worker = w, .id = id};
	json_t *counted = NULL, *state;
	int status = job_get(&w->queue, "open", id, &a.record);

	if (status < 0 && json_is_object(a.record))
		status = job_get(&w->queue, "attempts", id, &counted);
	if (status >= 0 || counted == NULL)
		goto out;
	state = job_parse_attempts(counted);
	a.number = jsontext_u64(state, "attempts") + 1;
	json_decref(state);
	if (a.number > w->options->attempts_max)
		status = give_up(&a, counted);
	else if ((status = claim(&a, counted)) < 0 && !a.is_lost)
		status = run_attempt(&a);
out:
	json_decref(counted);
	json_decref(a.record);
	return status;
}

/* ---- finding jobs -------------------------------------------------------- */

/* One pass over the open jobs, from the oldest to the newest. */
struct scan {
	char after[JOB_NAME_MAX + 1]; /* ID of the last visited job */
	bool more;
	json_int_t rev;	   /* revision at which the pass began */
	uint64_t open;	   /* number of visited jobs */
	uint64_t tried_ms; /* when the first job was tried; 0: none was tried */
};

static bool
is_taken(const struct job_queue *q, const json_t *taken, const char *id)
{
	const json_t *record;
	const char *other;
	size_t i;

	json_array_foreach(json_object_get(taken, "records"), i,
	    record) if ((other = job_id_of(q, "taken", record)) != NULL &&
			strcmp(other, id) == 0) return true;
	return false;
}

static bool
is_scan_due(const struct scan *s)
{
	return s->tried_ms != 0 && mono_ms() - s->tried_ms >= RESCAN_MS;
}

/* Read the next page of open jobs, and try each job that is not taken. */
static int
scan_page(struct worker *w, struct scan *s)
{
	json_t *open, *record, *taken = NULL;
	const char *id;
	size_t i;
	int status = job_list(&w->queue, "open", s->after, PAGE_JOBS, &open);

	if (status < 0)
		status =
		    job_list(&w->queue, "taken", s->after, PAGE_JOBS, &taken);
	if (s->rev == 0)
		s->rev = jsontext_integer(open, "rev");
	s->more = false;
	json_array_foreach(json_object_get(open, "records"), i, record)
	{
		if (status >= 0 || is_stopping(w, NULL) || is_scan_due(s))
			break;
		if ((id = job_id_of(&w->queue, "open", record)) == NULL)
			continue;
		s->more = json_is_true(json_object_get(open, "more"));
		s->open++;
		(void)snprintf(s->after, sizeof(s->after), "%s", id);
		if (is_taken(&w->queue, taken, id))
			continue;
		if (s->tried_ms == 0)
			s->tried_ms = mono_ms();
		status = try_job(w, id);
	}
	json_decref(open);
	json_decref(taken);
	return status;
}

/* Wait until a key of the queue changes after revision `rev`, or a signal. */
static void
wait_for_change(struct worker *w, json_int_t rev)
{
	struct wire_error err;
	bool is_quiet = true;
	json_t *result;

	while (is_quiet && !is_stopping(w, NULL)) {
		/* After an error, the next scan finds and reports the cause. */
		if (job_try_call(&w->queue, "watch.next",
			json_pack("[s++{s:b,s:I,s:i,s:i}]", "jobs/",
			    w->queue.name, "/", "prefix", true, "since", rev,
			    "wait", WAIT_MS, "limit", 1),
			CLIENT_READ, UINT32_MAX, &result, &err) != WIRE_OK)
			cli_sleep(RETRY_MS);
		is_quiet = result != NULL && json_array_size(json_object_get(
						 result, "events")) == 0;
		rev = jsontext_integer(result, "rev");
		json_decref(result);
	}
}

/* Return the exit status for --drain: 1 if the queue has failed jobs. */
static int
drained_status(struct worker *w)
{
	json_t *failed;
	int status = job_list(&w->queue, "failed", "", 1, &failed);

	if (status < 0)
		status =
		    json_array_size(json_object_get(failed, "records")) > 0;
	json_decref(failed);
	return status;
}

static int
run_jobs(struct worker *w)
{
	int status = -1;

	while (status < 0 && !is_stopping(w, NULL)) {
		const uint64_t began_ms = mono_ms();
		struct scan s = {.more = true};

		while (status < 0 && s.more && !is_scan_due(&s))
			status = scan_page(w, &s);
		if (status >= 0 || s.tried_ms != 0 || w->end_signal != 0)
			continue;
		if (s.open == 0 && w->options->drain)
			return drained_status(w);
		/* If many jobs are delayed, scan at most half of the time. */
		cli_sleep((uint32_t)(mono_ms() - began_ms));
		wait_for_change(w, s.rev);
	}
	return status;
}

/* Make a name that no other worker has, even with the same host and PID. */
static void
choose_name(struct worker *w)
{
	char host[65] = "";

	(void)gethostname(host, sizeof(host) - 1);
	for (char *p = host; *p != '\0'; p++)
		if (*p <= ' ' || *p > '~')
			*p = '?';
	(void)snprintf(w->name, sizeof(w->name), "%s:%d %08x%08x", host,
	    (int)getpid(), arc4random(), arc4random());
}

int
job_worker_run(struct cli *cli, const struct job_worker_options *o)
{
	struct worker w = {
	    .queue = {cli, o->queue, should_retry}, .options = o};
	int status;

	/* A mistyped command must not use up the attempts of all jobs. */
	if (!child_is_executable(o->command[0])) {
		fprintf(stderr,
		    "raftctl: cannot run '%s': not found or not executable\n",
		    o->command[0]);
		return EXIT_NOT_FOUND;
	}
	choose_name(&w);
	status = catch_signals(&w);
	if (status < 0)
		status = run_jobs(&w);
	(void)close(w.signals);
	(void)sigprocmask(SIG_UNBLOCK, &w.endings, NULL);
	child_end_by(w.end_signal, false);
	return w.end_signal != 0 ? 128 + w.end_signal : status;
}

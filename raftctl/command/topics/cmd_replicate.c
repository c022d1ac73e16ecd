/*
 * cmd_replicate.c - replicate: run a replica of a program.
 */
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/command/keys/watch/position_file.h"
#include "raftctl/command/keys/watch/watch_changes.h"
#include "raftctl/command/process/coprocess.h"
#include "raftctl/command/topics/commands.h"
#include "raftctl/command/topics/replicated_program.h"
#include "raftctl/command/topics/route/topic_route.h"
#include "raftctl/command/topics/tail/tail_route.h"
#include "raftctl/lib/program/child.h"

const struct program_option cmd_replicate_options[] = {
    {"cursor", 0, "FILE", "save the read position in FILE and resume from it"},
    {"id", 0, NULL, "prefix each question with its ID and a space"},
    {"on-compacted", 0, "fail|resync",
	"if questions were deleted, exit or continue"},
    {0},
};
enum { CURSOR, ID, ON_COMPACTED };

/*
 * Number of recent questions that a replica keeps in memory.  No client waits
 * for answers to older questions.
 */
#define QUESTIONS_MAX 4096u
/* largest number of unanswered questions sent to the program */
#define AHEAD_MAX 1024u
/* largest number of answers in a transaction, which also has the count */
#define WRITE_OPS_MAX 127u
#define WRITE_BYTES_MAX (512u * 1024)
#define LEASE_KEYS_MAX 4096u
/* shortest time between two writes of answers while questions keep arriving */
#define WRITE_MS 20
#define CALL_MS 1000
/*
 * longest time that this replica waits for the program before doing other work
 */
#define THINK_MS 20
#define SILENT_MS 5000 /* warn if the program is silent for this long */

struct question {
	char id[ENTRY_ID_LEN + 1];
	char *answer; /* answer from any replica, or NULL if not known yet */
	size_t len;
	/* revision at which this replica wrote the answer, or 0 if this replica
	 * has not written it */
	uint64_t rev;
	bool is_answered; /* our program has answered the question */
	bool is_stored;	  /* the answer is in the store */
	bool is_wanted;
};

struct replica {
	struct watch watch; /* must be the first member */
	const char *topic;
	char **argv;
	struct coproc program;
	bool with_id;
	/* Question number i is at index i % QUESTIONS_MAX.  The program has not
	 * yet answered the questions from number `answered` to `asked` - 1.
	 * This replica has no answers left to write for the questions before
	 * number `written`. */
	struct question question[QUESTIONS_MAX];
	uint64_t asked, answered, written;
	/* True if this replica writes its answers to the store.  The flag is
	 * false at startup, because the program may have been modified.  Its
	 * answers are then first compared with those of the other replicas. */
	bool is_writer;
	uint32_t batch_max; /* largest number of answers in a transaction */
	uint64_t lease, lease_keys;
	struct timespec leased_at, wrote_at, answered_at;
	bool has_warned;
	/* The stored count of questions; "": it was checked, or is missing. */
	char counted_id[ENTRY_ID_LEN + 1];
	uint64_t counted;
	char count_key[WIRE_KEY_LEN_MAX + sizeof(REPLICA_COUNT)];
};

static struct question *
question_at(struct replica *r, uint64_t i)
{
	return &r->question[i % QUESTIONS_MAX];
}

/*
 * Find a question by its ID.  The IDs are in ascending order.  Return false if
 * the question is not in memory.
 */
static bool
find_question(struct replica *r, const char *id, uint64_t *i)
{
	uint64_t from = r->asked > QUESTIONS_MAX ? r->asked - QUESTIONS_MAX : 0,
		 to = r->asked;

	while (from < to) {
		uint64_t middle = from + (to - from) / 2;
		int order = strcmp(question_at(r, middle)->id, id);

		if (order == 0) {
			*i = middle;
			return true;
		}
		if (order < 0)
			from = middle + 1;
		else
			to = middle;
	}
	return false;
}

/* ---- the count of questions ------------------------------------------- */

static int
read_count(struct replica *r)
{
	char text[ENTRY_ID_LEN + 24] = "";
	struct client_answer a;
	struct mp_span value;
	struct mp_cur c;
	struct mp_map m;

	(void)snprintf(r->count_key, sizeof(r->count_key), "%s" REPLICA_COUNT,
	    r->watch.key);
	if (cli_try_get(r->watch.cli, r->count_key, UINT32_MAX, &a) != WIRE_OK)
		return cli_error(r->watch.cli, &a.error);
	c = mp_cur(a.result.data, a.result.len);
	if (mp_read_mapping(&c, &m) == 0 &&
	    mp_get_bytes(&m, "value", &value, sizeof(text) - 1) == 0 &&
	    value.len > ENTRY_ID_LEN)
		memcpy(text, value.p, value.len);
	memcpy(r->counted_id, text, ENTRY_ID_LEN);
	r->counted = strtoull(text + ENTRY_ID_LEN, NULL, 10);
	mp_buf_release(&a.result);
	return -1;
}

/* Compare the stored count, once all questions up to its ID were read. */
static int
check_count(struct replica *r)
{
	const struct watch *w = &r->watch;
	const bool is_short = r->counted_id[0] != '\0' && !w->has_resumed &&
			      r->asked < r->counted;

	r->counted_id[0] = '\0';
	if (!is_short)
		return -1;
	return watch_report_deleted(w, mp_span(w->key, strlen(w->key) - 1),
	    r->counted - r->asked, "the program would miss these questions");
}

/* Append the operation that stores the count, and return 1; or return 0. */
static uint32_t
put_count(struct replica *r, struct mp_buf *b)
{
	char text[ENTRY_ID_LEN + 24];

	if (r->watch.has_resumed || r->counted_id[0] != '\0')
		return 0;
	(void)snprintf(text, sizeof(text), "%s %" PRIu64,
	    question_at(r, r->asked - 1)->id, r->asked);
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2);
	mp_put_kv_bin(b, "key", r->count_key, strlen(r->count_key));
	mp_put_kv_bin(b, "value", text, strlen(text));
	return 1;
}

/* ---- answers of the program ------------------------------------------- */

static int
end_program(struct replica *r, int why)
{
	int status = coproc_end(&r->program);

	r->program.pid = 0;
	if (why == -EMSGSIZE)
		return cli_fail(r->watch.cli, WIRE_DATA,
		    "an answer from '%s' is longer than 1 MiB, or does not end "
		    "with a newline",
		    r->argv[0]);
	output_message("'%s' exited with status %d", r->argv[0], status);
	return status;
}

/*
 * Compare `answer` with the answer already recorded for question `q`.  If `q`
 * has no answer yet, record `answer`.
 */
static int
check_answer(struct replica *r, struct question *q, struct mp_span answer)
{
	if (q->answer == NULL) {
		q->answer = malloc(answer.len + 1);
		if (q->answer == NULL)
			return cli_fail(
			    r->watch.cli, WIRE_BUG, "out of memory");
		memcpy(q->answer, answer.p, answer.len);
		q->answer[answer.len] = '\0';
		q->len = answer.len;
		return -1;
	}
	if (q->len == answer.len && memcmp(q->answer, answer.p, q->len) == 0)
		return -1;
	return cli_fail(r->watch.cli, WIRE_CONDITION,
	    "'%s' gave different answers to question %s ('%.60s' and '%.*s'): "
	    "the replicas have different states",
	    r->argv[0], q->id, q->answer,
	    answer.len < 60 ? (int)answer.len : 60, (const char *)answer.p);
}

/*
 * Read answers until at most `left` questions are unanswered, or until no
 * answer arrives within wait_ms.
 */
static int
read_program_answers(struct replica *r, uint64_t left, int wait_ms)
{
	struct mp_span answer;
	int got = 1, status = -1;

	while (status < 0 && got > 0 && r->asked > r->answered) {
		got = coproc_read_answer(&r->program,
		    r->asked - r->answered > left ? wait_ms : 0, &answer);
		if (got < 0)
			return end_program(r, got);
		if (got == 0)
			break;
		question_at(r, r->answered)->is_answered = true;
		status = check_answer(r, question_at(r, r->answered++), answer);
		(void)clock_gettime(CLOCK_MONOTONIC, &r->answered_at);
		r->has_warned = false;
	}
	return status;
}

/* ---- answers in the store --------------------------------------------- */

static enum wire_status
call_store(struct replica *r, const char *method, const struct mp_buf *params,
    struct client_answer *answer)
{
	cli_restart_timeout(r->watch.cli);
	return cli_try_call(
	    r->watch.cli, method, params, CLIENT_SESSION, CALL_MS, answer);
}

/*
 * Make sure that r->lease is a usable lease for the next answers.  Many answers
 * share one lease and expire with it.
 */
static enum wire_status
get_answer_lease(struct replica *r, struct wire_error *error)
{
	struct client_answer a;
	enum wire_status st;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;

	if (r->lease != 0 && r->lease_keys + WRITE_OPS_MAX <= LEASE_KEYS_MAX &&
	    elapsed_ms(&r->leased_at) < REPLICA_ANSWER_MS / 2)
		return WIRE_OK;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, REPLICA_ANSWER_MS);
	mp_put_map(&b, 0);
	(void)clock_gettime(CLOCK_MONOTONIC, &r->leased_at);
	st = call_store(r, "lease.grant", &b, &a);
	c = mp_cur(a.result.data, a.result.len);
	if (st == WIRE_OK && (mp_read_mapping(&c, &m) < 0 ||
				 mp_get_u64(&m, "lease", &r->lease) < 0))
		st = WIRE_PROTOCOL_ERROR;
	r->lease_keys = 0;
	*error = a.error;
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return st;
}

static bool
must_be_written(const struct replica *r, const struct question *q)
{
	return q->is_answered && !q->is_stored &&
	       (r->is_writer || q->is_wanted);
}

static void
put_answer(struct replica *r, struct mp_buf *b, const struct question *q)
{
	struct mp_buf key, value;
	static const char mark = REPLICA_ANSWER;

	mp_buf_init(&key);
	mp_buf_init(&value);
	mp_put_raw(&key, r->watch.key, strlen(r->watch.key));
	mp_put_raw(&key, &mark, 1);
	mp_put_raw(&key, q->id, strlen(q->id));
	mp_put_raw(&value, &mark, 1);
	mp_put_raw(&value, q->answer, q->len);
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 3);
	mp_put_kv_bin(b, "key", key.data, key.len);
	mp_put_kv_bin(b, "value", value.data, value.len);
	mp_put_kv_u64(b, "lease", r->lease);
	mp_buf_release(&key);
	mp_buf_release(&value);
}

/*
 * Collect the answers for one transaction, beginning with question r->written.
 * Set *end to the first question that was not collected.
 */
static uint32_t
collect_answers(struct replica *r, struct mp_buf *operations, uint64_t *end)
{
	uint64_t i = r->written;
	uint32_t n = 0;

	for (; i < r->answered && n < r->batch_max; i++) {
		const struct question *q = question_at(r, i);

		if (!must_be_written(r, q))
			continue;
		if (n > 0 && operations->len + q->len > WRITE_BYTES_MAX)
			break;
		put_answer(r, operations, q);
		n++;
	}
	*end = i;
	return n;
}

static enum wire_status
write_next_answers(
    struct replica *r, uint64_t *rev, uint64_t *end, struct wire_error *error)
{
	struct mp_buf operations, b;
	enum wire_status st = get_answer_lease(r, error);
	struct client_answer a;
	struct mp_cur c;
	struct mp_map m;
	uint32_t n;

	if (st != WIRE_OK)
		return st;
	mp_buf_init(&operations);
	mp_buf_init(&b);
	n = collect_answers(r, &operations, end);
	if (n > 0) {
		/* A single answer may have to fill the whole transaction. */
		if (r->batch_max > 1)
			n += put_count(r, &operations);
		mp_put_array(&b, 2);
		mp_put_map(&b, 1);
		mp_put_str(&b, "then");
		mp_put_array(&b, n);
		mp_put_raw(&b, operations.data, operations.len);
		mp_put_map(&b, 0);
		st = call_store(r, "txn", &b, &a);
		c = mp_cur(a.result.data, a.result.len);
		if (st == WIRE_OK && (mp_read_mapping(&c, &m) < 0 ||
					 mp_get_u64(&m, "rev", rev) < 0))
			st = WIRE_PROTOCOL_ERROR;
		r->lease_keys += n;
		*error = a.error;
		mp_buf_release(&a.result);
	}
	mp_buf_release(&operations);
	mp_buf_release(&b);
	return st;
}

/*
 * Skip an answer that the servers have rejected as too long.  The client that
 * asked the question gets no answer.
 */
static void
skip_long_answers(struct replica *r, uint64_t end)
{
	for (uint64_t i = r->written; i < end; i++)
		if (must_be_written(r, question_at(r, i))) {
			question_at(r, i)->is_stored = true;
			fprintf(stderr,
			    "raftctl: the answer to question %s is too long\n",
			    question_at(r, i)->id);
		}
	r->written = end;
}

/*
 * Write the program's pending answers to the key-value store.  After a failed
 * write, the next call writes the same answers again.  Return a negative number
 * if the command should continue, else the exit status.
 */
static int
write_answers(struct replica *r)
{
	struct wire_error error = {0};
	uint64_t end = r->written, rev = 0;
	enum wire_status st = WIRE_OK;

	if (r->asked > QUESTIONS_MAX && r->written < r->asked - QUESTIONS_MAX)
		r->written = r->asked - QUESTIONS_MAX;
	while (r->written < r->answered && st == WIRE_OK) {
		if (!must_be_written(r, question_at(r, r->written))) {
			r->written++;
			continue;
		}
		st = write_next_answers(r, &rev, &end, &error);
		if (st == WIRE_TOO_LARGE && r->batch_max == 1) {
			skip_long_answers(r, end);
			st = WIRE_OK;
		}
		for (; st == WIRE_OK && r->written < end; r->written++)
			if (must_be_written(r, question_at(r, r->written))) {
				question_at(r, r->written)->rev = rev;
				question_at(r, r->written)->is_stored = true;
			}
	}
	(void)clock_gettime(CLOCK_MONOTONIC, &r->wrote_at);
	r->batch_max = st == WIRE_TOO_LARGE ? 1 : WRITE_OPS_MAX;
	if (st == WIRE_ABSENT)
		/* the lease has expired while there was no leader */
		r->lease = 0;
	if (st == WIRE_OK || st == WIRE_ABSENT || st == WIRE_TOO_LARGE ||
	    st == WIRE_UNKNOWN || st == WIRE_SESSION ||
	    wire_status_info(st)->retry)
		return -1;
	error.status = st;
	return cli_error(r->watch.cli, &error);
}

/* ---- questions ----------------------------------------------------------- */

/*
 * Send a topic entry to the replicated program as a question.  Ignore status
 * events of the watch, such as "sync".  Also ignore entries that contain a
 * newline.  This is safe because all replicas ignore the same entries.
 */
static int
handle_question(struct watch *w, json_t *event)
{
	struct replica *r = (struct replica *)w;
	char id[ENTRY_ID_LEN + 1];
	struct mp_span line;
	struct question *q;
	int error, status;

	if (json_is_null(json_object_get(event, "key")))
		return w->synced ? check_count(r) : -1;
	if (strcmp(watch_entry_id(w, id), r->counted_id) > 0 &&
	    (status = check_count(r)) >= 0)
		return status;
	line = watch_get_bytes(w, "value");
	if (memchr(line.p, '\n', line.len) != NULL)
		return -1;
	if (r->asked == r->answered)
		(void)clock_gettime(CLOCK_MONOTONIC, &r->answered_at);
	q = question_at(r, r->asked);
	free(q->answer);
	*q = (struct question){.is_stored = !w->synced};
	memcpy(q->id, id, sizeof(id));
	r->asked++;
	error = coproc_write_line(
	    &r->program, r->with_id ? q->id : "", line.p, line.len);
	if (error < 0)
		return end_program(r, error);
	/* With --cursor, wait for the answer, because the read position in the
	 * cursor file must not move past an unanswered question. */
	status = read_program_answers(r, w->cursor != NULL ? 0 : AHEAD_MAX, -1);
	if (status < 0 &&
	    (w->cursor != NULL || elapsed_ms(&r->wrote_at) >= WRITE_MS))
		status = write_answers(r);
	return status;
}

/*
 * Handle a write to an answer key.  The value is either a replica's answer or a
 * client's request for the answer.
 */
static int
handle_stored_answer(struct watch *w, json_t *event)
{
	const char *type = json_string_value(json_object_get(event, "type"));
	struct replica *r = (struct replica *)w;
	size_t topic = strlen(w->key) + 1;
	char id[ENTRY_ID_LEN + 1] = "";
	struct mp_span key = watch_get_bytes(w, "key");
	struct mp_span value = watch_get_bytes(w, "value");
	struct question *q;
	uint64_t i, rev;
	int status;

	if (type == NULL || strcmp(type, "put") != 0 ||
	    key.len != topic + ENTRY_ID_LEN || value.len == 0 ||
	    key.p[topic - 1] != REPLICA_ANSWER)
		return -1;
	/* Answers are listed after all questions.  Report a missing question
	 * first, because it is the cause of different answers. */
	if ((status = check_count(r)) >= 0)
		return status;
	memcpy(id, key.p + topic, ENTRY_ID_LEN);
	if (!find_question(r, id, &i))
		return -1;
	q = question_at(r, i);
	if (value.p[0] == REPLICA_WANTED) {
		q->is_wanted = r->is_writer = true;
		q->is_stored = false;
		if (i < r->written)
			r->written = i;
		return -1;
	}
	rev = (uint64_t)json_integer_value(json_object_get(event, "rev"));
	if (q->rev == 0 || rev < q->rev)
		r->is_writer = false; /* another replica was faster */
	q->is_stored = true;
	return check_answer(r, q, mp_span(value.p + 1, value.len - 1));
}

/* While the watch is idle, wait for the program and write its answers. */
static int
work_while_idle(struct watch *w, uint64_t *wait_ms)
{
	struct replica *r = (struct replica *)w;
	uint64_t waiting = r->asked - r->answered;
	int status = -1;

	if (waiting > 0)
		status = read_program_answers(r, waiting - 1, THINK_MS);
	if (status < 0)
		status = write_answers(r);
	if (r->written < r->answered)
		*wait_ms = THINK_MS;
	if (r->asked > r->answered) {
		*wait_ms = 0;
		if (!r->has_warned && elapsed_ms(&r->answered_at) > SILENT_MS) {
			output_message(
			    "'%s' has not answered for %d s: does it "
			    "flush its output after each line?",
			    r->argv[0], SILENT_MS / 1000);
			r->has_warned = true;
		}
	}
	return status;
}

/* ---- the command --------------------------------------------------------- */

static struct coproc *running;

/*
 * Close the replicated program's input, and wait for the program to exit.  Then
 * terminate raftctl with `sig`.  If raftctl exited before the program, a
 * restarted replica could run a second instance of the program on the same
 * files.  Another signal during this wait ends raftctl immediately.  With
 * --cursor, the watch can defer this call, see defer_signals.h.
 */
static void
termination_cb(int sig)
{
	if (running->pid > 0) {
		(void)close(running->in);
		(void)close(running->out);
		(void)child_wait(running->pid);
	}
	(void)signal(sig, SIG_DFL);
	(void)raise(sig);
}

static void
catch_termination(struct coproc *program)
{
	static const int ends[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
	struct sigaction sa = {.sa_handler = termination_cb,
	    .sa_flags = (int)(SA_RESETHAND | SA_NODEFER)};

	running = program;
	(void)sigemptyset(&sa.sa_mask);
	for (size_t i = 0; i < sizeof(ends) / sizeof(ends[0]); i++)
		if (!child_was_ignored(ends[i]))
			(void)sigaction(ends[i], &sa, NULL);
}

/* Refuse a topic of a stream group, because its records are not in group 1. */
static int
check_group(struct replica *r)
{
	struct topic_route route = {
	    .cli = r->watch.cli, .topic = r->topic, .needs_keys = true};
	struct client_answer a;
	enum wire_status st = has_entry_cursor(&r->watch)
				  ? route_find(&route, 0, &a)
				  : route_find_checked(&route, 0, &a);

	if (route.layout.parts > 0)
		st = route_refuse(&route, &a);
	route_release(&route);
	return st == WIRE_OK ? -1 : cli_error(r->watch.cli, &a.error);
}

static int
run_replica(struct replica *r)
{
	int error = coproc_start(&r->program, r->argv), status;

	if (error < 0) {
		output_message(
		    "cannot run '%s': %s", r->argv[0], strerror(-error));
		return error == -ENOENT ? 127 : 126;
	}
	catch_termination(&r->program);
	status = check_group(r);
	if (status < 0)
		status = read_count(r);
	if (status < 0)
		status = watch_run(&r->watch);
	if (r->program.pid != 0) {
		/* The program may still be working, but its results are not
		 * needed. */
		(void)kill(r->program.pid, SIGTERM);
		(void)coproc_end(&r->program);
	}
	for (unsigned i = 0; i < QUESTIONS_MAX; i++)
		free(r->question[i].answer);
	return status;
}

int
cmd_replicate(struct cli *cli, int argc, char **argv)
{
	struct replica *r;
	struct mp_buf key;
	int option, status, lock;

	r = calloc(1, sizeof(*r));
	if (r == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	r->watch = (struct watch){.cli = cli,
	    .left = UINT64_MAX,
	    .prefix = true,
	    .initial = true,
	    .is_topic = true,
	    .handle_change = handle_question,
	    .handle_other = handle_stored_answer,
	    .handle_idle = work_while_idle};
	r->batch_max = WRITE_OPS_MAX;
	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		if (option == CURSOR)
			r->watch.cursor = optarg;
		else if (option == ID)
			r->with_id = true;
		else if ((cli->status = watch_parse_on_compacted(
			      &r->watch, optarg)) >= 0)
			break;
	}
	mp_buf_init(&key);
	if (option != CLI_OPERANDS) {
		status = cli->status;
	} else if (argc - optind < 3 || strcmp(argv[optind + 1], "--") != 0) {
		status = cli_usage(
		    cli, "'replicate' takes a topic, and a command after '--'");
	} else {
		mp_put_raw(&key, argv[optind], strlen(argv[optind]));
		mp_put_raw(&key, "/", 2);
		r->watch.key = (const char *)key.data;
		r->topic = argv[optind];
		r->argv = argv + optind + 2;
		status = lock_cursor_file(cli, r->watch.cursor, &lock);
		if (status < 0)
			status = run_replica(r);
		unlock_cursor_file(lock);
	}
	mp_buf_release(&key);
	free(r);
	return status;
}

/*
 * cmd_top.c - top: periodically show the servers of a cluster and their load.
 *
 * Rates come from two status responses of the same server: the increase in its
 * request count is divided by the increase in its uptime.  Therefore, delays in
 * the network or in this program do not distort the rate.
 *
 * On a terminal, each update replaces the previous one, and pressing q quits
 * without Enter.  For this purpose, the program puts the terminal into
 * non-canonical mode.  Signal handlers restore the settings of the terminal.
 */
#include <errno.h>
#include <getopt.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <termios.h>
#include <time.h>
#include <unistd.h>

#include "raftctl/command/clients/print_clients.h"
#include "raftctl/command/clients/query_clients.h"
#include "raftctl/command/clients/rank_clients.h"
#include "raftctl/command/inspect/commands.h"
#include "raftctl/command/members/voters/query_members.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/output/fit_terminal.h"

#define INTERVAL_MS_DEFAULT 1000
#define INTERVAL_MS_MIN 100
#define USERS_SHOWN 5
#define USERS_ASKED 32 /* of each server */
#define USERS_MS_MAX 1000

/* ECMA-48: move the cursor home, and erase the screen */
#define CLEAR "\033[H\033[J"

const struct program_option cmd_top_options[] = {
    {"interval", 'i', "TIME", "refresh at this interval; default 1s"},
    {"count", 0, "N", "exit after N updates"},
    {0},
};
enum { INTERVAL, COUNT };

static const struct output_column columns[] = {
    {"ID", "id"},
    {"ENDPOINT", "endpoint"},
    {"ROLE", "role"},
    {"TERM", "term"},
    {"APPLIED", "applied"},
    {"BEHIND", "behind"},
    {"WRITES/S", "writes_per_s"},
    {"READS/S", "reads_per_s"},
    {"FAILED/S", "failed_per_s"},
    {"SYNC_MS", "fsync_ms.p50"},
    {"P99", "fsync_ms.p99"},
    {"DISK", "disk"},
    {"OK", "ok"},
    {"ERROR", "error.message"},
    {"CAUSE", "error.cause"},
    {"WRITE_MS", "spent_ms.write.mean"},
    {"MOSTLY", "write_mostly"},
    {"READ_MS", "spent_ms.read.mean"},
    {"MOSTLY", "read_mostly"},
    {"ALARMS", "alarms"},
    {0},
};

/* A narrow terminal loses these columns, in this order. */
static const char *const dispensable[] = {"endpoint", "alarms", "ok",
    "read_mostly", "spent_ms.read.mean", "fsync_ms.p99", "applied",
    "write_mostly", "spent_ms.write.mean", "term", "fsync_ms.p50",
    "failed_per_s", "reads_per_s", "behind", "disk", "writes_per_s", NULL};

static const struct {
	const char *name, *counter;
} rates[] = {
    {"writes_per_s", "writes"},
    {"reads_per_s", "reads"},
    {"failed_per_s", "failed"},
};
#define RATES (sizeof(rates) / sizeof(rates[0]))

struct top {
	struct cli *cli;
	struct member_answers seen, before;
	uint64_t interval_ms;
	uint64_t left;	/* remaining updates, or UINT64_MAX for no limit */
	bool screen;	/* each update replaces the previous one */
	bool any;	/* an update was printed */
	bool is_denied; /* this client may not see the users */
};

/* ---- terminal --------------------------------------------------------- */

static struct termios tty_before;
static volatile sig_atomic_t tty_is_ours;

static void
restore_terminal(void)
{
	if (tty_is_ours)
		(void)tcsetattr(STDIN_FILENO, TCSANOW, &tty_before);
	tty_is_ours = 0;
}

/*
 * Restore the terminal, and raise the signal again.  SA_RESETHAND has removed
 * this handler, so the signal now has its default effect.
 */
static void
signal_cb(int sig)
{
	restore_terminal();
	(void)raise(sig);
}

static void
take_terminal(void)
{
	struct termios t = tty_before;

	t.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	tty_is_ours = 1;
	(void)tcsetattr(STDIN_FILENO, TCSANOW, &t);
}

/* Stop for ^Z, and leave the terminal to the shell until it resumes us. */
static void
suspend_cb(int sig)
{
	const struct sigaction stop = {.sa_handler = SIG_DFL};
	const int was_ours = tty_is_ours, saved_errno = errno;
	struct sigaction own;

	restore_terminal();
	(void)sigaction(sig, &stop, &own);
	(void)raise(sig);
	(void)sigaction(sig, &own, NULL);
	if (was_ours)
		take_terminal();
	errno = saved_errno;
}

static void
prepare_terminal(void)
{
	struct sigaction sa = {
	    .sa_handler = signal_cb, .sa_flags = (int)SA_RESETHAND};
	struct sigaction stop;

	if (tcgetattr(STDIN_FILENO, &tty_before) < 0)
		return;
	(void)sigaction(SIGINT, &sa, NULL);
	(void)sigaction(SIGTERM, &sa, NULL);
	(void)sigaction(SIGHUP, &sa, NULL);
	(void)sigaction(SIGQUIT, &sa, NULL);
	if (sigaction(SIGTSTP, NULL, &stop) == 0 &&
	    stop.sa_handler != SIG_IGN) {
		stop.sa_handler = suspend_cb;
		stop.sa_flags = SA_NODEFER | SA_RESTART;
		(void)sigaction(SIGTSTP, &stop, NULL);
	}
	take_terminal();
}

/*
 * Wait until the next update is due.  Return false if the user presses q or the
 * input ends.
 */
static bool
wait_for_update(const struct top *t, const struct timespec *since)
{
	struct pollfd in = {
	    .fd = tty_is_ours ? STDIN_FILENO : -1, .events = POLLIN};
	struct timespec now;
	int64_t left;
	char c;

	for (;;) {
		(void)clock_gettime(CLOCK_MONOTONIC, &now);
		left = (int64_t)t->interval_ms -
		       ((int64_t)(now.tv_sec - since->tv_sec) * 1000 +
			   (now.tv_nsec - since->tv_nsec) / 1000000);
		/* Look at the keys even if the update has taken too long. */
		if (poll(&in, 1, left > 0 ? (int)left : 0) <= 0) {
			if (left <= 0)
				return true;
		} else if (read(STDIN_FILENO, &c, 1) <= 0 || c == 'q' ||
			   c == 'Q') {
			return false;
		}
	}
}

/* ---- output ----------------------------------------------------------- */

static json_int_t
status_number(const struct member_answer_row *row, const char *key)
{
	return json_integer_value(json_object_get(row->status, key));
}

static json_int_t
request_count(const struct member_answer_row *row, const char *key)
{
	return json_integer_value(
	    json_object_get(json_object_get(row->status, "requests"), key));
}

/*
 * Return the previous response of the server that sent `row`.  Return NULL if
 * there is no previous response, or if the server has restarted since then.
 */
static const struct member_answer_row *
find_earlier_response(const struct top *t, const struct member_answer_row *row)
{
	const struct member_answer_row *b;

	for (unsigned i = 0; i < t->before.count; i++) {
		b = &t->before.rows[i];
		if (b->status != NULL && b->id == row->id &&
		    status_number(b, "boot") == status_number(row, "boot") &&
		    status_number(b, "uptime_ms") <
			status_number(row, "uptime_ms"))
			return b;
	}
	return NULL;
}

/* Return the requests per second, rounded to one decimal. */
static double
requests_per_s(const struct member_answer_row *before,
    const struct member_answer_row *row, const char *key)
{
	json_int_t ms = status_number(row, "uptime_ms") -
			status_number(before, "uptime_ms");
	json_int_t n = request_count(row, key) - request_count(before, key);

	return round((double)n * 10000 / (double)ms) / 10;
}

/* Return the highest commit index that any server reports. */
static json_int_t
highest_commit(const struct member_answers *s)
{
	json_int_t max = 0;

	for (unsigned i = 0; i < s->count; i++)
		if (status_number(&s->rows[i], "commit") > max)
			max = status_number(&s->rows[i], "commit");
	return max;
}

/*
 * Set j[key] to the name of the stage in which recent requests spent the most
 * time.  `kind` is "write" or "read".
 */
static void
set_slowest_part(json_t *j, const char *key, const char *kind)
{
	double ms;
	const char *part = slowest_request_part(j, kind, &ms);

	(void)json_object_set_new(
	    j, key, part != NULL ? json_string(part) : json_null());
}

static json_t *
top_record(
    const struct top *t, const struct member_answer_row *row, json_int_t commit)
{
	json_t *j = member_answer_record(row);
	const struct member_answer_row *before;

	if (row->status == NULL)
		return j;
	before = find_earlier_response(t, row);
	(void)json_object_set_new(
	    j, "behind", json_integer(commit - status_number(row, "applied")));
	set_slowest_part(j, "write_mostly", "write");
	set_slowest_part(j, "read_mostly", "read");
	for (size_t i = 0; i < RATES; i++)
		(void)json_object_set_new(j, rates[i].name,
		    before == NULL ? json_null()
				   : json_real(requests_per_s(
					 before, row, rates[i].counter)));
	return j;
}

/* Round a number for the screen, to about two digits. */
static void
round_number(json_t *object, const char *key)
{
	json_t *value = json_object_get(object, key);
	const double n = json_number_value(value), scale = n < 1 ? 100 : 10;

	if (json_is_real(value))
		(void)json_object_set_new(object, key,
		    n >= 10 ? json_integer((json_int_t)round(n))
			    : json_real(round(n * scale) / scale));
}

/* Replace a record by a copy with rounded numbers. */
static json_t *
round_record(json_t *record)
{
	json_t *j = json_deep_copy(record);
	json_t *spent = json_object_get(j, "spent_ms");

	json_decref(record);
	for (size_t i = 0; i < RATES; i++)
		round_number(j, rates[i].name);
	round_number(json_object_get(j, "fsync_ms"), "p50");
	round_number(json_object_get(j, "fsync_ms"), "p99");
	round_number(json_object_get(spent, "write"), "mean");
	round_number(json_object_get(spent, "read"), "mean");
	return j;
}

/* Map each text to the server that reports it, or to 0 if several do. */
static void
add_problems(json_t *seen, const struct member_answer_row *row, const char *key)
{
	json_t *list = json_object_get(row->status, key);

	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *text = json_string_value(json_array_get(list, i));
		const bool is_shared = json_object_get(seen, text) != NULL;

		(void)json_object_set_new(seen, text,
		    json_integer(
			is_shared ? 0 : (json_int_t)member_row_server(row)));
	}
}

/* Print each problem and warning of the servers once. */
static void
print_problems(const struct member_answers *s)
{
	json_t *seen = json_object(), *id;
	const char *text;
	char line[512];

	for (unsigned i = 0; i < s->count; i++) {
		add_problems(seen, &s->rows[i], "problems");
		add_problems(seen, &s->rows[i], "warnings");
	}
	json_object_foreach(seen, text, id)
	{
		(void)snprintf(line, sizeof(line), "server %lld: %s",
		    (long long)json_integer_value(id), text);
		fit_print_line(json_integer_value(id) != 0 ? line : text);
	}
	json_decref(seen);
}

static void
print_summary(const struct top *t)
{
	const struct member_answers *s = &t->seen;
	const struct member_answer_row *row, *before, *leader = NULL;
	double writes = 0, reads = 0, failed = 0;
	unsigned answered = 0;
	struct tm tm = {0};
	char clock[16], leads[40] = "no leader", load[80], line[200];
	time_t now = time(NULL);

	for (unsigned i = 0; i < s->count; i++) {
		row = &s->rows[i];
		if (row->status == NULL)
			continue;
		answered++;
		if (status_number(row, "leader") == (json_int_t)row->id &&
		    (leader == NULL || status_number(row, "term") >
					   status_number(leader, "term")))
			leader = row;
		before = find_earlier_response(t, row);
		if (before == NULL)
			continue;
		writes += requests_per_s(before, row, "writes");
		reads += requests_per_s(before, row, "reads");
		failed += requests_per_s(before, row, "failed");
	}
	(void)localtime_r(&now, &tm);
	(void)strftime(clock, sizeof(clock), "%H:%M:%S", &tm);
	if (leader != NULL)
		(void)snprintf(leads, sizeof(leads), "server %llu leads",
		    member_row_server(leader));
	/* Other methods than reads and writes can fail, too. */
	if (failed > 0.5)
		(void)snprintf(load, sizeof(load),
		    "%.0f of %.0f requests/s fail", failed,
		    fmax(failed, writes + reads));
	else
		(void)snprintf(load, sizeof(load),
		    "%.0f writes/s, %.0f reads/s", writes, reads);
	(void)snprintf(line, sizeof(line),
	    "%s  %u of %u servers respond, %s, %s", clock, answered, s->count,
	    leads, load);
	fit_print_line(line);
	print_problems(s);
	printf("\n");
}

/* Return the users of this group, the busiest first. */
static json_t *
find_users(struct top *t)
{
	struct clients_query q = {
	    .users_max = USERS_ASKED, .limit_ms = USERS_MS_MAX};
	json_t *users;

	/* Each refusal would add a line to the server's log. */
	if (t->is_denied)
		return NULL;
	query_clients(t->cli, &t->seen, &q);
	t->is_denied = q.is_denied && !q.has_answer;
	users = rank_users(q.users);
	clients_query_release(&q);
	return users;
}

/*
 * Print the table of servers once.  Return 0 if all servers have responded,
 * else 1.  The result of the last update becomes the exit status.
 */
static int
print_update(struct top *t)
{
	const struct member_answers *s = &t->seen;
	json_int_t commit = highest_commit(s);
	json_t *users = t->screen ? find_users(t) : NULL;
	struct output_table table;
	bool ok = true;

	if (t->screen) {
		printf(CLEAR);
		print_summary(t);
	}
	output_begin(&table, t->cli->format, columns);
	if (t->any && !t->screen &&
	    (table.format == OUTPUT_TEXT || table.format == OUTPUT_FIELDS))
		printf("\n");
	t->any = true;
	for (unsigned i = 0; i < s->count; i++) {
		json_t *record = top_record(t, &s->rows[i], commit);

		ok = ok && s->rows[i].status != NULL;
		output_record(
		    &table, t->screen ? round_record(record) : record);
	}
	fit_end_table(&table, dispensable);
	if (json_array_size(users) > 0) {
		printf("\n");
		print_users(OUTPUT_TEXT, users, USERS_SHOWN);
	} else if (t->is_denied) {
		printf("\n");
		fit_print_line("Only an administrator sees the users.");
	}
	json_decref(users);
	(void)output_flush();
	return ok ? 0 : 1;
}

/* ---- the command ------------------------------------------------------ */

static int
print_updates(struct top *t)
{
	struct timespec since;
	struct wire_error e;
	int status;

	for (;;) {
		(void)clock_gettime(CLOCK_MONOTONIC, &since);
		cli_restart_timeout(t->cli);
		if (query_members(t->cli, "status", &t->seen, &e) != WIRE_OK)
			return cli_error(t->cli, &e);
		query_name_silent(t->cli, &t->seen);
		status = print_update(t);
		if (t->left != UINT64_MAX)
			t->left--;
		if (t->left == 0 || !output_is_read() ||
		    !wait_for_update(t, &since))
			return status;
		member_answers_release(&t->before);
		t->before = t->seen;
		memset(&t->seen, 0, sizeof(t->seen));
	}
}

static int
parse_top_option(struct cli *cli, int option, struct top *t)
{
	if (option == INTERVAL &&
	    (units_duration_ms(optarg, &t->interval_ms) < 0 ||
		t->interval_ms < INTERVAL_MS_MIN || t->interval_ms > INT32_MAX))
		return cli_usage(cli,
		    "--interval must be a time of at least 100ms, such as 2s "
		    "or 1m, not '%s'",
		    optarg);
	if (option == COUNT &&
	    (units_u64(optarg, &t->left) < 0 || t->left == 0))
		return cli_usage(
		    cli, "--count must be a positive number, not '%s'", optarg);
	return -1;
}

int
cmd_top(struct cli *cli, int argc, char **argv)
{
	struct top t = {
	    .cli = cli, .interval_ms = INTERVAL_MS_DEFAULT, .left = UINT64_MAX};
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		if ((status = parse_top_option(cli, option, &t)) >= 0)
			return status;
	if (option == CLI_EXIT)
		return cli->status;
	if (argc != optind)
		return cli_usage(cli, "'top' takes no operands");
	t.screen = isatty(STDOUT_FILENO) && (cli->format == OUTPUT_DEFAULT ||
						cli->format == OUTPUT_TEXT);
	if (t.screen && isatty(STDIN_FILENO))
		prepare_terminal();
	status = print_updates(&t);
	restore_terminal();
	member_answers_release(&t.seen);
	member_answers_release(&t.before);
	return status;
}

/*
 * main.c - raftlab-view: the parts of raftlab that are written in C.
 *
 *	raftlab-view logs [-f] DIR [ID ...]
 *	raftlab-view timeline [-d DIR] [options] [RUN ...]
 *	raftlab-view leader DIR RAFTCTL
 *
 * raftlab(1) documents `logs` and `timeline`, and checks the IDs before it runs
 * this program.  `leader` prints the ID that the operand "leader" means.
 */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "faults/lab/leader_word.h"
#include "faults/view/lab_logs.h"
#include "faults/view/print_timeline.h"
#include "raftctl/lib/base/text/point_in_time.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/options.h"
#include "raftctl/lib/program/output/flush_output.h"
#include "raftctl/lib/program/standard_streams.h"

#define RUNS_MAX 8

static int
report_error(int err, const struct errtext *et)
{
	(void)fprintf(stderr, "raftlab: %s\n",
	    et->text[0] != '\0' ? et->text : strerror(-err));
	return err == -ENOENT || err == -EACCES ? EX_NOINPUT
	       : err == -EBADMSG		? EX_DATAERR
	       : err == -ESRCH			? EX_TEMPFAIL
	       : err == -EIO			? EX_IOERR
						: EX_OSERR;
}

static int
bad_usage(const char *why, const char *word)
{
	(void)fprintf(stderr,
	    "raftlab: timeline: %s '%s'\nTry 'raftlab --help'.\n", why, word);
	return EX_USAGE;
}

static int
cmd_logs(int argc, char **argv)
{
	bool follow = argc > 1 && strcmp(argv[1], "-f") == 0;
	struct errtext et = {""};
	static struct lab lab;
	uint32_t servers = 0;
	int at = follow ? 2 : 1, ret;

	if (at >= argc)
		return EX_USAGE;
	ret = lab_open(&lab, argv[at++], &et);
	for (; at < argc; at++)
		servers |= 1u << (strtoul(argv[at], NULL, 10) & 31);
	if (ret == 0)
		ret = logs_print(&lab, servers, follow, &et);
	return ret < 0 ? report_error(ret, &et) : 0;
}

static int
cmd_leader(const char *dir, const char *raftctl)
{
	struct errtext et = {""};
	static struct lab lab;
	unsigned id = 0;
	int ret = lab_open(&lab, dir, &et);

	if (ret == 0)
		ret = leader_find(&lab, raftctl, &id, &et);
	if (ret < 0)
		return report_error(ret, &et);
	(void)printf("%u\n", id);
	return flush_output() < 0 ? EX_IOERR : 0;
}

struct options {
	const char *dir, *html, *clients[RUNS_MAX];
	unsigned clients_count;
	uint32_t group;
	struct point_in_time since; /* an age counts from the end of a run */
	bool json;
};

static int
write_page(const struct options *o, const struct timeline *s, unsigned count,
    struct errtext *et)
{
	bool is_stdout = strcmp(o->html, "-") == 0;
	FILE *to = is_stdout ? stdout : fopen(o->html, "we");
	int ret;

	if (to == NULL) {
		(void)fprintf(stderr, "raftlab: cannot create '%s': %s\n",
		    o->html, strerror(errno));
		return EX_CANTCREAT;
	}
	ret = print_page(to, s, count);
	if (is_stdout)
		ret = flush_output();
	else if (fclose(to) != 0)
		ret = -EIO;
	return ret < 0 ? report_error(
			     errtext(et, ret, "cannot write '%s'", o->html), et)
		       : 0;
}

static int
print_timelines(
    const struct options *o, const struct timeline *s, unsigned count)
{
	struct errtext et = {""};
	int ret = 0;

	if (o->html != NULL)
		return write_page(o, s, count, &et);
	for (unsigned i = 0; i < count && ret == 0; i++) {
		if (count > 1 && !o->json)
			(void)printf("%s%s:\n", i > 0 ? "\n" : "", s[i].name);
		ret = o->json ? timeline_save(&s[i], stdout)
			      : print_timeline(stdout, &s[i]);
	}
	/* It is not an error if the reader closes the pipe early. */
	if (ferror(stdout))
		ret = 0;
	if (ret == 0 && (ret = flush_output()) < 0)
		ret = errtext(&et, -EIO, "cannot write: %s", strerror(-ret));
	return ret < 0 ? report_error(ret, &et) : 0;
}

/* Return the time from which to show the events of a timeline. */
static int64_t
first_shown(const struct options *o, const struct timeline *s)
{
	const int64_t since =
	    (int64_t)point_in_time_ms(&o->since, (uint64_t)s->end);

	return since < s->end ? since : s->end;
}

static int
read_all(const struct options *o, struct timeline *s, char **path,
    unsigned count, struct errtext *et)
{
	int ret = 0;

	for (unsigned i = 0; i < count && ret == 0; i++)
		ret = timeline_read(&s[i], path[i], o->group, et);
	for (unsigned i = 0; i < count && o->clients_count > 0 && ret >= 0; i++)
		ret = timeline_clients(
		    &s[i], o->clients[o->clients_count == 1 ? 0 : i], et);
	for (unsigned i = 0; i < count && ret >= 0; i++)
		ret = timeline_omit(&s[i], first_shown(o, &s[i]));
	return ret;
}

/* 'raftlab --help' describes these options. */
static const struct program_option options[] = {
    {"dir", 'd', "DIR", ""},
    {"json", 'j', NULL, ""},
    {"output", 'o', "FORMAT", ""},
    {"html", 0, "FILE", ""},
    {"clients", 0, "FILE", ""},
    {"group", 'g', "GROUP", ""},
    {"since", 0, "TIME", ""},
    {0},
};
enum { DIR, JSON, OUTPUT, HTML, CLIENTS, GROUP, SINCE };

static int
take_since(struct options *o, const char *value)
{
	if (point_in_time_parse(value, &o->since) == 0 &&
	    (!o->since.is_age || o->since.ms > 0))
		return 0;
	return bad_usage("--since needs a duration such as 5m, or a time such "
			 "as 2026-12-21T10:30, not",
	    value);
}

static int
take_option(struct options *o, int option, const char *value)
{
	uint64_t n;

	switch (option) {
	case DIR:
		o->dir = value;
		return 0;
	case JSON:
		value = "json";
		[[fallthrough]];
	case OUTPUT:
		if (strcmp(value, "json") != 0 && strcmp(value, "text") != 0)
			return bad_usage(
			    "the output format must be text or json, not",
			    value);
		o->json = *value == 'j';
		return 0;
	case HTML:
		o->html = value;
		return 0;
	case CLIENTS:
		if (o->clients_count == RUNS_MAX)
			return bad_usage("--clients can be given at most eight "
					 "times; extra file:",
			    value);
		o->clients[o->clients_count++] = value;
		return 0;
	case GROUP:
		if (units_u64(value, &n) < 0 || n == 0 || n > UINT32_MAX)
			return bad_usage("invalid group number:", value);
		o->group = (uint32_t)n;
		return 0;
	case SINCE:
		return take_since(o, value);
	default:
		(void)fprintf(stderr, "Try 'raftlab --help'.\n");
		return EX_USAGE;
	}
}

static int
cmd_timeline(int argc, char **argv)
{
	struct options o = {.group = 1,
	    .json = !isatty(STDOUT_FILENO),
	    .dir = getenv("RAFT_LAB")};
	static struct timeline s[RUNS_MAX];
	static char name[] = "raftlab";
	char *own[1], **path = own;
	struct errtext et = {""};
	unsigned count = 1;
	int option, ret;

	/* options_next() prints this name in its messages */
	program_invocation_short_name = name;
	while ((option = options_next(options, NULL, true, argc, argv, NULL)) !=
	       OPTIONS_END)
		if ((ret = take_option(&o, option, optarg)) != 0)
			return ret;
	own[0] = strdup(o.dir != NULL ? o.dir : "");
	if (optind < argc) {
		path = argv + optind;
		count = (unsigned)(argc - optind);
	} else if (own[0] == NULL || own[0][0] == '\0') {
		free(own[0]);
		return bad_usage("no lab: give -d DIR or set", "RAFT_LAB");
	}
	if (o.clients_count > 1 && o.clients_count != count)
		ret = bad_usage("--clients must be given once, or once for "
				"each run; the last file given is",
		    o.clients[o.clients_count - 1]);
	else if (count > RUNS_MAX)
		ret = bad_usage(
		    "cannot show more than eight runs; extra argument:",
		    path[RUNS_MAX]);
	else if ((ret = read_all(&o, s, path, count, &et)) < 0)
		ret = report_error(ret, &et);
	else
		ret = print_timelines(&o, s, count);
	for (unsigned i = 0; i < RUNS_MAX; i++)
		timeline_release(&s[i]);
	free(own[0]);
	return ret;
}

int
main(int argc, char **argv)
{
	streams_init();
	child_ignore(SIGPIPE);
	if (argc > 1 && strcmp(argv[1], "logs") == 0)
		return cmd_logs(argc - 1, argv + 1);
	if (argc > 1 && strcmp(argv[1], "timeline") == 0)
		return cmd_timeline(argc - 1, argv + 1);
	if (argc == 4 && strcmp(argv[1], "leader") == 0)
		return cmd_leader(argv[2], argv[3]);
	(void)fprintf(stderr,
	    "raftlab-view: do not run this program directly, use raftlab(1)\n");
	return EX_USAGE;
}

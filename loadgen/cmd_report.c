/*
 * cmd_report.c - loadgen report.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "loadgen/loadgen_commands.h"
#include "loadgen/option.h"
#include "loadgen/report.h"
#include "loadgen/report_text.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/options.h"

#define NAME_MAX_BYTES 200
#define RUN_LEN_MAX ((size_t)64 * 1024 * 1024) /* maximum size of one object */

enum { OPT_OUTPUT, OPT_FAULTS, OPT_HELP };

static const struct program_option report_options[] = {
    [OPT_OUTPUT] = {"output", 'o', "FILE",
	"write a page to FILE or '-'; default: print text"},
    [OPT_FAULTS] = {"faults", 0, "FILE",
	"show the faults listed in FILE (JSON lines)"},
    [OPT_HELP] = {"help", 0, NULL, "print this help"},
    {0},
};

static void
report_usage(FILE *to)
{
	fprintf(
	    to, "usage: loadgen report [-o FILE] [--faults FILE] RUN ...\n");
	options_print(to, report_options);
}

/*
 * Read the JSON objects of a file, and pass each of them to add().  `kind` is
 * the name for these objects in error messages.
 */
static int
read_values(const char *path, const char *kind, struct report *r,
    int (*add)(struct report *, const char *path, unsigned n, json_t *))
{
	int fd = strcmp(path, "-") == 0 ? STDIN_FILENO
					: open(path, O_RDONLY | O_CLOEXEC);
	struct jsonreader in = {
	    .fill = jsonreader_from_fd, .ctx = &fd, .len_max = RUN_LEN_MAX};
	struct jsonsplit_object o;
	struct errtext et = {""};
	unsigned n = 0;
	json_t *j;
	int err;

	if (fd < 0) {
		warn("cannot open '%s'", path);
		return EX_NOINPUT;
	}
	while ((err = jsonreader_next(&in, &o, &et)) > 0) {
		j = jsontext_parse(o.text, o.len, jsonreader_line(&in), 0, &et);
		err = j == NULL ? -EBADMSG : add(r, path, n++, j);
		if (err == 0)
			continue;
		if (j != NULL && err == -E2BIG)
			(void)errtext(&et, 0, "line %llu: too many %ss",
			    (unsigned long long)jsonreader_line(&in), kind);
		else if (j != NULL)
			(void)errtext(&et, 0,
			    "line %llu: the object is not a valid %s",
			    (unsigned long long)jsonreader_line(&in), kind);
		json_decref(j);
		err = -EBADMSG;
		break;
	}
	if (err < 0)
		warnx("'%s': %s", path, et.text);
	jsonreader_release(&in);
	if (fd != STDIN_FILENO)
		(void)close(fd);
	return err == 0				  ? 0
	       : err == -EBADMSG || err == -E2BIG ? EX_DATAERR
						  : EX_IOERR;
}

/* Add a run with the name "FILE [NUMBER] [PART]". */
static int
add_run(
    struct report *r, const char *path, unsigned n, const char *part, json_t *j)
{
	static char names[REPORT_RUNS_MAX][NAME_MAX_BYTES];
	const char *base = strrchr(path, '/');
	struct report_run *run;
	char number[16] = "";

	if (report_check_run(j) < 0)
		return -EBADMSG;
	if (r->run_count == REPORT_RUNS_MAX)
		return -E2BIG;
	run = &r->run[r->run_count];
	if (n > 0)
		(void)snprintf(number, sizeof(number), " %u", n + 1);
	(void)snprintf(names[r->run_count], NAME_MAX_BYTES, "%.160s%s%s",
	    base != NULL ? base + 1 : path, number, part);
	run->name = names[r->run_count++];
	run->json = json_incref(j);
	return 0;
}

/* Add the two runs of the bench `snapshot` or `reconfigure`. */
static int
add_both_runs(struct report *r, const char *path, unsigned n, json_t *j)
{
	json_t *quiet = json_object_get(j, "quiet");
	json_t *during = json_object_get(j, "during");
	json_t *conditions = json_object_get(j, "conditions"), *earlier;
	int err;

	/* The conditions are those of the second run, which has no fixed time.
	 * Its leader and servers say nothing about the first run. */
	(void)json_object_del(conditions, "time_s");
	earlier = json_copy(conditions);
	(void)json_object_del(earlier, "first_leader");
	(void)json_object_del(earlier, "servers");
	(void)json_object_set_new(quiet, "conditions", earlier);
	(void)json_object_set(during, "conditions", conditions);
	(void)json_object_set(during, "steps", json_object_get(j, "steps"));
	err = add_run(r, path, n, " (quiet)", quiet);
	return err < 0 ? err
		       : add_run(r, path, n, " (during the steps)", during);
}

static int
add_result(struct report *r, const char *path, unsigned n, json_t *j)
{
	int err = json_object_get(j, "during") != NULL
		      ? add_both_runs(r, path, n, j)
		      : add_run(r, path, n, "", j);

	if (err == 0)
		json_decref(j);
	return err;
}

/*
 * Return true if `j` reports the end of the fault that `begin` describes.
 * faults(8) prints one object when a fault begins and one when it ends, both
 * with the same ID.
 */
static bool
is_end_of(json_t *begin, json_t *j)
{
	json_t *id = json_object_get(j, "id");

	return id != NULL && json_equal(id, json_object_get(begin, "id")) &&
	       json_equal(json_object_get(j, "since"),
		   json_object_get(begin, "since")) &&
	       json_is_null(json_object_get(begin, "until"));
}

static int
add_fault(struct report *r, const char *path, unsigned n, json_t *j)
{
	(void)path;
	(void)n;
	if (report_check_fault(j) < 0)
		return -EBADMSG;
	for (unsigned i = 0; i < r->fault_count; i++)
		if (is_end_of(r->fault[i], j)) {
			json_decref(r->fault[i]);
			r->fault[i] = j;
			return 0;
		}
	if (r->fault_count == REPORT_FAULTS_MAX)
		return -E2BIG;
	r->fault[r->fault_count++] = j;
	return 0;
}

/* Read a file of results.  A failed run leaves an empty one. */
static int
read_results(const char *path, struct report *r)
{
	unsigned before = r->run_count;
	int status = read_values(path, "result", r, add_result);

	if (status == 0 && r->run_count == before)
		warnx("'%s' is empty, and is missing from the report", path);
	return status;
}

static int
write_report(const struct report *r, const char *path)
{
	FILE *out;
	int err;

	if (strcmp(path, "text") == 0) {
		report_print_text(r);
		return option_end_output(0);
	}
	if (report_file_has_json(path)) {
		warnx("will not overwrite the JSON in '%s': -o names the page, "
		      "as in '-o report.html'",
		    path);
		return EX_CANTCREAT;
	}
	out = strcmp(path, "-") == 0 ? stdout : fopen(path, "we");
	if (out == NULL) {
		warn("cannot create '%s'", path);
		return EX_CANTCREAT;
	}
	err = report_write(out, r);
	if ((out == stdout ? fflush(out) : fclose(out)) != 0 || err < 0) {
		warn("cannot write '%s'", path);
		return EX_IOERR;
	}
	return 0;
}

int
cmd_report(int argc, char **argv)
{
	static struct report r;
	const char *faults = NULL, *output = "text";
	int c, status = 0;
	unsigned n;

	optind = 0;
	while ((c = options_next(report_options, NULL, true, argc, argv,
		    NULL)) != OPTIONS_END) {
		switch (c) {
		case OPT_OUTPUT:
			output = optarg;
			break;
		case OPT_FAULTS:
			faults = optarg;
			break;
		case OPT_HELP:
			report_usage(stdout);
			return 0;
		default:
			return EX_USAGE;
		}
	}
	if (optind == argc) {
		warnx("report requires at least one result; add -o FILE for a "
		      "page");
		return EX_USAGE;
	}
	if (strcmp(output, "json") == 0) {
		warnx("a report is text or a page; for a page named 'json', "
		      "write '-o ./json'");
		return EX_USAGE;
	}
	for (; optind < argc && status == 0; optind++)
		status = read_results(argv[optind], &r);
	if (status == 0 && faults != NULL)
		status = read_values(faults, "fault", &r, add_fault);
	if (status == 0 && r.run_count == 0) {
		warnx("the files contain no results");
		status = EX_DATAERR;
	}
	if (status == 0)
		status = write_report(&r, output);
	for (n = 0; n < r.run_count; n++)
		json_decref(r.run[n].json);
	for (n = 0; n < r.fault_count; n++)
		json_decref(r.fault[n]);
	return status;
}

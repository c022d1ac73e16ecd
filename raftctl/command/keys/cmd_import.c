/*
 * cmd_import.c - import: load keys and values from an export or from another
 * key-value store.
 *
 * key_reader.c reads the keys, and import_queue.c stores them.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/keys/bulk/import_queue.h"
#include "raftctl/command/keys/bulk/prune_keys.h"
#include "raftctl/command/keys/commands.h"
#include "raftctl/lib/program/input/key_reader.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/job_keys.h"
#include "raftctl/lib/records/registry.h"

const struct program_option cmd_import_options[] = {
    {"prune", 0, "PREFIX", "delete the keys with PREFIX that the input lacks"},
    {"prune-all", 0, NULL, "delete all keys that the input lacks"},
    {"skip-leased", 0, NULL, "skip keys that had a lease or a time to live"},
    {"permanent", 0, NULL, "store keys that had a lease without expiry"},
    {"dry-run", 'n', NULL, "check the input and show the changes; make none"},
    {"changes", 0, NULL, "print a record per added, changed or deleted key"},
    {0},
};
enum {
	IMPORT_PRUNE,
	IMPORT_PRUNE_ALL,
	IMPORT_SKIP_LEASED,
	IMPORT_PERMANENT,
	IMPORT_DRY_RUN,
	IMPORT_CHANGES
};

struct import {
	struct import_changes changes;
	struct import_queue queue;
	struct cli *cli;
	struct key_reader reader;
	int status; /* of the queue */
	uint64_t skipped, leased;
	uint64_t reserved; /* skipped keys that are not the cluster's own */
	struct {	   /* jobs whose claim or delay was skipped */
		uint64_t count;
		char queue[JOB_NAME_MAX + 1]; /* of the first one */
		bool has_other_queue;
	} jobs;
	bool is_offline; /* a dry run without a server checks only the input */
	struct wire_error
	    outage; /* why no server was found; WIRE_OK: no error */
	struct prune prune;
	const char *name;
	int fd;
	bool has_input; /* at least one byte was read */
};

static void
count_skipped_job(struct import *im, struct mp_span key)
{
	char queue[sizeof(im->jobs.queue)];
	struct job_name name;
	enum job_part part;

	if (!job_key_read(key, &name, &part) || part != JOB_PART_TAKEN)
		return;
	wire_copy_text(queue, sizeof(queue), name.queue.p + JOBS_PREFIX_LEN,
	    name.queue.len - JOBS_PREFIX_LEN - 1);
	if (im->jobs.count++ == 0)
		memcpy(im->jobs.queue, queue, sizeof(queue));
	im->jobs.has_other_queue |= strcmp(im->jobs.queue, queue) != 0;
}

/* Count a key, and return true if the command must store it. */
static bool
accept_key(struct import *im, const struct input_key *k)
{
	/* An export of raftsnap contains the group registry.  Its records could
	 * overwrite those of existing groups, or register missing groups. */
	if (registry_is_ours(k->key)) {
		im->skipped++;
		im->reserved += registry_is_user_key(k->key);
		return false;
	}
	prune_keep(&im->prune, k->key);
	im->leased += k->had_lease;
	if (k->is_skipped) {
		count_skipped_job(im, k->key);
		return false;
	}
	im->queue.keys += im->is_offline;
	return !im->is_offline;
}

static int
queue_key_cb(struct input_key *k, json_t *object, void *ctx)
{
	struct import *im = ctx;

	(void)object;
	if (im->status < 0 && accept_key(im, k))
		im->status = import_queue_add(im->cli, &im->queue, k);
	return im->status < 0 ? 0 : -ECANCELED;
}

static int
fail_input(struct cli *cli, const struct import *im, int error, const char *why)
{
	if (error == -EMSGSIZE)
		return cli_fail(cli, WIRE_TOO_LARGE, "%s", why);
	if (error == -EBADMSG)
		return cli_fail(cli, WIRE_DATA, "%s%s",
		    im->prune.prefix != NULL ? "nothing was deleted: " : "",
		    why);
	if (error == -ENOMEM)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	errno = -error;
	return cli_fail_file(cli, CLI_EXIT_IO, "read", im->name);
}

static int
import_keys(struct cli *cli, struct import *im)
{
	struct errtext et = {""};
	const int error = key_reader_run(&im->reader, &et);
	int status = im->status, last;

	/* An error in a full batch comes before one in the later input. */
	if (status < 0 && (error < 0 || im->reserved > 0))
		status = import_queue_store_full(cli, &im->queue);
	if (status < 0 && error < 0)
		status = fail_input(cli, im, error, et.text);
	else if (status < 0 && im->reserved > 0)
		status = cli_fail(cli, WIRE_DATA,
		    "%llu keys were not imported, because the "
		    "prefix " REGISTRY_OURS
		    " is reserved: rename them, or remove them from the input",
		    (unsigned long long)im->reserved);
	/* After an error, still store the valid objects that came before it. */
	last = import_queue_flush(cli, &im->queue);
	return status < 0 ? last : status;
}

/* Delete the keys that the input lacks, but only if the input is complete. */
static int
prune_missing_keys(struct cli *cli, struct import *im)
{
	if (im->prune.kept_count == 0)
		return cli_fail(cli, WIRE_DATA,
		    "nothing was deleted: '%.80s' contains no key%s%.80s%s",
		    im->name,
		    im->prune.prefix[0] != '\0' ? " that begins with '" : "",
		    im->prune.prefix, im->prune.prefix[0] != '\0' ? "'" : "");
	if (im->reader.expects_more)
		return cli_fail(cli, WIRE_DATA,
		    "nothing was deleted: '%.80s' is truncated: its last "
		    "object has \"last\": false; if you have filtered an "
		    "export, "
		    "make an array of it with 'jq -s'",
		    im->name);
	if (!im->reader.has_end)
		return cli_fail(cli, WIRE_DATA,
		    "nothing was deleted: '%.100s' has no end mark, so it "
		    "could be "
		    "truncated: use 'raftctl export', or put the objects into "
		    "a "
		    "JSON array",
		    im->name);
	return prune_run(cli, &im->prune);
}

static void
print_notes(const struct import *im, int status)
{
	if (im->skipped > im->reserved)
		fprintf(stderr,
		    "raftctl: %llu keys that begin with " REGISTRY_OURS
		    " were skipped: they describe the groups, users and other "
		    "settings of the exported cluster\n",
		    (unsigned long long)(im->skipped - im->reserved));
	if (status < 0 && im->is_offline && im->outage.status == WIRE_OK)
		fprintf(stderr,
		    "raftctl: no server given: only the input was checked\n");
	if (status >= 0 && im->prune.deleted > 0 && !im->changes.dry_run)
		fprintf(stderr,
		    "raftctl: %llu keys were deleted before the error\n",
		    (unsigned long long)im->prune.deleted);
}

/* Print the warnings that the JSON record cannot express. */
static void
print_warnings(const struct import *im)
{
	char text[WIRE_ERROR_TEXT_MAX];

	if (im->outage.status != WIRE_OK)
		fprintf(stderr, "raftctl: only the input was checked: %s\n",
		    wire_error_text(&im->outage, text));
	key_reader_warn(&im->reader, "raftctl");
	/* This is no error, because an export of no keys is empty, too. */
	if (!im->has_input)
		output_message("'%.100s' is empty, so nothing was imported: "
			       "check the command that has written it",
		    im->name);
}

static void
warn_of_delays(struct cli *cli, const struct import *im)
{
	if (im->jobs.count == 0)
		return;
	output_message(
	    "%llu jobs were delayed or running, and keep their "
	    "delays: to start them now, run 'raftctl%s%s job retry --delayed "
	    "%s'%s",
	    (unsigned long long)im->jobs.count,
	    cli->group != NULL ? " -g " : "",
	    cli->group != NULL ? cli->group : "",
	    im->jobs.has_other_queue ? "QUEUE" : im->jobs.queue,
	    im->jobs.has_other_queue ? " for each queue" : "");
}

static int
parse_import_option(struct cli *cli, int option, struct import *im)
{
	switch (option) {
	case IMPORT_SKIP_LEASED:
		im->reader.skips_leased = true;
		return -1;
	case IMPORT_PERMANENT:
		im->reader.makes_permanent = true;
		return -1;
	case IMPORT_DRY_RUN:
		im->changes.dry_run = true;
		return -1;
	case IMPORT_CHANGES:
		im->changes.prints_records = true;
		return -1;
	}
	if (im->prune.prefix != NULL)
		return cli_usage(cli, "give --prune or --prune-all only once");
	if (option == IMPORT_PRUNE && optarg[0] == '\0')
		return cli_usage(
		    cli, "an empty prefix matches all keys: use --prune-all");
	im->prune.prefix = option == IMPORT_PRUNE ? optarg : "";
	return -1;
}

static ssize_t
read_input_cb(void *buf, size_t len, void *ctx)
{
	struct import *im = ctx;
	ssize_t n;

	im->status = import_queue_await_input(im->cli, &im->queue, im->fd);
	if (im->status >= 0)
		return -ECANCELED;
	n = jsonreader_from_fd(buf, len, &im->fd);
	im->has_input |= n > 0;
	if (n > 0)
		meter_add((uint64_t)n);
	return n;
}

static int
import_file(struct cli *cli, struct import *im, int fd)
{
	struct stat st;
	int status;

	im->fd = fd;
	im->reader.name = im->name;
	im->reader.fill = read_input_cb;
	im->reader.cb = queue_key_cb;
	im->reader.ctx = im;
	if (cli->progress != NULL || !isatty(fd))
		meter_begin("import", fstat(fd, &st) == 0 && S_ISREG(st.st_mode)
					  ? (uint64_t)st.st_size
					  : 0);
	status = import_keys(cli, im);
	if (status < 0)
		meter_end();
	import_queue_release(&im->queue);
	return status;
}

static void
print_summary(struct cli *cli, const struct import *im)
{
	const uint64_t *count = im->changes.count;
	uint64_t rev = im->prune.rev != 0 ? im->prune.rev : im->queue.rev;

	cli_print_record(cli,
	    json_pack("{s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "keys",
		(json_int_t)im->queue.keys, "skipped", (json_int_t)im->skipped,
		"rev", (json_int_t)(im->changes.dry_run ? 0 : rev), "group",
		(json_int_t)cli_group(cli), "leased", (json_int_t)im->leased,
		"deleted", (json_int_t)im->prune.deleted, "added",
		(json_int_t)count[IMPORT_ADD], "changed",
		(json_int_t)count[IMPORT_CHANGE], "unchanged",
		(json_int_t)count[IMPORT_KEEP]),
	    NULL);
}

/*
 * Return true for a dry run that has no cluster, and needs none for its output.
 * Set im->outage if the cluster is out of reach or has no leader.
 */
static bool
checks_only_input(struct cli *cli, struct import *im)
{
	struct client_answer a;
	struct mp_buf b = {0};

	if (!im->changes.dry_run || im->changes.prints_records)
		return false;
	if (cli->endpoints == NULL || cli->endpoints[0] == '\0')
		return true;
	if (im->prune.prefix != NULL)
		return false;
	/* This query needs a leader, but no right. */
	mp_put_array(&b, 2);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 0);
	(void)cli_try_call(cli, "alarm.list", &b, CLIENT_READ, UINT32_MAX, &a);
	if (wire_status_info(a.status)->exit ==
	    wire_status_info(WIRE_UNREACHABLE)->exit)
		im->outage = a.error;
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return im->outage.status != WIRE_OK;
}

int
cmd_import(struct cli *cli, int argc, char **argv)
{
	struct import im = {.cli = cli, .status = -1, .name = "-"};
	int option, status, fd = STDIN_FILENO;

	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		if ((status = parse_import_option(cli, option, &im)) >= 0)
			return status;
	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind > 1)
		return cli_usage(cli, "'import' takes at most one file");
	if (im.reader.skips_leased && im.reader.makes_permanent)
		return cli_usage(
		    cli, "--skip-leased and --permanent cannot be combined");
	if (argc > optind)
		im.name = argv[optind];
	if (strcmp(im.name, "-") != 0)
		fd = open(im.name, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return cli_fail_file(cli, CLI_EXIT_INPUT, "open", im.name);
	im.is_offline = checks_only_input(cli, &im);
	im.queue.name = im.name;
	im.queue.changes = im.prune.changes = &im.changes;
	import_changes_begin(cli, &im.changes);
	status = import_file(cli, &im, fd);
	if (fd != STDIN_FILENO)
		(void)close(fd);
	if (status < 0 && im.prune.prefix != NULL)
		status = prune_missing_keys(cli, &im);
	prune_release(&im.prune);
	import_changes_end(&im.changes);
	if (status < 0)
		print_warnings(&im);
	if (cli->format != OUTPUT_JSON)
		print_notes(&im, status);
	if (status >= 0)
		return status;
	warn_of_delays(cli, &im);
	if (cli_wants_record(cli) && !im.changes.prints_records)
		print_summary(cli, &im);
	return 0;
}

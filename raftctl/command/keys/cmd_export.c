/*
 * cmd_export.c - export: print keys and values in the format of `import`.
 *
 * Each record has the field "last", which is true only in the last record.
 * `import` uses this field to detect an export that was cut off.  An export
 * that fails ends with a record that has the field "failed".
 */
#include <getopt.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/keys/bulk/list_pages.h"
#include "raftctl/command/keys/commands.h"
#include "raftctl/command/keys/lease_times.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/records/registry.h"

const struct program_option cmd_export_options[] = {
    {"rev", 0, "REV", "export the keys as of this revision"},
    {0},
};

struct export
{
	/* newest record, which may be the last; or NULL */
	struct jsonwriter *held;
	struct lease_times leases;
	bool is_past;	 /* --rev */
	uint64_t denied; /* keys whose lease the client may not see */
};

static void
print_held_record(struct export *x, bool is_last)
{
	if (x->held == NULL)
		return;
	jsonwriter_bool(x->held, "last", is_last);
	output_end_line(x->held);
	x->held = NULL;
}

/*
 * Mark the last record, because "last": false does not reveal a failure in an
 * array.  Without any record, print only the mark: an empty export is valid.
 */
static void
mark_failure(struct export *x)
{
	if (x->held == NULL)
		x->held = output_begin_line(OUTPUT_AUTO);
	jsonwriter_bool(x->held, "failed", true);
}

/*
 * Find the lease of a record, and set *ms to its remaining time, unless that
 * is unknown.  A lease that has ended since the revision of the export may
 * have expired, but a put may also have given the key a new one.
 */
static int
read_remaining(struct cli *cli, struct export *x, struct mp_span key,
    uint64_t *lease, int64_t *ms)
{
	struct wire_error error;
	struct key_time t;
	enum wire_status st = lease_times_take(&x->leases, *lease, &t);

	if (st == WIRE_ABSENT) {
		cli_restart_timeout(cli);
		st = key_time_read(cli, key, &t, &error);
	}
	x->denied += st == WIRE_DENIED;
	if (st == WIRE_OK && t.lease != 0) {
		*lease = t.lease;
		*ms = (int64_t)t.remaining_ms;
	} else if (st == WIRE_ABSENT && !x->is_past) {
		*ms = 0;
	} else if (st != WIRE_OK && st != WIRE_ABSENT && st != WIRE_DENIED) {
		return cli_error(cli, &error);
	}
	return -1;
}

/* Write the lease that read_remaining() has found, if there is one. */
static bool
write_lease_cb(
    struct jsonwriter *w, struct mp_span name, struct mp_cur *value, void *ctx)
{
	const uint64_t *found = ctx;
	uint64_t listed;

	if (!mp_span_eq(name, "lease") || mp_read_u64(value, &listed) < 0)
		return false;
	jsonwriter_id(w, "lease", *found != 0 ? *found : listed);
	return true;
}

static int
export_record(
    struct cli *cli, struct export *x, struct mp_span raw, struct mp_span key)
{
	uint64_t lease = x->leases.tree != NULL ? lease_times_wanted(raw) : 0;
	struct mp_cur c = mp_cur_span(raw);
	int64_t ms = -1;
	const int status =
	    lease != 0 ? read_remaining(cli, x, key, &lease, &ms) : -1;

	if (status >= 0)
		return status;
	meter_add(1);
	print_held_record(x, false);
	x->held = output_begin_line(cli->encoding);
	if (jsonwriter_members(x->held, &c, write_lease_cb, &lease) < 0)
		return pages_fail(cli);
	if (ms < 0)
		jsonwriter_null(x->held, "remaining_ms");
	else
		jsonwriter_i64(x->held, "remaining_ms", ms);
	return output_ok() ? -1 : 0;
}

/* Export all pages.  With `only_users`, omit the cluster's own records. */
static int
export_pages(
    struct cli *cli, struct export *x, struct pages *p, bool only_users)
{
	struct mp_cur records;
	struct mp_span raw, key;
	uint32_t count = 0;
	int status = -1, any;

	while (status < 0 && p->more) {
		cli_restart_timeout(cli);
		status = pages_next(cli, p, &records, &count);
		if (status < 0)
			status =
			    lease_times_read(cli, &x->leases, records, count);
		for (uint32_t i = 0; status < 0 && i < count; i++) {
			any = pages_next_record(p, &records, &raw, &key);
			if (any < 0)
				status = pages_fail(cli);
			else if (any > 0 &&
				 (!only_users || registry_is_user_key(key)))
				status = export_record(cli, x, raw, key);
		}
	}
	return status;
}

/* Export the keys of users that a list omits, because of their prefix. */
static int
export_reserved_keys(struct cli *cli, struct export *x, uint64_t rev)
{
	struct pages p;
	int status;

	pages_init(&p, REGISTRY_OURS);
	p.rev = rev;
	status = export_pages(cli, x, &p, true);
	pages_release(&p);
	return status;
}

/* Return false if the data could mix with the progress line on a terminal. */
static bool
shows_progress(const struct cli *cli)
{
	struct stat st;

	return cli->progress != NULL ||
	       (fstat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode));
}

int
cmd_export(struct cli *cli, int argc, char **argv)
{
	struct export x = {.held = NULL};
	struct pages p;
	int option, status;

	pages_init(&p, "");
	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		if (units_u64(optarg, &p.rev) < 0 || p.rev == 0)
			return cli_usage(
			    cli, "--rev must be a revision, not '%s'", optarg);
	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind > 1)
		return cli_usage(cli, "'export' takes at most one prefix");
	if (cli->encoding == OUTPUT_HEX)
		return cli_usage(cli, "'export' cannot use --encoding hex, "
				      "because 'import' does not read it");
	if (argc > optind)
		p.prefix = argv[optind];
	x.is_past = p.rev != 0;
	output_read_ahead();
	if (shows_progress(cli))
		meter_begin_count("export", "keys", 0);
	status = export_pages(cli, &x, &p, false);
	if (status < 0 && pages_omit_cluster_records(&p))
		status = export_reserved_keys(cli, &x, p.rev);
	if (status < 0)
		meter_end();
	else if (status != 0)
		mark_failure(&x);
	print_held_record(&x, status < 0);
	if (status < 0 && x.denied > 0)
		output_message(
		    "%llu keys lack their remaining time, because you "
		    "may not write all keys of their leases: an import will "
		    "need --skip-leased or --permanent",
		    (unsigned long long)x.denied);
	lease_times_release(&x.leases);
	pages_release(&p);
	return status < 0 ? 0 : status;
}

/*
 * cmd_recover.c - recover plan: plan a new cluster after the loss of a
 * majority.  The command changes nothing.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/recover/commands.h"
#include "raftctl/command/recover/recover_compare.h"
#include "raftctl/command/recover/recover_servers.h"
#include "raftctl/command/recover/recover_text.h"

const struct program_option cmd_recover_options[] = {
    {"all", 'a', NULL, "plan for all groups of the given servers"},
    {0},
};

/* Fail if a repair can restore entries that the plan treats as lost. */
static int
check_repairs(struct cli *cli, const struct recovery *r)
{
	const uint64_t to = recovery_repairable_index(r);

	if (to == 0)
		return 0;
	recover_print_repairs(cli, r);
	return cli_fail(cli, WIRE_CONDITION,
	    "the commands above restore log entries up to index %llu: run "
	    "them and 'recover plan' again, or use this plan to give the "
	    "entries up",
	    ULL(to));
}

/* Warn of a loss that a script would not find in the key `lost`. */
static void
warn_of_donor(const struct cli *cli, const struct survivor *d)
{
	if (survivor_lacks_records(d))
		cli_warn(cli,
		    "server %llu lacks old records, which the new cluster "
		    "cannot return; the plan lists their entries, and other "
		    "members stay learners: see raftkit-recover(5)",
		    ULL(d->id));
	else if (d->is_incomplete)
		cli_warn(cli,
		    "server %llu has all records, but lacks old files that a "
		    "new replica needs: wait until 'raftwal check' passes "
		    "before you recover the other servers",
		    ULL(d->id));
}

static int
print_plan(struct cli *cli, const struct recovery *r)
{
	json_t *plan = recovery_plan(r);

	if (plan == NULL)
		return cli_fail(
		    cli, WIRE_BUG, "the system provides no random numbers");
	if (cli->format == OUTPUT_TEXT)
		recover_print_text(r, plan);
	else
		cli_print_record(cli, json_incref(plan), NULL);
	json_decref(plan);
	(void)fflush(stdout);
	warn_of_donor(cli, r->donor);
	return check_repairs(cli, r);
}

static int
plan_group(struct cli *cli, char **where, unsigned count)
{
	struct recovery r = {.count = count};
	int status;

	for (unsigned i = 0; i < count; i++)
		r.s[i].where = where[i];
	read_survivors(cli, r.s, r.count);
	recovery_decide(&r);
	if (r.verdict == RECOVERY_BLOCKED)
		recover_print_repairs(cli, &r);
	if (r.verdict == RECOVERY_POSSIBLE)
		status = print_plan(cli, &r);
	else
		status = cli_fail(cli,
		    r.verdict == RECOVERY_MIXED ? WIRE_DATA : WIRE_CONDITION,
		    "%s", r.refusal);
	survivor_release_all(r.s, r.count);
	return status;
}

int
cmd_recover(struct cli *cli, int argc, char **argv)
{
	bool has_all = false;
	int option, status;

	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		has_all = true;
	if (option == CLI_EXIT)
		return cli->status;
	status = cli_check_operands(cli, argc, argv);
	if (status >= 0)
		return status;
	argc -= optind;
	argv += optind;
	if (argc < 1 || strcmp(argv[0], "plan") != 0)
		return cli_usage(
		    cli, "'recover' requires the subcommand 'plan'");
	if (argc < 2 || argc - 1 > SURVIVORS_MAX)
		return cli_usage(cli,
		    "'recover plan' takes 1 to %d directories or addresses",
		    SURVIVORS_MAX);
	return has_all ? recover_plan_servers(cli, argv + 1, (unsigned)argc - 1)
		       : plan_group(cli, argv + 1, (unsigned)argc - 1);
}

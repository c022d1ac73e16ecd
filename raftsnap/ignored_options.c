/*
 * ignored_options.c - warn of options that a command does not use.
 */
#include "raftsnap/ignored_options.h"

#include <stdio.h>
#include <string.h>

#include "raftsnap/base/option_values.h"
#include "raftsnap/bucket/s3.h"
#include "raftsnap/state/open_snapshot.h"

static bool
is_command(const char *name)
{
	return strcmp(snaptool.command, name) == 0;
}

static void
warn_if(bool is_ignored, const char *option, const char *why)
{
	if (is_ignored)
		fprintf(stderr, "raftsnap: warning: ignoring %s: %s\n", option,
		    why);
}

/* Return true if the command reads the current state of a server. */
static bool
reads_current_state(int argc, char **argv)
{
	if (is_command("diff") && argc > 0 && snaptool_is_dir(argv[argc - 1]))
		return true;
	if (snaptool_has_source())
		return snaptool.at.kind == MOMENT_NOW;
	return argc == 0 || (is_command("save") && argc == 1) ||
	       snaptool_is_dir(argv[0]);
}

static void
check_restore_options(void)
{
	static const char why[] = "it is only for 'restore'";

	warn_if(snaptool.member[0] != NULL, "--member", why);
	warn_if(snaptool.id != NULL, "--id", why);
	warn_if(snaptool.cluster != NULL, "--cluster", why);
	warn_if(snaptool.start_ms != 0, "--start", why);
	warn_if(snaptool.advance != ADVANCE_BY_TIME, "--advance", why);
}

void
warn_of_ignored_options(int argc, char **argv)
{
	const bool uploads = (is_command("save") || is_command("import")) &&
			     argc > 0 && s3_is(argv[argc - 1]);

	if (!is_command("restore"))
		check_restore_options();
	warn_if(snaptool.all && !is_command("save"), snaptool_all_option(),
	    "it is only for 'save'");
	warn_if(
	    snaptool.partial && !is_command("verify") && !is_command("restore"),
	    "--partial", "it is only for 'verify' and 'restore'");
	warn_if(snaptool.secrets && !is_command("export") && !is_command("ls"),
	    "--secrets", "it is only for 'export' and 'ls'");
	warn_if(snaptool.skip_leased && !is_command("import"), "--skip-leased",
	    "it is only for 'import'");
	warn_if(snaptool.permanent && !is_command("import"), "--permanent",
	    "it is only for 'import'");
	warn_if(snaptool.zero && (!is_command("ls") || snaptool.json), "--zero",
	    "it is only for 'ls' without --json");
	warn_if(snaptool.json && is_command("cat"), "--json",
	    "'cat' prints only the value; use 'ls' for the record");
	warn_if(snaptool.part_len != 0 && !uploads, "--part-size",
	    "the command writes to no bucket");
	warn_if(snaptool.newest && !reads_current_state(argc, argv), "--newest",
	    "it needs a server, or a data directory without --at");
	warn_if(snaptool_has_source() && is_command("import"),
	    snaptool.dir != NULL ? "--dir" : "--endpoints",
	    "'import' only writes a file; to change a cluster, use 'raftctl "
	    "import'");
}

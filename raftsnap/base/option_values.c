/*
 * option_values.c - the values of the options, which snaptool.c sets.
 */
#include "raftsnap/base/option_values.h"

#include <stddef.h>

struct tool_options snaptool;

bool
snaptool_has_source(void)
{
	return snaptool.dir != NULL || snaptool.server != NULL;
}

const char *
snaptool_all_option(void)
{
	return snaptool.no_streams ? "--no-streams"
	       : snaptool.streams  ? "--streams"
				   : "--all";
}

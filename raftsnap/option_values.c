/*
 * option_values.c - the values of the options, which snaptool.c sets.
 */
#include "raftsnap/snaptool.h"

struct tool_options snaptool;

bool
snaptool_has_source(void)
{
	return snaptool.dir != NULL || snaptool.server != NULL;
}

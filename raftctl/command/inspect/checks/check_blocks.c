/*
 * check_blocks.c - name the clients that are shut out, for `doctor`.
 */
#include "raftctl/command/inspect/checks/check_blocks.h"

#include "raftctl/lib/base/text/jsontext.h"

void
check_blocks(struct cli *cli, struct findings *f)
{
	struct wire_error e;
	json_t *result = call_for_json(cli, "clients.blocks", &e), *row;
	const char *client;
	size_t i;

	json_array_foreach(json_object_get(result, "blocks"), i, row)
	{
		client = json_string_value(json_object_get(row, "client"));
		add_finding(f, "block", true,
		    "the client '%s' is blocked for another %llu s: see "
		    "'raftctl block --list'",
		    client != NULL ? client : "?",
		    (unsigned long long)(jsontext_u64(row, "left_ms") + 999) /
			1000);
	}
	json_decref(result);
}

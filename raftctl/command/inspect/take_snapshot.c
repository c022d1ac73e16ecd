/*
 * take_snapshot.c - take a snapshot, for `snapshot` and `compact`.
 */
#include "raftctl/command/inspect/take_snapshot.h"

#include "raftctl/cli/cli.h"

static const struct output_column columns[] = {
    {"ID", "id"},
    {"INDEX", "index"},
    {"TERM", "term"},
    {"BYTES", "bytes"},
    {"FIRST", "first"},
    {"FILE", "file"},
    {0},
};

int
take_snapshot(struct cli *cli, const char *method)
{
	int status;
	json_t *j;

	j = cli_call_object(cli, method, &status);
	if (j == NULL)
		return status;
	cli_print_record(cli, j, columns);
	return 0;
}

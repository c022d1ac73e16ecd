/*
 * take_snapshot.c - take a snapshot, for `snapshot` and `compact`.
 */
#include "raftctl/command/compact/take_snapshot.h"

#include "raftctl/cli/cli.h"
#include "raftctl/lib/client/tasks/await_snapshot.h"
#include "raftctl/lib/program/output/progress_meter.h"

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
	const struct snapshot_call call = {.method = method,
	    .idle_ms = cli_limit_ms(cli),
	    .progress_cb = meter_add};
	struct client_answer a;
	json_t *j;

	cli->is_about_server = true;
	if (cli_connect(cli, &a) != WIRE_OK)
		return cli_error(cli, &a.error);
	meter_begin(method, 0);
	if (await_snapshot(cli->sync, &call, &a) == WIRE_OK)
		meter_end();
	meter_hide();
	if (cli->explain)
		cli_print_times(cli, method, a.endpoint);
	j = output_json(mp_span(a.result.data, a.result.len), cli->encoding);
	mp_buf_release(&a.result);
	if (!json_is_object(j)) {
		json_decref(j);
		return a.status != WIRE_OK
			   ? cli_error(cli, &a.error)
			   : cli_fail(cli, WIRE_PROTOCOL_ERROR,
				 "the response to '%s' is not a map", method);
	}
	cli_print_record(cli, j, columns);
	return 0;
}

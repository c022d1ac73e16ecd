/*
 * cmd_run.c - loadgen run.
 */
#include <err.h>
#include <sysexits.h>

#include "loadgen/keyspace.h"
#include "loadgen/loadgen_commands.h"
#include "loadgen/measure.h"
#include "loadgen/summary.h"
#include "raftctl/lib/client/servers/settings.h"

static volatile int stop;

static void
run_stop_cb(int sig)
{
	stop = sig;
}

int
cmd_run(int argc, char **argv)
{
	struct run_options o;
	const struct measure m = {.opt = &o, .stop = &stop};
	struct errtext et;
	json_t *result;
	int status, printed = 0, cleaned;

	if (settings_read(&et) < 0) {
		warnx("%s", et.text);
		return EX_CONFIG;
	}
	status = run_options_parse(argc, argv, &o);
	if (status >= 0)
		return status;
	measure_catch_signals(run_stop_cb);
	if (o.is_fresh)
		measure_catch_hangup(run_stop_cb);
	run_options_warn_connections(&o);
	status = keyspace_begin(&o);
	if (status != 0)
		return status;
	result = measure(&m, &status);
	if (result != NULL)
		printed = summary_output(result, &o);
	json_decref(result);
	cleaned = keyspace_end(&o);
	return status != 0 ? status : printed != 0 ? printed : cleaned;
}

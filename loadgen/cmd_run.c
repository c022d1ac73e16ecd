/*
 * cmd_run.c - loadgen run.
 */
#include <err.h>
#include <sysexits.h>
#include <unistd.h>

#include "loadgen/loadgen_commands.h"
#include "loadgen/measure.h"
#include "loadgen/option.h"
#include "loadgen/summary.h"
#include "raftctl/lib/client/settings.h"

static volatile int stop;

static void
run_stop_cb(int sig)
{
	stop = sig;
}

/* Print the result and free it. */
static int
print_run(json_t *j, const struct run_options *o)
{
	enum run_output output = o->output;
	int failed;

	if (output == RUN_OUTPUT_AUTO)
		output =
		    isatty(STDOUT_FILENO) ? RUN_OUTPUT_TEXT : RUN_OUTPUT_JSON;
	if (output != RUN_OUTPUT_TEXT && o->progress == RUN_TEXT)
		summary_warn_overload(j);
	if (output == RUN_OUTPUT_TEXT)
		failed = summary_print(j, stdout);
	else if ((failed = json_dumpf(
		      j, stdout, JSON_COMPACT | JSON_REAL_PRECISION(7))) == 0)
		(void)putchar('\n');
	json_decref(j);
	return option_end_output(failed);
}

int
cmd_run(int argc, char **argv)
{
	struct run_options o;
	const struct measure m = {.opt = &o, .stop = &stop};
	struct errtext et;
	json_t *result;
	int status, printed;

	if (settings_read(&et) < 0) {
		warnx("%s", et.text);
		return EX_CONFIG;
	}
	status = run_options_parse(argc, argv, &o);
	if (status >= 0)
		return status;
	measure_catch_signals(run_stop_cb);
	result = measure(&m, &status);
	if (result == NULL)
		return status;
	if (run_options_fill_stdout(&o)) {
		json_decref(result);
		return status;
	}
	printed = print_run(result, &o);
	return status != 0 ? status : printed;
}

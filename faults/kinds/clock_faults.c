/*
 * clock_faults.c - run a server with wrong clocks.
 *
 * The server is restarted with faults-clock.so preloaded.  The file DIR/N.env
 * contains the necessary environment variables.  Until the fault ends,
 * raftlab(1) sets these variables whenever it starts the server.
 */
#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/kinds/fault.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/program_files.h"

#define SHIM "faults-clock.so"
#define OFFSET_MAX_MS (10ull * 365 * 24 * 3600 * 1000)
#define END_MAX_MS 10000

/* Parse an offset such as "+1h" or "-5m". */
static bool
parse_offset(const char *word, int64_t *ns)
{
	uint64_t ms;

	if ((*word != '+' && *word != '-') ||
	    units_duration_ms(word + 1, &ms) < 0 || ms > OFFSET_MAX_MS)
		return false;
	*ns = (int64_t)ms * 1000000;
	*ns = *word == '-' ? -*ns : *ns;
	return true;
}

/* Parse a drift such as "+10%" or "-0.5%". */
static bool
parse_rate(const char *word, int64_t *ppm)
{
	char *end;
	double v;

	if ((*word != '+' && *word != '-') ||
	    ((word[1] < '0' || word[1] > '9') && word[1] != '.'))
		return false;
	v = strtod(word, &end);
	if (strcmp(end, "%") != 0 || !(v >= -50 && v <= 100))
		return false;
	*ppm = (int64_t)(v * 10000 + (v < 0 ? -0.5 : 0.5));
	return true;
}

int
clock_parse(const struct lab *lab, struct fault *f, int argc,
    char *const argv[], struct errtext *et)
{
	int64_t offset = 0, rate = 0;
	int ret;

	if ((ret = parse_count(f, argc, 2, 3, et)) < 0)
		return ret;
	for (int i = 1; i < argc; i++)
		if (!parse_offset(argv[i], &offset) &&
		    !parse_rate(argv[i], &rate))
			return errtext(et, -EINVAL,
			    "'%s' is neither a clock offset such as +1h nor a "
			    "clock drift from -50%% to +100%%",
			    argv[i]);
	ret = links_server(lab->count, argv[0], &f->server, et);
	(void)snprintf(f->mechanism, sizeof(f->mechanism), "preload");
	(void)snprintf(f->detail, sizeof(f->detail), "%.16s %.32s%s%.32s",
	    argv[0], argv[1], argc == 3 ? " " : "", argc == 3 ? argv[2] : "");
	(void)snprintf(
	    f->word, sizeof(f->word), "%" PRId64 ",%" PRId64, offset, rate);
	return ret;
}

bool
clock_usable(void)
{
	char path[PATH_MAX];

	return self_library(SHIM, path);
}

static void
env_path(const struct lab *lab, const struct fault *f, char path[PATH_MAX])
{
	if (snprintf(path, PATH_MAX, "%s/%u.env", lab->dir, f->server) >=
	    PATH_MAX)
		path[0] = '\0';
}

/* Send SIGTERM, so that the server can transfer its leadership. */
static void
end_server(pid_t pid, uint64_t start)
{
	(void)kill(pid, SIGTERM);
	if (proc_wait_gone(pid, start, END_MAX_MS) < 0) {
		(void)kill(pid, SIGKILL);
		(void)proc_wait_gone(pid, start, END_MAX_MS);
	}
}

/*
 * Write the environment variables that preload the library.  The loader splits
 * LD_PRELOAD at spaces and colons, but LD_LIBRARY_PATH only at colons.  If the
 * path of the library contains a space, write the directory to LD_LIBRARY_PATH
 * and only the file name to LD_PRELOAD.
 */
static int
print_env(FILE *to, const char *shim, const char *word)
{
	const char *others = getenv("LD_LIBRARY_PATH");
	int dir_len = (int)(strrchr(shim, '/') - shim);

	if (strchr(shim, ' ') == NULL)
		return fprintf(
		    to, "LD_PRELOAD=%s\nFAULTS_CLOCK=%s\n", shim, word);
	return fprintf(to,
	    "LD_LIBRARY_PATH=%.*s%s%s\nLD_PRELOAD=%s\nFAULTS_CLOCK=%s\n",
	    dir_len, shim, others != NULL ? ":" : "",
	    others != NULL ? others : "", SHIM, word);
}

int
clock_apply(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	char shim[PATH_MAX], path[PATH_MAX];
	int ret;
	FILE *to;

	if (!self_library(SHIM, shim))
		return errtext(et, -ENOTSUP, "cannot find lib/raftkit/" SHIM);
	env_path(&s->lab, f, path);
	/* Write the path to the journal before the file exists, so that the
	 * undo function can remove the file. */
	(void)snprintf(f->undo, sizeof(f->undo), "%s", path);
	if ((ret = journal_put(s, f, et)) < 0)
		return ret;
	to = fopen(path, "we");
	if (to == NULL || print_env(to, shim, f->word) < 0)
		ret = -EIO;
	if (to != NULL && fclose(to) != 0)
		ret = -EIO;
	if (ret < 0)
		return errtext(
		    et, ret, "cannot write '%s': %s", path, strerror(-ret));
	end_server(f->target, f->target_start);
	return raftlab_run(s, "start", f->server, et);
}

int
clock_undo(struct lab_faults *s, struct fault *f, struct errtext *et)
{
	uint64_t start;
	pid_t pid;

	if (f->undo[0] == '\0')
		return 0;
	if (unlink(f->undo) < 0 && errno != ENOENT)
		return errtext(et, -errno, "cannot remove '%s': %s", f->undo,
		    strerror(errno));
	if (f->same_boot && lab_pid(&s->lab, f->server, &pid, &start) == 0)
		end_server(pid, start);
	return start_undo(s, f, et);
}

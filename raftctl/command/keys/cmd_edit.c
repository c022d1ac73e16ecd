/*
 * cmd_edit.c - edit: edit a value in an editor.
 */
#include <errno.h>
#include <getopt.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "raftctl/command/keys/commands.h"
#include "raftctl/lib/program/child.h"

#define EDITED "/raftctl-edit.XXXXXX"

/*
 * Read the value and its revision.  A missing key has an empty value and
 * revision 0.
 */
static int
read_old_value(struct cli *cli, const char *key, struct client_answer *a,
    struct mp_span *value, uint64_t *rev)
{
	struct mp_cur c;
	struct mp_map m;

	if (cli_try_get(cli, key, UINT32_MAX, a) != WIRE_OK)
		return cli_error(cli, &a->error);
	*value = mp_span("", 0);
	*rev = 0;
	c = mp_cur(a->result.data, a->result.len);
	if (mp_peek(&c) == MP_NIL)
		return -1;
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "value", value, SIZE_MAX) < 0 ||
	    mp_get_u64(&m, "mod_rev", rev) < 0)
		return cli_fail(
		    cli, WIRE_PROTOCOL_ERROR, "malformed response to 'get'");
	return -1;
}

static int
write_value_file(struct cli *cli, const char *path, struct mp_span value)
{
	FILE *f = fopen(path, "we");
	bool is_written;

	if (f == NULL)
		return cli_fail_file(cli, CLI_EXIT_IO, "create", path);
	/* Check the result of fwrite(), because a large value bypasses the
	 * buffer.  fclose() reports only errors in writing buffered data. */
	is_written = fwrite(value.p, 1, value.len, f) == value.len;
	if (!is_written) {
		int error = errno;

		(void)fclose(f);
		errno = error;
	} else if (fclose(f) == 0) {
		return -1;
	}
	return cli_fail_file(cli, CLI_EXIT_IO, "write", path);
}

/* Return true if the file exists and its content differs from `value`. */
static bool
file_differs(const char *path, struct mp_span value)
{
	FILE *f = fopen(path, "re");
	char part[4096];
	bool same = true;
	size_t at = 0, n;

	if (f == NULL)
		return errno != ENOENT;
	while (same && (n = fread(part, 1, sizeof(part), f)) > 0) {
		same =
		    n <= value.len - at && memcmp(part, value.p + at, n) == 0;
		at += n;
	}
	same = same && ferror(f) == 0 && at == value.len;
	(void)fclose(f);
	return !same;
}

/*
 * Run the editor on the file.  As in crontab(1), VISUAL and EDITOR may contain
 * arguments, so a shell parses them.  The shell ignores ^C, which is meant for
 * the editor.
 */
static int
run_editor(struct cli *cli, char *path)
{
	char shell[] = "/bin/sh", c[] = "-c";
	char script[] = "trap : INT QUIT; eval \"$RAFT_EDITOR\" '\"$0\"'";
	char *argv[] = {shell, c, script, path, NULL};
	const char *editor = getenv("VISUAL");
	int status;

	if (editor == NULL || editor[0] == '\0')
		editor = getenv("EDITOR");
	if (editor == NULL || editor[0] == '\0')
		return cli_usage(cli, "no editor given: set VISUAL or EDITOR");
	(void)setenv("RAFT_EDITOR", editor, 1);
	status = child_run(&(struct child){.argv = argv,
	    .in = CHILD_SAME,
	    .out = CHILD_SAME,
	    .err = CHILD_SAME});
	if (status == 0)
		return -1;
	if (status < 0)
		return cli_fail(cli, WIRE_BUG, "cannot run '%s': %s", shell,
		    strerror(-status));
	return cli_fail(
	    cli, WIRE_CONDITION, "the editor failed: the value is unchanged");
}

static int
put_new_value(struct cli *cli, const char *key, const struct cli_bytes *value,
    uint64_t rev)
{
	struct client_answer answer;
	struct mp_buf params;
	struct mp_cur c;
	struct mp_map m;
	bool succeeded = false;
	int status;

	/* The time limit excludes the time that the user spent in the
	 * editor. */
	cli_restart_timeout(cli);
	mp_buf_init(&params);
	mp_put_array(&params, 3);
	mp_put_bin(&params, key, strlen(key));
	mp_put_bin(&params, value->p, value->len);
	cli_put_write_options(&params, 1, NULL);
	mp_put_kv_u64(&params, "if_rev", rev);
	if (cli_write(cli, "put", &params, NULL, &answer) != WIRE_OK) {
		status = wire_status_info(answer.status)->exit;
	} else {
		c = mp_cur(answer.result.data, answer.result.len);
		if (mp_read_mapping(&c, &m) == 0)
			(void)mp_get_bool(&m, "succeeded", &succeeded);
		status = succeeded ? 0 : 1;
		if (cli_wants_record(cli))
			cli_print_outcome(cli,
			    mp_span(answer.result.data, answer.result.len));
	}
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}

/*
 * Store the content of the edited file if it has changed.  Set *keep if the
 * file must not be deleted.
 */
static int
store_edited_file(struct cli *cli, const char *key, const char *path,
    struct mp_span before, uint64_t rev, bool *keep)
{
	struct cli_bytes after = {0};
	int status = cli_read_file(cli, path, &after);

	if (status >= 0) {
		/* Keep the file even if it is too long, because it contains the
		 * user's work. */
		*keep = access(path, F_OK) == 0;
		return status;
	}
	if (after.len == before.len &&
	    (after.len == 0 || memcmp(after.p, before.p, after.len) == 0))
		status = 0;
	else
		status = put_new_value(cli, key, &after, rev);
	free(after.owned);
	*keep = status != 0;
	if (status == 1 && !cli_wants_record(cli))
		output_message(
		    "key '%s' was not stored: another client changed "
		    "it while you were editing",
		    key);
	return status;
}

int
cmd_edit(struct cli *cli, int argc, char **argv)
{
	const char *dir = getenv("TMPDIR");
	char path[PATH_MAX];
	struct client_answer answer = {0};
	struct mp_span value;
	bool keep = false;
	uint64_t rev;
	int option = cli_next_option(cli, argc, argv), status, fd;

	if (option == CLI_EXIT)
		return cli->status;
	if (argc - optind != 1)
		return cli_usage(cli, "'edit' takes one key");
	status = read_old_value(cli, argv[optind], &answer, &value, &rev);
	if (status >= 0)
		goto out;
	if (dir == NULL || dir[0] == '\0' ||
	    strlen(dir) > sizeof(path) - sizeof(EDITED))
		dir = "/tmp";
	(void)snprintf(path, sizeof(path), "%s" EDITED, dir);
	fd = mkstemp(path);
	if (fd < 0) {
		status = cli_fail_file(cli, CLI_EXIT_IO, "create", path);
		goto out;
	}
	close(fd);
	status = write_value_file(cli, path, value);
	if (status < 0) {
		status = run_editor(cli, path);
		if (status < 0)
			status = store_edited_file(
			    cli, argv[optind], path, value, rev, &keep);
		else /* the user may have saved before the editor failed */
			keep = file_differs(path, value);
	}
	if (keep)
		output_message("your text was saved in '%s'", path);
	else
		(void)unlink(path);
out:
	mp_buf_release(&answer.result);
	return status;
}

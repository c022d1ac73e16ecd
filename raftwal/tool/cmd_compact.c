/*
 * cmd_compact.c - raftwal compact: delete the log entries that a snapshot
 * covers.  If the server is stopped, raftwal deletes the entries itself, after
 * raftsnap has verified the snapshot.  If the server is running, raftwal asks
 * the server to compact its log.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sysexits.h>
#include <unistd.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/child.h"
#include "raftctl/lib/program/program_files.h"
#include "raftwal/directory/identity.h"
#include "raftwal/open/data_directory.h"
#include "raftwal/repair/compact.h"
#include "raftwal/tool/remote.h"
#include "raftwal/tool/show/print.h"
#include "raftwal/tool/waltool.h"

#define SNAPS_MAX 64

struct snap_name {
	uint64_t term, index;
	char name[96];
};

struct snaps {
	uint32_t group;
	struct snap_name snap[SNAPS_MAX];
	unsigned count;
};

static int
snap_add(void *arg, const char *name)
{
	struct snaps *s = arg;
	struct snap_name n;
	uint32_t group;

	if (s->count == SNAPS_MAX || strlen(name) >= sizeof(n.name) ||
	    !compact_name_read(name, &group, &n.term, &n.index) ||
	    group != s->group)
		return 0;
	memcpy(n.name, name, strlen(name) + 1);
	s->snap[s->count++] = n;
	return 0;
}

static int
newest_first(const void *a, const void *b)
{
	const struct snap_name *x = a, *y = b;

	return x->index < y->index ? 1 : x->index > y->index ? -1 : 0;
}

/*
 * Verify a snapshot with raftsnap.  Log entries may be deleted only if the
 * snapshot that covers them is intact.
 */
static int
verify_snapshot(const struct tool *t, const struct snap_name *s)
{
	char path[4096], raftsnap[PATH_MAX], command[] = "verify";
	char *argv[] = {raftsnap, command, path, NULL};
	struct child c = {.argv = argv,
	    .in = CHILD_SAME,
	    .out = CHILD_NULL,
	    .err = CHILD_SAME};
	int status;
	pid_t pid;

	if ((size_t)snprintf(path, sizeof(path), "%s/snap/%s", t->dir,
		s->name) >= sizeof(path))
		return -ENAMETOOLONG;
	(void)self_program("raftsnap", raftsnap);
	status = child_start(&c, &pid);
	if (status == 0)
		status = child_wait(pid);
	if (status < 0)
		return status;
	return status == 0 ? 0 : -EBADMSG;
}

static int
print_result(const struct tool *t, uint32_t group, const struct snap_name *s,
    const struct compact_result *r)
{
	if (t->output == OUTPUT_JSON)
		return tool_print_json(json_pack(
		    "{s:o,s:I,s:s,s:I,s:I,s:I,s:I,s:b}", "dir",
		    jsontext_string(t->dir), "group", (json_int_t)group,
		    "snapshot", s->name, "index", (json_int_t)s->index, "term",
		    (json_int_t)s->term, "first", (json_int_t)r->first,
		    "segments", (json_int_t)r->segments, "written", t->write));
	printf("%s: group %" PRIu32
	       ", snapshot '%s': the log %s at index %" PRIu64 "; %" PRIu64
	       " segments %s\n",
	    t->dir, group, s->name, t->write ? "begins" : "would begin",
	    r->first, r->segments, t->write ? "deleted" : "can be deleted");
	return ferror(stdout) ? -EPIPE : 0;
}

static int
compact_dir(struct tool *t)
{
	struct snaps s = {.group = data_directory_group(&t->disk)};
	struct wal_options opt = {0};
	struct compact_snapshot snapshot;
	struct compact_result result;
	char path[sizeof(s.snap[0].name) + sizeof("snap/")];
	struct identity id;
	struct errtext et = {""};
	unsigned i = 0;
	int error;

	error = identity_read(&t->disk, &id, &et);
	if (error < 0)
		return tool_finish(t, error, &et);
	opt.server_id = id.id;
	if (getrandom(&opt.nonce, sizeof(opt.nonce), 0) != sizeof(opt.nonce))
		return tool_fail(t, EX_OSERR, "cannot get random numbers");
	error = t->disk.ops->list(t->disk.ctx, "snap", snap_add, &s);
	if (error < 0 && error != -ENOENT)
		return tool_finish(t, error, &et);
	qsort(s.snap, s.count, sizeof(s.snap[0]), newest_first);
	for (error = -ENOENT; i < s.count; i++) {
		error = verify_snapshot(t, &s.snap[i]);
		if (error == 0 || error != -EBADMSG)
			break;
	}
	if (s.count == 0 || error == -EBADMSG)
		return tool_fail(t, EX_NOINPUT,
		    "'%s' has no valid snapshot: the log cannot be truncated",
		    t->dir);
	if (error < 0)
		return tool_fail(t, tool_status(error),
		    "cannot run 'raftsnap verify': %s", strerror(-error));
	(void)snprintf(path, sizeof(path), "snap/%s", s.snap[i].name);
	snapshot = (struct compact_snapshot){
	    s.group, s.snap[i].index, s.snap[i].term, path};
	error = compact_run(&t->disk, &opt, &snapshot, t->write, &result, &et);
	if (error == 0)
		error = print_result(t, s.group, &s.snap[i], &result);
	return tool_finish(t, error, &et);
}

static int
compact_server(struct tool *t)
{
	struct remote *server = NULL;
	struct mp_span result;
	struct mp_cur cur;
	struct errtext et = {""};
	int status = EX_UNAVAILABLE, error;

	error = remote_open(t->server, t->group, &server, &et);
	if (error != 0)
		return tool_fail(t, error, "'%s': %s", t->server, et.text);
	if (!t->write) {
		status = tool_fail(t, EX_USAGE,
		    "--server has no dry run: add --write to truncate the log");
	} else if (remote_compact(server, &result, &status, &et) < 0) {
		status = tool_fail(t, status, "%s", et.text);
	} else if (mp_scan(result.p, result.len) < 0) {
		status =
		    tool_fail(t, EX_PROTOCOL, "invalid response to 'compact'");
	} else {
		struct jsonwriter w = tool_begin_line(t);

		cur = mp_cur_span(result);
		status = 0;
		(void)jsonwriter_members(&w, &cur, NULL, NULL);
		(void)tool_end_line(&w);
	}
	remote_close(server);
	return status;
}

int
run_compact(struct tool *t)
{
	return t->server != NULL ? compact_server(t) : compact_dir(t);
}

/*
 * check_directory.c - check the files of one group in a data directory.
 */
#include "raftwal/tool/replica/check_directory.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "raftwal/archive/index_check.h"
#include "raftwal/open/data_directory.h"
#include "raftwal/repair/directory_info.h"
#include "raftwal/tool/replica/lost_replicas.h"
#include "raftwal/tool/replica/snapshot_list.h"
#include "raftwal/tool/show/print.h"

/* maximum number of attempts to check a directory that a server is using */
#define CHECK_TRIES 5
#define RETRY_NS 100000000L

/* ---- a running server -------------------------------------------------- */

/*
 * Return true if a process has locked the directory.  The log may then contain
 * an unfinished write.
 */
static bool
is_live(const struct tool *t)
{
	char path[4096];
	bool live;
	int fd, n = snprintf(path, sizeof(path), "%s/LOCK", t->dir);

	if (n < 0 || (size_t)n >= sizeof(path))
		return false;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	live = flock(fd, LOCK_SH | LOCK_NB) < 0 && errno == EWOULDBLOCK;
	(void)close(fd);
	return live;
}

bool
check_should_retry(const struct tool *t, int tries)
{
	const struct timespec pause = {.tv_nsec = RETRY_NS};

	if (tries == CHECK_TRIES || !is_live(t))
		return false;
	(void)nanosleep(&pause, NULL);
	return true;
}

/* ---- the log ----------------------------------------------------------- */

static int
report(struct check *c, const struct wal_problem *p, struct entry_range entries)
{
	c->damaged += wal_is_damage(p);
	return c->problem_cb(p, entries, c->ctx);
}

static int
report_cb(const struct wal_problem *p, void *ctx)
{
	return report(ctx, p, (struct entry_range){0, 0});
}

int
check_log(struct check *c)
{
	c->damaged = 0;
	c->error.text[0] = '\0';
	return wal_check(&c->tool->disk, report_cb, c, &c->log, &c->error);
}

/* ---- snapshots --------------------------------------------------------- */

/* Report an invalid snapshot.  It is damage if the server needs it to start. */
static int
report_snapshot(struct check *c, const struct snapshot_list *l,
    const struct snap_file *f, const struct facts *facts)
{
	const struct group_facts *g = directory_info_group(facts, f->group);
	const bool is_needed =
	    g != NULL && g->log.first > 1 &&
	    snapshot_list_find(l, g->log.first - 1, UINT64_MAX) == NULL;
	struct wal_problem p = {.group = f->group,
	    .index = f->index,
	    .term = f->term,
	    .problem = is_needed ? "damaged" : "snapshot"};

	(void)snprintf(p.file, sizeof(p.file), "%.31s", f->path);
	(void)snprintf(p.detail, sizeof(p.detail),
	    "'%.70s' is damaged or belongs to another cluster; %s", f->path,
	    is_needed ? "no valid snapshot contains the data before the log"
		      : "the server can start without it");
	return report_cb(&p, c);
}

static int
check_snapshots(struct check *c, const struct identity *id, bool *has_valid)
{
	struct snapshot_list l;
	struct facts facts = {0};
	int error = snapshot_list_read(&c->tool->files, id, &l, &c->error);

	for (size_t i = 0; i < l.count && error == 0; i++) {
		if (l.snapshot[i].is_valid)
			continue;
		if (facts.count == 0)
			error = directory_info_read(
			    &c->tool->files, &facts, &c->error);
		if (error == 0)
			error =
			    report_snapshot(c, &l, &l.snapshot[i].file, &facts);
	}
	*has_valid = snapshot_list_find(&l, 1, UINT64_MAX) != NULL;
	directory_info_release(&facts);
	snapshot_list_release(&l);
	return error;
}

/* ---- stream groups ----------------------------------------------------- */

static int
report_gap(
    struct check *c, const struct stream_replica *r, struct entry_range gap)
{
	struct wal_problem p = {
	    .group = r->log.group, .index = gap.from, .problem = "missing"};

	(void)snprintf(p.detail, sizeof(p.detail),
	    "the log lacks entries %" PRIu64 " to %" PRIu64 "; %s", gap.from,
	    gap.to,
	    stream_replica_needs(r, gap)
		? "this replica cannot return their records"
		: "no record is lost, but a new replica or a backup needs "
		  "these entries");
	return report(c, &p, gap);
}

static int
report_no_base(struct check *c, const struct stream_replica *r)
{
	struct wal_problem p = {
	    .group = r->log.group, .index = r->base, .problem = "missing"};

	(void)snprintf(p.detail, sizeof(p.detail),
	    "the snapshot at entry %" PRIu64 " is damaged or missing; no "
	    "record is lost, but a new replica or a backup needs this snapshot",
	    r->base);
	return report(c, &p, (struct entry_range){r->base, r->base});
}

static int
check_old_entries(struct check *c)
{
	struct wal_problem unknown = {.problem = "missing",
	    .detail = "the old entries were not checked, because no valid "
		      "snapshot says which ones are needed"};
	struct stream_replica r;
	int error = stream_replica_inspect(&c->tool->files, &r, &c->error);

	/* The repair will lead to a later state, which may need less. */
	if (error == 0 && c->is_repair_pending && r.has_state && r.is_damaged)
		goto out;
	for (size_t i = 0; i < r.gaps.count && error == 0; i++)
		if (!c->is_repair_pending || r.gaps.range[i].to <= r.base)
			error = report_gap(c, &r, r.gaps.range[i]);
	if (error == 0 && !r.has_state)
		error = report_cb(&unknown, c);
	else if (error == 0 && !r.has_base_snapshot && r.needs > r.base)
		error = report_no_base(c, &r);
out:
	stream_replica_release(&r);
	return error;
}

/* ---- the directory as a whole ------------------------------------------ */

/*
 * A server starts from wal/ alone, and needs a log there once it has run.
 * Before that, a snapshot is enough.  check_log() accepts an empty log, and
 * includes the archive of a stream group.
 */
static int
check_start(struct check *c, const struct identity *id, bool has_snapshot)
{
	const char *no_log =
	    id->boot > 0
		? "the log is missing, although the server has run before"
		: "the log is missing, and there is no valid snapshot";
	struct wal_problem p = {.problem = "missing"};
	struct wal_report alone;
	int error;

	if ((id->boot == 0 && has_snapshot) || id->has_own_entries ||
	    (!c->tool->is_stream && c->log.records > 0))
		return 0;
	error = wal_check(&c->tool->files, NULL, NULL, &alone, &c->error);
	if (error != 0 || (alone.records > 0 && alone.damaged == 0))
		return error;
	/* If wal/ is empty, the archive may lack the last terms and votes. */
	(void)snprintf(p.detail, sizeof(p.detail), "%s",
	    alone.records > 0
		? "a server needs the start of its log in 'wal'; move the "
		  "newest segments back from 'archive/wal'"
		: no_log);
	return report_cb(&p, c);
}

/* Return true if a server has used the directory, and it is no archive. */
static bool
needs_identity(const struct tool *t)
{
	return tool_has_file(t, "LOCK") && tool_has_file(t, "snap") &&
	       !tool_has_file(t, "../identity");
}

/* Look for lost groups, if the verdict is about a whole server. */
static int
check_replicas(struct check *c, const struct identity *id)
{
	struct tool *t = c->tool;
	int error;

	if (t->group != NULL || data_directory_group(&t->files) != 1)
		return 0;
	error = lost_replicas_find(t, id, report_cb, c, &c->error);
	/* The damage in group 1 is reported already, and explains this. */
	return error == -ENOENT && (c->damaged > 0 || c->is_repair_pending)
		   ? 0
		   : error;
}

int
check_other_files(struct check *c)
{
	struct wal_problem p = {.file = "identity", .problem = "damaged"};
	struct errtext why = {""};
	struct identity id;
	uint64_t wrong;
	const int found = identity_read(&c->tool->files, &id, &why);
	bool has_snapshot = false;
	int error = 0;

	(void)snprintf(p.detail, sizeof(p.detail), "%.190s", why.text);
	if (found == -ENOENT)
		p = (struct wal_problem){.file = "identity",
		    .problem = "missing",
		    .detail = "a server cannot start without this file"};
	if (found == -ENOENT ? needs_identity(c->tool) : found < 0)
		error = report_cb(&p, c);
	if (error == 0)
		error =
		    check_snapshots(c, found == 0 ? &id : NULL, &has_snapshot);
	if (error == 0 && found == 0 && c->log.damaged == 0 &&
	    !c->is_repair_pending)
		error = check_start(c, &id, has_snapshot);
	if (error == 0 && found == 0)
		error = check_replicas(c, &id);
	if (error != 0 || !c->tool->is_stream)
		return error;
	error = check_old_entries(c);
	/* In a damaged log, an index can know more than its segment. */
	if (error == 0 && c->log.damaged == 0 && !c->is_repair_pending)
		error = index_check(&c->tool->disk, report_cb, c, &wrong);
	return error;
}

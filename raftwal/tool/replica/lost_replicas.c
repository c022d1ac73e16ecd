/*
 * lost_replicas.c - find the replicas that group 1 places on a server, but that
 * are not in its data directory.
 *
 * The state of group 1 can need much time and memory.  A first pass therefore
 * only searches its bytes for the key of a group's replicas.  The state is
 * built only if such a group has no directory here.
 */
#include "raftwal/tool/replica/lost_replicas.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/placement/plan.h"
#include "raftctl/lib/program/replica_dirs.h"
#include "raftd/fsm/kv/kv.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/snapshot/snapshot.h"
#include "raftwal/tool/show/print.h"

#define SNAPSHOTS_MAX 64 /* a server keeps far fewer in snap/ */
#define CHUNK_LEN 65536

struct search {
	struct tool *tool;
	struct replica_dirs dirs;
	bool has_suspect; /* group 1 mentions a group without a directory */
	struct fsm *fsm;  /* NULL in the first pass */
	struct errtext *et;
};

static bool
is_unreadable(int error)
{
	return error == -EBADMSG || error == -ENOENT || error == -EIO;
}

/* Return true if the replica is here, or if the server has given it up. */
static bool
has_directory(const struct search *s, uint32_t group)
{
	char left[TOOL_FILE_MAX];

	for (size_t i = 0; i < s->dirs.count; i++)
		if (s->dirs.dir[i].group == group)
			return true;
	(void)snprintf(left, sizeof(left), "groups/%" PRIu32 "/left", group);
	return tool_has_file(s->tool, left);
}

/*
 * Pass the newest valid snapshot to `use`, and the later entries to `cb`.
 * Include entries that are not known to be committed, because a server acts on
 * a commit before it notes it.
 */
static int
read_first_group(struct search *s, snap_use use, wal_replay_cb cb)
{
	struct disk *disk = &s->tool->files;
	struct archive_view view = {
	    .under = *disk, .last = UINT64_MAX, .includes_open = true};
	struct snap_file file[SNAPSHOTS_MAX];
	const int count = snap_list(disk, 1, file, SNAPSHOTS_MAX);
	uint64_t index = 0;

	for (int i = 0; i < count && index == 0; i++) {
		const int error =
		    snap_load_once(disk, file[i].path, use, s, NULL, s->et);

		if (error == 0)
			index = file[i].index;
		else if (!is_unreadable(error))
			return error;
		else if (s->fsm != NULL) {
			kv_ops.free(s->fsm);
			if ((s->fsm = kv_ops.new(1)) == NULL)
				return -ENOMEM;
		}
	}
	return count < 0
		   ? count
		   : archive_view_replay(&view, 1, index + 1, cb, s, s->et);
}

/* ---- the first pass ------------------------------------------------------ */

static void
search_bytes(struct search *s, const uint8_t *p, size_t len)
{
	const size_t prefix_len = strlen(REGISTRY_PREFIX);
	const uint8_t *end = p + len;

	while (
	    (p = memmem(p, (size_t)(end - p), REGISTRY_PREFIX, prefix_len))) {
		for (size_t n = prefix_len;
		     n < REPLICA_KEY_MAX && n <= (size_t)(end - p); n++) {
			const uint32_t group = replica_set_group(mp_span(p, n));

			s->has_suspect |=
			    group >= REGISTRY_FIRST && !has_directory(s, group);
		}
		p += prefix_len;
	}
}

static int
search_snapshot_cb(void *ctx, struct snap_reader *reader)
{
	/* Repeat the end of a chunk, which may have the start of a key. */
	uint8_t chunk[REPLICA_KEY_MAX + CHUNK_LEN] = {0};
	int64_t n;

	while ((n = snap_read_some(
		    reader, chunk + REPLICA_KEY_MAX, CHUNK_LEN)) > 0) {
		search_bytes(ctx, chunk, REPLICA_KEY_MAX + (size_t)n);
		memmove(chunk, chunk + n, REPLICA_KEY_MAX);
	}
	return (int)n;
}

static int
search_entry_cb(const struct record *r, void *ctx)
{
	if (r->kind == RECORD_COMMAND)
		search_bytes(ctx, r->payload, r->len);
	return 0;
}

/* ---- the records --------------------------------------------------------- */

static int
load_snapshot_cb(void *ctx, struct snap_reader *reader)
{
	const struct search *s = ctx;

	return kv_ops.load(s->fsm, snap_read, reader);
}

static int
apply_entry_cb(const struct record *r, void *ctx)
{
	struct fsm_command c = {
	    .index = r->index, .term = r->term, .stamp = r->stamp};
	const struct search *s = ctx;
	struct wire_error why = {0};

	if (fsm_run(&kv_ops, s->fsm, &c,
		r->kind == RECORD_COMMAND ? mp_span(r->payload, r->len)
					  : mp_span(NULL, 0),
		NULL, &why) == WIRE_BUG)
		return errtext(s->et, -EPROTO,
		    "cannot apply entry %" PRIu64 ": %.160s", r->index,
		    why.message);
	return 0;
}

static int
read_plan(struct fsm *fsm, struct plan *plan)
{
	struct registry_page page = {.more = true};
	struct mp_buf params = {0}, reply = {0};
	struct registry_key key;
	int error = 0;

	while (error == 0 && page.more) {
		mp_buf_reset(&params);
		registry_put_list(&params, page.last);
		mp_buf_reset(&reply);
		if (params.failed ||
		    kv_ops.query(fsm, mp_span("list", strlen("list")),
			mp_span(params.data, params.len), &reply,
			NULL) != WIRE_OK ||
		    reply.failed)
			error = -ENOMEM;
		else
			error = registry_page(
			    mp_span(reply.data, reply.len), &page);
		while (error == 0 && registry_next_key(&page, &key) > 0)
			error = plan_add_key(plan, &key);
	}
	mp_buf_release(&params);
	mp_buf_release(&reply);
	return error;
}

/* Return true if the server has had the files of a present member. */
static bool
is_placed(const struct plan *plan, const struct replica_set *set, uint64_t id)
{
	const struct replica_place *r = replica_set_find_server(set, id);

	if (r == NULL || r->is_lost || !plan_is_reported(plan, set))
		return false;
	/* A move adds its member before the server creates the files. */
	return set->moves == 0 || set->move[0].new_member != r->member ||
	       set->move[0].has_replica;
}

static int
report_lost(const struct plan_group *g, wal_problem_cb cb, void *ctx)
{
	struct wal_problem p = {.group = g->set.group, .problem = "missing"};

	(void)snprintf(p.file, sizeof(p.file), "groups/%" PRIu32, p.group);
	(void)snprintf(p.detail, sizeof(p.detail),
	    "the replica of group '%s' is missing; %s", g->name,
	    g->set.count > 1
		? "start the server, so that the other members can send it"
		: "it was the only one, see raftkit-recovery(7)");
	return cb(&p, ctx);
}

static int
judge_groups(
    struct search *s, const struct identity *id, wal_problem_cb cb, void *ctx)
{
	struct plan plan = {0};
	int error = -ENOMEM;

	plan_reset(&plan);
	memcpy(plan.cluster, id->cluster, sizeof(plan.cluster));
	s->fsm = kv_ops.new(1);
	if (s->fsm != NULL)
		error = read_first_group(s, load_snapshot_cb, apply_entry_cb);
	if (is_unreadable(error))
		error = errtext(s->et, -ENOENT,
		    "cannot find out which replicas this server should have, "
		    "because group 1 is incomplete; check each group with -g");
	if (error == 0)
		error = read_plan(s->fsm, &plan);
	for (size_t i = 0; i < plan.groups && error == 0; i++)
		if (is_placed(&plan, &plan.group[i].set, id->id) &&
		    !has_directory(s, plan.group[i].set.group))
			error = report_lost(&plan.group[i], cb, ctx);
	if (s->fsm != NULL)
		kv_ops.free(s->fsm);
	plan_release(&plan);
	return error;
}

int
lost_replicas_find(struct tool *t, const struct identity *id, wal_problem_cb cb,
    void *ctx, struct errtext *et)
{
	struct errtext why = {""};
	struct search s = {.tool = t, .et = &why};
	int error = replica_dirs_read(t->dir, &s.dirs, &why);

	if (error == 0)
		error =
		    read_first_group(&s, search_snapshot_cb, search_entry_cb);
	/* The other checks judge the files of group 1 themselves. */
	if (is_unreadable(error) || error == -ENOTDIR)
		error = 0;
	if (error == 0 && s.has_suspect)
		error = judge_groups(&s, id, cb, ctx);
	if (error < 0)
		*et = why;
	replica_dirs_release(&s.dirs);
	return error;
}

/*
 * check_replicas.c - find out from its disk whether a replica is complete.
 */
#include "tests/sim/admin/check_replicas.h"

#include <errno.h>
#include <inttypes.h>

#include "raftd/host/base/base.h"
#include "raftd/host/records/check_files.h"
#include "raftd/host/records/records.h"
#include "raftd/host/snapshots/state.h"
#include "tests/sim/admin/directories.h"
#include "tests/sim/admin/groups.h"
#include "tests/sim/admin/items.h"

/* segments of a log beyond three times the size of its records */
#define SLACK_SEGMENTS 30
#define STATE_LEN_MAX (1 << 20)

static struct file_list files;

static int
check_items(struct admin *a, uint32_t group, struct simdisk *disk,
    uint64_t before_ns, struct errtext *et)
{
	static const char *const folders[] = {"wal", "archive/wal"};
	const struct item *it;
	struct mp_buf b = {0};

	for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
		files_list(disk, folders[i], &files);
		for (unsigned k = 0; k < files.count; k++)
			if (file_load(disk, files.path[k], &b))
				items_search(a->items, b.data, b.len);
	}
	mp_buf_release(&b);
	it = items_find_unseen(a->items, group, before_ns);
	return it == NULL ? 0
			  : errtext(et, -ENOENT, "it lacks item %td",
				it - a->items->item);
}

static int
search_state_cb(void *items, struct snap_reader *r)
{
	static uint8_t state[STATE_LEN_MAX];
	size_t len = 0;
	int64_t n;

	while ((n = snap_read_some(r, state + len, sizeof(state) - len)) > 0)
		len += (size_t)n;
	items_search(items, state, len);
	return (int)n;
}

/* Return true if a server has given up a snapshot, but not yet moved it. */
static bool
awaits_quarantine(const struct host *h, const struct snap_file *file)
{
	for (unsigned i = 0; i < h->records.count; i++)
		if (h->records.held[i].file.index == file->index)
			return false;
	return h->snap->repair_jobs > 0;
}

static int
check_snapshots(struct admin *a, const struct server *s, struct simdisk *disk,
    struct errtext *et)
{
	const bool is_live = disk == s->disk && server_is_up(s);
	struct snap_file file[SCRUB_SNAPSHOTS_MAX];
	struct disk *d = simdisk_disk(disk);
	const int count =
	    snap_list(d, s->sim->group, file, SCRUB_SNAPSHOTS_MAX);

	for (int i = 0; i < count; i++) {
		if (is_live && awaits_quarantine(s->host, &file[i]))
			continue;
		if (snap_load(d, file[i].path, search_state_cb, a->items, NULL,
			NULL, NULL) < 0)
			return errtext(
			    et, -EBADMSG, "'%s' is damaged", file[i].path);
	}
	return 0;
}

static int
check_restart(const struct server *s, struct simdisk *disk, struct errtext *et)
{
	struct simdisk *copy = simdisk_clone(disk, 0, 0);
	struct errtext why = {"it would lack entries"};
	struct raft_status st;
	const int error = server_try_disk(s, copy, &st, &why);

	simdisk_free(copy);
	return error == 0 && !st.damaged
		   ? 0
		   : errtext(
			 et, -EBADMSG, "it cannot restart: %.200s", why.text);
}

bool
replica_is_complete(struct admin *a, uint32_t group, const struct server *s,
    struct simdisk *disk, uint64_t before_ns, struct errtext *et)
{
	items_reset_seen(a->items);
	return check_snapshots(a, s, disk, et) == 0 &&
	       check_items(a, group, disk, before_ns, et) == 0 &&
	       check_restart(s, disk, et) == 0;
}

/* Return true if a running replica has a snapshot from before its records. */
static bool
has_base(const struct server *s)
{
	const uint64_t needs = s->host->ops->log->needs(s->host->fsm);
	const uint64_t first = s->host->st.first;
	struct snap_file file[SCRUB_SNAPSHOTS_MAX];
	const int count = snap_list(
	    simdisk_disk(s->disk), STREAM_GROUP, file, SCRUB_SNAPSHOTS_MAX);

	for (int i = 0; i < count; i++)
		if (file[i].index + 1 >= first && file[i].index < needs)
			return true;
	return first == 1;
}

/*
 * Return the time before which a voter must have all acknowledged items.  It is
 * in sync although it has not received the newest entries yet.
 * EXCUSE: "A voter counts as in sync although it lacks the newest entries"
 */
static uint64_t
find_due_time(const struct admin *a, uint32_t group, const struct server *s,
    uint64_t begun_ns)
{
	const struct items *l = a->items;
	const uint64_t lag = a->world.conf.in_sync_entries;
	uint64_t ns = begun_ns > SILENCE_NS ? begun_ns - SILENCE_NS : 0;

	for (const struct item *it = l->item; it < l->item + l->count; it++)
		if (it->group == group && !it->is_released &&
		    it->acked_ns != 0 && it->acked_ns < ns &&
		    it->index > s->host->st.durable &&
		    it->index + 2 * lag >= a->group[group].commit)
			ns = it->acked_ns;
	return ns;
}

/* Return true if the replica is complete.  Fail if it should have said no. */
static bool
check_voter(struct admin *a, uint32_t group, unsigned node, uint64_t begun_ns)
{
	const struct server *s = admin_server(a, group, node);
	struct replica *r = admin_replica(a, group, node);
	struct errtext et = {"it has no base"};

	/* EXCUSE: "damage counts only after a read or a scrub has found it" */
	if (!server_is_up(s) || r->known_ns >= begun_ns)
		return false;
	/* The command may have asked this server before its disk filled. */
	if (replica_has_released_base(s->host) && r->unreleased_ns >= begun_ns)
		return false;
	if (!replica_is_complete(a, group, s, s->disk,
		find_due_time(a, group, s, begun_ns), &et) ||
	    (s->sim->group == STREAM_GROUP && !has_base(s))) {
		admin_fail(a,
		    "healthy, but s%u of group %" PRIu32 " is incomplete: %s",
		    s->number + 1, s->sim->group, et.text);
		return false;
	}
	mark(MARK_ADMIN_REPLICA_VERIFIED);
	if (r->is_harmed)
		mark(MARK_ADMIN_DAMAGE_HEALED);
	r->is_harmed = false;
	return true;
}

/* Note the complete voters as intact.  Return true if all are. */
static bool
check_group(struct admin *a, uint32_t group, uint64_t begun_ns)
{
	uint32_t *intact = &a->group[group].intact;
	struct group_members all;
	bool is_complete = group_read(a, group, &all);

	FOR_EACH_MEMBER (m, &all) {
		/* Reading a disk takes long, so skip most intact nodes. */
		if (!m->is_voter ||
		    (m->node >= 0 && (*intact & NODE_BIT(m->node)) &&
			!admin_one_in(a, 8)))
			continue;
		if (m->node >= 0 &&
		    check_voter(a, group, (unsigned)m->node, begun_ns))
			*intact |= NODE_BIT(m->node);
		else
			is_complete = false;
	}
	return is_complete;
}

bool
replicas_check_verdict(struct admin *a, uint64_t begun_ns)
{
	bool all = true;

	FOR_EACH_GROUP (g, a)
		all &= !a->group[g].is_doomed && check_group(a, g, begun_ns);
	return all;
}

void
replicas_check_running(struct admin *a, uint64_t begun_ns)
{
	struct group_members all;

	FOR_EACH_GROUP (g, a) {
		(void)group_read(a, g, &all);
		FOR_EACH_MEMBER (m, &all) {
			const uint64_t seen_ns =
			    m->node < 0 ? a->loss_ns
					: admin_replica(a, g, (unsigned)m->node)
					      ->turn_ns;

			if (m->is_voter && seen_ns + SILENCE_NS < begun_ns)
				admin_fail(a,
				    "healthy, but member %" PRIu64
				    " of group '%s' is down",
				    m->id, a->group[g].name);
		}
	}
}

bool
replicas_free_space(const struct admin *a)
{
	const uint64_t limit =
	    SLACK_SEGMENTS +
	    3 * items_record_bytes(a->items) / a->world.conf.segment_size;

	FOR_EACH_NODE (n, group_nodes(a, STREAM_GROUP) & a->wanted) {
		files_list(admin_server(a, STREAM_GROUP, n)->disk,
		    "archive/wal", &files);
		if (files.count > limit)
			return false;
	}
	return true;
}

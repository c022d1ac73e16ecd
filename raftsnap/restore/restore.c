/*
 * restore.c - raftsnap restore: create the data directories of a new cluster
 * that begins with a snapshot.
 */
#include "raftsnap/restore/restore.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/program/output/progress_meter.h"
#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/kv/store/restored_cluster.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/base/option_values.h"
#include "raftsnap/io/backup_groups.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/restore/create_directories.h"
#include "raftsnap/restore/new_members.h"
#include "raftsnap/restore/regroup.h"
#include "raftsnap/restore/restore_stream.h"
#include "raftsnap/state/missing_groups.h"
#include "raftsnap/state/open_snapshot.h"
#include "raftsnap/state/state.h"
#include "raftsnap/state/stream_backup.h"

/*
 * Return the argument of --id, or 0 if the option is not set.  Return
 * UINT64_MAX after printing an error.
 */
static uint64_t
read_id(const struct new_member *m, unsigned n)
{
	uint64_t id;

	if (snaptool.id == NULL || n == 0)
		return 0;
	if (units_u64(snaptool.id, &id) == 0)
		for (unsigned i = 0; i < n; i++)
			if (m[i].id == id)
				return id;
	fprintf(stderr, "raftsnap: --id '%s': no --member has this ID\n",
	    snaptool.id);
	return UINT64_MAX;
}

/* ---- id and revision of the new cluster -------------------------------- */

/*
 * Return true if separate runs of raftsnap must all choose the same cluster ID.
 * This is necessary if the cluster has several members and --id, --cluster or
 * --start is given.
 *
 * The ID is then calculated from all options that determine the initial state.
 * Servers that were restored with different options therefore refuse each
 * other's connections.  Two restores with the same options get the same ID, and
 * data_loss_is_other_restore() keeps their servers apart.
 */
static bool
is_id_fixed(uint64_t self, unsigned members)
{
	return members > 1 && (self != 0 || snaptool.cluster != NULL ||
				  snaptool.start_ms != 0);
}

/*
 * Add a name and a value to the hash for the cluster ID.  Callers do not add a
 * value that is the default, because earlier releases did not hash these
 * values.  With the defaults, all releases therefore calculate the same ID.
 */
static void
hash_choice(XXH3_state_t *s, const char *name, uint64_t value)
{
	(void)XXH3_128bits_update(s, name, strlen(name) + 1);
	(void)XXH3_128bits_update(s, &value, sizeof(value));
}

/*
 * Create the new cluster ID, which always differs from the old one.  `lost`
 * counts the groups whose data is not restored.  Names, zones and priorities do
 * not count, because earlier releases drop them.  A gap counts, because they
 * leave none without --skip-offsets.
 */
static int
cluster_id(const uint8_t source[SNAP_ID_LEN], const struct new_config *config,
    unsigned lost, bool has_gaps, bool fixed_id, uint8_t *id)
{
	const char *name = snaptool.cluster != NULL ? snaptool.cluster : "";
	XXH128_canonical_t out;
	XXH3_state_t *s;

	if (!fixed_id)
		return getrandom(id, SNAP_ID_LEN, 0) == SNAP_ID_LEN ? 0 : -EIO;
	s = XXH3_createState();
	if (s == NULL)
		return -ENOMEM;
	(void)XXH3_128bits_reset(s);
	(void)XXH3_128bits_update(s, source, SNAP_ID_LEN);
	(void)XXH3_128bits_update(s, name, strlen(name) + 1);
	(void)XXH3_128bits_update(s, config->plain.data, config->plain.len);
	if (snaptool.start_ms != 0)
		(void)XXH3_128bits_update(
		    s, &snaptool.start_ms, sizeof(snaptool.start_ms));
	if (snaptool.advance != ADVANCE_BY_TIME)
		hash_choice(s, "advance", snaptool.advance);
	if (has_gaps || snaptool.skip_offsets)
		hash_choice(s, "skip-offsets", 1);
	if (lost != 0)
		hash_choice(s, "lost", lost);
	XXH128_canonicalFromHash(&out, XXH3_128bits_digest(s));
	(void)XXH3_freeState(s);
	memcpy(id, out.digest, SNAP_ID_LEN);
	return 0;
}

/*
 * Return true if the first leader of the new cluster advances the revision.
 * Otherwise raftsnap advances it.  See raftd/fsm/kv/store/restored_cluster.h.
 */
static bool
starts_later(bool fixed_id)
{
	return fixed_id && snaptool.start_ms == 0 &&
	       snaptool.advance == ADVANCE_BY_TIME;
}

static struct restored_jump
plan_jump(const struct fsm *f)
{
	const uint64_t now = snaptool.start_ms;

	if (snaptool.advance != ADVANCE_BY_TIME)
		return (struct restored_jump){
		    .revs = snaptool.advance, .ids = snaptool.advance};
	return restored_plan_jump(f, now != 0 ? now : wall_ms());
}

static void
warn_of_early_clock(const struct state *s)
{
	fprintf(stderr,
	    "raftsnap: revision %llu of group %u is too high for the current "
	    "time: check the clock; the old cluster may have used the new "
	    "revisions, see \"Revisions after a restore\" in "
	    "raftkit-backup(7)\n",
	    (unsigned long long)s->meta.rev, (unsigned)s->meta.group);
}

/* Warn now, because a later restore cannot know about this one. */
static void
warn_of_old_level(const struct state *s)
{
	if (s->fsm->rules.level >= FSM_LEVEL_TIMERS ||
	    snaptool.advance != ADVANCE_BY_TIME ||
	    strcmp(snaptool.command, "restore") != 0)
		return;
	fprintf(stderr,
	    "raftsnap: group %u was saved below feature level %d, so its "
	    "revisions get 16 digits: if you later restore a newer backup of "
	    "the old cluster, use --advance, or lock tokens fall; see "
	    "\"Revisions after a restore\" in raftkit-backup(7)\n",
	    (unsigned)s->meta.group, FSM_LEVEL_TIMERS);
}

/* ---- the command ------------------------------------------------------- */

struct restoring {
	struct regroup members;
	uint64_t self; /* member whose directory is created; 0: all */
	bool fixed_id;
	struct new_directories *dirs;
	/* State of group 1.  It contains a registry record for each other
	 * group, which place_group() updates. */
	struct state first;
	/* IDs of the restored groups, except group 1 */
	uint32_t restored[BACKUP_GROUPS_MAX];
	unsigned count;
	unsigned lost; /* number of groups that were not restored */
	bool has_gaps; /* a stream group skips offsets */
	regroup_lost_cb *lost_cb;
};

/* Turn the state from a snapshot into the initial state of the new cluster. */
static int
make_initial_state(struct state *s, uint32_t group,
    const struct new_config *config, const struct restoring *r)
{
	const struct restored_jump jump = plan_jump(s->fsm);
	int error;

	if (config->stored.failed)
		return -ENOMEM;
	s->meta.group = s->fsm->group = group;
	if (s->meta.rev >= RESTORED_REV_MAX ||
	    jump.revs >= RESTORED_REV_MAX - s->meta.rev)
		return -EOVERFLOW;
	if (jump.is_ahead)
		warn_of_early_clock(s);
	warn_of_old_level(s);
	error = cluster_id(s->sum.id, config, r->lost, r->has_gaps, r->fixed_id,
	    s->meta.cluster);
	if (error < 0)
		return error;
	s->fsm->rules.unstarted = false;
	if (starts_later(r->fixed_id))
		restored_mark_unstarted(s->fsm);
	else if (jump.revs > 0 || jump.ids > 0)
		kvstore_advance(s->fsm, jump.revs, jump.ids);
	s->meta.config = config->stored.data;
	s->meta.config_len = (uint32_t)config->stored.len;
	s->meta.config_index = s->meta.index;
	state_update_meta(s);
	return 0;
}

static int
report_failure(const char *name, int error)
{
	return snaptool_fail(error, name,
	    error == -EOVERFLOW
		? "the new revision would exceed the limit of 2^53"
		: NULL);
}

static void
warn_of_zones(const struct restoring *r)
{
	const uint64_t id = regroup_find_zoneless(&r->members, &r->first.meta);

	if (id != 0 && strcmp(snaptool.command, "restore") == 0)
		fprintf(stderr,
		    "raftsnap: the old cluster had zones, but no server %llu: "
		    "give each server with a new ID a zone with 'raftctl tune "
		    "--zone'\n",
		    (unsigned long long)id);
}

/*
 * Write the state r->first as group 1, which every cluster needs.  If the input
 * is the snapshot of a single group, that group becomes group 1, regardless of
 * its old number.
 */
static int
put_first(struct restoring *r, const char *name)
{
	struct new_config config = {0};
	int status, error;

	regroup_put_config(
	    &r->members, &r->first.meta, &r->first.meta, NULL, &config);
	warn_of_zones(r);
	error = regroup_mark_lost(
	    r->first.fsm, r->restored, r->count, r->lost_cb, &r->lost);
	if (error == 0)
		error = make_initial_state(&r->first, BACKUP_FIRST, &config, r);
	status = error < 0 ? report_failure(name, error)
			   : directories_write(r->dirs, &r->first);
	new_config_release(&config);
	return status;
}

/* The place of a group other than group 1 in the new cluster. */
struct placement {
	struct registry_group record;
	struct new_config config;
	/* has[i] is true if the i-th new directory gets a replica */
	bool has[TOOL_MEMBERS_MAX];
};

/*
 * Choose the members of the current group of a backup, and store them in the
 * group's registry record.  The caller releases p->config, even after an error.
 */
static int
place_group(struct restoring *r, const struct tool_input *in,
    const struct snap_meta *meta, struct placement *p)
{
	const struct new_member *m = r->members.member;
	struct registry_group *g = &p->record;
	int error;

	p->config = (struct new_config){0};
	if (r->count == BACKUP_GROUPS_MAX ||
	    regroup_find(r->first.fsm, meta->group, g) < 0 ||
	    g->streams != (in->entry.part != BACKUP_SNAPSHOT))
		return snaptool_fail(-EBADMSG, in->name,
		    "the backup is inconsistent: it contains a group that is "
		    "not in its list of groups (stored in group 1)");
	regroup_choose(&r->members, &r->first.meta, meta, p->has);
	regroup_put_config(
	    &r->members, &r->first.meta, meta, p->has, &p->config);
	g->count = 0;
	for (unsigned i = 0; i < r->members.count; i++) {
		if (!p->has[i])
			continue;
		g->member[g->count].id = m[i].id;
		(void)snprintf(g->member[g->count++].address,
		    sizeof(g->member[0].address), "%s", m[i].address);
	}
	/* With --id, the selected member has the only directory. */
	for (unsigned i = 0; i < r->members.count; i++)
		if (m[i].id == r->self)
			p->has[0] = p->has[i];
	r->restored[r->count++] = g->id;
	error = p->config.stored.failed ? -ENOMEM
					: regroup_rewrite(r->first.fsm, g);
	if (error == -ENOENT)
		return snaptool_fail(-EBADMSG, in->name,
		    "the backup is inconsistent: the record of a group has a "
		    "lease");
	return error < 0 ? report_failure(in->name, error) : TOOL_OK;
}

/* Restore a key-value group other than group 1 from a backup. */
static int
add_group(struct restoring *r, struct state *s, const struct tool_input *in)
{
	struct placement p;
	int status = place_group(r, in, &s->meta, &p), error;

	if (status == TOOL_OK) {
		error = make_initial_state(s, s->meta.group, &p.config, r);
		status = error < 0 ? report_failure(in->name, error)
				   : directories_write_group(
					 r->dirs, s, &p.record, p.has);
	}
	new_config_release(&p.config);
	return status;
}

static int
put_stream(struct restoring *r, struct stream_backup *b)
{
	struct placement p;
	int status = place_group(r, b->in, &b->meta, &p), error;

	if (status == TOOL_OK) {
		b->meta.config = p.config.stored.data;
		b->meta.config_len = (uint32_t)p.config.stored.len;
		b->meta.config_index = b->meta.index;
		error = cluster_id(b->nonce, &p.config, 0, r->has_gaps,
		    r->fixed_id, b->meta.cluster);
		status = error < 0 ? report_failure(b->in->name, error)
				   : restore_stream(r->dirs, b, &p.record,
					 p.has, r->fixed_id);
	}
	new_config_release(&p.config);
	return status;
}

static int
add_stream(struct restoring *r, struct tool_input *in, struct snap_sum *sum)
{
	struct stream_backup b;
	int status;

	r->has_gaps = !snaptool.reuse_offsets;
	meter_begin(snaptool.command, 0);
	status = stream_backup_open(in, &b);
	if (status == TOOL_OK)
		status = put_stream(r, &b);
	*sum = b.sum;
	stream_backup_close(&b);
	meter_end();
	return status;
}

static int
add_snapshot(void *ctx, struct tool_input *in, struct snap_sum *sum)
{
	struct restoring *r = ctx;
	struct state s;
	int status;

	if (backup_at_stream(in) && r->first.fsm != NULL)
		return add_stream(r, in, sum);
	status = state_read(in, &s);
	if (status != TOOL_OK)
		return status;
	*sum = s.sum;
	if (r->first.fsm != NULL)
		status = add_group(r, &s, in);
	else {
		r->first = s;
		return TOOL_OK;
	}
	state_release(&s);
	return status;
}

/* Create a directory in `dir` for each of the `count` members `ids`. */
static int
create_cluster(struct restoring *r, struct tool_input *in, const char *dir,
    const uint64_t *ids, unsigned count)
{
	const bool below = count > 0 && r->self == 0;
	struct snap_sum sum;
	int status;

	if (in->is_backup && snaptool.group == NULL) {
		status = directories_open(dir, ids, count, below, &r->dirs);
		if (status == TOOL_OK)
			status = backup_walk(in, add_snapshot, r);
	} else {
		/* Verify the whole snapshot before anything is created. */
		status = add_snapshot(r, in, &sum);
		if (status == TOOL_OK)
			status =
			    directories_open(dir, ids, count, below, &r->dirs);
	}
	if (status == TOOL_OK && r->lost_cb != NULL)
		status =
		    missing_groups_check(in, &r->first, r->restored, r->count);
	if (status == TOOL_OK)
		status = put_first(r, in->name);
	directories_close(r->dirs, status);
	state_release(&r->first);
	return status;
}

int
restore_dry_run(struct tool_input *in, regroup_lost_cb *lost_cb)
{
	static const struct new_member anyone = {.id = 1, .address = "/"};
	struct restoring *r = calloc(1, sizeof(*r));
	int status;

	if (r == NULL)
		return snaptool_fail(-ENOMEM, in->name, NULL);
	r->members.member = &anyone;
	r->members.count = 1;
	r->lost_cb = lost_cb;
	status = create_cluster(r, in, in->name, NULL, 0);
	free(r);
	return status;
}

static void
explain_lost_cb(const char *name)
{
	fprintf(stderr,
	    "raftsnap: group '%s' is not in this snapshot and has no data in "
	    "the new cluster: delete the group with 'raftctl group rm --force "
	    "%s', then create it again with 'raftctl group add'\n",
	    name, name);
}

static int
restore_file(const char *file, const char *dir, struct restoring *r)
{
	uint64_t ids[TOOL_MEMBERS_MAX];
	unsigned n = 0;
	struct tool_input in;
	int status = snaptool_open_whole(file, &in);

	for (; n < r->members.count && r->self == 0; n++)
		ids[n] = r->members.member[n].id;
	if (r->self != 0)
		ids[n++] = r->self;
	if (status == TOOL_OK)
		status = create_cluster(r, &in, dir, ids, n);
	snaptool_close(&in);
	return status;
}

int
snapcmd_restore(int argc, char **argv)
{
	struct new_member m[TOOL_MEMBERS_MAX];
	struct restoring *r;
	unsigned n = new_members_read(m), files = snaptool_has_source() ? 0 : 1;
	uint64_t self = read_id(m, n);
	const char *dir;
	int status, error;

	if (argc != (int)files + 1 || n == 0 || self == UINT64_MAX)
		return TOOL_USAGE;
	if (snaptool.skip_offsets && snaptool.reuse_offsets) {
		fputs("raftsnap: --skip-offsets and --reuse-offsets exclude "
		      "each other\n",
		    stderr);
		return TOOL_USAGE;
	}
	dir = argv[files];
	/* Check the directory first, because reading the snapshot takes
	 * time. */
	error = directories_check(dir);
	if (error < 0) {
		(void)snaptool_fail(error, dir, NULL);
		return TOOL_CREATE;
	}
	r = calloc(1, sizeof(*r));
	if (r == NULL)
		return snaptool_fail(-ENOMEM, dir, NULL);
	r->members.member = m;
	r->members.count = n;
	r->self = self;
	r->fixed_id = is_id_fixed(self, n);
	r->lost_cb = explain_lost_cb;
	status = restore_file(files == 1 ? argv[0] : NULL, dir, r);
	free(r);
	return status;
}

/*
 * recover.c - carry out the plan of a recovery in one data directory.
 *
 * The order of the steps makes every crash harmless.  The donor gets the new
 * cluster id before its log gets the new members.  Between these two steps, the
 * donor rejects the old members and has no majority, so it cannot lead.  For
 * all other members, writing the new identity is the last step.  Until then,
 * such a member either has no log and does not start, or has an empty log and
 * does not vote: see raftd/host/members/data_loss.c.
 *
 * The donor keeps copies of the plan, the identity file and the last segments.
 * It appends one batch, with the new configuration, the recovery entry, and in
 * group 1 an entry for each group that must be listed again.  The batch marks
 * them as committed and the log as complete, stores the new term without a
 * vote, and resets the records of the peers.
 *
 * A directory is refused if it is in use, belongs to another cluster or is not
 * in the plan.  So is a donor that has run since the plan was made, or that
 * lacks more old entries than the plan lists.  With --all, the command first
 * checks all replicas of the server, and recovers group 1 last.  It refuses a
 * replica that the plan has not seen, unless that has joined the recovered
 * group, and a plan that counts on a missing replica.
 */
#include "raftwal/repair/recover.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/compare.h"
#include "raftctl/lib/records/replica_set.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/old_levels.h"

#include "raftwal/archive/archive_owner.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/archive/index_file.h"
#include "raftwal/directory/membership.h"
#include "raftwal/file/bytes.h"
#include "raftwal/repair/directory_info.h"
#include "raftwal/repair/lost_start.h"

#define COPY_STEP (256u * 1024)
#define MOVED "moved" /* marker file: all old data is in quarantine */
#define FILE_NAME_LEN 64
#define FILES_MAX 1000000

/* ---- checks ------------------------------------------------------------ */

/* Check that the donor's log has not changed since the plan was made. */
static int
check_log(struct disk *disk, const struct recover_plan *p, bool is_new_cluster,
    struct recover_job *job, struct errtext *et)
{
	const struct group_facts *g;
	struct facts f;
	int error = directory_info_read(disk, &f, et);

	if (error < 0)
		return error;
	g = directory_info_group(&f, p->group);
	job->index = p->donor_last + 1;
	if (g == NULL)
		error = errtext(et, -EBADMSG, "the log has no group %u",
		    (unsigned)p->group);
	else if (is_new_cluster && g->log.last >= job->index &&
		 (g->last_term >= p->term || g->log.first > job->index))
		job->done = true;
	else if (g->log.last != p->donor_last ||
		 g->last_term != p->donor_last_term)
		error = errtext(et, -EBADMSG,
		    "the server has run since the plan was made: its log ends "
		    "with entry %llu (term %llu), but the plan expects entry "
		    "%llu (term %llu); make a new plan",
		    (unsigned long long)g->log.last,
		    (unsigned long long)g->last_term,
		    (unsigned long long)p->donor_last,
		    (unsigned long long)p->donor_last_term);
	else if (g->log.term >= p->term)
		error = errtext(et, -EBADMSG,
		    "the server has run since the plan was made: its term is "
		    "%llu, but the new cluster would begin with term %llu; "
		    "make a new plan",
		    (unsigned long long)g->log.term,
		    (unsigned long long)p->term);
	directory_info_release(&f);
	return error;
}

int
recover_check(struct disk *disk, const struct recover_plan *p,
    struct recover_job *job, struct errtext *et)
{
	struct identity id;
	bool is_new_cluster;
	int error = identity_read(disk, &id, et);

	if (error < 0)
		return error;
	memset(job, 0, sizeof(*job));
	job->id = id.id;
	job->role = id.id == p->donor ? RECOVER_DONOR : RECOVER_MEMBER;
	(void)snprintf(job->quarantine, sizeof(job->quarantine),
	    "quarantine/recover-%" PRIu64, p->epoch);
	is_new_cluster =
	    memcmp(id.cluster, p->new_cluster, IDENTITY_ID_LEN) == 0;
	if (!is_new_cluster &&
	    memcmp(id.cluster, p->cluster, IDENTITY_ID_LEN) != 0)
		return errtext(et, -EBADMSG,
		    "the directory and the plan belong to different clusters");
	if (!recover_has_member(p, id.id))
		return errtext(et, -EBADMSG,
		    "server %llu is not a member in the plan: do not start it "
		    "again, or make a new plan that includes its directory",
		    (unsigned long long)id.id);
	if (id.epoch >= p->epoch && !is_new_cluster)
		return errtext(et, -EBADMSG,
		    "the directory was already recovered with another plan "
		    "(epoch %llu)",
		    (unsigned long long)id.epoch);
	if (job->role == RECOVER_MEMBER) {
		job->done = is_new_cluster;
		if (!job->done && id.streams &&
		    archive_is_foreign(disk, id.id, p->group))
			return errtext(et, -EBADMSG,
			    "'" ARCHIVE_VIEW_DIR "' has files of another "
			    "replica: correct the link, or move it away");
		return 0;
	}
	if (p->has_uuid && memcmp(id.uuid, p->donor_uuid, IDENTITY_ID_LEN) != 0)
		return errtext(et, -EBADMSG,
		    "the plan was made from another directory that has the "
		    "same server ID");
	return check_log(disk, p, is_new_cluster, job, et);
}

/* ---- quarantine -------------------------------------------------------- */

static int
quarantine_path(
    const struct recover_job *job, const char *name, char *path, size_t size)
{
	int n = snprintf(path, size, "%s/%s", job->quarantine, name);

	return n < 0 || (size_t)n >= size ? -ENAMETOOLONG : 0;
}

static int
copy_bytes(struct disk *disk, struct disk_file *from, struct disk_file *to)
{
	uint8_t *buf = malloc(COPY_STEP);
	uint64_t at = 0;
	int64_t n = 0;
	int error = 0;

	if (buf == NULL)
		return -ENOMEM;
	while (error == 0) {
		n = disk->ops->read(disk->ctx, from, buf, COPY_STEP, at);
		if (n <= 0)
			break;
		error = disk_write_part(disk, to, buf, (size_t)n, at);
		at += (uint64_t)n;
	}
	free(buf);
	if (error == 0 && n < 0)
		error = (int)n;
	return error == 0 ? disk->ops->sync(disk->ctx, to) : error;
}

/*
 * Copy a file to quarantine.  Keep an existing copy: it must be complete,
 * because each copy is written under a temporary name and then renamed.
 */
static int
copy_to_quarantine(struct disk *disk, const struct recover_job *job,
    const char *path, const char *name)
{
	const struct disk_ops *ops = disk->ops;
	char to[RECOVER_PATH_LEN + FILE_NAME_LEN], tmp[sizeof(to) + 4];
	struct disk_file *in = NULL, *out = NULL;
	int error = quarantine_path(job, name, to, sizeof(to));

	if (error < 0)
		return error;
	(void)snprintf(tmp, sizeof(tmp), "%s.tmp", to);
	if (ops->open(disk->ctx, to, DISK_READ, &in) == 0) {
		ops->close(disk->ctx, in);
		return 0;
	}
	error = ops->unlink(disk->ctx, tmp);
	if (error < 0 && error != -ENOENT)
		return error;
	error = ops->open(disk->ctx, path, DISK_READ, &in);
	if (error < 0)
		return error;
	error = ops->open(disk->ctx, tmp, DISK_WRITE | DISK_CREATE, &out);
	if (error == 0)
		error = copy_bytes(disk, in, out);
	if (out != NULL)
		ops->close(disk->ctx, out);
	ops->close(disk->ctx, in);
	if (error == 0)
		error = ops->rename(disk->ctx, tmp, to);
	return error == 0 ? ops->sync_dir(disk->ctx, job->quarantine) : error;
}

/* Create the quarantine directory, and copy the plan and the identity to it. */
static int
begin_quarantine(
    struct disk *disk, const struct recover_plan *p, struct recover_job *job)
{
	char path[RECOVER_PATH_LEN + FILE_NAME_LEN];
	int error = disk_mkdir(disk, "quarantine");

	if (error == 0)
		error = disk_mkdir(disk, job->quarantine);
	if (error == 0)
		error = quarantine_path(job, "plan.json", path, sizeof(path));
	if (error == 0)
		error = disk_replace(disk, path, p->text, p->len);
	if (error == 0)
		error = copy_to_quarantine(disk, job, "identity", "identity");
	return error;
}

/*
 * The names of the last two segments.  The recovery writes only to these
 * segments.  Two are needed because the last one may still be unused and
 * contain only zeroes.
 */
struct two {
	char last[FILE_NAME_LEN], before[FILE_NAME_LEN];
};

static int
store_last_two(void *arg, const char *name)
{
	struct two *t = arg;

	if (strlen(name) != 20 || strcmp(name + 16, ".wal") != 0)
		return 0;
	memcpy(t->before, t->last, sizeof(t->before));
	(void)snprintf(t->last, sizeof(t->last), "%s", name);
	return 0;
}

static int
copy_log_end(struct disk *disk, const struct recover_job *job)
{
	struct two t = {"", ""};
	char path[FILE_NAME_LEN + 8];
	const char *name[2] = {t.before, t.last};
	int error = disk->ops->list(disk->ctx, "wal", store_last_two, &t);

	for (int i = 0; i < 2 && error == 0; i++) {
		if (name[i][0] == '\0')
			continue;
		(void)snprintf(path, sizeof(path), "wal/%s", name[i]);
		error = copy_to_quarantine(disk, job, path, name[i]);
	}
	return error;
}

/* ---- the donor --------------------------------------------------------- */

struct removed {
	uint64_t id[4 * RECOVER_REMOVED_MAX];
	unsigned count;
	uint64_t floor;
};

static void
removed_add(struct removed *r, const struct recover_plan *p, uint64_t id)
{
	if (id == 0 || id <= r->floor || recover_has_member(p, id))
		return;
	for (unsigned i = 0; i < r->count; i++)
		if (r->id[i] == id)
			return;
	if (r->count < sizeof(r->id) / sizeof(r->id[0]))
		r->id[r->count++] = id;
}

/*
 * Collect all former members: servers that appear in the plan or the log but do
 * not belong to the new cluster.
 */
static void
removed_collect(
    struct removed *r, const struct recover_plan *p, const json_t *config)
{
	const json_t *list = json_object_get(config, "removed"), *j;
	size_t i;

	memset(r, 0, sizeof(*r));
	r->floor = (uint64_t)json_integer_value(
	    json_object_get(config, "removed_floor"));
	for (i = 0; i < p->removed_count; i++)
		removed_add(r, p, p->removed[i]);
	json_array_foreach(list, i, j)
	    removed_add(r, p, (uint64_t)json_integer_value(j));
	list = json_object_get(config, "members");
	json_array_foreach(list, i, j) removed_add(
	    r, p, (uint64_t)json_integer_value(json_object_get(j, "id")));
	qsort(r->id, r->count, sizeof(r->id[0]), compare_u64);
	/* The list has at most RECOVER_REMOVED_MAX ids.  If there are more,
	 * drop the lowest ids and raise removed_floor to cover them. */
	while (r->count > RECOVER_REMOVED_MAX) {
		r->floor = r->id[0];
		r->count--;
		memmove(r->id, r->id + 1, r->count * sizeof(r->id[0]));
	}
}

/*
 * Write the configuration.  Only the donor is a voter.  The other members
 * become voters after they have caught up.
 */
static void
put_config(struct mp_buf *b, const struct recover_plan *p, const json_t *config)
{
	struct membership all = {.count = p->members};
	struct removed r;

	removed_collect(&r, p, config);
	all.removed = r.id;
	all.removed_count = r.count;
	all.removed_floor = r.floor;
	membership_begin(b, &all);
	for (unsigned i = 0; i < p->members; i++) {
		const struct recover_member *m = &p->member[i];
		bool donor = m->id == p->donor;
		/* A voter that stops at a gap would block all writes. */
		bool promote = !donor && p->missing == 0;

		membership_put(b, &(struct membership_member){.id = m->id,
				      .voter = donor,
				      .address = m->address,
				      .name = m->name,
				      .zone = m->zone,
				      .priority = m->priority,
				      .promote = promote});
	}
	membership_end(b, &all);
}

static void
put_number(struct mp_buf *b, struct record r, uint64_t number)
{
	uint8_t payload[8];

	put_le64(payload, number);
	r.payload = payload;
	r.len = sizeof(payload);
	record_put(b, &r);
}

/* Append an entry with a command, and release the command. */
static int
put_command(struct mp_buf *b, struct record r, struct mp_buf *command)
{
	const int error = command->failed ? -ENOMEM : 0;

	r.kind = RECORD_COMMAND;
	r.payload = command->data;
	r.len = (uint32_t)command->len;
	if (error == 0)
		record_put(b, &r);
	mp_buf_release(command);
	return error;
}

/*
 * Append the command `rules`, which makes the state machine advance its
 * counters for revisions, stream offsets, lease IDs and lock tokens.  This is
 * necessary because clients may remember numbers from lost entries, and no
 * number may be used twice.  See level 4 in feature_level.h.
 */
static int
put_rules(struct mp_buf *b, struct record r, uint64_t now_ms)
{
	struct mp_buf command;

	mp_buf_init(&command);
	mp_put_str(&command, "rules");
	mp_put_array(&command, 4);
	mp_put_u64(&command, FSM_LEVEL_CLOCK);
	mp_put_u64(&command, 0); /* keep value_max */
	mp_put_u64(&command, now_ms);
	mp_put_bool(&command, true);
	return put_command(b, r, &command);
}

/*
 * Append a command that adds a group to the registry.  The donor may have an
 * uncommitted entry with that record or its removal, which must stay in force.
 * Otherwise the counter is below the number of the group.
 */
static int
put_group(struct mp_buf *b, struct record r, const struct registry_group *g)
{
	struct replica_set set = {.group = g->id,
	    .born = g->born,
	    .wanted = g->count,
	    .count = g->count};
	char key[32], value[REGISTRY_VALUE_MAX];
	struct mp_buf command;

	for (unsigned i = 0; i < g->count; i++)
		set.replica[i] = (struct replica_place){
		    g->member[i].id, g->member[i].id, .is_voter = true};
	(void)snprintf(key, sizeof(key), REGISTRY_PREFIX "%u", g->id);
	mp_buf_init(&command);
	mp_put_str(&command, "txn");
	mp_put_array(&command, 1);
	mp_put_map(&command, 2);
	mp_put_str(&command, "if");
	mp_put_array(&command, 1);
	registry_put_if(&command, key, 0);
	mp_put_str(&command, "then");
	mp_put_array(&command, 3);
	registry_put_last(&command, g->id);
	registry_put_then(
	    &command, key, mp_span(value, registry_print(g, value)));
	replica_set_put_then(&command, &set);
	return put_command(b, r, &command);
}

/* Encode the first batch of the new cluster. */
static int
put_beginning(struct mp_buf *b, const struct recover_plan *p, uint64_t index,
    const struct facts *f, uint64_t now_ms)
{
	const struct group_facts *g = directory_info_group(f, p->group);
	struct mp_buf config;
	struct record r = {.group = p->group, .term = p->term};

	mp_buf_init(&config);
	put_config(&config, p, g->config);
	if (config.failed) {
		mp_buf_release(&config);
		return -ENOMEM;
	}
	r.kind = RECORD_CONFIG;
	r.index = index;
	r.payload = config.data;
	r.len = (uint32_t)config.len;
	record_put(b, &r);
	mp_buf_release(&config);
	r.index = ++index;
	if (put_rules(b, r, now_ms) < 0)
		return -ENOMEM;
	for (size_t i = 0; i < p->unlisted_count; i++) {
		r.index = ++index;
		if (put_group(b, r, &p->unlisted[i]) < 0)
			return -ENOMEM;
	}
	r.index = 0;
	r.kind = RECORD_STATE;
	put_number(b, r, 0);
	r.term = 0;
	r.kind = RECORD_COMMIT;
	put_number(b, r, index);
	/* The plan accepts the loss of damaged entries, so declare the group
	 * complete.  Otherwise, the donor might wait for these entries and not
	 * vote. */
	if (g->log.damaged) {
		r.kind = RECORD_DAMAGE;
		put_number(b, r, 0);
	}
	/* Forget the data directories of the peers.  The peers keep their ids
	 * but get new directories, which must not look like clones of the old
	 * ones. */
	for (size_t i = 0; i < f->peer_count; i++) {
		uint8_t payload[16 + IDENTITY_ID_LEN] = {0};

		put_le64(payload, f->peer[i].id);
		r.kind = RECORD_PEER;
		r.payload = payload;
		r.len = sizeof(payload);
		record_put(b, &r);
	}
	return b->failed ? -ENOMEM : 0;
}

static int
append_beginning(struct disk *disk, const struct recover_plan *p,
    const struct recover_job *job, const struct wal_options *opt,
    uint64_t now_ms, struct errtext *et)
{
	struct wal *wal = NULL;
	struct mp_buf b;
	struct iovec iov;
	struct facts f;
	int error = directory_info_read(disk, &f, et);

	if (error < 0)
		return error;
	mp_buf_init(&b);
	error = put_beginning(&b, p, job->index, &f, now_ms);
	if (error == 0)
		error = wal_open(disk, opt, NULL, NULL, &wal, NULL, et);
	if (error == 0) {
		iov = (struct iovec){b.data, b.len};
		error = lost_start_repair(
		    disk, wal, &directory_info_group(&f, p->group)->log);
		/* A stream group can begin with its archive instead. */
		if (error == 0 || error == -ENOENT)
			error = wal_write(wal, &iov, 1);
		if (error == 0)
			error = wal_sync(wal);
		wal_close(wal);
		if (error < 0)
			(void)errtext(et, error, "cannot write the log: %s",
			    strerror(-error));
	}
	mp_buf_release(&b);
	directory_info_release(&f);
	return error;
}

static int
set_cluster(struct disk *disk, const struct recover_plan *p,
    const uint8_t *uuid, struct errtext *et)
{
	struct identity id;
	int error = identity_read(disk, &id, et);

	if (error < 0)
		return error;
	if (memcmp(id.cluster, p->new_cluster, IDENTITY_ID_LEN) == 0)
		return 0;
	identity_set_cluster(&id, p->new_cluster, p->epoch);
	/* A directory with a new uuid starts without data.  For a stream group,
	 * this includes the stream's records, so reset `kept`. */
	if (uuid != NULL) {
		memcpy(id.uuid, uuid, IDENTITY_ID_LEN);
		id.kept = id.kept_term = 0;
	}
	return identity_write(disk, &id, et);
}

static int
run_donor(struct disk *disk, const struct recover_plan *p,
    const struct wal_options *opt, uint64_t now_ms, struct recover_job *job,
    struct errtext *et)
{
	int error = begin_quarantine(disk, p, job);

	if (error == 0)
		error = copy_log_end(disk, job);
	if (error < 0)
		return errtext(et, error,
		    "cannot copy the old data to '%s': %s", job->quarantine,
		    strerror(-error));
	error = set_cluster(disk, p, NULL, et);
	if (error == 0)
		error = append_beginning(disk, p, job, opt, now_ms, et);
	return error;
}

/* ---- another member ---------------------------------------------------- */

struct names {
	char (*name)[FILE_NAME_LEN];
	size_t count, cap;
};

static int
name_add(void *arg, const char *name)
{
	struct names *n = arg;
	char(*more)[FILE_NAME_LEN];

	if (strlen(name) >= FILE_NAME_LEN || n->count == FILES_MAX)
		return -ENAMETOOLONG;
	if (n->count == n->cap) {
		n->cap = n->cap == 0 ? 64 : n->cap * 2;
		more = reallocarray(n->name, n->cap, FILE_NAME_LEN);
		if (more == NULL)
			return -ENOMEM;
		n->name = more;
	}
	(void)snprintf(n->name[n->count++], FILE_NAME_LEN, "%s", name);
	return 0;
}

/*
 * Move all files from `dir` to <parent>/<last part of dir>.  If `parent` is
 * NULL, delete the files instead.
 */
static int
empty_dir(struct disk *disk, const char *dir, const char *parent)
{
	const struct disk_ops *ops = disk->ops;
	const char *slash = strrchr(dir, '/');
	char to[RECOVER_PATH_LEN + 2 * FILE_NAME_LEN], from[2 * FILE_NAME_LEN];
	char path[sizeof(to) + FILE_NAME_LEN];
	struct names n = {0};
	int error = ops->list(disk->ctx, dir, name_add, &n);

	if (error == -ENOENT)
		return 0;
	if (error == 0 && parent != NULL) {
		(void)snprintf(to, sizeof(to), "%s/%s", parent,
		    slash != NULL ? slash + 1 : dir);
		error = disk_mkdir(disk, to);
	}
	for (size_t i = 0; i < n.count && error == 0; i++) {
		(void)snprintf(from, sizeof(from), "%s/%s", dir, n.name[i]);
		if (parent == NULL) {
			error = ops->unlink(disk->ctx, from);
			continue;
		}
		(void)snprintf(path, sizeof(path), "%s/%s", to, n.name[i]);
		error = ops->rename(disk->ctx, from, path);
	}
	free(n.name);
	if (error == 0 && parent != NULL)
		error = ops->sync_dir(disk->ctx, to);
	return error == 0 ? ops->sync_dir(disk->ctx, dir) : error;
}

static int
found_name(void *arg, const char *name)
{
	(void)name;
	*(bool *)arg = true;
	return 0;
}

static int
move_archived_files(struct disk *disk, const char *to)
{
	int error = disk_mkdir(disk, to);

	if (error == 0)
		error = empty_dir(disk, ARCHIVE_VIEW_DIR "/wal", to);
	return error == 0 ? empty_dir(disk, ARCHIVE_VIEW_DIR "/snap", to)
			  : error;
}

/*
 * Move the archive to quarantine, because its segments do not belong to the new
 * log.  Delete their indexes.  An archive on another disk gets its own
 * quarantine, because it may not fit on the disk of the log.
 */
static int
move_archive(struct disk *disk, const struct recover_job *job)
{
	char to[RECOVER_PATH_LEN + FILE_NAME_LEN];
	bool any = false;
	int error =
	    disk->ops->list(disk->ctx, ARCHIVE_VIEW_DIR, found_name, &any);

	if (!any)
		return error == -ENOENT ? 0 : error;
	error = quarantine_path(job, ARCHIVE_VIEW_DIR, to, sizeof(to));
	if (error == 0)
		error = empty_dir(disk, INDEX_DIR, NULL);
	if (error == 0)
		error = move_archived_files(disk, to);
	if (error != -EXDEV)
		return error;
	(void)snprintf(to, sizeof(to), ARCHIVE_VIEW_DIR "/%s", job->quarantine);
	error = disk_mkdir(disk, ARCHIVE_VIEW_DIR "/quarantine");
	return error == 0 ? move_archived_files(disk, to) : error;
}

/*
 * Move all old data to quarantine.  If an interrupted recovery has already
 * moved the data, only delete the unfinished new log in wal/.
 */
static int
move_away(struct disk *disk, const struct recover_job *job)
{
	char path[RECOVER_PATH_LEN + FILE_NAME_LEN];
	struct disk_file *f;
	int error = quarantine_path(job, MOVED, path, sizeof(path));

	if (error < 0)
		return error;
	error = disk->ops->open(disk->ctx, path, DISK_READ, &f);
	if (error == 0) {
		disk->ops->close(disk->ctx, f);
		return empty_dir(disk, "wal", NULL);
	}
	if (error != -ENOENT)
		return error;
	error = empty_dir(disk, "wal", job->quarantine);
	if (error == 0)
		error = empty_dir(disk, "snap", job->quarantine);
	if (error == 0)
		error = move_archive(disk, job);
	return error == 0 ? disk_replace(disk, path, "", 0) : error;
}

int
recover_move_away(struct disk *disk, const char *name)
{
	struct recover_job job = {0};
	int error = disk_mkdir(disk, "quarantine");

	(void)snprintf(
	    job.quarantine, sizeof(job.quarantine), "quarantine/%s", name);
	if (error == 0)
		error = disk_mkdir(disk, job.quarantine);
	if (error == 0)
		error = copy_to_quarantine(disk, &job, "identity", "identity");
	return error == 0 ? move_away(disk, &job) : error;
}

/*
 * Write a log with an empty hard state.  Without any log, the directory would
 * look as if it had lost its log.
 */
static int
write_empty_log(struct disk *disk, const struct recover_plan *p,
    const struct wal_options *opt, struct errtext *et)
{
	struct record r = {.group = p->group, .kind = RECORD_STATE};
	struct wal *wal = NULL;
	struct mp_buf b;
	struct iovec iov;
	int error;

	mp_buf_init(&b);
	put_number(&b, r, 0);
	error = b.failed ? -ENOMEM
			 : wal_open(disk, opt, NULL, NULL, &wal, NULL, et);
	if (error == 0) {
		iov = (struct iovec){b.data, b.len};
		error = wal_write(wal, &iov, 1);
		if (error == 0)
			error = wal_sync(wal);
		wal_close(wal);
	}
	mp_buf_release(&b);
	return error;
}

/*
 * Remove the file MOVED, the marker for a completed move to quarantine.  An
 * operator may later move the old data back.  If the marker still existed, a
 * second recovery would mistake that data for an unfinished log and delete it.
 */
static int
end_quarantine(
    struct disk *disk, const struct recover_job *job, struct errtext *et)
{
	char path[RECOVER_PATH_LEN + FILE_NAME_LEN];
	int error = quarantine_path(job, MOVED, path, sizeof(path));

	if (error == 0)
		error = disk_unlink_tmp(disk, path, job->quarantine);
	return error == 0 ? 0
			  : errtext(et, error, "cannot remove '%s': %s", path,
				strerror(-error));
}

static int
run_member(struct disk *disk, const struct recover_plan *p,
    const struct wal_options *opt, const uint8_t *uuid, struct recover_job *job,
    struct errtext *et)
{
	int error = begin_quarantine(disk, p, job);

	if (error == 0)
		error = move_away(disk, job);
	if (error < 0)
		return errtext(et, error,
		    "cannot move the old data to '%s': %s", job->quarantine,
		    strerror(-error));
	error = write_empty_log(disk, p, opt, et);
	if (error == 0)
		error = set_cluster(disk, p, uuid, et);
	return error == 0 ? end_quarantine(disk, job, et) : error;
}

int
recover_run(struct disk *disk, const struct recover_plan *p,
    const struct wal_options *options, const uint8_t uuid[IDENTITY_ID_LEN],
    uint64_t now_ms, struct recover_job *job, struct errtext *et)
{
	struct wal_options opt = *options;
	int error = recover_check(disk, p, job, et);

	if (error < 0 || job->done)
		return error;
	opt.server_id = job->id;
	opt.read_only = false;
	opt.accept_lost_state = true;
	error = job->role == RECOVER_DONOR
		    ? run_donor(disk, p, &opt, now_ms, job, et)
		    : run_member(disk, p, &opt, uuid, job, et);
	job->done = error == 0;
	return error;
}

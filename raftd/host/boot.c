/*
 * boot.c - open a data directory: identity, bootstrap, replay.
 *
 * In a new directory, the server writes the first log entry before the
 * identity.  This entry contains the configuration given on the command line.
 * A directory with an identity is therefore complete, and a directory without
 * an identity is initialized again.  The entry is the same on every server,
 * byte for byte, and counts as committed: no other entry can ever have index 1.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/boot.h"
#include "raftd/host/dispatch/dispatch.h"
#include "raftd/host/group/group.h"
#include "raftd/host/log/log.h"
#include "raftd/host/log/probe_disk.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/records/reads/log_scans.h"
#include "raftd/host/records/retain_log.h"
#include "raftd/host/records/retains.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/watch/watchers.h"
#include "raftd/host/snapshots/snapshots.h"
#include "raftwal/file/bytes.h"
#include "raftwal/repair/recover.h"
#define XXH_INLINE_ALL
#include <xxhash.h>

struct replay {
	struct host *host;
	struct raft_run *run;
	uint32_t run_count, run_cap;
	uint64_t entries;
	struct config_at start_config;
	bool has_start;
	/* how long the previous run of the server promised not to vote, see
	 * get_promise_ns() */
	uint64_t promise_ns;
	/* configuration from the snapshot; index 0: there is no snapshot */
	struct config_at snapshot;
	struct errtext *et;
};

/* ---- replay ------------------------------------------------------------ */

static int
add_run(struct replay *rp, uint64_t index, uint64_t term)
{
	while (rp->run_count > 0 && rp->run[rp->run_count - 1].first >= index)
		rp->run_count--;
	if (rp->run_count > 0 && rp->run[rp->run_count - 1].term == term)
		return 0;
	if (rp->run_count == rp->run_cap) {
		uint32_t cap = rp->run_cap != 0 ? rp->run_cap * 2 : 64;
		struct raft_run *run = realloc(rp->run, cap * sizeof(*run));

		if (run == NULL)
			return -ENOMEM;
		rp->run = run;
		rp->run_cap = cap;
	}
	rp->run[rp->run_count++] = (struct raft_run){index, term};
	return 0;
}

static int
replay_commit(struct host *h, uint64_t commit, struct errtext *et)
{
	const struct recent_slot *s;
	struct record r;

	if (commit > h->recent.last)
		/* the missing entries follow in the same batch */
		commit = h->recent.last;
	/* Apply nothing if there is a gap between snapshot and log. */
	while (h->applied < commit && h->recent.first <= h->applied + 1 &&
	       !h->group.is_ended) {
		s = recent_at(&h->recent, h->applied + 1);
		if (s == NULL ||
		    record_read(s->blob->data + s->offset, s->size, &r) == 0 ||
		    apply_entry(h, &r) < 0)
			return errtext(et, -ENOMEM,
			    "group %u: cannot apply entry %llu", h->group_id,
			    (unsigned long long)h->applied + 1);
	}
	if (commit > h->commit)
		h->commit = commit;
	recent_trim(&h->recent, h->opt.cache_bytes_max, h->applied);
	return 0;
}

static int
replay_entry(struct replay *rp, struct host *h, const struct record *r)
{
	size_t size = record_size(r->len), offset;
	struct blob *b = arena_reserve(&rp->host->log.arena, size, &offset);
	struct config_entry e;

	if (b == NULL)
		return -ENOMEM;
	/* The log can begin before or after the end of the snapshot. */
	if (rp->entries == 0)
		recent_reset(&h->recent, r->index);
	if (r->index > h->recent.last + 1)
		return errtext(rp->et, -EBADMSG,
		    "group %u: the log contains entry %llu where entry %llu is "
		    "expected",
		    h->group_id, (unsigned long long)r->index,
		    (unsigned long long)h->recent.last + 1);
	memcpy(b->data + offset + RECORD_HEADER_LEN, r->payload, r->len);
	record_seal(b->data + offset, r);
	b->len = offset + size;
	if (recent_append(&h->recent, r->index, b, offset, size) < 0 ||
	    add_run(rp, r->index, r->term) < 0)
		return -ENOMEM;
	h->log.last = r->index;
	h->log.last_term = r->term;
	replicated_set_stamp(h, r->stamp);
	/* This entry replaces all known configurations at its index or higher.
	 * The configuration of the snapshot can be one of them. */
	while (h->group.config_count > 0 &&
	       h->group.config[h->group.config_count - 1].index >= r->index)
		h->group.config_count--;
	if (h->group.config_count == 0) {
		h->group.config[0] = (struct config_at){0};
		h->group.config_count = 1;
	}
	rp->entries++;
	if (r->kind != RECORD_CONFIG)
		return 0;
	if (config_read(mp_span(r->payload, r->len), &e) < 0)
		return errtext(rp->et, -EBADMSG,
		    "group %u: entry %llu has an invalid configuration",
		    h->group_id, (unsigned long long)r->index);
	return group_config_add(h, r->index, r->stamp, &e);
}

static int
replay_peer(struct host *h, const struct record *r)
{
	struct peer *p;
	uint64_t id;

	if (r->len < PEER_RECORD_LEN_MIN)
		return -EBADMSG;
	id = get_le64(r->payload);
	if (id == h->identity.id) {
		/* Older releases stored `forgetful` in this record, not in the
		 * identity. */
		if (h->identity.format < IDENTITY_FORMAT_STARTED)
			h->identity.forgetful = get_le64(r->payload + 8) != 0;
		return 0;
	}
	p = host_peer(h, id);
	if (p == NULL) {
		if (h->peer_count == HOST_MEMBERS_MAX)
			return 0;
		p = &h->peer[h->peer_count++];
		*p = (struct peer){.id = id};
	}
	peer_record_read(r->payload, r->len, &p->known);
	return 0;
}

/*
 * Store in `rp` the configuration that was in force where the log begins.  This
 * configuration is used if neither the snapshot nor the log has one.
 */
static int
replay_start(struct replay *rp, const struct record *r)
{
	struct config_entry e;

	if (r->len <= 16)
		return 0;
	if (config_read(mp_span(r->payload + 16, r->len - 16), &e) < 0)
		return errtext(rp->et, -EBADMSG,
		    "the start of the log has an invalid configuration");
	rp->start_config.index = get_le64(r->payload + 8);
	rp->start_config.e = e;
	rp->has_start = true;
	return 0;
}

static int
replay_cb(const struct record *r, void *ctx)
{
	struct replay *rp = ctx;
	struct host *h = rp->host;

	if (r->group != h->group_id)
		return errtext(rp->et, -EBADMSG,
		    "the log has a record of a different group (%u)", r->group);
	history_count_record(h, r);
	if (record_is_entry(r->kind))
		return replay_entry(rp, h, r);
	if (r->kind == RECORD_PEER)
		return replay_peer(rp->host, r);
	if (r->kind == RECORD_DAMAGE)
		return 0; /* only the log itself uses this record */
	if (r->kind == RECORD_START || r->kind == RECORD_RESET)
		return replay_start(rp, r);
	if ((r->kind != RECORD_STATE && r->kind != RECORD_COMMIT) || r->len < 8)
		return errtext(rp->et, -EBADMSG,
		    "the log has an invalid record of kind %d", (int)r->kind);
	if (r->kind == RECORD_COMMIT)
		return replay_commit(h, get_le64(r->payload), rp->et);
	h->hard.term = r->term;
	h->hard.vote = get_le64(r->payload);
	return 0;
}

/* ---- a new directory --------------------------------------------------- */

static int
compare_members(const void *a, const void *b)
{
	const struct host_member *x = a, *y = b;

	return x->id < y->id ? -1 : x->id > y->id;
}

static int
get_first_config(struct host *h, struct config_entry *e, struct errtext *et)
{
	struct host_member m[HOST_MEMBERS_MAX];
	unsigned n = h->opt.bootstrap_count;
	bool self = false;

	if (n == 0)
		return errtext(et, -EINVAL,
		    "the data directory is empty: use --bootstrap to create a "
		    "cluster, or --join to join one");
	memcpy(m, h->opt.bootstrap, n * sizeof(m[0]));
	qsort(m, n, sizeof(m[0]), compare_members);
	memset(e, 0, sizeof(*e));
	for (unsigned i = 0; i < n; i++) {
		if (i > 0 && m[i].id == m[i - 1].id)
			return errtext(et, -EINVAL,
			    "the list of members contains server %llu twice",
			    (unsigned long long)m[i].id);
		e->config.member[i].id = m[i].id;
		e->config.member[i].voter = RAFT_VOTER_NEW;
		memcpy(e->address[i], m[i].address, HOST_ADDR_MAX);
		self |= m[i].id == h->opt.id &&
			strcmp(m[i].address, h->opt.address) == 0;
	}
	e->config.count = n;
	if (!self)
		return errtext(et, -EINVAL,
		    "the list of members does not contain this server (ID "
		    "%llu, address %s)",
		    (unsigned long long)h->opt.id, h->opt.address);
	return 0;
}

/*
 * Compute the cluster ID.  It is the same on all servers that start with the
 * same cluster name and members.
 *
 * If there is only one member, each bootstrap creates a different ID.  A sole
 * member that has lost its directory would immediately become leader with an
 * empty log.  The new ID keeps such a server out of its old cluster.
 */
static void
get_cluster_id(const struct host *h, const struct mp_buf *config, uint8_t *id)
{
	const char *name = h->opt.cluster != NULL ? h->opt.cluster : "";
	XXH128_canonical_t out;
	XXH3_state_t *s = XXH3_createState();

	if (s == NULL)
		abort();
	(void)XXH3_128bits_reset(s);
	(void)XXH3_128bits_update(s, name, strlen(name) + 1);
	(void)XXH3_128bits_update(s, config->data, config->len);
	if (h->opt.bootstrap_count == 1)
		(void)XXH3_128bits_update(s, h->identity.uuid, IDENTITY_ID_LEN);
	XXH128_canonicalFromHash(&out, XXH3_128bits_digest(s));
	(void)XXH3_freeState(s);
	memcpy(id, out.digest, IDENTITY_ID_LEN);
}

static void
get_random_id(const struct host *h, uint8_t *id)
{
	uint64_t in[3] = {h->opt.seed, h->now.wall_ms, h->opt.id};
	XXH128_canonical_t out;

	XXH128_canonicalFromHash(&out, XXH3_128bits(in, sizeof(in)));
	memcpy(id, out.digest, IDENTITY_ID_LEN);
}

static int
write_records(
    struct host *h, struct replay *rp, struct record *rec, size_t count)
{
	size_t size = 0, at = 0;
	struct iovec iov;
	uint8_t *buf;
	int err;

	for (size_t i = 0; i < count; i++)
		size += record_size(rec[i].len);
	buf = malloc(size);
	if (buf == NULL)
		return -ENOMEM;
	for (size_t i = 0; i < count; i++) {
		rec[i].group = h->group_id;
		memcpy(
		    buf + at + RECORD_HEADER_LEN, rec[i].payload, rec[i].len);
		record_seal(buf + at, &rec[i]);
		at += record_size(rec[i].len);
	}
	iov = (struct iovec){buf, size};
	err = wal_write(h->wal, &iov, 1);
	if (err == 0)
		err = wal_sync(h->wal);
	for (size_t i = 0; i < count && err == 0; i++)
		err = replay_cb(&rec[i], rp);
	free(buf);
	return err;
}

/*
 * Write and sync the first records of a new server: entry 1, which is already
 * committed, and the hard state.
 */
static int
write_first_entry(
    struct host *h, struct replay *rp, const struct mp_buf *config)
{
	static const uint8_t no_vote[8] = {0}, one[8] = {1};
	struct record rec[] = {
	    {.kind = RECORD_CONFIG,
		.index = 1,
		.term = BOOT_TERM,
		.payload = config->data,
		.len = (uint32_t)config->len},
	    {.kind = RECORD_STATE,
		.term = BOOT_TERM,
		.payload = no_vote,
		.len = sizeof(no_vote)},
	    {.kind = RECORD_COMMIT, .payload = one, .len = sizeof(one)},
	};

	return write_records(h, rp, rec, sizeof(rec) / sizeof(rec[0]));
}

/*
 * Write the first log record of a joining server, which has no entries yet.  If
 * the server finds no record at all when it restarts, it then knows that the
 * log was lost.
 */
static int
write_empty_state(struct host *h, struct replay *rp)
{
	static const uint8_t no_vote[8] = {0};
	struct record rec = {
	    .kind = RECORD_STATE, .payload = no_vote, .len = sizeof(no_vote)};

	return write_records(h, rp, &rec, 1);
}

/*
 * Create the identity of a joining server.  hello.c sets the cluster ID later.
 */
static int
create_joining(struct host *h, struct replay *rp)
{
	get_random_id(h, h->identity.uuid);
	h->identity.id = h->opt.id;
	h->identity.format = IDENTITY_FORMAT;
	h->identity.joining = !h->opt.early_vote;
	return write_empty_state(h, rp);
}

/* Set the identity of a new server, and write the first records of its log. */
static int
init_directory(struct host *h, struct replay *rp, struct errtext *et)
{
	struct config_entry e;
	struct mp_buf b;
	int err;

	if (h->opt.join_count > 0)
		return create_joining(h, rp);
	err = get_first_config(h, &e, et);
	if (err < 0)
		return err;
	mp_buf_init(&b);
	config_put(&b, &e);
	get_random_id(h, h->identity.uuid);
	if (b.failed)
		err = errtext(et, -ENOMEM, "out of memory");
	else
		get_cluster_id(h, &b, h->identity.cluster);
	h->identity.id = h->opt.id;
	h->identity.format = IDENTITY_FORMAT;
	if (err == 0)
		err = write_first_entry(h, rp, &b);
	mp_buf_release(&b);
	return err;
}

/* ---- entries that the cluster does not have ----------------------------- */

/*
 * Move the old log to quarantine/, and begin with an empty log.  The old log
 * and another server's log may have different entries with the same index and
 * term.  Raft would not detect this conflict.  The old files are kept, because
 * they may be the only copy of some writes.
 */
static int
move_own_log(struct host *h, struct errtext *et)
{
	const struct identity *id = &h->identity;
	char name[64];
	int error;

	/* Include the nonce, because the boot counter repeats if the same
	 * backup is restored twice. */
	(void)snprintf(name, sizeof(name), "old-copy-%llu-%08x",
	    (unsigned long long)id->boot,
	    (unsigned)(id->nonce[id->boot % IDENTITY_NONCES_MAX] >> 32));
	error = recover_move_away(h->disk, name);
	if (error < 0)
		return errtext(et, error,
		    "cannot move the log to 'quarantine/%s': %s", name,
		    strerror(-error));
	h->identity.kept = h->identity.kept_term = 0;
	host_log(h, HOST_WARN,
	    "event=log_moved to=quarantine/%s text=\"this server started with "
	    "an old copy of its directory and accepted writes that the other "
	    "members do not have\" "
	    "advice=\"see 'Old copies of a data directory' in "
	    "raftkit-recovery(7)\"",
	    name);
	return 0;
}

/* ---- opening ----------------------------------------------------------- */

static int
init_group(struct host *h)
{
	h->group_id = h->opt.group;
	h->ops = h->env.choose_machine(&h->identity);
	if (retains(h) && (h->records.scans = scans_new()) == NULL)
		return -ENOMEM;
	if (retains(h) &&
	    (h->log.index_writer = index_writer_new(h->group_id)) == NULL)
		return -ENOMEM;
	h->requests.watchers = watchers_new();
	h->requests.polls = polls_new();
	h->snap = calloc(1, sizeof(*h->snap));
	if (h->snap == NULL || h->requests.watchers == NULL ||
	    h->requests.polls == NULL)
		return -ENOMEM;
	/* Use an empty configuration until the log contains one.  A server that
	 * joins a cluster has no configuration at first. */
	h->group.config_count = 1;
	STAILQ_INIT(&h->replicate.held);
	TAILQ_INIT(&h->requests.released);
	shares_init(&h->requests.shares);
	window_reset(&h->requests.window, 0);
	for (int i = 0; i < REQUEST_STATE_COUNT; i++)
		TAILQ_INIT(&h->requests.queue[i]);
	h->fsm = host_new_fsm(h);
	if (h->fsm == NULL)
		return -ENOMEM;
	return recent_init(&h->recent, 1);
}

/* Open the archive.  If that fails, the server runs without it. */
static void
open_archive(struct host *h)
{
	int error;

	if (h->opt.archive_bytes == 0)
		return;
	error = archive_open(
	    &h->log.archive, h->disk, h->group_id, h->opt.archive_bytes);
	h->log.archives = error == 0;
	h->log.keeper = (struct wal_keeper){.ctx = &h->log.archive,
	    .take = archive_take,
	    .yield = archive_yield};
	if (error < 0)
		host_log(h, HOST_ERROR,
		    "event=archive_failed error=\"%s\" "
		    "advice=\"'raftsnap --at' cannot reach as far back: "
		    "check archive/ and its disk\"",
		    strerror(-error));
}

static int
open_log(struct host *h, struct replay *rp, bool fresh,
    struct wal_report *report, struct errtext *et)
{
	/* Each server that has ever run has a log with its term and its vote.
	 * A directory that raftsnap has restored has no log yet. */
	struct wal_options o = {.segment_size = h->opt.wal_segment_size,
	    .first_size = h->opt.wal_first_size,
	    .must_exist = h->identity.boot > 0 && !h->identity.has_own_entries,
	    .no_sync = h->opt.no_fsync,
	    .server_id = h->opt.id,
	    .nonce = h->opt.seed,
	    .snapshot_index = h->applied};
	int err = fresh ? first_start_prepare(h, &o, et) : 0;

	if (err < 0)
		return err;
	if (retains(h)) {
		err = retain_open(h, et);
		if (err < 0)
			return err;
		o.keeper = &h->log.keeper;
	} else {
		open_archive(h);
		o.keeper = h->log.archives ? &h->log.keeper : NULL;
		o.prefers_latency = true;
	}
	err = wal_open(h->disk, &o, replay_cb, rp, &h->wal, report, et);
	if (err < 0)
		return err;
	if (report->torn_bytes > 0)
		host_log(h, HOST_WARN, "event=torn_tail bytes=%llu",
		    (unsigned long long)report->torn_bytes);
	if (report->damaged > 0)
		host_log(h, HOST_ERROR,
		    "event=damaged_log problems=%llu text=\"%s\" "
		    "advice=\"check the disk, and find the damage with "
		    "'raftwal check'\"",
		    (unsigned long long)report->damaged, report->text);
	return 0;
}

static int
start_core(struct host *h, const struct replay *rp, struct errtext *et)
{
	const struct wal_group *wg;
	struct raft_config config[GROUP_CONFIGS_MAX];
	uint64_t config_index[GROUP_CONFIGS_MAX];
	struct raft_boot boot = {.hard = h->hard,
	    .first = 1,
	    .commit = h->commit,
	    .run = rp->run,
	    .run_count = rp->run_count,
	    .last = h->recent.last,
	    .config = config,
	    .config_index = config_index,
	    .config_count = 0};
	size_t n = wal_groups(h->wal, &wg);
	struct raft_run *runs = NULL;
	bool reset;
	int err = snapshot_boot_match(
	    h, &rp->snapshot, rp->run, rp->run_count, &reset, &boot, et);

	if (err < 0)
		return err;
	if (reset) {
		boot.run_count = 0;
		boot.last = boot.first - 1;
		boot.hard = h->hard;
	}
	if (boot.commit < boot.first - 1)
		boot.commit = boot.first - 1;
	if (boot.commit > boot.last)
		boot.commit = boot.last;
	h->commit = boot.commit;
	for (size_t i = 0; i < n; i++) {
		if (wg[i].group != h->group_id || !wg[i].damaged)
			continue;
		boot.damaged = true;
		host_log(h, HOST_ERROR,
		    "event=damaged_group group=%u first=%llu last=%llu "
		    "last_known=%llu "
		    "advice=\"if no member has the missing entries, see "
		    "raftkit-recovery(7)\"",
		    h->group_id, (unsigned long long)wg[i].first,
		    (unsigned long long)wg[i].last,
		    (unsigned long long)wg[i].last_known);
	}
	for (unsigned i = 0; i < h->group.config_count; i++) {
		if (h->group.config[i].e.config.count == 0)
			continue;
		config[boot.config_count] = h->group.config[i].e.config;
		config_index[boot.config_count++] = h->group.config[i].index;
	}
	if (retains(h))
		err = retain_init_core(h, reset, &boot, &runs, et);
	if (err == 0 && boot.first > 1 && boot.prev_term == 0)
		err = errtext(et, -EBADMSG,
		    "the oldest segment of the log is missing: run 'raftwal "
		    "repair --write'");
	if (err == 0) {
		boot.doubt = data_loss_start(h);
		boot.promise_ns = rp->promise_ns;
		err = core_create(h, &boot, et);
	}
	free(runs);
	return err;
}

/*
 * After each message from the leader, this server promises not to vote for
 * another server for a while.  Return the duration of this promise, or 0 if
 * leases are not in use.  The identity file stores the duration, because the
 * election timeout may be shorter after a restart.
 */
static uint64_t
get_promise_ns(const struct host *h)
{
	return h->opt.lease_drift_ppm != 0 ? h->opt.election_ns : 0;
}

/*
 * Update the identity's promise_ns: how long this server refuses to vote after
 * a message from the leader.  Return the previous value.
 */
static uint64_t
update_promise(struct host *h)
{
	uint64_t before = h->identity.promise_ns;

	if (before > get_promise_ns(h))
		h->turn.promise_until = h->now.mono_ns + before;
	else
		h->identity.promise_ns = get_promise_ns(h);
	return before;
}

void
boot_end_promise(struct host *h)
{
	h->turn.promise_until = 0;
	h->identity.promise_ns = get_promise_ns(h);
	probe_save_identity(h);
}

static int
check_identity(struct host *h, bool fresh, struct errtext *et)
{
	if (!fresh && h->identity.id != h->opt.id)
		return errtext(et, -EINVAL,
		    "the data directory belongs to server %llu, not to server "
		    "%llu",
		    (unsigned long long)h->identity.id,
		    (unsigned long long)h->opt.id);
	/* Without --join, no member could add this server, so it would never
	 * serve requests. */
	if (!fresh && h->opt.group == HOST_GROUP_DEFAULT &&
	    h->opt.join_count == 0 && hello_is_unbound(h->identity.cluster))
		return errtext(et, -EINVAL,
		    "this server has not joined a cluster yet: start it with "
		    "--join again, or with another data directory");
	return 0;
}

int
boot_open(struct host *h, struct errtext *et)
{
	struct wal_report report = {0};
	struct replay rp = {.host = h, .et = et};
	bool fresh;
	int err = identity_read(h->disk, &h->identity, et);

	fresh = err == -ENOENT;
	if (err < 0 && !fresh)
		return err;
	if (fresh)
		h->identity.streams = h->opt.streams;
	err = check_identity(h, fresh, et);
	if (err == 0)
		err = init_group(h);
	if (err == 0 && h->identity.has_own_entries)
		err = move_own_log(h, et);
	if (err == 0 && !fresh)
		err = snapshot_boot_load(h, et);
	if (err == 0) {
		rp.snapshot = h->group.config[0];
		h->state.applied_at_boot = h->applied;
		err = open_log(h, &rp, fresh, &report, et);
	}
	if (err == 0 && fresh)
		err = init_directory(h, &rp, et);
	if (err == 0 && h->group.config_count == 1 &&
	    h->group.config[0].e.config.count == 0 && rp.has_start)
		h->group.config[0] = rp.start_config;
	if (err == 0 && !fresh && report.records == 0)
		err = !h->identity.has_own_entries &&
			      (h->identity.boot > 0 ||
				  h->state.applied_at_boot == 0)
			  ? errtext(et, -EBADMSG, "the log is missing")
			  : write_empty_state(h, &rp);
	h->identity.has_own_entries = false;
	/* Only raftsnap creates an identity without a start. */
	if (!fresh && h->identity.boot == 0)
		h->identity.restored = h->log.last;
	if (err == 0) {
		/* If one copy of the identity was lost, the other copy may lack
		 * the nonce of the last start.  Mark that nonce as unknown. */
		h->identity
		    .nonce[(h->identity.boot + 1) % IDENTITY_NONCES_MAX] = 0;
		h->identity.boot += 1 + h->identity.boots_missed;
		h->nonce = XXH3_64bits_withSeed(
			       h->identity.uuid, IDENTITY_ID_LEN, h->opt.seed) |
			   1;
		h->identity.nonce[h->identity.boot % IDENTITY_NONCES_MAX] =
		    h->nonce;
		rp.promise_ns = update_promise(h);
		err = identity_write(h->disk, &h->identity, et);
	}
	if (err == 0)
		err = start_core(h, &rp, et);
	if (err == 0 && retains(h)) {
		retain_check(h);
		h->records.damage.suspects_archive = retain_lacks_segments(h);
	}
	if (err == 0 && report.damaged + (retains(h) ? report.repaired : 0) > 0)
		repair_plan(h);
	free(rp.run);
	if (err < 0)
		return err;
	host_log(h, HOST_INFO,
	    "event=open group=%u term=%llu last=%llu applied=%llu "
	    "boot=%llu records=%llu",
	    h->group_id, (unsigned long long)h->hard.term,
	    (unsigned long long)h->recent.last, (unsigned long long)h->applied,
	    (unsigned long long)h->identity.boot,
	    (unsigned long long)report.records);
	host_update_links(h);
	return 0;
}

void
boot_free(struct host *h)
{
	struct held_message *m;

	while ((m = STAILQ_FIRST(&h->replicate.held)) != NULL) {
		STAILQ_REMOVE_HEAD(&h->replicate.held, link);
		free(m);
	}
	send_release(h);
	watchers_free(h->requests.watchers);
	polls_free(h->requests.polls);
	shares_release(&h->requests.shares);
	scans_free(h->records.scans);
	if (h->fsm != NULL)
		h->ops->free(h->fsm);
	recent_release(&h->recent);
	free(h->replicate.runs);
	free(h->raft);
	if (h->snap != NULL)
		mp_buf_release(&h->snap->config);
	free(h->snap);
}

/*
 * compact.c - on a stopped server, delete the log entries that a snapshot
 * covers.
 */
#include "raftwal/repair/compact.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/wire/mp.h"

#include "raftwal/file/bytes.h"

#define PEERS_MAX 64

/* Data that the truncated log needs from the old segments. */
struct collected {
	uint32_t group;
	uint64_t index, term; /* last entry of the snapshot */
	uint64_t term_found;  /* term of that entry in the log */
	uint64_t config_index;
	struct mp_buf config; /* configuration at `index` */
	uint64_t commit;
	struct mp_buf peer[PEERS_MAX]; /* latest sealed record for each peer */
	uint64_t peer_id[PEERS_MAX];
	unsigned peers;
	/* segment that contains the entry at `index` + 1, or 0 */
	uint64_t keep;
	/* `lowest`: first segment; `used`: last segment with batches */
	uint64_t lowest, used;
};

static void
store_config(struct collected *g, uint64_t index, const uint8_t *p, size_t len)
{
	if (index > g->index || index < g->config_index)
		return;
	g->config_index = index;
	mp_buf_reset(&g->config);
	mp_put_raw(&g->config, p, len);
}

static int
store_peer(struct collected *g, const struct record *r)
{
	uint64_t id = get_le64(r->payload);
	unsigned i = 0;

	while (i < g->peers && g->peer_id[i] != id)
		i++;
	if (i == PEERS_MAX)
		return -EBADMSG;
	if (i == g->peers) {
		g->peer_id[g->peers++] = id;
		mp_buf_init(&g->peer[i]);
	}
	mp_buf_reset(&g->peer[i]);
	record_put(&g->peer[i], r);
	return g->peer[i].failed ? -ENOMEM : 0;
}

static int
collect_record(const struct record *r, void *ctx)
{
	struct collected *g = ctx;
	const uint8_t *p = r->payload;

	if (r->kind == RECORD_PEER && r->len >= 8)
		return store_peer(g, r);
	if (r->group != g->group)
		return 0;
	if (record_is_entry(r->kind) && r->index == g->index)
		g->term_found = r->term;
	if (r->kind == RECORD_CONFIG)
		store_config(g, r->index, p, r->len);
	if ((r->kind == RECORD_START || r->kind == RECORD_RESET) && r->len > 16)
		store_config(g, get_le64(p + 8), p + 16, r->len - 16);
	if (r->kind == RECORD_COMMIT && r->len >= 8 && get_le64(p) > g->commit)
		g->commit = get_le64(p);
	return 0;
}

static int
collect_place(const struct wal_place *p, const struct record *r, void *ctx)
{
	struct collected *g = ctx;

	if (g->lowest == 0)
		g->lowest = strtoull(p->file + 4, NULL, 16);
	if (strcmp(p->what, "batch") == 0)
		g->used = strtoull(p->file + 4, NULL, 16);
	if (r != NULL && !p->hidden && record_is_entry(r->kind) &&
	    r->group == g->group && r->index == g->index + 1 && g->keep == 0)
		g->keep = strtoull(p->file + 4, NULL, 16);
	return 0;
}

static int
check_snapshot(
    struct collected *g, const struct wal_group *log, struct errtext *et)
{
	uint64_t term = g->term_found;

	if (log == NULL)
		return errtext(et, -EBADMSG, "the log has no group %u",
		    (unsigned)g->group);
	if (log->damaged)
		return errtext(et, -EBADMSG,
		    "entries are missing in the log: repair it first with "
		    "'raftwal repair'");
	if (g->index + 1 == log->first)
		term = log->prev_term;
	if (g->index + 1 < log->first || g->index > log->last ||
	    term != g->term)
		return errtext(et, -EBADMSG,
		    "the snapshot ends with entry %" PRIu64 " of term %" PRIu64
		    ", but the log does not contain this entry",
		    g->index, g->term);
	if (g->config.len == 0)
		return errtext(et, -EBADMSG,
		    "the log does not contain the list of members at index "
		    "%" PRIu64,
		    g->index);
	return 0;
}

static int
put_start(
    struct mp_buf *b, const struct collected *g, const struct wal_group *log)
{
	struct record r = {.group = g->group, .kind = RECORD_START};
	struct mp_buf payload;
	uint8_t eight[8];

	mp_buf_init(&payload);
	put_le64(eight, g->index);
	mp_put_raw(&payload, eight, sizeof(eight));
	put_le64(eight, g->config_index);
	mp_put_raw(&payload, eight, sizeof(eight));
	mp_put_raw(&payload, g->config.data, g->config.len);
	r.term = g->term;
	r.payload = payload.data;
	r.len = (uint32_t)payload.len;
	if (!payload.failed)
		record_put(b, &r);
	b->failed |= payload.failed;
	mp_buf_release(&payload);
	put_le64(eight, log->vote);
	r = (struct record){.group = g->group,
	    .kind = RECORD_STATE,
	    .term = log->term,
	    .payload = eight,
	    .len = sizeof(eight)};
	record_put(b, &r);
	put_le64(eight, g->commit > g->index ? g->commit : g->index);
	r.kind = RECORD_COMMIT;
	r.term = 0;
	record_put(b, &r);
	for (unsigned i = 0; i < g->peers; i++)
		mp_put_raw(b, g->peer[i].data, g->peer[i].len);
	return b->failed ? -ENOMEM : 0;
}

static int
truncate_log(
    struct wal *wal, const struct collected *g, struct compact_result *result)
{
	const struct wal_group *log = wal_find_group(wal, g->group);
	struct mp_buf b;
	struct iovec iov;
	uint64_t dropped = 0;
	int error;

	mp_buf_init(&b);
	error = put_start(&b, g, log);
	if (error == 0) {
		iov = (struct iovec){b.data, b.len};
		error = wal_write(wal, &iov, 1);
	}
	mp_buf_release(&b);
	if (error == 0)
		error = wal_sync(wal);
	do {
		if (error == 0)
			error = wal_compact(wal, &dropped);
		result->segments += error == 0 ? dropped : 0;
	} while (error == 0 && dropped > 0);
	return error;
}

bool
compact_name_read(
    const char *name, uint32_t *group, uint64_t *term, uint64_t *index)
{
	int end = 0;

	return sscanf(name, "%" SCNu32 "-%" SCNu64 "-%" SCNu64 ".snap%n", group,
		   term, index, &end) == 3 &&
	       end > 0 && name[end] == '\0';
}

/*
 * Sync the snapshot and its directory before deleting the entries that the
 * snapshot covers.  The snapshot may not be durable yet if it was copied here,
 * or was created shortly before a crash.
 */
static int
sync_snapshot(struct disk *disk, const char *path, struct errtext *et)
{
	const struct disk_ops *ops = disk->ops;
	struct disk_file *f;
	int error = ops->open(disk->ctx, path, DISK_WRITE, &f);

	if (error == 0) {
		error = ops->sync(disk->ctx, f);
		ops->close(disk->ctx, f);
	}
	/* The data directory, which contains snap/, was already synced when the
	 * log was opened. */
	if (error == 0)
		error = ops->sync_dir(disk->ctx, "snap");
	return error == 0 ? 0
			  : errtext(et, error, "cannot sync '%s': %s", path,
				strerror(-error));
}

int
compact_run(struct disk *disk, const struct wal_options *options,
    const struct compact_snapshot *snapshot, bool write,
    struct compact_result *result, struct errtext *et)
{
	uint32_t group = snapshot->group;
	uint64_t index = snapshot->index, term = snapshot->term;
	struct collected g = {.group = group, .index = index, .term = term};
	struct wal_options opt = *options;
	struct wal *wal = NULL;
	int error;

	memset(result, 0, sizeof(*result));
	mp_buf_init(&g.config);
	opt.read_only = !write;
	error = wal_walk(disk, collect_place, &g, et);
	if (error == 0)
		error =
		    wal_open(disk, &opt, collect_record, &g, &wal, NULL, et);
	if (error == 0)
		error = check_snapshot(&g, wal_find_group(wal, group), et);
	if (error == 0) {
		result->first = index + 1;
		if (write)
			error = sync_snapshot(disk, snapshot->path, et);
		if (write && error == 0)
			error = truncate_log(wal, &g, result);
		else if (!write)
			result->segments =
			    (g.keep == 0 ? g.used : g.keep) - g.lowest;
		if (error < 0 && et != NULL && et->text[0] == '\0')
			(void)errtext(et, error, "cannot truncate the log: %s",
			    strerror(-error));
	}
	wal_close(wal);
	mp_buf_release(&g.config);
	for (unsigned i = 0; i < g.peers; i++)
		mp_buf_release(&g.peer[i]);
	return error;
}

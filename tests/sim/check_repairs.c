/*
 * check_repairs.c - check that `raftwal repair` hides no record.
 */
#include "tests/sim/check_repairs.h"

#include <errno.h>
#include <inttypes.h>

#include "raftwal/archive/stream_log.h"
#include "raftwal/directory/identity.h"
#include "raftwal/log/scan.h"
#include "raftwal/tool/replica/repair_archive.h"
#include "raftwal/tool/replica/stream_replica.h"
#include "tests/sim/alloc.h"
#include "tests/sim/marks.h"

#define COPIES 4
#define STRIDE 32 /* entries that one search reads */

static uint8_t buf[1 << 21];

/* Read entries of one term, from `from` on.  Return the last one, or 0. */
static uint64_t
read_entries(struct stream_log *log, const struct rebuild_options *state,
    uint64_t from, uint64_t to, size_t *len)
{
	const uint64_t term = rebuild_term_of(state, from);
	uint64_t last;

	while (to > from && rebuild_term_of(state, to) != term)
		to--;
	return stream_log_read(
		   log, from, to, term, buf, sizeof(buf), len, &last) == 0
		   ? last
		   : 0;
}

/* Go backwards, so that no read continues where the previous one has ended. */
static void
find_readable(struct disk *disk, const struct stream_replica *r, bool *has)
{
	struct stream_log *log;
	size_t len;

	if (stream_log_open(disk, r->log.group, &log) < 0)
		abort();
	for (uint64_t to = r->log.last, after; to > r->base; to = after) {
		after = to - r->base > STRIDE ? to - STRIDE : r->base;
		for (uint64_t i = after + 1; i <= to;) {
			const uint64_t last =
			    read_entries(log, &r->log, i, to, &len);

			if (last == 0)
				i++;
			while (i <= last)
				has[i++] = true;
		}
	}
	stream_log_close(log);
}

void
readable_list(struct disk *disk, struct readable *r)
{
	struct stream_replica replica = {0};
	struct identity id;

	*r = (struct readable){0};
	if (identity_read(disk, &id, NULL) == 0 && id.streams &&
	    stream_replica_read(disk, &replica, NULL) == 0) {
		r->count = replica.log.last + 1;
		r->has = nonnull(calloc(r->count, sizeof(*r->has)));
		find_readable(disk, &replica, r->has);
	}
	stream_replica_release(&replica);
}

uint64_t
readable_find_lost(struct disk *disk, struct readable *before)
{
	struct readable after = {0};
	uint64_t lost = 0;

	if (before->has != NULL)
		readable_list(disk, &after);
	for (uint64_t i = 0; i < before->count && lost == 0; i++)
		if (before->has[i] && (i >= after.count || !after.has[i]))
			lost = i;
	free(after.has);
	free(before->has);
	return lost;
}

/* ---- repairs of copies --------------------------------------------------- */

/* A peer that has the entries of the intact disk up to `last`. */
struct short_peer {
	struct stream_replica replica;
	struct stream_log *log;
	uint64_t last;
};

static int
fetch_cb(void *ctx, uint32_t group, uint64_t from, uint64_t to,
    struct repair_entries *e, struct errtext *et)
{
	struct short_peer *p = ctx;

	(void)group;
	*e = (struct repair_entries){.records = buf,
	    .from = from,
	    .prev_term = rebuild_term_of(&p->replica.log, from - 1),
	    .commit = p->last};
	if (from <= p->last)
		e->to = read_entries(p->log, &p->replica.log, from,
		    to < p->last ? to : p->last, &e->len);
	return e->to != 0 ? 0 : errtext(et, -ENOENT, "entry not found");
}

/* Delete a segment of wal/, or overwrite one of its blocks with zeroes. */
static void
damage_segment(struct disk *d, uint64_t number, struct prng *p)
{
	static const uint8_t zeroes[SIMDISK_PAGE];
	char path[SEGMENT_PATH_LEN];
	struct disk_file *f;

	segment_path(number, path);
	if (prng_below(p, 2) == 0) {
		(void)d->ops->unlink(d->ctx, path);
	} else if (d->ops->open(d->ctx, path, DISK_WRITE, &f) == 0) {
		(void)d->ops->write(d->ctx, f, zeroes, sizeof(zeroes),
		    prng_range(p, 1, 8) * sizeof(zeroes));
		d->ops->close(d->ctx, f);
	}
}

/* Damage wal/.  Sometimes let the next write begin a segment. */
static void
damage_log(struct disk *d, const struct wal_options *opt, struct prng *p)
{
	uint64_t first, last;
	struct wal *wal;

	if (wal_open(d, opt, NULL, NULL, &wal, NULL, NULL) < 0)
		return;
	first = wal_first_segment(wal);
	last = wal_last_segment(wal);
	if (prng_below(p, 2) == 0)
		(void)wal_roll(wal);
	wal_close(wal);
	for (uint64_t n = prng_range(p, 1, 3); n > 0; n--)
		damage_segment(d, prng_range(p, first, last), p);
}

/*
 * Start the log once if its last batch now looks like an unfinished write.  Any
 * start cuts that batch, also if some of its entries are readable.
 */
static void
cut_torn_write(struct disk *d, const struct wal_options *opt)
{
	struct wal_report report;
	struct wal *wal;

	if (wal_check(d, NULL, NULL, &report, NULL) == 0 &&
	    report.torn_bytes > 0 &&
	    wal_open(d, opt, NULL, NULL, &wal, NULL, NULL) == 0)
		wal_close(wal);
}

/* Let the peer's log end among the unreadable entries, or anywhere. */
static uint64_t
choose_peer_end(const struct readable *r, uint64_t base, struct prng *p)
{
	uint64_t end = prng_below(p, r->count + 1), lost = 0;

	if (prng_below(p, 4) == 0)
		return end;
	for (uint64_t i = base + 1; i < r->count; i++)
		if (!r->has[i] && prng_below(p, ++lost) == 0)
			end = i;
	return end;
}

static void
repair_copy(struct server *s, struct short_peer *peer, struct prng *p)
{
	struct simdisk *copy = simdisk_clone(s->disk, 0, 0);
	const struct repair_options opt = {
	    .wal = {.server_id = s->id,
		.nonce = prng_next(p) | 1,
		.segment_size = WAL_SEGMENT_SIZE_MIN},
	    .write = true,
	    .fetch = fetch_cb,
	    .fetch_ctx = peer};
	struct disk *d = simdisk_disk(copy);
	struct repair_result result = {0};
	struct errtext et = {""};
	struct readable before;
	uint64_t lost;

	damage_log(d, &opt.wal, p);
	cut_torn_write(d, &opt.wal);
	readable_list(d, &before);
	peer->last = choose_peer_end(&before, peer->replica.base, p);
	(void)repair_with_archive(d, &opt, &result, &et);
	if (result.steps > 0)
		mark(MARK_REPAIR_COPY);
	lost = readable_find_lost(d, &before);
	if (lost != 0)
		sim_fail(s->sim,
		    "repair: a copy of s%u can no longer read entry %" PRIu64,
		    s->number + 1, lost);
	simdisk_free(copy);
}

void
repairs_check_copies(struct server *s)
{
	struct simdisk *intact = simdisk_clone(s->disk, 0, 0);
	struct disk *d = simdisk_disk(intact);
	struct short_peer peer = {0};
	struct prng p;

	prng_init(&p, s->sim->options.seed, PRNG_ARCHIVE + 1);
	if (stream_replica_read(d, &peer.replica, NULL) == 0 &&
	    stream_log_open(d, s->sim->group, &peer.log) == 0)
		for (int i = 0; i < COPIES && !s->sim->failed; i++)
			repair_copy(s, &peer, &p);
	stream_log_close(peer.log);
	stream_replica_release(&peer.replica);
	simdisk_free(intact);
}

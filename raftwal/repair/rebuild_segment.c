/*
 * rebuild_segment.c - rebuild damaged or missing segments in the archive of a
 * stream group.
 *
 * A new segment has as many batches as the original.  If several consecutive
 * segments were lost, the last new one has all their entries, and each other
 * one has one batch without records.
 */
#include "raftwal/repair/rebuild_segment.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftwal/archive/archive_view.h"
#include "raftwal/archive/stream_log.h"
#include "raftwal/directory/identity.h"
#include "raftwal/file/bytes.h"
#include "raftwal/file/crc32c.h"
#include "raftwal/log/scan.h"

#define NEW_SEGMENT \
	ARCHIVE_VIEW_DIR "/renewed" /* temporary name of the new segment */
#define READ_LEN (1u << 20)
#define TRY_ENTRIES 16 /* entries that rebuild_try() holds in memory */
#define RUN_MAX 16     /* maximum number of new segments per call */

struct numbers {
	uint64_t *number; /* in ascending order */
	size_t count, cap;
};

/* State while segments [first..next) are rebuilt. */
struct rebuild {
	struct disk *disk;
	const struct rebuild_options *opt;
	struct errtext *et;
	struct identity id;
	struct stream_log *kept;
	struct numbers segments;
	uint64_t live; /* first segment that is not archived */
	uint64_t first, next;
	uint64_t from, to; /* entries [from..to) */
	uint64_t batches, sequence, state;
	uint32_t chain;
	/* The last new batch must have the checksum next_chain, because the
	 * next segment refers to this checksum. */
	bool must_fit;
	uint32_t next_chain;
	/* Entries that another member sent.  `received_at` is the index of the
	 * first one. */
	const uint8_t *received, *received_end;
	uint64_t received_at;
	/* number of fetches since the last successful local read */
	unsigned fetched;
	/* the current batch */
	uint8_t *records, *batch;
	size_t len, cap, batch_cap;
	uint32_t count;
};

/* ---- list of segments -------------------------------------------------- */

static int
add_number(void *arg, const char *name)
{
	struct numbers *n = arg;
	char path[SEGMENT_PATH_LEN];
	uint64_t number, *more;

	if (sscanf(name, "%16" SCNx64 ".wal", &number) != 1)
		return 0;
	segment_path(number, path);
	if (strcmp(path + 4, name) != 0)
		return 0;
	if (n->count == n->cap) {
		n->cap = n->cap == 0 ? 64 : n->cap * 2;
		more = reallocarray(n->number, n->cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		n->number = more;
	}
	n->number[n->count++] = number;
	return 0;
}

/*
 * List all segments, and set *live to the first one that is not archived.  List
 * wal/ before the archive, so that no segment is missed if it is archived
 * during the listing.
 */
static int
list_all(struct disk *disk, struct numbers *segments, uint64_t *live)
{
	struct archive_view archive = {.under = *disk, .last = UINT64_MAX};
	struct disk all = archive_view_disk(&archive);
	struct numbers used = {0};
	int error = disk->ops->list(disk->ctx, "wal", add_number, &used);

	*live = used.count > 0 ? used.number[0] : 0;
	free(used.number);
	if (error == 0 && *live == 0)
		error = -ENOENT;
	*segments = (struct numbers){0};
	return error < 0 ? error
			 : all.ops->list(all.ctx, "wal", add_number, segments);
}

/* ---- content of a segment ---------------------------------------------- */

struct content {
	const struct rebuild_options *opt;
	/* Read the whole segment, not only up to its first entry. */
	bool to_end;
	bool any;	   /* the segment contains batches */
	bool starts_valid; /* the first batch is undamaged */
	bool is_damaged;
	struct batch_head first, last;
	uint64_t low, high; /* first and last committed entry, or 0 */
	/* previously written entries at or above this index were replaced */
	uint64_t replaced;
	/* highest index in a START or RESET; older entries may be archived */
	uint64_t start;
	uint64_t batches;
};

uint64_t
rebuild_term_of(const struct rebuild_options *o, uint64_t index)
{
	size_t lo = 0, hi = o->terms;

	if (index > o->last)
		return 0;
	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (o->term[mid].first <= index)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo > 0 ? o->term[lo - 1].term : 0;
}

static int
visit_batch(void *ctx, const struct scan_batch *b)
{
	struct content *s = ctx;

	if (!s->any) {
		s->starts_valid = b->valid && !s->is_damaged &&
				  b->offset == SEGMENT_HEADER_LEN;
		s->first = *b->head;
	}
	s->any = true;
	s->last = *b->head;
	s->batches++;
	return 0;
}

static int
visit_record(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	struct content *s = ctx;

	(void)pos, (void)b;
	if (r->group != s->opt->group)
		return 0;
	if ((r->kind == RECORD_START || r->kind == RECORD_RESET) &&
	    r->len >= 8 && get_le64(r->payload) > s->start)
		s->start = get_le64(r->payload);
	if (!record_is_entry(r->kind))
		return 0;
	if (r->term != rebuild_term_of(s->opt, r->index)) {
		if (r->index < s->replaced)
			s->replaced = r->index;
		return 0;
	}
	if (!ok)
		return 0;
	if (s->low == 0)
		s->low = r->index;
	s->high = r->index;
	s->replaced = UINT64_MAX;
	return !s->to_end;
}

static int
visit_problem(void *ctx, const struct wal_problem *p)
{
	struct content *s = ctx;

	(void)p;
	s->is_damaged = true;
	return 0;
}

static int
read_segment(struct disk *disk, const struct rebuild_options *opt,
    uint64_t number, bool to_end, struct content *out)
{
	static const struct scan_visitor visitor = {.batch = visit_batch,
	    .record = visit_record,
	    .problem = visit_problem};
	struct archive_view archive = {
	    .under = *disk, .first = number, .last = number};
	struct disk one = archive_view_disk(&archive);
	struct scan scan;
	int error;

	*out = (struct content){
	    .opt = opt, .to_end = to_end, .replaced = UINT64_MAX};
	error = scan_init(&scan, &one, NULL);
	if (error < 0)
		return error;
	scan.live = true;
	error = scan_run(&scan, &visitor, out, NULL);
	scan_release(&scan);
	return error < 0 ? error : 0;
}

/* ---- search for damage ------------------------------------------------- */

struct finding {
	uint64_t first, live, number;
	struct wal_problem *problem;
	const struct rebuild_options *opt;
};

static int
report_segment(void *ctx, const struct scan_batch *b)
{
	const struct rebuild_options *opt = ((struct finding *)ctx)->opt;

	if (opt->reached != NULL && b->valid)
		opt->reached(opt->fetch_ctx, b->segment->number);
	return 0;
}

static int
store_problem(void *ctx, const struct wal_problem *p)
{
	struct finding *f = ctx;
	uint64_t number;

	if (!wal_is_damage(p) ||
	    sscanf(p->file, "wal/%16" SCNx64 ".wal", &number) != 1)
		return 0;
	/* The scan reports the first segment after the gap.  Step back to the
	 * last missing segment. */
	if (strcmp(p->problem, "missing") == 0)
		number--;
	/* If the end of the last archived segment is missing, the scan reports
	 * this problem at the start of the next segment. */
	if (number == f->live && p->offset == SEGMENT_HEADER_LEN)
		number--;
	/* Ignore segments that are not archived or are out of range. */
	if (number < f->live && number >= f->first) {
		f->number = number;
		*f->problem = *p;
	}
	return 1;
}

/*
 * Check whether segments are missing at the beginning of the log.  This finding
 * replaces a later one, because the caller continues after the first damage.
 */
static int
find_missing_start(struct disk *disk, const struct rebuild_options *opt,
    const struct numbers *segments, struct finding *f)
{
	struct content content = {0};
	struct identity id;
	uint64_t start = 0;
	int error = 0;

	for (size_t i = 0;
	     i < segments->count && content.low == 0 && error == 0; i++) {
		/* A damaged segment does not show its first entry. */
		if (f->number != 0 && segments->number[i] >= f->number)
			return 0;
		error = read_segment(
		    disk, opt, segments->number[i], false, &content);
		if (content.start > start)
			start = content.start;
	}
	/* Without any entry, only the start of wal/ shows what was archived. */
	if (content.low == 0)
		content.low = start + 1;
	/* Read the identity last, because a server updates it before it deletes
	 * a segment. */
	if (error == 0)
		error = identity_read(disk, &id, NULL);
	if (error < 0 || content.low <= id.kept + 1 || segments->number[0] == 1)
		return error;
	f->number = segments->number[0] - 1;
	*f->problem = (struct wal_problem){
	    .group = opt->group, .index = id.kept + 1, .problem = "missing"};
	segment_path(f->number, f->problem->file);
	(void)snprintf(f->problem->detail, sizeof(f->problem->detail),
	    "the first segments are missing");
	return 0;
}

int
rebuild_find(struct disk *disk, const struct rebuild_options *opt,
    uint64_t first, uint64_t last, uint64_t *number,
    struct wal_problem *problem)
{
	static const struct scan_visitor visitor = {
	    .batch = report_segment, .problem = store_problem};
	struct archive_view archive = {.under = *disk, .first = first};
	struct disk all = archive_view_disk(&archive);
	struct finding f = {.first = first, .problem = problem, .opt = opt};
	struct numbers segments;
	struct scan scan;
	int error = list_all(disk, &segments, &f.live);

	if (error == 0) {
		archive.last = last < f.live ? last : f.live;
		error = scan_init(&scan, &all, NULL);
	}
	if (error == 0) {
		scan.live = true;
		error = scan_run(&scan, &visitor, &f, NULL);
		scan_release(&scan);
	}
	/* The scan returns 1 after any damage, even outside the archive. */
	if (error > 0 && f.number != 0)
		error = 0;
	if (error == 0 && segments.count > 0 && first == 0)
		error = find_missing_start(disk, opt, &segments, &f);
	free(segments.number);
	*number = f.number;
	return error < 0 ? error : f.number != 0;
}

int
rebuild_range(
    struct disk *disk, uint64_t number, uint64_t *first, uint64_t *last)
{
	struct numbers segments;
	uint64_t live;
	size_t i = 0;
	int error = list_all(disk, &segments, &live);

	while (error == 0 && i < segments.count && segments.number[i] < number)
		i++;
	*first = error == 0 && i > 0 ? segments.number[i - 1] : 0;
	/* Include the three segments after segment `number`, because only later
	 * segments show which entries segment `number` should contain. */
	*last = error == 0 && i + 3 < segments.count ? segments.number[i + 3]
						     : UINT64_MAX;
	free(segments.number);
	return error;
}

/* ---- plan of the new segments ------------------------------------------ */

/*
 * Find the last batch and the last valid entry before segment i.  A leader may
 * have replaced entries without committing the replacements.  In that case, the
 * next leader resent the original entries, and the resent copies may be in the
 * segment that is being rebuilt.
 */
static int
find_previous(struct rebuild *r, size_t i, struct content *last)
{
	uint64_t high = 0, replaced = UINT64_MAX;
	int error = 0;

	*last = (struct content){0};
	while (i-- > 0 && error == 0 && (!last->any || high == 0)) {
		struct content content;

		error = read_segment(
		    r->disk, r->opt, r->segments.number[i], true, &content);
		if (!last->any)
			*last = content;
		if (content.replaced < replaced)
			replaced = content.replaced;
		high = content.high < replaced ? content.high : replaced - 1;
	}
	if (error == 0)
		error = identity_read(r->disk, &r->id, r->et);
	r->from = (high > r->id.kept ? high : r->id.kept) + 1;
	return error;
}

/*
 * An original segment can return after a rebuild, for example from a backup.
 * The rebuilt segments after it then repeat its sequence numbers, which end
 * with `used`.  Advance *end past them, beginning at segment i.  The last one
 * has all their entries, and must keep them, because it may have the only copy.
 */
static int
include_overlap(struct rebuild *r, size_t i, uint64_t used, size_t *end)
{
	for (; i < r->segments.count && r->segments.number[i] < r->live; i++) {
		struct content content;
		const int error = read_segment(
		    r->disk, r->opt, r->segments.number[i], false, &content);

		if (error < 0)
			return error;
		if (!content.starts_valid)
			continue;
		if (content.first.sequence > used)
			break;
		*end = i + 1;
		if (content.low != 0) {
			r->from =
			    MIN(r->from, MAX(content.low, r->id.kept + 1));
			break;
		}
	}
	return 0;
}

/*
 * Find the next segment whose first batch is valid.  The rebuilt segments will
 * precede that segment.  Set r->to to the index of the first entry that follows
 * the rebuilt segments.
 */
static int
find_next(struct rebuild *r, size_t i, struct content *next)
{
	uint64_t start;
	int error = 0;

	*next = (struct content){0};
	for (; i < r->segments.count && !next->starts_valid && error == 0;
	     i++) {
		r->next = r->segments.number[i];
		error = read_segment(r->disk, r->opt, r->next, false, next);
	}
	if (error < 0)
		return error;
	if (!next->starts_valid || r->next > r->live)
		return errtext(r->et, -EBADMSG,
		    "cannot rebuild the archive: the log in the directory "
		    "'wal' is damaged too");
	r->to = next->low;
	start = next->start;
	for (; i < r->segments.count && r->to == 0 && error == 0; i++) {
		struct content content;

		error = read_segment(
		    r->disk, r->opt, r->segments.number[i], false, &content);
		r->to = content.low;
		if (content.start > start)
			start = content.start;
	}
	/* A RECORD_START may refer to entries beyond the caller's commit index.
	 * Then either the log has grown in the meantime, or this server has
	 * lost its state and does not know the commit index yet. */
	if (r->to == 0 && start > r->opt->last)
		return errtext(r->et, -EAGAIN,
		    "this server may lack entries up to %" PRIu64
		    ", and does not know whether they are committed",
		    start);
	if (r->to == 0)
		r->to = r->opt->last + 1;
	if (r->to < r->from)
		/* entries before r->from occur again in the next segment */
		r->to = r->from;
	return error;
}

/*
 * Choose the segment numbers and batch sequence numbers when rebuilding the
 * beginning of the log.  Assume that each lost segment had about as many
 * entries and batches as the next existing segment.
 */
static int
choose_numbers(struct rebuild *r, const struct content *next)
{
	uint64_t entries = r->to - r->from, each, most, files = 1;
	struct content like;
	int error = read_segment(r->disk, r->opt, r->next, true, &like);

	if (error < 0)
		return error;
	/* `high` can be less than `low` if the segment ends with resent
	 * entries. */
	each = like.high > like.low ? like.high - like.low + 1 : 1;
	files += entries / each;
	if (files >= r->next)
		files = r->next - 1;
	if (r->next - files < r->first)
		r->first = r->next - files;
	/* Segment 1 must begin with the first batch of the log. */
	most = next->first.sequence - 1;
	r->batches = entries / each * like.batches + like.batches;
	if (r->batches > most || r->first == 1)
		r->batches = most;
	r->sequence = next->first.sequence - r->batches;
	return 0;
}

/* If many segments are missing, rebuild only RUN_MAX of them per call. */
static void
limit_segments(struct rebuild *r)
{
	uint64_t files = r->next - r->first;

	for (size_t i = 0; i < r->segments.count; i++)
		if (r->segments.number[i] >= r->first &&
		    r->segments.number[i] < r->first + RUN_MAX)
			return;
	if (files <= RUN_MAX || r->batches < files)
		return;
	r->to = r->from + (r->to - r->from) / files * RUN_MAX;
	r->batches = r->batches / files * RUN_MAX;
	r->next = r->first + RUN_MAX;
	r->must_fit = false;
}

static int
plan_segments(struct rebuild *r, uint64_t number)
{
	struct content before, next;
	size_t i = 0, k;
	int error = list_all(r->disk, &r->segments, &r->live);

	if (error < 0)
		return error;
	while (i < r->segments.count && r->segments.number[i] < number)
		i++;
	k = i < r->segments.count && r->segments.number[i] == number ? i + 1
								     : i;
	r->first = i > 0 ? r->segments.number[i - 1] + 1 : number;
	error = find_previous(r, i, &before);
	if (error == 0 && before.any)
		error = include_overlap(r, i, before.last.sequence, &k);
	if (error == 0)
		error = find_next(r, k, &next);
	if (error < 0)
		return error;
	r->must_fit = true;
	r->next_chain = next.first.chain;
	if (before.any) {
		r->sequence = before.last.sequence + 1;
		r->chain = before.last.check;
		r->state = before.last.state;
		r->batches = next.first.sequence - r->sequence;
	} else {
		error = choose_numbers(r, &next);
	}
	if (error == 0 && (r->sequence > next.first.sequence ||
			      (r->batches == 0 && r->to > r->from)))
		return errtext(r->et, -EBADMSG,
		    "the segments before and after the damage do not belong to "
		    "the same log");
	return error;
}

/* ---- entries ----------------------------------------------------------- */

static int
reserve_records(struct rebuild *r, size_t len)
{
	size_t cap = r->len + len;
	uint8_t *more;

	if (cap <= r->cap)
		return 0;
	cap += cap / 2;
	more = realloc(r->records, cap);
	if (more == NULL)
		return -ENOMEM;
	r->records = more;
	r->cap = cap;
	return 0;
}

/*
 * Copy as many entries as possible from the local log, beginning with *at.  Set
 * *at to the index after the last copied entry.
 */
static int
copy_local(struct rebuild *r, uint64_t *at, uint64_t end)
{
	uint64_t term = rebuild_term_of(r->opt, *at), to = *at, last = 0;
	size_t len = READ_LEN;
	int error = -EMSGSIZE;

	while (to + 1 < end && rebuild_term_of(r->opt, to + 1) == term)
		to++;
	for (int tries = 0; tries < 2 && error == -EMSGSIZE; tries++) {
		error = reserve_records(r, len);
		if (error == 0)
			error = stream_log_read(r->kept, *at, to, term,
			    r->records + r->len, r->cap - r->len, &len, &last);
	}
	if (error < 0)
		return error;
	r->len += len;
	r->count += (uint32_t)(last + 1 - *at);
	*at = last + 1;
	r->fetched = 0;
	return 0;
}

static int
fetch_entries(struct rebuild *r, uint64_t at)
{
	struct repair_entries e;
	int error = r->opt->fetch == NULL
			? errtext(r->et, -ENOENT,
			      "missing entries cannot be fetched: there is no "
			      "other member")
			: r->opt->fetch(r->opt->fetch_ctx, r->opt->group, at,
			      r->to - 1, &e, r->et);

	if (error < 0)
		return error;
	r->fetched++;
	r->received = e.records;
	r->received_end = e.records + e.len;
	r->received_at = at;
	return 0;
}

/* Check the next entry that another member sent, and add it to the batch. */
static int
copy_fetched(struct rebuild *r, uint64_t *at)
{
	size_t left = (size_t)(r->received_end - r->received), size;
	struct record e;
	int error;

	size = record_read(r->received, left, &e);
	if (size == 0 || e.group != r->opt->group || e.index != *at ||
	    !record_is_entry(e.kind) || e.term != rebuild_term_of(r->opt, *at))
		return errtext(r->et, -EPROTO,
		    "another member sent wrong data for entry %" PRIu64, *at);
	error = reserve_records(r, size);
	if (error < 0)
		return error;
	memcpy(r->records + r->len, r->received, size);
	r->len += size;
	r->received += size;
	r->received_at = ++*at;
	r->count++;
	return 0;
}

/*
 * Collect entries [at..end) for a batch.  A failed search in the local log
 * takes as long as reading a whole segment.  Therefore back off exponentially:
 * retry the local log only after 1, 2, 4, 8, ... consecutive fetches from
 * another member.
 */
static int
collect_entries(struct rebuild *r, uint64_t at, uint64_t end)
{
	int error = 0;

	r->len = 0;
	r->count = 0;
	while (at < end && error == 0) {
		if (r->received < r->received_end && r->received_at == at) {
			error = copy_fetched(r, &at);
			continue;
		}
		if ((r->fetched & (r->fetched - 1)) == 0) {
			error = copy_local(r, &at, end);
			if (error == 0 ||
			    (error != -ENOENT && error != -EBADMSG))
				continue;
		}
		error = fetch_entries(r, at);
	}
	return error;
}

/* ---- batches ----------------------------------------------------------- */

/*
 * Put `filler`, 8 arbitrary bytes, into the first record of the batch, and
 * return the resulting checksum of the batch.
 */
static uint32_t
try_filler(struct rebuild *r, struct batch_head *h, uint64_t filler)
{
	uint8_t *first = r->batch + (size_t)h->sectors * SECTOR;
	struct record commit = {
	    .group = r->opt->group, .kind = RECORD_COMMIT, .len = 16};

	put_le64(first + RECORD_HEADER_LEN, r->to - 1);
	put_le64(first + RECORD_HEADER_LEN + 8, filler);
	record_seal(first, &commit);
	batch_seal(r->batch, h);
	return h->check;
}

/*
 * Give the last batch the checksum that the next segment expects, by choosing 8
 * filler bytes.  A CRC is linear: each bit of the filler always flips the same
 * bits of the checksum.  Gaussian elimination finds the filler bits to set.
 *
 * The filler must be in the first record, because only the first sector of the
 * batch head determines the checksum.  This sector contains a summary of the
 * first record.  Changes in the other head sectors have no effect: each of them
 * ends with its own CRC, and the CRC over data followed by its CRC is constant.
 */
static bool
fit_checksum(struct rebuild *r, struct batch_head *h)
{
	uint32_t zero = try_filler(r, h, 0), row[32] = {0};
	uint32_t left = zero ^ r->next_chain;
	uint64_t bits[32] = {0}, filler = 0;

	for (int i = 0; i < 64; i++) {
		uint64_t b = UINT64_C(1) << i;
		uint32_t v = try_filler(r, h, b) ^ zero;

		for (int k = 31; k >= 0 && v != 0; k--) {
			if ((v >> k & 1) == 0)
				continue;
			if (row[k] == 0) {
				row[k] = v;
				bits[k] = b;
				break;
			}
			v ^= row[k];
			b ^= bits[k];
		}
	}
	for (int k = 31; k >= 0; k--)
		if ((left >> k & 1) != 0) {
			left ^= row[k];
			filler ^= bits[k];
		}
	return try_filler(r, h, filler) == r->next_chain;
}

/*
 * Encode the collected entries as the next batch in r->batch.  If is_last is
 * set, prepend a record with filler bytes.  These bytes give the batch the
 * checksum that the next segment expects.
 */
static int
encode_batch(struct rebuild *r, uint64_t nonce, bool is_last, size_t *out)
{
	size_t extra = is_last ? record_size(16) : 0;
	struct batch_head h = {.nonce = nonce,
	    .sequence = r->sequence,
	    .synced = r->sequence - 1,
	    .state = r->state,
	    .count = r->count + is_last,
	    .records_len = (uint32_t)(r->len + extra),
	    .chain = r->chain};
	size_t len;
	uint8_t *more;

	if (r->len + extra > UINT32_MAX)
		return -E2BIG;
	h.sectors = batch_head_sectors(h.count, h.records_len);
	len = (size_t)batch_len(h.sectors, h.records_len);
	if (len > r->batch_cap) {
		more = realloc(r->batch, len);
		if (more == NULL)
			return -ENOMEM;
		r->batch = more;
		r->batch_cap = len;
	}
	if (r->len > 0)
		memcpy(r->batch + (size_t)h.sectors * SECTOR + extra,
		    r->records, r->len);
	if (!is_last)
		batch_seal(r->batch, &h);
	else if (!fit_checksum(r, &h))
		return errtext(r->et, -EBADMSG,
		    "cannot give the last rebuilt batch the checksum that the "
		    "next segment expects");
	r->sequence++;
	r->chain = h.check;
	*out = len;
	return 0;
}

static int
write_batch(struct rebuild *r, struct disk_file *f, uint64_t nonce,
    bool is_last, uint64_t *offset)
{
	size_t len;
	int error = encode_batch(r, nonce, is_last, &len);

	if (error == 0)
		error = disk_write_part(r->disk, f, r->batch, len, *offset);
	if (error == 0)
		*offset += len;
	return error;
}

/* ---- segments ---------------------------------------------------------- */

/*
 * Return a nonce that no segment with other content has used, because an index
 * file relies on that.  The result is derived from the random nonce of the
 * current boot.  One boot can rebuild a segment twice, with different plans.
 */
static uint64_t
nonce_of(const struct rebuild *r, uint64_t number)
{
	const uint64_t plan[] = {r->first, r->next, r->from, r->to, r->batches};
	uint64_t nonce = r->id.nonce[r->id.boot % IDENTITY_NONCES_MAX];

	return (nonce ^ number << 32 ^ crc32c(0, plan, sizeof(plan))) | 1;
}

/* Write all entries, evenly distributed over the batches. */
static int
write_entries(struct rebuild *r, struct disk_file *f, uint64_t nonce,
    uint64_t batches, uint64_t *offset)
{
	/* fit_checksum() encodes the last batch many times.  Therefore put no
	 * entries into the last batch if possible. */
	uint64_t full = batches - (r->must_fit && batches > 1);
	uint64_t each = (r->to - r->from) / full;
	uint64_t more = (r->to - r->from) % full, at = r->from;
	int error = 0;

	for (uint64_t i = 0; i < batches && error == 0; i++) {
		uint64_t end = i < full ? at + each + (i < more) : at;

		error = collect_entries(r, at, end);
		if (error == 0)
			error = write_batch(r, f, nonce,
			    r->must_fit && i + 1 == batches, offset);
		at = end;
	}
	return error;
}

/*
 * Write the batches of one rebuilt segment.  If several segments are rebuilt,
 * the last one gets all entries.  Entries must not move to an earlier segment,
 * because the server may be deleting the oldest segments.  Each of the other
 * rebuilt segments gets one empty batch.  This batch defines the first sequence
 * number of the log if its segment becomes the oldest one.
 */
static int
write_batches(struct rebuild *r, struct disk_file *f, uint64_t number,
    uint64_t nonce, uint64_t *offset)
{
	uint64_t last = r->next - 1, alone = last - r->first;
	uint64_t sequence = r->sequence;
	uint32_t chain = r->chain;
	size_t len;
	int error = 0;

	if (alone >= r->batches)
		alone = r->batches > 0 ? r->batches - 1 : 0;
	r->len = 0;
	r->count = 0;
	for (uint64_t n = last - alone; n < number && error == 0; n++)
		error = encode_batch(r, nonce_of(r, n), false, &len);
	if (error == 0 && number == last && r->batches > 0)
		error = write_entries(r, f, nonce, r->batches - alone, offset);
	else if (error == 0 && number != last && number >= last - alone)
		error = write_batch(r, f, nonce, false, offset);
	r->sequence = sequence;
	r->chain = chain;
	return error;
}

static int
write_segment(struct rebuild *r, uint64_t number)
{
	const struct disk_ops *ops = r->disk->ops;
	struct segment_header h = {.server_id = r->id.id,
	    .number = number,
	    .nonce = nonce_of(r, number),
	    .size = SEGMENT_HEADER_LEN};
	uint8_t block[BLOCK] = {0};
	char path[SEGMENT_PATH_LEN],
	    to[SEGMENT_PATH_LEN + sizeof(ARCHIVE_VIEW_DIR)];
	struct disk_file *f;
	int error = ops->unlink(r->disk->ctx, NEW_SEGMENT);

	if (error == 0 || error == -ENOENT)
		error = ops->open(
		    r->disk->ctx, NEW_SEGMENT, DISK_WRITE | DISK_CREATE, &f);
	if (error < 0)
		return error;
	error = ops->write(r->disk->ctx, f, block, BLOCK, 0);
	if (error == 0)
		error = write_batches(r, f, number, h.nonce, &h.size);
	segment_header_put(block, &h);
	if (error == 0)
		error = ops->write(r->disk->ctx, f, block, BLOCK, 0);
	if (error == 0)
		error = ops->sync(r->disk->ctx, f);
	ops->close(r->disk->ctx, f);
	/* Sync the directory before the rename.  Without the sync, a crash
	 * could leave a previously rebuilt segment under this segment's final
	 * name, because all segments use the same temporary name. */
	if (error == 0)
		error = ops->sync_dir(r->disk->ctx, ARCHIVE_VIEW_DIR);
	segment_path(number, path);
	(void)snprintf(to, sizeof(to), ARCHIVE_VIEW_DIR "/%s", path);
	if (error == 0)
		error = ops->rename(r->disk->ctx, NEW_SEGMENT, to);
	else
		(void)ops->unlink(r->disk->ctx, NEW_SEGMENT);
	return error == 0 ? ops->sync_dir(r->disk->ctx, ARCHIVE_VIEW_DIR "/wal")
			  : error;
}

/* Release the state, and make sure that an error has a text. */
static int
end_rebuild(struct rebuild *r, int error)
{
	stream_log_close(r->kept);
	free(r->segments.number);
	free(r->records);
	free(r->batch);
	return error < 0 && r->et != NULL && r->et->text[0] == '\0'
		   ? errtext(r->et, error, "%s", strerror(-error))
		   : error;
}

static int
write_segments(struct rebuild *r)
{
	int error = stream_log_open(r->disk, r->opt->group, &r->kept);

	/* An operator may have deleted the whole archive. */
	if (error == 0)
		error = disk_mkdir(r->disk, ARCHIVE_VIEW_DIR);
	if (error == 0)
		error = disk_mkdir(r->disk, ARCHIVE_VIEW_DIR "/wal");
	/* Begin with the last segment, which contains all entries.  This order
	 * ensures that an old segment is replaced only after its entries have
	 * been stored in the last segment. */
	for (uint64_t n = r->next; n > r->first && error == 0; n--)
		error = write_segment(r, n - 1);
	return error;
}

/* Rebuild up to RUN_MAX segments.  Clear *is_complete if more are missing. */
static int
rebuild_part(struct disk *disk, const struct rebuild_options *opt,
    uint64_t *number, bool *is_complete, struct errtext *et)
{
	struct rebuild r = {.disk = disk, .opt = opt, .et = et};
	int error = plan_segments(&r, *number);

	if (error == 0) {
		limit_segments(&r);
		error = write_segments(&r);
	}
	if (error == 0)
		*number = r.first;
	*is_complete = r.must_fit;
	return end_rebuild(&r, error);
}

int
rebuild_run(struct disk *disk, const struct rebuild_options *opt,
    uint64_t *number, struct errtext *et)
{
	bool is_complete;

	return rebuild_part(disk, opt, number, &is_complete, et);
}

int
rebuild_all(struct disk *disk, const struct rebuild_options *opt,
    uint64_t number, struct errtext *et)
{
	bool is_complete = false;
	int error = 0;

	/* Each part shortens the gap by RUN_MAX segments. */
	for (uint64_t part = number; error == 0 && !is_complete;
	     part += RUN_MAX)
		error = rebuild_part(disk, opt, &part, &is_complete, et);
	return error;
}

int
rebuild_try(struct disk *disk, const struct rebuild_options *opt,
    uint64_t number, struct rebuild_plan *plan, struct errtext *et)
{
	struct rebuild r = {.disk = disk, .opt = opt, .et = et};
	int error = plan_segments(&r, number);

	if (error == 0) {
		*plan = (struct rebuild_plan){r.next, r.from, r.to - 1};
		error = stream_log_open(disk, opt->group, &r.kept);
	}
	for (uint64_t at = r.from; at < r.to && error == 0; at += TRY_ENTRIES)
		error = collect_entries(
		    &r, at, r.to - at > TRY_ENTRIES ? at + TRY_ENTRIES : r.to);
	return end_rebuild(&r, error);
}

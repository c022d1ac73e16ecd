/*
 * survivors.c - select the records that survive a compaction, and pack them
 * into pieces.
 */
#include "raftd/kafka/records/survivors.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftd/kafka/protocol/batch_records.h"
#include "raftd/kafka/protocol/kafka_types.h"
#include "raftd/kafka/protocol/old_messages.h"
#include "raftd/kafka/protocol/pack.h"

#define SLOTS_MIN 1024
/* A record may exceed the size limit by this much, for its length fields. */
#define RECORD_SPARE 1024
/* Limit for the sources of a piece, which may have to be processed again. */
#define SOURCE_WORK_MAX (4u << 20)
/* Size limit and relative cost for a second attempt at compression. */
#define THOROUGH_LEN_MAX (1u << 20)
#define THOROUGH_WORK 8
/* Bytes that a partition counts for each batch, in addition to its data. */
#define ENTRY_COST 48
/*
 * The first offset in the data of a piece is unused, because it is set when the
 * piece is served.  This value means that the piece is not outdated.
 */
#define CLEAN_MARK (-2)

/* Keys are identified by a 128-bit hash, so their length costs no memory. */
struct key_slot {
	XXH128_hash_t hash;
	uint64_t end : 63; /* offset after the newest record; 0: unused slot */
	uint64_t has_old_value : 1; /* an outdated batch contains the key */
};

/* A stored batch whose records are being read. */
struct source {
	const struct stored_batch *stored;
	struct batch head;
	struct batch_records records;
};

void
survivors_init(struct survivors *s, const struct survivors_options *o)
{
	*s = (struct survivors){
	    .options = *o, .end = o->dirty, .unscanned = UINT64_MAX};
	mp_buf_init(&s->draft.plain);
	mp_buf_init(&s->draft.packed);
	mp_buf_init(&s->draft.sources);
}

void
survivors_release(struct survivors *s)
{
	if (s->draft.is_open)
		batch_end(&s->draft.maker);
	mp_buf_release(&s->draft.plain);
	mp_buf_release(&s->draft.packed);
	mp_buf_release(&s->draft.sources);
	free(s->slot);
	*s = (struct survivors){.slot = NULL};
}

/*
 * Open the records of a batch.  Return 0, -ENOMEM, or -EBADMSG if the batch
 * cannot be read.  The caller must always close the records.
 */
static int
open_source(
    struct survivors *s, const struct stored_batch *b, struct source *out)
{
	enum kafka_error error;

	*out = (struct source){.stored = b};
	s->work += b->data.len;
	if (batch_read_stored(b->data, &out->head) != KAFKA_NONE ||
	    out->head.offsets != b->count)
		return -EBADMSG;
	error = batch_records_open(
	    &out->records, &out->head, MESSAGES_UNPACKED_MAX);
	s->work += out->records.plain.len;
	if (error == KAFKA_NOT_ENOUGH_REPLICAS)
		return -ENOMEM;
	return error == KAFKA_NONE ? 0 : -EBADMSG;
}

static size_t
piece_len_max(const struct survivors *s)
{
	return s->options.len_max + RECORD_SPARE;
}

/* Return true if an earlier run has seen all records of the batch. */
static bool
is_compacted(const struct survivors *s, const struct stored_batch *b)
{
	return b->offset + b->count <= s->options.dirty;
}

/*
 * Return true if an earlier run may have left old values in this batch.  Older
 * releases copy a batch with a large record unchanged, including its mark.
 */
static bool
may_be_outdated(const struct survivors *s, const struct source *in)
{
	struct kt_reader data = kt_reader(in->stored->data);

	return is_compacted(s, in->stored) && in->stored->count > 1 &&
	       ((in->head.codec != CODEC_NONE && kt_i64(&data) != CLEAN_MARK) ||
		   in->records.len_max >
		       s->options.former_len_max + RECORD_SPARE);
}

/* ---- keys ---------------------------------------------------------------- */

/* Return the slot of this hash, or the unused slot for it. */
static struct key_slot *
find_slot(struct key_slot *slot, uint32_t slots, XXH128_hash_t hash)
{
	uint32_t i = (uint32_t)hash.low64 & (slots - 1);

	while (slot[i].end != 0 && !XXH128_isEqual(slot[i].hash, hash))
		i = (i + 1) & (slots - 1);
	return &slot[i];
}

static int
grow_slots(struct survivors *s)
{
	uint32_t slots = s->slots == 0 ? SLOTS_MIN : s->slots * 2;
	struct key_slot *slot =
	    slots <= SURVIVORS_SLOTS_MAX ? calloc(slots, sizeof(*slot)) : NULL;

	if (slot == NULL)
		return -ENOMEM;
	for (uint32_t i = 0; i < s->slots; i++)
		if (s->slot[i].end != 0)
			*find_slot(slot, slots, s->slot[i].hash) = s->slot[i];
	free(s->slot);
	s->slot = slot;
	s->slots = slots;
	return 0;
}

/* Return the slot of a key, or NULL. */
static struct key_slot *
find_key(const struct survivors *s, struct mp_span key)
{
	struct key_slot *slot;

	if (s->keys == 0 || key.p == NULL)
		return NULL;
	slot = find_slot(s->slot, s->slots, XXH3_128bits(key.p, key.len));
	return slot->end != 0 ? slot : NULL;
}

static void
update_key(struct key_slot *slot, uint64_t offset)
{
	if (slot != NULL && offset >= slot->end)
		slot->end = offset + 1;
}

static int
store_key(struct survivors *s, struct mp_span key, uint64_t offset)
{
	XXH128_hash_t hash = XXH3_128bits(key.p, key.len);
	struct key_slot *slot;

	if (s->keys >= s->slots / 4 * 3 && grow_slots(s) < 0)
		return -ENOMEM;
	slot = find_slot(s->slot, s->slots, hash);
	s->keys += slot->end == 0;
	slot->hash = hash;
	update_key(slot, offset);
	return 0;
}

static int
store_keys(struct survivors *s, struct source *in)
{
	struct batch_record r;
	int error = 0;

	while (error == 0 && batch_records_next(&in->records, &r))
		if (r.key.p != NULL)
			error =
			    store_key(s, r.key, in->stored->offset + r.place);
	batch_records_rewind(&in->records);
	return error;
}

/*
 * Scan a compacted batch.  Only the keys of outdated batches are added, because
 * all keys of the partition might not fit into the table.
 */
static void
rescan_keys(struct survivors *s, struct source *in)
{
	uint64_t offset = in->stored->offset;
	struct batch_record r;

	if (may_be_outdated(s, in) && offset < s->unscanned &&
	    store_keys(s, in) < 0)
		s->unscanned = offset;
	while (batch_records_next(&in->records, &r))
		update_key(find_key(s, r.key), offset + r.place);
}

int
survivors_scan(struct survivors *s, const struct stored_batch *b)
{
	struct source in;
	int error;

	s->end = b->offset + b->count;
	if (s->has_rescanned && !is_compacted(s, b))
		return 0;
	error = open_source(s, b, &in);
	if (error == 0 && s->has_rescanned)
		rescan_keys(s, &in);
	else if (error == 0)
		error = store_keys(s, &in);
	batch_records_close(&in.records);
	return error == -EBADMSG ? 0 : error;
}

/* ---- selection ----------------------------------------------------------- */

enum fate {
	SURVIVES,
	DELETED,  /* the record is before the start of the partition */
	REPLACED, /* a newer record has the same key */
	EXPIRED,  /* the record is an expired tombstone */
};

static enum fate
fate_of(const struct survivors *s, const struct source *in,
    const struct batch_record *r)
{
	uint64_t offset = in->stored->offset + r->place;
	const struct key_slot *slot;

	if (offset < s->options.start)
		return DELETED;
	if (r->key.p == NULL || offset + 1 == s->end)
		return SURVIVES;
	slot = find_key(s, r->key);
	if (slot != NULL && slot->end > offset + 1)
		return REPLACED;
	if (r->value.p != NULL || offset >= s->options.purge ||
	    s->has_unknown_keys || (slot != NULL && slot->has_old_value))
		return SURVIVES;
	return EXPIRED;
}

/* Return true if a later run must remove this survivor. */
static bool
is_young_tombstone(const struct survivors *s, const struct source *in,
    const struct batch_record *r)
{
	return r->key.p != NULL && r->value.p == NULL &&
	       in->stored->offset + r->place >= s->options.purge;
}

/* Summary of the fates in one batch. */
struct selection {
	uint32_t count;	     /* number of survivors */
	size_t len, len_max; /* their total and their largest size */
	bool has_expired;
};

static struct selection
select_records(const struct survivors *s, struct source *in)
{
	struct selection found = {.count = 0};
	struct batch_record r;
	enum fate fate;

	while (batch_records_next(&in->records, &r)) {
		fate = fate_of(s, in, &r);
		found.has_expired |= fate == EXPIRED;
		if (fate != SURVIVES)
			continue;
		found.count++;
		found.len += r.content.len;
		if (r.content.len > found.len_max)
			found.len_max = r.content.len;
	}
	batch_records_rewind(&in->records);
	return found;
}

/* ---- pieces -------------------------------------------------------------- */

static int64_t
cost_of(size_t len)
{
	return (int64_t)len + ENTRY_COST;
}

/* Emit a piece with the data in `b`. */
static int
emit_piece(struct survivors *s, struct stored_batch piece, struct mp_buf *b,
    bool is_clean)
{
	if (b->failed)
		return -ENOMEM;
	kt_set_i64(b, 0, is_clean ? CLEAN_MARK : 0);
	piece.data = mp_span(b->data, b->len);
	s->saved -= cost_of(b->len);
	s->options.emit(&piece, s->options.ctx);
	return 0;
}

/* Emit a readable batch unchanged.  The draft must be empty. */
static int
copy_unchanged(struct survivors *s, struct source *in)
{
	const struct stored_batch *b = in->stored;
	bool is_clean = !may_be_outdated(s, in) || b->offset < s->unscanned;
	struct mp_buf *copy = &s->draft.plain;
	struct batch_record r;
	enum fate fate;

	s->has_unknown_keys |= !is_clean;
	while (batch_records_next(&in->records, &r)) {
		fate = fate_of(s, in, &r);
		if (fate == SURVIVES)
			s->tombstones += is_young_tombstone(s, in, &r);
		if (fate != REPLACED)
			continue;
		find_key(s, r.key)->has_old_value = true;
		is_clean = false;
	}
	if (!is_clean && s->options.erases)
		return -EFBIG;
	mp_buf_reset(copy);
	mp_put_raw(copy, b->data.p, b->data.len);
	s->saved += cost_of(b->stored_len);
	return emit_piece(s, *b, copy, is_clean);
}

static bool
has_append_time(const struct source *in)
{
	return in->head.has_append_time || in->head.has_merged_times;
}

static void
add_record(
    struct survivors *s, const struct source *in, const struct batch_record *r)
{
	uint64_t offset = in->stored->offset + r->place;
	struct draft *d = &s->draft;

	if (!d->is_open) {
		mp_buf_reset(&d->plain);
		batch_begin(&d->maker, &d->plain, offset);
		/* With the same base, no record of this source grows. */
		batch_set_first_time(&d->maker,
		    in->head.has_append_time ? r->time : in->head.first_time);
		d->piece = (struct stored_batch){
		    .offset = offset, .stamp = in->stored->stamp};
		d->codec = CODEC_NONE;
		d->tombstones = 0;
		d->has_append_time = has_append_time(in);
		d->has_one_time = d->is_open = true;
	} else if (r->time != d->maker.last_time) {
		d->has_one_time = false;
	}
	batch_add_encoded(&d->maker, r->time,
	    (uint32_t)(offset - d->piece.offset), r->content);
	d->piece.count = offset + 1 - d->piece.offset;
	d->tombstones += is_young_tombstone(s, in, r);
	if (in->head.codec != CODEC_NONE)
		d->codec = in->head.codec;
}

/* Return true if `len` more bytes of this batch fit into the draft. */
static bool
fits_draft(const struct survivors *s, const struct source *in, size_t len)
{
	const struct stored_batch *b = in->stored;
	const struct draft *d = &s->draft;
	uint64_t period = s->options.period_ms;

	if (!d->is_open)
		return true;
	len += d->plain.len;
	return d->has_append_time == has_append_time(in) &&
	       len <= SURVIVORS_PIECE_LEN && len <= s->options.len_max &&
	       b->offset + b->count - d->piece.offset <= INT32_MAX &&
	       (period == 0 || b->stamp / period == d->piece.stamp / period);
}

static void
close_draft(struct draft *d)
{
	d->is_open = false;
	d->piece.time =
	    d->maker.last_time > 0 ? (uint64_t)d->maker.last_time : 0;
	if (d->has_append_time)
		batch_add_attributes(&d->maker,
		    d->has_one_time ? BATCH_APPEND_TIME : BATCH_MERGED_TIMES);
	batch_end(&d->maker);
}

static bool
is_within(const struct survivors *s, const struct mp_buf *b, int64_t room)
{
	return cost_of(b->len) <= room && b->len <= piece_len_max(s);
}

/*
 * Return the data for the closed draft, compressed if its sources were, or if
 * it would cost more than `room`.  The result can still cost more.
 */
static struct mp_buf *
encode_draft(struct survivors *s, int64_t room, enum pack_effort effort)
{
	struct draft *d = &s->draft;

	if (d->plain.failed ||
	    (d->codec == CODEC_NONE && is_within(s, &d->plain, room)))
		return &d->plain;
	s->work += d->plain.len * (effort == PACK_THOROUGH ? THOROUGH_WORK : 1);
	mp_buf_reset(&d->packed);
	pack_batch(&d->packed, mp_span(d->plain.data, d->plain.len),
	    d->codec != CODEC_NONE ? d->codec : CODEC_GZIP, effort);
	return d->packed.failed || d->packed.len < d->plain.len ? &d->packed
								: &d->plain;
}

static int
emit_draft(struct survivors *s, struct mp_buf *data)
{
	s->tombstones += s->draft.tombstones;
	return emit_piece(s, s->draft.piece, data, true);
}

/* Add the survivors of a batch to the draft, and keep a copy of the batch. */
static int
add_source(struct survivors *s, struct source *in)
{
	const struct stored_batch *b = in->stored;
	struct draft *d = &s->draft;
	struct batch_record r;

	while (batch_records_next(&in->records, &r))
		if (fate_of(s, in, &r) == SURVIVES)
			add_record(s, in, &r);
	batch_records_rewind(&in->records);
	mp_put_raw(&d->sources, b, sizeof(*b));
	mp_put_raw(&d->sources, b->data.p, b->data.len);
	d->held.count++;
	d->held.records += in->head.count;
	d->held.work += b->data.len + in->records.plain.len;
	d->held.cost += cost_of(b->stored_len);
	d->held.copy_cost += cost_of(b->data.len);
	return d->sources.failed ? -ENOMEM : 0;
}

/*
 * Emit the draft, and empty it.  Return 0, -ENOMEM, or -E2BIG if the piece is
 * too large.  The caller must then emit the sources in another way.
 */
static int
try_draft(struct survivors *s)
{
	struct draft *d = &s->draft;
	const struct draft_sources held = d->held;
	int64_t room = s->saved + held.cost;
	struct mp_buf *data;

	d->held = (struct draft_sources){.count = 0};
	mp_buf_reset(&d->sources);
	if (!d->is_open) {
		s->saved = room;
		return 0;
	}
	close_draft(d);
	/* Do not compress the same records again. */
	if (held.count == 1 && held.records == d->maker.count &&
	    d->codec != CODEC_NONE)
		return -E2BIG;
	data = encode_draft(s, room, PACK_USUAL);
	if (room < held.copy_cost) /* plain values grow in any case */
		room = held.copy_cost;
	if (!is_within(s, data, room) && held.count == 1 &&
	    d->plain.len <= THOROUGH_LEN_MAX)
		data = encode_draft(s, room, PACK_THOROUGH);
	if (!data->failed && !is_within(s, data, room))
		return -E2BIG;
	s->saved += held.cost;
	return emit_draft(s, data);
}

static int split_batch(struct survivors *, struct source *);

/* Emit a piece for each source.  `list` has the form of draft.sources. */
static int
copy_separately(struct survivors *s, struct mp_span list, bool was_tried)
{
	struct stored_batch b;
	struct source in;
	int error = 0;

	for (size_t at = 0; error == 0 && at < list.len; at += b.data.len) {
		memcpy(&b, list.p + at, sizeof(b));
		at += sizeof(b);
		b.data.p = list.p + at;
		error = open_source(s, &b, &in);
		if (error == 0 && !was_tried)
			error = add_source(s, &in);
		if (error == 0)
			error = was_tried ? -E2BIG : try_draft(s);
		if (error == -E2BIG && s->options.erases &&
		    select_records(s, &in).count < in.head.count)
			error = split_batch(s, &in);
		if (error == -E2BIG)
			error = copy_unchanged(s, &in);
		batch_records_close(&in.records);
	}
	return error;
}

int
survivors_flush(struct survivors *s)
{
	struct mp_buf sources = s->draft.sources;
	bool is_single = s->draft.held.count == 1;
	int error;

	mp_buf_init(&s->draft.sources);
	error = try_draft(s);
	if (error == -E2BIG)
		error = copy_separately(
		    s, mp_span(sources.data, sources.len), is_single);
	mp_buf_release(&sources);
	return error;
}

/* ---- second pass --------------------------------------------------------- */

/* Emit a part of a batch that is too large for one piece. */
static int
emit_part(struct survivors *s)
{
	if (!s->draft.is_open)
		return 0;
	close_draft(&s->draft);
	return emit_draft(s, encode_draft(s, s->saved, PACK_USUAL));
}

/*
 * Copy a batch that exceeds the size limit, for example because the limit was
 * lowered.  The draft must be empty.
 */
static int
split_batch(struct survivors *s, struct source *in)
{
	struct batch_record r;

	/* Only the producer's compression may be able to make this record fit.
	 * Without compression, a later run would not find the old values. */
	if (in->head.codec != CODEC_NONE &&
	    select_records(s, in).len_max > piece_len_max(s))
		return copy_unchanged(s, in);
	s->saved += cost_of(in->stored->stored_len);
	while (batch_records_next(&in->records, &r)) {
		if (fate_of(s, in, &r) != SURVIVES)
			continue;
		if (!fits_draft(s, in, r.content.len) && emit_part(s) < 0)
			return -ENOMEM;
		add_record(s, in, &r);
	}
	return emit_part(s);
}

static int
copy_source(struct survivors *s, struct source *in)
{
	const struct stored_batch *b = in->stored;
	struct selection found;

	if (may_be_outdated(s, in) && !s->has_rescanned) {
		s->has_rescanned = true;
		return -EAGAIN;
	}
	if (may_be_outdated(s, in) && b->offset >= s->unscanned)
		return survivors_flush(s) < 0 ? -ENOMEM : copy_unchanged(s, in);
	if (b->data.len > piece_len_max(s))
		return survivors_flush(s) < 0 ? -ENOMEM : split_batch(s, in);
	found = select_records(s, in);
	/* NOTE: an expired tombstone is needed again if an earlier source is
	 * copied unchanged.  Its batch must therefore become a source, too. */
	if (found.count == 0 && !found.has_expired) {
		s->saved += cost_of(b->stored_len);
		return 0;
	}
	if ((!fits_draft(s, in, found.len) ||
		s->draft.held.work > SOURCE_WORK_MAX) &&
	    survivors_flush(s) < 0)
		return -ENOMEM;
	return add_source(s, in);
}

static int
copy_unreadable(struct survivors *s, const struct stored_batch *b)
{
	if (survivors_flush(s) < 0)
		return -ENOMEM;
	s->options.emit(b, s->options.ctx);
	s->has_unknown_keys = true;
	return 0;
}

static int
drop_aborted(struct survivors *s, const struct stored_batch *b)
{
	struct stored_batch last = *b;

	if (b->offset + b->count != s->end)
		return 0;
	if (survivors_flush(s) < 0)
		return -ENOMEM;
	last.offset = s->end - 1;
	last.count = 1;
	s->options.emit(&last, s->options.ctx);
	return 0;
}

int
survivors_copy(struct survivors *s, const struct stored_batch *b)
{
	struct source in;
	int error;

	if (b->is_aborted)
		return drop_aborted(s, b);
	error = open_source(s, b, &in);
	if (error == 0)
		error = copy_source(s, &in);
	else if (error == -EBADMSG)
		error = copy_unreadable(s, b);
	batch_records_close(&in.records);
	return error;
}

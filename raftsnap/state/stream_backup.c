/*
 * stream_backup.c - read a stream group in a backup.
 */
#include "raftsnap/state/stream_backup.h"

#include <errno.h>
#include <string.h>
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/wire/old_levels.h"
#include "raftd/fsm/stream/state/streamgaps.h"
#include "raftsnap/base/errors.h"
#include "raftsnap/io/backup_groups.h"
#include "raftsnap/io/read_source.h"
#include "raftsnap/state/json.h"
#include "raftsnap/state/state.h"
#include "raftwal/log/record.h"

#define HEAD_LEN_MAX (SNAP_CONFIG_LEN_MAX + 4096)

/* ---- the state ----------------------------------------------------------- */

static void
update_meta(struct stream_backup *b)
{
	state_digest(&stream_ops, b->fsm, b->meta.digest);
	b->meta.rev = stream_ops.rev(b->fsm);
	b->meta.level = stream_ops.rules(b->fsm).level;
}

static int
apply_entry(struct stream_backup *b, const struct record *r, struct errtext *et)
{
	struct fsm_command c = {
	    .index = r->index, .term = r->term, .stamp = r->stamp};
	uint64_t ahead = b->meta.created_ms - b->meta.stamp, wall_ms;
	struct wire_error why = {0};

	if (!b->is_opaque &&
	    fsm_run(&stream_ops, b->fsm, &c,
		r->kind == RECORD_COMMAND ? mp_span(r->payload, r->len)
					  : mp_span(NULL, 0),
		NULL, &why) == WIRE_BUG)
		return errtext(et, -EPROTO, "group %u, entry %llu: %.160s",
		    r->group, (unsigned long long)r->index, why.message);
	if (fsm_read_clock(&c, &wall_ms))
		ahead = wall_ms - r->stamp;
	if (r->stamp > b->meta.stamp)
		b->meta.stamp = r->stamp;
	b->meta.created_ms = b->meta.stamp + ahead;
	b->meta.index = r->index;
	b->meta.term = r->term;
	return 0;
}

static int
save_state(void *fsm, struct snap_writer *w)
{
	return stream_ops.save(fsm, snap_write, w);
}

int
stream_backup_snapshot(struct stream_backup *b, struct disk *disk)
{
	struct snap_sum sum;

	update_meta(b);
	return snap_save(disk, &b->meta, 0, save_state, b->fsm, &sum);
}

static int
put_in_buffer(void *ctx, const void *data, size_t len)
{
	struct mp_buf *b = ctx;

	mp_put_raw(b, data, len);
	return b->failed ? -ENOMEM : 0;
}

int
stream_backup_first_state(
    const struct record *r, struct mp_buf *out, struct snap_sum *sum)
{
	struct stream_backup b = {.fsm = stream_ops.new(r->group),
	    .meta = {.group = r->group,
		.config = r->payload,
		.config_len = r->len,
		.config_index = r->index}};
	struct snap_writer *w = NULL;
	int error;

	if (b.fsm == NULL)
		return -ENOMEM;
	error = r->kind == RECORD_CONFIG && r->len <= SNAP_CONFIG_LEN_MAX
		    ? apply_entry(&b, r, NULL)
		    : -EBADMSG;
	update_meta(&b);
	if (error == 0)
		error = snap_writer_new(&b.meta, 0, put_in_buffer, out, &w);
	if (error == 0)
		error = save_state(b.fsm, w);
	if (error == 0)
		error = snap_writer_finish(w, sum);
	snap_writer_free(w);
	stream_ops.free(b.fsm);
	return error;
}

/*
 * A partition in another group may know a number that this group issued after
 * its last saved entry.  The batches of a new producer with that number would
 * count as duplicates.  The numbers have only 32 bits, so skip only a part.
 */
void
stream_backup_skip_producers(struct stream_backup *b)
{
	if (b->fsm->producers < UINT32_MAX)
		b->fsm->producers += (UINT32_MAX - b->fsm->producers) / 256;
}

/* ---- head and base ------------------------------------------------------- */

static int
read_part(struct stream_backup *b, size_t len_max, struct mp_buf *content)
{
	const int status = backup_read_content(b->in, len_max, content);

	if (status == TOOL_OK)
		(void)XXH3_128bits_update(b->hash, content->data, content->len);
	b->sum.file_len += content->len;
	return status;
}

static int
read_head(struct stream_backup *b)
{
	struct mp_span nonce, config;
	struct mp_cur cur;
	struct mp_map m;
	const int status = read_part(b, HEAD_LEN_MAX, &b->head);

	if (status != TOOL_OK)
		return status;
	cur = mp_cur(b->head.data, b->head.len);
	if (mp_scan(b->head.data, b->head.len) < 0 ||
	    mp_read_mapping(&cur, &m) < 0 ||
	    mp_get_u64(&m, "limit", &b->limit) < 0 ||
	    mp_get_bytes(&m, "config", &config, SNAP_CONFIG_LEN_MAX) < 0 ||
	    mp_get_bytes(&m, "nonce", &nonce, SNAP_ID_LEN) < 0 ||
	    nonce.len != SNAP_ID_LEN)
		return backup_fail(b->in, -EBADMSG);
	memcpy(b->nonce, nonce.p, SNAP_ID_LEN);
	b->meta.config = config.p;
	b->meta.config_len = (uint32_t)config.len;
	return TOOL_OK;
}

int
stream_backup_load(struct stream_backup *b, struct snap_reader *r,
    struct snap_sum *sum, struct errtext *et)
{
	struct snap_meta m = *snap_reader_meta(r);
	int error = b->is_opaque ? 0 : stream_ops.load(b->fsm, snap_read, r);

	if (error == 0)
		error = snap_reader_finish(r, sum, et);
	if (error < 0)
		return error;
	m.config = b->meta.config;
	m.config_len = b->meta.config_len;
	b->meta = m;
	b->base = m.index;
	if (m.index == 0 || m.index > b->limit)
		return -EBADMSG;
	if (b->is_opaque)
		return 0;
	update_meta(b);
	return memcmp(m.digest, b->meta.digest, sizeof(m.digest)) != 0 ||
		       m.index != stream_ops.applied(b->fsm)
		   ? -EBADMSG
		   : 0;
}

static int
read_base(struct stream_backup *b)
{
	struct snap_reader *r = NULL;
	struct errtext et = {""};
	struct snap_sum sum;
	int error = snaptool_reader(b->in, &r, &et);

	if (error == 0)
		error = stream_backup_load(b, r, &sum, &et);
	snap_reader_free(r);
	if (error == 0) {
		(void)XXH3_128bits_update(b->hash, sum.id, sizeof(sum.id));
		b->sum.file_len += sum.file_len;
		return TOOL_OK;
	}
	return et.text[0] != '\0' ? snaptool_input_fail(b->in, error, et.text)
				  : backup_fail(b->in, error);
}

int
stream_backup_init(
    struct stream_backup *b, struct tool_input *in, uint32_t group)
{
	*b = (struct stream_backup){
	    .in = in, .fsm = stream_ops.new(group), .hash = XXH3_createState()};
	mp_buf_init(&b->head);
	mp_buf_init(&b->entries);
	if (b->fsm == NULL || b->hash == NULL)
		return backup_fail(in, -ENOMEM);
	(void)XXH3_128bits_reset(b->hash);
	return TOOL_OK;
}

int
stream_backup_open(struct tool_input *in, struct stream_backup *b)
{
	int status = stream_backup_init(b, in, in->entry.group);

	if (status == TOOL_OK)
		status = read_head(b);
	if (status == TOOL_OK)
		status = backup_next_part(in);
	return status == TOOL_OK ? read_base(b) : status;
}

void
stream_backup_close(struct stream_backup *b)
{
	if (b->fsm != NULL)
		stream_ops.free(b->fsm);
	(void)XXH3_freeState(b->hash);
	mp_buf_release(&b->head);
	mp_buf_release(&b->entries);
}

/* ---- the log ------------------------------------------------------------- */

static bool
is_next_entry(const struct stream_backup *b, const struct record *r)
{
	return (r->kind == RECORD_COMMAND || r->kind == RECORD_NOOP) &&
	       r->group == b->meta.group && r->index == b->meta.index + 1 &&
	       b->meta.index < b->limit && r->term >= b->meta.term;
}

int
stream_backup_apply(struct stream_backup *b)
{
	struct errtext et = {""};
	struct record r;

	for (size_t at = 0, size; at < b->entries.len; at += size) {
		size =
		    record_read(b->entries.data + at, b->entries.len - at, &r);
		if (size == 0 || !is_next_entry(b, &r))
			return backup_fail(b->in, -EBADMSG);
		if (apply_entry(b, &r, &et) < 0)
			return snaptool_input_fail(b->in, -EPROTO, et.text);
	}
	return TOOL_OK;
}

/* Make `entries` an entry FSM_RULES, and apply it. */
static int
add_rules(
    struct stream_backup *b, struct fsm_rules rules, struct fsm_start start)
{
	struct record r = {.kind = RECORD_COMMAND,
	    .group = b->meta.group,
	    .index = b->meta.index + 1,
	    .term = b->meta.term};
	struct mp_buf command;
	bool failed;

	mp_buf_init(&command);
	mp_put_str(&command, FSM_RULES);
	mp_put_array(&command, start.recovered ? 4 : 2);
	mp_put_u64(&command, rules.level);
	mp_put_u64(&command, rules.value_max);
	if (start.recovered) {
		mp_put_u64(&command, start.ms);
		mp_put_bool(&command, true);
	}
	r.payload = command.data;
	r.len = (uint32_t)command.len;
	mp_buf_reset(&b->entries);
	record_put(&b->entries, &r);
	failed = command.failed || b->entries.failed;
	mp_buf_release(&command);
	b->limit = r.index;
	return failed ? backup_fail(b->in, -ENOMEM) : stream_backup_apply(b);
}

int
stream_backup_skip_offsets(struct stream_backup *b, uint64_t start_ms)
{
	const uint64_t ms = streamgaps_time(b->fsm, b->meta.index, start_ms);

	return add_rules(b, (struct fsm_rules){.level = FSM_LEVEL_CLOCK},
	    (struct fsm_start){.ms = ms, .recovered = true});
}

int
stream_backup_mark_unstarted(struct stream_backup *b)
{
	struct fsm_rules rules = b->fsm->rules;

	rules.value_max = STREAM_UNSTARTED_VALUE_MAX;
	return add_rules(b, rules, (struct fsm_start){});
}

bool
stream_backup_has_records(const struct stream_backup *b)
{
	return stream_ops.log->needs(b->fsm) > b->base;
}

static int
read_end(struct stream_backup *b)
{
	XXH128_canonical_t id;

	mp_buf_reset(&b->entries);
	if (b->in->left != 0)
		return backup_fail(b->in, -EBADMSG);
	if (!stream_backup_has_records(b))
		return snaptool_fail(-EBADMSG, b->in->name,
		    "the backup lacks the oldest records of a stream group");
	XXH128_canonicalFromHash(&id, XXH3_128bits_digest(b->hash));
	memcpy(b->sum.id, id.digest, SNAP_ID_LEN);
	update_meta(b);
	return TOOL_OK;
}

int
stream_backup_next(struct stream_backup *b)
{
	int status = backup_next_part(b->in);

	if (status != TOOL_OK)
		return status;
	if (b->in->entry.index != b->meta.index + 1)
		return backup_fail(b->in, -EBADMSG);
	if (b->in->entry.part == BACKUP_END)
		return read_end(b);
	status = read_part(b, record_size(RECORD_PAYLOAD_MAX), &b->entries);
	return status == TOOL_OK ? stream_backup_apply(b) : status;
}

/* ---- verify and info ----------------------------------------------------- */

static void
describe(const struct stream_backup *b, json_t *info)
{
	const struct snap_meta *m = &b->meta;
	const struct fsm *f = b->fsm;
	json_int_t open = 0;

	for (uint32_t i = 0; i < f->txns; i++)
		open += f->txn[i]->is_open;
	(void)json_object_update_new(info,
	    json_pack("{s:o,s:I,s:s,s:b,s:I,s:I,s:I,s:o,s:I,s:I,s:I,s:I,s:I,"
		      "s:I,s:I,s:I,s:o,s:o,s:b}",
		"file", jsontext_string(b->in->name), "group",
		(json_int_t)m->group, "name", b->in->entry.name, "streams", 1,
		"base", (json_int_t)b->base, "index", (json_int_t)m->index,
		"term", (json_int_t)m->term, "members", json_members(m),
		"topics", (json_int_t)f->topics, "partitions",
		(json_int_t)f->parts, "readers", (json_int_t)f->readers,
		"transactions", open, "bytes", (json_int_t)f->bytes,
		"compressed_bytes", (json_int_t)b->sum.file_len, "stamp",
		(json_int_t)m->stamp, "created", (json_int_t)m->created_ms,
		"digest", jsontext_hex(m->digest, sizeof(m->digest)), "id",
		jsontext_hex(b->sum.id, SNAP_ID_LEN), "ok", 1));
}

int
stream_backup_verify(struct tool_input *in, struct snap_sum *sum, json_t *info)
{
	struct stream_backup b;
	int status = stream_backup_open(in, &b);

	while (status == TOOL_OK && in->entry.part != BACKUP_END)
		status = stream_backup_next(&b);
	if (status == TOOL_OK && info != NULL)
		describe(&b, info);
	*sum = b.sum;
	stream_backup_close(&b);
	return status;
}

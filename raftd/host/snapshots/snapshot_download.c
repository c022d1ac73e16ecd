/*
 * snapshot_download.c - send snapshots to clients in pieces, for the command
 * "raftsnap save -s".
 *
 * A client requests a snapshot, gets its hash, and then requests one piece
 * after the other.  Snapshots that were read recently are kept, so that a slow
 * client can read the rest.
 *
 * A raftsnap can save a snapshot of a higher feature level than its own, but
 * cannot verify or restore it.  It therefore gets a view of the file, which has
 * the same state at a lower level (snapshot_view.h).
 */
#include <assert.h>
#include <string.h>

#include "raftctl/lib/base/hex.h"
#include "raftd/host/log/log.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/snapshots/snapshots.h"
#include "raftwal/file/crc32c.h"

#define SNAPSHOT_GONE "this server no longer has the snapshot"

void
snapshot_put_digest(struct fsm_digest d, uint8_t out[16])
{
	for (int i = 0; i < 8; i++) {
		out[i] = (uint8_t)(d.hi >> (56 - 8 * i));
		out[8 + i] = (uint8_t)(d.lo >> (56 - 8 * i));
	}
}

static void
put_id(struct mp_buf *b, const char *key, const uint8_t *id)
{
	char hex[2 * SNAP_ID_LEN + 1];

	(void)hex_encode(id, SNAP_ID_LEN, hex);
	mp_put_kv_str(b, key, hex);
}

/* Return true if the map has no keys other than `a`, `b` and "group". */
static bool
has_only_keys(const struct mp_map *m, const char *a, const char *b)
{
	struct mp_cur cur = m->body;
	struct mp_span key;

	for (uint32_t i = 0; i < m->count; i++)
		if (mp_read_bytes(&cur, &key) < 0 || mp_skip(&cur) < 0 ||
		    (!mp_span_eq(key, a) && !mp_span_eq(key, "group") &&
			(b == NULL || !mp_span_eq(key, b))))
			return false;
	return true;
}

bool
snapshot_download_options(struct mp_span params, bool *newest)
{
	struct mp_cur cur = mp_cur_span(params);
	struct mp_map opts;
	uint64_t level = 0;
	uint32_t count;

	*newest = false;
	if (mp_read_array(&cur, &count) < 0 || count > 1)
		return false;
	if (count == 0)
		return true;
	return mp_read_mapping(&cur, &opts) == 0 &&
	       has_only_keys(&opts, "newest", "level") &&
	       mp_opt_bool(&opts, "newest", newest) == 0 &&
	       mp_opt_u64(&opts, "level", &level) == 0;
}

void
snapshot_download_describe(struct host *h, const struct snap_held *held,
    const struct snap_sum *sum, struct mp_buf *b)
{
	struct raft_status st;

	raft_status(h->raft, &st);
	mp_put_map(b, 8);
	mp_put_kv_u64(b, "id", h->opt.id);
	mp_put_kv_u64(b, "group", h->group_id);
	mp_put_kv_u64(b, "index", held->file.index);
	mp_put_kv_u64(b, "term", held->file.term);
	mp_put_kv_u64(b, "bytes", sum->file_len);
	mp_put_kv_u64(b, "first", st.first);
	mp_put_kv_str(b, "file", held->file.path);
	put_id(b, "hash", sum->id);
}

static struct snap_held *
find_snapshot(struct host *h, const uint8_t *id)
{
	for (unsigned i = 0; i < h->records.count; i++)
		if (memcmp(h->records.held[i].sum.id, id, SNAP_ID_LEN) == 0)
			return &h->records.held[i];
	return NULL;
}

/* ---- views --------------------------------------------------------------- */

static struct snap_label
make_label(const struct host *h, const struct fsm *f, uint32_t level)
{
	struct snap_label label = {.level = 0};
	struct fsm_label l = {.level = level};

	static_assert(sizeof(l.first) == SNAP_LABEL_LEN &&
			  sizeof(l.last) == SNAP_LABEL_LEN,
	    "a view replaces these bytes");
	if (h->ops->lower_label == NULL || !h->ops->lower_label(f, &l))
		return label;
	label.level = level;
	label.omitted_len = l.omitted_len;
	snapshot_put_digest(l.digest, label.digest);
	memcpy(label.first, l.first, SNAP_LABEL_LEN);
	memcpy(label.last, l.last, SNAP_LABEL_LEN);
	return label;
}

struct snap_labels
snapshot_download_label(const struct host *h, const struct fsm *f)
{
	return (struct snap_labels){{make_label(h, f, FSM_LEVEL_YEARS),
	    make_label(h, f, FSM_LEVEL_TIMERS)}};
}

/* Find a view by its own hash. */
static const struct snap_view *
find_view(const struct host *h, const uint8_t *id)
{
	for (unsigned i = 0; i < SNAP_HELD_MAX * SNAP_LABELS; i++) {
		const struct snap_view *v = h->snap->view[i];

		if (v != NULL && memcmp(v->sum.id, id, SNAP_ID_LEN) == 0)
			return v;
	}
	return NULL;
}

static const struct snap_view *
find_view_of(const struct host *h, const struct snap_held *held, uint32_t level)
{
	for (unsigned i = 0; i < SNAP_HELD_MAX * SNAP_LABELS; i++) {
		const struct snap_view *v = h->snap->view[i];

		if (v != NULL && v->label.level == level &&
		    memcmp(v->source.id, held->sum.id, SNAP_ID_LEN) == 0)
			return v;
	}
	return NULL;
}

/* Keep the view of a kept snapshot, and free those of deleted snapshots. */
static void
add_view(struct host *h, struct snap_view *new)
{
	for (unsigned i = 0; i < SNAP_HELD_MAX * SNAP_LABELS; i++) {
		struct snap_view **v = &h->snap->view[i];

		if (*v != NULL && find_snapshot(h, (*v)->source.id) != NULL)
			continue;
		snap_view_free(*v);
		*v = new;
		new = NULL;
	}
	assert(new == NULL);
}

/*
 * Return the highest feature level that the client can read.  Before version
 * 1.16, raftsnap names no level, but always gives the option `newest`.
 * `raftctl snapshot` gives neither, and gets the file.
 */
static uint64_t
get_client_level(const struct host *h, const struct request *r)
{
	const bool lacks_level = host_level(h) >= FSM_LEVEL_YEARS
				     ? r->is_before_years
				     : r->is_earlier;
	struct mp_cur cur = mp_cur_span(r->params), value;
	uint64_t level = FSM_LEVEL_LAST;
	struct mp_map opts;
	uint32_t count;

	if (r->kind != REQUEST_SNAPSHOT || mp_read_array(&cur, &count) < 0 ||
	    count != 1 || mp_read_mapping(&cur, &opts) < 0)
		return level;
	if (mp_get(&opts, "newest", &value) == 0)
		level = lacks_level ? FSM_LEVEL_TIMERS : FSM_LEVEL_YEARS;
	(void)mp_opt_u64(&opts, "level", &level);
	return level;
}

/* Return the label of the view for a request, or NULL for the file itself. */
static const struct snap_label *
choose_label(
    const struct host *h, const struct snap_held *held, const struct request *r)
{
	const uint64_t level = get_client_level(h, r);

	for (unsigned i = 0; i < SNAP_LABELS; i++)
		if (level != 0 && held->label.at[i].level == level)
			return &held->label.at[i];
	return NULL;
}

static void
answer_view(struct host *h, struct request *r, const struct snap_held *held,
    const struct snap_view *v)
{
	snapshot_download_describe(h, held, &v->sum, answer_begin(h));
	answer_ok(h, r);
}

static bool
start_view(
    struct host *h, struct snap_held *held, const struct snap_label *label)
{
	struct snap_view *v = snap_view_new(&held->sum, label);
	struct job *j = v != NULL ? host_new_job(h, JOB_SNAP_VIEW) : NULL;

	if (j == NULL) {
		snap_view_free(v);
		return false;
	}
	memcpy(j->path, held->file.path, sizeof(j->path));
	j->into = v;
	j->release = snap_view_free;
	held->read_ns = h->now.mono_ns;
	h->snap->is_building_view = true;
	host_submit_job(h, j);
	return true;
}

void
snapshot_download_offer(struct host *h, struct request *r)
{
	struct snap_held *held = &h->records.held[0];
	const struct snap_label *label =
	    h->records.count > 0 ? choose_label(h, held, r) : NULL;
	const struct snap_view *v;

	r->index = 0;
	if (label == NULL)
		return;
	v = find_view_of(h, held, label->level);
	if (v != NULL)
		answer_view(h, r, held, v);
	else if (h->snap->is_building_view || start_view(h, held, label))
		r->index = AWAITS_VIEW;
	else
		answer_error(h, r, WIRE_BUSY, "out of memory");
}

void
snapshot_download_view_done(struct host *h, struct job *j)
{
	struct snap_view *v = j->into;
	struct snap_held *held = find_snapshot(h, v->source.id);
	struct request *r, *tmp;

	j->into = NULL;
	h->snap->is_building_view = false;
	if (held != NULL && j->error < 0)
		snapshot_check_all(h);
	if (held != NULL && j->error == 0)
		add_view(h, v);
	else
		snap_view_free(v);
	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_READY], link, tmp) {
		if (r->kind != REQUEST_SNAPSHOT || r->index != AWAITS_VIEW)
			continue;
		if (held != NULL && j->error < 0)
			r->index = 0; /* the client finds the damage itself */
		else if (held != NULL &&
			 get_client_level(h, r) == v->label.level)
			answer_view(h, r, held, v);
		else
			snapshot_download_offer(h, r);
	}
}

/* ---- pieces -------------------------------------------------------------- */

static bool
read_piece_params(
    struct request *r, uint8_t *id, uint64_t *offset, uint64_t *limit)
{
	struct mp_cur cur = mp_cur_span(r->params);
	struct mp_span text;
	struct mp_map opts;
	uint32_t count;

	*limit = CHUNK_LEN_MAX;
	if (mp_read_array(&cur, &count) < 0 || count < 2 || count > 3 ||
	    mp_read_bytes(&cur, &text) < 0 || text.len != 2 * SNAP_ID_LEN ||
	    !hex_decode((const char *)text.p, SNAP_ID_LEN, id) ||
	    mp_read_u64(&cur, offset) < 0)
		return false;
	if (count == 3 && (mp_read_mapping(&cur, &opts) < 0 ||
			      !has_only_keys(&opts, "limit", NULL) ||
			      mp_opt_u64(&opts, "limit", limit) < 0))
		return false;
	return *limit > 0;
}

void
snapshot_download_request(struct host *h, struct request *r)
{
	const struct snap_view *v;
	const struct snap_sum *sum;
	struct snap_held *held;
	struct job *j;
	uint8_t id[SNAP_ID_LEN];
	uint64_t offset, limit, left, file_offset;
	size_t len;

	if (!read_piece_params(r, id, &offset, &limit)) {
		answer_error(h, r, WIRE_USAGE,
		    "invalid parameters: expected [hash, offset, {limit}]");
		return;
	}
	v = find_view(h, id);
	held = find_snapshot(h, v != NULL ? v->source.id : id);
	if (held == NULL) {
		answer_error(h, r, WIRE_ABSENT, SNAPSHOT_GONE);
		return;
	}
	sum = v != NULL ? &v->sum : &held->sum;
	if (offset > sum->file_len) {
		answer_error(h, r, WIRE_USAGE,
		    "the offset is after the end of the snapshot");
		return;
	}
	/* Only the client sees a wrong checksum. */
	if (offset == 0 && retain_wants_check(h, held))
		snapshot_check_all(h);
	held->read_ns = h->now.mono_ns;
	left = sum->file_len - offset;
	limit = limit < CHUNK_LEN_MAX ? limit : CHUNK_LEN_MAX;
	limit = left < limit ? left : limit;
	len = (size_t)limit;
	file_offset = offset;
	if (v != NULL)
		len = snap_view_locate(v, offset, len, &file_offset);
	j = h->log.jobs_out < CLIENT_JOBS_MAX
		? host_new_read(h, JOB_SNAP_READ, len)
		: NULL;
	if (j == NULL) {
		answer_error(
		    h, r, WIRE_BUSY, "too many disk reads are waiting");
		return;
	}
	memcpy(j->path, held->file.path, sizeof(j->path));
	j->sum = *sum;
	j->from = file_offset;
	j->to = offset;
	j->last = v != NULL ? limit : 0; /* length of the piece of a view */
	j->request = r->id;
	r->index = UINT64_MAX; /* answer after the disk read */
	request_move(h, r, REQUEST_READY);
	host_submit_job(h, j);
}

static void
answer_piece(
    struct host *h, struct request *r, const struct job *j, struct mp_span data)
{
	struct mp_buf *b = answer_begin(h);

	mp_put_map(b, 5);
	put_id(b, "hash", j->sum.id);
	mp_put_kv_u64(b, "offset", j->to);
	mp_put_kv_u64(b, "total", j->sum.file_len);
	mp_put_kv_u64(b, "check", crc32c(0, data.p, data.len));
	mp_put_kv_bin(b, "data", data.p, data.len);
	answer_ok(h, r);
}

static void
answer_view_piece(struct host *h, struct request *r, const struct job *j)
{
	const struct snap_view *v = find_view(h, j->sum.id);
	struct mp_buf piece;

	if (v == NULL) {
		answer_error(h, r, WIRE_ABSENT, SNAPSHOT_GONE);
		return;
	}
	mp_buf_init(&piece);
	snap_view_put(v, j->to, (size_t)j->last,
	    mp_span(j->out->data, j->out->len), &piece);
	if (piece.failed)
		answer_error(h, r, WIRE_BUSY, "out of memory");
	else
		answer_piece(h, r, j, mp_span(piece.data, piece.len));
	mp_buf_release(&piece);
}

void
snapshot_download_done(struct host *h, struct job *j)
{
	struct request *r = request_by_id(&h->requests.pool, j->request);

	/* The client may have disconnected. */
	if (r != NULL && r->kind == REQUEST_SNAPSHOT_READ) {
		if (j->error < 0) {
			snapshot_check_all(h);
			answer_error(h, r, WIRE_ABSENT,
			    "the snapshot cannot be read: %s",
			    strerror(-j->error));
		} else if (j->last != 0) {
			answer_view_piece(h, r, j);
		} else {
			answer_piece(
			    h, r, j, mp_span(j->out->data, j->out->len));
		}
	}
	blob_unref(j->out);
	j->out = NULL;
}

/*
 * snapshot_download.c - send snapshots to clients in pieces, for the command
 * "raftsnap save -s".
 *
 * A client requests a snapshot, gets its hash, and then requests one piece
 * after the other.  Snapshots that were read recently are kept, so that a slow
 * client can read the rest.
 */
#include <string.h>

#include "raftctl/lib/base/text/hex.h"
#include "raftd/host/log/log.h"
#include "raftd/host/requests/requests.h"
#include "raftd/host/snapshots/snapshots.h"
#include "raftwal/file/crc32c.h"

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
	uint64_t level; /* no effect, but the raftsnap of 1.16 sends it */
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
snapshot_answer(struct host *h, struct mp_buf *b)
{
	const struct snap_held *held = &h->records.held[0];
	struct raft_status st;

	raft_status(h->raft, &st);
	mp_put_map(b, 8);
	mp_put_kv_u64(b, "id", h->opt.id);
	mp_put_kv_u64(b, "group", h->group_id);
	mp_put_kv_u64(b, "index", held->file.index);
	mp_put_kv_u64(b, "term", held->file.term);
	mp_put_kv_u64(b, "bytes", held->sum.file_len);
	mp_put_kv_u64(b, "first", st.first);
	mp_put_kv_str(b, "file", held->file.path);
	put_id(b, "hash", held->sum.id);
}

static struct snap_held *
find_snapshot(struct host *h, const uint8_t *id)
{
	for (unsigned i = 0; i < h->records.count; i++)
		if (memcmp(h->records.held[i].sum.id, id, SNAP_ID_LEN) == 0)
			return &h->records.held[i];
	return NULL;
}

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
	struct snap_held *held;
	struct job *j;
	uint8_t id[SNAP_ID_LEN];
	uint64_t offset, limit, left;

	if (!read_piece_params(r, id, &offset, &limit)) {
		answer_error(h, r, WIRE_USAGE,
		    "invalid parameters: expected [hash, offset, {limit}]");
		return;
	}
	held = find_snapshot(h, id);
	if (held == NULL) {
		answer_error(h, r, WIRE_ABSENT,
		    "this server no longer has the snapshot");
		return;
	}
	if (offset > held->sum.file_len) {
		answer_error(h, r, WIRE_USAGE,
		    "the offset is after the end of the snapshot");
		return;
	}
	/* Only the client sees a wrong checksum. */
	if (offset == 0 && retain_wants_check(h, held))
		snapshot_check_all(h);
	held->read_ns = h->now.mono_ns;
	left = held->sum.file_len - offset;
	limit = limit < CHUNK_LEN_MAX ? limit : CHUNK_LEN_MAX;
	limit = left < limit ? left : limit;
	j = h->log.jobs_out < CLIENT_JOBS_MAX
		? host_new_read(h, JOB_SNAP_READ, (size_t)limit)
		: NULL;
	if (j == NULL) {
		answer_error(
		    h, r, WIRE_BUSY, "too many disk reads are waiting");
		return;
	}
	memcpy(j->path, held->file.path, sizeof(j->path));
	j->sum = held->sum;
	j->from = offset;
	j->request = r->id;
	r->index = UINT64_MAX; /* answer after the disk read */
	request_move(h, r, REQUEST_READY);
	host_submit_job(h, j);
}

static void
answer_piece(struct host *h, struct request *r, const struct job *j)
{
	const struct mp_span data = mp_span(j->out->data, j->out->len);
	struct mp_buf *b = answer_begin(h);

	mp_put_map(b, 5);
	put_id(b, "hash", j->sum.id);
	mp_put_kv_u64(b, "offset", j->from);
	mp_put_kv_u64(b, "total", j->sum.file_len);
	mp_put_kv_u64(b, "check", crc32c(0, data.p, data.len));
	mp_put_kv_bin(b, "data", data.p, data.len);
	answer_ok(h, r);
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
		} else {
			answer_piece(h, r, j);
		}
	}
	blob_unref(j->out);
	j->out = NULL;
}

/*
 * log_records.c - write the small records of a group to its log.
 */
#include <string.h>

#include "raftd/host/records/retain_log.h"
#include "raftwal/file/bytes.h"

void
records_put(struct host *h, struct record *r)
{
	size_t size = record_size(r->len), offset;
	struct blob *b = arena_reserve(&h->arena, size, &offset);

	if (b == NULL) {
		host_fail(h, 71, "out of memory");
		return;
	}
	memcpy(b->data + offset + RECORD_HEADER_LEN, r->payload, r->len);
	r->group = h->group_id;
	record_seal(b->data + offset, r);
	b->len = offset + size;
	host_put_record(h, b, offset, size);
	if (record_is_entry(r->kind)) {
		if (recent_append(&h->recent, r->index, b, offset, size) < 0)
			host_fail(h, 71, "out of memory");
		h->log_last = r->index;
		h->log_last_term = r->term;
	}
}

void
records_put_number(
    struct host *h, enum record_kind kind, uint64_t term, uint64_t n)
{
	uint8_t payload[8];
	struct record r = {.kind = kind,
	    .term = term,
	    .payload = payload,
	    .len = sizeof(payload)};

	put_le64(payload, n);
	records_put(h, &r);
}

void
records_put_commit(struct host *h)
{
	h->commit_ns = 0;
	if (h->commit <= h->commit_logged)
		return;
	h->commit_logged = h->commit;
	records_put_number(h, RECORD_COMMIT, 0, h->commit);
}

void
records_put_peer(struct host *h, const struct peer *p)
{
	uint8_t payload[PEER_RECORD_LEN];
	struct record r = {
	    .kind = RECORD_PEER, .payload = payload, .len = sizeof(payload)};

	put_le64(payload, p->id);
	put_le64(payload + 8, p->known.boot);
	memcpy(payload + 16, p->known.uuid, IDENTITY_ID_LEN);
	put_le64(payload + 32, p->known.nonce);
	put_le64(payload + 40, p->known.term);
	put_le64(payload + 48, p->known.last);
	put_le64(payload + 56, p->known.life);
	records_put(h, &r);
}

/*
 * Schedule the deletion of the segments before the log's new first index.  The
 * deletion waits until the records that set this index are on disk.
 */
static void
plan_compaction(struct host *h)
{
	struct compaction *c = &h->snap->compact;

	c->wanted = true;
	c->seq = h->job_seq + (h->next_write != NULL);
	c->cut_every_ns = h->now.mono_ns - c->cut_ns;
	c->cut_ns = h->now.mono_ns;
}

void
records_put_start(struct host *h, enum record_kind kind)
{
	struct raft_status st;
	const struct config_at *c;
	struct record r = {.kind = kind};
	struct mp_buf b;
	uint8_t head[16];
	uint64_t prev;

	if (h->keeps_log && kind == RECORD_START)
		return; /* the log on disk stays as it is */
	/* Write the DAMAGE record first.  Otherwise a crash could leave an
	 * empty log with no sign that entries were lost. */
	if (h->kept_last != 0)
		records_put_number(
		    h, RECORD_DAMAGE, h->hard.term, h->kept_last);
	h->keeps_log = false;
	h->kept_last = 0;
	raft_status(h->raft, &st);
	prev = retains(h) ? h->log_from : st.first - 1;
	c = group_config_at(h, prev);
	/* If the configuration in force at entry `prev` is no longer known, use
	 * the oldest known configuration. */
	if (c == NULL)
		c = &h->config[0];
	mp_buf_init(&b);
	put_le64(head, prev);
	put_le64(head + 8, c->index);
	mp_put_raw(&b, head, sizeof(head));
	if (c->e.config.count > 0)
		config_put(&b, &c->e);
	if (b.failed) {
		host_fail(h, 71, "out of memory");
	} else {
		r.term = raft_term_at(h->raft, prev);
		r.payload = b.data;
		r.len = (uint32_t)b.len;
		records_put(h, &r);
		records_put_number(h, RECORD_STATE, h->hard.term, h->hard.vote);
		for (unsigned i = 0; i < h->peer_count; i++)
			if (h->peer[i].known.boot != 0)
				records_put_peer(h, &h->peer[i]);
		h->commit_logged = 0;
		records_put_commit(h);
	}
	mp_buf_release(&b);
	plan_compaction(h);
}

/*
 * log_records.c - write the small records of a group to its log.
 */
#include <string.h>

#include "raftd/host/log/log.h"
#include "raftwal/file/bytes.h"

/* Queue a record.  Return its blob, or NULL after a failure. */
static struct blob *
queue_record(struct host *h, struct record *r, size_t *offset)
{
	const size_t size = record_size(r->len);
	struct blob *b = arena_reserve(&h->log.arena, size, offset);

	if (b == NULL) {
		host_fail(h, 71, "out of memory");
		return NULL;
	}
	memcpy(b->data + *offset + RECORD_HEADER_LEN, r->payload, r->len);
	r->group = h->group_id;
	record_seal(b->data + *offset, r);
	b->len = *offset + size;
	host_put_record(h, b, *offset, size);
	return b;
}

void
records_write(struct host *h, struct record *r)
{
	size_t offset;

	(void)queue_record(h, r, &offset);
}

void
records_put(struct host *h, struct record *r)
{
	size_t size = record_size(r->len), offset;
	struct blob *b = queue_record(h, r, &offset);

	if (b == NULL)
		return;
	if (record_is_entry(r->kind)) {
		if (recent_append(&h->recent, r->index, b, offset, size) < 0)
			host_fail(h, 71, "out of memory");
		h->log.last = r->index;
		h->log.last_term = r->term;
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
	h->log.commit_ns = 0;
	if (h->commit <= h->log.commit_logged)
		return;
	h->log.commit_logged = h->commit;
	records_put_number(h, RECORD_COMMIT, 0, h->commit);
}

void
records_put_peer(struct host *h, const struct peer *p)
{
	uint8_t payload[PEER_RECORD_LEN];
	struct record r = {
	    .kind = RECORD_PEER, .payload = payload, .len = sizeof(payload)};

	peer_record_put(payload, p->id, &p->known);
	records_put(h, &r);
}

void
core_refresh_status(struct host *h)
{
	if (h->dirty)
		raft_status(h->raft, &h->st);
	h->dirty = false;
	if (h->log.damaged && !h->st.damaged) {
		h->log.damaged = false;
		/* Record that the log is repaired.  Otherwise, after its next
		 * start, this server would not campaign or vote until it has
		 * caught up again. */
		records_put_number(h, RECORD_DAMAGE, h->hard.term, 0);
		host_log(h, HOST_INFO, "event=repaired group=%u last=%llu",
		    h->group_id, (unsigned long long)h->st.last);
	}
}

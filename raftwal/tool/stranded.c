/*
 * stranded.c - read intact entries that follow damage in the log of a stream
 * group.
 */
#include "raftwal/tool/stranded.h"

#include <errno.h>

#include "raftwal/log/scan.h"
#include "raftwal/tool/stream_replica.h"

/* Only a read of a single entry exceeds this size. */
#define READ_LEN (16u << 20)

struct search {
	struct stream_replica replica;
	uint64_t next;
	struct mp_buf *records;
};

/* Return 1 to end the scan. */
static int
add_entry_cb(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	const size_t size = record_size(r->len);
	struct search *s = ctx;

	(void)b;
	if (!ok || pos == 0 || !record_is_entry(r->kind) ||
	    r->group != s->replica.log.group || r->index != s->next ||
	    r->term != rebuild_term_of(&s->replica.log, r->index))
		return 0;
	if (s->records->len > 0 && s->records->len + size > READ_LEN)
		return 1;
	mp_put_raw(s->records, r->payload - RECORD_HEADER_LEN, size);
	if (s->records->failed)
		return -ENOMEM;
	s->next++;
	return s->next > s->replica.snapshot;
}

static int
find_entries(struct disk *disk, struct search *s, struct errtext *et)
{
	static const struct scan_visitor visitor = {.record = add_entry_cb};
	struct scan scan;
	int error = scan_init(&scan, disk, et);

	if (error < 0)
		return error;
	error = scan_run(&scan, &visitor, s, et);
	scan_release(&scan);
	return error < 0 ? error : 0;
}

int
stranded_read(struct disk *disk, uint64_t from, struct mp_buf *records,
    struct repair_entries *e, struct errtext *et)
{
	struct search s = {.next = from, .records = records};
	int error = stream_replica_read(disk, &s.replica, et);

	mp_buf_reset(records);
	if (error == 0 && s.replica.has_state && from <= s.replica.snapshot)
		error = find_entries(disk, &s, et);
	*e = (struct repair_entries){.records = records->data,
	    .len = records->len,
	    .from = from,
	    .to = s.next - 1,
	    .prev_term = rebuild_term_of(&s.replica.log, from - 1),
	    .commit = s.next - 1};
	stream_replica_release(&s.replica);
	return error == 0 && s.next == from ? -ENOENT : error;
}

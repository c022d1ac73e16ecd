/*
 * stranded.c - collect the entries that a repair must append so that it hides
 * no record of a stream group.
 */
#include "raftwal/tool/replica/stranded.h"

#include <errno.h>
#include <inttypes.h>

#include "raftctl/lib/wire/mp.h"
#include "raftwal/archive/archive_view.h"
#include "raftwal/log/scan.h"
#include "raftwal/tool/replica/stream_replica.h"

#define BATCH_LEN (32u << 10) /* a batch ends after this many bytes */

struct search {
	const struct repair_options *opt;
	const struct rebuild_options *log;
	const struct repair_sink *sink; /* or NULL */
	struct mp_buf batch;
	struct errtext *et;
	uint64_t next;	  /* first entry that is not collected */
	uint64_t high;	  /* last intact entry that the scan has seen */
	uint64_t lacking; /* an entry that the peer lacks, or 0 */
	int error; /* of the peer or the sink; the scan would blame its file */
};

/* Return true if the state includes this entry. */
static bool
is_in_state(const struct search *s, const struct record *r)
{
	return record_is_entry(r->kind) && r->group == s->log->group &&
	       r->term == rebuild_term_of(s->log, r->index);
}

static int
flush_batch(struct search *s)
{
	int error = s->batch.failed ? -ENOMEM : 0;

	if (error == 0 && s->sink != NULL && s->batch.len > 0)
		error = s->sink->put(s->sink->ctx, s->batch.data, s->batch.len,
		    rebuild_term_of(s->log, s->next - 1));
	mp_buf_reset(&s->batch);
	return error;
}

static int
add_entry(struct search *s, const struct record *r)
{
	if (s->sink != NULL)
		mp_put_raw(&s->batch, r->payload - RECORD_HEADER_LEN,
		    record_size(r->len));
	s->next++;
	return s->batch.len >= BATCH_LEN || s->batch.failed ? flush_batch(s)
							    : 0;
}

/* Add the entries of one response of the peer, up to entry `to`. */
static int
add_fetched(struct search *s, uint64_t to)
{
	struct repair_entries e;
	struct record r;
	size_t at = 0;
	int error = s->opt->fetch(
	    s->opt->fetch_ctx, s->log->group, s->next, to, &e, s->et);

	while (error == 0 && s->next <= to && (at == 0 || at < e.len)) {
		const size_t size = record_read(e.records + at, e.len - at, &r);

		if (size == 0 || r.index != s->next || !is_in_state(s, &r))
			return -ENOENT;
		error = add_entry(s, &r);
		at += size;
	}
	return error;
}

static int
add_intact_cb(void *ctx, const struct record *r, uint64_t pos,
    const struct scan_batch *b, bool ok)
{
	struct search *s = ctx;
	int error = 0;

	(void)b;
	if (!ok || pos == 0 || !is_in_state(s, r))
		return 0;
	if (r->index > s->high)
		s->high = r->index;
	while (error == 0 && s->next < r->index && s->next != s->lacking)
		error = add_fetched(s, r->index - 1);
	/* A later part of the log can have another copy of the entry. */
	if (error == -ENOENT) {
		s->lacking = s->next;
		return 0;
	}
	s->error = error == 0 && r->index == s->next ? add_entry(s, r) : error;
	return s->error != 0;
}

static int
find_entries(struct disk *disk, struct search *s)
{
	static const struct scan_visitor visitor = {.record = add_intact_cb};
	struct archive_view archive = {.under = *disk,
	    .last = s->sink != NULL ? s->sink->segment - 1 : UINT64_MAX};
	struct disk all = archive_view_disk(&archive);
	struct scan scan;
	int error;

	all.eio_is_damage = !s->opt->write;
	error = scan_init(&scan, &all, s->et);
	if (error < 0)
		return error;
	error = scan_run(&scan, &visitor, s, s->et);
	scan_release(&scan);
	if (s->error != 0)
		return s->error;
	if (error == 0 && s->next <= s->high)
		return errtext(s->et, -ENOENT,
		    "it lacks entry %" PRIu64
		    "; a partial repair would hide later records",
		    s->next);
	return error == 0 ? flush_batch(s) : error;
}

int
stranded_collect(struct disk *disk, const struct repair_options *opt,
    uint64_t from, const struct repair_sink *sink, struct repair_entries *e,
    struct errtext *et)
{
	struct stream_replica replica;
	struct search s = {.opt = opt,
	    .log = &replica.log,
	    .sink = sink,
	    .et = et,
	    .next = from};
	int error = stream_replica_read(disk, &replica, et);

	if (error == 0 && replica.has_state && from <= replica.log.last)
		error = find_entries(disk, &s);
	*e = (struct repair_entries){.from = from,
	    .to = s.next - 1,
	    .prev_term = rebuild_term_of(&replica.log, from - 1),
	    .commit = replica.log.last};
	mp_buf_release(&s.batch);
	stream_replica_release(&replica);
	return error;
}

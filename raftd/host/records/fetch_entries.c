/*
 * fetch_entries.c - fetch committed entries from another member when the local
 * copies are damaged or missing.
 */
#include "raftd/host/records/fetch_entries.h"

#include <errno.h>
#include <string.h>

#include "raftd/host/group/group.h"
#include "raftd/host/records/retain_log.h"

/*
 * Return the request ID for this fetch.  It cannot collide with the ID of a
 * client request.  The lower 32 bits of a client request's ID are a slot number
 * in the request pool, and slot numbers are less than UINT32_MAX.
 */
static uint64_t
get_request_id(uint32_t number)
{
	return (uint64_t)number << 32 | UINT32_MAX;
}

static void
end_fetch(struct host *h, struct fetch *f, int error, struct mp_span records)
{
	struct fetch was = *f;

	/* Free the slot first, because the callback may start another fetch. */
	f->number = 0;
	h->records.fetch_count--;
	was.done(was.ctx, was.id, error, records.p, records.len);
}

static void
send_fetch(struct host *h, const struct fetch *f)
{
	struct forward fw = {.group = h->group_id,
	    .nonce = h->nonce,
	    .id = get_request_id(f->number)};
	struct mp_buf call;

	mp_buf_init(&call);
	mp_put_str(&call, "log.read");
	mp_put_array(&call, 2);
	mp_put_u64(&call, f->from);
	mp_put_u64(&call, f->to);
	fw.call = mp_span(call.data, call.len);
	mp_buf_reset(&h->wire);
	/* If the message is not sent, the fetch times out. */
	if (!call.failed) {
		forward_put(&h->wire, &fw);
		host_send_wire(h, f->peer);
	}
	mp_buf_release(&call);
}

/*
 * Send the request to the next connected member, in ID order.  End the fetch if
 * no member is left.
 */
static void
ask_next_member(struct host *h, struct fetch *f)
{
	const struct raft_config *c = &group_config(h)->config;

	for (uint32_t i = 0; i < c->count; i++) {
		uint64_t id = c->member[i].id;

		if (id <= f->peer || id == h->opt.id || !host_is_linked(h, id))
			continue;
		f->peer = id;
		f->until_ns = h->now.mono_ns + FETCH_TIMEOUT_NS;
		send_fetch(h, f);
		return;
	}
	end_fetch(h, f, -ENOENT, mp_span(NULL, 0));
}

void
host_fetch_entries(struct host *h, uint64_t from, uint64_t to,
    host_entries_cb done, void *ctx, uint64_t name)
{
	struct fetch *f = h->records.fetch;

	while (f < h->records.fetch + FETCHES_MAX && f->number != 0)
		f++;
	if (f == h->records.fetch + FETCHES_MAX) {
		done(ctx, name, -EBUSY, NULL, 0);
		return;
	}
	if (++h->records.fetches_total == 0)
		h->records.fetches_total++;
	*f = (struct fetch){.number = h->records.fetches_total,
	    .from = from,
	    .to = to,
	    .done = done,
	    .ctx = ctx,
	    .id = name};
	h->records.fetch_count++;
	ask_next_member(h, f);
}

/*
 * Return true if the records are committed entries of this group, without gaps,
 * beginning with index f->from.
 */
static bool
check_entries(
    const struct host *h, const struct fetch *f, struct mp_span records)
{
	uint64_t index = f->from;
	struct record r;
	size_t at = 0, size;

	for (; at < records.len; at += size, index++) {
		size = record_read(records.p + at, records.len - at, &r);
		if (size == 0 || r.group != h->group_id || r.index != index ||
		    !record_is_entry(r.kind) || index > f->to ||
		    index > h->commit || r.term != retain_term_at(h, index))
			return false;
	}
	return index > f->from;
}

bool
fetch_handle_answer(struct host *h, const struct answer *a, uint64_t peer)
{
	struct mp_cur cur = mp_cur_span(a->result);
	struct fetch *f = h->records.fetch;
	struct mp_span records;
	struct mp_map m;

	while (f < h->records.fetch + FETCHES_MAX &&
	       (f->number == 0 || get_request_id(f->number) != a->id))
		f++;
	if (f == h->records.fetch + FETCHES_MAX)
		return false;
	if (f->peer != peer)
		return true;
	if (a->status == WIRE_OK && mp_read_mapping(&cur, &m) == 0 &&
	    mp_get_bytes(&m, "records", &records, SIZE_MAX) == 0 &&
	    check_entries(h, f, records))
		end_fetch(h, f, 0, records);
	else
		ask_next_member(h, f);
	return true;
}

uint64_t
fetch_turn(struct host *h)
{
	uint64_t next = UINT64_MAX;

	for (int i = 0; i < FETCHES_MAX && h->records.fetch_count > 0; i++) {
		struct fetch *f = &h->records.fetch[i];

		if (f->number != 0 && h->now.mono_ns >= f->until_ns)
			ask_next_member(h, f);
		if (f->number != 0 && f->until_ns < next)
			next = f->until_ns;
	}
	return next;
}

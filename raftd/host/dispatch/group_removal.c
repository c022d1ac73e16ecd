/*
 * group_removal.c - end a group in its own log.
 */
#include "raftd/host/dispatch/group_removal.h"

#include <string.h>

#include "raftd/host/group/group.h"
#include "raftd/host/members/group_members.h"
#include "raftd/host/replicate/replicate.h"
#include "raftd/host/requests/requests.h"

/* FSM_TICK and [0, "removed"], as MessagePack */
static const char entry[] = "\xa4" FSM_TICK "\x92\x00\xa7removed";
#define ENTRY_LEN (sizeof(entry) - 1)

static enum wire_status
check_request(const struct host *h, struct mp_span params, struct wire_error *e)
{
	struct mp_cur c = mp_cur_span(params);
	uint32_t count;
	uint64_t born;

	if (h->group_id == HOST_GROUP_DEFAULT)
		return wire_fail(e, WIRE_USAGE, WIRE_REASON_NONE,
		    "group 1 cannot be removed");
	if (mp_read_array(&c, &count) < 0 || count != 1 ||
	    mp_read_u64(&c, &born) < 0)
		return wire_fail(e, WIRE_USAGE, WIRE_REASON_NONE,
		    "the parameter must be the creation time of the group");
	if (born != h->opt.born)
		return wire_fail(e, WIRE_CONDITION, WIRE_REASON_NONE,
		    "this group has another creation time");
	return WIRE_OK;
}

void
removal_request(struct host *h, struct request *r)
{
	struct wire_error e;

	if (check_request(h, r->params, &e) != WIRE_OK)
		answer_failed(h, r, &e);
	else
		request_move(h, r, REQUEST_WAITING);
}

void
removal_propose(struct host *h)
{
	struct mp_buf b;

	if (h->dispatch.removal_term == h->hard.term)
		return;
	mp_buf_init(&b);
	mp_put_raw(&b, entry, ENTRY_LEN);
	if (core_propose_own(h, &b))
		h->dispatch.removal_term = h->hard.term;
	mp_buf_release(&b);
}

bool
removal_check_entry(struct host *h, const struct record *r)
{
	if (r->len != ENTRY_LEN || r->kind != RECORD_COMMAND ||
	    memcmp(r->payload, entry, ENTRY_LEN) != 0)
		return false;
	if (!h->group.is_ended)
		host_log(h, HOST_INFO,
		    "event=group.removed group=%u index=%llu", h->group_id,
		    (unsigned long long)r->index);
	h->group.is_ended = true;
	return true;
}

/*
 * Return true if a request can still get its usual answer.  The leader may have
 * applied a forwarded write before the removal.
 */
static bool
can_finish(const struct request *r)
{
	return r->state == REQUEST_FORWARDED || r->kind == REQUEST_LOCAL ||
	       request_is_begun(r);
}

void
removal_answer_requests(struct host *h)
{
	static const enum request_state states[] = {REQUEST_HELD,
	    REQUEST_WAITING, REQUEST_PENDING, REQUEST_FORWARDED,
	    REQUEST_READING, REQUEST_READY};
	struct request *r, *tmp;

	if (!h->group.is_ended)
		return;
	for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
		TAILQ_FOREACH_SAFE (
		    r, &h->requests.queue[states[i]], link, tmp) {
			if (r->kind == REQUEST_REMOVAL) {
				mp_put_nil(answer_begin(h));
				answer_ok(h, r);
			} else if (!can_finish(r)) {
				answer_error(
				    h, r, WIRE_STOPPING, GROUP_ENDED_TEXT);
			}
		}
}

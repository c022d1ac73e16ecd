/*
 * overload.c - let requests wait for their turn while a server has more work
 * than it can do.
 */
#include "raftd/host/dispatch/overload.h"

#include <assert.h>
#include <sys/param.h>

#include "raftd/host/group/group.h"
#include "raftd/host/members/link_probes.h"
#include "raftd/host/records/reads/log_scans.h"
#include "raftd/host/requests/requests.h"

#define PEER_USER (UINT64_C(1) << 63)
#define ONE_KEY (UINT64_C(1) << 63)
/* A server is stalled if its writes make no progress for at least this long. */
#define STALL_NS 1000000000ull
/*
 * A queued request counts as this many bytes more than its call.  Two full
 * queues then stay below the number of requests at which host_pause() begins.
 */
#define REQUEST_BYTES 2048
static_assert(
    2 * OVERLOAD_BYTES_MAX / REQUEST_BYTES <= HOST_REQUESTS_MAX / 2, "room");

/* The places where the requests of a client can wait. */
enum lane {
	LANE_WRITES,
	LANE_READS,
	LANE_KEY_READS,
	LANE_SCANS,
	LANE_OLD_SCANS,
	LANE_COUNT
};

static struct fair_sender
get_sender(const struct host *h, uint64_t client, int lane)
{
	return (struct fair_sender){host_client_user(h, client),
	    client | (lane == LANE_KEY_READS ? ONE_KEY : 0)};
}

struct fair_sender
overload_get_reader(
    const struct host *h, const struct request *r, bool reads_one_key)
{
	const bool is_apart = reads_one_key && (r->is_gateway || r->is_server);

	if (r->client == 0)
		return (struct fair_sender){PEER_USER | r->peer, reads_one_key};
	return get_sender(h, r->client, is_apart ? LANE_KEY_READS : LANE_READS);
}

bool
overload_enqueue(struct host *h, struct fair_queue *q, struct request *r,
    struct fair_sender sender, uint64_t cost)
{
	const struct fair_item item = {
	    r, &r->place, r->msgid, cost, r->len + REQUEST_BYTES};

	if (fair_add(q, sender, item))
		return true;
	answer_error(h, r, WIRE_BUSY, "out of memory");
	return false;
}

static size_t
count_waiting_scans(const struct host *h)
{
	return scans_get_waiting(h, false)->count +
	       scans_get_waiting(h, true)->count;
}

struct request *
overload_first_unqueued(struct host *h)
{
	struct requests_state *s = &h->requests;
	const size_t queued = s->reads.count + count_waiting_scans(h);
	size_t left = s->queued[REQUEST_READY] - queued;
	struct request *r;

	if (queued == 0)
		return TAILQ_FIRST(&s->queue[REQUEST_READY]);
	if (left == 0)
		return NULL;
	r = TAILQ_LAST(&s->queue[REQUEST_READY], request_queue);
	while (r->place != NULL || --left > 0)
		r = TAILQ_PREV(r, request_queue, link);
	return r;
}

/* ---- writes -------------------------------------------------------------- */

uint64_t
overload_get_start(const struct host *h, const struct request *r)
{
	/* A write does not time out while the writes before it succeed. */
	const uint64_t progress_ns =
	    MIN(h->requests.window.progress_ns, h->now.mono_ns);

	return r->state == REQUEST_HELD ? MAX(r->arrived_ns, progress_ns)
					: r->arrived_ns;
}

static void
begin_write(struct host *h, struct request *r)
{
	r->arrived_ns = overload_get_start(h, r);
	/* A command that waits for work would block the window. */
	if (r->wait_ms == 0)
		window_begin_write(&h->requests.window, r);
	request_move(h, r, REQUEST_WAITING);
}

void
overload_add_write(struct host *h, struct request *r)
{
	struct requests_state *s = &h->requests;

	if (r->client == 0 || r->client == HOST_OWN_CLIENT)
		request_move(h, r, REQUEST_WAITING);
	else if (s->queued[REQUEST_HELD] == 0 &&
		 window_has_room(&s->window, r, h->now.mono_ns))
		begin_write(h, r);
	else if (overload_enqueue(h, &s->writes, r,
		     get_sender(h, r->client, LANE_WRITES), window_cost(r)))
		request_move(h, r, REQUEST_HELD);
}

bool
overload_can_begin_write(struct host *h)
{
	const struct request *r = fair_peek(&h->requests.writes);

	return r != NULL &&
	       window_has_room(&h->requests.window, r, h->now.mono_ns);
}

static uint64_t
get_most_unsent(const struct host *h)
{
	uint64_t longest = 0;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const uint64_t id = h->st.config.member[i].id;
		const size_t bytes =
		    id != h->opt.id ? host_get_unsent(h, id) : 0;

		longest = MAX(longest, bytes);
	}
	return longest;
}

void
overload_begin_writes(struct host *h)
{
	struct requests_state *s = &h->requests;
	struct request *r;

	if (s->window.term != h->hard.term)
		window_reset(&s->window, h->hard.term);
	if (h->st.role == RAFT_LEADER && s->queued[REQUEST_HELD] > 0)
		window_note_unsent(
		    &s->window, get_most_unsent(h), h->now.mono_ns);
	while (overload_can_begin_write(h)) {
		r = fair_take(&s->writes);
		/* A server that stops must not work off a long queue. */
		if (h->stopping)
			answer_error(
			    h, r, WIRE_STOPPING, "%s", group_get_refusal(h));
		else
			begin_write(h, r);
	}
	if (h->st.leader != RAFT_NONE && s->window.newest != 0)
		window_end_turn(&s->window, probes_usual_ns(h),
		    (struct window_clock){
			h->now.mono_ns, h->state.applied_bytes});
}

/* ---- the requests of one client ------------------------------------------ */

static const struct fair_queue *
get_queue(const struct host *h, int lane)
{
	if (lane >= LANE_SCANS)
		return scans_get_waiting(h, lane == LANE_OLD_SCANS);
	return lane == LANE_WRITES ? &h->requests.writes : &h->requests.reads;
}

static struct request *
get_first(const struct host *h, uint64_t client, int lane)
{
	return fair_first_of(get_queue(h, lane), get_sender(h, client, lane));
}

struct request *
overload_find(const struct host *h, uint64_t client, uint64_t msgid)
{
	struct request *r = NULL;

	for (int i = 0; i < LANE_COUNT && r == NULL; i++)
		r = fair_find(get_queue(h, i), get_sender(h, client, i), msgid);
	return r;
}

void
overload_refuse(struct host *h, struct request *r)
{
	struct wire_error err;

	(void)wire_fail(&err, WIRE_BUSY, WIRE_REASON_OVERLOADED,
	    "%s: the server is overloaded",
	    r->kind == REQUEST_COMMAND
		? "the write has waited too long for other writes"
		: "the read has waited too long for other reads");
	answer_failed(h, r, &err);
}

void
overload_drop_client(struct host *h, uint64_t client, bool may_read)
{
	struct request *r;

	/* Our library never closes only its sending side. */
	for (int i = 0; i < LANE_COUNT; i++)
		while ((r = get_first(h, client, i)) != NULL &&
		       !(may_read && r->is_foreign)) {
			r->is_notify |= !may_read;
			overload_refuse(h, r);
		}
}

void
host_client_gave_up(struct host *h, uint64_t client)
{
	struct request *r;

	for (int i = LANE_READS; i < LANE_COUNT; i++)
		while ((r = get_first(h, client, i)) != NULL)
			overload_refuse(h, r);
}

bool
overload_drop_orphan(struct host *h, struct request *r)
{
	if (r->client == 0 || r->client == HOST_OWN_CLIENT || r->own != NULL ||
	    host_client_user(h, r->client) != 0)
		return false;
	r->is_notify = true;
	answer_error(h, r, WIRE_NOT_APPLIED, "client gone");
	return true;
}

/* ---- questions of the service -------------------------------------------- */

bool
host_has_queue(const struct host *h)
{
	return h->requests.writes.root != NULL ||
	       h->requests.reads.root != NULL || count_waiting_scans(h) > 0;
}

bool
host_client_waits(const struct host *h, uint64_t client)
{
	for (int i = 0; i < LANE_COUNT; i++)
		if (get_first(h, client, i) != NULL)
			return true;
	return false;
}

bool
host_client_must_yield(const struct host *h, uint64_t client, size_t len)
{
	for (int i = 0; i < LANE_COUNT && host_has_queue(h); i++)
		if (fair_exceeds_share(get_queue(h, i),
			get_sender(h, client, i), i == LANE_WRITES ? len : 0,
			OVERLOAD_BYTES_MAX))
			return true;
	return false;
}

uint64_t
host_write_ns(const struct host *h)
{
	return h->requests.window.latency_ns;
}

bool
host_is_stalled(const struct host *h)
{
	static const enum request_state waits[] = {
	    REQUEST_WAITING, REQUEST_PENDING, REQUEST_FORWARDED};
	const struct write_window *w = &h->requests.window;
	const uint64_t limit_ns = STALL_NS + w->latency_ns;
	const struct request *r;

	for (size_t i = 0; i < sizeof(waits) / sizeof(waits[0]); i++) {
		r = TAILQ_FIRST(&h->requests.queue[waits[i]]);
		/* The leader may have parked a command that waits for work. */
		while (r != NULL && r->wait_ms > 0)
			r = TAILQ_NEXT(r, link);
		if (r != NULL &&
		    h->now.mono_ns >
			MAX(r->arrived_ns, w->progress_ns) + limit_ns)
			return true;
	}
	return false;
}

/*
 * link_width.c - measure what this server could carry, while a link is slow.
 */
#include "raftd/host/members/link_width.h"

#include <sys/param.h>

#define TRAIN_PROBES_MAX 512
/* The probes in flight on all links together, if the members are near. */
#define NEAR_PROBES 64
/* A train may have one more probe for each such part of the round trip. */
#define DISTANCE_NS 64000
/* Limits for a test whose longest trains have not filled the link. */
#define TEST_PROBES 1000
#define TEST_NS (500 * MS_NS)
/* A train that needs this long has filled the link, or has met a stall. */
#define FULL_NS (40 * MS_NS)
/* In place of a time, the last probe of a train has a number up to this, and
 * the others have 0. */
#define TRAIN_NUMBER_MAX 65535
/* The trains of other members begin and end at about the same time. */
#define TESTED_NS (1000 * MS_NS)
#define PAUSE_MIN_NS (8000 * MS_NS)
#define PAUSE_MAX_NS (64 * PAUSE_MIN_NS)
#define PAUSE_FACTOR 4
/* A link can change between slow and quick.  That must not repeat the test. */
#define KEEP_NS (20000 * MS_NS)

static void
discard_results(struct host *h)
{
	h->members.test_ns = h->members.test_pause_ns = 0;
	h->members.millicores = 0;
	for (uint32_t i = 0; i < h->st.config.count; i++) {
		struct peer *p = host_peer(h, h->st.config.member[i].id);

		if (p != NULL)
			p->times.width = (struct link_width){0};
	}
}

bool
width_schedule(struct host *h, bool is_needed)
{
	struct members_state *s = &h->members;

	if (h->env.millicores == NULL)
		return false;
	if (!is_needed) {
		if (h->now.mono_ns >= s->keep_ns)
			discard_results(h);
		return false;
	}
	s->keep_ns = h->now.mono_ns + KEEP_NS;
	s->millicores = h->env.millicores(h->env.ctx);
	if (h->now.mono_ns < s->test_ns)
		return false;
	s->test_pause_ns = MIN(
	    MAX(s->test_pause_ns * PAUSE_FACTOR, PAUSE_MIN_NS), PAUSE_MAX_NS);
	s->test_ns = h->now.mono_ns + s->test_pause_ns;
	return true;
}

static uint64_t
get_number(const struct link_width *w)
{
	return 1 + (w->sent_ns + w->probes) % TRAIN_NUMBER_MAX;
}

static void
send_train(struct host *h, struct peer *p, uint32_t probes, bool is_repeated)
{
	struct link_width *w = &p->times.width;
	struct probe probe = p->times.ours;

	w->probes = probes;
	w->is_repeated = is_repeated;
	w->sent_ns = 0;
	if (h->env.peer_backlog(h->env.ctx, p->id) > HOST_BACKLOG_MAX / 2)
		return;
	w->sent_ns = h->env.clock(h->env.ctx);
	w->total += probes;
	h->members.tested_until_ns = h->now.mono_ns + TESTED_NS;
	for (uint32_t i = 1; i <= probes; i++) {
		probe.sent_ns = i == probes ? get_number(w) : 0;
		mp_buf_reset(&h->wire);
		probe_put(&h->wire, h->group_id, &probe, true);
		host_send_wire(h, p->id);
	}
}

void
width_begin_test(struct host *h, struct peer *p)
{
	struct link_width *w = &p->times.width;

	w->total = 0;
	w->until_ns = h->env.clock(h->env.ctx) + TEST_NS;
	w->last_ns = UINT64_MAX;
	send_train(h, p, 1, false);
}

/* Heartbeats wait for the whole train that exhausts the burst of a link. */
static uint64_t
get_probes_max(const struct host *h, const struct peer *p)
{
	const uint32_t links = MAX(h->st.config.count, 2) - 1;

	return MIN(NEAR_PROBES / links + p->times.usual_ns / DISTANCE_NS,
	    TRAIN_PROBES_MAX);
}

static void
end_test(struct link_width *w, uint64_t ns)
{
	w->sent_ns = 0;
	w->padding_ns = MAX(ns / w->probes, 1);
}

bool
width_handle_echo(struct host *h, struct peer *p, uint64_t sent_ns)
{
	struct link_width *w = &p->times.width;
	const uint64_t empty_ns =
	    MAX(peaks_floor(&p->times.trips), p->times.usual_ns);
	uint64_t now_ns, ns;

	if (w->sent_ns == 0 || sent_ns != get_number(w))
		return false;
	now_ns = h->env.clock(h->env.ctx);
	ns = MAX(now_ns - w->sent_ns, empty_ns) - empty_ns;
	if (ns >= FULL_NS && w->is_repeated) {
		end_test(w, ns);
	} else if (ns >= FULL_NS) {
		send_train(h, p, w->probes, true);
	} else if (2 * w->probes <= get_probes_max(h, p)) {
		send_train(h, p, 2 * w->probes, false);
	} else if (w->total < TEST_PROBES && now_ns < w->until_ns) {
		w->last_ns = ns;
		send_train(h, p, w->probes, false);
	} else {
		/* A short stall can delay one train. */
		end_test(w, MIN(ns, w->last_ns));
	}
	return true;
}

void
width_note_probe(struct host *h, const struct probe *probe)
{
	if (probe->sent_ns <= TRAIN_NUMBER_MAX)
		h->members.tested_until_ns = h->now.mono_ns + TESTED_NS;
}

bool
width_was_tested(const struct host *h)
{
	return h->now.mono_ns < h->members.tested_until_ns;
}

uint64_t
width_best_padding_ns(const struct host *h)
{
	uint64_t best_ns = 0;

	for (uint32_t i = 0; i < h->st.config.count; i++) {
		const struct peer *p =
		    host_find_peer(h, h->st.config.member[i].id);
		const uint64_t ns = p != NULL ? p->times.width.padding_ns : 0;

		if (ns != 0 && (best_ns == 0 || ns < best_ns))
			best_ns = ns;
	}
	return best_ns;
}

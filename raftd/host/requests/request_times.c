/*
 * request_times.c - measure where the time of a request went.
 */
#include "raftd/host/requests/request_times.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "raftd/host/base/base.h"

/*
 * Return the time between two moments, or 0 if `to` is before `from`.  `to` can
 * be the earlier one because some times are taken at the start of a turn, and
 * others during the turn.
 */
static uint64_t
time_between(uint64_t from, uint64_t to)
{
	return to > from ? to - from : 0;
}

/* ---- recorded times ----------------------------------------------------- */

void
explain_request_started(const struct host *h, struct request *r)
{
	uint64_t now = h->now.mono_ns, since = h->requests.explain.gather_ns;

	r->work_ns = now;
	if (r->kind == REQUEST_COMMAND && since != 0)
		r->gathered_ns = time_between(
		    since > r->received_ns ? since : r->received_ns, now);
}

void
explain_stored(struct host *h, const struct stored_at *at)
{
	struct explain *x = &h->requests.explain;

	x->stored[x->stored_count++ % EXPLAIN_STORED_MAX] = *at;
}

void
explain_committed(struct host *h, uint64_t index)
{
	struct explain *x = &h->requests.explain;
	uint64_t now = h->now.mono_ns;
	const struct stored_at *last;
	struct commit_at *c;

	while (x->commit_first < x->commit_end &&
	       x->commit[x->commit_first % EXPLAIN_COMMITS_MAX].index <=
		   h->applied)
		x->commit_first++;
	/* If the ring is full, replace the last commit by this one. */
	if (x->commit_end - x->commit_first == EXPLAIN_COMMITS_MAX)
		x->commit_end--;
	c = &x->commit[x->commit_end++ % EXPLAIN_COMMITS_MAX];
	last = &x->stored[(x->stored_count - 1) % EXPLAIN_STORED_MAX];
	c->index = index;
	if (x->stored_count > 0 && last->at_ns == now &&
	    h->st.role == RAFT_LEADER)
		c->by = *last;
	else
		c->by = (struct stored_at){.server = 0, .at_ns = now};
}

/* ---- the parts of one request ------------------------------------------ */

/*
 * Add to *s the time that a write took after it was proposed.  Split this time
 * into network, sync and applying.  Use the sync time of the server whose
 * acknowledgement completed the majority.
 */
static void
add_majority(struct host *h, const struct request *r, struct request_times *s)
{
	uint64_t self = h->opt.id, left, took;
	struct explain *x = &h->requests.explain;
	const struct stored_at *by;

	/* Entries are applied in order, so older commits are not needed. */
	while (
	    r->index <= h->commit && x->commit_first < x->commit_end &&
	    x->commit[x->commit_first % EXPLAIN_COMMITS_MAX].index < r->index)
		x->commit_first++;
	if (r->index > h->commit || x->commit_first == x->commit_end) {
		request_times_add(s, TIME_MAJORITY, self,
		    time_between(r->work_ns, s->done_ns));
		return;
	}
	by = &x->commit[x->commit_first % EXPLAIN_COMMITS_MAX].by;
	left = time_between(r->work_ns, by->at_ns);
	if (by->server == self) {
		request_times_add(s, TIME_LEADER_SYNC, self, left);
	} else if (by->server == 0) {
		request_times_add(s, TIME_MAJORITY, self, left);
	} else {
		took = by->took_ns < left ? by->took_ns : left;
		request_times_add(s, TIME_NETWORK, by->server, left - took);
		request_times_add(s, TIME_FOLLOWER_SYNC, by->server, took);
	}
	request_times_add(
	    s, TIME_APPLYING, self, time_between(by->at_ns, s->done_ns));
}

static void
add_parts(struct host *h, const struct request *r, struct request_times *s)
{
	uint64_t self = h->opt.id;
	bool waits = r->kind > REQUEST_LEADER || r->state == REQUEST_PARKED;
	/* A read that has waited for its turn was not waiting for entries. */
	const uint64_t applied_ns =
	    r->state == REQUEST_READY && r->queued_ns != 0 &&
		    !request_is_begun(r)
		? MIN(MAX(r->queued_ns, r->confirmed_ns), s->done_ns)
		: s->done_ns;

	if (r->work_ns == 0) {
		request_times_add(s, waits ? TIME_WAITING : TIME_QUEUEING, self,
		    time_between(r->received_ns, s->done_ns));
		return;
	}
	request_times_add(s, TIME_QUEUEING, self,
	    time_between(r->received_ns + r->gathered_ns, r->work_ns) +
		(s->done_ns - applied_ns));
	if (r->kind == REQUEST_COMMAND && r->state == REQUEST_PENDING)
		request_times_add(s, TIME_GATHERING, self, r->gathered_ns);
	switch (r->state) {
	case REQUEST_PENDING:
		add_majority(h, r, s);
		break;
	case REQUEST_FORWARDED:
		request_times_add(s, TIME_FORWARDING, r->sent_to,
		    time_between(r->work_ns, s->done_ns));
		break;
	case REQUEST_READY:
		request_times_add(s, TIME_CONFIRMING, r->confirmed_by,
		    time_between(r->work_ns, r->confirmed_ns));
		request_times_add(s, TIME_APPLYING, self,
		    time_between(r->confirmed_ns, applied_ns));
		break;
	default:
		request_times_add(s, TIME_CONFIRMING, self,
		    time_between(r->work_ns, s->done_ns));
		break;
	}
}

/*
 * Split up the time that a forwarded request waited for the leader.  Use the
 * durations that the leader has reported, and count the remainder as network
 * time.
 */
static void
add_leader_parts(struct request_times *s, const struct request_times *leader)
{
	struct request_time all = s->time[--s->count];

	request_times_add(s, TIME_NETWORK, all.server,
	    time_between(request_times_total_ns(leader), all.ns));
	for (unsigned i = 0; i < leader->count; i++)
		request_times_add(s, leader->time[i].part,
		    leader->time[i].server, leader->time[i].ns);
	memcpy(s->store, leader->store, sizeof(s->store));
	s->stores = leader->stores;
}

/* ---- servers that had the entry on disk --------------------------------- */

static bool
has_store(const struct request_times *s, uint64_t server)
{
	for (unsigned i = 0; i < s->stores; i++)
		if (s->store[i].server == server)
			return true;
	return false;
}

static void
add_stores(
    const struct host *h, const struct request *r, struct request_times *s)
{
	const struct explain *x = &h->requests.explain;
	const struct stored_at *a;
	uint64_t i = time_between(EXPLAIN_STORED_MAX, x->stored_count);

	/* The report needs each server's first acknowledgement of this write.
	 * If one of these may have been overwritten in the ring buffer, list no
	 * servers at all. */
	if (i > 0 && x->stored[i % EXPLAIN_STORED_MAX].at_ns > r->work_ns)
		return;
	for (; i < x->stored_count && s->stores < REQUEST_STORES_MAX; i++) {
		a = &x->stored[i % EXPLAIN_STORED_MAX];
		if (a->at_ns < r->work_ns || a->match < r->index ||
		    has_store(s, a->server))
			continue;
		s->store[s->stores++] = (struct request_store){
		    .server = a->server,
		    .after_ns = a->at_ns - r->work_ns,
		    .took_ns = a->server == h->opt.id ? a->at_ns - r->work_ns
						      : a->took_ns,
		    .sync_ns = a->sync_ns};
	}
}

/* ---- answers ------------------------------------------------------------ */

static void
count_parts(struct host_counters *t, enum request_class kind,
    const struct request_times *s, uint64_t turn_ns)
{
	for (unsigned i = 0; i < s->count; i++)
		histogram_add(&t->part[kind][s->time[i].part], s->time[i].ns);
	t->measured[kind]++;
	t->unsent[kind]++;
	t->unsent_ns[kind] += time_between(turn_ns, s->done_ns);
}

void
host_answers_sent(struct host *h)
{
	struct host_counters *t = &h->counters;
	uint64_t now, n, all;

	if (t->unsent[CLASS_WRITE] + t->unsent[CLASS_READ] == 0)
		return;
	now = h->env.clock(h->env.ctx);
	for (int k = 0; k < CLASS_OTHER; k++) {
		n = t->unsent[k];
		if (n == 0)
			continue;
		all = time_between(h->now.mono_ns, now) * n;
		histogram_add_many(&t->part[k][TIME_ANSWERING],
		    time_between(t->unsent_ns[k], all) / n, n);
		t->unsent[k] = t->unsent_ns[k] = 0;
	}
}

/* Return true if another slow request may be logged in this second. */
static bool
is_logged(struct explain *x, uint64_t now)
{
	if (now - x->second_ns >= 1000 * MS_NS) {
		x->second_ns = now;
		x->logged = 0;
	}
	if (x->logged == EXPLAIN_LOGGED_MAX) {
		x->left_out++;
		return false;
	}
	x->logged++;
	return true;
}

const struct request_times *
explain_answer(struct host *h, const struct request *r, enum request_class kind,
    struct request_times *s)
{
	uint64_t took;

	/* The duration of a read that has waited for records is no latency. */
	if (kind == CLASS_READ && r->until_ns != 0 &&
	    r->state != REQUEST_FORWARDED)
		kind = CLASS_OTHER;
	s->done_ns = h->requests.done_ns;
	s->count = s->stores = 0;
	add_parts(h, r, s);
	took = time_between(r->received_ns, s->done_ns);
	if (kind != CLASS_OTHER && r->client != 0) {
		histogram_add(&h->counters.took[kind], took);
		count_parts(&h->counters, kind, s, h->now.mono_ns);
	}
	/* The metrics count the execution of a read as "answering". */
	took += time_between(s->done_ns, r->executed_ns);
	s->is_slow = kind != CLASS_OTHER && h->opt.slow_ns != 0 &&
		     took > h->opt.slow_ns &&
		     is_logged(&h->requests.explain, s->done_ns);
	if (!s->is_slow && !r->explains)
		return NULL;
	(void)snprintf(s->method, sizeof(s->method), "%.*s", (int)r->method.len,
	    (const char *)r->method.p);
	if (s->is_slow)
		main_key_find(h->ops, r->method, r->params, &s->key);
	/* For a client, the service adds this part after it has answered. */
	if (r->client == 0 && s->is_slow && r->executed_ns > s->done_ns)
		request_times_add(
		    s, TIME_ANSWERING, h->opt.id, r->executed_ns - s->done_ns);
	if (r->state == REQUEST_PENDING)
		add_stores(h, r, s);
	else if (r->state == REQUEST_FORWARDED &&
		 h->requests.explain.leader_times != NULL)
		add_leader_parts(s, h->requests.explain.leader_times);
	return s;
}

void
explain_own_times(
    struct host *h, const struct request *r, struct request_times *s)
{
	s->done_ns = h->requests.done_ns;
	s->count = s->stores = 0;
	add_parts(h, r, s);
	if (r->state == REQUEST_PENDING)
		add_stores(h, r, s);
}

void
explain_log(struct host *h, const struct request_times *s, const char *sender)
{
	char parts[400] = "";
	size_t len = 0;

	for (unsigned i = 0; i < s->count && len < sizeof(parts); i++)
		len += (size_t)snprintf(parts + len, sizeof(parts) - len,
		    "%s%s %.1f at %llu", i > 0 ? ", " : "",
		    request_times_name(s->time[i].part),
		    (double)s->time[i].ns / (double)MS_NS,
		    (unsigned long long)s->time[i].server);
	host_log(h, HOST_INFO,
	    "event=slow group=%u method=%s ms=%llu parts=\"%s\" "
	    "left_out=%llu%s",
	    h->group_id, s->method,
	    (unsigned long long)(request_times_total_ns(s) / MS_NS), parts,
	    (unsigned long long)h->requests.explain.left_out, sender);
	h->requests.explain.left_out = 0;
}

void
host_log_slow(struct host *h, const struct request_times *s, const char *sender)
{
	explain_log(h, s, sender);
}

void
host_set_slow(struct host *h, uint64_t slow_ns)
{
	h->opt.slow_ns = slow_ns;
}

/* ---- recent requests ---------------------------------------------------- */

bool
explain_has(enum request_class kind, enum request_part part)
{
	switch (part) {
	case TIME_QUEUEING:
	case TIME_FORWARDING:
	case TIME_APPLYING:
	case TIME_ANSWERING:
		return true;
	case TIME_CONFIRMING:
		return kind == CLASS_READ;
	case TIME_GATHERING:
	case TIME_LEADER_SYNC:
	case TIME_NETWORK:
	case TIME_FOLLOWER_SYNC:
	case TIME_MAJORITY:
		return kind == CLASS_WRITE;
	case TIME_WAITING:
	case TIME_PARTS:
		break;
	}
	return false;
}

static void
get_sums(const struct host *h, struct spent_sums *sums)
{
	const struct host_counters *t = &h->counters;

	sums->at_ns = h->now.mono_ns;
	for (int k = 0; k < CLASS_OTHER; k++) {
		sums->count[k] = t->measured[k];
		for (int p = 0; p < TIME_PARTS; p++)
			sums->ns[k][p] = t->part[k][p].sum_ns;
	}
}

void
explain_copy_counters(struct host *h)
{
	struct explain *x = &h->requests.explain;
	uint64_t age = h->now.mono_ns - x->newer.at_ns;

	if (age < EXPLAIN_RECENT_NS)
		return;
	x->older = x->newer;
	get_sums(h, &x->newer);
	/* After a long pause, even the newer copy was too old, so use the
	 * current counters for both copies. */
	if (age >= 2 * EXPLAIN_RECENT_NS)
		x->older = x->newer;
}

static void
put_recent(struct mp_buf *b, const struct spent_sums *now,
    const struct spent_sums *then, enum request_class kind)
{
	uint64_t n = now->count[kind] - then->count[kind], all = 0, ns;
	uint32_t parts = 0;

	for (int p = 0; p < TIME_PARTS; p++) {
		all += now->ns[kind][p] - then->ns[kind][p];
		parts += explain_has(kind, (enum request_part)p);
	}
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "count", n);
	mp_put_str(b, "mean");
	if (n == 0)
		mp_put_nil(b);
	else
		mp_put_double(b, (double)all / (double)n / (double)MS_NS);
	mp_put_str(b, "parts");
	mp_put_map(b, parts);
	for (int p = 0; p < TIME_PARTS; p++) {
		if (!explain_has(kind, (enum request_part)p))
			continue;
		ns = now->ns[kind][p] - then->ns[kind][p];
		mp_put_str(b, request_times_name((enum request_part)p));
		mp_put_double(
		    b, n == 0 ? 0 : (double)ns / (double)n / (double)MS_NS);
	}
}

void
explain_put_recent(struct host *h, struct mp_buf *b)
{
	struct spent_sums now;

	explain_copy_counters(h);
	get_sums(h, &now);
	mp_put_map(b, 2);
	mp_put_str(b, "write");
	put_recent(b, &now, &h->requests.explain.older, CLASS_WRITE);
	mp_put_str(b, "read");
	put_recent(b, &now, &h->requests.explain.older, CLASS_READ);
}

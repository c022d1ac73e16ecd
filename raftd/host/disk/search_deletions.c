/*
 * search_deletions.c - find out whether the log of a stream group has deleted
 * records that no plan knows.
 */
#include "raftd/host/disk/search_deletions.h"

#include "raftd/host/log/log.h"
#include "raftd/host/records/copies/erase_records.h"
#include "raftd/host/records/records.h"

/* Read at most 20 MB per second, so that the writes are not delayed. */
#define READ_BYTES (1u << 20)
#define PAUSE_NS (50 * MS_NS)

void
deletions_search_begin(struct host *h, uint64_t last)
{
	if (!retain_suspects_deletions(h))
		h->records.search =
		    (struct deletion_search){.next = h->st.first, .last = last};
}

/* Return true if the plan now waits for real deletions, or for an order. */
static bool
has_seen_deletions(const struct host *h)
{
	const struct erase *e = &h->records.erase;

	return e->seen != 0 || e->unseen != 0 || e->urgent != 0 ||
	       h->ops->last_deleted(h->fsm) != 0;
}

static void
withdraw_assumption(struct host *h)
{
	struct erase *e = &h->records.erase;

	/* In a very large log, the first step of the cleaning comes earlier. */
	if (e->plan.new_ms == 0 && e->plan.last == h->records.search.last)
		e->plan.begun_ms = e->plan.last = e->plan.end = 0;
	e->plan.new_ms = e->plan.new_last = 0;
	e->saved_snapshot = UINT64_MAX; /* or each start would search again */
	h->records.search.last = 0;
}

void
deletions_search_turn(struct host *h)
{
	struct deletion_search *s = &h->records.search;
	struct job *j;

	if (s->last == 0 || s->is_reading || h->now.mono_ns < s->next_ns)
		return;
	s->next_ns = h->now.mono_ns + PAUSE_NS;
	if (has_seen_deletions(h) || s->next < h->st.first) {
		s->last = 0;
		return;
	}
	if (h->broken || h->stopping || h->records.erase.step != ERASE_WAIT ||
	    h->log.jobs_out >= JOB_JOBS_MAX)
		return;
	if (s->next > s->last) {
		withdraw_assumption(h);
		return;
	}
	j = host_new_read(h, JOB_READ, READ_BYTES);
	if (j == NULL)
		return;
	j->from = s->next;
	j->to = s->last;
	j->request = SEARCH_REQUEST;
	retain_set_source(h, j);
	s->is_reading = true;
	host_submit_job(h, j);
}

uint64_t
deletions_search_deadline(const struct host *h)
{
	const struct deletion_search *s = &h->records.search;

	return s->last != 0 ? h->now.mono_ns + PAUSE_NS : UINT64_MAX;
}

/* Advance over the entries.  Return false if one may have deleted records. */
static bool
skip_harmless(struct host *h, const uint8_t *data, size_t len)
{
	size_t size;

	for (size_t at = 0; at < len; at += size) {
		struct mp_span method;
		struct mp_cur cur;
		struct record r;

		size = record_read(data + at, len - at, &r);
		if (size == 0 || r.index != h->records.search.next)
			return false;
		cur = mp_cur(r.payload, r.len);
		if (r.kind == RECORD_COMMAND &&
		    mp_read_bytes(&cur, &method) == 0 &&
		    retain_may_remove(h, method))
			return false;
		h->records.search.next++;
	}
	return len > 0;
}

void
deletions_search_read_done(struct host *h, struct job *j)
{
	h->records.search.is_reading = false;
	if (j->error != 0 || !skip_harmless(h, j->out->data, j->out->len))
		h->records.search.last = 0;
	blob_unref(j->out);
	j->out = NULL;
}

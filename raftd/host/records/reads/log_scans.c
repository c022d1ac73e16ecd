/*
 * log_scans.c - queries that read the log.
 */
#include "raftd/host/records/reads/log_scans.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/host/log/backlog.h"
#include "raftd/host/log/log.h"
#include "raftd/host/records/reads/recent_index.h"
#include "raftd/host/records/reads/scan_hints.h"
#include "raftd/host/records/reads/scan_result.h"
#include "raftd/host/records/records.h"
#include "raftd/host/records/retains.h"
#include "raftd/host/requests/requests.h"
#include "raftwal/archive/index_key.h"

#define READ_FAILURES_MAX 3   /* failed reads of the same entry */
#define HAS_WAITED UINT64_MAX /* value of request.since after a long poll */

struct scan {
	uint64_t request; /* ID of the request; 0: unused */
	struct fsm_scan fsm;
	struct scan_result result;
	/* entries that were read from disk, and the position in them */
	struct blob *blob;
	size_t at;
	size_t last_len; /* of the last entry that was scanned there */
	/* The blob has only the partition's entries up to this index; or 0. */
	uint64_t filtered_last;
	bool shares; /* read into the buffers of shared_reads.h */
	bool is_old; /* the scan began on disk */
	/* what the next query of a sequential reader will need; 0: unknown */
	uint64_t ahead_key, ahead_len;
	bool reading;
	bool index_failed; /* the next read must not use the index */
	bool is_full;	   /* the next entry does not fit into the answer */
	unsigned failures;
};

struct scans {
	struct scan scan[SCANS_MAX];
	unsigned count;
	unsigned old;	       /* scans that began on disk */
	unsigned reads;	       /* unfinished jobs of kind JOB_READ_KEY */
	unsigned first;	       /* the scan that goes first in the next turn */
	unsigned first_recent; /* the same for the scans in memory */
	bool has_ready;	       /* a query that waited can be served */
	/* last entry of the log, and when it changed */
	uint64_t last, log_grew_ns;
	uint64_t next_ns;		   /* no scans before this time */
	struct index_reader *index_reader; /* NULL until its first use */
	struct recent_index recent;
	struct scan_hints hints;
	struct backlog backlog;
	struct fair_queue waiting[2]; /* for a slot; the index is is_old */
};

struct scans *
scans_new(void)
{
	return calloc(1, sizeof(struct scans));
}

void
scans_free(struct scans *t)
{
	if (t == NULL)
		return;
	for (int i = 0; i < SCANS_MAX; i++) {
		blob_unref(t->scan[i].blob);
		scan_result_release(&t->scan[i].result);
	}
	fair_release(&t->waiting[false]);
	fair_release(&t->waiting[true]);
	backlog_release(&t->backlog);
	index_reader_free(t->index_reader);
	recent_index_release(&t->recent);
	free(t);
}

/* ---- the index on disk ------------------------------------------------- */

/* Return NULL if out of memory. */
static struct index_reader *
get_index_reader(struct host *h)
{
	struct scans *t = h->records.scans;

	if (t->index_reader == NULL)
		t->index_reader = index_reader_new(
		    h->disk, h->records.stream_log, h->group_id);
	return t->index_reader;
}

void
scans_store_index(struct host *h, struct job *write)
{
	struct job *j = get_index_reader(h) != NULL
			    ? host_new_job(h, JOB_STORE_INDEX)
			    : NULL;

	if (j != NULL) {
		j->index_reader = h->records.scans->index_reader;
		j->into = write->into;
		j->release = write->release;
		host_submit_job(h, j);
	} else {
		write->release(write->into); /* a read builds it again */
	}
	write->into = NULL;
}

/* ---- one scan ---------------------------------------------------------- */

static bool
has_slot(const struct scans *t, bool is_old)
{
	return (is_old ? t->old : t->count - t->old) < SCANS_KIND_MAX;
}

static void
end_scan(struct host *h, struct scan *s)
{
	blob_unref(s->blob);
	s->blob = NULL;
	scan_result_reset(&s->result);
	s->request = 0;
	h->records.scans->has_ready |= !has_slot(h->records.scans, s->is_old);
	h->records.scans->old -= s->is_old;
	h->records.scans->count--;
}

/*
 * Answer the query and end its scan.  If compaction has moved the records,
 * begin the scan again instead, and return false.
 */
static bool
answer_scan(struct host *h, struct scan *s, struct request *r)
{
	const struct mp_buf none = {.len = 0};
	struct mp_buf *reply = answer_begin(h);
	struct wire_error err = {0};
	enum wire_status st;

	if (s->result.entries.failed) {
		answer_error(h, r, WIRE_BUSY, "out of memory");
	} else {
		st = h->ops->log->scan_end(h->fsm, &s->fsm, &none, reply, &err);
		if (st == WIRE_COMPACTED) {
			blob_unref(s->blob);
			s->blob = NULL;
			s->is_full = false;
			st = h->ops->log->scan_begin(
			    h->fsm, r->method, r->params, true, &s->fsm, &err);
			if (st == WIRE_OK)
				return s->fsm.index == 0 &&
				       answer_scan(h, s, r);
			s->fsm.index = 0; /* store no hint */
		}
		if (st == WIRE_OK)
			scan_result_answer(&s->result, h, r);
		else
			answer_failed(h, r, &err);
	}
	if (s->fsm.index != 0)
		hints_store(&h->records.scans->hints, &s->fsm);
	end_scan(h, s);
	return true;
}

/* Scan an entry in `source`.  Return false if the query needs no more. */
static bool
scan_entry(
    struct host *h, struct scan *s, struct blob *source, const struct record *r)
{
	struct fsm_command c = {
	    .index = r->index, .term = r->term, .stamp = r->stamp};
	struct mp_cur cur = mp_cur(r->payload, r->len);

	if (r->kind != RECORD_COMMAND || mp_read_bytes(&cur, &c.method) < 0 ||
	    mp_read_raw(&cur, &c.params) < 0) {
		s->fsm.index = r->index + 1;
		return true;
	}
	s->result.source = source;
	s->fsm.share_cb = scan_result_share_cb;
	s->fsm.place_cb = scan_result_place_cb;
	s->fsm.share_ctx = &s->result;
	return h->ops->log->scan_take(h->fsm, &s->fsm, &c, &s->result.entries);
}

enum step { STEP_MORE, STEP_WAIT, STEP_DONE, STEP_LOST };

static uint64_t
key_of(const struct fsm_need *need)
{
	return need->is_appends
		   ? index_key_of_partition(need->topic, need->partition)
		   : index_key_of_rewrites(need->topic, need->partition);
}

/* Scan entries that are in memory. */
static enum step
scan_memory(
    struct host *h, struct scan *s, const struct fsm_need *need, size_t *budget)
{
	uint64_t key = key_of(need), end = 0;
	const struct recent_slot *slot;
	struct record r;

	while (s->fsm.index <= s->fsm.last) {
		if (*budget == 0)
			return STEP_MORE;
		if (s->fsm.index >= end)
			end = recent_index_next(&h->records.scans->recent,
			    &h->recent, key, &s->fsm.index, s->fsm.last,
			    budget);
		if (s->fsm.index == end)
			return STEP_MORE;
		slot = recent_at(&h->recent, s->fsm.index);
		if (slot == NULL)
			return STEP_WAIT;
		*budget -= slot->size < *budget ? slot->size : *budget;
		if (record_read(
			slot->blob->data + slot->offset, slot->size, &r) == 0)
			return STEP_LOST;
		if (!scan_entry(h, s, slot->blob, &r))
			return STEP_DONE;
	}
	return STEP_DONE;
}

/* Scan the entries that were read from disk. */
static enum step
scan_blob(struct host *h, struct scan *s, size_t *budget)
{
	struct record r;
	size_t size;

	for (; s->at < s->blob->len; s->at += size) {
		if (*budget == 0)
			return STEP_MORE;
		/* index_reader_read() has checked the entries that it found. */
		if (s->filtered_last != 0)
			size = record_decode(s->blob->data + s->at, &r);
		else
			size = record_read(
			    s->blob->data + s->at, s->blob->len - s->at, &r);
		if (size == 0)
			return STEP_LOST;
		s->last_len = size;
		*budget -= size < *budget ? size : *budget;
		if (r.index >= s->fsm.index && !scan_entry(h, s, s->blob, &r))
			return STEP_DONE;
	}
	blob_unref(s->blob);
	s->blob = NULL;
	if (s->fsm.index <= s->filtered_last)
		s->fsm.index = s->filtered_last + 1;
	return STEP_MORE;
}

/* Return the last entry in from..to that has the term of entry `from`. */
static uint64_t
last_of_term(const struct host *h, uint64_t from, uint64_t to)
{
	uint64_t term = raft_term_at(h->raft, from);

	while (from < to) {
		uint64_t mid = to - (to - from) / 2;

		if (raft_term_at(h->raft, mid) == term)
			from = mid;
		else
			to = mid - 1;
	}
	return from;
}

static_assert(
    SCANS_READ_LEN + INDEX_EXTENT_LEN_MAX <= SHARED_BUFFER_LEN, "a read fits");

/* Return a buffer for a read, or NULL if out of memory. */
static struct blob *
new_buffer(struct host *h, const struct scan *s, size_t cap)
{
	struct shared_buffer *b = s->shares
				      ? shared_buffer_take(h->env.shared_reads,
					    h->now.mono_ns / MS_NS)
				      : NULL;

	return b != NULL ? blob_share(b, cap) : blob_new(cap);
}

/* Return a job that reads from the scan's position up to `to`, or NULL. */
static struct job *
new_key_read(struct host *h, const struct scan *s, uint64_t key, uint64_t len,
    uint64_t to)
{
	struct blob *out = new_buffer(h, s,
	    (len < SCANS_READ_LEN ? len : SCANS_READ_LEN) +
		INDEX_EXTENT_LEN_MAX);
	struct job *j = out != NULL ? host_new_job(h, JOB_READ_KEY) : NULL;

	if (j == NULL) {
		blob_unref(out);
		return NULL;
	}
	j->out = out;
	j->index_reader = h->records.scans->index_reader;
	j->key = key;
	j->from = s->fsm.index;
	j->to = last_of_term(h, j->from, to);
	j->term = raft_term_at(h->raft, j->from);
	return j;
}

/* Return a job that reads only the needed entries up to `to`, or NULL. */
static struct job *
new_indexed_read(struct host *h, const struct scan *s,
    const struct fsm_need *need, uint64_t to)
{
	uint64_t len = need->bytes;
	struct job *j;

	if (s->fsm.next < s->fsm.from && len < SCANS_SKIP_LEN)
		len = SCANS_SKIP_LEN;
	j = new_key_read(h, s, key_of(need), len, to);
	if (j == NULL)
		return NULL;
	j->len_max = s->result.entries.len > 0
			 ? need->bytes + INDEX_EXTENT_LEN_MAX
			 : SIZE_MAX;
	return j;
}

/* Return a job that reads all entries up to `to`, or NULL. */
static struct job *
new_plain_read(struct host *h, const struct scan *s, uint64_t to)
{
	struct job *j = host_new_read(h, JOB_READ, SCANS_READ_LEN);

	if (j == NULL)
		return NULL;
	j->from = s->fsm.index;
	j->to = to;
	retain_set_source(h, j);
	return j;
}

static uint64_t
last_on_disk(const struct host *h, const struct scan *s)
{
	return s->fsm.last < h->recent.first ? s->fsm.last
					     : h->recent.first - 1;
}

static bool
may_read(const struct host *h)
{
	return h->log.jobs_out < CLIENT_JOBS_MAX &&
	       h->records.scans->reads < SCANS_READS_MAX;
}

static void
submit_read(struct host *h, struct scan *s, const struct fsm_need *need)
{
	const uint64_t to = last_on_disk(h, s);
	struct job *j;

	if (!may_read(h))
		return;
	if (s->index_failed || s->fsm.index < h->st.first ||
	    get_index_reader(h) == NULL)
		j = new_plain_read(h, s, to);
	else
		j = new_indexed_read(h, s, need, to);
	if (j == NULL)
		return;
	j->request = s->request;
	s->filtered_last = 0;
	s->reading = true;
	h->records.scans->reads += j->kind == JOB_READ_KEY;
	h->records.scans->first = (unsigned)(s - h->records.scans->scan) + 1;
	host_submit_job(h, j);
}

/* After the answer of a scan, read the entries for the next query. */
static void
read_ahead(struct host *h, const struct scan *s)
{
	struct backlog *b = &h->records.scans->backlog;
	const uint64_t to = last_on_disk(h, s);
	struct job *j;

	if (s->ahead_len == 0 || s->index_failed ||
	    s->fsm.index < h->st.first || s->fsm.index > to || !may_read(h) ||
	    !backlog_has_room(b) ||
	    backlog_find(b, s->ahead_key, s->fsm.index) != NULL ||
	    get_index_reader(h) == NULL)
		return;
	j = new_key_read(h, s, s->ahead_key, s->ahead_len, to);
	if (j == NULL)
		return;
	j->len_max = SHARED_BUFFER_LEN;
	backlog_add(b, j);
	h->records.scans->reads++;
	host_submit_job(h, j);
}

/* Take the entries that were read ahead, wait for them, or begin a read. */
static enum step
get_entries(struct host *h, struct scan *s, const struct fsm_need *need)
{
	struct backlog_read *r = backlog_find(
	    &h->records.scans->backlog, key_of(need), s->fsm.index);

	if (r == NULL || !s->shares || r->to > s->fsm.last) {
		submit_read(h, s, need);
		return STEP_WAIT;
	}
	if (r->job != NULL)
		return STEP_WAIT;
	s->filtered_last = r->last;
	s->blob = backlog_take(r);
	s->at = 0;
	return STEP_MORE;
}

/*
 * Return true if the next entry probably does not fit.  To find out would cost
 * the reader of a backlog another job for each answer.
 */
static bool
seems_full(const struct scan *s, const struct fsm_need *need)
{
	return s->result.placed_count > 0 && need->bytes < s->last_len;
}

static enum step
continue_scan(struct host *h, struct scan *s, size_t *budget)
{
	enum step step = s->is_full ? STEP_DONE : STEP_MORE;
	struct fsm_need need;

	while (step == STEP_MORE && *budget > 0) {
		if (s->blob != NULL) {
			step = scan_blob(h, s, budget);
			continue;
		}
		need =
		    h->ops->log->scan_seek(h->fsm, &s->fsm, &s->result.entries);
		if (s->fsm.index > s->fsm.last)
			step = STEP_DONE;
		else if (s->fsm.index >= h->recent.first)
			step = scan_memory(h, s, &need, budget);
		else
			step = seems_full(s, &need) ? STEP_DONE : STEP_WAIT;
		if (step == STEP_WAIT)
			step = get_entries(h, s, &need);
	}
	return step;
}

/* Return true if a scan must be answered now with the records that it has. */
static bool
is_overdue(const struct host *h, const struct scan *s, const struct request *r)
{
	return s->result.entries.len > 0 &&
	       h->now.mono_ns > r->arrived_ns + h->opt.request_timeout_ns / 2;
}

/* ---- all scans --------------------------------------------------------- */

/* Return true if entries have arrived recently. */
static bool
is_log_busy(struct host *h)
{
	struct scans *t = h->records.scans;
	uint64_t now_ns = h->now.mono_ns;

	if (t->last != h->log.last) {
		t->last = h->log.last;
		t->log_grew_ns = now_ns;
	}
	return now_ns - t->log_grew_ns < SCANS_BUSY_NS;
}

static bool
is_in_memory(const struct host *h, const struct scan *s)
{
	return !s->reading && s->blob == NULL &&
	       s->fsm.index >= h->recent.first;
}

static enum step
continue_timed(
    struct host *h, struct scan *s, const struct request *r, size_t *budget)
{
	const uint64_t client = r->client, begun_ns = h->env.clock(h->env.ctx);
	const enum step step = continue_scan(h, s, budget);

	host_charge_read(h, client, h->env.clock(h->env.ctx) - begun_ns);
	return step;
}

/* Continue either the scans whose entries are in memory, or the others. */
static bool
run_scans(struct host *h, bool in_memory, size_t budget)
{
	bool more = false;
	unsigned first = in_memory ? h->records.scans->first_recent
				   : h->records.scans->first;

	for (unsigned i = 0; i < SCANS_MAX && h->records.scans->count > 0;
	     i++) {
		struct scan *s =
		    &h->records.scans->scan[(first + i) % SCANS_MAX];
		struct request *r;
		enum step step;

		if (s->request == 0 || is_in_memory(h, s) != in_memory)
			continue;
		if (in_memory && budget > 0)
			h->records.scans->first_recent =
			    (first + i + 1) % SCANS_MAX;
		/*
		 * The client may have disconnected, or the request timed out.
		 */
		r = request_by_id(&h->requests.pool, s->request);
		if (r == NULL) {
			if (!s->reading)
				end_scan(h, s);
			continue;
		}
		step =
		    s->reading ? STEP_WAIT : continue_timed(h, s, r, &budget);
		if (step != STEP_LOST && is_overdue(h, s, r))
			step = STEP_DONE;
		switch (step) {
		case STEP_MORE:
			more = true;
			break;
		case STEP_WAIT:
			break;
		case STEP_DONE:
			if (answer_scan(h, s, r))
				read_ahead(h, s);
			else
				more = true;
			break;
		case STEP_LOST:
			answer_error(h, r, WIRE_BUG,
			    "entry %llu of this server's log is damaged",
			    (unsigned long long)s->fsm.index);
			end_scan(h, s);
			break;
		}
	}
	more |= h->records.scans->has_ready;
	h->records.scans->has_ready = false;
	return more;
}

bool
scans_turn(struct host *h)
{
	const struct host_env *env = &h->env;
	struct scans *t = h->records.scans;
	bool beside, more, more_recent;
	uint64_t begun_ns;

	if (t == NULL)
		return false;
	beside = is_log_busy(h);
	recent_index_trim(&t->recent, &h->recent);
	backlog_expire(&t->backlog, h->now.mono_ns);
	if (t->count == 0 && !t->has_ready)
		return false;
	more_recent = run_scans(h, true, SCANS_TURN_BYTES);
	begun_ns = env->clock(env->ctx);
	if (beside && begun_ns < t->next_ns)
		return more_recent;
	more =
	    run_scans(h, false, beside ? SCANS_BUSY_BYTES : SCANS_TURN_BYTES);
	t->next_ns = env->clock(env->ctx);
	t->next_ns += (t->next_ns - begun_ns) * (SCANS_BUSY_DIVISOR - 1);
	return more_recent || (more && !beside);
}

uint64_t
scans_deadline(const struct host *h)
{
	const struct scans *t = h->records.scans;
	const uint64_t next =
	    t != NULL ? backlog_deadline(&t->backlog) : UINT64_MAX;

	return t != NULL && (t->count > 0 || t->has_ready) &&
		       t->next_ns > h->now.mono_ns && t->next_ns < next
		   ? t->next_ns
		   : next;
}

static struct scan *
find_scan(struct scans *t, uint64_t request)
{
	for (int i = 0; i < SCANS_MAX; i++)
		if (t->scan[i].request == request)
			return &t->scan[i];
	return NULL;
}

/*
 * Begin a scan again after its next entry has left the log.  Return false
 * unless the records have a copy in the remaining log.
 */
static bool
restart_at_copy(struct host *h, struct scan *s, const struct request *r)
{
	struct wire_error err = {0};
	struct fsm_scan is;

	if (s->fsm.index >= h->st.first ||
	    h->ops->log->scan_begin(
		h->fsm, r->method, r->params, true, &is, &err) != WIRE_OK ||
	    is.index < h->st.first)
		return false;
	s->fsm = is;
	s->index_failed = s->is_full = false;
	s->failures = 0;
	scan_result_reset(&s->result);
	h->records.scans->has_ready = true;
	return true;
}

/*
 * Continue a scan with entries that were fetched from another member after the
 * local read failed.
 */
static void
fetch_done(
    void *ctx, uint64_t request, int error, const uint8_t *records, size_t len)
{
	struct host *h = ctx;
	struct scan *s = find_scan(h->records.scans, request);
	struct request *r;

	if (s == NULL)
		return;
	s->reading = false;
	s->blob = error == 0 ? blob_new(len) : NULL;
	if (s->blob != NULL) {
		memcpy(s->blob->data, records, len);
		s->blob->len = len;
		s->at = 0;
		s->index_failed = false;
		h->records.scans->has_ready = true;
		return;
	}
	r = request_by_id(&h->requests.pool, request);
	if (r != NULL && restart_at_copy(h, s, r))
		return;
	if (r != NULL)
		answer_error(h, r, WIRE_BUSY,
		    s->fsm.index < h->st.first
			? "entry %llu was discarded from the log before the "
			  "request could read it"
			: "entry %llu is damaged on this server, and no "
			  "reachable member has it",
		    (unsigned long long)s->fsm.index);
	end_scan(h, s);
}

/* Handle the result of a JOB_READ_KEY.  Return true if it has entries. */
static bool
check_indexed_read(struct scan *s, const struct job *j)
{
	bool has_result = j->error == 0 && j->last >= j->from;

	s->is_full = j->error == -EMSGSIZE && s->result.entries.len > 0;
	s->index_failed = j->error < 0;
	if (has_result)
		s->filtered_last = j->last;
	return has_result;
}

void
scans_read_done(struct host *h, struct job *j)
{
	struct scan *s = find_scan(h->records.scans, j->request);

	h->records.scans->reads -= j->kind == JOB_READ_KEY;
	if (j->request == 0) {
		backlog_read_done(
		    &h->records.scans->backlog, j, h->now.mono_ns);
		return;
	}
	if (s != NULL && j->kind == JOB_READ_KEY && !check_indexed_read(s, j)) {
		s->reading = false;
		s = NULL;
	}
	if (s != NULL && j->error == 0) {
		s->reading = s->index_failed = false;
		s->blob = j->out;
		s->at = 0;
		s->failures = 0;
		j->out = NULL;
		return;
	}
	blob_unref(j->out);
	j->out = NULL;
	if (s == NULL)
		return;
	/* The segment may just have been moved to the archive, so try again. */
	if (j->error == -ENOENT && ++s->failures < READ_FAILURES_MAX) {
		s->reading = false;
		return;
	}
	if (j->from < h->st.first) {
		if (h->records.retained.lack.records)
			host_fetch_entries(
			    h, j->from, j->to, fetch_done, h, s->request);
		else
			fetch_done(h, s->request, -ENOENT, NULL, 0);
		return;
	}
	host_log(h, HOST_ERROR,
	    "event=log_read group=%u first=%llu last=%llu error=\"%s\" "
	    "advice=\"check the disk and the kernel's log\"",
	    h->group_id, (unsigned long long)j->from, (unsigned long long)j->to,
	    strerror(-j->error));
	repair_failed_read(h, j);
	host_fetch_entries(h, j->from, j->to, fetch_done, h, s->request);
}

bool
scans_is_read(struct host *h, const struct job *j)
{
	const struct request *r = request_by_id(&h->requests.pool, j->request);

	return h->records.scans != NULL && (r == NULL || r->own == NULL);
}

bool
scans_is_query(const struct host *h, const struct request *r)
{
	return retains(h) && h->ops->log->scans(r->method);
}

/* Turn a query into a long poll. */
static void
wait_for_more(struct host *h, struct request *r, const struct fsm_scan *is)
{
	uint64_t ms =
	    is->wait_ms < SCANS_WAIT_MAX_MS ? is->wait_ms : SCANS_WAIT_MAX_MS;
	int error;

	r->until_ns = h->now.mono_ns + ms * MS_NS;
	error = polls_add(h->requests.polls, r, host_client_user(h, r->client));
	if (error == 0) {
		request_move(h, r, REQUEST_WATCHING);
		if (!polls_set_key(h->requests.polls, r, is->topic, false))
			error = -ENOMEM;
	}
	if (error < 0)
		answer_error(h, r, WIRE_BUSY, "%s",
		    error == -EBUSY ? "too many long polls" : "out of memory");
}

/*
 * Move a new scan to its first entry.  Return true if that is on disk.  Set
 * *again if the scan continues an earlier one, because a third is then likely.
 */
static bool
find_first_entry(struct host *h, struct fsm_scan *is, struct fsm_need *again)
{
	const struct mp_buf none = {.len = 0};
	struct fsm_need need;
	bool continues;

	if (is->index == 0)
		return false;
	continues = hints_use(&h->records.scans->hints, is);
	need = h->ops->log->scan_seek(h->fsm, is, &none);
	if (continues)
		*again = need;
	return is->index < h->recent.first;
}

/* Return true if the sender is the gateway that has this server's memory. */
static bool
has_shared_reads(
    const struct host *h, const struct request *r, const struct fsm_scan *is)
{
	return r->is_gateway && h->env.shared_reads != NULL &&
	       is->shared == shared_reads_id(h->env.shared_reads);
}

const struct fair_queue *
scans_get_waiting(const struct host *h, bool is_old)
{
	static const struct fair_queue none;
	const struct scans *t = h->records.scans;

	return t != NULL ? &t->waiting[is_old] : &none;
}

struct fair_queue *
scans_get_due(struct host *h, bool is_old)
{
	struct scans *t = h->records.scans;

	return scans_get_waiting(h, is_old)->count > 0 && has_slot(t, is_old)
		   ? &t->waiting[is_old]
		   : NULL;
}

struct fair_queue *
scans_begin(struct host *h, struct request *r)
{
	/* A forwarded query never waits.  Its answer contains the records that
	 * exist now. */
	bool over = r->client == 0 || r->since == HAS_WAITED;
	struct scans *t = h->records.scans;
	struct wire_error err = {0};
	struct fsm_need again = {0};
	struct scan *s = t->scan;
	struct fsm_scan is;
	enum wire_status st;
	bool is_old;

	st = h->ops->log->scan_begin(
	    h->fsm, r->method, r->params, over, &is, &err);
	if (st != WIRE_OK) {
		answer_failed(h, r, &err);
		return NULL;
	}
	if (is.waits) {
		wait_for_more(h, r, &is);
		return NULL;
	}
	is_old = find_first_entry(h, &is, &again);
	if (!has_slot(t, is_old))
		return &t->waiting[is_old];
	assert(find_scan(t, r->id) == NULL);
	r->index = UINT64_MAX; /* answered when the scan has ended */
	while (s->request != 0)
		s++;
	t->count++;
	t->old += is_old;
	s->is_old = is_old;
	s->shares = has_shared_reads(h, r, &is);
	s->ahead_len =
	    s->shares && is_old && again.is_appends ? again.bytes : 0;
	s->ahead_key = s->ahead_len > 0 ? key_of(&again) : 0;
	s->request = r->id;
	s->fsm = is;
	s->at = 0;
	s->reading = s->index_failed = s->is_full = false;
	s->failures = 0;
	if (is.index == 0)
		(void)answer_scan(h, s, r);
	return NULL;
}

void
scans_check_poll(struct host *h, struct request *r, bool over)
{
	struct wire_error err = {0};
	struct fsm_scan is;
	enum wire_status st = h->ops->log->scan_begin(
	    h->fsm, r->method, r->params, over, &is, &err);

	if (st != WIRE_OK) {
		answer_failed(h, r, &err);
		return;
	}
	if (is.waits) {
		if (!polls_set_key(h->requests.polls, r, is.topic, false))
			answer_error(h, r, WIRE_BUSY, "out of memory");
		return;
	}
	/* Queue the query, so that its scan starts once a slot is free. */
	polls_remove(h->requests.polls, r);
	r->since = over ? HAS_WAITED : 0;
	r->arrived_ns = h->now.mono_ns;
	r->index = 0;
	request_move(h, r, REQUEST_READY);
	h->records.scans->has_ready = true;
}

/*
 * serve_log.c - send committed entries to clients, for `raftwal repair` and
 * backups.
 */
#include <sys/param.h>

#include <errno.h>
#include <string.h>

#include "raftd/host/log/log.h"
#include "raftd/host/records/reads/failed_read.h"
#include "raftd/host/records/records.h"
#include "raftd/host/requests/requests.h"

#define LOG_READ_LEN (1u << 20) /* bytes of records per answer, soft limit */
/* Highest value of the option `bytes`.  A read can delay the log's writes. */
#define LOG_READ_LEN_MAX (4u << 20)

static bool
read_range(struct request *r, uint64_t *from, uint64_t *to, uint64_t *len)
{
	struct mp_cur cur = mp_cur_span(r->params);
	struct mp_span key;
	struct mp_map opts;
	uint32_t count;

	if (mp_read_array(&cur, &count) < 0 || count < 2 || count > 3 ||
	    mp_read_u64(&cur, from) < 0 || mp_read_u64(&cur, to) < 0)
		return false;
	if (count == 3) {
		if (mp_read_mapping(&cur, &opts) < 0 ||
		    mp_opt_u64(&opts, "bytes", len) < 0)
			return false;
		for (uint32_t i = 0; i < opts.count; i++)
			if (mp_read_bytes(&opts.body, &key) < 0 ||
			    mp_skip(&opts.body) < 0 ||
			    !(mp_span_eq(key, "group") ||
				mp_span_eq(key, "bytes")))
				return false;
	}
	*len = MAX(LOG_READ_LEN, MIN(*len, LOG_READ_LEN_MAX));
	return *from > 0 && *to >= *from;
}

void
serve_log_request(struct host *h, struct request *r)
{
	struct job *j;
	uint64_t from, to, len = 0;

	if (!read_range(r, &from, &to, &len)) {
		answer_error(h, r, WIRE_USAGE,
		    "invalid parameters: expected [from, to, {}]");
		return;
	}
	core_refresh_status(h);
	if (from < h->st.first || from > h->commit) {
		answer_error(h, r, WIRE_ABSENT,
		    "this server has only the committed entries %llu to %llu",
		    (unsigned long long)h->st.first,
		    (unsigned long long)h->commit);
		return;
	}
	j = h->log.jobs_out < CLIENT_JOBS_MAX
		? host_new_read(h, JOB_READ, (size_t)len)
		: NULL;
	if (j == NULL) {
		answer_error(
		    h, r, WIRE_BUSY, "too many disk reads are waiting");
		return;
	}
	j->from = from;
	j->to = to < h->commit ? to : h->commit;
	retain_set_source(h, j);
	j->request = r->id;
	r->index = UINT64_MAX; /* answered after the read */
	request_move(h, r, REQUEST_READY);
	host_submit_job(h, j);
}

void
serve_log_done(struct host *h, struct job *j)
{
	struct request *r = request_by_id(&h->requests.pool, j->request);
	struct mp_buf *b;

	/* The client may have disconnected. */
	if (r != NULL && r->kind == REQUEST_LOG_READ) {
		if (j->error < 0) {
			failed_read_report(
			    h, j, mp_span_eq(r->method, "backup.read"));
			answer_error(h, r, WIRE_ABSENT,
			    "the entries cannot be read: %s",
			    strerror(-j->error));
		} else {
			b = answer_begin(h);
			mp_put_map(b, 7);
			mp_put_kv_u64(b, "group", h->group_id);
			mp_put_kv_u64(b, "first", h->st.first);
			mp_put_kv_u64(b, "commit", h->commit);
			mp_put_kv_u64(b, "from", j->from);
			mp_put_kv_u64(b, "to", j->last);
			mp_put_kv_u64(
			    b, "prev_term", raft_term_at(h->raft, j->from - 1));
			mp_put_kv_bin(b, "records", j->out->data, j->out->len);
			answer_ok(h, r);
		}
	}
	blob_unref(j->out);
	j->out = NULL;
}

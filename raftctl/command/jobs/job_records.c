/*
 * job_records.c - read the keys of a queue, and print its jobs.
 */
#include "raftctl/command/jobs/job_records.h"

#include <stdlib.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/text/utf8.h"

/* ---- reads --------------------------------------------------------------- */

/* Repeat the next answer, or else record the read and take its params. */
static void
replay_read(struct read_replay *r, const char *method, struct mp_buf *params,
    struct client_answer *a)
{
	struct cli_request *all;

	if (r->next < r->count) {
		const struct client_answer *known = &r->reads[r->next++].answer;

		*a = *known;
		mp_buf_init(&a->result);
		mp_put_raw(&a->result, known->result.data, known->result.len);
		if (!a->result.failed)
			return;
		mp_buf_release(&a->result);
	} else if ((all = array_grow(r->reads, &r->cap, r->count + 1,
			sizeof(*all))) != NULL) {
		r->reads = all;
		all[r->count++] =
		    (struct cli_request){.method = method, .params = *params};
		mp_buf_init(params);
		r->is_waiting = true;
		(void)cli_set_error(
		    a, WIRE_BUSY, "the request was not sent yet");
		return;
	}
	(void)cli_set_error(a, WIRE_BUG, "out of memory");
}

enum wire_status
job_read(const struct queue *q, const char *method, struct mp_buf *params,
    uint64_t limit_ms, struct client_answer *storage)
{
	mp_buf_release(&storage->result);
	if (q->replay != NULL)
		replay_read(q->replay, method, params, storage);
	else
		(void)cli_try_call(
		    q->cli, method, params, CLIENT_READ, limit_ms, storage);
	mp_buf_release(params);
	return storage->status;
}

void
read_replay_release(struct read_replay *r)
{
	for (size_t i = 0; i < r->count; i++)
		cli_request_release(&r->reads[i]);
	free(r->reads);
}

/* ---- records ------------------------------------------------------------- */

struct job_record
job_record_read(struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw);
	struct job_record r = {0};
	struct job_name name;
	enum job_part part;
	struct mp_span key;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
	    mp_get_bytes(&m, "value", &r.value, SIZE_MAX) < 0 ||
	    mp_get_u64(&m, "mod_rev", &r.rev) < 0 ||
	    mp_opt_u64(&m, "lease", &r.lease) < 0 ||
	    !job_key_read(key, &name, &part))
		return (struct job_record){0};
	r.exists = true;
	r.id = name.id;
	return r;
}

void
job_record_put_get(const struct queue *q, enum job_part part, struct mp_span id,
    uint64_t rev, struct mp_buf *b)
{
	char text[JOB_KEY_MAX];
	const struct mp_span key =
	    job_key_write((struct job_name){q->prefix, id}, part, text);

	mp_put_array(b, 2);
	mp_put_bin(b, key.p, key.len);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "rev", rev);
}

enum wire_status
job_record_get(const struct queue *q, enum job_part part, struct mp_span id,
    uint64_t rev, struct job_record *r, struct client_answer *storage)
{
	struct mp_buf b = {0};

	job_record_put_get(q, part, id, rev, &b);
	(void)job_read(q, "get", &b, UINT32_MAX, storage);
	*r =
	    job_record_read(mp_span(storage->result.data, storage->result.len));
	return storage->status;
}

void
job_record_put_count(const struct queue *q, enum job_part part,
    struct mp_span id, uint64_t rev, struct mp_buf *b)
{
	char text[JOB_KEY_MAX];
	const struct mp_span key =
	    job_key_write((struct job_name){q->prefix, id}, part, text);

	mp_put_array(b, 2);
	mp_put_bin(b, key.p, key.len);
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "rev", rev);
	mp_put_kv_bin(b, "to", key.p, key.len + 1); /* with its NUL */
	mp_put_kv_bool(b, "count", true);
}

bool
job_record_is_counted(const struct mp_buf *result, uint64_t *rev)
{
	struct mp_cur c = mp_cur(result->data, result->len);
	uint64_t count = 0;
	struct mp_map m;

	if (mp_read_mapping(&c, &m) == 0) {
		if (*rev == 0)
			(void)mp_get_u64(&m, "rev", rev);
		(void)mp_get_u64(&m, "count", &count);
	}
	return count > 0;
}

/* ---- walks --------------------------------------------------------------- */

int
job_walk_next(struct job_walk *w)
{
	struct cli *cli = w->queue->cli;
	struct mp_span raw, key;
	int status = -1, found;

	w->record.exists = false;
	while (
	    status < 0 && !w->record.exists && (w->left > 0 || w->pages.more))
		if (w->left == 0) {
			cli_restart_timeout(cli);
			status =
			    pages_next(cli, &w->pages, &w->records, &w->left);
		} else {
			w->left--;
			found = pages_next_record(
			    &w->pages, &w->records, &raw, &key);
			if (found < 0)
				status = pages_fail(cli);
			else if (found > 0)
				w->record = job_record_read(raw);
		}
	return status;
}

int
job_walk_open(struct job_walk *w, const struct queue *q, enum job_part part,
    uint64_t rev, enum job_walk_use use)
{
	*w = (struct job_walk){.queue = q};
	(void)job_key_write(
	    (struct job_name){.queue = q->prefix}, part, w->prefix);
	pages_init(&w->pages, w->prefix);
	w->pages.rev = rev;
	w->pages.follows_compaction = use == JOB_WALK_TO_CHANGE;
	return job_walk_next(w);
}

int
job_walk_find(struct job_walk *w, struct mp_span id, struct job_record *r)
{
	int status = -1;

	while (status < 0 && w->record.exists &&
	       mp_span_compare(w->record.id, id) < 0)
		status = job_walk_next(w);
	*r = w->record.exists && mp_span_compare(w->record.id, id) == 0
		 ? w->record
		 : (struct job_record){0};
	return status;
}

void
job_walk_close(struct job_walk *w)
{
	pages_release(&w->pages);
}

/* ---- changes ------------------------------------------------------------- */

enum wire_status
job_changes_read(const struct queue *q, struct mp_span id,
    struct job_changes *page, struct client_answer *storage)
{
	const uint32_t left_ms = cli_left_ms(q->cli);
	char text[JOB_KEY_MAX];
	const struct mp_span key = job_key_write(
	    (struct job_name){q->prefix, id}, JOB_PART_OPEN, text);
	struct mp_buf b = {0};
	struct mp_cur c;
	struct mp_map m;

	mp_put_array(&b, 2);
	mp_put_bin(&b, key.p, key.len);
	mp_put_map(&b, 3);
	mp_put_kv_bool(&b, "prefix", page->is_prefix);
	mp_put_kv_u64(&b, "since", page->since);
	mp_put_kv_u64(&b, "wait",
	    page->wait_ms < left_ms / 2 ? page->wait_ms : left_ms / 2);
	(void)job_read(q, "watch.next", &b, page->limit_ms, storage);
	c = mp_cur(storage->result.data, storage->result.len);
	page->left = 0;
	if (mp_read_mapping(&c, &m) == 0 &&
	    mp_get(&m, "events", &page->events) == 0 &&
	    mp_read_array(&page->events, &page->left) == 0)
		(void)mp_get_u64(&m, "rev", &page->since);
	return storage->status;
}

bool
job_changes_next(struct job_changes *page, struct job_event *e)
{
	struct mp_span key, type;
	struct job_name name;
	enum job_part part;
	struct mp_map m;

	while (page->left > 0 && mp_read_mapping(&page->events, &m) == 0) {
		page->left--;
		if (mp_get_bytes(&m, "key", &key, SIZE_MAX) == 0 &&
		    mp_get_bytes(&m, "type", &type, SIZE_MAX) == 0 &&
		    mp_get_u64(&m, "rev", &e->rev) == 0 &&
		    job_key_read(key, &name, &part)) {
			e->id = name.id;
			e->is_deletion = !mp_span_eq(type, "put");
			return true;
		}
	}
	return false;
}

/* ---- output -------------------------------------------------------------- */

int
job_read_clock(struct cli *cli, uint64_t *now)
{
	struct client_answer a;
	struct mp_cur c;
	struct mp_map m;
	enum wire_status st;

	cli_restart_timeout(cli);
	st = cli_call(cli, "hello", NULL, CLIENT_READ | CLIENT_ANY_SERVER, &a);
	c = mp_cur(a.result.data, a.result.len);
	*now = 0;
	if (st == WIRE_OK && mp_read_mapping(&c, &m) == 0)
		(void)mp_get_u64(&m, "now", now);
	mp_buf_release(&a.result);
	return st == WIRE_OK ? -1 : wire_status_info(st)->exit;
}

void
job_table_begin(struct cli *cli, struct output_table *table)
{
	static const struct output_column columns[] = {{"ID", "id"},
	    {"STATE", "state"}, {"ATTEMPTS", "attempts"}, {"STATUS", "status"},
	    {"WORKER", "worker"}, {"VALUE", "value"},
	    {"VALUE_B64", "value_b64"}, {"VALUE_HEX", "value_hex"},
	    {"AGE_MS", "age_ms"}, {"RUN_MS", "run_ms"},
	    {"DELAY_MS", "delay_ms"}, {0}};

	output_begin(table, cli->format, columns);
}

void
job_put_duration(struct mp_buf *b, const char *name, uint64_t from, uint64_t to)
{
	if (from == 0 || to == 0)
		mp_put_kv_nil(b, name);
	else
		mp_put_kv_u64(b, name, to > from ? to - from : 0);
}

void
job_put_name(struct mp_buf *b, const char *field, const char *field_b64,
    struct mp_span name)
{
	/* A str ignores --encoding, and becomes base64 if it is not text. */
	mp_put_str(b, utf8_is_valid(name.p, name.len) ? field : field_b64);
	mp_put_strn(b, name.p, name.len);
}

static void
put_worker(struct mp_buf *b, struct mp_span claim)
{
	char name[JOB_NAME_MAX + 1];

	mp_put_str(b, "worker");
	wire_copy_text(name, sizeof(name), claim.p, claim.len);
	if (claim.len == 0)
		mp_put_nil(b);
	else
		mp_put_strn(b, name, strcspn(name, " "));
}

int
job_table_add(struct cli *cli, struct output_table *table,
    const struct job_row *row, uint64_t now)
{
	const struct job_attempts *a = &row->attempts;
	const bool is_delayed = strcmp(row->state, "delayed") == 0;
	struct mp_buf b = {};
	int status = -1;

	mp_put_map(&b, 9);
	job_put_name(&b, "id", "id_b64", row->id);
	mp_put_kv_str(&b, "state", row->state);
	mp_put_kv_u64(&b, "attempts", a->count);
	if (row->is_done || a->status != 0)
		mp_put_kv_u64(&b, "status", a->status);
	else
		mp_put_kv_nil(&b, "status");
	put_worker(&b, row->claim);
	if (row->value.p != NULL)
		mp_put_kv_bin(&b, "value", row->value.p, row->value.len);
	else
		mp_put_kv_nil(&b, "value");
	job_put_duration(&b, "age_ms", a->added, now);
	job_put_duration(
	    &b, "run_ms", a->started, row->claim.len > 0 ? now : a->ended);
	job_put_duration(&b, "delay_ms", is_delayed ? now : 0, a->due);
	if (b.failed)
		status = cli_fail(cli, WIRE_BUG, "out of memory");
	else
		cli_add_record(cli, table, mp_span(b.data, b.len));
	mp_buf_release(&b);
	return status;
}

/*
 * job_queue.c - read and change the keys of a job queue.
 */
#include "raftctl/command/topics/job_queue.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/program/json_input.h"

const char *
job_key(const struct job_queue *q, const char *part, const char *id,
    char key[JOB_KEY_MAX])
{
	(void)snprintf(key, JOB_KEY_MAX, "jobs/%s/%s/%s", q->name, part, id);
	return key;
}

/* Return the key as a JSON string, although it may not be valid UTF-8. */
static json_t *
key_json(const struct job_queue *q, const char *part, const char *id)
{
	char key[JOB_KEY_MAX];

	return json_string_nocheck(job_key(q, part, id, key));
}

const char *
job_id_of(const struct job_queue *q, const char *part, const json_t *record)
{
	const json_t *key = json_object_get(record, "key");
	const char *text = json_string_value(key);
	char prefix[JOB_KEY_MAX];
	size_t len = json_string_length(key);
	size_t prefix_len = strlen(job_key(q, part, "", prefix));

	if (len <= prefix_len || len > prefix_len + JOB_NAME_MAX ||
	    strlen(text) != len)
		return NULL;
	return text + prefix_len;
}

/* ---- requests ------------------------------------------------------------ */

enum wire_status
job_try_call(struct job_queue *q, const char *method, json_t *params,
    unsigned flags, uint64_t limit_ms, json_t **result, struct wire_error *err)
{
	struct client_answer a;
	struct mp_buf b;

	mp_buf_init(&b);
	if (params == NULL || json_input_put(&b, params) < 0)
		b.failed = true;
	json_decref(params);
	cli_restart_timeout(q->cli);
	*result = NULL;
	if (cli_try_call(q->cli, method, &b, flags, limit_ms, &a) == WIRE_OK)
		*result = output_json(
		    mp_span(a.result.data, a.result.len), OUTPUT_AUTO);
	*err = a.error;
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	if (a.status != WIRE_OK || *result != NULL)
		return a.status;
	*err = (struct wire_error){.status = WIRE_PROTOCOL_ERROR,
	    .message = "cannot decode the response"};
	return err->status;
}

/* Send a request, and repeat it while q->should_retry() allows that. */
static int
call(struct job_queue *q, const char *method, json_t *params, unsigned flags,
    json_t **result)
{
	struct wire_error err;
	enum wire_status st;

	do
		st = job_try_call(q, method, json_incref(params), flags,
		    UINT32_MAX, result, &err);
	while (q->should_retry != NULL && q->should_retry(q, st));
	json_decref(params);
	return st == WIRE_OK ? -1 : cli_error(q->cli, &err);
}

int
job_get(struct job_queue *q, const char *part, const char *id, json_t **record)
{
	return call(q, "get", json_pack("[o{}]", key_json(q, part, id)),
	    CLIENT_READ, record);
}

int
job_list(struct job_queue *q, const char *part, const char *after,
    unsigned limit, json_t **page)
{
	return call(q, "list",
	    json_pack("[o{s:o,s:i,s:b}]", key_json(q, part, ""), "after",
		key_json(q, part, after), "limit", (int)limit, "keys_only",
		true),
	    CLIENT_READ, page);
}

bool
job_value(json_t *record, struct mp_buf *storage, struct mp_span *value)
{
	struct mp_cur c;

	if (json_input_put_bytes(storage, record, "value") < 0 ||
	    storage->failed)
		return false;
	c = mp_cur(storage->data, storage->len);
	return mp_read_bytes(&c, value) == 0;
}

json_t *
job_parse_attempts(const json_t *record)
{
	const char *text = json_string_value(json_object_get(record, "value"));

	return text == NULL ? NULL : json_loads(text, 0, NULL);
}

/* ---- transactions -------------------------------------------------------- */

struct job_txn
job_txn(struct job_queue *q, const char *id)
{
	return (struct job_txn){q, id, json_array(), json_array()};
}

/*
 * Append an element to a list of the transaction.  If memory runs out, drop the
 * list, so that job_txn_commit() fails and sends no incomplete transaction.
 */
static void
add(json_t **list, json_t *element)
{
	if (json_array_append_new(*list, element) < 0) {
		json_decref(*list);
		*list = NULL;
	}
}

void
job_txn_if_record(struct job_txn *t, const char *part, const json_t *record)
{
	add(&t->conditions,
	    json_pack("{s:o,s:I}", "key", key_json(t->queue, part, t->id),
		"rev", jsontext_integer(record, "mod_rev")));
}

void
job_txn_if_value(struct job_txn *t, const char *part, const char *value)
{
	add(&t->conditions,
	    json_pack("{s:o,s:s}", "key", key_json(t->queue, part, t->id),
		"value", value));
}

void
job_txn_put(
    struct job_txn *t, const char *part, const char *value, uint64_t ttl_ms)
{
	add(&t->operations,
	    json_pack("{s:{s:o,s:s,s:o*}}", "put", "key",
		key_json(t->queue, part, t->id), "value", value, "ttl",
		ttl_ms == 0 ? NULL : json_integer((json_int_t)ttl_ms)));
}

void
job_txn_put_attempts(struct job_txn *t, uint64_t attempts, int status)
{
	char text[64], number[16] = "null";

	if (status >= 0)
		(void)snprintf(number, sizeof(number), "%d", status);
	(void)snprintf(text, sizeof(text), "{\"attempts\":%llu,\"status\":%s}",
	    (unsigned long long)attempts, number);
	job_txn_put(t, "attempts", text, 0);
}

void
job_txn_move(
    struct job_txn *t, const json_t *record, const char *from, const char *to)
{
	const char *field =
	    json_object_get(record, "value") != NULL ? "value" : "value_b64";

	job_txn_if_record(t, from, record);
	job_txn_del(t, from);
	add(&t->operations, json_pack("{s:{s:o,s:O}}", "put", "key",
				key_json(t->queue, to, t->id), field,
				json_object_get(record, field)));
}

void
job_txn_del(struct job_txn *t, const char *part)
{
	add(&t->operations, json_pack("{s:{s:o}}", "del", "key",
				key_json(t->queue, part, t->id)));
}

int
job_txn_commit(struct job_txn *t, bool *succeeded)
{
	json_t *result;
	int status = call(t->queue, "txn",
	    json_pack(
		"[{s:o,s:o}{}]", "if", t->conditions, "then", t->operations),
	    CLIENT_SESSION, &result);

	if (succeeded != NULL)
		*succeeded = json_is_true(json_object_get(result, "succeeded"));
	json_decref(result);
	return status;
}

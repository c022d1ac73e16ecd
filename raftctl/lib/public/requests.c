/*
 * requests.c - single requests: keys, the holder of a lock, any other method.
 */
#include <stdlib.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/public/handle.h"
#include "raftctl/lib/public/result.h"
#include "raftctl/lib/wire/guard.h"

static void
begin_params(struct mp_buf *b, uint32_t count, const void *key, size_t key_len)
{
	mp_buf_init(b);
	mp_put_array(b, count);
	mp_put_bin(b, key, key_len);
}

/* ---- reads ------------------------------------------------------------ */

/* Decode the result of `get` for a key that exists. */
static int
read_record(struct mp_span raw, struct raftkit_result **out)
{
	struct raftkit_result r = {0};
	int error = result_add(&r, raw);

	if (error == 0) {
		r.rev = r.rows[0].record.mod_rev;
		error = result_move(&r, out);
	}
	result_release(&r);
	return error < 0 ? status_of_response(error, false) : RAFTKIT_OK;
}

int
raftkit_get(struct raftkit *rk, const void *key, size_t key_len,
    struct raftkit_result **out)
{
	struct mp_buf params, raw;
	struct mp_cur c;
	int status;

	if (!result_clear(out))
		return status_null_argument();
	status = handle_check_key(rk, key, key_len);
	if (status != RAFTKIT_OK)
		return status;
	begin_params(&params, 2, key, key_len);
	mp_put_map(&params, 0);
	status = handle_call(
	    rk, "get", &params, CLIENT_READ, handle_deadline_ms(rk), &raw);
	c = mp_cur(raw.data, raw.len);
	if (status == RAFTKIT_OK)
		status = mp_peek(&c) == MP_NIL
			     ? status_set(RAFTKIT_NO, "no such key")
			     : read_record(mp_span(raw.data, raw.len), out);
	mp_buf_release(&raw);
	return status;
}

/* Append the records of a page.  Return 0, -ENOMEM or -EPROTO. */
static int
add_page(struct raftkit_result *r, const struct mp_buf *page, bool *more)
{
	struct mp_cur c = mp_cur(page->data, page->len), records;
	struct mp_span raw;
	struct mp_map m;
	uint32_t count;
	int error = 0;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &r->rev) < 0 ||
	    mp_get_bool(&m, "more", more) < 0 ||
	    mp_get(&m, "records", &records) < 0 ||
	    mp_read_array(&records, &count) < 0 || (*more && count == 0))
		return -EPROTO;
	for (; error == 0 && count > 0; count--)
		error = mp_read_raw(&records, &raw) < 0 ? -EPROTO
							: result_add(r, raw);
	return error;
}

/* Request the page after the records of `r`, at their revision. */
static int
list_page(struct raftkit *rk, struct mp_span prefix, uint64_t end_ms,
    struct raftkit_result *r, bool *more)
{
	struct mp_buf params, page;
	int error, status;

	begin_params(&params, 2, prefix.p, prefix.len);
	mp_put_map(&params, r->count > 0 ? 2 : 0);
	if (r->count > 0) {
		const struct raftkit_record *last =
		    &r->rows[r->count - 1].record;

		mp_put_kv_u64(&params, "rev", r->rev);
		mp_put_kv_bin(&params, "after", last->key, last->key_len);
	}
	status = handle_call(rk, "list", &params, CLIENT_READ, end_ms, &page);
	if (status == RAFTKIT_OK && (error = add_page(r, &page, more)) < 0)
		status = status_of_response(error, false);
	mp_buf_release(&page);
	return status;
}

int
raftkit_list(struct raftkit *rk, const void *prefix, size_t prefix_len,
    struct raftkit_result **out)
{
	const struct mp_span span = mp_span(prefix, prefix_len);
	struct raftkit_result r = {0};
	bool more = true;
	uint64_t end_ms;
	int status;

	if (!result_clear(out))
		return status_null_argument();
	status = handle_check_key(rk, prefix, prefix_len);
	if (status != RAFTKIT_OK)
		return status;
	end_ms = handle_deadline_ms(rk);
	while (status == RAFTKIT_OK && more) {
		status = list_page(rk, span, end_ms, &r, &more);
		if (status == RAFTKIT_COMPACTED) { /* start again */
			result_release(&r);
			status = RAFTKIT_OK;
		}
		if (status == RAFTKIT_OK && more && mono_ms() >= end_ms)
			status = status_set(RAFTKIT_UNAVAILABLE,
			    "timeout: the list is incomplete after %zu keys",
			    r.count);
	}
	if (status == RAFTKIT_OK && result_move(&r, out) < 0)
		status = status_no_memory();
	result_release(&r);
	return status;
}

/* Decode the result of `lock.list`, which has the holders of one lock. */
static int
read_holders(struct raftkit_result *r, const struct mp_buf *list)
{
	struct mp_cur c = mp_cur(list->data, list->len), holders;
	struct mp_span raw;
	struct mp_map m;
	uint32_t count;
	int error = 0;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &r->rev) < 0 ||
	    mp_get(&m, "locks", &holders) < 0 ||
	    mp_read_array(&holders, &count) < 0)
		return -EPROTO;
	for (; error == 0 && count > 0; count--)
		error = mp_read_raw(&holders, &raw) < 0
			    ? -EPROTO
			    : result_add_holder(r, raw);
	return error;
}

int
raftkit_lock_holder(
    struct raftkit *rk, const char *name, struct raftkit_result **out)
{
	struct raftkit_result r = {0};
	struct mp_buf params, list;
	int error, status;

	if (!result_clear(out) || name == NULL)
		return status_null_argument();
	status = handle_check_key(rk, name, strlen(name));
	if (status != RAFTKIT_OK)
		return status;
	begin_params(&params, 2, name, strlen(name));
	mp_put_map(&params, 1);
	mp_put_kv_u64(&params, "limit", 1);
	status = handle_call(rk, "lock.list", &params, CLIENT_READ,
	    handle_deadline_ms(rk), &list);
	if (status == RAFTKIT_OK && (error = read_holders(&r, &list)) < 0)
		status = status_of_response(error, false);
	/* The server takes the name as a prefix.  Longer names sort last. */
	if (status == RAFTKIT_OK &&
	    (r.count == 0 || r.rows[0].record.key_len != strlen(name)))
		status = status_set(RAFTKIT_NO, "lock '%.200s' is free", name);
	if (status == RAFTKIT_OK && result_move(&r, out) < 0)
		status = status_no_memory();
	result_release(&r);
	mp_buf_release(&list);
	return status;
}

/* ---- writes ----------------------------------------------------------- */

/* Send a put or a delete, and decode its outcome. */
static int
write_key(struct raftkit *rk, const char *method, struct mp_buf *params,
    const char *request_id, uint64_t *rev)
{
	uint64_t at = 0, deleted = 1;
	struct mp_buf raw;
	struct mp_map m;
	int status = handle_write(rk, method, params, NULL, request_id, &raw);
	struct mp_cur c = mp_cur(raw.data, raw.len);

	if (status == RAFTKIT_OK &&
	    (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &at) < 0 ||
		(strcmp(method, "delete") == 0 &&
		    mp_get_u64(&m, "deleted", &deleted) < 0)))
		status = status_of_response(-EPROTO, true);
	if (status == RAFTKIT_OK && deleted == 0)
		status = status_set(RAFTKIT_NO, "no such key");
	if (status == RAFTKIT_OK && rev != NULL)
		*rev = at;
	mp_buf_release(&raw);
	return status;
}

int
raftkit_put(struct raftkit *rk, const void *key, size_t key_len,
    const void *value, size_t value_len, const char *request_id, uint64_t *rev)
{
	int status = handle_check_key(rk, key, key_len);
	struct mp_buf params;

	if (status == RAFTKIT_OK)
		status = status_check_value(value, value_len);
	if (status != RAFTKIT_OK)
		return status;
	begin_params(&params, 3, key, key_len);
	mp_put_bin(&params, value, value_len);
	return write_key(rk, "put", &params, request_id, rev);
}

int
raftkit_delete(struct raftkit *rk, const void *key, size_t key_len,
    const char *request_id, uint64_t *rev)
{
	const int status = handle_check_key(rk, key, key_len);
	struct mp_buf params;

	if (status != RAFTKIT_OK)
		return status;
	begin_params(&params, 2, key, key_len);
	return write_key(rk, "delete", &params, request_id, rev);
}

/* ---- any other method ------------------------------------------------- */

static int
check_call(
    int kind, const char *method, struct mp_span params, const char *request_id)
{
	struct mp_cur c = mp_cur_span(params);

	if (kind < RAFTKIT_CALL_READ || kind > RAFTKIT_CALL_ONCE)
		return status_set(
		    RAFTKIT_INVALID, "no such kind of call: %d", kind);
	if (request_id != NULL && kind != RAFTKIT_CALL_WRITE)
		return status_set(RAFTKIT_INVALID,
		    "a request ID requires RAFTKIT_CALL_WRITE");
	/* These methods would change or hide what the client relies on. */
	if (strlen(method) > MP_SHORT_STR_MAX || strcmp(method, "hello") == 0 ||
	    strcmp(method, "watch") == 0 || strcmp(method, GUARD_METHOD) == 0)
		return status_set(RAFTKIT_INVALID,
		    "the library cannot call the method '%.64s'", method);
	if (params.len > 0 &&
	    (mp_peek(&c) != MP_ARRAY || mp_scan(params.p, params.len) < 0))
		return status_set(RAFTKIT_INVALID,
		    "the params are not one valid MessagePack array");
	return RAFTKIT_OK;
}

/* Send a write whose params may end with a map of options. */
static int
call_write(struct raftkit *rk, const char *method, struct mp_span given,
    const char *request_id, struct mp_buf *result)
{
	struct mp_cur c = mp_cur_span(given), first;
	struct mp_map options = {0};
	struct mp_buf params;
	uint32_t count = 0;

	(void)mp_read_array(&c, &count);
	first = c;
	for (uint32_t i = 1; i < count; i++)
		(void)mp_skip(&c);
	options.body = c;
	if (count == 0 || mp_read_map(&options.body, &options.count) < 0)
		return status_set(RAFTKIT_INVALID,
		    "the params of a write must end with a map of options");
	mp_buf_init(&params);
	mp_put_array(&params, count);
	mp_put_raw(&params, first.p, (size_t)(c.p - first.p));
	return handle_write(rk, method, &params, &options, request_id, result);
}

int
raftkit_call(struct raftkit *rk, int kind, const char *method,
    const void *params, size_t params_len, const char *request_id,
    struct raftkit_result **out)
{
	const struct mp_span given = mp_span(params, params_len);
	const bool is_read = kind == RAFTKIT_CALL_READ;
	struct raftkit_result r = {0};
	struct mp_buf copy = {0};
	int status;

	(void)result_clear(out);
	if (method == NULL || status_lacks_bytes(params, params_len))
		return status_null_argument();
	status = handle_check(rk);
	if (status == RAFTKIT_OK)
		status = check_call(kind, method, given, request_id);
	if (status != RAFTKIT_OK)
		return status;
	if (kind == RAFTKIT_CALL_WRITE) {
		status = call_write(rk, method, given, request_id, &r.data);
	} else {
		mp_put_raw(&copy, params, params_len);
		status = handle_call(rk, method, &copy,
		    is_read ? CLIENT_READ : 0, handle_deadline_ms(rk), &r.data);
	}
	if (status == RAFTKIT_OK && out != NULL && result_move(&r, out) < 0)
		status = status_of_response(-ENOMEM, !is_read);
	result_release(&r);
	return status;
}

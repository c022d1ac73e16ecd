/*
 * txn.c - build and run the transactions of libraftkit.
 */
#include <stdlib.h>

#include "raftctl/lib/public/handle.h"
#include "raftctl/lib/public/result.h"

enum part_name { IF, THEN, ELSE, PARTS };

struct part {
	struct mp_buf items;  /* the elements of the array */
	struct mp_buf is_get; /* one byte for each element */
};

struct raftkit_txn {
	struct part parts[PARTS];
	enum part_name branch; /* receives the next operation */
	const char *mistake;   /* describes a bad argument, or NULL */
	bool has_write;
};

/* ---- building --------------------------------------------------------- */

struct raftkit_txn *
raftkit_txn_new(void)
{
	struct raftkit_txn *t = calloc(1, sizeof(*t));

	if (t == NULL)
		(void)status_no_memory();
	else
		t->branch = THEN;
	return t;
}

void
raftkit_txn_free(struct raftkit_txn *t)
{
	for (int i = 0; t != NULL && i < PARTS; i++) {
		mp_buf_release(&t->parts[i].items);
		mp_buf_release(&t->parts[i].is_get);
	}
	free(t);
}

/*
 * Begin a comparison, or the operation `verb`, with a map of `pairs` pairs.
 * Return the part that receives them.
 */
static struct part *
begin_item(struct raftkit_txn *t, const char *verb, uint32_t pairs)
{
	struct part *p = &t->parts[verb == NULL ? IF : t->branch];
	const bool is_get = verb != NULL && strcmp(verb, "get") == 0;

	t->has_write |= verb != NULL && !is_get;
	mp_put_raw(&p->is_get, &is_get, 1);
	if (verb != NULL) {
		mp_put_map(&p->items, 1);
		mp_put_str(&p->items, verb);
	}
	mp_put_map(&p->items, pairs);
	return p;
}

static void
put_bytes(struct raftkit_txn *t, struct part *p, const char *name,
    const void *bytes, size_t len)
{
	if (status_lacks_bytes(bytes, len))
		t->mistake = "a key or value is NULL";
	else if (len > WIRE_VALUE_LEN_MAX)
		t->mistake = "a key or value is too long";
	else
		mp_put_kv_bin(&p->items, name, bytes, len);
}

/* Add an item that has a key and a value. */
static void
add_pair(struct raftkit_txn *t, const char *verb, struct mp_span key,
    struct mp_span value)
{
	struct part *p = begin_item(t, verb, 2);

	put_bytes(t, p, "key", key.p, key.len);
	put_bytes(t, p, "value", value.p, value.len);
}

void
raftkit_txn_if_rev(
    struct raftkit_txn *t, const void *key, size_t key_len, uint64_t mod_rev)
{
	if (t == NULL)
		return;
	put_bytes(t, begin_item(t, NULL, 2), "key", key, key_len);
	mp_put_kv_u64(&t->parts[IF].items, "rev", mod_rev);
}

void
raftkit_txn_if_value(struct raftkit_txn *t, const void *key, size_t key_len,
    const void *value, size_t value_len)
{
	if (t != NULL)
		add_pair(
		    t, NULL, mp_span(key, key_len), mp_span(value, value_len));
}

void
raftkit_txn_if_lock(struct raftkit_txn *t, const char *name, uint64_t token)
{
	if (t == NULL)
		return;
	if (name == NULL) {
		t->mistake = "the name of a lock is NULL";
		return;
	}
	put_bytes(t, begin_item(t, NULL, 2), "lock", name, strlen(name));
	mp_put_kv_u64(&t->parts[IF].items, "token", token);
}

void
raftkit_txn_get(struct raftkit_txn *t, const void *key, size_t key_len)
{
	if (t != NULL)
		put_bytes(t, begin_item(t, "get", 1), "key", key, key_len);
}

void
raftkit_txn_put(struct raftkit_txn *t, const void *key, size_t key_len,
    const void *value, size_t value_len)
{
	if (t != NULL)
		add_pair(
		    t, "put", mp_span(key, key_len), mp_span(value, value_len));
}

void
raftkit_txn_delete(struct raftkit_txn *t, const void *key, size_t key_len)
{
	if (t != NULL)
		put_bytes(t, begin_item(t, "del", 1), "key", key, key_len);
}

void
raftkit_txn_else(struct raftkit_txn *t)
{
	if (t != NULL)
		t->branch = ELSE;
}

/* ---- running ---------------------------------------------------------- */

/* Append the params, except for the options. */
static void
put_txn(const struct raftkit_txn *t, struct mp_buf *b)
{
	static const char *const names[PARTS] = {"if", "then", "else"};

	mp_put_array(b, 2);
	mp_put_map(b, PARTS);
	for (int i = 0; i < PARTS; i++) {
		const struct part *p = &t->parts[i];

		mp_put_str(b, names[i]);
		mp_put_array(b, (uint32_t)p->is_get.len);
		mp_put_raw(b, p->items.data, p->items.len);
		b->failed |= p->items.failed || p->is_get.failed;
	}
}

/* Add the record of each get.  Return 0, -ENOMEM or -EPROTO. */
static int
add_records(const struct part *p, const struct mp_map *outcome,
    struct raftkit_result *r)
{
	bool is_shortened = false;
	struct mp_cur results;
	struct mp_span raw;
	uint32_t count;
	int error = 0;

	/* A retry can return an outcome that has lost its long values. */
	(void)mp_opt_bool(outcome, "shortened", &is_shortened);
	if (is_shortened)
		return 0;
	if (mp_get(outcome, "results", &results) < 0 ||
	    mp_read_array(&results, &count) < 0 || count != p->is_get.len)
		return -EPROTO;
	for (uint32_t i = 0; i < count && error == 0; i++) {
		error = mp_read_raw(&results, &raw);
		if (error == 0 && p->is_get.data[i])
			error = result_add(r, raw);
	}
	return error;
}

static int
read_outcome(const struct raftkit_txn *t, const struct mp_buf *raw,
    struct raftkit_result **out)
{
	struct mp_cur c = mp_cur(raw->data, raw->len);
	struct raftkit_result r = {0};
	bool succeeded;
	struct mp_map m;
	int error = 0;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &r.rev) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0)
		return status_of_response(-EPROTO, true);
	if (out != NULL)
		error = add_records(&t->parts[succeeded ? THEN : ELSE], &m, &r);
	if (out != NULL && error == 0)
		error = result_move(&r, out);
	result_release(&r);
	if (error < 0)
		return status_of_response(error, true);
	return succeeded ? RAFTKIT_OK
			 : status_set(RAFTKIT_NO,
			       "a condition of the transaction is false");
}

static int
send_txn(struct raftkit *rk, const struct raftkit_txn *t,
    const char *request_id, struct mp_buf *raw)
{
	struct mp_buf params = {0};

	if (!t->has_write && request_id == NULL) {
		put_txn(t, &params);
		mp_put_map(&params, 0);
		const int status = handle_call(rk, "txn.read", &params,
		    CLIENT_READ, handle_deadline_ms(rk), raw);

		/* The previous release refuses the method in these ways. */
		if (status != RAFTKIT_INVALID && status != RAFTKIT_DENIED)
			return status;
		mp_buf_release(raw);
		mp_buf_init(&params);
	}
	put_txn(t, &params);
	return handle_write(rk, "txn", &params, NULL, request_id, raw);
}

int
raftkit_txn_run(struct raftkit *rk, const struct raftkit_txn *t,
    const char *request_id, struct raftkit_result **out)
{
	struct mp_buf raw;
	int status = handle_check(rk);

	(void)result_clear(out);
	if (status != RAFTKIT_OK)
		return status;
	if (t == NULL) /* from raftkit_txn_new() */
		return status_no_memory();
	if (t->mistake != NULL)
		return status_set(
		    RAFTKIT_INVALID, "invalid transaction: %s", t->mistake);
	status = send_txn(rk, t, request_id, &raw);
	if (status == RAFTKIT_OK)
		status = read_outcome(t, &raw, out);
	mp_buf_release(&raw);
	return status;
}

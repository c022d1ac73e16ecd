/*
 * txn_duplicates.c - find keys that nested transactions can write twice.
 *
 * raftd checks each list of operations alone, and the branches that it executes
 * together.  etcd also refuses a conflict between nested transactions that do
 * not run, so that the mistake shows at once.  This file refuses the same
 * requests as etcd, and no others.
 *
 * The operations of a list have ranks: first its deletes, then its nested
 * transactions in their order, and then its puts.  A write in a nested
 * transaction has the rank of that transaction.  A put conflicts with a put of
 * another rank, and with a delete of a lower rank.
 */
#include <errno.h>
#include <stdlib.h>

#include "raftd/gateway/etcd/etcd_kv.h"

#define RANK_OF_PUTS (UINT32_MAX / 2)

struct write {
	struct mp_span key, end; /* `end` is empty for a single key */
	uint32_t rank;
	/* for a put: where to continue the search for an unchecked put */
	size_t next;
};

/* The writes of a list, as arrays of struct write. */
struct writes {
	struct mp_buf puts, deletes;
};

static bool
is_branch(const struct pb_field *f)
{
	return f->number == TXN_SUCCESS || f->number == TXN_FAILURE;
}

/* Add all writes that an operation can make. */
static void
add_writes(struct writes *w, uint32_t kind, struct pb m, uint32_t rank)
{
	struct write one = {.rank = rank};
	struct pb_field f;
	struct pb inner;

	if (kind == OP_PUT) {
		one.key = pb_bytes(m, PUT_KEY);
		mp_put_raw(&w->puts, &one, sizeof(one));
	} else if (kind == OP_DELETE) {
		one.key = pb_bytes(m, DELETE_KEY);
		one.end = pb_bytes(m, DELETE_END);
		mp_put_raw(&w->deletes, &one, sizeof(one));
	} else if (kind == OP_TXN) {
		while (pb_next(&m, &f) > 0) {
			if (!is_branch(&f))
				continue;
			kind = etcd_operation(pb_of(f.bytes), &inner);
			add_writes(w, kind, inner, rank);
		}
	}
}

static int
compare_write_keys(const void *a, const void *b)
{
	const struct write *x = a, *y = b;

	return mp_span_compare(x->key, y->key);
}

static int
compare_write_ranks(const void *a, const void *b)
{
	const struct write *x = a, *y = b;

	return (x->rank > y->rank) - (x->rank < y->rank);
}

/* Return the index of the first put whose key is not less than `key`. */
static size_t
seek_put(const struct write *put, size_t count, struct mp_span key)
{
	size_t low = 0;

	while (low < count) {
		const size_t middle = low + (count - low) / 2;

		if (mp_span_compare(put[middle].key, key) < 0)
			low = middle + 1;
		else
			count = middle;
	}
	return low;
}

/* Return the first unchecked put from `at` on, and shorten the way to it. */
static size_t
skip_checked(struct write *put, size_t count, size_t at)
{
	size_t found = at;

	while (found < count && put[found].next != found)
		found = put[found].next;
	while (at != found) {
		const size_t next = put[at].next;

		put[at].next = found;
		at = next;
	}
	return found;
}

/* Return false for a range without an upper bound, as etcd's check does. */
static bool
covers(const struct write *del, struct mp_span key)
{
	return del->end.len == 0 ? mp_span_compare(key, del->key) == 0
				 : mp_span_compare(key, del->end) < 0;
}

/*
 * Check the puts that a delete covers.  The deletes arrive in the order of
 * their ranks, so a put that passes needs no further check.
 */
static bool
deletes_later_put(const struct write *del, struct write *put, size_t count)
{
	size_t i = skip_checked(put, count, seek_put(put, count, del->key));

	for (; i < count && covers(del, put[i].key);
	     i = skip_checked(put, count, i)) {
		if (put[i].rank > del->rank)
			return true;
		put[i].next = i + 1;
	}
	return false;
}

static bool
has_conflict(struct writes *w)
{
	struct write *put = (void *)w->puts.data,
		     *del = (void *)w->deletes.data;
	const size_t puts = w->puts.len / sizeof(*put);
	const size_t deletes = w->deletes.len / sizeof(*del);

	if (puts == 0)
		return false;
	qsort(put, puts, sizeof(*put), compare_write_keys);
	for (size_t i = 0; i < puts; i++) {
		put[i].next = i;
		if (i > 0 && put[i].rank != put[i - 1].rank &&
		    compare_write_keys(&put[i], &put[i - 1]) == 0)
			return true;
	}
	if (deletes > 0)
		qsort(del, deletes, sizeof(*del), compare_write_ranks);
	for (size_t i = 0; i < deletes; i++)
		if (deletes_later_put(&del[i], put, puts))
			return true;
	return false;
}

/* Compare the operations of the list in the field `branch` with each other. */
static int
check_branch(struct pb txn, uint32_t branch)
{
	struct writes w;
	struct pb_field f;
	struct pb m;
	int ret = -ENOMEM;

	mp_buf_init(&w.puts);
	mp_buf_init(&w.deletes);
	for (uint32_t i = 1; pb_next(&txn, &f) > 0; i++) {
		const uint32_t kind =
		    f.number == branch ? etcd_operation(pb_of(f.bytes), &m) : 0;

		if (kind != 0)
			add_writes(&w, kind, m,
			    kind == OP_DELETE ? 0
			    : kind == OP_PUT  ? RANK_OF_PUTS + i
					      : i);
	}
	if (!w.puts.failed && !w.deletes.failed)
		ret = has_conflict(&w) ? -EEXIST : 0;
	mp_buf_release(&w.puts);
	mp_buf_release(&w.deletes);
	return ret;
}

int
etcd_check_duplicates(struct pb txn)
{
	bool nests = false;
	struct pb_field f;
	struct pb inner;
	int ret = 0;

	for (struct pb at = txn; ret == 0 && pb_next(&at, &f) > 0;)
		if (is_branch(&f) &&
		    etcd_operation(pb_of(f.bytes), &inner) == OP_TXN) {
			nests = true;
			ret = etcd_check_duplicates(inner);
		}
	if (ret == 0 && nests)
		ret = check_branch(txn, TXN_SUCCESS);
	if (ret == 0 && nests)
		ret = check_branch(txn, TXN_FAILURE);
	return ret;
}

/*
 * etcd_txn.c - Txn for etcd clients.
 *
 * raftd executes a transaction in one request, but limits the size of the
 * ranges in its response.  The gateway reads each truncated range again, from
 * raftd's history.  If the transaction has changed the range before reading it,
 * the gateway reads the revision of the transaction.  Otherwise it reads the
 * revision before the transaction.
 *
 * A transaction without a write in any branch is a read, and needs no entry in
 * the log.
 *
 * A transaction of raftd cannot read past revisions.  If a client's transaction
 * contains only such reads, the gateway reads all ranges from the history.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftd/gateway/etcd/etcd_kv.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/reply.h"

#define STEP_END 0 /* kind of the step that ends a nested transaction */

/* An executed operation. */
struct step {
	uint32_t kind; /* OP_* or STEP_END */
	struct pb request;
	struct mp_cur result;
	struct etcd_keys keys; /* keys that the operation reads or writes */
	bool has_changed;      /* the operation has changed a key */
	bool succeeded;	       /* for OP_TXN */
};

/*
 * A transaction whose response is being built in rpc.answer.  One allocation
 * contains this struct, its steps and a copy of raftd's response.
 */
struct past_txn {
	struct pb request;
	bool is_executed; /* false: the transaction reads only past revisions */
	bool succeeded, has_changed;
	uint64_t revision; /* for the headers of the response */
	/* results of pb_begin() for the unfinished responses: two for the
	 * current operation, and two for each nested transaction around it */
	size_t begun[2 * TXN_LEVELS_MAX];
	unsigned begun_count;
	size_t next, count;
	struct step step[]; /* in the order of execution */
};

/* ---- the list of steps --------------------------------------------------- */

/* Return the number of steps that the longer branch of a transaction needs. */
static size_t
count_steps(struct pb txn)
{
	size_t success = 0, failure = 0, n;
	struct pb_field f;
	struct pb m;

	while (pb_next(&txn, &f) > 0) {
		if (f.number != TXN_SUCCESS && f.number != TXN_FAILURE)
			continue;
		n = etcd_operation(pb_of(f.bytes), &m) == OP_TXN
			? 2 + count_steps(m)
			: 1;
		*(f.number == TXN_SUCCESS ? &success : &failure) += n;
	}
	return success > failure ? success : failure;
}

/*
 * Allocate rpc.past_txn, and point *result to a copy of raftd's response.  If
 * out of memory, end the call and return NULL.
 */
static struct past_txn *
new_txn(struct exchange *x, struct mp_span *result)
{
	struct rpc *r = rpc_of(x);
	size_t steps = count_steps(r->request);
	struct past_txn *t =
	    malloc(sizeof(*t) + steps * sizeof(t->step[0]) + result->len);

	if (t == NULL) {
		rpc_end(x, GRPC_RESOURCE_EXHAUSTED, "out of memory");
		return NULL;
	}
	memset(t, 0, sizeof(*t));
	t->request = r->request;
	if (result->len > 0)
		result->p = memcpy(t->step + steps, result->p, result->len);
	r->past_txn = t;
	return t;
}

static struct step *
add_step(struct past_txn *t, struct pb op)
{
	struct step *s = &t->step[t->count++];

	*s = (struct step){.kind = STEP_END};
	s->kind = etcd_operation(op, &s->request);
	if (s->kind == OP_RANGE)
		s->keys = etcd_keys_of(pb_bytes(s->request, RANGE_KEY),
		    pb_bytes(s->request, RANGE_END));
	else if (s->kind == OP_DELETE)
		s->keys = etcd_keys_of(pb_bytes(s->request, DELETE_KEY),
		    pb_bytes(s->request, DELETE_END));
	else if (s->kind == OP_PUT)
		s->keys = etcd_keys_of(
		    pb_bytes(s->request, PUT_KEY), mp_span(NULL, 0));
	return s;
}

static bool
has_deleted(struct mp_cur result)
{
	struct mp_map m;
	uint64_t deleted;

	return mp_read_mapping(&result, &m) == 0 &&
	       mp_get_u64(&m, "deleted", &deleted) == 0 && deleted > 0;
}

/* Add the branch that raftd has executed.  Return 0 or -EPROTO. */
static int
add_branch(
    struct past_txn *t, struct pb txn, struct mp_cur result, bool *succeeded)
{
	struct mp_span one;
	struct mp_cur list;
	struct pb_field f;
	struct mp_map m;
	struct step *s;
	uint32_t count;

	if (mp_read_mapping(&result, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", succeeded) < 0 ||
	    reply_list(&m, "results", &list, &count) < 0)
		return -EPROTO;
	while (pb_next(&txn, &f) > 0) {
		if (f.number != (*succeeded ? TXN_SUCCESS : TXN_FAILURE))
			continue;
		if (count-- == 0 || mp_read_raw(&list, &one) < 0)
			return -EPROTO;
		s = add_step(t, pb_of(f.bytes));
		s->result = mp_cur_span(one);
		s->has_changed =
		    s->kind == OP_PUT ||
		    (s->kind == OP_DELETE && has_deleted(s->result));
		t->has_changed |= s->has_changed;
		if (s->kind != OP_TXN)
			continue;
		if (add_branch(t, s->request, s->result, &s->succeeded) < 0)
			return -EPROTO;
		t->step[t->count++] = (struct step){.kind = STEP_END};
	}
	return 0;
}

/* ---- the response -------------------------------------------------------- */

static void
begin_response(struct rpc *r, uint32_t kind)
{
	struct past_txn *t = r->past_txn;

	t->begun[t->begun_count++] = pb_begin(&r->answer, TXN_ANSWER_RESPONSES);
	t->begun[t->begun_count++] = pb_begin(&r->answer, kind);
}

static void
end_response(struct rpc *r)
{
	struct past_txn *t = r->past_txn;
	size_t header = pb_begin(&r->answer, ANSWER_HEADER);

	pb_put_u64(&r->answer, HEADER_REVISION, t->revision);
	pb_end(&r->answer, header);
	pb_end(&r->answer, t->begun[--t->begun_count]);
	pb_end(&r->answer, t->begun[--t->begun_count]);
}

/*
 * Append the result of a range.  Return 0, -EPROTO, or -EAGAIN if raftd has
 * returned fewer keys than the client asked for.
 */
static int
unpack_range(struct mp_buf *b, const struct step *s)
{
	int64_t limit = (int64_t)pb_u64(s->request, RANGE_LIMIT);
	struct mp_cur result = s->result, list, records;
	struct mp_map m;
	uint64_t total;
	uint32_t count;
	bool more;

	if (mp_read_mapping(&result, &m) < 0 ||
	    mp_get_bool(&m, "more", &more) < 0 ||
	    mp_get(&m, "records", &list) < 0)
		return -EPROTO;
	records = list;
	if (mp_read_array(&records, &count) < 0)
		return -EPROTO;
	if (more && (limit <= 0 || count < limit))
		return -EAGAIN;
	total = count;
	(void)mp_opt_u64(&m, "total", &total);
	if (etcd_put_kvs(b, RANGED_KVS, list, NULL) < 0)
		return -EPROTO;
	pb_put_u64(b, RANGED_MORE, more);
	pb_put_u64(b, RANGED_COUNT, total);
	return 0;
}

/*
 * Append the response for a step.  Return 0, -EPROTO, or -EAGAIN if the
 * response is unfinished because the range must be read from the history.
 */
static int
put_step(struct rpc *r, const struct step *s)
{
	int ret = 0;

	if (s->kind != STEP_END)
		begin_response(r, s->kind);
	if (s->kind == OP_TXN) {
		pb_put_u64(&r->answer, TXN_ANSWER_SUCCEEDED, s->succeeded);
		return 0;
	}
	if (s->kind == OP_RANGE)
		ret = r->past_txn->is_executed ? unpack_range(&r->answer, s)
					       : -EAGAIN;
	else if (s->kind == OP_PUT)
		ret = etcd_unpack_put(&r->answer, s->result);
	else if (s->kind == OP_DELETE)
		ret = etcd_unpack_delete(&r->answer, s->result);
	if (ret == 0)
		end_response(r);
	return ret;
}

/*
 * Return the revision that contains the keys which a range has seen.  Return 0
 * if there is no such revision, because the transaction has changed the range
 * both before and after reading it.
 */
static uint64_t
revision_of(const struct past_txn *t, const struct step *range)
{
	bool before = false, after = false;

	if (!t->is_executed)
		return pb_u64(range->request, RANGE_REVISION);
	if (!t->has_changed)
		return t->revision;
	for (const struct step *s = t->step; s < t->step + t->count; s++)
		if (s->has_changed && etcd_keys_overlap(&s->keys, &range->keys))
			*(s < range ? &before : &after) = true;
	if (!after)
		return t->revision;
	return before ? 0 : t->revision - 1;
}

/*
 * End the call although the transaction has changed keys.  Do not use one of
 * etcd's errors, because some of them make the client retry.
 */
static void
fail_applied(struct exchange *x, const char *cause)
{
	char text[256];

	(void)snprintf(text, sizeof(text),
	    "the transaction was applied at revision %llu, but one of its "
	    "ranges cannot be returned: %.140s",
	    (unsigned long long)rpc_of(x)->past_txn->revision, cause);
	rpc_end(x, GRPC_UNKNOWN, text);
}

static void on_range(struct exchange *, uint64_t);

static void
read_history(struct exchange *x, const struct step *s)
{
	uint64_t revision = revision_of(rpc_of(x)->past_txn, s);

	if (revision != 0)
		etcd_read_range(x, s->request, revision, on_range);
	else
		fail_applied(x,
		    "the range is large, and the transaction changes "
		    "it both before and after reading it");
}

/* Append the remaining responses.  After the last one, end the call. */
static void
continue_response(struct exchange *x)
{
	struct rpc *r = rpc_of(x);
	struct past_txn *t = r->past_txn;
	struct mp_buf b;
	int ret = 0;

	while (ret == 0 && t->next < t->count)
		ret = put_step(r, &t->step[t->next++]);
	if (ret == -EAGAIN) {
		read_history(x, &t->step[t->next - 1]);
		return;
	}
	if (ret < 0) {
		rpc_end_bad_reply(x);
		return;
	}
	rpc_begin(x, &b, t->revision);
	pb_put_u64(&b, TXN_ANSWER_SUCCEEDED, t->succeeded);
	rpc_reply_answer(x, &b);
}

static void
on_range(struct exchange *x, uint64_t revision)
{
	struct rpc *r = rpc_of(x);

	(void)revision;
	if (!r->past_txn->is_executed)
		r->past_txn->revision = r->now;
	end_response(r);
	continue_response(x);
}

void
etcd_txn_read_failed(struct exchange *x, const struct wire_error *e)
{
	struct rpc *r = rpc_of(x);
	struct past_txn *t = r->past_txn;

	if (t->has_changed) {
		fail_applied(x, e->message);
		return;
	}
	if (!t->is_executed || e->status != WIRE_COMPACTED ||
	    ++r->tries == RANGE_TRIES) {
		rpc_fail(x, e);
		return;
	}
	/* The transaction has changed nothing, so it is safe to repeat it. */
	r->request = t->request;
	r->past_txn = NULL;
	free(t);
	mp_buf_reset(&r->answer);
	if (rpc_count_answer(x))
		etcd_txn(x, r->request);
}

/* ---- the request --------------------------------------------------------- */

static void
on_txn(struct exchange *x, const struct client_reply *reply)
{
	struct mp_span result = reply->result;
	struct past_txn *t;
	struct mp_map m;

	t = new_txn(x, &result);
	if (t == NULL)
		return;
	t->is_executed = true;
	if (reply_map(reply, &m) < 0 ||
	    mp_get_u64(&m, "rev", &t->revision) < 0 ||
	    add_branch(t, t->request, mp_cur_span(result), &t->succeeded) < 0)
		rpc_end_bad_reply(x);
	else
		continue_response(x);
}

static void send_txn(struct exchange *, struct pb, enum etcd_txn_kind);

/* A follower can forward the read to a leader of the previous release. */
static void
on_read_txn(struct exchange *x, const struct client_reply *reply)
{
	if (reply->status == WIRE_OK)
		on_txn(x, reply);
	else if (reply->status == WIRE_METHOD)
		send_txn(x, rpc_of(x)->request, ETCD_TXN_WRITES);
	else
		rpc_fail(x, reply->error);
}

static void
send_txn(struct exchange *x, struct pb m, enum etcd_txn_kind kind)
{
	const bool writes = kind == ETCD_TXN_WRITES;
	const char *why;
	struct mp_buf b;
	int ret;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	why = etcd_pack_txn(&b, m, x->gateway->txn_ops_max);
	ret = why == NULL && writes ? etcd_check_duplicates(m) : 0;
	b.failed |= ret == -ENOMEM;
	x->handles_errors = !writes;
	etcd_send_txn(x, &b, kind, ret == -EEXIST ? ETCD_DUPLICATE_KEY : why,
	    writes ? on_txn : on_read_txn);
}

/* pb_check() has limited the depth of the recursion. */
enum etcd_txn_kind
etcd_txn_kind(struct pb txn)
{
	size_t count = 0, stale_count = 0;
	struct pb_field f;
	struct pb m;

	while (pb_next(&txn, &f) > 0) {
		if (f.number != TXN_SUCCESS && f.number != TXN_FAILURE)
			continue;
		const uint32_t op = etcd_operation(pb_of(f.bytes), &m);

		count++;
		if (op == OP_RANGE)
			stale_count += pb_u64(m, RANGE_SERIALIZABLE) != 0;
		else if (op != OP_TXN || etcd_txn_kind(m) == ETCD_TXN_WRITES)
			return ETCD_TXN_WRITES;
	}
	return count > 0 && stale_count == count ? ETCD_TXN_STALE
						 : ETCD_TXN_READS;
}

static bool
reads_past_revisions(struct pb m, uint32_t ops_max)
{
	struct pb_field f;
	uint32_t count = 0;
	struct pb range;

	while (pb_next(&m, &f) > 0) {
		if (f.number == TXN_COMPARE)
			return false;
		if (f.number != TXN_SUCCESS)
			continue;
		if (!pb_message(pb_of(f.bytes), OP_RANGE, &range) ||
		    (int64_t)pb_u64(range, RANGE_REVISION) <= 0)
			return false;
		count++;
	}
	return count > 0 && count <= ops_max;
}

static void
read_past_revisions(struct exchange *x, struct pb m)
{
	struct mp_span no_result = {NULL, 0};
	struct past_txn *t = new_txn(x, &no_result);
	struct pb_field f;

	if (t == NULL)
		return;
	t->succeeded = true;
	while (pb_next(&m, &f) > 0)
		if (f.number == TXN_SUCCESS)
			(void)add_step(t, pb_of(f.bytes));
	continue_response(x);
}

void
etcd_txn(struct exchange *x, struct pb m)
{
	if (!etcd_begin_write(x, m))
		return;
	if (reads_past_revisions(m, x->gateway->txn_ops_max))
		read_past_revisions(x, m);
	else
		send_txn(x, m, etcd_txn_kind(m));
}

/*
 * transaction_expiry.c - abort transactions after their timeout, and delete the
 * records of unused transactional IDs.
 */
#include "raftd/kafka/transactions/transaction_expiry.h"

#include <string.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/kafka.h"

#define SEARCH_NS 1000000000ull	  /* pause between searches for timeouts */
#define SWEEP_NS 3600000000000ull /* pause between searches for unused IDs */
#define RETRY_NS 10000000000ull	  /* pause after such a search has failed */
#define UNUSED_S (7 * 24 * 3600)  /* as in Kafka */
#define SWEEP_PAGE 100

/* ---- timeouts ------------------------------------------------------------ */

/* Continue the search in the next group that this server leads. */
static void search_overdue(struct kafka *, unsigned at);

static void
on_overdue_handled(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call;
	search_overdue(k, k->expiry.at + (r->status != WIRE_OK));
}

static void
on_overdue_record(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct transaction_expiry *e = &k->expiry;
	const struct mp_span id = mp_span(e->id, e->id_len);
	struct transaction_record from, to;
	struct mp_buf b;

	if (!transaction_read(r, &from)) {
		search_overdue(k, e->at + 1);
	} else if (from.number == e->number && from.state == TRANSACTION_OPEN) {
		to = from;
		transaction_fence(&to);
		transaction_put_write(
		    &b, id, &from, &to, process_wall_ms(&k->process));
		(void)own_call_run(
		    call, k, 1, "txn", &b, 0, on_overdue_handled);
	} else {
		transaction_put_end(&b, id, e->number,
		    from.number == e->number &&
			from.state == TRANSACTION_COMMITTED);
		(void)own_call_run(call, k, k->cluster.streams[e->at].group,
		    "stream.end", &b, 0, on_overdue_handled);
	}
}

static void
on_overdue(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct transaction_expiry *e = &k->expiry;
	struct mp_span id;
	struct mp_buf b;
	struct mp_map m;

	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_bytes(&m, "owner", &id, sizeof(e->id)) < 0 ||
	    mp_get_u64(&m, "transaction", &e->number) < 0) {
		search_overdue(k, e->at + 1);
		return;
	}
	memcpy(e->id, id.p, id.len);
	e->id_len = id.len;
	transaction_put_get(&b, id);
	(void)own_call_run(
	    call, k, 1, "get", &b, CLIENT_READ, on_overdue_record);
}

static void
search_overdue(struct kafka *k, unsigned at)
{
	struct transaction_expiry *e = &k->expiry;
	const struct streams *s;
	struct mp_buf b;

	for (e->at = at; e->at < k->cluster.groups; e->at++) {
		s = &k->cluster.streams[e->at];
		if (s->is_deleted || !s->has_replica ||
		    s->leader != k->cluster.self)
			continue;
		mp_buf_init(&b);
		mp_put_array(&b, 2);
		mp_put_str(&b, "");
		mp_put_map(&b, 1);
		mp_put_kv_str(&b, "read", "stale");
		(void)own_call_run(&e->call, k, s->group, "stream.overdue", &b,
		    CLIENT_READ, on_overdue);
		return;
	}
}

/* ---- unused IDs ---------------------------------------------------------- */

static void query_sweep_page(struct kafka *);

static void
on_id_deleted(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call;
	if (r->status == WIRE_OK)
		query_sweep_page(k);
}

/* Delete the first unused ID of the page, and then continue after it. */
static void
on_sweep_page(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct transaction_record record;
	struct mp_span key, value;
	struct mp_map m, item;
	struct mp_cur list;
	struct mp_buf b;
	uint32_t count;
	uint64_t rev;
	bool more;

	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_bool(&m, "more", &more) < 0 ||
	    reply_list(&m, "records", &list, &count) < 0)
		return;
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &item) < 0 ||
		    mp_get_bytes(
			&item, "key", &key, sizeof(k->expiry.after.text)) < 0 ||
		    mp_get_bytes(&item, "value", &value, SIZE_MAX) < 0 ||
		    mp_get_u64(&item, "mod_rev", &rev) < 0)
			return;
		k->expiry.after = own_key_add(own_key(""), key);
		if (!transaction_parse(value, rev, &record) ||
		    record.time >
			(int64_t)(process_wall_ms(&k->process) / 1000) -
			    UNUSED_S)
			continue;
		transaction_put_write(&b,
		    own_key_rest(key, TRANSACTION_RECORDS), &record, NULL, 0);
		(void)own_call_run(call, k, 1, "txn", &b, 0, on_id_deleted);
		return;
	}
	if (more)
		query_sweep_page(k);
	else
		k->expiry.sweep_ns = process_now(&k->process) + SWEEP_NS;
}

static void
query_sweep_page(struct kafka *k)
{
	struct transaction_expiry *e = &k->expiry;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, TRANSACTION_RECORDS);
	mp_put_map(&b, 2);
	mp_put_kv_bin(&b, "after", e->after.text, e->after.len);
	mp_put_kv_u64(&b, "limit", SWEEP_PAGE);
	(void)own_call_run(
	    &e->sweep_call, k, 1, "list", &b, CLIENT_READ, on_sweep_page);
}

void
transaction_expiry_poll(struct kafka *k)
{
	struct transaction_expiry *e = &k->expiry;
	const struct streams *first = cluster_first(k);
	const uint64_t now = process_now(&k->process);

	if (!own_call_is_open(&e->call) && now >= e->next_ns) {
		e->next_ns = now + SEARCH_NS;
		search_overdue(k, 0);
	}
	/* One server is enough.  Use the leader of the first stream group. */
	if (first != NULL && first->leader == k->cluster.self &&
	    !own_call_is_open(&e->sweep_call) && now >= e->sweep_ns) {
		e->sweep_ns = now + RETRY_NS;
		e->after = own_key(TRANSACTION_RECORDS);
		query_sweep_page(k);
	}
}

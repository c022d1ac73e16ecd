/*
 * topic_ids.c - the IDs by which Kafka clients name topics.
 */
#include "raftd/kafka/topics/topic_ids.h"

#include <endian.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/kafka.h"

#define POLL_MS 2 /* a request checks this often whether an update has ended */
/* The index is built again when it has doubled, plus this many entries. */
#define SPARE_ENTRIES 4096

struct index_entry {
	uint8_t uuid[KT_UUID_LEN]; /* must be first: it is the key */
	size_t len;
	uint8_t name[];
};

/* ---- UUIDs --------------------------------------------------------------- */

static void
make_uuid(uint8_t uuid[KT_UUID_LEN], struct mp_span name, uint64_t id)
{
	const uint64_t half[2] = {
	    htobe64(id), id == 0 ? 0 : htobe64(XXH64(name.p, name.len, id))};

	memcpy(uuid, half, KT_UUID_LEN);
}

void
topic_uuid_put(struct mp_buf *b, struct mp_span name, uint64_t id)
{
	uint8_t uuid[KT_UUID_LEN];

	make_uuid(uuid, name, id);
	mp_put_raw(b, uuid, sizeof(uuid));
}

uint64_t
topic_uuid_id(const uint8_t *uuid)
{
	uint64_t id;

	memcpy(&id, uuid, sizeof(id));
	return be64toh(id);
}

bool
topic_uuid_is_null(const uint8_t *uuid)
{
	static const uint8_t null[KT_UUID_LEN];

	return memcmp(uuid, null, sizeof(null)) == 0;
}

/* ---- the index ----------------------------------------------------------- */

static int
compare_uuids(const void *a, const void *b)
{
	return memcmp(a, b, KT_UUID_LEN);
}

static bool
add_entry(struct topic_index *x, struct mp_span name, uint64_t id)
{
	struct index_entry *e = malloc(sizeof(*e) + name.len), **found;

	if (e == NULL)
		return false;
	make_uuid(e->uuid, name, id);
	e->len = name.len;
	memcpy(e->name, name.p, name.len);
	found = tsearch(e, &x->root, compare_uuids);
	if (found != NULL && *found == e)
		x->count++;
	else
		free(e);
	return found != NULL;
}

void
topic_ids_close(struct topic_index *x)
{
	tdestroy(x->root, free);
	x->root = NULL;
	x->count = x->listed = 0;
	x->rev = 0;
}

/*
 * Add the topics from a list of records or events.  Set *key to the last key,
 * and *rev to the revision of the reply.
 */
static bool
add_entries(struct topic_index *x, const struct client_reply *reply,
    const char *list_name, struct mp_span *key, uint64_t *rev)
{
	struct mp_span name;
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;
	uint64_t id;

	if (reply->status != WIRE_OK || reply_map(reply, &m) < 0 ||
	    mp_get_u64(&m, "rev", rev) < 0 ||
	    reply_list(&m, list_name, &list, &count) < 0)
		return false;
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &m) < 0 ||
		    mp_get_bytes(&m, "key", key, SIZE_MAX) < 0 ||
		    mp_get_u64(&m, "create_rev", &id) < 0)
			return false;
		name = own_key_rest(*key, OWN_KEYS_TOPICS);
		/* The event of a deletion has no ID. */
		if (id != 0 && name.len > 0 && !add_entry(x, name, id))
			return false;
	}
	return true;
}

/* ---- updates ------------------------------------------------------------- */

static void
end_update(struct topic_index *x, bool has_failed)
{
	x->has_failed = has_failed;
	x->updates++;
}

static void query_id_page(struct kafka *, struct mp_span after);

static void
on_id_page(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct topic_index *x = &k->index;
	struct mp_span last = {NULL, 0};
	struct mp_map m;
	uint64_t rev;
	bool more;

	(void)call;
	if (!add_entries(x, r, "records", &last, &rev) ||
	    reply_map(r, &m) < 0 || mp_get_bool(&m, "more", &more) < 0) {
		end_update(x, true);
		return;
	}
	if (x->list_rev == 0)
		x->list_rev = rev;
	if (more && last.len > 0) {
		query_id_page(k, last);
		return;
	}
	x->rev = x->list_rev;
	x->listed = x->count;
	end_update(x, false);
}

static void
query_id_page(struct kafka *k, struct mp_span after)
{
	struct topic_index *x = &k->index;
	struct mp_buf b;

	if (after.len == 0)
		x->list_rev = 0;
	own_keys_put_list(&b, OWN_KEYS_TOPICS, after, true);
	if (!own_call_run(&x->call, k, 1, "list", &b, CLIENT_READ, on_id_page))
		end_update(x, true);
}

static void
on_id_changes(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct topic_index *x = &k->index;
	struct mp_span last;
	uint64_t rev;

	(void)call;
	if (r->status == WIRE_COMPACTED || r->status == WIRE_TOO_LARGE) {
		query_id_page(k, mp_span(NULL, 0));
	} else if (add_entries(x, r, "events", &last, &rev)) {
		x->rev = rev;
		end_update(x, false);
	} else {
		end_update(x, true);
	}
}

static void
begin_update(struct kafka *k)
{
	struct topic_index *x = &k->index;
	struct mp_buf b;

	if (x->rev != 0 && x->count > 2 * x->listed + SPARE_ENTRIES)
		topic_ids_close(x);
	if (x->rev == 0) {
		query_id_page(k, mp_span(NULL, 0));
		return;
	}
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, OWN_KEYS_TOPICS);
	mp_put_map(&b, 3);
	mp_put_kv_bool(&b, "prefix", true);
	mp_put_kv_u64(&b, "since", x->rev);
	mp_put_kv_u64(&b, "wait", 0);
	if (!own_call_run(
		&x->call, k, 1, "watch.next", &b, CLIENT_READ, on_id_changes))
		end_update(x, true);
}

/* ---- requests ------------------------------------------------------------ */

struct mp_span
topic_ids_find(struct request *r, const uint8_t *uuid)
{
	struct index_entry *const *e =
	    tfind(uuid, &r->kafka->index.root, compare_uuids);

	return e == NULL ? mp_span(NULL, 0)
			 : request_copy(r, mp_span((*e)->name, (*e)->len));
}

static bool
needs_name(const struct part *p)
{
	return p->uuid != NULL && p->topic.p == NULL && p->error == KAFKA_NONE;
}

/*
 * Set the names or errors that the index has now.  Return false if a part needs
 * a newer index.
 */
static bool
set_names(struct request *r)
{
	const uint64_t rev = r->kafka->index.rev;
	bool is_complete = true;
	struct part *p;

	for (uint32_t i = 0; i < r->parts; i++) {
		p = &r->part[i];
		if (!needs_name(p))
			continue;
		p->topic = i > 0 && p[-1].uuid == p->uuid && p[-1].topic.len > 0
			       ? p[-1].topic
			       : topic_ids_find(r, p->uuid);
		if (p->topic.p != NULL)
			continue;
		if (topic_uuid_id(p->uuid) <= rev || r->ids.leader_rev <= rev)
			p->error = KAFKA_UNKNOWN_TOPIC_ID;
		else
			is_complete = false;
	}
	return is_complete;
}

static void
fail_unnamed(struct request *r)
{
	for (uint32_t i = 0; i < r->parts; i++)
		if (needs_name(&r->part[i]))
			r->part[i].error = KAFKA_NOT_LEADER;
}

static void
on_leader_rev(
    struct request *r, struct part *p, const struct client_reply *reply)
{
	struct mp_map m;

	(void)p;
	if (reply->status != WIRE_OK || reply_map(reply, &m) < 0 ||
	    mp_get_u64(&m, "rev", &r->ids.leader_rev) < 0)
		fail_unnamed(r);
	r->ids.updates = r->kafka->index.updates;
}

/*
 * Ask for the revision of the leader.  A UUID that is newer than the local
 * replica is unknown only if the replica has reached that revision.
 */
static void
query_leader_rev(struct request *r)
{
	struct mp_buf b;

	own_keys_put_list(&b, OWN_KEYS_REMOVALS, mp_span(NULL, 0), false);
	request_call_internal(
	    r, NULL, 1, "list", &b, CLIENT_READ, on_leader_rev);
}

/* Wait for the next update.  Return false if the request must give up. */
static bool
await_update(struct request *r)
{
	const struct topic_index *x = &r->kafka->index;
	const bool is_updated = x->updates > r->ids.updates;

	if ((is_updated && x->has_failed) || !request_is_younger(r, REQUEST_MS))
		return false;
	if (is_updated && r->ids.leader_rev == UINT64_MAX) {
		query_leader_rev(r);
		return true;
	}
	if (!own_call_is_open(&x->call))
		begin_update(r->kafka);
	return request_delay(r, POLL_MS);
}

static void
continue_resolving(struct request *r)
{
	if (!set_names(r)) {
		r->next = continue_resolving;
		if (await_update(r))
			return;
		r->next = NULL;
		fail_unnamed(r);
	}
	r->ids.next(r);
}

void
topic_ids_resolve(struct request *r, void (*next)(struct request *))
{
	r->ids.next = next;
	r->ids.updates = r->kafka->index.updates;
	r->ids.leader_rev = UINT64_MAX;
	continue_resolving(r);
}

/*
 * key_walk.c - visit the keys with a prefix in the first group, for a request.
 */
#include "raftd/kafka/cluster/key_walk.h"

#include "raftctl/lib/kafka/kafka_keys.h"
#include "raftd/gateway_common/reply.h"

#define PAGE_KEYS 250
/* The largest pattern needs a quarter of this for the longest ID. */
#define PAGE_STEPS 10000000

static void query_page(struct request *, struct mp_span after);

static void
on_page(struct request *r, struct part *p, const struct client_reply *reply)
{
	struct key_walk *w = r->state;
	struct mp_span key = {NULL, 0}, value;
	struct mp_cur list;
	struct mp_map m;
	uint32_t count;
	uint64_t rev;
	bool more;

	(void)p;
	if (reply->status != WIRE_OK || reply_map(reply, &m) < 0 ||
	    mp_get_bool(&m, "more", &more) < 0 ||
	    reply_list(&m, "records", &list, &count) < 0) {
		r->error = w->failure;
		return;
	}
	for (w->steps = 0;
	     count > 0 && w->steps < PAGE_STEPS && r->error == KAFKA_NONE;
	     count--)
		if (mp_read_mapping(&list, &m) < 0 ||
		    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0 ||
		    mp_get_u64(&m, "mod_rev", &rev) < 0)
			r->error = KAFKA_UNKNOWN_SERVER_ERROR;
		else if (own_key_rest(key, w->prefix).len > 0)
			w->visit(r, own_key_rest(key, w->prefix), value, rev);
	if ((more || count > 0) && key.len > 0 && r->error == KAFKA_NONE)
		query_page(r, key);
}

static void
query_page(struct request *r, struct mp_span after)
{
	const struct key_walk *w = r->state;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, w->prefix);
	mp_put_map(&b, 1 + (after.len > 0));
	mp_put_kv_u64(&b, "limit", PAGE_KEYS);
	if (after.len > 0)
		mp_put_kv_bin(&b, "after", after.p, after.len);
	request_call_internal(r, NULL, 1, "list", &b, CLIENT_READ, on_page);
}

void
key_walk_start(
    struct request *r, struct key_walk w, void (*next)(struct request *))
{
	*(struct key_walk *)r->state = w;
	r->next = next;
	if (r->error == KAFKA_NONE)
		query_page(r, mp_span(NULL, 0));
}

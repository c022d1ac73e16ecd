/*
 * remove_topics.c - remove deleted topics from their stream groups.
 */
#include "raftd/kafka/remove_topics.h"

#include <stdlib.h>
#include <string.h>

#include "raftctl/client/client.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/own_keys.h"

/*
 * Number of times that the lookup of a group must fail before the group counts
 * as deleted.  One failure is not enough, because this process may not know
 * about a new group yet.
 */
#define MISSED_MAX 50

void
removal_put_notes(struct mp_buf *b, struct mp_span topic,
    const struct partition_record *layout)
{
	own_keys_put(b, own_key(OWN_KEYS_REMOVALS), "", 0);
	for (unsigned i = 0; i < layout->groups; i++)
		own_keys_put(
		    b, own_keys_removed(layout->group[i], topic), "", 0);
}

static void
on_note_deleted(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call;
	if (r->status == WIRE_OK)
		cluster_poll_now(k); /* there may be further notes */
}

static void
delete_note(struct kafka *k)
{
	struct removal *m = &k->removal;
	struct mp_buf b;

	own_keys_begin(&b, 0);
	own_keys_then(&b, 2);
	own_keys_delete(
	    &b, own_keys_removed(m->group, mp_span(m->topic, m->len)));
	own_keys_put(&b, own_key(OWN_KEYS_REMOVALS), "", 0);
	(void)own_call_run(&m->call, k, 1, "txn", &b, 0, on_note_deleted);
}

static void
on_partitions_deleted(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)call;
	if (r->status == WIRE_OK)
		/* after an error, the note is kept for the next poll */
		delete_note(k);
}

void
removal_handle_note(struct kafka *k, struct mp_span name)
{
	struct removal *m = &k->removal;
	const uint8_t *slash = memchr(name.p, '/', name.len);
	const struct streams *s;
	struct mp_buf b;

	if (own_call_is_open(&m->call) || slash == NULL ||
	    (size_t)(name.p + name.len - slash) > sizeof(m->topic))
		return;
	m->group = (uint32_t)strtoul((const char *)name.p, NULL, 10);
	m->len = (size_t)(name.p + name.len - slash) - 1;
	memcpy(m->topic, slash + 1, m->len);
	s = cluster_streams(k, m->group);
	/* If the group was deleted, its partitions were deleted with it. */
	if (s == NULL && k->cluster.first_leader == k->cluster.self &&
	    m->not_found++ > MISSED_MAX) {
		m->not_found = 0;
		delete_note(k);
	}
	if (s == NULL || !s->has_replica || s->leader != k->cluster.self ||
	    m->len == 0)
		return;
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_strn(&b, m->topic, m->len);
	(void)own_call_run(&m->call, k, m->group, "stream.delete", &b, 0,
	    on_partitions_deleted);
}

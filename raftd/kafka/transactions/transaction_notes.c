/*
 * transaction_notes.c - end transactions in the stream groups that this server
 * leads.
 */
#include "raftd/kafka/transactions/transaction_notes.h"

#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/client/client.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/transactions/transaction_record.h"

static void
on_delivery_done(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	(void)k, (void)call, (void)r;
}

static void
delete_transaction_note(struct kafka *k, struct delivery *d)
{
	struct mp_buf b;

	own_keys_begin(&b, 0);
	own_keys_then(&b, 1);
	own_keys_delete(&b, transaction_note_key(d->group, d->number));
	(void)own_call_run(&d->call, k, 1, "txn", &b, 0, on_delivery_done);
}

static void
on_transaction_ended(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	if (r->status == WIRE_OK)
		delete_transaction_note(k, (struct delivery *)call);
}

static struct own_key
group_key(uint32_t group)
{
	struct own_key key;

	key.len = (size_t)snprintf(
	    key.text, sizeof(key.text), REGISTRY_PREFIX "%u", group);
	return key;
}

/* Delete the note if the group was removed.  An unknown group may be new. */
static void
on_group_record(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct delivery *d = (struct delivery *)call;
	const struct own_key key = group_key(d->group);
	struct registry_group g;
	struct mp_span value;
	uint64_t rev;
	int found = own_keys_read(r, &value, &rev);

	if (found == 0 ||
	    (found > 0 &&
		registry_read(mp_span(key.text, key.len), value, &g) == 0 &&
		g.removed))
		delete_transaction_note(k, d);
}

static void
check_unknown_group(struct kafka *k, struct delivery *d)
{
	const struct own_key key = group_key(d->group);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_bin(&b, key.text, key.len);
	(void)own_call_run(
	    &d->call, k, 1, "get", &b, CLIENT_READ, on_group_record);
}

/* Return an unused delivery, or NULL if this note is already in progress. */
static struct delivery *
begin_delivery(struct kafka *k, uint32_t group, uint64_t number)
{
	struct delivery *d, *unused = NULL;

	for (d = k->delivery; d < k->delivery + DELIVERIES_MAX; d++)
		if (!own_call_is_open(&d->call))
			unused = d;
		else if (d->group == group && d->number == number)
			return NULL;
	if (unused != NULL)
		*unused = (struct delivery){.group = group, .number = number};
	return unused;
}

void
transaction_handle_note(
    struct kafka *k, struct mp_span name, struct mp_span value)
{
	char copy[32], *slash;
	const struct streams *s;
	struct delivery *d;
	struct mp_span id;
	struct mp_buf b;
	uint32_t group;
	bool commits;

	(void)snprintf(
	    copy, sizeof(copy), "%.*s", (int)name.len, (const char *)name.p);
	group = (uint32_t)strtoul(copy, &slash, 10);
	s = cluster_streams(k, group);
	if (*slash != '/' || !transaction_read_note(value, &id, &commits) ||
	    (s != NULL && (!s->has_replica || s->leader != k->cluster.self)))
		return;
	d = begin_delivery(k, group, strtoull(slash + 1, NULL, 10));
	if (d != NULL && s == NULL) {
		check_unknown_group(k, d);
	} else if (d != NULL) {
		transaction_put_end(&b, id, d->number, commits);
		(void)own_call_run(&d->call, k, group, "stream.end", &b, 0,
		    on_transaction_ended);
	}
}

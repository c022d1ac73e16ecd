/*
 * stream_cut.c - make the stream groups of a backup consistent.
 */
#include "raftsnap/save/stream_cut.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/stream/stream.h"
#include "raftd/fsm/stream/streammethods.h"
#include "raftsnap/state/image.h"

/* see raftd/kafka/transactions/transaction_record.h */
#define TRANSACTIONS REGISTRY_OURS "transactions/"
#define STATE_AND_NUMBER "%*s %*s %*s %*s %*s %*s %15s %23s"

/* The record of a topic or of a transactional ID. */
struct cut_record {
	uint64_t create_rev, mod_rev;
	uint64_t open; /* number of the open transaction, or 0 */
	size_t len;
	uint8_t key[];
};

/* ---- records of group 1 -------------------------------------------------- */

static bool
has_prefix(const struct image_record *r, const char *prefix)
{
	return r->key_len > strlen(prefix) &&
	       memcmp(r->key, prefix, strlen(prefix)) == 0;
}

static uint64_t
read_open_number(const struct image_record *r)
{
	char text[192], state[16], number[24];

	(void)snprintf(text, sizeof(text), "%.*s", (int)r->value_len,
	    r->value_len > 0 ? (const char *)r->value : "");
	return sscanf(text, STATE_AND_NUMBER, state, number) == 2 &&
		       strcmp(state, "open") == 0
		   ? strtoull(number, NULL, 10)
		   : 0;
}

int
stream_cut_add(struct stream_cut *c, const struct image_record *r)
{
	const bool is_transaction = has_prefix(r, TRANSACTIONS);
	struct cut_record *copy, **more;

	if (!is_transaction && !has_prefix(r, REGISTRY_TOPICS))
		return 0;
	if (c->count == c->cap) {
		more = reallocarray(
		    c->record, 2 * c->cap + 16, sizeof(struct cut_record *));
		if (more == NULL)
			return -ENOMEM;
		c->record = more;
		c->cap = 2 * c->cap + 16;
	}
	copy = malloc(sizeof(*copy) + r->key_len);
	if (copy == NULL)
		return -ENOMEM;
	*copy = (struct cut_record){.create_rev = r->create_rev,
	    .mod_rev = r->mod_rev,
	    .open = is_transaction ? read_open_number(r) : 0,
	    .len = r->key_len};
	memcpy(copy->key, r->key, r->key_len);
	c->record[c->count++] = copy;
	return 0;
}

void
stream_cut_release(struct stream_cut *c)
{
	for (size_t i = 0; i < c->count; i++)
		free(c->record[i]);
	free(c->record);
}

static int
compare_key(const void *key, const void *element)
{
	const struct cut_record *r = *(struct cut_record *const *)element;

	return mp_span_compare(
	    *(const struct mp_span *)key, mp_span(r->key, r->len));
}

static const struct cut_record *
find_record(const struct stream_cut *c, const char *prefix, struct mp_span name)
{
	char text[sizeof(TRANSACTIONS) + STREAM_TOPIC_LEN_MAX];
	const size_t at = (size_t)snprintf(text, sizeof(text), "%s", prefix);
	const struct mp_span key = mp_span(text, at + name.len);
	struct cut_record **found;

	if (c->count == 0 || key.len > sizeof(text))
		return NULL;
	memcpy(text + at, name.p, name.len);
	found = bsearch(&key, c->record, c->count, sizeof(struct cut_record *),
	    compare_key);
	return found != NULL ? *found : NULL;
}

/* ---- entries ------------------------------------------------------------- */

/*
 * Return true if a transaction began after the snapshot, or with `ends` also if
 * it ended after the snapshot.  The number of a transaction is the revision
 * that its record had before.
 */
static bool
is_late_transaction(const struct stream_cut *c, struct mp_span owner,
    uint64_t number, bool ends)
{
	const struct cut_record *r = find_record(c, TRANSACTIONS, owner);

	if (r == NULL)
		return number > c->rev;
	return number >= r->mod_rev || (ends && number == r->open);
}

/*
 * Return true if a command executes a decision that the snapshot lacks.  The
 * deletion of a topic that was created since step 1 may concern an earlier
 * topic with that name.
 */
static bool
is_late(const struct stream_cut *c, const struct stream_args *a)
{
	const struct cut_record *r;

	if (a->method == STREAM_END)
		return is_late_transaction(c, a->topic, a->offset, true);
	if (a->transaction != 0)
		return is_late_transaction(c, a->owner, a->transaction, false);
	/* The version of settings is the revision of the topic's record. */
	if (a->method == STREAM_CREATE || a->method == STREAM_CONFIGURE)
		return a->version > c->rev;
	if (a->method != STREAM_DELETE && a->method != STREAM_RESET)
		return false;
	/* The ID in a deletion is the revision of its decision. */
	if (a->topic_id != 0)
		return a->topic_id > c->rev;
	r = find_record(c, REGISTRY_TOPICS, a->topic);
	return r != NULL && r->create_rev <= c->rev_before;
}

/*
 * Append an entry that has no effect.  It keeps the parameters, because the
 * state counts their size, and later entries can depend on that count.
 */
static void
put_voided(struct mp_buf *b, struct record r, struct mp_span params)
{
	struct mp_buf payload;

	mp_buf_init(&payload);
	mp_put_str(&payload, FSM_TICK);
	mp_put_raw(&payload, params.p, params.len);
	r.payload = payload.data;
	r.len = (uint32_t)payload.len;
	if (payload.failed)
		b->failed = true;
	else
		record_put(b, &r);
	mp_buf_release(&payload);
}

bool
stream_cut_copy(const struct stream_cut *c, uint64_t mark,
    const struct record *entry, struct mp_buf *b)
{
	struct record r = *entry;
	struct mp_cur cur = mp_cur(r.payload, r.len);
	struct mp_span method, params;
	struct stream_args a;

	if (r.kind == RECORD_CONFIG) {
		/* A new replica must not learn the old members. */
		r.kind = RECORD_NOOP;
		r.len = 0;
	} else if (r.kind == RECORD_COMMAND && r.index > mark &&
		   mp_read_bytes(&cur, &method) == 0 &&
		   mp_read_raw(&cur, &params) == 0 &&
		   streammethods_read_known(method, params, &a)) {
		if (is_late(c, &a))
			return false;
		if (a.method == STREAM_COMMIT && a.transaction == 0) {
			put_voided(b, r, params);
			return true;
		}
	}
	record_put(b, &r);
	return true;
}

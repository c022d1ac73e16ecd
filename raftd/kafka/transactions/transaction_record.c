/*
 * transaction_record.c - the state of a transactional ID, as a record.
 */
#include "raftd/kafka/transactions/transaction_record.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TEXT_MAX (160 + CLUSTER_STREAMS_MAX * 11)

static const char *const state_names[] = {
    [TRANSACTION_READY] = "ready",
    [TRANSACTION_OPEN] = "open",
    [TRANSACTION_COMMITTED] = "committed",
    [TRANSACTION_ABORTED] = "aborted",
};
/* the beginning of a note, by the value of `commits` */
static const char *const outcomes[] = {"abort ", "commit "};

/* ---- reading ------------------------------------------------------------- */

/* Read the next word as a number.  Set *is_bad if it is not in the range. */
static int64_t
next_number(char **rest, int64_t min, int64_t max, bool *is_bad)
{
	char *word = strsep(rest, " "), *end = NULL;
	int64_t n = word == NULL ? 0 : strtoll(word, &end, 10);

	*is_bad |= end == word || *end != '\0' || n < min || n > max;
	return n;
}

static enum transaction_state
next_state(char **rest, bool *is_bad)
{
	const char *word = strsep(rest, " ");

	for (unsigned i = 0; word != NULL && i <= TRANSACTION_ABORTED; i++)
		if (strcmp(word, state_names[i]) == 0)
			return i;
	*is_bad = true;
	return TRANSACTION_READY;
}

bool
transaction_parse(
    struct mp_span value, uint64_t rev, struct transaction_record *t)
{
	char text[TEXT_MAX], *rest = text;
	bool is_bad = false;

	if (value.len >= sizeof(text))
		return false;
	memcpy(text, value.p, value.len);
	text[value.len] = '\0';
	*t = (struct transaction_record){.rev = rev};
	t->producer = next_number(&rest, 0, INT64_MAX, &is_bad);
	t->epoch = (int16_t)next_number(&rest, 0, INT16_MAX, &is_bad);
	t->old_producer = next_number(&rest, -1, INT64_MAX, &is_bad);
	t->old_epoch = (int16_t)next_number(&rest, -1, INT16_MAX, &is_bad);
	t->timeout_ms = (int32_t)next_number(&rest, 1, INT32_MAX, &is_bad);
	t->time = next_number(&rest, 0, INT64_MAX, &is_bad);
	t->state = next_state(&rest, &is_bad);
	t->number = (uint64_t)next_number(&rest, 0, INT64_MAX, &is_bad);
	while (rest != NULL && t->groups < CLUSTER_STREAMS_MAX)
		t->group[t->groups++] =
		    (uint32_t)next_number(&rest, 1, UINT32_MAX, &is_bad);
	return !is_bad && rest == NULL;
}

static struct own_key
record_key(struct mp_span id)
{
	return own_key_add(own_key(TRANSACTION_RECORDS), id);
}

void
transaction_put_get(struct mp_buf *b, struct mp_span id)
{
	const struct own_key key = record_key(id);

	mp_buf_init(b);
	mp_put_array(b, 1);
	mp_put_bin(b, key.text, key.len);
}

bool
transaction_read(const struct client_reply *r, struct transaction_record *t)
{
	struct mp_span value;
	uint64_t rev;
	int found = own_keys_read(r, &value, &rev);

	*t = (struct transaction_record){.producer = -1, .old_producer = -1};
	return found == 0 || (found > 0 && transaction_parse(value, rev, t));
}

/* ---- changes ------------------------------------------------------------- */

bool
transaction_has_group(const struct transaction_record *t, uint32_t group)
{
	for (unsigned i = 0; i < t->groups; i++)
		if (t->group[i] == group)
			return true;
	return false;
}

void
transaction_add_group(struct transaction_record *t, uint32_t group)
{
	if (!transaction_has_group(t, group) && t->groups < CLUSTER_STREAMS_MAX)
		t->group[t->groups++] = group;
}

void
transaction_fence(struct transaction_record *t)
{
	t->state = TRANSACTION_ABORTED;
	t->old_producer = t->old_epoch = -1;
	if (t->epoch < INT16_MAX)
		t->epoch++;
}

static void
put_record(struct mp_buf *b, struct mp_span id,
    const struct transaction_record *t, uint64_t now_ms)
{
	char text[TEXT_MAX];
	size_t len = (size_t)snprintf(text, sizeof(text),
	    "%" PRId64 " %d %" PRId64 " %d %" PRId32 " %lld %s %" PRIu64,
	    t->producer, t->epoch, t->old_producer, t->old_epoch, t->timeout_ms,
	    (long long)(now_ms / 1000), state_names[t->state], t->number);

	for (unsigned i = 0; i < t->groups; i++)
		len += (size_t)snprintf(
		    text + len, sizeof(text) - len, " %" PRIu32, t->group[i]);
	own_keys_put(b, record_key(id), text, len);
}

static void
put_notes(struct mp_buf *b, struct mp_span id,
    const struct transaction_record *t, bool commits)
{
	const struct own_key note = own_key_add(own_key(outcomes[commits]), id);

	for (unsigned i = 0; i < t->groups; i++)
		own_keys_put(b, transaction_note_key(t->group[i], t->number),
		    note.text, note.len);
}

void
transaction_put_write(struct mp_buf *b, struct mp_span id,
    const struct transaction_record *from, const struct transaction_record *to,
    uint64_t now_ms)
{
	const bool is_open = from->state == TRANSACTION_OPEN;
	const bool ends =
	    is_open && (to == NULL || to->state != TRANSACTION_OPEN);

	own_keys_begin(b, 1 + (is_open ? 0 : from->groups));
	own_keys_if(b, record_key(id), from->rev);
	for (unsigned i = 0; !is_open && i < from->groups; i++)
		own_keys_if(
		    b, transaction_note_key(from->group[i], from->number), 0);
	own_keys_then(b, 1 + (ends ? from->groups : 0));
	if (to == NULL)
		own_keys_delete(b, record_key(id));
	else
		put_record(b, id, to, now_ms);
	if (ends)
		put_notes(b, id, from,
		    to != NULL && to->state == TRANSACTION_COMMITTED);
}

/* ---- notes --------------------------------------------------------------- */

struct own_key
transaction_note_key(uint32_t group, uint64_t number)
{
	struct own_key key;

	key.len = (size_t)snprintf(key.text, sizeof(key.text),
	    TRANSACTION_NOTES "%" PRIu32 "/%" PRIu64, group, number);
	return key;
}

bool
transaction_read_note(struct mp_span value, struct mp_span *id, bool *commits)
{
	*id = own_key_rest(value, outcomes[true]);
	*commits = id->p != NULL;
	if (!*commits)
		*id = own_key_rest(value, outcomes[false]);
	return id->len > 0 && id->len <= TRANSACTION_ID_MAX;
}

void
transaction_put_end(
    struct mp_buf *b, struct mp_span id, uint64_t number, bool commits)
{
	mp_buf_init(b);
	mp_put_array(b, 3);
	mp_put_bin(b, id.p, id.len);
	mp_put_u64(b, number);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "commit", commits);
}

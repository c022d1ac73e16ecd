/*
 * transaction_record.c - the state of a transactional ID, as a record.
 */
#include "raftd/kafka/transactions/transaction_record.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/kafka/protocol/kafka_types.h"

/* length of a record without its targets */
#define HEAD_MAX (160 + CLUSTER_STREAMS_MAX * 11)
/* A target is the hash of a name, followed by a partition or by 65536. */
#define TARGET_NUMBER_BITS 20
#define TARGET_MAX ((UINT64_C(1) << (32 + TARGET_NUMBER_BITS)) - 1)
#define TARGET_TEXT_MAX (13 + 1) /* hexadecimal, with a comma */
#define TEXT_MAX (HEAD_MAX + TRANSACTION_TARGETS_MAX * TARGET_TEXT_MAX)

static const char *const state_names[] = {
    [TRANSACTION_READY] = "ready",
    [TRANSACTION_OPEN] = "open",
    [TRANSACTION_COMMITTED] = "committed",
    [TRANSACTION_ABORTED] = "aborted",
};
/* the beginning of a note, by the value of `commits` */
static const char *const outcomes[] = {"abort ", TRANSACTION_COMMIT};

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

/* Read the list of targets.  Return false if it is invalid. */
static bool
parse_targets(char *rest, struct transaction_record *t)
{
	t->lists_targets = true;
	if (*rest == '\0')
		return true;
	while (rest != NULL && t->targets < TRANSACTION_TARGETS_MAX) {
		char *word = strsep(&rest, ","), *end;
		const uint64_t n = strtoull(word, &end, 16);

		if (end == word || *end != '\0' || n > TARGET_MAX ||
		    (t->targets > 0 && n <= t->target[t->targets - 1]))
			return false;
		t->target[t->targets++] = n;
	}
	return rest == NULL;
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
	while (rest != NULL && *rest != '+' &&
	       t->groups.count < CLUSTER_STREAMS_MAX)
		t->groups.group[t->groups.count++] =
		    (uint32_t)next_number(&rest, 1, UINT32_MAX, &is_bad);
	return !is_bad &&
	       (rest == NULL || (*rest == '+' && parse_targets(rest + 1, t)));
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
transaction_has_group(const struct transaction_groups *set, uint32_t group)
{
	for (unsigned i = 0; i < set->count; i++)
		if (set->group[i] == group)
			return true;
	return false;
}

void
transaction_add_group(struct transaction_groups *set, uint32_t group)
{
	if (!transaction_has_group(set, group) &&
	    set->count < CLUSTER_STREAMS_MAX)
		set->group[set->count++] = group;
}

uint64_t
transaction_partition_target(struct mp_span topic, uint16_t number)
{
	return (uint64_t)kt_hash(topic) << TARGET_NUMBER_BITS | number;
}

uint64_t
transaction_offsets_target(struct mp_span consumers)
{
	return transaction_partition_target(consumers, 0) + UINT16_MAX + 1;
}

/* Return the index at which a target is, or would be inserted. */
static unsigned
search_target(const struct transaction_record *t, uint64_t target)
{
	unsigned low = 0, high = t->targets;

	while (low < high) {
		const unsigned mid = low + (high - low) / 2;

		if (t->target[mid] < target)
			low = mid + 1;
		else
			high = mid;
	}
	return low;
}

bool
transaction_has_target(const struct transaction_record *t, uint64_t target)
{
	const unsigned i = search_target(t, target);

	return !t->lists_targets || (i < t->targets && t->target[i] == target);
}

bool
transaction_lists_partitions(const struct transaction_record *t)
{
	for (unsigned i = 0; i < t->targets; i++)
		if (t->target[i] % (1u << TARGET_NUMBER_BITS) <= UINT16_MAX)
			return true;
	return false;
}

void
transaction_add_target(
    struct transaction_record *t, uint64_t target, size_t len_max)
{
	const unsigned i = search_target(t, target);

	if (transaction_has_target(t, target))
		return;
	if (t->targets == TRANSACTION_TARGETS_MAX ||
	    HEAD_MAX + (t->targets + 1) * TARGET_TEXT_MAX > len_max) {
		t->lists_targets = false;
		t->targets = 0;
		return;
	}
	memmove(t->target + i + 1, t->target + i,
	    (t->targets - i) * sizeof(target));
	t->target[i] = target;
	t->targets++;
}

void
transaction_begin(struct transaction_record *t)
{
	if (t->state == TRANSACTION_OPEN)
		return;
	t->state = TRANSACTION_OPEN;
	t->number = t->rev;
	t->groups.count = t->targets = 0;
	t->lists_targets = true;
}

void
transaction_fence(struct transaction_record *t)
{
	t->state = TRANSACTION_ABORTED;
	t->old_producer = -1;
	/* No producer may learn the last epoch, which cannot be raised. */
	t->old_epoch = t->epoch < INT16_MAX - 1 ? t->epoch : -1;
	if (t->epoch < INT16_MAX)
		t->epoch++;
}

bool
transaction_has_timed_out(
    const struct transaction_record *t, int64_t producer, int16_t epoch)
{
	return t->state == TRANSACTION_ABORTED && t->old_producer < 0 &&
	       producer == t->producer && epoch >= 0 && epoch == t->old_epoch;
}

static void
put_record(struct mp_buf *b, struct mp_span id,
    const struct transaction_record *t, int64_t time)
{
	const bool lists = t->state == TRANSACTION_OPEN && t->lists_targets;
	char text[TEXT_MAX];
	size_t len = (size_t)snprintf(text, sizeof(text),
	    "%" PRId64 " %d %" PRId64 " %d %" PRId32 " %lld %s %" PRIu64,
	    t->producer, t->epoch, t->old_producer, t->old_epoch, t->timeout_ms,
	    (long long)time, state_names[t->state], t->number);

	for (unsigned i = 0; i < t->groups.count; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    " %" PRIu32, t->groups.group[i]);
	if (lists)
		len += (size_t)snprintf(text + len, sizeof(text) - len, " +");
	for (unsigned i = 0; lists && i < t->targets; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    "%s%" PRIx64, i > 0 ? "," : "", t->target[i]);
	own_keys_put(b, record_key(id), text, len);
}

static void
put_notes(struct mp_buf *b, struct mp_span id,
    const struct transaction_record *t, bool commits)
{
	const struct own_key note = own_key_add(own_key(outcomes[commits]), id);

	for (unsigned i = 0; i < t->groups.count; i++)
		own_keys_put(b,
		    transaction_note_key(t->groups.group[i], t->number),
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

	own_keys_begin(b, 1 + (is_open ? 0 : from->groups.count));
	own_keys_if(b, record_key(id), from->rev);
	for (unsigned i = 0; !is_open && i < from->groups.count; i++)
		own_keys_if(b,
		    transaction_note_key(from->groups.group[i], from->number),
		    0);
	own_keys_then(b, 1 + (ends ? from->groups.count : 0));
	if (to == NULL)
		own_keys_delete(b, record_key(id));
	else
		put_record(b, id, to,
		    is_open && !ends ? from->time : (int64_t)(now_ms / 1000));
	if (ends)
		put_notes(b, id, from,
		    to != NULL && to->state == TRANSACTION_COMMITTED);
}

/* ---- notes --------------------------------------------------------------- */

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

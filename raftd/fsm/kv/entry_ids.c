/*
 * entry_ids.c - the IDs of the entries of topics.
 */
#include "raftd/fsm/kv/entry_ids.h"

#include <assert.h>
#include <string.h>

#include "raftd/fsm/kv/store/range.h"

#define REV_DIGITS 16
#define POSITION_DIGITS 4
static_assert(
    KV_ENTRY_ID_LEN == REV_DIGITS + 1 + POSITION_DIGITS, "form of an ID");

/*
 * Maximum number of keys that an append examines to find the last entry.  Other
 * keys can sort after the entries, for example those of the topic TOPIC/2026.
 */
#define SEARCH_KEYS_MAX 256

#define US_A_MS 1000
/* Margin for the replicated time, which does not advance during outages. */
#define TIME_LAG_MS (UINT64_C(365) * 24 * 3600 * 1000)
/* Leave half of all revisions unused even if the clock is wrong. */
#define TIME_MAX_MS (FSM_NUMBER_MAX / 2 / US_A_MS)

/* The topics of a job queue, see raftctl/lib/wire/job_keys.h. */
#define JOBS "jobs/"
#define JOBS_OPEN "/open"
#define JOBS_FAILED "/failed"

/* Write a number with leading zeros, so that keys are sorted by number. */
static uint8_t *
write_digits(uint8_t *p, unsigned width, uint64_t n)
{
	for (unsigned i = width; i > 0; i--, n /= 10)
		p[i - 1] = (uint8_t)('0' + n % 10);
	return p + width;
}

struct mp_span
entry_key(struct mp_span topic, uint64_t rev, uint32_t position,
    uint8_t key[WIRE_KEY_LEN_MAX])
{
	uint8_t *p = key + topic.len;

	assert(topic.len <= KV_TOPIC_LEN_MAX);
	memcpy(key, topic.p, topic.len);
	*p++ = '/';
	p = write_digits(p, REV_DIGITS, rev);
	*p++ = '-';
	p = write_digits(p, POSITION_DIGITS, position);
	return mp_span(key, (size_t)(p - key));
}

/* Return the revision in an ID, or 0 if the text is not an ID. */
static uint64_t
read_id(struct mp_span text)
{
	uint64_t rev = 0;

	if (text.len != KV_ENTRY_ID_LEN || text.p[REV_DIGITS] != '-')
		return 0;
	for (size_t i = 0; i < text.len; i++) {
		if (i != REV_DIGITS && (text.p[i] < '0' || text.p[i] > '9'))
			return 0;
		if (i < REV_DIGITS)
			rev = rev * 10 + (uint64_t)(text.p[i] - '0');
	}
	return rev;
}

/* Return the revision in the key of an entry, or 0 for any other key. */
static uint64_t
read_key(struct mp_span key)
{
	if (key.len <= KV_ENTRY_ID_LEN ||
	    key.p[key.len - KV_ENTRY_ID_LEN - 1] != '/')
		return 0;
	return read_id(
	    mp_span(key.p + key.len - KV_ENTRY_ID_LEN, KV_ENTRY_ID_LEN));
}

/*
 * Return the highest revision to which an ID can raise the store.  A restored
 * cluster begins at the time in microseconds, so far higher IDs are not real.
 * A jump to such an ID would make revisions fall at the next restore.  The
 * limit grows faster than revisions, so another cluster accepts all later IDs.
 */
static uint64_t
get_jump_max(const struct fsm *f)
{
	uint64_t ms = f->time < TIME_MAX_MS ? f->time : TIME_MAX_MS;

	return (ms + TIME_LAG_MS) * US_A_MS;
}

uint64_t
entry_rev_for_put(const struct fsm *f, struct mp_span key, struct mp_span value)
{
	uint64_t rev = read_key(key);

	/* The position of a reader is an ID under the key TOPIC@NAME. */
	if (rev == 0 && value.len == KV_ENTRY_ID_LEN &&
	    memchr(key.p, '@', key.len) != NULL)
		rev = read_id(value);
	if (f->rules.level < FSM_LEVEL_BOUNDS || rev <= f->rev ||
	    rev > get_jump_max(f))
		return f->rev + 1;
	return rev;
}

/* ---- appends ----------------------------------------------------------- */

/*
 * Return the revision of the last entry of a topic if it is at least `from`,
 * otherwise 0.  Set *is_cut if the search ended at SEARCH_KEYS_MAX.
 */
static uint64_t
find_last(
    const struct fsm *f, struct mp_span topic, uint64_t from, bool *is_cut)
{
	uint8_t low[WIRE_KEY_LEN_MAX], high[WIRE_KEY_LEN_MAX];
	struct range g = {.low = entry_key(topic, from, 0, low),
	    .high = mp_span(high, topic.len + 2),
	    .bounded = true};
	const struct record *r;
	struct range_walk w;
	uint64_t rev = 0;

	memcpy(high, low, topic.len + 1);
	high[topic.len + 1] = '9' + 1;
	w = range_walk(f, &g, true, RANGE_NOW);
	w.scans = SEARCH_KEYS_MAX;
	while (rev == 0 && (r = range_next(&w)) != NULL)
		if (record_key_len(r) == g.low.len)
			rev = read_key(mp_span(record_key(r), g.low.len));
	*is_cut |= rev == 0 && w.scans == 0;
	return rev;
}

/*
 * If the topic contains the open jobs of a queue, call find_last() for the
 * failed jobs of this queue, because these jobs keep their IDs.
 */
static uint64_t
find_last_failed_job(const struct fsm *f, struct mp_span topic, uint64_t from)
{
	uint8_t failed[KV_TOPIC_LEN_MAX];
	bool is_cut = false;
	size_t len;

	if (topic.len < strlen(JOBS JOBS_OPEN))
		return 0;
	len = topic.len - strlen(JOBS_OPEN);
	if (!mp_span_eq(mp_span(topic.p, strlen(JOBS)), JOBS) ||
	    !mp_span_eq(mp_span(topic.p + len, strlen(JOBS_OPEN)), JOBS_OPEN) ||
	    len + strlen(JOBS_FAILED) > sizeof(failed))
		return 0;
	memcpy(failed, topic.p, len);
	memcpy(failed + len, JOBS_FAILED, strlen(JOBS_FAILED));
	return find_last(
	    f, mp_span(failed, len + strlen(JOBS_FAILED)), from, &is_cut);
}

/* Return true if a key lies among the keys of an append at this revision. */
static bool
is_taken(const struct fsm *f, struct mp_span topic, uint64_t rev)
{
	uint8_t low[WIRE_KEY_LEN_MAX], high[WIRE_KEY_LEN_MAX];
	const struct range g = {.low = entry_key(topic, rev, 0, low),
	    .high = entry_key(topic, rev, KV_APPEND_VALUES_MAX, high),
	    .bounded = true};

	return range_count(f, &g) > 0;
}

/*
 * Entries can be ahead of the revision for two reasons: they were stored below
 * FSM_LEVEL_BOUNDS, or they exceeded get_jump_max().
 */
enum wire_status
entry_rev_for_append(const struct fsm *f, struct mp_span topic, uint64_t *rev,
    struct wire_error *err)
{
	uint64_t next = f->rev + 1, last, failed;
	bool is_cut = false;

	if (f->rules.level < FSM_LEVEL_BOUNDS) {
		*rev = next;
		return WIRE_OK;
	}
	last = find_last(f, topic, next, &is_cut);
	failed = find_last_failed_job(f, topic, next);
	if (failed > last)
		last = failed;
	if (last > get_jump_max(f))
		return kvargs_fail(err, WIRE_DATA,
		    "cannot append after the ID %llu: the limit is %llu; "
		    "delete the entries with higher IDs",
		    (unsigned long long)last,
		    (unsigned long long)get_jump_max(f));
	if (last != 0)
		next = last + 1;
	if (is_cut && is_taken(f, topic, next))
		return kvargs_fail(err, WIRE_DATA,
		    "the topic already has an entry with the ID %llu: import "
		    "the topic again",
		    (unsigned long long)next);
	*rev = next;
	return WIRE_OK;
}

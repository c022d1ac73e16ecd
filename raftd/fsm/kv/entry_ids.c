/*
 * entry_ids.c - the IDs of the entries of topics.
 *
 * The lead of a topic grows in two cases:
 *
 * - A put stores a key that consists of the topic, "/" and an ID.  All keys of
 *   a job, and from level 17 on its kept result, count for the topic
 *   jobs/QUEUE/open.  Once the group has 10000 leads, a put creates further
 *   ones only for queues.  `raftsnap import` creates none.
 * - An append finds a higher ID.  It examines the last 256 keys that begin with
 *   the topic, "/" and a digit, and the first 256 positions of readers: keys
 *   that begin with the topic and "@", with an ID as their value.  It ignores a
 *   position that, read as microseconds since 1970, is over a year ahead of the
 *   replicated time.
 *
 * An entry that is deleted before either case applies has no effect on later
 * IDs.
 */
#include "raftd/fsm/kv/entry_ids.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/records/job_keys.h"
#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/wire/feature_level.h"
#include "raftd/fsm/kv/store/range.h"

#define REV_DIGITS 16
#define POSITION_DIGITS 4
static_assert(
    KV_ENTRY_ID_LEN == REV_DIGITS + 1 + POSITION_DIGITS, "form of an ID");

#define LEADS_LEN (sizeof(REGISTRY_LEADS) - 1)
static_assert(LEADS_LEN + KV_TOPIC_LEN_MAX <= WIRE_KEY_LEN_MAX,
    "each topic can have a lead");

/* Highest ID that an append can follow.  It leaves room for 10^15 appends. */
#define FOLLOWED_MAX UINT64_C(8000000000000000)
static_assert(FOLLOWED_MAX < FSM_NUMBER_MAX, "JSON can represent the numbers");

/*
 * Number of leads from which a put creates no more, except for a queue.  Keys
 * that only resemble entries would otherwise fill the store with leads.
 */
#define PUT_LEADS_MAX 10000

/*
 * Maximum number of keys that an append examines to find the last entry.  Other
 * keys can sort after the entries, for example those of the topic TOPIC/2026.
 * The same limit applies to the positions of readers.
 */
#define SEARCH_KEYS_MAX 256

#define US_A_MS 1000
/* Margin for the replicated time, which does not advance during outages. */
#define TIME_LAG_MS (UINT64_C(365) * 24 * 3600 * 1000)
/* Leave half of all revisions unused even if the clock is wrong. */
#define TIME_MAX_MS (FSM_NUMBER_MAX / 2 / US_A_MS)

/* The topics of a job queue, see raftctl/lib/records/job_keys.h. */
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
entry_key(struct mp_span topic, uint64_t number, uint32_t position,
    uint8_t key[WIRE_KEY_LEN_MAX])
{
	uint8_t *p = key + topic.len;

	assert(topic.len <= KV_TOPIC_LEN_MAX);
	memcpy(key, topic.p, topic.len);
	*p++ = '/';
	p = write_digits(p, REV_DIGITS, number);
	*p++ = '-';
	p = write_digits(p, POSITION_DIGITS, position);
	return mp_span(key, (size_t)(p - key));
}

/* Return the number that these digits form, or 0 if one is not a digit. */
static uint64_t
read_digits(const uint8_t *p, unsigned width)
{
	uint64_t n = 0;

	for (unsigned i = 0; i < width; i++) {
		if (p[i] < '0' || p[i] > '9')
			return 0;
		n = n * 10 + (uint64_t)(p[i] - '0');
	}
	return n;
}

/* Return the number in an ID, or 0 if the text is not an ID. */
static uint64_t
read_id(struct mp_span text)
{
	if (text.len != KV_ENTRY_ID_LEN || text.p[REV_DIGITS] != '-')
		return 0;
	for (size_t i = REV_DIGITS + 1; i < text.len; i++)
		if (text.p[i] < '0' || text.p[i] > '9')
			return 0;
	return read_digits(text.p, REV_DIGITS);
}

/* Return the number in the key of an entry, or 0 for any other key. */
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
 * Return the highest ID to which the revision can jump, and the highest that
 * counts as the position of a reader.  Earlier releases restore a cluster at
 * the time in microseconds, so far higher IDs are not real.  The limit grows
 * faster than revisions, so another cluster accepts all later IDs.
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
	uint64_t rev;

	if (!f->old.puts_move_revision)
		return f->rev + 1;
	rev = read_key(key);
	/* The position of a reader is an ID under the key TOPIC@NAME. */
	if (rev == 0 && value.len == KV_ENTRY_ID_LEN &&
	    memchr(key.p, '@', key.len) != NULL)
		rev = read_id(value);
	return rev > f->rev && rev <= get_jump_max(f) ? rev : f->rev + 1;
}

/* ---- leads ------------------------------------------------------------- */

static const struct record *
find_lead(const struct fsm *f, struct mp_span topic,
    uint8_t key[WIRE_KEY_LEN_MAX], struct tree_path *path)
{
	assert(topic.len <= KV_TOPIC_LEN_MAX);
	memcpy(key, REGISTRY_LEADS, LEADS_LEN);
	memcpy(key + LEADS_LEN, topic.p, topic.len);
	return kvstore_find(f, mp_span(key, LEADS_LEN + topic.len), path);
}

static uint64_t
read_lead(const struct record *r)
{
	return r != NULL && record_value_len(r) == REV_DIGITS
		   ? read_digits(record_value(r), REV_DIGITS)
		   : 0;
}

/* Make the lead of a topic large enough for a number of the last revision. */
static int
raise_lead(struct fsm *f, struct mp_span topic, uint64_t number)
{
	uint8_t key[WIRE_KEY_LEN_MAX], value[REV_DIGITS];
	struct tree_path path;

	if (number <= f->rev + read_lead(find_lead(f, topic, key, &path)))
		return 0;
	/* If the same command has deleted the lead, leave it to an append. */
	if (path.found &&
	    record_mod_rev(tree_record(&f->tree, &path)) == f->rev)
		return 0;
	(void)write_digits(value, REV_DIGITS, number - f->rev);
	return kvstore_put(f, f->rev, &path,
	    mp_span(key, LEADS_LEN + topic.len), mp_span(value, REV_DIGITS),
	    false, NULL);
}

static bool
has_room_for_lead(const struct fsm *f, struct mp_span topic)
{
	uint8_t key[WIRE_KEY_LEN_MAX], high[] = REGISTRY_LEADS;
	const struct range g = {.low = mp_span(REGISTRY_LEADS, LEADS_LEN),
	    .high = mp_span(high, LEADS_LEN),
	    .bounded = true};
	struct tree_path path;

	high[LEADS_LEN - 1]++;
	return find_lead(f, topic, key, &path) != NULL ||
	       range_count(f, &g) < PUT_LEADS_MAX;
}

/* Raise the lead for an entry.  All keys of a job count for the open jobs. */
static int
follow_entry(struct fsm *f, struct mp_span key)
{
	char text[JOB_KEY_MAX];
	struct job_name name;
	enum job_part part;
	struct mp_span topic;
	const bool is_job = (job_key_read(key, &name, &part) ||
				(f->rules.level >= FSM_LEVEL_RESULTS &&
				    job_key_read_result(key, &name))) &&
			    name.id.len == KV_ENTRY_ID_LEN;

	if (is_job)
		key = job_key_write(name, JOB_PART_OPEN, text);
	topic = mp_span(key.p, key.len - KV_ENTRY_ID_LEN - 1);
	return is_job || has_room_for_lead(f, topic)
		   ? raise_lead(f, topic, read_key(key))
		   : 0;
}

static bool
is_ahead(const struct fsm *f, const struct record *r)
{
	const uint64_t number =
	    record_is_live(r) ? read_key(record_key_span(r)) : 0;

	return number > f->rev && number <= FOLLOWED_MAX &&
	       !registry_is_ours(record_key_span(r));
}

/* Sort the keys of entries by their numbers, the highest first. */
static int
compare_keys(const void *a, const void *b)
{
	const struct mp_span *x = a, *y = b;
	const uint64_t m = read_key(*x), n = read_key(*y);

	return m != n ? (m < n) - (m > n) : mp_span_compare(*x, *y);
}

int
entry_raise_leads(struct fsm *f, size_t first_change)
{
	const size_t end = f->history.changes.count;
	struct mp_span *keys;
	size_t i = first_change, count = 0;
	int error = 0;

	if (f->old.no_leads)
		return 0;
	while (i < end && !is_ahead(f, kvstore_change(f, i)))
		i++;
	if (i == end)
		return 0;
	keys = malloc((end - i) * sizeof(*keys));
	if (keys == NULL)
		error = -ENOMEM;
	for (; error == 0 && i < end; i++)
		if (is_ahead(f, kvstore_change(f, i)))
			keys[count++] = record_key_span(kvstore_change(f, i));
	/* In this order, the revision changes each lead only once. */
	if (error == 0)
		qsort(keys, count, sizeof(*keys), compare_keys);
	for (i = 0; error == 0 && i < count; i++)
		error = follow_entry(f, keys[i]);
	free(keys);
	f->broken |= error < 0;
	return error;
}

/* ---- appends ----------------------------------------------------------- */

/*
 * Return the number of the last entry of a topic if it is at least `from`,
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

/* Return true if a key lies among the keys of an append with this number. */
static bool
is_taken(const struct fsm *f, struct mp_span topic, uint64_t number)
{
	uint8_t low[WIRE_KEY_LEN_MAX], high[WIRE_KEY_LEN_MAX];
	const struct range g = {.low = entry_key(topic, number, 0, low),
	    .high = entry_key(topic, number, KV_APPEND_VALUES_MAX, high),
	    .bounded = true};

	return range_count(f, &g) > 0;
}

/*
 * Return the highest position of a reader, which is an ID under the key
 * TOPIC@NAME.  An import can bring it without any entry.  Ignore IDs that are
 * not real, so that a reader cannot stop the appends.
 */
static uint64_t
find_last_position(const struct fsm *f, struct mp_span topic)
{
	uint8_t low[WIRE_KEY_LEN_MAX], high[WIRE_KEY_LEN_MAX];
	const struct range g = {.low = mp_span(low, topic.len + 1),
	    .high = mp_span(high, topic.len + 1),
	    .bounded = true};
	const struct record *r;
	struct range_walk w;
	uint64_t last = 0;

	memcpy(low, topic.p, topic.len);
	memcpy(high, topic.p, topic.len);
	low[topic.len] = '@';
	high[topic.len] = '@' + 1;
	w = range_walk(f, &g, false, RANGE_NOW);
	w.scans = SEARCH_KEYS_MAX;
	while ((r = range_next(&w)) != NULL) {
		const uint64_t number = read_id(record_value_span(r));

		if (number > last && number <= get_jump_max(f))
			last = number;
	}
	return last;
}

/* Return the lowest number that the lead and the readers of a topic allow. */
static uint64_t
get_lowest_number(const struct fsm *f, struct mp_span topic)
{
	const uint64_t position = find_last_position(f, topic);
	uint8_t key[WIRE_KEY_LEN_MAX];
	struct tree_path path;
	const uint64_t last =
	    f->rev + read_lead(find_lead(f, topic, key, &path));

	return (position > last ? position : last) + 1;
}

/*
 * Entries can be ahead of the next number if they were stored under old rules
 * or by `raftsnap import`, or if their IDs exceed the limit.
 */
enum wire_status
entry_plan_append(const struct fsm *f, struct mp_span topic,
    struct entry_append *out, struct wire_error *err)
{
	const bool has_leads = !f->old.no_leads;
	const uint64_t limit = has_leads ? FOLLOWED_MAX : get_jump_max(f);
	uint64_t next = f->rev + 1, last, failed;
	bool is_cut = false;

	if (f->old.appends_overwrite) {
		*out = (struct entry_append){next, next};
		return WIRE_OK;
	}
	if (has_leads)
		next = get_lowest_number(f, topic);
	if (next > FSM_NUMBER_MAX && next > f->rev + 1)
		return kvargs_fail(
		    err, WIRE_DATA, "the topic has used up its IDs");
	last = find_last(f, topic, next, &is_cut);
	failed = find_last_failed_job(f, topic, next);
	if (failed > last)
		last = failed;
	if (last > limit)
		return kvargs_fail(err, WIRE_DATA,
		    "cannot append after the ID %llu: the limit is %llu; "
		    "delete the entries with higher IDs",
		    (unsigned long long)last, (unsigned long long)limit);
	if (last != 0)
		next = last + 1;
	if (is_cut && is_taken(f, topic, next))
		return kvargs_fail(err, WIRE_DATA,
		    "the topic already has an entry with the ID %llu: import "
		    "the topic again",
		    (unsigned long long)next);
	*out = (struct entry_append){has_leads ? f->rev + 1 : next, next};
	return WIRE_OK;
}

int
entry_end_append(struct fsm *f, struct mp_span topic, struct entry_append a)
{
	if (a.number == a.rev || raise_lead(f, topic, a.number) == 0)
		return 0;
	f->broken = true;
	return -ENOMEM;
}

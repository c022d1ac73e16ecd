/*
 * topic_settings.c - change and query the settings of a topic.
 *
 * `given` also has the field `former.message.bytes` if the size limit was
 * lowered: the highest limit that the topic has had.  The defaults of the
 * cluster are stored like a topic without partitions.
 */
#include "raftctl/lib/kafka/topic_settings.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NUMBER_MAX 24 /* length of a number or a policy, with its NUL */
#define FACTOR "replication.factor"
#define REASSIGNED "reassigned"
#define INHERITED "inherited"
#define FOLLOWS "follows"
#define HELD "held"
#define FORMER_LEN "former.message.bytes"
#define TIME_LIMIT(kind) "message.timestamp." kind ".max.ms"

static const char unknown[] =
    "unknown topic setting: raftkit-kafka(7) lists the settings";
static const char too_long[] = "the settings of the topic are too long";

static bool
is_named(const struct known_setting *k, const char *name)
{
	return strcmp(k->name, name) == 0;
}

static struct mp_span
span_of_text(const char *s)
{
	return mp_span(s, strlen(s));
}

/* ---- the member `given` -------------------------------------------------- */

/* Return the value of a setting in `given`.  Its pointer is NULL if absent. */
static struct mp_span
find_given(const struct topic_settings *s, const char *name)
{
	const size_t len = strlen(name);
	const char *at = s->given, *end;

	for (; at != NULL && (end = strchr(at, ';')) != NULL; at = end + 1)
		if (strncmp(at, name, len) == 0 && at[len] == ':')
			return mp_span(
			    at + len + 1, (size_t)(end - at) - len - 1);
	return mp_span(NULL, 0);
}

static uint64_t
given_limit(const struct topic_settings *s, const char *name)
{
	const struct mp_span value = find_given(s, name);

	return value.p == NULL
		   ? INT64_MAX
		   : (uint64_t)strtoll((const char *)value.p, NULL, 10);
}

/* Return the name of field `i` in `given`, or NULL after the last one. */
static const char *
given_name(size_t i)
{
	static const char *const field[] = {
	    FACTOR, INHERITED, FORMER_LEN, FOLLOWS, HELD, REASSIGNED};
	const size_t count = sizeof(field) / sizeof(field[0]);

	return i < count ? field[i] : known_settings[i - count].name;
}

/*
 * Replace the value of a field, or remove it if `value` is NULL.  Keep the
 * order of the table, so that equal settings have equal texts.
 */
static bool
replace_given(struct settings_draft *d, const char *name, const char *value)
{
	char text[TOPIC_GIVEN_MAX] = "";
	struct mp_span one;
	const char *at;
	size_t len = 0;

	for (size_t i = 0; (at = given_name(i)) != NULL && len < sizeof(text);
	     i++) {
		one = strcmp(at, name) != 0 ? find_given(&d->settings, at)
		      : value != NULL	    ? span_of_text(value)
					    : mp_span(NULL, 0);
		if (one.p != NULL)
			len += (size_t)snprintf(text + len, sizeof(text) - len,
			    "%s:%.*s;", at, (int)one.len, (const char *)one.p);
	}
	if (len < sizeof(text))
		memcpy(d->text, text, len + 1);
	return len < sizeof(text);
}

static bool
has_element(struct mp_span list, struct mp_span element)
{
	while (list.len > 0)
		if (mp_span_compare(known_setting_take(&list), element) == 0)
			return true;
	return false;
}

static bool
is_listed(const struct topic_settings *s, const char *field, const char *name)
{
	return has_element(find_given(s, field), span_of_text(name));
}

bool
settings_is_inherited(
    const struct topic_settings *s, const struct known_setting *k)
{
	return is_listed(s, INHERITED, k->name);
}

/* Add a setting to the list in a field, or remove it from that list. */
static bool
mark_in_list(struct settings_draft *d, const char *field,
    const struct known_setting *k, bool is_marked)
{
	char list[TOPIC_GIVEN_MAX]; /* has room for all names */
	size_t len = 0;

	for (const struct known_setting *at = known_settings; at->name != NULL;
	     at++)
		if (at == k ? is_marked
			    : is_listed(&d->settings, field, at->name))
			len += (size_t)snprintf(list + len, sizeof(list) - len,
			    "%s%s", len > 0 ? "," : "", at->name);
	return replace_given(d, field, len > 0 ? list : NULL);
}

/* Remove a setting from the lists of values that depend on a default. */
static void
clear_marks(struct settings_draft *d, const struct known_setting *k)
{
	(void)mark_in_list(d, INHERITED, k, false);
	(void)mark_in_list(d, HELD, k, false);
}

/*
 * Return true if a setting without a value of its own may take any default.
 * max.message.bytes has no number in which a chosen value could hide.
 */
static bool
may_follow(const struct topic_settings *s, const struct known_setting *k)
{
	return k->usual == NULL || s->follows_all ||
	       is_listed(s, FOLLOWS, k->name);
}

/* ---- the numbers --------------------------------------------------------- */

/* Convert a limit.  No limit is negative for Kafka, but 0 for raftd. */
static uint64_t
limit_of(int64_t n)
{
	return n < 0 ? 0 : n == 0 ? 1 : (uint64_t)n;
}

/* Store a valid value in its number, if the setting has one. */
static void
set_number(
    struct topic_settings *s, const struct known_setting *k, const char *value)
{
	const int64_t n = strtoll(value, NULL, 10);

	if (is_named(k, "cleanup.policy"))
		s->cleanup = strstr(value, "compact") == NULL  ? CLEANUP_DELETE
			     : strstr(value, "delete") == NULL ? CLEANUP_COMPACT
							       : CLEANUP_BOTH;
	else if (is_named(k, "retention.ms"))
		s->retention_ms = limit_of(n);
	else if (is_named(k, "retention.bytes"))
		s->retention_bytes = limit_of(n);
	else if (is_named(k, "delete.retention.ms"))
		s->tombstone_ms = (uint64_t)n;
	else if (is_named(k, "min.compaction.lag.ms"))
		s->lag_ms = (uint64_t)n;
}

/* Write the number of a setting.  Return false if the setting has none. */
static bool
print_number(const struct topic_settings *s, const struct known_setting *k,
    char out[NUMBER_MAX])
{
	static const char *const policy[] = {
	    "delete", "compact", "compact,delete"};
	int64_t n;

	if (is_named(k, "cleanup.policy"))
		return snprintf(out, NUMBER_MAX, "%s", policy[s->cleanup]) > 0;
	if (is_named(k, "retention.ms"))
		n = s->retention_ms == 0 ? -1 : (int64_t)s->retention_ms;
	else if (is_named(k, "retention.bytes"))
		n = s->retention_bytes == 0 ? -1 : (int64_t)s->retention_bytes;
	else if (is_named(k, "delete.retention.ms"))
		n = (int64_t)s->tombstone_ms;
	else if (is_named(k, "min.compaction.lag.ms"))
		n = (int64_t)s->lag_ms;
	else
		return false;
	return snprintf(out, NUMBER_MAX, "%" PRId64, n) > 0;
}

/* ---- the empty cleanup policy -------------------------------------------- */

static bool
is_retention(const struct known_setting *k)
{
	return strncmp(k->name, "retention.", strlen("retention.")) == 0;
}

static bool
has_empty_policy(const struct topic_settings *s)
{
	const struct mp_span policy = find_given(s, "cleanup.policy");

	return policy.p != NULL && policy.len == 0;
}

/* Return true if the number of this setting must be "no limit". */
static bool
is_suspended(const struct topic_settings *s, const struct known_setting *k)
{
	return is_retention(k) && has_empty_policy(s);
}

/*
 * Before the policy becomes empty, move the limits of retention from their
 * numbers to `given`.  Before it gets another value, restore the numbers.
 * Return false if `given` is full.
 */
static bool
prepare_policy(struct settings_draft *d, bool is_empty)
{
	char value[TOPIC_GIVEN_MAX];

	if (is_empty == has_empty_policy(&d->settings))
		return true;
	for (const struct known_setting *k = known_settings; k->name != NULL;
	     k++) {
		if (!is_retention(k))
			continue;
		if (settings_describe(&d->settings, k, value) &&
		    !replace_given(d, k->name, value))
			return false;
		set_number(&d->settings, k, is_empty ? "-1" : value);
	}
	return true;
}

/* ---- queries ------------------------------------------------------------- */

bool
settings_describe(const struct topic_settings *s, const struct known_setting *k,
    char value[TOPIC_GIVEN_MAX])
{
	const struct mp_span given = find_given(s, k->name);

	if (given.p != NULL) {
		(void)snprintf(value, TOPIC_GIVEN_MAX, "%.*s", (int)given.len,
		    (const char *)given.p);
		return true;
	}
	if (!is_suspended(s, k) && print_number(s, k, value))
		return strcmp(value, k->usual) != 0;
	(void)snprintf(
	    value, TOPIC_GIVEN_MAX, "%s", k->usual != NULL ? k->usual : "");
	return false;
}

bool
settings_has_append_time(const struct topic_settings *s)
{
	return mp_span_eq(
	    find_given(s, "message.timestamp.type"), "LogAppendTime");
}

uint64_t
settings_batch_len_max(const struct topic_settings *s)
{
	return given_limit(s, "max.message.bytes");
}

uint64_t
settings_stored_len_max(const struct topic_settings *s)
{
	uint64_t now = settings_batch_len_max(s);
	const uint64_t former = given_limit(s, FORMER_LEN);

	if (now == INT64_MAX || now < SETTINGS_BATCH_LEN_USUAL)
		now = SETTINGS_BATCH_LEN_USUAL;
	return former != INT64_MAX && former > now ? former : now;
}

/* The older setting for both directions counts if the newer has no limit. */
static uint64_t
get_time_limit(const struct topic_settings *s, const char *name)
{
	const uint64_t ms = given_limit(s, name);

	return ms < INT64_MAX ? ms : given_limit(s, TIME_LIMIT("difference"));
}

uint64_t
settings_past_ms_max(const struct topic_settings *s)
{
	return get_time_limit(s, TIME_LIMIT("before"));
}

uint64_t
settings_future_ms_max(const struct topic_settings *s)
{
	return get_time_limit(s, TIME_LIMIT("after"));
}

unsigned
settings_copies_min(const struct topic_settings *s)
{
	const uint64_t insync = given_limit(s, "min.insync.replicas");
	const unsigned factor = settings_factor(s);
	/* the smallest group with this majority */
	const unsigned copies =
	    insync > 0 && insync <= INT16_MAX ? 2 * ((unsigned)insync - 1) : 0;

	return copies > factor ? copies : factor;
}

unsigned
settings_factor(const struct topic_settings *s)
{
	const uint64_t factor = given_limit(s, FACTOR);

	return factor <= INT16_MAX ? (unsigned)factor : 0;
}

bool
settings_is_reassigned(const struct topic_settings *s, uint32_t digest)
{
	return given_limit(s, REASSIGNED) == digest;
}

bool
settings_show_kafka(const struct partition_record *r)
{
	return r->groups > 1 || r->settings.follows_all ||
	       settings_factor(&r->settings) != 0;
}

static bool
may_omit_age(const struct topic_settings *s)
{
	return s->retention_ms == 0 && !s->follows_all &&
	       settings_factor(s) == 0 &&
	       find_given(s, "retention.ms").p == NULL;
}

bool
settings_omit_age(const struct topic_settings *s)
{
	return may_omit_age(s) && s->cleanup != CLEANUP_COMPACT &&
	       !has_empty_policy(s);
}

bool
settings_equal(const struct topic_settings *a, const struct topic_settings *b)
{
	return a->retention_ms == b->retention_ms &&
	       a->retention_bytes == b->retention_bytes &&
	       a->cleanup == b->cleanup && a->tombstone_ms == b->tombstone_ms &&
	       a->lag_ms == b->lag_ms && a->follows_all == b->follows_all &&
	       strcmp(a->given != NULL ? a->given : "",
		   b->given != NULL ? b->given : "") == 0;
}

void
settings_put_options(struct mp_buf *b, const struct topic_settings *s,
    uint64_t version, uint64_t id)
{
	settings_put_change(b, s, version, id, true);
}

void
settings_put_change(struct mp_buf *b, const struct topic_settings *s,
    uint64_t version, uint64_t id, bool has_age)
{
	const uint64_t lag_max_ms = given_limit(s, "max.compaction.lag.ms");
	const bool has_lag_max = version != 0 && lag_max_ms < INT64_MAX &&
				 s->cleanup != CLEANUP_DELETE;
	const bool deletes = s->cleanup != CLEANUP_COMPACT;

	has_age |= !settings_omit_age(s);
	mp_put_map(
	    b, (version != 0 ? 5u : 1u) + has_age + (id != 0) + has_lag_max);
	if (id != 0)
		mp_put_kv_u64(b, "topic_id", id);
	if (has_age)
		mp_put_kv_u64(b, "retention_ms", deletes ? s->retention_ms : 0);
	mp_put_kv_u64(b, "retention_bytes", deletes ? s->retention_bytes : 0);
	if (version == 0)
		return;
	mp_put_kv_u64(b, "version", version);
	mp_put_kv_u64(b, "cleanup", s->cleanup);
	mp_put_kv_u64(b, "lag_ms", s->lag_ms);
	mp_put_kv_u64(b, "tombstone_ms", s->tombstone_ms);
	if (has_lag_max)
		mp_put_kv_u64(b, "lag_max_ms", lag_max_ms);
}

/* ---- changes ------------------------------------------------------------- */

void
settings_begin(struct settings_draft *d, const struct topic_settings *from)
{
	const struct topic_settings usual = TOPIC_SETTINGS_DEFAULT;

	d->settings = from != NULL ? *from : usual;
	(void)snprintf(d->text, sizeof(d->text), "%s",
	    d->settings.given != NULL ? d->settings.given : "");
	d->settings.given = d->text;
}

void
settings_begin_new(struct settings_draft *d, unsigned factor)
{
	settings_begin(d, NULL);
	(void)settings_set_factor(d, factor);
	d->settings.follows_all = true;
}

void
settings_begin_stream(
    struct settings_draft *d, uint64_t retention_ms, uint64_t retention_bytes)
{
	settings_begin(d, NULL);
	d->settings.retention_bytes = retention_bytes;
	settings_set_age(d, retention_ms);
}

void
settings_set_age(struct settings_draft *d, uint64_t retention_ms)
{
	const struct topic_settings usual = TOPIC_SETTINGS_DEFAULT;
	char number[NUMBER_MAX];

	(void)snprintf(number, sizeof(number), "%" PRIu64, retention_ms);
	/* Without a text, seven days would not count as a chosen value. */
	if (retention_ms == usual.retention_ms)
		(void)replace_given(d, "retention.ms", number);
	d->settings.retention_ms = retention_ms;
}

const char *
settings_set_factor(struct settings_draft *d, unsigned factor)
{
	char number[NUMBER_MAX];

	(void)snprintf(number, sizeof(number), "%u", factor);
	return replace_given(d, FACTOR, factor != 0 ? number : NULL) ? NULL
								     : too_long;
}

const char *
settings_reassign(struct settings_draft *d, unsigned factor, uint32_t digest)
{
	char number[NUMBER_MAX];

	(void)snprintf(number, sizeof(number), "%" PRIu32, digest);
	return replace_given(d, REASSIGNED, number)
		   ? settings_set_factor(d, factor)
		   : too_long;
}

static const char *
set_value(struct settings_cluster c, struct settings_draft *d,
    const struct known_setting *k, const char *value)
{
	char number[NUMBER_MAX];
	bool needs_text;

	if (is_named(k, "min.insync.replicas") &&
	    strtoll(value, NULL, 10) > c.replicas / 2 + 1)
		return "min.insync.replicas must be a number no larger than a "
		       "majority of the replicas, because a write waits for no "
		       "more: see raftd --min-insync";
	clear_marks(d, k);
	if (is_suspended(&d->settings, k))
		return replace_given(d, k->name, value) ? NULL : too_long;
	if (is_named(k, "cleanup.policy") &&
	    !prepare_policy(d, value[0] == '\0'))
		return too_long;
	set_number(&d->settings, k, value);
	needs_text = !print_number(&d->settings, k, number) ||
		     strcmp(value, number) != 0 || strcmp(value, k->usual) == 0;
	return replace_given(d, k->name, needs_text ? value : NULL) ? NULL
								    : too_long;
}

/* Set a value at a client's request. */
static const char *
choose_value(struct settings_cluster c, struct settings_draft *d,
    const struct known_setting *k, const char *value)
{
	const char *why = set_value(c, d, k, value);

	if (why != NULL || !is_named(k, "retention.ms") ||
	    !may_omit_age(&d->settings))
		return why;
	return replace_given(d, k->name, value) ? NULL : too_long;
}

static const char *
reset_value(struct settings_draft *d, const struct known_setting *k)
{
	clear_marks(d, k);
	if (is_named(k, "cleanup.policy") && !prepare_policy(d, false))
		return too_long;
	if (k->usual != NULL && !is_suspended(&d->settings, k))
		set_number(&d->settings, k, k->usual);
	return replace_given(d, k->name, NULL) ? NULL : too_long;
}

/* Reset a setting at a client's request, and let it follow the default. */
static const char *
give_up_value(struct settings_draft *d, const struct known_setting *k)
{
	const char *why = reset_value(d, k);

	if (why != NULL || k->default_name == NULL ||
	    may_follow(&d->settings, k))
		return why;
	return mark_in_list(d, FOLLOWS, k, true) ? NULL : too_long;
}

/* Append each element of `from` that is neither in `out` nor in `except`. */
static void
add_elements(char *out, size_t size, const char *from, const char *except)
{
	struct mp_span list = span_of_text(from), one;
	size_t len;

	while (list.len > 0) {
		one = known_setting_take(&list);
		len = strlen(out);
		if (!has_element(span_of_text(out), one) &&
		    !has_element(span_of_text(except), one))
			(void)snprintf(out + len, size - len, "%s%.*s",
			    len > 0 ? "," : "", (int)one.len,
			    (const char *)one.p);
	}
}

static const char *
change_list(struct settings_cluster c, struct settings_draft *d,
    const struct known_setting *k, const char *elements, bool adds)
{
	char old[TOPIC_GIVEN_MAX], list[2 * TOPIC_GIVEN_MAX] = "";
	char checked[sizeof(list)];

	(void)settings_describe(&d->settings, k, old);
	add_elements(list, sizeof(list), old, adds ? "" : elements);
	if (adds)
		add_elements(list, sizeof(list), elements, "");
	if (!known_setting_read(
		k, span_of_text(list), checked, sizeof(checked)))
		return k->refusal;
	return set_value(c, d, k, checked);
}

const char *
settings_apply(struct settings_cluster c, struct settings_draft *d,
    int operation, struct mp_span name, struct mp_span value)
{
	const struct known_setting *k = known_setting_find(name);
	char text[TOPIC_GIVEN_MAX];

	if (operation < SETTING_SET || operation > SETTING_REMOVE)
		return "unknown operation on a topic setting";
	if (k == NULL)
		return operation == SETTING_RESET ? NULL : unknown;
	if (operation == SETTING_RESET)
		return give_up_value(d, k);
	if (value.p == NULL)
		return "the value of a topic setting must not be null";
	if (operation != SETTING_SET && k->type != SETTING_LIST)
		return "the setting is not a list: use SET or DELETE";
	if (value.len >= sizeof(text))
		return too_long;
	if (!known_setting_read(k, value, text, sizeof(text)))
		return k->refusal;
	return operation == SETTING_SET
		   ? choose_value(c, d, k, text)
		   : change_list(c, d, k, text, operation == SETTING_ADD);
}

const char *
settings_change(struct settings_cluster c, struct settings_draft *d,
    struct mp_span name, struct mp_span value)
{
	if (known_setting_find(name) == NULL)
		return unknown;
	if (value.len == 0)
		return settings_apply(c, d, SETTING_RESET, name, value);
	return settings_apply(c, d, SETTING_SET, name, value);
}

/* ---- the cluster's defaults ---------------------------------------------- */

const char *
settings_apply_default(struct settings_cluster c, struct settings_draft *d,
    int operation, struct mp_span name, struct mp_span value)
{
	for (const struct known_setting *k = known_settings; k->name != NULL;
	     k++)
		if (k->default_name != NULL &&
		    mp_span_eq(name, k->default_name))
			return operation == SETTING_RESET
				   ? reset_value(d, k)
				   : settings_apply(c, d, operation,
					 span_of_text(k->name), value);
	return operation == SETTING_RESET
		   ? NULL
		   : "this default cannot be changed: raftkit-kafka(7) lists "
		     "those that can";
}

static bool
has_valid_lags(const struct topic_settings *s)
{
	return s->lag_ms <= given_limit(s, "max.compaction.lag.ms");
}

static bool
has_own_value(const struct topic_settings *s, const struct known_setting *k)
{
	char value[TOPIC_GIVEN_MAX];

	return settings_describe(s, k, value) && !settings_is_inherited(s, k) &&
	       !is_listed(s, HELD, k->name);
}

/* Convert a valid limit to a number that grows with the records it keeps. */
static uint64_t
reach_of(const char *limit)
{
	const int64_t n = strtoll(limit, NULL, 10);

	return n < 0 ? UINT64_MAX : (uint64_t)n;
}

/*
 * Return the value of a setting in doubt, or NULL if that is the cluster's
 * default `value`.  Somebody may have chosen k->usual.  The records that the
 * current value `old` deletes are already lost.
 */
static const char *
find_held_value(
    const struct known_setting *k, const char *value, const char *old)
{
	const char *least;

	if (is_named(k, "cleanup.policy")) {
		if (strstr(value, "compact") == NULL ||
		    strstr(old, "compact") != NULL)
			return NULL;
		/* "compact" keeps old records that "delete" removes. */
		return strstr(value, "delete") != NULL ? "delete" : "";
	}
	least = reach_of(old) < reach_of(k->usual) ? old : k->usual;
	return reach_of(value) < reach_of(least) ? least : NULL;
}

/*
 * Return true if the record can be that of a stream with a chosen retention.
 * Another policy could end that retention, and no release gives it one.
 */
static bool
keeps_policy(const struct topic_settings *s)
{
	return settings_factor(s) == 0 &&
	       has_own_value(
		   s, known_setting_find(span_of_text("retention.ms")));
}

bool
settings_may_be_stream(const struct partition_record *r)
{
	return r->groups == 1 && !r->settings.follows_all &&
	       keeps_policy(&r->settings);
}

/* Store a value that is not the topic's own, and list it in `field`. */
static const char *
set_marked(struct settings_cluster c, struct settings_draft *d,
    const struct known_setting *k, const char *value, const char *field)
{
	const char *why = set_value(c, d, k, value);

	return why != NULL || mark_in_list(d, field, k, true) ? why : too_long;
}

/* Copy one default, unless the topic has, or may have, a value of its own. */
static const char *
inherit_value(struct settings_cluster c, struct settings_draft *d,
    const struct known_setting *k)
{
	char value[TOPIC_GIVEN_MAX], old[TOPIC_GIVEN_MAX];
	const bool is_set = settings_describe(&d->settings, k, old);
	const char *held, *why;

	if (has_own_value(&d->settings, k))
		return NULL;
	if (!settings_describe(c.defaults, k, value))
		return reset_value(d, k);
	if (!may_follow(&d->settings, k)) {
		if (is_named(k, "cleanup.policy") && !is_set &&
		    keeps_policy(&d->settings))
			return set_value(c, d, k, old);
		held = find_held_value(k, value, old);
		if (held != NULL)
			return set_marked(c, d, k, held, HELD);
	}
	why = set_marked(c, d, k, value, INHERITED);
	/* The topic's own max.compaction.lag.ms wins over a default. */
	if (is_named(k, "min.compaction.lag.ms") &&
	    !has_valid_lags(&d->settings))
		return reset_value(d, k);
	return why;
}

const char *
settings_finish(struct settings_cluster c, struct settings_draft *d)
{
	const char *why = NULL;

	for (const struct known_setting *k = known_settings;
	     k->name != NULL && why == NULL; k++)
		if (c.defaults != NULL && k->default_name != NULL)
			why = inherit_value(c, d, k);
	if (why == NULL && !has_valid_lags(&d->settings))
		why = "min.compaction.lag.ms must not exceed "
		      "max.compaction.lag.ms";
	return why;
}

const char *
settings_finish_existing(struct settings_cluster c, struct settings_draft *d,
    const struct topic_settings *from)
{
	const uint64_t len = settings_stored_len_max(from);
	const char *why = settings_finish(c, d);
	char number[NUMBER_MAX];

	if (why != NULL || len <= settings_stored_len_max(&d->settings))
		return why;
	(void)snprintf(number, sizeof(number), "%" PRIu64, len);
	return replace_given(d, FORMER_LEN, number) ? NULL : too_long;
}

void
settings_stop_following(struct settings_draft *d)
{
	d->settings.follows_all = false;
	(void)replace_given(d, FOLLOWS, NULL);
	(void)replace_given(d, INHERITED, NULL);
	(void)replace_given(d, HELD, NULL);
}

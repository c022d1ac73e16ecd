/*
 * keyspace.c - keep a load apart from the keys of a cluster's users.
 */
#include "loadgen/keyspace.h"

#include <err.h>
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sysexits.h>

#include "loadgen/conditions.h"
#include "loadgen/load/operations.h"
#include "loadgen/load/probes.h"
#include "loadgen/measure.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/settings.h"

/* The --timeout of a load can be shorter than an election. */
#define CALL_MS_MIN 5000u
/* Limits of the search for users' keys, which delays the load. */
#define LOOK_MS_MIN 2000u
#define LOOK_KEYS_MAX 200000u
#define LOOK_BYTES_MAX (64u << 20)
#define PAGE_KEYS 1000u
/* A pass can meet an election, or a write with an unknown outcome. */
#define PASSES_MAX 5
#define DIGITS_MIN 8	     /* of the number in a key */
#define NUMBER_MAX 99999999u /* higher numbers do not sort after lower ones */

/* A connection for blocking calls, and the response to the last call. */
struct caller {
	struct client_sync *sync;
	struct client_answer answer;
	uint32_t timeout_ms;
	struct errtext et; /* the reason for the last failure */
};

static int
caller_open(struct caller *c, const struct run_options *o)
{
	const struct client_config config = {.endpoints = o->endpoints};

	*c = (struct caller){.timeout_ms = o->timeout_ms > CALL_MS_MIN
					       ? o->timeout_ms
					       : CALL_MS_MIN};
	return client_sync_open(&config, &c->sync, &c->et);
}

static void
caller_close(struct caller *c)
{
	mp_buf_release(&c->answer.result);
	if (c->sync != NULL)
		client_sync_close(c->sync);
}

/* Call a method, and release `params`.  Return 0 or -1. */
static int
call(
    struct caller *c, const char *method, struct mp_buf *params, unsigned flags)
{
	const struct wire_error *e = &c->answer.error;

	mp_buf_release(&c->answer.result);
	if (params->failed) {
		mp_buf_release(params);
		return errtext(&c->et, -1, "out of memory");
	}
	(void)client_sync_call(c->sync, method,
	    mp_span(params->data, params->len), flags, c->timeout_ms,
	    &c->answer);
	mp_buf_release(params);
	if (c->answer.status == WIRE_OK)
		return 0;
	return errtext(
	    &c->et, -1, "%s", e->message[0] != '\0' ? e->message : e->cause);
}

/* Find the array `name` in the last response.  Return its length, or -1. */
static int
get_items(struct caller *c, const char *name, struct mp_cur *items)
{
	struct mp_cur cur = mp_cur(c->answer.result.data, c->answer.result.len);
	struct mp_map m;
	uint32_t count;

	if (mp_read_mapping(&cur, &m) < 0 || mp_get(&m, name, items) < 0 ||
	    mp_read_array(items, &count) < 0 || count > PAGE_KEYS)
		return errtext(&c->et, -1, "the response is malformed");
	return (int)count;
}

/* Print a line that ends with a `raftctl del` for the group of the load. */
static void
print_command(const struct run_options *o, const char *text, const char *option,
    const char *first, const char *second)
{
	const char *usual = settings_get("RAFT_ENDPOINTS");
	const char *group = settings_get("RAFT_GROUP");

	fprintf(stderr, "loadgen: %s: raftctl", text);
	if (usual == NULL || strcmp(usual, o->endpoints) != 0) {
		fputs(" -s ", stderr);
		conditions_put_word(stderr, o->endpoints);
	}
	if (group != NULL && group[0] != '\0') {
		fputs(" -g ", stderr);
		conditions_put_word(stderr, group);
	}
	fprintf(stderr, " del %s ", option);
	conditions_put_word(stderr, first);
	fprintf(stderr, "%s%s\n", second[0] != '\0' ? " " : "", second);
}

/* Return 1 if a key with this prefix exists, 0 if not, or -1. */
static int
has_key(struct caller *c, const char *prefix)
{
	struct mp_cur records;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, prefix, strlen(prefix));
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "limit", 1);
	mp_put_kv_bool(&b, "keys_only", true);
	if (call(c, "list", &b, CLIENT_READ) < 0)
		return -1;
	return get_items(c, "records", &records);
}

/* Return 1 if a topic with this prefix exists, 0 if not, or -1. */
static int
has_topic(struct caller *c, const char *prefix)
{
	struct mp_cur topics;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, prefix, strlen(prefix));
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "limit", 1);
	if (call(c, "stream.topics", &b, CLIENT_READ) < 0)
		return -1;
	return get_items(c, "topics", &topics);
}

/*
 * Return true if a load can have written the key with this text after the
 * prefix: a number, a record of the topic with such a number, or "watched".
 */
static bool
is_own(struct mp_span name)
{
	size_t i = 0;

	while (i < name.len && name.p[i] >= '0' && name.p[i] <= '9')
		i++;
	if (i < DIGITS_MIN)
		return mp_span_eq(name, "watched");
	if (i > DIGITS_MIN && name.p[0] == '0')
		return false;
	if (i < name.len && name.p[i++] != '/')
		return false;
	for (; i < name.len; i++)
		if (name.p[i] != '-' && (name.p[i] < '0' || name.p[i] > '9'))
			return false;
	return true;
}

/* ---- without a prefix ---------------------------------------------------- */

/* A search for a key that the load would overwrite, and that no load wrote. */
struct look {
	const struct run_options *opt;
	uint64_t keys, bytes; /* listed so far */
	struct mp_buf from;   /* the lowest key that the next page can have */
	char found[48];
};

static bool
is_users(const struct look *l, struct mp_span key, struct mp_span value)
{
	if (mp_span_eq(key, "watched"))
		return value.len != PROBES_VALUE_LEN;
	return is_own(key) && !ops_is_load_value(l->opt, value);
}

/* Examine the next keys below `to`.  Return their number, or -1. */
static int
look_at_page(struct caller *c, struct look *l, const char *to)
{
	struct mp_span key = {0}, value;
	struct mp_cur records;
	struct mp_map record;
	struct mp_buf b;
	int count;

	if (l->from.failed)
		return errtext(&c->et, -1, "out of memory");
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, "", 0);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "limit", PAGE_KEYS);
	mp_put_kv_bin(&b, "from", l->from.data, l->from.len);
	mp_put_kv_bin(&b, "to", to, strlen(to));
	if (call(c, "list", &b, CLIENT_READ) < 0)
		return -1;
	count = get_items(c, "records", &records);
	if (count <= 0)
		return count;
	for (int i = 0; i < count && l->found[0] == '\0'; i++) {
		if (mp_read_mapping(&records, &record) < 0 ||
		    mp_get_bytes(&record, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_bytes(&record, "value", &value, SIZE_MAX) < 0)
			return errtext(&c->et, -1, "the response is malformed");
		if (is_users(l, key, value))
			(void)snprintf(l->found, sizeof(l->found), "%.*s",
			    (int)key.len, (const char *)key.p);
	}
	l->keys += (uint64_t)count;
	l->bytes += c->answer.result.len;
	l->from.len = 0;
	mp_put_raw(&l->from, key.p, key.len);
	mp_put_raw(&l->from, "", 1);
	return count;
}

/* Search from `from` up to but excluding `to`.  Return 0 or -1. */
static int
look_at_range(
    struct caller *c, struct look *l, const char *from, const char *to)
{
	int count = 1;

	mp_buf_init(&l->from);
	mp_put_raw(&l->from, from, strlen(from));
	while (count > 0 && l->found[0] == '\0')
		count = l->keys > LOOK_KEYS_MAX || l->bytes > LOOK_BYTES_MAX
			    ? errtext(&c->et, -1, "too many to check")
			    : look_at_page(c, l, to);
	mp_buf_release(&l->from);
	return count < 0 ? -1 : 0;
}

/* Warn in the format of the progress, which a script may parse. */
static void
print_warning(const struct run_options *o, const char *text)
{
	json_t *line;

	if (o->progress != RUN_JSON) {
		warnx("warning: %s", text);
		return;
	}
	line = json_pack("{s:s}", "warning", text);
	if (line != NULL && json_dumpf(line, stderr, JSON_COMPACT) == 0)
		(void)fputc('\n', stderr);
	json_decref(line);
}

/* Return true if the load itself will report why the last call has failed. */
static bool
is_hopeless(const struct caller *c)
{
	return c->answer.status == WIRE_UNREACHABLE ||
	       c->answer.status == WIRE_METHOD;
}

static void
warn_of_topics(struct caller *c, const struct run_options *o)
{
	if (has_topic(c, "0") != 0 && !is_hopeless(c))
		print_warning(o,
		    "this load changes existing topics with names such as "
		    "00000042; use --prefix, or a group of its own");
}

static void
warn_of_keys(struct caller *c, const struct run_options *o)
{
	const unsigned *share = o->work.share;
	/* A txn also writes the key after the last one. */
	uint64_t end = o->work.keys + (share[WORK_TXN] > 0);
	bool has_end = end <= NUMBER_MAX && share[WORK_INSERT] == 0 &&
		       share[WORK_LEASE] == 0;
	char to[24] = ":"; /* sorts after all digits */
	struct look l = {.opt = o};
	struct errtext text;
	int err;

	if (has_end)
		(void)snprintf(to, sizeof(to), "%08" PRIu64, end);
	err = look_at_range(c, &l, "00000000", to);
	if (err == 0 && o->watchers > 0)
		err = look_at_range(c, &l, "watched", "watched\1");
	if (err < 0 && is_hopeless(c))
		return;
	if (err < 0) {
		(void)errtext(&text, 0,
		    "this load may overwrite existing keys (%.100s); --fresh "
		    "avoids that",
		    c->et.text);
		print_warning(o, text.text);
	} else if (l.found[0] != '\0') {
		(void)errtext(&text, 0,
		    "this load overwrites existing keys such as %s, and leaves "
		    "its keys behind; --fresh avoids both",
		    l.found);
		print_warning(o, text.text);
	} else if (l.keys == 0 && o->progress != RUN_JSON &&
		   run_options_want_warnings(o) && has_key(c, "") > 0) {
		print_warning(o, "this load leaves its keys among the existing "
				 "ones; --fresh avoids that");
		if (has_end && o->watchers == 0)
			print_command(
			    o, "clean up with", "--range", "00000000", to);
	}
}

static void
warn_if_used(struct caller *c, const struct run_options *o)
{
	c->timeout_ms = o->timeout_ms < CALL_MS_MIN ? LOOK_MS_MIN : CALL_MS_MIN;
	if (work_has_streams(&o->work))
		warn_of_topics(c, o);
	else
		warn_of_keys(c, o);
}

/* ---- with --fresh -------------------------------------------------------- */

static int
choose_prefix(struct caller *c, struct run_options *o)
{
	static char prefix[RUN_PREFIX_MAX + 1];
	uint64_t random;
	int found;

	if (getrandom(&random, sizeof(random), 0) != sizeof(random))
		return errtext(&c->et, -1, "no random numbers are available");
	(void)snprintf(prefix, sizeof(prefix), "%s%016" PRIx64 "/",
	    o->has_prefix ? o->prefix : "loadgen/", random);
	found = has_key(c, prefix);
	if (found > 0)
		return errtext(&c->et, -1, "'%s' is in use", prefix);
	if (found < 0)
		return -1;
	o->prefix = prefix;
	print_command(
	    o, "if this run is killed, clean up with", "--prefix", prefix, "");
	return 0;
}

/*
 * Delete the load's keys among the next keys after `after`, and advance
 * `after`.  Return the number of listed keys, or -1.
 */
static int
delete_page(struct caller *c, const char *prefix, struct mp_buf *after,
    bool *has_deleted)
{
	static struct mp_span own[PAGE_KEYS];
	size_t skip = strlen(prefix);
	struct mp_span key = {0};
	uint32_t own_count = 0;
	struct mp_cur records;
	struct mp_map record;
	struct mp_buf b;
	int count;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, prefix, skip);
	mp_put_map(&b, after->len > 0 ? 3 : 2);
	mp_put_kv_u64(&b, "limit", PAGE_KEYS);
	mp_put_kv_bool(&b, "keys_only", true);
	if (after->len > 0)
		mp_put_kv_bin(&b, "after", after->data, after->len);
	if (call(c, "list", &b, CLIENT_READ) < 0)
		return -1;
	count = get_items(c, "records", &records);
	if (count <= 0)
		return count;
	for (int i = 0; i < count; i++) {
		if (mp_read_mapping(&records, &record) < 0 ||
		    mp_get_bytes(&record, "key", &key, SIZE_MAX) < 0 ||
		    key.len < skip || memcmp(key.p, prefix, skip) != 0)
			return errtext(&c->et, -1, "the response is malformed");
		if (is_own(mp_span(key.p + skip, key.len - skip)))
			own[own_count++] = key;
	}
	after->len = 0;
	mp_put_raw(after, key.p, key.len);
	if (after->failed)
		return errtext(&c->et, -1, "out of memory");
	if (own_count == 0)
		return count;
	*has_deleted = true;
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_array(&b, own_count);
	for (uint32_t i = 0; i < own_count; i++)
		mp_put_bin(&b, own[i].p, own[i].len);
	mp_put_map(&b, 0); /* the client adds its session here */
	return call(c, "delete", &b, CLIENT_SESSION) < 0 ? -1 : count;
}

/* Delete the load's keys, until a pass finds no key.  Return 0 or -1. */
static int
delete_keys(struct caller *c, const char *prefix)
{
	int count = 0;

	for (int pass = 0; pass < PASSES_MAX; pass++) {
		bool has_deleted = false;
		struct mp_buf after;

		mp_buf_init(&after);
		do
			count = delete_page(c, prefix, &after, &has_deleted);
		while (count > 0);
		mp_buf_release(&after);
		if (count == 0 && !has_deleted)
			return 0;
		if (count < 0 &&
		    (is_hopeless(c) || c->answer.status == WIRE_DENIED))
			break;
	}
	return count < 0 ? -1 : errtext(&c->et, -1, "new keys keep appearing");
}

int
keyspace_begin(struct run_options *o)
{
	bool writes = work_writes(&o->work) || o->load || o->watchers > 0;
	struct caller c;
	int status = 0;

	if (!o->is_fresh && (o->has_prefix || !writes))
		return 0;
	if (caller_open(&c, o) < 0 || (o->is_fresh && choose_prefix(&c, o) < 0))
		status = o->is_fresh ? EX_UNAVAILABLE : 0;
	else if (!o->is_fresh)
		warn_if_used(&c, o);
	if (status != 0)
		warnx("cannot find a fresh prefix: %s%s", c.et.text,
		    c.answer.status == WIRE_DENIED
			? "; give a --prefix under which you may write"
			: "");
	caller_close(&c);
	return status;
}

int
keyspace_end(const struct run_options *o)
{
	struct caller c;
	int status = 0;

	if (!o->is_fresh)
		return 0;
	if (caller_open(&c, o) < 0 || delete_keys(&c, o->prefix) < 0) {
		warnx("cannot delete the keys of the load: %s", c.et.text);
		print_command(o, "clean up with", "--prefix", o->prefix, "");
		status = EX_UNAVAILABLE;
	} else if (measure_has_unknown_writes()) {
		/* No request can tell whether a stalled server holds one. */
		print_command(o,
		    "a write with an unknown outcome may still store a key; "
		    "clean up later with",
		    "--prefix", o->prefix, "");
	}
	caller_close(&c);
	return status;
}

/*
 * keyspace.c - keep a load apart from the keys of a cluster's users.
 */
#include "loadgen/keyspace.h"

#include <err.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sysexits.h>

#include "loadgen/conditions.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/settings.h"

/* The --timeout of a load can be shorter than an election. */
#define CALL_MS_MIN 5000u
#define LOOK_MS 2000u /* how long the warning can delay the load */
#define PAGE_KEYS 1000u
/* A write with an unknown outcome can take effect during a pass. */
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

/*
 * Return 1 if a key with this prefix exists, 0 if not, or -1.  If `to` is
 * not NULL, consider only the keys from `from` up to but excluding `to`.
 */
static int
has_key(struct caller *c, const char *prefix, const char *from, const char *to)
{
	struct mp_cur records;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, prefix, strlen(prefix));
	mp_put_map(&b, to != NULL ? 4 : 2);
	mp_put_kv_u64(&b, "limit", 1);
	mp_put_kv_bool(&b, "keys_only", true);
	if (to != NULL) {
		mp_put_kv_bin(&b, "from", from, strlen(from));
		mp_put_kv_bin(&b, "to", to, strlen(to));
	}
	if (call(c, "list", &b, CLIENT_READ) < 0)
		return -1;
	return get_items(c, "records", &records);
}

/* Return 1 if the stream group has a topic, 0 if not, or -1. */
static int
has_topic(struct caller *c)
{
	struct mp_cur topics;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, "", 0);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "limit", 1);
	if (call(c, "stream.topics", &b, CLIENT_READ) < 0)
		return -1;
	return get_items(c, "topics", &topics);
}

/* ---- without a prefix ---------------------------------------------------- */

/* Print how to delete the load's keys, if a range has all and only those. */
static void
print_range(struct caller *c, const struct run_options *o)
{
	/* A txn also writes the key after the last one. */
	uint64_t end = o->work.keys + 1;
	char to[24];

	if (end > NUMBER_MAX || o->work.share[WORK_INSERT] > 0 ||
	    o->watchers > 0)
		return;
	(void)snprintf(to, sizeof(to), "%08" PRIu64, end);
	if (has_key(c, "", "00000000", to) == 0)
		print_command(o, "no key is in its range yet; to clean up",
		    "--range", "00000000", to);
}

static void
warn_if_used(struct caller *c, const struct run_options *o)
{
	bool is_stream = work_has_streams(&o->work);
	int found;

	c->timeout_ms = LOOK_MS;
	found = is_stream ? has_topic(c) : has_key(c, "", NULL, NULL);
	/* The load itself reports these two errors. */
	if (found == 0 || c->answer.status == WIRE_UNREACHABLE ||
	    c->answer.status == WIRE_METHOD)
		return;
	if (is_stream) {
		warnx("warning: this load changes existing topics with names "
		      "such as 00000042; use --prefix, or a group of its own");
		return;
	}
	warnx("warning: this load overwrites existing keys with names such as "
	      "00000042, and leaves its keys behind; --fresh avoids both");
	if (found > 0)
		print_range(c, o);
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
	found = has_key(c, prefix, NULL, NULL);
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
	if (i < name.len && name.p[i++] != '/')
		return false;
	for (; i < name.len; i++)
		if (name.p[i] != '-' && (name.p[i] < '0' || name.p[i] > '9'))
			return false;
	return true;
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
	for (int pass = 0; pass < PASSES_MAX; pass++) {
		bool has_deleted = false;
		struct mp_buf after;
		int count;

		mp_buf_init(&after);
		do
			count = delete_page(c, prefix, &after, &has_deleted);
		while (count > 0);
		mp_buf_release(&after);
		if (count < 0 || !has_deleted)
			return count;
	}
	return errtext(&c->et, -1, "new keys keep appearing");
}

int
keyspace_begin(struct run_options *o)
{
	bool writes = work_writes(&o->work) || o->load || o->watchers > 0;
	struct caller c;
	int status = 0;

	if (!o->is_fresh &&
	    (o->has_prefix || !writes || !run_options_want_warnings(o)))
		return 0;
	if (caller_open(&c, o) < 0 || (o->is_fresh && choose_prefix(&c, o) < 0))
		status = o->is_fresh ? EX_UNAVAILABLE : 0;
	else if (!o->is_fresh)
		warn_if_used(&c, o);
	if (status != 0)
		warnx("cannot find a fresh prefix: %s", c.et.text);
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
	}
	caller_close(&c);
	return status;
}

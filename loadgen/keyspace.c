/*
 * keyspace.c - keep a load apart from the keys of a cluster's users.
 */
#include "loadgen/keyspace.h"

#include <err.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sysexits.h>

#include "loadgen/load/operations.h"
#include "loadgen/load/probes.h"
#include "loadgen/load/stream_ops.h"
#include "loadgen/measure.h"
#include "raftctl/lib/base/text/shell_quote.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/servers/settings.h"
#include "raftctl/lib/records/registry.h"

/* The --timeout of a load can be shorter than an election. */
#define CALL_MS_MIN 5000u
#define PAGE_KEYS 1000u
/* A pass can meet an election, or a write with an unknown outcome. */
#define PASSES_MAX 5
#define DIGITS_MIN 8	     /* of the number in a key */
#define NUMBER_MAX 99999999u /* higher numbers do not sort after lower ones */
#define NUMBER_SIZE 24	     /* room for a number as text */
#define RECEIPTS "loadgen-wrote-below/"
#define READ_BYTES_MAX (1u << 20)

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
	const struct client_config config = {
	    .endpoints = o->endpoints, .cluster = o->cluster};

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
	return errtext(&c->et, -1, "%s%s%s", e->message,
	    e->message[0] != '\0' && e->cause[0] != '\0' ? ": " : "", e->cause);
}

static int
malformed(struct caller *c)
{
	return errtext(&c->et, -1, "the response is malformed");
}

/* Find the array `name` in the last response.  Return its length, or -1. */
static int
get_items(struct caller *c, const char *name, struct mp_cur *items)
{
	struct mp_cur cur = mp_cur(c->answer.result.data, c->answer.result.len);
	struct mp_map m;
	uint32_t count;

	if (mp_read_mapping(&cur, &m) < 0 || mp_get(&m, name, items) < 0 ||
	    mp_read_array(items, &count) < 0 || count > INT_MAX)
		return malformed(c);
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
		shell_put_word(stderr, o->endpoints);
	}
	if (group != NULL && group[0] != '\0') {
		fputs(" -g ", stderr);
		shell_put_word(stderr, group);
	}
	fprintf(stderr, " del %s ", option);
	shell_put_word(stderr, first);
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

/* Return true if the group is of a kind that lacks the last method. */
static bool
is_other_kind(const struct caller *c)
{
	return c->answer.status == WIRE_METHOD;
}

/* ---- without a prefix: keys ---------------------------------------------- */

struct receipt {
	char below[NUMBER_SIZE];
	uint64_t rev;
};

/* A search for data that the load would change, and that no load wrote. */
struct look {
	const struct run_options *opt;
	bool wants_topics;  /* list the records of Kafka's topics */
	uint64_t keys;	    /* listed so far */
	struct mp_buf from; /* where the next page begins */
	bool has_receipts;
	int receipt_count;
	struct receipt receipts[PAGE_KEYS];
	struct errtext found; /* empty, or the first such key or topic */
};

static bool
has_found(const struct look *l)
{
	return l->found.text[0] != '\0';
}

static void
set_found(struct look *l, const char *kind, struct mp_span name)
{
	(void)errtext(&l->found, 0, "the %s '%.*s'", kind, (int)name.len,
	    (const char *)name.p);
}

static bool
writes_numbered(const struct run_options *o)
{
	return work_writes(&o->work) || o->load;
}

/* Set `end` to a key after all that the load writes.  Return it. */
static const char *
find_end(const struct run_options *o, char end[static NUMBER_SIZE])
{
	const unsigned *share = o->work.share;
	/* A txn also writes the key after the last one. */
	const uint64_t count = o->work.keys + (share[WORK_TXN] > 0);

	if (count > NUMBER_MAX || share[WORK_INSERT] + share[WORK_LEASE] > 0)
		(void)snprintf(end, NUMBER_SIZE, ":"); /* after all digits */
	else
		(void)snprintf(end, NUMBER_SIZE, "%08" PRIu64, count);
	return end;
}

static int
read_receipts(struct caller *c, struct look *l)
{
	const size_t skip = strlen(RECEIPTS);
	struct mp_cur records;
	struct mp_map record;
	struct mp_span key;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, RECEIPTS, skip);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "limit", PAGE_KEYS);
	if (call(c, "list", &b, CLIENT_READ) < 0)
		return c->answer.status == WIRE_DENIED ? 0 : -1;
	l->receipt_count = get_items(c, "records", &records);
	if (l->receipt_count < 0 || l->receipt_count > (int)PAGE_KEYS)
		return malformed(c);
	for (int i = 0; i < l->receipt_count; i++) {
		struct receipt *r = &l->receipts[i];

		if (mp_read_mapping(&records, &record) < 0 ||
		    mp_get_bytes(&record, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_u64(&record, "mod_rev", &r->rev) < 0 ||
		    key.len < skip)
			return malformed(c);
		(void)snprintf(r->below, sizeof(r->below), "%.*s",
		    (int)(key.len - skip), (const char *)key.p + skip);
	}
	return 0;
}

/* Store the receipt of a load.  Without it, the next load only refuses more. */
static void
write_receipt(struct caller *c, const struct run_options *o)
{
	char end[NUMBER_SIZE], key[sizeof(RECEIPTS) + NUMBER_SIZE];
	struct mp_buf b;

	(void)snprintf(key, sizeof(key), RECEIPTS "%s", find_end(o, end));
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, key, strlen(key));
	mp_put_bin(&b, "", 0);
	mp_put_map(&b, 0); /* the client adds its session here */
	(void)call(c, "put", &b, CLIENT_SESSION);
}

static bool
has_receipt(const struct look *l, struct mp_span key, uint64_t rev)
{
	char text[NUMBER_SIZE];

	(void)snprintf(
	    text, sizeof(text), "%.*s", (int)key.len, (const char *)key.p);
	for (int i = 0; i < l->receipt_count; i++)
		if (rev < l->receipts[i].rev &&
		    strcmp(text, l->receipts[i].below) < 0)
			return true;
	return false;
}

/* Return true if the load uses a topic with this name. */
static bool
uses_topic(const struct run_options *o, struct mp_span name)
{
	char text[NUMBER_SIZE];

	if (!is_own(name) || name.len >= sizeof(text))
		return false;
	memcpy(text, name.p, name.len);
	text[name.len] = '\0';
	return strspn(text, "0123456789") == name.len &&
	       strtoull(text, NULL, 10) < o->work.keys;
}

/* Return true if the load can change this record, and none has written it. */
static bool
is_users(const struct look *l, struct mp_span key, struct mp_span value,
    uint64_t rev)
{
	enum ops_origin origin;

	if (mp_span_eq(key, "watched"))
		return !probes_is_own_value(value);
	if (!is_own(key) || (memchr(key.p, '/', key.len) != NULL &&
				l->opt->work.share[WORK_PUBLISH] == 0))
		return false;
	origin = ops_find_origin(value);
	return origin == OPS_FOREIGN ||
	       (origin == OPS_UNCERTAIN && !has_receipt(l, key, rev));
}

/* Examine the next keys below `to`.  Return their number, or -1. */
static int
look_at_page(struct caller *c, struct look *l, const char *to)
{
	const size_t skip = l->wants_topics ? strlen(REGISTRY_TOPICS) : 0;
	struct mp_span key = {0}, name, value;
	struct mp_cur records;
	struct mp_map record;
	struct mp_buf b;
	uint64_t rev;
	int count;

	if (l->from.failed)
		return errtext(&c->et, -1, "out of memory");
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, REGISTRY_TOPICS, skip);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "limit", PAGE_KEYS);
	mp_put_kv_bin(&b, "from", l->from.data, l->from.len);
	mp_put_kv_bin(&b, "to", to, strlen(to));
	if (call(c, "list", &b, CLIENT_READ) < 0)
		return -1;
	count = get_items(c, "records", &records);
	if (count <= 0)
		return count;
	for (int i = 0; i < count && !has_found(l); i++) {
		if (mp_read_mapping(&records, &record) < 0 ||
		    mp_get_bytes(&record, "key", &key, SIZE_MAX) < 0 ||
		    mp_get_bytes(&record, "value", &value, SIZE_MAX) < 0 ||
		    mp_get_u64(&record, "mod_rev", &rev) < 0 || key.len < skip)
			return malformed(c);
		name = mp_span(key.p + skip, key.len - skip);
		if (l->wants_topics ? uses_topic(l->opt, name)
				    : is_users(l, key, value, rev))
			set_found(l, l->wants_topics ? "topic" : "key", name);
	}
	l->keys += l->wants_topics ? 0 : (uint64_t)count;
	if (has_found(l) && !l->has_receipts && !l->wants_topics) {
		/* Most loads need no receipts.  Repeat the page with them. */
		l->has_receipts = true;
		l->found.text[0] = '\0';
		return read_receipts(c, l) < 0 ? -1 : count;
	}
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
	while (count > 0 && !has_found(l))
		count = look_at_page(c, l, to);
	mp_buf_release(&l->from);
	return count < 0 ? -1 : 0;
}

/* Search Kafka's topics, which entries with the same name would hide. */
static int
look_at_kafka_topics(struct caller *c, struct look *l)
{
	int error;

	l->wants_topics = true;
	error = look_at_range(c, l, REGISTRY_TOPICS "0", REGISTRY_TOPICS ":");
	l->wants_topics = false;
	return c->answer.status == WIRE_DENIED ? 0 : error;
}

static int
look_at_keys(struct caller *c, struct look *l)
{
	const struct run_options *o = l->opt;
	char end[NUMBER_SIZE];

	(void)find_end(o, end);
	if ((o->work.share[WORK_PUBLISH] > 0 &&
		look_at_kafka_topics(c, l) < 0) ||
	    (writes_numbered(o) && look_at_range(c, l, "00000000", end) < 0) ||
	    (o->watchers > 0 &&
		look_at_range(c, l, "watched", "watched\1") < 0))
		return -1;
	if (l->keys == 0 && !has_found(l) && o->progress != RUN_JSON &&
	    run_options_want_warnings(o) && has_key(c, "") > 0) {
		warnx("warning: this load leaves its keys among the existing "
		      "ones; --fresh avoids that");
		if (end[0] != ':' && o->watchers == 0)
			print_command(
			    o, "clean up with", "--range", "00000000", end);
	}
	return 0;
}

/* ---- without a prefix: the topics of a stream group ---------------------- */

/* The part of a partition that the search has yet to read. */
struct unread {
	struct mp_span topic;
	uint64_t partition, offset, end;
	/* The topic has the partitions of a load, so short values suffice. */
	bool has_own_shape;
};

static void
look_at_record(struct look *l, const struct unread *u, struct mp_span value)
{
	const enum ops_origin origin = ops_find_origin(value);

	if (origin == OPS_FOREIGN ||
	    (origin == OPS_UNCERTAIN && !u->has_own_shape))
		set_found(l, "topic", u->topic);
}

/* Examine the next batch, and advance u->offset.  Return 0 or -1. */
static int
look_at_batch(struct look *l, struct unread *u, struct mp_cur *entries)
{
	struct mp_span value = {0};
	uint64_t offset, count;
	struct mp_cur values;
	struct mp_map entry;
	uint32_t n = 0;

	if (mp_read_mapping(entries, &entry) < 0 ||
	    mp_get_u64(&entry, "offset", &offset) < 0 ||
	    mp_get_u64(&entry, "count", &count) < 0 ||
	    offset + count <= u->offset)
		return -1;
	if (mp_get_bytes(&entry, "data", &value, SIZE_MAX) == 0)
		look_at_record(l, u, value);
	else if (mp_get(&entry, "values", &values) < 0 ||
		 mp_read_array(&values, &n) < 0)
		return -1;
	for (uint32_t i = 0; i < n; i++) {
		if (mp_read_bytes(&values, &value) < 0)
			return -1;
		/* Trimmed values can be filled with zeros. */
		if (offset + i >= u->offset)
			look_at_record(l, u, value);
	}
	u->offset = offset + count;
	return 0;
}

/*
 * Examine all records if the load deletes records.  If it only appends, the
 * first batch shows whose partition this is.  Return 0 or -1.
 */
static int
look_at_partition(struct caller *c, struct look *l, struct unread *u)
{
	const bool trims = l->opt->work.share[WORK_TRIM] > 0;
	struct mp_cur entries;
	struct mp_buf b;
	int count = 1;

	while (count > 0 && u->offset < u->end && !has_found(l)) {
		mp_buf_init(&b);
		mp_put_array(&b, 4);
		mp_put_bin(&b, u->topic.p, u->topic.len);
		mp_put_u64(&b, u->partition);
		mp_put_u64(&b, u->offset);
		mp_put_map(&b, 2);
		mp_put_kv_u64(&b, "bytes", trims ? READ_BYTES_MAX : 1);
		mp_put_kv_u64(&b, "uncommitted", 1);
		if (call(c, "stream.read", &b, CLIENT_READ) < 0)
			return -1;
		count = get_items(c, "entries", &entries);
		for (int i = 0; i < count; i++)
			if (look_at_batch(l, u, &entries) < 0)
				return malformed(c);
		if (!trims)
			break;
	}
	return count < 0 ? -1 : 0;
}

/* Examine the next topic of a list, and set l->from.  Return 0 or -1. */
static int
look_at_topic(struct caller *c, struct look *l, struct mp_cur *topics)
{
	struct mp_map topic, part;
	struct mp_cur parts;
	struct unread u;
	uint32_t n;

	if (mp_read_mapping(topics, &topic) < 0 ||
	    mp_get_bytes(&topic, "topic", &u.topic, SIZE_MAX) < 0 ||
	    mp_get(&topic, "partitions", &parts) < 0 ||
	    mp_read_array(&parts, &n) < 0)
		return malformed(c);
	l->from.len = 0;
	mp_put_raw(&l->from, u.topic.p, u.topic.len);
	if (!uses_topic(l->opt, u.topic))
		return 0;
	u.has_own_shape = n == STREAM_PARTITIONS;
	for (uint32_t i = 0; i < n; i++) {
		if (mp_read_mapping(&parts, &part) < 0 ||
		    mp_get_u64(&part, "partition", &u.partition) < 0 ||
		    mp_get_u64(&part, "start", &u.offset) < 0 ||
		    mp_get_u64(&part, "end", &u.end) < 0)
			return malformed(c);
		if (u.offset == u.end && !u.has_own_shape)
			set_found(l, "topic", u.topic);
		if (look_at_partition(c, l, &u) < 0)
			return -1;
	}
	return 0;
}

/* Examine the topics after l->from.  Return their number, or -1. */
static int
look_at_next_topics(struct caller *c, struct look *l)
{
	struct mp_cur topics;
	struct mp_buf b;
	int count;

	if (l->from.failed)
		return errtext(&c->et, -1, "out of memory");
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, "0", l->opt->work.keys <= NUMBER_MAX / 10 + 1);
	mp_put_map(&b, l->from.len > 0 ? 2 : 1);
	mp_put_kv_u64(&b, "limit", PAGE_KEYS);
	if (l->from.len > 0)
		mp_put_kv_bin(&b, "after", l->from.data, l->from.len);
	if (call(c, "stream.topics", &b, CLIENT_READ) < 0)
		return -1;
	count = get_items(c, "topics", &topics);
	/* Keep the list during the following calls. */
	b = c->answer.result;
	mp_buf_init(&c->answer.result);
	for (int i = 0; i < count && !has_found(l); i++)
		if (look_at_topic(c, l, &topics) < 0)
			count = -1;
	mp_buf_release(&b);
	return count;
}

static int
look_at_topics(struct caller *c, struct look *l)
{
	int count = -1;

	/* Retention or another load can delete a record before it is read. */
	for (int pass = 0; pass < PASSES_MAX && count < 0; pass++) {
		mp_buf_init(&l->from);
		do
			count = look_at_next_topics(c, l);
		while (count > 0 && !has_found(l));
		mp_buf_release(&l->from);
		if (c->answer.status != WIRE_ABSENT)
			break;
	}
	return count < 0 ? -1 : 0;
}

/* Return 0 if the load changes no user's data, or print why and the status. */
static int
refuse_if_used(struct caller *c, const struct run_options *o)
{
	const bool has_streams = work_has_streams(&o->work);
	const char *way = has_streams ? "another --prefix" : "--fresh";
	struct look l = {.opt = o};
	int error = has_streams ? look_at_topics(c, &l) : look_at_keys(c, &l);

	/* A stream group, too, accepts the appends of `publish`. */
	if (error < 0 && is_other_kind(c) && o->work.share[WORK_PUBLISH] > 0) {
		way = "another --prefix";
		error = look_at_topics(c, &l);
	}
	if (has_found(&l)) {
		warnx(
		    "this load would change %s, which may hold a user's data: "
		    "use %s, or --prefix '' to change it anyway",
		    l.found.text, way);
		return EX_CANTCREAT;
	}
	if (error == 0 || is_other_kind(c))
		return 0;
	if (c->answer.status == WIRE_UNREACHABLE)
		warnx("%s", c->et.text);
	else
		warnx("cannot check whether the load would change existing "
		      "data: %s; --prefix skips this check",
		    c->et.text);
	return EX_UNAVAILABLE;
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
	if (count > (int)PAGE_KEYS)
		return malformed(c);
	for (int i = 0; i < count; i++) {
		if (mp_read_mapping(&records, &record) < 0 ||
		    mp_get_bytes(&record, "key", &key, SIZE_MAX) < 0 ||
		    key.len < skip || memcmp(key.p, prefix, skip) != 0)
			return malformed(c);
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
		    (is_other_kind(c) || c->answer.status == WIRE_UNREACHABLE ||
			c->answer.status == WIRE_DENIED))
			break;
	}
	return count < 0 ? -1 : errtext(&c->et, -1, "new keys keep appearing");
}

int
keyspace_begin(struct run_options *o)
{
	static char cluster[CLIENT_CLUSTER_LEN_MAX + 1];
	struct caller c;
	int status = 0;

	o->cluster = cluster;
	if (!o->is_fresh &&
	    (o->has_prefix || (!writes_numbered(o) && o->watchers == 0)))
		return 0;
	if (caller_open(&c, o) < 0 ||
	    (o->is_fresh && choose_prefix(&c, o) < 0)) {
		warnx("%s%s%s",
		    o->is_fresh ? "cannot find a fresh prefix: " : "",
		    c.et.text,
		    c.answer.status == WIRE_DENIED
			? "; give a --prefix under which you may write"
			: "");
		status = EX_UNAVAILABLE;
	} else if (!o->is_fresh) {
		status = refuse_if_used(&c, o);
	}
	/* The result is valid only in this cluster. */
	if (status == 0)
		memcpy(cluster, client_set_cluster(client_sync_set(c.sync)),
		    sizeof(cluster));
	caller_close(&c);
	return status;
}

int
keyspace_end(const struct run_options *o)
{
	struct caller c;
	int status = 0;

	if (!o->is_fresh) {
		if (o->has_prefix || !writes_numbered(o) ||
		    work_has_streams(&o->work) || !ops_writes_uncertain(o))
			return 0;
		if (caller_open(&c, o) == 0)
			write_receipt(&c, o);
		caller_close(&c);
		return 0;
	}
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

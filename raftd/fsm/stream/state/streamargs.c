/*
 * streamargs.c - parse and check the parameters of the methods of stream
 * groups.
 */
#include "raftd/fsm/stream/state/streamargs.h"

#include <stddef.h>

#include "raftctl/lib/wire/topic_part.h"
#include "raftd/fsm/stream/stream.h"

#define SESSIONS                                                             \
	(STREAM_COMMANDS &                                                   \
	    ~(unsigned)(STREAM_APPEND_DATA | STREAM_MEMBERS | STREAM_RESET | \
			STREAM_CLEANING | STREAM_END | STREAM_FENCE))
#define RETENTION (STREAM_CREATE | STREAM_KEEP)
#define POLICY (STREAM_CREATE | STREAM_CONFIGURE)
#define TRANSACTIONAL (STREAM_APPEND_DATA | STREAM_COMMIT)
#define FENCED (STREAM_COMMIT | STREAM_MEMBERS | STREAM_FORGET | STREAM_FENCE)
#define IDENTIFIED                                                             \
	(STREAM_APPEND_DATA | STREAM_CREATE | STREAM_CONFIGURE | STREAM_TRIM | \
	    STREAM_DELETE | STREAM_RESET)
#define APPENDS (STREAM_APPEND_VALUES | STREAM_APPEND_DATA)
#define RESTORING (APPENDS | POLICY | STREAM_TRIM)
#define LISTS (STREAM_TOPICS | STREAM_POSITIONS)
/* largest sequence number of a producer, as in Kafka */
#define SEQ_MAX INT32_MAX

enum shape { NUMBER, BYTES, PARTITIONS };

/*
 * Options and the feature level that each of them needs.  A server with an
 * older release stops when it finds an unknown option in an entry.  Therefore a
 * new option needs a new level (feature_level.h).  The level is 0 if the floor
 * allows the option, and for options of queries, which are not in the log.
 */
static const struct option {
	uint32_t level;
	const char *name;
	unsigned methods; /* methods that accept the option */
	enum shape shape;
	uint64_t max;
	unsigned given;	  /* enum stream_option */
	unsigned session; /* enum session_option */
	size_t offset;
} options[] = {
#define AT(field) offsetof(struct stream_args, field)
    {0, "group", ~0u, NUMBER, UINT64_MAX, 0, 0, 0},
    {0, "read", ~STREAM_COMMANDS, BYTES, 32, 0, 0, 0},
    {0, "max_stale", ~STREAM_COMMANDS, NUMBER, UINT64_MAX, 0, 0, 0},
    {0, "session", SESSIONS, BYTES, 64, 0, SESSION_HAS_ID, AT(session.session)},
    {0, "seq", SESSIONS, NUMBER, UINT64_MAX, 0, SESSION_HAS_SEQ,
	AT(session.seq)},
    {0, "ack", SESSIONS, NUMBER, UINT64_MAX, 0, 0, AT(session.ack)},
    {0, "since", SESSIONS, NUMBER, UINT64_MAX, 0, SESSION_HAS_SINCE,
	AT(session.since)},
    {0, "partition", STREAM_APPEND_VALUES, NUMBER, STREAM_PARTITION_MAX,
	STREAM_HAS_PARTITION, 0, AT(partition)},
    {0, "count", STREAM_APPEND_DATA, NUMBER, SEQ_MAX, STREAM_HAS_COUNT, 0,
	AT(count)},
    {0, "time", STREAM_APPEND_DATA, NUMBER, INT64_MAX, STREAM_HAS_TIME, 0,
	AT(time)},
    {0, "producer", STREAM_APPEND_DATA, NUMBER, INT64_MAX, STREAM_HAS_PRODUCER,
	0, AT(producer)},
    {0, "epoch", STREAM_APPEND_DATA, NUMBER, INT16_MAX, STREAM_HAS_EPOCH, 0,
	AT(epoch)},
    {0, "seq", STREAM_APPEND_DATA, NUMBER, SEQ_MAX, STREAM_HAS_SEQ, 0, AT(seq)},
    {0, "retention_ms", RETENTION, NUMBER, INT64_MAX, STREAM_HAS_RETENTION_MS,
	0, AT(retention_ms)},
    {0, "retention_bytes", RETENTION, NUMBER, INT64_MAX,
	STREAM_HAS_RETENTION_BYTES, 0, AT(retention_bytes)},
    {0, "bytes", STREAM_READ, NUMBER, UINT64_MAX, STREAM_HAS_BYTES, 0,
	AT(bytes_max)},
    {0, "wait", STREAM_READ, NUMBER, UINT64_MAX, STREAM_HAS_WAIT, 0, AT(wait)},
    {0, "least", STREAM_READ, NUMBER, UINT64_MAX, STREAM_HAS_BYTES_MIN, 0,
	AT(bytes_min)},
    {0, "limit", LISTS, NUMBER, UINT64_MAX, STREAM_HAS_LIMIT, 0, AT(limit)},
    {0, "after", LISTS, BYTES, STREAM_TOPIC_LEN_MAX, STREAM_HAS_AFTER, 0,
	AT(after)},
    {0, "term", STREAM_COMMIT | STREAM_MEMBERS, NUMBER, UINT64_MAX,
	STREAM_HAS_TERM, 0, AT(term)},
    {0, "members", STREAM_POSITIONS, NUMBER, 1, 0, 0, AT(members)},
    {0, "retention_ms", STREAM_CONFIGURE, NUMBER, INT64_MAX,
	STREAM_HAS_RETENTION_MS, 0, AT(retention_ms)},
    {0, "retention_bytes", STREAM_CONFIGURE, NUMBER, INT64_MAX,
	STREAM_HAS_RETENTION_BYTES, 0, AT(retention_bytes)},
    {0, "version", POLICY, NUMBER, UINT64_MAX, 0, 0, AT(version)},
    {0, "cleanup", POLICY, NUMBER, STREAM_CLEANUP_BOTH, 0, 0, AT(cleanup)},
    {0, "lag_ms", POLICY, NUMBER, INT64_MAX, 0, 0, AT(lag_ms)},
    {0, "tombstone_ms", POLICY, NUMBER, INT64_MAX, 0, 0, AT(tombstone_ms)},
    {0, "lag_max_ms", POLICY, NUMBER, INT64_MAX, 0, 0, AT(lag_max_ms)},
    {0, "run", STREAM_REWRITE | STREAM_REPLACE, NUMBER, UINT64_MAX, 0, 0,
	AT(run)},
    {0, "count", STREAM_REWRITE, NUMBER, SEQ_MAX, STREAM_HAS_COUNT, 0,
	AT(count)},
    {0, "time", STREAM_REWRITE, NUMBER, INT64_MAX, STREAM_HAS_TIME, 0,
	AT(time)},
    {0, "pieces", STREAM_REPLACE, NUMBER, UINT32_MAX, 0, 0, AT(pieces)},
    {0, "tombstones", STREAM_REPLACE, NUMBER, UINT64_MAX, 0, 0, AT(tombstones)},
    {0, "brief", STREAM_READ, NUMBER, 1, 0, 0, AT(brief)},
    {0, "owner", TRANSACTIONAL, BYTES, STREAM_TOPIC_LEN_MAX, STREAM_HAS_OWNER,
	0, AT(owner)},
    {0, "transaction", TRANSACTIONAL, NUMBER, UINT64_MAX,
	STREAM_HAS_TRANSACTION, 0, AT(transaction)},
    {0, "timeout_ms", TRANSACTIONAL, NUMBER, INT32_MAX, STREAM_HAS_TIMEOUT, 0,
	AT(timeout_ms)},
    {0, "commit", STREAM_END, NUMBER, 1, 0, 0, AT(commit)},
    {0, "term", STREAM_OVERDUE, NUMBER, UINT64_MAX, STREAM_HAS_TERM, 0,
	AT(term)},
    {0, "uncommitted", STREAM_READ | STREAM_FIND, NUMBER, 1, 0, 0,
	AT(uncommitted)},
    {0, "pending", STREAM_POSITIONS, NUMBER, 1, 0, 0, AT(pending)},
    {0, "wait", STREAM_CHANGES, NUMBER, UINT64_MAX, 0, 0, AT(wait)},
    {0, "term", STREAM_FORGET | STREAM_FENCE, NUMBER, UINT64_MAX,
	STREAM_HAS_TERM, 0, AT(term)},
    {0, "generation", FENCED, NUMBER, INT64_MAX, 0, 0, AT(generation)},
    {0, "topic_id", IDENTIFIED, NUMBER, INT64_MAX, 0, 0, AT(topic_id)},
    {0, "restore", RESTORING, NUMBER, INT64_MAX, 0, 0, AT(restore)},
    {0, "at", APPENDS, NUMBER, FSM_NUMBER_MAX, 0, 0, AT(at)},
    {0, "time", STREAM_APPEND_VALUES, NUMBER, INT64_MAX, STREAM_HAS_TIME, 0,
	AT(time)},
    {0, "aborted", STREAM_APPEND_DATA, NUMBER, 1, 0, 0, AT(aborted)},
    {0, "compacted", STREAM_APPEND_DATA, NUMBER, 1, 0, 0, AT(compacted)},
    {0, "hidden", STREAM_TOPICS, NUMBER, 1, 0, 0, AT(hidden)},
    {0, "exact", STREAM_TOPICS, NUMBER, 1, 0, 0, AT(exact)},
    {0, "resume", STREAM_APPEND_DATA, NUMBER, 1, 0, 0, AT(resume)},
    {0, "topic_id", STREAM_READ | STREAM_FIND, NUMBER, INT64_MAX, 0, 0,
	AT(topic_id)},
    {0, "from", STREAM_FIND, NUMBER, UINT64_MAX, 0, 0, AT(from)},
    {0, "brief", STREAM_TOPICS, NUMBER, 1, 0, 0, AT(brief)},
    {0, "partitions", STREAM_POSITIONS, PARTITIONS, STREAM_POSITIONS_MAX,
	STREAM_HAS_PARTITIONS, 0, 0},
    {0, "fit", APPENDS, NUMBER, 1, 0, 0, AT(fit)},
    {0, "shared", STREAM_READ, NUMBER, INT64_MAX, 0, 0, AT(shared)},
    {FSM_LEVEL_GAPS, "gap", STREAM_APPEND_DATA, NUMBER, FSM_NUMBER_MAX, 0, 0,
	AT(gap)},
    {FSM_LEVEL_KEEP, "keep_ms", STREAM_COMMIT, NUMBER, INT64_MAX, 0, 0,
	AT(keep_ms)},
    {FSM_LEVEL_LAST, "after", STREAM_READERS, BYTES, STREAM_TOPIC_LEN_MAX,
	STREAM_HAS_AFTER, 0, AT(after)},
#undef AT
};

const char *
streamargs_name(size_t i, unsigned *methods, uint32_t *level)
{
	if (i >= sizeof(options) / sizeof(options[0]))
		return NULL;
	*methods = options[i].methods;
	*level = options[i].level;
	return options[i].name;
}

/* ---- options ----------------------------------------------------------- */

static bool
read_list(struct mp_cur *c, struct stream_args *a)
{
	if (mp_peek(c) != MP_ARRAY || mp_read_raw(c, &a->raw) < 0)
		return false;
	a->list = mp_cur_span(a->raw);
	return mp_read_array(&a->list, &a->list_count) == 0;
}

static bool
read_partition(struct mp_cur *c, struct listed_position *p)
{
	uint32_t count;

	*p = (struct listed_position){.metadata = mp_span("", 0)};
	return mp_read_array(c, &count) == 0 && count == 2 &&
	       mp_read_bytes(c, &p->topic) == 0 &&
	       p->topic.len <= STREAM_TOPIC_LEN_MAX &&
	       mp_read_u64(c, &p->partition) == 0;
}

struct listed_position
streamargs_next_partition(struct mp_cur *c)
{
	struct listed_position p;

	(void)read_partition(c, &p);
	return p;
}

/* Read the option `partitions`.  In a list of all readers, it must be empty. */
static bool
read_partitions(struct mp_cur *c, struct stream_args *a, uint64_t count_max)
{
	struct listed_position p;
	struct mp_cur list;

	if (!read_list(c, a) ||
	    a->list_count > (a->topic.len > 0 ? count_max : 0))
		return false;
	list = a->list;
	for (uint32_t i = 0; i < a->list_count; i++)
		if (!read_partition(&list, &p))
			return false;
	return true;
}

static enum wire_status
read_stream_option(struct mp_span name, struct mp_cur *c, struct stream_args *a,
    struct wire_error *err)
{
	const struct option *o = options;
	const struct option *end = o + sizeof(options) / sizeof(options[0]);
	struct mp_span bytes;
	uint64_t n;

	while (o < end &&
	       (!mp_span_eq(name, o->name) || (a->method & o->methods) == 0))
		o++;
	if (o == end && a->skips_unknown && mp_skip(c) == 0)
		return WIRE_OK;
	if (o == end)
		return kvargs_fail(err, WIRE_USAGE,
		    "option '%.*s' is not valid for this method in a stream "
		    "group",
		    (int)(name.len < 64 ? name.len : 64), (const char *)name.p);
	if (o->level > a->level)
		a->level = o->level;
	if (mp_peek(c) == MP_NIL) /* treated as missing */
		return mp_read_nil(c) == 0 ? WIRE_OK : WIRE_USAGE;
	if (o->shape == PARTITIONS ? !read_partitions(c, a, o->max)
	    : o->shape == NUMBER
		? mp_read_u64(c, &n) < 0 || n > o->max
		: mp_read_bytes(c, &bytes) < 0 || bytes.len > o->max)
		return kvargs_fail(err, WIRE_USAGE,
		    "option '%s' is out of range or has the wrong type",
		    o->name);
	a->given |= o->given;
	a->session.given |= o->session;
	if (o->offset != 0 && o->shape == NUMBER)
		memcpy((char *)a + o->offset, &n, sizeof(n));
	else if (o->offset != 0)
		memcpy((char *)a + o->offset, &bytes, sizeof(bytes));
	return WIRE_OK;
}

static enum wire_status
read_stream_options(
    struct mp_cur *c, struct stream_args *a, struct wire_error *err)
{
	enum wire_status st = WIRE_OK;
	struct mp_span name;
	uint32_t pairs;

	if (mp_read_map(c, &pairs) < 0)
		return kvargs_fail(err, WIRE_USAGE, "options must be a map");
	while (st == WIRE_OK && pairs-- > 0) {
		if (mp_read_bytes(c, &name) < 0)
			return kvargs_fail(err, WIRE_USAGE,
			    "the name of an option must be str or bin");
		st = read_stream_option(name, c, a, err);
	}
	return st;
}

/* ---- parameters before the options ------------------------------------- */

static bool
are_values(const struct stream_args *a)
{
	struct mp_cur c = a->list;
	struct mp_span value;

	if (a->list_count == 0 || a->list_count > STREAM_VALUES_MAX)
		return false;
	for (uint32_t i = 0; i < a->list_count; i++)
		if (mp_read_bytes(&c, &value) < 0)
			return false;
	return true;
}

static bool
are_partitions(const struct stream_args *a)
{
	struct mp_cur c = a->list;
	uint64_t n, last = 0;

	if (a->list_count == 0 || a->list_count > STREAM_PARTS_MAX)
		return false;
	for (uint32_t i = 0; i < a->list_count; i++, last = n)
		if (mp_read_u64(&c, &n) < 0 || n > STREAM_PARTITION_MAX ||
		    (i > 0 && n <= last))
			return false;
	return true;
}

/* Read a position.  The ID of its topic and its epoch are optional. */
static bool
read_position(struct mp_cur *c, struct listed_position *p)
{
	uint64_t epoch;
	uint32_t count;

	*p = (struct listed_position){.epoch = STREAM_NO_EPOCH};
	if (mp_read_array(c, &count) < 0 || count < 4 || count > 6 ||
	    mp_read_bytes(c, &p->topic) < 0 ||
	    mp_read_u64(c, &p->partition) < 0 ||
	    mp_read_u64(c, &p->offset) < 0 ||
	    mp_read_bytes(c, &p->metadata) < 0)
		return false;
	if (count == 4)
		return true;
	if (mp_read_u64(c, &p->topic_id) < 0)
		return false;
	if (count == 5)
		return true;
	if (mp_read_u64(c, &epoch) < 0 || epoch > INT32_MAX)
		return false;
	p->epoch = (int32_t)epoch;
	return true;
}

struct listed_position
streamargs_next_position(struct mp_cur *c)
{
	struct listed_position p;

	(void)read_position(c, &p);
	return p;
}

static bool
are_positions(const struct stream_args *a)
{
	struct mp_cur c = a->list;
	struct listed_position p;

	if (a->list_count > STREAM_POSITIONS_MAX)
		return false;
	for (uint32_t i = 0; i < a->list_count; i++)
		if (!read_position(&c, &p) || p.topic.len == 0 ||
		    p.topic.len > STREAM_TOPIC_LEN_MAX ||
		    p.partition > STREAM_PARTITION_MAX ||
		    p.metadata.len > STREAM_METADATA_MAX ||
		    p.topic_id > INT64_MAX)
			return false;
	return true;
}

static bool
read_offsets(struct mp_cur *c, struct listed_offsets *l)
{
	uint32_t count;
	uint64_t n;

	*l = (struct listed_offsets){};
	if (mp_read_array(c, &count) < 0 || count != 2 ||
	    mp_read_bytes(c, &l->topic) < 0 || l->topic.len == 0 ||
	    l->topic.len > STREAM_TOPIC_LEN_MAX ||
	    mp_read_array(c, &count) < 0 || count == 0 || count % 2 != 0)
		return false;
	l->pairs = *c;
	l->count = count / 2;
	for (; count > 0; count--)
		if (mp_read_u64(c, &n) < 0)
			return false;
	return true;
}

struct listed_offsets
streamargs_next_offsets(struct mp_cur *c)
{
	struct listed_offsets l;

	(void)read_offsets(c, &l);
	return l;
}

static bool
are_offsets(const struct stream_args *a)
{
	struct mp_cur c = a->list;
	struct listed_offsets l;
	uint64_t count = 0;

	for (uint32_t i = 0; i < a->list_count; i++) {
		if (!read_offsets(&c, &l))
			return false;
		count += l.count;
	}
	return count <= STREAM_POSITIONS_MAX;
}

static bool
read_param(struct mp_cur *c, char shape, struct stream_args *a)
{
	switch (shape) {
	case 't':
	case 'e':
		return mp_read_bytes(c, &a->topic) == 0 &&
		       a->topic.len <= STREAM_TOPIC_LEN_MAX &&
		       (a->topic.len > 0 || shape == 'e');
	case 'n':
		return mp_read_u64(c, &a->partition) == 0 &&
		       a->partition <= STREAM_PARTITION_MAX;
	case 'o':
		return mp_read_u64(c, &a->offset) == 0;
	case 'd':
		return mp_read_bytes(c, &a->data) == 0;
	case 'v':
		return read_list(c, a) && are_values(a);
	case 'p':
		return read_list(c, a) && are_partitions(a);
	case 'l':
		return read_list(c, a) && are_offsets(a);
	default:
		return read_list(c, a) && are_positions(a);
	}
}

/* Check combinations of options. */
static enum wire_status
check_stream_options(struct stream_args *a, struct wire_error *err)
{
	const unsigned numbered =
	    STREAM_HAS_PRODUCER | STREAM_HAS_EPOCH | STREAM_HAS_SEQ;
	const unsigned transactional =
	    STREAM_HAS_OWNER | STREAM_HAS_TRANSACTION | STREAM_HAS_TIMEOUT;

	if ((a->given & transactional) != 0 &&
	    (a->owner.len == 0 || a->transaction == 0 || a->timeout_ms == 0))
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'owner', 'transaction' and 'timeout_ms' must be "
		    "given together, and must not be empty or 0");
	if ((a->given & numbered) != 0 && (a->given & numbered) != numbered)
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'producer', 'epoch' and 'seq' must be given "
		    "together");
	if (a->restore == 0 ? (a->at | a->aborted | a->compacted) != 0
			    : (a->given & (numbered | transactional)) != 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "options 'at', 'aborted' and 'compacted' need 'restore', "
		    "which excludes producers and transactions");
	if (a->gap != 0 &&
	    (a->aborted == 0 || a->count > 1 || a->gap < OFFSET_GAP_MIN ||
		a->gap > FSM_NUMBER_MAX - a->at))
		return kvargs_fail(err, WIRE_USAGE,
		    "option 'gap' needs 'aborted' and the count 1, must be at "
		    "least 10^9, and must end below 2^53");
	/* The saved state cannot contain longer data. */
	if (a->method == STREAM_MEMBERS && a->data.len > WIRE_VALUE_LEN_MAX)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "the members are too large: %zu bytes, the limit is %zu",
		    a->data.len, (size_t)WIRE_VALUE_LEN_MAX);
	if (a->method == STREAM_APPEND_VALUES)
		a->count = a->list_count;
	else if ((a->given & STREAM_HAS_COUNT) == 0)
		a->count = 1;
	if (a->count == 0)
		return kvargs_fail(
		    err, WIRE_USAGE, "option 'count' must be at least 1");
	if ((a->session.given & SESSION_HAS_ID) == 0)
		return WIRE_OK;
	if (a->session.session.len == 0 ||
	    (a->session.given & SESSION_HAS_SEQ) == 0 || a->session.seq == 0 ||
	    a->session.seq > INT64_MAX || a->session.ack > a->session.seq)
		return kvargs_fail(err, WIRE_USAGE,
		    "invalid session options: 'session' must not be empty, "
		    "'seq' must be from 1 to 2^63-1, and 'ack' must not exceed "
		    "'seq'");
	return WIRE_OK;
}

enum wire_status
streamargs_read(const struct stream_syntax *syntax, bool skips_unknown,
    struct mp_span params, struct stream_args *a, struct wire_error *err)
{
	struct mp_cur c = mp_cur_span(params);
	enum wire_status st = WIRE_OK;
	const char *shape = syntax->shape;
	uint32_t count;
	size_t n = strlen(shape);

	memset(a, 0, sizeof(*a));
	a->method = syntax->method;
	a->level = syntax->level;
	a->skips_unknown = skips_unknown;
	if (mp_read_array(&c, &count) < 0 || count < n || count > n + 1)
		return kvargs_fail(err, WIRE_USAGE,
		    "invalid parameters: expected [%s]", syntax->usage);
	for (; *shape != '\0'; shape++)
		if (!read_param(&c, *shape, a))
			return kvargs_fail(err, WIRE_USAGE,
			    "invalid parameters: expected [%s]", syntax->usage);
	if (count > n)
		st = read_stream_options(&c, a, err);
	return st == WIRE_OK ? check_stream_options(a, err) : st;
}

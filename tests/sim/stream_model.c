/*
 * stream_model.c - a second implementation of the topics of a stream group.
 */
#include "tests/sim/stream_model.h"

#include "tests/sim/alloc.h"
#include "tests/sim/marks.h"
#include "tests/sim/stream_restores.h"
#include "tests/sim/stream_state.h"

/*
 * A segment of the log covers 1/PIECES of the retention time, and is deleted as
 * a whole.  After a merge, a segment can cover twice that time.
 */
#define PIECES 32
#define APPEND_EXTRA 48 /* an append counts as its parameters and this */

static const struct {
	const char *topic;
	uint64_t number;
} names[TOPICS_PARTS] = {{"a", 0}, {"a", 7}, {"b", 0}, {"b", 1}};

struct topics *
topics_new(uint64_t keep_ms)
{
	struct topics *t = nonnull(calloc(1, sizeof(*t)));

	t->keep_ms = keep_ms;
	return t;
}

void
topics_free(struct topics *t)
{
	if (t == NULL)
		return;
	for (unsigned i = 0; i < TOPICS_PARTS; i++) {
		struct part *p = &t->part[i];

		for (size_t k = 0; k < p->runs; k++)
			free(p->run[k].pieces.batch);
		free(p->run);
		free(p->appended.batch);
		free(p->trim);
		history_release(&p->ends);
	}
	for (unsigned i = 0; i < TOPICS_READERS; i++)
		history_release(&t->reader[i].states);
	for (unsigned i = 0; i < TOPICS_OWNERS; i++)
		history_release(&t->owner[i].overdue);
	history_release(&t->overdue);
	expected_release(&t->expected);
	free(t->txn);
	free(t);
}

const char *
topics_name(unsigned part)
{
	return names[part].topic;
}

uint64_t
topics_number(unsigned part)
{
	return names[part].number;
}

const char *
topics_reader(unsigned reader)
{
	static const char *const name[TOPICS_READERS] = {
	    "r0", "r1", "r2", "r3"};

	return name[reader];
}

const char *
topics_owner(unsigned owner)
{
	static const char *const name[TOPICS_OWNERS + 1] = {
	    "w0", "w1", "w2", ""};

	return name[owner];
}

unsigned
topics_find_owner(struct mp_span name)
{
	unsigned i = 0;

	while (i < TOPICS_OWNERS && !mp_span_eq(name, topics_owner(i)))
		i++;
	return i;
}

unsigned
topics_find_part(struct mp_span topic, uint64_t number)
{
	unsigned i = 0;

	while (i < TOPICS_PARTS && (!mp_span_eq(topic, names[i].topic) ||
				       names[i].number != number))
		i++;
	return i;
}

bool
topics_have_size_limit(const struct topics *t)
{
	return t->bytes_max != 0;
}

const struct expected *
topics_expected(const struct topics *t)
{
	return &t->expected;
}

/* ---- batches ------------------------------------------------------------- */

uint64_t
batches_end(const struct batches *s)
{
	const struct batch *last;

	if (s->count == 0)
		return 0;
	last = &s->batch[s->count - 1];
	return last->offset + last->count;
}

size_t
batches_find(const struct batches *s, uint64_t offset)
{
	size_t lo = 0, hi = s->count;

	while (lo < hi) {
		size_t mid = lo + (hi - lo) / 2;

		if (s->batch[mid].offset + s->batch[mid].count <= offset)
			lo = mid + 1;
		else
			hi = mid;
	}
	return lo;
}

void
batches_add(struct batches *s, struct batch b)
{
	s->batch = grow_array(s->batch, &s->cap, s->count, sizeof(*s->batch));
	s->batch[s->count++] = b;
}

/* ---- commands ------------------------------------------------------------ */

uint64_t
topics_read_op(struct mp_span s)
{
	uint64_t op = 0;

	for (size_t i = 1; i < s.len && s.p[0] == 'o' && s.p[i] != '.'; i++)
		op = op * 10 + (uint64_t)(s.p[i] - '0');
	return op;
}

static void
read_options(struct mp_cur *cur, struct stream_command *c, uint64_t *number)
{
	struct mp_span session = {0}, owner;
	struct mp_map map;

	if (mp_read_mapping(cur, &map) < 0)
		return;
	c->options = map;
	if (mp_get_bytes(&map, "owner", &owner, SIZE_MAX) == 0)
		c->owner = topics_find_owner(owner);
	(void)mp_opt_u64(&map, "transaction", &c->transaction);
	(void)mp_opt_u64(&map, "topic_id", &c->topic_id);
	(void)mp_opt_u64(&map, "partition", number);
	(void)mp_opt_u64(&map, "count", &c->count);
	c->is_numbered = mp_get_u64(&map, "producer", &c->producer) == 0;
	(void)mp_opt_u64(&map, "epoch", &c->epoch);
	(void)mp_opt_u64(&map, "seq", &c->seq);
	(void)mp_opt_bytes(&map, "session", &session, 16);
	if (session.len < 2 || session.len > 3)
		return;
	c->by.seq = c->seq;
	for (size_t i = 1; i < session.len; i++)
		c->by.client = c->by.client * 10 + (session.p[i] - '0');
}

/* Parse [[topic, partition, offset, "o17.", optional ID and epoch]]. */
static bool
read_positions(struct mp_cur *cur, struct stream_command *c)
{
	struct mp_span metadata;
	uint64_t number;
	uint32_t n;

	if (mp_read_array(cur, &n) < 0 || n != 1 ||
	    mp_read_array(cur, &n) < 0 || n < 4 ||
	    mp_read_bytes(cur, &c->id_name) < 0 ||
	    mp_read_u64(cur, &number) < 0 || mp_read_u64(cur, &c->offset) < 0 ||
	    mp_read_bytes(cur, &metadata) < 0 ||
	    (n > 4 && mp_read_u64(cur, &c->topic_id) < 0) ||
	    (n > 5 && mp_read_u64(cur, &c->epoch) < 0))
		return false;
	c->by.op = topics_read_op(metadata);
	return true;
}

static bool
read_stream_command(
    const uint8_t *payload, size_t len, struct stream_command *c)
{
	struct mp_cur cur = mp_cur(payload, len), values;
	uint64_t number = 0;
	struct mp_span first = {0};
	uint32_t n, n_values;

	*c = (struct stream_command){
	    .payload = mp_span(payload, len), .count = 1};
	if (mp_read_bytes(&cur, &c->method) < 0 ||
	    mp_read_array(&cur, &n) < 0 || n == 0 ||
	    (!mp_span_eq(c->method, "stream.keep") &&
		mp_read_bytes(&cur, &c->topic) < 0))
		return false;
	c->id_name = c->topic;
	while (c->reader < TOPICS_READERS &&
	       !mp_span_eq(c->topic, topics_reader(c->reader)))
		c->reader++;
	if (mp_span_eq(c->method, "stream.commit")) {
		if (!read_positions(&cur, c))
			return false;
	} else if (mp_span_eq(c->method, "append")) {
		if (mp_read_raw(&cur, &c->raw) < 0)
			return false;
		values = mp_cur_span(c->raw);
		(void)mp_read_array(&values, &n_values);
		(void)mp_read_bytes(&values, &first);
		c->count = n_values;
		c->by.op = topics_read_op(first);
	} else if (mp_span_eq(c->method, "stream.append")) {
		if (mp_read_u64(&cur, &number) < 0 ||
		    mp_read_bytes(&cur, &c->raw) < 0)
			return false;
		c->by.op = topics_read_op(c->raw);
	} else if (mp_span_eq(c->method, "stream.trim")) {
		if (mp_read_u64(&cur, &number) < 0 ||
		    mp_read_u64(&cur, &c->offset) < 0)
			return false;
	} else if (mp_span_eq(c->method, "stream.rewrite")) {
		if (mp_read_u64(&cur, &number) < 0 ||
		    mp_read_u64(&cur, &c->offset) < 0 ||
		    mp_read_bytes(&cur, &c->raw) < 0)
			return false;
	} else if (mp_span_eq(c->method, "stream.end")) {
		c->owner = topics_find_owner(c->topic);
		if (mp_read_u64(&cur, &c->transaction) < 0)
			return false;
	} else if (mp_span_eq(c->method, "stream.clean") ||
		   mp_span_eq(c->method, "stream.replace")) {
		if (mp_read_u64(&cur, &number) < 0)
			return false;
	} else if (mp_span_eq(c->method, "stream.create") &&
		   mp_skip(&cur) < 0) {
		return false;
	}
	read_options(&cur, c, &number);
	c->part = topics_find_part(c->topic, number);
	return true;
}

void
topics_parse(const uint8_t *payload, size_t len, struct topics_command *out)
{
	struct stream_command c;

	*out = (struct topics_command){0};
	if (read_stream_command(payload, len, &c))
		*out = c.by;
}

void
topics_time(struct topics *t, uint64_t index, uint64_t stamp)
{
	t->index = index;
	if (stamp <= t->time)
		return;
	t->time = stamp;
	if (t->txns > 0) /* they can become overdue */
		topics_record(t);
}

void
topics_expect(struct topics *t, const struct stream_command *c,
    enum wire_status status, bool succeeded)
{
	if (status == WIRE_OK) {
		mp_put_map(&t->expected.patterns, 1);
		mp_put_kv_bool(&t->expected.patterns, "succeeded", succeeded);
	}
	expected_add(&t->expected, t->index, c->payload, status);
}

/*
 * Return the cause for which a batch with a sequence number is refused, or
 * NULL.  If it is a repetition, set r->is_repeat and r->offset.
 */
static const char *
check_sequence(const struct producer *w, const struct stream_command *c,
    struct topics_result *r)
{
	unsigned last = w->count - 1;

	if (w->count == 0)
		return c->seq != 0 && option_of(c, "resume") == 0 ? "producer"
								  : NULL;
	if (c->epoch < w->epoch)
		return "epoch";
	if (c->epoch > w->epoch)
		return c->seq != 0 ? "sequence" : NULL;
	for (unsigned i = 0; i < w->count; i++)
		if (w->seq[i] == c->seq && w->records[i] == c->count) {
			r->is_repeat = true;
			r->offset = w->offset[i];
			return NULL;
		}
	return c->seq != w->seq[last] + w->records[last] ? "sequence" : NULL;
}

static void
add_to_producer(
    struct producer *w, const struct stream_command *c, uint64_t offset)
{
	if (w->epoch != c->epoch)
		w->count = 0;
	w->epoch = c->epoch;
	if (w->count == BATCHES) {
		w->count--;
		memmove(w->seq, w->seq + 1, sizeof(w->seq) - 8);
		memmove(w->records, w->records + 1, sizeof(w->records) - 8);
		memmove(w->offset, w->offset + 1, sizeof(w->offset) - 8);
	}
	w->seq[w->count] = c->seq;
	w->records[w->count] = c->count;
	w->offset[w->count++] = offset;
}

static void
expect_append(struct topics *t, const struct stream_command *c,
    const char *cause, const struct topics_result *r)
{
	struct mp_buf *b = &t->expected.patterns;

	mp_put_map(b, 3);
	mp_put_kv_bool(b, "succeeded", r->succeeded);
	mp_put_kv_bool(b, "duplicate", r->is_repeat);
	if (cause != NULL)
		mp_put_kv_str(b, "cause", cause);
	else
		mp_put_kv_u64(b, "offset", r->offset);
	expected_add(&t->expected, t->index, c->payload, WIRE_OK);
}

static void
append_records(
    struct topics *t, const struct stream_command *c, struct topics_result *r)
{
	struct part *p = &t->part[c->part];
	struct producer *w =
	    &p->producer[c->producer <= PRODUCERS ? c->producer : 0];
	const char *cause = c->transaction != 0 ? topics_join(t, c) : NULL;
	const uint64_t bytes =
	    c->payload.len - (1 + c->method.len) + APPEND_EXTRA;

	if (cause == NULL && c->is_numbered)
		cause = check_sequence(w, c, r);
	if (r->is_repeat && c->transaction != 0 &&
	    r->offset < t->owner[c->owner].first[c->part]) {
		cause = "producer"; /* a batch of an earlier transaction */
		r->is_repeat = false;
		r->offset = 0;
	}
	if (cause == NULL && !r->is_repeat && option_of(c, "fit") != 0 &&
	    t->bytes + bytes > t->bytes_max) {
		cause = "room";
		mark(MARK_STREAM_NO_ROOM);
	}
	r->succeeded = cause == NULL;
	if (r->succeeded && !r->is_repeat) {
		t->bytes += bytes;
		r->offset = batches_end(&p->appended);
		if (c->is_numbered)
			add_to_producer(w, c, r->offset);
		batches_add(&p->appended,
		    (struct batch){.offset = r->offset,
			.count = c->count,
			.index = t->index,
			.time = t->time,
			.hash = expected_hash(c->raw.p, c->raw.len),
			.txn =
			    c->transaction != 0 ? t->owner[c->owner].txn : 0});
	}
	if (c->transaction != 0)
		expect_append(t, c, cause, r);
}

/* Trim a partition and return the first offset that remains. */
static uint64_t
trim_part(struct topics *t, const struct stream_command *c)
{
	struct part *p = &t->part[c->part];
	uint64_t before = topics_trimmed(p, UINT64_MAX);

	if (c->offset <= before)
		return before;
	if (c->offset > topics_held(t, c->part))
		mark(MARK_STREAM_TRIM_OPEN);
	p->trim =
	    grow_array(p->trim, &p->trims_cap, p->trims, sizeof(*p->trim));
	p->trim[p->trims++] = (struct trim){t->index, c->offset};
	return c->offset;
}

static bool
create_topic(struct topics *t, const struct stream_command *c)
{
	bool is_new = false;

	for (unsigned i = 0; i < TOPICS_PARTS; i++) {
		if (!mp_span_eq(c->topic, names[i].topic))
			continue;
		is_new = !t->part[i].exists;
		t->part[i].exists = true;
	}
	return is_new;
}

static bool
is_for_deleted_topic(const struct topics *t, const struct stream_command *c)
{
	const unsigned part = topics_find_part(c->id_name, 0);

	return c->topic_id != 0 && part < TOPICS_PARTS &&
	       c->topic_id < t->part[part].id_min;
}

/* Apply stream.reset.  The group has the topic, so only its ID changes. */
static void
reset_topic(struct topics *t, const struct stream_command *c)
{
	if (c->part == TOPICS_PARTS)
		return;
	if (!is_for_deleted_topic(t, c))
		t->part[c->part].id_min = c->topic_id + 1;
	topics_expect(t, c, WIRE_OK, false);
}

static bool
is_run_method(struct mp_span method)
{
	return mp_span_eq(method, "stream.rewrite") ||
	       mp_span_eq(method, "stream.replace");
}

static void
apply_command(
    struct topics *t, const struct stream_command *c, struct topics_result *r)
{
	if (mp_span_eq(c->method, "stream.keep")) {
		t->bytes_max = option_of(c, "retention_bytes");
	} else if (mp_span_eq(c->topic, RESTORED_TOPIC)) {
		stream_restore_apply(t, c);
	} else if (mp_span_eq(c->method, "stream.reset")) {
		reset_topic(t, c);
	} else if (is_for_deleted_topic(t, c)) {
		r->succeeded = false;
		topics_expect(t, c, WIRE_ABSENT, false);
	} else if (c->reader < TOPICS_READERS) {
		r->succeeded = topics_write_reader(t, c);
	} else if (mp_span_eq(c->method, "stream.end")) {
		topics_end_transaction(t, c);
		topics_expect(t, c, WIRE_OK, true);
	} else if (mp_span_eq(c->method, "stream.create")) {
		r->succeeded = create_topic(t, c);
	} else if (c->part == TOPICS_PARTS || !t->part[c->part].exists) {
		return;
	} else if (mp_span_eq(c->method, "stream.configure")) {
		topics_configure(t, c);
	} else if (mp_span_eq(c->method, "stream.clean")) {
		topics_clean(t, c);
	} else if (is_run_method(c->method)) {
		topics_continue_run(t, c);
	} else if (mp_span_eq(c->method, "stream.trim")) {
		r->offset = trim_part(t, c);
	} else {
		append_records(t, c, r);
	}
}

void
topics_apply(struct topics *t, uint64_t index, const uint8_t *payload,
    size_t len, struct topics_result *r)
{
	struct stream_command c;

	t->index = index;
	*r = (struct topics_result){.succeeded = true};
	if (payload == NULL || topics_note_copy(t, mp_cur(payload, len)))
		return;
	if (read_stream_command(payload, len, &c))
		apply_command(t, &c, r);
	topics_record(t);
}

/* ---- checks of responses ------------------------------------------------ */

bool
topics_exists(const struct topics *t, unsigned part)
{
	return t->part[part].exists;
}

uint64_t
topics_end(const struct topics *t, unsigned part, uint64_t index)
{
	return history_at(&t->part[part].ends, index).b;
}

uint64_t
topics_trimmed(const struct part *p, uint64_t index)
{
	size_t n = p->trims;

	while (n > 0 && p->trim[n - 1].index > index)
		n--;
	return n == 0 ? 0 : p->trim[n - 1].offset;
}

static bool
has_retention(const struct topics *t, unsigned part)
{
	return t->keep_ms != 0 &&
	       strcmp(names[part].topic, names[0].topic) == 0;
}

bool
topics_may_be_deleted(const struct topics *t, unsigned part, uint64_t offset)
{
	const struct part *p = &t->part[part];
	size_t i = batches_find(&p->appended, offset);

	return offset < topics_trimmed(p, UINT64_MAX) ||
	       (has_retention(t, part) && i < p->appended.count &&
		   p->appended.batch[i].time + t->keep_ms <= t->time);
}

const char *
topics_check_start(
    const struct topics *t, unsigned part, uint64_t start, uint64_t floor)
{
	const struct part *p = &t->part[part];
	const struct batch *batch = p->appended.batch;
	size_t i = batches_find(&p->appended, start);
	size_t then = batches_find(&p->appended, topics_end(t, part, floor));
	/* EXCUSE: "can outlast an age limit by a sixteenth" */
	uint64_t keep = t->keep_ms + 2 * (t->keep_ms / PIECES) + 1;

	if (start > 0 && !topics_may_be_deleted(t, part, start - 1))
		return "records were deleted too early";
	if (start < topics_trimmed(p, floor))
		return "trimmed records still exist";
	if (has_retention(t, part) && then > 0 && i < then &&
	    batch[i].time + keep < batch[then - 1].time)
		return "records exist after their retention time";
	return NULL;
}

/*
 * stream.c - the state machine of stream groups: its methods.
 */
#include "raftd/fsm/stream/stream.h"

#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/wire/fixed_tables.h"
#include "raftd/fsm/stream/state/streamgaps.h"
#include "raftd/fsm/stream/state/streammerge.h"
#include "raftd/fsm/stream/state/streamtrim.h"
#include "raftd/fsm/stream/streamchanges.h"
#include "raftd/fsm/stream/streamcollect.h"
#include "raftd/fsm/stream/streamcopy.h"
#include "raftd/fsm/stream/streammethods.h"
#include "raftd/fsm/stream/streamrestore.h"
#include "raftd/fsm/write_result.h"

#define PURGE_MS (3600u * 1000) /* how often idle readers are removed */

/* ---- creation and release ---------------------------------------------- */

static struct fsm *
stream_new(uint32_t group)
{
	struct fsm *f = calloc(1, sizeof(*f));

	if (f == NULL)
		return NULL;
	f->reader_digests = calloc(1, sizeof(*f->reader_digests));
	if (f->reader_digests == NULL) {
		free(f);
		return NULL;
	}
	f->group = group;
	stream_set_rules(f, old_rules_initial());
	f->due = UINT64_MAX;
	sessions_init(&f->sessions);
	f->sessions.form = SESSION_WITHOUT_TEXT;
	return f;
}

static void
stream_free(struct fsm *f)
{
	streamsave_end(f);
	while (f->topics > 0)
		stream_topic_free(f, f->topic[f->topics - 1]);
	for (uint32_t i = 0; i < f->readers; i++)
		stream_reader_free(f->reader[i]);
	streamtxn_release(f);
	streamids_reset(f);
	sessions_release(&f->sessions);
	free(f->topic);
	free(f->name);
	free(f->reader);
	free(f->reader_digests);
	free(f->term);
	free(f);
}

/* ---- commands ---------------------------------------------------------- */

static void
put_stream_result(
    const struct fsm *f, struct mp_buf *b, uint32_t more, bool succeeded)
{
	write_result_begin(b, f->rev, f->group, 1 + more);
	mp_put_kv_bool(b, "succeeded", succeeded);
}

static void
put_appended(const struct fsm *f, const struct stream_part *p, uint64_t offset,
    bool again, const char *cause, uint64_t time, struct mp_buf *b)
{
	if (b == NULL)
		return;
	mp_put_map(b, 8);
	mp_put_kv_u64(b, "rev", f->rev);
	mp_put_kv_u64(b, "group", f->group);
	mp_put_kv_bool(b, "duplicate", again);
	mp_put_kv_bool(b, "succeeded", cause == NULL);
	if (cause == NULL)
		mp_put_kv_u64(b, "offset", offset);
	else
		mp_put_kv_nil(b, "offset");
	mp_put_kv_u64(b, "start", p->start);
	mp_put_kv_u64(b, "time", time);
	if (cause == NULL)
		mp_put_kv_nil(b, "cause");
	else
		mp_put_kv_str(b, "cause", cause);
}

/*
 * Find the partition that a command refers to.  If the topic does not exist,
 * the method `append` creates the topic with a single partition, number 0.
 */
static enum wire_status
find_or_create_part(struct fsm *f, const struct stream_args *a,
    struct stream_part **p, struct wire_error *err)
{
	struct stream_topic *t = stream_topic(f, a->topic);

	*p = stream_part(t, a->partition);
	if (*p != NULL)
		return WIRE_OK;
	if (t != NULL || a->method != STREAM_APPEND_VALUES || a->partition != 0)
		return stream_no_partition(a->topic, a->partition, err);
	if (f->parts == STREAM_PARTS_MAX)
		return kvargs_fail(err, WIRE_BUSY,
		    "too many partitions: the limit is %u", STREAM_PARTS_MAX);
	t = stream_topic_new(f, a->topic);
	if (t != NULL)
		*p = stream_part_new(f, t, 0);
	return *p == NULL ? kvargs_no_memory(err) : WIRE_OK;
}

/*
 * Check a batch as stream_check_batch() does.  After an abort, librdkafka can
 * reuse the numbers of a batch whose response it has missed.  The new batch is
 * no duplicate, and would be lost.  The cause "producer" makes the client raise
 * its epoch, whereas "sequence" would be fatal.
 */
static const char *
check_numbered(const struct fsm *f, const struct stream_part *p,
    const struct stream_args *a, uint64_t *offset)
{
	const char *cause = stream_check_batch(p, a, offset);

	if (cause == NULL || cause[0] != '\0' || a->transaction == 0 ||
	    f->old.aborted_duplicates ||
	    *offset >= streamtxn_first(f, p, a->owner))
		return cause;
	*offset = 0;
	return "producer";
}

enum wire_status
stream_apply_append(struct fsm *f, const struct fsm_command *c,
    const struct stream_args *a, struct mp_buf *reply, struct wire_error *err)
{
	uint64_t time = (a->given & STREAM_HAS_TIME) != 0
			    ? a->time
			    : stream_wall_time(f, c->index, c->stamp);
	const uint64_t bytes = c->params.len + ENTRY_EXTRA;
	bool numbered = (a->given & STREAM_HAS_PRODUCER) != 0;
	uint64_t offset = 0;
	const char *cause = NULL;
	struct stream_part *p;
	enum wire_status st = find_or_create_part(f, a, &p, err);
	int error;

	if (st != WIRE_OK)
		return st;
	error = a->transaction != 0 ? streamtxn_hold(f, p, a) : 0;
	if (error == -ENOMEM)
		return kvargs_no_memory(err);
	if (error < 0)
		cause = error == -ESTALE ? "ended" : "transactions";
	else if (a->restore != 0 && a->at != p->end + stream_gap(f, p))
		cause = "offset";
	else if (numbered)
		cause = check_numbered(f, p, a, &offset);
	if (cause == NULL && a->fit != 0 && f->retention.bytes != 0 &&
	    !stream_is_exempt(f, p->topic) &&
	    stream_limited_bytes(f) + bytes > f->retention.bytes)
		cause = "room";
	if (cause != NULL) {
		if (stream_skip_entry(p, c->index) < 0)
			return kvargs_no_memory(err);
		stream_changed(f, p);
		put_appended(f, p, offset, cause[0] == '\0',
		    cause[0] == '\0' ? NULL : cause, time, reply);
		return WIRE_OK;
	}
	error = a->gap != 0
		    ? stream_add_gap(f, p, a->gap, bytes, time, &offset)
		    : stream_add_records(f, p, a->count, bytes, time, &offset);
	if (error < 0 || (numbered && stream_store_batch(f, p, a, offset) < 0))
		return kvargs_no_memory(err);
	stream_changed(f, p);
	stream_retain(f, p);
	put_appended(f, p, offset, false, NULL, time, reply);
	return WIRE_OK;
}

enum wire_status
stream_apply_create(struct fsm *f, const struct fsm_command *c,
    const struct stream_args *a, struct mp_buf *reply, struct wire_error *err)
{
	struct stream_topic *t = stream_topic(f, a->topic);
	struct mp_cur list = a->list;
	struct stream_part *p;
	uint64_t number;

	(void)c;
	for (uint32_t i = 0; i < a->list_count; i++) {
		(void)mp_read_u64(&list, &number);
		if (stream_part(t, number) == NULL)
			continue;
		if (reply != NULL)
			put_stream_result(f, reply, 0, false);
		return WIRE_OK;
	}
	if (f->parts + a->list_count > STREAM_PARTS_MAX)
		return kvargs_fail(err, WIRE_BUSY,
		    "too many partitions: the group already has %u, the limit "
		    "is %u",
		    f->parts, STREAM_PARTS_MAX);
	if (streamids_store(f, a) < 0)
		return kvargs_no_memory(err);
	if (t == NULL) {
		t = stream_topic_new(f, a->topic);
		if (t == NULL)
			return kvargs_no_memory(err);
		stream_set_settings(t, a);
		t->restore = a->restore;
		t->is_hidden = a->restore != 0;
	}
	list = a->list;
	for (uint32_t i = 0; i < a->list_count; i++) {
		(void)mp_read_u64(&list, &number);
		p = stream_part_new(f, t, (uint32_t)number);
		if (p == NULL)
			return kvargs_no_memory(err);
		/* Keep the offsets of the backup, see stream_gap(). */
		if (a->restore != 0)
			p->opened = f->log_bytes;
		stream_changed(f, p);
	}
	if (reply != NULL)
		put_stream_result(f, reply, 0, true);
	return WIRE_OK;
}

enum wire_status
stream_apply_delete(struct fsm *f, const struct fsm_command *c,
    const struct stream_args *a, struct mp_buf *reply, struct wire_error *err)
{
	struct stream_topic *t = stream_topic(f, a->topic);
	uint32_t parts = t != NULL ? t->parts : 0;

	(void)c;
	if (streamids_store(f, a) < 0)
		return kvargs_no_memory(err);
	if (t != NULL) {
		f->rev++;
		stream_topic_free(f, t);
	}
	if (!f->old.positions_outlive_topics)
		stream_readers_reset(f, a->topic);
	if (reply != NULL) {
		put_stream_result(f, reply, 1, true);
		mp_put_kv_u64(reply, "deleted", parts);
	}
	return WIRE_OK;
}

enum wire_status
stream_apply_trim(struct fsm *f, const struct fsm_command *c,
    const struct stream_args *a, struct mp_buf *reply, struct wire_error *err)
{
	struct stream_part *p =
	    stream_part(stream_topic(f, a->topic), a->partition);
	uint64_t next;

	(void)c;
	if (p == NULL)
		return stream_no_partition(a->topic, a->partition, err);
	next = p->end + stream_gap(f, p);
	if (a->offset > next)
		return kvargs_fail(err, WIRE_USAGE,
		    "offset %llu does not exist yet, the next offset is %llu",
		    (unsigned long long)a->offset, (unsigned long long)next);
	stream_trim_to(f, p, a->offset < p->end ? a->offset : p->end);
	if (reply != NULL) {
		put_stream_result(f, reply, 1, true);
		mp_put_kv_u64(reply, "start", p->start);
	}
	return WIRE_OK;
}

/*
 * Return true if a write gets a permanent error for the limit of readers.  In a
 * session, the status must remain BUSY, because the state would store any
 * other.
 */
static bool
exceeds_readers(const struct fsm *f, const struct stream_args *a)
{
	return !f->old.busy_at_limits &&
	       (a->session.given & SESSION_HAS_ID) == 0 &&
	       f->readers == STREAM_READERS_MAX &&
	       stream_reader(f, a->topic) == NULL;
}

enum wire_status
stream_apply_other(struct fsm *f, const struct fsm_command *c,
    const struct stream_args *a, struct mp_buf *reply, struct wire_error *err)
{
	bool known = true;
	int error = 0;

	(void)c;
	if (a->method == STREAM_KEEP) {
		f->retention = stream_retention_of(a);
		f->due = 0; /* check all partitions */
		stream_retain(f, NULL);
	} else if (a->method == STREAM_PRODUCER) {
		f->producers++;
	} else if (a->method == STREAM_END) {
		error = streamtxn_end(f, a);
	} else if (a->method == STREAM_COMMIT && a->transaction != 0) {
		error = streamtxn_add_positions(f, a);
		known = error != -ESTALE;
	} else if (a->method == STREAM_COMMIT) {
		error = stream_reader_commit(f, a);
	} else if (a->method == STREAM_MEMBERS) {
		error = stream_reader_set_members(f, a->topic, a->data);
	} else if (a->method == STREAM_RESET) {
		error = streamids_store(f, a);
		known = stream_topic(f, a->topic) == NULL;
		if (known)
			stream_readers_reset(f, a->topic);
	} else if (a->method == STREAM_FORGET) {
		streamtxn_override(f, a);
		known = stream_reader_forget(f, a->topic);
	}
	if (error == -EFBIG && !f->old.busy_at_limits)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "a reader can have %u positions, and a transaction %u "
		    "readers",
		    STREAM_POSITIONS_MAX, STREAM_TXN_READERS_MAX);
	if (error == -E2BIG && exceeds_readers(f, a))
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "too many readers: the limit is %u", STREAM_READERS_MAX);
	if (error == -EFBIG)
		error = -E2BIG;
	if (error == -E2BIG && a->transaction != 0)
		return kvargs_fail(err, WIRE_BUSY,
		    "too many open transactions, readers or positions");
	if (error == -E2BIG)
		return kvargs_fail(err, WIRE_BUSY,
		    "too many readers, or too many positions for this reader");
	if (error == -ENOMEM)
		return kvargs_no_memory(err);
	if (reply == NULL)
		return WIRE_OK;
	put_stream_result(f, reply, a->method == STREAM_PRODUCER, known);
	if (a->method == STREAM_PRODUCER)
		mp_put_kv_u64(reply, "producer",
		    (uint64_t)(f->group & INT32_MAX) << 32 | f->producers);
	return WIRE_OK;
}

/* Check the option `term` against the current term. */
static enum wire_status
check_term(const struct stream_args *a, uint64_t term, struct wire_error *err)
{
	if ((a->given & STREAM_HAS_TERM) == 0 || a->term == term)
		return WIRE_OK;
	return kvargs_fail(err, WIRE_CONDITION, "the term is %llu, not %llu",
	    (unsigned long long)term, (unsigned long long)a->term);
}

/* Mark log entry `c`, which is an append, as having added no records. */
static int
skip_append(
    struct fsm *f, const struct fsm_command *c, const struct stream_args *a)
{
	struct stream_part *p =
	    stream_part(stream_topic(f, a->topic), a->partition);

	if (p == NULL)
		return 0;
	if (stream_skip_entry(p, c->index) < 0)
		return -ENOMEM;
	stream_changed(f, p);
	return 0;
}

/*
 * Answer a command for a deleted topic.  Another deletion is no error, because
 * its client must learn that the topic is gone.
 */
static enum wire_status
refuse_late(struct fsm *f, const struct fsm_command *c,
    const struct stream_args *a, struct mp_span topic, struct mp_buf *reply,
    struct wire_error *err)
{
	if (a->method == STREAM_APPEND_DATA && skip_append(f, c, a) < 0)
		return kvargs_no_memory(err);
	if (a->method != STREAM_DELETE && a->method != STREAM_RESET)
		return streamids_refuse(topic, err);
	if (reply == NULL)
		return WIRE_OK;
	put_stream_result(f, reply, a->method == STREAM_DELETE, false);
	if (a->method == STREAM_DELETE)
		mp_put_kv_u64(reply, "deleted", 0);
	return WIRE_OK;
}

/* Return `st` for a command that streamrestore_check() has refused. */
static enum wire_status
refuse_unfit(struct fsm *f, const struct fsm_command *c,
    const struct stream_args *a, enum wire_status st, struct wire_error *err)
{
	const bool is_append =
	    (a->method & (STREAM_APPEND_VALUES | STREAM_APPEND_DATA)) != 0;

	return is_append && skip_append(f, c, a) < 0 ? kvargs_no_memory(err)
						     : st;
}

static enum wire_status
stream_apply_method(struct fsm *f, const struct stream_row *m,
    const struct fsm_command *c, const struct stream_args *a,
    struct mp_buf *reply, struct wire_error *err)
{
	struct mp_span topic;
	enum wire_status st;

	if (check_term(a, c->term, err) != WIRE_OK)
		return WIRE_CONDITION;
	if (streamids_is_late(f, a, &topic))
		return refuse_late(f, c, a, topic, reply, err);
	st = streamrestore_check(f, a, err);
	if (st != WIRE_OK)
		return refuse_unfit(f, c, a, st, err);
	if (!stream_reader_fence(f, a)) {
		if (reply != NULL) {
			put_stream_result(f, reply, 2, false);
			mp_put_kv_str(reply, "cause", "generation");
			mp_put_kv_u64(reply, "generation", f->generation);
		}
		return WIRE_OK;
	}
	return m->apply(f, c, a, reply, err);
}

/*
 * Return a hash of a request.  Retries of a request have the same fingerprint.
 * Different requests almost always have different fingerprints.
 */
static uint64_t
stream_fingerprint(const struct stream_args *a)
{
	struct fsm_digest topic = digest_of(a->topic.p, a->topic.len);
	struct fsm_digest list = digest_of(a->raw.p, a->raw.len);
	uint64_t n[] = {a->method, topic.lo + a->topic_id, list.lo,
	    a->partition, a->offset, a->retention_ms, a->retention_bytes,
	    a->given};

	return digest_of_u64(n, sizeof(n) / sizeof(n[0])).lo;
}

/*
 * Mark log entry `c` as an append that added no records.  This happens if the
 * session check refused the request or recognized it as a retry.
 */
static enum wire_status
note_repeated_append(struct fsm *f, const struct fsm_command *c,
    const struct stream_args *a, enum wire_status st, struct wire_error *err)
{
	if (a->method != STREAM_APPEND_VALUES || st == WIRE_BUG)
		return st;
	return skip_append(f, c, a) < 0 ? kvargs_no_memory(err) : st;
}

struct session_write {
	struct fsm *f;
	const struct stream_row *m;
	const struct fsm_command *c;
	const struct stream_args *a;
	bool is_applied;
};

static enum wire_status
apply_write(void *ctx, struct session_result *out)
{
	struct session_write *w = ctx;

	w->is_applied = true;
	return stream_apply_method(
	    w->f, w->m, w->c, w->a, out->reply, &out->err);
}

static enum wire_status
stream_apply_in_session(struct fsm *f, const struct stream_row *m,
    const struct fsm_command *c, const struct stream_args *a,
    struct mp_buf *reply, struct wire_error *err)
{
	struct session_write w = {f, m, c, a, false};
	enum wire_status st = sessions_apply(&f->sessions, f->time, &a->session,
	    stream_fingerprint(a), apply_write, &w, reply, err);

	return w.is_applied ? st : note_repeated_append(f, c, a, st, err);
}

/* ---- entries ----------------------------------------------------------- */

static enum wire_status
stream_advance(struct fsm *f, uint64_t index, uint64_t stamp)
{
	f->applied = index;
	if (stamp > f->time)
		f->time = stamp;
	if (f->time >= f->due)
		stream_retain(f, NULL);
	if (f->time >= f->purged + PURGE_MS) {
		f->purged = f->time;
		stream_readers_purge(f);
		stream_producers_purge(f);
		streamids_purge(f, STREAM_IDLE_MS);
	}
	return WIRE_OK;
}

static enum wire_status
apply_rules(struct fsm *f, struct mp_span params, struct wire_error *err)
{
	const bool had_merges = !f->old.no_merges;
	const bool had_gaps = f->rules.level >= FSM_LEVEL_GAPS;
	struct fsm_rules rules;
	struct fsm_start start;
	enum wire_status st = fsm_read_rules(params, &rules, &start, err);

	if (st != WIRE_OK)
		return st;
	/* The saved form of a chunk depends on the level. */
	if (f->image != NULL && rules.level > f->rules.level)
		(void)streamimage_pack_next(f->image, SIZE_MAX);
	if (start.recovered) {
		/* A tool wrote this entry, and knew no value_max. */
		rules.value_max = f->rules.value_max;
		if (rules.level > f->rules.level)
			stream_set_rules(f, rules);
		stream_recover(f, start.ms);
	} else if (rules.level >= f->rules.level) {
		if (had_gaps && streamgaps_is_unstarted(f))
			streamgaps_start(f, start.ms);
		stream_set_rules(f, rules);
	}
	if (!had_merges && !f->old.no_merges)
		streammerge_all(f);
	if (!had_gaps && f->rules.level >= FSM_LEVEL_GAPS &&
	    streamgaps_store_all(f) < 0)
		return kvargs_no_memory(err);
	stream_exempt_topics(f);
	return WIRE_OK;
}

static enum wire_status
read_stream_command(const struct fsm_command *c, const struct stream_row **m,
    struct stream_args *a, struct wire_error *err)
{
	enum wire_status st =
	    streammethods_read(c->method, c->params, m, a, err);

	if (st == WIRE_OK && (*m)->apply == NULL)
		return kvargs_fail(err, WIRE_METHOD, "not a command");
	return st;
}

static enum wire_status
stream_apply(struct fsm *f, const struct fsm_command *c, struct mp_buf *reply,
    struct wire_error *err)
{
	const struct stream_row *m;
	struct stream_args a;
	enum wire_status st = stream_advance(f, c->index, c->stamp);
	uint64_t wall_ms;

	/* Copies do not count, because they must not trigger compactions. */
	if (streamcopy_apply(f, c))
		return st;
	f->log_bytes += c->params.len + ENTRY_EXTRA;
	streammerge_advance(f);
	if (fsm_read_clock(c, &wall_ms))
		stream_add_clock(f, c->index, wall_ms - c->stamp);
	if (mp_span_eq(c->method, FSM_TICK)) {
		if (reply != NULL)
			mp_put_nil(reply);
		return st;
	}
	if (mp_span_eq(c->method, FSM_RULES))
		return apply_rules(f, c->params, err);
	st = read_stream_command(c, &m, &a, err);
	if (st != WIRE_OK)
		return st;
	return (a.session.given & SESSION_HAS_ID) != 0
		   ? stream_apply_in_session(f, m, c, &a, reply, err)
		   : stream_apply_method(f, m, c, &a, reply, err);
}

static enum wire_status
stream_admit(const struct fsm_command *c, struct wire_error *err)
{
	const struct stream_row *m;
	struct stream_args a;

	return read_stream_command(c, &m, &a, err);
}

/* ---- queries ----------------------------------------------------------- */

void
stream_query_overdue(
    const struct fsm *f, const struct stream_args *a, struct mp_buf *b)
{
	streamtxn_put_overdue(f, a->topic, b);
}

static enum wire_status
stream_query(struct fsm *f, struct mp_span method, struct mp_span params,
    struct mp_buf *reply, struct wire_error *err)
{
	const struct stream_row *m;
	struct stream_args a;
	enum wire_status st = streammethods_read(method, params, &m, &a, err);

	if (st == WIRE_OK && f->terms > 0)
		st = check_term(&a, f->term[f->terms - 1].term, err);
	if (st != WIRE_OK)
		return st;
	if (m->query == NULL)
		return kvargs_fail(err, WIRE_METHOD, "not a query");
	m->query(f, &a, reply);
	return WIRE_OK;
}

/* ---- functions for the host -------------------------------------------- */

static struct fsm_rules
stream_rules(const struct fsm *f)
{
	struct fsm_rules rules = f->rules;

	rules.unstarted = streamgaps_is_unstarted(f);
	return rules;
}

static uint64_t
stream_producer_bytes(const struct fsm *f)
{
	return f->stored_producers * sizeof(struct stream_producer);
}

static uint64_t
stream_used(const struct fsm *f)
{
	uint64_t used =
	    sizeof(*f) + (f->image != NULL ? f->image->data.cap : 0);

	for (int kind = 0; kind < SESSION_KINDS; kind++)
		used += f->sessions.bytes[SESSION_WITHOUT_TEXT][kind];
	return used + f->parts * sizeof(struct stream_part) +
	       stream_producer_bytes(f) +
	       f->bytes / SEGMENT_BYTES * sizeof(struct stream_mark);
}

static uint32_t
stream_ids_left(const struct fsm *f, struct mp_span id)
{
	return sessions_room(&f->sessions, id);
}

/*
 * Return the index of the first change after revision `rev`.  Each revision has
 * exactly one change, so this index normally equals `rev`.
 */
static size_t
stream_since(const struct fsm *f, uint64_t rev)
{
	return rev < f->floor ? f->floor : rev;
}

static bool
stream_event(const struct fsm *f, size_t i, struct fsm_event *e)
{
	const struct stream_topic *t;

	if (i < f->floor || i >= f->rev)
		return false;
	t = f->change[i % CHANGES]->topic;
	*e = (struct fsm_event){.rev = i + 1, .key = mp_span(t->name, t->len)};
	return true;
}

static uint64_t
stream_floor(const struct fsm *f)
{
	return f->floor;
}

static uint64_t
stream_due(const struct fsm *f)
{
	return f->due;
}

static void
stream_add_tables(const struct fsm *f, struct fixed_tables *list)
{
	fixed_tables_add(list, "partitions", f->parts, STREAM_PARTS_MAX,
	    "delete topics, or add a stream group for new ones");
	fixed_tables_add(list, "readers", f->readers, STREAM_READERS_MAX,
	    "delete unused consumer groups and readers, and let clients reuse "
	    "their names");
	fixed_tables_add(list, "transactions", streamtxn_count_open(f),
	    STREAM_TXNS_MAX, "stop the producers that leave transactions open");
}

static void
stream_count_entries(const struct fsm *f, struct fsm_entries *e)
{
	e->count[FSM_READERS] = (int32_t)f->readers;
	e->count[FSM_PARTITIONS] = (int32_t)f->parts;
	e->count[FSM_REQUEST_IDS] = (int32_t)f->sessions.count[SESSION_LASTING];
}

static uint64_t
stream_last_deleted(const struct fsm *f)
{
	return f->last_deleted;
}

static bool
stream_has_removed(const struct fsm *f)
{
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			if (f->topic[i]->part[k]->start > 0 ||
			    f->topic[i]->part[k]->clean.pieces > 0)
				return true;
	return false;
}

static bool
stream_removes(struct mp_span method)
{
	return mp_span_eq(method, "stream.delete");
}

static struct fsm_digest
stream_digest(const struct fsm *f)
{
	uint64_t n[] = {f->group, f->rules.level, f->rules.value_max,
	    f->applied, f->time, f->rev, f->log_bytes, f->producers,
	    f->retention.ms, f->retention.bytes, f->topics, f->readers};
	uint64_t recovery[] = {f->recovery.offsets, f->recovery.log_bytes};
	uint64_t fences[] = {f->generation, f->claim};
	uint64_t span[] = {f->span.first, f->span.middle, f->span.log_bytes};
	struct fsm_digest sum = digest_of_u64(n, sizeof(n) / sizeof(n[0]));

	if (f->recovery.offsets != 0)
		digest_add(&sum, digest_of_u64(recovery, 2));
	if (f->generation != 0)
		digest_add(&sum, digest_of_u64(fences, 2));
	if (f->sealed != 0)
		digest_add(&sum, digest_of_u64((uint64_t[]){f->sealed}, 1));
	if (!f->old.no_merges)
		digest_add(&sum, digest_of_u64(span, 3));
	digest_add(&sum, f->sum);
	digest_add(&sum, stream_readers_digest(f));
	digest_add(&sum, sessions_digest(&f->sessions));
	return sum;
}

static uint64_t
stream_rev(const struct fsm *f)
{
	return f->rev;
}

static uint64_t
stream_applied(const struct fsm *f)
{
	return f->applied;
}

static uint64_t
stream_time(const struct fsm *f)
{
	return f->time;
}

/* ---- log --------------------------------------------------------------- */

static int
stream_term(struct fsm *f, uint64_t index, uint64_t term)
{
	struct fsm_term *more;
	uint32_t cap = f->terms_cap == 0 ? 16 : f->terms_cap * 2;

	if (f->terms > 0 && f->term[f->terms - 1].term == term)
		return 0;
	if (f->terms == TERMS_MAX) {
		f->terms /= 2;
		memmove(
		    f->term, f->term + f->terms, f->terms * sizeof(*f->term));
	}
	if (f->terms == f->terms_cap) {
		more = reallocarray(f->term, cap, sizeof(*more));
		if (more == NULL)
			return -ENOMEM;
		f->term = more;
		f->terms_cap = cap;
	}
	f->term[f->terms++] = (struct fsm_term){index, term};
	return 0;
}

static uint32_t
stream_terms(const struct fsm *f, const struct fsm_term **out)
{
	*out = f->term;
	return f->terms;
}

static const struct fsm_log_ops stream_log = {
    .term = stream_term,
    .needs = stream_first_needed,
    .terms = stream_terms,
    .producer_bytes = stream_producer_bytes,
    .scans = streammethods_scans,
    .scan_begin = streamscan_begin,
    .scan_seek = streamscan_seek,
    .scan_take = streamscan_take,
    .scan_end = streamscan_end,
};

static const struct fsm_copy_ops copy_ops = {
    .survey = collect_survey,
    .record_bytes = collect_record_bytes,
    .dead_bytes = collect_dead_bytes,
    .run_bytes = collect_run_bytes,
    .has_removed = stream_has_removed,
    .removes = stream_removes,
    .last_copy = collect_last_copy,
    .put_seal = collect_put_seal,
    .begin = collect_new,
    .end = collect_free,
    .blank = collect_blank,
    .range = collect_range,
    .take = collect_entry,
    .is_complete = collect_is_complete,
    .put_copy = collect_put_copy,
    .take_back = collect_take_back,
};

static const struct fsm_history_ops history_ops = {
    .poll = streamchanges_poll,
    .since = stream_since,
    .event = stream_event,
    .floor = stream_floor,
};

const struct fsm_ops stream_ops = {
    .name = "streams",
    .noun = "a stream group",
    .level_floor = FSM_LEVEL_FLOOR_STREAMS,
    .method = streammethods_describe,
    .new = stream_new,
    .free = stream_free,
    .admit = stream_admit,
    .accept = streammethods_accept,
    .apply = stream_apply,
    .advance = stream_advance,
    .query = stream_query,
    .rules = stream_rules,
    .used = stream_used,
    .ids_left = stream_ids_left,
    .digest = stream_digest,
    .rev = stream_rev,
    .applied = stream_applied,
    .time = stream_time,
    .image = streamsave_begin,
    .image_read = streamsave_read,
    .image_end = streamsave_end,
    .save = streamsave_all,
    .load = stream_load,
    .due = stream_due,
    .last_deleted = stream_last_deleted,
    .trimmed = streamtrim_survey,
    .urge_compaction = streamclean_urge,
    .add_tables = stream_add_tables,
    .count_entries = stream_count_entries,
    .history = &history_ops,
    .log = &stream_log,
    .copy = &copy_ops,
};

/*
 * streammethods.c - the table of the methods of stream groups.
 */
#include "raftd/fsm/stream/streammethods.h"

#include "raftd/fsm/stream/state/streamstate.h"

/* ---- reports and growth ------------------------------------------------ */

static void
report_first(const struct stream_args *a, const struct fsm_report *r,
    enum fsm_object object, enum fsm_use use)
{
	const struct fsm_touch t = {
	    .object = object, .use = use, .name = a->topic};

	fsm_report(r, &t);
}

static void
changes_topic(const struct stream_args *a, const struct fsm_report *r)
{
	report_first(a, r, FSM_TOPIC, FSM_CHANGES);
}

static void
changes_name(const struct stream_args *a, const struct fsm_report *r)
{
	report_first(a, r, FSM_NAME, FSM_CHANGES);
}

static void
reads_topic(const struct stream_args *a, const struct fsm_report *r)
{
	report_first(a, r, FSM_TOPIC, FSM_READS);
}

static void
reads_prefix(const struct stream_args *a, const struct fsm_report *r)
{
	report_first(a, r, a->exact != 0 ? FSM_TOPIC : FSM_RANGE, FSM_READS);
}

static void
report_reader(
    const struct stream_args *a, const struct fsm_report *r, enum fsm_use use)
{
	const struct fsm_touch t = {.object = FSM_NAME,
	    .use = use,
	    .name = a->topic,
	    .is_simple = true};

	fsm_report(r, &t);
}

static void
changes_positions(const struct stream_args *a, const struct fsm_report *r)
{
	report_reader(a, r, FSM_CHANGES);
}

/* Report all names for `members`, which also lists the readers after a name. */
static void
reads_positions(const struct stream_args *a, const struct fsm_report *r)
{
	if (a->topic.len > 0 && a->members == 0)
		report_reader(a, r, FSM_READS);
	else
		fsm_report(r,
		    &(struct fsm_touch){.object = FSM_RANGE, .use = FSM_READS});
}

static void
reads_prefix_and_topic(const struct stream_args *a, const struct fsm_report *r)
{
	reads_prefix(a, r);
	fsm_report(r, &(struct fsm_touch){
			  .object = a->data.len > 0 ? FSM_TOPIC : FSM_RANGE,
			  .use = FSM_READS,
			  .name = a->data});
}

static void
reads_listed_topics(const struct stream_args *a, const struct fsm_report *r)
{
	struct mp_cur c = a->list;

	for (uint32_t i = 0; i < a->list_count; i++)
		fsm_report(r, &(struct fsm_touch){.object = FSM_TOPIC,
				  .use = FSM_READS,
				  .name = streamargs_next_offsets(&c).topic});
}

static void
appends_to_topic(const struct stream_args *a, const struct fsm_report *r)
{
	const struct fsm_touch t = {.object = FSM_TOPIC,
	    .use = FSM_STORES,
	    .name = a->topic,
	    .value = a->list_count > 0
			 ? fsm_longest_value(a->list, a->list_count)
			 : a->data};

	fsm_report(r, &t);
}

/* The right in the row protects such a method. */
static void
touches_nothing(const struct stream_args *a, const struct fsm_report *r)
{
	(void)a;
	(void)r;
}

static bool
always_grows(const struct stream_args *a)
{
	(void)a;
	return true;
}

static bool
has_data(const struct stream_args *a)
{
	return a->data.len > 0;
}

/* ---- the table --------------------------------------------------------- */

/*
 * A server with an older release stops when it finds an unknown method in an
 * entry.  Therefore a new command needs a new level (feature_level.h).  The
 * level is 0 if the floor allows the command, and for queries, which are not in
 * the log.  A new level must also respect raftsnap/save/stream_cut.h.
 */
static const struct stream_row rows[] = {
    {{"append", FSM_COMMAND, FSM_RIGHT_TOUCHED,
	 "topic, [value, ...], {options}",
	 "bytes, array, {partition: integer, restore: integer, at: integer, "
	 "time: integer, session: string, seq: integer, ack: integer, "
	 "since: integer, fit: integer}",
	 "append records to a topic; option partition"},
	{0, STREAM_APPEND_VALUES, "tv", "topic, [1 to 16384 values], {}"},
	appends_to_topic, .apply = stream_apply_append, .grows = always_grows},
    {{"stream.append", FSM_COMMAND, FSM_RIGHT_TOUCHED,
	 "topic, partition, data, {options}",
	 "bytes, integer, bytes, {count: integer, time: integer, "
	 "producer: integer, epoch: integer, seq: integer, owner: bytes, "
	 "transaction: integer, timeout_ms: integer, topic_id: integer, "
	 "restore: integer, at: integer, aborted: integer, compacted: integer, "
	 "resume: integer, fit: integer}",
	 "append bytes that contain `count` records to a partition"},
	{0, STREAM_APPEND_DATA, "tnd", "topic, partition, data, {}"},
	appends_to_topic, .apply = stream_apply_append, .grows = always_grows},
    {{"stream.create", FSM_COMMAND, FSM_RIGHT_TOUCHED,
	 "topic, [partition, ...], {options}",
	 "bytes, array, {retention_ms: integer, retention_bytes: integer, "
	 "version: integer, cleanup: integer, lag_ms: integer, "
	 "lag_max_ms: integer, "
	 "tombstone_ms: integer, topic_id: integer, restore: integer, "
	 "session: string, seq: integer, ack: integer, since: integer}",
	 "create partitions; the options limit the age and size of each"},
	{0, STREAM_CREATE, "tp", "topic, [partitions in ascending order], {}"},
	changes_topic, .apply = stream_apply_create, .grows = always_grows},
    {{"stream.delete", FSM_COMMAND, FSM_RIGHT_TOUCHED, "topic, {options}",
	 "bytes, {topic_id: integer, session: string, seq: integer, "
	 "ack: integer, since: integer}",
	 "delete a topic and all its records"},
	{0, STREAM_DELETE, "t", "topic, {}"}, changes_topic,
	.apply = stream_apply_delete},
    {{"stream.trim", FSM_COMMAND, FSM_RIGHT_TOUCHED,
	 "topic, partition, offset, {options}",
	 "bytes, integer, integer, {topic_id: integer, restore: integer, "
	 "session: string, seq: integer, ack: integer, since: integer}",
	 "delete the records before this offset"},
	{0, STREAM_TRIM, "tno", "topic, partition, offset, {}"}, changes_topic,
	.apply = stream_apply_trim},
    {{"stream.keep", FSM_COMMAND, FSM_RIGHT_ADMIN, "{options}",
	 "{retention_ms: integer, retention_bytes: integer, session: string, "
	 "seq: integer, ack: integer, since: integer}",
	 "limit the age of all records and their total size; default: no "
	 "limit"},
	{0, STREAM_KEEP, "", "{retention_ms, retention_bytes}"},
	touches_nothing, .apply = stream_apply_other},
    {{"stream.producer", FSM_COMMAND, FSM_RIGHT_WRITE_ANY, "{options}",
	 "{session: string, seq: integer, ack: integer, since: integer}",
	 "return a new producer number, which is never reused"},
	{0, STREAM_PRODUCER, "", "{}"}, touches_nothing,
	.apply = stream_apply_other},
    {{"stream.commit", FSM_COMMAND, FSM_RIGHT_TOUCHED,
	 "reader, [[topic, partition, offset, metadata], ...], {options}",
	 "bytes, array, {term: integer, generation: integer, owner: bytes, "
	 "transaction: integer, timeout_ms: integer, session: string, "
	 "seq: integer, ack: integer, since: integer, keep_ms: integer}",
	 "store positions of a reader"},
	{0, STREAM_COMMIT, "tc",
	    "reader, [[topic, partition, offset, metadata], ...], {}"},
	changes_positions, .apply = stream_apply_other, .grows = always_grows},
    {{"stream.members", FSM_COMMAND, FSM_RIGHT_TOUCHED,
	 "reader, data, {options}",
	 "bytes, bytes, {term: integer, generation: integer}",
	 "store the members of a reader, which keeps its positions"},
	{0, STREAM_MEMBERS, "td", "reader, data, {}"}, changes_name,
	.apply = stream_apply_other, .grows = has_data},
    {{"stream.reset", FSM_COMMAND, FSM_RIGHT_TOUCHED, "topic, {options}",
	 "bytes, {topic_id: integer}",
	 "delete all positions in a topic of another group"},
	{0, STREAM_RESET, "t", "topic, {}"}, changes_topic,
	.apply = stream_apply_other},
    {{"stream.forget", FSM_COMMAND, FSM_RIGHT_TOUCHED, "reader, {options}",
	 "bytes, {term: integer, generation: integer, session: string, "
	 "seq: integer, ack: integer, since: integer}",
	 "delete the positions of a reader"},
	{0, STREAM_FORGET, "t", "reader, {}"}, changes_positions,
	.apply = stream_apply_other},
    {{"stream.fence", FSM_COMMAND, FSM_RIGHT_TOUCHED, "reader, {options}",
	 "bytes, {term: integer, generation: integer}",
	 "refuse the writes of earlier generations of one or all readers"},
	{0, STREAM_FENCE, "e", "reader, {}"}, changes_name,
	.apply = stream_apply_other},
    {{"stream.configure", FSM_COMMAND, FSM_RIGHT_TOUCHED, "topic, {options}",
	 "bytes, {retention_ms: integer, retention_bytes: integer, "
	 "version: integer, cleanup: integer, lag_ms: integer, "
	 "lag_max_ms: integer, "
	 "tombstone_ms: integer, topic_id: integer, restore: integer}",
	 "replace the settings of a topic"},
	{0, STREAM_CONFIGURE, "t", "topic, {}"}, changes_topic,
	.apply = streamclean_apply},
    {{"stream.clean", FSM_COMMAND, FSM_RIGHT_ADMIN,
	 "topic, partition, {options}", "bytes, integer, {}",
	 "begin a run that compacts a partition"},
	{0, STREAM_CLEAN, "tn", "topic, partition, {}"}, touches_nothing,
	.apply = streamclean_apply, .grows = always_grows},
    {{"stream.rewrite", FSM_COMMAND, FSM_RIGHT_ADMIN,
	 "topic, partition, offset, data, {options}",
	 "bytes, integer, integer, bytes, {run: integer, count: integer, "
	 "time: integer}",
	 "add surviving records to a run"},
	{0, STREAM_REWRITE, "tnod", "topic, partition, offset, data, {}"},
	touches_nothing, .apply = streamclean_apply, .grows = always_grows},
    {{"stream.replace", FSM_COMMAND, FSM_RIGHT_ADMIN,
	 "topic, partition, {options}",
	 "bytes, integer, {run: integer, pieces: integer, tombstones: integer}",
	 "replace the oldest records with the records of a run"},
	{0, STREAM_REPLACE, "tn", "topic, partition, {}"}, touches_nothing,
	.apply = streamclean_apply},
    {{"stream.end", FSM_COMMAND, FSM_RIGHT_TOUCHED,
	 "owner, transaction, {options}", "bytes, integer, {commit: integer}",
	 "commit or abort a transaction"},
	{0, STREAM_END, "to", "owner, transaction, {}"}, changes_name,
	.apply = stream_apply_other},
    {{"stream.overdue", FSM_QUERY, FSM_RIGHT_TOUCHED, "owner, {options}",
	 "bytes, {term: integer, read: string, max_stale: integer}",
	 "a transaction that is still open after its timeout"},
	{0, STREAM_OVERDUE, "e", "owner, {}"}, changes_name,
	.query = stream_query_overdue},
    {{"stream.held", FSM_QUERY, FSM_RIGHT_READ_ALL,
	 "owner, transaction, {options}",
	 "bytes, integer, {read: string, max_stale: integer}",
	 "the partitions that an open transaction has written to"},
	{0, STREAM_HELD, "to", "owner, transaction, {}"}, touches_nothing,
	.query = stream_query_held},
    {{"stream.producers", FSM_QUERY, FSM_RIGHT_TOUCHED,
	 "topic, partition, producer, {options}",
	 "bytes, integer, integer, {read: string, max_stale: integer}",
	 "the producers of a partition, from this number on"},
	{0, STREAM_PRODUCERS, "tno", "topic, partition, producer, {}"},
	reads_topic, .query = stream_query_producers},
    {{"stream.dirty", FSM_QUERY, FSM_RIGHT_ADMIN, "topic, partition, {options}",
	 "bytes, integer, {read: string, max_stale: integer}",
	 "the next partition that needs compaction"},
	{0, STREAM_DIRTY, "en", "topic, partition, {}"}, touches_nothing,
	.query = streamclean_query},
    {{"stream.topics", FSM_QUERY, FSM_RIGHT_TOUCHED, "prefix, {options}",
	 "bytes, {after: bytes, limit: integer, hidden: integer, "
	 "exact: integer, brief: integer, read: string, max_stale: integer}",
	 "topics and the existing records of their partitions"},
	{0, STREAM_TOPICS, "e", "prefix, {}"}, reads_prefix,
	.query = stream_query_topics},
    {{"stream.read", FSM_QUERY, FSM_RIGHT_TOUCHED,
	 "topic, partition, offset, {options}",
	 "bytes, integer, integer, {bytes: integer, wait: integer, "
	 "least: integer, brief: integer, uncommitted: integer, "
	 "shared: integer, "
	 "topic_id: integer, read: string, max_stale: integer}",
	 "records from an offset on; options bytes, wait, least"},
	{0, STREAM_READ, "tno", "topic, partition, offset, {}"}, reads_topic,
	.query = NULL},
    {{"stream.find", FSM_QUERY, FSM_RIGHT_TOUCHED,
	 "topic, partition, time, {options}",
	 "bytes, integer, integer, {uncommitted: integer, from: integer, "
	 "topic_id: integer, read: string, max_stale: integer}",
	 "the first offset whose time stamp is at least this time"},
	{0, STREAM_FIND, "tno", "topic, partition, time, {}"}, reads_topic,
	.query = NULL},
    {{"stream.changes", FSM_WATCH, FSM_RIGHT_READ_ALL, "rev, {options}",
	 "integer, {wait: integer}",
	 "wait for changes of partitions, and return their offsets"},
	{0, STREAM_CHANGES, "o", "rev, {}"}, touches_nothing, .query = NULL},
    {{"stream.wait", FSM_WATCH, FSM_RIGHT_TOUCHED, "topic, rev, {options}",
	 "bytes, integer, {wait: integer}",
	 "wait for changes of a topic, and return the changed partitions"},
	{FSM_LEVEL_LAST, STREAM_CHANGES, "to", "topic, rev, {}"}, reads_topic,
	.query = NULL},
    {{"stream.positions", FSM_QUERY, FSM_RIGHT_TOUCHED, "reader, {options}",
	 "bytes, {after: bytes, limit: integer, members: integer, "
	 "pending: integer, partitions: array, read: string, max_stale: "
	 "integer}",
	 "positions of a reader; with an empty name: of all readers"},
	{0, STREAM_POSITIONS, "e", "reader, {}"}, reads_positions,
	.query = stream_query_positions},
    {{"stream.readers", FSM_QUERY, FSM_RIGHT_TOUCHED,
	 "prefix, topic, {options}",
	 "bytes, bytes, {after: bytes, read: string, max_stale: integer}",
	 "readers with this prefix, and their offsets in one or all topics"},
	{FSM_LEVEL_LAST, STREAM_READERS, "ed", "prefix, topic, {}"},
	reads_prefix_and_topic, .query = stream_query_readers},
    {{"stream.lag", FSM_QUERY, FSM_RIGHT_ANY,
	 "time, [[topic, [partition, offset, ...]], ...], {options}",
	 "integer, array, {read: string, max_stale: integer}",
	 "how far these offsets are behind the ends of their partitions"},
	{FSM_LEVEL_LAST, STREAM_LAG, "ol",
	    "time, [[topic, [partition, offset, ...]], ...] with up to 4096 "
	    "offsets, {}"},
	reads_listed_topics, .query = stream_query_lag},
};
#define ROWS (sizeof(rows) / sizeof(rows[0]))

const struct stream_row *
streammethods_at(size_t i)
{
	return i < ROWS ? &rows[i] : NULL;
}

const struct fsm_method *
streammethods_describe(size_t i)
{
	return i < ROWS ? &rows[i].is : NULL;
}

static const struct stream_row *
find_row(struct mp_span name)
{
	for (size_t i = 0; i < ROWS; i++)
		if (mp_span_eq(name, rows[i].is.name))
			return &rows[i];
	return NULL;
}

bool
streammethods_scans(struct mp_span method)
{
	const struct stream_row *m = find_row(method);

	return m != NULL && m->is.kind == FSM_QUERY && m->query == NULL;
}

enum wire_status
streammethods_read(struct mp_span method, struct mp_span params,
    const struct stream_row **row, struct stream_args *a,
    struct wire_error *err)
{
	const struct stream_row *m = find_row(method);

	if (m == NULL) {
		memset(a, 0, sizeof(*a));
		(void)kvargs_fail(err, WIRE_METHOD,
		    "a stream group has no method '%.*s'",
		    (int)(method.len < 64 ? method.len : 64),
		    (const char *)method.p);
		return WIRE_METHOD;
	}
	if (row != NULL)
		*row = m;
	return streamargs_read(&m->syntax, false, params, a, err);
}

bool
streammethods_read_known(
    struct mp_span method, struct mp_span params, struct stream_args *a)
{
	const struct stream_row *m = find_row(method);

	return m != NULL &&
	       streamargs_read(&m->syntax, true, params, a, NULL) == WIRE_OK;
}

enum wire_status
streammethods_accept(const struct fsm_command *c, struct fsm_traits *t,
    const struct fsm_report *report, struct wire_error *err)
{
	const struct stream_row *m;
	struct stream_args a;
	enum wire_status st =
	    streammethods_read(c->method, c->params, &m, &a, err);

	if (st != WIRE_OK)
		return st;
	*t = (struct fsm_traits){.level = a.level,
	    .grows = m->grows != NULL && m->grows(&a),
	    .is_fence = (a.method & (STREAM_FENCE | STREAM_MEMBERS)) != 0};
	m->touches(&a, report);
	/* A write in a transaction can abort the owner's earlier one. */
	if (a.owner.len > 0)
		fsm_report(report, &(struct fsm_touch){.object = FSM_NAME,
				       .use = FSM_CHANGES,
				       .name = a.owner});
	return WIRE_OK;
}

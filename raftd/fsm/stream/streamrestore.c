/*
 * streamrestore.c - keep a restore and other clients of a topic apart.
 *
 * The number of a restore is above 0.  Its stream.create fails with CONDITION
 * if the name exists.  Its appends accept `time`, and fail with the cause
 * "offset" unless the option `at` is the end of the partition.  Each read
 * returns their flags `aborted` and `compacted`.  From feature level 17 on,
 * `gap` can replace `count`, with at least 1,000,000,000 offsets.  Its
 * stream.trim sets the start of a partition.
 *
 * Other commands for a hidden topic fail with CONDITION, but stream.create and
 * stream.configure without the option fail with BUSY.
 */
#include "raftd/fsm/stream/streamrestore.h"

#define NAME_LEN_MAX 128 /* length of a name in a message */
#define SETUP (STREAM_CREATE | STREAM_CONFIGURE)
#define CHANGES_TOPIC \
	(SETUP | STREAM_APPEND_VALUES | STREAM_APPEND_DATA | STREAM_TRIM)

static int
shown_len(struct mp_span topic)
{
	return (int)(topic.len < NAME_LEN_MAX ? topic.len : NAME_LEN_MAX);
}

enum wire_status
streamrestore_refuse(
    struct mp_span topic, enum wire_status status, struct wire_error *err)
{
	return kvargs_fail(err, status,
	    "the restore of topic '%.*s' is not complete: finish it with "
	    "'raftsnap load', or delete the topic",
	    shown_len(topic), (const char *)topic.p);
}

enum wire_status
streamrestore_check(
    const struct fsm *f, const struct stream_args *a, struct wire_error *err)
{
	const struct stream_topic *t;

	if ((a->method & CHANGES_TOPIC) == 0)
		return WIRE_OK;
	t = stream_topic(f, a->topic);
	if (a->restore == 0 && (t == NULL || !t->is_hidden))
		return WIRE_OK;
	/* After BUSY, raftd-kafka keeps its note and tries again. */
	if (a->restore == 0)
		return streamrestore_refuse(a->topic,
		    (a->method & SETUP) != 0 ? WIRE_BUSY : WIRE_CONDITION, err);
	if (a->method == STREAM_CREATE
		? t == NULL
		: t != NULL && t->is_hidden && t->restore == a->restore)
		return WIRE_OK;
	return kvargs_fail(err, WIRE_CONDITION,
	    t == NULL ? "the topic '%.*s' was deleted during its restore"
		      : "the topic '%.*s' already exists",
	    shown_len(a->topic), (const char *)a->topic.p);
}

/*
 * callstream.h - read and check calls of a stream group, see
 * raftkit-streams(7).
 *
 * A history contains either calls of stream groups or other calls, never both.
 * The servers assign an offset to each record.  The check verifies that the
 * offsets in all responses are consistent:
 *
 * - each record is stored once and unchanged, at the offset that its writer
 *   received; there are no other records, and no offset is missing;
 * - real time: consider the records of a partition that clients had seen before
 *   an append was sent.  The appended records get higher offsets than all of
 *   them.  The records of a writer stay in order;
 * - the first and the last offset of a partition never decrease;
 * - a batch with a producer number, or with unknown outcome, is stored at most
 *   once, even if it was sent several times;
 * - records that were trimmed, or removed because of their age or the size of
 *   the partition, do not count as lost.  If a listing shows that there are no
 *   limits for age and size, only a trim may remove records.
 *
 * Sorting the calls and the entries in the responses dominates the run time.
 */
#ifndef LOADGEN_JUDGE_HISTORY_CALLSTREAM_H
#define LOADGEN_JUDGE_HISTORY_CALLSTREAM_H

#include "loadgen/judge/calls/callcheck.h"

/* Records in a response: an entry, or all records of a partition. */
struct stream_span {
	uint64_t offset, count;
	uint32_t part;
	/* the content of an entry, or the topic of a partition */
	uint32_t what;
	bool is_limited;
};

/*
 * The additional data of a call.  `topic` and `part` are IDs in the history's
 * table of keys.  `topic` refers to the topic name, and `part` to a partition
 * name such as "topic/3".
 */
struct stream_call {
	uint32_t topic, part; /* HISTORY_NULL: none */
	uint32_t content;     /* content of an append */
	/* requested offset; for an append: offset in the response */
	uint64_t offset;
	uint64_t count; /* number of appended records */
	/* start and end of the partition in the response */
	uint64_t start, end;
	uint64_t producer, epoch, seq;
	/* records in the response, as a range in the `spans` array of struct
	 * streams */
	uint32_t spans, spans_n;
	bool is_numbered;
};

static inline bool
call_is_stream(const struct call *c)
{
	return c->method >= CALL_RECORDS;
}

void streams_release(struct streams *, struct membudget *);

/*
 * Read the request of e->c, which is the next call of the history.  Return 0,
 * -EBADMSG with the reason, or -ENOMEM.
 */
int stream_request(const struct event *, json_t *params);
/*
 * Read the response to e->c.  Return 0, -EBADMSG with the reason, or -ENOMEM.
 */
int stream_result(const struct event *, json_t *result);
/*
 * Return true if the call has a producer number, so that it is executed only
 * once.
 */
bool stream_is_numbered(const struct event *);

/* Check a history of a stream group.  callcheck() calls this function. */
void streamcheck(const struct calls *, const struct callcheck_opts *,
    struct callcheck_result *);

#endif

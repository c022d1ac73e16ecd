/*
 * callstream.h - read calls of a stream group, see raftkit-streams(7).
 *
 * A history contains either calls of stream groups or other calls, never both.
 * The servers assign an offset to each record.
 * calls/streamcheck.h describes the check of these offsets.
 */
#ifndef LOADGEN_JUDGE_HISTORY_CALLSTREAM_H
#define LOADGEN_JUDGE_HISTORY_CALLSTREAM_H

#include "loadgen/judge/history/call_history.h"

/* Records in a response: an entry, or all records of a partition. */
struct stream_span {
	uint64_t offset, count;
	uint32_t part;
	/* the content of an entry, or the topic of a partition */
	uint32_t what;
	bool is_limited;
	bool is_blank; /* a cleaning has overwritten its trimmed values */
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

#endif

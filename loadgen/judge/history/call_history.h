/*
 * call_history.h - a history of whole calls, that is, of complete requests and
 * responses.
 *
 * A call is a raftrpc(5) request together with its response.  In contrast,
 * history.h only stores the keys, values and revisions of operations.
 *
 * The parser splits each call into parts.  A part is a condition, a change or a
 * read, for a single key or a range.  A part also contains the records from the
 * response.  The checks use only the parts, and therefore do not depend on the
 * method of a call.  The parser refuses a call that cannot be checked, and
 * reports its line number.
 *
 * Invariants: calls are sorted by their invocation.  Parts are in request
 * order.  The records of a part are in response order.
 */
#ifndef LOADGEN_JUDGE_HISTORY_CALL_HISTORY_H
#define LOADGEN_JUDGE_HISTORY_CALL_HISTORY_H

#include "loadgen/judge/history/history.h"
#include "loadgen/judge/history/intern.h"
#include "raftctl/lib/base/errtext.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum call_method : uint8_t {
	CALL_PUT,
	CALL_DELETE,
	CALL_APPEND, /* append records to a topic */
	CALL_TXN,
	CALL_GET,
	CALL_LIST,
	CALL_WATCH,
	CALL_LOCK,
	CALL_UNLOCK,
	CALL_RENEW, /* renew a lease */
	/* for stream groups, see callstream.h */
	CALL_RECORDS, /* append records to a given partition */
	CALL_BATCH,
	CALL_MAKE, /* create the partitions of a topic */
	CALL_TRIM,
	CALL_READ,
	CALL_TOPICS,
	CALL_PRODUCER,
	CALL_METHODS
};

enum part_kind {
	/* conditions; the operand is `number` or `value` of struct call_part */
	/* `number` is the revision of the last change; 0: the key does not
	 * exist */
	PART_IF_REV,
	/* `number` is the number of changes since the key was created */
	PART_IF_VERSION,
	PART_IF_VALUE, /* the key has `value` */
	/* the key must exist if `number` is 1, and must not if it is 0 */
	PART_IF_EXISTS,
	PART_IF_LOCK, /* `number` is the token of the lock's holder */
	/* changes and reads; `number` is the TTL of a put in ms */
	PART_PUT,
	PART_DELETE,
	PART_GET,
	PART_LIST
};

enum part_branch : uint8_t { BRANCH_IF, BRANCH_THEN, BRANCH_ELSE };

struct call_record {
	uint64_t rev, create_rev, version, lease;
	/* the call whose response contains the record */
	size_t call;
	/* `value` is HISTORY_NULL for a delete, or if the value is unknown */
	uint32_t key, value;
	bool is_put, is_expiry; /* for events of a watch */
};

struct call_part {
	uint64_t number;
	uint32_t key, value; /* for PART_LIST, `key` is the prefix */
	uint32_t from, to;   /* key range of PART_LIST, or HISTORY_NULL */
	uint32_t records, records_n;
	uint8_t kind, branch;
	bool is_after; /* the list starts after `from` */
	/* the response has a result for this part, possibly with no records */
	bool is_reported;
	bool has_more;
	uint64_t deleted; /* for a delete: number of deleted keys */
};

struct call {
	uint64_t process;
	uint64_t call, ret; /* line numbers; ret can be HISTORY_NEVER */
	uint64_t call_ns, ret_ns;
	/* These numbers increase each time the clock is set back.  Two times
	 * can be compared only if their numbers are equal. */
	uint32_t call_clock, ret_clock;
	uint64_t rev;	  /* revision in the response */
	uint64_t time_ms; /* replicated time in the response, or 0 */
	uint64_t since, token, lease, ttl_ms;
	uint32_t parts, parts_n;
	uint32_t key; /* name of a lock, a topic or a watch */
	enum call_method method;
	enum history_result result;
	bool succeeded; /* the conditions were true, or the lock was acquired */
	bool is_stale;	/* the client accepted stale data */
	bool has_since, is_prefix;
};

/*
 * Additional data for a history of a stream group.  The array `calls` is
 * parallel to the array of the same name in struct calls.
 */
struct streams {
	struct stream_call *calls;
	struct stream_span *spans;
	struct intern contents;
	size_t calls_cap, spans_n, spans_cap;
};

struct calls {
	struct membudget *budget;
	struct streams streams;
	struct intern keys, values;
	struct call *calls;
	struct call_part *parts;
	struct call_record *records;
	size_t calls_n, calls_cap, parts_n, parts_cap, records_n, records_cap;
	uint64_t *open; /* hash table: process -> 1 + index of its last call */
	size_t open_n, open_cap;
	uint64_t index;
	uint64_t latest_ns; /* latest time of all events */
	uint32_t clock;
	bool has_index;
};

/* An event that is being read. */
struct event {
	struct calls *h;
	struct call *c;
	json_t *json;
	struct errtext *et;
};

/* Store `what` as the error message, and return -EBADMSG. */
int event_bad(const struct event *, const char *what);
/* Set *id to the ID of the bytes in a JSON string or in {"b64": string}. */
int event_bytes(
    const struct event *, struct intern *, const json_t *, uint32_t *id);
/*
 * Read the number in the member `name` of an object.  If there is no such
 * member, *out is unchanged.
 */
int event_number(
    const struct event *, const json_t *o, const char *name, uint64_t *out);

void calls_init(struct calls *, struct membudget *);
void calls_release(struct calls *);

/* Return true if this JSON object is an event from a history of whole calls. */
bool calls_detect(const char *text, size_t len);
/*
 * Add the event in this line.  Return 0, -EBADMSG with the reason, or -ENOMEM.
 */
int calls_add(struct calls *, const char *text, size_t len, uint64_t line,
    struct errtext *);

/* Add an event that was already parsed. */
int calls_add_event(struct calls *, json_t *, uint64_t line, struct errtext *);

/*
 * In a topic, the server derives each record's key from the revision of the
 * append.  Derive the keys of all records that were appended or may have been
 * appended, and add them to the table `keys`.  Return 0 or -ENOMEM.
 */
int calls_add_record_keys(struct calls *);
/*
 * Return the key of a record in a topic, or HISTORY_NULL.  `place` is the
 * position of the record in the request that appended it.
 */
uint32_t calls_topic_key(
    const struct calls *, uint32_t topic, uint64_t rev, uint32_t place);
/* Return the topic that contains the record with this key, or HISTORY_NULL. */
uint32_t calls_topic_of(const struct calls *, uint32_t key);

const char *calls_method_name(unsigned method);

#endif

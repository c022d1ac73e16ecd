/*
 * recorder.h - write a history of operations.
 *
 * A history has one line for the start and one line for the end of each
 * operation.  Each line contains a JSON object.
 *
 * loadgen-history(5) describes the format.  The recorder formats the lines
 * itself and buffers them, so that recording an operation takes only a fraction
 * of a microsecond.
 */
#ifndef LOADGEN_LOAD_RECORDER_H
#define LOADGEN_LOAD_RECORDER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"

#define RECORDER_BUFFER (1u << 20)

struct recorder;

enum record_type { RECORD_INVOKE, RECORD_OK, RECORD_FAIL, RECORD_INFO };

enum record_value {
	RECORD_NO_VALUE,
	RECORD_NULL, /* the read found no key */
	RECORD_ONE,  /* one value: value[0] */
	RECORD_PAIR, /* a cas: expected value[0], new value[1] */
};

struct record_line {
	uint64_t time_ns;
	uint64_t process;
	enum record_type type;
	const char *f;	 /* "put", "get", "append", "delete" or "cas" */
	const char *key; /* needs no escapes in JSON */
	enum record_value kind;
	struct mp_span value[2];
	uint64_t rev;	  /* 0: unknown */
	bool not_swapped; /* a cas found a different value */
};

/*
 * Create a history, or write to standard output if the path is "-".  Return 0
 * or -errno.
 */
int recorder_open(const char *path, struct recorder **);
void recorder_write(struct recorder *, const struct record_line *);
/*
 * Record a request, for a history of whole calls (see call_history.h).
 * `request` is the array that was sent: type, msgid, method and parameters.
 * Strings that JSON would have to escape are written as {"b64": ...}.
 */
void recorder_request(struct recorder *, uint64_t process, uint64_t time_ns,
    struct mp_span request);
/* Record the result in a response, for a history of whole calls. */
void recorder_result(struct recorder *, uint64_t process, uint64_t time_ns,
    struct mp_span result);
/*
 * Record that a request ended without a result, for a history of whole calls.
 * The type is RECORD_FAIL or RECORD_INFO.
 */
void recorder_end(
    struct recorder *, uint64_t process, uint64_t time_ns, enum record_type);

/*
 * Flush the buffer and free the recorder.  The recorder can be NULL.  Return 0,
 * or the first error since recorder_open().
 */
int recorder_close(struct recorder *);

#endif

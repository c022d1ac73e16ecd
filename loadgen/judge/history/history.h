/*
 * history.h - recorded operations of clients and their results, for the checks
 * of loadgen.
 *
 * A history is a sequence of events in the order in which they happened.  Each
 * event is the invocation or the completion of an operation.
 * loadgen-history(5) describes the file format.  In memory, each operation is
 * one struct with the numbers of its two events.  Events are numbered from 1.
 * In a history from a file, the number of an event is its line number.
 *
 * Invariants: operations are sorted by their invocation; `call` < `ret`; a
 * process has at most one open operation; no two events have the same number.
 *
 * Ownership: the caller owns the history, and the history owns all its data.
 * Only history_read() does input and output; no function uses a clock.
 */
#ifndef LOADGEN_JUDGE_HISTORY_HISTORY_H
#define LOADGEN_JUDGE_HISTORY_HISTORY_H

#include "loadgen/judge/history/intern.h"
#include "raftctl/lib/base/errtext.h"

#include <stdbool.h>
#include <stdint.h>

/*
 * Longest line in bytes.  The store limits a value to 1M, but appends can make
 * a value many times longer.  JSON can need six bytes for each byte, and a cas
 * has two values.
 */
#define HISTORY_LINE_LEN_MAX (64u * 1024 * 1024)

/* value of `ret` if the operation did not complete */
#define HISTORY_NEVER UINT64_MAX
#define HISTORY_NO_TIME UINT64_MAX
#define HISTORY_NULL UINT32_MAX /* as a value: the key does not exist */

enum history_f : uint8_t {
	HISTORY_GET,
	HISTORY_PUT,
	HISTORY_APPEND,
	HISTORY_DELETE,
	HISTORY_CAS,
	HISTORY_F_N,
	/* A transaction: atomic reads and writes of several keys.  Transactions
	 * occur only in the formats described in jepsen.h.  A history with
	 * transactions has no other operations. */
	HISTORY_TXN
};

/* A read or write of a transaction. */
struct history_step {
	enum history_step_kind {
		HISTORY_STEP_WRITE,
		HISTORY_STEP_READ,
		HISTORY_STEP_UNKNOWN /* a read with an unknown result */
	} kind;
	uint32_t key, value;
};

enum history_result : uint8_t {
	HISTORY_UNKNOWN, /* can take effect at any later time, or never */
	HISTORY_OK,	 /* took effect between `call` and `ret` */
	/* never took effect; gives no information about the state */
	HISTORY_FAIL
};

struct history_op {
	uint64_t process;
	/* event numbers of the invocation and the completion; `ret` can be
	 * HISTORY_NEVER */
	uint64_t call, ret;
	/* times of these two events, or HISTORY_NO_TIME */
	uint64_t call_ns, ret_ns;
	uint64_t rev;	/* revision in the response, if has_rev */
	uint32_t group; /* the Raft group of rev */
	uint32_t key;	/* index in keys */
	/* For a put or an append, `arg` is the index of the value.  For a cas,
	 * `arg` is the index of the expected value, and `arg2` is the index of
	 * the new value.  For a transaction, `arg` is the index of the first
	 * step, and `arg2` is the number of steps. */
	uint32_t arg, arg2;
	uint32_t out; /* successful get: index of the value that was read */
	enum history_f f;
	enum history_result result;
	bool swapped; /* successful cas: the expected value was found */
	bool has_rev;
};

/* Return true if the operation is a cas that found a different value. */
static inline bool
history_is_refused(const struct history_op *op)
{
	return op->f == HISTORY_CAS && op->result == HISTORY_OK && !op->swapped;
}

struct calls;
struct history_open;

struct history {
	struct membudget *budget;
	struct history_op *ops;
	size_t ops_n, ops_cap;
	struct history_step *steps; /* steps of transactions */
	size_t steps_n, steps_cap;
	uint64_t events; /* number of the last event */
	struct intern keys, values;
	struct history_open *open; /* hash table by process */
	size_t open_n, open_cap;
};

/* A key or a value.  If data is NULL, the value is null. */
struct history_bytes {
	const void *data;
	size_t len;
};

struct history_call {
	uint64_t process;
	uint64_t time_ns; /* time of the event, or HISTORY_NO_TIME */
	struct history_bytes key;
	struct history_bytes arg, arg2; /* see history_op */
	/* txn: number of steps, which the caller must have added with
	 * history_add_step() */
	uint32_t steps_n;
	enum history_f f;
};

struct history_done {
	uint64_t process;
	uint64_t time_ns;
	uint64_t rev;
	uint32_t group;
	struct history_bytes out; /* the value that a successful get returned */
	/* for a successful txn: number of steps.  The caller must have added
	 * the steps again, this time with the results of the reads. */
	uint32_t steps_n;
	enum history_result result;
	bool swapped; /* for a successful cas */
	bool has_rev;
};

void history_init_empty(struct history *, struct membudget *);
void history_release(struct history *);

/*
 * Add the next event.  A process must complete its open operation before it
 * invokes the next one.  Return -EBADMSG with the reason if the process
 * violates this rule, if it completes an operation that is not open, or if a
 * value is missing.  Return -ENOMEM if the memory budget is used up.  After an
 * error, the history is unchanged.
 */
int history_invoke(
    struct history *, const struct history_call *, struct errtext *);
int history_complete(
    struct history *, const struct history_done *, struct errtext *);

/*
 * Add a step of a transaction, for the next call of history_invoke() or
 * history_complete().  Return 0 or -ENOMEM.
 */
int history_add_step(struct history *, enum history_step_kind,
    const struct history_bytes *key, const struct history_bytes *value);

/* The options of history_read(). */
struct history_read_opts {
	/* lines can omit "key"; they then refer to the empty key */
	bool keyless;
	bool register_only; /* reject append and delete operations */
	/* For the formats described in jepsen.h: the initial value of every
	 * key.  A key with this value is treated as absent.  `data` can be
	 * NULL. */
	struct history_bytes initial;
	/* If the file contains complete requests and responses, they are stored
	 * here instead of in the history.  In this case, calls->calls_n is not
	 * 0 afterwards. */
	struct calls *calls;
	/* Called regularly; can be NULL.  If this function returns true,
	 * reading stops. */
	bool (*expired_cb)(void *arg);
	void *expired_arg;
};
/*
 * Read all events from a descriptor, and add them to the history.
 * loadgen-history(5) and jepsen.h describe the accepted formats.  Return 0,
 * -EBADMSG with a text such as "line 12: ...", -ENOMEM, -ETIMEDOUT, or -errno
 * of read(2).
 */
int history_read(struct history *, int fd, const struct history_read_opts *,
    struct errtext *);

/* Return a name such as "get" or "put", or NULL for an invalid number. */
const char *history_f_name(unsigned f);

#endif

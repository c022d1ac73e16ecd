/*
 * operations.h - single operations of a load: create requests, interpret
 * responses, and record both.
 *
 * Each value begins with a unique number.  Filler bytes follow the number, so
 * that the value has the requested size.  When loadgen reads a value, it
 * verifies the filler and writes only the number into the history.  If the mix
 * of operations contains `append`, values have no filler.
 */
#ifndef LOADGEN_LOAD_OPERATIONS_H
#define LOADGEN_LOAD_OPERATIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "loadgen/load/recorder.h"
#include "loadgen/load/run_options.h"
#include "loadgen/load/store_ops.h"
#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

struct op {
	enum work_op kind;
	bool second;   /* true for the put of a read-modify-write */
	bool measured; /* the operation began after the warm-up */
	uint64_t key;  /* number of the key */
	uint64_t id;   /* number of the value to write */
	uint64_t old;  /* cas: number of the expected value */
	uint64_t process;
	struct call_state state;
};

struct ops {
	const struct run_options *opt;
	struct work *work;
	struct recorder *recorder; /* NULL: no history */
	uint64_t next_id;
	uint64_t absent; /* number of measured reads that found no key */
	/* number of measured operations whose condition was false */
	uint64_t not_swapped;
	/* for each key, the number at the start of its last known value; NULL
	 * if the mix contains no `cas` */
	uint64_t *known;
	uint8_t *value;	     /* buffer for a value with its filler */
	uint8_t *old;	     /* buffer for the expected value of a cas */
	uint32_t value_size; /* 0: no filler */
	char key[RUN_PREFIX_MAX + 24];
	struct mp_buf reads; /* encoded options of a get; empty: none */
	bool by_calls;	     /* the history contains complete requests */
	/* for ifrev and txn: last known revision of each key */
	uint64_t *revs;
};

/*
 * Prepare the operations.  `recorder` is NULL if there is no history.  The
 * recorder still belongs to the caller.  Return 0 or -ENOMEM.
 */
int ops_init(
    struct ops *, const struct run_options *, struct work *, struct recorder *);
void ops_release(struct ops *);

bool op_is_write(const struct op *);

/*
 * Append the request to `out`, and record the invocation.  The caller must have
 * set the kind and the key of the operation.
 */
void ops_put_request(struct ops *, struct op *, uint32_t msgid,
    uint64_t time_ns, struct mp_buf *out);
/*
 * Interpret the result in a response.  Return WIRE_OK, or WIRE_PROTOCOL_ERROR
 * if the result is invalid.  Set *has_second_part if the operation needs a
 * second request, such as the put of a read-modify-write.  The caller must then
 * call ops_put_request() again.
 */
enum wire_status ops_read_response(struct ops *, struct op *,
    struct mp_span result, uint64_t time_ns, bool *has_second_part);
/*
 * Record that an operation failed.  With WIRE_UNKNOWN, the outcome is unknown.
 * With any other status, the operation had no effect.
 */
void ops_failed(struct ops *, struct op *, enum wire_status, uint64_t time_ns);

/*
 * Return the value for this number, including the filler.  The value is valid
 * until the next call.
 */
struct mp_span ops_value(struct ops *, uint64_t id);

enum ops_origin {
	OPS_FOREIGN,   /* no load writes such a value */
	OPS_UNCERTAIN, /* a load or a user, such as "42" or "7,12," */
	OPS_OWN	       /* the filler proves that a load has written it */
};

/* Find out from its bytes who has written a value. */
enum ops_origin ops_find_origin(struct mp_span value);
/* Return true if this load can write values that are OPS_UNCERTAIN. */
bool ops_writes_uncertain(const struct run_options *);
/* Return the key with this number.  The key is valid until the next call. */
struct mp_span ops_key(struct ops *, uint64_t key);

#endif

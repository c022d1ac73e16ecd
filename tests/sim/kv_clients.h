/*
 * kv_clients.h - clients and the history of their operations.
 *
 * Each client has at most one open operation.  If a write belongs to a session,
 * the client retries it on any server, with up to 20 attempts.  It sends other
 * operations once, except some commands of a stream group.  Each written
 * value contains the ID of its operation ("o17.").  The checker therefore knows
 * the operation of each log entry, and compares its result with the response to
 * the client.
 *
 * The history is checked during the run.  The log determines the order: a write
 * takes effect at its index.  A read takes effect between the index of the
 * version that it returned and the next version.  Both take effect after all
 * operations that were complete before they began.  The lowest possible index
 * is always the best choice, so one pass is enough.  A violation is found at
 * the response that proves it.
 */
#ifndef TESTS_SIM_KV_CLIENTS_H
#define TESTS_SIM_KV_CLIENTS_H

#include "tests/sim/expected.h"
#include "tests/sim/sim.h"

enum op_kind {
	OP_PUT,
	OP_GET,
	OP_CAS,
	OP_APPEND,
	OP_DELETE,
	/* The following kinds occur only in some runs, see choose_extra(). */
	OP_IMPORT, /* put an entry of MODEL_TOPIC with a chosen ID */
	OP_ENTRY,  /* append an entry to MODEL_TOPIC */
	OP_ALARM_ON,
	OP_ALARM_OFF,
	/* The knob compound_ppm enables these kinds, see txn_clients.h. */
	OP_TXN,
	OP_INCR,
	OP_LIST,
	OP_KIND_COUNT
};

/*
 * Operations on a stream group, see stream_clients.h.  STREAM_OP_READ and later
 * ones are reads.
 */
enum stream_op {
	STREAM_OP_CREATE,
	STREAM_OP_VALUES,   /* append */
	STREAM_OP_BATCH,    /* stream.append */
	STREAM_OP_NUMBERED, /* stream.append with a sequence number */
	STREAM_OP_TRIM,
	STREAM_OP_COMMIT, /* commit a reader's position */
	/* stream_txn_clients.h: */
	STREAM_OP_TXN_BATCH,
	STREAM_OP_TXN_NUMBERED,
	STREAM_OP_TXN_COMMIT,
	STREAM_OP_END,
	STREAM_OP_FENCED_COMMIT, /* not in a transaction */
	STREAM_OP_FENCE,
	STREAM_OP_FORGET,
	/* stream_cleaners.h: */
	STREAM_OP_CONFIGURE,
	STREAM_OP_CLEAN,
	STREAM_OP_REWRITE,
	STREAM_OP_REPLACE,
	STREAM_OP_RESTORE, /* stream_restores.h */
	STREAM_OP_READ,
	STREAM_OP_POSITION,
	STREAM_OP_UNCOMMITTED, /* STREAM_OP_READ with this option */
	STREAM_OP_OVERDUE,
	STREAM_OP_PENDING, /* STREAM_OP_POSITION with this option */
	STREAM_OP_TOPICS,
	STREAM_OP_DIRTY,
	STREAM_OP_RESTORED, /* a read, see stream_restores.h */
};

enum op_outcome {
	OUTCOME_OPEN,
	OUTCOME_DONE,
	OUTCOME_NOT_APPLIED,
	OUTCOME_UNKNOWN,
};

struct op {
	uint64_t id;
	enum op_kind kind;
	enum op_outcome outcome;
	unsigned client, key;
	uint64_t expect; /* CAS: the operation that wrote the expected value */
	uint64_t seq;	 /* number in the client's session; 0: no session */
	/* With the option if_seq: the operation that must have succeeded. */
	const struct op *earlier;
	bool is_out_of_order; /* the model has refused it for that reason */
	unsigned tries;	      /* number of attempts, on any servers */
	bool maybe_applied;   /* the outcome of one attempt is unknown */
	uint64_t invoked, sent, returned;
	uint64_t floor; /* highest index that was complete before it began */
	uint64_t index; /* committed here; 0: not committed */
	bool model_succeeded; /* the model's result at that index */
	uint64_t model_rev;
	/* If not empty: the method and its params, until the operation ends. */
	struct mp_buf command;
	bool is_stale; /* a read that may return an old state */
	/* For a stream group, where key is the partition: */
	enum stream_op stream_op;
	uint64_t offset;       /* requested offset */
	uint64_t count;	       /* number of records */
	uint64_t epoch, batch; /* the producer's */
	uint64_t model_offset;
	unsigned owner;	 /* of its transaction */
	bool is_refused; /* the response says that nothing was appended */
};

void clients_init(struct sim *);
void clients_free(struct clients *);
void clients_event(struct sim *, const struct event *);
/* Called by the host of a server. */
void clients_reply(struct sim *, unsigned server, uint64_t client,
    const struct piece *, unsigned count);
/*
 * Close the connections to a server that died.  With power, its clients are not
 * notified and wait for their timeout.
 */
void clients_server_down(struct sim *, unsigned server, bool power);
void clients_disconnect(struct sim *, unsigned client);
/* Start no new operations.  Open ones continue until they get a response. */
void clients_stop(struct sim *);
/* Start operations again, only on these servers. */
void clients_resume(struct sim *, uint32_t servers);
unsigned clients_open_ops(const struct sim *);
/* Return the servers that have an open operation, one bit each. */
uint32_t clients_busy_servers(const struct sim *);

struct op *clients_op(struct sim *, uint64_t id); /* NULL: no such operation */
uint64_t clients_op_count(const struct sim *);
/* Return true if the knob compound_ppm selects the next operation. */
bool clients_draw_compound(const struct sim *, struct prng *);
/* Write the value that operation id writes. */
void clients_put_value(struct sim *, struct mp_buf *, uint64_t id);
/* Add the options for the operation's session: CLIENT_SESSION_PAIRS pairs. */
#define CLIENT_SESSION_PAIRS 3
void clients_put_session(struct mp_buf *, const struct op *);
/*
 * Check that the response to op->command is that of an entry that was committed
 * while the operation was open.  Return false after a violation.
 */
bool clients_check_response(struct sim *, const struct op *,
    const struct expected *, enum wire_status, struct mp_span result);

#endif

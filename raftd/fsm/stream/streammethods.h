/*
 * streammethods.h - the table of the methods of stream groups.
 */
#ifndef RAFTD_FSM_STREAM_STREAMMETHODS_H
#define RAFTD_FSM_STREAM_STREAMMETHODS_H

#include "raftd/fsm/fsm.h"
#include "raftd/fsm/stream/state/streamargs.h"

/* Apply a command.  `reply` and the error can be NULL. */
typedef enum wire_status stream_apply_fn(struct fsm *,
    const struct fsm_command *, const struct stream_args *,
    struct mp_buf *reply, struct wire_error *);
typedef void stream_query_fn(
    const struct fsm *, const struct stream_args *, struct mp_buf *reply);

struct stream_row {
	struct fsm_method is;
	struct stream_syntax syntax;
	void (*touches)(const struct stream_args *, const struct fsm_report *);
	stream_apply_fn *apply; /* of a command */
	/* Return true if the command needs disk space.  NULL: never. */
	bool (*grows)(const struct stream_args *);
	stream_query_fn *query; /* NULL for a query that scans the log */
};

/* Return row i, or NULL after the last row. */
const struct stream_row *streammethods_at(size_t i);
/*
 * Parse a request, and set *row unless `row` is NULL.  Return WIRE_OK, or set
 * *err and return its status.  `err` can be NULL.
 */
enum wire_status streammethods_read(struct mp_span method,
    struct mp_span params, const struct stream_row **row, struct stream_args *,
    struct wire_error *err);
/* Parse an entry, except the options of later levels.  Return success. */
bool streammethods_read_known(
    struct mp_span method, struct mp_span params, struct stream_args *);
/* Implement the members of struct fsm_ops and struct fsm_log_ops. */
const struct fsm_method *streammethods_describe(size_t i);
enum wire_status streammethods_accept(const struct fsm_command *,
    struct fsm_traits *, const struct fsm_report *, struct wire_error *);
bool streammethods_scans(struct mp_span method);

/* Handlers in stream.c. */
stream_apply_fn stream_apply_append, stream_apply_create, stream_apply_delete,
    stream_apply_trim, stream_apply_other;
stream_query_fn stream_query_overdue;
/* Handlers in streamlist.c. */
stream_query_fn stream_query_topics, stream_query_positions,
    stream_query_readers;
/* Handler in streamlag.c. */
stream_query_fn stream_query_lag;
/* Handlers in streamwriters.c. */
stream_query_fn stream_query_producers, stream_query_held;

#endif

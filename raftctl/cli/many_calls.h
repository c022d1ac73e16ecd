/*
 * many_calls.h - send many requests at the same time, so that they share their
 * round trips.  These functions print no errors.
 */
#ifndef RAFTCTL_CLI_MANY_CALLS_H
#define RAFTCTL_CLI_MANY_CALLS_H

#include "raftctl/cli/cli.h"

struct cli_request {
	const char *method;
	struct mp_buf params;
	struct client_answer answer;
	struct cli_window *window; /* private */
};

enum cli_limit_scope {
	CLI_LIMIT_ALL, /* the time limit covers all requests */
	CLI_LIMIT_EACH /* it restarts for each request */
};

/*
 * Send the requests on the command's connection, and set each answer.  The
 * servers may execute them in any order.  Once a request has found no server,
 * the unsent ones fail with its error.
 */
void cli_call_many(struct cli *, struct cli_request *const *, size_t count,
    unsigned flags, enum cli_limit_scope);
/*
 * Do the same for reads with a limit for each, but stop once the results have
 * CLI_HELD_BYTES.  Return how many of the first requests have an answer.
 */
#define CLI_HELD_BYTES (4 * 1024 * 1024)
size_t cli_read_some(struct cli *, struct cli_request *const *, size_t count);
void cli_request_release(struct cli_request *);

/* A read without params, which needs a connection of its own. */
struct cli_question {
	const char *endpoints; /* NULL: any server that has the group */
	const char *group;
	struct client_answer answer; /* the caller releases answer.result */
	struct client_set *set;	     /* private */
	struct client *client;	     /* private */
};

/* Return how many questions the caller should ask at the same time. */
#define CLI_QUESTIONS_MAX 32
unsigned cli_questions_at_once(void);
/*
 * Ask all questions, and set each answer.  `limit_ms` applies on a fast link.
 * A slow link gets time for `connections` attempts in a row.
 */
void cli_ask_many(const struct cli *, const char *method, struct cli_question *,
    size_t count, uint32_t limit_ms, unsigned connections);

#endif

/*
 * task_socket.h - the connection of a task to a gateway process.
 */
#ifndef TESTS_SIM_GATEWAYS_TASK_SOCKET_H
#define TESTS_SIM_GATEWAYS_TASK_SOCKET_H

#include "tests/sim/gateways/tasks.h"

/* A struct that is zero is a closed socket.  Close it before the task ends. */
struct task_socket {
	struct task *task;
	struct link_end *end; /* NULL: closed */
	bool has_ended;	      /* the process has closed its end */
	unsigned unanswered;  /* sends minus calls of socket_consume() */
	struct mp_buf in;     /* received bytes that were not consumed */
};

/* Return false if the process accepts no clients. */
bool socket_open(struct task_socket *, struct task *, unsigned node,
    enum service, const char *who);
void socket_send(struct task_socket *, const void *, size_t);
/*
 * Wait until s->in has at least `len` bytes.  Return false at the time `until`,
 * or if the process has closed the connection.
 */
bool socket_await(struct task_socket *, size_t len, uint64_t until);
void socket_consume(struct task_socket *, size_t len);
/*
 * Close the socket.  Its requests may still arrive.  If `strays` is not NULL,
 * it is one higher until the process has closed the connection, too, and the
 * process may learn of the close only much later.
 */
void socket_close(struct task_socket *, unsigned *strays);

#endif

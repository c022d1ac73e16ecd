/*
 * password_queue.c - hash passwords outside the event loop.
 */
#include "raftd/gateway_common/password_queue.h"

#include <assert.h>
#include <stdlib.h>

#include "raftd/gateway_common/process.h"

/* The first job of the queue is running.  Its thread owns `work`. */
struct password_job {
	struct process *process;
	struct password_queue *queue;
	struct password_waiter waiter;
	struct password_work work;
	bool is_running;
	TAILQ_ENTRY(password_job) link;
};

static void finished_cb(void *);

static const struct conn *
client_of(const struct password_job *j)
{
	return j->waiter.conn_of(j->waiter.ctx);
}

static void
compute_hash(void *arg)
{
	password_compute(&((struct password_job *)arg)->work);
}

static bool
start_job(struct password_job *j)
{
	const struct process_job job = {compute_hash, finished_cb, j};

	j->is_running = j->process->env->job_start(j->process, &job);
	return j->is_running;
}

static void
free_job(struct password_job *j)
{
	explicit_bzero(j, sizeof(*j));
	free(j);
}

static void
end_job(struct password_queue *q, struct password_job *j, bool is_done)
{
	TAILQ_REMOVE(q, j, link);
	assert(TAILQ_FIRST(q) != j);
	j->waiter.done_cb(is_done ? &j->work : NULL, j->waiter.ctx);
	free_job(j);
}

static void
finished_cb(void *arg)
{
	struct password_job *j = arg;
	struct password_queue *q = j->queue;

	end_job(q, j, j->work.hash[0] != '\0' && client_of(j) != NULL);
	while ((j = TAILQ_FIRST(q)) != NULL && !j->is_running &&
	       (client_of(j) == NULL || !start_job(j)))
		end_job(q, j, false);
}

/* Drop the jobs of disconnected clients, and check the limits for a new job. */
static bool
has_room(struct password_queue *q, const struct conn *conn)
{
	struct password_job *j, *next;
	unsigned all = 0, own = 0;

	for (j = TAILQ_FIRST(q); j != NULL; j = next) {
		next = TAILQ_NEXT(j, link);
		own += client_of(j) == conn;
		if (client_of(j) == NULL && !j->is_running)
			end_job(q, j, false);
		else
			all++;
	}
	return all < PASSWORD_JOBS_MAX && own < PASSWORD_CONN_JOBS_MAX;
}

bool
password_queue_add(struct password_queue *q, struct process *d,
    struct password_input in, const struct password_waiter *w)
{
	struct password_job *j =
	    has_room(q, w->conn_of(w->ctx)) ? malloc(sizeof(*j)) : NULL;

	if (j == NULL)
		return false;
	*j = (struct password_job){.process = d, .queue = q, .waiter = *w};
	in.cost = d->env->password_cost;
	if (!process_random(d, in.random, sizeof(in.random)) ||
	    !password_prepare(&j->work, &in) ||
	    (TAILQ_EMPTY(q) && !start_job(j))) {
		free_job(j);
		return false;
	}
	TAILQ_INSERT_TAIL(q, j, link);
	return true;
}

void
password_queue_release(struct password_queue *q)
{
	struct password_job *j;

	while ((j = TAILQ_FIRST(q)) != NULL) {
		if (j->is_running)
			j->process->env->job_cancel(j->process);
		end_job(q, j, false);
	}
}

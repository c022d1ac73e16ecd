/*
 * password_queue.c - hash passwords outside the event loop.
 */
#include "raftd/gateway_common/password_queue.h"

#include <bsd/stdlib.h>

#include "raftd/gateway_common/connection.h"

struct password_job {
	struct process *process;
	struct password_queue *queue;
	struct password_waiter waiter;
	struct password_work work;
	struct fair_node *place;
};

static void finished_cb(void *);

static void
compute_hash(void *arg)
{
	password_compute(&((struct password_job *)arg)->work);
}

static bool
start_job(struct password_job *j)
{
	const struct process_job job = {compute_hash, finished_cb, j};

	if (j->process->env->job_start(j->process, &job))
		j->queue->running = j;
	return j->queue->running == j;
}

static void
end_job(struct password_job *j, bool is_done)
{
	const struct password_waiter *w = &j->waiter;

	w->done_cb(is_done && w->conn_of(w->ctx) ? &j->work : NULL, w->ctx);
	freezero(j, sizeof(*j));
}

static void
finished_cb(void *arg)
{
	struct password_job *j = arg;
	struct password_queue *q = j->queue;

	/* The job stays `running`, so none from done_cb() skips its turn. */
	end_job(j, j->work.hash[0] != '\0');
	q->running = NULL;
	while (q->running == NULL && (j = fair_take(&q->waiting)) != NULL)
		if (j->waiter.conn_of(j->waiter.ctx) == NULL || !start_job(j))
			end_job(j, false);
}

static bool
start_or_enqueue(struct password_job *j, struct fair_sender sender)
{
	const struct fair_item item = {
	    .request = j, .place = &j->place, .cost = 1, .bytes = 1};

	return j->queue->running == NULL
		   ? start_job(j)
		   : fair_add(&j->queue->waiting, sender, item);
}

bool
password_queue_add(struct password_queue *q, struct process *d,
    struct password_input in, const struct password_waiter *w)
{
	const struct conn *c = w->conn_of(w->ctx);
	struct password_job *j;

	if (c == NULL ||
	    fair_exceeds_share(&q->waiting, c->sender, 1, PASSWORD_JOBS_MAX) ||
	    (j = malloc(sizeof(*j))) == NULL)
		return false;
	*j = (struct password_job){.process = d, .queue = q, .waiter = *w};
	in.cost = d->env->password_cost;
	if (process_random(d, in.random, sizeof(in.random)) &&
	    password_prepare(&j->work, &in) && start_or_enqueue(j, c->sender))
		return true;
	freezero(j, sizeof(*j));
	return false;
}

void
password_queue_release(struct password_queue *q)
{
	struct password_job *j = q->running;

	if (j != NULL) {
		j->process->env->job_cancel(j->process);
		end_job(j, false);
	}
	while ((j = fair_take(&q->waiting)) != NULL)
		end_job(j, false);
	q->running = NULL;
}

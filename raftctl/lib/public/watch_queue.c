/*
 * watch_queue.c - pass the results of a watch from its thread to the program.
 */
#include "raftctl/lib/public/watch_queue.h"

#include <sys/eventfd.h>
#include <unistd.h>

/* The last revision can exceed this limit, because it is never split. */
#define QUEUE_LEN_MAX ((size_t)1024 * 1024)

int
watch_queue_init(struct watch_queue *q)
{
	q->mutex = (pthread_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	q->resumed = (pthread_cond_t)PTHREAD_COND_INITIALIZER;
	STAILQ_INIT(&q->results);
	q->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	return q->fd < 0 ? status_no_descriptor() : RAFTKIT_OK;
}

void
watch_queue_release(struct watch_queue *q)
{
	struct raftkit_result *r;

	while ((r = STAILQ_FIRST(&q->results)) != NULL) {
		STAILQ_REMOVE_HEAD(&q->results, link);
		raftkit_result_free(r);
	}
	if (q->fd >= 0)
		(void)close(q->fd);
	(void)pthread_cond_destroy(&q->resumed);
	(void)pthread_mutex_destroy(&q->mutex);
}

static size_t
memory_len(const struct raftkit_result *r)
{
	size_t len = sizeof(*r) + r->cap * sizeof(*r->rows);

	for (size_t i = 0; i < r->count; i++)
		len += r->rows[i].record.key_len + r->rows[i].record.value_len;
	return len;
}

static void
update_descriptor(struct watch_queue *q)
{
	const bool has_items =
	    !STAILQ_EMPTY(&q->results) || q->error.status != RAFTKIT_OK;
	eventfd_t count;

	if (has_items && !q->is_readable)
		(void)eventfd_write(q->fd, 1);
	else if (!has_items && q->is_readable)
		(void)eventfd_read(q->fd, &count);
	q->is_readable = has_items;
}

bool
watch_queue_await_room(struct watch_queue *q)
{
	bool may_continue;

	(void)pthread_mutex_lock(&q->mutex);
	while (!q->is_stopped &&
	       (q->len >= QUEUE_LEN_MAX || q->error.status != RAFTKIT_OK))
		(void)pthread_cond_wait(&q->resumed, &q->mutex);
	may_continue = !q->is_stopped;
	(void)pthread_mutex_unlock(&q->mutex);
	return may_continue;
}

void
watch_queue_add(struct watch_queue *q, struct raftkit_result *r)
{
	(void)pthread_mutex_lock(&q->mutex);
	STAILQ_INSERT_TAIL(&q->results, r, link);
	q->len += memory_len(r);
	update_descriptor(q);
	(void)pthread_mutex_unlock(&q->mutex);
}

void
watch_queue_add_error(struct watch_queue *q, int status)
{
	(void)pthread_mutex_lock(&q->mutex);
	status_save(&q->error, status);
	update_descriptor(q);
	(void)pthread_mutex_unlock(&q->mutex);
}

void
watch_queue_set_outage(struct watch_queue *q, int status)
{
	(void)pthread_mutex_lock(&q->mutex);
	status_save(&q->outage, status);
	(void)pthread_mutex_unlock(&q->mutex);
}

int
watch_queue_take(struct watch_queue *q, struct raftkit_result **out)
{
	int status = RAFTKIT_OK;

	(void)pthread_mutex_lock(&q->mutex);
	*out = STAILQ_FIRST(&q->results);
	if (*out != NULL) {
		STAILQ_REMOVE_HEAD(&q->results, link);
		q->len -= memory_len(*out);
	} else if (q->error.status != RAFTKIT_OK) {
		status = status_restore(&q->error);
		q->error.status = RAFTKIT_OK;
	} else if (q->outage.status != RAFTKIT_OK) {
		status = status_restore(&q->outage);
	} else {
		status = status_set(
		    RAFTKIT_TIMEOUT, "timeout: no change has arrived");
	}
	update_descriptor(q);
	/* Do not wake the thread for each single result of a backlog. */
	if (q->len < QUEUE_LEN_MAX / 2)
		(void)pthread_cond_signal(&q->resumed);
	(void)pthread_mutex_unlock(&q->mutex);
	return status;
}

void
watch_queue_stop(struct watch_queue *q)
{
	(void)pthread_mutex_lock(&q->mutex);
	q->is_stopped = true;
	(void)pthread_cond_signal(&q->resumed);
	(void)pthread_mutex_unlock(&q->mutex);
}

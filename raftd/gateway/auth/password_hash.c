/*
 * password_hash.c - hash passwords with yescrypt, outside the event loop.
 */
#include "raftd/gateway/auth/password_hash.h"

#include <assert.h>
#include <crypt.h>
#include <event2/event.h>
#include <event2/event_struct.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"

#define YESCRYPT "$y$"

/* The first job of the queue is running.  Its thread owns the strings. */
struct password_job {
	struct exchange *x;
	password_cb *then;
	char password[PASSWORD_LEN_MAX + 1];
	char hash[CRYPT_OUTPUT_SIZE]; /* the salt, then the result or "" */
	pthread_t thread;
	int fd; /* readable when the thread has finished */
	struct event finished;
	TAILQ_ENTRY(password_job) link;
};

static void run_first_job(struct password_queue *);

static void *
hash_thread(void *arg)
{
	struct password_job *j = arg;
	struct crypt_data work = {.initialized = 0};
	const char *hash = NULL;

	if (j->hash[0] != '\0' || crypt_gensalt_rn(YESCRYPT, 0, NULL, 0,
				      j->hash, sizeof(j->hash)) != NULL)
		hash = crypt_rn(j->password, j->hash, &work, sizeof(work));
	j->hash[0] = '\0';
	if (hash != NULL)
		memcpy(j->hash, hash, strlen(hash) + 1);
	explicit_bzero(&work, sizeof(work));
	(void)eventfd_write(j->fd, 1);
	return NULL;
}

/* Free a job, and continue its request.  An empty hash means an error. */
static void
end_job(struct password_queue *q, struct password_job *j, const char *hash)
{
	struct exchange *x = j->x;

	TAILQ_REMOVE(q, j, link);
	if (hash[0] == '\0')
		exchange_refuse(x, WIRE_BUSY, "cannot hash the password");
	if (exchange_end_wait(x))
		j->then(x, mp_span(hash, strlen(hash)));
	exchange_resume(x);
	explicit_bzero(j, sizeof(*j));
	free(j);
}

static void
join_thread(struct password_job *j)
{
	(void)pthread_join(j->thread, NULL);
	(void)event_del(&j->finished);
	(void)close(j->fd);
	j->fd = -1;
}

static void
finished_cb(evutil_socket_t fd, short what, void *arg)
{
	struct password_job *j = arg;
	struct password_queue *q = &j->x->gateway->auth.hashes;

	(void)fd;
	(void)what;
	join_thread(j);
	end_job(q, j, j->hash);
	run_first_job(q);
}

static bool
start_thread(struct password_job *j)
{
	j->fd = eventfd(0, EFD_CLOEXEC);
	if (j->fd < 0)
		return false;
	(void)event_assign(&j->finished, j->x->gateway->process.base, j->fd,
	    EV_READ, finished_cb, j);
	if (event_add(&j->finished, NULL) == 0 &&
	    pthread_create(&j->thread, NULL, hash_thread, j) == 0)
		return true;
	(void)event_del(&j->finished);
	(void)close(j->fd);
	return false;
}

static void
run_first_job(struct password_queue *q)
{
	struct password_job *j;

	while ((j = TAILQ_FIRST(q)) != NULL && j->fd < 0 &&
	       (j->x->conn == NULL || !start_thread(j)))
		end_job(q, j, "");
}

/* Drop the jobs of disconnected clients, and check the limits for a new job. */
static bool
has_room(struct password_queue *q, const struct conn *conn)
{
	struct password_job *j, *next;
	unsigned all = 0, own = 0;

	for (j = TAILQ_FIRST(q); j != NULL; j = next) {
		next = TAILQ_NEXT(j, link);
		own += j->x->conn == conn;
		if (j->x->conn == NULL && j->fd < 0)
			end_job(q, j, "");
		else
			all++;
	}
	return all < PASSWORD_JOBS_MAX && own < PASSWORD_CONN_JOBS_MAX;
}

bool
password_is_valid(struct mp_span s)
{
	return s.len <= PASSWORD_LEN_MAX && memchr(s.p, '\0', s.len) == NULL;
}

void
password_hash(struct exchange *x, struct mp_span password,
    struct mp_span old_hash, password_cb *then)
{
	struct password_queue *q = &x->gateway->auth.hashes;
	struct password_job *j = NULL;

	assert(password_is_valid(password));
	if (has_room(q, x->conn) && old_hash.len < sizeof(j->hash))
		j = malloc(sizeof(*j));
	if (j == NULL) {
		exchange_refuse(x, WIRE_BUSY, "too many password checks");
		return;
	}
	if (!exchange_begin_wait(x)) {
		free(j);
		return;
	}
	*j = (struct password_job){.x = x, .then = then, .fd = -1};
	memcpy(j->password, password.p, password.len);
	if (old_hash.len > 0)
		memcpy(j->hash, old_hash.p, old_hash.len);
	TAILQ_INSERT_TAIL(q, j, link);
	run_first_job(q);
}

void
password_queue_release(struct password_queue *q)
{
	struct password_job *j;

	while ((j = TAILQ_FIRST(q)) != NULL) {
		if (j->fd >= 0)
			join_thread(j);
		end_job(q, j, "");
	}
}

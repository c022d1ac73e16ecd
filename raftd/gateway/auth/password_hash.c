/*
 * password_hash.c - hash passwords with yescrypt, outside the event loop.
 */
#include "raftd/gateway/auth/password_hash.h"

#include <assert.h>
#include <crypt.h>
#include <stdlib.h>

#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"

#define SALT_LEN 16

/* The first job of the queue is running.  Its work owns the strings. */
struct password_job {
	struct exchange *x;
	password_cb *then;
	char password[PASSWORD_LEN_MAX + 1];
	char hash[CRYPT_OUTPUT_SIZE]; /* the salt, then the result or "" */
	bool is_running;
	TAILQ_ENTRY(password_job) link;
};

static void run_first_job(struct password_queue *);

static void
compute_hash(void *arg)
{
	struct password_job *j = arg;
	struct crypt_data work = {.initialized = 0};
	const char *hash = crypt_rn(j->password, j->hash, &work, sizeof(work));

	j->hash[0] = '\0';
	if (hash != NULL)
		memcpy(j->hash, hash, strlen(hash) + 1);
	explicit_bzero(&work, sizeof(work));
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
finished_cb(void *arg)
{
	struct password_job *j = arg;
	struct password_queue *q = &j->x->gateway->auth.hashes;

	end_job(q, j, j->hash);
	run_first_job(q);
}

static bool
make_salt(const struct process *d, struct password_job *j)
{
	char salt[SALT_LEN];

	return process_random(d, salt, sizeof(salt)) &&
	       crypt_gensalt_rn(d->env->password_method, 0, salt, sizeof(salt),
		   j->hash, sizeof(j->hash)) != NULL;
}

static bool
start_job(struct password_job *j)
{
	const struct process_job job = {compute_hash, finished_cb, j};
	struct process *d = &j->x->gateway->process;

	j->is_running = (j->hash[0] != '\0' || make_salt(d, j)) &&
			d->env->job_start(d, &job);
	return j->is_running;
}

static void
run_first_job(struct password_queue *q)
{
	struct password_job *j;

	while ((j = TAILQ_FIRST(q)) != NULL && !j->is_running &&
	       (j->x->conn == NULL || !start_job(j)))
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
		if (j->x->conn == NULL && !j->is_running)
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
	*j = (struct password_job){.x = x, .then = then};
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
		struct process *d = &j->x->gateway->process;

		if (j->is_running)
			d->env->job_cancel(d);
		end_job(q, j, "");
	}
}

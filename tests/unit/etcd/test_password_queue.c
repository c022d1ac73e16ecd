/*
 * test_password_queue.c - a flood of passwords does not hold up other users.
 */
#include <check.h>

#include "raftd/gateway_common/connection.h"
#include "raftd/gateway_common/password_queue.h"
#include "tests/common/suite.h"

struct client {
	struct conn conn;
	unsigned done, failed;
	bool has_left;
};

static struct process_job running;
static struct password_queue queue;
static struct client noisy, quiet;

static bool
start_job(struct process *, const struct process_job *job)
{
	ck_assert_ptr_null(running.ctx);
	running = *job;
	return true;
}

static void
cancel_job(struct process *)
{
	running.ctx = NULL;
}

static bool
read_random(const struct process *, void *out, size_t len)
{
	memset(out, 7, len);
	return true;
}

static struct process_env env = {.random = read_random,
    .job_start = start_job,
    .job_cancel = cancel_job,
    .password_cost = {"$1$", 1}};
static struct process process = {.env = &env};

static const struct conn *
conn_of(void *ctx)
{
	const struct client *c = ctx;

	return c->has_left ? NULL : &c->conn;
}

static void
done_cb(const struct password_work *w, void *ctx)
{
	struct client *c = ctx;

	c->done += w != NULL;
	c->failed += w == NULL;
}

static bool
add(struct client *c)
{
	static const struct auth_table table;
	const struct password_input in = {.table = &table,
	    .user = mp_span("u", 1),
	    .password = mp_span("p", 1),
	    .is_new = true};

	return password_queue_add(&queue, &process, in,
	    &(struct password_waiter){conn_of, done_cb, c});
}

static void
finish_job(void)
{
	const struct process_job job = running;

	running.ctx = NULL;
	job.work(job.ctx);
	job.done(job.ctx);
}

static void
setup(void)
{
	noisy = (struct client){.conn.sender = {1, 1}};
	quiet = (struct client){.conn.sender = {2, 2}};
	/* One job runs, and the others wait. */
	for (int i = 0; i <= PASSWORD_JOBS_MAX; i++)
		ck_assert(add(&noisy));
	ck_assert(!add(&noisy));
}

START_TEST(test_other_user_passes_a_full_queue)
{
	ck_assert(add(&quiet));
	for (int i = 0; i < 3; i++)
		finish_job();
	ck_assert_uint_eq(quiet.done, 1);
	password_queue_release(&queue);
	ck_assert_uint_eq(noisy.done + noisy.failed, PASSWORD_JOBS_MAX + 1);
	ck_assert_ptr_null(running.ctx);
}
END_TEST

START_TEST(test_jobs_of_a_client_that_has_left_do_not_run)
{
	noisy.has_left = true;
	finish_job();
	ck_assert_uint_eq(noisy.failed, PASSWORD_JOBS_MAX + 1);
	ck_assert_ptr_null(running.ctx);
	ck_assert(add(&quiet));
	finish_job();
	ck_assert_uint_eq(quiet.done, 1);
}
END_TEST

int
main(void)
{
	Suite *s = suite_create("password_queue");
	TCase *t = tcase_create("password_queue");

	tcase_add_checked_fixture(t, setup, NULL);
	tcase_add_test(t, test_other_user_passes_a_full_queue);
	tcase_add_test(t, test_jobs_of_a_client_that_has_left_do_not_run);
	suite_add_tcase(s, t);
	return run_suite(s);
}

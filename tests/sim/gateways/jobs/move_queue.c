/*
 * move_queue.c - export a queue, and import it while jobs run.
 *
 * As with raftctl, the import is not atomic, and its keys have no lease.  It
 * writes to a new queue or to the same one, which it may delete first.  Workers
 * wait at both queues, so they see jobs whose keys have only partly arrived.
 */
#include "tests/sim/gateways/jobs/job_history.h"

#define BATCH_KEYS 20
#define STEP_KEY "import"

struct queue_import {
	struct task *task;
	struct job_history *history;
	unsigned queue;
	uint64_t writes; /* transactions so far */
};

/* Begin a transaction that a late copy cannot repeat. */
static void
begin_txn(struct queue_import *im, struct mp_buf *b, uint32_t operations)
{
	mp_put_array(b, 2);
	mp_put_map(b, 2);
	mp_put_str(b, "if");
	mp_put_array(b, 1);
	mp_put_map(b, 2);
	mp_put_kv_str(b, "key", STEP_KEY);
	mp_put_kv_u64(b, "version", im->writes++);
	mp_put_str(b, "then");
	mp_put_array(b, 1 + operations);
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2);
	mp_put_kv_str(b, "key", STEP_KEY);
	mp_put_kv_str(b, "value", "");
}

static void
commit_txn(struct queue_import *im, struct mp_buf *b)
{
	enum wire_status st;

	mp_put_map(b, 0);
	while ((st = job_call(im->task, "txn", b, CLIENT_IDEMPOTENT, NULL)) !=
		   WIRE_OK &&
	       !im->task->world->is_over) {
		if (st == WIRE_USAGE)
			abort();
		task_sleep(im->task, 100 * SIM_MS);
	}
	mp_buf_release(b);
}

static void
put_deletion(struct mp_buf *b, struct mp_span prefix)
{
	mp_put_map(b, 1);
	mp_put_str(b, "del");
	mp_put_map(b, 1);
	mp_put_kv_bin(b, "prefix", prefix.p, prefix.len);
}

/* Delete all keys of the queue, or only the values of its jobs. */
static void
delete_queue(struct queue_import *im)
{
	const struct job_name all = {.queue = job_queue_prefix(im->queue)};
	struct job_history *h = im->history;
	const bool only_values = prng_below(&im->task->prng, 2) == 0;
	char text[JOB_KEY_MAX];
	struct mp_buf b = {0};

	h->import_step++;
	begin_txn(im, &b, only_values ? 2 : 1);
	if (only_values) {
		put_deletion(&b, job_key_write(all, JOB_PART_OPEN, text));
		put_deletion(&b, job_key_write(all, JOB_PART_FAILED, text));
	} else {
		put_deletion(&b, all.queue);
	}
	commit_txn(im, &b);
	h->import_step++;
	for (unsigned n = 0; n < h->count; n++)
		h->job[im->queue][n].must_end = false;
	if (only_values)
		job_check_remains(im->task, h, im->queue);
}

/* Append the put of an exported record.  Return false if it is skipped. */
static bool
put_record(struct queue_import *im, struct mp_buf *b, struct mp_cur *records,
    bool skips_leased)
{
	struct mp_span key, value;
	struct job_name name;
	char text[JOB_KEY_MAX];
	enum job_part part;

	if (job_read_record(records, &key, &value) && skips_leased)
		return false;
	if (!job_key_read(key, &name, &part))
		abort();
	name.queue = job_queue_prefix(im->queue);
	key = job_key_write(name, part, text);
	if (part == JOB_PART_OPEN || part == JOB_PART_FAILED)
		im->history->job[im->queue][job_number(value)].must_end = true;
	if (part == JOB_PART_TAKEN)
		mark(MARK_JOB_CLAIM_IMPORTED);
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2);
	mp_put_kv_bin(b, "key", key.p, key.len);
	mp_put_kv_bin(b, "value", value.p, value.len);
	return true;
}

static void
import_records(struct queue_import *im, struct mp_cur records, uint32_t count)
{
	struct prng *p = &im->task->prng;
	const bool skips_leased = prng_below(p, 3) == 0;
	const uint64_t pause_ms = ONE_OF(p, 0, 100);

	while (count > 0 && !im->task->world->is_over) {
		struct mp_buf b = {0}, puts = {0};
		uint32_t n = 0;

		for (; count > 0 && n < BATCH_KEYS; count--)
			n += put_record(im, &puts, &records, skips_leased);
		begin_txn(im, &b, n);
		if (n > 0)
			mp_put_raw(&b, puts.data, puts.len);
		mp_buf_release(&puts);
		commit_txn(im, &b);
		task_sleep(im->task, pause_ms * SIM_MS);
	}
}

static void
move_queue(struct queue_import *im, bool deletes)
{
	struct task *t = im->task;
	struct mp_buf export = {0};
	struct mp_cur records;
	const uint32_t count = job_list_keys(t, QUEUE_FIRST, &export, &records);

	task_sleep(t, prng_exp(&t->prng, ONE_OF(&t->prng, 10, 2000) * SIM_MS));
	world_log(t->world, "import of queue %u%s", im->queue,
	    deletes ? ", deleted first" : "");
	im->history->was_reimported |= im->queue == QUEUE_FIRST;
	if (deletes)
		delete_queue(im);
	import_records(im, records, count);
	mark(im->queue == QUEUE_COPY ? MARK_JOB_QUEUE_COPIED
	     : deletes		     ? MARK_JOB_QUEUE_REPLACED
				     : MARK_JOB_QUEUE_OVERWRITTEN);
	mp_buf_release(&export);
}

void
run_queue_mover(struct task *t, void *history)
{
	struct queue_import im = {.task = t, .history = history};
	const uint64_t mean_ms = t->world->conf.job_import_ms;

	while (task_continues(t)) {
		task_sleep(t, prng_range(&t->prng, 1, 2 * mean_ms) * SIM_MS);
		if (!task_continues(t))
			continue;
		im.queue = (unsigned)prng_below(&t->prng, QUEUES);
		move_queue(&im, prng_below(&t->prng, 2) == 0);
	}
	im.history->writers--;
}

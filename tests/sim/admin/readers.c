/*
 * readers.c - let retention overtake `raftctl tail`, and check rule 15.
 *
 * No restore happens during the step, so the topic has no gap between records.
 * A reader may skip an offset only after `--on-compacted resync` has named it.
 * A run that fails may not have stored its position, so the next one can print
 * or name the same offsets again.
 */
#include "tests/sim/admin/readers.h"

#include <inttypes.h>
#include <jansson.h>
#include <regex.h>
#include <stdio.h>
#include <unistd.h>

#include "tests/sim/admin/items.h"
#include "tests/sim/admin/programs.h"

#define PARTITIONS_MAX 3
#define ROUNDS 8
#define APPEND_NS (200 * SIM_MS) /* mean time between appends */
#define CURSOR "cursor"

struct read_partition {
	uint64_t next;	/* first offset that was neither printed nor skipped */
	uint64_t acked; /* offset after the last acknowledged record */
	uint64_t named; /* offset after the last record that was called lost */
};

/* The writer's task can outlive the step if the run fails. */
static struct {
	char topic[32];
	const char *position; /* option of `tail` */
	unsigned partitions;
	struct read_partition partition[PARTITIONS_MAX];
	bool is_writing, has_writer;
} step;

/* ---- the writer ---------------------------------------------------------- */

/* Begin the three parameters of a request for a partition. */
static void
put_partition(struct mp_buf *b, unsigned number)
{
	mp_put_array(b, 3);
	mp_put_str(b, step.topic);
	mp_put_u64(b, number);
}

static bool
append_record(struct task *t, unsigned number)
{
	struct mp_buf b = {}, result = {};
	bool is_acked;

	put_partition(&b, number);
	mp_put_str(&b, "record");
	is_acked = items_call(t, STREAM_GROUP, "stream.append", 0, &b,
		       &result) == WIRE_OK;
	if (is_acked)
		step.partition[number].acked =
		    items_read_number(&result, "offset") + 1;
	mp_buf_release(&result);
	return is_acked;
}

static void
run_writer(struct task *t, void *admin)
{
	while (step.is_writing && !admin_is_over(admin)) {
		const unsigned n =
		    (unsigned)prng_below(&t->prng, step.partitions);
		struct mp_buf b = {};

		(void)append_record(t, n);
		/* Only a trim is fast enough to overtake `tail -f`. */
		if (prng_below(&t->prng, 20) == 0) {
			put_partition(&b, n);
			mp_put_u64(&b, step.partition[n].acked);
			(void)items_call(
			    t, STREAM_GROUP, "stream.trim", 0, &b, nullptr);
		}
		task_sleep(t, 1 + prng_exp(&t->prng, APPEND_NS));
	}
	step.has_writer = false;
}

/* ---- the output of the reader -------------------------------------------- */

/* The offsets that one run has called lost. */
struct loss {
	uint64_t partition, first, last;
};
#define LOSSES_MAX 64

static uint64_t
get_number(const char *text, regmatch_t match)
{
	return strtoull(text + match.rm_so, nullptr, 10);
}

static unsigned
read_losses(struct admin *a, struct loss loss[LOSSES_MAX])
{
	enum { WHOLE, COUNT, PARTITION, FIRST, RANGE, LAST, MATCHES };
	regmatch_t m[MATCHES];
	unsigned count = 0;
	regex_t pattern;

	if (regcomp(&pattern,
		"([0-9]+) records? of topic [^(]*[(]partition ([0-9]+), "
		"offsets? ([0-9]+)( to ([0-9]+))?",
		REG_EXTENDED) != 0)
		abort();
	for (const char *text = program_errors();
	     count < LOSSES_MAX && regexec(&pattern, text, MATCHES, m, 0) == 0;
	     text += m[WHOLE].rm_eo) {
		const struct loss l = {get_number(text, m[PARTITION]),
		    get_number(text, m[FIRST]),
		    get_number(text, m[m[RANGE].rm_so < 0 ? FIRST : LAST])};

		if (l.partition >= step.partitions ||
		    get_number(text, m[COUNT]) != l.last - l.first + 1)
			admin_fail(a, "tail miscounts its losses: %s", text);
		else
			loss[count++] = l;
	}
	regfree(&pattern);
	return count;
}

/* Pass the offsets at the reader's position that it has called lost. */
static void
skip_losses(const struct loss *loss, unsigned count)
{
	for (const struct loss *l = loss; l < loss + count; l++) {
		struct read_partition *p = &step.partition[l->partition];

		if (l->first <= p->next && p->next <= l->last)
			p->next = l->last + 1;
	}
}

static void
check_record(struct admin *a, const json_t *record, const struct loss *loss,
    unsigned count)
{
	const uint64_t number =
	    (uint64_t)json_integer_value(json_object_get(record, "partition"));
	const uint64_t offset =
	    (uint64_t)json_integer_value(json_object_get(record, "offset"));
	struct read_partition *p = &step.partition[number % PARTITIONS_MAX];

	if (offset < p->named)
		admin_fail(a,
		    "tail prints offset %" PRIu64 " of partition %" PRIu64
		    ", which it has called lost",
		    offset, number);
	skip_losses(loss, count);
	if (offset > p->next)
		admin_fail(a,
		    "silent loss: tail skips from offset %" PRIu64
		    " to %" PRIu64 " in partition %" PRIu64,
		    p->next, offset, number);
	if (offset == p->next)
		p->next++;
}

/* Check the last run.  Return the number of its reports of lost records. */
static unsigned
check_output(struct admin *a, bool resyncs)
{
	struct loss loss[LOSSES_MAX];
	const unsigned count = read_losses(a, loss);
	const unsigned skipped = resyncs ? count : 0;

	for (const char *line = program_output(); *line != '\0';
	     line = strchr(line, '\n') + 1) {
		json_t *record =
		    nonnull(json_loads(line, JSON_DISABLE_EOF_CHECK, nullptr));

		check_record(a, record, loss, skipped);
		json_decref(record);
	}
	skip_losses(loss, skipped);
	for (const struct loss *l = loss; l < loss + count; l++)
		if (step.partition[l->partition].named <= l->last)
			step.partition[l->partition].named = l->last + 1;
	return count;
}

/* Run the reader once.  Return true if it has succeeded. */
static bool
run_reader(struct admin *a, bool follows, bool resyncs)
{
	struct read_partition before[PARTITIONS_MAX];
	int status;

	memcpy(before, step.partition, sizeof(before));
	status = program_raftctl(a, "-t 20s -g %s tail %s %s %s %s",
	    a->group[STREAM_GROUP].name, step.position,
	    follows ? "-f --count 30" : "",
	    resyncs ? "--on-compacted resync" : "", step.topic);
	if (admin_is_over(a))
		return true;
	if (check_output(a, resyncs) > 0) {
		mark(resyncs ? MARK_ADMIN_READER_RESYNCED
			     : MARK_ADMIN_READER_STOPPED);
		if (!resyncs &&
		    status != wire_status_info(WIRE_COMPACTED)->exit)
			admin_fail(
			    a, "an overtaken tail exits with %d", status);
	}
	for (unsigned n = 0; n < step.partitions && status == 0 && !follows;
	     n++)
		if (step.partition[n].next < before[n].acked)
			admin_fail(a,
			    "silent loss: tail succeeds at offset %" PRIu64
			    " of partition %u, which has %" PRIu64 " records",
			    step.partition[n].next, n, before[n].acked);
	return status == 0;
}

/* ---- the step ------------------------------------------------------------ */

static bool
create_topic(struct admin *a)
{
	struct mp_buf b = {};
	bool is_ready;

	mp_put_array(&b, 2);
	mp_put_str(&b, step.topic);
	mp_put_array(&b, step.partitions);
	for (unsigned n = 0; n < step.partitions; n++)
		mp_put_u64(&b, n);
	is_ready = items_call(a->task, STREAM_GROUP, "stream.create", 0, &b,
		       nullptr) == WIRE_OK;
	for (unsigned n = 0; n < step.partitions && is_ready; n++) {
		struct read_partition *p = &step.partition[n];

		is_ready = append_record(a->task, n);
		/* An earlier restore leaves a gap, a multiple of 1000. */
		p->next = p->acked - p->acked % 1000;
	}
	return is_ready;
}

/* Read with pauses that are often longer than the retention time. */
static void
read_slowly(struct admin *a, uint64_t keep_ms)
{
	step.is_writing = step.has_writer = true;
	task_start(&a->world, "writer of a topic", run_writer, a);
	for (unsigned i = 0; i < ROUNDS && !admin_is_over(a); i++) {
		task_sleep(a->task, prng_exp(&a->task->prng, keep_ms * SIM_MS));
		if (!run_reader(a, admin_one_in(a, 3), false))
			(void)run_reader(a, admin_one_in(a, 3), true);
	}
	step.is_writing = false;
	while (step.has_writer && !admin_is_over(a))
		task_sleep(a->task, SIM_S);
	(void)run_reader(a, false, true);
}

void
readers_overtake(struct admin *a)
{
	const char *group = a->group[STREAM_GROUP].name;
	const uint64_t keep_ms = ONE_OF(&a->task->prng, 1000, 4000);

	memset(&step, 0, sizeof(step));
	snprintf(step.topic, sizeof(step.topic), "short%" PRIu64, a->world.now);
	step.partitions =
	    (unsigned)prng_range(&a->task->prng, 1, PARTITIONS_MAX);
	step.position =
	    admin_one_in(a, 2) ? "--reader slow" : "--cursor " CURSOR;
	(void)unlink(CURSOR);
	/* A new reader begins with the oldest record, and so loses nothing. */
	if (create_topic(a) && run_reader(a, false, false) &&
	    program_raftctl(a, "-t 20s -g %s topic set --keep %" PRIu64 "ms %s",
		group, keep_ms, step.topic) == 0)
		read_slowly(a, keep_ms);
	(void)program_raftctl(a, "-t 20s -g %s topic rm %s", group, step.topic);
}

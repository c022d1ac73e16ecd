/*
 * job_index.c - find the next job of a queue without scanning its keys.
 */
#include "raftd/fsm/kv/store/job_index.h"

#include <assert.h>
#include <stdlib.h>

#include "raftctl/lib/records/job_keys.h"
#include "raftd/fsm/kv/store/kvstore.h"

/* The spans point into the `taken` record. */
struct job_claim {
	RB_ENTRY(job_claim) node;
	struct mp_span queue, claim, id;
	const struct record *taken;
};

/* The records that determine the state of a job.  Each can be NULL. */
struct job_pair {
	struct record *open;
	const struct record *taken;
};

static int
compare_queues(const struct queue_counts *a, const struct queue_counts *b)
{
	return mp_span_compare(a->prefix, b->prefix);
}

static int
compare_claims(const struct job_claim *a, const struct job_claim *b)
{
	int order = mp_span_compare(a->queue, b->queue);

	if (order == 0)
		order = mp_span_compare(a->claim, b->claim);
	return order != 0 ? order : mp_span_compare(a->id, b->id);
}

/* clang-format off */
RB_GENERATE_INTERNAL(job_queue_tree, queue_counts, node, compare_queues,
    [[maybe_unused]] static)
RB_GENERATE_INTERNAL(job_claim_tree, job_claim, node, compare_claims,
    [[maybe_unused]] static)
/* clang-format on */

/* Remove `const`, because the macros for trees do not accept it. */
static struct job_index *
searchable(const struct job_index *x)
{
	return (struct job_index *)(uintptr_t)x;
}

static bool
read_name(const struct record *r, struct job_name *name, enum job_part *part)
{
	return record_key(r)[0] == JOBS_PREFIX[0] &&
	       job_key_read(record_key_span(r), name, part);
}

static struct record *
find_part(const struct fsm *f, struct job_name name, enum job_part part)
{
	char key[JOB_KEY_MAX];
	struct tree_path path;

	return kvstore_find(f, job_key_write(name, part, key), &path);
}

static enum job_state
get_state(const struct record *taken)
{
	if (taken == NULL)
		return JOB_IS_WAITING;
	if ((taken->flags & RECORD_LEASED) == 0)
		return JOB_IS_STUCK;
	return record_value_len(taken) > 0 ? JOB_IS_RUNNING : JOB_IS_DELAYED;
}

/* Return the tree that lists the jobs in this state, or NULL. */
static struct tree *
get_tree(struct job_index *x, enum job_state state)
{
	return state == JOB_IS_WAITING ? &x->waiting
	       : state == JOB_IS_STUCK ? &x->stuck
				       : NULL;
}

static struct job_claim
make_claim(const struct record *taken)
{
	struct job_name name = {0};
	enum job_part part;

	(void)read_name(taken, &name, &part);
	return (struct job_claim){.queue = name.queue,
	    .claim = record_value_span(taken),
	    .id = name.id,
	    .taken = taken};
}

/* ---- queries ------------------------------------------------------------- */

const struct queue_counts *
job_index_find_queue(const struct job_index *x, struct mp_span prefix)
{
	struct queue_counts probe = {.prefix = prefix};

	return RB_FIND(job_queue_tree, &searchable(x)->queues, &probe);
}

const struct queue_counts *
job_index_seek_queue(const struct job_index *x, struct mp_span from)
{
	struct queue_counts probe = {.prefix = from};

	return RB_NFIND(job_queue_tree, &searchable(x)->queues, &probe);
}

const struct queue_counts *
job_index_next_queue(const struct queue_counts *q)
{
	return RB_NEXT(
	    job_queue_tree, NULL, (struct queue_counts *)(uintptr_t)q);
}

uint64_t
job_index_count_open(const struct queue_counts *q)
{
	uint64_t n = 0;

	for (int state = 0; q != NULL && state < JOB_IS_FAILED; state++)
		n += q->count[state];
	return n;
}

const struct record *
job_index_first(
    const struct job_index *x, struct mp_span queue, enum job_state state)
{
	struct tree_pos pos =
	    tree_seek(get_tree(searchable(x), state), queue.p, queue.len);
	const struct record *r = tree_next(&pos);

	return r != NULL && record_key_len(r) > queue.len &&
		       memcmp(record_key(r), queue.p, queue.len) == 0
		   ? r
		   : NULL;
}

const struct record *
job_index_find_claim(
    const struct job_index *x, struct mp_span queue, struct mp_span claim)
{
	struct job_claim probe = {.queue = queue, .claim = claim};
	const struct job_claim *c =
	    RB_NFIND(job_claim_tree, &searchable(x)->claims, &probe);

	return c != NULL && mp_span_compare(c->queue, queue) == 0 &&
		       mp_span_compare(c->claim, claim) == 0
		   ? c->taken
		   : NULL;
}

/* ---- changes ------------------------------------------------------------- */

/* Find or create a queue.  Return NULL if out of memory. */
static struct queue_counts *
open_queue(struct job_index *x, struct mp_span prefix)
{
	struct queue_counts probe = {.prefix = prefix};
	struct queue_counts *q = RB_FIND(job_queue_tree, &x->queues, &probe);

	if (q != NULL || (q = calloc(1, sizeof(*q) + prefix.len)) == NULL)
		return q;
	q->prefix = mp_span(memcpy(q + 1, prefix.p, prefix.len), prefix.len);
	RB_INSERT(job_queue_tree, &x->queues, q);
	return q;
}

static void
free_queue(struct job_index *x, struct queue_counts *q)
{
	RB_REMOVE(job_queue_tree, &x->queues, q);
	free(q);
}

static void
free_claim(struct job_index *x, struct job_claim *c)
{
	assert(c != NULL);
	RB_REMOVE(job_claim_tree, &x->claims, c);
	free(c);
}

/* Add an open job.  Return false if out of memory. */
static bool
list_job(struct job_index *x, struct queue_counts *q, struct job_pair job)
{
	const enum job_state state = get_state(job.taken);
	struct tree *tree = get_tree(x, state);
	struct tree_path path;
	struct job_claim *c, *twin;

	q->count[state]++;
	if (tree != NULL) {
		x->changes++;
		tree_find(tree, record_key(job.open), record_key_len(job.open),
		    &path);
		return tree_insert(tree, &path, job.open) == 0;
	}
	if (state != JOB_IS_RUNNING)
		return true;
	c = malloc(sizeof(*c));
	if (c == NULL)
		return false;
	*c = make_claim(job.taken);
	twin = RB_INSERT(job_claim_tree, &x->claims, c);
	assert(twin == NULL); /* the ID makes each claim unique */
	return true;
}

static void
unlist_job(struct job_index *x, struct queue_counts *q, struct job_pair job)
{
	const enum job_state state = get_state(job.taken);
	struct tree *tree = get_tree(x, state);
	struct job_claim probe;
	struct tree_path path;

	assert(q->count[state] > 0);
	q->count[state]--;
	x->changes += state == JOB_IS_RUNNING;
	if (q->returned == job.open)
		q->returned = NULL;
	if (tree != NULL) {
		tree_find(tree, record_key(job.open), record_key_len(job.open),
		    &path);
		assert(path.found);
		tree_remove(tree, &path);
	} else if (state == JOB_IS_RUNNING) {
		probe = make_claim(job.taken);
		free_claim(x, RB_FIND(job_claim_tree, &x->claims, &probe));
	}
}

static void
update(struct fsm *f, struct record *r, bool enters)
{
	struct job_index *x = &f->jobs;
	struct job_pair with, without, before, after;
	struct job_name name;
	struct queue_counts *q;
	enum job_part part;

	if (!read_name(r, &name, &part) || part == JOB_PART_ATTEMPTS ||
	    f->broken)
		return;
	q = open_queue(x, name.queue);
	if (q == NULL) {
		f->broken = true;
		return;
	}
	with = without = (struct job_pair){NULL, NULL};
	if (part == JOB_PART_OPEN) {
		with.open = r;
		with.taken = without.taken = find_part(f, name, JOB_PART_TAKEN);
	} else if (part == JOB_PART_TAKEN) {
		with.taken = r;
		with.open = without.open = find_part(f, name, JOB_PART_OPEN);
	} else {
		q->count[JOB_IS_FAILED] += enters ? 1 : UINT64_MAX;
	}
	before = enters ? without : with;
	after = enters ? with : without;
	if (before.open != NULL)
		unlist_job(x, q, before);
	if (after.open != NULL && !list_job(x, q, after))
		f->broken = true;
	if (after.open != NULL && after.taken == NULL &&
	    get_state(before.taken) == JOB_IS_RUNNING &&
	    job_index_first(x, name.queue, JOB_IS_WAITING) == after.open) {
		q->returned = after.open;
		q->returned_ms = f->time;
	}
	if (job_index_count_open(q) > 0)
		return;
	x->changes++;
	if (q->count[JOB_IS_FAILED] == 0)
		free_queue(x, q);
}

void
job_index_add(struct fsm *f, struct record *r)
{
	update(f, r, true);
}

void
job_index_remove(struct fsm *f, const struct record *r)
{
	update(f, (struct record *)(uintptr_t)r, false);
}

static void
free_claims(struct job_claim *c)
{
	if (c == NULL)
		return;
	free_claims(RB_LEFT(c, node));
	free_claims(RB_RIGHT(c, node));
	free(c);
}

static void
free_queues(struct queue_counts *q)
{
	if (q == NULL)
		return;
	free_queues(RB_LEFT(q, node));
	free_queues(RB_RIGHT(q, node));
	free(q);
}

void
job_index_release(struct job_index *x)
{
	free_claims(RB_ROOT(&x->claims));
	free_queues(RB_ROOT(&x->queues));
	tree_release(&x->waiting);
	tree_release(&x->stuck);
}

/* ---- invariants ---------------------------------------------------------- */

static bool
is_listed(
    const struct fsm *f, const struct record *open, const struct record *taken)
{
	struct job_index *x = searchable(&f->jobs);
	const enum job_state state = get_state(taken);
	struct job_claim probe, *c;
	const struct tree *tree;
	struct tree_path path;

	if (state == JOB_IS_DELAYED)
		return true;
	if (state == JOB_IS_RUNNING) {
		probe = make_claim(taken);
		c = RB_FIND(job_claim_tree, &x->claims, &probe);
		return c != NULL && c->taken == taken;
	}
	tree = get_tree(x, state);
	tree_find(tree, record_key(open), record_key_len(open), &path);
	return path.found && tree_record(tree, &path) == open;
}

bool
job_index_check(const struct fsm *f)
{
	struct job_index *x = searchable(&f->jobs);
	struct tree_pos pos = tree_seek(&f->tree, NULL, 0);
	uint64_t count[JOB_STATES] = {0}, claims = 0;
	const struct record *r, *taken;
	struct job_name name;
	struct queue_counts *q;
	struct job_claim *c;
	enum job_part part;

	while ((r = tree_next_live(&pos)) != NULL) {
		if (!read_name(r, &name, &part))
			continue;
		count[JOB_IS_FAILED] += part == JOB_PART_FAILED;
		if (part != JOB_PART_OPEN)
			continue;
		taken = find_part(f, name, JOB_PART_TAKEN);
		count[get_state(taken)]++;
		if (!is_listed(f, r, taken))
			return false;
	}
	RB_FOREACH (c, job_claim_tree, &x->claims)
		claims++;
	if (claims != count[JOB_IS_RUNNING] ||
	    x->waiting.count != count[JOB_IS_WAITING] ||
	    x->stuck.count != count[JOB_IS_STUCK])
		return false;
	RB_FOREACH (q, job_queue_tree, &x->queues)
		for (int state = 0; state < JOB_STATES; state++)
			count[state] -= q->count[state];
	for (int state = 0; state < JOB_STATES; state++)
		if (count[state] != 0)
			return false;
	return tree_check(&x->waiting) && tree_check(&x->stuck);
}

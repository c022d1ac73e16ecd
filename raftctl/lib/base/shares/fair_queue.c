/*
 * fair_queue.c - a queue in which users and connections take turns.
 *
 * The nodes form a tree: the root, users, connections, and requests.  Only
 * requests have no children.
 */
#include "raftctl/lib/base/shares/fair_queue.h"

#include <bsd/sys/tree.h>
#include <stdlib.h>
#include <sys/queue.h>

#include "raftctl/lib/base/shares/share.h"

struct fair_node {
	struct fair_queue *queue;
	struct fair_node *parent;
	uint64_t id;	 /* of the user, connection or request */
	uint64_t number; /* orders nodes that are otherwise equal */
	/* the next request below this node, and its cost */
	struct fair_node *next;
	uint64_t cost;
	uint64_t ahead; /* cost that was served out of turn */
	uint64_t rank;	/* `ahead` plus `cost`, as a key */
	size_t bytes;
	void *request; /* NULL in a node with children */
	struct fair_node **place;
	TAILQ_ENTRY(fair_node) in_turn;
	RB_ENTRY(fair_node) by_id, by_rank;

	TAILQ_HEAD(, fair_node) turns; /* the children */
	RB_HEAD(id_tree, fair_node) ids;
	RB_HEAD(rank_tree, fair_node) ranks; /* empty in a connection */
	uint32_t count;
	uint64_t passed; /* cost that has passed the first child */
};

static int
compare_ids(const struct fair_node *a, const struct fair_node *b)
{
	if (a->id != b->id)
		return a->id < b->id ? -1 : 1;
	return a->number < b->number ? -1 : a->number > b->number;
}

static int
compare_ranks(const struct fair_node *a, const struct fair_node *b)
{
	if (a->rank != b->rank)
		return a->rank < b->rank ? -1 : 1;
	return a->number < b->number ? -1 : a->number > b->number;
}

RB_GENERATE_INTERNAL(
    id_tree, fair_node, by_id, compare_ids, [[maybe_unused]] static)
RB_GENERATE_INTERNAL(
    rank_tree, fair_node, by_rank, compare_ranks, [[maybe_unused]] static)

static struct fair_node *
find_child(struct fair_node *parent, uint64_t id)
{
	struct fair_node probe = {.id = id}, *n;

	n = parent != NULL ? RB_NFIND(id_tree, &parent->ids, &probe) : NULL;
	return n != NULL && n->id == id ? n : NULL;
}

static struct fair_node *
find_connection(const struct fair_queue *q, struct fair_sender s)
{
	return find_child(find_child(q->root, s.user), s.connection);
}

static struct fair_node *
new_node(struct fair_queue *q, struct fair_node *parent, uint64_t id)
{
	struct fair_node *n = malloc(sizeof(*n));

	if (n == NULL)
		return NULL;
	*n = (struct fair_node){
	    .queue = q, .parent = parent, .id = id, .number = ++q->added};
	TAILQ_INIT(&n->turns);
	if (parent != NULL) {
		TAILQ_INSERT_TAIL(&parent->turns, n, in_turn);
		(void)RB_INSERT(id_tree, &parent->ids, n);
		parent->count++;
	}
	return n;
}

/* Move a node among the ranks of its parent.  Rank 0 removes it from them. */
static void
set_rank(struct fair_node *n, uint64_t rank)
{
	if (n->parent == NULL || n->rank == rank)
		return;
	if (n->rank != 0)
		RB_REMOVE(rank_tree, &n->parent->ranks, n);
	n->rank = rank;
	if (rank != 0)
		(void)RB_INSERT(rank_tree, &n->parent->ranks, n);
}

static void
free_node(struct fair_node *n)
{
	struct fair_node *parent = n->parent;

	if (parent == NULL) {
		n->queue->root = NULL;
	} else {
		set_rank(n, 0);
		TAILQ_REMOVE(&parent->turns, n, in_turn);
		RB_REMOVE(id_tree, &parent->ids, n);
		parent->count--;
	}
	free(n);
}

static void
choose_next(struct fair_node *n)
{
	const struct fair_node *next = TAILQ_FIRST(&n->turns);
	const struct fair_node *least = RB_MIN(rank_tree, &n->ranks);

	if (least != NULL && n->passed + least->cost < next->cost)
		next = least;
	n->next = next->next;
	n->cost = next->cost;
	set_rank(n, n->ahead + n->cost);
}

/* Update a node and its ancestors.  Free each node without children. */
static void
update(struct fair_node *n)
{
	for (struct fair_node *parent; n != NULL; n = parent) {
		parent = n->parent;
		if (n->count == 0)
			free_node(n);
		else
			choose_next(n);
	}
}

bool
fair_add(struct fair_queue *q, struct fair_sender s, struct fair_item item)
{
	const uint64_t path[] = {s.user, s.connection, item.id};
	struct fair_node *n, *child;

	if (q->root == NULL && (q->root = new_node(q, NULL, 0)) == NULL)
		return false;
	n = q->root;
	for (int i = 0; i < 3; i++, n = child) {
		/* Several requests can have the same ID. */
		child = i < 2 ? find_child(n, path[i]) : NULL;
		if (child == NULL &&
		    (child = new_node(q, n, path[i])) == NULL) {
			update(n);
			return false;
		}
	}
	q->count++;
	n->request = item.request;
	n->place = item.place;
	n->next = *item.place = n;
	fair_set_cost(n, item.cost);
	for (; n != NULL; n = n->parent)
		n->bytes += item.bytes;
	return true;
}

void
fair_set_cost(struct fair_node *n, uint64_t cost)
{
	n->cost = cost;
	update(n->parent);
}

static void *
next_request(const struct fair_node *n)
{
	return n != NULL ? n->next->request : NULL;
}

void *
fair_peek(const struct fair_queue *q)
{
	return next_request(q->root);
}

/* Count the next request as served, and return it. */
static struct fair_node *
count_turn(struct fair_queue *q)
{
	struct fair_node *served = q->root->next, *n, *parent;

	for (n = served->parent; (parent = n->parent) != NULL; n = parent) {
		if (n != TAILQ_FIRST(&parent->turns)) {
			n->ahead += n->cost;
			parent->passed += n->cost;
			continue;
		}
		n->ahead = parent->passed = 0;
		TAILQ_REMOVE(&parent->turns, n, in_turn);
		TAILQ_INSERT_TAIL(&parent->turns, n, in_turn);
	}
	return served;
}

void
fair_end_turn(struct fair_queue *q)
{
	update(count_turn(q)->parent);
}

void *
fair_take(struct fair_queue *q)
{
	void *request = fair_peek(q);

	if (request != NULL)
		fair_remove(count_turn(q));
	return request;
}

void
fair_remove(struct fair_node *removed)
{
	for (struct fair_node *n = removed->parent; n != NULL; n = n->parent)
		n->bytes -= removed->bytes;
	removed->queue->count--;
	*removed->place = NULL;
	update(removed);
}

void
fair_release(struct fair_queue *q)
{
	while (q->count > 0)
		fair_remove(count_turn(q));
}

void *
fair_first_of(const struct fair_queue *q, struct fair_sender s)
{
	return next_request(find_connection(q, s));
}

void *
fair_find(const struct fair_queue *q, struct fair_sender s, uint64_t id)
{
	return next_request(find_child(find_connection(q, s), id));
}

static size_t
bytes_of(const struct fair_node *n)
{
	return n != NULL ? n->bytes : 0;
}

bool
fair_exceeds_share(
    const struct fair_queue *q, struct fair_sender s, size_t len, size_t max)
{
	struct fair_node *user = find_child(q->root, s.user);
	const struct fair_node *conn = find_child(user, s.connection);
	const size_t total = bytes_of(q->root), end = max + max / 2;

	if (total < max ||
	    share_fits(SHARE_HALF, bytes_of(user) + len, total, end))
		return false;
	/* The connections of a large user divide its share, with a newcomer. */
	return user == NULL ||
	       !share_fits(SHARE_HALF,
		   (bytes_of(conn) + len) * (user->count + 1), total, end);
}

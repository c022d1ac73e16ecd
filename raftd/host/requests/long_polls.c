/*
 * long_polls.c - long polls: requests that wait for a change or for a lock.
 */
#include "raftd/host/requests/long_polls.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "raftd/host/host.h"

RB_HEAD(client_tree, request);
RB_HEAD(time_tree, request);

struct polls {
	struct user_counts takers;
	struct client_tree clients;
	struct time_tree times;
	struct interests *keys, *subjects;
	struct request_queue due;
};

static int
compare_u64(uint64_t a, uint64_t b)
{
	return a < b ? -1 : a > b;
}

static int
client_cmp(const struct request *a, const struct request *b)
{
	int order = compare_u64(a->client, b->client);

	return order != 0 ? order : compare_u64(a->id, b->id);
}

static int
time_cmp(const struct request *a, const struct request *b)
{
	int order = compare_u64(a->until_ns, b->until_ns);

	return order != 0 ? order : compare_u64(a->id, b->id);
}

RB_GENERATE_INTERNAL(
    client_tree, request, poll.of_client, client_cmp, [[maybe_unused]] static)
RB_GENERATE_INTERNAL(
    time_tree, request, poll.by_time, time_cmp, [[maybe_unused]] static)

struct polls *
polls_new(void)
{
	struct polls *p = calloc(1, sizeof(*p));

	if (p == NULL)
		return NULL;
	p->keys = interests_new();
	p->subjects = interests_new();
	if (p->keys == NULL || p->subjects == NULL) {
		interests_free(p->keys);
		interests_free(p->subjects);
		free(p);
		return NULL;
	}
	RB_INIT(&p->clients);
	RB_INIT(&p->times);
	TAILQ_INIT(&p->due);
	return p;
}

void
polls_free(struct polls *p)
{
	struct request *r;

	if (p == NULL)
		return;
	while ((r = RB_ROOT(&p->clients)) != NULL)
		polls_remove(p, r);
	interests_free(p->keys);
	interests_free(p->subjects);
	free(p);
}

int
polls_add(struct polls *p, struct request *r, uint64_t user)
{
	int error =
	    users_take(&p->takers, user, HOST_POLLS_MAX, &r->poll.taker);

	if (error < 0)
		return error;
	(void)RB_INSERT(client_tree, &p->clients, r);
	(void)RB_INSERT(time_tree, &p->times, r);
	return 0;
}

void
polls_remove(struct polls *p, struct request *r)
{
	struct user_count *who = r->poll.taker;

	if (who == NULL)
		return;
	r->poll.taker = NULL;
	RB_REMOVE(client_tree, &p->clients, r);
	RB_REMOVE(time_tree, &p->times, r);
	interests_remove(r->kind == REQUEST_AWAIT ? p->subjects : p->keys,
	    &r->poll.interest);
	if (r->poll.is_due)
		TAILQ_REMOVE(&p->due, r, poll.due);
	r->poll.is_due = false;
	users_remove(who);
}

bool
polls_set_key(
    struct polls *p, struct request *r, struct mp_span key, bool prefix)
{
	const struct key_set keys = {
	    .key = key, .prefix = prefix || key.len == 0};

	return r->poll.interest.in != NULL ||
	       interests_add(p->keys, &r->poll.interest, &keys);
}

void
polls_set_due(struct polls *p, struct request *r, uint64_t rev)
{
	/* If the poll is already due, an earlier change is still unchecked, so
	 * keep `since`. */
	if (r->poll.is_due)
		return;
	if (r->since < rev)
		r->since = rev;
	r->poll.is_due = true;
	TAILQ_INSERT_TAIL(&p->due, r, poll.due);
}

void
polls_recheck(struct polls *p, struct request *r)
{
	interests_remove(p->keys, &r->poll.interest);
	polls_set_due(p, r, 0);
}

struct change {
	struct polls *polls;
	uint64_t rev;
};

static void
mark_due(void *ctx, struct interested *who)
{
	const struct change *c = ctx;
	struct request *r =
	    (struct request *)(void *)((char *)who -
				       offsetof(struct request, poll.interest));

	polls_set_due(c->polls, r, c->rev);
}

void
polls_key_changed(struct polls *p, struct mp_span key, uint64_t rev)
{
	struct change c = {p, rev};

	interests_each(p->keys, key, mark_due, &c);
}

bool
polls_set_subject(struct polls *p, struct request *r, uint64_t subject)
{
	const struct key_set keys = {.key = mp_span(&subject, sizeof(subject))};

	interests_remove(p->subjects, &r->poll.interest);
	return interests_add(p->subjects, &r->poll.interest, &keys);
}

void
polls_subject_changed(struct polls *p, uint64_t subject)
{
	struct change c = {p, 0};

	interests_each(
	    p->subjects, mp_span(&subject, sizeof(subject)), mark_due, &c);
}

struct request *
polls_next_due(struct polls *p)
{
	struct request *r = TAILQ_FIRST(&p->due);

	if (r != NULL) {
		TAILQ_REMOVE(&p->due, r, poll.due);
		r->poll.is_due = false;
	}
	return r;
}

struct request *
polls_find_expired(const struct polls *p, uint64_t now_ns)
{
	struct request *r =
	    RB_MIN(time_tree, (struct time_tree *)(uintptr_t)&p->times);

	return r != NULL && r->until_ns <= now_ns ? r : NULL;
}

struct request *
polls_find_by_client(const struct polls *p, uint64_t client)
{
	struct request probe = {.client = client};
	struct request *r = RB_NFIND(
	    client_tree, (struct client_tree *)(uintptr_t)&p->clients, &probe);

	return r != NULL && r->client == client ? r : NULL;
}

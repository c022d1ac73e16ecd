/*
 * lease_share.c - share the reserve of lease.grant among users.
 */
#include "raftd/host/requests/lease_share.h"

#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/base/share.h"
#include "raftd/fsm/args.h"
#include "raftd/host/base/base.h"

/* Each grant checks this many leases, so ended ones stay a small part. */
#define CHECKS 16
/* A follower can answer a grant before it has applied it. */
#define UNKNOWN_NS 10000000000ull

struct counted_grant {
	TAILQ_ENTRY(counted_grant) link;
	struct user_count *user;
	uint64_t lease, answered_ns;
};

static void
free_grant(struct counted_grant *g)
{
	users_remove(g->user);
	free(g);
}

static void
free_list(struct grant_list *list)
{
	struct counted_grant *g, *next;

	TAILQ_FOREACH_SAFE (g, list, link, next)
		free_grant(g);
	TAILQ_INIT(list);
}

void
lease_share_init(struct lease_shares *s)
{
	TAILQ_INIT(&s->open);
	TAILQ_INIT(&s->granted);
}

void
lease_share_release(struct lease_shares *s)
{
	free_list(&s->open);
	free_list(&s->granted);
}

static bool
stop_cb(void *, struct mp_span)
{
	return false;
}

static bool
has_ended(const struct host *h, const struct counted_grant *g)
{
	const int found =
	    h->ops->keys->visit_client_lease(h->fsm, g->lease, stop_cb, NULL);

	return found == -ENOENT ||
	       (found == -EAGAIN &&
		   h->now.mono_ns > g->answered_ns + UNKNOWN_NS);
}

static void
forget_ended(struct host *h)
{
	struct lease_shares *s = &h->requests.leases;
	struct counted_grant *g;

	for (int i = 0; i < CHECKS && (g = TAILQ_FIRST(&s->granted)) != NULL;
	     i++) {
		TAILQ_REMOVE(&s->granted, g, link);
		if (has_ended(h, g))
			free_grant(g);
		else
			TAILQ_INSERT_TAIL(&s->granted, g, link);
	}
}

/* Return true in the reserve.  Set *left as if all open grants succeed. */
static bool
is_in_reserve(const struct host *h, uint32_t *left)
{
	const uint32_t open = h->requests.leases.open_count;
	uint32_t reserve;

	*left = h->ops->keys->grants_left(h->fsm, &reserve);
	/* At the very end, let the state machine decide. */
	*left = *left > open ? *left - open : 1;
	return *left <= reserve;
}

enum wire_status
lease_share_take(struct host *h, struct request *r, struct wire_error *err)
{
	struct lease_shares *s = &h->requests.leases;
	struct counted_grant *g;
	uint64_t user;
	uint32_t left;

	if (r->client == 0 || h->ops->keys == NULL ||
	    !mp_span_eq(r->method, "lease.grant"))
		return WIRE_OK;
	user = host_client_user(h, r->client);
	forget_ended(h);
	if (!is_in_reserve(h, &left))
		free_list(&s->granted);
	else if (!share_fits(SHARE_HALF, users_count(&s->users, user), 0, left))
		return kvargs_fail(err, WIRE_BUSY,
		    "too many leases: the remaining ones are reserved for "
		    "other users");
	g = calloc(1, sizeof(*g));
	if (g == NULL || (g->user = users_add(&s->users, user)) == NULL) {
		free(g);
		return kvargs_no_memory(err);
	}
	TAILQ_INSERT_TAIL(&s->open, g, link);
	s->open_count++;
	r->grant = g;
	return WIRE_OK;
}

void
lease_share_end(struct host *h, struct counted_grant *g, struct mp_span result)
{
	struct lease_shares *s = &h->requests.leases;
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;
	uint32_t left;

	TAILQ_REMOVE(&s->open, g, link);
	s->open_count--;
	if (result.len == 0 || !is_in_reserve(h, &left) ||
	    mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "lease", &g->lease) < 0) {
		free_grant(g);
		return;
	}
	g->answered_ns = h->now.mono_ns;
	TAILQ_INSERT_TAIL(&s->granted, g, link);
}

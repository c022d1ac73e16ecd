/*
 * table_shares.c - share the tables of leases and request IDs among users.
 */
#include "raftd/host/requests/table_shares.h"

#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/base/shares/share.h"
#include "raftd/fsm/session.h"
#include "raftd/host/base/base.h"

/* Each grant checks this many leases, so ended ones stay a small part. */
#define CHECKS 16
/* A follower can answer a grant before it has applied it. */
#define UNKNOWN_MS 10000
/* The IDs of failed requests count, too.  Beyond this, the oldest one ends. */
#define IDS_MAX (2 * SESSION_COUNT_MAX)

struct counted_item {
	TAILQ_ENTRY(counted_item) link;
	struct user_count *user;
	uint64_t lease;
	uint64_t old_ns; /* see UNKNOWN_MS, and the day of an ID */
};

/* Count an item that is old after `ms`.  Return NULL if out of memory. */
static struct counted_item *
add_item(const struct host *h, struct counted_items *items, uint64_t user,
    uint64_t ms)
{
	struct counted_item *it = calloc(1, sizeof(*it));

	if (it == NULL ||
	    (it->user = users_add(&items->users, user, "")) == NULL) {
		free(it);
		return NULL;
	}
	it->old_ns = h->now.mono_ns + ms * MS_NS;
	TAILQ_INSERT_TAIL(&items->list, it, link);
	return it;
}

static void
remove_item(struct counted_items *items, struct counted_item *it)
{
	TAILQ_REMOVE(&items->list, it, link);
	users_remove(it->user);
	free(it);
}

static void
remove_old(struct counted_items *items, uint64_t now_ns)
{
	struct counted_item *it = TAILQ_FIRST(&items->list), *next;

	for (; it != NULL && now_ns > it->old_ns; it = next) {
		next = TAILQ_NEXT(it, link);
		remove_item(items, it);
	}
}

void
shares_init(struct table_shares *s)
{
	TAILQ_INIT(&s->open_grants.list);
	TAILQ_INIT(&s->leases.list);
	TAILQ_INIT(&s->ids.list);
}

void
shares_release(struct table_shares *s)
{
	remove_old(&s->open_grants, UINT64_MAX);
	remove_old(&s->leases, UINT64_MAX);
	remove_old(&s->ids, UINT64_MAX);
}

/* ---- leases -------------------------------------------------------------- */

static void
forget_ended(const struct host *h, struct counted_items *leases)
{
	struct counted_item *it = TAILQ_FIRST(&leases->list), *next;

	for (int i = 0; i < CHECKS && it != NULL; i++, it = next) {
		const int found = h->ops->keys->visit_client_lease(
		    h->fsm, it->lease, NULL, NULL);

		next = TAILQ_NEXT(it, link);
		if (found == -ENOENT ||
		    (found == -EAGAIN && h->now.mono_ns > it->old_ns)) {
			remove_item(leases, it);
		} else {
			TAILQ_REMOVE(&leases->list, it, link);
			TAILQ_INSERT_TAIL(&leases->list, it, link);
		}
	}
}

/* Return true in the reserve.  Set *left as if all open grants succeed. */
static bool
is_in_reserve(const struct host *h, uint32_t *left)
{
	const uint32_t open = h->requests.shares.open_grants.users.count;
	uint32_t reserve;

	*left = h->ops->keys->grants_left(h->fsm, &reserve);
	/* At the very end, let the state machine decide. */
	*left = *left > open ? *left - open : 1;
	return *left <= reserve;
}

enum wire_status
shares_take_grant(struct host *h, struct request *r, struct wire_error *err)
{
	struct table_shares *s = &h->requests.shares;
	uint32_t own, left;
	uint64_t user;

	if (r->client == 0 || h->ops->keys == NULL ||
	    !mp_span_eq(r->method, "lease.grant"))
		return WIRE_OK;
	user = host_client_user(h, r->client);
	forget_ended(h, &s->leases);
	own = users_count(&s->open_grants.users, user) +
	      users_count(&s->leases.users, user);
	if (!is_in_reserve(h, &left))
		remove_old(&s->leases, UINT64_MAX);
	else if (!share_fits(SHARE_HALF, own, 0, left))
		return kvargs_fail(err, WIRE_BUSY,
		    "too many leases: the remaining ones are reserved for "
		    "other users");
	r->grant = add_item(h, &s->open_grants, user, 0);
	return r->grant != NULL ? WIRE_OK : kvargs_no_memory(err);
}

void
shares_end_grant(struct host *h, struct counted_item *it, struct mp_span result)
{
	struct table_shares *s = &h->requests.shares;
	struct mp_cur c = mp_cur_span(result);
	uint64_t user = it->user->id, lease;
	struct mp_map m;
	uint32_t left;

	remove_item(&s->open_grants, it);
	if (result.len > 0 && is_in_reserve(h, &left) &&
	    mp_read_mapping(&c, &m) == 0 &&
	    mp_get_u64(&m, "lease", &lease) == 0 &&
	    (it = add_item(h, &s->leases, user, UNKNOWN_MS)) != NULL)
		it->lease = lease;
}

/* ---- request IDs --------------------------------------------------------- */

enum wire_status
shares_take_id(struct host *h, const struct request *r, struct mp_span id,
    struct wire_error *err)
{
	struct counted_items *ids = &h->requests.shares.ids;
	const uint64_t user = host_client_user(h, r->client);
	const uint32_t own = users_count(&ids->users, user);
	const uint32_t left = h->ops->ids_left(h->fsm, id);

	if (left == UINT32_MAX) /* the ID is already stored */
		return WIRE_OK;
	if (!share_fits(SHARE_NEARLY_ALL, own, 0, left))
		return kvargs_fail(err, WIRE_BUSY,
		    "this user has used too many request IDs within a day: "
		    "the remaining ones are reserved for other users");
	if (ids->users.count == IDS_MAX)
		remove_item(ids, TAILQ_FIRST(&ids->list));
	return add_item(h, ids, user, SESSION_LASTING_MS) != NULL
		   ? WIRE_OK
		   : kvargs_no_memory(err);
}

void
shares_expire_ids(struct host *h)
{
	remove_old(&h->requests.shares.ids, h->now.mono_ns);
}

uint32_t
shares_reserved_ids(const struct host *h)
{
	const struct user_count *u =
	    users_largest(&h->requests.shares.ids.users);

	return u != NULL ? u->count * SHARE_HALF / SHARE_NEARLY_ALL : 0;
}

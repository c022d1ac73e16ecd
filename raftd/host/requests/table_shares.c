/*
 * table_shares.c - share the tables of leases and request IDs among users.
 */
#include "raftd/host/requests/table_shares.h"

#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/base/share.h"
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
	uint64_t lease, added_ns;
};

/* Count another item of a user.  Return NULL if out of memory. */
static struct counted_item *
add_item(const struct host *h, struct counted_items *items, uint64_t user)
{
	struct counted_item *it = calloc(1, sizeof(*it));

	if (it == NULL ||
	    (it->user = users_add(&items->users, user, "")) == NULL) {
		free(it);
		return NULL;
	}
	it->added_ns = h->now.mono_ns;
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
remove_all(struct counted_items *items)
{
	struct counted_item *it, *next;

	TAILQ_FOREACH_SAFE (it, &items->list, link, next)
		remove_item(items, it);
}

static bool
is_older(const struct host *h, const struct counted_item *it, uint64_t ms)
{
	return h->now.mono_ns > it->added_ns + ms * MS_NS;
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
	remove_all(&s->open_grants);
	remove_all(&s->leases);
	remove_all(&s->ids);
}

/* ---- leases -------------------------------------------------------------- */

static bool
stop_cb(void *, struct mp_span)
{
	return false;
}

static void
forget_ended(const struct host *h, struct counted_items *leases)
{
	struct counted_item *it = TAILQ_FIRST(&leases->list), *next;

	for (int i = 0; i < CHECKS && it != NULL; i++, it = next) {
		const int found = h->ops->keys->visit_client_lease(
		    h->fsm, it->lease, stop_cb, NULL);

		next = TAILQ_NEXT(it, link);
		if (found == -ENOENT ||
		    (found == -EAGAIN && is_older(h, it, UNKNOWN_MS))) {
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
		remove_all(&s->leases);
	else if (!share_fits(SHARE_HALF, own, 0, left))
		return kvargs_fail(err, WIRE_BUSY,
		    "too many leases: the remaining ones are reserved for "
		    "other users");
	r->grant = add_item(h, &s->open_grants, user);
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
	    (it = add_item(h, &s->leases, user)) != NULL)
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
	return add_item(h, ids, user) != NULL ? WIRE_OK : kvargs_no_memory(err);
}

void
shares_expire_ids(struct host *h)
{
	struct counted_items *ids = &h->requests.shares.ids;
	struct counted_item *it = TAILQ_FIRST(&ids->list), *next;

	for (; it != NULL && is_older(h, it, SESSION_LASTING_MS); it = next) {
		next = TAILQ_NEXT(it, link);
		remove_item(ids, it);
	}
}

uint32_t
shares_reserved_ids(const struct host *h)
{
	const struct user_count *u =
	    users_largest(&h->requests.shares.ids.users);

	return u != NULL ? u->count * SHARE_HALF / SHARE_NEARLY_ALL : 0;
}

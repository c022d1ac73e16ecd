/*
 * store_limit.c - the limit on the size of the store.
 *
 * The store is in memory, and a server that runs out of memory exits.  When the
 * store reaches the limit, the leader therefore refuses new commands that add
 * data.  The limit does not affect entries in the log: servers apply every
 * entry, even when they replay the log after a restart.
 *
 * Each server sends its limit in its hello message, and the smallest limit
 * applies.  This server does not know the limit of another server until the two
 * have connected.  After a reload has changed the limit, the server also sends
 * it in the message "store".  It repeats that message, because a hello with the
 * old limit can still be under way on the other connection.
 *
 * An operator can set the limit; the default depends on the amount of memory.
 * The default is at least identity.store_room, so that it never blocks a store
 * that has grown without it.  When a group first serves requests, store_room is
 * set to 1.25 times the size of the store.  Servers also exchange store_room,
 * and use the largest value.
 */
#include "raftd/host/disk/store_limit.h"

#include <errno.h>

#include "raftd/host/group/group.h"
#include "raftd/host/log/probe_disk.h"
#include "raftd/host/records/records.h"
#include "raftd/host/requests/requests.h"

#define LOW_PERCENT 80 /* warn operators at this percentage of the limit */
/* round store_room up to a multiple of this, so that all servers agree */
#define ROOM_STEP (4u << 20)
#define REPORT_INTERVAL_NS (1000 * MS_NS)
/* A store that hovers around its limit is logged as full only once. */
#define ROOM_LASTS_NS (5000 * MS_NS)

/*
 * Return the smallest limit that operators have set.  If is_default is true,
 * return the smallest default limit instead.  Return 0 if there is no such
 * limit.
 */
static uint64_t
get_smallest_limit(const struct host *h, bool is_default)
{
	const struct config_entry *e = group_config(h);
	uint64_t limit = 0;

	if (is_default == (h->opt.store_max == 0))
		limit = is_default ? h->opt.store_default : h->opt.store_max;
	for (uint32_t i = 0; i < e->config.count; i++) {
		const struct peer *p =
		    host_find_peer(h, e->config.member[i].id);

		if (p != NULL && p->store_max != 0 &&
		    p->store_is_default == is_default &&
		    (limit == 0 || p->store_max < limit))
			limit = p->store_max;
	}
	return limit;
}

/* Return the default limit, or 0 if no default limit is in use. */
static uint64_t
get_default_limit(const struct host *h)
{
	uint64_t limit = get_smallest_limit(h, true),
		 room = h->identity.store_room;

	if (limit == 0 || room == 0)
		return 0;
	return limit < room ? room : limit;
}

uint64_t
store_limit(const struct host *h)
{
	uint64_t set = get_smallest_limit(h, false),
		 usual = get_default_limit(h);

	return set == 0 || (usual != 0 && usual < set) ? usual : set;
}

static const char *
get_remedy(const struct host *h)
{
	return h->ops->keys != NULL
		   ? "see 'raftctl du' and delete keys to free space, or raise "
		     "the setting store-max"
		   : "delete topics or readers to free space, or raise the "
		     "setting store-max";
}

static void
save_room(struct host *h, uint64_t room)
{
	h->identity.store_room = room;
	probe_save_identity(h);
}

/*
 * Warn once if store_room exceeds `limit`.  `limit` is the default store limit,
 * derived from the amount of memory.  A larger store_room overrides this
 * default.
 */
static void
warn_once(struct host *h, uint64_t limit)
{
	if (h->identity.store_room <= limit || h->disk_state.store_warned)
		return;
	h->disk_state.store_warned = true;
	host_log(h, HOST_WARN,
	    "event=store_limit group=%u limit=%llu default=%llu text=\"the "
	    "store has approached or exceeded the default limit, which "
	    "depends on the amount of memory: set store-max\"",
	    h->group_id, (unsigned long long)h->identity.store_room,
	    (unsigned long long)limit);
}

static void
raise_default(struct host *h)
{
	uint64_t usual = get_smallest_limit(h, true), limit, used;

	if (usual == 0 || h->broken || host_is_below_floor(h))
		return;
	limit = get_default_limit(h);
	used = retain_limited_bytes(h);
	/* Commands in flight can exceed the limit a little.  If the store
	 * exceeds the limit by more than an eighth, the amount of memory or the
	 * membership must have changed, so raise the default limit. */
	if (limit == 0 || used > limit + limit / 8)
		save_room(h, (used / 4 * 5 / ROOM_STEP + 1) * ROOM_STEP);
	warn_once(h, usual);
}

void
store_limit_fill_hello(const struct host *h, struct host_hello *hello)
{
	hello->store_max = h->opt.store_max;
	if (h->opt.store_max != 0 || h->opt.store_default == 0)
		return;
	hello->store_is_default = true;
	hello->store_room = h->identity.store_room;
	/* Include store_room, because the message "store" has only one size. */
	hello->store_max = h->opt.store_default > hello->store_room
			       ? h->opt.store_default
			       : hello->store_room;
}

void
store_limit_read_hello(
    struct host *h, struct peer *p, const struct host_hello *hello)
{
	p->store_max = hello->store_max;
	p->store_is_default = hello->store_is_default;
	if (hello->store_room > h->identity.store_room)
		save_room(h, hello->store_room);
}

void
host_set_store_max(struct host *h, uint64_t bytes)
{
	if (bytes != h->opt.store_max)
		h->disk_state.store_report_ns = 1;
	h->opt.store_max = bytes;
}

static void
report_limit(struct host *h)
{
	struct host_hello hello = {0};

	h->disk_state.store_report_ns = h->now.mono_ns + REPORT_INTERVAL_NS;
	store_limit_fill_hello(h, &hello);
	for (unsigned i = 0; i < h->peer_count; i++) {
		if (!h->peer[i].link_up)
			continue;
		mp_buf_reset(&h->wire);
		store_max_put(&h->wire, h->group_id, hello.store_max,
		    hello.store_is_default);
		host_send_wire(h, h->peer[i].id);
	}
}

int
store_limit_handle_report(struct host *h, struct peer *p, const struct frame *f)
{
	uint32_t group;
	uint64_t max;
	bool is_default;

	if (store_max_read(f, &group, &max, &is_default) < 0)
		return -EPROTO;
	if (group == h->group_id) {
		p->store_max = max;
		p->store_is_default = is_default;
	}
	return 0;
}

static void
log_state(struct host *h)
{
	const unsigned long long limit = store_limit(h),
				 used = retain_limited_bytes(h);
	uint64_t *full_ns = &h->disk_state.store_full_ns;

	if (limit != 0 && used >= limit) {
		if (*full_ns == 0)
			host_log(h, HOST_WARN,
			    "event=store_full group=%u used=%llu limit=%llu "
			    "text=\"%s\"",
			    h->group_id, used, limit, get_remedy(h));
		*full_ns = h->now.mono_ns | 1;
	} else if (*full_ns != 0 && h->now.mono_ns > *full_ns + ROOM_LASTS_NS) {
		host_log(h, HOST_INFO,
		    "event=store_ok group=%u used=%llu limit=%llu", h->group_id,
		    used, limit);
		*full_ns = 0;
	}
}

void
store_limit_update(struct host *h)
{
	const uint64_t report_ns = h->disk_state.store_report_ns;

	raise_default(h);
	if (report_ns != 0 && h->now.mono_ns >= report_ns)
		report_limit(h);
	if (!h->broken)
		log_state(h);
}

enum quota_state
store_limit_state(const struct host *h)
{
	uint64_t limit = store_limit(h), used = retain_limited_bytes(h);

	if (limit == 0 || used < limit / 100 * LOW_PERCENT)
		return QUOTA_OK;
	return used < limit ? QUOTA_LOW : QUOTA_FULL;
}

/* Return the size of the committed entries that wait for a later turn. */
static uint64_t
get_backlog_bytes(const struct host *h)
{
	const struct recent_slot *first = recent_at(&h->recent, h->applied + 1),
				 *last = recent_at(&h->recent, h->commit);

	return h->applied < h->commit && first != NULL && last != NULL
		   ? last->total - first->total + first->size
		   : 0;
}

void
store_limit_refuse_writes(struct host *h)
{
	uint64_t limit = store_limit(h), used;
	struct request *r, *tmp;

	if (limit == 0)
		return;
	/* Count all bytes of each entry that is not applied yet. */
	used = retain_limited_bytes(h) + get_backlog_bytes(h) +
	       h->st.uncommitted_bytes;
	if (used + h->requests.request_bytes < limit)
		return;
	TAILQ_FOREACH_SAFE (r, &h->requests.queue[REQUEST_WAITING], link, tmp) {
		/* The members of readers do not count towards the limit. */
		if (r->kind != REQUEST_COMMAND || !r->grows || r->is_fence)
			continue;
		if (used >= limit)
			answer_error(h, r, WIRE_NOSPACE,
			    "the store is full: its limit is %llu MB; %s",
			    (unsigned long long)(limit >> 20), get_remedy(h));
		else
			used += r->len;
	}
}

/*
 * coordinator.c - load, store and drop the consumer groups of this server.
 */
#include "raftd/kafka/coordinator/coordinator.h"

#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/base/text/units.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/cluster/kafka_fields.h"
#include "raftd/kafka/cluster/kafka_request.h"
#include "raftd/kafka/cluster/own_keys.h"
#include "raftd/kafka/coordinator/group_record.h"
#include "raftd/kafka/coordinator/topic_catalog.h"
#include "raftd/kafka/kafka.h"

#define TICK_MS 100
#define WAIT_MS 2000 /* longest wait for a closed slot, or for the loading */
#define PAUSE_MS 20
#define CATALOG_IDLE_MS \
	10000	       /* keep the catalog this long after its last use */
#define STORES_MAX 256 /* open writes of members */
#define STORE_RETRY_MS 1000
#define FLOOR_TRIES 3  /* reads of the floor while loading */
#define CLAIM_TRIES 10 /* refused claims before the groups are loaded anyway */
#define CLAIM_RETRY_MS 50
/*
 * Skip the fences of an earlier process, whose writes may still be queued.
 * Each claim is a multiple of this gap, so two claims are equal or far apart.
 * Twice the gap must stay below raftd's STREAM_GENERATION_STEP.
 */
#define FENCE_GAP (1u << 24)

/* The state of the coordinator for one stream group. */
struct home {
	struct own_call call; /* first member, see on_members() */
	bool leads;
	bool is_claimed; /* the claim is recorded or postponed */
	bool is_loaded;
	unsigned floor_failures, claim_refusals;
	uint64_t claim_ms;    /* after a refused claim, wait until this time */
	uint64_t term;	      /* term for which the groups are loaded */
	uint64_t tenure;      /* grows each time that this server takes over */
	uint64_t call_tenure; /* its value when the open call was sent */
	struct mp_buf after;  /* last consumer group that was loaded */
	uint64_t retry_ms;    /* after a failed write, wait until this time */
	uint64_t fence;	      /* see coordinator.h */
	uint64_t changes; /* coordinator.changes when `fence` was last used */
};

/* An open write of the members of a consumer group. */
struct store {
	struct own_call call; /* first member, see on_stored() */
	struct home *home;
	uint64_t tenure; /* value of home->tenure when the write was sent */
	struct mp_buf group;
	int32_t generation;
	LIST_ENTRY(store) link;
};

struct coordinator {
	struct timer *tick, *changed;
	struct home home[CLUSTER_STREAMS_MAX]; /* parallel to cluster.streams */
	LIST_HEAD(, store) stores;
	unsigned store_count;
	uint64_t changes;	    /* calls of coordinator_change() */
	struct own_call floor_call; /* write of OWN_KEYS_GENERATION */
	int32_t floor_sent;
	uint64_t floor_rev; /* revision of that key; 0: missing or unknown */
	struct topic_catalog catalog;
	uint64_t catalog_end_ms;
	/* requests that wait for a write, by the slot of their group */
	struct request_waiters waiters[COORDINATOR_SLOTS];
};

uint64_t
coordinator_now_ms(const struct kafka *k)
{
	return process_now(&k->process) / 1000000;
}

static struct home *
home_of(const struct kafka *k, const struct streams *s)
{
	return &k->coordinator->home[s - k->cluster.streams];
}

/* The ticks stop while there is nothing to do, see needs_tick(). */
static void
start_ticks(struct kafka *k)
{
	timer_start_if_idle(k->coordinator->tick, TICK_MS);
}

bool
coordinator_leads(const struct kafka *k, const struct streams *s)
{
	return s != NULL && home_of(k, s)->leads;
}

static bool
is_coordinator(const void *kafka, struct mp_span group)
{
	return coordinator_leads(kafka, coordinator_streams(kafka, group));
}

bool
coordinator_is_here(const struct kafka *k, struct mp_span group)
{
	const struct streams *s = coordinator_streams(k, group);

	return coordinator_leads(k, s) && home_of(k, s)->is_loaded &&
	       !slots_is_closed(k, group);
}

const struct group *
coordinator_find_group(const struct kafka *k, struct mp_span group)
{
	return consumer_groups_find(k->groups, group);
}

void
coordinator_mark_slots(const struct kafka *k, bool *slots)
{
	const struct group *g;

	for (g = consumer_groups_first(k->groups); g != NULL;
	     g = TAILQ_NEXT(g, link))
		slots[coordinator_slot(consumer_groups_text(&g->id))] = true;
}

/* ---- loading ------------------------------------------------------------- */

static void load_page(struct kafka *, const struct streams *);

static bool
is_call_current(const struct home *h)
{
	return h->leads && h->call_tenure == h->tenure;
}

/* Return true if a stream group is full, which must not stop its consumers. */
static bool
is_refused(const struct client_reply *r)
{
	return r->status == WIRE_BUSY || r->status == WIRE_NOSPACE;
}

/* Stop coordinating, and drop the consumer groups. */
static void
resign(struct kafka *k, struct home *h)
{
	h->leads = false;
	consumer_groups_remove_moved(k->groups, is_coordinator, k);
}

static void
on_claimed(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct home *h = (struct home *)call;
	const struct streams *s = cluster_streams(k, call->group);
	struct mp_map m;

	if (s == NULL || !is_call_current(h))
		return;
	if (is_refused(r)) {
		h->claim_ms = coordinator_now_ms(k) + CLAIM_RETRY_MS;
		h->is_claimed = ++h->claim_refusals == CLAIM_TRIES;
	} else if (r->status == WIRE_OK && reply_map(r, &m) == 0) {
		(void)mp_opt_bool(&m, "succeeded", &h->is_claimed);
	}
	/* Otherwise the next tick starts again. */
	if (h->is_claimed)
		load_page(k, s);
}

/*
 * If the stream group accepts writes again, load the consumer groups again.  An
 * earlier coordinator may have changed them while the claim was postponed.
 */
static void
on_postponed_claim(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct home *h = (struct home *)call;

	h->claim_ms = coordinator_now_ms(k) + STORE_RETRY_MS;
	if (is_call_current(h) && r->status == WIRE_OK)
		resign(k, h);
}

/* Exclude the writes of all earlier coordinators, see coordinator.h. */
static void
claim(struct kafka *k, const struct streams *s, own_call_cb *cb)
{
	struct home *h = home_of(k, s);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, "");
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "term", h->term);
	mp_put_kv_u64(&b, "generation", h->fence);
	(void)own_call_run(&h->call, k, s->group, "stream.fence", &b, 0, cb);
}

/* If the first group is unavailable, continue with the last polled floor. */
static void
on_floor_loaded(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct home *h = (struct home *)call;
	struct mp_span value;
	uint64_t rev;

	if (!is_call_current(h) ||
	    (r->status != WIRE_OK && ++h->floor_failures < FLOOR_TRIES))
		return;
	if (own_keys_read(r, &value, &rev) == 1)
		coordinator_read_floor(k, value, rev);
	h->is_loaded = true;
}

/*
 * Read the floor after the groups.  The previous coordinator may have raised it
 * since the last poll, and deleted an empty group.
 */
static void
load_floor(struct kafka *k, struct home *h)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_str(&b, OWN_KEYS_GENERATION);
	(void)own_call_run(
	    &h->call, k, 1, "get", &b, CLIENT_READ, on_floor_loaded);
}

static void
on_members(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct home *h = (struct home *)call;
	const struct streams *s = cluster_streams(k, call->group);
	struct mp_span id, record;
	struct mp_cur list;
	struct mp_map m;
	uint64_t fence = 0;
	uint32_t count;
	bool more;

	/* After an error, the next tick requests the page again. */
	if (s == NULL || !is_call_current(h) || r->status != WIRE_OK ||
	    reply_map(r, &m) < 0 || mp_get_bool(&m, "more", &more) < 0 ||
	    mp_opt_u64(&m, "generation", &fence) < 0 ||
	    reply_list(&m, "readers", &list, &count) < 0)
		return;
	if (!h->is_claimed) {
		h->fence = (fence / FENCE_GAP + 2) * FENCE_GAP;
		claim(k, s, on_claimed);
		return;
	}
	for (; count > 0; count--) {
		if (mp_read_mapping(&list, &m) < 0 ||
		    mp_get_bytes(&m, "reader", &id, SIZE_MAX) < 0 ||
		    mp_get_bytes(&m, "members", &record, SIZE_MAX) < 0)
			return;
		if (coordinator_streams(k, id) == s)
			group_record_restore(
			    k->groups, id, record, coordinator_now_ms(k));
		mp_buf_reset(&h->after);
		mp_put_raw(&h->after, id.p, id.len);
	}
	if (more)
		load_page(k, s);
	else
		load_floor(k, h);
}

static void
load_page(struct kafka *k, const struct streams *s)
{
	struct home *h = home_of(k, s);
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, "", 0);
	mp_put_map(&b, 1 + (h->after.len > 0));
	mp_put_kv_u64(&b, "members", 1);
	if (h->after.len > 0)
		mp_put_kv_bin(&b, "after", h->after.data, h->after.len);
	if (own_call_run(&h->call, k, s->group, "stream.positions", &b,
		CLIENT_READ, on_members))
		h->call_tenure = h->tenure;
}

/*
 * Update the state of a stream group that is lost or has a known leader.  Drop
 * its consumer groups after each election, even if this server has won again,
 * because another server may have changed them in between.
 */
static void
update_home(struct kafka *k, const struct streams *s)
{
	struct home *h = home_of(k, s);
	const bool leads = !s->is_deleted && !s->contact.is_lost &&
			   s->leader == k->cluster.self;

	if (h->leads && (!leads || h->term != s->term))
		resign(k, h);
	if (leads && !h->leads) {
		h->leads = true;
		h->tenure++;
		h->is_claimed = h->is_loaded = false;
		h->floor_failures = h->claim_refusals = 0;
		h->claim_ms = 0;
		h->term = s->term;
		mp_buf_reset(&h->after);
		start_ticks(k);
	}
	if (!leads || coordinator_now_ms(k) < h->claim_ms)
		return;
	if (!h->is_loaded && cluster_is_ready(k))
		load_page(k, s);
	else if (h->is_loaded && h->claim_refusals == CLAIM_TRIES)
		claim(k, s, on_postponed_claim);
}

bool
coordinator_release(struct kafka *k, const struct streams *s)
{
	struct home *h = home_of(k, s);

	if (h->leads)
		resign(k, h);
	return !own_call_is_open(&h->call);
}

void
coordinator_poll(struct kafka *k)
{
	for (unsigned i = 0; i < k->cluster.groups; i++)
		if (k->cluster.streams[i].leader != -1 ||
		    k->cluster.streams[i].contact.is_lost)
			update_home(k, &k->cluster.streams[i]);
}

bool
coordinator_recheck_group(struct request *r, struct mp_span group)
{
	struct kafka *k = r->kafka;
	const struct streams *s = coordinator_streams(k, group);

	coordinator_poll(k);
	if (s == NULL || coordinator_is_here(k, group))
		return false;
	if (coordinator_leads(k, s))
		return request_may_retry(r, WAIT_MS) &&
		       request_delay(r, PAUSE_MS);
	if (r->is_rechecked)
		return false;
	r->is_rechecked = true;
	cluster_refresh(r, s->group);
	return true;
}

bool
coordinator_recheck(struct request *r)
{
	const struct kt_reader unread = r->reader;
	const struct mp_span group = field_text(r);

	r->reader = unread;
	return coordinator_recheck_group(r, group);
}

uint64_t
coordinator_list_version(struct kafka *k)
{
	uint64_t version = 1;

	coordinator_poll(k);
	for (unsigned i = 0; i < k->cluster.groups; i++) {
		const struct streams *s = &k->cluster.streams[i];
		const struct home *h = home_of(k, s);

		if (!s->is_deleted && (s->leader == -1 || s->contact.is_lost ||
					  (h->leads && !h->is_loaded)))
			return 0;
		version += 2 * h->tenure - h->leads;
	}
	return version;
}

bool
coordinator_can_list(const struct kafka *k, const struct streams *s)
{
	return coordinator_leads(k, s) && home_of(k, s)->is_loaded &&
	       s->leader != -1;
}

bool
coordinator_delays_list(struct request *r)
{
	return coordinator_list_version(r->kafka) == 0 &&
	       request_may_retry(r, WAIT_MS) && request_delay(r, PAUSE_MS);
}

/* ---- storing ------------------------------------------------------------- */

void
coordinator_put_options(struct mp_buf *b, const struct kafka *k,
    struct mp_span group, uint32_t more)
{
	const struct streams *s = coordinator_streams(k, group);

	mp_put_map(b, 1 + more);
	mp_put_kv_u64(b, "term", home_of(k, s)->term);
}

void
coordinator_put_fence(
    struct mp_buf *b, struct kafka *k, struct mp_span group, uint32_t more)
{
	struct home *h = home_of(k, coordinator_streams(k, group));

	coordinator_put_options(b, k, group, 1 + more);
	h->fence += h->changes != k->coordinator->changes;
	h->changes = k->coordinator->changes;
	mp_put_kv_u64(b, "generation", h->fence);
}

bool
coordinator_is_fenced(
    struct kafka *k, struct mp_span group, const struct client_reply *r)
{
	const struct streams *s = coordinator_streams(k, group);
	uint64_t highest;
	struct mp_map m;

	if (r->status != WIRE_OK || reply_map(r, &m) < 0 ||
	    mp_get_u64(&m, "generation", &highest) < 0)
		return false;
	/* Another coordinator may have changed the groups. */
	if (s != NULL && home_of(k, s)->is_loaded &&
	    home_of(k, s)->fence < highest)
		resign(k, home_of(k, s));
	return true;
}

bool
coordinator_is_stored(const struct kafka *k, struct mp_span group)
{
	const struct group *g = coordinator_find_group(k, group);

	return g == NULL || (!g->is_unstored && !g->is_storing);
}

static void
store_free(struct coordinator *co, struct store *st)
{
	LIST_REMOVE(st, link);
	co->store_count--;
	mp_buf_release(&st->group);
	free(st);
}

/*
 * Return true if another server may be the coordinator, and may not know this
 * generation.  It would give the same generation other assignments.
 */
static bool
is_deposed(const struct client_reply *r)
{
	return r->status == WIRE_CONDITION || r->status == WIRE_UNKNOWN ||
	       (r->status != WIRE_OK &&
		   kafka_group_error_of(r->error) == KAFKA_NOT_COORDINATOR);
}

static enum store_result
result_of_store(const struct client_reply *r)
{
	if (r->status == WIRE_OK)
		return STORE_DONE;
	if (r->status == WIRE_TOO_LARGE)
		return STORE_NO_ROOM;
	return is_refused(r) ? STORE_REFUSED : STORE_FAILED;
}

static void
on_stored(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct store *st = (struct store *)call;
	const struct mp_span id = consumer_groups_text(&st->group);
	const bool is_fenced = coordinator_is_fenced(k, id, r);
	const enum store_result result =
	    is_fenced ? STORE_FAILED : result_of_store(r);
	struct consumer_groups *groups = coordinator_change(k);

	/* In a later tenure, the group was loaded again, and may have another
	 * open write. */
	if (st->tenure == st->home->tenure) {
		if (result != STORE_DONE)
			st->home->retry_ms =
			    coordinator_now_ms(k) + STORE_RETRY_MS;
		/* Members must not get assignments that were not stored: the
		 * next coordinator would accept commits of the stored members.
		 * Only a full disk is an exception, because consumers must
		 * still be able to read from it. */
		if (is_fenced || is_deposed(r) || r->status == WIRE_BUSY)
			consumer_groups_discard_assignments(
			    groups, id, st->generation, coordinator_now_ms(k));
		consumer_groups_end_store(groups, id, st->generation, result);
	}
	request_wake(&k->coordinator->waiters[coordinator_slot(id)]);
	store_free(k->coordinator, st);
}

bool
coordinator_await_store(struct request *r)
{
	return request_wait(r,
	    &r->kafka->coordinator->waiters[coordinator_slot(r->group)],
	    TICK_MS);
}

/* Send the write of a group.  Return false if memory runs out. */
static bool
send_store(struct kafka *k, const struct streams *s, const struct group *g)
{
	struct store *st = calloc(1, sizeof(*st));
	struct mp_buf b;

	if (st == NULL)
		return false;
	LIST_INSERT_HEAD(&k->coordinator->stores, st, link);
	k->coordinator->store_count++;
	st->home = home_of(k, s);
	st->tenure = st->home->tenure;
	st->generation = g->generation;
	mp_put_raw(&st->group, g->id.data, g->id.len);
	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, g->id.data, g->id.len);
	group_record_put(&b, g, k->process.value_len_max);
	coordinator_put_fence(&b, k, consumer_groups_text(&g->id), 0);
	b.failed |= st->group.failed;
	if (own_call_run(
		&st->call, k, s->group, "stream.members", &b, 0, on_stored))
		return true;
	store_free(k->coordinator, st);
	return false;
}

static void
store_group(struct kafka *k, const struct group *g)
{
	const struct mp_span id = consumer_groups_text(&g->id);
	const struct streams *s = coordinator_streams(k, id);

	/* Do not delay a write that members are waiting for. */
	if (!coordinator_leads(k, s) || !home_of(k, s)->is_loaded ||
	    (g->state != GROUP_COMPLETING &&
		coordinator_now_ms(k) < home_of(k, s)->retry_ms) ||
	    consumer_groups_begin_store(k->groups, id) == NULL)
		return;
	if (!send_store(k, s, g))
		consumer_groups_end_store(
		    k->groups, id, g->generation, STORE_REFUSED);
}

static void
store_changed_cb(void *arg)
{
	struct kafka *k = arg;
	const struct group *g;

	for (g = consumer_groups_first(k->groups);
	     g != NULL && k->coordinator->store_count < STORES_MAX;
	     g = TAILQ_NEXT(g, link))
		if (g->is_unstored)
			store_group(k, g);
}

struct consumer_groups *
coordinator_change(struct kafka *k)
{
	k->coordinator->changes++;
	timer_fire(k->coordinator->changed);
	start_ticks(k);
	return k->groups;
}

/* ---- floor of generations ------------------------------------------------ */

void
coordinator_read_floor(struct kafka *k, struct mp_span value, uint64_t rev)
{
	char text[12];
	uint64_t floor;

	k->coordinator->floor_rev = rev;
	(void)snprintf(
	    text, sizeof(text), "%.*s", (int)value.len, (const char *)value.p);
	if (units_u64(text, &floor) == 0 && floor <= GROUPS_FLOOR_MAX)
		consumer_groups_raise_floor(k->groups, (int32_t)floor);
}

static void
on_floor_written(
    struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct coordinator *co = k->coordinator;

	(void)call;
	if (own_keys_succeeded(r, &co->floor_rev)) {
		consumer_groups_raise_floor(
		    coordinator_change(k), co->floor_sent);
		return;
	}
	co->floor_rev = 0; /* the next poll reads the key again */
	cluster_wake(k);
}

static void
write_floor(struct kafka *k)
{
	struct coordinator *co = k->coordinator;
	const struct own_key key = own_key(OWN_KEYS_GENERATION);
	const int32_t wanted = consumer_groups_wanted_floor(k->groups);
	struct mp_buf b;
	char text[12];

	if (wanted == 0 || own_call_is_open(&co->floor_call))
		return;
	co->floor_sent = wanted;
	(void)snprintf(text, sizeof(text), "%d", (int)wanted);
	own_keys_begin(&b, 1);
	own_keys_if(&b, key, co->floor_rev);
	own_keys_then(&b, 1);
	own_keys_put(&b, key, text, strlen(text));
	(void)own_call_run(
	    &co->floor_call, k, 1, "txn", &b, 0, on_floor_written);
}

/* ---- topics -------------------------------------------------------------- */

const struct topic_catalog *
coordinator_catalog(struct kafka *k)
{
	struct coordinator *co = k->coordinator;

	co->catalog_end_ms = coordinator_now_ms(k) + CATALOG_IDLE_MS;
	start_ticks(k);
	catalog_poll(&co->catalog, k, coordinator_now_ms(k));
	return &co->catalog;
}

static void
update_catalog(struct kafka *k)
{
	struct coordinator *co = k->coordinator;
	const struct group *g = consumer_groups_first(k->groups);

	while (g != NULL && g->owners == NULL)
		g = TAILQ_NEXT(g, link);
	if (g != NULL)
		(void)coordinator_catalog(k);
	else if (coordinator_now_ms(k) < co->catalog_end_ms)
		catalog_poll(&co->catalog, k, coordinator_now_ms(k));
	else if (!own_call_is_open(&co->catalog.call))
		catalog_reset(&co->catalog);
}

/* ---- start and end ------------------------------------------------------- */

static bool
needs_tick(const struct kafka *k)
{
	const struct coordinator *co = k->coordinator;

	for (const struct home *h = co->home; h < co->home + k->cluster.groups;
	     h++)
		if (h->leads &&
		    (!h->is_loaded || h->claim_refusals == CLAIM_TRIES))
			return true;
	return consumer_groups_first(k->groups) != NULL ||
	       coordinator_now_ms(k) < co->catalog_end_ms ||
	       own_call_is_open(&co->catalog.call);
}

static void
coordinator_tick_cb(void *arg)
{
	struct kafka *k = arg;

	coordinator_poll(k);
	consumer_groups_remove_moved(k->groups, is_coordinator, k);
	write_floor(k); /* before the tick frees empty groups */
	update_catalog(k);
	consumer_groups_tick(coordinator_change(k), coordinator_now_ms(k));
	if (!needs_tick(k))
		timer_stop(k->coordinator->tick);
}

bool
coordinator_open(
    struct kafka *k, const struct consumer_groups_events *responses)
{
	struct coordinator *co = calloc(1, sizeof(*co));

	k->coordinator = co;
	if (co == NULL)
		return false;
	k->groups = consumer_groups_new(responses);
	if (k->groups != NULL)
		consumer_groups_use_catalog(k->groups, &co->catalog);
	co->tick = timer_new(&k->process, coordinator_tick_cb, k);
	co->changed = timer_new(&k->process, store_changed_cb, k);
	return k->groups != NULL && co->tick != NULL && co->changed != NULL &&
	       timer_start(co->tick, TICK_MS * TIMER_MS);
}

void
coordinator_close(struct kafka *k)
{
	struct coordinator *co = k->coordinator;

	if (co == NULL)
		return;
	timer_free(co->tick);
	timer_free(co->changed);
	while (!LIST_EMPTY(&co->stores))
		store_free(co, LIST_FIRST(&co->stores));
	for (unsigned i = 0; i < CLUSTER_STREAMS_MAX; i++)
		mp_buf_release(&co->home[i].after);
	consumer_groups_free(k->groups);
	catalog_reset(&co->catalog);
	free(co);
}

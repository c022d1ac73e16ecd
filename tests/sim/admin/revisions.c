/*
 * revisions.c - a stranger who tries to move the revision, and the check of the
 * revision at which a restored or recovered cluster starts.
 *
 * The stranger needs no right outside its own prefix.  It chooses the names of
 * keys, the positions of readers, and the IDs of leases and requests.
 */
#include "tests/sim/admin/revisions.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftd/host/base/base.h"
#include "tests/sim/admin/nodes.h"

#define CALL_MS 5000
#define DAY_US (UINT64_C(24) * 3600 * 1000 * 1000)
#define NAME_MAX_LEN 64
/* The schedule of "Revisions after a restore" in raftkit-backup(7). */
#define SCHEDULE_START_MS UINT64_C(1672531200000)
#define REVS_A_MS 100

/* ---- the check ----------------------------------------------------------- */

/* Return the time that the programs read from their clock. */
static uint64_t
get_wall_ms(const struct admin *a, uint64_t ns)
{
	return admin_server(a, KEY_GROUP, 0)->wall_ms + ns / SIM_MS;
}

static uint64_t
get_scheduled_rev(const struct admin *a, uint64_t ns)
{
	return (get_wall_ms(a, ns) - SCHEDULE_START_MS) * REVS_A_MS;
}

void
revisions_note_turn(struct admin *a, const struct server *s)
{
	if (s->sim->group == KEY_GROUP &&
	    s->host->ops->rev(s->host->fsm) > a->rev)
		a->rev = s->host->ops->rev(s->host->fsm);
}

void
revisions_note_renewal(struct admin *a, uint64_t begun_ns)
{
	a->renewal = (struct renewal){.is_unchecked = true,
	    .above = a->rev,
	    .begun_ns = begun_ns,
	    .ended_ns = a->world.now};
}

static void
check_start(struct admin *a, uint64_t rev)
{
	const struct renewal *r = &a->renewal;
	/* A recovery reads the clock in whole seconds. */
	const uint64_t low = get_scheduled_rev(a, r->begun_ns - SIM_S);
	/* No entry of this profile uses more than two revisions. */
	const uint64_t high = get_scheduled_rev(a, r->ended_ns + SIM_MS) +
			      2 * a->group[KEY_GROUP].commit;

	mark(MARK_ADMIN_REVISION_CHECKED);
	if (rev <= r->above)
		admin_fail(a,
		    "revisions: the old cluster has reached %" PRIu64
		    ", but the new one is at %" PRIu64,
		    r->above, rev);
	else if (rev < low || rev > high)
		admin_fail(a,
		    "revisions: the new cluster is at %" PRIu64
		    ", expected %" PRIu64 " to %" PRIu64,
		    rev, low, high);
}

/* ---- the stranger -------------------------------------------------------- */

/* Call a random node once, and release the parameters. */
static enum wire_status
call(struct task *t, const char *method, struct mp_buf *params,
    struct mp_buf *result)
{
	const struct admin *a = t->ctx;
	/* The only server can have been dismissed since the last call. */
	const unsigned node =
	    a->wanted != 0 ? node_choose(&t->prng, a->wanted) : 0;
	const struct raftd_hello hello = {node, KEY_GROUP, "stranger", false};
	const struct upstream_call c = {.method = method,
	    .params = mp_span(params->data, params->len),
	    .flags = CLIENT_ONCE,
	    .timeout_ms = CALL_MS};
	const enum wire_status status = task_call(t, &hello, c, result);

	if (status == WIRE_METHOD || status == WIRE_USAGE)
		world_fail(t->world, "'%s' is refused as invalid", method);
	mp_buf_release(params);
	return status;
}

/* Draw a number near one that a cluster uses now, or in the next months. */
static uint64_t
draw_number(struct task *t)
{
	const struct admin *a = t->ctx;
	const uint64_t base =
	    ONE_OF(&t->prng, a->rev, get_scheduled_rev(a, a->world.now),
		get_wall_ms(a, a->world.now) * 1000);

	return base + ONE_OF(&t->prng, 1, 1000, DAY_US, 100 * DAY_US);
}

static void
put_key(struct task *t, const char *key, const char *value)
{
	char request[NAME_MAX_LEN];
	struct mp_buf b = {0};

	snprintf(request, sizeof(request), "%" PRIu64, draw_number(t));
	mp_put_array(&b, 3);
	mp_put_str(&b, key);
	mp_put_str(&b, value);
	mp_put_map(&b, 3);
	mp_put_kv_u64(&b, "ttl", 60000);
	mp_put_kv_str(&b, "session", request);
	mp_put_kv_u64(&b, "seq", 1);
	(void)call(t, "put", &b, NULL);
}

static void
try_to_disturb(struct task *t)
{
	char id[NAME_MAX_LEN], key[2 * NAME_MAX_LEN];
	const uint64_t number = draw_number(t);
	struct mp_buf b = {0};

	snprintf(id, sizeof(id), "%016" PRIu64 "-0001", number);
	switch (prng_below(&t->prng, 3)) {
	case 0:
		snprintf(key, sizeof(key), "web/log/%s", id);
		put_key(t, key, "");
		break;
	case 1:
		put_key(t, "web/log@reader", id);
		break;
	default:
		mp_put_array(&b, 2);
		mp_put_u64(&b, 60000);
		mp_put_map(&b, 1);
		mp_put_kv_u64(&b, "lease", number);
		(void)call(t, "lease.grant", &b, NULL);
	}
}

/* Append an entry.  Return its revision, or 0 after an error. */
static uint64_t
append_entry(struct task *t)
{
	struct mp_buf b = {0}, result = {0};
	struct mp_cur c;
	struct mp_map m;
	uint64_t rev = 0;

	mp_put_array(&b, 3);
	mp_put_str(&b, "web/log");
	mp_put_array(&b, 1);
	mp_put_str(&b, "");
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "ttl", 60000);
	if (call(t, "append", &b, &result) == WIRE_OK) {
		c = mp_cur(result.data, result.len);
		if (mp_read_mapping(&c, &m) < 0 ||
		    mp_get_u64(&m, "rev", &rev) < 0 ||
		    mp_opt_u64(&m, "mod_rev", &rev) < 0)
			abort();
	}
	mp_buf_release(&result);
	return rev;
}

static void
run_stranger(struct task *t, void *ctx)
{
	struct admin *a = ctx;

	while (!admin_is_over(a)) {
		uint64_t renewed_ns, rev;

		task_sleep(
		    t, prng_exp(&t->prng, t->world->conf.stranger_ms * SIM_MS));
		if (a->is_quiet || a->wanted == 0 || !t->world->is_registered)
			continue;
		renewed_ns = a->renewal.ended_ns;
		rev = append_entry(t);
		if (rev != 0 && a->renewal.is_unchecked &&
		    renewed_ns == a->renewal.ended_ns) {
			check_start(a, rev);
			a->renewal.is_unchecked = false;
		}
		try_to_disturb(t);
	}
}

void
revisions_start(struct admin *a)
{
	if (a->world.conf.stranger_ms != 0)
		task_start(&a->world, "stranger", run_stranger, a);
}

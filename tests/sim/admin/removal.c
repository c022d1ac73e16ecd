/*
 * removal.c - remove the stream group, and create a key-value group in its
 * place, while their processes crash.
 *
 * No simulated server deletes the files of a removed group, as if none had
 * heard of the removal.  Only the group's own log can therefore stop it.
 */
#include "tests/sim/admin/removal.h"

#include <inttypes.h>
#include <stdio.h>

#include "raftd/host/base/base.h"
#include "tests/sim/admin/nodes.h"
#include "tests/sim/admin/programs.h"

#define CALL_MS 5000
#define TRIES_MAX 60
#define CHECKS 12 /* requests to the removed group, and writes to the new one */
/* far above the revision of the clock */
#define FORMER_REV UINT64_C(5000000000000000)
#define CRASH_NS (20 * SIM_MS) /* longest delay of a crash: a few round trips */

static void
crash_soon(struct task *t, void *ctx)
{
	struct admin *a = ctx;
	const unsigned node = node_choose(&t->prng, a->wanted_replicas);

	task_sleep(t, prng_below(&t->prng, CRASH_NS));
	if (!admin_is_over(a))
		server_crash(admin_server(a, STREAM_GROUP, node), true, false);
}

/*
 * Call a random replica once, and release the parameters.  In one of three
 * calls, a replica crashes.
 */
static bool
call(struct admin *a, const char *method, struct mp_buf *params,
    struct mp_buf *result)
{
	struct task *t = a->task;
	const struct raftd_hello hello = {
	    node_choose(&t->prng, a->wanted_replicas), STREAM_GROUP, "admin",
	    false};
	const struct upstream_call c = {.method = method,
	    .params = mp_span(params->data, params->len),
	    .flags = CLIENT_ONCE,
	    .timeout_ms = CALL_MS};
	enum wire_status status;

	if (prng_below(&t->prng, 3) == 0)
		task_start(&a->world, "crash", crash_soon, a);
	status = task_call(t, &hello, c, result);
	if (status == WIRE_METHOD || status == WIRE_USAGE)
		admin_fail(a, "'%s' is refused as invalid", method);
	mp_buf_release(params);
	if (status != WIRE_OK)
		task_sleep(t, 2 * SIM_S);
	return status == WIRE_OK;
}

/* ---- the old group ------------------------------------------------------- */

static void
end_group(struct admin *a)
{
	for (unsigned i = 0; i < TRIES_MAX && !admin_is_over(a); i++) {
		struct mp_buf b = {0};

		mp_put_array(&b, 1);
		mp_put_u64(&b, 0); /* the simulator sets no creation time */
		if (call(a, "group.remove", &b, NULL))
			return;
	}
	admin_fail(a, "liveness: the group cannot be removed");
}

static void
check_ended(struct admin *a)
{
	for (unsigned i = 0; i < CHECKS && !admin_is_over(a); i++) {
		const char *method = i % 2 ? "stream.append" : "stream.read";
		struct mp_buf b = {0};

		mp_put_array(&b, 3);
		mp_put_str(&b, "kept");
		mp_put_u64(&b, 0);
		if (i % 2)
			mp_put_bin(&b, "late", 4);
		else
			mp_put_u64(&b, 0);
		if (call(a, method, &b, NULL))
			admin_fail(a, "a removed group answers '%s'", method);
	}
}

/* ---- the new group ------------------------------------------------------- */

static void
configure_successor_cb(
    void *ctx, const struct server *s, struct host_options *o)
{
	const struct admin *a = ctx;

	nodes_configure_cb(ctx, s, o);
	o->streams = false;
	o->former_rev = FORMER_REV;
	o->join_count = o->bootstrap_count = 0;
	FOR_EACH_NODE (n, a->wanted_replicas) {
		struct host_member *m = &o->bootstrap[o->bootstrap_count++];

		m->id = admin_server(a, STREAM_GROUP, n)->id;
		snprintf(m->address, sizeof(m->address), "peer%u:1", n + 1);
	}
}

static void
create_successor(struct admin *a)
{
	a->world.group[STREAM_GROUP]->owner.configure = configure_successor_cb;
	for (unsigned n = 0; n < a->world.nodes; n++) {
		server_crash(admin_server(a, STREAM_GROUP, n), false, false);
		node_empty(a, n, STREAM_GROUP);
	}
	FOR_EACH_NODE (n, a->wanted_replicas) {
		struct server *s = admin_server(a, STREAM_GROUP, n);

		s->state = SERVER_DOWN;
		server_start(s);
	}
}

/* Write a key.  Return the revision, or 0 after an error. */
static uint64_t
put_key(struct admin *a)
{
	struct mp_buf b = {0}, result = {0};
	struct mp_cur c;
	struct mp_map m;
	uint64_t rev = 0;

	mp_put_array(&b, 2);
	mp_put_str(&b, "key");
	mp_put_str(&b, "value");
	if (call(a, "put", &b, &result)) {
		c = mp_cur(result.data, result.len);
		if (mp_read_mapping(&c, &m) < 0 ||
		    mp_get_u64(&m, "rev", &rev) < 0)
			abort();
	}
	mp_buf_release(&result);
	return rev;
}

/* The revision must jump before the first write, and never again. */
static void
check_successor(struct admin *a)
{
	uint64_t last = 0;
	unsigned count = 0;

	for (unsigned i = 0; count < CHECKS && !admin_is_over(a); i++) {
		const uint64_t rev = put_key(a);

		if (i == CHECKS * TRIES_MAX)
			admin_fail(a, "liveness: the new group does not work");
		if (rev == 0)
			continue;
		if (rev <= FORMER_REV ||
		    (last != 0 && (rev <= last || rev > last + i)))
			admin_fail(a,
			    "revisions: the new group is at %" PRIu64
			    " after %" PRIu64,
			    rev, last);
		last = rev;
		count++;
	}
}

void
removal_run(struct admin *a)
{
	FOR_EACH_NODE (n, a->wanted)
		if (!a->node[n].is_upgraded)
			return;
	if (admin_is_over(a))
		return;
	a->is_quiet = false;
	end_group(a);
	check_ended(a);
	a->is_quiet = true;
	if (!admin_is_over(a) &&
	    program_raftctl(a, "-t 60s group rm %s", STREAM_GROUP_NAME) != 0)
		admin_fail(a, "group rm fails: %s", program_errors());
	/* Let the client finish its last requests. */
	task_sleep(a->task, 20 * SIM_S);
	if (admin_is_over(a))
		return;
	create_successor(a);
	check_successor(a);
	mark(MARK_ADMIN_GROUP_REMOVED);
}

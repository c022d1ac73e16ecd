/*
 * stranger.c - a client that may write only its own keys and its own job queue.
 */
#include "tests/sim/gateways/stranger.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/gateways/node_rules.h"

#define WHO "cn:stranger"
#define OWN_KEYS "x/"
#define OWN_QUEUE "jobs/x/" /* follows the other queues */
#define KNOWN_MAX 16
#define GRANTS_MAX 4096
#define YEAR_MS (UINT64_C(365) * 24 * 3600 * 1000)

struct stranger {
	struct task *task;
	uint64_t known[KNOWN_MAX]; /* recent leases of other clients */
	unsigned known_count;
	/* the IDs that it has tried to grant, which may be its own now */
	uint64_t granted[GRANTS_MAX];
	unsigned grants;
};

static uint64_t
draw(const struct stranger *s, uint64_t below)
{
	return prng_below(&s->task->prng, below);
}

/* Send a request, and release its params. */
static enum wire_status
call_as(const struct stranger *s, const char *who, const char *method,
    struct mp_buf *params, struct mp_buf *result)
{
	struct world *w = s->task->world;
	const struct raftd_hello hello = {
	    .node = (unsigned)draw(s, w->conf.servers), .group = 1, .who = who};
	const enum wire_status st = task_call(s->task, &hello,
	    (struct upstream_call){.method = method,
		.params = mp_span(params->data, params->len),
		.flags = result != NULL ? CLIENT_READ : CLIENT_IDEMPOTENT,
		.timeout_ms = (uint32_t)w->conf.client_timeout_ms},
	    result);

	w->requests++;
	mp_buf_release(params);
	return st;
}

/* ---- leases -------------------------------------------------------------- */

/* Learn the leases of the other queues, as if a log had leaked them. */
static void
learn_leases(struct stranger *s)
{
	struct mp_buf b = {0}, result = {0};
	struct mp_cur c, records;
	uint32_t count = 0;
	struct mp_map m;
	uint64_t id;

	mp_put_array(&b, 2);
	mp_put_str(&b, "jobs/");
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "to", OWN_QUEUE);
	mp_put_kv_bool(&b, "keys_only", true);
	if (call_as(s, WIRE_SERVER, "list", &b, &result) == WIRE_OK) {
		c = mp_cur(result.data, result.len);
		if (mp_read_mapping(&c, &m) < 0 ||
		    mp_get(&m, "records", &records) < 0 ||
		    mp_read_array(&records, &count) < 0)
			abort();
	}
	while (count-- > 0) {
		if (mp_read_mapping(&records, &m) < 0 ||
		    mp_get_u64(&m, "lease", &id) < 0)
			abort();
		if (id != 0)
			s->known[s->known_count < KNOWN_MAX
				     ? s->known_count++
				     : draw(s, KNOWN_MAX)] = id;
	}
	mp_buf_release(&result);
}

static bool
may_own(const struct stranger *s, uint64_t id)
{
	for (unsigned i = 0; i < s->grants; i++)
		if (s->granted[i] == id)
			return true;
	return false;
}

/* Grant a lease with an ID that was in use before, or may be assigned soon. */
static void
grant_lease(struct stranger *s, uint64_t id)
{
	struct mp_buf b = {0};

	if (s->grants == GRANTS_MAX)
		return;
	id += ONE_OF(&s->task->prng, 0, 0, 0, 1, 10);
	s->granted[s->grants++] = id;
	mp_put_array(&b, 2);
	mp_put_u64(&b, ONE_OF(&s->task->prng, 100, YEAR_MS));
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "lease", id);
	if (call_as(s, WHO, "lease.grant", &b, NULL) == WIRE_OK)
		mark(MARK_STRANGER_GRANTED);
}

static void
use_lease(struct stranger *s, uint64_t id)
{
	static const char *const methods[] = {
	    "put", "lock", "lease.renew", "lease.revoke", "lease.show"};
	const uint64_t which = draw(s, sizeof(methods) / sizeof(methods[0]));
	const bool attaches = which < 2;
	struct mp_buf b = {0};
	enum wire_status st;

	mp_put_array(&b, 2 + (which == 0));
	if (attaches)
		mp_put_str(&b, OWN_KEYS "leased");
	else
		mp_put_u64(&b, id);
	if (which == 0)
		mp_put_str(&b, "");
	mp_put_map(&b, attaches);
	if (attaches)
		mp_put_kv_u64(&b, "lease", id);
	st = call_as(s, WHO, methods[which], &b, NULL);
	if (st == WIRE_DENIED)
		mark(MARK_STRANGER_DENIED);
	/* EXCUSE: "a lease has no owner" */
	if (st == WIRE_OK && !may_own(s, id))
		world_fail(s->task->world,
		    "stranger: %s has used the foreign lease %" PRIu64,
		    methods[which], id);
}

/* ---- key names and request IDs ------------------------------------------- */

/* Put a key whose name looks like an entry or a job, with a request ID. */
static void
put_key(const struct stranger *s)
{
	static const char *const topics[] = {OWN_KEYS "topic", OWN_QUEUE "open",
	    OWN_QUEUE "taken", OWN_QUEUE "failed"};
	const bool has_ttl = draw(s, 2) == 0;
	const uint64_t number =
	    ONE_OF(&s->task->prng, 1, 500, UINT64_C(1000000000),
		UINT64_C(1700000000000000), UINT64_C(9000000000000000));
	struct mp_buf b = {0};
	char text[64];

	(void)snprintf(text, sizeof(text), "%s/%016" PRIu64 "-0000",
	    topics[draw(s, sizeof(topics) / sizeof(topics[0]))], number);
	mp_put_array(&b, 3);
	mp_put_str(&b, text);
	mp_put_str(&b, "x");
	mp_put_map(&b, 2 + has_ttl);
	(void)snprintf(text, sizeof(text), "%" PRIu64, draw(s, 1000));
	mp_put_kv_str(&b, "session", text);
	mp_put_kv_u64(&b, "seq", 1 + draw(s, 2));
	if (has_ttl)
		mp_put_kv_u64(&b, "ttl", ONE_OF(&s->task->prng, 100, YEAR_MS));
	(void)call_as(s, WHO, "put", &b, NULL);
}

static void
take_own_job(const struct stranger *s)
{
	struct mp_buf b = {0};
	char claim[24];

	(void)snprintf(claim, sizeof(claim), "w %" PRIu64, draw(s, 100));
	mp_put_array(&b, 2);
	mp_put_str(&b, OWN_QUEUE);
	mp_put_map(&b, 2);
	mp_put_kv_str(&b, "claim", claim);
	mp_put_kv_u64(&b, "ttl", ONE_OF(&s->task->prng, 100, YEAR_MS));
	(void)call_as(s, WHO, "job.take", &b, NULL);
}

/* ---- the task ------------------------------------------------------------ */

static void
run_stranger(struct task *t, void *unused)
{
	struct stranger *s = nonnull(calloc(1, sizeof(*s)));

	(void)unused;
	s->task = t;
	for (task_think(t); task_continues(t); task_think(t)) {
		const uint64_t kind = draw(s, 8);

		if (kind == 0)
			put_key(s);
		else if (kind == 1)
			take_own_job(s);
		else if (kind < 4 || s->known_count == 0)
			learn_leases(s);
		else if (kind < 6)
			grant_lease(s, s->known[draw(s, s->known_count)]);
		else
			use_lease(s, s->known[draw(s, s->known_count)]);
	}
	free(s);
}

void
stranger_start(struct world *w)
{
	static const char text[] =
	    WHO " write 1 " OWN_KEYS "\n" WHO " write 1 " OWN_QUEUE "\n";

	for (unsigned n = 0; n < w->nodes; n++)
		node_rules_load_file(w, n, text);
	task_start(w, "stranger", run_stranger, NULL);
}

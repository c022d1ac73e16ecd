/*
 * workers.c - workers that wait for jobs while the rules change.
 *
 * Each zone has the queue jobs/ZONE/.  The value of a job is the time at which
 * it was sent.  A worker needs its right at some time after that.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/gateways/rights/check_rights.h"
#include "tests/sim/gateways/rights/ledger.h"
#include "tests/sim/gateways/rules/check_rules.h"

#define WAIT_MS 1000
#define CLAIM_MS 500
#define JOB_NS (3 * SIM_S) /* mean time between jobs, so that workers wait */

static enum wire_status
call(struct task *t, const struct raftd_hello *hello, const char *method,
    struct mp_buf *params, struct mp_buf *result)
{
	const enum wire_status status = task_call(t, hello,
	    (struct upstream_call){.method = method,
		.params = mp_span(params->data, params->len),
		.flags = CLIENT_SESSION,
		.timeout_ms = REQUEST_MS},
	    result);

	if (status == WIRE_USAGE)
		world_fail(t->world, "rules: %s is invalid", method);
	mp_buf_release(params);
	return status;
}

static void
put_queue(struct mp_buf *b, unsigned zone, const char *part)
{
	char name[NAME_LEN_MAX];

	snprintf(name, sizeof(name), "jobs/%s%s", zone_prefix(zone), part);
	mp_put_str(b, name);
}

static void
add_job(struct task *t, unsigned zone)
{
	const struct raftd_hello hello = {
	    (unsigned)prng_below(&t->prng, t->world->conf.servers), 1,
	    "cn:root", false};
	struct mp_buf b = {0};

	mp_put_array(&b, 3);
	put_queue(&b, zone, "open");
	mp_put_array(&b, 1);
	mp_put_bin(&b, &t->world->now, sizeof(t->world->now));
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "attempts", 1);
	(void)call(t, &hello, "append", &b, NULL);
}

void
run_rules_producer(struct task *t, void *rights)
{
	struct rights *r = rights;

	r->stored->producer = t;
	while (task_continues(t)) {
		/* A completed change of the rules ends this wait early. */
		(void)task_wait(t, t->world->now + prng_exp(&t->prng, JOB_NS));
		for (unsigned zone = 0; zone < ZONES; zone++)
			add_job(t, zone);
	}
	r->stored->producer = NULL;
}

/* Return the time at which the job in a result was sent, or 0. */
static uint64_t
get_sent_ns(const struct mp_buf *result)
{
	struct mp_cur cur = mp_cur(result->data, result->len);
	struct mp_span value;
	struct mp_map m;
	uint64_t ns = 0;

	if (mp_read_mapping(&cur, &m) == 0 && mp_get(&m, "job", &cur) == 0 &&
	    mp_read_mapping(&cur, &m) == 0 &&
	    mp_get_bytes(&m, "value", &value, sizeof(ns)) == 0)
		memcpy(&ns, value.p, value.len);
	return ns;
}

static void
take_job(struct rights *r, struct task *t, struct request *q)
{
	const struct raftd_hello hello = {q->node, 1, request_who(q), false};
	struct mp_buf b = {0}, result = {0};
	enum wire_status status;
	char claim[NAME_LEN_MAX];

	snprintf(claim, sizeof(claim), "w %" PRIu64, q->id);
	mp_put_array(&b, 2);
	put_queue(&b, q->zone, "");
	mp_put_map(&b, 3);
	mp_put_kv_str(&b, "claim", claim);
	mp_put_kv_u64(&b, "ttl", CLAIM_MS);
	mp_put_kv_u64(&b, "wait", WAIT_MS);
	status = call(t, &hello, "job.take", &b, &result);
	if (status == WIRE_DENIED)
		check_request_denied(r, q);
	else if (status == WIRE_OK)
		check_taken_job(r, q, get_sent_ns(&result));
	if (status != WIRE_OK)
		task_think(t);
	mp_buf_release(&result);
}

/* Prefer a zone in which the worker may wait. */
static unsigned
draw_zone(const struct rights *r, struct task *t, const struct request *q)
{
	const struct access_file *f = check_rules_at(r, r->ledger->last);
	const unsigned zones = f != NULL ? access_file_zones(f, q).write : 0;
	uint64_t weight[ZONES];

	for (unsigned z = 0; z < ZONES; z++)
		weight[z] = zones >> z & 1 ? 20 : 1;
	return (unsigned)prng_weighted(&t->prng, weight, ZONES);
}

void
run_rules_worker(struct task *t, void *rights)
{
	struct rights *r = rights;
	struct request q = {.kind = REQUEST_TAKE,
	    .api = API_RAFTD,
	    .user = 1 + r->stored->worker_count++ % (USERS - 1),
	    .has_certificate = true};

	while (task_continues(t)) {
		q.node = (unsigned)prng_below(&t->prng, t->world->nodes);
		q.zone = draw_zone(r, t, &q);
		take_job(r, t, rights_start_request(r, &q));
	}
}

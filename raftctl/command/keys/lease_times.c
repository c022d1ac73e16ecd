/*
 * lease_times.c - read how long keys have left to live.
 */
#include "raftctl/command/keys/lease_times.h"

#include <search.h>
#include <stdlib.h>

#include "raftctl/cli/many_calls.h"
#include "raftctl/lib/records/job_keys.h"

/* attempts if other clients keep moving the key to a new lease */
#define TRIES_MAX 10

static void
put_show_params(struct mp_buf *b, uint64_t lease)
{
	mp_put_array(b, 2);
	mp_put_u64(b, lease);
	mp_put_map(b, 0);
}

/* Read the answer to `lease.show`, and return its status. */
static enum wire_status
parse_lease(struct client_answer *a, struct key_time *t)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len), keys;
	struct mp_map m;

	if (a->status == WIRE_OK &&
	    (mp_read_mapping(&c, &m) < 0 ||
		mp_get_u64(&m, "ttl_ms", &t->ttl_ms) < 0 ||
		mp_get_u64(&m, "remaining_ms", &t->remaining_ms) < 0 ||
		mp_get(&m, "keys", &keys) < 0 ||
		mp_read_array(&keys, &t->key_count) < 0))
		return wire_fail(&a->error, WIRE_PROTOCOL_ERROR,
		    WIRE_REASON_NONE, "malformed response to 'lease.show'");
	return a->status;
}

/* ---- one key ------------------------------------------------------------- */

static enum wire_status
read_key_lease(struct cli *cli, struct mp_span key, struct key_time *t,
    struct wire_error *error)
{
	struct client_answer a;
	struct mp_buf b = {0};
	struct mp_cur c;
	struct mp_map m;
	enum wire_status st;

	mp_put_array(&b, 1);
	mp_put_bin(&b, key.p, key.len);
	st = cli_try_call(cli, "get", &b, CLIENT_READ, UINT32_MAX, &a);
	c = mp_cur(a.result.data, a.result.len);
	*t = (struct key_time){0};
	if (st != WIRE_OK)
		*error = a.error;
	else if (mp_peek(&c) == MP_NIL)
		st = wire_fail(error, WIRE_ABSENT, WIRE_REASON_NONE,
		    "no such key '%.*s'", (int)key.len, (const char *)key.p);
	else if (mp_read_mapping(&c, &m) < 0 ||
		 mp_opt_u64(&m, "lease", &t->lease) < 0)
		st = wire_fail(error, WIRE_PROTOCOL_ERROR, WIRE_REASON_NONE,
		    "malformed response to 'get'");
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return st;
}

static enum wire_status
read_lease(struct cli *cli, struct key_time *t, struct wire_error *error)
{
	struct client_answer a;
	struct mp_buf b = {0};
	enum wire_status st;

	put_show_params(&b, t->lease);
	(void)cli_try_call(cli, "lease.show", &b, CLIENT_READ, UINT32_MAX, &a);
	st = parse_lease(&a, t);
	if (st != WIRE_OK)
		*error = a.error;
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return st;
}

enum wire_status
key_time_read(struct cli *cli, struct mp_span key, struct key_time *t,
    struct wire_error *error)
{
	/* The lease can end between the two reads.  The key is then deleted, or
	 * a put has replaced its lease. */
	for (int i = 0; i < TRIES_MAX; i++) {
		enum wire_status st = read_key_lease(cli, key, t, error);

		if (st != WIRE_OK || t->lease == 0)
			return st;
		st = read_lease(cli, t, error);
		if (st != WIRE_ABSENT)
			return st;
	}
	return wire_fail(error, WIRE_BUSY, WIRE_REASON_NONE,
	    "the lease of key '%.*s' keeps changing: try again", (int)key.len,
	    (const char *)key.p);
}

/* ---- the keys of a list -------------------------------------------------- */

struct known_lease {
	struct key_time time;
	enum wire_status status;
	uint32_t uses; /* records of the page that have yet to take it */
};

/* The requests for the leases of a page that are not known yet. */
struct page_requests {
	struct cli_request request[WIRE_LIST_LIMIT_MAX];
	struct cli_request *all[WIRE_LIST_LIMIT_MAX];
	struct known_lease *lease[WIRE_LIST_LIMIT_MAX];
	size_t count;
};

static int
compare_leases(const void *left, const void *right)
{
	const uint64_t a = ((const struct known_lease *)left)->time.lease;
	const uint64_t b = ((const struct known_lease *)right)->time.lease;

	return (a > b) - (a < b);
}

static struct known_lease *
find_lease(const struct lease_times *l, uint64_t lease)
{
	const struct known_lease wanted = {.time.lease = lease};
	struct known_lease **found = tfind(&wanted, &l->tree, compare_leases);

	return found != NULL ? *found : NULL;
}

uint64_t
lease_times_wanted(struct mp_span record)
{
	struct mp_cur c = mp_cur_span(record);
	struct job_name name;
	enum job_part part;
	struct mp_span key;
	struct mp_map m;
	uint64_t lease;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "lease", &lease) < 0 || lease == 0 ||
	    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0)
		return 0;
	/* The time of a job's delay is in its `attempts` key. */
	return job_key_read(key, &name, &part) && part == JOB_PART_TAKEN
		   ? 0
		   : lease;
}

/* Count a use of a lease, and prepare its request if it is new. */
static bool
use_lease(struct lease_times *l, struct page_requests *p, uint64_t lease)
{
	struct known_lease *k = find_lease(l, lease);

	if (k != NULL) {
		k->uses++;
		return true;
	}
	k = malloc(sizeof(*k));
	if (k == NULL)
		return false;
	*k = (struct known_lease){.time.lease = lease, .uses = 1};
	if (tsearch(k, &l->tree, compare_leases) == NULL) {
		free(k);
		return false;
	}
	p->request[p->count] = (struct cli_request){.method = "lease.show"};
	put_show_params(&p->request[p->count].params, lease);
	p->all[p->count] = &p->request[p->count];
	p->lease[p->count++] = k;
	return true;
}

static int
store_answer(struct cli *cli, struct client_answer *a, struct known_lease *k)
{
	k->status = parse_lease(a, &k->time);
	if (k->status == WIRE_OK || k->status == WIRE_ABSENT ||
	    k->status == WIRE_DENIED)
		return -1;
	return cli_error(cli, &a->error);
}

int
lease_times_read(struct cli *cli, struct lease_times *l, struct mp_cur records,
    uint32_t count)
{
	struct page_requests *p = malloc(sizeof(*p));
	struct mp_span raw;
	int status = -1;

	if (p == NULL)
		return cli_fail(cli, WIRE_BUG, "out of memory");
	p->count = 0;
	while (status < 0 && count-- > 0 && p->count < WIRE_LIST_LIMIT_MAX &&
	       mp_read_raw(&records, &raw) == 0) {
		const uint64_t lease = lease_times_wanted(raw);

		if (lease != 0 && !use_lease(l, p, lease))
			status = cli_fail(cli, WIRE_BUG, "out of memory");
	}
	for (size_t i = 0, answered = 0; i < p->count; i++) {
		if (status < 0 && i == answered)
			answered +=
			    cli_read_some(cli, p->all + i, p->count - i);
		if (status < 0)
			status = store_answer(
			    cli, &p->request[i].answer, p->lease[i]);
		cli_request_release(&p->request[i]);
	}
	free(p);
	return status;
}

enum wire_status
lease_times_take(struct lease_times *l, uint64_t lease, struct key_time *t)
{
	struct known_lease *k = find_lease(l, lease);
	enum wire_status st;

	if (k == NULL)
		return WIRE_ABSENT;
	*t = k->time;
	st = k->status;
	/* Keep only the leases that a later page can need. */
	if (--k->uses == 0 && t->key_count <= 1) {
		(void)tdelete(k, &l->tree, compare_leases);
		free(k);
	}
	return st;
}

void
lease_times_release(struct lease_times *l)
{
	tdestroy(l->tree, free);
	l->tree = NULL;
}

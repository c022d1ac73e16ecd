/*
 * observe_check.c - detect a change number that is ahead of the whole cluster.
 */
#include "raftctl/command/locks/observe_check.h"

#include <string.h>

#include "raftctl/lib/client/tasks/watch_check.h"

/*
 * Try a read once, and release `params`.  Its result is a map, or an array of
 * maps.  Set *highest to the highest value of `field`, or return false.
 */
static bool
read_number(struct cli *cli, const char *method, struct mp_buf *params,
    const char *field, uint64_t *highest)
{
	struct client_answer a;
	uint32_t count = 1;
	struct mp_cur c;
	struct mp_map m;
	uint64_t n = 0;
	bool ok;

	cli_restart_timeout(cli);
	if (params->len == 0)
		mp_put_array(params, 0);
	ok = cli_try_call(cli, method, params, CLIENT_READ | CLIENT_ONCE,
		 UINT32_MAX, &a) == WIRE_OK;
	c = mp_cur(a.result.data, a.result.len);
	if (ok && mp_peek(&c) == MP_ARRAY)
		ok = mp_read_array(&c, &count) == 0;
	for (*highest = 0; ok && count > 0; count--) {
		ok = mp_read_mapping(&c, &m) == 0 &&
		     mp_get_u64(&m, field, &n) == 0;
		if (n > *highest)
			*highest = n;
	}
	mp_buf_release(&a.result);
	mp_buf_release(params);
	return ok;
}

/* Read the newest change number of the current server. */
static bool
read_last_change(const struct observe_check *k, uint64_t *last)
{
	struct mp_buf b = {0};

	mp_put_array(&b, 2);
	mp_put_bin(&b, k->name, strlen(k->name));
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "wait", 0);
	return read_number(k->cli, "lock.wait", &b, "since", last);
}

/* Return true if the server has all that was committed when the check began. */
static bool
has_caught_up(struct observe_check *k)
{
	struct mp_buf query = {0}, none = {0};
	uint64_t n;

	/* The linearizable read confirms the leader that lists the members. */
	if (k->index == 0 &&
	    read_number(k->cli,
		watch_put_rev_query(
		    &query, mp_span(k->name, strlen(k->name)), false, false),
		&query, "rev", &n) &&
	    read_number(k->cli, "members", &none, "match", &n))
		k->index = n;
	return k->index != 0 &&
	       read_number(k->cli, "status", &none, "applied", &n) &&
	       n >= k->index;
}

/* Start again and return true if the client may have changed its server. */
static bool
restart_if_moved(struct observe_check *k, unsigned server)
{
	struct client_notice n;
	int got;

	while ((got = client_sync_next(k->cli->sync, 0, &n)) > 0) {
		mp_buf_release(&n.method);
		mp_buf_release(&n.params);
	}
	if (got == 0 && client_sync_server(k->cli->sync) == server)
		return false;
	k->is_due = true;
	k->index = 0;
	return true;
}

int
observe_check_since(struct observe_check *k, uint64_t since)
{
	const unsigned server = client_sync_server(k->cli->sync);
	uint64_t last;

	(void)restart_if_moved(k, server);
	if (!k->is_due || !read_last_change(k, &last))
		return -1;
	k->is_due = last < since;
	if (!k->is_due || !has_caught_up(k) || !read_last_change(k, &last) ||
	    last >= since || restart_if_moved(k, server))
		return -1;
	return cli_fail(k->cli, WIRE_COMPACTED,
	    "change %llu is ahead of the cluster, whose latest is %llu: the "
	    "store may have been replaced; start again without --since",
	    (unsigned long long)since, (unsigned long long)last);
}

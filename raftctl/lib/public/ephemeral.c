/*
 * ephemeral.c - keys that exist for as long as the program renews them.
 *
 * The put creates the lease.  Unlike a lease from `lease.grant`, this one ends
 * when a client deletes or replaces the key, so the renewals detect that, too.
 */
#include <stdlib.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/client/tasks/lease_times.h"
#include "raftctl/lib/public/held_lease.h"

struct raftkit_ephemeral {
	struct held_lease lease;
};

static int
put_key(struct held_lease *l, struct mp_span key, struct mp_span value,
    uint64_t end_ms, uint64_t *rev)
{
	struct mp_buf params = {0}, raw;
	struct mp_cur c;
	struct mp_map m;
	int status;

	mp_put_array(&params, 3);
	mp_put_bin(&params, key.p, key.len);
	mp_put_bin(&params, value.p, value.len);
	mp_put_map(&params, 1);
	mp_put_kv_u64(&params, "ttl", l->holder.ttl_ms);
	status =
	    handle_call(&l->rk, "put", &params, CLIENT_SESSION, end_ms, &raw);
	c = mp_cur(raw.data, raw.len);
	if (status == RAFTKIT_OK &&
	    (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", rev) < 0))
		status = status_of_response(-EPROTO, true);
	mp_buf_release(&raw);
	return status;
}

/* Set holder.lease, unless the key has changed since the revision `rev`. */
static int
find_lease(
    struct held_lease *l, struct mp_span key, uint64_t rev, uint64_t end_ms)
{
	struct mp_buf params = {0}, raw;
	uint64_t mod_rev = 0, lease = 0;
	struct mp_cur c;
	struct mp_map m;
	int status;

	mp_put_array(&params, 2);
	mp_put_bin(&params, key.p, key.len);
	mp_put_map(&params, 0);
	status = handle_call(&l->rk, "get", &params, CLIENT_READ, end_ms, &raw);
	c = mp_cur(raw.data, raw.len);
	if (status == RAFTKIT_OK && mp_peek(&c) != MP_NIL &&
	    (mp_read_mapping(&c, &m) < 0 ||
		mp_get_u64(&m, "mod_rev", &mod_rev) < 0 ||
		mp_get_u64(&m, "lease", &lease) < 0))
		status = status_of_response(-EPROTO, false);
	if (mod_rev == rev)
		l->holder.lease = lease;
	mp_buf_release(&raw);
	return status;
}

/* Renew the lease if the put was slow, so that the key is not lost at once. */
static void
renew_if_due(struct held_lease *l, uint64_t end_ms)
{
	struct lock_holder *h = &l->holder;
	const uint64_t now_ns = boot_ns();
	struct mp_buf params = {0}, raw;

	if (h->lease == 0 ||
	    lease_renewal_ms(h->renewed_ns, h->ttl_ms, now_ns) > 0)
		return;
	mp_put_array(&params, 2);
	mp_put_u64(&params, h->lease);
	mp_put_map(&params, 0);
	if (handle_call(&l->rk, "lease.renew", &params, CLIENT_IDEMPOTENT,
		end_ms, &raw) == RAFTKIT_OK)
		h->renewed_ns = now_ns;
	mp_buf_release(&raw);
}

static int
create_key(struct held_lease *l, struct mp_span key, struct mp_span value,
    uint64_t end_ms)
{
	uint64_t rev = 0;
	int status;

	(void)snprintf(l->subject, sizeof(l->subject), "key '%.*s'",
	    key.len < 200 ? (int)key.len : 200,
	    key.len > 0 ? (const char *)key.p : "");
	l->holder.renewed_ns = boot_ns();
	status = put_key(l, key, value, end_ms, &rev);
	if (status != RAFTKIT_OK)
		return status;
	/* Any other error would claim that the put was not applied. */
	if (find_lease(l, key, rev, end_ms) != RAFTKIT_OK)
		return RAFTKIT_UNKNOWN;
	renew_if_due(l, end_ms);
	lock_holder_adopt(&l->holder);
	if (held_lease_start(l) != RAFTKIT_OK)
		return held_lease_give_up(l, RAFTKIT_UNKNOWN);
	return RAFTKIT_OK;
}

static void
free_key(struct raftkit_ephemeral *e)
{
	held_lease_release(&e->lease);
	free(e);
}

int
raftkit_ephemeral_put(struct raftkit *rk, const void *key, size_t key_len,
    const void *value, size_t value_len, uint32_t ttl_ms,
    struct raftkit_ephemeral **out)
{
	struct raftkit_ephemeral *e;
	uint64_t end_ms;
	int status;

	if (out == NULL)
		return status_null_argument();
	*out = NULL;
	status = handle_check_key(rk, key, key_len);
	if (status == RAFTKIT_OK)
		status = status_check_value(value, value_len);
	if (status != RAFTKIT_OK)
		return status;
	end_ms = handle_deadline_ms(rk);
	e = calloc(1, sizeof(*e));
	if (e == NULL)
		return status_no_memory();
	status = held_lease_init(&e->lease, rk, ttl_ms);
	if (status == RAFTKIT_OK)
		status = create_key(&e->lease, mp_span(key, key_len),
		    mp_span(value, value_len), end_ms);
	if (status == RAFTKIT_OK)
		*out = e;
	else
		free_key(e);
	return status;
}

int
raftkit_ephemeral_check(struct raftkit_ephemeral *e)
{
	return e != NULL ? held_lease_check(&e->lease) : status_null_argument();
}

int
raftkit_ephemeral_fd(const struct raftkit_ephemeral *e)
{
	return e != NULL ? e->lease.loss_fd : -1;
}

int
raftkit_ephemeral_release(struct raftkit_ephemeral *e)
{
	int status;

	if (e == NULL)
		return RAFTKIT_OK;
	status = handle_check(&e->lease.rk);
	if (status != RAFTKIT_OK)
		return status;
	status = held_lease_revoke(&e->lease, held_lease_stop(&e->lease));
	free_key(e);
	return status;
}

/*
 * lease_ranges.c - the ranges of keys in which a request may use leases.
 */
#include "raftd/gateway/auth/lease_ranges.h"

#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/wire/guard.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway/http/exchange.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/gateway_common/upstream.h"

struct lease_survey {
	struct exchange *x;
	uint64_t table_rev;
	struct mp_buf leases; /* array of uint64_t: the leases still to read */
	uint32_t timeout_ms;
	client_cb *cb;
	void *ctx;
	bool is_selected[]; /* for each row of the table */
};

/* ---- ranges -------------------------------------------------------------- */

/*
 * Convert a permission to a range.  `text` has room for the end of a single
 * key; advance it.
 */
static struct guard_range
range_of(const struct auth_row *p, uint8_t **text)
{
	struct guard_range r = {
	    p->key.len > 0 ? p->key : mp_span("", 1), p->end};

	if (p->end.len == 1 && p->end.p[0] == 0)
		r.to.len = 0;
	if (p->end.len > 0)
		return r;
	memcpy(*text, r.from.p, r.from.len);
	(*text)[r.from.len] = 0;
	r.to = mp_span(*text, r.from.len + 1);
	*text += r.to.len;
	return r;
}

/* Append the user's ranges.  If `is_selected` is not NULL, omit other rows. */
static bool
put_set(struct mp_buf *b, const struct exchange *x, const bool *is_selected)
{
	const struct auth_table *t = &x->gateway->auth.table;
	const struct auth_grants all = {
	    .table = t, .user = x->auth.user, .right = x->auth.lease_right};
	struct auth_grants grants = all;
	size_t count = 0, text_len = 0, len = b->len;
	struct guard_range *ranges;
	const struct auth_row *p;
	uint8_t *text;
	bool fits;

	for (; (p = auth_next_grant(&grants)) != NULL; count++)
		text_len += p->key.len + 2;
	ranges = malloc(count * sizeof(*ranges) + text_len + 1);
	if (ranges == NULL) {
		b->failed = true;
		return true;
	}
	text = (uint8_t *)(ranges + count);
	for (grants = all, count = 0; (p = auth_next_grant(&grants)) != NULL;)
		if (is_selected == NULL || is_selected[p - t->row])
			ranges[count++] = range_of(p, &text);
	fits = guard_put_set(b, ranges, count);
	if (!fits)
		b->len = len;
	free(ranges);
	return fits;
}

bool
lease_put_ranges(
    struct mp_buf *b, const struct exchange *x, const struct lease_survey *s)
{
	return put_set(b, x, NULL) ||
	       (s != NULL && put_set(b, x, s->is_selected));
}

/* ---- surveys ------------------------------------------------------------- */

static bool query_lease(struct lease_survey *);

static void
end_survey(struct lease_survey *s, enum wire_status status, const char *message)
{
	struct wire_error e = {.status = status};

	(void)snprintf(e.message, sizeof(e.message), "%s", message);
	s->cb(&(struct client_reply){.status = status, .error = &e}, s->ctx);
}

/* Select a permission for each key of a lease.  Return false if none fits. */
static bool
select_ranges(struct lease_survey *s, const struct client_reply *r)
{
	const struct exchange *x = s->x;
	const struct auth_table *t = &x->gateway->auth.table;
	const struct auth_row *p;
	struct mp_span key;
	struct mp_cur keys;
	struct mp_map m;
	uint32_t count;

	if (reply_map(r, &m) < 0 || reply_list(&m, "keys", &keys, &count) < 0)
		return false;
	for (; count > 0 && mp_read_bytes(&keys, &key) == 0; count--) {
		p = auth_find_grant(t, x->auth.user, x->auth.lease_right, key);
		if (p == NULL)
			return false;
		s->is_selected[p - t->row] = true;
	}
	return count == 0;
}

static void
on_lease(const struct client_reply *r, void *ctx)
{
	struct lease_survey *s = ctx;
	bool is_void = s->table_rev != s->x->gateway->auth.table_rev;

	if (r->status != WIRE_OK && r->status != WIRE_ABSENT)
		s->cb(&(struct client_reply){.status = r->status,
			  .error = r->error},
		    s->ctx);
	else if (!is_void && r->status == WIRE_OK && !select_ranges(s, r))
		end_survey(s, WIRE_DENIED,
		    "the request is not allowed to use some keys of a lease");
	else if (is_void || s->leases.len == 0)
		end_survey(s, WIRE_OK, "");
	else if (!query_lease(s))
		end_survey(s, WIRE_BUSY, "out of memory");
}

/*
 * Read the next lease.  Read it as the server, because raftd's access rules can
 * allow the client to use a lease but not to show it.
 */
static bool
query_lease(struct lease_survey *s)
{
	struct mp_buf b;
	uint64_t id;
	bool is_sent;

	s->leases.len -= sizeof(id);
	memcpy(&id, s->leases.data + s->leases.len, sizeof(id));
	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, id);
	mp_put_map(&b, 0);
	is_sent =
	    !b.failed && upstream_call(s->x->gateway->auth.self, "lease.show",
			     mp_span(b.data, b.len), CLIENT_READ, s->timeout_ms,
			     on_lease, s) == 0;
	mp_buf_release(&b);
	return is_sent;
}

struct lease_survey *
lease_survey_start(struct exchange *x, uint64_t lease, uint32_t timeout_ms,
    client_cb *cb, void *ctx)
{
	const struct auth_state *auth = &x->gateway->auth;
	struct lease_survey *s = calloc(1, sizeof(*s) + auth->table.count);

	if (s == NULL)
		return NULL;
	*s = (struct lease_survey){.x = x,
	    .table_rev = auth->table_rev,
	    .timeout_ms = timeout_ms,
	    .cb = cb,
	    .ctx = ctx};
	mp_buf_init(&s->leases);
	if (lease != 0 || x->auth.leases.len == 0)
		mp_put_raw(&s->leases, &lease, sizeof(lease));
	else
		mp_put_raw(&s->leases, x->auth.leases.data, x->auth.leases.len);
	if (!s->leases.failed && query_lease(s))
		return s;
	lease_survey_free(s);
	return NULL;
}

void
lease_survey_free(struct lease_survey *s)
{
	if (s == NULL)
		return;
	mp_buf_release(&s->leases);
	free(s);
}

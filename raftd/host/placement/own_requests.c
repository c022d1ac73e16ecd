/*
 * own_requests.c - requests that the host sends to itself.  They take the path
 * of a client's requests, with all its checks.
 */
#include <string.h>

#include "raftd/host/dispatch/dispatch.h"
#include "raftd/host/placement/placement.h"
#include "raftd/host/requests/requests.h"

static void
send_request(struct host *h, const char *method, const struct mp_buf *params,
    bool wants_answer)
{
	struct request *r = NULL;
	struct mp_buf call;
	size_t params_at;

	mp_buf_init(&call);
	mp_put_str(&call, method);
	params_at = call.len;
	mp_put_raw(&call, params->data, params->len);
	if (!call.failed && !params->failed)
		r = request_new(&h->requests.pool);
	if (r != NULL) {
		r->client = HOST_OWN_CLIENT;
		r->is_server = true;
		r->is_notify = !wants_answer;
		r->received_ns = dispatch_input_ns(h);
		r->method = mp_span(
		    call.data + params_at - strlen(method), strlen(method));
		r->params = mp_span(call.data + params_at, params->len);
		h->requests.own.is_open |= wants_answer;
		dispatch_call(h, r, mp_span(call.data, call.len));
	}
	mp_buf_release(&call);
}

void
own_change_members(struct host *h, const struct mp_buf *params)
{
	send_request(h, "member.change", params, true);
}

void
own_write_set(struct host *h, const struct replica_set *s, const struct plan *p)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, 2);
	mp_put_str(&b, "if");
	mp_put_array(&b, 1 + (p != NULL));
	replica_set_put_if(&b, s);
	if (p != NULL)
		registry_put_if(&b, REGISTRY_LAST, p->last_rev);
	mp_put_str(&b, "then");
	mp_put_array(&b, 1 + (p != NULL));
	replica_set_put_then(&b, s);
	if (p != NULL)
		registry_put_last(&b, plan_next_number(p));
	send_request(h, "txn", &b, false);
	mp_buf_release(&b);
}

void
own_delete_set(struct host *h, uint32_t group)
{
	char key[REPLICA_KEY_MAX];
	struct mp_buf b;

	(void)replica_set_key(group, key);
	mp_buf_init(&b);
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, "then");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, "del");
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "key", key);
	send_request(h, "txn", &b, false);
	mp_buf_release(&b);
}

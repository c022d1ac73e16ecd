/*
 * route.c - choose the handler of a request.
 */
#include "raftd/gateway/route.h"

#include "raftd/gateway/curl/curl_api.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/http/browser.h"
#include "raftd/gateway/method_table.h"
#include "raftd/gateway_common/blocked_conns.h"

/* Wait for the body of plain HTTP, because some clients miss an early error. */
static void
refuse_blocked(struct exchange *x)
{
	const struct block *b = conn_find_block(x->conn);
	struct wire_error e;

	if (!x->in_ended && !x->is_grpc)
		return;
	if (b != NULL)
		block_explain(b, &e);
	else
		(void)wire_fail(&e, WIRE_BUSY, WIRE_REASON_BLOCKED,
		    "the block of this client has just ended: try again");
	if (x->is_grpc)
		rpc_fail_blocked(x, rpc_find_method(x->path), &e);
	else
		curl_api_fail(x, &e);
}

static const struct handler *
find_handler(struct exchange *x)
{
	static const struct handler blocked = {.input = refuse_blocked};
	const struct handler *h;

	if (conn_is_blocked(x->conn))
		return &blocked;
	h = x->is_grpc ? NULL : curl_api_find_page(x);
	if (h == NULL)
		h = browser_find_refusal(x);
	if (h != NULL)
		return h;
	if (x->is_grpc)
		return rpc_find_grpc(x);
	h = rpc_find_json(x);
	return h != NULL ? h : curl_api_find(x);
}

const struct exchange_router gateway_router = {
    .find_handler = find_handler,
    .fail_grpc = rpc_fail,
};

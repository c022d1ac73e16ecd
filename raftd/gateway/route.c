/*
 * route.c - choose the handler of a request.
 */
#include "raftd/gateway/route.h"

#include "raftd/gateway/curl/curl_api.h"
#include "raftd/gateway/grpc/rpc.h"
#include "raftd/gateway/http/browser.h"
#include "raftd/gateway/method_table.h"

static const struct handler *
find_handler(struct exchange *x)
{
	const struct handler *h = x->is_grpc ? NULL : curl_api_find_page(x);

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

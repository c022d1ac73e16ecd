/*
 * own_calls.c - calls that this process makes to raftd for itself.
 */
#include "raftd/kafka/cluster/own_calls.h"

#include <stdio.h>

#include "raftd/gateway_common/upstream.h"
#include "raftd/kafka/kafka.h"

static void
own_call_reply_cb(const struct client_reply *r, void *ctx)
{
	struct own_call *call = ctx;

	upstream_release(call->upstream);
	call->upstream = NULL;
	call->cb(call->kafka, call, r);
}

bool
own_call_run(struct own_call *call, struct kafka *k, uint32_t group,
    const char *method, struct mp_buf *params, unsigned flags, own_call_cb *cb)
{
	char name[12];
	bool is_asked = false;

	if (!own_call_is_open(call) && (params == NULL || !params->failed)) {
		(void)snprintf(name, sizeof(name), "%u", group);
		*call = (struct own_call){k,
		    upstream_get(&k->process, WIRE_SERVER, "", name), group,
		    cb};
		is_asked =
		    call->upstream != NULL &&
		    upstream_call(call->upstream, method,
			params == NULL ? mp_span(NULL, 0)
				       : mp_span(params->data, params->len),
			flags | CLIENT_ONCE, OWN_CALL_MS, own_call_reply_cb,
			call) == 0;
		if (!is_asked) {
			upstream_release(call->upstream);
			call->upstream = NULL;
		}
	}
	if (params != NULL)
		mp_buf_release(params);
	return is_asked;
}

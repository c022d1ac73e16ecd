/*
 * kvhelp.h - run commands of the key-value store in tests, a fuzzer and a
 * benchmark.
 */
#ifndef TESTS_UNIT_KEYS_KVHELP_H
#define TESTS_UNIT_KEYS_KVHELP_H

#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/kv/store/kvstore.h"

/* A store, the index of its last entry, and buffers for params and replies. */
struct kvhelp {
	struct fsm *f;
	uint64_t index, stamp;
	struct mp_buf params, reply;
	struct wire_error err;
};

static inline void
kvhelp_init(struct kvhelp *h)
{
	memset(h, 0, sizeof(*h));
	h->f = kv_ops.new(1);
	h->stamp = 1000;
	mp_buf_init(&h->params);
	mp_buf_init(&h->reply);
}

static inline void
kvhelp_release(struct kvhelp *h)
{
	kv_ops.free(h->f);
	mp_buf_release(&h->params);
	mp_buf_release(&h->reply);
}

/* Apply the prepared params as a call of this method. */
static inline enum wire_status
kvhelp_apply(struct kvhelp *h, const char *method)
{
	struct fsm_command c = {
	    .index = ++h->index,
	    .term = 1,
	    .stamp = h->stamp,
	    .method = mp_span(method, strlen(method)),
	    .params = mp_span(h->params.data, h->params.len),
	};

	mp_buf_reset(&h->reply);
	return kv_ops.apply(h->f, &c, &h->reply, &h->err);
}

/* Raise the cluster to this feature level. */
static inline enum wire_status
kvhelp_rules(struct kvhelp *h, uint64_t level, uint64_t value_max)
{
	mp_buf_reset(&h->params);
	mp_put_array(&h->params, 2);
	mp_put_u64(&h->params, level);
	mp_put_u64(&h->params, value_max);
	return kvhelp_apply(h, FSM_RULES);
}

static inline enum wire_status
kvhelp_query(struct kvhelp *h, const char *method)
{
	mp_buf_reset(&h->reply);
	return kv_ops.query(h->f, mp_span(method, strlen(method)),
	    mp_span(h->params.data, h->params.len), &h->reply, &h->err);
}

#endif

/*
 * main_key.c - find the key by which a person recognizes a request.
 */
#include "raftd/host/requests/main_key.h"

#include <string.h>

#include "raftctl/lib/base/text/utf8.h"
#include "raftd/fsm/fsm.h"

struct first_keys {
	struct mp_span changed, read;
};

static void
touch_cb(void *ctx, const struct fsm_touch *t)
{
	struct first_keys *keys = ctx;
	struct mp_span *first =
	    t->use == FSM_READS ? &keys->read : &keys->changed;

	if (first->len == 0)
		*first = t->name.len > 0 ? t->name : t->from;
}

static struct mp_span
find_touched(
    const struct fsm_ops *ops, struct mp_span method, struct mp_span params)
{
	const struct fsm_command c = {.method = method, .params = params};
	struct first_keys keys = {{NULL, 0}, {NULL, 0}};
	const struct fsm_report report = {touch_cb, &keys};
	struct fsm_traits traits;
	struct wire_error err;

	(void)ops->accept(&c, &traits, &report, &err);
	return keys.changed.len > 0 ? keys.changed : keys.read;
}

void
main_key_find(const struct fsm_ops *ops, struct mp_span method,
    struct mp_span params, struct main_key *out)
{
	struct mp_cur cur = mp_cur_span(params);
	struct mp_span key;
	uint32_t count;
	size_t len;

	out->len = 0;
	if (params.len == 0 || mp_read_array(&cur, &count) < 0 || count == 0)
		return;
	if (mp_read_bytes(&cur, &key) < 0 || key.len == 0)
		key = find_touched(ops, method, params);
	len =
	    key.len <= MAIN_KEY_MAX ? key.len : utf8_start(key.p, MAIN_KEY_MAX);
	if (len > 0)
		memcpy(out->bytes, key.p, len);
	out->len = (uint8_t)len;
}

/*
 * access_method.c - store the access rules of the cluster.
 */
#include "raftd/fsm/kv/blocks/access_method.h"

#include "raftctl/lib/records/registry.h"
#include "raftd/fsm/kv/store/kvstore.h"

#define KEY mp_span(REGISTRY_ACCESS, sizeof(REGISTRY_ACCESS) - 1)

static enum wire_status
read_text(struct mp_cur *c, struct kv_args *a, struct wire_error *err)
{
	if (mp_read_bytes(c, &a->value) < 0)
		return kvargs_fail(
		    err, WIRE_USAGE, "the rules must be str or bin");
	if (a->value.len > REGISTRY_ACCESS_LEN_MAX)
		return kvargs_fail(err, WIRE_TOO_LARGE,
		    "the rules are too long: %zu bytes, the limit is %u",
		    a->value.len, REGISTRY_ACCESS_LEN_MAX);
	return WIRE_OK;
}

const struct kv_parser accessmethod_parser = {1, read_text};

uint64_t
accessmethod_get(struct fsm *f, struct mp_span *value)
{
	if (value != NULL)
		*value = kvstore_get_value(f, KEY);
	return f->access_rev;
}

static int
store_text(struct fsm *f, struct mp_span text)
{
	struct tree_path path;

	(void)kvstore_find(f, KEY, &path);
	return kvstore_put(f, f->rev + 1, &path, KEY, text, false, NULL);
}

enum wire_status
accessmethod_set(struct fsm *f, const struct kv_args *a, struct mp_buf *reply,
    struct wire_error *err)
{
	const bool is_new =
	    f->access_rev == 0 ||
	    mp_span_compare(kvstore_get_value(f, KEY), a->value) != 0;

	if (a->has.if_rev && a->if_rev != f->access_rev)
		return kvargs_fail(err, WIRE_CONDITION,
		    "the access rules have version %llu, not %llu",
		    (unsigned long long)f->access_rev,
		    (unsigned long long)a->if_rev);
	if (is_new && store_text(f, a->value) < 0) {
		f->broken = true;
		return kvargs_no_memory(err);
	}
	if (reply == NULL)
		return WIRE_OK;
	mp_put_map(reply, 5);
	mp_put_kv_u64(reply, "rev", f->rev);
	mp_put_kv_u64(reply, "group", f->group);
	mp_put_kv_u64(reply, "version", f->access_rev);
	mp_put_kv_bool(reply, "changed", is_new);
	mp_put_kv_bool(reply, "duplicate", false);
	return WIRE_OK;
}

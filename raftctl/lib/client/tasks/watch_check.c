/*
 * watch_check.c - check that the cluster has reached the position of a watch.
 */
#include "raftctl/lib/client/tasks/watch_check.h"

#include <stdio.h>

const char *
watch_put_rev_query(
    struct mp_buf *b, struct mp_span key, bool prefix, bool is_local)
{
	mp_put_array(b, 2);
	mp_put_bin(b, key.p, key.len);
	if (is_local) {
		mp_put_map(b, 1);
		mp_put_kv_bool(b, "prefix", prefix);
		return "watch.next";
	}
	if (!prefix) {
		mp_put_map(b, 1);
		mp_put_kv_bool(b, "state", true);
		return "get";
	}
	mp_put_map(b, 2);
	mp_put_kv_u64(b, "limit", 1);
	mp_put_kv_bool(b, "keys_only", true);
	return "list";
}

bool
watch_check_rev(uint64_t rev, struct mp_span result, struct wire_error *e)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;
	uint64_t latest;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &latest) < 0) {
		*e = (struct wire_error){.status = WIRE_PROTOCOL_ERROR,
		    .message = "the response does not contain a revision"};
		return false;
	}
	if (rev <= latest)
		return true;
	*e = (struct wire_error){.status = WIRE_COMPACTED};
	(void)snprintf(e->message, sizeof(e->message),
	    "revision %llu is ahead of the cluster, whose latest is %llu: the "
	    "store may have been replaced; read the keys again",
	    (unsigned long long)rev, (unsigned long long)latest);
	return false;
}

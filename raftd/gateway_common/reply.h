/*
 * reply.h - read replies of raftd.
 *
 * The functions return 0 or a negative error, like those of mp.h.
 */
#ifndef RAFTD_GATEWAY_COMMON_REPLY_H
#define RAFTD_GATEWAY_COMMON_REPLY_H

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/wire/mp.h"

/* Read the result of a reply, which must be a map. */
static inline int
reply_map(const struct client_reply *r, struct mp_map *m)
{
	struct mp_cur c = mp_cur_span(r->result);

	return mp_read_mapping(&c, m);
}

/*
 * Find a list in a map.  Set *list to its first element, and *count to the
 * number of elements.
 */
static inline int
reply_list(const struct mp_map *m, const char *key, struct mp_cur *list,
    uint32_t *count)
{
	int ret = mp_get(m, key, list);

	return ret < 0 ? ret : mp_read_array(list, count);
}

#endif

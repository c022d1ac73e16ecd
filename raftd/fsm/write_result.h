/*
 * write_result.h - the fields with which the result of a write begins.
 */
#ifndef RAFTD_FSM_WRITE_RESULT_H
#define RAFTD_FSM_WRITE_RESULT_H

#include "raftctl/lib/wire/mp.h"

/* Begin a map, to which the caller adds `more` pairs. */
static inline void
write_result_begin(
    struct mp_buf *b, uint64_t rev, uint64_t group, uint32_t more)
{
	mp_put_map(b, 3 + more);
	mp_put_kv_u64(b, "rev", rev);
	mp_put_kv_u64(b, "group", group);
	mp_put_kv_bool(b, "duplicate", false);
}

#endif

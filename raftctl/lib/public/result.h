/*
 * result.h - build the results of libraftkit.
 */
#ifndef RAFTCTL_LIB_PUBLIC_RESULT_H
#define RAFTCTL_LIB_PUBLIC_RESULT_H

#include <sys/queue.h>

#include "raftctl/lib/public/raftkit.h"
#include "raftctl/lib/wire/mp.h"

struct result_row {
	struct raftkit_record record;
	char *bytes; /* the key and the value */
};

/* A result.  Zero is an empty one. */
struct raftkit_result {
	uint64_t rev;
	struct result_row *rows;
	size_t count, cap;
	struct mp_buf data;
	STAILQ_ENTRY(raftkit_result) link; /* in the queue of a watch */
};

/*
 * Append a copy of a record or of a watch event.  For nil, append a record
 * without key and value.  Return 0, -ENOMEM or -EPROTO.
 */
int result_add(struct raftkit_result *, struct mp_span raw);
/* Append a holder from `lock.list` as a record, with the same errors. */
int result_add_holder(struct raftkit_result *, struct mp_span raw);
/*
 * Move the contents into a new result for the caller, and leave an empty one.
 * Return 0, or -ENOMEM and change nothing.
 */
int result_move(struct raftkit_result *, struct raftkit_result **out);
void result_release(struct raftkit_result *);
/* Set *out to NULL, unless `out` is NULL.  Return false in that case. */
bool result_clear(struct raftkit_result **out);

#endif

/*
 * blocks.h - the list of clients that an administrator has shut out.
 *
 * A block names a client as raftd.access(5) does, or by its IP address.  The
 * list is the value of REGISTRY_BLOCKS in group 1: an array of pairs, each with
 * a client and the replicated time at which its block ends.  The state machine
 * removes a block at that time, so readers of the list need no clock.
 * The key is deleted with the last pair.
 *
 * A block is a pause, so a client must get no error that it treats as final.
 * raftd and the gateways follow block_check() for each connection, and differ
 * only in how they delay and refuse a request.
 */
#ifndef RAFTCTL_LIB_RECORDS_BLOCKS_H
#define RAFTCTL_LIB_RECORDS_BLOCKS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftctl/lib/wire/wire.h"

#define BLOCKS_MAX 64 /* the list is so short that a full store takes it */
#define BLOCK_CLIENT_MAX 72 /* size of the longest name, with its NUL */
#define BLOCK_MS_MAX (UINT64_C(30) * 24 * 3600 * 1000)
#define BLOCKS_LEN_MAX (3 + BLOCKS_MAX * (BLOCK_CLIENT_MAX + 12))
/*
 * A blocked client gets its errors only at this interval, so that it cannot
 * cause load by trying again at once.  A connection ends after BLOCK_STEPS_MAX
 * intervals, which leave a distant client time for its first request.
 */
#define BLOCK_STEP_NS UINT64_C(250000000)
#define BLOCK_STEPS_MAX 10
#define BLOCK_CLIENT_FORMS "cn:NAME, login:NAME, uid:NUMBER or an IP address"

struct block {
	char client[BLOCK_CLIENT_MAX];
	uint64_t until_ms;
};

struct blocks {
	unsigned count;
	struct block row[BLOCKS_MAX];
};

enum block_event {
	BLOCK_NAMED,	/* a connection has got its address or its name */
	BLOCK_NEW_LIST, /* the list has changed */
	BLOCK_STEP,	/* BLOCK_STEP_NS have passed */
};

/* Return 0, or -EBADMSG and an empty list. */
int blocks_read(struct mp_span value, struct blocks *);
void blocks_put(struct mp_buf *, const struct blocks *);
/* Return the time at which the first block of a value ends, or 0 for none. */
uint64_t blocks_first_end(struct mp_span value);

/*
 * Write a client in the one form that a list stores.  Return false if the text
 * is none of BLOCK_CLIENT_FORMS.
 */
bool block_spell_client(struct mp_span text, char client[BLOCK_CLIENT_MAX]);
/*
 * Return the block that applies to a client, or NULL.  Its name and its address
 * can be "".  The address can have any form that the kernel reports.
 */
const struct block *blocks_find(
    const struct blocks *, const char *who, const char *address);
/*
 * Update the number of steps for which a connection has been refused; 0 means
 * that it is served.  Return false if the connection must be closed.
 */
bool block_check(uint8_t *steps, bool is_blocked, enum block_event);
/* Set the error that a blocked client gets. */
void block_explain(const struct block *, struct wire_error *);

#endif

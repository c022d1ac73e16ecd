/*
 * items.h - a client that writes keys and records, and the list of all that it
 * has written.
 *
 * An item is a key or a record with a unique value.  Some items are kept
 * permanently.  The client deletes the others after a while, so that the
 * servers copy the kept records and free their logs.
 */
#ifndef TESTS_SIM_ADMIN_ITEMS_H
#define TESTS_SIM_ADMIN_ITEMS_H

#include "tests/sim/admin/admin.h"

struct item {
	uint32_t group; /* role */
	uint32_t len;
	bool is_kept;
	/* The cluster may lack it: the client has begun to delete it, or a
	 * recovery or a restore was allowed to lose it. */
	bool is_released;
	bool is_deleted;   /* the deletion of this record was acknowledged */
	uint64_t acked_ns; /* 0: not acknowledged */
	uint64_t after, index; /* its entry is in (after..index] */
	uint64_t offset;       /* of a record */
	bool is_seen;	       /* see items_search() */
};

struct items {
	struct item *item;
	size_t count, cap;
};

void items_start(struct admin *);
void items_free(struct items *);

/* Call any server of a group once, and release the parameters. */
enum wire_status items_call(struct task *, uint32_t group, const char *method,
    unsigned flags, struct mp_buf *params, struct mp_buf *result);
/* Return a number that the result must contain. */
uint64_t items_read_number(const struct mp_buf *result, const char *key);

/* Create the topics in the new stream group, and let the client begin. */
void items_begin(struct admin *);
/* Write one item through a node.  Return true if it was acknowledged. */
bool items_write(struct admin *, uint32_t group, unsigned node);
/* Write a few items of each group through a node. */
void items_probe(struct admin *, unsigned node);

/* Allow the loss of the items after this index, or after this time. */
void items_release(
    struct items *, uint32_t group, uint64_t index, uint64_t acked_ns);
/* Allow the loss of the records that may have been written up to this index. */
void items_release_old(struct items *, uint64_t index);
/* Delete all kept records. */
void items_renew_topic(struct admin *);
/* Note that earlier deletions may have been undone. */
void items_forget_deletions(struct items *);
/* Return the size of the records that the stream group must have. */
uint64_t items_record_bytes(const struct items *);

/* Set is_seen for each item whose intact value is among these bytes. */
void items_search(struct items *, const void *, size_t len);
void items_reset_seen(struct items *);
/*
 * Return an item that is not seen and not released, and was acknowledged before
 * this time.  Return NULL if there is none.
 */
const struct item *items_find_unseen(
    const struct items *, uint32_t group, uint64_t before_ns);
/* Return the oldest kept record that must exist, or NULL. */
const struct item *items_find_oldest(const struct items *);
/* Return the newest deleted record that precedes this index, or NULL. */
const struct item *items_find_before(const struct items *, uint64_t index);
/*
 * Return the value of an item among these bytes, or NULL.  Without an item,
 * return the value of any deleted record that has an entry of its own.
 */
const uint8_t *items_find_value(
    const struct items *, const struct item *, const uint8_t *, size_t len);

/*
 * Read all items as a client, and fail the run if one is lost.  Return false if
 * some could not be read for now.
 */
bool items_read_all(struct admin *);

#endif

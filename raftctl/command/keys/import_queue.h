/*
 * import_queue.h - store the keys of `import` in batches.
 *
 * The queue first reads the keys of a batch, and then writes only those that
 * differ.  An unchanged key therefore gets no revision, and wakes no watcher.
 * If another client writes such a key in between, its write counts as the later
 * one.
 *
 * Functions that return int return a negative number if the command should
 * continue, else the exit status.
 */
#ifndef RAFTCTL_COMMAND_KEYS_IMPORT_QUEUE_H
#define RAFTCTL_COMMAND_KEYS_IMPORT_QUEUE_H

#include "raftctl/command/keys/import_changes.h"

#define IMPORT_BATCH_KEYS 128 /* largest transaction that all servers accept */
#define IMPORT_NAME_MAX 80    /* room for a key in an error message */

struct import_item {
	struct mp_buf data; /* owns `key` and `value` */
	struct mp_span key, value;
	uint64_t line;
	bool keeps;	  /* an existing value stays */
	bool is_replaced; /* a later item has the same key */
	/* set by the queue */
	enum import_action action;
	size_t old_len; /* size of the existing key and value */
	struct import_queue *queue;
};

struct import_queue {
	/* ---- set by the command; all other fields are zero ---- */
	const char *name; /* of the input */
	struct import_changes *changes;

	uint64_t keys; /* items that were stored or needed no write */
	uint64_t rev;  /* a revision at which all these keys were stored */

	/* ---- internal ---- */
	struct import_item item[IMPORT_BATCH_KEYS];
	unsigned count;
	size_t bytes;
	unsigned doublings;	 /* of the size of a batch */
	size_t refused_bytes;	 /* size of a refused transaction, or 0 */
	size_t round_keys;	 /* keys to read at the same time; 0: one */
	struct wire_error error; /* first error of a read */
	struct {
		size_t
		    value_len; /* longest value that the server has accepted */
		bool knows_room;
		int64_t room; /* bytes until the store is full */
	} dry;
};

/* Return the item's key for a message, shortened and written to `text`. */
const char *import_item_name(
    const struct import_item *, char text[IMPORT_NAME_MAX]);
/* Queue an item, and write a full batch.  Takes ownership of item->data. */
int import_queue_add(struct cli *, struct import_queue *, struct import_item *);
/* Write and release all queued items. */
int import_queue_flush(struct cli *, struct import_queue *);

#endif

/*
 * import_queue.h - store the keys of `import` in batches.
 *
 * The queue holds the batches for one round of write_in_parts.h.  It first
 * reads their keys, and then writes only those that differ.  An unchanged key
 * therefore gets no revision, and wakes no watcher.  If another client writes
 * such a key in between, its write counts as the later one.
 *
 * The first key of each exported lease is stored with a time to live, and the
 * others join the lease that this creates.  An import thus leaves no empty
 * lease, and needs only the right to write its keys.
 *
 * Functions that return int return a negative number if the command should
 * continue, else the exit status.
 */
#ifndef RAFTCTL_COMMAND_KEYS_BULK_IMPORT_QUEUE_H
#define RAFTCTL_COMMAND_KEYS_BULK_IMPORT_QUEUE_H

#include "raftctl/command/keys/bulk/import_changes.h"
#include "raftctl/lib/program/input/key_reader.h"

#define IMPORT_BATCH_KEYS 128 /* largest transaction that all servers accept */
#define IMPORT_QUEUE_KEYS (ROUND_WRITES_MAX * IMPORT_BATCH_KEYS)

struct import_item {
	struct input_key in;
	bool is_replaced; /* a later item has the same key */
	bool begins_batch;
	bool is_compared; /* `action` is valid */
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
	struct import_item *item; /* room for IMPORT_QUEUE_KEYS */
	unsigned count;
	unsigned full; /* items before the last batch, which can still grow */
	size_t bytes, batch_bytes; /* of all items, and of the last batch */
	uint64_t full_ms;	   /* mono_ms() when `full` became positive */
	void *by_key;		   /* tsearch(3) tree of the items */
	size_t refused_bytes;	   /* size of a refused transaction, or 0 */
	void *leases;		   /* tsearch(3) tree of struct copied_lease */
	struct write_round round;
	struct {
		size_t keys_max; /* to read at the same time; 0: one */
		size_t open, bytes, longest;
		bool is_large; /* see read_round() */
		bool has_ended;
		struct wire_error error; /* the first one */
	} reads;
	struct {
		size_t
		    value_len; /* longest value that the server has accepted */
		bool knows_room;
		int64_t room; /* bytes until the store is full */
	} dry;
};

/* Queue a key, and write a full queue.  Takes key->data unless it fails. */
int import_queue_add(struct cli *, struct import_queue *, struct input_key *);
/* Write the full batches.  After an error, the queue is empty. */
int import_queue_store_full(struct cli *, struct import_queue *);
/* Do the same unless the input has more data, or gets some soon. */
int import_queue_await_input(struct cli *, struct import_queue *, int fd);
/* Write and release all queued items. */
int import_queue_flush(struct cli *, struct import_queue *);
void import_queue_release(struct import_queue *);

#endif

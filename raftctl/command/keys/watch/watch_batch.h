/*
 * watch_batch.h - `watch --settle`: collect events until the keys stop
 * changing, and run the handler once for all of them.
 *
 * The watch does not store its position while a batch is pending.  After a
 * crash, it therefore handles the whole batch again.
 */
#ifndef RAFTCTL_COMMAND_KEYS_WATCH_WATCH_BATCH_H
#define RAFTCTL_COMMAND_KEYS_WATCH_WATCH_BATCH_H

#include "raftctl/command/keys/watch/watch_changes.h"

/*
 * Add the current event, and release its reference.  Return a negative number
 * if the command should continue, else the exit status.
 */
int watch_batch_add(struct watch *, json_t *event);
/*
 * Make the handler run even if no event follows.  `event` sets its environment,
 * but is not part of its input.  Release the reference to `event`.
 */
void watch_batch_force(struct watch *, json_t *event);
/* Return the time until the handler must run, or UINT64_MAX if not known. */
uint64_t watch_batch_wait_ms(const struct watch *);
/*
 * Run the handler until it succeeds, and empty the batch.  Return a negative
 * number if the command should continue, else the exit status.
 */
int watch_batch_run(struct watch *);
/* Write the events as JSON lines, as the standard input of the handler. */
bool watch_batch_write(const struct watch *, json_t *event, FILE *);
void watch_batch_release(struct watch_batch *);

#endif

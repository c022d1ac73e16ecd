/*
 * resume_sequence.h - let an idempotent producer continue its sequence in a
 * partition that does not know it, for example in a topic that was replaced.
 *
 * Such a partition cannot tell whether a batch is the producer's oldest one.
 * If it accepted a later batch, the earlier ones would be refused.  It
 * therefore demands the number 0, unless the append has the option `resume`.
 *
 * The client knows the order: before it repeats a batch, it repeats all earlier
 * ones that have failed.  A refused batch therefore gets a temporary error.  It
 * may resume the sequence when it arrives again on the same connection, unless
 * an earlier batch has arrived in between.
 *
 * A batch of a transaction never resumes, because the partition may have lost
 * other batches of this transaction.
 */
#ifndef RAFTD_KAFKA_RECORDS_RESUME_SEQUENCE_H
#define RAFTD_KAFKA_RECORDS_RESUME_SEQUENCE_H

#include <stdbool.h>

#define RESUME_BATCHES_MAX 1024 /* refused batches per connection */

struct part;

/*
 * Remember a batch that was refused because its producer is unknown.  Return
 * false if it cannot resume, so that the refusal is final.
 */
bool resume_remember(const struct part *);
/*
 * Return true if the batch may resume its sequence.  Call this once for each
 * batch of a connection, in the order of their arrival.
 */
bool resume_check(const struct part *);

#endif

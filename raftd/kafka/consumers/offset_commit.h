/*
 * offset_commit.h - write the offsets of a consumer group.
 *
 * Each write names the fence (coordinator.h) at which its client was checked.
 */
#ifndef RAFTD_KAFKA_CONSUMERS_OFFSET_COMMIT_H
#define RAFTD_KAFKA_CONSUMERS_OFFSET_COMMIT_H

struct part;
struct request;

/*
 * Commit the offset of each part whose is_due is true.  The caller has checked
 * the client, and its handler must call offset_commit_release().
 */
void offset_commit_unchecked(struct request *);
void offset_commit_release(struct request *);
/* Write the error of a part to the response. */
void offset_commit_put_error(struct request *, const struct part *);

#endif

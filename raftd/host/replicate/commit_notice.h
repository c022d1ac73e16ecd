/*
 * commit_notice.h - decide when the leader sends the commit index in a separate
 * message.
 *
 * Each APPEND message also contains the commit index, so a separate message is
 * often unnecessary.  If new entries arrived soon after the previous commit,
 * the leader waits up to NOTICE_NS for the next APPEND.  Otherwise the leader
 * sends a separate message immediately.
 *
 * A separate message wakes each follower one more time.  These wake-ups take
 * CPU time from the next request.  The effect is largest when there is only one
 * client.
 *
 * These functions do not read the clock or access the host.
 */
#ifndef RAFTD_HOST_REPLICATE_COMMIT_NOTICE_H
#define RAFTD_HOST_REPLICATE_COMMIT_NOTICE_H

#include <stdbool.h>
#include <stdint.h>

#define NOTICE_NS UINT64_C(300000)

struct notice {
	/* start of the wait; 0: there is no new commit index to send */
	uint64_t since_ns;
	/* length of the last wait that ended because entries were sent */
	uint64_t gap_ns;
	/* Time of the next check.  The caller must set it to UINT64_MAX before
	 * it checks all followers. */
	uint64_t due_ns;
};

/*
 * Return true if the leader should delay sending the commit index, so that the
 * next message with entries can carry it.
 */
bool notice_should_wait(struct notice *, uint64_t now_ns);
/*
 * Record that entries were sent.  Their message also contains the commit index.
 */
void notice_entries_sent(struct notice *, uint64_t now_ns);

#endif

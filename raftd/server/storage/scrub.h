/*
 * scrub.h - check the log and the snapshots of a running server at intervals,
 * and report damage.
 *
 * The check runs on a separate thread, opens the data directory itself, and
 * reads at a limited rate.  It shares only its results with the server.  The
 * server writes and truncates the log during the check.  Therefore damage is
 * reported only if a second read confirms it.
 *
 * The schedule, the place of an unfinished pass and unrepaired damage outlast a
 * restart, see scrub_progress.h.
 *
 * In a stream group, the check also repairs archived segments.  It gets missing
 * entries from other members, see raftwal/repair/rebuild_segment.h.
 */
#ifndef RAFTD_SERVER_STORAGE_SCRUB_H
#define RAFTD_SERVER_STORAGE_SCRUB_H

#include <stdbool.h>
#include <stdint.h>

#include "raftd/host/host.h"
#include "raftd/host/records/check_files.h"
#include "raftwal/file/disk.h"
#include "raftwal/repair/rebuild_segment.h"

struct event_base;
struct scrub;

/* Functions that the check calls on the event thread. */
struct scrub_calls {
	void (*done)(void *ctx, const struct scrub_result *);
	/* Only for stream groups: set the fields `last`, `term` and `terms` of
	 * the struct rebuild_options.  `term` must come from malloc().  Return
	 * 0 or -errno. */
	int (*terms)(void *ctx, struct rebuild_options *);
	/* Request the committed entries [from..to] from other members.  Pass
	 * the result to scrub_put_entries(). */
	void (*want)(void *ctx, uint64_t from, uint64_t to);
	void *ctx;
};

/*
 * Return true if the last process could not repair some segment.  The thread
 * then begins with that segment.  Call this before scrub_start().
 */
bool scrub_has_left_damage(struct disk *);
/*
 * Start a thread that runs a check every interval_ns and reads `rate` bytes per
 * second.  If interval_ns is 0, the thread checks only the entries passed to
 * scrub_check_entries().
 */
int scrub_start(struct event_base *, const struct disk *, uint64_t interval_ns,
    uint64_t rate, uint32_t group, const struct scrub_calls *, struct scrub **);
/*
 * Stop a running check, and free the struct scrub.  The argument can be NULL.
 */
void scrub_free(struct scrub *);
/* Pass the requested entries to the check, which copies them. */
void scrub_put_entries(
    struct scrub *, int error, const uint8_t *records, size_t len);
/*
 * Immediately check the archived segments that contain these entries.  Call
 * this if some of the entries could not be read.
 */
void scrub_check_entries(struct scrub *, uint64_t from, uint64_t to);
/* Check the snapshots as soon as no other check is running. */
void scrub_check_snapshots(struct scrub *);

void scrub_check(
    struct disk *, uint32_t group, struct scrub_limit *, struct scrub_result *);

#endif

/*
 * repaired_places.h - find damage in the log that no longer matters, because a
 * leader has resent the lost entries.
 *
 * Private to raftwal/.  A damaged place can count as repaired only if entries
 * were lost there, and the server then wrote a damage note.  The caller passes
 * the results of a first scan to repaired_add_problem(), repaired_add_loss()
 * and repaired_add_record(), in log order.  A second scan finds the same
 * problems, and calls repaired_next() for each of them.
 */
#ifndef RAFTWAL_LOG_REPAIRED_PLACES_H
#define RAFTWAL_LOG_REPAIRED_PLACES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "raftwal/log/record.h"

struct groups;
struct wal_problem;

struct repaired_places {
	bool *is_lossy; /* for each problem: true if entries were lost */
	size_t count, cap;
	size_t noted; /* number of problems before the last damage note */
	/* index of the problem that describes the current damaged batch */
	size_t outer;
	uint64_t outer_end;
	char outer_file[32];
	size_t next; /* next problem for repaired_next() */
};

void repaired_release(struct repaired_places *);
/* Call this before the first scan is repeated. */
void repaired_reset(struct repaired_places *);
/* Add the next problem of the first scan.  Return 0 or -ENOMEM. */
int repaired_add_problem(struct repaired_places *, const struct wal_problem *);
/*
 * Remember that a record or unknown data was lost because of the most recently
 * added problem.
 */
void repaired_add_loss(struct repaired_places *);
void repaired_add_record(struct repaired_places *, const struct record *);
/*
 * Return true if at least one problem is repaired.  However, return false if a
 * vote may be lost, or if any group may still lack entries.
 */
bool repaired_any(const struct repaired_places *, const struct groups *);
/*
 * Return true if the next problem of the second scan is repaired.  Call this
 * once for each problem.
 */
bool repaired_next(struct repaired_places *);

#endif

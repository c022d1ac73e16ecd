/*
 * recover_compare.h - compare the logs of the servers that survived the loss of
 * a majority.  These functions read no files.
 */
#ifndef RAFTCTL_COMMAND_RECOVER_RECOVER_COMPARE_H
#define RAFTCTL_COMMAND_RECOVER_RECOVER_COMPARE_H

#include "raftctl/command/recover/recover_survivor.h"

/*
 * Return true if the log of `a` is more up to date than the log of `b`.  As in
 * an election, compare the last terms first, then the last indexes.
 */
bool survivor_is_better(const struct survivor *a, const struct survivor *b);
/*
 * Return true if the surviving server can start alone, either now or after a
 * repair.
 */
bool survivor_can_lead(const struct survivor *);
/* Return true if the state of a stream group refers to missing entries. */
bool survivor_lacks_records(const struct survivor *);
/* Return true if a survivor has one of the entries [from..to]. */
bool survivor_has_any(const struct survivor *, uint64_t from, uint64_t to);
/* Return true if `from` has at least one of the old entries that `s` lacks. */
bool survivor_supplies(const struct survivor *from, const struct survivor *s);
/*
 * Return false if `s` needs an entry that none of `all` has to reach the end of
 * the donor's log.  Such a voter can elect a leader, but never acknowledges a
 * write.  A snapshot replaces only the entries up to the donor's base.
 * NOTE: the later base of another survivor is ignored, so a plan may offer a
 * recovery that is not needed.
 */
bool survivor_can_catch_up(const struct survivor *s,
    const struct survivor *donor, const struct survivor *all, unsigned count);

#endif

/*
 * lock_options.h - read the options that `lock` and `elect` share.
 */
#ifndef RAFTCTL_COMMAND_LOCKS_LOCK_OPTIONS_H
#define RAFTCTL_COMMAND_LOCKS_LOCK_OPTIONS_H

#include "raftctl/command/locks/hold_lock.h"

extern const struct lock_options lock_defaults;

/*
 * Parse the option `name` and its argument, if any.  Return a negative number
 * if the command should continue, else the exit status.
 */
int lock_parse_option(struct cli *, const char *name, struct lock_options *);
/*
 * Check all options, and set the default of --grace.  Return the same values
 * as lock_parse_option().
 */
int lock_check_options(struct cli *, struct lock_options *);

#endif

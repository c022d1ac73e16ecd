/*
 * dependent_limits.h - the settings that must have room for the largest value
 * or request: `uncommitted`, `client-output` and `peer-backlog`.
 */
#ifndef RAFTD_SERVER_CONF_DEPENDENT_LIMITS_H
#define RAFTD_SERVER_CONF_DEPENDENT_LIMITS_H

#include "raftd/server/conf/conf.h"

/*
 * Return the size that a setting needs for `value-max` and
 * `gateway-request-max`, or 0 if it does not depend on them.
 */
uint64_t conf_needed_size(const struct conf *, const struct conf_setting *);
/*
 * Raise the defaults that are too small.  Return 0, or -EINVAL with a text that
 * names each explicit setting that is too small, and the size that it needs.
 */
int conf_fit_limits(struct conf *, struct errtext *);

#endif

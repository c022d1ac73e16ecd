/*
 * parse_values.h - set the settings of raftd from text: defaults, options,
 * environment variables and single values.
 */
#ifndef RAFTD_SERVER_CONF_PARSE_VALUES_H
#define RAFTD_SERVER_CONF_PARSE_VALUES_H

#include "raftctl/lib/base/text/format_units.h"
#include "raftd/server/conf/conf.h"

/* Set the defaults. */
void conf_init(struct conf *);
/*
 * Change a setting.  Return 0, -ENOENT if there is no such setting, or -EINVAL
 * if the value is invalid.  The error text contains the reason.
 */
int conf_set(struct conf *, const char *name, const char *value,
    enum conf_source, struct errtext *);
/*
 * Read the command line with getopt(3), starting at the first argument.  Return
 * 0 or -EINVAL.
 */
int conf_parse_options(struct conf *, int argc, char **argv, struct errtext *);
int conf_read_environment(struct conf *, struct errtext *);
/* Format `n` in the largest unit that gives a whole number.  Return `text`. */
const char *conf_format_quantity(
    char text[FORMAT_UNITS_MAX], enum conf_type, uint64_t n);

#endif

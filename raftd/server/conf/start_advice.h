/*
 * start_advice.h - what an operator can do if the server cannot open its data
 * directory or a listener.
 */
#ifndef RAFTD_SERVER_CONF_START_ADVICE_H
#define RAFTD_SERVER_CONF_START_ADVICE_H

#include "raftd/server/conf/conf.h"

#define START_ADVICE_MAX 400

/*
 * Add the name of the setting to the error text, after its listener has failed
 * with `error`.  Return `error`.
 */
int start_name_setting(
    const struct conf *, const char *setting, int error, struct errtext *);

/* Return the advice for an error, or NULL.  `advice` is a buffer for it. */
const char *start_advise_listen(
    int error, const struct errtext *, char advice[START_ADVICE_MAX]);
const char *start_advise_dir(
    const struct conf *, int error, char advice[START_ADVICE_MAX]);

#endif

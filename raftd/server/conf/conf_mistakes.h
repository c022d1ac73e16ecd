/*
 * conf_mistakes.h - recognize common typing errors in settings.
 *
 * The checks return 0, or -EINVAL with a text that names the mistake.
 */
#ifndef RAFTD_SERVER_CONF_CONF_MISTAKES_H
#define RAFTD_SERVER_CONF_CONF_MISTAKES_H

#include "raftd/server/conf/conf.h"

/* Refuse an item of a list that contains a second address or member. */
int conf_check_comma(const char *item, struct errtext *);
/*
 * Refuse a value from a file that contains another setting.  `is_valid` is true
 * if the value would be accepted otherwise.  Such a value is refused only if
 * the mistake is obvious.
 */
int conf_check_newline(const char *value, bool is_valid, struct errtext *);
/*
 * Refuse two members with the same address in `bootstrap`, unless the data
 * directory is in use already.  The list has then lost its effect.
 */
int conf_check_members(const struct conf *, struct errtext *);
/*
 * Return "a comment" or "quotes" if the setting is a name that seems to contain
 * these by mistake, else NULL.  They stay in the name, because the ID of an
 * existing cluster can depend on them.
 */
const char *conf_find_stray_text(
    const struct conf *, const struct conf_setting *);

#endif

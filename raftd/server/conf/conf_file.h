/*
 * conf_file.h - read the settings in a file, see raftd.conf(5).
 */
#ifndef RAFTD_SERVER_CONF_CONF_FILE_H
#define RAFTD_SERVER_CONF_CONF_FILE_H

#include "raftd/server/conf/conf.h"

/*
 * Read a file.  Return 0, -EINVAL if its content is invalid, or -errno if it
 * cannot be read.
 */
int conf_read_file(struct conf *, const char *path, struct errtext *);
/*
 * Read the content of a configuration file from memory.  `path` is used only in
 * messages.
 */
int conf_parse_text(struct conf *, const char *path, const char *text,
    size_t len, struct errtext *);

#endif

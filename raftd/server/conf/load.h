/*
 * load.h - load the configuration from all sources, at startup and after
 * SIGHUP.
 */
#ifndef RAFTD_SERVER_CONF_LOAD_H
#define RAFTD_SERVER_CONF_LOAD_H

#include "raftd/server/conf/conf.h"

/*
 * Read all sources and check the configuration.  Return -1 if the server can
 * start.  Return an exit status after printing an error, or after handling
 * --help, --version or --check-config.
 */
int conf_load(struct conf *, int argc, char **argv);
/*
 * Read all sources again after SIGHUP.  Store the new values of the settings
 * that can change while the server runs.  Set restart_for to the names of all
 * other changed settings, separated by commas.  After an error, return -errno
 * and change nothing.
 */
int conf_reload(struct conf *, int argc, char **argv, char *restart_for,
    size_t size, struct errtext *);

#endif

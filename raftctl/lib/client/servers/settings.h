/*
 * settings.h - the settings of clients, from environment variables or files.
 *
 * The files are for cron jobs and services, which run without the user's
 * environment. raftkit-client(5) describes the two files: one for the system,
 * and one for the user.  The user's file takes precedence.  Until
 * settings_read() is called, only the environment variables apply.
 *
 * Threads: call settings_read() before the program starts other threads.
 */
#ifndef RAFTCTL_LIB_CLIENT_SERVERS_SETTINGS_H
#define RAFTCTL_LIB_CLIENT_SERVERS_SETTINGS_H

#include <stddef.h>

#include "raftctl/lib/base/errtext.h"

#define SETTINGS_SYSTEM "/etc/raftkit/client.conf"
/* the user's settings file, relative to XDG_CONFIG_HOME */
#define SETTINGS_USER "raftkit/client.conf"
/*
 * If this environment variable names a file, read that file instead of the
 * system file and the user's file.
 */
#define SETTINGS_VARIABLE "RAFT_CLIENT_CONFIG"

/*
 * Read the files.  Return 0 or -errno.  The error text contains the file name,
 * the line number and the cause.
 */
int settings_read(struct errtext *);
/* Discard the settings of all files. */
void settings_reset(void);

/*
 * Return the value of a variable such as RAFT_ENDPOINTS.  If the environment
 * contains the variable, use that value, even if it is empty.  Otherwise, use
 * the value from the files.  Return NULL if neither contains the variable.
 */
const char *settings_get(const char *variable);

/* Check the value of cluster-id.  Return 0 or -EINVAL. */
int settings_check_cluster_id(const char *value, struct errtext *);

/* ---- separate settings, for libraftkit --------------------------------- */

#define SETTINGS_COUNT 8

/* Settings that are independent of those above.  Zero means none. */
struct settings {
	char *value[SETTINGS_COUNT];
};

/*
 * Check and store the setting with this name, such as "tls-ca".  NULL or ""
 * removes it.  Return 0, -EINVAL or -ENOMEM.
 */
int settings_set(
    struct settings *, const char *name, const char *value, struct errtext *);
/*
 * Store the values of the files, and then those of the environment.  Return 0
 * or -errno.  After an error, some values may have been stored.
 */
int settings_load(struct settings *, struct errtext *);
/* Initialize `to` as a copy.  Return 0, or -ENOMEM and leave `to` empty. */
int settings_copy(struct settings *to, const struct settings *from);
void settings_release(struct settings *);
/* Return the setting that belongs to a variable such as RAFT_GROUP, or NULL. */
const char *settings_value(const struct settings *, const char *variable);

#endif

/*
 * conf_check.h - check the configuration for --check-config, with the
 * permissions that the server will have.
 */
#ifndef RAFTD_SERVER_CONF_CONF_CHECK_H
#define RAFTD_SERVER_CONF_CONF_CHECK_H

#include "raftd/server/conf/conf.h"

/*
 * Directory with the configuration files of the systemd service, see
 * raftd@.service.
 */
#define CONF_CHECK_DIR "/etc/raftkit"
/* User that runs the systemd service. */
#define CONF_CHECK_USER "raftkit"

/* Return true if `file` is in CONF_CHECK_DIR. */
bool conf_check_is_service(const char *file);
/*
 * If this process runs as root and `file` is in CONF_CHECK_DIR, switch
 * permanently to CONF_CHECK_USER.  The check then also reports files that the
 * service cannot read.  Return 0, or -errno with the reason.
 */
int conf_check_switch_user(const char *file, struct errtext *);
/* If the error text reports a denied permission, add the name of our user. */
void conf_check_name_user(struct errtext *);
/*
 * Print how long each certificate is valid, and the warnings of setup_hints.h
 * and about access rules.  Ignore unreadable files.  Return false if the server
 * needs a certificate that is certainly refused.
 */
bool conf_check_print(const struct conf *, FILE *);

#endif

/*
 * conf_print.h - print the effective settings, for --print-config.
 */
#ifndef RAFTD_SERVER_CONF_CONF_PRINT_H
#define RAFTD_SERVER_CONF_CONF_PRINT_H

#include <stdio.h>

#include "raftd/server/conf/conf.h"

/* Print the settings in the format of raftd.conf(5), grouped by source. */
void conf_print(const struct conf *, FILE *);

#endif

/*
 * conf_usage.h - the text of raftd --help.
 */
#ifndef RAFTD_SERVER_CONF_CONF_USAGE_H
#define RAFTD_SERVER_CONF_CONF_USAGE_H

#include <stdio.h>

void conf_usage(FILE *);

#endif

/*
 * auth_log.h - report failed logins and refused requests to raftd's log.
 */
#ifndef RAFTD_GATEWAY_AUTH_AUTH_LOG_H
#define RAFTD_GATEWAY_AUTH_AUTH_LOG_H

#include "raftctl/lib/wire/mp.h"

/*
 * Lines per second; further refusals are not logged.  raftd's own limit is
 * higher, so etcd clients cannot displace the refusals of other clients.
 */
#define AUTH_LOG_MAX 20

struct exchange;

/* Log a refusal.  `user` is empty if the user is unknown. */
void auth_log_refusal(struct exchange *, struct mp_span user, const char *why);

#endif

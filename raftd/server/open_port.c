/*
 * open_port.c - warn if a client port bypasses the passwords of etcd clients.
 */
#include "raftd/server/open_port.h"

#include <stdio.h>

#include "raftd/server/os/log.h"
#include "raftd/server/server.h"

void
open_port_check(struct server *s)
{
	struct open_port *p = &s->open_port;
	const bool has_auth = root_users_get(&s->policy.roots).len > 0;
	const struct access *rules;
	char quoted[sizeof(p->warning) + 32];

	if (p->address[0] == '\0' || s->client_tls != NULL ||
	    (p->has_auth == has_auth && p->rules_version == s->rules.version))
		return;
	p->has_auth = has_auth;
	p->rules_version = s->rules.version;
	rules = rule_set_get(&s->rules);
	if (!has_auth || (rules != NULL && !access_admits_everybody(rules))) {
		host_set_warning(s->host, NULL);
		return;
	}
	(void)snprintf(p->warning, sizeof(p->warning),
	    "etcd authentication is enabled, but the client port %s admits "
	    "everybody without a password; %s, set 'client-tls-ca', or use "
	    "only Unix sockets in 'client'",
	    p->address,
	    rules == NULL
		? "remove the setting 'auth-exempt'"
		: "remove the access rules for '*' that apply to group 1");
	host_set_warning(s->host, p->warning);
	log_event(HOST_WARN, "event=auth.open_port cause=%s",
	    log_quote(quoted, sizeof(quoted), p->warning));
}

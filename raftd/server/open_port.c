/*
 * open_port.c - warn if a client port bypasses the passwords of etcd clients.
 */
#include "raftd/server/open_port.h"

#include <stdio.h>

#include "raftctl/lib/wire/registry.h"
#include "raftd/server/clients/access.h"
#include "raftd/server/os/log.h"
#include "raftd/server/server.h"

/* minimum time between two checks, each of which copies the table of users */
#define CHECK_NS UINT64_C(200000000)

static bool
is_auth_enabled(const struct host *h)
{
	struct mp_buf params, reply;
	bool is_enabled = false;
	struct mp_span value;
	struct mp_cur c;
	struct mp_map m;

	mp_buf_init(&params);
	mp_buf_init(&reply);
	mp_put_array(&params, 1);
	mp_put_str(&params, REGISTRY_AUTH);
	if (!params.failed &&
	    host_query(h, "get", mp_span(params.data, params.len), &reply) ==
		WIRE_OK &&
	    !reply.failed) {
		c = mp_cur(reply.data, reply.len);
		is_enabled = mp_read_mapping(&c, &m) == 0 &&
			     mp_get_bytes(&m, "value", &value, SIZE_MAX) == 0 &&
			     registry_enables_auth(value);
	}
	mp_buf_release(&params);
	mp_buf_release(&reply);
	return is_enabled;
}

/* Set the warning.  Log it if it is new, or if the rules are new. */
static void
check_port(struct server *s, bool is_reloaded)
{
	struct open_port *p = &s->open_port;
	const struct access *rules = rule_set_get(&s->rules);
	char quoted[sizeof(p->warning) + 32];

	if ((rules != NULL && !access_admits_everybody(rules)) ||
	    !is_auth_enabled(s->host)) {
		p->warning[0] = '\0';
		host_set_warning(s->host, NULL);
		return;
	}
	if (p->warning[0] != '\0' && !is_reloaded)
		return;
	(void)snprintf(p->warning, sizeof(p->warning),
	    "etcd authentication is enabled, but the client port %s admits "
	    "everybody without a password; %s, set 'client-tls-ca', or use "
	    "only "
	    "Unix sockets in 'client'",
	    p->address,
	    rules == NULL
		? "set 'access' (see raftd.access(5))"
		: "remove the access rules for '*' that apply to group 1");
	host_set_warning(s->host, p->warning);
	log_event(HOST_WARN, "event=auth.open_port cause=%s",
	    log_quote(quoted, sizeof(quoted), p->warning));
}

uint64_t
open_port_tick(struct server *s, uint64_t now_ns)
{
	struct open_port *p = &s->open_port;
	const bool is_reloaded = p->access_version != s->rules.version;

	if (p->address[0] == '\0' || s->client_tls != NULL ||
	    s->group_process != NULL ||
	    (p->rev == host_rev(s->host) && !is_reloaded))
		return UINT64_MAX;
	if (!is_reloaded && now_ns < p->checked_ns + CHECK_NS)
		return p->checked_ns + CHECK_NS;
	p->rev = host_rev(s->host);
	p->access_version = s->rules.version;
	p->checked_ns = now_ns;
	check_port(s, is_reloaded);
	return UINT64_MAX;
}

/*
 * spread_policy.c - pass the blocked clients and the access rules to all
 * processes of this server.
 */
#include "raftd/server/spread_policy.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "raftctl/lib/base/clock.h"
#include "raftd/server/children/group_process.h"
#include "raftd/server/children/start_gateways.h"
#include "raftd/server/children/start_groups.h"
#include "raftd/server/clients/service.h"
#include "raftd/server/os/log.h"
#include "raftd/server/reload.h"
#include "raftd/server/server.h"

#define RETRY_NS UINT64_C(100000000) /* until all processes have confirmed */

/* Close the other ports if there are names, see access_new_roots(). */
static void
adopt_roots(struct server *s, struct mp_span names)
{
	const char *exempt = s->conf->auth_exempt;
	const bool is_needed = names.len > 0 && strcmp(exempt, "*") != 0;

	if (is_needed && s->rules.roots == NULL && s->rules.file == NULL &&
	    s->group_process == NULL)
		log_event(HOST_INFO,
		    "event=auth.root_only text=\"etcd's authentication is "
		    "enabled, so native and Kafka clients need access rules or "
		    "the role 'root', see raftkit-etcd-auth(7)\"");
	rule_set_replace_roots(&s->rules,
	    is_needed ? access_new_roots(names, exempt, geteuid()) : NULL,
	    is_needed);
}

/* Enforce the rule set in this process.  `et` may have a parse error. */
static void
enforce_rules(struct server *s, struct mp_span roots, const struct errtext *et)
{
	char quoted[2 * sizeof(et->text)];

	if (et->text[0] != '\0')
		log_event(HOST_ERROR,
		    "event=access.invalid cause=%s "
		    "advice=\"replace the stored rules with 'raftctl access "
		    "set', as root on a Unix socket\"",
		    log_quote(quoted, sizeof(quoted), et->text));
	adopt_roots(s, roots);
	service_set_rules(s->service, &s->rules);
}

/* ---- the process of a group ---------------------------------------------- */

static void
follow_message(struct server *s)
{
	const struct fdpass_message *m = &s->group_process->policy;
	struct errtext et = {""};
	struct mp_span roots;
	struct blocks blocks;
	const uint64_t serial = policy_follow(
	    mp_span(m->data, m->len), &s->rules, &blocks, &roots, &et);

	enforce_rules(s, roots, &et);
	service_set_blocks(s->service, &blocks);
	host_set_enforced_rules(s->host, s->rules.stored_version);
	if (serial != 0)
		(void)fdpass_send(s->group_process->channel, FDPASS_ENFORCED,
		    -1, &serial, sizeof(serial));
}

void
spread_policy_receive(struct server *s, struct fdpass_message *m)
{
	free(s->group_process->policy.data);
	s->group_process->policy = *m;
	follow_message(s);
}

/* ---- the first process --------------------------------------------------- */

/* Log the clients of one list that the other lacks. */
static void
log_difference(
    const struct blocks *list, const struct blocks *other, bool is_new)
{
	char quoted[6 * BLOCK_CLIENT_MAX];

	for (unsigned i = 0; i < list->count; i++)
		if (blocks_find(other, list->row[i].client, "") == NULL)
			log_event(HOST_INFO, "event=%s client=%s",
			    is_new ? "block.start" : "block.end",
			    log_quote(
				quoted, sizeof(quoted), list->row[i].client));
}

static void
take_blocks(struct server *s)
{
	const struct policy *p = &s->policy;

	log_difference(&p->former_blocks, &p->blocks, false);
	log_difference(&p->blocks, &p->former_blocks, true);
	service_set_blocks(s->service, &p->blocks);
}

static void
take_rules(struct server *s, const struct errtext *et)
{
	const uint64_t version = s->policy.rules_version;
	struct gateway_options opt;

	enforce_rules(s,
	    version == 0 ? root_users_get(&s->policy.roots) : mp_span(NULL, 0),
	    et);
	if (version != 0 && s->rules.stored_version != RULES_UNKNOWN)
		log_event(HOST_INFO, "event=access.rules version=%llu",
		    (unsigned long long)version);
	for (unsigned i = 0; i < GATEWAYS; i++) {
		if (s->gateway[i] == NULL)
			continue;
		reload_get_gateway_options(s, i, &opt);
		gateway_process_store_settings(s->gateway[i], &opt);
	}
}

static enum policy_state
send_policy(struct server *s, uint64_t now_ns)
{
	enum policy_state all = groups_send_policy(s->groups, now_ns), one;

	for (unsigned i = 0; i < GATEWAYS; i++) {
		if (s->gateway[i] == NULL)
			continue;
		one = gateway_process_send_policy(
		    s->gateway[i], &s->policy.packet, now_ns);
		all = MIN(all, one);
	}
	return all;
}

uint64_t
spread_policy_tick(struct server *s, uint64_t now_ns)
{
	struct errtext et;
	enum policy_state state;
	unsigned changes;

	et.text[0] = '\0';
	changes = policy_take(&s->policy, s->host, &s->rules, &et);
	if (changes & POLICY_NEW_RULES)
		take_rules(s, &et);
	if (changes & POLICY_NEW_BLOCKS)
		take_blocks(s);
	policy_pack(&s->policy, s->host, &s->rules);
	state = send_policy(s, now_ns);
	if (state >= POLICY_SENT)
		service_confirm_blocks(s->service, host_rev(s->host));
	policy_report(&s->policy, s->host, &s->rules, state);
	/* Another turn frees the connections that were closed. */
	return changes != 0		  ? now_ns
	       : state == POLICY_ENFORCED ? UINT64_MAX
					  : now_ns + RETRY_NS;
}

void
spread_policy_start(struct server *s)
{
	host_set_access_file(s->host, s->access_digest);
	if (s->group_process != NULL)
		follow_message(s);
	else
		(void)spread_policy_tick(s, boot_ns());
}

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

/*
 * The start of FDPASS_POLICY.  The text of the rules follows, or for
 * version 0 the names of struct root_users.
 */
struct policy_head {
	uint64_t serial, rules_version;
	struct blocks blocks;
};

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

/* Enforce these stored rules in this process.  See also struct policy_head. */
static void
adopt_rules(struct server *s, uint64_t version, struct mp_span text)
{
	struct errtext et = {""};
	char quoted[2 * sizeof(et.text)];

	if (rule_set_adopt(&s->rules, version, text, &et) < 0)
		log_event(HOST_ERROR, "event=access.invalid cause=%s",
		    log_quote(quoted, sizeof(quoted), et.text));
	adopt_roots(s, version == 0 ? text : mp_span(NULL, 0));
	service_set_rules(s->service, &s->rules);
}

/* ---- the process of a group ---------------------------------------------- */

static void
follow_message(struct server *s)
{
	const struct fdpass_message *m = &s->group_process->policy;
	struct policy_head head = {.rules_version = RULES_UNKNOWN};
	struct mp_span text = {NULL, 0};

	if (m->len >= sizeof(head)) {
		memcpy(&head, m->data, sizeof(head));
		text = mp_span(m->data + sizeof(head), m->len - sizeof(head));
	}
	adopt_rules(s, head.rules_version, text);
	service_set_blocks(s->service, &head.blocks);
	host_set_enforced_rules(s->host, s->rules.stored_version);
	if (head.serial != 0)
		(void)fdpass_send(s->group_process->channel, FDPASS_ENFORCED,
		    -1, &head.serial, sizeof(head.serial));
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
	struct spread_policy *p = &s->policy;
	struct mp_span value;
	struct blocks list;

	p->blocks_rev = host_blocks(s->host, &value);
	(void)blocks_read(value, &list);
	log_difference(&p->blocks, &list, false);
	log_difference(&list, &p->blocks, true);
	p->blocks = list;
	service_set_blocks(s->service, &list);
}

static struct mp_span
get_text(const struct server *s, uint64_t version)
{
	return version == 0 ? root_users_get(&s->policy.roots)
			    : host_stored_rules_text(s->host);
}

static void
take_rules(struct server *s, uint64_t version)
{
	struct gateway_options opt;

	s->policy.rules_version = version;
	adopt_rules(s, version, get_text(s, version));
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

static void
pack_policy(struct server *s)
{
	struct spread_policy *p = &s->policy;
	const struct policy_head head = {
	    p->message.serial + 1, s->rules.stored_version, p->blocks};
	const struct mp_span text = get_text(s, head.rules_version);
	struct mp_buf *b = &p->message.bytes;

	p->message.serial = p->packet.serial = head.serial;
	mp_buf_reset(b);
	mp_put_raw(b, &head, sizeof(head));
	mp_put_raw(b, text.p, text.len);
	b = &p->packet.bytes;
	mp_buf_reset(b);
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "policy", head.serial);
	mp_put_kv_u64(b, "access", s->rules.version);
	mp_put_str(b, "blocks");
	blocks_put(b, &p->blocks);
}

/* Follow the store of group 1.  Return true if the policy has changed. */
static bool
take_policy(struct server *s, uint64_t rules_version)
{
	struct spread_policy *p = &s->policy;
	const bool has_new_roots = root_users_update(&p->roots, s->host);
	const bool has_new_blocks = host_blocks(s->host, NULL) != p->blocks_rev;
	const bool has_new_rules = rules_version != p->rules_version ||
				   (has_new_roots && rules_version == 0);

	if (has_new_rules)
		take_rules(s, rules_version);
	if (has_new_blocks)
		take_blocks(s);
	if (has_new_rules || has_new_blocks || p->message.serial == 0 ||
	    p->message.bytes.failed || p->packet.bytes.failed)
		pack_policy(s);
	return has_new_rules || has_new_blocks;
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
	const struct stored_rules rules = host_stored_rules(s->host);
	const bool has_changed = take_policy(s, rules.version);
	const enum policy_state state = send_policy(s, now_ns);

	if (state >= POLICY_SENT)
		service_confirm_blocks(s->service, host_rev(s->host));
	if ((state == POLICY_ENFORCED && rules.is_durable) ||
	    s->rules.stored_version == RULES_UNKNOWN)
		host_set_enforced_rules(s->host, s->rules.stored_version);
	/* Another turn frees the connections that were closed. */
	return has_changed		  ? now_ns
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

void
spread_policy_release(struct spread_policy *p)
{
	mp_buf_release(&p->roots.names);
	mp_buf_release(&p->message.bytes);
	mp_buf_release(&p->packet.bytes);
}

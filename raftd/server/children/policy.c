/*
 * policy.c - take the blocks and the stored access rules from group 1, and pack
 * and unpack them.
 */
#include "raftd/server/children/policy.h"

#include <string.h>

#include "raftd/server/rules/rule_set.h"

/* The start of FDPASS_POLICY.  The result of get_text() follows. */
struct policy_head {
	uint64_t serial, rules_version;
	struct blocks blocks;
};

/* Return the text of the rules, or for version 0 the names of the roots. */
static struct mp_span
get_text(const struct policy *p, const struct host *h, uint64_t version)
{
	return version == 0 ? root_users_get(&p->roots)
			    : host_stored_rules_text(h);
}

static void
pack_messages(
    struct policy *p, const struct host *h, const struct rule_set *rules)
{
	const struct policy_head head = {
	    p->message.serial + 1, rules->stored_version, p->blocks};
	const struct mp_span text = get_text(p, h, head.rules_version);
	struct mp_buf *b = &p->message.bytes;

	p->message.serial = p->packet.serial = head.serial;
	mp_buf_reset(b);
	mp_put_raw(b, &head, sizeof(head));
	mp_put_raw(b, text.p, text.len);
	b = &p->packet.bytes;
	mp_buf_reset(b);
	mp_put_map(b, 3);
	mp_put_kv_u64(b, "policy", head.serial);
	mp_put_kv_u64(b, "access", rules->version);
	mp_put_str(b, "blocks");
	blocks_put(b, &p->blocks);
}

unsigned
policy_take(struct policy *p, struct host *h, struct rule_set *rules,
    struct errtext *et)
{
	const struct stored_rules stored = host_stored_rules(h);
	const bool has_new_roots = root_users_update(&p->roots, h);
	unsigned changes = 0;
	struct mp_span value;

	p->is_durable = stored.is_durable;
	if (stored.version != p->rules_version ||
	    (has_new_roots && stored.version == 0)) {
		p->rules_version = stored.version;
		(void)rule_set_adopt(
		    rules, stored.version, host_stored_rules_text(h), et);
		changes |= POLICY_NEW_RULES;
	}
	if (host_blocks(h, NULL) != p->blocks_rev) {
		p->former_blocks = p->blocks;
		p->blocks_rev = host_blocks(h, &value);
		(void)blocks_read(value, &p->blocks);
		changes |= POLICY_NEW_BLOCKS;
	}
	p->is_packed &= changes == 0;
	return changes;
}

void
policy_pack(
    struct policy *p, const struct host *h, const struct rule_set *rules)
{
	if (p->is_packed)
		return;
	pack_messages(p, h, rules);
	p->is_packed = !p->message.bytes.failed && !p->packet.bytes.failed;
}

void
policy_report(const struct policy *p, struct host *h,
    const struct rule_set *rules, enum policy_state state)
{
	if ((state == POLICY_ENFORCED && p->is_durable) ||
	    rules->stored_version == RULES_UNKNOWN)
		host_set_enforced_rules(h, rules->stored_version);
}

void
policy_release(struct policy *p)
{
	mp_buf_release(&p->roots.names);
	mp_buf_release(&p->message.bytes);
	mp_buf_release(&p->packet.bytes);
}

uint64_t
policy_follow(struct mp_span message, struct rule_set *rules,
    struct blocks *blocks, struct mp_span *roots, struct errtext *et)
{
	struct policy_head head = {.rules_version = RULES_UNKNOWN};
	struct mp_span text = {NULL, 0};

	if (message.len >= sizeof(head)) {
		memcpy(&head, message.p, sizeof(head));
		text = mp_span(
		    message.p + sizeof(head), message.len - sizeof(head));
	}
	(void)rule_set_adopt(rules, head.rules_version, text, et);
	*blocks = head.blocks;
	*roots = head.rules_version == 0 ? text : mp_span(NULL, 0);
	return head.serial;
}

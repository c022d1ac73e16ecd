/*
 * stored_rules.c - the access rules in this server's replica of group 1.
 */
#include "raftd/host/stored_rules.h"

#include "raftd/host/base/base.h"
#include "raftd/host/dispatch/dispatch.h"

static uint64_t
get_rev(const struct host *h, struct mp_span *text)
{
	return h->ops->keys != NULL ? h->ops->keys->access(h->fsm, text) : 0;
}

/* Return true if an entry that is not applied yet may store rules. */
static bool
has_pending_change(const struct host *h)
{
	for (uint64_t i = h->applied + 1; i <= h->recent.last; i++) {
		const struct recent_slot *s = recent_at(&h->recent, i);
		struct record r;

		if (s == NULL ||
		    record_read(s->blob->data + s->offset, s->size, &r) == 0 ||
		    apply_sets_rules(&r))
			return true;
	}
	return false;
}

void
stored_rules_open(struct host *h)
{
	const uint64_t rev = get_rev(h, NULL);
	const bool is_empty = h->applied <= 1 && h->state.applied_at_boot == 0;

	/* The server may have enforced the first rules before a crash. */
	h->report.rules = (struct rules_state){.rev = rev,
	    .enforced = RULES_UNKNOWN,
	    .file = "",
	    .may_lack = (is_empty && host_needs_others(h)) || h->log.damaged ||
			h->log.keeps_log ||
			(rev == 0 && has_pending_change(h))};
}

static bool
is_known(struct host *h)
{
	return (!h->report.rules.may_lack && host_is_trusted(h)) ||
	       host_current_rev(h) != UINT64_MAX;
}

struct stored_rules
host_stored_rules(struct host *h)
{
	struct rules_state *r = &h->report.rules;
	const uint64_t rev = get_rev(h, NULL);

	if (rev != r->rev) {
		r->rev = rev;
		r->index = h->applied;
		r->seq = UINT64_MAX;
	}
	if (r->seq == UINT64_MAX && h->log.commit_logged >= r->index)
		r->seq = h->log.job_seq + (h->log.next_write != NULL);
	return (struct stored_rules){
	    is_known(h) ? rev : RULES_UNKNOWN, h->log.stored_seq >= r->seq};
}

struct mp_span
host_stored_rules_text(const struct host *h)
{
	struct mp_span text = mp_span("", 0);

	(void)get_rev(h, &text);
	return text;
}

bool
host_expects_leader(const struct host *h)
{
	return h->now.mono_ns - h->requests.leader_seen_ns <=
	       2 * h->opt.election_ns;
}

void
host_set_enforced_rules(struct host *h, uint64_t version)
{
	h->report.rules.enforced = version;
}

void
host_set_access_file(struct host *h, const char *digest)
{
	h->report.rules.file = digest;
}

void
host_set_reload_refused(struct host *h, bool is_refused)
{
	h->report.rules.is_reload_refused = is_refused;
}

uint64_t
host_users_rev(const struct host *h)
{
	return h->ops->guards != NULL ? h->ops->guards->auth_rev(h->fsm) : 0;
}

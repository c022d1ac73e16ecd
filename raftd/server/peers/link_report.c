/*
 * link_report.c - remember, log and report why connections between servers
 * fail.
 */
#include "raftd/server/peers/link_report.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/time_units.h"

/*
 * A refused server retries four times per election timeout.  Report a refusal
 * for one election timeout, and at least for this time.
 */
#define REFUSAL_KEEP_NS 5000000000ull
#define ADVICE_FIELD_MAX 512

/* Copy a text from the network, and replace bytes that are not printable. */
static void
copy_printable(char *to, size_t size, const char *from)
{
	size_t n = 0;

	for (; from[n] != '\0' && n + 1 < size; n++)
		to[n] = from[n] >= ' ' && from[n] < 0x7f ? from[n] : '?';
	to[n] = '\0';
}

/* Append a text, or nil if it is NULL or empty. */
static void
put_text(struct mp_buf *b, const char *key, const char *text)
{
	if (text != NULL && text[0] != '\0')
		mp_put_kv_str(b, key, text);
	else
		mp_put_kv_nil(b, key);
}

/* Format the log field with the advice, or "" if `advice` is NULL. */
static const char *
format_advice(char field[ADVICE_FIELD_MAX], const char *advice)
{
	field[0] = '\0';
	if (advice != NULL)
		(void)snprintf(
		    field, ADVICE_FIELD_MAX, " advice=\"%s\"", advice);
	return field;
}

static unsigned
get_group_facts(uint32_t group)
{
	return group != HOST_GROUP_DEFAULT ? LINK_OTHER_GROUP : 0;
}

/* ---- connections from this server -------------------------------------- */

void
link_report_init(struct link_report *r, uint32_t group, uint64_t id)
{
	memset(r, 0, sizeof(*r));
	r->id = id;
	r->group = group;
	r->changed_ns = boot_ns();
}

void
link_report_up(struct link_report *r, const struct net_addr *addr)
{
	bool has_inbound = r->has_inbound;

	/* Forget the old causes, so that the next outage is logged at once. */
	link_report_init(r, r->group, r->id);
	r->is_up = true;
	r->has_inbound = has_inbound;
	log_event(HOST_INFO, "event=link.up peer=%llu address=%s",
	    (unsigned long long)r->id, addr->text);
}

void
link_report_inbound(struct link_report *r, bool has_inbound)
{
	if (r->has_inbound != has_inbound)
		r->changed_ns = boot_ns();
	r->has_inbound = r->is_heard = has_inbound;
}

static const char *
get_advice(const struct link_report *r, const struct link_failure *f)
{
	return link_advice(f->cause,
	    get_group_facts(r->group) | (r->is_heard ? LINK_PEER_RUNS : 0) |
		(f->is_loopback ? LINK_NAME_LOOPBACK : 0));
}

void
link_report_failure(struct link_report *r, bool is_second,
    const struct net_addr *addr, const struct net_sock *resolved,
    enum wire_reason reason, const char *cause)
{
	struct link_failure *f = &r->failure[is_second];
	char quoted[LINK_CAUSE_MAX + 32], advice[ADVICE_FIELD_MAX];

	memcpy(f->address, addr->text, sizeof(f->address));
	copy_printable(f->cause, sizeof(f->cause), cause);
	f->reason = reason;
	net_sock_ip(resolved, f->ip);
	f->is_loopback =
	    net_sock_is_loopback(resolved) && !net_addr_is_local(addr);
	(void)log_quote(quoted, sizeof(quoted), f->cause);
	if (r->is_up) {
		r->is_up = r->is_heard = false;
		r->changed_ns = boot_ns();
		log_event(HOST_INFO,
		    "event=link.down peer=%llu address=%s cause=%s",
		    (unsigned long long)r->id, f->address, quoted);
		return;
	}
	log_once_per_minute(&r->logged, HOST_INFO,
	    "event=link.failed peer=%llu address=%s cause=%s%s%s%s",
	    (unsigned long long)r->id, f->address, quoted,
	    f->ip[0] != '\0' ? " ip=" : "", f->ip,
	    format_advice(advice, get_advice(r, f)));
}

void
link_report_put(const struct link_report *r, bool is_second,
    const struct net_addr *addr, struct mp_buf *b)
{
	const struct link_failure *f = &r->failure[is_second];
	bool has_failed = !r->is_up && strcmp(f->address, addr->text) == 0;
	const char *detail = has_failed ? wire_reason_detail(f->reason) : NULL;

	mp_put_map(b, 8u + (detail != NULL));
	mp_put_kv_u64(b, "id", r->id);
	mp_put_kv_str(b, "address", addr->text);
	put_text(b, "ip", has_failed ? f->ip : NULL);
	mp_put_kv_bool(b, "outgoing", r->is_up);
	mp_put_kv_bool(b, "incoming", r->has_inbound);
	mp_put_kv_u64(b, "for_ms", (boot_ns() - r->changed_ns) / MS_NS);
	put_text(b, "error",
	    r->is_up	 ? NULL
	    : has_failed ? f->cause
			 : "not connected yet");
	put_text(b, "advice", has_failed ? get_advice(r, f) : NULL);
	if (detail != NULL)
		mp_put_kv_str(b, "detail", detail);
}

/* ---- connections to this server ---------------------------------------- */

void
refusals_init(struct refusals *rs, uint32_t group, uint64_t election_ns)
{
	memset(rs, 0, sizeof(*rs));
	rs->group = group;
	rs->keep_ns =
	    election_ns > REFUSAL_KEEP_NS ? election_ns : REFUSAL_KEEP_NS;
}

/* Set the fields that identify the origin of a connection. */
static void
set_origin(struct refusal *r, const char *from, const struct host_hello *hello)
{
	r->id = hello != NULL ? hello->id : 0;
	copy_printable(r->address, sizeof(r->address),
	    hello != NULL ? hello->address : "");
	copy_printable(r->from, sizeof(r->from), from);
}

static bool
is_same_origin(const struct refusal *a, const struct refusal *b)
{
	return a->id == b->id && strcmp(a->address, b->address) == 0 &&
	       strcmp(a->from, b->from) == 0;
}

/* Return the entry for the origin of `new`, or else the oldest entry. */
static struct refusal *
find_entry(struct refusals *rs, const struct refusal *new)
{
	struct refusal *oldest = &rs->refusal[0];

	for (unsigned i = 0; i < REFUSALS_MAX; i++) {
		if (is_same_origin(&rs->refusal[i], new))
			return &rs->refusal[i];
		if (rs->refusal[i].until_ns < oldest->until_ns)
			oldest = &rs->refusal[i];
	}
	return oldest;
}

void
refusals_add(struct refusals *rs, const char *from,
    const struct host_hello *hello, const char *cause, bool is_expected)
{
	char quoted[LINK_CAUSE_MAX + 32], origin[USERS_NAME_MAX + 8];
	char advice[ADVICE_FIELD_MAX];
	uint64_t t = boot_ns();
	struct refusal new = {.first_ns = t, .until_ns = t + rs->keep_ns};
	struct refusal *old;

	set_origin(&new, from, hello);
	copy_printable(new.cause, sizeof(new.cause), cause);
	log_once_per_minute(&rs->logged, HOST_WARN,
	    "event=link.refused peer=%llu from=%s cause=%s%s%s",
	    (unsigned long long)new.id,
	    log_quote(origin, sizeof(origin), new.from),
	    log_quote(quoted, sizeof(quoted), new.cause),
	    format_advice(
		advice, link_advice(new.cause, get_group_facts(rs->group))),
	    new.id == 0 ? " text=\"peer 0 means that the other side has not "
			  "sent its server ID\""
			: "");
	if (is_expected)
		return;
	old = find_entry(rs, &new);
	if (is_same_origin(old, &new) && t < old->until_ns)
		new.first_ns = old->first_ns;
	*old = new;
}

void
refusals_clear(
    struct refusals *rs, const char *from, const struct host_hello *hello)
{
	struct refusal named, unnamed;

	set_origin(&named, from, hello);
	set_origin(&unnamed, from, NULL);
	for (unsigned i = 0; i < REFUSALS_MAX; i++)
		if (is_same_origin(&rs->refusal[i], &named) ||
		    is_same_origin(&rs->refusal[i], &unnamed))
			rs->refusal[i].until_ns = 0;
}

void
refusals_put(const struct refusals *rs, struct mp_buf *b)
{
	uint64_t t = boot_ns();
	uint32_t count = 0;

	for (unsigned i = 0; i < REFUSALS_MAX; i++)
		count += t < rs->refusal[i].until_ns;
	mp_put_array(b, count);
	for (unsigned i = 0; i < REFUSALS_MAX; i++) {
		const struct refusal *r = &rs->refusal[i];

		if (t >= r->until_ns)
			continue;
		mp_put_map(b, 6);
		if (r->id != 0 && r->id <= INT64_MAX)
			mp_put_kv_u64(b, "id", r->id);
		else
			mp_put_kv_nil(b, "id");
		put_text(b, "address", r->address);
		put_text(b, "from", r->from);
		mp_put_kv_u64(b, "for_ms",
		    (r->until_ns - rs->keep_ns - r->first_ns) / MS_NS);
		mp_put_kv_str(b, "error", r->cause);
		put_text(b, "advice",
		    link_advice(r->cause, get_group_facts(rs->group)));
	}
}

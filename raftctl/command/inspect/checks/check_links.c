/*
 * check_links.c - report the connections between servers that fail, for
 * `doctor`, `health` and `status`.
 */
#include "raftctl/command/inspect/checks/check_links.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/json_member.h"
#include "raftctl/lib/base/text/jsontext.h"

/*
 * While a server serves requests, ignore failures that are shorter than this.
 * Connections also fail for a moment when a member restarts.
 */
#define LASTING_MS 3000

/* The server whose status is being checked. */
struct view {
	struct findings *findings;
	json_t *status, *members;
	long long id; /* of the server */
	char what[32];
	bool is_ready;
	bool is_cut_off;  /* a connection from or to a member is missing */
	bool has_foreign; /* a member belongs to another cluster */
};

static const char *
advice_separator(json_t *record)
{
	return json_member_text(record, "advice")[0] != '\0' ? "; " : "";
}

static bool
is_member(const struct view *v, long long id)
{
	json_t *m;
	size_t i;

	json_array_foreach(v->members, i, m)
	{
		if (jsontext_integer(m, "id") == id)
			return true;
	}
	return false;
}

/* Return the reason for a failed link. */
static enum wire_reason
get_reason(json_t *link)
{
	const char *id = json_member_text(link, "detail");

	return wire_reason_by_id(mp_span(id, strlen(id)));
}

static void
check_link(struct view *v, json_t *link)
{
	long long id = jsontext_integer(link, "id");
	const char *address = json_member_text(link, "address");
	const char *ip = json_member_text(link, "ip"),
		   *error = json_member_text(link, "error");
	char what[32];

	if (!is_member(v, id) ||
	    (v->is_ready && jsontext_integer(link, "for_ms") < LASTING_MS))
		return;
	(void)snprintf(what, sizeof(what), "member %lld", id);
	if (!json_is_true(json_object_get(link, "outgoing"))) {
		v->is_cut_off = true;
		v->has_foreign |= get_reason(link) == WIRE_REASON_FOREIGN;
		add_finding(v->findings, what, false,
		    "server %lld cannot connect to %s%s%s%s: %s%s%s", v->id,
		    address, ip[0] != '\0' ? " (" : "", ip,
		    ip[0] != '\0' ? ")" : "", error, advice_separator(link),
		    json_member_text(link, "advice"));
	} else if (!json_is_true(json_object_get(link, "incoming"))) {
		v->is_cut_off = true;
		add_finding(v->findings, what, false,
		    "server %lld connects to %s, but the member does not "
		    "connect back to %s; check that no firewall blocks this "
		    "address, and run 'raftctl doctor' on the member's machine",
		    v->id, address, json_member_text(v->status, "address"));
	} else if (!v->is_ready)
		add_finding(v->findings, what, true,
		    "server %lld is connected to %s", v->id, address);
}

/*
 * Report a refused connection.  Any program can connect to the port, so a
 * refusal alone is not a problem.  It is one if a connection is missing, or if
 * the other side is a server that keeps trying.
 */
static void
check_refusal(const struct view *v, json_t *r)
{
	bool is_server = json_is_integer(json_object_get(r, "id"));
	bool is_lasting = jsontext_integer(r, "for_ms") >= LASTING_MS;
	const char *from =
	    is_server ? " when that server connects from " : " from ";
	char who[200] = "a connection";

	if (is_server)
		(void)snprintf(who, sizeof(who), "%s %lld (%s)",
		    status_member_noun(v->status),
		    (long long)jsontext_integer(r, "id"),
		    json_member_text(r, "address"));
	add_finding(v->findings, v->what,
	    v->is_ready && !v->is_cut_off && !(is_server && is_lasting),
	    "%s %s%s%s: %s%s%s",
	    is_server ? "it refuses" : "the handshake fails for", who,
	    json_member_text(r, "from")[0] != '\0' ? from : "",
	    json_member_text(r, "from"), json_member_text(r, "error"),
	    advice_separator(r), json_member_text(r, "advice"));
}

/* Print the members, so that the user can compare the lists of the servers. */
static void
add_member_list(const struct view *v)
{
	char list[FINDING_LEN_MAX / 2] = "";
	size_t i, len;
	json_t *m;

	json_array_foreach(v->members, i, m)
	{
		len = strlen(list);
		(void)snprintf(list + len, sizeof(list) - len, "%s%lld=%s",
		    i > 0 ? "," : "", (long long)jsontext_integer(m, "id"),
		    json_member_text(m, "address"));
	}
	add_finding(v->findings, "cluster", false,
	    "server %lld has the members %s; compare this list with the other "
	    "servers",
	    v->id, list);
}

void
check_links(struct findings *f, json_t *status)
{
	struct view v = {.findings = f,
	    .status = status,
	    .members =
		json_object_get(json_object_get(status, "config"), "members"),
	    .id = status_server(status),
	    .is_ready = json_is_true(json_object_get(status, "ready"))};
	json_t *item;
	size_t i;

	(void)snprintf(v.what, sizeof(v.what), "server %lld", v.id);
	json_array_foreach(json_object_get(status, "links"), i, item)
	    check_link(&v, item);
	json_array_foreach(json_object_get(status, "refused"), i, item)
	    check_refusal(&v, item);
	if (v.has_foreign)
		add_member_list(&v);
	if (v.is_ready && !v.is_cut_off)
		return;
	json_array_foreach(json_object_get(status, "hints"), i, item)
	{
		if (json_is_string(item))
			add_finding(
			    f, v.what, false, "%s", json_string_value(item));
	}
}

/* ---- slow links -------------------------------------------------------- */

static bool
has_verdict(const struct member_answer_row *row, const char *verdict)
{
	return strcmp(json_member_text(row->status, "verdict"), verdict) == 0;
}

bool
cluster_is_busy(const struct member_answers *s)
{
	bool is_busy = false;

	for (unsigned i = 0; i < s->count; i++) {
		if (has_verdict(&s->rows[i], "sick"))
			return false;
		is_busy |= has_verdict(&s->rows[i], "busy");
	}
	return is_busy;
}

/* Return the round trip that a server reports for a slow link, or 0. */
static long long
get_reported_ms(const struct member_answer_row *from, uint64_t to)
{
	json_t *link;
	size_t i;

	json_array_foreach(json_object_get(from->status, "slow_links"), i, link)
	{
		if ((uint64_t)jsontext_integer(link, "id") == to)
			return jsontext_integer(link, "rtt_ms");
	}
	return 0;
}

/* Ask both ends, because a slow server may not respond in time. */
static long long
get_slow_ms(const struct member_answers *s, unsigned a, unsigned b)
{
	const long long ms = get_reported_ms(&s->rows[a], s->rows[b].id);

	return ms != 0 ? ms : get_reported_ms(&s->rows[b], s->rows[a].id);
}

static unsigned
count_slow_links(const struct member_answers *s, unsigned row)
{
	unsigned count = 0;

	for (unsigned i = 0; i < s->count; i++)
		count += get_slow_ms(s, row, i) != 0;
	return count;
}

void
check_slow_links(struct findings *f, const struct member_answers *s)
{
	const bool is_busy = cluster_is_busy(s);
	char what[32];

	for (unsigned a = 0; a < s->count; a++) {
		(void)snprintf(what, sizeof(what), "server %llu",
		    member_row_server(&s->rows[a]));
		if (has_verdict(&s->rows[a], "sick"))
			add_finding(f, what, false,
			    "sick: other servers are much quicker with as much "
			    "load; check its network and its processor quota");
		for (unsigned b = 0; b < s->count; b++) {
			if (get_slow_ms(s, a, b) == 0 ||
			    count_slow_links(s, a) < count_slow_links(s, b))
				continue;
			add_finding(f, what, is_busy,
			    "%s: round trips to server %llu have risen to %lld "
			    "ms",
			    is_busy ? "high load, or a slow network"
				    : "slow network, or a busy server",
			    member_row_server(&s->rows[b]),
			    get_slow_ms(s, a, b));
		}
	}
}

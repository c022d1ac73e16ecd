/*
 * status_page.c - an HTML page that shows the state of this server and its
 * cluster.
 */
#include "raftd/server/monitor/status_page.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "raftctl/lib/base/text/address.h"
#include "raftctl/lib/base/text/format_units.h"
#include "raftctl/lib/wire/slow_trip.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/monitor/activity_curves.h"

/* Report a member that is not in sync as silent after this time. */
#define SILENT_MS 2000

static const char head[] =
    "<!doctype html><html lang=en><meta charset=utf-8>"
    "<meta name=viewport content=\"width=device-width,initial-scale=1\">"
    "<meta http-equiv=refresh content=2>"
    "<style>"
    ":root{color-scheme:light dark}"
    "body{font:16px/1.4 system-ui,sans-serif;max-width:62em;margin:.8em auto;"
    "padding:0 .8em}"
    "h1{font-size:1em;margin:0}h2{font-size:1.05em;margin:1em 0 .3em}"
    "p{margin:.5em 0}code{white-space:nowrap;background:#8883}"
    ".lead{font-size:1.3em;font-weight:700;margin:.2em 0 .4em}"
    ".state{padding:.6em 1em;border-radius:6px;color:#fff;margin:0;"
    "overflow-wrap:anywhere}"
    ".good{background:#1b7f4b}.bad{background:#b3261e}"
    ".warn{background:#f5c451;color:#000}"
    ".time{white-space:nowrap}.state li{margin-left:1em}"
    ".alarm{color:#d93025}"
    "@media(prefers-color-scheme:dark){.alarm{color:#ff8a80}}"
    ".curves{display:grid;gap:.8em;"
    "grid-template-columns:repeat(auto-fill,minmax(10.5em,1fr))}"
    "figure{margin:0;font-size:.85em}"
    "svg{display:block;width:100%;height:44px;background:#8882}"
    "path{fill:#3b8ad0}.alarm path{fill:currentColor}"
    "small{display:flex;justify-content:space-between;font-size:12px;"
    "opacity:.75}"
    ".wide{overflow-x:auto}"
    "table{border-collapse:collapse;width:100%}"
    "th,td{text-align:left;padding:.35em .8em .35em 0;white-space:nowrap;"
    "border-bottom:1px solid #8886}"
    "th{font-weight:600}"
    /* A narrow screen shows each address on a line of its own. */
    "@media(max-width:640px){table,tbody{display:block}"
    "tr{display:flex;flex-wrap:wrap;border-bottom:1px solid #8886}"
    "th,td{flex:1;border:0;padding:.15em .4em .15em 0;font-size:15px}"
    "th:last-child{display:none}td:last-child{flex:0 0 100%;padding:0 0 .2em;"
    "font-size:13px;white-space:normal;overflow-wrap:anywhere}}"
    "dl{display:grid;gap:.8em;margin:0;"
    "grid-template-columns:repeat(auto-fill,minmax(9em,1fr))}"
    "dt{font-size:.85em;opacity:.75}dd{margin:0;font-weight:600;"
    "overflow-wrap:anywhere}"
    "</style>";

/* ---- writing ----------------------------------------------------------- */

/*
 * Append an untrusted string, such as a name or an address, escaped for HTML.
 */
static void
put_escaped(struct mp_buf *b, struct mp_span s)
{
	for (size_t i = 0; i < s.len; i++)
		if (s.p[i] == '<' || s.p[i] == '>' || s.p[i] == '&' ||
		    s.p[i] == '"' || s.p[i] == '\'')
			mp_put_fmt(b, "&#%d;", s.p[i]);
		else
			mp_put_raw(b, &s.p[i], 1);
}

/* ---- reading ----------------------------------------------------------- */

static struct mp_span
get_text(const struct mp_map *m, const char *key)
{
	struct mp_span s = {(const uint8_t *)"", 0};

	(void)mp_get_bytes(m, key, &s, SIZE_MAX);
	return s;
}

static uint64_t
get_number(const struct mp_map *m, const char *key)
{
	uint64_t n = 0;

	(void)mp_get_u64(m, key, &n);
	return n;
}

/* Read a number.  Return false if it is missing or nil. */
static bool
get_real(const struct mp_map *m, const char *key, double *x)
{
	struct mp_cur c;

	return mp_get(m, key, &c) == 0 && mp_peek(&c) != MP_NIL &&
	       mp_read_double(&c, x) == 0;
}

static bool
get_map(const struct mp_map *m, const char *key, struct mp_map *out)
{
	struct mp_cur c;

	return mp_get(m, key, &c) == 0 && mp_read_mapping(&c, out) == 0;
}

static bool
get_bool(const struct mp_map *m, const char *key)
{
	bool is = false;

	(void)mp_get_bool(m, key, &is);
	return is;
}

static bool
is_leader_status(const struct mp_map *status)
{
	return mp_span_eq(get_text(status, "role"), "leader");
}

static bool
contains(struct mp_span s, const char *part)
{
	return memmem(s.p, s.len, part, strlen(part)) != NULL;
}

/* Return true if this server has no connection to the member. */
static bool
is_unreachable(const struct mp_map *m, const struct mp_map *status)
{
	return get_number(m, "id") != get_number(status, "id") &&
	       get_text(m, "link_error").len > 0;
}

/* Return true if this server leads and the member has stopped responding. */
static bool
is_silent(const struct mp_map *m, const struct mp_map *status)
{
	double ms;

	return is_leader_status(status) && !get_bool(m, "in_sync") &&
	       (!get_real(m, "contact_ms", &ms) || ms >= SILENT_MS);
}

/* ---- the leader -------------------------------------------------------- */

static void
put_leader(struct mp_buf *b, const struct mp_map *status)
{
	mp_put_fmt(b, "<p class=lead>");
	if (get_number(status, "leader") == 0) {
		mp_put_fmt(b, "No leader: writes and reads stop on this server."
			      "</p><p>Only stale reads can still succeed.</p>");
		return;
	}
	if (is_leader_status(status))
		mp_put_fmt(b, "This server");
	else
		mp_put_fmt(b, "Server %" PRIu64, get_number(status, "leader"));
	mp_put_fmt(b, " is the leader, in term %" PRIu64 ".</p>",
	    get_number(status, "term"));
}

static void
put_last_loss(
    struct mp_buf *b, const struct mp_map *status, const struct page_facts *f)
{
	const struct activity *a = f->activity;
	uint64_t ago_ns = f->now_ns - a->lost_ns;
	time_t at =
	    (time_t)((get_number(status, "time_ms") - ago_ns / 1000000) / 1000);
	char clock[32] = "";
	struct tm tm;

	if (a->lost_leader == 0) {
		mp_put_fmt(b, "<p>This server has %s since its start ",
		    a->leader == 0 ? "had no leader" : "not lost its leader");
		curves_put_duration(
		    b, get_number(status, "uptime_ms") * 1000000);
		mp_put_fmt(b, " ago.</p>");
		return;
	}
	if (gmtime_r(&at, &tm) != NULL)
		(void)strftime(clock, sizeof(clock), "%F %T UTC", &tm);
	mp_put_fmt(b, "<p><b>Last loss of a leader:</b> ");
	curves_put_duration(b, ago_ns);
	mp_put_fmt(b,
	    " ago, at <span class=time>%s</span>. Server %" PRIu64
	    " led until then. ",
	    clock, a->lost_leader);
	if (a->leader == 0) {
		mp_put_fmt(b, "This server is still without a leader.</p>");
		return;
	}
	mp_put_fmt(b, "This server had no leader for ");
	curves_put_duration(b, a->found_ns - a->lost_ns);
	mp_put_fmt(b, ".</p>");
}

/* ---- problems: the same as in raftctl doctor --------------------------- */

struct problems {
	struct mp_buf list, advice;
	unsigned count;
	unsigned voters;  /* 0 during a change of the voters */
	unsigned missing; /* number of voters that do not respond */
};

/* Advice for the problems of host_health() that contain these words. */
static const struct {
	const char *words, *advice;
} remedies[] = {
    {"disk is full", "Free up disk space on this server."},
    {"majority are full", "Free up disk space on the other servers."},
    {"the store is", "See <code>raftctl du</code> and delete keys, or raise "
		     "<code>--store-max</code>."},
    {"disk does not respond", "Check the disk of this server."},
    {"is damaged", "Wait for the automatic repair, then replace the disk."},
    {"has expired", "Renew the certificate, and send SIGHUP to raftd."},
    {"not added", "Add this server with <code>raftctl add</code>."},
};

static void
begin_problem(struct problems *t)
{
	t->count++;
	mp_put_raw(&t->list, "<li>", 4);
}

static void
list_texts(struct problems *t, const struct mp_map *status, const char *key)
{
	struct mp_span s;
	struct mp_cur c;
	uint32_t n;

	if (mp_get(status, key, &c) < 0 || mp_read_array(&c, &n) < 0)
		return;
	for (; n > 0 && mp_read_bytes(&c, &s) == 0; n--) {
		begin_problem(t);
		put_escaped(&t->list, s);
		for (size_t i = 0; i < sizeof(remedies) / sizeof(remedies[0]);
		     i++)
			if (contains(s, remedies[i].words))
				mp_put_fmt(
				    &t->advice, " %s", remedies[i].advice);
	}
}

static void
find_own_problems(struct problems *t, const struct mp_map *status)
{
	static const char *const keys[] = {
	    "client_cert_days", "peer_cert_days"};
	static const char *const due_keys[] = {
	    "client_cert_due", "peer_cert_due"};
	struct mp_map fsync;
	struct mp_span due;
	double x;

	list_texts(t, status, "problems");
	list_texts(t, status, "warnings");
	if (get_map(status, "fsync_ms", &fsync) &&
	    get_real(&fsync, "p99", &x) && x > WIRE_SLOW_MS) {
		begin_problem(t);
		mp_put_fmt(&t->list,
		    "slow disk: 1%% of the syncs take %.0f ms or more", x);
	}
	for (int i = 0; i < 2; i++)
		if (get_real(status, keys[i], &x) && x >= 0 &&
		    mp_get_bytes(status, due_keys[i], &due, SIZE_MAX) == 0) {
			begin_problem(t);
			mp_put_fmt(&t->list,
			    "the certificate of this server for %s expires in "
			    "%.0f days%s",
			    i == 0 ? "clients" : "other servers", x,
			    mp_span_eq(due, "CA") ? " with its CA" : "");
			mp_put_fmt(&t->advice,
			    " Renew the certificate for %s, and send SIGHUP to "
			    "raftd.",
			    i == 0 ? "clients" : "other servers");
		}
}

/* Find the problems of a member.  Only the leader knows lags and delays. */
static void
find_member_problems(
    struct problems *t, const struct mp_map *m, const struct mp_map *status)
{
	bool leads = is_leader_status(status);
	uint64_t id = get_number(m, "id");
	double trip;

	t->voters += get_bool(m, "voter") && !get_bool(m, "joint");
	if (is_unreachable(m, status) || is_silent(m, status)) {
		t->missing += get_bool(m, "voter");
		begin_problem(t);
		mp_put_fmt(&t->list,
		    is_unreachable(m, status)
			? "this server cannot connect to server %" PRIu64 ": "
			: "server %" PRIu64 " does not respond",
		    id);
		put_escaped(&t->list, get_text(m, "link_error"));
		mp_put_fmt(&t->advice,
		    " %s server %" PRIu64 ", or repair the network to it.",
		    is_unreachable(m, status) ? "Start" : "Restart", id);
	} else if (leads && !get_bool(m, "in_sync")) {
		begin_problem(t);
		mp_put_fmt(&t->list,
		    "server %" PRIu64 " is %" PRIu64 " entries behind", id,
		    get_number(m, "lag_entries"));
	} else if (leads && get_real(m, "rtt_ms", &trip) &&
		   trip >= slow_trip_ms(get_number(status, "election_ms"))) {
		begin_problem(t);
		mp_put_fmt(&t->list,
		    "server %" PRIu64
		    " takes %.0f ms to respond: slow network or busy server",
		    id, trip);
	}
}

static void
put_majority(struct mp_buf *b, unsigned running, unsigned voters)
{
	mp_put_fmt(b, " %u of %u voting servers %s reachable from here.",
	    running, voters, running == 1 ? "is" : "are");
	if (running == voters / 2 + 1)
		mp_put_fmt(b, " One more failure stops writes.");
	else
		mp_put_fmt(b, " Writes need %u servers.", voters / 2 + 1);
}

static void
put_advice(struct mp_buf *b, const struct problems *t)
{
	mp_put_fmt(b, "<p><b>What to do:</b>");
	if (t->advice.len > 0)
		mp_put_raw(b, t->advice.data, t->advice.len);
	else
		mp_put_fmt(b, " If this lasts, run <code>raftctl doctor</code> "
			      "to find the cause.");
	if (t->missing > 0 && t->voters > 0)
		put_majority(b, t->voters - t->missing, t->voters);
	mp_put_fmt(b, "</p>");
}

/* Return true if the group of this page has no problem. */
static bool
is_healthy(const struct mp_map *status)
{
	struct mp_cur c;
	uint32_t n;

	return mp_get(status, "problems", &c) == 0 &&
	       mp_read_array(&c, &n) == 0 && n == 0;
}

static void
put_problem_list(struct mp_buf *b, const struct page_facts *facts,
    const struct mp_map *status, struct mp_cur members)
{
	struct problems t = {.count = 0};
	struct mp_map m;
	uint32_t n = 0;

	mp_buf_init(&t.list);
	mp_buf_init(&t.advice);
	find_own_problems(&t, status);
	for (unsigned i = 0; i < facts->group_problems; i++) {
		const char *text = facts->group_problem[i];

		begin_problem(&t);
		put_escaped(&t.list, mp_span(text, strlen(text)));
	}
	if (mp_read_array(&members, &n) == 0)
		for (; n > 0 && mp_read_mapping(&members, &m) == 0; n--)
			find_member_problems(&t, &m, status);
	if (t.count == 0) {
		mp_put_fmt(b, "<p class=\"state good\">%s Nothing to do.</p>",
		    is_leader_status(status)
			? "All servers are healthy."
			: "This server is healthy, and connected to all other "
			  "servers.");
	} else {
		mp_put_fmt(b, "<ul class=\"state %s\">",
		    is_healthy(status) ? "warn" : "bad");
		mp_put_raw(b, t.list.data, t.list.len);
		mp_put_fmt(b, "</ul>");
		if (is_healthy(status))
			mp_put_fmt(
			    b, "<p>This server still serves requests.</p>");
		put_advice(b, &t);
	}
	b->failed |= t.list.failed || t.advice.failed;
	mp_buf_release(&t.list);
	mp_buf_release(&t.advice);
}

/* ---- all servers ------------------------------------------------------- */

/* Append the link to a server's status page. */
static void
put_href(struct mp_buf *b, const struct mp_map *m)
{
	struct mp_span http = get_text(m, "http"), at = get_text(m, "address");
	char text[ADDRESS_TEXT_MAX];

	(void)snprintf(text, sizeof(text), "%.*s", (int)http.len, http.p);
	if (http.len == 0 || address_path(text) != NULL)
		return;
	(void)address_replace_wildcard(text, sizeof(text), at.p, at.len);
	mp_put_fmt(b, " href=\"http://");
	put_escaped(b, mp_span(text, strlen(text)));
	mp_put_fmt(b, "/\"");
}

/* Append a server's ID, and its name if the name differs from the ID. */
static void
put_server_name(struct mp_buf *b, const struct mp_map *m)
{
	struct mp_span name = get_text(m, "name");
	char own[24];

	(void)snprintf(own, sizeof(own), "%" PRIu64, get_number(m, "id"));
	mp_put_fmt(b, "%s", own);
	if (mp_span_eq(name, own))
		return;
	mp_put_fmt(b, " ");
	put_escaped(b, name);
}

/*
 * Append the lag and the round-trip time of a server.  Only the leader knows
 * these values.
 */
static void
put_lag(struct mp_buf *b, const struct mp_map *m, bool is_leader)
{
	double trip;

	mp_put_fmt(b, "<td>");
	if (is_leader)
		mp_put_fmt(b, "<td>");
	else if (get_bool(m, "in_sync"))
		mp_put_fmt(b, "in sync<td>");
	else
		mp_put_fmt(
		    b, "%" PRIu64 " entries<td>", get_number(m, "lag_entries"));
	if (get_real(m, "rtt_ms", &trip))
		mp_put_fmt(b, "%.1f ms", trip);
}

/* Return the state of a member as HTML, as far as this server knows it. */
static const char *
state_of(const struct mp_map *m, const struct mp_map *status)
{
	if (is_unreachable(m, status))
		return "<b class=alarm>unreachable</b>";
	if (is_silent(m, status))
		return "<b class=alarm>no response</b>";
	if (get_number(m, "id") == get_number(status, "leader"))
		return "<b>leader</b>";
	if (!get_bool(m, "voter"))
		return "learner";
	if (get_number(status, "leader") != 0)
		return "follower";
	/* Without a leader, this server does not know the roles of others. */
	return get_number(m, "id") == get_number(status, "id")
		   ? "waiting for a leader"
		   : "reachable";
}

static void
put_server_row(
    struct mp_buf *b, const struct mp_map *m, const struct mp_map *status)
{
	bool is_leader = get_number(m, "id") == get_number(status, "leader");

	mp_put_fmt(b, "<tr><td><a");
	put_href(b, m);
	mp_put_fmt(b, ">");
	put_server_name(b, m);
	mp_put_fmt(b, "</a>%s<td>%s",
	    get_number(m, "id") == get_number(status, "id") ? " (this)" : "",
	    state_of(m, status));
	if (is_leader_status(status))
		put_lag(b, m, is_leader);
	mp_put_fmt(b, "<td>");
	put_escaped(b, get_text(m, "address"));
}

static void
put_servers(
    struct mp_buf *b, const struct mp_map *status, struct mp_cur members)
{
	struct mp_map m;
	uint32_t n = 0;

	mp_put_fmt(b,
	    "<h2>Servers</h2><div class=wide><table><tr><th>Server<th>State"
	    "%s<th>Address",
	    is_leader_status(status) ? "<th>Lag<th>Round trip" : "");
	if (mp_read_array(&members, &n) == 0)
		for (; n > 0 && mp_read_mapping(&members, &m) == 0; n--)
			put_server_row(b, &m, status);
	mp_put_fmt(b, "</table></div>");
	if (!is_leader_status(status) && get_number(status, "leader") != 0)
		mp_put_fmt(b,
		    "<p>The leader's page shows the lag of each server.</p>");
}

/* ---- this server ------------------------------------------------------- */

static void
put_rates(struct mp_buf *b, const struct activity *a)
{
	mp_put_fmt(b,
	    "<dt>Writes per second</dt><dd>%.0f</dd></div><div>"
	    "<dt>Reads per second</dt><dd>%.0f</dd></div><div>"
	    "<dt>Failures per second</dt><dd>%.0f</dd>",
	    a->rate[ACTIVITY_WRITES], a->rate[ACTIVITY_READS],
	    a->rate[ACTIVITY_FAILED]);
}

static void
put_part(struct mp_buf *b, const char *title, uint64_t part, uint64_t whole)
{
	char text[FORMAT_UNITS_MAX];

	mp_put_fmt(
	    b, "</div><div><dt>%s</dt><dd>%s", title, format_size(part, text));
	if (whole != 0)
		mp_put_fmt(b, " of %s", format_size(whole, text));
	mp_put_fmt(b, "</dd>");
}

static void
put_own(
    struct mp_buf *b, const struct mp_map *status, const struct page_facts *f)
{
	struct mp_map fsync;
	double p99;

	mp_put_fmt(b, "<h2>This server</h2><dl><div>");
	put_rates(b, f->activity);
	mp_put_fmt(
	    b, "</div><div><dt>Clients</dt><dd>%" PRIu64 "</dd>", f->clients);
	if (get_map(status, "fsync_ms", &fsync) &&
	    get_real(&fsync, "p99", &p99))
		mp_put_fmt(b,
		    "</div><div><dt>Disk sync, 99th percentile</dt><dd>%.1f "
		    "ms</dd>",
		    p99);
	if (f->disk_size != 0)
		put_part(b, "Disk free", f->disk_free, f->disk_size);
	put_part(b, "Store", get_number(status, "store_bytes"),
	    get_number(status, "store_max"));
	mp_put_fmt(b,
	    "</div><div><dt>Revision</dt><dd>%" PRIu64 "</dd></div><div>"
	    "<dt>Term</dt><dd>%" PRIu64 "</dd></div><div>"
	    "<dt>Uptime</dt><dd>%" PRIu64 " h %" PRIu64 " min</dd></div><div>"
	    "<dt>Version</dt><dd>",
	    get_number(status, "rev"), get_number(status, "term"),
	    get_number(status, "uptime_ms") / 3600000,
	    get_number(status, "uptime_ms") / 60000 % 60);
	put_escaped(b, get_text(status, "version"));
	mp_put_fmt(b, "</dd></div></dl>");
}

void
status_page_put(struct mp_buf *b, const struct page_facts *f)
{
	struct mp_cur c = mp_cur_span(f->status);
	struct mp_map status;

	if (mp_read_mapping(&c, &status) < 0)
		return;
	mp_put_raw(b, head, sizeof(head) - 1);
	mp_put_fmt(b, "<title>Server ");
	put_server_name(b, &status);
	mp_put_fmt(b, "</title><h1>Status of server ");
	put_server_name(b, &status);
	mp_put_fmt(b, "</h1>");
	put_leader(b, &status);
	put_problem_list(b, f, &status, mp_cur_span(f->members));
	put_last_loss(b, &status, f);
	put_servers(b, &status, mp_cur_span(f->members));
	curves_put(b, f->activity);
	put_own(b, &status, f);
	mp_put_fmt(b, "\n");
}

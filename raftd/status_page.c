/*
 * status_page.c - an HTML page that shows the state of this server and its
 * cluster.
 */
#include "raftd/status_page.h"

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/wire/wire.h"

#define SECOND_NS 1000000000ull

static const char head[] =
    "<!doctype html><html lang=en><meta charset=utf-8>"
    "<meta name=viewport content=\"width=device-width,initial-scale=1\">"
    "<meta http-equiv=refresh content=2>"
    "<style>"
    ":root{color-scheme:light dark}"
    "body{font:16px/1.5 system-ui,sans-serif;max-width:60em;margin:1em auto;"
    "padding:0 1em}"
    "h1{font-size:1.3em;margin:.5em 0}h2{font-size:1.05em;margin:1.5em 0 .4em}"
    ".state{padding:.6em 1em;border-radius:6px;color:#fff;margin:0}"
    ".good{background:#1b7f4b}.bad{background:#b3261e}"
    ".state li{margin-left:1em}"
    ".wide{overflow-x:auto}"
    "table{border-collapse:collapse;width:100%}"
    "th,td{text-align:left;padding:.35em .8em .35em 0;white-space:nowrap;"
    "border-bottom:1px solid #8886}"
    "th{font-weight:600}"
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

static void
put_bytes(struct mp_buf *b, uint64_t n)
{
	static const char *const unit[] = {"B", "KiB", "MiB", "GiB", "TiB"};
	double x = (double)n;
	int i = 0;

	for (; x >= 1024 && i < 4; i++)
		x /= 1024;
	mp_put_fmt(b, x < 10 && i > 0 ? "%.1f %s" : "%.0f %s", x, unit[i]);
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

/* ---- problems: the same as in raftctl doctor --------------------------- */

struct problems {
	struct mp_buf list;
	unsigned count;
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
	}
}

static void
find_own_problems(struct problems *t, const struct mp_map *status)
{
	static const char *const keys[] = {
	    "client_cert_days", "peer_cert_days"};
	struct mp_map fsync;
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
		if (get_real(status, keys[i], &x) && x < WIRE_CERT_DAYS) {
			begin_problem(t);
			mp_put_fmt(&t->list,
			    x < 0 ? "the certificate of this server for %s has "
				    "expired"
				  : "the certificate of this server for %s "
				    "expires in %.0f days",
			    i == 0 ? "clients" : "other servers", x);
		}
}

static void
find_member_problems(struct problems *t, const struct mp_map *m)
{
	struct mp_span cause = get_text(m, "link_error");
	double trip;

	if (!get_bool(m, "in_sync")) {
		begin_problem(t);
		/* The lag is unknown while this server cannot connect to the
		 * member. */
		if (cause.len > 0)
			mp_put_fmt(&t->list,
			    "this server cannot connect to server %" PRIu64
			    ": ",
			    get_number(m, "id"));
		else
			mp_put_fmt(&t->list,
			    "server %" PRIu64 " is %" PRIu64 " entries behind",
			    get_number(m, "id"), get_number(m, "lag_entries"));
		put_escaped(&t->list, cause);
	} else if (get_real(m, "rtt_ms", &trip) && trip >= WIRE_SLOW_MS) {
		begin_problem(t);
		mp_put_fmt(&t->list,
		    "server %" PRIu64
		    " takes %.0f ms to respond: slow network or busy server",
		    get_number(m, "id"), trip);
	}
}

static void
put_problem_list(
    struct mp_buf *b, const struct mp_map *status, struct mp_cur members)
{
	struct problems t = {.count = 0};
	struct mp_map m;
	uint32_t n = 0;

	mp_buf_init(&t.list);
	find_own_problems(&t, status);
	if (is_leader_status(status) && mp_read_array(&members, &n) == 0)
		for (; n > 0 && mp_read_mapping(&members, &m) == 0; n--)
			find_member_problems(&t, &m);
	if (t.count == 0)
		mp_put_fmt(b, "<p class=\"state good\">%s</p>",
		    is_leader_status(status) ? "All servers are healthy."
					     : "This server is healthy.");
	else {
		mp_put_fmt(b, "<ul class=\"state bad\">");
		mp_put_raw(b, t.list.data, t.list.len);
		mp_put_fmt(b, "</ul>");
	}
	b->failed |= t.list.failed;
	mp_buf_release(&t.list);
}

/* ---- all servers ------------------------------------------------------- */

static bool
starts_with(struct mp_span s, const char *start)
{
	return s.len >= strlen(start) && memcmp(s.p, start, strlen(start)) == 0;
}

/*
 * Append the link to a server's status page.  If the server's HTTP address is a
 * wildcard, take the host from its peer address.
 */
static void
put_href(struct mp_buf *b, const struct mp_map *m)
{
	struct mp_span http = get_text(m, "http"), at = get_text(m, "address");
	const uint8_t *port =
	    http.len > 0 ? memrchr(http.p, ':', http.len) : NULL;
	const uint8_t *end = at.len > 0 ? memrchr(at.p, ':', at.len) : NULL;

	if (port == NULL || http.p[0] == '/')
		return;
	if (end != NULL &&
	    (starts_with(http, "0.0.0.0:") || starts_with(http, "[::]:")))
		at.len = (size_t)(end - at.p);
	else
		at = mp_span(http.p, (size_t)(port - http.p));
	mp_put_fmt(b, " href=\"http://");
	put_escaped(b, at);
	put_escaped(b, mp_span(port, http.len - (size_t)(port - http.p)));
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

static void
put_server_row(
    struct mp_buf *b, const struct mp_map *m, const struct mp_map *status)
{
	bool is_leader = get_number(m, "id") == get_number(status, "leader");

	mp_put_fmt(b, "<tr><td><a");
	put_href(b, m);
	mp_put_fmt(b, ">");
	put_server_name(b, m);
	mp_put_fmt(b, "</a><td>%s",
	    is_leader		   ? "leader"
	    : get_bool(m, "voter") ? "follower"
				   : "learner");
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
	    "<h2>Servers</h2><div class=wide><table><tr><th>Server<th>Role"
	    "%s<th>Address",
	    is_leader_status(status) ? "<th>Lag<th>Round trip" : "");
	if (mp_read_array(&members, &n) == 0)
		for (; n > 0 && mp_read_mapping(&members, &m) == 0; n--)
			put_server_row(b, &m, status);
	mp_put_fmt(b, "</table></div>");
	if (!is_leader_status(status))
		mp_put_fmt(b,
		    "<p>The leader's page shows the lag of each server.</p>");
}

/* ---- this server ------------------------------------------------------- */

static void
put_rates(struct mp_buf *b, const struct mp_map *status,
    const struct page_facts *f, struct page_rates *r)
{
	uint64_t ns = f->now_ns - r->at_ns, writes, reads;
	struct mp_map requests;

	if (!get_map(status, "requests", &requests))
		return;
	writes = get_number(&requests, "writes");
	reads = get_number(&requests, "reads");
	/* Compute new rates at most once per second, because several browsers
	 * may load the page. */
	if (r->at_ns == 0 || ns >= SECOND_NS) {
		if (r->at_ns != 0) {
			r->writes_per_s =
			    (writes - r->writes) * 1000 / (ns / 1000000);
			r->reads_per_s =
			    (reads - r->reads) * 1000 / (ns / 1000000);
		}
		*r = (struct page_rates){
		    f->now_ns, writes, reads, r->writes_per_s, r->reads_per_s};
	}
	mp_put_fmt(b,
	    "<dt>Writes per second</dt><dd>%" PRIu64 "</dd></div><div>"
	    "<dt>Reads per second</dt><dd>%" PRIu64 "</dd>",
	    r->writes_per_s, r->reads_per_s);
}

static void
put_part(struct mp_buf *b, const char *title, uint64_t part, uint64_t whole)
{
	mp_put_fmt(b, "</div><div><dt>%s</dt><dd>", title);
	put_bytes(b, part);
	if (whole != 0) {
		mp_put_fmt(b, " of ");
		put_bytes(b, whole);
	}
	mp_put_fmt(b, "</dd>");
}

static void
put_own(struct mp_buf *b, const struct mp_map *status,
    const struct page_facts *f, struct page_rates *r)
{
	struct mp_map fsync;
	double p99;

	mp_put_fmt(b, "<h2>This server</h2><dl><div>");
	put_rates(b, status, f, r);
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
status_page_put(
    struct mp_buf *b, const struct page_facts *f, struct page_rates *rates)
{
	struct mp_cur c = mp_cur_span(f->status);
	struct mp_map status;

	if (mp_read_mapping(&c, &status) < 0)
		return;
	mp_put_raw(b, head, sizeof(head) - 1);
	mp_put_fmt(b, "<title>Server ");
	put_server_name(b, &status);
	mp_put_fmt(b, "</title><h1>Server ");
	put_server_name(b, &status);
	mp_put_fmt(b, "</h1>");
	put_problem_list(b, &status, mp_cur_span(f->members));
	put_servers(b, &status, mp_cur_span(f->members));
	put_own(b, &status, f, rates);
	mp_put_fmt(b, "\n");
}

/*
 * cmd_doctor.c - doctor: find the problems of a cluster and their causes.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/inspect/checks/check_blocks.h"
#include "raftctl/command/inspect/checks/check_erasure.h"
#include "raftctl/command/inspect/checks/check_groups.h"
#include "raftctl/command/inspect/checks/check_links.h"
#include "raftctl/command/inspect/checks/check_listeners.h"
#include "raftctl/command/inspect/checks/check_readers.h"
#include "raftctl/command/inspect/checks/check_rules.h"
#include "raftctl/command/inspect/checks/check_stores.h"
#include "raftctl/command/inspect/checks/check_users.h"
#include "raftctl/command/inspect/checks/find_problems.h"
#include "raftctl/command/inspect/commands.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/wire/slow_trip.h"

#define CLOCK_WRONG_MS 2000

/*
 * Check that a server's address matches the cluster configuration.  The other
 * servers connect to the configured address.
 */
static void
check_address(struct findings *f, const char *what, json_t *status)
{
	json_t *config = json_object_get(status, "config"), *m;
	const char *is = json_string_value(json_object_get(status, "address"));
	const char *configured;
	size_t i;

	json_array_foreach(json_object_get(config, "members"), i, m)
	{
		configured = json_string_value(json_object_get(m, "address"));
		if (jsontext_integer(m, "id") ==
			jsontext_integer(status, "id") &&
		    is != NULL && configured != NULL &&
		    strcmp(is, configured) != 0)
			add_finding(f, what, false,
			    "its address is %s, but the cluster configuration "
			    "lists %s; if all addresses changed, see "
			    "raftkit-operations(7)",
			    is, configured);
	}
}

/* A server reports no problem for an unused certificate. */
static bool
reports_expiry(json_t *status, const char *peers)
{
	json_t *problems = json_object_get(status, "problems");
	char text[64];

	(void)snprintf(
	    text, sizeof(text), "certificate for %s has expired", peers);
	for (size_t i = 0; i < json_array_size(problems); i++) {
		const char *p = json_string_value(json_array_get(problems, i));

		if (p != NULL && strstr(p, text) != NULL)
			return true;
	}
	return false;
}

/* Check whether a certificate needs a renewal. */
static void
check_certificate(struct findings *f, const char *what, json_t *status,
    const char *days_key, const char *due_key, const char *peers)
{
	json_t *days = json_object_get(status, days_key);
	json_t *due = json_object_get(status, due_key);
	const char *part = json_string_value(due);
	long long left = json_integer_value(days);

	if (!json_is_integer(days) || left >= WIRE_CERT_DAYS ||
	    json_is_null(due))
		return;
	if (left >= 0)
		add_finding(f, what, false,
		    "its certificate for %s expires in %lld days%s", peers,
		    left,
		    part != NULL && strcmp(part, "CA") == 0 ? " with its CA"
							    : "");
	else if (!reports_expiry(status, peers))
		add_finding(f, what, false,
		    "its certificate for %s has expired", peers);
}

/* A request through a follower needs two round trips, and can wait for more. */
#define REQUEST_TRIPS 4

static void
check_request_times(struct findings *f, const char *what, json_t *status,
    const char *kind, double slow_ms, bool is_busy)
{
	json_t *spent =
	    json_object_get(json_object_get(status, "spent_ms"), kind);
	double mean = json_number_value(json_object_get(spent, "mean")), most;
	const char *part = slowest_request_part(status, kind, &most);

	if (part != NULL && requests_are_slow(status, kind, slow_ms))
		add_finding(f, what, is_busy,
		    "slow %ss: the recent average is %.0f ms, with %.0f ms "
		    "spent in '%s'; 'raftctl --explain' shows the breakdown "
		    "for a single request",
		    kind, mean, most, part);
}

/* Return the advice to append to the reason for a failed query, or "". */
static const char *
advise_on_query(enum wire_reason reason)
{
	if (reason != WIRE_REASON_NO_LISTENER)
		return "";
	return "; raftd does not run there, or listens on another address: "
	       "read its log on that machine with journalctl -u 'raftd@*'";
}

#define SERVER_NAME_MAX 300

static void
name_server(const struct member_answer_row *row, char name[SERVER_NAME_MAX])
{
	if (row->id != 0)
		(void)snprintf(name, SERVER_NAME_MAX, "server %llu",
		    member_row_server(row));
	else
		(void)snprintf(
		    name, SERVER_NAME_MAX, "server %s", row->endpoint);
}

static void
check_server(struct findings *f, const struct member_answer_row *row)
{
	json_t *st = row->status, *unsafe, *p99, *setting;
	char what[SERVER_NAME_MAX], member[48] = "";
	size_t i;

	name_server(row, what);
	if (st == NULL) {
		add_finding(f, what, false, "%s%s", error_reason(&row->error),
		    advise_on_query(row->error.reason));
		return;
	}
	if (member_row_server(row) != row->id)
		(void)snprintf(member, sizeof(member), "member %llu, ",
		    (unsigned long long)row->id);
	add_finding(f, what, true, "%s%s in term %lld, %lld entries to apply",
	    member, json_string_value(json_object_get(st, "role")),
	    (long long)jsontext_integer(st, "term"),
	    (long long)(jsontext_integer(st, "commit") -
			jsontext_integer(st, "applied")));
	p99 = json_object_get(json_object_get(st, "fsync_ms"), "p99");
	if (json_is_number(p99) && json_number_value(p99) > WIRE_SLOW_MS)
		add_finding(f, what, false,
		    "slow disk: 1%% of the syncs take %.0f ms or more",
		    json_number_value(p99));
	add_server_problems(f, row);
	check_links(f, st);
	unsafe = json_object_get(st, "unsafe");
	if (json_array_size(unsafe) > 0)
		add_finding(f, what, false, "runs with --unsafe-%s",
		    json_string_value(json_array_get(unsafe, 0)));
	json_array_foreach(json_object_get(st, "restart_for"), i, setting)
	    add_finding(f, what, false,
		"the setting '%s' has changed in the configuration file and "
		"needs a restart to take effect",
		json_string_value(setting));
	check_address(f, what, st);
	/* Like `bootstrap`, this does no harm while the disk lasts. */
	if (json_is_true(json_object_get(st, "join_outdated")))
		add_finding(f, what, true,
		    "its setting 'join' lists no other member, so it cannot "
		    "return after a loss of its disk: add their peer "
		    "addresses");
	check_certificate(
	    f, what, st, "client_cert_days", "client_cert_due", "clients");
	check_certificate(
	    f, what, st, "peer_cert_days", "peer_cert_due", "other servers");
}

/*
 * Warn of endpoints of this client that do not lead to a member.  They are no
 * fault of the cluster, so they do not change the exit status.
 */
static void
check_endpoints(struct findings *f, const struct member_answers *s)
{
	const char *endpoint;
	json_t *stray;

	json_object_foreach(s->stray, endpoint, stray)
	    add_finding(f, "endpoint", true,
		"%s leads to no member (%s)%s; if the address is outdated, "
		"remove it from " ENDPOINT_SOURCES,
		endpoint, json_string_value(json_object_get(stray, "why")),
		advise_on_query(
		    (enum wire_reason)jsontext_integer(stray, "reason")));
}

static int
compare_i64(const void *a, const void *b)
{
	int64_t x, y;

	memcpy(&x, a, sizeof(x));
	memcpy(&y, b, sizeof(y));
	return x < y ? -1 : x > y;
}

/* Compare each clock with the median of all clocks. */
static void
check_clocks(struct findings *f, const struct member_answers *s)
{
	int64_t *ahead = calloc(s->count + 1, sizeof(*ahead)), off_ms;
	unsigned n = 0;
	char what[32];

	if (ahead == NULL)
		return;
	for (unsigned i = 0; i < s->count; i++)
		if (json_object_get(s->rows[i].status, "time_ms") != NULL)
			ahead[n++] = s->rows[i].ahead_ms;
	qsort(ahead, n, sizeof(*ahead), compare_i64);
	for (unsigned i = 0; i < s->count; i++) {
		const struct member_answer_row *row = &s->rows[i];

		if (json_object_get(row->status, "time_ms") == NULL)
			continue;
		off_ms = row->ahead_ms - ahead[n / 2];
		if (llabs(off_ms) <= CLOCK_WRONG_MS)
			continue;
		(void)snprintf(
		    what, sizeof(what), "server %llu", member_row_server(row));
		add_finding(f, what, false, "its clock is %lld s %s the others",
		    llabs(off_ms) / 1000, off_ms > 0 ? "ahead of" : "behind");
	}
	free(ahead);
}

/* Report servers that run different versions, which is normal in an upgrade. */
static void
check_versions(struct findings *f, const struct member_answers *s)
{
	const struct member_answer_row *first = NULL;

	for (unsigned i = 0; i < s->count; i++) {
		const struct member_answer_row *row = &s->rows[i];
		json_t *version = json_object_get(row->status, "version");

		if (version == NULL)
			continue;
		if (first == NULL)
			first = row;
		else if (json_equal(version,
			     json_object_get(first->status, "version")) != 1)
			add_finding(f, "version", true,
			    "server %llu runs version %s, but server %llu runs "
			    "another version",
			    member_row_server(row), json_string_value(version),
			    member_row_server(first));
	}
}

/*
 * Report servers whose `level-max` keeps the feature level from rising.  That
 * is intended during an upgrade, so it does not change the exit status.
 */
static void
check_levels(struct findings *f, const struct member_answers *s)
{
	for (unsigned i = 0; i < s->count; i++) {
		json_t *status = s->rows[i].status;
		long long level = jsontext_integer(status, "level");
		long long max = jsontext_integer(status, "level_max");
		long long known = jsontext_integer(status, "level_known");

		if (max <= level && level < known)
			add_finding(f, "level", true,
			    "the cluster has feature level %lld, and server "
			    "%llu "
			    "supports %lld but has 'level-max = %lld'; to use "
			    "newer features, remove the setting and restart "
			    "the server, which rules out a downgrade: see "
			    "raftkit-upgrades(7)",
			    level, member_row_server(&s->rows[i]), known, max);
	}
}

/*
 * Advise against `bootstrap`.  The setting does no harm while the disks last,
 * so it does not change the exit status.
 */
static void
check_bootstrap(struct findings *f, const struct member_answers *s)
{
	char ids[FINDING_LEN_MAX / 2];
	size_t len = 0;
	unsigned count = 0;

	for (unsigned i = 0; i < s->count && len < sizeof(ids); i++)
		if (json_is_true(
			json_object_get(s->rows[i].status, "bootstrap")))
			len += (size_t)snprintf(ids + len, sizeof(ids) - len,
			    "%s%llu", count++ > 0 ? ", " : "",
			    member_row_server(&s->rows[i]));
	if (count > 0)
		add_finding(f, "bootstrap", true,
		    "after a loss of disks, server%s %s could found a second, "
		    "empty cluster; replace 'bootstrap' by 'peer' and 'join', "
		    "see raftkit-operations(7)",
		    count > 1 ? "s" : "", ids);
}

static uint64_t
get_election_ms(const struct member_answers *s)
{
	json_int_t ms = 0;

	for (unsigned i = 0; i < s->count; i++)
		ms =
		    MAX(ms, jsontext_integer(s->rows[i].status, "election_ms"));
	return (uint64_t)ms;
}

/*
 * Check the network between the servers, as measured by the leader.  Return the
 * longest round trip that is no problem.
 */
static double
check_network(
    struct cli *cli, struct findings *f, const struct member_answers *s)
{
	const double slow_ms = slow_trip_ms(get_election_ms(s));
	struct wire_error e;
	json_t *members = call_for_json(cli, "members", &e), *m;
	double longest_ms = 0;
	char what[32];
	size_t i;

	json_array_foreach(members, i, m)
	{
		const double ms =
		    json_number_value(json_object_get(m, "rtt_ms"));

		if (ms < slow_ms) {
			longest_ms = MAX(longest_ms, ms);
			continue;
		}
		(void)snprintf(what, sizeof(what), "member %lld",
		    (long long)jsontext_integer(m, "id"));
		add_finding(f, what, cluster_is_busy(s),
		    "slow network, or a busy server: the round trip from the "
		    "leader takes %.0f ms",
		    ms);
	}
	json_decref(members);
	return longest_ms;
}

static void
check_requests(
    struct findings *f, const struct member_answers *s, double slow_ms)
{
	const bool is_busy = cluster_is_busy(s);
	char what[SERVER_NAME_MAX];

	for (unsigned i = 0; i < s->count; i++) {
		json_t *st = s->rows[i].status;

		if (st == NULL)
			continue;
		name_server(&s->rows[i], what);
		check_request_times(f, what, st, "write", slow_ms, is_busy);
		check_request_times(f, what, st, "read", slow_ms, is_busy);
	}
}

/* Return true if two replicas report digests for the same log index. */
static bool
is_comparable(json_t *a, json_t *b)
{
	return a != b && status_has_digest(a) && status_has_digest(b) &&
	       jsontext_integer(a, "group") == jsontext_integer(b, "group") &&
	       jsontext_integer(a, "applied") == jsontext_integer(b, "applied");
}

/* Compare a replica with the others.  Return false if none is comparable. */
static bool
compare_digests(struct findings *f, json_t *all, size_t at)
{
	json_t *a = json_array_get(all, at), *b;
	bool is_compared = false;
	size_t i;

	json_array_foreach(all, i, b)
	{
		if (!is_comparable(a, b))
			continue;
		is_compared = true;
		if (i < at && json_equal(json_object_get(a, "digest"),
				  json_object_get(b, "digest")) != 1)
			add_finding(f, "state", false,
			    "the states of servers %lld and %lld differ at "
			    "index %lld of group %lld",
			    status_server(b), status_server(a),
			    (long long)jsontext_integer(a, "applied"),
			    (long long)jsontext_integer(a, "group"));
	}
	return is_compared;
}

/* Find replicas that have applied the same entries, but differ. */
static void
check_digests(
    struct findings *f, const struct member_answers *s, json_t *replicas)
{
	json_t *all = json_copy(replicas);
	const size_t count = s->count + json_array_size(replicas);
	size_t compared = 0;

	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status != NULL)
			(void)json_array_append(all, s->rows[i].status);
	for (size_t i = 0; i < json_array_size(all); i++)
		compared += compare_digests(f, all, i);
	if (s->count > 1)
		add_finding(f, "digests", true,
		    "compared %zu of %zu replicas%s", compared, count,
		    compared < count ? "; " NOT_CHECKED
				       "the others, see 'raftctl hash --all'"
				     : "");
	json_decref(all);
}

/* Check that a majority of the servers responds. */
static void
check_quorum(struct findings *f, const struct member_answers *s)
{
	unsigned up = 0, members = s->count;
	bool serves = false;

	for (unsigned i = 0; i < s->count; i++) {
		if (s->rows[i].status == NULL)
			continue;
		up++;
		serves |=
		    json_is_true(json_object_get(s->rows[i].status, "ready"));
		if (!s->members_known)
			members = (unsigned)jsontext_integer(
			    s->rows[i].status, "members");
	}
	/* A server that was never added to a cluster knows no members. */
	if (members == 0)
		return;
	/* A ready server proves that a majority is working.  This client just
	 * cannot reach that majority, for example because the client has no
	 * certificate. */
	if (serves && up * 2 <= members)
		add_finding(f, "quorum", true,
		    "only %u of %u servers respond to this client, but a "
		    "majority responds to the leader",
		    up, members);
	else
		add_finding(f, "quorum", up * 2 > members,
		    "%u of %u servers respond, %u are needed", up, members,
		    members / 2 + 1);
}

static bool
has_response(const struct member_answers *s)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status != NULL)
			return true;
	return s->members_known;
}

/* Report that no endpoint responds.  The cluster itself may be healthy. */
static void
report_no_response(struct findings *f, const struct member_answers *s)
{
	add_finding(f, "endpoint", false,
	    "no endpoint responds; if raftd runs and an address is outdated, "
	    "correct it in " ENDPOINT_SOURCES);
	if (s->count > 1)
		check_quorum(f, s);
	else
		add_finding(f, "quorum", false,
		    "unknown, because the only endpoint does not respond");
}

static void
check_cluster(
    struct cli *cli, struct findings *f, const struct member_answers *s)
{
	struct wire_error e;
	json_t *replicas = json_array();
	double trip_ms, slow_ms;

	check_endpoints(f, s);
	check_clusters(f, s);
	check_quorum(f, s);
	check_clocks(f, s);
	check_versions(f, s);
	check_levels(f, s);
	check_bootstrap(f, s);
	check_listeners(f, s);
	check_leadership(cli, f, &e);
	trip_ms = check_network(cli, f, s);
	slow_ms = MAX(WIRE_SLOW_MS, REQUEST_TRIPS * trip_ms);
	check_requests(f, s, slow_ms);
	check_slow_links(f, s);
	check_blocks(cli, f);
	check_groups(cli, f, s, CHECK_ALL, replicas);
	check_rules(f, s, replicas);
	check_digests(f, s, replicas);
	check_stores(f, s, replicas);
	check_prefixes(cli, f, s, replicas);
	check_readers(cli, f, s, replicas);
	check_erasure(f, s, replicas);
	check_users(cli, f, s, replicas, slow_ms);
	json_decref(replicas);
}

int
cmd_doctor(struct cli *cli, int argc, char **argv)
{
	struct findings f = {json_array(), false};
	struct member_answers s = {0};
	struct wire_error e = {0};
	int status;

	status = cli_expect_no_operands(cli, argc, argv);
	if (status < 0 && query_members(cli, "status", &s, &e) != WIRE_OK)
		status = cli_error(cli, &e);
	if (status < 0) {
		for (unsigned i = 0; i < s.count; i++)
			check_server(&f, &s.rows[i]);
		if (has_response(&s))
			check_cluster(cli, &f, &s);
		else
			report_no_response(&f, &s);
		status = findings_print(cli, &f);
	}
	member_answers_release(&s);
	json_decref(f.list);
	return status;
}

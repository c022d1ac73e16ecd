/*
 * query_members.c - query all members of a cluster in parallel.
 *
 * Each server publishes its addresses.  Some of them, such as a Unix socket or
 * a loopback address, are valid only on the machine of that server.  On the
 * machine where raftctl runs, these addresses may lead to a different server.
 * Therefore, a response counts only if it contains the ID of the expected
 * member.
 */
#include "raftctl/command/members/voters/query_members.h"

#include <errno.h>
#include <event2/event.h>
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/cli/many_calls.h"
#include "raftctl/command/members/commands.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/address.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/servers/discover.h"
#include "raftctl/lib/client/servers/endpoint.h"

#define MEMBERS_MS_MAX 2000 /* timeout for the list of members */
/* total timeout for trying all addresses of one server, on a fast link */
#define STATUS_MS_MAX 1500
#define ROWS_MAX (ENDPOINTS_MAX + 64)
/* space for the comma-separated addresses of one member */
#define LIST_MAX 2048

const struct program_option cmd_all_options[] = {
    {"all", 'a', NULL, "query all members, not only one server"},
    {0},
};

int
query_parse_options(struct cli *cli, int argc, char **argv, bool *all)
{
	int option;

	*all = false;
	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		*all = true;
	if (option == CLI_EXIT)
		return cli->status;
	if (argc != optind)
		return cli_usage(
		    cli, "'%s' takes no operands", cli->command->name);
	return -1;
}

/* The state of the query to one server. */
struct query {
	struct member_answers *answers;
	unsigned row;
	char addresses[LIST_MAX];	 /* addresses to try next */
	char address[ENDPOINT_TEXT_MAX]; /* current address */
	struct client_set *set;
	struct client *client;
	bool pending;
};

static struct member_answer_row *
add_row(struct member_answers *s, struct query *queries, uint64_t id,
    const char *list)
{
	struct member_answer_row *row;
	struct query *p;

	if (s->count == ROWS_MAX)
		return NULL;
	row = &s->rows[s->count];
	p = &queries[s->count];
	row->id = id;
	p->answers = s;
	p->row = s->count++;
	(void)snprintf(p->addresses, sizeof(p->addresses), "%s", list);
	(void)snprintf(row->endpoint, sizeof(row->endpoint), "%.*s",
	    (int)strcspn(list, ","), list);
	return row;
}

/* ---- addresses -------------------------------------------------------- */

/* Remove the first address from a list.  Return false if the list is empty. */
static bool
pop_address(char *list, char address[ENDPOINT_TEXT_MAX])
{
	size_t len = strcspn(list, ",");

	(void)snprintf(address, ENDPOINT_TEXT_MAX, "%.*s", (int)len, list);
	len += list[len] == ',';
	memmove(list, list + len, strlen(list + len) + 1);
	return address[0] != '\0';
}

/*
 * Remove the Unix sockets from an address list, unless the list contains
 * nothing else.
 */
static void
remove_paths(char *list)
{
	char rest[LIST_MAX], address[ENDPOINT_TEXT_MAX], kept[LIST_MAX] = "";
	size_t used = 0;

	memcpy(rest, list, sizeof(rest));
	while (pop_address(rest, address))
		if (address_path(address) == NULL)
			used +=
			    (size_t)snprintf(kept + used, sizeof(kept) - used,
				"%s%s", used > 0 ? "," : "", address);
	if (used > 0)
		memcpy(list, kept, sizeof(kept));
}

/* Write a member's client addresses to `list`, separated by commas. */
static void
join_addresses(const struct mp_map *m, char *list)
{
	struct mp_cur c;
	struct mp_span s;
	uint32_t n;
	size_t used = 0;

	list[0] = '\0';
	if (mp_get(m, "client", &c) < 0 || mp_read_array(&c, &n) < 0)
		return;
	for (uint32_t i = 0; i < n; i++) {
		if (mp_read_bytes(&c, &s) < 0 || used + s.len + 2 >= LIST_MAX)
			return;
		if (used > 0)
			list[used++] = ',';
		memcpy(list + used, s.p, s.len);
		used += s.len;
		list[used] = '\0';
	}
}

static bool
is_unfit(const struct mp_map *member)
{
	bool in_sync = false, works = true;

	(void)mp_get_bool(member, "in_sync", &in_sync);
	(void)mp_get_bool(member, "working", &works);
	return in_sync && !works;
}

static bool
add_members(struct member_answers *s, struct query *queries, struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw);
	struct member_answer_row *row;
	struct mp_map m;
	char list[LIST_MAX];
	uint64_t id;
	uint32_t n;

	if (mp_read_array(&c, &n) < 0)
		return false;
	for (uint32_t i = 0; i < n; i++) {
		if (mp_read_mapping(&c, &m) < 0 ||
		    mp_get_u64(&m, "id", &id) < 0)
			return false;
		join_addresses(&m, list);
		row = add_row(s, queries, id, list);
		if (row == NULL)
			return false;
		(void)mp_get_u64(&m, "server", &row->server);
		(void)mp_get_bool(&m, "quarantined", &row->is_quarantined);
		row->is_unfit = is_unfit(&m);
	}
	return n > 0;
}

static bool
is_listed(const struct query *queries, unsigned count, const char *text)
{
	size_t len = strlen(text);
	const char *at;

	for (unsigned i = 0; i < count; i++)
		for (at = strstr(queries[i].addresses, text); at != NULL;
		     at = strstr(at + 1, text))
			if ((at == queries[i].addresses || at[-1] == ',') &&
			    (at[len] == '\0' || at[len] == ','))
				return true;
	return false;
}

/* Return true if a member has this address, apart from the name's final dot. */
static bool
is_member_address(
    const struct query *queries, unsigned count, const struct endpoint *e)
{
	const char *dot = strstr(e->text, ".:");
	char text[ENDPOINT_TEXT_MAX];

	if (is_listed(queries, count, e->text))
		return true;
	if (dot == NULL)
		return false;
	(void)snprintf(text, sizeof(text), "%.*s%s", (int)(dot - e->text),
	    e->text, dot + 1);
	return is_listed(queries, count, text);
}

/*
 * Add a row for each endpoint that the user gave, unless it is a known member
 * address.  Always add a row for a Unix socket, because a member with the same
 * path may be on another machine.  Add nothing if DNS discovery fails.  Return
 * true if an endpoint is a Unix socket, which means that the cluster has a
 * server on this machine.
 */
static bool
add_named(struct cli *cli, struct member_answers *s, struct query *queries)
{
	struct endpoint *v = NULL;
	char *found;
	unsigned n = 0;
	bool is_here = false;

	if (discover(cli->endpoints, cli_left_ms(cli), &found, NULL) == 0)
		(void)endpoint_parse_list(
		    found != NULL ? found : cli->endpoints, &v, &n, NULL);
	free(found);
	for (unsigned i = 0; i < n; i++) {
		is_here |= address_path(v[i].text) != NULL;
		(void)json_object_set_new(s->server_at, v[i].text, json_null());
		if (address_path(v[i].text) != NULL ||
		    !is_member_address(queries, s->count, &v[i]))
			(void)add_row(s, queries, 0, v[i].text);
	}
	free(v);
	return is_here;
}

/* ---- queries ---------------------------------------------------------- */

static int64_t
clock_difference_ms(json_t *status)
{
	return json_integer_value(json_object_get(status, "time_ms")) -
	       (int64_t)wall_ms();
}

/*
 * Store the error of a failed query to p->address in the server's row.  An
 * error from a Unix socket does not replace an earlier error, because the
 * socket may belong to another machine.
 */
static void
set_row_error(struct query *p, const struct wire_error *e)
{
	struct member_answer_row *row = &p->answers->rows[p->row];

	if (row->error.status != WIRE_OK && address_path(p->address) != NULL)
		return;
	row->error = *e;
	(void)snprintf(row->endpoint, sizeof(row->endpoint), "%s", p->address);
}

/* Record which server has responded at the current address. */
static void
record_server(const struct query *p, json_t *status)
{
	(void)json_object_set_new(p->answers->server_at, p->address,
	    json_pack("{s:O?, s:O?, s:O?}", "id", json_object_get(status, "id"),
		"server", json_object_get(status, "server"), "cluster",
		json_object_get(status, "cluster")));
}

static void
query_cb(const struct client_reply *reply, void *ctx)
{
	struct query *p = ctx;
	struct member_answer_row *row = &p->answers->rows[p->row];
	struct wire_error e = {.status = WIRE_PROTOCOL_ERROR};
	json_t *status;
	json_int_t id;

	p->pending = false;
	if (reply->error != NULL) {
		set_row_error(p, reply->error);
		return;
	}
	status = output_json(reply->result, OUTPUT_AUTO);
	id = json_integer_value(json_object_get(status, "id"));
	if (!json_is_object(status)) {
		(void)snprintf(e.message, sizeof(e.message),
		    "the response does not contain the server's status");
	} else if (row->id != 0 && (uint64_t)id != row->id) {
		if (json_object_get(p->answers->server_at, p->address) != NULL)
			record_server(p, status);
		e.status = WIRE_UNREACHABLE;
		(void)snprintf(e.message, sizeof(e.message),
		    "a connection from this machine to %.100s reached %s "
		    "%lld instead of %s %llu",
		    p->address, status_member_noun(status), (long long)id,
		    status_member_noun(status), (unsigned long long)row->id);
	} else {
		memset(&row->error, 0, sizeof(row->error));
		(void)snprintf(
		    row->endpoint, sizeof(row->endpoint), "%s", p->address);
		record_server(p, status);
		row->status = status;
		row->server = jsontext_u64(status, "server");
		row->ahead_ms = clock_difference_ms(status);
		return;
	}
	json_decref(status);
	set_row_error(p, &e);
}

static void
query_close(struct query *p)
{
	client_free(p->client);
	client_set_free(p->set);
	p->client = NULL;
	p->set = NULL;
}

/*
 * Query the next address of a server.  Divide the time that is left for this
 * server equally among its remaining addresses.  Return false if there are no
 * more addresses.
 */
static bool
query_next_address(struct cli *cli, const char *method, struct query *p,
    struct event_base *base, uint32_t left_ms)
{
	struct client_config config = {.endpoints = p->address,
	    .group = cli->group,
	    .traceparent = cli->traceparent,
	    .delay = cli_link_delay()};
	struct wire_error e = {.status = WIRE_UNREACHABLE};
	uint32_t addresses = 1;
	struct errtext et = {""};

	for (const char *c = p->addresses; *c != '\0'; c++)
		addresses += *c == ',';
	if (!pop_address(p->addresses, p->address))
		return false;
	query_close(p);
	if (client_set_new(base, &config, &p->set, &et) < 0 ||
	    (p->client = client_new(p->set, 0)) == NULL ||
	    client_call(p->client, method, mp_span(NULL, 0),
		CLIENT_READ | CLIENT_ONCE, left_ms / addresses, query_cb,
		p) < 0) {
		(void)snprintf(e.message, sizeof(e.message),
		    "cannot send a request to this server: %.200s", et.text);
		set_row_error(p, &e);
	} else
		p->pending = true;
	return true;
}

static void
query_all(struct cli *cli, const char *method, struct member_answers *s,
    struct query *queries, struct event_base *base)
{
	struct wire_error unknown = {.status = WIRE_UNREACHABLE,
	    .message = "its client address is unknown, so raftctl cannot query "
		       "it: the server has not connected to the leader yet"};
	uint64_t end_ms;
	unsigned pending;

	s->limit_ms = cli_attempt_ms(cli, STATUS_MS_MAX);
	end_ms = mono_ms() + s->limit_ms;
	for (unsigned i = 0; i < s->count; i++)
		if (queries[i].addresses[0] == '\0')
			set_row_error(&queries[i], &unknown);
	do {
		const uint64_t now_ms = mono_ms();
		const uint32_t left =
		    end_ms > now_ms ? (uint32_t)(end_ms - now_ms) : 0;

		pending = 0;
		for (unsigned i = 0; i < s->count; i++) {
			while (!queries[i].pending &&
			       s->rows[i].status == NULL &&
			       query_next_address(
				   cli, method, &queries[i], base, left))
				;
			pending += queries[i].pending;
		}
	} while (pending > 0 && event_base_loop(base, EVLOOP_ONCE) == 0);
	for (unsigned i = 0; i < s->count; i++)
		query_close(&queries[i]);
}

/* ---- results ---------------------------------------------------------- */

static uint64_t
row_id(const struct member_answer_row *row)
{
	return row->status == NULL ? row->id
				   : (uint64_t)json_integer_value(
					 json_object_get(row->status, "id"));
}

static void
add_stray(struct member_answers *s, const char *endpoint,
    enum wire_reason reason, const char *why)
{
	if (s->stray == NULL)
		s->stray = json_object();
	(void)json_object_set_new(s->stray, endpoint,
	    json_pack("{s:o, s:i}", "why", jsontext_string(why), "reason",
		(int)reason));
}

/* Record an endpoint that does not respond, unless it is a member's. */
static void
add_silent(struct member_answers *s, unsigned members,
    const struct member_answer_row *row)
{
	const struct wire_error *e = &row->error;

	/* This server responds, but has no replica of the selected group. */
	if (e->status == WIRE_NO_LEADER)
		return;
	for (unsigned i = 0; i < members; i++)
		if (strcmp(s->rows[i].endpoint, row->endpoint) == 0)
			return;
	add_stray(s, row->endpoint, e->reason,
	    e->cause[0] != '\0' ? e->cause : e->message);
}

static bool
is_other_cluster(json_t *a, json_t *b)
{
	a = json_object_get(a, "cluster");
	b = json_object_get(b, "cluster");
	return a != NULL && b != NULL && json_equal(a, b) != 1;
}

/*
 * Merge row `at` into an earlier row for the same member.  Return false if
 * there is no such row.  Duplicates arise when the user gives a member's
 * address as an endpoint.
 */
static bool
merge_row(struct member_answers *s, unsigned at)
{
	struct member_answer_row *row = &s->rows[at];

	for (unsigned i = 0; i < at; i++) {
		struct member_answer_row *other = &s->rows[i];

		if (row_id(row) == 0 || row_id(other) != row_id(row))
			continue;
		if (is_other_cluster(other->status, row->status))
			add_stray(s, row->endpoint, WIRE_REASON_FOREIGN,
			    "it belongs to another cluster");
		if (other->status == NULL) {
			const uint64_t id = other->id, server = other->server;

			*other = *row;
			other->id = id;
			other->server = server != 0 ? server : row->server;
			row->status = NULL;
		}
		return true;
	}
	return false;
}

/*
 * Remove duplicate rows.  Keep one row per member, or one row per server if the
 * member list is unknown.
 */
static void
merge_rows(struct member_answers *s)
{
	unsigned kept = 0;

	for (unsigned i = 0; i < s->count; i++) {
		struct member_answer_row *row = &s->rows[i];
		bool drop = merge_row(s, i);

		if (!drop && s->members_known && row->id == 0 &&
		    row->status == NULL) {
			add_silent(s, kept, row);
			drop = true;
		}
		if (drop) {
			json_decref(row->status);
			row->status = NULL;
			continue;
		}
		if (kept != i) {
			s->rows[kept] = *row;
			row->status = NULL;
		}
		row = &s->rows[kept++];
		row->id = row_id(row);
	}
	s->count = kept;
}

/*
 * If the user has named no replica of a group without a leader, add the members
 * that a replica on another server knows.
 */
static void
add_found(struct cli *cli, struct member_answers *s, struct query *queries)
{
	struct client_answer a;

	if (!client_has_found_servers(client_sync_client(cli->sync)))
		return;
	if (cli_try_call(cli, "members.local", NULL, CLIENT_READ,
		cli_left_ms(cli) / 2, &a) == WIRE_OK)
		(void)add_members(
		    s, queries, mp_span(a.result.data, a.result.len));
	mp_buf_release(&a.result);
}

static enum wire_status
query_once(struct cli *cli, const char *method, struct member_answers *s,
    struct wire_error *e)
{
	struct event_base *base = event_base_new();
	struct query *queries = calloc(ROWS_MAX, sizeof(*queries));
	struct client_answer answer;
	uint64_t limit = cli_left_ms(cli) / 2;
	enum wire_status status;

	memset(s, 0, sizeof(*s));
	memset(e, 0, sizeof(*e));
	s->rows = calloc(ROWS_MAX, sizeof(*s->rows));
	s->server_at = json_object();
	e->status = WIRE_BUG;
	if (base == NULL || queries == NULL || s->rows == NULL ||
	    s->server_at == NULL)
		goto out;
	status = cli_try_call(cli, "members", NULL, CLIENT_READ,
	    limit < MEMBERS_MS_MAX ? limit : MEMBERS_MS_MAX, &answer);
	if (status == WIRE_USAGE || cli->sync == NULL) {
		/* the addresses are invalid, or were not found */
		*e = answer.error;
		goto out;
	}
	s->members_error = answer.error;
	s->members_known = status == WIRE_OK &&
			   add_members(s, queries,
			       mp_span(answer.result.data, answer.result.len));
	mp_buf_release(&answer.result);
	if (status != WIRE_OK)
		add_found(cli, s, queries);
	/* If the user gave only TCP endpoints, avoid the members' Unix sockets,
	 * because on this machine the same paths may belong to another
	 * cluster. */
	if (!add_named(cli, s, queries))
		for (unsigned i = 0; i < s->count; i++)
			remove_paths(queries[i].addresses);
	if (s->count == 0) {
		*e = answer.error;
		e->status = WIRE_UNREACHABLE;
		goto out;
	}
	e->status = WIRE_OK;
	query_all(cli, method, s, queries, base);
	merge_rows(s);
out:
	if (base != NULL)
		event_base_free(base);
	free(queries);
	return e->status;
}

static bool
has_silent_server(const struct member_answers *s)
{
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status == NULL)
			return true;
	return false;
}

enum wire_status
query_members(struct cli *cli, const char *method, struct member_answers *s,
    struct wire_error *e)
{
	/* A member can turn out to be more distant than the first server. */
	if (query_once(cli, method, s, e) != WIRE_OK || !has_silent_server(s) ||
	    cli_attempt_ms(cli, STATUS_MS_MAX) <= s->limit_ms * 3 / 2)
		return e->status;
	member_answers_release(s);
	return query_once(cli, method, s, e);
}

/* Return the ID of the only member with this client address, or 0. */
static uint64_t
find_member_at(json_t *members, const char *endpoint)
{
	json_t *member, *address;
	unsigned count = 0;
	uint64_t id = 0;
	size_t i, k;

	json_array_foreach(members, i, member)
	    json_array_foreach(json_object_get(member, "client"), k, address)
	{
		const char *text = json_string_value(address);

		if (text != NULL && strcmp(text, endpoint) == 0) {
			id = jsontext_u64(member, "id");
			count++;
		}
	}
	return count == 1 ? id : 0;
}

void
query_name_silent(const struct cli *cli, struct member_answers *s)
{
	struct cli_question q = {.group = cli->group};
	json_t *members;

	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].status != NULL)
			q.endpoints = s->rows[i].endpoint;
	if (s->members_known || q.endpoints == NULL || !has_silent_server(s))
		return;
	cli_ask_many(cli, "members.local", &q, 1, STATUS_MS_MAX, 1);
	members = output_json(
	    mp_span(q.answer.result.data, q.answer.result.len), OUTPUT_AUTO);
	for (unsigned i = 0; i < s->count; i++)
		if (s->rows[i].id == 0)
			s->rows[i].id =
			    find_member_at(members, s->rows[i].endpoint);
	json_decref(members);
	mp_buf_release(&q.answer.result);
}

void
member_answers_release(struct member_answers *s)
{
	for (unsigned i = 0; i < s->count; i++)
		json_decref(s->rows[i].status);
	free(s->rows);
	json_decref(s->stray);
	json_decref(s->server_at);
}

enum wire_status
query_status_number(
    struct cli *cli, const char *key, uint64_t limit_ms, uint64_t *n)
{
	struct client_answer a;
	struct mp_cur c;
	struct mp_map m;

	(void)cli_try_call(cli, "status", NULL, CLIENT_READ, limit_ms, &a);
	c = mp_cur(a.result.data, a.result.len);
	if (a.status == WIRE_OK && mp_read_mapping(&c, &m) == 0)
		(void)mp_get_u64(&m, key, n);
	mp_buf_release(&a.result);
	return a.status;
}

const char *
slowest_request_part(json_t *status, const char *kind, double *ms)
{
	json_t *spent =
	    json_object_get(json_object_get(status, "spent_ms"), kind);
	json_t *parts = json_object_get(spent, "parts"), *part;
	const char *name, *longest = NULL;

	*ms = 0;
	if (!json_is_number(json_object_get(spent, "mean")))
		return NULL;
	json_object_foreach(parts, name, part)
	{
		if (longest != NULL && json_number_value(part) <= *ms)
			continue;
		longest = name;
		*ms = json_number_value(part);
	}
	return longest;
}

long long
status_server(json_t *status)
{
	const json_int_t server = jsontext_integer(status, "server");

	return server != 0 ? server : jsontext_integer(status, "id");
}

const char *
status_member_noun(json_t *status)
{
	return jsontext_integer(status, "group") > 1 ? "member" : "server";
}

bool
status_has_digest(json_t *status)
{
	const char *hex = json_string_value(json_object_get(status, "digest"));

	return hex != NULL && hex[strspn(hex, "0")] != '\0';
}

json_t *
member_answer_record(const struct member_answer_row *row)
{
	json_t *j;

	if (row->status != NULL) {
		j = json_copy(row->status);
		(void)json_object_set_new(
		    j, "endpoint", jsontext_string(row->endpoint));
		return j;
	}
	j = json_pack("{s:o, s:b, s:o}", "endpoint",
	    jsontext_string(row->endpoint), "ok", 0, "error",
	    output_error(&row->error));
	if (row->id != 0)
		(void)json_object_set_new(
		    j, "id", json_integer((json_int_t)row->id));
	if (row->server != 0)
		(void)json_object_set_new(
		    j, "server", json_integer((json_int_t)row->server));
	return j;
}

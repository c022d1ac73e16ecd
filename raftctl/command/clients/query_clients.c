/*
 * query_clients.c - ask the servers for their users and connections.
 */
#include "raftctl/command/clients/query_clients.h"

#include <event2/event.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/cli/many_calls.h"
#include "raftctl/command/members/groups/placement.h"
#include "raftctl/lib/base/event_loop.h"
#include "raftctl/lib/base/text/jsontext.h"

/* The requests to one replica. */
struct replica {
	struct survey *survey;
	const struct member_answer_row *server;
	uint32_t group;
	struct client_set *set;
	struct client *client;
	bool is_paged;
	bool has_failed;
};

struct survey {
	const struct cli *cli;
	struct clients_query *query;
	struct event_base *base;
	struct replica replica[CLI_QUESTIONS_MAX];
	unsigned count, pending;
};

void
clients_put_params(struct mp_buf *b, const char *after)
{
	mp_put_array(b, 1);
	mp_put_map(b, 1 + (after != NULL));
	mp_put_kv_bool(b, "load", true);
	if (after != NULL)
		mp_put_kv_str(b, "after", after);
}

static void
add_omission(struct clients_query *q, const char *part, const char *cause)
{
	char text[1024];

	(void)snprintf(text, sizeof(text), "%s: %s", part, cause);
	(void)json_array_append_new(q->omissions, jsontext_string(text));
}

static const char *
get_cause(const struct wire_error *e)
{
	return e->cause[0] != '\0' ? e->cause : e->message;
}

/* ---- one replica --------------------------------------------------------- */

static void
fail_replica(struct replica *r, const char *cause)
{
	char part[64];

	(void)snprintf(part, sizeof(part), "group %u on server %llu", r->group,
	    (unsigned long long)r->server->id);
	if (!r->has_failed)
		add_omission(r->survey->query, part, cause);
	r->has_failed = true;
}

static void
handle_error(struct replica *r, const struct wire_error *e)
{
	/* The server runs no replica, or the group was just removed. */
	if (e->status == WIRE_NO_LEADER || e->status == WIRE_USAGE)
		return;
	r->survey->query->is_denied |= e->status == WIRE_DENIED;
	fail_replica(r, get_cause(e));
}

/* Append the rows of a result to a list.  Return the last one, or NULL. */
static json_t *
add_rows(struct replica *r, struct mp_span result, json_t *list)
{
	json_t *rows = output_json(result, r->survey->cli->encoding), *row;
	json_t *last = NULL;
	size_t i;

	if (json_is_array(rows))
		r->survey->query->has_answer = true;
	else
		fail_replica(r, "the response is malformed");
	json_array_foreach(rows, i, row)
	{
		(void)json_object_set_new(
		    row, "server", json_integer((json_int_t)r->server->id));
		(void)json_object_set_new(row, "group", json_integer(r->group));
		if (json_is_object(row) && json_array_append(list, row) == 0)
			last = row;
	}
	json_decref(rows);
	return last;
}

static void
send_request(
    struct replica *r, const char *method, struct mp_buf *params, client_cb *cb)
{
	if (params->failed ||
	    client_call(r->client, method, mp_span(params->data, params->len),
		CLIENT_READ | CLIENT_ONCE,
		(uint32_t)cli_request_ms(r->survey->query->limit_ms), cb,
		r) < 0)
		fail_replica(r, "out of memory");
	else
		r->survey->pending++;
	mp_buf_release(params);
}

static void
users_cb(const struct client_reply *reply, void *ctx)
{
	struct replica *r = ctx;

	r->survey->pending--;
	if (reply->status == WIRE_OK)
		(void)add_rows(r, reply->result, r->survey->query->users);
	else
		handle_error(r, reply->error);
}

/*
 * Add the connections, and request the next page if there is one.  Pages need
 * more requests, so use them only after TOO_LARGE.
 */
static void
connections_cb(const struct client_reply *reply, void *ctx)
{
	struct replica *r = ctx;
	struct mp_buf params = {0};
	const char *after = NULL;
	json_t *last;

	r->survey->pending--;
	if (reply->status == WIRE_OK) {
		last =
		    add_rows(r, reply->result, r->survey->query->connections);
		if (r->is_paged)
			after =
			    json_string_value(json_object_get(last, "client"));
	} else if (reply->status == WIRE_TOO_LARGE && !r->is_paged) {
		r->is_paged = true;
		after = "";
	} else {
		handle_error(r, reply->error);
	}
	if (after == NULL)
		return;
	clients_put_params(&params, after);
	send_request(r, "clients", &params, connections_cb);
}

static void
ask_replica(struct replica *r)
{
	const struct clients_query *q = r->survey->query;
	char group[12];
	const struct client_config config = {.endpoints = r->server->endpoint,
	    .group = group,
	    .delay = cli_link_delay()};
	struct errtext et = {"out of memory"};
	struct mp_buf params = {0};

	(void)snprintf(group, sizeof(group), "%u", r->group);
	if (r->survey->base == NULL ||
	    client_set_new(r->survey->base, &config, &r->set, &et) < 0 ||
	    (r->client = client_new(r->set, 0)) == NULL) {
		fail_replica(r, et.text);
		return;
	}
	mp_put_array(&params, 1);
	mp_put_map(&params, 1);
	mp_put_kv_u64(&params, "limit", q->users_max);
	send_request(r, "clients.users", &params, users_cb);
	if (!q->wants_connections)
		return;
	mp_buf_init(&params);
	clients_put_params(&params, NULL);
	send_request(r, "clients", &params, connections_cb);
}

/* ---- all replicas -------------------------------------------------------- */

static void
finish_batch(struct survey *s)
{
	while (s->pending > 0 && event_base_loop(s->base, EVLOOP_ONCE) == 0)
		continue;
	if (s->pending > 0)
		add_omission(
		    s->query, "some groups", "the event loop has failed");
	for (unsigned i = 0; i < s->count; i++) {
		client_free(s->replica[i].client);
		client_set_free(s->replica[i].set);
	}
	s->count = s->pending = 0;
}

/* Ask all servers about a group.  0 means the group in each server's status. */
static void
ask_group(
    struct survey *s, const struct member_answers *servers, uint32_t group)
{
	for (unsigned i = 0; i < servers->count; i++) {
		const struct member_answer_row *server = &servers->rows[i];

		if (server->status == NULL)
			continue;
		if (s->count >= cli_questions_at_once())
			finish_batch(s);
		s->replica[s->count] = (struct replica){.survey = s,
		    .server = server,
		    .group = group != 0 ? group
					: (uint32_t)jsontext_integer(
					      server->status, "group")};
		ask_replica(&s->replica[s->count++]);
	}
}

static void
ask_other_groups(
    struct cli *cli, struct survey *s, const struct member_answers *servers)
{
	struct placement p = {0};
	struct cli own = *cli;
	struct wire_error e = {0};

	own.timeout_ms = 2 * cli_request_ms(s->query->limit_ms);
	cli_restart_timeout(&own);
	if (placement_peek_registry(&own, &p, &e) != WIRE_OK)
		add_omission(s->query, "the other groups", get_cause(&e));
	cli->sync = own.sync;
	for (unsigned i = 0; i < p.count; i++)
		ask_group(s, servers, p.group[i].record.id);
	finish_batch(s);
	placement_release(&p);
}

static void
note_silent_servers(
    struct clients_query *q, const struct member_answers *servers)
{
	char part[sizeof(servers->rows->endpoint) + 32];

	for (unsigned i = 0; i < servers->count; i++) {
		const struct member_answer_row *row = &servers->rows[i];

		if (row->id != 0)
			(void)snprintf(part, sizeof(part), "server %llu",
			    (unsigned long long)row->id);
		else
			(void)snprintf(
			    part, sizeof(part), "server %s", row->endpoint);
		if (row->status == NULL)
			add_omission(q, part, get_cause(&row->error));
	}
}

void
query_clients(struct cli *cli, const struct member_answers *servers,
    struct clients_query *q)
{
	struct survey s = {.cli = cli, .query = q, .base = event_loop_new()};

	q->users = json_array();
	q->connections = json_array();
	q->omissions = json_array();
	note_silent_servers(q, servers);
	ask_group(&s, servers, 0);
	finish_batch(&s);
	if (!servers->members_known)
		add_omission(q,
		    "other groups, and servers that are no endpoints",
		    "the members are unknown without a leader");
	else if (q->wants_all_groups && client_group(cli->group) == NULL)
		ask_other_groups(cli, &s, servers);
	if (s.base != NULL)
		event_base_free(s.base);
}

void
clients_query_release(struct clients_query *q)
{
	json_decref(q->users);
	json_decref(q->connections);
	json_decref(q->omissions);
}

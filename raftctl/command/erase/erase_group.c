/*
 * erase_group.c - the requests with which `erase` removes the deleted data of
 * one group from all of its replicas.
 */
#include "raftctl/command/erase/erase_group.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/members/groups/placement.h"
#include "raftctl/command/members/voters/query_members.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/records/topic_keys.h"

/* Wait for a topic's min.compaction.lag.ms only if it is this short. */
#define LAG_MS_MAX 30000

struct cli
erasure_select_group(const struct cli *cli, const char *group)
{
	struct cli in = placement_select_group(cli, group);

	cli_restart_timeout(&in);
	return in;
}

/* Return the result as JSON, or NULL with the reason in *e. */
static json_t *
call(struct cli *cli, const char *method, const struct mp_buf *params,
    unsigned flags, struct wire_error *e)
{
	struct client_answer a;
	json_t *result = NULL;

	if (cli_try_call(cli, method, params, flags, cli_left_ms(cli), &a) ==
	    WIRE_OK)
		result = output_json(
		    mp_span(a.result.data, a.result.len), OUTPUT_AUTO);
	*e = a.error;
	if (a.status == WIRE_OK && result == NULL)
		*e = (struct wire_error){.status = WIRE_PROTOCOL_ERROR,
		    .message = "the response is invalid"};
	mp_buf_release(&a.result);
	return result;
}

/* ---- replicas ------------------------------------------------------------ */

/* Add a member to the list.  Take ownership of its response, or use *e. */
static void
add_replica(struct erasure *g, const struct member_answer_row *row,
    json_t *response, const struct wire_error *e)
{
	char text[WIRE_ERROR_TEXT_MAX];

	if (response == NULL)
		response = json_pack("{s:o, s:i}", "error",
		    jsontext_string(wire_error_text(e, text)), "status",
		    (int)e->status);
	(void)json_object_set_new(
	    response, "id", json_integer((json_int_t)row->id));
	(void)json_object_set_new(response, "server",
	    row->server != 0 ? json_integer((json_int_t)row->server)
			     : json_null());
	(void)json_object_set_new(
	    response, "endpoint", jsontext_string(row->endpoint));
	(void)json_array_append_new(g->replicas, response);
}

/* Call a method with an index on one member.  Return as call() does. */
static json_t *
call_member(const struct cli *cli, const struct erasure *g, uint64_t id,
    const char *endpoint, const char *method, uint64_t index,
    struct wire_error *e)
{
	struct cli one = erasure_select_group(cli, g->number);
	struct mp_buf params;
	json_t *response;

	one.endpoints = endpoint;
	one.is_about_server = true;
	one.first = 0;
	mp_buf_init(&params);
	mp_put_array(&params, 1);
	mp_put_u64(&params, index);
	response = call(&one, method, &params, CLIENT_READ | CLIENT_ONCE, e);
	if (response != NULL && jsontext_u64(response, "id") != id) {
		json_decref(response);
		response = NULL;
		*e = (struct wire_error){.status = WIRE_UNREACHABLE,
		    .message = "another member has responded"};
	}
	mp_buf_release(&params);
	client_sync_close(one.sync);
	return response;
}

static void
order_replica(const struct cli *in, struct erasure *g,
    const struct member_answer_row *row)
{
	struct wire_error e;
	json_t *response =
	    call_member(in, g, row->id, row->endpoint, "erase", g->index, &e);

	add_replica(g, row, response, &e);
}

/* Ask for the members each time, because a new one can get old records. */
static void
ask_replicas(struct cli *cli, struct erasure *g, bool orders)
{
	struct cli in = erasure_select_group(cli, g->number);
	struct member_answers s;

	json_decref(g->replicas);
	g->replicas = json_array();
	if (query_members(&in, "status", &s, &g->error) == WIRE_OK &&
	    !s.members_known)
		g->error = s.members_error;
	for (unsigned i = 0; i < s.count && s.members_known; i++) {
		const struct member_answer_row *row = &s.rows[i];

		if (orders && row->status != NULL)
			order_replica(&in, g, row);
		else
			add_replica(
			    g, row, json_incref(row->status), &row->error);
	}
	member_answers_release(&s);
	client_sync_close(in.sync);
}

void
erasure_read_status(struct cli *cli, struct erasure *g)
{
	ask_replicas(cli, g, false);
}

void
erasure_poll(struct cli *cli, struct erasure *g)
{
	ask_replicas(cli, g, true);
}

/* ---- the beginning ------------------------------------------------------- */

/* Wait until the Kafka service has removed the deleted topics from a group. */
static void
await_removals(struct cli *cli, struct erasure *g)
{
	struct cli first = erasure_select_group(cli, "1");
	struct mp_buf params;
	const char *note;
	char prefix[64];
	json_t *page;

	(void)snprintf(
	    prefix, sizeof(prefix), OWN_KEYS_REMOVED "%s/", g->number);
	mp_buf_init(&params);
	mp_put_array(&params, 2);
	mp_put_str(&params, prefix);
	mp_put_map(&params, 1);
	mp_put_kv_u64(&params, "limit", 1);
	for (;;) {
		page = call(&first, "list", &params, CLIENT_READ, &g->error);
		note = json_string_value(json_object_get(
		    json_array_get(json_object_get(page, "records"), 0),
		    "key"));
		if (note == NULL || cli_left_ms(&first) <= 2 * ERASE_POLL_MS)
			break;
		json_decref(page);
		cli_sleep(ERASE_POLL_MS);
	}
	if (note != NULL) {
		g->error = (struct wire_error){.status = WIRE_TIMEOUT};
		(void)snprintf(g->error.message, sizeof(g->error.message),
		    "the Kafka service of its leader has not removed the "
		    "deleted topic '%.120s' yet",
		    note + MIN(strlen(prefix), strlen(note)));
	}
	json_decref(page);
	mp_buf_release(&params);
	client_sync_close(first.sync);
}

static void
erase_history(struct cli *in, struct erasure *g)
{
	struct mp_buf params;

	mp_buf_init(&params);
	mp_put_array(&params, 1);
	mp_put_map(&params, 0);
	json_decref(
	    call(in, "history.erase", &params, CLIENT_SESSION, &g->error));
	mp_buf_release(&params);
}

/* Return the status of the leader, or NULL. */
static json_t *
find_leader(const struct erasure *g)
{
	json_t *status;
	size_t i;

	json_array_foreach(g->replicas, i, status)
	{
		if (jsontext_u64(status, "leader") ==
		    jsontext_u64(status, "id"))
			return status;
	}
	return NULL;
}

void
erasure_ask_leader(struct cli *cli, struct erasure *g, uint64_t index)
{
	json_t *leader = find_leader(g);

	json_decref(g->compaction);
	g->compaction = NULL;
	if (leader != NULL)
		g->compaction = call_member(cli, g, jsontext_u64(leader, "id"),
		    json_string_value(json_object_get(leader, "endpoint")),
		    "erase.compact", index, &g->error);
	else if (g->error.status == WIRE_OK)
		g->error = (struct wire_error){.status = WIRE_UNREACHABLE,
		    .message = "its leader does not respond"};
}

/* Return true if waiting can complete the compactions. */
static bool
awaits_compaction(const struct erasure *g)
{
	if (g->compaction == NULL)
		return g->error.status != WIRE_METHOD &&
		       g->error.status != WIRE_DENIED;
	return !json_is_true(json_object_get(g->compaction, "done")) &&
	       !erasure_is_held_by_lag(g);
}

bool
erasure_is_held_by_lag(const struct erasure *g)
{
	const char *waits =
	    json_string_value(json_object_get(g->compaction, "waits"));

	return waits != NULL && strcmp(waits, "lag") == 0 &&
	       jsontext_u64(g->compaction, "lag_ms") > LAG_MS_MAX;
}

/*
 * Let the leader compact the records up to `index`.  A leader that is silent
 * gets the usual time limit.  If the compactions stay unfinished, the erasure
 * still removes the other data.
 */
static void
await_compaction(struct cli *cli, struct erasure *g, uint64_t patience_ms)
{
	uint64_t advanced_ms = mono_ms(), heard_ms = advanced_ms, progress = 0;

	for (;;) {
		erasure_read_status(cli, g);
		erasure_ask_leader(cli, g, g->index);
		if (g->compaction != NULL)
			heard_ms = mono_ms();
		if (g->compaction != NULL &&
		    jsontext_u64(g->compaction, "progress") != progress) {
			progress = jsontext_u64(g->compaction, "progress");
			advanced_ms = heard_ms;
		}
		if (!awaits_compaction(g) ||
		    mono_ms() - advanced_ms >= patience_ms ||
		    mono_ms() - heard_ms >= cli_limit_ms(cli))
			break;
		cli_sleep(ERASE_POLL_MS);
	}
	if (g->error.status == WIRE_METHOD)
		g->error.status = WIRE_OK;
}

/* Set `index` to an entry after all acknowledged writes, or to 0. */
static void
read_index(struct cli *cli, struct erasure *g)
{
	struct cli in = erasure_select_group(cli, g->number);
	json_t *read = NULL;

	if (!g->streams)
		erase_history(&in, g);
	if (g->error.status == WIRE_OK)
		read = call(&in, "backup.index", NULL, CLIENT_READ, &g->error);
	g->index = jsontext_u64(read, "index");
	json_decref(read);
	client_sync_close(in.sync);
}

void
erasure_begin(struct cli *cli, struct erasure *g, uint64_t patience_ms)
{
	g->error = (struct wire_error){.status = WIRE_OK};
	if (g->streams)
		await_removals(cli, g);
	read_index(cli, g);
	if (!g->streams || g->index == 0)
		return;
	await_compaction(cli, g, patience_ms);
	read_index(cli, g);
	if (g->index == 0)
		return;
	/* An uncommitted copy can contain records that were just deleted. */
	erasure_read_status(cli, g);
	g->index = MAX(g->index, jsontext_u64(find_leader(g), "last"));
}

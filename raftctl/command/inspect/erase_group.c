/*
 * erase_group.c - the requests with which `erase` removes the deleted data of
 * one group from all of its replicas.
 */
#include "raftctl/command/inspect/erase_group.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "raftctl/command/members/placement.h"
#include "raftctl/command/members/query_members.h"
#include "raftctl/lib/base/jsontext.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/wire/topic_keys.h"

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
	(void)json_object_set_new(
	    response, "endpoint", jsontext_string(row->endpoint));
	(void)json_array_append_new(g->replicas, response);
}

static void
order_replica(const struct cli *in, struct erasure *g,
    const struct member_answer_row *row)
{
	struct cli one = erasure_select_group(in, g->number);
	struct wire_error e;
	struct mp_buf params;
	json_t *response;

	one.endpoints = row->endpoint;
	one.is_about_server = true;
	one.first = 0;
	mp_buf_init(&params);
	mp_put_array(&params, 1);
	mp_put_u64(&params, g->index);
	response = call(&one, "erase", &params, CLIENT_READ | CLIENT_ONCE, &e);
	if (response != NULL && jsontext_u64(response, "id") != row->id) {
		json_decref(response);
		response = NULL;
		e = (struct wire_error){.status = WIRE_UNREACHABLE,
		    .message = "another member has responded"};
	}
	add_replica(g, row, response, &e);
	mp_buf_release(&params);
	client_sync_close(one.sync);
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

/* Return the last entry of the leader's log, or 0. */
static uint64_t
get_leader_last(const struct erasure *g)
{
	json_t *status;
	size_t i;

	json_array_foreach(g->replicas, i, status)
	{
		if (jsontext_u64(status, "leader") ==
		    jsontext_u64(status, "id"))
			return jsontext_u64(status, "last");
	}
	return 0;
}

void
erasure_begin(struct cli *cli, struct erasure *g)
{
	struct cli in;
	json_t *read = NULL;

	g->error = (struct wire_error){.status = WIRE_OK};
	if (g->streams)
		await_removals(cli, g);
	in = erasure_select_group(cli, g->number);
	if (!g->streams)
		erase_history(&in, g);
	if (g->error.status == WIRE_OK)
		read = call(&in, "backup.index", NULL, CLIENT_READ, &g->error);
	g->index = jsontext_u64(read, "index");
	json_decref(read);
	client_sync_close(in.sync);
	/* An uncommitted copy can contain records that were just deleted. */
	if (g->streams && g->index != 0) {
		erasure_read_status(cli, g);
		g->index = MAX(g->index, get_leader_last(g));
	}
}

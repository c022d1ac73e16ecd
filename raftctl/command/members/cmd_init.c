/*
 * cmd_init.c - init: found a new cluster with empty servers.
 *
 * The command collects the identities of the servers, and sends the whole list
 * to each one.  The servers decide, see raftd/host/dispatch/found_cluster.h.
 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/voters/member_list.h"
#include "raftctl/lib/base/text/json_member.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/client/servers/discover.h"
#include "raftctl/lib/client/servers/endpoint.h"

#define POLL_MS 50
#define ID_TEXT_MAX 33 /* a cluster ID in hexadecimal, with its NUL */

struct founder {
	const char *endpoint;
	json_t *status;
	long long id;
};

struct founding {
	struct founder founder[MEMBERS_MAX];
	unsigned count;
	char cluster[ID_TEXT_MAX];
	bool has_started; /* the cluster has had a leader */
	bool if_absent;
};

const struct program_option cmd_init_options[] = {
    {"if-absent", 0, NULL, "succeed if the servers are already a cluster"},
    {0},
};

/* Call a method on one server.  Return the result, or NULL and set *e. */
static json_t *
call_server(const struct cli *cli, const char *endpoint, const char *method,
    const struct mp_buf *params, struct wire_error *e)
{
	struct client_answer a;
	struct cli one = *cli;
	json_t *result = NULL;

	one.endpoints = endpoint;
	one.first = 0;
	one.sync = NULL;
	/* Both methods are safe to repeat, like a read. */
	if (cli_try_call(&one, method, params, CLIENT_READ, UINT32_MAX, &a) !=
	    WIRE_OK)
		*e = a.error;
	else if ((result = output_json(mp_span(a.result.data, a.result.len),
		      OUTPUT_AUTO)) == NULL)
		(void)wire_fail(e, WIRE_PROTOCOL_ERROR, WIRE_REASON_NONE,
		    "malformed response to '%s'", method);
	mp_buf_release(&a.result);
	client_sync_close(one.sync);
	return result;
}

/* Insert the server at an endpoint, by ID.  Return -1, or the exit status. */
static int
add_founder(struct cli *cli, struct founding *f, const char *endpoint)
{
	struct wire_error e;
	json_t *status = call_server(cli, endpoint, "status", NULL, &e);
	struct founder *at = f->founder, *end = f->founder + f->count;
	const long long id = jsontext_integer(status, "id");
	int exit_status = -1;

	if (status == NULL)
		return cli_error(cli, &e);
	while (at < end && at->id < id)
		at++;
	if (at < end && at->id == id) {
		if (strcmp(json_member_text(at->status, "uuid"),
			json_member_text(status, "uuid")) != 0)
			exit_status = cli_fail(cli, WIRE_CONDITION,
			    "the servers at %s and %s both have the ID %lld",
			    at->endpoint, endpoint, id);
	} else if (f->count == MEMBERS_MAX) {
		exit_status = cli_usage(
		    cli, "a cluster has at most %d servers", MEMBERS_MAX);
	} else {
		memmove(at + 1, at, (size_t)(end - at) * sizeof(*at));
		*at = (struct founder){endpoint, json_incref(status), id};
		f->count++;
	}
	json_decref(status);
	return exit_status;
}

static void
put_params(struct mp_buf *b, const struct founding *f, bool is_dry_run)
{
	mp_put_array(b, 2);
	mp_put_array(b, f->count);
	for (unsigned i = 0; i < f->count; i++) {
		json_t *status = f->founder[i].status;

		mp_put_map(b, 3);
		mp_put_kv_u64(b, "id", (uint64_t)f->founder[i].id);
		mp_put_kv_str(
		    b, "address", json_member_text(status, "address"));
		mp_put_kv_str(b, "uuid", json_member_text(status, "uuid"));
	}
	mp_put_map(b, 1);
	mp_put_kv_bool(b, "dry_run", is_dry_run);
}

/* Send the list to each server.  Return false after the first error. */
static bool
send_list(const struct cli *cli, struct founding *f, bool is_dry_run,
    struct wire_error *e)
{
	struct mp_buf b;
	unsigned i;

	mp_buf_init(&b);
	put_params(&b, f, is_dry_run);
	for (i = 0; i < f->count; i++) {
		json_t *result =
		    call_server(cli, f->founder[i].endpoint, "init", &b, e);

		if (result == NULL)
			break;
		(void)snprintf(f->cluster, sizeof(f->cluster), "%s",
		    json_member_text(result, "cluster"));
		if (json_is_true(json_object_get(result, "started")))
			f->has_started = true;
		json_decref(result);
	}
	mp_buf_release(&b);
	return i == f->count;
}

/* Return NULL if a server is a working voter of the cluster, else why not. */
static const char *
find_obstacle(const struct founding *f, json_t *status)
{
	json_t *problem =
	    json_array_get(json_object_get(status, "problems"), 0);

	if (json_is_string(problem))
		return json_string_value(problem);
	if (strcmp(json_member_text(status, "cluster"), f->cluster) != 0)
		return "it belongs to another cluster";
	if (!json_is_true(json_object_get(status, "ready")) ||
	    jsontext_integer(status, "applied") < 2)
		return "it has no entry from a leader yet";
	return NULL;
}

/* Wait until a server works.  Return -1, or the exit status. */
static int
await_founder(
    struct cli *cli, const struct founding *f, const struct founder *s)
{
	struct wire_error e;
	char why[sizeof(e.message)] = "it does not respond";

	do {
		json_t *status =
		    call_server(cli, s->endpoint, "status", NULL, &e);
		const char *obstacle =
		    status != NULL ? find_obstacle(f, status) : why;

		if (obstacle != NULL && obstacle != why)
			(void)snprintf(why, sizeof(why), "%s", obstacle);
		json_decref(status);
		if (obstacle == NULL)
			return -1;
		cli_sleep(POLL_MS);
	} while (!cli_timed_out(cli));
	return cli_fail(cli, WIRE_TIMEOUT,
	    "timeout: server %lld does not work yet (%.140s); see 'raftctl "
	    "doctor', and run 'init' again",
	    s->id, why);
}

/* Return true if a configuration has exactly the listed servers. */
static bool
has_same_members(const struct founding *f, json_t *config)
{
	json_t *members = json_object_get(config, "members");

	for (unsigned i = 0; i < f->count; i++) {
		json_t *m = json_array_get(members, i);

		if (jsontext_integer(m, "id") != f->founder[i].id ||
		    strcmp(json_member_text(m, "address"),
			json_member_text(f->founder[i].status, "address")) != 0)
			return false;
	}
	return json_array_size(members) == f->count;
}

/*
 * Return true if the servers are all members of one cluster that has had a
 * leader, and store its ID.  Empty members have no ID until they are contacted.
 */
static bool
find_existing(struct founding *f)
{
	const char *cluster = NULL;
	json_t *newest = NULL;

	for (unsigned i = 0; i < f->count; i++) {
		json_t *status = f->founder[i].status,
		       *config = json_object_get(status, "config");
		const char *id = json_member_text(status, "cluster");

		if (id[strspn(id, "0")] == '\0')
			continue;
		if (cluster != NULL && strcmp(cluster, id) != 0)
			return false;
		cluster = id;
		if (jsontext_integer(status, "last") > 1 &&
		    jsontext_integer(config, "index") >=
			jsontext_integer(newest, "index"))
			newest = config;
	}
	if (newest == NULL || !has_same_members(f, newest))
		return false;
	(void)snprintf(f->cluster, sizeof(f->cluster), "%s", cluster);
	return true;
}

static int
found_cluster(struct cli *cli, struct founding *f)
{
	static const struct output_column columns[] = {
	    {"CLUSTER", "cluster"}, {0}};
	struct wire_error e;
	int status = -1;

	if (f->if_absent && find_existing(f))
		f->has_started = true;
	else if (!send_list(cli, f, true, &e))
		return cli_error(cli, &e);
	/* Once the cluster has run, an empty founder may be an old copy of its
	 * directory.  It must get its vote from a leader. */
	if (f->has_started) {
		if (!f->if_absent)
			cli_warn(cli,
			    "these servers have already founded their cluster");
	} else if (!send_list(cli, f, false, &e)) {
		cli_warn(cli, "the cluster may be partly founded: run 'init' "
			      "again");
		return cli_error(cli, &e);
	}
	for (unsigned i = 0; i < f->count && status < 0; i++)
		status = await_founder(cli, f, &f->founder[i]);
	if (status < 0 && cli_wants_record(cli))
		cli_print_record(cli,
		    json_pack("{s:s, s:b}", "cluster", f->cluster, "founded",
			!f->has_started),
		    columns);
	return status < 0 ? 0 : status;
}

/* Resolve and split the endpoints.  Return -1, or the exit status. */
static int
list_endpoints(struct cli *cli, struct endpoint **list, unsigned *count)
{
	struct errtext et = {"out of memory"};
	char *found = NULL;
	int error;

	if (cli->endpoints == NULL || cli->endpoints[0] == '\0')
		return cli_usage(cli,
		    "'init' needs the client addresses of all "
		    "servers: use -s ADDR,...");
	error = discover(cli->endpoints, cli_left_ms(cli), &found, &et);
	if (error == 0)
		error = endpoint_parse_list(
		    found != NULL ? found : cli->endpoints, list, count, &et);
	free(found);
	return error < 0
		   ? cli_fail(cli, cli_client_status(error), "%s", et.text)
		   : -1;
}

int
cmd_init(struct cli *cli, int argc, char **argv)
{
	struct founding f = {.count = 0};
	struct endpoint *endpoint = NULL;
	unsigned count = 0;
	int option, status = -1;

	while ((option = cli_next_option(cli, argc, argv)) >= 0)
		f.if_absent = true;
	if (option == CLI_EXIT)
		return cli->status;
	if (optind < argc)
		return cli_usage(cli, "'init' takes no operands");
	if (client_group(cli->group) != NULL)
		status = cli_usage(cli, "'init' founds a whole cluster: create "
					"a group with 'raftctl group add'");
	if (status < 0)
		status = list_endpoints(cli, &endpoint, &count);
	for (unsigned i = 0; i < count && status < 0; i++)
		status = add_founder(cli, &f, endpoint[i].text);
	if (status < 0)
		status = found_cluster(cli, &f);
	for (unsigned i = 0; i < f.count; i++)
		json_decref(f.founder[i].status);
	free(endpoint);
	return status;
}

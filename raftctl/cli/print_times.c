/*
 * print_times.c - --explain: print how long each part of a request took.
 *
 * The servers report how they spent the time between receiving the request and
 * responding.  This program adds the times that it has measured itself.  Any
 * time that neither the servers nor this program can measure is printed as
 * "left over".
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/cli/cli.h"
#include "raftctl/lib/base/text/jsontext.h"

/*
 * The label of each part.  print_part() appends the server ID, if the part has
 * one.
 */
static const struct {
	const char *part, *text;
} texts[] = {
    {"connecting", "connecting"},
    {"trying", "earlier attempts, including the pauses between them"},
    {"queueing", "queueing at"},
    {"gathering", "waiting for more writes at"},
    {"waiting", "waiting for the requested event, at"},
    {"forwarding", "processing the forwarded request at"},
    {"confirming", "confirming the leader; the last response came from"},
    {"leader_sync", "disk sync on the leader,"},
    {"network", "network to and from"},
    {"follower_sync", "disk sync on the follower,"},
    {"majority", "waiting for a majority, at"},
    {"applying", "applying at"},
    {"answering", "answering at"},
    {"left_over", "left over, on the way to the server and back"},
};

/*
 * Convert microseconds to milliseconds.  All times are whole microseconds, so
 * that the parts add up exactly to the total.
 */
static json_t *
ms_json(uint64_t us)
{
	return json_real((double)us / 1000);
}

static void
add_part(json_t *parts, const char *name, json_t *server, uint64_t us)
{
	(void)json_array_append_new(
	    parts, json_pack("{s:s, s:o, s:o}", "part", name, "server", server,
		       "ms", ms_json(us)));
}

static uint64_t
get_us(json_t *object, const char *key)
{
	return (uint64_t)json_integer_value(json_object_get(object, key)) /
	       1000;
}

/*
 * Append the server's timings for each part of the request to `parts`.  Return
 * the sum of these timings.
 */
static uint64_t
add_server_parts(json_t *parts, json_t *explanation)
{
	uint64_t all = 0;
	json_t *t;
	size_t i;

	json_array_foreach(json_object_get(explanation, "parts"), i, t)
	{
		const char *name =
		    json_string_value(json_object_get(t, "part"));

		add_part(parts, name != NULL ? name : "?",
		    json_integer(
			json_integer_value(json_object_get(t, "server"))),
		    get_us(t, "ns"));
		all += get_us(t, "ns");
	}
	return all;
}

/*
 * List the servers that have stored the write on disk, and how long each server
 * took.  The duration is null for a server that has not reported it.
 */
static json_t *
stores_json(json_t *explanation)
{
	static const char *const times[][2] = {
	    {"took_ns", "took_ms"}, {"sync_ns", "sync_ms"}};
	json_t *list = json_array(), *s, *row;
	size_t i;

	json_array_foreach(json_object_get(explanation, "stores"), i, s)
	{
		row = json_pack("{s:I, s:o}", "server",
		    json_integer_value(json_object_get(s, "server")),
		    "after_ms", ms_json(get_us(s, "after_ns")));
		for (size_t k = 0; k < 2; k++)
			(void)json_object_set_new(row, times[k][1],
			    get_us(s, "took_ns") > 0
				? ms_json(get_us(s, times[k][0]))
				: json_null());
		(void)json_array_append_new(list, row);
	}
	return list;
}

static json_t *
times_json(
    const struct client_times *t, const char *method, const char *endpoint)
{
	json_t *explanation =
	    t->spent.len > 0 ? output_json(t->spent, OUTPUT_AUTO) : NULL;
	json_t *parts = json_array(), *j;
	uint64_t all = t->total_ns / 1000, known = t->connecting_ns / 1000;

	add_part(parts, "connecting", json_null(), known);
	if (t->attempts != 1) {
		add_part(parts, "trying", json_null(), t->trying_ns / 1000);
		known += t->trying_ns / 1000;
	}
	known += add_server_parts(parts, explanation);
	add_part(
	    parts, "left_over", json_null(), all > known ? all - known : 0);
	j = json_pack("{s:s, s:o, s:b, s:o, s:o, s:o}", "method", method,
	    "endpoint", jsontext_string(endpoint), "explained",
	    explanation != NULL, "total_ms", ms_json(all), "parts", parts,
	    "stores", stores_json(explanation));
	json_decref(explanation);
	return j;
}

static double
get_number(json_t *object, const char *key)
{
	return json_number_value(json_object_get(object, key));
}

static void
print_part(json_t *p, const char *noun)
{
	const char *name = json_string_value(json_object_get(p, "part"));
	const char *text = name;
	json_t *server = json_object_get(p, "server");

	for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++)
		if (strcmp(texts[i].part, name) == 0)
			text = texts[i].text;
	fprintf(stderr, "%10.3f  %s", get_number(p, "ms"), text);
	if (json_is_integer(server))
		fprintf(stderr, " %s %lld", noun,
		    (long long)json_integer_value(server));
	fprintf(stderr, "\n");
}

static void
print_store(json_t *s, const char *noun)
{
	fprintf(stderr, "%10.3f  at %s %.0f", get_number(s, "after_ms"), noun,
	    get_number(s, "server"));
	if (json_is_number(json_object_get(s, "took_ms")))
		fprintf(stderr,
		    ", which took %.3f, including %.3f for its sync\n",
		    get_number(s, "took_ms"), get_number(s, "sync_ms"));
	else
		fprintf(stderr, ", which has reported no details\n");
}

/* Print the times.  `noun` says what the IDs are. */
static void
print_times_text(json_t *j, const struct client_times *t, const char *endpoint,
    const char *noun)
{
	json_t *p, *list = json_object_get(j, "stores");
	size_t i;

	fprintf(stderr, "%s took %.3f ms:\n",
	    json_string_value(json_object_get(j, "method")),
	    get_number(j, "total_ms"));
	json_array_foreach(json_object_get(j, "parts"), i, p)
	    print_part(p, noun);
	if (json_array_size(list) > 0)
		fprintf(stderr, "time until the write was on disk:\n");
	json_array_foreach(list, i, p) print_store(p, noun);
	if (t->spent.len > 0)
		return;
	if (t->is_answered)
		fprintf(stderr,
		    "raftctl: %s has reported no timings: 'left over' "
		    "includes the time on that server\n",
		    endpoint);
	else
		fprintf(stderr, "raftctl: no server responded, so server-side "
				"times are unknown\n");
}

void
cli_print_times(const struct cli *cli, const char *method, const char *endpoint)
{
	const struct client_times *t = client_sync_times(cli->sync);
	json_t *j = times_json(t, method, endpoint);
	char *text;

	(void)fflush(stdout);
	if (cli->format != OUTPUT_JSON) {
		print_times_text(
		    j, t, endpoint, cli_group(cli) > 1 ? "member" : "server");
	} else {
		json_t *object = json_pack("{s:O}", "explain", j);

		text =
		    json_dumps(object, JSON_COMPACT | JSON_REAL_PRECISION(9));
		fprintf(stderr, "%s\n", text != NULL ? text : "{}");
		free(text);
		json_decref(object);
	}
	json_decref(j);
}

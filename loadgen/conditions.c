/*
 * conditions.c - describe the conditions of a measurement as JSON.
 */
#include "loadgen/conditions.h"

#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/shell_quote.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/program/output/output.h"
#include "raftctl/lib/program/version.h"

#define STATUS_MS 1000
#define STATUS_TRIPS 8 /* that a slow link adds to a limit */
/* Limits of the search for the first leader, which delays the load. */
#define LEADER_MS 100
#define LEADER_TRIES 3

static char *command_line; /* shell-quoted; never freed */

void
conditions_save_command(int argc, char **argv)
{
	size_t len;
	FILE *to = open_memstream(&command_line, &len);

	if (to == NULL)
		return;
	fputs("loadgen", to);
	for (int i = 1; i < argc; i++) {
		fputc(' ', to);
		shell_put_word(to, argv[i]);
	}
	(void)fclose(to);
}

json_t *
conditions_command(void)
{
	return command_line != NULL ? jsontext_string(command_line)
				    : json_null();
}

static json_t *
mix_json(const struct work_options *w)
{
	json_t *o = json_object();
	unsigned i;

	for (i = 0; i < WORK_OPS; i++)
		if (w->share[i] > 0)
			json_object_set_new(o, work_op_name((enum work_op)i),
			    json_integer(w->share[i]));
	return o;
}

static double
timeval_s(struct timeval tv)
{
	return (double)tv.tv_sec + (double)tv.tv_usec / 1e6;
}

static json_t *
conditions_json(const struct run_options *o)
{
	struct rusage ru = {0};
	struct utsname un = {0};
	json_t *c;

	(void)getrusage(RUSAGE_SELF, &ru);
	(void)uname(&un);
	c = json_pack("{s:s,s:i,s:s,s:o,s:s,s:I,s:I,s:I,s:o,s:s,s:I,s:s,"
		      "s:I,s:s,s:b,s:o,s:f,s:f,s:I,s:I,s:b,s:f,s:f}",
	    "version", raftkit_version, "cores",
	    (int)sysconf(_SC_NPROCESSORS_ONLN), "kernel", un.release,
	    "endpoints", jsontext_string(o->endpoints), "target",
	    run_target_names[o->target], "clients", (json_int_t)o->clients,
	    "pipeline", (json_int_t)o->pipeline, "connections",
	    (json_int_t)o->connections, "mix", mix_json(&o->work), "dist",
	    work_dist_name(o->work.dist), "keys", (json_int_t)o->work.keys,
	    "prefix", o->prefix, "value_size", (json_int_t)o->value_size,
	    "read", run_read_names[o->read], "load",
	    (int)(o->load || o->preloads), "rate",
	    o->rate > 0 ? json_real(o->rate) : json_null(), "warmup_s",
	    (double)o->warmup_ms / 1e3, "timeout_s",
	    (double)o->timeout_ms / 1e3, "limit_ops", (json_int_t)o->ops,
	    "seed", (json_int_t)(o->work.seed & INT64_MAX), "history",
	    (int)(o->history != NULL), "loadgen_user_s", timeval_s(ru.ru_utime),
	    "loadgen_sys_s", timeval_s(ru.ru_stime));
	if (c == NULL)
		return NULL;
	json_object_set_new(c, "command", conditions_command());
	json_object_set_new(
	    c, "values", json_string(run_values_names[o->values]));
	json_object_set_new(c, "watchers", json_integer(o->watchers));
	json_object_set_new(c, "lockers", json_integer(o->lockers));
	if (o->ops == 0)
		json_object_set_new(
		    c, "time_s", json_real((double)o->time_ms / 1e3));
	return c;
}

/*
 * Convert MessagePack to JSON.  The depth of this recursion is limited, because
 * mp_tree() refuses values with too many levels.
 */
static json_t *
to_json(const msgpack_object *o)
{
	json_t *j = NULL;
	uint32_t i;

	switch (o->type) {
	case MSGPACK_OBJECT_BOOLEAN:
		return json_boolean(o->via.boolean);
	case MSGPACK_OBJECT_POSITIVE_INTEGER:
	case MSGPACK_OBJECT_NEGATIVE_INTEGER:
		return json_integer((json_int_t)o->via.i64);
	case MSGPACK_OBJECT_FLOAT32:
	case MSGPACK_OBJECT_FLOAT64:
		return json_real(o->via.f64);
	case MSGPACK_OBJECT_STR:
		j = json_stringn(o->via.str.ptr, o->via.str.size);
		break;
	case MSGPACK_OBJECT_ARRAY:
		j = json_array();
		for (i = 0; i < o->via.array.size; i++)
			json_array_append_new(j, to_json(&o->via.array.ptr[i]));
		break;
	case MSGPACK_OBJECT_MAP:
		j = json_object();
		for (i = 0; i < o->via.map.size; i++) {
			const msgpack_object_kv *kv = &o->via.map.ptr[i];

			if (kv->key.type == MSGPACK_OBJECT_STR)
				json_object_setn_new(j, kv->key.via.str.ptr,
				    kv->key.via.str.size, to_json(&kv->val));
		}
		break;
	case MSGPACK_OBJECT_NIL:
	case MSGPACK_OBJECT_BIN:
	case MSGPACK_OBJECT_EXT:
		break;
	}
	return j != NULL ? j : json_null();
}

static json_t *
status_json(const char *endpoint, unsigned timeout_ms)
{
	static struct link_delay delay; /* all servers are on one link */
	const struct client_config config = {
	    .endpoints = endpoint, .delay = &delay};
	uint32_t known_ms;
	struct client_answer a = {0};
	struct client_sync *c;
	msgpack_object tree;
	msgpack_zone zone;
	json_t *j = NULL;

	if (client_sync_open(&config, &c, NULL) < 0)
		return NULL;
	/* Try again if the link has turned out to be too slow for the limit. */
	do
		known_ms = link_delay_ms(&delay);
	while (
	    client_sync_call(c, "status", mp_span(NULL, 0),
		CLIENT_READ | CLIENT_ONCE, timeout_ms + STATUS_TRIPS * known_ms,
		&a) == WIRE_UNREACHABLE &&
	    link_delay_ms(&delay) > known_ms);
	if (a.status == WIRE_OK && msgpack_zone_init(&zone, 1024)) {
		if (mp_tree(a.result.data, a.result.len, &zone, &tree) == 0)
			j = to_json(&tree);
		msgpack_zone_destroy(&zone);
	}
	mp_buf_release(&a.result);
	client_sync_close(c);
	return j;
}

json_t *
conditions_servers(const char *endpoints)
{
	json_t *all = json_array(), *j;
	struct endpoint *list;
	unsigned count, i;

	if (endpoint_parse_list(endpoints, &list, &count, NULL) < 0)
		return all;
	for (i = 0; i < count; i++) {
		j = status_json(list[i].text, STATUS_MS);
		if (!json_is_object(j)) {
			json_decref(j);
			j = json_pack("{s:b}", "ok", 0);
		}
		json_object_set_new(
		    j, "endpoint", jsontext_string(list[i].text));
		json_array_append_new(all, j);
	}
	free(list);
	return all;
}

json_t *
conditions_leader(const struct endpoint *list, unsigned count)
{
	json_t *leader = NULL, *status;
	json_int_t id, term;

	for (unsigned i = 0; i < count && i < LEADER_TRIES && leader == NULL;
	     i++) {
		status = status_json(list[i].text, LEADER_MS);
		if (json_unpack(status, "{s:I,s:I}", "leader", &id, "term",
			&term) == 0 &&
		    id > 0)
			leader = json_pack("{s:I,s:I}", "id", id, "term", term);
		json_decref(status);
	}
	return leader != NULL ? leader : json_null();
}

json_t *
conditions_result(const struct run *r, bool interrupted)
{
	json_t *j = tally_json(&r->tally, run_seconds(r)),
	       *c = conditions_json(r->opt);

	if (j == NULL || c == NULL) {
		json_decref(j);
		json_decref(c);
		return NULL;
	}
	json_object_set_new(
	    j, "began_ms", json_integer((json_int_t)r->began_ms));
	json_object_set_new(
	    j, "absent", json_integer((json_int_t)r->ops.absent));
	json_object_set_new(
	    j, "not_swapped", json_integer((json_int_t)r->ops.not_swapped));
	json_object_set_new(j, "late", json_integer((json_int_t)run_late(r)));
	json_object_set_new(j, "interrupted", json_boolean(interrupted));
	json_object_set_new(
	    c, "servers", conditions_servers(r->opt->endpoints));
	json_object_set_new(j, "conditions", c);
	return j;
}

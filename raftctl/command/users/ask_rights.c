/*
 * ask_rights.c - access rights, access check: ask a server about rights.
 */
#include "raftctl/command/users/ask_rights.h"

#include <string.h>

/* Make a call, and release the parameters.  Return NULL after an error. */
static json_t *
call(struct cli *cli, const char *method, struct mp_buf *params,
    struct wire_error *e)
{
	struct client_answer a;
	json_t *result = NULL;

	if (cli_try_call(cli, method, params, CLIENT_READ, UINT32_MAX, &a) !=
	    WIRE_OK)
		*e = a.error;
	else if ((result = output_json(mp_span(a.result.data, a.result.len),
		      cli->encoding)) == NULL)
		(void)wire_fail(e, WIRE_PROTOCOL_ERROR, WIRE_REASON_NONE,
		    "invalid response to '%s'", method);
	mp_buf_release(&a.result);
	if (params != NULL)
		mp_buf_release(params);
	return result;
}

static void
print_rows(const struct cli *cli, const json_t *rows,
    const struct output_column *columns)
{
	struct output_table t;
	json_t *row;
	size_t i;

	output_begin(&t, cli->format, columns);
	json_array_foreach(rows, i, row) output_record(&t, json_incref(row));
	output_end(&t);
}

/*
 * Add the rights that the client has only in another group.  Only the process
 * of that group knows both its name and its number, as rules can use either.
 */
static bool
add_group(const struct cli *cli, const char *group, json_t *rows, json_t *seen,
    struct wire_error *e)
{
	struct cli in = *cli;
	json_t *result, *row;
	const char *name;
	size_t i;

	if (json_object_get(seen, group) != NULL)
		return true;
	in.group = group;
	in.sync = NULL;
	result = call(&in, "access.rights", NULL, e);
	client_sync_close(in.sync);
	name = json_string_value(json_object_get(result, "group"));
	if (json_object_get(seen, name) == NULL)
		json_array_foreach(json_object_get(result, "rights"), i, row)
		{
			if (json_equal(json_object_get(row, "group"),
				json_object_get(result, "group")))
				(void)json_array_append(rows, row);
		}
	(void)json_object_set_new(seen, name, json_true());
	(void)json_object_set_new(seen, group, json_true());
	json_decref(result);
	/* A rule can name a group that does not exist. */
	return name != NULL || e->status == WIRE_USAGE;
}

int
ask_own_rights(struct cli *cli)
{
	static const struct output_column columns[] = {{"CLIENT", "client"},
	    {"RIGHT", "right"}, {"GROUP", "group"}, {"PREFIX", "prefix"}, {0}};
	struct wire_error e;
	json_t *result = call(cli, "access.rights", NULL, &e);
	json_t *rows = json_object_get(result, "rights"), *seen = json_object();
	json_t *group;
	bool is_done = result != NULL;
	size_t i;

	if (cli->group == NULL)
		json_array_foreach(json_object_get(result, "others"), i, group)
		    is_done =
			is_done && add_group(cli, json_string_value(group),
				       rows, seen, &e);
	if (is_done)
		print_rows(cli, rows, columns);
	if (is_done && json_array_size(rows) == 0)
		cli_warn(cli, "%s has no rights",
		    json_string_value(json_object_get(result, "client")));
	json_decref(seen);
	json_decref(result);
	return is_done ? 0 : cli_error(cli, &e);
}

int
ask_right(
    struct cli *cli, const char *client, const char *right, const char *key)
{
	static const struct output_column columns[] = {{"ALLOWED", "allowed"},
	    {"SOURCE", "source"}, {"LINE", "line"}, {"RULE", "rule"}, {0}};
	struct mp_buf params;
	struct wire_error e;
	json_t *rows;
	bool is_allowed;

	mp_buf_init(&params);
	mp_put_array(&params, 3);
	mp_put_str(&params, client);
	mp_put_str(&params, right);
	mp_put_bin(&params, key, strlen(key));
	rows = call(cli, "access.check", &params, &e);
	if (rows == NULL)
		return cli_error(cli, &e);
	print_rows(cli, rows, columns);
	is_allowed =
	    json_is_true(json_object_get(json_array_get(rows, 0), "allowed"));
	json_decref(rows);
	return is_allowed ? 0 : 1;
}

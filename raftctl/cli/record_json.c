/*
 * record_json.c - convert responses of the key-value store to JSON.
 */
#include <stdio.h>

#include "raftctl/cli/cli.h"
#include "raftctl/lib/program/output/progress_meter.h"

const struct output_column cli_record_columns[] = {
    {"KEY", "key"},
    {"KEY_B64", "key_b64"},
    {"KEY_HEX", "key_hex"},
    {"CREATE_REV", "create_rev"},
    {"MOD_REV", "mod_rev"},
    {"VERSION", "version"},
    {"LEASE", "lease"},
    {"VALUE", "value"},
    {"VALUE_B64", "value_b64"},
    {"VALUE_HEX", "value_hex"},
    {0},
};

/*
 * Replace the lease ID by a string, because many JSON parsers round 64-bit
 * numbers.  Replace the ID 0, which means no lease, by null.
 */
static void
convert_lease(json_t *record)
{
	json_t *lease = json_object_get(record, "lease");
	char text[24];

	if (!json_is_integer(lease))
		return;
	(void)snprintf(
	    text, sizeof(text), "%lld", (long long)json_integer_value(lease));
	(void)json_object_set_new(record, "lease",
	    json_integer_value(lease) == 0 ? json_null() : json_string(text));
}

static json_t *
object_from_raw(struct cli *cli, struct mp_span raw)
{
	json_t *j = output_json(raw, cli->encoding);

	return j == NULL ? json_object() : j;
}

json_t *
cli_record_json(struct cli *cli, struct mp_span raw)
{
	json_t *j = object_from_raw(cli, raw);

	convert_lease(j);
	return j;
}

json_t *
cli_outcome_json(struct cli *cli, struct mp_span raw)
{
	json_t *j = object_from_raw(cli, raw);

	convert_lease(j);
	convert_lease(json_object_get(j, "prev"));
	return j;
}

static bool
write_lease_cb(
    struct jsonwriter *w, struct mp_span name, struct mp_cur *value, void *ctx)
{
	uint64_t id;

	if (mp_span_eq(name, "lease") && mp_read_u64(value, &id) == 0) {
		jsonwriter_id(w, "lease", id);
		return true;
	}
	if (!mp_span_eq(name, "prev") || mp_peek(value) != MP_MAP)
		return false;
	jsonwriter_begin(w, "prev");
	(void)jsonwriter_members(w, value, write_lease_cb, ctx);
	jsonwriter_raw(w, "}");
	return true;
}

void
cli_write_record(struct jsonwriter *w, struct mp_span raw)
{
	struct mp_cur c = mp_cur_span(raw);

	(void)jsonwriter_members(w, &c, write_lease_cb, NULL);
}

void
cli_add_record(struct cli *cli, struct output_table *t, struct mp_span raw)
{
	struct jsonwriter *w;

	if (t->format != OUTPUT_JSON) {
		output_record(t, cli_record_json(cli, raw));
		return;
	}
	w = output_begin_line(cli->encoding);
	cli_write_record(w, raw);
	output_end_line(w);
}

const struct output_column cli_txn_columns[] = {
    {"SUCCEEDED", "succeeded"},
    {"REV", "rev"},
    {"RESULTS", "results"},
    {0},
};

static void
convert_leases(json_t *records)
{
	json_t *record;
	size_t i;

	json_array_foreach(records, i, record) convert_lease(record);
}

/*
 * Convert the lease IDs in all results of a transaction, including the results
 * of nested transactions.
 */
static void
convert_result_leases(json_t *txn)
{
	json_t *result, *prev;
	size_t i;

	json_array_foreach(json_object_get(txn, "results"), i, result)
	{
		prev = json_object_get(result, "prev");
		convert_lease(result);
		convert_lease(prev);
		convert_leases(prev);
		convert_leases(json_object_get(result, "records"));
		convert_result_leases(result);
	}
}

json_t *
cli_txn_json(struct cli *cli, struct mp_span raw)
{
	json_t *j = object_from_raw(cli, raw);

	convert_result_leases(j);
	return j;
}

void
cli_print_record(
    struct cli *cli, json_t *record, const struct output_column *columns)
{
	struct output_table t;

	meter_hide();
	output_begin(&t, cli->format, columns);
	output_record(&t, record);
	output_end(&t);
}

void
cli_print_outcome(struct cli *cli, struct mp_span raw)
{
	struct jsonwriter *w;

	if (cli->format == OUTPUT_FIELDS) {
		cli_print_record(cli, cli_outcome_json(cli, raw), NULL);
		return;
	}
	meter_hide();
	w = output_begin_line(cli->encoding);
	cli_write_record(w, raw);
	output_end_line(w);
}

void
cli_print_packed(struct cli *cli, const struct mp_buf *b)
{
	struct jsonwriter *w;

	if (!b->failed) {
		cli_print_outcome(cli, mp_span(b->data, b->len));
		return;
	}
	w = output_begin_line(cli->encoding);
	w->text.failed = true;
	output_end_line(w);
}

json_t *
cli_call_object(struct cli *cli, const char *method, int *status)
{
	struct client_answer answer;
	json_t *j;

	if (cli_call(cli, method, NULL, CLIENT_READ, &answer) != WIRE_OK) {
		*status = wire_status_info(answer.status)->exit;
		return NULL;
	}
	j = output_json(
	    mp_span(answer.result.data, answer.result.len), cli->encoding);
	mp_buf_release(&answer.result);
	if (json_is_object(j))
		return j;
	json_decref(j);
	*status = cli_fail(cli, WIRE_PROTOCOL_ERROR,
	    "the response to '%s' is not a map", method);
	return NULL;
}

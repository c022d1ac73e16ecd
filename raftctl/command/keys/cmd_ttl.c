/*
 * cmd_ttl.c - ttl: print or set the remaining time of a key.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/keys/commands.h"
#include "raftctl/command/keys/lease_times.h"
#include "raftctl/lib/base/text/units.h"

static void
print_ttl(struct cli *cli, const char *key, const struct key_time *t)
{
	char line[32] = "forever\n";
	json_t *j, *times;

	if (!cli_wants_record(cli)) {
		if (t->lease != 0)
			(void)snprintf(line, sizeof(line), "%llu\n",
			    (unsigned long long)(t->remaining_ms + 999) / 1000);
		output_bytes(line, strlen(line));
		return;
	}
	j = json_object();
	(void)output_set_bytes(
	    j, "key", mp_span(key, strlen(key)), cli->encoding);
	times = t->lease == 0
		    ? json_pack(
			  "{s:n, s:n, s:n}", "lease", "ttl_ms", "remaining_ms")
		    : json_pack("{s:o, s:I, s:I}", "lease",
			  json_sprintf("%llu", (unsigned long long)t->lease),
			  "ttl_ms", (json_int_t)t->ttl_ms, "remaining_ms",
			  (json_int_t)t->remaining_ms);
	(void)json_object_update(j, times);
	json_decref(times);
	cli_print_record(cli, j, NULL);
}

/* Begin a transaction with one condition on `key`, and one operation. */
static void
begin_if(struct mp_buf *b, const char *key, const char *field)
{
	mp_put_map(b, 2);
	mp_put_str(b, "if");
	mp_put_array(b, 1);
	mp_put_map(b, 3);
	mp_put_kv_bin(b, "key", key, strlen(key));
	mp_put_kv_str(b, "op", ">");
	mp_put_kv_u64(b, field, 0);
	mp_put_str(b, "then");
	mp_put_array(b, 1);
	mp_put_map(b, 1);
}

/* Append the parameters of a transaction that succeeds if the key exists. */
static void
put_ttl_params(struct mp_buf *b, const char *key, uint64_t ttl_ms)
{
	mp_put_array(b, 2);
	begin_if(b, key, "version");
	if (ttl_ms == 0) {
		/* Do not write a key that is already permanent. */
		mp_put_str(b, "txn");
		begin_if(b, key, "lease");
	}
	mp_put_str(b, "put");
	mp_put_map(b, 2 + (ttl_ms != 0));
	mp_put_kv_bin(b, "key", key, strlen(key));
	mp_put_kv_bool(b, "keep_value", true);
	if (ttl_ms != 0)
		mp_put_kv_u64(b, "ttl", ttl_ms);
	cli_put_write_options(b, 0, NULL);
}

/* Read the result of put_ttl_params(), and set t->lease. */
static bool
read_ttl_result(const struct mp_buf *result, bool *exists, struct key_time *t)
{
	struct mp_cur c = mp_cur(result->data, result->len);
	struct mp_map m;
	uint32_t count;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_bool(&m, "succeeded", exists) < 0)
		return false;
	return !*exists || t->ttl_ms == 0 ||
	       (mp_get(&m, "results", &c) == 0 &&
		   mp_read_array(&c, &count) == 0 &&
		   mp_read_mapping(&c, &m) == 0 &&
		   mp_get_u64(&m, "lease", &t->lease) == 0);
}

/* Replace the lease of an existing key, and keep its value. */
static int
set_ttl(struct cli *cli, const char *key, const char *time)
{
	struct key_time t = {0};
	struct client_answer a;
	struct mp_buf b;
	bool exists = false;
	int status = 0;

	if (strcmp(time, "forever") != 0 &&
	    (units_duration_ms(time, &t.ttl_ms) < 0 || t.ttl_ms == 0))
		return cli_usage(cli,
		    "TIME must be 'forever' or a time such as 250ms, 5s or 2m, "
		    "not '%s'",
		    time);
	t.remaining_ms = t.ttl_ms;
	mp_buf_init(&b);
	put_ttl_params(&b, key, t.ttl_ms);
	if (cli_write(cli, "txn", &b, NULL, &a) != WIRE_OK)
		status = wire_status_info(a.status)->exit;
	else if (!read_ttl_result(&a.result, &exists, &t))
		status = cli_fail(
		    cli, WIRE_PROTOCOL_ERROR, "malformed response to 'txn'");
	else if (!exists)
		status = cli_fail(cli, WIRE_ABSENT, "no such key '%s'", key);
	else if (cli_wants_record(cli))
		print_ttl(cli, key, &t);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return status;
}

int
cmd_ttl(struct cli *cli, int argc, char **argv)
{
	struct key_time t = {0};
	struct wire_error error;

	if (cli_next_option(cli, argc, argv) == CLI_EXIT)
		return cli->status;
	if (argc - optind == 2)
		return set_ttl(cli, argv[optind], argv[optind + 1]);
	if (argc - optind != 1)
		return cli_usage(
		    cli, "'ttl' takes one key, and optionally a time");
	if (key_time_read(cli, mp_span(argv[optind], strlen(argv[optind])), &t,
		&error) != WIRE_OK)
		return cli_error(cli, &error);
	print_ttl(cli, argv[optind], &t);
	return 0;
}

/*
 * cmd_ttl.c - ttl: print the remaining time of a key.
 */
#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/keys/commands.h"

/* attempts if other clients keep moving the key to a new lease */
#define TRIES_MAX 10

struct key_time {
	uint64_t lease; /* 0: the key does not expire */
	uint64_t ttl_ms, remaining_ms;
};

/* Read the lease ID.  Return a negative number, or the exit status. */
static int
read_key_lease(struct cli *cli, const char *key, struct key_time *t)
{
	struct client_answer a;
	struct mp_cur c;
	struct mp_map m;
	int status = -1;

	(void)cli_try_get(cli, key, UINT32_MAX, &a);
	c = mp_cur(a.result.data, a.result.len);
	t->lease = 0;
	if (a.status != WIRE_OK)
		status = cli_error(cli, &a.error);
	else if (mp_peek(&c) == MP_NIL)
		status = cli_fail(cli, WIRE_ABSENT, "no such key '%s'", key);
	else if (mp_read_mapping(&c, &m) < 0 ||
		 mp_opt_u64(&m, "lease", &t->lease) < 0)
		status = cli_fail(
		    cli, WIRE_PROTOCOL_ERROR, "malformed response to 'get'");
	mp_buf_release(&a.result);
	return status;
}

/* Read the times of the lease.  Set *has_ended if it no longer exists. */
static int
read_lease_times(struct cli *cli, struct key_time *t, bool *has_ended)
{
	struct client_answer a;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;
	int status = -1;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, t->lease);
	mp_put_map(&b, 0);
	*has_ended = cli_try_call(cli, "lease.show", &b, CLIENT_READ,
			 UINT32_MAX, &a) == WIRE_ABSENT;
	c = mp_cur(a.result.data, a.result.len);
	if (a.status != WIRE_OK && !*has_ended)
		status = cli_error(cli, &a.error);
	else if (a.status == WIRE_OK &&
		 (mp_read_mapping(&c, &m) < 0 ||
		     mp_get_u64(&m, "ttl_ms", &t->ttl_ms) < 0 ||
		     mp_get_u64(&m, "remaining_ms", &t->remaining_ms) < 0))
		status = cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "malformed response to 'lease.show'");
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return status;
}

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

int
cmd_ttl(struct cli *cli, int argc, char **argv)
{
	struct key_time t = {0};
	bool has_ended = true;
	int status = -1;

	if (cli_next_option(cli, argc, argv) == CLI_EXIT)
		return cli->status;
	if (argc - optind != 1)
		return cli_usage(cli, "'ttl' takes one key");
	/* The lease can end between the two reads.  The key is then deleted, or
	 * a put has replaced its lease. */
	for (int i = 0; status < 0 && has_ended && i < TRIES_MAX; i++) {
		has_ended = false;
		status = read_key_lease(cli, argv[optind], &t);
		if (status < 0 && t.lease != 0)
			status = read_lease_times(cli, &t, &has_ended);
	}
	if (status >= 0)
		return status;
	if (has_ended)
		return cli_fail(cli, WIRE_BUSY,
		    "the lease of key '%s' keeps changing: try again",
		    argv[optind]);
	print_ttl(cli, argv[optind], &t);
	return 0;
}

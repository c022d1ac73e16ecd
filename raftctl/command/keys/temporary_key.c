/*
 * temporary_key.c - keep a key while a command runs.
 */
#include "raftctl/command/keys/temporary_key.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/cli/home_cluster.h"
#include "raftctl/command/process/run_command.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/time_units.h"
#include "raftctl/lib/client/tasks/lease_times.h"
#include "raftctl/lib/program/child.h"

/*
 * Timeout of one request while the command runs.  It is short, because this
 * process cannot handle signals or the command's exit while it waits for a
 * response.
 */
#define ASK_MS_MAX 1000
#define RETRY_MS 200

struct temporary_key {
	struct cli *cli;
	const struct temporary_key_options *options;
	/* lease of the key, or 0 if the key is missing or another client has
	 * changed it */
	uint64_t lease;
	uint64_t sent_ns; /* time at which the last renewal or put was sent */
	uint64_t renewal_ns; /* time of the next renewal or put */
	bool is_lost;	     /* the key is lost, and this was reported */
};

/* ---- the key ----------------------------------------------------------- */

/* Call a method with the lease as its only parameter. */
static enum wire_status
call_with_lease(struct temporary_key *k, const char *method, uint64_t limit_ms,
    struct client_answer *a)
{
	struct mp_buf b;
	enum wire_status st;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, k->lease);
	mp_put_map(&b, 0);
	cli_restart_timeout(k->cli);
	k->sent_ns = boot_ns();
	st = cli_try_call(k->cli, method, &b, CLIENT_IDEMPOTENT, limit_ms, a);
	mp_buf_release(&b);
	mp_buf_release(&a->result);
	return st;
}

/*
 * Read the key, and store the ID of its lease in k->lease.  Store 0 if the key
 * was changed after revision `rev`.
 */
static enum wire_status
find_lease(struct temporary_key *k, uint64_t rev, struct client_answer *a)
{
	uint64_t mod_rev = 0, lease = 0;
	struct mp_cur c;
	struct mp_map m;
	enum wire_status st =
	    cli_try_get(k->cli, k->options->key, UINT32_MAX, a);

	c = mp_cur(a->result.data, a->result.len);
	k->lease = 0;
	if (st == WIRE_OK && mp_peek(&c) != MP_NIL &&
	    mp_read_mapping(&c, &m) == 0 &&
	    mp_get_u64(&m, "mod_rev", &mod_rev) == 0 && mod_rev == rev &&
	    mp_opt_u64(&m, "lease", &lease) == 0)
		k->lease = lease;
	return st;
}

/*
 * Store the key, and find its lease.  Return WIRE_CONDITION if the key already
 * exists and the `if_absent` option is set.
 */
static enum wire_status
put_temporary_key(
    struct temporary_key *k, uint64_t limit_ms, struct client_answer *a)
{
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;
	enum wire_status st;
	bool succeeded = false;
	uint64_t rev = 0;

	mp_buf_init(&b);
	mp_put_array(&b, 3);
	mp_put_bin(&b, k->options->key, strlen(k->options->key));
	mp_put_bin(&b, k->options->value.p, k->options->value.len);
	mp_put_map(&b, 1 + k->options->if_absent);
	mp_put_kv_u64(&b, "ttl", k->options->ttl_ms);
	if (k->options->if_absent)
		mp_put_kv_bool(&b, "if_absent", true);
	cli_restart_timeout(k->cli);
	k->sent_ns = boot_ns();
	st = cli_try_call(k->cli, "put", &b, CLIENT_SESSION, limit_ms, a);
	mp_buf_release(&b);
	if (st != WIRE_OK)
		return st;
	c = mp_cur(a->result.data, a->result.len);
	if (mp_read_mapping(&c, &m) == 0)
		(void)(mp_get_bool(&m, "succeeded", &succeeded) +
		       mp_get_u64(&m, "rev", &rev));
	if (!succeeded)
		return WIRE_CONDITION;
	mp_buf_release(&a->result);
	return find_lease(k, rev, a);
}

static void
set_next_renewal(struct temporary_key *k, uint64_t ms)
{
	k->renewal_ns = boot_ns() + ms * MS_NS;
}

/* Count from the request, because the lease may be as old as the request. */
static void
plan_renewal(struct temporary_key *k)
{
	set_next_renewal(
	    k, lease_renewal_ms(k->sent_ns, k->options->ttl_ms, boot_ns()));
}

/*
 * Store the key again after it has disappeared or another client has changed
 * it.
 */
static void
put_key_again(struct temporary_key *k)
{
	struct client_answer a;
	enum wire_status st = put_temporary_key(k, ASK_MS_MAX, &a);

	mp_buf_release(&a.result);
	if (st == WIRE_OK && k->lease != 0) {
		if (k->is_lost)
			output_message(
			    "key '%s' was stored again", k->options->key);
		k->is_lost = false;
		plan_renewal(k);
		return;
	}
	set_next_renewal(
	    k, st == WIRE_CONDITION ? k->options->ttl_ms / 3 : RETRY_MS);
}

static void
renew_key(struct temporary_key *k)
{
	struct client *client = client_sync_client(k->cli->sync);
	struct client_answer a;
	enum wire_status st =
	    k->lease != 0 ? call_with_lease(k, "lease.renew", ASK_MS_MAX, &a)
			  : WIRE_ABSENT;

	/* In a new cluster, the lease's ID may belong to another client. */
	if (client_cluster_is_replaced(client)) {
		client_follow_replacement(client);
		st = WIRE_ABSENT;
	}
	if (st == WIRE_OK) {
		plan_renewal(k);
	} else if (st != WIRE_ABSENT) {
		set_next_renewal(k, RETRY_MS);
	} else {
		if (!k->is_lost)
			output_message("key '%s' expired; storing it again",
			    k->options->key);
		k->is_lost = true;
		k->lease = 0;
		put_key_again(k);
	}
}

static void
remove_key(struct temporary_key *k)
{
	struct client_answer a;
	enum wire_status st =
	    call_with_lease(k, "lease.revoke", UINT32_MAX, &a);

	if (st != WIRE_OK && st != WIRE_ABSENT)
		output_message("the deletion of key '%s' was not confirmed, so "
			       "it may remain for its time to live: %s",
		    k->options->key, a.error.message);
}

/* ---- the command ------------------------------------------------------- */

/* Renew the key if that is due, and return the time until the next renewal. */
static uint64_t
renew_cb(void *ctx)
{
	struct temporary_key *k = ctx;
	uint64_t now;

	if (boot_ns() >= k->renewal_ns)
		renew_key(k);
	now = boot_ns();
	return k->renewal_ns > now ? (k->renewal_ns - now) / MS_NS + 1 : 0;
}

int
run_with_temporary_key(struct cli *cli, const struct temporary_key_options *o)
{
	const struct guard_job job = {.command = o->command,
	    .in = -1,
	    .mode = GUARD_COMMAND,
	    .term_ns = GUARD_NEVER,
	    .kill_ns = GUARD_NEVER};
	struct temporary_key k = {.cli = cli, .options = o};
	struct run run = {0};
	struct client_answer a;
	enum wire_status st;
	int status;

	home_require_movable();
	st = put_temporary_key(&k, UINT32_MAX, &a);
	if (st == WIRE_CONDITION)
		status = cli_fail(cli, st, "key '%s' already exists", o->key);
	else if (st != WIRE_OK)
		status = cli_error(cli, &a.error);
	else {
		plan_renewal(&k);
		(void)run_to_end(&run, &job, renew_cb, &k);
		status = run.status;
		if (k.lease != 0)
			remove_key(&k);
	}
	mp_buf_release(&a.result);
	child_end_by(run.signal, run.guard.has_terminal);
	return status;
}

/*
 * change_members.c - membership changes, shared by several commands.
 */
#include "raftctl/command/members/voters/change_members.h"

#include <getopt.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/command/members/commands.h"
#include "raftctl/command/members/voters/catch_up.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/servers/endpoint.h"
#include "raftctl/lib/program/output/progress_meter.h"

#define POLL_MS 50
#define RETRY_MS 50
/*
 * longest time that a leader waits for a new server to respond, plus a margin
 */
#define LINK_MS 2500
#define POLLS_PER_MESSAGE 20 /* polls between two progress messages */

enum { CHANGE_WAIT, CHANGE_DRY_RUN, CHANGE_KEEP };
const struct program_option cmd_change_options[] = {
    {"wait", 'w', NULL, "retry until the leader accepts the change as safe"},
    {"dry-run", 'n', NULL, "print the changes without making them"},
    {0},
};
const struct program_option cmd_leave_options[] = {
    {"wait", 'w', NULL, "retry until the leader accepts the change as safe"},
    {"dry-run", 'n', NULL, "print the changes without making them"},
    {"keep-replicas", 0, NULL, "remove the server even if other groups use it"},
    {0},
};

/* ---- operands and options ------------------------------------------------ */

int
member_parse_id(struct cli *cli, const char *text, uint64_t *id)
{
	if (units_u64(text, id) == 0 && *id > 0 && *id <= INT64_MAX)
		return -1;
	return cli_usage(
	    cli, "a server ID must be a positive number, not '%s'", text);
}

int
member_parse(struct cli *cli, const char *text, struct member *m)
{
	const char *eq = strchr(text, '=');
	struct errtext et = {""};
	struct endpoint e;
	char id[24];

	if (eq == NULL || (size_t)(eq - text) >= sizeof(id) || eq[1] == '\0' ||
	    strlen(eq + 1) >= sizeof(m->address))
		return cli_usage(cli, "'%s' must have the form ID=ADDR", text);
	if (endpoint_parse(eq + 1, strlen(eq + 1), &e, &et) < 0)
		return cli_usage(cli, "%s", et.text);
	memcpy(id, text, (size_t)(eq - text));
	id[eq - text] = '\0';
	memcpy(m->address, eq + 1, strlen(eq + 1) + 1);
	return member_parse_id(cli, id, &m->id);
}

/* ---- requests ---------------------------------------------------------- */

static void
put_json_value(struct mp_buf *b, const json_t *v)
{
	json_t *item;
	size_t i;

	if (json_is_integer(v)) {
		mp_put_u64(b, (uint64_t)json_integer_value(v));
	} else if (json_is_boolean(v)) {
		mp_put_bool(b, json_is_true(v));
	} else if (json_is_array(v)) {
		mp_put_array(b, (uint32_t)json_array_size(v));
		json_array_foreach(v, i, item)
		    mp_put_u64(b, (uint64_t)json_integer_value(item));
	} else {
		mp_put_strn(b, json_string_value(v), json_string_length(v));
	}
}

int
change_fail_no_member(struct cli *cli, uint64_t id)
{
	struct wire_error e;

	(void)wire_fail(&e, WIRE_CONDITION, WIRE_REASON_NO_MEMBER,
	    "%llu is not a member", (unsigned long long)id);
	return cli_error(cli, &e);
}

/*
 * Do not retry if the server being added has refused to join.  If that server
 * does not respond, it may still be starting, so retry as long as enough time
 * is left for another attempt.  After a server without a leader, try the next
 * one: the server may be cut off, or may be waiting for this change itself.
 */
bool
change_pause_for_retry(const struct cli *cli, const struct wire_error *e)
{
	bool again = e->reason == WIRE_REASON_NOT_ADDED
			 ? cli_left_ms(cli) > LINK_MS
			 : wire_status_info(e->status)->retry &&
			       e->reason != WIRE_REASON_TURNED &&
			       !cli_timed_out(cli);

	if (!again)
		return false;
	if (e->status == WIRE_NO_LEADER || e->status == WIRE_NO_QUORUM)
		client_sync_leave(cli->sync);
	cli_sleep(RETRY_MS);
	return true;
}

enum wire_status
change_members_once(struct cli *cli, const json_t *change, unsigned flags,
    json_t **out, struct wire_error *e)
{
	struct client_answer answer;
	struct mp_buf params;
	enum wire_status status;
	const char *key;
	void *item;

	mp_buf_init(&params);
	mp_put_array(&params, 1);
	mp_put_map(&params, (uint32_t)json_object_size(change));
	/* Iterating does not change the object, but the library requires a
	 * non-const pointer. */
	union {
		const json_t *in;
		json_t *out;
	} object = {.in = change};
	for (item = json_object_iter(object.out); item != NULL;
	     item = json_object_iter_next(object.out, item)) {
		key = json_object_iter_key(item);
		mp_put_str(&params, key);
		put_json_value(&params, json_object_iter_value(item));
	}
	status = cli_try_call(cli, "member.change", &params,
	    CLIENT_ONCE | flags, UINT32_MAX, &answer);
	mp_buf_release(&params);
	if (status != WIRE_OK) {
		*e = answer.error;
		return status;
	}
	*out = output_json(
	    mp_span(answer.result.data, answer.result.len), OUTPUT_AUTO);
	mp_buf_release(&answer.result);
	return WIRE_OK;
}

enum wire_status
try_change_members(
    struct cli *cli, const json_t *change, json_t **out, struct wire_error *e)
{
	enum wire_status status;

	do {
		status = change_members_once(cli, change, 0, out, e);
	} while (status != WIRE_OK && change_pause_for_retry(cli, e));
	return status;
}

/* If a server was refused because a member has its address, say what to do. */
static void
advise_on_address(struct cli *cli, const json_t *change, struct wire_error *e)
{
	const char *address =
	    json_string_value(json_object_get(change, "address"));
	const unsigned long long id = jsontext_u64(change, "id");
	const struct member *m;
	struct members now;
	const char *advice;

	if (address == NULL || e->status != WIRE_CONDITION ||
	    client_group(cli->group) != NULL ||
	    read_members(cli, &now, &(struct wire_error){0}) != WIRE_OK ||
	    find_member(&now, id) != NULL ||
	    (m = find_member_at(&now, address)) == NULL)
		return;
	advice = m->link_error[0] == '\0'
		     ? ", which still runs: to replace it, stop it, and run"
		     : ": to replace it, run";
	if (m->voter)
		(void)wire_fail(e, e->status, e->reason,
		    "address %s already belongs to member %llu%s 'raftctl "
		    "replace %llu %llu=%s'",
		    address, (unsigned long long)m->id, advice,
		    (unsigned long long)m->id, id, address);
	else
		(void)wire_fail(e, e->status, e->reason,
		    "address %s already belongs to member %llu%s 'raftctl "
		    "remove --keep-replicas %llu' before this command",
		    address, (unsigned long long)m->id, advice,
		    (unsigned long long)m->id);
}

int
change_members(struct cli *cli, const json_t *change, json_t **answer)
{
	struct wire_error e = {0};

	if (try_change_members(cli, change, answer, &e) == WIRE_OK)
		return 0;
	advise_on_address(cli, change, &e);
	return cli_error(cli, &e);
}

int
change_print(struct cli *cli, json_t *answer, bool dry_run)
{
	if (answer == NULL)
		return cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "malformed response to 'member.change'");
	if (dry_run || cli_wants_record(cli))
		cli_print_record(cli, answer, NULL);
	else
		json_decref(answer);
	return 0;
}

int
member_fail_timeout(struct cli *cli, uint64_t id, uint64_t server, bool voter)
{
	char name[MEMBER_NAME_MAX];

	return cli_fail(cli, WIRE_TIMEOUT, "timeout: %s is still not %s",
	    member_name(id, server, name), voter ? "a voter" : "in sync");
}

int
member_wait(struct cli *cli, uint64_t id, bool voter)
{
	struct wire_error e = {0};
	struct catch_up progress = {0};
	struct members m;
	const struct member *member;
	bool is_reached = false;

	for (;;) {
		if (read_members(cli, &m, &e) == WIRE_OK) {
			catch_up_poll(cli, &progress, &m);
			member = find_member(&m, id);
			if (member == NULL)
				return change_fail_no_member(cli, id);
			is_reached = voter ? member->voter && !m.joint
					   : member_has_caught_up(member);
			if (!is_reached)
				catch_up_print_lag(cli, &progress, member, 0);
		}
		if (is_reached)
			return -1;
		if (cli_timed_out(cli))
			return member_fail_timeout(cli, id, 0, voter);
		cli_sleep(POLL_MS);
	}
}

int
member_parse_attribute(struct cli *cli, const char *option, json_t *change)
{
	json_t *value;
	uint64_t n;

	if (strcmp(option, "priority") != 0) {
		value = jsontext_string(optarg);
	} else {
		if (units_u64(optarg, &n) < 0 || n > 1000000)
			return cli_usage(cli,
			    "--priority must be a number from 0 to 1000000, "
			    "not '%s'",
			    optarg);
		value = json_integer((json_int_t)n);
	}
	(void)json_object_set_new(change, option, value);
	return -1;
}

int
change_parse_options(
    struct cli *cli, int argc, char **argv, struct change_args *a)
{
	int option;

	*a = (struct change_args){false, false, false};
	while ((option = cli_next_option(cli, argc, argv)) >= 0) {
		a->wait = a->wait || option == CHANGE_WAIT;
		a->dry_run = a->dry_run || option == CHANGE_DRY_RUN;
		a->keep = a->keep || option == CHANGE_KEEP;
	}
	return option == CLI_EXIT ? cli->status : -1;
}

/*
 * Return true if the leader has refused the change because a majority might be
 * unavailable afterwards.
 */
static bool
is_unsafe(const struct wire_error *e)
{
	return e->reason == WIRE_REASON_UNSAFE ||
	       e->reason == WIRE_REASON_BEHIND;
}

static bool
is_worth_waiting(enum retry_limit retry, const struct wire_error *e)
{
	return is_unsafe(e) && (retry == RETRY_UNTIL_SAFE ||
				   (retry == RETRY_NEW_MEMBERS &&
				       e->reason == WIRE_REASON_BEHIND));
}

int
change_run(
    struct cli *cli, json_t *change, enum retry_limit retry, bool dry_run)
{
	struct wire_error e = {0};
	enum wire_status status;
	struct catch_up progress = {0};
	json_t *answer = NULL;
	struct members now;
	unsigned polls = 0;

	(void)json_object_set_new(change, "dry_run", json_boolean(dry_run));
	while ((status = try_change_members(cli, change, &answer, &e)) !=
		   WIRE_OK &&
	       is_worth_waiting(retry, &e) && !cli_timed_out(cli)) {
		if (polls++ % POLLS_PER_MESSAGE == 0 &&
		    catch_up_begin_line(cli))
			fprintf(stderr, "raftctl: waiting: %s\n", e.message);
		if (read_members(cli, &now, &(struct wire_error){0}) == WIRE_OK)
			catch_up_poll(cli, &progress, &now);
		cli_sleep(POLL_MS);
		/* Do not retry if no time is left: the request would time out,
		 * and its outcome would be unknown. */
		if (cli_timed_out(cli))
			break;
	}
	json_decref(change);
	if (status == WIRE_OK) {
		meter_end();
		return change_print(cli, answer, dry_run);
	}
	if (is_worth_waiting(retry, &e))
		return cli_fail(cli, WIRE_TIMEOUT, "timeout: %s", e.message);
	return cli_error(cli, &e);
}

int
change_parse_args(
    struct cli *cli, int argc, char **argv, struct change_args *a, uint64_t *id)
{
	int status = change_parse_options(cli, argc, argv, a);

	if (status >= 0)
		return status;
	if (argc - optind != 1)
		return cli_usage(cli, "'%s' takes one ID", cli->command->name);
	return member_parse_id(cli, argv[optind], id);
}

int
change_run_one(struct cli *cli, uint64_t id, const struct change_args *a)
{
	return change_run(cli,
	    json_pack("{s:s, s:I, s:b}", "op", cli->command->name, "id",
		(json_int_t)id, "keep_replicas", a->keep),
	    a->wait ? RETRY_UNTIL_SAFE : RETRY_NEVER, a->dry_run);
}

enum retry_limit
change_retry_limit(const struct change_args *a)
{
	if (a->wait)
		return RETRY_UNTIL_SAFE;
	return a->dry_run ? RETRY_NEVER : RETRY_NEW_MEMBERS;
}

/*
 * If the error is a refusal to add a learner, and a learner has that address by
 * now, return its ID, else 0.  The last request of an interrupted command can
 * take effect after the next command has read the members.
 */
static uint64_t
member_added_meanwhile(
    struct cli *cli, const char *address, const struct wire_error *e)
{
	const struct member *m;
	struct members now;

	if (e->status != WIRE_CONDITION ||
	    read_members(cli, &now, &(struct wire_error){0}) != WIRE_OK)
		return 0;
	m = find_member_at(&now, address);
	return m != NULL && !m->voter ? m->id : 0;
}

int
member_add_learner(
    struct cli *cli, const struct members *now, const struct member *m)
{
	struct wire_error e = {0};
	json_t *change, *answer = NULL;
	bool is_added;

	if (find_member(now, m->id) == NULL) {
		change = json_pack("{s:s, s:I, s:s, s:b}", "op", "add", "id",
		    (json_int_t)m->id, "address", m->address, "learner", 1);
		is_added =
		    try_change_members(cli, change, &answer, &e) == WIRE_OK ||
		    member_added_meanwhile(cli, m->address, &e) == m->id;
		if (!is_added)
			advise_on_address(cli, change, &e);
		json_decref(change);
		json_decref(answer);
		if (!is_added)
			return cli_error(cli, &e);
	}
	return member_wait(cli, m->id, false);
}

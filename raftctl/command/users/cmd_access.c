/*
 * cmd_access.c - access: store or print the access rules, or ask about rights.
 */
#include <errno.h>
#include <getopt.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/users/ask_rights.h"
#include "raftctl/command/users/await_servers.h"
#include "raftctl/command/users/commands.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/records/registry.h"

#define OPERANDS_MAX 3 /* after the verb */

enum { OPTION_IF_VERSION };

const struct program_option cmd_access_options[] = {
    [OPTION_IF_VERSION] = {"if-version", 0, "N",
	"set: only if the rules have version N; 0: none"},
    {0},
};

struct access_args {
	const char *verb;
	const char *operand[OPERANDS_MAX];
	int operands;
	bool has_version;
	uint64_t version;
};

/* ---- show ---------------------------------------------------------------- */

static int
print_rules(struct cli *cli, struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_span text = mp_span("", 0);
	uint64_t version = 0;
	struct mp_buf b = {0};
	struct mp_map m;

	if (mp_read_nil(&c) < 0 &&
	    (mp_read_mapping(&c, &m) < 0 ||
		mp_get_bytes(&m, "value", &text, SIZE_MAX) < 0 ||
		mp_get_u64(&m, "mod_rev", &version) < 0))
		return cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "the server's response is invalid");
	if (!cli_wants_record(cli)) {
		if (version == 0)
			cli_warn(cli, "the cluster stores no access rules");
		(void)fwrite(text.p, 1, text.len, stdout);
		return 0;
	}
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "version", version);
	mp_put_kv_bin(&b, "rules", text.p, text.len);
	cli_print_record(
	    cli, output_json(mp_span(b.data, b.len), cli->encoding), NULL);
	mp_buf_release(&b);
	return 0;
}

static int
show_rules(struct cli *cli, const struct access_args *)
{
	struct client_answer answer;
	struct mp_buf params = {0};
	int status;

	mp_put_array(&params, 1);
	mp_put_str(&params, REGISTRY_ACCESS);
	status = cli_call(cli, "get", &params, CLIENT_READ, &answer) == WIRE_OK
		     ? print_rules(
			   cli, mp_span(answer.result.data, answer.result.len))
		     : wire_status_info(answer.status)->exit;
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}

/* ---- set ----------------------------------------------------------------- */

/* Wait until the servers enforce the rules, and print the outcome. */
static int
await_rules(struct cli *cli, struct mp_span result)
{
	json_t *outcome = output_json(result, cli->encoding);
	const struct awaited_change change = {
	    "status", "access_version", jsontext_u64(outcome, "version"), true};
	struct member_answers s;
	const int status = await_servers(cli, &change, &s);

	if (status == 0 && cli_wants_record(cli))
		cli_print_record(cli, json_incref(outcome), NULL);
	member_answers_release(&s);
	json_decref(outcome);
	return status;
}

static int
store_rules(struct cli *cli, const struct access_args *a, struct mp_span text)
{
	struct client_answer answer;
	struct mp_buf params = {0};
	int status;

	mp_put_array(&params, 2);
	mp_put_bin(&params, text.p, text.len);
	cli_put_write_options(&params, a->has_version, NULL);
	if (a->has_version)
		mp_put_kv_u64(&params, "if_rev", a->version);
	status = cli_write(cli, "access.set", &params, NULL, &answer) == WIRE_OK
		     ? await_rules(
			   cli, mp_span(answer.result.data, answer.result.len))
		     : wire_status_info(answer.status)->exit;
	mp_buf_release(&params);
	mp_buf_release(&answer.result);
	return status;
}

static int
set_rules(struct cli *cli, const struct access_args *a)
{
	struct errtext et = {""};
	size_t len;
	char *text;
	int status = text_load(
	    a->operand[0], REGISTRY_ACCESS_LEN_MAX, TEXT_PLAIN, &text, &et);

	if (status == -EFBIG || status == -EBADMSG)
		return cli_fail(cli, WIRE_DATA, "%s", et.text);
	if (status < 0) {
		errno = -status;
		return cli_fail_file(
		    cli, CLI_EXIT_INPUT, "read", a->operand[0]);
	}
	cli_restart_timeout(cli); /* standard input can take long */
	len = strlen(text);
	/* Let scripts append a rule.  The newline replaces the NUL. */
	if (len > 0 && len < REGISTRY_ACCESS_LEN_MAX && text[len - 1] != '\n')
		text[len++] = '\n';
	status = store_rules(cli, a, mp_span(text, len));
	free(text);
	return status;
}

/* ---- arguments ----------------------------------------------------------- */

static int
list_rights(struct cli *cli, const struct access_args *)
{
	return ask_own_rights(cli);
}

static int
check_right(struct cli *cli, const struct access_args *a)
{
	return ask_right(cli, a->operand[0], a->operand[1],
	    a->operands > 2 ? a->operand[2] : "");
}

static const struct verb {
	const char *name;
	int (*run)(struct cli *, const struct access_args *);
	const char *usage; /* of its operands */
	int operands_min, operands_max;
	bool takes_version, takes_group;
} verbs[] = {
    {"set", set_rules, "one file, or - for standard input", 1, 1, true, false},
    {"show", show_rules, "no operands", 0, 0, false, false},
    {"rights", list_rights, "no operands", 0, 0, false, true},
    {"check", check_right, "a client, a right, and optionally a key", 2, 3,
	false, true},
};

static int
read_args(struct cli *cli, int argc, char **argv, struct access_args *a)
{
	const char *word;
	int option;

	for (;;) {
		while ((option = cli_next_option(cli, argc, argv)) >= 0) {
			a->has_version = true;
			if (units_u64(optarg, &a->version) < 0)
				return cli_usage(cli,
				    "invalid version '%.40s': use the number "
				    "from 'raftctl -j access show'",
				    optarg);
		}
		if (option == CLI_EXIT)
			return cli->status;
		word = cli_verb(&argc, &argv);
		if (word == NULL)
			return -1;
		if (a->verb == NULL)
			a->verb = word;
		else if (a->operands++ < OPERANDS_MAX)
			a->operand[a->operands - 1] = word;
	}
}

static const struct verb *
find_verb(const char *name)
{
	for (size_t i = 0; i < sizeof(verbs) / sizeof(verbs[0]); i++)
		if (name != NULL && strcmp(name, verbs[i].name) == 0)
			return &verbs[i];
	return NULL;
}

int
cmd_access(struct cli *cli, int argc, char **argv)
{
	struct access_args a = {.verb = NULL};
	const int status = read_args(cli, argc, argv, &a);
	const struct verb *v = find_verb(a.verb);

	if (status >= 0)
		return status;
	if (v == NULL)
		return cli_usage(cli, "'access' takes: %s", cli->command->args);
	if (a.operands < v->operands_min || a.operands > v->operands_max)
		return cli_usage(
		    cli, "'access %s' takes %s", v->name, v->usage);
	if (a.has_version && !v->takes_version)
		return cli_usage(cli, "only 'access set' takes --if-version");
	/* The rules apply to all groups, and group 1 stores them. */
	if (!v->takes_group)
		cli->group = "1";
	return v->run(cli, &a);
}

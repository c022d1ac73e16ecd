/*
 * cmd_user.c - user: add, list, change and remove the users who log in to the
 * gateways.
 *
 * The command reads the table of users, and writes it back unless somebody else
 * has changed it meanwhile.  It hashes a password itself, so that the password
 * never reaches a server.
 */
#include <bsd/readpassphrase.h>
#include <bsd/stdlib.h> /* arc4random() before glibc 2.36 */
#include <getopt.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "raftctl/command/users/commands.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/program/module.h"
#include "raftctl/lib/users/password.h"

#define VERBS "add, ls, passwd or rm"
#define CONFLICT_PAUSE_MS 20
/* The buffer has room for a mark, a line end, and a byte that is too many. */
#define INPUT_SIZE (PASSWORD_LEN_MAX + 8)

const struct program_option cmd_user_options[] = {
    {"password-file", 0, "FILE", "read the password from FILE"},
    {0},
};

struct user_args {
	enum { USER_ADD, USER_LS, USER_PASSWD, USER_RM } verb;
	const char *name;
	const char *file; /* NULL: the terminal or standard input */
	char input[INPUT_SIZE];
	struct mp_span password; /* points into `input` */
	/* the input and the result of the last hash */
	struct password_work prepared, work;
	uint8_t random[PASSWORD_RANDOM_LEN];
};

/* ---- arguments ----------------------------------------------------------- */

static bool
sets_password(const struct user_args *a)
{
	return a->verb == USER_ADD || a->verb == USER_PASSWD;
}

static int
check_user_args(
    struct cli *cli, struct user_args *a, const char *verb, int operands)
{
	static const char *const verbs[] = {"add", "ls", "passwd", "rm"};

	if (verb == NULL)
		return cli_usage(cli, "missing action: use " VERBS);
	for (a->verb = USER_ADD; strcmp(verb, verbs[a->verb]) != 0; a->verb++)
		if (a->verb == USER_RM)
			return cli_usage(
			    cli, "unknown action '%s': use " VERBS, verb);
	if (operands > 1 && sets_password(a))
		return cli_usage(cli,
		    "too many arguments: the password comes from the terminal, "
		    "standard input or --password-file");
	if (operands != (a->verb != USER_LS))
		return cli_usage(cli, "'user %s' takes %s", verb,
		    a->verb == USER_LS ? "no arguments" : "one name");
	if (a->file != NULL && !sets_password(a))
		return cli_usage(
		    cli, "--password-file is only for add and passwd");
	if (a->verb == USER_ADD &&
	    !auth_is_login_name(mp_span(a->name, strlen(a->name))))
		return cli_usage(cli,
		    "invalid name: use 1 to %d bytes, without blanks or "
		    "control characters",
		    AUTH_LOGIN_NAME_MAX);
	return -1;
}

/* Accept options before, between and after the operands. */
static int
parse_user_args(struct cli *cli, int argc, char **argv, struct user_args *a)
{
	const char *verb = NULL, *word;
	int operands = 0, option;

	for (;;) {
		while ((option = cli_next_option(cli, argc, argv)) >= 0)
			a->file = optarg;
		if (option == CLI_EXIT)
			return cli->status;
		word = cli_verb(&argc, &argv);
		if (word == NULL)
			return check_user_args(cli, a, verb, operands);
		if (verb == NULL)
			verb = word;
		else if (operands++ == 0)
			a->name = word;
	}
}

/* ---- the password -------------------------------------------------------- */

static int
prompt_for_password(struct cli *cli, struct user_args *a)
{
	char again[INPUT_SIZE];
	int status = -1;

	if (readpassphrase("New password: ", a->input, sizeof(a->input),
		RPP_REQUIRE_TTY) == NULL ||
	    readpassphrase("Repeat the password: ", again, sizeof(again),
		RPP_REQUIRE_TTY) == NULL)
		status = cli_fail_file(cli, CLI_EXIT_INPUT, "read", "/dev/tty");
	else if (strcmp(a->input, again) != 0)
		status = cli_fail(cli, WIRE_DATA, "the passwords differ");
	a->password = mp_span(a->input, strlen(a->input));
	explicit_bzero(again, sizeof(again));
	return status;
}

/* Read a file with one line, as an editor saves it. */
static int
read_password_file(struct cli *cli, struct user_args *a)
{
	const bool is_stdin = a->file == NULL || strcmp(a->file, "-") == 0;
	FILE *f = is_stdin ? stdin : fopen(a->file, "re");
	struct mp_span *s = &a->password;
	int status = -1;

	if (f == NULL)
		return cli_fail_file(cli, CLI_EXIT_INPUT, "open", a->file);
	*s = mp_span(a->input, fread(a->input, 1, sizeof(a->input), f));
	if (ferror(f))
		status = cli_fail_file(cli, CLI_EXIT_IO, "read",
		    is_stdin ? "standard input" : a->file);
	if (!is_stdin)
		(void)fclose(f);
	s->len -= s->len > 0 && s->p[s->len - 1] == '\n';
	s->p = (const uint8_t *)text_trim(a->input, &s->len);
	return status;
}

static int
read_password(struct cli *cli, struct user_args *a)
{
	const int status = a->file == NULL && isatty(STDIN_FILENO)
			       ? prompt_for_password(cli, a)
			       : read_password_file(cli, a);

	cli_restart_timeout(cli);
	if (status >= 0)
		return status;
	if (a->password.len == 0)
		return cli_fail(cli, WIRE_DATA, "the password is empty");
	if (!password_is_valid(a->password) ||
	    memchr(a->password.p, '\n', a->password.len) != NULL)
		return cli_fail(cli, WIRE_DATA,
		    "invalid password: it must be one line of at most %d "
		    "bytes, without a NUL",
		    PASSWORD_LEN_MAX);
	return -1;
}

/*
 * Fill the row of the user with the new password.  A hash is slow, and would
 * cause further conflicts.  Repeat it only if the table has another seed now.
 */
static int
hash_password(struct cli *cli, struct user_args *a, const struct auth_table *t,
    struct auth_row *user)
{
	struct password_input in = {.table = t,
	    .user = user->name,
	    .password = a->password,
	    .is_new = true,
	    .cost = PASSWORD_COST};
	struct errtext et = {""};
	uint8_t before[SCRAM_SECRETS_LEN];
	const struct password_module *m =
	    module_load("password.so", PASSWORD_MODULE, &et);

	if (m == NULL)
		return cli_fail(
		    cli, WIRE_BUG, "cannot hash the password: %s", et.text);
	memcpy(in.random, a->random, sizeof(in.random));
	memcpy(before, a->prepared.secrets, sizeof(before));
	arc4random_buf(&user->number, sizeof(user->number));
	if (!m->prepare(&a->prepared, &in)) {
		a->work.hash[0] = '\0';
	} else if (memcmp(before, a->prepared.secrets, sizeof(before)) != 0) {
		a->work = a->prepared;
		m->compute(&a->work);
	}
	if (a->work.hash[0] == '\0')
		return cli_fail(cli, WIRE_BUG, "cannot hash the password");
	user->key = mp_span(a->work.hash, strlen(a->work.hash));
	user->end = mp_span(a->work.secrets, sizeof(a->work.secrets));
	return -1;
}

/* ---- the table ----------------------------------------------------------- */

static int
read_table(struct cli *cli, struct auth_table *t, uint64_t *table_rev)
{
	struct client_answer answer;
	struct mp_span value;
	uint64_t store_rev;
	int status = -1;

	if (cli_call(cli, USERS_GET, NULL, CLIENT_READ, &answer) != WIRE_OK)
		status = wire_status_info(answer.status)->exit;
	else if (!auth_read_result(
		     mp_span(answer.result.data, answer.result.len), &store_rev,
		     table_rev, &value))
		status = cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "invalid response from the server");
	else if (*table_rev != 0 && auth_table_read(t, value) < 0)
		status = cli_fail(cli, WIRE_BUG, "out of memory");
	mp_buf_release(&answer.result);
	return status;
}

/* Return a negative number if somebody else has changed the table. */
static int
write_table(struct cli *cli, const struct mp_buf *table, uint64_t table_rev)
{
	struct client_answer answer;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;
	uint64_t rev;
	bool is_done;
	int status;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, table->data, table->len);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "if_rev", table_rev);
	(void)cli_call(cli, USERS_PUT, &b, CLIENT_SESSION, &answer);
	status = wire_status_info(answer.status)->exit;
	c = mp_cur(answer.result.data, answer.result.len);
	if (status == 0 && (mp_read_mapping(&c, &m) < 0 ||
			       mp_get_bool(&m, "succeeded", &is_done) < 0))
		status = cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "invalid response from the server");
	else if (status == 0 && !is_done)
		status = -1;
	else if (status == 0 && cli_wants_record(cli) &&
		 mp_get_u64(&m, "rev", &rev) == 0)
		cli_print_record(
		    cli, json_pack("{s:I}", "rev", (json_int_t)rev), NULL);
	mp_buf_release(&answer.result);
	mp_buf_release(&b);
	return status;
}

static int
check_change(struct cli *cli, const struct user_args *a,
    const struct auth_table *t, struct mp_span name)
{
	const struct auth_row *old = auth_user(t, name);

	if (a->verb == USER_ADD && old != NULL)
		return cli_fail(cli, WIRE_CONDITION,
		    "user '%s' already exists: use 'user passwd'", a->name);
	if (a->verb != USER_ADD && old == NULL)
		return cli_fail(
		    cli, WIRE_ABSENT, "no such user: '%s'", a->name);
	if (a->verb == USER_PASSWD && old->key.len == 0)
		return cli_fail(cli, WIRE_CONDITION,
		    "user '%s' was created without a password, and cannot get "
		    "one",
		    a->name);
	if (a->verb == USER_RM && t->is_enabled && mp_span_eq(name, AUTH_ROOT))
		return cli_fail(cli, WIRE_CONDITION,
		    "cannot remove the user 'root' while etcd's authentication "
		    "is enabled");
	return -1;
}

/* Make one attempt.  Return a negative number if another one is needed. */
static int
change_user(struct cli *cli, struct user_args *a, const struct auth_table *t,
    uint64_t table_rev)
{
	const struct mp_span name = mp_span(a->name, strlen(a->name));
	struct auth_change c = {.remove = {{.kind = AUTH_USER, .name = name},
				    {.kind = AUTH_MEMBER, .name = name}},
	    .remove_count = a->verb == USER_RM ? 2 : 1,
	    .add = {.kind = AUTH_USER, .name = name},
	    .has_add = sets_password(a)};
	int status = check_change(cli, a, t, name);
	struct mp_buf b;

	if (status < 0 && c.has_add)
		status = hash_password(cli, a, t, &c.add);
	if (status >= 0)
		return status;
	mp_buf_init(&b);
	auth_table_write(t, &c, &b);
	if (b.failed)
		status = cli_fail(cli, WIRE_BUG, "out of memory");
	else if (c.has_add &&
		 !auth_size_fits(auth_table_measure(t, &c), WIRE_VALUE_LEN_MAX))
		status = cli_fail(cli, WIRE_TOO_LARGE,
		    "too many users, roles and permissions: their total size "
		    "is limited to 512 KiB");
	else
		status = write_table(cli, &b, table_rev);
	mp_buf_release(&b);
	return status;
}

static int
list_users(struct cli *cli, const struct auth_table *t)
{
	static const struct output_column columns[] = {{"NAME", "name"},
	    {"PASSWORD", "password"}, {"SCRAM", "scram"}, {0}};
	const struct auth_row all = {.kind = AUTH_USER};
	struct output_table out;

	output_begin(&out, cli->format, columns);
	for (const struct auth_row *r = auth_first(t, all); r != NULL;
	     r = auth_next(t, all, r)) {
		json_t *o = json_object();

		(void)output_set_bytes(o, "name", r->name, cli->encoding);
		(void)json_object_set_new(
		    o, "password", json_boolean(r->key.len > 0));
		(void)json_object_set_new(
		    o, "scram", json_boolean(r->end.len > 0));
		output_record(&out, o);
	}
	output_end(&out);
	return 0;
}

static int
run_user(struct cli *cli, struct user_args *a)
{
	int status = sets_password(a) ? read_password(cli, a) : -1;

	arc4random_buf(a->random, sizeof(a->random));
	/* The users are in the first group, whichever group is selected. */
	cli->group = "1";
	while (status < 0) {
		struct auth_table t = {.count = 0};
		uint64_t rev = 0;

		status = read_table(cli, &t, &rev);
		if (status < 0)
			status = a->verb == USER_LS
				     ? list_users(cli, &t)
				     : change_user(cli, a, &t, rev);
		auth_table_release(&t);
		if (status < 0 && cli_timed_out(cli))
			status = cli_fail(cli, WIRE_BUSY,
			    "the users change too often: nothing was changed");
		else if (status < 0)
			cli_sleep(1 + arc4random_uniform(CONFLICT_PAUSE_MS));
	}
	return status;
}

int
cmd_user(struct cli *cli, int argc, char **argv)
{
	struct user_args a = {.name = ""};
	int status = parse_user_args(cli, argc, argv, &a);

	if (status < 0)
		status = run_user(cli, &a);
	explicit_bzero(&a, sizeof(a));
	return status;
}

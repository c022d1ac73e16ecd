/*
 * test_conf.c - options, environment variables and configuration file of raftd.
 */
#include <check.h>
#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftd/server/conf/conf.h"
#include "raftd/server/conf/conf_file.h"
#include "raftd/server/conf/conf_usage.h"
#include "raftd/server/conf/load.h"
#include "raftd/server/conf/parse_values.h"
#include "tests/common/suite.h"

static struct conf conf;
static struct errtext et;

static void
setup(void)
{
	for (size_t i = 0; i < conf_settings_count(); i++)
		if (conf_settings[i].env != NULL)
			(void)unsetenv(conf_settings[i].env);
	conf_init(&conf);
	et.text[0] = '\0';
}

static void
set_required(void)
{
	ck_assert_int_eq(conf_set(&conf, "id", "1", CONF_FLAG, &et), 0);
	ck_assert_int_eq(conf_set(&conf, "dir", "/d", CONF_FLAG, &et), 0);
	ck_assert_int_eq(
	    conf_set(&conf, "peer", "127.0.0.1:7001", CONF_FLAG, &et), 0);
}

static int
text(const char *s)
{
	return conf_parse_text(&conf, "f.conf", s, strlen(s), &et);
}

static int
options(char *a, char *b, char *c, char *d)
{
	char name[] = "raftd", *argv[] = {name, a, b, c, d, NULL};
	int argc = 1;

	while (argv[argc] != NULL)
		argc++;
	return conf_parse_options(&conf, argc, argv, &et);
}

START_TEST(test_settings_have_unique_names_and_matching_variables)
{
	char env[64];

	for (size_t i = 0; i < conf_settings_count(); i++) {
		const struct conf_setting *s = &conf_settings[i];

		ck_assert_str_ne(s->help, "");
		ck_assert(s->type == CONF_BOOL || s->argument != NULL);
		for (size_t k = 0; k < i; k++) {
			ck_assert_str_ne(s->name, conf_settings[k].name);
			ck_assert(s->letter == 0 ||
				  s->letter != conf_settings[k].letter);
		}
		if (s->env == NULL)
			continue;
		(void)snprintf(env, sizeof(env), "RAFT_%s", s->name);
		for (char *p = env; *p != '\0'; p++)
			if (*p == '-')
				*p = '_';
			else if (*p >= 'a' && *p <= 'z')
				*p = (char)(*p - 'a' + 'A');
		ck_assert_str_eq(s->env, env);
	}
}
END_TEST

START_TEST(test_missing_settings_get_their_defaults)
{
	set_required();
	ck_assert_int_eq(conf_validate(&conf, &et), 0);
	ck_assert_uint_eq(conf.host.heartbeat_ns, 50000000);
	ck_assert_uint_eq(conf.host.election_ns, 500000000);
	ck_assert_uint_eq(conf.host.key_len_max, 4096);
	ck_assert_uint_eq(conf.host.value_len_max, 1 << 20);
	ck_assert_uint_eq(conf.log_level, HOST_INFO);
	ck_assert_uint_eq(conf.storage, CONF_STORAGE_AUTO);
	ck_assert_uint_eq(conf.client_count, 1);
	ck_assert_str_eq(conf.client[0], "unix:/d/raftd.sock");
	ck_assert_str_eq(conf.name, "1");
	ck_assert(!conf.insecure);
	ck_assert(!conf.host.no_fsync);
}
END_TEST

START_TEST(test_flag_beats_environment_beats_file)
{
	char heartbeat[] = "--heartbeat", value[] = "10ms";

	(void)setenv("RAFT_HEARTBEAT", "20ms", 1);
	(void)setenv("RAFT_ELECTION", "2s", 1);
	ck_assert_int_eq(options(heartbeat, value, NULL, NULL), 0);
	ck_assert_int_eq(conf_read_environment(&conf, &et), 0);
	ck_assert_int_eq(
	    text("heartbeat = 30ms\nelection = 3s\nvalue-max = 2M\n"), 0);
	ck_assert_uint_eq(conf.host.heartbeat_ns, 10000000);
	ck_assert_uint_eq(conf.host.election_ns, 2000000000);
	ck_assert_uint_eq(conf.host.value_len_max, 2 << 20);
}
END_TEST

START_TEST(test_list_replaces_weaker_source_and_extends_same_source)
{
	char c[] = "-c", a1[] = "/a", a2[] = "/b";

	ck_assert_int_eq(options(c, a1, c, a2), 0);
	ck_assert_int_eq(text("client = /x,/y,/z\n"), 0);
	ck_assert_uint_eq(conf.client_count, 2);
	ck_assert_str_eq(conf.client[1], "/b");
	conf_init(&conf);
	ck_assert_int_eq(text("bootstrap = 1=/a\nbootstrap = 2=/b,3=/c\n"), 0);
	ck_assert_uint_eq(conf.bootstrap_count, 3);
	ck_assert_uint_eq(conf.bootstrap[2].id, 3);
	ck_assert_str_eq(conf.bootstrap[2].address, "/c");
}
END_TEST

START_TEST(test_overridden_value_must_be_valid)
{
	ck_assert_int_eq(
	    conf_set(&conf, "heartbeat", "10ms", CONF_FLAG, &et), 0);
	ck_assert_int_eq(text("heartbeat = soon\n"), -EINVAL);
	ck_assert_uint_eq(conf.host.heartbeat_ns, 10000000);
}
END_TEST

static const struct {
	const char *name, *value;
	int want;
} values[] = {
    {"heartbeat", "250ms", 0},
    {"heartbeat", "5s", 0},
    {"election", "2m", 0},
    {"election", "1m30s", 0},
    {"heartbeat", "2ms500us", 0},
    {"election", "18446744074s", -EINVAL}, /* wraps to 290ms */
    {"heartbeat", "250", -EINVAL},	   /* a unit is required */
    {"heartbeat", "250 ms", -EINVAL},
    {"heartbeat", "1.5s", 0},
    {"heartbeat", "-5s", -EINVAL},
    {"heartbeat", "+5s", -EINVAL},
    {"heartbeat", " 5s", -EINVAL},
    {"heartbeat", "", -EINVAL},
    {"heartbeat", "ms", -EINVAL},
    {"heartbeat", "0s", -EINVAL},   /* below the minimum */
    {"heartbeat", "100m", -EINVAL}, /* above the maximum */
    {"election", "99999999999999999999s", -EINVAL},
    {"election", "18446744073709551615h", -EINVAL},
    {"history", "7d", 0},
    {"history", "366d", -EINVAL},
    {"archive", "1T", 0},
    {"value-max", "64K", 0},
    {"value-max", "64M", 0},
    {"value-max", "1B", 0},
    {"value-max", "65M", -EINVAL},
    {"value-max", "1048576", 0},
    {"value-max", "64kbit", -EINVAL},
    {"value-max", "64MiB", 0},
    {"value-max", "65MiB", -EINVAL},
    {"insecure", "Yes", 0},
    {"key-max", "4K", 0},
    {"key-max", "4097B", -EINVAL},
    {"id", "0", -EINVAL},
    {"id", "9223372036854775807", 0},
    {"id", "9223372036854775808", -EINVAL},
    {"id", "1x", -EINVAL},
    {"storage", "auto", 0},
    {"storage", "Auto", -EINVAL},
    {"log-level", "debug", 0},
    {"log-level", "", -EINVAL},
    {"insecure", "yes", 0},
    {"insecure", "0", 0},
    {"insecure", "maybe", -EINVAL},
    {"peer", "unix:/x", 0},
    {"peer", "[::1]:7001", 0},
    {"peer", "::1:7001", -EINVAL},
    {"peer", "localhost:7001", 0},
    {"peer", "localhost", -EINVAL},
    {"peer", ":7001", -EINVAL},
    {"peer", "h:65536", -EINVAL},
    {"peer", "h:-1", -EINVAL},
    {"peer", "unix:", -EINVAL},
    {"peer", "[::1:7001", -EINVAL},
    {"client", "/a,/b,/c,/d", 0},
    {"client", "/a,/b,/c,/d,/e", -EINVAL},
    {"client", "/a, /b", 0},
    {"client", "/a, ,/b", -EINVAL},
    {"client", "/a,,/b", -EINVAL},
    {"client", "/a,", -EINVAL},
    {"bootstrap", "1=/a,2=h:1", 0},
    {"bootstrap", "1=/a, 2=h:1 ", 0},
    {"bootstrap", "1=/a,1=/b", -EINVAL},
    {"bootstrap", "0=/a", -EINVAL},
    {"bootstrap", "/a", -EINVAL},
    {"bootstrap", "x=/a", -EINVAL},
    {"bootstrap", "1=", -EINVAL},
    {"name", "", -EINVAL},
    {"no-such", "1", -ENOENT},
};

START_TEST(test_each_setting_accepts_only_valid_values)
{
	struct conf before = conf;

	ck_assert_int_eq(
	    conf_set(&conf, values[_i].name, values[_i].value, CONF_FLAG, &et),
	    values[_i].want);
	if (values[_i].want < 0) {
		ck_assert_mem_eq(&conf, &before, sizeof(conf));
		ck_assert_str_ne(et.text, "");
	}
}
END_TEST

START_TEST(test_file_errors_name_file_and_line)
{
	ck_assert_int_eq(
	    text("# c\n\nheartbeat = 50ms\nelection = x\nid = y\n"), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "f.conf:4: election: "));
	ck_assert_int_eq(text("a line\n"), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "f.conf:1:"));
	ck_assert_int_eq(text("\nnope = 1\n"), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "f.conf:2: no such setting"));
	ck_assert_int_eq(text("[raftd]\nid = 1\n"), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "sections"));
	ck_assert_int_eq(text("ready-fd = 3\n"), -EINVAL);
	ck_assert_int_eq(text("help = yes\n"), -EINVAL);
}
END_TEST

START_TEST(test_file_limits_values_but_not_lines)
{
	char line[600];

	(void)snprintf(line, sizeof(line), "bootstrap = 1=/a,%500s", "2=/b");
	ck_assert_int_eq(text(line), 0);
	ck_assert_str_eq(conf.bootstrap[1].address, "/b");
	memset(line, 'x', sizeof(line));
	memcpy(line, "name = ", 7);
	line[sizeof(line) - 1] = '\0';
	ck_assert_int_eq(text(line), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "f.conf:1:"));
}
END_TEST

/*
 * Comments and quotes are not part of a value.  In a path, where they are
 * ambiguous, the line is refused.
 */
static const struct {
	const char *line, *says; /* NULL: accepted */
} written[] = {
    {"election = 700ms # slow disk", NULL},
    {"election = \"700ms\"", NULL},
    {"election = '700ms' # slow disk", NULL},
    {"  election = 700ms", NULL},
    {"\tname = x\n\telection = 700ms\n", NULL},
    {"election = 700ms ; slow disk", NULL},
    {"election = 700ms#slow", "needs a unit"},
    {"dir = data # fast disk", "1: a comment after a path"},
    {"dir = \"data\"", "1: remove the quotes"},
    {"access = 'a'", "1: remove the quotes"},
    {"dir =\n data # fast disk", "f.conf:1: "},
    {"name = x\n data\n", "2: an indented line"},
};

START_TEST(test_quotes_and_comments_of_a_file_line_are_parsed)
{
	int r = text(written[_i].line);

	if (written[_i].says != NULL) {
		ck_assert_int_eq(r, -EINVAL);
		ck_assert_msg(
		    strstr(et.text, written[_i].says) != NULL, "%s", et.text);
		return;
	}
	ck_assert_msg(r == 0, "%s", et.text);
	ck_assert_uint_eq(conf.host.election_ns, 700000000);
}
END_TEST

START_TEST(test_existing_path_may_contain_a_comment_sign)
{
	char dir[] = "/tmp/test #XXXXXX", line[64];

	ck_assert_ptr_nonnull(mkdtemp(dir));
	(void)snprintf(line, sizeof(line), "dir = %s\nname = team #1\n", dir);
	ck_assert_int_eq(text(line), 0);
	ck_assert_str_eq(conf.dir, dir);
	ck_assert_str_eq(conf.name, "team #1");
	(void)rmdir(dir);
}
END_TEST

START_TEST(test_file_may_have_comments_and_no_last_newline)
{
	ck_assert_int_eq(
	    text("; one\n# two\nname = a b ; three\nelection = 1s"), 0);
	ck_assert_str_eq(conf.name, "a b");
	ck_assert_uint_eq(conf.host.election_ns, 1000000000);
}
END_TEST

START_TEST(test_environment_errors_name_the_variable)
{
	(void)setenv("RAFT_ELECTION", "500", 1);
	ck_assert_int_eq(conf_read_environment(&conf, &et), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "RAFT_ELECTION"));
	(void)setenv("RAFT_ELECTION", "", 1); /* same as unset */
	ck_assert_int_eq(conf_read_environment(&conf, &et), 0);
}
END_TEST

START_TEST(test_command_line_options_are_parsed)
{
	char n[] = "-n", one[] = "1", d[] = "-d", dir[] = "x";
	char bad[] = "--nope", flag[] = "--insecure", help[] = "-h";
	char eq[] = "--election=1s", dashes[] = "--";

	ck_assert_int_eq(options(n, one, d, dir), 0);
	ck_assert_uint_eq(conf.id, 1);
	ck_assert_str_eq(conf.dir, "x");
	ck_assert_int_eq(options(flag, eq, help, NULL), 0);
	ck_assert(conf.insecure);
	ck_assert(conf.help);
	ck_assert_uint_eq(conf.host.election_ns, 1000000000);
	ck_assert_int_eq(options(bad, NULL, NULL, NULL), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "--nope"));
	ck_assert_int_eq(options(n, NULL, NULL, NULL), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "'-n' requires an argument"));
	ck_assert_int_eq(options(dashes, dir, NULL, NULL), -EINVAL);
}
END_TEST

static const struct {
	const char *name, *value, *complaint;
} contradictions[] = {
    {"peer", "192.0.2.1:7001", "--insecure"},
    {"client", "0.0.0.0:1", "--insecure"},
    {"client", "example.org:1", "--insecure"},
    {"bootstrap", "1=/a,2=192.0.2.2:1", "--insecure"},
    {"bootstrap", "2=/a", "does not contain this server"},
    {"advertise", "192.0.2.1:7001", "--insecure"},
    {"advertise", "127.0.0.1:0", "cannot connect to"},
    {"gateway", "127.0.0.1:7001", "'peer' and 'gateway' have the same address"},
    {"client", "/a,/b,/a", "'client' and 'client' have the same address"},
    {"heartbeat", "400ms", "two heartbeats"},
    {"peer-backlog", "2M", "too small"},
};

START_TEST(test_contradictions_are_refused)
{
	set_required();
	ck_assert_int_eq(conf_set(&conf, contradictions[_i].name,
			     contradictions[_i].value, CONF_FLAG, &et),
	    0);
	ck_assert_int_eq(conf_validate(&conf, &et), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, contradictions[_i].complaint));
}
END_TEST

static void
set_flag(const char *name, const char *value)
{
	ck_assert_int_eq(conf_set(&conf, name, value, CONF_FLAG, &et), 0);
}

static const struct {
	const char *name, *value;
	uint64_t uncommitted_kb, backlog_kb;
} largest[] = {
    {"value-max", "1M", 65536, 65536},
    {"value-max", "32M", 65536, 65664},
    {"value-max", "64M", 65600, 131200},
    {"gateway-request-max", "64M", 65600, 131200},
};

START_TEST(test_defaults_have_room_for_the_largest_request)
{
	set_required();
	set_flag(largest[_i].name, largest[_i].value);
	ck_assert_int_eq(conf_validate(&conf, &et), 0);
	ck_assert_uint_eq(
	    conf.host.uncommitted_bytes_max, largest[_i].uncommitted_kb << 10);
	ck_assert_uint_eq(conf.peer_backlog_max, largest[_i].backlog_kb << 10);
}
END_TEST

START_TEST(test_one_error_names_all_needed_sizes)
{
	set_required();
	set_flag("value-max", "64M");
	set_flag("uncommitted", "64M");
	set_flag("client-output", "64M");
	set_flag("peer-backlog", "128M");
	ck_assert_int_eq(conf_validate(&conf, &et), -EINVAL);
	ck_assert_str_eq(et.text,
	    "too small for 'value-max': 'uncommitted' needs at least 65600K, "
	    "'client-output' needs at least 65600K, 'peer-backlog' needs at "
	    "least 131200K; the defaults are always large enough");
	set_flag("uncommitted", "65600K");
	set_flag("client-output", "65600K");
	set_flag("peer-backlog", "131200K");
	ck_assert_int_eq(conf_validate(&conf, &et), 0);
}
END_TEST

START_TEST(test_several_listeners_may_use_port_0)
{
	set_required();
	ck_assert_int_eq(
	    conf_set(&conf, "client", "127.0.0.1:0", CONF_FLAG, &et), 0);
	ck_assert_int_eq(
	    conf_set(&conf, "http", "127.0.0.1:0", CONF_FLAG, &et), 0);
	ck_assert_int_eq(conf_validate(&conf, &et), 0);
}
END_TEST

START_TEST(test_insecure_allows_other_machines)
{
	set_required();
	ck_assert_int_eq(
	    conf_set(&conf, "client", "0.0.0.0:1", CONF_FLAG, &et), 0);
	ck_assert_int_eq(conf_set(&conf, "insecure", "yes", CONF_FILE, &et), 0);
	ck_assert_int_eq(conf_validate(&conf, &et), 0);
	/* Other servers cannot connect to a wildcard address. */
	ck_assert_int_eq(
	    conf_set(&conf, "advertise", "[::]:1", CONF_FLAG, &et), 0);
	ck_assert_int_eq(conf_validate(&conf, &et), -EINVAL);
}
END_TEST

START_TEST(test_insecure_http_opens_only_the_http_port)
{
	set_required();
	ck_assert_int_eq(
	    conf_set(&conf, "http", "0.0.0.0:1", CONF_FLAG, &et), 0);
	ck_assert_int_eq(conf_validate(&conf, &et), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "--insecure-http"));
	ck_assert_int_eq(
	    conf_set(&conf, "insecure-http", "yes", CONF_FILE, &et), 0);
	ck_assert_int_eq(conf_validate(&conf, &et), 0);
	ck_assert_int_eq(
	    conf_set(&conf, "client", "0.0.0.0:1", CONF_FLAG, &et), 0);
	ck_assert_int_eq(conf_validate(&conf, &et), -EINVAL);
}
END_TEST

START_TEST(test_missing_required_setting_is_reported)
{
	ck_assert_int_eq(conf_validate(&conf, &et), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "-d DIR"));
	(void)conf_set(&conf, "dir", "/d", CONF_FLAG, &et);
	(void)conf_set(&conf, "cluster", "c", CONF_FLAG, &et);
	ck_assert_int_eq(conf_validate(&conf, &et), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "-n ID"));
	(void)conf_set(&conf, "id", "2", CONF_FLAG, &et);
	ck_assert_int_eq(conf_validate(&conf, &et), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, "-p ADDR"));
	/* The option bootstrap contains the address of this server. */
	(void)conf_set(&conf, "bootstrap", "1=/a,2=/b", CONF_FLAG, &et);
	ck_assert_int_eq(conf_validate(&conf, &et), 0);
	ck_assert_str_eq(conf.peer, "/b");
}
END_TEST

START_TEST(test_reload_changes_only_reloadable_settings)
{
	char path[] = "/tmp/test_conf.XXXXXX";
	char name[] = "raftd", f[] = "-f", *argv[] = {name, f, path, NULL};
	static const char first[] =
	    "id = 1\ndir = /d\npeer = /p\nlog-level = info\n";
	static const char second[] =
	    "id = 1\ndir = /e\npeer = /p\nlog-level = debug\ngrace = 9s\n"
	    "heartbeat = 60ms\nunsafe-no-fsync = yes\n";
	static const char third[] = "id = 1\nlog-level = loud\n";
	int fd = mkstemp(path);
	char names[100];

	ck_assert_int_ge(fd, 0);
	ck_assert_int_gt(write(fd, first, sizeof(first) - 1), 0);
	ck_assert_int_eq(conf_load(&conf, 3, argv), -1);
	ck_assert_int_gt(pwrite(fd, second, sizeof(second) - 1, 0), 0);
	ck_assert_int_eq(
	    conf_reload(&conf, 3, argv, names, sizeof(names), &et), 0);
	ck_assert_str_eq(names, "dir,client,heartbeat,unsafe-no-fsync");
	ck_assert_uint_eq(conf.log_level, HOST_DEBUG);
	ck_assert_uint_eq(conf.grace_ns, 9000000000);
	ck_assert_str_eq(conf.dir, "/d");
	ck_assert_int_eq(ftruncate(fd, 0), 0);
	ck_assert_int_gt(pwrite(fd, third, sizeof(third) - 1, 0), 0);
	ck_assert_int_eq(
	    conf_reload(&conf, 3, argv, names, sizeof(names), &et), -EINVAL);
	ck_assert_ptr_nonnull(strstr(et.text, ":2: log-level"));
	ck_assert_uint_eq(conf.log_level, HOST_DEBUG);
	(void)close(fd);
	(void)unlink(path);
}
END_TEST

/*
 * A new value-max applies after a restart.  Until then, buffers must have space
 * for values of the old size.
 */
START_TEST(test_reload_keeps_space_for_values_of_the_old_size)
{
	char path[] = "/tmp/test_conf.XXXXXX";
	char name[] = "raftd", f[] = "-f", *argv[] = {name, f, path, NULL};
	static const char first[] = "id = 1\ndir = /d\npeer = /p\n"
				    "value-max = 4M\n";
	static const char second[] =
	    "id = 1\ndir = /d\npeer = /p\nvalue-max = 1M\n"
	    "client-output = 2M\npeer-backlog = 4M\n";
	int fd = mkstemp(path);
	char names[100];

	ck_assert_int_ge(fd, 0);
	ck_assert_int_gt(write(fd, first, sizeof(first) - 1), 0);
	ck_assert_int_eq(conf_load(&conf, 3, argv), -1);
	ck_assert_int_gt(pwrite(fd, second, sizeof(second) - 1, 0), 0);
	ck_assert_int_eq(
	    conf_reload(&conf, 3, argv, names, sizeof(names), &et), 0);
	ck_assert_str_eq(names, "value-max,client-output,peer-backlog");
	ck_assert_uint_eq(conf.client_output_max, 66 << 20);
	ck_assert_uint_eq(conf.peer_backlog_max, 64 << 20);
	(void)close(fd);
	(void)unlink(path);
}
END_TEST

START_TEST(test_reload_keeps_defaults_that_follow_value_max)
{
	char path[] = "/tmp/test_conf.XXXXXX";
	char name[] = "raftd", f[] = "-f", *argv[] = {name, f, path, NULL};
	static const char first[] = "id = 1\ndir = /d\npeer = /p\n"
				    "value-max = 64M\n";
	static const char second[] = "id = 1\ndir = /d\npeer = /p\n"
				     "value-max = 01M\n";
	int fd = mkstemp(path);
	char names[100];

	ck_assert_int_ge(fd, 0);
	ck_assert_int_gt(write(fd, first, sizeof(first) - 1), 0);
	ck_assert_int_eq(conf_load(&conf, 3, argv), -1);
	ck_assert_int_gt(pwrite(fd, second, sizeof(second) - 1, 0), 0);
	ck_assert_int_eq(
	    conf_reload(&conf, 3, argv, names, sizeof(names), &et), 0);
	ck_assert_str_eq(names, "value-max");
	ck_assert_uint_eq(conf.peer_backlog_max, 131200 << 10);
	(void)close(fd);
	(void)unlink(path);
}
END_TEST

/* Return the text of the manual page from a setting's entry to the next one. */
static char *
entry(const char *page, const char *name)
{
	char head[80];
	const char *p, *end;
	char *text;

	(void)snprintf(head, sizeof(head), "\n.It Cm %s\n", name);
	p = strstr(page, head);
	ck_assert_msg(p != NULL, "the page lacks %s", name);
	end = strstr(p + 1, "\n.It ");
	if (end == NULL)
		end = strstr(p, "\n.El");
	ck_assert_ptr_nonnull(end);
	text = strndup(p, (size_t)(end - p));
	for (char *c = text; (c = strchr(c, '\n')) != NULL;)
		*c = ' ';
	return text;
}

/* Return true if the text says "default VALUE", followed by ';' or '.'. */
static bool
states_default(const char *text, const char *value)
{
	char want[80];
	const char *p;

	(void)snprintf(want, sizeof(want), "default %s", value);
	p = strstr(text, want);
	return p != NULL && strspn(p + strlen(want), ";.") > 0;
}

/* The page gives a rule for the names of the variables, instead of a list. */
START_TEST(test_variables_are_named_after_their_settings)
{
	char want[80];

	for (size_t i = 0; i < conf_settings_count(); i++) {
		const struct conf_setting *s = &conf_settings[i];

		if (s->flag_only)
			continue;
		(void)snprintf(want, sizeof(want), "RAFT_%s", s->name);
		for (char *c = want; *c != '\0'; c++)
			*c = *c == '-' ? '_' : (char)toupper((unsigned char)*c);
		ck_assert_str_eq(s->env, want);
	}
}
END_TEST

START_TEST(test_manual_page_has_every_setting)
{
	static char page[64 * 1024];
	FILE *f = fopen("man/raftd.conf.5", "re");
	unsigned found = 0, listed = 0;

	ck_assert_msg(f != NULL, "run it from the top folder");
	page[fread(page, 1, sizeof(page) - 1, f)] = '\0';
	(void)fclose(f);
	for (size_t i = 0; i < conf_settings_count(); i++) {
		const struct conf_setting *s = &conf_settings[i];
		char *text;

		if (s->flag_only)
			continue;
		text = entry(page, s->name);
		found++;
		ck_assert_msg((strstr(text, "; reload.") != NULL) == s->reload,
		    "%s: reload", s->name);
		if (s->value != NULL && s->type != CONF_WORD)
			ck_assert_msg(states_default(text, s->value),
			    "%s: default %s", s->name, s->value);
		free(text);
	}
	for (const char *p = page; (p = strstr(p, "\n.It Cm ")); p++)
		listed++;
	ck_assert_uint_eq(listed, found);
}
END_TEST

START_TEST(test_help_has_a_line_for_each_option)
{
	char *text, *line, *rest = NULL;
	size_t len, options = 0;
	FILE *f = open_memstream(&text, &len);

	ck_assert_ptr_nonnull(f);
	conf_usage(f);
	(void)fclose(f);
	for (line = strtok_r(text, "\n", &rest); line != NULL;
	     line = strtok_r(NULL, "\n", &rest)) {
		ck_assert_msg(strlen(line) <= 80, "%s", line);
		options += strncmp(line, "  -", 3) == 0 ||
			   strncmp(line, "      --", 8) == 0;
	}
	free(text);
	ck_assert_uint_eq(options, conf_settings_count());
}
END_TEST

static Suite *
suite(void)
{
	Suite *s = suite_create("conf");
	TCase *t = tcase_create("conf");

	tcase_add_checked_fixture(t, setup, NULL);
	tcase_add_test(
	    t, test_settings_have_unique_names_and_matching_variables);
	tcase_add_test(t, test_missing_settings_get_their_defaults);
	tcase_add_test(t, test_flag_beats_environment_beats_file);
	tcase_add_test(
	    t, test_list_replaces_weaker_source_and_extends_same_source);
	tcase_add_test(t, test_overridden_value_must_be_valid);
	tcase_add_loop_test(t, test_each_setting_accepts_only_valid_values, 0,
	    (int)(sizeof(values) / sizeof(values[0])));
	tcase_add_test(t, test_file_errors_name_file_and_line);
	tcase_add_test(t, test_file_limits_values_but_not_lines);
	tcase_add_test(t, test_file_may_have_comments_and_no_last_newline);
	tcase_add_loop_test(t,
	    test_quotes_and_comments_of_a_file_line_are_parsed, 0,
	    sizeof(written) / sizeof(written[0]));
	tcase_add_test(t, test_existing_path_may_contain_a_comment_sign);
	tcase_add_test(t, test_environment_errors_name_the_variable);
	tcase_add_test(t, test_command_line_options_are_parsed);
	tcase_add_loop_test(t, test_contradictions_are_refused, 0,
	    (int)(sizeof(contradictions) / sizeof(contradictions[0])));
	tcase_add_test(t, test_insecure_allows_other_machines);
	tcase_add_loop_test(t, test_defaults_have_room_for_the_largest_request,
	    0, sizeof(largest) / sizeof(largest[0]));
	tcase_add_test(t, test_one_error_names_all_needed_sizes);
	tcase_add_test(t, test_several_listeners_may_use_port_0);
	tcase_add_test(t, test_insecure_http_opens_only_the_http_port);
	tcase_add_test(t, test_missing_required_setting_is_reported);
	tcase_add_test(t, test_variables_are_named_after_their_settings);
	tcase_add_test(t, test_manual_page_has_every_setting);
	tcase_add_test(t, test_help_has_a_line_for_each_option);
	tcase_add_test(t, test_reload_changes_only_reloadable_settings);
	tcase_add_test(t, test_reload_keeps_space_for_values_of_the_old_size);
	tcase_add_test(t, test_reload_keeps_defaults_that_follow_value_max);
	suite_add_tcase(s, t);
	return s;
}

int
main(void)
{
	return run_suite(suite());
}

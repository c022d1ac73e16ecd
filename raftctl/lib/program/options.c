/*
 * options.c - the options of a program in one table.
 */
#include "raftctl/lib/program/options.h"

#include <assert.h>
#include <err.h>
#include <getopt.h>
#include <string.h>

/* getopt_long() returns one of these values plus the option's table index. */
#define OWN_BASE 256
#define COMMON_BASE 512

/* The command's options and the common options, in getopt_long() format. */
struct getopt_tables {
	struct option longs[2 * OPTIONS_MAX + 1];
	char shorts[4 * OPTIONS_MAX + 4];
	size_t count, letters;
};

/*
 * Abbreviations are part of the interface.  If a new option begins like a
 * released option of the same command, list the pair here.  An abbreviation of
 * both then keeps meaning the older one.
 * tests/cli/client/test_abbreviations.sh reports missing pairs.
 */
static const struct {
	const char *older, *newer;
} precedence[] = {
    /* loadgen */
    {"load", "lockers"},
    {"ops", "output"},
    {"value-size", "values"},
    {"warmup", "watchers"},
    /* raftctl */
    {"delay", "delayed"},
    {"group", "grace"},
    {"null", "no-retry"},
    {"output", "on-compacted"},
    {"partition", "progress"},
    {"prefix", "progress"},
    {"priority", "progress"},
    {"version", "values"},
    /* raftsnap */
    {"id", "into"},
    {"newest", "no-streams"},
    {"part-size", "partial"},
    {"progress", "part-size"},
    {"progress", "partial"},
    {"progress", "permanent"},
    {"skip-offsets", "skip-leased"},
    {"start", "secrets"},
    {"start", "skip-leased"},
    {"start", "skip-offsets"},
    {"timeout", "topic"},
    /* raftwal */
    {"server", "secrets"},
    /* raftd */
    {"bootstrap", "bootstrap-managed"},
    {"gateway", "gateway-advertise"},
    {"gateway", "gateway-login"},
    {"gateway", "gateway-progress"},
    {"gateway", "gateway-request-max"},
    {"insecure", "insecure-http"},
    {"kafka-login", "kafka-listener"},
    {"key-max", "kafka"},
    {"key-max", "kafka-advertise"},
    {"key-max", "kafka-heartbeat-min"},
    {"key-max", "kafka-listener"},
    {"key-max", "kafka-login"},
    {"key-max", "kafka-no-create"},
    {"key-max", "kafka-partitions"},
    {"key-max", "kafka-session-min"},
    {"key-max", "keep-slow-leader"},
    {"lease-drift", "level-max"},
    {"log-level", "log-changes"},
    {"priority", "print-config"},
    {"storage", "store-max"},
    {"txn-ops-max", "trace-file"},
    {"txn-ops-max", "trace-size"},
    /* raftsnap */
    {"start", "streams"},
    /* raftwal */
    {"follow", "force"},
};

void
options_print(FILE *f, const struct program_option *o)
{
	char left[64], letter[8];

	for (; o != NULL && o->name != NULL; o++) {
		const char *arg = o->arg == NULL ? "" : o->arg;

		(void)snprintf(letter, sizeof(letter), "-%c,",
		    o->letter != 0 ? o->letter : ' ');
		(void)snprintf(left, sizeof(left), "%s --%s%s%s",
		    o->letter != 0 ? letter : "   ", o->name,
		    arg[0] == '\0' || arg[0] == '[' ? "" : " ", arg);
		fprintf(f, "  %-28s %s\n", left, o->help);
	}
}

bool
options_is_typo(const char *word, size_t len, const char *name)
{
	size_t a = len, b = strlen(name);

	for (; a > 0 && b > 0 && *word == *name; a--, b--) {
		word++;
		name++;
	}
	while (a > 0 && b > 0 && word[a - 1] == name[b - 1]) {
		a--;
		b--;
	}
	return (a <= 1 && b <= 1) ||
	       (a == 2 && b == 2 && word[0] == name[1] && word[1] == name[0]);
}

/* Return the index of a long option, or t->count if there is no such option. */
static size_t
find_long(const struct getopt_tables *t, const char *name)
{
	size_t i = 0;

	while (i < t->count && strcmp(t->longs[i].name, name) != 0)
		i++;
	return i;
}

static void
add_options(struct getopt_tables *t, const struct program_option *o, int base)
{
	for (int i = 0; o != NULL && o[i].name != NULL; i++) {
		int arg = o[i].arg == NULL     ? no_argument
			  : o[i].arg[0] == '[' ? optional_argument
					       : required_argument;

		assert(i < OPTIONS_MAX);
		if (find_long(t, o[i].name) == t->count)
			t->longs[t->count++] =
			    (struct option){o[i].name, arg, NULL, base + i};
		if (o[i].letter == 0 ||
		    memchr(t->shorts, o[i].letter, t->letters) != NULL)
			continue;
		t->shorts[t->letters++] = (char)o[i].letter;
		if (arg == required_argument)
			t->shorts[t->letters++] = ':';
	}
}

/* Return the next word that looks like an option, or "". */
static const char *
peek_option(int argc, char **argv)
{
	for (int i = optind > 0 ? optind : 1; i < argc; i++)
		if (argv[i][0] == '-' && argv[i][1] != '\0')
			return argv[i];
	return "";
}

/* Remove the options that must leave the abbreviation `word` to older ones. */
static void
hide_newer_options(struct getopt_tables *t, const char *word)
{
	size_t len, at;

	if (strncmp(word, "--", 2) != 0)
		return;
	word += 2;
	len = strcspn(word, "=");
	for (size_t i = 0; i < sizeof(precedence) / sizeof(*precedence); i++) {
		const char *older = precedence[i].older;
		const char *newer = precedence[i].newer;

		if (strncmp(older, word, len) != 0 || strlen(newer) <= len ||
		    find_long(t, older) == t->count ||
		    (at = find_long(t, newer)) == t->count)
			continue;
		/* Also move the empty entry that ends the table. */
		memmove(&t->longs[at], &t->longs[at + 1],
		    (t->count-- - at) * sizeof(*t->longs));
	}
}

static int
find_letter(const struct program_option *o, int letter, int base)
{
	for (int i = 0; o != NULL && o[i].name != NULL; i++)
		if (o[i].letter == letter)
			return base + i;
	return -1;
}

/* Return true if etcd's or Kafka's tools, or wrk, say `word` for `name`. */
static bool
is_foreign_name(const char *word, size_t len, const char *name)
{
	static const char *const pairs[][2] = {
	    {"bootstrap-server", "endpoints"}, {"conns", "connections"},
	    {"duration", "time"}, {"num-records", "ops"},
	    {"record-size", "value-size"}, {"threads", "clients"},
	    {"throughput", "rate"}, {"total", "ops"},
	    {"val-size", "value-size"}, {"write-out", "output"}};

	for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++)
		if (strlen(pairs[i][0]) == len &&
		    strncmp(word, pairs[i][0], len) == 0)
			return strcmp(name, pairs[i][1]) == 0;
	return false;
}

static void
describe_unknown_option(const struct getopt_tables *t, const char *option,
    char error[OPTIONS_ERROR_MAX])
{
	const char *name = option + strspn(option, "-");
	const size_t len = strcspn(name, "=");

	for (size_t i = 0; i < t->count; i++)
		if (options_is_typo(name, len, t->longs[i].name) ||
		    is_foreign_name(name, len, t->longs[i].name)) {
			(void)snprintf(error, OPTIONS_ERROR_MAX,
			    "no such option '%s'; did you mean '--%s'?", option,
			    t->longs[i].name);
			return;
		}
	(void)snprintf(error, OPTIONS_ERROR_MAX, "no such option '%s'", option);
}

/* Explain why getopt_long() has refused an option. */
static void
describe_option_error(const struct getopt_tables *t, int c, const char *option,
    char error[OPTIONS_ERROR_MAX])
{
	int len = (int)strcspn(option, "="), count = 0;
	const char *name[2] = {"", ""};

	for (size_t i = 0; i < t->count; i++)
		if (t->longs[i].val == optopt) {
			(void)snprintf(error, OPTIONS_ERROR_MAX,
			    "option '--%s' %s argument", t->longs[i].name,
			    c == ':' ? "requires an" : "takes no");
			return;
		}
	if (c == ':') {
		(void)snprintf(error, OPTIONS_ERROR_MAX,
		    "option '%s' requires an argument", option);
		return;
	}
	if (optopt > 0 && optopt < OWN_BASE) {
		(void)snprintf(
		    error, OPTIONS_ERROR_MAX, "no such option '-%c'", optopt);
		return;
	}
	for (size_t i = 0; strncmp(option, "--", 2) == 0 && i < t->count; i++)
		if (strncmp(t->longs[i].name, option + 2, (size_t)len - 2) ==
			0 &&
		    count++ < 2)
			name[count - 1] = t->longs[i].name;
	if (count > 1)
		(void)snprintf(error, OPTIONS_ERROR_MAX,
		    "option '%s' is ambiguous: --%s or --%s", option, name[0],
		    name[1]);
	else
		describe_unknown_option(t, option, error);
}

int
options_next(const struct program_option *own,
    const struct program_option *common, bool anywhere, int argc, char **argv,
    char *error)
{
	struct getopt_tables t = {0};
	char text[OPTIONS_ERROR_MAX];
	int c;

	/* '+': options come before operands; ':': getopt prints no errors */
	if (!anywhere)
		t.shorts[t.letters++] = '+';
	t.shorts[t.letters++] = ':';
	add_options(&t, own, OWN_BASE);
	add_options(&t, common, COMMON_BASE);
	hide_newer_options(&t, peek_option(argc, argv));
	c = getopt_long(argc, argv, t.shorts, t.longs, NULL);
	if (c == -1)
		return OPTIONS_END;
	if (c == ':' || c == '?') {
		describe_option_error(
		    &t, c, argv[optind - 1], error != NULL ? error : text);
		if (error == NULL)
			warnx("%s", text);
		return OPTIONS_ERROR;
	}
	if (c < OWN_BASE) {
		int letter = c;

		c = find_letter(own, letter, OWN_BASE);
		if (c < 0)
			c = find_letter(common, letter, COMMON_BASE);
	}
	return c < COMMON_BASE ? c - OWN_BASE
			       : c - COMMON_BASE + OPTIONS_COMMON;
}

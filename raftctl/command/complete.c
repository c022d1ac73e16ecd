/*
 * complete.c - complete a word on the command line, for shells and for `raftctl
 * shell`.
 *
 * Command and option names are looked up in their tables.  Keys, members and
 * leases are fetched from the servers, which must respond within COMPLETE_MS.
 * Candidates that a shell would have to quote are omitted.
 */
#include "raftctl/command/complete.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/cli/late_options.h"
#include "raftctl/command/members/placement.h"
#include "raftctl/command/topics/list_topics.h"

#define COMPLETE_MS 400

enum kind { NOTHING, KEYS, MEMBERS, LEASES, LOCKS, GROUPS, TOPICS, COMMANDS };

/*
 * The kinds of a command's operands.  kind[2] applies to the third operand and
 * all later ones.
 */
static const struct operands {
	const char *command;
	enum kind kind[3];
} operands[] = {
    {"get", {KEYS}},
    {"put", {KEYS}},
    {"del", {KEYS, KEYS, KEYS}},
    {"ls", {KEYS}},
    {"ttl", {KEYS}},
    {"export", {KEYS}},
    {"incr", {KEYS}},
    {"edit", {KEYS}},
    {"watch", {KEYS}},
    {"lock", {LOCKS}},
    {"elect", {LOCKS}},
    {"promote", {MEMBERS}},
    {"demote", {MEMBERS}},
    {"remove", {MEMBERS}},
    {"replace", {MEMBERS}},
    {"tune", {MEMBERS}},
    {"transfer", {MEMBERS}},
    {"complete", {COMMANDS}},
};

/* Fixed words: values of an option, or the first operand of a command. */
static const struct words {
	const char *command; /* NULL: any command */
	const char *option;  /* option before the word; NULL: first operand */
	const char *list;
} words[] = {
    {NULL, "--output", "text json raw fields"},
    {NULL, "--encoding", "auto base64 hex"},
    {NULL, "--read", "linearizable lease stale"},
    {NULL, "--on-compacted", "fail resync"},
    {"wait", NULL, "leader ready healthy applied member key"},
    {"lease", NULL, "grant ls show renew revoke"},
    {"job", NULL, "add run ls queues wait retry rm"},
    {"topic", NULL, "ls show set rm"},
    {"group", NULL, "add ls keep rm grow move drain balance"},
    {"cert", NULL, "init server client ls renew rotate"},
    {"user", NULL, "add ls passwd rm"},
};

/*
 * Commands whose first operand determines how the second operand is completed.
 */
static const struct second {
	const char *command, *first;
	enum kind kind;
} seconds[] = {
    {"wait", "member", MEMBERS},
    {"wait", "key", KEYS},
    {"lease", "show", LEASES},
    {"lease", "renew", LEASES},
    {"lease", "revoke", LEASES},
    {"topic", "show", TOPICS},
    {"topic", "set", TOPICS},
    {"topic", "rm", TOPICS},
    {"group", "keep", GROUPS},
    {"group", "rm", GROUPS},
    {"group", "grow", GROUPS},
    {"group", "move", GROUPS},
};

/*
 * Options whose value names an object in the cluster, such as a key or a lease.
 */
static const struct option_kind {
	const char *option;
	enum kind kind;
} option_kinds[] = {
    {"--prefix", KEYS},
    {"--after", KEYS},
    {"--prune", KEYS},
    {"--lease", LEASES},
    {"--group", GROUPS},
};

struct completion {
	struct cli *cli;
	complete_cb *add;
	void *ctx;
	const char *word; /* the word to complete */
	const char *head; /* text before each candidate, such as "--read=" */
	unsigned count;
};

static bool
is_plain(const char *s, size_t len)
{
	for (size_t i = 0; i < len; i++)
		if ((unsigned char)s[i] <= ' ' || s[i] == 0x7f ||
		    strchr("'\"\\$`;&|<>()*?[]{}!#~", s[i]) != NULL)
			return false;
	return len > 0;
}

static void
offer(struct completion *st, const char *s, size_t len)
{
	char text[WIRE_KEY_LEN_MAX + 64];

	if (st->count == COMPLETE_MAX || len < strlen(st->word) ||
	    strncmp(s, st->word, strlen(st->word)) != 0 || !is_plain(s, len) ||
	    (size_t)snprintf(text, sizeof(text), "%s%.*s", st->head, (int)len,
		s) >= sizeof(text))
		return;
	st->count++;
	st->add(text, st->ctx);
}

/* ---- fixed words ------------------------------------------------------ */

static void
offer_words(struct completion *st, const char *list)
{
	while (*list != '\0') {
		size_t len = strcspn(list, " ");

		offer(st, list, len);
		list += len + strspn(list + len, " ");
	}
}

static void
offer_commands(struct completion *st)
{
	for (const struct command *c = st->cli->commands; c->name != NULL; c++)
		offer(st, c->name, strlen(c->name));
}

static void
offer_options(struct completion *st, const struct program_option *o)
{
	char text[64];

	for (; o != NULL && o->name != NULL; o++) {
		(void)snprintf(text, sizeof(text), "--%s", o->name);
		offer(st, text, strlen(text));
	}
}

/* ---- words from the servers ------------------------------------------- */

static bool
request_candidates(struct completion *st, const char *method,
    const struct mp_buf *params, struct client_answer *a)
{
	cli_restart_timeout(st->cli);
	return cli_try_call(st->cli, method, params, CLIENT_READ, COMPLETE_MS,
		   a) == WIRE_OK;
}

/*
 * Add the value of `field` in each record to the completion candidates.
 * `records` is an array of maps.
 */
static void
offer_fields(struct completion *st, struct mp_cur records, const char *field)
{
	struct mp_span text;
	char number[24];
	struct mp_map m;
	uint32_t count;
	uint64_t n;

	if (mp_read_array(&records, &count) < 0)
		return;
	while (count-- > 0 && mp_read_mapping(&records, &m) == 0) {
		if (mp_get_bytes(&m, field, &text, SIZE_MAX) == 0) {
			offer(st, (const char *)text.p, text.len);
		} else if (mp_get_u64(&m, field, &n) == 0) {
			(void)snprintf(number, sizeof(number), "%llu",
			    (unsigned long long)n);
			offer(st, number, strlen(number));
		}
	}
}

static void
offer_keys(struct completion *st)
{
	struct client_answer a;
	struct mp_cur c, records;
	struct mp_buf b;
	struct mp_map m;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, st->word, strlen(st->word));
	mp_put_map(&b, 3);
	mp_put_kv_bool(&b, "keys_only", true);
	mp_put_kv_str(&b, "read", "stale");
	mp_put_kv_u64(&b, "limit", COMPLETE_MAX);
	if (request_candidates(st, "list", &b, &a)) {
		c = mp_cur(a.result.data, a.result.len);
		if (mp_read_mapping(&c, &m) == 0 &&
		    mp_get(&m, "records", &records) == 0)
			offer_fields(st, records, "key");
	}
	mp_buf_release(&a.result);
	mp_buf_release(&b);
}

static void
offer_members(struct completion *st)
{
	struct client_answer a;
	struct mp_map m;
	struct mp_cur c;
	uint32_t count;
	uint64_t id;
	char text[24];

	if (request_candidates(st, "members", NULL, &a)) {
		c = mp_cur(a.result.data, a.result.len);
		if (mp_read_array(&c, &count) < 0)
			count = 0;
		while (count-- > 0 && mp_read_mapping(&c, &m) == 0) {
			if (mp_get_u64(&m, "id", &id) < 0)
				continue;
			(void)snprintf(
			    text, sizeof(text), "%llu", (unsigned long long)id);
			offer(st, text, strlen(text));
		}
	}
	mp_buf_release(&a.result);
}

/*
 * Request the first page of a list.  Add each item's `field` to the completion
 * candidates.  The argument `number` is true if the method identifies the items
 * by number, not by name.
 */
static void
offer_named(struct completion *st, const char *method, bool number,
    const char *array, const char *field)
{
	struct client_answer a;
	struct mp_cur c, records;
	struct mp_buf b;
	struct mp_map m;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	if (number)
		mp_put_u64(&b, 0);
	else
		mp_put_bin(&b, "", 0);
	mp_put_map(&b, 0);
	if (request_candidates(st, method, &b, &a)) {
		c = records = mp_cur(a.result.data, a.result.len);
		if (mp_peek(&c) != MP_MAP ||
		    (mp_read_mapping(&c, &m) == 0 &&
			mp_get(&m, array, &records) == 0))
			offer_fields(st, records, field);
	}
	mp_buf_release(&a.result);
	mp_buf_release(&b);
}

/*
 * Add all group names to the completion candidates.  Group 1 stores the names,
 * so query group 1 even if -g selects a different group.
 */
static void
offer_groups(struct completion *st)
{
	struct cli in = placement_select_group(st->cli, "1");
	struct registry_page page;
	struct registry_group g;
	struct client_answer a;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, REGISTRY_PREFIX);
	mp_put_map(&b, 1);
	mp_put_kv_str(&b, "read", "stale");
	if (cli_try_call(&in, "list", &b, CLIENT_READ, COMPLETE_MS, &a) ==
		WIRE_OK &&
	    registry_page(mp_span(a.result.data, a.result.len), &page) == 0)
		while (registry_next(&page, &g) > 0)
			if (!g.removed)
				offer(st, g.name, strlen(g.name));
	client_sync_close(in.sync);
	mp_buf_release(&a.result);
	mp_buf_release(&b);
}

static void
offer_topic_cb(struct mp_span name, void *ctx)
{
	offer(ctx, (const char *)name.p, name.len);
}

static void
offer_topics(struct completion *st)
{
	list_topic_names(st->cli, mp_span(st->word, strlen(st->word)),
	    COMPLETE_MS, offer_topic_cb, st);
}

static void
offer_kind(struct completion *st, enum kind kind)
{
	switch (kind) {
	case KEYS:
		offer_keys(st);
		break;
	case MEMBERS:
		offer_members(st);
		break;
	case LEASES:
		offer_named(st, "lease.list", true, "leases", "lease");
		break;
	case LOCKS:
		offer_named(st, "lock.list", false, "locks", "name");
		break;
	case GROUPS:
		offer_groups(st);
		break;
	case TOPICS:
		offer_topics(st);
		break;
	case COMMANDS:
		offer_commands(st);
		break;
	case NOTHING:
		break;
	}
}

/* ---- position of the word --------------------------------------------- */

static const struct program_option *
find_option(const struct program_option *o, const char *word, size_t len)
{
	for (; o != NULL && o->name != NULL; o++)
		if (word[1] == '-'
			? strlen(o->name) == len - 2 &&
			      strncmp(o->name, word + 2, len - 2) == 0
			: len == 2 && o->letter == word[1])
			return o;
	return NULL;
}

/* Return the option that `word` names, or NULL.  Ignore a value after '='. */
static const struct program_option *
parse_option_word(const struct command *c, const char *word)
{
	size_t len = strcspn(word, "=");
	const struct program_option *o = NULL;

	if (word[0] != '-' || len < 2)
		return NULL;
	if (c != NULL)
		o = find_option(c->options, word, len);
	return o != NULL ? o : find_option(cli_globals(), word, len);
}

static bool
wants_value(const struct program_option *o)
{
	return o != NULL && o->arg != NULL && o->arg[0] != '[';
}

static void
offer_values(struct completion *st, const struct program_option *o)
{
	char name[64];

	(void)snprintf(name, sizeof(name), "--%s", o->name);
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		if (words[i].option != NULL &&
		    strcmp(words[i].option, name) == 0)
			offer_words(st, words[i].list);
	for (size_t i = 0; i < sizeof(option_kinds) / sizeof(option_kinds[0]);
	     i++)
		if (strcmp(option_kinds[i].option, name) == 0)
			offer_kind(st, option_kinds[i].kind);
}

static void
offer_operand(struct completion *st, const struct command *c, int place,
    const char *first)
{
	for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
		if (place == 0 && words[i].command != NULL &&
		    strcmp(words[i].command, c->name) == 0)
			offer_words(st, words[i].list);
	for (size_t i = 0; i < sizeof(operands) / sizeof(operands[0]); i++)
		if (strcmp(operands[i].command, c->name) == 0)
			offer_kind(st, operands[i].kind[place < 2 ? place : 2]);
	for (size_t i = 0; i < sizeof(seconds) / sizeof(seconds[0]); i++)
		if (place == 1 && strcmp(seconds[i].command, c->name) == 0 &&
		    strcmp(seconds[i].first, first) == 0)
			offer_kind(st, seconds[i].kind);
}

/* Apply the option -s or -g from the command line that is being completed. */
static void
apply_connection_option(
    struct cli *cli, const struct program_option *o, const char *value)
{
	if (o->letter == 's')
		cli->endpoints = value;
	else if (o->letter == 'g')
		cli->group = value;
}

void
complete_words(
    struct cli *cli, int argc, char **argv, complete_cb *add, void *ctx)
{
	struct cli own = *cli;
	struct completion st = {
	    .cli = &own, .add = add, .ctx = ctx, .head = ""};
	const struct program_option *o = NULL;
	const struct command *c = NULL;
	const char *first = "";
	char head[80];
	int place = 0;
	bool ended = false;

	own.command = NULL;
	own.timeout_ms = COMPLETE_MS;
	own.has_timeout = true; /* the user's shell is blocked meanwhile */
	if (argc == 0)
		return;
	st.word = argv[argc - 1];
	for (int i = 0; i < argc - 1; i++) {
		o = ended ? NULL : parse_option_word(c, argv[i]);
		if (wants_value(o) && strchr(argv[i], '=') == NULL) {
			if (i == argc - 2) {
				offer_values(&st, o);
				goto out;
			}
			apply_connection_option(&own, o, argv[++i]);
		} else if (wants_value(o)) {
			apply_connection_option(
			    &own, o, strchr(argv[i], '=') + 1);
		} else if (strcmp(argv[i], "--") == 0) {
			ended = true;
		} else if (o == NULL && argv[i][0] != '-') {
			if (c == NULL) {
				c = cli_find_command(cli, argv[i]);
				if (c == NULL)
					goto out;
			} else if (place++ == 0) {
				first = argv[i];
			}
		}
	}
	ended = ended || (c != NULL && !late_options_allowed(c, place));
	o = ended ? NULL : parse_option_word(c, st.word);
	if (o != NULL && strchr(st.word, '=') != NULL) {
		size_t len = strcspn(st.word, "=") + 1;

		(void)snprintf(head, sizeof(head), "%.*s", (int)len, st.word);
		st.head = head;
		st.word += len;
		offer_values(&st, o);
	} else if (st.word[0] == '-' && !ended) {
		offer_options(&st, c != NULL ? c->options : NULL);
		offer_options(&st, cli_globals());
	} else if (c == NULL) {
		offer_commands(&st);
	} else {
		offer_operand(&st, c, place, first);
	}
out:
	if (own.sync != cli->sync)
		client_sync_close(own.sync);
}

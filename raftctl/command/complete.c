/*
 * complete.c - complete a word on the command line, for shells and for `raftctl
 * shell`.
 *
 * Command and option names are looked up in their tables.  The names of keys,
 * members and other objects are fetched from the servers, which must respond
 * within COMPLETE_MS.  Other clients choose these names, so a name must never
 * become an option, or code for the shell.
 */
#include "raftctl/command/complete.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "raftctl/cli/late_options.h"
#include "raftctl/command/cert/cert_holder.h"
#include "raftctl/command/members/groups/placement.h"
#include "raftctl/command/topics/list_topics.h"
#include "raftctl/lib/records/job_keys.h"
#include "raftctl/lib/users/auth_table.h"

#define COMPLETE_MS 400

/* Options whose value is one of a few words. */
static const struct words {
	const char *option, *list;
} words[] = {
    {"--output", "text json raw fields"},
    {"--encoding", "auto base64 hex"},
    {"--read", "linearizable lease stale"},
    {"--on-compacted", "fail resync"},
    {"--sort", "version create_rev mod_rev value"},
};

/*
 * Options whose value names an object in the cluster, such as a key or a lease.
 */
static const struct option_kind {
	const char *option;
	enum operand_kind kind;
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
	const char *operand[2]; /* the first operands before the word, or "" */
	const char *cert_dir;
	bool caller_quotes;
	bool allows_dash;   /* a candidate may begin with '-' */
	bool wants_delayed; /* `job retry` has the option --delayed */
	unsigned count;
};

/* Return true if a shell will pass the candidate on as this operand. */
static bool
is_safe(const struct completion *st, const char *s, size_t len)
{
	if (len == 0 || (s[0] == '-' && !st->allows_dash))
		return false;
	/* fish does not quote a leading tilde, and zsh expands "=NAME". */
	if (s[0] == '~' || (s[0] == '=' && !st->caller_quotes))
		return false;
	for (size_t i = 0; i < len; i++)
		if ((unsigned char)s[i] < ' ' || s[i] == 0x7f ||
		    (!st->caller_quotes &&
			strchr(" '\"\\$`;&|<>()*?[]{}!#~", s[i]) != NULL))
			return false;
	return true;
}

static void
offer(struct completion *st, const char *s, size_t len)
{
	char text[WIRE_KEY_LEN_MAX + 64];

	if (st->count == COMPLETE_MAX || len < strlen(st->word) ||
	    strncmp(s, st->word, strlen(st->word)) != 0 ||
	    !is_safe(st, s, len) ||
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

	st->allows_dash = true;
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
 * `records` is an array of maps.  Omit the first `skip` bytes of each value.
 */
static void
offer_fields(struct completion *st, struct mp_cur records, const char *field,
    size_t skip)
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
			if (text.len > skip)
				offer(st, (const char *)text.p + skip,
				    text.len - skip);
		} else if (mp_get_u64(&m, field, &n) == 0) {
			(void)snprintf(number, sizeof(number), "%llu",
			    (unsigned long long)n);
			offer(st, number, strlen(number));
		}
	}
}

/*
 * Send a request for a list, and offer `field` of each item.  The items are the
 * result, or its member `array`.  Return false if the request fails.
 */
static bool
offer_list(struct completion *st, const char *method,
    const struct mp_buf *params, const char *array, const char *field,
    size_t skip)
{
	struct client_answer a;
	struct mp_cur c, records;
	struct mp_map m;
	const bool ok = request_candidates(st, method, params, &a);

	if (ok) {
		c = records = mp_cur(a.result.data, a.result.len);
		if (mp_peek(&c) != MP_MAP ||
		    (mp_read_mapping(&c, &m) == 0 &&
			mp_get(&m, array, &records) == 0))
			offer_fields(st, records, field, skip);
	}
	mp_buf_release(&a.result);
	return ok;
}

/*
 * Begin the parameters of a list of the names that begin with `prefix` and the
 * word.  The caller adds `options` further options.
 */
static void
begin_list(const struct completion *st, struct mp_buf *b, const char *prefix,
    uint32_t options)
{
	char text[WIRE_KEY_LEN_MAX + 2]; /* a truncated text matches no key */

	(void)snprintf(text, sizeof(text), "%s%s", prefix, st->word);
	mp_buf_init(b);
	mp_put_array(b, 2);
	mp_put_bin(b, text, strlen(text));
	mp_put_map(b, 1 + options);
	mp_put_kv_u64(b, "limit", COMPLETE_MAX);
}

/* Offer the keys below `prefix`, without it.  Return false after a failure. */
static bool
offer_keys(struct completion *st, const char *prefix)
{
	struct mp_buf b;
	bool ok;

	begin_list(st, &b, prefix, 2);
	mp_put_kv_bool(&b, "keys_only", true);
	mp_put_kv_str(&b, "read", "stale");
	ok = offer_list(st, "list", &b, "records", "key", strlen(prefix));
	mp_buf_release(&b);
	return ok;
}

/* Offer the IDs of the "open" or "failed" jobs of the queue in operand[1]. */
static bool
offer_jobs(struct completion *st, const char *state)
{
	char prefix[WIRE_KEY_LEN_MAX];

	(void)snprintf(prefix, sizeof(prefix), JOBS_PREFIX "%s/%s/",
	    st->operand[1], state);
	return offer_keys(st, prefix);
}

static void
offer_names(struct completion *st, const char *method, const char *prefix,
    const char *array)
{
	struct mp_buf b;

	begin_list(st, &b, prefix, 0);
	(void)offer_list(st, method, &b, array, "name", 0);
	mp_buf_release(&b);
}

static void
offer_leases(struct completion *st)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_u64(&b, 0);
	mp_put_map(&b, 0);
	(void)offer_list(st, "lease.list", &b, "leases", "lease", 0);
	mp_buf_release(&b);
}

static void
offer_users(struct completion *st)
{
	const struct auth_row all = {.kind = AUTH_USER};
	struct auth_table t = {0};
	uint64_t store_rev, table_rev;
	struct client_answer a;
	struct mp_span value;

	if (request_candidates(st, USERS_GET, NULL, &a) &&
	    auth_read_result(mp_span(a.result.data, a.result.len), &store_rev,
		&table_rev, &value) &&
	    table_rev != 0 && auth_table_read(&t, value) == 0)
		for (const struct auth_row *r = auth_first(&t, all); r != NULL;
		     r = auth_next(&t, all, r))
			offer(st, (const char *)r->name.p, r->name.len);
	auth_table_release(&t);
	mp_buf_release(&a.result);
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

/* Offer the topics of the selected group, or else of `group`; NULL: of all. */
static void
offer_topics(struct completion *st, const char *group)
{
	struct cli in = *st->cli;

	if (in.group == NULL || in.group[0] == '\0')
		in.group = group;
	list_topic_names(&in, mp_span(st->word, strlen(st->word)), COMPLETE_MS,
	    offer_topic_cb, st);
}

/* ---- words of any kind ------------------------------------------------ */

static int
offer_holder_cb(struct cert_directory *d, const char *name, void *ctx)
{
	(void)d;
	offer(ctx, name, strlen(name));
	return -1;
}

/* Read the directory without its lock, which another command could hold. */
static void
offer_certificates(struct completion *st)
{
	struct cert_directory d = {.cli = st->cli,
	    .name = st->cert_dir,
	    .fd = open(st->cert_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};

	if (d.fd < 0)
		return;
	(void)cert_each_holder(&d, offer_holder_cb, st);
	(void)close(d.fd);
}

static void
offer_kind(struct completion *st, enum operand_kind kind)
{
	switch (kind) {
	case KEYS:
		(void)offer_keys(st, "");
		break;
	case MEMBERS:
		(void)offer_list(st, "members", NULL, "members", "id", 0);
		break;
	case LEASES:
		offer_leases(st);
		break;
	case LOCKS:
		offer_names(st, "lock.list", "", "locks");
		break;
	case GROUPS:
		offer_groups(st);
		break;
	case TOPICS:
		offer_topics(st, NULL);
		break;
	case GROUP_TOPICS:
		offer_topics(st, "1");
		break;
	case QUEUES:
		offer_names(st, "job.queues", JOBS_PREFIX, "queues");
		break;
	case JOBS:
		if (offer_jobs(st, "open"))
			(void)offer_jobs(st, "failed");
		break;
	case FAILED_JOBS:
		(void)offer_jobs(st, st->wants_delayed ? "open" : "failed");
		break;
	case USERS:
		offer_users(st);
		break;
	case CERTIFICATES:
		offer_certificates(st);
		break;
	case STEPS:
		offer_words(st, "begin switch finish");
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
		if (strcmp(words[i].option, name) == 0)
			offer_words(st, words[i].list);
	for (size_t i = 0; i < sizeof(option_kinds) / sizeof(option_kinds[0]);
	     i++)
		if (strcmp(option_kinds[i].option, name) == 0)
			offer_kind(st, option_kinds[i].kind);
}

static void
offer_operand(struct completion *st, const struct command *c, int place)
{
	const struct command_form *f = late_options_form(c, st->operand[0]);

	if (place == 0)
		for (f = c->forms; f->verb != NULL; f++)
			offer(st, f->verb, strlen(f->verb));
	if (f->verb != NULL)
		place--;
	offer_kind(st, f->kinds[place < FORM_KINDS ? place : FORM_KINDS - 1]);
}

/* Apply an option that says where to look for names. */
static void
apply_option(
    struct completion *st, const struct program_option *o, const char *value)
{
	if (o->letter == 's')
		st->cli->endpoints = value;
	else if (o->letter == 'g')
		st->cli->group = value;
	else if (strcmp(o->name, "dir") == 0)
		st->cert_dir = value;
}

void
complete_words(struct cli *cli, int argc, char **argv, bool caller_quotes,
    complete_cb *add, void *ctx)
{
	struct cli own = *cli;
	struct completion st = {.cli = &own,
	    .add = add,
	    .ctx = ctx,
	    .head = "",
	    .operand = {"", ""},
	    .cert_dir = "certs",
	    .caller_quotes = caller_quotes};
	const struct program_option *o = NULL;
	const struct command *c = NULL;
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
			apply_option(&st, o, argv[++i]);
		} else if (wants_value(o)) {
			apply_option(&st, o, strchr(argv[i], '=') + 1);
		} else if (o != NULL && strcmp(o->name, "delayed") == 0) {
			st.wants_delayed = true;
		} else if (strcmp(argv[i], "--") == 0) {
			ended = st.allows_dash = true;
		} else if (ended || argv[i][0] != '-') {
			if (c == NULL) {
				c = cli_find_command(cli, argv[i]);
				if (i == argc - 2 &&
				    strcmp(argv[i], "help") == 0)
					offer_commands(&st);
				if (c == NULL)
					goto out;
			} else if (place++ < 2) {
				st.operand[place - 1] = argv[i];
			}
		}
	}
	if (c != NULL &&
	    !late_options_allowed(late_options_form(c, st.operand[0]), place))
		ended = true;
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
		offer_words(&st, "help");
	} else {
		offer_operand(&st, c, place);
	}
out:
	if (own.sync != cli->sync)
		client_sync_close(own.sync);
}

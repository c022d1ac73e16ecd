/*
 * access.c - access control: check requests against the access rules.
 */
#include "raftd/server/rules/access.h"

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/base/hmac.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/text_file.h"
#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/records/registry.h"
#include "raftctl/lib/records/topic_keys.h"
#include "raftctl/lib/users/auth_table.h"
#include "raftctl/lib/wire/guard.h"
#include "raftd/fsm/args.h"
#include "raftd/fsm/kv/reserved.h"
#include "raftd/host/dispatch/method.h"
#include "raftd/server/rules/access_internal.h"

const char *const access_right_name[] = {
    [RIGHT_NONE] = "ask",
    [RIGHT_BACKUP] = "backup",
    [RIGHT_READ] = "read",
    [RIGHT_WRITE] = "write",
    [RIGHT_ADMIN] = "admin",
};

/* ---- the file ---------------------------------------------------------- */

void
access_free(struct access *a)
{
	if (a == NULL)
		return;
	for (size_t i = 0; i < a->count; i++) {
		free(a->rule[i].who);
		free(a->rule[i].group);
		free(a->rule[i].keys);
		free(a->rule[i].warning);
	}
	free(a->rule);
	free(a);
}

/*
 * Return the next word of a line, and set *at to the text after the word.
 * Return "" at the end of the line or at a comment.
 */
static char *
next_word(char **at)
{
	char *word = *at + strspn(*at, " \t"), *end;

	if (*word == '#')
		*word = '\0';
	end = word + strcspn(word, " \t");
	*at = end;
	if (*end != '\0')
		*(*at)++ = '\0';
	return word;
}

#define ROOT "uid:0"
#define NO_CLIENT "-" /* name that matches no client */

/* Return the name that a certificate or a password proves, or "". */
static const char *
proved_name(const char *who)
{
	if (strncmp(who, "cn:", 3) == 0)
		return who + 3;
	if (strncmp(who, AUTH_LOGIN, strlen(AUTH_LOGIN)) == 0 &&
	    strlen(who) - strlen(AUTH_LOGIN) <= AUTH_LOGIN_NAME_MAX)
		return who + strlen(AUTH_LOGIN);
	return "";
}

char *
access_parse_client(const char *word, struct errtext *et)
{
	const struct passwd *pw;
	char text[ACCESS_WHO_MAX];
	uint64_t uid = 0;

	if (strncmp(word, "uid:", 4) == 0 && units_u64(word + 4, &uid) == 0) {
		(void)snprintf(
		    text, sizeof(text), "uid:%llu", (unsigned long long)uid);
		return strdup(text);
	}
	if (strncmp(word, "user:", 5) == 0) {
		pw = getpwnam(word + 5);
		if (pw == NULL) {
			(void)errtext(et, 0, "no such user '%.64s'", word + 5);
			return strdup(NO_CLIENT);
		}
		(void)snprintf(
		    text, sizeof(text), "uid:%lu", (unsigned long)pw->pw_uid);
		return strdup(text);
	}
	if (strlen(word) >= ACCESS_WHO_MAX ||
	    (strcmp(word, "*") != 0 && *proved_name(word) == '\0')) {
		(void)errtext(et, 0,
		    "invalid client '%.64s': use cn:NAME, uid:NUMBER, "
		    "user:NAME, login:NAME or *",
		    word);
		return NULL;
	}
	return strdup(word);
}

static bool
is_quoted(const char *text)
{
	return ((text[0] == '"' || text[0] == '\'') &&
		   strchr(text + 1, text[0]) != NULL) ||
	       strstr(text, "\u201c") == text || strstr(text, "\u2018") == text;
}

/* Return true if the text has a control character or an invisible one. */
static bool
has_invisible(const char *text)
{
	/* ranges of characters, in UTF-8 */
	static const char *const blank[][2] = {{"\x01", "\x1f"},
	    {"\x7f", "\x7f"}, {"\u00a0", "\u00a0"}, {"\u00ad", "\u00ad"},
	    {"\u2000", "\u200f"}, {"\u2028", "\u202f"}, {"\u205f", "\u206f"},
	    {"\u3000", "\u3000"}, {"\ufeff", "\ufeff"}};

	for (; *text != '\0'; text++) {
		if (*text >= ' ' && *text <= '~')
			continue;
		for (size_t i = 0; i < sizeof(blank) / sizeof(blank[0]); i++) {
			const size_t len = strlen(blank[i][0]);

			if (strncmp(text, blank[i][0], len) >= 0 &&
			    strncmp(text, blank[i][1], len) <= 0)
				return true;
		}
	}
	return false;
}

/*
 * Put a warning into *et if the rule seems to use a syntax that the file lacks:
 * quotes, patterns or lists.
 */
static void
check_literals(const char *who, const char *keys, struct errtext *et)
{
	const char *name = proved_name(who);

	if (is_quoted(name))
		(void)errtext(et, 0,
		    "the quotes in %.80s are part of the name: remove them",
		    who);
	else if (name[0] != '\0' && name[strlen(name) - 1] == '*')
		(void)errtext(et, 0,
		    "'*' is no wildcard in '%.80s': name each client, or use * "
		    "alone for all clients",
		    who);
	else if (is_quoted(keys))
		(void)errtext(et, 0,
		    "the quotes in %.80s are part of the key prefix: remove "
		    "them",
		    keys);
	else if (strchr(keys, '*') != NULL)
		(void)errtext(et, 0,
		    "'*' is no wildcard in the key prefix '%.80s': write only "
		    "the beginning of the keys, or nothing for all keys",
		    keys);
	else if (strchr(name, ',') != NULL)
		(void)errtext(et, 0,
		    "'%.80s' is one name: for several clients, write a line "
		    "for each",
		    name);
	else if (strpbrk(keys, " ,\t") != NULL)
		(void)errtext(et, 0,
		    "'%.80s' is one key prefix: for several, write a line for "
		    "each",
		    keys);
	else if (has_invisible(name) || has_invisible(keys))
		(void)errtext(et, 0,
		    "'%.80s' has an invisible character, such as a no-break "
		    "space: remove it",
		    has_invisible(name) ? name : keys);
}

enum right
access_find_right(struct mp_span name)
{
	enum right right = RIGHT_ADMIN;

	while (
	    right > RIGHT_NONE && !mp_span_eq(name, access_right_name[right]))
		right--;
	return right;
}

static int
parse_rule(char *text, struct rule *l, struct errtext *et)
{
	char *who = next_word(&text), *right = next_word(&text);
	char *group = next_word(&text), *keys = text + strspn(text, " \t");
	char any[] = "*";
	size_t len = strlen(keys);
	uint64_t id;

	while (len > 0 && strchr(" \t", keys[len - 1]) != NULL)
		keys[--len] = '\0';
	/* A key prefix can contain spaces and '#', so a comment after the
	 * prefix would be ambiguous. */
	if (keys[0] == '#' || strstr(keys, " #") != NULL ||
	    strstr(keys, "\t#") != NULL)
		return errtext(et, -EINVAL,
		    "a comment after a key prefix is ambiguous, because keys "
		    "can contain '#': put the comment on a separate line");
	l->who = access_parse_client(who, et);
	if (l->who == NULL)
		return -EINVAL;
	l->right = access_find_right(mp_span(right, strlen(right)));
	if (l->right == RIGHT_NONE)
		return errtext(et, -EINVAL,
		    "invalid right '%.32s': use " ACCESS_RIGHT_NAMES, right);
	if (group[0] == '\0')
		group = any;
	if (strcmp(group, "*") != 0 && !registry_is_name(group)) {
		if (units_u64(group, &id) < 0)
			return errtext(et, -EINVAL,
			    "invalid group '%.64s': use a name, an ID or *",
			    group);
		if (id == 0 || id > UINT32_MAX)
			(void)errtext(et, 0, "no such group '%.64s'", group);
	}
	if ((l->right == RIGHT_ADMIN || l->right == RIGHT_BACKUP) &&
	    keys[0] != '\0')
		return errtext(et, -EINVAL,
		    "the right '%s' applies to the whole group: remove the "
		    "key prefix",
		    access_right_name[l->right]);
	check_literals(who, keys, et);
	l->group = strdup(registry_group_text(group));
	l->keys = strdup(keys);
	return l->group == NULL || l->keys == NULL
		   ? errtext(et, -ENOMEM, "out of memory")
		   : 0;
}

static int
add_rule(struct access *a, char *text, unsigned line, struct errtext *et)
{
	struct rule *rule;

	text += strspn(text, " \t");
	if (*text == '\0' || *text == '#')
		return 0;
	if (a->count == ACCESS_LINES_MAX)
		return errtext(et, -EINVAL, "there are more than %d rules",
		    ACCESS_LINES_MAX);
	rule = realloc(a->rule, (a->count + 1) * sizeof(*rule));
	if (rule == NULL)
		return errtext(et, -ENOMEM, "out of memory");
	a->rule = rule;
	rule += a->count++;
	*rule = (struct rule){.line = line};
	return parse_rule(text, rule, et);
}

/* Attach a warning to the newest rule. */
static int
add_warning(struct access *a, unsigned line, struct errtext *warning)
{
	char *text;

	if (asprintf(&text, "line %u: %s", line, warning->text) < 0)
		return errtext(warning, -ENOMEM, "out of memory");
	a->rule[a->count - 1].warning = text;
	return 0;
}

int
access_parse(
    const char *text, size_t len, struct access **out, struct errtext *et)
{
	struct access *a = calloc(1, sizeof(*a));
	char *copy = calloc(1, len + 1), *at = copy, *end;
	struct errtext why = {""};
	unsigned number = 1;
	int error = a == NULL || copy == NULL ? -ENOMEM : 0;

	if (error == 0)
		memcpy(copy, text, len);
	for (; error == 0 && at < copy + len; number++) {
		end = at + strcspn(at, "\n");
		if (*end == '\0' && end < copy + len) {
			error = errtext(
			    &why, -EINVAL, "the line contains a NUL byte");
			break;
		}
		*end = '\0';
		error = add_rule(a, at, number, &why);
		if (error == 0 && why.text[0] != '\0')
			error = add_warning(a, number, &why);
		if (error != 0)
			break;
		at = end + 1;
		why.text[0] = '\0';
	}
	free(copy);
	if (error == 0) {
		*out = a;
		return 0;
	}
	access_free(a);
	return errtext(et, error, "line %u: %.200s", number, why.text);
}

int
access_read_file(const char *path, struct access **out, struct errtext *et)
{
	struct errtext why = {""};
	char *text;
	int error = text_load(path, ACCESS_FILE_MAX, TEXT_COMMENTED, &text, et);

	if (error < 0)
		return error;
	error = access_parse(text, strlen(text), out, &why);
	free(text);
	if (error == 0)
		(*out)->is_file = true;
	return error == 0
		   ? 0
		   : errtext(et, error, "'%.100s': %.140s", path, why.text);
}

struct access *
access_new_unknown(unsigned own_uid)
{
	char text[32];
	const int len = snprintf(text, sizeof(text), "uid:%u admin", own_uid);
	struct access *a;

	if (access_parse(text, (size_t)len, &a, NULL) < 0)
		return NULL;
	a->is_unknown = true;
	return a;
}

void
access_chain(struct access *rules, const struct access *also)
{
	rules->also = also;
}

bool
access_is_unknown(const struct access *a)
{
	return a != NULL && a->is_unknown;
}

static int
compare_signatures(const void *a, const void *b)
{
	return memcmp(a, b, HMAC_LEN);
}

bool
access_digest(const struct access *a, char text[ACCESS_DIGEST_MAX])
{
	uint8_t(*each)[HMAC_LEN] = calloc(a->count + 1, HMAC_LEN);
	uint8_t all[HMAC_LEN] = {0};
	size_t count = 0;

	if (each == NULL)
		return false;
	for (const struct rule *l = a->rule; l < a->rule + a->count; l++) {
		const char *const word[] = {
		    l->who, access_right_name[l->right], l->group, l->keys};

		if (strcmp(l->who, "*") != 0 && *proved_name(l->who) == '\0')
			continue;
		for (size_t i = 0; i < sizeof(word) / sizeof(word[0]); i++)
			hmac_sha256(each[count], HMAC_LEN, word[i],
			    strlen(word[i]), each[count]);
		count++;
	}
	qsort(each, count, HMAC_LEN, compare_signatures);
	for (size_t i = 0; i < count; i++)
		if (i == 0 || compare_signatures(each[i - 1], each[i]) != 0)
			hmac_sha256(all, HMAC_LEN, each[i], HMAC_LEN, all);
	free(each);
	(void)hex_encode(all, ACCESS_DIGEST_MAX / 2, text);
	return true;
}

bool
access_is_empty(const struct access *a)
{
	return a->count == 0;
}

const char *
access_next_warning(const struct access *a, size_t *next)
{
	const char *warning = NULL;

	while (warning == NULL && *next < a->count)
		warning = a->rule[(*next)++].warning;
	return warning;
}

/* ---- rights of a client ------------------------------------------------ */

bool
access_applies_to_client(const struct rule *l, const char *who)
{
	return strcmp(l->who, "*") == 0 || strcmp(l->who, who) == 0;
}

static bool
applies_to_group(const struct rule *l, const char *number, const char *name)
{
	return strcmp(l->group, "*") == 0 || strcmp(l->group, number) == 0 ||
	       (name != NULL && strcmp(l->group, name) == 0);
}

bool
access_admits_everybody(const struct access *a)
{
	for (size_t i = 0; i < a->count; i++)
		if (access_applies_to_client(&a->rule[i], "") &&
		    applies_to_group(&a->rule[i], "1", NULL))
			return a->also == NULL ||
			       access_admits_everybody(a->also);
	return false;
}

/*
 * Return true if the client is root and there is no rule for root.  Root then
 * gets all rights, because root could edit the access file and read the disk
 * anyway.  Without this exception, a forgotten rule for root would lock out the
 * administrator.
 */
static bool
is_unlisted_root(const struct access *a, const char *who)
{
	if (strcmp(who, ROOT) != 0)
		return false;
	for (size_t i = 0; i < a->count; i++)
		if (strcmp(a->rule[i].who, ROOT) == 0)
			return false;
	return true;
}

static void
put_rule(struct mp_buf *b, const char *who, const char *group,
    const char *prefix, enum right right)
{
	mp_put_map(b, 5);
	mp_put_kv_bin(b, "who", who, strlen(who));
	mp_put_kv_bin(b, "group", group, strlen(group));
	mp_put_kv_bin(b, "prefix", prefix, strlen(prefix));
	mp_put_kv_bool(b, "writes", right >= RIGHT_WRITE);
	mp_put_kv_bool(b, "admin", right == RIGHT_ADMIN);
}

static void
put_list(struct mp_buf *b, const char *name, const struct access *a)
{
	uint32_t count = is_unlisted_root(a, ROOT);

	for (size_t i = 0; i < a->count; i++)
		count += a->rule[i].right >= RIGHT_READ;
	mp_put_str(b, name);
	mp_put_array(b, count);
	if (is_unlisted_root(a, ROOT))
		put_rule(b, ROOT, "*", "", RIGHT_ADMIN);
	for (size_t i = 0; i < a->count; i++) {
		const struct rule *l = &a->rule[i];

		if (l->right >= RIGHT_READ)
			put_rule(b, l->who, l->group, l->keys, l->right);
	}
}

void
access_put_rules(struct mp_buf *b, const struct access *a, uint64_t version)
{
	mp_put_map(b, a != NULL && a->also != NULL ? 3 : 2);
	mp_put_kv_u64(b, "version", version);
	if (a == NULL) {
		mp_put_kv_bool(b, "open", true);
		return;
	}
	put_list(b, "rules", a);
	if (a->also != NULL)
		put_list(b, "also", a->also);
}

/* Collect the rights from one link of a chain. */
static struct access_grants *
collect_grants(
    const struct access *a, const char *who, uint32_t group, const char *name)
{
	/* Each rule results in at most three grants.  Root and WIRE_SERVER can
	 * get one additional grant. */
	struct access_grants *g =
	    malloc(sizeof(*g) + (3 * a->count + 1) * sizeof(g->grant[0]));
	char number[12];

	if (g == NULL)
		return NULL;
	g->count = 0;
	g->also = NULL;
	g->is_unknown = a->is_unknown;
	g->is_roots = a->is_roots;
	g->lists_groups = false;
	(void)snprintf(g->who, sizeof(g->who), "%s", who);
	(void)snprintf(number, sizeof(number), "%u", group);
	if (strcmp(who, WIRE_SERVER) == 0 || is_unlisted_root(a, who))
		g->grant[g->count++] =
		    (struct grant){.right = RIGHT_ADMIN, .keys = ""};
	for (size_t i = 0; i < a->count; i++) {
		const struct rule *l = &a->rule[i];

		if (!access_applies_to_client(l, who))
			continue;
		g->lists_groups |=
		    applies_to_group(l, "1", NULL) &&
		    strncmp(l->keys, REGISTRY_PREFIX, strlen(l->keys)) == 0;
		/* Group 1 stores the metadata of every Kafka topic, even if the
		 * partitions are in other groups. */
		if (group == 1 && l->right >= RIGHT_READ)
			g->grant[g->count++] = (struct grant){RIGHT_NONE,
			    l->keys, strlen(l->keys), true,
			    strcmp(l->group, "*") == 0 ? l->right : RIGHT_NONE,
			    l};
		if (!applies_to_group(l, number, name))
			continue;
		g->grant[g->count++] = (struct grant){
		    l->right, l->keys, strlen(l->keys), false, RIGHT_NONE, l};
		/* Also allow the client to read the list of groups, because a
		 * backup of all groups needs this list. */
		if (l->right == RIGHT_BACKUP)
			g->grant[g->count++] =
			    (struct grant){RIGHT_READ, REGISTRY_OURS,
				strlen(REGISTRY_OURS), false, RIGHT_NONE, l};
	}
	g->reads_all = false;
	for (size_t i = 0; i < g->count; i++)
		if (g->grant[i].right >= RIGHT_BACKUP && g->grant[i].len == 0)
			g->reads_all = true;
	return g;
}

struct access_grants *
access_grants_new(
    const struct access *a, const char *who, uint32_t group, const char *name)
{
	struct access_grants *g = collect_grants(a, who, group, name);

	if (g == NULL || a->also == NULL)
		return g;
	g->also = collect_grants(a->also, who, group, name);
	if (g->also != NULL)
		return g;
	free(g);
	return NULL;
}

void
access_grants_free(struct access_grants *g)
{
	if (g != NULL)
		free(g->also);
	free(g);
}

bool
access_is_admin(const struct access_grants *g)
{
	for (size_t i = 0; i < g->count; i++)
		if (g->grant[i].right == RIGHT_ADMIN)
			return g->also == NULL || access_is_admin(g->also);
	return false;
}

bool
access_makes_admin(
    const struct access *a, const char *who, uint32_t group, const char *name)
{
	struct access_grants *g = access_grants_new(a, who, group, name);
	const bool is_admin = g != NULL && access_is_admin(g);

	access_grants_free(g);
	return is_admin;
}

bool
access_reads_all(const struct access_grants *g)
{
	return g->reads_all && (g->also == NULL || g->also->reads_all);
}

static bool
begins_with(struct mp_span key, const char *prefix, size_t len)
{
	return key.len >= len && (len == 0 || memcmp(key.p, prefix, len) == 0);
}

/* ---- ranges for a guard ------------------------------------------------ */

/*
 * A guard goes into the log with each request that names a lease.  It contains
 * all ranges of a client only if their prefixes have at most this many bytes.
 */
#define ALL_RANGES_LEN_MAX 512

struct ranges {
	struct mp_buf bounds; /* the bounds of each range, as two values */
	size_t count;
	bool has_grant[3 * ACCESS_LINES_MAX + 1];
};

/* Append the first key after all keys with a prefix; "" if there is none. */
static void
put_prefix_end(struct mp_buf *b, const char *prefix, size_t len)
{
	while (len > 0 && (uint8_t)prefix[len - 1] == 0xff)
		len--;
	mp_put_bin(b, prefix, len);
	if (len > 0 && !b->failed)
		b->data[b->len - 1]++;
}

/* Add the keys that a grant allows to write.  They exclude REGISTRY_OURS. */
static void
ranges_add_grant(struct ranges *r, const struct access_grants *grants, size_t i)
{
	const struct mp_span ours = mp_span(REGISTRY_OURS, REGISTRY_OURS_LEN);
	const struct grant *g = &grants->grant[i];

	if (r->has_grant[i] || registry_is_ours(mp_span(g->keys, g->len)))
		return;
	r->has_grant[i] = true;
	mp_put_bin(&r->bounds, g->keys, g->len);
	if (begins_with(ours, g->keys, g->len)) {
		mp_put_bin(&r->bounds, ours.p, ours.len);
		put_prefix_end(&r->bounds, REGISTRY_OURS, ours.len);
		r->count++;
	}
	put_prefix_end(&r->bounds, g->keys, g->len);
	r->count++;
}

static void
ranges_add_key(struct ranges *r, struct mp_span key)
{
	uint8_t end[WIRE_KEY_LEN_MAX + 1];

	memcpy(end, key.p, key.len);
	end[key.len] = 0;
	mp_put_bin(&r->bounds, key.p, key.len);
	mp_put_bin(&r->bounds, end, key.len + 1);
	r->count++;
}

/* Add all keys that the client may write, or return false if they are many. */
static bool
ranges_add_all(struct ranges *r, const struct access_grants *g)
{
	size_t len = 0;

	for (size_t i = 0; i < g->count; i++)
		if (g->grant[i].right >= RIGHT_WRITE)
			len += g->grant[i].len;
	if (len > ALL_RANGES_LEN_MAX)
		return false;
	for (size_t i = 0; i < g->count; i++)
		if (g->grant[i].right >= RIGHT_WRITE)
			ranges_add_grant(r, g, i);
	return true;
}

static enum wire_status
refuse_many_ranges(struct wire_error *err)
{
	return kvargs_fail(err, WIRE_TOO_LARGE,
	    "the leases of this request hold keys under too many access rules: "
	    "use fewer leases, or fewer keys per lease");
}

static enum wire_status
ranges_put_set(
    const struct ranges *r, struct mp_buf *set, struct wire_error *err)
{
	struct guard_range *range = calloc(r->count + 1, sizeof(*range));
	struct mp_cur c = mp_cur(r->bounds.data, r->bounds.len);
	bool fits;

	if (range == NULL || r->bounds.failed) {
		free(range);
		return kvargs_fail(err, WIRE_BUSY, "out of memory");
	}
	for (size_t i = 0; i < r->count; i++) {
		(void)mp_read_bytes(&c, &range[i].from);
		(void)mp_read_bytes(&c, &range[i].to);
	}
	fits = guard_put_set(set, range, r->count);
	free(range);
	if (set->failed)
		return kvargs_fail(err, WIRE_BUSY, "out of memory");
	return fits ? WIRE_OK : refuse_many_ranges(err);
}

/* ---- rights that a request needs --------------------------------------- */

struct need {
	const struct access_grants *grants;
	const struct access_leases *leases;
	enum right right; /* if is_refused: the missing right */
	uint8_t key[64];  /* if is_refused: the beginning of the key */
	size_t key_len;
	uint64_t lease;	  /* lease that was checked last */
	bool for_lease;	  /* the missing right is for a key of the lease */
	bool for_any_key; /* a right for at least one key is enough */
	bool admin;
	bool is_refused;
	bool is_early;	     /* this server does not know the lease yet */
	bool is_simple;	     /* of the current touch */
	bool has_lease;	     /* the request needs a guard for its leases */
	bool needs_content;  /* the client may not use an empty lease */
	bool has_position;   /* the client writes the position of a reader */
	struct ranges *used; /* NULL, or collects the ranges that are written */
};

/*
 * Return true if `key` is TOPIC@NAME and the grant is for the prefix TOPIC/.
 * Such a key stores the position of a reader, and a grant for a topic also
 * covers the positions of its readers.
 */
static bool
is_reader_position(struct mp_span key, const struct grant *g)
{
	size_t len = g->len - 1;

	return g->len > 1 && g->keys[len] == '/' && key.len > g->len &&
	       memcmp(key.p, g->keys, len) == 0 && key.p[len] == '@' &&
	       memchr(key.p + g->len, '/', key.len - g->len) == NULL;
}

/*
 * Require a right for one key, or for all keys of a range.  For a range, `key`
 * is the common prefix of its keys.  Only administrators can write the internal
 * keys under REGISTRY_OURS.
 */
static void
need_key(struct need *n, enum right right, struct mp_span key)
{
	size_t ours = strlen(REGISTRY_OURS);

	if (right == RIGHT_WRITE && begins_with(key, REGISTRY_OURS, ours))
		right = RIGHT_ADMIN;
	n->admin |= right == RIGHT_ADMIN;
	for (size_t i = 0; i < n->grants->count; i++) {
		const struct grant *g = &n->grants->grant[i];

		if (g->right < right)
			continue;
		if (begins_with(key, g->keys, g->len)) {
			if (right == RIGHT_WRITE && n->used != NULL)
				ranges_add_grant(n->used, n->grants, i);
			return;
		}
		if (n->is_simple && is_reader_position(key, g)) {
			n->has_position |= right == RIGHT_WRITE;
			if (right == RIGHT_WRITE && n->used != NULL)
				ranges_add_key(n->used, key);
			return;
		}
	}
	if (!n->is_refused) {
		n->right = right;
		n->key_len =
		    key.len < sizeof(n->key) ? key.len : sizeof(n->key);
		if (n->key_len > 0)
			memcpy(n->key, key.p, n->key_len);
	}
	n->is_refused = true;
}

/*
 * Require a right for all keys.  This check is also used for requests that
 * concern the whole group.
 */
static void
need_all(struct need *n, enum right right)
{
	need_key(n, right, mp_span("", 0));
}

static bool
has_any_key(const struct need *n, enum right right)
{
	for (size_t i = 0; i < n->grants->count; i++)
		if (n->grants->grant[i].right >= right)
			return true;
	return false;
}

/* Require that the client has `right` for at least one key. */
static void
need_any_key(struct need *n, enum right right)
{
	if (has_any_key(n, right))
		return;
	n->right = right;
	n->for_any_key = true;
	n->is_refused = true;
}

static void
need_backup(struct need *n)
{
	n->admin = true;
	for (size_t i = 0; i < n->grants->count; i++)
		if (n->grants->grant[i].right == RIGHT_BACKUP ||
		    n->grants->grant[i].right == RIGHT_ADMIN)
			return;
	n->right = RIGHT_BACKUP;
	n->is_refused = true;
}

static bool
has_right_for_all(const struct need *n, enum right right)
{
	for (size_t i = 0; i < n->grants->count; i++)
		if (n->grants->grant[i].right >= right &&
		    n->grants->grant[i].len == 0)
			return true;
	return false;
}

/*
 * Compare the ends of two ranges.  The first range ends just before the key
 * `to`.  The second consists of all keys that begin with `prefix`.  Return true
 * if the first range ends no later than the second.
 */
static bool
ends_within(struct mp_span to, const char *prefix, size_t len)
{
	size_t min = to.len < len ? to.len : len;

	if (to.len == 0 || len == 0)
		return false;
	if (memcmp(to.p, prefix, min) <= 0)
		return true;
	/* The range does not include `to` itself.  Therefore `to` may also be
	 * the first key after the keys with the prefix. */
	while (len > 0 && (uint8_t)prefix[len - 1] == 0xff)
		len--;
	return len > 0 && to.len == len && memcmp(to.p, prefix, len - 1) == 0 &&
	       to.p[len - 1] == (uint8_t)prefix[len - 1] + 1;
}

/*
 * Require a right for a range of keys.  If the range has both bounds, a right
 * for the keys in [from, to) is enough.  Otherwise the client needs the right
 * for all keys that begin with the prefix.  The range includes the server's
 * internal keys only if `from` begins with REGISTRY_OURS.
 */
static void
need_range(struct need *n, enum right right, const struct fsm_touch *t)
{
	struct mp_span from = t->from, to = t->to;

	if (right == RIGHT_WRITE && registry_is_ours(from))
		right = RIGHT_ADMIN;
	if (from.p != NULL && to.p != NULL)
		for (size_t i = 0; i < n->grants->count; i++) {
			const struct grant *g = &n->grants->grant[i];

			if (g->right >= right &&
			    begins_with(from, g->keys, g->len) &&
			    ends_within(to, g->keys, g->len)) {
				n->admin |= right == RIGHT_ADMIN;
				return;
			}
		}
	need_key(n, right, t->name);
}

static bool
need_held_key(void *ctx, struct mp_span name)
{
	struct need *n = ctx;

	need_key(n, RIGHT_WRITE, name);
	return !n->is_refused;
}

/*
 * Require the right to write all keys and locks of a lease.
 *
 * If the lease is empty, there are no keys to check, and the owner of the lease
 * is unknown.  The client then needs the right to write all keys.  If
 * may_be_empty is true, the right to write at least one key is enough.  Callers
 * pass true if the request renews the lease or attaches a key or lock to it.
 */
static void
need_lease(struct need *n, uint64_t lease, bool may_be_empty)
{
	int count;

	if (n->is_refused || has_right_for_all(n, RIGHT_WRITE) ||
	    (n->lease == lease && lease != 0))
		return;
	n->lease = lease;
	n->has_lease = true;
	n->needs_content |= !may_be_empty || !has_any_key(n, RIGHT_WRITE);
	count = n->leases->holds(n->leases->ctx, lease, need_held_key, n);
	if (count == -EAGAIN)
		n->is_early = true;
	if (count == 0)
		need_any_key(n, RIGHT_WRITE);
	if (count == 0 && !may_be_empty)
		need_all(n, RIGHT_WRITE);
	n->for_lease = n->is_refused;
}

/* Require a right for the entries of a topic.  Their keys begin with TOPIC/. */
static void
need_topic(struct need *n, enum right right, struct mp_span topic)
{
	char text[WIRE_KEY_LEN_MAX + 1];

	if (topic.len > WIRE_KEY_LEN_MAX) {
		need_all(n, right);
		return;
	}
	memcpy(text, topic.p, topic.len);
	text[topic.len] = '/';
	need_key(n, right, mp_span(text, topic.len + 1));
}

/*
 * Return true if the request reads the metadata record of a Kafka topic, and
 * the client may read this topic in at least one Raft group.  raftctl needs the
 * record to detect an append to the wrong group.
 */
static bool
gets_own_topic_record(const struct need *n, const struct fsm_touch *t)
{
	struct mp_span key = t->name;
	size_t skip = strlen(REGISTRY_TOPICS);
	char text[WIRE_KEY_LEN_MAX + 1];

	if (t->use != FSM_READS || !t->is_simple ||
	    key.len > WIRE_KEY_LEN_MAX ||
	    !begins_with(key, REGISTRY_TOPICS, skip))
		return false;
	memcpy(text, key.p, key.len);
	text[key.len] = '/';
	key = mp_span(text + skip, key.len + 1 - skip); /* TOPIC/ */
	for (size_t i = 0; i < n->grants->count; i++) {
		const struct grant *g = &n->grants->grant[i];

		if (g->for_topic_records && begins_with(key, g->keys, g->len))
			return true;
	}
	return false;
}

/*
 * Return true if a rule for all groups gives the right for TOPIC/.  For an
 * empty name, any such rule is enough.
 */
static bool
has_topic_right(const struct need *n, enum right right, struct mp_span topic)
{
	for (size_t i = 0; i < n->grants->count; i++) {
		const struct grant *g = &n->grants->grant[i];

		if (g->everywhere >= right &&
		    (topic.len == 0 || begins_with(topic, g->keys, g->len) ||
			(g->len == topic.len + 1 && g->keys[topic.len] == '/' &&
			    begins_with(topic, g->keys, topic.len))))
			return true;
	}
	return false;
}

/*
 * Return true if `raftctl topic` needs this touch in group 1 for a topic that
 * the client may use in all groups.  A Kafka client can do the same.
 */
static bool
manages_topic(struct need *n, const struct fsm_touch *t)
{
	struct mp_span topic = {NULL, 0};

	if (!registry_is_ours(t->name))
		return false;
	if (t->use != FSM_READS) {
		if (!reserved_changes_topic(t, &topic) ||
		    !has_topic_right(n, RIGHT_WRITE, topic))
			return false;
		n->admin = true; /* the log shows who has changed the topic */
		return true;
	}
	if (t->object == FSM_RANGE)
		return mp_span_eq(t->name, REGISTRY_PREFIX) &&
		       t->from.p == NULL && t->to.p == NULL &&
		       has_topic_right(n, RIGHT_READ, topic);
	return t->object == FSM_KEY &&
	       (mp_span_eq(t->name, DEFAULTS_KEY) ||
		   own_keys_find_topic(t->name, &topic)) &&
	       has_topic_right(n, RIGHT_READ, topic);
}

static void
need_touch(void *ctx, const struct fsm_touch *t)
{
	enum right right = t->use == FSM_READS ? RIGHT_READ : RIGHT_WRITE;
	struct need *n = ctx;

	if (n->is_refused || manages_topic(n, t))
		return;
	n->is_simple = t->is_simple;
	switch (t->object) {
	case FSM_KEY:
		if (!gets_own_topic_record(n, t))
			need_key(n, right, t->name);
		break;
	case FSM_NAME:
		need_key(n, right, t->name);
		break;
	case FSM_RANGE:
		need_range(n, right, t);
		break;
	case FSM_TOPIC:
		need_topic(n, right, t->name);
		break;
	case FSM_LEASE:
		need_lease(n, t->lease, t->keeps_lease);
		break;
	}
}

static void
need_for_method(struct need *n, enum fsm_right right)
{
	switch (right) {
	case FSM_RIGHT_TOUCHED:
		break;
	case FSM_RIGHT_ANY:
		need_any_key(n, RIGHT_READ);
		break;
	case FSM_RIGHT_READ_ALL:
		if (!n->grants->reads_all)
			need_all(n, RIGHT_READ);
		break;
	case FSM_RIGHT_WRITE_ANY:
		need_any_key(n, RIGHT_WRITE);
		break;
	case FSM_RIGHT_WRITE_ALL:
		need_all(n, RIGHT_WRITE);
		break;
	case FSM_RIGHT_ADMIN:
		need_all(n, RIGHT_ADMIN);
		break;
	case FSM_RIGHT_BACKUP:
		need_backup(n);
		break;
	}
}

bool
access_link_allows(
    const struct access_grants *g, enum right right, struct mp_span key)
{
	const struct fsm_touch touch = {.object = FSM_KEY,
	    .use = right == RIGHT_READ ? FSM_READS : FSM_STORES,
	    .name = key,
	    .is_simple = true};
	struct need n = {.grants = g};

	if (right == RIGHT_BACKUP)
		need_for_method(&n, FSM_RIGHT_BACKUP);
	else if (right == RIGHT_ADMIN)
		need_for_method(&n, FSM_RIGHT_ADMIN);
	else
		need_touch(&n, &touch);
	return !n.is_refused;
}

/* Describe the missing right, without any data that the client may not see. */
static void
describe_refusal(const struct need *n, struct wire_error *err)
{
	const char *who = n->grants->who[0] != '\0' ? n->grants->who
						    : "a client without a name";
	const char *right = access_right_name[n->right];

	if (n->for_lease)
		(void)snprintf(err->message, sizeof(err->message),
		    "%s is not allowed to write some keys of lease %llu", who,
		    (unsigned long long)n->lease);
	else if (n->key_len > 0)
		(void)snprintf(err->message, sizeof(err->message),
		    "%s is not allowed to %s '%.*s'%s", who,
		    n->right == RIGHT_ADMIN ? "write" : right, (int)n->key_len,
		    (const char *)n->key,
		    n->right == RIGHT_ADMIN ? ": the right 'admin' is needed"
					    : "");
	else
		(void)snprintf(err->message, sizeof(err->message),
		    "%s is not allowed to send this request, which requires "
		    "the right '%s'%s",
		    who, right,
		    n->right == RIGHT_ADMIN || n->right == RIGHT_BACKUP ? ""
		    : n->for_any_key ? " for at least one key"
				     : " for all keys");
}

static enum wire_status
need_touches(struct need *n, const struct fsm_ops *ops,
    const struct fsm_method *m, const struct frame *f, struct wire_error *err)
{
	const struct fsm_report report = {need_touch, n};
	struct fsm_traits t;

	return method_accept(ops, m, f->params, &t, &report, err);
}

/*
 * Put the client's ranges into the verdict.  If they are many, put only those
 * that the request and its leases use now.  The function is not inline, because
 * it needs a large stack frame.
 */
static __attribute__((noinline)) enum wire_status
put_ranges(struct need *n, const struct fsm_ops *ops,
    const struct fsm_method *m, const struct frame *f, struct access_verdict *v,
    struct wire_error *err)
{
	struct ranges r;
	enum wire_status st;

	mp_buf_init(&r.bounds);
	r.count = 0;
	memset(r.has_grant, 0, n->grants->count * sizeof(r.has_grant[0]));
	v->needs_content = n->needs_content;
	v->is_partial = !ranges_add_all(&r, n->grants) || n->has_position;
	if (v->is_partial) {
		struct need again = {
		    .grants = n->grants, .leases = n->leases, .used = &r};

		(void)need_touches(&again, ops, m, f, err);
	}
	st = ranges_put_set(&r, &v->set, err);
	mp_buf_release(&r.bounds);
	return st;
}

void
access_verdict_release(struct access_verdict *v)
{
	mp_buf_release(&v->set);
}

/* Return true for the methods with which `raftctl health` checks a group. */
static bool
shows_health(const struct fsm_method *m)
{
	return m->right == FSM_RIGHT_ANY &&
	       (strcmp(m->name, "hello") == 0 ||
		   strcmp(m->name, "status") == 0 ||
		   strcmp(m->name, "members") == 0);
}

bool
access_needs_rules(const struct access_grants *g, struct mp_span method)
{
	/* These found a cluster, add this server, and watch it catch up. */
	static const char *const allowed[] = {"hello", "status",
	    "members.local", "init", "rpc.discover", "cancel"};

	if (!g->is_unknown || g->reads_all)
		return false;
	for (size_t i = 0; i < sizeof(allowed) / sizeof(allowed[0]); i++)
		if (mp_span_eq(method, allowed[i]))
			return false;
	return true;
}

/* Check a request against one link of a chain. */
static enum wire_status
check_link(const struct access_grants *g, const struct fsm_ops *ops,
    const struct frame *f, const struct access_leases *leases,
    struct access_verdict *v, struct wire_error *err)
{
	const struct fsm_method *m = method_find(ops, f->method);
	struct need n = {.grants = g, .leases = leases};
	enum wire_status st = WIRE_OK;

	*v = (struct access_verdict){0};
	if (g->is_unknown && !g->reads_all)
		return !access_needs_rules(g, f->method)
			   ? WIRE_OK
			   : kvargs_fail(err, WIRE_NO_LEADER,
				 "this server does not know the access rules "
				 "until it has caught up with a leader");
	if (g->is_roots && !g->reads_all)
		return access_check_roleless(g->who, f->method, err);
	need_for_method(&n, m != NULL ? m->right : FSM_RIGHT_ADMIN);
	if (n.is_refused && m != NULL && g->lists_groups && shows_health(m))
		n.is_refused = false;
	if (m != NULL && !n.is_refused)
		st = need_touches(&n, ops, m, f, err);
	v->is_admin = n.admin;
	if (st != WIRE_OK)
		return st;
	if (!n.is_refused && !n.is_early)
		return n.has_lease ? put_ranges(&n, ops, m, f, v, err)
				   : WIRE_OK;
	*err = (struct wire_error){
	    .status = n.is_refused ? WIRE_DENIED : WIRE_BUSY};
	if (n.is_refused)
		describe_refusal(&n, err);
	else
		(void)snprintf(err->message, sizeof(err->message),
		    "this server does not know lease %llu yet: try again",
		    (unsigned long long)n.lease);
	return err->status;
}

/* Restrict a verdict to what another one allows, too. */
static enum wire_status
merge_verdicts(struct access_verdict *v, const struct access_verdict *other,
    struct wire_error *err)
{
	const struct mp_span set = mp_span(other->set.data, other->set.len);
	struct mp_buf common = {0};
	bool fits = true;

	v->is_admin |= other->is_admin;
	v->is_partial |= other->is_partial;
	v->needs_content |= other->needs_content;
	if (set.len == 0)
		return WIRE_OK;
	if (v->set.len == 0)
		mp_put_raw(&common, set.p, set.len);
	else
		fits = guard_put_common(
		    &common, mp_span(v->set.data, v->set.len), set);
	mp_buf_release(&v->set);
	v->set = common;
	if (common.failed)
		return kvargs_fail(err, WIRE_BUSY, "out of memory");
	return fits ? WIRE_OK : refuse_many_ranges(err);
}

enum wire_status
access_check(const struct access_grants *g, const struct fsm_ops *ops,
    const struct frame *f, const struct access_leases *leases,
    struct access_verdict *v, struct wire_error *err)
{
	enum wire_status st = check_link(g, ops, f, leases, v, err), second;
	struct access_verdict other;

	/* A refusal of the second link outweighs a temporary error. */
	if (g->also == NULL || st == WIRE_DENIED)
		return st;
	second = check_link(g->also, ops, f, leases, &other, err);
	if (second != WIRE_OK)
		st = second;
	else if (st == WIRE_OK)
		st = merge_verdicts(v, &other, err);
	access_verdict_release(&other);
	return st;
}

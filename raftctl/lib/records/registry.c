/*
 * registry.c - the records that list the groups of a cluster.
 */
#include "raftctl/lib/records/registry.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/units.h"

bool
registry_is_name(const char *s)
{
	size_t len = strlen(s);

	if (len == 0 || len > REGISTRY_NAME_MAX ||
	    !isalpha((unsigned char)s[0]))
		return false;
	for (; *s != '\0'; s++)
		if (!isalnum((unsigned char)*s) && strchr("._-", *s) == NULL)
			return false;
	return true;
}

const char *
registry_group_text(const char *s)
{
	while (*s == '0' && isdigit((unsigned char)s[1]))
		s++;
	return s;
}

/*
 * Read a word up to the delimiter `end`, and advance *text past the delimiter.
 */
static int
parse_word(char **text, char end, char *word, size_t size)
{
	char *at = strchr(*text, end);

	if (at == NULL || at == *text || (size_t)(at - *text) >= size)
		return -EBADMSG;
	memcpy(word, *text, (size_t)(at - *text));
	word[at - *text] = '\0';
	*text = at + 1;
	return 0;
}

static int
parse_number(char **text, char end, uint64_t *n)
{
	char word[24];

	return parse_word(text, end, word, sizeof(word)) < 0 ||
		       units_u64(word, n) < 0 || *n == 0 || *n > INT64_MAX
		   ? -EBADMSG
		   : 0;
}

/* Read a list of MEMBER=ADDRESS pairs.  A comma follows each pair. */
static int
parse_members(char *text, struct registry_group *g)
{
	struct registry_member *m;

	while (*text != '\0') {
		if (g->count == REGISTRY_MEMBERS_MAX)
			return -EBADMSG;
		m = &g->member[g->count++];
		if (parse_number(&text, '=', &m->id) < 0 ||
		    parse_word(&text, ',', m->address, sizeof(m->address)) < 0)
			return -EBADMSG;
	}
	return g->count > 0 ? 0 : -EBADMSG;
}

int
registry_read(
    struct mp_span key, struct mp_span value, struct registry_group *out)
{
	size_t prefix = strlen(REGISTRY_PREFIX);
	char text[REGISTRY_VALUE_MAX + 2], *at = text;
	uint64_t id;

	memset(out, 0, sizeof(*out));
	if (key.len <= prefix || key.len - prefix > 10 ||
	    memcmp(key.p, REGISTRY_PREFIX, prefix) != 0 ||
	    value.len >= REGISTRY_VALUE_MAX ||
	    memchr(value.p, '\0', value.len) != NULL)
		return -EBADMSG;
	memcpy(text, key.p + prefix, key.len - prefix);
	text[key.len - prefix] = '\0';
	if (units_u64(text, &id) < 0 || id < REGISTRY_FIRST || id > UINT32_MAX)
		return -EBADMSG;
	out->id = (uint32_t)id;
	memcpy(text, value.p, value.len);
	if (value.len > 0 && text[value.len - 1] == '\n')
		value.len--; /* accept a newline, as from echo(1) */
	memcpy(text + value.len, ",", 2);
	if (parse_word(&at, ' ', out->name, sizeof(out->name)) < 0 ||
	    !registry_is_name(out->name) ||
	    parse_number(&at, ' ', &out->born) < 0)
		return -EBADMSG;
	out->removed = strcmp(at, REGISTRY_REMOVED ",") == 0;
	out->streams = strncmp(at, REGISTRY_STREAMS " ",
			   strlen(REGISTRY_STREAMS " ")) == 0;
	if (out->streams)
		at += strlen(REGISTRY_STREAMS " ");
	return out->removed ? 0 : parse_members(at, out);
}

size_t
registry_print(const struct registry_group *g, char value[REGISTRY_VALUE_MAX])
{
	size_t len;

	len = (size_t)snprintf(value, REGISTRY_VALUE_MAX, "%s %llu %s", g->name,
	    (unsigned long long)g->born,
	    g->removed	 ? REGISTRY_REMOVED
	    : g->streams ? REGISTRY_STREAMS " "
			 : "");
	for (unsigned i = 0; i < g->count && !g->removed; i++)
		len += (size_t)snprintf(value + len, REGISTRY_VALUE_MAX - len,
		    "%s%llu=%s", i > 0 ? "," : "",
		    (unsigned long long)g->member[i].id, g->member[i].address);
	return len;
}

/* ---- files in group directories ------------------------------------------ */

bool
registry_read_note(struct mp_span file, struct registry_note *n)
{
	char text[REGISTRY_NOTE_MAX + 1] = "";
	unsigned long long born, member, former_rev = 0;

	if (file.len > REGISTRY_NOTE_MAX)
		return false;
	memcpy(text, file.p, file.len);
	if (sscanf(text, "%32s %llu %llu %llu", n->name, &born, &member,
		&former_rev) < 3 ||
	    !registry_is_name(n->name))
		return false;
	n->born = born;
	n->member = member;
	n->former_rev = former_rev;
	return true;
}

size_t
registry_print_note(const struct registry_note *n, char text[REGISTRY_NOTE_MAX])
{
	char rev[24] = "";

	if (n->former_rev != 0)
		(void)snprintf(rev, sizeof(rev), " %llu",
		    (unsigned long long)n->former_rev);
	return (size_t)snprintf(text, REGISTRY_NOTE_MAX, "%s %llu %llu%s\n",
	    n->name, (unsigned long long)n->born, (unsigned long long)n->member,
	    rev);
}

/* ---- pages of a listing -------------------------------------------------- */

void
registry_put_list(struct mp_buf *b, struct mp_span after)
{
	mp_put_array(b, 2);
	mp_put_str(b, REGISTRY_PREFIX);
	mp_put_map(b, after.len > 0);
	if (after.len > 0)
		mp_put_kv_bin(b, "after", after.p, after.len);
}

int
registry_page(struct mp_span answer, struct registry_page *p)
{
	struct mp_cur c = mp_cur_span(answer);
	struct mp_map m;

	memset(p, 0, sizeof(*p));
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_opt_bool(&m, "more", &p->more) < 0 ||
	    mp_get(&m, "records", &p->at) < 0 ||
	    mp_read_array(&p->at, &p->left) < 0)
		return -EBADMSG;
	return 0;
}

int
registry_next_key(struct registry_page *p, struct registry_key *k)
{
	struct mp_map m;

	if (p->left == 0)
		return 0;
	p->left--;
	if (mp_read_mapping(&p->at, &m) < 0 ||
	    mp_get_bytes(&m, "key", &p->last, SIZE_MAX) < 0 ||
	    mp_get_bytes(&m, "value", &k->value, SIZE_MAX) < 0)
		return 0;
	k->key = p->last;
	k->rev = 0;
	(void)mp_opt_u64(&m, "mod_rev", &k->rev);
	return 1;
}

int
registry_next(struct registry_page *p, struct registry_group *g)
{
	struct registry_key k;

	while (registry_next_key(p, &k) > 0)
		if (registry_read(k.key, k.value, g) == 0) {
			g->rev = k.rev;
			return 1;
		}
	return 0;
}

/* ---- transactions -------------------------------------------------------- */

void
registry_put_if(struct mp_buf *b, const char *key, uint64_t rev)
{
	mp_put_map(b, 2);
	mp_put_kv_str(b, "key", key);
	mp_put_kv_u64(b, "rev", rev);
}

void
registry_put_then(struct mp_buf *b, const char *key, struct mp_span value)
{
	mp_put_map(b, 1);
	mp_put_str(b, "put");
	mp_put_map(b, 2);
	mp_put_kv_str(b, "key", key);
	mp_put_kv_bin(b, "value", value.p, value.len);
}

void
registry_put_last(struct mp_buf *b, uint64_t number)
{
	char text[24];
	const int len =
	    snprintf(text, sizeof(text), "%llu", (unsigned long long)number);

	registry_put_then(b, REGISTRY_LAST, mp_span(text, (size_t)len));
}

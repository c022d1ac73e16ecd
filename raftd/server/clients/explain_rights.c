/*
 * explain_rights.c - answer the methods access.rights and access.check.
 */
#include "raftd/server/clients/explain_rights.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftd/fsm/args.h"
#include "raftd/server/rules/access_internal.h"

#define NO_GROUP 0 /* only the rules for all groups apply to this number */

/* A question about one client in the group of this process. */
struct question {
	const char *who;
	char group[64];		    /* its name, or else its number */
	const struct access *rules; /* NULL: everything is allowed */
	struct access_grants *grants;
};

/* An array whose length is known only at its end. */
struct list {
	struct mp_buf items;
	uint32_t count;
};

static void
put_list(struct mp_buf *b, struct list *l)
{
	mp_put_array(b, l->count);
	mp_put_raw(b, l->items.data, l->items.len);
	b->failed |= l->items.failed;
	mp_buf_release(&l->items);
}

/* Begin a question.  If it cannot be answered, send the error. */
static bool
open_question(
    struct conn *c, const struct frame *f, const char *who, struct question *q)
{
	const struct service_options *opt = &c->service->opt;

	*q = (struct question){
	    .who = who, .rules = access_select(opt->access, who, false)};
	if (opt->group_name != NULL && opt->group_name[0] != '\0')
		(void)snprintf(
		    q->group, sizeof(q->group), "%s", opt->group_name);
	else
		(void)snprintf(q->group, sizeof(q->group), "%u", opt->group);
	if (access_is_unknown(q->rules)) {
		conn_send_error(c, f->msgid, WIRE_NO_LEADER,
		    "this server does not know the access rules yet");
		return false;
	}
	if (q->rules == NULL)
		return true;
	q->grants =
	    access_grants_new(q->rules, who, opt->group, opt->group_name);
	if (q->grants == NULL)
		conn_send_error(c, f->msgid, WIRE_BUSY, "out of memory");
	return q->grants != NULL;
}

static void
put_client(struct mp_buf *b, const struct question *q)
{
	char text[ACCESS_WHO_MAX];

	wire_copy_text(
	    text, sizeof(text), (const uint8_t *)q->who, strlen(q->who));
	mp_put_kv_str(b, "client", text[0] != '\0' ? text : "*");
}

/* ---- access.rights ------------------------------------------------------- */

static bool
allows(const struct access_grants *g, enum right right, const char *prefix)
{
	for (; g != NULL; g = g->also)
		if (!access_link_allows(
			g, right, mp_span(prefix, strlen(prefix))))
			return false;
	return true;
}

/* Return the part of a grant's right that all links of the chain allow. */
static enum right
limit_right(const struct access_grants *all, const struct grant *g)
{
	enum right right = g->right;

	while (right != RIGHT_NONE && !allows(all, right, g->keys))
		right = right > RIGHT_READ ? right - 1 : RIGHT_NONE;
	return right;
}

static void
add_right(struct list *l, const struct question *q, enum right right,
    const char *group, const char *prefix)
{
	l->count++;
	mp_put_map(&l->items, 4);
	put_client(&l->items, q);
	mp_put_kv_str(&l->items, "right", access_right_name[right]);
	mp_put_kv_str(&l->items, "group", group);
	mp_put_kv_bin(&l->items, "prefix", prefix, strlen(prefix));
}

static int
compare_grants(const void *a, const void *b)
{
	const struct grant *g = a, *h = b;
	const int order = strcmp(g->keys, h->keys);

	return order != 0 ? order : (int)h->right - (int)g->right;
}

/*
 * Add the rights that `all` gives, except those that `known` gives, too.  Each
 * common right of two links has the prefix of a grant in one of them.
 */
static void
add_rights(struct list *l, const struct question *q, const char *group,
    const struct access_grants *all, const struct access_grants *known)
{
	const size_t max = all->count + (all->also ? all->also->count : 0);
	struct grant *found = calloc(max + 1, sizeof(*found));
	size_t count = 0;

	if (found == NULL) {
		l->items.failed = true;
		return;
	}
	for (const struct access_grants *g = all; g != NULL; g = g->also)
		for (size_t i = 0; i < g->count; i++) {
			struct grant *one = &found[count];

			*one = g->grant[i];
			one->right = limit_right(all, one);
			count += one->right != RIGHT_NONE &&
				 (known == NULL ||
				     !allows(known, one->right, one->keys));
		}
	qsort(found, count, sizeof(*found), compare_grants);
	/* A prefix needs only its highest right, and `backup`. */
	for (const struct grant *g = found; g < found + count; g++)
		if (g == found || strcmp(g[-1].keys, g->keys) != 0 ||
		    (g->right == RIGHT_BACKUP && g[-1].right != RIGHT_BACKUP &&
			found->right != RIGHT_ADMIN))
			add_right(l, q, g->right, group, g->keys);
	free(found);
}

/* Add the groups that the client's rules name, except for group 1. */
static void
add_named_groups(struct list *l, const struct question *q)
{
	for (const struct access *a = q->rules; a != NULL; a = a->also)
		for (const struct rule *r = a->rule; r < a->rule + a->count;
		     r++) {
			if (!access_applies_to_client(r, q->who) ||
			    strcmp(r->group, "*") == 0 ||
			    strcmp(r->group, "1") == 0)
				continue;
			l->count++;
			mp_put_str(&l->items, r->group);
		}
}

void
explain_own_rights(struct conn *c, const struct frame *f)
{
	struct list rights = {0}, others = {0};
	struct access_grants *everywhere;
	struct mp_buf b = {0};
	struct question q;

	if (!open_question(c, f, c->who, &q))
		return;
	if (q.rules == NULL) {
		add_right(&rights, &q, RIGHT_ADMIN, "*", "");
	} else if ((everywhere = access_grants_new(
			q.rules, q.who, NO_GROUP, NULL)) != NULL) {
		add_rights(&rights, &q, "*", everywhere, NULL);
		add_rights(&rights, &q, q.group, q.grants, everywhere);
		access_grants_free(everywhere);
	} else {
		rights.items.failed = true;
	}
	add_named_groups(&others, &q);
	frame_put_ok(&b, f->msgid);
	mp_put_map(&b, 4);
	put_client(&b, &q);
	mp_put_kv_str(&b, "group", q.group);
	mp_put_str(&b, "rights");
	put_list(&b, &rights);
	mp_put_str(&b, "others");
	put_list(&b, &others);
	access_grants_free(q.grants);
	conn_send_answer(c, &b);
}

/* ---- access.check -------------------------------------------------------- */

/* Return the first grant with which a link allows the request, as it does. */
static const struct grant *
find_deciding(struct access_grants *g, enum right right, struct mp_span key)
{
	const size_t count = g->count;
	size_t low = 1, high = count;

	while (low < high) {
		g->count = low + (high - low) / 2;
		if (access_link_allows(g, right, key))
			high = g->count;
		else
			low = g->count + 1;
	}
	g->count = count;
	return &g->grant[low - 1];
}

static void
put_rule(struct mp_buf *b, const struct rule *r)
{
	char *text;

	if (asprintf(&text, "%s %s %s%s%s", r->who, access_right_name[r->right],
		r->group, r->keys[0] != '\0' ? " " : "", r->keys) < 0) {
		b->failed = true;
		return;
	}
	mp_put_kv_bin(b, "rule", text, strlen(text));
	free(text);
}

/* The link and the rule can be NULL. */
static void
add_verdict(struct list *l, const struct question *q, bool is_allowed,
    const struct access *link, const struct rule *r)
{
	struct mp_buf *b = &l->items;

	l->count++;
	mp_put_map(b, 6);
	put_client(b, q);
	mp_put_kv_str(b, "group", q->group);
	mp_put_kv_bool(b, "allowed", is_allowed);
	mp_put_kv_str(b, "source",
	    link == NULL     ? "none"
	    : link->is_roots ? "etcd"
	    : link->is_file  ? "file"
			     : "stored");
	if (r != NULL && r->line != 0)
		mp_put_kv_u64(b, "line", r->line);
	else
		mp_put_kv_nil(b, "line");
	if (r != NULL)
		put_rule(b, r);
	else
		mp_put_kv_nil(b, "rule");
}

/* Add each link that refuses, or else the deciding rule of each link. */
static void
add_verdicts(struct list *l, const struct question *q, enum right right,
    struct mp_span key)
{
	const struct access *a = q->rules;
	struct access_grants *g;

	if (a == NULL)
		add_verdict(l, q, true, NULL, NULL);
	for (g = q->grants; a != NULL; a = a->also, g = g->also)
		if (!access_link_allows(g, right, key))
			add_verdict(l, q, false, a, NULL);
	if (l->count > 0)
		return;
	for (a = q->rules, g = q->grants; a != NULL; a = a->also, g = g->also)
		add_verdict(l, q, true, a, find_deciding(g, right, key)->rule);
}

/* Read the parameters of access.check.  The caller frees *who. */
static enum wire_status
read_check(const struct frame *f, char **who, enum right *right,
    struct mp_span *key, struct wire_error *err)
{
	struct mp_cur c = mp_cur_span(f->params);
	char word[ACCESS_WHO_MAX + 1];
	struct errtext et = {""};
	struct mp_span client, name;
	uint32_t count;

	if (mp_read_array(&c, &count) < 0 || count != 3 ||
	    mp_read_bytes(&c, &client) < 0 || mp_read_bytes(&c, &name) < 0 ||
	    mp_read_bytes(&c, key) < 0)
		return kvargs_fail(err, WIRE_USAGE,
		    "the parameters are a client, a right and a key");
	*right = access_find_right(name);
	if (*right == RIGHT_NONE)
		return kvargs_fail(
		    err, WIRE_USAGE, "the right must be " ACCESS_RIGHT_NAMES);
	if (key->len > 0 && *right != RIGHT_READ && *right != RIGHT_WRITE)
		return kvargs_fail(err, WIRE_USAGE,
		    "the right '%s' takes no key", access_right_name[*right]);
	wire_copy_text(word, sizeof(word), client.p, client.len);
	*who = access_parse_client(word, &et);
	if (*who == NULL && et.text[0] == '\0')
		return kvargs_fail(err, WIRE_BUSY, "out of memory");
	return et.text[0] != '\0' ? kvargs_fail(err, WIRE_USAGE, "%s", et.text)
				  : WIRE_OK;
}

void
explain_decision(struct conn *c, const struct frame *f)
{
	enum right right = RIGHT_NONE;
	struct mp_span key = {NULL, 0};
	struct list verdicts = {0};
	struct wire_error err;
	struct mp_buf b = {0};
	struct question q;
	char *who = NULL;

	if (read_check(f, &who, &right, &key, &err) != WIRE_OK) {
		conn_send_failure(c, f->msgid, &err);
	} else if (open_question(c, f, who, &q)) {
		add_verdicts(&verdicts, &q, right, key);
		access_grants_free(q.grants);
		frame_put_ok(&b, f->msgid);
		put_list(&b, &verdicts);
		conn_send_answer(c, &b);
	}
	free(who);
}

/*
 * access_rules.c - load and query the copy of raftd's access rules.
 */
#include "raftd/kafka/cluster/access_rules.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/lib/client/client.h"
#include "raftctl/lib/records/registry.h"
#include "raftd/gateway_common/reply.h"
#include "raftd/kafka/kafka.h"
#include "raftd/kafka/protocol/kafka_types.h"

struct access_rule {
	struct mp_span who, group, prefix; /* who and group can be "*" */
	bool writes, is_admin;
	/* the last earlier rule of this client that covers `prefix`, or NULL */
	const struct access_rule *wider;
};

/* ---- loading ------------------------------------------------------------- */

void
rules_release(struct access_rules *a)
{
	mp_buf_release(&a->text);
	for (uint32_t i = 0; i < a->lists; i++)
		free(a->list[i].rule);
}

static bool
read_rule(struct mp_cur *list, struct access_rule *l)
{
	struct mp_map m;

	return mp_read_mapping(list, &m) == 0 &&
	       mp_get_bytes(&m, "who", &l->who, SIZE_MAX) == 0 &&
	       mp_get_bytes(&m, "group", &l->group, SIZE_MAX) == 0 &&
	       mp_get_bytes(&m, "prefix", &l->prefix, SIZE_MAX) == 0 &&
	       mp_get_bool(&m, "writes", &l->writes) == 0 &&
	       mp_get_bool(&m, "admin", &l->is_admin) == 0;
}

static int
compare_rules(const void *a, const void *b)
{
	const struct access_rule *l = a, *m = b;
	const int order = mp_span_compare(l->who, m->who);

	return order != 0 ? order : mp_span_compare(l->prefix, m->prefix);
}

static bool
begins_with(struct mp_span s, struct mp_span prefix)
{
	return s.len >= prefix.len &&
	       kt_equal(mp_span(s.p, prefix.len), prefix);
}

static void
link_wider_rules(struct rule_list *a)
{
	struct access_rule *l;

	for (uint32_t i = 1; i < a->count; i++) {
		l = &a->rule[i];
		l->wider = kt_equal(l[-1].who, l->who) ? &l[-1] : NULL;
		while (l->wider != NULL &&
		       !begins_with(l->prefix, l->wider->prefix))
			l->wider = l->wider->wider;
	}
}

/* Add the list with this name, unless the reply lacks it. */
static bool
add_list(struct access_rules *rules, const struct mp_map *m, const char *name)
{
	struct rule_list *a = &rules->list[rules->lists];
	struct mp_cur list;

	if (mp_get(m, name, &list) < 0)
		return true;
	if (reply_list(m, name, &list, &a->count) < 0)
		return false;
	a->rule = calloc((size_t)a->count + 1, sizeof(*a->rule));
	if (a->rule == NULL)
		return false;
	rules->lists++;
	for (uint32_t i = 0; i < a->count; i++)
		if (!read_rule(&list, &a->rule[i]))
			return false;
	qsort(a->rule, a->count, sizeof(*a->rule), compare_rules);
	link_wider_rules(a);
	return true;
}

bool
rules_read(struct access_rules *a, struct mp_span text)
{
	struct mp_cur c;
	struct mp_map m;

	mp_buf_init(&a->text);
	mp_put_raw(&a->text, text.p, text.len);
	c = mp_cur(a->text.data, a->text.len);
	return !a->text.failed && mp_read_mapping(&c, &m) == 0 &&
	       mp_get_u64(&m, "version", &a->version) == 0 &&
	       mp_opt_bool(&m, "open", &a->is_open) == 0 &&
	       add_list(a, &m, "rules") && add_list(a, &m, "also");
}

static void
on_rules(struct kafka *k, struct own_call *call, const struct client_reply *r)
{
	struct access_rules fresh = {.wanted = k->rules.wanted, .call = *call};

	if (r->status != WIRE_OK)
		return;
	if (!rules_read(&fresh, r->result)) {
		rules_release(&fresh);
		return;
	}
	rules_release(&k->rules);
	k->rules = fresh;
}

bool
rules_are_current(struct kafka *k)
{
	if (k->rules.version >= k->rules.wanted)
		return true;
	(void)own_call_run(
	    &k->rules.call, k, 1, "access.rules", NULL, CLIENT_READ, on_rules);
	return false;
}

void
rules_expire(struct access_rules *a, uint64_t version)
{
	/* Until the first rules arrive, open requests stay allowed. */
	a->is_open |= a->wanted == 0;
	if (a->wanted <= version)
		a->wanted = version + 1;
}

/* ---- queries ------------------------------------------------------------- */

/* Return true if the prefix is the topic of the query, followed by a slash. */
static bool
is_whole_topic(const struct rules_query *q, struct mp_span prefix)
{
	return q->kind == RULES_TOPIC && prefix.len == q->name.len + 1 &&
	       begins_with(prefix, q->name) && prefix.p[q->name.len] == '/';
}

/* Return true if the prefix is after the query's key, or after TOPIC/. */
static bool
is_after_name(const struct rules_query *q, struct mp_span prefix)
{
	if (q->kind == RULES_ANY_KEY)
		return false;
	if (q->kind == RULES_TOPIC && prefix.len > q->name.len &&
	    begins_with(prefix, q->name))
		return prefix.p[q->name.len] >= '/' &&
		       !is_whole_topic(q, prefix);
	return mp_span_compare(prefix, q->name) > 0;
}

/*
 * Return the last rule for `who` that is not after the query's name, or NULL.
 * Each other rule that covers the name also covers the prefix of that rule.
 */
static const struct access_rule *
search_rule(
    const struct rule_list *a, struct mp_span who, const struct rules_query *q)
{
	uint32_t low = 0, high = a->count, middle;
	int order;

	while (low < high) {
		middle = low + (high - low) / 2;
		order = mp_span_compare(a->rule[middle].who, who);
		if (order < 0 ||
		    (order == 0 && !is_after_name(q, a->rule[middle].prefix)))
			low = middle + 1;
		else
			high = middle;
	}
	return low > 0 && kt_equal(a->rule[low - 1].who, who)
		   ? &a->rule[low - 1]
		   : NULL;
}

/* Return the rule before `l`, or NULL if it is for another client. */
static const struct access_rule *
previous_rule(const struct rule_list *a, const struct access_rule *l)
{
	return l > a->rule && kt_equal(l[-1].who, l->who) ? &l[-1] : NULL;
}

static bool
is_for_group(const struct access_rule *l, const struct streams *s)
{
	char number[12];

	if (mp_span_eq(l->group, "*") || mp_span_eq(l->group, s->name))
		return true;
	(void)snprintf(number, sizeof(number), "%u", s->group);
	return mp_span_eq(l->group, number);
}

/*
 * Return true if the rule applies to a stream group.  Until such a group
 * exists, accept every rule, so that clients get an error that they retry.
 */
static bool
is_for_streams(const struct kafka *k, const struct access_rule *l)
{
	const struct cluster *c = &k->cluster;

	for (unsigned i = 0; i < c->groups; i++)
		if (!c->streams[i].is_deleted &&
		    is_for_group(l, &c->streams[i]))
			return true;
	return cluster_first(k) == NULL;
}

/* Return true if the key or the keys of the topic begin with the prefix. */
static bool
has_prefix(const struct rules_query *q, struct mp_span prefix)
{
	return begins_with(q->name, prefix) || is_whole_topic(q, prefix);
}

/* Check the name.  Only administrators can write below REGISTRY_OURS. */
static bool
is_for_name(const struct access_rule *l, const struct rules_query *q)
{
	const struct mp_span ours =
	    mp_span(REGISTRY_OURS, strlen(REGISTRY_OURS));

	return q->kind == RULES_ANY_KEY ||
	       (has_prefix(q, l->prefix) &&
		   (!q->writes || l->is_admin || !has_prefix(q, ours)));
}

/* Return true if a rule for `who` allows the query. */
static bool
has_rule(const struct kafka *k, const struct rule_list *a, struct mp_span who,
    const struct rules_query *q)
{
	for (const struct access_rule *l = search_rule(a, who, q); l != NULL;
	     l = q->kind == RULES_ANY_KEY ? previous_rule(a, l) : l->wider) {
		if ((l->writes || !q->writes) && is_for_name(l, q) &&
		    (q->streams != NULL ? is_for_group(l, q->streams)
					: is_for_streams(k, l)))
			return true;
	}
	return false;
}

static bool
list_allows(const struct kafka *k, const struct rule_list *a,
    const struct rules_query *q)
{
	return has_rule(k, a, q->who, q) || has_rule(k, a, mp_span("*", 1), q);
}

bool
rules_are_open(const struct access_rules *a)
{
	return a->wanted == 0 || a->is_open;
}

bool
rules_allow(const struct kafka *k, const struct rules_query *q)
{
	const struct access_rules *a = &k->rules;

	return rules_are_open(a) ||
	       (list_allows(k, &a->list[0], q) &&
		   (a->lists < 2 || list_allows(k, &a->list[1], q)));
}

static bool
list_includes(const struct kafka *k, const struct rule_list *a,
    struct mp_span who, struct mp_span other)
{
	const struct cluster *c = &k->cluster;
	struct rules_query q = {.who = who, .kind = RULES_KEY};
	const struct rules_query any = {.kind = RULES_ANY_KEY};

	for (const struct access_rule *l = search_rule(a, other, &any);
	     l != NULL; l = previous_rule(a, l)) {
		q.writes = l->writes;
		q.name = l->prefix;
		for (unsigned n = 0; n < c->groups; n++) {
			q.streams = &c->streams[n];
			if (!q.streams->is_deleted &&
			    is_for_group(l, q.streams) &&
			    !list_allows(k, a, &q))
				return false;
		}
	}
	return true;
}

bool
rules_include(const struct kafka *k, struct mp_span who, struct mp_span other)
{
	if (kt_equal(who, other))
		return true;
	for (uint32_t i = 0; i < k->rules.lists; i++)
		if (!list_includes(k, &k->rules.list[i], who, other))
			return false;
	return true;
}

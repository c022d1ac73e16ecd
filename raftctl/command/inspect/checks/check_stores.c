/*
 * check_stores.c - warn of stores that have grown too far, for `doctor`.
 */
#include "raftctl/command/inspect/checks/check_stores.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/command/keys/bulk/count_levels.h"
#include "raftctl/command/members/groups/placement.h"
#include "raftctl/command/topics/find_topic.h"
#include "raftctl/lib/base/text/format_units.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/records/revision_schedule.h"
#include "raftctl/lib/wire/fixed_tables.h"

#define MB 1e6
#define SEE_RULE "see \"Size the machines\" in raftkit-setup(7)"
#define MEMORY_PER_BYTE 2.5
#define MEMORY_BASE_MB 500
#define STREAM_GROUP_MB 150
#define WARN_SHARE 0.8 /* of the size that this rule allows */
#define LIST_MS 2000   /* for a page of topics */
#define PREFIX_DEPTH 3 /* of the longest prefix that a finding names */
/* A prefix of only these characters needs no quotes in a shell. */
#define PLAIN \
	"abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789/_.:@-"

/* What the sizing rule counts on one server. */
struct memory_use {
	double stores_mb;
	double fixed_mb; /* needed even if the stores are empty */
};

static bool
is_stream_group(json_t *status)
{
	const char *kind = json_string_value(json_object_get(status, "kind"));

	return kind != NULL && strcmp(kind, "streams") == 0;
}

static void
add_replica(struct memory_use *use, json_t *status)
{
	use->stores_mb += (double)jsontext_u64(status, "store_bytes") / MB;
	if (is_stream_group(status))
		use->fixed_mb += STREAM_GROUP_MB;
}

static struct memory_use
sum_replicas(const struct member_answer_row *row, json_t *replicas)
{
	struct memory_use use = {.fixed_mb = MEMORY_BASE_MB};
	json_t *status;
	size_t i;

	add_replica(&use, row->status);
	json_array_foreach(replicas, i, status)
	{
		if (jsontext_u64(status, "server") == row->id)
			add_replica(&use, status);
	}
	return use;
}

static void
check_memory(
    struct findings *f, const struct member_answer_row *row, json_t *replicas)
{
	const uint64_t memory = jsontext_u64(row->status, "memory_max");
	const double memory_mb = (double)memory / MB;
	const struct memory_use use = sum_replicas(row, replicas);
	const double allowed_mb = (memory_mb - use.fixed_mb) / MEMORY_PER_BYTE;

	if (memory == 0)
		add_finding(f, "memory", true,
		    NOT_CHECKED "server %llu does not report its memory",
		    member_row_server(row));
	else if (allowed_mb <= 0)
		add_finding(f, "memory", true,
		    "server %llu has only %.0f MB of memory; add "
		    "memory: " SEE_RULE,
		    member_row_server(row), memory_mb);
	else if (use.stores_mb >= WARN_SHARE * allowed_mb)
		add_finding(f, "memory", true,
		    "server %llu stores %.0f MB, for which it needs %.0f MB of "
		    "memory, and has %.0f MB; add memory or delete keys, and "
		    "set 'store-max': " SEE_RULE,
		    member_row_server(row), use.stores_mb,
		    use.stores_mb * MEMORY_PER_BYTE + use.fixed_mb, memory_mb);
}

/* Warn once per group.  *warned is the group of the previous warning. */
static void
check_revision(struct findings *f, json_t *status, unsigned *warned)
{
	const unsigned group = (unsigned)jsontext_u64(status, "group");
	const uint64_t rev = jsontext_u64(status, "rev");

	if (group == *warned ||
	    !schedule_is_outrun(rev, jsontext_u64(status, "time_ms")))
		return;
	*warned = group;
	add_finding(f, "revision", true, SCHEDULE_WARNING,
	    (unsigned long long)rev, group);
}

void
check_stores(
    struct findings *f, const struct member_answers *s, json_t *replicas)
{
	unsigned warned = 0;

	for (unsigned i = 0; i < s->count; i++) {
		if (s->rows[i].status == NULL)
			continue;
		check_memory(f, &s->rows[i], replicas);
		check_revision(f, s->rows[i].status, &warned);
	}
	for (size_t i = 0; i < json_array_size(replicas); i++)
		check_revision(f, json_array_get(replicas, i), &warned);
}

/* ---- the largest prefix -------------------------------------------------- */

enum measure { BY_BYTES, BY_LEASES, MEASURES };

/* The largest level of each depth.  Depth 0 is the whole store. */
struct largest {
	struct candidate {
		uint64_t amount;
		bool is_key, is_keyless;
		char name[LEVEL_TEXT_MAX];
	} of[MEASURES][PREFIX_DEPTH + 1];
};

static bool
keep_largest_cb(const struct level *l, void *ctx)
{
	struct largest *largest = ctx;

	for (enum measure m = 0; m < MEASURES; m++) {
		struct candidate *c = &largest->of[m][l->depth];
		const uint64_t amount = m == BY_BYTES ? l->bytes : l->leases;

		if (amount <= c->amount)
			continue;
		c->amount = amount;
		c->is_key = l->is_key;
		c->is_keyless = l->name.p == NULL;
		level_text(l, c->name);
	}
	return true;
}

/*
 * Name the longest prefix that has more than half of the amount, or else the
 * largest one of the first level.
 */
static void
name_largest(struct findings *f, const char *what, unsigned group,
    enum measure m, const struct candidate *by_depth)
{
	const struct candidate *c;
	char du[LEVEL_TEXT_MAX + 64], subject[LEVEL_TEXT_MAX + 64],
	    option[24] = "";
	char amount[FORMAT_UNITS_MAX], all[FORMAT_UNITS_MAX];
	unsigned depth = PREFIX_DEPTH;

	while (depth > 1 && by_depth[depth].amount <= by_depth[0].amount / 2)
		depth--;
	c = &by_depth[depth];
	if (c->amount == 0)
		return;
	if (group != 1)
		(void)snprintf(option, sizeof(option), " -g %u", group);
	if (c->is_keyless)
		(void)snprintf(du, sizeof(du), "lease ls");
	else if (!c->is_key && c->name[0] != '-' &&
		 c->name[strspn(c->name, PLAIN)] == '\0')
		(void)snprintf(du, sizeof(du), "du %s", c->name);
	else
		(void)snprintf(du, sizeof(du), "du -d %u", depth);
	if (c->is_keyless)
		(void)snprintf(
		    subject, sizeof(subject), "leases without keys have");
	else
		(void)snprintf(subject, sizeof(subject),
		    "the largest %s, '%s', has", c->is_key ? "key" : "prefix",
		    c->name);
	if (m == BY_BYTES)
		add_finding(f, what, true, "%s %s of %s; see 'raftctl%s %s'",
		    subject, format_size(c->amount, amount),
		    format_size(by_depth[0].amount, all), option, du);
	else
		add_finding(f, what, true,
		    "%s %llu of %llu leases; see 'raftctl%s %s'", subject,
		    (unsigned long long)c->amount,
		    (unsigned long long)by_depth[0].amount, option, du);
}

static void
count_group(const struct cli *cli, struct findings *f, unsigned group,
    const bool is_short[MEASURES])
{
	const struct level_query q = {
	    .prefix = "", .separator = "/", .depth = PREFIX_DEPTH};
	struct largest largest = {0};
	struct cli own = *cli;
	struct wire_error e;
	char number[12], what[32] = "store";

	(void)snprintf(number, sizeof(number), "%u", group);
	if (group != 1)
		(void)snprintf(what, sizeof(what), "store of group %u", group);
	own.group = number;
	own.sync = NULL;
	if (count_levels(&own, &q, keep_largest_cb, &largest, &e) != WIRE_OK)
		add_finding(f, what, true, NOT_CHECKED "the largest prefix: %s",
		    e.message);
	for (enum measure m = 0; m < MEASURES && e.status == WIRE_OK; m++)
		if (is_short[m])
			name_largest(f, what, group, m, largest.of[m]);
	client_sync_close(own.sync);
}

struct topic_count {
	unsigned count;
	char first[TOPIC_NAME_MAX + 1];
};

/* The topics on which the size limit of their group may act unexpectedly. */
struct limit_survey {
	struct topic_count unbounded; /* by that limit, and by their own */
	struct topic_count unclassified;
	struct mp_buf after; /* the last listed topic */
};

static void
count_topic(struct topic_count *n, struct mp_span name)
{
	if (n->count++ == 0)
		wire_copy_text(n->first, sizeof(n->first), name.p, name.len);
}

static enum wire_status
survey_page(
    struct topic_cluster *c, struct topic_page *page, struct limit_survey *u)
{
	struct topic_listing t;

	while (page->left > 0) {
		if (topic_next(c, page, &t) != WIRE_OK)
			return c->error.status;
		mp_buf_reset(&u->after);
		mp_put_raw(&u->after, t.name.p, t.name.len);
		if (t.retention_bytes == 0 && !t.is_hidden &&
		    (t.is_kafka || (t.has_retention_ms && t.retention_ms == 0)))
			count_topic(&u->unbounded, t.name);
		if (t.is_unclassified)
			count_topic(&u->unclassified, t.name);
	}
	return u->after.failed ? topic_fail_memory(c) : WIRE_OK;
}

/* Name the unclassified topics, unless Kafka clients cannot see them. */
static void
name_unclassified(struct topic_cluster *c, const struct topic_group *g,
    struct findings *f, const struct topic_count *n)
{
	struct topic_record r = {.rev = 0};

	if (n->count > 0 &&
	    topic_read_record(c, mp_span(n->first, strlen(n->first)), &r) ==
		WIRE_OK &&
	    r.rev != 0)
		add_finding(f, "retention", true,
		    "the size limit of group '%s' applies to %u topic%s that "
		    "a Kafka client may have created, such as '%s'; to exempt "
		    "one, set any of its settings with 'raftctl topic set'",
		    g->name, n->count, n->count > 1 ? "s" : "", n->first);
	topic_record_release(&r);
}

/*
 * Return true if a group has a size limit.
 * The query needs no leader, so that a group that is down costs no time.
 */
static bool
has_size_limit(struct cli *in)
{
	uint64_t limit = 0;
	struct client_answer a;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_str(&b, "");
	mp_put_map(&b, 2);
	mp_put_kv_u64(&b, "exact", 1); /* list no topic */
	mp_put_kv_str(&b, "read", "stale");
	(void)cli_try_call(
	    in, "stream.topics", &b, CLIENT_READ | CLIENT_ONCE, LIST_MS, &a);
	c = mp_cur(a.result.data, a.result.len);
	if (a.status == WIRE_OK && mp_read_mapping(&c, &m) == 0)
		(void)mp_opt_u64(&m, "retention_bytes", &limit);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	client_sync_close(in->sync);
	in->sync = nullptr;
	return limit != 0;
}

/* Name the topics that escape a size limit, or that perhaps should. */
static void
check_size_limit(const struct cli *cli, struct findings *f, unsigned group)
{
	struct limit_survey u = {};
	struct topic_page page = {.has_more = true};
	struct topic_cluster c;
	struct topic_group *g;
	enum wire_status st;
	char number[12];
	struct cli in;

	(void)snprintf(number, sizeof(number), "%u", group);
	in = placement_select_group(cli, number);
	if (!has_size_limit(&in))
		return;
	st = open_topics(&in, (uint32_t)cli_request_ms(LIST_MS), &c, &g);
	while (st == WIRE_OK && page.has_more) {
		st = topic_list(&c, g, mp_span("", 0),
		    mp_span(u.after.data, u.after.len), &page);
		if (st == WIRE_OK)
			st = survey_page(&c, &page, &u);
	}
	if (u.unbounded.count > 0)
		add_finding(f, "retention", true,
		    "the size limit of group '%s' does not apply to %u topic%s "
		    "without a size limit, such as '%s'; see 'raftctl topic "
		    "set --keep-size'",
		    g->name, u.unbounded.count,
		    u.unbounded.count > 1 ? "s" : "", u.unbounded.first);
	else if (st != WIRE_OK && st != WIRE_DENIED)
		add_finding(f, "retention", true,
		    NOT_CHECKED "the size limit of group %u: %s", group,
		    c.error.message);
	name_unclassified(&c, g, f, &u.unclassified);
	mp_buf_release(&u.after);
	topic_cluster_close(&c);
}

/* Return true if a list of problems or warnings names the table of leases. */
static bool
names_leases(json_t *list)
{
	static const char start[] = FIXED_TABLE_TEXT "leases'";

	for (size_t i = 0; i < json_array_size(list); i++) {
		const char *text = json_string_value(json_array_get(list, i));

		if (text != NULL && strncmp(text, start, strlen(start)) == 0)
			return true;
	}
	return false;
}

/*
 * Check a group once, when one of its replicas can serve reads, and has streams
 * or is short of room.  *checked is the previous such group.
 */
static void
check_replica(const struct cli *cli, struct findings *f, json_t *status,
    unsigned *checked)
{
	const unsigned group = (unsigned)jsontext_u64(status, "group");
	const uint64_t max = jsontext_u64(status, "store_max");
	const bool is_short[MEASURES] = {
	    [BY_BYTES] = max != 0 && jsontext_u64(status, "store_bytes") >=
					 max / 100 * FIXED_TABLE_WARN_PERCENT,
	    [BY_LEASES] = names_leases(json_object_get(status, "problems")) ||
			  names_leases(json_object_get(status, "warnings"))};

	if (group == *checked ||
	    !json_is_true(json_object_get(status, "ready")) ||
	    (!is_stream_group(status) && !is_short[BY_BYTES] &&
		!is_short[BY_LEASES]))
		return;
	*checked = group;
	if (is_stream_group(status))
		check_size_limit(cli, f, group);
	else
		count_group(cli, f, group, is_short);
}

void
check_prefixes(const struct cli *cli, struct findings *f,
    const struct member_answers *s, json_t *replicas)
{
	unsigned checked = 0;

	for (unsigned i = 0; i < s->count; i++)
		check_replica(cli, f, s->rows[i].status, &checked);
	for (size_t i = 0; i < json_array_size(replicas); i++)
		check_replica(cli, f, json_array_get(replicas, i), &checked);
}

/*
 * recover_servers.c - recover plan --all: plan the recovery of all groups.
 *
 * A replica does not count towards a majority if its server has an empty or old
 * directory of group 1, or if group 1 knows that its group has gone on without
 * it.  Damage in group 1 is a problem if that server has other groups.  A group
 * is blocked while entries may be saved: if a repair restores more, a replica
 * is unreadable, or a server that is left out has the newest entries.
 */
#include "raftctl/command/recover/recover_servers.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "raftctl/command/recover/recover_compare.h"
#include "raftctl/command/recover/recover_running.h"
#include "raftctl/command/recover/recover_text.h"
#include "raftctl/lib/base/text/jsontext.h"
#include "raftctl/lib/program/input/json_input.h"
#include "raftctl/lib/program/replica_dirs.h"

#define PLAN_FORMAT 2
#define TEXT_MAX 1024

/* A group, as the registry or a replica describes it. */
struct group {
	uint32_t id;
	char name[REGISTRY_NAME_MAX + 1]; /* "": group 1, or unknown */
	uint64_t born;
	bool is_removed;
	/* The registry has another group with this number. */
	bool is_foreign;
	bool is_unlisted; /* the registry was read, and lacks this group */
	/* its last report to this cluster; the index is 0 if there is none */
	struct replica_set set;
	/* the replica on each server, or NULL */
	const char *path[SURVIVORS_MAX];
};

struct planner {
	struct cli *cli;
	struct recovery top; /* group 1; top.s[i] describes server i */
	struct replica_dirs replicas[SURVIVORS_MAX];
	struct group *group; /* without group 1; the registered ones first */
	size_t count, registered;
	bool has_registry;
	uint64_t last_number; /* that the registry has assigned */
	json_t *rows;	      /* the key "groups" of the plan */
	const struct group *current;
	json_t *problems;     /* of the current group */
	json_t *left_out;     /* servers whose replicas its plan omits */
	json_t *sufficient;   /* servers that can recover it alone */
	json_t *record;	      /* that lists the current group again, or NULL */
	unsigned planned;     /* groups with a plan */
	unsigned problematic; /* groups with a problem */
	bool has_failed;      /* no memory, or no random numbers */
};

/* ---- the plan's row for a group ------------------------------------------ */

static const char *
describe_group(const struct group *g, char text[64])
{
	if (g->name[0] != '\0')
		(void)snprintf(text, 64, "group '%s'", g->name);
	else
		(void)snprintf(text, 64, "group %u", (unsigned)g->id);
	return text;
}

static void
begin_row(struct planner *p, const struct group *g)
{
	p->current = g;
	p->problems = json_array();
	p->left_out = json_array();
	p->sufficient = json_array();
}

/* Print a problem of the current group, and add it to the plan. */
__attribute__((format(printf, 2, 3))) static void
add_problem(struct planner *p, const char *fmt, ...)
{
	char text[TEXT_MAX], group[64], line[sizeof(text) + sizeof(group) + 2];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	(void)json_array_append_new(p->problems, jsontext_string(text));
	(void)snprintf(line, sizeof(line), "%s: %s",
	    describe_group(p->current, group), text);
	recover_print_note(p->cli, "warning", "", line);
}

/* Add the current group to the plan.  Take ownership of `plan`, or NULL. */
static void
end_row(struct planner *p, const char *state, json_t *plan)
{
	const struct group *g = p->current;
	json_t *servers = json_array(), *row;
	char text[64];

	for (unsigned i = 0; i < p->top.count; i++)
		if (g->path[i] != NULL && p->top.s[i].id != 0)
			(void)json_array_append_new(
			    servers, json_integer((json_int_t)p->top.s[i].id));
	p->planned += plan != NULL;
	p->problematic += json_array_size(p->problems) > 0;
	row = json_pack("{s:I, s:s, s:I, s:s, s:o, s:o, s:o, s:o, s:o?, s:o?}",
	    "group", (json_int_t)g->id, "name", g->name, "born",
	    (json_int_t)g->born, "state", state, "servers", servers, "left_out",
	    p->left_out, "sufficient", p->sufficient, "problems", p->problems,
	    "plan", plan, "record", p->record);
	p->has_failed |= json_array_append_new(p->rows, row) < 0;
	p->problems = p->left_out = p->sufficient = p->record = NULL;
	p->current = NULL;
	if (p->cli->format == OUTPUT_TEXT && plan == NULL)
		printf("%s: %s\n", describe_group(g, text), state);
}

static struct mp_span
get_span(const json_t *object, const char *key)
{
	const json_t *text = json_object_get(object, key);

	return json_is_string(text)
		   ? mp_span(json_string_value(text), json_string_length(text))
		   : mp_span("", 0);
}

/* ---- one group ----------------------------------------------------------- */

/* Return true if the replica was about to join, and has never had data. */
static bool
is_unbound(const struct survivor *s)
{
	return !s->is_unreadable && s->cluster[strspn(s->cluster, "0")] == '\0';
}

/* Return true if a running replica has not received any data yet. */
static bool
is_waiting(const struct survivor *s)
{
	return !s->is_dir && s->last == 0 && !s->damaged;
}

/*
 * Report each reason why a plan would lose entries that can still be saved.
 * Return true if there is none.
 */
static bool
check_plan(struct planner *p, const struct recovery *r)
{
	bool is_safe = true;

	if (recovery_repairable_index(r) != 0 ||
	    survivor_repair(r->donor) != NULL) {
		recover_print_repairs(p->cli, r);
		add_problem(p, "a repair restores more entries: run the "
			       "commands above, then run 'recover plan' again");
		is_safe = false;
	}
	for (const struct survivor *s = r->s; s < r->s + r->count; s++) {
		if (s->is_unreadable && !s->is_dir)
			add_problem(p,
			    "'%s' may have the newest entries, but its replica "
			    "does not respond: %s",
			    s->where, s->detail);
		else if (s->is_unreadable)
			add_problem(p,
			    "'%s' may have the newest entries, but %s; to give "
			    "them up, move that directory away",
			    s->where, s->detail);
		else if (s->is_given_up && survivor_is_better(s, r->donor))
			add_problem(p,
			    "'%s' has the only copy of the newest entries, but "
			    "%s; to give them up, omit that server",
			    s->where, s->detail);
		else
			continue;
		is_safe = false;
	}
	return is_safe;
}

/* Report the data that the plan gives up, and the replicas that it omits. */
static void
report_losses(struct planner *p, const struct recovery *r)
{
	const struct survivor *d = r->donor;

	assert(d != NULL);
	if (r->committed > d->last)
		add_problem(p,
		    "the plan loses the acknowledged entries %llu to %llu",
		    ULL(d->last) + 1, ULL(r->committed));
	else if (d->damaged)
		add_problem(p,
		    "the log in '%s' is damaged: the plan loses its entries "
		    "after %llu",
		    d->where, ULL(d->last));
	if (d->lost_data)
		add_problem(p,
		    "the donor '%s' may be an old copy, which lacks "
		    "acknowledged entries%s%s",
		    d->where, d->detail[0] != '\0' ? ": " : "", d->detail);
	if (survivor_lacks_records(d))
		add_problem(p,
		    "'%s' lacks old records, which the plan lists, so other "
		    "members stay learners: see raftkit-recover(5)",
		    d->where);
	else if (d->is_incomplete)
		add_problem(p,
		    "'%s' has all records, but lacks old files that a new "
		    "replica needs: wait until 'raftwal check' passes there "
		    "before you recover the other servers",
		    d->where);
	for (const struct survivor *s = r->s; s < r->s + r->count; s++) {
		if (s->is_given_up || is_unbound(s) || is_waiting(s))
			continue;
		if (!s->ok)
			add_problem(p, "the plan leaves out '%s': %s", s->where,
			    s->detail);
		else if (survivor_is_better(s, d))
			add_problem(p,
			    "'%s' has the only copy of some entries, but "
			    "cannot be the donor: the plan moves them to its "
			    "quarantine",
			    s->where);
	}
}

static void
list_left_out(struct planner *p, const struct recovery *r)
{
	for (unsigned i = 0; i < p->top.count; i++)
		for (const struct survivor *s = r->s; s < r->s + r->count; s++)
			if (s->where == p->current->path[i] && !s->ok)
				(void)json_array_append_new(p->left_out,
				    json_integer((json_int_t)p->top.s[i].id));
}

static void
list_sufficient(struct planner *p, const struct recovery *r)
{
	for (unsigned i = 0; i < p->top.count && r->donor != NULL; i++)
		for (const struct survivor *s = r->s; s < r->s + r->count; s++)
			if (s->where == p->current->path[i] &&
			    recovery_needs_only(r, s))
				(void)json_array_append_new(p->sufficient,
				    json_integer((json_int_t)p->top.s[i].id));
}

/* Finish the row of a group that recovery_decide() has examined. */
static void
add_verdict(struct planner *p, const struct recovery *r)
{
	char text[64];
	json_t *plan;

	list_sufficient(p, r);
	if (r->verdict == RECOVERY_NOT_NEEDED) {
		end_row(p, "majority", NULL);
		return;
	}
	if (r->verdict != RECOVERY_POSSIBLE) {
		recover_print_repairs(p->cli, r);
		add_problem(p, "%s", r->refusal);
	}
	if (r->verdict != RECOVERY_POSSIBLE || !check_plan(p, r)) {
		end_row(p, "blocked", NULL);
		return;
	}
	report_losses(p, r);
	list_left_out(p, r);
	plan = recovery_plan(r);
	p->has_failed |= plan == NULL;
	(void)json_object_set_new(plan, "groups", json_array());
	if (p->cli->format == OUTPUT_TEXT) {
		printf("%s: recover\n", describe_group(p->current, text));
		recover_print_donor(r, plan);
	}
	end_row(p, "recover", plan);
}

/* Return true if a listed or a newer group has the same name or number. */
static bool
has_rival(const struct planner *p, const struct group *g)
{
	for (const struct group *o = p->group; o < p->group + p->count; o++)
		if (o != g && !o->is_removed && !o->is_foreign &&
		    (o->id == g->id || strcmp(o->name, g->name) == 0) &&
		    (!o->is_unlisted || o->born >= g->born))
			return true;
	return false;
}

/* Describe a group for the registry.  Return NULL if too little is known. */
static json_t *
make_record(const struct group *g, const struct recovery *r)
{
	const struct survivor *s = r->donor;
	struct registry_group record = {.id = g->id, .born = g->born};
	char text[REGISTRY_VALUE_MAX];
	json_t *m;
	size_t i;

	for (unsigned k = 0; k < r->count && s == NULL; k++)
		if (survivor_knows_members(&r->s[k]))
			s = &r->s[k];
	if (s == NULL || g->name[0] == '\0')
		return NULL;
	memcpy(record.name, g->name, sizeof(record.name));
	record.streams = s->identity.streams;
	json_array_foreach(json_object_get(s->config, "members"), i, m)
	{
		const struct mp_span address = get_span(m, "address");

		/* The group wants as many replicas as its record lists. */
		if (record.count == REGISTRY_MEMBERS_MAX ||
		    (jsontext_u64(m, "voter") & 1) == 0)
			continue;
		record.member[record.count].id = jsontext_u64(m, "id");
		(void)snprintf(record.member[record.count++].address,
		    REGISTRY_ADDRESS_MAX, "%s", (const char *)address.p);
	}
	return record.count > 0
		   ? json_stringn(text, registry_print(&record, text))
		   : NULL;
}

/* Let the recovery of group 1 add a group whose creation the donor lacks. */
static void
list_again(struct planner *p, const struct group *g, const struct recovery *r)
{
	if (g->id > p->last_number && !has_rival(p, g))
		p->record = make_record(g, r);
	add_problem(p, "group 1 may have lost the creation of this group%s",
	    p->record != NULL
		? ": the recovery lists it again"
		: ", and cannot list it again, so backups will omit it: see "
		  "raftkit-recover(5)");
}

/*
 * Examine the replicas of a group.  A replica shares the fate of its server: it
 * cannot vote if the server has lost data, and it is of no use if the server
 * does not remain in the cluster.
 */
static void
plan_replicas(struct planner *p, const struct group *g)
{
	struct recovery r = {.count = 0};

	for (unsigned i = 0; i < p->top.count; i++) {
		struct survivor *s = &r.s[r.count];

		if (g->path[i] == NULL)
			continue;
		*s = (struct survivor){.where = g->path[i],
		    .group = g->id,
		    .lost_data = p->top.s[i].lost_data,
		    .is_given_up = p->top.s[i].is_given_up};
		if (p->top.donor != NULL)
			(void)snprintf(s->address, sizeof(s->address), "%s",
			    recovery_find_address(&p->top, p->top.s[i].id));
		r.count++;
	}
	if (r.count == 0) {
		add_problem(p, "none of these servers has a replica: after the "
			       "recovery, restore the group as in "
			       "raftkit-backup(7), or remove it");
		end_row(p, "lost", NULL);
		return;
	}
	read_survivors(p->cli, r.s, r.count);
	for (struct survivor *s = r.s; s < r.s + r.count; s++) {
		if (g->set.index != 0 && s->ok &&
		    survivor_is_outdated(s, &g->set)) {
			s->lost_data = true;
			(void)snprintf(s->detail, sizeof(s->detail),
			    "group 1 has newer members for its group");
		}
		if (!s->is_given_up)
			continue;
		s->ok = false;
		(void)snprintf(s->detail, sizeof(s->detail),
		    "its server does not remain in the cluster");
	}
	recovery_decide(&r);
	if (g->is_unlisted && p->top.verdict == RECOVERY_POSSIBLE)
		list_again(p, g, &r);
	for (const struct survivor *s = r.s; s < r.s + r.count; s++)
		if (r.verdict == RECOVERY_BLOCKED && r.donor == NULL &&
		    !s->is_given_up && survivor_repair(s) == NULL)
			add_problem(p,
			    "'%s' has no usable log; to give the group up, "
			    "move that directory away",
			    s->where);
	add_verdict(p, &r);
	survivor_release_all(r.s, r.count);
}

static void
plan_group(struct planner *p, const struct group *g)
{
	begin_row(p, g);
	if (g->is_removed) {
		end_row(p, "removed", NULL);
	} else if (g->is_foreign) {
		for (unsigned i = 0; i < p->top.count; i++)
			if (g->path[i] != NULL)
				add_problem(p,
				    "'%s' is not from the cluster's group "
				    "%u, which has another name or creation "
				    "time: move that directory away",
				    g->path[i], (unsigned)g->id);
		end_row(p, "foreign", NULL);
	} else {
		plan_replicas(p, g);
	}
}

/* ---- the list of groups -------------------------------------------------- */

static struct group *
add_group(struct planner *p, uint32_t id, const char *name, uint64_t born)
{
	struct group *g = reallocarray(p->group, p->count + 1, sizeof(*g));

	p->has_failed |= g == NULL;
	if (g == NULL)
		return NULL;
	p->group = g;
	g += p->count++;
	*g = (struct group){.id = id, .born = born};
	(void)snprintf(g->name, sizeof(g->name), "%s", name);
	return g;
}

/* Store the record of a group's replicas, which follows that of the group. */
static void
add_replica_set(struct planner *p, struct mp_span value)
{
	struct group *g = &p->group[p->count - 1];
	struct replica_set set;

	if (replica_set_read(value, &set) == 0 && set.born == g->born &&
	    memcmp(set.cluster, p->top.donor->identity.cluster,
		sizeof(set.cluster)) == 0)
		g->set = set;
}

static void
add_record_cb(struct mp_span key, struct mp_span value, void *ctx)
{
	struct planner *p = ctx;
	struct registry_group record;
	struct group *g;
	char number[24] = "";

	if (mp_span_eq(key, REGISTRY_LAST) && value.len < sizeof(number)) {
		memcpy(number, value.p, value.len);
		p->last_number = strtoull(number, NULL, 10);
	}
	if (p->count > 0 && replica_set_group(key) == p->group[p->count - 1].id)
		add_replica_set(p, value);
	if (registry_read(key, value, &record) < 0)
		return;
	g = add_group(p, record.id, record.name, record.born);
	if (g != NULL)
		g->is_removed = record.removed;
}

static bool
read_stored_registry(struct planner *p)
{
	json_t *records = survivor_read_keys(p->top.donor, REGISTRY_LAST);

	if (records == NULL)
		return false;
	for (size_t i = 0; i < json_array_size(records); i++) {
		json_t *j = json_array_get(records, i);
		struct mp_span value;
		struct mp_buf b;
		struct mp_cur c;

		mp_buf_init(&b);
		if (json_input_put_bytes(&b, j, "value") == 0 && !b.failed) {
			c = mp_cur(b.data, b.len);
			if (mp_read_bytes(&c, &value) == 0)
				add_record_cb(get_span(j, "key"), value, p);
		}
		mp_buf_release(&b);
	}
	json_decref(records);
	return true;
}

/* Add the groups in the registry of the donor.  Return false after an error. */
static bool
add_registered_groups(struct planner *p)
{
	const struct survivor *d = p->top.donor;

	p->has_registry = d->is_dir ? read_stored_registry(p)
				    : running_read_registry(
					  p->cli, d->where, add_record_cb, p);
	p->registered = p->count;
	return p->has_registry;
}

/* Add a replica to its group, which can be newer than the donor's registry. */
static void
add_replica(struct planner *p, unsigned server, const struct replica_dir *d)
{
	bool is_foreign = false;
	struct group *g;

	for (size_t i = 0; i < p->count; i++) {
		g = &p->group[i];
		if (replica_dir_is_of(d, g->id, g->name, g->born)) {
			g->path[server] = d->path;
			return;
		}
		is_foreign |= i < p->registered && g->id == d->group;
	}
	g = add_group(p, d->group, d->note.name, d->note.born);
	if (g == NULL)
		return;
	g->is_foreign = is_foreign;
	g->is_unlisted = p->has_registry;
	g->path[server] = d->path;
}

static int
compare_groups(const void *a, const void *b)
{
	const struct group *x = a, *y = b;

	if (x->id != y->id)
		return x->id < y->id ? -1 : 1;
	return x->born < y->born ? -1 : x->born > y->born;
}

static bool
has_replica(const struct group *g)
{
	for (unsigned i = 0; i < SURVIVORS_MAX; i++)
		if (g->path[i] != NULL)
			return true;
	return false;
}

/* A running server can have replicas that its own registry does not list. */
static void
ask_for_registered(struct planner *p, unsigned server)
{
	const struct registry_note unknown = {0};

	for (size_t i = 0; i < p->registered; i++)
		if (!p->group[i].is_removed)
			p->has_failed |=
			    !running_add_replica(p->cli, p->top.s[server].where,
				p->group[i].id, &unknown, &p->replicas[server]);
}

static void
plan_other_groups(struct planner *p)
{
	for (unsigned i = 0; i < p->top.count; i++) {
		if (!p->top.s[i].is_dir)
			ask_for_registered(p, i);
		for (size_t k = 0; k < p->replicas[i].count; k++)
			add_replica(p, i, &p->replicas[i].dir[k]);
	}
	if (p->count > 0)
		qsort(p->group, p->count, sizeof(*p->group), compare_groups);
	for (size_t i = 0; i < p->count; i++)
		if (!p->group[i].is_removed || has_replica(&p->group[i]))
			plan_group(p, &p->group[i]);
}

/* ---- group 1 ------------------------------------------------------------- */

/*
 * Return true if a server is a member of group 1 after the recovery.  If group
 * 1 has a majority, its leader refills a member whose log is empty.
 */
static bool
remains(const struct recovery *top, const struct survivor *s)
{
	if (top->donor == NULL || top->verdict == RECOVERY_BLOCKED)
		return !s->is_unreadable;
	if (top->verdict == RECOVERY_POSSIBLE)
		return s->ok;
	return recovery_had_member(top, s->id) &&
	       strcmp(s->cluster, top->donor->cluster) == 0;
}

/* Without a log, the group is unknown.  A recovery leaves an empty log. */
static bool
may_not_start(const struct survivor *s)
{
	return s->group == 0 || s->damaged || s->no_snapshot;
}

static void
plan_first_group(struct planner *p)
{
	struct recovery *r = &p->top;
	struct group first = {.id = 1};

	begin_row(p, &first);
	for (unsigned i = 0; i < r->count; i++) {
		struct survivor *s = &r->s[i];

		first.path[i] = s->where;
		s->is_given_up = !remains(r, s);
		if (s->is_given_up)
			add_problem(p,
			    "the plan leaves out '%s' with all its groups: %s",
			    s->where,
			    s->detail[0] != '\0' ? s->detail
						 : "it is not a member");
		else if (r->verdict == RECOVERY_NOT_NEEDED &&
			 p->replicas[i].count > 0 && may_not_start(s))
			add_problem(p,
			    "the plan counts on the other groups in '%s', but "
			    "its group 1 is damaged: if that server does not "
			    "start, repair it, or plan again without it",
			    s->where);
	}
	if (r->donor != NULL && !add_registered_groups(p))
		add_problem(p,
		    "%s cannot read the list of groups in '%s', so a "
		    "group may be lost: after the recovery, check with "
		    "'raftctl group ls'",
		    r->donor->is_dir ? "raftsnap" : "raftctl", r->donor->where);
	add_verdict(p, r);
}

/* Return the ID of the old cluster, or NULL if no directory has one. */
static const char *
find_cluster(const struct recovery *top)
{
	if (top->donor != NULL)
		return top->donor->cluster;
	for (unsigned i = 0; i < top->count; i++)
		if (!top->s[i].is_unreadable && !is_unbound(&top->s[i]))
			return top->s[i].cluster;
	return NULL;
}

/* A recovery empties the log of `a`, unless that server is the donor. */
static bool
was_recovered_before(const struct survivor *a, const struct survivor *b)
{
	return b->ok && a->epoch == b->epoch + 1 &&
	       strcmp(a->cluster, b->cluster) != 0;
}

/* Return -1 if the directories belong together, else the exit status. */
static int
check_clusters(struct planner *p)
{
	const struct recovery *r = &p->top;

	for (const struct survivor *a = r->s; a < r->s + r->count; a++)
		for (const struct survivor *b = r->s; b < r->s + r->count; b++)
			if (was_recovered_before(a, b))
				return cli_fail(p->cli, WIRE_DATA,
				    "'%.60s' was recovered, but '%.60s' was "
				    "not: omit it, or carry out the plan in "
				    "quarantine/recover-%llu of the former",
				    a->where, b->where, ULL(a->epoch));
	if (r->verdict == RECOVERY_MIXED)
		return cli_fail(p->cli, WIRE_DATA, "%s", r->refusal);
	if (find_cluster(r) == NULL)
		return cli_fail(p->cli, WIRE_CONDITION, "%s", r->refusal);
	return -1;
}

/* A path can have a colon, too, but only after a slash. */
static bool
is_address(const char *operand)
{
	return operand[strcspn(operand, ":/")] == ':';
}

/*
 * List the replicas, and examine group 1.  Return a negative number if the
 * command should continue, else the exit status.
 */
static int
read_servers(struct planner *p, char **dirs, unsigned count)
{
	struct recovery *r = &p->top;

	for (unsigned i = 0; i < count; i++) {
		struct stat st;

		if (stat(dirs[i], &st) == 0)
			errno =
			    -replica_dirs_read(dirs[i], &p->replicas[i], NULL);
		else if (is_address(dirs[i]))
			errno = 0;
		else
			return cli_fail_file(
			    p->cli, CLI_EXIT_INPUT, "open", dirs[i]);
		if (errno != 0)
			return cli_fail_file(p->cli, CLI_EXIT_INPUT,
			    "list the groups in", dirs[i]);
		r->s[r->count++].where = dirs[i];
	}
	p->cli->group = "1";
	read_survivors(p->cli, r->s, r->count);
	for (unsigned i = 0; i < count; i++) {
		const struct survivor *s = &r->s[i];

		if (s->is_dir)
			continue;
		if (s->is_unreadable)
			return cli_fail(p->cli, WIRE_UNREACHABLE,
			    "'%.80s' is no directory, and no server responds "
			    "there: %.120s",
			    s->where, s->detail);
		if (!running_list_replicas(p->cli, s->where, &p->replicas[i]) &&
		    s->ok && !s->lost_data)
			return cli_fail(p->cli, WIRE_UNREACHABLE,
			    "cannot list the groups of the server at '%.100s'",
			    s->where);
	}
	for (unsigned i = 0; i < count; i++)
		if (r->s[i].group > 1)
			return cli_usage(p->cli,
			    "--all takes the data directories of servers, but "
			    "'%.100s' is the directory of group %llu",
			    dirs[i], ULL(r->s[i].group));
	recovery_decide(r);
	return check_clusters(p);
}

/* ---- the whole plan ------------------------------------------------------ */

static json_t *
plan_servers(const struct recovery *top)
{
	json_t *list = json_array();

	for (const struct survivor *s = top->s; s < top->s + top->count; s++)
		(void)json_array_append_new(
		    list, json_pack("{s:o, s:I, s:b}", "where",
			      jsontext_string(s->where), "id",
			      (json_int_t)s->id, "ok", !s->is_given_up));
	return list;
}

/* Print the command that carries out the plan, with the value of --confirm. */
static void
print_next(const struct planner *p)
{
	if (p->planned == 0) {
		if (p->problematic == 0)
			cli_warn(p->cli, "each group has a majority: start the "
					 "servers; no recovery is needed");
		return;
	}
	cli_warn(p->cli,
	    "the plan recovers %u of %zu groups; save it as JSON, and run on "
	    "each remaining server: raftwal recover --all --plan FILE --write "
	    "--confirm %s DIR",
	    p->planned, json_array_size(p->rows), find_cluster(&p->top));
}

static int
print_plan(struct planner *p)
{
	json_t *plan =
	    json_pack("{s:i, s:s, s:b, s:o, s:O}", "format", PLAN_FORMAT,
		"cluster", find_cluster(&p->top), "ok", p->problematic == 0,
		"servers", plan_servers(&p->top), "groups", p->rows);

	if (plan == NULL || p->has_failed) {
		json_decref(plan);
		return cli_fail(p->cli, WIRE_BUG,
		    "the system provides no memory or no random numbers");
	}
	if (p->cli->format == OUTPUT_TEXT)
		json_decref(plan);
	else
		cli_print_record(p->cli, plan, NULL);
	print_next(p);
	if (p->problematic == 0)
		return 0;
	return cli_fail(p->cli, WIRE_CONDITION,
	    "problems in %u of %zu groups: read the messages above before you "
	    "carry out the plan",
	    p->problematic, json_array_size(p->rows));
}

int
recover_plan_servers(struct cli *cli, char **dirs, unsigned count)
{
	struct planner p = {.cli = cli, .rows = json_array()};
	int status = read_servers(&p, dirs, count);

	if (status < 0) {
		plan_first_group(&p);
		plan_other_groups(&p);
		status = print_plan(&p);
	}
	for (unsigned i = 0; i < count; i++)
		replica_dirs_release(&p.replicas[i]);
	survivor_release_all(p.top.s, p.top.count);
	json_decref(p.rows);
	free(p.group);
	return status;
}

/*
 * recover_group.c - decide whether one group needs a recovery, and plan it.
 *
 * These rules complete the choice of the donor in raftkit-recover(5):
 *
 * - A log that has lost the list of members is not used.  Neither are the
 *   entries of an old copy that contradict committed entries of another
 *   survivor.
 * - A server with a truncated log needs its snapshot.  A valid one can be in
 *   quarantine/ or on another survivor.
 * - A snapshot that is newer than the usable log replaces the log at the next
 *   start.  If this affects the choice, there is no plan until the log is
 *   repaired, or the server has been started and stopped.
 * - If the best server of a stream group lacks old entries, a survivor with a
 *   shorter log but no gap becomes the donor, if it has some of the missing
 *   entries or if the best server has lost all later ones.  A voter that needs
 *   a lost entry to catch up does not count towards a majority.
 */
#include "raftctl/command/recover/recover_group.h"

#include <dirent.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/random.h>
#include <sys/stat.h>

#include "raftctl/command/recover/recover_compare.h"
#include "raftctl/lib/base/compare.h"
#include "raftctl/lib/base/text/hex.h"
#include "raftctl/lib/base/text/jsontext.h"

/* Record why the group gets no plan, and return false. */
__attribute__((format(printf, 3, 4))) static bool
refuse(struct recovery *r, enum recovery_verdict verdict, const char *fmt, ...)
{
	va_list ap;

	r->verdict = verdict;
	va_start(ap, fmt);
	(void)vsnprintf(r->refusal, sizeof(r->refusal), fmt, ap);
	va_end(ap);
	return false;
}

/* ---- donor ------------------------------------------------------------ */

static const struct survivor *
find_survivor(const struct recovery *r, uint64_t id)
{
	for (unsigned i = 0; i < r->count; i++)
		if (r->s[i].ok && r->s[i].id == id)
			return &r->s[i];
	return NULL;
}

/* Find a member by its ID, or return NULL. */
static json_t *
find_config_member(json_t *config, uint64_t id)
{
	json_t *m;
	size_t i;

	json_array_foreach(json_object_get(config, "members"), i, m)
	{
		if (jsontext_u64(m, "id") == id)
			return m;
	}
	return NULL;
}

/*
 * If server `s` is missing from the last configuration in its own log, add it
 * back as a non-voter.  The new cluster can then start from that log.  This
 * matters if a leader has removed itself, because it may have entries that no
 * other server has, or if damage has cut off the entry that added `s`.  Take
 * the address of `s` from another survivor's log or from `s` itself.  Return
 * false if the address is unknown.
 */
static bool
restore_membership(const struct recovery *r, struct survivor *s)
{
	json_t *members, *removed, *m = NULL, *row;
	size_t at = 0, i;

	if (find_config_member(s->config, s->id) != NULL)
		return true;
	for (unsigned k = 0; k < r->count && m == NULL; k++)
		if (r->s[k].ok)
			m = find_config_member(r->s[k].config, s->id);
	if (m != NULL)
		m = json_copy(m);
	else if (s->address[0] != '\0')
		m = json_pack("{s:I, s:s}", "id", (json_int_t)s->id, "address",
		    s->address);
	if (m == NULL)
		return false;
	(void)json_object_set_new(m, "voter", json_integer(0));
	members = json_object_get(s->config, "members");
	json_array_foreach(members, i, row) at +=
	    jsontext_u64(row, "id") < s->id;
	(void)json_array_insert_new(members, at, m);
	removed = json_object_get(s->config, "removed");
	for (i = json_array_size(removed); i > 0; i--)
		if ((uint64_t)json_integer_value(
			json_array_get(removed, i - 1)) == s->id)
			(void)json_array_remove(removed, i - 1);
	(void)snprintf(s->detail, sizeof(s->detail),
	    "according to its log, server %llu is not a member; the plan adds "
	    "it",
	    ULL(s->id));
	return true;
}

/*
 * Find the surviving server with the most up-to-date log.  Servers that
 * restarted with empty directories may have formed a new cluster.  Ignore the
 * log of that cluster, even if it is longer.  However, a server that restarted
 * with an old copy of its directory is a candidate, because the copy may
 * contain the best remaining log.
 */
static struct survivor *
find_best(struct recovery *r)
{
	/* [0]: the best server that kept its data; [1]: the best server that
	 * restarted with an empty or old directory */
	struct survivor *best[2] = {NULL, NULL};

	for (unsigned i = 0; i < r->count; i++) {
		struct survivor *s = &r->s[i], **b = &best[s->lost_data];

		if (survivor_can_lead(s) &&
		    (*b == NULL || survivor_is_better(s, *b)))
			*b = s;
	}
	if (best[0] == NULL || best[1] == NULL ||
	    !survivor_is_better(best[1], best[0]))
		return best[0] != NULL ? best[0] : best[1];
	if (survivor_continues(best[1], best[0]))
		return best[1];
	(void)snprintf(best[1]->detail, sizeof(best[1]->detail),
	    "server %llu restarted with an empty or old directory, and its log "
	    "is not a continuation of the log of server %llu",
	    ULL(best[1]->id), ULL(best[0]->id));
	return best[0];
}

static void
choose_donor(struct recovery *r)
{
	struct survivor *best;

	while ((best = find_best(r)) != NULL && !restore_membership(r, best)) {
		best->ok = false;
		(void)snprintf(best->detail, sizeof(best->detail),
		    "according to its log, server %llu was removed from the "
		    "cluster, and its address is unknown",
		    ULL(best->id));
	}
	r->donor = best;
}

/*
 * Check that all survivors belong to the same cluster, and that no server
 * occurs twice.
 */
static bool
check_identities(struct recovery *r)
{
	for (unsigned i = 0; i < r->count; i++)
		for (unsigned k = 0; k < i; k++) {
			const struct survivor *a = &r->s[k], *b = &r->s[i];

			if (!a->ok || !b->ok)
				continue;
			if (strcmp(a->cluster, b->cluster) != 0)
				return refuse(r, RECOVERY_MIXED,
				    "'%.70s' belongs to cluster %s, but "
				    "'%.70s' to %s: omit the wrong one",
				    a->where, a->cluster, b->where, b->cluster);
			if (a->id == b->id)
				return refuse(r, RECOVERY_MIXED,
				    "'%.100s' and '%.100s' both belong to "
				    "server %llu",
				    a->where, b->where, ULL(a->id));
		}
	return true;
}

/* Omit the survivors that are not members according to the donor's log. */
static void
omit_removed(struct recovery *r)
{
	for (struct survivor *s = r->s; s < r->s + r->count; s++) {
		if (!s->ok ||
		    find_config_member(r->donor->config, s->id) != NULL)
			continue;
		s->ok = false;
		(void)snprintf(s->detail, sizeof(s->detail),
		    "according to the log of server %llu, server %llu was "
		    "removed from the cluster",
		    ULL(r->donor->id), ULL(s->id));
	}
}

/* Choose the donor: the server whose log the new cluster starts from. */
static bool
evaluate_survivors(struct recovery *r)
{
	if (!check_identities(r))
		return false;
	choose_donor(r);
	if (r->donor == NULL) {
		return refuse(r, RECOVERY_BLOCKED,
		    "no survivor has a usable log: '%.60s': %.150s",
		    r->s[0].where,
		    r->s[0].detail[0] != '\0' ? r->s[0].detail
					      : "the list of members is lost");
	}
	for (unsigned i = 0; i < r->count; i++) {
		struct survivor *s = &r->s[i];

		if (!s->ok)
			continue;
		/* Ignore the committed entries of a server that restarted with
		 * an empty directory, because they may belong to a new
		 * cluster. */
		if ((!s->lost_data || s == r->donor) &&
		    s->committed > r->committed)
			r->committed = s->committed;
	}
	omit_removed(r);
	return true;
}

/* ---- quorum ----------------------------------------------------------- */

static void
count_voter(struct quorum *q, const struct survivor *s)
{
	bool votes =
	    s != NULL && !s->lost_data && !s->damaged && !s->no_snapshot;

	q->voters++;
	q->left += votes;
	q->repairable +=
	    votes || (s != NULL && !s->lost_data && s->repair != NULL);
}

static bool
is_majority(unsigned n, const struct quorum *q)
{
	return q->voters == 0 || n * 2 > q->voters;
}

/* Refuse to make a recovery plan if the old cluster can regain its quorum. */
static bool
check_quorum_lost(struct recovery *r)
{
	json_t *m;
	size_t i;

	json_array_foreach(json_object_get(r->donor->config, "members"), i, m)
	{
		uint64_t votes = jsontext_u64(m, "voter");
		const struct survivor *s =
		    find_survivor(r, jsontext_u64(m, "id"));

		if (s != NULL && s != r->donor &&
		    !survivor_can_catch_up(s, r->donor, r->s, r->count))
			s = NULL;
		if ((votes & 1) != 0)
			count_voter(&r->now, s);
		if ((votes & 2) != 0)
			count_voter(&r->old, s);
	}
	for (unsigned k = 0; k < r->count; k++)
		if (r->s[k].has_leader)
			return refuse(r, RECOVERY_NOT_NEEDED,
			    "the server at '%.100s' reports a leader, so the "
			    "cluster still has a quorum: no recovery is needed",
			    r->s[k].where);
	if (is_majority(r->now.left, &r->now) &&
	    is_majority(r->old.left, &r->old))
		return refuse(r, RECOVERY_NOT_NEEDED,
		    "%u of %u voters have survived, which is a majority: start "
		    "them; no recovery is needed",
		    r->now.left, r->now.voters);
	if (!is_majority(r->now.repairable, &r->now) ||
	    !is_majority(r->old.repairable, &r->old))
		return true;
	return refuse(r, RECOVERY_BLOCKED,
	    "nothing is lost: run the commands above, then start the servers; "
	    "%u of %u voters will then be available, which is a majority",
	    r->now.repairable, r->now.voters);
}

/*
 * Check that server r->donor can start.  It will be the only voter of the new
 * cluster, so it needs its snapshot.
 */
static bool
check_donor(struct recovery *r)
{
	if (!r->donor->no_snapshot)
		return true;
	return refuse(r, RECOVERY_BLOCKED,
	    "server %llu has the most entries, but cannot start without its "
	    "snapshot: run the command above, then run 'recover plan' again",
	    ULL(r->donor->id));
}

/*
 * Refuse to make a plan from a log that a snapshot replaces at the next start.
 * The donor would discard the new members with that log, and never lead.
 * Another survivor may have more data than its log shows.
 */
static bool
check_replaced_logs(struct recovery *r)
{
	for (const struct survivor *s = r->s; s < r->s + r->count; s++) {
		if (!s->ok || s->replacing_index == 0 ||
		    (s != r->donor &&
			(s->lost_data || s->replacing_index <= r->donor->last)))
			continue;
		return refuse(r, RECOVERY_BLOCKED,
		    "server %llu has a snapshot that is newer than its log: "
		    "%s, then run 'recover plan' again",
		    ULL(s->id),
		    survivor_repair(s) != NULL
			? "run the commands above"
			: "start this server alone, and stop it when it "
			  "responds (omit it if it cannot start)");
	}
	return true;
}

/* ---- records of a stream group ---------------------------------------- */

/* Refuse to make a plan while a command can restore the donor's old entries. */
static bool
check_refill(struct recovery *r)
{
	if (r->donor->has_unknown_gap)
		return refuse(r, RECOVERY_BLOCKED,
		    "server %llu lacks old records: stop it, and run 'recover "
		    "plan' with the directories",
		    ULL(r->donor->id));
	if (!r->donor->is_incomplete || survivor_repair(r->donor) == NULL)
		return true;
	return refuse(r, RECOVERY_BLOCKED,
	    "server %llu lacks old data that a repair can restore: run the "
	    "commands above, then run 'recover plan' again",
	    ULL(r->donor->id));
}

/* Leave the directory of `s` out of the recovery, which would empty it. */
static void
keep_directory(struct survivor *s, const struct survivor *donor)
{
	s->ok = false;
	(void)snprintf(s->detail, sizeof(s->detail),
	    "it has entries that server %llu lacks: keep this directory, and "
	    "do not start its server",
	    ULL(donor->id));
}

/* Return true if `longest` lacks all of its entries after the log of `s`. */
static bool
adds_only_gap(const struct survivor *longest, const struct survivor *s)
{
	return survivor_lacks_records(longest) && s->missing != NULL &&
	       s->last >= longest->base && s->last < longest->last &&
	       !survivor_has_any(longest, s->last + 1, longest->last);
}

/*
 * If the donor lacks records, prefer a survivor that has them all, even though
 * its log is shorter.  A donor with a gap cannot fill the other members.
 */
static void
prefer_all_records(struct recovery *r)
{
	struct survivor *longest = r->donor, *best = NULL;

	for (struct survivor *s = r->s; s < r->s + r->count; s++)
		if (survivor_can_lead(s) && !s->no_snapshot && !s->lost_data &&
		    find_config_member(s->config, s->id) != NULL &&
		    !survivor_lacks_records(s) &&
		    (survivor_supplies(s, longest) ||
			adds_only_gap(longest, s)) &&
		    (best == NULL || survivor_is_better(s, best)))
			best = s;
	if (best != NULL) {
		r->donor = best;
		omit_removed(r);
	}
	for (struct survivor *s = r->s; s < r->s + r->count; s++)
		if (s->ok && s != r->donor &&
		    (survivor_supplies(s, r->donor) ||
			(best != NULL && !s->lost_data &&
			    survivor_is_better(s, best))))
			keep_directory(s, r->donor);
}

/* ---- plan ------------------------------------------------------------- */

static json_t *
plan_members(const struct recovery *r)
{
	json_t *list = json_array(), *m, *row, *v;
	static const char *const optional[] = {"name", "zone", "priority"};
	size_t i;

	json_array_foreach(json_object_get(r->donor->config, "members"), i, m)
	{
		if (find_survivor(r, jsontext_u64(m, "id")) == NULL)
			continue;
		row = json_pack("{s:O, s:O}", "id", json_object_get(m, "id"),
		    "address", json_object_get(m, "address"));
		for (size_t k = 0; k < 3; k++) {
			v = json_object_get(m, optional[k]);
			if (json_string_length(v) > 0 ||
			    json_integer_value(v) > 0)
				(void)json_object_set(row, optional[k], v);
		}
		(void)json_array_append_new(list, row);
	}
	return list;
}

static json_t *
plan_destroy(const struct recovery *r)
{
	json_t *list = json_array(), *m;
	size_t i;

	json_array_foreach(json_object_get(r->donor->config, "members"), i, m)
	{
		if (find_survivor(r, jsontext_u64(m, "id")) == NULL)
			(void)json_array_append_new(
			    list, json_pack("{s:O, s:O}", "id",
				      json_object_get(m, "id"), "address",
				      json_object_get(m, "address")));
	}
	return list;
}

/*
 * List the server IDs that the new cluster treats as removed: the lost servers,
 * and the servers that the old cluster had already removed.
 */
static json_t *
plan_removed(const struct recovery *r)
{
	json_t *list = json_array(), *m;
	uint64_t id[128];
	size_t n = 0, i;

	json_array_foreach(json_object_get(r->donor->config, "removed"), i, m)
	{
		if (n < 64)
			id[n++] = (uint64_t)json_integer_value(m);
	}
	json_array_foreach(json_object_get(r->donor->config, "members"), i, m)
	{
		if (find_survivor(r, jsontext_u64(m, "id")) == NULL && n < 128)
			id[n++] = jsontext_u64(m, "id");
	}
	qsort(id, n, sizeof(id[0]), compare_u64);
	for (i = n > 64 ? n - 64 : 0; i < n; i++)
		(void)json_array_append_new(
		    list, json_integer((json_int_t)id[i]));
	return list;
}

static json_t *
plan_survivors(const struct recovery *r)
{
	json_t *list = json_array();

	for (unsigned i = 0; i < r->count; i++) {
		const struct survivor *s = &r->s[i];

		(void)json_array_append_new(list,
		    json_pack("{s:o, s:I, s:o, s:I, s:I, s:I, s:I, s:I, s:b, "
			      "s:b, s:b, s:b, s:o, s:o, s:O?}",
			"where", jsontext_string(s->where), "id",
			(json_int_t)s->id, "uuid",
			s->uuid[0] != '\0' ? json_string(s->uuid) : json_null(),
			"term", (json_int_t)s->term, "last",
			(json_int_t)s->last, "last_term",
			(json_int_t)s->last_term, "last_known",
			(json_int_t)s->last_known, "commit",
			(json_int_t)s->commit, "damaged", s->damaged,
			"quarantined", s->lost_data, "unreadable",
			s->is_unreadable, "ok", s->ok, "repair",
			survivor_repair(s) != NULL
			    ? jsontext_string(survivor_repair(s))
			    : json_null(),
			"detail", jsontext_string(s->detail), "missing",
			s->missing));
	}
	return list;
}

/* Return the index range [from, to] as JSON, or null if the range is empty. */
static json_t *
plan_range(uint64_t from, uint64_t to)
{
	return from > to ? json_null()
			 : json_pack("{s:I, s:I}", "from", (json_int_t)from,
			       "to", (json_int_t)to);
}

/*
 * List the directories of the other Raft groups on server r->donor.  Each group
 * has a separate log, and may also have lost its majority.
 */
static json_t *
plan_groups(const struct recovery *r)
{
	char path[PATH_MAX];
	json_t *list = json_array();
	struct dirent *e;
	DIR *d;

	(void)snprintf(path, sizeof(path), "%.3000s/groups", r->donor->where);
	d = r->donor->is_dir ? opendir(path) : NULL;
	while (d != NULL && (e = readdir(d)) != NULL) {
		struct stat st;

		(void)snprintf(path, sizeof(path), "%.3000s/groups/%.255s/wal",
		    r->donor->where, e->d_name);
		if (e->d_name[0] == '.' || stat(path, &st) < 0)
			continue;
		path[strlen(path) - strlen("/wal")] = '\0';
		(void)json_array_append_new(list, jsontext_string(path));
	}
	if (d != NULL)
		(void)closedir(d);
	return list;
}

json_t *
recovery_plan(const struct recovery *r)
{
	const struct survivor *d = r->donor;
	uint64_t epoch = 0, term = 0;
	uint8_t random[16];
	char renewed[33];

	if (getrandom(random, sizeof(random), 0) != sizeof(random))
		return NULL;
	(void)hex_encode(random, sizeof(random), renewed);
	for (unsigned i = 0; i < r->count; i++) {
		epoch = r->s[i].epoch > epoch ? r->s[i].epoch : epoch;
		/* A damaged log can have lost its record of the term. */
		term = MAX(term, MAX(r->s[i].term, r->s[i].last_term));
	}
	return json_pack("{s:i, s:s, s:s, s:I, s:I, s:I, "
			 "s:{s:I, s:o, s:I, s:I}, s:o, s:o, s:o, s:o, s:o, "
			 "s:o, s:o, s:O?}",
	    "format", 1, "cluster", d->cluster, "new_cluster", renewed, "epoch",
	    (json_int_t)epoch + 1, "group", (json_int_t)d->group, "term",
	    (json_int_t)term + 1, "donor", "id", (json_int_t)d->id, "uuid",
	    d->uuid[0] != '\0' ? json_string(d->uuid) : json_null(), "last",
	    (json_int_t)d->last, "last_term", (json_int_t)d->last_term,
	    "members", plan_members(r), "removed", plan_removed(r), "survivors",
	    plan_survivors(r), "unproven",
	    plan_range(r->committed + 1, d->last), "lost",
	    plan_range(d->last + 1, r->committed), "destroy", plan_destroy(r),
	    "groups", plan_groups(r), "missing", d->missing);
}

/* ---- the verdict ------------------------------------------------------ */

void
recovery_decide(struct recovery *r)
{
	r->verdict = RECOVERY_POSSIBLE;
	if (!evaluate_survivors(r) || !check_quorum_lost(r) ||
	    !check_donor(r) || !check_refill(r))
		return;
	prefer_all_records(r);
	(void)check_replaced_logs(r);
}

const char *
recovery_find_address(const struct recovery *r, uint64_t id)
{
	const char *address = json_string_value(json_object_get(
	    find_config_member(r->donor->config, id), "address"));

	return address != NULL ? address : "";
}

bool
recovery_had_member(const struct recovery *r, uint64_t id)
{
	return find_config_member(r->donor->config, id) != NULL;
}

bool
recovery_needs_only(const struct recovery *r, const struct survivor *s)
{
	const json_t *self = find_config_member(r->donor->config, s->id);
	struct quorum own = {0};

	for (const struct survivor *o = r->s; o < r->s + r->count; o++)
		if (o->is_unreadable || survivor_is_better(o, s))
			return false;
	if ((jsontext_u64(self, "voter") & 1) != 0)
		count_voter(&own, s);
	return s->ok && (s == r->donor || !s->lost_data) &&
	       r->now.left <= r->now.voters / 2 + own.left;
}

uint64_t
recovery_repairable_index(const struct recovery *r)
{
	uint64_t to = 0;

	for (unsigned i = 0; i < r->count; i++)
		if (r->s[i].ok && r->s[i].repair != NULL &&
		    r->s[i].last_known > to)
			to = r->s[i].last_known;
	return to > r->donor->last ? to : 0;
}

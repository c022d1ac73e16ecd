/*
 * plan_voters.c - compute the majorities of a change that adds new voters.
 */
#include "raftctl/command/members/voters/plan_voters.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/members/voters/change_members.h"
#include "raftctl/lib/base/compare.h"
#include "raftctl/lib/base/text/jsontext.h"

static int
check_duplicates(struct cli *cli, const struct member *voters, unsigned count)
{
	for (unsigned i = 0; i < count; i++)
		for (unsigned k = 0; k < i; k++)
			if (voters[k].id == voters[i].id ||
			    strcmp(voters[k].address, voters[i].address) == 0)
				return cli_fail(cli, WIRE_CONDITION,
				    "servers %llu and %llu have the same ID or "
				    "address",
				    (unsigned long long)voters[k].id,
				    (unsigned long long)voters[i].id);
	return -1;
}

/*
 * Ask the leader whether it would add each new server as a learner.  Set
 * *answer to the last response, which contains the current majority.
 */
static int
check_new_servers(struct cli *cli, const struct members *now,
    const struct member *voters, unsigned count, json_t **answer)
{
	unsigned total = now->count;
	json_t *change;
	int status = 0;

	for (unsigned i = 0; i < count && status == 0; i++) {
		if (find_member(now, voters[i].id) != NULL)
			continue;
		if (++total > MEMBERS_MAX)
			return cli_fail(cli, WIRE_CONDITION,
			    "the cluster would have more than %d members "
			    "during the change",
			    MEMBERS_MAX);
		json_decref(*answer);
		*answer = NULL;
		change = json_pack("{s:s, s:I, s:s, s:b, s:b}", "op", "add",
		    "id", (json_int_t)voters[i].id, "address",
		    voters[i].address, "learner", 1, "dry_run", 1);
		status = change_members(cli, change, answer);
		json_decref(change);
	}
	return status == 0 ? -1 : status;
}

/*
 * Return true if the leader reaches a member.  The leader reports only that it
 * reaches `reach` voters.  These are the voters with the most recent messages.
 */
static bool
is_reachable(const struct members *now, const struct member *m, uint64_t reach)
{
	unsigned rank = 0;

	if (!m->voter)
		return m->in_sync;
	for (const struct member *o = now->member; o < now->member + now->count;
	     o++)
		rank +=
		    o->voter && (o->contact_ms < m->contact_ms ||
				    (o->contact_ms == m->contact_ms && o < m));
	return rank < reach;
}

/* Return the future voters, their quorum and how many of them are reachable. */
static json_t *
future_majority(const struct members *now, const struct member *voters,
    unsigned count, uint64_t reach_now)
{
	json_t *list = json_array();
	uint64_t ids[MEMBERS_MAX];
	int reach = 0;

	assert(count <= MEMBERS_MAX);
	for (unsigned i = 0; i < count; i++) {
		const struct member *m = find_member(now, voters[i].id);

		ids[i] = voters[i].id;
		reach += m == NULL || is_reachable(now, m, reach_now);
	}
	qsort(ids, count, sizeof(ids[0]), compare_u64);
	for (unsigned i = 0; i < count; i++)
		(void)json_array_append_new(
		    list, json_integer((json_int_t)ids[i]));
	return json_pack("{s:o, s:i, s:i}", "voters", list, "quorum",
	    (int)count / 2 + 1, "reach", reach);
}

static int
check_majority(struct cli *cli, const json_t *majority, const char *when)
{
	unsigned long long reach = jsontext_u64(majority, "reach");
	unsigned long long quorum = jsontext_u64(majority, "quorum");
	struct wire_error e;

	if (reach >= quorum)
		return -1;
	(void)wire_fail(&e, WIRE_CONDITION, WIRE_REASON_UNSAFE,
	    "unsafe: too few voters are reachable; quorum %s %llu of %zu (%llu "
	    "reachable)",
	    when, quorum, json_array_size(json_object_get(majority, "voters")),
	    reach);
	return cli_error(cli, &e);
}

int
plan_voters_in_turn(struct cli *cli, const struct members *now,
    const struct member *voters, unsigned count, uint64_t old)
{
	json_t *answer = NULL, *plan, *before,
	       *change = json_pack("{s:s, s:I, s:b}", "op", "remove", "id",
		   (json_int_t)old, "dry_run", 1);
	const int status = change_members(cli, change, &answer);

	json_decref(change);
	if (status != 0)
		return status;
	plan = json_object_get(answer, "plan");
	before = json_object_get(plan, "before");
	(void)json_object_set_new(plan, "after",
	    future_majority(now, voters, count, jsontext_u64(before, "reach")));
	(void)json_object_set_new(answer, "members", json_integer(now->count));
	return change_print(cli, answer, true);
}

int
plan_voters(struct cli *cli, const struct members *now,
    const struct member *voters, unsigned count, unsigned learners)
{
	json_t *answer = NULL, *before, *after = NULL;
	int status = check_duplicates(cli, voters, count);

	if (status < 0)
		status = check_new_servers(cli, now, voters, count, &answer);
	before = json_object_get(json_object_get(answer, "plan"), "before");
	if (status < 0 && before == NULL)
		status = cli_fail(cli, WIRE_PROTOCOL_ERROR,
		    "malformed response to 'member.change'");
	if (status < 0)
		status = check_majority(cli, before, "before");
	if (status < 0) {
		after = future_majority(
		    now, voters, count, jsontext_u64(before, "reach"));
		status = check_majority(cli, after, "after");
	}
	if (status < 0) {
		(void)json_object_set_new(
		    answer, "members", json_integer(count + learners));
		(void)json_object_set_new(answer, "plan",
		    json_pack("{s:O, s:[O, O], s:O}", "before", before,
			"during", before, after, "after", after));
		status = change_print(cli, json_incref(answer), true);
	}
	json_decref(after);
	json_decref(answer);
	return status;
}

/*
 * recover_text.c - describe a recovery plan for people.
 */
#include "raftctl/command/recover/recover_text.h"

#include <stdio.h>
#include <stdlib.h>

#include "raftctl/command/recover/recover_compare.h"
#include "raftctl/lib/base/text/jsontext.h"

static void
print_survivor(const struct recovery *r, const struct survivor *s)
{
	if (!s->ok) {
		printf("unusable %s: %s\n", s->where, s->detail);
		return;
	}
	printf("%s %s: server %llu has entries up to %llu (term %llu)",
	    s == r->donor ? "donor" : "survivor", s->where, ULL(s->id),
	    ULL(s->last), ULL(s->last_term));
	if (s->damaged && s->last_known > s->last)
		printf(
		    "; its log is damaged, and used to have entries up to %llu",
		    ULL(s->last_known));
	else if (s->damaged)
		printf("; its log is damaged");
	if (survivor_lacks_records(s))
		printf("; it lacks old records");
	else if (s->is_incomplete)
		printf("; it lacks old files that a new replica needs");
	if (s->lost_data && s->detail[0] == '\0')
		printf("; it restarted with an empty or old directory");
	printf("%s%s\n", s->detail[0] != '\0' ? "; " : "", s->detail);
}

/* Print "entry 5" or "entries 5 to 7". */
static void
print_range(uint64_t from, uint64_t to)
{
	if (from == to)
		printf("entry %llu", ULL(from));
	else
		printf("entries %llu to %llu", ULL(from), ULL(to));
}

/* Print which entries the new cluster lacks. */
static void
print_losses(const struct recovery *r, json_t *plan)
{
	json_t *lost = json_object_get(plan, "lost"), *u;
	const struct survivor *d = r->donor;
	uint64_t known = r->committed > d->last ? r->committed : d->last;
	struct mp_buf dir;
	size_t i;

	json_array_foreach(d->missing, i, u)
	{
		printf("lost: the records in ");
		print_range(jsontext_u64(u, "from"), jsontext_u64(u, "to"));
		printf(", which the donor lacks\n");
	}
	u = json_object_get(plan, "unproven");
	if (json_is_object(lost)) {
		printf("lost: ");
		print_range(
		    jsontext_u64(lost, "from"), jsontext_u64(lost, "to"));
		printf(", although these writes were reported as "
		       "successful\n");
	}
	if (d->damaged && d->is_dir) {
		mp_buf_init(&dir);
		survivor_quote(&dir, d->where);
		printf("      to print the readable entries after the damage, "
		       "run: "
		       "raftwal dump --from %llu --type entry %.*s\n",
		    ULL(d->last) + 1, (int)dir.len, (const char *)dir.data);
		mp_buf_release(&dir);
	}
	printf("lost: entries after %llu, if the missing servers had any\n",
	    ULL(known));
	if (json_is_object(u)) {
		printf("unproven: ");
		print_range(jsontext_u64(u, "from"), jsontext_u64(u, "to"));
		printf(" may never have been acknowledged; the new cluster "
		       "keeps such writes\n");
	}
}

/*
 * Print the other servers that could be the donor, and the entries that each of
 * them lacks.
 */
static void
print_alternatives(const struct recovery *r)
{
	for (unsigned i = 0; i < r->count; i++) {
		const struct survivor *s = &r->s[i];

		/* Skip a server that restarted with an empty or old directory,
		 * unless its log is better than the log of the donor. */
		if (s == r->donor || !survivor_can_lead(s) ||
		    (s->lost_data && !survivor_is_better(s, r->donor)))
			continue;
		printf("instead: server %llu can be the donor if you leave out "
		       "%s; ",
		    ULL(s->id), r->donor->where);
		if (s->last < r->donor->last) {
			printf("this loses ");
			print_range(s->last + 1, r->donor->last);
			printf(" as well\n");
		} else {
			printf("it has entries up to %llu\n", ULL(s->last));
		}
	}
}

static void
print_command(const char *dir, const char *cluster)
{
	struct mp_buf b;

	mp_buf_init(&b);
	survivor_quote(&b, dir);
	printf("raftwal recover --plan plan.json --write --confirm %s %.*s\n",
	    cluster, (int)b.len, (const char *)b.data);
	mp_buf_release(&b);
}

/*
 * Print the commands that the user must run next.  The user must check the
 * recovered data before emptying the directories of the other servers.
 */
static void
print_next(const struct recovery *r)
{
	const struct survivor *d = r->donor;
	struct mp_buf b;

	mp_buf_init(&b);
	for (unsigned i = 0; i < r->count; i++) {
		mp_put_raw(&b, " ", 1);
		survivor_quote(&b, r->s[i].where);
	}
	printf("next: 1. stop all servers of the old cluster\n"
	       "      2. raftctl -o json recover plan%.*s >plan.json\n"
	       "      3. ",
	    (int)b.len, (const char *)b.data);
	mp_buf_release(&b);
	print_command(d->where, d->cluster);
	printf("      4. start server %llu and check your data\n", ULL(d->id));
	for (unsigned i = 0, step = 5; i < r->count; i++) {
		const struct survivor *s = &r->s[i];

		if (s == d || !s->ok)
			continue;
		printf("      %u. ", step++);
		print_command(s->where, d->cluster);
		printf("         and start server %llu: it copies everything "
		       "from server %llu\n",
		    ULL(s->id), ULL(d->id));
	}
}

void
recover_print_donor(const struct recovery *r, json_t *plan)
{
	print_survivor(r, r->donor);
	for (unsigned k = 0; k < r->count; k++)
		if (&r->s[k] != r->donor)
			print_survivor(r, &r->s[k]);
	printf("quorum: %u of %u voters can still vote, %u are needed\n",
	    r->now.left, r->now.voters, r->now.voters / 2 + 1);
	print_losses(r, plan);
}

void
recover_print_text(const struct recovery *r, json_t *plan)
{
	json_t *m;
	size_t i;

	recover_print_donor(r, plan);
	print_alternatives(r);
	json_array_foreach(json_object_get(plan, "destroy"), i, m)
	    printf("destroy: server %llu at %s must never start again\n",
		ULL(jsontext_u64(m, "id")),
		json_string_value(json_object_get(m, "address")));
	json_array_foreach(json_object_get(plan, "groups"), i, m)
	    printf("group: %s has a log of its own: recover it in the same "
		   "way\n",
		json_string_value(m));
	print_next(r);
}

void
recover_print_note(
    const struct cli *cli, const char *key, const char *label, const char *text)
{
	json_t *line;
	char *dumped;

	(void)fflush(stdout);
	if (cli->format != OUTPUT_JSON) {
		fprintf(stderr, "raftctl: %s%s\n", label, text);
		return;
	}
	line = json_pack("{s:o}", key, jsontext_string(text));
	dumped = json_dumps(line, JSON_COMPACT);
	fprintf(stderr, "%s\n", dumped != NULL ? dumped : text);
	free(dumped);
	json_decref(line);
}

void
recover_print_repairs(const struct cli *cli, const struct recovery *r)
{
	for (const struct survivor *s = r->s; s < r->s + r->count; s++)
		if (s->ok && survivor_repair(s) != NULL)
			recover_print_note(cli, "first",
			    "run this command first: ", survivor_repair(s));
}

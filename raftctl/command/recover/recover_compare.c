/*
 * recover_compare.c - compare the logs of the servers that survived the loss of
 * a majority.
 */
#include "raftctl/command/recover/recover_compare.h"

#include "raftctl/lib/base/jsontext.h"

bool
survivor_is_better(const struct survivor *a, const struct survivor *b)
{
	if (a->last_term != b->last_term)
		return a->last_term > b->last_term;
	if (a->last != b->last)
		return a->last > b->last;
	if (a->is_incomplete != b->is_incomplete)
		return b->is_incomplete;
	return b->damaged && !a->damaged;
}

bool
survivor_can_lead(const struct survivor *s)
{
	return s->ok && survivor_knows_members(s) &&
	       (!s->no_snapshot || s->repair != NULL);
}

bool
survivor_lacks_records(const struct survivor *s)
{
	return json_array_size(s->missing) > 0;
}

bool
survivor_has_any(const struct survivor *s, uint64_t from, uint64_t to)
{
	json_t *gap;
	size_t i;

	if (from <= s->base)
		from = s->base + 1;
	json_array_foreach(s->missing, i, gap)
	{
		if (jsontext_u64(gap, "from") <= from &&
		    from <= jsontext_u64(gap, "to"))
			from = jsontext_u64(gap, "to") + 1;
	}
	return from <= to && from <= s->last;
}

bool
survivor_supplies(const struct survivor *from, const struct survivor *s)
{
	json_t *gap;
	size_t i;

	if (from->missing == NULL)
		return false;
	json_array_foreach(s->missing, i, gap)
	{
		if (survivor_has_any(from, jsontext_u64(gap, "from"),
			jsontext_u64(gap, "to")))
			return true;
	}
	return false;
}

/*
 * recover_compare.c - compare the logs of the servers that survived the loss of
 * a majority.
 */
#include "raftctl/command/recover/recover_compare.h"

#include <sys/param.h>

#include "raftctl/lib/base/text/jsontext.h"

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

/*
 * Skip consecutive entries that `s` has, or that a repair restores.  Return the
 * index after them, which is `index` if there are none.
 */
static uint64_t
skip_entries_of(const struct survivor *s, uint64_t index)
{
	json_t *gap;
	size_t i;

	if (index > s->last && s->repair != NULL)
		return MAX(index, s->last_known + 1);
	if (!survivor_has_any(s, index, index))
		return index;
	json_array_foreach(s->missing, i, gap)
	{
		if (jsontext_u64(gap, "from") > index)
			return jsontext_u64(gap, "from");
	}
	return s->last + 1;
}

/* Return true if the other survivors together have the entries [from..to]. */
static bool
others_have_all(const struct survivor *donor, const struct survivor *all,
    unsigned count, uint64_t from, uint64_t to)
{
	while (from <= to) {
		const uint64_t start = from;

		for (const struct survivor *s = all; s < all + count; s++)
			if (s->ok && s != donor)
				from = skip_entries_of(s, from);
		if (from == start)
			return false;
	}
	return true;
}

bool
survivor_can_catch_up(const struct survivor *s, const struct survivor *donor,
    const struct survivor *all, unsigned count)
{
	const uint64_t needed = MAX(s->last, donor->base) + 1;
	json_t *gap;
	size_t i;

	json_array_foreach(donor->missing, i, gap)
	{
		const uint64_t from = jsontext_u64(gap, "from");

		if (!others_have_all(donor, all, count, MAX(from, needed),
			jsontext_u64(gap, "to")))
			return false;
	}
	return true;
}

/*
 * merge_rows.c - join the rows of a survey that belong to one reader.
 */
#include "raftctl/command/readers/merge_rows.h"

#include <sys/param.h>

#include "raftctl/lib/base/array.h"

struct kept_row {
	struct lag_row row; /* owns its positions */
	uint8_t *names;
};

static bool
add_positions(struct lag_row *to, const struct lag_row *from)
{
	struct lag_position *p = reallocarray(
	    to->position, (size_t)to->count + from->count, sizeof(*p));

	if (p == nullptr)
		return false;
	memcpy(p + to->count, from->position, from->count * sizeof(*p));
	to->position = p;
	to->count += from->count;
	to->idle_ms = MIN(to->idle_ms, from->idle_ms);
	return true;
}

void
kept_rows_add(struct kept_rows *k, const struct lag_row *r)
{
	struct kept_row *all =
	    array_grow(k->row, &k->cap, k->count + 1, sizeof(*all));
	struct kept_row copy = {
	    .row = {.idle_ms = r->idle_ms, .is_named = r->is_named},
	    .names = malloc(r->topic.len + r->reader.len)};

	if (all != nullptr)
		k->row = all;
	if (all == nullptr || copy.names == nullptr ||
	    !add_positions(&copy.row, r)) {
		free(copy.names);
		k->lacks_memory = true;
		return;
	}
	memcpy(copy.names, r->topic.p, r->topic.len);
	memcpy(copy.names + r->topic.len, r->reader.p, r->reader.len);
	copy.row.topic = mp_span(copy.names, r->topic.len);
	copy.row.reader = mp_span(copy.names + r->topic.len, r->reader.len);
	all[k->count++] = copy;
}

static int
compare_rows(const void *x, const void *y)
{
	const struct lag_row *a = &((const struct kept_row *)x)->row;
	const struct lag_row *b = &((const struct kept_row *)y)->row;
	int order = mp_span_compare(a->topic, b->topic);

	if (order == 0)
		order = mp_span_compare(a->reader, b->reader);
	return order != 0 ? order : a->is_named - b->is_named;
}

static int
compare_partitions(const void *x, const void *y)
{
	const struct lag_position *a = x, *b = y;

	return (a->partition > b->partition) - (a->partition < b->partition);
}

void
kept_rows_merge(
    struct kept_rows *k, void (*cb)(const struct lag_row *, void *), void *ctx)
{
	if (k->count > 0)
		qsort(k->row, k->count, sizeof(k->row[0]), compare_rows);
	for (size_t i = 0; i < k->count; i++) {
		struct kept_row *r = &k->row[i];

		if (i + 1 < k->count && compare_rows(r, r + 1) == 0) {
			k->lacks_memory |= !add_positions(&r[1].row, &r->row);
		} else {
			qsort(r->row.position, r->row.count,
			    sizeof(struct lag_position), compare_partitions);
			cb(&r->row, ctx);
		}
		free(r->row.position);
		free(r->names);
	}
	free(k->row);
	*k = (struct kept_rows){.lacks_memory = k->lacks_memory};
}

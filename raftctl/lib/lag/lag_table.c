/*
 * lag_table.c - the readers that the metrics show.
 */
#include "raftctl/lib/lag/lag_table.h"

#include <stdlib.h>

#include "raftctl/lib/records/partition_record.h"

constexpr uint32_t SERIES_FIELDS = 9;

struct lag_entry {
	struct lag lag;
	uint64_t number; /* in the order of the survey */
	uint32_t group;
	uint8_t topic_len, reader_len;
	bool is_named, is_gone;
	uint8_t names[];
};

/* The lag of a row in the partitions of one group. */
struct group_sum {
	struct lag lag;
	uint32_t group;
	bool is_partial;
};

static int
compare_entries(const void *x, const void *y)
{
	const struct lag_entry *a = *(struct lag_entry *const *)x;
	const struct lag_entry *b = *(struct lag_entry *const *)y;

	if (a->is_gone != b->is_gone)
		return a->is_gone ? 1 : -1;
	if (a->lag.percent != b->lag.percent)
		return a->lag.percent < b->lag.percent ? 1 : -1;
	if (a->lag.records != b->lag.records)
		return a->lag.records < b->lag.records ? 1 : -1;
	return (a->number > b->number) - (a->number < b->number);
}

static void
keep_first(struct lag_table *t, size_t count)
{
	while (t->count > count)
		free(t->entry[--t->count]);
}

static void
sort_and_cut(struct lag_table *t)
{
	qsort(t->entry, t->count, sizeof(struct lag_entry *), compare_entries);
	keep_first(t, LAG_TABLE_MAX);
}

static void
add_entry(
    struct lag_table *t, const struct lag_row *r, const struct group_sum *sum)
{
	struct lag_entry *e = malloc(sizeof(*e) + r->topic.len + r->reader.len);

	t->added++;
	if (e == nullptr)
		return;
	*e = (struct lag_entry){.lag = sum->lag,
	    .number = t->added,
	    .group = sum->group,
	    .topic_len = (uint8_t)r->topic.len,
	    .reader_len = (uint8_t)r->reader.len,
	    .is_named = r->is_named,
	    .is_gone = lag_judge(&sum->lag, r->idle_ms) == LAG_GONE};
	memcpy(e->names, r->topic.p, r->topic.len);
	memcpy(e->names + r->topic.len, r->reader.p, r->reader.len);
	if (t->count == 2 * LAG_TABLE_MAX)
		sort_and_cut(t);
	t->entry[t->count++] = e;
}

void
lag_table_add(const struct lag_row *r, void *table)
{
	struct group_sum sum[PARTITION_GROUPS_MAX];
	unsigned groups = 0;

	for (uint32_t i = 0; i < r->count; i++) {
		const struct lag_position *p = &r->position[i];
		unsigned k = 0;

		while (k < groups && sum[k].group != p->group)
			k++;
		if (k == groups)
			sum[groups++] = (struct group_sum){.group = p->group};
		lag_add(&sum[k].lag, &p->lag);
		sum[k].is_partial |= !p->is_known;
	}
	for (unsigned k = 0; k < groups; k++)
		if (!sum[k].is_partial)
			add_entry(table, r, &sum[k]);
}

static void
put_entry(struct mp_buf *b, const struct lag_entry *e, const char *group)
{
	mp_put_array(b, SERIES_FIELDS);
	mp_put_str(b, group);
	mp_put_bin(b, e->names, e->topic_len);
	mp_put_bin(b, e->names + e->topic_len, e->reader_len);
	mp_put_bool(b, e->is_named);
	mp_put_bool(b, e->is_gone);
	mp_put_u64(b, e->lag.records);
	mp_put_u64(b, e->lag.lost);
	mp_put_u64(b, e->lag.age_ms);
	mp_put_u64(b, e->lag.percent);
}

void
lag_table_move(struct lag_table *t, struct mp_buf *b,
    const char *(*name_cb)(uint32_t, void *), void *ctx)
{
	struct mp_buf list = {};
	uint32_t count = 0;

	sort_and_cut(t);
	for (; count < t->count && list.len < LAG_TABLE_LEN_MAX; count++)
		put_entry(&list, t->entry[count],
		    name_cb != nullptr ? name_cb(t->entry[count]->group, ctx)
				       : "");
	mp_put_array(b, 2);
	mp_put_u64(b, t->added - count);
	mp_put_array(b, count);
	mp_put_raw(b, list.data, list.len);
	b->failed |= list.failed;
	mp_buf_release(&list);
	lag_table_release(t);
}

void
lag_table_release(struct lag_table *t)
{
	keep_first(t, 0);
	t->added = 0;
}

struct mp_cur
lag_table_open(struct mp_span table, uint64_t *omitted)
{
	struct mp_cur c = mp_cur_span(table);
	uint32_t count;

	*omitted = 0;
	if (mp_read_array(&c, &count) < 0 || count != 2 ||
	    mp_read_u64(&c, omitted) < 0 || mp_read_array(&c, &count) < 0)
		return mp_cur(nullptr, 0);
	return c;
}

bool
lag_table_next(struct mp_cur *c, struct lag_series *s)
{
	uint32_t fields;

	*s = (struct lag_series){};
	return mp_read_array(c, &fields) == 0 && fields == SERIES_FIELDS &&
	       mp_read_bytes(c, &s->group) == 0 &&
	       mp_read_bytes(c, &s->topic) == 0 &&
	       mp_read_bytes(c, &s->reader) == 0 &&
	       mp_read_bool(c, &s->is_named) == 0 &&
	       mp_read_bool(c, &s->is_gone) == 0 &&
	       mp_read_u64(c, &s->lag.records) == 0 &&
	       mp_read_u64(c, &s->lag.lost) == 0 &&
	       mp_read_u64(c, &s->lag.age_ms) == 0 &&
	       mp_read_u64(c, &s->lag.percent) == 0;
}

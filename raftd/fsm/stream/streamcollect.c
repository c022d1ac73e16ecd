/*
 * streamcollect.c - collect the oldest segments from the log, and build the
 * entries that copy them.
 */
#include "raftd/fsm/stream/streamcollect.h"

#include <errno.h>
#include <stdlib.h>

#include "raftctl/lib/base/compare.h"
#include "raftd/fsm/stream/state/streammerge.h"
#include "raftd/fsm/stream/streamblank.h"
#include "raftd/fsm/stream/streamcopy.h"

/* limit for the optional segments of all partitions together */
#define OPTIONAL_BYTES (2 * MERGE_WIDE_BYTES)

/* A segment, as it was when the collection began. */
struct wanted {
	uint64_t index, copy;
	struct mp_buf entries; /* in the form of stream.copy */
	uint32_t count;
	uint64_t last, bytes; /* of the collected entries */
	bool is_optional;
	struct wanted *previous; /* in the same copy */
};

struct range {
	uint64_t from, to;
};

struct collection {
	struct wanted *wanted; /* sorted by index */
	struct range *range;   /* of each segment, sorted by `from` */
	size_t count;
	size_t begun;	    /* number of ranges that the caller has reached */
	uint64_t reach;	    /* last entry of these ranges */
	uint64_t last;	    /* last entry of all ranges */
	size_t written;	    /* number of segments that need no more copy */
	uint64_t wide_last; /* last entry of the wide segments that are due */
	uint32_t level;	    /* feature level when the collection began */
	bool blanks;
	uint64_t erased; /* see collect_blank() */
	/* The last copy: its last segment, and `written` before it. */
	struct wanted *put;
	size_t put_from;
};

/* ---- selection ----------------------------------------------------------- */

static void
add_wanted(struct collection *c, const struct stream_mark *m)
{
	const struct range r = {
	    streamcopy_place(m), m->copy != 0 ? m->copy : m->last};

	c->wanted[c->count] =
	    (struct wanted){.index = m->index, .copy = m->copy};
	mp_buf_init(&c->wanted[c->count].entries);
	c->range[c->count++] = r;
	if (r.to > c->last)
		c->last = r.to;
}

/* Return true if an append can change a segment, or merge the next into it. */
static bool
can_grow(const struct fsm *f, const struct stream_list *list,
    const struct stream_mark *m)
{

	return list->kind == LIST_DIRTY && list->end - m <= 2 &&
	       !stream_is_sealed(f, m);
}

static void
select_in_part(const struct fsm *f, const struct stream_part *p,
    uint64_t before, struct fsm_survey *s, struct collection *c)
{
	for (int kind = 0; kind < LIST_KINDS; kind++) {
		const struct stream_list list = streamcopy_list(p, kind);

		for (const struct stream_mark *m = list.mark;
		     m != list.end && m->index < before; m++) {
			if (m->copy >= before)
				continue;
			s->bytes += streamcopy_bytes(&list, m);
			s->segments++;
			s->needs_seal |= can_grow(f, &list, m);
			if (c != NULL)
				add_wanted(c, m);
			if (c != NULL && m->is_wide && m->last > c->wide_last)
				c->wide_last = m->last;
		}
	}
}

/* Survey the segments, and add them to the collection unless it is NULL. */
static struct fsm_survey
select_segments(const struct fsm *f, uint64_t before, struct collection *c)
{
	struct fsm_survey s = {.bytes = 0};

	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			select_in_part(f, f->topic[i]->part[k], before, &s, c);
	return s;
}

/* Count the optional segments of a partition, and add them if `adds` is set. */
static size_t
select_optional_in_part(const struct fsm *f, const struct stream_part *p,
    uint64_t before, struct collection *c, bool adds)
{
	const struct stream_list list = streamcopy_list(p, LIST_DIRTY);
	/* the selected segment into which the next one may merge */
	const struct stream_mark *into = NULL;
	uint64_t room = OPTIONAL_BYTES / f->parts;
	size_t count = 0;

	for (const struct stream_mark *m = list.mark; m != list.end; m++) {
		const uint64_t bytes = streamcopy_bytes(&list, m);
		const bool is_due = streamcopy_place(m) < before;

		if (into == NULL || !streammerge_is_allowed(f, p, into, m) ||
		    (!is_due && bytes > room))
			into = is_due ? m : NULL;
		if (is_due || (m->copy != 0 && into == NULL))
			continue;
		if (m->copy == 0 && (m->index > c->wide_last ||
					m + 1 == list.end || bytes > room))
			break;
		room -= bytes;
		count++;
		if (adds) {
			add_wanted(c, m);
			c->wanted[c->count - 1].is_optional = true;
		}
	}
	return count;
}

static size_t
select_optional(
    const struct fsm *f, uint64_t before, struct collection *c, bool adds)
{
	size_t count = 0;

	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			count += select_optional_in_part(
			    f, f->topic[i]->part[k], before, c, adds);
	return count;
}

struct fsm_survey
collect_survey(const struct fsm *f, uint64_t before)
{
	return select_segments(f, before, NULL);
}

uint64_t
collect_record_bytes(const struct fsm *f)
{
	return f->bytes;
}

uint64_t
collect_dead_bytes(const struct fsm *f)
{
	return f->log_bytes - f->bytes;
}

uint64_t
collect_run_bytes(const struct fsm *f)
{
	uint64_t bytes = 0;

	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			bytes +=
			    streamcopy_list(f->topic[i]->part[k], LIST_RUN).sum;
	return bytes;
}

uint64_t
collect_last_copy(const struct fsm *f)
{
	return f->last_copy;
}

void
collect_put_seal(struct mp_buf *b, uint64_t before)
{
	mp_put_str(b, STREAM_SEAL);
	mp_put_array(b, 1);
	mp_put_u64(b, before);
}

/* Make room for more segments.  Return false if out of memory. */
static bool
reserve_wanted(struct collection *c, size_t more)
{
	const size_t room = c->count + more + 1;
	struct wanted *wanted = reallocarray(c->wanted, room, sizeof(*wanted));
	struct range *range = reallocarray(c->range, room, sizeof(*range));

	if (wanted != NULL)
		c->wanted = wanted;
	if (range != NULL)
		c->range = range;
	return wanted != NULL && range != NULL;
}

static bool
select_all(
    const struct fsm *f, uint64_t before, bool has_room, struct collection *c)
{
	if (!reserve_wanted(c, collect_survey(f, before).segments))
		return false;
	(void)select_segments(f, before, c);
	if (!has_room)
		return true;
	if (!reserve_wanted(c, select_optional(f, before, c, false)))
		return false;
	(void)select_optional(f, before, c, true);
	return true;
}

struct collection *
collect_new(const struct fsm *f, uint64_t before, bool has_room)
{
	struct collection *c = calloc(1, sizeof(*c));

	if (c == NULL || !select_all(f, before, has_room, c)) {
		collect_free(c);
		return NULL;
	}
	c->level = f->rules.level;
	qsort(c->wanted, c->count, sizeof(*c->wanted), compare_u64);
	qsort(c->range, c->count, sizeof(*c->range), compare_u64);
	return c;
}

void
collect_free(struct collection *c)
{
	if (c == NULL)
		return;
	for (size_t i = 0; i < c->count; i++)
		mp_buf_release(&c->wanted[i].entries);
	free(c->wanted);
	free(c->range);
	free(c);
}

void
collect_blank(struct collection *c, uint64_t erased)
{
	c->erased = erased;
	c->blanks = true;
}

/* ---- reading ------------------------------------------------------------- */

bool
collect_range(struct collection *c, uint64_t *from, uint64_t *to)
{
	for (; c->begun < c->count && c->range[c->begun].from <= *from;
	     c->begun++)
		if (c->range[c->begun].to > c->reach)
			c->reach = c->range[c->begun].to;
	if (*from > c->reach && c->begun < c->count)
		*from = c->range[c->begun].from;
	*to = c->last;
	return *from <= c->last;
}

static struct wanted *
find_wanted(const struct collection *c, const struct stream_mark *m)
{
	return bsearch(
	    &m->index, c->wanted, c->count, sizeof(*c->wanted), compare_u64);
}

static const struct stream_part *
part_of(const struct fsm *f, const struct stream_original *o)
{
	return stream_part(stream_topic(f, o->args.topic), o->args.partition);
}

/* Collect an entry that was found in a copy, or at its place if `copy` is 0. */
static void
collect_original(struct collection *c, const struct fsm *f,
    const struct stream_original *o, uint64_t copy)
{
	struct stream_list list;
	const struct stream_mark *m = streamcopy_find(part_of(f, o), o, &list);
	struct wanted *w = m != NULL ? find_wanted(c, m) : NULL;
	const struct fsm_command *e = &o->entry;

	if (w == NULL || w->copy != copy || e->index <= w->last)
		return;
	mp_put_array(&w->entries, 4);
	mp_put_u64(&w->entries, e->index);
	mp_put_u64(&w->entries, e->stamp);
	mp_put_strn(&w->entries, e->method.p, e->method.len);
	mp_put_raw(&w->entries, e->params.p, e->params.len);
	w->count++;
	w->last = e->index;
	w->bytes += e->params.len + ENTRY_EXTRA;
}

void
collect_entry(
    struct collection *c, const struct fsm *f, const struct fsm_command *entry)
{
	struct stream_original o;
	struct mp_cur cur;

	o.entry = *entry;
	if (streamcopy_open(entry, &cur))
		while (streamcopy_next(&cur, &o))
			collect_original(c, f, &o, entry->index);
	else if (streamcopy_parse(&o))
		collect_original(c, f, &o, 0);
}

/* ---- writing ------------------------------------------------------------- */

static bool
is_complete(const struct wanted *w, const struct stream_list *list,
    const struct stream_mark *m)
{
	return w != NULL && !w->entries.failed && w->count > 0 &&
	       w->last == m->last &&
	       (list->kind != LIST_DIRTY ||
		   w->bytes == streamcopy_bytes(list, m));
}

static bool
has_part(
    const struct collection *c, const struct stream_part *p, uint64_t before)
{
	for (int kind = 0; kind < LIST_KINDS; kind++) {
		const struct stream_list list = streamcopy_list(p, kind);

		for (const struct stream_mark *m = list.mark;
		     m != list.end && m->index < before; m++)
			if (m->copy < before &&
			    !is_complete(find_wanted(c, m), &list, m))
				return false;
	}
	return true;
}

bool
collect_is_complete(
    const struct collection *c, const struct fsm *f, uint64_t before)
{
	for (uint32_t i = 0; i < f->topics; i++)
		for (uint32_t k = 0; k < f->topic[i]->parts; k++)
			if (!has_part(c, f->topic[i]->part[k], before))
				return false;
	return true;
}

static void
release_last_copy(struct collection *c)
{
	for (; c->put != NULL; c->put = c->put->previous) {
		mp_buf_release(&c->put->entries);
		mp_buf_init(&c->put->entries);
		c->put->count = 0;
	}
	c->put_from = c->written;
}

void
collect_take_back(struct collection *c)
{
	c->put = NULL;
	c->written = c->put_from;
}

/* Write a copy of segment m, and of as many following segments as fit. */
static void
put_segments(struct collection *c, const struct stream_part *p,
    const struct stream_list *list, const struct stream_mark *m,
    struct mp_buf *b)
{
	const struct stream_mark *end = m;
	uint32_t count = 0;
	struct wanted *w;
	size_t len = 0;

	for (; end != list->end; end++) {
		w = find_wanted(c, end);
		if (!is_complete(w, list, end) ||
		    (len > 0 && len + w->entries.len > SEGMENT_BYTES))
			break;
		len += w->entries.len;
		count += w->count;
	}
	mp_put_str(b, STREAM_COPY);
	mp_put_array(b, 3);
	mp_put_bin(b, p->topic->name, p->topic->len);
	mp_put_u64(b, p->number);
	mp_put_array(b, count);
	for (; m != end; m++) {
		w = find_wanted(c, m);
		if (m->has_aborted && m->index <= c->erased)
			streamblank_fill_aborted(p, m, &w->entries);
		b->failed |= w->entries.failed;
		mp_put_raw(b, w->entries.data, w->entries.len);
		w->previous = c->put;
		c->put = w;
	}
}

int
collect_put_copy(struct collection *c, const struct fsm *f, struct mp_buf *b)
{
	const struct stream_part *p;
	const struct stream_mark *m;
	struct stream_original o;
	struct stream_list list;

	release_last_copy(c);
	/* A new level can have merged the collected segments. */
	while (c->written < c->count && f->rules.level == c->level) {
		struct wanted *w = &c->wanted[c->written++];
		struct mp_cur cur;

		if (w->entries.failed)
			return -ENOMEM;
		if (w->count == 0)
			continue;
		cur = mp_cur(w->entries.data, w->entries.len);
		if (!streamcopy_next(&cur, &o))
			return -EBADMSG;
		p = part_of(f, &o);
		m = streamcopy_find(p, &o, &list);
		if (m == NULL) /* deleted or compacted meanwhile */
			continue;
		if (!is_complete(w, &list, m) && w->is_optional)
			continue;
		if (!is_complete(w, &list, m))
			return -EBADMSG;
		if (c->blanks && m == p->mark)
			streamblank_fill(p, &w->entries);
		put_segments(c, p, &list, m, b);
		return b->failed ? -ENOMEM : 1;
	}
	return 0;
}

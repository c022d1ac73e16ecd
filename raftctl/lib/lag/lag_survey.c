/*
 * lag_survey.c - find the readers of stream groups, and their lag.
 */
#include "raftctl/lib/lag/lag_survey.h"

#include <sys/param.h>

#include "raftctl/lib/base/array.h"
#include "raftctl/lib/records/topic_keys.h"

constexpr size_t NAME_LEN_MAX = 255;
/* A call takes well under a millisecond, and fits any value-max. */
constexpr uint32_t CALL_POSITIONS_MAX = 2048;
constexpr size_t CALL_LEN_MAX = 24 * 1024;

struct lag_topic {
	struct mp_buf name;
	struct partition_record layout;
};

static struct mp_span
span_of(const struct mp_buf *b)
{
	return mp_span(b->data, b->len);
}

static bool
has_failed(const struct lag_survey *s, uint32_t group)
{
	for (size_t i = 0; i < s->failures; i++)
		if (s->failed[i] == group)
			return true;
	return false;
}

/* ---- readers ------------------------------------------------------------- */

static void
ask_readers(struct lag_survey *s, struct lag_call *call)
{
	struct mp_buf *b = &call->params;

	s->step = LAG_ASKS_READERS;
	call->method = "stream.readers";
	call->group = s->home;
	mp_put_array(b, 3);
	mp_put_bin(b, s->prefix.p, s->prefix.len);
	mp_put_bin(b, s->topic.p, s->topic.len);
	mp_put_map(b, s->after.len > 0);
	if (s->after.len > 0)
		mp_put_kv_bin(b, "after", s->after.data, s->after.len);
}

static int
read_positions(struct lag_survey *s, struct mp_cur *c, uint32_t count)
{
	struct lag_position *p = array_grow(
	    s->position, &s->positions_cap, s->positions + count, sizeof(*p));
	uint64_t partition, offset;

	if (p == nullptr)
		return -ENOMEM;
	s->position = p;
	for (; count > 0; count--) {
		if (mp_read_u64(c, &partition) < 0 || partition > UINT32_MAX ||
		    mp_read_u64(c, &offset) < 0)
			return -EPROTO;
		p[s->positions++] = (struct lag_position){
		    .offset = offset, .partition = (uint32_t)partition};
	}
	return 0;
}

/* Add a row.  Until it is reported, its idle_ms is the time of its commit. */
static int
read_row(struct lag_survey *s, struct mp_cur *c)
{
	struct lag_row r = {.idle_ms = UINT64_MAX}, *rows;
	uint32_t fields, numbers;

	if (mp_read_array(c, &fields) < 0 || fields != 4 ||
	    mp_read_bytes(c, &r.reader) < 0 || r.reader.len > NAME_LEN_MAX ||
	    mp_read_bytes(c, &r.topic) < 0 || r.topic.len > NAME_LEN_MAX ||
	    (mp_read_nil(c) < 0 && mp_read_u64(c, &r.idle_ms) < 0) ||
	    mp_read_array(c, &numbers) < 0 || numbers == 0 || numbers % 2 != 0)
		return -EPROTO;
	r.count = numbers / 2;
	r.is_named = r.reader.len > r.topic.len &&
		     r.reader.p[r.topic.len] == '@' &&
		     memcmp(r.reader.p, r.topic.p, r.topic.len) == 0;
	if (r.is_named)
		r.reader = mp_span(r.reader.p + r.topic.len + 1,
		    r.reader.len - r.topic.len - 1);
	rows = array_grow(s->row, &s->rows_cap, s->rows + 1, sizeof(r));
	if (rows == nullptr)
		return -ENOMEM;
	s->row = rows;
	rows[s->rows++] = r;
	return read_positions(s, c, r.count);
}

static int
take_readers(struct lag_survey *s, struct mp_span result)
{
	struct mp_span after = {};
	struct mp_cur c;
	struct mp_map m;
	uint32_t count;
	int error = 0;

	mp_buf_reset(&s->page);
	mp_put_raw(&s->page, result.p, result.len);
	if (s->page.failed)
		return -ENOMEM;
	c = mp_cur_span(span_of(&s->page));
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_opt_bytes(&m, "after", &after, NAME_LEN_MAX) < 0 ||
	    (after.len > 0 &&
		mp_span_compare(after, span_of(&s->after)) <= 0) ||
	    mp_get(&m, "readers", &c) < 0 || mp_read_array(&c, &count) < 0)
		return -EPROTO;
	for (; count > 0 && error == 0; count--)
		error = read_row(s, &c);
	s->has_more = after.len > 0;
	mp_buf_reset(&s->after);
	mp_put_raw(&s->after, after.p, after.len);
	return s->after.failed ? -ENOMEM : error;
}

/* ---- layouts ------------------------------------------------------------- */

/* A stale read needs no leader in group 1, and partitions never move. */
static void
ask_layouts(struct lag_survey *s, struct lag_call *call)
{
	struct mp_buf *b = &call->params;

	s->step = LAG_ASKS_LAYOUTS;
	call->method = "list";
	call->group = 1;
	mp_put_array(b, 2);
	mp_put_str(b, OWN_KEYS_TOPICS);
	mp_put_map(b, 1 + (s->topics > 0));
	mp_put_kv_str(b, "read", "stale");
	if (s->topics > 0) {
		const struct mp_buf *last = &s->known[s->topics - 1].name;

		mp_put_str(b, "after");
		mp_put_bin_head(b, strlen(OWN_KEYS_TOPICS) + last->len);
		mp_put_raw(b, OWN_KEYS_TOPICS, strlen(OWN_KEYS_TOPICS));
		mp_put_raw(b, last->data, last->len);
	}
}

static int
read_layout(struct lag_survey *s, struct mp_cur *c)
{
	struct lag_topic *t =
	    array_grow(s->known, &s->topics_cap, s->topics + 1, sizeof(*t));
	struct mp_span key, value;
	struct mp_map m;
	int error;

	if (t == nullptr)
		return -ENOMEM;
	s->known = t;
	if (mp_read_mapping(c, &m) < 0 ||
	    mp_get_bytes(&m, "key", &key, SIZE_MAX) < 0 ||
	    !mp_span_skip(&key, OWN_KEYS_TOPICS) ||
	    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0)
		return -EPROTO;
	t += s->topics;
	*t = (struct lag_topic){};
	error = partition_record_read(value, &t->layout);
	if (error < 0)
		return error == -ENOMEM ? error : -EPROTO;
	s->topics++;
	mp_put_raw(&t->name, key.p, key.len);
	return t->name.failed ? -ENOMEM : 0;
}

static int
take_layouts(struct lag_survey *s, struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;
	uint32_t count;
	bool more;
	int error = 0;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_bool(&m, "more", &more) < 0 ||
	    mp_get(&m, "records", &c) < 0 || mp_read_array(&c, &count) < 0 ||
	    (more && count == 0))
		return -EPROTO;
	for (; count > 0 && error == 0; count--)
		error = read_layout(s, &c);
	s->needs_layouts = more || error < 0;
	return error;
}

static int
compare_topic(const void *name, const void *topic)
{
	return mp_span_compare(*(const struct mp_span *)name,
	    span_of(&((const struct lag_topic *)topic)->name));
}

/*
 * Return the layout of a row's topic, or NULL.  A named reader outside the
 * groups of a Kafka topic reads another topic with the same name.
 */
static const struct partition_record *
find_layout(const struct lag_survey *s, const struct lag_row *r)
{
	const struct lag_topic *t =
	    s->topics == 0 ? nullptr
			   : bsearch(&r->topic, s->known, s->topics, sizeof(*t),
				 compare_topic);
	const struct partition_record *layout =
	    t != nullptr ? &t->layout : s->layout;

	if (layout == nullptr || !r->is_named)
		return layout;
	for (unsigned i = 0; i < layout->groups; i++)
		if (layout->group[i] == s->home)
			return layout;
	return nullptr;
}

static bool
is_wanted(const struct lag_survey *s, uint32_t group)
{
	return s->wants_cb == nullptr || s->wants_cb(s->home, group, s->ctx);
}

/* Set the groups of a row's positions.  An unwanted one keeps the group 0. */
static void
place_row(const struct lag_survey *s, const struct lag_row *r)
{
	const struct partition_record *layout = find_layout(s, r);
	uint32_t group[PARTITION_GROUPS_MAX] = {};

	if (layout == nullptr && is_wanted(s, s->home))
		group[0] = s->home;
	for (unsigned i = 0; layout != nullptr && i < layout->groups; i++)
		if (is_wanted(s, layout->group[i]))
			group[i] = layout->group[i];
	for (struct lag_position *p = r->position; p < r->position + r->count;
	     p++)
		if (layout == nullptr)
			p->group = group[0];
		else if (p->partition < layout->parts)
			p->group = group[layout->at[p->partition]];
}

static void
place_rows(struct lag_survey *s)
{
	struct lag_position *next = s->position;

	for (struct lag_row *r = s->row; r < s->row + s->rows; r++) {
		r->position = next;
		next += r->count;
		place_row(s, r);
	}
	s->is_placed = true;
}

/* ---- lag ----------------------------------------------------------------- */

static bool
is_asked(const struct lag_survey *s, const struct lag_position *p)
{
	const size_t i = (size_t)(p - s->position);

	return p->group == s->called && i >= s->first && i < s->end &&
	       !p->is_known;
}

static uint32_t
count_asked(const struct lag_survey *s, const struct lag_row *r)
{
	uint32_t count = 0;

	for (uint32_t i = 0; i < r->count; i++)
		count += is_asked(s, &r->position[i]);
	return count;
}

/* Find the next position to ask for.  Return false if there is none. */
static bool
find_unasked(struct lag_survey *s)
{
	for (; s->first < s->positions; s->first++) {
		const struct lag_position *p = &s->position[s->first];

		if (p->group != 0 && !p->is_known && !has_failed(s, p->group))
			return true;
	}
	return false;
}

/* Write the positions of a row that fit the call.  Return false if none do. */
static bool
put_row(struct lag_survey *s, const struct lag_row *r, struct mp_buf *b,
    uint32_t *room)
{
	const uint32_t count = MIN(count_asked(s, r), *room);
	const struct lag_position *p = r->position;

	if (count == 0)
		return false;
	mp_put_array(b, 2);
	mp_put_bin(b, r->topic.p, r->topic.len);
	mp_put_array(b, 2 * count);
	for (uint32_t left = count; left > 0; p++)
		if (is_asked(s, p)) {
			mp_put_u64(b, p->partition);
			mp_put_u64(b, p->offset);
			left--;
		}
	*room -= count;
	if (*room == 0 || b->len > CALL_LEN_MAX)
		s->end = (size_t)(p - s->position);
	return true;
}

static void
ask_lag(struct lag_survey *s, struct lag_call *call)
{
	struct mp_buf *b = &call->params, list = {};
	uint32_t count = 0, room = CALL_POSITIONS_MAX;

	s->step = LAG_ASKS_LAG;
	call->method = "stream.lag";
	call->group = s->called = s->position[s->first].group;
	s->end = s->positions;
	for (size_t i = 0; i < s->rows && s->end == s->positions; i++)
		count += put_row(s, &s->row[i], &list, &room);
	mp_put_array(b, 2);
	mp_put_u64(b, s->now_ms);
	mp_put_array(b, count);
	mp_put_raw(b, list.data, list.len);
	b->failed |= list.failed;
	mp_buf_release(&list);
}

static bool
read_lag(struct mp_cur *c, struct lag *l)
{
	uint32_t fields;

	return mp_read_array(c, &fields) == 0 && fields == 5 &&
	       mp_read_u64(c, &l->records) == 0 &&
	       mp_read_u64(c, &l->skipped) == 0 &&
	       mp_read_u64(c, &l->lost) == 0 &&
	       mp_read_u64(c, &l->age_ms) == 0 &&
	       mp_read_u64(c, &l->percent) == 0;
}

/*
 * Read the lag of a row.  A missing partition of a layout is empty, because it
 * is created at its first use.  Without a layout, it is not in this group.
 */
static bool
take_row(const struct lag_survey *s, const struct lag_row *r, struct mp_cur *c)
{
	const uint32_t asked = count_asked(s, r);
	uint32_t count;
	bool has_layout;

	if (asked == 0)
		return true;
	if (mp_read_array(c, &count) < 0 || count != asked)
		return false;
	has_layout = find_layout(s, r) != nullptr;
	for (struct lag_position *p = r->position; p < r->position + r->count;
	     p++) {
		if (!is_asked(s, p))
			continue;
		if (mp_read_nil(c) == 0)
			p->group = has_layout ? p->group : 0;
		else if (!read_lag(c, &p->lag))
			return false;
		p->is_known = true;
	}
	return true;
}

static int
take_lag(const struct lag_survey *s, struct mp_span result)
{
	struct mp_cur c = mp_cur_span(result);
	struct mp_map m;
	uint32_t count;

	if (mp_read_mapping(&c, &m) < 0 || mp_get(&m, "topics", &c) < 0 ||
	    mp_read_array(&c, &count) < 0)
		return -EPROTO;
	for (size_t i = 0; i < s->rows; i++)
		if (!take_row(s, &s->row[i], &c))
			return -EPROTO;
	return 0;
}

/* ---- the survey ---------------------------------------------------------- */

static void
drop_page(struct lag_survey *s)
{
	s->rows = s->positions = s->first = 0;
	s->is_placed = false;
}

static void
report_rows(struct lag_survey *s)
{
	for (size_t i = 0; i < s->rows; i++) {
		struct lag_row *r = &s->row[i];
		uint32_t kept = 0;

		for (uint32_t k = 0; k < r->count; k++)
			if (r->position[k].group != 0)
				r->position[kept++] = r->position[k];
		r->count = kept;
		r->idle_ms = s->now_ms - MIN(s->now_ms, r->idle_ms);
		if (kept > 0)
			s->row_cb(r, s->ctx);
	}
	drop_page(s);
}

void
lag_survey_begin(struct lag_survey *s, uint32_t home)
{
	drop_page(s);
	mp_buf_reset(&s->after);
	s->home = home;
	s->has_more = true;
}

bool
lag_survey_next(struct lag_survey *s, struct lag_call *call)
{
	*call = (struct lag_call){};
	if (s->rows > 0 && s->needs_layouts) {
		ask_layouts(s, call);
		return true;
	}
	if (s->rows > 0 && !s->is_placed)
		place_rows(s);
	if (find_unasked(s)) {
		ask_lag(s, call);
		return true;
	}
	report_rows(s);
	if (s->has_more)
		ask_readers(s, call);
	return s->has_more;
}

int
lag_survey_take(struct lag_survey *s, struct mp_span result)
{
	const int error = s->step == LAG_ASKS_READERS ? take_readers(s, result)
			  : s->step == LAG_ASKS_LAG   ? take_lag(s, result)
						      : take_layouts(s, result);

	if (error < 0)
		lag_survey_fail(s);
	return error;
}

int
lag_survey_give_up(struct lag_survey *s, uint32_t group)
{
	uint32_t *failed = array_grow(
	    s->failed, &s->failed_cap, s->failures + 1, sizeof(*failed));

	if (failed == nullptr)
		return -ENOMEM;
	s->failed = failed;
	failed[s->failures++] = group;
	return 0;
}

void
lag_survey_fail(struct lag_survey *s)
{
	if (s->step == LAG_ASKS_LAG && lag_survey_give_up(s, s->called) == 0)
		return;
	drop_page(s);
	s->has_more = false;
}

void
lag_survey_release(struct lag_survey *s)
{
	for (size_t i = 0; i < s->topics; i++) {
		mp_buf_release(&s->known[i].name);
		partition_record_release(&s->known[i].layout);
	}
	mp_buf_release(&s->page);
	mp_buf_release(&s->after);
	free(s->row);
	free(s->position);
	free(s->known);
	free(s->failed);
	*s = (struct lag_survey){};
}

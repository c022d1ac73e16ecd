/*
 * tail_start.c - find the offsets at which `tail` starts.
 */
#include "raftctl/command/topics/tail/tail_state.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "raftctl/command/members/voters/query_members.h"
#include "raftctl/lib/base/text/point_in_time.h"
#include "raftctl/lib/base/text/units.h"

#define YEAR_10000_MS UINT64_C(253402300800000)
#define LINES_DEFAULT 10

/*
 * Return the current time on a server.  Record timestamps come from the
 * servers' clocks, which may differ from ours.
 */
static uint64_t
server_time_ms(struct tail *t)
{
	uint64_t ms = (uint64_t)time(NULL) * 1000;
	enum wire_status status;

	do {
		cli_restart_timeout(t->cli);
		status =
		    query_status_number(t->cli, "time_ms", UINT32_MAX, &ms);
	} while (status != WIRE_OK && tail_wait_for_retry(t, status));
	return ms;
}

static bool
put_search(struct tail *t, struct part *p, struct mp_buf *b)
{
	mp_put_array(b, 4);
	mp_put_bin(b, t->options->topic, strlen(t->options->topic));
	mp_put_u64(b, p->number);
	mp_put_u64(b, t->from_ms);
	mp_put_map(b, 0);
	return true;
}

static int
handle_search(struct tail *t, struct part *p, const struct client_answer *a)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len);
	struct mp_map m;

	p->from_ms = t->from_ms;
	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get_u64(&m, "offset", &p->next) < 0)
		return tail_fail_bad_response(t);
	return -1;
}

static int
set_first_offsets(struct tail *t)
{
	struct point_in_time from;
	uint64_t offset;

	if (units_u64(t->options->from, &offset) == 0) {
		if (t->parts > 1)
			return cli_usage(
			    t->cli, "an offset in --from requires --partition");
		if (t->parts > 0 && offset > t->part[0].end)
			return cli_usage(t->cli,
			    "offset %" PRIu64
			    " does not exist yet: the next record will have "
			    "offset %" PRIu64,
			    offset, t->part[0].end);
		if (t->parts > 0) {
			t->part[0].next = offset;
			t->part[0].owed_from = 0;
		}
		return -1;
	}
	if (point_in_time_parse(t->options->from, &from) < 0)
		return cli_usage(t->cli,
		    "--from must be an offset, an age such as 90m, or a time "
		    "such as 2026-12-21T10:30, not '%s'",
		    t->options->from);
	t->from_ms =
	    point_in_time_ms(&from, from.is_age ? server_time_ms(t) : 0);
	if (t->from_ms >= YEAR_10000_MS)
		return cli_usage(t->cli,
		    "--from is thousands of years away: the number after '@' "
		    "means seconds, not milliseconds");
	return tail_call_parts(t, &(struct part_calls){.method = "stream.find",
				      .put_params = put_search,
				      .handle = handle_search});
}

void
tail_put_batch_query(struct mp_buf *b, const struct tail *t,
    const struct part *p, uint64_t offset)
{
	mp_put_array(b, 4);
	mp_put_bin(b, t->options->topic, strlen(t->options->topic));
	mp_put_u64(b, p->number);
	mp_put_u64(b, offset);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "bytes", 1);
}

int
tail_find_batch(struct tail *t, const struct part *p, uint64_t offset,
    struct found_batch *found)
{
	struct client_answer a;
	struct mp_buf b = {0};
	int status;

	tail_put_batch_query(&b, t, p, offset);
	route_select(t->options->route, p->group);
	status = tail_call_stream(t, "stream.read", &b, &a);
	*found = found_batch_parse(&a, p->next);
	mp_buf_release(&a.result);
	return status;
}

/*
 * While p->next is among the offsets that a recovery has skipped, move it back
 * by their number.  Version 1.16 does not report its gaps, so bisect.
 */
static int
move_before_gaps(struct tail *t, struct part *p)
{
	struct found_batch found;
	uint64_t end;
	int status = -1;

	for (uint64_t last = p->stable;
	     status < 0 && last - p->start > OFFSET_GAP_MIN;) {
		uint64_t low = p->start;

		status = tail_find_batch(t, p, p->next, &found);
		end = found.offset;
		if (end <= p->next || end > last)
			break;
		for (last = p->next; status < 0 && low < last;) {
			const uint64_t middle = low + (last - low) / 2;

			status = tail_find_batch(t, p, middle, &found);
			if (found.offset == end)
				last = middle;
			else
				low = middle + 1;
		}
		if (end - last < OFFSET_GAP_MIN) /* only compacted */
			break;
		p->next = last - MIN(end - p->next, last - p->start);
	}
	return status;
}

/*
 * Complete a stored position.  A partition that it lacks was added later, so
 * all its records are unread.  With -p, it may belong to another process.
 */
static void
add_later_parts(struct tail *t)
{
	if (!t->has_position || t->options->partition != UINT64_MAX)
		return;
	for (size_t i = 0; i < t->parts; i++)
		if (!t->part[i].is_stored)
			tail_set_next_offset(&t->part[i], 0);
}

int
tail_find_first_records(struct tail *t)
{
	bool stored = t->options->cursor != NULL || t->options->reader != NULL;
	uint64_t lines = t->options->lines;
	int status = -1;

	if (t->options->from != NULL)
		status = set_first_offsets(t);
	else if (t->options->only_new) {
		for (size_t i = 0; i < t->parts; i++)
			t->part[i].next = t->part[i].end;
		t->is_unsaved = true;
	} else if (!t->options->all && (!stored || lines != 0)) {
		lines = lines != 0 ? lines : LINES_DEFAULT;
		for (size_t i = 0; i < t->parts; i++) {
			struct part *p = &t->part[i];

			p->next = offset_gaps_back(
			    &p->gaps, p->start, p->stable, lines);
			p->is_counted_back = p->stable - p->next == lines;
		}
	}
	if (status < 0 && t->options->reader != NULL)
		status = tail_read_reader_offsets(t);
	if (status < 0 && t->options->cursor != NULL)
		status = tail_read_offsets_file(t);
	add_later_parts(t);
	/* Without a position, the next run could not notice a loss. */
	if (!t->has_position &&
	    (t->parts > 0
		    ? t->part[0].next >= t->part[0].stable
		    : t->options->cursor != NULL && t->options->from == NULL))
		t->is_unsaved = true;
	for (size_t i = 0; i < t->parts && status < 0; i++)
		if (t->part[i].is_counted_back)
			status = move_before_gaps(t, &t->part[i]);
	return status;
}

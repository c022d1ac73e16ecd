/*
 * tail_losses.c - notice when an offset of `tail` would skip records.
 */
#include "raftctl/command/topics/tail/tail_state.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

/* ---- lost records ------------------------------------------------------ */

/*
 * Move p->next to the oldest record, and report the unread records before it.
 * Return a negative number if the command should continue, else its status.
 */
static int
skip_deleted(struct tail *t, struct part *p, const struct offset_origin *now)
{
	const char *topic = t->options->topic;
	const uint64_t from = MAX(p->next, p->owed_from);
	const uint64_t count = origin_count_lost(now, &p->gaps, from, p->start);
	char where[96];
	int status = -1;

	(void)snprintf(where, sizeof(where),
	    "partition %" PRIu64 ", offsets %" PRIu64 " to %" PRIu64, p->number,
	    from, p->start - 1);
	if (count > 0)
		status = watch_report_deleted(
		    &t->watch, mp_span(topic, strlen(topic)), count, where);
	if (status >= 0)
		return status;
	p->next = p->start;
	p->origin = *now;
	t->is_unsaved = true;
	return -1;
}

int
tail_leave_deleted_part(struct tail *t, const struct part *p, uint64_t end)
{
	const char *topic = t->options->topic;
	const uint64_t count =
	    origin_count_lost(&p->origin, &p->gaps, p->next, end);
	char where[64];

	if (count == 0)
		return -1;
	(void)snprintf(where, sizeof(where),
	    "or more: partition %" PRIu64 " was deleted", p->number);
	return watch_report_deleted(
	    &t->watch, mp_span(topic, strlen(topic)), count, where);
}

/*
 * Start a partition again at its oldest record.  If the topic was created
 * again, the reader has read none of the deleted records before that one.
 */
static int
restart_part(struct tail *t, struct part *p, const struct offset_origin *now)
{
	const bool is_recreated = origin_is_recreated(&p->origin, now);
	const int status =
	    is_recreated ? tail_leave_deleted_part(t, p, p->read_end) : -1;

	if (status >= 0)
		return status;
	p->next = is_recreated ? 0 : p->start;
	p->owed_from = p->read_end = 0;
	return skip_deleted(t, p, now);
}

int
tail_move_into_range(struct tail *t, struct part *p)
{
	struct found_batch b;
	int status;

	if (p->next >= p->start && p->next <= p->end)
		return -1;
	/* Read at the end, which retention cannot remove. */
	status = tail_find_batch(t, p, p->end, &b);
	if (status >= 0 || t->is_discarded)
		return status;
	if (p->next > p->end)
		cli_warn(t->cli,
		    "offset %" PRIu64 " is ahead of partition %" PRIu64
		    ": starting again at its first record",
		    p->next, p->number);
	return p->next > p->end || origin_is_recreated(&p->origin, &b.origin)
		   ? restart_part(t, p, &b.origin)
		   : skip_deleted(t, p, &b.origin);
}

/* ---- other histories --------------------------------------------------- */

/* Return true if the topic was created again, and has deleted records. */
static bool
has_unread_start(const struct part *p, const struct offset_origin *now)
{
	return p->start > 0 && origin_is_recreated(&p->origin, now);
}

/*
 * Judge an offset whose previous record is missing.  Nothing then shows that it
 * belongs to this history, so it is valid only if no record precedes it.
 */
static int
judge_by_first_record(struct tail *t, const struct part *p,
    const struct offset_origin *now, bool *is_valid)
{
	uint64_t offset = p->start;
	struct found_batch b;
	int status;

	do {
		status = tail_find_batch(t, p, offset, &b);
		offset = MAX(offset + 1, b.offset + b.count);
	} while (status < 0 && b.is_aborted && offset < p->next);
	*is_valid = !b.before.exists && !has_unread_start(p, now);
	return status;
}

/* Find out whether p->next skips no record of the history `now`. */
static int
judge_offset(struct tail *t, const struct part *p,
    const struct offset_origin *now, bool *is_valid)
{
	const bool is_recovered = origin_is_recovered(&p->origin, now);
	const uint64_t time = p->origin.time;
	struct found_batch b;
	const int status = tail_find_batch(t, p, p->next - 1, &b);

	if (status >= 0 || t->is_discarded)
		return status;
	if (b.exists && b.offset < p->next)
		*is_valid = b.time == time ||
			    (is_recovered && (b.is_compacted || time == 0));
	else /* the offset is in a gap */
		*is_valid =
		    is_recovered || now->born == 0 || p->origin.born == 0;
	if (*is_valid)
		return -1;
	if (!b.before.exists || b.before.offset != p->next - 1)
		return judge_by_first_record(t, p, now, is_valid);
	/* A backup has the record before the offset, unless it is too old. */
	*is_valid = b.before.time == p->origin.own_time;
	return -1;
}

int
tail_enter_history(
    struct tail *t, struct part *p, const struct offset_origin *now)
{
	bool is_valid = origin_continues(&p->origin, now);
	int status = -1;

	if (p->next <= p->start)
		is_valid = !has_unread_start(p, now);
	else if (!is_valid)
		status = judge_offset(t, p, now, &is_valid);
	if (status >= 0 || t->is_discarded)
		return status;
	if (!is_valid) {
		cli_warn(t->cli,
		    "offset %" PRIu64 " of partition %" PRIu64 " is from %s: "
		    "starting again at its first record",
		    p->next, p->number,
		    client_clusters_differ(p->origin.cluster, now->cluster)
			? "another cluster, or from before a restore or "
			  "recovery"
			: "another topic of this name, or from before a "
			  "restore");
		return restart_part(t, p, now);
	}
	origin_update(&p->origin, now);
	return -1;
}

static bool
put_origin_query(struct tail *t, struct part *p, struct mp_buf *b)
{
	if (p->next == 0) /* valid in each history */
		return false;
	tail_put_batch_query(b, t, p, p->next);
	return true;
}

static int
check_origin(struct tail *t, struct part *p, const struct client_answer *a)
{
	const struct found_batch b = found_batch_parse(a, p->next);

	return t->is_discarded ? -1 : tail_enter_history(t, p, &b.origin);
}

/* Ask for the record before an offset that no read has led to, as with -n 0. */
static bool
put_time_query(struct tail *t, struct part *p, struct mp_buf *b)
{
	if (p->next <= p->start || p->origin.time != 0)
		return false;
	tail_put_batch_query(b, t, p, p->next - 1);
	return true;
}

static int
note_time(struct tail *t, struct part *p, const struct client_answer *a)
{
	const struct found_batch found = found_batch_parse(a, p->next);

	(void)t;
	if (found.exists && found.offset < p->next &&
	    origin_continues(&p->origin, &found.origin)) {
		p->origin.time = found.time;
		p->origin.own_time =
		    found.before.exists ? found.before.time : found.time;
	}
	return -1;
}

int
tail_check_origins(struct tail *t)
{
	struct part_calls origins = {.method = "stream.read",
	    .put_params = put_origin_query,
	    .handle = check_origin};
	/* Ignore errors, because the user has not asked for these records. */
	struct part_calls times = {.method = "stream.read",
	    .put_params = put_time_query,
	    .handle = note_time,
	    .ignores_errors = true};
	const int status = tail_call_parts(t, &origins);

	return status < 0 ? tail_call_parts(t, &times) : status;
}

/*
 * tail_position.c - store the offsets of `tail` in a file or on the servers.
 */
#include "raftctl/command/topics/tail/tail_state.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raftctl/command/keys/watch/position_file.h"
#include "raftctl/lib/base/clock.h"

/*
 * A group that a server of version 1.16 holds below the floor deletes a
 * position that is not written for a week.  A reader therefore also writes an
 * unchanged position: at its start, and then at this interval.
 */
#define RENEW_MS (UINT64_C(24) * 3600 * 1000)
#define RENEW_AGAIN_MS (10 * 60 * 1000) /* after a failure */
#define SELECTED_MAX 1024 /* partitions that a query of positions names */

void
tail_set_next_offset(struct part *p, uint64_t offset)
{
	p->next = offset;
	p->owed_from = p->from_ms = 0;
	p->is_counted_back = false;
}

/* A partition in a stored position. */
struct position {
	uint64_t partition, offset;
	struct mp_span mark;
};

static int
resume_position(struct tail *t, const struct position *at)
{
	struct part *p = tail_find_part(t->part, t->parts, at->partition);

	t->has_position = true;
	if (p != NULL) {
		tail_set_next_offset(p, at->offset);
		p->stored = at->offset;
		p->is_stored = true;
	}
	return -1;
}

static void
put_offset_line(struct mp_buf *b, uint64_t partition, uint64_t offset)
{
	char line[48];
	const int len = snprintf(
	    line, sizeof(line), "%" PRIu64 " %" PRIu64 "\n", partition, offset);

	mp_put_raw(b, line, (size_t)len);
}

static void
read_origins(struct tail *t, int fd)
{
	char *text = read_position_origin(t->options->cursor, fd), *rest = text;
	struct offset_origin origin;
	uint64_t partition;

	/* The file is empty if group 1 had no such topic, either. */
	t->has_position |= text != NULL && t->other_offsets.len == 0;
	while (rest != NULL &&
	       origin_parse_line(strsep(&rest, "\n"), &partition, &origin)) {
		struct part *p = tail_find_part(t->part, t->parts, partition);

		if (p != NULL)
			p->origin = origin;
		else if (tail_is_other_part(t, partition))
			origin_put_line(&t->other_origins, partition, &origin);
	}
	free(text);
}

int
tail_read_offsets_file(struct tail *t)
{
	struct position at = {.partition = 0};
	FILE *f = open_position_file(t->options->cursor);
	int n = 2;

	if (f == NULL && errno == ENOENT)
		return -1;
	if (f == NULL)
		return cli_fail_file(
		    t->cli, CLI_EXIT_INPUT, "open", t->options->cursor);
	while (n == 2) {
		/* Require a blank, so that the ID of an entry is refused. */
		n = fscanf(
		    f, "%" SCNu64 "%*[ \t]%" SCNu64, &at.partition, &at.offset);
		if (n == 2 && tail_is_other_part(t, at.partition))
			put_offset_line(
			    &t->other_offsets, at.partition, at.offset);
		else if (n == 2)
			(void)resume_position(t, &at);
	}
	read_origins(t, fileno(f));
	fclose(f);
	return n == EOF
		   ? -1
		   : cli_fail(t->cli, WIRE_DATA,
			 "'%s' must contain lines of the form PARTITION OFFSET",
			 t->options->cursor);
}

static int
write_offsets_file(struct tail *t)
{
	struct mp_buf text = {0}, origins = {0};
	int status;

	mp_put_raw(&text, t->other_offsets.data, t->other_offsets.len);
	mp_put_raw(&origins, t->other_origins.data, t->other_origins.len);
	text.failed |= t->other_offsets.failed || t->other_origins.failed;
	for (size_t i = 0; i < t->parts; i++) {
		put_offset_line(&text, t->part[i].number, t->part[i].next);
		origin_put_line(
		    &origins, t->part[i].number, &t->part[i].origin);
	}
	if (t->parts == 0 && !tail_is_other_part(t, 0))
		put_offset_line(&text, 0, 0); /* the topic is missing */
	status = text.failed || origins.failed
		     ? cli_fail(t->cli, WIRE_BUG, "out of memory")
		     : write_position_text(t->cli, t->options->cursor,
			   mp_span(text.data, text.len),
			   mp_span(origins.data, origins.len));
	mp_buf_release(&origins);
	mp_buf_release(&text);
	return status;
}

static void
put_reader_name(struct mp_buf *b, const struct tail *t)
{
	size_t topic = strlen(t->options->topic),
	       name = strlen(t->options->reader);

	mp_put_raw(b, t->options->topic, topic);
	mp_put_raw(b, "@", 1);
	mp_put_raw(b, t->options->reader, name);
}

static void
plan_renewal(struct tail *t, uint64_t after_ms)
{
	t->renew_ns = boot_ns() + after_ms * 1000000;
}

typedef int position_cb(struct tail *, const struct position *);

/* Pass the reader's positions in a group's own partitions to a callback. */
static int
parse_offsets(struct tail *t, uint32_t group, const struct client_answer *a,
    position_cb *cb)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len), readers, list;
	uint32_t count, positions, fields;
	struct mp_span topic;
	struct position at;
	struct mp_map m;
	int status = -1;

	if (mp_read_mapping(&c, &m) < 0 ||
	    mp_get(&m, "readers", &readers) < 0 ||
	    mp_read_array(&readers, &count) < 0)
		return tail_fail_bad_response(t);
	if (count == 0)
		return -1;
	if (mp_read_mapping(&readers, &m) < 0 ||
	    mp_get(&m, "positions", &list) < 0 ||
	    mp_read_array(&list, &positions) < 0)
		return tail_fail_bad_response(t);
	while (status < 0 && positions-- > 0) {
		if (mp_read_array(&list, &fields) < 0 || fields < 4 ||
		    mp_read_bytes(&list, &topic) < 0 ||
		    mp_read_u64(&list, &at.partition) < 0 ||
		    mp_read_u64(&list, &at.offset) < 0 ||
		    mp_read_bytes(&list, &at.mark) < 0)
			return tail_fail_bad_response(t);
		for (; fields > 4; fields--)
			(void)mp_skip(&list);
		if (mp_span_eq(topic, t->options->topic) &&
		    !tail_is_other_part(t, at.partition) &&
		    route_group(t->options->route, at.partition) == group)
			status = cb(t, &at);
	}
	return status;
}

static bool
has_moved(const struct part *p)
{
	return !p->is_stored || p->next != p->stored;
}

static void
put_moved_parts(
    struct mp_buf *b, const struct tail *t, uint32_t group, uint32_t count)
{
	mp_put_array(b, count);
	for (const struct part *p = t->part; p < t->part + t->parts; p++) {
		if (p->group != group || !has_moved(p))
			continue;
		mp_put_array(b, 2);
		mp_put_bin(b, t->options->topic, strlen(t->options->topic));
		mp_put_u64(b, p->number);
	}
}

/* Query at least the `moved` partitions that have moved; 0: all of them. */
static int
query_offsets(struct tail *t, uint32_t group, uint32_t moved, position_cb *cb)
{
	const bool selects = moved > 0 && moved <= SELECTED_MAX;
	struct mp_buf b = {0}, name = {0};
	struct client_answer a;
	int status;

	put_reader_name(&name, t);
	mp_put_array(&b, 2);
	mp_put_bin(&b, name.data, name.len);
	mp_put_map(&b, selects);
	if (selects) {
		mp_put_str(&b, "partitions");
		put_moved_parts(&b, t, group, moved);
	}
	mp_buf_release(&name);
	status = tail_call_stream(t, "stream.positions", &b, &a);
	if (status < 0)
		status = parse_offsets(t, group, &a, cb);
	mp_buf_release(&a.result);
	return status;
}

int
tail_read_reader_offsets(struct tail *t)
{
	uint32_t group;
	int status = -1;

	for (unsigned i = 0; status < 0 && tail_select_group_at(t, i, &group);
	     i++)
		status = query_offsets(t, group, 0, resume_position);
	/* The reported age omits the time since the last write. */
	if (t->has_position)
		plan_renewal(t, 0);
	return status;
}

/*
 * Fail if another process has advanced a position.  A commit has no condition,
 * so two processes can store the same offset; the mark then shows the last one.
 * A position that has moved back, as after a restore, is no conflict.
 */
static int
check_position(struct tail *t, const struct position *at)
{
	const struct part *p = tail_find_part(t->part, t->parts, at->partition);

	if (p == NULL || mp_span_eq(at->mark, t->mark))
		return -1;
	if (p->is_stored && at->offset <= p->stored &&
	    (at->offset < p->stored || !p->is_marked || at->mark.len == 0))
		return -1;
	return watch_fail_shared(&t->watch, t->options->reader);
}

/* Write a commit of the partitions that have moved, or of all in the group. */
static uint32_t
put_commit(struct mp_buf *b, const struct tail *t, uint32_t group, bool is_all)
{
	struct mp_buf name = {0}, list = {0};
	uint32_t count = 0;

	for (const struct part *p = t->part; p < t->part + t->parts; p++) {
		const bool is_marked = p->is_marked || has_moved(p);

		if (p->group != group || !(is_all || has_moved(p)))
			continue;
		mp_put_array(&list, 4);
		mp_put_bin(&list, t->options->topic, strlen(t->options->topic));
		mp_put_u64(&list, p->number);
		mp_put_u64(&list, p->next);
		mp_put_bin(&list, t->mark, is_marked ? strlen(t->mark) : 0);
		count++;
	}
	put_reader_name(&name, t);
	mp_put_array(b, 3);
	mp_put_bin(b, name.data, name.len);
	mp_put_array(b, count);
	mp_put_raw(b, list.data, list.len);
	mp_put_map(b, 0);
	b->failed |= name.failed || list.failed;
	mp_buf_release(&name);
	mp_buf_release(&list);
	return count;
}

static void
note_commit(struct tail *t, uint32_t group)
{
	for (struct part *p = t->part; p < t->part + t->parts; p++)
		if (p->group == group && has_moved(p)) {
			p->stored = p->next;
			p->is_stored = p->is_marked = true;
		}
}

static int
commit_offsets(struct tail *t, uint32_t group)
{
	struct client_answer a = {.status = WIRE_OK};
	struct mp_buf b = {0};
	const uint32_t moved = put_commit(&b, t, group, false);
	int status = -1;

	if (moved > 0) {
		status = query_offsets(t, group, moved, check_position);
		/* Retries are safe, because a commit is idempotent. */
		if (status < 0 && tail_call_with_retries(t, "stream.commit", &b,
				      CLIENT_SESSION, &a) != WIRE_OK)
			status = cli_error(t->cli, &a.error);
	}
	if (status < 0)
		note_commit(t, group);
	mp_buf_release(&b);
	mp_buf_release(&a.result);
	return status;
}

static int
write_reader_offsets(struct tail *t)
{
	uint32_t group;
	int status = -1;

	for (unsigned i = 0; status < 0 && tail_select_group_at(t, i, &group);
	     i++)
		status = commit_offsets(t, group);
	plan_renewal(t, RENEW_MS);
	return status;
}

/* A failure does not end the command, because the position lasts for days. */
static void
renew_reader_offsets(struct tail *t)
{
	uint32_t group;

	plan_renewal(t, RENEW_MS);
	for (unsigned i = 0; tail_select_group_at(t, i, &group); i++) {
		struct client_answer a = {.status = WIRE_OK};
		struct mp_buf b = {0};

		cli_restart_timeout(t->cli);
		if (put_commit(&b, t, group, true) > 0 &&
		    cli_try_call(t->cli, "stream.commit", &b, CLIENT_SESSION,
			UINT32_MAX, &a) != WIRE_OK)
			plan_renewal(t, RENEW_AGAIN_MS);
		else
			note_commit(t, group);
		mp_buf_release(&b);
		mp_buf_release(&a.result);
	}
}

int
tail_store_offsets(struct tail *t)
{
	int status;

	/* After an error of the output, the offsets are too far ahead. */
	if (!output_ok())
		return -1;
	if (!t->is_unsaved) {
		if (t->parts > 0 && boot_ns() >= t->renew_ns)
			renew_reader_offsets(t);
		return -1;
	}
	t->is_unsaved = false;
	status = t->options->reader != NULL   ? write_reader_offsets(t)
		 : t->options->cursor != NULL ? write_offsets_file(t)
					      : -1;
	watch_raise_signal(&t->watch);
	return status;
}

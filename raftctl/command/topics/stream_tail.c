/*
 * stream_tail.c - the `tail` command for stream groups.
 */
#include "raftctl/command/topics/stream_tail.h"

#include <bsd/stdlib.h> /* arc4random() before glibc 2.36 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "raftctl/command/keys/position_file.h"
#include "raftctl/command/keys/watch_changes.h"
#include "raftctl/command/members/query_members.h"
#include "raftctl/command/process/defer_signals.h"
#include "raftctl/command/topics/found_batch.h"
#include "raftctl/command/topics/kafka_batch.h"
#include "raftctl/command/topics/kafka_topic.h"
#include "raftctl/command/topics/offset_origin.h"
#include "raftctl/lib/base/array.h"
#include "raftctl/lib/base/clock.h"
#include "raftctl/lib/base/point_in_time.h"
#include "raftctl/lib/base/units.h"
#include "raftctl/lib/wire/topic_part.h"

#define WAIT_MS 500  /* how long a server may wait for new records */
#define RETRY_MS 100 /* pause before a retry */
#define YEAR_10000_MS UINT64_C(253402300800000)
#define LINES_DEFAULT 10
/*
 * A group that a server of version 1.16 holds below the floor deletes a
 * position that is not written for a week.  A reader therefore also writes an
 * unchanged position: at its start, and then at this interval.
 */
#define RENEW_MS (UINT64_C(24) * 3600 * 1000)
#define RENEW_AGAIN_MS (10 * 60 * 1000) /* after a failure */

struct part {
	uint64_t number, start, end;
	uint32_t group; /* in the route; 0: the selected group */
	/* Offset after the last readable record.  It is before `end` after a
	 * recovery, and while a transaction is open. */
	uint64_t stable;
	uint64_t read_end; /* `stable` at the last read of records */
	struct offset_gaps gaps;
	uint64_t next;		     /* offset to read next */
	struct offset_origin origin; /* of `next` */
	/* A new reader begins with the records that exist at its first read.
	 * Until then, deletions before this offset are no loss. */
	uint64_t owed_from;
	/* Skip compacted records until one has at least this time. */
	uint64_t from_ms;
	bool is_counted_back; /* `next` is from -n, not a stored position */
	bool is_stored;	      /* the stored position has this partition */
	bool is_marked;	      /* this process has stored it, with tail.mark */
	uint64_t stored;      /* the offset in that position */
};

struct tail {
	const struct stream_tail_options *options;
	struct cli *cli;
	struct watch watch; /* only runs handlers, and reports losses */
	struct part *part;
	size_t parts, part_cap;
	/* With -p, the lines of the cursor file for other partitions. */
	struct mp_buf other_offsets, other_origins;
	uint64_t left;
	char mark[17]; /* tells its positions from those of other processes */
	/* the topic exists, even if the selected partition does not */
	bool exists;
	bool begun; /* a server has responded */
	bool outage_reported;
	bool has_position; /* a stored position was found */
	/* records were handled since the position was stored */
	bool is_unsaved;
	bool is_discarded; /* the next records were already discarded */
	uint64_t renew_ns; /* in boot_ns(); UINT64_MAX: no stored position */
};

/* ---- calls ------------------------------------------------------------- */

/*
 * If a failed request should be retried, sleep briefly and return true.  Once a
 * server has responded, `tail` keeps retrying during elections and while there
 * is no quorum.  See cli_should_retry().
 */
static bool
wait_for_retry(struct tail *t, enum wire_status status)
{
	if (wire_status_info(status)->retry)
		status = WIRE_UNREACHABLE;
	if (!t->begun || !cli_should_retry(t->cli, status, &t->outage_reported))
		return false;
	cli_sleep(RETRY_MS);
	return true;
}

/* Send a request, and repeat it while no server is available. */
static enum wire_status
call_with_retries(struct tail *t, const char *method,
    const struct mp_buf *params, unsigned flags, struct client_answer *a)
{
	cli_restart_timeout(t->cli);
	while (cli_try_call(t->cli, method, params, flags, UINT32_MAX, a) !=
		   WIRE_OK &&
	       wait_for_retry(t, a->status)) {
		mp_buf_release(&a->result);
		cli_restart_timeout(t->cli);
	}
	return a->status;
}

/* Return a negative number if the command should continue, else its status. */
static int
check_answer(struct tail *t, const struct client_answer *a)
{
	const enum wire_status status = a->status;

	t->is_discarded = status == WIRE_ABSENT && t->begun;
	if (t->is_discarded)
		return -1;
	if (status != WIRE_OK)
		return cli_error(t->cli, &a->error);
	t->begun = true;
	t->outage_reported = false;
	return -1;
}

/* Send a request, release params, and return as check_answer(). */
static int
call_stream(struct tail *t, const char *method, struct mp_buf *params,
    struct client_answer *a)
{
	(void)call_with_retries(
	    t, method, params, CLIENT_READ | CLIENT_IN_CLUSTER, a);
	mp_buf_release(params);
	return check_answer(t, a);
}

int
is_stream_group(struct cli *cli)
{
	struct client_answer a;
	struct mp_span kind = {NULL, 0};
	struct mp_map m;
	struct mp_cur c;
	int is = -1;

	/* Without -g, group 1 is selected, which is not a stream group. */
	if (client_group(cli->group) == NULL)
		return 0;
	if (cli_call(cli, "status", NULL, CLIENT_READ | CLIENT_ANY_SERVER,
		&a) == WIRE_OK) {
		c = mp_cur(a.result.data, a.result.len);
		is = mp_read_mapping(&c, &m) == 0 &&
		     mp_opt_bytes(&m, "kind", &kind, 32) == 0 &&
		     mp_span_eq(kind, "streams");
	} else {
		cli->status = wire_status_info(a.status)->exit;
	}
	mp_buf_release(&a.result);
	return is;
}

static int
fail_bad_response(struct tail *t)
{
	return cli_fail(t->cli, WIRE_PROTOCOL_ERROR,
	    "the response does not match the request");
}

/*
 * Select the group with index i of those that the command reads, and set *group
 * to its value in struct part.  Return false after the last one.
 */
static bool
select_group_at(struct tail *t, unsigned i, uint32_t *group)
{
	struct topic_route *r = t->options->route;

	if (r->layout.parts > 0 && t->options->partition == UINT64_MAX) {
		if (i >= r->layout.groups)
			return false;
		*group = r->layout.group[i];
	} else {
		*group = route_group(r, t->options->partition);
		if (i > 0 || (r->layout.parts > 0 && *group == 0))
			return false;
	}
	route_select(r, *group);
	return true;
}

/* ---- partitions -------------------------------------------------------- */

static int
compare_parts(const void *a, const void *b)
{
	const struct part *x = a, *y = b;

	return (x->number > y->number) - (x->number < y->number);
}

/* Return the partition with this number in a sorted list, or NULL. */
static struct part *
find_part(struct part *list, size_t count, uint64_t number)
{
	const struct part key = {.number = number};

	return count == 0
		   ? NULL
		   : bsearch(&key, list, count, sizeof(key), compare_parts);
}

static bool
is_other_part(const struct tail *t, uint64_t partition)
{
	return t->options->partition != UINT64_MAX &&
	       t->options->partition != partition;
}

static int
add_part(struct tail *t, const struct part *p)
{
	struct part *more;

	if (is_other_part(t, p->number))
		return -1;
	if (route_group(t->options->route, p->number) != p->group)
		return -1; /* Kafka clients read it from another group */
	more = array_grow(t->part, &t->part_cap, t->parts + 1, sizeof(*more));
	if (more == NULL)
		return cli_fail(t->cli, WIRE_BUG, "out of memory");
	t->part = more;
	t->part[t->parts++] = *p;
	return -1;
}

/* Read the partitions of the topic from a response. */
static int
read_topics(struct tail *t, uint32_t group, const struct client_answer *a)
{
	struct mp_cur c = mp_cur(a->result.data, a->result.len), topics, parts;
	uint32_t count, partitions;
	struct mp_span name;
	struct mp_map m;
	int status = -1;

	if (mp_read_mapping(&c, &m) < 0 || mp_get(&m, "topics", &topics) < 0 ||
	    mp_read_array(&topics, &count) < 0)
		return fail_bad_response(t);
	while (count-- > 0) {
		if (mp_read_mapping(&topics, &m) < 0 ||
		    mp_get_bytes(&m, "topic", &name, SIZE_MAX) < 0 ||
		    mp_get(&m, "partitions", &parts) < 0 ||
		    mp_read_array(&parts, &partitions) < 0)
			return fail_bad_response(t);
		if (!mp_span_eq(name, t->options->topic))
			continue;
		t->exists = true;
		while (status < 0 && partitions-- > 0) {
			struct topic_part p;

			if (topic_part_read(&parts, &p) < 0)
				return fail_bad_response(t);
			status = add_part(t, &(struct part){.number = p.number,
						 .group = group,
						 .start = p.start,
						 .end = p.end,
						 .stable = p.stable,
						 .gaps = p.gaps,
						 .next = p.start,
						 .owed_from = p.end});
		}
	}
	return status;
}

static enum wire_status
query_parts(struct tail *t, bool is_brief, struct client_answer *a)
{
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_bin(&b, t->options->topic, strlen(t->options->topic));
	mp_put_map(&b, 1 + is_brief);
	mp_put_kv_u64(&b, "exact", 1);
	if (is_brief)
		mp_put_kv_u64(&b, "brief", 1);
	(void)call_with_retries(t, "stream.topics", &b, CLIENT_READ, a);
	mp_buf_release(&b);
	return a->status;
}

/* Find the partitions of the topic.  A missing topic has no partitions. */
static int
find_parts(struct tail *t)
{
	struct client_answer a;
	uint32_t group;
	int status = -1;

	t->parts = 0;
	for (unsigned i = 0; status < 0 && select_group_at(t, i, &group); i++) {
		/* A wide topic needs the brief form. */
		if (query_parts(t, false, &a) == WIRE_TOO_LARGE) {
			mp_buf_release(&a.result);
			(void)query_parts(t, true, &a);
		}
		status = check_answer(t, &a);
		if (status < 0)
			status = read_topics(t, group, &a);
		mp_buf_release(&a.result);
	}
	if (t->parts > 0)
		qsort(t->part, t->parts, sizeof(*t->part), compare_parts);
	return status;
}

/* ---- position --------------------------------------------------------- */

static void
set_next_offset(struct part *p, uint64_t offset)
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
	struct part *p = find_part(t->part, t->parts, at->partition);

	t->has_position = true;
	if (p != NULL) {
		set_next_offset(p, at->offset);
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

	while (rest != NULL &&
	       origin_parse_line(strsep(&rest, "\n"), &partition, &origin)) {
		struct part *p = find_part(t->part, t->parts, partition);

		if (p != NULL)
			p->origin = origin;
		else if (is_other_part(t, partition))
			origin_put_line(&t->other_origins, partition, &origin);
	}
	free(text);
}

/*
 * Read lines of "PARTITION OFFSET" from the file.  A missing file is not an
 * error.
 */
static int
read_offsets_file(struct tail *t)
{
	struct position at = {.partition = 0};
	FILE *f = fopen(t->options->cursor, "re");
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
		if (n == 2 && is_other_part(t, at.partition))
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
		return fail_bad_response(t);
	if (count == 0)
		return -1;
	if (mp_read_mapping(&readers, &m) < 0 ||
	    mp_get(&m, "positions", &list) < 0 ||
	    mp_read_array(&list, &positions) < 0)
		return fail_bad_response(t);
	while (status < 0 && positions-- > 0) {
		if (mp_read_array(&list, &fields) < 0 || fields < 4 ||
		    mp_read_bytes(&list, &topic) < 0 ||
		    mp_read_u64(&list, &at.partition) < 0 ||
		    mp_read_u64(&list, &at.offset) < 0 ||
		    mp_read_bytes(&list, &at.mark) < 0)
			return fail_bad_response(t);
		for (; fields > 4; fields--)
			(void)mp_skip(&list);
		if (mp_span_eq(topic, t->options->topic) &&
		    !is_other_part(t, at.partition) &&
		    route_group(t->options->route, at.partition) == group)
			status = cb(t, &at);
	}
	return status;
}

static int
query_offsets(struct tail *t, uint32_t group, position_cb *cb)
{
	struct mp_buf b = {0}, name = {0};
	struct client_answer a;
	int status;

	put_reader_name(&name, t);
	mp_put_array(&b, 2);
	mp_put_bin(&b, name.data, name.len);
	mp_put_map(&b, 0);
	mp_buf_release(&name);
	status = call_stream(t, "stream.positions", &b, &a);
	if (status < 0)
		status = parse_offsets(t, group, &a, cb);
	mp_buf_release(&a.result);
	return status;
}

static int
read_reader_offsets(struct tail *t)
{
	uint32_t group;
	int status = -1;

	for (unsigned i = 0; status < 0 && select_group_at(t, i, &group); i++)
		status = query_offsets(t, group, resume_position);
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
	const struct part *p = find_part(t->part, t->parts, at->partition);

	if (p == NULL || mp_span_eq(at->mark, t->mark))
		return -1;
	if (p->is_stored && at->offset <= p->stored &&
	    (at->offset < p->stored || !p->is_marked || at->mark.len == 0))
		return -1;
	return watch_fail_shared(&t->watch, t->options->reader);
}

static bool
has_moved(const struct part *p)
{
	return !p->is_stored || p->next != p->stored;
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
	int status = -1;

	if (put_commit(&b, t, group, false) > 0) {
		status = query_offsets(t, group, check_position);
		/* Retries are safe, because a commit is idempotent. */
		if (status < 0 && call_with_retries(t, "stream.commit", &b,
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

	for (unsigned i = 0; status < 0 && select_group_at(t, i, &group); i++)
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
	for (unsigned i = 0; select_group_at(t, i, &group); i++) {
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

static int
store_offsets(struct tail *t)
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

/* ---- first records ---------------------------------------------------- */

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
	} while (status != WIRE_OK && wait_for_retry(t, status));
	return ms;
}

static int
find_offset_at(struct tail *t, struct part *p, uint64_t ms)
{
	struct client_answer a;
	struct mp_buf b;
	struct mp_cur c;
	struct mp_map m;
	int status;

	mp_buf_init(&b);
	mp_put_array(&b, 4);
	mp_put_bin(&b, t->options->topic, strlen(t->options->topic));
	mp_put_u64(&b, p->number);
	mp_put_u64(&b, ms);
	p->from_ms = ms;
	mp_put_map(&b, 0);
	route_select(t->options->route, p->group);
	status = call_stream(t, "stream.find", &b, &a);
	c = mp_cur(a.result.data, a.result.len);
	if (status < 0 && (mp_read_mapping(&c, &m) < 0 ||
			      mp_get_u64(&m, "offset", &p->next) < 0))
		status = fail_bad_response(t);
	mp_buf_release(&a.result);
	return status;
}

static int
set_first_offsets(struct tail *t)
{
	struct point_in_time from;
	uint64_t offset, ms;
	int status = -1;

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
	ms = point_in_time_ms(&from, from.is_age ? server_time_ms(t) : 0);
	if (ms >= YEAR_10000_MS)
		return cli_usage(t->cli,
		    "--from is thousands of years away: the number after '@' "
		    "means seconds, not milliseconds");
	for (size_t i = 0; i < t->parts && status < 0; i++)
		status = find_offset_at(t, &t->part[i], ms);
	return status;
}

static void
put_batch_query(struct mp_buf *b, const struct tail *t, const struct part *p,
    uint64_t offset)
{
	mp_put_array(b, 4);
	mp_put_bin(b, t->options->topic, strlen(t->options->topic));
	mp_put_u64(b, p->number);
	mp_put_u64(b, offset);
	mp_put_map(b, 1);
	mp_put_kv_u64(b, "bytes", 1);
}

static int
find_batch(struct tail *t, const struct part *p, uint64_t offset,
    struct found_batch *found)
{
	struct client_answer a;
	struct mp_buf b = {0};
	int status;

	put_batch_query(&b, t, p, offset);
	route_select(t->options->route, p->group);
	status = call_stream(t, "stream.read", &b, &a);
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

		status = find_batch(t, p, p->next, &found);
		end = found.offset;
		if (end <= p->next || end > last)
			break;
		for (last = p->next; status < 0 && low < last;) {
			const uint64_t middle = low + (last - low) / 2;

			status = find_batch(t, p, middle, &found);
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
			set_next_offset(&t->part[i], 0);
}

static int
find_first_records(struct tail *t)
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
		status = read_reader_offsets(t);
	if (status < 0 && t->options->cursor != NULL)
		status = read_offsets_file(t);
	add_later_parts(t);
	/* Without a position, the next run could not notice a loss. */
	if (!t->has_position && t->parts > 0 &&
	    t->part[0].next >= t->part[0].stable)
		t->is_unsaved = true;
	for (size_t i = 0; i < t->parts && status < 0; i++)
		if (t->part[i].is_counted_back)
			status = move_before_gaps(t, &t->part[i]);
	return status;
}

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

/* Report the unread records before `end` in a topic that was deleted. */
static int
leave_deleted_part(struct tail *t, const struct part *p, uint64_t end)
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
	    is_recreated ? leave_deleted_part(t, p, p->read_end) : -1;

	if (status >= 0)
		return status;
	p->next = is_recreated ? 0 : p->start;
	p->owed_from = p->read_end = 0;
	return skip_deleted(t, p, now);
}

/* Correct an offset that is before or after the records of its partition. */
static int
move_into_range(struct tail *t, struct part *p)
{
	struct found_batch b;
	int status;

	if (p->next >= p->start && p->next <= p->end)
		return -1;
	/* Read at the end, which retention cannot remove. */
	status = find_batch(t, p, p->end, &b);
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

/* Like find_batch(), but skip the aborted batches that end before `limit`. */
static int
find_records(struct tail *t, const struct part *p, uint64_t offset,
    uint64_t limit, struct found_batch *b)
{
	int status;

	do {
		status = find_batch(t, p, offset, b);
		offset = MAX(offset + 1, b->offset + b->count);
	} while (status < 0 && b->is_aborted && offset < limit);
	return status;
}

/* Find the last batch that has a record before p->next, if there is any. */
static int
find_batch_before(
    struct tail *t, const struct part *p, struct found_batch *last)
{
	struct found_batch b;

	*last = (struct found_batch){.exists = false};
	for (uint64_t low = p->start, high = p->next; low < high;) {
		const uint64_t middle = low + (high - low) / 2;
		const int status = find_records(t, p, middle, high, &b);

		if (status >= 0 || t->is_discarded)
			return status;
		if (b.before.exists) {
			*last = b;
			low = MAX(middle + 1, b.offset + b.count);
		} else {
			high = middle;
		}
	}
	return -1;
}

/*
 * Judge an offset whose previous record is missing.  If that record was
 * compacted away or aborted, its time lies between those of its neighbors.
 * That is no proof, but another history rarely has such records there.
 */
static int
judge_by_neighbors(
    struct tail *t, const struct part *p, bool is_aborted, bool *is_valid)
{
	struct found_batch last, following;
	int status = find_batch_before(t, p, &last);

	*is_valid = !last.exists; /* the reader can skip nothing */
	if (status >= 0 || t->is_discarded || !last.exists ||
	    !(last.is_compacted || is_aborted) ||
	    last.before.time > p->origin.own_time)
		return status;
	status = find_records(t, p, p->next, p->end, &following);
	if (status >= 0 || t->is_discarded)
		return status;
	*is_valid = following.after.exists
			? following.after.time >= p->origin.own_time
			: is_aborted;
	if (*is_valid)
		cli_warn(t->cli,
		    "offset %" PRIu64 " of partition %" PRIu64
		    " seems to be from before a restore, but the record before "
		    "it is gone: continuing, although earlier records may be "
		    "unread",
		    p->next, p->number);
	return -1;
}

/* Find out whether p->next skips no record of the history `now`. */
static int
judge_offset(struct tail *t, const struct part *p,
    const struct offset_origin *now, bool *is_valid)
{
	const bool is_recovered = origin_is_recovered(&p->origin, now);
	const uint64_t time = p->origin.time;
	struct found_batch b;
	const int status = find_batch(t, p, p->next - 1, &b);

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
		return judge_by_neighbors(t, p, b.is_aborted, is_valid);
	/* A backup has the record before the offset, unless it is too old. */
	*is_valid = b.before.time == p->origin.own_time;
	return -1;
}

/*
 * Move p->next into the history `now`.  If it is not valid there, start again.
 * With t->is_discarded, the partition has changed, and nothing was done.
 */
static int
enter_history(struct tail *t, struct part *p, const struct offset_origin *now)
{
	bool is_valid =
	    p->next <= p->start || origin_continues(&p->origin, now);
	const int status = is_valid ? -1 : judge_offset(t, p, now, &is_valid);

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
			: "another topic of this name");
		return restart_part(t, p, now);
	}
	origin_update(&p->origin, now);
	return -1;
}

/*
 * Note the time of the record before an offset that no read has led to, as with
 * -n 0.  Ignore errors, because the user has not asked for that record.
 */
static void
find_origin_time(struct tail *t, struct part *p)
{
	struct client_answer a;
	struct found_batch found;
	struct mp_buf b = {0};

	put_batch_query(&b, t, p, p->next - 1);
	route_select(t->options->route, p->group);
	cli_restart_timeout(t->cli);
	(void)cli_try_call(t->cli, "stream.read", &b, CLIENT_READ | CLIENT_ONCE,
	    UINT32_MAX, &a);
	found = found_batch_parse(&a, p->next);
	if (found.exists && found.offset < p->next &&
	    origin_continues(&p->origin, &found.origin)) {
		p->origin.time = found.time;
		p->origin.own_time =
		    found.before.exists ? found.before.time : found.time;
	}
	mp_buf_release(&b);
	mp_buf_release(&a.result);
}

/* Check the first offsets, even if their partitions have nothing new. */
static int
check_origins(struct tail *t)
{
	struct found_batch b;
	int status = -1;

	for (size_t i = 0; i < t->parts && status < 0; i++) {
		struct part *p = &t->part[i];

		if (p->next <= p->start)
			continue;
		status = find_batch(t, p, p->next, &b);
		if (status < 0 && !t->is_discarded)
			status = enter_history(t, p, &b.origin);
		if (status < 0 && p->next > p->start && p->origin.time == 0)
			find_origin_time(t, p);
	}
	return status;
}

/* ---- records ----------------------------------------------------------- */

struct entry {
	uint64_t offset, time;
	uint64_t own_time; /* in a batch of Kafka; 0: unknown */
	struct mp_span value;
};

/*
 * Build the key TOPIC/OFFSET, so that a stream record has the same fields as an
 * entry in a key-value group.
 */
static void
print_record_key(char key[512], const struct tail *t, uint64_t offset)
{
	(void)snprintf(key, 512, "%s/%" PRIu64, t->options->topic, offset);
}

static json_t *
stream_record_json(
    const struct tail *t, const struct part *p, const struct entry *e)
{
	char id[24], key[512];
	json_t *j;

	(void)snprintf(id, sizeof(id), "%" PRIu64, e->offset);
	print_record_key(key, t, e->offset);
	j = json_pack("{s:s, s:I, s:I, s:I, s:I, s:I}", "id", id, "rev",
	    (json_int_t)e->offset, "partition", (json_int_t)p->number, "offset",
	    (json_int_t)e->offset, "time", (json_int_t)e->time, "group",
	    (json_int_t)cli_group(t->cli));
	(void)output_set_bytes(
	    j, "key", mp_span(key, strlen(key)), t->cli->encoding);
	(void)output_set_bytes(j, "topic",
	    mp_span(t->options->topic, strlen(t->options->topic)),
	    t->cli->encoding);
	(void)output_set_bytes(j, "value", e->value, t->cli->encoding);
	return j;
}

/*
 * Run the user's command on a record, as if the key TOPIC/OFFSET had changed.
 */
static int
run_record_handler(struct tail *t, const struct part *p, const struct entry *e)
{
	json_t *event = json_pack(
	    "{s:s, s:I}", "type", "put", "rev", (json_int_t)e->offset);
	struct mp_buf b;
	char key[512];
	int status;

	(void)p;
	print_record_key(key, t, e->offset);
	mp_buf_init(&b);
	mp_put_map(&b, 2);
	mp_put_kv_bin(&b, "key", key, strlen(key));
	mp_put_kv_bin(&b, "value", e->value.p, e->value.len);
	t->watch.raw = mp_span(b.data, b.len);
	status = watch_run_handler(&t->watch, event);
	mp_buf_release(&b);
	json_decref(event);
	return status;
}

/*
 * Print a record, or pass it to the user's handler.  Return a negative number
 * if the command should continue, else the exit status.
 */
static int
process_record(struct tail *t, struct part *p, const struct entry *e)
{
	int status = -1;

	if (e->offset < p->next)
		/* Skip this record.  It was sent only because it is in the same
		 * entry as a requested record. */
		return -1;
	/* Stop now, because a slow reader may need too long for the rest of the
	 * response.  store_offsets() raises the signal. */
	if (signals_deferred() != 0)
		return 0;
	if (t->options->handler == NULL && t->watch.stores_position)
		signals_defer();
	if (t->options->handler != NULL) {
		status = run_record_handler(t, p, e);
	} else if (cli_wants_record(t->cli)) {
		cli_print_record(t->cli, stream_record_json(t, p, e), NULL);
	} else {
		output_bytes(e->value.p, e->value.len);
		output_bytes("\n", 1);
	}
	if (status >= 0)
		return status;
	p->next = e->offset + 1;
	p->origin.time = e->time;
	p->origin.own_time = e->own_time != 0 ? e->own_time : e->time;
	p->from_ms = 0;
	t->is_unsaved = true;
	if (t->left != UINT64_MAX && --t->left == 0)
		return 0;
	return t->options->handler != NULL ? store_offsets(t) : -1;
}

/* A record batch that a Kafka client has written. */
struct batch {
	struct tail *tail;
	struct part *part;
	struct entry entry;
	uint64_t offset;
	bool is_compacted; /* contains records of many appends */
};

static int
process_batched_record(
    void *ctx, uint64_t place, int64_t time, struct mp_span value)
{
	struct batch *b = ctx;

	b->entry.offset = b->offset + place;
	b->entry.value = value;
	b->entry.own_time = time > 0 ? (uint64_t)time : 0;
	if (b->is_compacted && time > 0) {
		b->entry.time = (uint64_t)time;
		if (b->entry.time < b->part->from_ms)
			return -1;
	}
	return process_record(b->tail, b->part, &b->entry);
}

static int
process_entry(struct tail *t, struct part *p, struct mp_map *m)
{
	struct entry e = {.own_time = 0};
	struct mp_cur values;
	uint64_t count;
	uint32_t n = 1;
	bool is_aborted = false;
	int status = -1;

	if (mp_opt_bool(m, "aborted", &is_aborted) < 0 ||
	    mp_get_u64(m, "offset", &e.offset) < 0 ||
	    mp_get_u64(m, "count", &count) < 0 ||
	    mp_get_u64(m, "time", &e.time) < 0)
		return fail_bad_response(t);
	if (mp_get_bytes(m, "data", &e.value, SIZE_MAX) == 0) {
		struct batch b = {t, p, e, e.offset, false};

		(void)mp_opt_bool(m, "compacted", &b.is_compacted);
		if (!is_aborted)
			status = read_kafka_batch(
			    e.value, count, process_batched_record, &b);
		if (status == -ENOMEM)
			return cli_fail(t->cli, WIRE_BUG, "out of memory");
		/* If the bytes are not a batch, or if they cannot be
		 * decompressed, treat them as a single record. */
		if (status == -EBADMSG || status == -ENOTSUP ||
		    status == -EFBIG)
			status = process_record(t, p, &e);
		if (status < 0 && p->next < e.offset + count) {
			p->next = e.offset + count;
			p->origin.time = p->origin.own_time = e.time;
			/* Their later deletion must not look like a loss. */
			t->is_unsaved = true;
		}
		return status;
	}
	if (mp_get(m, "values", &values) < 0 || mp_read_array(&values, &n) < 0)
		return fail_bad_response(t);
	for (; n > 0 && status < 0; n--, e.offset++) {
		if (mp_read_bytes(&values, &e.value) < 0)
			return fail_bad_response(t);
		status = process_record(t, p, &e);
	}
	return status;
}

/*
 * Read and handle the next entries of a partition.  Wait at most wait_ms for
 * them, and set *any if entries were read.
 */
static int
read_part(struct tail *t, struct part *p, uint64_t wait_ms, bool *any)
{
	struct client_answer a;
	struct mp_cur c, entries;
	struct mp_buf b;
	struct mp_map m;
	const uint64_t offset = p->next;
	uint32_t count = 0;
	int status;

	mp_buf_init(&b);
	mp_put_array(&b, 4);
	mp_put_bin(&b, t->options->topic, strlen(t->options->topic));
	mp_put_u64(&b, p->number);
	mp_put_u64(&b, offset);
	mp_put_map(&b, 1);
	mp_put_kv_u64(&b, "wait", wait_ms);
	route_select(t->options->route, p->group);
	status = call_stream(t, "stream.read", &b, &a);
	if (t->is_discarded) {
		mp_buf_release(&a.result);
		return -1;
	}
	c = mp_cur(a.result.data, a.result.len);
	if (status < 0 && (mp_read_mapping(&c, &m) < 0 ||
			      mp_get_u64(&m, "start", &p->start) < 0 ||
			      mp_get_u64(&m, "end", &p->end) < 0 ||
			      mp_get(&m, "entries", &entries) < 0 ||
			      mp_read_array(&entries, &count) < 0))
		status = fail_bad_response(t);
	if (status < 0) {
		const struct offset_origin now =
		    origin_of_result(&m, a.cluster);

		status = enter_history(t, p, &now);
		p->stable = p->read_end = p->end;
		p->owed_from = 0;
	}
	*any |= count > 0 || p->next != offset;
	if (p->next != offset || t->is_discarded)
		count = 0;
	while (status < 0 && count-- > 0) {
		if (mp_read_mapping(&entries, &m) < 0)
			status = fail_bad_response(t);
		else
			status = process_entry(t, p, &m);
	}
	mp_buf_release(&a.result);
	if (t->options->handler == NULL && !output_flush())
		status = 0;
	if (status <= 0) {
		int stored = store_offsets(t);

		status = stored >= 0 ? stored : status;
	}
	return status;
}

/* Give a reloaded partition the position of `old`, or NULL if it is new. */
static void
keep_position(struct part *p, const struct part *old)
{
	struct part kept = {.number = p->number};

	if (old != NULL)
		kept = *old;
	kept.group = p->group;
	kept.start = p->start;
	kept.end = p->end;
	kept.stable = p->stable;
	kept.gaps = p->gaps;
	*p = kept;
}

/*
 * Reload the topic's partitions, and keep their positions.  Check all of them
 * even after a loss, so that the messages name all lost records.
 */
static int
update_parts(struct tail *t)
{
	const int loss = wire_status_info(WIRE_COMPACTED)->exit;
	struct part *before = t->part;
	const size_t parts = t->parts;
	int status;

	t->part = NULL;
	t->part_cap = 0;
	status = find_parts(t);
	if (status >= 0) {
		free(before);
		return status;
	}
	for (size_t k = 0; k < parts; k++)
		if (find_part(t->part, t->parts, before[k].number) == NULL &&
		    leave_deleted_part(t, &before[k], before[k].stable) >= 0)
			status = loss;
	for (size_t i = 0; i < t->parts && (status < 0 || status == loss);
	     i++) {
		struct part *p = &t->part[i];
		int moved;

		keep_position(p, find_part(before, parts, p->number));
		moved = move_into_range(t, p);
		status = moved >= 0 ? moved : status;
	}
	free(before);
	return status;
}

static int
read_parts(struct tail *t)
{
	bool any = true;
	int status = -1;

	while (status < 0 && (any || t->options->follow)) {
		bool had = any;

		any = false;
		if (t->options->handler == NULL && !output_is_read())
			return 0;
		if (t->options->follow && !had) {
			route_refresh(t->options->route);
			status = update_parts(t);
		}
		for (size_t i = 0; i < t->parts && status < 0; i++) {
			struct part *p = &t->part[i];
			uint64_t wait_ms = t->options->follow && !had && !any &&
						   i + 1 == t->parts
					       ? WAIT_MS
					       : 0;

			if (t->options->follow || p->next < p->end)
				status = read_part(t, p, wait_ms, &any);
			if (t->is_discarded)
				break;
		}
		if (status < 0 && t->is_discarded) {
			status = update_parts(t);
			any = true;
		}
		if (status < 0 && t->parts == 0 && t->options->follow)
			cli_sleep(RETRY_MS);
	}
	return status;
}

/*
 * Check that the requested partition exists.  Partition 0 of a missing topic is
 * valid, because the first record creates it.  With -f, a missing partition is
 * not an error: wait for it to appear.
 */
static int
check_partition(struct tail *t)
{
	uint64_t n = t->options->partition;

	if (n == UINT64_MAX || t->parts > 0 || (!t->exists && n == 0))
		return -1;
	if (!t->options->follow)
		return cli_fail(t->cli, WIRE_ABSENT,
		    "there is no partition %" PRIu64 " of topic '%.100s'", n,
		    t->options->topic);
	fprintf(stderr,
	    "raftctl: there is no partition %" PRIu64
	    " of topic '%s' yet: waiting for it\n",
	    n, t->options->topic);
	return -1;
}

/*
 * Fail if Kafka clients read this partition from a different group than the
 * selected group.  If the selected group also has records of the topic, print a
 * note instead of failing, because an earlier release may have appended records
 * to the wrong group.
 */
static int
check_kafka_group(struct tail *t)
{
	uint64_t n =
	    t->options->partition == UINT64_MAX ? 0 : t->options->partition;
	struct registry_group home;
	int elsewhere = is_in_other_group(t->cli, t->options->topic, n, &home);

	if (elsewhere <= 0)
		return elsewhere < 0 ? t->cli->status : -1;
	if (t->parts == 0)
		return fail_other_group(t->cli, t->options->topic, n, &home);
	if (t->part[0].number == n)
		note_other_group(t->options->topic, n, &home);
	return -1;
}

int
tail_stream(const struct stream_tail_options *options)
{
	struct tail t = {.options = options,
	    .cli = options->cli,
	    .left = options->left,
	    .renew_ns = UINT64_MAX,
	    .watch = {.cli = options->cli,
		.handler = options->handler,
		.resync = options->resync,
		.stores_position =
		    options->cursor != NULL || options->reader != NULL,
		.write_input = watch_write_value}};
	int status = find_parts(&t);

	(void)snprintf(t.mark, sizeof(t.mark), "%08" PRIx32 "%08" PRIx32,
	    arc4random(), arc4random());
	if (status < 0 && options->route->layout.parts == 0)
		status = check_kafka_group(&t);
	if (status < 0)
		status = check_partition(&t);
	if (status < 0)
		status = find_first_records(&t);
	if (status < 0)
		status = update_parts(&t);
	if (status < 0 && (options->cursor != NULL || options->follow))
		status = check_origins(&t);
	if (status < 0)
		status = store_offsets(&t);
	if (status < 0)
		status = read_parts(&t);
	free(t.part);
	mp_buf_release(&t.other_offsets);
	mp_buf_release(&t.other_origins);
	watch_raise_signal(&t.watch);
	return status < 0 ? 0 : status;
}

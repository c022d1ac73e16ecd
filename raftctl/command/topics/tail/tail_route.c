/*
 * tail_route.c - protect a reader without -g when the name of its topic changes
 * its meaning.
 */
#include "raftctl/command/topics/tail/tail_route.h"

#include <stdio.h>
#include <string.h>

#include "raftctl/lib/base/text/text_file.h"

/* ---- the group of a position --------------------------------------------- */

enum home { HOME_NONE, HOME_ENTRIES, HOME_KAFKA };

static enum home
find_cursor_home(const char *path)
{
	char text[64], separator = '\0';

	(void)sscanf(
	    text_peek(text, sizeof(text), "%s", path), "%*[0-9]%c", &separator);
	return separator == '-'	  ? HOME_ENTRIES
	       : separator == ' ' ? HOME_KAFKA
				  : HOME_NONE;
}

bool
has_entry_cursor(const struct watch *w)
{
	return w->cursor != NULL && find_cursor_home(w->cursor) == HOME_ENTRIES;
}

/* Find out whether a group of the Kafka topic has a position of the reader. */
static enum wire_status
find_offsets(struct topic_route *r, const char *reader, enum home *home,
    struct client_answer *a)
{
	struct mp_buf b = {0};

	mp_put_array(&b, 2);
	mp_put_bin(&b, reader, strlen(reader));
	mp_put_map(&b, 0);
	route_select(r, route_group(r, 0));
	if (cli_try_call(r->cli, "stream.positions", &b, CLIENT_READ,
		UINT32_MAX, a) == WIRE_OK) {
		struct mp_cur c = mp_cur(a->result.data, a->result.len);
		struct mp_map m;
		uint32_t count;

		if (mp_read_mapping(&c, &m) == 0 &&
		    mp_get(&m, "readers", &c) == 0 &&
		    mp_read_array(&c, &count) == 0 && count > 0)
			*home = HOME_KAFKA;
	}
	mp_buf_release(&b);
	mp_buf_release(&a->result);
	return a->status;
}

static enum wire_status
find_reader_home(struct topic_route *r, const char *reader, enum home *home,
    struct client_answer *a)
{
	struct mp_cur c;

	(void)cli_try_get(r->cli, reader, UINT32_MAX, a);
	c = mp_cur(a->result.data, a->result.len);
	if (a->status == WIRE_OK && mp_peek(&c) != MP_NIL)
		*home = HOME_ENTRIES;
	mp_buf_release(&a->result);
	if (a->status == WIRE_OK && *home == HOME_NONE && r->is_shadowed)
		(void)find_offsets(r, reader, home, a);
	/* The reader has no position where it has no rights, or no group. */
	return a->status == WIRE_DENIED || a->status == WIRE_USAGE ? WIRE_OK
								   : a->status;
}

int
choose_reader_route(struct topic_route *r, const struct watch *w)
{
	enum home home = HOME_NONE;
	struct client_answer a;
	enum wire_status st = route_find_hidden(r, 0, &a);

	if (st == WIRE_OK && r->layout.parts > 0 && w->position_key != NULL)
		st = find_reader_home(r, w->position_key, &home, &a);
	else if (r->layout.parts > 0 && w->cursor != NULL)
		home = find_cursor_home(w->cursor);
	if (st != WIRE_OK)
		return cli_error(r->cli, &a.error);
	if (r->is_shadowed && home == HOME_KAFKA)
		return fail_hidden_topic(r);
	if (r->is_shadowed || home == HOME_ENTRIES)
		route_hide(r);
	return -1;
}

int
fail_hidden_topic(const struct topic_route *r)
{
	return cli_fail(r->cli, WIRE_USAGE,
	    "entries in group 1 now hide the Kafka topic '%.60s': read them "
	    "with 'raftctl -g 1 tail', and delete them with 'raftctl -g 1 "
	    "topic rm'",
	    r->topic);
}

/* ---- records in the other topic ------------------------------------------ */

enum stray { STRAY_NONE, STRAY_FOUND, STRAY_UNKNOWN };

/* Call a method for partition 0, the only one that `append` has in group 1. */
static bool
call_partition(struct topic_route *r, const char *method, uint64_t number,
    struct client_answer *a, struct mp_map *result)
{
	struct mp_buf b = {0};
	struct mp_cur c;

	mp_put_array(&b, 4);
	mp_put_bin(&b, r->topic, strlen(r->topic));
	mp_put_u64(&b, 0);
	mp_put_u64(&b, number);
	mp_put_map(&b, 0);
	mp_buf_release(&a->result);
	(void)cli_try_call(r->cli, method, &b, CLIENT_READ, UINT32_MAX, a);
	mp_buf_release(&b);
	c = mp_cur(a->result.data, a->result.len);
	return a->status == WIRE_OK && mp_read_mapping(&c, result) == 0;
}

/* Search a result of stream.read.  Kafka's clients write no `values`. */
static enum stray
search_batches(const struct mp_map *result, uint64_t *next)
{
	uint64_t end, offset, records;
	struct mp_cur c, values;
	struct mp_map m;
	uint32_t count;

	if (mp_get_u64(result, "end", &end) < 0 ||
	    mp_get(result, "entries", &c) < 0 || mp_read_array(&c, &count) < 0)
		return STRAY_UNKNOWN;
	while (count-- > 0 && mp_read_mapping(&c, &m) == 0 &&
	       mp_get_u64(&m, "offset", &offset) == 0 &&
	       mp_get_u64(&m, "count", &records) == 0) {
		if (mp_get(&m, "values", &values) == 0)
			return STRAY_FOUND;
		*next = offset + records;
	}
	return *next < end ? STRAY_UNKNOWN : STRAY_NONE;
}

/* Read only one response, because the Kafka topic can have any size. */
static enum stray
search_partition(struct topic_route *r, uint64_t *next, struct client_answer *a)
{
	enum stray found = STRAY_UNKNOWN;
	struct mp_map m;

	route_select(r, route_group(r, 0));
	if (*next == 0 && call_partition(r, "stream.find", 0, a, &m))
		(void)mp_get_u64(&m, "offset", next);
	if (a->status == WIRE_ABSENT) /* it has never had a record */
		found = STRAY_NONE;
	else if (a->status == WIRE_OK &&
		 call_partition(r, "stream.read", *next, a, &m))
		found = search_batches(&m, next);
	mp_buf_release(&a->result);
	return found;
}

int
check_stray_records(struct watch *w, const char *topic, uint64_t *offset)
{
	struct topic_route r = {.cli = w->cli, .topic = topic};
	struct client_answer a = {.status = WIRE_OK};
	enum stray found = STRAY_NONE;

	if (!w->was_emptied)
		return -1;
	cli_restart_timeout(w->cli);
	a.status =
	    route_find_hidden(&r, w->only_existing ? 0 : CLIENT_ONCE, &a);
	if (a.status == WIRE_OK && r.layout.parts > 0)
		found = search_partition(&r, offset, &a);
	route_release(&r);
	if (wire_status_info(a.status)->retry) /* -f tries again */
		return w->only_existing ? cli_error(w->cli, &a.error) : -1;
	w->was_emptied = w->checked_rev != 0;
	if (found == STRAY_NONE)
		return -1;
	return cli_fail(w->cli, WIRE_USAGE,
	    "'append' %s written to the Kafka topic '%.60s' while group 1 had "
	    "no such entries: give -g 1 to this reader and the writers, or "
	    "start without a position to read the Kafka topic",
	    found == STRAY_FOUND ? "has" : "may have", topic);
}

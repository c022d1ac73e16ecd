/*
 * callstream.c - read calls of a stream group.
 */
#include "loadgen/judge/history/callstream.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define TOPIC_LEN_MAX 255u

void
streams_release(struct streams *s, struct membudget *b)
{
	membudget_free(b, s->calls, s->calls_cap * sizeof(*s->calls));
	membudget_free(b, s->spans, s->spans_cap * sizeof(*s->spans));
	intern_release(&s->contents);
	*s = (struct streams){.calls = NULL};
}

/* Get the ID of a partition name such as "topic/3". */
static int
add_partition_name(
    const struct event *e, uint32_t topic, uint64_t number, uint32_t *id)
{
	const struct intern_item *k = &e->h->keys.items[topic];
	char text[TOPIC_LEN_MAX + 24];
	int len;

	if (k->len > TOPIC_LEN_MAX)
		return event_bad(e, "the name of a topic is too long");
	len = snprintf(text, sizeof(text), "%.*s/%llu", (int)k->len,
	    (const char *)k->data, (unsigned long long)number);
	/* Copy the topic name again, because snprintf() stops at a NUL byte. */
	if (k->len > 0)
		memcpy(text, k->data, k->len);
	return intern_add(&e->h->keys, text, (size_t)len, id);
}

/*
 * Get the ID for the content of an entry.  The content is either a block of
 * data plus a record count, or a list of values.
 */
static int
add_content(const struct event *e, const json_t *data, const json_t *values,
    uint64_t count, uint32_t *content)
{
	size_t n = values != NULL ? json_array_size(values) : 1, i;
	struct calls *h = e->h;
	uint32_t *ids = membudget_alloc(h->budget, (n + 1) * sizeof(*ids));
	int err = 0;

	if (ids == NULL)
		return -ENOMEM;
	ids[0] = values != NULL ? 0 : (uint32_t)count;
	for (i = 0; i < n && err == 0; i++)
		err = event_bytes(e, &h->values,
		    values != NULL ? json_array_get(values, i) : data,
		    &ids[i + 1]);
	if (err == 0)
		err = intern_add(
		    &h->streams.contents, ids, (n + 1) * sizeof(*ids), content);
	membudget_free(h->budget, ids, (n + 1) * sizeof(*ids));
	return err;
}

/* ---- requests ------------------------------------------------------------ */

static int
read_number(const struct event *e, json_t *params, size_t i, const char *what,
    uint64_t *n)
{
	const json_t *v = json_array_get(params, i);

	if (!json_is_integer(v) || json_integer_value(v) < 0)
		return errtext(e->et, -EBADMSG, "the %s is not a number", what);
	*n = (uint64_t)json_integer_value(v);
	return 0;
}

static int
read_options(const struct event *e, json_t *options, struct stream_call *s)
{
	static const char *const names[] = {"group", "read", "max_stale",
	    "session", "seq", "ack", "since", "partition", "count", "time",
	    "producer", "epoch", "bytes", "wait", "least", "limit", "after",
	    "retention_ms", "retention_bytes"};
	const char *name;
	json_t *v;
	size_t i;
	int err;

	json_object_foreach(options, name, v)
	{
		for (i = 0; i < sizeof(names) / sizeof(names[0]); i++)
			if (strcmp(name, names[i]) == 0)
				break;
		if (i == sizeof(names) / sizeof(names[0]))
			return errtext(e->et, -EBADMSG,
			    "calls with the option \"%.40s\" are not supported",
			    name);
	}
	s->is_numbered = json_object_get(options, "producer") != NULL;
	if (!s->is_numbered)
		return 0;
	err = event_number(e, options, "producer", &s->producer);
	if (err == 0)
		err = event_number(e, options, "epoch", &s->epoch);
	return err < 0 ? err : event_number(e, options, "seq", &s->seq);
}

static int
read_stream_append(const struct event *e, json_t *params, struct stream_call *s)
{
	json_t *values = json_array_get(params, 1);
	int err;

	if (e->c->method == CALL_RECORDS) {
		if (!json_is_array(values) || json_array_size(values) == 0)
			return event_bad(e, "an append has no values");
		s->count = json_array_size(values);
		return add_content(e, NULL, values, s->count, &s->content);
	}
	s->count = 1;
	err = event_number(e, json_array_get(params, 3), "count", &s->count);
	return err < 0 ? err
		       : add_content(e, json_array_get(params, 2), NULL,
			     s->count, &s->content);
}

int
stream_request(const struct event *e, json_t *params)
{
	static const uint8_t options_at[] = {2, 3, 2, 3, 3, 1, 0};
	struct streams *all = &e->h->streams;
	unsigned m = e->c->method;
	json_t *options = json_array_get(params, options_at[m - CALL_RECORDS]);
	struct stream_call s = {.topic = HISTORY_NULL, .part = HISTORY_NULL};
	uint64_t partition = 0;
	int err = read_options(e, options, &s);

	if (err == 0 && m != CALL_PRODUCER)
		err = event_bytes(
		    e, &e->h->keys, json_array_get(params, 0), &s.topic);
	if (err == 0 && m == CALL_RECORDS)
		err = event_number(e, options, "partition", &partition);
	else if (err == 0 &&
		 (m == CALL_BATCH || m == CALL_TRIM || m == CALL_READ))
		err = read_number(e, params, 1, "partition", &partition);
	if (err == 0 && m != CALL_MAKE && m != CALL_TOPICS &&
	    m != CALL_PRODUCER)
		err = add_partition_name(e, s.topic, partition, &s.part);
	if (err == 0 && (m == CALL_RECORDS || m == CALL_BATCH))
		err = read_stream_append(e, params, &s);
	if (err == 0 && (m == CALL_TRIM || m == CALL_READ))
		err = read_number(e, params, 2, "offset", &s.offset);
	/* If the request has the option "after", the response may omit the
	 * requested topic. */
	if (m == CALL_TOPICS && json_object_get(options, "after") != NULL)
		s.topic = HISTORY_NULL;
	if (err == 0)
		err = membudget_reserve(e->h->budget, &all->calls,
		    e->h->calls_n, &all->calls_cap, sizeof(s));
	/* Allocate all->spans now, because even a call without spans refers to
	 * the end of this array. */
	if (err == 0)
		err = membudget_reserve(e->h->budget, &all->spans, all->spans_n,
		    &all->spans_cap, sizeof(*all->spans));
	if (err == 0)
		all->calls[e->h->calls_n] = s;
	return err;
}

/* ---- responses ----------------------------------------------------------- */

/* Read a number that a response must contain. */
static int
read_required(const struct event *e, json_t *o, const char *name, uint64_t *n)
{
	const json_t *v = json_object_get(o, name);

	if (v == NULL || json_is_null(v))
		return errtext(
		    e->et, -EBADMSG, "the response has no \"%s\"", name);
	return event_number(e, o, name, n);
}

static int
add_span(const struct event *e, const struct stream_span *span)
{
	struct streams *all = &e->h->streams;
	int err = membudget_reserve(e->h->budget, &all->spans, all->spans_n,
	    &all->spans_cap, sizeof(*span));

	if (err == 0)
		all->spans[all->spans_n++] = *span;
	return err;
}

/* Find out whether the first value of an entry consists of zeros. */
static int
find_blank(const struct event *e, json_t *values, bool *is_blank)
{
	const struct intern_item *first;
	uint32_t id;
	int err;

	if (json_array_size(values) == 0)
		return 0;
	err = event_bytes(e, &e->h->values, json_array_get(values, 0), &id);
	if (err < 0 || id == HISTORY_NULL)
		return err;
	first = &e->h->values.items[id];
	*is_blank = true;
	for (size_t i = 0; i < first->len; i++)
		*is_blank = *is_blank && first->data[i] == 0;
	return 0;
}

static int
read_entry(const struct event *e, const struct stream_call *call, json_t *o)
{
	struct stream_span s = {.part = call->part};
	int err = read_required(e, o, "offset", &s.offset);

	if (err == 0)
		err = read_required(e, o, "count", &s.count);
	if (err == 0)
		err = add_content(e, json_object_get(o, "data"),
		    json_object_get(o, "values"), s.count, &s.what);
	if (err == 0 && s.offset < call->start)
		err = find_blank(e, json_object_get(o, "values"), &s.is_blank);
	return err < 0 ? err : add_span(e, &s);
}

static int
read_topic(const struct event *e, json_t *o, bool is_limited)
{
	json_t *part;
	size_t i;
	uint32_t topic;
	int err =
	    event_bytes(e, &e->h->keys, json_object_get(o, "topic"), &topic);

	if (!json_is_null(json_object_get(o, "retention_ms")) ||
	    !json_is_null(json_object_get(o, "retention_bytes")))
		is_limited = true;
	json_array_foreach(json_object_get(o, "partitions"), i, part)
	{
		struct stream_span s = {
		    .what = topic, .is_limited = is_limited};
		uint64_t number = 0, end = 0;

		if (err == 0)
			err = read_required(e, part, "partition", &number);
		if (err == 0)
			err = read_required(e, part, "start", &s.offset);
		if (err == 0)
			err = read_required(e, part, "end", &end);
		if (err == 0 && end < s.offset)
			err = event_bad(e, "the \"end\" of a partition is "
					   "lower than its \"start\"");
		s.count = end - s.offset;
		if (err == 0)
			err = add_partition_name(e, topic, number, &s.part);
		if (err == 0)
			err = add_span(e, &s);
	}
	return err;
}

static int
read_stream_list(const struct event *e, json_t *result, struct stream_call *s)
{
	bool is_read = e->c->method == CALL_READ;
	json_t *list = json_object_get(result, is_read ? "entries" : "topics");
	bool is_limited =
	    !json_is_null(json_object_get(result, "retention_ms")) ||
	    !json_is_null(json_object_get(result, "retention_bytes"));
	uint32_t first = (uint32_t)e->h->streams.spans_n;
	json_t *o;
	size_t i;
	int err = 0;

	if (!json_is_array(list))
		return event_bad(e, is_read ? "the response has no \"entries\""
					    : "the response has no \"topics\"");
	json_array_foreach(list, i, o)
	{
		if (err == 0)
			err = is_read ? read_entry(e, s, o)
				      : read_topic(e, o, is_limited);
	}
	s->spans = first;
	s->spans_n = (uint32_t)e->h->streams.spans_n - first;
	return err;
}

static struct stream_call *
get_stream_call(const struct event *e)
{
	return &e->h->streams.calls[e->c - e->h->calls];
}

bool
stream_is_numbered(const struct event *e)
{
	return call_is_stream(e->c) && get_stream_call(e)->is_numbered;
}

int
stream_result(const struct event *e, json_t *result)
{
	struct stream_call *s = get_stream_call(e);
	json_t *yes = json_object_get(result, "succeeded");
	int err = event_number(e, result, "rev", &e->c->rev);

	e->c->succeeded = yes == NULL || json_is_true(yes);
	if (err < 0 || !e->c->succeeded)
		return err;
	switch (e->c->method) {
	case CALL_RECORDS:
	case CALL_BATCH:
		err = read_required(e, result, "offset", &s->offset);
		return err < 0 ? err
			       : read_required(e, result, "start", &s->start);
	case CALL_TRIM:
		return read_required(e, result, "start", &s->start);
	case CALL_PRODUCER:
		return read_required(e, result, "producer", &s->producer);
	case CALL_READ:
		err = read_required(e, result, "start", &s->start);
		if (err == 0)
			err = read_required(e, result, "end", &s->end);
		return err < 0 ? err : read_stream_list(e, result, s);
	case CALL_TOPICS:
		return read_stream_list(e, result, s);
	default:
		return 0;
	}
}

/*
 * call_history.c - read a history of complete requests and responses.
 */
#include "loadgen/judge/history/call_history.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "loadgen/judge/history/callstream.h"
#include "raftctl/lib/base/text/base64.h"

#define TOPIC_LEN_MAX 4096u
/*
 * If several threads write a history, an event can have an earlier time than
 * the previous event.  If the difference exceeds this limit, assume that the
 * clock was set back.
 */
#define CLOCK_BACK_NS 5000000u

static const char *const methods[CALL_METHODS] = {"put", "delete", "append",
    "txn", "get", "list", "watch.next", "lock", "unlock", "lease.renew",
    "append", "stream.append", "stream.create", "stream.trim", "stream.read",
    "stream.topics", "stream.producer"};

void
calls_init(struct calls *h, struct membudget *budget)
{
	memset(h, 0, sizeof(*h));
	h->budget = budget;
	intern_init(&h->keys, budget);
	intern_init(&h->values, budget);
	intern_init(&h->streams.contents, budget);
}

void
calls_release(struct calls *h)
{
	membudget_free(h->budget, h->calls, h->calls_cap * sizeof(*h->calls));
	membudget_free(h->budget, h->parts, h->parts_cap * sizeof(*h->parts));
	membudget_free(
	    h->budget, h->records, h->records_cap * sizeof(*h->records));
	membudget_free(h->budget, h->open, h->open_cap * sizeof(*h->open));
	intern_release(&h->keys);
	intern_release(&h->values);
	streams_release(&h->streams, h->budget);
	calls_init(h, h->budget);
}

const char *
calls_method_name(unsigned method)
{
	return method < CALL_METHODS ? methods[method] : NULL;
}

/* ---- values of JSON ------------------------------------------------------ */

int
event_bad(const struct event *e, const char *what)
{
	return errtext(e->et, -EBADMSG, "%s", what);
}

/* Read bytes from a JSON string, or from {"b64": string} for binary data. */
int
event_bytes(
    const struct event *e, struct intern *to, const json_t *v, uint32_t *id)
{
	const json_t *b64 = json_object_get(v, "b64");
	size_t len;
	uint8_t *p;
	int err;

	if (json_is_string(v))
		return intern_add(
		    to, json_string_value(v), json_string_length(v), id);
	if (!json_is_string(b64))
		return event_bad(e, "a key or value is not a string");
	len = json_string_length(b64);
	p = membudget_alloc(e->h->budget, len + 1);
	if (p == NULL)
		return -ENOMEM;
	if (base64_decode(json_string_value(b64), len, p, &len) < 0)
		err = event_bad(e, "invalid base64");
	else
		err = intern_add(to, p, len, id);
	membudget_free(e->h->budget, p, (size_t)json_string_length(b64) + 1);
	return err;
}

static int
add_key(const struct event *e, const json_t *v, uint32_t *id)
{
	return event_bytes(e, &e->h->keys, v, id);
}

/*
 * Read a number.  A history stores a number as a string if the number needs
 * more than 53 bits.
 */
int
event_number(
    const struct event *e, const json_t *o, const char *name, uint64_t *out)
{
	const json_t *v = json_object_get(o, name);
	const char *s;
	uint64_t n = 0;

	if (v == NULL || json_is_null(v))
		return 0;
	if (json_is_integer(v) && json_integer_value(v) >= 0) {
		*out = (uint64_t)json_integer_value(v);
		return 0;
	}
	s = json_string_value(v);
	if (s == NULL || *s == '\0' || strlen(s) > 19)
		return errtext(e->et, -EBADMSG, "\"%s\" is not a number", name);
	for (; *s >= '0' && *s <= '9'; s++)
		n = n * 10 + (uint64_t)(*s - '0');
	if (*s != '\0')
		return errtext(e->et, -EBADMSG, "\"%s\" is not a number", name);
	*out = n;
	return 0;
}

static bool
is_true(const json_t *o, const char *name)
{
	return json_is_true(json_object_get(o, name));
}

/* ---- requests ------------------------------------------------------------ */

static int
add_part(const struct event *e, enum part_kind kind, enum part_branch branch,
    const json_t *key, struct call_part **out)
{
	struct calls *h = e->h;
	struct call_part *p;
	int err;

	err = membudget_reserve(
	    h->budget, &h->parts, h->parts_n, &h->parts_cap, sizeof(*p));
	if (err < 0)
		return err;
	p = &h->parts[h->parts_n++];
	memset(p, 0, sizeof(*p));
	p->kind = (uint8_t)kind;
	p->branch = (uint8_t)branch;
	p->value = p->from = p->to = HISTORY_NULL;
	*out = p;
	return add_key(e, key, &p->key);
}

/* Return true for options that do not influence the checks. */
static bool
is_ignored_option(const char *name)
{
	static const char *const names[] = {"prev", "group", "session", "seq",
	    "ack", "since", "wait", "state", "holder", "host", "pid", "queue",
	    "slots", "shared", "max_stale"};

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return false;
}

static int
unknown_option(const struct event *e, const char *name)
{
	return errtext(e->et, -EBADMSG,
	    "calls with the option \"%.40s\" are not supported", name);
}

/* Read the conditions of a put or delete, and the TTL. */
static int
read_conditions(
    const struct event *e, const json_t *key, json_t *options, uint64_t *ttl_ms)
{
	const char *name;
	struct call_part *p;
	json_t *v;
	int err = 0;

	json_object_foreach(options, name, v)
	{
		if (strcmp(name, "if_rev") == 0) {
			err = add_part(e, PART_IF_REV, BRANCH_IF, key, &p);
			if (err == 0)
				err =
				    event_number(e, options, name, &p->number);
		} else if (strcmp(name, "if_absent") == 0) {
			if (json_is_true(v))
				err = add_part(
				    e, PART_IF_EXISTS, BRANCH_IF, key, &p);
		} else if (strcmp(name, "if_value") == 0) {
			err = add_part(e, PART_IF_VALUE, BRANCH_IF, key, &p);
			if (err == 0)
				err =
				    event_bytes(e, &e->h->values, v, &p->value);
		} else if (strcmp(name, "if_lock") == 0) {
			err = add_part(e, PART_IF_LOCK, BRANCH_IF, v, &p);
			if (err == 0)
				err = event_number(
				    e, options, "if_token", &p->number);
		} else if (strcmp(name, "ttl") == 0) {
			err = event_number(e, options, name, ttl_ms);
		} else if (strcmp(name, "if_token") != 0 &&
			   !is_ignored_option(name)) {
			err = unknown_option(e, name);
		}
		if (err < 0)
			return err;
	}
	return 0;
}

static int
read_put(const struct event *e, json_t *params)
{
	json_t *key = json_array_get(params, 0);
	struct call_part *p;
	uint64_t ttl_ms = 0;
	int err;

	err = read_conditions(e, key, json_array_get(params, 2), &ttl_ms);
	if (err == 0)
		err = add_part(e, PART_PUT, BRANCH_THEN, key, &p);
	if (err < 0)
		return err;
	p->number = ttl_ms;
	return event_bytes(
	    e, &e->h->values, json_array_get(params, 1), &p->value);
}

static int
read_delete(const struct event *e, json_t *params)
{
	json_t *keys = json_array_get(params, 0), *key;
	struct call_part *p;
	uint64_t ttl_ms = 0;
	size_t i;
	int err;

	if (!json_is_array(keys)) {
		err = read_conditions(
		    e, keys, json_array_get(params, 1), &ttl_ms);
		return err < 0
			   ? err
			   : add_part(e, PART_DELETE, BRANCH_THEN, keys, &p);
	}
	if (json_object_size(json_array_get(params, 1)) > 0)
		return event_bad(
		    e, "options are not supported in a delete of several keys");
	json_array_foreach(keys, i, key)
	{
		err = add_part(e, PART_DELETE, BRANCH_THEN, key, &p);
		if (err < 0)
			return err;
	}
	return 0;
}

/*
 * Parse a request that appends records to a topic.  Store the name of the topic
 * in place of each record's key, because the real keys depend on the revision.
 */
static int
read_topic_append(const struct event *e, json_t *params)
{
	json_t *values = json_array_get(params, 1), *value;
	struct call_part *p;
	size_t i;
	int err;

	if (json_object_size(json_array_get(params, 2)) > 0)
		return event_bad(e, "an append with options is not supported");
	err = add_key(e, json_array_get(params, 0), &e->c->key);
	json_array_foreach(values, i, value)
	{
		if (err == 0)
			err = add_part(e, PART_PUT, BRANCH_THEN,
			    json_array_get(params, 0), &p);
		if (err == 0)
			err = event_bytes(e, &e->h->values, value, &p->value);
	}
	return err;
}

static int
read_range(const struct event *e, enum part_branch branch, const json_t *prefix,
    json_t *options)
{
	struct call_part *p;
	const char *name;
	json_t *v;
	int err;

	err = add_part(e, PART_LIST, branch, prefix, &p);
	json_object_foreach(options, name, v)
	{
		if (err < 0)
			return err;
		if (strcmp(name, "from") == 0 || strcmp(name, "after") == 0) {
			err = add_key(e, v, &p->from);
			p->is_after = *name == 'a';
		} else if (strcmp(name, "to") == 0) {
			err = add_key(e, v, &p->to);
		} else if (strcmp(name, "read") != 0 &&
			   strcmp(name, "limit") != 0 &&
			   strcmp(name, "prefix") != 0 &&
			   !is_ignored_option(name)) {
			err = unknown_option(e, name);
		}
	}
	return err;
}

static int
read_compare(const struct event *e, json_t *o)
{
	static const struct {
		const char *name;
		enum part_kind kind;
	} numbers[] = {{"rev", PART_IF_REV}, {"mod_rev", PART_IF_REV},
	    {"version", PART_IF_VERSION}};
	const json_t *op = json_object_get(o, "op");
	struct call_part *p;
	uint64_t n = 0;
	size_t i;
	int err;

	if (op != NULL &&
	    strcmp(json_string_value(op) != NULL ? json_string_value(op) : "",
		"=") != 0)
		return event_bad(
		    e, "only comparisons with \"=\" are supported");
	if (json_object_size(o) != 2 + (op != NULL))
		return event_bad(
		    e, "a comparison must compare exactly one field");
	for (i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
		if (json_object_get(o, numbers[i].name) == NULL)
			continue;
		err = event_number(e, o, numbers[i].name, &n);
		if (err == 0)
			err = add_part(e, numbers[i].kind, BRANCH_IF,
			    json_object_get(o, "key"), &p);
		if (err == 0)
			p->number = n;
		return err;
	}
	if (json_object_get(o, "value") != NULL) {
		err = add_part(
		    e, PART_IF_VALUE, BRANCH_IF, json_object_get(o, "key"), &p);
		return err < 0 ? err
			       : event_bytes(e, &e->h->values,
				     json_object_get(o, "value"), &p->value);
	}
	if (json_object_get(o, "exists") == NULL)
		return event_bad(e, "a comparison must have \"mod_rev\", "
				    "\"version\", \"value\" or \"exists\"");
	err = add_part(
	    e, PART_IF_EXISTS, BRANCH_IF, json_object_get(o, "key"), &p);
	if (err == 0)
		p->number = is_true(o, "exists");
	return err;
}

static int
read_operation(const struct event *e, enum part_branch branch, json_t *o)
{
	json_t *put = json_object_get(o, "put"), *del, *get, *range;
	struct call_part *p;
	int err;

	if (put != NULL) {
		err = add_part(
		    e, PART_PUT, branch, json_object_get(put, "key"), &p);
		if (err == 0)
			err = event_number(e, put, "ttl", &p->number);
		if (err == 0 && json_object_size(put) !=
				    2 + (json_object_get(put, "ttl") != NULL))
			err =
			    event_bad(e, "a put in a transaction can only have "
					 "\"key\", \"value\" and \"ttl\"");
		return err < 0 ? err
			       : event_bytes(e, &e->h->values,
				     json_object_get(put, "value"), &p->value);
	}
	del = json_object_get(o, "del");
	if (del != NULL)
		return add_part(
		    e, PART_DELETE, branch, json_object_get(del, "key"), &p);
	get = json_object_get(o, "get");
	if (get != NULL)
		return add_part(
		    e, PART_GET, branch, json_object_get(get, "key"), &p);
	range = json_object_get(o, "range");
	if (range != NULL)
		return read_range(
		    e, branch, json_object_get(range, "prefix"), range);
	return event_bad(
	    e, "an operation must be \"put\", \"del\", \"get\" or \"range\"");
}

static int
read_txn(const struct event *e, json_t *params)
{
	json_t *txn = json_array_get(params, 0), *o;
	size_t i;
	int err = 0;

	json_array_foreach(json_object_get(txn, "if"), i, o)
	{
		if (err == 0)
			err = read_compare(e, o);
	}
	json_array_foreach(json_object_get(txn, "then"), i, o)
	{
		if (err == 0)
			err = read_operation(e, BRANCH_THEN, o);
	}
	json_array_foreach(json_object_get(txn, "else"), i, o)
	{
		if (err == 0)
			err = read_operation(e, BRANCH_ELSE, o);
	}
	return err;
}

/*
 * Read a lock, lease or watch request.  These requests contain no conditions,
 * reads or writes.
 */
static int
read_partless_call(const struct event *e, json_t *params)
{
	json_t *options = json_array_get(params, 1);
	struct call *c = e->c;
	int err = 0;

	if (c->method == CALL_RENEW) {
		if (!json_is_integer(json_array_get(params, 0)))
			return event_bad(
			    e, "the ID of the lease is not a number");
		c->lease =
		    (uint64_t)json_integer_value(json_array_get(params, 0));
		return 0;
	}
	err = add_key(e, json_array_get(params, 0), &c->key);
	c->is_prefix = is_true(options, "prefix");
	c->has_since = json_object_get(options, "since") != NULL;
	if (err == 0)
		err = event_number(e, options, "since", &c->since);
	if (err == 0)
		err = event_number(e, options, "ttl", &c->ttl_ms);
	if (err == 0)
		err = event_number(e, options, "lease", &c->lease);
	if (err < 0 || c->method != CALL_LOCK)
		return err;
	if (is_true(options, "shared") ||
	    (json_object_get(options, "slots") != NULL &&
		json_integer_value(json_object_get(options, "slots")) != 1))
		return event_bad(e, "only locks with one holder are supported");
	return c->ttl_ms == 0
		   ? event_bad(e, "a lock without \"ttl\" is not supported")
		   : 0;
}

static int
read_request(const struct event *e)
{
	const char *method =
	    json_string_value(json_object_get(e->json, "method"));
	json_t *params = json_object_get(e->json, "params"), *options;
	const char *mode;
	struct call_part *p;
	unsigned m;

	for (m = 0; m < CALL_METHODS; m++)
		if (method != NULL && strcmp(method, methods[m]) == 0)
			break;
	if (m == CALL_METHODS)
		return errtext(e->et, -EBADMSG,
		    "the method '%.40s' is not supported",
		    method != NULL ? method : "");
	if (!json_is_array(params) ||
	    (json_array_size(params) == 0 && m != CALL_PRODUCER))
		return event_bad(
		    e, "\"params\" is missing, empty or not an array");
	/* The options are the last parameter. */
	options = json_array_get(params, json_array_size(params) - 1);
	if (m == CALL_APPEND && json_object_get(options, "partition") != NULL)
		m = CALL_RECORDS;
	e->c->method = (uint8_t)m;
	mode = json_string_value(json_object_get(options, "read"));
	e->c->is_stale = mode != NULL && strcmp(mode, "stale") == 0;
	if (e->h->calls_n > 0 &&
	    call_is_stream(&e->h->calls[0]) != call_is_stream(e->c))
		return event_bad(e, "calls of a stream group and of other "
				    "groups cannot be checked together");
	if (call_is_stream(e->c))
		return stream_request(e, params);
	switch (m) {
	case CALL_PUT:
		return read_put(e, params);
	case CALL_DELETE:
		return read_delete(e, params);
	case CALL_APPEND:
		return read_topic_append(e, params);
	case CALL_TXN:
		return read_txn(e, params);
	case CALL_GET:
		if (!is_true(options, "state"))
			return event_bad(e, "a get needs the option \"state\", "
					    "so that it returns the revision");
		return add_part(
		    e, PART_GET, BRANCH_THEN, json_array_get(params, 0), &p);
	case CALL_LIST:
		return read_range(e, BRANCH_THEN, json_array_get(params, 0),
		    json_array_get(params, 1));
	default:
		return read_partless_call(e, params);
	}
}

/* ---- responses ----------------------------------------------------------- */

static int
add_record(const struct event *e, const json_t *o)
{
	static const char *const names[] = {"create_rev", "version", "lease"};
	const json_t *value = json_object_get(o, "value");
	const char *type = json_string_value(json_object_get(o, "type"));
	struct calls *h = e->h;
	struct call_record r;
	int err;

	memset(&r, 0, sizeof(r));
	r.value = HISTORY_NULL;
	r.call = (size_t)(e->c - h->calls);
	r.is_put = type == NULL || strcmp(type, "put") == 0;
	r.is_expiry = type != NULL && strcmp(type, "expire") == 0;
	err = add_key(e, json_object_get(o, "key"), &r.key);
	if (err == 0 && value != NULL && !json_is_null(value))
		err = event_bytes(e, &h->values, value, &r.value);
	if (err == 0)
		err = event_number(
		    e, o, type != NULL ? "rev" : "mod_rev", &r.rev);
	if (err == 0)
		err = event_number(e, o, names[0], &r.create_rev);
	if (err == 0)
		err = event_number(e, o, names[1], &r.version);
	if (err == 0)
		err = event_number(e, o, names[2], &r.lease);
	if (err == 0 && r.rev == 0)
		err = event_bad(e, "a record has no revision");
	if (err == 0)
		err = membudget_reserve(h->budget, &h->records, h->records_n,
		    &h->records_cap, sizeof(r));
	if (err == 0)
		h->records[h->records_n++] = r;
	return err;
}

/*
 * Read the result of one operation of a call, including the returned records.
 */
static int
read_part_result(const struct event *e, struct call_part *p, json_t *result)
{
	json_t *list = json_object_get(result, "records"), *o;
	size_t i;
	int err = 0;

	p->records = (uint32_t)e->h->records_n;
	if (p->kind == PART_DELETE)
		return event_number(e, result, "deleted", &p->deleted);
	p->is_reported = true;
	if (p->kind == PART_LIST) {
		if (!json_is_array(list))
			return event_bad(
			    e, "the response to \"list\" has no \"records\"");
		p->has_more = is_true(result, "more");
		json_array_foreach(list, i, o)
		{
			if (err == 0)
				err = add_record(e, o);
		}
	} else if (json_is_object(result)) {
		err = add_record(e, result);
	} else if (!json_is_null(result)) {
		return event_bad(e, "a record is not an object");
	}
	p->records_n = (uint32_t)e->h->records_n - p->records;
	return err;
}

/*
 * Read the response of a call whose condition failed.  The response contains
 * the current record of the key.
 */
static int
read_refusal(const struct event *e, json_t *result)
{
	struct call_part *p;
	uint32_t i, key = HISTORY_NULL;

	for (i = 0; i < e->c->parts_n; i++) {
		p = &e->h->parts[e->c->parts + i];
		if (p->kind == PART_PUT || p->kind == PART_DELETE)
			key = p->key;
		if (p->kind < PART_PUT)
			p->records = (uint32_t)e->h->records_n;
	}
	for (i = 0; i < e->c->parts_n; i++) {
		p = &e->h->parts[e->c->parts + i];
		if (p->kind < PART_PUT && p->kind != PART_IF_LOCK &&
		    p->key == key)
			return read_part_result(
			    e, p, json_object_get(result, "prev"));
	}
	return 0;
}

static int
read_results(const struct event *e, json_t *results)
{
	enum part_branch branch = e->c->succeeded ? BRANCH_THEN : BRANCH_ELSE;
	struct call_part *p;
	size_t n = 0;
	uint32_t i;
	int err;

	for (i = 0; i < e->c->parts_n; i++) {
		p = &e->h->parts[e->c->parts + i];
		if (p->branch != branch)
			continue;
		if (n >= json_array_size(results))
			return event_bad(e, "\"results\" does not contain a "
					    "result for each operation");
		err = read_part_result(e, p, json_array_get(results, n++));
		if (err < 0)
			return err;
	}
	return 0;
}

static int
read_watch_events(const struct event *e, json_t *events)
{
	struct call_part *p;
	json_t *o, *none = json_string("");
	size_t i;
	int err;

	/* Store the events in an additional part, because the request of a
	 * watch has no parts. */
	if (e->c->parts_n != 0 || !json_is_array(events)) {
		json_decref(none);
		return event_bad(
		    e, "the response to a watch has no \"events\"");
	}
	e->c->parts = (uint32_t)e->h->parts_n;
	err = add_part(e, PART_LIST, BRANCH_ELSE, none, &p);
	json_decref(none);
	if (err < 0)
		return err;
	p->records = (uint32_t)e->h->records_n;
	e->c->parts_n = 1;
	json_array_foreach(events, i, o)
	{
		if (err == 0)
			err = add_record(e, o);
	}
	p->records_n = (uint32_t)e->h->records_n - p->records;
	return err;
}

static int
read_result(const struct event *e)
{
	json_t *result = json_object_get(e->json, "result"), *yes;
	struct call *c = e->c;
	struct call_part *parts = &e->h->parts[c->parts];
	int err;

	if (!json_is_object(result))
		return event_bad(e, "the response has no \"result\"");
	/* The server has executed an earlier attempt of this request, so the
	 * time of the change is unknown. */
	if (is_true(result, "duplicate") && !stream_is_numbered(e)) {
		c->result = HISTORY_UNKNOWN;
		return 0;
	}
	if (call_is_stream(c))
		return stream_result(e, result);
	err = event_number(e, result, "rev", &c->rev);
	if (err == 0)
		err = event_number(e, result, "time", &c->time_ms);
	if (err < 0)
		return err;
	if (json_object_get(result, "rev") == NULL)
		return event_bad(e, "the response has no \"rev\"");
	yes = json_object_get(
	    result, c->method == CALL_LOCK ? "held" : "succeeded");
	c->succeeded = yes == NULL || json_is_true(yes);
	switch (c->method) {
	case CALL_GET:
		return read_part_result(
		    e, parts, json_object_get(result, "record"));
	case CALL_LIST:
		return read_part_result(e, parts, result);
	case CALL_TXN:
		return read_results(e, json_object_get(result, "results"));
	case CALL_WATCH:
		return read_watch_events(e, json_object_get(result, "events"));
	case CALL_DELETE:
		err = event_number(e, result, "deleted", &c->token);
		if (c->parts_n == 1)
			parts->deleted = c->token;
		return err < 0 || c->succeeded ? err : read_refusal(e, result);
	case CALL_PUT:
		return c->succeeded ? 0 : read_refusal(e, result);
	case CALL_LOCK:
		err = event_number(e, result, "token", &c->token);
		return err < 0 ? err
			       : event_number(e, result, "lease", &c->lease);
	case CALL_RENEW:
		return event_number(e, result, "ttl_ms", &c->ttl_ms);
	default:
		return 0;
	}
}

/* ---- events -------------------------------------------------------------- */

static uint64_t *
find_open_slot(
    const struct calls *h, uint64_t *open, size_t cap, uint64_t process)
{
	size_t at = (size_t)(process * UINT64_C(0x9e3779b97f4a7c15) >> 20);

	for (at &= cap - 1; open[at] != 0; at = (at + 1) & (cap - 1))
		if (h->calls[open[at] - 1].process == process)
			break;
	return &open[at];
}

/*
 * Return the slot of a process.  The slot contains 1 + the index of the
 * process's last call, or 0 if the process has made no call.  Return NULL if
 * the memory budget is used up.
 */
static uint64_t *
get_open_slot(struct calls *h, uint64_t process)
{
	size_t cap = h->open_cap != 0 ? h->open_cap * 2 : 64, i;
	uint64_t *open, *o;

	if (h->open_n >= h->open_cap / 2) {
		open = membudget_alloc(h->budget, cap * sizeof(*open));
		if (open == NULL)
			return NULL;
		for (i = 0; i < h->open_cap; i++)
			if (h->open[i] != 0)
				*find_open_slot(h, open, cap,
				    h->calls[h->open[i] - 1].process) =
				    h->open[i];
		membudget_free(h->budget, h->open, h->open_cap * sizeof(*open));
		h->open = open;
		h->open_cap = cap;
	}
	o = find_open_slot(h, h->open, h->open_cap, process);
	h->open_n += *o == 0;
	return o;
}

static int
add_call(struct event *e, uint64_t process, uint64_t time_ns, uint64_t line)
{
	struct calls *h = e->h;
	struct call c;
	uint64_t *open;
	int err;

	memset(&c, 0, sizeof(c));
	c.process = process;
	c.call = line;
	c.ret = HISTORY_NEVER;
	c.call_ns = time_ns;
	c.call_clock = h->clock;
	c.ret_ns = HISTORY_NO_TIME;
	c.parts = (uint32_t)h->parts_n;
	c.key = HISTORY_NULL;
	e->c = &c;
	err = membudget_reserve(
	    h->budget, &h->calls, h->calls_n, &h->calls_cap, sizeof(c));
	/* Allocate h->parts now, because even a call without parts refers to a
	 * position in this array. */
	if (err == 0)
		err = membudget_reserve(h->budget, &h->parts, h->parts_n,
		    &h->parts_cap, sizeof(*h->parts));
	if (err == 0)
		err = read_request(e);
	e->c = NULL;
	if (err < 0)
		return err;
	c.parts_n = (uint32_t)h->parts_n - c.parts;
	open = get_open_slot(h, process);
	if (open == NULL)
		return -ENOMEM;
	if (*open != 0 && h->calls[*open - 1].ret == HISTORY_NEVER)
		return errtext(e->et, -EBADMSG,
		    "process %llu starts a call before its call of line %llu "
		    "has ended",
		    (unsigned long long)process,
		    (unsigned long long)h->calls[*open - 1].call);
	h->calls[h->calls_n++] = c;
	*open = h->calls_n;
	return 0;
}

static int
complete_call(struct event *e, uint64_t process, uint64_t time_ns,
    uint64_t line, const char *type)
{
	struct calls *h = e->h;
	uint64_t *open = get_open_slot(h, process);
	struct call *c;

	if (open == NULL)
		return -ENOMEM;
	if (*open == 0 || h->calls[*open - 1].ret != HISTORY_NEVER) {
		h->open_n -= *open == 0;
		return errtext(e->et, -EBADMSG,
		    "process %llu completes a call that it has not started",
		    (unsigned long long)process);
	}
	c = e->c = &h->calls[*open - 1];
	c->ret = line;
	c->ret_ns = time_ns;
	c->ret_clock = h->clock;
	c->result = HISTORY_UNKNOWN;
	if (strcmp(type, "fail") == 0)
		c->result = HISTORY_FAIL;
	if (strcmp(type, "ok") != 0)
		return 0;
	c->result = HISTORY_OK;
	return read_result(e);
}

/*
 * Increment the counter h->clock if the clock was set back.  Times before and
 * after such a jump cannot be compared.  Each call therefore stores the counter
 * with its times, in call_clock and ret_clock.
 */
static void
detect_clock_change(struct calls *h, uint64_t time_ns)
{
	if (time_ns == HISTORY_NO_TIME)
		return;
	if (time_ns < h->latest_ns && h->latest_ns - time_ns > CLOCK_BACK_NS)
		h->clock++;
	else if (time_ns < h->latest_ns)
		return;
	h->latest_ns = time_ns;
}

static int
read_call_event(struct event *e, uint64_t line)
{
	const char *type = json_string_value(json_object_get(e->json, "type"));
	uint64_t process = UINT64_MAX, time_ns = HISTORY_NO_TIME, index = 0;
	int err;

	err = event_number(e, e->json, "process", &process);
	if (err == 0)
		err = event_number(e, e->json, "time", &time_ns);
	if (err == 0)
		err = event_number(e, e->json, "index", &index);
	if (err < 0)
		return err;
	if (type == NULL || process == UINT64_MAX)
		return event_bad(e, "\"process\" or \"type\" is missing");
	if (json_object_get(e->json, "index") != NULL) {
		if (e->h->has_index && index <= e->h->index)
			return event_bad(e, "\"index\" is not higher than in "
					    "the previous event");
		e->h->has_index = true;
		e->h->index = index;
	}
	detect_clock_change(e->h, time_ns);
	if (strcmp(type, "invoke") == 0)
		return add_call(e, process, time_ns, line);
	if (strcmp(type, "ok") != 0 && strcmp(type, "fail") != 0 &&
	    strcmp(type, "info") != 0)
		return event_bad(
		    e, "\"type\" must be invoke, ok, fail or info");
	return complete_call(e, process, time_ns, line, type);
}

/* ---- topics -------------------------------------------------------------- */

/* The key of a record is the topic, "/", 16 digits, "-" and 4 digits. */
#define TAIL_LEN 22u

struct unknown_append {
	uint32_t topic, value;
	size_t call;
};

static int
compare_appends(const void *va, const void *vb)
{
	const struct unknown_append *a = va, *b = vb;

	if (a->topic != b->topic)
		return a->topic < b->topic ? -1 : 1;
	return (a->value > b->value) - (a->value < b->value);
}

uint32_t
calls_topic_of(const struct calls *h, uint32_t key)
{
	const struct intern_item *k = &h->keys.items[key];
	uint32_t topic;

	if (k->len <= TAIL_LEN || k->data[k->len - TAIL_LEN] != '/' ||
	    k->data[k->len - 5] != '-' ||
	    intern_find(&h->keys, k->data, k->len - TAIL_LEN, &topic) < 0)
		return HISTORY_NULL;
	return topic;
}

/*
 * Write the key of a record in a topic.  Return false if the name of the topic
 * is longer than a server accepts.
 */
static bool
format_key(const struct calls *h, uint32_t topic, uint64_t rev, uint32_t place,
    char *text, size_t *len)
{
	const struct intern_item *k = &h->keys.items[topic];

	if (k->len > TOPIC_LEN_MAX)
		return false;
	if (k->len > 0)
		memcpy(text, k->data, k->len);
	*len = k->len + (size_t)snprintf(text + k->len, TAIL_LEN + 24,
			    "/%016llu-%04u", (unsigned long long)rev, place);
	return true;
}

uint32_t
calls_topic_key(
    const struct calls *h, uint32_t topic, uint64_t rev, uint32_t place)
{
	char text[TOPIC_LEN_MAX + TAIL_LEN + 24];
	uint32_t key;
	size_t len;

	if (!format_key(h, topic, rev, place, text, &len) ||
	    intern_find(&h->keys, text, len, &key) < 0)
		return HISTORY_NULL;
	return key;
}

static int
add_call_keys(struct calls *h, const struct call *c, uint64_t rev)
{
	char text[TOPIC_LEN_MAX + TAIL_LEN + 24];
	uint32_t i, key;
	size_t len;

	for (i = 0; i < c->parts_n; i++)
		if (format_key(h, c->key, rev, i, text, &len) &&
		    intern_add(&h->keys, text, len, &key) < 0)
			return -ENOMEM;
	return 0;
}

int
calls_add_record_keys(struct calls *h)
{
	struct unknown_append *all = NULL, want, *found;
	size_t n = 0, cap = 0, i;
	const struct call *c;
	uint32_t k;
	/* Allocate h->records now, because even a part without records refers
	 * to a position in this array. */
	int err = membudget_reserve(h->budget, &h->records, h->records_n,
	    &h->records_cap, sizeof(*h->records));

	for (i = 0; i < h->calls_n && err == 0; i++) {
		c = &h->calls[i];
		if (c->method != CALL_APPEND || c->result == HISTORY_FAIL)
			continue;
		if (c->result == HISTORY_OK)
			err = add_call_keys(h, c, c->rev);
		for (k = 0;
		     c->result != HISTORY_OK && k < c->parts_n && err == 0;
		     k++) {
			err = membudget_reserve(
			    h->budget, &all, n, &cap, sizeof(*all));
			if (err == 0)
				all[n++] = (struct unknown_append){
				    c->key, h->parts[c->parts + k].value, i};
		}
	}
	if (n > 0)
		qsort(all, n, sizeof(*all), compare_appends);
	for (i = 0; i < h->records_n && err == 0 && n > 0; i++) {
		want.topic = calls_topic_of(h, h->records[i].key);
		want.value = h->records[i].value;
		if (want.topic == HISTORY_NULL)
			continue;
		found = bsearch(&want, all, n, sizeof(*all), compare_appends);
		if (found != NULL)
			err = add_call_keys(
			    h, &h->calls[found->call], h->records[i].rev);
	}
	membudget_free(h->budget, all, cap * sizeof(*all));
	return err;
}

/* ---- parse events -------------------------------------------------------- */

bool
calls_detect(const char *text, size_t len)
{
	json_t *o = json_loadb(text, len, 0, NULL);
	bool yes = json_is_string(json_object_get(o, "method")) &&
		   json_object_get(o, "f") == NULL;

	json_decref(o);
	return yes;
}

int
calls_add_event(
    struct calls *h, json_t *event, uint64_t line, struct errtext *et)
{
	struct event e = {h, NULL, event, et};

	return read_call_event(&e, line);
}

int
calls_add(struct calls *h, const char *text, size_t len, uint64_t line,
    struct errtext *et)
{
	struct event e = {h, NULL, NULL, et};
	json_error_t why;
	int err;

	e.json = json_loadb(
	    text, len, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &why);
	if (!json_is_object(e.json)) {
		json_decref(e.json);
		return errtext(et, -EBADMSG, "expected a JSON object");
	}
	err = read_call_event(&e, line);
	json_decref(e.json);
	return err;
}

/*
 * curl_api.c - an HTTP API for curl: keys at /v1/kv/KEY, and pages such as
 * /version and /health.
 */
#include "raftd/gateway/curl/curl_api.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "raftctl/lib/base/text/units.h"
#include "raftctl/lib/client/client.h"
#include "raftctl/lib/client/tasks/watch_check.h"
#include "raftctl/lib/program/output/jsonwriter.h"
#include "raftd/gateway/auth/auth_call.h"
#include "raftd/gateway/auth/auth_guard.h"
#include "raftd/gateway/curl/etcd_metrics.h"
#include "raftd/gateway/curl/health_pages.h"
#include "raftd/gateway/etcd/etcd_methods.h"
#include "raftd/gateway/gateway.h"
#include "raftd/gateway_common/reply.h"

#define KEYS "/v1/kv"
#define PAGE_RECORDS 1000
/*
 * If an event stream is idle for this long, send an SSE comment line to detect
 * a disconnected client.
 */
#define STREAM_WAIT_MS 15000
#define STREAM_RETRY_MS 200 /* while the limit of all output is reached */

struct kv_request {
	char *key;
	size_t len;
	bool is_prefix;
	bool is_any; /* the condition is "*" */
	bool has_match, has_none_match;
	uint64_t match, none_match; /* revisions in If-Match, If-None-Match */
	uint64_t rev;		    /* ?rev=; 0: the current revision */
	uint64_t limit;		    /* ?limit=; 0: no limit */
	uint64_t since;		    /* a watch continues after this revision */
	uint64_t offset;     /* and after this many changes of the next */
	struct timer *retry; /* of an event stream, or NULL */
	size_t wanted_len;   /* memory for which it waits */
	uint64_t end_ns;     /* deadline of ?wait=; 0: do not wait */
	uint64_t ttl_ms, lease;
	bool is_reverse, keys_only, has_since;
	char read[16]; /* ?read= */
	/* last key of the current page; the next page begins after it */
	struct mp_buf last_key;
	bool has_more, is_streaming;
	uint64_t listed; /* records in the pages so far */
	/* the list is read twice, and the first pass only counts its bytes */
	bool is_measuring;
	/* Status if ?wait= ends without a change: 304, or 404 for a missing
	 * key.  0: the request is not waiting. */
	int unchanged_status;
	uint64_t unchanged_rev;
	bool writes;
	void (*run)(struct exchange *); /* execute the permitted request */
};

static void
free_kv_request(struct exchange *x)
{
	struct kv_request *p = x->state;

	if (p == NULL)
		return;
	free(p->key);
	timer_free(p->retry);
	mp_buf_release(&p->last_key);
	free(p);
}

/* ---- parse the request --------------------------------------------------- */

/* Parse If-Match or If-None-Match: a revision in quotes, as in ETag, or "*". */
static bool
parse_etag(const char *text, bool *is_any, uint64_t *rev)
{
	size_t len;
	char number[24];

	if (text == NULL || strcmp(text, "*") == 0) {
		*is_any = text != NULL;
		return true;
	}
	if (strncmp(text, "W/", 2) == 0)
		text += 2;
	len = strlen(text);
	if (len >= 2 && text[0] == '"' && text[len - 1] == '"') {
		text++;
		len -= 2;
	}
	if (len == 0 || len >= sizeof(number))
		return false;
	memcpy(number, text, len);
	number[len] = '\0';
	return units_u64(number, rev) == 0;
}

static bool
parse_number(const char *text, uint64_t *n)
{
	return units_u64(text, n) == 0;
}

static bool
parse_consistency(struct kv_request *p, const char *text)
{
	if (strcmp(text, "linearizable") != 0 && strcmp(text, "lease") != 0 &&
	    strcmp(text, "stale") != 0)
		return false;
	(void)snprintf(p->read, sizeof(p->read), "%s", text);
	return true;
}

static bool
parse_wait(const struct exchange *x, struct kv_request *p, const char *text)
{
	uint64_t ms;

	if (units_duration_ms(text, &ms) < 0 || ms > CURL_API_WAIT_MAX_MS)
		return false;
	p->end_ns = process_now(&x->gateway->process) + ms * 1000000;
	return true;
}

/*
 * Parse one query parameter.  Refuse an unknown parameter, because the client
 * may have meant it as a condition, which must not be ignored.
 */
static bool
parse_parameter(const struct exchange *x, struct kv_request *p,
    const char *name, const char *value, bool writes)
{
	if (writes)
		return strcmp(name, "ttl") == 0
			   ? units_duration_ms(value, &p->ttl_ms) == 0 &&
				 p->ttl_ms > 0
			   : strcmp(name, "lease") == 0 &&
				 parse_number(value, &p->lease);
	if (strcmp(name, "rev") == 0)
		return parse_number(value, &p->rev);
	if (strcmp(name, "limit") == 0)
		return parse_number(value, &p->limit) && p->limit > 0;
	if (strcmp(name, "since") == 0)
		return p->has_since = parse_number(value, &p->since);
	if (strcmp(name, "wait") == 0)
		return parse_wait(x, p, value);
	if (strcmp(name, "read") == 0)
		return parse_consistency(p, value);
	if (value[0] != '\0')
		return false;
	if (strcmp(name, "prefix") == 0)
		return p->is_prefix = true;
	if (strcmp(name, "reverse") == 0)
		return p->is_reverse = true;
	if (strcmp(name, "keys") == 0)
		return p->keys_only = true;
	return false;
}

static bool
parse_query(struct exchange *x, struct kv_request *p, bool writes)
{
	char word[128], *value;
	size_t len;

	for (const char *q = x->query; *q != '\0'; q += len + (q[len] == '&')) {
		len = strcspn(q, "&");
		if (len >= sizeof(word))
			return false;
		memcpy(word, q, len);
		if (len == 0 || exchange_decode(word, len) < 0)
			return false;
		value = strchr(word, '=');
		if (value != NULL)
			*value++ = '\0';
		if (!parse_parameter(
			x, p, word, value != NULL ? value : "", writes)) {
			exchange_refuse(x, WIRE_USAGE,
			    "the parameter '%.64s' is unknown or has an "
			    "invalid value",
			    word);
			return false;
		}
	}
	return true;
}

/*
 * Decode the key in the path.  A key that ends with a slash is a prefix, unless
 * the slash is written as %2F.
 */
static bool
parse_key(struct exchange *x, struct kv_request *p)
{
	const char *path = x->path + strlen(KEYS);
	size_t len;
	int ret;

	path += *path == '/';
	len = strlen(path);
	p->key = strdup(path);
	if (p->key == NULL)
		return false;
	p->is_prefix |= len == 0 || path[len - 1] == '/';
	ret = exchange_decode(p->key, len);
	p->len = ret < 0 ? 0 : (size_t)ret;
	if (ret < 0)
		exchange_refuse(
		    x, WIRE_USAGE, "invalid percent encoding in the path");
	return ret >= 0;
}

static bool
parse_conditions(struct exchange *x, struct kv_request *p)
{
	p->has_match = x->header[HEADER_IF_MATCH] != NULL;
	p->has_none_match = x->header[HEADER_IF_NONE_MATCH] != NULL;
	if (!(p->has_match && p->has_none_match) &&
	    parse_etag(x->header[HEADER_IF_MATCH], &p->is_any, &p->match) &&
	    (p->has_match || parse_etag(x->header[HEADER_IF_NONE_MATCH],
				 &p->is_any, &p->none_match)))
		return true;
	exchange_refuse(x, WIRE_USAGE,
	    "invalid condition: send either If-Match or If-None-Match, and set "
	    "it to '*' or to one revision in double quotes");
	return false;
}

/* Parse a request.  If it is invalid, refuse it and return false. */
static bool
parse_request(struct exchange *x, bool writes)
{
	struct kv_request *p = calloc(1, sizeof(*p));

	x->state = p;
	if (p == NULL) {
		exchange_refuse(x, WIRE_BUSY, "out of memory");
		return false;
	}
	mp_buf_init(&p->last_key);
	if (!parse_query(x, p, writes) || !parse_key(x, p) ||
	    !parse_conditions(x, p)) {
		exchange_refuse(x, WIRE_USAGE,
		    "malformed query: a parameter is empty, too long or has "
		    "an invalid percent encoding");
		return false;
	}
	if (writes && p->is_prefix) {
		exchange_refuse(x, WIRE_USAGE,
		    "cannot write to the prefix '%.64s': if the key ends with "
		    "a slash, write the slash as %%2F",
		    p->key);
		return false;
	}
	return true;
}

/* ---- permissions --------------------------------------------------------- */

static bool
accepts_events(const struct exchange *x)
{
	const char *accept = x->header[HEADER_ACCEPT];

	return accept != NULL && strstr(accept, "text/event-stream") != NULL;
}

/* State the needs of a request.  A condition reads the key, as in etcd. */
static void
need_request(struct auth_check *c, struct exchange *x)
{
	const struct kv_request *p = x->state;
	struct mp_span key = mp_span(p->key, p->len);
	unsigned rights = p->writes ? AUTH_WRITE : AUTH_READ;

	if (p->has_match || p->has_none_match)
		rights |= AUTH_READ;
	if (p->is_prefix)
		auth_need_prefix(c, rights, key);
	else
		auth_need_key(c, rights, key);
	auth_need_lease(c, AUTH_WRITE, p->lease);
}

static void
refuse_request(struct exchange *x, enum auth_verdict verdict)
{
	static const char *const messages[] = {
	    [AUTH_DISABLED] = "nobody can log in while authentication is "
			      "disabled: use a certificate, or enable it",
	    [AUTH_NO_TOKEN] = "authentication is enabled: send a token in the "
			      "header Authorization",
	    [AUTH_BAD_TOKEN] = "the token is invalid or has expired",
	    [AUTH_DENIED] = "the user has no permission for this request",
	    [AUTH_REVOKED] = "the permissions of this client have changed: try "
			     "again",
	};

	if (!x->is_started && verdict != AUTH_DENIED &&
	    verdict != AUTH_REVOKED) {
		exchange_set_status(x, 401, NULL);
		exchange_add_header(x, "www-authenticate", "Bearer");
	}
	exchange_refuse(x,
	    verdict == AUTH_REVOKED ? WIRE_NOT_APPLIED : WIRE_DENIED, "%s",
	    messages[verdict]);
}

static uint32_t
request_timeout_ms(const struct exchange *x)
{
	(void)x;
	return GATEWAY_REQUEST_MS;
}

static void
run_if_allowed(struct exchange *x)
{
	static const struct auth_guard guard = {.need = need_request,
	    .refuse = refuse_request,
	    .retry = run_if_allowed,
	    .timeout_ms = request_timeout_ms};
	const struct kv_request *p = x->state;
	unsigned flags = x->is_endless ? GUARD_STREAM : 0;

	if (!p->writes && (accepts_events(x) || strcmp(p->read, "stale") == 0))
		flags |= GUARD_LOCAL;
	if (auth_allows(x, &guard, flags))
		p->run(x);
}

/* Parse a complete request, check its permissions, and call run(). */
static void
start_request(struct exchange *x, bool writes, void (*run)(struct exchange *))
{
	struct kv_request *p;

	if (!x->in_ended || !parse_request(x, writes))
		return;
	p = x->state;
	p->writes = writes;
	p->run = run;
	x->is_endless = !writes && (p->end_ns > 0 || accepts_events(x));
	run_if_allowed(x);
}

/* ---- responses ----------------------------------------------------------- */

/* Write null if the key has no lease, as raftctl does. */
static bool
write_no_lease_cb(
    struct jsonwriter *w, struct mp_span name, struct mp_cur *value, void *ctx)
{
	struct mp_cur c = *value;
	uint64_t id;

	(void)ctx;
	if (!mp_span_eq(name, "lease") || mp_read_u64(&c, &id) < 0 || id != 0)
		return false;
	jsonwriter_null(w, "lease");
	*value = c;
	return true;
}

/* Write a record or an event.  Return false if it cannot be converted. */
static bool
put_json_line(struct exchange *x, const char *before, struct mp_span raw,
    const char *after)
{
	const struct kv_request *p = x->state;
	struct jsonwriter w = {.encoding = OUTPUT_AUTO};
	struct mp_cur c = mp_cur_span(raw);
	bool ok;

	jsonwriter_raw(&w, before);
	jsonwriter_begin(&w, NULL);
	ok = jsonwriter_members(&w, &c, write_no_lease_cb, NULL) == 0;
	jsonwriter_raw(&w, "}");
	jsonwriter_raw(&w, after);
	ok &= !w.text.failed;
	if (ok && p->is_measuring)
		x->announced_len += w.text.len;
	else if (ok)
		exchange_put(x, w.text.data, w.text.len);
	mp_buf_release(&w.text);
	return ok;
}

static void
set_status_and_etag(
    struct exchange *x, int status, const char *type, uint64_t rev)
{
	exchange_set_status(x, status, type);
	exchange_add_header(x, "etag", "\"%llu\"", (unsigned long long)rev);
}

static void
refuse_bad_reply(struct exchange *x)
{
	exchange_refuse(x, WIRE_BUG, "invalid response from raftd");
}

/* Refuse the request unless its response may grow by this many bytes. */
static bool
check_memory(struct exchange *x, size_t len)
{
	if (exchange_may_grow(x, len))
		return true;
	exchange_refuse(
	    x, WIRE_BUSY, "the unsent responses of all clients exceed 512 MiB");
	return false;
}

/* ---- get a key ----------------------------------------------------------- */

static void get_key(struct exchange *);

/* Write the key as the first parameter of a call. */
static void
begin_params(struct mp_buf *b, const struct kv_request *p, uint32_t count)
{
	mp_buf_init(b);
	mp_put_array(b, count);
	mp_put_bin(b, p->key, p->len);
}

static uint32_t
remaining_ms(const struct exchange *x, const struct kv_request *p)
{
	uint64_t now = process_now(&x->gateway->process);

	return p->end_ns <= now ? 0 : (uint32_t)((p->end_ns - now) / 1000000);
}

static void
on_key_change(struct exchange *x, const struct client_reply *r)
{
	struct kv_request *p = x->state;

	(void)r;
	p->unchanged_status = 0;
	get_key(x);
}

/*
 * Wait until the key or prefix changes after revision `rev`, or until the
 * timeout.
 */
static void
wait_for_change(struct exchange *x, uint64_t rev, exchange_reply_cb *cb)
{
	const struct kv_request *p = x->state;
	uint32_t ms = remaining_ms(x, p);
	struct mp_buf b;

	begin_params(&b, p, 2);
	mp_put_map(&b, 5);
	mp_put_kv_bool(&b, "prefix", p->is_prefix);
	mp_put_kv_u64(&b, "since", rev);
	mp_put_kv_u64(&b, "wait", ms);
	mp_put_kv_u64(&b, "limit", 1);
	mp_put_kv_u64(&b, "offset", 0); /* a part of a revision is enough */
	if (ms > 0)
		auth_poll(x, &b, ms + GATEWAY_REQUEST_MS, cb, p->run);
	else
		auth_call(
		    x, "watch.next", &b, CLIENT_READ, GATEWAY_REQUEST_MS, cb);
}

/*
 * Return the content type of a value.  Values are stored without a type.
 * Return application/json if the client accepts only that type, because some
 * programs, such as Prometheus, refuse other types.  In all other cases, return
 * application/octet-stream, so that a browser does not run the value as a web
 * page.
 */
static const char *
content_type(const struct exchange *x)
{
	const char *accept = x->header[HEADER_ACCEPT];

	return accept != NULL && strcmp(accept, "application/json") == 0
		   ? "application/json"
		   : "application/octet-stream";
}

static void
refuse_missing_key(struct exchange *x)
{
	const struct kv_request *p = x->state;

	exchange_refuse(x, WIRE_ABSENT, "no such key: '%.128s'", p->key);
}

/*
 * Send the value of a key.  With ?wait=, first wait for a change if the client
 * already knows the current state.  The client knows the current state if it
 * sent the current revision, or if the key is missing and the client sent no
 * revision.
 */
static void
send_key(struct exchange *x, uint64_t now, struct mp_span record)
{
	struct kv_request *p = x->state;
	struct mp_cur c = mp_cur_span(record);
	struct mp_span value;
	struct mp_map m;
	uint64_t rev = 0;
	bool is_there = mp_peek(&c) != MP_NIL, is_known;

	if (is_there && (mp_read_mapping(&c, &m) < 0 ||
			    mp_get_u64(&m, "mod_rev", &rev) < 0 ||
			    mp_get_bytes(&m, "value", &value, SIZE_MAX) < 0)) {
		refuse_bad_reply(x);
		return;
	}
	is_known =
	    is_there ? p->has_none_match && (p->is_any || p->none_match == rev)
		     : !p->has_none_match || p->none_match == 0;
	if (is_known && remaining_ms(x, p) > 0) {
		p->unchanged_status = is_there ? 304 : 404;
		p->unchanged_rev = rev;
		wait_for_change(x, now, on_key_change);
		return;
	}
	if (!is_there) {
		refuse_missing_key(x);
		return;
	}
	if (p->has_match && !p->is_any && p->match != rev) {
		exchange_refuse(x, WIRE_CONDITION,
		    "the key has revision %llu, not the revision in If-Match",
		    (unsigned long long)rev);
		return;
	}
	if (!is_known && !check_memory(x, value.len))
		return;
	set_status_and_etag(x, is_known ? 304 : 200, content_type(x), rev);
	if (!is_known)
		exchange_put(x, value.p, value.len);
	exchange_end(x);
}

static void
on_key(struct exchange *x, const struct client_reply *r)
{
	struct mp_cur value;
	struct mp_span record;
	struct mp_map m;
	uint64_t now;

	if (reply_map(r, &m) < 0 || mp_get_u64(&m, "rev", &now) < 0 ||
	    mp_get(&m, "record", &value) < 0 ||
	    mp_read_raw(&value, &record) < 0)
		refuse_bad_reply(x);
	else
		send_key(x, now, record);
}

static void
get_key(struct exchange *x)
{
	const struct kv_request *p = x->state;
	struct mp_buf b;

	begin_params(&b, p, 2);
	mp_put_map(&b, 1 + (p->rev > 0) + (p->read[0] != '\0'));
	mp_put_kv_bool(&b, "state", true);
	if (p->rev > 0)
		mp_put_kv_u64(&b, "rev", p->rev);
	if (p->read[0] != '\0')
		mp_put_kv_str(&b, "read", p->read);
	auth_call(x, "get", &b, CLIENT_READ, GATEWAY_REQUEST_MS, on_key);
}

/* ---- list keys ----------------------------------------------------------- */

static void query_key_page(struct exchange *);

/* Write each record as one line of JSON.  Return false after an error. */
static bool
put_records(struct exchange *x, struct mp_cur list, uint32_t count)
{
	struct kv_request *p = x->state;
	struct mp_span record = {NULL, 0}, key = {NULL, 0};
	struct mp_cur c;
	struct mp_map m;

	for (; count > 0; count--)
		if (mp_read_raw(&list, &record) < 0 ||
		    !put_json_line(x, "", record, "\n"))
			return false;
	c = mp_cur_span(record);
	if (mp_read_mapping(&c, &m) == 0)
		(void)mp_get_bytes(&m, "key", &key, SIZE_MAX);
	mp_buf_reset(&p->last_key);
	mp_put_raw(&p->last_key, key.p, key.len);
	return !p->last_key.failed;
}

/* Request the next page to measure, or begin to send the measured list. */
static void
continue_measuring(struct exchange *x)
{
	struct kv_request *p = x->state;

	if (!p->has_more) {
		p->is_measuring = false;
		p->listed = 0;
		mp_buf_reset(&p->last_key);
	}
	query_key_page(x);
}

/* Write a page.  Once it has been sent, resume_output() requests the next. */
static void
on_key_page(struct exchange *x, const struct client_reply *r)
{
	struct kv_request *p = x->state;
	struct mp_cur c = mp_cur_span(r->result), list;
	struct mp_map m;
	uint32_t count;
	uint64_t rev;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bool(&m, "more", &p->has_more) < 0 ||
	    reply_list(&m, "records", &list, &count) < 0) {
		refuse_bad_reply(x);
		return;
	}
	if (!check_memory(x, r->result.len))
		return;
	p->rev = rev;
	p->listed += count;
	if (p->limit > 0 && p->listed >= p->limit)
		p->has_more = false;
	if (x->needs_length && x->announced_len == 0 && p->has_more)
		p->is_measuring = true;
	if (x->status == 0 && !p->is_measuring)
		set_status_and_etag(x, 200, "application/x-ndjson", rev);
	if (!put_records(x, list, count))
		refuse_bad_reply(x);
	else if (p->is_measuring)
		continue_measuring(x);
	else if (p->has_more)
		exchange_flush(x);
	else
		exchange_end(x);
}

static void
query_key_page(struct exchange *x)
{
	struct kv_request *p = x->state;
	bool is_continued = p->last_key.len > 0;
	uint64_t left = p->limit > 0 ? p->limit - p->listed : UINT64_MAX;
	struct mp_buf b;

	p->has_more = false;
	begin_params(&b, p, 2);
	mp_put_map(&b, 3 + (p->rev > 0) + is_continued + (p->read[0] != '\0'));
	mp_put_kv_u64(&b, "limit", left < PAGE_RECORDS ? left : PAGE_RECORDS);
	mp_put_kv_bool(&b, "reverse", p->is_reverse);
	mp_put_kv_bool(&b, "keys_only", p->keys_only);
	if (p->rev > 0)
		mp_put_kv_u64(&b, "rev", p->rev);
	if (is_continued)
		mp_put_kv_bin(&b, "after", p->last_key.data, p->last_key.len);
	if (p->read[0] != '\0')
		mp_put_kv_str(&b, "read", p->read);
	auth_call(x, "list", &b, CLIENT_READ, GATEWAY_REQUEST_MS, on_key_page);
}

/*
 * If any key under the prefix has changed since the client's revision, send all
 * keys under the prefix.  Otherwise respond with status 304.
 */
static void
on_prefix_change(struct exchange *x, const struct client_reply *r)
{
	struct kv_request *p = x->state;
	struct mp_cur c, list;
	struct mp_map m;
	uint32_t count = 1;

	p->unchanged_status = 0;
	if (r->status != WIRE_OK && r->status != WIRE_COMPACTED) {
		exchange_fail(x, r->error);
		return;
	}
	c = mp_cur_span(r->result);
	if (r->status == WIRE_OK &&
	    (mp_read_mapping(&c, &m) < 0 ||
		reply_list(&m, "events", &list, &count) < 0)) {
		refuse_bad_reply(x);
		return;
	}
	x->handles_errors = false;
	if (count > 0) {
		query_key_page(x);
		return;
	}
	set_status_and_etag(x, 304, NULL, p->none_match);
	exchange_end(x);
}

/* ---- stream events ------------------------------------------------------- */

static void query_events(struct exchange *);

static void
put_event_id(struct exchange *x, uint64_t rev)
{
	char text[40];
	int len =
	    snprintf(text, sizeof(text), "id: %llu\n", (unsigned long long)rev);

	exchange_put(x, text, (size_t)len);
}

/*
 * Write an event.  Only the last event of each revision has an ID.  A client
 * that reconnects with this ID therefore misses no event of the revision.
 * Return false if the event is invalid.
 */
static bool
put_sse_event(struct exchange *x, struct mp_span event, bool is_last)
{
	struct mp_cur c = mp_cur_span(event);
	struct mp_span type;
	struct mp_map m;
	uint64_t rev;
	char text[80];
	int len;

	if (mp_read_mapping(&c, &m) < 0 || mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bytes(&m, "type", &type, 16) < 0)
		return false;
	if (is_last)
		put_event_id(x, rev);
	len = snprintf(text, sizeof(text), "event: %.*s\ndata: ", (int)type.len,
	    (const char *)type.p);
	text[len] = '\0';
	return put_json_line(x, text, event, "\n\n");
}

static uint64_t
event_rev(struct mp_cur event)
{
	struct mp_map m;
	uint64_t rev = 0;

	if (mp_read_mapping(&event, &m) == 0)
		(void)mp_get_u64(&m, "rev", &rev);
	return rev;
}

/* End an event stream without an error.  A browser then reconnects. */
static void
end_events(struct exchange *x)
{
	if (x->status == 0) {
		exchange_set_status(x, 200, "text/event-stream");
		exchange_disable_buffering(x);
		exchange_put(x, ":\n\n", 3);
	}
	exchange_end(x);
}

/*
 * Send the error of a GET request.  A browser reconnects when a stream ends,
 * but gives up permanently if the new request gets an error status.  Therefore,
 * if the error is temporary, send an empty stream instead of the error status
 * to a client that is reconnecting.
 */
void
curl_api_fail(struct exchange *x, const struct wire_error *e)
{
	if (x->is_started || x->header[HEADER_LAST_EVENT_ID] == NULL ||
	    !accepts_events(x) || exchange_http_status(e->status) < 500)
		exchange_fail_json(x, e);
	else
		end_events(x);
}

static void
retry_events_cb(void *arg)
{
	struct exchange *x = arg;
	struct kv_request *p = x->state;

	if (x->conn == NULL || x->out_ended || x->reply != NULL)
		return;
	if (exchange_may_grow(x, p->wanted_len))
		query_events(x);
	else
		timer_start_if_idle(p->retry, STREAM_RETRY_MS);
}

/* Ask for the same events again, when there is memory for `len` bytes. */
static void
postpone_events(struct exchange *x, size_t len)
{
	struct kv_request *p = x->state;

	p->wanted_len = len;
	if (p->retry == NULL)
		p->retry = timer_new(&x->gateway->process, retry_events_cb, x);
	if (p->retry == NULL ||
	    !timer_start(p->retry, STREAM_RETRY_MS * TIMER_MS))
		exchange_refuse(x, WIRE_BUSY, "out of memory");
}

static void
on_events(struct exchange *x, const struct client_reply *r)
{
	struct kv_request *p = x->state;
	struct mp_cur list;
	struct mp_span event;
	struct mp_map m;
	uint32_t count;

	if (!exchange_may_grow(x, r->result.len)) {
		postpone_events(x, r->result.len);
		return;
	}
	if (reply_map(r, &m) < 0 || mp_get_u64(&m, "rev", &p->since) < 0 ||
	    mp_opt_u64(&m, "offset", &p->offset) < 0 ||
	    reply_list(&m, "events", &list, &count) < 0) {
		refuse_bad_reply(x);
		return;
	}
	if (x->status == 0) {
		exchange_set_status(x, 200, "text/event-stream");
		exchange_disable_buffering(x);
	}
	/* Send an SSE comment line to detect a disconnected client.  Also send
	 * an event ID, so that a client can reconnect without missing events
	 * even before it has received its first event. */
	if (count == 0) {
		put_event_id(x, p->since);
		exchange_put(x, ":\n\n", 3);
	}
	for (; count > 0; count--) {
		uint64_t rev = event_rev(list);

		if (mp_read_raw(&list, &event) < 0 ||
		    !put_sse_event(x, event,
			count > 1 ? event_rev(list) != rev : rev <= p->since)) {
			refuse_bad_reply(x);
			return;
		}
	}
	p->is_streaming = true;
	exchange_flush(x);
}

static void
query_events(struct exchange *x)
{
	struct kv_request *p = x->state;
	bool is_continued = p->has_since || p->is_streaming;
	struct mp_buf b;

	begin_params(&b, p, 2);
	mp_put_map(&b, is_continued ? 4 : 1);
	mp_put_kv_bool(&b, "prefix", p->is_prefix);
	if (is_continued) {
		mp_put_kv_u64(&b, "since", p->since);
		mp_put_kv_u64(&b, "offset", p->offset);
		/* The header of the response must not wait for an event. */
		mp_put_kv_u64(&b, "wait", p->is_streaming ? STREAM_WAIT_MS : 0);
	}
	auth_poll(x, &b, STREAM_WAIT_MS + GATEWAY_REQUEST_MS, on_events,
	    query_events);
}

/* ---- GET ----------------------------------------------------------------- */

static void
resume_output(struct exchange *x)
{
	struct kv_request *p = x->state;

	if (p == NULL || x->reply != NULL ||
	    (p->retry != NULL && timer_is_pending(p->retry)))
		return;
	if (p->is_streaming)
		query_events(x);
	else if (p->has_more)
		query_key_page(x);
}

/* End an event stream, and end ?wait= as if its time were over. */
static void
drain_get(struct exchange *x)
{
	const struct kv_request *p = x->state;

	if (p == NULL || !x->is_endless)
		return;
	if (p->is_streaming || (accepts_events(x) && p->has_since))
		end_events(x);
	else if (p->unchanged_status == 404)
		refuse_missing_key(x);
	else if (p->unchanged_status == 304) {
		set_status_and_etag(x, 304, NULL, p->unchanged_rev);
		exchange_end(x);
	}
}

/* Continue a GET with the changes after p->since. */
static void
get_changes(struct exchange *x)
{
	struct kv_request *p = x->state;

	if (accepts_events(x)) {
		query_events(x);
		return;
	}
	x->handles_errors = true;
	p->unchanged_status = 304;
	p->unchanged_rev = p->since;
	wait_for_change(x, p->since, on_prefix_change);
}

static void
on_cluster_rev(struct exchange *x, const struct client_reply *r)
{
	const struct kv_request *p = x->state;
	struct wire_error e;

	x->handles_errors = false;
	if (r->status != WIRE_OK || watch_check_rev(p->since, r->result, &e))
		get_changes(x);
	else if (accepts_events(x))
		exchange_fail(x, &e);
	else
		query_key_page(x);
}

static void
query_rev(struct exchange *x, bool is_local, exchange_reply_cb *cb)
{
	const struct kv_request *p = x->state;
	struct mp_buf b = {0};
	const char *method = watch_put_rev_query(
	    &b, mp_span(p->key, p->len), p->is_prefix, is_local);

	x->handles_errors = !is_local;
	auth_call(x, method, &b, CLIENT_READ | (is_local ? 0 : CLIENT_ONCE),
	    GATEWAY_REQUEST_MS, cb);
}

/* Check the client's revision, see watch_check.h. */
static void
on_server_rev(struct exchange *x, const struct client_reply *r)
{
	const struct kv_request *p = x->state;
	struct wire_error lag;

	if (watch_check_rev(p->since, r->result, &lag))
		get_changes(x);
	else
		query_rev(x, false, on_cluster_rev);
}

static void
run_get(struct exchange *x)
{
	const char *last = x->header[HEADER_LAST_EVENT_ID];
	struct kv_request *p = x->state;

	p->unchanged_status = 0;
	if (p->is_streaming) {
		query_events(x);
	} else if (accepts_events(x)) {
		p->has_since |= last != NULL;
		if (last != NULL && !parse_number(last, &p->since))
			exchange_refuse(
			    x, WIRE_USAGE, "Last-Event-ID must be a revision");
		else if (p->since > 0)
			query_rev(x, true, on_server_rev);
		else
			query_events(x);
	} else if (!p->is_prefix)
		get_key(x);
	else if (p->has_none_match && !p->is_any) {
		p->since = p->none_match;
		query_rev(x, true, on_server_rev);
	} else
		query_key_page(x);
}

static void
handle_get(struct exchange *x)
{
	start_request(x, false, run_get);
}

/* ---- PUT and DELETE ------------------------------------------------------ */

static void
on_write(struct exchange *x, const struct client_reply *r)
{
	uint64_t rev, deleted = 1;
	bool succeeded;
	struct mp_map m;

	if (reply_map(r, &m) < 0 || mp_get_u64(&m, "rev", &rev) < 0 ||
	    mp_get_bool(&m, "succeeded", &succeeded) < 0 ||
	    mp_opt_u64(&m, "deleted", &deleted) < 0)
		refuse_bad_reply(x);
	else if (!succeeded)
		exchange_refuse(x, WIRE_CONDITION,
		    "the condition in If-Match or If-None-Match is false");
	else if (deleted == 0)
		exchange_refuse(x, WIRE_ABSENT, "no such key");
	else {
		set_status_and_etag(x, 204, NULL, rev);
		exchange_end(x);
	}
}

static void
put_key_and_value(
    struct mp_buf *b, const struct exchange *x, const struct kv_request *p)
{
	mp_put_kv_bin(b, "key", p->key, p->len);
	mp_put_kv_bin(b, "value", x->in.data, x->in.len);
}

static void
put_ttl_or_lease(struct mp_buf *b, const struct kv_request *p)
{
	if (p->ttl_ms > 0)
		mp_put_kv_u64(b, "ttl", p->ttl_ms);
	else if (p->lease > 0)
		mp_put_kv_u64(b, "lease", p->lease);
}

/*
 * Handle "If-Match: *": write the key only if it exists.  Use a transaction,
 * because raftd's "put" method has no option for this condition.
 */
static void
replace_key(struct exchange *x)
{
	const struct kv_request *p = x->state;
	struct mp_buf b;

	mp_buf_init(&b);
	mp_put_array(&b, 2);
	mp_put_map(&b, 2);
	mp_put_str(&b, "if");
	mp_put_array(&b, 1);
	mp_put_map(&b, 2);
	mp_put_kv_bin(&b, "key", p->key, p->len);
	mp_put_kv_bool(&b, "exists", true);
	mp_put_str(&b, "then");
	mp_put_array(&b, 1);
	mp_put_map(&b, 1);
	mp_put_str(&b, "put");
	mp_put_map(&b, 2 + (p->ttl_ms > 0 || p->lease > 0));
	put_key_and_value(&b, x, p);
	put_ttl_or_lease(&b, p);
	mp_put_map(&b, 0);
	auth_call(x, "txn", &b, CLIENT_SESSION, GATEWAY_REQUEST_MS, on_write);
}

/*
 * Return true if the body is only a part of the value (RFC 9110, 14.5).  Accept
 * a range that covers the whole value, because `curl -C -` sends such a range.
 * If curl reads from a pipe, it calculates this range with a length of -1.
 */
static bool
is_partial(const struct exchange *x)
{
	const char *range = x->header[HEADER_CONTENT_RANGE];
	char whole[64];

	if (range == NULL || strcmp(range, "bytes 0--2/-1") == 0)
		return false;
	(void)snprintf(whole, sizeof(whole), "bytes 0-%lld/%zu",
	    (long long)x->in.len - 1, x->in.len);
	return strcasecmp(range, whole) != 0;
}

static void
run_put(struct exchange *x)
{
	const struct kv_request *p = x->state;
	struct mp_buf b;

	if (is_partial(x)) {
		exchange_refuse(x, WIRE_USAGE,
		    "cannot store a part of a value: send the whole value, "
		    "without Content-Range");
		return;
	}
	if (p->has_match && p->is_any) {
		replace_key(x);
		return;
	}
	if (p->has_none_match && !p->is_any) {
		exchange_refuse(x, WIRE_USAGE,
		    "in a PUT request, If-None-Match must be '*'");
		return;
	}
	begin_params(&b, p, 3);
	mp_put_bin(&b, x->in.data, x->in.len);
	mp_put_map(&b,
	    p->has_match + p->has_none_match + (p->ttl_ms > 0 || p->lease > 0));
	if (p->has_match)
		mp_put_kv_u64(&b, "if_rev", p->match);
	if (p->has_none_match)
		mp_put_kv_bool(&b, "if_absent", true);
	put_ttl_or_lease(&b, p);
	auth_call(x, "put", &b, CLIENT_SESSION, GATEWAY_REQUEST_MS, on_write);
}

static void
handle_put(struct exchange *x)
{
	start_request(x, true, run_put);
}

static void
run_delete(struct exchange *x)
{
	const struct kv_request *p = x->state;
	bool has_rev;
	struct mp_buf b;

	if (p->has_none_match) {
		exchange_refuse(
		    x, WIRE_USAGE, "DELETE does not support If-None-Match");
		return;
	}
	has_rev = p->has_match && !p->is_any;
	begin_params(&b, p, 2);
	mp_put_map(&b, has_rev);
	if (has_rev)
		mp_put_kv_u64(&b, "if_rev", p->match);
	auth_call(
	    x, "delete", &b, CLIENT_SESSION, GATEWAY_REQUEST_MS, on_write);
}

static void
handle_delete(struct exchange *x)
{
	start_request(x, true, run_delete);
}

static void
refuse_key_method(struct exchange *x)
{
	if (x->out_ended)
		return;
	exchange_add_header(x, "allow", "GET, HEAD, PUT, DELETE");
	exchange_refuse(
	    x, WIRE_METHOD, "keys support only GET, HEAD, PUT and DELETE");
}

/* Respond to OPTIONS, which haproxy uses for health checks by default. */
static void
handle_options(struct exchange *x)
{
	if (!x->in_ended)
		return;
	exchange_set_status(x, 204, NULL);
	exchange_add_header(
	    x, "allow", "GET, HEAD, PUT, POST, DELETE, OPTIONS");
	exchange_end(x);
}

/* ---- pages that etcd has, too -------------------------------------------- */

static void
handle_version(struct exchange *x)
{
	static const char text[] = "{\"etcdserver\":\"" ETCD_VERSION
				   "\",\"etcdcluster\":\"" ETCD_CLUSTER_VERSION
				   "\",\"storage\":\"" ETCD_CLUSTER_VERSION
				   "\",\"raftkit\":\"" RAFTKIT_VERSION "\"}\n";

	if (!x->in_ended)
		return;
	exchange_set_status(x, 200, "application/json");
	exchange_put(x, text, sizeof(text) - 1);
	exchange_end(x);
}

/* ---- select the handler -------------------------------------------------- */

static bool
is_read(const struct exchange *x)
{
	return strcmp(x->method, "GET") == 0 || strcmp(x->method, "HEAD") == 0;
}

const struct handler *
curl_api_find_page(struct exchange *x)
{
	static const struct {
		const char *path;
		struct handler handler;
	} pages[] = {
	    {"/version", {.input = handle_version}},
	    {"/metrics", {.input = metrics_input}},
	};

	for (size_t i = 0; i < sizeof(pages) / sizeof(*pages); i++)
		if (is_read(x) && strcmp(x->path, pages[i].path) == 0) {
			x->auth.is_public = true;
			return &pages[i].handler;
		}
	return health_pages_find(x);
}

const struct handler *
curl_api_find(struct exchange *x)
{
	static const struct handler get_handler = {.input = handle_get,
	    .resume = resume_output,
	    .fail = curl_api_fail,
	    .drain = drain_get,
	    .release = free_kv_request};
	static const struct handler put_handler = {
	    .input = handle_put, .release = free_kv_request};
	static const struct handler delete_handler = {
	    .input = handle_delete, .release = free_kv_request};
	static const struct handler refuse_handler = {
	    .input = refuse_key_method};
	static const struct handler options_handler = {.input = handle_options};

	if (strcmp(x->method, "OPTIONS") == 0)
		return &options_handler;
	if (strncmp(x->path, KEYS, strlen(KEYS)) != 0 ||
	    (x->path[strlen(KEYS)] != '/' && x->path[strlen(KEYS)] != '\0'))
		return NULL;
	return is_read(x)			  ? &get_handler
	       : strcmp(x->method, "PUT") == 0	  ? &put_handler
	       : strcmp(x->method, "DELETE") == 0 ? &delete_handler
						  : &refuse_handler;
}

/*
 * gateway_requests.c - send a request as etcd's JSON, or like curl.
 */
#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/gateways/rights/check_rights.h"
#include "tests/sim/gateways/rights/http_client.h"
#include "tests/sim/gateways/rights/ledger.h"
#include "tests/sim/gateways/rights/send_request.h"

struct message {
	const char *method;
	char path[128], body[768];
};

#define SET(array, ...) snprintf(array, sizeof(array), __VA_ARGS__)

/* ---- requests ------------------------------------------------------------ */

static const char *
json_flag(bool is_set)
{
	return is_set ? "true" : "false";
}

static void
write_etcd(struct message *m, const struct request *q)
{
	static const char *const paths[REQUEST_KINDS] = {"kv/range", "watch",
	    "kv/put", "kv/txn", "kv/deleterange", "lease/grant",
	    "lease/timetolive", "lease/keepalive", "lease/revoke", "lock/lock"};
	const unsigned zone = q->kind == REQUEST_TXN ? q->other_zone : q->zone;
	const struct base64_text key = in_base64(q->key);
	char value[NAME_LEN_MAX], range[128], put[192];

	SET(value, "%s%" PRIu64, zone_prefix(q->zone), q->id);
	SET(range, "\"key\":\"%s\",\"range_end\":\"%s\"",
	    in_base64(zone_prefix(zone)).s, in_base64(zone_end(zone)).s);
	SET(put, "\"key\":\"%s\",\"value\":\"%s\",\"lease\":%" PRIu64, key.s,
	    in_base64(value).s, q->lease);
	m->method = "POST";
	SET(m->path, "/v3/%s", paths[q->kind]);
	switch (q->kind) {
	case REQUEST_READ:
		SET(m->body,
		    "{%s,\"revision\":%" PRIu64 ",\"serializable\":%s}", range,
		    q->rev, json_flag(q->is_stale));
		break;
	case REQUEST_WATCH:
		SET(m->body,
		    "{\"create_request\":{%s,\"start_revision\":%" PRIu64 "}}",
		    range, q->rev + 1);
		break;
	case REQUEST_PUT:
		SET(m->body, "{%s,\"prev_kv\":%s}", put,
		    json_flag(q->returns_previous));
		break;
	case REQUEST_TXN:
		SET(m->body,
		    "{\"compare\":[{%s,\"result\":\"LESS\",\"version\":4}],"
		    "\"success\":[{\"request_put\":{%s}}],"
		    "\"failure\":[{\"request_range\":{%s}}]}",
		    range, put, range);
		break;
	case REQUEST_DELETE:
		SET(m->body, "{\"key\":\"%s\",\"prev_kv\":%s}", key.s,
		    json_flag(q->returns_previous));
		break;
	case REQUEST_GRANT:
		SET(m->body, "{\"TTL\":%d}", LEASE_S);
		break;
	case REQUEST_LOCK:
		SET(m->body, "{\"name\":\"%s\",\"lease\":%" PRIu64 "}", key.s,
		    q->lease);
		break;
	default:
		SET(m->body, "{\"ID\":%" PRIu64 "%s}", q->lease,
		    q->kind == REQUEST_SHOW ? ",\"keys\":true" : "");
		break;
	}
}

static void
write_curl(struct message *m, const struct request *q)
{
	const char *prefix = zone_prefix(q->zone);
	char option[32] = "";

	m->method = q->kind == REQUEST_PUT	? "PUT"
		    : q->kind == REQUEST_DELETE ? "DELETE"
						: "GET";
	if (q->kind == REQUEST_WATCH) {
		SET(m->path, "/v1/kv/%s?since=%" PRIu64, prefix, q->rev);
	} else if (q->kind == REQUEST_READ) {
		if (q->rev != 0)
			SET(option, "&rev=%" PRIu64, q->rev);
		SET(m->path, "/v1/kv/%s?read=%s%s", q->id % 2 ? prefix : q->key,
		    q->is_stale ? "stale" : "linearizable", option);
	} else {
		if (q->lease != 0)
			SET(option, "?lease=%" PRIu64, q->lease);
		SET(m->path, "/v1/kv/%s%s", q->key, option);
	}
	if (q->kind == REQUEST_PUT)
		SET(m->body, "%s%" PRIu64, prefix, q->id);
}

static bool
open_call(struct http_call *c, struct task *t, const struct request *q)
{
	struct message m = {0};

	if (q->api == API_ETCD)
		write_etcd(&m, q);
	else
		write_curl(&m, q);
	return http_open(c, t,
	    &(struct http_request){q->node, request_who(q), m.method, m.path,
		m.body, q->token.text,
		q->api == API_CURL && q->kind == REQUEST_WATCH
		    ? "text/event-stream"
		    : NULL});
}

/* ---- responses ----------------------------------------------------------- */

/* Return the highest number that follows `name` in the text, or 0. */
static uint64_t
find_highest(const char *text, const char *name)
{
	uint64_t highest = 0;

	while ((text = strcasestr(text, name)) != NULL) {
		uint64_t n;

		text += strlen(name);
		n = strtoull(text + strspn(text, "\": "), NULL, 10);
		highest = n > highest ? n : highest;
	}
	return highest;
}

static unsigned
find_zones(const struct request *q, const char *text)
{
	unsigned zones = 0;
	char quoted[8];

	for (unsigned z = 0; z < ZONES; z++) {
		SET(quoted, "\"%.4s", in_base64(zone_prefix(z)).s);
		if (strstr(text, q->api == API_ETCD ? quoted : zone_prefix(z)))
			zones |= 1u << z;
	}
	return zones;
}

/* Check a refusal.  Return false if the text contains none. */
static bool
check_refusal(
    struct rights *r, struct request *q, unsigned status, const char *text)
{
	if (strstr(text, "permissions of this client have changed") != NULL)
		check_request_revoked(r, q);
	else if (status == 401 || status == 403 || strstr(text, "DENIED") ||
		 strstr(text, "permission denied") ||
		 strstr(text, "invalid auth token") ||
		 strstr(text, "user name is empty"))
		check_request_denied(r, q);
	else
		return false;
	return true;
}

static void
check_response(struct rights *r, struct request *q, struct http_call *c)
{
	const char *text = http_text(c);
	struct revealed data = {find_zones(q, text),
	    q->api == API_ETCD ? find_highest(text, "mod_revision")
			       : find_highest(c->head, "etag")};

	if (check_refusal(r, q, c->status, text))
		return;
	if (c->status == 400 && q->api == API_ETCD && q->rev == 0)
		world_fail(r->world, "rights: invalid request: %s", text);
	/* The lease does not exist, or a stream has failed. */
	if (strstr(text, "\"TTL\":\"-1\"") || strstr(text, "\"error\""))
		return;
	if (c->status / 100 == 2)
		check_request_served(r, q, data);
}

uint64_t
gateway_request(struct rights *r, struct task *t, struct request *q)
{
	struct http_call c;
	uint64_t lease = 0;

	if (open_call(&c, t, q) &&
	    http_finish(&c, r->world->now + REQUEST_MS * SIM_MS) != 0)
		check_response(r, q, &c);
	if (q->kind == REQUEST_GRANT && c.status == 200)
		lease = find_highest(http_text(&c), "\"ID");
	http_close(&c);
	return lease;
}

/* ---- watches ------------------------------------------------------------- */

/* Check one line of a stream.  A line of etcd can have several events. */
static void
check_line(struct rights *r, struct request *q, unsigned status, char *line)
{
	const char *name = q->api == API_ETCD ? "\"mod_revision\"" : "\"rev\"";
	const unsigned zones = find_zones(q, line);

	world_log(r->world, "request %" PRIu64 " gets %s", q->id, line);
	if (check_refusal(r, q, status, line) || status != 200 ||
	    strstr(line, "\"canceled\"") || strstr(line, "\"error\"")) {
		q->has_ended = true;
		return;
	}
	while (zones != 0 && (line = strstr(line, name)) != NULL) {
		line += strlen(name);
		check_watch_event(r, q,
		    (struct revealed){zones,
			strtoull(line + strspn(line, "\": "), NULL, 10)});
	}
}

/* Check the next part of a stream.  Return false if none has arrived. */
static bool
read_events(
    struct rights *r, struct request *q, struct http_call *c, uint64_t until)
{
	const bool has_read = !q->has_ended && http_read(c, until);
	char *line = http_text(c), *end;

	for (; (end = strchr(line, '\n')) != NULL; line = end + 1) {
		*end = '\0';
		check_line(r, q, c->status, line);
	}
	c->body.len = strlen(line);
	memmove(c->body.data, line, c->body.len + 1);
	q->has_ended |= !has_read && (c->is_complete || c->socket.has_ended);
	return has_read;
}

bool
gateway_watch(
    struct rights *r, struct task *t, struct request *q, uint64_t until)
{
	struct http_call c;
	uint64_t index;

	q->has_ended = !open_call(&c, t, q);
	while (read_events(r, q, &c, until))
		;
	index = node_applied(r, q->node);
	while (watch_is_behind(r, q, index) &&
	       read_events(r, q, &c, until + CATCH_UP_NS))
		;
	http_close(&c);
	return q->has_ended || !watch_is_behind(r, q, index);
}

/* ---- logins -------------------------------------------------------------- */

void
gateway_login(struct rights *r, struct task *t, const struct request *as,
    struct token *token)
{
	const uint64_t since = r->ledger->last;
	struct http_call c;
	const char *field;
	char body[64];

	SET(body, "{\"name\":\"u%u\",\"password\":\"p%" PRIu64 "\"}", as->user,
	    token->password);
	token->text[0] = '\0';
	if (http_open(&c, t,
		&(struct http_request){as->node, request_who(as), "POST",
		    "/v3/auth/authenticate", body, NULL, NULL}) &&
	    http_finish(&c, r->world->now + REQUEST_MS * SIM_MS) == 200 &&
	    check_login(r, as->user, since, token) &&
	    (field = strstr(http_text(&c), "\"token\":\"")) != NULL) {
		field += strlen("\"token\":\"");
		SET(token->text, "%.*s", (int)strcspn(field, "\""), field);
	}
	http_close(&c);
}

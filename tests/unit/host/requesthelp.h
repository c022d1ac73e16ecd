/*
 * requesthelp.h - send requests to a server in memory, with the checks that a
 * real server makes for its clients.  Params are text, see kvtext.h.
 */
#ifndef TESTS_UNIT_HOST_REQUESTHELP_H
#define TESTS_UNIT_HOST_REQUESTHELP_H

#include <check.h>
#include <stdarg.h>
#include <string.h>

#include "raftd/host/base/base.h"
#include "raftd/server/clients/decide.h"
#include "tests/crash/memserver.h"
#include "tests/unit/keys/kvtext.h"

static struct memdisk *mem;
static struct server server;
static struct access *rules;
static struct access_grants *grants;
static struct wire_error refusal; /* of the last request */

static const struct sender anyone = {.who = ""}; /* without access rules */
static const struct sender gateway = {.who = WIRE_SERVER, .represents = true};
static struct sender limited = {.who = "cn:a"}; /* see set_rules() */

static inline void
start_server(bool streams)
{
	struct host_options o = server_options("peer:1", 1);
	struct errtext et = {""};

	o.streams = streams;
	mem = mem_new();
	ck_assert_msg(
	    server_open_as(&server, mem, &o, &et) == 0, "%s", et.text);
	ck_assert(becomes_leader(&server));
}

static inline void
stop_server(void)
{
	server_close(&server);
	mem_free(mem);
	access_grants_free(grants);
	access_free(rules);
	limited.grants = grants = NULL;
	rules = NULL;
}

/* Give the client `limited` the rights of cn:a in this access file. */
static inline void
set_rules(const char *text)
{
	access_grants_free(grants);
	access_free(rules);
	ck_assert_int_eq(access_parse(text, strlen(text), &rules, NULL), 0);
	limited.grants = grants =
	    access_grants_new(rules, limited.who, 1, NULL);
}

/* Pass a request to the host, without a turn.  Return the decision. */
static inline enum wire_status
submit(const struct sender *s, const char *method, const char *params)
{
	struct mp_buf b = {0}, room = {0};
	enum wire_status st;
	struct decision d;
	struct frame f;

	frame_put_request(&b, 1, method);
	kvtext_pack(&b, params);
	ck_assert_msg(frame_parse(b.data, b.len, &f) == 0, "%s", params);
	st = decide_request(server.host, s, &f, &room, &d);
	if (st == WIRE_OK)
		host_client_request(
		    server.host, 1, &f, d.flags | HOST_ERRORS_AS_MAP);
	else
		refusal = d.why;
	mp_buf_release(&b);
	mp_buf_release(&room);
	return st;
}

/* Return the status of the last response, and set `refusal`. */
static inline enum wire_status
last_status(void)
{
	struct frame f;

	ck_assert_int_eq(
	    frame_parse(server.reply.data, server.reply.len, &f), 0);
	ck_assert_int_eq(f.type, FRAME_RESPONSE);
	refusal = (struct wire_error){.status = WIRE_OK};
	if (f.error.p[0] != MP_SHORT_NIL)
		wire_read_error(f.error, &refusal);
	return refusal.status;
}

static inline bool
last_reply_has(const char *text)
{
	return memmem(server.reply.data, server.reply.len, text,
		   strlen(text)) != NULL;
}

static inline void
await_replies(uint64_t count)
{
	for (int i = 0; i < TURNS && server.replies < count; i++)
		turn(&server);
	ck_assert_uint_eq(server.replies, count);
}

/* Send a request and return its status. */
static inline enum wire_status
ask(const struct sender *s, const char *method, const char *params)
{
	uint64_t before = server.replies;
	enum wire_status st = submit(s, method, params);

	if (st != WIRE_OK)
		return st;
	await_replies(before + 1);
	return last_status();
}

static inline void
must(const struct sender *s, const char *method, const char *params)
{
	ck_assert_msg(ask(s, method, params) == WIRE_OK, "%s %s: %s", method,
	    params, refusal.message);
}

/* Format a text in a buffer that the next call overwrites. */
static inline __attribute__((format(printf, 1, 2))) const char *
format(const char *fmt, ...)
{
	static char text[1024];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	return text;
}

#endif

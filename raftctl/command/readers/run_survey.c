/*
 * run_survey.c - run a survey of readers with blocking calls.
 */
#include "raftctl/command/readers/run_survey.h"

#include <inttypes.h>
#include <stdio.h>

/* Read a server's clock, because that of this machine can differ. */
static enum wire_status
read_time(struct topic_cluster *c, struct topic_group *g, uint64_t *ms)
{
	struct mp_buf b = {};
	enum wire_status st;
	struct mp_map m;

	mp_put_array(&b, 0);
	st = topic_call(c, g, "status", &b, CLIENT_READ, &m);
	if (st == WIRE_OK && mp_get_u64(&m, "time_ms", ms) < 0)
		return topic_fail_response(c);
	return st;
}

static enum wire_status
run_call(struct topic_cluster *c, struct lag_survey *s, struct lag_call *call)
{
	struct topic_group *g = topic_group_by_id(c, call->group);
	const enum wire_status st =
	    g != nullptr ? topic_call(c, g, call->method, &call->params,
			       CLIENT_READ, nullptr)
			 : topic_fail(c, WIRE_ABSENT,
			       "group %" PRIu32 " was removed", call->group);
	int error;

	mp_buf_release(&call->params);
	if (st != WIRE_OK) {
		lag_survey_fail(s);
		return st;
	}
	error = lag_survey_take(
	    s, mp_span(c->answer.result.data, c->answer.result.len));
	if (error == -ENOMEM)
		return topic_fail_memory(c);
	return error < 0 ? topic_fail_response(c) : WIRE_OK;
}

enum wire_status
run_survey(
    struct topic_cluster *c, struct lag_survey *s, struct topic_group *home)
{
	enum wire_status last = WIRE_OK;
	struct lag_call call;

	lag_survey_begin(s, home->id);
	while (lag_survey_next(s, &call)) {
		const enum wire_status st = run_call(c, s, &call);

		if (st != WIRE_OK)
			last = st;
		if (s->rows > 0 && s->now_ms == 0 &&
		    read_time(c, home, &s->now_ms) != WIRE_OK)
			return c->error.status;
	}
	return last;
}

const char *
age_text(uint64_t ms, char text[AGE_TEXT_MAX])
{
	static const struct {
		uint64_t seconds;
		char name;
	} unit[] = {{86400, 'd'}, {3600, 'h'}, {60, 'm'}, {1, 's'}};
	const uint64_t s = ms / 1000;
	size_t i = 0;

	while (unit[i].seconds > 1 && s < unit[i].seconds)
		i++;
	if (unit[i].seconds == 1)
		(void)snprintf(text, AGE_TEXT_MAX, "%" PRIu64 "s", s);
	else
		(void)snprintf(text, AGE_TEXT_MAX, "%" PRIu64 "%c%" PRIu64 "%c",
		    s / unit[i].seconds, unit[i].name,
		    s % unit[i].seconds / unit[i + 1].seconds,
		    unit[i + 1].name);
	return text;
}

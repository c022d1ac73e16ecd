/*
 * recorded_calls.c - record a gateway's calls to raftd.
 */
#include "tests/common/recorded_calls.h"

#include <check.h>
#include <event2/event.h>
#include <sys/socket.h>

#define CALLS_MAX 256

struct seen_call calls[CALLS_MAX];
unsigned call_count;
static struct process *process;

static int
record_call(struct caller *caller, const struct upstream_call *call)
{
	struct seen_call *s = &calls[call_count++];
	struct mp_span method = mp_span(call->method, strlen(call->method));
	struct mp_span guard;
	struct mp_cur c;
	uint32_t count;

	(void)caller;
	ck_assert_uint_le(call_count, CALLS_MAX);
	*s = (struct seen_call){.call = *call};
	mp_put_raw(&s->params, call->params.p, call->params.len);
	c = mp_cur(s->params.data, s->params.len);
	if (mp_span_eq(method, GUARD_METHOD))
		ck_assert(mp_read_array(&c, &count) == 0 && count == 3 &&
			  mp_read_bytes(&c, &method) == 0 && mp_skip(&c) == 0 &&
			  mp_read_raw(&c, &guard) == 0 && mp_done(&c) &&
			  guard_read(guard, &s->guard) == 0);
	memcpy(s->method, method.p, method.len);
	return 0;
}

void
recorded_open(struct process *d, const struct process_service *service)
{
	process = d;
	ck_assert(os_process_open(d, service));
	os_of(d)->env.call = record_call;
	(void)strcpy(os_of(d)->socket, "/nowhere");
	d->is_unix = d->is_open = true;
}

void
recorded_close(void)
{
	os_process_close(process);
	while (call_count > 0)
		mp_buf_release(&calls[--call_count].params);
}

int
recorded_connect(void)
{
	int pair[2];

	ck_assert_int_eq(
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair), 0);
	sockets_add(process, pair[0]);
	return pair[1];
}

void
run_events(void)
{
	for (int i = 0; i < 10; i++)
		(void)event_base_loop(os_of(process)->base, EVLOOP_NONBLOCK);
}

struct seen_call *
find_call(const char *method)
{
	for (unsigned i = 0; i < call_count; i++)
		if (strcmp(calls[i].method, method) == 0)
			return &calls[i];
	return NULL;
}

void
end_call(struct seen_call *s, const struct client_reply *r)
{
	ck_assert_ptr_nonnull(s);
	s->method[0] = '\0';
	s->call.cb(r, s->call.ctx);
}

void
answer(struct seen_call *s, struct mp_buf *b)
{
	end_call(s, &(struct client_reply){.result = mp_span(b->data, b->len)});
	mp_buf_release(b);
}

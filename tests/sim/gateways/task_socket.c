/*
 * task_socket.c - the connection of a task to a gateway process.
 */
#include "tests/sim/gateways/task_socket.h"

#include "tests/sim/gateways/processes.h"

#define HIDDEN_CLOSE_NS (10 * SIM_S) /* longest delay of a close */

static bool
on_bytes(void *ctx, const uint8_t *data, size_t len)
{
	struct task_socket *s = ctx;

	sim_trace_bytes(s->task->world->group[1], data, len);
	mp_put_raw(&s->in, data, len);
	task_wake(s->task);
	return true;
}

static void
on_end(void *ctx)
{
	struct task_socket *s = ctx;

	s->has_ended = true;
	task_wake(s->task);
}

bool
socket_open(struct task_socket *s, struct task *t, unsigned node,
    enum service service, const char *who)
{
	static const struct link_handler handler = {on_bytes, on_end};
	struct link *l = process_connect(t->world, node, service, who);

	if (l == NULL)
		return false;
	*s = (struct task_socket){.task = t, .end = &l->client};
	mp_buf_init(&s->in);
	link_attach(s->end, &handler, s, NULL);
	return true;
}

void
socket_send(struct task_socket *s, const void *data, size_t len)
{
	s->task->world->requests++;
	s->unanswered++;
	link_send(s->end, data, len);
}

bool
socket_await(struct task_socket *s, size_t len, uint64_t until)
{
	while (s->in.len < len)
		if (s->has_ended || !task_wait(s->task, until))
			return false;
	return true;
}

void
socket_consume(struct task_socket *s, size_t len)
{
	s->unanswered -= s->unanswered > 0;
	s->in.len -= len;
	memmove(s->in.data, s->in.data + len, s->in.len);
}

void
socket_close(struct task_socket *s, unsigned *strays)
{
	if (s->end == NULL)
		return;
	if (strays != NULL) {
		struct world *w = s->task->world;

		++*strays;
		if (!w->is_ending && prng_below(&w->prng, 2) == 0)
			link_hold(s->end,
			    w->now + prng_below(&w->prng, HIDDEN_CLOSE_NS));
	}
	s->end->link->unanswered = s->unanswered;
	s->end->link->counter = strays;
	link_close(s->end);
	mp_buf_release(&s->in);
	s->end = NULL;
}

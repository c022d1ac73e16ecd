/*
 * links.c - connections that delay messages, but keep their order.
 */
#include "tests/sim/gateways/links.h"

struct link_message {
	STAILQ_ENTRY(link_message) entry;
	uint64_t at;
	size_t len; /* 0: the sender has closed */
	uint8_t data[];
};

static struct link_end *
other_end(struct link_end *e)
{
	return e == &e->link->client ? &e->link->server : &e->link->client;
}

static void
discard_messages(struct link_end *e)
{
	struct link_message *m;

	while ((m = STAILQ_FIRST(&e->input)) != NULL) {
		STAILQ_REMOVE_HEAD(&e->input, entry);
		free(m);
	}
	e->unread = 0;
	alarm_stop(&e->alarm);
}

static void
link_free(struct link *l)
{
	discard_messages(&l->client);
	discard_messages(&l->server);
	if (l->counter != NULL)
		--*l->counter;
	LIST_REMOVE(l, entry);
	free(l);
}

/* Pass on the first message.  Return false if the receiver does not take it. */
static bool
deliver_message(struct link_end *e)
{
	struct link_message *m = STAILQ_FIRST(&e->input);

	STAILQ_REMOVE_HEAD(&e->input, entry);
	e->unread -= m->len;
	if (m->len == 0) {
		e->handler->closed(e->ctx);
	} else if (!e->handler->receive(e->ctx, m->data, m->len)) {
		STAILQ_INSERT_HEAD(&e->input, m, entry);
		e->unread += m->len;
		return false;
	}
	free(m);
	return true;
}

static void
on_link_alarm(void *ctx)
{
	struct link_end *e = ctx;
	const struct link_message *m;

	if (e->handler == NULL) {
		link_free(e->link);
		return;
	}
	while ((m = STAILQ_FIRST(&e->input)) != NULL) {
		if (m->at > e->link->world->now) {
			alarm_set(&e->alarm, m->at);
			return;
		}
		if (!deliver_message(e))
			return;
	}
}

struct link *
link_new(struct world *w, uint64_t delay_ns, uint64_t late_ppm)
{
	struct link *l = nonnull(calloc(1, sizeof(*l)));

	l->world = w;
	l->client.link = l->server.link = l;
	l->delay_ns = delay_ns;
	l->late_ppm = (uint32_t)late_ppm;
	LIST_INSERT_HEAD(&w->links, l, entry);
	return l;
}

void
link_attach(struct link_end *e, const struct link_handler *handler, void *ctx,
    const uint64_t *stalled_until)
{
	e->handler = handler;
	e->ctx = ctx;
	STAILQ_INIT(&e->input);
	alarm_init(&e->alarm, e->link->world, stalled_until, on_link_alarm, e);
}

static uint64_t
draw_delay(const struct link *l)
{
	struct world *w = l->world;

	if (w->is_ending || !prng_ppm(&w->prng, l->late_ppm))
		return 1 + prng_below(&w->prng, 2 * l->delay_ns);
	mark(MARK_WORLD_LATE);
	return 1 + prng_exp(&w->prng, w->conf.late_ms * SIM_MS);
}

void
link_send(struct link_end *from, const void *data, size_t len)
{
	struct link_end *to = other_end(from);
	struct link_message *m;
	uint64_t at;

	if (to->handler == NULL) {
		/* A closed client has one open request less. */
		from->link->unanswered -= from->link->unanswered > 0;
		return;
	}
	at = from->link->world->now + draw_delay(from->link);
	if (to->last_at < at)
		to->last_at = at;
	m = nonnull(malloc(sizeof(*m) + len));
	m->at = to->last_at;
	m->len = len;
	memcpy(m->data, data, len);
	if (STAILQ_EMPTY(&to->input))
		alarm_set(&to->alarm, m->at);
	STAILQ_INSERT_TAIL(&to->input, m, entry);
	to->unread += len;
}

void
link_retry(struct link_end *e, uint64_t wait_ns)
{
	alarm_set(&e->alarm, e->link->world->now + wait_ns);
}

void
link_close(struct link_end *e)
{
	e->handler = NULL;
	e->alarm.stalled_until = NULL;
	discard_messages(e);
	/* Free the link later, because one of its callbacks may be running. */
	if (other_end(e)->handler == NULL)
		link_retry(e, 0);
	else
		link_send(e, "", 0);
}

void
link_hold(struct link_end *from, uint64_t at)
{
	if (other_end(from)->last_at < at)
		other_end(from)->last_at = at;
}

void
link_maybe_hold(struct link_end *from, uint64_t least_ns)
{
	struct world *w = from->link->world;

	if (w->is_ending ||
	    !prng_ppm(&w->prng, (uint32_t)w->conf.often_late_ppm))
		return;
	mark(MARK_WORLD_LATE);
	link_hold(from,
	    w->now + least_ns + prng_exp(&w->prng, w->conf.late_ms * SIM_MS));
}

static bool
hides_close(const struct link *l)
{
	const struct link_message *m, *first = STAILQ_FIRST(&l->server.input);
	const uint64_t closed_at = l->server.last_at;
	unsigned requests = 0;

	if (first == NULL || l->unanswered == 0)
		return false;
	STAILQ_FOREACH (m, &l->server.input, entry)
		requests += m->len > 0;
	/* Messages that have all arrived are read together. */
	return requests < l->unanswered ||
	       (closed_at > first->at && closed_at > l->world->now);
}

bool
links_hide_close(const struct world *w, const unsigned *counter)
{
	const struct link *l;

	LIST_FOREACH (l, &w->links, entry)
		if (l->counter == counter && hides_close(l))
			return true;
	return false;
}

void
links_free(struct world *w)
{
	struct link *l, *next;

	for (l = LIST_FIRST(&w->links); l != NULL; l = next) {
		next = LIST_NEXT(l, entry);
		link_free(l);
	}
}

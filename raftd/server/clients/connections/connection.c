/*
 * connection.c - queue the answers of a client connection, and close it.
 */
#include "raftd/server/clients/connections/connection.h"

#include <event2/event.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/queue.h>
#include <unistd.h>

#include "raftctl/lib/base/shares/user_counts.h"
#include "raftctl/lib/wire/frame.h"
#include "raftctl/lib/wire/wire.h"
#include "raftd/server/clients/connections/count_load.h"
#include "raftd/server/os/log.h"
#include "raftd/server/os/output_queue.h"

/* ---- states -------------------------------------------------------------- */

void
conn_kill(struct conn *c)
{
	if (c->state == CONN_DEAD)
		return;
	if (c->state == CONN_LINGER)
		TAILQ_REMOVE(&c->service->linger, c, linger);
	c->state = CONN_DEAD;
	(void)event_del(&c->read_ev);
	conn_mark_dirty(c);
}

void
conn_free(struct conn *c)
{
	struct service *s = c->service;
	uint32_t i = conn_slot_of(c->id);

	host_client_gone(s->host, c->id);
	count_closed(c);
	(void)event_del(&c->read_ev);
	(void)event_del(&c->write_ev);
	if (c->is_dirty)
		TAILQ_REMOVE(&s->dirty, c, dirty);
	if (c->is_paused)
		TAILQ_REMOVE(&s->paused, c, paused);
	if (c->state == CONN_LINGER)
		TAILQ_REMOVE(&s->linger, c, linger);
	s->output_bytes -= c->out.bytes;
	if (c->held > 0)
		TAILQ_REMOVE(&s->holding, c, holding);
	s->input_bytes -= c->held;
	if (c->must_leave) {
		TAILQ_REMOVE(&s->leaving, c, leaving);
		s->leaving_count--;
	}
	conn_free_times(c);
	outq_release(&c->out);
	frame_reader_release(&c->reader);
	free(c->wanted_group);
	access_grants_free(c->grants);
	users_remove(c->user);
	users_remove(c->sharer);
	if (c->tls != NULL)
		tls_close(c->tls);
	else if (c->fd >= 0)
		(void)close(c->fd);
	s->slot[i] = NULL;
	s->free_slot[s->free_slots++] = i;
	s->open--;
	free(c);
}

/* ---- answers ----------------------------------------------------------- */

static void
close_slow_client(struct conn *c)
{
	struct service *s = c->service;
	char who[400];

	s->stat.slow++;
	log_event(HOST_WARN,
	    "event=client.slow client=%llu unread=%zu who=%s from=%s "
	    "advice=\"let the client read its responses sooner, or raise "
	    "client-output\"",
	    (unsigned long long)c->id, c->out.bytes,
	    log_quote(who, sizeof(who), c->who), conn_get_address(c));
	conn_kill(c);
	/* Release the memory now.  Otherwise it would count against the total
	 * limit, and more clients could be disconnected. */
	s->output_bytes -= c->out.bytes;
	outq_release(&c->out);
}

static bool
has_output(const struct conn *c)
{
	return c != NULL && c->state != CONN_DEAD && c->sharer != NULL &&
	       c->out.bytes > 0;
}

static bool
has_more_output(const struct conn *a, const struct conn *b)
{
	return a->sharer != b->sharer ? a->sharer->sum > b->sharer->sum
				      : a->out.bytes > b->out.bytes;
}

/* Free memory: close the largest connection of the largest user. */
static void
close_slowest_client(struct service *s)
{
	struct conn *most = NULL, *c;

	for (uint32_t i = 0; i < s->slots; i++)
		if (has_output(c = s->slot[i]))
			c->sharer->sum = 0;
	for (uint32_t i = 0; i < s->slots; i++)
		if (has_output(c = s->slot[i]))
			c->sharer->sum += c->out.bytes;
	for (uint32_t i = 0; i < s->slots; i++)
		if (has_output(c = s->slot[i]) &&
		    (most == NULL || has_more_output(c, most)))
			most = c;
	if (most != NULL)
		close_slow_client(most);
}

void
conn_queue_answer(struct conn *c, const struct piece *piece, unsigned count)
{
	struct service *s = c->service;
	size_t before = c->out.bytes;

	if (c->state == CONN_LINGER || c->state == CONN_DEAD)
		return;
	outq_add(&c->out, piece, count);
	s->output_bytes += c->out.bytes - before;
	c->meter.total[LOAD_BYTES] += c->out.bytes - before;
	conn_mark_dirty(c);
	/* One answer can be longer than the limit.  Therefore, count only the
	 * earlier answers, which the client had time to read. */
	if (c->out.failed || before > s->opt.output_bytes_max)
		close_slow_client(c);
	else if (c->out.bytes > s->opt.output_bytes_max / 16)
		conn_pause(c, PAUSE_CONN_OUTPUT);
	if (s->output_bytes > SERVICE_OUTPUT_TOTAL_MAX)
		close_slowest_client(s);
}

void
conn_put_error(
    const struct conn *c, struct mp_buf *b, const struct wire_error *e)
{
	struct mp_buf pair;
	struct mp_cur cur;
	uint32_t count;

	if (!c->errors_as_string) {
		wire_put_error(b, e, c->errors_as_map);
		return;
	}
	mp_buf_init(&pair);
	wire_put_error(&pair, e, false);
	cur = mp_cur(pair.data, pair.len);
	if (pair.failed || mp_read_array(&cur, &count) < 0 || mp_skip(&cur) < 0)
		b->failed = true;
	else
		mp_put_raw(b, cur.p, (size_t)(cur.end - cur.p));
	mp_buf_release(&pair);
}

void
conn_send_answer(struct conn *c, struct mp_buf *b)
{
	struct piece piece = {.p = b->data, .len = b->len};

	if (b->failed)
		conn_kill(c);
	else
		conn_queue_answer(c, &piece, 1);
	mp_buf_release(b);
}

void
conn_send_failure(struct conn *c, uint64_t msgid, const struct wire_error *e)
{
	struct mp_buf b;

	mp_buf_init(&b);
	frame_put_error(&b, msgid);
	conn_put_error(c, &b, e);
	mp_put_nil(&b);
	conn_send_answer(c, &b);
}

void
conn_send_error(struct conn *c, uint64_t msgid, enum wire_status status,
    const char *fmt, ...)
{
	struct wire_error e = {.status = status};
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(e.message, sizeof(e.message), fmt, ap);
	va_end(ap);
	conn_send_failure(c, msgid, &e);
}

void
conn_stop_reading(struct conn *c)
{
	if (c->state == CONN_DEAD)
		return;
	c->state = CONN_REFUSED;
	(void)event_del(&c->read_ev);
}

/*
 * connection.c - read and write the bytes of client connections.
 */
#include "raftd/gateway_common/connection.h"

#include <stdio.h>
#include <stdlib.h>

#include "raftctl/lib/base/shares/share.h"
#include "raftd/gateway_common/blocked_conns.h"
#include "raftd/gateway_common/upstream.h"

#define ROUNDS_MAX 8  /* writes to one connection per turn */
#define PIECES_MAX 64 /* of one write */
/*
 * Limit on the writes to connections with shared output in one turn.  A system
 * call counts as WRITE_BYTES.  Other clients are served in between, and later
 * events join the output of the connections that still wait.
 */
#define TURN_BYTES_MAX (256u << 10)
#define WRITE_BYTES 8192

/* ---- life cycle ---------------------------------------------------------- */

void
conn_mark_dirty(struct conn *c)
{
	struct process *d = c->process;

	if (c->is_dirty)
		return;
	if (TAILQ_EMPTY(&d->dirty))
		timer_fire(&d->flush);
	c->is_dirty = true;
	TAILQ_INSERT_TAIL(&d->dirty, c, dirty);
}

bool
conn_set_reading(struct conn *c, bool reads)
{
	return c->process->env->conn_read(
	    c, reads && (!c->is_paused || c->is_lingering));
}

void
conn_abort(struct conn *c)
{
	if (c->is_dead)
		return;
	c->is_dead = true;
	(void)conn_set_reading(c, false);
	conn_mark_dirty(c);
}

void
conn_finish(struct conn *c)
{
	c->is_input_ended = c->is_closing = true;
	(void)conn_set_reading(c, false);
	conn_mark_dirty(c);
}

void
conn_set_reset(struct conn *c, bool resets)
{
	c->resets = resets;
	c->process->env->conn_set_reset(c, resets);
}

void
conn_end_output(struct conn *c)
{
	if (!c->process->env->conn_shutdown(c))
		conn_abort(c);
}

int
conn_set_protocol(struct conn *c, const struct conn_protocol *p)
{
	int ret;

	if (c->protocol != NULL)
		c->protocol->close(c);
	c->protocol = NULL;
	ret = p->open(c);
	if (ret == 0)
		c->protocol = p;
	return ret;
}

void
conn_pause(struct conn *c)
{
	if (c->is_paused)
		return;
	c->is_paused = true;
	TAILQ_INSERT_TAIL(&c->process->paused, c, paused);
	(void)conn_set_reading(c, false);
}

void
conn_resume(struct conn *c)
{
	if (!c->is_paused)
		return;
	c->is_paused = false;
	c->resumed_ns = process_now(c->process);
	TAILQ_REMOVE(&c->process->paused, c, paused);
	if (!c->is_dead && !c->is_input_ended && !conn_set_reading(c, true))
		conn_abort(c);
}

static void
conn_free(struct conn *c)
{
	struct process *d = c->process;

	if (c->protocol != NULL)
		c->protocol->close(c);
	if (c->is_waiting)
		TAILQ_REMOVE(&d->waiting, c, dirty);
	else if (c->is_dirty)
		TAILQ_REMOVE(&d->dirty, c, dirty);
	if (c->is_paused)
		TAILQ_REMOVE(&d->paused, c, paused);
	TAILQ_REMOVE(&d->conns, c, link);
	d->connections--;
	users_remove(c->origin);
	usage_end(c, &c->usage);
	upstream_release(c->upstream);
	d->output_bytes -= c->output_counted;
	mp_buf_release(&c->out);
	inserts_release(&c->inserts);
	d->env->conn_free(c);
}

void
conn_close_all(struct process *d)
{
	while (!TAILQ_EMPTY(&d->conns))
		conn_free(TAILQ_FIRST(&d->conns));
}

/* ---- input --------------------------------------------------------------- */

bool
conn_format_login(char who[CONN_WHO_MAX], struct mp_span user)
{
	_Static_assert(sizeof(AUTH_LOGIN) + AUTH_LOGIN_NAME_MAX <= CONN_WHO_MAX,
	    "it fits");

	if (user.len == 0 || user.len > AUTH_LOGIN_NAME_MAX ||
	    memchr(user.p, '\0', user.len) != NULL)
		return false;
	(void)snprintf(who, CONN_WHO_MAX, AUTH_LOGIN "%.*s", (int)user.len,
	    (const char *)user.p);
	return true;
}

/* Determine the identity of the client, see raftd.access(5). */
static bool
find_identity(struct conn *c)
{
	if (c->has_who)
		return c->upstream != NULL;
	c->has_who = true;
	if (c->process->env->conn_identify(c))
		c->needs_login = false;
	c->sender.user = share_user_id(c->who, conn_get_origin(c));
	conn_check_blocks(c, BLOCK_NAMED);
	c->upstream =
	    upstream_of_new_client(c->process, c->who, conn_get_origin(c));
	return c->upstream != NULL;
}

/*
 * Stop sending, but keep reading for CONN_LINGER_NS.  The client may still be
 * sending a request that was already refused.
 */
static void
start_lingering(struct conn *c)
{
	c->is_lingering = true;
	c->active_ns = process_now(c->process);
	if (c->resets || !c->process->env->conn_shutdown(c) ||
	    !conn_set_reading(c, true))
		c->is_dead = true;
}

static void
clear_output(struct conn *c)
{
	mp_buf_reset(&c->out);
	inserts_release(&c->inserts);
	c->out_sent = 0;
}

/* Stop writing.  Requests that have arrived are still read and executed. */
static void
discard_output(struct conn *c)
{
	c->is_writing = false;
	c->discards_output = true;
	clear_output(c);
}

void
conn_input_ended(struct conn *c)
{
	if (c->is_lingering) {
		conn_abort(c);
		return;
	}
	if (c->protocol->may_still_read != NULL &&
	    c->protocol->may_still_read(c)) {
		conn_finish(c);
		return;
	}
	if (c->protocol->on_disconnect == NULL) {
		conn_abort(c);
		return;
	}
	(void)conn_set_reading(c, false);
	discard_output(c);
	c->is_input_ended = c->is_disconnected = true;
	c->protocol->on_disconnect(c);
	conn_mark_dirty(c);
}

void
conn_choose_buffer(struct conn *c, uint8_t **buf, size_t *len)
{
	uint8_t *room;
	size_t room_len;

	if (c->is_lingering || c->protocol->input_room == NULL ||
	    (room = c->protocol->input_room(c, &room_len)) == NULL)
		return;
	*buf = room;
	*len = room_len;
}

bool
conn_input(struct conn *c, const uint8_t *data, size_t len)
{
	if (c->is_lingering) {
		c->linger_bytes += len;
		if (c->process->is_draining)
			c->active_ns = process_now(c->process);
		if (c->linger_bytes > CONN_LINGER_BYTES)
			conn_abort(c);
		return false;
	}
	if (!find_identity(c)) {
		conn_abort(c);
		return false;
	}
	c->active_ns = process_now(c->process);
	if (!c->protocol->input(c, data, len))
		conn_finish(c);
	return conn_wants_input(c);
}

/* ---- output -------------------------------------------------------------- */

/* Write the output buffer.  Return false if the connection is broken. */
static bool
write_out(struct conn *c)
{
	struct iovec piece[PIECES_MAX];
	ssize_t n;
	int count;

	while (c->out_sent < conn_output_len(c)) {
		count = inserts_gather(
		    &c->inserts, &c->out, c->out_sent, piece, PIECES_MAX);
		n = c->process->env->conn_write(c, piece, count);
		if (n == 0) {
			c->is_writing = true;
			return true;
		}
		if (n < 0)
			return false;
		c->out_sent += (size_t)n;
		c->process->turn_bytes += WRITE_BYTES + (size_t)n;
		c->active_ns = process_now(c->process);
	}
	if (c->out.cap > CONN_OUT_HIGH)
		mp_buf_release(&c->out);
	clear_output(c);
	return true;
}

void
conn_writable(struct conn *c)
{
	c->is_writing = false;
	conn_mark_dirty(c);
}

/* Write all available output, in several steps of limited size. */
static void
flush_conn(struct conn *c)
{
	int i;

	for (i = 0; i < ROUNDS_MAX; i++) {
		if (c->protocol != NULL && conn_output_len(c) < CONN_OUT_HIGH)
			c->protocol->output(c);
		if (c->discards_output && c->out.len > 0) {
			/* Let the protocol write its output, so that it frees
			 * its requests.  Then discard the output. */
			clear_output(c);
			continue;
		}
		if (c->is_dead || c->out.len == 0)
			break;
		if (c->out.failed) {
			c->is_dead = true;
			return;
		}
		if (!write_out(c)) {
			if (c->protocol == NULL ||
			    c->protocol->on_disconnect == NULL) {
				c->is_dead = true;
				return;
			}
			discard_output(c);
		}
		if (c->is_writing)
			return;
	}
	if (i == ROUNDS_MAX)
		conn_mark_dirty(c); /* serve other connections first */
	else if (c->is_disconnected && c->protocol->is_idle(c))
		c->is_dead = true;
	else if (c->is_closing && !c->is_lingering &&
		 (c->protocol == NULL || c->protocol->is_idle(c)))
		start_lingering(c);
}

/*
 * Update process->output_bytes, the total for all connections, after c->out has
 * grown or shrunk.
 */
static void
count_output(struct conn *c)
{
	const size_t len = conn_output_len(c) - c->inserts.borrowed_len;
	const size_t more = len - c->output_counted;

	c->process->output_bytes += more;
	usage_add(c, NULL, USAGE_OUTPUT, (int64_t)more);
	c->output_counted = len;
}

static void
serve_dirty(struct conn *c)
{
	c->is_dirty = c->is_waiting = c->has_shared_output = false;
	if (!c->is_dead && !c->is_writing && !c->holds_output)
		flush_conn(c);
	c->holds_output |= c->block_steps > 0;
	count_output(c);
	if (c->is_dead)
		conn_free(c);
}

void
conn_flush_all(struct process *d)
{
	struct conn_list now = TAILQ_HEAD_INITIALIZER(now);
	struct conn *c;

	TAILQ_CONCAT(&now, &d->dirty, dirty);
	while ((c = TAILQ_FIRST(&now)) != NULL) {
		TAILQ_REMOVE(&now, c, dirty);
		c->is_waiting = c->has_shared_output && !c->is_dead;
		if (c->is_waiting)
			TAILQ_INSERT_TAIL(&d->waiting, c, dirty);
		else
			serve_dirty(c);
	}
	d->turn_bytes = 0;
	while ((c = TAILQ_FIRST(&d->waiting)) != NULL &&
	       d->turn_bytes < TURN_BYTES_MAX) {
		TAILQ_REMOVE(&d->waiting, c, dirty);
		serve_dirty(c);
	}
	if (c == NULL)
		return;
	/* Unlike a fired timer, this one lets the process read first. */
	timer_stop(&d->flush);
	if (!timer_start(&d->flush, 0))
		timer_fire(&d->flush);
}

/* ---- new connections and timeouts ---------------------------------------- */

void
conn_start(struct process *d, struct conn *c, const char *origin)
{
	c->process = d;
	c->origin = users_add_connection(&d->origins, origin);
	c->sender.connection = ++d->accepted;
	c->needs_login = d->has_logins;
	c->active_ns = c->head_ns = process_now(c->process);
	mp_buf_init(&c->out);
	TAILQ_INSERT_TAIL(&d->conns, c, link);
	d->connections++;
	if (c->origin == NULL ||
	    conn_set_protocol(c, d->service->protocol) < 0 ||
	    !conn_set_reading(c, true))
		conn_abort(c);
	else
		conn_check_blocks(c, BLOCK_NAMED);
}

/*
 * Return how long a client may leave its response unread before it is
 * disconnected.
 */
static uint64_t
stall_max(const struct process *d)
{
	bool is_short = d->connections >= d->connections_max ||
			d->output_bytes > PROCESS_OUTPUT_MAX / 2;

	return is_short ? CONN_STALL_SHORT_NS : CONN_STALL_NS;
}

static bool
has_unsent_output(const struct conn *c)
{
	return c->out.len > 0 ||
	       (c->protocol != NULL && c->protocol->has_unsent != NULL &&
		   c->protocol->has_unsent(c));
}

/*
 * Close only silent connections.  An active client may have sent a request that
 * has not arrived yet, and could not know its outcome.
 */
void
conn_drain_all(struct process *d)
{
	uint64_t now = process_now(d);
	struct conn *c;

	TAILQ_FOREACH (c, &d->conns, link) {
		uint64_t silence =
		    c->has_who ? PROCESS_REACTION_NS : CONN_FIRST_INPUT_NS;

		if (c->is_dead || c->protocol == NULL)
			continue;
		if ((c->is_lingering || c->protocol->drain(c)) &&
		    !c->is_dirty && c->out.len == 0 &&
		    now - c->active_ns >= silence)
			conn_abort(c);
	}
}

void
conn_tick(struct process *d)
{
	uint64_t now = process_now(d), stall = stall_max(d);
	struct conn *c;

	TAILQ_FOREACH (c, &d->conns, link) {
		bool waits =
		    c->protocol == NULL || c->protocol->has_partial_head(c);

		if (!waits)
			c->head_ns = now;
		if (now - c->head_ns > CONN_HEAD_NS ||
		    (c->is_lingering && now - c->active_ns > CONN_LINGER_NS) ||
		    (now - c->active_ns > stall && has_unsent_output(c)))
			conn_abort(c);
	}
}

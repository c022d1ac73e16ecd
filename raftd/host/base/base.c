/*
 * base.c - functions that all files of the host use: the server's log messages,
 * fatal errors, an empty state machine, and the table of peers.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "raftd/host/base/base.h"

void
host_log(const struct host *h, enum host_log_level level, const char *fmt, ...)
{
	char line[2048];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	h->env.log(h->env.ctx, level, line);
}

void
host_fail(struct host *h, int status, const char *cause)
{
	if (h->broken)
		return;
	h->broken = true;
	h->env.fatal(h->env.ctx, status, cause);
}

void
host_fail_log(struct host *h, int error)
{
	char cause[96];

	(void)snprintf(
	    cause, sizeof(cause), "cannot write the log: %s", strerror(-error));
	host_fail(h, 74, cause);
}

void
host_save_identity(struct host *h, const struct identity *id)
{
	struct errtext et = {""};

	if (identity_write(h->disk, id, &et) < 0)
		host_fail(h, 74, et.text);
	else
		h->identity = *id;
}

bool
host_is_sole_voter(const struct host *h)
{
	for (uint32_t i = 0; i < h->st.config.count; i++)
		if (h->st.config.member[i].voter != 0 &&
		    h->st.config.member[i].id != h->opt.id)
			return false;
	return true;
}

void
host_send_wire(struct host *h, uint64_t peer)
{
	const struct piece piece = {NULL, h->wire.data, h->wire.len};

	if (!h->wire.failed)
		h->env.peer_send(h->env.ctx, peer, &piece, 1);
}

struct peer *
host_peer(struct host *h, uint64_t id)
{
	for (unsigned i = 0; i < h->peer_count; i++)
		if (h->peer[i].id == id)
			return &h->peer[i];
	return NULL;
}

const struct peer *
host_find_peer(const struct host *h, uint64_t id)
{
	for (unsigned i = 0; i < h->peer_count; i++)
		if (h->peer[i].id == id)
			return &h->peer[i];
	return NULL;
}

bool
host_is_linked(const struct host *h, uint64_t peer)
{
	return h->env.peer_backlog(h->env.ctx, peer) != SIZE_MAX;
}

size_t
host_get_unsent(const struct host *h, uint64_t peer)
{
	const struct host_env *env = &h->env;
	const size_t backlog = env->peer_backlog(env->ctx, peer);

	if (backlog == SIZE_MAX)
		return 0;
	return backlog + (env->peer_unsent != NULL
				 ? env->peer_unsent(env->ctx, peer)
				 : 0);
}

static void
limit_history(const struct host *h, struct fsm *f)
{
	if (h->ops->watch != NULL)
		h->ops->watch->keep(
		    f, h->opt.history_bytes, h->opt.history_ns / MS_NS);
}

void
host_set_history(struct host *h, uint64_t bytes)
{
	h->opt.history_bytes = bytes;
	limit_history(h, h->fsm);
}

struct fsm *
host_new_fsm(const struct host *h)
{
	struct fsm *f = h->ops->new (h->group_id);

	if (f != NULL)
		limit_history(h, f);
	return f;
}

uint32_t
host_level(const struct host *h)
{
	return h->ops->rules(h->fsm).level;
}

uint32_t
host_floor(const struct host *h)
{
	return h->ops->level_floor != 0 ? h->ops->level_floor : FSM_LEVEL_FLOOR;
}

bool
host_is_below_floor(const struct host *h)
{
	return host_level(h) < host_floor(h);
}

bool
host_has_paused_entry(const struct host *h)
{
	return h->ops->keys != NULL && h->ops->keys->is_paused(h->fsm);
}

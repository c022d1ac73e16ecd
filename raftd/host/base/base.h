/*
 * base.h - functions that all folders of the host use: log messages, fatal
 * errors, peers and replicated time.  Only the event thread calls them.
 */
#ifndef RAFTD_HOST_BASE_BASE_H
#define RAFTD_HOST_BASE_BASE_H

#include "raftctl/lib/base/time_units.h"
#include "raftd/host/base/host_state.h"

/* base.c */
void host_log(const struct host *, enum host_log_level, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));
void host_fail(struct host *, int status, const char *cause);
/* Stop the server because a write to the log failed with -errno `error`. */
void host_fail_log(struct host *, int error);
/*
 * Return an empty state machine with the history limits from the options, or
 * NULL if out of memory.
 */
struct fsm *host_new_fsm(const struct host *);
struct peer *host_peer(struct host *, uint64_t id);
const struct peer *host_find_peer(const struct host *, uint64_t id);
/*
 * Return a number that identifies the user of a client.  The limits on long
 * polls and watchers are divided among the users.
 */
static inline uint64_t
host_client_user(const struct host *h, uint64_t client)
{
	return h->env.client_user != NULL
		   ? h->env.client_user(h->env.ctx, client)
		   : client;
}

static inline void
host_charge_read(const struct host *h, uint64_t client, uint64_t ns)
{
	if (h->env.client_has_read != NULL)
		h->env.client_has_read(h->env.ctx, client, ns);
}

/* Save the identity of this server.  Stop the server if that fails. */
void host_save_identity(struct host *, const struct identity *);
/*
 * Send the message in host->wire to a peer, unless encoding the message failed.
 */
void host_send_wire(struct host *, uint64_t peer);
bool host_is_linked(const struct host *, uint64_t peer);
/* Return the unsent bytes for a peer, including those in the kernel. */
size_t host_get_unsent(const struct host *, uint64_t peer);

/* lease_clock.c */
/* shortest interval of the ticks before a deadline, see tick.c */
#define DUE_TICK_MS 1000
void replicated_time_advance(struct host *, uint64_t mono_ns);
uint64_t replicated_now(const struct host *); /* replicated time in ms */
uint64_t replicated_next_stamp(struct host *);
void replicated_set_stamp(struct host *, uint64_t stamp);
/* Return true if no other member is a voter. */
bool host_is_sole_voter(const struct host *);

#endif

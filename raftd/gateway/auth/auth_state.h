/*
 * auth_state.h - keep the gateway's copy of the table of users up to date.
 *
 * The gateway confirms its copy once per second by a linearizable read.  If the
 * table exists, a watch reports changes sooner.  Without a confirmation for
 * AUTH_CURRENT_NS, requests wait for the next one.  Therefore a server that
 * lags or has just started never applies outdated rules to current data.
 *
 * A request that reads only this server's data needs only this server's table.
 * Such requests work without a leader.  After a start, they first wait up to
 * AUTH_START_NS for a confirmation.  A server that has not yet applied the log
 * up to its own admission does not know the table, see auth_server_joined().
 */
#ifndef RAFTD_GATEWAY_AUTH_AUTH_STATE_H
#define RAFTD_GATEWAY_AUTH_AUTH_STATE_H

#include "raftctl/lib/users/auth_table.h"
#include "raftd/gateway/auth/auth_token.h"
#include "raftd/gateway_common/password_queue.h"
#include "raftd/gateway_common/process.h"

#define AUTH_CURRENT_NS 3000000000ull
#define AUTH_START_NS 1500000000ull

struct exchange;
struct gateway;

/* The age that a request accepts for the table. */
enum auth_age {
	AUTH_LOCAL,   /* recently read from this server or the leader */
	AUTH_CURRENT, /* recently confirmed by the leader */
	AUTH_LATEST,  /* confirmed by a read that begins now */
};

/* The reads of one kind: stale or linearizable. */
struct auth_reads {
	uint64_t began_ns; /* start of the open read; 0: none is open */
	uint64_t valid_ns; /* the last result can be used until this time */
};

struct auth_state {
	const struct process *process;
	struct auth_table table;
	uint64_t table_rev; /* revision of the last change; 0: no table */
	uint64_t store_rev; /* revision of the store at the last read */
	struct auth_reads local, leader;
	uint64_t started_ns;
	/* local reads count if they begin at this time or later */
	uint64_t local_from_ns;
	struct upstream *self;
	bool is_watching;
	TAILQ_HEAD(auth_waiters, auth_waiter) waiters;
	struct auth_write *write; /* the open write, or NULL */
	uint64_t series_ns;	  /* start of the current series of writes */
	uint64_t written_ns;	  /* end of its last write; 0: no series */
	TAILQ_HEAD(auth_calls, auth_call) calls, paused; /* see auth_call.h */
	/* long requests, see auth_guard.h */
	TAILQ_HEAD(, exchange) streams;
	unsigned logged; /* refusals since the last tick, see auth_log.h */
	struct token_uses uses;
	struct password_queue hashes;
};

/* Callbacks for struct process_service. */
bool auth_start(struct process *);
void auth_stop(struct process *);
void auth_tick(struct process *);

/*
 * Report that this server has applied the entry that made it a member.  Before
 * that, its table can be older than an AuthEnable that preceded the server.
 */
void auth_server_joined(struct auth_state *);
/* Read the table now, because raftd has reported a change. */
void auth_refresh(struct gateway *);
/* Return true if a read that began after this time has confirmed the table. */
bool auth_is_confirmed_since(const struct auth_state *, uint64_t ns);

/* Return true if a request can use the table without waiting. */
bool auth_is_known(const struct auth_state *, enum auth_age);
/*
 * Call then() when the table is recent enough.  After the timeout, refuse the
 * request instead.
 */
void auth_wait(struct exchange *, enum auth_age, uint32_t timeout_ms,
    void (*then)(struct exchange *));

/*
 * Change the table with the rights of the client, and call then().  `is_done`
 * is false if another change has interfered.  The caller must then wait for the
 * latest table and try again.  After an error, refuse the request instead.
 */
typedef void auth_written_cb(struct exchange *, bool is_done);
void auth_write(struct exchange *, struct mp_span table, uint32_t timeout_ms,
    auth_written_cb *then);

#endif

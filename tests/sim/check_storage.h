/*
 * check_storage.h - invariants of Raft and of raftd, checked from outside.
 *
 * The checker does not trust what a server reports about itself.  It reads
 * every record that a server passes to storage.  From these records it
 * maintains two copies of each server's log: the log as the server would read
 * it now, and its durable part.  It also reads every message that a server
 * sends, and inspects the server after each turn.
 *
 * A violation ends the run (sim_fail) and names the invariant:
 *	election safety, leader append-only, log matching, leader
 *	completeness, state machine safety, monotonic term / vote / commit /
 *	applied, commit only with a durable majority, vote and acknowledgement
 *	only after they are durable, recovery of exactly the written data,
 *	linearizability, exactly one of three outcomes, no operation twice;
 *	for configurations: one change at a time, new voters only by a joint
 *	configuration, no change before an entry of the leader's own term is
 *	committed, in force from the moment it is written until it is
 *	replaced.
 */
#ifndef TESTS_SIM_CHECK_STORAGE_H
#define TESTS_SIM_CHECK_STORAGE_H

#include "raftd/core/raft.h"
#include "raftd/host/log/job.h"
#include "tests/sim/kv_clients.h"
#include "tests/sim/sim.h"
#include "tests/sim/sim_server.h"

void check_init(struct sim *);
void check_free(struct checker *);

/* Called when a write job was submitted, and when it was synced. */
void check_submitted(struct server *, const struct job *);
void check_synced(struct server *, const struct job *);
void check_started(struct server *);
/*
 * Called when a stopped clock runs again.  The server does not know how long
 * the clock was stopped.
 */
void check_clock_restarted(struct server *);

void check_turn(struct server *);
void check_message(
    struct server *from, unsigned to, const struct raft_msg *, uint32_t group);
/* Called when the server received a message from another server. */
void check_received(struct server *, unsigned from);
/* Called when the disk was replaced: discard the copy of its durable data. */
void check_disk_replaced(struct server *);

/* Check operations.  Called when the client receives the result. */
void check_op_started(struct sim *, struct op *);
void check_write_done(struct sim *, struct op *, bool succeeded, uint64_t rev);
void check_read_done(
    struct sim *, struct op *, bool found, const uint8_t *value, size_t len);
void check_not_applied(struct sim *, struct op *);
/*
 * The same for a write to a stream group, and for any operation that its own
 * check has placed at this index.
 */
void check_stream_write_done(
    struct sim *, struct op *, bool succeeded, uint64_t offset);
void check_done_at(struct sim *, const struct op *, uint64_t index);

/* Return the highest index that any server has committed. */
uint64_t check_committed(const struct sim *);
/* Set the first configuration.  Called after the servers have their IDs. */
void check_bootstrap(struct sim *);
/*
 * Return the committed configuration for n = 0.  For n > 0 return the later
 * configurations in the logs of all servers, in any order, and then NULL.
 */
const struct raft_config *check_config(const struct sim *, unsigned n);
/* Return true if the server was ever in a committed configuration. */
bool check_was_member(const struct sim *, unsigned server);
bool config_has(const struct raft_config *, uint64_t id);
/* Return true if these servers contain a majority of each set of voters. */
bool config_majority(
    const struct sim *, const struct raft_config *, uint32_t servers);
/* Return true if all of these servers have applied every entry. */
bool check_converged(struct sim *, uint32_t servers);
/* Return the state that results from all committed entries. */
struct model;
const struct model *check_model(const struct sim *);
struct topics;
struct topics *check_topics(const struct sim *);
/* Return the operation that last set the current value of a key, or 0. */
uint64_t check_key_op(const struct sim *, unsigned key);

#endif

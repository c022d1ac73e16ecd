/*
 * parked_commands.h - commands that wait for work before they enter the log.
 *
 * If fifty idle workers each proposed `job.take` when a job arrives, 49 entries
 * would have no effect.  The leader therefore parks such a command, and
 * releases only as many as the applied state has work for, oldest first.  A
 * command that times out gets the result "no work" without an entry.
 *
 * Parking only decides when a command is proposed.  The state machine decides
 * who gets which job when it applies the entry, so a stale view is harmless.
 *
 * A parked command is a long poll in the state REQUEST_PARKED.  A released one
 * is in requests_state.released until it ends or goes to another leader.
 */
#ifndef RAFTD_HOST_DISPATCH_PARKED_COMMANDS_H
#define RAFTD_HOST_DISPATCH_PARKED_COMMANDS_H

#include "raftd/host/base/base.h"
#include "raftd/host/base/message.h"

/*
 * Longest wait.  It limits the time in which a job can go to a worker that has
 * died with its machine, so that its connection stays open.
 */
#define PARK_MS_MAX 1000

/*
 * Release each parked command that has work.  Park new commands without work.
 * If this server does not lead, release all, so that they are forwarded.
 */
void parked_turn(struct host *);
/* Return true if parked_turn() has something to do. */
bool parked_is_due(const struct host *);
/*
 * End the wait of a command.  If an earlier copy of it has found work, the
 * client's next command is urgent, and returns that work.
 */
void parked_answer_no_work(struct host *, struct request *);

/* Return true if a command can still get work that is added from now on. */
bool parked_may_wait(const struct request *);
/*
 * End such a command, because its client has lost the right for it.  If it was
 * forwarded, send PARKED_CANCEL to the leader under the same ID.
 */
void parked_deny(struct host *, struct request *);

/*
 * A worker whose connection has closed must get no job.  The end of its input
 * looks the same as a half-close, after which a client still reads.  Such a
 * client's commands therefore get the work that exists, but do not wait.
 *
 * NOTE: a server must not return a job whose response it cannot deliver.  The
 * worker may have repeated its claim at another server, and run the job.
 */
void parked_client_ended(struct host *, uint64_t client);
/* Cancel the forwarded commands of a client that cannot get a response. */
void parked_client_gone(struct host *, uint64_t client);
/* End the waits of a peer's clients.  The peer repeats them if it is alive. */
void parked_peer_lost(struct host *, uint64_t peer);
/* Call this after a command was forwarded. */
void parked_note_forward(
    struct host *, const struct request *, bool is_repeated);

/*
 * With the parameters [true], PARKED_CANCEL only hurries the command.  Earlier
 * releases ignore the parameters.
 */
#define PARKED_CANCEL "cancel"
void parked_handle_cancel(struct host *, uint64_t peer, const struct forward *,
    struct mp_span params);

#endif

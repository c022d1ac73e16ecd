/*
 * coordinator.h - decide which consumer groups this server coordinates, and
 * keep their members in the replicated state.
 *
 * The leader of a stream group coordinates the consumer groups that are
 * assigned to it (coordinator_slots.h).  It stores the members and assignments
 * of each generation in that stream group.  At the start of each Raft term, the
 * coordinator loads them before it accepts requests.  The consumers therefore
 * keep their partitions when the coordinator changes.
 *
 * Each write of members or offsets names the term in which the coordinator has
 * loaded the groups.  raftd refuses the write in any other term, so a former
 * coordinator cannot change anything.
 *
 * Each write also names a fence, in the option `generation`
 * (raftd/fsm/stream/stream.h).  The fence is a counter that grows with each
 * change of the groups.  Unlike Kafka's generation, it also covers a replaced
 * static member and a deleted group.  A commit that was checked before a change
 * is therefore refused once a later write has been applied.
 *
 * One term can have several coordinators: a process can restart, and servers
 * can disagree on who replaces a leader without --kafka.  A coordinator
 * therefore claims a higher fence for all groups before it loads them.  If its
 * write meets a fence that it did not send, it drops its groups and starts
 * again.  If the stream group keeps refusing the claim, the coordinator works
 * without it, and starts again as soon as writes are accepted.
 *
 * The key OWN_KEYS_GENERATION in the first group holds the floor of generations
 * (consumer_group.h) for all coordinators, as a decimal number.
 */
#ifndef RAFTD_KAFKA_COORDINATOR_COORDINATOR_H
#define RAFTD_KAFKA_COORDINATOR_COORDINATOR_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/mp.h"
#include "raftd/kafka/coordinator/consumer_group.h"
#include "raftd/kafka/protocol/kafka_errors.h"

struct client_reply;
struct kafka;
struct request;
struct streams;

/* Return false if out of memory.  `responses` must stay valid. */
bool coordinator_open(
    struct kafka *, const struct consumer_groups_events *responses);
void coordinator_close(struct kafka *);
uint64_t coordinator_now_ms(const struct kafka *);

/*
 * Return true if this server leads the stream group, which can be NULL.  If the
 * leader is unknown, assume that it has not changed until the group is lost.
 */
bool coordinator_leads(const struct kafka *, const struct streams *);
/* Give up a deleted stream group.  Return false while a call is open. */
bool coordinator_release(struct kafka *, const struct streams *);
/* Return true if this server accepts requests for a consumer group. */
bool coordinator_is_here(const struct kafka *, struct mp_span group);
/* Return the group, or NULL if it has no members. */
const struct group *coordinator_find_group(
    const struct kafka *, struct mp_span group);
/*
 * Return the consumer groups for a change.  The changed groups are stored after
 * the current event.
 */
struct consumer_groups *coordinator_change(struct kafka *);
/*
 * Check again whether this server coordinates the consumer group of a request.
 * The request must begin with the name of the group.  Return true if the
 * request now has to wait for the check.
 */
bool coordinator_recheck(struct request *);
bool coordinator_recheck_group(struct request *, struct mp_span group);
/*
 * Clients ask each server for the groups or transactional IDs that it
 * coordinates, and merge the lists.  Return 0 if the result could be
 * incomplete: this server is loading, or a stream group has no leader.
 * Otherwise return a number that changes when this server gains or loses a
 * stream group.
 */
uint64_t coordinator_list_version(struct kafka *);
/* Return true if this server leads the stream group and has loaded it. */
bool coordinator_can_list(const struct kafka *, const struct streams *);
/* Return true if the request now waits briefly for a version other than 0. */
bool coordinator_delays_list(struct request *);
/* Take over or drop consumer groups after a poll of the leaders. */
void coordinator_poll(struct kafka *);
/* Process the polled value of OWN_KEYS_GENERATION. */
void coordinator_read_floor(struct kafka *, struct mp_span value, uint64_t rev);
/* Mark the slots (coordinator_slots.h) of all consumer groups with members. */
void coordinator_mark_slots(const struct kafka *, bool *slots);
/*
 * Return false if members of the group may have partitions that the stream
 * group does not know about yet.
 */
bool coordinator_is_stored(const struct kafka *, struct mp_span group);
/*
 * Delay the request until the next write of its group has ended, or for a short
 * time.  Return false if out of memory.
 */
bool coordinator_await_store(struct request *);
/* Return the catalog, and keep it up to date for a while. */
const struct topic_catalog *coordinator_catalog(struct kafka *);
/*
 * Write the options of a call for a group that this server coordinates.  The
 * caller adds `more` options.
 */
void coordinator_put_options(
    struct mp_buf *, const struct kafka *, struct mp_span group, uint32_t more);
/* Like coordinator_put_options(), but add the fence for a write. */
void coordinator_put_fence(
    struct mp_buf *, struct kafka *, struct mp_span group, uint32_t more);
/* Return true if a write was refused because of its fence. */
bool coordinator_is_fenced(
    struct kafka *, struct mp_span group, const struct client_reply *);

#endif

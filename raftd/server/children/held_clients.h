/*
 * held_clients.h - hold new clients of other groups until the leader of group 1
 * has sent the current registry.
 *
 * This server's copy of the registry can be old, above all after a restart or a
 * pause.  It may then still run a group that was removed without a majority,
 * and so without an entry in its own log.  All clients that wait at the same
 * time share one linearizable read, which returns only the newer records.
 *
 * The other groups must also work without group 1.  If it has had no leader, or
 * has not answered, for two election timeouts, no client waits any more.  A
 * lone voter can still refuse it, see group_is_tentative().
 *
 * Threads: the event thread.
 */
#ifndef RAFTD_SERVER_CHILDREN_HELD_CLIENTS_H
#define RAFTD_SERVER_CHILDREN_HELD_CLIENTS_H

#include "raftctl/lib/records/registry.h"
#include "raftd/host/host.h"

/* sender of the reads; no connection has this ID */
#define HELD_CLIENT_ID UINT64_MAX
/* Range of the limit of held clients.  The lowest fits into the descriptors
 * that the server reserves for itself. */
#define HELD_CLIENTS_MIN 32
#define HELD_CLIENTS_MAX 4096
/* shortest patience with group 1: a restarted server needs time to connect */
#define HELD_WAIT_MIN_NS 1000000000ull

struct held_calls {
	/* Report a record that marks a group as removed. */
	void (*removed)(void *ctx, const struct registry_group *);
	/* Take ownership of a client, or return false to be called again. */
	bool (*release)(void *ctx, uint32_t group, void *client);
	void (*drop)(void *ctx, void *client);
	void *ctx;
};

struct held_clients;

/* Return NULL if out of memory.  The host serves group 1. */
struct held_clients *held_new(
    struct host *, uint64_t election_ns, const struct held_calls *);
/* Drop the remaining clients.  The argument can be NULL. */
void held_free(struct held_clients *);
/* Limit the clients by the number of descriptors that nothing else needs. */
void held_set_limit(struct held_clients *, uint64_t spare_fds);
/* Note that the owner knows all records up to this revision. */
void held_set_known_rev(struct held_clients *, uint64_t rev);
/* Take ownership of a client and return 0, or return -errno. */
int held_add(struct held_clients *, uint32_t group, void *client);
void held_handle_reply(
    struct held_clients *, const struct host_reply *, uint64_t now_ns);
/* Release the clients that are due.  Return the next deadline (mono_ns). */
uint64_t held_tick(struct held_clients *, uint64_t now_ns);
/* Let no client wait any more, because the server stops. */
void held_stop(struct held_clients *);

#endif

/*
 * etcd_methods.h - the methods of etcd, which method_table.c lists.
 *
 *	etcd_kv.h		the service KV
 *	etcd_lease.c		leases
 *	etcd_keepalive.c	renewals of leases
 *	etcd_watch.h		watches
 *	etcd_lock.c		the service v3lock
 *	etcd_election.c		the service v3election
 *	lock_queue.h		the queue that both services use
 *	etcd_cluster.c		members and maintenance
 *	etcd_status.c		the status of this server
 *	etcd_alarm.c		alarms
 *	etcd_snapshot.c		all keys as a database file of etcd
 *	etcd_auth.h		tokens, users and roles
 *	etcd_permissions.h	the permissions that each method requires
 *	health_service.h	gRPC's health service
 */
#ifndef RAFTD_GATEWAY_ETCD_ETCD_METHODS_H
#define RAFTD_GATEWAY_ETCD_ETCD_METHODS_H

#include "raftd/gateway/grpc/rpc.h"

/*
 * The etcd version that the gateway reports.  Clients use it to detect
 * features.  The version consists only of numbers, because some clients parse
 * it.
 */
#define ETCD_VERSION ETCD_MINOR_VERSION ".5"
#define ETCD_MINOR_VERSION "3.7"
/* etcd's versions of the cluster and of the storage always end with 0. */
#define ETCD_CLUSTER_VERSION ETCD_MINOR_VERSION ".0"

void etcd_range(struct exchange *, struct pb);
void etcd_range_stream(struct exchange *, struct pb);
void etcd_range_stream_resume(struct exchange *);
void etcd_put(struct exchange *, struct pb);
void etcd_delete(struct exchange *, struct pb);
void etcd_txn(struct exchange *, struct pb);
void etcd_compact(struct exchange *, struct pb);
/*
 * Begin the parameters of a transaction without conditions.  The caller appends
 * the operations, and then a map of options.
 */
void etcd_begin_txn(struct mp_buf *, uint32_t operations);

/*
 * Append all keys to rpc.answer, in the format of a RangeResponse, and then
 * call done().  Errors end the call.
 */
void etcd_get_all(
    struct exchange *, void (*done)(struct exchange *, uint64_t revision));

void etcd_lease_grant(struct exchange *, struct pb);
void etcd_lease_revoke(struct exchange *, struct pb);
void etcd_lease_keep_alive(struct exchange *, struct pb);
void etcd_lease_keep_alive_resume(struct exchange *);
void etcd_lease_keep_alive_close(struct exchange *);
void etcd_lease_time_to_live(struct exchange *, struct pb);
void etcd_lease_list(struct exchange *, struct pb);
/* Request the page of leases that follows the lease with ID `after`. */
void etcd_query_leases(struct exchange *, uint64_t after, exchange_reply_cb *);

/*
 * Call then() with the lease ID `id`.  If `id` is 0, grant a new lease and pass
 * its ID instead.  An error ends the client's call.
 */
void etcd_lease_get_or_grant(struct exchange *, uint64_t id,
    void (*then)(struct exchange *, uint64_t id));

void etcd_lock(struct exchange *, struct pb);
void etcd_unlock(struct exchange *, struct pb);

void etcd_campaign(struct exchange *, struct pb);
void etcd_proclaim(struct exchange *, struct pb);
void etcd_leader(struct exchange *, struct pb);
void etcd_observe(struct exchange *, struct pb);
void etcd_observe_close(struct exchange *);
void etcd_resign(struct exchange *, struct pb);

void etcd_member_list(struct exchange *, struct pb);
void etcd_member_remove(struct exchange *, struct pb);
void etcd_member_promote(struct exchange *, struct pb);
void etcd_status(struct exchange *, struct pb);
void etcd_alarm(struct exchange *, struct pb);
void etcd_hash(struct exchange *, struct pb);
void etcd_defragment(struct exchange *, struct pb);
void etcd_move_leader(struct exchange *, struct pb);

void etcd_snapshot(struct exchange *, struct pb);
void etcd_snapshot_resume(struct exchange *);
void etcd_snapshot_close(struct exchange *);

/*
 * Request raftd's status, which provides values for the response headers.
 * Called once per second.
 */
void gateway_poll_raftd(struct gateway *);

#endif

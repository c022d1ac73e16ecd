/*
 * kafka_cluster.h - servers and leaders, as Kafka clients see them.
 *
 * Each server of the cluster is a broker, at the address given by its --kafka
 * option.  Topics are stored in stream groups, raftkit-streams(7).  The leader
 * of a stream group is also the leader of the partitions in that group, and the
 * coordinator of the consumer groups that are assigned to it.  The voters of
 * the stream group are the replicas of these partitions.  If the cluster has no
 * stream groups, this process creates them.
 *
 * This process polls its raftd (poll.h), so its view can be outdated.  This is
 * harmless, because raftd forwards a request if another server is the leader.
 * However, the view is refreshed for clients that ask for the leader, and for
 * clients that send a request to a server that is not the leader.  Otherwise
 * such clients could be sent back to a leader that has just failed.
 *
 * A server can query a group only if it has a replica of that group.  If it has
 * no replica, it reads a record called the group's note (own_keys.h).  Notes
 * are stored in the first group of the cluster, which is replicated on all
 * servers.  The server that clients use as the leader of a group writes the
 * group's note.  The note names the leader, followed by all servers that have a
 * replica.  The voters come first.  Their number follows if the group also has
 * learners.  The last word marks a group with a size limit:
 *
 *	SERVER SERVER,SERVER,...[/VOTERS][;limited]
 *
 * During an election, a server keeps serving the clients of the group.  If it
 * sees no leader for CLUSTER_LOST_ELECTIONS election timeouts, the group is
 * lost to this server: the others may have elected a leader.  The server then
 * refuses the group's requests, and follows the note.  If all groups are lost,
 * including the first, the server is cut off, and its notes are outdated, too.
 * It then refers clients to another server, and omits itself (send_away.h).
 */
#ifndef RAFTD_KAFKA_CLUSTER_KAFKA_CLUSTER_H
#define RAFTD_KAFKA_CLUSTER_KAFKA_CLUSTER_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/records/replica_set.h"
#include "raftd/kafka/cluster/own_calls.h"

#define CLUSTER_POLL_MS 100
/* refresh information that is older than this */
#define CLUSTER_FRESH_NS 10000000ull
/* time for a new group to elect a leader */
#define CLUSTER_NEW_NS 10000000000ull
/*
 * After a change of the leader, clients may still write to the old leader for
 * this long.
 */
#define CLUSTER_MOVED_NS 10000000000ull
/*
 * After this many failed `status` calls for a group, assume that this server
 * has no replica of the group.
 */
#define CLUSTER_FAILURES 3
/* maximum time to wait until every stream group has had a leader */
#define CLUSTER_READY_NS 10000000000ull
#define CLUSTER_LOST_ELECTIONS 4
#define CLUSTER_LOST_MS_MIN 3000 /* a busy machine elects slowly */
#define CLUSTER_BROKERS_MAX 64
#define CLUSTER_STREAMS_MAX 64 /* groups beyond this limit are ignored */
#define CLUSTER_HOST_MAX 256

#define CLUSTER_NOTE_MAX 256 /* length of a leader's note with its NUL */

struct timer;
struct kafka;
struct part;
struct request;

struct broker_address {
	char host[CLUSTER_HOST_MAX];
	int32_t port; /* 0: the server accepts no Kafka clients here */
};

struct broker {
	int32_t node;		       /* server ID for clients, in 31 bits */
	struct broker_address address; /* see also listeners.h */
	bool is_up; /* the leader of the first group has contact with it */
	bool is_voter;
	uint64_t id;
	uint64_t up_until_ns;		 /* unless there is further contact */
	char peer[REGISTRY_ADDRESS_MAX]; /* address for other servers */
	char zone[REPLICA_ZONE_MAX];
};

struct replica {
	int32_t node;
	uint64_t member; /* member ID of the replica; 0: unknown */
	bool is_voter, is_insync;
	bool can_lead; /* as reported by the group's leader */
};

/* The contact of this server with the leader of a group. */
struct contact {
	uint64_t leaderless_ns; /* time since when there is none, or 0 */
	bool is_lost;
};

/*
 * A stream group.  Pointers to this struct stay valid while the process runs,
 * but a new group can take the place of one that was deleted some time ago.
 */
struct streams {
	uint32_t group;
	char name[REGISTRY_NAME_MAX + 1];
	bool is_listed; /* found in the current pass through the registry */
	bool is_deleted;
	uint64_t deleted_ns;
	bool has_replica; /* this server has a replica */
	int32_t leader;	  /* node of the leader; -1: unknown */
	struct contact contact;
	bool had_leader;    /* a leader was known before */
	uint64_t leader_ns; /* time of the last change of the leader */
	uint64_t added_ns;  /* time when the group was first seen */
	uint64_t term;	    /* Raft term */
	uint64_t level;	    /* feature level; 0: unknown */
	uint64_t member;    /* member ID of the leader in the group */
	struct replica replica[REGISTRY_MEMBERS_MAX];
	unsigned replicas;
	unsigned founders; /* number of members at the creation */
	/* since when only this group has contact with its leader, or 0 */
	uint64_t stranded_ns;
	/* an operator has set leader election priorities */
	bool has_priorities;
	bool has_size_limit; /* when this server last asked the group */
	/* number of consecutive `status` calls to raftd that failed */
	unsigned failures;
	/* time when raftd was last asked for the leader */
	uint64_t refreshed_ns;
	unsigned skipped_polls; /* of the replicas, while the process sleeps */
	char note[CLUSTER_NOTE_MAX]; /* copy of the "note" described above */
	struct own_call status_call, members_call, note_call, limit_call;
};

struct cluster {
	char id[64];
	int32_t self;		/* node of this server, -1: not known yet */
	int32_t first_leader;	/* leader of the first group, or -1 */
	struct contact contact; /* with the first group */
	uint64_t lost_ns;	/* last time when a group was lost, or 0 */
	bool is_cut_off;
	struct broker broker[CLUSTER_BROKERS_MAX];
	unsigned brokers;
	struct streams streams[CLUSTER_STREAMS_MAX];
	unsigned groups; /* number of stream groups, including deleted ones */
	struct timer *timer;
	uint64_t began_ns; /* start of the wait in cluster_is_ready() */
	bool is_ready;
	bool is_asleep; /* see poll.h */
	bool has_news;	/* since the last full poll */
	unsigned polls;
	/* the registry was read completely at least once */
	bool is_read;
	uint32_t last_group;   /* highest group number in the registry */
	struct mp_buf after;   /* last registry key that has been read */
	uint64_t removals;     /* revision of the key OWN_KEYS_REMOVALS */
	uint64_t settings;     /* revision of the key SETTINGS_KEY */
	uint64_t refreshed_ns; /* time when the notes were last read */
	struct own_call status, servers, registry, notes;
	/* Gets the reply for cluster_refresh_all().  The reply also contains
	 * the notes of topics and transactions, so poll.c processes it. */
	void (*notes_cb)(
	    struct request *, struct part *, const struct client_reply *);
	/* Resets what other modules keep for a deleted group, or returns false
	 * if they still use it. */
	bool (*release_cb)(struct kafka *, const struct streams *);
};

/* Return a number that grows when a topic is deleted or gets new settings. */
static inline uint64_t
cluster_changes(const struct cluster *c)
{
	return c->removals + c->settings;
}

/* Poll raftd now. */
void cluster_poll_now(struct kafka *);
/* Poll now if the process sleeps, and keep it awake for a while. */
void cluster_wake(struct kafka *);
/* Return true if all groups have leaders, and raftd will report a change. */
bool cluster_is_settled(const struct kafka *);
/*
 * Ask raftd for the servers and the registry, or for the leaders of the stream
 * groups.  If `all` is true, also ask for the data that rarely changes.
 */
void cluster_poll_servers(struct kafka *, bool all);
void cluster_poll_streams(struct kafka *, bool all);
/*
 * Request the records whose keys start with `prefix` and sort after `after`.  A
 * stale read from this server is recent enough, and works even if there is no
 * leader.
 */
void cluster_query_list(struct kafka *, struct own_call *, const char *prefix,
    struct mp_span after, own_call_cb *);
/* Process the note of a stream group.  `group` is its number in decimal. */
void cluster_read_note(
    struct kafka *, struct mp_span group, struct mp_span value);

/*
 * Read an address for Kafka clients.  Replace a wildcard host with the host
 * from the server's peer address, because clients cannot connect to a wildcard
 * address.
 */
void cluster_read_address(
    struct broker_address *, struct mp_span kafka, struct mp_span peer);
const struct broker *cluster_broker(const struct kafka *, int32_t node);
/* Return the broker only if it is known to run, and has a Kafka address. */
const struct broker *cluster_reachable_broker(
    const struct kafka *, int32_t node);
/*
 * Return true if a reachable broker also has contact with the first group.  It
 * needs that group to learn about topics, users and other leaders.
 */
bool cluster_can_serve(const struct kafka *, int32_t node);
/*
 * Return true if this server has no replica of any stream group.  Clients must
 * then use other servers.
 */
bool cluster_has_no_replica(const struct kafka *);
/*
 * Return true if stream groups exist and have had leaders.  Also return true if
 * this process has accepted clients for CLUSTER_READY_NS.
 */
bool cluster_is_ready(struct kafka *);
/* Return true if clients may use this broker: it is up and has a replica. */
bool cluster_is_usable(const struct kafka *, const struct broker *);
/* Return the node that clients should use as the controller, or -1. */
int32_t cluster_controller(const struct kafka *);

/*
 * Ask raftd for the current leader of this group, or of all groups.  The
 * client's request is paused until raftd replies, but for at most
 * REQUEST_QUICK_MS.
 */
void cluster_refresh(struct request *, uint32_t group);
void cluster_refresh_all(struct request *);
/*
 * Ask the leader of the first group for new stream groups, and the groups for
 * their size limits.  Do this before placing partitions, because they never
 * move to another group.  If the first call fails, the parts that are due get
 * its error.
 */
void cluster_find_new_groups(struct request *);
/* Add the new stream groups in a page of the registry. */
void cluster_add_new_groups(struct request *, struct mp_span page);
/* Return true if the group has a size limit, as far as this server knows. */
bool cluster_is_limited(const struct streams *);

/* Return the group with this number, or NULL. */
const struct streams *cluster_streams(const struct kafka *, uint32_t group);
/*
 * Return the number of voters of a group, and at least 1.  Learners do not
 * count, because they may lack records.  While the members are unknown, return
 * the number that the group was created with.
 */
unsigned cluster_count_copies(const struct streams *);
/* Return the group with the lowest number, or NULL. */
const struct streams *cluster_first(const struct kafka *);
/*
 * Return a group that has a replica on this server, or NULL.  Prefer a group
 * with a leader.
 */
const struct streams *cluster_local(const struct kafka *);
/*
 * Return true if new partitions may be placed in this group: it has a leader,
 * or will probably soon have one.  Partitions never move, so an ordinary
 * election must not exclude a group.
 */
bool cluster_accepts_partitions(const struct kafka *, const struct streams *);
/*
 * Return true if this server accepts requests for the group's partitions: it
 * leads the group, or it has a replica and waits for an election.
 */
bool cluster_leads(const struct kafka *, const struct streams *);
/*
 * Return true if this server can forward requests to the leader, and the leader
 * changed so recently that clients may not know about the change.
 */
bool cluster_forwards(const struct kafka *, const struct streams *);

#endif

/*
 * host_options.h - the settings of a host.
 */
#ifndef RAFTD_HOST_BASE_HOST_OPTIONS_H
#define RAFTD_HOST_BASE_HOST_OPTIONS_H

#include <stdbool.h>
#include <stdint.h>

#include "raftctl/lib/wire/kafka_listeners.h"
#include "raftctl/lib/wire/wire.h"
#include "raftwal/directory/identity.h"

#define HOST_GROUP_DEFAULT 1
#define HOST_MEMBERS_MAX 16
#define HOST_ADDR_MAX 128
/* size of a list of named listeners, in the form NAME=ADDRESS,... */
#define HOST_LISTENERS_MAX \
	(KAFKA_LISTENERS_MAX * (KAFKA_LISTENER_NAME_MAX + HOST_ADDR_MAX))
#define HOST_TITLE_MAX 64 /* name of a server, with its NUL */

struct host_member {
	uint64_t id;
	char address[HOST_ADDR_MAX]; /* address for peers */
	char other[HOST_ADDR_MAX];   /* second address to try, or "" */
};

/*
 * A server whose current address (`to`) differs from its address in the
 * configuration (`from`).
 */
struct host_move {
	char from[HOST_ADDR_MAX], to[HOST_ADDR_MAX];
};

/*
 * The cluster of a server is that of its group 1.  id[0] is the current ID, and
 * has only zeroes until the server has joined.  The IDs from before recoveries
 * follow.
 */
struct host_cluster {
	unsigned count; /* 0: unknown */
	uint8_t id[1 + IDENTITY_FORMERS_MAX][IDENTITY_ID_LEN];
};

/* How a follower handles linearizable reads. */
enum follower_reads {
	FOLLOWER_READS_LOCAL,	/* read here after the leader confirms */
	FOLLOWER_READS_FORWARD, /* forward to the leader */
	FOLLOWER_READS_REFUSE,	/* refuse, and name the leader */
};

/* conf.c requires 64-bit fields for the numeric settings of raftd.conf(5). */
struct host_options {
	uint64_t id;
	uint32_t group; /* group to serve; 0: HOST_GROUP_DEFAULT */
	/* The next four fields are for groups other than 1.  registry.h
	 * explains `born` and `former_rev`. */
	struct host_cluster server_cluster;
	uint64_t server; /* ID of this server in group 1 */
	uint64_t born, former_rev;
	/* This is group 1 of a server that runs the other groups, too. */
	bool places_groups;
	/* Rebuild the replicas of a server after this silence; 0: never. */
	uint64_t rebuild_ns;
	char name[HOST_TITLE_MAX];
	char address[HOST_ADDR_MAX];   /* address for peers */
	char client[4][HOST_ADDR_MAX]; /* addresses for clients */
	unsigned client_count;
	char http[HOST_ADDR_MAX];    /* address for metrics, or "" */
	char gateway[HOST_ADDR_MAX]; /* address for HTTP and etcd, or "" */
	char kafka[HOST_ADDR_MAX];   /* address for Kafka, or "" */
	char kafka_listeners[HOST_LISTENERS_MAX];
	char version[32];
	uint64_t seed;
	uint64_t heartbeat_ns, election_ns;
	uint64_t request_timeout_ns; /* longest wait of a request */
	uint64_t key_len_max, value_len_max;
	uint64_t batch_len_max;	  /* see host_batch_len_max(); can be 0 */
	uint64_t request_len_max; /* see host_request_len_max(); can be 0 */
	uint64_t txn_ops_max;	  /* operations in one part of a transaction */
	/* maximum length of a value after appending to it; 0: value_len_max */
	uint64_t append_len_max;
	uint64_t history_ns, history_bytes; /* old revisions to keep */
	uint64_t cache_bytes_max;	    /* recent entries in memory */
	uint64_t inflight_bytes_max, uncommitted_bytes_max;
	uint64_t append_entries_max;
	uint64_t wal_segment_size;
	uint32_t wal_first_size; /* for tests, see wal_options.first_size */
	bool no_fsync;		 /* --unsafe-no-fsync */
	/* Bytes or entries to apply before the next snapshot; 0: never. */
	uint64_t snapshot_bytes, snapshot_entries;
	uint64_t snapshot_rate; /* bytes per second to peers; 0: no limit */
	/* Disconnect a client that leaves more than this many bytes unread; 0:
	 * no limit. */
	uint64_t client_output_max;
	uint64_t watch_work_max; /* for tests; 0: WATCH_WORK_MAX */
	/* store_max limits the size of the state in memory, in bytes.  If it is
	 * 0, store_default applies.  If both are 0, there is no limit.  See
	 * store_limit.c. */
	uint64_t store_max, store_default;
	uint64_t memory_max; /* bytes that the server may use; 0: unknown */
	/* size limit of the archive (archive.h); 0: no archive */
	uint64_t archive_bytes;
	/* The next fields, up to bootstrap_count, are only used if the
	 * directory is empty.  On later starts, the addresses in `bootstrap`
	 * are only used to find members. */
	bool streams;	     /* stream group, see raftd/fsm/stream/stream.h */
	const char *cluster; /* name, part of the cluster ID; may be NULL */
	struct host_member bootstrap[HOST_MEMBERS_MAX];
	unsigned bootstrap_count;
	bool is_bootstrap_managed; /* --bootstrap-managed */
	/* Alternative addresses to try for members.  `from` is the configured
	 * address. */
	struct host_move moved[HOST_MEMBERS_MAX];
	unsigned moved_count;
	/* Alternative to `bootstrap`: addresses of the members of the cluster
	 * that this server will join. */
	char join[HOST_MEMBERS_MAX][HOST_ADDR_MAX];
	unsigned join_count;
	/* highest feature level that this server allows; 0: FSM_LEVEL_LAST */
	uint64_t level_max;
	uint64_t search_deleted_ns; /* how often to look for deleted files */
	uint64_t clean_ms; /* a day, see erase_deleted.h; 0: clean nothing */
	uint64_t priority; /* priority if the configuration sets none */
	bool keeps_slow_leader; /* turns limping_leader.h off */
	/* number of in-sync voters that writes require; 0: off */
	uint64_t min_insync;
	/* Largest drift between clocks, in millionths; 0: no lease reads. */
	uint64_t lease_drift_ppm;
	uint64_t follower_reads; /* enum follower_reads */
	/* Largest lag of an in-sync follower.  For in_sync_entries, 0 means
	 * 1024.  For the other two fields, 0 means no limit. */
	uint64_t in_sync_entries, in_sync_bytes, in_sync_ns;
	uint64_t slow_ns; /* log each request that takes longer; 0: off */
	bool early_vote;  /* --unsafe-early-vote */
	bool no_joint;	  /* --unsafe-no-joint */
};

/* Return the length of the longest request that a server accepts. */
static inline uint64_t
host_request_len_max(const struct host_options *o)
{
	return (o->request_len_max > o->value_len_max ? o->request_len_max
						      : o->value_len_max) +
	       WIRE_OVERHEAD_MAX;
}

/* Return the length of the longest batch that a stream group accepts. */
static inline uint64_t
host_batch_len_max(const struct host_options *o)
{
	return o->batch_len_max > o->value_len_max ? o->batch_len_max
						   : o->value_len_max;
}

/* Return the length of the longest request, which can have such a batch. */
static inline uint64_t
host_frame_len_max(const struct host_options *o, bool has_batch)
{
	const uint64_t len = host_batch_len_max(o) + WIRE_OVERHEAD_MAX;

	return has_batch && len > host_request_len_max(o)
		   ? len
		   : host_request_len_max(o);
}

#endif

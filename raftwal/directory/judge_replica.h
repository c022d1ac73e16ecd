/*
 * judge_replica.h - decide whether a replica has lost data, may vote, or is out
 * of date.
 *
 * raftd judges itself by these rules, raftwal reports them for a directory, and
 * `raftctl recover plan` predicts with them what the servers will do after
 * their start.  raftd/host/members/data_loss.c explains why they are safe.
 *
 * All functions are pure.  raftwal(5) describes the stored record.
 */
#ifndef RAFTWAL_DIRECTORY_JUDGE_REPLICA_H
#define RAFTWAL_DIRECTORY_JUDGE_REPLICA_H

#include "raftctl/lib/records/replica_set.h"
#include "raftwal/directory/identity.h"

/* ---- the record about a peer --------------------------------------------- */

#define PEER_RECORD_LEN (48 + IDENTITY_ID_LEN)
#define PEER_RECORD_LEN_MIN (16 + IDENTITY_ID_LEN) /* of the first release */

/* What a server remembers about another.  If `boot` is 0, it has no record. */
struct peer_record {
	uint64_t life, boot, nonce;
	uint64_t term, last; /* last acknowledged entry; 0: unknown */
	uint8_t uuid[IDENTITY_ID_LEN];
};

/* Encode the payload of a RECORD_PEER, which begins with the peer's ID. */
void peer_record_put(
    uint8_t payload[PEER_RECORD_LEN], uint64_t id, const struct peer_record *);
/* Decode such a payload.  The fields that a shorter one lacks become 0. */
void peer_record_read(const uint8_t *payload, size_t len, struct peer_record *);

/* ---- the rules ----------------------------------------------------------- */

/* The state of a replica, in addition to its identity. */
struct replica_facts {
	uint64_t term, last; /* its stored term, and its last durable entry */
	bool is_damaged;     /* it knows that its log lacks entries */
	bool has_config;     /* it knows any members */
	/* The indexes of its last configuration, and of its last committed
	 * one.  The next two fields refer to them in this order. */
	uint64_t config, committed_config;
	bool is_lone_voter; /* it can elect itself */
	bool is_member;
	bool is_removed; /* it knows of its removal */
};

/*
 * Return true if a peer proves that the replica has an empty or old directory.
 * The peer has this record about the replica, and knows that the configuration
 * at index `config` is committed.
 */
bool replica_has_lost_data(const struct identity *,
    const struct replica_facts *, const struct peer_record *, uint64_t config);
/* Return true if the replica has no vote until a leader has checked it. */
bool replica_needs_leader(const struct identity *);
/* Return true if a majority of intact replicas can include this one. */
bool replica_may_vote(const struct identity *);
/* Return true if it has, or may have, lost data.  A new learner has not. */
bool replica_is_quarantined(const struct identity *, bool is_voter);
/* Return true if a record has this member, or is about to add it. */
bool replica_is_expected(const struct replica_set *, uint64_t member);
/*
 * Return true if the group has gone on without this replica.  The record must
 * have been reported to the present group 1.
 */
bool replica_is_outdated(const struct identity *, const struct replica_facts *,
    const struct replica_set *);

#endif

/*
 * feature_level.h - the feature levels, which select the rules for applying
 * entries.
 *
 * The members of a cluster can run different releases, but must compute the
 * same state from the same log.  Therefore, if a release changes the effect of
 * an entry, the new behavior applies only at a certain feature level or higher.
 *
 * The level is part of the state.  The entry FSM_RULES raises the level.  The
 * leader proposes this entry when all members support the new level
 * (raftd/host/members/raise_level.c).  The level never falls.
 *
 *	1	first release
 *	2	A transaction can delete the last key of a lease and then put
 *		another key into this lease.  The puts of a transaction can have
 *		a time to live.
 *		If a transaction appends to a value, the existing value counts
 *		towards the limit for reads.
 *		Appends respect fsm_rules.value_max.
 *		A session does not store the status BUSY.  The size limit for
 *		lasting sessions (session.h) also applies to new writes in an
 *		existing session.
 *		The digest ignores the text of errors.  A restored state can
 *		wait for the start of its cluster.
 *		If the key already has the same value and time to live, a put
 *		with `if_changed` does nothing but renew the lease.
 *		Clients can compact revisions and choose lease IDs.
 *		Transactions can delete, compare, sort and filter ranges, return
 *		previous records, and contain other transactions.  A put in a
 *		transaction can keep the existing value or lease of its key.
 *
 *	3	The store is the same as at level 2.  All servers support stream
 *		groups (raftctl/lib/wire/registry.h).
 *
 *	4	The first entry of a recovered cluster increases revisions,
 *		stream offsets, and the IDs of leases, locks and producers
 *		(raftkit-recover(5)).  This entry also raises the level.
 *		The start of a restored cluster also increases the order
 *		numbers of lock places.
 *		Leaders write their wall clock to the log, and the saved state
 *		of a stream group contains these times.
 *
 *	5	A reader of a stream group can have members, and its positions
 *		do not expire while it has members.  Deleting a topic deletes
 *		the positions in this topic.
 *		Transactions can have more operations (txnargs.h) and scan
 *		larger ranges (txn.h).  A transaction is refused if its result
 *		could be too large for a client.
 *		Clients can activate the alarm NOSPACE (alarm.h).
 *		One entry can renew many leases (lease_batch.h).
 *		The settings of a topic can change, and its partitions can be
 *		compacted (streamclean.c).
 *
 *	6	Stream groups have transactions (streamtxn.h).
 *
 *	7	The size of a compacted piece counts only its data, not its
 *		other parameters (streamclean.c).
 *		The revision jumps ahead to the IDs of imported entries, so that
 *		an append never replaces an entry (entry_ids.h).
 *		The limit on scans applies to the total work of a transaction
 *		(txn.h).
 *		A session does not store the status NOSPACE.
 *
 *	8	An entry can have a guard (raftctl/lib/wire/guard.h), which is
 *		checked when the entry is applied.
 *		The alarm NOSPACE allows a put of REGISTRY_AUTH.
 *		A reader of a stream group has a generation, and its positions
 *		can be deleted.  Of two transactions that commit a position, the
 *		later write wins.  A partition remembers more producers
 *		(stream.h).
 *
 *	9	The leader of a stream group copies old records to the end of
 *		the log (streamcopy.h).
 *
 *	10	The servers hand out jobs (job_methods.h).  An append to a job
 *		queue also stores the time, and can set a delay and the number
 *		of attempts.
 *
 *	11	A job waits until it is due, even without a `taken` key.
 *		Deleting the value of a job deletes its other keys.  A worker
 *		can override the number of attempts (job_methods.h).
 *		A command of a stream group can give the ID of its topic, and
 *		has no effect if this topic was deleted (streamids.h).
 *
 *	12	Small segments of a partition merge (streammerge.h).
 *		A stream group can restore a topic (streamrestore.h).
 *
 *	13	Claims and delays of jobs have timers, which are not listed and
 *		do not count as leases (job_timers.h).  A worker can limit the
 *		running jobs and give up on a job.  One command retries jobs.
 *		Imported IDs give their topic a lead, and no longer move the
 *		revision (entry_ids.h).  A restored or recovered cluster starts
 *		at a revision of 14 digits (restored_cluster.h).
 *		A topic can limit the time until its compaction (streamclean.c).
 *		The record of a Kafka topic has all its settings
 *		(topic_settings.h), and compacted batches can have append times
 *		(raftd/kafka/protocol/merged_times.h).
 *		The saved state of the store has the changes of its last
 *		revision (kvstore.h).
 *		A position can have an epoch, and a transaction records its
 *		producer in each partition (streamtxn.h).  Too many positions
 *		are TOO_LARGE, not BUSY.
 *		An unknown producer can begin at any sequence number
 *		(raftd/kafka/records/resume_sequence.h).  A read of a stream
 *		group can give the ID of its topic (streamids.h).
 *
 *	14	A group that is created again continues above the revisions and
 *		lock tokens of its predecessor (restored_cluster.h).
 *		A group can end in its own log
 *		(raftd/host/dispatch/group_removal.h).
 *		A Kafka topic stores its replication factor, and can have an
 *		empty cleanup policy (topic_settings.h).
 *
 *	15	Group 1 stores whether stream groups may rise (level.h).
 *		Idle producers expire in every partition, a reader TOPIC@NAME
 *		stays as long as its topic, and an append can refuse to exceed
 *		the size limit (stream.h).
 *		Kafka topics follow the defaults of the cluster
 *		(topic_settings.h), and a consumer group can store the owners
 *		of its partitions (raftd/kafka/coordinator/group_record.h).
 *
 *	16	A command erases the history and the records in stored replies.
 *		A tick removes expired sessions (erase_history.h).
 *		Leases and lock places have reserves above their limits
 *		(lease.h, lock.h).
 *		A transaction can delete more than 65536 keys (txn.h).
 *		The saved state of the store has a summary of deletions
 *		(quiet_keys.c).
 *		Group 1 stores a list of blocked clients (block_methods.h).
 *		A consumer group can have settings
 *		(raftd/kafka/coordinator/group_settings.h).
 *
 * Each new method, option or transaction keyword needs a new level.  The tables
 * in kv.c, kvargs.c, txnargs.c, streammethods.c and streamargs.c contain the
 * level of each of them.
 *
 * At level 1, the state, its digest and its saved form are identical to those
 * of the first release, bit for bit (tests/unit/keys/test_level.c).
 *
 * Files that are named without a folder are in raftd/fsm.
 */
#ifndef RAFTCTL_LIB_WIRE_FEATURE_LEVEL_H
#define RAFTCTL_LIB_WIRE_FEATURE_LEVEL_H

#define FSM_LEVEL_FIRST 1 /* also the level of a server that reports none */
#define FSM_LEVEL_SECOND 2
#define FSM_LEVEL_STREAMS 3
#define FSM_LEVEL_CLOCK 4
#define FSM_LEVEL_GATEWAYS 5 /* additions for clients of etcd and Kafka */
#define FSM_LEVEL_TRANSACTIONS 6
#define FSM_LEVEL_BOUNDS 7
#define FSM_LEVEL_FENCES 8
#define FSM_LEVEL_COPIES 9
#define FSM_LEVEL_JOBS 10
#define FSM_LEVEL_IDENTITY 11
#define FSM_LEVEL_MARKS 12
#define FSM_LEVEL_TIMERS 13
#define FSM_LEVEL_CLUSTER 14
#define FSM_LEVEL_YEARS 15
#define FSM_LEVEL_ERASURE 16
#define FSM_LEVEL_BLOCKS 16
#define FSM_LEVEL_USAGE 16
#define FSM_LEVEL_STORE_MESSAGE 16
#define FSM_LEVEL_GROUP_SETTINGS 16
/* Lowest level at which a group serves requests: that of the last release. */
#define FSM_LEVEL_FLOOR 16
#define FSM_LEVEL_FLOOR_TEXT "16"
#define FSM_LEVEL_LAST 17 /* highest level that this program knows */
/*
 * Before version 1.15, raftsnap applies the entries of a stream group while it
 * saves them, and cannot save a state above this level.  The stream groups of
 * an upgraded cluster therefore stay here until the command streams.upgrade.
 * They report level 14, which changes nothing in their state.
 */
#define FSM_LEVEL_HELD_STREAMS FSM_LEVEL_TIMERS
/*
 * No later level changes a stream group.  Its state therefore stays here, where
 * the raftsnap of version 1.15 can read it.  It reports the level of group 1.
 */
#define FSM_LEVEL_LAST_STREAMS 15
#define FSM_LEVEL_FLOOR_STREAMS 15
/* The remedy for a stream group that lacks FSM_LEVEL_YEARS. */
#define FSM_UPGRADE_STREAMS "run 'raftctl group upgrade'"

#endif

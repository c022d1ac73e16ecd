/*
 * old_rules.h - the rules by which earlier releases applied entries.
 *
 * A log contains commands, not their results.  Replaying an old log must give
 * the state that the servers had then, faults included.  Each state therefore
 * has a feature level (raftctl/lib/wire/feature_level.h), which the entry
 * FSM_RULES raises.  The level selects the rules below.
 *
 * A rule is true while the old behavior applies.  All rules are false at the
 * floor, and a group serves no request below it.  Only old_rules.c knows the
 * level at which a rule ends.  Apart from it, only the code for saved states
 * and digests compares a level with the old ones.
 *
 * A method, option or keyword needs no rule, because no release has logged one
 * before its level.  At level 1, the state, its digest and its saved form are
 * those of the first release, bit for bit.
 *
 * To add a rule, give it a mutant in tests/mutants/list/old_rules.txt and a row
 * in tests/unit/keys/test_old_rules.c.  Never change the level of a rule.
 */
#ifndef RAFTD_FSM_OLD_RULES_H
#define RAFTD_FSM_OLD_RULES_H

#include "raftd/fsm/fsm.h"

struct old_rules {
	/* ---- the entry FSM_RULES ---- */

	/* An entry with this level is ignored, and no rules are saved. */
	bool fixed_rules;
	/* The time in an entry with this level is no wall clock. */
	bool clockless_rules;

	/* ---- sessions of a key-value group (session.h) ---- */

	/* The digest and the size limits include the texts of errors. */
	bool counted_error_texts;
	/* The status BUSY is stored, and repeated to a retry. */
	bool stored_busy;
	/* The status NOSPACE is stored, and repeated to a retry. */
	bool stored_nospace;
	/* An existing lasting session can grow beyond the size limit. */
	bool unlimited_sessions;
	/* A tick removes no expired sessions. */
	bool ticks_keep_sessions;

	/* ---- transactions of a key-value group (txn.h) ---- */

	/* A lease ends with its last key, even if a later put names it. */
	bool leases_end_in_txn;
	/* The value to which a put appends does not count as read. */
	bool uncounted_appends;
	/* The result of a range lacks the field `total`. */
	bool ranges_without_total;
	/* A scanned range can have only KVLIST_SCAN_MAX keys. */
	bool small_scans;
	/* A result can have more objects than a client can read. */
	bool unlimited_results;
	/* TXN_SCAN_MAX limits only the large ranges, not the total work. */
	bool unlimited_work;
	/* TXN_DELETE_UNPAUSED_MAX limits every deletion. */
	bool small_deletions;

	/* ---- leases and locks ---- */

	/* A put with `if_changed` and `ttl` writes instead of renewing. */
	bool renewals_write;
	/* There are no reserves above the limit of leases. */
	bool no_lease_reserves;
	/* There is no reserve above the limit of lock places. */
	bool no_lock_reserve;

	/* ---- restored clusters (restored_cluster.h) ---- */

	/* Lease IDs and lock tokens do not jump if none was ever issued. */
	bool unused_ids_stay;
	/* The order numbers of lock places do not jump. */
	bool lock_orders_stay;
	/* The revision jumps to the time in microseconds. */
	bool revisions_in_us;

	/* ---- the cluster's own records ---- */

	/* The records of alarms are ordinary keys, and refuse nothing. */
	bool ignored_alarms;
	/* The alarm NOSPACE also refuses a put of REGISTRY_AUTH. */
	bool alarms_refuse_users;
	/* REGISTRY_BLOCKS is an ordinary key, in which nothing expires. */
	bool ignored_blocks;
	/* No summary of deletions is saved; it starts empty at the rise. */
	bool unsaved_deletions;

	/* ---- topics of a key-value group (entry_ids.h) ---- */

	/* An append uses the next revision, even if that replaces an entry. */
	bool appends_overwrite;
	/* The revision jumps ahead to an ID that a put stores. */
	bool puts_move_revision;
	/* Topics have no leads, so the number of an append is its revision. */
	bool no_leads;

	/* ---- jobs (job_methods.h) ---- */

	/* An append to a queue stores no `attempts` key. */
	bool bare_jobs;
	/* Deleting the value of a job leaves its other keys. */
	bool job_keys_remain;
	/* A job without a `taken` key can be taken before it is due. */
	bool early_jobs;
	/* A delayed imported job keeps the times of the other cluster. */
	bool foreign_job_times;
	/* Claims and delays are leases of clients; the rise converts claims. */
	bool no_timers;

	/* ---- partitions of a stream group ---- */

	/* The size of a compacted piece includes all its parameters. */
	bool pieces_count_params;
	/* A batch above SEGMENT_BATCH_MAX does not begin a segment. */
	bool large_batches_join;
	/* Small segments do not merge; the rise merges the existing ones. */
	bool no_merges;

	/* ---- producers of a stream group ---- */

	/* A batch can count as a duplicate of one in an aborted transaction. */
	bool aborted_duplicates;
	/* A partition remembers only STREAM_PRODUCERS_OWN producers. */
	bool few_producers;
	/* A transaction does not record its producer in each partition. */
	bool anonymous_holds;
	/* Idle producers stay while their partition has only its own share. */
	bool idle_producers_stay;

	/* ---- readers of a stream group ---- */

	/* Deleting a topic leaves the positions in it. */
	bool positions_outlive_topics;
	/* STREAM_NO_POSITION is stored like any other offset. */
	bool stored_deletions;
	/* A commit that does not fit takes effect in part. */
	bool partial_commits;
	/* Of two transactions with one position, the later end wins. */
	bool unordered_positions;
	/* Too many readers or positions are BUSY, not TOO_LARGE. */
	bool busy_at_limits;
	/* An idle reader TOPIC@NAME expires although its topic exists. */
	bool topic_readers_expire;
	/* A new reader is not marked as standalone. */
	bool unmarked_readers;
};

/* Return the rules that apply at a feature level. */
struct old_rules old_rules_of(uint64_t level);
/* Return the rules of an empty state, on which every log begins. */
struct fsm_rules old_rules_initial(void);
/* Return true if this rise of the level sets fsm_rules.streams_upgraded. */
bool old_rules_upgrade_streams(uint32_t from, uint32_t to);

#endif

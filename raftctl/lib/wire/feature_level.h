/*
 * feature_level.h - the feature levels, which select the rules for applying
 * entries.
 *
 * The members of a cluster can run two releases, but must compute the same
 * state from the same log.  Therefore, if a release changes the effect of an
 * entry, the new behavior applies only from that release's level on.  Version
 * 1.N has level N.
 *
 * The level is part of the state, and never falls.  The entry FSM_RULES raises
 * it (raftd/host/members/raise_level.c).  A group serves no request below the
 * floor, which is the level of the previous release.  Lower levels occur only
 * in stored data, see old_levels.h and raftd/fsm/old_rules.h.
 *
 *	17	A stream group stores the gaps in the offsets of its partitions.
 *		Its size limit spares Kafka's topics and permanent ones.  A
 *		commit can keep the positions of its reader for longer.  The
 *		result of a job counts for the lead of its queue.  A value that
 *		a put keeps counts for the limit of a transaction's reads.
 *		Group 1 stores access rules.
 *		A write can depend on an earlier one of its session.
 *
 * Each new method, option or transaction keyword needs the last level.  The
 * tables in kv.c, kvargs.c, txnargs.c, streammethods.c and streamargs.c of
 * raftd/fsm have a column for it.
 *
 * To begin a release, raise the floor to the last level and add a new one.
 * Conditions that change the result of an entry then become old rules.  Delete
 * all other conditions, and the numbers in the tables.
 */
#ifndef RAFTCTL_LIB_WIRE_FEATURE_LEVEL_H
#define RAFTCTL_LIB_WIRE_FEATURE_LEVEL_H

#define FSM_LEVEL_FLOOR 16
#define FSM_LEVEL_FLOOR_TEXT "16"
#define FSM_LEVEL_LAST 17    /* highest level that this program knows */
#define FSM_LEVEL_ACCESS 17  /* the method access.set */
#define FSM_LEVEL_GAPS 17    /* see raftd/fsm/stream/state/streamgaps.h */
#define FSM_LEVEL_EXEMPT 17  /* see stream_is_exempt() */
#define FSM_LEVEL_KEEP 17    /* option keep_ms of stream.commit */
#define FSM_LEVEL_KEPT 17    /* option keep_value in a transaction */
#define FSM_LEVEL_ORDER 17   /* option if_seq */
#define FSM_LEVEL_RESULTS 17 /* see raftd/fsm/kv/entry_ids.c */
/*
 * The floor has not changed a stream group, so its state omits that level.  At
 * this one, its status reports the floor.
 */
#define FSM_LEVEL_FLOOR_STREAMS 15

#endif

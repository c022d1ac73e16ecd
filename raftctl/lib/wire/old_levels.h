/*
 * old_levels.h - the feature levels up to the floor, named after the main
 * subject of each.
 *
 * Only code that reads or writes stored data may use them, see
 * tests/lint-levels.  raftd/fsm/old_rules.c has the rules that end at each
 * level.
 */
#ifndef RAFTCTL_LIB_WIRE_OLD_LEVELS_H
#define RAFTCTL_LIB_WIRE_OLD_LEVELS_H

#define FSM_LEVEL_FIRST 1	 /* every log begins here */
#define FSM_LEVEL_SECOND 2	 /* the transactions of etcd */
#define FSM_LEVEL_STREAMS 3	 /* stream groups */
#define FSM_LEVEL_CLOCK 4	 /* wall clocks and recoveries in the log */
#define FSM_LEVEL_GATEWAYS 5	 /* alarms, consumer groups, compacted topics */
#define FSM_LEVEL_TRANSACTIONS 6 /* of stream groups */
#define FSM_LEVEL_BOUNDS 7	 /* appends respect imported entries */
#define FSM_LEVEL_FENCES 8	 /* guards, and generations of readers */
#define FSM_LEVEL_COPIES 9	 /* copies of old records */
#define FSM_LEVEL_JOBS 10	 /* the servers hand out jobs */
#define FSM_LEVEL_IDENTITY 11	 /* IDs of topics */
#define FSM_LEVEL_MARKS 12	 /* merged segments, restored topics */
#define FSM_LEVEL_TIMERS 13	 /* timers of jobs, revisions of 14 digits */
#define FSM_LEVEL_CLUSTER 14	 /* removal and succession of groups */
#define FSM_LEVEL_YEARS 15	 /* expiry of producers and readers */
#define FSM_LEVEL_ERASURE 16	 /* erased history, reserves, blocks */

#endif

/*
 * alarm.h - the alarm NOSPACE, as activated by clients.
 *
 * A client activates the alarm for a member ID, which is only a label.  While
 * the alarm is active for any ID, the store refuses commands that add data.
 * store/alarm_record.h describes how the alarms are stored.
 */
#ifndef RAFTD_FSM_KV_ALARM_H
#define RAFTD_FSM_KV_ALARM_H

#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/kv/store/alarm_record.h"

#define ALARMS_MAX 256 /* keeps the result of alarm.list short */

bool alarm_is_active(const struct fsm *);

kv_apply_fn alarm_apply; /* alarm.activate and alarm.deactivate */
/* Pack the alarms of a member ID and of all higher IDs. */
kv_query_fn alarm_list;

#endif

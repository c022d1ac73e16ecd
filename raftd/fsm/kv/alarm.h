/*
 * alarm.h - the alarm NOSPACE, as activated by clients.
 *
 * A client activates the alarm for a member ID, which is only a label.  While
 * the alarm is active for any ID, the store refuses commands that add data.
 * store/alarm_record.h describes how the alarms are stored.
 */
#ifndef RAFTD_FSM_KV_ALARM_H
#define RAFTD_FSM_KV_ALARM_H

#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/kv/kvargs.h"
#include "raftd/fsm/kv/store/alarm_record.h"

#define ALARMS_MAX 256 /* keeps the result of alarm.list short */

bool alarm_is_active(const struct fsm *);

/* Return WIRE_NOSPACE if an alarm forbids this command, otherwise WIRE_OK. */
enum wire_status alarm_check_command(const struct fsm *, unsigned method,
    const struct kv_args *, struct wire_error *);
/* Apply alarm.activate or alarm.deactivate.  `reply` can be NULL. */
enum wire_status alarm_apply(struct fsm *, bool activates, uint64_t member,
    struct mp_buf *reply, struct wire_error *);
/* Pack the alarms of the member ID `first` and of all higher IDs. */
void alarm_list(const struct fsm *, uint64_t first, struct mp_buf *reply);

#endif

/*
 * alarm.h - the alarm NOSPACE, as activated by clients.
 *
 * A client activates the alarm for a member ID, which is only a label.  While
 * the alarm is active for any ID, the store refuses commands that add data.
 *
 * Each alarm is an internal record with an empty value.  Its key is
 * ALARM_PREFIX followed by the ID in ALARM_DIGITS hex digits.  Snapshots and
 * the digest therefore include the alarms.  Documented in raftrpc(5).
 */
#ifndef RAFTD_FSM_KV_ALARM_H
#define RAFTD_FSM_KV_ALARM_H

#include "raftd/fsm/kv/kv.h"
#include "raftd/fsm/kv/kvargs.h"

#define ALARM_PREFIX "raftkit/alarms/NOSPACE/"
#define ALARM_DIGITS 16
#define ALARMS_MAX 256 /* keeps the result of alarm.list short */

struct record;

bool alarm_is_record(const struct record *);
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

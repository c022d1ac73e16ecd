/*
 * alarm_record.h - the keys of the records that store alarms.
 *
 * Each alarm is an internal record with an empty value.  Its key is
 * ALARM_PREFIX followed by the ID in ALARM_DIGITS hex digits.  Snapshots and
 * the digest therefore include the alarms.  Documented in raftrpc(5).
 */
#ifndef RAFTD_FSM_KV_STORE_ALARM_RECORD_H
#define RAFTD_FSM_KV_STORE_ALARM_RECORD_H

#include "raftctl/lib/wire/mp.h"

#define ALARM_PREFIX "raftkit/alarms/NOSPACE/"
#define ALARM_DIGITS 16
#define ALARM_KEY_LEN (sizeof(ALARM_PREFIX) - 1 + ALARM_DIGITS)

struct record;

bool alarm_is_record(const struct record *);
struct mp_span alarm_make_key(uint64_t member, uint8_t key[ALARM_KEY_LEN]);
bool alarm_has_prefix(const struct record *r);
/* Read the member ID from the key.  Return false if the record is no alarm. */
bool alarm_read_member(const struct record *r, uint64_t *member);

#endif

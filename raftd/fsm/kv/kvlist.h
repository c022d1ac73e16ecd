/*
 * kvlist.h - pack records as MessagePack, one by one and in pages.
 */
#ifndef RAFTD_FSM_KV_KVLIST_H
#define RAFTD_FSM_KV_KVLIST_H

#include "raftd/fsm/kv/args/kvargs.h"
#include "raftd/fsm/kv/store/kvstore.h"
#include "raftd/fsm/kv/store/range.h"

/*
 * A `list` query with a filter or a sort order scans each record of its range.
 * This is the maximum number of records for such a query.  Scanning this many
 * records takes about 10 ms.  With the option `slice`, the query stops there.
 */
#define KVLIST_SCAN_MAX 65536
/*
 * Used instead of KVLIST_SCAN_MAX for a `list` query at a past revision.  This
 * limit is higher, because the query also scans records that did not exist at
 * that revision.
 */
#define KVLIST_OLD_SCAN_MAX (4 * KVLIST_SCAN_MAX)

/*
 * Pack a record.  Pack nil if the record is NULL.  If `keys_only` is set, the
 * value in the record is nil.
 */
void kvlist_put_record(
    const struct fsm *, struct mp_buf *, const struct record *, bool keys_only);
/* Number of key-value pairs that kvlist_put_pairs() packs. */
#define KVLIST_RECORD_PAIRS 7
/*
 * Pack the key-value pairs of a record, without the header of the map.  The
 * caller can therefore add other pairs to the map.
 */
void kvlist_put_pairs(
    const struct fsm *, struct mp_buf *, const struct record *, bool keys_only);

/* Return WIRE_TOO_LARGE if a list would have to scan more records than
 * KVLIST_SCAN_MAX. */
enum wire_status kvlist_check_scan(uint64_t records, struct wire_error *err);
/* Return true if the list scans each record of its range, because it has a
 * filter or a sort order. */
bool kvlist_scans_all(const struct kv_args *);

/*
 * Answer the method `list`.  The caller must have checked that the store can be
 * read at revision args->rev.
 */
enum wire_status kvlist_query(const struct fsm *, const struct kv_args *args,
    struct mp_buf *reply, struct wire_error *err);

/*
 * Pack the records of a range for the reply to a transaction, and return their
 * number.  *room is the number of bytes that the reply may still use.  The
 * function subtracts the size of the records from *room.  The last record may
 * exceed the remaining room.
 */
uint32_t kvlist_range(const struct fsm *, const struct kv_args *args,
    size_t *room, struct mp_buf *reply);

#endif

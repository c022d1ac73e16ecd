/*
 * lease_times.h - read how long keys have left to live.
 *
 * A record has only the ID of its lease.  The times need another request, which
 * shows the present, and needs the right to write all keys of the lease.
 */
#ifndef RAFTCTL_COMMAND_KEYS_LEASE_TIMES_H
#define RAFTCTL_COMMAND_KEYS_LEASE_TIMES_H

#include "raftctl/cli/cli.h"

struct key_time {
	uint64_t lease; /* 0: the key does not expire */
	uint64_t ttl_ms, remaining_ms;
	uint32_t key_count; /* of the lease */
};

/*
 * Read the current lease of a key.  Return WIRE_ABSENT if the key does not
 * exist.  After any failure, set *error, but do not print it.
 */
enum wire_status key_time_read(struct cli *, struct mp_span key,
    struct key_time *, struct wire_error *error);

/* The leases of the current page of a list.  Initialize with zeros. */
struct lease_times {
	void *tree; /* for tsearch(3); NULL: the page needs no further lease */
};

/*
 * Read the leases of these records, many at a time.  A lease with several keys
 * is read only once for all pages.  Return a negative number, or the exit
 * status.
 */
int lease_times_read(
    struct cli *, struct lease_times *, struct mp_cur records, uint32_t count);
/*
 * Get a lease of the page.  Return WIRE_ABSENT if it has ended, and WIRE_DENIED
 * if the servers do not show it.  Call this once for each record.
 */
enum wire_status lease_times_take(
    struct lease_times *, uint64_t lease, struct key_time *);
void lease_times_release(struct lease_times *);
/* Return the lease whose time an export needs for this record, or 0. */
uint64_t lease_times_wanted(struct mp_span record);

#endif

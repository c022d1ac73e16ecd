/*
 * slow_trip.h - the round trip between two servers that counts as a problem.
 */
#ifndef RAFTCTL_LIB_WIRE_SLOW_TRIP_H
#define RAFTCTL_LIB_WIRE_SLOW_TRIP_H

#include "raftctl/lib/wire/wire.h"

/*
 * raftd.conf(5) advises an election timeout of ten round trips, so allow twice
 * that distance.  `election_ms` is 0 if the server does not report it.
 */
static inline double
slow_trip_ms(uint64_t election_ms)
{
	const uint64_t ms = election_ms / 5;

	return ms > WIRE_SLOW_MS ? (double)ms : WIRE_SLOW_MS;
}

#endif

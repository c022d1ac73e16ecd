# quiet_days.py: let days pass for test_quiet_years.sh, without new records.
#
#	quiet_days.py QUIET SKIPPED ADDRESS...
#
# QUIET days pass on all clocks, and SKIPPED more on the wall clock alone.  No
# request can finish while the clocks race, so they rest several times a day
# until the clients have done their periodic work.

import sys
import time

import moved_clock

HOUR_MS = 3600 * 1000
DAY_MS = 24 * HOUR_MS
NUDGE_S = 2  # real time after which a client may need a moving clock to retry


def query(replica, method, *params):
    """Return the result, and a greeting with the times of the group."""
    error, result = replica.call_with_retries(method, *params)
    if error is not None:
        sys.exit("%s: %r" % (method, error))
    return result, replica.call("hello", {})[1]


def has_fresh_leases(keys):
    """A holder renews its lease after a third of the time to live."""
    found, hello = query(keys, "lease.list", 0, {})
    quiet_ms = hello[b"now"] - found[b"time"]
    return all(lease[b"remaining_ms"] - quiet_ms > 15 * HOUR_MS
        for lease in found[b"leases"] if lease[b"ttl_ms"] == DAY_MS)


def has_fresh_position(streams):
    found, hello = query(streams, "stream.positions", "orders@billing", {})
    age_ms = found[b"readers"][0][b"positions"][0][4]
    return age_ms + hello[b"now"] - hello[b"time"] < 2 * DAY_MS


def has_consumer(streams):
    """Kafka's consumer cannot send its heartbeats in time, but joins again."""
    found, _ = query(streams, "stream.positions", "", {"members": 1})
    return found[b"readers"] != []


def rest_until(condition, replica, replicas):
    begun = nudged = moved_clock.real_time()
    while not condition(replica):
        now = moved_clock.real_time()
        if now > begun + moved_clock.PATIENCE_S:
            sys.exit("the time ran out: " + condition.__name__)
        if now > nudged + NUDGE_S:
            moved_clock.pass_time(300, replicas)
            nudged = moved_clock.real_time()
        time.sleep(0.01)


def main():
    quiet, skipped = map(int, sys.argv[1:3])
    addresses = sys.argv[3:]
    replicas = moved_clock.find_replicas(addresses)
    keys, streams = replicas[0], replicas[len(addresses)]
    for day in range(quiet):
        for _ in range(4):
            moved_clock.pass_time(6 * 3600, replicas)
            rest_until(has_fresh_leases, keys, replicas)
        if day % 4 == 3:
            rest_until(has_fresh_position, streams, replicas)
            rest_until(has_consumer, streams, replicas)
    moved_clock.set_date_ahead(skipped * 86400)


main()

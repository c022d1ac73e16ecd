"""kafka_group_settings.py BROKERS STEP...: the settings of consumer groups.

Each step prints its name and "ok", or the reason for its failure.
"""
import sys
import time
from uuid import uuid4

import kafka_coordinator as base
import kafka_raw as raw
from kafka_compact import BROKERS, check
from kafka_coordinator import INVALID, INVALID_GROUP, UNKNOWN_MEMBER, until
from kafka_fields import ask
from kafka_heartbeats import Member

GROUP, BAD_CONFIG = 32, 40
SET, DELETE, APPEND = range(3)
DEFAULT, OWN = 5, 8
SESSION = "consumer.session.timeout.ms"
INTERVAL = "consumer.heartbeat.interval.ms"


def alter(group, *changes, version=1, validates=0):
    """Return the error code and the message."""
    return raw.Client(BROKERS).ask(
        44, version, [[[GROUP, group, list(changes)]], validates])[1][0][:2]


def describe(group, version=4):
    error, _, _, _, found = raw.Client(BROKERS).ask(
        32, version, [[[GROUP, group, None]], 1, 1])[1][0]
    return error or [(int(c[1]), c[3]) for c in found]


def find(name):
    """Return the address of the coordinator, or None."""
    found = ask(raw.Client(BROKERS), "FindCoordinator", 3, key=name)
    return None if found["error"] else "%(host)s:%(port)d" % found


def gets_interval(member, ms):
    """Send a heartbeat to the current coordinator, which may not be ready."""
    try:
        member.client.socket = raw.Client(
            find(member.client.name) or BROKERS).socket
    except ConnectionRefusedError:
        return False
    got = member.send()
    if got["error"] == 0:
        member.epoch, member.has = got["epoch"], got["assignment"]["topics"]
    elif got["error"] == UNKNOWN_MEMBER:  # the test was stalled
        member.epoch, member.has = 0, []
    return got["error"] == 0 and got["interval"] == ms


def mistakes():
    for error, *changes in (
            (BAD_CONFIG, [SESSION, SET, "44999"]),
            (BAD_CONFIG, [SESSION, SET, "60001"]),
            (BAD_CONFIG, [INTERVAL, SET, "2999"]),
            (BAD_CONFIG, [INTERVAL, SET, "15001"]),
            (BAD_CONFIG, [SESSION, SET, "50s"]),
            (BAD_CONFIG, [SESSION, APPEND, "50000"]),
            (BAD_CONFIG, [SESSION, SET, "50000"], ["other", SET, "1"]),
            (INVALID, [SESSION, SET, None]),
            (INVALID, [SESSION, SET, "50000"], [SESSION, DELETE, None]),
            (0, ["other", DELETE, None])):
        check((changes, alter("g", *changes)[0]), (changes, error))
    assert b"45000 to 60000" in alter("g", [SESSION, SET, "1"])[1]
    check(alter("g", [SESSION, SET, "50000"], validates=1)[0], 0)
    check(describe("g"), [(45000, DEFAULT), (3000, DEFAULT)])
    for name, error in ("", INVALID), ("x" * 256, INVALID_GROUP):
        check((alter(name)[0], describe(name)), (error, error))


def changes():
    for name in "g", "x" * 255:
        check(alter(name, [SESSION, SET, " 45000"], version=0)[0], 0)
        check(alter(name, [INTERVAL, SET, "15000"])[0], 0)
        check(describe(name), [(45000, OWN), (15000, OWN)])
        check(raw.Client(BROKERS).ask(33, 2, [
            [[GROUP, name, [[SESSION, "60000"]]]], 0])[1][0][0], 0)
        check(describe(name), [(60000, OWN), (3000, DEFAULT)])
        check(describe(name, 0), [(60000, 0), (3000, 1)])
        check(alter(name, [SESSION, DELETE, None])[0], 0)
        check(describe(name), [(45000, DEFAULT), (3000, DEFAULT)])


def replace_silent_member():
    """Check that a new member gets all partitions before 45 seconds pass."""
    began, heir = time.monotonic(), Member(base.Client("short"), str(uuid4()))
    until(lambda: gets_interval(heir, 700) and len(heir.numbers()) == 2)
    assert time.monotonic() - began < 40, "the session has the default length"


def sessions():
    check(alter("short", [SESSION, SET, "3000"])[0], BAD_CONFIG)
    a, b = Member(base.Client("short"), "a"), Member(base.Client("usual"), "b")
    until(lambda: gets_interval(a, 3000) and len(a.numbers()) == 2)
    until(lambda: gets_interval(b, 3000) and len(b.numbers()) == 2)
    check(alter("short", [SESSION, SET, "4000"], [INTERVAL, SET, "700"])[0], 0)
    until(lambda: gets_interval(a, 700))
    replace_silent_member()
    until(lambda: gets_interval(b, 3000))


def coordinator():
    print(until(lambda: find("short")))


def kept():
    until(lambda: describe("short") == [(4000, OWN), (700, OWN)])
    replace_silent_member()


def restarted():
    """Check only the interval, because the session takes long to expire."""
    until(lambda: describe("short") == [(4000, OWN), (700, OWN)])
    member = Member(base.Client("short"), "late")
    until(lambda: gets_interval(member, 700))


def reset():
    a = Member(base.Client("reset"), "a")
    check(alter("reset", [INTERVAL, SET, "9000"])[0], 0)
    until(lambda: gets_interval(a, 9000))
    check(alter("reset", [INTERVAL, DELETE, None])[0], 0)
    until(lambda: gets_interval(a, 3000))


if __name__ == "__main__":
    print("\n".join(base.run(step, globals()) for step in sys.argv[2:]))

"""kafka_settings.py BROKER STEP: the settings of topics, with raw requests.

A step prints "ok", or fails with the reason.
"""
import os
import struct
import sys
import time

import kafka_raw as raw

client = raw.Client(sys.argv[1])
SET, RESET, APPEND, SUBTRACT = range(4)
TOPIC, STATIC, DEFAULT = 1, 4, 5
TOO_LARGE, INVALID_TIMESTAMP, INVALID_CONFIG, INVALID_RECORD = 10, 32, 40, 87
APPEND_TIME = 8


def check(got, want):
    assert got == want, "got %.900r, want %.900r" % (got, want)


def create(topic, settings):
    return client.ask(19, 3, [[[topic, 1, 1, [], list(settings.items())]],
                              30000, 0])[1][0][1]


def change(topic, name, operation, value):
    changes = [[name, operation, value]]
    return client.ask(44, 1, [[[2, topic, changes]], 0])[1][0][0]


def describe(topic, version=4, names=None):
    found = client.ask(32, version, [[[2, topic, names]], 1, 1])[1][0][4]
    return {s[0].decode(): s[1:] for s in found}


def own(topic):
    return {name: s[0].decode() for name, s in describe(topic).items()
            if s[2] == TOPIC}


def batch(key, value, attributes=0, producer=-1):
    data = b"\0\0\0" + raw.zigzag(len(key)) + key
    data += raw.zigzag(len(value)) + value + b"\0"
    number = -1 if producer < 0 else 0
    body = struct.pack(">hiqqqhii", attributes, 0, 1000, 1000, producer,
                       number, number, 1) + raw.zigzag(len(data)) + data
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2,
                       raw.crc32c(body)) + body


def produce(topic, data):
    """Return the error, the offset, the time and the message."""
    part = client.ask(0, 8, [None, -1, 30000, [[topic, [[0, data]]]]])
    part = part[0][0][1][0]
    return part[1], part[2], part[3], part[6]


def fetch(topic, version=4, most=1 << 20):
    """Return the offset, attributes and time of each batch or message."""
    found, offset = [], 0
    while True:
        answer = client.ask(1, version, [
            -1, 0, 0, most, 0, 0, -1, [[topic, [[0, -1, offset, -1, most]]]],
            [], ""])
        data = answer[1][0][1][0][-1]
        if not data:
            return found
        while data:
            first, size = struct.unpack_from(">qi", data)
            if version >= 4:
                attributes, last, _, at = struct.unpack_from(">hiqq", data, 21)
            else:
                last, (attributes, at) = 0, struct.unpack_from(">bq", data, 17)
            found.append((first, attributes, at))
            offset, data = first + last + 1, data[12 + size:]


def origins():
    check(create("plain", {}), 0)
    check(own("plain"), {})
    check({s[2] for s in describe("plain", 0).values()}, {1})  # is default
    check(describe("plain", 4, [["retention.ms"]]), {"retention.ms": [
        b"604800000", 0, DEFAULT, 0,
        [[b"retention.ms", b"604800000", DEFAULT]], 5, None]})
    # Tools look a setting up before they change it, or copy all of them.
    usual = {name: s[0].decode() for name, s in describe("plain").items()}
    check((usual["segment.ms"], usual["preallocate"]), ("604800000", "false"))
    check(create("copy", usual), 0)
    check(own("copy"), usual)
    given = {"cleanup.policy": "delete,compact", "retention.ms": "0",
             "delete.retention.ms": "86400000", "segment.bytes": "1048576",
             "compression.type": "lz4", "min.cleanable.dirty.ratio": "0.01",
             "max.compaction.lag.ms": "60000", "min.insync.replicas": "1"}
    check(create("tuned", given), 0)
    check(own("tuned"), given)
    check(change("tuned", "cleanup.policy", SUBTRACT, "compact"), 0)
    check(change("tuned", "retention.ms", RESET, None), 0)
    check(change("tuned", "min.compaction.lag.ms", SET, "60001"),
          INVALID_CONFIG)
    del given["retention.ms"]
    check(own("tuned"), {**given, "cleanup.policy": "delete"})
    check(client.ask(33, 2, [[[2, "tuned", [["flush.ms", "7"]]]], 0])[1][0][0],
          0)
    check(own("tuned"), {"flush.ms": "7"})
    given = {"cleanup.policy": "", "retention.ms": "1"}
    check(create("kept", given), 0)
    check(own("kept"), given)
    check(create("wrong", {"compression.type": "bogus"}), INVALID_CONFIG)


def sizes():
    fits = batch(b"k", bytes(200))
    check(create("small", {"max.message.bytes": str(len(fits))}), 0)
    check(produce("small", fits), (0, 0, -1, None))
    check(produce("small", batch(b"k", bytes(201)))[0], TOO_LARGE)
    check(change("small", "max.message.bytes", RESET, None), 0)
    check(describe("small")["max.message.bytes"][:3], [b"65536", 0, STATIC])
    check(produce("small", batch(b"k", bytes(201)))[0], 0)

    check(create("huge", {"max.message.bytes": "50000000"}), 0)
    check(own("huge"), {"max.message.bytes": "65536"})
    error, _, _, message = produce("huge", batch(b"k", bytes(70000)))
    check((error, b"--value-max" in message), (TOO_LARGE, True))


def time_limits():
    def write(topic, *stamps):
        return produce(topic, raw.pack_batch(list(stamps)))[0]

    now, hour = int(time.time() * 1000), 3600000
    after, before, both = ("message.timestamp.%s.max.ms" % kind
                           for kind in ("after", "before", "difference"))
    check(create("timely", {after: str(hour)}), 0)
    check(write("timely", 1000, now + hour // 2), 0)
    check(write("timely", now, now + 2 * hour, now), INVALID_TIMESTAMP)
    check(change("timely", before, SET, str(hour)), 0)
    check(write("timely", now, now - 2 * hour), INVALID_TIMESTAMP)
    check(write("timely", -1), 0)
    check(change("timely", "message.timestamp.type", SET, "LogAppendTime"), 0)
    check(write("timely", 1000, now + 2 * hour), 0)
    check(create("either", {both: str(hour), after: str(3 * hour)}), 0)
    check(write("either", now + 2 * hour), 0)
    check(write("either", now - 2 * hour), INVALID_TIMESTAMP)


def missing_key():
    check(create("keyed", {"cleanup.policy": "compact"}), 0)
    error, _, _, message = produce("keyed", raw.pack_batch([1000]))
    check((error, bool(message)), (INVALID_RECORD, True))


def write_stamped(topic, data):
    """Write in a new millisecond.  Return what a consumer must see."""
    time.sleep(0.002)
    before = time.time() * 1000 - 1
    error, offset, at, _ = produce(topic, data)
    check((error, before <= at <= time.time() * 1000), (0, True))
    return offset, APPEND_TIME, at


def append_time():
    check(create("stamped", {"message.timestamp.type": "LogAppendTime"}), 0)
    repeated = batch(b"once", b"v", producer=7)
    want = [write_stamped("stamped", data) for data in (
        batch(b"old", b"v"), repeated, batch(b"a", b"v"), batch(b"old", b"w"))]

    def check_all():
        check(fetch("stamped"), want)
        check(fetch("stamped", most=1), want)
        check(fetch("stamped", version=3), want)
        check(produce("stamped", repeated)[:3], (0, 1, first_attempt))
        for offset, _, at in want:
            found = client.ask(2, 1, [-1, 0, [["stamped", [[0, at, 1]]]]])
            check(found[0][0][1][0][2:], [at, offset])

    first_attempt = want[1][2]
    check_all()
    want.append(write_stamped("stamped", batch(b"big", os.urandom(20000))))
    check(change("stamped", "cleanup.policy", SET, "compact"), 0)
    del want[0]
    deadline = time.monotonic() + 60
    while fetch("stamped")[0][0] == 0 and time.monotonic() < deadline:
        time.sleep(0.1)
    check_all()

    # Later records keep the producer's time, and lose the bit of compaction.
    check(change("stamped", "message.timestamp.type", RESET, None), 0)
    check(produce("stamped", batch(b"late", b"v", 0x4000))[:3], (0, 5, -1))
    check(fetch("stamped"), want + [(5, 0, 1000)])


if __name__ == "__main__":
    globals()[sys.argv[2]]()
    print("ok")

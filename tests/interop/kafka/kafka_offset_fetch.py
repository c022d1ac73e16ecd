"""kafka_offset_fetch.py STEP BROKER...: a consumer's OffsetFetch fails.

Each group has committed the offset 3 of 5 records.  A consumer without that
offset starts at the end, and reads nothing.  A step prints "ok", or fails with
the reason.
"""
import json
import subprocess
import sys
import time

from confluent_kafka import Consumer, Producer, TopicPartition

import kafka_fields
import kafka_raw as raw

UNKNOWN_TOPIC, NOT_COORDINATOR, EXISTS, UNSTABLE = 3, 16, 36, 88
GROUP, SERVERS = sys.argv[1], sys.argv[2:]
COMMON = {"bootstrap.servers": ",".join(SERVERS), "log_level": 0}


def until(call):
    end = time.monotonic() + 30
    while not (result := call()):
        assert time.monotonic() < end, "timeout"
        time.sleep(0.05)
    return result


def fetch(server, version=9, stable=0):
    """Return the errors of the group and of its partitions."""
    fields = {"group": GROUP, "topics": [{"name": GROUP, "numbers": [0]}]}
    got = kafka_fields.ask(raw.Client(server), "OffsetFetch", version,
                           groups=[fields], stable=stable, **fields)
    got = got["groups"][0] if version >= 8 else got
    return got["error"], [p["error"] for t in got["topics"] for p in t["parts"]]


def coordinator():
    return until(lambda: next((s for s in SERVERS if fetch(s)[0] == 0), None))


def prepare():
    """Return the offsets, after writing the records and committing."""
    raw.create(raw.Client(SERVERS[0]), GROUP, partitions=2)
    producer = Producer({**COMMON, "enable.idempotence": True})
    results = []
    for n in range(10):
        producer.produce(GROUP, b"x", partition=n % 2,
                         on_delivery=lambda error, _: results.append(error))
    assert producer.flush(30) == 0 and results == [None] * 10, results
    offsets = [{"number": n, "offset": 3} for n in (0, 1)]
    until(lambda: all(p["error"] == 0 for p in kafka_fields.ask(
        raw.Client(coordinator()), "OffsetCommit", 9, group=GROUP,
        generation=-1, topics=[{"name": GROUP, "parts": offsets}]
    )["topics"][0]["parts"]))
    return [TopicPartition(GROUP, n, 3) for n in (0, 1)]


def connect(level="read_committed"):
    c = Consumer({**COMMON, "group.id": GROUP, "enable.auto.commit": False,
                  "auto.offset.reset": "latest", "isolation.level": level,
                  "fetch.wait.max.ms": 100})
    c.committed([TopicPartition(GROUP, 0)], 30)
    return c


def reads(c, partitions):
    got, errors = set(), []

    def has_all():
        for m in c.consume(9, 0):
            if m.error():
                errors.append(str(m.error()))
            else:
                got.add((m.partition(), m.offset()))
        return got == {(n, offset) for n in partitions for offset in (3, 4)}

    try:
        until(has_all)
    except AssertionError:
        sys.exit("timeout: read %s, errors %s" % (sorted(got), errors))
    c.close()


def hand_over(server):
    """Return false if the servers' balancing has undone the transfer."""
    groups = subprocess.check_output(["raftctl", "group", "ls", "-j"])
    for g in map(json.loads, groups.splitlines()):
        if g["leader"] == SERVERS.index(server) + 1 and fetch(server)[0] == 0:
            subprocess.call(
                ["raftctl", "-t", "30s", "-g", g["name"], "transfer"],
                stdout=subprocess.DEVNULL)
    return fetch(server)[0] != 0


def moved():
    prepare()
    plain, uncommitted, growing = connect(), connect("read_uncommitted"), \
        connect()
    time.sleep(2)  # the library asks for its coordinator once more
    old = coordinator()
    until(lambda: hand_over(old))
    for c in plain, uncommitted, growing:
        c.incremental_assign([TopicPartition(GROUP, 0)])
    growing.incremental_assign([TopicPartition(GROUP, 1)])
    reads(plain, [0])
    reads(uncommitted, [0])
    reads(growing, [0, 1])


def pending():
    """The assignment grows while a transaction blocks the first request."""
    offsets, c = prepare(), connect()
    producer = Producer({**COMMON, "transactional.id": GROUP})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.send_offsets_to_transaction(offsets, c.consumer_group_metadata())
    for n in 0, 1:
        c.incremental_assign([TopicPartition(GROUP, n)])
        time.sleep(0.6)  # the library repeats the request every 0.1 s
    producer.commit_transaction(30)
    reads(c, [0, 1])


def others():
    """sarama gives up if a partition is unstable."""
    until(lambda: any(
        [fetch(s, 7), fetch(s, 9), fetch(s, 7, 1), fetch(s, 9, 1)] ==
        [(NOT_COORDINATOR, errors) for errors in
         ([NOT_COORDINATOR], [], [UNSTABLE], [UNSTABLE])] for s in SERVERS))


def recreated():
    """Another server replaces the topic that the coordinator has cached."""
    def commit(number, offset):
        def attempt():
            error = kafka_fields.ask(
                raw.Client(coordinator()), "OffsetCommit", 9, group=GROUP,
                generation=-1, topics=[{"name": GROUP, "parts": [
                    {"number": number, "offset": offset}]}]
            )["topics"][0]["parts"][0]["error"]
            return error in (0, UNKNOWN_TOPIC) and [error]

        return until(attempt)[0]

    def offsets():
        def attempt():
            got = kafka_fields.ask(
                raw.Client(coordinator()), "OffsetFetch", 7, group=GROUP,
                topics=[{"name": GROUP, "numbers": [0, 1, 2]}])
            return got["error"] == 0 and [
                p["offset"] for p in got["topics"][0]["parts"]]

        return until(attempt)

    def change(key, values, done):
        until(lambda: raw.Client(other).ask(key, 0, values)[0][0][1] in done)

    first = coordinator()
    other = next(s for s in SERVERS if s != first)
    for count in 2, 3, 1, 1:
        change(19, [[[GROUP, count, 1, [], []]], 10000, 0], (0, EXISTS))
        assert offsets() == [-1] * 3, offsets()
        assert commit(0, count) == 0 and commit(count - 1, count) == 0
        assert commit(count, 9) == UNKNOWN_TOPIC
        wanted = [count if n in (0, count - 1) else -1 for n in range(3)]
        assert offsets() == wanted, offsets()
        change(20, [[[GROUP]], 10000], (0, UNKNOWN_TOPIC))
        if count == 3:  # a commit races with the deletion
            commit(0, 99)


globals()[GROUP]()
print("ok")

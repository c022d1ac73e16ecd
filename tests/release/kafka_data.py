"""kafka_data.py BROKERS write|check LEVEL: the Kafka data of a release.

"write" creates the data with a release.  "check" fails unless a later server
has all of it.  LEVEL is the highest feature level of that release.  The data
must not expire: the topics have no retention time, and the consumer groups keep
their members.
"""
import os
import subprocess
import sys
import time

import confluent_kafka as ck
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

COMMON = {"bootstrap.servers": sys.argv[1], "log_level": 0}
# The data of the first half is in a snapshot, that of the second in the log.
HALVES = "early", "late"
COMPACTED = [(1, "kept", "1"), (3, "changed", "3")]
HAS_EMPTY_POLICY = int(sys.argv[3]) >= 14
admin = AdminClient(COMMON)


def expect(got, want):
    assert got == want, "got %r, want %r" % (got, want)


def wait_until(get, want):
    deadline = time.monotonic() + 60
    while get() != want and time.monotonic() < deadline:
        time.sleep(0.1)
    expect(get(), want)


def create(topic, policy):
    config = {"cleanup.policy": policy, "retention.ms": "-1"}
    admin.create_topics([NewTopic(topic, 1, 1, config=config)])[topic].result()


def consumer(group, level="read_committed"):
    return ck.Consumer({
        **COMMON, "group.id": group, "isolation.level": level,
        "enable.auto.commit": False, "enable.partition.eof": True,
        "auto.offset.reset": "earliest", "check.crcs": True,
        "fetch.wait.max.ms": 50})


def read(topic, level="read_committed"):
    """Return the offset, key and value of each record."""
    c = consumer("none", level)
    c.assign([ck.TopicPartition(topic, 0, ck.OFFSET_BEGINNING)])
    found = []
    while True:
        m = c.poll(60)
        assert m is not None, "the consumer does not reach the end"
        if not m.error():
            found.append(
                (m.offset(), (m.key() or b"").decode(), m.value().decode()))
        elif m.error().name() == "_PARTITION_EOF":
            c.close()
            return found


def values(topic, level="read_committed"):
    return [value for _, _, value in read(topic, level)]


def transactional(name):
    p = ck.Producer({**COMMON, "transactional.id": name})
    p.init_transactions(60)
    return p


def begin(p, topic, value):
    p.begin_transaction()
    p.produce(topic, value, partition=0)
    expect(p.flush(60), 0)


def write_half(half):
    """Return the clients, which must stay open."""
    create(half + "-table", "compact")
    p = ck.Producer({**COMMON, "compression.codec": "gzip"})
    for i, key in enumerate(["changed", "kept", "changed", "changed"]):
        p.produce(half + "-table", str(i), key, 0)
    expect(p.flush(60), 0)
    wait_until(lambda: read(half + "-table"), COMPACTED)

    create(half, "delete")
    p = transactional(half)
    begin(p, half, "aborted")
    p.abort_transaction(60)
    begin(p, half, "committed")
    p.commit_transaction(60)
    begin(p, half, "open")

    c = consumer(half)
    c.subscribe([half + "-table"])
    c.commit(c.poll(60), asynchronous=False)
    return p, c


def write():
    if HAS_EMPTY_POLICY:
        create("no-policy", "")
    clients = [write_half(HALVES[0])]
    subprocess.run(["raftctl", "-g", "streams", "compact"], check=True)
    clients.append(write_half(HALVES[1]))
    os._exit(0)  # do not end the transactions or leave the groups


def check():
    if HAS_EMPTY_POLICY:
        topic = ConfigResource("topic", "no-policy")
        settings = admin.describe_configs([topic])[topic].result()
        expect(settings["cleanup.policy"].value, "")
    for half in HALVES:
        table = ConfigResource("topic", half + "-table")
        settings = admin.describe_configs([table])[table].result()
        expect(settings["cleanup.policy"].value, "compact")
        expect(read(half + "-table"), COMPACTED)

        c = consumer(half)
        at = c.committed([ck.TopicPartition(half + "-table", 0)], 60)
        expect(at[0].offset, 2)
        c.close()

        expect(values(half, "read_uncommitted"),
               ["aborted", "committed", "open"])
        expect(values(half), ["committed"])
        # A new producer or the timeout aborts the open transaction.
        p = transactional(half)
        begin(p, half, "new")
        p.commit_transaction(60)
        wait_until(lambda: values(half), ["committed", "new"])


{"write": write, "check": check}[sys.argv[2]]()

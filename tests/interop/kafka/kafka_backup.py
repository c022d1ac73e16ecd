"""kafka_backup.py BROKERS STEP [ARGUMENT...]: topics, consumer groups and
transactions before and after a backup, with confluent-kafka.

A step prints "ok" or its result, or fails with the reason.
"""
import json
import os
import sys
import threading

import confluent_kafka as ck

from kafka_compact import admin, check, create, result, wait_until
from kafka_transactions import COMMON, consumer, producer

PARTITIONS = 4
TOPICS = ["events", "ledger", "table", "doomed"]
GROUPS = {"slow": 1, "middle": 5, "fast": 9, "new": None, "copier": None}


def partitions(topic, offset=ck.OFFSET_INVALID):
    return [ck.TopicPartition(topic, i, offset) for i in range(PARTITIONS)]


def send(p, topic, *values, key=None):
    """Write the values to each partition."""
    errors = []
    for i in range(PARTITIONS):
        for value in values:
            p.produce(topic, value, key, i,
                      on_delivery=lambda e, _: e and errors.append(e))
    check((p.flush(60), errors), (0, []))


def read(group, *topics, attempts=5):
    """Return [topic, partition, offset, value] of the remaining records."""
    c = consumer(group, enable_partition_eof=True)
    left = {(t, i) for t in topics for i in range(PARTITIONS)}
    c.assign([ck.TopicPartition(*place) for place in left])
    found = []
    while left:
        m = c.poll(60)
        assert m is not None, "the consumer does not reach the end"
        if m.error() and m.error().name() == "_PARTITION_EOF":
            left.discard((m.topic(), m.partition()))
        elif m.error() and "COORDINATOR" in m.error().name():
            # After assign(), librdkafka does not ask for the offsets again if
            # the coordinator moves, as it can in a cluster that just started.
            c.close()
            assert attempts > 1, m.error()
            return read(group, *topics, attempts=attempts - 1)
        elif not m.error():
            found.append([m.topic(), m.partition(), m.offset(),
                          m.value().decode()[:20]])
    c.close()
    return sorted(found)


def values(group, topic):
    return [r[3] for r in read(group, topic)]


def commit(group, offset):
    c = consumer(group)
    # A consumer cannot have passed the open transaction at offset 6.
    c.commit(offsets=partitions("events", offset) +
             partitions("ledger", min(offset, 6)), asynchronous=False)
    c.close()


def transact(p, value, offset):
    """Write a record and an offset of the group "copier" in a transaction."""
    c = consumer("copier")
    p.begin_transaction()
    send(p, "ledger", value)
    p.send_offsets_to_transaction(
        partitions("events", offset), c.consumer_group_metadata(), 60)
    c.close()


def probe(topic):
    return create(topic, PARTITIONS)


def prepare():
    for topic in TOPICS:
        check(create(topic, PARTITIONS, cleanup_policy="compact"
                     if topic == "table" else "delete"), None)
    plain = ck.Producer({**COMMON, "enable.idempotence": True,
                         "compression.codec": "lz4"})
    send(plain, "events", *map(str, range(10)))
    send(plain, "doomed", "kept")
    send(plain, "table", os.urandom(20000).hex(), "new", key="k")
    p = producer("bank")
    for i in range(6):
        transact(p, "aborted" if i % 2 else "paid", i + 1)
        (p.abort_transaction if i % 2 else p.commit_transaction)(60)
    for group, offset in GROUPS.items():
        if offset is not None:
            commit(group, offset)
    wait_until(lambda: values("new", "table"), ["new"] * PARTITIONS)
    p.begin_transaction()
    send(p, "ledger", "open")
    send(plain, "ledger", "blocked")
    print("ok", flush=True)
    os._exit(0)  # leave the transaction open


def remaining():
    found = {group: read(group, *TOPICS) for group in GROUPS}
    check([sum(r[0] == "events" for r in found[group]) // PARTITIONS
           for group in GROUPS], [9, 5, 1, 10, 5])
    check([r[3] for r in found["new"] if r[0] != "events"],
          ["kept"] * PARTITIONS + ["paid"] * 3 * PARTITIONS +
          ["new"] * PARTITIONS)
    return json.dumps(found)


def late():
    """Change everything that the groups of a backup must agree on."""
    commit("slow", 7)
    for _ in range(2):
        p = producer("bank")
    transact(p, "late", 10)
    p.commit_transaction(60)
    check(result(admin.delete_topics(["doomed"])), None)


def resume():
    """Check that producers work, and that the open transaction ends."""
    p = producer("bank")
    transact(p, "next", 10)
    p.commit_transaction(60)
    check(values("new", "ledger"),
          ["paid", "paid", "paid", "blocked", "next"] * PARTITIONS)
    send(ck.Producer({**COMMON, "enable.idempotence": True}), "events",
         *"abcdefghij")
    check(values("copier", "events"), list("abcdefghij") * PARTITIONS)
    send(ck.Producer(COMMON), "table", os.urandom(40000).hex(), "newer", key="k")
    wait_until(lambda: values("new", "table"), ["newer"] * PARTITIONS)


# ---- a pipeline that runs during backups -------------------------------------

def feed():
    p = ck.Producer({**COMMON, "enable.idempotence": True, "linger.ms": 0})
    for n in range(10 ** 7):
        p.produce("in", str(n), partition=n % PARTITIONS)
        if n % PARTITIONS == 0:
            p.flush(60)


def copy(group):
    """Copy "in" to the topic `group`, with or without transactions."""
    is_exact = group == "exact"
    p = producer(group, 10000) if is_exact else ck.Producer(COMMON)
    c = consumer(group)
    c.assign(partitions("in"))
    while True:
        batch = [m for m in c.consume(200, 0.005) if not m.error()]
        if not batch:
            continue
        if is_exact:
            p.begin_transaction()
        for m in batch:
            p.produce(group, m.value(), partition=m.offset() % PARTITIONS)
        check(p.flush(60), 0)
        if is_exact:
            p.send_offsets_to_transaction(
                c.position(c.assignment()), c.consumer_group_metadata(), 60)
            p.commit_transaction(60)
        else:
            c.commit(asynchronous=False)


def pipeline():
    """Run until killed."""
    for topic in "in", "exact", "plain":
        check(create(topic, PARTITIONS), None)
    for group in "exact", "plain":
        threading.Thread(target=copy, args=[group], daemon=True).start()
    feed()


def progress():
    """Print how many records the slower copier has committed."""
    return str(min(sum(max(p.offset, 0) for p in consumer(group).committed(
        partitions("in"), 60)) for group in ("exact", "plain")))


def judge():
    """Check that each input is either copied or still to be consumed."""
    inputs = values("new", "in")
    left = values("exact", "in")
    assert len(left) < len(inputs), "nothing was copied"
    # An open transaction hides records until its timeout.
    wait_until(lambda: sorted(values("new", "exact") + values("exact", "in")),
               sorted(inputs))
    check(set(inputs) - set(values("new", "plain") + values("plain", "in")),
          set())
    p = producer("exact")
    p.begin_transaction()
    send(p, "in", "more")
    send(p, "exact", "more")
    p.commit_transaction(60)
    for group in "exact", "plain":
        check(values(group, "in").count("more"), PARTITIONS)


if __name__ == "__main__":
    print(globals()[sys.argv[2]](*sys.argv[3:]) or "ok")

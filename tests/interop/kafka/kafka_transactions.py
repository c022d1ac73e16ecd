"""kafka_transactions.py BROKERS STEP [ARGUMENT...]: transactions, with
confluent-kafka and with raw requests.

A step prints "ok", or fails with the reason.  The steps with raw requests need
a cluster of one server, whose client socket is in $SOCKET.
"""
import collections
import json
import os
import random
import subprocess
import sys
import time

import confluent_kafka as ck
import kafka

import kafka_raw as raw
from kafka_compact import BROKERS, check, create, wait_until

RPC = os.path.dirname(__file__) + "/../../common/rpc.py"
COMMON = {"bootstrap.servers": BROKERS, "log_level": 0,
          "reconnect.backoff.max.ms": 500}
# error codes
EPOCH, STATE, MAPPING, TIMEOUT, CONCURRENT = 47, 48, 49, 50, 51
NOT_ATTEMPTED, UNSTABLE, FENCED = 55, 88, 90


def producer(name, timeout_ms=60000):
    p = ck.Producer({**COMMON, "transactional.id": name,
                     "transaction.timeout.ms": timeout_ms})
    p.init_transactions(60)
    return p


def write(p, topic, *values, key=None, partition=0):
    """Begin a transaction, and write values in it."""
    p.begin_transaction()
    for value in values:
        p.produce(topic, value, key, partition)
    check(p.flush(60), 0)


def consumer(group="none", level="read_committed", **more):
    return ck.Consumer({
        **COMMON, "group.id": group, "isolation.level": level,
        "enable.auto.commit": False, "auto.offset.reset": "earliest",
        "check.crcs": True, "fetch.wait.max.ms": 50,
        **{k.replace("_", "."): v for k, v in more.items()}})


def read(topic, level="read_committed", partition=0):
    """Return the values of a partition, and the offset at its end."""
    c = consumer(level=level, enable_partition_eof=True)
    c.assign([ck.TopicPartition(topic, partition, ck.OFFSET_BEGINNING)])
    found = []
    while True:
        m = c.poll(60)
        assert m is not None, "the consumer does not reach the end"
        if not m.error():
            found.append((m.value() or b"null").decode())
        elif m.error().name() == "_PARTITION_EOF":
            c.close()
            return " ".join(found), m.offset()


def failure(call):
    """Return the name of the error of a call."""
    try:
        return call(60)
    except ck.KafkaException as e:
        return e.args[0].name()


def visibility():
    """Leave the last transaction open, for the tests of raftctl."""
    create("seen")
    p = producer("seen")
    write(p, "seen", "a", "b")
    check(read("seen"), ("", 0))
    check(read("seen", "read_uncommitted"), ("a b", 2))
    p.commit_transaction(60)
    write(p, "seen", "c", "d")
    p.abort_transaction(60)
    check(read("seen"), ("a b", 4))
    write(p, "seen", "e")
    p.commit_transaction(60)
    write(producer("seen", 900000), "seen", "f")
    check(read("seen"), ("a b e", 5))
    check(read("seen", "read_uncommitted"), ("a b c d e f", 6))
    client = raw.Client(BROKERS)
    check([client.ask(2, 2, [-1, level, [["seen", [[0, -1, 1]]]]])[1][0][1][0][3]
           for level in (0, 1)], [6, 5])
    fetched = client.ask(1, 4, [-1, 0, 1, 9999, 1, 0, -1,
                                [["seen", [[0, -1, 5, -1, 9999]]]], [], ""])
    check(fetched[1][0][1][0], [0, 0, 6, 5, [], b""])


def waiting():
    """Check that a commit ends the long poll of a consumer."""
    create("waiting")
    p = producer("waiting")
    write(p, "waiting", "a")
    client = raw.Client(BROKERS)
    client.send(1, 4, [-1, 60000, 1, 9999, 1, 0, -1,
                       [["waiting", [[0, -1, 0, -1, 9999]]]], [], ""])
    client.socket.settimeout(0.3)
    try:
        raise AssertionError("response before the commit: %r" % client.answer())
    except TimeoutError:
        client.socket.settimeout(30)
    p.commit_transaction(60)
    assert len(client.answer()) > 100, "the response has no records"


def fencing():
    create("fenced")
    old = producer("fenced")
    write(old, "fenced", "old")
    new = producer("fenced")
    check(failure(old.commit_transaction), "_FENCED")
    write(new, "fenced", "new")
    new.commit_transaction(60)
    check(read("fenced"), ("new", 2))


def compaction():
    """Check that aborted records replace no values, and disappear."""
    create("table", cleanup_policy="compact")
    p = producer("table")
    large = "x" * 20000
    write(p, "table", "old", "new", key="k")
    p.commit_transaction(60)
    write(p, "table", "aborted", large, key="k")
    p.abort_transaction(60)
    wait_until(lambda: read("table", "read_uncommitted"), ("new", 4))
    check(read("table"), ("new", 4))
    write(p, "table", "open", large, key="k")
    time.sleep(1.5)  # the cleaner searches twice a second
    check(read("table"), ("new", 4))
    p.abort_transaction(60)
    wait_until(lambda: read("table", "read_uncommitted"), ("new", 6))
    write(p, "table", "other", key="l")
    p.commit_transaction(60)
    old = kafka.KafkaConsumer("table", bootstrap_servers=BROKERS,
                              api_version=(0, 10), consumer_timeout_ms=60000,
                              auto_offset_reset="earliest")
    check([next(old).value for _ in range(2)], [b"new", b"other"])


class Raw:
    """A transactional producer that sends raw requests."""

    def __init__(self, name, timeout_ms=60000):
        self.client, self.name = raw.Client(BROKERS), name
        raw.create(self.client, name)
        error, self.id, self.epoch = self.init(timeout_ms=timeout_ms)
        check(error, 0)

    def init(self, producer_id=-1, epoch=-1, timeout_ms=60000):
        return self.client.ask(
            22, 4, [self.name, timeout_ms, producer_id, epoch])[1:]

    def ask(self, key, *values, version=3):
        return self.client.ask(
            key, version, [self.name, self.id, self.epoch, *values])[1]

    def add(self, *partitions):
        added = self.ask(24, [[self.name, [[p] for p in partitions]]])
        return [p[1] for topic in added for p in topic[1]]

    def write(self, sequence):
        return raw.produce(self.client, self.name, [1],
                           (self.id, self.epoch, sequence), 0, self.name)[1]

    def commit_offset(self, offset, generation=-1, member="", instance=None,
                      version=3):
        return self.client.ask(28, version, [
            self.name, self.name, self.id, self.epoch, generation, member,
            instance, [[self.name, [[0, offset, -1, ""]]]]])[1][0][1][0][1]

    def offset(self, version=7):
        """Return the committed offset and the error code."""
        found = self.client.ask(9, version, [self.name, [[self.name, [[0]]]]])
        return found[1][0][1][0][1::3]

    def end(self, commits, version=3):
        return self.ask(26, commits, version=version)


def states():
    p = Raw("states")
    check([p.write(0), p.commit_offset(1), p.end(True)], [STATE] * 3)
    check(p.add(0, 1), [NOT_ATTEMPTED, 3])
    check([p.add(0), p.write(0), p.write(0), p.end(True)], [[0], 0, 0, 0])
    check([p.end(True), p.end(False), p.write(1)], [0, STATE, STATE])
    check(raw.produce(p.client, "states", [1], (-1, -1, -1), 0, "states")[1], 87)
    p.id += 1
    check([p.add(0), p.write(1), p.end(True)], [[MAPPING], MAPPING, MAPPING])
    check(p.init(timeout_ms=0)[0], TIMEOUT)
    check(p.init(timeout_ms=86400001)[0], TIMEOUT)
    p.name = "n" * 256
    check(p.init()[0], 42)


def epochs():
    p = Raw("epochs")
    check([p.add(0), p.write(0)], [[0], 0])
    check(p.init(p.id, 0), [0, p.id, 1])
    check(p.init(p.id, 0), [0, p.id, 1])  # a retry
    check([p.write(1), p.commit_offset(1), p.add(0)], [EPOCH, EPOCH, [FENCED]])
    check([p.end(True), p.end(True, version=1)], [FENCED, EPOCH])
    check(p.init(), [0, p.id, 2])
    check([p.init(p.id, epoch)[0] for epoch in (0, 1)], [FENCED] * 2)
    check(read("epochs"), ("", 1))


def offsets():
    p = Raw("offsets")
    check([p.ask(25, "offsets"), p.commit_offset(5)], [0, 0])
    check([p.offset(), p.offset(version=6)], [[-1, UNSTABLE], [-1, 0]])
    check(p.commit_offset(6, 1, "stranger"), 22)
    check([p.end(True), p.offset()], [0, [5, 0]])
    check([p.ask(25, "offsets"), p.commit_offset(7)], [0, 0])
    check([p.offset(), p.offset(version=6)], [[-1, UNSTABLE], [5, 0]])
    check([p.end(False), p.offset()], [0, [5, 0]])
    # Write to a stream group that the record does not list.
    check(p.ask(25, "offsets"), 0)
    edit_record("offsets", lambda f: f[:8] + f[9:])
    check([p.commit_offset(8), p.end(True), p.offset()], [0, 0, [8, 0]])


def timeout():
    p = Raw("timeout", 5000)
    check([p.add(0), p.write(0)], [[0], 0])
    wait_until(lambda: read("timeout"), ("", 1))
    check(p.end(True), FENCED)


def as_server(method, *params):
    """Call a method of raftd that may change the cluster's own keys."""
    subprocess.run([sys.executable, RPC, os.environ["SOCKET"], "call", method,
                    json.dumps(params)], env={"RAFT_WHO": "raftd"}, check=True,
                   stdout=subprocess.DEVNULL)


def edit_record(name, edit):
    """Replace the fields of a record, and return the old fields."""
    key = "raftkit/transactions/" + name
    fields = subprocess.check_output(["raftctl", "-t", "20s", "get", key],
                                     text=True).split()
    as_server("put", key, " ".join(edit(fields)))
    return fields


def notes():
    """Act as a coordinator that fails after it has decided to commit."""
    p = Raw("notes")
    for first in range(0, 1100, 100):  # fill the first page of the notes
        as_server("txn", {"then": [
            {"put": {"key": "raftkit/kafka/transactions/0%d" % n, "value": ""}}
            for n in range(first, first + 100)]})
    check([p.ask(25, "notes"), p.commit_offset(5)], [0, 0])
    fields = edit_record("notes", lambda f: f[:6] + ["committed"] + f[7:9] +
                         ["999"])
    for group in fields[8], "999":
        as_server("put", "raftkit/kafka/transactions/%s/%s" %
                  (group, fields[7]), "commit notes")
    wait_until(p.offset, [5, 0])
    wait_until(lambda: p.add(0), [0])


def exhausted():
    p = Raw("exhausted")
    edit_record("exhausted", lambda f: [f[0], "32765"] + f[2:])
    check(p.init(), [0, p.id, 32766])
    error, producer_id, epoch = p.init(p.id, 32766)
    check([error, producer_id != p.id, epoch], [0, True, 0])
    check(p.init(p.id, 32766), [0, producer_id, 0])  # a retry


def lost():
    """Check that a transaction without a record ends after its timeout."""
    p = Raw("lost", 5000)
    check([p.add(0), p.write(0)], [[0], 0])
    as_server("txn", {"then": [{"del": {"key": "raftkit/transactions/lost"}}]})
    wait_until(lambda: read("lost"), ("", 1))


def age():
    """Make a record look eight days old."""
    Raw("aged")
    edit_record("aged", lambda f: f[:5] + [str(int(f[5]) - 8 * 86400)] + f[6:])


PARTITIONS = 6


def prepare():
    for topic in "in", "out":
        check(create(topic, PARTITIONS), None)


def feed(stop):
    """Write 200 numbers a second until the file `stop` exists, and then store
    their count in that file.  Log to standard error."""
    p = ck.Producer({**COMMON, "enable.idempotence": True,
                     "debug": "broker,topic,eos"})
    errors = []
    for n in range(200 * 600):
        if os.path.exists(stop):
            break
        p.produce("in", str(n), partition=n % PARTITIONS,
                  on_delivery=lambda e, _: e and errors.append(e))
        p.poll(0)
        time.sleep(0.005)
    check((p.flush(60), errors), (0, []))
    with open(stop, "w") as f:
        print(n, file=f)


def retry(call, *arguments):
    for _ in range(20):
        try:
            return call(*arguments, 10)
        except ck.KafkaException as e:
            if not e.args[0].retriable():
                raise
    raise AssertionError("no success after 20 attempts")


def copy(name):
    """Copy records to other partitions.  Abort the first and about every fifth
    transaction.  Run until the process is killed, or exit after an error."""
    p = producer(name, 10000)
    c = consumer("copy", session_timeout_ms=3000, heartbeat_interval_ms=500)
    batch, has_aborted = [], False
    c.subscribe(["in"], on_revoke=lambda *_: batch.clear())
    for _ in range(100000):
        # Avoid consume(): in librdkafka 2.0 it is unsafe during a rebalance.
        batch.clear()
        for i in range(200):
            m = c.poll(0 if i else 0.5)
            if m is None:
                break
            if not m.error():
                batch.append(m)
        if not batch:
            continue
        aborts = not has_aborted or random.random() < 0.2
        has_aborted = True
        for commits in (False, True) if aborts else (True,):
            p.begin_transaction()
            for m in batch:
                p.produce("out", m.value(),
                          partition=random.randrange(PARTITIONS))
            ends = {m.partition(): m.offset() + 1 for m in batch}
            retry(p.send_offsets_to_transaction,
                  [ck.TopicPartition("in", *end) for end in ends.items()],
                  c.consumer_group_metadata())
            p.flush(10)
            retry(p.commit_transaction if commits else p.abort_transaction)
        print("committed", flush=True)


def copied(level="read_committed"):
    return sorted(int(value) for partition in range(PARTITIONS)
                  for value in read("out", level, partition)[0].split())


def count():
    """Print the lowest number that has not been copied."""
    found = set(copied())
    print(next(n for n in range(len(found) + 1) if n not in found))


def once(records):
    want = list(range(int(records)))
    found = collections.Counter(copied())
    check({n: found[n] for n in want if found[n] != 1}, {})
    assert len(copied("read_uncommitted")) > len(want), "nothing was aborted"


if __name__ == "__main__":
    globals()[sys.argv[2]](*sys.argv[3:])
    print("ok")

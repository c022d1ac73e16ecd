"""kafka_fences.py BROKERS STEP [ARGUMENT]: send delayed requests of
transactions and consumer groups.

A step prints "ok", or fails with the reason.  The cluster has one server, whose
client socket is in $SOCKET, and whose process for Kafka is $KAFKA_PID.
"""
import json
import os
import pathlib
import signal
import struct
import subprocess
import sys

from kafka.record.default_records import DefaultRecordBatchBuilder

import kafka_raw as raw
from kafka_compact import BROKERS, check, wait_until
from kafka_transactions import (CONCURRENT, EPOCH, FENCED, MAPPING, RPC, STATE,
                                UNSTABLE, Raw, edit_record, read)

# error codes
UNKNOWN_TOPIC, GENERATION, UNKNOWN_MEMBER = 3, 22, 25
UNKNOWN_PRODUCER, FENCED_INSTANCE, ABORTABLE = 59, 82, 120


class Producer(Raw):
    """A producer with a topic of two partitions."""

    def __init__(self, name, timeout_ms=60000, partitions=2):
        raw.create(raw.Client(BROKERS), name, partitions=partitions)
        super().__init__(name, timeout_ms)

    def request(self, value, partition=0, sequence=0):
        batch = DefaultRecordBatchBuilder(2, 0, 1, self.id, self.epoch,
                                          sequence, 1000)
        batch.append(0, None, None, value.encode(), [])
        return [self.name, -1, 30000,
                [[self.name, [[partition, bytes(batch.build())]]]]]

    def send(self, request, version=12):
        return self.client.ask(0, version, request)[0][0][1][0][1]

    def finish(self, commits):
        """Send EndTxn 5, and return the error, the ID and the epoch."""
        return self.client.ask(
            26, 5, [self.name, self.id, self.epoch, commits])[1:]

    def advance(self, commits):
        check(self.finish(commits), [0, self.id, self.epoch + 1])
        self.epoch += 1

    def values(self, partition=0):
        return read(self.name, partition=partition)[0]


# ---- clients that keep their epoch ------------------------------------------

def late_write():
    p = Producer("late_write")
    check([p.add(0), p.ask(25, p.name)], [[0], 0])
    late = p.request("aborted")
    check([p.end(False), p.add(1)], [0, [0]])
    check([p.send(late, 7), p.send(late, 11)], [STATE, ABORTABLE])
    check([p.commit_offset(5), p.commit_offset(5, version=4)],
          [STATE, ABORTABLE])
    check([p.send(p.request("new", 1), 7), p.end(True)], [0, 0])
    check([p.values(0), p.values(1), p.offset()], ["", "new", [-1, 0]])


def stalled_write():
    """Give up on a stalled server, and add the same partition again."""
    p = Producer("stalled_write")
    check([p.add(0), p.send(p.request("aborted"), 7)], [[0], 0])
    old = raw.Client(BROKERS)
    old.ask(18, 0)
    check([p.end(False), p.add(0)], [0, [0]])
    pid = int(os.environ["KAFKA_PID"])
    os.kill(pid, signal.SIGSTOP)
    stat = pathlib.Path("/proc/%d/stat" % pid)
    wait_until(lambda: stat.read_text().split()[2], "T")
    old.send(0, 7, p.request("late", sequence=1))
    old.socket.close()
    os.kill(pid, signal.SIGCONT)
    check([p.add(0), p.send(p.request("new", sequence=1), 7)], [[0], 0])
    check([p.end(True), p.values()], [0, "new"])


def reused_sequence():
    """Reuse the sequence number of an aborted batch, as librdkafka does if it
    has missed the response."""
    p = Producer("reused_sequence")
    check([p.add(0), p.send(p.request("aborted"), 7)], [[0], 0])
    check([p.end(False), p.add(0)], [0, [0]])
    check(p.send(p.request("new"), 7), UNKNOWN_PRODUCER)


def late_end():
    p = Producer("late_end")
    old, new = p.client, raw.Client(BROKERS)
    check([p.add(0), p.send(p.request("whole"), 7)], [[0], 0])
    p.client = new
    check([p.end(True), p.add(0)], [0, [0]])
    check(p.send(p.request("half", sequence=1), 7), 0)
    p.client = old
    check([p.end(True), p.values()], [CONCURRENT, "whole"])
    check([p.end(False), p.values()], [0, "whole"])  # a live client retries


def many_targets():
    p = Producer("many_targets", partitions=1026)
    check(set(p.add(*range(1024))), {0})
    check(p.send(p.request("a", 1025), 7), STATE)
    check([p.add(1024), p.send(p.request("b", 1024), 7)], [[0], 0])
    check([p.end(True), p.values(1024)], [0, "b"])


# ---- transaction version 2 --------------------------------------------------

def introduce(client, software):
    """Send ApiVersions with the name of a program, and return the response."""
    request = struct.pack(">hhihBB", 18, 4, client.number, 0, 0,
                          len(software) + 1) + software + b"\2b\0"
    client.socket.sendall(struct.pack(">i", len(request)) + request)
    return client.answer()


def feature():
    """Check that transaction version 2 is finalized."""
    data = introduce(raw.Client(BROKERS), b"a")
    tags = data[3 + (data[2] - 1) * 7 + 4:]
    name = b"\x1a\2\x14transaction.version"
    supported = b"\0" + name + b"\0\0\0\2\0"
    final = b"\1\x08" + struct.pack(">q", 16) + b"\2" + name + b"\0\2\0\2\0"
    check(tags, b"\3" + supported + final)


def epochs():
    p = Producer("v2_epochs")
    late = p.request("aborted")
    check(p.finish(True), [STATE, -1, -1])
    p.advance(False)  # the first write has not arrived
    check([p.send(late), p.send(p.request("a"))], [EPOCH, 0])
    check([p.send(late), p.commit_offset(5, version=5)], [EPOCH, 0])
    check(p.offset(), [-1, UNSTABLE])
    for _ in "first", "retry":
        check(p.finish(True), [0, p.id, 2])
    check([p.finish(False)[0], p.commit_offset(6, version=5)], [STATE, EPOCH])
    p.epoch = 2
    check([p.finish(True)[0], p.send(p.request("half"))], [STATE, 0])
    p.epoch = 1
    check(p.finish(True)[0], FENCED)  # the delayed commit
    p.epoch = 2
    for _ in "first", "retry":
        check(p.finish(False), [0, p.id, 3])
    check([p.finish(True)[0], p.values(), p.offset()], [STATE, "a", [5, 0]])


def parallel():
    """Begin each transaction on several connections at once."""
    p = Producer("v2_parallel")
    clients = [raw.Client(BROKERS) for _ in range(2)]
    for n in range(10):
        for partition, client in enumerate(clients):
            client.send(0, 12, p.request(str(n), partition))
        for client in clients:
            check(raw.take(raw.shape(raw.APIS[0][2], 12), client.answer(), 1,
                           True)[0][0][0][1][0][1], 0)
        p.advance(n % 2 == 0)
    check([p.values(0), p.values(1)], ["0 2 4 6 8"] * 2)


def zombie():
    p = Producer("v2_zombie")
    check([p.send(p.request("a")), p.init()], [0, [0, p.id, 1]])
    check([p.finish(False)[0], p.send(p.request("b"))], [FENCED, EPOCH])


def overflow():
    p = Producer("v2_overflow")
    edit_record(p.name, lambda f: [f[0], "32765"] + f[2:])
    p.epoch = 32765
    p.advance(False)
    check(p.send(p.request("a")), 0)
    late = p.request("late", sequence=1)
    error, new_id, epoch = p.finish(True)
    check([error, new_id != p.id, epoch], [0, True, 0])
    check([p.finish(True), p.send(late)], [[0, new_id, 0], MAPPING])
    p.id, p.epoch = new_id, 0
    check(p.send(p.request("b")), 0)
    p.advance(True)
    check(p.values(), "a b")


def errors_after_timeout(p):
    check(p.send(p.request("a")), 0)
    wait_until(lambda: read(p.name), ("", 1))
    return [p.send(p.request("b", 1)), p.commit_offset(5, version=5),
            p.finish(True)[0]]


def java_timeout():
    p = Producer("v2_java_timeout", 1000)
    introduce(p.client, b"apache-kafka-java")
    check(errors_after_timeout(p), [EPOCH, EPOCH, FENCED])
    p.advance(False)


def timeout():
    p = Producer("v2_timeout", 1000)
    introduce(p.client, b"kgo")
    check(errors_after_timeout(p), [ABORTABLE] * 3)
    p.advance(False)
    # franz-go recovers with InitProducerId instead.
    check(p.send(p.request("c")), 0)
    wait_until(lambda: read(p.name), ("", 2))
    again = [p.name, 1000, p.id, p.epoch]
    wait_until(lambda: p.client.ask(22, 5, again)[1:], [0, p.id, p.epoch + 1])


def ended_after_check():
    """End the transaction only in the stream group.  A write then has the same
    fate as one that is checked just before the timeout."""
    p = Producer("v2_ended_after_check")
    check(p.send(p.request("a")), 0)
    call("stream.end", p.name, int(edit_record(p.name, list)[7]), {"commit": 0})
    for software, error in (b"kgo", ABORTABLE), (b"apache-kafka-java", EPOCH):
        introduce(p.client, software)
        check([p.send(p.request("b", 1)), p.commit_offset(5, version=5)],
              [error] * 2)
    check([p.add(1), p.send(p.request("b", 1), 11)], [[0], EPOCH])
    p.advance(False)
    check([p.values(0), p.values(1), p.offset()], ["", "", [-1, 0]])


# ---- the record of an early release -----------------------------------------

def begin_early():
    """Leave a transaction open, with a record that lists no targets."""
    p = Producer("early")
    check([p.add(0, 1), p.ask(25, p.name)], [[0, 0], 0])
    check([p.send(p.request("a"), 7), p.commit_offset(5)], [0, 0])
    check(edit_record(p.name, lambda fields: fields[:-1])[-1][0], "+")
    assert all(field.isdigit() for field in edit_record(p.name, list)[7:])


def continue_early():
    p = Producer.__new__(Producer)
    p.client, p.name = raw.Client(BROKERS), "early"
    p.id, p.epoch = map(int, edit_record(p.name, list)[:2])
    wait_until(lambda: p.ask(25, p.name), 0)
    check([p.send(p.request("b", 1), 7), p.end(True)], [0, 0])
    check([p.values(0), p.values(1), p.offset()], ["a", "b", [5, 0]])


# ---- offsets ----------------------------------------------------------------

def call(method, *params):
    """Call a method of the stream group, as the process for Kafka does."""
    return json.loads(subprocess.check_output(
        [sys.executable, RPC, os.environ["SOCKET"], "call", method,
         json.dumps(params)], env={"RAFT_GROUP": "streams"}))[-1]


def fence():
    return call("stream.positions", "", {"members": 1, "limit": 1,
                                         "after": "~"})["generation"]


class Member:
    def __init__(self, group, instance=None):
        self.client, self.group = raw.Client(BROKERS), group
        self.instance = instance
        raw.create(self.client, group)
        joined = self.client.ask(11, 5 if instance else 3, [
            group, 60000, 60000, "", instance, "consumer", [["range", b""]]])
        self.generation, self.id = joined[2], joined[5].decode()
        check(self.client.ask(14, 3, [group, self.generation, self.id,
                                      instance, []])[1], 0)

    def commit(self, offset, partition=0):
        return self.client.ask(8, 7, [
            self.group, self.generation, self.id, self.instance, -1,
            [[self.group, [[partition, offset, -1, -1, ""]]]]])[1][0][1][0][1]

    def offset(self):
        return self.client.ask(
            9, 7, [self.group, [[self.group, [[0]]]]])[1][0][1][0][1]

    def leave(self):
        check(self.client.ask(13, 0, [self.group, self.id, None]), [0])


def late_commit(kind):
    """Repeat the write of a former member's commit after a change."""
    name = "late_" + kind
    old = Member(name, "one" if kind == "static" else None)
    before = fence()
    check(old.commit(10), 0)
    checked_at = fence()
    assert checked_at > before, "the commit names no fence"
    if kind != "static":
        old.leave()
    if kind == "deleted":
        check(old.client.ask(42, 0, [[[name]]])[1][0][1], 0)
    new = old if kind == "deleted" else Member(name, old.instance)
    stable = new.offset()
    check(call("stream.commit", name, [[name, 0, 11, ""]],
               {"generation": checked_at})["succeeded"], False)
    check(new.offset(), stable)
    check(old.commit(12), {"static": FENCED_INSTANCE, "deleted": GENERATION,
                           "left": UNKNOWN_MEMBER}[kind])


def fetch_error(group):
    try:
        return raw.Client(BROKERS).ask(9, 7, [group, [[group, [[0]]]]])[2]
    except (OSError, EOFError):
        return None


def restart(kind):
    """Send a write that the previous process may have left in a queue."""
    name, pid = "restart_" + kind, int(os.environ["KAFKA_PID"])
    if kind == "stable":
        check(Member(name).commit(10), 0)
    wait_until(lambda: fetch_error(name), 0)
    queued = fence() + 1000
    os.kill(pid, signal.SIGKILL)
    wait_until(lambda: os.path.exists("/proc/%d" % pid), False)
    wait_until(lambda: fetch_error(name), 0)
    check(call("stream.commit", name, [[name, 0, 11, ""]],
               {"generation": queued})["succeeded"], False)


def overtaken():
    m = Member("overtaken")
    call("stream.fence", m.group, {"generation": fence() + 1000})
    # The coordinator loads its groups again, and keeps the member.
    wait_until(lambda: m.commit(10), 0)
    check(m.offset(), 10)


def superseded():
    """Remove a member, as a later coordinator would."""
    m = Member("superseded")
    check(m.commit(10), 0)
    call("stream.members", m.group, "", {"generation": fence() + 1000})
    wait_until(lambda: m.commit(11) in (0, GENERATION, UNKNOWN_MEMBER), True)
    check(m.offset(), 10)


def checks():
    m, p = Member("checks", "one"), Raw("checks")
    check(m.commit(1, partition=1), UNKNOWN_TOPIC)
    check([p.commit_offset(2, instance="one", version=5),
           p.commit_offset(2, version=5)], [FENCED_INSTANCE, 0])
    m.leave()
    check(m.client.ask(47, 0, [m.group, [[m.group, [[0]]]]])[0], 0)
    check([p.end(True), p.offset()], [0, [-1, 0]])
    m.generation = -1
    check([m.commit(3), m.offset()], [0, 3])


if __name__ == "__main__":
    globals()[sys.argv[2]](*sys.argv[3:])
    print("ok")

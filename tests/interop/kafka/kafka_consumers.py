"""kafka_consumers.py: consumers of librdkafka in processes of their own.

A consumer reads the topic "events", and commits after each batch.  It writes
its events to a file in the current directory, and its errors to NAME.err.
$LIBRDKAFKA is a current library.  A consumer with debian=True uses the
system's.
"""
import ctypes
import json
import os
import signal
import subprocess
import sys
import threading
import time

if os.environ["LIBRDKAFKA"]:  # before the module loads the system's
    ctypes.CDLL(os.environ["LIBRDKAFKA"])
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka import libversion

PARTITIONS = 6
servers, members = [], []


def until(call, seconds=120):
    end = time.monotonic() + seconds
    while not (result := call()):
        assert time.monotonic() < end, "timeout"
        time.sleep(0.1)
    return result


def consume(brokers, group, name, settings):
    """Wait in a callback or before a commit while a file demands that."""
    def log(kind, value):
        print(json.dumps([kind, value]), flush=True)

    def wait_in(step):
        if os.path.exists(name + "." + step):
            log("waits", step)
            until(lambda: not os.path.exists(name + "." + step), 300)

    def report(kind):
        def callback(_, partitions):
            if kind == "revoked":
                wait_in("revoke")
            elif kind == "assigned" and partitions:
                wait_in("assign")
            log(kind, [p.partition for p in partitions])
        return callback

    def commit(offsets):
        if producer is None:
            return all(p.error is None for p in consumer.commit(
                offsets=offsets, asynchronous=False))
        producer.begin_transaction()
        producer.send_offsets_to_transaction(
            offsets, consumer.consumer_group_metadata(), 60)
        producer.commit_transaction(60)
        return True

    settings, producer, ends = json.loads(settings), None, threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: ends.set())
    if settings.pop("transactions", False):
        producer = Producer({"bootstrap.servers": brokers,
                             "transactional.id": name})
        producer.init_transactions(60)
    topic = settings.pop("topic", "events")
    if os.environ["LIBRDKAFKA"]:
        settings.setdefault("group.protocol", "consumer")
    consumer = Consumer({
        "bootstrap.servers": brokers, "group.id": group,
        "enable.auto.commit": False,
        "auto.offset.reset": "earliest", "fetch.wait.max.ms": 200, **settings})
    consumer.subscribe([topic], on_assign=report("assigned"),
                       on_revoke=report("revoked"), on_lost=report("lost"))
    while not ends.wait(0.2):
        ranges = {}
        for r in consumer.consume(1000, 0):
            if r.error() is None:
                ranges.setdefault(r.partition(), []).append(r.offset())
            else:
                print(name, r.error(), file=sys.stderr, flush=True)
        if not ranges:
            continue
        log("read", list(ranges.items()))
        wait_in("commit")
        try:
            is_done = commit([TopicPartition("events", p, offsets[-1] + 1)
                              for p, offsets in ranges.items()])
        except KafkaException:
            if producer is not None:
                raise
            is_done = False
        log("committed" if is_done else "refused", list(ranges.items()))
    consumer.close()


class Member:
    def __init__(self, group, name, debian=False, holds=None, **settings):
        self.group, self.name = group, group + "-" + name
        if holds:
            self.hold(holds)
        with open(self.name, "w") as out, open(self.name + ".err", "w") as err:
            self.process = subprocess.Popen(
                [sys.executable, "-B", __file__, ",".join(servers), group,
                 self.name, json.dumps(settings)], stdout=out, stderr=err,
                env={**os.environ, **({"LIBRDKAFKA": ""} if debian else {})})
        members.append(self)

    def events(self, *kinds):
        with open(self.name) as f:
            return [e for e in (json.loads(line) for line in f
                                if line.endswith("\n")) if e[0] in kinds]

    def owned(self):
        has = set()
        for kind, numbers in self.events("assigned", "revoked", "lost"):
            has = has | set(numbers) if kind == "assigned" else \
                has - set(numbers)
        return has

    def records(self, kind):
        return [(p, offset) for _, ranges in self.events(kind)
                for p, offsets in ranges for offset in offsets]

    def hold(self, step):
        open(self.name + "." + step, "w").close()

    def release(self, step):
        os.remove(self.name + "." + step)

    def commits_again(self):
        count = len(self.events("committed"))
        until(lambda: len(self.events("committed")) > count + 1)

    def leave(self):
        self.process.terminate()
        assert self.process.wait(120) == 0, self.name


def share(*group):
    """Wait until the members have equal numbers of all partitions."""
    until(lambda: all(len(m.owned()) == PARTITIONS // len(group) for m in group)
          and len(set().union(*(m.owned() for m in group))) == PARTITIONS)


def produce(ends):
    producer = Producer({"bootstrap.servers": ",".join(servers),
                         "enable.idempotence": True})
    count = 0
    while not ends.wait(0.2):
        for p in range(PARTITIONS):
            producer.produce("events", b"x", partition=p)
        producer.poll(0)
        count += 1
    assert producer.flush(120) == 0
    return {(p, offset) for p in range(PARTITIONS) for offset in range(count)}


def run(main):
    """Read the brokers from the command line, and call main()."""
    assert libversion()[1] >= 0x020c0000, libversion()
    servers.extend(sys.argv[1:])
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        main()
    except BaseException:
        for member in members:
            print(member.name, "owns", sorted(member.owned()), file=sys.stderr)
        raise
    finally:
        for member in members:
            member.process.kill()


if __name__ == "__main__":
    consume(*sys.argv[1:])

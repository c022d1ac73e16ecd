#!/usr/bin/python3
"""kafka_flow.py: run a librdkafka producer and consumers while the cluster
changes.

usage: kafka_flow.py BROKERS TOPIC PARTITIONS RATE STOP

An idempotent producer writes the numbers 0, 1, 2, ... to each partition, RATE
per second, until the file STOP exists.  Two consumers of one group read them
meanwhile.  Finally all partitions are read again from the start.  The last line
is a JSON object:

acked      number of acknowledged records
failed     number of records that the producer gave up on
lost       acknowledged records that are missing in the final read
repeated   duplicate records in the final read
disordered partitions that are out of order in the final read
grouped    acknowledged records that the group has read
pause_ms   longest time between two acknowledgements for one partition
read_ms    longest time in which the group read nothing from one partition
late_ms    longest time from sending a record to its acknowledgement
pauses     per partition: the longest pause in ms, and its end in seconds since
           the start"""
import json
import os
import sys
import threading
import time

from confluent_kafka import Consumer, Producer, TopicPartition

brokers, topic = sys.argv[1:3]
partitions, rate = int(sys.argv[3]), int(sys.argv[4])
stop = sys.argv[5]
start = time.monotonic()

CONNECTION = {"bootstrap.servers": brokers}
# With TLS, the lab has written its settings to the file of kcat.
if "KCAT_CONFIG" in os.environ:
    with open(os.environ["KCAT_CONFIG"], encoding="utf-8") as lines:
        CONNECTION.update(line.rstrip("\n").split("=", 1) for line in lines)


class Gaps:
    """The longest time between two events of each partition."""

    def __init__(self):
        self.last = {}
        self.longest = {p: (0, 0) for p in range(partitions)}

    def note(self, partition):
        now = time.monotonic()
        gap = now - self.last.get(partition, now)
        self.last[partition] = now
        if gap > self.longest[partition][0]:
            self.longest[partition] = (gap, now - start)

    def worst_ms(self):
        return round(1000 * max(gap for gap, _ in self.longest.values()))


class Writer:
    def __init__(self):
        self.acked = {p: set() for p in range(partitions)}
        self.gaps = Gaps()
        self.failed = self.late = 0
        self.producer = Producer({
            **CONNECTION, "enable.idempotence": True,
            "linger.ms": 0, "message.timeout.ms": 120000})

    def told(self, partition, number, sent):
        def callback(error, _):
            if error is not None:
                print(error, file=sys.stderr)
                self.failed += 1
                return
            self.acked[partition].add(number)
            self.gaps.note(partition)
            self.late = max(self.late, time.monotonic() - sent)
        return callback

    def run(self):
        number, begun = 0, time.monotonic()
        while not os.path.exists(stop):
            for p in range(partitions):
                self.producer.produce(
                    topic, str(number).encode(), partition=p,
                    on_delivery=self.told(p, number, time.monotonic()))
            number += 1
            due = begun + number / rate
            while True:
                left = due - time.monotonic()
                self.producer.poll(max(left, 0))
                if left <= 0:
                    break
        self.producer.flush(120)


class Reader(threading.Thread):
    """A consumer of the group.  All consumers share seen and gaps."""

    seen = {p: set() for p in range(partitions)}
    gaps = Gaps()
    ends = threading.Event()

    def run(self):
        consumer = Consumer({
            **CONNECTION, "group.id": topic,
            "auto.offset.reset": "earliest", "session.timeout.ms": 10000})
        consumer.subscribe([topic])
        while not self.ends.is_set():
            record = consumer.poll(0.1)
            if record is None:
                continue
            if record.error():
                print(record.error(), file=sys.stderr)
                continue
            self.seen[record.partition()].add(int(record.value()))
            self.gaps.note(record.partition())
        consumer.close()


def read_again(partition):
    """Return the numbers in a partition in their stored order."""
    consumer = Consumer({
        **CONNECTION, "group.id": "again",
        "enable.auto.commit": False, "enable.partition.eof": True})
    consumer.assign([TopicPartition(topic, partition, 0)])
    numbers, end = [], time.monotonic() + 60
    while time.monotonic() < end:
        record = consumer.poll(1)
        if record is None:
            continue
        if record.error():
            if record.error().name() == "_PARTITION_EOF":
                break
            continue
        numbers.append(int(record.value()))
    consumer.close()
    return numbers


writer, readers = Writer(), [Reader(daemon=True) for _ in range(2)]
for r in readers:
    r.start()
writer.run()
total = sum(len(a) for a in writer.acked.values())
end = time.monotonic() + 60
while time.monotonic() < end and any(
        writer.acked[p] - Reader.seen[p] for p in range(partitions)):
    time.sleep(0.1)
Reader.ends.set()
for r in readers:
    r.join(30)

lost = repeated = disordered = 0
for p in range(partitions):
    there = read_again(p)
    lost += len(writer.acked[p] - set(there))
    repeated += len(there) - len(set(there))
    disordered += there != sorted(there)
print(json.dumps({
    "acked": total, "failed": writer.failed, "lost": lost,
    "repeated": repeated, "disordered": disordered,
    "grouped": sum(len(writer.acked[p] & Reader.seen[p])
                   for p in range(partitions)),
    "pause_ms": writer.gaps.worst_ms(), "read_ms": Reader.gaps.worst_ms(),
    "late_ms": round(1000 * writer.late),
    "pauses": {p: [round(1000 * gap), round(at, 1)]
               for p, (gap, at) in writer.gaps.longest.items()}}))

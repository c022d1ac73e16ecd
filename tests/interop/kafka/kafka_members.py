#!/usr/bin/python3
"""kafka_members.py: test cooperative rebalancing, static group members and
offset lookup by time with librdkafka.

usage: kafka_members.py BROKERS TOPIC

TOPIC has six partitions.  The last line is a JSON object:

shared     number of partitions of each consumer after a third one has joined
revoked    number of partitions that the first two gave up for the third
same       true if the third gets the same partitions after a restart
noticed    rebalance callbacks of the first two during that restart
times      offsets for a time before, in the middle of, and after all records
seen       number of records that the group has read"""
import json
import os
import sys
import threading
import time

from confluent_kafka import Consumer, Producer, TopicPartition

brokers, topic = sys.argv[1:3]
COUNT = 600
FIRST_MS = 1600000000000


class Member(threading.Thread):
    seen = set()

    def __init__(self, name):
        super().__init__(daemon=True)
        self.consumer = Consumer({
            "bootstrap.servers": brokers, "group.id": topic,
            "group.instance.id": name, "auto.offset.reset": "earliest",
            "partition.assignment.strategy": "cooperative-sticky",
            "session.timeout.ms": 30000, "heartbeat.interval.ms": 500})
        self.has, self.events, self.revoked = set(), 0, 0
        self.ends = threading.Event()
        self.start()

    def given(self, _, partitions):
        self.events += 1
        self.has |= {p.partition for p in partitions}

    def taken(self, _, partitions):
        self.events += 1
        if not self.ends.is_set():
            self.revoked += len(partitions)
            self.has -= {p.partition for p in partitions}

    def run(self):
        self.consumer.subscribe(
            [topic], on_assign=self.given, on_revoke=self.taken)
        while not self.ends.is_set():
            record = self.consumer.poll(0.1)
            if record is not None and record.error() is None:
                self.seen.add((record.partition(), record.offset()))
        self.consumer.close()

    def stop(self):
        self.ends.set()
        self.join(30)


def wait(condition):
    end = time.monotonic() + 60
    while not condition():
        if time.monotonic() > end:
            print("timeout: the members have", [m.has for m in members],
                  "and saw", len(Member.seen), file=sys.stderr, flush=True)
            os._exit(1)  # the threads of the members would keep running
        time.sleep(0.05)


def share(*counts):
    """Wait until each member has the given number of partitions."""
    wait(lambda: [len(m.has) for m in members] == list(counts))


def by_time(partition):
    """Look up offsets by time.  Each partition has one record per second."""
    consumer = Consumer({"bootstrap.servers": brokers, "group.id": "times"})
    found = [consumer.offsets_for_times(
        [TopicPartition(topic, partition, FIRST_MS + 1000 * s)], 30)[0].offset
        for s in (-5, 50, 5000)]
    consumer.close()
    return found


producer = Producer({"bootstrap.servers": brokers})
for i in range(COUNT):
    producer.produce(topic, str(i), partition=i % 6,
                     timestamp=FIRST_MS + 1000 * (i // 6))
    if i % 6 == 5:
        producer.flush(60)  # one record per batch: lookup by time uses batches

members = [Member("one")]
share(6)
members.append(Member("two"))
share(3, 3)
members.append(Member("three"))
share(2, 2, 2)
result = {"shared": [len(m.has) for m in members],
          "revoked": sum(m.revoked for m in members) - 3}
# The first two members may get the last callback of this rebalance later than
# the third.  That callback assigns nothing, so share() cannot wait for it.
time.sleep(1.5)
last = members.pop()
before = sum(m.events for m in members)
last.stop()
members.append(Member("three"))
share(2, 2, 2)
result["same"] = members[-1].has == last.has
time.sleep(2)  # long enough for a rebalance to reach the others
result["noticed"] = sum(m.events for m in members[:2]) - before
result["times"] = by_time(3)
wait(lambda: len(Member.seen) == COUNT)
result["seen"] = len(Member.seen)
print(json.dumps(result))
for m in members:
    m.stop()

#!/usr/bin/python3
"""kafka_group.py: python3-kafka consumers that join and leave a group.

usage: kafka_group.py BROKERS TOPIC COUNT SECONDS

A producer writes COUNT numbers in half of SECONDS.  Five consumers of one group
read them.  Every second, one consumer may leave; a new one then replaces it.
The last line is a JSON object: how many numbers were acknowledged, how many of
these were read, and how many consumers joined."""
import json
import random
import sys
import threading
import time

from kafka import KafkaConsumer, KafkaProducer

brokers, topic = sys.argv[1].split(","), sys.argv[2]
count, seconds = int(sys.argv[3]), int(sys.argv[4])
acked, seen = set(), set()


class Producer(threading.Thread):
    def run(self):
        producer = KafkaProducer(bootstrap_servers=brokers, acks="all",
                                 retries=1000, compression_type="gzip")
        pause = seconds / 2 / (count / 100)
        for i in range(count):
            producer.send(topic, str(i).encode(), str(i).encode()).add_callback(
                lambda _, i=i: acked.add(i))
            if i % 100 == 99:
                time.sleep(pause)
        producer.flush(120)
        producer.close()


class Member(threading.Thread):
    def __init__(self):
        super().__init__(daemon=True)
        self.leaves = threading.Event()

    def run(self):
        consumer = KafkaConsumer(
            topic, bootstrap_servers=brokers, group_id="five",
            auto_offset_reset="earliest", enable_auto_commit=False,
            session_timeout_ms=10000, heartbeat_interval_ms=500)
        while not self.leaves.is_set():
            got = consumer.poll(timeout_ms=200)
            for records in got.values():
                seen.update(int(r.value) for r in records)
            if got:
                try:
                    consumer.commit()
                except Exception as e:  # the partition was reassigned
                    print(type(e).__name__, file=sys.stderr)
        consumer.close(autocommit=False)


writer = Producer(daemon=True)
writer.start()
members, came = [], 0
end = time.monotonic() + 10 * seconds
while time.monotonic() < end and (writer.is_alive() or acked - seen):
    if len(members) < 5:
        members.append(Member())
        members[-1].start()
        came += 1
    elif writer.is_alive() and random.random() < 0.5:
        members.pop(random.randrange(5)).leaves.set()
    time.sleep(1)
print(json.dumps({"acked": len(acked), "seen": len(acked & seen),
                  "came": came}), flush=True)
for m in members:
    m.leaves.set()

#!/usr/bin/python3
"""kafka_slow_group.py: run five consumers that need 8 s for each record.

usage: kafka_slow_group.py BROKERS STOP_FILE

The program prints a line for each handled record.  When STOP_FILE exists, each
consumer starts one last record.  The last line is a JSON object:

owners      partitions of each consumer at the start, sorted
changes     rebalance callbacks since then
refused     errors of commits that a retry cannot repair
once        true if each partition's records were handled once and in order
committed   true if the committed offsets match the handled records"""
import json
import os
import sys
import threading
import time

from confluent_kafka import (Consumer, KafkaError, KafkaException, Producer,
                             TopicPartition)
from confluent_kafka.admin import AdminClient, NewTopic

brokers, stop_file = sys.argv[1:3]
COUNT = 5
RECORD_SECONDS = 8
END = time.monotonic() + 240
TEMPORARY = {KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_NOT_AVAILABLE,
             KafkaError.REQUEST_TIMED_OUT, KafkaError._TRANSPORT,
             KafkaError._WAIT_COORD, KafkaError._TIMED_OUT}
handled = [[] for _ in range(COUNT)]
refused = []


class Worker(threading.Thread):
    def __init__(self):
        super().__init__(daemon=True)
        self.consumer = Consumer({
            "bootstrap.servers": brokers, "group.id": "slow",
            "auto.offset.reset": "earliest", "enable.auto.commit": False,
            "heartbeat.interval.ms": 500, "reconnect.backoff.max.ms": 500})
        self.partitions, self.changes = [], 0
        self.start()

    def on_assign(self, _, partitions):
        self.changes += 1
        self.partitions = [p.partition for p in partitions]

    def on_revoke(self, *_):
        self.changes += 1
        self.partitions = []

    def commit(self, record):
        while time.monotonic() < END:
            try:
                self.consumer.commit(record, asynchronous=False)
                return
            except KafkaException as e:
                if e.args[0].code() not in TEMPORARY:
                    refused.append(e.args[0].name())
                    return
                time.sleep(0.1)

    def run(self):
        self.consumer.subscribe(
            ["jobs"], on_assign=self.on_assign, on_revoke=self.on_revoke)
        is_last = False
        while not is_last and time.monotonic() < END:
            record = self.consumer.poll(0.1)
            if record is None or record.error() is not None:
                continue
            is_last = os.path.exists(stop_file)
            handled[record.partition()].append(int(record.value()))
            time.sleep(RECORD_SECONDS)
            self.commit(record)
            os.write(1, b"handled\n")


admin = AdminClient({"bootstrap.servers": brokers})
admin.create_topics([NewTopic("jobs", COUNT, 3)])["jobs"].result(60)
workers = [Worker() for _ in range(COUNT)]
while any(len(w.partitions) != 1 for w in workers) and time.monotonic() < END:
    time.sleep(0.05)
owners = sorted(w.partitions for w in workers)
changes = sum(w.changes for w in workers)

# Start the consumers one after the other, so that commits are spread over time.
producer = Producer({"bootstrap.servers": brokers, "enable.idempotence": True})
for partition in range(COUNT):
    for number in range(40):
        producer.produce("jobs", str(number), partition=partition)
    producer.flush(60)
    time.sleep(1)
for worker in workers:
    worker.join()

offsets = workers[0].consumer.committed(
    [TopicPartition("jobs", p) for p in range(COUNT)], 60)
print(json.dumps({
    "owners": owners,
    "changes": sum(w.changes for w in workers) - changes,
    "refused": refused,
    "once": all(len(h) > 1 and h == list(range(len(h))) for h in handled),
    "committed": [o.offset for o in offsets] == [len(h) for h in handled]}))
# Each close would start a rebalance of the others.  If an assignment is then
# queued, close() of librdkafka 2.0.2 can wait forever in rd_kafka_assign().
sys.stdout.flush()
os._exit(0)

"""upgrade_kafka.py BROKERS FILE: produce and consume with librdkafka until FILE
exists.  Print "running" after the first record.

Fail unless each partition has exactly the acknowledged records, in their order
and at their offsets, and a consumer group has received the same.
"""
import collections
import os
import sys
import time

import confluent_kafka as ck
from confluent_kafka.admin import AdminClient, NewTopic

TOPIC, PARTITIONS = "load", 6
SECONDS_MAX = 900
brokers, stop_file = sys.argv[1:]
COMMON = {"bootstrap.servers": brokers, "log_level": 0,
          "reconnect.backoff.max.ms": 500}
errors = []
# For each partition, a map from the offsets to the values.
acknowledged = collections.defaultdict(dict)


class Reader:
    def __init__(self, group):
        self.records = collections.defaultdict(dict)
        self.consumer = ck.Consumer({
            **COMMON, "group.id": group, "auto.offset.reset": "earliest",
            "check.crcs": True, "fetch.wait.max.ms": 100})

    def poll(self):
        """After a rebalance, a record may come again, but not another one."""
        for m in self.consumer.consume(1000, 0.05):
            if not m.error():
                known = self.records[m.partition()].setdefault(
                    m.offset(), m.value())
                assert known == m.value(), "offset %d changed" % m.offset()

    def finish(self):
        deadline = time.monotonic() + 120
        while count(self.records) < sent and time.monotonic() < deadline:
            self.poll()
        self.consumer.close()
        assert self.records == acknowledged, "got %d records, want %d" % (
            count(self.records), sent)


def count(records):
    return sum(map(len, records.values()))


def on_delivery(error, m):
    if error:
        errors.append(str(error))
    else:
        acknowledged[m.partition()][m.offset()] = m.value()


admin = AdminClient(COMMON)
admin.create_topics([NewTopic(TOPIC, PARTITIONS)])[TOPIC].result()
# Before version 2.3, librdkafka can end with a fatal error if several requests
# fail with an unknown outcome (its pull request 4438).
in_flight = 5 if ck.libversion()[1] >= 0x02030000 else 1
producer = ck.Producer({**COMMON, "enable.idempotence": True,
                        "max.in.flight": in_flight})
member = Reader("load")
member.consumer.subscribe([TOPIC])
sent, is_running = 0, False
deadline = time.monotonic() + SECONDS_MAX
while not os.path.exists(stop_file) and time.monotonic() < deadline:
    for partition in range(PARTITIONS):
        producer.produce(TOPIC, "%09d" % sent, partition=partition,
                         on_delivery=on_delivery)
        sent += 1
    producer.poll(0)
    member.poll()
    if member.records and not is_running:
        is_running = True
        print("running", flush=True)

assert producer.flush(120) == 0 and not errors, errors[:5]
assert count(acknowledged) == sent, "two records have the same offset"
for partition, records in acknowledged.items():
    assert [records.get(offset) for offset in range(len(records))] == sorted(
        records.values()), "partition %d has a gap or another order" % partition
member.finish()
late = Reader("late")
late.consumer.assign([ck.TopicPartition(TOPIC, partition, ck.OFFSET_BEGINNING)
                      for partition in range(PARTITIONS)])
late.finish()
print(sent, "records")

"""kafka_upgrade.py BROKERS VALUE: write a record, and check that it is the only
new one for a consumer group.

Write in a transaction, after an aborted one.
"""
import sys

import confluent_kafka as ck

from kafka_compact import check, wait_until
from kafka_transactions import consumer, producer, retry, write

TOPIC = "upgrade"
value = sys.argv[2]


def commit():
    """Commit the record.  This can fail while the coordinator moves."""
    try:
        return not c.commit(record, asynchronous=False)[0].error
    except ck.KafkaException as e:
        return e


p = producer(TOPIC)
write(p, TOPIC, "aborted")
retry(p.abort_transaction)
write(p, TOPIC, value)
retry(p.commit_transaction)

# A static member need not wait until its predecessor has left.
c = consumer(TOPIC, group_instance_id=TOPIC)
c.subscribe([TOPIC])
for _ in range(60):
    record = c.poll(1)
    if record is not None and not record.error():
        break
check(record.value().decode(), value)
wait_until(commit, True)
c.close()

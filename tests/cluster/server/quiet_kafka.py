# quiet_kafka.py: a producer and a consumer for test_quiet_years.sh.
#
#	quiet_kafka.py BROKERS CERTIFICATE
#
# Write each line of the input to a topic, and print the topic's records.  The
# program does not run on the moved clock, so it would refuse a renewed
# certificate of a server as not yet valid.
#
# The racing clocks expel the consumer.  As in Kafka, it then reads a record
# again if its commit was refused.  Only such a repetition is not printed.

import select
import sys

from confluent_kafka import Consumer, Producer

TOPIC = "events"
uncommitted = set()  # offsets of printed records


def note_commit(error, partitions):
    for p in partitions:
        if error is None and p.error is None:
            uncommitted.difference_update(range(p.offset))


settings = {"bootstrap.servers": sys.argv[1], "security.protocol": "ssl",
    "ssl.certificate.location": sys.argv[2], "ssl.key.location": sys.argv[2],
    "enable.ssl.certificate.verification": False, "log_level": 2,
    "reconnect.backoff.max.ms": 200, "allow.auto.create.topics": True}
producer = Producer({**settings, "enable.idempotence": True})
producer.list_topics(TOPIC, 60)
consumer = Consumer({**settings, "group.id": "audit", "on_commit": note_commit,
    "auto.offset.reset": "earliest", "auto.commit.interval.ms": 100,
    "heartbeat.interval.ms": 100, "session.timeout.ms": 1800000,
    "max.poll.interval.ms": 1800000, "topic.metadata.refresh.interval.ms": 1000})
consumer.subscribe([TOPIC])


def check_delivery(error, _):
    if error is not None:
        sys.exit("produce: %s" % error)


while True:
    if select.select([sys.stdin], [], [], 0)[0]:
        line = sys.stdin.readline()
        if line == "":
            break
        producer.produce(TOPIC, line.strip(), on_delivery=check_delivery)
    producer.poll(0)
    record = consumer.poll(0.05)
    if record is None:
        continue
    if record.error() is None:
        if record.offset() not in uncommitted:
            print(record.value().decode(), flush=True)
        uncommitted.add(record.offset())
    else:
        # librdkafka gives up on the offsets if their coordinator keeps moving.
        print(record.error(), file=sys.stderr, flush=True)
        consumer.unsubscribe()
        consumer.subscribe([TOPIC])

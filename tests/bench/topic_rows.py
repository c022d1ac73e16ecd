"""topic_rows.py: write and read topics with Kafka's clients, and count what
the servers of a kafka_lab read from their files and sockets."""
import subprocess

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

READ_SECONDS = 60


def create(lab, topic, partitions=1, config=None):
    admin = AdminClient({"bootstrap.servers": lab.broker})
    admin.list_topics(timeout=30)
    new = NewTopic(topic, partitions, config=config or {})
    admin.create_topics([new])[topic].result()


def write(lab, records):
    """Write each (topic, partition, value), and raise the first error."""
    errors = []
    producer = Producer({"bootstrap.servers": lab.broker,
                         "enable.idempotence": True})
    for i, (topic, partition, value) in enumerate(records):
        producer.produce(topic, value, partition=partition,
                         on_delivery=lambda e, _: e and errors.append(e))
        if i % 200 == 0:
            producer.flush(60)
    if producer.flush(60) or errors:
        raise RuntimeError("writes failed: %s" % errors[:1])


def bytes_read(lab):
    total = 0
    for pid in lab.processes():
        with open("/proc/%s/io" % pid) as f:
            total += int(f.readline().split()[1])
    return total


def replay(lab, topic):
    """Read a topic; return the records and the MB that the servers read."""
    before = bytes_read(lab)
    offsets = subprocess.run(
        ["timeout", str(READ_SECONDS), "kcat", "-b", lab.broker, "-C", "-t",
         topic, "-e", "-q", "-u", "-f", "%o\n"],
        check=False, stdout=subprocess.PIPE).stdout
    return offsets.count(b"\n"), (bytes_read(lab) - before) / 1e6

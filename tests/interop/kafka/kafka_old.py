#!/usr/bin/python3
"""kafka_old.py: test old versions of the Kafka protocol with python3-kafka.

usage: kafka_old.py BROKERS

For each version and compression, write keys and values and read them back.  Old
clients also read the records of a new client, including compressed ones.  Then
look up a record in the middle of a batch by its timestamp.  The last line is
the result."""
import sys
import time

from kafka import KafkaConsumer, KafkaProducer, TopicPartition

COUNT = 500
OLD = (0, 9), (0, 10)
NEW = 1, 0, 0


def write(brokers, topic, version, codec):
    producer = KafkaProducer(bootstrap_servers=brokers, api_version=version,
                             compression_type=codec)
    sent = [producer.send(topic, b"value %d" % i, b"%d" % i, partition=i % 2)
            for i in range(COUNT)]
    producer.flush(30)
    producer.close()
    return all(s.succeeded() for s in sent)


def read(brokers, topic, version):
    consumer = KafkaConsumer(topic, bootstrap_servers=brokers,
                             api_version=version, auto_offset_reset="earliest",
                             consumer_timeout_ms=30000)
    seen = {}
    for message in consumer:
        seen[message.key] = message.value
        if len(seen) == COUNT:
            break
    consumer.close()
    return seen == {b"%d" % i: b"value %d" % i for i in range(COUNT)}


def find(brokers):
    began = int(time.time() * 1000)
    producer = KafkaProducer(bootstrap_servers=brokers, linger_ms=1000,
                             compression_type="gzip")
    for i in range(5):
        producer.send("times", b"value", partition=0,
                      timestamp_ms=began + i * 10)
    producer.close()
    consumer = KafkaConsumer(bootstrap_servers=brokers)
    part = TopicPartition("times", 0)
    found = consumer.offsets_for_times({part: began + 15})[part]
    consumer.close()
    return (found.offset, found.timestamp) == (2, began + 20)


def main():
    brokers = sys.argv[1].split(",")
    bad = []
    for version in *OLD, NEW:
        for codec in None, "gzip":
            topic = "old-%s-%s" % ("-".join(map(str, version)), codec)
            if not write(brokers, topic, version, codec):
                bad.append("cannot write " + topic)
            readers = OLD if version == NEW else (version, NEW)
            for reader in readers:
                if not read(brokers, topic, reader):
                    bad.append("%s is not read by %s" % (topic, reader))
    if not find(brokers):
        bad.append("another record is found")
    print(bad or "all is read")


if __name__ == "__main__":
    main()

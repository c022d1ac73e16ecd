#!/usr/bin/python3
"""kafka_sasl.py: log in with kafka-python over TLS, and use three topics.

usage: kafka_sasl.py BROKERS CA MECHANISM USER PASSWORD VALUE

Print what the user can do, as test_kafka_sasl.sh expects it."""
import sys

from kafka import KafkaConsumer, KafkaProducer, errors

brokers, ca, mechanism, user, password, value = sys.argv[1:]
login = dict(bootstrap_servers=brokers.split(","), security_protocol="SASL_SSL",
             ssl_cafile=ca, sasl_mechanism=mechanism, sasl_plain_username=user,
             sasl_plain_password=password, api_version=(2, 5, 0))


def write(topic):
    try:
        producer.send(topic, value.encode()).get(60)
        return "written"
    except errors.TopicAuthorizationFailedError:
        return "denied"


def read(topic, wanted):
    consumer = KafkaConsumer(topic, auto_offset_reset="earliest",
                             group_id="own-" + value, consumer_timeout_ms=60000,
                             enable_auto_commit=False, **login)
    try:
        return "read" if any(r.value == wanted for r in consumer) else "missing"
    finally:
        consumer.close()


def find(topic):
    """A consumer would only log this error, and wait."""
    try:
        return producer.partitions_for(topic)
    except errors.TopicAuthorizationFailedError:
        return "denied"


producer = KafkaProducer(acks="all", retries=20, **login)
print(write("own"), write("news"), read("own", value.encode()),
      read("news", b"news"), find("hidden"))
producer.close()

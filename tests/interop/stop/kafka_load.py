"""kafka_load.py BROKERS FILE: produce and consume with librdkafka until FILE
exists.  Print "running" after the first record, and the result as JSON.

The producer is not idempotent, so a lost response causes a duplicate."""
import json
import os
import sys
import time

from confluent_kafka import Consumer, Producer

brokers, stop_file = sys.argv[1:]
common = {"bootstrap.servers": brokers, "log_level": 0,
          "reconnect.backoff.max.ms": 200}
producer = Producer({**common, "linger.ms": 0})
consumer = Consumer({**common, "group.id": "load",
                     "auto.offset.reset": "earliest"})
errors, received, sent = [], [], 0


def on_delivery(error, _):
    if error:
        errors.append(str(error))


def produce():
    global sent
    producer.produce("load", str(sent), on_delivery=on_delivery)
    producer.poll(0)
    sent += 1


def consume():
    for message in consumer.consume(1000, 0.002):
        if message.error():
            errors.append(str(message.error()))
            continue
        if not received:
            print("running", flush=True)
        received.append(message.value())


produce()
producer.flush(60)
consumer.subscribe(["load"])
deadline = time.monotonic() + 200
while not os.path.exists(stop_file) and time.monotonic() < deadline:
    produce()
    consume()
producer.flush(60)
deadline = time.monotonic() + 60
while len(set(received)) < sent and time.monotonic() < deadline:
    consume()
consumer.close()
print(json.dumps({"sent": sent, "errors": errors[:5],
                  "missing": sent - len(set(received)),
                  "duplicates": len(received) - len(set(received))}))

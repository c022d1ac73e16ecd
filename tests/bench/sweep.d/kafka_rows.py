"""kafka_rows.py: Kafka's requests, from librdkafka and kafka-python."""
import sys

import confluent_kafka as rd
import kafka
from confluent_kafka import admin


def wait_all(futures):
    for future in futures.values():
        future.result(120)


def send_all(producer, topic, records):
    def check(error, _):
        if error is not None:
            sys.exit("sweep: produce: %s" % error)

    for key, value in records:
        producer.produce(topic, value, key, on_delivery=check)
    producer.flush(120)


def read_all(consumer, count):
    while count > 0:
        records = consumer.consume(min(count, 10000), 60)
        if not records or records[0].error():
            sys.exit("sweep: the consumer lacks %d records" % count)
        count -= len(records)


def run_topics(b, manager, partitions):
    names = ["topic%d" % i for i in range(b.keys // 100)]
    setting = admin.ConfigResource("topic", "wide", {"retention.ms": "9000000"})
    b.all("CreateTopics, many", lambda: wait_all(manager.create_topics(
        [admin.NewTopic(name, 1, 1) for name in names])))
    b.all("CreateTopics, wide", lambda: wait_all(manager.create_topics(
        [admin.NewTopic("wide", partitions - 1, 1)])))
    b.all("CreatePartitions", lambda: wait_all(manager.create_partitions(
        [admin.NewPartitions("wide", partitions)])))
    b.one("Metadata, one topic", lambda: manager.list_topics("topic1", 60), 3)
    b.all("Metadata", lambda: manager.list_topics(timeout=60), 3)
    b.all("AlterConfigs", lambda: wait_all(manager.alter_configs([setting])))
    b.all("DescribeConfigs", lambda: wait_all(manager.describe_configs(
        [admin.ConfigResource("topic", name) for name in names])), 2)
    b.all("DeleteTopics", lambda: wait_all(manager.delete_topics(names)))


def run_records(b, settings, partitions):
    producer = rd.Producer({**settings, "enable.idempotence": True})
    send_all(producer, "wide", b.records[:1])
    b.all("Produce", lambda: send_all(producer, "wide", b.records))
    b.one("Produce, one", lambda: send_all(producer, "wide", b.records[:1]), 5)
    writer = rd.Producer({**settings, "transactional.id": "t",
                          "compression.type": "zstd"})

    def transact():
        writer.begin_transaction()
        send_all(writer, "wide", b.records[:partitions])
        writer.commit_transaction(60)

    b.one("InitProducerId", lambda: writer.init_transactions(60))
    b.all("transaction", transact, 2)
    consumer = rd.Consumer({
        **settings, "group.id": "g", "auto.offset.reset": "earliest",
        "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    everywhere = [rd.TopicPartition("wide", p, 1) for p in range(partitions)]

    def consume():
        consumer.subscribe(["wide"])
        read_all(consumer, b.keys)

    b.all("JoinGroup, Fetch", consume)
    consumer.pause(consumer.assignment())
    b.all("OffsetCommit", lambda: consumer.commit(
        offsets=everywhere, asynchronous=False), 3)
    b.all("OffsetFetch", lambda: consumer.committed(everywhere, 60), 3)
    b.all("ListOffsets, by time",
          lambda: consumer.offsets_for_times(everywhere, 60), 3)
    b.one("LeaveGroup", consumer.close)


def run_groups(b, partitions):
    manager = kafka.KafkaAdminClient(bootstrap_servers=b.kafka)
    reader = kafka.KafkaConsumer(bootstrap_servers=b.kafka)
    everywhere = [kafka.TopicPartition("wide", p) for p in range(partitions)]
    reader.end_offsets(everywhere)
    b.all("ListOffsets, earliest",
          lambda: reader.beginning_offsets(everywhere), 3)
    b.all("ListOffsets, latest", lambda: reader.end_offsets(everywhere), 3)
    b.one("ListGroups", manager.list_consumer_groups, 3)
    b.one("DescribeGroups", lambda: manager.describe_consumer_groups(["g"]), 3)
    b.all("DeleteGroups", lambda: manager.delete_consumer_groups(["g"]))
    reader.close()
    manager.close()


def rows(b):
    settings, partitions = {"bootstrap.servers": b.kafka}, b.keys // 100
    manager = admin.AdminClient(settings)
    wait_all(manager.create_topics([admin.NewTopic("first", 1, 1)]))
    run_topics(b, manager, partitions)
    run_records(b, settings, partitions)
    run_groups(b, partitions)

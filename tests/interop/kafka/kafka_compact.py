"""kafka_compact.py BROKERS STEP [ARGUMENT...]: settings of topics, and
compaction, with confluent-kafka and kafka-python.

A step prints "ok", or fails with the reason.
"""
import gzip
import os
import random
import struct
import sys
import time

import confluent_kafka as ck
import kafka
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

import kafka_raw as raw

BROKERS = sys.argv[1]
EPOCH = 1700000000000
admin = AdminClient({"bootstrap.servers": BROKERS, "log_level": 0})


def check(got, want):
    assert got == want, "got %.900r, want %.900r" % (got, want)


def wait_until(get, want):
    deadline = time.monotonic() + 60
    while get() != want and time.monotonic() < deadline:
        time.sleep(0.1)
    check(get(), want)


def result(futures):
    try:
        return list(futures.values())[0].result()
    except ck.KafkaException as e:
        return e.args[0].name()


def dotted(settings):
    return {k.replace("_", "."): str(v) for k, v in settings.items()}


def create(topic, partitions=1, **settings):
    return result(admin.create_topics(
        [NewTopic(topic, partitions, config=dotted(settings),
                  replication_factor=1)]))


def alter(topic, **settings):
    return result(admin.alter_configs(
        [ConfigResource("topic", topic, set_config=dotted(settings))]))


def describe(topic, *names):
    found = result(admin.describe_configs([ConfigResource("topic", topic)]))
    return [found[name].value for name in names]


def write(topic, records, codec="none", partition=0):
    """Write (key, value) pairs.  Return the names of the errors."""
    errors = []
    producer = ck.Producer({
        "bootstrap.servers": BROKERS, "compression.codec": codec,
        "message.max.bytes": 9000000, "linger.ms": 50, "log_level": 0})
    for i, (key, value) in enumerate(records):
        producer.produce(
            topic, value, key, partition, timestamp=EPOCH + i,
            headers={"n": str(i)},
            on_delivery=lambda e, _: e and errors.append(e.name()))
    check(producer.flush(60), 0)
    return errors


def read(topic, offset=ck.OFFSET_BEGINNING, partition=0):
    consumer = ck.Consumer({
        "bootstrap.servers": BROKERS, "group.id": "none", "log_level": 0,
        "enable.partition.eof": True, "enable.auto.commit": False,
        "auto.offset.reset": "error", "check.crcs": True,
        "fetch.wait.max.ms": 10})
    consumer.assign([ck.TopicPartition(topic, partition, offset)])
    found = []
    while True:
        m = consumer.poll(60)
        assert m is not None, "the consumer does not reach the end"
        if m.error():
            check(m.error().name(), "_PARTITION_EOF")
            consumer.close()
            return found
        found.append(m)


def offsets(topic, offset=ck.OFFSET_BEGINNING, partition=0):
    return [m.offset() for m in read(topic, offset, partition)]


def filler(key=b"filler"):
    """Return a record that is large enough to start a run at once."""
    return key, os.urandom(20000).hex().encode()


def settings():
    check(create("usual", segment_bytes=52428800, max_message_bytes=1000012,
                 message_timestamp_type="CreateTime",
                 compression_type="lz4"), None)
    for wrong in ({"no_such": 1}, {"cleanup_policy": "tidy"},
                  {"cleanup_policy": ","}, {"delete_retention_ms": -1},
                  {"retention_ms": "9" * 20}, {"max_compaction_lag_ms": 0},
                  {"message_timestamp_type": "Never"}):
        check(create("wrong", **wrong), "INVALID_CONFIG")
    names = ("cleanup.policy", "retention.ms", "retention.bytes",
             "delete.retention.ms", "min.compaction.lag.ms")
    check(describe("usual", *names),
          ["delete", "604800000", "-1", "86400000", "0"])
    check(alter("usual", cleanup_policy="delete, compact", retention_ms=-1,
                retention_bytes=7, delete_retention_ms=8,
                min_compaction_lag_ms=9), None)
    check(describe("usual", *names), ["delete,compact", "-1", "7", "8", "9"])


def retention():
    create("aging", 2)
    for n in 0, 1:
        write("aging", [(None, b"old")], partition=n)
        check(offsets("aging", partition=n), [0])
    check(alter("aging", retention_ms=1), None)
    for n in 0, 1:
        wait_until(lambda: start_of("aging", n), 1)


def start_of(topic, partition=0):
    consumer = ck.Consumer({"bootstrap.servers": BROKERS, "group.id": "none"})
    start, _ = consumer.get_watermark_offsets(
        ck.TopicPartition(topic, partition), 30)
    consumer.close()
    return start


def codecs():
    """Compact after the writes, so that one run sees all records."""
    records = [(b"k%d" % (i % 7), b"%d" % i * 50) for i in range(100)]
    records[3] = b"once", b""
    records.append(filler())
    names = "none", "gzip", "snappy", "lz4", "zstd"
    for codec in names:
        create(codec)
        check(write(codec, records, codec), [])
        alter(codec, cleanup_policy="compact", retention_ms=1)
    kept = [3] + list(range(93, 101))
    for codec in names:
        wait_until(lambda: offsets(codec), kept)
        check([(m.key(), m.value(), m.timestamp()[1], m.headers())
               for m in read(codec)],
              [(*records[i], EPOCH + i, [("n", b"%d" % i)]) for i in kept])
    for offset in 0, 3, 4, 92, 95, 101:
        check(offsets("gzip", offset), [i for i in kept if i >= offset])
    part = kafka.TopicPartition("gzip", 0)
    for version in (0, 9), (0, 10, 1), (2, 0):
        consumer = kafka.KafkaConsumer(
            bootstrap_servers=BROKERS, api_version=version,
            fetch_max_wait_ms=10, consumer_timeout_ms=60000)
        consumer.assign([part])
        consumer.seek(part, 50)
        check([next(consumer).offset for _ in kept[1:]], kept[1:])
    check(consumer.beginning_offsets([part])[part], 0)
    check(consumer.end_offsets([part])[part], 101)
    check(tuple(consumer.offsets_for_times({part: EPOCH + 50})[part]),
          (93, EPOCH + 93))


def keyless():
    create("keyed", cleanup_policy="compact")
    for codec in "none", "gzip":
        check(write("keyed", [(None, b"x" * 500)], codec), ["INVALID_RECORD"])
    check(write("keyed", [(b"", b"an empty key is a key")]), [])
    alter("keyed", cleanup_policy="delete")
    wait_until(lambda: write("keyed", [(None, b"x")]), [])


def tombstones():
    records = [(b"a", b"1"), (b"a", None), filler(), (b"b", b"1"), (b"b", None)]
    for topic, ms in ("kept", 3600000), ("purged", 100):
        create(topic)
        write(topic, records)
        alter(topic, cleanup_policy="compact", delete_retention_ms=ms)
    create("young", cleanup_policy="compact", min_compaction_lag_ms=3600000)
    write("young", records)
    # The last record stays, even if it is a tombstone.
    wait_until(lambda: offsets("purged"), [2, 4])
    wait_until(lambda: offsets("kept"), [1, 2, 4])
    write("kept", [filler(), filler()])
    wait_until(lambda: offsets("kept")[:2], [1, 4])
    check(offsets("young"), [0, 1, 2, 3, 4])


def large():
    """A record exceeds --value-max once it is decompressed."""
    create("large")
    write("large", [(b"first", None)])
    # With these options, both records are in the same batch.
    producer = kafka.KafkaProducer(
        bootstrap_servers=BROKERS, compression_type="gzip", linger_ms=60000,
        batch_size=9000000, max_request_size=9000000, api_version=(2, 0))
    sent = [producer.send("large", key=key, value=value)
            for key, value in ((b"a", b"old"), (b"big", b"x" * 3000000))]
    producer.flush(60)
    check([s.get().offset for s in sent], [1, 2])
    write("large", [(b"b", b"1"), (b"b", b"2"), (b"a", None), filler()])
    alter("large", cleanup_policy="compact", delete_retention_ms=0)
    wait_until(lambda: offsets("large"), [2, 4, 6])
    newest = {m.key(): m.value() for m in read("large")}
    check((newest.get(b"a"), newest[b"b"], len(newest[b"big"])),
          (None, b"2", 3000000))
    write("large", [(b"big", b"small"), filler(b"x"), filler(b"y")])
    wait_until(lambda: offsets("large"), [4, 6, 7, 8, 9])


def both():
    create("both")
    write("both", [(b"a", b"1"), (b"a", b"2"), filler()])
    alter("both", cleanup_policy="compact,delete")
    wait_until(lambda: offsets("both"), [1, 2])
    alter("both", cleanup_policy="compact,delete", retention_ms=1)
    wait_until(lambda: start_of("both"), 3)


def packed():
    """Compressed records stay within a limit that only they fit into."""
    records = [(b"%d" % (i % 1900), b"the usual value" * 100)
               for i in range(2000)]
    names = ["packed-" + c for c in ("gzip", "snappy", "lz4", "zstd")]
    for topic in names:
        create(topic)
        check(write(topic, records + [filler()], topic[7:]), [])
        alter(topic, cleanup_policy="compact,delete", retention_bytes=1000000)
    for topic in names:
        wait_until(lambda: offsets(topic)[0] > 0, True)
        write(topic, [(b"last", b"an append applies the limit")])
        check(offsets(topic), list(range(100, 2002)))


def trim():
    client = raw.Client(BROKERS)
    create("trim")
    write("trim", [(b"%d" % i, b"v") for i in range(5)])
    for policy, offset, want in (("compact", -1, 44), ("delete", 1, 0),
                                 ("compact", 4, 44), ("compact,delete", 2, 0)):
        check(alter("trim", cleanup_policy=policy), None)
        wait_until(lambda: client.ask(21, 1, [[["trim", [[0, offset]]]], 10000])
                   [1][0][1][0][2], want)
    check(offsets("trim"), [2, 3, 4])


def malformed():
    """Send batches whose records contradict their header."""
    client = raw.Client(BROKERS)

    def record(place, rest=b"\1\1\0"):
        data = b"\0" + raw.zigzag(7) + raw.zigzag(place) + rest
        return raw.zigzag(len(data)) + data

    def batch(attributes, count, data, last_time=-1):
        body = struct.pack(">hiqqqhii", attributes, count - 1, EPOCH, last_time,
                           -1, -1, -1, count) + data
        return struct.pack(">qiibI", 0, len(body) + 9, -1, 2,
                           raw.crc32c(body)) + body

    def send(*batches):
        parts = [["malformed", [[0, b] for b in batches]]]
        answer = client.ask(0, 7, [None, -1, 30000, parts])
        return [p[1] for p in answer[0][0][1]]

    create("malformed")
    check(write("malformed", [(None, b"first")]), [])
    for count, data in (
            (1, record(1000)), (2, record(0) * 2), (2, record(0)),
            (1, record(0) + record(1)), (1, record(0)[:-1]),
            (1, record(0, b"\1\1")), (1, record(0, b"\1\1\0\0")),
            (1, record(0, b"\1\1\2\1\1"))):
        check((data, send(batch(0, count, data),
                          batch(1, count, gzip.compress(data)))),
              (data, [87, 87]))
    check(send(batch(1, 1, b"not gzip")), [2])
    # One request must not make the server decompress without limit.
    huge = gzip.compress(bytes(1 << 20)) * 101
    check(send(batch(1, 1, huge), batch(0, 1, record(0))), [10, 19])
    check(offsets("malformed"), [0])
    # The server corrects the largest time, which this header lacks.
    check(send(batch(1, 1, gzip.compress(record(0)))), [0])
    check(offsets("malformed"), [0, 1])
    check(client.ask(2, 7, [-1, 0, [["malformed", [[0, -3, 1]]]]])
          [1][0][1][0][2:4], [EPOCH + 7, 1])
    # It also corrects the timestamp type LogAppendTime.
    check(send(batch(8, 1, record(0), EPOCH + 7)), [0])
    check([m.timestamp() for m in read("malformed", 1)],
          [(ck.TIMESTAMP_CREATE_TIME, EPOCH + 7)] * 2)


def churn():
    """Random writes and deletions, with enough keys for several pieces."""
    create("churn", cleanup_policy="compact", delete_retention_ms=0)
    rng, want = random.Random(1), {}
    for codec in "none", "lz4", "none":
        records = [(b"%d" % rng.randrange(2000),
                    None if rng.random() < 0.2 else rng.randbytes(500))
                   for _ in range(6000)]
        check(write("churn", records, codec), [])
        want.update(records)
    wait_until(lambda: len(read("churn")) < 6000, True)
    # A reader that is slower than delete.retention.ms can miss tombstones.
    wait_until(lambda: live((m.key(), m.value()) for m in read("churn")),
               live(want))


def live(records):
    return {k: v for k, v in dict(records).items() if v is not None}


def value_of(n):
    return b"%0100d" % n


def flood(first, count):
    """Write record n with key n % 1000.  Record n must get offset n."""
    wrong = []
    producer = ck.Producer({
        "bootstrap.servers": BROKERS, "enable.idempotence": True,
        "delivery.report.only.error": True, "log_level": 0,
        "queue.buffering.max.messages": 1000000,
        "on_delivery": lambda e, _: wrong.append(e)})
    for n in range(int(first), int(first) + int(count)):
        producer.produce("table", value_of(n), b"%d" % (n % 1000), 0)
    check((producer.flush(300), wrong), (0, []))


def table():
    check(create("table", cleanup_policy="compact"), None)


def newest(end, *starts):
    """Readers from these offsets see the newest value of each key."""
    end = int(end)
    for start in map(int, starts):
        found = read("table", start)
        seen = [m.offset() for m in found]
        check(seen, sorted(set(seen)))
        check([m.offset() for m in found
               if m.value() != value_of(m.offset())], [])
        want = range(max(start, end - 1000), end)
        check(seen[-len(want):], list(want))


def follow(stop):
    """Read from the beginning again and again until a file exists."""
    while not os.path.exists(stop):
        found = read("table")
        check(len({m.key() for m in found}), 1000)
        check([m.offset() for m in found
               if m.value() != value_of(m.offset())], [])


if __name__ == "__main__":
    globals()[sys.argv[2]](*sys.argv[3:])
    print("ok")

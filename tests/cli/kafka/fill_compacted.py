"""fill_compacted.py BROKER TOPIC TIME KEYS...: fill a new compacted topic.

Each KEYS is a batch, with a record for each letter.  The letter is the record's
key, and its offset is the value.  The times rise from TIME on.  The topic is
not compacted until its min.compaction.lag.ms is lowered.  For "-", a
transaction writes a record, and is aborted.
"""
import struct
import sys

import kafka_raw as raw
from kafka_settings import check, client, create, produce


def batch(keys, offset, time, producer=(-1, -1, -1)):
    data = b""
    for n, key in enumerate(keys):
        value = b"%d" % (offset + n)
        record = (b"\0" + raw.zigzag(n) * 2 + raw.zigzag(1) + key.encode() +
                  raw.zigzag(len(value)) + value + b"\0")
        data += raw.zigzag(len(record)) + record
    last = len(keys) - 1
    body = struct.pack(">hiqqqhii", 16 * (keys == "-"), last, time,
                       time + last, *producer, len(keys)) + data
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2,
                       raw.crc32c(body)) + body


def abort_record(topic, time):
    _, error, producer, epoch = client.ask(22, 0, ["id", 60000, -1, -1])
    check(error, 0)
    ids = ["id", producer, epoch]
    check(client.ask(24, 0, ids + [[[topic, [[0]]]]])[1][0][1][0][1], 0)
    body = batch("-", 0, time, (producer, epoch, 0))
    sent = client.ask(0, 8, ["id", -1, 30000, [[topic, [[0, body]]]]])
    check(sent[0][0][1][0][1], 0)
    check(client.ask(26, 0, ids + [0])[1], 0)


def main(topic, time, *batches):
    check(create(topic, {"cleanup.policy": "compact",
                         "min.compaction.lag.ms": "86400000"}), 0)
    offset = 0
    for keys in batches:
        at = int(time) + offset
        if keys == "-":
            abort_record(topic, at)
        else:
            check(produce(topic, batch(keys, offset, at))[:2], (0, offset))
        offset += len(keys)


main(*sys.argv[2:])

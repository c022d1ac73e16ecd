#!/usr/bin/python3
"""kafka_read_ahead.py: read a backlog in order while its records go away.

usage: kafka_read_ahead.py CASE BROKER [ARGUMENT ...]

Each case checks all records that it gets.  The last line is the result."""
import functools
import random
import socket
import struct
import subprocess
import sys
import time

import msgpack
from kafka_fetch import fetch_request
from kafka_raw import Client, crc32c, create, zigzag

TOPIC = "ahead"
RECORDS = 200
VALUE_LEN = 20000
FETCH_LEN = 200000
# A read ahead ends with its segment, and the first one ends near offset 38.
# With this length, the third response lies well within the second segment.
COUNTED_LEN = 460000
PADDED = 1.35  # bytes that the server reads per byte of these records
KEPT_FROM = 40  # above the records that trim() deletes
OUT_OF_RANGE = 1
SECONDS_MAX = 60


@functools.cache
def make_fields(offset):
    """Return a record from its key on.  The odd records share their key."""
    key = b"odd" if offset % 2 else b"%d" % offset
    value = random.Random(offset).randbytes(VALUE_LEN)
    return zigzag(len(key)) + key + zigzag(len(value)) + value + b"\0"


def write(broker):
    client = Client(broker)
    create(client, TOPIC)
    now = int(time.time() * 1000)
    for offset in range(RECORDS):
        record = b"\0\0\0" + make_fields(offset)
        body = struct.pack(">hiqqqhii", 0, 0, now, now, -1, -1, -1, 1)
        body += zigzag(len(record)) + record
        batch = struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body))
        error = client.ask(0, 7, [None, -1, 30000, [
            [TOPIC, [[0, batch + body]]]]])[0][0][1][0][1]
        if error != 0:
            return "error %d" % error
    return RECORDS


def read_number(data, at):
    number = shift = 0
    while shift == 0 or data[at - 1] & 128:
        number |= (data[at] & 127) << shift
        shift, at = shift + 7, at + 1
    return number >> 1 ^ -(number & 1), at


def fetch(client, offset, limit=FETCH_LEN):
    """Return the offsets in a response, or None if `offset` was deleted."""
    request = fetch_request(TOPIC, {0: offset}, 0, limit)
    part = client.ask(1, 11, request)[3][0][1][0]
    if part[1] == OUT_OF_RANGE:
        return None
    if part[1] != 0:
        raise ValueError("error %d at offset %d" % (part[1], offset))
    data, at, found = part[-1], 0, []
    while at < len(data):
        base, count = struct.unpack_from(">q49xi", data, at)
        at += 61
        for _ in range(count):
            length, at = read_number(data, at)
            delta, fields = read_number(data, read_number(data, at + 1)[1])
            at += length
            if data[fields:at] != make_fields(base + delta):
                raise ValueError("wrong record at offset %d" % (base + delta))
            found.append(base + delta)
    return [n for n in found if n >= offset]


def read_rest(client, offset):
    """Return the offsets from `offset` on, or None like fetch()."""
    found = []
    while offset < RECORDS:
        more = fetch(client, offset)
        if more is None:
            return None
        found += more
        offset = more[-1] + 1
    if not set(range(KEPT_FROM, RECORDS, 2)) <= set(found):
        raise ValueError("records are missing in %r" % found)
    return found


def count_reads(broker, pid, fetches):
    """Return how many responses the group reads for some requests in order."""
    def count_bytes():
        fetch(client, 0, 1)  # waits for the earlier reads
        with open("/proc/%s/io" % pid) as f:
            return int(dict(line.split(":") for line in f)["rchar"])

    client, offset = Client(broker), 0
    before = count_bytes()
    for _ in range(int(fetches)):
        offset = fetch(client, offset, COUNTED_LEN)[-1] + 1
    return round((count_bytes() - before) / (COUNTED_LEN * PADDED))


def begin_reading(client):
    """Return an offset whose records the server reads ahead."""
    return fetch(client, fetch(client, 0)[-1] + 1)[-1] + 1


def ask_group(path, method, params):
    with socket.socket(socket.AF_UNIX) as s:
        s.connect(path)
        replies = msgpack.Unpacker(s.makefile("rb", buffering=0))
        s.sendall(msgpack.packb([0, 0, "hello", [{"group": "2"}]]))
        next(replies)
        s.sendall(msgpack.packb([0, 1, method, params]))
        return next(replies)[3]


def other_client(broker, path):
    offset = begin_reading(Client(broker))
    return "data" in ask_group(
        path, "stream.read", [TOPIC, 0, offset])["entries"][0]


def read_until(broker, is_done, *settings):
    """Read the topic again and again, while new settings take effect."""
    client, end = Client(broker), time.monotonic() + SECONDS_MAX
    change = subprocess.Popen(
        ["raftctl", "-t", "20s", "topic", "set", TOPIC, *settings])
    while time.monotonic() < end:
        if is_done(read_rest(client, KEPT_FROM)):
            return change.wait() == 0
    return "no effect"


def compact(broker):
    return read_until(broker, lambda found: KEPT_FROM + 1 not in found,
                      "cleanup.policy=compact")


def expire(broker):
    return read_until(broker, lambda found: found is None,
                      "cleanup.policy=delete", "retention.bytes=1")


def trim(broker, path):
    """Delete the records that were read ahead, and ask for them."""
    client = Client(broker)
    offset = begin_reading(client)
    ask_group(path, "stream.trim", [TOPIC, 0, offset + 1])
    return fetch(client, offset), fetch(client, offset + 1)[0] - offset


if __name__ == "__main__":
    print(globals()[sys.argv[1]](*sys.argv[2:]))

#!/usr/bin/python3
"""kafka_backlog.py: read old records while files or buffers are in trouble.

usage: kafka_backlog.py CASE BROKER [ARGUMENT ...]

Each case checks all bytes that it gets.  The last line is the result."""
import functools
import os
import random
import socket
import struct
import sys
import time

import msgpack
from kafka_fetch import DeafClient, fetch_request
from kafka_raw import Client, crc32c, create, zigzag

TOPIC = "backlog"
BATCHES = 300
KINDS = 7  # of batches
DEAF_CLIENTS = 40  # more than there are shared buffers
NOT_LEADER = 6
ATTEMPTS_MAX = 200
HEAD_LEN = 16  # the server sets the offset and the epoch


@functools.cache
def make_batch(kind):
    """Two kinds are too short to be sent from a shared buffer."""
    value = random.Random(kind).randbytes((100, 3000, 20000)[min(kind, 2)])
    record = b"\0\0\0\1" + zigzag(len(value)) + value + b"\0"
    body = struct.pack(">hiqqqhii", 0, 0, 1, 1, -1, -1, -1, 1)
    body += zigzag(len(record)) + record
    return struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body


def count_batches(part, offset):
    """Check the records of a partition in a response."""
    data, first = part[-1], offset
    if part[1] != 0:
        raise ValueError("error %d at offset %d" % (part[1], offset))
    while data:
        batch = make_batch(offset % KINDS)
        if (data[:HEAD_LEN] != struct.pack(">qii", offset, len(batch) - 12, 0)
                or not data.startswith(batch[HEAD_LEN:], HEAD_LEN)):
            raise ValueError("wrong batch at offset %d" % offset)
        data, offset = data[len(batch):], offset + 1
    return offset - first


def send_fetch(client, offset):
    client.send(1, 11, fetch_request(TOPIC, {0: offset}, 0))


def receive_fetch(client, offset):
    return count_batches(client.receive(1, 11)[3][0][1][0], offset)


class LeaderClient:
    """A client that follows the leader, which moves in a new cluster."""

    def __init__(self, broker):
        self.client = Client(broker)

    def ask(self, key, version, values, topics_at):
        for _ in range(ATTEMPTS_MAX):
            part = self.client.ask(key, version, values)[topics_at][0][1][0]
            if part[1] != NOT_LEADER:
                break
            time.sleep(0.1)
            brokers, _, topics = self.client.ask(3, 1, [[[TOPIC]], 0])
            for b in brokers:
                if any(b[0] == partition[2] for partition in topics[0][3]):
                    self.client = Client("%s:%d" % (b[1].decode(), b[2]))
        return part


def write(broker):
    leader = LeaderClient(broker)
    create(leader.client, TOPIC)
    for i in range(BATCHES):
        error = leader.ask(0, 7, [None, -1, 30000, [
            [TOPIC, [[0, make_batch(i % KINDS)]]]]], 0)[1]
        if error != 0:
            return "error %d" % error
    return BATCHES


def read(broker):
    leader, offset = LeaderClient(broker), 0
    for _ in range(BATCHES):
        if offset < BATCHES:
            offset += count_batches(leader.ask(
                1, 11, fetch_request(TOPIC, {0: offset}, 0), 3), offset)
    return offset


def damage(broker, *segments):
    """Change another batch in the segment of each server."""
    for kind, path in enumerate(segments, 2):
        with open(path, "r+b") as f:
            f.seek(f.read().index(make_batch(kind)[-1000:]))
            f.write(b"damage")
    return read(broker)


def route(broker, pid):
    """Say how most records leave the process of the group."""
    def count_written():
        with open("/proc/%s/io" % pid) as f:
            return int(dict(line.split(":") for line in f)["wchar"])

    before = count_written()
    return read(broker), ("memory" if count_written() - before < 1000000
                          else "socket")


def cut(broker):
    """List the partition twice.  The second batch exceeds the limit."""
    values = fetch_request(TOPIC, {0: 2}, 0, 1)
    values[3] = 30000
    values[7][0][1] *= 2
    parts = Client(broker).ask(1, 11, values)[3][0][1]
    return [count_batches(part, 2) for part in parts]


def hold(broker, command):
    """Run a command while clients have not read their responses."""
    clients = [DeafClient(broker) for _ in range(DEAF_CLIENTS)]
    for i, client in enumerate(clients):
        client.socket.settimeout(60)
        send_fetch(client, i)
        client.socket.recv(1, socket.MSG_PEEK)
    if os.system(command) != 0:
        return "the command failed"
    return sum(receive_fetch(c, i) > 0 for i, c in enumerate(clients))


def hang(broker, segment):
    """Replace a segment by a pipe, whose open(2) hangs and whose reads fail."""
    os.rename(segment, segment + ".kept")
    os.mkfifo(segment)
    client = Client(broker)
    send_fetch(client, 0)
    for _ in range(100):
        Client(broker).ask(18, 0)
    client.socket.setblocking(False)
    try:
        return "early response: %r" % client.socket.recv(1)
    except BlockingIOError:
        client.socket.settimeout(60)
    os.rename(segment, segment + ".pipe")
    os.rename(segment + ".kept", segment)
    with open(segment + ".pipe", "r+b", buffering=0):
        os.unlink(segment + ".pipe")
        return receive_fetch(client, 0) > 0


def read_memory_id(pid):
    for name in os.listdir("/proc/%s/fd" % pid):
        path = "/proc/%s/fd/%s" % (pid, name)
        if os.path.exists(path) and "raftd-reads" in os.readlink(path):
            with open(path, "rb") as f:
                return struct.unpack("=QQ", f.read(16))[1]
    raise ValueError("no shared memory")


def places(_, path, pid):
    """Say who gets places: a client, a gateway with another memory, and one
    with the right memory.  That one never claims its buffers."""
    def has_places(hello, memory, count=1):
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(path)
            replies = msgpack.Unpacker(s.makefile("rb", buffering=0))
            s.sendall(msgpack.packb([0, 0, "hello", [{"group": "2", **hello}]]))
            next(replies)
            found = False
            for _ in range(count):
                s.sendall(msgpack.packb([0, 1, "stream.read", [TOPIC, 0, 2, {
                    "read": "stale", "bytes": 1, "shared": memory}]]))
                found |= "data_at" in next(replies)[3]["entries"][0]
            return found

    memory, gateway = read_memory_id(pid), {"who": ""}
    return [has_places({}, memory), has_places(gateway, memory ^ 2),
            has_places(gateway, memory, DEAF_CLIENTS)]


if __name__ == "__main__":
    print(globals()[sys.argv[1]](*sys.argv[2:]))

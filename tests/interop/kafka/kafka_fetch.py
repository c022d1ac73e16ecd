#!/usr/bin/python3
"""kafka_fetch.py: many consumers, and consumers of many partitions.

usage: kafka_fetch.py CASE BROKER [COUNT]

crowd    let COUNT consumers wait for one record of 900 KB; print how many get it
deaf     let COUNT consumers fetch that record without reading the response;
         print how many of 10 other consumers get the record
mixed    send COUNT requests for short and long batches before reading any
         response; print how many responses have the right records
times    search COUNT times for that record by its time, in one request; print
         the distinct errors and offsets
offsets  let COUNT clients request 1 MB of committed offsets at once; print how
         many get them
wide     create the topic "wide" with COUNT partitions
idle     fetch its COUNT partitions 20 times; print the errors and the ends
wake     wait for all of them, and change the topic in several ways; print the
         partitions that have news after each change

The last line is the result."""
import resource
import selectors
import socket
import struct
import sys
import time

from kafka_raw import APIS, Client, crc32c, create, shape, take, zigzag

LARGE = 900000
WAIT_MS = 50000


def append(client, topic, value, partition=0):
    record = b"\0\0\0\1" + zigzag(len(value)) + value + b"\0"
    body = struct.pack(">hiqqqhii", 0, 0, 1, 1, -1, -1, -1, 1)
    body += zigzag(len(record)) + record
    batch = struct.pack(">qiibI", 0, len(body) + 9, -1, 2, crc32c(body)) + body
    result = client.ask(0, 7, [None, -1, 30000, [[topic, [[partition, batch]]]]])
    if result[0][0][1][0][1] != 0:
        raise ValueError("Produce failed: %s" % result)


def fetch_request(topic, offsets, wait_ms, limit=1 << 20, committed=0):
    """Return the values of a Fetch.  `offsets` maps partitions to offsets."""
    parts = [[p, -1, offset, -1, limit] for p, offset in offsets.items()]
    return [-1, wait_ms, 1, 50 << 20, committed, 0, -1, [[topic, parts]], [], ""]


class DeafClient(Client):
    """A client for which the kernel buffers little of a response."""

    def __init__(self, broker):
        host, port = broker.rsplit(":", 1)
        self.socket, self.number = socket.socket(), 0
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)
        self.socket.connect((host, int(port)))


def start_consumers(broker, count, kind=Client):
    """Send a Fetch on each of `count` new connections.  Every other consumer
    asks for only one byte, and must get the whole batch all the same."""
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    clients = [kind(broker) for _ in range(int(count))]
    for i, client in enumerate(clients):
        client.send(1, 11, fetch_request("crowd", {0: 0}, WAIT_MS,
                                         1 if i % 2 else 1 << 20))
    return clients


def count_served(clients):
    """Read the responses in the order of their arrival."""
    waiting = selectors.DefaultSelector()
    for client in clients:
        waiting.register(client.socket, selectors.EVENT_READ, client)
    served = 0
    for _ in clients:
        key = waiting.select(2 * WAIT_MS / 1000)[0][0]
        served += key.data.answer().endswith(b"x" * LARGE + b"\0")
        waiting.unregister(key.fileobj)
        key.fileobj.close()
    return served


def crowd(broker, count):
    producer = Client(broker)
    create(producer, "crowd")
    producer.ask(1, 11, fetch_request("crowd", {0: 0}, 0))
    clients = start_consumers(broker, count)
    # The server has started the other requests before this one times out.
    producer.ask(1, 11, fetch_request("crowd", {0: 0}, 200))
    append(producer, "crowd", b"x" * LARGE)
    return count_served(clients)


def mixed(broker, count):
    values = [bytes([65 + p]) * n
              for p, n in enumerate((40000, 10, 100000, 33000, 2000, 50000))]
    client = Client(broker)
    create(client, "mixed", partitions=len(values))
    for p, value in enumerate(values):
        append(client, "mixed", value, p)
    request = fetch_request("mixed", dict.fromkeys(range(len(values)), 0), 0)
    for _ in range(int(count)):
        client.send(1, 11, request)
    client.number -= int(count)
    right = 0
    for _ in range(int(count)):
        client.number += 1
        parts = take(shape(APIS[1][2], 11), client.answer())[0][3][0][1]
        right += all(parts[p][-1].endswith(value + b"\0")
                     for p, value in enumerate(values))
    return right


def times(broker, count):
    request = [-1, 0, [["crowd", [[0, 1, 1]] * int(count)]]]
    parts = Client(broker).ask(2, 1, request)[0][0][1]
    return len(parts), {(p[1], p[3]) for p in parts}


def deaf(broker, count):
    stalled = start_consumers(broker, count, DeafClient)
    served = count_served(start_consumers(broker, 10))
    for client in stalled:
        client.socket.close()
    return served


def offsets(broker, count):
    parts = range(250)
    client = Client(broker)
    create(client, "noted", partitions=len(parts))
    client.ask(8, 2, ["noted", -1, "", None, -1,
                      [["noted", [[p, 7, -1, -1, "x" * 4000] for p in parts]]]])
    clients = [Client(broker) for _ in range(int(count))]
    for client in clients:
        client.send(9, 2, ["noted", None])
    return sum(len(client.answer()) > 1000000 for client in clients)


def wide(broker, count):
    client = Client(broker)
    create(client, "wide", partitions=int(count))
    ends = dict.fromkeys(range(int(count)), 0)
    return len(client.ask(1, 11, fetch_request("wide", ends, 0))[3][0][1])


def idle(broker, count):
    client, seen = Client(broker), set()
    request = fetch_request("wide", dict.fromkeys(range(int(count)), 0), 5)
    for _ in range(20):
        parts = client.ask(1, 11, request)[3][0][1]
        seen.add((len(parts), *{tuple(p[1:5]) for p in parts}))
    return seen


def wake(broker, count):
    consumer, other = Client(broker), Client(broker)
    ends = dict.fromkeys(range(int(count)), 0)

    def news(change, wait_ms=WAIT_MS):
        """Return partition:error:start:end for each partition with news."""
        if wait_ms:
            consumer.send(1, 11, fetch_request("wide", ends, wait_ms))
            other.ask(1, 11, fetch_request("wide", ends, 20))
        change()
        if not wait_ms:
            consumer.send(1, 11, fetch_request("wide", ends, 0))
        began = time.monotonic()
        parts = take(shape(APIS[1][2], 11), consumer.answer())[0][3][0][1]
        if time.monotonic() - began > WAIT_MS / 2000:
            return "late"
        found = [p for p in parts if p[1] or p[7] or p[4] > 0]
        ends.update({p[0]: p[2] for p in found if not p[1]})
        if found and all(p[1] for p in found):
            return "error"
        return ",".join("%d:%d:%d:%d" % (p[0], p[1], p[4], p[2]) for p in found)

    def flood():
        """Exceed the changes that raftd remembers, and then write."""
        create(other, "flood", partitions=1100)
        append(other, "wide", b"v", 3)

    return " ".join([
        news(lambda: append(other, "wide", b"v", 7)),
        news(lambda: append(other, "wide", b"v", 7), 0),
        news(flood, 0),
        news(lambda: other.ask(21, 0, [[["wide", [[7, 2]]]], 10000]), 0),
        news(lambda: other.ask(20, 0, [[["wide"]], 10000]))])


if __name__ == "__main__":
    print(globals()[sys.argv[1]](*sys.argv[2:]))

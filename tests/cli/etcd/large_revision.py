#!/usr/bin/python3
"""large_revision.py: gRPC clients watch different ranges of one large deletion.

Fill a prefix, delete it in one request, and print how many watches have got
all their events in one response.  Each other outcome is printed, too."""
import argparse
import base64
import collections
import json
import selectors
import socket
import struct
import urllib.request

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("address")
for name, default, text in (
        ("keys", 240, "number of keys"),
        ("value", 100000, "bytes of a value"),
        ("watches", 100, "number of watches whose client reads"),
        ("streams", 1, "number of their streams"),
        ("users", 1, "number of their addresses"),
        ("stalled", 0, "further watches, on a stream that is never read")):
    parser.add_argument("--" + name, type=int, default=default, help=text)
for name, text in (("prev", "ask for the previous values"),
                   ("past", "start the watches after the deletion"),
                   ("disjoint", "the ranges do not overlap"),
                   ("passive", "print 'ready', and write nothing")):
    parser.add_argument("--" + name, action="store_true", help=text)
args = parser.parse_args()
HOST, PORT = args.address.rsplit(":", 1)
DATA, HEADERS, RST_STREAM, SETTINGS, WINDOW_UPDATE = 0, 1, 3, 4, 8
WINDOW = 1 << 30
CREATED, CANCELED, COMPACTED, EVENTS = 3, 4, 5, 11


def call(path, **body):
    text = json.dumps(body, default=lambda b: base64.b64encode(b).decode())
    url = "http://%s/v3/kv/%s" % (args.address, path)
    return json.load(urllib.request.urlopen(url, text.encode(), 300))


def key(number):
    return b"large/%07d" % number


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def pack(fields):
    return b"".join(
        varint(k << 3) + varint(v) if isinstance(v, int)
        else varint(k << 3 | 2) + varint(len(v)) + v for k, v in fields.items())


def read_head(message):
    """Return the numeric fields of a response that precede its events."""
    rest, fields = iter(message), {}

    def number():
        byte = next(rest, EVENTS << 3)
        return byte if byte < 128 else byte & 127 | number() << 7

    while (tag := number()) >> 3 != EVENTS:
        fields[tag >> 3] = number()
        for _ in range(fields[tag >> 3] if tag & 7 else 0):
            next(rest)
    return fields


class Connection:
    def __init__(self, user):
        self.socket = socket.create_connection(
            (HOST, int(PORT)), 300, ("127.0.%d.%d" % divmod(user + 1, 256), 0))
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS, 0, 0)
        self.send(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW))
        self.input, self.bodies = b"", {}
        self.taken = collections.Counter()
        selector.register(self.socket, selectors.EVENT_READ, self)

    def send(self, kind, flags, stream, data=b""):
        self.socket.sendall(
            struct.pack(">IBI", len(data) << 8 | kind, flags, stream) + data)

    def open(self, reads):
        stream = 2 * len(self.bodies) + 1
        self.bodies[stream] = bytearray()
        self.send(HEADERS, 4, stream, b"".join(
            b"\0%c%s%c%s" % (len(k), k, len(v), v) for k, v in (
                (b":method", b"POST"), (b":scheme", b"http"),
                (b":path", b"/etcdserverpb.Watch/Watch"),
                (b"content-type", b"application/grpc"))))
        if reads:
            self.send(WINDOW_UPDATE, 0, stream, struct.pack(">I", WINDOW))
        return self, stream

    def read(self):
        data, at = self.input + self.socket.recv(1 << 20), 0
        assert len(data) > len(self.input), "the connection was closed"
        while len(data) - at >= 9:
            word, flags, stream = struct.unpack_from(">IBI", data, at)
            if (end := at + 9 + (word >> 8)) > len(data):
                break
            if (kind := word & 255) == DATA:
                self.add_data(stream, data[at + 9:end])
            elif kind == RST_STREAM or kind == HEADERS and flags & 1:
                assert (self, stream) == stalled, "a stream has ended"
            at = end
        self.input = data[at:]

    def add_data(self, stream, data):
        for number in 0, stream:
            self.taken[number] += len(data)
            if self.taken[number] > WINDOW // 4:
                self.send(WINDOW_UPDATE, 0, number,
                          struct.pack(">I", self.taken.pop(number)))
        body = self.bodies[stream]
        body += data
        while len(body) >= (end := 5 + int.from_bytes(body[1:5], "big")):
            handle_response(read_head(body[5:200][:end - 5]),
                            body.count(b"large/", 0, end))
            del body[:end]


def handle_response(head, key_count):
    number = head[2]
    if CANCELED in head:
        outcomes["compacted" if COMPACTED in head else "canceled"] += 1
    elif CREATED in head:
        starting.discard(number)
    elif number <= args.watches:
        whole = key_count == expected.pop(number) * (1 + args.prev)
        outcomes["whole" if whole else "incomplete"] += 1


def serve(is_done):
    while not is_done():
        ready = selector.select(120)
        assert ready, "no response after %s" % dict(outcomes)
        for entry, _ in ready:
            entry.data.read()


def start_watches(revision):
    """Start the stalled watches first, so that they get the first turn."""
    for n in reversed(range(args.watches + args.stalled)):
        connection, stream = (streams[n % len(streams)] if n < args.watches
                              else stalled)
        first, end = 0, args.keys + n
        if args.disjoint and n < args.watches:
            first, end = (args.keys * i // args.watches for i in (n, n + 1))
        message = pack({1: pack({1: key(first), 2: key(end), 3: revision,
                                 6: int(args.prev), 7: n + 1})})
        connection.send(DATA, 0, stream,
                        struct.pack(">BI", 0, len(message)) + message)
        if n < args.watches:
            starting.add(n + 1)
            expected[n + 1] = min(end, args.keys) - first
    serve(lambda: not starting)


selector = selectors.DefaultSelector()
outcomes, expected, starting = collections.Counter(), {}, set()
step = max(1, min(128, 700000 // (args.value + 100)))
for first in range(0, 0 if args.passive else args.keys, step):
    call("txn", success=[
        {"request_put": {"key": key(n), "value": bytes(args.value)}}
        for n in range(first, min(first + step, args.keys))])
connections = [Connection(n) for n in range(args.users)]
stalled = connections[0].open(False)
streams = [connections[n % args.users].open(True) for n in range(args.streams)]
if not args.past:
    start_watches(0)
if args.passive:
    print("ready", flush=True)
else:
    reply = call("deleterange", key=b"large/", range_end=b"large0")
    if args.past:
        start_watches(int(reply["header"]["revision"]))
    call("put", key=b"later")  # lets the server trim its history
serve(lambda: outcomes.total() >= args.watches)
print(*("%d %s" % (n, name) for name, n in sorted(outcomes.items())))

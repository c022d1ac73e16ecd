#!/usr/bin/python3
"""http2_streams.py: large messages on many streams of one HTTP/2 connection.

usage: http2_streams.py responses|requests HOST:PORT

responses   get the key `large` twice; print how often the stream has changed
requests    send 300 calls of 1 MB in turns, as Go's client does, and a call
            that stops after 5 kB until they are held; print the successes"""
import select
import socket
import struct
import sys

DATA, HEADERS, RST_STREAM, SETTINGS, WINDOW_UPDATE = 0, 1, 3, 4, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
INITIAL_WINDOW_SIZE = 4
FIRST_WINDOW, FRAME_LEN_MAX = 65535, 16384
HOST, PORT = sys.argv[2].rsplit(":", 1)

link = socket.create_connection((HOST, int(PORT)), 60)


def send(kind, flags, stream, data=b""):
    link.sendall(struct.pack(">IBI", len(data) << 8 | kind, flags, stream) +
                 data)


def read(count):
    data = b""
    while len(data) < count:
        data += link.recv(count - len(data)) or sys.exit("closed")
    return data


def receive():
    word, flags, stream = struct.unpack(">IBI", read(9))
    return word & 255, flags, stream, read(word >> 8)


def set_window(size):
    send(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, size))


def begin(stream, flags, *fields):
    send(HEADERS, END_HEADERS | flags, stream, b"".join(
        b"\0%c%s%c%s" % (len(name), name, len(value), value)
        for name, value in fields))


def responses():
    set_window(0)
    for stream in 1, 3:
        begin(stream, END_STREAM, (b":method", b"GET"),
              (b":path", b"/v1/kv/large"))
        while receive()[0] != HEADERS:
            pass
    send(WINDOW_UPDATE, 0, 0, struct.pack(">I", 1 << 30))
    set_window(1 << 30)
    order, ended = [], 0
    while ended < 2:
        kind, flags, stream, _ = receive()
        if kind == DATA:
            order.append(stream)
            ended += flags & END_STREAM
    print(sum(a != b for a, b in zip(order, order[1:])))


def requests():
    # a Range of the key "k", and an unknown field of 2^20 bytes
    message = b"\x0a\x01k\xfa\x07\x80\x80\x40" + bytes(1 << 20)
    body = memoryview(struct.pack(">BI", 0, len(message)) + message)
    streams, slow = range(1, 603, 2), 601
    sent, credit = dict.fromkeys(streams, 0), dict.fromkeys(streams, 0)
    window, shared, successes = FIRST_WINDOW, FIRST_WINDOW, 0
    set_window(FIRST_WINDOW)
    for stream in streams:
        begin(stream, 0, (b":method", b"POST"),
              (b":path", b"/etcdserverpb.KV/Range"),
              (b"content-type", b"application/grpc"))
    is_held = False
    while sent:
        before = shared
        for stream, at in sent.items():
            end = 5000 if stream == slow and not is_held else len(body)
            size = min(end - at, window + credit[stream] - at, shared,
                       FRAME_LEN_MAX)
            if size > 0:
                send(DATA, at + size == len(body), stream, body[at:at + size])
                sent[stream] += size
                shared -= size
        must_wait = shared == before
        while sent and (must_wait or select.select([link], [], [], 0)[0]):
            must_wait = False
            kind, flags, stream, data = receive()
            if kind == SETTINGS and not flags & ACK:
                window = dict(struct.iter_unpack(">HI", data)).get(
                    INITIAL_WINDOW_SIZE, window)
                is_held |= window < FIRST_WINDOW
                send(SETTINGS, ACK, 0)
            elif kind == WINDOW_UPDATE and stream == 0:
                shared += int.from_bytes(data, "big")
            elif kind == WINDOW_UPDATE:
                credit[stream] += int.from_bytes(data, "big")
            elif kind == DATA:
                successes += 1
            elif kind == RST_STREAM or (kind == HEADERS and flags & END_STREAM):
                sent.pop(stream, None)
                is_held = True
    print(successes)


link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
{"responses": responses, "requests": requests}[sys.argv[1]]()

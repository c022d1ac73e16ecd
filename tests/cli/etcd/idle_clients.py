#!/usr/bin/python3
"""idle_clients.py: connect from many addresses, and then do nothing.

usage: idle_clients.py CASE HOST:PORT COUNT

watch     start an etcd watch of the prefix w/, with a range of its own
list      read the key `large` first, and then do the same
kafka     fetch the records of the topic `events`
native    read the key `large` eight times from raftd

Each client has its own address, and awaits the first response.  The program
then prints "ready", reads nothing more, and waits until it is killed."""
import resource
import socket
import struct
import sys
import time

DATA, HEADERS, SETTINGS, WINDOW_UPDATE = 0, 1, 4, 8
END_STREAM, END_HEADERS = 1, 4
INITIAL_WINDOW_SIZE, WINDOW = 4, 1 << 30
HOST, PORT = sys.argv[2].rsplit(":", 1)


def frame(kind, flags, stream, body):
    return (len(body).to_bytes(3, "big") +
            struct.pack(">BBI", kind, flags, stream) + body)


def field(number, value):
    return bytes([number << 3 | 2, len(value)]) + value


def request(stream, method, message, flags):
    headers = b"".join(
        bytes([0, len(name)]) + name + bytes([len(value)]) + value
        for name, value in [(b":method", b"POST"), (b":scheme", b"http"),
                            (b":path", b"/etcdserverpb." + method),
                            (b"content-type", b"application/grpc")])
    return (frame(HEADERS, END_HEADERS, stream, headers) +
            frame(DATA, flags, stream,
                  struct.pack(">BI", 0, len(message)) + message))


def read_message(reader, stream):
    data = b""
    while len(data) < 5 or len(data) < 5 + int.from_bytes(data[1:5], "big"):
        head = reader.read(9)
        kind, _, number = struct.unpack(">BBI", head[3:])
        body = reader.read(int.from_bytes(head[:3], "big"))
        if (kind, number) == (DATA, stream):
            data += body
    return data[5:]


def start_watch(link, number, reads_first):
    reader = link.makefile("rb")
    window = WINDOW if reads_first else 65535
    link.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" +
                 frame(SETTINGS, 0, 0,
                       struct.pack(">HI", INITIAL_WINDOW_SIZE, window)) +
                 frame(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW)))
    if reads_first:
        link.sendall(request(1, b"KV/Range", field(1, b"large"), END_STREAM))
        assert len(read_message(reader, 1)) > 200000
    create = field(1, field(1, b"w/") + field(2, b"w/z%d" % number))
    link.sendall(request(3, b"Watch/Watch", create, 0))
    assert read_message(reader, 3).endswith(b"\x18\x01")  # created


def fetch(link, _):
    body = (struct.pack(">hhih", 1, 4, 1, -1) +
            struct.pack(">iiiib", -1, 60000, 1, 1 << 20, 0) +
            struct.pack(">ih6siiqi", 1, 6, b"events", 1, 0, 0, 1 << 20))
    link.sendall(struct.pack(">i", len(body)) + body)
    reader = link.makefile("rb")
    assert b"record" in reader.read(int.from_bytes(reader.read(4), "big"))


def leave_unread(link, _):
    link.sendall(b"\x94\0\1\xa3get\x91\xa5large" * 8)
    assert link.recv(4) == b"\x94\1\1\xc0"  # success


def main():
    begin = {"watch": lambda link, n: start_watch(link, n, False),
             "list": lambda link, n: start_watch(link, n, True),
             "kafka": fetch, "native": leave_unread}[sys.argv[1]]
    most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    links = []
    for number in range(int(sys.argv[3])):
        source = "127.1.%d.%d" % (number // 250, number % 250 + 1)
        links.append(socket.socket())
        # The kernel must not take the unread output.
        links[-1].setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
        links[-1].settimeout(120)
        links[-1].bind((source, 0))
        links[-1].connect((HOST, int(PORT)))
        begin(links[-1], number)
    print("ready", flush=True)
    time.sleep(600)


main()

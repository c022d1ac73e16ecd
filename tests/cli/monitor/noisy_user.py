"""noisy_user.py: cause one kind of load, for test_clients.sh.

    noisy_user.py KIND ADDRESS COUNT

The program prints "ready" after its preparation, and continues for a minute."""
import os
import socket
import struct
import sys
import time

import msgpack

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../common"))
import rpc  # noqa: E402

kind, address, count = sys.argv[1], sys.argv[2], int(sys.argv[3])
SORT = ["app/list/", {"sort": "mod_rev", "limit": 1}]


def call(client, method, *params):
    error, result = client.call_with_retries(method, *params)
    assert error is None, error
    return result


def join_group(number):
    """Send JoinGroup version 0, without waiting for the response."""
    def text(value):
        return struct.pack(">h", len(value)) + value

    body = (struct.pack(">hhi", 11, 0, 1) + text(b"leaker") +
            text(b"app/%d" % number) + struct.pack(">i", 60000) + text(b"") +
            text(b"consumer") + struct.pack(">i", 1) + text(b"range") +
            struct.pack(">i", 0))
    link = rpc.connect(address, 30)
    link.sendall(struct.pack(">i", len(body)) + body)
    return link


if kind == "addresses":  # each connects once, without TLS
    host, port = address.rsplit(":", 1)
    for number in range(count):
        source = "127.9.%d.%d" % (number // 250, number % 250 + 1)
        with socket.create_connection((host, int(port)), 30, (source, 0)) as s:
            s.sendall(msgpack.packb([0, 1, "get", ["k"]]))
            s.recv(1000)
    sys.exit()
if kind == "idle":
    held = [rpc.connect(address, 30) for _ in range(count)]
elif kind == "groups":
    held = [join_group(number) for number in range(count)]
else:
    held = rpc.Client(address, 30)
    hello = {"client": "noisy\x1b[2J/1"}
    if "RAFT_GROUP" in os.environ:
        hello["group"] = os.environ["RAFT_GROUP"]
    call(held, "hello", hello)
for number in range(count):
    if kind == "watches":
        call(held, "watch", "app/%d" % number)
    elif kind == "locks":
        call(held, "lock", "app/lock", {"ttl": 600000})
    elif kind == "leases":
        call(held, "put", "app/lease/%d" % number, "v", {"ttl": 600000})
print("ready", flush=True)
end = time.monotonic() + 60
while kind == "scans" and time.monotonic() < end:
    for _ in range(count):
        held.send("list", SORT)
    for _ in range(count):
        held.receive()
time.sleep(max(end - time.monotonic(), 0))

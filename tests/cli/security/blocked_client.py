#!/usr/bin/python3
"""blocked_client.py: keep connections open while their client is blocked.

    blocked_client.py CERTIFICATE SOURCE COMMAND KIND=HOST:PORT...

Connect to each address as the victim, with CERTIFICATE from the address SOURCE,
and as a bystander.  Run the shell COMMAND, which blocks the victim.  Then print
a line for each address: what has happened to both connections, and how a new
connection of the victim was answered and has ended.
"""

import concurrent.futures
import os
import socket
import ssl
import struct
import subprocess
import sys
import time

import msgpack

WAIT_S = 30
GROUP = "orders"
TEXT = b"an administrator has blocked the client"


def ask_raftd(link, method="hello", params=()):
    link.sendall(msgpack.packb([0, 1, method, params]))
    error = msgpack.Unpacker(link.makefile("rb", 0)).unpack()[2]
    if error is None:
        return "served"
    return "refused" if "BUSY: " + TEXT.decode() in error[1] else error


def ask_gateway(link):
    link.sendall(b"GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
    response = link.recv(16384)
    if (response.startswith(b"HTTP/1.1 503") and TEXT in response and
            b"retry-after" in response):
        return "refused"
    return "served" if response.startswith(b"HTTP/1.1 200") else response


def ask_kafka(link):
    """Send Metadata of version 4 for a topic, without creating it."""
    link.sendall(struct.pack(">ihhihih4s?", 21, 3, 4, 7, 0, 1, 4, b"none",
                             False))
    return {"closed": "refused", "talking": "served"}[await_end(link, 16384)]


def ask(kind, link):
    if kind in ("group", "relay"):
        return ask_raftd(link, "hello", [{"group": GROUP}])
    return {"client": ask_raftd, "gateway": ask_gateway,
            "kafka": ask_kafka}[kind](link)


def connect(kind, address, certificate, source):
    context = ssl.create_default_context(cafile=os.environ["RAFT_TLS_CA"])
    context.load_cert_chain(certificate)
    if kind == "group":
        context.set_alpn_protocols(["raftkit-group:" + GROUP])
    host, port = address.rsplit(":", 1)
    return context.wrap_socket(
        socket.create_connection((host, int(port)), WAIT_S, (source, 0)),
        server_hostname=host)


def await_end(link, size=1):
    try:
        return "closed" if link.recv(size) == b"" else "talking"
    except TimeoutError:
        return "open"
    except OSError:
        return "closed"


def count_attempts(kind, address, victim):
    """Return how often a client that retries at once is refused in 1 s."""
    end, count = time.monotonic() + 1, 0
    while time.monotonic() < end:
        with connect(kind, address, *victim) as link:
            count += ask(kind, link) == "refused"
    return count


def judge(row, victim):
    kind, address, old, silent, bystander = row
    ends = {await_end(old), await_end(silent)}
    new = connect(kind, address, *victim)
    answer = ask(kind, new)
    attempts = count_attempts(kind, address, victim)
    return (kind, *ends, ask(kind, bystander), answer, await_end(new),
            "slowly" if 0 < attempts <= 8 else f"{attempts} times")


def main():
    victim, command = sys.argv[1:3], sys.argv[3]
    rows = []
    for kind, address in (word.split("=") for word in sys.argv[4:]):
        old, silent = (connect(kind, address, *victim) for _ in range(2))
        bystander = connect(kind, address, os.environ["BYSTANDER"], "127.0.0.1")
        assert ask(kind, old) == ask(kind, bystander) == "served", kind
        rows.append((kind, address, old, silent, bystander))
    subprocess.run(command, shell=True, check=True)
    with concurrent.futures.ThreadPoolExecutor(len(rows)) as pool:
        for line in pool.map(lambda row: judge(row, victim), rows):
            print(*line)


main()

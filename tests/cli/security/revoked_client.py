#!/usr/bin/python3
"""revoked_client.py: keep connections open while a certificate is revoked.

    revoked_client.py CERTIFICATE COMMAND KIND=HOST:PORT...

Connect to each address with CERTIFICATE, and with RAFT_TLS_CERT.  Run the shell
COMMAND, which revokes CERTIFICATE.  Then print a line for each address: what has
happened to both connections, and to a new one with CERTIFICATE.
"""

import os
import socket
import ssl
import struct
import subprocess
import sys

import msgpack

WAIT_S = 30
GROUP = "orders"


def ask_raftd(link, method="hello", params=()):
    link.sendall(msgpack.packb([0, 1, method, params]))
    return msgpack.Unpacker(link.makefile("rb", 0)).unpack()[2] is None


def ask_gateway(link):
    link.sendall(b"GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
    return link.recv(16384).startswith(b"HTTP/1.1 200")


def ask_kafka(link):
    link.sendall(struct.pack(">ihhih", 10, 18, 0, 7, 0))  # ApiVersions
    return link.recv(16384)[4:8] == struct.pack(">i", 7)


def ask(kind, link):
    if kind in ("group", "relay"):
        return ask_raftd(link, "status")
    return {"client": ask_raftd, "gateway": ask_gateway,
            "kafka": ask_kafka}[kind](link)


def connect(kind, address, certificate):
    context = ssl.create_default_context(cafile=os.environ["RAFT_TLS_CA"])
    context.load_cert_chain(certificate)
    if kind == "group":
        context.set_alpn_protocols(["raftkit-group:" + GROUP])
    host, port = address.rsplit(":", 1)
    link = context.wrap_socket(
        socket.create_connection((host, int(port)), WAIT_S),
        server_hostname=host)
    if kind in ("group", "relay"):
        assert ask_raftd(link, "hello", [{"group": GROUP}])
    assert ask(kind, link)
    return link


def wait_for_end(link):
    try:
        return "closed" if link.recv(1) == b"" else "open"
    except TimeoutError:
        return "open"
    except OSError:
        return "closed"


def try_again(kind, address, certificate):
    try:
        connect(kind, address, certificate).close()
    except ssl.SSLError as error:
        return "refused" if "REVOKED" in str(error) else str(error)
    return "accepted"


def main(certificate, command, *targets):
    places = [target.split("=") for target in targets]
    links = [(connect(*place, certificate),
              connect(*place, os.environ["RAFT_TLS_CERT"]))
             for place in places]
    subprocess.run(command, shell=True, check=True)
    for (kind, address), (revoked, other) in zip(places, links):
        print(kind, wait_for_end(revoked),
              "served" if ask(kind, other) else "failed",
              try_again(kind, address, certificate))


main(*sys.argv[1:])

#!/usr/bin/python3
# client.py: a raftd client based only on raftrpc(5) and python3-msgpack.
#
#	client.py ADDRESS,... METHOD [PARAMETER...]
#
# The client retries a write until its outcome is known.  It is applied once.

import json
import os
import socket
import sys
import time

import msgpack

WAIT = 5  # seconds for one answer
PATIENCE = 30  # seconds for one call


class Refused(Exception):
    """An error from the server: a map of code, message, retry, leader, cause"""

    def __init__(self, error):
        super().__init__("%(code)s: %(message)s" % error)
        self.code, self.retry = error["code"], error["retry"]


class Client:
    def __init__(self, addresses):
        self.addresses, self.at = addresses, 0
        self.socket, self.msgid = None, 0
        self.session, self.seq = None, 0

    def connect(self):
        address = self.addresses[self.at % len(self.addresses)]
        if address.startswith("unix:"):
            self.socket = socket.socket(socket.AF_UNIX)
            self.socket.settimeout(WAIT)
            self.socket.connect(address[5:])
        else:
            host, port = address.rsplit(":", 1)
            self.socket = socket.create_connection(
                (host.strip("[]"), int(port)), WAIT)
        self.answers = msgpack.Unpacker(strict_map_key=False)
        return self.ask("hello", [{"errors": "map", "protocol": 1}])

    def leave(self):
        """Close the connection, so that the next call uses the next server."""
        if self.socket:
            self.socket.close()
        self.socket, self.at = None, self.at + 1

    def ask(self, method, params):
        self.msgid += 1
        try:
            self.socket.sendall(
                msgpack.packb([0, self.msgid, method, params]))
        except (BrokenPipeError, ConnectionResetError):
            pass  # the server may have sent an error before closing
        while True:
            for kind, msgid, error, result in self.answers:
                # An error for request 0 applies to the whole connection.
                if kind == 1 and msgid in (self.msgid, 0):
                    if isinstance(error, list):  # before the hello
                        code, _, text = error[1].partition(": ")
                        error = {"code": code, "message": text,
                                 "retry": code == "BUSY"}
                    if error:
                        raise Refused(error)
                    return result
            data = self.socket.recv(65536)
            if not data:
                raise ConnectionError("closed")
            self.answers.feed(data)

    def call(self, method, *params):
        """Send a request with retries.  A write may be applied twice."""
        end = time.monotonic() + PATIENCE
        while True:
            try:
                if not self.socket:
                    self.connect()
                return self.ask(method, list(params))
            except Refused as e:
                if not (e.retry or e.code == "UNKNOWN") or \
                        time.monotonic() > end:
                    raise
            except OSError:
                if time.monotonic() > end:
                    raise
            self.leave()
            time.sleep(0.05)

    def write(self, method, *params, **options):
        """Send a write in a session, so that retries apply it only once."""
        if not self.session:
            self.since = self.call("hello", {"errors": "map"})["time"]
            self.session = os.urandom(16)
        self.seq += 1
        return self.call(method, *params, dict(
            options, session=self.session, seq=self.seq, ack=self.seq,
            since=self.since))


def value_of(text):
    """Parse text as JSON; return it unchanged if it is not valid JSON."""
    try:
        return json.loads(text)
    except ValueError:
        return text


if __name__ == "__main__":
    client = Client(sys.argv[1].split(","))
    values = [value_of(p) for p in sys.argv[3:]]
    writes = sys.argv[2] in ("put", "delete", "append", "incr", "txn")
    print((client.write if writes else client.call)(sys.argv[2], *values))

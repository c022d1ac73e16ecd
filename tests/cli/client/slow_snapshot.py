#!/usr/bin/python3
# slow_snapshot.py: a mock of raftd that needs 7 seconds for a snapshot.
#
#	slow_snapshot.py PATH MODE
#
#	advance	the snapshot advances, and then ends
#	stuck	the snapshot neither advances nor ends
#	hang	the server stops responding when the snapshot begins
#
# PATH is a Unix socket.  The file PATH.began exists once a snapshot has begun.
# As raftd does after its --request-timeout, the mock fails a waiting request
# with UNKNOWN, and continues the snapshot.

import os
import select
import socket
import sys
import time

import msgpack

SNAPSHOT_S = 7
REQUEST_TIMEOUT_S = 2


class Server:
    def __init__(self, path, mode):
        self.path, self.mode = path, mode
        self.began = None
        self.waiting = []  # (connection, msgid, time of arrival)

    def age(self):
        return time.monotonic() - self.began

    def is_running(self):
        return self.began is not None and (
            self.mode == "stuck" or self.age() < SNAPSHOT_S)

    def status(self):
        advances = self.is_running() and self.mode == "advance"
        snapshots = {"running": self.is_running(),
                     "written_bytes": int(self.age() * 1e6) if advances else 0}
        return {"id": 1, "snapshots": snapshots}

    def request(self, connection, msgid, method):
        if self.mode == "hang" and self.began is not None:
            return
        if method == "hello":
            reply(connection, msgid, None, {"protocol": 1, "group": 1})
        elif method == "status":
            reply(connection, msgid, None, self.status())
        elif method in ("snapshot", "compact"):
            if self.began is None:
                self.began = time.monotonic()
                open(self.path + ".began", "w").close()
            if self.mode != "hang":
                self.waiting.append((connection, msgid, time.monotonic()))
        else:
            reply(connection, msgid, [0, "METHOD: no method"], None)

    def tick(self):
        waiting, self.waiting = self.waiting, []
        for connection, msgid, arrived in waiting:
            if not self.is_running():
                reply(connection, msgid, None, {"id": 1, "index": 42})
            elif time.monotonic() - arrived > REQUEST_TIMEOUT_S:
                error = [0, "UNKNOWN: the snapshot is still being written"]
                reply(connection, msgid, error, None)
            else:
                self.waiting.append((connection, msgid, arrived))


def reply(connection, msgid, error, result):
    try:
        connection.sendall(msgpack.packb([1, msgid, error, result]))
    except OSError:
        pass  # the client has exited


def receive(connection):
    try:
        return connection.recv(65536)
    except OSError:
        return b""


def main():
    server = Server(*sys.argv[1:3])
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(server.path + ".new")
    listener.listen(8)
    os.rename(server.path + ".new", server.path)
    unpackers = {}
    while True:
        for s in select.select([listener, *unpackers], [], [], 0.1)[0]:
            if s is listener:
                unpackers[listener.accept()[0]] = msgpack.Unpacker()
            elif data := receive(s):
                unpackers[s].feed(data)
                for message in unpackers[s]:
                    if message[0] == 0:
                        server.request(s, message[1], message[2])
            else:
                del unpackers[s]
        server.tick()


main()

#!/usr/bin/python3
# halfopen.py: a proxy between servers that creates half-open connections.
#
#	halfopen.py DIR COUNT
#
# Forward connections from DIR/N.p to DIR/N.real, for N from 1 to COUNT.  While
# the file DIR/lose contains "A B", drop all data that server A sends to server
# B.  When the file is deleted, close the connection at A but leave it open at
# B.  This simulates a short network outage.

import os
import re
import selectors
import socket
import sys

directory, count = sys.argv[1], int(sys.argv[2])
wait = selectors.DefaultSelector()
lost = []  # sockets to B that stay open after the side of A is closed


class Link:
    def __init__(self, near, to):
        self.near, self.to, self.by = near, to, 0
        self.far = socket.socket(socket.AF_UNIX)
        self.far.connect(f"{directory}/{to}.real")
        self.is_lossy = False
        wait.register(self.near, selectors.EVENT_READ, self)
        wait.register(self.far, selectors.EVENT_READ, self)

    def close(self, keeps=False):
        for end in (self.near, self.far):
            wait.unregister(end)
        self.near.close()
        if keeps:
            lost.append(self.far)
        else:
            self.far.close()

    def relay(self, end, order):
        other = self.far if end is self.near else self.near
        try:
            data = end.recv(1 << 16)
            if self.by == 0 and end is self.near:
                # Take the ID of the connecting server from its hello.
                found = re.search(rb"\xa2id([\x01-\x7f])", data)
                self.by = found[1][0] if found else 0
            if data and end is self.near and order == [self.by, self.to]:
                self.is_lossy = True
                return
            if data:
                other.sendall(data)
                return
        except OSError:
            pass
        self.close()


def order():
    try:
        with open(f"{directory}/lose") as f:
            return [int(n) for n in f.read().split()]
    except OSError:
        return []


for n in range(1, count + 1):
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(f"{directory}/{n}.p")
    listener.listen(64)
    wait.register(listener, selectors.EVENT_READ, n)
while True:
    now = order()
    links = {k.data for k in wait.get_map().values() if type(k.data) is Link}
    for link in links:
        if link.is_lossy and not now:
            link.close(keeps=True)
    for key, _ in wait.select(0.01):
        if type(key.data) is int:
            near, _ = key.fileobj.accept()
            try:
                Link(near, key.data)
            except OSError:
                near.close()
        elif key.fileobj.fileno() >= 0:
            key.data.relay(key.fileobj, now)

#!/usr/bin/python3
# gap.py: measure how long a cluster accepts no writes.
#
#	gap.py gap SECONDS ADDRESS,...
#		Print the longest time in ms between two successful writes.
#		Stop early if writes succeed for 700 ms after a gap of 200 ms
#		or more.
#	gap.py leader ADDRESS,...
#		Print the leader's position in the list, from 1; etcd only.
#
# One writer per server sends a small put every 5 ms.  If a put gets no response
# within 200 ms, the writer reconnects.  An address that starts with http:// is
# the JSON gateway of etcd.

import base64
import http.client
import json
import os
import sys
import threading
import time

LIMIT_S = 0.2
GAP_S = 0.2
CALM_S = 0.7


class Etcd:
    def __init__(self, address):
        self.http = http.client.HTTPConnection(
            address[len("http://"):], timeout=LIMIT_S)

    def ask(self, path, body):
        self.http.request("POST", path, json.dumps(body))
        answer = self.http.getresponse()
        text = answer.read()
        if answer.status != 200:
            raise OSError(text)
        return json.loads(text)

    def put(self, key):
        b64 = base64.b64encode(key.encode()).decode()
        self.ask("/v3/kv/put", {"key": b64, "value": "eA=="})


class Raftd:
    def __init__(self, address):
        sys.path.insert(0, os.path.dirname(
            os.path.abspath(__file__)) + "/../common")
        from rpc import Client
        self.client = Client(address, LIMIT_S)

    def put(self, key):
        error, _ = self.client.call("put", key, b"x")
        if error is not None:
            raise OSError(error)


def connect(address):
    return (Etcd if address.startswith("http://") else Raftd)(address)


class Writing:
    """State shared by all writers: times of successful writes, deadline."""

    def __init__(self, seconds):
        self.lock = threading.Lock()
        self.end = time.monotonic() + seconds
        self.last = self.resumed = None
        self.gap = 0

    def on(self):
        with self.lock:
            now = time.monotonic()
            if self.last is None or now - self.last >= GAP_S:
                return now < self.end
            calm = self.resumed is not None and now - self.resumed >= CALM_S
            return now < self.end and not calm

    def succeeded(self):
        with self.lock:
            now = time.monotonic()
            if self.last is not None:
                self.gap = max(self.gap, now - self.last)
                if now - self.last >= GAP_S:
                    self.resumed = now
            self.last = now

    def longest(self, seconds):
        if self.last is None:
            return seconds
        return max(self.gap, time.monotonic() - self.last)


def write(address, n, writing):
    client = None
    while writing.on():
        try:
            if client is None:
                client = connect(address)
            client.put("gap/%d" % n)
            writing.succeeded()
            time.sleep(0.005)
        except Exception:
            client = None
            time.sleep(0.02)


def gap(seconds, addresses):
    writing = Writing(seconds)
    threads = [threading.Thread(target=write, args=(a, n, writing))
               for n, a in enumerate(addresses)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    return writing.longest(seconds) * 1000


def leader(addresses):
    """Return the leader's position; exit 1 unless all servers agree on it."""
    said = set()
    ids = []
    for a in addresses:
        status = Etcd(a).ask("/v3/maintenance/status", {})
        ids.append(status["header"]["member_id"])
        said.add(status.get("leader"))
    if len(said) != 1 or None in said:
        sys.exit(1)
    return ids.index(said.pop()) + 1


if sys.argv[1] == "gap":
    print(int(gap(float(sys.argv[2]), sys.argv[3].split(","))))
else:
    print(leader(sys.argv[2].split(",")))

#!/usr/bin/python3
"""many_watchers.py: JSON clients at several addresses watch the same keys.

usage: many_watchers.py CASE HOST:PORT

large       300 clients read 20 values of 100 kB only after the last put
slow        one of three clients reads nothing of 12 MB until the end
fragments   two clients with fragments and two without get a long revision

The output is one line with the results."""
import base64
import json
import socket
import sys
import urllib.request

HOST, PORT = sys.argv[2].rsplit(":", 1)
PREFIX = sys.argv[1] + "/"


def b64(text):
    return base64.b64encode(text.encode()).decode()


RANGE = {"key": b64(PREFIX), "range_end": b64(PREFIX[:-1] + "0")}


def call(path, body):
    url = "http://%s/v3/%s" % (sys.argv[2], path)
    urllib.request.urlopen(url, json.dumps(body).encode(), 120).read()


class Watcher:
    def __init__(self, number, **options):
        body = json.dumps({"create_request": {**RANGE, **options}})
        self.socket = socket.socket()
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        self.socket.settimeout(120)
        self.socket.bind(("127.0.0.%d" % (2 + number % 10), 0))
        self.socket.connect((HOST, int(PORT)))
        self.socket.sendall(b"POST /v3/watch HTTP/1.1\r\nHost: x\r\n"
                            b"Content-Length: %d\r\n\r\n%s"
                            % (len(body), body.encode()))
        self.input = self.socket.makefile("rb")
        while self.input.readline().strip():
            pass
        self.chunks = 0
        assert self.read()["created"]

    def read(self):
        """Return the next response, and count its chunks."""
        line = b""
        while not line.endswith(b"\n"):
            line += self.input.read(int(self.input.readline(), 16) + 2)[:-2]
            self.chunks += 1
        return json.loads(line)["result"]

    def values(self, count):
        got = []
        while len(got) < count:
            got += [event["kv"]["value"] for event in self.read()["events"]]
        return got


def put_values(count, length, after_each=lambda value: None):
    values = [b64(("%04d" % n) * (length // 4)) for n in range(count)]
    for n, value in enumerate(values):
        call("kv/put", {"key": b64(PREFIX + str(n)), "value": value})
        after_each(value)
    return values


def large():
    watchers = [Watcher(n) for n in range(300)]
    values = put_values(20, 100000)
    print(all(w.values(20) == values for w in watchers),
          {w.chunks for w in watchers})


def slow():
    first, *others = [Watcher(n) for n in range(3)]
    prompt = []
    values = put_values(120, 100000, lambda value: prompt.extend(
        w.values(1) == [value] for w in others))
    print(prompt.count(True), first.values(120) == values)
    last = put_values(1, 4)
    assert all(w.values(1) == last for w in [first] + others)


def fragments():
    values = put_values(4, 600000)
    watchers = [Watcher(n, prev_kv=True, fragment=n < 2) for n in range(4)]
    call("kv/deleterange", RANGE)
    counts = []
    for w in watchers:
        parts = [w.read()]
        while parts[-1].get("fragment"):
            parts.append(w.read())
        assert values == [event["prev_kv"]["value"]
                          for part in parts for event in part["events"]]
        counts.append(len(parts))
    print(*counts)


{"large": large, "slow": slow, "fragments": fragments}[sys.argv[1]]()

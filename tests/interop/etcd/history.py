"""history.py: record a history for loadgen check.  Concurrent clients read and
write through the etcd JSON API of raftd --gateway.

	history.py SECONDS CLIENT... >HISTORY

CLIENT is the client address of a server.  raftctl asks it for the address of
its gateway.  The last line on stderr is a JSON object that counts operations:
successful (ops), refused, and without a response (lost).  in_a_row is the
longest run of lost operations of one client."""
import base64
import http.client
import json
import os
import random
import subprocess
import sys
import threading
import time

PROGRAMS = 12
KEYS = 25
lock = threading.Lock()
count = {"ops": 0, "refused": 0, "lost": 0, "in_a_row": 0}
began = time.monotonic()
until = began + float(sys.argv[1])
clients = sys.argv[2:]


def b64(text):
    return base64.b64encode(text.encode()).decode()


def gateway_of(client):
    status = subprocess.run(
        ["raftctl", "-t", "2s", "-s", client, "status", "-j"],
        capture_output=True)
    host, port = json.loads(status.stdout)["gateway"].rsplit(":", 1)
    return http.client.HTTPConnection(host, int(port), timeout=9)


def record(process, kind, op, **more):
    line = json.dumps({"time": int((time.monotonic() - began) * 1e9),
                       "process": process, "type": kind, **op, **more})
    with lock:
        print(line)


def request_of(op):
    key = b64(op["key"])
    if op["f"] == "get":
        return "range", {"key": key}
    if op["f"] == "put":
        return "put", {"key": key, "value": b64(op["value"])}
    if op["f"] == "delete":
        return "deleterange", {"key": key}
    old, new = op["value"]
    known = ({"target": "VERSION", "version": 0} if old is None else
             {"target": "VALUE", "value": b64(old)})
    return "txn", {"compare": [{"key": key, **known}],
                   "success": [{"request_put": {"key": key,
                                                "value": b64(new)}}]}


def value_of(answer):
    for kv in answer.get("kvs", []):
        return base64.b64decode(kv.get("value", "")).decode()
    return None


class Program(threading.Thread):
    def __init__(self, number):
        super().__init__()
        self.number = number
        self.random = random.Random(number)
        self.seen = {}
        self.connection = None
        self.lost = 0

    def choose(self, n):
        key = "h%d/%d" % (os.getpid(), self.random.randrange(KEYS))
        f = self.random.choice(["get", "get", "put", "cas", "cas", "delete"])
        new = "%d-%d" % (self.number, n)
        value = {"put": new, "cas": [self.seen.get(key), new]}
        return {"f": f, "key": key, "value": value.get(f)}

    def ask(self, op):
        path, body = request_of(op)
        self.connection.request("POST", "/v3/kv/" + path, json.dumps(body))
        response = self.connection.getresponse()
        return response.status, json.loads(response.read())

    def done(self, op, answer):
        more = {"rev": int(answer["header"]["revision"])}
        if op["f"] == "get":
            more["value"] = self.seen[op["key"]] = value_of(answer)
        if op["f"] == "cas" and not answer.get("succeeded"):
            more["swapped"] = False
        record(self.number, "ok", op, **more)

    def once(self, n):
        if self.connection is None:
            self.connection = gateway_of(self.random.choice(clients))
        op = self.choose(n)
        record(self.number, "invoke", op)
        try:
            status, answer = self.ask(op)
        except (OSError, http.client.HTTPException, ValueError):
            # Record the outcome as unknown, even for a read.
            record(self.number, "info", op)
            self.connection.close()
            self.connection = None
            self.lost += 1
            self.count("lost")
            return
        self.lost = 0
        if status == 200:
            self.done(op, answer)
            self.count("ops")
            return
        # Only this message guarantees that the operation was not applied.
        sure = answer["message"] == "etcdserver: no leader"
        record(self.number, "fail" if sure else "info", op)
        self.count("refused")

    def count(self, what):
        with lock:
            count[what] += 1
            count["in_a_row"] = max(count["in_a_row"], self.lost)

    def run(self):
        n = 0
        while time.monotonic() < until:
            n += 1
            try:
                self.once(n)
            except (ValueError, KeyError, OSError):
                # The server that was asked for its gateway is down.
                time.sleep(0.1)


programs = [Program(i) for i in range(PROGRAMS)]
for program in programs:
    program.start()
for program in programs:
    program.join()
print(json.dumps(count), file=sys.stderr)

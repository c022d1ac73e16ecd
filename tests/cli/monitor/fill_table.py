#!/usr/bin/python3
# fill_table.py: a client that leaks entries of one fixed table.
#
#	fill_table.py ADDRESS TABLE FIRST END
#
# Request the entries from FIRST to END - 1, and print how many were accepted.
# For watches, long_polls and connections, keep them until the process is
# killed.  RAFT_GROUP selects the group.  The table `revoke` ends these leases
# instead, and `sessions` starts sessions of the kind that is evicted.

import os
import signal
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../common"))
import rpc  # noqa: E402

HOUR_MS = 3600000
PART = 4000  # fewer than the open requests and watches of one connection
address, table = sys.argv[1:3]
numbers = range(int(sys.argv[3]), int(sys.argv[4]))


def connect():
    client = rpc.Client(address, 60)
    error, hello = client.call("hello", {"group": os.environ.get("RAFT_GROUP")})
    assert error is None, error
    return client, hello[b"time"], client.call("status")[1][b"rev"]


def request(n, now, rev):
    name = "n%d" % n
    return {
        "lock_places": ("lock", ["reports", {"ttl": HOUR_MS}]),
        "revoke": ("lease.revoke", [n]),
        "request_ids": ("put", ["k", "", {"session": name, "seq": 1}]),
        "sessions": ("put", ["k", "", {"session": "s" + name, "seq": 1, "since": now}]),
        "watches": ("watch", [name, {}]),
        "long_polls": ("watch.next", [name, {"since": rev, "wait": 60000}]),
        "partitions": ("stream.create", [name, [0], {}]),
        "readers": ("stream.commit", [name, [["n0", 0, 0, ""]]]),
    }[table]


def count_accepted(client, count):
    """Read `count` responses, and skip the notifications."""
    accepted = 0
    while count > 0:
        message = client.receive()
        count -= message[0] == 1
        accepted += message[0] == 1 and message[2] is None
    return accepted


def count_waiting(client, count):
    """Only refused polls are answered, and before a later read."""
    last = client.send("get", ["k"])
    while client.receive()[1] != last:
        count -= 1
    return count


def send_all():
    clients, accepted = [], 0
    for at in range(0, len(numbers), PART):
        client, now, rev = connect()
        part = numbers[at : at + PART]
        for n in part:
            client.send(*request(n, now, rev))
        count = count_waiting if table == "long_polls" else count_accepted
        accepted += count(client, len(part))
        clients.append(client)
    return clients, accepted


if table == "connections":
    held = [rpc.connect(address) for _ in numbers]
    total = len(held)
else:
    held, total = send_all()
print(total, flush=True)
if table in ("watches", "long_polls", "connections"):
    signal.pause()

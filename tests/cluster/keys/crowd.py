#!/usr/bin/python3
# crowd.py: request many leases, sessions or watches, and count the responses.
#
#	crowd.py ADDRESS leases|sessions|watches COUNT
#
# Print a line of JSON with the number of successful requests ("given") and the
# number for each error code.  Watches use as many connections as needed, and
# stay open until the end of standard input.

import json
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../common"))
import rpc  # noqa: E402

WINDOW = 512  # maximum number of requests in flight
PER_CONNECTION = 4096  # watches


def ask(client, requests, tally):
    left = 0
    for method, params in requests:
        client.send(method, params)
        left += 1
        if left == WINDOW:
            count(client, tally)
            left -= 1
    for _ in range(left):
        count(client, tally)


def count(client, tally):
    message = client.receive()
    while message[0] != 1:  # skip watch notifications
        message = client.receive()
    code = "given"
    if message[2] is not None:
        code = message[2][1].split(b":")[0].decode()
    tally[code] = tally.get(code, 0) + 1


def main():
    address, what, number = sys.argv[1], sys.argv[2], int(sys.argv[3])
    clients = [rpc.Client(address, 60)]
    tally = {}
    if what == "leases":
        ask(clients[0], (("lease.grant", [3600000]) for _ in range(number)), tally)
    elif what == "sessions":
        since = clients[0].call("hello", {})[1][b"time"]
        name = "crowd-%d-%%d" % os.getpid()
        ask(
            clients[0],
            (
                ("put", ["crowd", b"x", {"session": name % i, "seq": 1, "since": since}])
                for i in range(number)
            ),
            tally,
        )
    elif what == "watches":
        for start in range(0, number, PER_CONNECTION):
            if start > 0:
                clients.append(rpc.Client(address, 60))
            end = min(number, start + PER_CONNECTION)
            ask(clients[-1], (("watch", ["w%d" % i]) for i in range(start, end)), tally)
    print(json.dumps(tally), flush=True)
    if what == "watches":
        sys.stdin.read()


main()

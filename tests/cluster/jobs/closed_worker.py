#!/usr/bin/python3
# closed_worker.py: end the connection of a worker that waits for a job.
#
#	closed_worker.py HOW QUEUE ADDRESS LEADER [PID]
#
# HOW is one of:
#	close, reset	end the connection; print the claims after a new job
#	server		the same, but kill the server PID at ADDRESS
#	half		half-close; print the value of the job in the response
# A second worker begins to wait after the first, and stays connected.

import os
import signal
import socket
import struct
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../common"))
from rpc import Client  # noqa: E402

how, queue, address, leader = sys.argv[1:5]
prefix = f"jobs/{queue}/"


def take(client, claim):
    client.send("job.take", [prefix, {"claim": claim, "ttl": 60000, "wait": 1000}])


def settle(client):
    """Return after the leader has handled the earlier input of this server."""
    client.call_with_retries("put", "barrier", "")


worker = Client(address, 30)
take(worker, "dead")
if how == "half":
    worker.socket.shutdown(socket.SHUT_WR)
    _, _, error, result = worker.receive()
    print(error or (result[b"job"] or {b"value": b"none"})[b"value"].decode())
    sys.exit()

settle(worker)
living = Client(leader if how == "server" else address, 30)
take(living, "living")
if how == "server":
    os.kill(int(sys.argv[5]), signal.SIGKILL)
    try:
        worker.receive()
    except (EOFError, OSError):
        pass
elif how == "reset":
    linger = struct.pack("ii", 1, 0)
    worker.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, linger)
worker.socket.close()
other = Client(leader if how == "server" else address, 30)
settle(other)
other.call("append", prefix + "open", ["x"])
end = time.monotonic() + 30
while time.monotonic() < end:
    response = living.receive()[3]
    claims = other.call("list", prefix + "taken/")[1][b"records"]
    if claims or response[b"job"]:
        break
    take(living, "living")  # its wait has ended on a slow machine
print(*(claim[b"value"].decode() for claim in claims))

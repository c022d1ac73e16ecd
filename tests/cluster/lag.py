#!/usr/bin/python3
# lag.py: measure the replication lag of a server as a client sees it.
#
#	lag.py NEAR FAR STOP
#
# Put a number on server NEAR, then poll server FAR with a stale read every
# millisecond until it returns the number.  Print a JSON line with the duration
# of the put and the time since its acknowledgement, both in ms.  Repeat until
# the file STOP exists.

import os
import sys
import time

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)) + "/../common")
from rpc import Client  # noqa: E402

near, far = Client(sys.argv[1]), Client(sys.argv[2])
n = 0
while not os.path.exists(sys.argv[3]):
    n += 1
    value = b"%d" % n
    start = time.monotonic()
    error, _ = near.call("put", "sites/mark", value)
    acked = time.monotonic()
    while error is None:
        error, record = far.call("get", "sites/mark", {"read": "stale"})
        if record is not None and record[b"value"] == value:
            put, lag = acked - start, time.monotonic() - acked
            print('{"put":%.1f,"lag":%.1f}' % (put * 1000, lag * 1000))
            break
        time.sleep(0.001)
    time.sleep(0.1)

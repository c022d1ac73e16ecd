"""rpc_link.py: send many calls of raftrpc(5) at once, for benchmarks."""
import os
import socket
import sys
import time

import msgpack

WAIT_SECONDS = 600


def fail(cause):
    sys.exit("%s: %s" % (os.path.basename(sys.argv[0]), cause))


def wait_for(what, condition):
    end = time.monotonic() + WAIT_SECONDS
    while not condition():
        if time.monotonic() > end:
            fail("timeout: " + what)
        time.sleep(0.02)


class Link:
    """A connection to a group on one server of a lab.  Each error is fatal."""

    def __init__(self, lab, group=None, server=1):
        self.socket = socket.socket(socket.AF_UNIX)
        self.socket.connect(os.path.join(lab, "%d.sock" % server))
        self.replies = msgpack.Unpacker()
        if group is not None:
            self.call("hello", {"group": group})

    def call_all(self, calls):
        """Send all calls at once, and return the result of the last."""
        self.socket.sendall(b"".join(
            msgpack.packb([0, i, *call]) for i, call in enumerate(calls)))
        for _ in calls:
            while (reply := next(self.replies, None)) is None:
                self.replies.feed(self.socket.recv(1 << 20) or fail("no reply"))
            if reply[2] is not None:
                fail(reply[2])
        return reply[3]

    def call(self, method, *params):
        return self.call_all([(method, params)])

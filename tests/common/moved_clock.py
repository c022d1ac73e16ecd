# moved_clock.py: move the clock of faults-clock.so, for moved_clock.sh.
#
#	moved_clock.py jump DURATION
#	moved_clock.py pass DURATION ADDRESS...
#
# Replicated time ignores a step of more than two election timeouts, and a
# leader steps down after one.  `pass` therefore takes shorter steps, and lets
# the process of each replica run after each step.

import ctypes
import mmap
import os
import sys
import time

from rpc import Client

ELECTION_S = 600
UNITS = {"s": 1, "m": 60, "h": 3600, "d": 86400}
PATIENCE_S = 60

with open(os.environ["FAULTS_CLOCK_AHEAD"], "r+b") as file:
    shared = mmap.mmap(file.fileno(), 16)
ahead = ctypes.c_int64.from_buffer(shared)
wall_ahead = ctypes.c_int64.from_buffer(shared, 8)


def jump(seconds):
    ahead.value += seconds * 10**9


def set_date_ahead(seconds):
    """Move only the wall clock, which no timeout and no lease notices."""
    wall_ahead.value += seconds * 10**9


def real_time():
    return time.monotonic() - ahead.value / 1e9


def join(address, group):
    """Return a connection to a replica, or None if the server has none."""
    client = Client(address, PATIENCE_S)
    error, _ = client.call("hello", {"group": group})
    return client if error is None else None


def greet(replicas):
    for replica in replicas:
        replica.send("hello", [{}])
    return [replica.receive()[3] for replica in replicas]


def await_leaders(replicas):
    end = real_time() + PATIENCE_S
    while not all(hello[b"leader"] for hello in greet(replicas)):
        if real_time() > end:
            sys.exit("a group has no leader")
        jump(ELECTION_S // 20)
        time.sleep(0.05)


def find_replicas(addresses):
    """Connect to all replicas of all groups, and wait for their leaders."""
    replicas = [join(address, 1) for address in addresses]
    await_leaders(replicas)
    _, found = replicas[0].call_with_retries("list", "raftkit/groups/")
    for record in found[b"records"]:
        group = record[b"key"].split(b"/", 2)[2]
        if not group.isdigit() or group == b"1":
            continue
        count = min(len(addresses), record[b"value"].count(b"="))
        end = real_time() + PATIENCE_S
        # The process of a group starts after that of its server.
        while True:
            joined = [r for a in addresses if (r := join(a, int(group)))]
            if len(joined) >= count or real_time() > end:
                break
            time.sleep(0.02)
        replicas += joined
    await_leaders(replicas)
    return replicas


def pass_time(seconds, replicas, step=ELECTION_S * 5 // 6):
    while seconds > 0:
        jump(min(step, seconds))
        seconds -= step
        greet(replicas)  # the leaders send heartbeats
        greet(replicas)  # the followers respond
    await_leaders(replicas)


def main():
    command, duration = sys.argv[1:3]
    seconds = int(duration[:-1]) * UNITS[duration[-1]]
    if command == "jump":
        jump(seconds)
    elif len(sys.argv) == 4:  # a lone server stays the leader
        pass_time(seconds, find_replicas(sys.argv[3:]), ELECTION_S * 10 // 6)
    else:
        pass_time(seconds, find_replicas(sys.argv[3:]))


if __name__ == "__main__":
    main()

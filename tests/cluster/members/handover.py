#!/usr/bin/python3
# handover.py: measure the duration and the cost of a leadership transfer.
#
#	handover.py transfer COUNT ADDRESS,...
#		Print the time in ms of each transfer, from the request to the
#		response that names the new leader.
#	handover.py stop PID ADDRESS,...
#		Send SIGTERM to the leader.  Measure the longest gap between
#		successful writes for 0.3 s before the signal, and from the
#		signal until a write succeeds without that server.  Print the
#		increase in ms.
#
# Connections are opened beforehand, so the times include no program startup.

import os
import signal
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../common"))
from rpc import Client  # noqa: E402


def transfer(count, addresses):
    client = Client(addresses[0], 10)
    # Ask only once: right after a transfer, a follower may name the old leader.
    before = client.call("status")[1][b"leader"]
    for _ in range(count):
        start = time.monotonic()
        error, answer = client.call("transfer")
        took = (time.monotonic() - start) * 1000
        if error is not None or answer[b"leader"] == before:
            print("failed: %r %r" % (error, answer), file=sys.stderr)
            took = 1e6
        else:
            before = answer[b"leader"]
        print("%.1f" % took, flush=True)
        time.sleep(0.05)


def longest(done, start, end):
    times = [start] + sorted(t for t in done if start <= t < end)
    gaps = [b - a for a, b in zip(times, times[1:] + [end])]
    return max(gaps) * 1000


def is_running(pid):
    try:
        with open("/proc/%d/stat" % pid) as f:
            return f.read().rsplit(") ", 1)[1][0] != "Z"
    except OSError:
        return False


def stop(pid, addresses):
    done = []
    end = [time.monotonic() + 30]

    def write(address, n):
        client = None
        while time.monotonic() < end[0]:
            try:
                if client is None:
                    client = Client(address, 10)
                error, _ = client.call("put", "stop/%d" % n, b"x")
                if error is None:
                    done.append(time.monotonic())
            except (OSError, EOFError):
                client = None
                time.sleep(0.005)

    def wait_for(what, condition):
        while not condition():
            if time.monotonic() > end[0]:
                sys.exit("timeout: " + what)
            time.sleep(0.005)

    threads = [
        threading.Thread(target=write, args=(a, n)) for n, a in enumerate(addresses)
    ]
    for t in threads:
        t.start()
    wait_for("the first writes", lambda: len(done) >= 100)
    # Measure a baseline, so that delays from other processes do not count.
    before = time.monotonic()
    time.sleep(0.3)
    os.kill(pid, signal.SIGTERM)
    start = time.monotonic()
    wait_for("the exit of the leader", lambda: not is_running(pid))
    # The old leader may have answered one more write of each thread.
    goal = len(done) + len(threads) + 1
    wait_for("writes without the leader", lambda: len(done) >= goal)
    end[0] = time.monotonic()
    for t in threads:
        t.join()
    cost = longest(done, start, end[0]) - longest(done, before, start)
    print("%.1f" % max(cost, 0))


def main():
    what, number, addresses = sys.argv[1:4]
    {"transfer": transfer, "stop": stop}[what](int(number), addresses.split(","))


main()

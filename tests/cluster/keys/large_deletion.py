#!/usr/bin/python3
# large_deletion.py: fill a prefix, and measure the turns of servers.
#
#	large_deletion.py fill ADDRESS PREFIX THOUSANDS
#	large_deletion.py turns STOP_FILE PID ADDRESS [PID ADDRESS]...
#
# `fill` gives half of the keys a time to live.  `turns` asks for the status
# until STOP_FILE exists.  It then prints the longest processor time, in ms,
# that the event thread of a server spent while a request was waiting.

import os
import select
import sys
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../common"))
import rpc  # noqa: E402

SECONDS_MAX = 500


def fill(address, prefix, thousands):
    client = rpc.Client(address, 60)
    for i in range(int(thousands)):
        options = {"ttl": 3600000} if i % 2 else {}
        error, _ = client.call("append", prefix + str(i), ["v"] * 1000, options)
        if error:
            sys.exit("cannot append: %s" % error)


def processor_ms(pid):
    with open("/proc/%s/task/%s/stat" % (pid, pid)) as f:
        fields = f.read().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) * 1000 // os.sysconf("SC_CLK_TCK")


def measure(stop_file, pid, client, results):
    longest, end = 0, time.monotonic() + SECONDS_MAX
    while not os.path.exists(stop_file) and time.monotonic() < end:
        client.send("status", [])
        before = processor_ms(pid)
        # Count only the time before a check that finds no response.  A stall
        # of this program then cannot make the result larger.
        while time.monotonic() < end:
            spent = processor_ms(pid) - before
            if select.select([client.socket], [], [], 0.01)[0]:
                break
            longest = max(longest, spent)
        client.receive()
        time.sleep(0.01)
    results.append(longest)


def turns(stop_file, *servers):
    results = []
    threads = [
        threading.Thread(
            target=measure, args=(stop_file, pid, rpc.Client(address, 60), results)
        )
        for pid, address in zip(servers[::2], servers[1::2])
    ]
    for thread in threads:
        thread.start()
    print("ready", file=sys.stderr, flush=True)
    for thread in threads:
        thread.join()
    if len(results) < len(threads):
        sys.exit("a server has not responded")
    print(max(results))


{"fill": fill, "turns": turns}[sys.argv[1]](*sys.argv[2:])

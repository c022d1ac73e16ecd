"""kafka_new_protocol.py: consumers of librdkafka with group.protocol=consumer.

usage: kafka_new_protocol.py BROKER...

The brokers are those of the servers 1, 2 and 3 in raftlab.  For the consumers,
see kafka_consumers.py.

The last line is a JSON object with the results.
"""
import concurrent.futures
import glob
import json
import os
import signal
import subprocess
import threading

import kafka_consumers as consumers
import kafka_fields
import kafka_raw as raw
from kafka_consumers import (PARTITIONS, Member, members, produce, servers,
                             share, until)

result = {}


# ---- faults -----------------------------------------------------------------

def ask(server, request, **fields):
    return kafka_fields.ask(raw.Client(server), request, **fields)


def find_coordinator():
    """Return the number of the server that coordinates the group "faults"."""
    return until(lambda: next((
        i + 1 for i, server in enumerate(servers)
        if ask(server, "DescribeGroups", groups=["faults"]
               )["groups"][0]["error"] == 0), None))


def hang(server, during):
    lab = subprocess.check_output(["raftlab", "ps", "-j"]).splitlines()
    pid, = [s["pid"] for s in map(json.loads, lab) if s["id"] == server]
    pids = [pid] + [int(p) for f in glob.glob("/proc/%d/task/*/children" % pid)
                    for p in open(f).read().split()]
    for p in pids:
        os.kill(p, signal.SIGSTOP)
    try:
        during()
    finally:
        for p in pids:
            os.kill(p, signal.SIGCONT)


def is_coordinator(server):
    return ask(server, "ConsumerGroupDescribe",
               groups=["faults"])["groups"][0]["error"] == 0


def calm_join():
    """A joiner waits for b's partitions.  That must not stop a."""
    a, b = Member("faults", "a"), Member("faults", "b")
    share(a, b)
    before = {m: len(m.events("revoked", "lost")) for m in (a, b)}
    b.hold("revoke")
    c = Member("faults", "c")
    until(lambda: b.events("waits") and len(a.owned()) == 2)
    a.commits_again()
    b.release("revoke")
    share(a, b, c)
    result["moved"] = [sum(len(e[1]) for e in m.events("revoked", "lost")[n:])
                       for m, n in before.items()]
    return a, b, c


def faults(a, b, c):
    """b dies, and c stalls with records that it has not committed."""
    c.hold("commit")
    until(lambda: c.events("waits"))
    server = find_coordinator()
    c.process.send_signal(signal.SIGSTOP)
    b.process.kill()
    subprocess.check_call(["raftlab", "kill", str(server)])
    d = Member("faults", "d")
    until(lambda: any(is_coordinator(s) for i, s in enumerate(servers)
                      if i + 1 != server))
    subprocess.check_call(["raftlab", "start", str(server)])
    subprocess.check_call(["raftctl", "-t", "60s", "wait", "healthy"],
                          stdout=subprocess.DEVNULL)
    until(lambda: subprocess.call(["kcat", "-L", "-m", "1", "-b",
                                   servers[server - 1]],
                                  stdout=subprocess.DEVNULL) == 0)
    server, late = find_coordinator(), []

    def meanwhile():
        d.process.terminate()
        late.append(Member("faults", "e"))
        until(lambda: any(is_coordinator(s) for i, s in enumerate(servers)
                          if i + 1 != server))

    hang(server, meanwhile)
    return a, c, late[0]


def recovery(a, c, e):
    share(a, e)
    c.release("commit")
    count = len(c.events("committed", "refused"))
    c.process.send_signal(signal.SIGCONT)
    result["stalled"] = until(
        lambda: c.events("committed", "refused")[count:])[0][0]
    share(a, c, e)
    result["lost"] = len(a.events("lost"))


# ---- other groups -----------------------------------------------------------

def change_protocol():
    """Restart two consumers in turn with the new protocol, and back."""
    def classic(name, strategy):
        return Member("rolling", name, **{
            "group.protocol": "classic", "heartbeat.interval.ms": 500,
            "partition.assignment.strategy": strategy})

    def kind():
        return [g["kind"] for s in servers
                for g in ask(s, "ListGroups")["groups"]
                if g["group"] == "rolling"]

    pair = [classic(name, "cooperative-sticky") for name in "ab"]
    result["kinds"] = []
    for i, name in enumerate("cdef"):
        share(*pair)
        pair[i % 2].leave()
        pair[i % 2] = Member("rolling", name) if i < 2 else \
            classic(name, "range")
        share(*pair)
        result["kinds"] += until(kind)


def transactions():
    a = Member("txn", "a", transactions=True, topic="^eve.*", **{
        "group.remote.assignor": "range", "group.instance.id": "a"})
    share(a)
    a.commits_again()
    a.leave()
    share(Member("txn", "b", transactions=True, **{"group.instance.id": "a"}))


def judge(group, written):
    def records(kind):
        return [r for m in members if m.group == group for r in m.records(kind)]

    last = {(p, max(written)[1]) for p in range(PARTITIONS)}
    until(lambda: last <= set(records("read")))
    committed = records("committed")
    result[group] = {"skipped": len(written - set(records("read"))),
                     "twice": len(committed) - len(set(committed)),
                     "commits": len(committed) > 0}


def main():
    raw.create(raw.Client(servers[0]), "events", partitions=PARTITIONS)
    ends = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        written = pool.submit(produce, ends)
        try:
            left = faults(*calm_join())
            # These run while the sessions of the dead members expire.
            for job in pool.submit(change_protocol), pool.submit(transactions):
                job.result()
            recovery(*left)
        finally:
            ends.set()
    for group in "faults", "rolling", "txn":
        judge(group, written.result())
    print(json.dumps(result, sort_keys=True))


consumers.run(main)

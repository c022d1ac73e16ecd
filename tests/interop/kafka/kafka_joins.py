"""kafka_joins.py BROKER...: consumers join while their coordinator changes.

The brokers are those of four servers in raftlab.  For the consumers, see
kafka_consumers.py.  Each newcomer gets its partitions from the old coordinator,
and asks for its offsets only after the fault.  It would skip records if it
started without them.

The last line is a JSON object with the number of skipped records by group.
"""
import concurrent.futures
import functools
import itertools
import json
import subprocess
import threading

import kafka_consumers as consumers
import kafka_fields
import kafka_raw as raw
from kafka_consumers import (PARTITIONS, Member, members, produce, servers,
                             share, until)

CLASSIC = {"heartbeat.interval.ms": 2000}
COOPERATIVE = {**CLASSIC, "partition.assignment.strategy": "cooperative-sticky"}
KINDS = {"debian": {"debian": True, **CLASSIC},
         "debian-cooperative": {"debian": True, **COOPERATIVE,
                                "isolation.level": "read_uncommitted"},
         "classic": {"group.protocol": "classic", **COOPERATIVE},
         "consumer": {}}


def name_in_first_slot(kind):
    """Return a name for which coordinator_slot() is 0."""
    for name in ("%s%d" % (kind, n) for n in itertools.count()):
        if functools.reduce(lambda h, c: (h ^ c) * 16777619 % 2**32,
                            name.encode(), 2166136261) % 120 == 0:
            return name


GROUPS = {name_in_first_slot(kind): KINDS[kind] for kind in KINDS}


def raftctl(*words):
    return subprocess.check_output(["raftctl", "-t", "60s", *words])


def coordinates(server):
    try:
        got = kafka_fields.ask(raw.Client(servers[server - 1]),
                               "DescribeGroups", groups=list(GROUPS))
    except (EOFError, ConnectionError):  # a drained server refuses the request
        return False
    return all(g["error"] == 0 for g in got["groups"])


def transfer(server, _):
    """Repeat the transfer if the servers' balancing has undone it."""
    def hand_over():
        for g in map(json.loads, raftctl("group", "ls", "-j").splitlines()):
            if g["leader"] == server and g["kind"] == "streams" and \
                    coordinates(server):
                subprocess.call(["raftctl", "-t", "60s", "-g", g["name"],
                                 "transfer"], stdout=subprocess.DEVNULL)
        return not coordinates(server)

    until(hand_over)


def drain(server, pool):
    job = pool.submit(raftctl, "group", "drain", str(server))
    until(lambda: job.done() or not coordinates(server))
    return job


def kill(server, _):
    subprocess.check_call(["raftlab", "kill", str(server)])


def read_again(group):
    """Wait until each member commits for each of its partitions."""
    before = {m: len(m.records("committed")) for m in group}
    until(lambda: all(
        m.owned() <= {p for p, _ in m.records("committed")[before[m]:]}
        for m in group), 60)


def join_during(fault, old, pool):
    new = [Member(m.group, fault.__name__, holds="assign", **GROUPS[m.group],
                  **{"auto.offset.reset": "latest"}) for m in old]
    until(lambda: all(m.events("waits") for m in new))
    job = fault(until(lambda: next(
        filter(coordinates, range(1, len(servers) + 1)), None)), pool)
    for m in new:
        m.release("assign")
    for pair in zip(old, new):
        share(*pair)
    read_again(old + new)
    if job is not None:
        job.result()
    list(pool.map(Member.leave, old))
    for m in new:
        share(m)
    read_again(new)
    return new


def main():
    raw.create(raw.Client(servers[0]), "events", partitions=PARTITIONS)
    ends = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        written = pool.submit(produce, ends)
        try:
            group = [Member(name, "first", **GROUPS[name]) for name in GROUPS]
            for m in group:
                share(m)
            read_again(group)
            for fault in transfer, drain, kill:
                group = join_during(fault, group, pool)
        finally:
            ends.set()
    last = {(p, max(written.result())[1]) for p in range(PARTITIONS)}
    until(lambda: all(last <= set(m.records("read")) for m in group))
    print(json.dumps({name: len(written.result().difference(
        *(m.records("read") for m in members if m.group == name)))
        for name in GROUPS}))


consumers.run(main)

"""kafka_new_protocol.py: consumers of librdkafka with group.protocol=consumer.

usage: kafka_new_protocol.py BROKER...

The brokers are those of the servers 1, 2 and 3 in raftlab, and $LIBRDKAFKA is
the library.  Each consumer is a process that commits after each batch, and
writes its events to a file in the current directory.

The last line is a JSON object with the results.

librdkafka 2.14 hangs if its request for the committed offsets fails while a
partition is revoked.  No step therefore revokes a partition that was assigned
just before, unless the coordinator stays where it is.
"""
import concurrent.futures
import ctypes
import glob
import json
import os
import signal
import subprocess
import sys
import threading
import time

import kafka_fields
import kafka_raw as raw

ctypes.CDLL(os.environ["LIBRDKAFKA"])  # before the module loads the system's
from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka import libversion

PARTITIONS = 6


def until(call, seconds=120):
    end = time.monotonic() + seconds
    while not (result := call()):
        assert time.monotonic() < end, "timeout"
        time.sleep(0.1)
    return result


# ---- a consumer -------------------------------------------------------------

def consume(brokers, group, name, settings):
    """Wait in a revocation or before a commit while a file demands that."""
    def log(kind, value):
        print(json.dumps([kind, value]), flush=True)

    def wait_in(step):
        if os.path.exists(name + "." + step):
            log("waits", step)
            until(lambda: not os.path.exists(name + "." + step), 300)

    def report(kind):
        def callback(_, partitions):
            if kind == "revoked":
                wait_in("revoke")
            log(kind, [p.partition for p in partitions])
        return callback

    def commit(offsets):
        if producer is None:
            return all(p.error is None for p in consumer.commit(
                offsets=offsets, asynchronous=False))
        producer.begin_transaction()
        producer.send_offsets_to_transaction(
            offsets, consumer.consumer_group_metadata(), 60)
        producer.commit_transaction(60)
        return True

    settings, producer, ends = json.loads(settings), None, threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: ends.set())
    if settings.pop("transactions", False):
        producer = Producer({"bootstrap.servers": brokers,
                             "transactional.id": name})
        producer.init_transactions(60)
    topic = settings.pop("topic", "events")
    consumer = Consumer({
        "bootstrap.servers": brokers, "group.id": group,
        "group.protocol": "consumer", "enable.auto.commit": False,
        "auto.offset.reset": "earliest", "fetch.wait.max.ms": 200, **settings})
    consumer.subscribe([topic], on_assign=report("assigned"),
                       on_revoke=report("revoked"), on_lost=report("lost"))
    while not ends.wait(0.2):
        ranges = {}
        for r in consumer.consume(1000, 0):
            if r.error() is None:
                ranges.setdefault(r.partition(), []).append(r.offset())
            else:
                print(name, r.error(), file=sys.stderr, flush=True)
        if not ranges:
            continue
        log("read", list(ranges.items()))
        wait_in("commit")
        try:
            is_done = commit([TopicPartition("events", p, offsets[-1] + 1)
                              for p, offsets in ranges.items()])
        except KafkaException:
            if producer is not None:
                raise
            is_done = False
        log("committed" if is_done else "refused", list(ranges.items()))
    consumer.close()


class Member:
    def __init__(self, group, name, **settings):
        self.group, self.name = group, group + "-" + name
        with open(self.name, "w") as out:
            self.process = subprocess.Popen(
                [sys.executable, "-B", __file__, "consume", ",".join(servers),
                 group, self.name, json.dumps(settings)], stdout=out)
        members.append(self)

    def events(self, *kinds):
        with open(self.name) as f:
            return [e for e in (json.loads(line) for line in f
                                if line.endswith("\n")) if e[0] in kinds]

    def owned(self):
        has = set()
        for kind, numbers in self.events("assigned", "revoked", "lost"):
            has = has | set(numbers) if kind == "assigned" else \
                has - set(numbers)
        return has

    def records(self, kind):
        return [(p, offset) for _, ranges in self.events(kind)
                for p, offsets in ranges for offset in offsets]

    def hold(self, step):
        open(self.name + "." + step, "w").close()

    def release(self, step):
        os.remove(self.name + "." + step)

    def commits_again(self):
        count = len(self.events("committed"))
        until(lambda: len(self.events("committed")) > count + 1)

    def leave(self):
        self.process.terminate()
        assert self.process.wait(120) == 0, self.name


def share(*group):
    """Wait until the members have equal numbers of all partitions."""
    until(lambda: all(len(m.owned()) == PARTITIONS // len(group) for m in group)
          and len(set().union(*(m.owned() for m in group))) == PARTITIONS)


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
    subprocess.check_call(["raftctl", "-t", "60s", "wait", "healthy"],
                          stdout=subprocess.DEVNULL)
    subprocess.check_call([os.path.dirname(__file__) + "/kafka_balanced.sh"])
    return a, c, late[0]


def recovery(a, c, e):
    share(a, e)
    until(lambda: all(m.owned() <= {p for p, _ in m.records("read")}
                      for m in (a, e)))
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


def produce(ends):
    producer = Producer({"bootstrap.servers": ",".join(servers),
                         "enable.idempotence": True})
    count = 0
    while not ends.wait(0.2):
        for p in range(PARTITIONS):
            producer.produce("events", b"x", partition=p)
        producer.poll(0)
        count += 1
    assert producer.flush(120) == 0
    return {(p, offset) for p in range(PARTITIONS) for offset in range(count)}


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
    assert libversion()[1] >= 0x020c0000, libversion()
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


if sys.argv[1] == "consume":
    consume(*sys.argv[2:])
else:
    servers, members, result = sys.argv[1:], [], {}
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    try:
        main()
    finally:
        for member in members:
            member.process.kill()

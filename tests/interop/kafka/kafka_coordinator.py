"""kafka_coordinator.py BROKERS STEP...: requests about consumer groups and
transactions, in all their versions.

Each step prints its name and "ok", or the reason for its failure.  The cluster
has one server, whose client socket is in $SOCKET.
"""
import concurrent.futures
import functools
import sys
import time
import traceback

from kafka.record.default_records import DefaultRecordBatchBuilder

import kafka_fields
import kafka_raw as raw
from kafka_compact import BROKERS, check
from kafka_fences import call
from kafka_fields import MESSAGES, expect, versions
from kafka_transactions import as_server, edit_record

# error codes
UNKNOWN_TOPIC, LOADING, INCONSISTENT, INVALID_GROUP = 3, 14, 23, 24
UNKNOWN_MEMBER, COMMIT_SIZE, INVALID, EPOCH = 25, 28, 42, 47
STATE, DISABLED, NOT_EMPTY, NO_GROUP, ID_REQUIRED = 48, 54, 68, 69, 79
UNSTABLE, UNKNOWN_UUID, NO_TRANSACTION, PATTERN = 88, 100, 105, 128


def until(call):
    """Repeat a call until its result is true."""
    end = time.monotonic() + 60
    while not (result := call()):
        assert time.monotonic() < end, "timeout"
        time.sleep(0.05)
    return result


class Client(raw.Client):
    """A client with a topic, which has the name of the test."""

    def __init__(self, name, partitions=2):
        super().__init__(BROKERS)
        self.name = name
        self.call = functools.partial(kafka_fields.ask, self)
        raw.create(self, name, partitions=partitions)
        until(lambda: self.call("ListGroups")["error"] == 0)

    def repeat(self, request, version, fields, **wanted):
        """Retry a request that can get a temporary error."""
        until(lambda: kafka_fields.holds(
            self.call(request, version, **fields), wanted))

    def topic(self, **fields):
        return [{"name": self.name, **fields}]

    def commit(self, version, group, *parts, uuid=None):
        """Commit offsets, and return the set of their errors."""
        got = self.call("OffsetCommit", version, group=group,
                        topics=self.topic(uuid=uuid, parts=parts))
        expect(got, topics=self.topic(uuid=uuid))
        return {p["error"] for p in got["topics"][0]["parts"]}

    def fetch(self, version, group, topics, stable=0):
        got = self.call("OffsetFetch", version, group=group, topics=topics,
                        groups=[{"group": group, "topics": topics}],
                        stable=stable)
        return expect(got["groups"][0], group=group) if version >= 8 else got

    def uuid(self):
        """Learn the UUID of the topic from a group with one offset."""
        check(self.commit(9, self.name, {"number": 0, "offset": 0}), {0})
        return self.fetch(10, self.name, None)["topics"][0]["uuid"]

    def join(self, version, member="", instance=None, group=None):
        return self.call(
            "JoinGroup", version, group=group or self.name, session=600000,
            rebalance=600000, member=member, instance=instance, type="consumer",
            protocols=[{"name": "range", "data": b"wish" * 50}], reason="why")

    def me(self, joined, instance=None):
        return {"group": self.name, "generation": joined["generation"],
                "member": joined["member"], "instance": instance}

    def sync(self, version, me, shares=(), protocol="range"):
        return self.call("SyncGroup", version, **me, type="consumer",
                         protocol=protocol, shares=shares)


class Producer(Client):
    def __init__(self, name, version=None):
        super().__init__(name)
        self.version = version
        self.init()

    def init(self):
        got = expect(self.call("InitProducerId", self.version, id=self.name,
                               timeout=600000), error=0)
        self.ids = {"id": self.name, "producer": got["producer"],
                    "epoch": got["epoch"]}

    def as_producer(self, request, **fields):
        return self.call(request, self.version, **self.ids, **fields)

    def write(self, partition, sequence=0, is_transactional=True):
        """Write two records with transaction version 2; return the error."""
        batch = DefaultRecordBatchBuilder(
            2, 0, is_transactional, self.ids["producer"], self.ids["epoch"],
            sequence, 1000)
        for offset in range(2):
            batch.append(offset, None, None, b"value", [])
        return self.ask(0, 12, [self.name, -1, 30000, [
            [self.name, [[partition, bytes(batch.build())]]]]])[0][0][1][0][1]

    def describe(self):
        return self.call("DescribeTransactions", ids=[self.name])["states"][0]

    def producers(self, *numbers):
        got = self.call("DescribeProducers", topics=self.topic(numbers=numbers))
        return expect(got, topics=self.topic())["topics"][0]["parts"]


# ---- consumer groups --------------------------------------------------------

def offered():
    got = {key: last for key, _, last in raw.Client(BROKERS).ask(18, 0)[1]}
    check({name: got[m[0]] for name, m in MESSAGES.items()},
          {name: m[1] for name, m in MESSAGES.items()})


def find():
    c = Client("find")
    host, port = BROKERS.rsplit(":", 1)
    here = {"error": 0, "message": None, "host": host, "port": int(port)}
    for v in versions("FindCoordinator"):
        for kind in 0, 1:
            expect(c.call("FindCoordinator", v, key="a", kind=kind,
                          keys=["a", "b"]),
                   **here, found=[{"key": key, **here} for key in "ab"])
    expect(c.call("FindCoordinator", kind=2, keys=["share"]),
           found=[{"error": INVALID, "node": -1}])


def first_join(v):
    c = Client("life%d" % v)
    got = c.join(v)
    if v >= 4:
        expect(got, error=ID_REQUIRED, type=None, members=[],
               protocol=None if v >= 7 else "")
        got = c.join(v, got["member"])
    return c, got


def lifetime(v, c, got):
    """Run a group with version v of each request, or with its last one."""
    member = {"member": got["member"], "instance": None, "data": b"wish" * 50}
    names = {"type": "consumer", "protocol": "range"}
    expect(got, error=0, leader=got["member"], skips=0, members=[member],
           **names)
    me = c.me(got)
    if v >= 5:
        expect(c.sync(v, me, protocol="other"), error=INCONSISTENT, type=None)
        expect(c.sync(v, {**me, "member": "x"}, protocol="other"),
               error=UNKNOWN_MEMBER)
    expect(c.sync(v, me, [{"member": me["member"], "data": b"share"}]),
           error=0, data=b"share", **names)
    expect(c.call("Heartbeat", v, **me), error=0)
    expect(c.call("DescribeGroups", v, groups=[c.name, "none"]), groups=[
        {"error": 0, "message": None, "group": c.name, "state": "Stable",
         "members": [{**member, "client": "raw", "share": b"share"}], **names},
        {"error": NO_GROUP if v >= 6 else 0, "state": "Dead"}])
    listed = expect(c.call("ListGroups", v), error=0)["groups"]
    expect({"own": [g for g in listed if g["group"] == c.name]},
           own=[{"type": "consumer", "state": "Stable", "kind": "classic"}])
    c.repeat("DeleteGroups", v, {"groups": [c.name, "none"]},
             groups=[{"group": c.name, "error": NOT_EMPTY},
                     {"error": NO_GROUP}])
    expect(c.call("LeaveGroup", v, **me, members=[
        {"member": "x"}, {"member": me["member"], "reason": "done"}]), error=0,
           members=[{"member": "x", "error": UNKNOWN_MEMBER}, {"error": 0}])
    expect(c.call("Heartbeat", v, **me), error=UNKNOWN_MEMBER)


def lifetimes():
    with concurrent.futures.ThreadPoolExecutor(10) as pool:
        joined = list(pool.map(first_join, versions("JoinGroup")))
    for v, (client, got) in enumerate(joined):
        lifetime(v, client, got)


def static():
    """Restart a static leader, with and without KIP-814."""
    c = Client("static")
    first = c.join(5, instance="pod")
    expect(c.sync(3, c.me(first, "pod"),
                  [{"member": first["member"], "data": b"share"}]), error=0)
    expect(c.join(8, instance="pod"), leader=first["member"], members=[])
    got = c.join(9, instance="pod")
    expect(got, generation=first["generation"], leader=got["member"], skips=1,
           members=[{"member": got["member"], "instance": "pod"}])
    expect(c.sync(5, c.me(got, "pod")), error=0, data=b"share")
    # The leader joins again when it sees new partitions.
    expect(c.join(9, got["member"], "pod"), skips=0,
           generation=first["generation"] + 1)


def offsets():
    c = Client("offsets")
    uuid = c.uuid()
    asked = c.topic(uuid=uuid, numbers=[1, 0, 1])
    for v in versions("OffsetCommit"):
        part = {"number": 1, "offset": 70 + v, "epoch": v % 2, "metadata": "m"}
        check(c.commit(v, "every", part, uuid=uuid), {0})
        # The epoch 1 can come only from another cluster.
        part.update(epoch=0 if v >= 6 and v % 2 == 0 else -1, error=0)
        none = {"number": 0, "offset": -1, "epoch": -1, "error": 0}
        for w in versions("OffsetFetch"):
            expect(c.fetch(w, "every", asked), error=0,
                   topics=c.topic(uuid=uuid, parts=[part, none, part]))
            if w >= 2:
                expect(c.fetch(w, "every", None), error=0,
                       topics=c.topic(uuid=uuid, parts=[part]))
    c.repeat("OffsetDelete", 0,
             {"group": "every", "topics": c.topic(parts=[{"number": 1}])},
             error=0, topics=c.topic(parts=[{"error": 0}]))
    expect(c.fetch(9, "every", None), topics=[])


def batches():
    c = Client("batches")
    uuid = c.uuid()
    for n in range(3):
        check(c.commit(9, "b%d" % n, {"number": 0, "offset": n}), {0})
    asked = c.topic(uuid=uuid, numbers=[0])
    for v in 8, 9, 10:
        expect(c.call("OffsetFetch", v, groups=[]), groups=[])
        expect(c.call("OffsetFetch", v, groups=[
            {"group": "b2", "topics": None},
            {"group": "g" * 256, "topics": asked},
            {"group": "b1", "topics": asked}, {"group": "b0", "topics": []}]),
               groups=[
            {"group": "b2", "topics": c.topic(parts=[{"offset": 2}])},
            {"group": "g" * 256, "error": INVALID_GROUP, "topics": []},
            {"error": 0, "topics": c.topic(parts=[{"offset": 1}])},
            {"group": "b0", "error": 0, "topics": []}])


def unnamed():
    c = Client("unnamed")
    part = {"number": 0, "offset": 7}
    check(c.commit(9, "named", part), {0})
    expect(c.fetch(7, "", None), error=0, topics=[])
    expect(c.call("DescribeGroups", 5, groups=[""]), groups=[{"state": "Dead"}])
    check(c.commit(2, "", part), {0})
    expect(c.fetch(9, "", None), error=0, topics=c.topic(parts=[part]))
    assert "" in [g["group"] for g in c.call("ListGroups")["groups"]]
    expect(c.call("DescribeGroups", groups=[""]),
           groups=[{"error": 0, "group": "", "state": "Empty"}])
    expect(c.call("Heartbeat", group=""), error=INVALID_GROUP)
    check(c.commit(9, "__kafka_empty_group_name", part), {INVALID_GROUP})
    c.repeat("DeleteGroups", 2, {"groups": [""]},
             groups=[{"group": "", "error": 0}])
    expect(c.fetch(7, "", None), error=0, topics=[])


def recreated():
    c = Client("recreated")
    old = c.uuid()
    c.ask(20, 0, [[[c.name]], 30000])
    until(lambda: raw.create(c, c.name) or
          c.commit(9, c.name, {"number": 0, "offset": 0}) == {0})
    new = c.uuid()
    for uuid, error in (new, 0), (old, UNKNOWN_UUID), (bytes(16), UNKNOWN_UUID):
        check(c.commit(10, c.name, {"number": 0, "offset": 5 + error},
                       uuid=uuid), {error})
    asked = [{"uuid": uuid, "numbers": [0]} for uuid in (old, new)]
    expect(c.fetch(10, c.name, asked),
           topics=[{"parts": [{"offset": -1, "error": UNKNOWN_UUID}]},
                   {"parts": [{"offset": 5, "error": 0}]}])


def limits():
    c = Client("limits", 4097)
    parts = [{"number": n, "offset": 1} for n in range(4097)]
    check(c.commit(9, "full", *parts), {COMMIT_SIZE})
    check(c.commit(9, "full", *parts[1:]), {0})
    check(c.commit(9, "full", parts[0]), {COMMIT_SIZE})
    check(c.commit(9, "g" * 255, parts[0]), {0})
    check(c.commit(9, "g" * 256, parts[0]), {INVALID_GROUP})
    expect(c.join(1, group="g" * 256), error=INVALID_GROUP)
    expect(c.fetch(7, "g" * 256, None), error=INVALID_GROUP)


def large():
    """Fetch more offsets than fit into a response, and list their groups."""
    c = Client("large", 150)
    parts = [{"number": n, "offset": 1, "metadata": "m" * 4000}
             for n in range(150)]
    names = ["large%d" % n for n in range(3)]
    for name in names:
        check(c.commit(9, name, *parts), {0})
    got = c.call("OffsetFetch", 8,
                 groups=[{"group": names[0], "topics": None}] * 30)
    check([got["groups"][n]["error"] for n in (0, -1)], [0, LOADING])
    listed = [g["group"] for g in c.call("ListGroups")["groups"]]
    check([name for name in listed if name in names], names)


def acls():
    c = Client("acls")
    acl = {"kind": 2, "name": "t", "pattern": 3, "principal": "User:a",
           "host": "*", "operation": 3, "allows": 3}
    for v in versions("DescribeAcls"):
        expect(c.call("DescribeAcls", v, **acl), error=DISABLED, resources=[])
        for request in "CreateAcls", "DeleteAcls":
            expect(c.call(request, v, acls=[acl] * 2),
                   results=[{"error": DISABLED, "acls": []}] * 2)


# ---- transactions -----------------------------------------------------------

def transactions():
    for v in versions("EndTxn"):
        p = Producer("every%d" % v, v)
        fine = p.topic(parts=[{"number": 1, "error": 0}])
        part = {"number": 1, "offset": 9, "epoch": 0, "metadata": "m"}
        expect(p.as_producer("AddPartitionsToTxn", topics=p.topic(numbers=[1])),
               topics=fine)
        expect(p.as_producer("AddOffsetsToTxn", group=p.name), error=0)
        expect(p.as_producer("TxnOffsetCommit", group=p.name,
                             topics=p.topic(parts=[part])), topics=fine)
        asked = p.topic(numbers=[1])
        expect(p.fetch(9, p.name, asked, stable=1), topics=p.topic(
            parts=[{"offset": -1, "epoch": -1, "error": UNSTABLE}]))
        expect(p.as_producer("EndTxn", commits=1), error=0, epoch=1)
        expect(p.fetch(9, p.name, asked, stable=1), topics=p.topic(
            parts=[{**part, "epoch": 0 if v >= 2 else -1}]))


def plain():
    p = Producer("plain")
    check([p.write(0, 0, False), p.write(0, 2), p.write(0, 4, False)],
          [0, 0, STATE])
    Producer("plain")
    check(p.write(1, 0, False), EPOCH)


def find_hanging(p):
    """Follow kafka-transactions.sh, and return partitions and offsets."""
    found = []
    for part in p.producers(0, 1):
        for w in expect(part, error=0)["producers"]:
            if w["first"] < 0:
                continue
            got = p.call("ListTransactions", producers=[w["producer"]])
            listed = expect(got, error=0)["states"]
            states = p.call("DescribeTransactions",
                            ids=[s["id"] for s in listed])["states"]
            if not any(t["name"] == p.name and part["number"] in t["numbers"]
                       for s in states for t in s["topics"]):
                found.append((part["number"], w["first"]))
    return found


def hanging():
    p = Producer("hanging")
    expect(p.describe(), error=0, state="Empty", timeout=600000, start=-1,
           topics=[], **p.ids)
    before = time.time() * 1000
    check([p.write(1, 0, False), p.write(1, 2)], [0, 0])
    start = expect(p.describe(), state="Ongoing",
                   topics=p.topic(numbers=[1]))["start"]
    parts = p.producers(0, 1, 2)
    expect({"parts": parts}, parts=[
        {"error": 0, "producers": []},
        {"producers": [{**p.ids, "sequence": 3, "first": 2}]},
        {"error": UNKNOWN_TOPIC}])
    assert before - 1000 < start <= time.time() * 1000, start
    assert abs(parts[1]["producers"][0]["time"] - before) < 600000, parts
    check(find_hanging(p), [])
    # The record forgets its transaction, as after a recovery of group 1.
    edit_record(p.name, lambda f: f[:6] + ["ready", "0"])
    check(find_hanging(p), [(1, 2)])


def filters():
    idle, busy = Producer("filter-idle"), Producer("filter-busy")
    check(busy.write(0), 0)

    def ids(version=None, **fields):
        got = expect(idle.call("ListTransactions", version, **fields), error=0)
        return [s["id"][7:] for s in got["states"] if s["id"][:7] == "filter-"]

    for v in versions("ListTransactions"):
        check(ids(v), ["busy", "idle"])
        check(ids(v, states=["Ongoing", "Dead"]), ["busy"])
        check(ids(v, producers=[2**62, idle.ids["producer"], 0]), ["idle"])
    expect(idle.call("ListTransactions", states=["ongoing"]),
           unknown=["ongoing"], states=[])
    until(lambda: ids(duration=0) == ["busy"])
    check(ids(duration=3600000), [])
    check([ids(pattern=p) for p in (r"\w+-i.*", "filter", "x|.*busy", "")],
          [["idle"], [], ["busy"], ["busy", "idle"]])
    check(ids(pattern=r"\pL{1,20}-idle"), ["idle"])
    Producer("filter-\u00e9")
    check(ids(pattern="filter-."), ["\u00e9"])
    expect(idle.call("ListTransactions", pattern=r"\pL{1,20}"), error=PATTERN)
    Producer("filter-" + "a" * 60)
    check(ids(pattern=r"filter-(a+)+\d"), [])
    # IDs of the greatest length fail no pattern.  A costly one shortens pages.
    longest = ["%0248d" % n for n in range(60)] + ["\u00e9" * 124]
    record = "%d 0 -1 -1 1000 %d ready 0" % (2**41, time.time())
    as_server("txn", {"then": [
        {"put": {"key": "raftkit/transactions/filter-" + n, "value": record}}
        for n in longest[1:]]})
    for extra, error in ("", 0), ("0", INVALID):
        expect(idle.call("InitProducerId", id="filter-" + longest[0] + extra,
                         timeout=600000), error=error)
    check(ids(pattern=r"[\w.-]{1,254}\d"), longest[:-1])
    check(ids(pattern=r"\pL+-\pL{2}\pL+", producers=[2**41]), longest[-1:])
    for pattern in "(", "(?!x).*", "(abcdefghij){1000}":
        expect(idle.call("ListTransactions", pattern=pattern), error=PATTERN,
               states=[])
    expect(idle.call("DescribeTransactions", ids=["none", "", busy.name]),
           states=[{"error": NO_TRANSACTION}, {"error": INVALID}, {"error": 0}])


def ending():
    """Keep the start of a transaction, and report how it ends."""
    p = Producer("ending")
    check(p.write(0), 0)
    began = int(time.time()) - 100
    edit_record(p.name, lambda f: f[:5] + [str(began)] + f[6:])
    expect(p.as_producer("AddPartitionsToTxn", topics=p.topic(numbers=[1])),
           topics=p.topic(parts=[{"error": 0}]))
    expect(p.describe(), start=began * 1000, topics=p.topic(numbers=[0]))
    # Group 99 cannot be asked for its partitions, and its note stays.  Without
    # a record of the group, the next poll would delete the note.
    as_server("put", "raftkit/groups/99", "far 1 7=unix:/nowhere")
    as_server("put", "raftkit/topics/far", "0 0 3=99")
    edit_record(p.name, lambda f: f[:8] + ["99"] + f[8:])
    near = p.topic(numbers=[0])
    expect(p.describe(), topics=near)
    edit_record(p.name, lambda f: f[:-1] + ["+"])
    far = [{"name": "far", "numbers": [0, 1, 2]}]
    expect(p.describe(), topics=near + far)
    expect(p.as_producer("EndTxn", commits=0), error=0)
    expect(p.describe(), state="PrepareAbort", topics=far)
    q = Producer("ended")
    check(q.write(0), 0)
    expect(q.as_producer("EndTxn", commits=1), error=0)
    expect(q.describe(), state="CompleteCommit", start=-1, topics=[])
    expect(q.producers(0)[0], producers=[{"first": -1}])


def pages():
    """Describe more producers and IDs than fit on a page."""
    p = Producer("pages")
    batches = []
    for producer in range(1, 502):
        batch = DefaultRecordBatchBuilder(2, 0, 0, producer, 0, 0, 1000)
        batch.append(0, None, None, b"", [])
        batches.append([0, bytes(batch.build())])
    p.ask(0, 7, [None, -1, 30000, [[p.name, batches]]])
    check([w["producer"] for w in p.producers(0)[0]["producers"]],
          list(range(1, 502)))
    record = "%d 0 -1 -1 1000 %d ready 0" % (2**40, time.time())
    for first in range(0, 300, 100):
        as_server("txn", {"then": [
            {"put": {"key": "raftkit/transactions/page%d" % n, "value": record}}
            for n in range(first, first + 100)]})
    check(len(p.call("ListTransactions", producers=[2**40])["states"]), 300)


def early():
    """Early releases did not store the producer of a transaction."""
    p = Producer("early")
    check(p.write(0, 0, False), 0)
    call("stream.append", p.name, 0, "batch",
         {"owner": p.name, "transaction": 1, "timeout_ms": 600000})
    expect(p.producers(0)[0], error=0,
           producers=[{"first": -1}, {"producer": -1, "first": 2}])


def run(step, steps=globals()):
    try:
        steps[step]()
        return step + " ok"
    except Exception as e:
        return "%s failed in lines %s: %r" % (step, [
            f.lineno for f in traceback.extract_tb(e.__traceback__)
            if f.filename == steps["__file__"]], e)


if __name__ == "__main__":
    print("\n".join(map(run, sys.argv[2:])))

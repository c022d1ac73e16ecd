"""kafka_heartbeats.py BROKERS STEP...: the consumer protocol of KIP-848.

Each step prints its name and "ok", or the reason for its failure.
"""
import struct
import sys

import kafka_coordinator as base
import kafka_raw as raw
from kafka_compact import check
from kafka_coordinator import INVALID, NO_GROUP, NOT_EMPTY, PATTERN
from kafka_coordinator import UNKNOWN_MEMBER, until
from kafka_fields import expect

GENERATION, REBALANCING, FENCED_INSTANCE, SUBSCRIBED = 22, 27, 82, 86
FENCED, UNRELEASED, ASSIGNOR, STALE = 110, 111, 112, 113
NOT_COORDINATOR = 16


class Member:
    """A consumer that gives up its revoked partitions in the next request."""

    def __init__(self, client, name, version=1, **settings):
        self.client, self.id, self.version = client, name, version
        self.settings = {"names": [client.name], "rebalance": 600000,
                         **settings}
        self.instance = self.settings.pop("instance", None)
        self.epoch, self.has = 0, []

    def send(self, **fields):
        return self.client.call("ConsumerGroupHeartbeat", self.version, **{
            "group": self.client.name, "member": self.id, "epoch": self.epoch,
            "instance": self.instance, "names": None, "owned": self.has,
            **(self.settings if self.epoch == 0 else {}), **fields})

    def beat(self, **fields):
        got = expect(self.send(**fields), error=0)
        self.id, self.epoch = got["member"], got["epoch"]
        self.has = got["assignment"]["topics"]
        return self.numbers()

    def numbers(self):
        return sorted(n for t in self.has for n in t["numbers"])

    def commit(self, number, epoch=None):
        return commit(self.client, self.id, epoch or self.epoch, number)


def commit(c, member, epoch, number):
    return c.call("OffsetCommit", 9, group=c.name, generation=epoch,
                  member=member, topics=c.topic(parts=[
                      {"number": number, "offset": 7}])
                  )["topics"][0]["parts"][0]["error"]


def joined(c, name, count, **settings):
    member = Member(c, name, **settings)
    until(lambda: len(member.beat()) == count)
    return member


def describe(c, version=None):
    return c.call("ConsumerGroupDescribe", version,
                  groups=[c.name])["groups"][0]


def handover():
    c = base.Client("handover")
    a = joined(c, "", 2, version=0)
    first = a.epoch
    b = joined(c, "b", 0)
    kept, = a.beat()
    moved = 1 - kept
    check((b.beat(), b.commit(moved), a.commit(moved)),
          ([], UNKNOWN_MEMBER, 0))
    expect(describe(c), state="Reconciling")
    check((a.beat(owned=None), b.beat()), ([kept], []))
    a.beat()
    before = b.epoch
    check((b.beat(), a.epoch), ([moved], first))
    check((a.commit(moved), a.commit(kept)), (UNKNOWN_MEMBER, 0))
    check((b.commit(moved, before), b.commit(moved)), (STALE, 0))
    check(b.beat(epoch=before), [moved])  # the response was lost
    expect(b.send(epoch=b.epoch + 1), error=FENCED)
    expect(b.send(epoch=-1), error=0, epoch=-1, assignment=None)
    check((b.send()["error"], b.commit(moved)), (UNKNOWN_MEMBER,) * 2)
    check(a.beat(), [0, 1])
    check((a.commit(kept, first), a.commit(moved, first)), (0, STALE))
    a.send(epoch=-1)
    check(a.commit(kept), UNKNOWN_MEMBER)


def mistakes():
    c = base.Client("mistakes")
    for error, fields in (
            (INVALID, {"member": ""}), (INVALID, {"epoch": -3}),
            (INVALID, {"epoch": -2}), (INVALID, {"rebalance": -1}),
            (INVALID, {"names": None}), (INVALID, {"instance": ""}),
            (ASSIGNOR, {"assignor": "sticky"}), (PATTERN, {"pattern": "("}),
            (UNKNOWN_MEMBER, {"epoch": 5})):
        expect(Member(c, "a").send(**fields), error=error)
    expect(describe(c), error=NO_GROUP)


def restarts():
    c = base.Client("restarts")
    a, b = joined(c, "a", 2, instance="one"), joined(c, "b", 0)
    until(lambda: [len(a.beat()), len(b.beat())] == [1, 1])
    again = Member(c, "again", instance="one")
    expect(again.send(), error=UNRELEASED)
    expect(a.send(epoch=-2), error=0, epoch=-2)
    check((len(b.beat()), a.commit(*a.numbers())), (1, UNKNOWN_MEMBER))
    check(again.beat(), a.numbers())
    expect(a.send(), error=FENCED_INSTANCE)
    expect(c.call("LeaveGroup", group=c.name, members=[{"instance": "one"}]),
           members=[{"error": 0}])
    check(b.beat(), [0, 1])


def patterns():
    c = base.Client("pattern")
    a = joined(c, "a", 2, names=[], pattern="pattern(-[a-z]+)?")
    raw.create(c, "pattern-1", "a-pattern", partitions=5)
    raw.create(c, "pattern-new")
    until(lambda: a.beat() == [0, 0, 1])
    expect(c.call("OffsetDelete", group=c.name,
                  topics=c.topic(parts=[{"number": 0}])),
           topics=c.topic(parts=[{"error": SUBSCRIBED}]))
    raw.delete(base.BROKERS, "pattern-new")
    until(lambda: a.beat() == [0, 1])
    until(lambda: a.beat(pattern="") == [])
    until(lambda: a.beat(pattern=r"^([a-z0-9]+[-._]?)+\.[\w-.]+") == [])
    raw.create(c, "inventory-service-retries", "x" * 249, "orders.eu-west")
    until(lambda: a.beat() == [0])
    until(lambda: a.beat(pattern="(x+x+)+[yz]") == [])
    until(lambda: a.beat(pattern=r"(?<area>\w+)*\.eu.*") == [0])
    expect(a.send(pattern="a(?!b)"), error=PATTERN, message=(
        "the pattern must have the syntax of RE2, without lookarounds and "
        "backreferences: invalid perl operator: (?!"))


def replaced():
    c = base.Client("replaced")
    a = joined(c, "a", 2)
    old = a.has
    raw.delete(base.BROKERS, c.name)
    raw.create(c, c.name, partitions=3)
    check((a.commit(0), a.commit(2)), (UNKNOWN_MEMBER,) * 2)
    until(lambda: a.beat() != [0, 1])
    check((a.has, a.beat(owned=old), a.commit(0)), ([], [], UNKNOWN_MEMBER))
    until(lambda: a.beat() == [0, 1, 2])
    expect(c.fetch(9, c.name, c.topic(numbers=[0])),
           topics=c.topic(parts=[{"offset": 0}]))
    check(a.commit(0), 0)
    expect(c.fetch(9, c.name, c.topic(numbers=[0, 2])),
           topics=c.topic(parts=[{"offset": 7}, {"offset": 0}]))
    # A client that has never seen the old topic reports only on demand.
    raw.delete(base.BROKERS, c.name)
    raw.create(c, c.name, partitions=2)
    until(lambda: a.send(owned=None)["error"] == NOT_COORDINATOR)
    expect(a.send(owned=None), error=0)
    until(lambda: a.beat(owned=[]) == [0, 1])


def described():
    c = base.Client("described")
    a = joined(c, "a", 2, assignor="range", rack="r", instance="i")
    topics = [{"uuid": a.has[0]["uuid"], "name": c.name, "numbers": [0, 1]}]
    for v in 0, 1:
        expect(describe(c, v), error=0, state="Stable", assignor="range",
               members=[{"member": "a", "instance": "i", "rack": "r",
                         "epoch": a.epoch, "names": [c.name], "pattern": None,
                         "assignment": {"topics": topics}, "kind": 1,
                         "target": {"topics": topics}}])
    group, = c.call("DescribeGroups", groups=[c.name])["groups"]
    check(numbers_in(group["members"][0]["share"]), [0, 1])
    listed = c.call("ListGroups", kinds=["consumer"])["groups"]
    assert {"group": c.name, "type": "consumer", "state": "Stable",
            "kind": "consumer"} in listed
    expect(c.call("DeleteGroups", groups=[c.name]),
           groups=[{"error": NOT_EMPTY}])


def types():
    c = base.Client("types")

    def reported():
        listed, = [g for g in c.call("ListGroups")["groups"]
                   if g["group"] == c.name]
        one, = c.call("DescribeGroups", groups=[c.name])["groups"]
        return listed["type"], one["type"], one["state"]

    check((commit(c, "", -1, 0), reported()), (0, ("", "", "Empty")))
    joined(c, "a", 2).send(epoch=-1)
    check((commit(c, "", -1, 0), reported()),
          (0, ("consumer", "consumer", "Empty")))


def in_transaction():
    p = base.Producer("offsets")
    a = joined(p, "a", 2)
    joined(p, "b", 0)
    kept, = a.beat()
    a.beat()
    for number, error in (1 - kept, GENERATION), (kept, 0):
        expect(p.as_producer(
            "TxnOffsetCommit", group=p.name, generation=a.epoch, member="a",
            topics=p.topic(parts=[{"number": number, "offset": 7}])),
            topics=p.topic(parts=[{"error": error}]))


# ---- with classic members ---------------------------------------------------

def pack(c, numbers):
    """Encode a list with the client's topic."""
    return struct.pack(">ih", 1, len(c.name)) + c.name.encode() + (
        b"" if numbers is None else
        struct.pack(">%di" % (1 + len(numbers)), len(numbers), *numbers))


def numbers_in(share):
    if share[2:6] == bytes(4):
        return []
    at = 8 + share[7]
    return list(struct.unpack_from(">%di" % share[at + 3], share, at + 4))


def join_classic(c, member="", owned=(), protocol="range", data=b""):
    """Join and sync.  As the leader, take both partitions."""
    got = expect(c.call(
        "JoinGroup", 3, group=c.name, session=600000, rebalance=600000,
        member=member, type="consumer", protocols=[{
            "name": protocol,
            "data": b"\0\1" + pack(c, None) + bytes(4) + pack(c, owned)}]),
        error=0, protocol=protocol)
    share = bytes(2) + pack(c, [0, 1]) + struct.pack(">i", len(data)) + data
    shares = [{"member": m["member"], "data": share} for m in got["members"]]
    me = c.me(got)
    return me, numbers_in(expect(c.sync(5, me, shares, protocol),
                                 error=0)["data"]), bool(shares)


def mixed():
    c = base.Client("mixed")
    me, _, _ = join_classic(c)

    def state(number):
        return (c.call("Heartbeat", **me)["error"],
                commit(c, me["member"], me["generation"], number))

    new = joined(c, "new", 0)
    check(state(0), (REBALANCING, 0))
    me, (kept,), leads = join_classic(c, me["member"], [0, 1])
    check((leads, new.beat(), state(1 - kept)), (False, [], (REBALANCING, 0)))
    me, _, _ = join_classic(c, me["member"], [kept])
    check((new.beat(), state(1 - kept)), ([1 - kept], (0, REBALANCING)))
    new.send(epoch=-1)
    until(lambda: describe(c)["error"] == NO_GROUP)
    check(state(kept), (REBALANCING, 0))
    check(join_classic(c, me["member"])[1:], ([0, 1], True))
    expect(c.fetch(9, c.name, c.topic(numbers=[0, 1])),
           topics=c.topic(parts=[{"offset": 7}] * 2))


def custom():
    c = base.Client("custom")
    me, _, _ = join_classic(c, protocol="stream", data=b"tasks")
    expect(Member(c, "new").send(), error=NO_GROUP)
    expect(c.call("Heartbeat", **me), error=0)


if __name__ == "__main__":
    print("\n".join(base.run(step, globals()) for step in sys.argv[2:]))

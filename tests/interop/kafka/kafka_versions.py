#!/usr/bin/python3
"""kafka_versions.py: check the values of all versions of the requests for
records and topics, and the IDs of topics.

usage: kafka_versions.py CASE BROKER [ARGUMENT]

The cases are the functions in CASES.  A case prints its result, or "ok"."""
import struct
import sys
import time

from kafka_fields import exchange, expect
from kafka_raw import Client, pack_batch, put

# The rows have the format of MESSAGES in kafka_fields.py.
TOPIC = "name:s@0-12 id:U@13"
APIS = {
    "Produce": (
        0, 13, 9,
        f"txn:s?@3 acks:h timeout:i topics[ {TOPIC} parts[ part:i data:B ] ]",
        f"topics[ {TOPIC} parts[ part:i error:h offset:q time:q@2 start:q@5 "
        "faults[ index:i text:s? ]@8 text:s?@8 ] ] throttle:i@1"),
    "Fetch": (
        1, 18, 12,
        "replica:i@0-14 wait:i least:i most:i@3 isolation:b@4 session:i@7 "
        f"session_epoch:i@7 topics[ {TOPIC} parts[ part:i epoch:i@9 offset:q "
        f"last_epoch:i@12 start:q@5 most:i ] ] forgotten[ {TOPIC} parts:i* ]@7 "
        "rack:s@11",
        f"throttle:i@1 error:h@7 session:i@7 topics[ {TOPIC} parts[ part:i "
        "error:h end:q stable:q@4 start:q@5 aborted[ producer:q first:q ]?@4 "
        "preferred:i@11 data:B ] ]"),
    "ListOffsets": (
        2, 11, 6,
        "replica:i isolation:b@2 topics[ name:s parts[ part:i epoch:i@4 "
        "time:q count:i@0-0 ] ] timeout:i@10",
        "throttle:i@2 topics[ name:s parts[ part:i error:h offsets:q*@0-0 "
        "time:q@1 offset:q@1 epoch:i@4 ] ]"),
    "Metadata": (
        3, 13, 9,
        "topics[ id:U@10 name:s ] create:b@4 cluster_operations:b@8-10 "
        "operations:b@8",
        "throttle:i@3 brokers[ node:i host:s port:i rack:s?@1 ] cluster:s?@2 "
        "controller:i@1 topics[ error:h name:s? id:U@10 internal:b@1 parts[ "
        "error:h part:i leader:i epoch:i@7 replicas:i* insync:i* offline:i*@5 "
        "] operations:i@8 ] operations:i@8-10 error:h@13"),
    "CreateTopics": (
        19, 7, 5,
        "topics[ name:s count:i replicas:h assigned[ part:i nodes:i* ] "
        "configs[ name:s value:s? ] ] timeout:i validate:b@1",
        "throttle:i@2 topics[ name:s id:U@7 error:h text:s?@1 count:i@5 "
        "replicas:h@5 configs[ name:s value:s? fixed:b source:b secret:b ]?@5 "
        "]"),
    "DeleteTopics": (
        20, 6, 4, "topics[ name:s? id:U ]@6 names:s*@0-5 timeout:i",
        "throttle:i@1 topics[ name:s? id:U@6 error:h text:s?@5 ]"),
    "DeleteRecords": (
        21, 2, 2, "topics[ name:s parts[ part:i offset:q ] ] timeout:i",
        "throttle:i topics[ name:s parts[ part:i start:q error:h ] ]"),
    "OffsetForLeaderEpoch": (
        23, 4, 4,
        "replica:i@3 topics[ name:s parts[ part:i current:i@2 epoch:i ] ]",
        "throttle:i@2 topics[ name:s parts[ error:h part:i epoch:i@1 end:q ] ]"
    ),
    "DescribeLogDirs": (
        35, 4, 2, "topics[ name:s parts:i* ]",
        "throttle:i error:h@3 dirs[ error:h path:s topics[ name:s parts[ "
        "part:i size:q lag:q future:b ] ] total:q@4 usable:q@4 ]"),
    "CreatePartitions": (
        37, 3, 2,
        "topics[ name:s count:i assigned[ nodes:i* ] ] timeout:i validate:b",
        "throttle:i topics[ name:s error:h text:s? ]"),
    "ElectLeaders": (
        43, 2, 2, "kind:b@1 topics[ name:s parts:i* ] timeout:i",
        "throttle:i error:h@1 topics[ name:s parts[ part:i error:h text:s? ] ]"
    ),
    "DescribeClientQuotas": (
        48, 1, 1, "filters[ entity:s kind:b name:s? ] strict:b",
        "throttle:i error:h text:s? entries[ name:s ]?"),
    "ListConfigResources": (
        74, 1, 0, "kinds:b*@1", "throttle:i error:h found[ name:s kind:b@1 ]"),
    "DescribeCluster": (
        60, 2, 0, "operations:b kind:b@1 fenced:b@2",
        "throttle:i error:h text:s? kind:b@1 cluster:s controller:i "
        "brokers[ node:i host:s port:i rack:s? fenced:b@2 ] operations:i"),
}
NO_ID = bytes(16)
UNKNOWN_TOPIC, DENIED, UNSUPPORTED, UNKNOWN_ID = 3, 29, 35, 100
NOW = int(time.time()) * 1000


def ask(api, version=None, **values):
    """Send a request, by default in its highest version."""
    return exchange(CLIENT, APIS[api], version, values, client_id=None,
                    missing=0)


def each_version(api):
    return range(APIS[api][1] + 1)


def create(name, count=1):
    got = ask("CreateTopics", topics=[dict(name=name, count=count, replicas=1)])
    expect(got["topics"][0], error=0)
    return dict(name=name, id=got["topics"][0]["id"])


def describe(version=None, **topic):
    return ask("Metadata", version, topics=[topic])["topics"][0]


def delete(**topic):
    return ask("DeleteTopics", topics=[{"name": None, **topic}])["topics"][0]


def ask_part(api, topic, part, version=None, **values):
    got = ask(api, version, topics=[dict(topic, parts=[part])], **values)
    expect(got["topics"][0], **topic)
    return got["topics"][0]["parts"][0]


def produce(topic, data, part=0, version=None):
    return ask_part("Produce", topic, dict(part=part, data=data), version,
                    txn=None, acks=-1, timeout=30000)


def fetch(topic, offset=0):
    return ask_part("Fetch", topic, dict(offset=offset, most=10000), most=10000)


def search(topic, stamp, version=None):
    return ask_part("ListOffsets", topic, dict(time=stamp, count=1), version)


def trim(topic, offset, version=None):
    return ask_part("DeleteRecords", topic, dict(offset=offset), version)


def records():
    topic = create("records", 2)
    for v in each_version("Produce"):
        expect(produce(topic, pack_batch([NOW + v]), version=v), part=0,
               error=0, offset=v, time=-1, start=0, faults=[], text=None)
    end = v + 1
    for v in each_version("DeleteRecords"):
        expect(trim(topic, v + 1, v), part=0, error=0, start=v + 1)
    start = v + 1
    last = pack_batch([NOW + end - 1])
    for v in each_version("Fetch"):
        parts = [dict(part=1, most=999), dict(offset=end - 1, most=999),
                 dict(part=2)]
        got = ask("Fetch", v, most=999, forgotten=[dict(topic, parts=[1, 2])],
                  topics=[dict(topic, parts=[]), dict(topic, parts=parts)])
        expect(got, error=0, session=0)
        expect(got["topics"][0], **topic)
        idle, full, missing = got["topics"][0]["parts"]
        expect(idle, part=1, error=0, end=0, stable=0, start=0, data=b"")
        expect(full, part=0, error=0, end=end, stable=end, start=start,
               aborted=None, preferred=-1)
        expect(missing, part=2, error=UNKNOWN_TOPIC, data=b"")
        assert full["data"][:8] == struct.pack(">q", end - 1)
        assert v < 4 or full["data"][12:] == bytes(4) + last[16:], "epoch"
    for v in each_version("ListOffsets"):
        expect(search(topic, NOW + 5, v), error=0, offset=5, time=NOW + 5,
               offsets=[5], epoch=-1)
        for stamp, since, offset in ((-1, 0, end), (-2, 0, start),
                                     (-4, 8, start), (-5, 9, -1), (-6, 11, -1),
                                     (-7, 99, -1)):
            expect(search(topic, stamp, v), time=-1,
                   error=0 if v >= since else UNSUPPORTED,
                   offset=offset if v >= since else -1)
    for v in each_version("OffsetForLeaderEpoch"):
        expect(ask_part("OffsetForLeaderEpoch", topic, dict(part=1), v),
               part=1, error=0, epoch=0, end=2**63 - 1)
        expect(ask_part("OffsetForLeaderEpoch", topic, dict(part=2), v),
               part=2, error=UNKNOWN_TOPIC, epoch=-1, end=-1)
    for v in each_version("DescribeLogDirs"):
        got = ask("DescribeLogDirs", v, topics=[dict(topic, parts=[1])])
        expect(got, error=0)
        expect(got["dirs"][0], error=0, total=-1, usable=-1, topics=[dict(
            name="records", parts=[dict(part=1, size=0, lag=0, future=0)])])


def topics():
    for v in each_version("CreateTopics"):
        new = dict(name=f"made-{v}", count=2, replicas=1,
                   configs=[dict(name="retention.ms", value="5000")])
        bad = dict(new, name="bad", assigned=[dict(part=0, nodes=[1])])
        bad, made = ask("CreateTopics", v, topics=[bad, new])["topics"]
        expect(bad, error=39, id=NO_ID, count=-1, replicas=-1)
        expect(made, name=new["name"], error=0, text=None, count=2, replicas=1,
               id=describe(name=new["name"])["id"])
        assert v < 5 or dict(name="retention.ms", value="5000", fixed=0,
                             source=1, secret=0) in made["configs"]
    several = [dict(new, name=name) for name in ("twice", "once", "twice")]
    got = ask("CreateTopics", topics=several)["topics"]
    assert sorted((t["name"], t["error"]) for t in got) == [
        ("once", 0), ("twice", 42)], got
    expect(describe(name="twice"), error=UNKNOWN_TOPIC)
    for v in each_version("CreatePartitions"):
        more = dict(name=made["name"], count=v + 3, assigned=None)
        bad = dict(more, assigned=[dict(nodes=[12345])])
        bad, got = ask("CreatePartitions", v, topics=[bad, more])["topics"]
        expect(bad, error=39)
        expect(got, name=made["name"], error=0, text=None)
    for v in each_version("Metadata"):
        got = ask("Metadata", v, topics=[dict(name=made["name"])])
        node = got["brokers"][0]["node"]
        expect(got, error=0, controller=node, operations=-2**31)
        expect(got["topics"][0], error=0, name=made["name"], id=made["id"])
        expect(got["topics"][0]["parts"][-1], part=more["count"] - 1, error=0,
               leader=node, epoch=0 if v <= 9 else -1, replicas=[node],
               offline=[])
    listed = ask("Metadata", topics=None)["topics"]
    assert describe(name=made["name"]) in listed
    for v in each_version("DeleteTopics"):
        names = [f"made-{v}", "missing"]
        uuid = describe(name=names[0])["id"]
        got, missing = ask("DeleteTopics", v, names=names,
                           topics=[dict(name=n) for n in names])["topics"]
        expect(got, name=names[0], id=uuid, error=0, text=None)
        expect(missing, name="missing", id=NO_ID, error=UNKNOWN_TOPIC)


def cluster():
    known = ask("Metadata")
    for v in each_version("DescribeCluster"):
        expect(ask("DescribeCluster", v, operations=1, kind=1, fenced=1),
               error=0, text=None, kind=1, cluster=known["cluster"],
               controller=known["controller"], operations=-2**31,
               brokers=[dict(b, fenced=0) for b in known["brokers"]])
    expect(ask("DescribeCluster", kind=2), error=114)
    expect(ask("DescribeCluster", kind=3), error=115)


def racks():
    """Print the racks of Metadata, which DescribeCluster must share."""
    cluster()
    return [b["rack"] for b in ask("Metadata")["brokers"]]


def elections():
    topic = create("elected", 2)
    asked = [dict(topic, parts=[1, 2]), dict(name="missing", parts=[0])]
    for v in each_version("ElectLeaders"):
        expect(ask("ElectLeaders", v, kind=v % 2, topics=asked), error=0,
               topics=[dict(name="elected", parts=[
                   dict(part=1, error=84), dict(part=2, error=UNKNOWN_TOPIC)]),
                   dict(name="missing", parts=[dict(error=UNKNOWN_TOPIC)])])
        got = expect(ask("ElectLeaders", v, topics=None), error=0)
        assert dict(name="elected", parts=[]) in got["topics"], got
    expect(ask("ElectLeaders", kind=2, topics=asked[1:]), error=42,
           topics=[dict(parts=[dict(error=42)])])


def quotas():
    user, ip = dict(entity="user", kind=2), dict(entity="ip", kind=1)
    for v in each_version("DescribeClientQuotas"):
        for error, filters in (
                (0, []), (0, [ip]),
                (0, [user, dict(entity="client-id", name="a")]),
                (42, [user, user]), (42, [user, ip]), (42, [dict(kind=2)]),
                (42, [dict(user, kind=0)]), (42, [dict(user, name="a")]),
                (42, [dict(user, kind=3)]),
                (UNSUPPORTED, [dict(user, entity="group")])):
            expect(ask("DescribeClientQuotas", v, filters=filters),
                   error=error, entries=[])


def resources():
    def found(*kinds):
        got = expect(ask("ListConfigResources", kinds=kinds), error=0)
        return sorted((r["kind"], r["name"]) for r in got["found"])

    change = [32, "idle", [["consumer.session.timeout.ms", "50000"]]]
    assert CLIENT.ask(33, 2, [[change], 0])[1][0][0] == 0
    listed = ask("Metadata", topics=None)["topics"]
    names = sorted((2, t["name"]) for t in listed)
    assert names and found(2, 2) == names
    assert found(32, 16, 8) == [(32, "idle")]
    assert found() == [*names, (4, "1"), (32, "idle")]
    expect(ask("ListConfigResources", 0), error=0, found=[])
    for kind in 0, 1, 6, 64, -128:
        expect(ask("ListConfigResources", kinds=[2, kind]), error=UNSUPPORTED,
               found=[])


def settings():
    """Print the message for an unknown setting."""
    def make(**configs):
        return ask("CreateTopics", topics=[dict(
            name="newest", count=1, replicas=1,
            configs=[dict(name=k, value=v) for k, v in configs.items()])])

    size = "max.decompressed.message.bytes"
    expect(make(**{size: "2147483640"}), topics=[dict(error=40)])
    expect(make(**{"a" + "\xe4" * 9000: "1"}), topics=[dict(error=40)])
    refused = expect(make(**{"retention.days": "1"})["topics"][0], error=40)
    given = {size: "2147483639", "errors.deadletterqueue.group.enable": "true"}
    made = expect(make(**given)["topics"][0], error=0)
    assert given == {c["name"]: c["value"] for c in made["configs"]
                     if c["source"] == 1}
    return refused["text"]


def java():
    """Java's consumer stops updating its metadata after a null name."""
    data = CLIENT.pack(18, 3)[4:] + b"\0"  # the tags of the header
    data += put("ss", ["apache-kafka-java", "4.4.0"], compact=True)
    CLIENT.socket.sendall(struct.pack(">i", len(data)) + data)
    CLIENT.answer()
    topic = create("java")
    expect(delete(id=topic["id"]), error=0)
    expect(describe(id=topic["id"], name=None), error=UNKNOWN_ID, name="")


def factors():
    """Use a cluster with stream groups of three replicas and of one."""
    def counts(name):
        parts = describe(name=name)["parts"]
        return {len(p["replicas"]) for p in parts}

    def wait_for_counts(name, wanted):
        deadline = time.monotonic() + 60
        while counts(name) != wanted:
            assert time.monotonic() < deadline, (name, counts(name))
            time.sleep(0.1)

    def make(name, factor):
        new = dict(name=name, count=8, replicas=factor)
        return ask("CreateTopics", topics=[new])["topics"][0]

    expect(make("copies", -1), error=0)
    wait_for_counts("copies", {1, 3})
    expect(make("copies-4", 4), error=38)
    for factor in 1, 2, 3:
        name = f"copies-{factor}"
        made = expect(make(name, factor), error=0, replicas=factor)
        settings = {c["name"]: c["value"] for c in made["configs"]}
        assert int(settings["min.insync.replicas"]) <= factor
        change = [2, name, [["flush.ms", "7"]]]
        assert CLIENT.ask(33, 2, [[change], 0])[1][0][0] == 0
        expect(ask("CreatePartitions", topics=[dict(name=name, count=16)]),
               topics=[dict(error=0)])
        wait_for_counts(name, {factor})


def expect_refused(uuid, error):
    """Send each request that can have an ID.  No response may have a name."""
    topic = dict(id=uuid)
    expect(produce(topic, pack_batch([NOW])), error=error)
    expect(fetch(topic), error=error, data=b"")
    expect(describe(id=uuid, name=None), error=error, name=None, id=uuid)
    expect(delete(id=uuid), error=error, name=None, id=uuid)


def replaced():
    old = create("replaced")
    expect(produce(old, pack_batch([NOW])), error=0)
    expect(describe(id=old["id"], name=None), error=0, **old)
    expect(delete(**old), error=42)
    expect(delete(id=old["id"]), error=0, **old)
    expect_refused(old["id"], UNKNOWN_ID)
    new = create("replaced")
    expect(produce(new, pack_batch([NOW])), error=0, offset=0)
    for uuid in (old["id"], b"\x7f" * 16, new["id"][:8] + bytes(8)):
        expect_refused(uuid, UNKNOWN_ID)
    expect(fetch(dict(id=NO_ID)), error=UNKNOWN_ID)
    expect(fetch(new), error=0, end=1)


def without_id():
    """Java's producer cannot match a response to a batch without an ID."""
    topic = create("without_id")
    part = dict(part=0, data=pack_batch([NOW]))
    request = dict(txn=None, acks=-1, timeout=30000, topics=[
        dict(id=uuid, parts=[part]) for uuid in (topic["id"], NO_ID)])
    try:
        return exchange(Client(sys.argv[2]), APIS["Produce"], None, request,
                        client_id=None, missing=0)
    except (EOFError, ConnectionError):
        expect(produce(topic, part["data"]), error=0, offset=0)


def resumed():
    """Print the errors of a producer that the topic does not know.  Its second
    batch arrives first, and again before the first one is repeated."""
    topic = create("resumed")
    return [produce(topic, pack_batch([NOW], (7, 0, sequence)))["error"]
            for sequence in (6, 5, 6, 5, 6, 8)]


def limit():
    """Print how many batches each partition has in responses with a limit."""
    topic, batch = create("limit", 3), pack_batch([NOW] * 10)
    for part in (0, 0, 1, 1, 2, 2):
        expect(produce(topic, batch, part), error=0)

    def count(most, part_most, order=(0, 1, 2)):
        got = ask("Fetch", most=most, topics=[dict(
            topic, parts=[dict(part=p, most=part_most) for p in order])])
        return [len(p["data"]) / len(batch) for p in got["topics"][0]["parts"]]

    return ["%d%d%d" % tuple(c) for c in (
        count(10, 1), count(10, 1, (2, 0, 1)), count(2 * len(batch) + 9, 1))]


def trimmed():
    """Print the results of searches by time in a batch that is cut."""
    topic = create("trimmed")
    for stamps in ([90, 10, 20], [15], [40], [30]):
        produce(topic, pack_batch([NOW + s for s in stamps]), version=12)
    trim(topic, 1)
    found = [search(topic, t) for t in (NOW + 5, NOW + 15, NOW + 25, -3)]
    expect(search(topic, NOW + 50), error=0, offset=-1)
    return " ".join("%d@%d" % (f["offset"], f["time"] - NOW) for f in found)


def offered():
    """Print the requests whose highest version is not that of the table."""
    highest = {key: last for key, _, last in CLIENT.ask(18, 0)[1]}
    return [f"{name} {highest[api[0]]}" for name, api in APIS.items()
            if highest[api[0]] != api[1]]


def uuid_of(name):
    return describe(name=name)["id"].hex()


def epoch(name):
    """Print the leader epoch of the first batch."""
    part = ask_part("Fetch", dict(name=name), dict(most=1), 12, most=1)
    return struct.unpack_from(">i", part["data"], 12)[0]


def epochs(name):
    """Print the leader epochs in the versions of Metadata that have one."""
    return [describe(v, name=name)["parts"][0]["epoch"]
            for v in each_version("Metadata")[7:]]


def denied(uuid):
    expect_refused(bytes.fromhex(uuid), DENIED)


CASES = (records, topics, cluster, factors, replaced, without_id, resumed,
         limit, trimmed, offered, uuid_of, epoch, epochs, denied, racks,
         elections, quotas, resources, settings, java)

if __name__ == "__main__":
    CLIENT = Client(sys.argv[2])
    result = {f.__name__: f for f in CASES}[sys.argv[1]](*sys.argv[3:])
    print("ok" if result is None else result)

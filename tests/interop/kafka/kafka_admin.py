"""kafka_admin.py BROKER STEP [ARGUMENT...]: the requests with which tools
reassign partitions and change the cluster's defaults.

A step prints "ok", or fails with the reason.
"""
import sys
import time

from kafka_settings import (DEFAULT, INVALID_CONFIG, RESET, SET, TOPIC, change,
                            check, client, create, describe, own)

CLUSTER = 3
WRONG_FACTOR, WRONG_ASSIGNMENT, INVALID, NONE_RUNS = 38, 39, 42, 85
YEAR = "31536000000"


def until(get, want):
    deadline = time.monotonic() + 60
    while get() != want and time.monotonic() < deadline:
        time.sleep(0.05)
    check(get(), want)


def replicas(topic):
    """Return the leader and the replicas of each partition."""
    parts = client.ask(3, 4, [[[topic]], 0])[4][0][3]
    return [(p[2], [n for n, in p[3]]) for p in parts]


def lengths(topic):
    return [len(nodes) for _, nodes in replicas(topic)]


def wrap(nodes):
    return nodes and [[n] for n in nodes]


def reassign(topic, *lists, allows=1):
    parts = [[i, wrap(nodes)] for i, nodes in enumerate(lists)]
    got = client.ask(45, 1, [1000, allows, [[topic, parts]]])
    return [p[1] for p in got[4][0][1]]


def assign(topic, *lists):
    parts = [[i, wrap(nodes)] for i, nodes in enumerate(lists)]
    return client.ask(19, 3, [[[topic, -1, -1, parts, []]], 30000, 0])[1][0][1]


def grow(topic, count, *lists):
    parts = [[wrap(nodes)] for nodes in lists]
    return client.ask(37, 0, [[[topic, count, parts]], 30000, 0])[1][0][1]


def change_server(name, value, server=""):
    changes = [[name, RESET if value is None else SET, value]]
    return client.ask(44, 1, [[[4, server, changes]], 0])[1][0][0]


def value(topic, name="retention.ms"):
    got = describe(topic)[name]
    return got[0].decode(), got[2]


def new_topic(topic, count, factor, settings=()):
    return client.ask(19, 3, [[[topic, count, factor, [], settings]], 30000,
                              0])[1][0][1]


def leaders():
    until(lambda: new_topic("all", 3, 3) in (0, 36), True)
    until(lambda: len({leader for leader, nodes in replicas("all")
                       if len(nodes) == 3 and leader == nodes[0]}), 3)


def factors():
    a, b, c = replicas("all")[0][1]
    check(new_topic("orders", 2, 1, [["retention.ms", "5"]]), 0)
    check(reassign("orders", [a, b], [b, c], allows=0), [WRONG_FACTOR] * 2)
    check(reassign("orders", [a, b], [a, b, c]), [WRONG_ASSIGNMENT] * 2)
    for wrong in [], [a, a], [a, 12345]:
        check(reassign("orders", wrong), [WRONG_ASSIGNMENT])
    check(reassign("orders", None), [NONE_RUNS])
    check(reassign("orders", *[n for _, n in replicas("orders")], [c]),
          [0, 0, 3])
    check(reassign("missing", [a]), [3])
    check(lengths("orders"), [1, 1])
    for nodes in [a, b, c], [c, a]:
        check(reassign("orders", nodes, nodes), [0, 0])
        until(lambda: lengths("orders"), [len(nodes)] * 2)
    check(own("orders"), {"retention.ms": "5"})
    check(client.ask(46, 0, [1000, None]), [0, 0, None, []])
    throttle = "leader.replication.throttled.rate"
    check(change_server(throttle, None, str(a)), 0)
    check(change_server(throttle, "5", str(a)), INVALID)


def moves():
    check(new_topic("moved", 1, 2), 0)
    a, b = replicas("moved")[0][1]
    c, = set(replicas("all")[0][1]) - {a, b}
    for nodes in [b, c], [a, c], [b, a]:
        check(reassign("moved", nodes), [WRONG_ASSIGNMENT])
    check(reassign("moved", [a, b]), [0])


def repeats():
    """A retry succeeds, although Metadata does not have its servers."""
    a, b, c = replicas("all")[0][1]
    check(new_topic("again", 2, 1), 0)
    before = [nodes for _, nodes in replicas("again")]
    wanted = [[n for n in (a, b, c) if [n] != nodes] for nodes in before]
    for _ in range(2):
        check(reassign("again", *wanted), [0, 0])
        check(change("again", "segment.ms", SET, "5"), 0)
    check(own("again"), {"segment.ms": "5"})
    check(reassign("again", *[n[::-1] for n in wanted]), [WRONG_ASSIGNMENT] * 2)
    for _ in range(2):
        check(reassign("again", *before), [0, 0])
    until(lambda: lengths("again"), [1, 1])


def directories():
    """A partition can be sent only to the directory that it has."""
    def alter(version, *dirs):
        asked = [[name, [["again", wrap(parts)]]] for name, parts in dirs]
        return [t[1] for t in client.ask(34, version, [asked])[1]]

    found = client.ask(35, 1, [[["again", [[0]]]]])[1]
    path, = [d[1] for d in found if d[2]]
    for version in range(3):
        check(alter(version, (path, [0, 2]), ("/data", [1])),
              [[[0, 0], [2, 3]], [[1, 57]]])


def no_leader():
    """Two of the three stream groups have lost their majority."""
    def elect(kind, topics):
        got = client.ask(43, 2, [kind, topics, 1000])[2]
        return sorted(p[1] for t in got if t[0] == b"all" for p in t[1])

    until(lambda: elect(0, [["all", wrap([0, 1, 2])]]), [80, 80, 84])
    until(lambda: elect(1, None), [83, 83])


def assignments():
    a, b, c = replicas("all")[0][1]
    check(assign("placed", [a, b], [c]), WRONG_ASSIGNMENT)
    check(assign("placed", [a, b], [b, c]), 0)
    check(grow("placed", 4, [a, b]), WRONG_ASSIGNMENT)
    check(grow("placed", 3, [a, b, c]), WRONG_ASSIGNMENT)
    check(grow("placed", 3, [c, a]), 0)
    until(lambda: lengths("placed"), [2, 2, 2])


def small_groups():
    """One group has one voter, and the others have two."""
    until(lambda: sorted(lengths("all")), [1, 2, 2])
    one = min((nodes for _, nodes in replicas("all")), key=len)
    two = max((nodes for _, nodes in replicas("all")), key=len)
    three = [b[0] for b in client.ask(3, 4, [[], 0])[1]]
    other = [n for n in three if n not in two]
    check(reassign("all", three, three, three), [WRONG_ASSIGNMENT] * 3)
    moved = [other + one if len(nodes) == 2 else other
             for _, nodes in replicas("all")]
    check([reassign("all", *[m if i == n else None
                             for i, m in enumerate(moved)])[n]
           for n in range(3)], [WRONG_ASSIGNMENT] * 3)
    check(assign("nowhere", other), WRONG_ASSIGNMENT)
    check(change("all", "min.insync.replicas", SET, "2"), INVALID_CONFIG)
    check(new_topic("safe", 3, -1, [["min.insync.replicas", "3"]]),
          INVALID_CONFIG)
    check(new_topic("safe", 3, -1, [["min.insync.replicas", "2"]]), 0)
    until(lambda: lengths("safe"), [2, 2, 2])


def defaults():
    check(create("earlier", {}), 0)
    check(create("week", {"retention.ms": "604800000"}), 0)
    check(value("earlier"), ("604800000", DEFAULT))
    check(change_server("log.retention.hours", "5"), INVALID_CONFIG)
    check(change_server("log.retention.ms", "-2"), INVALID_CONFIG)
    check(change_server("log.retention.ms", YEAR), 0)
    got = client.ask(32, 4, [[[4, "", [["log.retention.ms"]]]], 0, 0])
    check(got[1][0][4][0][1:4], [YEAR.encode(), 0, CLUSTER])
    check(create("later", {}), 0)
    check(value("later"), (YEAR, CLUSTER))
    client.ask(3, 4, [[["implicit"]], 1])
    check(value("implicit"), (YEAR, CLUSTER))
    # MirrorMaker regularly resets each setting that its source lacks.
    check(change("later", "retention.ms", SET, "5"), 0)
    check(change("later", "retention.ms", RESET, None), 0)
    check(value("later"), (YEAR, CLUSTER))
    check(client.ask(33, 2, [[[2, "later", []]], 0])[1][0][0], 0)
    check(value("later"), (YEAR, CLUSTER))
    until(lambda: value("earlier"), (YEAR, CLUSTER))
    check(create("zulu", {}), 0)  # the last topic that a search finds
    check(change_server("log.retention.ms", "-1"), 0)
    until(lambda: value("zulu"), ("-1", CLUSTER))
    check(value("week"), ("604800000", TOPIC))


def stream_defaults():
    """The topic "audit" is a stream of raftctl, which has no limits."""
    check(value("audit"), ("-1", TOPIC))
    check(new_topic("kept", 1, 1, [["retention.ms", "-1"]]), 0)
    for name, default, own_value in (("retention.bytes", YEAR, "-1"),
                                     ("cleanup.policy", "compact", "delete")):
        check(change_server("log." + name, default), 0)
        until(lambda: value("kept", name), (default, CLUSTER))
        until(lambda: value("audit", name)[1] != DEFAULT, True)
        check(value("audit", name), (own_value, TOPIC))
    check(change("audit", "retention.bytes", RESET, None), 0)
    check(change("audit", "segment.ms", SET, "5"), 0)
    check(value("audit", "retention.bytes"), (YEAR, CLUSTER))


def week_defaults():
    """These streams keep seven days, which is also Kafka's default."""
    streams = ("adopted", "stored")
    for topic in streams:
        check(value(topic)[0], "604800000")
    check(change_server("log.retention.ms", "1"), 0)
    for topic in streams:
        until(lambda t=topic: value(t)[1] != DEFAULT, True)
        check(value(topic), ("604800000", TOPIC))
    # The record of "stored" can also be that of a Kafka topic.
    check(change_server("log.retention.ms", "-1"), 0)
    until(lambda: value("stored"), ("-1", CLUSTER))
    check(value("adopted"), ("604800000", TOPIC))
    check(change_server("log.retention.ms", "1"), 0)
    until(lambda: value("stored"), ("604800000", TOPIC))


def implicit(topic):
    client.ask(3, 4, [[[topic]], 1])
    check(value(topic), ("604800000", DEFAULT))


def refused_default(error):
    check(change_server("log.retention.ms", "5"), int(error))


def make(topic, *settings):
    check(create(topic, dict(s.split("=") for s in settings)), 0)


def reports(topic, name, want, source):
    check(value(topic, name), (want, int(source)))


if __name__ == "__main__":
    globals()[sys.argv[2]](*sys.argv[3:])
    print("ok")

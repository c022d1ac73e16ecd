"""kafka_scale.py STEP BROKER ENDPOINT: the steps of test_kafka_scale.sh.

No request is repeated after an error, except while the coordinator starts.
"""
import sys
import time

import msgpack

import kafka_raw as raw
import rpc
from kafka_fields import ask, expect

METADATA, CREATE_TOPICS, DELETE_TOPICS, DESCRIBE_LOG_DIRS = 3, 19, 20, 35
COMMIT_SIZE = 28
TOPICS = ["topic-%03d" % n for n in range(1000)]
PARTITIONS = 10  # of each topic
GROUPS = ["group-%03d" % n for n in range(1000)]
LOCKS = ["lock-%02d" % n for n in range(40)]
WAITERS = 100  # for each lock
PARTS_MAX, READERS_MAX = 16384, 65536  # of a stream group
TRANSACTIONS_MAX = 16384
LONG_MS = 600000


def check(got, wanted):
    assert got == wanted, "got %.300r, wanted %.300r" % (got, wanted)


def until(call):
    """Repeat a call until its result is true."""
    end = time.monotonic() + 120
    while not (result := call()):
        assert time.monotonic() < end, "timeout"
        time.sleep(0.2)
    return result


class Raftd(rpc.Client):
    """A client with the limits of our library."""

    def __init__(self, group="1", **options):
        super().__init__(sys.argv[3], 120)
        self.unpacker = msgpack.Unpacker()
        self.one("hello", {"group": group, "client": "raftctl/", **options})

    def results(self, count):
        """Return the results of open requests, in their order."""
        responses = sorted(self.receive()[1:] for _ in range(count))
        check([error for _, error, _ in responses if error], [])
        return [result for _, _, result in responses]

    def many(self, method, calls):
        results = []
        for first in range(0, len(calls), 500):
            some = calls[first:first + 500]
            for params in some:
                self.send(method, params)
            results += self.results(len(some))
        return results

    def one(self, method, *params):
        return self.many(method, [params])[0]


def find_coordinator():
    """Return a client of the only coordinator, or None while it starts."""
    got = ask(raw.Client(sys.argv[2]), "FindCoordinator", 0, key="any")
    if got["error"]:
        return None
    kafka = raw.Client("%s:%d" % (got["host"], got["port"]))
    got = ask(kafka, "OffsetFetch", 2, group="any", topics=None)
    return None if got["error"] else kafka


def create(kafka, names):
    got = kafka.ask(CREATE_TOPICS, 0, [
        [[name, PARTITIONS, -1, [], []] for name in names], 60000, 0])
    check([error for _, error in got[0]], [0] * len(names))


def delete(kafka, names):
    got = kafka.ask(DELETE_TOPICS, 0, [[[name] for name in names], 60000])
    check([error for _, error in got[0]], [0] * len(names))


def commit(kafka, group, topics, generation=-1, member=""):
    """Commit all partitions of some topics, and return the set of errors."""
    parts = [{"number": n, "offset": 7} for n in range(PARTITIONS)]
    got = ask(kafka, "OffsetCommit", 2, group=group, generation=generation,
              member=member,
              topics=[{"name": name, "parts": parts} for name in topics])
    return {p["error"] for t in got["topics"] for p in t["parts"]}


def list_groups(kafka):
    got = expect(ask(kafka, "ListGroups", 0), error=0)
    return sorted(g["group"] for g in got["groups"])


def check_partitions(kafka, count):
    topics = kafka.ask(METADATA, 4, [None, 0])[4]
    check(sum(p[0] == 0 for t in topics for p in t[3]), count)
    (error, _, topics), = kafka.ask(DESCRIBE_LOG_DIRS, 1, [None])[1]
    check((error, sum(len(t[1]) for t in topics)), (0, count))


def queue_for_lock(name):
    """Return a connection with open waits, and the leases of all places."""
    c = Raftd()
    places = c.many("lock", [[name, {"ttl": LONG_MS}]] * (1 + WAITERS))
    places.sort(key=lambda place: place["order"])
    for place in places[1:]:
        c.send("lock.wait", [name, {
            "lease": place["lease"], "order": place["order"], "wait": LONG_MS}])
    return c, [place["lease"] for place in places]


# ---- steps ------------------------------------------------------------------

def fill(kafka):
    create(kafka, TOPICS)
    for n, group in enumerate(GROUPS):
        check(commit(kafka, group, TOPICS[n % 200::200]), {0})


def list_and_delete(kafka):
    keys, streams = Raftd(), Raftd("streams")
    queues = {name: queue_for_lock(name) for name in LOCKS}

    check_partitions(kafka, len(TOPICS) * PARTITIONS)
    check(list_groups(kafka), GROUPS)
    expect(ask(kafka, "DescribeGroups", 0, groups=GROUPS),
           groups=[{"error": 0, "state": "Empty"}] * len(GROUPS))
    for group in GROUPS:
        expect(ask(kafka, "OffsetFetch", 2, group=group, topics=None), error=0,
               topics=[{"parts": [{"offset": 7}] * PARTITIONS}] * 5)
    check([lock["waiters"] for lock in keys.one("lock.list", "", {})["locks"]],
          [WAITERS] * len(LOCKS))

    # The other half of the groups is deleted together with its topics.
    expect(ask(kafka, "DeleteGroups", 0, groups=GROUPS[::2]),
           groups=[{"error": 0}] * len(GROUPS[::2]))
    delete(kafka, TOPICS)
    create(kafka, TOPICS[-1:])
    delete(kafka, TOPICS[-1:])
    for name, (waiters, leases) in queues.items():
        keys.many("unlock", [[name, {"lease": lease}] for lease in leases])
        waiters.results(WAITERS)

    until(lambda: not streams.one("stream.topics", "", {"limit": 1})["topics"])
    check_partitions(kafka, 0)
    check(list_groups(kafka), [])
    check(keys.one("lock.list", "", {})["locks"], [])


def widest_topic(kafka):
    streams = Raftd("streams")
    streams.one("stream.create", "wide", list(range(PARTS_MAX)))
    streams.one("append", "wide", ["last"], {"partition": PARTS_MAX - 1})
    check(len(kafka.ask(METADATA, 4, [[["wide"]], 0])[4][0][3]), PARTS_MAX)
    check_partitions(kafka, PARTS_MAX)


def most_transactions(kafka):
    names = ["%05d" % n for n in range(TRANSACTIONS_MAX)]
    record = "1 0 -1 -1 1000 %d ready 0" % time.time()
    Raftd(who="raftd").many(
        "put", [["raftkit/transactions/" + name, record] for name in names])
    got = expect(ask(kafka, "ListTransactions", 0), error=0)
    check([state["id"] for state in got["states"]], names)


def most_groups(kafka):
    names = ["%05d" % n for n in range(READERS_MAX)]
    Raftd("streams").many(
        "stream.commit", [[name, [["wide", 0, 0, ""]]] for name in names])
    check(list_groups(kafka), names)
    got = ask(kafka, "DescribeGroups", 0, groups=names)["groups"]
    check({(g["error"], g["state"]) for g in got}, {(0, "Empty")})
    check([g["group"] for g in got], names)
    check(commit(kafka, names[0], ["wide"]), {0})
    check(commit(kafka, "more", ["wide"]), {COMMIT_SIZE})
    got = expect(ask(kafka, "JoinGroup", 0, group="more", session=LONG_MS,
                     member="", type="consumer",
                     protocols=[{"name": "range", "data": b""}]), error=0)
    me = {"generation": got["generation"], "member": got["member"]}
    expect(ask(kafka, "SyncGroup", 0, group="more", shares=[], **me), error=0)
    check(commit(kafka, "more", ["wide"], **me), {COMMIT_SIZE})


if __name__ == "__main__":
    globals()[sys.argv[1]](until(find_coordinator))

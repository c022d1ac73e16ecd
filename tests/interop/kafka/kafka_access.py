#!/usr/bin/python3
"""kafka_access.py: send Kafka requests with the certificates of several clients.

usage: kafka_access.py CASE BROKER [CLIENT]

The certificates are in certs/CLIENT; test_kafka_access.sh has their rules.

walk       send every supported request in every version as CLIENT, which has
           no right for the objects; print the requests that were not refused
readers    join, describe and list groups with rights for topics only
workers    join a group that has no subscriptions
squatter   join a group before its owner does
probe      commit offsets of topics that the client may not read
relay      commit an offset in a transaction, without a right for its topic
topics     manage topics with the right for one stream group
lists      list topics, log directories, groups and offsets with prefix rules
batches    fetch offsets of several groups, and list and describe transactions,
           with prefix rules
revoked    send changes that raftd-kafka reads before it learns of a reload;
           without TLS; CLIENT is the process ID of raftd
waiting    remove the right of a client whose Fetch waits, and write a record
patterns   subscribe by name and by pattern with the protocol of KIP-848
settings   describe and change a group's settings with three kinds of rights
resources  list the topics and groups with settings, with three kinds of rights
beat       send a heartbeat as CLIENT to the group of the case `workers`

The last line is the result."""
import os
import signal
import ssl
import struct
import sys
import time

import kafka_fields
import kafka_raw
from kafka_raw import TOPIC, create

TOPIC_DENIED, GROUP_DENIED, CLUSTER_DENIED, ID_DENIED = 29, 30, 31, 53
OPEN, EMPTY = "open to all", "an empty list"
# The result of each request for a client without rights, and the values to send
# if they are not the usual ones.  A new request needs a line here.
REFUSALS = {
    0: TOPIC_DENIED, 1: TOPIC_DENIED, 2: TOPIC_DENIED, 3: TOPIC_DENIED,
    8: GROUP_DENIED, 9: GROUP_DENIED, 10: OPEN, 11: GROUP_DENIED,
    12: GROUP_DENIED, 13: GROUP_DENIED, 14: GROUP_DENIED, 15: GROUP_DENIED,
    16: EMPTY, 18: OPEN, 19: TOPIC_DENIED, 20: TOPIC_DENIED, 21: TOPIC_DENIED,
    22: ID_DENIED, 24: TOPIC_DENIED, 25: ID_DENIED, 26: ID_DENIED,
    28: GROUP_DENIED, 32: TOPIC_DENIED, 33: TOPIC_DENIED, 35: EMPTY,
    37: TOPIC_DENIED, 42: GROUP_DENIED, 44: TOPIC_DENIED, 47: GROUP_DENIED,
    29: OPEN, 30: OPEN, 31: OPEN, 61: TOPIC_DENIED, 65: ID_DENIED, 66: EMPTY,
    45: TOPIC_DENIED, 46: OPEN, 34: TOPIC_DENIED, 43: CLUSTER_DENIED,
    48: EMPTY, 50: CLUSTER_DENIED, 51: CLUSTER_DENIED, 74: EMPTY,
    23: TOPIC_DENIED, 60: OPEN, 68: GROUP_DENIED, 69: GROUP_DENIED}


class Client(kafka_raw.Client):
    def __init__(self, name):
        super().__init__(broker)
        tls = ssl.create_default_context(cafile="certs/%s/client-ca.pem" % name)
        tls.load_cert_chain("certs/%s/client.pem" % name)
        self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1")
        self.member, self.generation = "", -1

    def join(self, group, *topics, kind="consumer"):
        """Join and fetch the assignment; return the first error code."""
        for _ in range(300):
            got = self.ask(11, 1, joining(group, topics, kind))
            if got[0] not in (15, 16):  # the coordinator is not ready
                break
            time.sleep(0.1)
        self.generation, self.member = got[1], got[4]
        return got[0] or self.ask(
            14, 0, [group, self.generation, self.member, None, []])[0]

    def knock(self, group, *topics, kind="consumer"):
        """Ask for a member ID; MEMBER_ID_REQUIRED (79) means yes."""
        return self.ask(11, 4, joining(group, topics, kind))[1]

    def beat(self, group):
        return self.ask(12, 0, [group, self.generation, self.member, None])[0]

    def leave(self, group):
        return self.ask(13, 0, [group, self.member, None])[0]

    def commit(self, group, topic):
        return self.ask(8, 2, [group, self.generation, self.member, None, -1,
                               [[topic, [[0, 7, -1, -1, ""]]]]])[0][0][1][0][1]

    def describe(self, group):
        return self.ask(15, 0, [[[group]], 0])[0][0][0]

    def lists(self, group):
        return group.encode() in [g[0] for g in self.ask(16, 0)[1]]


def joining(group, topics, kind="consumer"):
    metadata = struct.pack(">h", 0) + kafka_raw.put(
        [["s"]], [[[t] for t in topics]])
    return [group, 600000, 600000, "", None, kind, [["range", metadata]]]


def flat(value):
    if not isinstance(value, list):
        return [value]
    return [leaf for item in value for leaf in flat(item)]


def walk(name):
    owner, client, bad = Client("owner"), Client(name), []
    create(owner, TOPIC)
    kafka_raw.learn_id(owner)
    assert owner.join("g", TOPIC) == 0 and owner.commit("g", TOPIC) == 0
    known = ["g", owner.generation, owner.member, None]
    values = {11: joining("g", [TOPIC, "bills"]), 12: known, 14: known + [[]],
              13: ["g", owner.member, [[owner.member, None]]],
              15: [[["g"]], 0], 20: [[[TOPIC]], 1000], 22: ["id", 1000, -1, -1],
              37: [[[TOPIC, 2, None]], 1000, 0], 42: [[["g"]]]}
    for key, first, last in client.ask(18, 0)[1]:
        wanted = REFUSALS[key]
        for version in range(first, last + 1) if wanted != OPEN else ():
            got = client.ask(key, version, values.get(key))
            if (got[-1] != [] if wanted == EMPTY else wanted not in flat(got)):
                bad.append("%d v%d: %s" % (key, version, got))
    if TOPIC.encode() in flat(client.ask(3, 1, [None, 0])):
        bad.append("the topic is listed")
    if owner.beat("g") != 0 or owner.leave("g") != 0:
        bad.append("the member was disturbed")
    if client.join("g", "bills") != GROUP_DENIED:
        bad.append("joined the empty group, which has offsets")
    return bad or "all refused"


def patterns():
    def beat(epoch, **fields):
        return kafka_fields.ask(
            client, "ConsumerGroupHeartbeat", group="shop-new", member="m",
            epoch=epoch, rebalance=1000, **fields)

    client = Client("shop")
    create(Client("owner"), "stock", "stocks")
    refused = beat(0, names=["stocks"])["error"]
    got = beat(0, pattern="stock.*")
    for _ in range(300):
        if got["assignment"]["topics"]:
            break
        time.sleep(0.1)
        got = beat(got["epoch"], names=None)
    member, = kafka_fields.ask(client, "ConsumerGroupDescribe",
                               groups=["shop-new"])["groups"][0]["members"]
    beat(-1)
    return refused, [t["name"] for t in member["target"]["topics"]]


def readers():
    one, two, other = Client("reader"), Client("reader2"), Client("bills")
    create(Client("owner"), TOPIC, "bills")
    return ([one.join("app", TOPIC), one.beat("app"), one.commit("app", TOPIC)],
            [two.describe("app"), two.lists("app"), two.knock("app", TOPIC)],
            [other.describe("app"), other.lists("app"),
             other.knock("app", "bills")],
            one.join("g", TOPIC),
            [t[1].decode() for t in one.ask(3, 1, [None, 0])[2]])


def workers():
    return [Client("worker").join("connect", kind="connect")] + [
        Client(name).knock("connect", kind="connect")
        for name in ("worker2", "bills", "reader", "stranger")]


def beat(name):
    for _ in range(300):
        error = Client(name).beat("connect")
        if error != 16:  # the coordinator is not ready
            break
        time.sleep(0.1)
    return error


def squatter():
    first, owner = Client("bills"), Client("owner")
    return [first.join("late", "bills"), owner.join("late", TOPIC),
            first.beat("late"), first.knock("late", "bills"),
            owner.beat("late")]


def relay():
    client = Client("relay")
    _, error, producer, epoch = client.ask(22, 0, ["relay-1", 60000, -1, -1])
    ids = ["relay-1", producer, epoch]
    return [error, client.ask(25, 0, ids + ["relay"])[1],
            client.ask(28, 0, ["relay-1", "relay", producer, epoch, -1, "", None,
                               [[TOPIC, [[0, 3, -1, ""]]]]])[1][0][1][0][1],
            client.ask(26, 0, ids + [1])[1]]


def probe():
    create(Client("owner"), "secret", "relay")
    topics = [[name, [[n, 3, -1, -1, ""] for n in (0, 999)]]
              for name in ("secret", "missing", "relay")]
    got = Client("relay").ask(8, 2, ["relay", -1, "", None, -1, topics])[0]
    return [[p[1] for p in topic[1]] for topic in got]


def topics():
    def manage(client, topic):
        return [client.ask(3, 4, [[[topic]], 0])[4][0][0],
                client.ask(32, 0, [[[2, topic, None]], 0, 0])[1][0][0],
                client.ask(33, 0, [[[2, topic, []]], 0])[1][0][0],
                client.ask(37, 0, [[[topic, 9, None]], 10000, 0])[1][0][1],
                client.ask(20, 0, [[[topic]], 10000])[0][0][1]]

    public, private = Client("public"), Client("private")
    private.ask(19, 0, [[["payroll", 4, 1, [], []]], 10000, 0])
    Client("owner").ask(19, 0, [[["spread", 4, 1, [], []]], 10000, 0])
    return (manage(public, "payroll"), manage(public, "spread"),
            manage(private, "payroll"), private.ask(22, 0)[1],
            Client("stranger").ask(22, 0)[1],
            Client("stranger").ask(32, 0, [[[4, "1", None]], 0, 0])[1][0][0])


def lists():
    owner, shop = Client("owner"), Client("shop")
    names = ["shop", "shop-a", "shop-a.b", "shop-ab", "shop-b", "shoq", "stock",
             "stock.x", "stock0"]
    create(owner, *names)
    for group in ("shop-app", "other-app"):
        assert owner.commit(group, "shop-a") == owner.commit(group, "shoq") == 0
    return [sorted(name.decode() for name in found) for found in (
        [t[1] for t in shop.ask(3, 1, [None, 0])[2]],
        [t[0] for d in shop.ask(35, 1, [None])[1] for t in d[2]],
        [g[0] for g in shop.ask(16, 0)[1]],
        [t[0] for t in shop.ask(9, 2, ["shop-app", None])[0]])]


def batches():
    owner, shop = Client("owner"), Client("shop")
    for name in "shop-id", "other-id":
        producer = owner.ask(22, 0, [name, 600000, -1, -1])[2:]
        for topic in "shop-a", "shoq":
            owner.ask(24, 0, [name, *producer, [[topic, [[0]]]]])
            batch = kafka_raw.produce(owner, topic, [1], (*producer, 0), 0, name)
            assert batch[1] == 0, batch
    groups = shop.ask(9, 8, [[["other-app", None], ["shop-app", None]]])[1]
    states = shop.ask(65, 0, [[["other-id"], ["shop-id"]]])[1]
    return ([(g[2], [t[0].decode() for t in g[1]]) for g in groups],
            [(s[0], [t[0].decode() for t in s[7]]) for s in states],
            [s[0].decode() for s in shop.ask(66, 0)[3]])


def wait_until(condition):
    for _ in range(6000):
        if condition():
            return
        time.sleep(0.01)
    raise TimeoutError()


def read_file(path):
    with open(path) as f:
        return f.read()


def reload(server, text):
    def reloads():
        return read_file("log").count("event=reload\n")

    before = reloads()
    with open("rules", "w") as f:
        f.write(text)
    os.kill(int(server), signal.SIGHUP)
    wait_until(lambda: reloads() > before)


def waiting(server):
    """Return the error and the records of the Fetch."""
    rules, owner = read_file("rules"), Client("owner")
    reload(server, rules + "cn:stranger read * awaited/\n")
    create(owner, "awaited")
    client = Client("stranger")

    def fetch(wait_ms):
        return [-1, wait_ms, 1, 9999, 0, 0, -1,
                [["awaited", [[0, -1, 0, -1, 9999]]]], [], ""]

    wait_until(lambda: client.ask(1, 4, fetch(0))[1][0][1][0][1] == 0)
    client.send(1, 4, fetch(60000))
    owner.ask(3, 4, [[["awaited"]], 0])  # gives the Fetch time to start
    reload(server, rules)
    wait_until(lambda: kafka_raw.produce(owner, "awaited", [1])[1] == 0)
    got = kafka_raw.take(kafka_raw.shape(kafka_raw.APIS[1][2], 4),
                         client.answer())[0][1][0][1][0]
    return got[1], got[-1]


def revoked(server):
    def is_refused(key, values):
        """Let raftd-kafka find a request before the notice of the reload.
        Return true if a retry of the request is refused."""
        reload(server, rules + "* write * doomed\n")
        client = kafka_raw.Client(broker)
        wait_until(lambda: client.ask(3, 4, [[["doomed"]], 1])[4][0][0] == 0)
        os.kill(gateway, signal.SIGSTOP)
        try:
            wait_until(lambda: ") T" in read_file("/proc/%d/stat" % gateway))
            client.send(key, 0, values)
            reload(server, rules)
        finally:
            os.kill(gateway, signal.SIGCONT)
        client.answer()
        return TOPIC_DENIED in flat(client.ask(key, 0, values))

    kafka_raw.Client(broker).ask(18, 0)
    gateway, = [
        int(pid)
        for task in os.listdir("/proc/%s/task" % server)
        for pid in read_file(
            "/proc/%s/task/%s/children" % (server, task)).split()
        if "raftd-kafka" in read_file("/proc/%s/cmdline" % pid)]
    rules = read_file("rules")
    return [is_refused(19, [[["doomed2", 1, 1, [], []]], 10000, 0]),
            is_refused(33, [[[2, "doomed", [["retention.ms", "1000"]]]], 0]),
            is_refused(37, [[["doomed", 9, None]], 10000, 0]),
            is_refused(20, [[["doomed"]], 10000])]


def settings():
    """Return the errors of DescribeConfigs and both changes for a group."""
    name = "consumer.session.timeout.ms"
    return [[Client(who).ask(key, 0, values)[1][0][0] for key, values in (
        (32, [[[32, "shop-g", None]], 0, 0]),
        (33, [[[32, "shop-g", [[name, "50000"]]]], 0]),
        (44, [[[32, "shop-g", [[name, 1, None]]]], 0]))]
        for who in ("bills", "shop", "owner")]


def resources():
    """Return the errors of ListConfigResources and DescribeClientQuotas, and
    the names in the list."""
    def ask(client):
        _, error, found = client.ask(74, 1)
        return error, client.ask(48, 1)[1], [n.decode() for n, _ in found]

    change = [["consumer.session.timeout.ms", "50000"]]
    groups = [[32, name, change] for name in ("shop-h", "other-h")]
    Client("owner").ask(33, 0, [groups, 0])
    return [ask(Client(who)) for who in ("stranger", "bills", "shop")]


if __name__ == "__main__":
    broker = sys.argv[2]
    print(globals()[sys.argv[1]](*sys.argv[3:]))

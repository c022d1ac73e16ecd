#!/usr/bin/python3
"""kafka_first.py: run the typical first operations of clients on a new cluster.
Each must succeed at the first attempt, because the libraries do not retry.

usage: kafka_first.py BROKERS

Prints each failure, and then how many operations succeeded."""
import json
import os
import subprocess
import sys
import time

from kafka import KafkaConsumer, KafkaProducer, TopicPartition
from kafka.admin import KafkaAdminClient, NewTopic
from kafka.structs import OffsetAndMetadata

from kafka_raw import Client, end_offset

ROUNDS = 6
brokers = sys.argv[1].split(",")
outcomes = []


def attempt(what, do):
    try:
        do()
        outcomes.append(True)
    except Exception as e:
        outcomes.append(False)
        print("%s: %r" % (what, e))


def write(topic):
    for producer in producers:
        for _ in range(2):
            producer.send(topic, b"x").get(60)


def commit(group):
    part = TopicPartition("x", 0)
    consumer = KafkaConsumer(bootstrap_servers=brokers, group_id=group)
    consumer.assign([part])
    consumer.commit({part: OffsetAndMetadata(5, "")})
    assert consumer.committed(part) == 5
    consumer.close()


def raftctl(*words):
    return subprocess.run(["raftctl", "-t", "60s", *words], check=True,
                          stdout=subprocess.PIPE, text=True).stdout


def append(topic):
    raftctl("-g", "streams", "append", topic, "x")
    write(topic)


def lead_elsewhere(topic):
    """Move the leaders, then write with producers that have stale metadata."""
    write(topic)
    place = raftctl("get", "raftkit/topics/" + topic)
    for group in place.split("=")[1].split(","):
        raftctl("-g", group, "transfer")
    write(topic)


def ask_new_leader(topic):
    """Ask a broker that has just become leader about a topic that it has not
    seen yet."""
    raftctl("-g", "streams", "append", topic, "x")
    time.sleep(0.02)  # a broker asks for a group's leader at most every 10 ms
    moved = json.loads(raftctl("-g", "streams", "transfer", "-j"))
    offset = end_offset(brokers[moved["leader"] - 1], topic)
    # The servers may have moved the leader again, to balance their load.
    now = json.loads(raftctl("-g", "streams", "transfer", "-j"))
    assert offset == 1 or now["term"] > moved["term"] + 1, offset


def knows_balance(broker):
    """Return True if the broker spreads coordinators evenly over 3 servers."""
    client = Client(broker)
    nodes = [client.ask(10, 0, ["probe-%d" % i, 0])[1] for i in range(600)]
    client.socket.close()
    return all(nodes.count(node) >= 150 for node in (1, 2, 3))


def wait_for_coordinators():
    """Wait until the leaders are balanced, and each broker has seen that."""
    subprocess.run([os.path.join(sys.path[0], "kafka_balanced.sh")], check=True)
    end = time.monotonic() + 60
    while not all(map(knows_balance, brokers)):
        assert time.monotonic() < end, "the coordinators are not balanced"
        time.sleep(0.1)


admin = KafkaAdminClient(bootstrap_servers=brokers)
attempt("first topic",
        lambda: admin.create_topics([NewTopic("first", 2, 3)]))
# A change of leader is a valid reason to refuse a request about a consumer
# group.  It can also move a topic that is created again to other stream groups.
# Therefore wait for stable leaders, and move them only at the end.
wait_for_coordinators()
attempt("offsets of a group", lambda: admin.list_consumer_group_offsets("g"))
producers = [KafkaProducer(bootstrap_servers=brokers, retries=0, **old)
             for old in ({}, {"api_version": (0, 9)})]
for i in range(ROUNDS):
    n = str(i)
    attempt("group " + n, lambda: commit("group-" + n))
    attempt("named " + n, lambda: write("named-" + n))
    made = [NewTopic("made-" + n, 2, 3)]
    attempt("make " + n, lambda: admin.create_topics(made))
    attempt("made " + n, lambda: write("made-" + n))
    attempt("delete " + n, lambda: admin.delete_topics(["made-" + n]))
    attempt("make again " + n, lambda: admin.create_topics(made))
    attempt("made again " + n, lambda: write("made-" + n))
    attempt("by raftctl " + n, lambda: append("by-raftctl-" + n))
for i in range(ROUNDS):
    attempt("leader %d" % i, lambda: lead_elsewhere("led-%d" % i))
    attempt("new leader %d" % i, lambda: ask_new_leader("unseen-%d" % i))
print("%d of %d" % (sum(outcomes), len(outcomes)))

"""kafka_newer.py BROKERS write|check: the Kafka data of feature level 15.

"write" creates the data with a release.  "check" fails unless a later server
has all of it.  The check must begin before the sessions of the members end.
"""
import os
import subprocess
import sys

sys.path.append(os.path.join(os.path.dirname(__file__), "../interop/kafka"))

import kafka_admin as admin
import kafka_coordinator as coordinator
import kafka_heartbeats as heartbeats
import kafka_settings as settings
from kafka_fields import expect
from kafka_settings import check

# The data of the first half is in a snapshot, that of the second in the log.
HALVES = "early", "late"
LARGE_LEN = 1200000


def write_half(half):
    c = coordinator.Client(half)
    check(heartbeats.joined(c, "owner", 2).commit(0), 0)
    check(c.commit(9, half + "-alone", {"number": 0, "offset": 3}), {0})

    topic = half + "-large"
    check(settings.create(topic, {"max.message.bytes": "2000000"}), 0)
    check(settings.produce(topic, settings.batch(b"k", bytes(LARGE_LEN)))[0], 0)
    check(settings.change(topic, "max.message.bytes", settings.SET, "1000"), 0)


def write():
    check(admin.change_server("log.retention.ms", "-1"), 0)
    write_half(HALVES[0])
    for group in "1", "streams":
        subprocess.run(["raftctl", "-g", group, "compact"], check=True)
    write_half(HALVES[1])


def check_all():
    c = coordinator.Client("new")
    check(admin.value("new"), ("-1", admin.CLUSTER))
    for half in HALVES:
        c.name = half
        coordinator.until(lambda: heartbeats.describe(c)["error"] == 0)
        member, = heartbeats.describe(c)["members"]
        check(member["member"], "owner")
        check(member["assignment"]["topics"][0]["numbers"], [0, 1])
    for half in HALVES:
        c.name = half
        for group, offset in (half, 7), (half + "-alone", 3):
            expect(c.fetch(9, group, c.topic(numbers=[0])),
                   topics=c.topic(parts=[{"offset": offset}]))
        types = {g["group"]: g["type"] for g in c.call("ListGroups")["groups"]}
        check((types[half], types[half + "-alone"]), ("consumer", ""))

        topic = half + "-large"
        check(admin.value(topic), ("-1", admin.CLUSTER))
        check(admin.value(topic, "max.message.bytes"), ("1000", settings.TOPIC))
        check(len(settings.fetch(topic)), 1)


{"write": write, "check": check_all}[sys.argv[2]]()

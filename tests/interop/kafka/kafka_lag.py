"""kafka_lag.py BROKERS STEP: compare the lag that raftctl and the metrics show
with the lag that librdkafka and kafka-python compute.

A step prints "ok", or fails with the reason.  raftctl must find the cluster.
"""
import collections
import json
import re
import subprocess
import sys
import urllib.request

import confluent_kafka as ck
import kafka

from kafka_compact import (BROKERS, alter, check, create, filler, offsets,
                           wait_until, write)
from kafka_transactions import producer

GROUPS = ["billing", "audit", "mail", "search"]
TOPICS = {"plain": 4, "ledger": 1, "state": 1}
SERIES = re.compile(r'raftd_reader_lag_records\{group="(.*)",topic="(.*)",'
                    r'reader="(.*)",kind="kafka"\} (\d+)')


def raftctl(*words):
    return json.loads(subprocess.check_output(["raftctl", "-j", *words]))


def consumer(group):
    return ck.Consumer({"bootstrap.servers": BROKERS, "group.id": group,
                        "isolation.level": "read_uncommitted", "log_level": 0})


def commit(group, *positions):
    c = consumer(group)
    c.commit(offsets=[ck.TopicPartition(*p) for p in positions],
             asynchronous=False)
    c.close()


def librdkafka_lag():
    lag = {}
    for group in GROUPS:
        c = consumer(group)
        wanted = [ck.TopicPartition(topic, n)
                  for topic, count in TOPICS.items() for n in range(count)]
        for p in c.committed(wanted, 60):
            if p.offset >= 0:
                end = c.get_watermark_offsets(p, 60)[1]
                lag[group, p.topic, p.partition] = end - p.offset
        c.close()
    return lag


def kafka_python_lag():
    admin = kafka.KafkaAdminClient(bootstrap_servers=BROKERS)
    c = kafka.KafkaConsumer(bootstrap_servers=BROKERS)
    return {(group, *p): c.end_offsets([p])[p] - at.offset
            for group in GROUPS
            for p, at in admin.list_consumer_group_offsets(group).items()}


def shown(field):
    return {(r["reader"], topic, p["partition"]): p[field]
            for topic in TOPICS
            for r in raftctl("topic", "show", topic)["readers"]
            for p in r["positions"]}


def scraped():
    url = "http://%s/groups/metrics" % raftctl("status")["http"]
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    total = collections.defaultdict(int)
    with opener.open(url, timeout=60) as page:
        for _, topic, group, lag in SERIES.findall(page.read().decode()):
            total[group, topic] += int(lag)
    return total


def compare(with_metrics=True):
    """Check that all sources agree, and that no record counts as lost."""
    lag = librdkafka_lag()
    check(kafka_python_lag(), lag)
    check(shown("lag"), lag)
    check(set(shown("state").values()), {"ok"})
    total = collections.defaultdict(int)
    for (group, topic, _), n in lag.items():
        total[group, topic] += n
    if with_metrics:
        wait_until(scraped, total)
    return lag


def prepare():
    for topic, count in TOPICS.items():
        check(create(topic, count), None)
    check(len(raftctl("topic", "show", "plain")["groups"]), 2)
    for n in range(3):  # the last partition stays unused
        check(write("plain", [(None, b"x")] * (10 + n), partition=n), [])
    for i, group in enumerate(GROUPS):
        commit(group, *(("plain", n, i + n) for n in range(3)), ("plain", 3, 0))

    check(write("state", [(b"k", b"%d" % i) for i in range(50)] + [filler()]),
          [])
    commit("audit", ("state", 0, 5))
    check(alter("state", cleanup_policy="compact"), None)
    wait_until(lambda: offsets("state"), [49, 50])

    p, c = producer("books"), consumer("billing")
    for n, end in enumerate((p.commit_transaction, p.abort_transaction,
                             p.flush)):
        p.begin_transaction()
        for _ in range(3):
            p.produce("ledger", b"x")
        p.send_offsets_to_transaction([ck.TopicPartition("ledger", 0, n + 1)],
                                      c.consumer_group_metadata(), 60)
        p.flush(60)
        end(60)
    c.close()
    lag = compare()
    check((lag["billing", "ledger", 0], lag["audit", "state", 0]), (8, 46))
    p.abort_transaction(60)


def restored():
    check(compare(with_metrics=False)["mail", "plain", 0], 8)
    check(write("plain", [(None, b"new")]), [])
    lag = compare()["mail", "plain", 0]
    assert lag > 10 ** 9, lag
    check(lag - shown("skipped")["mail", "plain", 0], 9)


if __name__ == "__main__":
    globals()[sys.argv[2]]()
    print("ok")

"""kafka_block.py BROKER: block 127.0.0.1 while its clients keep running.

Two idempotent and two transactional producers write to one partition each.
One of each kind starts during the block.  Print the results as JSON.
"""
import concurrent.futures
import json
import subprocess
import time

from kafka_consumers import PARTITIONS, Member, Producer, run, servers, until
from confluent_kafka.admin import AdminClient, NewTopic

BLOCK_S = 8  # the gateway closes a blocked connection three times


def raftctl(*words):
    subprocess.run(["raftctl", "-t", "30s", *words], check=True)


class Writer:
    def __init__(self, partition, has_transactions):
        self.partition, self.has_transactions = partition, has_transactions
        self.offsets, self.errors = [], []
        self.producer = Producer({
            "bootstrap.servers": servers[0], "enable.idempotence": True,
            **({"transactional.id": f"t{partition}"}
               if has_transactions else {})})

    def note(self, error, record):
        if error is None:
            self.offsets.append(record.offset())
        else:
            self.errors.append(str(error))

    def begin(self):
        if self.has_transactions:
            self.producer.init_transactions(120)
            self.producer.begin_transaction()
        self.write()

    def write(self):
        self.producer.produce("events", b"x", partition=self.partition,
                              on_delivery=self.note)
        assert self.producer.flush(120) == 0

    def end(self):
        self.write()
        if self.has_transactions:
            self.producer.commit_transaction(120)

    def records(self):
        return {(self.partition, offset) for offset in self.offsets}


def main():
    admin = AdminClient({"bootstrap.servers": servers[0]})
    admin.create_topics([NewTopic("events", PARTITIONS, 1)])["events"].result()
    group = [Member("new", "a"), Member("classic", "a", debian=True),
             Member("pattern", "a", topic="^events$",
                    **{"group.protocol": "classic"})]
    writers = [Writer(0, False), Writer(1, True)]
    until(lambda: all(len(m.owned()) == PARTITIONS for m in group))
    for writer in writers:
        writer.begin()
    until(lambda: all(m.records("committed") for m in group))

    def count():
        return (sum(len(w.offsets) for w in writers) +
                sum(len(m.records("read")) for m in group))

    raftctl("block", "127.0.0.1", "10m")
    before = count()
    writers += [Writer(2, False), Writer(3, True)]
    with concurrent.futures.ThreadPoolExecutor(len(writers)) as pool:
        work = [pool.submit(w.end) for w in writers[:2]]
        work += [pool.submit(lambda w=w: (w.begin(), w.end()))
                 for w in writers[2:]]
        time.sleep(BLOCK_S)
        early = count() - before
        raftctl("block", "--lift", "127.0.0.1")
        for task in work:
            task.result()
    written = set().union(*(w.records() for w in writers))
    until(lambda: all(written <= set(m.records("read")) for m in group))
    print(json.dumps({
        "early": early, "errors": [e for w in writers for e in w.errors],
        "complete": [len(written) == 8 and set(m.records("read")) == written
                     for m in group]}))


run(main)

"""kafka_listeners.py BROKER: print the addresses that a client gets.

The result is a JSON object.  `brokers` has the addresses of Metadata, which
must equal those of DescribeCluster, and must include the controller.  `leaders`
and `coordinators` have the distinct addresses or error codes for the partitions
of a topic and for many names.
"""
import json
import sys

import kafka_fields
import kafka_raw as raw

client = raw.Client(sys.argv[1])
raw.create(client, "listeners", partitions=6)


def addresses(brokers):
    return {b[0]: "%s:%d" % (b[1].decode(), b[2]) for b in brokers}


def leaders(version):
    topics = client.ask(3, version, [[["listeners"]], 0])[-1]
    return sorted({brokers[p[2]] if p[0] == 0 else "%d/%d" % (p[0], p[2])
                   for p in topics[0][-1]})


def coordinators(kind):
    keys = ["name%d" % n for n in range(60)]
    found = kafka_fields.ask(client, "FindCoordinator", kind=kind,
                             keys=keys)["found"]
    found += [kafka_fields.ask(client, "FindCoordinator", 1, kind=kind, key=key)
              for key in keys]
    return {"%(error)d/%(node)d" % f if f["error"] else "%(host)s:%(port)d" % f
            for f in found}


_, listed, _, controller, _ = client.ask(3, 4, [[], 0])
brokers = addresses(listed)
described = client.ask(60, 0)
assert addresses(described[-2]) == brokers, described
assert controller in brokers and described[-3] in brokers, described
print(json.dumps({
    "brokers": sorted(brokers.values()), "leaders": leaders(6),
    "old_leaders": leaders(5),
    "coordinators": sorted(coordinators(0) | coordinators(1))}))

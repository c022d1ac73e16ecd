#!/usr/bin/python3
# etcd.py: test a local server with python3-etcd3.
#
#	etcd.py PORT	print "all of it" if all checks pass

import sys
import threading

import etcd3

client = etcd3.client(port=int(sys.argv[1]), timeout=30)

client.put("py/a", "1")
value, meta = client.get("py/a")
assert value == b"1" and meta.version == 1
assert client.put_if_not_exists("py/a", "2") is False
assert client.replace("py/a", "1", "3") is True
assert [v for v, _ in client.get_prefix("py/")] == [b"3"]

done, got = client.transaction(
    compare=[
        client.transactions.value("py/a") == "3",
        client.transactions.version("py/a") > 1,
    ],
    success=[
        client.transactions.put("py/b", "4"),
        client.transactions.get("py/b"),
    ],
    failure=[],
)
assert done and got[1][0][0] == b"4"

events, cancel = client.watch_prefix("py/")
threading.Timer(0.1, lambda: client.delete("py/b")).start()
event = next(events)
assert isinstance(event, etcd3.events.DeleteEvent) and event.key == b"py/b"
cancel()

lease = client.lease(60)
client.put("py/leased", "x", lease)
assert lease.granted_ttl == 60 and lease.keys == [b"py/leased"]
assert lease.refresh()[0].TTL == 60
lease.revoke()
assert client.get("py/leased") == (None, None)

with client.lock("name", ttl=60) as lock:
    assert lock.is_acquired()

members = list(client.members)
assert len(members) == 1 and members[0].client_urls
assert client.status().leader.id == members[0].id
assert client.delete_prefix("py/").deleted == 1
client.compact(client.get_response("py/").header.revision)
print("all of it")

# etcd_gw.py PORT: use etcd's JSON API as OpenStack does: keys, a lease, a lock
# and a watch.  Print the result of each.
import sys
import threading

from etcd3gw import client, lock

c = client(port=int(sys.argv[1]))
c.put("gw/k", "v")
print(c.get("gw/k")[0].decode(), c.create("gw/k", "x"), c.replace("gw/k", "v", "w"))
lease = c.lease(ttl=20)
c.put("gw/l", "v", lease=lease)
print(lease.refresh() > 15, len(lease.keys()), lease.revoke(), c.get("gw/l"))
first, second = (lock.Lock("gw", ttl=20, client=c) for _ in range(2))
print(first.acquire(), second.acquire(), first.release(), second.acquire())
threading.Timer(.5, c.put, ("gw/w", "news")).start()
print(c.watch_once("gw/w", timeout=20)["kv"]["value"].decode())

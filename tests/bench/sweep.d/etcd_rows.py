"""etcd_rows.py: etcd's requests, for raftkit's gateway and for etcd itself."""
import http.client
import json
import queue

import grpc
from etcd3.etcdrpc import rpc_pb2 as pb
from google.protobuf.json_format import MessageToJson

from http_rows import request
from measure import ETCD_BIN

ALL = dict(key=b"svc/", range_end=b"svc0")
PATHS = {
    "KV/Range": "kv/range", "KV/Put": "kv/put", "KV/Txn": "kv/txn",
    "KV/DeleteRange": "kv/deleterange", "KV/Compact": "kv/compaction",
    "Lease/LeaseGrant": "lease/grant", "Lease/LeaseRevoke": "lease/revoke",
    "Lease/LeaseTimeToLive": "lease/timetolive",
    "Lease/LeaseLeases": "lease/leases",
    "Cluster/MemberList": "cluster/member/list",
    "Maintenance/Status": "maintenance/status",
    "Maintenance/Alarm": "maintenance/alarm",
    "Maintenance/HashKV": "maintenance/hashkv",
}


def open_channel(b):
    return grpc.insecure_channel(b.gateway, [
        ("grpc.max_receive_message_length", -1), ("grpc.enable_http_proxy", 0)])


def use_grpc(channel):
    """Return a function that makes a call.  It decodes no response."""
    return lambda method, message: channel.unary_unary(
        "/etcdserverpb." + method)(message.SerializeToString(), timeout=120)


def put(key, value="v", **options):
    return pb.PutRequest(key=key.encode(), value=value.encode(), **options)


def get_revision(call):
    return pb.PutResponse.FromString(call("KV/Put", put("k"))).header.revision


def store(channel, method, messages):
    """Make the calls, with many of them open at a time."""
    begin = channel.unary_unary("/etcdserverpb." + method).future
    for i in range(0, len(messages), 50):
        for call in [begin(m.SerializeToString(), timeout=120)
                     for m in messages[i:i + 50]]:
            call.result()


def fill(b, channel):
    """Store keys and leases.  Return the revision before them."""
    first = get_revision(use_grpc(channel))
    store(channel, "Lease/LeaseGrant", [
        pb.LeaseGrantRequest(ID=i + 1, TTL=3600) for i in range(b.keys // 10)])
    puts = [pb.RequestOp(request_put=put(*r, lease=int(i % 100 == 0)))
            for i, r in enumerate(b.records)]
    store(channel, "KV/Txn", [pb.TxnRequest(success=puts[i:i + 100])
                              for i in range(0, len(puts), 100)])
    return first


def run_calls(b, call, first):
    def send(method, message):
        return lambda: call(method, message)

    def read(**options):
        return send("KV/Range", pb.RangeRequest(**options))

    key = b.key.encode()
    gets = [pb.RequestOp(request_range=pb.RangeRequest(key=k.encode()))
            for k, _ in b.records[:100]]
    b.one("Range, key", read(key=key), 5)
    b.one("Range, old key", read(key=b"k", revision=first), 5)
    b.one("Range, limit", read(limit=10, **ALL), 3)
    b.one("Range, count", read(count_only=True, **ALL), 3)
    b.one("Range, last keys",
          read(limit=10, sort_order="DESCEND", sort_target="KEY", **ALL), 3)
    b.all("Range", read(**ALL), 2)
    b.all("Range, keys", read(keys_only=True, **ALL), 2)
    b.all("Range, old", read(revision=first + b.keys // 200, **ALL), 2)
    b.all("Range, by value",
          read(limit=10, sort_order="ASCEND", sort_target="VALUE", **ALL), 2)
    b.all("Range, by version",
          read(sort_order="DESCEND", sort_target="VERSION", **ALL), 2)
    b.all("Range, filter", read(max_mod_revision=first + 1, **ALL), 2)
    b.one("Put", send("KV/Put", put(b.key, prev_kv=True)), 5)
    b.one("Txn, 100 reads", send("KV/Txn", pb.TxnRequest(success=gets)), 5)
    b.one("Txn, condition", send("KV/Txn", pb.TxnRequest(
        compare=[pb.Compare(key=key, result="GREATER", version=0)],
        success=[pb.RequestOp(request_put=put(b.key))])), 5)
    b.all("Txn, condition on a range", send("KV/Txn", pb.TxnRequest(
        compare=[pb.Compare(result="GREATER", version=0, key=b"svc/00",
                            range_end=b"svc/01")])), 3)
    b.one("LeaseGrant",
          send("Lease/LeaseGrant", pb.LeaseGrantRequest(TTL=600)), 5)
    b.one("LeaseTimeToLive",
          send("Lease/LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=1)), 5)
    b.all("LeaseTimeToLive, keys", send(
        "Lease/LeaseTimeToLive", pb.LeaseTimeToLiveRequest(ID=1, keys=True)), 3)
    b.all("LeaseLeases", send("Lease/LeaseLeases", pb.AlarmRequest()), 3)
    b.one("MemberList", send("Cluster/MemberList", pb.MemberListRequest()), 5)
    b.one("Status", send("Maintenance/Status", pb.StatusRequest()), 5)
    b.one("Alarm", send("Maintenance/Alarm", pb.AlarmRequest()), 5)


def run_deletions(b, call):
    b.all("LeaseRevoke",
          lambda: call("Lease/LeaseRevoke", pb.LeaseRevokeRequest(ID=1)))
    b.one("DeleteRange, key", lambda: call(
        "KV/DeleteRange", pb.DeleteRangeRequest(key=b.records[1][0].encode())))
    b.all("DeleteRange, previous", lambda: call(
        "KV/DeleteRange", pb.DeleteRangeRequest(
            key=b"svc/002", range_end=b"svc/004", prev_kv=True)))
    b.all("DeleteRange",
          lambda: call("KV/DeleteRange", pb.DeleteRangeRequest(**ALL)))


def exchange(channel, method, requests, count, amount):
    """Use a stream until the responses add up to an amount."""
    pending = queue.SimpleQueue()
    for message in requests:
        pending.put(message.SerializeToString())
    stream = channel.stream_stream("/etcdserverpb." + method)(
        iter(pending.get, None), timeout=120)
    while amount > 0:
        amount -= count(next(stream))
    pending.put(None)
    stream.cancel()


def run_streams(b, channel, first):
    def count_events(response):
        return len(pb.WatchResponse.FromString(response).events)

    def watch(amount, count, *watches):
        return lambda: exchange(channel, "Watch/Watch", [
            pb.WatchRequest(create_request=pb.WatchCreateRequest(**w))
            for w in watches], count, amount)

    keys = [key.encode() for key, _ in b.records[:b.keys // 100]]
    b.all("Watch, history", watch(
        b.keys, count_events, dict(start_revision=first + 1, **ALL)))
    b.all("Watch, many keys",
          watch(len(keys), lambda _: 1, *(dict(key=k) for k in keys)))
    b.all("Watch, history of many keys", watch(
        len(keys), count_events,
        *(dict(key=k, start_revision=first + 1) for k in keys)))
    b.all("LeaseKeepAlive", lambda: exchange(
        channel, "Lease/LeaseKeepAlive",
        [pb.LeaseKeepAliveRequest(ID=i + 1) for i in range(len(keys))],
        lambda _: 1, len(keys)))
    b.all("Snapshot", lambda: sum(map(len, channel.unary_stream(
        "/etcdserverpb.Maintenance/Snapshot")(b"", timeout=120))))


def grpc_rows(b):
    with open_channel(b) as channel:
        first, call = fill(b, channel), use_grpc(channel)
        run_streams(b, channel, first)
        run_calls(b, call, first)
        b.all("HashKV", lambda: call("Maintenance/HashKV", pb.AlarmRequest()))
        run_deletions(b, call)
        compaction = pb.CompactionRequest(revision=get_revision(call),
                                          physical=True)
        b.all("Compact", lambda: call("KV/Compact", compaction))


def json_rows(b):
    with open_channel(b) as channel:
        first = fill(b, channel)
    link = http.client.HTTPConnection(b.gateway, timeout=120)

    def post(path, body):
        return request(link, "POST", "/v3/" + path, body).read()

    def call(method, message):
        post(PATHS[method],
             MessageToJson(message, preserving_proto_field_name=True))

    def lock():
        key = json.loads(post("lock/lock", '{"name": "bA==", "lease": 2}'))
        post("lock/unlock", json.dumps({"key": key["key"]}))

    def elect():
        won = json.loads(post("election/campaign", '{"name": "ZQ==", '
                              '"lease": 2, "value": "dg=="}'))
        post("election/leader", '{"name": "ZQ=="}')
        post("election/resign", json.dumps({"leader": won["leader"]}))

    def manage_user():
        post("auth/user/add", '{"name": "u", "password": "p"}')
        post("auth/role/add", '{"name": "r"}')
        post("auth/user/grant", '{"user": "u", "role": "r"}')
        post("auth/user/list", "{}")

    run_calls(b, call, first)
    b.one("Lock, Unlock", lock, 3)
    b.one("Campaign, Leader, Resign", elect, 3)
    b.one("users and roles", manage_user)
    run_deletions(b, call)


def etcdctl(b):
    """Run the equivalents of the rows of raftctl, under their names."""
    ctl = ETCD_BIN + "/etcdctl --command-timeout 120s "
    with open_channel(b) as channel:
        fill(b, channel)
    for name, command in [
            ("get", "get " + b.key), ("put", "put other value"),
            ("ls --limit", "get --keys-only --limit 10 --prefix svc/1"),
            ("ls", "get --keys-only --prefix svc/"),
            ("get --prefix", "get --prefix svc/"),
            ("export", "get -w json --prefix svc/"),
            ("lease grant", "lease grant 3600"),
            ("lease renew", "lease keep-alive --once 1"),
            ("lease show", "lease timetolive --keys 1"),
            ("lease ls", "lease list"), ("lock", "lock free true"),
            ("status", "endpoint status"), ("members", "member list"),
            ("health", "endpoint health"), ("hash", "endpoint hashkv"),
            ("user add", "user add alice:secret"), ("user ls", "user list"),
            ("lease revoke", "lease revoke 1"), ("del", "del " + b.key),
            ("del --prefix", "del --prefix svc/")]:
        b.all(name, ctl + command)

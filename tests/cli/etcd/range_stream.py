#!/usr/bin/python3
"""range_stream.py: compare etcd's RangeStream with Range.

usage: range_stream.py CASE HOST:PORT

random      random requests, with writes and compactions between the parts
compacted   a compaction passes the revision of a stream
stalled     many streams are not read, while other clients work
rights      enable authentication, and stream as a user
count       stream the prefix many/; print the number of keys, and `count`

A case prints "ok" unless it has other output."""
import base64
import collections
import json
import random
import socket
import struct
import sys
import urllib.request

HOST, PORT = sys.argv[2].rsplit(":", 1)
DATA, HEADERS, RST_STREAM, SETTINGS, WINDOW_UPDATE = 0, 1, 3, 4, 8
END_STREAM, END_HEADERS = 1, 4
HEADER_TABLE_SIZE, INITIAL_WINDOW_SIZE = 1, 4
WINDOW = 1 << 30
GRPC_STATUS = bytes.fromhex("889acac8b21234da8f")  # the name, in HPACK
REQUEST = {"key": 1, "range_end": 2, "limit": 3, "revision": 4, "order": 5,
           "target": 6, "serializable": 7, "keys_only": 8, "count_only": 9}
HEADER, KVS, MORE, COUNT = 1, 2, 3, 4
INVALID, DENIED, OUT_OF_RANGE, UNAVAILABLE = 3, 7, 11, 14
LARGE = {"key": b"large/", "range_end": b"large0"}

Result = collections.namedtuple("Result", "status revision kvs more count")


def post(path, token="", **body):
    text = json.dumps(body, default=lambda b: base64.b64encode(b).decode())
    return json.load(urllib.request.urlopen(urllib.request.Request(
        f"http://{sys.argv[2]}/v3/{path}", text.encode(),
        {"Authorization": token}), timeout=120))


def put(key, value=b""):
    return int(post("kv/put", key=key, value=value)["header"]["revision"])


def varint(n):
    return bytes([n]) if n < 128 else bytes([n & 127 | 128]) + varint(n >> 7)


def pack(request):
    return b"".join(
        varint(REQUEST[k] << 3) + varint(v % 2**64) if isinstance(v, int)
        else varint(REQUEST[k] << 3 | 2) + varint(len(v)) + v
        for k, v in request.items())


def unpack(message):
    """Return a list of values for each field number."""
    fields, at = collections.defaultdict(list), 0

    def number():
        nonlocal at
        at += 1
        byte = message[at - 1]
        return byte if byte < 128 else byte & 127 | number() << 7

    while at < len(message):
        tag, value = number(), number()
        if tag & 7:
            value, at = message[at:at + value], at + value
        fields[tag >> 3].append(value)
    return fields


class Link:
    """A connection on which a response stops after one byte, until finish()."""

    def __init__(self, source="127.0.0.1"):
        self.socket = socket.create_connection(
            (HOST, int(PORT)), 120, (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = self.socket.makefile("rb")
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS, 0, 0, struct.pack(
            ">HIHI", HEADER_TABLE_SIZE, 0, INITIAL_WINDOW_SIZE, 1))
        self.send(WINDOW_UPDATE, 0, 0, struct.pack(">I", WINDOW))
        self.calls = []

    def send(self, kind, flags, stream, data):
        self.socket.sendall(
            struct.pack(">IBI", len(data) << 8 | kind, flags, stream) + data)

    def read_until(self, is_done):
        while not is_done():
            word, flags, stream = struct.unpack(">IBI", self.input.read(9))
            kind, data = word & 255, self.input.read(word >> 8)
            assert kind != RST_STREAM, "a stream was reset"
            if kind == DATA:
                self.calls[stream // 2].body += data
            elif kind == HEADERS and flags & END_STREAM:
                value = data.split(GRPC_STATUS)[1]
                self.calls[stream // 2].status = int(value[1:1 + value[0]])


class Call:
    def __init__(self, link, request, method="RangeStream", token=""):
        self.link, self.stream = link, 2 * len(link.calls) + 1
        self.is_stream = method == "RangeStream"
        self.body, self.status, self.parts = bytearray(), None, []
        link.calls.append(self)
        link.send(HEADERS, END_HEADERS, self.stream, b"".join(
            b"\0%c%s%c%s" % (len(k), k.encode(), len(v), v.encode())
            for k, v in ((":method", "POST"), (":scheme", "http"),
                         (":path", "/etcdserverpb.KV/" + method),
                         ("content-type", "application/grpc"),
                         ("token", token))))
        message = pack(request)
        link.send(DATA, END_STREAM, self.stream,
                  struct.pack(">BI", 0, len(message)) + message)

    def await_first_byte(self):
        self.link.read_until(lambda: self.body or self.status is not None)
        return self

    def finish(self):
        """Read the rest, check the form of the parts, and join them."""
        self.link.send(WINDOW_UPDATE, 0, self.stream, struct.pack(">I", WINDOW))
        self.link.read_until(lambda: self.status is not None)
        while self.body:
            end = 5 + int.from_bytes(self.body[1:5], "big")
            part = unpack(bytes(self.body[5:end]))
            self.parts.append(unpack(part[1][0]) if self.is_stream else part)
            del self.body[:end]
        for part in self.parts[:-1] if self.status == 0 else self.parts:
            assert list(part) == [KVS], "an early part has more than keys"
        kvs = [kv for part in self.parts for kv in part[KVS]]
        if self.status != 0:
            return Result(self.status, None, kvs, [], [])
        last = self.parts[-1]
        return Result(0, unpack(last[HEADER][0])[3], kvs, last[MORE],
                      last[COUNT])


def read_range(link, request, token=""):
    """Repeat the call after an election."""
    for _ in range(20):
        result = Call(link, request, "Range", token).finish()
        if result.status != UNAVAILABLE:
            return result
    sys.exit("the server is unavailable")


def check_equal(got, expected, context):
    assert got == expected, (context, *(
        result._replace(kvs=len(result.kvs)) for result in (got, expected)))


def random_key(rng):
    return b"r/%04d" % rng.randrange(5000)


def write_randomly(rng, count):
    """Change keys in one revision, and return that revision."""
    keys = sorted({random_key(rng) for _ in range(count)})
    operations = [
        {"request_delete_range": {"key": k}} if rng.random() < 0.25 else
        {"request_put": {"key": k, "value": rng.randbytes(rng.randrange(900))}}
        for k in keys]
    return int(post("kv/txn", success=operations)["header"]["revision"])


def random_request(rng, oldest, newest):
    order, target = rng.choice([(0, 0)] * 6 + [(1, 0), (0, rng.randint(1, 4))])
    revision = rng.choice([0] * 5 + [rng.randint(oldest, newest)] * 5 +
                          [-1, oldest, oldest - 1, newest + 1000])
    return {
        "key": rng.choice([b"\0", b"r/", b"r/", random_key(rng)]),
        "range_end": rng.choice([b"", random_key(rng)] + [b"\0", b"r0"] * 3),
        "limit": rng.choice([0, 0, 0, 0, -1, 1, 999, 1000, 1001, 2000,
                             rng.randrange(5000), 2**63 - 1]),
        "revision": revision, "order": order, "target": target,
        # A serializable read would wait seven seconds for a future revision.
        "serializable": rng.random() < 0.2 and revision <= newest,
        "keys_only": rng.random() < 0.2, "count_only": rng.random() < 0.1}


def case_random():
    seed = random.randrange(2**32)
    rng, link = random.Random(seed), Link()
    oldest = write_randomly(rng, 128)
    for _ in range(80):
        newest = write_randomly(rng, 128)
    split_count = 0
    for _ in range(100):
        request = random_request(rng, oldest, newest)
        read_range(link, {"key": b"r"})  # waits until the writes are applied
        expected = read_range(link, request)
        call = Call(link, request).await_first_byte()
        revision = request["revision"] if request["revision"] > 0 else newest
        newest = write_randomly(rng, 40)
        if rng.random() < 0.2 and oldest < revision < newest:
            post("kv/compaction", revision=revision)
            oldest = revision
        check_equal(call.finish(), expected, (seed, request))
        split_count += len(call.parts) > 1
        call.parts.clear()
    assert split_count >= 5, (seed, "few streams had several parts")


def store_large():
    """Store a range of three parts, and return the result of Range."""
    for i in range(8):
        put(b"large/%d" % i, bytes(400000))
    return read_range(Link(), LARGE)


def check_cut_short(got, whole, status):
    assert 0 < len(got.kvs) < len(whole.kvs), len(got.kvs)
    check_equal(got, Result(status, None, whole.kvs[:len(got.kvs)], [], []), "")


def case_compacted():
    whole, link = store_large(), Link()
    call = Call(link, LARGE).await_first_byte()
    post("kv/compaction", revision=put(b"large/7"))
    read_range(link, {"key": b"r"})
    check_cut_short(call.finish(), whole, OUT_OF_RANGE)


def case_stalled():
    whole, stalled = store_large(), Link("127.0.0.2")
    # These streams exceed the share of their address.
    calls = [Call(stalled, LARGE) for _ in range(40)]
    stalled.read_until(lambda: sum(len(call.body) for call in calls) >= 25)
    for link in Link("127.0.0.3"), Link("127.0.0.2"):
        check_equal(Call(link, LARGE).finish(), whole, "another stream")
        check_equal(read_range(link, LARGE), whole, "a Range")
    put(b"large/7")
    one = {"key": b"large/7"}
    check_equal(Call(stalled, one).finish(), read_range(stalled, one), "a key")
    for call in calls:
        # A stream that had to wait for its turn reads a later revision.
        got = call.finish()
        check_equal(got, whole if got.revision == whole.revision
                    else read_range(stalled, LARGE), "a stalled stream")


def case_rights():
    whole, link = store_large(), Link()
    for name in "root", "web":
        post("auth/user/add", name=name, password="secret")
        post("auth/role/add", name=name)
        post("auth/user/grant", user=name, role=name)
    post("auth/role/grant", name="web", perm={"permType": "READ", **LARGE})
    post("auth/role/grant", name="web", perm={"permType": "WRITE", "key": b"w"})
    post("auth/enable")
    root, web = (post("auth/authenticate", name=n, password="secret")["token"]
                 for n in ("root", "web"))
    for token, request, status in (
            (web, LARGE, 0), (root, {"key": b"w"}, 0), ("", LARGE, INVALID),
            (web, {"key": b"w"}, DENIED),
            (web, LARGE | {"range_end": b"large1"}, DENIED),
            (web, LARGE | {"key": b"\0", "serializable": 1}, DENIED)):
        got = Call(link, request, token=token).finish()
        assert got.status == status, (request, got.status)
        check_equal(got, read_range(link, request, token), request)
    call = Call(link, LARGE, token=web).await_first_byte()
    post("auth/role/revoke", root, role="web", **LARGE)
    assert read_range(link, LARGE, web).status == DENIED
    check_cut_short(call.finish(), whole, UNAVAILABLE)


def case_count():
    got = Call(Link(), {"key": b"many/", "range_end": b"many0"}).finish()
    return f"{len(set(got.kvs))} {got.count}"


print(globals()["case_" + sys.argv[1]]() or "ok")

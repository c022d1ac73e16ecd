"""etcd_link.py: a client of etcd's API, with the methods of NativeLink.

The numbers of the fields are those of etcd's rpc.proto and v3lock.proto."""
import asyncio
import collections
import math
from typing import Any

from grpc_link import GrpcLink, Request
from kafka_raw import varint
from link import CLOSED, LIMIT, TIMEOUT, Failure

LOCK_TTL_SECONDS = 10
DESCEND, BY_MOD_REVISION = 2, 3


def pack(fields: dict[int, int | bytes]) -> bytes:
    return b"".join(
        varint(number << 3) + varint(value) if isinstance(value, int) else
        varint(number << 3 | 2) + varint(len(value)) + value
        for number, value in fields.items())


def read_varint(data: bytes, at: int) -> tuple[int, int]:
    """Return the number and its end."""
    value = 0
    for count, byte in enumerate(data[at:at + 10]):
        value |= (byte & 127) << 7 * count
        if byte < 128:
            return value, at + count + 1
    raise ValueError("malformed varint")


def unpack(data: bytes) -> dict[int, list[Any]]:
    fields: dict[int, list[Any]] = {}
    at = 0
    while at < len(data):
        tag, at = read_varint(data, at)
        value, at = read_varint(data, at)
        if tag & 7 == 2:
            value, at = data[at:at + value], at + value
        fields.setdefault(tag >> 3, []).append(value)
    return fields


def range_of(prefix: bytes) -> dict[int, int | bytes]:
    return {1: prefix, 2: prefix[:-1] + bytes([prefix[-1] + 1])}


def encode(method: str, fields: dict[int, int | bytes]) -> Request:
    return "etcdserverpb." + method, pack(fields)


class EtcdLink(GrpcLink):
    def __init__(self) -> None:
        super().__init__()
        self.watch_stream = 0  # shared by all watches, as in Go's client
        self.new_watches: collections.deque[asyncio.Future] = (
            collections.deque())

    async def greet(self, limit: float) -> None:
        await super().greet(limit)
        await self.call(encode("KV/Range", {1: b"hello", 7: True}), limit)

    def handle_watch_response(self, message: bytes) -> None:
        fields = unpack(message)
        error = None
        if 4 in fields:
            error = "canceled: " + fields.get(6, [b""])[0].decode()
        if 3 in fields:
            self.new_watches.popleft().set_result(error)
        elif error:
            self.watch_error = error
        for event in map(unpack, fields.get(11, [])):
            if 1 not in event:  # a put
                self.events.put_nowait(unpack(event[2][0])[5][0])

    def end_watches(self, error: str) -> None:
        self.watch_error = self.watch_error or error
        self.watch_stream = 0
        while self.new_watches:
            self.new_watches.popleft().set_result(error)

    def connection_lost(self, error: Exception | None) -> None:
        super().connection_lost(error)
        self.end_watches(CLOSED)

    # ---- requests for call()

    @staticmethod
    def put(key: bytes, value: bytes) -> Request:
        return encode("KV/Put", {1: key, 2: value})

    @staticmethod
    def get(key: bytes) -> Request:
        return encode("KV/Range", {1: key})

    @staticmethod
    def put_all(keys: list[bytes], value: bytes, lease: int = 0) -> Request:
        return "etcdserverpb.KV/Txn", b"".join(
            pack({2: pack({2: pack({1: key, 2: value, 3: lease})})})
            for key in keys)

    @staticmethod
    def delete_prefix(prefix: bytes) -> Request:
        return encode("KV/DeleteRange", range_of(prefix))

    @staticmethod
    def list_all(prefix: bytes) -> Request:
        return encode("KV/Range", range_of(prefix))

    @staticmethod
    def list_newest(prefix: bytes) -> Request:
        return encode("KV/Range", range_of(prefix) |
                      {3: 10, 5: DESCEND, 6: BY_MOD_REVISION})

    # ---- operations

    async def count(self, prefix: bytes) -> int:
        result = await self.call(encode("KV/Range", range_of(prefix) | {9: 1}))
        return unpack(result).get(4, [0])[0]

    async def watch(self, prefix: bytes, limit: float = LIMIT) -> None:
        if self.is_closed:
            raise Failure(CLOSED)
        self.watch_stream = self.watch_stream or self.open_stream(
            "etcdserverpb.Watch/Watch", None, self.handle_watch_response,
            self.end_watches)
        created = self.loop.create_future()
        self.new_watches.append(created)
        self.send_message(self.watch_stream, pack({1: pack(range_of(prefix))}))
        await asyncio.wait([created], timeout=limit)
        if error := created.result() if created.done() else TIMEOUT:
            raise Failure(error)

    async def grant(self, seconds: float) -> int:
        request = encode("Lease/LeaseGrant", {1: math.ceil(seconds)})
        return unpack(await self.call(request))[2][0]

    async def put_expiring(self, keys: list[bytes], seconds: float) -> None:
        """The keys share a new lease."""
        await self.call(self.put_all(keys, b"v", await self.grant(seconds)))

    async def lock_and_unlock(self, name: bytes) -> None:
        lease = await self.grant(LOCK_TTL_SECONDS)
        await self.call(("v3lockpb.Lock/Lock", pack({1: name, 2: lease})))
        await self.call(encode("Lease/LeaseRevoke", {1: lease}))

    async def queue_for_lock(self, name: bytes, seconds: int) -> None:
        """Store a key with a lease and watch one key, as Go's mutex does."""
        lease = await self.grant(seconds)
        key = b"%s/%x" % (name, lease)
        await self.call(self.put_all([key], b"v", lease))
        await self.watch(key)

    async def is_locked(self, name: bytes) -> bool:
        return await self.count(name + b"/") > 0

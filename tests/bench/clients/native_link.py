"""native_link.py: a client of raftrpc(5), with the methods of EtcdLink."""
from typing import Any

import msgpack

from link import LIMIT, Failure, Link

LOCK_TTL_MS = 10000  # the default of raftctl lock
REQUEST, RESPONSE, NOTIFICATION = 0, 1, 2
REQUEST_HEAD = b"\x94\x00\xce"  # an array of four, REQUEST, a 32-bit number


def encode(method: str, *params: Any) -> bytes:
    return msgpack.packb(method) + msgpack.packb(params)


class NativeLink(Link):
    def __init__(self) -> None:
        super().__init__()
        self.input = msgpack.Unpacker()
        self.last = 0

    async def greet(self, limit: float) -> None:
        await self.call(encode("hello", {}), limit)

    def send_call(self, request: bytes, limit: float) -> int:
        self.last += 1
        self.send(REQUEST_HEAD + self.last.to_bytes(4, "big"))
        self.send(request)
        return self.last

    def cancel(self, number: int) -> None:
        self.send(msgpack.packb([NOTIFICATION, "cancel", [number]]))

    def parse(self, data: bytes) -> None:
        self.input.feed(data)
        for message in self.input:
            if message[0] == RESPONSE:
                _, number, error, result = message
                # The number 0 gives the reason for closing the connection.
                for each in [number] if number else list(self.calls):
                    self.finish(each, error and error[1], result)
            elif message[1] == "watch.event":
                self.handle_event(message[2][1])

    def handle_event(self, event: dict[str, Any]) -> None:
        if event["type"] == "put":
            self.events.put_nowait(event["value"])
        elif event["type"] in ("end", "compacted"):
            self.watch_error = "ended: " + event.get("code", "COMPACTED")

    # ---- requests for call()

    @staticmethod
    def put(key: bytes, value: bytes) -> bytes:
        return encode("put", key, value)

    @staticmethod
    def get(key: bytes) -> bytes:
        return encode("get", key)

    @staticmethod
    def put_all(keys: list[bytes], value: bytes, **options: int) -> bytes:
        return encode("txn", {"then": [
            {"put": {"key": key, "value": value, **options}} for key in keys]})

    @staticmethod
    def delete_prefix(prefix: bytes) -> bytes:
        return encode("txn", {"then": [{"del": {"prefix": prefix}}]})

    @staticmethod
    def list_all(prefix: bytes) -> bytes:
        """The server limits the result to one page."""
        return encode("list", prefix)

    @staticmethod
    def list_newest(prefix: bytes) -> bytes:
        return encode("list", prefix,
                      {"sort": "mod_rev", "reverse": True, "limit": 10})

    # ---- operations

    async def count(self, prefix: bytes) -> int:
        result = await self.call(encode("list", prefix, {"count": True}))
        return result["count"]

    async def watch(self, prefix: bytes, limit: float = LIMIT) -> None:
        await self.call(encode("watch", prefix, {"prefix": True}), limit)

    async def put_expiring(self, keys: list[bytes], seconds: float) -> None:
        """Each key gets its own lease."""
        await self.call(self.put_all(keys, b"v", ttl=int(seconds * 1000)))

    async def lock_and_unlock(self, name: bytes) -> None:
        place = await self.call(encode("lock", name, {"ttl": LOCK_TTL_MS}))
        if not place["held"]:
            raise Failure("client: a free lock was not granted")
        await self.call(encode("unlock", name, {"lease": place["lease"]}))

    async def queue_for_lock(self, name: bytes, seconds: int) -> None:
        await self.call(encode("lock", name, {"ttl": seconds * 1000}))

    async def is_locked(self, name: bytes) -> bool:
        return bool((await self.call(encode("lock.list", name)))["locks"])

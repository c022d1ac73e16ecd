"""kafka_link.py: a Kafka client for partition 0 of one topic.

The server must lead the only stream group, so that it is also the coordinator
of all consumer groups."""
import collections
import struct
import time
from typing import Any

import kafka_raw
from link import Failure, Link

TOPIC, QUIET_TOPIC = "events", "quiet"
# These are the keys of the requests, with the versions that this client uses.
PRODUCE, FETCH, METADATA, OFFSET_COMMIT = (0, 7), (1, 4), (3, 4), (8, 2)
API_VERSIONS, INIT_PRODUCER_ID = (18, 0), (22, 1)
NO_PRODUCER = -1, -1, -1
POLL_SECONDS = 600

Api = tuple[int, int]
Request = tuple[Api, bytes]


def encode(api: Api, *values: Any) -> Request:
    fields = kafka_raw.shape(kafka_raw.formats(*api)[0], api[1])
    return api, kafka_raw.put(fields, values)


def decode(api: Api, data: bytes) -> tuple[int, list[Any]]:
    """Return the error code and the fields of a response."""
    fields = kafka_raw.shape(kafka_raw.formats(*api)[2], api[1])
    values = kafka_raw.take(fields, data)[0]
    if api in (PRODUCE, OFFSET_COMMIT):
        return values[0][0][1][0][1], values
    if api == FETCH:
        return values[1][0][1][0][1], values
    if api == METADATA:
        return max(topic[0] for topic in values[4]), values
    return values[api == INIT_PRODUCER_ID], values


class KafkaLink(Link):
    def __init__(self) -> None:
        super().__init__()
        self.input = b""
        self.last = 0
        self.sent: collections.deque[Api] = collections.deque()

    async def greet(self, limit: float) -> None:
        await self.call(encode(API_VERSIONS), limit)

    def send_call(self, request: Request, limit: float) -> int:
        api, body = request
        self.last += 1
        self.sent.append(api)
        head = struct.pack(">hhih", *api, self.last, 0)  # an empty client ID
        self.send(struct.pack(">i", len(head) + len(body)) + head)
        self.send(body)
        return self.last

    def parse(self, data: bytes) -> None:
        self.input += data
        while len(self.input) >= 8:
            size, number = struct.unpack_from(">ii", self.input)
            if len(self.input) < 4 + size:
                break
            code, values = decode(self.sent.popleft(), self.input[8:4 + size])
            self.input = self.input[4 + size:]
            error = "Kafka error %d" % code if code else None
            self.finish(number, error, values)

    @staticmethod
    def put(key: bytes, value: bytes,
            producer: tuple[int, int, int] = NO_PRODUCER) -> Request:
        """Return a request that appends the value.  The key is ignored."""
        batch = kafka_raw.pack_batch([int(time.time() * 1000)], producer,
                                     value=value)
        return encode(PRODUCE, None, -1, 30000, [[TOPIC, [[0, batch]]]])

    async def create_topics(self) -> None:
        await self.call(encode(METADATA, [[TOPIC], [QUIET_TOPIC]], 1))
        await self.call(self.put(b"", b"first"))

    async def watch(self, prefix: bytes) -> None:
        """Start a long poll, which blocks the link.  The prefix is ignored."""
        self.send_call(encode(
            FETCH, -1, POLL_SECONDS * 1000, 1, 1000, 0, 0, -1,
            [[QUIET_TOPIC, [[0, -1, 0, -1, 1000]]]], [], ""), POLL_SECONDS)

    async def put_as_new_producer(self) -> None:
        result = await self.call(encode(INIT_PRODUCER_ID, None, 60000, -1, -1))
        if result[2] < 0:
            raise Failure("client: no producer ID")
        await self.call(self.put(b"", b"v", (result[2], result[3], 0)))

    async def commit(self, group: bytes) -> None:
        await self.call(encode(OFFSET_COMMIT, group, -1, "", None, -1,
                               [[TOPIC, [[0, 1, -1, -1, ""]]]]))

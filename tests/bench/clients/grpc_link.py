"""grpc_link.py: gRPC over HTTP/2, with messages as bytes.

The libraries for Python need several times as much processor time per call."""
import collections
import dataclasses
import functools
import struct
import urllib.parse
from typing import Callable

import hpack

from link import Link

DATA, HEADERS, RST_STREAM, SETTINGS, PING, WINDOW_UPDATE = 0, 1, 3, 4, 6, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
HEADER_TABLE_SIZE, INITIAL_WINDOW_SIZE = 1, 4
CANCEL = 8
FRAME_HEAD = struct.Struct(">IBI")  # length and type, flags, stream
FRAME_LEN_MAX = 16384
MESSAGE_HEAD = struct.Struct(">BI")
FIRST_WINDOW = 65535
WINDOW = 1 << 30  # for responses
RESULT_LEN_MAX = 1 << 16  # the rest of a longer response is discarded

Request = tuple[str, bytes]  # the method and the message


@dataclasses.dataclass(slots=True)
class Stream:
    window: int
    on_message: Callable[[bytes], None] | None  # None for a unary call
    on_end: Callable[[str], None] | None
    input: bytes = b""


def frame(kind: int, flags: int, stream: int, data: bytes = b"") -> bytes:
    return FRAME_HEAD.pack(len(data) << 8 | kind, flags, stream) + data


@functools.lru_cache(maxsize=4096)
def encode_headers(method: str, limit_ms: int | None) -> bytes:
    fields = [(":method", "POST"), (":scheme", "https"), (":authority", "lab"),
              (":path", "/" + method), ("content-type", "application/grpc"),
              ("te", "trailers")]
    if limit_ms is not None:
        fields.append(("grpc-timeout", "%dm" % limit_ms))
    return hpack.Encoder().encode([(*field, True) for field in fields], False)


@functools.lru_cache(maxsize=4096)
def decode_error(trailers: bytes) -> str | None:
    """Our table for headers has the size 0, so each block decodes alone."""
    fields = dict(hpack.Decoder().decode(trailers))
    if fields.get("grpc-status") == "0":
        return None
    return "%s (gRPC %s)" % (urllib.parse.unquote(
        fields.get("grpc-message", "")), fields.get("grpc-status"))


class GrpcLink(Link):
    alpn = ["h2"]

    def __init__(self) -> None:
        super().__init__()
        self.input = b""
        self.last = -1
        self.streams: dict[int, Stream] = {}
        self.window = self.stream_window = FIRST_WINDOW
        self.consumed = 0
        self.unsent: collections.deque[tuple[int, memoryview]] = (
            collections.deque())

    async def greet(self, limit: float) -> None:
        self.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(frame(SETTINGS, 0, 0, struct.pack(
            ">HIHI", HEADER_TABLE_SIZE, 0, INITIAL_WINDOW_SIZE, WINDOW)))
        self.send(frame(WINDOW_UPDATE, 0, 0, WINDOW.to_bytes(4, "big")))

    def is_blocked(self) -> bool:
        return super().is_blocked() or bool(self.unsent)

    def send_call(self, request: Request, limit: float) -> int:
        number = self.open_stream(request[0], max(1, round(limit * 1000)))
        self.send_message(number, request[1])
        return number

    def abandon(self, number: int) -> None:
        self.streams.pop(number, None)
        self.send(frame(RST_STREAM, 0, number, CANCEL.to_bytes(4, "big")))

    def open_stream(self, method: str, limit_ms: int | None,
                    on_message: Callable[[bytes], None] | None = None,
                    on_end: Callable[[str], None] | None = None) -> int:
        self.last += 2
        self.streams[self.last] = Stream(self.stream_window, on_message, on_end)
        self.send(frame(HEADERS, END_HEADERS, self.last,
                        encode_headers(method, limit_ms)))
        return self.last

    def send_message(self, number: int, message: bytes) -> None:
        self.unsent.append((number, memoryview(
            MESSAGE_HEAD.pack(0, len(message)) + message)))
        self.send_data()

    def send_data(self) -> None:
        """Send the messages in order, as far as the windows allow."""
        while self.unsent:
            number, data = self.unsent.popleft()
            if (stream := self.streams.get(number)) is None:
                continue
            size = min(len(data), FRAME_LEN_MAX, self.window, stream.window)
            if size < len(data):
                self.unsent.appendleft((number, data[max(size, 0):]))
            if size <= 0:
                return
            is_last = size == len(data) and stream.on_message is None
            self.send(frame(DATA, END_STREAM * is_last, number, data[:size]))
            self.window -= size
            stream.window -= size

    # ---- input

    def parse(self, data: bytes) -> None:
        data, at = self.input + data, 0
        while len(data) - at >= FRAME_HEAD.size:
            word, flags, number = FRAME_HEAD.unpack_from(data, at)
            end = at + FRAME_HEAD.size + (word >> 8)
            if end > len(data):
                break
            self.handle_frame(word & 255, flags, number,
                              data[at + FRAME_HEAD.size:end])
            at = end
        self.input = data[at:]

    def handle_frame(self, kind: int, flags: int, number: int,
                     data: bytes) -> None:
        stream = self.streams.get(number)
        if kind == DATA:
            self.handle_data(stream, data)
        elif kind == HEADERS and flags & END_STREAM and stream:
            self.end_stream(number, decode_error(data))
        elif kind == RST_STREAM and stream:
            self.end_stream(number, "stream reset (HTTP/2 %d)" % data[-1])
        elif kind == PING and not flags & ACK:
            self.send(frame(PING, ACK, 0, data))
        elif kind == SETTINGS and not flags & ACK:
            self.apply_settings(dict(struct.iter_unpack(">HI", data)))
        elif kind == WINDOW_UPDATE and (stream or number == 0):
            (stream or self).window += int.from_bytes(data, "big")
            self.send_data()

    def handle_data(self, stream: Stream | None, data: bytes) -> None:
        self.consumed += len(data)
        if self.consumed > WINDOW // 4:
            self.send(frame(WINDOW_UPDATE, 0, 0,
                            self.consumed.to_bytes(4, "big")))
            self.consumed = 0
        if stream is None or (stream.on_message is None and
                              len(stream.input) > RESULT_LEN_MAX):
            return
        stream.input += data
        while stream.on_message and len(stream.input) >= MESSAGE_HEAD.size:
            end = MESSAGE_HEAD.size + MESSAGE_HEAD.unpack_from(stream.input)[1]
            if end > len(stream.input):
                break
            stream.on_message(stream.input[MESSAGE_HEAD.size:end])
            stream.input = stream.input[end:]

    def apply_settings(self, settings: dict[int, int]) -> None:
        window = settings.get(INITIAL_WINDOW_SIZE, self.stream_window)
        for stream in self.streams.values():
            stream.window += window - self.stream_window
        self.stream_window = window
        self.send(frame(SETTINGS, ACK, 0))
        self.send_data()

    def end_stream(self, number: int, error: str | None) -> None:
        stream = self.streams.pop(number)
        if stream.on_end:
            stream.on_end(error or "ended")
        self.finish(number, error, stream.input[MESSAGE_HEAD.size:])

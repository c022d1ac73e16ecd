"""link.py: a TLS connection with many open calls, for any protocol.

The certificate comes from the same variables as that of raftctl.  A request is
encoded once and can be sent many times, which keeps a client cheap.  A link
never retries and never reconnects, so its user sees every error."""
import asyncio
import asyncio.sslproto
from typing import Any, Self

from rpc import tls_context

LIMIT = 5.0  # seconds for a call, unless its caller gives a limit
TIMEOUT = "client: time limit"
CLOSED = "client: connection closed"
# As in raftctl, a cancellation precedes the deadline by a quarter of the limit,
# but at most by this time.
CANCEL_SECONDS_MAX = 0.25
# Without this limit, a late client would queue gigabytes in one turn.
OUTPUT_BYTES_MAX = 1 << 20

# asyncio allocates a buffer of this size for each connection; 256K by default.
asyncio.sslproto.SSLProtocol.max_size = 1 << 16


class Failure(Exception):
    """An error of the server, a timeout or a lost connection."""


class Link(asyncio.Protocol):
    """A subclass provides greet(), send_call() and parse()."""

    alpn: list[str] = []
    received_bytes = 0  # by all links

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.calls: dict[int, tuple[asyncio.Future, asyncio.TimerHandle]] = {}
        self.output = bytearray()
        self.is_paused = False
        self.is_closed = False
        self.watch_error: str | None = None
        self.events: asyncio.Queue[bytes] = asyncio.Queue()  # their values
        self.marker = b""
        self.markers = 0

    @classmethod
    async def open(cls, address: str, limit: float = LIMIT) -> Self:
        """Connect, and wait for a first response."""
        host, port = address.rsplit(":", 1)
        link = cls()
        tls_context().set_alpn_protocols(cls.alpn)
        try:
            async with asyncio.timeout(limit):
                await link.loop.create_connection(lambda: link, host, port,
                                                  ssl=tls_context())
                await link.greet(limit)
            return link
        except OSError as error:
            link.close()
            raise Failure("client: cannot connect: " +
                          type(error).__name__) from None
        except BaseException:
            link.close()
            raise

    async def greet(self, limit: float) -> None:
        raise NotImplementedError

    def send_call(self, request: Any, limit: float) -> int:
        """Send a request, and return its number for finish()."""
        raise NotImplementedError

    def parse(self, data: bytes) -> None:
        raise NotImplementedError

    def cancel(self, number: int) -> None:
        """Tell the server that the deadline of a call is near."""

    def abandon(self, number: int) -> None:
        """Tell the server that the deadline of a call has passed."""

    def is_blocked(self) -> bool:
        """Return true if too much output is waiting to be sent."""
        return self.is_paused or len(self.output) > OUTPUT_BYTES_MAX

    def count_only(self, marker: bytes) -> None:
        """Stop decoding the input, and only count this text in it."""
        self.marker = marker

    # ---- calls

    def call(self, request: Any, limit: float = LIMIT) -> asyncio.Future:
        future = self.loop.create_future()
        if self.is_closed:
            future.set_exception(Failure(CLOSED))
            return future
        number = self.send_call(request, limit)
        margin = min(limit / 4, CANCEL_SECONDS_MAX)
        deadline = self.loop.time() + limit
        self.calls[number] = future, self.loop.call_at(
            deadline - margin, self.near_deadline, number, deadline)
        return future

    def near_deadline(self, number: int, deadline: float) -> None:
        self.cancel(number)
        self.calls[number] = self.calls[number][0], self.loop.call_at(
            deadline, self.expire, number)

    def expire(self, number: int) -> None:
        self.abandon(number)
        self.finish(number, TIMEOUT)

    def finish(self, number: int, error: str | None,
               result: Any = None) -> None:
        if number not in self.calls:
            return
        future, timer = self.calls.pop(number)
        timer.cancel()
        if future.cancelled():
            return
        if error is None:
            future.set_result(result)
        else:
            future.set_exception(Failure(error))

    # ---- the connection

    def send(self, data: bytes) -> None:
        if not self.output:
            self.loop.call_soon(self.flush)
        self.output += data

    def flush(self) -> None:
        if not self.is_closed and not self.transport.is_closing():
            self.transport.write(self.output)
        self.output = bytearray()

    def close(self) -> None:
        if hasattr(self, "transport") and not self.is_closed:
            self.transport.abort()
        self.is_closed = True

    def connection_made(self, transport: Any) -> None:
        self.transport = transport

    def connection_lost(self, error: Exception | None) -> None:
        self.is_closed = True
        self.watch_error = self.watch_error or CLOSED
        for number in list(self.calls):
            self.finish(number, CLOSED)

    def data_received(self, data: bytes) -> None:
        Link.received_bytes += len(data)
        if self.marker:
            self.markers += data.count(self.marker)
        else:
            self.parse(data)

    def pause_writing(self) -> None:
        self.is_paused = True

    def resume_writing(self) -> None:
        self.is_paused = False

"""innocent.py: a modest client, which reports what happened to it.

    innocent.py native|etcd|kafka ADDRESS READY-FILE

The client holds a lock with raftctl or etcdctl, watches a key, and writes the
key in an open loop.  Twice a second, it also opens a new connection, starts a
watch there, and takes a new lock.  A Kafka client has no locks and watches; its
new connections commit an offset for a new consumer group.

The first seconds are the control.  The client then creates the file, continues
until SIGTERM, and prints one JSON object."""
import asyncio
import contextlib
import json
import os
import signal
import sys
from typing import Any, Awaitable, Callable, Iterator

from driver import (LINKS, RETRY_SECONDS, Errors, now, percentile_ms, require,
                    retry, schedule)
from etcd_link import LOCK_TTL_SECONDS
from link import LIMIT, TIMEOUT, Failure

WRITES_PER_SECOND = 50
VISITS_PER_SECOND = 2
CONTROL_SECONDS = 3
SECONDS_MAX = 600
CHECK_SECONDS = 15  # for the last check of the lock


class Phase:
    """The results of the control, or of the incident."""

    def __init__(self) -> None:
        self.writes: list[float] = []
        self.visits: list[float] = []
        self.errors = Errors()


class Innocent:
    def __init__(self, protocol: str, address: str) -> None:
        self.protocol, self.address = protocol, address
        self.name = protocol.encode()
        self.has_keys = protocol != "kafka"
        self.phase = Phase()
        self.tasks: set[asyncio.Task] = set()
        self.written: set[bytes] = set()

    async def open(self) -> Any:
        return await LINKS[self.protocol].open(self.address)

    def lock_command(self) -> list[str]:
        name = self.protocol + "-held"
        if self.protocol == "native":
            return ["raftctl", "-s", self.address, "lock", name, "--", "sh",
                    "-c", "echo held; exec sleep %d" % SECONDS_MAX]
        return ["etcdctl", "--endpoints", self.address,
                "--cacert", os.environ["RAFT_TLS_CA"],
                "--cert", os.environ["RAFT_TLS_CERT"],
                "--key", os.environ["RAFT_TLS_KEY"],
                "lock", "--ttl", str(LOCK_TTL_SECONDS), name]

    async def start(self, cleanup: contextlib.AsyncExitStack) -> None:
        self.link = await retry(self.open, LIMIT)
        if not self.has_keys:
            await retry(self.link.create_topics, LIMIT)
            return
        await self.link.watch(self.name + b"-key")
        self.holder = await asyncio.create_subprocess_exec(
            *self.lock_command(), stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.PIPE)
        cleanup.push_async_callback(self.stop_holder)
        require(await asyncio.wait_for(self.holder.stdout.readline(), LIMIT),
                "no lock")

    async def stop_holder(self) -> None:
        if self.holder.returncode is None:
            self.holder.kill()
        await self.holder.wait()

    # ---- the steady work

    async def write(self, planned: float, phase: Phase) -> None:
        value = b"%.6f" % planned
        try:
            await self.link.call(self.link.put(self.name + b"-key", value))
            self.written.add(value)
        except Failure as error:
            phase.errors.add(error, "write: ")
        phase.writes.append(now() - planned)

    async def visit(self, planned: float, phase: Phase) -> None:
        """Do on a new connection what a program does when it starts."""
        name = b"%s-new-%.6f" % (self.name, planned)
        with contextlib.ExitStack() as cleanup:
            with count_failure(phase, "new connection: "):
                link = await self.open()
                cleanup.callback(link.close)
                if self.has_keys:
                    with count_failure(phase, "new lock: "):
                        await link.lock_and_unlock(name)
                    with count_failure(phase, "new watch: "):
                        await link.watch(name + b"-key")
                        await link.call(link.put(name + b"-key", b"v"))
                        await asyncio.wait_for(link.events.get(), LIMIT)
                else:
                    with count_failure(phase, "new group: "):
                        await link.commit(name)
        phase.visits.append(now() - planned)

    async def repeat(self, step: Callable[[float, Phase], Awaitable[None]],
                     rate: int) -> None:
        async for planned in schedule(rate, SECONDS_MAX):
            self.tasks.add(asyncio.ensure_future(step(planned, self.phase)))

    # ---- the end

    async def check_watch(self) -> str:
        end = now() + LIMIT
        while self.link.watch_error is None:
            while not self.link.events.empty():
                self.written.discard(self.link.events.get_nowait())
            if not self.written:
                return "kept"
            if now() > end:
                return "missed %d changes" % len(self.written)
            await asyncio.sleep(RETRY_SECONDS)
        return self.link.watch_error

    async def check_lock(self) -> str:
        async def ask() -> bool:
            with contextlib.closing(await self.open()) as link:
                return await link.is_locked(self.name + b"-held")

        try:
            state = "kept" if await retry(ask, CHECK_SECONDS) else "lost"
        except Failure as error:
            state = "unknown: %s" % error
        if self.holder.returncode is None:
            return state
        lines = (await self.holder.stderr.read()).decode().splitlines()
        return "lost: " + "".join(lines[-1:])

    async def report(self, control: Phase) -> dict[str, Any]:
        await asyncio.gather(*self.tasks)
        result = {
            "p99_ms": percentile_ms(self.phase.writes, 0.99),
            "control_p99_ms": percentile_ms(control.writes, 0.99),
            "max_ms": percentile_ms(self.phase.writes, 1),
            "new_client_max_ms": percentile_ms(self.phase.visits, 1),
            "writes": len(self.phase.writes),
            "errors": self.phase.errors, "control_errors": control.errors}
        if self.has_keys:
            result["watch"] = await self.check_watch()
            result["lock"] = await self.check_lock()
        return result


@contextlib.contextmanager
def count_failure(phase: Phase, step: str) -> Iterator[None]:
    try:
        yield
    except (Failure, TimeoutError) as error:
        phase.errors.add(str(error) or TIMEOUT, step)


async def main(protocol: str, address: str, ready_file: str) -> None:
    client, stop = Innocent(protocol, address), asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, stop.set)
    async with contextlib.AsyncExitStack() as cleanup:
        await client.start(cleanup)
        loops = asyncio.gather(client.repeat(client.write, WRITES_PER_SECOND),
                               client.repeat(client.visit, VISITS_PER_SECOND))
        await asyncio.sleep(CONTROL_SECONDS)
        control, client.phase = client.phase, Phase()
        await asyncio.gather(*client.tasks)
        open(ready_file, "w").close()
        await asyncio.wait_for(stop.wait(), SECONDS_MAX - CONTROL_SECONDS)
        loops.cancel()
        await asyncio.gather(loops, return_exceptions=True)
        print(json.dumps(await client.report(control)))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))

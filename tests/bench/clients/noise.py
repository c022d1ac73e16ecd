"""noise.py: the loops and leaks of a noisy client, and their results."""
import asyncio
import itertools
import os
import pathlib
from typing import Any, Awaitable, Callable

from driver import (LINKS, RETRY_SECONDS, Errors, now, require, run_all,
                    schedule)
from link import Failure

CONNECTIONS = 16  # as in loadgen
FILL_SECONDS_MAX = 150
LEAKS_PER_SECOND = 20  # after the limit was reached

Step = Callable[[int], Awaitable[Any]]


class Noise:
    def __init__(self, protocol: str, address: str, seconds: float) -> None:
        self.protocol, self.address, self.seconds = protocol, address, seconds
        self.kind: Any = LINKS[protocol]
        self.done = 0
        self.errors = Errors()
        self.figures: dict[str, Any] = {}

    def announce(self) -> None:
        """Tell noisy-client that the preparation is over."""
        pathlib.Path(os.environ.get("NOISE_BEGUN", os.devnull)).write_text("")

    async def open(self, limit: float = 30) -> Any:
        return await self.kind.open(self.address, limit)

    async def open_all(self, count: int = CONNECTIONS) -> list[Any]:
        return await run_all(lambda _: self.open(), count, CONNECTIONS)

    async def open_watchers(self, prefix: bytes, count: int,
                            each: int = 1) -> list[Any]:
        """Return connections that count the events of `each` watches."""
        async def start(_: int) -> Any:
            link = await self.open()
            for _ in range(each):
                await link.watch(prefix)
            link.count_only(prefix)
            return link

        return await run_all(start, count, CONNECTIONS)

    async def attempt(self, step: Awaitable[Any]) -> bool:
        try:
            await step
        except Failure as error:
            self.errors.add(error)
            return False
        self.done += 1
        return True

    async def repeat(self, step: Step, clients: int) -> None:
        """Run closed loops.  The step gets the number of its client."""
        async def work(client: int) -> None:
            while now() < end:
                began = now()
                if not await self.attempt(step(client)):
                    await asyncio.sleep(began + RETRY_SECONDS - now())

        self.announce()
        end = now() + self.seconds
        tasks = [asyncio.create_task(work(client)) for client in range(clients)]
        for task in (await asyncio.wait(tasks, timeout=self.seconds))[0]:
            task.result()
        for task in tasks:
            task.cancel()

    async def repeat_call(self, requests: list[Any], clients: int,
                          limit: float) -> None:
        links = await self.open_all()
        await self.repeat(lambda client: links[client % len(links)].call(
            requests[client % len(requests)], limit), clients)
        require(self.done + self.errors.total() > 0, "no call has ended")

    async def leak(self, step: Step, limit: int, parallel: int) -> None:
        """Repeat a step quickly up to the limit, and then slowly.

        The leak must exceed the limit, or end at a lower one: a server may
        leave room for others.  The step gets a new number each time."""
        numbers = itertools.count()
        goal, began = limit * 1.02, now()

        async def fill() -> None:
            while (self.done < goal and now() < began + FILL_SECONDS_MAX and
                   await self.attempt(step(next(numbers)))):
                pass

        await asyncio.gather(*(fill() for _ in range(parallel)))
        filled = self.done
        self.figures["fill_seconds"] = round(now() - began, 1)
        self.announce()
        late = [asyncio.create_task(self.attempt(step(next(numbers))))
                async for _ in schedule(LEAKS_PER_SECOND, self.seconds)]
        results = [task.result() for task in late if task.done()]
        is_refused = results.count(False) > len(results) / 2
        self.figures["reached_limit"] = is_refused
        require(filled >= goal or is_refused and filled >= limit / 4,
                "the leak has stopped at %d of %d steps" % (filled, limit))

"""overload.py: saturate a server, overload it, and see whether it recovers.

    overload.py LOAD native|etcd ADDRESS SECONDS

This is the client of tests/bench/overload, which judges its JSON object."""
import asyncio
import functools
import gc
import json
import os
import sys
import time
from typing import Any

from driver import (CannotRun, Errors, make_keys, now, percentile_ms, require,
                    retry, schedule, store_keys)
from link import Failure
from noise import Noise

LIMIT = 1.0  # seconds from the planned start of a request
FACTORS = 2, 10
CLIENT_COUNTS = 4, 16, 64, 256, 1024
STEP_SECONDS = 2
SETTLE_SECONDS = 2  # at the start of an overload, and after its end
LIGHT_SHARE, LIGHT_SECONDS = 0.1, 3
RECOVERY_CHECKS_MAX = 10
UNSENT = "client: not sent, the server does not read"
PREFIX = b"load/"


async def prepare(load: str, link: Any) -> Any:
    """Store the keys of the load, and return its request."""
    if load == "sorted":
        await store_keys(link, PREFIX, 30000)
        return link.list_newest(PREFIX)
    await store_keys(link, PREFIX, 1000, b"v" * 100)
    keys = make_keys(PREFIX, 0, 100)
    return {"list": link.list_all(PREFIX),
            "txn": link.put_all(keys, b"v"),
            "large": link.put(keys[0], os.urandom(100000)),
            "put": link.put(keys[0], b"v" * 256),
            "get": link.get(keys[0])}[load]


class OpenLoop:
    """Start requests at fixed times, whether or not earlier ones have ended."""

    def __init__(self, links: list[Any], request: Any) -> None:
        self.links, self.request = links, request
        self.turn = 0
        self.delays: list[float] = []  # from the planned start to the real one
        self.successes: list[tuple[float, float]] = []  # end and latency
        self.errors = Errors()

    def start(self, planned: float) -> None:
        """A request does not queue in the client, where it would only age."""
        self.delays.append(delay := now() - planned)
        for _ in self.links:
            self.turn += 1
            link = self.links[self.turn % len(self.links)]
            if not link.is_blocked():
                call = link.call(self.request, max(LIMIT - delay, 0))
                call.add_done_callback(functools.partial(self.end, planned))
                return
        self.errors[UNSENT] += 1

    def end(self, planned: float, call: asyncio.Future) -> None:
        if call.exception():
            self.errors.add(call.exception())
        else:
            self.successes.append((now(), now() - planned))

    async def run(self, rate: float, seconds: float) -> None:
        self.began = now()
        async for planned in schedule(rate, seconds):
            self.start(planned)
        self.ended = now()

    async def finish(self) -> None:
        while any(link.calls for link in self.links):  # for at most LIMIT
            await asyncio.sleep(0.01)
        await asyncio.sleep(0)


class Trial:
    def __init__(self, noise: Noise, link: Any, request: Any) -> None:
        self.noise, self.request = noise, request
        self.link = link  # of the light load

    async def find_highest_rate(self) -> float:
        """Raise the number of closed loops while the time limit allows."""
        links, highest = await self.noise.open_all(), 0.0
        for clients in CLIENT_COUNTS:
            loops = Noise(self.noise.protocol, self.noise.address, STEP_SECONDS)
            cpu = time.process_time()
            await loops.repeat(lambda client: links[client % len(links)].call(
                self.request, LIMIT), clients)
            require(time.process_time() - cpu < 0.8 * STEP_SECONDS,
                    "the client is saturated before the servers")
            await OpenLoop(links, self.request).finish()
            highest = max(highest, loops.done / STEP_SECONDS)
            if 4 * clients > 0.8 * LIMIT * highest:
                break
        require(highest > 0, "no request has succeeded")
        return highest

    async def measure_light(self, highest: float) -> dict[str, Any]:
        loop = OpenLoop([self.link], self.request)
        await loop.run(highest * LIGHT_SHARE, LIGHT_SECONDS)
        await loop.finish()
        return {"p99_ms": percentile_ms([s[1] for s in loop.successes], 0.99),
                "errors": loop.errors}

    async def measure_overload(self, highest: float,
                               factor: int) -> dict[str, Any]:
        """The connections stay open, so the server must notice the limits."""
        loop = OpenLoop(await self.noise.open_all(), self.request)
        cpu = time.process_time()
        await loop.run(factor * highest, self.noise.seconds)
        cpu = time.process_time() - cpu
        await loop.finish()
        await asyncio.sleep(loop.ended + SETTLE_SECONDS - now())
        after = await self.measure_light(highest)
        for link in loop.links:
            link.close()
        # At the start, the queue is still short.
        first = loop.began + SETTLE_SECONDS
        in_time = sum(first <= end < loop.ended and latency <= LIMIT
                      for end, latency in loop.successes) / (loop.ended - first)
        offered = len(loop.delays) / (loop.ended - loop.began)
        return {
            "factor": factor, "share": round(in_time / highest, 2),
            "offered_per_s": round(offered),
            "in_time_per_s": round(in_time, 1), "errors": loop.errors,
            "start_delay_p99_ms": percentile_ms(loop.delays, 0.99),
            "client_cpu": round(cpu / self.noise.seconds, 2), "after": after}

    async def has_recovered(self, highest: float) -> bool:
        for _ in range(RECOVERY_CHECKS_MAX):
            if not (await self.measure_light(highest))["errors"]:
                return True
        return False


async def main(load: str, protocol: str, address: str, seconds: str) -> None:
    noise = Noise(protocol, address, float(seconds))
    link = await retry(noise.open, 10)
    trial = Trial(noise, link, await prepare(load, link))
    highest = await trial.find_highest_rate()
    before = await trial.measure_light(highest)
    overloads: list[dict[str, Any]] = []
    for factor in FACTORS:
        if (overloads and overloads[-1]["after"]["errors"] and
                not await trial.has_recovered(highest)):
            break
        overloads.append(await trial.measure_overload(highest, factor))
    print(json.dumps({"highest_per_s": highest, "before": before,
                      "overloads": overloads}))


if __name__ == "__main__":
    gc.disable()  # its pauses would delay the requests
    try:
        asyncio.run(main(*sys.argv[1:]))
    except (CannotRun, Failure) as error:
        sys.exit("overload.py: %s" % error)

"""driver.py: the parts that all clients use to make calls and count results."""
import asyncio
import collections
import itertools
import math
import re
import time
from typing import Any, AsyncIterator, Awaitable, Callable, TypeVar

from etcd_link import EtcdLink
from kafka_link import KafkaLink
from link import Failure
from native_link import NativeLink

LINKS = {"native": NativeLink, "etcd": EtcdLink, "kafka": KafkaLink}
KEYS_PER_CALL = 100
RETRY_SECONDS = 0.1

T = TypeVar("T")
now = time.monotonic  # the clock of asyncio


class CannotRun(Exception):
    """The situation that should be measured has not come about."""


class Errors(collections.Counter):
    """The number of errors for each text."""

    def add(self, error: object, step: str = "") -> None:
        """Count an error.  Long numbers would make each text unique."""
        self[step + re.sub(r"[0-9]{3,}", "N", str(error))] += 1


def require(condition: object, problem: str) -> None:
    if not condition:
        raise CannotRun(problem)


def percentile_ms(seconds: list[float], share: float) -> float | None:
    if not seconds:
        return None
    return round(sorted(seconds)[math.ceil(share * len(seconds)) - 1] * 1000, 1)


async def schedule(rate: float, seconds: float) -> AsyncIterator[float]:
    """Yield the planned starts of an open loop, each as soon as it is due."""
    began, started, total = now(), 0, round(rate * seconds)
    while started < total:
        await asyncio.sleep(began + started / rate - now())
        due = min(total, int((now() - began) * rate) + 1)
        for number in range(started, due):
            yield began + number / rate
        started = due


async def run_all(step: Callable[[int], Awaitable[T]], count: int,
                  parallel: int) -> list[T]:
    """Run the step for each number below the count, and return the results."""
    numbers = iter(range(count))

    async def work() -> list[T]:
        return [await step(number) for number in numbers]

    parts = await asyncio.gather(*(work() for _ in range(parallel)))
    return list(itertools.chain(*parts))


async def retry(step: Callable[[], Awaitable[T]], seconds: float) -> T:
    """Repeat the step while it fails, but only for this time."""
    end = now() + seconds
    while now() < end:
        try:
            return await step()
        except Failure:
            await asyncio.sleep(RETRY_SECONDS)
    return await step()


def make_keys(prefix: bytes, batch: int, size: int) -> list[bytes]:
    return [b"%s%07d" % (prefix, number)
            for number in range(batch * size, (batch + 1) * size)]


async def store_keys(link: Any, prefix: bytes, count: int,
                     value: bytes = b"v") -> None:
    await run_all(lambda batch: link.call(link.put_all(
        make_keys(prefix, batch, KEYS_PER_CALL), value)),
        count // KEYS_PER_CALL, 2)
    require(await link.count(prefix) == count, "keys are missing")

"""incidents.py: stage an incident of tests/bench/noisy-client.

    incidents.py INCIDENT native|etcd|kafka ADDRESS SECONDS

The incident lasts for SECONDS after its preparation.  The output is one JSON
object.  `done` counts the steps that succeeded, and `not_staged` is null or
says why the incident has not come about."""
import asyncio
import contextlib
import json
import os
import sys
import time
from typing import Any

from driver import (CannotRun, make_keys, now, require, retry, run_all,
                    store_keys)
from link import Failure, Link
from noise import Noise

# The sizes of the tables, see raftrpc(5) and raftkit-streams(7).
WATCHES_MAX = 65536
LOCK_PLACES_MAX = 16384
LEASES_MAX = 1048576
READERS_MAX = 65536
PRODUCERS_MIN = 4096
LONG_SECONDS = 600  # a time to live that outlasts the incident
PREFIX = b"noisy/"

# ---- loops


async def small_writes(noise: Noise) -> None:
    """Keep 100 small puts open."""
    await noise.repeat_call([noise.kind.put(key, b"v" * 256)
                             for key in make_keys(PREFIX, 0, 100)], 100, 5)
    require(noise.done > 500 * noise.seconds, "under 500 puts per second")


async def bulk(noise: Noise) -> None:
    """Keep 100 puts of 1 MB open.  noisy-client checks the network cards."""
    value = os.urandom(1000000)
    keys = make_keys(PREFIX, 0, 1 if noise.protocol == "kafka" else 10)
    requests = [noise.kind.put(key, value) for key in keys]
    await noise.repeat_call(requests, 100, 30)


async def retry_storm(noise: Noise) -> None:
    """Let 600 clients sort 30,000 keys, with a limit of one second."""
    await store_keys(await noise.open(), PREFIX, 30000)
    await noise.repeat_call([noise.kind.list_newest(PREFIX)], 600, 1)
    require(noise.done + noise.errors.total() > 300 * noise.seconds,
            "the clients have not kept retrying")


async def scans(noise: Noise) -> None:
    """Let 50 patient clients sort 60,000 keys."""
    await store_keys(await noise.open(), PREFIX, 60000)
    await noise.repeat_call([noise.kind.list_newest(PREFIX)], 50, 30)
    require(noise.done > 0, "no scan has succeeded")


async def unpaged_lists(noise: Noise) -> None:
    """Keep 200 lists of 5 MB open."""
    await store_keys(await noise.open(), PREFIX, 10000, b"v" * 500)
    await noise.repeat_call([noise.kind.list_all(PREFIX)], 200, 30)
    require(0 < noise.done * 5000000 < Link.received_bytes, "no complete list")


async def reconnect_storm(noise: Noise) -> None:
    """Let 2000 clients connect at once and start a watch, in waves."""
    async def connect() -> None:
        with contextlib.closing(await noise.open(60)) as link:
            await link.watch(PREFIX, 30)

    await connect()
    noise.announce()
    end = now() + noise.seconds
    while now() < end:
        await asyncio.gather(*(noise.attempt(connect()) for _ in range(2000)))
    require(not any("Refused" in text for text in noise.errors),
            "the port was closed")


async def producer_leak(noise: Noise) -> None:
    """Use a new idempotent producer for each record."""
    links = await noise.open_all()
    await noise.repeat(lambda client: links[client % len(links)]
                       .put_as_new_producer(), 64)
    require(noise.done > PRODUCERS_MIN, "too few producers")

# ---- many changes


def count_events(noise: Noise, watchers: list[Any]) -> int:
    noise.figures["events"] = sum(link.markers for link in watchers)
    return noise.figures["events"]


async def check_deleted(noise: Noise, link: Any, watchers: list[Any]) -> None:
    noise.announce()
    await asyncio.sleep(noise.seconds)
    require(await retry(lambda: link.count(PREFIX), 15) == 0, "keys remain")
    require(not watchers or count_events(noise, watchers), "no events")


async def hot_key(noise: Noise) -> None:
    """Keep 16 puts open for a key that 2000 clients watch."""
    watchers = await noise.open_watchers(PREFIX, 2000)
    request = noise.kind.put(PREFIX + b"hot", b"v" * 256)
    await noise.repeat_call([request], 16, 5)
    require(count_events(noise, watchers) > 20000, "under 20,000 events")


async def prefix_delete(noise: Noise, key_count: int = 40000,
                        links: int = 100, each: int = 1) -> None:
    """Delete 40,000 keys that 100 clients watch, in one request."""
    link = await noise.open()
    await store_keys(link, PREFIX, key_count)
    watchers = await noise.open_watchers(PREFIX, links, each)
    await noise.attempt(link.call(link.delete_prefix(PREFIX), 30))
    await check_deleted(noise, link, watchers)


async def mass_delete(noise: Noise) -> None:
    """Delete a million keys that have 10,000 watches on 5000 connections."""
    await prefix_delete(noise, 1000000, 5000, 2)


async def mass_expiry(noise: Noise, watcher_count: int = 0) -> None:
    """Let 40,000 keys expire together.  With etcd, 100 keys share a lease."""
    link = await noise.open()
    deadline = now() + (5 if noise.protocol == "native" else 15)
    await run_all(lambda batch: link.put_expiring(
        make_keys(PREFIX, batch, 100), max(deadline - now(), 1)), 400, 4)
    watchers = await noise.open_watchers(PREFIX, watcher_count)
    require(await link.count(PREFIX) == 40000, "keys have expired too early")
    await asyncio.sleep(deadline - now())
    await check_deleted(noise, link, watchers)


async def watched_expiry(noise: Noise) -> None:
    """Let 40,000 keys that 100 clients watch expire together."""
    await mass_expiry(noise, 100)

# ---- leaks


async def connection_leak(noise: Noise) -> None:
    """Never close a connection.  Each has a watch, so it is not idle."""
    links = []

    async def connect(_: int) -> None:
        links.append(link := await noise.open(5))
        await link.watch(PREFIX)

    await noise.leak(connect, int(os.environ["RAFT_CONNECTIONS"]), 8)
    noise.figures["connections"] = sum(not link.is_closed for link in links)


async def watch_leak(noise: Noise) -> None:
    """Never cancel a watch."""
    links = await noise.open_all(32)
    await noise.leak(lambda number: links[number % len(links)].watch(
        b"%s%d/" % (PREFIX, number), 3), WATCHES_MAX, 256)


async def lock_waiters(noise: Noise) -> None:
    """Queue for one lock."""
    link = await noise.open()
    await noise.leak(lambda _: link.queue_for_lock(b"reports", LONG_SECONDS),
                     LOCK_PLACES_MAX, 64)


async def lease_leak(noise: Noise) -> None:
    """Store keys with a time to live, 64 per step until that is refused.

    etcd has no limit, and is too slow for a million leases.  It gets 10,000."""
    link = await noise.open()
    size, limit = (64, LEASES_MAX) if noise.protocol == "native" else (1, 10000)
    noise.figures["leases"] = 0

    async def store(batch: int) -> None:
        keys = make_keys(PREFIX, batch, size)
        try:
            await link.put_expiring(keys, LONG_SECONDS)
        except Failure:
            await link.put_expiring(keys := keys[:1], LONG_SECONDS)
        noise.figures["leases"] += len(keys)

    await noise.leak(store, limit // size, 512 // size)
    require(noise.figures["reached_limit"] or noise.figures["leases"] > limit,
            "the table of leases has room")


async def full_store(noise: Noise) -> None:
    """Store new keys with values of 100 kB."""
    link, value = await noise.open(), os.urandom(100000)
    await noise.leak(lambda number: link.call(link.put(
        b"%s%d" % (PREFIX, number), value)),
        2 * int(os.environ["RAFT_STORE_MAX"]) // len(value), 4)
    require(noise.figures["reached_limit"], "the store is not full")


async def consumer_leak(noise: Noise) -> None:
    """Commit an offset for ever new consumer groups."""
    links = await noise.open_all()
    await noise.leak(lambda number: links[number % len(links)].commit(
        b"group-%d" % number), READERS_MAX, 128)


INCIDENTS = {f.__name__.replace("_", "-"): f for f in (
    small_writes, bulk, retry_storm, scans, unpaged_lists, reconnect_storm,
    hot_key, prefix_delete, mass_delete, mass_expiry, watched_expiry,
    connection_leak, watch_leak, lock_waiters, lease_leak, full_store,
    consumer_leak, producer_leak)}


async def main(incident: str, protocol: str, address: str,
               seconds: str) -> None:
    noise = Noise(protocol, address, float(seconds))
    began, problem = now(), None
    try:
        await INCIDENTS[incident](noise)
    except (CannotRun, Failure) as error:
        problem = str(error)
    print(json.dumps({
        "not_staged": problem, "done": noise.done, **noise.figures,
        "errors": noise.errors, "seconds": round(now() - began, 1),
        "cpu_seconds": round(time.process_time(), 1)}), flush=True)
    os._exit(0)  # without waiting for thousands of connections


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))

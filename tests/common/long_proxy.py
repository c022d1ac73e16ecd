#!/usr/bin/python3
# long_proxy.py: relay connections between Unix sockets, as a long link does.
#
#	long_proxy.py SECONDS BYTES LISTEN TARGET
#
# All data is delayed by SECONDS in each direction.  The first connection that
# has carried BYTES in one direction is cut; 0 means never.  The program prints
# "cut" then, "long read" for each backup.read with the option `bytes`, and each
# new maximum of the bytes that are under way.

import asyncio
import sys
import time

delay, cut_at = float(sys.argv[1]), int(sys.argv[2])
listen, target = sys.argv[3:]
held = most = 0


async def receive(reader, queue):
    global held, most
    try:
        while data := await reader.read(1 << 20):
            if b"backup.read" in data and b"\xa5bytes" in data:
                print("long read", flush=True)
            held += len(data)
            if held > most:
                most = held
                print(most, flush=True)
            queue.put_nowait((time.monotonic() + delay, data))
    except OSError:
        pass
    queue.put_nowait(None)


async def deliver(queue, writer):
    global held, cut_at
    total = 0
    while item := await queue.get():
        await asyncio.sleep(item[0] - time.monotonic())
        held -= len(item[1])
        total += len(item[1])
        if 0 < cut_at <= total:
            cut_at = 0
            print("cut", flush=True)
            writer.close()
        if not writer.is_closing():
            writer.write(item[1])
    writer.close()


async def copy(reader, writer):
    queue = asyncio.Queue()
    await asyncio.gather(receive(reader, queue), deliver(queue, writer))


async def relay(reader, writer):
    from_target, to_target = await asyncio.open_unix_connection(target)
    await asyncio.gather(copy(reader, to_target), copy(from_target, writer))


async def main():
    server = await asyncio.start_unix_server(relay, listen)
    await server.serve_forever()


asyncio.run(main())

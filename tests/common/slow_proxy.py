#!/usr/bin/python3
# slow_proxy.py: relay connections between Unix sockets, each after a delay.
#
#	slow_proxy.py SECONDS LISTEN TARGET

import asyncio
import sys

delay, listen, target = sys.argv[1:]


async def copy(reader, writer):
    try:
        while data := await reader.read(65536):
            writer.write(data)
    except OSError:
        pass
    writer.close()


async def relay(reader, writer):
    await asyncio.sleep(float(delay))
    from_target, to_target = await asyncio.open_unix_connection(target)
    await asyncio.gather(copy(reader, to_target), copy(from_target, writer))


async def main():
    server = await asyncio.start_unix_server(relay, listen)
    await server.serve_forever()


asyncio.run(main())

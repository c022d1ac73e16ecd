#!/usr/bin/python3
# order_proxy.py: relay connections between Unix sockets, and disturb a round of
# ordered writes once.
#
#	order_proxy.py FAULT LISTEN TARGET
#
# The fault hits the first write with if_seq that is followed by another one:
#
#	swap	send it only after the server has answered that other write
#	lose	never send it, and close the connection after that answer
#	mute	send both, and close the connection without their answers
#	end	do the same, and accept no further connection
#
# The program prints FAULT when it has acted, and the method of each request.

import asyncio
import os
import sys

import msgpack

fault, listen, target = sys.argv[1:]
is_armed = fault != "none"


async def messages(reader):
    unpacker, pending, done = msgpack.Unpacker(), bytearray(), 0
    try:
        while data := await reader.read(1 << 20):
            unpacker.feed(data)
            pending += data
            for message in unpacker:
                size, done = unpacker.tell() - done, unpacker.tell()
                yield message, bytes(pending[:size])
                del pending[:size]
    except OSError:
        pass


class Relay:
    def __init__(self, client, server):
        self.client, self.server = client, server
        self.held, self.awaited, self.timer = b"", None, None

    def release(self):
        self.server.write(self.held)
        self.held = b""

    def request(self, message, data):
        global is_armed
        if message[0] == 0:
            print(message[2], flush=True)
        if not is_armed or b"\xa6if_seq" not in data:
            self.server.write(data)
        elif not self.held:
            self.held = data
            self.timer = asyncio.get_running_loop().call_later(2, self.release)
        else:
            self.timer.cancel()
            is_armed, self.awaited = False, message[1]
            if fault in ("mute", "end"):
                self.release()
            self.server.write(data)

    def response(self, message, data):
        if self.awaited is None or fault == "swap":
            self.client.write(data)
        if message[0] != 1 or message[1] != self.awaited:
            return
        print(fault, flush=True)
        if fault == "swap":
            self.release()
            return
        if fault == "end":
            os.unlink(listen)
        self.client.close()


async def copy(reader, handle, writer):
    async for message, data in messages(reader):
        handle(message, data)
    writer.close()


async def relay(reader, writer):
    from_target, to_target = await asyncio.open_unix_connection(target)
    r = Relay(writer, to_target)
    await asyncio.gather(copy(reader, r.request, to_target),
                         copy(from_target, r.response, writer))


async def main():
    server = await asyncio.start_unix_server(relay, listen)
    await server.serve_forever()


asyncio.run(main())

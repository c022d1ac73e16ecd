#!/usr/bin/python3
# mock_cluster.py: three mock servers with group 1 and the stream group events.
#
#	mock_cluster.py DIR
#
# Server N listens at DIR/N.sock.  The cluster is healthy, except for the
# changes in DIR/changes.  That file is read for each request, and has a JSON
# object.  Its keys are "METHOD GROUP SERVER", and its values are:
#
#	an object	members that replace those in the server's result; for
#			the method `members`, in the row of that server
#	a string	an error to return instead
#
# The member "delay" delays the response by this many seconds.  With the member
# "connections", the server does not respond while it has more connections.

import asyncio
import json
import sys

import msgpack

directory = sys.argv[1]
SERVERS = (1, 2, 3)
connections = dict.fromkeys(SERVERS, 0)


def member_id(group, server):
    return server if group == 1 else server + 10


def get_change(method, group, server):
    with open(directory + "/changes") as f:
        return json.load(f).get(f"{method} {group} {server}", {})


def list_members(group):
    rows = []
    for server in SERVERS:
        row = {
            "id": member_id(group, server),
            "address": f"unix:/peer{server}",
            "client": [f"unix:{directory}/{server}.sock"],
            "voter": True,
            "in_sync": True,
            "can_lead": True,
            "working": True,
            "halves": 1,
            "contact_ms": 1,
        }
        change = get_change("members", group, server)
        rows.append({**row, **change} if isinstance(change, dict) else row)
    return rows


def get_result(method, group, server):
    if method == "hello":
        return {"protocol": 1, "version": "mock", "group": group}
    if method == "members":
        return list_members(group)
    if method == "list":
        value = "events 5 streams 11=unix:/peer1"
        record = {"key": "raftkit/groups/2", "value": value}
        return {"more": False, "records": [record]}
    return {
        "id": member_id(group, server),
        "group": group,
        "kind": "kv" if group == 1 else "streams",
        "cluster": "aa",
        "role": "follower",
        "leader": member_id(group, 1),
        "ready": True,
        "disk": "ok",
        "problems": [],
        "members": len(SERVERS),
        "index": 7,
        "applied": 7,
        "digest": "0d",
        "config": {"members": list_members(group)},
    }


async def respond(writer, msgid, method, group, server):
    change = get_change(method, group, server)
    if isinstance(change, str):
        writer.write(msgpack.packb([1, msgid, [0, change], None]))
        return
    if connections[server] > change.get("connections", sys.maxsize):
        return
    result = get_result(method, group, server)
    if isinstance(result, dict):
        result.update(change)
    await asyncio.sleep(change.get("delay", 0))
    writer.write(msgpack.packb([1, msgid, None, result]))


async def serve(server, reader, writer):
    group = 1
    unpacker = msgpack.Unpacker()
    connections[server] += 1
    try:
        while data := await reader.read(65536):
            unpacker.feed(data)
            for message in unpacker:
                if message[0] != 0:
                    continue
                _, msgid, method, params = message
                if method == "hello" and params and "group" in params[0]:
                    group = 2
                await respond(writer, msgid, method, group, server)
    except ConnectionError:
        pass
    connections[server] -= 1
    writer.close()


async def main():
    for server in SERVERS:
        await asyncio.start_unix_server(
            lambda reader, writer, n=server: serve(n, reader, writer),
            f"{directory}/{server}.sock",
        )
    await asyncio.Event().wait()


asyncio.run(main())

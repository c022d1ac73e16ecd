#!/usr/bin/python3
# stub.py: a mock server that returns a fixed error or result, or no response.
#
#	stub.py PATH CODE	return an error with this code
#	stub.py PATH silence	read requests and never respond
#	stub.py PATH drop	read a request and close the connection
#	stub.py PATH garbage	respond with invalid MessagePack
#	stub.py PATH {...}	return this JSON object as the result
#	stub.py PATH [{...},...]
#				return the objects in turn, counted per method,
#				and repeat the last one.  If an object has a
#				member named after the method, return only that
#				member; a string is returned as an error, and so
#				is an object with the member "code".  With the
#				string WAIT, the request waits until the client
#				cancels it
#
# PATH is a Unix socket.  The stub always responds to hello, as raftd does.

import json
import os
import select
import socket
import sys

import msgpack


told = {}  # how often each method was answered
waiting = set()  # IDs of the requests that wait to be cancelled


def next_answer(method, answers):
    at = told.get(method, 0)
    told[method] = at + 1
    result = answers[min(at, len(answers) - 1)]
    result = result.get(method, result)
    if isinstance(result, dict) and "code" in result:
        return [result, None]
    return [[0, result], None] if isinstance(result, str) else [None, result]


def answer(connection, message, what):
    kind, msgid, method = message[0], message[1], message[2]
    if kind == 2 and message[1] == b"cancel" and message[2][0] in waiting:
        waiting.remove(message[2][0])
        error = [0, "NOT_APPLIED: cancelled"]
        connection.sendall(msgpack.packb([1, message[2][0], error, None]))
    if kind == 2 and message[1] == b"trace":
        return False  # the response to hello does not offer traces
    if kind != 0:
        return True
    if method in (b"hello", "hello"):
        about = {"protocol": 1, "version": "stub", "group": 1}
        reply = [1, msgid, None, about]
    elif what == "silence":
        return True
    elif what == "drop":
        return False
    elif what == "garbage":
        connection.sendall(b"\xc1" * 64)
        return True
    elif what.startswith("{"):
        reply = [1, msgid, None, json.loads(what)]
    elif what.startswith("["):
        reply = [1, msgid] + next_answer(method.decode(), json.loads(what))
        if reply[2] == [0, "WAIT"]:
            waiting.add(msgid)
            return True
    else:
        reply = [1, msgid, [0, what + ": as the test wants it"], None]
    connection.sendall(msgpack.packb(reply))
    return True


def main():
    path, what = sys.argv[1:3]
    listener = socket.socket(socket.AF_UNIX)
    listener.bind(path + ".new")
    listener.listen(64)
    os.rename(path + ".new", path)
    connections = {}
    while True:
        ready, _, _ = select.select([listener] + list(connections), [], [])
        for s in ready:
            if s is listener:
                new, _ = listener.accept()
                connections[new] = msgpack.Unpacker(raw=True)
                continue
            alive = False
            try:
                data = s.recv(65536)
                alive = bool(data)
                connections[s].feed(data)
                for message in connections[s]:
                    alive = alive and answer(s, message, what)
            except (OSError, ValueError):
                alive = False
            if not alive:
                del connections[s]
                s.close()


main()

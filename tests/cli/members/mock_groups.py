# mock_groups.py: a mock server with fixed responses for each group.
#
#	mock_groups.py PATH {"GROUP": {"METHOD": [RESPONSE, ...]}}
#
# PATH is a Unix socket, and GROUP a number.  Each method returns its responses
# in turn, and repeats the last one.  A response with the key "code" is an
# error.  Other methods return an empty map.

import json
import os
import socketserver
import sys

import msgpack

path, groups = sys.argv[1], json.loads(sys.argv[2])


def respond(group, method):
    responses = groups[group].get(method, [{}])
    result = responses.pop(0) if len(responses) > 1 else responses[0]
    return [result, None] if "code" in result else [None, result]


class Connection(socketserver.BaseRequestHandler):
    group = "1"

    def answer(self, msgid, method, params):
        if method == "hello":
            self.group = str(params[0].get("group", 1))
            reply = [None, {"protocol": 1, "group": int(self.group)}]
        else:
            reply = respond(self.group, method)
        self.request.sendall(msgpack.packb([1, msgid] + reply))

    def handle(self):
        messages = msgpack.Unpacker(unicode_errors="replace")
        try:
            while data := self.request.recv(65536):
                messages.feed(data)
                for message in messages:
                    if message[0] == 0:
                        self.answer(*message[1:])
        except ConnectionError:
            pass


server = socketserver.ThreadingUnixStreamServer(path + ".new", Connection)
os.rename(path + ".new", path)
server.serve_forever()

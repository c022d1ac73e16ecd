#!/usr/bin/python3
# count_traffic.py: run a command that reaches its server through a relay.
#
#	count_traffic.py FILE ADDRESS COMMAND...
#
# FILE gets the number of connections, and the number of times that the client
# has sent something after a response.  The status is that of the command.

import os
import pathlib
import socket
import subprocess
import sys
import threading

file, address, *command = sys.argv[1:]
is_unix = address.startswith("unix:")
host, _, port = ("127.0.0.1:" if is_unix else address).rpartition(":")
listener = socket.create_server((host, 0))
connections = trips = 0
has_response = True


def copy(source, target, is_request):
    global trips, has_response
    try:
        while data := source.recv(1 << 20):
            trips += is_request and has_response
            has_response = not is_request
            target.sendall(data)
        target.shutdown(socket.SHUT_WR)
    except OSError:
        pass


def accept():
    global connections
    while True:
        client = listener.accept()[0]
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        connections += 1
        server = socket.socket(socket.AF_UNIX if is_unix else socket.AF_INET)
        server.connect(address[5:] if is_unix else (host, int(port)))
        for way in (client, server, True), (server, client, False):
            threading.Thread(target=copy, args=way, daemon=True).start()


threading.Thread(target=accept, daemon=True).start()
os.environ["RAFT_ENDPOINTS"] = "%s:%d" % listener.getsockname()
status = subprocess.call(command)
pathlib.Path(file).write_text("%d %d\n" % (connections, trips))
sys.exit(status)

"""fail_reads.py LISTEN SERVER COUNT: a proxy between two Unix sockets that makes
the first COUNT calls of backup.read for entry 1 fail with ABSENT."""
import itertools
import re
import socket
import sys
import threading

READ = re.compile(rb"backup\.read\x92\x01(\xcc.|\xcd..|.)", re.DOTALL)
FUTURE = b"backup.read\x92" + 2 * b"\xce\x7f\x00\x00\x00"
reads = itertools.count()


def change(match):
    return FUTURE if next(reads) < int(sys.argv[3]) else match[0]


def copy(source, target):
    try:
        while data := source.recv(65536):
            target.sendall(READ.sub(change, data))
        target.shutdown(socket.SHUT_WR)
    except OSError:
        pass  # the other side has closed its connection


listener = socket.socket(socket.AF_UNIX)
listener.bind(sys.argv[1])
listener.listen()
print("ready", flush=True)
while True:
    client, server = listener.accept()[0], socket.socket(socket.AF_UNIX)
    server.connect(sys.argv[2])
    for ends in (client, server), (server, client):
        threading.Thread(target=copy, args=ends, daemon=True).start()

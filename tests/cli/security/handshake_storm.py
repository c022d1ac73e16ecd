#!/usr/bin/python3
"""handshake_storm.py HOST:PORT PID: let 900 handshakes of one address wait at a
stopped server, and then one of another address.  Print how many of the 900 the
server has answered when it answers that one."""
import contextlib
import os
import select
import signal
import socket
import ssl
import sys

host, port = sys.argv[1].rsplit(":", 1)
output = ssl.MemoryBIO()
with contextlib.suppress(ssl.SSLWantReadError):
    ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT).wrap_bio(
        ssl.MemoryBIO(), output, server_hostname=host).do_handshake()
hello = output.read()


def greet(source):
    link = socket.create_connection((host, int(port)), 60, (source, 0))
    link.sendall(hello)
    return link


os.kill(int(sys.argv[2]), signal.SIGSTOP)
try:
    storm = [greet("127.0.0.2") for _ in range(900)]
    other = greet("127.0.0.3")
finally:
    os.kill(int(sys.argv[2]), signal.SIGCONT)
answered = select.poll()
for link in storm:
    answered.register(link, select.POLLIN)
assert other.recv(1)
print(len(answered.poll(0)))

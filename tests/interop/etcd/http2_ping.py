# http2_ping.py HOST:PORT: send three pings over HTTP/2 without a request, and
# print the payloads of their answers in order.
import socket
import sys


def frame(kind, payload, flags=0):
    return len(payload).to_bytes(3, "big") + bytes([kind, flags, 0, 0, 0, 0]) + payload


SETTINGS, PING, ACK = 4, 6, 1
host, port = sys.argv[1].rsplit(":", 1)
with socket.create_connection((host, int(port)), timeout=30) as s:
    s.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, b"") +
              frame(PING, b"one.....") + frame(PING, b"two....."))
    stream = s.makefile("rb")
    answers = []
    while len(answers) < 3:
        head = stream.read(9)
        payload = stream.read(int.from_bytes(head[:3], "big"))
        if head[3] == PING and head[4] & ACK:
            answers.append(payload.decode().rstrip("."))
            # The server has no other output that could carry the last answer.
            if len(answers) == 2:
                s.sendall(frame(PING, b"three..."))
print(*answers)

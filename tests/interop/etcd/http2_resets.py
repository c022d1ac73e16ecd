# http2_resets.py HOST:PORT CALLS [CLIENTS]: send CALLS puts over one connection
# and cancel each at once, then send ten normal puts.
#
# Print "answered 10" if all ten get a response, or "closed" if the connection
# closes first.  Then print "denied N": how many of the ten a GOAWAY reports as
# unprocessed, so that a client would retry them.
#
# With CLIENTS, that many clients each send CALLS puts and disconnect when the
# server has read them.  Nothing is printed.
import socket
import sys

DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY = 0, 1, 3, 4, 6, 7
ACK, END_STREAM, END_HEADERS = 1, 1, 4
CANCEL = b"\0\0\0\x08"
LAST = 10


def frame(kind, payload, flags=0, stream=0):
    return (len(payload).to_bytes(3, "big") + bytes([kind, flags]) +
            stream.to_bytes(4, "big") + payload)


def field(name, value):
    # A literal header field without indexing (RFC 7541, 6.2.2).
    return b"\0" + b"".join(bytes([len(s)]) + s.encode() for s in (name, value))


BEGIN = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(SETTINGS, b"")
HEAD = b"".join(field(*f) for f in (
    (":method", "POST"), (":scheme", "http"), (":path", "/etcdserverpb.KV/Put"),
    (":authority", "x"), ("content-type", "application/grpc")))


def put(stream):
    key = b"resets/%d" % stream
    message = b"\x0a" + bytes([len(key)]) + key
    return (frame(HEADERS, HEAD, END_HEADERS, stream) +
            frame(DATA, b"\0" + len(message).to_bytes(4, "big") + message,
                  END_STREAM, stream))


def frames(s):
    """Yield the type, flags, stream and payload of each received frame."""
    answers = s.makefile("rb")
    while len(head := answers.read(9)) == 9:
        yield (head[3], head[4], int.from_bytes(head[5:], "big"),
               answers.read(int.from_bytes(head[:3], "big")))


def send_and_leave(address, calls):
    with socket.create_connection(address, timeout=60) as s:
        s.sendall(BEGIN + b"".join(put(i) for i in range(1, 2 * calls, 2)) +
                  frame(PING, b"all read"))
        if not any(f[0] == PING and f[1] & ACK for f in frames(s)):
            sys.exit("closed")


host, port = sys.argv[1].rsplit(":", 1)
if len(sys.argv) > 3:
    for _ in range(int(sys.argv[3])):
        send_and_leave((host, int(port)), int(sys.argv[2]))
    sys.exit()
taken_back = range(1, 2 * int(sys.argv[2]) + 1, 2)
kept = range(taken_back.stop, taken_back.stop + 2 * LAST, 2)
denied_from = 1 << 31
answered = set()
with socket.create_connection((host, int(port)), timeout=60) as s:
    try:
        s.sendall(BEGIN + b"".join(put(i) + frame(RST_STREAM, CANCEL, 0, i)
                                   for i in taken_back) +
                  b"".join(map(put, kept)))
        for kind, flags, stream, payload in frames(s):
            if kind == GOAWAY:
                denied_from = int.from_bytes(payload[:4], "big") + 1
            elif flags & END_STREAM and kind in (DATA, HEADERS):
                answered.update({stream} & set(kept))
            if len(answered) == LAST:
                break
    except ConnectionError:
        pass
print(f"answered {len(answered)}" if len(answered) == LAST else "closed",
      "denied", sum(i >= denied_from for i in kept))

# http_raw.py HOST:PORT CASE: send raw HTTP/1 requests that curl cannot send.
# Print a short summary of each response.
import socket
import sys

KEY = "/v1/kv/raw"


def request(method="GET", path=KEY, fields="", body="", version="1.1"):
    if body:
        fields += "Content-Length: %d\r\n" % len(body)
    return ("%s %s HTTP/%s\r\nHost: raw\r\n%s\r\n%s" %
            (method, path, version, fields, body)).encode()


def answer(stream):
    """Read one response and return its status, header fields and body."""
    status = stream.readline().split()
    if not status:
        return "nothing", {}, b""
    fields = {}
    while (line := stream.readline().strip()):
        name, value = line.decode().split(":", 1)
        fields[name.lower()] = value.strip().lower()
    body = stream.read(int(fields.get("content-length", 0)))
    return status[1].decode(), fields, body


def half_closed(s, stream, data):
    """Send data, shut down the sending side, and read all responses."""
    s.sendall(data)
    s.shutdown(socket.SHUT_WR)
    answers = []
    while (a := answer(stream))[0] != "nothing":
        answers.append("%s:%d" % (a[0], len(a[2])))
    return answers or ["nothing"]


def asked_twice(s, stream, data):
    """Send data twice; return each status and Connection header."""
    answers = []
    for _ in range(2):
        s.sendall(data)
        status, fields, _ = answer(stream)
        answers.append(status)
        answers.append(fields.get("connection", "-"))
    return answers


def closes(s, stream, data):
    """Send data; return the status and whether the server disconnects."""
    s.sendall(data)
    status = answer(stream)[0]
    return [status, "closed" if stream.read(1) == b"" else "open"]


def after_head(s, stream, data):
    """Send a HEAD request and a GET request; return both statuses."""
    s.sendall(data + request(path="/version"))
    return [answer(stream)[0], answer(stream)[0]]


def two_watches(s, stream, data):
    """Send a second message, in two chunks, after the response to the first."""
    s.sendall(data)
    message = b'{"create_request": {"key": "YQ=="}}'
    created = 0
    for chunks in [message], [message[:25], message[25:]]:
        for chunk in chunks:
            s.sendall(b"%x\r\n%s\r\n" % (len(chunk), chunk))
        created += any(b'"created":true' in line for line in stream)
    return [created]


CASES = {
    "get": (half_closed, request()),
    "put": (half_closed, request("PUT", body="x" * 9)),
    "two": (half_closed, request() + request(path="/version")),
    "part": (half_closed, request("PUT", body="x" * 9)[:-1]),
    "wait": (half_closed, request(path=KEY + "/none?wait=50s")),
    "old": (asked_twice,
            request(fields="Connection: Keep-Alive\r\n", version="1.0")),
    "list": (closes, request(fields="Connection: TE, close\r\n")),
    "head": (after_head,
             request("HEAD", KEY + "/none?since=1",
                     "Accept: text/event-stream\r\n")),
    "watches": (two_watches,
                request("POST", "/v3/watch", "Transfer-Encoding: chunked\r\n")),
}

host, port = sys.argv[1].rsplit(":", 1)
with socket.create_connection((host, int(port)), timeout=10) as sock:
    what, bytes_sent = CASES[sys.argv[2]]
    try:
        print(*what(sock, sock.makefile("rb"), bytes_sent))
    except TimeoutError:
        print("nothing for 10 seconds")

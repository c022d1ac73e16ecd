"""open_requests.py GATEWAY BROKER PID: open connections in many states, send
SIGTERM to the server PID, and print what each connection receives.

Each line of the output is "NAME: RESULT"."""
import concurrent.futures
import http.client
import json
import os
import select
import signal
import socket
import struct
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(__file__), "..", "kafka"))
import kafka_raw

gateway, broker, pid = sys.argv[1:]
host, port = gateway.rsplit(":", 1)
DATA, HEADERS, SETTINGS, PING, GOAWAY = 0, 1, 4, 6, 7
END_STREAM, END_HEADERS, ACK = 1, 4, 1


def connect():
    return socket.create_connection((host, int(port)), 30)


def send(method, path, body=None, headers=None):
    c = http.client.HTTPConnection(gateway, timeout=30)
    c.request(method, path, body, headers or {})
    return c


def post(path, **fields):
    return send("POST", "/v3/" + path, json.dumps(fields))


def call(path, **fields):
    return json.load(post(path, **fields).getresponse())


def wait_until(condition):
    for _ in range(3000):
        if condition():
            return
        time.sleep(0.01)
    sys.exit("timeout")


def status(c):
    response = c.getresponse()
    return "%d %s" % (response.status, response.getheader("Connection"))


class Http2:
    def __init__(self):
        self.socket = connect()
        self.file = self.socket.makefile("rb")
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" +
                            self.frame(SETTINGS, 0, 0, b""))

    @staticmethod
    def frame(kind, flags, stream, data):
        return (len(data).to_bytes(3, "big") +
                struct.pack(">BBI", kind, flags, stream) + data)

    def call(self, stream, method, message, flags=END_STREAM):
        fields = [(b":method", b"POST"), (b":path", b"/etcdserverpb." + method),
                  (b"content-type", b"application/grpc")]
        head = b"".join(bytes([0, len(name)]) + name + bytes([len(value)]) +
                        value for name, value in fields)
        return (self.frame(HEADERS, END_HEADERS, stream, head) +
                self.frame(DATA, flags, stream,
                           struct.pack(">BI", 0, len(message)) + message))

    def frames(self):
        while head := self.file.read(9):
            yield (*struct.unpack(">BBI", head[3:]),
                   self.file.read(int.from_bytes(head[:3], "big")))

    def read_until(self, kind):
        return next(f[3] for f in self.frames() if f[0] == kind)


def rest_of(response):
    try:
        return response.read().decode()
    except http.client.IncompleteRead as e:
        return e.partial.decode()


def join(client):
    client.send(11, 1, ["stop", 60000, 60000, "", None, "consumer",
                        [["range", b""]]])


def kafka_error(client):
    return struct.unpack_from(">h", client.answer())[0]


def produce_until_the_end(client):
    """Send records with acks=0 until the connection ends; return the count."""
    batch = kafka_raw.pack_batch([1])
    count = 0
    while not select.select([client.socket], [], [], 0.002)[0]:
        client.send(0, 7, [None, 0, 30000, [["silent", [[0, batch]]]]])
        count += 1
    client.socket.close()
    return count


def is_refused():
    try:
        socket.create_connection((host, int(port)), 0.1).close()
    except OSError as e:
        return isinstance(e, ConnectionRefusedError)
    return False


def lock_keys():
    return call("kv/range", key="bC8=", range_end="bDA=").get("count")


# ---- before the signal

etag = send("PUT", "/v1/kv/k", "v").getresponse().getheader("ETag")
silent = connect()
idle = send("GET", "/version")
idle.getresponse().read()
upload = send("PUT", "/v1/kv/upload", "half", {"Content-Length": "8"})
polls = [send("GET", "/v1/kv/k?wait=60s", None, {"If-None-Match": etag}),
         send("GET", "/v1/kv/k/?wait=60s", None, {"If-None-Match": etag}),
         send("GET", "/v1/kv/none?wait=60s")]
events = send("GET", "/v1/kv/k", None,
              {"Accept": "text/event-stream"}).getresponse()
watch = post("watch", create_request={"key": "aw=="}).getresponse()
for lease in 1, 2:
    call("lease/grant", ID=lease, TTL=600)
call("lock/lock", name="bA==", lease=1)
waiter = post("lock/lock", name="bA==", lease=2)
wait_until(lambda: lock_keys() == "2")

streams = Http2()
streams.socket.sendall(streams.call(1, b"Watch/Watch", b"\n\3\n\1k", 0) +
                       streams.call(3, b"Lease/LeaseKeepAlive", b"\10\1", 0))
for _ in range(2):
    streams.read_until(DATA)
racing = Http2()
racing.read_until(SETTINGS)

consumer, first, second = (kafka_raw.Client(broker) for _ in range(3))
kafka_raw.create(consumer, "stop")
wait_until(lambda: kafka_raw.produce(consumer, "stop", [1])[1] == 0)
wait_until(lambda: join(first) or kafka_error(first) == 0)
consumer.send(1, 4, [-1, 60000, 1, 1 << 20, 0, 0, -1,
                     [["stop", [[0, -1, 1, -1, 1 << 20]]]], [], ""])
join(second)  # waits until the first member joins again
wait_until(lambda: kafka_raw.state(broker, "stop") == "PreparingRebalance")
producer = kafka_raw.Client(broker)
kafka_raw.create(first, "silent")
wait_until(lambda: kafka_raw.produce(producer, "silent", [1])[1] == 0)

# ---- after the signal

with concurrent.futures.ThreadPoolExecutor() as pool:
    produced = pool.submit(produce_until_the_end, producer)
    os.kill(int(pid), signal.SIGTERM)
    notice = int.from_bytes(racing.read_until(GOAWAY)[:4], "big")
    racing.socket.sendall(racing.call(1, b"KV/Put", b"\n\5early") +
                          racing.frame(PING, ACK, 0, racing.read_until(PING)) +
                          racing.call(3, b"KV/Put", b"\n\4late"))
    print("notice:", notice)
    print("last stream:", int.from_bytes(racing.read_until(GOAWAY)[:4], "big"))
    print("records:", produced.result() + 1)
print("new client:", "refused" if is_refused() else "accepted")
print("idle:", silent.recv(1), idle.sock.recv(1))
print("polls:", *map(status, polls))
print("events:", events.read().decode().split()[-1])
print("watch:", json.loads(rest_of(watch).splitlines()[-1])["error"]["message"])
print("lock:", status(waiter))
print("streams:", *sorted(stream for kind, flags, stream, _ in streams.frames()
                          if kind == HEADERS and flags & END_STREAM))
print("fetch:", len(consumer.answer()) > 0, consumer.socket.recv(1))
print("join:", kafka_error(second))
upload.send(b"done")
print("upload:", status(upload))

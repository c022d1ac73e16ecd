#!/usr/bin/python3
"""fair_gateway.py: a noisy client and a careful one at the same gateway.

usage: fair_gateway.py CASE HOST:PORT

connections   leak connections with watches, and use other ones meanwhile
kafka         the same with idle connections to Kafka's port
watches       leak watches, then start the watch of another address
writes        send many large puts, and then a small one from the same address
lists         read a large range on many connections at once
unread        leave responses unread, and read small ranges of several pages
leave         send expensive reads, and disconnect

The noisy client is at 127.0.0.2.  The output is one line with the results."""
import base64
import concurrent.futures
import http.client
import json
import socket
import struct
import sys
import time

NOISY, CAREFUL = "127.0.0.2", "127.0.0.3"
HOST, PORT = sys.argv[2].rsplit(":", 1)


def b64(text):
    return base64.b64encode(text.encode()).decode()


def connect(source):
    return http.client.HTTPConnection(HOST, int(PORT), 120, (source, 0))


def post(link, path, body):
    link.request("POST", "/v3/" + path,
                 body if isinstance(body, str) else json.dumps(body))
    return link


def put(link, key="mine"):
    response = post(link, "kv/put", {"key": b64(key)}).getresponse()
    response.read()
    return response.status


def watch(source, count):
    """Return the open response, after the watches were confirmed."""
    one = json.dumps({"create_request": {"key": b64("watched")}})
    response = post(connect(source), "watch", one * count).getresponse()
    for _ in range(count):
        assert "created" in json.loads(response.readline())["result"]
    return response


def attempt(step):
    try:
        return step()
    except (OSError, ValueError, http.client.HTTPException):
        return None


def connections():
    kept = connect(CAREFUL)
    put(kept)
    leaked = [attempt(lambda: watch(NOISY, 1)) for _ in range(60)]
    new = [connect(CAREFUL) for _ in range(5)]
    print(None in leaked, attempt(lambda: put(kept)),
          [attempt(lambda: put(link)) for link in new + new].count(200))


def kafka():
    def dial(source):
        return socket.create_connection((HOST, int(PORT)), 60, (source, 0))

    def ask_for_versions(link):
        link.sendall(struct.pack(">ihhih", 10, 18, 0, 1, -1))
        return len(link.recv(65536)) > 0

    kept = dial(CAREFUL)
    ask_for_versions(kept)
    leaked = [dial(NOISY) for _ in range(60)]
    print(ask_for_versions(dial(CAREFUL)), ask_for_versions(kept), len(leaked))


def watches():
    """One user gets 63488 watches, see raftrpc(5)."""
    leaked = [watch(NOISY, 3968) for _ in range(16)]
    careful = watch(CAREFUL, 1)
    put(connect(CAREFUL), "watched")
    print(len(leaked), len(json.loads(careful.readline())["result"]["events"]))


def writes():
    """Print the statuses, and how many large puts passed the small one."""
    value = b"v" * 1000000

    def send_large(number):
        link = connect(NOISY)
        link.request("PUT", "/v1/kv/large/%d" % (number % 4), value)
        return link.getresponse().status

    with concurrent.futures.ThreadPoolExecutor(330) as pool:
        large = []
        for number in range(330):
            large.append(pool.submit(send_large, number))
            time.sleep(0.02)
        concurrent.futures.wait(large[:20])
        before = sum(each.done() for each in large)
        status = put(connect(NOISY))
        passed = sum(each.done() for each in large) - before
        print(*{status, *(each.result() for each in large)},
              before < 200, passed < 30)


def lists():
    """Print the distinct results.  Read only when all requests are sent."""
    whole = {"key": b64("list/"), "range_end": b64("list0")}
    links = [post(connect(NOISY), "kv/range", whole) for _ in range(60)]

    def read_count(link):
        text = link.getresponse().read()
        return text.count(b'"key"')

    with concurrent.futures.ThreadPoolExecutor(len(links)) as pool:
        print(*set(pool.map(read_count, links)))


def unread():
    """Print the distinct counts, and whether the ranges were quick."""
    most = {"key": b64("list/"), "range_end": b64("list0"), "limit": 900}
    small = {"key": b64("many/1"), "range_end": b64("many/2"), "limit": 1500}
    stuck = [post(connect(NOISY), "kv/range", most) for _ in range(8)]
    for link in stuck:
        link.sock.recv(1, socket.MSG_PEEK)

    def read_count(_):
        link = post(connect(NOISY), "kv/range", small)
        return link.getresponse().read().count(b'"key"')

    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(30) as pool:
        print(*set(pool.map(read_count, range(30))),
              time.monotonic() - began < 20)


def leave():
    """Send reads that take seconds in all, and leave after one second."""
    newest = {"key": b64("many/"), "range_end": b64("many0"), "limit": 1000,
              "sort_order": "DESCEND", "sort_target": "MOD"}
    links = [connect(NOISY) for _ in range(800)]
    for link in links:
        link.connect()
    for link in links:
        post(link, "kv/range", newest)
    time.sleep(1)
    for link in links:
        link.close()
    print(len(links))


globals()[sys.argv[1]]()

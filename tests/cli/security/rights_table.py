#!/usr/bin/python3
"""rights_table.py: send the requests of a table in every way to every server.

usage: rights_table.py SERVERS [WAY...] <TABLE

SERVERS is a file with the output of `raftctl status --all -j`.  A row of the
table is CLIENT RIGHT NAME KEY TOPIC.  The client has a certificate of the lab.
It reads or writes the key NAME/k in group 1, and the topic NAME in the group
`streams`.  KEY and TOPIC are the expected answers, "yes" or "no".

Print each other answer, and then the number of requests."""
import base64
import functools
import http.client
import json
import os
import ssl
import struct
import subprocess
import sys
import time

import msgpack

sys.path.append(os.path.dirname(__file__) + "/../../interop/kafka")
import kafka_raw

CERTS = os.environ["RAFT_LAB"] + "/tls/"
CA = CERTS + "admin/client-ca.pem"
RETRY = "retry"  # the cluster has no leader for a moment


def certificate(client):
    return CERTS + client + "/client.pem"


@functools.cache
def tls(client):
    context = ssl.create_default_context(cafile=CA)
    context.load_cert_chain(certificate(client))
    return context


def run(server, client, group, words, answers=None, stdin=b""):
    address = next(a for a in server["client"] if not a.startswith("unix:"))
    done = subprocess.run(
        words, input=stdin, capture_output=True, check=False,
        env=os.environ | {
            "RAFT_ENDPOINTS": address, "RAFT_GROUP": group,
            "RAFT_TIMEOUT": "60s", "RAFT_TLS_CERT": certificate(client),
            "RAFT_TLS_KEY": certificate(client)})
    return (answers or {0: "yes", 1: "yes", 77: "no"}).get(
        done.returncode, done.stderr)


def raftctl_key(server, client, right, key):
    words = ["get", key] if right == "read" else ["put", key, "v"]
    return run(server, client, "1", ["raftctl", *words])


def raftctl_topic(server, client, right, topic):
    words = ["tail", topic] if right == "read" else ["append", topic, "v"]
    return run(server, client, "streams", ["raftctl", *words])


def library_key(server, client, right, key):
    verb = "get" if right == "read" else "put"
    return run(server, client, "1", ["./library_request", verb, key])


def library_topic(server, client, right, topic):
    method, params = (("stream.read", [topic, 0, 0]) if right == "read" else
                      ("append", [topic, [b"v"]]))
    return run(server, client, "streams", ["./library_request", "call", method],
               stdin=msgpack.packb(params))


def check(server, client, right, key, group="1"):
    return run(server, "admin", group,
               ["raftctl", "access", "check", "cn:" + client, right, key],
               {0: "yes", 1: "no"})


def check_topic(server, client, right, topic):
    return check(server, client, right, topic + "/", "streams")


def web(server, client, method, path, body):
    connection = http.client.HTTPSConnection(
        server["gateway"], timeout=60, context=tls(client))
    connection.request(method, path, body)
    status = connection.getresponse().status
    connection.close()
    return {200: "yes", 201: "yes", 204: "yes", 404: "yes", 403: "no",
            503: RETRY, 504: RETRY}.get(status, status)


def http_key(server, client, right, key):
    method, body = ("GET", None) if right == "read" else ("PUT", "v")
    return web(server, client, method, "/v1/kv/" + key, body)


def etcd_json(server, client, right, key):
    path = "/v3/kv/range" if right == "read" else "/v3/kv/put"
    return web(server, client, "POST", path,
               json.dumps({"key": base64.b64encode(key.encode()).decode()}))


def etcd_grpc(server, client, right, key):
    message = bytes([0x0a, len(key)]) + key.encode()
    method = "Range" if right == "read" else "Put"
    head = subprocess.run(
        ["curl", "-sS", "-m", "60", "--http2", "--cacert", CA,
         "--cert", certificate(client), "-D", "-", "-o", os.devnull,
         "-H", "content-type: application/grpc", "--data-binary", "@-",
         f"https://{server['gateway']}/etcdserverpb.KV/{method}"],
        input=struct.pack(">BI", 0, len(message)) + message,
        capture_output=True, check=True).stdout
    code = int(head.split(b"grpc-status:")[1].split()[0])
    return {0: "yes", 7: "no", 14: RETRY}.get(code, code)


def kafka_topic(server, client, right, topic):
    c = kafka_raw.Client(server["kafka"])
    c.socket = tls(client).wrap_socket(c.socket, server_hostname="127.0.0.1")
    if right == "read":
        code = c.ask(1, 11, kafka_raw.wanted(topic, 1, 1))[3][0][1][0][1]
    else:
        code = kafka_raw.produce(c, topic, [1])[1]
    c.socket.close()
    # A follower refers a request to the leader (6) only if it is allowed.
    return {0: "yes", 6: "yes", 29: "no", 3: RETRY, 5: RETRY, 7: RETRY}.get(
        code, code)


KEY_WAYS = [raftctl_key, library_key, http_key, etcd_json, etcd_grpc, check]
TOPIC_WAYS = [raftctl_topic, library_topic, kafka_topic, check_topic]


def ask(way, *request):
    for _ in range(300):
        answer = way(*request)
        if answer != RETRY:
            break
        time.sleep(0.1)
    return answer


def main():
    with open(sys.argv[1]) as file:
        servers = [json.loads(line) for line in file]
    count = 0
    for client, right, name, key, topic in map(str.split, sys.stdin):
        requests = [(way, name + "/k", key) for way in KEY_WAYS]
        requests += [(way, name, topic) for way in TOPIC_WAYS]
        for way, subject, expected in requests:
            if sys.argv[2:] and way.__name__ not in sys.argv[2:]:
                continue
            for server in servers:
                answer = ask(way, server, client, right, subject)
                count += 1
                if answer != expected:
                    print(f"server {server['id']}, {way.__name__}: "
                          f"{client} {right} {subject}: {answer}", flush=True)
    print(count, "requests")


main()

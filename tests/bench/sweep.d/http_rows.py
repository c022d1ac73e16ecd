"""http_rows.py: the requests of raftkit-http(7)."""
import http.client
import sys

from measure import sh


def request(link, method, path, body=None, headers=None):
    link.request(method, path, body, headers or {})
    response = link.getresponse()
    if response.status >= 400:
        sys.exit("sweep: %s %s: %s" % (method, path, response.read()))
    return response


def rows(b):
    link = http.client.HTTPConnection(b.gateway, timeout=120)

    def send(*args):
        return lambda: request(link, *args).read()

    def read_events():
        stream = http.client.HTTPConnection(b.gateway, timeout=120)
        response = request(stream, "GET", "/v1/kv/svc/?since=" + first, None,
                           {"Accept": "text/event-stream"})
        left = b.keys
        while left > 0:
            left -= response.readline().startswith(b"data:")
        stream.close()

    first = sh("raftctl put -j first 1 | jq .rev").strip()
    sh(b.import_records())
    b.one("GET", send("GET", "/v1/kv/" + b.key), 5)
    b.one("GET, old revision", send("GET", "/v1/kv/first?rev=" + first), 5)
    b.one("PUT", send("PUT", "/v1/kv/k", "v"), 5)
    b.one("PUT, condition",
          send("PUT", "/v1/kv/k?ttl=1h", "v", {"If-Match": "*"}), 5)
    b.one("DELETE", send("DELETE", "/v1/kv/k"))
    b.one("GET prefix, limit", send("GET", "/v1/kv/svc/?reverse&limit=9"), 5)
    b.all("GET prefix", send("GET", "/v1/kv/svc/"), 2)
    b.all("GET prefix, keys", send("GET", "/v1/kv/svc/?keys"), 2)
    b.all("GET prefix, unchanged", send("GET", "/v1/kv/first?prefix", None,
                                        {"If-None-Match": '"%s"' % first}), 5)
    b.all("events", read_events, 2)
    for page in "/health", "/readyz", "/version", "/metrics":
        b.one(page, send("GET", page), 5)

#!/usr/bin/env -S python3 -I
"""s3.py: a mock S3 object store that verifies signatures.

	s3.py KEY SECRET REGION		print the port, and then a line
					"METHOD PATH STATUS" for each request

The mock follows Amazon's documentation of signature version 4, of object keys,
and of the calls GetObject and PutObject.  It shares no code with the client.
All buckets exist.  These words in a path trigger special behaviour:

	flaky	the first request with each method fails
	cut	the response ends in the middle of the body
	moved	the response is a permanent redirect
	locked	a PUT without a checksum is refused
"""
import base64
import calendar
import functools
import hashlib
import hmac
import http.server
import re
import sys
import time
import urllib.parse

KEY, SECRET, REGION = sys.argv[1:4]
KEY_MAX = 1024  # bytes of UTF-8
OBJECT_MAX = 5 << 30
SKEW_MAX = 15 * 60
AUTHORIZATION = re.compile(r"AWS4-HMAC-SHA256 Credential=([^/]+)/([^,]+), ?"
                           r"SignedHeaders=([^,]+), ?Signature=([0-9a-f]{64})")
objects, seen = {}, set()


def mac(key, text):
    return hmac.new(key, text.encode(), hashlib.sha256).digest()


class Refusal(Exception):
    """The arguments are the HTTP status and the S3 error code."""


def require(condition, status, code):
    if not condition:
        raise Refusal(status, code)


def read_body(h):
    length = h.headers["Content-Length"]
    require("Transfer-Encoding" not in h.headers, 501, "NotImplemented")
    require(length or h.command != "PUT", 411, "MissingContentLength")
    require(int(length or 0) <= OBJECT_MAX, 400, "EntityTooLarge")
    return h.rfile.read(int(length or 0))


def read_path(h):
    """Return the decoded path, which is /BUCKET/KEY."""
    require(len(h.headers.get_all("Host", [])) == 1, 400, "InvalidRequest")
    # A query selects another call than GetObject or PutObject.
    require("?" not in h.path, 501, "NotImplemented")
    require(re.fullmatch(r"(/[!-~]+){2}", h.path), 400, "InvalidURI")
    try:
        path = urllib.parse.unquote(h.path.replace("+", " "), errors="strict")
    except UnicodeDecodeError:
        raise Refusal(400, "InvalidURI") from None
    key = path.split("/", 2)[2]
    require(len(key.encode()) <= KEY_MAX, 400, "KeyTooLongError")
    depth = 0
    for part in key.split("/"):
        depth += -1 if part == ".." else 1
        require(depth >= 0, 400, "InvalidURI")
    return path


def read_date(h):
    date = h.headers.get("x-amz-date", "")
    require(re.fullmatch(r"\d{8}T\d{6}Z", date), 403, "AccessDenied")
    seconds = calendar.timegm(time.strptime(date, "%Y%m%dT%H%M%SZ"))
    require(abs(seconds - time.time()) <= SKEW_MAX, 403, "RequestTimeTooSkewed")
    return date


def canonical_headers(h, signed):
    present = {name.lower() for name in h.headers}
    needed = {name for name in present if name.startswith("x-amz-")
              or name in ("host", "content-md5", "content-type")}
    require(needed <= set(signed), 403, "AccessDenied")
    require(signed == sorted(present & set(signed)), 403,
            "SignatureDoesNotMatch")
    return "".join("%s:%s\n" % (name, ",".join(
        " ".join(value.split()) for value in h.headers.get_all(name)))
        for name in signed)


def check_signature(h, path, body):
    if "Authorization" not in h.headers:
        return require(path.startswith("/public/"), 403, "AccessDenied")
    fields = AUTHORIZATION.fullmatch(h.headers["Authorization"])
    require(fields, 400, "AuthorizationHeaderMalformed")
    key, scope, signed, signature = fields.groups()
    require(key == KEY, 403, "InvalidAccessKeyId")
    date = read_date(h)
    parts = [date[:8], REGION, "s3", "aws4_request"]
    require(scope == "/".join(parts), 400, "AuthorizationHeaderMalformed")
    payload = h.headers["x-amz-content-sha256"]
    require(payload, 400, "InvalidRequest")
    canonical = "\n".join([h.command, urllib.parse.quote(path, "/~"), "",
                           canonical_headers(h, signed.split(";")), signed,
                           payload])
    text = "\n".join(["AWS4-HMAC-SHA256", date, scope,
                      hashlib.sha256(canonical.encode()).hexdigest()])
    secret = functools.reduce(mac, parts, b"AWS4" + SECRET.encode())
    require(mac(secret, text).hex() == signature, 403, "SignatureDoesNotMatch")
    require(payload == hashlib.sha256(body).hexdigest(), 400,
            "XAmzContentSHA256Mismatch")


def check_md5(h, body):
    md5 = h.headers["Content-MD5"]
    if md5 is None:
        return require("locked" not in h.path, 400, "InvalidRequest")
    require(re.fullmatch(r"[A-Za-z0-9+/]{22}==", md5), 400, "InvalidDigest")
    require(base64.b64decode(md5) == hashlib.md5(body).digest(), 400,
            "BadDigest")


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def log_message(self, *args):
        pass

    def answer(self, status, body=b"", cut=False):
        print(self.command, self.path, status, flush=True)
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body[:len(body) // 2] if cut else body)
        self.close_connection = cut

    def refuse(self, status, code):
        self.answer(status, (
            '<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>%s</Code>'
            '<Message>it is %s</Message></Error>' % (code, code)).encode())

    def serve(self):
        body = read_body(self)
        path = read_path(self)
        check_signature(self, path, body)
        require("moved" not in path, 301, "PermanentRedirect")
        if "flaky" in path and (self.command, path) not in seen:
            seen.add((self.command, path))
            raise Refusal(503, "SlowDown")
        if self.command == "PUT":
            check_md5(self, body)
            objects[path] = body
            return self.answer(200)
        require(path in objects, 404, "NoSuchKey")
        return self.answer(200, objects[path], "cut" in path)

    def do(self):
        try:
            self.serve()
        except Refusal as refusal:
            self.refuse(*refusal.args)

    do_GET = do_PUT = do


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()

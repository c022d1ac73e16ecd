#!/usr/bin/env -S python3 -I
"""s3.py: a mock S3 object store that verifies signatures.

	s3.py KEY SECRET REGION		print the port, and then a line
					"METHOD PATH STATUS" for each request

Signature version 4 is implemented from the specification and shares no code
with the client.  These words in a path trigger special behaviour:

	flaky	the first request with each method fails
	cut	the response ends in the middle of the body
	moved	the response is a permanent redirect
	locked	a PUT without a checksum is refused
"""
import base64
import hashlib
import hmac
import http.server
import sys
import urllib.parse

KEY, SECRET, REGION = sys.argv[1:4]
objects, seen = {}, set()


def mac(key, text):
    return hmac.new(key, text.encode(), hashlib.sha256).digest()


def judge(h, body):
    """Return the S3 error code for the request, or None if it is valid."""
    auth = h.headers.get("Authorization")
    if auth is None:
        return None if h.path.startswith("/public/") else "AccessDenied"
    scheme, _, rest = auth.partition(" ")
    fields = dict(f.strip().split("=", 1) for f in rest.split(","))
    key, day, region, service, end = fields["Credential"].split("/")
    if scheme != "AWS4-HMAC-SHA256" or key != KEY:
        return "InvalidAccessKeyId"
    signed = fields["SignedHeaders"].split(";")
    if "host" not in signed or any(
            n.lower().startswith("x-amz-") and n.lower() not in signed
            for n in h.headers):
        return "AccessDenied"
    payload = h.headers["x-amz-content-sha256"]
    if payload != hashlib.sha256(body).hexdigest():
        return "XAmzContentSHA256Mismatch"
    path, _, query = h.path.partition("?")
    canonical = "\n".join(
        [h.command, urllib.parse.quote(urllib.parse.unquote(path), "/~"), query]
        + ["%s:%s" % (n, " ".join(h.headers[n].split())) for n in signed]
        + ["", ";".join(signed), payload])
    date = h.headers["x-amz-date"]
    scope = "/".join([day, REGION, "s3", "aws4_request"])
    text = "\n".join(["AWS4-HMAC-SHA256", date, scope,
                      hashlib.sha256(canonical.encode()).hexdigest()])
    k = mac(mac(mac(mac(b"AWS4" + SECRET.encode(), day), REGION), "s3"),
            "aws4_request")
    good = hmac.new(k, text.encode(), hashlib.sha256).hexdigest()
    return None if good == fields["Signature"] else "SignatureDoesNotMatch"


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

    def do(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        why = judge(self, body)
        if why is not None:
            return self.refuse(400 if "Sha" in why or "SHA" in why else 403, why)
        if "moved" in self.path:
            return self.refuse(301, "PermanentRedirect")
        if "flaky" in self.path and (self.command, self.path) not in seen:
            seen.add((self.command, self.path))
            return self.refuse(503, "SlowDown")
        if self.command == "PUT":
            md5 = self.headers["Content-MD5"]
            if md5 is None and "locked" in self.path:
                return self.refuse(400, "InvalidRequest")
            if md5 is not None and base64.b64decode(md5) != hashlib.md5(
                    body).digest():
                return self.refuse(400, "BadDigest")
            objects[self.path] = body
            return self.answer(200)
        if self.path not in objects:
            return self.refuse(404, "NoSuchKey")
        return self.answer(200, objects[self.path], "cut" in self.path)

    do_GET = do_PUT = do


server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()

#!/usr/bin/env python3
"""http.py: fetch a page from a server, and validate Prometheus metrics.

	http.py get ADDR PATH		print "STATUS TYPE", then the body
	http.py hold ADDR COUNT		open COUNT idle connections, print
					"held", and exit when all are closed
	http.py check			validate the metrics on stdin; print
					any errors and exit with status 1

ADDR is host:port or a path.
"""
import re
import socket
import sys


def dial(addr):
    if addr.startswith("unix:"):
        addr = addr[5:]
    if addr.startswith("/"):
        s = socket.socket(socket.AF_UNIX)
        s.connect(addr)
    else:
        host, port = addr.rsplit(":", 1)
        s = socket.create_connection((host.strip("[]"), int(port)))
    s.settimeout(30)
    return s


def read_all(s):
    data = b""
    while True:
        piece = s.recv(65536)
        if not piece:
            return data
        data += piece


def get(addr, path):
    s = dial(addr)
    s.sendall(("GET %s HTTP/1.1\r\nHost: x\r\n\r\n" % path).encode())
    head, body = read_all(s).split(b"\r\n\r\n", 1)
    lines = head.decode().split("\r\n")
    fields = dict(line.split(": ", 1) for line in lines[1:])
    if int(fields["Content-Length"]) != len(body):
        sys.exit("the length is wrong")
    print(lines[0].split()[1], fields["Content-Type"])
    sys.stdout.write(body.decode())


def hold(addr, count):
    held = [dial(addr) for _ in range(count)]
    print("held", flush=True)
    for s in held:
        try:
            read_all(s)
        except OSError:
            pass


NAME = "[a-zA-Z_:][a-zA-Z0-9_:]*"
LABEL = r'[a-zA-Z_][a-zA-Z0-9_]*="(?:[^"\\\n]|\\["\\n])*"'
SAMPLE = re.compile(r"^(%s)(?:\{(%s(?:,%s)*)\})? (\S+)$" % (NAME, LABEL, LABEL))


def check():
    """Check the text format 0.0.4 and the naming rules of promtool."""
    wrong = []
    helped, typed, seen, family = set(), {}, {}, None
    buckets = {}
    for line in sys.stdin.read().split("\n")[:-1]:
        word = line.split(" ", 3)
        if line.startswith("# HELP "):
            if word[2] in helped or len(word) < 4:
                wrong.append(line)
            helped.add(word[2])
            continue
        if line.startswith("# TYPE "):
            if word[2] in typed or word[2] not in helped:
                wrong.append(line)
            family, typed[word[2]] = word[2], word[3]
            if (word[3] == "counter") != word[2].endswith("_total"):
                wrong.append("name and type differ: " + line)
            continue
        m = SAMPLE.match(line)
        if m is None:
            wrong.append("no sample: " + line)
            continue
        name, labels, value = m.group(1), m.group(2) or "", float(m.group(3))
        base = name
        if typed.get(family) == "histogram":
            base = re.sub("_(bucket|sum|count)$", "", name)
        if base != family:
            wrong.append("not below its family: " + line)
        if (name, labels) in seen:
            wrong.append("twice: " + line)
        seen[name, labels] = value
        if name.endswith("_bucket"):
            le = re.search('le="([^"]*)"', labels).group(1)
            rest = re.sub(',?le="[^"]*"', "", labels)
            buckets.setdefault((base, rest), []).append((float(le), value))
    for (base, rest), row in buckets.items():
        if row != sorted(row) or [v for _, v in row] != sorted(
                v for _, v in row) or row[-1][0] != float("inf"):
            wrong.append("buckets of %s{%s}" % (base, rest))
        if seen.get((base + "_count", rest)) != row[-1][1]:
            wrong.append("the count of %s{%s}" % (base, rest))
    if not seen:
        wrong.append("nothing at all")
    for line in wrong:
        print(line)
    sys.exit(1 if wrong else 0)


if sys.argv[1] == "get":
    get(sys.argv[2], sys.argv[3])
elif sys.argv[1] == "hold":
    hold(sys.argv[2], int(sys.argv[3]))
else:
    check()

#!/usr/bin/python3
# watchcheck.py: check that all watchers received the same events, in order.
#
#	watchcheck.py STATE WATCHED...	STATE is the output of raftctl ls -j
#
# Revisions must never decrease, and the last event of each key must match the
# store.  Two kinds of lines are ignored.  One is the notice of a server that no
# longer has the requested revision; the watcher then switches servers.  The
# other is a repeat of the previous event, which a watcher gets on reconnecting.

import json
import sys


def read(path):
    with open(path) as f:
        for line in f:
            if line.endswith("\n"):
                yield json.loads(line)


def name(record):
    return record.get("key") or record.get("key_b64")


def events(path):
    found, last = [], (0, "")
    for e in read(path):
        if e["type"] not in ("put", "delete", "expire"):
            continue
        if e["rev"] < last[0]:
            sys.exit("%s: back from %d to %d" % (path, last[0], e["rev"]))
        last = (e["rev"], name(e))
        value = None if e["type"] != "put" else e.get(
            "value", e.get("value_b64"))
        event = (e["rev"], name(e), e["type"], value)
        if not found or found[-1] != event:
            found.append(event)
    return found


state = {name(r): r["mod_rev"] for r in read(sys.argv[1])}
watched = [events(p) for p in sys.argv[2:]]
for path, other in zip(sys.argv[3:], watched[1:]):
    if other != watched[0]:
        for a, b in zip(watched[0], other):
            if a != b:
                sys.exit("%s has %s, %s has %s"
                         % (sys.argv[2], a, path, b))
        sys.exit("%s has %d events, %s has %d" % (
            sys.argv[2], len(watched[0]), path, len(other)))
latest = {}
for rev, key, kind, _ in watched[0]:
    latest[key] = rev if kind == "put" else None
for key in set(latest) | set(state):
    if latest.get(key) != state.get(key):
        sys.exit("%s: watched %s, held %s"
                 % (key, latest.get(key), state.get(key)))
print(len(watched[0]))

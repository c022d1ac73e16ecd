#!/usr/bin/python3
# notify.py: test the watch notifications of raftrpc(5), using only
# python3-msgpack.
#
#	notify.py ENDPOINT events	check the events that watches receive
#	notify.py ENDPOINT unread PID	pause reading; check that the server's
#					memory is bounded and no event is lost
#	notify.py ENDPOINT slow		stop reading; the watch ends with BUSY
#	notify.py ENDPOINT stop PID	stop the server; the watch ends with
#					STOPPING

import os
import signal
import sys
import time

import rpc


class Watcher(rpc.Client):
    """A client that queues notifications until event() returns them."""

    def __init__(self, address):
        super().__init__(address, 20)
        self.kept = []

    def receive(self):
        m = super().receive()
        if m[0] == 2:
            self.kept.append(m)
        return m

    def event(self):
        while not self.kept:
            self.receive()
        method, (ident, event, more) = self.kept.pop(0)[1:]
        assert method == b"watch.event", method
        return ident, {k.decode(): v for k, v in event.items()}, more

    def watch(self, key, **options):
        error, ident = self.call("watch", key, options)
        assert error is None, error
        return ident


def check(what, got, want):
    if got != want:
        sys.exit("%s: %r, want %r" % (what, got, want))


def put(client, key, value):
    error, result = client.call("put", key, value)
    check("put", error, None)
    return result[b"rev"]


def short(e):
    return e[0], e[1]["type"], e[1]["key"], e[1]["value"], e[2]


def events(address):
    w, other = Watcher(address), rpc.Client(address)
    first = put(other, "n/a", "1")
    one = w.watch("n/a", since=first - 1)
    check("put event", short(w.event()), (one, b"put", b"n/a", b"1", False))
    ident, e, _ = w.event()
    check("sync", (ident, e["type"], e["rev"]), (one, b"sync", first))
    check("fields of an event", sorted(e), ["create_rev", "group", "key", "lease", "prev",
        "rev", "type", "value", "version"])
    all_of = w.watch("n/", prefix=True, prev=True, since=first)
    check("sync", w.event()[1]["type"], b"sync")
    # In a revision with several events, all but the last have "more" set.
    rev = put(other, "n/b", "2")
    check("event of a prefix watch", short(w.event()), (all_of, b"put", b"n/b", b"2", False))
    error, r = other.call("delete", ["n/a", "n/b"])
    check("delete", (error, r[b"deleted"]), (None, 2))
    got = [w.event() for _ in range(3)]
    mine = [short(e) for e in got if e[0] == all_of]
    check("two events in one revision", mine, [
        (all_of, b"delete", b"n/a", None, True),
        (all_of, b"delete", b"n/b", None, False)])
    check("previous values", [e[1]["prev"][b"value"] for e in got if e[0] == all_of],
          [b"1", b"2"])
    check("no previous value unless requested", [e[1]["prev"] for e in got if e[0] == one], [None])
    check("revision", {e[1]["rev"] for e in got}, {rev + 1})
    # A new watch gets the same events from the history.
    again = w.watch("n/", prefix=True, since=rev)
    got = [short(w.event()) for _ in range(3)]
    check("replay", got, [(again, b"delete", b"n/a", None, True),
                          (again, b"delete", b"n/b", None, False),
                          (again, b"sync", None, None, False)])
    # A write to another key causes no event, but progress reports its revision.
    signs = w.watch("none", since=rev, progress=50)
    ident, e, _ = w.event()
    check("sync", (ident, e["type"]), (signs, b"sync"))
    rev = put(other, "else", "3")
    while True:
        ident, e, _ = w.event()
        check("progress", (ident, e["type"]), (signs, b"progress"))
        if e["rev"] == rev:
            break
    for ident in (one, all_of, again, signs):
        check("cancel", w.call("watch.cancel", ident), (None, True))
    check("cancel again", w.call("watch.cancel", one), (None, False))
    w.kept.clear()
    put(other, "n/a", "4")
    w.call("status")
    check("no event after cancel", w.kept, [])
    for params in (["k", {"wait": 5}], [""], ["k", {"since": -1}], ["k", {"x": 1}]):
        error, _ = w.call("watch", *params)
        check("refused %r" % params, error[1].split(b":")[0], b"USAGE")
    error, _ = w.call("watch.next", "k", {"progress": 5})
    check("watch.next", error[1].split(b":")[0], b"USAGE")


def fill(other, count):
    value = b"x" * 65536
    return [put(other, "big/%d" % (i % 7), value) for i in range(count)]


def resident(pid):
    with open("/proc/%d/statm" % pid) as f:
        return int(f.read().split()[1]) * 4096


def unread(address, pid):
    # Ten watches produce far more than the output limit of one connection.
    w, other = Watcher(address), rpc.Client(address)
    since = put(other, "big/0", b"x")
    idents = [w.watch("big/", prefix=True, since=since) for _ in range(10)]
    for _ in idents:
        check("sync", w.event()[1]["type"], b"sync")
    fill(other, 7)
    before = resident(pid)
    revs = fill(other, 140)
    grown = resident(pid) - before
    if grown > 40 << 20:
        sys.exit("grown by %d bytes for one connection" % grown)
    seen = {i: [] for i in idents}
    while any(not s or s[-1] < revs[-1] for s in seen.values()):
        ident, e, more = w.event()
        if e["type"] == b"put":
            seen[ident].append(e["rev"])
    for s in seen.values():
        check("every event arrives once and in order", s, list(range(since + 1, revs[-1] + 1)))


def slow(address):
    w, other = Watcher(address), rpc.Client(address)
    rev = put(other, "big/0", b"x")
    w.watch("big/", prefix=True, since=rev)
    fill(other, 100)
    time.sleep(12)
    told = rev
    while True:
        _, e, more = w.event()
        if e["type"] == b"end":
            check("revision of the end event", e["rev"], told)
            check("error code of the end event", e["code"], b"BUSY")
            break
        if e["type"] == b"put":
            check("order of events", e["rev"], told + 1)
            told = e["rev"]


def stop(address, pid):
    w, other = Watcher(address), rpc.Client(address)
    rev = put(other, "n/a", "5")
    w.watch("n/", prefix=True)
    check("sync", w.event()[1]["type"], b"sync")
    os.kill(pid, signal.SIGTERM)
    _, e, _ = w.event()
    check("end event after SIGTERM", (e["type"], e["code"], e["rev"] >= rev), (b"end", b"STOPPING", True))


def main():
    address, command = sys.argv[1:3]
    if command == "events":
        events(address)
    elif command == "unread":
        unread(address, int(sys.argv[3]))
    elif command == "slow":
        slow(address)
    else:
        stop(address, int(sys.argv[3]))


if __name__ == "__main__":
    main()

#!/usr/bin/python3
"""stream_costs.py: measure what the log of a stream group costs one server.

    tests/bench/stream_costs.py [-d DIVISOR] [-n RECORDS] writes|state|free ...

writes  Append 2.5 GB.  One topic gets 5% and keeps them, the other keeps 100
        MB.  Print the bytes that the server wrote per byte of payload.
state   A busy topic keeps 100 MB, and 1000 quiet partitions keep a record for
        each 50 to 200 MB.  Print the size of the state after 500 MB and after
        5 GB, and the time to read a quiet partition.
free    Delete a topic of 300 and of 3000 segments of 64 KiB, next to 1000
        quiet partitions.  Print the server's processor time per segment.

-d divides the amounts of `writes` and `state`, and the sizes of their files.
-n sets the records per append, with 1000 bytes each; the default is 50.  Each
part prints a JSON object.  The status is 1 if a ratio is above 1.5.

On two cores of an Intel Xeon (2 GHz), `writes` gave 1.21.
"""
import argparse
import contextlib
import glob
import json
import os
import subprocess
import sys
import tempfile
import time

sys.dont_write_bytecode = True
from rpc_link import Link, wait_for  # noqa: E402

TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", ".."))
BIN = os.path.join(TOP, os.environ.get("RAFTKIT_BUILD", ".build/gcc"), "bin")
MB = 1000 * 1000
RECORD = b"x" * 1000
QUIET = 1000
RATIO_MAX = 1.5


class Group(Link):
    """The stream group of a lab with one server."""

    def __init__(self, lab, run):
        self.run = run
        run("raftctl", "-t", "60s", "wait", "healthy")
        run("raftctl", "-t", "60s", "group", "add", "--streams", "logs")
        run("raftctl", "-t", "60s", "wait", "healthy")
        self.files = os.path.join(lab, "1", "groups", "2")
        server = json.loads(run("raftlab", "ps", "-j"))["pid"]
        self.pid = int(run("pgrep", "-P", str(server)))
        super().__init__(lab, "logs")

    def append_quiet(self, step=0):
        """Append to the partitions whose turn it is.  They have four rates."""
        self.call_all([("stream.append", ["quiet", p, b"x" * 20])
                       for p in range(QUIET)
                       if (step + p // 4) % (1 + p % 4) == 0 or step == 0])

    def take_snapshot(self):
        """Return the size of the state, from the footer in raftsnap(5)."""
        self.run("raftctl", "-t", "60s", "-g", "logs", "snapshot")
        newest = max(glob.glob(self.files + "/snap/*.snap"),
                     key=os.path.getmtime)
        with open(newest, "rb") as f:
            return int.from_bytes(f.read()[-40:-32], "little")

    def count_io(self, field):
        with open("/proc/%d/io" % self.pid) as f:
            return int(dict(line.split(":") for line in f)[field])

    def count_cpu_ms(self):
        total = 0
        for path in glob.glob("/proc/%d/task/*/schedstat" % self.pid):
            with open(path) as f:
                total += int(f.read().split()[0])
        return total / 1e6

    def count_archived(self):
        return len(os.listdir(self.files + "/archive/wal"))


@contextlib.contextmanager
def start_group(segment_kib, snapshot_kib):
    with tempfile.TemporaryDirectory(prefix="stream_costs.") as tmp:
        lab = os.path.join(tmp, "lab")
        env = {k: v for k, v in os.environ.items()
               if not k.startswith("RAFT_")}
        env.update(PATH=":".join([BIN, TOP + "/bin", env["PATH"]]),
                   RAFTLAB_BIN=BIN, RAFT_LAB=lab, RAFT_CLIENT_CONFIG="",
                   RAFT_ENDPOINTS="unix:" + lab + "/1.sock")

        def run(*words):
            return subprocess.run(words, env=env, check=True,
                                  stdout=subprocess.PIPE).stdout

        try:
            run("raftlab", "up", "-n", "1", "-d", lab, "--",
                "--wal-segment", "%dK" % segment_kib,
                "--snapshot-size", "%dK" % snapshot_kib)
            yield Group(lab, run)
        finally:
            run("raftlab", "down")


def start_divided(args):
    return start_group(16384 // args.d, 65536 // args.d)


def measure_writes(args):
    batch = [RECORD] * args.n
    appends = 2500 * MB // args.d // (args.n * len(RECORD))
    payload = appends * args.n * len(RECORD)
    with start_divided(args) as g:
        g.call("stream.create", "busy", [0],
               {"retention_bytes": 100 * MB // args.d})
        before = g.count_io("write_bytes")
        for i in range(appends):
            g.call("append", "kept" if i % 20 == 0 else "busy", batch)
        written = g.count_io("write_bytes") - before
    if written < payload:
        sys.exit("stream_costs.py: set TMPDIR to a directory on a disk")
    return {"payload_mb": payload // MB, "written_mb": written // MB,
            "ratio": written / payload}


def read_quiet(g, records):
    """Read one quiet partition.  Return the time in milliseconds."""
    begun, offset = time.monotonic(), 0
    while offset < records:
        entries = g.call("stream.read", "quiet", 0, offset)["entries"]
        if not entries or entries[0]["offset"] != offset:
            sys.exit("stream_costs.py: record %d is missing" % offset)
        offset += len(entries)
    return round((time.monotonic() - begun) * 1000, 1)


def measure_state(args):
    batch = [RECORD] * args.n
    appends = 50 * MB // args.d // (args.n * len(RECORD))
    state, read_ms = [], []
    with start_divided(args) as g:
        g.call("stream.create", "quiet", list(range(QUIET)))
        g.call("stream.create", "busy", [0],
               {"retention_bytes": 100 * MB // args.d})
        for step in range(1, 101):
            g.append_quiet(step - 1)
            for _ in range(appends):
                g.call("append", "busy", batch)
            if step in (10, 100):
                state.append(g.take_snapshot())
                read_ms.append(read_quiet(g, step))
        read_mb = g.count_io("rchar") // MB
    return {"state_bytes": state, "read_quiet_ms": read_ms,
            "server_read_mb": read_mb, "ratio": state[1] / state[0]}


def measure_free_once(segments):
    with start_group(64, 4096) as g:
        for _ in range(segments):
            g.call("append", "busy", [RECORD] * 50)
        g.take_snapshot()
        g.call("stream.create", "quiet", list(range(QUIET)))
        g.append_quiet()
        g.take_snapshot()
        wait_for("archive", lambda: g.count_archived() >= segments - 2)
        count, before = g.count_archived(), g.count_cpu_ms()
        g.call("stream.delete", "busy")
        wait_for("deletion", lambda: g.count_archived() < 10)
        return (g.count_cpu_ms() - before) / (count - g.count_archived())


def measure_free(_):
    ms = [round(measure_free_once(n), 3) for n in (300, 3000)]
    return {"cpu_ms_per_segment": ms, "ratio": ms[1] / ms[0]}


def main():
    parts = {"writes": measure_writes, "state": measure_state,
             "free": measure_free}
    parser = argparse.ArgumentParser()
    parser.add_argument("-d", type=int, default=1, choices=range(1, 101),
                        metavar="DIVISOR")
    parser.add_argument("-n", type=int, default=50, choices=range(1, 501),
                        metavar="RECORDS")
    parser.add_argument("part", nargs="+", choices=parts)
    args = parser.parse_args()
    status = 0
    for part in args.part:
        result = parts[part](args)
        status |= result["ratio"] > RATIO_MAX
        result["ratio"] = round(result["ratio"], 2)
        print(json.dumps({"part": part, **result}), flush=True)
    return status


if __name__ == "__main__":
    sys.exit(main())

"""kafka_lab.py: a temporary cluster with --kafka, for benchmarks.

The programs come from PATH."""
import contextlib
import ctypes
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE,
                          text=True).stdout


def read_stat(pid):
    """Return the fields of /proc/PID/stat that follow the name."""
    with open("/proc/%s/stat" % pid) as f:
        return f.read().rpartition(")")[2].split()


class Lab:
    def __init__(self, path):
        self.path = path
        self.broker = None

    def raftlab(self, *words):
        return output("raftlab", "-d", self.path, *words)

    def processes(self):
        """Return the IDs of the servers and of their children."""
        servers = set()
        for name in os.listdir(self.path):
            if name.endswith(".pid") and name[:-4].isdigit():
                with open(os.path.join(self.path, name)) as f:
                    servers.add(f.read().split()[0])
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if pid in servers or read_stat(pid)[1] in servers:
                    found.append(pid)
        return found

    def cpu_seconds(self):
        libc, clock, total = ctypes.CDLL(None), ctypes.c_int(), 0
        for pid in self.processes():
            if libc.clock_getcpuclockid(int(pid), ctypes.byref(clock)) == 0:
                total += time.clock_gettime(clock.value)
        return total

    def peak_megabytes(self):
        """Return the sum of the peak memory of all processes."""
        total = 0
        for pid in self.processes():
            with open("/proc/%s/status" % pid) as f:
                total += sum(int(line.split()[1]) for line in f
                             if line.startswith("VmHWM"))
        return total // 1024


@contextlib.contextmanager
def cluster(servers, *options, programs=None, tls=False, kafka=True):
    """Start a cluster.  `programs` is the folder of another raftd."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    for name in ("RAFT_LAB", "RAFT_ENDPOINTS", "RAFT_OUTPUT", "RAFT_GROUP"):
        os.environ.pop(name, None)
    os.environ["RAFTLAB_BIN"] = (programs or
                                 os.path.dirname(shutil.which("raftd")))
    with tempfile.TemporaryDirectory(prefix="kafka-lab.") as top:
        lab = Lab(os.path.join(top, "lab"))
        try:
            # With the long election timeout, a stall does not change a leader.
            exports = lab.raftlab("up", "-n", str(servers), *["--tls"] * tls,
                                  "--", *["--kafka", "127.0.0.1:0"] * kafka,
                                  "--election", "3s", *options)
            status = output("sh", "-c", exports + "\nraftctl -t 30s wait "
                            "healthy >/dev/null && raftctl -t 10s status -j")
            lab.broker = json.loads(status).get("kafka")
            yield lab
        finally:
            subprocess.run(["raftlab", "-d", lab.path, "down"], check=False,
                           stdout=subprocess.DEVNULL)

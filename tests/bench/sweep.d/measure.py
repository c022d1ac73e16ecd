"""measure.py: start a server, and time the rows of an interface on it."""
import collections
import contextlib
import ctypes
import json
import os
import queue
import random
import resource
import socket
import subprocess
import sys
import tempfile
import threading
import time

import kafka_lab

TOP = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../.."))
ETCD_BIN = os.path.join(TOP, ".build/debian-root/usr/bin")
ROUND_TRIP = 0.02

Result = collections.namedtuple("Result", "cpu wall grows")


def sh(command):
    """Return the output of a command.  Show its errors only if it fails."""
    done = subprocess.run(command, shell=True, text=True, timeout=300,
                          stdin=subprocess.DEVNULL, capture_output=True)
    if done.returncode != 0:
        sys.exit("sweep: '%s' has failed:\n%s" % (command, done.stderr))
    return done.stdout


def make_records(count):
    """Return keys of several levels, and values with escapes, unsorted."""
    draw = random.Random(count)
    return [("svc/%03d/pod-%x/state" % (i % 211, i * 2654435761 % 2**32),
             '{"zone": "m\u00fcnchen",\n "n": %d}' % i +
             "x" * int(draw.paretovariate(1.5) * 40 % 3000))
            for i in range(count)]


class Link:
    """A port that passes connections on, after a delay in each direction."""

    def __init__(self):
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.address = "127.0.0.1:%d" % self.listener.getsockname()[1]
        self.target = None
        self.delay = 0
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self):
        with contextlib.suppress(OSError):
            while client := self.listener.accept()[0]:
                server = socket.create_connection(self.target.split(":"))
                for ends in (client, server), (server, client):
                    ends[0].setsockopt(socket.IPPROTO_TCP,
                                       socket.TCP_NODELAY, 1)
                    on_the_way = queue.SimpleQueue()
                    for step, end in zip((self.read, self.write), ends):
                        threading.Thread(target=step, args=(end, on_the_way),
                                         daemon=True).start()

    def read(self, source, on_the_way):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                on_the_way.put((time.monotonic() + self.delay, data))
        on_the_way.put(None)

    def write(self, target, on_the_way):
        with contextlib.suppress(OSError):
            for due, data in iter(on_the_way.get, None):
                time.sleep(max(0, due - time.monotonic()))
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


class Bench:
    """A server, as the rows see it.  A step is a function or a command."""

    def __init__(self, keys, find_processes):
        self.keys = keys
        self.records = make_records(keys)
        self.key = self.records[keys // 2][0]
        self.find_processes = find_processes
        self.links = []
        self.results = {}
        self.counts_self = False  # add the time of this thread
        self.native = self.gateway = self.kafka = self.lab = None

    def one(self, name, step, times=1):
        """Time a step whose work does not depend on the size."""
        self.results[name] = min(self.time(step, False) for _ in range(times))

    def all(self, name, step, times=1):
        """Time a step whose work is proportional to the size."""
        self.results[name] = min(self.time(step, True) for _ in range(times))

    def import_records(self):
        with open("records", "w") as f:
            for key, value in self.records:
                print(json.dumps({"key": key, "value": value}), file=f)
        return "raftctl import records"

    def time(self, step, grows):
        libc, clock, clocks = ctypes.CDLL(None), ctypes.c_int(), []
        for pid in self.find_processes():
            if libc.clock_getcpuclockid(int(pid), ctypes.byref(clock)) == 0:
                clocks.append(clock.value)

        def read_clocks():
            used = {None: sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])}
            if self.counts_self:
                used[None] += time.thread_time()
            for one in clocks:
                with contextlib.suppress(OSError):  # the process has ended
                    used[one] = time.clock_gettime(one)
            return used

        # The background work of earlier steps must not count.
        for _ in range(500):
            before = read_clocks()
            time.sleep(0.01)
            if sum(read_clocks().values()) - sum(before.values()) < 0.002:
                break
        for link in self.links:
            link.delay = ROUND_TRIP / 2
        before, began = read_clocks(), time.monotonic()
        if callable(step):
            step()
        else:
            sh("exec >/dev/null; set -e; " + step)
        wall = time.monotonic() - began
        cpu = sum(now - before[one] for one, now in read_clocks().items())
        for link in self.links:
            link.delay = 0
        return Result(cpu, wall, grows)


@contextlib.contextmanager
def new_folder():
    with tempfile.TemporaryDirectory(prefix="sweep.") as folder:
        with contextlib.chdir(folder):
            yield


def find_free_port():
    with socket.create_server(("127.0.0.1", 0)) as s:
        return "127.0.0.1:%d" % s.getsockname()[1]


def on_raftkit(rows, keys, has_kafka, is_far=False):
    links, broker = [Link() for _ in range(3 * is_far)], find_free_port()
    options = ["--client", "127.0.0.1:0", "--gateway", "127.0.0.1:0"]
    if has_kafka:
        options += ["--kafka", broker, "--kafka-advertise",
                    links[2].address if is_far else broker]
    with new_folder(), kafka_lab.cluster(1, *options, kafka=False) as lab:
        status = json.loads(
            sh("raftctl -s unix:%s/1.sock status -j" % lab.path))
        addresses = [status["client"][-1], status["gateway"], broker]
        for i, link in enumerate(links):
            link.target, addresses[i] = addresses[i], link.address
        b = Bench(keys, lab.processes)
        b.native, b.gateway, b.kafka = addresses
        b.lab, b.links = lab.path, links
        os.environ.update(RAFT_ENDPOINTS=b.native, RAFT_LAB=lab.path,
                          RAFT_TIMEOUT="60s", RAFT_CLIENT_CONFIG="")
        rows(b)
    return b.results


def on_etcd(rows, keys):
    client, peer = find_free_port(), "http://" + find_free_port()
    os.environ["ETCDCTL_ENDPOINTS"] = client
    with new_folder(), subprocess.Popen(
            [ETCD_BIN + "/etcd", "--listen-client-urls", "http://" + client,
             "--advertise-client-urls", "http://" + client,
             "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer,
             "--initial-cluster", "default=" + peer],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as etcd:
        try:
            sh(ETCD_BIN + "/etcdctl --dial-timeout 30s --command-timeout 30s "
               "get ready")
            b = Bench(keys, lambda: [etcd.pid])
            b.gateway = client
            rows(b)
        finally:
            etcd.kill()
    return b.results

"""kubelet.py: run the servers of pods as processes of this machine.

A pod has a loopback address, and a folder that replaces its root.  The kubelet
runs the real script raftd/kubernetes/pod, with its paths moved to that folder.
It runs the init containers and the container raftd, and no other command.
"""

import base64
import contextlib
import os
import re
import shlex
import signal
import socket
import subprocess
import time

from kinds import CLAIM, POD, SECRET, Json, dig, is_deleted
from store import Store
from values import pick, timestamp

SCRIPT = "/usr/share/raftkit/kubernetes/pod"
PATHS = re.compile(r"(?<![\w./}])/(data|tmp|run/raftkit|backups)\b")
INHERITED = re.compile(r"LD_|POD_NAMES$|RAFT_WAL_SEGMENT$|[A-Z]+SAN_|GCOV_")
RESTART_SECONDS = 2
FAILURES = 3  # Kubernetes' default for failureThreshold


def link(target: str, path: str) -> None:
    os.makedirs(os.path.dirname(path), exist_ok=True)
    os.symlink(target, path + ".new")
    os.replace(path + ".new", path)


def read_field(pod: Json, path: str) -> str:
    match = re.fullmatch(r"(.*)\['(.*)'\]", path)
    return dig(pod, match[1], {}).get(match[2], "") if match else dig(pod, path)


def probe(ip: str, container: Json, name: str) -> bool:
    get = dig(container, name + ".httpGet")
    if get is None:
        return True
    port = next((p["containerPort"] for p in container["ports"]
                 if p.get("name") == get["port"]), get["port"])
    try:
        with socket.create_connection((ip, port), 5) as s:
            s.sendall(f"GET {get['path']} HTTP/1.0\r\n\r\n".encode())
            return s.makefile("rb").read(12).endswith(b" 200")
    except OSError:
        return False


class Sandbox:
    """The files and the process of one pod."""

    def __init__(self, node: "Kubelet", pod: Json) -> None:
        meta = pod["metadata"]
        self.node, self.pod = node, pod
        self.title = f"{meta['namespace']}.{meta['name']}"
        self.root = f"{node.folder}/roots/{meta['uid']}"
        host = (f"{meta['name']}.{pod['spec'].get('subdomain')}."
                f"{meta['namespace']}.svc")
        self.ip = node.address_of(host)
        self.queue = pod["spec"].get("initContainers", []) + [
            c for c in pod["spec"]["containers"] if c["name"] == "raftd"]
        self.process: subprocess.Popen[bytes] | None = None
        self.files: dict[str, dict[str, bytes]] = {}
        self.waiting = "ContainerCreating"
        self.is_started = self.is_ready = self.is_stopping = False
        self.restarts = self.failed_probes = 0
        self.start_at = self.probe_at = 0.0
        self.begun_at = self.started_at = self.ready_at = timestamp()
        self.last_state: Json = {}
        os.makedirs(self.root)
        link(self.root, f"{node.folder}/pods/{self.title}")

    def secret(self, name: str) -> dict[str, bytes] | None:
        obj = self.node.store.find(SECRET, self.pod["metadata"]["namespace"],
                                   name)
        return obj and {key: base64.b64decode(text)
                        for key, text in obj.get("data", {}).items()}

    def project(self, folder: str, files: dict[str, bytes]) -> None:
        """Replace all files at once, through the link ..data."""
        if self.files.get(folder) == files:
            return
        self.files[folder] = files
        version = f"..{time.monotonic_ns()}"
        os.makedirs(f"{folder}/{version}")
        for name, content in files.items():
            with open(f"{folder}/{version}/{name}", "wb") as file:
                os.fchmod(file.fileno(), 0o440)
                file.write(content)
        link(version, f"{folder}/..data")
        for name in files:
            link(f"..data/{name}", f"{folder}/{name}")

    def mount(self, container: Json) -> bool:
        """Provide or update the volumes.  Fail if a Secret is missing."""
        volumes = {v["name"]: v for v in self.pod["spec"].get("volumes", [])}
        for mount in container.get("volumeMounts", []):
            volume = volumes[mount["name"]]
            path = self.root + mount["mountPath"]
            if "secret" in volume:
                files = self.secret(volume["secret"]["secretName"])
                if files is None:
                    return False
                self.project(path, files)
            elif "downwardAPI" in volume:
                self.project(path, {
                    item["path"]: read_field(
                        self.pod, item["fieldRef"]["fieldPath"]).encode()
                    for item in volume["downwardAPI"]["items"]})
            elif "persistentVolumeClaim" not in volume:
                os.makedirs(path, exist_ok=True)
            elif not os.path.exists(path):
                claim = self.node.store.get(
                    CLAIM, self.pod["metadata"]["namespace"],
                    volume["persistentVolumeClaim"]["claimName"])
                data = f"{self.node.folder}/volumes/{claim['metadata']['uid']}"
                os.makedirs(data, exist_ok=True)
                link(data, path)
        return True

    def move_paths(self, text: str) -> str:
        return PATHS.sub(lambda match: self.root + match[0], text)

    def environment(self, container: Json, programs: str) -> dict[str, str]:
        env = {key: value for key, value in os.environ.items()
               if INHERITED.match(key)}
        pod = {**self.pod, "status": {"podIP": self.ip}}
        for item in container.get("env", []):
            path = dig(item, "valueFrom.fieldRef.fieldPath")
            env[item["name"]] = read_field(pod, path) if path else (
                self.move_paths(item.get("value", "").replace("$$", "$")))
        return {**env, "PATH": f"{programs}:/usr/bin:/bin",
                "POD_ADDRESS": self.ip, "LD_PRELOAD": self.node.preload,
                "RAFT_CLIENT_CONFIG": ""}

    def start(self, container: Json) -> None:
        tag = container["image"].rpartition(":")[2]
        programs = f"{self.node.folder}/images/{tag}"
        command = container.get("command", [""]) + container.get("args", [])
        if not os.path.exists(programs):
            self.waiting = "ImagePullBackOff"
            return
        if command[0] != SCRIPT:
            self.waiting = "RunContainerError"
            return
        with open(f"{self.root}/pod", "w") as file:
            file.write(self.move_paths(self.node.script))
        env = self.environment(container, programs)
        with open(f"{self.root}/exec", "w") as file:
            file.write(shlex.join(
                ["exec", "env", "-i", *(f"{k}={v}" for k, v in env.items()),
                 "/bin/sh", f"{self.root}/pod"]) + ' "$@"\n')
        with open(f"{self.node.folder}/{self.title}.log", "ab") as log:
            self.process = subprocess.Popen(
                ["/bin/sh", f"{self.root}/pod", *command[1:]], cwd=self.root,
                env=env, stdout=log, stderr=log, stdin=subprocess.DEVNULL,
                start_new_session=True)
        self.started_at = timestamp()

    def kill(self) -> None:
        if self.process is not None:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()
        self.process = None
        self.is_started = self.is_ready = False

    def reap(self) -> None:
        if self.process is None or self.process.poll() is None:
            return
        code = self.process.returncode
        if self.is_ready:
            self.ready_at = timestamp()
        self.kill()
        if code == 0 and len(self.queue) > 1:
            self.queue = self.queue[1:]
            return
        self.last_state = {"terminated": {
            "exitCode": code if code >= 0 else 128 - code,
            "reason": "Error" if code else "Completed",
            "startedAt": self.started_at, "finishedAt": timestamp()}}
        self.waiting = "CrashLoopBackOff"
        self.start_at = time.monotonic() + RESTART_SECONDS * self.restarts
        self.restarts += 1

    def run_probes(self) -> None:
        """Probe a ready pod once a second, whatever periodSeconds says."""
        if self.process is None or len(self.queue) > 1 or (
                self.is_ready and time.monotonic() < self.probe_at):
            return
        self.probe_at = time.monotonic() + 1
        self.is_started = self.is_started or probe(
            self.ip, self.queue[0], "startupProbe")
        is_ready = self.is_started and probe(
            self.ip, self.queue[0], "readinessProbe")
        self.failed_probes = 0 if is_ready else self.failed_probes + 1
        if 0 < self.failed_probes < dig(
                self.queue[0], "readinessProbe.failureThreshold", FAILURES):
            return
        if is_ready != self.is_ready:
            self.is_ready, self.ready_at = is_ready, timestamp()

    def status(self) -> Json:
        is_last = len(self.queue) == 1
        runs = is_last and self.process is not None
        return {
            "phase": "Running" if runs or (is_last and self.restarts) else
            "Pending", "podIP": self.ip, "startTime": self.begun_at,
            "conditions": [
                {"type": "Ready", "status": str(self.is_ready),
                 "lastTransitionTime": self.ready_at},
                {"type": "PodScheduled", "status": "True"}],
            "initContainerStatuses": [
                {"name": container["name"],
                 "state": {"running": {"startedAt": self.started_at}}
                 if self.process is not None
                 else {"waiting": {"reason": self.waiting}}}
                for container in self.queue[:-1][:1]],
            "containerStatuses": [{
                "name": "raftd", "image": self.queue[-1]["image"],
                "started": self.is_started, "ready": self.is_ready,
                "restartCount": self.restarts if is_last else 0,
                "lastState": self.last_state if is_last else {},
                "state": {"running": {"startedAt": self.started_at}} if runs
                else {"waiting": {"reason": self.waiting if is_last
                                  else "PodInitializing"}}}]}

    def sync(self, pod: Json) -> None:
        self.pod = pod
        self.reap()
        if not is_deleted(pod):
            if self.mount(self.queue[0]) and self.process is None and (
                    time.monotonic() >= self.start_at):
                self.start(self.queue[0])
        elif self.process is None or (
                timestamp() > pod["metadata"]["deletionTimestamp"]):
            self.kill()
            self.node.store.delete(POD, pod, {"gracePeriodSeconds": 0})
            return
        elif not self.is_stopping:
            self.is_stopping = True
            self.process.terminate()
        self.node.store.change(POD, pod, {"status": self.status()})


class Kubelet:
    def __init__(self, store: Store, folder: str, script_path: str,
                 network: str, preload: str) -> None:
        self.store, self.folder = store, folder
        self.network, self.preload = network, preload
        with open(script_path) as file:
            self.script = file.read()
        self.sandboxes: dict[str, Sandbox] = {}
        self.addresses: dict[str, str] = {}

    def address_of(self, host: str) -> str:
        """Register a name for pod_view.c.  Operators have 1 to 9."""
        if host not in self.addresses:
            ip = f"{self.network}.{len(self.addresses) + 10}"
            self.addresses[host] = ip
            for name in (host, host + ".cluster.local"):
                link(ip, f"{self.folder}/names/{name}")
        return self.addresses[host]

    def turn(self, stopped: set[str]) -> None:
        for sandbox in self.sandboxes.values():
            sandbox.run_probes()
        with self.store.lock:
            if "kubelet" in stopped:
                return
            pods = {pod["metadata"]["uid"]: pod for pod in self.store.all(POD)
                    if "nodeName" in pod["spec"] and pick(
                        pod, "spec.containers.raftd")}
            for uid in self.sandboxes.keys() - pods.keys():
                self.sandboxes.pop(uid).kill()
            for uid, pod in pods.items():
                if uid not in self.sandboxes:
                    self.sandboxes[uid] = Sandbox(self, pod)
                self.sandboxes[uid].sync(pod)

    def close(self) -> None:
        for sandbox in self.sandboxes.values():
            sandbox.kill()

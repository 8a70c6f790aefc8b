"""Measures what the control plane of Kubernetes spends on the services of bench/shape, with fake nodes.

Usage: kubernetes_peer.py FOLDER_OF_THE_PROGRAMS ETCD NODES PROJECTS SECONDS

It starts no further project after SECONDS. measuring.py runs this in an empty directory and in new network and PID
namespaces, so the servers are reachable only from here, and end with this script.
"""
import http.client
import ipaddress
import itertools
import json
import os
import queue
import secrets
import ssl
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

import kubernetes_objects as objects
from records import Failure, Record

PORT = 6443
TOKEN = secrets.token_hex()
CERTIFICATE = "certs/apiserver.crt"
SECONDS_MAX = 300
PENDING_MAX = 600  # Pods. They keep the control plane busy, and bound the time that the last projects take.
STATUS_WRITERS = 8


class Connection:
    """Belongs to one thread. Responses have only metadata, which spares the API server most of the JSON."""

    def __init__(self) -> None:
        self.http = http.client.HTTPSConnection("127.0.0.1", PORT, timeout=SECONDS_MAX,
                                                context=ssl.create_default_context(cafile=CERTIFICATE))

    def open(self, method: str, path: str, body: Record | None = None) -> http.client.HTTPResponse:
        self.http.request(method, f"/{path}", json.dumps(body).encode() if body else None, {
            "Authorization": f"Bearer {TOKEN}",
            "Accept": "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json",
            "Content-Type": "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"})
        response = self.http.getresponse()
        if response.status >= 300:
            raise Failure(f"{method} {path}: {response.read().decode()}")
        return response

    def create(self, made: objects.Objects) -> None:
        for path, body in made:
            self.open("POST", path, body).read()


def responds(path: str) -> bool:
    try:
        return bool(Connection().open("GET", path).read())
    except (OSError, Failure):
        return False


class ControlPlane:
    def __init__(self, folder: Path, etcd: Path) -> None:
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.threads: list[threading.Thread] = []
        subprocess.run(["openssl", "genrsa", "-out", "accounts.key", "2048"], capture_output=True, check=True)
        Path("tokens.csv").write_text(f"{TOKEN},admin,admin,system:masters\n", encoding="utf-8")
        server = {"server": f"https://127.0.0.1:{PORT}", "certificate-authority": CERTIFICATE}
        Path("config").write_text(json.dumps({
            "current-context": "bench", "contexts": [{"name": "bench", "context": {"cluster": "own", "user": "admin"}}],
            "clusters": [{"name": "own", "cluster": server}],
            "users": [{"name": "admin", "user": {"token": TOKEN}}]}), encoding="utf-8")
        store = "http://127.0.0.1:2379"
        self.start(etcd, f"--listen-client-urls={store} --advertise-client-urls={store} "
                         "--listen-peer-urls=http://127.0.0.1:2380")
        self.start(folder / "kube-apiserver",
                   f"--etcd-servers={store} --secure-port={PORT} --bind-address=127.0.0.1 --cert-dir=certs "
                   "--advertise-address=127.0.0.1 --endpoint-reconciler-type=none --token-auth-file=tokens.csv "
                   "--authorization-mode=RBAC --service-cluster-ip-range=10.96.0.0/16 --service-account-issuer=bench "
                   "--service-account-key-file=accounts.key --service-account-signing-key-file=accounts.key")
        self.wait("the API server starts", lambda: responds("readyz"))
        client = "--kubeconfig=config --leader-elect=false --secure-port=0 --kube-api-qps=5000 --kube-api-burst=10000"
        self.start(folder / "kube-scheduler", client)
        self.start(folder / "kube-controller-manager",
                   f"{client} --flex-volume-plugin-dir=plugins --node-monitor-grace-period=1h")
        self.wait("the controllers start", lambda: responds("api/v1/namespaces/default/serviceaccounts/default"))

    def start(self, program: Path, options: str) -> None:
        with open(f"{program.name}.log", "wb") as log:
            self.processes[program.name] = subprocess.Popen([program, *options.split()], stdout=log, stderr=log)

    def run_beside(self, work: Callable[[], None]) -> None:
        self.threads.append(threading.Thread(target=work, daemon=True))
        self.threads[-1].start()

    def wait(self, what: str, is_done: Callable[[], bool]) -> None:
        deadline = time.monotonic() + SECONDS_MAX
        while not is_done():
            for name, process in self.processes.items():
                if process.poll() is not None:
                    sys.exit(f"{name} has ended:\n{Path(f'{name}.log').read_text(encoding='utf-8')[-2000:]}")
            if time.monotonic() > deadline or not all(thread.is_alive() for thread in self.threads):
                sys.exit(f"gave up waiting until {what}")
            time.sleep(0.2)

    def usage(self) -> tuple[float, float]:
        """Returns the CPU seconds and the resident MiB of all processes."""
        rows = [Path(f"/proc/{one.pid}/stat").read_text(encoding="utf-8").split() for one in self.processes.values()]
        return (sum(int(row[13]) + int(row[14]) for row in rows) / os.sysconf("SC_CLK_TCK"),
                sum(int(row[23]) for row in rows) * os.sysconf("SC_PAGE_SIZE") / 2**20)


class FakeNodes:
    """They renew their leases, and report each bound pod as ready in one update."""

    def __init__(self, plane: ControlPlane, count: int) -> None:
        self.names = [f"host-{number}" for number in range(count)]
        self.bound: queue.Queue[tuple[str, str]] = queue.Queue()
        self.ready: set[str] = set()
        Connection().create(itertools.chain.from_iterable(map(objects.node, self.names)))
        for work in (self.renew_leases, self.watch_pods, *[self.report_pods] * STATUS_WRITERS):
            plane.run_beside(work)

    def renew_leases(self) -> None:
        connection = Connection()
        for name in itertools.cycle(self.names):
            now = time.strftime("%Y-%m-%dT%H:%M:%S.000000Z", time.gmtime())
            connection.open("PATCH", f"{objects.LEASES}/{name}", {"spec": {"renewTime": now}}).read()
            time.sleep(10 / len(self.names))

    def watch_pods(self) -> None:
        seen: set[str] = set()
        pending = "api/v1/pods?watch=1&resourceVersion=0&fieldSelector=spec.nodeName!=,status.phase=Pending"
        while True:  # The API server ends a watch that falls behind.
            for event in map(json.loads, Connection().open("GET", pending)):
                if event["type"] != "ADDED":
                    continue
                pod = event["object"]["metadata"]
                path = f"api/v1/namespaces/{pod['namespace']}/pods/{pod['name']}/status"
                if path not in seen:
                    seen.add(path)
                    self.bound.put((path, str(ipaddress.ip_address("10.0.0.0") + len(seen))))

    def report_pods(self) -> None:
        connection = Connection()
        while True:
            path, address = self.bound.get()
            status = {"phase": "Running", "podIP": address, "conditions": [{"type": "Ready", "status": "True"}]}
            connection.open("PATCH", path, {"status": status}).read()
            self.ready.add(path)


def main() -> None:
    if os.getppid() != 1 or len(sys.argv) != 6:
        sys.exit("run tools/bench --only kubernetes")
    count, projects_max, seconds = map(int, sys.argv[3:])
    plane = ControlPlane(Path(sys.argv[1]), Path(sys.argv[2]))
    nodes = FakeNodes(plane, count)
    time.sleep(min(10, seconds))  # The work of the start does not count.
    begin, (cpu_before, _) = time.monotonic(), plane.usage()
    projects = 0

    def pending() -> int:
        return projects * sum(objects.SERVICE_SIZES) - len(nodes.ready)

    while projects < projects_max and time.monotonic() - begin < seconds:
        Connection().create(objects.project(f"team{projects}"))
        projects += 1
        plane.wait("pods are placed", lambda: pending() <= PENDING_MAX)
    plane.wait("all pods are ready", lambda: pending() <= 0)
    cpu, memory = plane.usage()
    print(json.dumps({"bench": "kubernetes", "agents": count, "projects": projects, "tasks": len(nodes.ready),
                      "seconds": round(time.monotonic() - begin, 1), "cpu_s": round(cpu - cpu_before, 2),
                      "memory_mb": round(memory)}))


if __name__ == "__main__":
    main()

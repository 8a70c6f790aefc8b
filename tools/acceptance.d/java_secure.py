"""A framework in Java that uses TLS and a token."""
from __future__ import annotations

import http.client
import json
import os
import pathlib
import shlex
import shutil
import ssl
import subprocess
import tempfile
import types

import local_mesos


class SecureCluster(local_mesos.Servers):
    """One master and one agent with certificates, which also serve HTTP."""

    def __init__(self, build: pathlib.Path) -> None:
        self.program = str(build / "apps/cluster/cluster")
        self.directory = tempfile.mkdtemp(prefix="cluster-acceptance-")
        os.chmod(self.directory, 0o711)
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        ports = [f"127.0.0.1:{port}" for port in local_mesos.free_ports(3)]
        self.http = ports[:1]
        self.certs = f"{self.directory}/certs"
        for request in (["init", self.certs], ["member", self.certs, "--id", "1", "--host", "127.0.0.1"],
                        ["agent", self.certs, "--name", "one", "--host", "127.0.0.1"],
                        ["client", self.certs, "--name", "admin"]):
            self.run("certs", *request)
        [founder] = json.loads(self.run("init", ports[1], "--dir", f"{self.directory}/master", "--insecure", "--json"))
        master = [part for part in shlex.split(founder["command"])[1:] if part != "--insecure"]
        self.commands = {
            "master-1": [*master, "--certs", f"{self.certs}/member-1", "--http", ports[0], "--http-tls"],
            "agent-1": ["agent", "--masters", ports[1], "--dir", f"{self.directory}/agent-1", "--certs",
                        f"{self.certs}/agent-one", "--http", ports[2]]}

    def __enter__(self) -> SecureCluster:
        for name, command in self.commands.items():
            with open(f"{self.directory}/{name}.log", "wb") as log:
                self.processes[name] = subprocess.Popen([self.program, *command], stdout=log, stderr=log)
        local_mesos.until(lambda: bool(self.state()["slaves"]), 60, "the agent is registered")
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        if kind is not None:
            local_mesos.show_logs(self.directory)
        for process in self.processes.values():
            process.kill()
            process.wait()
        local_mesos.kill_all_below(self.directory)
        shutil.rmtree(self.directory, ignore_errors=True)

    def is_alive(self, name: str) -> bool:
        return self.processes[name].poll() is None

    def run(self, *arguments: str) -> str:
        return subprocess.run([self.program, *arguments], check=True, stdout=subprocess.PIPE, text=True).stdout

    def file(self, name: str) -> str:
        """Returns a file of the framework's certificate."""
        return f"{self.certs}/client-admin/{name}.pem"

    def connect(self, server: str) -> http.client.HTTPConnection:
        context = ssl.create_default_context(cafile=self.file("ca"))
        context.load_cert_chain(self.file("cert"), self.file("key"))
        return http.client.HTTPSConnection(server, timeout=10, context=context)


def run(build: pathlib.Path, java: list[str], environment: dict[str, str]) -> None:
    """`java` runs the programs of tests/jni/java."""
    with SecureCluster(build) as cluster:
        master = cluster.http[0]
        environment = dict(environment, LIBPROCESS_SSL_ENABLED="true", LIBPROCESS_SSL_CERT_FILE=cluster.file("cert"),
                           LIBPROCESS_SSL_KEY_FILE=cluster.file("key"), LIBPROCESS_SSL_CA_FILE=cluster.file("ca"))
        local_mesos.run_client([*java, "SchedulerTest", master, "tasks"], "passed", 120, environment)
        print("SchedulerTest with TLS: passed", flush=True)

        socket = ["--socket", f"{cluster.directory}/master-1"]
        cluster.run("rights", "grant", "alice", "admin", *socket)
        local_mesos.run_client([*java, "SchedulerTest", master, "tasks"], "lacks the right", 120, environment,
                               code_expected=1)
        token = cluster.run("tokens", "make", "alice", *socket).split()[-1]
        local_mesos.run_client([*java, f"-Dtoken={token}", "SchedulerTest", master, "tasks"], "passed", 120,
                               environment)
        print("SchedulerTest with a token: passed", flush=True)

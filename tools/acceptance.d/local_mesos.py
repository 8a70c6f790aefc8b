"""A cluster on this machine, as `cluster up` starts it. All its processes end with it."""
from __future__ import annotations

import collections.abc
import copy
import json
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import time
import types
import typing
from http.client import HTTPConnection, HTTPException

T = typing.TypeVar("T")


class Failure(Exception):
    """Something did not happen as it should."""


def until(condition: collections.abc.Callable[[], T], seconds: float, what: str) -> T:
    """Polls until the condition returns something true, and returns that."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            if value := condition():
                return value
        except OSError:
            pass
        if time.monotonic() > deadline:
            raise Failure(f"not within {seconds:.0f} s: {what}")
        time.sleep(0.2)


def free_ports(count: int) -> list[int]:
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [one.getsockname()[1] for one in sockets]
    for one in sockets:
        one.close()
    return ports


def processes_below(directory: str) -> list[int]:
    """Returns the processes that work below the directory or were started with a path in it."""
    found = []
    for name in os.listdir("/proc"):
        if not name.isdigit() or int(name) == os.getpid():
            continue
        try:
            paths = [os.readlink(f"/proc/{name}/cwd")]
            paths += os.fsdecode(pathlib.Path(f"/proc/{name}/cmdline").read_bytes()).split("\0")
        except OSError:
            continue
        if any(path == directory or path.startswith(directory + "/") for path in paths):
            found.append(int(name))
    return found


def kill_all_below(directory: str) -> None:
    # Twice, because a supervisor may start a process meanwhile.
    for _ in range(2):
        for process in processes_below(directory):
            try:
                os.kill(process, signal.SIGKILL)
            except ProcessLookupError:
                pass


def show_logs(directory: str) -> None:
    for log in sorted(pathlib.Path(directory).glob("**/*")):
        if log.is_file() and (log.suffix == ".log" or log.match("sandbox/stderr")):
            print(f"--- {log.relative_to(directory)}\n{log.read_text(errors='replace')[-3000:]}")


class Servers:
    """What the masters say over HTTP."""

    http: list[str]  # The address of each master.
    program: str
    directory: str
    environment: dict[str, str]  # With it, the program finds the cluster.

    def is_alive(self, name: str) -> bool:
        raise NotImplementedError

    def kill(self, name: str) -> None:
        raise NotImplementedError

    def connect(self, server: str) -> HTTPConnection:
        return HTTPConnection(server, timeout=10)

    def get(self, server: str, path: str) -> tuple[int, str, str]:
        """Returns the status, the header Location and the body."""
        connection = self.connect(server)
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.status, response.getheader("Location", ""), response.read().decode()
        except HTTPException as error:
            raise OSError(str(error)) from error
        finally:
            connection.close()

    def leader(self) -> str:
        """Returns the name of the leading master."""
        def ask() -> str:
            for server in self.http:
                try:
                    status, location, _ = self.get(server, "/redirect")
                except OSError:
                    continue
                leader = location.split("//")[-1].split("/")[0]
                if status == 307 and leader in self.http:
                    number = self.http.index(leader) + 1
                    if self.is_alive(f"master-{number}"):
                        return f"master-{number}"
            return ""
        return until(ask, 60, "there is a leader")

    def state(self) -> dict[str, typing.Any]:
        def ask() -> dict[str, typing.Any]:
            server = self.http[int(self.leader().split("-")[1]) - 1]
            status, _, body = self.get(server, "/master/state")
            # Between two leaders there is no state. Clients ask again, too.
            return dict(json.loads(body)) if status == 200 else {}
        return until(ask, 60, "a leader answers with its state")

    def frameworks(self) -> list[dict[str, typing.Any]]:
        """Returns the clients' frameworks, without the one that runs the cluster's own jobs."""
        return [framework for framework in self.state()["frameworks"] if framework["id"] != "jobs"]

    def expect_no_framework(self) -> None:
        until(lambda: not self.frameworks(), 30, "no framework remains")


class Cluster(Servers):
    def __init__(self, build: pathlib.Path, *options: str) -> None:
        # They are passed to `cluster up`. Most scenarios place tasks on several agents, or kill one.
        self.options = options if "--agents" in options else ("--agents", "3", *options)
        self.program = str(build / "apps/cluster/cluster")
        if not os.path.exists(self.program):
            raise Failure(f"there is no {self.program}: build the target cluster_program")
        self.directory = tempfile.mkdtemp(prefix="cluster-acceptance-")
        os.chmod(self.directory, 0o711)  # Tasks of other users reach their sandboxes.
        self.home = f"{self.directory}/cluster"
        own = {name: value for name, value in os.environ.items() if not name.startswith("CLUSTER_")}
        self.environment = dict(own, CLUSTER_DIR=self.home)
        self.http = []
        self.agent_http: list[str] = []

    def __enter__(self) -> Cluster:
        try:
            output = subprocess.run([self.program, "up", *self.options], env=self.environment, check=True,
                                    stdout=subprocess.PIPE, text=True).stdout
            print(output, end="", flush=True)
            if "--master mesos://" in output:  # A build may lack the adapters.
                self.http = output.split("--master mesos://")[1].split()[0].split(",")
            self.agent_http = self.http_addresses("agents")
        except BaseException:
            self.remove(has_failed=True)
            raise
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: types.TracebackType | None) -> None:
        self.remove(has_failed=kind is not None)

    def remove(self, has_failed: bool) -> None:
        if has_failed:
            show_logs(self.directory)
        subprocess.run([self.program, "down", "--yes"], env=self.environment, check=False, stdin=subprocess.DEVNULL,
                       stdout=subprocess.DEVNULL)
        kill_all_below(self.directory)
        shutil.rmtree(self.directory, ignore_errors=True)

    def daemons(self, kind: str) -> list[dict[str, typing.Any]]:
        """`kind` is "masters" or "agents"."""
        found: list[dict[str, typing.Any]] = json.loads(pathlib.Path(self.home, "cluster.json").read_text())[kind]
        return found

    def http_addresses(self, kind: str) -> list[str]:
        arguments = [daemon["arguments"] for daemon in self.daemons(kind)]
        return [one[one.index("--http") + 1] for one in arguments]

    def process_of(self, name: str) -> int:
        pids: dict[str, int] = {one["name"]: one["pid"] for one in self.daemons("masters") + self.daemons("agents")}
        return pids[name]

    def is_alive(self, name: str) -> bool:
        try:
            return "\nState:\tZ" not in pathlib.Path(f"/proc/{self.process_of(name)}/status").read_text()
        except FileNotFoundError:
            return False

    def kill(self, name: str, with_tasks: bool = False) -> None:
        """Ends a master or agent by SIGKILL; with an agent's tasks, as if its machine had died."""
        print(f"killing {name}", flush=True)
        os.kill(self.process_of(name), signal.SIGKILL)
        until(lambda: not self.is_alive(name), 30, f"{name} has ended")
        if with_tasks:
            kill_all_below(f"{self.home}/{name}")


class Operator:
    """Runs commands of the program `cluster`."""

    def __init__(self, cluster: Servers, seconds: float | None = None) -> None:
        self.cluster = cluster
        self.seconds = seconds  # How long a command may take.

    def run(self, *arguments: str, errors: int = subprocess.PIPE, given: str | None = None) -> str:
        """`given` is the command's input."""
        what = f"cluster {' '.join(arguments)}"
        try:
            done = subprocess.run([self.cluster.program, *arguments], env=self.cluster.environment, input=given,
                                  stdout=subprocess.PIPE, stderr=errors, cwd=self.cluster.directory, text=True,
                                  timeout=self.seconds, check=False)
        except subprocess.TimeoutExpired as error:
            raise Failure(f"{what}: did not end within {error.timeout:.0f} s") from None
        if done.returncode != 0:
            raise Failure(f"{what}: exit code {done.returncode}\n{done.stderr}")
        return done.stdout

    def with_program(self, program: pathlib.Path) -> Operator:
        cluster = copy.copy(self.cluster)
        cluster.program = str(program)
        return Operator(cluster, self.seconds)

    def leader(self) -> str:
        """Like `Servers.leader`, but needs no Mesos adapter."""
        def ask() -> str:
            names = [f"master-{one['id']}" for one in self.rows("members", "list") if one["state"] == "leads"]
            return next(filter(self.cluster.is_alive, names), "")
        return until(ask, 60, "there is a leader")

    def rows(self, *arguments: str) -> list[dict[str, typing.Any]]:
        try:
            rows: list[dict[str, typing.Any]] = json.loads(self.run(*arguments, "--json"))
        except Failure as failure:
            raise OSError(str(failure)) from failure  # So that `until` asks again.
        return rows

    def ready(self, service: str) -> list[dict[str, typing.Any]]:
        return [one for one in self.rows("instances", service) if one["ready"]]

    def state_of(self, agent: str) -> str:
        return next((str(one["state"]) for one in self.rows("agents") if one["hostname"] == agent), "")


def run_client(command: list[str], expected: str, seconds: float, environment: dict[str, str] | None = None,
               cwd: str | None = None, meanwhile: collections.abc.Callable[[], None] | None = None,
               code_expected: int = 0) -> str:
    """Runs a program that must print a text. Returns its output."""
    with tempfile.TemporaryFile("w+") as output:
        with subprocess.Popen(command, stdout=output, stderr=subprocess.STDOUT, env=environment, cwd=cwd,
                              start_new_session=True) as process:
            try:
                if meanwhile is not None:
                    meanwhile()
                code = process.wait(seconds)
            except subprocess.TimeoutExpired:
                code = -1
            except Failure as failure:
                output.seek(0)
                raise Failure(f"{failure}\n{' '.join(command)} has printed:\n{output.read()[-6000:]}") from failure
            finally:
                try:
                    os.killpg(process.pid, signal.SIGKILL)
                except ProcessLookupError:
                    pass
        output.seek(0)
        text = output.read()
    if code != code_expected or expected not in text:
        reason = f"did not end within {seconds:.0f} s" if code == -1 else f"exit code {code}"
        raise Failure(f"{' '.join(command)}: {reason}, expected '{expected}'\n{text[-6000:]}")
    return text

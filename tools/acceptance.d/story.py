"""Every system with data goes through these steps while a client writes to it.

The cluster is that of `cluster up` with a fourth agent, which runs the client and takes a moved volume. It has a
network of its own with only loopback, so the servers reach nothing else, and nobody else reaches them.
"""
from __future__ import annotations

import collections.abc
import contextlib
import dataclasses
import pathlib
import subprocess
import threading
import time
import tomllib
import typing

import installation
import local_mesos
import machines

EXAMPLES = pathlib.Path(__file__).resolve().parents[2] / "examples"
PATIENCE = 600.0  # Seconds. Java starts slowly on a busy machine.
INSTANCES = 3
WRITES_BETWEEN_STEPS = 20
# For many small servers on few processors.
SMALL_JAVA = ("-XX:-UseG1GC -XX:+UseSerialGC -XX:TieredStopAtLevel=1 "
              "-XX:+UnlockDiagnosticVMOptions -XX:-BytecodeVerificationRemote")
# The cache, where the servers' users can read it. It is there only in the run's own mounts.
CACHE = pathlib.Path("/run/acceptance")

# Each server's script gets these lines first. The server inherits the lock, which is the same on all agents, and so
# also covers the copies of a volume. The lists of starts in the volume and outside of it must stay equal.
GUARD = """\
exec 9>>{marks}/{service}.$CLUSTER_INDEX.data
flock --nonblock 9 || echo "$CLUSTER_TASK began beside another writer" >>{marks}/faults
touch data/starts
cmp -s data/starts {marks}/{service}.$CLUSTER_INDEX.data || echo "$CLUSTER_TASK found other data" >>{marks}/faults
echo "$CLUSTER_TASK" | tee -a data/starts >&9
"""


@dataclasses.dataclass
class System:
    title: str
    # Job files in examples/ with their parameters, in the order of deployment. The last one has three instances.
    files: dict[str, dict[str, str]]
    client: list[str]  # See writer.py.
    # The service without whose instance 0 it acknowledges no writes.
    vital: str = ""
    secrets: dict[str, str] = dataclasses.field(default_factory=dict)
    # Commands of `cluster` that follow the deployment.
    commands: list[list[str]] = dataclasses.field(default_factory=list)
    # How the client has found the writes at the end.
    found: str = "read back"
    # Further steps of this system, after the common ones.
    epilogue: collections.abc.Callable[[Story], None] | None = None


def visible(cache: installation.Cache, path: pathlib.Path) -> str:
    """Returns where tasks find a path of the cache."""
    return str(CACHE / path.relative_to(cache.path))


class Writes(threading.Thread):
    """Counts what the client says was acknowledged."""

    def __init__(self, lines: collections.abc.Iterable[str]) -> None:
        super().__init__(daemon=True)
        self.lines = lines
        self.acknowledged: list[int] = []
        self.longest_pause = 0.0

    def run(self) -> None:
        last = None
        for line in self.lines:
            now = time.monotonic()
            self.longest_pause = max(self.longest_pause, now - (last or now))
            last = now
            self.acknowledged.append(int(line))

    def expect_more(self, when: str) -> None:
        count = len(self.acknowledged) + WRITES_BETWEEN_STEPS
        local_mesos.until(lambda: len(self.acknowledged) >= count or not self.is_alive(), PATIENCE,
                          f"writes pass after {when}")
        if not self.is_alive():
            raise local_mesos.Failure(f"the client has ended after {when}")


class Story:
    def __init__(self, system: System, cluster: local_mesos.Cluster) -> None:
        self.system = system
        self.cluster = cluster
        self.operator = local_mesos.Operator(cluster, PATIENCE)
        self.services: dict[str, int] = {}  # With the number of their instances.
        self.service = ""  # The last of them.
        self.spare = ""
        self.writes = Writes([])
        self.marks = pathlib.Path(cluster.directory, "marks")
        self.marks.mkdir()
        (self.marks / "faults").touch()
        self.marks.chmod(0o777)
        (self.marks / "faults").chmod(0o666)

    def instance(self, index: int, service: str = "") -> dict[str, typing.Any]:
        name = service or self.service
        found = local_mesos.until(lambda: [one for one in self.operator.ready(name) if one["index"] == index],
                                  PATIENCE, f"instance {index} of {name} is ready")
        return found[0]

    def starts(self) -> dict[str, list[str]]:
        """Returns the tasks that have used each volume."""
        return {file.name: file.read_text().split() for file in self.marks.glob("*.data")}

    def expect_ready(self) -> None:
        for service, count in self.services.items():
            local_mesos.until(lambda: len(self.operator.ready(service)) == count, PATIENCE, f"{service} is ready")

    def expect_successor(self, old: dict[str, typing.Any], agent: str) -> None:
        local_mesos.until(lambda: bool(self.instance(old["index"])["task"] != old["task"]), PATIENCE,
                          f"{old['task']} is replaced")
        if (found := self.instance(old["index"])["hostname"]) != agent:
            raise local_mesos.Failure(f"the successor of {old['task']} runs on {found}, not on {agent}")

    def expect_one_writer(self) -> None:
        if faults := (self.marks / "faults").read_text():
            raise local_mesos.Failure(faults)

    def deploy(self) -> None:
        began = time.monotonic()
        for name, value in self.system.secrets.items():
            self.operator.run("secrets", "set", name, given=value)
        for name, parameters in self.system.files.items():
            text = (EXAMPLES / name).read_text()
            job = tomllib.loads(text)
            self.service = job["name"]
            self.services[self.service] = job.get("instances", 1)
            guard = GUARD.format(marks=self.marks, service=self.service)
            self.operator.run("deploy", "--wait", "-", *(f"--param={key}={value}" for key, value in parameters.items()),
                              given=text.replace(job["shell"], guard + job["shell"]))
        for command in self.system.commands:
            self.operator.run(*command)
        used = {self.instance(index)["hostname"] for index in range(INSTANCES)}
        self.spare = next(one["hostname"] for one in self.operator.rows("agents") if one["hostname"] not in used)
        print(f"{self.system.title}: deployed in {time.monotonic() - began:.0f} s", flush=True)

    def client(self, mode: str) -> list[str]:
        # As root, which can read the source tree and the cache wherever they are.
        return ["run", "--mem", "1024", "--set", "user=root", "--set", "network.names=true", "--set",
                f'placement=[{{ value = "{self.spare}" }}]', "--", *self.system.client, mode]

    @contextlib.contextmanager
    def writing(self) -> collections.abc.Iterator[None]:
        with open(f"{self.cluster.directory}/client.log", "wb") as log, subprocess.Popen(
                [self.cluster.program, *self.client("write")], env=self.cluster.environment, stdout=subprocess.PIPE,
                stderr=log, text=True) as process:
            self.writes = Writes(process.stdout or [])
            self.writes.start()
            try:
                self.writes.expect_more("the deployment")
                yield
            finally:
                process.terminate()  # That ends its task, too.
                self.writes.join(PATIENCE)

    def restart(self) -> str:
        old = [self.instance(index) for index in range(INSTANCES)]
        self.operator.run("restart", "--wait", self.service)
        for one in old:
            self.expect_successor(one, one["hostname"])
        return "a rolling restart"

    def lose_agent(self, index: int, with_tasks: bool) -> str:
        old = self.instance(index)
        agent = old["hostname"]
        is_vital = self.system.vital and self.instance(0, self.system.vital)["hostname"] == agent
        self.cluster.kill(agent, with_tasks)
        local_mesos.until(lambda: self.operator.state_of(agent) == "unreachable", PATIENCE, f"{agent} is unreachable")
        if not is_vital:
            self.writes.expect_more(f"the death of {agent}")
        self.operator.run("up")
        if with_tasks:
            self.expect_successor(old, agent)
        elif self.instance(index)["task"] != old["task"]:
            raise local_mesos.Failure(f"{old['task']} was replaced, although it had outlived its agent")
        return f"the death and return of {agent} {'with' if with_tasks else 'without'} its instance {index}"

    def drain(self) -> str:
        old = self.instance(0)
        self.operator.run("agents", "drain", "--wait", f"{PATIENCE:.0f}s", old["hostname"])
        self.expect_successor(old, self.spare)
        return f"a drain that moved {self.service}.0.data from {old['hostname']} to {self.spare}"

    def lose_leader(self) -> str:
        before = self.starts()
        leader = self.cluster.leader()
        self.cluster.kill(leader)
        self.cluster.leader()
        self.expect_ready()
        self.writes.expect_more(f"the death of {leader}")
        if self.starts() != before:
            raise local_mesos.Failure(f"instances have started again without {leader}: {self.starts()}")
        return f"the death of the leading {leader}"

    def step(self, action: collections.abc.Callable[[], str]) -> None:
        began, count = time.monotonic(), len(self.writes.acknowledged)
        self.writes.longest_pause = 0.0
        what = action()
        self.expect_ready()
        self.writes.expect_more(what)
        self.expect_one_writer()
        print(f"{what}: {time.monotonic() - began:.0f} s, {len(self.writes.acknowledged) - count} writes, "
              f"longest pause {self.writes.longest_pause:.1f} s", flush=True)

    def check(self) -> None:
        *remarks, numbers = self.operator.run(*self.client("read")).splitlines()
        for remark in remarks:
            print(remark)
        found = {int(word) for word in numbers.split()}
        if lost := sorted(set(self.writes.acknowledged) - found):
            raise local_mesos.Failure(f"{len(lost)} acknowledged writes are lost: {lost[:10]}")
        self.expect_one_writer()
        starts = self.starts()
        if len(starts) != sum(self.services.values()):
            raise local_mesos.Failure(f"not every instance has noted its starts: {starts}")
        print(f"all {len(self.writes.acknowledged)} acknowledged writes were {self.system.found}")
        print(f"{sum(map(len, starts.values()))} starts on {len(starts)} volumes: each found its data, and no other "
              "writer", flush=True)

    def tell(self) -> None:
        self.deploy()
        with self.writing():
            self.step(self.restart)
            self.step(lambda: self.lose_agent(0, with_tasks=True))
            # The instance outlives its agent, and keeps running.
            self.step(lambda: self.lose_agent(1, with_tasks=False))
            self.step(self.drain)
            self.step(self.lose_leader)
        self.check()
        if self.system.epilogue:
            self.system.epilogue(self)


def run(system: System, build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(haproxy="haproxy", ip="iproute2")
    machines.go_apart()
    CACHE.mkdir()
    subprocess.run(["mount", "--bind", "--read-only", str(cache.path), str(CACHE)], check=True)
    with local_mesos.Cluster(build, "--agents", str(INSTANCES + 1)) as cluster:
        Story(system, cluster).tell()

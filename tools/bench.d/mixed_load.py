"""Measures the latency of nginx alone, beside best-effort work, and beside the same work without classes.

The agent has one CPU, and this process sends requests from another one. Classes act through cgroups, so this part runs
outside the namespaces of the others.
"""
import contextlib
import json
import os
import random
import socket
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from records import Failure, Record

NGINX = """daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off; keepalive_requests 1000000; gzip on; gzip_comp_level 6;
  client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
  server { listen 127.0.0.1:%d; root .; }
}"""
REQUEST = b"GET /page.html HTTP/1.1\r\nHost: bench\r\nAccept-Encoding: gzip\r\n\r\n"
PAGE_BYTES = 32 << 10
WAIT_SECONDS = 60
FOREIGN_PERCENT_MAX = 25  # An idle virtual machine shows up to 15.


def wait_until(condition: Callable[[], object], what: str) -> None:
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            raise Failure(f"waited {WAIT_SECONDS} s until {what}")
        time.sleep(0.2)


def fetch(connection: socket.socket) -> None:
    """Polls for the response, so that the latency includes no wake-up of this process."""
    connection.sendall(REQUEST)
    response, deadline = b"", time.monotonic() + WAIT_SECONDS
    while not response.endswith(b"\r\n0\r\n\r\n") and time.monotonic() < deadline:
        with contextlib.suppress(BlockingIOError):
            response += connection.recv(1 << 16, socket.MSG_DONTWAIT)
    if not response.startswith(b"HTTP/1.1 200") or time.monotonic() >= deadline:
        raise Failure(f"a request to nginx failed: {response[:80]!r}")


class Machine:
    """A cluster whose daemons and tasks all run on one CPU."""

    def __init__(self, program: Path, folder: Path, cpu: int) -> None:
        self.program, self.folder, self.cpu = program, folder, cpu
        self.pinned = ["taskset", "-c", str(cpu)]
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port: int = free.getsockname()[1]

    def call(self, command: str, *arguments: str, text: str = "") -> str:
        done = subprocess.run([*self.pinned, str(self.program), command, "--dir", str(self.folder / "state"), *arguments],
                              env={"PATH": os.environ["PATH"], "HOME": str(self.folder)}, input=text, text=True,
                              capture_output=True, check=False)
        if done.returncode != 0:
            raise Failure(f"cluster {command}: {done.stderr.strip()}")
        return done.stdout.strip()

    def start(self, verb: str, job: Record, *command: str) -> str:
        job = job | {"command": [*self.pinned, *command]}
        return self.call(verb, "-", text="".join(f"{key} = {json.dumps(value)}\n" for key, value in job.items()))

    def serve(self, nginx: Path) -> None:
        if "cpu" not in json.loads(self.call("agents", "--json"))[0]["isolation"]:
            raise Failure("the agent has no CPU cgroup; run this part as root")
        chance = random.Random(1)
        words = [chance.randbytes(3).hex() for _ in range(500)]
        (self.folder / "page.html").write_text(" ".join(chance.choices(words, k=PAGE_BYTES))[:PAGE_BYTES])
        (self.folder / "nginx.conf").write_text(NGINX % self.port)
        self.start("deploy", {"name": "nginx", "kind": "service", "cpus": 1, "mem": 1024},
                   str(nginx), "-e", "stderr", "-p", str(self.folder), "-c", "nginx.conf")
        pid = self.folder / "nginx.pid"
        wait_until(lambda: pid.exists() and pid.read_text(), "nginx listens")

    @contextlib.contextmanager
    def batch(self, settings: Record) -> Iterator[None]:
        job = self.start("submit", {"name": "batch", "instances": 2, "cpus": 0.2, "mem": 64, "cpu_burst": True} | settings,
                         "sha256sum", "/dev/zero")
        wait_until(lambda: sum(task["state"] == "running" and task["job"] == job
                               for task in json.loads(self.call("tasks", "--json"))) == 2, "the batch runs")
        yield
        self.call("kill", "--wait", job)

    def clocks(self) -> tuple[float, float, float]:
        """Returns the time, the idle time of the CPU, and the CPU time of nginx."""
        [ticks] = [line.split() for line in Path("/proc/stat").read_text().splitlines() if line.startswith(f"cpu{self.cpu} ")]
        used = Path("/proc", (self.folder / "nginx.pid").read_text().strip(), "schedstat").read_text().split()[0]
        return time.monotonic(), (int(ticks[4]) + int(ticks[5])) / os.sysconf("SC_CLK_TCK"), int(used) / 1e9

    def load(self, rate: float, seconds: float) -> Record:
        """A latency counts from the time when its request was due, so a stall also delays the following ones."""
        latencies = []
        with socket.create_connection(("127.0.0.1", self.port)) as connection:
            fetch(connection)
            before = self.clocks()
            for number in range(1, round(rate * seconds) + 1):
                due = before[0] + number / rate
                while time.monotonic() < due:
                    pass
                fetch(connection)
                latencies.append(1000 * (time.monotonic() - due))
            elapsed, idle, used = (end - begin for begin, end in zip(before, self.clocks()))
        return {"rate": len(latencies) / elapsed, "busy_percent": 100 * (1 - idle / elapsed),
                "nginx_percent": 100 * used / elapsed, "p50_ms": statistics.median(latencies),
                "p99_ms": statistics.quantiles(latencies, n=100, method="inclusive")[98]}

    def rate_for_a_third(self, seconds: float) -> float:
        rate = 100.0
        for _ in range(2):  # A request costs less at a higher rate.
            trial = self.load(rate, seconds)
            rate = trial["rate"] * (100 / 3) / trial["nginx_percent"]
        return rate


@contextlib.contextmanager
def serving(program: Path, nginx: Path, cpu: int, capacity: int) -> Iterator[Machine]:
    """The agent offers `capacity` times what nginx reserves."""
    with tempfile.TemporaryDirectory(prefix="cluster-bench-") as folder:
        machine = Machine(program, Path(folder), cpu)
        machine.call("up", "--masters", "1", "--agents", "1", "--agent-cpus", str(capacity),
                     "--agent-mem", str(1024 * capacity), "--reclaim-after", "2s")
        try:
            machine.serve(nginx)
            yield machine
        finally:
            machine.call("down")


def summary(mode: str, runs: list[Record]) -> Record:
    tails = [run["p99_ms"] for run in runs]
    figures = {key: statistics.median(run[key] for run in runs) for key in runs[0]}
    figures |= {"p99_ms_min": min(tails), "p99_ms_max": max(tails)}
    return {"bench": "mixed", "mode": mode, **{key: round(value, 3) for key, value in figures.items()}}


def require_idle(alone: Record) -> None:
    if alone["busy_percent"] - alone["nginx_percent"] > FOREIGN_PERCENT_MAX:
        raise Failure(f"the CPU was {alone['busy_percent']:.0f} % busy while nginx alone used "
                      f"{alone['nginx_percent']:.0f} %; stop other programs, and repeat this part")


def measure(program: Path, nginx: Path, quick: bool) -> list[Record]:
    seconds, rounds = (1, 1) if quick else (5, 9)
    cpus = os.sched_getaffinity(0)
    if len(cpus) < 2:
        raise Failure("this part needs two CPUs: one for the agent, and one for the requests")
    os.sched_setaffinity(0, {min(cpus)})
    try:
        alone, beside = [], []
        with serving(program, nginx, max(cpus), 1) as machine:
            rate = machine.rate_for_a_third(seconds / 2)
            for _ in range(rounds):
                alone.append(machine.load(rate, seconds))
                if not quick:
                    require_idle(alone[-1])
                with machine.batch({"class": "best-effort"}):
                    beside.append(machine.load(rate, seconds))
        # Without a class, the batch only starts if the agent offers more than it has.
        with serving(program, nginx, max(cpus), 2) as machine, machine.batch({}):
            plain = [machine.load(rate, seconds) for _ in range(rounds)]
    finally:
        os.sched_setaffinity(0, cpus)
    return [summary("alone", alone), summary("best-effort", beside), summary("no classes", plain)]

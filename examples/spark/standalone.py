"""Runs a daemon of Spark's standalone mode in a task: `standalone.py master` or `standalone.py worker URL`.

Beside the master, it submits and stops one job for each worker, with the task's identity. Its settings are the
parameters of spark.toml.
"""
from __future__ import annotations

import dataclasses
import http.client
import json
import math
import os
import pathlib
import re
import signal
import socket
import subprocess
import sys
import time
import urllib.parse
import urllib.request
from typing import Any

DAEMON_MEM = 256  # MiB
HEAP_SHARE = 0.7  # Executors need the rest outside their heaps, and for Python.
EXECUTOR_MEM_MIN = 450  # Spark rejects less.
INTERVAL = 2  # Seconds
PAUSE_AFTER_FAILURE = 30
WORKER_PARAMETERS = ("home", "path", "java_options", "worker_cpus", "worker_mem")


def parameter(name: str) -> str:
    return os.environ[f"CLUSTER_PARAM_{name.upper()}"]


def number(name: str) -> float:
    if not re.fullmatch(r"\d+(\.\d+)?", parameter(name)):
        sys.exit(f'the parameter {name} is "{parameter(name)}"; write a number without a unit')
    return float(parameter(name))


def worker_size() -> tuple[int, int]:
    """Returns the cores and the MiB that a worker offers to executors."""
    memory = int((number("worker_mem") - DAEMON_MEM) * HEAP_SHARE)
    if memory < EXECUTOR_MEM_MIN:
        sys.exit(f"worker_mem must be at least {math.ceil(EXECUTOR_MEM_MIN / HEAP_SHARE) + DAEMON_MEM}")
    return max(1, math.ceil(number("worker_cpus"))), memory


def missing_workers(page: str, cores: int) -> float:
    """Returns how many more workers an application would use. Only its page has its limits; the JSON does not."""
    text = " ".join(re.sub(r"<[^>]*>", " ", page).split())
    missing = math.inf
    if found := re.search(r"Executor Limit[^:]*: (\d+) \((\d+) granted", text):  # Dynamic allocation sets it.
        missing = int(found[1]) - int(found[2])
    if found := re.search(r"Cores: \d+ \(\d+ granted, (\d+) left", text):  # From spark.cores.max.
        missing = min(missing, math.ceil(int(found[1]) / cores))
    return max(missing, 0)


def executors_by_job(state: dict[str, Any]) -> dict[str, bool]:
    """Says of the job of each registered worker whether it has executors. A worker has the id of its task."""
    return {one["id"].rsplit(".", 3)[0]: one["coresused"] > 0 for one in state["workers"] if one["state"] == "ALIVE"}


@dataclasses.dataclass
class Policy:
    least: int
    most: int
    idle_seconds: float
    idle_since: dict[str, float] = dataclasses.field(default_factory=dict)

    def decide(self, jobs: list[str], executors: dict[str, bool], missing: float, now: float) -> tuple[int, list[str]]:
        """Returns how many jobs to submit, and which to stop."""
        self.idle_since = {job: self.idle_since.get(job, now) for job in jobs if not executors.get(job)}
        wanted = int(min(self.most, max(self.least, len(jobs) - len(self.idle_since) + missing)))
        if wanted >= len(jobs):  # A worker that is needed is not idle, although it may still be starting.
            self.idle_since.clear()
        spare = [job for job, since in self.idle_since.items() if now - since >= self.idle_seconds]
        spare.sort(key=lambda job: job in executors)  # Workers that wait for room go first.
        return max(wanted - len(jobs), 0), spare[:max(len(jobs) - wanted, 0)]


def cluster(*arguments: str) -> str:
    return subprocess.run(["cluster", *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout


class Workers:
    def __init__(self, master: str, pages: str) -> None:
        self.name = os.environ["CLUSTER_SERVICE"] + "-worker"
        self.master = master
        self.pages = pages
        self.cores, self.memory = worker_size()
        self.policy = Policy(int(number("workers_min")), int(number("workers_max")), number("idle_seconds"))
        if self.policy.least > self.policy.most:
            sys.exit("workers_min must not exceed workers_max")
        self.paused_until = 0.0
        self.submitted: set[str] = set()
        self.too_large: set[str] = set()
        self.unused: dict[str, set[str]] = {}  # The idle workers that each new application saw in the last round.

    def read(self, path: str) -> str:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(self.pages + path, timeout=30) as page:
            return str(page.read().decode())

    def active_jobs(self) -> list[str]:
        jobs = [job for job in json.loads(cluster("jobs", "--json")) if job["name"].split("~")[-1] == self.name]
        for job in jobs:
            if job["state"] == "failed" and job["id"] in self.submitted:
                print(f"a worker has failed; see `cluster logs {job['id']}`")
                self.paused_until = time.monotonic() + PAUSE_AFTER_FAILURE
        active = [job["id"] for job in jobs if job["state"] == "active"]
        self.submitted &= set(active)
        return active

    def stop(self, jobs: list[str]) -> None:
        if jobs:
            print("stopping", *jobs)
            cluster("kill", *jobs)

    def demand_of(self, application: dict[str, Any], idle: set[str]) -> float:
        name = application["id"]
        unused = self.unused.pop(name, set()) & idle
        if application["memoryperexecutor"] > self.memory:
            return self.refuse(name, f"spark.executor.memory to at most {self.memory}m, or raise worker_mem")
        missing = missing_workers(self.read(f"/app/?appId={urllib.parse.quote(name)}"), self.cores)
        if application["state"] != "WAITING" or not missing:
            return missing
        # It has never had an executor. The master does not show their cores, but uses a worker at once if they fit.
        if unused or name in self.too_large:
            return self.refuse(name, f"spark.executor.cores to at most {self.cores}, or raise worker_cpus")
        self.unused[name] = idle
        return 1

    def refuse(self, application: str, advice: str) -> int:
        if application not in self.too_large:
            self.too_large.add(application)
            print(f"{application} gets no workers: set {advice}")
        return 0

    def follow_demand(self) -> None:
        # Others were submitted for an earlier master.
        self.stop([job for job in self.active_jobs() if job not in self.submitted])
        state = json.loads(self.read("/json/"))
        if state["status"] == "ALIVE":
            pathlib.Path("ready").touch()
        executors = executors_by_job(state)
        idle = {job for job, is_busy in executors.items() if not is_busy}
        missing = sum(self.demand_of(one, idle) for one in state["activeapps"])
        missing += sum(one["state"] == "SUBMITTED" for one in state["activedrivers"])
        if executors != executors_by_job(json.loads(self.read("/json/"))):
            return  # The pages do not describe the same moment.
        more, spare = self.policy.decide(sorted(self.submitted), executors, missing, time.monotonic())
        self.stop(spare)
        values = {"name": self.name, "master": self.master} | {name: parameter(name) for name in WORKER_PARAMETERS}
        for _ in range(more if time.monotonic() >= self.paused_until else 0):
            job = cluster("submit", "worker.toml", *(f"--param={name}={value}" for name, value in values.items())).strip()
            self.submitted.add(job)
            print("submitted", job)


def own_address(peer: str) -> str:
    """Returns this task's address on the route to a URL. It sends nothing."""
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        probe.connect((urllib.parse.urlsplit(peer).hostname or "127.0.0.1", 1))
        return os.environ.get("CLUSTER_ADDRESS") or str(probe.getsockname()[0])


def prepare_daemon(kind: str, host: str, *settings: str) -> list[str]:
    """Sets the environment for a daemon, and returns its command."""
    options = [f"-Dspark.{one}" for one in ("authenticate=true", *settings)]
    os.environ.update(SPARK_HOME=parameter("home"), SPARK_LOCAL_IP=host, SPARK_LOCAL_HOSTNAME=host,
                      SPARK_DAEMON_MEMORY=f"{DAEMON_MEM}m", SPARK_LOCAL_DIRS=os.getcwd(),
                      SPARK_DAEMON_JAVA_OPTS=" ".join([*options, parameter("java_options")]),
                      _SPARK_AUTH_SECRET=os.environ["SPARK_SECRET"].strip())
    program = f"{parameter('home')}/bin/spark-class"
    if not os.path.exists(program):
        sys.exit(f"there is no {program}; set the parameter home to Spark's directory")
    return [program, f"org.apache.spark.deploy.{kind}", "--host", host]


def run_master() -> int:
    masters = pathlib.Path(os.environ["CLUSTER_IDENTITY"], "masters").read_text().strip()
    host, port, ui_port = own_address("//" + masters.split(",")[0]), os.environ["PORT_RPC"], os.environ["PORT_UI"]
    workers = Workers(f"spark://{host}:{port}", f"http://{host}:{ui_port}")
    # The REST server and the UI ask for no secret. Evictions must not count against an application.
    command = prepare_daemon("master.Master", host, "master.rest.enabled=false", "ui.killEnabled=false",
                             "port.maxRetries=0", "deploy.spreadOutApps=false", "deploy.maxExecutorRetries=100")
    master = subprocess.Popen([*command, "--port", port, "--webui-port", ui_port])
    signal.signal(signal.SIGTERM, lambda *_: master.terminate())
    while master.poll() is None:
        try:
            workers.follow_demand()
        except (OSError, ValueError, http.client.HTTPException, subprocess.CalledProcessError) as error:
            if not isinstance(getattr(error, "reason", None), ConnectionRefusedError):  # Else the master is starting.
                print(f"cannot follow the demand at present: {error}")
        time.sleep(INTERVAL)
    workers.stop(workers.active_jobs())
    return master.returncode


def run_worker(master: str) -> int:
    cores, memory = worker_size()
    command = prepare_daemon("worker.Worker", own_address(master), f"worker.idPattern={os.environ['CLUSTER_TASK']}")
    os.execv(command[0], [*command, "--cores", str(cores), "--memory", f"{memory}m", "--webui-port", "0",
                          "--work-dir", os.path.abspath("work"), master])


if __name__ == "__main__":
    sys.exit(run_master() if sys.argv[1] == "master" else run_worker(sys.argv[2]))

"""Spark 4 and Dask compute on what a service leaves idle, and give it back when its load and memory triple.

The agent's unreserved memory is enough for one worker. So two of each framework run only on
reclaimed capacity, and some must be evicted.
"""
from __future__ import annotations

import concurrent.futures
import json
import os
import pathlib
import secrets
import subprocess
import threading
import time
import typing
import urllib.request

import dask_cluster
import installation
import machines
import mixed_programs
from local_mesos import Cluster, Failure, Operator, until

SPARK = pathlib.Path(__file__).resolve().parents[2] / "examples/spark/spark.toml"
UP = ("--masters", "1", "--agents", "1", "--agent-cpus", "4", "--agent-mem", "5500", "--reclaim-after", "5s")
JAVA_OPTIONS = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"  # These save CPU time in short runs.
PATIENCE = 600.0
POLL_SECONDS = 1  # More frequent commands would take much CPU time from the workers.
RATE = 10  # Requests per second, before it triples.
PEAK_SECONDS = 10  # The workers compute at least this long beside the grown service.


class Load:
    """Sends requests at a fixed rate, however slow the responses are."""

    def __init__(self, address: str) -> None:
        self.address = address
        self.rate = RATE
        self.requests: list[concurrent.futures.Future[tuple[int, int]]] = []
        self.latencies: list[float] = []
        self._stop = threading.Event()
        self._thread = threading.Thread(target=self._send)

    def get(self, path: str = "/") -> tuple[int, int]:
        """Returns the service's process id and its resident MiB."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        began = time.monotonic()
        with opener.open(f"http://{self.address}{path}", timeout=5) as response:
            process, memory = response.read().split()
        if path == "/":
            self.latencies.append(time.monotonic() - began)
        return int(process), int(memory)

    def _send(self) -> None:
        with concurrent.futures.ThreadPoolExecutor(200) as pool:
            due = time.monotonic()
            while not self._stop.wait(due - time.monotonic()):
                self.requests.append(pool.submit(self.get))
                due += 1 / self.rate

    def __enter__(self) -> Load:
        self._thread.start()
        return self

    def __exit__(self, *error: object) -> None:
        self._stop.set()
        self._thread.join()


def job_file(**keys: object) -> str:
    return json.dumps({"uploads": [f"{mixed_programs.__file__}:main.py"], "cpus": 0.2, "cpu_burst": True, **keys})


def start_service(user: Operator) -> str:
    user.run("deploy", "--wait", "-", given=job_file(
        name="web", kind="service", cpus=2, mem=3 * mixed_programs.SERVICE_MEM + 192,
        command=["python3", "main.py", "service"], network={"ports": [{"name": "http"}]},
        checks=[{"kind": "tcp", "purpose": "readiness", "interval": "1s"}]))
    return "127.0.0.1:" + user.run("exec", "web", "--", "printenv", "PORT_HTTP").strip()


def start_spark(user: Operator, environment: pathlib.Path, folder: pathlib.Path) -> str:
    # The driver is isolated, and cannot enter root's home. This /run is private.
    home = "/run/spark"
    os.mkdir(home)
    subprocess.run(["mount", "--bind", next(environment.glob("lib/python3*/site-packages/pyspark")), home], check=True)
    path = f"{os.path.dirname(user.cluster.program)}:{home}/bin:/usr/bin:{os.environ['PATH']}"
    values = {"home": home, "path": path, "java_options": JAVA_OPTIONS, "workers_max": 3, "worker_cpus": 0.5,
              "worker_mem": 1024, "idle_seconds": 5}
    user.run("secrets", "set", "spark/secret", given=secrets.token_hex())
    user.run("deploy", "--wait", str(SPARK), *(f"--param={name}={value}" for name, value in values.items()))
    settings = ["dynamicAllocation.enabled=true", "dynamicAllocation.maxExecutors=2", "executor.cores=1",
                "executor.memory=512m", "driver.memory=512m", "ui.enabled=false",
                f"driver.extraJavaOptions={JAVA_OPTIONS}", f"executor.extraJavaOptions={JAVA_OPTIONS}"]
    return user.run("submit", "-", given=job_file(
        name="spark-driver", mem=448, network={"names": True},
        env={"PATH": path, "SPARK_HOME": home, "SPARK_LOCAL_IP": "127.0.0.1"},
        secrets=[{"name": "spark/secret", "variable": "SPARK_SECRET"}],
        command=["spark-submit", "--master", "spark://spark:7077", *(f"--conf=spark.{one}" for one in settings),
                 "main.py", "spark", str(folder)])).strip()


def workers(user: Operator) -> list[dict[str, typing.Any]]:
    return [task for task in user.rows("tasks") if task["name"] in ("spark-worker", "dask")]


def evicted(user: Operator) -> list[str]:
    return [task["id"] for task in workers(user) if task["reason"] == "evicted"]


def states(user: Operator, drivers: list[str]) -> set[str]:
    time.sleep(POLL_SECONDS)
    jobs = [job for job in user.rows("jobs") if job["id"] in drivers]
    if failed := [job["id"] for job in jobs if job["state"] == "failed"]:
        raise Failure(user.run("why", failed[0]))
    return {job["state"] for job in jobs}


def triple(user: Operator, load: Load) -> None:
    [agent] = user.rows("agents")
    print(f"four workers run, on {agent['mem_reclaimed']} MiB and {agent['cpus_reclaimed']} CPUs that are reclaimed")
    if not agent["mem_reclaimed"] or sum(task["state"] == "running" for task in workers(user)) != 4:
        raise Failure(f"expected four best-effort workers, and reclaimed memory:\n{user.run('tasks')}")
    earlier = len(evicted(user))
    load.rate *= 3
    before = load.get()[1]
    while (after := load.get("/grow")[1]) < 3 * before:
        pass
    print(f"the service has grown from {RATE} to {load.rate} requests/s, and from {before} to {after} MiB", flush=True)
    time.sleep(PEAK_SECONDS)
    until(lambda: len(evicted(user)) > earlier, 60, "a worker is evicted")


def check(user: Operator, load: Load, drivers: list[str]) -> None:
    print("evicted:", *evicted(user))
    end = mixed_programs.PARTS * mixed_programs.PART_SIZE
    for job in drivers:
        if json.loads(user.run("result", job)) != [sum(n * n for n in range(digit, end, 10)) for digit in range(10)]:
            raise Failure(f"the result of {job} is wrong")
    if errors := [request.exception() for request in load.requests if request.exception()]:
        raise Failure(f"{len(errors)} of {len(load.requests)} requests have failed, the first with: {errors[0]}")
    processes = {request.result()[0] for request in load.requests}
    if len(processes) != 1 or [task["state"] for task in user.rows("tasks", "--job", "web")] != ["running"]:
        raise Failure("the service was killed")
    print(f"both results are right, and one process has answered all {len(load.requests)} requests, "
          f"the slowest in {max(load.latencies):.2f} s", flush=True)
    if sum(job["name"] == "spark-worker" for job in user.rows("jobs")) != 2:
        raise Failure(f"Spark has asked for two workers:\n{user.run('jobs')}")
    until(lambda: {job["name"] for job in user.rows("jobs") if job["state"] == "active"} == {"web", "spark"}, 120,
          "all workers end")
    for task in (task for task in workers(user) if task["exit"] is not None):
        if 'File "<string>"' in (errors_of_worker := user.run("logs", "--stderr", task["id"])):
            raise Failure(f"the program of {task['id']} has crashed:\n{errors_of_worker}")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(java="default-jre-headless", haproxy="haproxy")
    spark = cache.python("spark-4", "pyspark==4.3.0")
    python = dask_cluster.install(cache)
    machines.go_apart()
    with Cluster(build, *UP) as cluster:
        user = Operator(cluster, PATIENCE)
        folder = pathlib.Path(cluster.directory, "progress")
        folder.mkdir()
        dask = job_file(name="dask-driver", mem=128, identity=True, command=[str(python), "main.py", "dask", str(folder)],
                        env=dask_cluster.stage_package(build, python, cluster.directory))
        with Load(start_service(user)) as load:
            drivers = [start_spark(user, spark, folder), user.run("submit", "-", given=dask).strip()]
            for name in "dask", "spark":
                until(lambda: states(user, drivers) and len(list(folder.glob(f"{name}-*"))) >= 2, PATIENCE,
                      f"two workers of {name} compute")
            (folder / "compute").touch()
            triple(user, load)
            (folder / "finish").touch()
            until(lambda: states(user, drivers) == {"succeeded"}, PATIENCE, "both computations end")
        check(user, load, drivers)

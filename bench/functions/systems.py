"""Starts three nodes of libcluster, Ray or Dask, and gives the three systems one interface.

Each node has one slot. The caller is at node 0. Every library is imported only when it is used, because no
environment has all three.
"""
from __future__ import annotations

import functools
import itertools
import os
import secrets
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from typing import Any

import psutil

NODES = range(3)
STORE_BYTES = 2 << 30  # For each node, so that no system writes values to the disk.
Function = Callable[..., Any]


class Counter:
    def __init__(self) -> None:
        self.count = 0

    def add(self) -> int:
        self.count += 1
        return self.count

    def process(self) -> int:
        return os.getpid()


def echo(value: int) -> int:
    return value


class System:
    version = ""
    roots: dict[int, int]  # The first process of each node but the caller's.
    parent: Function  # Calls `echo` for each of `range(count)`, and returns the sum.

    def submit(self, function: Function, *arguments: Any, node: int | None = None) -> Any:
        raise NotImplementedError

    def put(self, value: Any) -> Any:
        raise NotImplementedError

    def count(self, calls: int) -> list[int]:
        """Queues so many calls of `Counter.add` at an actor on another node, and returns their results."""
        raise NotImplementedError

    def gather(self, futures: list[Any]) -> list[Any]:
        return [future.result() for future in futures]

    def map(self, function: Function, items: Iterable[Any]) -> list[Any]:
        return self.gather([self.submit(function, item) for item in items])

    def processes(self, node: int) -> list[psutil.Process]:
        root = psutil.Process(self.roots[node])
        return [root, *root.children(recursive=True)]


def libcluster_parent(count: int) -> int:
    from pylibcluster import current_call
    call = current_call()
    return sum(future.result() for future in [call.submit(echo, index) for index in range(count)])


def open_copy(node: int) -> tuple[Any, Any]:
    from pylibcluster import Functions
    addresses = [f"127.0.0.1:{7401 + one}" for one in NODES]
    functions = Functions(f"data.{node}", listen=addresses[node], peers=addresses, slots=1,
                          resources=f"node{node}:1", memory_max=STORE_BYTES)
    return functions, functions.actors(Counter, saved=False)


class Libcluster(System):
    parent = staticmethod(libcluster_parent)

    def __init__(self) -> None:
        os.environ["CLUSTER_SECRET"] = secrets.token_urlsafe(32)
        self.roots = {node: subprocess.Popen([sys.executable, __file__, str(node)]).pid for node in NODES[1:]}
        self.functions, self.counters = open_copy(0)
        self.callers = {None: self.functions} | {node: self.functions.options(needs=f"node{node}:1") for node in NODES}

    def submit(self, function: Function, *arguments: Any, node: int | None = None) -> Any:
        return self.callers[node].submit(function, *arguments)

    def map(self, function: Function, items: Iterable[Any]) -> list[Any]:
        return list(self.functions.map(function, items))

    def put(self, value: Any) -> Any:
        return self.functions.put(value)

    @functools.cached_property
    def counter(self) -> Any:
        """An actor's name decides where it lives."""
        actors = (self.counters[str(number)] for number in itertools.count())
        return next(actor for actor in actors if actor.process().result() in
                    [process.pid for node in self.roots for process in self.processes(node)])

    def count(self, calls: int) -> list[int]:
        return self.gather([self.counter.add() for _ in range(calls)])


@functools.cache
def ray_function(function: Function, node: int | None = None) -> Any:
    import ray
    return ray.remote(function) if node is None else ray.remote(resources={f"node{node}": 1})(function)


def ray_parent(count: int) -> int:
    import ray
    child = ray_function(echo)
    return sum(ray.get([child.remote(index) for index in range(count)]))


class Ray(System):
    parent = staticmethod(ray_parent)

    def __init__(self) -> None:
        os.environ["RAY_USAGE_STATS_ENABLED"] = "0"
        os.environ["RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER"] = "0"  # It takes loopback without a search for its address.
        os.environ["RAY_TMPDIR"] = f"/proc/{os.getpid()}/cwd"  # The paths of its sockets must be short.
        import ray.cluster_utils
        self.ray, self.version = ray, ray.__version__
        self.cluster = ray.cluster_utils.Cluster(shutdown_at_exit=False)
        nodes = [self.cluster.add_node(wait=False, num_cpus=1, resources={f"node{node}": 2}, node_ip_address="127.0.0.1",
                                       object_store_memory=STORE_BYTES, include_dashboard=False) for node in NODES]
        self.roots = {node: nodes[node].all_processes["raylet"][0].process.pid for node in NODES[1:]}
        ray.init(address=self.cluster.address, _node_ip_address="127.0.0.1", log_to_driver=False, logging_level="ERROR")
        if ray.get_runtime_context().get_node_id() != nodes[0].node_id:
            raise RuntimeError("Ray has attached the caller to another node")

    def submit(self, function: Function, *arguments: Any, node: int | None = None) -> Any:
        return ray_function(function, node).remote(*arguments)

    def gather(self, futures: list[Any]) -> list[Any]:
        return list(self.ray.get(futures))

    def put(self, value: Any) -> Any:
        return self.ray.put(value)

    @functools.cached_property
    def counter(self) -> Any:
        return self.ray.remote(num_cpus=0, resources={"node1": 1})(Counter).remote()

    def count(self, calls: int) -> list[int]:
        return self.gather([self.counter.add.remote() for _ in range(calls)])


def dask_parent(count: int) -> int:
    from distributed import worker_client
    with worker_client() as client:
        return sum(client.gather(client.map(echo, range(count), pure=False)))


class Dask(System):
    parent = staticmethod(dask_parent)

    def __init__(self) -> None:
        def start(program: str, *arguments: str) -> int:
            return subprocess.Popen([sys.executable, "-m", f"distributed.cli.dask_{program}", "--host", "127.0.0.1",
                                     "--no-dashboard", *arguments]).pid

        os.environ["DASK_LOGGING__DISTRIBUTED"] = "critical"
        address = "tcp://127.0.0.1:8786"
        start("scheduler", "--port", "8786")
        workers = [start("worker", address, "--name", f"node{node}", "--nthreads", "1", "--no-nanny", "--memory-limit", "0")
                   for node in NODES]
        self.roots = {node: workers[node] for node in NODES[1:]}
        import distributed
        self.version = distributed.__version__
        self.client = distributed.Client(address, direct_to_workers=True, timeout=60)

    def submit(self, function: Function, *arguments: Any, node: int | None = None) -> Any:
        return self.client.submit(function, *arguments, pure=False, workers=None if node is None else [f"node{node}"])

    def gather(self, futures: list[Any]) -> list[Any]:
        return list(self.client.gather(futures))

    def map(self, function: Function, items: Iterable[Any]) -> list[Any]:
        return self.gather(self.client.map(function, items, pure=False))

    def put(self, value: Any) -> Any:
        return self.client.scatter(value, workers=["node0"], hash=False)

    @functools.cached_property
    def counter(self) -> Any:
        return self.client.submit(Counter, actor=True, workers=["node1"]).result()

    def count(self, calls: int) -> list[int]:
        return [future.result() for future in [self.counter.add() for _ in range(calls)]]


SYSTEMS: dict[str, Callable[[], System]] = {"libcluster": Libcluster, "ray": Ray, "dask": Dask}

if __name__ == "__main__":  # A copy of libcluster that only works.
    with open_copy(int(sys.argv[1]))[0]:
        time.sleep(3600)

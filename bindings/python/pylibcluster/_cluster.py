"""Functions of this program that run on a cluster, as `concurrent.futures` runs them on one machine."""
from __future__ import annotations

import functools
import itertools
import json
import os
import sys
import threading
import weakref
from concurrent.futures import Executor, Future
from pathlib import Path
from types import TracebackType
from typing import Any, Callable, Iterable, Iterator, Mapping, ParamSpec, Self, Sequence, TypedDict, TypeVar, Unpack

from pylibcluster._discovery import find_cluster, find_token
from pylibcluster._errors import Closed, InvalidArgument
from pylibcluster._library import listed
from pylibcluster._options import check_options
from pylibcluster._pool import Call, Function, Plan, Pool, Progress
from pylibcluster._resources import Resources
from pylibcluster._scheduler import setting_text
from pylibcluster._sending import Modules, by_value, dump_arguments, dumps, main_script, read_files
from pylibcluster._submitter import ABANDON_AFTER
from pylibcluster._worker import FUNCTIONS_MAX
from pylibcluster.api import AgentInfo, JobSpec

WORKERS_MAX = 64  # By default.
_Given = ParamSpec("_Given")
_Result = TypeVar("_Result")


class ClusterOptions(TypedDict, total=False):
    workers: int  # Default: as many as the agents have room for, at most 64.
    #: Those of each worker. Default: "cpus:1", and its share of an agent's memory.
    resources: str
    image: str  # A container image with Python, as in "python:3.15". Default: the agents' machines.
    role: str  # The role whose share of the cluster it uses.
    project: str  # Default: CLUSTER_PROJECT, or else the user's only one.
    name: str  # Shown in lists. Default: the program's name.
    environment: Mapping[str, str]  # Variables for the functions.
    files: Sequence[str | Path]  # Files and directories, for the directory in which functions run.
    #: Installed packages that the workers' machines lack. Only text of Python is sent. The program's
    #: own modules need not be named.
    modules: Sequence[str]
    python: str  # The interpreter. Default: the path of this one, or python3 where that is missing.
    settings: Mapping[str, Any]  # Volumes, placement and more, with the keys of docs/reference/jobfile.md.
    attempts: int  # How often a function is begun if its workers die. Default: 3.
    output: bool  # Whether to print here what functions print. Default: True.
    progress: bool  # Whether to show on a terminal how many calls have ended. Default: False.
    certificates: str  # A folder of `cluster certs`. Default: CLUSTER_CERTS, or that of `cluster up`.
    token: str  # Proves who this program is. Default: the certificate does.
    insecure: bool  # Plain text, for clusters without certificates.


def _amounts(resources: Resources) -> dict[str, float]:
    return {name: amount for name, amount in resources.items() if isinstance(amount, float) and amount > 0}


def _worker_resources(need: Resources, agents: Sequence[Resources]) -> Resources:
    """Adds what `need` does not name: one cpu, and the memory that belongs to its cpus."""
    text = str(need) if "cpus" in need else f"cpus:1;{need}"
    if "mem" not in need:
        shares = [agent["mem"] / agent["cpus"] for agent in agents if agent.get("cpus") and agent.get("mem")]
        text = text.strip(";") + f";mem:{int(need.get('cpus', 1.0) * min(shares, default=512.0))}"
    return Resources(text.strip(";"))


def _room(need: Resources, agents: Sequence[Resources]) -> int:
    """Returns how many workers the agents could run if they ran nothing else."""
    return sum(int(min(agent.get(name, 0.0) / amount for name, amount in _amounts(need).items()) + 1e-6)
               for agent in agents)


def job_with_settings(file: dict[str, Any], settings: Mapping[str, Any]) -> JobSpec:
    """Parses a job file after adding the settings, whose keys may have dots."""
    for key, value in settings.items():
        *tables, last = key.split(".")
        table = file
        for name in tables:
            table = table.setdefault(name, {})
        table[last] = json.loads(json.dumps(value, default=setting_text))
    return JobSpec.parse(json.dumps(file), file_name="settings")


def _worker_job(given: ClusterOptions, need: Resources, agents: Sequence[AgentInfo], command: list[str]) -> JobSpec:
    totals = [Resources(";".join(f"{name}:{amount}" for name, amount in agent.total.items() if not isinstance(amount, str)))
              for agent in agents if agent.state == "registered" and agent.mode == "active"]
    need = _worker_resources(need, totals)
    file: dict[str, Any] = {
        "command": ["worker"], "resources": need, "attempts": 1000,
        "instances": given.get("workers") or max(1, min(_room(need, totals), WORKERS_MAX)),
        **({"image": given["image"], "image_entrypoint": False} if "image" in given else {}),
        **({"role": given["role"]} if "role" in given else {})}
    if given.get("settings", {}).get("kind", "batch") == "batch":
        file["abandon_after"] = ABANDON_AFTER
    job = job_with_settings(file, given.get("settings", {}))
    job.name = given.get("name") or Path(sys.argv[0]).name.removeprefix("-c") or "python"
    job.stages[0].command.argv = command
    return job


class Cluster(Executor):
    """Runs functions of this program on a cluster, as `concurrent.futures.ProcessPoolExecutor` does
    on one machine:

        with Cluster() as cluster:                  # The cluster that `cluster up` started here.
            for y in cluster.map(f, inputs): ...
            future = cluster.submit(f, 3)

    `masters` are addresses of another cluster, "10.0.0.1:7400,10.0.0.2:7400". `ClusterOptions` lists
    the options. The workers are a job of the cluster, which begins with `with` or the first call and
    ends with this object. Functions that wait get batches of calls, so short ones are fast, too.
    """

    def __init__(self, masters: str | Sequence[str] = (), **options: Unpack[ClusterOptions]) -> None:
        check_options("Cluster()", options, ClusterOptions, "masters")
        if not isinstance(masters, (int, Iterable)):
            raise TypeError(f"the first argument is an address, not a {type(masters).__name__}; "
                            "for a node of this process, write Cluster(node.masters())")
        if isinstance(masters, int):
            raise TypeError(f"the first argument is an address; write Cluster(workers={masters})")
        if options.get("workers", 1) < 1:
            raise ValueError("workers must be at least 1")
        self._masters = masters
        self._options = options
        self._starting = threading.Lock()
        self._pool: Pool | None = None
        self._process = 0  # It has started the pool.
        numbers = itertools.count()
        # Workers know a function by its number, so equal ones are sent once.
        self._function = functools.lru_cache(FUNCTIONS_MAX)(
            lambda data, name, chunk: Function(name, data, next(numbers), chunk))

    def submit(self, fn: Callable[_Given, _Result], /, *args: _Given.args,
               **kwargs: _Given.kwargs) -> Future[_Result]:
        """Calls `fn` on a worker. What cannot be sent there is an exception of the future."""
        pool = self._start()
        try:
            function = fn if isinstance(fn, Function) else self._function(dumps(fn), _name_of(fn), 0)
            call = Call(function, dump_arguments((args, kwargs)))
        except Exception as problem:  # Pickling a value may raise anything.
            failed: Future[_Result] = Future()
            failed.set_exception(problem)
            return failed
        pool.add(call)
        return call

    def map(self, fn: Callable[..., _Result], *iterables: Iterable[Any], timeout: float | None = None,
            chunksize: int | None = None, **more: Any) -> Iterator[_Result]:
        """Calls `fn` with each input and yields the results in their order. Without a `chunksize`,
        workers get as many inputs at once as take them about a tenth of a second."""
        if chunksize is not None and chunksize < 1:
            raise ValueError("chunksize must be at least 1")
        prepared: Any = self._function(dumps(fn), _name_of(fn), chunksize or 0)
        return super().map(prepared, *iterables, timeout=timeout, **more)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Ends the workers after the last call. Without `wait` the program ends only after them."""
        if self._pool is None or self._process != os.getpid():
            return
        self._pool.close(cancel_futures)
        if wait:
            try:
                self._pool.wait()
            except BaseException:  # Ctrl-C.
                self.terminate_workers()
                raise

    def terminate_workers(self) -> None:
        """Ends all workers at once, with the functions that they run."""
        if self._pool is not None and self._process == os.getpid():
            self._pool.stop()
            self._pool.wait()

    def progress(self) -> Progress:
        return Progress(0, 0, 0) if self._pool is None else self._pool.progress()

    def __enter__(self) -> Self:
        self._start()
        return self

    def __exit__(self, kind: type[BaseException] | None, error: BaseException | None,
                 trace: TracebackType | None) -> None:
        if kind is None or issubclass(kind, Exception):
            self.shutdown()
        else:  # Ctrl-C, or the program is to exit.
            self.terminate_workers()

    def _start(self) -> Pool:
        if self._process not in (0, os.getpid()):
            raise Closed("this object belongs to the parent process; make a new one after fork()", name="closed")
        with self._starting:
            if self._pool is None:
                if "CLUSTER_IMPORTS_MAIN" in os.environ:
                    raise RuntimeError("a worker imports this program, which would start workers again: put what "
                                       "begins the work below `if __name__ == \"__main__\":`")
                self._pool, self._process = Pool(self._plan()), os.getpid()
                weakref.finalize(self, self._pool.close, False).atexit = False
            return self._pool

    def _plan(self) -> Plan:
        given = self._options
        try:
            need = Resources(given.get("resources", ""))
        except ValueError:
            raise InvalidArgument(f"resources=\"{given['resources']}\" is not like \"cpus:1;mem:512\", with mem in "
                                  "MiB") from None
        # Workers that import this library need the same file, where it was named.
        own = {name: value for name, value in os.environ.items() if name == "CLUSTER_LIBRARY"}
        return Plan(
            target=find_cluster(listed(self._masters) or "", given.get("certificates", ""), given.get("insecure", False)),
            token=find_token(given.get("token")), project=given.get("project", ""),
            make_job=functools.partial(_worker_job, given, need),
            pythons=(given.get("python", sys.executable), given.get("python", "python3")),
            setup={"environment": {**own, **given.get("environment", {})}, "files": read_files(given.get("files", ())),
                   "arguments": sys.argv, "path": sys.path, "version": sys.version_info[:2],
                   "main": main_script(), "by_value": by_value() is not None},
            modules=Modules(["cloudpickle", *given.get("modules", ())]), attempts=given.get("attempts", 3),
            shows_output=given.get("output", True), shows_progress=given.get("progress", False))


def _name_of(function: Callable[..., Any]) -> str:
    return str(getattr(function, "__qualname__", None) or repr(function))

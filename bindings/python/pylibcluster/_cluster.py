"""Functions of this program that run on a cluster, as `concurrent.futures` runs them on one machine."""
from __future__ import annotations

import functools
import json
import os
import sys
import threading
import weakref
from pathlib import Path
from typing import Any, Callable, Iterable, Mapping, Sequence, TypedDict, Unpack

from pylibcluster._discovery import find_cluster, find_token
from pylibcluster._errors import InvalidArgument
from pylibcluster._functions.calls import Caller, CallOptions
from pylibcluster._functions.engine import after_shutdown
from pylibcluster._functions.executor import Pool, PoolExecutor
from pylibcluster._functions.future import Request
from pylibcluster._functions.job import JobWorkers, Plan
from pylibcluster._functions.sending import Modules, Pickler, by_value, main_script, read_files
from pylibcluster._functions.workers import make_setup, refuse_in_worker
from pylibcluster._library import listed
from pylibcluster._options import check_options, show_fields
from pylibcluster._resources import Resources
from pylibcluster._scheduler import setting_text
from pylibcluster._submitter import ABANDON_AFTER
from pylibcluster.api import AgentInfo, JobSpec

WORKERS_MAX = 64  # By default.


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
    initializer: Callable[..., object]  # Each worker calls it first.
    initargs: Iterable[Any]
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


def _worker_job(given: ClusterOptions, need: Resources, agents: Sequence[AgentInfo],
                command: list[str]) -> tuple[JobSpec, Resources]:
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
    return job, need


class Cluster(PoolExecutor):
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
        if options.get("workers", 1) < 1 or options.get("attempts", 1) < 1:
            raise ValueError("workers and attempts must be at least 1")
        if not callable(options.get("initializer") or print):
            raise TypeError("initializer must be a callable")
        self._masters = masters
        self._options = options
        self._starting = threading.Lock()
        self._request = Request("", attempts=options.get("attempts", 3))
        self._is_shut_down = False

    def options(self, **options: Unpack[CallOptions]) -> Caller:
        """Returns an object with `submit` and `map`, whose calls have this `timeout`, `time_limit` or `attempts`."""
        if refused := {"key", "needs", "slots"} & options.keys():
            raise InvalidArgument(f"only `Functions` has the option {min(refused)}; the workers of a `Cluster` are "
                                  "alike, and have its `resources`")
        return super().options(**options)

    def shutdown(self, wait: bool = True, *, cancel_futures: bool = False) -> None:
        """Ends the workers after the last call. Without `wait` the program ends only after them."""
        self._is_shut_down = True
        super().shutdown(wait, cancel_futures=cancel_futures)

    def _started(self) -> Pool:
        with self._starting:
            if self._pool is None:
                if self._is_shut_down:
                    raise after_shutdown()
                refuse_in_worker()
                # Functions that are sent by value would not see the globals that an initializer sets.
                pickler = Pickler(main_script() is not None and (by_value() is None or bool(self._options.get("initializer"))))
                plan = self._plan(pickler)
                workers = JobWorkers(plan)
                self._pool = Pool(workers.engine, pickler, workers.ready.__len__, workers.finish, plan.shows_progress)
                weakref.finalize(self, self._pool.begin_to_close).atexit = False
            return self._pool

    def _plan(self, pickler: Pickler) -> Plan:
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
            setup=make_setup(pickler, given.get("initializer"), given.get("initargs", ()), is_local=False, origin="",
                             environment={**own, **given.get("environment", {})}, files=read_files(given.get("files", ()))),
            modules=Modules(["cloudpickle", *given.get("modules", ())], with_data=True),
            shows_output=given.get("output", True), shows_progress=given.get("progress", False))


show_fields(globals())

"""Dask: runs dask_session.py against a local cluster."""
from __future__ import annotations

import contextlib
import os
import pathlib
import shutil
import subprocess

import installation
import local_mesos
import machines

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parents[1]


def install(cache: installation.Cache) -> pathlib.Path:
    return cache.own_python("dask", "distributed==2026.11.0", "cryptography")


def stage_package(build: pathlib.Path, python: pathlib.Path, directory: str) -> dict[str, str]:
    """Returns the variables with which Python imports pylibcluster with the library of the build."""
    library = build / "bindings/c/libcluster.so"
    if not library.exists():
        raise installation.Missing(f"there is no {library}: build the target cluster_c")
    staged = shutil.copytree(ROOT / "bindings/python", f"{directory}/python")
    subprocess.run([python, ROOT / "tools/bindings", "--python", staged], check=True)
    subprocess.run([python, "native_build.py"], cwd=staged, check=True, stdout=subprocess.DEVNULL,
                   env=dict(os.environ, CLUSTER_HEADER=str(ROOT / "include/cluster/c.h")))
    return {"CLUSTER_LIBRARY": str(library), "PYTHONPATH": staged}


def run(build: pathlib.Path, cache: installation.Cache, *arguments: str) -> None:
    python = install(cache)
    with contextlib.suppress(installation.Missing):  # It also works without root.
        machines.go_apart()
    with local_mesos.Cluster(build, "--masters", "1", "--agents", "1", "--agent-cpus", "2", "--agent-mem", "1024",
                             "--http-port", str(local_mesos.free_ports(1)[0])) as cluster:
        environment = cluster.environment | stage_package(build, python, cluster.directory)
        print(local_mesos.run_client([str(python), str(HERE / "dask_session.py"), cluster.program, *arguments],
                                     "all is removed", 400, environment), end="")

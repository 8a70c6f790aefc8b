"""Open MPI 4 and 5: examples/mpi is one world on three machines, on their network and on the task network."""
from __future__ import annotations

import os
import pathlib
import re
import shutil

import installation
import machines
from local_mesos import Failure, Operator

EXAMPLE = pathlib.Path(__file__).resolve().parents[2] / "examples/mpi"


def all_reduce(user: Operator, path: str, network: str) -> None:
    text = (EXAMPLE / "allreduce.toml").read_text().replace("env = {", 'env = { OMPI_CC = "cc",')
    job = user.run("submit", "--wait", "-", "-p", f"path={path}", given=f'network.mode = "{network}"\n{text}').strip()
    output = user.run("logs", f"{job}.main.0.1")
    print(output, end="", flush=True)
    agents = dict(re.findall(r"rank (\d) of 3 on (\S+): sum 6\n", output))
    if sorted(agents) != ["0", "1", "2"] or len(set(agents.values())) != 3:
        raise Failure("this is not one world on three agents")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(mpirun="openmpi-bin libopenmpi-dev")
    if not any(pathlib.Path("/usr/lib").glob("*/openmpi/include/mpi.h")):
        raise installation.Missing("install the Debian package libopenmpi-dev")
    newest = cache.conda("openmpi-5", "openmpi=5") / "bin"
    machines.go_apart()
    with machines.Machines(build) as cluster:
        shutil.copy(EXAMPLE / "allreduce.c", cluster.directory)
        for number in machines.MACHINES:
            # Like Docker's, this bridge has the same address on every machine.
            machines.ip("-n", f"machine-{number}", "link", "add", "docker0", "up", "type", "bridge")
            machines.ip("-n", f"machine-{number}", "address", "add", "172.17.0.1/16", "dev", "docker0")
        for folder in "/usr/bin", newest:
            for network in "host", "cluster":
                print(f"{folder}/mpirun, network {network}", flush=True)
                all_reduce(Operator(cluster, 180), f"{os.path.dirname(cluster.program)}:{folder}:/usr/bin:/bin", network)

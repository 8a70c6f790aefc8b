"""Debian's client of Marathon (python3-marathon 0.13), unmodified: apps, groups, deployments, tasks and events."""
from __future__ import annotations

import pathlib
import subprocess

import installation
import local_mesos
import testbeds
from gates import Gates

HERE = pathlib.Path(__file__).resolve().parent
PYTHON = "/usr/bin/python3"


def run(build: pathlib.Path, _: installation.Cache, kind: str) -> None:
    if subprocess.run([PYTHON, "-c", "import marathon"], capture_output=True, check=False).returncode != 0:
        raise installation.Missing("install the Debian package python3-marathon")
    with testbeds.testbed(kind, build) as bed, Gates(bed.laptop) as gates:
        def lose_leader() -> None:
            with gates.holding("created"):
                bed.expect_in_quota(0.2)
                bed.kill_leader()

        bed.start()
        command = [PYTHON, str(HERE / "marathon_requests.py"), f"http://{bed.masters()[0]}", bed.task_address,
                   f"{gates.url}/created"]
        print(local_mesos.run_client(command, "passed", 240, bed.environment(), meanwhile=lose_leader), end="", flush=True)

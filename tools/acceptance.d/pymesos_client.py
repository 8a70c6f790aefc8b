"""pymesos 0.3.15, the pure Python client."""
from __future__ import annotations

import pathlib
import subprocess

import installation
import local_mesos
import testbeds

HERE = pathlib.Path(__file__).resolve().parent


def use(bed: testbeds.Testbed, python: pathlib.Path, executor: str) -> None:
    """Without an executor's command, the tasks are commands, and the leader is killed."""
    name = "executor" if executor else "command"
    folder = pathlib.Path(bed.cluster.directory) / name
    folder.mkdir()
    command = [str(python), str(HERE / "pymesos_scheduler.py"), bed.masters()[0], str(folder), executor]
    with open(folder / "first", "wb") as output, subprocess.Popen(
            command, stdout=output, stderr=output, cwd=folder, env=bed.environment()) as scheduler:
        try:
            local_mesos.until(lambda: b"killed TASK_RUNNING" in (folder / "first").read_bytes(), 60,
                              "pymesos runs a task")
            bed.expect_in_quota(0.2 if executor else 0.1)
        finally:
            scheduler.kill()
            print((folder / "first").read_text(), end="")
    print(f"{name}: the scheduler was killed; another continues its framework", flush=True)

    def lose_leader() -> None:
        if not executor:
            bed.kill_leader()
        (folder / "kill").touch()

    local_mesos.run_client(command, "passed", 120, bed.environment(), str(folder), meanwhile=lose_leader)
    print(f"{name}: passed", flush=True)
    bed.cluster.expect_no_framework()


def run(build: pathlib.Path, cache: installation.Cache, kind: str) -> None:
    # http-parser does not compile with Python 3.11.
    packages = cache.python("pymesos", "pymesos==0.3.15", "addict", debian=("python3-http-parser",))
    with testbeds.testbed(kind, build) as bed:
        python = bed.install(packages, "pymesos") / "bin/python"
        executor = bed.install(HERE / "pymesos_executor.py", "pymesos_executor.py")
        bed.start()
        use(bed, python, "")
        use(bed, python, f"exec {python} {executor}")

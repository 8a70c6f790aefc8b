"""Runs the long steps of an acceptance run, and shows their output only if they fail."""
from __future__ import annotations

import contextlib
import os
import pathlib
import signal
import subprocess
import tempfile
import time

from local_mesos import Failure

ROOT = pathlib.Path(__file__).resolve().parents[2]


def run(what: str, *command: str | pathlib.Path) -> str:
    """Returns the output of the command. An interruption ends it with its children."""
    started = time.monotonic()
    with tempfile.NamedTemporaryFile(prefix="cluster-acceptance-", suffix=".log", delete=False) as file:
        print(f"{what} (output in {file.name})", flush=True)
        with subprocess.Popen(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=file, stderr=subprocess.STDOUT,
                              start_new_session=True) as process:
            try:
                process.wait()
            finally:
                if process.returncode is None:
                    os.killpg(process.pid, signal.SIGTERM)
                    with contextlib.suppress(subprocess.TimeoutExpired):
                        process.wait(5)
                    process.kill()
    log = pathlib.Path(file.name)
    output = log.read_text(errors="replace")
    if process.returncode != 0:
        print(output[-6000:])
        raise Failure(f"{what}: exit code {process.returncode}; the output is in {log}")
    log.unlink()
    print(f"  ok, {time.monotonic() - started:.0f} s", flush=True)
    return output


def build_outside(build: pathlib.Path, project: pathlib.Path, *options: str) -> None:
    """Installs the library of `build`, and builds a CMake project with it in the project's folder "build"."""
    run("installing the library", "cmake", "--install", build, "--prefix", project / "prefix")
    run("configuring the example", "cmake", "-S", project, "-B", project / "build", "-G", "Ninja",
        f"-DCMAKE_PREFIX_PATH={project}/prefix", *options)
    run("building it", "cmake", "--build", project / "build")


def unit_programs(targets: str) -> list[str]:
    """Returns the programs with unit tests in the output of `ninja -t targets all`."""
    return [line.split(":")[0] for line in targets.splitlines() if line.startswith("unit_")]


def print_summary(ctest_output: str) -> None:
    """Prints how many tests passed, and which were skipped."""
    print(ctest_output[ctest_output.rfind("100% tests passed"):], flush=True)

"""Runs CPython's tests of `ProcessPoolExecutor` on `Functions` and `Cluster`, each test in a process of its own.

executor_differences.txt lists those that must fail, and those that are left out.
"""
from __future__ import annotations

import concurrent.futures
import contextlib
import functools
import os
import pathlib
import re
import secrets
import shutil
import signal
import subprocess
import tempfile

import dask_cluster
import debian_root
import installation
import local_mesos
import machines

HERE = pathlib.Path(__file__).resolve().parent
SESSION = HERE / "executor_session.py"
DIFFERENCES = HERE / "executor_differences.txt"
EXECUTORS = ("Functions", "Cluster")
DEBIAN_RELEASE = "sid"  # The first that has our version of Python. conda-forge's packages lack the tests.
TEST_SECONDS_MAX = 120
TESTS_AT_A_TIME = 3


def install(cache: installation.Cache) -> pathlib.Path:
    """Returns a folder with CPython's package `test`. It gives apt a state of its own, so the machine's stays as it is."""
    path = cache.path.resolve() / f"{installation.PYTHON}-testsuite"
    if path.exists():
        return path
    installation.require(**{"apt-get": "apt"})
    if cache.offline or not (mirror := debian_root.mirror()):
        raise installation.Missing(f"there is no {path}, which needs a Debian mirror and `apt-get update`")
    cache.path.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=cache.path) as name:
        folder = pathlib.Path(name).resolve()
        for part in ("lists/partial", "cache", "complete"):
            (folder / part).mkdir(parents=True)
        (folder / "sources.list").write_text(
            f"deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] {mirror[0]} {DEBIAN_RELEASE} main\n")
        apt = ["apt-get", "-q", f"-oDir::Etc::SourceList={folder}/sources.list", "-oDir::Etc::SourceParts=-",
               f"-oDir::State::Lists={folder}/lists", f"-oDir::Cache={folder}/cache", "-oAcquire::Languages=none"]
        cache._run(*apt, "update")
        # `test.support` is in the second package.
        cache._run(*apt, "download", *(f"lib{installation.PYTHON}-{part}/{DEBIAN_RELEASE}" for part in ("testsuite", "stdlib")),
                   cwd=folder)
        for package in folder.glob("*.deb"):
            cache._run("dpkg", "-x", package.name, "files", cwd=folder)
        shutil.move(folder / f"files/usr/lib/{installation.PYTHON}/test", folder / "complete")
        return (folder / "complete").rename(path)


def listed(*kinds: str) -> set[str]:
    lines = [line.split() for line in DIFFERENCES.read_text(encoding="utf-8").splitlines() if line and line[0] != "#"]
    return {test for kind, test in lines if kind in kinds}


def run_test(python: pathlib.Path, environment: dict[str, str], test: str) -> tuple[str, str]:
    """Returns the outcome and the output."""
    with tempfile.TemporaryFile("w+", errors="replace") as output:
        with subprocess.Popen([python, SESSION, test], env=environment, cwd=environment["TMPDIR"], stdin=subprocess.DEVNULL,
                              stdout=output, stderr=output, start_new_session=True) as process:
            try:
                outcome = {0: "passed", 77: "skipped", 1: "failed"}.get(process.wait(TEST_SECONDS_MAX), "crashed")
            except subprocess.TimeoutExpired:
                outcome = "timed out"
            finally:
                with contextlib.suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)
        output.seek(0)
        return outcome, output.read()


def check(python: pathlib.Path, environment: dict[str, str]) -> list[str]:
    """Returns the surprises."""
    executor = environment["EXECUTOR"]
    names = subprocess.check_output([python, SESSION], env=environment, text=True).split()
    different, left_out = listed(executor, "both"), listed("neither")
    surprises = [f"{executor}: CPython has no {test}" for test in sorted((different | left_out) - set(names))]
    tests = [test for test in names if test not in left_out and re.search(os.environ.get("CLUSTER_ACCEPTANCE_TESTS", ""), test)]
    outcomes = []
    with concurrent.futures.ThreadPoolExecutor(TESTS_AT_A_TIME) as threads:
        for test, (outcome, output) in zip(tests, threads.map(functools.partial(run_test, python, environment), tests)):
            outcomes.append(outcome)
            if outcome not in (("failed",) if test in different else ("passed", "skipped")):
                surprises.append(f"{executor}: {test} {outcome}")
                print(f"--- {surprises[-1]}\n{output[-3000:]}", flush=True)
    counts = ", ".join(f"{outcomes.count(outcome)} {outcome}" for outcome in sorted(set(outcomes)))
    print(f"{executor}: {counts}; {len(different & set(tests))} are listed as different", flush=True)
    return surprises if tests else [f"{executor}: no test was selected"]


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    python, tests = cache.test_python(), install(cache)
    with contextlib.suppress(installation.Missing):  # It also works without root.
        machines.go_apart()
    with local_mesos.Cluster(build, "--masters", "1", "--agents", "1", "--agent-cpus", "32", "--agent-mem", "16384",
                             "--http-port", str(local_mesos.free_ports(1)[0])) as cluster:
        environment = cluster.environment | dask_cluster.stage_package(build, python, cluster.directory)
        environment |= {"PYTHONPATH": f"{environment['PYTHONPATH']}:{tests}:{HERE}", "CLUSTER_SECRET": secrets.token_urlsafe(32),
                        "PYTHONPYCACHEPREFIX": f"{cluster.directory}/compiled", "TMPDIR": tempfile.mkdtemp(dir=cluster.directory)}
        surprises = [line for executor in EXECUTORS for line in check(python, environment | {"EXECUTOR": executor})]
    if surprises:
        raise local_mesos.Failure(f"{len(surprises)} outcomes differ from {DIFFERENCES.name}:\n" + "\n".join(surprises))

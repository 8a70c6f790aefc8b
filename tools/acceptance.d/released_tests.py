"""All system, Python and Go tests of the last release run against this build; see tests/released."""
from __future__ import annotations

import concurrent.futures
import os
import pathlib
import subprocess
import sys

import installation
import steps
import upgrade_release
from local_mesos import Failure


def passes(build: pathlib.Path, suite: list[str], shows_failure: bool) -> bool:
    command = [sys.executable, str(steps.ROOT / "tests/released/run_released.py"), str(build), *suite]
    done = subprocess.run(["timeout", "1800", *command], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False)
    verdict = {0: "passed", 77: "skipped"}.get(done.returncode, "failed")
    if verdict == "failed" and shows_failure:
        print(done.stdout[-6000:])
    print(f"{' '.join(suite)}: {verdict}\n", end="", flush=True)
    return verdict != "failed"


def run(build: pathlib.Path, _cache: installation.Cache) -> None:
    upgrade_release.require_commit()
    if not (build / "tests/system/cluster_first").exists():
        raise Failure(f"{build} is no complete build: run tools/test")
    names = subprocess.check_output(["git", "ls-tree", "--name-only", f"{upgrade_release.COMMIT}:tests/system"],
                                    cwd=steps.ROOT, text=True).split()
    suites = [["python"], ["go"], *(["system", name] for name in names if name.startswith("test_"))]
    with concurrent.futures.ThreadPoolExecutor(2 * len(os.sched_getaffinity(0))) as pool:
        verdicts = list(pool.map(lambda suite: passes(build, suite, False), suites))
    # As in tools/test, a failure is repeated alone.
    if failed := [suite[-1] for suite, passed in zip(suites, verdicts) if not passed and not passes(build, suite, True)]:
        raise Failure(", ".join(failed))

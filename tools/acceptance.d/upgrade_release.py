"""Builds the last release from this repository's history, once, in the acceptance cache."""
from __future__ import annotations

import fcntl
import os
import pathlib
import shutil
import subprocess

import installation
import local_mesos

ROOT = pathlib.Path(__file__).resolve().parents[2]
COMMIT = (ROOT / "tests/golden/commit.txt").read_text().strip()
NAME = COMMIT[:8]
PROGRAMS = ("cluster", "cluster-supervisor")
SHARDS = "examples/sqlite_shards"
SHORT_BUILD = ("-DCLUSTER_UNITY=ON", "-DCMAKE_CXX_FLAGS=-O0", "-DCLUSTER_COLD_FLAGS=", "-DCLUSTER_WERROR=OFF")
# That release was built with Debian's compiler, and Cap'n Proto's headers keep it from building with a newer one.
ITS_COMPILER = ("-DCMAKE_C_COMPILER=/usr/bin/gcc", "-DCMAKE_CXX_COMPILER=/usr/bin/g++")
SQLITE_HEADER = pathlib.Path("/usr/include/sqlite3.h")


def build(cache: installation.Cache) -> pathlib.Path:
    """Returns a directory that has the release's programs at the same paths as a build directory.

    It includes SHARDS if SQLite is installed, so that all runs share one build.
    """
    examples = [SHARDS] if SQLITE_HEADER.exists() else []
    release = cache.path.resolve() / f"release-{NAME}"
    cache.path.mkdir(parents=True, exist_ok=True)
    with open(release.with_suffix(".lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not all((release / one).exists() for one in ("apps", *examples)):
            require_commit()
            shutil.rmtree(release, ignore_errors=True)
            source = release.with_suffix(".source")
            # The rename comes last, so an interrupted build leaves no release.
            compile_in(source, *examples).rename(release)
            shutil.rmtree(source)
    return release


def require_commit() -> None:
    installation.require(git="git", cmake="cmake", ninja="ninja-build")
    found = subprocess.run(["git", "cat-file", "-e", COMMIT], cwd=ROOT, capture_output=True, check=False)
    if found.returncode != 0:
        raise installation.Missing(f"the last release, commit {NAME}, is not in the git history of {ROOT}; "
                                   "use a full clone, or run `git fetch --unshallow` in a shallow one")


def compile_in(source: pathlib.Path, *examples: str) -> pathlib.Path:
    """Returns a directory below `source` that has only the programs."""
    shutil.rmtree(source, ignore_errors=True)
    source.mkdir()
    log = source / "build.log"
    print(f"building release {NAME}, which takes up to 30 minutes of processor time; log: {log}", flush=True)
    jobs = os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or str(len(os.sched_getaffinity(0)))
    for command in (["git", "-C", str(ROOT), "archive", "--output", str(source / "source.tar"), COMMIT],
                    ["tar", "-xf", "source.tar"],
                    ["cmake", "--preset", "dev", *SHORT_BUILD, *ITS_COMPILER],
                    ["ninja", "-C", "build/dev", "-j", jobs, "cluster_program", *examples]):
        with open(log, "ab") as output, subprocess.Popen(command, cwd=source, stdout=output, stderr=output) as process:
            try:
                code = process.wait()
            finally:
                process.terminate()  # After an interruption, ninja stops its compilers.
        if code != 0:
            raise local_mesos.Failure(f"{log.read_text(errors='replace')[-3000:]}\nrelease {NAME}, which needs "
                                      f"Debian 12, does not build: {' '.join(command)}: exit code {code}")
    result = source / "programs"
    for program in (*(f"apps/cluster/{name}" for name in PROGRAMS), *examples):
        (result / program).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source / "build/dev" / program, result / program)
    return result

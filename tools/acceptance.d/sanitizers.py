"""The unit tests and the simulator under ASan and UBSan, in build/asan. CXX chooses the compiler of a new build."""
from __future__ import annotations

import os
import pathlib

import installation
import steps

SEEDS = "1..10"


def run(_build: pathlib.Path, _cache: installation.Cache) -> None:
    os.environ.setdefault("ASAN_OPTIONS", "detect_leaks=1:detect_stack_use_after_return=1")
    os.environ.setdefault("UBSAN_OPTIONS", "print_stacktrace=1")
    build = steps.ROOT / "build/asan"
    cores = len(os.sched_getaffinity(0))
    unity = [] if (build / "CMakeCache.txt").exists() else ["-DCLUSTER_UNITY=ON"]
    steps.run("configuring", "cmake", "--preset", "asan", *unity)
    programs = steps.unit_programs(steps.run("listing the tests", "ninja", "-C", build, "-t", "targets", "all"))
    if not programs:
        raise installation.Missing("Catch2 is not installed: run tools/setup")
    steps.run("building", "ninja", "-C", build, "-k", "0", "-j", str(cores), "cluster_program", *programs)
    steps.run(f"the simulator, seeds {SEEDS} of each workload", build / "apps/cluster/cluster", "sim", "--workload",
              "all", "--seeds", SEEDS, "--jobs", str(cores))
    steps.print_summary(steps.run("the unit tests", "ctest", "--test-dir", build, "-R", "^unit_", "--no-tests=error",
                                  "--output-on-failure", "-j", str(2 * cores)))

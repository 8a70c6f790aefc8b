"""Builds and runs tests with a sanitizer's preset. CXX chooses the compiler of a new build."""
from __future__ import annotations

import os

import installation
import steps

CORES = len(os.sched_getaffinity(0))


class SanitizedBuild:
    def __init__(self, preset: str) -> None:
        os.environ.setdefault("ASAN_OPTIONS", "detect_leaks=1:detect_stack_use_after_return=1")
        os.environ.setdefault("UBSAN_OPTIONS", "print_stacktrace=1")
        os.environ.setdefault("TSAN_OPTIONS", "second_deadlock_stack=1")
        self.path = steps.ROOT / "build" / preset
        unity = [] if (self.path / "CMakeCache.txt").exists() else ["-DCLUSTER_UNITY=ON"]
        steps.run("configuring", "cmake", "--preset", preset, *unity)
        self.targets = steps.run("listing the tests", "ninja", "-C", self.path, "-t", "targets", "all")
        if not steps.unit_programs(self.targets):
            raise installation.Missing("Catch2 is not installed: run tools/setup")

    def compile(self, *targets: str) -> None:
        steps.run("building", "ninja", "-C", self.path, "-k", "0", "-j", str(CORES), *targets)

    def test(self, what: str, pattern: str) -> None:
        steps.print_summary(steps.run(what, "ctest", "--test-dir", self.path, "-R", pattern, "--no-tests=error",
                                      "--output-on-failure", "-j", str(2 * CORES)))

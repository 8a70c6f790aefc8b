"""The unit tests and the simulator under ASan and UBSan, in build/asan."""
from __future__ import annotations

import pathlib

import installation
import steps
from sanitized_build import CORES, SanitizedBuild

SEEDS = "1..10"


def run(_build: pathlib.Path, _cache: installation.Cache) -> None:
    build = SanitizedBuild("asan")
    build.compile("cluster_program", *steps.unit_programs(build.targets))
    steps.run(f"the simulator, seeds {SEEDS} of each workload", build.path / "apps/cluster/cluster", "sim", "--workload",
              "all", "--seeds", SEEDS, "--jobs", str(CORES))
    build.test("the unit tests", "^unit_")

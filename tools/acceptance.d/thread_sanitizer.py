"""The unit tests of the parts that have threads, under TSan, in build/tsan."""
from __future__ import annotations

import pathlib

import installation
from sanitized_build import SanitizedBuild

THREADED = ("agentlib", "backups", "client", "embedding", "executor", "gateway_web", "hosting", "http", "images", "net",
            "node", "proxy", "registry", "replog", "runtime", "scheduler", "shards", "v1client", "work")


def run(_build: pathlib.Path, _cache: installation.Cache) -> None:
    build = SanitizedBuild("tsan")
    build.compile("cluster_program", *(f"unit_{part}" for part in THREADED))
    build.test("the unit tests", f"^unit_({'|'.join(THREADED)}): ")

"""The unit tests of the parts that have threads, under TSan, in build/tsan."""
from __future__ import annotations

import pathlib

import installation
from sanitized_build import SanitizedBuild

THREADED = ("admin", "agentlib", "backups", "calls", "client", "copies", "documents", "embedding", "executor", "forming",
            "functions", "gateway_web", "history", "hosting", "http", "images", "migration", "net", "node", "pki", "proxy", "registry", "replog",
            "runtime", "scheduler", "shards", "testing", "v1client", "work")


def run(_build: pathlib.Path, _cache: installation.Cache) -> None:
    build = SanitizedBuild("tsan")
    build.compile(*(f"unit_{part}" for part in THREADED))
    build.test("the unit tests", f"^unit_({'|'.join(THREADED)}):")

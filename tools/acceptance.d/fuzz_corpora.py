"""Each fuzz target's corpus and seeded inputs under ASan and UBSan, in build/asan."""
from __future__ import annotations

import pathlib
import re

import installation
from sanitized_build import SanitizedBuild


def run(_build: pathlib.Path, _cache: installation.Cache) -> None:
    build = SanitizedBuild("asan")
    build.compile(*re.findall(r"^(\w+_fuzz):", build.targets, re.MULTILINE))
    build.test("the fuzz targets", "^fuzz: ")

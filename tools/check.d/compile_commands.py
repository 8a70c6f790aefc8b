"""Reads a build's compile_commands.json by source, also where a unity build compiles several sources as one."""
from __future__ import annotations

import json
import pathlib
import re
from collections.abc import Iterator

UNITY_SOURCE = re.compile(r'^#include "([^"]+)"', re.M)


def is_unity(entry: dict[str, str]) -> bool:
    return "/Unity/" in entry["file"]


def read(database: pathlib.Path) -> Iterator[tuple[str, dict[str, str]]]:
    """Yields the path of each source with the entry that compiles it."""
    for entry in json.loads(database.read_text(encoding="utf-8")):
        file = entry["file"]
        for source in UNITY_SOURCE.findall(pathlib.Path(file).read_text(encoding="utf-8")) if is_unity(entry) else [file]:
            yield source, entry

#!/usr/bin/env python3
"""Reads tests/quick.txt, which names the tests near each folder. `quick_table.py ROOT` checks that table."""
from __future__ import annotations

import os
import pathlib
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "check.d"))
import tree  # noqa: E402

TABLE = "tests/quick.txt"
BELOW = "/**"


def read(root: str) -> dict[str, list[str]]:
    """Returns the tests of each folder or file. An indented line continues the line before it."""
    text = re.sub(r"\n[ \t]+", " ", re.sub(r"#.*", "", tree.read(root, TABLE)))
    entries: dict[str, list[str]] = {}
    for line in text.splitlines():
        places, _, tests = line.partition(" : ")
        for place in places.split():
            entries.setdefault(place, []).extend(tests.split())
    return entries


def place_of(path: str, entries: dict[str, list[str]]) -> str | None:
    """Returns the nearest entry that covers a file."""
    folders = [str(folder) for folder in pathlib.PurePath(path).parents]
    return next((place for place in (path, folders[0], *(folder + BELOW for folder in folders)) if place in entries), None)


def check(root: str) -> list[str]:
    entries = read(root)
    folders = {os.path.dirname(path) or "." for path in tree.files(root) if place_of(path, entries) is None}
    problems = [f"{TABLE}: {folder} has no entry; add a line `{folder} : TEST...`" for folder in sorted(folders)]
    for place, tests in entries.items():
        if not os.path.exists(os.path.join(root, place.removesuffix(BELOW))):
            problems.append(f"{TABLE}: {place} does not exist")
        if not tests:
            problems.append(f"{TABLE}: {place} has no tests; the form is `FOLDER... : TEST...`")
    return problems


if __name__ == "__main__":
    sys.exit(tree.report(check(sys.argv[1])))

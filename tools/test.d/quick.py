"""Selects the tests that lie near changed files, for `tools/test --quick`.

  quick.py targets BUILD REVISION   takes the changed sources out of their unity groups, and prints what to build
  quick.py tests BUILD REVISION     after that build, prints an argument for `ctest -I` for each round of tests

Near a file are the tests that tests/quick.txt names for it, and those that are made of it.
"""
from __future__ import annotations

import dataclasses
import fnmatch
import json
import os
import pathlib
import re
import sys
from typing import Any

import affected
import durations
import quick_table

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "check.d"))
import compile_commands  # noqa: E402

# Longer cases of the programs in the table are left to the complete run.
CASE_SECONDS_MAX = 3
# The files of these folders make their own tests.
OWN_PROGRAMS = ("tests/", "examples/", "bench/")


@dataclasses.dataclass
class Test:
    number: int
    name: str
    command: list[str]  # Empty if its program is not built.
    paths: set[str]  # Its words, and the values of its environment.


def tests_of(build: str) -> list[Test]:
    def test_of(number: int, test: dict[str, Any]) -> Test:
        variables = [word for one in test.get("properties", []) if one["name"] == "ENVIRONMENT" for word in one["value"]]
        command = test.get("command", [])
        return Test(number, test["name"], command, {*command, *(word.partition("=")[2] for word in variables)})

    listed = json.loads(affected.output_of("ctest", "--test-dir", build, "--show-only=json-v1"))["tests"]
    return [test_of(number, test) for number, test in enumerate(listed, 1)]


def unknown_words(words: set[str], tests: list[Test]) -> list[str]:
    names = [test.name for test in tests]
    programs = {os.path.basename(test.command[0]) for test in tests if test.command}
    return sorted(word for word in words - programs if not fnmatch.filter(names, word))


def targets_by_source(build: str) -> dict[str, str]:
    return {os.path.relpath(source): re.findall(r"CMakeFiles/([^/]+)\.dir/", entry["command"])[-1]
            for source, entry in compile_commands.read(pathlib.Path(build, "compile_commands.json"))}


def separate(build: str, changed: set[str]) -> None:
    """Adds to the lists of cmake/unity.cmake. A file stays there until a complete run, even if it is committed."""
    cache = pathlib.Path(build, "CMakeCache.txt").read_text(encoding="utf-8")
    edited, added = (set("".join(re.findall(rf"^{name}:\w+=(.*)", cache, re.M)).split(";")) - {""}
                     for name in ("CLUSTER_EDITED", "CLUSTER_ADDED"))
    if sources := {name for name in changed if name.endswith(".cpp") and os.path.exists(name)} - edited - added:
        known = targets_by_source(build).keys()
        affected.output_of("cmake", f"-DCLUSTER_EDITED={';'.join(sorted(edited | (sources & known)))}",
                           f"-DCLUSTER_ADDED={';'.join(sorted(added | (sources - known)))}", build)
    affected.output_of("ninja", "-C", build, "build.ninja")  # Finds new tests.


def common_start(one: str, other: str) -> int:
    return next((i for i, (a, b) in enumerate(zip(one, other)) if a != b), min(len(one), len(other)))


class Selection:
    def __init__(self, build: str, changed: set[str]) -> None:
        self.build = build
        self.tests = tests_of(build)
        self.outputs = {line.rpartition(": ")[0]
                        for line in affected.output_of("ninja", "-C", build, "-t", "targets", "all").splitlines()}
        sources = targets_by_source(build)
        self.compiled = {sources[name] for name in changed & sources.keys()}
        own = {name for name in changed if name.startswith(OWN_PROGRAMS) and name.endswith(affected.COMPILED)}
        # A header belongs to the source with the most similar path.
        self.own_programs = {sources[max(sources, key=lambda source: common_start(source, name))]
                             for name in own}
        self.scripts = {os.path.abspath(name) for name in changed if name.startswith(OWN_PROGRAMS)}
        self.scripts &= {path for test in self.tests for path in test.paths}
        entries = quick_table.read(".")
        self.words = {word for name in changed - own if os.path.abspath(name) not in self.scripts
                      for word in entries.get(quick_table.place_of(name, entries) or "", [])}
        self.edited_text = "".join(pathlib.Path(name).read_text(encoding="utf-8", errors="replace") for name in changed
                                   if name.startswith("tests/") and name.endswith(".cpp") and os.path.exists(name))

    def named_tests(self) -> list[Test]:
        """Returns the tests that the table names, and the scripts that have changed."""
        patterns = [word for word in self.words if word not in self.outputs]
        return [test for test in self.tests if test.paths & self.scripts
                or any(fnmatch.fnmatchcase(test.name, pattern) for pattern in patterns)]

    def program_tests(self) -> list[Test]:
        programs = {*self.own_programs, *(self.words & self.outputs)}
        return [test for test in self.tests
                if any(word.startswith(self.build + "/") and os.path.basename(word) in programs for word in test.command)]

    def targets(self) -> set[str]:
        files = {os.path.relpath(path, self.build) for test in self.named_tests() + self.program_tests()
                 for path in test.paths if path.startswith(self.build + "/")}
        return ({*self.words, *files} & self.outputs) | self.compiled | self.own_programs

    def is_short_or_edited(self, test: Test, seconds: dict[str, int]) -> bool:
        is_case = test.command[0].startswith(self.build + "/")
        return (not is_case or seconds.get(test.name, 0) <= CASE_SECONDS_MAX
                or test.name.partition(": ")[2][:40] in self.edited_text)

    def rounds(self) -> list[set[int]]:
        """Cases of programs come first, because a system test that fails often waits for its deadline."""
        seconds, near = durations.read(), self.program_tests()
        short = [test for test in near if self.is_short_or_edited(test, seconds)]
        if len(short) < len(near):
            print(f"{len(near) - len(short)} long cases are left to the complete run", file=sys.stderr)
        for word in unknown_words(self.words, self.tests):
            print(f"{quick_table.TABLE} names {word}, for which this build has no test", file=sys.stderr)
        first = {test.number for test in short}
        return [first, {test.number for test in self.named_tests()} - first]


def main(step: str, build: str, revision: str) -> None:
    build = os.path.realpath(build)
    changed = affected.changed_files(revision)
    if not changed:
        sys.exit(f"no file differs from {revision}; --quick={revision}~1 tests the commit before")
    if step == "targets":
        separate(build, changed)
        print(*sorted(Selection(build, changed).targets()))
    else:
        for numbers in filter(None, Selection(build, changed).rounds()):
            print("0,0,0", *sorted(numbers), sep=",")


if __name__ == "__main__":
    main(*sys.argv[1:])

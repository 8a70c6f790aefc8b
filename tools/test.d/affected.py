"""Selects the tests that a change can affect, for `tools/test --changed`: `affected.py BUILD REVISION`.

It prints an argument for `ctest -I`, or nothing if no test is affected. The build must be up to date, because ninja
tells which programs contain a changed file. Where that gives no answer, more tests are selected rather than fewer.
"""
from __future__ import annotations

import collections
import json
import os
import pathlib
import re
import subprocess
import sys
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "check.d"))
import tree  # noqa: E402

COMPILED = (".cpp", ".hpp", ".inc", ".c", ".h", ".capnp", ".proto")


def output_of(*command: str) -> str:
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def changed_files(revision: str) -> set[str]:
    return tree.changed_files(".", revision) or set()


def users_of_files(build: str) -> dict[str, set[str]]:
    """Maps each file to those that are built directly from it. Paths are absolute."""
    users = collections.defaultdict(set)

    def paths(words: str) -> list[str]:
        return [os.path.normpath(os.path.join(build, re.sub(r"\$(.)", r"\1", word)))
                for word in re.findall(r"(?:\$.|[^ |])+", words)]

    rules = pathlib.Path(build, "build.ninja").read_text(encoding="utf-8")
    for outputs, inputs in re.findall(r"^build (.*?)(?<!\$): \S+(.*)", rules, re.M):
        for source in paths(inputs.partition("||")[0]):
            users[source].update(paths(outputs))
    target = ""
    for line in output_of("ninja", "-C", build, "-t", "deps").splitlines():
        if not line.startswith(" "):
            target = os.path.join(build, line.partition(": #deps")[0])
        elif not line.lstrip().startswith("/usr/include/"):
            users[os.path.normpath(os.path.join(build, line.strip()))].add(target)
    return users


def built_from(path: str, users: dict[str, set[str]]) -> set[str]:
    reached, pending = {path}, [path]
    while pending:
        new = users.get(pending.pop(), set()) - reached
        reached |= new
        pending += new
    return reached


def is_imported(name: str) -> bool:
    pattern = rf"(from|import) {pathlib.Path(name).stem}\b"
    return subprocess.run(["git", "grep", "--untracked", "-qE", pattern, "--", "*.py"], check=False).returncode == 0


def affected_tests(build: str, changed: set[str], tests: list[dict[str, Any]]) -> set[int]:
    """Returns the tests' numbers, which begin at 1."""
    commands = {number: test.get("command", [""]) for number, test in enumerate(tests, 1)}
    scripts = {number for number, command in commands.items() if not command[0].startswith(build + "/")}
    users = users_of_files(build)
    selected: set[int] = set()
    for name in changed:
        files = built_from(os.path.abspath(name), users)
        direct = {number for number, command in commands.items() if files.intersection(command)}
        is_own = name.startswith("tests/") and direct and not (name.endswith(".py") and is_imported(name))
        if is_own:
            selected |= direct
        elif name.endswith(".py"):
            selected |= direct | scripts
        elif name.endswith(COMPILED) and len(files) > 1 and not any(f.endswith("-supervisor") for f in files):
            selected |= direct | scripts  # Scripts may start any program.
        else:  # Any test may read a data file or start the supervisor.
            return set(commands)
    return selected


def main(build: str, revision: str) -> None:
    build = os.path.realpath(build)
    tests = json.loads(output_of("ctest", "--test-dir", build, "--show-only=json-v1"))["tests"]
    if numbers := affected_tests(build, changed_files(revision), tests):
        print("0,0,0", *sorted(numbers), sep=",")


if __name__ == "__main__":
    main(*sys.argv[1:])

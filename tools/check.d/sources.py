#!/usr/bin/env python3
"""Checks that each source compiles alone, in a build that compiles several of them as one.

There a source can use what an earlier one has declared or included, which breaks every other build.
"""
import concurrent.futures
import os
import pathlib
import shlex
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import compile_commands
import tree


def problems_of(entry: dict[str, str], source: str) -> list[str]:
    words = shlex.split(entry["command"])
    # Only sources that are compiled as one may shadow names.
    flags = [word for word in words[:words.index("-o")] if word != "-Wno-shadow"]
    done = subprocess.run([*flags, "-fsyntax-only", source], cwd=entry["directory"], capture_output=True, text=True)
    if done.returncode == 0:
        return []
    errors = [line for line in done.stderr.splitlines() if "error" in line]
    return [f"{source}: does not compile alone: {errors[0] if errors else done.stderr}"]


def check(build: str) -> list[str]:
    commands = os.path.join(build, "compile_commands.json")
    if not os.path.exists(commands):
        return [f"{commands} is missing: run tools/test first"]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = [pool.submit(problems_of, entry, source) for source, entry in compile_commands.read(pathlib.Path(commands))
                   if compile_commands.is_unity(entry) and source.endswith(".cpp")]
    return [problem for result in results for problem in result.result()]


if __name__ == "__main__":
    sys.exit(tree.report(check(sys.argv[1])))

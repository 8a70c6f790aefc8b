#!/usr/bin/env python3
"""Checks that each source compiles alone, in a build that compiles several of them as one.

There a source can use what an earlier one has declared or included, which breaks every other build.
`sources.py BUILD` checks all sources, and `sources.py BUILD ROOT` those that differ from the commit in tidy.PASSED_FILE.
Of those, a source that has passed is checked again when it changes.
"""
import concurrent.futures
import os
import pathlib
import shlex
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import compile_commands
import tidy
import tree


def problems_of(entry: dict[str, str], source: str, stamp: pathlib.Path | None) -> list[str]:
    words = shlex.split(entry["command"])
    # Only sources that are compiled as one may shadow names.
    flags = [word for word in words[:words.index("-o")] if word != "-Wno-shadow"]
    done = subprocess.run([*flags, "-fsyntax-only", source], cwd=entry["directory"], capture_output=True, text=True)
    if done.returncode == 0:
        if stamp:
            stamp.touch()
        return []
    errors = [line for line in done.stderr.splitlines() if "error" in line]
    return [f"{source}: does not compile alone: {errors[0] if errors else done.stderr}"]


def check(build: str, only: dict[str, pathlib.Path] | None = None) -> list[str]:
    """`only` selects sources, and gives each the file to create if it passes."""
    commands = os.path.join(build, "compile_commands.json")
    if not os.path.exists(commands):
        return [f"{commands} is missing: run tools/test first"]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        results = [pool.submit(problems_of, entry, source, (only or {}).get(os.path.realpath(source)))
                   for source, entry in compile_commands.read(pathlib.Path(commands))
                   if compile_commands.is_unity(entry) and source.endswith(".cpp")
                   and (only is None or os.path.realpath(source) in only)]
    return [problem for result in results for problem in result.result()]


def check_edited(build: str, root: str) -> list[str]:
    changed = tree.changed_files(root, tree.read(root, tidy.PASSED_FILE).strip())
    if changed is None or not os.path.exists(os.path.join(build, "compile_commands.json")):
        tree.skip(f"it needs git, the commit in {tidy.PASSED_FILE}, and the build {build}")
        return []
    top = pathlib.Path(root).resolve()
    stamps = {str(top / name): tidy.stamp_of("edited", b"", top, top / name)
              for name in changed & {*tree.cpp_files_to_check(root)}}
    return check(build, {source: stamp for source, stamp in stamps.items() if not stamp.exists()})


if __name__ == "__main__":
    sys.exit(tree.report(check_edited(*sys.argv[1:]) if sys.argv[2:] else check(sys.argv[1])))

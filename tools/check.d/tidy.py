#!/usr/bin/env python3
"""Runs clang-tidy on the C++ files that were added after tree.BASELINE: `tidy.py ROOT BUILD`.

Each file is checked with the definitions and include paths of the nearest source of the build. Files that a unity
build compiles together are checked together, because parsing their includes takes most of the time. A file that has
passed is checked again when it, .clang-tidy or the version of clang-tidy changes. The results are kept in the user's
cache directory, so a fresh clone has them too. The files of the commit in PASSED_FILE have passed with its .clang-tidy.
"""
import concurrent.futures
import hashlib
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import compile_commands
import tree

PROGRAM = shutil.which("clang-tidy-22") or shutil.which("clang-tidy")
# It names a commit for which the checks `tidy` and `edited` have passed.
PASSED_FILE = "tools/check.d/tidy_passed.txt"


def commands_by_source(database: pathlib.Path) -> dict[str, str]:
    return {os.path.realpath(source): entry["command"] for source, entry in compile_commands.read(database)
            if source.endswith(".cpp")}


def nearest_command(path: pathlib.Path, commands: dict[str, str]) -> str:
    return commands[max(commands, key=lambda source: len(os.path.commonpath([source, path])))]


def flags_of(command: str) -> list[str]:
    """Leaves out gcc's warnings, optimizations and precompiled headers, which clang rejects."""
    words = shlex.split(command)
    return [word for previous, word in zip(words, words[1:])
            if word.startswith(("-D", "-I", "-isystem", "-std=")) or previous == "-isystem"]


def problems_of(program: str, config: pathlib.Path, command: str,
                stamps: dict[pathlib.Path, pathlib.Path]) -> list[str]:
    """Checks the files as one translation unit, and touches their stamps if they pass."""
    path, *others = stamps
    shown = "^(" + "|".join(re.escape(str(file)) for file in stamps) + ")$"
    unit = stamps[path].with_suffix(f".{os.getpid()}.cpp")
    unit.write_text("".join(f'#include "{file}"  // NOLINT\n' for file in stamps))
    done = subprocess.run([program, "--quiet", f"--config-file={config}", f"--header-filter={shown}", str(unit), "--",
                           "-w", *flags_of(command)], capture_output=True, text=True, check=False)
    unit.unlink()
    errors = [line for line in done.stdout.splitlines() if ": error: " in line]
    if others and any("clang-diagnostic-error" in line for line in errors):  # They do not compile together.
        return [line for file, stamp in stamps.items() for line in problems_of(program, config, command, {file: stamp})]
    if missing := re.search(r"'[^']+' file not found", done.stdout):  # Not generated yet, or not installed.
        tree.skip(f"{path}: {missing[0]}")
        return []
    if done.returncode == 0:
        for stamp in stamps.values():
            stamp.touch()
        return []
    return errors or [f"{path}: clang-tidy failed: {done.stderr[-1000:]}"]


def unchecked_files(root: str) -> set[str]:
    names = set(tree.cpp_files_to_check(root))
    if os.path.exists(os.path.join(root, PASSED_FILE)):
        changed = tree.changed_files(root, tree.read(root, PASSED_FILE).strip())
        if changed is not None and ".clang-tidy" not in changed:
            names &= changed
    return names & set(tree.added_files(root, "clang-tidy")) if names else names


def stamp_of(check_name: str, settings: bytes, top: pathlib.Path, path: pathlib.Path) -> pathlib.Path:
    """Returns the file in the user's cache directory that exists if these contents of `path` have passed."""
    cache = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "libcluster" / check_name
    cache.mkdir(parents=True, exist_ok=True)
    return cache / hashlib.sha256(settings + bytes(path.relative_to(top)) + path.read_bytes()).hexdigest()


def check(root: str, build: str) -> list[str]:
    top = pathlib.Path(root).resolve()
    paths = [top / name for name in sorted(unchecked_files(root))]
    if not paths:
        return []
    database = top / build / "compile_commands.json"
    if PROGRAM is None or not database.exists():
        tree.skip(f"there is no {database}: run tools/test" if PROGRAM else "clang-tidy is not installed")
        return []
    commands = commands_by_source(database)
    settings = subprocess.check_output([PROGRAM, "--version"]) + (top / ".clang-tidy").read_bytes()
    groups: dict[str, dict[pathlib.Path, pathlib.Path]] = {}
    for path in paths:
        stamp = stamp_of("tidy", settings, top, path)
        if not stamp.exists():
            groups.setdefault(nearest_command(path, commands), {})[path] = stamp
    with concurrent.futures.ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        results = [pool.submit(problems_of, PROGRAM, top / ".clang-tidy", command, stamps)
                   for command, stamps in groups.items()]
    return [problem for result in results for problem in result.result()]


if __name__ == "__main__":
    sys.exit(tree.report(check(*sys.argv[1:])))

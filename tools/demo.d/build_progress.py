#!/usr/bin/env python3
"""Builds a target and shows the remaining time: build_progress.py BUILD TARGET LOG

Ninja's output goes to LOG. A terminal gets one line that changes, anything else a line for each tenth of the work.
The estimate scales the recorded cost of the remaining objects by this machine's pace so far.
After a build without the compiler's cache, `build_progress.py --record BUILD` rewrites costs.txt.
"""
from __future__ import annotations

import os
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

COSTS = pathlib.Path(__file__).with_name("costs.txt")
COMPILED = re.compile(r"^\[\d+/\d+\] Building \w+ object (\S+)$", re.M)


class Estimate:
    def __init__(self, objects: list[str], costs: dict[str, float], jobs: int) -> None:
        usual = statistics.median(costs.values())
        self.left = {name: costs.get(name, usual) for name in objects}
        self.total = sum(self.left.values())
        # When one object is finished, those of the other jobs are half done on average.
        self.under_way = (jobs - 1) * self.total / max(len(objects), 1) / 2

    def finish(self, name: str) -> None:
        self.left.pop(name, None)

    def share(self) -> float:
        return 1 - sum(self.left.values()) / self.total if self.total else 1

    def seconds_left(self, elapsed: float) -> float:
        done = self.share() * self.total + self.under_way
        return max(self.total - done, 0) * elapsed / done if done else 0


def remaining(seconds: float) -> str:
    if seconds < 60:
        return "less than a minute"
    minutes = round(seconds / 60)
    return f"about {minutes} minute{'s' if minutes > 1 else ''}"


def record(build: str) -> None:
    rows = [line.split("\t") for line in pathlib.Path(build, ".ninja_log").read_text().splitlines()[1:]]
    costs = {name: (int(end) - int(begin)) / 1000 for begin, end, _, name, _ in rows if name.endswith((".o", "ch"))}
    COSTS.write_text("".join(f"{name} {max(seconds, 0.1):.1f}\n" for name, seconds in sorted(costs.items())))


def recorded_costs() -> dict[str, float]:
    return {name: float(seconds) for name, seconds in map(str.split, COSTS.read_text().splitlines())}


def objects_to_build(build: str, target: str) -> list[str]:
    # With the original file, a dry run ends at the step that regenerates it.
    with tempfile.NamedTemporaryFile() as copy:
        shutil.copyfile(f"{build}/build.ninja", copy.name)
        return COMPILED.findall(subprocess.check_output(["ninja", "-C", build, "-f", copy.name, "-n", target], text=True))


def main(build: str, target: str, log_path: str) -> int:
    os.environ.pop("NINJA_STATUS", None)
    jobs = int(os.environ.get("CMAKE_BUILD_PARALLEL_LEVEL") or len(os.sched_getaffinity(0)))
    estimate = Estimate(objects_to_build(build, target), recorded_costs(), jobs)
    is_terminal = sys.stdout.isatty()
    began = time.monotonic()
    last_tenth = 0
    with open(log_path, "a", encoding="utf-8") as log, subprocess.Popen(
            ["ninja", "-C", build, f"-j{jobs}", target], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            errors="replace") as ninja:
        for line in ninja.stdout or ():
            log.write(line)
            if not (step := COMPILED.match(line)):
                continue
            estimate.finish(step[1])
            elapsed = time.monotonic() - began
            text = f"built {estimate.share():.0%}"
            if estimate.left and elapsed > 15:  # Before that, an estimate means nothing.
                text += f", {remaining(estimate.seconds_left(elapsed))} left"
            if is_terminal:
                print(f"\r{text:<70}", end="", flush=True)
            elif int(estimate.share() * 10) > last_tenth:
                last_tenth = int(estimate.share() * 10)
                print(text, flush=True)
    if is_terminal:
        print()
    return ninja.returncode


if __name__ == "__main__":
    if sys.argv[1] == "--record":
        record(sys.argv[2])
    else:
        try:
            sys.exit(main(*sys.argv[1:]))
        except KeyboardInterrupt:
            sys.exit(130)

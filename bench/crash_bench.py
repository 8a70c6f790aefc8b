"""Measures how soon a crashed instance runs again, in an idle cluster and in one that an array keeps full.

    crash_bench.py PROGRAM [ROUNDS]

PROGRAM is the path of `cluster`. In each round (default: 5), a new service of 5 CPUs on an agent of 8 crashes twice in a row.
The time from the first crash to the third start includes 0.6 s of restart delays. It prints the medians as one JSON line.
"""
import json
import os
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

WAIT_MAX = 60


def wait_for(what: str, holds: Callable[[], bool]) -> None:
    until = time.monotonic() + WAIT_MAX
    while not holds():
        if time.monotonic() > until:
            sys.exit(f"crash_bench: {what} did not happen within {WAIT_MAX} s")
        time.sleep(0.1)


class Bench:
    def __init__(self, program: str, folder: Path) -> None:
        self.program = program
        self.folder = folder

    def run(self, *arguments: str) -> str:
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "CLUSTER_DIR": str(self.folder / "c")}
        return subprocess.run([self.program, *arguments], env=environment, stdout=subprocess.PIPE, check=True, text=True).stdout

    def submit(self, **job: object) -> None:
        file = self.folder / "job.json"
        file.write_text(json.dumps({"mem": 32, **job}))
        self.run("submit", str(file))

    def recovery(self, name: str) -> float:
        starts = self.folder / name
        starts.touch()
        self.submit(name=name, kind="service", cpus=5,
                    shell=f"date +%s.%N >> {starts}; [ $(wc -l < {starts}) -ge 3 ] && exec sleep 3600")
        wait_for("the third start", lambda: starts.read_text().count("\n") >= 3)
        self.run("kill", name)
        first, _, third = map(float, starts.read_text().split())
        return third - first


def main() -> None:
    if len(sys.argv) not in (2, 3):
        sys.exit(__doc__)
    rounds = range(int(sys.argv[2]) if len(sys.argv) == 3 else 5)
    with tempfile.TemporaryDirectory() as folder:
        bench = Bench(os.path.abspath(sys.argv[1]), Path(folder))
        try:
            bench.run("up", "--masters", "1", "--agents", "1", "--agent-cpus", "8", "--agent-mem", "2048")
            idle = statistics.median(bench.recovery(f"idle-{number}") for number in rounds)
            bench.submit(name="sweep", array="1-5000", cpus=1, shell="exec sleep $((3 + CLUSTER_INDEX % 4))")
            wait_for("the start of the array", lambda: " running " in bench.run("tasks", "--open", "sweep"))
            full = statistics.median(bench.recovery(f"full-{number}") for number in rounds)
        finally:
            bench.run("down", "--yes")
    print(json.dumps({"bench": "crash", "idle_s": round(idle, 3), "full_s": round(full, 3), "ratio": round(full / idle, 2)}))


if __name__ == "__main__":
    main()

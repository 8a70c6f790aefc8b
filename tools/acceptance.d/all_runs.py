"""Runs acceptance runs one after another. It stores each result at once, so that a later call can resume."""
from __future__ import annotations

import contextlib
import dataclasses
import json
import os
import pathlib
import signal
import subprocess
import time

RUN_SECONDS_MAX = 6 * 3600  # Some runs build the whole project twice.
CLEANUP_SECONDS_MAX = 120


@dataclasses.dataclass
class Outcome:
    result: str = "not run"
    seconds: int = 0
    commit: str = ""
    reason: str = ""


def current_commit() -> str:
    with contextlib.suppress(OSError):
        return subprocess.run(["git", "describe", "--always", "--dirty"], cwd=pathlib.Path(__file__).parent,
                              capture_output=True, text=True, check=False).stdout.strip()
    return ""


def run_one(name: str, command: list[str], log: pathlib.Path) -> Outcome:
    commit, started, code = current_commit(), time.monotonic(), None
    with log.open("wb") as file, subprocess.Popen([*command, name], stdin=subprocess.DEVNULL, stdout=file, stderr=file,
                                                  env=os.environ | {"PYTHONUNBUFFERED": "1"},
                                                  start_new_session=True) as process:
        try:
            with contextlib.suppress(subprocess.TimeoutExpired):
                code = process.wait(RUN_SECONDS_MAX)
        finally:
            process.terminate()  # A run then ends its clusters.
            try:
                process.wait(CLEANUP_SECONDS_MAX)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
    outcome = Outcome({0: "passed", 77: "skipped", None: "timed out"}.get(code, "failed"),
                      round(time.monotonic() - started), commit)
    if code != 0:
        lines = log.read_text(errors="replace").splitlines() or [f"exit code {code}"]
        verdict = f"{name}: {outcome.result}: "
        outcome.reason = next((line for line in lines if line.startswith(verdict)), lines[-1]).removeprefix(verdict)
    return outcome


def table(outcomes: dict[str, Outcome]) -> str:
    rows = [["run", "result", "seconds", "commit", "reason"], ["---"] * 5]
    rows += [[name, one.result, str(one.seconds), one.commit, one.reason[:100].replace("|", "/")]
             for name, one in outcomes.items()]
    widths = [max(map(len, column)) for column in zip(*rows)]
    return "\n".join(f"| {' | '.join(map(str.ljust, row, widths))} |" for row in rows)


def run_all(names: list[str], command: list[str], folder: pathlib.Path, only: list[str] | None = None) -> int:
    """Runs `only`, or else those that have not passed. Returns 0 if all have passed, 77 if the rest was skipped."""
    folder.mkdir(parents=True, exist_ok=True)
    outcomes = {name: Outcome() for name in names}
    for name in names:
        with contextlib.suppress(FileNotFoundError, ValueError):  # An interrupted write counts as not run.
            outcomes[name] = Outcome(**json.loads((folder / f"{name}.json").read_text()))
    try:
        for name in [name for name in names if outcomes[name].result != "passed"] if only is None else only:
            stored, log = folder / f"{name}.json", folder / f"{name}.log"
            print(f"{name} (output in {log})", flush=True)
            stored.unlink(missing_ok=True)
            outcomes[name] = Outcome()
            outcomes[name] = run_one(name, command, log)
            stored.write_text(json.dumps(dataclasses.asdict(outcomes[name])))
    except (KeyboardInterrupt, SystemExit):
        print("interrupted; `tools/acceptance all` resumes")
    results = [one.result for one in outcomes.values()]
    print(table(outcomes))
    print("all:", ", ".join(f"{results.count(result)} {result}" for result in sorted(set(results))))
    if set(results) - {"passed", "skipped"}:
        return 1
    return 77 if "skipped" in results else 0

"""The demo of the library: library_story.py WORDCOUNT DIRECTORY. Exits with 0 only if every check succeeded."""
from __future__ import annotations

import contextlib
import os
import pathlib
import re
import secrets
import signal
import subprocess
import sys
import time

from checks import check, check_words, count_words, end_by_signal, failures, header_files, say
from local_cluster import BASE, PROGRAM, free_ports, kill, processes_below, until

EXAMPLE = "examples/wordcount/wordcount.cpp"
PROGRESS = re.compile(r"^(leader|follower): (\d+) of (\d+) tasks done, (\d+) launched$", re.M)
ADDRESSES = [f"127.0.0.1:{port}" for port in free_ports(3)]


class Copy:
    def __init__(self, index: int) -> None:
        self.name = f"copy {index + 1}"
        self.address = ADDRESSES[index]
        self.output = pathlib.Path(BASE, f"output.{index}")
        self.start()

    def start(self) -> None:
        with self.output.open("wb") as output:
            self.process = subprocess.Popen([PROGRAM, self.address, ",".join(ADDRESSES), "/usr/include"], cwd=BASE,
                                            stdin=subprocess.PIPE, stdout=output, stderr=output, start_new_session=True)

    def text(self) -> str:
        if self.process.poll() is not None:
            raise RuntimeError(f"{self.name} has ended: {self.output.read_text()[-2000:]}")
        return self.output.read_text()

    def progress(self) -> tuple[bool, int, int, int]:
        """Returns whether it leads, and the numbers of finished, all and launched tasks."""
        role, done, total, launched = (PROGRESS.findall(self.text()) or [("", 0, 0, 0)])[-1]
        return role == "leader", int(done), int(total), int(launched)

    def has_result(self) -> bool:
        return "\ndone: " in self.text()

    def kill(self) -> None:
        """Kills it with its tasks, as the failure of its machine would."""
        self.process.kill()
        self.process.wait()
        while tasks := processes_below(f"{BASE}/wordcount.{self.address}"):
            kill(tasks)


def await_leader(copies: list[Copy], done_min: int) -> Copy:
    def leaders() -> list[Copy]:
        return [copy for copy in copies if copy.progress()[0] and copy.progress()[1] >= done_min]

    found: list[Copy] = until(leaders, 120, f"a copy leads, and {done_min} tasks are done")
    return found[0]


def kill_two(copies: list[Copy]) -> Copy:
    """Returns the copy that stays away."""
    first = await_leader(copies, 4)
    _, done, total, _ = first.progress()
    say(f"SIGKILL to {first.name}, which leads, and to its tasks; {done} of {total} tasks are done")
    first.kill()
    at = time.monotonic()
    leader = await_leader([copy for copy in copies if copy is not first], 0)
    say(f"  {leader.name} leads, and the job goes on after {time.monotonic() - at:.1f} s; {first.name} is started again")
    [second] = [copy for copy in copies if copy not in (first, leader)]
    first.start()
    done = leader.progress()[1]
    say(f"SIGKILL to {second.name} and its tasks, and it stays away; {done} of {total} tasks are done")
    second.kill()
    check(done < total, "both were killed in the middle of the job")
    return second


def show_source() -> None:
    source = pathlib.Path(__file__).resolve().parents[2].joinpath(EXAMPLE).read_text()
    [lines] = [part for part in source.split("\n\n") if "Node::open_with" in part]
    print(f"\nThese lines of {EXAMPLE} did it:\n\n{lines}\n")


def main() -> int:
    files = header_files()
    os.environ["CLUSTER_SECRET"] = secrets.token_hex(32)
    say(f"three copies of one program form a cluster from one secret, and count the words of {len(files)} files in /usr/include")
    with contextlib.ExitStack() as cleanup:
        copies = []
        for index in range(3):
            copies.append(Copy(index))
            cleanup.callback(copies[-1].kill)
        lost = kill_two(copies)
        others = [copy for copy in copies if copy is not lost]
        counting = count_words([path for _, path in files], BASE)
        cleanup.callback(lambda: os.killpg(counting.pid, signal.SIGKILL) if counting.poll() is None else None)
        until(lambda: all(copy.has_result() for copy in others), 300, "the two other copies have the result")
        _, done, total, launched = others[0].progress()
        check(done == total, f"all {total} tasks succeeded; {launched - total} ran again because their copy had died")
        check_words(counting, BASE, f"{BASE}/counts.{others[0].address}/reduce")

        lost.start()
        until(lost.has_result, 120, f"{lost.name} has the result")
        check(lost.progress()[3] == launched, f"{lost.name} has returned, and got the result without running anything")
        for copy in copies:  # Each agent removes its cgroups.
            copy.process.communicate(b"\n", timeout=60)
        check(not any(copy.process.returncode for copy in copies) and not processes_below(BASE),
              "all copies have stopped, and no process is left")
    if failures:
        say(f"{len(failures)} checks FAILED: " + "; ".join(failures))
        return 1
    show_source()
    return 0


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, end_by_signal)
    try:
        sys.exit(main())
    except (RuntimeError, subprocess.SubprocessError, OSError) as error:
        say(f"FAILED: {error}")
        sys.exit(1)

"""The demo of the library: library_story.py WORDCOUNT DIRECTORY. Exits with 0 only if every check succeeded."""
from __future__ import annotations

import contextlib
import os
import pathlib
import secrets
import signal
import subprocess
import sys
import time

from checks import check, count_words, end_by_signal, failures, header_files, say
from local_cluster import BASE, PROGRAM, free_ports, until

EXAMPLE = "examples/wordcount/wordcount.cpp"
ADDRESSES = [f"127.0.0.1:{port}" for port in free_ports(3)]
SHARES = 60


class Copy:
    def __init__(self, index: int) -> None:
        self.name = f"copy {index + 1}"
        self.address = ADDRESSES[index]
        self.output = pathlib.Path(BASE, f"output.{index}")
        self.messages = pathlib.Path(BASE, f"messages.{index}")
        self.start()

    def start(self) -> None:
        with self.output.open("wb") as output, self.messages.open("ab") as messages:
            self.process = subprocess.Popen([PROGRAM, self.address, ",".join(ADDRESSES)], cwd=BASE,
                                            stdin=subprocess.PIPE, stdout=output, stderr=messages, start_new_session=True)

    def said(self, text: str) -> int:
        if self.process.poll() not in (None, -signal.SIGKILL):
            raise RuntimeError(f"{self.name} has ended: {self.messages.read_text()[-2000:]}")
        return self.messages.read_text().count(text)

    def submit(self) -> None:
        assert self.process.stdin is not None
        self.process.stdin.write(b"/usr/include\n")
        self.process.stdin.flush()

    def ranking(self) -> list[str]:
        self.submit()
        until(lambda: self.said("done"), 300, f"{self.name} has the result")
        return self.output.read_text().splitlines()

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


def shares_counted(copies: list[Copy]) -> int:
    return sum(copy.said("counted") for copy in copies)


def expected_ranking(counting: subprocess.Popen[bytes]) -> list[str]:
    if counting.wait() != 0:
        raise RuntimeError("the plain pipeline could not count the words")
    lines = pathlib.Path(BASE, "expected").read_text().splitlines()
    return sorted(lines, key=lambda line: (int(line.split()[0]), line.split()[1]), reverse=True)[:1000]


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
        until(lambda: all(copy.said("type a folder") for copy in copies), 120, "the copies have formed a cluster")
        leader, submitter, survivor = sorted(copies, key=lambda copy: copy.said("follows"))
        submitter.submit()
        until(lambda: shares_counted(copies) >= 3, 120, "three shares are counted")
        submitter.kill()
        leader.kill()
        at, counted = time.monotonic(), shares_counted(copies)
        say(f"SIGKILL to {submitter.name}, which has submitted the call, and to {leader.name}, which leads")
        check(counted < SHARES, f"both were killed in the middle of the work: {counted} of {SHARES} shares were counted")
        leader.start()
        say(f"{leader.name} is started again, and nobody submits anything")
        until(lambda: shares_counted(copies) >= SHARES, 300, "the count goes on")
        say(f"  the count has gone on: {SHARES} shares after {time.monotonic() - at:.1f} s")
        counting = count_words([path for _, path in files], BASE)
        cleanup.callback(lambda: os.killpg(counting.pid, signal.SIGKILL) if counting.poll() is None else None)
        ranking = survivor.ranking()
        check(bool(ranking) and ranking == expected_ranking(counting),
              f"the {len(ranking)} most frequent words and their counts are equal to the plain pipeline's")

        submitter.start()
        counted = shares_counted(copies)
        check(submitter.ranking() == ranking and shares_counted(copies) == counted,
              f"{submitter.name} has returned, and got the result without running anything")
        for copy in copies:
            copy.process.communicate(timeout=60)
        check(not any(copy.process.returncode for copy in copies), "all copies have stopped")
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

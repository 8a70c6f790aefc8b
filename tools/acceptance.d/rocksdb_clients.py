"""Talks to the processes of examples/rocksdb, and records and checks what its clients see."""
from __future__ import annotations

import collections.abc
import contextlib
import dataclasses
import json
import pathlib
import random
import select
import subprocess
import threading
import time

from local_mesos import Failure

SECONDS_MAX = 120
KEYS = [f"key{number}" for number in range(5)]


class Process:
    """Answers each line with one that begins with "ok" or "error"."""

    def __init__(self, command: list[str], log: pathlib.Path) -> None:
        self.log = log
        with log.open("a") as file:
            self.process = subprocess.Popen(command, text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=file)

    def send(self, line: str) -> None:
        with contextlib.suppress(BrokenPipeError):  # The missing answer reports it.
            print(line, file=self.process.stdin, flush=True)

    def ask(self, line: str, repeats: bool = False) -> str:
        """Returns what follows "ok"."""
        assert self.process.stdout
        deadline, previous = time.monotonic() + SECONDS_MAX, ""
        while True:
            self.send(line)
            if not select.select([self.process.stdout], [], [], SECONDS_MAX)[0]:
                raise Failure(f"no answer to `{line[:40]}`; see {self.log}")
            answer = self.process.stdout.readline().rstrip("\n")
            if answer.startswith("ok"):
                return answer[3:]
            if not answer or not repeats or time.monotonic() > deadline:
                raise Failure(f"`{line[:40]}`: {answer or 'the process has ended'}; see {self.log}")
            if answer != previous:
                print(f"  repeating `{line[:24]}` after {answer}", flush=True)
            previous = answer
            time.sleep(0.2)

    def end(self) -> None:
        self.process.communicate(timeout=SECONDS_MAX)
        if self.process.returncode != 0:
            raise Failure(f"exit code {self.process.returncode}; see {self.log}")

    def kill(self) -> None:
        if self.process.returncode is None:
            self.process.kill()
            self.process.communicate()


@dataclasses.dataclass
class Call:
    verb: str
    key: str
    value: str
    result: str
    begin: int
    end: int


class History:
    """Each call is repeated under its request id until it succeeds, so every outcome is known."""

    def __init__(self) -> None:
        self.calls: list[Call] = []

    def call(self, process: Process, verb: str, key: str, request: str = "", crashing: Process | None = None) -> str:
        """`crashing` makes the call first, and is killed before its answer is read."""
        begin, value = time.monotonic_ns(), f"{request},"
        line = f"get {key}" if verb == "get" else f"{verb} {request} {key} {value}"
        if crashing:
            crashing.send(line)
            select.select([crashing.process.stdout], [], [], 0.005)
            crashing.kill()
        result = process.ask(line, repeats=True)
        self.calls.append(Call(verb, key, value, result, begin, time.monotonic_ns()))
        return result

    def record(self, start_client: collections.abc.Callable[[], Process], seed: int, stop: threading.Event) -> None:
        chance, client = random.Random(seed), start_client()
        while not stop.wait(chance.uniform(0, 0.04)):
            crashing = None
            if chance.random() < 0.01:
                crashing, client = client, start_client()
            verb = chance.choices(["get", "append", "put"], [4, 5, 1])[0]
            self.call(client, verb, chance.choice(KEYS), f"{chance.getrandbits(64):x}", crashing)
        client.end()

    def check(self, checker: pathlib.Path, file: pathlib.Path) -> None:
        """The last call must be a read."""
        def verdict(calls: list[Call]) -> str:
            text = json.dumps([dataclasses.asdict(call) for call in calls])
            file.write_text(text)
            return subprocess.check_output([checker], input=text, text=True).strip()

        if (found := verdict(self.calls)) != "Ok":
            raise Failure(f"porcupine's verdict on {file} is {found}")
        *earlier, last = self.calls
        stale = next(call.result for call in reversed(earlier)
                     if call.verb == "get" and call.key == last.key and call.result != last.result)
        if (found := verdict([*earlier, dataclasses.replace(last, result=stale)])) != "Illegal":
            raise Failure(f"porcupine's verdict on {file}, which ends with a stale read, is {found}")
        longest = max(call.end - call.begin for call in self.calls) / 1e9
        print(f"{len(self.calls)} calls are linearizable, but not with one stale read; the longest took {longest:.1f} s")

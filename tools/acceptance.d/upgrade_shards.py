"""A sharded log under writes, whose hosts are upgraded one at a time: the release's sqlite_shards on both libraries."""
from __future__ import annotations

import concurrent.futures
import contextlib
import os
import pathlib
import secrets
import subprocess
import threading

import sqlite_shards
import steps
import upgrade_release
from local_mesos import Failure, free_ports, until
from upgrade_workload import expect

HOSTS = (1, 2, 3)
SHARDS = (1, 2)
SPARE_HOST = 4
CLIENT = 0
WRITE_PAUSE_SECONDS = 0.02
SECRET = secrets.token_hex(32)


def rebuild_example(build: pathlib.Path, project: pathlib.Path) -> pathlib.Path:
    """Compiles the release's example with the library of `build`, as its author would for an upgrade."""
    source = subprocess.check_output(["git", "show", f"{upgrade_release.COMMIT}:{upgrade_release.SHARDS}.cpp"], cwd=steps.ROOT)
    (project / "sqlite_shards.cpp").write_bytes(source)
    (project / "CMakeLists.txt").write_text(sqlite_shards.PROJECT)
    steps.build_outside(build, project, "-DASIO=.")
    return project / "build/sqlite_shards"


class Process:
    """Answers each command with one line, at the latest when the example's own timeout has passed."""

    def __init__(self, command: list[str], directory: pathlib.Path) -> None:
        self.process = subprocess.Popen(command, cwd=directory, env=os.environ | {"CLUSTER_SECRET": SECRET}, text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def ask(self, command: str) -> str:
        assert self.process.stdin is not None and self.process.stdout is not None
        print(command, file=self.process.stdin, flush=True)
        answer: str = self.process.stdout.readline().strip()
        if not answer.startswith("ok"):
            raise Failure(f"{self.process.args!r}: {command}: {answer or 'no answer'}")
        return answer[3:]

    def stop(self) -> None:
        self.process.communicate(timeout=60)
        expect(self.process.returncode, 0, f"the exit code of {self.process.args!r}")


class ShardedLog(contextlib.ExitStack):
    """A client of each version increments a counter in each shard, and never repeats a write."""

    def __init__(self, directory: pathlib.Path, old: pathlib.Path, new: pathlib.Path) -> None:
        super().__init__()
        self.directory, self.old, self.new = directory, old, new
        self.ports = [str(port) for port in free_ports(SPARE_HOST)]
        self.hosts: dict[int, Process] = {}
        self.counted: dict[tuple[int, pathlib.Path], list[int]] = {(shard, program): []
                                                                   for shard in SHARDS for program in (old, new)}
        self.writers: list[concurrent.futures.Future[None]] = []
        self.stopping = threading.Event()

    def _start(self, program: pathlib.Path, number: int) -> Process:
        started = Process([str(program), str(number), *self.ports], self.directory)
        self.callback(started.process.kill)
        return started

    def _count(self, client: Process, shard: int, counted: list[int]) -> None:
        while not self.stopping.wait(WRITE_PAUSE_SECONDS):
            counted.append(int(client.ask(f"write {shard} UPDATE counter SET n = n + 1 RETURNING n")))

    def start(self) -> None:
        pool = self.enter_context(concurrent.futures.ThreadPoolExecutor(len(self.counted)))
        self.hosts = {number: self._start(self.old, number) for number in HOSTS}
        for shard in SHARDS:
            for host in self.hosts.values():
                host.ask(f"create {shard} {' '.join(map(str, HOSTS))}")
            self.hosts[1].ask(f"write {shard} CREATE TABLE counter AS SELECT 0 AS n")
        self.writers = [pool.submit(self._count, self._start(program, CLIENT), shard, counted)
                        for (shard, program), counted in self.counted.items()]
        self.callback(self.stopping.set)

    def upgrade(self, number: int) -> None:
        self.hosts[number].stop()
        self.check_progress()
        self.hosts[number] = self._start(self.new, number)
        for shard in SHARDS:
            acknowledged = max(self.counted[shard, self.old])
            if (value := int(self.hosts[number].ask(f"read {shard} SELECT n FROM counter"))) < acknowledged:
                raise Failure(f"host {number} reads {value} from shard {shard} after {acknowledged} was acknowledged")

    def check_progress(self) -> None:
        goals = {writer: len(counted) + 10 for writer, counted in self.counted.items()}

        def has_progressed() -> bool:
            for writer in self.writers:
                if writer.done():
                    writer.result()
            return all(len(self.counted[writer]) >= goal for writer, goal in goals.items())
        until(has_progressed, 120, "each client of the sharded log continues")

    def finish(self) -> None:
        """Moves a shard that the release has made to a new host. Each write must have counted once."""
        spare = self.hosts[SPARE_HOST] = self._start(self.new, SPARE_HOST)
        spare.ask(f"join 1 {self.hosts[2].ask(f'add 1 {SPARE_HOST}')}")
        spare.ask(f"replace 1 1 {SPARE_HOST}")
        self.hosts[1].ask("drop 1")
        self.check_progress()
        self.stopping.set()
        for writer in self.writers:
            writer.result()
        for shard, members in ((1, (2, 3, SPARE_HOST)), (2, HOSTS)):
            values = sorted(self.counted[shard, self.old] + self.counted[shard, self.new])
            expect(set(values) ^ set(range(1, len(values) + 1)), set(), f"the values that shard {shard} skipped or repeated")
            for number in members:
                expect(int(self.hosts[number].ask(f"read {shard} SELECT n FROM counter")), len(values),
                       f"the counter of shard {shard} on host {number}")
            print(f"shard {shard}: each of {len(values)} writes has counted once", flush=True)

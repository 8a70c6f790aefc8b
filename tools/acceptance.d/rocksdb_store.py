"""Builds examples/rocksdb outside the tree, fills 70 % of its disks, and copies it while leaders are killed.

CLUSTER_ACCEPTANCE_SEED repeats the choices of a run. CLUSTER_ACCEPTANCE_SERVER names a program that is already built.
"""
from __future__ import annotations

import base64
import concurrent.futures
import contextlib
import itertools
import os
import pathlib
import random
import secrets
import shutil
import subprocess
import tempfile
import threading
import time

import installation
import machines
import steps
from local_mesos import Failure, until
from rocksdb_clients import KEYS, SECONDS_MAX, History, Process

DISK_BYTES = 1 << 30
FILL = 0.7
FREE_MIN = 0.01
ITEM_BYTES = 256 << 10
FOUNDERS, NEWCOMER = (1, 2, 3), 4


def addresses(*members: int) -> str:
    return ",".join(f"127.0.0.1:{7000 + member}" for member in members)


def expect(condition: bool, what: str) -> None:
    if not condition:
        raise Failure(f"expected that {what}")


class Servers:
    """The processes and their disks, which end with `stack`."""

    def __init__(self, program: pathlib.Path, work: pathlib.Path, stack: contextlib.ExitStack) -> None:
        self.program, self.work, self.stack = program, work, stack
        self.members: dict[int, Process] = {}
        self.disks = {member: work / f"disk{member}" for member in (*FOUNDERS, NEWCOMER)}
        self.least_free = dict.fromkeys(self.disks, 1.0)
        for disk in self.disks.values():
            disk.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_BYTES}", "tmpfs", disk], check=True)
            stack.callback(subprocess.check_call, ["umount", "--lazy", disk])

    def spawn(self, name: str, *arguments: object) -> Process:
        process = Process([str(word) for word in (self.program, *arguments)], self.work / f"{name}.log")
        self.stack.callback(process.process.kill)
        return process

    def client(self) -> Process:
        return self.spawn("clients", "client", addresses(*self.disks))

    def start(self, member: int, verb: str = "open", *arguments: object) -> None:
        self.members[member] = self.spawn(f"member{member}", verb, self.disks[member], *arguments)

    def kill(self, member: int) -> None:
        self.members[member].ask("health")  # The restart must not hide that a replica has stopped.
        self.members.pop(member).kill()

    def leader(self) -> int:
        return until(lambda: next((member for member, one in self.members.items() if one.ask("leader") == str(member)), 0),
                     SECONDS_MAX, "there is a leader")

    def wait_until_ready(self) -> None:
        until(lambda: all(one.ask("health") == "ready" for one in self.members.values()), SECONDS_MAX, "all are ready")

    def share(self, member: int, folder: str = "db") -> float:
        """Returns the part of the disk that the tables in a folder take."""
        total = 0
        for parent, _, names in os.walk(self.disks[member] / folder):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    total += os.path.getsize(f"{parent}/{name}") if ".sst" in name else 0
        return total / DISK_BYTES

    def copied_mib(self, member: int, kind: str) -> int:
        return int(float(self.members[member].ask(f"metric cluster_log_copy_{kind}_bytes_total"))) >> 20

    def watch_disks(self, stop: threading.Event) -> None:
        while not stop.wait(0.01):
            for member, disk in self.disks.items():
                self.least_free[member] = min(self.least_free[member], shutil.disk_usage(disk).free / DISK_BYTES)

    def check_disks(self) -> None:
        print("least free space:", ", ".join(f"{free:.0%}" for free in self.least_free.values()))
        expect(min(self.least_free.values()) >= FREE_MIN, "no disk runs full")
        for log in (*self.work.glob("*.log"), *self.work.glob("disk*/db/LOG*")):
            expect(b"No space left" not in log.read_bytes(), f"{log} reports no full disk")


class Story:
    def __init__(self, servers: Servers, seed: int) -> None:
        self.servers, self.chance = servers, random.Random(seed)
        self.history, self.loader = History(), servers.client()
        self.filler = base64.b64encode(self.chance.randbytes(ITEM_BYTES * 3 // 4)).decode()  # Snappy cannot shrink it.
        self.items: dict[str, int] = {}  # The last request that wrote each.
        self.requests = itertools.count()
        self.threads: list[concurrent.futures.Future[None]] = []
        self.began = time.monotonic()

    def say(self, text: str) -> None:
        print(f"{time.monotonic() - self.began:4.0f} s  {text}", flush=True)

    def put_item(self, number: int) -> None:
        key = f"item{number:06}"
        request = self.items[key] = next(self.requests)
        self.loader.ask(f"put load{request} {key} {request}{self.filler}", repeats=True)

    def wait_for_calls(self) -> None:
        goal = len(self.history.calls) + 40
        until(lambda: len(self.history.calls) >= goal or any(thread.result() for thread in self.threads if thread.done()),
              SECONDS_MAX, "the clients go on")

    def kill_leader(self, copying: int | None = None) -> None:
        leader = self.servers.leader()
        self.servers.kill(leader)
        if copying:
            expect(self.servers.share(copying) < FILL, "the leader dies before the copy ends")
        self.say(f"killed the leader, member {leader}")
        self.wait_for_calls()
        self.servers.start(leader)

    def wait_for_copy(self, member: int, part: float) -> None:
        until(lambda: self.servers.members[member].ask("health") and self.servers.share(member, "transfer") >= part * FILL,
              SECONDS_MAX, f"member {member} has {part:.0%} of the copy")
        self.say(f"member {member} has {part:.0%} of the copy")

    def finish_copy(self, member: int) -> None:
        self.history.call(self.servers.members[member], "get", KEYS[0])
        self.say(f"member {member} has received {self.servers.copied_mib(member, 'received')} MiB since its start, "
                 f"and reused {self.servers.copied_mib(member, 'reused')} MiB")

    def found(self) -> None:
        for member in FOUNDERS:
            self.servers.start(member, "found", member, addresses(*FOUNDERS))
        self.servers.wait_until_ready()

    def restore_backup(self) -> None:
        work = self.servers.work
        self.put_item(0)
        self.servers.members[1].ask(f"backup {work}/backup")
        restored = self.servers.spawn("restored", "restore", work / "restored", addresses(9), work / "backup")
        expect(restored.ask("get item000000", repeats=True) == f"0{self.filler}", "a backup has the data")
        restored.end()

    def fill(self) -> None:
        while len(self.items) * ITEM_BYTES < (FILL + 0.01) * DISK_BYTES:  # The newest items are only in memory.
            self.put_item(len(self.items))
        until(lambda: min(map(self.servers.share, FOUNDERS)) >= FILL, SECONDS_MAX, "the databases fill their disks")
        self.say("the databases fill " + ", ".join(f"{self.servers.share(member):.0%}" for member in FOUNDERS))

    def replace_member(self) -> None:
        servers = self.servers
        self.wait_for_calls()
        self.kill_leader()
        servers.wait_until_ready()
        token = servers.members[servers.leader()].ask(f"add {addresses(NEWCOMER)}")
        servers.start(NEWCOMER, "join", addresses(NEWCOMER), token)
        self.wait_for_copy(NEWCOMER, self.chance.uniform(0.1, 0.2))
        servers.kill(NEWCOMER)
        servers.start(NEWCOMER)
        self.wait_for_copy(NEWCOMER, self.chance.uniform(0.3, 0.5))
        expect(servers.copied_mib(NEWCOMER, "reused") > 0, "the copy resumes after a restart")
        self.kill_leader(copying=NEWCOMER)
        self.kill_leader()
        self.finish_copy(NEWCOMER)
        leaving = self.chance.choice(FOUNDERS)
        servers.members[NEWCOMER].ask(f"replace {leaving} {NEWCOMER}")
        servers.members.pop(leaving).end()
        self.say(f"member {NEWCOMER} has replaced member {leaving}")
        self.kill_leader()
        servers.wait_until_ready()

    def return_founders(self) -> None:
        """One may share its files with the newcomer. The other has no room for a second database."""
        founders = self.chance.sample(sorted(set(self.servers.members) - {NEWCOMER}), 2)
        received = [self.return_far_behind(member) for member in founders]
        expect(max(received) << 20 > DISK_BYTES / 2, "a member gives up its database for a copy")

    def return_far_behind(self, absent: int) -> int:
        """Returns how many MiB the member has received."""
        servers, written = self.servers, 0
        servers.kill(absent)
        self.wait_for_calls()
        end = int(servers.members[servers.leader()].ask("range").split()[1])
        while any(int(one.ask("range").split()[0]) <= end for one in servers.members.values()):
            expect(written < DISK_BYTES, "the entries for an absent member are dropped at last")
            self.put_item(len(self.items) - 1)
            written += ITEM_BYTES
        self.say(f"member {absent} returns after {written >> 20} MiB of writes")
        servers.start(absent)
        self.finish_copy(absent)
        received = servers.copied_mib(absent, "received")
        expect(received + servers.copied_mib(absent, "reused") > 0, "it has needed a copy")
        self.kill_leader()
        servers.wait_until_ready()
        return received

    def compare_replicas(self) -> None:
        servers = self.servers
        voters = [f"{member}:voter:v1" for member in sorted(servers.members)]
        until(lambda: all(sorted(one.ask("members").split()) == voters for one in servers.members.values()),
              SECONDS_MAX, f"all know the members {voters}")
        values = {key: self.history.call(one, "get", key) for one in servers.members.values() for key in KEYS}
        for one in servers.members.values():
            one.end()
        for member in servers.members:
            wanted = itertools.chain((f"{key} {request}{self.filler}\n" for key, request in self.items.items()),
                                     (f"{key} {value}\n" for key, value in values.items()))
            with subprocess.Popen([servers.program, "dump", servers.disks[member]], stdout=subprocess.PIPE) as dump:
                assert dump.stdout
                for line in wanted:
                    expect(dump.stdout.read(len(line)) == line.encode(), f"member {member} has `{line[:30]}`")
                expect(not dump.stdout.read(1) and dump.wait() == 0, f"member {member} has no other keys")
            expect(servers.share(member) >= FILL, f"the database of member {member} fills its disk")
        self.say("each replica has exactly what was written")


def play(server: pathlib.Path, checker: pathlib.Path, work: pathlib.Path, seed: int) -> None:
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(5) as pool, contextlib.ExitStack() as stack:
        servers = Servers(server, work, stack)
        story = Story(servers, seed)
        try:
            story.threads.append(pool.submit(servers.watch_disks, stop))
            story.found()
            story.restore_backup()
            story.fill()
            story.threads += [pool.submit(story.history.record, servers.client, seed + n, stop) for n in range(1, 5)]
            story.replace_member()
            story.return_founders()
        finally:
            stop.set()
        for thread in story.threads:
            thread.result()
        story.compare_replicas()
        servers.check_disks()
    story.history.check(checker, work / "history.json")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    if os.geteuid() != 0:
        raise installation.Missing("only root can mount file systems")
    installation.require(ip="iproute2", pkgconf="pkgconf")
    prebuilt = os.environ.get("CLUSTER_ACCEPTANCE_SERVER")
    if not prebuilt and subprocess.run(["pkgconf", "--exists", "rocksdb"], check=False).returncode != 0:
        raise installation.Missing("install the Debian package librocksdb-dev")
    checker = cache.go_program(steps.ROOT / "tools/acceptance.d/linearizable")
    seed = int(os.environ.get("CLUSTER_ACCEPTANCE_SEED") or random.getrandbits(32))
    os.environ["CLUSTER_SECRET"] = secrets.token_hex(32)
    machines.go_apart()
    work = pathlib.Path(tempfile.mkdtemp(prefix="cluster-rocksdb-"))
    print(f"CLUSTER_ACCEPTANCE_SEED={seed}; a failure leaves the logs in {work}", flush=True)
    with tempfile.TemporaryDirectory(dir=work) as directory:
        project = pathlib.Path(directory)
        if not prebuilt:
            shutil.copytree(steps.ROOT / "examples/rocksdb", project, dirs_exist_ok=True)
            steps.build_outside(build, project)
        play(pathlib.Path(prebuilt or project / "build/rocksdb_kv").resolve(), checker, work, seed)
    shutil.rmtree(work)

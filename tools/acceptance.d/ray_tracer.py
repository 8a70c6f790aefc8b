"""Runs examples/ray_tracer.cpp while its copies are killed, paused, added, removed and upgraded.

Each step orders some more frames and causes its fault while they are unfinished. Nobody orders them again, so they
must outlive their caller. In the end all sums must equal those that the program computes alone.
"""
from __future__ import annotations

import contextlib
import os
import pathlib
import secrets
import signal
import subprocess
import tempfile
import time
from collections.abc import Iterator

import installation
import machines
from local_mesos import Failure, free_ports, show_logs, until

FRAMES_OF_STEP = 12
SECONDS_MAX = 90


class Copy:
    def __init__(self, program: pathlib.Path, directory: str, address: str, peers: str, secret: str) -> None:
        self.program, self.directory, self.address, self.peers, self.secret = program, directory, address, peers, secret
        self.log = pathlib.Path(directory, f"{address}.log")
        self.start(version=1)

    def start(self, version: int) -> None:
        self.version = version
        with self.log.open("ab") as log:
            self.process = subprocess.Popen([self.program, str(version), self.address, self.peers], cwd=self.directory,
                                            env=os.environ | {"CLUSTER_SECRET": self.secret}, bufsize=0,
                                            stdin=subprocess.PIPE, stdout=log, stderr=log)

    def lines(self, first_word: str) -> list[str]:
        """Returns the rest of each complete line that begins with this word, from all starts of this copy."""
        complete = self.log.read_text(encoding="utf-8").split("\n")[:-1]
        return [line.removeprefix(f"{first_word} ") for line in complete if line.startswith(f"{first_word} ")]

    def type(self, command: str) -> None:
        assert self.process.stdin is not None
        try:
            self.process.stdin.write(f"{command}\n".encode())
        except BrokenPipeError:
            raise Failure(f"{self.address} has ended with code {self.process.wait()}") from None

    def ask(self, command: str) -> str:
        before = len(self.lines(command))
        self.type(command)
        return until(lambda: self.lines(command)[before:], SECONDS_MAX, f"{self.address} answers `{command}`")[0]

    def status(self) -> dict[str, str]:
        return dict(field.split("=") for field in self.ask("status").split())

    def film(self) -> dict[int, int]:
        entries = (entry.split(": ") for entry in self.ask("film").strip("{}").split(", ") if entry)
        return {int(frame): int(total) for frame, total in entries}

    def end(self, command: str) -> None:
        self.type(command)
        until(lambda: self.process.poll() is not None, SECONDS_MAX, f"{self.address} ends after `{command}`")
        if self.process.returncode != 0:
            raise Failure(f"`{command}` at {self.address}: exit code {self.process.returncode}")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Studio:
    def __init__(self, program: pathlib.Path, directory: str) -> None:
        self.program, self.directory, self.secret = program, directory, secrets.token_urlsafe(32)
        self.addresses = [f"127.0.0.1:{port}" for port in sorted(free_ports(5))]
        self.copies: list[Copy] = []  # Also those that have left.
        self.paused: Copy | None = None
        self.frames = 0

    def add(self) -> Copy:
        address, peers = self.addresses[len(self.copies)], ",".join(self.addresses[:3])
        self.copies.append(Copy(self.program, self.directory, address, peers, self.secret))
        return self.copies[-1]

    def running(self) -> list[Copy]:
        return [copy for copy in self.copies if copy.process.returncode is None and copy is not self.paused]

    def leader(self) -> Copy:
        return until(lambda: [copy for copy in self.running() if copy.status()["leads"] == "true"], SECONDS_MAX,
                     "a copy leads")[0]

    def follower(self) -> Copy:
        leader = self.leader()
        return next(copy for copy in self.running() if copy is not leader)

    def pause(self, copy: Copy) -> None:
        self.paused = copy
        copy.process.send_signal(signal.SIGSTOP)

    def resume(self) -> None:
        assert self.paused is not None
        self.paused.process.send_signal(signal.SIGCONT)
        self.paused = None

    def printed(self, first_word: str) -> list[str]:
        return [line for copy in self.copies for line in copy.lines(first_word)]

    def errors(self) -> list[str]:
        """The futures of a copy that stops end with `closed`, while their calls go on."""
        return [line for line in self.printed("error:") if not line.startswith("closed:")]

    @contextlib.contextmanager
    def step(self, what: str, caller: Copy) -> Iterator[None]:
        """The block runs amid new frames. Afterwards the film must get all of them."""
        new = set(range(self.frames, self.frames + FRAMES_OF_STEP))
        self.frames += FRAMES_OF_STEP
        for copy in self.running():
            copy.status()  # A copy answers once it has joined.
        caller.type(f"render {self.frames}")
        # A frame begins only after its key is stored, and keys are stored in the order of their submission.
        deadline = time.monotonic() + SECONDS_MAX
        while str(max(new)) not in self.printed("begins"):
            if time.monotonic() > deadline:
                raise Failure(f"{what}: the last frame has not begun")
            time.sleep(0.005)  # `until` polls too slowly for that.
        unfinished = new - {int(line.split()[0]) for line in caller.lines("frame")}
        if not unfinished:
            raise Failure(f"{what}: the frames were finished before the fault")
        started = time.monotonic()
        yield
        until(lambda: self.errors() or new <= self.running()[-1].film().keys(), SECONDS_MAX,
              f"{what}: the film has {self.frames} frames")
        if errors := self.errors():
            raise Failure(f"{what}: {errors[0]}")
        print(f"{what}: {len(unfinished)} unfinished frames took {time.monotonic() - started:.1f} s", flush=True)


def kill_and_pause(studio: Studio) -> None:
    for role, find in (("a follower", studio.follower), ("the leader", studio.leader)):
        for is_caller in (False, True):
            name = f"{role}, which has ordered the frames" if is_caller else role
            for verb in ("kill", "pause"):
                victim = find()
                caller = victim if is_caller else next(copy for copy in studio.running() if copy is not victim)
                with studio.step(f"{verb} {name}", caller):
                    if verb == "kill":
                        victim.kill()
                    else:
                        studio.pause(victim)
                if verb == "kill":
                    victim.start(victim.version)
                else:
                    studio.resume()
    with studio.step("resume a copy amid frames after its lease has ended", studio.leader()):
        studio.pause(studio.follower())
        time.sleep(3.5)
        studio.resume()


def change_copies(studio: Studio) -> None:
    first = studio.copies[0]
    with studio.step("add a copy that only works", first):
        worker = studio.add()
    with studio.step("remove a member, which has ordered the frames", first):
        first.end("leave")
    if worker.status()["ran"] == "0":
        raise Failure("the added copy has run nothing")
    with studio.step("add a copy in its place", worker):
        studio.add()
    for turn, copy in enumerate(copies := studio.running()):
        # The caller has the old version in some turns, and the new one in the others.
        with studio.step(f"upgrade copy {turn + 1} of {len(copies)}", copies[1]):
            copy.end("stop")
            copy.start(version=2)
    with studio.step("kill all copies", worker):
        for copy in copies:
            copy.kill()
        for copy in copies:
            copy.start(copy.version)


def compare(studio: Studio) -> None:
    alone = subprocess.check_output([studio.program, "alone", str(studio.frames)], text=True, timeout=600)
    right = {line.removeprefix("frame ") for line in alone.splitlines()}
    if len({line.split()[1] for line in right}) != studio.frames:
        raise Failure("some frames have the same sum, so a mix-up would go unnoticed")
    for copy in studio.running():
        if wrong := right ^ {f"{frame} {total}" for frame, total in copy.film().items()}:
            raise Failure(f"the film at {copy.address} differs: {sorted(wrong)}")
    caller, begun = studio.running()[0], len(studio.printed("begins"))
    before = len(caller.lines("frame"))
    caller.type(f"render {studio.frames}")
    until(lambda: set(caller.lines("frame")[before:]) >= right, SECONDS_MAX, "all keys yield their frames")
    if wrong := set(studio.printed("frame")) - right | set(studio.errors()):
        raise Failure(f"calls had wrong results: {sorted(wrong)}")
    if begun == studio.frames:
        raise Failure("no fault has interrupted a frame")
    print(f"all {studio.frames} frames are right; {begun - studio.frames} attempts were repeated")


def run(build: pathlib.Path, _cache: installation.Cache) -> None:
    program = build / "examples/ray_tracer"
    if not program.exists():
        raise installation.Missing(f"there is no {program}: build the target ray_tracer")
    with contextlib.suppress(installation.Missing):  # It also works without root.
        machines.go_apart()
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-") as directory:
        studio = Studio(program, directory)
        try:
            for _ in range(3):
                studio.add()
            with studio.step("no fault", studio.copies[0]):
                pass
            kill_and_pause(studio)
            change_copies(studio)
            compare(studio)
        except Failure:
            show_logs(directory)
            raise
        finally:
            for copy in studio.copies:
                copy.kill()

"""Runs the examples as a reader would."""
import asyncio
import contextlib
import hashlib
import json
import os
import pathlib
import re
import select
import signal
import subprocess
import sys
import time

import pylibcluster as cluster
from conftest import PATIENCE, eventually, free_port

EXAMPLES = pathlib.Path(__file__).parent.parent / "examples"


class Copies:
    """Three copies of a program that can be killed and restarted."""

    def __init__(self, folder, program, *words, **named):
        self.addresses = [f"127.0.0.1:{free_port()}" for _ in range(3)]
        self._command = [sys.executable, "-u", EXAMPLES / program, *words]
        self._named = {"cwd": folder, "text": True, "env": {**os.environ, "CLUSTER_SECRET": cluster.make_secret()},
                       **named}
        self.running = {}
        for address in self.addresses:
            self.start(address)

    def start(self, address):
        self.running[address] = subprocess.Popen(
            [*self._command, address, ",".join(self.addresses)], **self._named)
        return self.running[address]

    def kill(self, address):
        copy = self.running.pop(address)
        copy.kill()
        copy.wait()
        if copy.stdout is not None:
            copy.stdout.close()

    def __enter__(self):
        return self

    def __exit__(self, *why):
        for address in list(self.running):
            self.kill(address)


def lines_of(program, until):
    """Returns the counts that the program prints, up to the first for which `until` is true."""
    counts = []
    deadline = time.monotonic() + PATIENCE
    while not until(counts):
        assert select.select([program.stdout], [], [], deadline - time.monotonic())[0], counts
        line = program.stdout.readline()
        assert line, f"it ended after {counts}"
        counts += [int(number) for number in re.findall(r"^(\d+)$", line.strip())]
    return counts


def test_the_counter_survives_the_loss_of_a_copy(tmp_path):
    with Copies(tmp_path, "counter.py", stdout=subprocess.PIPE) as copies:
        first, second, _ = copies.running.values()
        before = lines_of(first, lambda counts: len(counts) >= 3)
        copies.kill(copies.addresses[0])
        after = lines_of(second, lambda counts: counts and counts[-1] > before[-1] + 3)
        assert after == sorted(set(after))


def test_every_copy_greets_the_first(tmp_path):
    with Copies(tmp_path, "greet.py", stdout=subprocess.PIPE) as copies:
        first = copies.running[copies.addresses[0]]
        missing = {f"{other} greets {copies.addresses[0]}" for other in copies.addresses}
        while missing:
            assert select.select([first.stdout], [], [], PATIENCE)[0], missing
            line = first.stdout.readline()
            assert line, missing
            missing.discard(line.strip())


# In seconds. A tick waits for an election and for the lease of a dead copy; busy machines take longer.
TICK_LATE_MAX = 20


class Queue:
    """The content of the cronq copies, as a client sees it."""

    def __init__(self, client, jobs):
        self._client = client
        self._jobs = jobs
        self.late = {}  # The delay with which each tick was queued.

    async def watch(self):
        with self._client.watch("queue/", deletes=False) as changes:
            async for batch in changes:
                for change in batch.changes:
                    name = change.now.key.split("/", 2)[2]
                    if name.startswith("beat@"):
                        assert name not in self.late, "a tick was queued twice"
                        self.late[name] = round(time.time() - int(name.removeprefix("beat@")), 2)

    async def done(self, count):
        """Waits for `count` results, or for those of all jobs, and returns them."""
        while True:
            try:
                found = {key.key.removeprefix("done/"): key
                         async for key in self._client.scan("done/")}
                if len(found) >= min(count, self._jobs):
                    return found
            except cluster.ClusterError:
                pass  # The leader may be changing.


def test_jobs_are_done_once_and_no_tick_is_lost_while_copies_die_and_stand_still(tmp_path):
    library = pathlib.Path(os.__file__).parent
    files = {str(file): file for file in sorted(library.rglob("*.py"))[:300]}

    async def body():
        async with contextlib.AsyncExitStack() as stack:
            copies = stack.enter_context(Copies(tmp_path, "cronq.py", "copy"))
            own = copies.addresses[0]

            async def cronq(action, *words):
                program = await asyncio.create_subprocess_exec(
                    sys.executable, EXAMPLES / "cronq.py", action, own, ",".join(copies.addresses),
                    *words, cwd=tmp_path)
                assert await program.wait() == 0

            await eventually((tmp_path / f"cronq.{own}" / "pki" / "identity.json").exists)
            runtime = await stack.enter_async_context(cluster.Runtime(credentials=tmp_path / f"cronq.{own}"))
            client = await cluster.Registry.connect(runtime, copies.addresses, request_timeout=1)
            await client.get("anything", timeout=PATIENCE)
            queue = Queue(client, len(files))
            watching = asyncio.create_task(queue.watch())
            await cronq("every", "1", "beat", "date")
            await cronq("add", "sleep 0.3; sha256sum {}", *files)
            done = {}
            for victim in [*copies.addresses, copies.addresses[0]]:
                done = await queue.done(len(done) + 45)
                copies.kill(victim)
                copies.start(victim)
            done = await queue.done(len(done) + 45)
            print("ticks were late by", *queue.late.values())
            assert max(queue.late.values()) < TICK_LATE_MAX

            # A copy that is paused loses its queues and does not know it when it continues.
            for victim in copies.addresses:
                copies.running[victim].send_signal(signal.SIGSTOP)
                done = await queue.done(len(done) + 20)
                copies.running[victim].send_signal(signal.SIGCONT)
            while not done.keys() >= files.keys() | queue.late.keys():
                done = await queue.done(len(files))
                assert not watching.done(), watching.result()
            watching.cancel()

            assert {result.version for result in done.values()} == {1}, "a job has two results"
            for name, file in files.items():
                digest = json.loads(done[name].value)["output"].split()[0]
                assert digest == hashlib.sha256(file.read_bytes()).hexdigest()
            ticks = [int(name.removeprefix("beat@")) for name in queue.late]
            assert ticks == list(range(ticks[0], ticks[0] + len(ticks))), "a tick is missing"

    asyncio.run(asyncio.wait_for(body(), PATIENCE * 2))


def test_the_simulated_bank_counts_deposits_once_unless_it_is_told_not_to():
    def tried(**more):
        return subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider",
                               EXAMPLES / "simulated_bank.py"], env={**os.environ, **more}, text=True,
                              stdout=subprocess.PIPE, timeout=PATIENCE * 4)

    sound, buggy = tried(), tried(BUGGY="1")
    assert sound.returncode == 0, sound.stdout
    assert buggy.returncode == 1 and "deposits and has" in buggy.stdout, buggy.stdout

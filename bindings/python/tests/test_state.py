"""Proposals, states in memory and on disk, and shards."""
import asyncio
import pickle
import sqlite3
import subprocess
import sys
import threading
import tracemalloc
from pathlib import Path

import pytest

import pylibcluster as cluster
from conftest import PATIENCE, Total, eventually, free_port, reported_failures
from pylibcluster import testing


class StoredTotal(cluster.DurableState):
    def __init__(self, path):
        self.applied = self.restores = 0
        self.db = sqlite3.connect(path, check_same_thread=False)
        self.db.execute("create table if not exists state as select 0 total, 0 applied_end, x'' log_state")

    def apply(self, entry):
        self.applied += 1
        self.db.execute("update state set total = total + ?", [int(entry.data)])
        return b"%d" % self.db.execute("select total from state").fetchone()

    def checkpoint(self):
        return cluster.StateCheckpoint(*self.db.execute("select applied_end, log_state from state").fetchone())

    def commit(self, checkpoint):
        self.db.execute("update state set applied_end = ?, log_state = ?",
                        [checkpoint.applied_end, checkpoint.log_state])
        self.db.commit()

    def sync(self):
        pass  # Each commit has synced.

    def begin_snapshot(self):
        row = self.db.execute("select * from state").fetchone()
        return lambda file: pickle.dump(row, file)

    def restore(self, snapshot):
        self.restores += 1
        self.db.execute("update state set total = ?, applied_end = ?, log_state = ?", pickle.load(snapshot))
        self.db.commit()


def test_each_proposal_gets_its_own_result_at_members_and_clients(run, tmp_path):
    async def body(runtime):
        members = {number: f"127.0.0.1:{free_port()}" for number in (1, 2, 3)}
        logs = [await cluster.Log.open(runtime, tmp_path / str(number), cluster=7, self_id=number,
                                       members=members, state=Total(), serve_clients=True) for number in members]
        client = await cluster.LogClient.open(runtime, list(members.values()), cluster=7)
        results = await asyncio.gather(*(one.propose(b"1", timeout=PATIENCE) for one in [*logs, client] * 25))
        assert sorted(map(int, results)) == list(range(1, 101))

    run(body)


def test_a_state_that_raises_stops_its_replica_and_says_why(run, alone):
    async def body(runtime):
        reported = reported_failures()
        log = await cluster.Log.open(runtime, state=Total(), **alone)
        with pytest.raises(cluster.ClusterError, match="ValueError.*seven"):
            await log.propose(b"seven", timeout=PATIENCE)
        with pytest.raises(cluster.ClusterError):
            await log.read_barrier()
        await eventually(lambda: reported and not log.status().is_live)
        assert isinstance(reported[0], ValueError)

    run(body)


def test_snapshots_stream_in_the_background(run, alone):
    block, writing, go_on = bytes(1 << 20), threading.Event(), threading.Event()

    class Large(Total):
        def begin_snapshot(self):
            write_total = super().begin_snapshot()

            def write(file):
                writing.set()
                go_on.wait(PATIENCE)
                file.writelines([block] * 32)
                write_total(file)

            return write

        def restore(self, snapshot):
            assert all(snapshot.read(len(block)) == block for _ in range(32))
            super().restore(snapshot)
            self.kept = snapshot

    async def body(runtime):
        async with cluster.Log.open(runtime, state=Large(), request_timeout=PATIENCE, **alone) as log:
            await log.propose(b"5")
            snapshot = asyncio.create_task(log.take_snapshot())
            await eventually(writing.is_set)
            assert await log.propose(b"2") == b"7"
            go_on.set()
            await snapshot
        async with cluster.Log.open(runtime, state=(state := Large()), **alone) as log:
            assert await log.propose(b"1", timeout=PATIENCE) == b"8"
        with pytest.raises(ValueError):
            state.kept.read(1)

    tracemalloc.start()
    try:
        run(body)
        assert tracemalloc.get_traced_memory()[1] < 8 << 20
    finally:
        tracemalloc.stop()


def test_a_failed_snapshot_is_discarded(run, alone):
    class Unwritable(Total):
        def begin_snapshot(self):
            return lambda file: 1 / 0

    async def body(runtime):
        reported_failures()
        log = await cluster.Log.open(runtime, state=Unwritable(), request_timeout=PATIENCE, **alone)
        await log.propose(b"1")
        with pytest.raises(cluster.ClusterError, match="ZeroDivisionError"):
            await log.take_snapshot()
        assert await log.propose(b"1") == b"2"

    run(body)


def test_state_on_disk_resumes_at_its_checkpoint(run, alone, tmp_path):
    async def body(runtime):
        for total in b"3", b"6", b"9":
            state = StoredTotal(tmp_path / "db")
            async with cluster.Log.open(runtime, state=state, **alone) as log:
                assert await log.propose(b"3", timeout=PATIENCE) == total
            assert (state.applied, state.restores) == (1, 0)

    run(body)


def test_a_shard_is_moved_backed_up_restored_and_recovered(run, tmp_path):
    def options(name):
        return {"state": StoredTotal(tmp_path / f"{name}.db"), "request_timeout": PATIENCE, "serve_clients": True}

    async def body(runtime):
        old, new = [await cluster.LogHost.open(runtime, tmp_path / str(number), cluster=7, self_id=number,
                                               listen=f"127.0.0.1:{free_port()}") for number in (5, 2)]
        async with old.open_log(9, members={5: old.address}, **options("old")) as log:
            await log.propose(b"4")
            token = await log.add_member(new.address, host_id=new.self_id)
            moved = await new.open_log(9, join=token, **options("moved"))
            assert [member.id for member in await moved.replace_member(5, 2)] == [2]
            with pytest.raises(cluster.InvalidArgument):
                await old.remove_log(9)
        await old.remove_log(9)
        assert (await old.logs(), await new.logs()) == ([], [9])
        async with cluster.LogClient.open(runtime, new.address, cluster=7, log_id=9) as client:
            assert await client.propose(b"1", timeout=PATIENCE) == b"5"

        await moved.backup(tmp_path / "backup")
        async with old.restore_log(10, tmp_path / "backup", **options("restored")) as restored:
            assert await restored.propose(b"1") == b"6"
        await moved.close()
        async with new.recover_log(9, **options("moved")) as recovered:
            assert await recovered.propose(b"2") == b"7"
        assert "cluster_" in new.metrics()
        await new.close()
        with pytest.raises(cluster.Closed):
            await new.open_log(9)

    run(body)


def test_mistakes_in_a_state_are_refused_at_the_open(run, alone):
    class Waiting(Total):
        async def apply(self, entry):
            pass

    async def body(runtime):
        for options, advice in (({"state": object()}, "ReplicatedState"), ({"state": Waiting()}, "async"),
                                ({"stat": Total()}, "did you mean")):
            with pytest.raises(TypeError, match=advice):
                await cluster.Log.open(runtime, **options, **alone)
        with pytest.raises(cluster.InvalidArgument, match="state machine"):
            await cluster.Log.open(runtime, state=Total(), machine=cluster.StateMachine(), **alone)

    run(body)


def test_a_program_may_exit_while_its_state_applies(alone):
    program = f"""
import asyncio, conftest, pylibcluster as cluster
async def main():
    global log
    log = await cluster.Log.open(cluster.Runtime(insecure=True), state=conftest.Total(), **{alone!r})
    await log.propose(b"1", timeout={PATIENCE})
    await log.append_all([b"1"] * 50_000, timeout={PATIENCE})
asyncio.run(main())
"""
    subprocess.run([sys.executable, "-c", program], cwd=Path(__file__).parent, timeout=PATIENCE, check=True)


def test_a_simulation_compares_results():
    def scenario(first_total):
        results = []

        async def program(node):
            async with cluster.Runtime(insecure=True) as runtime, cluster.Log.open(
                    runtime, "data", state=Total(first_total(node)), **node.log_options()) as log:
                while True:
                    results.append(await log.propose(b"1"))
                    await asyncio.sleep(0.05)

        async def body(sim):
            sim.start_all(program)
            await asyncio.sleep(10)
            sim.end_faults()
            await sim.until(lambda: len(results) > 100, "too few results")
            assert len(set(results)) == len(results)

        return body

    for seed in range(3):
        testing.run(scenario(lambda node: 0), seed=seed, faults=testing.Faults.all())
    with pytest.raises(testing.Failure, match="depends on more than the entries"):
        testing.run(scenario(lambda node: node.index))

"""Copies that have one secret, and their calls."""
import array
import asyncio
import contextlib
import gc
import hashlib
import os
import signal
import socket
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

import pylibcluster as cluster
from conftest import PATIENCE, free_port, reported_failures
from pylibcluster import testing


@pytest.fixture
def with_copies(tmp_path):
    """Runs a coroutine function with the work of "ann", the only voter, and of "bob", who only works."""
    secret, peer = cluster.make_secret(), f"127.0.0.1:{free_port()}"

    async def start(stack, name, listen, version):
        runtime = await stack.enter_async_context(cluster.Runtime())
        node = await cluster.Node.open(runtime, tmp_path / name, listen=listen, peers=peer, secret=secret, voters=1)
        return await node.work(member=name, version=version, ttl=20)

    async def inside(body):
        async with asyncio.timeout(2 * PATIENCE), contextlib.AsyncExitStack() as stack:
            await body(await start(stack, "ann", peer, 1), await start(stack, "bob", "127.0.0.1:0", 2))

    return lambda body: asyncio.run(inside(body))


async def hold(piece):
    piece.ready()
    await asyncio.Event().wait()


def test_mistakes_are_refused_before_anything_runs(with_copies):
    async def body(ann, bob):
        runs = []
        bob.serve("note", runs.append)
        with pytest.raises(TypeError, match="needs a name"):
            bob.serve(hold)
        with pytest.raises(TypeError, match="bytes or a text, not dict"):
            await ann.call("bob", "note", {})
        for timeout in 0, -1:
            with pytest.raises(cluster.TimedOut) as caught:
                await ann.call("bob", "note", timeout=timeout)
            assert not caught.value.may_have_been_applied
        await ann.call("bob", "note")
        assert len(runs) == 1

    with_copies(body)


def test_coroutines_and_plain_functions_answer_by_name_and_by_key(with_copies):
    async def body(ann, bob):
        @bob.serve("describe")
        async def describe(call):
            assert 0 < call.time_left <= 50 and call.token == shards.owner(call.key).token
            return f"{call.caller} {call.key.decode()} {call.piece} {call.body.decode()}"

        bob.serve("echo", lambda call: call.body)
        bob.serve("ask back", lambda call: call.run(bob.call, call.caller, "nothing") + b"!")
        bob.serve("forward", lambda call: bob.call("bob", "echo", call.body))
        ann.serve("nothing", lambda call: None)
        shards = bob.provide("shard", hold, count=8)

        assert await ann.kind("shard").call("k", "describe", "hi", timeout=50) == b"ann k %d hi" % cluster.piece_of("k", 8)
        for given in b"", os.urandom(5 << 20), array.array("I", [1, 2]), memoryview(b"abcd")[::2]:
            assert await ann.call("bob", "echo", given) == bytes(given)
        assert await ann.call("bob", "ask back") == b"!"
        assert await ann.call("bob", "forward", b"x") == b"x"
        assert [(one.name, one.version) for one in sorted(await ann.members(), key=lambda one: one.name)] == [
            ("ann", 1), ("bob", 2)]

    with_copies(body)


def test_errors_keep_their_class_and_say_whether_the_handler_ran(with_copies):
    async def body(ann, bob):
        reported = reported_failures()

        @bob.serve("refuse")
        async def refuse(call):
            raise cluster.Conflict("it is taken")

        bob.serve("divide", lambda call: 1 / 0)
        bob.serve("number", lambda call: 7)
        for name, handler, timeout, kind, text, has_run in (
                ("bob", "refuse", None, cluster.Conflict, "it is taken", True),
                ("bob", "divide", None, cluster.ClusterError, "ZeroDivisionError", True),
                ("bob", "number", None, cluster.ClusterError, "TypeError", True),
                ("bob", "missing", None, cluster.NotFound, "missing", False),
                ("eve", "refuse", 0.05, cluster.TimedOut, "eve", False)):
            with pytest.raises(kind, match=text) as caught:
                await ann.call(name, handler, timeout=timeout)
            assert caught.value.may_have_been_applied == has_run
        assert [type(one) for one in reported] == [ZeroDivisionError, TypeError]
        with pytest.raises(cluster.AlreadyExists):
            bob.serve("refuse", refuse)
        with pytest.raises(TypeError):
            await ann.call("bob", "refuse", 7)
        with pytest.raises(TypeError, match="not to int"):
            await ann.kind("shard").call(7, "refuse")

    with_copies(body)


@pytest.mark.parametrize("handler", ["coroutine", "waits", "runs"])
@pytest.mark.parametrize("end", ["cancel", "drop", "close"])
def test_a_handler_learns_that_nobody_waits(with_copies, handler, end):
    async def body(ann, bob):
        loop, began, ended = asyncio.get_running_loop(), asyncio.Event(), asyncio.Event()

        @bob.serve("coroutine")
        async def coroutine(call):
            began.set()
            try:
                await asyncio.Event().wait()
            finally:
                ended.set()

        @bob.serve("waits")
        def waits(call):
            loop.call_soon_threadsafe(began.set)
            if call.wait(PATIENCE):
                loop.call_soon_threadsafe(ended.set)

        bob.serve("runs", lambda call: call.run(coroutine, call))
        call = ann.open_call("bob", handler) if end == "drop" else asyncio.create_task(ann.call("bob", handler))
        await began.wait()
        if end == "cancel":
            call.cancel()
        elif end == "drop":
            del call
            gc.collect()
        else:
            await bob.close()
            with pytest.raises(cluster.Closed):
                await call
        await asyncio.wait_for(ended.wait(), 20)  # The call's own timeout comes later.

    with_copies(body)


def test_streams_carry_bytes_in_both_directions(with_copies):
    async def body(ann, bob):
        @bob.serve("echo")
        async def echo(call):
            async for part in call:
                await call.write(part)
            return call.body

        @bob.serve("digest")
        def digest(call):
            total = hashlib.sha256()
            while part := call.run(call.read):
                total.update(part)
            return total.digest()

        async def send(call):
            for _ in range(12):
                await call.write(data)
            call.finish()

        data = os.urandom(1 << 20)
        async with ann.open_call("bob", "echo", b"done") as call:
            with pytest.raises(TimeoutError):  # This read must not swallow the first part.
                await asyncio.wait_for(call.read(), 0.01)
            sending = asyncio.create_task(send(call))
            assert b"".join([part async for part in call]) == data * 12
            await sending
            assert await call.response() == b"done"
        with pytest.raises(cluster.Closed):
            await call.write(b"late")
        async with bob.provide("shard", hold).open_call("key", "digest") as call:
            await send(call)
            assert await call.response() == hashlib.sha256(data * 12).digest()

    with_copies(body)


def test_a_program_without_an_event_loop_serves_and_calls(tmp_path, monkeypatch):
    monkeypatch.setenv("CLUSTER_SECRET", cluster.make_secret())
    own = f"127.0.0.1:{free_port()}"
    with cluster.Blocking() as run:
        node = run(cluster.Node.open, run(cluster.Runtime), tmp_path, listen=own, peers=own)
        work = run(node.work)
        run(work.serve, "shout", lambda call: call.body.upper())
        run(work.serve, "again", lambda call: run(work.call, own, "shout", call.body))
        run(work.serve, "stream", lambda call: call.run(call.write, b"part"))
        assert run(work.call, own, "again", b"hello") == b"HELLO"
        assert b"".join(run.each(run(work.open_call, own, "stream"))) == b"part"
        with pytest.raises(cluster.Unsupported, match="open_work"):
            run(run(node.registry.work).call, own, "shout")


def test_more_copies_than_the_loop_has_threads_open_together_and_three_vote(tmp_path):
    secret, peers = cluster.make_secret(), [f"127.0.0.1:{free_port()}" for _ in range(3)]

    async def main():
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
        async with asyncio.timeout(2 * PATIENCE), contextlib.AsyncExitStack() as stack:
            async def start(name, listen, secret=secret):
                runtime = await stack.enter_async_context(cluster.Runtime())
                return await cluster.Node.open(runtime, tmp_path / name, listen=listen, peers=peers, secret=secret,
                                               web="127.0.0.1:0", enrollment=cluster.Enrollment(space="app"))

            worker, *members = await asyncio.gather(*(start(f"copy {i}", listen)
                                                      for i, listen in enumerate(["127.0.0.1:0", *peers])))
            assert [bool(node.web_url()) for node in (worker, *members)] == [False, True, True, True]
            await members[0].registry.set_namespace("app")
            await worker.registry.put("key", b"value", space="app")
            assert (await members[0].registry.get("key", space="app")).value == b"value"
            assert (await worker.serving()).state == "serving" and worker.metrics() and worker.masters()
            with pytest.raises(cluster.Unsupported, match="only works"):
                await worker.registry.members()
            with pytest.raises(cluster.PermissionDenied, match="another secret"):
                await start("stranger", "127.0.0.1:0", cluster.make_secret())
            with pytest.raises(cluster.InvalidArgument, match="32 characters"):
                await start("careless", "127.0.0.1:0", "password")

    asyncio.run(main())


WAITS_FOR_A_PEER = """
import asyncio, sys
import pylibcluster as cluster

options = {"listen": "127.0.0.1:0", "peers": sys.argv[2]}

async def main():
    async with cluster.Runtime() as runtime:
        await cluster.Node.open(runtime, "data", **options)

if sys.argv[1] == "asyncio":
    asyncio.run(main())
with cluster.Blocking() as run:
    run(cluster.Node.open, run(cluster.Runtime), "data", **options)
"""


@pytest.mark.parametrize("style", ["asyncio", "blocking"])
def test_ctrl_c_ends_the_wait_for_the_peers(tmp_path, style):
    with socket.create_server(("127.0.0.1", 0)) as peer, subprocess.Popen(
            [sys.executable, "-c", WAITS_FOR_A_PEER, style, f"127.0.0.1:{peer.getsockname()[1]}"], cwd=tmp_path,
            env={**os.environ, "CLUSTER_SECRET": cluster.make_secret()}, stderr=subprocess.PIPE, text=True,
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as program:
        try:
            peer.settimeout(PATIENCE)
            peer.accept()[0].close()
            peer.close()
            program.send_signal(signal.SIGINT)
            assert program.communicate(timeout=PATIENCE)[1].strip().endswith("KeyboardInterrupt")
        finally:
            program.kill()


def test_logs_with_the_same_secret_reach_each_other(alone):
    async def main():
        secret, members = cluster.make_secret(), list(alone["members"].values())
        async with (cluster.Runtime(secret=secret) as runtime, cluster.Runtime(secret=secret) as same,
                    cluster.Runtime(secret=cluster.make_secret()) as other):
            await cluster.Registry.open(runtime, serve_clients=True, **alone)
            await (await cluster.Registry.connect(same, members)).put("key", b"value", timeout=PATIENCE)
            with pytest.raises(cluster.ClusterError):
                await (await cluster.Registry.connect(other, members)).get("key", timeout=1)

    asyncio.run(main())


def test_simulated_copies_call_owners_under_faults():
    async def main(peers, answers):  # The program does not know that it is simulated.
        async with (cluster.Runtime() as runtime, cluster.Node.open(runtime, "data", peers=peers) as node,
                    node.work() as work):
            work.serve("piece", lambda call: str(call.piece))
            shards = work.provide("shard", hold, count=6)
            while True:
                with contextlib.suppress(cluster.ClusterError):
                    key = str(len(answers))
                    assert int(await shards.call(key, "piece", timeout=1)) == cluster.piece_of(key, 6)
                    answers.append(key)
                await asyncio.sleep(0.1)

    async def scenario(sim):
        answers = [[] for _ in sim.nodes]
        sim.start_all(lambda node: main("a:7400,b:7400,c:7400,d:7400", answers[node.index]))
        await asyncio.sleep(10)
        sim.end_faults()
        before = max(map(len, answers))
        await sim.until(lambda: min(map(len, answers)) > before + 10, "a copy gets no answers")

    testing.explore(scenario, seeds=range(5), nodes=4, faults=testing.Faults.all())
    assert testing.run(scenario, nodes=4) == testing.run(scenario, nodes=4)
    with pytest.raises(testing.Failure, match="copies that only work are not simulated"):
        testing.run(scenario, nodes=5)

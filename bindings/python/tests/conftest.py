"""Shared helpers: ports, a state machine, and the options of a single member."""
import asyncio
import pathlib
import socket

import pytest

import pylibcluster as cluster

PATIENCE = 60  # Allows for a busy machine that is four times slower.


def free_port() -> int:
    with socket.socket() as probe:
        probe.bind(("127.0.0.1", 0))
        return probe.getsockname()[1]


async def eventually(holds):
    """Polls until `holds()` is true, for conditions that cannot be awaited."""
    async with asyncio.timeout(PATIENCE):
        while not holds():
            await asyncio.sleep(0.01)


class Words(cluster.StateMachine):
    def __init__(self):
        self.words = []

    def apply(self, entries):
        self.words += [entry.data for entry in entries]

    def snapshot(self):
        return b"\n".join(self.words)

    def restore(self, snapshot):
        self.words = snapshot.split(b"\n")


class Total(cluster.ReplicatedState):
    def __init__(self, total=0):
        self.total = total

    def apply(self, entry):
        self.total += int(entry.data)
        return b"%d" % self.total

    def begin_snapshot(self):
        total = self.total
        return lambda file: file.write(b"%d" % total)

    def restore(self, snapshot):
        self.total = int(snapshot.read())


def reported_failures():
    """Returns a list that receives the exceptions that are reported to the event loop."""
    reported = []
    asyncio.get_running_loop().set_exception_handler(lambda loop, context: reported.append(context["exception"]))
    return reported


@pytest.fixture
def run():
    """Runs a coroutine function with a runtime in its own event loop."""
    def run_with_runtime(body):
        async def inside():
            async with cluster.Runtime(insecure=True) as runtime:
                await body(runtime)

        asyncio.run(asyncio.wait_for(inside(), PATIENCE * 2))

    return run_with_runtime


@pytest.fixture
def alone(tmp_path):
    """The options of a log's only member. They stay the same within one test."""
    return {"directory": str(tmp_path / "member"), "cluster": 7, "self_id": 1,
            "members": {1: f"127.0.0.1:{free_port()}"}}


supervisor = pathlib.Path(cluster.__file__).parent / "cluster-supervisor"


@pytest.fixture
def with_agent(run, tmp_path):
    """Runs a coroutine function with a node that runs tasks."""
    if not supervisor.exists():
        pytest.skip("the package has no supervisor")

    def run_with_agent(body):
        async def inside(runtime):
            async with cluster.Node.open(
                    runtime, str(tmp_path / "node"), founders=1, listen=f"127.0.0.1:{free_port()}",
                    agent=cluster.AgentOptions(resources="cpus:2;mem:256")) as node:
                assert (await node.serving(PATIENCE)).agent
                try:
                    await body(runtime, node)
                finally:
                    if node._node is not None:
                        await node.stop_agent(kill_tasks=True)

        run(inside)

    return run_with_agent

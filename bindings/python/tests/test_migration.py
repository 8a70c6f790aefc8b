"""A project migrates between two clusters that are saved as contexts."""
import asyncio
import contextlib

import pytest

import pylibcluster as cluster
from conftest import PATIENCE, eventually, free_port, supervisor
from pylibcluster.api import MigrationState, MigrationStep

DB = '''name = "db"
kind = "service"
ordered = true
network.mode = "host"
deployment.healthy_for = "50ms"
volumes = [{ kind = "persistent", source = "data", target = "data" }]
secrets = [{ name = "pw", variable = "PW" }]
shell = "echo $PW >> data/starts; exec sleep 600"
'''


@pytest.mark.skipif(not supervisor.exists(), reason="the package has no supervisor")
def test_a_project_migrates_to_a_context(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))

    async def start(stack, name):
        runtime = await stack.enter_async_context(cluster.Runtime(managed=True))
        node = await cluster.Node.open(runtime, str(tmp_path / name), listen=f"127.0.0.1:{free_port()}",
                                       enrollment=cluster.Enrollment(create=True),
                                       agent=cluster.AgentOptions(resources="cpus:2;mem:1024"))
        stack.push_async_callback(node.stop_agent, kill_tasks=True)
        while (await node.serving(PATIENCE)).agent_problem:  # A member serves before its agent has registered.
            await asyncio.sleep(0.01)
        token = await node.client().authority_api.create_join_token(kind="user", user="alice", rights=["operator"])
        await cluster.login(tmp_path / "cluster/contexts" / name, token.token)
        return node.client()

    async def read(events):
        return [event async for event in events]

    async def expect_starts(name, count):
        await eventually(lambda: [file.read_text() for file in (tmp_path / name).glob("**/shop~db.0.data/starts")]
                         == ["sesame\n" * count])

    async def body():
        async with contextlib.AsyncExitStack() as stack:
            eu, us = await start(stack, "eu"), await start(stack, "us")
            await eu.project_api.create("shop")
            await eu.secret_api.set("shop~pw", b"sesame")
            await eu.service_api.wait(await eu.with_project("shop").service_api.deploy(cluster.JobSpec.parse(DB)))
            await expect_starts("eu", 1)
            with pytest.raises(cluster.NotFound, match="no context 'su'"):
                await read(eu.migration_api.run("shop", "su"))

            events = await read(eu.migration_api.run("shop", "us", until=MigrationStep.RELEASE))
            assert events[-1].step == MigrationStep.RELEASE and any(event.changed_bytes for event in events)
            await read(eu.migration_api.abort("shop", "us"))
            await expect_starts("eu", 2)
            await read(eu.migration_api.run("shop", "us"))
            await expect_starts("us", 3)

            assert [one.state for one in await eu.migration_api.list()] == [MigrationState.MIGRATED]
            moved, left = [await one.migration_api.export_project("shop") for one in (us, eu)]
            assert moved.files == left.files

    asyncio.run(asyncio.wait_for(body(), PATIENCE * 2))

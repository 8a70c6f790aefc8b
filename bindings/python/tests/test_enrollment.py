"""A secure cluster without certificate files."""
import asyncio
import contextlib
import ssl
import urllib.request

import pytest

import pylibcluster as cluster
from conftest import PATIENCE, free_port


def test_an_agent_and_a_user_join_with_tokens(tmp_path):
    async def body(stack):
        async def start(name, **options):
            runtime = await stack.enter_async_context(cluster.Runtime(managed=True))
            return await cluster.Node.open(runtime, str(tmp_path / name), **options)

        first = await start("first", listen=f"127.0.0.1:{free_port()}",
                            enrollment=cluster.Enrollment(create=True, certificate_lifetime=3600))
        joining = cluster.Enrollment(token=(await first.client().authority_api.create_join_token()).token)
        await first.close()
        first = await start("first", web="127.0.0.1:0")  # The directory knows the rest.
        admin = first.client()
        authority = await admin.authority_api.get()
        assert authority.settings.certificate_lifetime == 3600 and first.web_url().startswith("https://")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(
            context=ssl.create_default_context(cadata=authority.certificates)))
        opener.open(first.web_url() + "/cluster/v1/secrets", timeout=PATIENCE).close()  # This account owns the node.
        opener.addheaders = [("Forwarded", "for=unknown")]
        with pytest.raises(urllib.error.HTTPError, match="401"):
            opener.open(first.web_url() + "/cluster/v1/secrets", timeout=PATIENCE)

        await start("worker", enrollment=joining, agent=cluster.AgentOptions())
        with pytest.raises(cluster.PermissionDenied):
            await start("late", enrollment=joining, agent=cluster.AgentOptions())

        token = await admin.authority_api.create_join_token(kind="user", user="alice", rights=["view"])
        await cluster.login(tmp_path / "alice", token.token)
        async with cluster.Runtime(credentials=tmp_path / "alice") as runtime:
            alice = await cluster.Client.connect(runtime)
            spec = cluster.JobSpec.parse('shell = "echo hello"')
            with pytest.raises(cluster.PermissionDenied):
                await alice.job_api.submit(spec)
            job = await alice.job_api.wait(await admin.job_api.submit(spec))
            assert b"".join([event.data async for event in admin.task_api.logs(job.id)]) == b"hello\n"
        await admin.authority_api.revoke_identity("alice")
        with pytest.raises(cluster.PermissionDenied):
            await cluster.login(tmp_path / "alice")

    async def main():
        with pytest.raises(cluster.InvalidArgument, match="choose one"):
            cluster.Runtime(managed=True, insecure=True)
        async with asyncio.timeout(2 * PATIENCE), contextlib.AsyncExitStack() as stack:
            await body(stack)

    asyncio.run(main())

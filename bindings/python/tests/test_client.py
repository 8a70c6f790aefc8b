"""`Client` and its records, with a real cluster."""
import asyncio
from datetime import UTC, datetime, timedelta

import pytest

import pylibcluster as cluster
from conftest import PATIENCE, free_port
from pylibcluster import api

BINARY = bytes(range(256))


def batch(shell, **stage):
    return api.JobSpec(name="job", stages=[api.StageSpec(command=api.Command(shell=shell), **stage)])


def test_a_spec_in_code_equals_its_job_file(tmp_path):
    spec = batch("echo ä", kill_grace=1.5, resources={"cpus": 0.5, "mem": 64}, settings=api.TaskSettings(
        task_class=api.TaskClass.BEST_EFFORT, checks=[api.HealthCheck(command=["true"])])).normalized()
    (tmp_path / "job.toml").write_text(spec.to_toml())
    [stage] = cluster.JobSpec.read(tmp_path / "job.toml").stages
    assert [stage] == spec.stages and stage.settings.task_class is api.TaskClass.BEST_EFFORT
    # Python's defaults are those of the library.
    parsed = cluster.JobSpec.parse('shell = "true"')
    assert (parsed.service_settings, parsed.stages[0].settings) == (api.ServiceSettings(), api.TaskSettings())
    with pytest.raises(cluster.InvalidArgument, match="a.toml:1:.*shell"):
        cluster.JobSpec.parse('shel = "true"', file_name="a.toml")
    assert api.JobState("from_the_future") == "from_the_future"


def test_binary_data_survives_secrets_logs_and_exec(run, tmp_path):
    (tmp_path / "key").write_text("a" * 64)
    (tmp_path / "key").chmod(0o600)

    async def use(client):
        await client.secret_api.set("binary", BINARY)
        secret = await client.secret_api.set("text", "abcd", expected_revision=0)
        with pytest.raises(cluster.Conflict):
            await client.secret_api.set("text", "other", expected_revision=secret.revision + 1)
        with pytest.raises(cluster.NotFound) as caught:
            await client.secret_api.remove("absent")
        assert (caught.value.reason, caught.value.reason_values) == ("no_such_object", {"kind": "secret", "name": "absent"})
        job = await client.job_api.submit(batch("cat binary text; exec sleep 100", settings=api.TaskSettings(
            secrets=[api.SecretUse(name=name, file="/" + name) for name in ("binary", "text")])))
        output = b""
        async with client.task_api.logs(job.id, follow=True, timeout=PATIENCE) as logs:
            while len(output) < 260:
                output += (await anext(logs)).data
        assert output == BINARY + b"abcd"
        result = await client.exec_api.run(job.id, ["sh", "-c", "cat; exit 3"], input=BINARY)
        assert (result.output, result.exit.code) == (BINARY, 3)
        [task] = await client.task_api.list()
        await client.job_api.stop(job.id)
        assert (await client.task_api.wait(task)).state is api.TaskState.KILLED
        ended = await client.job_api.wait(job)
        assert ended.retried_at is None and abs(datetime.now(UTC) - ended.ended_at) < timedelta(minutes=2)
        monitoring = client.monitoring_api
        for query in (monitoring.status, client.agent_api.list, client.role_api.list, client.framework_api.list,
                      client.master_api.list, client.master_api.members, monitoring.metrics, client.access_api.audit,
                      monitoring.usage, client.volume_api.list, monitoring.demand):
            assert await query()

    async def body(runtime):
        async with cluster.Node.open(runtime, str(tmp_path / "node"), founders=1, listen=f"127.0.0.1:{free_port()}",
                                     agent=cluster.AgentOptions(), secrets_key_file=str(tmp_path / "key")) as node:
            try:
                await use(node.client())
            finally:
                await node.stop_agent(kill_tasks=True)

    run(body)


def test_waits_end_with_timeouts_cancellation_and_close(with_agent):
    async def body(runtime, node):
        job = await node.client().job_api.submit(batch("true", resources={"cpus": 1000}))
        async with cluster.Client.connect(runtime, node.masters()) as client:
            waiting = asyncio.ensure_future(client.job_api.wait(job))
            with pytest.raises(cluster.TimedOut):
                await client.job_api.wait(job, timeout=0.05)
            with pytest.raises(TimeoutError):
                await asyncio.wait_for(client.job_api.wait(job), 0.05)
            with pytest.raises(cluster.PermissionDenied):
                await client.with_token("").job_api.list()
            assert await client.with_project("default").job_api.list()
            assert not await client.with_project("shop").job_api.list()
            # A cancelled read leaves its value to the next one.
            events = client.monitoring_api.events()
            first = asyncio.ensure_future(anext(events))
            await asyncio.sleep(0)  # The task polls the stream once.
            assert first.cancel()
            await asyncio.wait([first])
            assert (await anext(events)).is_reset
        for ended in waiting, anext(events), client.job_api.list():
            with pytest.raises(cluster.Closed):
                await ended

    with_agent(body)


def test_a_program_without_an_event_loop_iterates_over_a_stream(tmp_path):
    with cluster.Blocking() as run:
        node = run(cluster.Node.open, run(cluster.Runtime, insecure=True), str(tmp_path / "node"), founders=1,
                   listen=f"127.0.0.1:{free_port()}")
        client = run(node.client)
        job = run(client.job_api.stop, run(client.job_api.submit, batch("true")).id)
        assert [info.state for info in run.each(client.job_api.watch(job.id))][-1] == "stopped"

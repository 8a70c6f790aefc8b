"""Log lines, and runtimes that are dropped."""
import asyncio
import gc
import logging
import os

import pytest

import pylibcluster as cluster
from conftest import PATIENCE, Total, eventually, free_port

pytestmark = pytest.mark.filterwarnings("ignore::ResourceWarning")


def test_log_lines_reach_the_logger(alone, caplog):
    async def body():
        async with cluster.Runtime(insecure=True, logger=logging.getLogger("mine")) as runtime:
            log = await cluster.Log.open(runtime, state=Total(), request_timeout=PATIENCE, **alone)
            await log.propose(b"1")
            return await log.take_snapshot()

    caplog.set_level(logging.INFO, "mine")
    end = asyncio.run(body())
    line, = [record for record in caplog.records if "made a snapshot" in record.message]
    assert (line.name, line.levelno, line.event) == ("mine", logging.INFO, "made a snapshot")
    assert line.fields["end"] == str(end)


def test_dropped_runtimes_release_their_threads_and_descriptors():
    def held():
        return len(os.listdir("/proc/self/task")) + len(os.listdir("/proc/self/fd"))

    async def body():
        before = held()
        for _ in range(20):
            cluster.Runtime(insecure=True)
        await eventually(lambda: held() <= before)

    asyncio.run(body())


def test_a_dropped_log_serves_until_its_loop_is_closed(tmp_path):
    address = f"127.0.0.1:{free_port()}"

    async def body():
        await cluster.Log.open(cluster.Runtime(insecure=True), tmp_path, cluster=7, self_id=1,
                               members={1: address}, state=Total(), serve_clients=True)
        gc.collect()
        async with cluster.Runtime(insecure=True) as runtime:
            client = await cluster.LogClient.open(runtime, address, cluster=7)
            assert await client.propose(b"1", timeout=PATIENCE) == b"1"

    threads = set(os.listdir("/proc/self/task"))
    asyncio.run(body())

    def have_ended():
        gc.collect()
        return set(os.listdir("/proc/self/task")) <= threads

    asyncio.run(eventually(have_ended))

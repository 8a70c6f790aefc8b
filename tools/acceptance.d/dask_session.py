"""Uses DaskCluster as a user does: `dask_session.py PROGRAM [time-limits]`, with the path of `cluster`."""
from __future__ import annotations

import json
import multiprocessing
import os
import subprocess
import sys
import time
import unittest
from typing import Any

import distributed

from pylibcluster import InvalidArgument
from pylibcluster.dask import DaskCluster

from local_mesos import until

PATIENCE = 120
check = unittest.TestCase()
# This driver has only its task's identity, and dies without closing anything.
DRIVER = """
import asyncio, os, distributed
from pylibcluster.dask import DaskCluster
async def main():
    cluster = await DaskCluster(n_workers=1, mem=256, tls=False, asynchronous=True, settings={"env": {"PYTHONHASHSEED": "7"}})
    client = await distributed.Client(cluster, asynchronous=True)
    print(await client.submit(sum, range(10)), await client.submit(os.getenv, "PYTHONHASHSEED"), flush=True)
    await DaskCluster(n_workers=1, cpus=1000, tls=False, asynchronous=True, settings={"abandon_after": "1s"})
    os._exit(0)
asyncio.run(main())
"""


def command(*arguments: str) -> str:
    return subprocess.run([sys.argv[1], *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout


def open_jobs() -> list[str]:
    return [job["id"] for job in json.loads(command("jobs", "--json")) if job["state"] in ("active", "stopping")]


def scale(cluster: DaskCluster, client: Any) -> None:
    cluster.scale(2)
    client.wait_for_workers(2, timeout=PATIENCE)
    workers = client.scheduler_info()["workers"]
    check.assertEqual([(one["nthreads"], one["memory_limit"]) for one in workers.values()], [(1, 256 << 20)] * 2)
    check.assertTrue(all(address.startswith("tls://127.0.0.1:") for address in workers), workers)
    check.assertEqual(len(set(client.run(lambda: hash("word")).values())), 1)
    # Dask cannot compute scattered values again.
    values = [client.scatter(address, workers=[address]) for address in workers]
    cluster.scale(1)
    until(lambda: len(open_jobs()) == 1, PATIENCE, "one job is left")
    check.assertEqual(client.gather(values), list(workers))


def restart(client: Any) -> None:
    def look() -> tuple[int, list[str | None]]:
        return hash("word"), [os.getenv(name) for name in ("OMP_NUM_THREADS", "MALLOC_TRIM_THRESHOLD_", "MKL_NUM_THREADS")]

    def fork() -> int | None:
        child = multiprocessing.get_context("fork").Process(target=int)
        child.start()
        child.join()
        return child.exitcode

    [(address, before)] = client.run(look).items()
    check.assertEqual(before[1], ["1", "65536", "3"])
    check.assertEqual(client.restart_workers([address], timeout=PATIENCE), {address: "OK"})
    check.assertEqual(list(client.run(look).values()), [before])
    check.assertEqual(client.submit(fork).result(PATIENCE), 0)


def replace(client: Any) -> None:
    def task() -> str:
        return str(client.submit(os.getenv, "CLUSTER_TASK", pure=False).result(PATIENCE))

    [job] = open_jobs()
    command("run", "--class", "production", "--cpus", "2", "--", "true")
    check.assertEqual(task(), f"{job}.main.0.2")
    command("kill", "--wait", job)
    check.assertNotIn(job, task())


def adapt(cluster: DaskCluster, client: Any) -> None:
    cluster.adapt(maximum=1, interval="200ms")
    until(lambda: not open_jobs(), PATIENCE, "the idle worker ends")
    check.assertEqual(client.submit(sum, client.map(abs, range(-100, 0))).result(PATIENCE), 5050)


def explain() -> None:
    with check.assertLogs("pylibcluster.dask") as logs, DaskCluster(n_workers=1, cpus=1000, tls=False):
        until(lambda: logs.output, PATIENCE, "the worker says why it waits")
    check.assertRegex(logs.output[0], "waits: .*cpus")


def hand_over(workers: int) -> None:
    """The agent has room for two workers, so only a single one can overlap with its successor."""
    def outlast(name: str) -> str:
        while distributed.get_worker().name == name and distributed.get_worker().status.name == "running":
            time.sleep(0.1)
        time.sleep(1)
        return str(distributed.get_worker().name)

    with DaskCluster(n_workers=workers, mem=256, settings={"time_max": "40s"}) as cluster, cluster.get_client() as client:
        client.wait_for_workers(workers, timeout=PATIENCE)
        jobs, names = set(open_jobs()), sorted(cluster.workers)
        values = [client.scatter(name, workers=[name]) for name in names]
        running = [client.submit(outlast, name, workers=[name]) for name in names]
        until(lambda: not jobs & set(open_jobs()), PATIENCE, "the first workers have ended")
        check.assertEqual([future.result(PATIENCE) for future in values + running], names * 2)
        check.assertEqual(len(cluster.plan), workers)
        check.assertNotIn("failed", [job["state"] for job in json.loads(command("jobs", "--json")) if job["id"] in jobs])
    until(lambda: not open_jobs(), PATIENCE, "the successors end with the cluster")


def main() -> None:
    for key, text in ("cpu_count", "cpu_count"), ("instances", "n_workers"):
        with check.assertRaisesRegex(InvalidArgument, text):
            DaskCluster(settings={key: 2})
    explain()
    settings = {"class": "best-effort", "env": {"MKL_NUM_THREADS": "3"}}
    with DaskCluster(mem=256, settings=settings) as cluster, cluster.get_client() as client:
        scale(cluster, client)
        restart(client)
        replace(client)
        adapt(cluster, client)
    until(lambda: not open_jobs(), PATIENCE, "the workers end with the cluster")
    variables = [f"--env={name}={os.environ[name]}" for name in ("PYTHONPATH", "CLUSTER_LIBRARY")]
    check.assertEqual(command("run", *variables, "--identity", "--cpus", "1", "--mem", "512", "--", sys.executable, "-c",
                              DRIVER), "45 7\n")
    until(lambda: not open_jobs(), PATIENCE, "the running and the waiting worker of a dead driver end")
    check.assertNotIn("dask", command("secrets"))


if __name__ == "__main__":
    if sys.argv[2:] == ["time-limits"]:
        hand_over(1)
        hand_over(2)
    else:
        main()
    print("all is removed")

"""The Parsl program of `tools/acceptance workflows`: `workflow_parsl.py APPS`."""
from __future__ import annotations

import sys
import unittest

import parsl

from pylibcluster.parsl import ClusterProvider

from local_mesos import until

PATIENCE = 300
check = unittest.TestCase()


def square(number: int) -> tuple[int, str]:
    import os
    return number * number, os.environ["CLUSTER_JOB"]


def check_states() -> None:
    def await_state(job: str, state: str) -> str:
        until(lambda: str(provider.status([job])[0].status_name) == state, PATIENCE, f"{job} is {state}")
        return str(provider.status([job])[0].message)

    provider = ClusterProvider(mem=32, settings={"time_max": "3s"}, worker_init="word=broken")
    failing, slow = provider.submit("echo it is $word; exit 3", 1), provider.submit("sleep 600", 1)
    check.assertIn("it is broken", await_state(failing, "FAILED"))
    await_state(slow, "TIMEOUT")

    provider = ClusterProvider(cpus=1000)
    with check.assertLogs("pylibcluster.parsl") as logs:
        large = provider.submit("true", 1)
        until(lambda: f"{large} waits: " in "".join(logs.output), PATIENCE, "the block says why it waits")
    await_state(large, "PENDING")
    check.assertEqual(provider.cancel([large]), [True])
    await_state(large, "CANCELLED")


def main(apps: int) -> None:
    provider = ClusterProvider(mem=512, max_blocks=2, settings={"placement": [{"attribute": "pool", "value": "workers"}]})
    executor = parsl.HighThroughputExecutor(provider=provider, address="127.0.0.1")
    with parsl.load(parsl.Config(executors=[executor], strategy_period=1, run_dir="run info")):
        app = parsl.python_app(square)
        results = [future.result(PATIENCE) for future in [app(number) for number in range(apps)]]
    check.assertEqual([value for value, _ in results], [number * number for number in range(apps)])
    check.assertTrue(all(job.startswith("parsl-") for _, job in results))
    check_states()
    print("all apps are right")


if __name__ == "__main__":
    main(int(sys.argv[1]))

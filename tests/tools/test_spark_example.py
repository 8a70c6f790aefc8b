"""The scaling rules of examples/spark. `tools/acceptance mixed` runs it with Spark."""
import math
import os
import pathlib
import sys
import unittest
from unittest import mock

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "examples/spark"))

from standalone import Policy, Workers, missing_workers  # noqa: E402


class SparkExampleTest(unittest.TestCase):
    def test_the_lower_limit_of_an_application_is_its_demand(self) -> None:
        for cores, limit, missing in (("Unlimited (2 granted)", "Unlimited", math.inf), ("Unlimited (2 granted)", 4, 3),
                                      ("5 (2 granted, 3 left)", 9, 2), ("5 (2 granted, 3 left)", 0, 0)):
            page = (f"<li><strong>Cores:</strong>\n {cores}</li>"
                    f"<li><strong>Executor Limit - Default Resource Profile: </strong>\n {limit}\n (1 granted)</li>")
            self.assertEqual(missing_workers(page, 2), missing)

    def test_an_application_that_leaves_its_first_worker_unused_gets_no_more(self) -> None:
        given = {"WORKER_CPUS": "2", "WORKER_MEM": "4096", "WORKERS_MIN": "0", "WORKERS_MAX": "9", "IDLE_SECONDS": "10"}
        with mock.patch.dict(os.environ, {f"CLUSTER_PARAM_{name}": given[name] for name in given}, CLUSTER_SERVICE="spark"):
            workers = Workers("", "")

        def demand(name: str, state: str, *idle: str, memory: int = 1024) -> float:
            with mock.patch.object(workers, "read", return_value=""):
                return workers.demand_of({"id": name, "state": state, "memoryperexecutor": memory}, set(idle))

        self.assertEqual([demand("wide", "WAITING", *idle) for idle in ([], [], ["a"], ["a"], [])], [1, 1, 1, 0, 0])
        self.assertEqual([demand("fits", "WAITING", "a"), demand("fits", "RUNNING", "a")], [1, math.inf])
        self.assertEqual(demand("large", "WAITING", memory=8192), 0)

    def test_workers_that_have_not_started_count_towards_the_demand(self) -> None:
        policy = Policy(least=0, most=5, idle_seconds=60)
        self.assertEqual(policy.decide(["a", "b"], {"a": True}, 2, 0), (1, []))
        self.assertEqual(policy.decide(["a", "b", "c"], {"a": True}, 2, 1000), (0, []))
        self.assertEqual(policy.decide(["a", "b", "c"], {"a": True}, math.inf, 1000), (2, []))

    def test_the_time_that_a_worker_takes_to_start_is_not_idle_time(self) -> None:
        policy = Policy(least=0, most=5, idle_seconds=60)
        policy.decide(["a"], {}, 1, 0)
        self.assertEqual(policy.decide(["a"], {"a": False}, 0, 100), (0, []))

    def test_only_workers_end_that_were_idle_for_long_enough(self) -> None:
        policy = Policy(least=1, most=5, idle_seconds=60)
        jobs = ["a", "b", "c"]
        self.assertEqual(policy.decide(jobs, {"a": False, "b": True}, 0, 0), (0, []))
        self.assertEqual(policy.decide(jobs, {"a": True, "b": False}, 0, 60), (0, ["c"]))
        self.assertEqual(policy.decide(jobs[:2], {"a": False, "b": False}, 0, 120), (0, ["b"]))
        self.assertEqual(policy.decide(jobs[:1], {"a": False}, 0, 1000), (0, []))


if __name__ == "__main__":
    unittest.main()

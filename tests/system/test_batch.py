"""Batches on a real cluster: the pipeline of the manual, conditions, arrays, results, retries and limits."""
from __future__ import annotations

import json
import os
import re
import unittest
from typing import Any

from harness import ClusterTest, until

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..")
SMALL = "cpus = 0.01\nmem = 1\n"


def manual(section: str) -> str:
    """Returns the job file in this section of the manual."""
    with open(f"{ROOT}/docs/applications/batch.md", encoding="utf-8") as file:
        [text] = re.findall(rf"\n## {section}\n.*?```toml\n(.*?)```", file.read(), re.DOTALL)
    return text


class BatchTest(ClusterTest):
    up = ("--masters", "1", "--agents", "3", "--agent-cpus", "2", "--agent-mem", "1000")

    def path(self, name: str) -> str:
        return f"{self.cluster.base}/{self.id().rsplit('.', 1)[1]}-{name}"

    def touch(self, path: str) -> None:
        with open(path, "w", encoding="utf-8"):
            pass

    def read(self, path: str) -> str:
        if not os.path.exists(path):
            return ""
        with open(path, encoding="utf-8") as file:
            return file.read()

    def submit_after(self, text: str, *others: str) -> str:
        path = self.path("after.toml")
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        options = [word for other in others for word in ("--after", other)]
        return self.cluster("submit", path, *options, check=True).stdout.strip()

    def ended(self, job: str, state: str) -> dict[str, Any]:
        """Waits for the end of a job, which must be this one. Returns its row."""
        row = until(lambda: next((row for row in self.cluster.json("jobs")
                                  if row["id"] == job and row["state"] in ("succeeded", "failed", "stopped", "skipped")), None),
                    60, f"{job} has ended")
        self.assertEqual(row["state"], state, row["message"])
        return row

    def stages(self, job: str) -> dict[str, dict[str, Any]]:
        return {stage["name"]: stage for stage in self.cluster.json("job", job)["stages"]}

    def attempts(self, job: str) -> dict[str, list[int]]:
        return {name: [piece["attempt"] for piece in stage["pieces"]] for name, stage in self.stages(job).items()}

    def test_the_pipeline_of_the_manual_fails_and_goes_on_where_it_failed(self) -> None:
        target = self.path("reports")
        failed = self.cluster("submit", "--wait", f"{ROOT}/examples/pipeline.toml", "-p", f"target={target}",
                              timeout=120)
        self.assertEqual(failed.returncode, 1, failed.stderr)
        job = failed.stdout.strip()
        stages = self.stages(job)
        self.assertEqual({name: stage["outcome"] for name, stage in stages.items()},
                         {"load": "succeeded", "check": "succeeded", "sum": "succeeded", "report": "succeeded",
                          "publish": "failed", "on-failure": "succeeded"})
        self.assertLessEqual(stages["load"]["ended_at"], stages["check"]["began_at"])
        self.assertEqual(self.cluster("logs", f"{job}.on-failure.0.1", check=True).stdout, f"{job} has failed\n")
        self.assertEqual(self.cluster("result", "sales", "check", check=True).stdout, "3\n")
        shown = self.cluster("job", "sales", check=True).stdout
        self.assertIn(f"{job}.publish.0.1", shown)
        self.assertIn(f"retry {job}", shown)
        self.assertEqual(self.cluster.json("job", job)["failed_tasks"][0]["exit"], 1)

        os.mkdir(target)
        self.assertIn("the handler on-failure has run", self.cluster("retry", "sales").stderr)
        retried = self.cluster("retry", "sales", "--stage", "on-failure", "--wait", timeout=120, check=True)
        self.assertEqual(retried.stdout.strip(), job)
        self.assertEqual(self.read(f"{target}/report.txt"), "5050\n" * 3)
        self.assertEqual(self.stages(job)["on-failure"]["outcome"], "skipped")
        attempts = self.attempts(job)
        del attempts["on-failure"]
        self.assertEqual(attempts, {"load": [1], "check": [1], "sum": [1, 1, 1], "report": [1], "publish": [2]})

        self.assertIn("name the stage", self.cluster("retry", job).stderr)
        self.assertIn("did you mean 'report'", self.cluster("retry", job, "--stage", "reprot").stderr)
        self.cluster("retry", job, "--stage", "report", "--wait", timeout=120, check=True)
        attempts = self.attempts(job)
        self.assertEqual([attempts[name] for name in ("sum", "report", "publish")], [[1, 1, 1], [2], [3]])

    def test_outputs_reach_tasks_of_another_agent(self) -> None:
        first, second, *_ = [agent["id"] for agent in self.cluster.json("agents")]
        job = self.cluster.submit(f"""
name = "across"
[[stage]]
name = "make"
instances = 2
{SMALL}
placement = [{{ attribute = "agent", value = "{first}" }}]
shell = "mkdir parts; echo part $CLUSTER_INDEX > parts/text; echo whole > single"
outputs = ["parts", "single"]
[[stage]]
name = "use"
after = ["make"]
{SMALL}
placement = [{{ attribute = "agent", value = "{second}" }}]
shell = "cat inputs/make/*/parts/text inputs/make/1/single"
""")
        self.ended(job, "succeeded")
        self.assertEqual({task["stage"]: task["agent"] for task in self.cluster.tasks(job)}, {0: first, 1: second})
        self.assertEqual(self.cluster("logs", f"{job}.use.0.1", check=True).stdout, "part 0\npart 1\nwhole\n")

    def test_results_are_variables_and_conditions_of_later_stages(self) -> None:
        job = self.cluster.submit(f"""
name = "results"
[[stage]]
name = "is-new"
{SMALL}
shell = "echo yes > $CLUSTER_RESULT"
[[stage]]
name = "parts"
instances = 2
{SMALL}
shell = "printf 'part %s' $CLUSTER_INDEX > $CLUSTER_RESULT"
[[stage]]
name = "use"
after = ["is-new", "parts"]
run_if = {{ is-new = "yes" }}
{SMALL}
shell = 'printf "%s\\n" "$CLUSTER_RESULT_IS_NEW" "$CLUSTER_RESULT_PARTS"'
[[stage]]
name = "other"
after = ["is-new"]
run_if = {{ is-new = "no" }}
{SMALL}
shell = "false"
[[stage]]
name = "after-other"
after = ["other"]
{SMALL}
shell = "false"
""")
        self.ended(job, "succeeded")
        outcomes = {name: stage["outcome"] for name, stage in self.stages(job).items()}
        self.assertEqual([outcomes[name] for name in ("use", "other", "after-other")],
                         ["succeeded", "skipped", "skipped"])
        new, *_, parts = self.cluster("logs", f"{job}.use.0.1", check=True).stdout.splitlines()
        self.assertEqual((new, json.loads(parts)), ("yes", ["part 0", "part 1"]))
        self.assertEqual(self.cluster("result", job, "is-new", check=True).stdout, "yes\n")
        results = self.cluster.json("result", job)
        self.assertEqual([(row["stage"], row["index"], row["result"].strip()) for row in results],
                         [("is-new", 0, "yes"), ("parts", 0, "part 0"), ("parts", 1, "part 1")])
        self.assertEqual(self.cluster("result", job, "use").returncode, 1)

    def test_only_so_many_tasks_of_an_array_run_at_a_time(self) -> None:
        go, log = self.path("go"), self.path("log")
        job = self.cluster.submit(
            f'name = "limited"\ninputs = ["a b", "c", "d", "e", "f", "g"]\nrunning_max = 2\n{SMALL}'
            f"shell = 'echo + >> {log}; until test -e {go}; do sleep 0.05; done; echo \"$CLUSTER_INPUT\"; "
            f"echo - >> {log}'\n")
        until(lambda: self.read(log) == "+\n+\n", 30, "two running tasks")
        self.assertIn("0/6", self.cluster("jobs", check=True).stdout)
        self.touch(go)
        self.ended(job, "succeeded")
        self.assertIn("6/6", self.cluster("jobs", check=True).stdout)
        running, most = 0, 0
        for line in self.read(log).splitlines():
            running += 1 if line == "+" else -1
            most = max(most, running)
        self.assertEqual((running, most), (0, 2))
        self.assertEqual(self.cluster("logs", f"{job}.main.0.1", check=True).stdout, "a b\n")

    def test_the_array_of_the_manual_runs(self) -> None:
        job = self.cluster.submit(manual("Arrays"))
        row = self.ended(job, "succeeded")
        self.assertEqual((row["tasks"], row["succeeded"]), (50, 50))
        self.assertEqual(self.cluster("logs", f"{job}.main.49.1", check=True).stdout, "frame 99\n")

    def test_an_array_keeps_going_and_only_failed_tasks_are_retried(self) -> None:
        repaired = self.path("repaired")
        job = self.cluster.submit(f'name = "partly"\narray = "1-3"\nkeep_going = true\n{SMALL}'
                                  f'shell = "test $CLUSTER_INPUT != 2 || test -e {repaired}"\n')
        row = self.ended(job, "failed")
        self.assertEqual((row["succeeded"], row["failed"]), (2, 1))
        self.touch(repaired)
        self.cluster("retry", job, check=True)
        self.ended(job, "succeeded")
        self.assertEqual(self.attempts(job)["main"], [1, 2, 1])

    def test_only_named_failures_are_tried_again(self) -> None:
        job = self.cluster.submit(f'name = "picky"\nattempts = 5\nretry_on = ["exit 70-75"]\nretry_delay = "100ms"\n'
                                  f'{SMALL}shell = "test $CLUSTER_ATTEMPT = 3 && exit 3; exit 75"\n')
        row = self.ended(job, "failed")
        self.assertEqual(row["launches"], 3)
        self.assertIn("exit code 3", row["message"])

    def test_a_job_that_takes_too_long_fails_and_its_command_for_failures_runs(self) -> None:
        job = self.cluster.submit(f'name = "slow"\njob_time_max = "1s"\non_failure = "echo too slow"\n{SMALL}'
                                  'shell = "exec sleep 1000"\n')
        row = self.ended(job, "failed")
        self.assertIn("job_time_max", row["message"])
        self.assertEqual(self.cluster("logs", f"{job}.on-failure.0.1", check=True).stdout, "too slow\n")

    def test_only_a_waiting_job_ends_with_its_client(self) -> None:
        running = self.cluster.submit(f'abandon_after = "3s"\n{SMALL}shell = "exec sleep 1000"\n')
        self.addCleanup(self.cluster, "kill", running)
        waiting = self.cluster.submit('abandon_after = "4s"\ncpus = 1000\nshell = "true"\n')
        self.assertIn("abandon_after", self.ended(waiting, "stopped")["message"])
        self.assertEqual(self.cluster.job(running)["state"], "active")

    def test_jobs_begin_after_others(self) -> None:
        go = self.path("go")
        first = self.cluster.submit(f'name = "first"\n{SMALL}shell = "until test -e {go}; do sleep 0.05; done"\n')
        second = self.submit_after(f'name = "second"\n{SMALL}shell = "true"\n', "first")
        never = self.submit_after(f'name = "never"\n{SMALL}shell = "true"\n', f"{first}:failed")
        third = self.cluster.submit(f'name = "third"\nafter_jobs = ["second", "never:ended"]\n{SMALL}shell = "true"\n')
        self.assertEqual(self.cluster.json("job", second)["waits_for"], [first])
        self.assertEqual(self.cluster.job(second)["launches"], 0)
        self.touch(go)
        self.ended(second, "succeeded")
        row = self.ended(never, "skipped")
        self.assertEqual(row["launches"], 0)
        self.assertIn(f"{first}, which has succeeded", row["message"])
        self.ended(third, "succeeded")
        refused = self.cluster("submit", f"{ROOT}/examples/pipeline.toml", "--after", "nobody")
        self.assertIn("no job has the id or the name 'nobody'", refused.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)

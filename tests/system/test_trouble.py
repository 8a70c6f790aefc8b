"""Trouble in running tasks shows in events, `why` and `doctor`. Drains and kills spare batches where they can."""
import pathlib
import subprocess
import unittest
from typing import Any

from harness import PROGRAM, ClusterTest, until


class TroubleTest(ClusterTest):
    def output(self, *arguments: str) -> str:
        return str(self.cluster(*arguments, check=True).stdout)

    def doctor(self) -> str:
        return str(self.cluster("doctor").stdout)

    def file(self, name: str) -> pathlib.Path:
        return pathlib.Path(self.cluster.base, name)

    def service_file(self, name: str, text: str) -> str:
        path = self.file(name + ".toml")
        path.write_text(f'name = "{name}"\nkind = "service"\ndeployment.healthy_for = "0s"\n{text}', encoding="utf-8")
        return str(path)

    def deploy(self, name: str, text: str) -> None:
        self.output("deploy", "--wait", self.service_file(name, text))
        self.addCleanup(self.cluster, "kill", "--wait", name)

    def submit_until(self, name: str, tasks: int, text: str = "") -> str:
        """Starts a batch whose tasks succeed when the file `name` exists."""
        job = str(self.cluster.submit(
            f'name = "{name}"\nshell = "until [ -e {self.file(name)} ]; do sleep 0.1; done"\n{text}'))
        until(lambda: len(self.cluster.running(job)) == tasks, 30, "its tasks run")
        return job

    def events(self, kind: str, *filters: str) -> list[dict[str, Any]]:
        return list(self.cluster.json("events", "--kind", kind, *filters))

    def test_a_followed_repeat_has_its_own_task_and_time(self) -> None:
        order, printed = self.file("fail"), self.file("followed")
        job = self.cluster.submit(f'name = "twice"\nattempts = 2\nshell = "until rm {order}; do sleep 0.1; done; exit 3"\n')
        with printed.open("w", encoding="utf-8") as output:
            follower = self.enterContext(subprocess.Popen(
                [PROGRAM, "events", "--dir", self.cluster.directory, "--follow", "--job", job, "--kind", "task_failed"],
                stdout=output))
        self.addCleanup(follower.kill)

        order.touch()
        until(lambda: "task_failed" in printed.read_text("utf-8"), 30, "the first failure is printed")
        order.touch()
        until(lambda: printed.read_text("utf-8").count("task_failed") == 2, 30, "the second failure is printed")

        [row] = self.events("task_failed", "--job", job)
        last = printed.read_text("utf-8").splitlines()[-1].split()
        self.assertNotEqual(row["task"], row["last_task"])
        self.assertEqual((last[0][:19], last[2]), (row["last_at"][:19], row["last_task"]))
        self.assertIn(f"last {row['last_task']})", self.output("events", "--job", job))

    def test_lost_and_regained_readiness(self) -> None:
        database = self.file("database")
        database.touch()
        self.deploy("web", f"""instances = 2
shell = "exec sleep 1000"
[[checks]]
purpose = "readiness"
command = ["cat", "{database}"]
interval = "300ms"
timeout = "60s"
grace = "0s"
failures_max = 1""")
        self.assertEqual(self.events("task", "--service", "web"), [])

        database.unlink()
        until(lambda: [row["count"] for row in self.events("task_unready")] == [2], 30, "both are unready")
        self.assertIn(str(database), self.events("task_unready")[0]["message"])
        [agent] = self.cluster.json("agents")
        self.assertIn(f"on agent {agent['id']} ({agent['hostname']}), but", self.output("why", "web"))
        self.assertEqual(self.cluster.json("why", "web")["cause"], "failing_checks")

        database.touch()
        until(lambda: [row["count"] for row in self.events("task_ready")] == [2], 30, "both are ready")
        self.assertEqual(self.cluster.json("why", "web")["cause"], "")
        self.assertIn("readiness was lost 2 times", self.output("why", "web"))
        self.assertIn("A task of web lost readiness", self.doctor())

    def test_a_crash_loop_is_named_while_an_instance_runs(self) -> None:
        crash = self.file("crash")
        self.deploy("api", f'shell = "until [ -e {crash} ]; do sleep 0.1; done; exit 7"')
        crash.touch()
        until(lambda: self.events("service_crash_loop"), 60, "the loop is noticed")
        crash.unlink()
        until(lambda: "1 of 1" in self.output("why", "api"), 60, "an instance runs")

        for text in (self.output("why", "api"), self.doctor(), self.output("services")):
            self.assertIn("version 1 is in a crash loop; the last error: exited with code 7", text)
        self.assertEqual(self.cluster.json("why", "api")["cause"], "crash_loop")
        self.deploy("api", 'shell = "exec sleep 1000"')
        self.assertNotIn("crash loop", self.output("why", "api") + self.doctor())

    def test_a_schedule_whose_runs_fail(self) -> None:
        repaired = self.file("repaired")
        self.cluster.submit(f'name = "report"\nschedule = "every 1s"\nattempts = 1\nshell = "test -e {repaired}"')
        self.addCleanup(self.cluster, "schedules", "remove", "report")
        until(lambda: "runs have failed" in self.doctor(), 60, "doctor names the schedule")
        self.assertRegex(self.output("why", "report"), r"schedule report: its last \d+ runs have failed.*exit code 1")
        repaired.touch()
        until(lambda: "Schedule report" not in self.doctor(), 60, "a run succeeds")

    def test_a_schedule_whose_run_never_ends(self) -> None:
        text = 'name = "stuck"\nschedule = "every 1s"\nshell = "true"\n'
        self.cluster.submit(text + "cpus = 5000")
        self.addCleanup(self.cluster, "schedules", "remove", "stuck")

        def row() -> dict[str, Any]:
            return next(one for one in self.cluster.json("schedules") if one["name"] == "stuck")

        until(lambda: row()["skipped"] > 1, 60, "runs are skipped")
        run = row()["active_run"]
        self.assertIsNone(row()["succeeded_at"])
        for said in (self.doctor(), self.output("why", "stuck")):
            self.assertIn(f"runs were skipped; run {run} has not ended", said)
        self.assertIn(run, [event["job"] for event in self.events("schedule", "--job", "stuck", "--severity", "warning")])
        self.assertIn(f"`cluster kill {run}`", self.cluster("submit", "-", input=text, check=True).stderr)
        self.output("kill", run)
        until(lambda: row()["succeeded_at"], 60, "the corrected file runs")
        self.assertRegex(self.output("metrics"), r'last_success_timestamp_seconds\{.*schedule="stuck".*\} [1-9]')

    def test_the_oom_kill_of_a_child_process(self) -> None:
        if "memory" not in self.cluster.json("agents")[0]["isolation"]:
            self.skipTest("this machine does not limit memory")
        pipeline = "dd if=/dev/zero bs=300M count=1 | wc -c"
        done = self.cluster("run", "--mem", "32", "--", "sh", "-c", pipeline)
        self.assertEqual((done.returncode, done.stdout), (1, "0\n"))
        self.assertIn("more memory than its limit of 32 MiB", done.stderr)

        self.deploy("hungry", f'mem = 32\nshell = "{pipeline}; exec sleep 600"')
        [event] = until(lambda: self.events("task_oom_killed", "--job", "hungry"), 30, "the kill is reported")
        for text in (self.output("why", "hungry"), self.output("why", event["task"]), self.doctor()):
            self.assertIn("ran out of memory and was killed", text)
        self.assertEqual([task["state"] for task in self.cluster.json("tasks", "hungry")], ["running"])

    def test_a_drain_can_be_cancelled_and_lets_a_batch_finish(self) -> None:
        job = self.submit_until("long", 1)
        self.addCleanup(self.cluster, "agents", "reactivate", "agent-1")
        self.assertIn("365 days", self.cluster("agents", "drain", "--deadline", "9000h", "agent-1").stderr)
        self.assertIn("batches may run until", self.output("agents", "drain", "--deadline", "1h", "agent-1"))
        self.assertIn("is active\n", self.output("agents", "reactivate", "agent-1"))
        self.output("agents", "drain", "--deadline", "1h", "--keep-volumes", "hostname=agent-1")
        deadline = self.cluster.json("agents")[0]["drain_deadline"]
        self.assertTrue(deadline)
        self.output("agents", "drain", "agent-1")
        self.output("agents", "drain", "--keep-volumes", "hostname=agent-1")
        self.assertEqual(self.cluster.json("agents")[0]["drain_deadline"], deadline)

        self.file("long").touch()
        self.assertIn("is drained\n", self.output("agents", "drain", "--wait", "50s", "agent-1"))
        self.assertEqual([task["state"] for task in self.cluster.tasks(job)], ["finished"])

    def test_a_kill_cancels_one_task_of_an_array(self) -> None:
        job = self.submit_until("array", 3, 'array = "1-3"')
        killed = self.cluster("kill", "--wait", self.cluster.running(job)[0]["id"], check=True)
        self.assertIn("other tasks continue", killed.stderr)
        self.file("array").touch()
        until(lambda: self.cluster.job(job)["state"] == "failed", 30, "the job ends")
        self.assertEqual(sorted(task["state"] for task in self.cluster.tasks(job)), ["finished", "finished", "killed"])
        self.output("retry", job)
        until(lambda: self.cluster.job(job)["state"] == "succeeded", 30, "the cancelled task runs again")

    def test_a_kill_in_another_batch_warns(self) -> None:
        job = self.submit_until("pair", 2, "instances = 2\nattempts = 1")
        killed = self.cluster("kill", self.cluster.running(job)[0]["id"], check=True)
        self.assertIn("its other tasks are killed", killed.stderr)
        until(lambda: self.cluster.job(job)["state"] == "failed", 30, "the job ends")

    def test_diffs_show_hidden_values_on_request(self) -> None:
        self.deploy("model", 'shell = "exec sleep 1000"\nenv.MAX_TOKENS = "100"')
        changed = self.service_file("model", 'shell = "exec sleep 1000"\nenv.MAX_TOKENS = "9000"')
        for command, values in ((["plan", changed], '"100" -> "9000"'), (["versions", "model", "--diff"], '"100"')):
            self.assertIn("MAX_TOKENS: (hidden)", self.output(*command))
            self.assertIn("MAX_TOKENS: " + values, self.output(*command, "--show-values"))


class AbsentAgentTest(ClusterTest):
    def test_doctor_names_its_host_except_in_commands(self) -> None:
        [agent] = self.cluster.json("agents")
        self.cluster.kill("agent-1")
        until(lambda: agent["id"] + " (agent-1)" in self.cluster("doctor").stdout, 30, "doctor names the host")
        self.assertNotIn("(agent-1)`", self.cluster("doctor").stdout)


if __name__ == "__main__":
    unittest.main()

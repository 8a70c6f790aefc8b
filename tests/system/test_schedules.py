"""Schedules on a real cluster: their runs, a leader that is killed, and what operators do with them."""
import datetime
import json
import os
import re
import unittest

from harness import ClusterTest, program, until

MANUAL = os.path.join(os.path.dirname(__file__), "../../docs/applications/batch.md")


class SchedulesTest(ClusterTest):
    up = ("--masters", "3", "--agents", "1", "--agent-cpus", "2")

    def schedule(self, name: str) -> dict:
        return next(row for row in self.cluster.json("schedules") if row["name"] == name)

    def runs(self, name: str) -> list[dict]:
        return [job for job in self.cluster.json("jobs") if job["id"].startswith(name + ".")]

    def test_each_time_has_one_run_although_leaders_die(self):
        times = f"{self.cluster.base}/times"
        name = self.cluster.submit(
            'name = "tick"\nschedule = "every 1s"\nmissed = "all"\noverlap = "allow"\ncpus = 0.01\nmem = 1\n'
            f'shell = "echo $CLUSTER_SCHEDULED_AT >> {times}"\n')
        self.assertEqual(name, "tick")
        until(lambda: len(self.runs(name)) >= 3, 30, "three runs")
        before = self.runs(name)
        self.cluster.kill(self.cluster.leader())
        until(lambda: len(self.runs(name)) >= len(before) + 5, 60, "runs of the next leader")
        self.cluster("schedules", "pause", name, check=True)
        runs = self.runs(name)
        until(lambda: all(job["state"] == "succeeded" for job in self.runs(name)), 60, "the end of all runs")
        with open(times, encoding="utf-8") as file:
            written = sorted(file.read().split())
        self.assertEqual(len(written), len(set(written)), "no time has two runs")
        self.assertEqual(len(written), len(runs))
        seconds = [datetime.datetime.fromisoformat(time.replace("Z", "+00:00")).timestamp() for time in written]
        self.assertEqual(seconds, [seconds[0] + i for i in range(len(seconds))], "no time is missing")
        self.assertTrue(self.schedule(name)["paused"])
        self.assertIsNone(self.schedule(name)["next"])
        self.cluster("schedules", "remove", name, check=True)

    def test_run_creates_a_schedule_and_says_what_it_replaces(self):
        self.cluster("run", "--schedule", "@yearly", "--", "echo", "one", check=True)
        self.addCleanup(self.cluster, "schedules", "remove", "echo")
        self.assertIn("another --name", self.cluster("run", "--schedule", "@yearly", "--", "echo", "two").stderr)
        text = 'name = "echo"\nschedule = "@yearly"\nshell = "true"\n'
        self.assertRegex(self.cluster("submit", "-", input=text).stderr, "replaced .* ran: echo one")
        self.assertIn("unchanged", self.cluster("submit", "-", input=text).stderr)

    def test_a_parameter_stays_as_it_was_given(self):
        text = 'name = "given"\nshell = "echo %s"\ndeadline = 2999-01-01T00:00:00+01:00\nparameters = { r = {} }\n'
        given = ("-", "-p", "r=$(CLUSTER_JOB)")
        self.assertIn("as code", self.cluster("submit", "--check", *given, input=text % "{{r}}").stderr)
        done = self.cluster("submit", "--wait", *given, input=text % "$CLUSTER_PARAM_R", check=True)
        self.assertNotIn("as code", done.stderr)
        self.assertEqual(self.cluster("logs", "given", "--since", "20200101T00+01").stdout, "$(CLUSTER_JOB)\n")

    def test_the_examples_of_the_manual_are_accepted(self):
        with open(MANUAL, encoding="utf-8") as file:
            examples = re.findall(r"```toml\n([^`]*\nschedule = .*?)```", file.read(), re.DOTALL)
        self.assertGreaterEqual(len(examples), 1)
        names = [self.cluster.submit(text) for text in examples]
        for name in names:
            schedule = self.schedule(name)
            self.assertTrue(schedule["next"] or schedule["waits_for"], name)
        for name in reversed(list(dict.fromkeys(names))):
            self.cluster("schedules", "remove", name, check=True)

    def test_a_schedule_follows_another_one(self):
        job = 'shell = "echo $CLUSTER_SCHEDULED_AT"\ncpus = 0.01\nmem = 1\n'
        self.cluster.submit(f'name = "load"\nschedule = "0 2 29 2 *"\n{job}')
        self.cluster.submit(f'name = "publish"\nschedule = "after load"\n{job}')
        self.assertEqual(self.schedule("publish")["waits_for"], ["load"])
        self.assertIn("run after load: publish", self.cluster("schedules", "remove", "load").stderr)
        self.cluster("schedules", "run", "load", check=True)
        until(lambda: self.schedule("publish")["last_state"] == "succeeded", 60, "the run that follows")
        times = [self.cluster("logs", name, check=True).stdout for name in ("load", "publish")]
        self.assertEqual(times[0], times[1])
        for name in ("publish", "load"):
            self.cluster("schedules", "remove", name, check=True)

    def test_operators_start_runs_and_get_the_job_file_back(self):
        text = ('name = "report"\nschedule = "0 2 29 2 *"\ntime_zone = "Europe/Berlin"\noverlap = "wait"\n'
                'shell = "echo report of $CLUSTER_SCHEDULED_AT"\ncpus = 0.01\nmem = 1\n')
        name = self.cluster.submit(text)
        file = self.cluster("job", name, "--file", check=True).stdout
        for line in text.splitlines():
            self.assertIn(line, file)
        before = self.schedule(name)
        self.cluster.submit(file)
        self.assertEqual(self.schedule(name), before)

        self.assertIn("cluster schedules remove report", self.cluster("kill", name).stderr)
        self.cluster("schedules", "run", name, check=True)
        run = until(lambda: self.runs(name), 10, "a run")[0]["id"]
        self.assertRegex(run, r"^report\.\d{8}T\d{6}Z$")
        until(lambda: self.schedule(name)["last_state"] == "succeeded", 30, "the end of the run")
        self.assertEqual(self.schedule(name)["last_run"], run)
        logs = self.cluster("logs", name, check=True)
        self.assertRegex(logs.stdout, r"^report of \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ\n$")
        self.assertIn(f"this is the output of '{run}.main.0.1'", logs.stderr)
        file = self.cluster("job", run, "--file", check=True).stdout
        self.assertIn('schedule = "0 2 29 2 *"', file)
        self.assertNotIn("env", file)  # The time is no part of the job file.
        self.cluster("schedules", "pause", name, check=True)
        path = f"{self.cluster.base}/paused.toml"
        with open(path, "w", encoding="utf-8") as paused:
            paused.write(text)
        self.assertIn("still paused", self.cluster("submit", path, check=True).stderr)
        self.cluster("schedules", "remove", name, check=True)
        self.assertEqual([row for row in self.cluster.json("schedules") if row["name"] == name], [])
        self.assertIn("no schedule report", self.cluster("schedules", "run", name).stderr)

    def test_times_are_shown_without_a_cluster(self):
        done = program("schedules", "test", "0 2 * * *", "--time-zone", "Europe/Berlin", "--count", "3", "--json",
                       check=True)
        times = json.loads(done.stdout)
        self.assertEqual(len(times), 3)
        for time in times:
            self.assertRegex(time["local_time"], r"^[A-Z][a-z][a-z] \d{4}-\d\d-\d\d 0[23]:00:00$")

    def test_a_schedule_without_times_says_what_it_waits_for(self):
        done = program("schedules", "test", "after extract, load", check=True)
        self.assertIn("when extract and load have had a successful run", done.stderr)

    def test_a_schedule_that_has_ended_says_so(self):
        done = program("schedules", "test", "R5/2020-01-01T02:00:00Z/P1D", check=True)
        self.assertIn("has ended", done.stderr)

    def test_a_wrong_schedule_is_explained(self):
        for schedule, says in (("0 24 * * *", "the hour is 0 to 23, not 24"), ("0 2 30 2 *", "there is no 30 February"),
                               ("every second", "as in 90s")):
            done = program("schedules", "test", schedule)
            self.assertEqual(done.returncode, 2)
            self.assertIn(says, done.stderr)
        path = f"{self.cluster.base}/wrong.toml"
        for text, says in (('schedule = "0 2 * * *"\nshell = "true"\n', ":1:12: a schedule needs a name"),
                           ('name = "a"\nmissed = "all"\nshell = "true"\n', ":2:10: missed needs a schedule"),
                           ('name = "a"\nschedule = "0 2 * * *"\nmissed = "none"\nshell = "true"\n', ":3:10: missed"),
                           ('name = "a"\nkind = "service"\nschedule = "@daily"\nshell = "true"\n',
                            ":3:12: schedule is only for batches"),
                           ('name = "a"\nschedule = "0 2 * * *"\ntime_zone = "Berlin"\nshell = "true"\n',
                            ':3:13: time_zone: there is no time zone "Berlin"')):
            with open(path, "w", encoding="utf-8") as file:
                file.write(text)
            done = self.cluster("submit", path)
            self.assertEqual(done.returncode, 2, done.stderr)
            self.assertIn(says, done.stderr)


if __name__ == "__main__":
    unittest.main()

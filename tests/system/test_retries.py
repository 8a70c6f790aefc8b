"""A team's member corrects, holds and throttles batches, and finds their tasks by input."""
import json
import re

import team_cluster
from harness import until

SMALL = {"cpus": 0.01, "mem": 32}


class RetriesTest(team_cluster.TeamTest):
    def write(self, name, content):
        path = self.alice.home / name
        path.write_text(content if isinstance(content, str) else json.dumps(SMALL | content))
        return str(path)

    def ended(self, job):
        self.alice("wait", job, check=False)
        return self.alice.json("job", job)

    def submit(self, spec):
        return self.alice("submit", self.write("job.json", spec)).stdout.strip()

    def results(self, job):
        return {row["input"]: row["result"].strip() for row in self.alice.json("result", job)}

    def test_a_sweep_is_corrected_step_by_step(self):
        self.write("work.sh", "test $CLUSTER_INPUT = 1 && echo old")
        spec = {"name": "sweep", "array": "1-4", "keep_going": True, "running_max": 1, "uploads": ["work.sh"],
                "shell": "sh work.sh > $CLUSTER_RESULT"}
        job = self.submit(spec)
        failed = self.ended(job)
        self.assertIn("task 1 (input 2) of stage main", failed["message"])
        self.assertEqual([row["input"] for row in failed["failed_tasks"]], ["2", "3", "4"])
        self.assertEqual({row["index"]: row["input"] for row in self.alice.json("tasks", "--job", job)}, dict(enumerate("1234")))
        self.assertIn("(input 3)", self.alice("why", f"{job}.main.2.1").stdout)
        self.assertIn("has the input 9", self.alice.refused("retry", job, "--input", "9"))

        line = ("retry", "--input", "3", job, "--upload", self.write("work.sh", "echo new"), "--mem", "48", "--idempotency-key", "k")
        self.alice(*line)
        revision = self.ended(job)["revision"]
        self.alice(*line)
        shown = self.alice.json("job", job)
        self.assertEqual((shown["state"], shown["failed"], shown["revision"]), ("failed", 2, revision))
        self.assertIn("48", str(shown["stages"][0]["resources"]))
        self.assertIn(f"retry job {job} for 1 chosen task with changed resources, uploads", self.admin("audit").stdout)

        file = json.dumps(SMALL | spec | {"uploads": [], "shell": "echo posted > $CLUSTER_RESULT"})
        status, text = self.alice.http(f"/cluster/v1/jobs/{job}/retry", {"file": file, "indexes": [3]})
        self.assertEqual(status, 200, text)
        self.ended(job)
        self.write("work.sh", "echo last")
        self.alice("retry", "sweep", self.write("job.json", spec), "--wait")
        self.assertEqual(self.results(job), {"1": "old", "2": "last", "3": "new", "4": "posted"})

    def test_a_correction_is_checked_like_a_submission(self):
        spec = {"name": "checked", "shell": "false", "identity": True}
        job = self.submit(spec)
        before = self.ended(job)
        self.admin("quota", "set", "team-a", "--priority-max", "5")
        for change, says in (({"user": "root"}, "run-as"), ({"network": {"mode": "host"}}, "host privileges"),
                             ({"role": "team-b"}, "team-"), ({"priority": 9}, "priority"),
                             ({"secrets": [{"name": "blog~key", "variable": "KEY"}]}, "blog"), ({"instances": 2}, "from 1 to 2")):
            self.assertIn(says, self.alice.refused("retry", job, self.write("fixed.json", spec | change)))
        for action, body in ("retry", {"resources": "mem:64"}), ("hold", {}):
            self.assertEqual(self.bob.http(f"/cluster/v1/jobs/{job}/{action}", body)[0], 404)
        # The master never reads its own files for a caller.
        uploads = [{"source": self.write("local", "text")}]
        for path, body, says in (
                (f"jobs/{job}/retry", {"file": json.dumps(spec | {"uploads": uploads})}, "was not sent"),
                ("calls/rerun_job", {"name": job, "uploads": uploads}, "names files"),
                ("calls/rerun_job", {"name": job, "spec": {"stages": [{"settings": {"uploads": uploads}}]}}, "needs a digest")):
            self.assertIn(says, self.alice.http("/cluster/v1/" + path, body)[1])
        self.assertEqual(self.alice.json("job", job)["revision"], before["revision"])

        self.admin("retry", job, "--mem", "64")
        self.assertEqual(self.ended(job)["stages"][0]["settings"], before["stages"][0]["settings"])

    def test_a_file_replaces_no_parameter_or_size_unnoticed(self):
        spec = {"name": "daily", "inputs": ["x"], "parameters": {"the-day": "today"}, "shell": "false"}
        job = self.alice("submit", self.write("job.json", spec | {"mem": 48, "running_max": 1}), "-p", "the-day=monday").stdout.strip()
        self.ended(job)
        file = self.write("job.json", spec | {"shell": "echo {{the-day}} > $CLUSTER_RESULT"})
        self.assertIn("=monday, but the file's default is today", self.alice.refused("retry", job, file))
        self.assertIn("every parameter", self.alice.http(f"/cluster/v1/jobs/{job}/retry", {"file": json.dumps(spec)})[1])
        notes = self.alice("retry", job, file, "-p", "the-day=friday", "--wait").stderr
        self.assertRegex(notes, "mem:32.* instead of .*mem:48")
        self.assertIn("running_max 0 instead of 1", notes)
        self.assertEqual(self.results(job), {"x": "friday"})

    def test_a_retry_after_a_clean_up_repeats_the_earlier_stages_or_names_it(self) -> None:
        stages = [{"name": "lock", "shell": "true"},
                  {"name": "work", "after": ["lock"], "shell": "test $CLUSTER_ATTEMPT = 3"},
                  {"name": "unlock", "after": ["work"], "when": "ended", "shell": "true"}]
        job = self.submit(json.dumps({"name": "locked", "stage": [SMALL | stage for stage in stages]}))
        self.ended(job)
        for options in [], ["--only", "work"], ["--mem", "48"], ["--stage", "work"]:
            self.assertIn("the clean-up unlock has run", self.alice.refused("retry", job, *options))

        self.alice("retry", job, "--stage", "unlock")
        self.ended(job)
        self.alice("retry", job, "--stage", "lock", "--wait")

        attempts = [row["id"].split(".")[1] for row in self.alice.json("tasks", "--job", job)]
        self.assertEqual([attempts.count(name) for name in ("lock", "work", "unlock")], [2, 3, 3])

    def test_the_refusal_of_a_late_stage_names_commands_that_work(self) -> None:
        stages = [{"name": "left", "shell": "true"}, {"name": "right", "shell": "true"},
                  {"name": "middle", "after": ["left"], "shell": "true"},
                  {"name": "work", "after": ["middle", "right"], "array": "1-2", "shell": "true"},
                  {"name": "clean", "after": ["work"], "when": "ended", "shell": "true"}]
        job = self.submit(json.dumps({"name": "late", "stage": [SMALL | stage for stage in stages]}))
        self.assertEqual(self.ended(job)["state"], "succeeded")
        for options in ["left"], ["middle,right"], ["work", "--index", "1"], ["work"]:
            refusal = self.alice.refused("retry", job, "--stage", *options)
            self.assertIn(f"`cluster retry {job} --stage left,right`", refusal)
        self.assertIn("did you mean 'right'", self.alice.refused("retry", job, "--stage", "left,rihgt"))

        for named in re.findall(r"--stage ([\w,]+)", refusal):
            self.alice("retry", job, "--stage", named, "--wait")

        attempts = [row["id"].split(".")[1] for row in self.alice.json("tasks", "--job", job)]
        self.assertEqual([attempts.count(stage["name"]) for stage in stages], [2, 2, 2, 6, 3])

    def test_a_retry_after_a_handler_must_name_a_stage(self) -> None:
        stages = [{"name": "setup", "shell": "true"},
                  {"name": "work", "after": ["setup"], "shell": "test $CLUSTER_ATTEMPT = 2"},
                  {"name": "undo", "after": ["work"], "when": "failed", "shell": "true"}]
        job = self.submit(json.dumps({"name": "undone", "stage": [SMALL | stage for stage in stages]}))
        self.ended(job)
        for options in [], ["--stage", "work"]:
            self.assertIn("the handler undo has run", self.alice.refused("retry", job, *options))

        self.alice("retry", job, "--stage", "undo", "--wait")

        attempts = [row["id"].split(".")[1] for row in self.alice.json("tasks", "--job", job)]
        self.assertEqual([attempts.count(name) for name in ("setup", "work", "undo")], [1, 2, 1])

    def test_a_batch_is_held_throttled_and_resumed(self):
        job = self.submit({"name": "paced", "array": "1-4", "running_max": 1, "shell": "exec sleep 600"})
        self.addCleanup(self.alice, "kill", "--wait", job)

        def reasons():
            return [row["detail"]["name"] for row in self.alice.json("tasks", "--job", job) if row["state"] == "waiting"]

        until(lambda: reasons() == ["running_max"] * 3, 20, "one task runs")
        self.alice("jobs", "hold", "paced")
        self.alice("jobs", "throttle", "paced", "2")
        self.assertEqual(reasons(), ["job_held"] * 3)
        self.assertEqual([row["id"] for row in self.alice.json("jobs") if row["held"]], [job])
        self.assertIn("cluster jobs resume", self.alice("why", job).stdout)
        self.alice("jobs", "resume", "paced")
        until(lambda: reasons() == ["running_max"] * 2, 20, "two tasks run")
        self.alice("jobs", "throttle", "paced", "0")
        until(lambda: not reasons(), 20, "all tasks run")

    def test_directories_are_named_by_any_input(self):
        names = {"1": "1", "%2E.%2Fa%20b": "../a b", "%2Drf": "-rf", "grün": "grün", "Grün~4": "Grün", "x" * 200 + "~5": "x" * 300}
        job = self.submit({"name": "named", "inputs": list(names.values()), "outputs": ["out"],
                           "shell": 'printf %s "$CLUSTER_INPUT" > out'})
        self.ended(job)
        numbered = {str(index): text for index, text in enumerate(names.values())}
        for options, expected in ((), numbered), (("--by-input",), names):
            target = self.alice.home / f"got{len(options)}"
            self.alice("outputs", job, "--to", target, *options)
            self.assertEqual({one.name: (one / "out").read_text() for one in target.glob("*/*")}, expected)


if __name__ == "__main__":
    team_cluster.main()

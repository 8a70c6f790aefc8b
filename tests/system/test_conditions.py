"""Handlers, clean-up, and stages and jobs that are skipped."""
from __future__ import annotations

import json
import unittest
from pathlib import Path

from harness import ClusterTest, until

HANG = "exec sleep 600"


def stage(name, shell, *after, **more):
    return {"name": name, "shell": shell, "cpus": 0.01, "mem": 16} | ({"after": after} if after else {}) | more


class ConditionsTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def submit(self, name, *stages, **more):
        path = Path(self.cluster.base, f"{name}.json")
        path.write_text(json.dumps({"name": name, "stage": stages} | more))
        return self.cluster("submit", str(path), check=True).stdout.strip()

    def outcomes(self, job, state):
        until(lambda: self.cluster.job(job)["ended"], 60, f"{job} has ended")
        shown = self.cluster.json("job", job)
        self.assertEqual(shown["state"], state, shown["message"])
        return [f"{one['outcome']} {one.get('cause', '')}".strip() for one in shown["stages"]]

    def test_handlers_run_for_stages_that_began_and_have_followers(self):
        job = self.submit("release", stage("lint", "false"), stage("migrate", "true", "lint"),
                          stage("undo", "true", "migrate", when="failed"),
                          stage("collect", "true", "lint", when="failed"), stage("tell", "true", "collect"))
        self.assertEqual(self.outcomes(job, "failed"),
                         ["failed", "skipped failure", "skipped failure", "succeeded", "succeeded"])

    def test_a_late_job_that_never_began_runs_only_its_hook(self):
        job = self.submit("late", stage("migrate", "true", cpus=5000), stage("undo", "true", "migrate", when="failed"),
                          job_time_max="200ms", on_failure="true")
        self.assertEqual(self.outcomes(job, "failed"), ["skipped time_limit", "skipped time_limit", "succeeded"])

    def locked(self, name, unlock):
        lock = Path(self.cluster.base, name)
        job = self.submit(name, stage("work", f"touch {lock}; {HANG}"), stage("more", "true", "work"),
                          stage("unlock", f"rm {lock}; {unlock}", "more", when="ended"), on_failure="true")
        until(lock.exists, 30, "it runs")
        return job, lock

    def test_kill_runs_the_cleanup_and_no_handler(self):
        job, lock = self.locked("tidy", "true")
        self.cluster("kill", "--wait", job, check=True)
        self.assertFalse(lock.exists())
        self.assertEqual(self.outcomes(job, "stopped"), ["failed stop", "skipped stop", "succeeded", "skipped stop"])
        self.assertRegex(self.cluster("job", job).stdout, r"work +stopped")

    def test_a_failed_cleanup_fails_a_killed_job(self):
        job, _ = self.locked("broken", "false")
        killed = self.cluster("kill", "--wait", job)
        self.assertEqual(killed.returncode, 1)
        self.assertIn("stage unlock has failed", killed.stderr)
        self.assertEqual(self.outcomes(job, "failed")[2], "failed")
        self.assertIn("unlock", self.cluster.job(job)["message"])

    def test_the_cleanup_can_be_skipped(self):
        job, lock = self.locked("untidy", "true")
        self.cluster("kill", "--no-cleanup", job, check=True)
        self.assertEqual(self.outcomes(job, "stopped")[2], "skipped stop")
        self.assertTrue(lock.exists())

    def test_a_hung_cleanup_can_be_killed(self):
        job, lock = self.locked("hung", HANG)
        for _ in range(2):
            self.assertRegex(self.cluster("kill", job, check=True).stderr, f"unlock.*kill --no-cleanup {job}")
            until(lambda: not lock.exists(), 30, "the clean-up runs")
            self.assertEqual(self.cluster.job(job)["state"], "stopping")
        self.cluster("kill", "--no-cleanup", job, check=True)
        self.assertEqual(self.outcomes(job, "stopped")[2], "failed stop")

    def test_no_cleanup_blocks_the_removal_of_a_project(self):
        self.cluster("projects", "create", "shop", check=True)
        job = self.submit("shop~stuck", stage("work", HANG), stage("clean", HANG, "work", when="ended"))
        until(lambda: self.cluster.json("job", job)["launched"], 30, "it runs")
        self.cluster("projects", "remove", "shop", check=True)

    def test_a_killed_job_has_not_failed_for_its_followers(self):
        job = self.submit("killed", stage("main", HANG))
        handler = self.submit("handler", stage("main", "true"), after_jobs=["killed:failed"])
        cleanup = self.submit("cleanup", stage("main", "true"), after_jobs=["killed:ended"])
        self.cluster("kill", job, check=True)
        self.assertEqual(self.outcomes(handler, "skipped"), ["skipped dependency"])
        self.outcomes(cleanup, "succeeded")

    def test_followers_are_skipped_and_can_be_revived(self):
        code = Path(self.cluster.base, "code")
        load = self.submit("load", stage("main", f"until test -s {code}; do sleep 0.05; done; exit $(cat {code})"))
        left, right, join, alarm = (self.submit(name, stage("main", "true"), after_jobs=after) for name, after in (
            ("left", ["load"]), ("right", ["load"]), ("join", ["left", "right"]), ("alarm", ["load", "load:failed"])))
        undo = self.submit("undo", stage("main", "true"), after_jobs=["left:failed"])
        code.write_text("1")
        for job in left, right, join, alarm, undo:
            self.assertEqual(self.outcomes(job, "skipped"), ["skipped dependency"])
        self.assertEqual([row["id"] for row in self.cluster.json("jobs") if row["state"] == "failed" and row["id"] in (load, left)], [load])
        self.assertRegex(self.cluster("jobs").stdout, f"{left} .* skipped ")
        events = self.cluster("events", "--job", left, check=True).stdout
        self.assertIn("job_skipped", events)
        self.assertNotIn("job_failed", events)

        code.write_text("0")
        self.assertIn(f"retry {load} --followers", self.cluster("retry", "load", "--wait", check=True).stderr)
        revived = self.cluster("retry", "load", "--followers").stderr
        self.assertNotIn(alarm, revived)
        for job in left, right, join:
            self.assertIn(job, revived)
            self.outcomes(job, "succeeded")
        self.assertEqual(self.outcomes(undo, "skipped"), ["skipped dependency"])


if __name__ == "__main__":
    unittest.main(verbosity=2)

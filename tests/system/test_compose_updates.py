#!/usr/bin/env python3
"""A Compose file that is deployed again has the defaults of Docker."""
import re
from pathlib import Path

from harness import until
from namespaces import run_in_namespaces
from test_image_services import SICK, ImageServicesCase


class ComposeUpdatesTest(ImageServicesCase):
    def script(self, line, **fields):
        return {"image": self.image("plain"), "command": ["sh", "-c", line.replace("$", "$$")]} | fields

    def test_one_time_services_run_once_in_each_deployment(self):
        services = {
            "migrate": self.script("echo -n m >>/v/migrate", volumes=["v:/v"]),
            "seed": self.script("echo -n s >>/v/seed; exit 1", volumes=["v:/v"]),
            "app": {"image": self.image("plain"), "volumes": ["v:/v"], "depends_on": {
                "migrate": {"condition": "service_completed_successfully"}, "seed": {"condition": "service_started"}}}}

        for runs in "ms", "mmss":
            done = self.deploy("again", services, check=False, volumes={"v": {}})

            self.assertIn("incomplete: seed failed", done.stderr)
            self.assertEqual([runs], self.shell("again~app.1", "cat /v/migrate /v/seed"))

    def test_the_old_version_ends_before_the_new_one_starts(self):
        def cron(version):
            return {"cron": self.script("trap 'sleep 1; cat /proc/uptime; exit' TERM; cat /proc/uptime; : >/up; "
                                        "while sleep 0.1; do :; done", environment={"V": version},
                                        healthcheck={"test": "test -e /up", "start_interval": "200ms"})}

        def times(job):
            [task] = self.cluster.tasks(job)
            return [float(one) for one in re.findall(r"^[\d.]+", self.cluster("logs", task["id"]).stdout, re.M)]

        for version in "12":
            self.deploy("ticks", cron(version))

        until(lambda: len(times("ticks~cron.1")) == 2, 10, "the old version has ended")
        self.assertLessEqual(times("ticks~cron.1")[1], times("ticks~cron.2")[0])

    def has_new_image(self, project, *names):
        return [{"0": True, "1": False}[code] for name in names
                for code in self.shell(f"{project}~{name}", "test -d /new; echo $?")]

    def deploy_again(self, project, *options, check=True):
        return self.cluster("deploy", f"{self.cluster.base}/{project}", *options, check=check)

    def test_a_moved_tag_is_used_only_on_request_and_then_by_all(self):
        plain = {"image": self.image("moving")}
        services = {"db": plain, "web": plain | {"pull_policy": "missing"}}
        self.deploy("tags", services)
        self.image("moving", "/new")
        services |= {"web": services["web"] | {"environment": ["A=1"]}, "added": plain}

        done = self.deploy("tags", services)

        self.assertIn("db: unchanged", done.stderr)
        self.assertEqual([False] * 3, self.has_new_image("tags", *services))
        self.deploy("tags", services | {"added": plain | {"pull_policy": "always"}})
        self.assertEqual([True] * 3, self.has_new_image("tags", *services))

    def test_services_follow_a_pull_that_has_left_them_out(self):
        plain = {"image": self.image("partial")}
        self.deploy("part", {"db": plain, "web": plain})
        self.image("partial", "/new")

        self.deploy_again("part", "--pull", "--service", "web")

        self.assertEqual([False, True], self.has_new_image("part", "db", "web"))
        self.deploy("part", {"db": plain, "web": plain, "added": plain})
        self.assertEqual([True] * 3, self.has_new_image("part", "db", "web", "added"))

    def test_a_digest_outlasts_its_service_and_its_spelling(self):
        image = self.image("latest", "/old")
        self.deploy("spelt", {"db": {"image": image}})
        self.image("latest", "/new")

        self.assertIn("deleted the volume spelt~db-old", self.deploy_again("spelt", "--renew-anon-volumes").stderr)
        self.assertEqual([False], self.has_new_image("spelt", "db"))
        file = Path(self.cluster.base, "spelt/compose.yaml")
        file.write_text(file.read_text().replace('"db"', '"pg"').replace(":latest", ""))
        self.deploy_again("spelt", "--remove-orphans")
        self.assertEqual([False], self.has_new_image("spelt", "pg"))

    def test_jobs_and_commands_have_the_digest_of_the_services(self):
        def deploy(release, job=None, **fields):
            common = {"image": self.image("release", env=[f"R={release}"]), "volumes": ["v:/v"]} | fields
            self.deploy("jobs", {
                "job": self.script("echo -n $R >>/v/runs", deploy={"mode": "replicated-job"}) | common | (job or {}),
                "web": common | {"depends_on": {"job": {"condition": "service_completed_successfully"}}}}, volumes={"v": {}})

        def releases():
            ran = self.cluster("run", "--service", "web", "--no-deps", "--", "sh", "-c", "echo $R",
                               cwd=self.cluster.base + "/jobs", check=True)
            return [*self.shell("jobs~web", "echo $R $(cat /v/runs)"), ran.stdout.strip()]

        deploy(1)
        deploy(2, job={"environment": ["A=1"]})
        self.assertEqual(["1 11", "1"], releases())
        self.deploy_again("jobs", "--pull")
        self.assertIn("job: unchanged", self.deploy_again("jobs", "--pull").stderr)
        self.assertEqual(["2 112", "2"], releases())
        deploy(3, job={"environment": ["A=1"]}, pull_policy="always")
        self.assertEqual(["3 1123", "3"], releases())

    def test_a_rollback_takes_the_tag_along(self):
        self.deploy("back", {"web": {"image": self.image("regretted")}})
        self.image("regretted", env=["R=2"])
        self.deploy_again("back", "--pull")

        self.cluster("rollback", "--wait", "back~web", check=True)

        self.assertIn("web: unchanged", self.deploy_again("back").stderr)

    def test_no_service_stops_while_its_registry_is_down(self):
        self.deploy("outage", {"web": {"image": self.image("plain")}})
        before = self.running("outage~web")
        self.registry.is_down = True
        self.addCleanup(setattr, self.registry, "is_down", False)

        pulled = self.deploy_again("outage", "--pull", check=False)
        self.assertEqual(1, pulled.returncode)
        self.assertRegex(pulled.stderr, "web: cannot look up.*--force to keep the present image")
        self.assertIn("the tag keeps its digest", self.deploy_again("outage", "--pull", "--force").stderr)
        done = self.deploy("outage", {"web": {"image": self.image("next")}}, check=False)

        self.assertEqual(1, done.returncode)
        self.assertRegex(done.stderr, "web: cannot look up.*503.*--force")
        self.assertEqual(before, self.running("outage~web"))

    def test_a_build_warns_that_it_ignores_the_pull_policy(self):
        done = self.deploy("built", {"web": {"image": self.image("plain"), "build": ".", "pull_policy": "always"}}, check=False)

        self.assertRegex(done.stderr, "warning: .*pull_policy is always, but")

    def test_an_unhealthy_version_fails_and_leaves_a_replica_running(self):
        for project, fields in ("ill", {"scale": 2}), ("ill-data", {"scale": 2, "volumes": ["v:/v"]}), ("ill-one", {}):
            with self.subTest(project):
                self.deploy(project, {"web": {"image": self.image("plain")} | fields}, volumes={"v": {}})
                before = set(self.running(project + "~web"))

                done = self.deploy(project, {"web": {"image": self.image("sick", check=SICK)} | fields},
                                   check=False, volumes={"v": {}})

                self.assertEqual(1, done.returncode)
                self.assertRegex(done.stderr, "web: failed: is unhealthy.*no database.*returns to version 1")
                until(lambda: len(self.running(project + "~web.1")) == len(before), 30, "version 1 is back")
                self.assertEqual(len(before) - 1, len(before & set(self.running(project + "~web"))))

    def test_an_unhealthy_first_version_fails_and_can_be_repaired(self):
        for _ in range(2):
            done = self.deploy("first", {"web": {"image": self.image("sick", check=SICK)}}, check=False)

            self.assertEqual(1, done.returncode)
            self.assertEqual(1, len(self.running("first~web.1")))
        self.deploy("first", {"web": {"image": self.image("plain")}})

    def test_a_version_that_cannot_be_launched_fails_early(self):
        good = {"image": self.image("plain"), "restart": "always"}
        for version in 1, 3:
            done = self.deploy("typo", {"web": good | {"command": ["/missing"]}}, check=False)

            self.assertRegex(done.stderr, "web: failed: cannot start.*/missing")
            self.assertLess(len(self.cluster.tasks(f"typo~web.{version}")), 10)
            self.deploy("typo", {"web": good})
            self.assertEqual(1, len(self.running("typo~web.2")))

    def test_memory_limits_reserve_nothing(self):
        self.deploy("large", {"db": {"image": self.image("plain"), "mem_limit": "4096g"}})

        self.assertEqual([str(4096 * 1024)], self.shell("large~db", "echo $CLUSTER_MEM_MAX"))

    def test_a_service_with_the_defaults_of_the_first_release_keeps_all_files(self):
        db = {"image": self.image("first", "/store/"), "mem_limit": "64m"}
        self.deploy("older", {"db": db | {"restart": "on-failure", "mem_reservation": "64m"}})
        self.shell("older~db", "echo rows >/store/rows; echo file >/file")

        self.deploy("older", {"db": db})

        self.assertEqual(["rows\nfile"], self.shell("older~db.2", "cat /store/rows /file"))

    def test_files_survive_only_the_mounts_that_a_deployment_may_add_itself(self):
        mounts = []
        for added, files in (["./src:/src"], ""), (["/src/cache", "/run/docker.sock:/s"], "x"), (["/other"], ""):
            mounts += added
            self.deploy("gains", {"web": {"image": self.image("plain"), "volumes": mounts}})

            self.assertEqual([files + "x"], self.shell("gains~web", "echo -n x >>/file; cat /file"))


if __name__ == "__main__":
    run_in_namespaces("--net")

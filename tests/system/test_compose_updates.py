#!/usr/bin/env python3
"""A Compose file that is deployed again has the defaults of Docker."""
import re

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

    def test_a_moved_tag_is_used_only_on_request(self):
        def has_new_image(*names):
            return [self.shell(f"tags~{name}", "test -d /new && echo yes") == ["yes"] for name in names]

        plain = {"image": self.image("moving")}
        services = {"db": plain, "web": plain | {"pull_policy": "missing"}, "edge": plain | {"pull_policy": "always"}}
        self.deploy("tags", services)
        self.image("moving", "/new")

        done = self.deploy("tags", services | {"web": services["web"] | {"environment": ["A=1"]}, "added": plain})

        self.assertIn("db: unchanged", done.stderr)
        self.assertEqual([False, False, False, True], has_new_image("db", "web", "added", "edge"))
        self.cluster("deploy", "--pull", self.cluster.base + "/tags", check=True)
        self.assertEqual([True, True], has_new_image("db", "web"))

    def test_an_unhealthy_version_is_reported_and_stays(self):
        self.deploy("ill", {"web": {"image": self.image("plain"), "scale": 2}})

        for _ in range(2):
            done = self.deploy("ill", {"web": {"image": self.image("sick", check=SICK), "scale": 2}})

            self.assertRegex(done.stderr, "warning: is unhealthy.*no database")
            self.assertEqual(2, len(self.running("ill~web.2")))
        self.cluster("restart", "--wait", "ill~web", check=True)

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

#!/usr/bin/env python3
"""Services follow the VOLUME and HEALTHCHECK of their images, and their restart policies."""
import io
import json
import os
import platform
import shutil
import subprocess
import tarfile
import unittest
from pathlib import Path

from harness import HAS_ADAPTERS, PROGRAM, SLOWNESS, Cluster, ClusterTest, program, until
from namespaces import command, run_in_namespaces
from test_image_pins import Registry

# It exits with the code that is written to /exit, and with 0 when it is stopped.
SERVER = "trap 'exit 0' TERM; until test -s /exit; do sleep 0.2; done; read code </exit; rm /exit; exit $code"
HEALTHY = {"Test": ["CMD-SHELL", "true"]}
SICK = {"Test": ["CMD", "sh", "-c", "echo no database; exit 1"], "Interval": 200_000_000, "Retries": 2}


@unittest.skipUnless(HAS_ADAPTERS and all(map(shutil.which, ("skopeo", "busybox", "nft"))),
                     "needs the adapters, skopeo, busybox-static and nftables")
class ImageServicesCase(ClusterTest):
    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        cls.cluster = Cluster("--masters", "1", "--agents", "2")
        os.chmod(cls.cluster.base, 0o755)
        cls.registry = Registry()
        cls.addClassCleanup(cls.registry.server_close)
        cls.addClassCleanup(cls.registry.shutdown)
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode="w", dereference=True) as archive:
            archive.add(shutil.which("busybox"), "bin/sh")
            for name in ("cat", "sleep", "rm", "mkdir", "ping"):
                link = tarfile.TarInfo("bin/" + name)
                link.type, link.linkname = tarfile.SYMTYPE, "sh"
                archive.addfile(link)
        cls.layer = cls.registry.put("layer.v1.tar", data.getvalue())

    def image(self, tag, *volumes, check=HEALTHY, env=()):
        config = self.registry.put("config.v1+json", {
            "os": "linux", "architecture": "arm64" if platform.machine() == "aarch64" else "amd64",
            "rootfs": {"type": "layers", "diff_ids": [self.layer["digest"]]},
            "config": {"Cmd": ["sh", "-c", SERVER], "Volumes": {path: {} for path in volumes}, "Healthcheck": check,
                       "Env": env}})
        manifest = self.registry.put("manifest.v1+json", {"schemaVersion": 2, "config": config, "layers": [self.layer]})
        self.registry.contents[tag] = self.registry.contents[manifest["digest"]]
        return self.registry.image.replace("stable", tag)

    def deploy(self, project, services, check=True, **fields):
        folder = Path(self.cluster.base, project)
        folder.mkdir(exist_ok=True)
        (folder / "compose.yaml").write_text(json.dumps({"services": services} | fields))
        return self.cluster("deploy", str(folder), check=check)

    def deploy_job(self, name, *options, **keys):
        keys = {"name": name, "kind": "service"} | keys
        text = "".join(f"{key} = {json.dumps(value)}\n" for key, value in keys.items())
        return self.cluster("deploy", "-", *options, input=text)

    def running(self, service):
        return sorted(task["id"] for task in self.cluster.json("tasks", service) if task["state"] == "running")

    def shell(self, service, line):
        """Runs a line in every instance, and returns the outputs."""
        return [self.cluster("exec", task, "--", "sh", "-c", line).stdout.strip() for task in self.running(service)]

    def await_successors(self, service, tasks):
        until(lambda: len(set(self.running(service)) - set(tasks)) == len(tasks), 30, f"{service} runs again")


class ImageServicesTest(ImageServicesCase):
    def test_replicas_keep_their_volumes_always_and_other_files_until_a_change(self):
        db = {"image": self.image("first", "/store/"), "restart": "always", "scale": 2}
        self.deploy("store", {"db": db})
        self.shell("store~db", "echo -n row$CLUSTER_INDEX >/store/rows; echo +file$CLUSTER_INDEX >/file")
        before = self.running("store~db")

        self.shell("store~db", "echo 1 >/exit")
        self.await_successors("store~db", before)
        self.assertEqual(["row0+file0", "row1+file1"], self.shell("store~db", "cat /store/rows /file"))
        self.cluster("restart", "--wait", "store~db", check=True)
        self.assertEqual(["row0+file0", "row1+file1"], self.shell("store~db.2", "cat /store/rows /file"))
        self.assertIn("db: unchanged", self.deploy("store", {"db": db}).stderr)

        self.deploy("store", {"db": db | {"image": self.image("second", "/store", "/logs")}})
        self.assertEqual(["row0", "row1"], self.shell("store~db", "cat /store/rows /file"))

    def test_a_restart_keeps_the_files_of_replicas_without_volumes(self):
        self.deploy("site", {"web": {"image": self.image("plain"), "scale": 3}})
        self.shell("site~web", "echo file$CLUSTER_INDEX >/file")
        self.cluster("scale", "--wait", "site~web", "2", check=True)
        until(lambda: len(self.running("site~web")) == 2, 20, "one replica has stopped")
        files = self.shell("site~web", "cat /file")

        for version in 2, 3:
            self.cluster("restart", "--wait", "site~web", check=True)
            self.assertEqual(files, sorted(self.shell(f"site~web.{version}", "cat /file")))

    def test_a_plan_does_not_take_the_volumes_of_an_image_for_a_change(self):
        job = {"name": "planned", "kind": "service", "image": self.image("first", "/store/"), "image_volumes": True,
               "image_check": {"enabled": True}}
        self.cluster("deploy", "--wait", "-", input=json.dumps(job), check=True)

        self.assertNotIn("/store", self.cluster("plan", "-", input=json.dumps(job), check=True).stdout)
        self.assertIn("image_volumes is only for", self.cluster("submit", "-", input=json.dumps(job | {"kind": "batch"})).stderr)

    def test_imported_services_and_commands_can_be_submitted(self):
        def imported(name, **service):
            text = json.dumps({"services": {name: service}})
            return program("import", "--project", "default", "-", input=text, check=True).stdout

        once = imported("once", image=self.image("bare"), command=["sh", "-c", "exit 7"], restart="no")
        self.assertNotEqual(0, self.cluster("submit", "--wait", "-", input=once).returncode)
        self.assertEqual(["failed"], [job["state"] for job in self.cluster.json("jobs") if job["name"] == "once"])

        server = imported("given", image=self.image("first", "/store/"), restart="always")
        [job] = {self.cluster("submit", "--idempotency-key", "given", "-", input=server, check=True).stdout.strip()
                 for _ in range(2)}
        self.addCleanup(self.cluster, "kill", job)
        until(lambda: self.running(job), 30, "it runs")
        self.assertIn("given-store-", self.cluster("volumes", check=True).stdout)

    def test_a_volume_that_the_deployment_could_not_look_up_is_added_before_the_first_start(self):
        image = self.image("late", "/store")
        manifest = self.registry.contents.pop("late")
        self.deploy_job("late", "--force", image=image, image_volumes=True, **{"deployment.failures_max": 100})

        self.registry.contents["late"] = manifest

        until(lambda: self.running("late"), 30, "it runs")
        self.assertIn("late-store-", self.cluster("volumes", check=True).stdout)

    def test_a_restart_of_the_cluster_repeats_only_what_it_has_interrupted(self):
        image = self.image("plain")
        self.deploy("once", {"seed": {"image": image}, "db": {"image": self.image("first", "/store/"), "restart": "no"}})
        self.assertEqual(["found"], self.shell("once~seed", "ping -c1 db >/dev/null && echo found"))
        self.assertEqual(["found"], self.shell("once~db", "ping -c1 seed >/dev/null && echo found"))
        self.shell("once~db", "echo kept >/file; echo rows >/store/rows")
        self.shell("once~seed", "echo 0 >/exit")
        until(lambda: "1 completed" in self.cluster("services", "--project", "once").stdout, 20, "the seed has ended")
        before = self.running("once~db")

        self.cluster("down", "--keep", check=True)
        self.cluster.up()
        self.await_successors("once~db", before)
        self.cluster("scale", "once~seed", "1", "--wait", check=True)

        self.assertEqual(["kept\nrows"], self.shell("once~db", "cat /file /store/rows"))
        self.assertEqual(["finished"], [task["state"] for task in self.cluster.json("tasks", "once~seed")])

    def test_restarts_end_at_their_limit_until_the_next_deployment(self):
        for version in (1, 2):
            done = self.deploy_job("flaky", "--wait", shell="exit 3", restart_when="on_failure", restart_limit=1)

            self.assertIn("has failed, and is not restarted", done.stderr)
            self.assertEqual(["failed"] * 2, [task["state"] for task in self.cluster.tasks(f"flaky.{version}")])

    def test_an_unhealthy_dependency_fails_the_deployment(self):
        done = self.deploy("sick", {
            "db": {"image": self.image("sick", check=SICK)},
            "web": {"image": self.image("plain"), "depends_on": {"db": {"condition": "service_healthy"}}}}, check=False)
        self.cluster("kill", "sick~db", check=True)

        self.assertEqual(1, done.returncode)
        for text in ("is unhealthy", "no database", "web: not deployed"):
            self.assertIn(text, done.stderr)

    def test_an_update_to_an_unhealthy_image_is_rolled_back(self):
        keys = {"image_check.enabled": True, "image_check.purpose": "liveness", "deployment.failures_max": 1}
        self.assertEqual(0, self.deploy_job("web", "--wait", image=self.image("plain"), **keys).returncode)
        before = self.running("web")

        done = self.deploy_job("web", "--wait", image=self.image("sick", check=SICK), **keys)

        self.assertEqual(1, done.returncode)
        self.assertEqual(before, self.running("web.1"))

    def build_context(self, name, steps):
        base = Path(self.cluster.base)
        (base / name).mkdir()
        shutil.copy(shutil.which("busybox"), base / name / "sh")
        (base / name / "Dockerfile").write_text(f"FROM scratch\nCOPY sh /bin/\n{steps}\n")
        (base / "storage.conf").write_text(f'[storage]\ndriver = "vfs"\nrunroot = "{base}/r"\ngraphroot = "{base}/g"\n')
        os.environ["CONTAINERS_STORAGE_CONF"] = str(base / "storage.conf")
        self.addCleanup(os.environ.pop, "CONTAINERS_STORAGE_CONF")
        return str(base / name)

    @unittest.skipUnless(shutil.which("buildah"), "needs buildah")
    def test_a_built_image_keeps_its_health_check(self):
        self.build_context("built", f"HEALTHCHECK CMD echo yes >/checked\nCMD {SERVER}")

        self.deploy("built", {"web": {"build": "."}})

        self.assertEqual(["yes"], self.shell("built~web", "read text </checked; echo $text"))

    @unittest.skipUnless(shutil.which("buildah"), "needs buildah")
    def test_a_run_step_keeps_the_limits_that_the_builder_may_not_raise(self):
        context = self.build_context("limited", "RUN echo $(ulimit -Hn) $(ulimit -Hu) >/limits")
        # The builder has at most 5,000 processes, and the kernel seems to allow more or fewer.
        script = 'mount --bind "$0" /proc/sys/kernel/pid_max && exec "$@"'
        restricted = ["prlimit", "--nofile=900", "--nproc=5000", "setpriv", "--bounding-set=-sys_resource"]
        file = Path(self.cluster.base, "pid_max")
        settings = Path(self.cluster.base, "containers.conf")
        for pid_max, configured, limits in ((4194304, [], "900 5000"), (4000, [], "900 4000"),
                                            (4000, ["nofile=300:400"], "400 4000"),
                                            (4194304, ["core=0:0", "nproc=3000:3000"], "900 3000")):
            with self.subTest(pid_max=pid_max, configured=configured):
                file.write_text(f"{pid_max}\n")
                settings.write_text(f"[containers]\ndefault_ulimits = {json.dumps(configured)}\n" if configured else "")

                built = subprocess.run(["unshare", "--mount", "sh", "-c", script, file, *restricted, PROGRAM, "build",
                                        "--dir", self.cluster.directory, "--no-cache", "limited", context],
                                       env={**os.environ, "CONTAINERS_CONF": str(settings)},
                                       capture_output=True, text=True, timeout=60 * SLOWNESS, check=False)

                self.assertEqual(built.returncode, 0, built.stderr)
                shown = self.cluster("run", "--image", built.stdout.strip(), "--", "sh", "-c", "read text </limits; echo $text")
                self.assertEqual(shown.stdout, f"{limits}\n", shown.stderr)

    def test_removing_a_project_with_its_volumes_spares_external_ones(self):
        db = {"image": self.image("first", "/store/"), "volumes": ["outer:/outer", "inner:/inner"]}
        self.cluster("projects", "create", "mixed", check=True)
        self.cluster("run", "--project", "mixed", "--volume", "outer:v", "true", check=True)
        self.deploy("mixed", {"db": db}, volumes={"outer": {"external": True}, "inner": {}})

        for options in ((), ("--volumes",)):
            program("projects", "remove", "--dir", self.cluster.directory, "mixed", *options, check=True)

        names = [volume["name"] for volume in self.cluster.json("volumes")]
        self.assertEqual(["mixed~outer"], [name for name in names if name.startswith("mixed~")])

    def test_an_application_that_suits_no_agent_starts_nothing(self):
        image = self.image("plain")
        large = {"image": image, "deploy": {"resources": {"reservations": {"cpus": 5000}}}}

        done = self.deploy("huge", {"small": {"image": image}, "large": large}, check=False)

        self.assertEqual(1, done.returncode)
        self.assertIn("no agent can run large", done.stderr)
        self.assertEqual([], self.cluster.json("services", "--project", "huge"))


if __name__ == "__main__":
    run_in_namespaces("--net")

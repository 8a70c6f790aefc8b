#!/usr/bin/env python3
"""Without root, `deploy` either needs no second step, or names all problems before it starts anything."""
import json
import os
import re
import resource
import shutil
import socket
import unittest
from pathlib import Path

from harness import until
from namespaces import run_in_namespaces
from ordinary_user import OrdinaryUser, UserCluster
from test_image_pins import Registry
from test_laptop import PACKAGES, greeting_at, needs_applications
from test_task_network import write_image


@needs_applications
@unittest.skipUnless(os.getuid() == 0 and all(map(shutil.which, [*PACKAGES, "curl", "buildah"])),
                     f"needs root, curl, buildah and {', '.join(PACKAGES)}")
class PreflightTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.user = OrdinaryUser()
        cls.home = Path(cls.user.home)
        write_image(cls.home / "image", {"Cmd": "/busybox nc -ll -p 80 -e /busybox cat /mnt/text".split(),
                                         "StopSignal": "SIGKILL"})
        cls.image = f"oci:{cls.home}/image"
        cls.write("media/text", "mine")
        cls.write(".config/containers/storage.conf", '[storage]\ndriver = "vfs"\n')
        cls.user.give(cls.home)
        cls.cluster = UserCluster(cls.user, "--masters", "1")
        cls.addClassCleanup(cls.cluster.remove)

    @classmethod
    def write(cls, name, text):
        (cls.home / name).parent.mkdir(parents=True, exist_ok=True)
        (cls.home / name).write_text(text)

    def deploy(self, project, services, *arguments, check=True):
        services = {name: {"image": self.image, **own} for name, own in services.items()}
        self.write(f"{project}/compose.yaml", json.dumps({"services": services}))
        return self.cluster("deploy", project, *arguments, check=check)

    def test_own_files_are_mounted_and_a_low_port_keeps_its_substitute(self):
        services = {"web": {"ports": ["80:80"], "volumes": [f"{self.home}/media:/mnt"]}}

        with socket.create_server(("127.0.0.1", 8080)):
            self.assertEqual(self.deploy("site", services).stdout, "web: http://127.0.0.1:9080\n")

        until(lambda: greeting_at(9080) == b"mine", 10, "the file is served")
        self.assertIn("web: unchanged", self.deploy("site", services).stderr)
        self.assertIn("port 9080/tcp belongs to service site~web",
                      self.deploy("rival", {"web": {"ports": ["9080:80"]}}, check=False).stderr)

    def test_a_read_only_mount_lets_no_job_of_the_project_write(self):
        bind = f"{self.home}/media:/mnt"
        self.deploy("reader", {"cat": {"command": "/busybox cat /mnt/text", "volumes": [bind + ":ro"]}})

        def run(volume):
            return self.cluster("run", "--project", "reader", "--image", self.image, "--volume", volume,
                                "--", "/busybox", "cat", "/mnt/text")

        read = run(bind + ":ro")
        self.assertEqual(read.stdout.strip(), "mine", read.stderr)
        self.assertIn("does not allow", run(bind).stderr)

    def test_the_port_of_the_web_ui_and_limits_that_need_root_are_no_obstacle(self):
        highest = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        services = {"web": {"ports": ["5050:80"], "pids_limit": 100, "cpuset": "0", "ulimits": {"nofile": highest + 1}}}

        done = self.deploy("admin", services)

        self.assertEqual(done.stdout, "web: http://127.0.0.1:13050\n")
        for text in ("reserved for a master", "without its limit processes_max", "without its limit cpuset"):
            self.assertIn(text, done.stderr)
        self.assertRegex(self.cluster("exec", "admin~web", "--", "/busybox", "cat", "/proc/1/limits").stdout,
                         f"open files +{highest} +{highest} ")
        self.assertIn("web: unchanged", self.deploy("admin", services).stderr)
        self.write("ui.toml", 'name = "ui"\nkind = "service"\ncommand = ["true"]\nnetwork.publish = ["5050:80"]\n')
        self.assertIn("--http-port", self.cluster("deploy", "ui.toml").stderr)

    def test_all_problems_are_named_and_nothing_starts(self):
        registry = Registry()
        self.addCleanup(registry.server_close)
        self.addCleanup(registry.shutdown)
        registry.login = "dTpw"
        self.enterContext(socket.create_server(("127.0.0.1", 7310)))
        self.enterContext(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", 7311))
        for name, target in (("one", "/usr/share"), ("same", "/usr/share"), ("two", "/usr/lib")):
            self.user.run("ln", "-s", target, name, check=True)

        done = self.deploy("wrong", {
            "fine": {},
            "ports": {"ports": ["7310:80", "7311:80/udp"]},
            "denied": {"image": registry.image},
            "typo": {"image": self.image + "s"},
            "built": {"image": "built", "build": "."},
            "paths": {"volumes": [f"{self.home}/{name}:/{name}" for name in ("one", "same", "two")] + ["/usr/absent:/c"]}},
            check=False)

        self.assertEqual(done.returncode, 1, done.stderr)
        for text in ("7310/tcp: another program", "7311/udp: another program", "built: cannot read",
                     "denied: cannot look up", "typo: cannot look up", "may not create it in /usr",
                     "up --host-path /usr/share --host-path /usr/lib"):
            self.assertIn(text, done.stderr)
        self.assertEqual(self.cluster.json("services", "--project", "wrong"), [])

    def test_a_user_that_only_the_image_names_gets_a_warning_about_shared_files(self):
        write_image(self.home / "as-7", {"User": "7"})
        self.user.give(self.home / "as-7")
        common = {"command": "/busybox true", "volumes": [f"{self.home}/media:/mnt"]}

        said = self.deploy("owners", {"web": common, "cron": common | {"image": f"oci:{self.home}/as-7"}}).stderr

        self.assertEqual(re.findall(r"(\w+): warning: runs as user (\w+)", said), [("cron", "7")])

    def test_a_built_image_is_found_under_each_of_its_names(self):
        self.write("made/base", 'FROM scratch\nCOPY text busybox /\nCMD ["/busybox", "sleep", "600"]\nSTOPSIGNAL SIGKILL\n')
        shutil.copy(shutil.which("busybox"), self.home / "made")
        self.write("made/text", "built")
        self.write("made/Dockerfile", "ARG BASE=myimg\nFROM ${BASE}:latest AS myimg\nCOPY --from=other:1 /text /copy\n"
                                      "FROM myimg\n")
        services = {"app": {"image": "app", "build": {"context": ".", "pull": True}},
                    "base": {"image": "myimg", "profiles": ["off"], "build": {"dockerfile": "base", "tags": ["other:1"]}},
                    "worker": {"image": "docker.io/library/app:latest"}}

        self.deploy("made", services, "--service", "worker")

        self.assertEqual(self.cluster("exec", "made~worker", "--", "/busybox", "cat", "/text", "/copy").stdout, "built" * 2)
        self.assertIn("worker: unchanged", self.deploy("made", services, "--service", "worker").stderr)
        self.write("made/base", "FROM app\n")
        self.assertIn("is based on one that needs it", self.deploy("made", services, check=False).stderr)

    def test_only_the_owner_binds_files_through_the_docker_api(self):
        address = re.search(r"127\.0\.0\.1:\d+", self.cluster("apis", "enable", "docker", check=True).stdout)[0]
        # Not even an administrator's token replaces the account.
        token = "Authorization: Bearer " + self.cluster("tokens", "make", "local", check=True).stdout.strip()

        def send(user, path, body=None, method="POST"):
            login = () if user is self.user else ("-H", token)
            return user.run("curl", "-s", "--noproxy", "*", *login, "-X", method, "-H", "Content-Type: application/json",
                            "-d", json.dumps(body) if body else "", f"http://{address}{path}", check=True).stdout

        registry = Registry()
        self.addCleanup(registry.server_close)
        self.addCleanup(registry.shutdown)
        registry.push("one")
        send(self.user, "/images/create?fromImage=" + registry.image)
        bind = f"{self.home}/out:/mnt"
        body = {"Image": registry.image, "Cmd": ["/bin/sh", "-c", "echo hi > /mnt/new"], "HostConfig": {"Binds": [bind]}}

        self.assertIn('"Id"', send(self.user, "/containers/create?name=own", body))
        self.assertEqual(send(self.user, "/containers/own/start"), "")
        send(self.user, "/containers/own/wait")

        self.assertEqual((self.home / "out/new").read_text(), "hi\n")
        other = OrdinaryUser()
        for host in (body["HostConfig"], {"VolumesFrom": ["own"]}):
            self.assertIn("only the user who runs", send(other, "/containers/create", body | {"HostConfig": host}))
        inside = self.cluster("run", "--image", self.image, "--", "/busybox", "wget", "-O-", "--post-data", json.dumps(body),
                              "--header", token, f"http://{address}/containers/create")
        self.assertIn("403 Forbidden", inside.stderr)
        self.assertIn("does not allow", self.cluster("run", "--volume", f"{self.home}/out:mnt", "--", "true").stderr)
        send(self.user, "/containers/own", method="DELETE")
        kept = {json.loads(send(self.user, "/containers/create", body))["Id"][:12] for _ in range(2)}
        self.assertEqual({one.name[-12:] for one in Path(self.cluster.directory).glob("*/host-paths/default.*")}, kept)

    def test_the_format_follows_from_the_contents(self):
        self.write("nomad/web.job", 'job "web" {\n  task "web" {\n    driver = "docker"\n    config { image = "a" }\n  }\n}\n')

        self.assertIn("project nomad is valid", self.cluster("deploy", "--check", "nomad/web.job", check=True).stdout)


if __name__ == "__main__":
    run_in_namespaces("--net")

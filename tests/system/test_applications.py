#!/usr/bin/env python3
"""`cluster deploy` of whole applications, on a local cluster."""
import http.client
import json
import os
import shutil
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import PROGRAM, Cluster, ClusterTest, program, until
from namespaces import command, run_in_namespaces


def get(port, path):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=5)
    try:
        connection.request("GET", path)
        return connection.getresponse().read().decode()
    except OSError:
        return None
    finally:
        connection.close()


class CheckTest(unittest.TestCase):
    def test_fatal_losses_come_first_and_stop_the_deployment(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        Path(folder, "compose.yaml").write_text("name: shop\nservices:\n  a: {image: x, init: true, tty: true}\n"
                                                "  b: {image: x, shm_size: 1g, network_mode: 'service:a'}\n")

        def deploy(*arguments):
            return program("deploy", "--dir", folder + "/none", ".", *arguments, cwd=folder)

        refused = deploy()
        self.assertEqual(2, refused.returncode)
        self.assertEqual(["error", "warning", "note", "cluster"],
                         [line.split(":")[0] for line in refused.stderr.splitlines()])
        self.assertIn("compose.yaml:4: services.b.network_mode", refused.stderr)
        self.assertEqual("project shop is valid: a, b\n", deploy("--check", "--accept-losses").stdout)

    def test_a_database_gets_a_volume_unless_its_data_directory_is_mounted(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for image, target, more, has_volume in (
                ("redis", "/data/redis.conf", {}, True), ("redis", "/data/", {}, False),
                ("postgres", "/var/lib/postgresql/server.key", {}, True),
                ("postgres", "/var/lib/postgresql/data", {}, False),
                ("postgres", "/pg", {"environment": {"PGDATA": "/pg/16"}}, False)):
            service = {"image": image, "volumes": [f"./own:{target}"]} | more
            Path(folder, "compose.yaml").write_text(json.dumps({"name": "shop", "services": {"db": service}}))
            job_file = program("import", "--project", "default", folder, check=True).stdout
            self.assertEqual(has_volume, "db-data-" in job_file or "db-var-lib-" in job_file, job_file)


@unittest.skipUnless(all(map(shutil.which, ("buildah", "busybox", "nft"))), "needs buildah, busybox-static, nftables")
class ApplicationTest(ClusterTest):
    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        cls.cluster = Cluster("--agents", "3")
        base = cls.cluster.base
        os.chmod(base, 0o755)
        os.makedirs(f"{base}/files/bin")
        shutil.copy(shutil.which("busybox"), f"{base}/files/bin")
        for name in ("sh", "cat", "sleep", "httpd", "wget", "test"):
            os.symlink("busybox", f"{base}/files/bin/{name}")
        cls.image = f"oci:{base}/image:1"
        for step in (("from", "--name", "c", "scratch"), ("copy", "c", f"{base}/files", "/"),
                     ("config", "--env", "PATH=/bin", "--stop-signal", "SIGKILL", "c"), ("commit", "c", cls.image)):
            command("buildah", "--root", f"{base}/b", "--runroot", f"{base}/r", "--storage-driver", "vfs", *step)
        command("chmod", "-R", "a+rX", f"{base}/image")

    def script(self, line, **fields):
        return {"image": self.image, "command": ["sh", "-c", line]} | fields

    def server(self, line, ready="true", **fields):
        return self.script(line, restart="always", healthcheck={"test": ready, "start_interval": "200ms"}, **fields)

    def write(self, name, services, **fields):
        folder = Path(self.cluster.base, name)
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "compose.yaml").write_text(json.dumps({"services": services} | fields))
        return folder

    def deploy(self, folder, *arguments):
        """Returns the last event of each job, and the URLs as "url"."""
        output = self.cluster("deploy", "--json", str(folder), *arguments, check=True).stdout
        events = [event for event in map(json.loads, output.splitlines()) if event["name"]]
        return dict(("url", one["text"]) if one["kind"] == "url" else (one["name"], one["kind"]) for one in events)

    def test_an_application_is_deployed_in_order_updated_and_removed(self):
        services = {
            "db": self.server("sleep 0.5; echo db >> /data/log; exec httpd -f -p 5432 -h /data",
                              ready="wget -qO- 127.0.0.1:5432/log", volumes=["data:/data"], container_name="store"),
            "migrate": self.script("echo migrate >> /data/log", volumes=["data:/data"], restart="no",
                                   depends_on={"db": {"condition": "service_healthy"}}),
            "web": self.server("set -e; wget -qO /page store:5432/log; cat /run/secrets/pw >> /page; httpd -f -h /",
                               ready="wget -qO- 127.0.0.1/page", ports=["127.0.0.1:8088:80"], secrets=["pw"],
                               ulimits={"memlock": -1},
                               depends_on={"migrate": {"condition": "service_completed_successfully"}})}
        rest = {"volumes": {"data": {}}, "secrets": {"pw": {"file": "pw.txt"}}}
        shop = self.write("shop", services, **rest)
        (shop / "pw.txt").write_text("one")
        same = dict.fromkeys(services, "unchanged") | {"url": "http://127.0.0.1:8088"}

        with subprocess.Popen([PROGRAM, "deploy", "--dir", self.cluster.directory, shop], text=True,
                              stderr=subprocess.PIPE) as interrupted:
            self.assertTrue(any(line.startswith("migrate: started") for line in interrupted.stderr))
            interrupted.kill()
        self.deploy(shop)
        until(lambda: get(8088, "/page") == "db\nmigrate\none", 10, "the migration has run once, after db")
        self.assertEqual(same, self.deploy(shop))

        (shop / "pw.txt").write_text("two")
        self.assertEqual(same | {"web": "deployed"}, self.deploy(shop))
        until(lambda: get(8088, "/page") == "db\nmigrate\ntwo", 10, "web has the new secret")

        del services["web"]
        self.write("shop", services, **rest)
        self.assertEqual("warning", self.deploy(shop)["web"])
        self.assertTrue(get(8088, "/page"))
        self.assertEqual("removed", self.deploy(shop, "--remove-orphans")["web"])

        program("projects", "remove", "--dir", self.cluster.directory, "shop", check=True)
        other = self.write("other/shop", services, **rest)
        self.assertIn(f"was deployed from {shop}", self.cluster("deploy", str(other)).stderr)
        self.deploy(other, "--adopt")
        self.assertEqual(2 * "db\nmigrate\n", self.cluster("exec", "shop~db", "--", "cat", "/data/log").stdout)

    def test_a_failure_shows_its_log_and_stops_only_its_dependents(self):
        folder = self.write("broken", {
            "migrate": self.script("echo no such table >&2; exit 3"),
            "web": self.server("sleep 999", depends_on={"migrate": {"condition": "service_completed_successfully"}}),
            "once": self.script("true")})

        done = self.cluster("deploy", str(folder))

        self.assertEqual(1, done.returncode)
        for text in ("migrate: failed", "| no such table", "web: not deployed", "once: exited with code 0"):
            self.assertIn(text, done.stderr)
        self.assertEqual([], self.cluster.json("services", "--project", "broken"))

    def test_a_new_version_that_exits_does_not_remove_the_service(self):
        check = {"test": "test -e /ready", "start_interval": "200ms"}
        self.deploy(self.write("typo", {"web": self.script(": > /ready; sleep 999", healthcheck=check)}))

        done = self.cluster("deploy", str(self.write("typo", {"web": self.script("true", healthcheck=check)})))

        self.assertEqual(1, done.returncode)
        self.assertIn("returns to version 1", done.stderr)
        until(lambda: self.cluster("exec", "typo~web", "--", "cat", "/ready").returncode == 0, 20, "version 1 runs")

    def test_a_port_that_cannot_move_to_all_addresses_blocks_no_other(self):
        def site(name, *ports):
            return self.write(name, {"web": self.server(f"echo {name} > /page; httpd -f -h /", ports=ports)})

        self.deploy(site("wide", "127.0.0.1:8090:80", "127.0.0.1:8091:80"))
        self.deploy(site("wide", "8090:80", "127.0.0.1:8091:80"))
        socket.create_connection(("127.0.0.2", 8090)).close()
        with socket.create_server(("127.0.0.2", 8091)):
            job_file = program("import", str(site("wide", "8091:80")), check=True).stdout
            self.cluster("deploy", "-", input=job_file, check=True)
            until(lambda: "8091/tcp: another program listens" in self.cluster("tasks", "--json").stdout, 20, "it fails")
            self.deploy(site("plain", "80:80"))
            until(lambda: get(80, "/page") == "plain\n", 10, "the other port is open")

    def test_the_first_deployment_warns_about_data_in_the_default_project(self):
        folder = self.write("wiki", {"db": self.server("sleep 999", volumes=["pages:/data"])}, volumes={"pages": {}})
        job_file = program("import", "--project", "default", str(folder), check=True).stdout
        self.assertEqual("db\n", self.cluster("deploy", "-", input=job_file, check=True).stdout)

        self.assertIn("starts with an empty volume pages", self.cluster("deploy", str(folder), check=True).stderr)

    def test_ten_services_without_limits_fit_on_one_agent(self):
        services = {f"s{i}": self.server("sleep 999", volumes=["data:/data"]) for i in range(10)}

        deployed = self.deploy(self.write("ten", services, volumes={"data": {}}))

        self.assertEqual(dict.fromkeys(services, "deployed"), deployed)
        self.assertEqual(1, len({one["agent"] for one in self.cluster.json("instances", "--project", "ten")}))

    def test_a_folder_of_job_files_is_an_application(self):
        folder = Path(self.cluster.base, "reports")
        folder.mkdir()
        for name, more in (("load", ""), ("count", 'after_jobs = ["load"]'), ("yearly", 'schedule = "0 2 29 2 *"')):
            (folder / f"{name}.toml").write_text(f'name = "{name}"\ncommand = ["true"]\n{more}\n')

        for kind in ("deployed", "unchanged"):
            self.assertEqual(dict.fromkeys(("load", "count", "yearly"), kind), self.deploy(folder))


if __name__ == "__main__":
    run_in_namespaces("--net")

#!/usr/bin/env python3
"""`cluster deploy` of whole applications, on a local cluster."""
import json
import socket
import subprocess
import tempfile
import unittest
from pathlib import Path

from compose_projects import ComposeCase, get
from harness import PROGRAM, program, until
from namespaces import run_in_namespaces


class CheckTest(unittest.TestCase):
    def test_fatal_losses_come_first_and_stop_the_deployment(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        Path(folder, "compose.yaml").write_text("name: shop\nservices:\n  a: {image: x, labels: [a=b], ipc: host}\n"
                                                "  b: {image: x, shm_size: 1g, network_mode: 'service:a'}\n")

        def deploy(*arguments):
            return program("deploy", "--dir", folder + "/none", ".", *arguments, cwd=folder)

        refused = deploy()
        self.assertEqual(2, refused.returncode)
        self.assertEqual(["error", "warning", "note", "cluster"],
                         [line.split(":")[0] for line in refused.stderr.splitlines()])
        self.assertIn("compose.yaml:4: services.b.network_mode", refused.stderr)
        self.assertEqual("project shop is valid: a, b\n", deploy("--check", "--accept-losses").stdout)


class ApplicationTest(ComposeCase):
    up_arguments = ("--agents", "3")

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
        same = dict.fromkeys(services, "unchanged") | {"migrate": "deployed", "url": "http://127.0.0.1:8088"}

        with subprocess.Popen([PROGRAM, "deploy", "--dir", self.cluster.directory, shop], text=True,
                              stderr=subprocess.PIPE) as interrupted:
            self.assertTrue(any(line.startswith("migrate: deploying") for line in interrupted.stderr))
            interrupted.kill()
        until(lambda: "1 completed" in self.cluster("services", "--project", "shop").stdout, 20, "the migration ends")
        self.deploy(shop)
        until(lambda: get(8088, "/page") == "db\n" + 2 * "migrate\n" + "one", 10, "each deployment has migrated")
        self.assertEqual(same, self.deploy(shop))

        (shop / "pw.txt").write_text("two")
        self.assertEqual(same | {"web": "deployed"}, self.deploy(shop))
        until(lambda: get(8088, "/page") == "db\n" + 4 * "migrate\n" + "two", 10, "web has the new secret")

        del services["web"]
        self.write("shop", services, **rest)
        self.assertEqual("warning", self.deploy(shop)["web"])
        self.assertTrue(get(8088, "/page"))
        self.assertEqual("removed", self.deploy(shop, "--remove-orphans")["web"])

        program("projects", "remove", "--dir", self.cluster.directory, "shop", check=True)
        other = self.write("other/shop", services, **rest)
        self.assertIn(f"was deployed from {shop}", self.cluster("deploy", str(other)).stderr)
        self.deploy(other, "--adopt")
        self.assertEqual("db\n" + 6 * "migrate\n" + "db\nmigrate\n", self.inside("shop~db", "cat /data/log"))

    def test_a_failure_shows_its_log_and_stops_only_its_dependents(self):
        folder = self.write("broken", {
            "migrate": self.script("echo no such table >&2; exit 3"),
            "web": self.server("sleep 999", depends_on={"migrate": {"condition": "service_completed_successfully"}}),
            "once": self.script("true")})

        done = self.cluster("deploy", str(folder))

        self.assertEqual(1, done.returncode)
        for text in ("migrate: failed", "| no such table", "web: not deployed", "once: exited with code 0"):
            self.assertIn(text, done.stderr)
        self.assertEqual({"broken~migrate": 0, "broken~once": 0},
                         {one["name"]: one["running"] for one in self.cluster.json("services", "--project", "broken")})

    def test_a_new_version_that_exits_does_not_remove_the_service(self):
        fields = {"restart": "on-failure", "healthcheck": {"test": "test -e /ready", "start_interval": "200ms"}}
        self.deploy(self.write("typo", {"web": self.script(": > /ready; sleep 999", **fields)}))

        done = self.cluster("deploy", str(self.write("typo", {"web": self.script("true", **fields)})))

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

    def test_templates_of_nomad_find_a_service(self):
        folder = Path(self.cluster.base, "nomad")
        folder.mkdir()

        def job(name, kind, line, templates=(), **group):
            task = {"Name": "t", "Driver": "docker", "Resources": {"MemoryMB": 32}, "Templates": templates,
                    "Config": {"image": self.image, "command": "sh", "args": ["-c", line]}}
            (folder / f"{name}.json").write_text(json.dumps(
                {"Job": {"ID": name, "Type": kind, "TaskGroups": [{"Name": "g", "Tasks": [task]} | group]}}))

        job("store", "service", "echo rows > /page; httpd -f -p 70 -h /", Services=[{"Name": "db", "PortLabel": "p"}],
            Networks=[{"DynamicPorts": [{"Label": "p", "To": 70}]}])
        job("load", "batch", "wget -qO- $DB/page; cat /local/list", [
            {"EmbeddedTmpl": '{{range nomadService "db"}}DB={{.Address}}:{{.Port}}{{end}}', "Envvars": True},
            {"EmbeddedTmpl": '{{range $i, $s := service "db"}}db{{$i}}\n{{end}}', "DestPath": "local/list"}])

        self.deploy(folder)

        self.assertEqual("rows\ndb0\n", self.cluster("logs", "nomad~load", check=True).stdout)

    def test_a_folder_of_job_files_is_an_application(self):
        folder = Path(self.cluster.base, "reports")
        folder.mkdir()
        for name, more in (("load", ""), ("count", 'after_jobs = ["load"]'), ("yearly", 'schedule = "0 2 29 2 *"')):
            (folder / f"{name}.toml").write_text(f'name = "{name}"\ncommand = ["true"]\n{more}\n')

        for kind in ("deployed", "unchanged"):
            self.assertEqual(dict.fromkeys(("load", "count", "yearly"), kind), self.deploy(folder))


if __name__ == "__main__":
    run_in_namespaces("--net")

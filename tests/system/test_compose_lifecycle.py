#!/usr/bin/env python3
"""A Compose project stops and starts in order, and its services can be deployed or run one by one."""
import os
import signal
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from compose_projects import ComposeCase, busybox_image
from harness import program, until
from namespaces import run_in_namespaces


class LifecycleTest(ComposeCase):
    up_arguments = ("--masters", "1")

    def projects(self, verb, *arguments, check=True):
        return program("projects", verb, "--dir", self.cluster.directory, *arguments, check=check)

    def services(self, project):
        return sorted(one["name"] for one in self.cluster.json("services", "--project", project))

    def test_a_database_outlives_its_client_and_starts_before_it(self):
        # The client is slow to save, so that a database that stops with it is gone by then.
        save = "sleep 1; wget -qO- db/row >> /out/log; exit"
        folder = self.write("order", {
            "db": self.server("echo db >> /out/log; echo saved > /row; httpd -f -h /", "wget -qO- 127.0.0.1/row",
                              volumes=["./out:/out"]),
            "seed": self.script("echo seed >> /out/log", volumes=["./out:/out"],
                                depends_on={"db": {"condition": "service_healthy"}}),
            "web": self.server(f"trap '{save}' TERM; echo >> /starts; echo web >> /out/log; sleep 999 & wait",
                               volumes=["./out:/out"], stop_signal="SIGTERM",
                               depends_on={"seed": {"condition": "service_completed_successfully"}})})
        log = folder / "out/log"

        def expect(*words):
            until(lambda: len(log.read_text().split()) >= len(words), 20, f"the log has {words}")
            self.assertEqual(list(words), log.read_text().split())
            log.write_text("")

        self.deploy(folder)
        expect("db", "seed", "web")
        self.assertEqual("stopped web\nstopped db\n", self.projects("stop", "order").stdout)
        self.projects("start", "order")
        expect("saved", "db", "seed", "web")
        self.cluster("down", "--keep", check=True)
        self.cluster("up", check=True)
        expect("saved", "db", "web")
        until(lambda: self.inside("order~web", "cat /starts") == "\n\n\n", 10, "web has kept its files")
        self.projects("stop", "order")
        self.deploy(folder)
        expect("saved", "db", "seed", "web")
        self.deploy(folder, "--remove")
        self.deploy(folder)
        expect("saved", "db", "seed", "web")
        self.projects("remove", "order")
        expect("saved")

    def test_old_code_stops_before_a_migration_and_returns_after_a_failure(self):
        def deploy(version, **fields):
            app = f"trap 'echo stop >> /out/log; exit' TERM; echo {version} | grep -v broken >> /out/log || exit 1"
            folder = self.write("schema", {
                "migrate": self.script(f"echo migrate >> /out/log; test {version} != bad", volumes=["./out:/out"]),
                "app": self.script(f"{app}; echo >> /starts; sleep 999 & wait", volumes=["./out:/out"], stop_signal="SIGTERM",
                                   depends_on={"migrate": {"condition": "service_completed_successfully"}}, **fields)})
            return self.cluster("deploy", str(folder)).returncode

        log = Path(self.cluster.base, "schema/out/log")
        for version, code, events in (("v1", 0, "migrate v1"), ("v1", 0, "migrate"), ("bad", 1, "stop migrate v1"),
                                      ("broken", 1, "stop migrate v1"), ("v2", 0, "stop migrate v2")):
            self.assertEqual(code, deploy(version))
            until(lambda last=events.split()[-1]: last in log.read_text(), 20, f"the log has {events}")
            self.assertEqual(events.split(), log.read_text().split())
            log.write_text("")
        self.assertEqual(0, deploy("v2", restart="on-failure"))
        until(lambda: self.inside("schema~app", "cat /starts") == "\n\n", 10, "the same container has kept its files")
        log.write_text("")
        self.assertEqual(0, deploy("v3", deploy={"update_config": {"order": "start-first"}}))
        self.assertEqual("migrate", log.read_text().split()[0])

    def test_a_stopped_service_passes_its_files_to_a_new_version_of_the_same_container(self):
        def deploy(restart):
            self.deploy(self.write("kept", {name: self.script("sleep 999", restart=restart) for name in "ab"}))

        deploy("always")
        for name in "ab":
            self.inside(f"kept~{name}", f"echo {name} > /f")
        self.cluster("scale", "kept~a", "0", check=True)
        self.projects("stop", "kept")
        deploy("no")

        self.assertEqual(["a\n", "b\n"], [self.inside(f"kept~{name}.2", "cat /f") for name in "ab"])

    def test_a_failed_dependency_keeps_its_dependents_stopped(self):
        self.deploy(self.write("broken", {
            "seed": self.script("test ! -e /v/ran && : > /v/ran", volumes=["v:/v"]),
            "db": self.script("echo >> /starts; sleep 999", healthcheck={
                "test": "grep -c '' /starts | grep -x 1", "interval": "1s", "retries": 2}),
            "api": self.server("sleep 999", depends_on={"db": {"condition": "service_healthy"}}),
            "extra": self.server("sleep 999", depends_on={"api": {"condition": "service_healthy", "required": False}}),
            "web": self.server("sleep 999", depends_on={"seed": {"condition": "service_completed_successfully"}})},
            volumes={"v": {}}))
        self.projects("stop", "broken")

        done = self.projects("start", "broken", "--wait=30s", check=False)

        self.assertEqual(1, done.returncode)
        self.assertIn("api: db is unhealthy; web: seed has failed", done.stderr)
        self.assertEqual("runs\n", self.inside("broken~extra", "echo runs"))

    def test_a_start_repeats_a_service_whose_first_deployment_has_failed(self):
        folder = self.write("failed", {"seed": self.script("echo ran >> /out/log; exit 1", volumes=["./out:/out"])})
        self.assertEqual(1, self.cluster("deploy", str(folder)).returncode)

        self.projects("start", "failed", "--wait=30s")

        until(lambda: (folder / "out/log").read_text() == "ran\nran\n", 10, "it has run twice")

    def test_a_start_repeats_a_failed_migration_and_not_its_predecessor(self):
        for code in 0, 3:
            folder = self.write("half", {
                "migrate": self.script(f"echo {code} >> /out/log; exit {code}", volumes=["./out:/out"]),
                "web": self.server("sleep 999", depends_on={"migrate": {"condition": "service_completed_successfully"}})})
            self.cluster("deploy", str(folder))
        self.projects("stop", "half")

        done = self.projects("start", "half", "--wait=30s", check=False)

        self.assertIn("web: migrate has failed; exited with code 3", done.stderr)
        self.assertEqual("0\n3\n3\n", (folder / "out/log").read_text())

    def test_a_stopped_migration_has_not_completed(self):
        def write(line):
            return self.write("cut", {
                "migrate": self.script(line, volumes=["./out:/out"]),
                "web": self.server("sleep 999", environment={"A": line},
                                   depends_on={"migrate": {"condition": "service_completed_successfully"}})})

        self.deploy(write("true"))
        folder = write(": > /out/began; sleep 999")
        for call in lambda: self.cluster("deploy", str(folder)), lambda: self.projects("start", "cut", check=False):
            with ThreadPoolExecutor() as pool:
                done = pool.submit(call)
                until((folder / "out/began").exists, 20, "the migration runs")
                (folder / "out/began").unlink()
                self.projects("stop", "cut")

            self.assertIn("somebody has stopped", done.result().stderr)
            self.assertEqual([0, 0], [one["instances"] for one in self.cluster.json("services", "--project", "cut")])

    def test_nothing_stops_for_a_version_that_does_not_fit(self):
        def write(cpus):
            return self.write("tight", {"migrate": self.script("true"), "web": self.server(
                "echo >> /v/starts; sleep 999", volumes=["/v"], depends_on=["migrate"],
                deploy={"resources": {"reservations": {"cpus": cpus}}})})

        program("quota", "set", "--dir", self.cluster.directory, "tight", "--limit", "cpus:0.1", check=True)
        self.projects("create", "tight", "--role", "tight")
        self.deploy(write(0.01))

        for options in (), ("--renew-anon-volumes",):
            self.assertIn("does not fit", self.cluster("deploy", str(write(0.2)), *options).stderr)
            self.assertEqual("\n", self.inside("tight~web", "cat /v/starts"))

    def test_a_stop_gives_up_on_an_agent_that_hangs(self):
        self.deploy(self.write("hung", {"web": self.server("sleep 999", stop_grace_period="1ms")}))
        agent = self.cluster.daemons()["agent-1"]["pid"]
        os.kill(agent, signal.SIGSTOP)
        try:
            done = self.projects("stop", "hung", check=False)
        finally:
            os.kill(agent, signal.SIGCONT)

        self.assertRegex(done.stderr, "web: task .* has not ended in its grace period")
        self.assertEqual("started web\n", self.projects("start", "hung").stdout)

    def test_a_command_runs_with_the_settings_of_a_service(self):
        web = {"image": self.image, "entrypoint": ["sh", "-c"], "command": ["sleep 999"], "environment": ["A=1", "B=2"],
               "volumes": ["v:/v"], "ports": ["18010:80"], "depends_on": {"db": {"condition": "service_healthy"}}}
        folder = self.write("once", {
            "db": self.server("echo row > /row; httpd -f -h /", "wget -qO- 127.0.0.1/row"), "web": web,
            "other": self.server("sleep 999"), "tool": self.script("echo tool", profiles=["tools"])}, volumes={"v": {}})

        def run(*arguments):
            done = self.cluster("run", "--file", str(folder), "--service", *arguments)
            return done.returncode, done.stdout or done.stderr

        self.assertEqual((7, "1 3\n"), run("web", "-e", "B=3", "--", "wget -qO /v/f db/row; echo $A $B; exit 7"))
        self.assertEqual(["once~db"], self.services("once"))
        self.assertEqual({"web", "url"}, set(self.deploy(folder, "--service", "web", "--no-deps", "--remove-orphans")))
        self.assertEqual((0, "row\n"), run("web", "--directory", "/v", "--", "cat f"))
        self.assertEqual((0, "tool\n"), run("tool"))
        self.assertEqual(2, run("ghost")[0])
        self.assertEqual(["once~db", "once~web"], self.services("once"))
        self.assertEqual("unchanged", self.deploy(folder)["web"])

    def test_a_volume_keeps_its_data_under_the_name_that_docker_gives_it(self):
        db = {"db": self.server("sleep 999", volumes=["a:/a", "b:/b"])}
        self.deploy(self.write("my_app", db, volumes={"a": {}, "b": {"name": "my_app_b"}}))
        self.inside("my-app~db", "echo a > /a/f; echo b > /b/f")
        folder = self.write("my_app", db, volumes={"a": {"name": "my_app_a"}, "b": {}})

        self.assertEqual("unchanged", self.deploy(folder)["db"])
        self.projects("remove", "my-app")
        self.deploy(folder)

        self.assertEqual("a\nb\n", self.inside("my-app~db", "cat /a/f /b/f"))

    def test_a_volume_of_the_image_below_a_bind_mount_hides_no_files_and_can_be_renewed(self):
        image = busybox_image(f"{self.cluster.base}/nested", Volumes={"/app/modules": {}, "/app/data": {}, "/own": {}})
        folder = self.write("nested-app", {"web": self.server("sleep 999", image=image, volumes=["./src:/app", "/cache"])})
        (folder / "src/data").mkdir(parents=True)
        (folder / "src/data/f").touch()
        files = "for d in /app/modules /app/data /own /cache; do test -e $d/f && echo $d; done"

        self.assertIn("hides the image's VOLUME /app/data", self.cluster("deploy", str(folder), check=True).stderr)
        self.inside("nested-app~web", ": > /app/modules/f; : > /own/f; : > /cache/f")
        self.assertFalse((folder / "src/modules/f").exists())
        (folder / "src/modules/local").touch()
        self.assertEqual("unchanged", self.deploy(folder)["web"])
        self.assertEqual(4, len(self.inside("nested-app~web", files).split()))
        self.projects("remove", "nested-app")
        self.deploy(folder, "--renew-anon-volumes")

        self.assertEqual("/app/data\n", self.inside("nested-app~web", files))


class FirstDeploymentTest(ComposeCase):
    up_arguments = ("--masters", "1")

    def test_a_refusal_removes_only_a_project_that_it_has_created(self):
        broken = {"web": {"image": self.image, "build": "missing"}}
        program("projects", "create", "mine", "--dir", self.cluster.directory, check=True)
        secret = self.write("secret", {"web": self.script("true", secrets=["s"])}, secrets={"s": {"external": True}})

        for folder in self.write("typo", broken), self.write("mine", broken), secret:
            self.assertNotEqual(0, self.cluster("deploy", str(folder)).returncode)

        self.assertEqual({"mine", "secret"}, {one["name"] for one in self.cluster.json("projects")} - {"default", "twice"})

    def test_simultaneous_deployments_succeed(self):
        for version in "12":
            folder = self.write("twice", {"migrate": self.script("true"), "web": self.server(
                f"sleep 99{version}", depends_on={"migrate": {"condition": "service_completed_successfully"}})})
            with ThreadPoolExecutor(4) as pool:
                list(pool.map(self.deploy, [folder] * 4))

            self.assertIn(f"99{version}", self.inside("twice~web", "cat /proc/1/cmdline"))


class DeadAgentTest(ComposeCase):
    up_arguments = ("--masters", "1", "--agents", "2", "--agent-timeout", "6s")

    def test_a_stop_leaves_the_files_on_a_dead_agent(self):
        def projects(verb):
            return program("projects", verb, "files", "--dir", self.cluster.directory)

        self.cluster.kill("agent-2")
        self.deploy(self.write("files", {"db": self.server("sleep 999"), "web": self.server("sleep 999", depends_on=["db"])}))
        for name in "db", "web":
            self.inside(f"files~{name}", "echo kept > /f")
        self.cluster("up", check=True)
        self.cluster.kill("agent-1")

        self.assertIn("may still run", projects("stop").stderr)
        self.cluster("scale", "files~db", "1", check=True)
        until(lambda: "which has its kept files" in self.cluster("why", "files~db").stdout, 40, "it waits for its files")
        self.cluster("up", check=True)
        self.assertEqual(0, projects("start").returncode)

        self.assertEqual(["kept\n"] * 2, [self.inside(f"files~{name}", "cat /f") for name in ("db", "web")])

    def test_commands_admit_what_they_cannot_stop_or_renew(self):
        def projects(*arguments):
            return program("projects", *arguments, "--dir", self.cluster.directory)

        def web(version):
            return str(self.write("dead", {"web": self.script(f"sleep 99{version}")}))

        self.cluster.kill("agent-2")
        data = str(self.write("data", {"db": self.script("sleep 999", volumes=["/v"])}))
        self.deploy(data)
        self.deploy(web(1))
        self.deploy(self.write("bound", {"web": self.script("sleep 999", volumes=["./out:/out"], stop_grace_period="1s")}))
        self.inside("data~db", "echo row > /v/f")
        self.cluster("up", check=True)
        self.cluster.kill("agent-1")

        for project in "dead", "dead", "data", "bound":
            done = projects("stop", project)
            self.assertEqual((1, ""), (done.returncode, done.stdout))
            self.assertRegex(done.stderr, rf"task {project}~\S+ may still run .*\(agent-1\) is unreachable")
        self.cluster("scale", "bound~web", "1", check=True)
        for done in self.cluster("deploy", web(2)), self.cluster("deploy", web(2), "--remove"):
            self.assertEqual((0, 1), (done.returncode, done.stderr.count("may still run and write")), done.stderr)
        done = projects("remove", "dead")
        self.assertEqual((0, 1), (done.returncode, done.stderr.count("may still run until agent")), done.stderr)
        done = self.cluster("deploy", data, "--renew-anon-volumes")
        self.assertNotEqual(0, done.returncode)
        self.assertIn("cannot renew data~db-v", done.stderr)
        self.assertEqual(["bound~web.1.main.0.1"], [task["id"] for task in self.cluster.tasks("bound~web")])  # No second writer.

        self.cluster("up", check=True)
        until(lambda: projects("stop", "data").returncode == 0, 20, "the agent has returned")
        self.deploy(data)
        self.assertEqual("row\n", self.inside("data~db", "cat /v/f"))


if __name__ == "__main__":
    run_in_namespaces("--net")

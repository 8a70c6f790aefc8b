"""What the containers of Docker's API inherit, keep and show."""
import base64
import io
import json
import subprocess
import tarfile
import time
import urllib.request

from docker_api import DockerApiTest
from harness import PROGRAM, until
from namespaces import run_in_namespaces


class ContainerTest(DockerApiTest):
    up = ("--masters", "1", "--agents", "1", "--agent-cpus", "2")

    def inspect(self, path):
        return self.call("GET", path + "/json")

    def test_the_check_and_the_labels_of_the_image_apply(self):
        image = self.pull("sick", Labels={"a": "image", "b": "image"},
                          Healthcheck={"Test": ["CMD-SHELL", "echo unwell; exit 3"], "Interval": 3600 * 10**9})
        path = self.start(self.create("exec sleep 600", Image=image, Labels={"b": "own"},
                                      Healthcheck={"Interval": 10**8, "Retries": 2}))
        until(lambda: self.inspect(path)["State"]["Health"]["Status"] == "unhealthy", 20, "it is unhealthy")
        found = self.inspect(path)
        self.assertEqual(found["Config"]["Labels"], {"a": "image", "b": "own"})
        health = found["State"]["Health"]
        self.assertGreaterEqual(health["FailingStreak"], 2)
        self.assertIn("unwell", health["Log"][0]["Output"])
        self.assertEqual(health["Log"][0]["ExitCode"], 3)
        unchecked = self.start(self.create("exec sleep 600", Image=image, Healthcheck={"Test": ["NONE"]}))
        self.assertNotIn("Health", self.inspect(unchecked)["State"])

    def test_restart_policies_outlast_the_cluster(self):
        def sleeper(policy):
            return self.start(self.create("echo run >>/runs; exec sleep 600",
                                          {"RestartPolicy": {"Name": policy}, "Init": True}))
        always, unless, stopped, once = map(sleeper, ["always", "unless-stopped", "unless-stopped", "no"])
        self.call("POST", stopped + "/stop", status=204)
        self.cluster("down", "--keep", check=True)
        self.cluster("up", check=True)
        self.cluster("apis", "enable", "docker", check=True)
        for path in always, unless:
            until(lambda one=path: self.inspect(one)["State"]["Status"] == "running", 30, "it runs")
            until(lambda one=path: self.execute(one, "cat /runs") == "run\nrun", 20, "it has run twice")
        self.assertEqual([self.inspect(one)["State"]["Status"] for one in (stopped, once)], ["exited"] * 2)

    def test_values_and_arguments_need_the_right_exec(self) -> None:
        self.cluster("rights", "grant", "guest", "viewer", check=True)
        token = self.cluster("tokens", "make", "guest", check=True).stdout.strip()
        path = self.start(self.create("exec sleep 600 # hunter2", Env=["A=hunter2"],
                                      Healthcheck={"Test": ["CMD", "echo", "hunter2"], "Interval": 3600 * 10**9}))
        run = self.call("POST", path + "/exec", {"Cmd": ["echo", "hunter2"]}, 201)["Id"]
        for route in path + "/json", "/containers/json", "/system/df":
            self.assertIn("hunter2", str(self.call("GET", route)), route)
            status, answer = self.api.request("GET", route, token=token)
            self.assertEqual((status, "hunter2" in str(answer)), (200, False), (route, answer))
        for route in path + "/top", f"/exec/{run}/json":
            self.assertEqual(self.api.request("GET", route, token=token)[0], 403, route)
        self.execute(path, "true hunter2")
        status, events = self.api.request("GET", f"/events?since=1&until={time.time():.3f}", token=token)
        self.assertEqual((status, "start" in str(events), "hunter2" in str(events)), (200, True, False), events)

    def test_a_restart_keeps_the_files_of_a_temporary_container(self):
        path = self.start(self.create("exec sleep 600", {"AutoRemove": True}))
        self.execute(path, "echo kept >/file")
        self.call("POST", path + "/restart?t=0", status=204)
        self.assertEqual(self.execute(path, "cat /file"), "kept")

    def test_the_process_model_and_keys_in_any_case(self):
        log = {"Type": "local", "Config": {"max-size": "1m"}}
        path = self.create("echo $$ $A $(id -G) $(grep -c two /etc/hosts) >/proc/1/fd/1; echo >>/etc/hosts",
                           {"groupadd": ["77"], "ExtraHosts": ["two:192.0.2.1", "two:192.0.2.2"], "logconfig": log},
                           env=["A=b"], Unknown=1)
        self.assertEqual(self.output_of(path), "1 b 0 77 2\n")
        self.assertEqual(self.inspect(path)["HostConfig"]["LogConfig"], log)
        secret = "/secrets/" + self.call("POST", "/secrets/create", {"name": "s", "data": "eA=="}, 201)["ID"]
        version = self.call("GET", secret)["Version"]["Index"]
        self.call("POST", f"{secret}/update?version={version}", {"Name": "s", "version": version, "labels": {"a": ""}})
        self.assertEqual(self.call("GET", secret)["Spec"]["Labels"], {"a": ""})

    def test_commands_inside_a_container_reach_its_first_process_and_leave_children(self):
        path = self.start(self.create("trap 'touch /got' HUP; touch /ready; while :; do sleep 0.1; done"))
        self.execute(path, "until test -e /ready; do sleep 0.1; done; kill -HUP 1; sleep 777 >/dev/null 2>&1 &")
        until(lambda: self.execute(path, "ls /got"), 20, "the signal arrives")
        self.assertIn("sleep 777", self.execute(path, "echo >>/etc/resolv.conf && ps"))
        stats = until(lambda: self.call("GET", path + "/stats?stream=0&one-shot=1")["memory_stats"]["limit"], 20,
                      "it shows a limit")
        self.assertEqual(stats, self.call("GET", "/info")["MemTotal"])

    def test_pause_stops_all_processes_even_through_a_snapshot(self):
        path = self.start(self.create("sleep 600 & exec sleep 601", {"Binds": ["paused:/data"]}))
        until(lambda: [row[-1] for row in self.call("GET", path + "/top")["Processes"]] == ["sleep 601", "sleep 600"],
              20, "top lists both")
        task = self.cluster.tasks(f"docker-{self.inspect(path)['Id'][:12]}-1")[0]["id"]

        def stopped():
            return self.cluster("exec", task, "--", "ps", "-o", "stat", check=True).stdout.count("\nT")
        prepared = self.call("POST", path + "/exec", {"Cmd": ["true"]}, 201)["Id"]
        self.call("POST", path + "/pause", status=204)
        self.cluster("volumes", "snapshot", "paused", "now", check=True)
        self.assertEqual((stopped(), self.inspect(path)["State"]["Status"]), (2, "paused"))
        for refused in path + "/start", path + "/attach", f"/exec/{prepared}/start":
            self.call("POST", refused, status=409)
        self.call("POST", path + "/unpause", status=204)
        self.assertEqual(stopped(), 0)

    def test_an_impossible_start_fails_at_once_and_an_update_repairs_it(self):
        path = self.create("exec sleep 600", {"NanoCpus": 64 * 10**9})
        began = time.monotonic()
        self.assertIn("the largest agent has", self.call("POST", path + "/start", status=500)["message"])
        self.assertLess(time.monotonic() - began, 30)
        self.call("POST", path + "/update", {"NanoCpus": 10**9, "Memory": 0})
        self.start(path)
        self.call("POST", path + "/update", {"NanoCpus": 10**8}, 409)
        self.assertEqual(self.inspect(path)["HostConfig"]["NanoCpus"], 10**9)

    def test_a_killed_container_stays_stopped_until_its_next_start(self):
        path = self.start(self.create("trap 'exit 7' TERM HUP; echo run >>/runs; while :; do sleep 0.1; done",
                                      {"RestartPolicy": {"Name": "always"}}))
        until(lambda: self.execute(path, "cat /runs"), 20, "it handles signals")
        self.call("POST", path + "/pause", status=204)
        self.call("POST", path + "/kill?signal=TERM", status=204)
        self.assertEqual(self.wait(path), 7)
        until(lambda: self.inspect(path)["State"]["Status"] == "exited", 20, "it has exited")
        self.assertEqual(self.inspect(path)["State"]["ExitCode"], 7)
        self.start(path)
        until(lambda: self.execute(path, "cat /runs") == "run\nrun", 20, "it has run twice")
        self.call("POST", path + "/kill?signal=HUP", status=204)
        until(lambda: (now := self.inspect(path))["RestartCount"] and now["State"]["Status"] == "running", 20,
              "it restarts")

    def test_ranges_and_empty_bindings_get_free_ports(self):
        host = {"NetworkMode": "bridge", "PortBindings": {"80/tcp": [{"HostPort": "8070-8071"}], "81/tcp": []}}
        for expected in "8070", "8071":
            ports = self.inspect(self.start(self.create("exec sleep 600", host)))["NetworkSettings"]["Ports"]
            self.assertEqual(ports["80/tcp"][0]["HostPort"], expected)
            self.assertGreaterEqual(int(ports["81/tcp"][0]["HostPort"]), 20000)
        self.assertIn("already allocated",
                      self.call("POST", self.create("true", host) + "/start", status=500)["message"])

    def test_the_target_of_a_link_is_fully_resolved(self):
        path = self.start(self.create("exec sleep 600"))
        self.execute(path, "ln -s b /a; ln -s /var/opt /b; ln -s ../a/../none /tmp/c; ln -s loop /loop")
        for link, target in ("/a", "/var/opt"), ("/tmp/c", "/var/none"), ("/a/", ""):
            with urllib.request.urlopen(f"http://127.0.0.1:{self.api.port}{path}/archive?path={link}") as response:
                stat = json.loads(base64.b64decode(response.headers["X-Docker-Container-Path-Stat"]))
            self.assertEqual(stat["linkTarget"], target)
        self.assertIn("too many links", self.call("GET", path + "/archive?path=/loop", status=500)["message"])

    def test_sizes_are_shown_on_request(self):
        path = self.create("head -c 300000 /dev/urandom >/file")
        self.output_of(path)
        for row in self.call("GET", path + "/json?size=1"), self.call("GET", "/containers/json?size=1&limit=1")[0]:
            self.assertGreaterEqual(row["SizeRw"], 300_000)
            self.assertGreater(row["SizeRootFs"], row["SizeRw"])

    def test_refused_requests_change_nothing(self):
        name = self.inspect(self.create("true"))["Name"]
        body = {"Image": self.registry.image, "HostConfig": {"Binds": ["unwanted:/data"]}}
        self.call("POST", "/containers/create?name=" + name, body, 409)
        self.call("GET", "/volumes/unwanted", status=404)
        self.call("GET", "/events?since=2&until=1", status=400)

    def test_a_copy_can_belong_to_the_user(self):
        path = self.start(self.create("exec sleep 600", User="web"))
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode="w") as archive:
            archive.addfile(tarfile.TarInfo("file"))
        for flag, owner in ("0", "0"), ("1", "33"):
            self.transfer("PUT", f"{path}/archive?path=/www&copyUIDGID={flag}", data.getvalue())
            self.assertEqual(self.execute(path, "stat -c %u /www/file"), owner)

    def test_without_cgroups_limits_cause_a_warning(self):
        self.cluster.kill("agent-1")
        agent = subprocess.Popen([PROGRAM, *self.cluster.daemons()["agent-1"]["arguments"], "--no-cgroups"],
                                 stderr=subprocess.DEVNULL)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.terminate)
        until(lambda: not self.call("GET", "/info")["MemoryLimit"], 20, "info says so")
        body = {"Image": self.registry.image, "HostConfig": {"Memory": 16 << 20}}
        self.assertIn("not enforced on agent-1", self.call("POST", "/containers/create", body, 201)["Warnings"][0])


if __name__ == "__main__":
    run_in_namespaces("--net")

"""Docker's Engine API on the wire. `tools/acceptance docker` uses the real clients."""
import base64
import concurrent.futures
import http.client
import io
import json
import pathlib
import select
import shutil
import socket
import struct
import subprocess
import sys
import tarfile
import unittest
import urllib.parse

from docker_api import read_streams
from harness import HAS_ADAPTERS, PROGRAM, SLOWNESS, ClusterTest, until
from namespaces import command, run_in_namespaces
from optional_apis import enable_api

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tools/acceptance.d"))
from docker_setup import Registry, busybox_layer  # noqa: E402


def streams_of(data):
    streams = {}
    while data:
        stream, size = struct.unpack(">B3xI", data[:8])
        streams[stream] = streams.get(stream, "") + data[8:8 + size].decode()
        data = data[8 + size:]
    return streams


@unittest.skipUnless(HAS_ADAPTERS and all(map(shutil.which, ["skopeo", "busybox", "nft", "haproxy"])),
                     "it needs the adapters, skopeo, busybox, nft and haproxy")
class DockerTest(ClusterTest):
    up = ("--masters", "3", "--agents", "2", "--agent-cpus", "2")

    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        super().setUpClass()
        cls.api = enable_api(cls.cluster, "docker")
        cls.registry = Registry()
        cls().send("POST", "/images/create?fromImage=" + cls.registry.image).read()

    def send(self, method, path, body=None, status=200, token="", host="127.0.0.1"):
        connection = http.client.HTTPConnection(host, self.api.port, timeout=20 * SLOWNESS)
        self.addCleanup(connection.close)
        connection.request(method, path, json.dumps(body) if isinstance(body, dict) else body,
                           {"Authorization": "Bearer " + token} if token else {})
        response = connection.getresponse()
        if response.status != status:
            self.fail(f"{method} {path}: {response.status} {response.read()}")
        return response

    def get(self, path, **options):
        return json.load(self.send("GET", path, **options))

    def create(self, script, name="", token="", **fields):
        body = {"Image": self.registry.image, "Cmd": ["sh", "-c", script], **fields}
        return "/containers/" + json.load(self.send("POST", "/containers/create?name=" + name, body, 201, token))["Id"]

    def start(self, path, token=""):
        self.send("POST", path + "/start", status=204, token=token)
        return path

    def wait(self, path):
        return json.load(self.send("POST", path + "/wait"))["StatusCode"]

    def upgrade(self, path, program="test"):
        link = self.enterContext(socket.create_connection(("127.0.0.1", self.api.port), 20 * SLOWNESS))
        link.sendall(f"POST {path} HTTP/1.1\r\nHost: a\r\nUser-Agent: {program}\r\n"
                     "Connection: Upgrade\r\nUpgrade: tcp\r\n\r\n".encode())
        file = self.enterContext(link.makefile("rb"))
        self.assertIn(b" 101 ", file.readline())
        while file.readline().strip():
            pass
        return link, file

    def test_versions_names_and_errors(self):
        self.assertEqual(self.send("HEAD", "/_ping").getheader("Api-Version"), "1.44")
        self.assertEqual(self.get("/v1.24/version")["ApiVersion"], "1.44")
        self.assertIn(b"No such image", self.send("POST", "/containers/create", {"Image": "none"}, 404).read())
        self.assertIn(b"build context", self.send("POST", "/build", iter([b"x" * 5_000_000]), 400).read())
        self.send("POST", "/containers/create", "[", 400)
        path = self.create("true", "first")
        self.send("POST", "/containers/create?name=first", {"Image": self.registry.image}, 409)
        self.send("POST", path[:20] + "/rename?name=second", status=204)
        self.assertEqual(self.get("/containers/second/json")["Name"], "/second")
        self.send("POST", self.create("true", "first") + "/rename?name=second", status=409)
        self.send("POST", path + "/stop", status=304)

    def test_a_quick_exit_reaches_wait_attach_and_events(self):
        events = self.send("GET", "/events?filters=" + urllib.parse.quote('{"event":["die"],"label":["quick"]}'))
        path = self.create("echo o; echo e >&2; exit 3", Labels={"quick": "yes"}, HostConfig={"AutoRemove": True},
                           Volumes={"/data": {}})
        _, output = self.upgrade(path + "/attach?stream=1&stdout=1&stderr=1")
        waits = [self.send("POST", path + "/wait?condition=" + one) for one in ("removed", "next-exit")]
        self.start(path)
        self.assertEqual([json.load(one) for one in waits], [{"StatusCode": 3}] * 2)
        self.assertEqual(streams_of(output.read()), {1: "o\n", 2: "e\n"})
        self.assertEqual(json.loads(events.readline())["Actor"]["Attributes"]["exitCode"], "3")
        self.get(path + "/json", status=404)
        until(lambda: not self.get("/volumes")["Volumes"], 20, "its anonymous volume is deleted")

    def exit_with_unread_output(self):
        """Returns the path of an exited container, its attached output, and the responses of /events and /wait."""
        path = self.create("head -c 24000000 /dev/zero; exit 3")  # More than the sockets hold.
        events = self.deaths_of(path)
        _, output = self.upgrade(path + "/attach?stream=1&stdout=1")
        wait = self.send("POST", path + "/wait?condition=next-exit")
        self.start(path)
        until(lambda: self.get(path + "/json")["State"]["Status"] == "exited", 20, "the container has exited")
        return path, output, events, wait

    def deaths_of(self, path, **query):
        filters = {"event": ["die"], "container": [path.rpartition("/")[2]]}
        return self.send("GET", "/events?" + urllib.parse.urlencode({"filters": json.dumps(filters), **query}))

    def test_attached_output_precedes_the_reports_of_the_exit(self):
        _, output, events, wait = self.exit_with_unread_output()
        self.assertEqual(self.wait(self.start(self.create("exit 5"))), 5)  # Other containers are not held up.
        self.assertEqual(select.select([events, wait], [], [], 0)[0], [])
        self.assertEqual(len(read_streams(output)[1]), 24_000_000)
        self.assertEqual(json.loads(events.readline())["Actor"]["Attributes"]["exitCode"], "3")
        self.assertEqual(json.load(wait), {"StatusCode": 3})

    def test_attached_output_precedes_a_replayed_exit(self):
        path, output, events, _ = self.exit_with_unread_output()
        with concurrent.futures.ThreadPoolExecutor() as pool:
            replayed = pool.submit(self.deaths_of(path, since=1).readline)
            self.assertEqual(self.wait(self.start(self.create("exit 5"))), 5)
            self.assertFalse(replayed.done())
            self.assertEqual(len(read_streams(output)[1]), 24_000_000)
            self.assertEqual(replayed.result(), events.readline())

    def test_a_client_that_does_not_read_only_delays_the_reports_of_the_exit(self):
        _, output, events, wait = self.exit_with_unread_output()
        self.assertEqual(json.load(wait), {"StatusCode": 3})
        self.assertEqual(json.loads(events.readline())["Actor"]["Attributes"]["exitCode"], "3")
        self.assertEqual(len(read_streams(output)[1]), 24_000_000)

    def test_output_continues_after_the_input_and_a_later_attach_keeps_the_exit_code(self):
        path = self.create("wc -c; exit 4", OpenStdin=True, StdinOnce=True)
        link, output = self.upgrade(path + "/attach?stream=1&stdin=1&stdout=1")
        link.sendall(b"abc")
        link.shutdown(socket.SHUT_WR)
        self.start(path)
        self.assertEqual(streams_of(output.read()), {1: "3\n"})
        self.assertEqual(streams_of(self.send("POST", path + "/attach?logs=1&stream=1&stdout=1").read()), {1: "3\n"})
        self.assertEqual(self.wait(path), 4)

    def test_a_terminal_needs_no_client_and_has_no_frames(self):
        path = self.start(self.create("read line; stty size", Tty=True, OpenStdin=True))
        self.send("POST", path + "/resize?h=31&w=91")
        link, output = self.upgrade(path + "/attach?stream=1&stdin=1&stdout=1")
        link.sendall(b"a\n")
        self.assertEqual(output.read(), b"a\r\n31 91\r\n")

    def test_detaching_releases_the_client_and_keeps_the_command(self):
        path = self.start(self.create("exec cat", StopTimeout=0, Tty=True, OpenStdin=True))
        link, output = self.upgrade(path + "/attach?stream=1&stdin=1&stdout=1", "Docker-Client/29")
        link.shutdown(socket.SHUT_WR)
        self.assertRaises(ConnectionResetError, output.read)
        body = {"Cmd": ["cat"], "Tty": True, "AttachStdin": True}
        run = "/exec/" + json.load(self.send("POST", path + "/exec", body, 201))["Id"]
        link, output = self.upgrade(run + "/start")
        link.shutdown(socket.SHUT_WR)
        output.read()
        self.assertTrue(self.get(run + "/json")["Running"])

    def test_other_masters_inspect_and_resize_an_exec(self):
        other = "127.0.0.2"
        name = next(one for one in ("master-1", "master-2") if one != self.cluster.leader())
        self.cluster.kill(name)
        arguments = self.cluster.daemons()[name]["arguments"]
        arguments[arguments.index("--http") + 1] = other + ":5050"
        master = subprocess.Popen([PROGRAM, *arguments], stderr=subprocess.DEVNULL)
        self.addCleanup(master.wait)
        self.addCleanup(master.kill)
        until(lambda: any(len(one["urls"]) == 2 for one in self.cluster.json("apis")), 20, "two masters serve it")
        path = self.start(self.create("exec sleep 600", StopTimeout=0))
        body = {"Cmd": ["sh", "-c", "until stty size | grep '31 91'; do sleep 0.1; done; exit 5"], "Tty": True}
        resized, lost = ("/exec/" + json.load(self.send("POST", path + "/exec", body, 201))["Id"] for _ in range(2))
        for run in resized, lost:
            self.send("POST", run + "/start", {"Detach": True}, host=other)
            found = self.get(run + "/json")
            self.assertEqual((found["Running"], found["ExitCode"]), (True, None))
        self.send("POST", resized + "/resize?h=31&w=91")
        self.assertEqual(until(lambda: self.get(resized + "/json")["ExitCode"], 20, "the command has ended"), 5)
        master.kill()
        self.assertEqual(self.get(lost + "/json")["ExitCode"], 137)

    def test_the_first_run_of_a_restart_policy_stays_with_its_layer(self):
        path = self.start(self.create("test -f /once && exit 0; touch /once; echo up; exec sleep 600", StopTimeout=0,
                                      HostConfig={"RestartPolicy": {"Name": "on-failure"}}))
        until(lambda: self.send("GET", path + "/logs?stdout=1").read(), 20, "it has written its file")
        found = self.get(path + "/json")
        self.cluster("agents", "drain", found["Node"]["Name"], "--wait", "20s", check=True)
        job = f"docker-{found['Id'][:12]}-1"
        until(lambda: "waits for agent" in str(self.cluster.tasks(job)), 20, "it waits")
        self.cluster("agents", "reactivate", found["Node"]["Name"], check=True)
        self.assertEqual(self.wait(path), 0)

        agent = found["Node"]["Name"]
        spare = "agent-2" if agent == "agent-1" else "agent-1"
        self.cluster("agents", "deactivate", spare, check=True)
        self.cluster("agents", "label", agent, "site=old", check=True)
        for other in self.get("/containers/json?all=1"):
            if other["Id"] != found["Id"]:
                self.send("DELETE", f"/containers/{other['Id']}?force=1", status=204)
        running = self.start(self.create("test -f /once || exec touch /once; echo again; exec sleep 600", StopTimeout=0,
                                         HostConfig={"RestartPolicy": {"Name": "on-failure"}}))
        self.wait(running)
        anonymous = self.start(self.create("ls /v; touch /v/kept; exec sleep 600", StopTimeout=0, Volumes={"/v": {}},
                                           HostConfig={"RestartPolicy": {"Name": "always"}}))
        self.cluster("agents", "reactivate", spare, check=True)
        self.start(running)
        self.cluster("agents", "drain", "site=old", "--wait", "60s", check=True)
        until(lambda: self.get(running + "/json")["Node"]["Name"] == spare, 20, "it has moved")
        until(lambda: b"again" in self.send("GET", running + "/logs?stdout=1&tail=1").read(), 20, "it has its file")
        until(lambda: b"kept" in self.send("GET", anonymous + "/logs?stdout=1").read(), 20, "it has its volume")
        self.cluster("agents", "reactivate", "site=old", check=True)
        self.assertEqual(self.wait(self.start(path)), 0)

    def test_exec_signals_ports_and_health(self):
        ports = {"PortBindings": {"80/tcp": [{"HostPort": "8080"}]}}
        path = self.start(self.create("trap '' TERM; exec httpd -f -h /www", HostConfig=ports, StopTimeout=3600,
                                      Healthcheck={"Test": ["CMD", "false"], "Interval": 10**8, "Retries": 1}))
        self.send("POST", path + "/start", status=304)
        self.send("DELETE", path, status=409)
        until(lambda: self.get(path + "/json")["State"]["Health"]["Status"] == "unhealthy", 20, "it is unhealthy")
        refused = self.send("POST", self.create("true", HostConfig=ports) + "/start", status=500)
        self.assertIn(b"already allocated", refused.read())
        client = self.create("until wget -qO- 127.0.0.1:8080; do sleep 0.1; done", HostConfig={"NetworkMode": "host"})
        self.assertEqual(self.wait(self.start(client)), 0)
        body = {"Cmd": ["sh", "-c", "echo $(id -u) $PWD $HOSTNAME; exit 2"], "AttachStdout": True, "User": "web",
                "WorkingDir": "/www", "Env": ["HOSTNAME=other"]}
        run = "/exec/" + json.load(self.send("POST", path + "/exec", body, 201))["Id"]
        self.assertEqual(streams_of(self.upgrade(run + "/start")[1].read()), {1: "33 /www other\n"})
        self.assertEqual(self.get(run + "/json")["ExitCode"], 2)
        self.send("POST", run + "/start", status=409)
        body = {"Cmd": ["sh", "-c", "sleep 0.2; exit 7"]}
        run = "/exec/" + json.load(self.send("POST", path + "/exec", body, 201))["Id"]
        self.send("POST", run + "/start", {"Detach": True})
        self.doCleanups()  # The command outlives its connection.
        self.assertEqual(until(lambda: self.get(run + "/json")["ExitCode"], 20, "the command has ended"), 7)
        self.send("POST", path + "/stop?t=0", status=204)
        self.assertEqual(self.wait(path), 137)

    def test_files_stay_between_starts_and_ended_containers_leave_room(self):
        path = self.create("echo run >>/tmp/a/notes", HostConfig={"NanoCpus": 15 * 10**8})
        data = io.BytesIO()
        with tarfile.open(fileobj=data, mode="w:gz") as archive:
            archive.addfile(tarfile.TarInfo("a/notes"))
        self.send("PUT", path + "/archive?path=/tmp", iter([data.getvalue()]))
        self.assertEqual([self.wait(self.start(path)) for _ in range(2)], [0, 0])
        response = self.send("GET", path + "/archive?path=/tmp/a")
        self.assertEqual(json.loads(base64.b64decode(response.getheader("X-Docker-Container-Path-Stat")))["mode"],
                         1 << 31 | 0o755)
        with tarfile.open(fileobj=io.BytesIO(response.read())) as archive:
            self.assertEqual(archive.extractfile("a/notes").read(), b"run\nrun\n")

    def test_restart_policies(self):
        failing = self.start(self.create("exit 3", HostConfig={
            "RestartPolicy": {"Name": "on-failure", "MaximumRetryCount": 1}}))
        always = self.start(self.create("test -f /once && exec sleep 600; touch /once",
                                        HostConfig={"RestartPolicy": {"Name": "always"}, "Init": True}))
        until(lambda: (one := self.get(always + "/json"))["RestartCount"] == 1 and one["State"]["Status"] == "running",
              20, "it runs again")
        self.send("POST", always + "/stop?t=60", status=204)
        self.assertEqual((self.wait(failing), self.wait(always)), (3, 143))

    def test_stop_in_a_project_returns_after_the_container_has_ended(self):
        self.cluster("projects", "create", "patient", check=True)
        prefix = "/projects/patient"
        self.send("POST", f"{prefix}/images/create?fromImage={self.registry.image}").read()
        body = {"Image": self.registry.image, "Cmd": ["sleep", "600"], "StopTimeout": 600}  # PID 1 ignores SIGTERM.
        path = f"{prefix}/containers/" + json.load(self.send("POST", f"{prefix}/containers/create", body, 201))["Id"]
        self.start(path)

        self.send("POST", path + "/stop?t=1", status=204)

        state = self.get(path + "/json")["State"]
        self.assertEqual((state["Status"], state["ExitCode"]), ("exited", 137))
        self.send("DELETE", path, status=204)

    def test_changes_that_touch_only_records_are_audited(self):
        self.send("POST", "/volumes/create", {"Name": "noted"}, 201)
        self.send("DELETE", "/volumes/noted", status=204)

        def entries():
            return [row["what"].split(" (")[0] for row in self.cluster.json("audit") if "noted" in row["what"]]
        until(lambda: len(entries()) >= 2, 10, "both are audited")
        self.assertEqual(entries(), ["docker API in project default: " + request
                                     for request in ("POST /volumes/create", "DELETE /volumes/noted")])

    def test_with_permissions_teams_have_their_own_names(self):
        self.cluster("rights", "grant", "local", "admin", check=True)
        tokens = {}
        for user, project, rights in (("ann", "a", "run kill exec output view"), ("bob", "b", "run output view"),
                                      ("eve", "a", "view")):
            self.cluster("projects", "create", project, "--role", project)
            self.cluster("rights", "grant", user, *rights.split(), "--project", project, check=True)
            tokens[user] = self.cluster("tokens", "make", user, check=True).stdout.strip()
        for user in "bob", "ann":
            self.send("POST", "/images/create?fromImage=" + self.registry.image, token=tokens[user]).read()
            path = self.create("exec sleep 600", "web", tokens[user], Env=["KEY=secret"],
                               HostConfig={"Binds": ["data:/data"]})
        image = self.registry.push("user", "one", User="web")
        self.send("POST", "/images/create?fromImage=" + image, token=tokens["bob"]).read()
        own = self.start(self.create("exit $(id -u)", token=tokens["bob"], Image=image), tokens["bob"])
        self.assertEqual(json.load(self.send("POST", own + "/wait", token=tokens["bob"]))["StatusCode"], 33)
        other = self.start(self.create("exit $(id -u)", token=tokens["bob"], Image=image, User="root"), tokens["bob"])
        self.assertEqual(json.load(self.send("POST", other + "/wait", token=tokens["bob"]))["StatusCode"], 0)
        self.send("POST", "/images/create?fromSrc=-&repo=mine", busybox_layer("a"), token=tokens["bob"])
        self.send("POST", "/images/create?fromSrc=-&repo=mine", busybox_layer("a"), 403, tokens["eve"])
        closed = {"Name": "closed", "Options": {"com.docker.network.bridge.enable_icc": "false"}}
        self.send("POST", "/networks/create", closed, 201, tokens["ann"])
        self.start(path, tokens["ann"])
        name = path.split("/")[2]
        for method, route, body, status in (
                ("POST", path + "/pause", None, 204), ("POST", path + "/unpause", None, 204),
                ("GET", path + "/top", None, 200), ("GET", path + "/changes", None, 200),
                ("POST", path + "/update", {"CpuShares": 2}, 200),
                ("POST", "/networks/closed/connect", {"Container": name}, 200),
                ("POST", f"/commit?container={name}&repo=copy", None, 201), ("GET", "/images/copy/get", None, 200),
                ("DELETE", "/images/copy", None, 200)):
            for user, expected in ("bob", 403 if route.endswith("/get") else 404), ("eve", 403), ("ann", status):
                with self.subTest(route, user=user):
                    self.send(method, route, body, expected, tokens[user]).read()
        self.send("POST", "/containers/create", {"Image": image, "HostConfig": {"VolumesFrom": [name]}}, 400,
                  tokens["bob"])
        self.get(path + "/json", status=404, token=tokens["bob"])
        self.assertEqual(self.get(path + "/json", token=tokens["eve"])["Config"]["Env"], [])
        for method, rest in (("POST", "/kill"), ("POST", "/exec"), ("GET", "/logs?stdout=1"), ("DELETE", "?force=1"),
                             ("GET", "/archive?path=/"), ("GET", "/export"), ("GET", "/top"), ("POST", "/pause")):
            self.send(method, path + rest, status=403, token=tokens["eve"])
        self.assertIn("a~layer-", self.cluster("volumes", "--json").stdout)
        self.send("DELETE", path + "?force=1", status=204, token=tokens["ann"])
        self.send("DELETE", "/volumes/data", status=403, token=tokens["eve"])
        self.cluster("volumes", "snapshot", "a~data", "kept", check=True)
        self.send("POST", "/volumes/create", {"Name": "data.kept"}, 201, tokens["ann"])
        self.send("DELETE", "/volumes/data.kept", status=403, token=tokens["ann"])
        self.send("DELETE", "/volumes/data", status=204, token=tokens["ann"])
        self.assertNotIn('"a~data"', self.cluster("volumes", "--json").stdout)
        self.get("/volumes/data", token=tokens["bob"])
        until(lambda: "a~layer-" not in self.cluster("volumes", "--json").stdout, 20, "its layer is deleted")


if __name__ == "__main__":
    run_in_namespaces("--net")

"""Mesos' agent API on a machine that has joined a secure cluster: its certificate, its users and its executors."""
import base64
import gzip
import http.client
import json
import os
import signal
import socket
import ssl
import subprocess
from urllib.parse import quote

import executor_probe
import team_cluster
from harness import PROGRAM, SLOWNESS, until
from namespaces import command
from team_cluster import ADDRESS

FIRST, SECOND = "10.77.0.2", "10.77.0.3"
FOREIGN_HOSTS = (ADDRESS, "10.77.0.9", "localhost", "127.0.0.1", "wiki", "bank.example", "*.example", "master-name")
LISTS = ("/state", "/containers", "/monitor/statistics")
LIST_CALLS = ("GET_STATE", "GET_TASKS", "GET_EXECUTORS", "GET_CONTAINERS")


class AgentApi(team_cluster.TeamTest):
    create_options = ("--no-agent", "--host", "master-name")

    @classmethod
    def prepare(cls):
        command("ip", "netns", "add", "worker")
        command("ip", "link", "set", "peer0", "netns", "worker")
        for link in ("lo", "peer0"):
            command("ip", "-n", "worker", "link", "set", link, "up")
        cls.set_address(FIRST, "worker")
        command("mount", "--bind", str(cls.base / "hosts"), "/etc/hosts")

    @classmethod
    def set_address(cls, address, name=""):
        """A machine that cannot resolve its name offers its address."""
        cls.address, cls.offered = address, name or address
        command("ip", "-4", "-n", "worker", "address", "flush", "dev", "peer0")
        command("ip", "-n", "worker", "address", "add", f"{address}/24", "dev", "peer0")
        (cls.base / "hosts").write_text(f"127.0.0.1 localhost\n{address} worker.example {name}\n10.77.0.9 wiki\n")

    @classmethod
    def start_node(cls):
        report = super().start_node()
        cls.start_agent("join", report["tokens"]["agent"], "--foreground", "--resources", "cpus:4;mem:4096;disk:1024",
                        *(f"--host={host}" for host in ("worker.example", "alias", *FOREIGN_HOSTS)))
        return report

    @classmethod
    def start_agent(cls, *arguments):
        with (cls.base / "worker.log").open("a") as log:
            cls.agent = subprocess.Popen(["nsenter", "--net=/run/netns/worker", "unshare", "--uts", "sh", "-c",
                                          'hostname worker && exec "$@"', "sh", PROGRAM, *arguments, "--dir", cls.base / "worker"],
                                         stdout=log, stderr=log, env=cls.admin.environment)
        cls.addClassCleanup(cls.agent.wait)
        cls.addClassCleanup(cls.agent.kill)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.addClassCleanup(cls.admin, "leave", "--yes", "--force", "--dir", cls.base / "worker", check=False)
        cls.frank = cls.invite("frank", "developer", "--role", "web")
        cls.vera = cls.invite("vera", "viewer", "--project", "shop")
        for user in (cls.admin, cls.alice, cls.bob, cls.frank, cls.vera):
            user.token = user("tokens", "make").stdout.strip()
        for user in (cls.alice, cls.bob):
            for name, rest in (("ended", "true"), ("running", "exec sleep 1000")):
                (user.home / "job.toml").write_text(
                    f'name = "{user.name}-{name}"\ncpus = 0.1\nmem = 32\nshell = "echo of {user.name}; {rest}"\n')
                user("submit", "job.toml")
        until(lambda: sorted(task["state"] for task in cls.admin.json("tasks")) == ["finished"] * 2 + ["running"] * 2,
              60, "two tasks run, and two have ended")

    def tls(self, user=None):
        context = ssl.create_default_context(cafile=self.admin.authority)
        if user:
            [key] = user.home.glob(".config/cluster/contexts/*/pki/key.pem")
            context.load_cert_chain(key.with_name("cert.pem"), key)
        return context

    def send(self, token, path, body=None, headers=None, context=None):
        connection = http.client.HTTPSConnection(self.address, 5051, timeout=30 * SLOWNESS, context=context or self.tls())
        self.addCleanup(connection.close)
        headers = executor_probe.JSON | ({"Authorization": f"Bearer {token}"} if token else {}) | (headers or {})
        connection.request("POST" if body else "GET", path, json.dumps(body) if isinstance(body, dict) else body, headers)
        response = connection.getresponse()
        self.addCleanup(response.close)
        return response

    def ask(self, *arguments, **options):
        """Returns the status and the text, or 0 and the error of the connection."""
        try:
            response = self.send(*arguments, **options)
            return response.status, response.read().decode()
        except OSError as error:
            return 0, str(error)

    def call(self, user, kind, **fields):
        return self.ask(user.token, "/api/v1", {"type": kind, **({kind.lower(): fields} if fields or kind == "GET_METRICS" else {})})

    def executor_of(self, user, kind="executors"):
        state = json.loads(self.ask(user.token, "/state")[1])
        return next(one for framework in state["frameworks"] for one in framework[kind])

    def launch(self, user, parent, name, shell):
        return self.send(user.token, "/api/v1", {"type": "LAUNCH_NESTED_CONTAINER_SESSION", "launch_nested_container_session": {
            "container_id": {"value": name, "parent": {"value": parent}}, "command": {"value": shell}}})

    def certified_hosts(self):
        with socket.create_connection((self.address, 5051)) as plain, self.tls().wrap_socket(plain, server_hostname=self.offered) as secure:
            return {name for kind, name in secure.getpeercert()["subjectAltName"] if kind != "URI"}

    def restart_agent(self, between=lambda: None):
        self.agent.kill()
        self.agent.wait()
        between()
        self.start_agent("node")
        until(lambda: self.ask(self.admin.token, "/state")[0] == 200, 60, "the agent serves again")

    def test_the_certificate_names_only_its_own_machine_and_follows_its_address(self):
        def check():
            self.assertEqual(self.certified_hosts(), {self.address, self.offered, "worker.example", "alias"})
            [shown] = json.loads(self.admin.http("/slaves")[1])["slaves"]
            for one in (shown, json.loads(self.ask(self.admin.token, "/state")[1])):
                self.assertEqual((one["pid"], one["hostname"], one["attributes"]), (f"slave(1)@{self.address}:5051", self.offered, {}))

        check()
        self.restart_agent(lambda: self.set_address(SECOND))
        check()
        self.assertIn(f"get a certificate for {SECOND}", self.admin("audit", "--json").stdout)

    def test_callers_need_a_valid_token_or_certificate(self):
        nina = self.invite("nina")
        for path in (*LISTS, "/flags", "/metrics", "/files/browse?path=/", "/none"):
            for token in ("", "wrong", "cluster_1_2", "cluster_task.x", "for:admin@here"):
                response = self.send(token, path)
                self.assertEqual((response.status, response.getheader("WWW-Authenticate")), (401, 'Basic realm="cluster"'), (path, token))
            self.assertEqual(self.ask("", path, context=self.tls(nina))[0], 403, path)
        self.assertEqual(self.ask("", "/health")[0], 200)
        for path in ("/api/v1", "/api/v1/executor"):  # Parsing these would give status 400.
            self.assertEqual(self.ask("wrong", path, b"[" * 70_000)[0], 401)
            self.assertEqual(self.ask("wrong", path, gzip.compress(b"["), {"Content-Encoding": "gzip"})[0], 401)

        context = self.tls(self.invite("rita", "viewer"))
        self.assertEqual(self.ask("", "/state", context=context)[0], 200)
        self.admin("identities", "revoke", next(one["id"] for one in self.admin.json("identities") if one["name"] == "rita"))
        until(lambda: self.ask("", "/state", context=context)[0] == 0, 30, "the agent rejects the certificate")

    def test_without_a_master_nobody_new_is_admitted(self):
        token = self.admin("tokens", "make").stdout.strip()
        self.node.send_signal(signal.SIGSTOP)
        try:
            self.assertEqual([self.ask(one, "/state")[0] for one in ("", token)], [401, 503])
        finally:
            self.node.send_signal(signal.SIGCONT)
        until(lambda: self.ask(token, "/state")[0] == 200, 60, "the master answers again")

    def test_lists_show_only_what_the_caller_may_see(self):
        for user, expected in ((self.alice, ["alice"]), (self.bob, ["bob"]), (self.frank, []), (self.admin, ["alice", "bob"])):
            for status, text in (*(self.ask(user.token, path) for path in LISTS), *(self.call(user, kind) for kind in LIST_CALLS)):
                self.assertEqual((status, [name for name in ("alice", "bob") if f"{name}-" in text]), (200, expected), text)
            metrics = (self.ask(user.token, "/metrics"), self.ask(user.token, "/metrics/snapshot"), self.call(user, "GET_METRICS"))
            self.assertEqual({status for status, _ in metrics}, {200 if user is self.admin else 403})
        self.assertIn("alice-ended", self.ask(self.alice.token, "/state")[1])

    def test_files_are_those_of_own_sandboxes(self):
        def read(user, path):
            folder = path.rpartition("/")[0]
            return [self.ask(user.token, f"/files/read?offset=0&path={quote(path)}"), self.ask(user.token, f"/files/download?path={quote(path)}"),
                    self.ask(user.token, f"/files/browse?path={quote(folder)}"),
                    self.call(user, "READ_FILE", path=path, offset=0), self.call(user, "LIST_FILES", path=folder)]

        executor = self.executor_of(self.alice)
        own, other = executor["directory"], self.executor_of(self.bob)["directory"]
        ended = self.executor_of(self.alice, "completed_executors")["directory"]
        upwards = "../../" + other.split("/")[-2] + "/sandbox"
        self.launch(self.alice, executor["container"], "links", f"ln -s {other} far; ln -s {upwards} up; ln -sf {other}/stdout stderr").read()
        self.assertIn(f"{own}/far", read(self.alice, f"{own}/stdout")[2][1])
        for user, folder, expected in ((self.alice, own, 200), (self.alice, ended, 200), (self.admin, own, 200),
                                       (self.vera, own, 403), (self.alice, other, 404), (self.alice, f"{own}/{upwards}", 400),
                                       (self.alice, f"{own}/far", 404), (self.alice, f"{own}/up", 404), (self.admin, str(self.base), 404)):
            self.assertEqual({status for status, _ in read(user, f"{folder}/stdout")}, {expected}, (user.name, folder))
        self.assertEqual(read(self.alice, f"{own}/stdout")[1], (200, "of alice\n"))
        self.assertEqual(read(self.alice, f"{own}/stderr")[1][0], 404)
        self.assertEqual(str(read(self.alice, f"{other}/stdout")).replace("bob-", "none-"),
                         str(read(self.alice, f"{other}/stdout".replace("bob-", "none-"))))

    def test_container_calls_reach_only_own_tasks(self):
        def write(user):
            parts = ({"type": "CONTAINER_ID", "container_id": session},
                     {"type": "PROCESS_IO", "process_io": {"type": "DATA", "data": {"type": "STDIN", "data": "Nwo="}}})
            records = (json.dumps({"type": "ATTACH_CONTAINER_INPUT", "attach_container_input": part}) for part in parts)
            return self.ask(user.token, "/api/v1", "".join(f"{len(one)}\n{one}" for one in records),
                            {"Content-Type": "application/recordio", "Message-Content-Type": "application/json"})[0]

        parent, session = self.executor_of(self.alice)["container"], {"value": "shell"}
        self.assertEqual(self.launch(self.alice, parent, "shell", "read code; exit $code").status, 200)
        for user, status in ((self.bob, 404), (self.vera, 403)):
            self.assertEqual((self.launch(user, parent, "other", "true").status, write(user)), (status, status))
            self.assertEqual(self.call(user, "ATTACH_CONTAINER_OUTPUT", container_id={"value": parent})[0], status)
            for kind in ("WAIT_CONTAINER", "KILL_CONTAINER", "REMOVE_CONTAINER"):
                self.assertEqual(self.call(user, kind, container_id=session)[0], status, kind)
        self.assertEqual(write(self.alice), 200)
        self.assertEqual(json.loads(self.call(self.alice, "WAIT_CONTAINER", container_id=session)[1])["wait_container"]["exit_status"], 7 << 8)
        self.assertEqual(self.call(self.alice, "REMOVE_CONTAINER", container_id=session)[0], 200)
        ended = self.executor_of(self.alice, "completed_executors")["container"]
        self.assertIn(base64.b64encode(b"of alice\n").decode(),
                      self.call(self.alice, "ATTACH_CONTAINER_OUTPUT", container_id={"value": ended})[1])

    def start_task(self, name: str, shell: str) -> dict[str, str]:
        """Returns the executor of a job of the admin, once it runs."""
        spec = {"name": name, "cpus": 0.1, "mem": 64, "kill_grace": "0s", "shell": shell}
        job = self.admin("submit", "-", input=json.dumps(spec)).stdout.strip()
        self.addCleanup(self.admin, "kill", "--wait", job)
        until(lambda: "ready" in self.admin("logs", job, "-n", "1", check=False).stdout, 60, "it runs")
        state = json.loads(self.ask(self.admin.token, "/state")[1])
        return next(one for framework in state["frameworks"] for one in framework["executors"] if job in one["directory"])

    def test_a_download_breaks_off_if_its_file_vanishes(self) -> None:
        file = self.start_task("large", "truncate -s 500M file; echo ready; exec sleep 600")["directory"] + "/file"
        download = self.send(self.admin.token, "/files/download?path=" + quote(file))
        os.unlink(file)
        self.assertRaises((http.client.IncompleteRead, OSError), download.read)

    def test_attached_output_breaks_off_at_a_hole(self) -> None:
        executor = self.start_task("flood", "echo ready; until [ -e go ]; do sleep 0.1; done; "
                                            "head -c 200M /dev/zero; touch done; exec sleep 600")
        output = self.send(self.admin.token, "/api/v1", {"type": "ATTACH_CONTAINER_OUTPUT", "attach_container_output": {
            "container_id": {"value": executor["container"]}}})
        self.assertIn(base64.b64encode(b"ready\n"), output.read(int(output.readline())))

        os.mknod(executor["directory"] + "/go")
        until(lambda: os.path.exists(executor["directory"] + "/done"), 60, "the unread output has been rotated")

        self.assertRaises((http.client.IncompleteRead, ConnectionError, ssl.SSLError), output.read)

    def test_the_router_of_dcos_reaches_the_agent_as_its_user(self):
        def execute(user):
            connection = http.client.HTTPSConnection(ADDRESS, 8443, timeout=30 * SLOWNESS, context=self.tls())
            call = {"type": "LAUNCH_NESTED_CONTAINER_SESSION", "launch_nested_container_session": {
                "container_id": {"value": f"dcos-{user.name}", "parent": {"value": parent}}, "command": {"value": "echo hi"}}}
            with executor_probe.post(connection, f"/slave/{agent['id']}/api/v1", call, {"Authorization": f"token={user.token}"}) as response:
                return response.status, b"aGkK" in response.read()

        self.admin("apis", "enable", "--port", "8443", "dcos")
        [agent], parent = self.admin.json("agents"), self.executor_of(self.alice)["container"]
        self.assertEqual([execute(self.alice), execute(self.bob)], [(200, True), (404, False)])

    def test_an_executors_token_is_for_that_executor_alone(self):
        def speak(token, executor, call=None):
            ids = {"framework_id": {"value": executor["framework"]}, "executor_id": {"value": "a"}}
            return self.send(token, "/api/v1/executor", ids | (call or {"type": "MESSAGE", "message": {"data": "AA=="}})).status

        def connect():
            return http.client.HTTPSConnection(ADDRESS, 5050, timeout=30 * SLOWNESS, context=self.tls())

        for user in (self.frank, self.admin):
            a, b = executor_probe.launch_two(self, connect, "web", {"Authorization": f"Bearer {user.token}"}, checkpoint=True)
            self.assertEqual((a["url"]["scheme"], a["url"]["address"]), ("https", {"hostname": self.offered, "ip": self.address, "port": 5051}))
            tokens = (a["token"], b["token"], a["token"][:-1] + "x", "", self.admin.token)
            self.assertEqual([speak(token, a) for token in tokens], [202, 403, 401, 401, 401])
            self.assertEqual(speak(a["token"], a, {"type": "MESSAGE", "message": {"data": "A" * 100_000}}), 202)
            self.assertEqual(self.ask(a["token"], "/state")[0], 401)
            self.assertNotIn(a["framework"], self.ask(self.alice.token, "/state")[1])
            for _, text in (self.ask(self.frank.token, "/state"), self.call(self.admin, "GET_STATE"), self.admin.http("/state")):
                self.assertIn(a["framework"], text)
                self.assertNotIn(a["token"][-32:], text)
            # The administrator's executor is in frank's role too, but it is not confined.
            container = next(one["container_id"] for one in json.loads(self.ask(self.frank.token, "/containers")[1])
                             if one["framework_id"] == a["framework"])
            self.assertEqual(self.launch(self.frank, container, user.name, "true").status, 200 if user is self.frank else 403)
        self.restart_agent()
        until(lambda: speak(a["token"], a) == 202, 30, "the executor has subscribed again")
        self.assertEqual(speak(self.admin.token, a), 401)
        self.doCleanups()
        until(lambda: speak(a["token"], a) == 401, 30, "the token has ended with its executor")

    def test_an_agent_warns_of_a_host_name_that_no_name_server_confirms(self):
        log = self.base / "lonely.log"
        with log.open("w") as output:
            agent = subprocess.Popen(["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh", PROGRAM, "agent",
                                      "--insecure", "--no-cgroups", "--masters", "127.0.0.1:5000", "--dir", self.base / "lonely",
                                      "--hostname", "lonely.example"], stdout=output, stderr=output, env={"PATH": self.admin.environment["PATH"]})
        self.addCleanup(agent.wait)
        self.addCleanup(agent.kill)
        until(lambda: "--attribute hostname=" in log.read_text() or agent.poll() is not None, 30, "the agent has started")
        self.assertIn("no name server has confirmed the host name lonely.example", log.read_text())


if __name__ == "__main__":
    team_cluster.main()

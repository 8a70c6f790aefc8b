"""The pure Python and Go clients, with three masters from `cluster create` and saved contexts."""
import concurrent.futures
import importlib
import inspect
import json
import os
import re
import runpy
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path
from unittest import mock

from harness import PROGRAM, SLOWNESS, kill_all, processes_of, until
from namespaces import command, run_in_namespaces
from team_cluster import User

BINDINGS = Path(__file__).resolve().parents[2] / "bindings"
GO = os.environ.get("CLUSTER_GO") or shutil.which("go", path=os.environ["PATH"] + ":/usr/local/go/bin:/usr/lib/go/bin")
PATIENCE = 30 * SLOWNESS
SERVICE = 'name = "web"\nkind = "service"\ncpus = 0.1\nshell = "cat data; exec sleep 600"\ndeployment.healthy_for = "0s"'
BINARY = bytes(range(256))


class HttpClientsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        cls.base = Path(tempfile.mkdtemp(prefix="cluster-system-"))
        cls.base.chmod(0o755)
        cls.addClassCleanup(shutil.rmtree, cls.base, ignore_errors=True)
        cls.addClassCleanup(lambda: kill_all(processes_of(str(cls.base))))
        shutil.copytree(BINDINGS / "python-client/pylibcluster_client", cls.base / "site/pylibcluster_client")
        runpy.run_path(str(BINDINGS / "python-client/shared_modules.py"))["add_shared_modules"](cls.base / "site")
        sys.path.insert(0, str(cls.base / "site"))
        cls.pure = importlib.import_module("pylibcluster_client")

        cls.admin, cls.alice, cls.nodes = User(cls.base, "admin"), User(cls.base, "alice"), {}
        cls.admin("login", cls.start(7001, "node", "create")["tokens"]["user"])
        for port in 7011, 7021:  # Clients must learn their HTTP ports from the first master.
            token = cls.admin("join-tokens", "create", "master").stdout.strip()
            cls.start(port, str(port), "join", token, "--as", "master", "--no-agent", "--http-port", "0")
        until(lambda: cls.admin("members", "--json").stdout.count('"voter"') == 3, 60, "three masters vote")
        cls.admin("projects", "create", "shop", "--role", "team-a")
        cls.admin("rights", "grant", "alice", "developer", "--project", "shop")
        cls.alice("login", cls.admin("join-tokens", "create", "user", "alice").stdout.strip())
        until(lambda: cls.admin.json("agents"), 30, "the agent has registered")

    @classmethod
    def start(cls, port, directory, *arguments):
        log = cls.base / f"{port}.log"
        with log.open("w") as errors:
            node = cls.nodes[f"127.0.0.1:{port}"] = subprocess.Popen(
                [PROGRAM, *arguments, "--dir", cls.base / directory, "--advertise", "127.0.0.1", "--port", str(port),
                 "--timeout", f"{PATIENCE:.0f}s", "--foreground", "--json"],
                stdout=subprocess.PIPE, stderr=errors, env=cls.admin.environment)
        cls.addClassCleanup(node.communicate)
        cls.addClassCleanup(node.kill)
        line = node.stdout.readline()
        assert line, log.read_text()
        return json.loads(line)

    def connect(self, user, *urls, **options):
        with mock.patch.dict(os.environ, user.environment, clear=True):
            return self.enterContext(self.pure.SyncHttpClient(urls, timeout=PATIENCE, **options))

    def start_go(self):
        program = self.base / "go-client"
        subprocess.run([GO, "build", "-buildvcs=false", "-o", program, "./testdata/failover"], cwd=BINDINGS / "go", check=True,
                       env={"HOME": str(self.base), **os.environ, "CGO_ENABLED": "0", "GOTOOLCHAIN": "local"})
        go = self.enterContext(subprocess.Popen([program], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                                                env=self.alice.environment))
        self.addCleanup(go.kill)
        self.assertEqual(go.stdout.readline(), "ready\n")
        return go

    def test_a_developer_deploys_reads_logs_and_runs_commands(self):
        client = self.connect(self.alice)
        spec = client.parse_job(SERVICE)
        spec.stages[0].settings.uploads = [self.pure.api.Upload(source="data")]
        with self.assertRaisesRegex(self.pure.InvalidArgument, "needs a digest"):
            client.service_api.deploy(spec)
        spec.stages[0].settings.uploads[0].digest = client.store_upload(BINARY, job="web")
        client.service_api.wait(client.service_api.deploy(spec), timeout=PATIENCE)
        self.assertEqual([one.name for one in client.service_api.list()], ["shop~web"])
        with client.task_api.logs("web", follow=True, timeout=PATIENCE) as logs:
            output = b""
            while len(output) < len(BINARY):
                output += next(logs).data
        self.assertEqual(output, BINARY)
        self.assertEqual(client.exec_api.run("web", ["cat"], input=BINARY).output, BINARY)
        with self.assertRaisesRegex(self.pure.InvalidArgument, "a b.toml:1:"):
            client.parse_job("shel = 'true'", file_name="a b.toml")
        client.service_api.remove("web")

    def test_every_query_without_arguments_works(self):
        client = self.connect(self.admin)
        methods = {name: getattr(getattr(client, section.split()[0]), method)
                   for section in (BINDINGS.parent / "docs/reference/client-calls.md").read_text().split("\n## ")[1:]
                   for method, name in re.findall(r"\| `(\w+)` \| `(\w+)`", section)}
        for name, kind in importlib.import_module("pylibcluster_client._tables").METHOD_KINDS.items():
            method = methods[name]
            needs_arguments = any(one.default is one.empty for one in inspect.signature(method).parameters.values())
            if kind in ("read", "watch") and not needs_arguments and name != "backup_schedule":
                with self.subTest(name):
                    result = method(timeout=PATIENCE)
                    self.assertIsNotNone(next(result) if kind == "watch" else result)

    def test_callers_have_only_their_own_permissions(self):
        admin, url = self.connect(self.admin), "https://127.0.0.1:5050"
        token = self.alice("tokens", "make").stdout.strip()
        anonymous = self.connect(self.admin, url, authorities=self.admin.authority)
        self.assertEqual(anonymous.with_token(token).access_api.who_am_i(), admin.with_token(token).access_api.who_am_i())
        for client in self.connect(self.alice), admin.with_token(token), admin.with_token(""), anonymous.with_token(""):
            self.assertRaises(self.pure.PermissionDenied, client.role_api.set_weight, "team-a", 5)
        self.assertEqual(anonymous.access_api.who_am_i().principal, "local")  # This account runs the masters.
        self.assertRaisesRegex(self.pure.PermissionDenied, "certificate", self.connect(self.admin, url).job_api.list)
        self.assertRaisesRegex(self.pure.Unsupported, "uses files", admin.backup_api.create, str(self.base / "backup"))
        self.assertRaisesRegex(self.pure.NotFound, "no context 'other'", self.connect, self.admin, context="other")
        with self.assertRaises(self.pure.NotFound) as caught:
            admin.service_api.get("absent")
        self.assertEqual((caught.exception.reason, caught.exception.reason_values["name"]), ("no_such_object", "absent"))

    def test_changes_apply_once_and_watches_continue_when_the_leader_is_killed(self):
        admin, client = self.connect(self.admin), self.connect(self.alice)
        # The other tests need the first master.
        [leader] = [one for one in admin.master_api.members().members if one.endpoint.endswith(":7011")]
        admin.master_api.transfer_leadership(leader.id)
        spec = client.parse_job("name = 'py'\nshell = 'true'\ncpus = 1000")
        jobs = [client.job_api.submit(spec)]
        states = client.job_api.watch(jobs[0].id, timeout=PATIENCE)
        events = admin.monitoring_api.events(cursor="now", timeout=PATIENCE)
        next(states), next(events)
        go = self.start_go() if GO else print("skipped: the Go client: no Go is installed")
        killed = threading.Event()

        def submit():
            while not killed.is_set():
                jobs.append(client.job_api.submit(spec))

        with concurrent.futures.ThreadPoolExecutor() as pool:
            waiting, submitting = pool.submit(client.job_api.wait, jobs[0], timeout=2 * PATIENCE), pool.submit(submit)
            try:
                until(lambda: len(jobs) > 3 or submitting.done(), 30, "jobs are submitted")
                self.nodes[leader.endpoint].kill()
            finally:
                killed.set()
            if go:
                go.stdin.close()
            submitting.result()
            client.job_api.stop(jobs[0].id)
            self.assertEqual(waiting.result().state, "stopped")

        self.assertEqual(list(states)[-1].state, "stopped")
        self.assertCountEqual([one.id for one in client.job_api.find("py")], [one.id for one in jobs])
        last = client.job_api.submit(spec)
        self.assertTrue(any(last.id in str(batch.rows) for batch in events))
        if go:
            submitted = go.stdout.read().split()
            self.assertEqual(go.wait(), 0)
            self.assertCountEqual([one.id for one in client.job_api.find("go")], submitted)


if __name__ == "__main__":
    run_in_namespaces("--net")

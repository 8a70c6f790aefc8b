"""Deep, wide and endless input is refused by programs with a small stack and little memory."""
import contextlib
import http.client
import json
import pathlib
import resource
import select
import tempfile
import unittest

from harness import HAS_ADAPTERS, PROGRAM, SLOWNESS, STRANGER, Cluster, program, until
from optional_apis import enable_api
from test_ecs import headers_for
from test_web import address_of

DEPTH = 200_000
JSON_TEXTS = {
    "deep lists": '{"a":' + "[" * DEPTH + "]" * DEPTH + ',"b":1,"c":2}',
    "deep objects": '{"a":' * DEPTH + "1" + ',"b":1}' * DEPTH,
    "many objects": '{"a":[' + "{}," * 300_000 + "{}]}",
    "many keys": "{" + ",".join(f'"{i:x}":1' for i in range(200_000)) + "}"}
STAGES = "".join(f'[[stage]]\nname = "s{i}"\nshell = "true"\n' for i in range(9000))
TOML_TEXTS = {
    "deep key": "a" + ".a" * DEPTH + " = 1",
    "deep header": "[a" + ".a" * DEPTH + "]",
    "deep list": "a = " + "[" * DEPTH,
    "many tables": "".join(f"{i:x}.a=1\n{i:x}.b=1\n" for i in range(20_000)),
    "a parameter in each stage": f'[parameters]\na = "{"x" * 500_000}"\n' + STAGES,
    "a common key in each stage": f'uploads = [{",".join(repr(f"{i:0200}") for i in range(60))}]\n' + STAGES,
    "many parameters": 'shell = "' + "".join(f"{{{{p{i}}}}}" for i in range(100_000)) + '"\n[parameters]\n'
                       + "".join(f'p{i} = ""\n' for i in range(100_000))}
YAML_TEXTS = {
    "deep flow": "a: " + "[" * DEPTH,
    "deep block": "a:\n" + "- " * DEPTH + "1",
    "aliases": "a0: &a0 [x]\n" + "".join(f"a{i + 1}: &a{i + 1} [*a{i}, *a{i}]\n" for i in range(50)),
    "aliases of a long text": "a: &a " + "x" * 500_000 + "\nb: [" + "*a," * 10_000 + "]",
    "aliases that nest": "a0: &a0 x\n" + "".join(f"a{i + 1}: &a{i + 1} {'[' * 60}*a{i}{']' * 60}\n" for i in range(75))}
HCL_TEXTS = {name: 'job "a" {\n type = ' + value + "\n}" for name, value in {
    "lists": "[" * DEPTH, "parentheses": "(" * DEPTH, "negations": "!" * DEPTH + "true", "sums": "1" + "+1" * DEPTH,
    "conditions": "true ? 1 : " * DEPTH + "1", "attributes": "var" + ".a" * DEPTH, "templates": '"${' * DEPTH}.items()}
HCL_TEXTS |= {name: 'locals {\n a0 = 1\n' + "".join(f" a{i + 1} = {step.replace('@', f'local.a{i}')}\n" for i in range(60))
              + '}\njob "a" {\n type = local.a60\n}' for name, step in {
    "locals that double": '"${@}${@}"', "locals that nest": "[" * 60 + "@" + "]" * 60, "locals that add": "@" + "+1" * 100}.items()}
# Sanitizers reserve terabytes, and have larger frames.
HAS_SANITIZER = b"san_init" in pathlib.Path(PROGRAM).read_bytes()


def confine():
    if not HAS_SANITIZER:
        resource.setrlimit(resource.RLIMIT_STACK, (512 << 10,) * 2)
        resource.setrlimit(resource.RLIMIT_DATA, (700 << 20,) * 2)


class FileTest(unittest.TestCase):
    def refused(self, *arguments, **options):
        done = program(*arguments, preexec_fn=confine, **options)
        self.assertIn(done.returncode, (1, 2), done.stderr[:300])
        self.assertTrue(done.stderr)
        self.assertNotIn("bad_alloc", done.stderr[:300])

    def refuses_all(self, command, suffix, texts):
        for name, text in texts.items():
            with self.subTest(command=command, text=name), tempfile.NamedTemporaryFile("w", suffix=suffix) as file:
                print(text, file=file, flush=True)
                self.refused(*command.split(), file.name)

    def test_job_files(self):
        self.refuses_all("submit --check", ".toml", JSON_TEXTS | TOML_TEXTS)

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_files_of_other_systems(self):
        self.refuses_all("import", ".json", JSON_TEXTS)
        self.refuses_all("import", ".yaml", YAML_TEXTS)
        self.refuses_all("import", ".nomad", HCL_TEXTS)

    def test_cdi_specifications(self):
        cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(cluster.remove)
        folder = pathlib.Path(cluster.base, "cdi")
        folder.mkdir()
        texts = JSON_TEXTS | YAML_TEXTS | {"many anchors": "".join(f"- &{i:x} x\n" for i in range(300_000))}
        files = {name.replace(" ", "-") + ".yaml": text for name, text in texts.items()}
        for name, text in files.items():
            (folder / name).write_text(text)
        cluster.kill("agent-1")
        agent = cluster.start("agent-1", "--cdi-dir", folder, preexec_fn=confine)
        self.addCleanup(agent.wait)
        self.addCleanup(agent.kill)
        log = pathlib.Path(cluster.directory, "log/agent-1.log")
        until(lambda: all(name in log.read_text() for name in files), 10, "the agent warns of each file")
        cluster("run", "--", "true", check=True)

    def test_options(self):
        deep = "[" * 20_000 + "]" * 20_000
        for option, value in (("--set", "limits=" + deep), ("--set", "a" + ".a" * 20_000 + "=1"), ("--check-tcp", deep),
                              ("--port", deep), ("--resources", deep)):
            with self.subTest(option + " " + value[:8]), tempfile.TemporaryDirectory() as empty:
                self.refused("run", "--dir", empty, option, value, "--", "true")

    def test_endless_input(self):
        with open("/dev/zero", "rb") as endless:
            self.refused("submit", "--check", "-", stdin=endless)
        self.refused("submit", "--check", "/dev/zero")


class BodyTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster("--masters", "1", "--agents", "0")
        self.addCleanup(self.cluster.remove)
        self.cluster.kill("master-1")
        master = self.cluster.start("master-1", preexec_fn=confine)
        self.addCleanup(master.wait)
        self.addCleanup(master.kill)
        self.cluster.leader()
        self.address = address_of(self.cluster)

    def refused(self, path, body, address=None, media_type="application/json", is_owner=True):
        """Returns the text of the response."""
        with contextlib.closing(http.client.HTTPConnection(address or self.address, timeout=20 * SLOWNESS)) as connection:
            headers = {"X-Cluster-Request": "1", "Content-Type": media_type} | ({} if is_owner else STRANGER)
            connection.request("POST", path, body, headers)
            response = connection.getresponse()
            text = response.read().decode()
        self.assertIn(response.status, range(400, 500), text[:300])
        return text

    def test_json_and_toml(self):
        routes = [(self.address, "/cluster/v1/" + path) for path in ("session", "jobs", "tokens", "calls/submit")]
        if HAS_ADAPTERS:
            routes += [(self.address, path) for path in ("/v2/apps", "/scheduler/iso8601", "/api/v1", "/api/v1/scheduler")]
            routes += [(f"127.0.0.1:{enable_api(self.cluster, 'docker').port}", "/containers/create")]
        texts = JSON_TEXTS | {"dense": "[" + "{}," * 10_000_000 + "{}]"}
        for address, path in routes:
            for name, text in (texts | TOML_TEXTS if path.endswith("/jobs") else texts).items():
                with self.subTest(path=path, text=name):
                    self.refused(path, text, address)

    def test_queries_do_not_wait_for_a_job_file(self):
        slow = "".join(f"[[{i:x}]]\n[[{i:x}]]\n" for i in range(190_000))  # toml++ searches its tables linearly.
        with contextlib.closing(http.client.HTTPConnection(self.address)) as connection:
            connection.request("POST", "/cluster/v1/jobs", slow, {"X-Cluster-Request": "1"})

            for _ in range(5):
                self.assertEqual(self.cluster.json("jobs"), [])

            self.assertEqual(select.select([connection.sock], [], [], 0)[0], [])

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_long_definitions_of_marathon_and_chronos(self):
        app = {"id": "/a", "cmd": "true", "portDefinitions": [{"port": 0}] * 50_000}
        self.assertIn("not valid", self.refused("/v2/apps", json.dumps(app)))
        apps = [{"id": f"a{i}", "cmd": "true", "instances": 0} for i in range(5000)]
        self.assertIn("over 256", self.refused("/v2/groups", json.dumps({"id": "x" * 100_000, "apps": apps})))
        group = {"id": "g", "dependencies": [f"/{i:040}" for i in range(1000)], "apps": apps}
        self.assertIn("over 64 MiB", self.refused("/v2/groups", json.dumps(group)))
        app = {"id": "/a", "cmd": "true", "secrets": {"s": {"source": "x" * 500_000}},
               "env": {f"E{i}": {"secret": "s"} for i in range(5000)}}
        self.assertIn("too long", self.refused("/v2/apps", json.dumps(app)))
        self.assertIn("at most 1 MiB", self.refused("/scheduler/iso8601", json.dumps({"name": "a" * (1 << 20)})))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_ecs(self):
        ecs = enable_api(self.cluster, "ecs")
        for name, text in JSON_TEXTS.items():
            with self.subTest(name):
                headers = headers_for(ecs, "RegisterTaskDefinition", text.encode())
                self.assertIn(ecs.request("POST", "/", text, headers=headers)[0], (400, 413))
        self.assertEqual(ecs.request("POST", "/", "{}", headers=headers_for(ecs, "ListClusters", b"{}"))[0], 200)

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_protobuf(self):
        def reconcile(tasks):
            size = bytes((2 * tasks >> shift & 127) | (128 if shift < 21 else 0) for shift in (0, 7, 14, 21))
            return self.refused("/api/v1/scheduler", b"\x4a" + size + b"\x0a\x00" * tasks, None, "application/x-protobuf")

        self.assertIn("too many nested messages", reconcile(15_000_000))
        missing = reconcile(900_000)
        self.assertIn("reconcile.tasks[0].task_id, reconcile.tasks[1].task_id", missing[:300])
        self.assertLess(len(missing), 10_000)

    def test_large_bodies_of_strangers_are_not_parsed(self):
        self.cluster("rights", "grant", "local", "admin", check=True)
        for path in ("/cluster/v1/session", "/cluster/v1/tokens", *(("/v2/apps",) if HAS_ADAPTERS else ())):
            with self.subTest(path):
                self.assertIn("64 KiB", self.refused(path, json.dumps({"token": "x" * 70_000}), is_owner=False))

    @unittest.skipUnless(HAS_ADAPTERS, "needs the APIs of Mesos")
    def test_agents_and_the_login_of_dcos_parse_no_large_body_before_they_know_its_sender(self):
        self.cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(self.cluster.remove)
        self.cluster("rights", "grant", "local", "admin", check=True)
        token = self.cluster("tokens", "make", "local", check=True).stdout.strip()
        dcos, login = enable_api(self.cluster, "dcos"), json.dumps({"uid": "local", "password": token})
        for padding, status, right in (("", 200, "view"), (" " * 70_000, 401, "exec")):
            self.assertEqual(dcos.request("POST", "/acs/api/v1/auth/login", login + padding, headers=STRANGER)[0], status)
            agent = address_of(self.cluster, "agent-1")
            self.assertIn(right, self.refused("/api/v1", '{"type": "GET_STATE"}' + padding, agent, is_owner=False))


if __name__ == "__main__":
    unittest.main()

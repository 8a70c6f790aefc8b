"""Versions of services keep their images while tags move and registries hang."""
import hashlib
import http.server
import io
import json
import platform
import re
import shutil
import subprocess
import tarfile
import threading
import unittest
import urllib.request

from harness import HAS_ADAPTERS, ClusterTest, until
from test_web import address_of

OCI = "application/vnd.oci.image."
SCRIPT = "read text </version; echo $text; exec /bin/sleep 1000"


def layer_with(text):
    programs = ["/bin/sh", "/bin/sleep"]
    libraries = re.findall(r"(/\S+) \(0x", subprocess.check_output(["ldd", *programs], text=True))
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w", dereference=True) as archive:
        for path in {*programs, *libraries}:
            archive.add(path)
        version = tarfile.TarInfo("version")
        version.size = len(text)
        archive.addfile(version, io.BytesIO(text.encode()))
    return data.getvalue()


class RegistryHandler(http.server.BaseHTTPRequestHandler):
    def handle(self):
        self.server.answers.wait()
        if self.rfile.peek(1)[:1].isalpha():  # Clients try TLS first.
            super().handle()

    def do_GET(self):
        if self.server.is_down:
            self.send_error(503)
            return
        if self.server.login and self.headers.get("Authorization") != "Basic " + self.server.login:
            self.send_response(401)
            self.send_header("WWW-Authenticate", 'Basic realm="test"')
            self.send_header("Content-Length", "0")
            self.end_headers()
            return
        found = self.server.contents.get(self.path.rpartition("/")[2])
        kind, body = found or ("text/plain", b"")
        self.send_response(200 if found else 404)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Docker-Content-Digest", "sha256:" + hashlib.sha256(body).hexdigest())
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    do_HEAD = do_GET

    def log_message(self, *_):
        pass


class Registry(http.server.ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), RegistryHandler)
        self.image = f"127.0.0.1:{self.server_port}/app:stable"
        self.contents = {"": ("application/json", b"{}")}
        self.login = ""
        self.is_down = False
        self.answers = threading.Event()
        self.answers.set()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def put(self, kind, content):
        body = content if isinstance(content, bytes) else json.dumps(content).encode()
        digest = "sha256:" + hashlib.sha256(body).hexdigest()
        self.contents[digest] = (OCI + kind, body)
        return {"mediaType": OCI + kind, "digest": digest, "size": len(body)}

    def push(self, text):
        """Moves the tag to a new multi-architecture image, and returns its digest."""
        machine = {"os": "linux", "architecture": "arm64" if platform.machine() == "aarch64" else "amd64"}
        layer = self.put("layer.v1.tar", layer_with(text))
        config = self.put("config.v1+json", {**machine, "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}})
        manifest = self.put("manifest.v1+json", {"schemaVersion": 2, "config": config, "layers": [layer]})
        index = self.put("index.v1+json", {"schemaVersion": 2, "manifests": [{**manifest, "platform": machine}]})
        self.contents["stable"] = self.contents[index["digest"]]
        return index["digest"]


@unittest.skipUnless(shutil.which("skopeo"), "skopeo is not installed")
class ImagePinsTest(ClusterTest):
    up = ("--masters", "1", "--agents", "2")

    def setUp(self):
        if subprocess.run(["unshare", "--user", "--map-root-user", "--mount", "true"], check=False).returncode:
            self.skipTest("the kernel forbids user namespaces")
        self.registry = Registry()
        self.addCleanup(self.registry.server_close)
        self.addCleanup(self.registry.shutdown)
        self.addCleanup(self.registry.answers.set)

    def deploy(self, name, *options, code=0):
        text = (f'name = "{name}"\nkind = "service"\nimage = "{self.registry.image}"\nshell = "{SCRIPT}"\n'
                'kill_grace = "0s"\ndeployment = { healthy_for = "0s" }\n')
        done = self.cluster("deploy", *options, "-", input=text)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stderr

    def expect(self, name, *texts):
        def outputs():
            return [self.cluster("logs", task["id"]).stdout.strip()
                    for task in self.cluster.json("tasks", name, "--open")]
        until(lambda: outputs() == list(texts), 20, f"the instances run {texts}")

    def digests(self, name):
        return [row["images"].partition("@")[2] for row in self.cluster.json("versions", name)]

    def test_credentials_come_from_a_secret(self):
        def set_secret(entry):
            text = json.dumps({"auths": {self.registry.image.partition("/")[0]: entry}})
            return self.cluster("secrets", "set", "cluster/registry-auth", input=text)

        digest = self.registry.push("private")
        self.registry.login = "YWxpY2U6c2VjcmV0"
        self.assertIn("skopeo login", set_secret({}).stderr)
        set_secret({"auth": "YWxpY2U6b2xk"})
        self.addCleanup(self.cluster, "secrets", "remove", "cluster/registry-auth")
        refused = self.cluster("run", "--image", self.registry.image, "--", "/bin/sleep", "0")
        self.assertIn("the credentials in the secret cluster/registry-auth", refused.stderr)

        set_secret({"auth": self.registry.login})
        self.assertNotIn("cannot look up", self.deploy("private", "--wait"))
        self.expect("private", "private")
        self.assertEqual(self.digests("private"), [digest])

    def test_a_version_keeps_its_image(self):
        one = self.registry.push("one")
        self.deploy("web", "--wait")
        self.assertIn("nothing has changed", self.deploy("web"))
        two = self.registry.push("two")
        self.cluster("scale", "--wait", "web", "2", check=True)
        self.expect("web", "one", "one")
        self.cluster("restart", "--wait", "web", check=True)
        self.expect("web", "one", "one")
        self.deploy("web", "--wait")
        self.expect("web", "two")
        self.assertEqual(self.digests("web"), [one, one, two])

        del self.registry.contents["stable"]
        self.assertIn("cannot look up the image", self.deploy("web", code=1))
        self.assertIn("cannot look up the image", self.deploy("web", "--force"))
        self.assertIn("cannot look up the image", self.cluster("why", "web").stdout)
        self.registry.answers.clear()
        self.cluster("rollback", "--wait", "web", check=True)
        self.expect("web", "one")
        [task] = self.cluster.json("tasks", "web", "--open")
        self.assertIn(one, self.cluster("task", task["id"]).stdout)

    def test_a_moved_tag_is_not_deployed_while_its_registry_is_silent(self) -> None:
        one = self.registry.push("one")
        self.deploy("paused", "--wait")
        self.registry.push("two")
        self.registry.answers.clear()

        self.assertIn("--force", self.deploy("paused", "--wait", code=1))

        self.assertEqual(self.digests("paused"), [one])

    def test_a_new_service_does_not_start_on_a_cached_tag_unasked(self) -> None:
        self.registry.push("one")
        self.cluster("run", "--image", self.registry.image, "--", "/bin/sleep", "0", check=True)
        self.registry.push("two")
        self.registry.answers.clear()

        self.assertIn("the cached image may be outdated", self.deploy("cached", "--wait", code=1))

    def test_a_batch_keeps_its_first_image_on_all_agents_and_in_retries(self) -> None:
        def only_on(agent: str, other: str) -> None:
            self.cluster("agents", "reactivate", agent, check=True)
            self.cluster("agents", "deactivate", other, check=True)

        for agent in "agent-1", "agent-2":
            self.addCleanup(self.cluster, "agents", "reactivate", agent)
        text = json.dumps({"name": "sweep", "image": self.registry.image, "array": "0-1", "running_max": 1, "attempts": 1,
                           "shell": "read text < /version; echo $text > $CLUSTER_RESULT; "
                                    "test $CLUSTER_INDEX.$CLUSTER_ATTEMPT != 1.1"})
        self.registry.push("one")
        only_on("agent-1", "agent-2")
        self.assertEqual(self.cluster("submit", "--wait", "-", input=text).returncode, 1)

        self.registry.push("two")
        only_on("agent-2", "agent-1")
        self.cluster("retry", "sweep", "--wait", check=True)
        self.assertEqual(re.findall("one|two", self.cluster("result", "sweep", check=True).stdout), ["one", "one"])

        # The agent that has pulled the tag needs no registry for its digest.
        self.registry.is_down = True
        only_on("agent-1", "agent-2")
        self.cluster("retry", "sweep", "--stage", "main", "--wait", check=True)
        self.assertEqual(re.findall("one|two", self.cluster("result", "sweep", check=True).stdout), ["one", "one"])

    def test_a_submitted_service_keeps_its_first_image(self) -> None:
        self.registry.push("one")
        text = json.dumps({"name": "plain", "kind": "service", "image": self.registry.image, "shell": SCRIPT,
                           "kill_grace": "0s"})
        job = self.cluster("submit", "-", input=text, check=True).stdout.strip()
        self.addCleanup(self.cluster, "kill", "--wait", job)
        self.expect(job, "one")
        [first] = self.cluster.json("tasks", job, "--open")

        self.registry.push("two")
        self.addCleanup(self.cluster, "agents", "reactivate", first["agent"])
        self.cluster("agents", "deactivate", first["agent"], check=True)
        self.cluster("scale", job, "2", check=True)

        self.expect(job, "one", "one")

    def test_a_stuck_pull_is_reported_and_its_image_is_pinned_later(self):
        one = self.registry.push("one")
        self.registry.answers.clear()
        self.assertRegex(self.deploy("late", code=1), "cannot look up the image.*--force")
        self.assertEqual(self.cluster("versions", "late").returncode, 1)
        self.assertIn("cannot look up the image", self.deploy("late", "--force"))
        until(lambda: re.search("pulling .* has not answered", self.cluster("why", "late").stdout), 20, "why")
        until(lambda: "does not answer, so pulls" in self.cluster("doctor").stdout, 20, "doctor")
        self.registry.answers.set()
        until(lambda: self.digests("late") == [one], 30, "the running image is pinned")

    @unittest.skipUnless(HAS_ADAPTERS, "the program has no adapters")
    def test_an_app_of_marathon_keeps_its_image(self):
        def send(method, path, body):
            request = urllib.request.Request(f"http://{address_of(self.cluster)}/v2/apps{path}?force=true",
                                             json.dumps(body).encode(), {"Content-Type": "application/json"},
                                             method=method)
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as response:
                return json.load(response)

        one = self.registry.push("one")
        first = send("POST", "", {"id": "/app", "cmd": SCRIPT, "instances": 0,
                                  "container": {"type": "DOCKER", "docker": {"image": self.registry.image}}})
        two = self.registry.push("two")
        send("POST", "/app/restart", {})
        send("PUT", "/app", {"env": {"A": "1"}})
        send("PUT", "/app", {"version": first["version"]})
        self.assertEqual(self.digests("app"), [one, one, two, one])


if __name__ == "__main__":
    unittest.main()

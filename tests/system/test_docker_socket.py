"""What test libraries need of Docker's API: a socket in containers, builds, and privileged commands."""
import io
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import tarfile
import tempfile
import unittest
import urllib.parse
from pathlib import Path

import team_cluster
from docker_api import DockerApiTest, read_streams
from harness import HAS_ADAPTERS, SLOWNESS, until
from optional_apis import Api

BIND = {"Binds": ["/var/run/docker.sock:/var/run/docker.sock"]}
CURL = "curl -sS --unix-socket /var/run/docker.sock"
needs_curl = unittest.skipUnless(HAS_ADAPTERS and shutil.which("curl") and shutil.which("busybox"),
                                 "it needs the adapters, curl and busybox")


def archive_of(files, mode=0o755):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), mode
            archive.addfile(entry, io.BytesIO(content))
    return data.getvalue()


def curl_archive():
    curl = shutil.which("curl")
    paths = {path[1:]: path for path in re.findall(r"/\S+", subprocess.check_output(["ldd", curl], text=True))}
    paths |= {"bin/curl": curl} | {f"bin/{name}": shutil.which("busybox") for name in ("sh", "sleep", "cat")}
    return archive_of({name: Path(path).read_bytes() for name, path in paths.items()})


def send_to(path, data, ends=False):
    """Sends all data to a socket before it reads. Returns the first head, and all that follows it."""
    folder = os.open(path.parent, os.O_PATH)  # The whole path is too long for an address.
    with socket.socket(socket.AF_UNIX) as link, link.makefile("rb") as file:
        link.settimeout(30 * SLOWNESS)
        link.connect(f"/proc/self/fd/{folder}/{path.name}")
        os.close(folder)
        link.sendall(data)
        if ends:
            link.shutdown(socket.SHUT_WR)
        return file.read().split(b"\r\n\r\n", 1)


def check_pipelining(test, path):
    """A second request on a connection would lack the task's token."""
    second = b'POST /volumes/create HTTP/1.1\r\nContent-Length: 18\r\n\r\n{"Name": "second"}'
    for first in (b"GET /info HTTP/1.1", b"GET /info HTTP/1.0\r\nProxy-Connection: keep-alive",
                  b"GET /info HTTP/1.1\r\nUpgrade: h2c", b"POST /exec/none/start HTTP/1.1\r\nUpgrade: tcp"):
        head, rest = send_to(path, first + b"\r\nConnection: keep-alive, Upgrade\r\n\r\n" + second)
        test.assertRegex(head, b"^HTTP/1.1 (200|404)")
        test.assertNotIn(b"HTTP/1.1", rest)
    test.assertIn(b" 404 ", send_to(path, b"GET /volumes/second HTTP/1.1\r\n\r\n")[0])


class LocalCluster(DockerApiTest):
    up = ("--masters", "3", "--agents", "1")

    @classmethod
    def setUpClass(cls):
        base = Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        (base / "storage.conf").write_text(f'[storage]\ndriver = "vfs"\nrunroot = "{base}/r"\ngraphroot = "{base}/g"\n')
        (base / "registries.conf").write_text('[[registry]]\nlocation = "127.0.0.1"\ninsecure = true\n'
                                              '[[registry]]\nlocation = "docker.io"\nblocked = true\n')
        os.environ.update(CONTAINERS_STORAGE_CONF=f"{base}/storage.conf",
                          CONTAINERS_REGISTRIES_CONF=f"{base}/registries.conf")
        super().setUpClass()

    def build(self, text, status=200, **query):
        context = archive_of({"Dockerfile": text.encode(), "word": b"hello\n"}, 0o5755)
        return self.transfer("POST", "/build?" + urllib.parse.urlencode(query), context, status).decode()

    @needs_curl
    def test_the_socket_is_limited_without_grants_and_outlasts_daemons(self):
        self.transfer("POST", "/images/create?fromSrc=-&repo=curl", curl_archive())
        reaper = self.start(self.create("sleep 600", BIND | {"ReadonlyRootfs": True}, Image="curl", User="33"))
        self.assertEqual(self.call("GET", reaper + "/json")["Mounts"][0]["Source"], "/var/run/docker.sock")
        privileged = self.create("true", {"Privileged": True})
        self.assertIn("which no task can have", self.execute(reaper, f"{CURL} -X POST http://docker/build"))
        check_pipelining(self, *Path(self.cluster.directory).rglob("identities/*/docker.sock"))
        self.assertEqual(self.api.request("GET", "/info", token="cluster_task.damaged")[0], 401)
        heir = self.create(f"{CURL} -f http://docker/info", {"VolumesFrom": [reaper.split("/")[-1]]}, Image="curl")
        self.assertEqual(self.wait(self.start(heir)), 0)

        self.start(privileged)
        self.cluster.kill("agent-1")
        self.cluster.up()
        self.cluster.kill(self.cluster.leader())
        self.api.wait()
        self.assertEqual(self.execute(reaper, f"{CURL} -X DELETE 'http://docker{privileged}?force=1&v=1' 2>&1"), "")
        self.call("GET", privileged + "/json", status=404)

    def test_a_privileged_command_has_more_capabilities(self):
        path = self.start(self.create("sleep 600"))

        def capabilities(**fields):
            body = {"Cmd": ["grep", "CapEff", "/proc/self/status"], "AttachStdout": True, **fields}
            with self.connect(f"/exec/{self.call('POST', path + '/exec', body, 201)['Id']}/start") as (_, file):
                return int(read_streams(file)[1].split()[1], 16)

        self.assertGreater(capabilities(Privileged=True), capabilities())
        self.assertEqual(capabilities(Privileged=True, User="web"), 0)

    @needs_curl
    @unittest.skipUnless("4294967295" in Path("/proc/self/uid_map").read_text(), "it needs the machine's root")
    def admins_header(self) -> str:
        return "Authorization: Bearer " + self.cluster("tokens", "make", "local", check=True).stdout.strip()

    def test_another_user_of_the_machine_cannot_build(self):
        answer = subprocess.check_output(["curl", "-s", "-H", self.admins_header(), "-X", "POST", self.api.url + "/build"],
                                         user=65534, env={})
        self.assertIn(b"another user", answer)

    @needs_curl
    def test_a_container_with_the_owners_user_and_network_cannot_build(self):
        self.transfer("POST", "/images/create?fromSrc=-&repo=curl", curl_archive())
        path = self.create(f"curl -sS -H '{self.admins_header()}' -X POST {self.api.url}/build",
                           {"NetworkMode": "host"}, Image="curl")
        self.assertIn("in a container", self.output_of(path))

    @unittest.skipUnless(shutil.which("buildah"), "it needs buildah")
    def test_a_build_starts_from_the_images_of_the_project(self):
        self.call("POST", f"/images/{self.registry.image}/tag?repo=pulled", status=201)
        output = self.build("FROM pulled\nCOPY word /\nENV A=a\n", t="base", labels='{"by": "test"}')
        self.assertIn(" : FROM pulled", output)
        self.assertIn("Successfully tagged base:latest", output)
        text = "ARG TAG\nFROM base:$TAG AS pulled\nENV B=b\nFROM pulled\nCOPY --from=base /word /copy\nENV C=c\n"
        self.assertIn("Successfully", self.build(text, t="app:1", buildargs='{"TAG": "latest", "UNSET": null}'))
        self.assertEqual(self.output_of(self.create("cat /copy; echo $A$B$C; stat -c %a /word", Image="app:1")),
                         "hello\nabc\n5755\n")

        self.assertIn("errorDetail", self.build("FROM scratch\nCOPY missing /\n", t="base"))
        self.assertIn("The command '/bin/sh -c exit 3' returned a non-zero code: 3", self.build("FROM pulled\nRUN exit 3"))
        self.assertEqual(self.call("GET", "/images/base/json")["Config"]["Labels"]["by"], "test")
        for query in ({"dockerfile": "../Dockerfile"}, {"dockerfile": "Other"}, {"labels": "[1]"}, {"t": "UP"},
                      {"t": "a@sha256:" + "0" * 64}):
            self.build("FROM scratch\n", 400, **query)


@needs_curl
class SharedCluster(team_cluster.TeamTest):
    def test_the_socket_has_the_permissions_of_a_member(self):
        api = Api(self.admin.json("apis", "enable", "docker"), ssl.create_default_context(cafile=self.admin.authority))
        alice, admin = (user("tokens", "make").stdout.strip() for user in (self.alice, self.admin))
        digest = api.request("POST", "/images/create?fromSrc=-&repo=curl", curl_archive(), alice)[1]["status"]
        job = f"""name = "tool"\nkind = "service"\nimage = "cluster://docker-shop@{digest}"\ncommand = ["sleep", "600"]
                  volumes = ["./.identity/docker.sock:/var/run/docker.sock"]\ndeployment.healthy_for = "0s"
                  resources = "cpus:0.05;mem:128"\nstop_signal = "SIGKILL"\n"""
        file = self.alice.home / "tool.toml"
        file.write_text(job)
        self.assertIn("needs identity = true", self.alice.refused("deploy", file))
        file.write_text(job + "identity = true\n")
        self.alice("deploy", "--wait", file)

        def inside(path, body=None):
            data = () if body is None else ("-d", json.dumps(body))
            return self.alice("exec", "tool", "--", *CURL.split(), "-H", f"Authorization: Bearer {admin}", *data,
                              "http://docker" + path).stdout

        inside("/containers/create?name=child", {"Image": "curl", "Cmd": ["sleep", "600"], "StopSignal": "SIGKILL"})
        self.assertEqual(inside("/containers/child/start", {}), "")
        self.assertIn("of alice lacks", inside("/projects/blog/containers/json"))
        command = {"Cmd": ["sh", "-c", "cat >/data; cat /data"], "AttachStdin": True, "AttachStdout": True}
        self.assertIn("lacks", inside("/containers/child/exec", command | {"Privileged": True}))
        run = api.request("POST", "/projects/shop/containers/child/exec", command | {"Privileged": True}, admin)[1]["Id"]
        self.assertIn('lacks the right \\"host', inside(f"/exec/{run}/start", {}))

        path, = (self.base / "node").rglob("identities/*/docker.sock")
        data = os.urandom(5 << 20)
        run = json.loads(inside("/containers/child/exec", command))["Id"]
        _, output = send_to(path, f"POST /exec/{run}/start HTTP/1.1\r\nUpgrade: tcp\r\n\r\n".encode() + data, ends=True)
        self.assertTrue(read_streams(io.BytesIO(output))[1] == data)
        check_pipelining(self, path)

        run = api.request("POST", "/projects/shop/containers/child/exec", command | {"Privileged": True}, admin)[1]["Id"]
        self.assertIn("confined", api.request("POST", f"/projects/shop/exec/{run}/start", {}, admin)[1]["message"])
        status, answer = api.request("POST", "/build", b"x" * 5_000_000, admin)
        self.assertEqual((status, "cluster deploy" in answer["message"]), (501, True))
        self.admin("identities", "revoke", "alice")
        self.assertIn(b"is revoked", send_to(path, b"GET /info HTTP/1.1\r\n\r\n")[1])
        self.admin("apis", "disable", "docker")
        self.assertIn(b"cluster apis enable docker", send_to(path, b"GET /info HTTP/1.1\r\n\r\n")[1])
        self.admin("kill", "shop~tool")
        until(lambda: not path.exists(), 30, "the socket is removed")


if __name__ == "__main__":
    team_cluster.main()

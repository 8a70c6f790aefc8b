"""A base class for tests that run containers through Docker's API."""
import contextlib
import http.client
import json
import pathlib
import shutil
import socket
import struct
import sys
import unittest

from harness import HAS_ADAPTERS, SLOWNESS, ClusterTest
from namespaces import command
from optional_apis import enable_api

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tools/acceptance.d"))
from docker_setup import Registry  # noqa: E402


def read_streams(file):
    """Returns the bytes of each stream of a multiplexed response."""
    streams = {}
    while head := file.read(8):
        stream, size = struct.unpack(">B3xI", head)
        streams.setdefault(stream, bytearray()).extend(file.read(size))
    return streams


@unittest.skipUnless(HAS_ADAPTERS and all(map(shutil.which, ["skopeo", "busybox", "nft", "haproxy"])),
                     "it needs the adapters, skopeo, busybox, nft and haproxy")
class DockerApiTest(ClusterTest):
    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        super().setUpClass()
        cls.api = enable_api(cls.cluster, "docker")
        cls.registry = Registry()
        cls.api.request("POST", "/images/create?fromImage=" + cls.registry.image)

    def call(self, method, path, body=None, status=200):
        got, answer = self.api.request(method, path, body)
        self.assertEqual(got, status, answer)
        return answer

    def create(self, script, host=None, **fields):
        body = {"Image": self.registry.image, "Cmd": ["sh", "-c", script],
                "HostConfig": {"NetworkMode": "none", **(host or {})}, **fields}
        path = "/containers/" + self.call("POST", "/containers/create", body, 201)["Id"]
        self.addCleanup(self.api.request, "DELETE", path + "?force=1")
        return path

    def start(self, path):
        self.call("POST", path + "/start", status=204)
        return path

    def wait(self, path):
        return self.call("POST", path + "/wait")["StatusCode"]

    @contextlib.contextmanager
    def connect(self, path, body=None, upgrades=True):
        """Yields the socket of a raw stream, and a file that has been read up to the stream's start."""
        text = json.dumps(body or {})
        headers = "Connection: Upgrade\r\nUpgrade: tcp\r\n" if upgrades else ""
        with socket.create_connection(("127.0.0.1", self.api.port), 30 * SLOWNESS) as link, link.makefile("rb") as file:
            link.sendall(f"POST {path} HTTP/1.1\r\nHost: a\r\n{headers}"
                         f"Content-Length: {len(text)}\r\n\r\n{text}".encode())
            self.assertIn(b" 101 " if upgrades else b" 200 ", file.readline())
            while file.readline().strip():
                pass
            yield link, file

    def output_of(self, path):
        """Runs a container to its end, and returns both of its streams."""
        with self.connect(path + "/attach?stream=1&stdout=1&stderr=1") as (_, file):
            self.start(path)
            streams = read_streams(file)
        self.wait(path)
        return b"".join(streams[number] for number in sorted(streams)).decode()

    def execute(self, path, script):
        """Runs a script in a running container, and returns its standard output."""
        run = self.call("POST", path + "/exec", {"Cmd": ["sh", "-c", script], "AttachStdout": True}, 201)["Id"]
        with self.connect(f"/exec/{run}/start") as (_, file):
            return read_streams(file).get(1, b"").decode().strip()

    def transfer(self, method, path, data=None, status=200):
        """Sends and returns bytes."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.api.port, 30 * SLOWNESS)) as link:
            link.request(method, path, data)
            response = link.getresponse()
            body = response.read()
        self.assertEqual(response.status, status, body[:500])
        return body

    def pull(self, tag, **settings):
        image = self.registry.push(tag, tag, **settings)
        self.transfer("POST", "/images/create?fromImage=" + image)
        return image

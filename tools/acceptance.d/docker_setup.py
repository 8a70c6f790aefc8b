"""Docker's clients, pointed at a cluster, and a registry on loopback with an image of busybox."""
from __future__ import annotations

import collections.abc
import hashlib
import http.server
import io
import json
import os
import pathlib
import platform
import shutil
import socket
import subprocess
import tarfile
import threading

import installation
import local_mesos

OCI = "application/vnd.oci.image."


def install(cache: installation.Cache) -> pathlib.Path:
    """Returns the folder with the programs `docker` and `docker-compose`."""
    installation.require(busybox="busybox-static", skopeo="skopeo", haproxy="haproxy", nft="nftables")
    return cache.conda("docker-29.5.2", "docker-compose=5.5.1", "docker-cli=29.5.2") / "bin"


def busybox_layer(version: str) -> bytes:
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w", dereference=True) as archive:
        def add(name: str, kind: bytes, mode: int, text: str = "", link: str = "") -> None:
            entry = tarfile.TarInfo(name)
            entry.type, entry.mode, entry.size, entry.linkname = kind, mode, len(text), link
            archive.addfile(entry, io.BytesIO(text.encode()))

        archive.add(str(shutil.which("busybox")), "bin/busybox")
        for name in sorted(set(subprocess.check_output(["busybox", "--list"], text=True).split()) - {"busybox"}):
            add(f"bin/{name}", tarfile.SYMTYPE, 0o777, link="busybox")
        add("tmp", tarfile.DIRTYPE, 0o1777)
        add("etc/passwd", tarfile.REGTYPE, 0o644,
            "root:x:0:0::/root:/bin/sh\nweb:x:33:33::/tmp:/bin/sh\npostgres:x:70:70::/tmp:/bin/sh\n")
        add("etc/group", tarfile.REGTYPE, 0o644, "root:x:0:\n")
        add("var/opt", tarfile.DIRTYPE, 0o755)
        add("www/index.html", tarfile.REGTYPE, 0o644, version + "\n")
    return data.getvalue()


class RegistryHandler(http.server.BaseHTTPRequestHandler):
    server: Registry

    def handle(self) -> None:
        if self.connection.recv(1, socket.MSG_PEEK).isalpha():  # Clients try TLS first.
            super().handle()

    def do_GET(self) -> None:
        repository, _, name = ("//" + self.path).split("/")[-3:]
        found = self.server.contents.get(f"{repository}:{name}") or self.server.contents.get(name)
        kind, body = found or ("application/json", b'{"errors":[{"code":"MANIFEST_UNKNOWN"}]}')
        self.send_response(200 if found else 404)
        self.send_header("Content-Type", kind)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Docker-Content-Digest", "sha256:" + hashlib.sha256(body).hexdigest())
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body)

    do_HEAD = do_GET

    def log_message(self, format: str, *args: object) -> None:
        pass


class Registry(http.server.ThreadingHTTPServer):
    """Serves `image` until this process ends. Its file /www/index.html says "one"."""

    def __init__(self, host: str = "127.0.0.1") -> None:
        super().__init__((host, 0), RegistryHandler)
        self.address = f"{host}:{self.server_port}"
        self.contents = {"": ("application/json", b"{}")}
        self.image = self.push("latest", "one")
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def put(self, kind: str, content: object) -> dict[str, object]:
        body = content if isinstance(content, bytes) else json.dumps(content).encode()
        digest = "sha256:" + hashlib.sha256(body).hexdigest()
        self.contents[digest] = (OCI + kind, body)
        return {"mediaType": OCI + kind, "digest": digest, "size": len(body)}

    def push(self, tag: str, version: str, **settings: object) -> str:
        """Returns the name of a new image. Every repository has it, unless `tag` is REPOSITORY:TAG."""
        layer = self.put("layer.v1.tar", busybox_layer(version))
        settings = {"Cmd": ["sh"], "Env": ["PATH=/bin"], **settings}
        config = self.put("config.v1+json", {
            "os": "linux", "architecture": "arm64" if platform.machine() == "aarch64" else "amd64",
            "config": settings, "history": [{"created": "2020-01-01T00:00:00Z"}],
            "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}})
        manifest = self.put("manifest.v1+json", {"schemaVersion": 2, "config": config, "layers": [layer]})
        self.contents[tag] = self.contents[str(manifest["digest"])]
        return f"{self.address}/" + (tag if ":" in tag else f"busybox:{tag}")


class Docker:
    """Enables the API, and runs the CLI with a configuration of its own."""

    def __init__(self, cluster: local_mesos.Servers, programs: pathlib.Path,
                 admin: local_mesos.Operator | None = None) -> None:
        """`admin` enables the API if the cluster's user may not."""
        self.user = local_mesos.Operator(cluster)
        self.program = str(programs / "docker")
        self.home = pathlib.Path(cluster.directory, "docker-home")
        (self.home / ".docker/cli-plugins").mkdir(parents=True)
        (self.home / ".docker/cli-plugins/docker-compose").symlink_to(programs / "docker-compose")
        self.environment = {"PATH": f"{programs}:{os.defpath}", "HOME": str(self.home), "DOCKER_CLI_HINTS": "false"}
        (admin or self.user).run("apis", "enable", "docker")
        self.read_variables()

    def read_variables(self) -> None:
        self.environment |= json.loads(self.user.run("apis", "env", "docker", "--json"))

    def attempt(self, arguments: collections.abc.Sequence[str], given: str = "") -> subprocess.CompletedProcess[str]:
        try:
            return subprocess.run([self.program, *arguments], env=self.environment, cwd=self.home, input=given,
                                  capture_output=True, text=True, timeout=180, check=False)
        except subprocess.TimeoutExpired as error:
            raise local_mesos.Failure(f"{error}\n{error.stdout!r}\n{error.stderr!r}") from None

    def run(self, *arguments: str, given: str = "", code: int = 0) -> str:
        """Returns the output, and with another expected exit code than 0 also the errors."""
        done = self.attempt(arguments, given)
        if done.returncode != code:
            raise local_mesos.Failure(f"docker {' '.join(arguments)}: exit code {done.returncode}, not {code}\n"
                                      f"{done.stdout}{done.stderr}")
        return (done.stdout + (done.stderr if code else "")).strip()

"""Writes and deploys Compose projects whose images consist of busybox."""
import hashlib
import http.client
import json
import os
import shutil
import tarfile
import unittest
from pathlib import Path

from harness import Cluster, ClusterTest
from namespaces import command


def get(port, path, host="127.0.0.1"):
    connection = http.client.HTTPConnection(host, port, timeout=5)
    try:
        connection.request("GET", path)
        return connection.getresponse().read().decode()
    except OSError:
        return None
    finally:
        connection.close()


def busybox_image(folder, **config):
    """Writes an OCI layout with this image configuration, and returns its name."""
    blobs = Path(folder, "blobs/sha256")
    blobs.mkdir(parents=True)

    def blob(kind, data):
        data = data if isinstance(data, bytes) else json.dumps(data).encode()
        digest = hashlib.sha256(data).hexdigest()
        (blobs / digest).write_bytes(data)
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    with tarfile.open(f"{folder}/layer", "w", dereference=True) as archive:
        archive.add(shutil.which("busybox"), "bin/busybox")
        for name in ("sh", "cat", "sleep", "httpd", "wget", "test", "rm", "id", "stat", "hostname", "grep"):
            link = tarfile.TarInfo(f"bin/{name}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            archive.addfile(link)
    layer = blob("layer.v1.tar", Path(folder, "layer").read_bytes())
    settings = blob("config.v1+json", {
        "architecture": {"x86_64": "amd64", "aarch64": "arm64"}[os.uname().machine], "os": "linux",
        "config": {"Env": ["PATH=/bin"], "StopSignal": "SIGKILL"} | config,
        "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}})
    manifest = blob("manifest.v1+json", {"schemaVersion": 2, "config": settings, "layers": [layer]})
    manifest["annotations"] = {"org.opencontainers.image.ref.name": "1"}
    Path(folder, "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [manifest]}))
    Path(folder, "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
    command("chmod", "-R", "a+rX", folder)
    return f"oci:{folder}:1"


@unittest.skipUnless(all(map(shutil.which, ("busybox", "nft"))), "needs busybox-static and nftables")
class ComposeCase(ClusterTest):
    up_arguments = ()

    @classmethod
    def setUpClass(cls):
        command("ip", "link", "set", "lo", "up")
        cls.cluster = Cluster(*cls.up_arguments)
        os.chmod(cls.cluster.base, 0o755)
        cls.image = busybox_image(f"{cls.cluster.base}/image")

    def script(self, line, **fields):
        return {"image": self.image, "command": ["sh", "-c", line]} | fields

    def server(self, line, ready="true", **fields):
        return self.script(line, restart="always", healthcheck={"test": ready, "start_interval": "200ms"}, **fields)

    def write(self, name, services, **fields):
        folder = Path(self.cluster.base, name)
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "compose.yaml").write_text(json.dumps({"services": services} | fields))
        return folder

    def deploy(self, folder, *arguments):
        """Returns the last event of each job, and the URLs as "url"."""
        output = self.cluster("deploy", "--json", str(folder), *arguments, check=True).stdout
        events = [event for event in map(json.loads, output.splitlines()) if event["name"]]
        return dict(("url", one["text"]) if one["kind"] == "url" else (one["name"], one["kind"]) for one in events)

    def inside(self, service, line):
        return self.cluster("exec", service, "--", "sh", "-c", line).stdout

"""An image that reports what its container looks like, and behaves like a stock image: it starts as
root, has a second user and a setuid program, and declares VOLUME and STOPSIGNAL."""
import hashlib
import io
import json
import platform
import re
import shutil
import struct
import subprocess
import tarfile
from pathlib import Path

ACCOUNTS = {"etc/passwd": "root:x:0:0::/root:/bin/sh\napp:x:999:998::/data:/bin/sh\n",
            "etc/group": "root:x:0:\nvideo:x:44:\nstaff:x:50:app\napp:x:998:\n"}
CONFIG = {"Env": ["PATH=/bin"], "Cmd": ["/probe", "main"], "StopSignal": "SIGUSR1", "Volumes": {"/data": {}}}
FILE_CAPABILITY_KILL = struct.pack("<5I", 0x02000001, 1 << 5, 0, 0, 0).decode()


def output(*arguments):
    return subprocess.run(arguments, capture_output=True, text=True, check=False).stdout


def layer_bytes(programs):
    busybox, cat = shutil.which("busybox"), shutil.which("cat")
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w") as tar:
        def add(name, data=b"", **attributes):
            entry = tarfile.TarInfo(name)
            for key, value in {"size": len(data), "mode": 0o755, **attributes}.items():
                setattr(entry, key, value)
            tar.addfile(entry, io.BytesIO(data))

        for name in ("bin", "etc", "root", "setuid", "capable"):
            add(name, type=tarfile.DIRTYPE)
        add("tmp", type=tarfile.DIRTYPE, mode=0o1777)
        add("data", type=tarfile.DIRTYPE, uid=999, gid=998)
        add("owned", uid=999, gid=50, mode=0o640)
        add("bin/busybox", Path(busybox).read_bytes())
        for name in sorted(set(output(busybox, "--list").split()) - {"busybox"}):
            add("bin/" + name, type=tarfile.SYMTYPE, linkname="busybox")
        # busybox gives up the privileges of a setuid bit.
        add("setuid/cat", Path(cat).read_bytes(), mode=0o4755)
        add("capable/cat", Path(cat).read_bytes(),
            pax_headers={"SCHILY.xattr.security.capability": FILE_CAPABILITY_KILL})
        for library in sorted(set(re.findall(r"(/\S+) \(", output("ldd", cat, busybox, *programs)))):
            add(library[1:], Path(library).read_bytes())
        for name, text in ACCOUNTS.items():
            add(name, text.encode(), mode=0o644)
        add("probe", Path(__file__).with_name("container_probe.sh").read_bytes())
        for program in programs:
            add("bin/" + program.name, program.read_bytes())
    return archive.getvalue()


def write_probe_image(directory, *programs):
    """Writes an OCI layout, and returns the image's name. `programs` are copied to its /bin."""
    directory = Path(directory)

    def blob(kind, data):
        digest = hashlib.sha256(data).hexdigest()
        (directory / "blobs/sha256" / digest).write_bytes(data)
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    (directory / "blobs/sha256").mkdir(parents=True)
    layer = blob("layer.v1.tar", layer_bytes(programs))
    architecture = {"x86_64": "amd64", "aarch64": "arm64"}.get(platform.machine(), platform.machine())
    config = {"os": "linux", "architecture": architecture, "config": CONFIG,
              "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}}
    manifest = {"schemaVersion": 2, "config": blob("config.v1+json", json.dumps(config).encode()), "layers": [layer]}
    entry = blob("manifest.v1+json", json.dumps(manifest).encode())
    entry["annotations"] = {"org.opencontainers.image.ref.name": "probe"}
    (directory / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [entry]}))
    (directory / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
    return f"oci:{directory}:probe"

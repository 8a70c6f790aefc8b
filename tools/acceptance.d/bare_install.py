"""Installs the files of a release on a bare Debian, and uses them there as an ordinary user."""
from __future__ import annotations

import contextlib
import importlib
import json
import pathlib
import shutil
import sys
import tempfile
from collections.abc import Iterable, Iterator

import debian_root
import installation
import steps
from local_mesos import Failure
from manual_setup import block_of

RELEASES = ("bookworm", "trixie")
RUN_A_TASK = """
cluster up
cluster run -- echo hello | grep -x hello
cluster down
"""
CHECK_APPLICATION = """
curl --silent --show-error --fail --retry 20 --retry-delay 1 --retry-all-errors 127.0.0.1:8080/bin/busybox -o served
cmp served busybox
test -n "$DOCKER_HOST"
"""
BUILD_C_AND_CPP = """
cc -o strict /files/strict.c $(pkg-config --cflags --libs cluster)
./strict
cp -r /files/outside .
cp /files/deploy.cpp outside
cmake -S outside -B built -G Ninja
cmake --build built --target append deploy
built/append log | grep 'one two three'
"""
BUILD_GO = """
mkdir counter && cd counter && cp /files/main.go .
go env -w GONOSUMDB=libcluster.internal GOPROXY="file:///usr/share/libcluster/go-proxy,$(go env GOPROXY)"
go mod init counter
go get libcluster.internal/cluster
go build
"""
PYTHON_DEMO = "{} -m pylibcluster.demo | grep 'together they count to 2'"


@contextlib.contextmanager
def bare_system(cache: installation.Cache, release: str, files: Iterable[pathlib.Path]) -> Iterator[debian_root.DebianRoot]:
    """The system has `files` in /files."""
    with tempfile.TemporaryDirectory(prefix=f"cluster-{release}-", dir="/var/tmp") as directory:
        root = debian_root.DebianRoot(cache, release, pathlib.Path(directory, "root"))
        (root.path / "files").mkdir()
        for file in files:
            if file.is_dir():
                shutil.copytree(file, root.path / "files" / file.name)
            else:
                shutil.copy(file, root.path / "files")
        root.run(f"preparing a bare Debian {release}", "chmod -R a+rX /files")
        root.install("passwd")
        yield root


def follow_readme(root: debian_root.DebianRoot) -> None:
    """Types the README's commands for a local cluster, and requests a file from the application before the last."""
    installation.require(busybox="busybox-static")
    sys.path.append(str(steps.ROOT / "tests/system"))
    importlib.import_module("compose_projects").busybox_image(root.path / "files/image")
    shutil.copy(str(shutil.which("busybox")), root.path / "files")
    web = {"image": "oci:/files/image:1", "command": ["httpd", "-f"], "ports": ["8080:80"]}
    (root.path / "files/compose.yaml").write_text(json.dumps({"name": "shop", "services": {"web": web}}))
    commands, down, rest = block_of("README.md", "\ncluster up ").rpartition("cluster down")
    script = f"cp /files/compose.yaml /files/busybox .{commands}{CHECK_APPLICATION}{down}{rest}"
    if "hello" not in root.run_as_user("the README's commands", script).splitlines():
        raise Failure("the README's task has not printed hello")


def check_debian_packages(cache: installation.Cache, release: str, folder: pathlib.Path) -> None:
    check_all_packages(cache, release, folder)
    check_single_packages(cache, release, folder)


def check_all_packages(cache: installation.Cache, release: str, folder: pathlib.Path) -> None:
    """Types the README's command that installs the packages, which includes those that they recommend."""
    command = block_of("README.md", "\nsudo apt install ").partition("sudo ")[2]
    with bare_system(cache, release, folder.glob("*.deb")) as root:
        root.run("the README's installation", f"mkdir build; ln -s /files build/package; yes | {command}")
        if kernels := list(root.path.glob("boot/vmlinuz*")):
            raise Failure(f"the packages have brought the kernel {kernels[0].name}")
        follow_readme(root)


def check_single_packages(cache: installation.Cache, release: str, folder: pathlib.Path) -> None:
    """Adds one package at a time, so that it has only the dependencies that it and the earlier ones declare."""
    programs = ("tests/bindings/strict.c", "tests/install/outside", "examples/deploy.cpp", "bindings/go/examples/counter/main.go")
    with bare_system(cache, release, [*folder.glob("*.deb"), *(steps.ROOT / name for name in programs)]) as root:
        root.run("installing libcluster-tools", "apt-get -qy install /files/libcluster-tools_*.deb; test -d /etc/cluster")
        follow_readme(root)
        root.install("/files/libcluster1_*.deb", "/files/python3-pylibcluster_*.deb")
        root.run_as_user("the demo in Python", PYTHON_DEMO.format("python3"))
        root.install("/files/libcluster-dev_*.deb", "pkg-config")
        root.copy_toolchain()
        root.run_as_user("programs in C and C++", BUILD_C_AND_CPP)
        root.install("/files/golang-libcluster-dev_*.deb")
        root.run_as_user("a program in Go", BUILD_GO)


def check_tarball(cache: installation.Cache, release: str, folder: pathlib.Path) -> None:
    with bare_system(cache, release, folder.glob("cluster-*.tar.gz")) as root:
        root.install("libssl3")
        root.run("unpacking the tarball", "tar -xf /files/cluster-*.tar.gz -C /usr/local --strip-components=1")
        root.run_as_user("a task without the programs that agents use", RUN_A_TASK)
        root.install(*steps.run("listing those programs", "tools/runtime-packages", "--list").split())
        follow_readme(root)


def check_wheels(cache: installation.Cache, release: str, folder: pathlib.Path) -> None:
    with bare_system(cache, release, folder.glob("*.whl")) as root:
        root.install("python3-venv")
        # Debian's Python is older than the wheels require, but it shows whether they bring their libraries.
        # This machine's pip knows the package index.
        version = root.run("asking for Python's version", "python3 -V").split()[-1]
        steps.run("downloading what the wheels depend on", cache.python("pip", "pip") / "bin/pip", "download", "--dest",
                  root.path / "files", "--ignore-requires-python", "--only-binary", ":all:",
                  "--python-version", version, *folder.glob("*.whl"))
        root.run_as_user("the wheels", "\n".join([
            "python3 -m venv venv", "venv/bin/pip install --ignore-requires-python --no-index /files/*.whl",
            "venv/bin/python -c 'import pylibcluster_client'", PYTHON_DEMO.format("venv/bin/python")]))

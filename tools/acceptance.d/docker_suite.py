"""Runs docker-py's integration tests in a network of their own, with busybox in place of Docker Hub's images.

pytest also loads this file as a plug-in.
"""
from __future__ import annotations

import importlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import xml.etree.ElementTree

import docker_setup
import installation
import local_mesos
import machines

FAILURES = pathlib.Path(__file__).with_name("docker_suite_failures.txt")
# These name outside hosts or the default socket, need no daemon, build, use plug-ins, or create and leave swarms.
OMITTED = """api_build_test api_plugin_test context_api_test credentials api_swarm_test models_swarm_test
             ConnectionTimeoutTest UnixconnTest import_from_url service_with_dns_config service_with_hosts""".split()
TEST_COUNT = 335


def pytest_configure() -> None:
    """The cluster is a swarm already, so the fixtures' `swarm init` and `swarm leave` do nothing."""
    client = importlib.import_module("docker").APIClient
    client.init_swarm = lambda self, *arguments, **options: self.info()["Swarm"]["NodeID"]
    client.leave_swarm = lambda self, *arguments, **options: True


def replace_docker_hub(folder: pathlib.Path) -> None:
    registry = docker_setup.Registry()
    for name in "alpine:3.10", "alpine:latest", "busybox:latest":
        registry.push(name, name)
    registry.push("hello-world:latest", "hello", Cmd=["echo", "hello"])
    del registry.contents["latest"]
    (folder / "containers").mkdir()
    (folder / "containers/registries.conf").write_text(
        f'[[registry]]\nprefix="docker.io"\nlocation="127.0.0.1:{registry.server_port}"\ninsecure=true\n')
    (folder / "resolv.conf").write_text("nameserver 127.0.0.1\n")
    (folder / "containers/policy.json").write_text('{"default": [{"type": "insecureAcceptAnything"}]}')
    (folder / "containers/storage.conf").write_text(
        f'[storage]\ndriver="vfs"\nrunroot="{folder}/run"\ngraphroot="{folder}/images"\n')
    for name in "containers", "resolv.conf":
        subprocess.run(["mount", "--bind", folder / name, f"/etc/{name}"], check=True)


def problems_of(report: pathlib.Path, is_complete: bool) -> list[str]:
    """A test that skips itself or expects to fail has not passed."""
    expected = {line for line in FAILURES.read_text().splitlines() if line and not line.startswith("#")}
    ran, failed = set(), set()
    for case in xml.etree.ElementTree.parse(report).iter("testcase"):
        name = "::".join([*case.attrib["classname"].split(".")[-2:], case.attrib["name"]])
        ran.add(name)
        if any(part.tag in ("failure", "error", "skipped") for part in case):
            failed.add(name)
    print(f"{len(ran - failed)} of {len(ran)} tests have passed")
    problems = [f"{name} has failed" for name in sorted(failed - expected)]
    problems += [f"{name} does not fail; remove it from {FAILURES.name}"
                 for name in sorted(expected - failed) if is_complete or name in ran]
    if not ran or (is_complete and len(ran) != TEST_COUNT):
        problems.append(f"{len(ran)} of the {TEST_COUNT} tests have run")
    return problems


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(busybox="busybox-static", skopeo="skopeo", haproxy="haproxy", nft="nftables",
                         buildah="buildah")
    environment = cache.python("docker-py-suite-7.2.0", "docker==7.2.0", "pytest", "pytest-timeout", "paramiko",
                               "websocket-client")
    source = cache.python_source(environment, "docker", "7.0.0")  # Later ones have no tests.
    machines.run_apart(__file__, str(build), str(environment / "bin/pytest"), str(source / "tests"))


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))
    build, pytest, tests = sys.argv[1:]
    selected = os.environ.get("CLUSTER_ACCEPTANCE_TESTS")
    conditions = [f"not {name}" for name in OMITTED] + ([f"({selected})"] if selected else [])
    machines.go_apart()
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        folder.chmod(0o755)
        (folder / "tmp").mkdir()
        subprocess.run(["cp", "-r", tests, folder], check=True)  # Beside their source, they would import that.
        replace_docker_hub(folder)
        with local_mesos.Cluster(pathlib.Path(build), "--masters", "1", "--agents", "1", "--agent-cpus", "8",
                                 "--host-path", f"{folder}/tmp") as cluster:
            api = json.loads(local_mesos.Operator(cluster).run("apis", "enable", "docker", "--json"))
            variables = {"DOCKER_HOST": api["environment"]["DOCKER_HOST"], "DOCKER_TEST_API_VERSION": "1.44",
                         "PATH": os.defpath, "HOME": name, "TMPDIR": f"{folder}/tmp",
                         "PYTHONPATH": str(FAILURES.parent)}
            subprocess.run([pytest, "-p", "docker_suite", "tests/integration", "--timeout=90", "--tb=short", "-v",
                            "--ignore=tests/integration/credentials", "--junitxml=report.xml",
                            "-k", " and ".join(conditions)], cwd=folder, env=variables, check=False)
        sys.exit("\n".join(problems_of(folder / "report.xml", not selected)) or None)


if __name__ == "__main__":
    main()

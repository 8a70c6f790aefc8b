"""PaaSTA's Marathon deployer deploys and bounces a service with its default settings."""
from __future__ import annotations

import importlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile

import installation
import local_mesos
import machines
import steps
from marathon_api import call, fetch, server, settle

VERSION = "0.100.5"
PACKAGES = (f"paasta-tools=={VERSION}", "kubernetes==12.0.1", "ldap3", "service-configuration-lib==2.5.4")
REGISTRY = "127.0.0.1:5000"
COMMITS = ("a" * 40, "b" * 40)
ROOT = pathlib.Path("/run/paasta-root")  # On the tmpfs of this run's mount namespace.
DISCOVERY = "from paasta_tools import marathon_tools; print(marathon_tools.marathon_services_running_here())"


def write(path: pathlib.Path, value: object) -> str:
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(json.dumps(value))  # JSON is also YAML.
    return str(path)


def make_root() -> None:
    """PaaSTA reads a fixed path in /nail, so it gets a root directory with that and the machine's programs."""
    write(ROOT / "nail/etc/mesos-slave-secret", {"principal": "paasta", "secret": ""})
    for entry in pathlib.Path("/").iterdir():
        if entry.is_dir() and entry.name not in ("run", "nail"):
            (ROOT / entry.name).mkdir()
            subprocess.run(["mount", "--rbind", entry, ROOT / entry.name], check=True)


def push_images(home: pathlib.Path) -> None:
    """Each image has BusyBox's web server, and a page with its commit."""
    def buildah(*arguments: str) -> str:
        return subprocess.check_output(["buildah", "--root", f"{home}/storage", "--runroot", f"{home}/run",
                                        "--storage-driver", "vfs", "--log-level", "error", *arguments],
                                       text=True).strip()

    files = home / "files"
    libraries = subprocess.run(["ldd", "/bin/busybox"], capture_output=True, text=True, check=False).stdout
    for name in ["bin/busybox", *re.findall(r"\s/(\S+)", libraries)]:
        (files / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(f"/{name}", files / name)
    (files / "bin/sh").symlink_to("busybox")
    container = buildah("from", "scratch")
    local_mesos.until(lambda: fetch(f"http://{REGISTRY}/v2/"), 60, "the registry runs")
    for commit in COMMITS:
        write(files / "www/status", commit)
        buildah("copy", "-q", container, str(files), "/")
        buildah("commit", "-q", "--tls-verify=false", container, f"docker://{REGISTRY}/services-shop:paasta-{commit}")


class Paasta:
    def __init__(self, python: pathlib.Path, home: pathlib.Path, zookeeper: str, cluster: local_mesos.Cluster) -> None:
        self.python = python
        self.home = home
        self.cluster = cluster
        for agent in cluster.daemons("agents"):
            local_mesos.Operator(cluster).run("agents", "label", agent["name"], "pool=default", "region=here")
        write(home / "etc/paasta.json", {
            "cluster": "local", "zookeeper": zookeeper, "docker_registry": REGISTRY, "volumes": [],
            "dockercfg_location": "file://" + write(home / "dockercfg", {}), "sensu_host": None,
            "marathon_servers": [{"url": [f"http://{one}" for one in cluster.http], "user": "", "password": ""}],
            "log_writer": {"driver": "file", "options": {"path_format": f"{cluster.directory}/paasta.log"}},
            "expected_slave_attributes": [{"pool": "default", "region": "here"}], "vault_environment": "local",
            "mesos_config": {"path": write(home / "mesos.json", {"default": {"master": cluster.http[0]}})}})
        write(home / "soa/shop/service.yaml", {"description": "A shop"})
        write(home / "soa/shop/marathon-local.yaml", {"main": {
            "cpus": 0.2, "mem": 64, "instances": 3, "cmd": "exec busybox httpd -f -p 8888 -h /www",
            "healthcheck_mode": "http"}})

    def run(self, *arguments: str, expected: str = "", code: int = 0) -> str:
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.home), "LANG": "C.UTF-8",
                       "PAASTA_SYSTEM_CONFIG_DIR": f"{self.home}/etc", "AWS_EC2_METADATA_DISABLED": "true"}
        return local_mesos.run_client(["chroot", str(ROOT), str(self.python), *arguments], expected, 300, environment,
                                      code_expected=code)

    def served(self) -> list[str]:
        return [json.loads(fetch(f"http://{task['host']}:{task['ports'][0]}/status"))
                for task in call(self.cluster, "/v2/tasks")["tasks"]]

    def deploy(self, commit: str) -> None:
        """Each run of the deployer advances the bounce by one step."""
        write(self.home / "soa/shop/deployments.json", {"v2": {
            "deployments": {"local.main": {"docker_image": f"services-shop:paasta-{commit}", "git_sha": commit}},
            "controls": {"shop:local.main": {"desired_state": "start", "force_bounce": None}}}})
        for step in range(1, 6):
            self.run("-m", "paasta_tools.setup_marathon_job", "-d", f"{self.home}/soa", "shop.main")
            settle(self.cluster)
            served = self.served()
            print(f"setup_marathon_job, run {step}: the tasks serve {[one[:8] for one in served]}", flush=True)
            if len(served) < 3:
                raise local_mesos.Failure("too few tasks serve during the bounce")
            if served == [commit] * 3 and len(call(self.cluster, "/v2/apps")["apps"]) == 1:
                return
        raise local_mesos.Failure("the bounce has not ended")


def use(build: pathlib.Path, python: pathlib.Path, home: pathlib.Path, zookeeper: str) -> None:
    status = ("-m", "paasta_tools.paasta_metastatus", "-vv")
    with local_mesos.Cluster(build) as cluster:
        paasta = Paasta(python, home, zookeeper, cluster)
        paasta.deploy(COMMITS[0])
        print("on the first agent:", paasta.run("-c", DISCOVERY, expected="('shop', 'main', "), end="")
        paasta.deploy(COMMITS[1])
        report = paasta.run(*status, expected="Framework: marathon count: 1")
        print(report, flush=True)
        # PaaSTA counts the masters in ZooKeeper, where these are not registered.
        if re.findall(r"CRITICAL: (.*?) less", report) != ["Number of masters (0)"] or report.count("CRITICAL:") != 1:
            raise local_mesos.Failure("paasta_metastatus reports other problems than the missing registration")
    with local_mesos.Cluster(build, "--zk", zookeeper) as cluster:
        paasta = Paasta(python, home, zookeeper, cluster)
        paasta.deploy(COMMITS[0])
        print(paasta.run(*status[:2], "-v", expected="Quorum: masters: 3 configured quorum: 2"), flush=True)


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    sys.path.append(str(steps.ROOT / "tests/system"))
    zookeeper = importlib.import_module("zookeeper")
    if why := zookeeper.why_missing():
        raise installation.Missing(why)
    installation.require(**{name: name for name in ("buildah", "skopeo", "busybox", "docker-registry")})
    python = cache.old_python("paasta", "3.7", *PACKAGES) / "bin/python"
    machines.go_apart()
    make_root()
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-paasta-") as directory:
        home = pathlib.Path(directory)
        home.chmod(0o755)  # Tasks fetch a file from it.
        registry = write(home / "registry.yml", {"version": "0.1", "http": {"addr": REGISTRY},
                                                 "storage": {"filesystem": {"rootdirectory": f"{home}/registry"}}})
        with server(directory, "docker-registry", "serve", registry), zookeeper.server(directory) as address:
            push_images(home)
            use(build, python, home, f"zk://{address}/mesos")

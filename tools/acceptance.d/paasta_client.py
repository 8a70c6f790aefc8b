"""PaaSTA's Marathon deployer deploys and bounces a service with its default settings."""
from __future__ import annotations

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import installation
import local_mesos
import machines
import testbeds
from marathon_api import call, fetch, server, settle

VERSION = "0.100.5"
PACKAGES = (f"paasta-tools=={VERSION}", "kubernetes==12.0.1", "ldap3", "service-configuration-lib==2.5.4")
REGISTRY_PORT = 5000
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


def push_images(home: pathlib.Path, registry: str) -> None:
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
    local_mesos.until(lambda: fetch(f"http://{registry}/v2/"), 60, "the registry runs")
    for commit in COMMITS:
        write(files / "www/status", commit)
        buildah("copy", "-q", container, str(files), "/")
        buildah("commit", "-q", "--tls-verify=false", container, f"docker://{registry}/services-shop:paasta-{commit}")


class Paasta:
    def __init__(self, python: pathlib.Path, home: pathlib.Path, zookeeper: str, bed: testbeds.Testbed) -> None:
        self.python = python
        self.home = home
        self.bed = bed
        for number in machines.MACHINES:
            bed.admin.run("agents", "label", f"agent-{number}", "pool=default", "region=here")
        write(home / "etc/paasta.json", {
            "cluster": "local", "zookeeper": zookeeper, "docker_registry": f"{bed.laptop}:{REGISTRY_PORT}", "volumes": [],
            "dockercfg_location": "file://" + write(home / "dockercfg", {}), "sensu_host": None,
            "marathon_servers": [{"url": [f"http://{one}" for one in bed.masters()], "user": "", "password": ""}],
            "log_writer": {"driver": "file", "options": {"path_format": f"{bed.cluster.directory}/paasta.log"}},
            "expected_slave_attributes": [{"pool": "default", "region": "here"}], "vault_environment": "local",
            "mesos_config": {"path": write(home / "mesos.json", {"default": {"master": "127.0.0.1:5050"}})}})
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
                for task in call(self.bed, "/v2/tasks")["tasks"]]

    def deploy(self, commit: str) -> None:
        """Each run of the deployer advances the bounce by one step."""
        write(self.home / "soa/shop/deployments.json", {"v2": {
            "deployments": {"local.main": {"docker_image": f"services-shop:paasta-{commit}", "git_sha": commit}},
            "controls": {"shop:local.main": {"desired_state": "start", "force_bounce": None}}}})
        for step in range(1, 6):
            self.run("-m", "paasta_tools.setup_marathon_job", "-d", f"{self.home}/soa", "shop.main")
            settle(self.bed)
            served = self.served()
            print(f"setup_marathon_job, run {step}: the tasks serve {[one[:8] for one in served]}", flush=True)
            if len(served) < 3:
                raise local_mesos.Failure("too few tasks serve during the bounce")
            if served == [commit] * 3 and len(call(self.bed, "/v2/apps")["apps"]) == 1:
                return
        raise local_mesos.Failure("the bounce has not ended")


def start(bed: testbeds.Testbed, python: pathlib.Path, is_registered: bool) -> Paasta:
    """Starts a registry, ZooKeeper and the cluster, whose masters may register there."""
    make_root()
    directory = bed.stack.enter_context(tempfile.TemporaryDirectory(prefix="cluster-acceptance-paasta-"))
    home = pathlib.Path(directory)
    home.chmod(0o755)  # Tasks fetch a file from it.
    registry = f"{bed.laptop}:{REGISTRY_PORT}"
    settings = write(home / "registry.yml", {"version": "0.1", "http": {"addr": registry},
                                             "storage": {"filesystem": {"rootdirectory": f"{home}/registry"}}})
    bed.stack.enter_context(server(directory, "docker-registry", "serve", settings))
    push_images(home, registry)
    zookeeper = bed.start_zookeeper()
    if isinstance(bed, testbeds.Secure):
        bed.agent_options += ["--insecure-registry", registry]
        bed.proxy_options += ["--port", "5050"]  # PaaSTA assumes it.
    bed.start(*(["--zk", zookeeper] if is_registered else []), as_admin=True)
    return Paasta(python, home, zookeeper, bed)


def run(build: pathlib.Path, cache: installation.Cache, kind: str) -> None:
    installation.require(**{name: name for name in ("buildah", "skopeo", "busybox", "docker-registry")})
    python = cache.old_python("paasta", "3.7", *PACKAGES) / "bin/python"
    status = ("-m", "paasta_tools.paasta_metastatus")
    machines.go_apart()
    with testbeds.testbed(kind, build) as bed:
        paasta = start(bed, python, is_registered=False)
        paasta.deploy(COMMITS[0])
        if isinstance(bed, testbeds.Local):  # Discovery asks the machine's own agent, without TLS.
            print("on the first agent:", paasta.run("-c", DISCOVERY, expected="('shop', 'main', "), end="")
        report = paasta.run(*status, "-vv", expected="Framework: marathon count: 1")
        print(report, flush=True)
        # PaaSTA counts the masters in ZooKeeper, where these are not registered.
        if re.findall(r"CRITICAL: (.*?) less", report) != ["Number of masters (0)"] or report.count("CRITICAL:") != 1:
            raise local_mesos.Failure("paasta_metastatus reports other problems than the missing registration")
    machines.go_apart()
    with testbeds.testbed(kind, build) as bed:
        paasta = start(bed, python, is_registered=True)
        paasta.deploy(COMMITS[0])
        print(paasta.run(*status, "-v", expected="Quorum: masters: 3 configured quorum: 2"), flush=True)
        bed.kill_leader()
        if isinstance(bed, testbeds.Local):
            bed.admin.run("up")  # It restarts the dead master, which may be the one at PaaSTA's fixed port.
        paasta.deploy(COMMITS[1])

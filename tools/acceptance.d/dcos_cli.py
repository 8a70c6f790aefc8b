"""The CLI of DC/OS logs in, lists nodes, installs packages and runs commands in their tasks."""
from __future__ import annotations

import json
import os
import pathlib
import subprocess

import installation
import local_mesos
import machines
import shop_images
import testbeds

VERSION = "0.6.1"
HELLO = {
    "package.json": '{"name": "hello", "version": "2.1", "description": "Greets"}',
    "config.json": '{"properties": {"hello": {"properties": {"word": {"type": "string", "default": "hi"}}}}}',
    "marathon.json.mustache": '{"id": "/hello", "cpus": 0.1, "mem": 32, "env": {"WORD": "{{hello.word}}"},'
                              ' "cmd": "echo $WORD; exec sleep 1000"}'}


class User:
    def __init__(self, cluster: local_mesos.Servers, dcos: pathlib.Path) -> None:
        self.home = pathlib.Path(cluster.directory)
        self.programs = {"dcos": str(dcos), "cluster": cluster.program}
        self.environments = {"cluster": cluster.environment, "dcos": {
            "HOME": cluster.directory, "PATH": os.defpath, "LANG": "C.UTF-8", "DCOS_REPORTING": "false"}}

    def __call__(self, line: str, *more: str, shows: str = "", fails: bool = False, stdin: str = "") -> str:
        print(f"$ {line}", flush=True)
        program, *words = line.split()
        done = subprocess.run([self.programs[program], *words, *more], cwd=self.home, env=self.environments[program],
                              input=stdin, capture_output=True, text=True, timeout=300, check=False)
        if (done.returncode != 0) != fails or shows not in done.stdout + done.stderr:
            raise local_mesos.Failure(f"{line}: exit code {done.returncode}, expected {shows!r}\n"
                                      f"{done.stdout}{done.stderr}")
        return done.stdout

    def install(self, package: str, options: object) -> None:
        (self.home / "options.json").write_text(json.dumps(options))
        self(f"dcos package install --yes --options=options.json {package}")

    def wait(self, service: str) -> None:
        self(f"cluster scale --wait {service}", str(json.loads(self(f"dcos marathon app show {service}"))["instances"]))

    def sql(self, index: int, statement: str, shows: str) -> None:
        task = sorted(one["id"] for one in json.loads(self("dcos task --json orders")))[index]
        self(f"dcos task exec {task}", str(shop_images.POSTGRES / "bin/psql"), "-XAtc", statement, shows=shows)


def set_up(user: User, bed: testbeds.Testbed) -> None:
    """The CLI knows one address, so it gets that of a master which survives."""
    urls = json.loads(user("cluster apis enable dcos --json --packages", str(user.home / "universe")))["urls"]
    host = bed.followers_first()[0].split(":")[0]
    [url] = [one for one in urls if f"//{host}:" in one]
    login = []
    if isinstance(bed, testbeds.Secure):
        login = [f"--ca-certs={bed.cluster.admin_pki}/ca.pem", "--username=admin",
                 f"--password={user('cluster tokens make').strip()}"]
    user(f"dcos cluster setup {url}", *login)


def use_universe_package(user: User) -> None:
    user("dcos package search gree", shows="hello")
    user("dcos package describe --package-versions hello", shows="2.1")
    user.install("hello", {"hello": {"word": 'a "b"'}})
    user("dcos package install --yes hello", fails=True, shows="already installed")
    user("dcos package install --yes --options=options.json kafka", fails=True, shows="options.hello is unknown")
    user.wait("hello")
    user("dcos task log hello", shows='a "b"')
    user("dcos task ls hello", shows="stdout")
    user("dcos task exec hello printenv WORD", shows='a "b"')
    user("dcos task exec --interactive hello wc -c", stdin="x" * 100_000, shows="100000")


def use_postgres(user: User, bed: testbeds.Testbed) -> None:
    options = {"service": {"name": "orders", "instances": 2, "cpus": 0.1, "mem": 256},
               "postgres": {"home": str(shop_images.POSTGRES)}}
    user.install("postgres", options)
    user.wait("orders")
    user.sql(0, "create table orders as select 4711", shows="SELECT 1")
    bed.cluster.kill(bed.cluster.leader())
    user("dcos package list", shows="/orders")
    user("dcos package uninstall --yes postgres", shows="Uninstalled package [postgres]")
    user.install("postgres", options)
    user.wait("orders")
    user.sql(1, "select * from orders", shows="4711")


def run(build: pathlib.Path, cache: installation.Cache, kind: str) -> None:
    if not shop_images.POSTGRES.exists():
        raise installation.Missing("install the Debian package postgresql")
    dcos = cache.old_python(f"dcos-{VERSION}", "3.6", f"dcoscli=={VERSION}") / "bin/dcos"
    machines.go_apart()
    with testbeds.testbed(kind, build) as bed:
        bed.start(as_admin=True)
        user = User(bed.cluster, dcos)
        folder = user.home / "universe/repo/packages/H/hello/0"
        folder.mkdir(parents=True)
        for name, text in HELLO.items():
            (folder / name).write_text(text)
        set_up(user, bed)
        user("dcos cluster list", shows="AVAILABLE")
        user("dcos node", shows="master (leader)")
        use_universe_package(user)
        user("dcos service", shows="marathon")

        user("cluster rights grant local admin")
        token = user("cluster tokens make local").strip()
        user("dcos auth login --username=local --password=cluster_wrong_token", fails=True, shows="Authentication failed")
        user("dcos auth login --username=local", f"--password={token}")
        use_postgres(user, bed)
        for package in ("hello", "postgres"):
            user(f"dcos package uninstall --yes {package}")
        user("dcos package list", fails=True, shows="no installed packages")

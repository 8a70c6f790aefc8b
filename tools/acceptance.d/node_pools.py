"""A node pool grows from zero, loses a machine and shrinks on moto's EC2, while its leader is killed twice.

moto boots nothing, so this run executes the command in each instance's user data. It has a network of its own, with
only loopback.
"""
from __future__ import annotations

import base64
import contextlib
import json
import os
import pathlib
import signal
import subprocess
import sys
import tempfile
import typing
import urllib.parse
import urllib.request
from xml.etree import ElementTree

import installation
import machines
from local_mesos import Failure, kill_all_below, show_logs, until

ENDPOINT = "http://127.0.0.1:5000"
LOCAL = "--foreground --listen 127.0.0.1 --agent-port 0 --http-port 0 --service-addresses none --network-range none"
PATIENCE = 300

# While the file hold-OPERATION exists, the master does not get the result of that operation.
AWS = """#!/bin/sh
'{tools}/bin/aws' "$@" || exit
while [ -e "$HOME/hold-$2" ]; do sleep 0.2; done
"""
JOIN = """#!/bin/sh
exec '{program}' "$@" --dir "$PWD/node" --hostname "${{PWD##*/}}" --resources 'cpus:2;mem:7GiB' {local}
"""
POOL = """name = "cloud"
provider = "ec2"
idle_max = "5s"
settings = { region = "eu-west-1", image = "ami-12c6146b" }
types = [{ name = "m5.large", resources = "cpus:2;mem:8GiB", price = 0.04, settings.spot = "true" },
         { name = "m5.2xlarge", resources = "cpus:8;mem:32GiB", price = 0.4 }]
"""
SERVICE = 'name = "web"\nkind = "service"\ninstances = 4\ncpus = 1\nshell = "exec sleep 3600"\n'


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(unshare="util-linux", ip="iproute2")
    tools = cache.python("pools", "moto[ec2]==5.2.7", "flask", "flask-cors", "awscli==1.46.3")
    machines.run_apart(__file__, str(build / "apps/cluster/cluster"), str(tools))


def ec2(action: str, **parameters: str) -> ElementTree.Element:
    """moto takes the service and the region from the header, and checks no signature."""
    body = urllib.parse.urlencode({"Action": action, "Version": "2016-11-15", **parameters}).encode()
    scope = "AWS4-HMAC-SHA256 Credential=invented/20260101/eu-west-1/ec2/aws4_request, SignedHeaders=host, Signature=0"
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(ENDPOINT, body, {"Authorization": scope}), timeout=PATIENCE) as response:
        return ElementTree.fromstring(response.read())


def instances() -> dict[str, str]:
    """Returns the state of each instance that has ever existed."""
    return {one.findtext("{*}instanceId", ""): one.findtext("{*}instanceState/{*}name", "")
            for one in ec2("DescribeInstances").iterfind(".//{*}instancesSet/{*}item")}


def foreign_tags() -> dict[str, str]:
    """Returns the tags of another cluster's machine, whose pool has the same name."""
    parameters = {"TagSpecification.1.ResourceType": "instance"}
    for i, (key, value) in enumerate({"cluster": "other", "pool": "cloud", "machine": "cloud-0123456789"}.items(), 1):
        tag = f"TagSpecification.1.Tag.{i}"
        parameters |= {f"{tag}.Key": f"libcluster:{key}", f"{tag}.Value": value}
    return parameters


def expect(actual: object, expected: object, what: str) -> None:
    if actual != expected:
        raise Failure(f"{what}: {actual} instead of {expected}")
    print(f"ok: {what}", flush=True)


class Story:
    def __init__(self, home: pathlib.Path, program: str, tools: str) -> None:
        self.home, self.program = home, program
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.environment = {"HOME": str(home), "PATH": f"{home}/bin:/usr/bin:/bin", "AWS_ENDPOINT_URL": ENDPOINT,
                            "AWS_ACCESS_KEY_ID": "invented", "AWS_SECRET_ACCESS_KEY": "invented",
                            "AWS_EC2_METADATA_DISABLED": "true"}
        (home / "bin").mkdir()
        for name, text in (("aws", AWS), ("libcluster", JOIN)):
            (home / "bin" / name).write_text(text.format(tools=tools, program=program, local=LOCAL))
            (home / "bin" / name).chmod(0o755)
        self.start("moto", f"{tools}/bin/moto_server", "-H", "127.0.0.1", "-p", "5000")

    def start(self, name: str, *command: str) -> pathlib.Path:
        """Returns the file with the command's output."""
        folder = self.home / name
        folder.mkdir(exist_ok=True)
        with (folder / "output").open("w") as output, (folder / "errors.log").open("a") as errors:
            self.processes[name] = subprocess.Popen(command, cwd=folder, env=self.environment, stdout=output,
                                                    stderr=errors, stdin=subprocess.DEVNULL, start_new_session=True)
        return folder / "output"

    def kill(self, name: str) -> None:
        process = self.processes.pop(name)
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()

    def cluster(self, *arguments: str, given: str = "") -> str:
        done = subprocess.run([self.program, *arguments], env=self.environment, input=given, capture_output=True,
                              text=True, timeout=PATIENCE, check=False)
        if done.returncode != 0:
            raise OSError(f"cluster {arguments[0]}: {done.stderr}")  # `until` asks again.
        return done.stdout

    def rows(self, *arguments: str) -> list[dict[str, typing.Any]]:
        return list(json.loads(self.cluster(*arguments, "--json")))

    def start_master(self, port: str, *command: str) -> str:
        output = self.start(port, self.program, *command, "--dir", f"{self.home}/{port}/node", "--port", port,
                            "--no-agent", "--json", *LOCAL.split())
        return until(output.read_text, PATIENCE, f"the master at port {port} serves")

    def form_cluster(self) -> None:
        user = json.loads(self.start_master("7001", "create"))["tokens"]["user"]
        self.cluster("login", user)
        for port in ("7011", "7021"):
            self.start_master(port, "join", "--as", "master", self.cluster("join-tokens", "create", "master").strip())
        until(lambda: self.cluster("members").count("voter") >= 3, PATIENCE, "three masters vote")

    def kill_leader(self) -> None:
        def leader() -> str:
            return next((one["endpoint"].split(":")[1] for one in self.rows("masters") if one["role"] == "leader"), "")

        port = until(leader, PATIENCE, "a master leads")
        print(f"killing the leader at port {port}", flush=True)
        self.kill(port)
        until(leader, PATIENCE, "another master leads")
        self.start(port, self.program, "node", "--dir", f"{self.home}/{port}/node")

    def boot(self, instance: str) -> None:
        found = ec2("DescribeInstanceAttribute", InstanceId=instance, Attribute="userData")
        header, config = base64.b64decode(found.findtext(".//{*}userData/{*}value", "")).decode().split("\n", 1)
        expect(header, "#cloud-config", f"{instance} has user data")
        self.start(instance, "sh", "-c", json.loads(config)["runcmd"][0])

    def grow(self, bystander: str) -> None:
        self.cluster("pools", "set", "--wait", "-", given=POOL)
        expect(len(instances()), 1, "an idle pool creates nothing")
        hold = self.home / "hold-run-instances"
        hold.touch()
        self.cluster("deploy", "-", given=SERVICE)
        until(lambda: len(instances()) >= 3, PATIENCE, "EC2 has created two instances")
        self.kill_leader()
        hold.unlink()
        for instance in set(instances()) - {bystander}:
            self.boot(instance)
        until(lambda: len(self.rows("instances", "web")) == 4, PATIENCE, "all instances run")
        until(lambda: bool(self.rows("pools")[0]["is_settled"]), PATIENCE, "both machines have joined")
        print(self.cluster("pools"), flush=True)
        expect({one["provider_id"] for one in self.rows("pools")[0]["machines"]}, set(instances()) - {bystander},
               "the new leader knows the machines whose creation it has not seen")
        tokens = [(one["used"], one["uses"]) for one in self.rows("join-tokens") if one["created_by"] == "pool cloud"]
        expect(tokens, [(1, 1)] * 2, "each machine has used up its own token")

    def lose_machine(self) -> None:
        before = set(instances())
        lost = self.rows("pools")[0]["machines"][0]
        self.kill(lost["provider_id"])
        ec2("StopInstances", **{"InstanceId.1": lost["provider_id"]})
        (new,) = until(lambda: set(instances()) - before, PATIENCE, "the stopped machine is replaced")
        self.boot(new)
        self.cluster("pools", "remove-machine", "--wait", "cloud", lost["id"])
        expect(instances()[lost["provider_id"]], "terminated", "a dead machine without data is removed without force")
        until(lambda: len(self.rows("instances", "web")) == 4, PATIENCE, "all instances run again")

    def shrink(self, bystander: str) -> None:
        hold = self.home / "hold-terminate-instances"
        hold.touch()
        self.cluster("scale", "web", "2")
        until(lambda: list(instances().values()).count("terminated") > 1, PATIENCE, "the instances share one machine")
        expect(len(self.rows("instances", "web")), 2, "the service has its instances after the consolidation")
        self.kill_leader()
        hold.unlink()
        self.cluster("scale", "web", "0")
        until(lambda: not self.rows("pools")[0]["machines"], PATIENCE, "the pool is empty")
        states = instances()
        expect(states.pop(bystander), "running", "another cluster's instance is left alone")
        expect(list(states.values()), ["terminated"] * 3, "no machine was doubled or leaked")


def main() -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))
    machines.prepare_namespaces()
    subprocess.run([sys.executable, pathlib.Path(__file__).with_name("ec2_faults.py"), sys.argv[2]], check=True)
    with tempfile.TemporaryDirectory(prefix="cluster-acceptance-", ignore_cleanup_errors=True) as home:
        story = Story(pathlib.Path(home), sys.argv[1], sys.argv[2])
        try:
            story.form_cluster()
            until(lambda: not instances(), PATIENCE, "moto serves")
            ec2("RunInstances", ImageId="ami-12c6146b", MinCount="1", MaxCount="1", **foreign_tags())
            (bystander,) = instances()
            story.grow(bystander)
            story.lose_machine()
            story.shrink(bystander)
        except BaseException:
            show_logs(home)
            raise
        finally:
            for name in list(story.processes):
                story.kill(name)
            kill_all_below(home)


if __name__ == "__main__":
    main()

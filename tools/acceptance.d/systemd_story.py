"""Installs the tarball under systemd as docs/operations/systemd.md says, and takes its tasks through the life of a machine."""
from __future__ import annotations

import importlib
import json
import os
import pathlib
import shlex
import sys
import tempfile

import installation
import steps
from guest import Guest
from local_mesos import Failure

# It needs longer to save its data than the default grace period, and notes each signal in its volume.
DATABASE = """
name = "db"
kind = "service"
ordered = true
image = "oci:/srv/image:demo"
volumes = ["data:/data"]
mem = 64
cpus = 0.3
stop_signal = "SIGINT"
kill_grace = "5m"
unreachable_max = "30m"  # An emulated agent may need longer to start than the masters wait by default.
shell = '''
trap 'echo TERM >>/data/log' TERM
trap 'echo INT >>/data/log; sleep 15; echo saved >>/data/log; exit 0' INT
echo start >>/data/log; sync
sleep 99999 & wait'''
"""
BATCH = """
name = "batch"
kind = "batch"
attempts = 10  # By default, the fifth loss fails a batch.
unreachable_max = "30m"
shell = "trap 'exit 0' TERM; until [ -e /srv/finish ]; do sleep 3; done; touch /srv/finished"
"""
INSTALL = """
tar -xf /srv/cluster-*.tar.gz -C /usr/local --strip-components=1
mkdir -p /etc/cluster
cluster certs init certs
cluster certs member certs --id 1 --host 127.0.0.1
cluster certs client certs --name admin
cp -r certs/member-1 /etc/cluster/certs
cluster init 127.0.0.1:7001 | grep -e --found-only | sh -e
echo 'MASTER_OPTIONS=--certs /etc/cluster/certs' >/etc/cluster/master.conf
echo 'AGENT_OPTIONS=--masters 127.0.0.1:7001 --certs /etc/cluster/certs' >/etc/cluster/agent.conf
"""
AT = "--master 127.0.0.1:7001 --certs certs/client-admin"
TASKS = "/sys/fs/cgroup/cluster.slice/*.scope/cluster/*"
HOG = "--mem 16 -- dd if=/dev/zero of=/dev/null bs=64M count=1"


def expect(what: str, actual: object, expected: object) -> None:
    if actual != expected:
        raise Failure(f"{what}: {actual!r}, not {expected!r}")
    print(f"  ok: {what}", flush=True)


class Story:
    def __init__(self, guest: Guest) -> None:
        self.guest = guest
        self.log = ""  # The expected log of the database.

    def as_user(self, script: str) -> str:
        """Logs in, runs the script, and logs out."""
        return self.guest.run(f"ssh alice@localhost {shlex.quote('set -e; ' + script)}")

    def expect_new_attempts(self, noted: str) -> None:
        self.log = f"{self.log} {noted}".strip()
        starts = self.log.count("start")
        self.guest.wait_for(f"[ $(cluster exec {AT} db -- grep -c start /data/log) -ge {starts} ]")
        self.guest.wait_for(f"ls -d {TASKS}/batch* && cluster tasks {AT} | grep '^batch.* running '")
        expect(f"the volume has noted: {noted}", self.guest.run(f"cluster exec {AT} db -- cat /data/log").split(),
               self.log.split())
        [batch] = [job for job in json.loads(self.guest.run(f"cluster jobs {AT} --json")) if job["name"] == "batch"]
        expect("the batch runs, and has no failure", (batch["state"], batch["failures"]), ("active", 0))

    def logout(self) -> None:
        self.guest.run(INSTALL)
        self.guest.run("systemctl start user@1000; systemctl enable --now cluster-master cluster-agent")
        self.guest.wait_for(f"cluster agents {AT} | grep registered")
        self.guest.run(f"systemctl stop user@1000; cluster deploy {AT} /srv/db.toml; cluster submit {AT} /srv/batch.toml")
        self.expect_new_attempts("start")
        self.guest.run("test ! -e /sys/fs/cgroup/cluster")

    def killed_agent(self) -> None:
        state = f"cat {TASKS}/db*/{{memory.max,cpu.weight,cgroup.procs}}"
        before = self.guest.run(state)
        expect("the service has its limits", before.split()[:2], [str(64 << 20), "30"])
        for action in ("kill --signal=KILL", "restart", "stop"):
            self.guest.run(f"systemctl {action} cluster-agent; systemctl daemon-reload")
            expect(f"processes and limits stay after systemctl {action}", self.guest.run(state), before)
            self.guest.run("systemctl start cluster-agent")
            self.guest.wait_for(f"cluster exec {AT} db -- true")
        self.guest.run(f"cluster run {AT} {HOG} 2>&1 | grep 'more memory than its limit'")

    def reboot(self) -> None:
        self.guest.run("systemctl disable cluster-agent")
        self.guest.reboot()
        self.guest.wait_for(f"cluster tasks {AT}")
        ended = [task for task in json.loads(self.guest.run(f"cluster tasks {AT} --json")) if task["state"] == "lost"]
        expect("the master was told before the machine went down", [task["reason"] for task in ended],
               ["machine_restarted"] * 2)
        self.guest.run("systemctl enable --now cluster-agent")
        self.expect_new_attempts("INT saved start")

    def reboot_without_agent(self) -> None:
        self.guest.run("systemctl stop cluster-agent")
        self.guest.reboot()
        self.expect_new_attempts("INT saved start")

    def power_cut(self) -> None:
        self.guest.cut_power()
        self.guest.boot()
        self.expect_new_attempts("start")

    def stopped_scope(self) -> None:
        self.guest.run("systemctl stop 'cluster-tasks-*.scope'")
        self.expect_new_attempts("INT saved start")
        self.guest.run("test ! -e /srv/finished; touch /srv/finish")
        self.guest.wait_for(f"cluster jobs {AT} | grep '^batch.* succeeded ' && test -e /srv/finished")

    def leftover_scope(self) -> None:
        self.guest.run("""scope=$(echo /sys/fs/cgroup/cluster.slice/*.scope)
            systemctl stop cluster-agent; systemctl stop 'cluster-tasks-*.scope'
            mkdir -p "$scope/cluster"; systemctl start cluster-agent""")
        self.expect_new_attempts("INT saved start")

    def agent_in_a_starting_unit(self) -> None:
        self.guest.run("systemctl stop cluster-agent cluster-master")
        self.guest.run(r"systemd-run --unit='a\x2db' --service-type=oneshot --remain-after-exit "
                       "cluster up --masters 1 --agents 1 --dir /srv/local")
        count = "ls -d /sys/fs/cgroup/cluster.slice/*.scope | wc -l"
        expect("it has a scope too", self.guest.run(count), "2")
        self.guest.run(r"systemctl show --property=Before 'a\x2db' | grep cluster-tasks")
        self.guest.run("cluster down --yes --dir /srv/local")
        self.guest.wait_for(f"[ $({count}) = 1 ]")

    def cluster_of_a_user(self) -> None:
        self.guest.run("apparmor_parser --replace /usr/local/share/libcluster/apparmor/cluster-supervisor")
        self.as_user("cluster up")
        # logind stops a user's systemd 10 s after the last logout, unless a session still has processes.
        self.guest.wait_for("[ $SECONDS -gt 15 ]")
        self.as_user(f"cluster run {HOG} 2>&1 | grep 'more memory than its limit'")
        label = self.as_user("cluster run --image oci:/srv/image:demo -- cat /proc/self/attr/current 2>/dev/null")
        expect("limits hold after a logout, and images run under AppArmor", label, "cluster-supervisor (unconfined)")
        self.as_user("cluster down --yes")
        self.guest.wait_for("! pgrep -a -u alice")


def write_files(build: pathlib.Path, files: pathlib.Path) -> None:
    installation.require(busybox="busybox-static")
    os.umask(0o022)
    steps.run("making the tarball", "tools/tarball", "--build", build, "--output", files)
    sys.path.append(str(steps.ROOT / "tools/demo.d"))
    importlib.import_module("web_service").build_image(str(files / "image"))
    (files / "db.toml").write_text(DATABASE)
    (files / "batch.toml").write_text(BATCH)


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    with tempfile.TemporaryDirectory(prefix="cluster-systemd-", dir="/var/tmp") as directory:
        guest = Guest(pathlib.Path(directory))
        write_files(build, guest.directory / "files")
        guest.install(cache, guest.directory / "files")
        story = Story(guest)
        try:
            guest.boot()
            for part in (story.logout, story.killed_agent, story.reboot, story.reboot_without_agent, story.power_cut,
                         story.leftover_scope, story.stopped_scope, story.agent_in_a_starting_unit,
                         story.cluster_of_a_user):
                print(part.__name__.replace("_", " "), flush=True)
                part()
        finally:
            guest.cut_power()

"""Sets a machine up under real systemd: with `cluster create`, with the Ansible role, and with cloud-init."""
from __future__ import annotations

import os
import pathlib
import re
import tempfile

import installation
import steps
from guest import Guest
from systemd_story import expect

PACKAGES = ("ansible-core", "python3-apt", "cloud-init")
# cloud-init reads only a local seed, and only when the story runs it. The guest cannot update apt's lists.
CONFIGURE = """
touch /etc/cloud/cloud-init.disabled
printf 'datasource_list: [NoCloud]\\nnetwork: {config: disabled}\\n' >/etc/cloud/cloud.cfg.d/99-local.cfg
touch /var/lib/apt/lists
"""
SHARE = "/srv/unpacked/share/libcluster"
SERVICE = 'name = "web"\nkind = "service"\nshell = "exec sleep 98765"\nunreachable_max = "30m"\n'
VARIABLES = """
[all:vars]
ansible_connection=local
ansible_python_interpreter=/usr/bin/python3
libcluster_options=["--advertise", "127.0.0.1"]
"""
INVENTORIES = {
    "master": "[libcluster_masters]\nguest\n[libcluster_agents]\n",
    "worker": "[libcluster_masters]\nother libcluster_directory=/srv/other\n[libcluster_agents]\n"
              """guest libcluster_options='["--advertise", "127.0.0.1", "--timeout", "3m"]'\n""",
}
# The node pauses for longer than `cluster join` waits by default.
SLOW_START = """
mkdir /run/systemd/system/cluster-node.service.d
cat >/run/systemd/system/cluster-node.service.d/slow.conf <<'END'
[Service]
ExecStartPost=/bin/sh -c 'kill -STOP $MAINPID; systemd-run sh -c "sleep 45; kill -CONT $MAINPID"'
END
"""
NODE_PID = "systemctl show --value --property=MainPID cluster-node"
TASK_PID = "pgrep -fx 'sleep 98765'"


class Story:
    def __init__(self, guest: Guest) -> None:
        self.guest = guest

    def play(self, inventory: str, tarball: str) -> int:
        """Returns the number of tasks that have changed something."""
        self.guest.port.settimeout(3600)  # Under emulation, one run takes many minutes.
        output = self.guest.run(f"LC_ALL=C.UTF-8 ANSIBLE_PIPELINING=1 ansible-playbook -v -i /srv/{inventory} "
                                f"--limit guest {SHARE}/ansible/site.yml -e libcluster_tarball=/srv/{tarball}.tar.gz")
        expect("Ansible prints no token", re.findall(r"cluster-(?:master|agent|user)-\S{40}", output), [])
        return int(re.findall(r"changed=(\d+)", output)[-1])

    def leave(self) -> None:
        self.guest.run("cluster leave --yes")
        self.guest.wait_for(f"! {TASK_PID}")
        left = self.guest.run("ls -d /etc/systemd/system/{,*/}cluster-node* /var/lib/cluster/node || true")
        expect("`leave` removes the unit and the directory", left, "")

    def ansible_creates_and_upgrades(self) -> None:
        self.guest.run("mkdir /srv/unpacked; tar -xf /srv/first.tar.gz -C /srv/unpacked --strip-components=1")
        self.play("master", "first")
        self.guest.run("cluster deploy --wait /srv/web.toml")
        node, task = self.guest.run(NODE_PID), self.guest.run(TASK_PID)
        expect("the second run changes nothing", (self.play("master", "first"), self.guest.run(NODE_PID)), (0, node))
        self.play("master", "second")
        expect("another tarball restarts the node, and its task continues",
               (self.guest.run(NODE_PID) != node, self.guest.run(TASK_PID)), (True, task))
        self.leave()

    def create_and_reboot(self) -> None:
        self.guest.run("cluster create --advertise 127.0.0.1; cluster deploy --wait /srv/web.toml")
        node = self.guest.run(NODE_PID)
        expect("a repetition restarts nothing", self.guest.run(f"cluster create >&2; {NODE_PID}"), node)
        self.guest.reboot()
        self.guest.wait_for(TASK_PID)
        self.leave()

    def ansible_joins(self) -> None:
        self.guest.run("systemd-run cluster create --foreground --dir /srv/other --no-agent --advertise 127.0.0.1 "
                       "--port 7101 --http-port 5150")
        self.guest.wait_for("cluster ca --dir /srv/other")
        self.play("worker", "second")
        expect("the agent runs a task", self.guest.run("cluster run --dir /srv/other -- echo hello"), "hello")
        self.leave()

    def cloud_init_joins(self) -> None:
        self.guest.run(SLOW_START)
        self.guest.run(f"""seed=/var/lib/cloud/seed/nocloud; mkdir -p $seed; echo 'instance-id: a' >$seed/meta-data
            sed -e 's|TARBALL_URL|file:///srv/first.tar.gz|' \\
                -e "s|TARBALL_SHA256|$(sha256sum </srv/first.tar.gz | cut -c-64)|" \\
                -e "s|JOIN_TOKEN|$(cluster join-tokens create agent --dir /srv/other)|" \\
                {SHARE}/cloud-init/join.yaml >$seed/user-data
            rm /usr/local/bin/cluster
            cloud-init schema --config-file $seed/user-data
            printf 'cloud_init_modules: [write_files, runcmd, scripts_user]\\n' >>/etc/cloud/cloud.cfg.d/99-local.cfg
            cloud-init init""")
        self.guest.run("test ! -e /usr/local/sbin/cluster-join; systemctl is-active cluster-node")
        expect("the agent runs a task", self.guest.run("cluster run --dir /srv/other -- echo hello"), "hello")


def write_files(build: pathlib.Path, files: pathlib.Path) -> None:
    os.umask(0o022)
    steps.run("making the tarball", "tools/tarball", "--build", build, "--output", files)
    tarball = bytearray(next(files.glob("*.tar.gz")).rename(files / "first.tar.gz").read_bytes())
    tarball[4] ^= 1  # Another time in gzip's header gives the same program another checksum.
    (files / "second.tar.gz").write_bytes(tarball)
    (files / "web.toml").write_text(SERVICE)
    for name, hosts in INVENTORIES.items():
        (files / name).write_text(hosts + VARIABLES)


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    with tempfile.TemporaryDirectory(prefix="cluster-provisioning-", dir="/var/tmp") as directory:
        guest = Guest(pathlib.Path(directory))
        write_files(build, guest.directory / "files")
        guest.install(cache, guest.directory / "files", PACKAGES, CONFIGURE)
        story = Story(guest)
        try:
            guest.boot()
            for part in (story.ansible_creates_and_upgrades, story.create_and_reboot, story.ansible_joins,
                         story.cloud_init_joins):
                print(part.__name__.replace("_", " "), flush=True)
                part()
        finally:
            guest.cut_power()

"""Upgrades a secure cluster of the last release, and a sharded log beside it, one process at a time and under load."""
from __future__ import annotations

import os
import pathlib
import shutil
import signal
import sys
import tempfile

import compose_shop
import installation
import machines
import team_machines
import upgrade
import upgrade_release
from bare_machines import Machine
from local_mesos import Failure, Operator, until
from production import restore_master
from upgrade_shards import HOSTS, ShardedLog, rebuild_example
from upgrade_team_workload import PROJECT, TeamWorkload, check_refusals
from upgrade_workload import expect


class TeamUpgrade:
    def __init__(self, cluster: team_machines.TeamCluster, programs: pathlib.Path, shards: ShardedLog) -> None:
        self.cluster, self.programs, self.shards = cluster, programs, shards
        self.old_member = Operator(cluster, upgrade.COMMAND_SECONDS)
        self.member = self.old_member.with_program(programs / "cluster")
        self.admin = Operator(cluster.admin.cluster, upgrade.COMMAND_SECONDS).with_program(programs / "cluster")
        self.workload = TeamWorkload(self.old_member, cluster.admin)
        self.grants = cluster.admin.rows("rights")
        self.services = {one["name"] for one in cluster.admin.rows("services")}
        cluster.admin.run("backup", "masters.backup")
        scheduled = [file for machine in cluster.network.values() for file in (machine.disk / "home").glob("masters-*.backup")]
        self.backups = {"manual": cluster.network.directory / "masters.backup",
                        "scheduled": shutil.copy(max(scheduled, key=lambda one: one.stat().st_mtime), programs)}

    def check(self, step: str) -> None:
        until(lambda: upgrade.masters_agree(self.admin, len(machines.MACHINES)), 90, "all masters have the same state")
        until(lambda: [one["state"] for one in self.admin.rows("agents")] == ["registered"] * len(machines.MACHINES), 90,
              "all agents are registered")
        for member in (self.old_member, self.member):
            self.workload.check(member)
        check_refusals(self.old_member, self.member)
        expect(self.cluster.admin.rows("rights"), self.grants, "the grants")
        requests = self.workload.check_progress(self.member, self.admin)
        self.shards.check_progress()
        print(f"{step}: the tasks and backups continue, none of {requests} requests failed", flush=True)

    def install_build(self, name: str) -> Machine:
        machine = self.cluster.network[name]
        machine.environment["PATH"] = f"{self.programs}:/usr/sbin:/usr/bin"
        return machine

    def replace(self, name: str) -> None:
        machine = self.install_build(name)
        machine.stop()
        machine.start("cluster node", last_words="")
        until(lambda: machine.attempt("readlink /proc/$(pgrep -ox cluster)/exe").stdout.strip() == self.member.cluster.program,
              60, f"{name} runs this build")
        self.check(f"{name} is upgraded")

    def restore_masters(self) -> None:
        """Starts a master of this build from each of the release's backups, as the runbook says."""
        network = self.cluster.network
        for name in list(network):
            network[name].power_off()
        for kind, backup in self.backups.items():
            machine = self.install_build(f"restored-{kind}")
            restore_master(machine, pathlib.Path(backup), network["master-1"])
            machine.start("cluster create --no-agent --secrets-key secrets.key")
            expect({one["name"] for one in machine.query("services")}, self.services, f"the services of the {kind} backup")
            restored = machine.query("rights")
            expect([one for one in self.grants if one not in restored], [],
                   f"the grants that the {kind} backup has lost")
            machine.power_off()

    def run(self) -> None:
        self.check(f"release {upgrade_release.NAME} runs")
        # A follower, the leader, and the other follower: each version leads a master of the other one.
        leader = self.cluster.leader()
        first, last = (name for number in machines.MACHINES if (name := f"master-{number}") != leader)
        for host, name in zip(HOSTS, (first, leader, last), strict=True):
            if name == last:
                self.admin.run("members", "transfer", first.removeprefix("master-"))
                self.check(f"{first} leads")
            self.shards.upgrade(host)
            self.replace(name)
        upgrade.await_newest_format(self.admin)
        self.check("the newest format is in use")
        for number in machines.MACHINES:
            self.replace(f"agent-{number}")
        self.shards.finish()
        self.member.run("restart", "--wait", "web")
        self.workload.check_progress(self.member, self.admin)
        self.workload.restore_volume(self.member)
        self.restore_masters()
        print("the backups of the release are restored", flush=True)


def main() -> None:
    signal.signal(signal.SIGTERM, compose_shop.end)
    release, build, rebuilt = map(pathlib.Path, sys.argv[1:])
    machines.go_apart()
    with team_machines.team_cluster(release) as cluster:
        cluster.create("")
        cluster.invite(PROJECT)
        cluster.await_voters()
        programs = upgrade.copy_programs(build, cluster.network.directory)
        example = pathlib.Path(shutil.copy(rebuilt, programs))
        with ShardedLog(cluster.network.directory, release / upgrade_release.SHARDS, example) as shards:
            shards.start()
            TeamUpgrade(cluster, programs, shards).run()


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    if os.geteuid() != 0:
        raise installation.Missing("only an agent of root gives tasks a network of their own")
    installation.require(nft="nftables")
    if not upgrade_release.SQLITE_HEADER.exists():
        raise installation.Missing("install the Debian package libsqlite3-dev")
    if not (build / "apps/cluster/cluster").exists():
        raise Failure(f"the program is missing in {build}: build the target cluster_program")
    release = upgrade_release.build(cache)
    with tempfile.TemporaryDirectory(prefix="cluster-upgrade-") as project:
        machines.run_apart(__file__, str(release), str(build), str(rebuild_example(build, pathlib.Path(project))))


if __name__ == "__main__":
    main()

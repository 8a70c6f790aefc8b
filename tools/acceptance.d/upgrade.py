"""A rolling upgrade from the last release to this build, as docs/operations/operating.md describes it."""
from __future__ import annotations

import contextlib
import os
import pathlib
import re
import shutil
import signal

import installation
import local_mesos
import steps
import upgrade_network
import upgrade_release
from local_mesos import Cluster, Failure, Operator, until
from upgrade_workload import Workload, expect, succeeded_jobs

COMMAND_SECONDS = 180


def program_of(pid: int) -> str:
    """Returns an empty string if the process has ended."""
    try:
        return os.readlink(f"/proc/{pid}/exe")
    except OSError:
        return ""


def task_processes(cluster: Cluster, task: str) -> dict[int, int]:
    """Returns the supervisor of each process of the task that is a child of one."""
    found = {}
    for sandbox in pathlib.Path(cluster.home).glob(f"agent-*/tasks/*/{task}/sandbox"):
        for pid in local_mesos.processes_below(str(sandbox)):
            with contextlib.suppress(OSError):
                parent = int(pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])
                if program_of(parent).endswith("/cluster-supervisor"):
                    found[pid] = parent
    return found


def copy_programs(build: pathlib.Path, directory: pathlib.Path) -> pathlib.Path:
    """Returns a folder with copies, so that the build may be relinked during the run."""
    programs = (directory / "new").resolve()
    programs.mkdir()
    for name in upgrade_release.PROGRAMS:
        shutil.copy(build / "apps/cluster" / name, programs)
    return programs


def masters_agree(cli: Operator, count: int) -> bool:
    rows = cli.rows("masters")
    states = {(row.get("applied"), row.get("digest")) for row in rows}
    return len(rows) == count and len(states) == 1 and all(states.pop())


def await_newest_format(cli: Operator) -> str:
    source = (steps.ROOT / "src/api/model/format.cpp").read_text()
    [newest] = re.findall(r"define CLUSTER_STATE_FORMAT (\d+)", source)
    until(lambda: re.search(rf"^cluster_registry_format\b.* {newest}$", cli.run("metrics"), re.M), 150,
          f"the state has format {newest}")
    return str(newest)


class Upgrade:
    def __init__(self, cluster: Cluster, build: pathlib.Path, has_networks: bool) -> None:
        self.cluster = cluster
        self.has_networks = has_networks
        self.old = Operator(cluster, COMMAND_SECONDS)
        self.new = self.old.with_program(copy_programs(build, pathlib.Path(cluster.directory)) / "cluster")
        self.workload = Workload(self.old)
        if has_networks:
            upgrade_network.start(self.old, self.workload)
        self.workload.check_progress(self.old)
        self.processes = {task: task_processes(cluster, task) for task in self.workload.tasks(self.old)}
        self.expect_supervisors_of(self.old)

    def expect_supervisors_of(self, version: Operator) -> None:
        for task in self.workload.tasks(version):
            expect({os.stat(f"/proc/{pid}/exe").st_ino for pid in task_processes(self.cluster, task).values()},
                   {os.stat(version.cluster.program + "-supervisor").st_ino}, f"the supervisor of {task}")

    def replace(self, name: str) -> None:
        pid = self.cluster.process_of(name)
        expect(program_of(pid), self.old.cluster.program, f"the program of {name}")
        os.kill(pid, signal.SIGTERM)
        until(lambda: not self.cluster.is_alive(name), 60, f"{name} has stopped")
        self.new.run("up")  # It starts only the missing daemon, with its recorded options.
        expect(program_of(self.cluster.process_of(name)), self.new.cluster.program, f"the program of {name}")
        self.check(f"{name} is upgraded")

    def check(self, step: str) -> None:
        until(lambda: masters_agree(self.new, len(self.cluster.daemons("masters"))), 90, "all masters have the same state")
        until(lambda: set(self.workload.tasks(self.new).values()) == {"running"}, 60, "all tasks are reported")
        for writer, reader in ((self.old, self.new), (self.new, self.old)):
            self.workload.write(writer)
            self.workload.check_state(reader)
        requests = self.workload.check_progress(self.new)
        for cli in (self.old, self.new):
            expect({task: task_processes(self.cluster, task) for task in self.workload.tasks(cli)}, self.processes,
                   "the processes of the tasks")
        print(f"{step}: {len(self.processes)} tasks keep their processes, none of {requests} requests failed", flush=True)

    def use_newest_format(self) -> None:
        self.check(f"format {await_newest_format(self.new)} is in use")
        for cli in (self.old, self.new):
            output = cli.run("run", "--cpus", "0.01", "--volume", "late:data", "--", "echo", "hello")
            expect(output.strip(), "hello", "the output of a new task on an old agent")

    def retire_old_tasks(self) -> None:
        """New agents control the tasks of old supervisors."""
        cli, workload = self.new, self.workload
        self.expect_supervisors_of(self.old)
        if self.has_networks:
            upgrade_network.add_task_network(cli, workload)
        for task in self.processes:
            expect(cli.run("exec", task, "--", "printenv", "CLUSTER_TASK").strip(), task, "exec")
        sandbox = next(pathlib.Path(self.cluster.home).glob(f"agent-*/tasks/*/{workload.batch}*/sandbox"))
        (sandbox / "finish").touch()
        until(lambda: workload.batch in succeeded_jobs(cli), 60, "the batch has succeeded")
        expect(cli.run("logs", workload.batch).split(), ["started", "finished"], "the output of the batch")
        for service in ("web", "store"):
            cli.run("restart", "--wait", service)
        workload.check_state(cli)
        requests = workload.check_progress(cli)
        for client in workload.clients:
            cli.run("kill", client)
        if self.has_networks:
            upgrade_network.reload_firewall(cli, workload)
        pids = [pid for processes in self.processes.values() for pair in processes.items() for pid in pair]
        until(lambda: not any(map(program_of, pids)), 90, "the old tasks and their supervisors have exited")
        until(lambda: not self.processes.keys() & workload.tasks(cli), 60, "the old tasks have ended")
        self.expect_supervisors_of(self.new)
        print(f"exec, restart and kill work under old supervisors; none of {requests} requests failed")


def run(build: pathlib.Path, cache: installation.Cache) -> None:
    installation.require(**{shutil.which("haproxy") or "/usr/sbin/haproxy": "haproxy"})
    if not (build / "apps/cluster/cluster").exists():
        raise Failure(f"there is no {build}/apps/cluster/cluster: build the target cluster_program")
    release = upgrade_release.build(cache)
    has_networks = upgrade_network.enter_own_network()
    with Cluster(release) as cluster:
        upgrade = Upgrade(cluster, build, has_networks)
        upgrade.check(f"release {upgrade_release.NAME} runs")
        # A follower, the leader, and the other follower: each version leads a master of the other one.
        leader = upgrade.new.leader()
        first, last = (master["name"] for master in cluster.daemons("masters") if master["name"] != leader)
        upgrade.replace(first)
        upgrade.replace(leader)
        upgrade.new.run("members", "transfer", first.removeprefix("master-"))
        upgrade.check(f"{first} leads")
        upgrade.replace(last)
        upgrade.use_newest_format()
        for agent in cluster.daemons("agents"):
            upgrade.replace(agent["name"])
        upgrade.retire_old_tasks()
        upgrade.new.run("down", "--yes")
        until(lambda: not local_mesos.processes_below(cluster.home), 30, "no process is left")

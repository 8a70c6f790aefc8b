"""Nodes notice that their disks hang or fail, say so everywhere, and return by themselves."""
import json
import pathlib
import subprocess
import time

from harness import PROGRAM, ClusterTest, alive, kill_all, processes_of, program, until
from loop_disk import LoopDisk
from namespaces import command, run_in_namespaces


class DiskTest(ClusterTest):
    up = ("--masters", "1", "--agents", "0", "--insecure")

    def start_agent(self, directory: str, *options: str) -> None:
        """The agent's log is on the same disk as its directory."""

        def connected() -> set[str]:
            return {agent["id"] for agent in self.cluster.json("agents") if agent["state"] == "registered"}

        before = connected()
        masters = ",".join(master["endpoint"] for master in self.cluster.json("masters"))
        self.addCleanup(lambda: kill_all(processes_of(directory)))
        with open(f"{directory}.log", "ab") as log:
            self.stop_later(subprocess.Popen([PROGRAM, "agent", "--masters", masters, "--dir", directory, "--insecure",
                                              *options], stdout=log, stderr=log))
        until(lambda: connected() - before, 30, "the agent is registered")

    def mount(self, path: str) -> LoopDisk:
        disk = LoopDisk(self, path)
        self.addCleanup(command, "umount", "--lazy", path)
        return disk

    def stop_later(self, process: subprocess.Popen[bytes]) -> None:
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

    def await_event(self, kind: str, seconds: float) -> None:
        until(lambda: kind in self.cluster("events", "--kind", kind, check=True).stdout, seconds, f"there is the event {kind}")

    def check_verdict(self, listing: str, words: str) -> None:
        doctor = self.cluster("doctor")
        self.assertEqual(doctor.returncode, 1, doctor.stdout)
        self.assertIn(words, " ".join(doctor.stdout.split()))
        self.assertIn(words, self.cluster("status", check=True).stdout)
        self.assertIn(words, json.dumps(self.cluster.json(listing)))


class FrozenDiskTest(DiskTest):
    def test_a_frozen_disk_holds_up_neither_launches_nor_kills(self) -> None:
        base = pathlib.Path(self.cluster.base)
        disk = self.mount(f"{base}/frozen")
        self.start_agent(disk.path + "/agent")
        # Its output blocks its supervisor.
        old = self.cluster.submit(f'cpus = 0.1\nkill_grace = "10m"\n'
                                  f'shell = "echo $$ > {base}/pid; while sleep 0.1; do echo tick; done"\n')
        until(lambda: self.cluster.running(old) and (base / "pid").exists() and (base / "pid").read_text(), 30,
              "the first task runs")

        with disk.frozen():
            frozen_at = time.monotonic()
            job = self.cluster.submit(f'cpus = 0.1\nattempts = 1\nshell = "echo ran >> {base}/runs"\n')
            until(lambda: [task["state"] for task in self.cluster.tasks(job)] == ["staging"], 10, "the task is staging")
            self.cluster("kill", old, check=True)
            self.start_agent(f"{base}/well")

            until(lambda: self.cluster.job(job)["state"] == "succeeded", 60, "the task runs elsewhere")
            print(f"the task ran elsewhere {time.monotonic() - frozen_at:.1f} s after the freeze")
            until(lambda: not alive(int((base / "pid").read_text())), 20, "the stopped task is dead")
            until(lambda: self.cluster.job(old)["state"] == "stopped", 20, "its job has stopped")
            self.await_event("agent_disk_stalled", 10)
            self.check_verdict("agents", f"the disk of {disk.path}/agent is stalled")
            self.assertRegex(self.cluster("metrics").stdout, r"cluster_master_agents_disk_faults\S* 1\n")

        self.await_event("agent_disk_recovered", 30)
        self.assertNotIn("stalled", self.cluster("doctor").stdout)
        self.assertEqual((base / "runs").read_text(), "ran\n")


class FencedDiskTest(DiskTest):
    def test_a_fenced_writer_is_not_ready_while_the_disk_hangs(self) -> None:
        disk = self.mount(self.cluster.base + "/fenced")
        self.start_agent(disk.path + "/agent", "--fence-after", "10m")
        service = pathlib.Path(self.cluster.base, "db.toml")
        service.write_text('name = "db"\nkind = "service"\nshell = "exec sleep 600"\nvolumes = ["data:data"]\n')
        self.cluster("deploy", str(service), "--wait", check=True)

        def ready() -> int:
            return self.cluster.json("services")[0]["ready"]

        with disk.frozen():
            until(lambda: ready() == 0, 60, "the writer is not ready")
        until(lambda: ready() == 1, 30, "it is ready again, because its lease has lasted")


class FailedDiskTest(DiskTest):
    def test_an_idle_agent_reports_a_disk_without_power(self) -> None:
        disk = self.mount(self.cluster.base + "/off")
        self.start_agent(disk.path + "/agent")

        disk.power_off()

        self.await_event("agent_disk_failed", 20)
        self.check_verdict("agents", "has failed")

        kill_all(processes_of(disk.path))
        self.await_event("agent_unreachable", 40)
        self.assertRegex(" ".join(self.cluster("doctor").stdout.split()), "is unreachable, and has reported .* has failed")


class MasterDiskTest(DiskTest):
    up = ("--masters", "3", "--agents", "0", "--insecure")

    def test_a_follower_with_a_frozen_or_failed_disk_is_named(self) -> None:
        name = "master-2" if self.cluster.leader() == "master-1" else "master-1"
        arguments = self.cluster.daemons()[name]["arguments"]
        directory = pathlib.Path(arguments[arguments.index("--dir") + 1])
        self.cluster.kill(name)
        saved = directory.rename(self.cluster.base + "/saved")
        disk = self.mount(str(directory))
        command("cp", "-a", f"{saved}/.", disk.path)
        program("recover", str(directory), "--adopt-copy", check=True)
        self.stop_later(self.cluster.start(name))
        until(lambda: all(master["leader"] for master in self.cluster.json("masters")), 30, "all masters follow")

        with disk.frozen():
            program("kv", "put", "--dir", self.cluster.directory, "key", "value", check=True)
            self.await_event("master_disk_fault", 40)
            self.check_verdict("masters", "is stalled")

        self.await_event("master_disk_recovered", 30)
        self.assertNotIn("stalled", self.cluster("doctor").stdout)

        disk.power_off()
        program("kv", "put", "--dir", self.cluster.directory, "key", "other", check=True)
        until(lambda: "has failed" in self.cluster("events", "--kind", "master_disk_fault").stdout, 30,
              "an event says why the master has stopped")


if __name__ == "__main__":
    run_in_namespaces()

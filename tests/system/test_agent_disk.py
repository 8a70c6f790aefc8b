"""An agent on a disk that fills up runs its tasks once and recovers. Outputs survive a loss of power."""
import os
import pathlib
import shutil
import subprocess

from harness import PROGRAM, ClusterTest, kill_all, processes_of, until
from loop_disk import LoopDisk
from namespaces import command, run_in_namespaces


class AgentDiskTest(ClusterTest):
    up = ("--masters", "1", "--agents", "0", "--insecure")

    def setUp(self):
        self.disk = self.cluster.base + "/disk"
        os.makedirs(self.disk, exist_ok=True)
        command("mount", "-t", "tmpfs", "-o", "size=30m", "tmpfs", self.disk)
        self.agent = None

    def tearDown(self):
        if self.agent is not None:
            self.agent.kill()
            self.agent.wait()
        kill_all(processes_of(self.disk))
        command("umount", "--lazy", self.disk)

    def start_agent(self):
        masters = ",".join(master["endpoint"] for master in self.cluster.json("masters"))
        with open(f"{self.cluster.directory}/log/agent-disk.log", "ab") as log:
            self.agent = subprocess.Popen(
                [PROGRAM, "agent", "--masters", masters, "--dir", self.disk + "/agent", "--insecure"],
                stdout=log, stderr=log)
        until(lambda: any(agent["state"] == "registered" for agent in self.cluster.json("agents")), 30,
              "the agent is registered")

    def runs(self, name):
        try:
            with open(f"{self.cluster.base}/{name}", encoding="utf-8") as file:
                return len(file.read().splitlines())
        except FileNotFoundError:
            return 0

    def run_job(self, name, shell, *options):
        return self.cluster("run", "--attempts", "1", *options, "--", "sh", "-c",
                            f"echo ran >> {self.cluster.base}/{name}; {shell}", timeout=60)

    def test_a_task_that_fills_the_disk_runs_once_and_its_exit_code_is_known(self):
        self.start_agent()
        done = self.run_job("full", "head -c 40000000 /dev/zero > big; exit $(($? + 6))")
        self.assertEqual((done.returncode, self.runs("full")), (7, 1), done.stderr)
        # The sandbox of the first task is removed to make room for the next.
        done = self.run_job("next", "echo hello")
        self.assertEqual((done.returncode, done.stdout, self.runs("next")), (0, "hello\n", 1),
                         done.stderr)

    def test_output_that_did_not_fit_leaves_a_gap_and_the_task_goes_on(self):
        self.start_agent()
        shell = ("echo begun; head -c 40000000 /dev/zero > big; "
                 "head -c 1000000 /dev/zero | tr '\\0' x; rm big; echo; echo ended")
        done = self.run_job("gap", shell)
        self.assertEqual(done.returncode, 1, done.stderr)
        self.assertEqual(done.stdout.splitlines()[0], "begun")
        self.assertEqual(done.stdout.splitlines()[-1], "ended")
        self.assertFalse("\0" in done.stdout, "zeros in place of what is missing")
        self.assertIn("is not complete", done.stderr)

    def test_an_agent_whose_disk_is_full_at_its_first_task_runs_it_when_there_is_room(self):
        self.start_agent()
        with open(self.disk + "/others", "wb", buffering=0) as file:
            try:
                while True:
                    file.write(bytes(1 << 16))
            except OSError:
                pass
        job = self.cluster.submit(f'name = "first"\nattempts = 1\n'
                                  f'shell = "echo ran >> {self.cluster.base}/first"\n')
        until(lambda: "disk" in self.cluster("agents", "--json", check=True).stdout, 30,
              "the agent says that its disk is full")
        self.assertEqual(self.runs("first"), 0)
        os.remove(self.disk + "/others")
        until(lambda: self.cluster.job(job)["state"] == "succeeded", 60, "the job succeeds")
        self.assertEqual(self.runs("first"), 1)

    def test_outputs_survive_a_power_loss(self) -> None:
        disk = LoopDisk(self, self.disk)
        self.addCleanup(command, "umount", "--lazy", self.disk)
        self.start_agent()
        # Few files are synced one by one, and many together.
        for count in 1, 100:
            job = self.cluster.submit(f"""stage = [
                {{ name = "make", shell = "mkdir -p a/b; for i in $(seq {count}); do seq 10 > a/b/$i; done", outputs = ["a/b"] }},
                {{ name = "count", after = ["make"], shell = "cat inputs/make/a/b/* | wc -l > $CLUSTER_RESULT" }}]""")
            self.cluster("wait", job, check=True)
            self.cut_power(disk)

            self.cluster("retry", job, "--stage", "count", "--wait", check=True)

            self.assertEqual(self.cluster("result", job, "count").stdout.strip(), str(10 * count))
            self.assertNotIn(f"{job}.make.0.2", [task["id"] for task in self.cluster.tasks(job)])

    def test_a_task_whose_log_the_disk_refuses_fails(self) -> None:
        disk = LoopDisk(self, self.cluster.base + "/failing")
        self.addCleanup(command, "umount", "--lazy", disk.path)
        self.start_agent()
        gate = self.cluster.base + "/gate"
        job = self.cluster.submit(f'attempts = 1\nshell = "echo result; until [ -e {gate} ]; do sleep 0.1; done"')
        until(lambda: "result" in self.cluster("logs", job).stdout, 30, "the task has written")

        log, = pathlib.Path(self.disk).glob("agent/tasks/**/stdout")
        command("mount", "--bind", shutil.copy(log, disk.path), str(log))
        disk.power_off()
        os.mkdir(gate)

        until(lambda: self.cluster.job(job)["state"] == "failed", 30, "its job has failed")
        self.assertIn("its log could not be stored", self.cluster("tasks", job, "--json").stdout)

    def cut_power(self, disk: LoopDisk) -> None:
        """Only the disk loses its power, so the machine keeps its boot id."""
        disk.power_off()
        self.agent.kill()
        self.agent.wait()
        kill_all(processes_of(self.disk))
        disk.mount_again()
        self.start_agent()

    def test_logs_survive_a_power_loss_and_no_task_starts_twice(self) -> None:
        disk = LoopDisk(self, self.disk)
        self.addCleanup(command, "umount", "--lazy", self.disk)
        self.start_agent()
        done = self.cluster.submit('shell = "seq 1000"')
        self.cluster("wait", done, check=True)
        # Its agent may get no time to store that it runs.
        once = self.cluster.submit(f'at_most_once = true\nshell = "[ -e {self.cluster.base}/once ] || kill -STOP {self.agent.pid}; '
                                   f'echo ran >> {self.cluster.base}/once; sleep 600"')
        until(lambda: self.runs("once"), 30, "the task has started")

        self.cut_power(disk)

        until(lambda: self.cluster.job(once)["state"] == "failed", 30, "its job has failed")
        self.assertEqual(self.runs("once"), 1)
        self.assertEqual(self.cluster("logs", done, check=True).stdout.split(), [str(i + 1) for i in range(1000)])


if __name__ == "__main__":
    run_in_namespaces()

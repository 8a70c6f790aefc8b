"""Agents fall silent together or are cloned, and masters are restored from an old backup."""
import contextlib
import os
import signal
import subprocess
import unittest

from harness import PROGRAM, SLOWNESS, ClusterTest, free_ports, program, until

SERVICE = 'name = "work"\nkind = "service"\nshell = "echo $$; exec sleep 100000"\n'


class AgentsTest(ClusterTest):
    def ids(self, job):
        return {task["id"] for task in self.cluster.running(job)}

    def service(self, instances):
        job = self.cluster.submit(f"{SERVICE}instances = {instances}\n")
        until(lambda: len(self.ids(job)) == instances, 30, "all instances run")
        return job, self.ids(job)

    def doctor_says(self, text):
        def ask():
            done = self.cluster("doctor")
            return text in done.stdout and done
        done = until(ask, 30, f"doctor says: {text}")
        self.assertEqual(done.returncode, 1)
        return done.stdout

    def await_health(self):
        until(lambda: self.cluster("doctor").returncode == 0, 30, "doctor finds nothing")

    @contextlib.contextmanager
    def silent_agents(self):
        pids = [one["pid"] for name, one in self.cluster.daemons().items() if "agent" in name]
        try:
            for pid in pids:
                os.kill(pid, signal.SIGSTOP)
            yield
        finally:
            for pid in pids:
                os.kill(pid, signal.SIGCONT)

    def start(self, *arguments):
        with open(f"{self.cluster.directory}/log/extra.log", "ab") as log:
            process = subprocess.Popen([PROGRAM, *arguments], stdout=log, stderr=log)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process


class TwoAgentsTest(AgentsTest):
    up = ("--masters", "1", "--agents", "2", "--agent-timeout", "2s")

    def test_agents_that_fall_silent_together_keep_their_tasks(self):
        job, before = self.service(4)
        with self.silent_agents():
            until(lambda: all(a["state"] == "disconnected" for a in self.cluster.json("agents")), 30,
                  "the agent timeout is over")
            self.assertIn("not replaced while no agent answers", self.doctor_says("2 of 2 agents"))
            self.assertIn("most agents fell silent together", self.cluster("why", job).stdout)
        self.await_health()
        self.assertEqual(self.ids(job), before)
        self.assertIn('agents_lost_total{process="master-1"} 0', self.cluster("metrics").stdout)

    def test_copies_are_rejected_until_the_original_is_gone(self):
        original = self.cluster.daemons()["agent-1"]
        copy, address = self.cluster.directory + "/copy", f"127.0.0.1:{free_ports(1)[0]}"
        subprocess.run(["cp", "-a", self.cluster.directory + "/agent-1", copy], check=True)
        job, before = self.service(2)
        arguments = list(original["arguments"])
        for option, value in (("--dir", copy), ("--listen", address), ("--http", "off")):
            arguments[arguments.index(option) + 1] = value
        self.start(*arguments)

        said = self.doctor_says("Two agents have the id")
        self.assertIn(address, said)
        self.assertIn(original["endpoint"], said)
        self.assertEqual(self.ids(job), before)

        self.cluster("kill", "--wait", job, check=True)
        self.cluster.kill("agent-1")
        self.await_health()
        self.assertIn(address, [agent["endpoint"] for agent in self.cluster.json("agents")])


class OneAgentTest(AgentsTest):
    up = ("--masters", "1", "--agents", "1", "--agent-timeout", "2s", "--insecure")

    def test_lost_tasks_without_a_replacement_continue(self):
        job, before = self.service(2)
        with self.silent_agents():
            self.doctor_says("is unreachable. Its tasks count as lost")
            self.assertIn("unreachable with 2 lost tasks", self.cluster("why", job).stdout)
            self.assertIn("agent_lost: its agent did not answer for 2s",
                          [task["why"] for task in self.cluster.tasks(job)])
        until(lambda: self.ids(job) == before, 30, "the same tasks run")
        self.assertEqual(self.cluster.job(job)["losses"], 0)
        self.assertIn('tasks_resumed_total{process="master-1"} 2', self.cluster("metrics").stdout)
        self.cluster("kill", "--wait", job, check=True)

    def test_output_of_run_continues_when_its_task_returns(self):
        go = self.cluster.base + "/go"
        script = f"echo before; until test -e {go}; do sleep 0.05; done; echo after"
        run = subprocess.Popen([PROGRAM, "run", "--dir", self.cluster.directory, "--", "sh", "-c",
                                script], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        self.addCleanup(run.kill)
        self.assertEqual(run.stdout.readline(), "before\n")
        self.cluster.kill("agent-1")
        self.assertTrue(any("is not complete" in line for line in run.stderr))
        open(go, "w").close()
        self.cluster.up()
        rest, _ = run.communicate(timeout=30 * SLOWNESS)
        self.assertEqual((rest, run.returncode), ("after\n", 0))

    def test_restored_masters_give_an_ended_task_a_new_attempt(self):
        job, (first,) = self.service(1)
        output = until(lambda: self.cluster("logs", first).stdout, 30, "it prints its process id")
        backup, restored = self.cluster.base + "/backup", self.cluster.base + "/restored"
        self.cluster("backup", backup, check=True)
        os.kill(int(output), signal.SIGKILL)
        used = until(lambda: self.ids(job) - {first}, 30, "it is replaced") | {first}
        self.assertIn("its end was signal 9\n", self.cluster("why", first).stdout)

        self.cluster.kill("master-1")
        program("restore", backup, "--dir", restored, "--listen",
                self.cluster.daemons()["master-1"]["endpoint"], check=True)
        self.start("master", "--dir", restored, "--insecure", "--http", "off")
        self.cluster.leader()
        self.assertEqual(until(lambda: self.ids(job), 30, "it runs again") & used, set())
        self.assertEqual(self.cluster("logs", first).stdout, output)
        self.assertIn("restored from a backup", self.cluster("why", first).stdout)
        self.assertEqual(self.cluster.job(job)["launches"], 2)
        self.await_health()
        self.cluster("kill", "--wait", job, check=True)


if __name__ == "__main__":
    unittest.main(verbosity=2)

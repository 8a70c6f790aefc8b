"""Gangs whose members talk to each other, large batches, and what `why` says about them."""
import pathlib
import sys
import unittest

from harness import ClusterTest, until

# In the first run rank 0 drops the connection on SIGTERM and lingers, so rank 1 ends first.
MEMBER = """
import os, signal, socket, time
env = os.environ
master = (env["MASTER_ADDR"], int(env["MASTER_PORT"]))
assert env["CLUSTER_PEERS"].split(",")[int(env["RANK"])] == "127.0.0.1:" + env["PORT0"]
if env["RANK"] == "0":
    peer = socket.create_server(master).accept()[0]
    signal.signal(signal.SIGTERM, lambda *_: peer.close())
else:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    while (peer := socket.socket()).connect_ex(master):
        time.sleep(0.05)  # poll
print("met", env["WORLD_SIZE"], *open(env["CLUSTER_HOSTFILE"]).read().split(), flush=True)
if env["CLUSTER_ATTEMPT"] == "1":
    signal.pause() if env["RANK"] == "0" else peer.recv(1)
    raise SystemExit("the peer is gone")
"""
SLEEP = 'shell = "exec sleep 1000"\n'


class GangsTest(ClusterTest):
    up = ("--masters", "1", "--agents", "2", "--agent-cpus", "1", "--agent-mem", "512")

    def submit(self, text):
        job = self.cluster.submit(text)
        self.addCleanup(self.cluster, "kill", "--wait", job)
        return job

    def expect_why(self, job, text):
        until(lambda: text in self.cluster("why", job).stdout, 30, f"`why` says: {text}")

    def end_of(self, job):
        until(lambda: self.cluster.job(job)["state"] in ("succeeded", "failed"), 30, "the job ends")
        return self.cluster.job(job)["state"]

    def test_a_preempted_gang_meets_again(self):
        job = self.submit("gang = true\ninstances = 2\ncpus = 1\nmem = 64\nkill_grace = '1s'\n"
                          f"command = ['{sys.executable}', '-c', '''{MEMBER}''']\n")
        until(lambda: "met" in self.cluster("logs", f"{job}.main.0.1").stdout, 30, "the members meet")
        urgent = self.submit(SLEEP + 'class = "production"\ncpus = 1\n')
        self.expect_why(job, "too little is free at present for all 2 members")
        self.assertRegex(self.cluster("why", job).stdout, "preempted.*this is no failed attempt")
        self.assertEqual([task["reason"] for task in self.cluster.tasks(job) if task["agent"]], ["evicted"] * 2)
        self.cluster("kill", urgent, check=True)
        self.assertEqual(self.end_of(job), "succeeded")
        self.assertEqual(self.cluster("logs", f"{job}.main.1.2").stdout, "met 2 127.0.0.1 127.0.0.1\n")

    def test_a_gang_ends_with_rank_0(self) -> None:
        job = self.submit("gang = true\nends_with_rank_0 = true\ninstances = 3\n"
                          "shell = '[ $RANK = 0 ] || exec sleep 1000'\n")
        self.assertEqual(self.end_of(job), "succeeded")
        self.assertEqual(sorted(task["reason"] for task in self.cluster.tasks(job)), ["", "gang_complete", "gang_complete"])

    def test_why_says_that_a_gang_can_never_fit(self):
        self.expect_why(self.submit(SLEEP + "gang = true\ninstances = 3\ncpus = 1\n"), "it can never fit")
        self.cluster("quota", "set", "students", "--limit", "cpus:1", check=True)
        job = self.submit(SLEEP + 'role = "students"\ngang = true\ninstances = 2\ncpus = 1\n')
        self.expect_why(job, "role students has a limit of 1 cpus, and the gang needs 2")

    def test_why_counts_all_inputs_and_needs_no_class_to_hold_room(self):
        urls = [f"https://data.example.org/images/part-{number:09}.png" for number in range(20_000)]
        job = self.submit(SLEEP + f"cpus = 0.5\ninputs = {urls}\n")
        self.expect_why(job, "19996 tasks wait")
        large = self.submit(SLEEP + 'role = "other"\ncpus = 1\n')
        self.expect_why(large, "would help")
        self.assertNotIn('class = "batch"', self.cluster("why", large).stdout)

    def test_inputs_may_be_numbers(self):
        job = self.submit('shell = "echo $CLUSTER_INPUT"\ninputs = [0.1, -3, "x"]\n')
        self.assertEqual(self.end_of(job), "succeeded")
        self.assertEqual([self.cluster("logs", f"{job}.main.{i}.1").stdout for i in range(3)], ["0.1\n", "-3\n", "x\n"])

    def test_a_join_runs_unless_a_branch_has_failed(self):
        for command, end, tasks in ("true", "succeeded", 3), ("false", "failed", 2):
            branches = "".join(f'[[stage]]\nname = "{name}"\nafter = ["pick"]\nrun_if = {{ pick = "{name}" }}\n'
                               f'shell = "{command}"\n' for name in "ab")
            job = self.submit(f'[[stage]]\nname = "pick"\nshell = "echo a > $CLUSTER_RESULT"\n{branches}'
                              '[[stage]]\nname = "join"\nafter = ["a", "b"]\nwhen = "none_failed"\nshell = "true"\n')
            self.assertEqual((self.end_of(job), len(self.cluster.tasks(job))), (end, tasks))

    def test_too_many_stages_are_refused_before_they_are_read(self):
        path = pathlib.Path(self.cluster.base, "many.toml")
        path.write_text("[[stage]]\n" * 10_001)
        self.assertIn("10001 stages; the most is 10000", self.cluster("submit", str(path)).stderr)


class HistoryTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def test_the_limit_is_an_option_and_outlives_the_master(self):
        for options in ("--job-history", "2"), ():
            self.cluster.kill("master-1")
            self.cluster.start("master-1", *options)
            for _ in range(3):
                self.cluster("kill", "--wait", self.cluster.submit(SLEEP + "cpus = 10000\n"))
            until(lambda: len(self.cluster.json("jobs")) == 2, 30, "two jobs are kept")


if __name__ == "__main__":
    unittest.main()

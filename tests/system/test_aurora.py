"""The processes of imported Aurora jobs follow the rules of Thermos."""
import json
import unittest

from harness import ClusterTest, program, until


def process(name, line="", **fields):
    return {"name": name, "cmdline": f"echo {name}; {line}", "min_duration": 0, **fields}


class AuroraTest(ClusterTest):
    def start(self, *processes, orders=(), **fields):
        task = {"processes": processes, "constraints": [{"order": list(one)} for one in orders],
                "resources": {"cpu": 0.5, "ram": 64 << 20}, **fields}
        job = json.dumps({"role": "www", "task": task})
        return self.cluster.submit(program("import", "-", input=job, check=True).stdout)

    def output(self, job):
        return "".join(self.cluster("logs", job).stdout.split())

    def expect(self, job, state, output):
        until(lambda: self.cluster.job(job)["state"] not in ("active", "stopping"), 20, "the job has ended")
        self.assertEqual((self.cluster.job(job)["state"], self.output(job)), (state, output))

    def test_order_retries_and_finalizers(self):
        job = self.start(process("z", "false", final=True), process("y", final=True), process("c"),
                         process("b", "! mkdir once 2>&-", max_failures=2), process("a"), orders=["abc", "yz"])
        self.expect(job, "succeeded", "abbcyz")

    def test_a_failure_skips_later_processes_but_no_finalizer(self):
        for limit in (1, 5):
            job = self.start(process("a", "exit 3"), process("b"), process("z", final=True), orders=["ab"],
                             max_failures=limit)
            self.expect(job, "failed", "az")

    def test_a_failure_may_be_tolerated_and_concurrency_limited(self):
        job = self.start(process("a", "sleep 0.2; echo A; false"), process("b"), max_failures=2, max_concurrency=1)
        self.expect(job, "succeeded", "aAb")

    def test_an_ephemeral_daemon_repeats_until_the_others_have_ended(self):
        daemon = process("d", cmdline="mkdir once 2>&- || { touch twice; sleep 1000; }", daemon=True, ephemeral=True)
        job = self.start(daemon, process("a", "until [ -e twice ]; do sleep 0.02; done"), process("z", final=True))
        self.expect(job, "succeeded", "az")

    def test_a_killed_task_stops_its_processes_before_the_finalizers(self):
        job = self.start(process("a", cmdline="trap 'sleep 0.2; echo A; exit' TERM; sleep 1000 & echo a; wait"),
                         process("z", final=True))
        until(lambda: self.output(job), 20, "the process runs")
        self.cluster("kill", job, check=True)
        self.expect(job, "stopped", "aAz")

    def test_finalizers_have_a_time_limit(self):
        job = self.start(process("a"), process("z", "sleep 1000", final=True), finalization_wait=2)
        self.expect(job, "succeeded", "az")


if __name__ == "__main__":
    unittest.main()

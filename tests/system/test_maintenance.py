"""Maintenance belongs to machines, whichever agents run there."""
import time
import unittest

from harness import until
from own_agents import OwnAgentsTest

DOWN = "its machine is down for maintenance"


def window(*machines, start=None, length=None):
    period = {"start": {"nanoseconds": start or time.time_ns() + 10**13}}
    return {"machine_ids": list(machines), "unavailability": period | ({"duration": {"nanoseconds": length}} if length else {})}


class MaintenanceTest(OwnAgentsTest):
    def schedule(self, *windows, status=200):
        return self.ask("POST", "/maintenance/schedule", {"windows": windows}, status)

    def tearDown(self):
        if down := self.get("/maintenance/status").get("down_machines"):
            self.ask("POST", "/machine/up", down)
        self.schedule()

    def job_on(self, host):
        return self.submit(f'cpus = 0.1\nplacement = [{{attribute = "hostname", rule = "is", value = "{host}"}}]\n')

    def await_mode(self, agent, mode):
        until(lambda: self.agents()[agent]["service"] == mode, 30, f"the agent is {mode}")

    def test_machines_without_agents_are_listed_as_given(self):
        first, second, third = {"hostname": "H1"}, {"ip": "127.0.0.9"}, {"hostname": "h3", "ip": "::1"}
        windows = [window(first, second), window(third, start=1, length=7)]
        self.schedule(*windows)
        self.ask("POST", "/machine/down", [{"hostname": "h1"}])
        self.schedule(*windows)
        self.assertEqual(self.get("/maintenance/schedule"), {"windows": windows})
        self.assertEqual(self.get("/maintenance/status"),
                         {"down_machines": [first], "draining_machines": [{"id": second}, {"id": third}]})
        self.ask("POST", "/machine/up", [first, second])
        self.assertEqual(self.get("/maintenance/schedule"), {"windows": windows[1:]})

    def test_invalid_requests_change_nothing(self):
        machine = {"hostname": "h1"}
        valid = window(machine)
        self.schedule(valid)
        for path in ("/machine/down", "/machine/up"):
            self.assertIn("'h2' is not part of a maintenance schedule", self.ask("POST", path, [machine, {"hostname": "h2"}], 400))
            self.assertIn("is empty", self.ask("POST", path, [], 400))
        self.assertEqual(self.get("/maintenance/status"), {"draining_machines": [{"id": machine}]})
        self.ask("POST", "/machine/down", [machine])
        for wrong, problem in ((window(), "is empty"), (window({"hostname": ""}), "needs a hostname or an ip"),
                               (window({"ip": "127.0.0"}), "invalid ip"), (window({"hostname": "H1"}), "more than once"),
                               (window({"hostname": "h2"}, length=-1), "negative"), (window({"hostname": "h2"}, start=-1), "1970")):
            self.assertIn(problem, self.schedule(valid, wrong, status=400))
        self.assertIn("bring it up first", self.schedule(status=400))
        self.assertEqual(self.get("/maintenance/schedule"), {"windows": [valid]})

    def test_a_machine_stays_down_after_a_reinstallation_and_a_failover(self):
        old, process = self.add_agent("h4")
        machine = {"hostname": "H4", "ip": "127.0.0.1"}
        self.schedule(window(machine, start=1, length=10**9))
        self.ask("POST", "/machine/down", [machine])
        self.assertEqual(self.agents()[old]["service"], "drained")
        process.kill()
        self.cluster("agents", "gone", old, check=True)
        job = self.job_on("h4")
        self.restart_master()
        new, _ = self.add_agent("h4")
        self.await_mode(new, "drained")
        self.assertIn(DOWN, self.await_reason(job, "end the maintenance"))
        self.assertIn(DOWN, self.cluster("agents").stdout)
        self.assertIn(DOWN, self.cluster("agents", "reactivate", new).stderr)
        self.assertEqual(self.get("/metrics/snapshot")["cluster_jobs_placed_total"], 0)
        self.ask("POST", "/machine/up", [machine])
        self.assertEqual(self.await_agents(job), {new})
        self.assertEqual(self.get("/maintenance/status"), {})

    def test_a_native_cancellation_brings_the_machine_up(self):
        self.schedule(window({"hostname": "h5"}))
        agent, _ = self.add_agent("h5")
        until(lambda: self.agents()[agent]["maintenance_begins"], 30, "the new agent has its machine's window")
        job = self.job_on("h5")
        self.await_agents(job)
        self.ask("POST", "/machine/down", [{"hostname": "h5"}])
        self.await_mode(agent, "drained")
        self.assertEqual(self.cluster("agents", "maintain", "--cancel", agent, check=True).stdout, f"agent {agent} is active\n")
        self.assertEqual(self.get("/maintenance/schedule"), {})
        self.await_agents(job)

    def test_a_window_that_has_begun_drains_until_it_is_removed(self):
        agent, _ = self.add_agent("h6")
        self.schedule(window({"hostname": "h6"}, start=1))
        self.await_mode(agent, "drained")
        self.schedule()
        self.assertEqual(self.agents()[agent]["service"], "active")

    def test_windows_of_agents_are_a_part_of_the_schedule(self):
        """Release 1.0 stores a machine that is down in this way."""
        agent, _ = self.add_agent("h7")
        for is_posted_again in (False, True):
            self.cluster("agents", "maintain", agent, "--in", "1h", "--for", "1h", check=True)
            self.assertEqual(len(self.get("/maintenance/status")["draining_machines"]), 1)
            self.cluster("agents", "drain", agent, check=True)
            if is_posted_again:
                self.schedule(window({"hostname": "h7"}))
            self.assertEqual(len(self.get("/maintenance/status")["down_machines"]), 1)
            self.ask("POST", "/machine/up", [{"hostname": "h7"}])
            self.assertEqual(self.agents()[agent]["service"], "active")
            self.assertEqual(self.get("/maintenance/status"), {})


if __name__ == "__main__":
    unittest.main()

"""Agents advertise the address from which they reach the masters, and remember the masters."""
import pathlib
import subprocess
import unittest

from harness import PROGRAM, Cluster, program, until
from machines import Machines
from namespaces import address, command, run_in_namespaces


class AddressesTest(unittest.TestCase):
    def test_instances_follow_the_address_of_their_machine(self):
        machines = Machines(2)
        self.addCleanup(machines.remove)
        at = machines.commands["m1"].index("--listen")
        del machines.commands["m1"][at:at + 2]  # The other agent listens at the address that will vanish.
        machines.start()
        machines.deploy('name = "work"\nkind = "service"\ninstances = 2\ncpus = 5\nshell = "echo hello; exec sleep 600"\n'
                        'network = { ports = [{ name = "http" }] }\ndeployment = { healthy_for = "0s" }\n')

        def published():
            return {row["address"]: row["task"] for row in machines.instances("work")}

        before = published()
        self.assertEqual(set(before), {address(1), address(2)})
        for machine in (1, 2):
            command("ip", "-n", f"h{machine}", "address", "del", f"{address(machine)}/24", "dev", "eth0")
            command("ip", "-n", f"h{machine}", "address", "add", f"{address(machine + 10)}/24", "dev", "eth0")
        until(lambda: published() == {address(n + 10): before[address(n)] for n in (1, 2)}, 30, "the new addresses")
        self.assertEqual(machines("logs", "work", check=True).stdout.count("hello"), 2)

    def test_a_restarted_agent_finds_masters_that_its_options_do_not_name(self):
        command("ip", "link", "set", "lo", "up")
        cluster = Cluster("--masters", "3", "--agents", "1")
        self.addCleanup(cluster.remove)
        daemons = cluster.daemons()
        named = next(name for name in ("master-1", "master-2") if name != cluster.leader())
        arguments = daemons["agent-1"]["arguments"]
        arguments[arguments.index("--masters") + 1] = daemons[named]["endpoint"]
        directory = pathlib.Path(cluster.directory, "agent-1")
        cluster("rights", "grant", "agent:1", "admin", check=True)  # Its socket runs a job.
        cluster.kill("agent-1")
        (directory / "known-masters").unlink(missing_ok=True)

        with subprocess.Popen([PROGRAM, *arguments], stderr=subprocess.DEVNULL) as agent:
            try:
                until((directory / "known-masters").exists, 30, "it has stored the masters")
            finally:
                agent.kill()
        cluster.kill(named)
        with subprocess.Popen([PROGRAM, *arguments], stderr=subprocess.DEVNULL) as agent:
            try:
                done = program("run", "--socket", str(directory), "--", "echo", "found", check=True)
                self.assertEqual(done.stdout, "found\n")
            finally:
                agent.terminate()


if __name__ == "__main__":
    run_in_namespaces("--net")

"""A base for tests that start their own agents, and call the APIs of Mesos and Marathon."""
import http.client
import json
import subprocess
import time

from harness import PROGRAM, ClusterTest, until
from test_web import address_of


class OwnAgentsTest(ClusterTest):
    """The cluster also has one ordinary agent."""

    up = (*ClusterTest.up, "--insecure")

    def ask(self, method, path, body=None, status=200):
        connection = http.client.HTTPConnection(address_of(self.cluster), timeout=60)
        connection.request(method, path, None if body is None else json.dumps(body), {"Content-Type": "application/json"})
        response = connection.getresponse()
        text = response.read().decode()
        connection.close()
        self.assertEqual(response.status, status, text)
        return json.loads(text) if text.startswith(("{", "[")) else text

    def get(self, path):
        return self.ask("GET", path)

    def agents(self):
        return {row["id"]: row for row in self.cluster.json("agents")}

    def add_agent(self, hostname, resources="cpus:1;mem:256"):
        """Starts an agent with an empty directory. Returns its id and its process."""
        known = self.agents()
        process = subprocess.Popen(
            [PROGRAM, "agent", "--dir", f"{self.cluster.directory}/own-{time.monotonic_ns()}", "--hostname", hostname,
             "--masters", self.cluster.daemons()["master-1"]["endpoint"], "--resources", resources, "--http", "off",
             "--service-addresses", "none", "--no-cgroups", "--insecure", "--log-level", "error"])
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        [agent] = until(lambda: self.agents().keys() - known.keys(), 30, "the agent registers")
        self.addCleanup(self.cluster, "agents", "gone", agent)
        return agent, process

    def restart_master(self):
        self.cluster.kill("master-1")
        self.cluster.up()

    def submit(self, text):
        job = self.cluster.submit('command = ["sleep", "1000"]\nmem = 16\n' + text)
        self.addCleanup(self.cluster, "kill", job)
        return job

    def await_reason(self, name, reason):
        """Returns the output of `why` as soon as it has this text."""
        return until(lambda: reason in (text := self.cluster("why", name).stdout) and text, 15, f"`why {name}` says: {reason}")

    def await_agents(self, job, count=1):
        """Returns the agents of the job's tasks as soon as so many run."""
        tasks = until(lambda: len(found := self.cluster.running(job)) == count and found, 30, f"{count} tasks of {job} run")
        return {task["agent"] for task in tasks}

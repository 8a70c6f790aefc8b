"""The state and the tasks that must survive an upgrade."""
from __future__ import annotations

import json
import pathlib
import secrets
import typing

from local_mesos import Failure, Operator, until

SERVER = """
import os, socket
listener = socket.create_server(('', int(os.environ['PORT_HTTP'])), backlog=100)
while True:
    try:
        with listener.accept()[0] as client: client.sendall(os.environ['TOKEN'].encode())
    except ConnectionError: pass  # A health check has left.
"""

# Prints a line for each request, and never retries.
CLIENT = """
import os, socket, time
while True:
    try:
        with socket.create_connection(('web', 8642), 20) as server: response = server.recv(100).decode()
        print('ok' if response == os.environ['TOKEN'] else f'wrong response {response!r}', flush=True)
    except OSError as error: print(time.strftime('%X'), repr(error), flush=True)
    time.sleep(0.05)
"""

SECRET = 'secrets = [{ name = "token", variable = "TOKEN" }]'
WEB = f"""
kind = "service"
instances = 2
command = {json.dumps(["python3", "-c", SERVER])}
stop_delay = "3s"
network = {{ mode = "host", ports = ["http=8642"] }}
checks = [{{ kind = "tcp", purpose = "readiness", interval = "500ms" }}]
{SECRET}
"""
STORE = """
kind = "service"
ordered = true
command = ["sleep", "infinity"]
volumes = ["data:data"]
"""
BATCH = """
attempts = 1
shell = "echo started; until test -e finish; do sleep 0.5; done; echo finished"
"""
SCHEDULE = """
schedule = "every 10s"
command = ["true"]
"""


def expect(found: object, wanted: object, what: str) -> None:
    if found != wanted:
        raise Failure(f"{what}: expected {wanted!r}, found {found!r}")


def succeeded_jobs(cli: Operator) -> set[str]:
    return {job["id"] for job in cli.rows("jobs") if job["state"] == "succeeded"}


def count_requests(cli: Operator, client: str) -> int:
    """Fails if a request of this `CLIENT` has."""
    lines = cli.run("logs", client).split("\n")[:-1]
    lines = lines[lines.index("ok"):]  # The release may start a task before its routes exist.
    expect([line for line in lines if line != "ok"], [], f"failed requests of {client}")
    return len(lines)


class Workload:
    def __init__(self, cli: Operator) -> None:
        self.directory = pathlib.Path(cli.cluster.directory)
        self.token = secrets.token_hex(8)
        self.values: list[str] = []  # Each is in a key and in the volume.
        self.jobs: set[str] = set()
        self.agents = sorted(agent["id"] for agent in cli.rows("agents"))
        cli.run("secrets", "set", "token", given=self.token)
        cli.run("quota", "set", "team", "--guarantee", "cpus:0.1", "--limit", "cpus:2;mem:1GiB")
        self.quota = cli.run("quota", "show", "team")
        cli.run("deploy", "--wait", self.job_file("web", WEB))
        cli.run("deploy", "--wait", self.job_file("store", STORE))
        self.batch = cli.run("submit", self.job_file("batch", BATCH)).strip()
        cli.run("submit", self.job_file("tick", SCHEDULE))
        self.clients = [f"client-{number}" for number in range(len(self.agents))]
        for name, agent in zip(self.clients, self.agents):
            cli.run("deploy", "--wait", self.job_file(name, f"""
                kind = "service"
                command = {json.dumps(["python3", "-c", CLIENT])}
                network = {{ names = true }}
                placement = [{{ attribute = "agent", value = "{agent}" }}]
                {SECRET}"""))
            until(lambda: "ok\n" in cli.run("logs", name), 60, f"{name} reaches the service")
        until(lambda: cli.run("logs", self.batch), 60, "the batch runs")
        self.write(cli)

    def job_file(self, name: str, settings: str) -> str:
        path = self.directory / f"{name}.toml"
        path.write_text(f'name = "{name}"\ncpus = 0.1\nmem = 64\n{settings}')
        return str(path)

    def tasks(self, cli: Operator) -> dict[str, typing.Any]:
        """Returns the states of the open long-running tasks, by id."""
        return {task["id"]: task["state"] for task in cli.rows("tasks", "--open")
                if task["id"].startswith(("web", "store", "batch", "client"))}

    def write(self, cli: Operator) -> None:
        """Adds a key, a line in the volume, and a job that needs the secret."""
        value = secrets.token_hex(4)
        cli.run("kv", "put", f"upgrade/{len(self.values)}", value)
        cli.run("exec", "store", "--", "sh", "-c", f"echo {value} >> data/values")
        self.values.append(value)
        expect(cli.run("run", "--cpus", "0.1", "--set", SECRET.replace(" = ", "="), "--", "printenv", "TOKEN").strip(),
               self.token, "the secret in a new task")

    def check_state(self, cli: Operator) -> None:
        keys = [cli.run("kv", "get", "--raw", f"upgrade/{number}").strip() for number in range(len(self.values))]
        expect(keys, self.values, "the keys")
        expect(cli.run("exec", "store", "--", "cat", "data/values").split(), self.values, "the volume")
        expect(cli.run("quota", "show", "team"), self.quota, "the quota")
        expect(sorted(agent["id"] for agent in cli.rows("agents")), self.agents, "the agents")
        expect([one["name"] for one in cli.rows("schedules")], ["tick"], "the schedules")
        jobs = {job["id"] for job in cli.rows("jobs") if not job["id"].startswith("tick")}
        expect(self.jobs - jobs, set(), "lost jobs")
        self.jobs = jobs

    def check_progress(self, cli: Operator) -> int:
        """Waits for another scheduled run and another response to each client. Returns the number of requests."""
        def runs() -> set[str]:
            return {job for job in succeeded_jobs(cli) if job.startswith("tick")}

        before = {client: count_requests(cli, client) for client in self.clients}
        earlier_runs = runs()
        until(lambda: runs() - earlier_runs, 90, "the schedule runs again")
        until(lambda: all(count_requests(cli, client) > count for client, count in before.items()), 60,
              "all clients continue")
        return sum(before.values())

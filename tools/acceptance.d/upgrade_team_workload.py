"""What a team and its administrator have set up with the last release: services, a volume, and backups."""
from __future__ import annotations

import datetime
import json
import secrets
import time

import bare_machines
import machines
from local_mesos import Failure, Operator, until
from upgrade_workload import CLIENT, SECRET, SERVER, count_requests, expect

PROJECT, OTHER_PROJECT = "shop", "blog"
SERVICES = {
    "web": f"""
        instances = 2
        command = {json.dumps(["python3", "-c", SERVER.replace("os.environ['PORT_HTTP']", "8642")])}
        stop_delay = "3s"
        network = {{ ports = ["http=8642"] }}
        checks = [{{ kind = "tcp", purpose = "readiness", interval = "500ms" }}]
        {SECRET}""",
    "store": """
        ordered = true
        shell = "echo start >> data/starts; exec sleep infinity"
        volumes = [{ kind = "persistent", source = "data", target = "data", backup = { every = "20s", keep = 100 } }]""",
}


def seconds_of(text: str) -> float:
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


class TeamWorkload:
    def __init__(self, member: Operator, admin: Operator) -> None:
        self.token = secrets.token_hex(8)
        self.values: list[str] = []  # The lines in the volume.
        admin.run("teams", "create", OTHER_PROJECT, "--member", "bob")
        admin.run("secrets", "set", f"{OTHER_PROJECT}~token", given="hidden")
        admin.run("backup-schedule", "set", "--wait", "--schedule", "@every 15s", "--keep", "100", bare_machines.HOME)
        member.run("secrets", "set", "token", given=self.token)
        for name, settings in SERVICES.items():
            self.deploy(member, name, settings)
        self.clients = [f"client-{number}" for number in machines.MACHINES]
        for name, agent in zip(self.clients, member.rows("agents"), strict=True):
            self.deploy(member, name, f"""
                command = {json.dumps(["python3", "-c", CLIENT])}
                placement = [{{ attribute = "agent", value = "{agent['id']}" }}]
                {SECRET}""")
            until(lambda: "ok\n" in member.run("logs", name), 60, f"{name} reaches the service")
        self.tasks = self.running_tasks(member)
        self.write(member)
        self.first_backup = self.await_backups(member, admin)
        self.write(member)
        member.run("volumes", "backup", "--snapshot", "store.0.data", "store.tar.zst")

    def deploy(self, member: Operator, name: str, settings: str) -> None:
        member.run("deploy", "--wait", "-", given=f'name = "{name}"\nkind = "service"\ncpus = 0.1\nmem = 64\n{settings}')

    def running_tasks(self, member: Operator) -> set[str]:
        return {task["id"] for task in member.rows("tasks", "--open") if task["state"] == "running"}

    def read(self, member: Operator, file: str) -> list[str]:
        return member.run("exec", "store", "--", "cat", f"data/{file}").split()

    def write(self, member: Operator) -> None:
        self.values.append(secrets.token_hex(4))
        member.run("exec", "store", "--", "sh", "-c", f"echo {self.values[-1]} >> data/values")

    def await_backups(self, member: Operator, admin: Operator) -> str:
        """Waits for new scheduled backups of the volume and of the masters. Returns the time of the former."""
        def masters_backup() -> str:
            file: str = json.loads(admin.run("backup-schedule", "--json"))["file"]
            return file
        now, file = time.time(), masters_backup()

        def volume_backup() -> str:
            taken: str = member.rows("volumes", "protection", "store")[0]["backed_up_at"]
            return taken if taken and seconds_of(taken) > now else ""
        taken = until(volume_backup, 120, "the volume is backed up again")
        until(lambda: masters_backup() != file, 120, "the masters are backed up again")
        return taken

    def check(self, member: Operator) -> None:
        until(lambda: self.running_tasks(member) == self.tasks, 60, "the same tasks run")
        expect(self.read(member, "starts"), ["start"], "the starts of the store")
        expect(self.read(member, "values"), self.values, "the volume")
        self.write(member)
        job = ("run", "--cpus", "0.1", "--mem", "32", "--set", SECRET.replace(" = ", "="), "--", "printenv", "TOKEN")
        expect(member.run(*job).strip(), self.token, "the secret in a new task")

    def check_progress(self, member: Operator, admin: Operator) -> int:
        """Returns the number of the clients' requests, none of which may have failed."""
        before = {client: count_requests(member, client) for client in self.clients}
        self.await_backups(member, admin)
        until(lambda: all(count_requests(member, client) > count for client, count in before.items()), 60,
              "all clients continue")
        return sum(before.values())

    def restore_volume(self, member: Operator) -> None:
        """Reads each kind of a volume's backup that the release has written."""
        def expect_values(count: int, what: str) -> None:
            until(lambda: member.ready("store"), 90, "the store runs again")
            expect(self.read(member, "values"), self.values[:count], what)

        member.run("volumes", "recover", "store.0", "--force", "--at", self.first_backup)
        expect_values(1, "the volume from a scheduled backup of the release")
        member.run("volumes", "restore", "--force", "store.0.data", "store.tar.zst")
        expect_values(2, "the volume from an archive of the release")


def refusal_of(member: Operator, *arguments: str) -> str:
    try:
        member.run(*arguments)
    except Failure as refusal:
        return str(refusal)
    raise Failure(f"a team's member may run cluster {' '.join(arguments)}")


def check_refusals(old_member: Operator, new_member: Operator) -> None:
    """The two use the CLI of the release, which prints no errors as JSON, and that of this build."""
    for command in (("secrets", "remove", f"{OTHER_PROJECT}~token"), ("quota", "set", PROJECT, "--limit", "cpus:100")):
        for member in (old_member, new_member):
            if "lacks the right" not in (refusal := refusal_of(member, *command)):
                raise Failure(refusal)
        error = json.loads(refusal_of(new_member, *command, "--json").splitlines()[-1])
        expect(error["code"], "permission", f"the code of the error {error}")

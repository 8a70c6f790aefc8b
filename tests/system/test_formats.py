"""The directories and backups that each release has written open whole. See tests/formats/README.md."""
import json
import os
import secrets
import shutil
import subprocess
import time
import unittest
from datetime import datetime
from pathlib import Path
from typing import Any

from harness import PROGRAM, SLOWNESS, kill_all, processes_of, program, until
from namespaces import command, run_in_namespaces

FORMATS = Path(__file__).resolve().parent.parent / "formats"
RELEASES = ("c123266", "df84874", "73b6498", "29d5c23", "7e056c3", "2965ec1")
NUMBERED_RELEASES = RELEASES[-2:]  # These also have a secure cluster and a sharded log.
BASE = Path("/tmp/cluster-released")  # The stored files name this path.
# For each stored list: its command, and the columns that do not change when the cluster runs again.
LISTS = {
    "jobs": (["jobs"], ["id", "name", "kind", "state", "succeeded", "failed", "submitted", "ended"]),
    "roles": (["roles"], ["name", "weight", "guarantee", "limit"]),
    "secrets": (["secrets"], ["name", "bytes", "set", "set_by", "key"]),
    "services": (["services"], ["name", "version", "instances", "deployment"]),
    "versions": (["versions", "shop"], ["version", "state", "job", "deployed", "by"]),
    "schedules": (["schedules"], ["name", "schedule", "time_zone", "missed", "overlap", "paused"]),
    "projects": (["projects"], ["name", "state", "services", "schedules", "secrets", "notes"]),
    "rights": (["rights"], ["id", "principal", "rights", "role", "job", "set", "set_by"]),
    "tokens": (["tokens"], ["id", "principal", "expires", "made", "made_by"]),
    "agents": (["agents"], ["id", "hostname", "endpoint", "cpus", "mem"]),
}


class StoredDataTest(unittest.TestCase):
    def setUp(self):
        command("ip", "link", "set", "lo", "up")
        BASE.mkdir(exist_ok=True)
        library = Path(os.environ["CLUSTER_CLOCK_SHIFT"])
        self.environment = os.environ | {"LD_PRELOAD": library.name, "LD_LIBRARY_PATH": str(library.parent),
                                         "CLUSTER_CLOCK_LINK": str(BASE / "clock"), "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def extract(self, archive: Path) -> None:
        """Gives a subtest these files, and ends the processes of the previous one."""
        self.doCleanups()
        command("mount", "-t", "tmpfs", "tmpfs", str(BASE))
        self.addCleanup(command, "umount", "--lazy", str(BASE))
        self.addCleanup(lambda: kill_all(processes_of(str(BASE))))
        command("tar", "--zstd", "-xf", str(archive), "-C", str(BASE))

    def unpack(self, folder):
        self.stored = FORMATS / folder
        self.target = ["--dir", str(BASE / "c")]
        self.extract(self.stored / "cluster.tar.zst")
        # Certificates, tokens and ended jobs expire, so the cluster runs an hour after it was stopped.
        self.jobs = json.loads((self.stored / "jobs.json").read_text())
        stopped = max(datetime.fromisoformat(job["submitted"]) for job in self.jobs)
        (BASE / "clock").symlink_to(str(int(stopped.timestamp() + 3600 - time.time())))

    def cluster(self, words, *arguments, **options):
        return program(*words.split(), *self.target, *arguments, check=True, env=self.environment, **options).stdout

    def json(self, words, *arguments):
        return json.loads(self.cluster(words, "--json", *arguments))

    def assert_whole(self):
        """Checks that the state has everything that the release has printed."""
        self.assertEqual(self.json("kv list", "fixture/")["keys"], json.loads((self.stored / "keys.json").read_text())["keys"])
        for name, (words, columns) in LISTS.items():
            file = self.stored / f"{name}.json"
            if not file.exists():
                continue
            rows = {row[columns[0]]: row for row in self.json(*words)}
            for stored in json.loads(file.read_text()):
                expected = {column: stored[column] for column in columns if column in stored}
                self.assertEqual({column: rows[stored[columns[0]]][column] for column in expected}, expected, name)


class FormatsTest(StoredDataTest):
    def assert_working(self):
        """Checks that the services run again, with their secrets and the files of their volumes."""
        active = [row for row in self.jobs if row["state"] == "active" and row["launched"]]
        until(lambda: {task["job"] for task in self.json("tasks") if task["state"] == "running"} == {row["id"] for row in active},
              60, "the services run")
        for service, row in (("db", "kept\n"), ("store~db", "in a project\n")):
            if any(one["name"] == service for one in active):
                self.assertEqual(self.cluster("exec", service, "--", "cat", "data/row"), row)
        if (self.stored / "secrets.json").exists():
            self.assertEqual(self.cluster("run", "--set", 'secrets=[{name="shop/password", variable="P"}]', "--", "printenv", "P"),
                             "hidden\n\n")

    def test_a_stopped_cluster_starts_takes_writes_and_restarts(self):
        for release in RELEASES:
            with self.subTest(release):
                self.unpack(release)
                self.cluster("up", timeout=100)
                self.assert_whole()
                self.assert_working()
                self.cluster("kv put", "later", release)
                until(lambda: 'cluster_registry_format{process="master-1"} 13\n' in self.cluster("metrics"), 60, "the format is raised")

                self.cluster("down", "--keep", timeout=100)
                self.cluster("up", timeout=100)
                self.assert_whole()
                self.assert_working()
                self.assertEqual(self.json("kv get", "later")["value"], release)
                self.cluster("down", "--yes", timeout=100)

    def test_a_backup_becomes_a_cluster_that_takes_writes_and_restarts(self):
        for release in RELEASES:
            with self.subTest(release):
                self.unpack(release)
                directory, endpoint = BASE / "restored", "127.0.0.1:7001"
                program("restore", str(self.stored / "masters.backup"), "--dir", str(directory), "--listen", endpoint, check=True,
                        env=self.environment)
                shutil.rmtree(BASE / "c")
                self.target = ["--master", endpoint, "--insecure"]
                for start in range(2):
                    with subprocess.Popen([PROGRAM, "master", "--insecure", "--dir", directory], stderr=subprocess.DEVNULL,
                                          env=self.environment) as master:
                        try:
                            self.cluster("status", "--wait", f"{60 * SLOWNESS:.0f}s", timeout=100)
                            self.assert_whole()
                            self.cluster("kv put", f"later/{start}", release)
                            self.assertEqual([key["value"] for key in self.json("kv list", "later/")["keys"]], [release] * (start + 1))
                        finally:
                            master.kill()


class SecureFormatsTest(StoredDataTest):
    """Node "a" is master and agent, and "b" is an agent. Alice belongs to the team shop, and Bob to blog."""

    def unpack_secure(self, release: str) -> None:
        self.unpack(f"{release}/secure")
        program("recover", str(BASE / "a"), "--adopt-copy", check=True)
        self.target = []
        self.environment.pop("CLUSTER_CONTEXT", None)
        self.environment["HOME"] = str(BASE / "admin")

    def start(self, *arguments: str) -> subprocess.Popen[bytes]:
        node = subprocess.Popen([PROGRAM, *arguments], stdout=subprocess.PIPE, env=self.environment)
        self.enterContext(node)
        self.addCleanup(node.kill)
        return node

    def start_nodes(self) -> list[subprocess.Popen[bytes]]:
        nodes = [self.start("node", "--dir", str(BASE / name)) for name in "ab"]
        self.cluster("status", "--wait", f"{60 * SLOWNESS:.0f}s", timeout=100)
        until(lambda: [agent["state"] for agent in self.json("agents")] == ["registered"] * 2, 60, "the agents are registered")
        return nodes

    def stop(self, nodes: list[subprocess.Popen[bytes]]) -> None:
        self.alice("scale", "--wait", "store", "0")
        until(lambda: not self.json("tasks", "--open"), 60, "the tasks have ended")
        for node in reversed(nodes):
            node.terminate()
            self.assertEqual(node.wait(60 * SLOWNESS), 0)

    def alice(self, *arguments: str, check: bool = True) -> Any:
        return program(*arguments, check=check, env=self.environment | {"HOME": str(BASE / "alice")}, timeout=120)

    def with_token(self, name: str, *arguments: str) -> Any:
        return program(*arguments, "--master", "127.0.0.1:7001", "--ca", str(BASE / "a/pki/ca.pem"), "--token",
                       str(BASE / f"{name}.token"), env=self.environment | {"HOME": str(BASE / "nobody")})

    def assert_permissions(self) -> None:
        """Checks the certificates and tokens that the release has issued."""
        for done, own in ((self.alice("secrets", "--json"), "shop"), (self.with_token("bob", "secrets", "--json"), "blog")):
            self.assertEqual(done.returncode, 0, done.stderr)
            self.assertEqual([secret["name"] for secret in json.loads(done.stdout)], [f"{own}~password"])
        self.assertIn("lacks the right", self.alice("secrets", "remove", "blog~password", check=False).stderr)
        self.assertIn("the token is not known", self.with_token("revoked", "secrets").stderr)

    def await_row(self, row: str) -> None:
        until(lambda: self.alice("exec", "store", "--", "cat", "data/row", check=False).stdout == row, 60, f"the volume has {row!r}")

    def test_a_stopped_cluster_keeps_its_teams_and_backups_takes_writes_and_restarts(self) -> None:
        for release in NUMBERED_RELEASES:
            with self.subTest(release):
                self.unpack_secure(release)
                nodes = self.start_nodes()
                self.assert_whole()
                self.assert_permissions()
                self.assertEqual(self.alice("run", "--set", 'secrets=[{name="password", variable="P"}]', "--", "printenv", "P").stdout,
                                 "of the shop\n")
                stored, = json.loads((self.stored / "protection.json").read_text())
                times = [point["taken_at"] for point in stored["points"]]
                until(lambda: [point["taken_at"] for point in self.json("volumes protection")[0]["points"]
                               if point["is_available"]] == times, 60, "the volume's backups are available")

                self.alice("scale", "--wait", "store", "1")
                self.await_row("live\n")
                self.alice("volumes", "recover", "store.0", "--force", "--at", stored["backed_up_at"])
                self.await_row("scheduled\n")
                self.alice("volumes", "restore", "--force", "store.0.data", str(BASE / "store.tar.zst"))
                self.await_row("archived\n")
                self.cluster("kv put", "later", release)

                self.stop(nodes)
                nodes = self.start_nodes()
                self.assert_whole()
                self.assert_permissions()
                self.assertEqual(self.json("kv get", "later")["value"], release)
                self.alice("scale", "--wait", "store", "1")
                self.await_row("archived\n")
                self.stop(nodes)

    def test_a_backup_becomes_a_cluster_that_accepts_the_same_certificates(self) -> None:
        for release in NUMBERED_RELEASES:
            with self.subTest(release):
                self.unpack_secure(release)
                directory = str(BASE / "restored")
                self.cluster("restore", str(self.stored / "masters.backup"), "--dir", directory, "--listen", "127.0.0.1:7001")
                node = self.start("create", "--dir", directory, "--advertise", "127.0.0.1", "--no-agent", "--foreground", "--json",
                                  "--timeout", f"{60 * SLOWNESS:.0f}s", "--secrets-key", str(BASE / "a/pki/secrets.key"))
                self.assertTrue(node.stdout and node.stdout.readline(), "the node reports that it serves")
                self.assert_whole()
                self.assert_permissions()
                self.cluster("kv put", "later", release)
                self.assertEqual(self.json("kv get", "later")["value"], release)


@unittest.skipUnless(os.environ.get("CLUSTER_SQLITE_SHARDS"), "the example sqlite_shards is not built")
class ShardFormatsTest(StoredDataTest):
    """Each shard has the rows 100 * SHARD to 100 * SHARD + 29. Host 3 has stopped before the last ten."""

    HOSTS = {1: (2, 3, 4), 2: (1, 2, 3)}  # By shard.
    SECRET = secrets.token_hex(32)

    def start(self, number: int) -> subprocess.Popen[str]:
        host = subprocess.Popen([os.environ["CLUSTER_SQLITE_SHARDS"], str(number), "7001", "7002", "7003", "7004"], cwd=BASE,
                                env=os.environ | {"CLUSTER_SECRET": self.SECRET}, stdin=subprocess.PIPE,
                                stdout=subprocess.PIPE, text=True)
        self.enterContext(host)
        self.addCleanup(host.kill)
        return host

    def ask(self, host: subprocess.Popen[str], line: str) -> list[int]:
        assert host.stdin is not None and host.stdout is not None
        print(line, file=host.stdin, flush=True)
        verdict, *values = host.stdout.readline().split()
        self.assertEqual(verdict, "ok", f"{line}: {values}")
        return [int(value) for value in values]

    def test_hosts_replay_catch_up_take_writes_and_restart(self) -> None:
        for release in NUMBERED_RELEASES:
            with self.subTest(release):
                self.extract(FORMATS / release / "shards.tar.zst")
                for number in range(1, 5):
                    program("recover", str(BASE / f"sqlite.{number}"), "--adopt-copy", check=True)
                (BASE / "sqlite.2.1.db").unlink()  # This replica has to apply all entries again.
                for rows in (30, 31):
                    hosts = {number: self.start(number) for number in range(5)}  # 0 is a client.
                    for shard, members in self.HOSTS.items():
                        self.ask(hosts[0], f"write {shard} INSERT INTO items VALUES({100 * shard + rows})")
                        for number in members:
                            self.assertEqual(self.ask(hosts[number], f"read {shard} SELECT id FROM items ORDER BY id"),
                                             [100 * shard + row for row in range(rows + 1)])
                    for host in hosts.values():
                        host.communicate(timeout=60 * SLOWNESS)
                        self.assertEqual(host.returncode, 0)


if __name__ == "__main__":
    run_in_namespaces("--net")

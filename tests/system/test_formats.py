"""The directories and backups that each release has written open whole. See tests/formats/README.md."""
import json
import os
import shutil
import subprocess
import time
import unittest
from datetime import datetime
from pathlib import Path

from harness import PROGRAM, SLOWNESS, kill_all, processes_of, program, until
from namespaces import command, run_in_namespaces

FORMATS = Path(__file__).resolve().parent.parent / "formats"
RELEASES = ("c123266", "df84874", "73b6498", "29d5c23", "7e056c3", "2965ec1")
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
}


class FormatsTest(unittest.TestCase):
    def setUp(self):
        command("ip", "link", "set", "lo", "up")
        BASE.mkdir(exist_ok=True)
        library = Path(os.environ["CLUSTER_CLOCK_SHIFT"])
        self.environment = os.environ | {"LD_PRELOAD": library.name, "LD_LIBRARY_PATH": str(library.parent),
                                         "CLUSTER_CLOCK_LINK": str(BASE / "clock"), "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def unpack(self, release):
        """Gives a subtest the release's stopped cluster, and ends the processes of the previous one."""
        self.doCleanups()
        self.stored = FORMATS / release
        self.target = ["--dir", str(BASE / "c")]
        command("mount", "-t", "tmpfs", "tmpfs", str(BASE))
        self.addCleanup(command, "umount", "--lazy", str(BASE))
        self.addCleanup(lambda: kill_all(processes_of(str(BASE))))
        command("tar", "--zstd", "-xf", str(self.stored / "cluster.tar.zst"), "-C", str(BASE))
        # Ended jobs expire, so the cluster runs an hour after it was stopped.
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


if __name__ == "__main__":
    run_in_namespaces("--net")

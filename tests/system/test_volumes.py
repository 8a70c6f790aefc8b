"""Volumes move, are copied and are saved while their instances write, and no write is lost."""
import glob
import json
import os
import re
import shutil
import struct
import unittest

from harness import PROGRAM, ClusterTest, until
from s3_server import S3Server

# Counts in three places: in a mapped file, whose time does not follow, and in a file of each volume.
# Only then is the number acknowledged, outside of the volumes.
INSTANCE = """
import mmap, os, select, struct, sys
def append(path):
    return os.open(path, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
mapped = os.open("data/mapped", os.O_RDWR | os.O_CREAT)
if os.fstat(mapped).st_size == 0:
    os.ftruncate(mapped, 8)
page = mmap.mmap(mapped, 8)
files = [append("data/count"), append("log/count")]
acknowledged = append(f"{sys.argv[1]}/{os.environ['CLUSTER_TASK']}.acknowledged")
number = struct.unpack("q", page[:8])[0]
while True:
    number += 1
    page[:8] = struct.pack("q", number)
    for file in [*files, acknowledged]:
        os.write(file, b"%d\\n" % number)
    select.select([], [], [], 0.005)
"""

SERVICE = """
name = "{name}"
kind = "service"
instances = {instances}
ordered = true
command = ["python3", "{base}/instance.py", "{base}"]
volumes = ["data:data:64MiB", "log:log"]
checks = [{{ command = ["test", "$(CLUSTER_INDEX)", "-ge", "0"], purpose = "readiness", interval = "500ms" }}]
cpus = 0.1
mem = 32
{more}
[deployment]
healthy_for = "100ms"
"""


def numbers_in(path):
    with open(path, encoding="ascii") as file:
        return [int(line) for line in file if line.endswith("\n")]


class VolumeTest(ClusterTest):
    def write(self, name, text):
        path = f"{self.cluster.base}/{name}"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return path

    def deploy(self, name, instances=1, more=""):
        self.write("instance.py", INSTANCE)
        path = self.write(name + ".toml", SERVICE.format(name=name, instances=instances, more=more,
                                                         base=self.cluster.base))
        self.cluster("deploy", "--wait", path, timeout=90, check=True)
        self.addCleanup(self.cluster, "kill", name)
        self.goes_on(name)

    def volumes(self, *arguments, **options):
        return self.cluster("volumes", *arguments, timeout=90, **options)

    def rows(self, name):
        return [row for row in self.cluster.json("volumes") if row["name"] == name]

    def home(self, name):
        return next(row for row in self.rows(name) if row["state"] in ("in use", "needed"))

    def path(self, row):
        return f"{self.cluster.directory}/{row['hostname']}/volumes/{row['name']}"

    def other_agent(self, name):
        home = self.home(name)["agent"]
        return next(row for row in self.cluster.json("agents") if row["id"] != home)

    def acknowledged(self, service):
        """Returns the numbers of each task of instance 0, the earliest task first."""
        paths = glob.glob(f"{self.cluster.base}/{service}.*.main.0.*.acknowledged")
        return [numbers_in(path) for path in sorted(paths, key=os.path.getmtime)]

    def goes_on(self, service):
        count = sum(map(len, self.acknowledged(service)))
        until(lambda: sum(map(len, self.acknowledged(service))) > count + 20, 60, f"{service} writes")

    def check_nothing_is_lost(self, service):
        self.goes_on(service)
        acknowledged = sum(self.acknowledged(service), [])
        self.assertEqual(acknowledged, sorted(set(acknowledged)), "a number was given twice")
        for volume in ("data", "log"):
            stored = numbers_in(self.path(self.home(f"{service}.0.{volume}")) + "/count")
            self.assertLessEqual(set(acknowledged), set(stored))


class MoveTest(VolumeTest):
    up = ("--masters", "3", "--agents", "3")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        # From now on, an agent reads the volumes of others only if they move to it.
        cls.cluster("rights", "grant", "local", "admin", check=True)

    def test_an_instance_moves_with_all_its_files(self):
        self.deploy("db")
        first, second = self.home("db.0.data"), self.other_agent("db.0.data")
        old = self.path(first)
        os.mkdir(f"{old}/a folder", 0o750)
        with open(f"{old}/a folder/ü\nname", "wb") as file:
            file.write(os.urandom(3 << 20))
        os.link(f"{old}/a folder/ü\nname", f"{old}/second name")
        os.symlink("/etc/passwd", f"{old}/link")
        with open(f"{old}/sparse", "wb") as file:
            file.truncate(32 << 20)
        if os.geteuid() == 0:
            os.chown(f"{old}/a folder", 1234, 5678)

        done = self.volumes("move", "db.0.data", "--to", second["hostname"], check=True)

        self.assertIn(f"has its volumes on agent {second['id']}", done.stdout)
        self.check_nothing_is_lost("db")
        self.assertEqual(len(self.acknowledged("db")), 2)
        new = self.path(self.home("db.0.data"))
        self.assertEqual(self.home("db.0.log")["agent"], second["id"])
        for name in ("a folder", "second name", "link", "sparse"):
            was, now = os.lstat(f"{old}/{name}"), os.lstat(f"{new}/{name}")
            for field in ("st_mode", "st_uid", "st_gid", "st_nlink", "st_size", "st_mtime_ns"):
                self.assertEqual(getattr(was, field), getattr(now, field), (name, field))
        self.assertEqual(os.stat(f"{new}/sparse").st_blocks, 0)
        self.assertEqual({row["state"] for row in self.rows("db.0.data")}, {"in use", "left over"})
        self.assertIn("already", self.volumes("move", "db.0", "--to", second["id"]).stderr)

        # The way back, while the leading master dies. What was left there is kept.
        self.volumes("move", "--detach", "db.0", "--to", first["agent"], check=True)
        self.cluster.kill(self.cluster.leader())
        self.cluster.up()
        until(lambda: [row for row in self.rows("db.0.data") if row["state"] == "in use"
                       and row["agent"] == first["agent"]], 60, "the next leader has moved it")
        self.check_nothing_is_lost("db")
        self.assertEqual(len(glob.glob(old + ".replaced-*")), 1)
        self.assertEqual(glob.glob(f"{self.cluster.directory}/*/volumes/db.*incoming*"), [])

    def test_a_drain_moves_the_volumes(self):
        self.deploy("queue", 2, 'volume_moves = true\nplacement = ["hostname unique"]')
        first = self.home("queue.0.data")["agent"]
        self.assertIn("move", self.cluster("plan", "--drain", first, check=True).stdout)

        self.cluster("agents", "drain", "--wait", "60s", first, timeout=90, check=True)

        second = self.home("queue.0.data")["agent"]
        self.assertNotIn(second, (first, self.home("queue.1.data")["agent"]))
        self.check_nothing_is_lost("queue")

        # Without a place for it, the instance runs on until there is one.
        waited = self.cluster("agents", "drain", "--wait", "1s", second)
        self.assertIn("`cluster why queue`", waited.stderr)
        self.assertIn("no other agent", self.cluster("why", "queue", check=True).stdout)
        self.assertEqual(len(self.acknowledged("queue")), 2)
        self.cluster("agents", "reactivate", first, check=True)
        until(lambda: len(self.acknowledged("queue")) == 3, 60, "it runs on the first agent again")
        self.cluster("agents", "reactivate", second, check=True)
        self.check_nothing_is_lost("queue")

    def test_only_a_volume_that_no_task_has_had_may_be_missing(self):
        self.deploy("young")
        home, other = self.home("young.0.log"), self.other_agent("young.0.log")
        self.cluster("scale", "--force", "young", "0", check=True)
        until(lambda: self.rows("young.0.log")[0]["tasks"] == 0, 30, "the instance has ended")
        shutil.rmtree(self.path(home))
        until(lambda: "it is missing" in self.cluster("doctor").stdout, 30, "the masters know")
        self.assertIn("it is missing", self.volumes("move", "young.0", "--to", other["id"]).stderr)

        os.remove(self.path(home).replace("/volumes/", "/volumes.known/"))
        self.assertIn("it is missing", self.volumes("move", "young.0", "--to", other["id"]).stderr)
        self.volumes("use", "young.0.log", "--empty", check=True)
        self.volumes("move", "young.0", "--to", other["id"], check=True)
        self.cluster("scale", "--wait", "young", "1", timeout=90, check=True)

        self.assertEqual(self.home("young.0.log")["agent"], other["id"])

    def test_a_move_that_fails_leaves_the_instance_running(self):
        self.deploy("stays")
        other = self.other_agent("stays.0.data")
        self.write(f"c/{other['hostname']}/volumes/stays.0.log.incoming", "no directory")

        failed = self.volumes("move", "stays.0", "--to", other["id"])

        self.assertEqual(failed.returncode, 1)
        self.assertRegex(failed.stderr, "stays on agent .* could not get the volume stays.0.log: .+")
        self.assertIn("has failed", self.cluster("why", "stays", check=True).stdout)
        until(lambda: not self.rows("stays.0.data.incoming"), 30, "the copy is removed")
        self.assertEqual(len(self.acknowledged("stays")), 1)
        self.assertIn("no instance of a service has", self.volumes("move", "nothing").stderr)


class CopyTest(VolumeTest):
    up = ("--masters", "1", "--agents", "2")

    def check_one_moment(self, data, log):
        with open(data + "/mapped", "rb") as file:
            counts = [struct.unpack("q", file.read())[0], numbers_in(data + "/count")[-1],
                      numbers_in(log + "/count")[-1]]
        self.assertEqual(counts, sorted(counts, reverse=True))
        self.assertLessEqual(counts[0] - counts[2], 1, counts)
        return counts[0]

    def test_a_snapshot_has_one_moment_and_the_instance_can_go_back_to_it(self):
        self.deploy("db")

        taken = self.volumes("snapshot", "db", "monday", check=True)

        self.assertEqual(taken.stdout.split(), ["db.0.data.monday", "db.0.log.monday"])
        saved = self.check_one_moment(*(self.path(self.rows(name)[0]) for name in taken.stdout.split()))
        self.check_nothing_is_lost("db")
        self.assertEqual(len(self.acknowledged("db")), 1)
        self.assertIn("already", self.volumes("snapshot", "db.0.data", "monday").stderr)
        self.assertIn("no name for a volume", self.volumes("snapshot", "db", "../x").stderr)
        other = self.cluster.submit('name = "other"\nshell = "true"\nvolumes = ["db.0.data.monday:data"]\ncpus = 0.1')
        until(lambda: "belongs to instance 0 of service db" in self.cluster("why", other).stdout, 30, "it is refused")
        self.cluster("kill", other)

        self.assertIn("--force", self.volumes("copy", "db.0.data.monday", "db.0.data").stderr)
        back = self.volumes("copy", "--force", "db.0.data.monday", "db.0.data", check=True)
        self.assertIn("kept as the volume db.0.data.replaced-", back.stdout)
        self.goes_on("db")
        self.assertEqual(self.acknowledged("db")[-1][0], saved + 1)
        self.assertEqual(glob.glob(f"{self.cluster.directory}/*/volumes/*copying*"), [])

    def test_a_volume_is_copied_to_another_agent_and_grows(self):
        self.deploy("shop")
        other = self.other_agent("shop.0.data")

        self.volumes("copy", "shop.0.data", "test-data", "--to", other["hostname"], check=True)

        [copy] = self.rows("test-data")
        self.assertEqual(copy["agent"], other["id"])
        self.assertGreater(len(numbers_in(self.path(copy) + "/count")), 20)
        self.assertEqual(glob.glob(f"{self.cluster.directory}/*/volumes/shop.0.data.*"), [])

        self.assertIn("can only grow", self.volumes("grow", "shop.0.data", "1MiB").stderr)
        self.volumes("grow", "--wait", "shop.0.data", "100MiB", check=True)
        self.assertEqual(self.home("shop.0.data")["bytes_max"], 100 << 20)
        self.check_nothing_is_lost("shop")

    def test_all_instances_are_saved_and_restored(self):
        self.deploy("ring", 2)
        folder = f"{self.cluster.base}/ring backups"
        self.assertIn("name a directory", self.volumes("backup", "--snapshot", "ring", folder).stderr)
        os.mkdir(folder)
        volumes = [f"ring.{number}.{name}" for number in (0, 1) for name in ("data", "log")]
        older = [f"{name}-20200101T000000Z.tar.zst" for name in volumes]
        others = ["ring.0.data-notes.tar.zst", "web.0.data-20190101T000000Z.tar.zst"]
        for name in [*older, *others, "ring.0.log-20190101T000000Z.tar.zst"]:
            self.write("ring backups/" + name, "")

        done = self.volumes("backup", "--snapshot", "--keep", "2", "ring", folder, check=True)

        written = [os.path.basename(path) for path in re.findall(r"wrote volume \S+ to (.+),", done.stdout)]
        self.assertEqual(len(written), 4)
        manifests = [name + ".manifest" for name in written]
        self.assertEqual(sorted(os.listdir(folder)), sorted(written + manifests + older + others))
        self.assertEqual(len(self.acknowledged("ring")), 1)
        self.assertEqual(glob.glob(f"{self.cluster.directory}/*/volumes/*backup*"), [])

        self.goes_on("ring")
        self.assertIn("the latest is", self.volumes("restore", "--force", "--at", "1", "ring", folder).stderr)
        done = self.volumes("restore", "--force", "ring", folder, check=True)
        self.assertEqual(re.findall(r"restored volume (\S+)", done.stdout), volumes)
        self.goes_on("ring")
        before, after = self.acknowledged("ring")
        self.assertLess(after[0], before[-1] - 10)

        # A volume that was lost is not replaced by an empty one, but by its backup.
        lost = self.path(self.home("ring.0.data"))
        os.rename(lost, f"{self.cluster.base}/lost")
        self.volumes("restore", "--force", "ring.0.data", folder, check=True)
        until(lambda: [numbers[:1] for numbers in self.acknowledged("ring")[2:]] == [after[:1]], 60, "it runs again")

    @unittest.skipUnless(shutil.which("rclone"), "rclone is not installed")
    def test_a_command_is_saved_to_s3_every_night(self):
        self.deploy("notes")
        server = S3Server()
        self.addCleanup(server.close)
        plain = {name: value for name, value in os.environ.items() if not name.startswith(("AWS_", "RCLONE_"))}
        with_keys = {**plain, **server.variables()}
        dump = os.urandom(300_000)
        data = self.path(self.home("notes.0.data"))
        with open(data + "/dump", "wb") as file:
            file.write(dump)
        place = "s3://backups/notes/"
        command = [PROGRAM, "volumes", "backup", "--dir", self.cluster.directory, "--keep", "1", "notes", place,
                   "--", "cat", "data/dump"]
        variables = ", ".join(f'{name} = "{value}"' for name, value in server.variables().items())
        server.objects["notes/notes.0-20200101T000000Z.dump"] = b"old"
        self.cluster.submit(f'name = "nightly"\nschedule = "0 2 * * *"\ncommand = {json.dumps(command)}\n'
                            f"env = {{ {variables} }}\ncpus = 0.5\nmem = 256\n")

        self.cluster("schedules", "run", "nightly", check=True)

        until(lambda: [data for name, data in list(server.objects.items()) if not name.endswith(".manifest")] == [dump],
              60, "the new backup has replaced the old one")
        self.volumes("restore", "notes.0", place, "--", "sh", "-c", "cat > data/back", env=with_keys, check=True)
        with open(data + "/back", "rb") as file:
            self.assertEqual(file.read(), dump)

        failed = self.volumes("backup", "notes", place + "half", "--", "sh", "-c", "echo half; exit 3", env=with_keys)
        self.assertIn("exit code 3", failed.stderr)
        self.assertNotIn("notes/half", server.objects)
        for variables, where, problem in ((plain, place, "AWS_ACCESS_KEY_ID"),
                                          ({**with_keys, "AWS_ACCESS_KEY_ID": "x"}, place, "InvalidAccessKeyId"),
                                          (with_keys, "s3://other/", "cannot list s3://other/")):
            self.assertIn(problem, self.volumes("backup", "notes", where, "--", "true", env=variables).stderr)
        missing = self.volumes("restore", "--force", "notes.0.data", place + "none", env=with_keys)
        self.assertIn("there is no object", missing.stderr)
        self.assertEqual(len(self.acknowledged("notes")), 1)


if __name__ == "__main__":
    unittest.main()

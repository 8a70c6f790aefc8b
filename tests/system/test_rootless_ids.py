"""An ordinary user runs images that have several users, and keeps their files."""
import hashlib
import io
import json
import os
import platform
import shutil
import struct
import subprocess
import tarfile
import unittest
from pathlib import Path

from harness import HAS_ADAPTERS, Cluster, ClusterTest, until
from namespaces import command, run_in_namespaces
from ordinary_user import OrdinaryUser, UserCluster

NEEDED = ("busybox", "skopeo", "newuidmap", "zstd")
SMALL = 'cpus = 0.01\nmem = 32\nnetwork.mode = "none"\n'
SERVICE = 'kind = "service"\ndeployment.healthy_for = "50ms"\n'
# Like the entrypoint of PostgreSQL's image.
ENTRYPOINT = "chown app:app /data; chmod 700 /data; exec su app -c 'exec sleep 600'"
FILL = r"""cd /data; umask 77; mkdir d; echo rows >d/rows; head -c 300000 /dev/urandom >"$(printf 'd/"\n\303')"
ln -s rows d/link; chown -hR app:extra d; touch root group user; chown :7 group; chown 7 user
chmod 6750 root user"""
LIST = "cd /data; stat -c '%n %u:%g %a %F' . * d/* | cat -v; cat d/rows"
MAKE_LOGS = "for d in /src/a/b /data/a/b; do mkdir -p $d; touch $d/log; chown app:app $d/log; done"
APPEND_LOGS = "echo more | tee -a /src/a/b/log /data/a/b/log"


def tar_of(*entries):
    """Each entry is a path, an owner, a mode, and bytes, a link's target, or None for a directory."""
    stream = io.BytesIO()
    with tarfile.open(fileobj=stream, mode="w") as archive:
        for path, owner, mode, contents in entries:
            info = tarfile.TarInfo(path)
            info.uid, info.gid, info.mode = owner, owner, mode
            if contents is None:
                info.type = tarfile.DIRTYPE
            elif isinstance(contents, str):
                info.type, info.linkname = tarfile.SYMTYPE, contents
            else:
                info.size = len(contents)
            archive.addfile(info, io.BytesIO(contents) if info.size else None)
    return stream.getvalue()


def write_image(folder):
    applets = set(subprocess.check_output(["busybox", "--list"], text=True).split()) - {"busybox"}
    layers = [tar_of(("bin/busybox", 0, 0o755, Path(shutil.which("busybox")).read_bytes()),
                     *((f"bin/{name}", 0, 0o777, "busybox") for name in sorted(applets)),
                     ("etc/passwd", 0, 0o644, b"root:x:0:0::/:/bin/sh\napp:x:999:999::/:/bin/sh\n"),
                     ("etc/group", 0, 0o644, b"root:x:0:\napp:x:999:\nextra:x:50:app\n"),
                     ("setuid", 7, 0o4755, b"x"), ("gone", 0, 0o644, b"x"), ("emptied/old", 0, 0o644, b"x"),
                     ("app", 999, 0o700, None)),
              tar_of(("app/note", 999, 0o600, b"private\n"), (".wh.gone", 0, 0o644, b""),
                     ("emptied/.wh..wh..opq", 0, 0o644, b""))]
    (folder / "blobs/sha256").mkdir(parents=True)

    def blob(kind, contents):
        data = contents if isinstance(contents, bytes) else json.dumps(contents).encode()
        digest = hashlib.sha256(data).hexdigest()
        (folder / "blobs/sha256" / digest).write_bytes(data)
        return {"mediaType": "application/vnd.oci.image." + kind, "digest": "sha256:" + digest, "size": len(data)}

    layers = [blob("layer.v1.tar", layer) for layer in layers]
    config = {"architecture": {"x86_64": "amd64", "aarch64": "arm64"}[platform.machine()], "os": "linux",
              "config": {}, "rootfs": {"type": "layers", "diff_ids": [layer["digest"] for layer in layers]}}
    manifest = blob("manifest.v1+json", {"schemaVersion": 2, "config": blob("config.v1+json", config), "layers": layers})
    manifest["annotations"] = {"org.opencontainers.image.ref.name": "1"}
    (folder / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [manifest]}))
    (folder / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
    return f"oci:{folder}:1"


@unittest.skipUnless(all(map(shutil.which, NEEDED)), "needs " + ", ".join(NEEDED))
class RootlessTest(ClusterTest):
    has_ranges = True

    @classmethod
    def setUpClass(cls):
        cls.user = OrdinaryUser(cls.has_ranges)
        cls.home = Path(cls.user.home)
        cls.cluster = UserCluster(cls.user, *cls.up, "--host-path", cls.user.home)
        os.chmod(cls.cluster.base, 0o755)
        cls.layout = Path(cls.cluster.base, "image")
        cls.image = write_image(cls.layout)

    def ok(self, *arguments, **options):
        return self.cluster(*arguments, check=True, **options).stdout.strip()

    def deploy(self, name, settings="", *options, shell="exec sleep 600"):
        self.ok("deploy", "--wait", *options, "-", input=f'name = "{name}"\nimage = "{self.image}"\n'
                f"shell = {json.dumps(shell)}\n{SMALL}{SERVICE}{settings}")

    def finish(self, text):
        job = self.cluster.submit(text)
        until(lambda: self.cluster.job(job)["state"] in ("succeeded", "failed"), 30, "the job ends")
        self.assertEqual(self.cluster.job(job)["state"], "succeeded", self.cluster.tasks(job))
        return job

    def inside(self, name, script, cluster=None):
        """Waits until the service runs, and returns the script's output."""
        cluster = cluster or self.cluster
        until(lambda: cluster("exec", name, "--", "true").returncode == 0, 20, f"{name} runs")
        return cluster("exec", name, "--", "sh", "-ec", script, check=True).stdout.strip()

    def check_image_as_app(self, name):
        self.assertEqual(self.inside(name, "stat -c '%u:%g %a' / /etc/passwd /setuid /app; cat /app/note; "
                                     "touch /app/new; test ! -e /gone; ls /emptied; id -u").splitlines(),
                         ["0:0 755", "0:0 644", "7:7 4755", "999:999 700", "private", "999"])


class SubordinateIdsTest(RootlessTest):
    up = ("--masters", "1", "--agents", "2")

    def test_a_user_has_its_files_groups_secrets_checks_and_signals(self):
        self.ok("secrets", "set", "word", input="sesame")
        self.deploy("plain", 'user = "app"\ngroups = ["1000650000"]\nsecrets = [{ name = "word", variable = "WORD" }]\n'
                    'checks = [{ command = ["cat", "/app/note"], interval = "200ms" }]',
                    shell="trap 'echo stopped >/dev/stdout; exit' TERM; sleep 600 & wait")
        self.check_image_as_app("plain")
        self.assertCountEqual(self.inside("plain", "id -G; echo $WORD").split(), ["999", "50", "1000650000", "sesame"])
        task = self.cluster.json("instances", "plain")[0]["task"]
        self.ok("cp", f"{task}:/app/note", "note")
        self.ok("cp", "note", f"{task}:/app/copy")
        self.assertEqual(self.inside("plain", "stat -c %u /app/copy; cat /app/copy"), "999\nprivate")
        self.ok("kill", "plain")
        until(lambda: self.ok("logs", task) == "stopped", 10, "the stop signal arrives")

    def test_private_outputs_and_results_reach_a_stage_of_another_user(self):
        stage = f'[[stage]]\nimage = "{self.image}"\ndirectory = "/sandbox"\n{SMALL}'
        job = self.finish(f'''name = "stages"
            {stage}
            name = "make"
            user = "app"
            shell = "umask 77; mkdir out; echo made >out/file"
            outputs = ["out/*"]
            {stage}
            name = "use"
            user = "1000650000"
            after = ["make"]
            shell = "umask 77; echo $(id -u) $(cat inputs/make/out/file) >$CLUSTER_RESULT"''')
        self.assertEqual(self.ok("result", job, "use"), "1000650000 made")

    def test_a_user_writes_to_a_bind_mount_as_the_agents_user(self):
        folder = self.home / "bound"
        folder.mkdir(0o700)
        self.user.give(folder)
        self.deploy("bound", f'''user = "app"\nvolumes = [{{ source = "{folder}", target = "/host" }}]
            containers = [{{ name = "other", kind = "init", user = "7", command = ["touch", "/host/other"] }}]''')
        self.check_image_as_app("bound")
        self.inside("bound", "touch /host/main")
        self.assertEqual([(one.stat().st_uid, one.stat().st_gid) for one in folder.iterdir()],
                         [(self.user.uid, self.user.gid)] * 2)

    def compose(self, project, **users):
        """Deploys services that share a directory and a volume."""
        folder = self.home / project
        (folder / "src").mkdir(parents=True, exist_ok=True)
        os.chown(folder / "src", self.user.uid, self.user.gid)
        common = {"image": self.image, "network_mode": "none", "init": True, "command": "sleep 600",
                  "volumes": ["./src:/src", "data:/data"], "secrets": ["word"]}
        (folder / "word").write_text("sesame")
        (folder / "compose.yaml").write_text(json.dumps({
            "services": {name: common | {"user": user} for name, user in users.items()},
            "volumes": {"data": {}}, "secrets": {"word": {"file": "word"}}}))
        return self.cluster("deploy", "--remove-orphans", str(folder), check=True).stderr

    @unittest.skipUnless(HAS_ADAPTERS, "needs the adapters")
    def test_a_user_has_one_id_in_services_that_share_files(self):
        self.compose("blog", web="root", cron="app")
        self.inside("blog~web", "echo started >/dev/stdout; touch /etc/new /src/root; " + MAKE_LOGS)
        self.inside("blog~cron", "touch /src/cron; " + APPEND_LOGS)
        for name in ("blog~web", "blog~cron"):
            self.assertEqual(self.inside(name, "stat -c %u /src/root /src/cron; cat /run/secrets/word").split(), ["0", "999", "sesame"])
        said = self.compose("blog", added="7", tool="0", web="root", cron="app")
        self.assertIn("web: unchanged", said)
        self.assertEqual([line.split(":")[0] for line in said.splitlines() if "other owners" in line], ["added"])
        self.assertEqual(self.inside("blog~tool", "stat -c %u /src/root /src/cron").split(), ["0", "999"])
        self.ok("projects", "remove", "blog")
        self.compose("blog", web="0")
        self.inside("blog~web", f"su app -c '{APPEND_LOGS}'")

    @unittest.skipUnless(HAS_ADAPTERS, "needs the adapters")
    def test_a_user_keeps_the_files_of_its_subordinate_id(self):
        self.compose("wiki", web="root")
        self.inside("wiki~web", MAKE_LOGS)
        self.assertIn("now stands for user app", self.compose("wiki", web="root", cron="app"))
        self.inside("wiki~web", f"su app -c '{APPEND_LOGS}'")
        # The manual gives this command for converting them.
        self.user.run("unshare", "--map-auto", "--map-root-user", "chown", "-hR", "--from", "999", "0:0", self.home / "wiki/src",
                      *Path(self.cluster.directory).glob("*/volumes/wiki~data"), check=True)
        self.ok("restart", "--wait", "wiki~web")
        self.inside("wiki~web", f"su app -c '{APPEND_LOGS}'")
        self.inside("wiki~cron", APPEND_LOGS)

    @unittest.skipUnless(HAS_ADAPTERS, "needs the adapters")
    def test_files_outside_volumes_keep_their_owners_when_the_id_map_changes(self):
        fill, show = (script.replace("cd /data", "cd /own") for script in (FILL, LIST + "; ls /etc"))
        self.compose("remapped", web="root")
        self.inside("remapped~web", f"mkdir /own; {fill}; rm /bin/tee")
        before = self.inside("remapped~web", show)

        self.compose("remapped", web="root", cron="app")

        self.assertEqual(self.inside("remapped~web", "stat -c %u /src; test ! -e /bin/tee"), "999")
        self.assertEqual(self.inside("remapped~web", show), before)
        self.ok("rollback", "--wait", "remapped~web")
        self.assertEqual(self.inside("remapped~web", "stat -c %u /src"), "0")
        self.assertEqual(self.inside("remapped~web", show), before)

    def test_an_init_container_gives_a_volume_to_the_main_one(self):
        for name, model in (("job", "false"), ("pod", "true")):
            self.deploy(name, f'''user = "app"\nown_system_files = {model}
                volumes = ["{name}-data:/data", "{name}-app:/app"]
                [[containers]]
                name = "prepare"
                kind = "init"
                user = "0"
                command = ["sh", "-ec", "mkdir -m 700 /data/a /data/b; chown app /data/a"]''')
            self.assertEqual(self.inside(name, "touch /data/a/x; stat -c %u /data/* /app/note").split(),
                             ["999", "0", "999"])
        # The manual gives this command for copying a kept cluster.
        for number, path in enumerate(Path(self.cluster.directory).glob("*/volumes/*data/b")):
            copy = self.home / f"copy{number}"
            self.user.run("unshare", "--map-auto", "--map-root-user", "cp", "-a", path, copy, check=True)
            self.assertEqual((copy.stat().st_uid, copy.stat().st_gid), (path.stat().st_uid, path.stat().st_gid))
        self.assertTrue((self.home / "copy0").exists())

    def test_a_task_without_an_image_has_a_container_with_users(self):
        self.finish(f'''shell = "test $(id -u) = {self.user.uid}"\n{SMALL}
            [[containers]]
            name = "first"
            kind = "init"
            image = "{self.image}"
            command = ["su", "app", "-c", "cat /app/note"]''')

    def test_owners_survive_every_copy_of_a_volume(self):
        self.deploy("db", 'ordered = true\nvolumes = ["data:/data"]', shell=ENTRYPOINT)
        until(lambda: self.inside("db", "stat -c %a /data") == "700", 10, "the entrypoint has run")
        files = self.inside("db", f"{FILL}; {LIST}")
        self.assertIn("d/rows 999:50 600", files)
        [path] = Path(self.cluster.directory).glob("*/volumes/db.0.data")
        self.assertEqual((path.stat().st_uid, path.stat().st_gid),
                         (self.user.first_subuid + 998, self.user.first_subgid + 998))
        [row] = (one for one in self.cluster.json("volumes") if one["name"] == "db.0.data")
        self.assertGreater(row["bytes"], 300000)

        # The container's root, who is the agent's user, may bind low ports with this file.
        capability = struct.pack("<6I", 0x03000001, 1 << 10, 0, 0, 0, path.parent.stat().st_uid)
        os.setxattr(path / "d/rows", "security.capability", capability)

        self.ok("volumes", "snapshot", "db", "early")
        self.ok("volumes", "backup", "--snapshot", "db.0.data", "db.tar.zst")
        for restore in (("copy", "--force", "db.0.data.early", "db.0.data"),
                        ("restore", "--force", "db.0.data", "db.tar.zst")):
            self.inside("db", "rm -r /data/d")
            self.ok("volumes", *restore)
            self.assertEqual(self.inside("db", LIST), files, restore)
            self.assertEqual(os.getxattr(path / "d/rows", "security.capability"), capability, restore)
        self.ok("volumes", "move", "db.0.data", "--to", "agent-1" if "agent-2" in path.parts else "agent-2")
        self.assertEqual(self.inside("db", LIST), files)
        for copy in Path(self.cluster.directory).glob("*/volumes/db.0.data"):
            self.assertEqual(os.getxattr(copy / "d/rows", "security.capability"), capability, copy)
        self.ok("volumes", "remove", "db.0.data.early")
        self.assertFalse(path.with_name("db.0.data.early").exists())

    def test_an_empty_private_directory_does_not_pass_for_the_volume(self):
        self.deploy("lost", 'ordered = true\nvolumes = ["data:/data"]', shell=ENTRYPOINT)
        self.inside("lost", "touch /data/rows")
        self.ok("restart", "--wait", "lost")  # The agent notes which directory has the files.
        [path] = Path(self.cluster.directory).glob("*/volumes/lost.0.data")
        away = path.rename(self.home / "unmounted")
        path.mkdir(0o700)
        os.chown(path, self.user.first_subuid + 998, self.user.first_subgid + 998)
        self.ok("kill", self.cluster.json("instances", "lost")[0]["task"])
        until(lambda: "is not the directory that had its files" in self.cluster("why", "lost").stdout, 15, "it waits")
        away.rename(path)

    def test_a_volume_migrates_to_other_ranges_and_down_removes_it(self):
        other = UserCluster(OrdinaryUser(), "--masters", "1", "--agents", "1")
        self.addCleanup(other.remove)
        self.ok("projects", "create", "shop")
        self.deploy("db", 'ordered = true\nvolumes = ["data:/data"]', "--project", "shop", shell=ENTRYPOINT)
        until(lambda: self.inside("shop~db", "stat -c %a /data") == "700", 10, "the entrypoint has run")
        files = self.inside("shop~db", f"{FILL}; {LIST}")
        self.ok("migrate", "shop", "--to", other.directory, user=0)
        self.assertEqual(self.inside("shop~db", LIST, cluster=other), files)
        other("down", "--yes", check=True)
        self.assertFalse(os.path.exists(other.directory))

    def test_volumes_keep_their_owners_and_modes_on_a_root_agent(self) -> None:
        other = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(other.remove)
        self.ok("projects", "create", "promoted")
        volume = 'ordered = true\nvolumes = ["data:/data"]\n'
        simple = "cd /data; umask 77; chmod 700 .; mkdir d; echo rows >d/rows; chmod u+s d/rows"
        files = {}
        for name, settings, script in (("db", "", f"chown app:app /data; {FILL}"), ("root", "", simple),
                                       ("app", 'user = "app"\n', simple)):
            self.deploy(name, volume + settings, "--project", "promoted")
            files[name] = self.inside(f"promoted~{name}", f"{script}; {LIST}")
        self.ok("volumes", "backup", "--snapshot", "promoted~app.0.data", "app.tar.zst")

        self.ok("migrate", "promoted", "--to", other.directory, user=0)

        self.assertEqual({name: self.inside(f"promoted~{name}", LIST, cluster=other) for name in files}, files)
        other("volumes", "restore", "--force", "promoted~app.0.data", str(self.home / "app.tar.zst"), check=True)
        self.assertEqual(self.inside("promoted~app", LIST, cluster=other), files["app"])


class SingleIdTest(RootlessTest):
    has_ranges = False

    def test_images_volumes_and_backups_stay_usable_when_ranges_are_added(self):
        advice = f"usermod --add-subuids .* --add-subgids .* {self.user.name}"
        self.assertRegex(self.ok("agents", "--features"), advice)
        settings = 'user = "app"\nordered = true\nvolumes = ["data:/data"]\n'
        self.deploy("old", settings)
        self.inside("old", "umask 77; chmod 700 /data; echo rows >/data/rows")
        self.ok("volumes", "backup", "--snapshot", "old.0.data", "old.tar.zst")
        self.ok("down", "--keep")
        self.user.add_subordinate_ids()
        shutil.rmtree(self.layout)
        self.cluster.up()

        use = "stat -c %u /data /data/rows; cat /data/rows /app/note; touch /data/new"
        self.assertNotRegex(self.ok("agents", "--features"), advice)
        self.assertEqual(self.inside("old", use).split(), ["999", "999", "rows", "private"])
        write_image(self.layout)
        self.deploy("old", settings + "own_system_files = true")
        self.check_image_as_app("old")
        self.inside("old", "rm /data/rows")
        self.ok("volumes", "restore", "--force", "old.0.data", "old.tar.zst")
        self.assertEqual(self.inside("old", use).split(), ["999", "999", "rows", "private"])


@unittest.skipUnless(shutil.which("getsubids") and shutil.which("cc"), "needs getsubids and cc")
class NameServiceTest(RootlessTest):
    has_ranges = False

    def restart(self):
        self.ok("down", "--keep")
        self.cluster.up()

    def test_ranges_come_from_the_service_in_nsswitch_conf(self):
        switch = Path("/etc/nsswitch.conf")  # This test has its own /etc and mounts.
        self.addCleanup(switch.write_text, switch.read_text())
        switch.write_text("subid: example\n" + switch.read_text())
        self.restart()
        advice = self.ok("agents", "--features")
        self.assertIn(f"getsubids {self.user.name}", advice)
        self.assertNotIn("usermod", advice)

        modules = self.home.parent / "modules"
        modules.mkdir()
        command("cc", "-shared", "-fPIC", "-o", f"{modules}/libsubid_example.so", str(Path(__file__).with_name("subid_service.c")))
        command("mount", "-t", "overlay", "overlay", "-o", f"lowerdir={modules}:/usr/lib", "/usr/lib")
        self.addCleanup(command, "umount", "--lazy", "/usr/lib")
        self.restart()
        self.deploy("named", 'user = "app"')
        self.check_image_as_app("named")
        self.assertRegex(self.inside("named", "cat /proc/self/uid_map /proc/self/gid_map"), f"(?s){0x80000000}.*{0x90000000}")


if __name__ == "__main__":
    run_in_namespaces("--net")

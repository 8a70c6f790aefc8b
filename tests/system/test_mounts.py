"""Mounts and built images of applications on a real cluster, in a network namespace of its own."""
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from harness import ClusterTest, until

DOCKERFILE = """FROM scratch
COPY root /
COPY --chown=7:7 seed /app/modules/
ENV PATH=/bin
STOPSIGNAL SIGKILL
CMD ["sleep", "600"]
"""
COMMON = 'build: ../image, restart: always, healthcheck: {test: [CMD, sh, -c, ":"], interval: 1s}'


@unittest.skipUnless(os.environ.get("CLUSTER_TEST_APART") and all(map(shutil.which, ("buildah", "busybox", "skopeo"))),
                     "needs root, namespaces, buildah, busybox and skopeo")
class MountsTest(ClusterTest):
    up = ("--masters", "1", "--agents", "4")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.base = base = Path(cls.cluster.base)
        (base / "storage.conf").write_text(f'[storage]\ndriver = "vfs"\ngraphroot = "{base}/b"\nrunroot = "{base}/r"\n')
        os.environ["CONTAINERS_STORAGE_CONF"] = str(base / "storage.conf")
        cls.write("image/Dockerfile", DOCKERFILE)
        cls.write("image/seed", "seed")
        (base / "image/root/bin").mkdir(parents=True)
        shutil.copy(shutil.which("busybox"), base / "image/root/bin")
        for name in ("sh", "sleep", "cat", "chown", "stat", "ln"):
            (base / "image/root/bin" / name).symlink_to("busybox")
        for grant in ("local admin", "ann developer --role a", "bob viewer"):
            cls.cluster("rights", "grant", *grant.split(), check=True)

    @classmethod
    def write(cls, name, text):
        (cls.base / name).parent.mkdir(parents=True, exist_ok=True)
        (cls.base / name).write_text(text)

    def ok(self, *arguments, **options):
        return self.cluster(*arguments, cwd=self.base, check=True, **options).stdout.strip()

    def deploy(self, project, check=True):
        done = self.cluster("deploy", f"{project}/compose.yaml", cwd=self.base, check=check)
        return done.stdout + done.stderr

    def tasks(self, project):
        return sorted(one["task"] for one in self.cluster.json("instances", "--project", project))

    def inside(self, service, script):
        task, = (one for one in self.tasks(service.split("~")[0]) if one.startswith(service + "."))
        return self.ok("exec", task, "--", "sh", "-c", script)

    def make_remote(self, agents="*"):
        """Keeps the client from recognising these agents as those of its machine, until the cleanup."""
        for marker in Path(self.cluster.directory).glob(f"{agents}/host-paths/_agent"):
            self.addCleanup(marker.write_text, marker.read_text())
            marker.write_text("another")

    def holders(self, image):
        name = image.removeprefix("cluster://").replace("sha256:", "")
        return {path.parents[2].name for path in Path(self.cluster.directory).glob(f"*/built-images/images/{name}")}

    @unittest.skipIf(os.environ.get("CLUSTER_HAS_ADAPTERS") == "0", "needs the importers")
    def test_a_local_cluster_mounts_as_docker_does(self):
        self.write("shop/code/main", "code")
        self.write("shop/compose.yaml", f"""
services:
  db: {{{COMMON}, volumes: [/app/modules, "./code:/app", "./var/data:/data", "common:/common"]}}
  web: {{{COMMON}, depends_on: [db], volumes: ["common:/app/modules", "./code:/code:ro", "/etc/localtime:/etc/localtime:ro"]}}
volumes: {{common: }}
""")
        self.deploy("shop")
        self.assertEqual(self.inside("shop~db", "cat /app/main /app/modules/seed /common/seed"), "codeseedseed")
        self.inside("shop~db", "echo kept > /app/modules/new && echo x > /data/x && chown 999 /data")
        self.assertEqual([(self.base / "shop/var" / name).stat().st_uid for name in ("data", "data/x")], [999, 0])
        self.assertEqual(self.inside("shop~web", "(echo > /code/main) || stat -c %u /app/modules/seed"), "7")

        before = self.tasks("shop")
        self.deploy("shop")
        self.assertEqual(self.tasks("shop"), before)
        self.ok("restart", "--wait", "shop~db")
        self.assertEqual(self.inside("shop~db", "cat /app/modules/new"), "kept")

        # Others get the path only with --host-path, which leaves the tasks running.
        code = self.base / "shop/code"
        self.write("blog/compose.yaml", f'services:\n  web: {{{COMMON}, volumes: ["{code}:/code"]}}\n')
        self.assertIn(f"cluster up --host-path {code}", self.deploy("blog", check=False))
        read = ("run", "--volume", f"{code}:code", "--", "cat", "code/main")
        self.assertIn("does not allow", self.cluster(*read).stderr)
        before = self.tasks("shop")
        self.ok("up", "--host-path", str(code))
        self.assertEqual(self.ok(*read), "code")
        until(lambda: self.tasks("shop") == before, 20, "the same tasks run")
        self.ok("projects", "remove", "shop")
        self.assertEqual(list(Path(self.cluster.directory).glob("*/host-paths/shop")), [])

    @unittest.skipIf(os.environ.get("CLUSTER_HAS_ADAPTERS") == "0", "needs the importers")
    def test_a_remote_cluster_gets_uploads_and_volumes(self):
        self.make_remote()
        self.write("far/app.conf", "one")
        self.write("far/html/index", "page")
        self.write("far/compose.yaml", f"""
services:
  web: {{{COMMON}, volumes: ["./app.conf:/etc/app.conf:ro", "./html:/html", "./state:/state"]}}
""")
        said = self.deploy("far")
        for text in ("./app.conf is uploaded", "./html becomes the volume", "./state becomes the volume"):
            self.assertIn(text, said)
        self.inside("far~web", "cat /etc/app.conf > /state/x; echo photo > /html/new; echo -n edited >> /html/index")
        before = self.tasks("far")
        self.deploy("far")
        self.assertEqual(self.tasks("far"), before)
        self.assertFalse((self.base / "far/state").exists())
        self.write("far/state/stray", "")
        self.write("far/app.conf", "two")
        self.deploy("far")
        self.assertEqual(self.inside("far~web", "cat /state/x /etc/app.conf /html/index /html/new"), "onetwopageeditedphoto")

        self.write("far/html/index", "second")
        self.assertIn("the files of ./html have changed", self.deploy("far", check=False))
        compose = self.base / "far/compose.yaml"
        compose.write_text(compose.read_text().replace(":/html", ":/html:ro"))
        self.deploy("far")
        self.assertEqual(self.inside("far~web", "cat /html/*"), "second")
        compose.write_text(compose.read_text().replace("app.conf:ro", "app.conf"))
        self.assertIn("web may write to the file ./app.conf", self.deploy("far", check=False))
        compose.write_text(compose.read_text().replace(', "./html:/html:ro"', ""))

        self.doCleanups()
        volume = re.search(r"in the volume (\S+), but the cluster is local", self.deploy("far", check=False))[1]
        self.write("far/compose.yaml",
                   f'services:\n  web: {{{COMMON}, volumes: ["{volume}:/state"]}}\nvolumes:\n  {volume}:\n')
        self.deploy("far")
        self.assertEqual(self.inside("far~web", "cat /state/x"), "one")

    @unittest.skipIf(os.environ.get("CLUSTER_HAS_ADAPTERS") == "0", "needs the importers")
    def test_the_uploaded_copy_of_a_task_becomes_the_volume_as_the_task_leaves_it(self) -> None:
        self.make_remote()
        for name in ("code", "edited", "deleted"):
            self.write(f"moved/site/{name}", "old ")
        place = "mounts/site-" + hashlib.sha256(b"./site").hexdigest()[:6]
        common = {"kind": "service", "image": self.ok("build", "old", "image"), "deployment": {"healthy_for": "0s"}}
        self.ok("projects", "create", "moved")
        # Release 1.1 has deployed the file so. The group of the volumes is on another agent than the copy.
        for service in ({"name": "db", "volumes": ["data:/data"], "colocate": "volumes",
                         "placement": ["hostname is agent-1"]},
                        {"name": "web", "instances": 2, "uploads": [f"{self.base}/moved/site:{place}"],
                         "placement": ["hostname is agent-2"], "stop_signal": "SIGTERM",
                         "command": ["sh", "-c", "trap 'echo last > /site/stop; exit' TERM; sleep 600 & wait"],
                         "volumes": [{"kind": "sandbox", "source": place, "target": "/site"}]}):
            self.ok("deploy", "--wait", "--project", "moved", "-", input=json.dumps(common | service))
        self.write("moved/compose.yaml", f"""
services:
  db: {{{COMMON}, volumes: ["data:/data"]}}
  web: {{{COMMON}, volumes: ["./site:/site"]}}
volumes: {{data: }}
""")
        self.assertIn("2 tasks have a copy each", self.deploy("moved", check=False))
        self.ok("scale", "--wait", "moved~web", "1")
        until(lambda: len(self.cluster.running("moved~web")) == 1 == sum(
            task["state"] != "killed" for task in self.cluster.tasks("moved~web")), 30, "one task is left")
        self.inside("moved~web", "echo -n 'task ' > /site/edited; echo photo > /site/photo; "
                                 "chown 33:34 /site/photo; busybox rm /site/deleted")
        self.write("moved/site/code", "new ")
        self.assertIn("the files of ./site have changed", self.deploy("moved", check=False))
        self.write("moved/site/code", "old ")

        self.deploy("moved")

        self.assertEqual(self.inside("moved~web", "cat /site/*; stat -c %u:%g /site/photo"), "old task photo\nlast\n33:34")
        self.assertIn("web: unchanged", self.deploy("moved"))

    @unittest.skipIf(os.environ.get("CLUSTER_HAS_ADAPTERS") == "0", "needs the importers")
    def test_only_an_agent_that_has_had_volumes_of_the_project_holds_up_a_new_volume(self) -> None:
        def deploy(volume: str) -> str:
            self.write("waits/compose.yaml",
                       f'services:\n  web: {{{COMMON}, volumes: ["{volume}:/data"]}}\nvolumes:\n  {volume}:\n')
            done = self.cluster("deploy", "waits/compose.yaml", cwd=self.base)
            return "" if done.returncode == 0 else done.stderr

        self.ok("projects", "create", "waits")
        self.ok("run", "--project", "waits", "--set", 'placement=["hostname is agent-3"]', "--set",
                'volumes=[{"kind": "persistent", "source": "waits_data", "target": "v", "shared": true}]', "--", "true")
        self.addCleanup(self.cluster.up)
        self.cluster.kill("agent-3")
        self.assertIn("agent agent-3 does not respond, and may have earlier data", deploy("fresh"))

        self.cluster.up()
        self.cluster.kill("agent-4")
        self.assertEqual(deploy("fresh"), "")

    def test_a_volume_that_must_exist_is_not_created(self):
        read = ("run", "--set", 'placement=["hostname is agent-1"]', "--set")
        strict = 'volumes=[{"kind": "persistent", "source": "old", "target": "v", "must_exist": true}]'

        self.assertIn("old must exist", self.cluster(*read, strict, "--", "true").stderr)
        self.ok(*read, 'volumes=["old:v"]', "--", "true")
        self.ok(*read, strict, "--", "true")

    @unittest.skipIf(os.environ.get("CLUSTER_HAS_ADAPTERS") == "0", "needs the importers")
    def test_a_bind_mount_never_becomes_a_volume_and_no_symlink_widens_it(self):
        def mount(project, path, check=False):
            self.write(f"{project}/compose.yaml", f'services:\n  web: {{{COMMON}, volumes: ["{path}:/data"]}}\n')
            return self.deploy(project, check)

        mount("near", "./data", check=True)
        self.make_remote("agent-1")
        self.assertIn("because agent agent-1 is not local", mount("fresh", "./data"))
        self.make_remote()
        self.assertIn("cannot be a bind mount", mount("near", "./data"))
        Path(self.cluster.directory, "agent-1/host-paths/_agent").unlink()
        self.assertIn("because you cannot read", mount("fresh", "./data"))
        self.doCleanups()

        self.inside("near~web", "ln -s ../../image /data/link")
        self.assertIn("symlink", mount("near", "./data/link"))
        self.assertIn("symlink", mount("fresh", "../near/data/link"))
        self.ok("projects", "remove", "near")
        self.assertIn("symlink", mount("near", "./data/link"))

    def test_map_ids_needs_the_mark_of_the_operator(self):
        for name in ("plain", "marked"):
            self.write(f"{name}/private", "text")
            (self.base / name / "private").chmod(0o600)
        image = json.loads(self.ok("build", "ids", "image", "--json"))["image"]
        self.cluster.kill("agent-2")
        agent = self.cluster.start("agent-2", "--host-path", f"{self.base}/plain",
                                   "--host-path", f"{self.base}/marked:map-ids")
        for step in (self.cluster.up, agent.wait, agent.kill):
            self.addCleanup(step)

        def read(name, **more):
            volumes = [{"source": f"{self.base}/{name}", "target": "/m", "map_ids": True} | more]
            return self.cluster("run", "--image", image, "--set", 'placement=["hostname is agent-2"]',
                                "--set", f"volumes={json.dumps(volumes)}", "--", "cat", "/m/private")

        self.assertEqual(read("marked").stdout.strip(), "text")
        self.assertIn(f"--host-path {self.base}/plain:map-ids", read("plain").stderr)
        self.assertIn("Permission denied", read("plain", read_only=True).stderr)

    def test_an_image_reaches_an_agent_that_was_away_after_a_replica_is_lost(self):
        ann, bob = ({**os.environ, "CLUSTER_TOKEN": self.ok("tokens", "make", name)} for name in ("ann", "bob"))
        self.write("image/Other", DOCKERFILE + "ARG WORD\nENV WORD=$WORD\n")
        build = ("build", "tool", str(self.base / "image"), "--file", "Other", "--build-arg", "WORD=hello", "--json")
        self.assertIn('lacks the right "run"', self.cluster(*build, env=bob).stderr)
        self.cluster.kill("agent-4")
        built = json.loads(self.ok(*build, env=ann))
        self.assertEqual(self.holders(built["image"]), {"agent-1", "agent-2", "agent-3"})
        (self.base / "image/seed").touch()
        self.assertEqual(json.loads(self.ok(*build, env=ann)), {**built, "sent_bytes": 0})

        self.cluster.up()
        self.cluster.kill("agent-1")
        self.addCleanup(self.cluster.up)
        late, = {agent["id"] for agent in self.cluster.json("agents")} - set(built["agents"])
        self.ok("secrets", "set", "word", input="x")
        self.assertEqual(self.ok("run", "--image", built["image"], "--set", f'placement=["agent is {late}"]',
                                 "--set", 'secrets=[{"name": "word", "file": "/word", "mode": "0444"}]',
                                 "--", "sh", "-c", "echo $WORD $(stat -c %a /word)"), "hello 444")

    def build_steps(self, name, steps, *options):
        if not (self.base / name / "root").exists():
            shutil.copytree(self.base / "image/root", self.base / name / "root", symlinks=True)
        self.write(f"{name}/Dockerfile", "FROM scratch AS base\nCOPY root /\nENV PATH=/bin\n" + "\n".join(steps))
        return self.cluster("build", name, name, *options, cwd=self.base)

    def shown_by(self, built, script):
        self.assertEqual(0, built.returncode, built.stderr)
        return self.ok("run", "--image", built.stdout.strip(), "--", "sh", "-c", script).split()

    def test_a_step_with_a_bind_mount_sees_the_current_files_without_the_ignored(self):
        self.write("bound/.dockerignore", "# secrets\n**/.env\nlogs\n!logs/kept\n/root/none\n")
        for name in (".env", "app/.env", "logs/old", "logs/kept"):
            self.write(f"bound/{name}", "")
        steps = ["FROM base AS made", "COPY app/a /a", "FROM base AS unused", "RUN --mount=from=absent,target=/m false",
                 "FROM base AS one", "RUN --mount=type=bind,from=made,source=/a,target=/m cat /m > /stage",
                 "FROM base", "RUN --mount=source=fixed,target=/m cat /proc/sys/kernel/random/uuid > /once",
                 "RUN --mount=type=bind,target=/m,rw \\", "  cd /m; cat app/a > /context; echo .e* app/.e* logs/* > /seen; : > fixed",
                 "COPY --from=one /stage /"]
        self.write("bound/fixed", "text")
        results = []
        for version in "121":
            self.write("bound/app/a", version + "\n")
            results.append(self.shown_by(self.build_steps("bound", steps), "cat /once /stage /context /seen"))

            self.assertEqual([results[0][0], version, version, ".e*", "app/.e*", "logs/kept"], results[-1])
        self.assertEqual("text", (self.base / "bound/fixed").read_text())
        self.assertEqual(*(self.build_steps("bound", steps).stdout for _ in range(2)))

    def test_a_build_keeps_set_id_bits_or_fails(self):
        self.write("modes/tools/su", "")
        (self.base / "modes/tools/su").chmod(0o6755)

        built = self.build_steps("modes", ["COPY tools /a", 'COPY --chown=7:7 ["tools/s*", "/b/"]'])

        self.assertEqual(["6755:0", "6755:7"], self.shown_by(built, "stat -c %a:%u /a/su /b/su"))
        self.assertIn("set-id bits of tools/su", self.build_steps("modes", ["ADD . /a"]).stderr)
        self.write("modes/.dockerignore", "tools")
        self.assertEqual(0, self.build_steps("modes", ["ADD . /a"]).returncode)

    def test_a_bind_mount_of_onbuild_is_refused(self):
        built = self.build_steps("inherited", ["ONBUILD RUN --mount=type=bind,target=/m true", "FROM base", "ENV A=1"])

        self.assertIn("comes from ONBUILD", built.stderr)

    def test_a_failed_build_says_why(self):
        self.write("broken/Dockerfile", "FROM scratch\nCOPY absent /\n")
        for context, text in (("broken", "absent"), ("nowhere", "is no directory")):
            done = self.cluster("build", "web", context, cwd=self.base)
            self.assertNotEqual(done.returncode, 0)
            self.assertRegex(done.stderr, f"(?s)cannot build the image web.*{text}")


if __name__ == "__main__":
    if os.environ.get("CLUSTER_TEST_APART"):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    elif os.geteuid() == 0 and subprocess.run(["unshare", "--net", "true"], check=False).returncode == 0:
        os.execvpe("unshare", ["unshare", "--net", sys.executable, *sys.argv], {**os.environ, "CLUSTER_TEST_APART": "1"})
    unittest.main()

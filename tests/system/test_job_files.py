"""The files of jobs on a real cluster: uploads, outputs, results, and what other roles can get of them."""
import hashlib
import json
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path

from harness import ClusterTest, until

needs_root = unittest.skipUnless(os.geteuid() == 0, "only an agent of root runs tasks as other users")


class FilesTest(ClusterTest):
    def setUp(self):
        os.chmod(self.cluster.base, 0o755)
        self.here = Path(self.cluster.base, self.id().rsplit(".", 1)[1])
        self.here.mkdir()

    def write(self, name, text):
        (self.here / name).parent.mkdir(parents=True, exist_ok=True)
        (self.here / name).write_text(text)
        return str(self.here / name)

    def ok(self, *arguments, **options):
        return self.cluster(*arguments, cwd=self.here, check=True, **options).stdout.strip()

    def refused(self, text, *arguments, **options):
        done = self.cluster(*arguments, cwd=self.here, **options)
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(text, done.stderr)
        return done.stdout.strip()

    def sandbox(self, task):
        return until(lambda: list(Path(self.cluster.directory).glob(f"agent-*/tasks/jobs/{task}/sandbox")), 20, task)[0]

    def succeeds(self, job):
        until(lambda: self.cluster.job(job)["state"] in ("succeeded", "failed"), 30, f"{job} has ended")
        self.assertEqual(self.cluster.job(job)["state"], "succeeded", self.cluster.job(job)["message"])


class TeamsTest(FilesTest):
    up = ("--masters", "1", "--agents", "1", "--agent-cpus", "4", "--host-path", "/")

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        for grant in ("local admin", "ann developer --role a", "bob developer host --role b", "bob viewer"):
            cls.cluster("rights", "grant", *grant.split(), check=True)
        cls.ann, cls.bob = ({**os.environ, "CLUSTER_TOKEN": cls.cluster("tokens", "make", name, check=True).stdout.strip()}
                            for name in ("ann", "bob"))

    def test_local_files_go_in_and_outputs_come_back(self):
        os.chmod(self.write("bin/go", "#!/bin/sh\nmkdir -p o/p; cat data/in/x other > o/p/$CLUSTER_INDEX.csv; touch o/no\n"), 0o755)
        self.write("data/in/x", "x")
        self.ok("run", "--name", "trip", "--role", "a", "-n", "2", "--upload", "bin/go", "--upload", "data/",
                "--upload", self.write("y", "y") + ":other", "--output", "**/*.csv", "--", "bin/go", env=self.ann)
        self.assertEqual(self.ok("outputs", "trip", "--to", "got", env=self.ann), "got/main")
        self.assertEqual({str(file.relative_to(self.here)): file.read_text() for file in self.here.glob("got/**/*")
                          if file.is_file()}, {"got/main/0/o/p/0.csv": "xy", "got/main/1/o/p/1.csv": "xy"})
        self.refused("exists", "outputs", "trip", "--to", "got")
        self.ok("cp", "trip:other", "copy", env=self.ann)
        self.assertEqual((self.here / "copy").read_text(), "y")
        self.refused("outside of the sandbox", "cp", "trip:../outputs", "copy")
        self.refused('"output"', "cp", "trip:other", "copy", env=self.bob)
        self.refused('"output"', "outputs", "trip", env=self.bob)
        of_bob = re.sub(r'role = "a"', 'role = "b"', self.ok("job", "trip", "--file", env=self.bob))
        self.refused("not stored for this job's role", "submit", "-", input=of_bob, env=self.bob)
        shutil.rmtree(self.sandbox("trip-*.1.1"))
        self.refused("--stage main --index 1`", "outputs", "trip", "--to", "again")
        self.assertEqual(list(self.here.glob("again/*/*")), [self.here / "again/main/0"])

    def test_limits_and_mistakes_are_named(self):
        self.refused("cannot read absent", "run", "--upload", "absent", "--", "true")
        self.refused("over 64 MiB", "run", "--upload", self.write("huge", "x" * (65 << 20)), "--", "true")
        self.refused("would both be x", "run", "--upload", self.write("a/x", ""), "--upload", self.write("b/x", ""), "--", "true")
        self.refused("matches no file", "run", "--output", "*.csv", "--", "true")
        for option in ("--upload", "--download"):
            self.refused("ask for more `disk`", "run", "--resources", "disk:1", option, self.write("one", "x" * 700_000),
                         option, self.write("two", "x" * 700_000), "--", "true")
        self.refused("CLUSTER_RESULT_A_B", "submit", "-", input="""stage = [{ name = "a-b", shell = "true" },
            { name = "a_b", shell = "true" }, { name = "c", shell = "true", after = ["a-b", "a_b"] }]""")

    def test_a_repeated_upload_sends_only_what_has_changed(self):
        def received():
            return sum(map(float, re.findall(r"^cluster_net_received_bytes_total.*master.* (\S+)$", self.ok("metrics"), re.M)))

        data = bytearray(os.urandom(8 << 20))
        sent = []
        for _ in range(2):
            data[-1] ^= 1
            (self.here / "data").write_bytes(data)
            before = received()
            done = self.cluster("run", "--upload", "data", "--", "sha256sum", "data", cwd=self.here)
            self.assertIn(hashlib.sha256(data).hexdigest(), done.stdout)
            sent.append(received() - before)
        self.assertGreater(sent[0], len(data))
        self.assertLess(sent[1], sent[0] / 4)

    def test_an_upload_never_writes_through_a_link(self):
        self.write("outside/file", "kept")
        self.write("new/file", "changed")
        (self.here / "tree").mkdir()
        (self.here / "tree/link").symlink_to(self.here / "outside")
        for second in ("new:tree/link", "new/file:tree/link", "new/file:tree/link/file"):
            self.cluster("run", "--upload", "tree", "--upload", second, "--", "true", cwd=self.here)
            self.assertEqual((self.here / "outside/file").read_text(), "kept")

    def test_results_are_files_and_an_array_of_one_has_an_index(self):
        job = self.ok("submit", "--wait", "-", input="""
[[stage]]
name = "many"
instances = 20
shell = "printf %04000d $CLUSTER_INDEX > $CLUSTER_RESULT"
[[stage]]
name = "one"
inputs = ["eu"]
shell = "printf %s $((6000 + 543))z | tee total > $CLUSTER_RESULT"
outputs = ["total"]
[[stage]]
name = "use"
after = ["many", "one"]
shell = "echo $CLUSTER_RESULT_ONE; awk 1 inputs/one/total inputs/one/*/total $CLUSTER_RESULTS/one $CLUSTER_RESULTS/many"
""")
        *small, many = self.ok("logs", f"{job}.use.0.1").splitlines()
        self.assertEqual(small, ["6543z"] * 3 + ['["6543z"]'])
        self.assertEqual(json.loads(many), [f"{i:04000}" for i in range(20)])
        self.refused('"output"', "result", job, env=self.bob)
        self.assertIn("6543z", self.ok("job", job, "--json"))
        self.assertNotIn("6543z", self.ok("job", job, "--json", env=self.bob))

    def test_a_hook_gets_the_results_of_stages_with_similar_names(self):
        job = self.refused("failed", "submit", "--wait", "-", input="""on_failure = "cd $CLUSTER_RESULTS; cat a-b a_b"
            stage = [{ name = "a-b", shell = "echo 1 > $CLUSTER_RESULT" },
                     { name = "a_b", after = ["a-b"], shell = "echo 2 > $CLUSTER_RESULT" },
                     { name = "c", after = ["a_b"], shell = "false" }]""")
        self.assertEqual(self.ok("logs", f"{job}.on-failure.0.1"), "1\n2")

    def test_nothing_is_downloaded_from_the_directory_of_an_agent(self):
        self.ok("run", "--name", "pay", "--role", "a", "--upload", self.write("list", "salaries"), "--", "cat", "list")
        output = self.sandbox("pay-*") / "stdout"
        (self.here / "link").symlink_to(output)
        cached = next(Path(self.cluster.directory).glob("agent-1/downloads/files/*"))
        for url in (output, f"file://{output}", self.here / "link", cached):
            self.refused("directory of an agent", "run", "--name", "get", "--role", "b", "--download", str(url), "--", "true",
                         env=self.bob)
        self.assertIn("directory of an agent", self.cluster("why", "get").stdout)

    @needs_root
    def test_sandboxes_and_downloads_are_closed_to_other_users(self):
        job = self.cluster.submit('isolate = ["pid"]\nshell = "echo salaries > $HOME/f; exec sleep 600"')
        self.addCleanup(self.ok, "kill", job)
        file = self.sandbox(f"{job}.*") / "f"
        until(file.exists, 20, "the task has written its file")
        self.refused("Permission denied", "run", "--user", "4711:65534", "--", "cat", str(file))
        self.refused("No such file", "run", "--isolate", "pid", "--", "cat", str(file))
        private = self.write("private", "mine")
        os.chown(private, 4711, 4711)
        os.chmod(private, 0o600)
        self.refused("may not read", "run", "--user", "nobody", "--download", private, "--", "true")
        self.assertEqual(self.ok("run", "--user", "4711", "--download", private, "--", "cat", "private"), "mine")

    @needs_root
    def test_volumes_and_their_snapshots_are_closed_to_other_users(self) -> None:
        def readable() -> list[Path]:
            files = list(volumes.glob("orders*/f"))
            self.assertEqual(len(files), 2)
            return [file for file in files
                    if subprocess.run(["cat", file], user=4711, group=4711, capture_output=True).returncode == 0]

        use = ("run", "--user", "4712", "--volume", "orders:data", "--", "sh", "-c")
        self.ok(*use, "umask 022; echo salaries > data/f")
        self.ok("volumes", "snapshot", "orders", "monday")
        [volumes] = Path(self.cluster.directory).glob("agent-*/volumes")
        self.assertEqual(readable(), [])

        self.cluster.kill("agent-1")
        volumes.chmod(0o755)  # Release 1.1 has left it so.
        self.assertNotEqual(readable(), [])
        self.cluster.start("agent-1")
        until(lambda: not readable(), 20, "the agent has closed its volumes")
        self.assertEqual(self.ok(*use, "cat data/f"), "salaries")

    @needs_root
    def test_a_root_task_can_open_its_sandbox_before_it_changes_its_user(self):
        script = 'echo text > f; chmod o+x ..; setpriv --reuid 4711 --regid 4711 --clear-groups cat "$PWD/f"'
        self.assertEqual(self.ok("run", "--", "sh", "-c", script), "text")

    @needs_root
    def test_the_failure_hook_runs_like_its_job(self):
        self.write("alert", "echo $(id -un) $TO $CLUSTER_MEM")
        job = self.refused("failed", "submit", "--wait", "--upload", "alert", "-",
                           input='user = "nobody"\nmem = 48\nenv = { TO = "ops" }\nshell = "false"\non_failure = "sh alert"')
        self.assertEqual(self.ok("logs", f"{job}.on-failure.0.1"), "nobody ops 48")

    @needs_root
    def test_the_failure_hook_of_an_earlier_client_gets_the_user_too(self):
        stages = """stage = [{ name = "main", user = "nobody", shell = "false" },
            { name = "on-failure", after = ["main"], when = "failed", shell = "id -un > $CLUSTER_RESULT" }]"""
        self.ok("submit", "-", input=f'name = "once"\n{stages}')
        self.ok("submit", "-", input=f'name = "stored"\nschedule = "@yearly"\n{stages}')
        self.ok("schedules", "run", "stored")
        for job in ("once", "stored"):
            self.assertEqual(until(lambda: self.cluster("result", job, "on-failure").stdout, 20, "the hook"), "nobody\n")


class FaultsTest(FilesTest):
    up = ("--masters", "3", "--agents", "2", "--agent-cpus", "2")

    def test_uploads_outlive_their_source_and_the_leader(self):
        data = os.urandom(500_000).hex()
        self.write("job/data", data)
        self.ok("submit", self.write("job/job.toml", """name = "yearly"
schedule = "@yearly"
uploads = ["data"]
array = "1-3"
attempts = 2
shell = "test $CLUSTER_ATTEMPT = 2 && sha256sum data > $CLUSTER_RESULT"
"""))
        shutil.rmtree(self.here / "job")
        self.cluster.kill(self.cluster.leader())
        self.ok("schedules", "run", "yearly")
        [job] = until(lambda: [row["id"] for row in self.cluster.json("jobs") if row["name"] == "yearly"], 20, "a run")
        self.succeeds(job)
        self.assertEqual([row["result"].split()[0] for row in self.cluster.json("result", job)],
                         [hashlib.sha256(data.encode()).hexdigest()] * 3)

    def test_a_retry_computes_removed_outputs_again(self):
        job = self.refused("failed", "submit", "--wait", "-", input="""stage = [
            { name = "make", shell = "echo $CLUSTER_ATTEMPT > n", outputs = ["n"] },
            { name = "use", after = ["make"], shell = "grep 2 inputs/make/n" }]""")
        shutil.rmtree(self.sandbox(f"{job}.make.0.1"))
        self.ok("retry", "--wait", job)

    def test_a_drain_warns_and_outputs_of_a_gone_agent_are_computed_again(self):
        wait = f"until test -e {self.here}/$CLUSTER_STAGE; do sleep 0.1; done"
        job = self.cluster.submit(f"""stage = [
            {{ name = "make", shell = "echo $CLUSTER_ATTEMPT > n; grep 1 n || {wait}", outputs = ["n"] }},
            {{ name = "gate", shell = "{wait}" }},
            {{ name = "use", after = ["make", "gate"], shell = "grep 2 inputs/make/n" }}]""")
        [made] = until(lambda: [task for task in self.cluster.tasks(job) if task["state"] == "finished"], 20, "outputs")
        needed = f"outputs of stage make of job {job}"
        [other] = [row["id"] for row in self.cluster.json("agents") if row["id"] != made["agent"]]
        self.ok("agents", "drain", other)  # The outputs have no other place.
        self.assertIn(needed, self.cluster("agents", "drain", made["agent"], check=True).stderr)
        until(lambda: self.ok("agents").count("drained") == 2, 20, "the agents are drained")
        self.refused(needed, "agents", "drain", "--wait", "100ms", made["agent"])
        self.refused("keep its machine running", "agents", "drain", "--wait", "100ms", made["agent"])
        self.assertIn(needed, " ".join(self.cluster("doctor").stdout.split()))

        self.cluster.kill(self.sandbox(f"{job}.make.0.1").parents[3].name)
        self.ok("agents", "reactivate", other)
        self.write("gate", "")
        self.sandbox(f"{job}.use.0.1")
        self.ok("agents", "gone", made["agent"])
        until(lambda: "computes lost outputs again" in " ".join(self.cluster("why", job).stdout.split()), 20, "why says it")
        self.write("make", "")
        self.succeeds(job)


if __name__ == "__main__":
    unittest.main()

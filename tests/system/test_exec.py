"""`cluster exec`, `attach`, `cp` and `logs`, as the superuser and as an ordinary user."""
import os
import signal
import subprocess
import unittest

from harness import PROGRAM, SLOWNESS, Cluster, ClusterTest, Terminal, until

NOBODY = 65534


class OrdinaryCluster(Cluster):
    """A cluster whose programs all run as a user without privileges."""

    def up(self):
        os.chown(self.base, NOBODY, NOBODY)
        return super().up()

    def __call__(self, command, *arguments, **options):
        environment = {**os.environ, "HOME": self.base}
        return super().__call__(command, *arguments, user=NOBODY, group=NOBODY, extra_groups=[],
                                env=environment, cwd=self.base, **options)


class ExecTest(ClusterTest):
    cluster_class = Cluster

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.cluster_class(*cls.up)
        cls.job = cls.cluster.submit(
            'name = "web"\nkind = "service"\nshell = "echo started; echo wrong >&2; '
            'echo inside > file; exec sleep 1000"\ncpus = 0.1\nmem = 64\n')
        cls.task = until(lambda: cls.cluster.running(cls.job), 30, "the service runs")[0]["id"]
        until(lambda: "started" in cls.cluster("logs", cls.task).stdout, 10, "its output")

    def exec(self, *arguments, **options):
        return self.cluster("exec", *arguments, **options)

    def test_streams_exit_code_and_environment(self):
        done = self.exec("-i", self.task, "--", "sh", "-c",
                         "cat; cat file; echo $CLUSTER_TASK; echo no >&2; exit 7", input="typed\n")
        self.assertEqual((done.returncode, done.stdout, done.stderr),
                         (7, f"typed\ninside\n{self.task}\n", "no\n"))
        self.assertEqual(self.exec(self.task, "--", "sh", "-c", "kill -9 $$").returncode, 137)
        self.assertEqual(self.exec(self.task, "--", "echo", "[0-9]", "[]", "[a,b]").stdout, "[0-9] [] [a,b]\n")
        missing = self.exec(self.task, "--", "/no/such")
        self.assertEqual(missing.returncode, 127)
        self.assertIn("could not run '/no/such'", missing.stderr)

    def test_a_command_appears_in_the_audit_trail(self):
        self.exec(self.task, "--", "true", check=True)
        until(lambda: [row for row in self.cluster.json("audit")
                       if row["what"].startswith(f"exec on task {self.task} ")], 20, "its row")

    def test_many_lines_arrive_whole_at_a_slow_reader(self):
        done = self.exec(self.task, "--", "seq", "300000")
        self.assertEqual(done.stdout, "".join(f"{n}\n" for n in range(1, 300001)))

    def test_a_reader_that_leaves_ends_the_command(self):
        where = ["exec", "--dir", self.cluster.directory, self.task]
        with subprocess.Popen([PROGRAM, *where, "--", "yes", "marked-line"],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as process:
            self.assertEqual(process.stdout.readline(), b"marked-line\n")
            process.stdout.close()
            self.assertEqual(process.wait(20 * SLOWNESS), 128 + signal.SIGPIPE)
        self.assert_gone("marked-line")

    def assert_gone(self, word):
        until(lambda: subprocess.run(["pgrep", "-f", f"^yes {word}"], stdout=subprocess.DEVNULL,
                                     check=False).returncode == 1, 10, f"{word} has ended")

    def test_a_client_that_is_killed_leaves_nothing(self):
        where = ["exec", "--dir", self.cluster.directory, self.task]
        with subprocess.Popen([PROGRAM, *where, "--", "yes", "orphan"], stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL) as process:
            self.assertEqual(process.stdout.readline(), b"orphan\n")
            process.kill()
            process.stdout.close()
        self.assert_gone("orphan")

    def test_a_terminal(self):
        terminal = Terminal("exec", "--dir", self.cluster.directory, "-it", self.task, rows=31,
                            columns=91)
        terminal.type("stty size; tty\n")
        terminal.read_until("31 91")
        terminal.read_until("/dev/pts/")
        terminal.resize(41, 101)
        terminal.type("while test \"$(stty size)\" != '41 101'; do sleep 0.1; done; echo re''sized\n")
        terminal.read_until("resized")
        terminal.interrupt_a_program()
        terminal.type("echo in''terrupted; exit 5\n")
        terminal.read_until("interrupted")
        self.assertEqual(terminal.wait(), 5)

    def test_files_and_directories_are_copied_both_ways(self):
        base = f"{self.cluster.base}/{self.id()}"
        os.makedirs(base + "/tree/sub")
        data = os.urandom(3_000_000)
        with open(base + "/tree/sub/data", "wb") as file:
            file.write(data)
        os.symlink("sub/data", base + "/tree/link")
        subprocess.run(["chmod", "-R", "a+rwX", base], check=True)
        self.cluster("cp", base + "/tree", f"{self.task}:copy", check=True)
        self.cluster("cp", f"{self.task}:copy", base + "/back", check=True)
        with open(base + "/back/sub/data", "rb") as file:
            self.assertEqual(file.read(), data)
        self.assertEqual(os.readlink(base + "/back/link"), "sub/data")
        self.cluster("cp", f"{self.task}:file", base, check=True)
        with open(base + "/file", encoding="utf-8") as file:
            self.assertEqual(file.read(), "inside\n")

    def test_a_copy_does_not_take_links_that_lead_out(self):
        base = f"{self.cluster.base}/{self.id()}"
        os.makedirs(base)
        os.chmod(base, 0o777)
        self.exec(self.task, "--", "sh", "-c", "mkdir trap; ln -s /etc trap/out; echo x > trap/x",
                  check=True)
        done = self.cluster("cp", f"{self.task}:trap", base)
        self.assertEqual(done.returncode, 1)
        self.assertIn("link to /etc", done.stderr)
        self.assertEqual(os.listdir(base + "/trap"), ["x"])

    def test_wrong_uses_say_what_is_right(self):
        for arguments, says in ((("cp", "a", "b"), "TASK:PATH"),
                                (("cp", f"{self.task}:/no/such", "/tmp"), "/no/such"),
                                (("exec", "-t", self.task), "needs a terminal"),
                                (("exec", "no-such-task"), "no task is called")):
            done = self.cluster(*arguments, stdin=subprocess.DEVNULL)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(says, done.stderr)

    def test_parts_of_the_output(self):
        job = self.cluster.submit('name = "lines"\nshell = "seq 100; echo last >&2"\n'
                                  "cpus = 0.1\nmem = 64\n")
        until(lambda: self.cluster.job(job)["state"] == "succeeded", 30, "the job succeeds")
        task = self.cluster.tasks(job)[0]["id"]
        self.assertEqual(self.cluster("logs", "--tail", "2", task).stdout, "99\n100\n")
        self.assertEqual(self.cluster("logs", "--tail", "0", task).stdout, "")
        self.assertEqual(self.cluster("logs", "--since", "1h", task).stdout.count("\n"), 100)
        both = self.cluster("logs", "--all", "--timestamps", "--tail", "1", task)
        time_text = r"^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z "
        self.assertRegex(both.stdout, time_text + "100\n$")
        self.assertRegex(both.stderr, time_text + "last\n$")

    def test_attach_shows_only_what_is_new(self):
        job = self.cluster.submit('name = "talk"\nkind = "service"\ncpus = 0.1\nmem = 64\n'
                                  'shell = "echo old; while sleep 0.1; do echo new; done"\n')
        task = until(lambda: self.cluster.running(job), 30, "it runs")[0]["id"]
        until(lambda: "old" in self.cluster("logs", task).stdout, 10, "its output")
        with subprocess.Popen([PROGRAM, "attach", "--dir", self.cluster.directory, task],
                              stdout=subprocess.PIPE, text=True) as process:
            self.assertEqual(process.stdout.readline(), "new\n")
            process.terminate()

    def test_a_hung_instance_is_restarted_in_place(self):
        path = self.cluster.base + "/hang.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(
                'name = "hang"\nkind = "service"\ncpus = 0.1\nmem = 64\n'
                'shell = "test -n \\"$CLUSTER_RESTARTS\\" && touch alive; exec sleep 1000"\n'
                'restart = { restarts_max = 3, delay = "100ms" }\n'
                '[[checks]]\ncommand = ["test", "-e", "alive"]\n'
                'grace = "0s"\ninterval = "200ms"\nfailures_max = 2\n')
        os.chmod(path, 0o644)
        # Masters accept such settings some seconds after the first start.
        job = until(lambda: self.cluster("submit", path).stdout.strip(), 30, "the job is accepted")
        tasks = until(lambda: [task for task in self.cluster.tasks(job) if task.get("healthy")], 30,
                      "the instance is healthy")
        self.assertEqual([task["state"] for task in tasks], ["running"])
        self.assertEqual(len(self.cluster.tasks(job)), 1)
        done = self.exec(tasks[0]["id"], "--", "sh", "-c", "echo $CLUSTER_RESTARTS")
        self.assertEqual(done.stdout, "1\n")


@unittest.skipUnless(os.geteuid() == 0, "only the superuser can start a cluster of another user")
class OrdinaryUserTest(ExecTest):
    cluster_class = OrdinaryCluster


if __name__ == "__main__":
    unittest.main()

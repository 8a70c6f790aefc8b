"""Workload identity with `cluster up`, which has no grants and listens on loopback."""
import os
import secrets
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

from compose_projects import busybox_image
from harness import PROGRAM, ClusterTest, program, until

SMALL = ("--resources", "cpus:0.05;mem:64")


class LocalIdentity(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.images = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.up = ("--masters", "3", "--agents", "1", "--host-path", cls.images)
        super().setUpClass()

    def start(self, lifetime):
        """Returns a running job, and the directory of its identity."""
        job = self.cluster.submit(f"""identity = true\nidentity_lifetime = "{lifetime}"\nresources = "cpus:0.05;mem:64"
                                      shell = "echo ready; exec sleep 600"\n""")
        self.addCleanup(self.cluster, "kill", job)
        until(lambda: self.cluster.running(job), 30, "the task runs")
        return job, Path(self.cluster("exec", job, "--", "printenv", "CLUSTER_IDENTITY", check=True).stdout.strip())

    def without_certificate(self, *arguments):
        master = self.cluster.daemons()[self.cluster.leader()]["endpoint"]
        return program(*arguments, "--master", master, "--ca", f"{self.cluster.directory}/certs/ca.pem")

    def await_expiry(self, token):
        until(lambda: "has expired" in self.without_certificate("jobs", "--token", token).stderr, 30, "the token expires")

    def test_a_task_is_limited_without_grants(self):
        run = ("run", *SMALL, "--identity", "--", PROGRAM)
        self.assertEqual(self.cluster(*run, "run", *SMALL, "--", "echo", "worker", check=True).stdout, "worker\n")
        self.assertIn("which no task can have", self.cluster(*run, "tokens", "make", "local").stderr)

    def test_a_client_without_a_certificate_needs_a_valid_token(self):
        for command in ("jobs", "status"):
            self.assertIn("needs a token", self.without_certificate(command).stderr)
            self.assertIn("not known", self.without_certificate(command, "--token", "cluster_1_2").stderr)

    @unittest.skipUnless(shutil.which("busybox") and shutil.which("skopeo"), "needs busybox and skopeo")
    def test_an_image_has_the_files_read_only(self):
        script = "cd $CLUSTER_IDENTITY && test -S socket && ! busybox touch new && busybox cat token"
        done = self.cluster("run", *SMALL, "--identity", "--image", busybox_image(self.images),
                            "--", "/bin/busybox", "sh", "-c", script, check=True)
        self.assertRegex(done.stdout, r"^cluster_task\.")

    @unittest.skipUnless(os.geteuid() == 0, "only root runs tasks as another user")
    def test_another_user_reads_its_token_below_a_private_directory(self):
        done = self.cluster("run", *SMALL, "--identity", "--user", "nobody", "--", "sh", "-c",
                            "cd / && cat $CLUSTER_IDENTITY/token", check=True)
        self.assertRegex(done.stdout, r"^cluster_task\.")

    def test_a_client_outlives_its_token(self):
        job, identity = self.start("5s")
        with subprocess.Popen([PROGRAM, "logs", "--follow", job], env={"CLUSTER_IDENTITY": identity},
                              stdout=subprocess.PIPE, text=True) as reader:
            try:
                self.assertIn("ready", reader.stdout.readline())
                self.await_expiry((identity / "token").read_text())
                self.cluster("exec", job, "--", "sh", "-c", "echo later >> stdout", check=True)
                self.assertIn("later", reader.stdout.readline())
            finally:
                reader.kill()

    def test_tokens_are_renewed_after_restarts_and_with_a_new_key(self):
        job, identity = self.start("1h")
        token = (identity / "token").read_text
        for name in ("agent-1", self.cluster.leader()):
            before = token()
            self.cluster.kill(name)
            self.cluster.up()
            until(lambda before=before: token() != before, 30, "there is a new token")
            self.cluster("exec", job, "--", PROGRAM, "jobs", check=True)

        before, key = token(), secrets.token_hex(32)
        for file in Path(self.cluster.directory).rglob("secrets.key"):
            file.write_text(key + "\n")
        self.await_expiry(before)
        self.cluster("exec", job, "--", PROGRAM, "jobs", check=True)
        self.cluster("kill", job, check=True)
        until(lambda: not identity.exists(), 30, "the files are removed")


if __name__ == "__main__":
    unittest.main()

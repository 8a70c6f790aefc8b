"""Tasks with settings run only on agents that support them."""
import os
import socket
import unittest
from unittest import mock

from harness import ClusterTest, until


class SettingsTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1", "--agent-cpus", "4", "--agent-mem", "1024",
          "--insecure")

    @classmethod
    def setUpClass(cls):
        # The agent does not find skopeo, so it cannot run images.
        with mock.patch.dict(os.environ, PATH="/nonexistent"):
            super().setUpClass()

    def test_a_task_waits_for_an_agent_that_supports_it_and_says_what_is_missing(self):
        # An agent that started the task in spite of that would ask this server.
        server = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(server.close)
        host = f"127.0.0.1:{server.getsockname()[1]}"
        job = self.cluster.submit(f'name = "web"\nimage = "{host}/app:3"\nuser = "nobody"\n'
                                  'command = ["true"]\n'
                                  f'downloads = ["https://me:secret@{host}/data"]\n')
        other = self.cluster.submit('name = "plain"\ncommand = ["true"]\n')
        until(lambda: self.cluster.job(other)["state"] == "succeeded", 60, "the plain job ends")
        rows = until(lambda: self.cluster.tasks(job), 30, "the task is listed")
        self.assertEqual(rows[0]["state"], "waiting", rows)
        self.assertRegex(rows[0]["why"], r"^waits for an agent with downloads, image \(agent "
                                         r"\S+: it (has no|does not know) ")

        shown = self.cluster.json("job", "web")
        self.assertEqual(shown["id"], job)
        self.assertEqual(shown["stages"][0]["settings"],
                         {"downloads": [{"url": f"https://***@{host}/data"}],
                          "image": f"{host}/app:3", "user": "nobody"})
        self.assertIn(f'image = "{host}/app:3"', self.cluster("job", job).stdout)
        self.assertNotIn("secret", self.cluster("job", job).stdout)
        self.cluster("kill", "--wait", job)
        server.setblocking(False)
        with self.assertRaises(BlockingIOError):
            server.accept()

    def test_options_of_run_are_checked(self):
        for arguments, problem in (
                (("--set", "imgae=alpine"), "imgae: there is no such setting; did you mean image?"),
                (("--port", "http:80"), "write a port, \"NAME=PORT\" or a table"),
                (("--network", "nat"), 'write "host", "none", "bridge", "cni" or "cluster"'),
                (("--set", "image"), "write KEY=VALUE"),
                (("--check-http", "x/health"), "checks[0].port: write a whole number")):
            with self.subTest(arguments=arguments):
                done = self.cluster("run", *arguments, "--", "true")
                self.assertEqual(done.returncode, 2, done.stderr)
                self.assertIn(f"{arguments[0]} {arguments[1]}: ", done.stderr)
                self.assertIn(problem, done.stderr)
        done = self.cluster("run")
        self.assertEqual(done.returncode, 2)
        self.assertIn("--image", done.stderr)


if __name__ == "__main__":
    unittest.main()

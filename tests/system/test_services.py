"""Services on a real cluster: the examples of the manual, a version that fails, and a request to an
approval URL."""
import http.server
import json
import os
import re
import threading
import unittest

from harness import ClusterTest, until

MANUAL = os.path.join(os.path.dirname(__file__), "../../docs/applications/services.md")


def examples() -> dict[str, str]:
    """Returns the job files of the manual, by the name of the service."""
    with open(MANUAL, encoding="utf-8") as file:
        files = re.findall(r"```toml\n(.*?)```", file.read(), re.DOTALL)
    return {re.search(r'^name = "(.*)"', text, re.MULTILINE)[1]: text for text in files}


class ServicesTest(ClusterTest):
    up = ("--masters", "1", "--agents", "2", "--agent-cpus", "2")

    def deploy(self, text: str, *arguments: str):
        path = f"{self.cluster.base}/service.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(text)
        return self.cluster("deploy", *arguments, path, timeout=90)

    def service(self, name: str) -> dict:
        return next(row for row in self.cluster.json("services") if row["name"] == name)

    def test_the_examples_of_the_manual_run(self):
        files = examples()
        self.assertGreaterEqual(len(files), 5)
        for text in files.values():
            done = self.deploy(text)
            self.assertEqual(done.returncode, 0, done.stderr)
        for name, text in files.items():
            row = until(lambda name=name: (row := self.service(name))["deployment"] != "waiting"
                        and row["deployment"] != "running" and row, 60, f"{name} is deployed")
            self.assertEqual(row["deployment"], "succeeded", row)
            self.assertEqual(row["ready"], row["instances"], text)
        for name in files:
            self.cluster("kill", name, check=True)

    def test_a_canary_needs_an_approval_and_a_bad_version_is_rolled_back(self):
        asked = []

        class Checks(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                asked.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
                self.send_response(200)
                self.end_headers()

            def log_message(self, *arguments):
                pass

        with http.server.HTTPServer(("127.0.0.1", 0), Checks) as server:
            threading.Thread(target=server.serve_forever, daemon=True).start()
            text = ('name = "canary"\nkind = "service"\ninstances = 2\ncpus = 0.05\nmem = 16\n'
                    'shell = "{}"\n[deployment]\nbatches = ["1"]\nhealthy_for = "300ms"\n'
                    f'approval_url = "http://127.0.0.1:{server.server_port}/"\n')
            for command in ("exec sleep 1001", "exec sleep 1002"):
                done = self.deploy(text.format(command), "--wait")
                self.assertEqual(done.returncode, 0, done.stderr)
            server.shutdown()
        self.assertEqual([(one["service"], one["version"]) for one in asked], [("canary", 2)])
        done = self.deploy(text.format("exit 3"), "--wait")
        self.assertEqual(done.returncode, 1)
        self.assertIn("failed", done.stderr)
        row = self.service("canary")
        self.assertEqual((row["version"], row["ready"]), (2, 2))

    def test_the_name_of_a_service_is_enough_for_everyday_commands(self):
        done = self.deploy('name = "lone"\nkind = "service"\nshell = "echo hello; exec sleep 1000"\n'
                           'env = { COLOUR = "blue" }\ncpus = 0.1\nmem = 16\n'
                           '[deployment]\nhealthy_min = 50\n', "--wait")
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(until(lambda: self.cluster("logs", "lone").stdout, 20, "the output"), "hello\n")
        self.assertEqual(self.cluster("exec", "lone", "--", "sh", "-c", "echo $COLOUR").stdout, "blue\n")
        rows = self.cluster.json("tasks", "lone")
        self.assertEqual([row["job"] for row in rows], ["lone.1"])
        # The printed job file describes the same service.
        again = self.deploy(self.cluster("job", "lone", "--file", check=True).stdout)
        self.assertIn("nothing has changed since version 1", again.stderr)
        # `cluster task` prints a task with its framework, and other commands take that.
        shown = self.cluster("task", rows[0]["id"], check=True).stdout.split()[0]
        self.assertEqual(shown, "jobs/" + rows[0]["id"])
        self.cluster("kill", shown, check=True)
        self.cluster("kill", "lone", check=True)
        file = until(lambda: self.cluster("job", "lone", "--file").stdout, 20, "the file of a removed service")
        self.assertIn("hello", file)

    def test_names_that_cannot_exist_are_refused_at_once(self):
        self.assertIn('the id of the task is "*"', self.cluster("kill", "*").stderr)
        self.assertIn("the name is empty", self.cluster("versions", "").stderr)
        self.assertIn("did you mean 'kill'?", self.cluster("stop", "web").stderr)

    def test_a_change_that_makes_no_sense_is_explained(self):
        done = self.deploy('name = "x"\nkind = "service"\nshell = "sleep 9"\n[deployment]\nmanual = true\n')
        self.assertEqual(done.returncode, 2)
        self.assertIn('add deployment.batches, such as ["1"]', done.stderr)
        self.assertIn("no service nobody", self.cluster("scale", "nobody", "3").stderr)


if __name__ == "__main__":
    unittest.main()

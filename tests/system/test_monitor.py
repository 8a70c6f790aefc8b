"""`cluster top` and `cluster volumes`, metrics of tasks, and https checks in a real cluster."""
import json
import os
import subprocess
import unittest

from harness import ClusterTest, free_ports, until

HTTPS_SERVER = """
import http.server, ssl
class Quiet(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(500 if self.path == "/bad" else 200)
        if self.path == "/truncated":
            self.send_header("Content-Length", "10")
        self.end_headers()
    def log_message(self, *arguments):
        pass
server = http.server.HTTPServer(("127.0.0.1", int("PORT")), Quiet)
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("CERT", "KEY")
server.socket = context.wrap_socket(server.socket, server_side=True)
server.serve_forever()
"""
# Answers /STATUS with that status, after two interim responses.
HINTING_SERVER = """
import os, socket
hints = b"HTTP/1.1 103 Early Hints\\r\\nLink: <" + b"a" * 9000 + b">\\r\\n\\r\\nHTTP/1.1 102 Processing\\r\\n\\r\\n"
listener = socket.create_server(("", int(os.environ["PORT0"])))
while True:
    with listener.accept()[0] as client:
        client.sendall(hints + b"HTTP/1.1 " + client.recv(999).split()[1][1:] + b" Done\\r\\n\\r\\n")
"""


class MonitorTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def submit_and_wait(self, text):
        job = self.cluster.submit(text)
        return job, until(lambda: self.cluster.running(job), 30, "the task runs")[0]["id"]

    def row_of(self, task):
        return next((row for row in self.cluster.json("top") if row["task"] == task), None)

    def test_top_shows_what_tasks_use(self):
        job, task = self.submit_and_wait(
            'name = "busy"\nkind = "service"\nshell = "while :; do :; done"\ncpus = 0.2\nmem = 64\n')
        row = until(lambda: (row := self.row_of(task)) and row["cpus_used"] and row, 30, "its row")
        self.assertEqual((job, 0.2), (row["job"], row["cpus"]))
        self.assertGreater(row["cpu_seconds"], 0)
        self.assertGreaterEqual(row["processes"], 1)
        self.assertEqual([], self.cluster.json("top", "--job", "another"))
        table = self.cluster("top", "--once", "--sort", "memory", check=True).stdout
        self.assertRegex(table, rf"(?m)^TASK +HOST +CPUS.*\n(.*\n)*{task} ")
        wrong = self.cluster("top", "--sort", "size")
        self.assertEqual(2, wrong.returncode)
        self.assertIn("cpu, memory, disk, network", wrong.stderr)
        self.assertRegex(self.cluster("metrics", check=True).stdout,
                         rf'cluster_task_memory_bytes{{framework="[^"]+",job="{job}",task="{task}",')

    def test_volumes_are_listed_and_removed_when_no_task_uses_them(self):
        job, _ = self.submit_and_wait(
            'name = "keeper"\nkind = "service"\ncpus = 0.1\nmem = 32\n'
            'shell = "head -c 100000 /dev/zero > data/file; exec sleep 1000"\n'
            'volumes = ["precious:data"]\n')
        row = until(lambda: [row for row in self.cluster.json("volumes")
                             if row["bytes"] >= 100_000], 30, "the volume's file")[0]
        self.assertEqual(("precious", 1), (row["name"], row["tasks"]))
        refused = self.cluster("volumes", "remove", "precious")
        self.assertEqual(1, refused.returncode)
        self.assertIn("end it first", refused.stderr)
        self.cluster("kill", "--wait", job, check=True)
        until(lambda: self.cluster("volumes", "remove", "precious").returncode == 0, 30,
              "the volume is removed")
        self.assertEqual([], self.cluster.json("volumes"))
        missing = self.cluster("volumes", "remove", "precious")
        self.assertIn("no connected agent has a volume 'precious'", missing.stderr)

    def test_an_http_check_takes_the_status_after_interim_responses(self):
        for status, is_ready in (("200", True), ("503", False)):
            job = self.cluster.submit(
                f'name = "hints"\nkind = "service"\ncommand = {json.dumps(["python3", "-c", HINTING_SERVER])}\n'
                'cpus = 0.1\nmem = 64\nnetwork.ports = [{ name = "http" }]\n[[checks]]\nkind = "http"\n'
                f'purpose = "readiness"\npath = "/{status}"\ninterval = "100ms"\ngrace = "0s"\n')
            until(lambda job=job, is_ready=is_ready: any(
                row["ready"] is is_ready and (is_ready or "status 503" in row["why"]) for row in self.cluster.tasks(job)),
                  30, f"the result of {status}")
            self.cluster("kill", "--wait", job, check=True)

    def test_an_https_check_succeeds_and_fails_by_the_status(self):
        port = free_ports(1)[0]
        script, certificate, key = (f"{self.cluster.base}/{name}"
                                    for name in ("server.py", "cert.pem", "key.pem"))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-days", "2",
                        "-subj", "/CN=elsewhere", "-keyout", key, "-out", certificate],
                       check=True, capture_output=True)
        with open(script, "w", encoding="utf-8") as file:
            file.write(HTTPS_SERVER.replace("CERT", certificate).replace("KEY", key)
                       .replace("PORT", str(port)))
        os.chmod(self.cluster.base, 0o755)
        for path, is_ready in (("/good", True), ("/truncated", True), ("/bad", False)):
            job = self.cluster.submit(
                f'name = "https"\nkind = "service"\nshell = "exec /usr/bin/python3 {script}"\n'
                f'cpus = 0.1\nmem = 128\n[[checks]]\nkind = "https"\nport = {port}\n'
                f'purpose = "readiness"\npath = "{path}"\ninterval = "100ms"\ngrace = "0s"\n')
            task = until(lambda job=job: next(
                (row for row in self.cluster.tasks(job)
                 if row["ready"] is is_ready and (is_ready or "500" in row["why"])), None),
                         60, f"the result of {path}")
            self.assertEqual("running", task["state"])
            self.cluster("kill", "--wait", job, check=True)


if __name__ == "__main__":
    unittest.main()

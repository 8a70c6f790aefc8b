"""Services that scale themselves in a real cluster: by a metric that their instances serve, by a
page, and tested on recorded history."""
import http.server
import json
import os
import sys
import threading
import unittest

from harness import ClusterTest, program, until

# An instance that serves the number in a file as its metric.
INSTANCE = """
import http.server, os
class Page(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"busy_workers " + open("LOAD", "rb").read() + b"\\n")
    def log_message(self, *arguments):
        pass
http.server.HTTPServer(("127.0.0.1", int(os.environ["PORT_HTTP"])), Page).serve_forever()
"""

SERVICE = """
name = "NAME"
kind = "service"
instances = 1
cpus = 0.01
mem = 16
PROGRAM

[scaling]
min = MIN
max = 4
interval = "1s"
down_after = "2s"
"""


class Load(http.server.BaseHTTPRequestHandler):
    """A load balancer's page of metrics."""

    requests = 0

    def do_GET(self) -> None:
        self.send_response(200)
        self.end_headers()
        self.wfile.write(f'waiting{{service="web"}} {Load.requests}\n'.encode())

    def log_message(self, *arguments: object) -> None:
        pass


class ScalingTest(ClusterTest):
    up = ("--masters", "1", "--agents", "1")

    def deploy(self, name: str, least: int, rules: str,
               program: str = 'command = ["sleep", "inf"]\n') -> None:
        path = f"{self.cluster.base}/{name}.toml"
        with open(path, "w", encoding="utf-8") as file:
            file.write(SERVICE.replace("NAME", name).replace("MIN", str(least))
                       .replace("PROGRAM\n", program) + rules)
        self.cluster("deploy", path, check=True)

    def instances(self, name: str) -> int:
        return int(self.cluster.json("scaling", name)["instances"])

    def until_instances(self, name: str, count: int) -> None:
        until(lambda: self.instances(name) == count, 60, f"{name} has {count} instances")

    def test_a_service_follows_the_metric_of_its_instances(self) -> None:
        load = f"{self.cluster.base}/load"
        script = f"{self.cluster.base}/instance.py"
        with open(script, "w", encoding="utf-8") as file:
            file.write(INSTANCE.replace("LOAD", load))

        def set_load(value: int) -> None:
            with open(load + ".new", "w", encoding="utf-8") as file:
                file.write(str(value))
            os.replace(load + ".new", load)

        set_load(20)
        self.deploy("busy", 1, """
[[scaling.rules]]
metric = "service"
query = "busy_workers"
target = 10
""", f'command = ["{sys.executable}", "{script}"]\nnetwork = {{ ports = [{{ name = "http" }}] }}\n')
        self.until_instances("busy", 4)
        set_load(1)
        self.until_instances("busy", 1)

        decisions = self.cluster.json("scaling", "busy")["decisions"]
        self.assertEqual("busy_workers is 20 for each instance, target 10", decisions[0]["why"])
        self.assertEqual((1, 2), (decisions[0]["from"], decisions[0]["to"]))

    def test_a_service_goes_to_zero_and_comes_back_by_waiting_requests(self) -> None:
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Load)
        thread = threading.Thread(target=server.serve_forever)
        thread.start()
        self.addCleanup(server.server_close)
        self.addCleanup(thread.join)
        self.addCleanup(server.shutdown)
        self.deploy("web", 0, f'''
[[scaling.rules]]
name = "waiting"
metric = "service"
url = "http://127.0.0.1:{server.server_address[1]}/metrics"
query = 'waiting{{service="web"}}'
target = 10
''')
        self.until_instances("web", 0)
        Load.requests = 25
        self.until_instances("web", 3)

    def test_a_stopped_project_is_not_started_by_its_scaling_rules(self) -> None:
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Load)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.addCleanup(setattr, Load, "requests", 0)
        self.cluster("projects", "create", "shop", check=True)

        def deploy(name: str, *options: str) -> None:
            self.cluster("deploy", *options, "-", check=True, input=SERVICE.replace("NAME", name).replace("MIN", "0")
                         .replace("PROGRAM", 'command = ["sleep", "inf"]') + f'''
[[scaling.rules]]
metric = "service"
url = "http://127.0.0.1:{server.server_address[1]}/metrics"
query = "waiting"
target = 10
''')

        def check_stop() -> None:
            """The service outside of the project shows that the rules have had several turns."""
            self.cluster("projects", "stop", "shop", check=True)
            for requests, count in ((35, 4), (15, 2)):
                Load.requests = requests
                self.until_instances("witness", count)
            self.assertEqual(self.instances("shop~lazy"), 0)

        Load.requests = 0
        deploy("witness")
        self.addCleanup(self.cluster, "kill", "witness")
        deploy("lazy", "--project", "shop")
        self.addCleanup(self.cluster, "kill", "shop~lazy")
        self.until_instances("shop~lazy", 0)
        check_stop()
        self.cluster("projects", "start", "shop", check=True)
        self.until_instances("shop~lazy", 2)
        check_stop()
        deploy("lazy", "--project", "shop")
        self.until_instances("shop~lazy", 2)

    def test_rules_are_tested_on_recorded_metrics(self) -> None:
        job = f"{self.cluster.base}/tested.toml"
        with open(job, "w", encoding="utf-8") as file:
            file.write("""
name = "tested"
kind = "service"
command = ["true"]
[[scaling.rules]]
name = "requests"
metric = "service"
query = "r"
target = 100
""")
        history = f"{self.cluster.base}/history.csv"
        with open(history, "w", encoding="utf-8") as file:
            file.write("time,requests\n2026-03-02T08:00:00Z,100\n2026-03-02T08:10:00Z,450\n"
                       "2026-03-02T08:20:00Z,100\n2026-03-02T08:30:00Z,100\n")
        done = program("scaling", "test", job, "--history", history, "--json", check=True)
        self.assertEqual([("2026-03-02T08:10:00.000Z", 1, 5), ("2026-03-02T08:24:45.000Z", 5, 1)],
                         [(one["at"], one["from"], one["to"]) for one in json.loads(done.stdout)])


if __name__ == "__main__":
    unittest.main()

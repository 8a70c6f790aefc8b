"""The metrics of real processes are those that docs/reference/metrics.md lists; a real Prometheus reads them, and
the alert rules and dashboards use no others."""
import http.server
import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import threading
import unittest
import urllib.parse
import urllib.request

from harness import ClusterTest, free_ports, until

ROOT = pathlib.Path(__file__).resolve().parents[2]
RULES = ROOT / "share/prometheus/cluster.rules.yml"
NAME = re.compile(r"cluster_[a-z_]+")
SERIES = re.compile(r"_(bucket|sum|count)$")


def documented():
    """Returns the types of all metrics by name, and the names of those that appear only sometimes."""
    types, sometimes, is_conditional = {}, set(), False
    for line in (ROOT / "docs/reference/metrics.md").read_text(encoding="utf-8").splitlines():
        if line.startswith("## "):
            is_conditional = line == "## Conditional metrics"
        row = re.match(r"\| `(cluster_\w+)` \| (counter|gauge|histogram) \|", line)
        if row:
            types[row[1]] = row[2]
            if is_conditional:
                sometimes.add(row[1])
    return types, sometimes


class MetricsTest(ClusterTest):
    def listed(self):
        return self.cluster("metrics", check=True).stdout

    def test_processes_list_what_the_manual_says(self):
        self.cluster("run", "--", "true", check=True)
        types, sometimes = documented()
        found = dict(re.findall(r"^# TYPE (\S+) (\S+)$", self.listed(), re.MULTILINE))
        self.assertEqual({name: kind for name, kind in found.items() if types.get(name) != kind}, {},
                         "docs/reference/metrics.md lacks these, or has another type")
        self.assertEqual(set(types) - sometimes - set(found), set(), "no process lists these")

    def test_rules_and_dashboards_use_only_known_metrics(self):
        types, _ = documented()
        boards = sorted((ROOT / "share/grafana").glob("*.json"))
        self.assertTrue(boards)
        texts = [RULES.read_text(encoding="utf-8")]
        for board in boards:
            for panel in json.loads(board.read_text(encoding="utf-8"))["panels"]:
                texts += [target["expr"] for target in panel["targets"]]
        used = {SERIES.sub("", name) for text in texts for name in NAME.findall(text)}
        self.assertGreater(len(used), 20)
        self.assertEqual(used - set(types), set())

    @unittest.skipUnless(shutil.which("promtool"), "promtool is missing (Debian's package prometheus)")
    def test_the_rules_are_valid_and_fire_when_they_should(self):
        for arguments in (["check", "rules", RULES], ["test", "rules", RULES.with_name("cluster.rules_test.yml")]):
            done = subprocess.run(["promtool", *arguments], capture_output=True, text=True, timeout=120)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    @unittest.skipUnless(shutil.which("prometheus"), "prometheus is missing (Debian's package)")
    def test_prometheus_reads_them_and_evaluates_the_rules(self):
        body = self.listed().encode()

        class Page(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200)
                self.send_header("Content-Type", "text/plain; version=0.0.4")
                self.end_headers()
                self.wfile.write(body)

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Page)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        folder = tempfile.mkdtemp(prefix="cluster-prometheus-")
        self.addCleanup(shutil.rmtree, folder, ignore_errors=True)
        config = {"global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
                  "rule_files": [str(RULES)],
                  "scrape_configs": [{"job_name": "cluster", "static_configs": [
                      {"targets": [f"127.0.0.1:{server.server_port}"]}]}]}
        with open(f"{folder}/prometheus.yml", "w", encoding="utf-8") as file:
            json.dump(config, file)  # JSON is YAML too.
        [port] = free_ports(1)
        with open(f"{folder}/log", "wb") as log:
            process = subprocess.Popen(
                ["prometheus", f"--config.file={folder}/prometheus.yml",
                 f"--storage.tsdb.path={folder}/data", f"--web.listen-address=127.0.0.1:{port}"],
                stdout=log, stderr=log, env=dict(os.environ, NO_PROXY="*"))
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)

        def query(expression):
            try:
                address = f"http://127.0.0.1:{port}/api/v1/query?" + urllib.parse.urlencode(
                    {"query": expression})
                opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
                with opener.open(address, timeout=10) as response:
                    return json.load(response)["data"]["result"]
            except OSError:
                return None

        until(lambda: query("up == 1"), 60, "Prometheus has read the metrics")
        leaders = until(lambda: query("max(cluster_master_leading)"), 30, "they can be queried")
        self.assertEqual(leaders[0]["value"][1], "1")
        until(lambda: query("ALERTS{alertname='ClusterHasNoLeader'}") == [], 30, "no alert fires")


if __name__ == "__main__":
    unittest.main(verbosity=2)

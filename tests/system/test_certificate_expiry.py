"""A secure cluster warns before certificates expire, and Prometheus reads it as docs/reference/metrics.md says."""
import json
import pathlib
import re
import shutil
import ssl
import subprocess
import tempfile
import unittest
import urllib.request

from harness import PROGRAM, free_ports, program, until

ROOT = pathlib.Path(__file__).resolve().parents[2]


class CertificateExpiryTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = pathlib.Path(tempfile.mkdtemp(prefix="cluster-expiry-"))
        cls.addClassCleanup(shutil.rmtree, cls.folder, ignore_errors=True)
        cls.master, cls.http, cls.prometheus = (f"127.0.0.1:{port}" for port in free_ports(3))
        cls.certs("init certs")
        cls.certs("member certs --id 1 --host 127.0.0.1 --days 20")
        cls.certs("agent certs --name a --host 127.0.0.1 --days 10")
        cls.certs("client certs --name admin")
        cls.start(PROGRAM, f"master --id 1 --members 1={cls.master} --cluster-id c0ffee --dir m "
                           f"--certs certs/member-1 --http {cls.http} --http-tls --http-login")
        cls.start(PROGRAM, f"agent --masters {cls.master} --listen 127.0.0.1:0 --dir a "
                           "--certs certs/agent-a --http off --no-cgroups")
        cls.ask("rights grant prometheus viewer --timeout 60s")
        cls.token = cls.ask("tokens make prometheus --for 8760h").strip()
        until(lambda: "registered" in cls.ask("agents"), 60, "the agent registers")

    @classmethod
    def certs(cls, line):
        return program("certs", *line.split(), cwd=cls.folder, check=True).stdout

    @classmethod
    def start(cls, path, line):
        with open(cls.folder / "log", "ab") as log:
            process = subprocess.Popen([path, *line.split()], cwd=cls.folder, stdout=log, stderr=log)
        cls.addClassCleanup(process.wait)
        cls.addClassCleanup(process.kill)

    @classmethod
    def ask(cls, line, check=True):
        return program(*line.split(), "--masters", cls.master, "--certs", "certs/client-admin",
                       cwd=cls.folder, check=check).stdout

    def get(self, url):
        trust = ssl.create_default_context(cafile=self.folder / "certs/ca.pem")
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}),
                                             urllib.request.HTTPSHandler(context=trust))
        opener.addheaders = [("Authorization", f"Bearer {self.token}")]
        with opener.open(url, timeout=30) as response:
            return json.load(response)

    def test_warnings_last_until_the_files_are_replaced(self):
        def problems():
            overview = self.get(f"https://{self.http}/cluster/v1/overview")
            return [one["kind"] for one in overview["problems"] if "certificate" in one["message"]]

        self.assertRegex(self.ask("doctor", check=False),
                         r"For agent \S+ \(\S+\), the certificate expires at .* Also due: member 1\.")
        self.assertIn("warning  expires in", self.certs("show certs/agent-a"))
        self.assertNotIn("expires in", self.certs("show certs/client-admin"))
        self.assertCountEqual(problems(), ["master", "agent"])
        self.assertEqual(re.findall(r"_expiring{.*} (\d)", self.ask("metrics")), ["1"] * 3)

        for name in ("member-1", "agent-a"):
            shutil.rmtree(self.folder / "certs" / name)
        self.certs("member certs --id 1 --host 127.0.0.1")
        self.certs("agent certs --name a --host 127.0.0.1")
        until(lambda: not problems(), 60, "the warnings end")
        self.assertNotIn("certificate", self.ask("doctor", check=False))
        self.assertEqual(re.findall(r"_expiring{.*} (\d)", self.ask("metrics")), ["0"] * 3)

    def test_agents_show_their_version(self):
        [agent] = json.loads(self.ask("agents --json"))
        self.assertEqual(agent["version"], json.loads(self.ask("status --json"))["version"])

    @unittest.skipUnless(shutil.which("prometheus"), "prometheus is missing (Debian's package)")
    def test_prometheus_reads_ready_instances_with_the_configuration_of_the_manual(self):
        config = re.search(r"```yaml\n(.*?)```", (ROOT / "docs/reference/metrics.md").read_text(), re.DOTALL)[1]
        config = re.sub(r"targets: .*", f'targets: ["{self.http}"]', config)
        config = config.replace("/usr/share/libcluster", str(ROOT / "share"))
        (self.folder / "prometheus.yml").write_text("global: {scrape_interval: 1s}\n" + config)
        (self.folder / "cluster.token").write_text(self.token + "\n")
        shutil.copy(self.folder / "certs/ca.pem", self.folder / "cluster-ca.pem")
        self.start("prometheus", "--config.file=prometheus.yml --storage.tsdb.path=data "
                                 f"--web.listen-address={self.prometheus}")
        (self.folder / "web.toml").write_text(
            'name = "web"\nkind = "service"\ninstances = 2\ncpus = 0.01\nmem = 8\n'
            'command = ["sleep", "600"]\n')
        self.ask("deploy web.toml")
        self.addCleanup(self.ask, "kill --wait web")

        def instances(kind):
            try:
                found = self.get(f"http://{self.prometheus}/api/v1/query?query=cluster_service_instances_{kind}")
            except OSError:
                return None
            return {one["metric"]["service"]: one["value"][1] for one in found["data"]["result"]}

        until(lambda: instances("ready") == instances("desired") == {"web": "2"}, 60, "both are ready")


if __name__ == "__main__":
    unittest.main()

"""Each kind of cluster serves its owner without any step, and nobody else who can reach it.

The file has a network namespace of its own, so every socket in it belongs to a cluster of these tests.
"""
from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from collections.abc import Callable
from pathlib import Path
from typing import Any

from harness import HAS_ADAPTERS, PROGRAM, SLOWNESS, free_ports, kill_all, processes_of, program, until
from namespaces import command, run_in_namespaces
from ordinary_user import OrdinaryUser
from probe_image import write_probe_image

EMBEDDED_NODE = os.environ.get("CLUSTER_EMBEDDED_NODE", "")
PREVIOUS = os.environ.get("CLUSTER_PREVIOUS", "")
CURL = shutil.which("curl") or ""
PRIVATE = "the-owners-password"
SERVICE = f"""name = "own"
kind = "service"
cpus = 0.01
mem = 32
volumes = ["data:data"]
env = {{ PASSWORD = "{PRIVATE}" }}
shell = "echo $PASSWORD | tee data/file file; exec sleep 1000"
"""
# Prints a line for everything that is open. Its variables are PORTS, SOCKETS and DIRECTORY.
PROBE = r"""
ask() { curl -sk --noproxy '*' -m 20 -o /dev/null -w '%{http_code} %{method} %{url}\n' -H 'X-Cluster-Request: 1' "$@"; }
reads='{cluster/v1/jobs,cluster/v1/logs/own,metrics,state,flags,files/debug,v2/apps,containers/json,mesos/state}'
for port in $PORTS; do
  for url in "http://$port" "https://$port"; do
    ask "$url/health" | grep -q '^[1-5]' || continue
    ask "$url/$reads"
    ask -H 'Cluster-Forwarded-For: 127.0.0.1' -H 'Authorization: Bearer owner' "$url/$reads"
    ask -d 'shell = "true"' "$url/cluster/v1/jobs"
    ask -H 'Content-Type: application/json' -d '{"type": "GET_STATE"}' "$url/api/v1"
    ask -H 'X-Amz-Target: AmazonEC2ContainerServiceV20141113.ListClusters' -d '{}' "$url/"
  done
done | grep '^2' | sed 's/^/port /'
for socket in $SOCKETS; do
  case $socket in @*) option=--abstract-unix-socket ;; *) option=--unix-socket ;; esac
  curl -s -m 1 -o /dev/null "$option" "${socket#@}" http://localhost/
  [ $? = 7 ] || echo "socket $socket"
done
find "$DIRECTORY" -type f -o -type d 2>/dev/null | while read -r path; do
  [ ! -w "$path" ] || echo "writable $path"
  [ ! -f "$path" ] || ! grep -qs -e "$PRIVATE" -e 'PRIVATE KEY' "$path" || echo "readable $path"
  case $path in *.key) [ ! -r "$path" ] || echo "readable $path" ;; esac
done
echo done
"""
Run = Callable[..., "subprocess.CompletedProcess[str]"]


def listeners(kind: str) -> list[list[str]]:
    return [line.split() for line in subprocess.check_output(["ss", "-Hln", kind], text=True).splitlines()]


def tcp_listeners() -> list[str]:
    """Returns where a process of this machine reaches each of them."""
    return sorted({re.sub(r"^(\*|0\.0\.0\.0|\[::\]):", "127.0.0.1:", row[3]) for row in listeners("-t")})


def status_of(url: str, *options: str) -> int:
    return int(subprocess.run([CURL, "-skL", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", *options, url],
                              capture_output=True, text=True, timeout=60 * SLOWNESS, check=False).stdout)


@unittest.skipUnless(os.geteuid() == 0 and CURL and shutil.which("busybox"), "it needs root, curl and busybox")
class Strangers(unittest.TestCase):
    images: str
    image: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.images = cls.enterClassContext(tempfile.TemporaryDirectory(prefix="cluster-images-"))
        cls.image = write_probe_image(cls.images + "/probe", Path(CURL))

    def setUp(self) -> None:
        command("ip", "link", "set", "lo", "up")
        self.other = OrdinaryUser(subordinate_ids=False)
        self.base = Path(tempfile.mkdtemp(prefix="cluster-strangers-"))
        self.base.chmod(0o755)
        self.addCleanup(shutil.rmtree, self.base, ignore_errors=True)
        self.addCleanup(lambda: kill_all(processes_of(str(self.base))))
        self.certs = self.base / "certs"
        self.port, self.http = free_ports(2)

    def client(self, *connection: object) -> Run:
        def run(*arguments: object, **options: Any) -> subprocess.CompletedProcess[str]:
            words = [str(word) for word in arguments]
            at = words.index("--") if "--" in words else len(words)
            done: subprocess.CompletedProcess[str] = program(
                *words[:at], *map(str, connection), *words[at:],
                **{"check": True, "timeout": 120, "env": {"HOME": str(self.base), "PATH": os.environ["PATH"]}, **options})
            return done
        return run

    def holder(self, name: str, kind: str = "client") -> Run:
        """Returns a client with a certificate of the cluster's CA."""
        if not (self.certs / f"{kind}-{name}").exists():
            hosts = ("--host", "127.0.0.1") if kind == "agent" else ()
            program("certs", kind, str(self.certs), "--name", name, *hosts, check=True)
        return self.client("--master", f"127.0.0.1:{self.port}", "--certs", self.certs / f"{kind}-{name}")

    def start(self, *arguments: object, **options: Any) -> subprocess.Popen[bytes]:
        with (self.base / "log").open("ab") as log:
            process = subprocess.Popen([str(word) for word in arguments], stderr=log, **options)
        (self.base / "log").chmod(0o600)
        self.addCleanup(process.communicate)
        self.addCleanup(process.kill)
        return process

    def make_certificates(self) -> None:
        program("certs", "init", str(self.certs), check=True)
        program("certs", "member", str(self.certs), "--id", "1", "--host", "127.0.0.1", check=True)

    def start_master(self, version: str = PROGRAM) -> subprocess.Popen[bytes]:
        return self.start(version, "master", "--id", 1, "--members", f"1=127.0.0.1:{self.port}", "--cluster-id", "c0ffee",
                          "--dir", self.base / "master", "--certs", self.certs / "member-1",
                          "--http", f"127.0.0.1:{self.http}")

    def start_agent(self) -> None:
        self.holder("one", "agent")
        self.start(PROGRAM, "agent", "--masters", f"127.0.0.1:{self.port}", "--dir", self.base / "agent",
                   "--certs", self.certs / "agent-one", "--resources", "cpus:4;mem:2048;disk:1024", "--host-path", self.images)

    def check_closed(self, owner: Run, url: str, apis: tuple[str, ...] = ("docker", "ecs", "dcos")) -> None:
        owner("status", "--wait", f"{60 * SLOWNESS:.0f}s")
        owner("deploy", "--wait", "-", input=SERVICE)
        self.addCleanup(owner, "kill", "--wait", "own", check=False)
        until(lambda: PRIVATE in owner("logs", "own").stdout, 30, "the service has written its files")
        for name in apis if HAS_ADAPTERS else ():
            address = json.loads(owner("apis", "enable", "--json", "--port", free_ports(1)[0], name).stdout)["port"]
            if name == "docker":
                self.assertEqual(status_of(f"{url.rpartition(':')[0]}:{address}/containers/json"), 200)
        self.assertEqual(status_of(url + "/metrics"), 200)
        for header in "X-Forwarded-For: 192.0.2.1", "Authorization: Bearer mistyped", "Authorization: Bearer owner":
            self.assertEqual(status_of(url + "/metrics", "-H", header), 401, header)

        ports = tcp_listeners()
        self.assertIn(url.partition("//")[2], ports)
        # Nobody accepts the connections of a beacon, which only tell when its process ends.
        sockets = [row[4] for row in listeners("-x") if not row[4].startswith(("*", "@cluster-beacon/"))]
        variables = {"PORTS": " ".join(ports), "DIRECTORY": str(self.base), "PRIVATE": PRIVATE, "SOCKETS": " ".join(sockets)}
        own = {"PORTS": url.partition("//")[2], "DIRECTORY": str(self.base), "PRIVATE": PRIVATE, "PATH": os.environ["PATH"]}
        seen = subprocess.run(["sh", "-c", PROBE], env=own, capture_output=True, text=True, check=False).stdout
        self.assertRegex(seen, f"(?s)port 200 GET {url}/metrics.*readable", "the probe finds what is open to the owner")
        with self.subTest("another account"):
            found = self.other.run("sh", "-c", PROBE, env=self.other.environment | variables, timeout=200)
            self.assertEqual(found.stdout.splitlines(), ["done"], found.stderr)
            for port in ports:
                asked = self.other.run(PROGRAM, "jobs", "--master", port, "--insecure", "--timeout", "300ms")
                self.assertEqual(asked.returncode, 1, port)
        with self.subTest("a task with an image"):
            settings = [f"--env={name}={value}" for name, value in variables.items()]
            found = owner("run", "--image", self.image, "--network", "host", *settings, "--", "sh", "-c", PROBE, timeout=200)
            self.assertEqual(found.stdout.splitlines(), ["done"], found.stderr)

    def check_certificates(self) -> None:
        for client in self.holder("bob"), self.holder("other", "agent"):
            for words in ["jobs"], ["run", "--", "true"], ["backup", self.base / "backup"], ["rights", "grant", "bob", "admin"]:
                self.assertIn("lacks the right", client(*words, check=False).stderr, words)

    def check_team(self, owner: Run, url: str) -> None:
        """The first team needs no earlier step, and gives its member no privileges on the machine."""
        owner("teams", "create", "shop", "--member", "carol", "--limit", "cpus:1;mem:512MiB;disk:1GiB")
        carol = self.holder("carol")
        self.assertIn('lacks the right "host"', carol("run", "--network", "host", "--", "true", check=False).stderr)
        self.assertNotEqual(carol("run", "--network", "none", "--", "id", "-u").stdout, "0\n")
        self.assertEqual(owner("run", "--", "id", "-u").stdout, "0\n")
        self.assertEqual(status_of(url + "/cluster/v1/jobs"), 200)

    def test_up(self) -> None:
        owner = self.client("--dir", self.base / "c")
        owner("up", "--http-port", self.http, "--host-path", self.images)
        self.addCleanup(owner, "down", "--yes", check=False)
        masters = json.loads((self.base / "c/cluster.json").read_text())["masters"]
        self.certs, self.port = self.base / "c/certs", int(masters[0]["endpoint"].rpartition(":")[2])
        self.check_closed(owner, f"http://127.0.0.1:{self.http}")
        for master in masters if HAS_ADAPTERS else ():  # Two of them forward this.
            address = master["arguments"][master["arguments"].index("--http") + 1]
            self.assertEqual(status_of(f"http://{address}/v2/apps", "--user", "mesos:secret"), 200)
        self.check_certificates()
        self.check_team(owner, f"http://127.0.0.1:{self.http}")

    def test_master_and_agent(self) -> None:
        self.make_certificates()
        self.start_master()
        self.start_agent()
        self.check_closed(self.holder("admin"), f"http://127.0.0.1:{self.http}")
        self.check_certificates()
        self.check_team(self.holder("admin"), f"http://127.0.0.1:{self.http}")

    def test_create(self) -> None:
        owner = self.client()
        node = self.start(PROGRAM, "create", "--dir", self.base / "node", "--advertise", "127.0.0.1", "--port", self.port,
                          "--http-port", self.http, "--host-path", self.images, "--foreground", "--json", stdout=subprocess.PIPE,
                          env={"HOME": str(self.base), "PATH": os.environ["PATH"]})
        assert node.stdout is not None
        owner("login", json.loads(node.stdout.readline())["tokens"]["user"])
        self.addCleanup(owner, "leave", "--yes", "--force", "--dir", self.base / "node", check=False)
        self.check_closed(owner, f"https://127.0.0.1:{self.http}")

    @unittest.skipUnless(shutil.which("slirp4netns") and os.path.exists("/dev/net/tun"), "it needs slirp4netns")
    def test_a_rootless_task_is_not_the_account_that_connects_for_it(self) -> None:
        user = OrdinaryUser()
        del user.environment["CLUSTER_CONTEXT"]
        self.addCleanup(lambda: kill_all(processes_of(user.home)))
        node = self.start(PROGRAM, "create", "--dir", user.home + "/node", "--advertise", "127.0.0.1", "--listen", "0.0.0.0",
                          "--port", self.port, "--http-port", self.http, "--foreground", "--json", stdout=subprocess.PIPE,
                          **user.options)
        assert node.stdout is not None
        user.run(PROGRAM, "login", json.loads(node.stdout.readline())["tokens"]["user"], check=True)
        ask = ["curl", "-sk", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}"]
        self.assertEqual(user.run(*ask, f"https://127.0.0.1:{self.http}/metrics").stdout, "200")
        for network in "cluster", "bridge":
            asked = user.run(PROGRAM, "run", "--set", "confined=true", "--network", network, "--", *ask,
                             f"https://127.1.0.1:{self.http}/metrics")
            self.assertIn(asked.stdout, ("401",) if network == "cluster" else ("401", "000"), asked.stderr)

    @unittest.skipUnless(EMBEDDED_NODE, "it needs the program embedded_node")
    def test_embedded_node(self) -> None:
        self.make_certificates()
        self.start(EMBEDDED_NODE, self.base / "node", self.certs / "member-1", Path(PROGRAM).with_name("cluster-supervisor"),
                   self.port, self.http, self.images)
        self.check_closed(self.holder("admin"), f"http://127.0.0.1:{self.http}", apis=())
        self.check_certificates()

    def upgrade(self, master: subprocess.Popen[bytes], client: Run) -> None:
        def tasks() -> list[tuple[str, str]]:
            return [(task["id"], task["state"]) for task in json.loads(client("tasks", "--json").stdout)]

        client("deploy", "--wait", "-", input=SERVICE)
        self.addCleanup(client, "kill", "--wait", "own", check=False)
        before = tasks()
        master.terminate()
        master.wait()
        self.start_master()
        until(lambda: re.search(r"cluster_registry_format\b\S* 13", client("metrics", check=False).stdout), 60, "the format is raised")
        self.assertEqual(client("run", "--", "id", "-u").stdout, "0\n")
        self.assertLessEqual(set(before), set(tasks()))
        client("exec", "own", "--", "true")

    def start_previous(self) -> subprocess.Popen[bytes]:
        self.make_certificates()
        master = self.start_master(PREVIOUS)
        self.start_agent()
        until(lambda: self.holder("admin")("secrets", "set", "a", input="b", check=False).returncode == 0, 60, "it serves")
        return master

    @unittest.skipUnless(PREVIOUS, "it needs the previous version")
    def test_an_upgrade_locks_out_no_holder_of_a_certificate(self) -> None:
        self.upgrade(self.start_previous(), self.holder("alice"))
        self.assertIn("lacks the right", self.holder("one", "agent")("jobs", check=False).stderr)
        url = f"http://127.0.0.1:{self.http}/cluster/v1/jobs"
        self.assertEqual(self.other.run(CURL, "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", url).stdout, "401")

    @unittest.skipUnless(PREVIOUS, "it needs the previous version")
    def test_an_upgrade_leaves_host_privileges_only_to_cluster_wide_grants(self) -> None:
        master, admin = self.start_previous(), self.holder("admin")
        admin("rights", "grant", "admin", "admin")
        admin("rights", "grant", "alice", "developer")
        admin("teams", "create", "shop", "--member", "carol")
        self.upgrade(master, self.holder("alice"))
        refused = self.holder("carol")("run", "--network", "host", "--", "true", check=False)
        self.assertIn('lacks the right "host"', refused.stderr)


if __name__ == "__main__":
    run_in_namespaces("--net")

"""Confined tasks do their work, and see nothing of their node, of other projects or of metadata services.

A stand-in plays the metadata service, at documentation addresses in this file's own network namespace.
"""
import contextlib
import ctypes
import errno
import http.client
import http.server
import json
import os
import socket
import ssl
import threading
import unittest
from pathlib import Path

import executor_probe
import ordinary_user
import team_cluster
from harness import SLOWNESS, Cluster, until
from namespaces import command
from probe_image import write_probe_image
from team_cluster import ADDRESS

BLOCKED, BLOCKED_V6, OPEN_V6 = "198.51.100.7", "2001:db8:1::7", "2001:db8:2::7"
BLOCKING = ("--blocked-range", "198.51.100.0/24", "--blocked-range", "2001:db8:1::/48")
REGISTRY_PORT, WEB_PORT = 5000, 8000
PR_CAPBSET_DROP, CAP_NET_ADMIN = 24, 12
CALLED = []  # Lists the addresses at which requests have arrived.


class StandIn(http.server.BaseHTTPRequestHandler):
    """Serves the image in `layout`, and "hello" elsewhere. Paths with "moved" lead to the blocked address."""

    layout = None

    def do_GET(self):
        CALLED.append(self.connection.getsockname()[0].removeprefix("::ffff:"))
        digest = self.path.partition("sha256:")[2]
        if "/manifests/" in self.path:
            digest = json.loads((self.layout / "index.json").read_text())["manifests"][0]["digest"][7:]
        body = (self.layout / "blobs/sha256" / digest).read_bytes() if digest else b"hello\n"
        self.send_response(302 if "moved" in self.path else 200)
        self.send_header("Location", f"http://{BLOCKED}:{WEB_PORT}{self.path.replace('moved', 'probe')}")
        self.send_header("Content-Type", "application/vnd.oci.image.manifest.v1+json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class DualStackServer(http.server.ThreadingHTTPServer):
    address_family = socket.AF_INET6


def setUpModule():
    for address in (BLOCKED, BLOCKED_V6, OPEN_V6):
        command("ip", "address", "add", address, "dev", "lo")
    for port in (REGISTRY_PORT, WEB_PORT, 53):
        threading.Thread(target=DualStackServer(("::", port), StandIn).serve_forever, daemon=True).start()


def fetch(host, port=WEB_PORT):
    return f"busybox wget -qO- http://{host}:{port}/ || echo refused;"


class ConfinedTasks(team_cluster.TeamTest):
    @classmethod
    def prepare(cls):
        StandIn.layout = cls.base / "image"
        write_probe_image(StandIn.layout)
        # The node's directory is inside the visible path, as it would be below /opt.
        cls.create_options = (*BLOCKING, "--confined-path", str(cls.base))

    def setUp(self):
        CALLED.clear()

    def shell(self, line, *options):
        return self.alice("run", "--project", "shop", *options, "--", "sh", "-c", line).stdout.split()

    def file(self, text):
        (self.base / "job.toml").write_text(text)
        return self.base / "job.toml"

    def test_a_task_runs_the_machines_programs_without_privileges(self):
        line = "id -u; grep CapEff /proc/self/status; touch own /tmp/own /dev/shm/own && echo written >/dev/stdout; cluster --version"
        self.assertEqual(self.shell(line)[:5], ["65534", "CapEff:", "0" * 16, "written", "cluster"])

    def test_it_sees_the_operators_paths_but_not_the_node(self):
        shared = self.base / "shared"
        shared.write_text("visible")
        shared.chmod(0o666)
        Path("/run/service.sock").touch()
        line = (f"echo changed >{shared}; cat {shared}; echo; ls {self.base}/node; ls {self.base}/node/agent; "
                "ls -d /root /home /var/lib /run/service.sock; ls ..")
        self.assertEqual(self.shell(line), ["visible", "agent", "tasks", "sandbox"])

    def test_its_directory_must_be_open_to_its_user(self):
        inner = self.base / "closed/open"
        inner.mkdir(parents=True)
        self.assertEqual(self.shell("pwd", f"--set=directory={inner}"), [str(inner)])
        inner.parent.chmod(0o700)
        self.assertIn("Permission denied", self.alice.refused("run", f"--set=directory={inner}", "--", "true"))

    def test_it_cannot_create_sockets_to_the_hypervisor_or_the_kernels_ciphers(self):
        for family, kind in ((socket.AF_VSOCK, socket.SOCK_STREAM), (socket.AF_ALG, socket.SOCK_SEQPACKET)):
            self.assertEqual(self.shell(f"perl -e 'socket(S, {family:d}, {kind:d}, 0) or print $! + 0'"), [str(errno.EPERM)])

    def test_wrong_mounts_and_limits_fail_the_task_and_not_its_agent(self):
        for setting, reason in (('volumes = ["code:/code", "code:/app:ro", "modules:/app/node_modules"]', "node_modules"),
                                ("processes_max = 1", "processes_max"), ("processes_max = 10000000", "pids.max")):
            with self.subTest(setting):
                job = self.file(f'name = "wrong"\nimage = "probe:1"\ncommand = ["true"]\n{setting}')
                self.assertIn(reason, self.bob.refused("submit", "--wait", job))
                self.assertNotIn("last launch", self.admin("agents").stdout)

    def test_wrong_paths_in_the_sandbox_fail_the_task(self):
        def downloads(*paths):
            return [{"url": f"http://{ADDRESS}:{WEB_PORT}/", "path": path} for path in paths]

        for settings in ({"volumes": ["out:stdout"]}, {"volumes": ["out:" + "x" * 300]}, {"downloads": downloads("a", "a/b")},
                         {"downloads": downloads("a/b", "a")}, {"volumes": ["out:a"], "downloads": downloads("a")},
                         {"templates": [{"path": "/" + "x" * 300, "text": "a"}]}):
            with self.subTest(settings):
                job = json.dumps({"name": "clash", "command": ["true"], **settings})
                self.assertRegex(self.bob.refused("submit", "--wait", "-", input=job), "a directory|too long|exists")

    def test_another_team_sees_nothing_of_a_failed_launch(self):
        # The next start clears the problem.
        self.addCleanup(until, lambda: self.shell("echo runs") and "merger" not in self.admin("agents").stdout, 30, "it is gone")
        self.addCleanup(self.bob, "kill", "early")
        self.bob("submit", self.file(f'name = "early"\ncommand = ["true"]\ndownloads = ["http://{ADDRESS}:9/merger.tar"]'))
        until(lambda: "merger" in self.admin("agents").stdout, 60, "the administrator sees it")
        seen = [self.alice(name, check=False).stdout for name in ("agents", "doctor", "events")]
        agent = "agents/" + self.admin.json("agents")[0]["id"]
        self.assertIn("merger", self.admin.http("/cluster/v1/" + agent)[1])
        for path in ("agents", agent, "agents?search=merger", "overview"):
            status, text = self.alice.http("/cluster/v1/" + path)
            self.assertEqual(status, 200, text)
            seen.append(text)
        self.assertNotRegex("".join(seen), "merger|last launch|launches have")
        self.assertEqual(self.shell("echo runs"), ["runs"])

    def test_a_service_works_and_is_hidden_from_another_project(self):
        self.bob("secrets", "set", "--project", "blog", "word", "--file", self.file("sesame"))
        self.bob("deploy", "--wait", self.file('''
            name = "worker"
            project = "blog"
            kind = "service"
            shell = "touch /tmp/of-blog /dev/shm/of-blog data/of-blog && exec busybox httpd -f -p 80"
            secrets = [{ name = "word", variable = "WORD", file = "/word" }]
            volumes = ["data:data"]
            templates = [{ path = "/made", text = " template " }]
            containers = [{ name = "side", command = ["sh", "-c", "id -u >side; exec sleep 1000"] }]
            checks = [{ kind = "http", port = 80, path = "/side", interval = "200ms" },
                      { command = ["test", "-e", "/tmp/of-blog"], interval = "200ms" }]
            deployment = { healthy_for = "200ms" }'''))
        self.addCleanup(self.bob, "services", "remove", "blog~worker")
        search = f"cat /proc/[0-9]*/environ | grep -ao 'sesam[e]' | uniq; find /tmp /dev/shm {self.base} -name of-blog -printf '%f\\n' | uniq"
        inside = self.bob("exec", "blog~worker", "--", "sh", "-c", f"cat word made side; id -u; {search}")
        self.assertEqual(inside.stdout.split(), ["sesame", "template", "65534", "65534", "sesame", "of-blog"])
        self.assertEqual(self.shell(search), [])

    def test_uploads_downloads_and_outputs_arrive(self):
        (self.base / "upload").write_text("uploaded\n")
        self.alice("submit", "--wait", self.file(f'''
            name = "files"
            project = "shop"
            [[stage]]
            name = "first"
            uploads = ["upload"]
            downloads = ["http://{ADDRESS}:{WEB_PORT}/download"]
            shell = "cat upload download >both"
            outputs = ["both"]
            [[stage]]
            name = "second"
            after = ["first"]
            shell = "grep uploaded inputs/first/both && grep hello inputs/first/both"'''))

    def test_an_executor_reaches_its_socket(self):
        connect = "perl -MIO::Socket::UNIX -e 'exit !IO::Socket::UNIX->new(\".executor\")'"
        line = f"until test -S .executor; do sleep 0.05; done; {connect} && echo connected"
        self.assertEqual(self.shell(line, "--set=is_executor=true"), ["connected"])

    def test_a_volume_that_root_has_written_stays_usable(self):
        run = ("run", "--volume", "old:data")
        self.admin(*run, "--", "sh", "-c", "umask 077; mkdir data/db; id -u >data/db/rows")
        done = self.admin(*run, "--set=confined=true", "--", "sh", "-c", "id -u >>data/db/rows; cat data/db/rows")
        self.assertEqual(done.stdout.split(), ["0", "65534"])

    def test_blocked_addresses_are_refused_except_for_dns(self):
        for network in ("cluster", "bridge"):
            for image in ((), ("--image", "probe:1")):
                with self.subTest(network=network, image=image):
                    seen = self.shell(fetch(ADDRESS) + fetch(BLOCKED) + fetch(BLOCKED, 53), "--network", network, *image)
                    self.assertEqual(seen, ["hello", "refused", "hello"])
        unconfined = self.admin("run", "--network", "bridge", "--", "sh", "-c", fetch(BLOCKED))
        self.assertEqual(unconfined.stdout, "hello\n")

    def test_blocked_ipv6_addresses_are_refused(self):
        # Task networks have no IPv6 of their own, so the stand-in moves into the task's network.
        self.alice("deploy", "--wait", self.file('''
            name = "six"
            project = "shop"
            kind = "service"
            shell = "echo hello >index.html; exec busybox httpd -f -p 8000"
            checks = [{ kind = "tcp", port = 8000, interval = "200ms" }]
            deployment = { healthy_for = "200ms" }'''))
        self.addCleanup(self.alice, "services", "remove", "shop~six")
        inside = ("exec", "shop~six", "--", "sh", "-c")
        network = network_named(self.alice(*inside, "readlink /proc/self/ns/net").stdout.strip())
        for address in (OPEN_V6, BLOCKED_V6):
            command("nsenter", f"--net={network}", "ip", "address", "add", address, "dev", "lo")
        line = f"for host in {OPEN_V6} {BLOCKED_V6}; do curl -gs --interface ::1 http://[$host]:8000/ || echo refused; done"
        self.assertEqual(self.alice(*inside, line).stdout.split(), ["hello", "refused"])

    def test_the_agent_downloads_nothing_from_blocked_addresses(self):
        self.admin("run", "--download", f"http://{BLOCKED}:{WEB_PORT}/file", "--", "test", "-s", "file")
        CALLED.clear()
        for host, name in ((BLOCKED, "file"), (f"[{BLOCKED_V6}]", "file"), (f"[::ffff:{BLOCKED}]", "file"),
                           ("127.0.0.1", "file"), (ADDRESS, "moved")):
            with self.subTest(host=host):
                refusal = self.alice.refused("run", "--download", f"http://{host}:{WEB_PORT}/{name}", "--", "true")
                self.assertIn("a confined task cannot download", refusal)
        self.assertEqual(set(CALLED), {ADDRESS})
        of_task = f"http://{ADDRESS}:31000/file"
        self.assertIn("a confined task cannot download", self.alice.refused("run", "--download", of_task, "--", "true"))

    def test_a_registry_cannot_redirect_the_agent_to_a_blocked_address(self):
        self.assertEqual(self.shell("id -u", "--image", f"127.0.0.1:{WEB_PORT}/probe:1"), ["0"])
        refusal = self.alice.refused("run", "--image", f"127.0.0.1:{WEB_PORT}/moved:1", "--", "true")
        self.assertIn("leads to a blocked address", refusal)
        self.assertNotIn(BLOCKED, CALLED)

    def test_settings_that_would_end_the_confinement_are_refused(self):
        for options in (("--user", "root"), ("--image", "probe:1", '--set=add_capabilities=["NET_ADMIN"]')):
            with self.subTest(options=options):
                self.assertIn("confined", self.admin.refused("run", "--set=confined=true", *options, "--", "true"))

    @unittest.skipIf(os.environ.get("CLUSTER_HAS_ADAPTERS") == "0", "the program has no API of Mesos")
    def test_an_executor_of_mesos_reaches_its_agent_only_as_itself(self):
        def connect():
            return http.client.HTTPSConnection(ADDRESS, 5050, timeout=30 * SLOWNESS,
                                               context=ssl.create_default_context(cafile=self.admin.authority))

        for user in (self.admin, self.invite("frank", "developer", "--role", "web")):
            token = {"Authorization": "Bearer " + user("tokens", "make").stdout.strip()}
            reports = executor_probe.launch_two(self, connect, "web", token)
            for seen in reports:
                self.assertEqual((seen["as_other"], seen["other_paths"]), (403, [404]))
                self.assertEqual(seen["network"] == os.readlink("/proc/self/ns/net"), user is self.admin)
            # This process is no part of the executor. Outside a confined one's network, its address is the agent's HTTPS port.
            with self.assertRaises(ConnectionError) if user is self.admin else contextlib.suppress(ConnectionError):
                response = executor_probe.call_agent(reports[0]["endpoint"], reports[0]["framework"], "a", {"type": "SUBSCRIBE", "subscribe": {}})
                self.assertEqual(response.status, 400)
                self.assertIn(b"https://", response.read())
            self.doCleanups()

    def test_settings_may_rely_on_the_namespaces_of_confinement(self):
        job = {"hostname": "own", "sysctls": {"net.core.somaxconn": "99", "kernel.msgmax": "9999"},
               "shell": "cd /proc/sys; echo $(cat kernel/hostname net/core/somaxconn kernel/msgmax)"}
        status, text = self.alice.http("/cluster/v1/jobs?project=shop", job)
        self.assertEqual(status, 200, text)
        for one in (json.loads(text)["id"], self.alice("submit", "-", input=json.dumps(job)).stdout.strip()):
            until(lambda one=one: "own 99 9999" in self.alice("logs", one, check=False).stdout, 30, "it has its settings")
        run = ("--set", 'sysctls={"net.core.somaxconn":"99"}', "--", "cat", "/proc/sys/net/core/somaxconn")
        self.assertEqual(self.alice("run", *run).stdout, "99\n")

        self.assertIn("machine's network", self.alice.refused("run", "--network", "host", *run))
        self.assertIn("machine's network", self.admin.refused("run", *run))
        unconfined = {"name": "open", "shell": "true", "sysctls": {"net.core.somaxconn": "99"}}
        for route, more in (("jobs", {}), ("jobs", {"schedule": "@yearly"}), ("services", {"kind": "service"})):
            status, text = self.admin.http("/cluster/v1/" + route, unconfined | more)
            self.assertEqual((status, "machine's network" in text), (400, True), text)

    def test_malformed_options_are_refused(self):
        for option, value in (("--blocked-range", "198.51.100.0/33"), ("--confined-path", "/")):
            refusal = self.admin.refused("agent", "--insecure", "--masters", "127.0.0.1:1", "--dir", self.base / "other",
                                         option, value)
            self.assertIn(f'"{value}"', refusal)


def network_named(name):
    for link in Path("/proc").glob("[0-9]*/ns/net"):
        try:
            if str(link.readlink()) == name:
                return link
        except OSError:
            pass  # The process has ended.
    raise AssertionError(f"no process is in {name}")


class LimitedAgents(unittest.TestCase):
    def restart_agent(self, cluster, *arguments, **options):
        cluster.kill("agent-1")
        agent = cluster.start("agent-1", *arguments, **options)
        self.addCleanup(agent.wait)
        self.addCleanup(cluster.remove)

    def test_one_that_cannot_filter_packets_gets_no_confined_task(self):
        cluster = Cluster("--masters", "1", "--agents", "1")
        prctl = ctypes.CDLL(None).prctl
        self.restart_agent(cluster, preexec_fn=lambda: prctl(PR_CAPBSET_DROP, CAP_NET_ADMIN, 0, 0, 0))
        reason = "refuses the nftables rules"
        until(lambda: reason in cluster("agents", "--features").stdout, 20, "the agent says why")
        job = cluster.submit('name = "waits"\nconfined = true\ncommand = ["true"]\n')
        until(lambda: reason in cluster("why", job).stdout, 10, "the job waits for another agent")

    def test_a_rootless_one_hides_its_users_files_and_blocks_addresses(self):
        user = ordinary_user.OrdinaryUser()
        cluster = ordinary_user.UserCluster(user, "--masters", "1", "--agents", "1")
        self.restart_agent(cluster, *BLOCKING)
        line = f"ls {user.home};" + fetch(ADDRESS) + fetch(BLOCKED)
        for confined, expected in (("false", ["run", "hello", "hello"]), ("true", ["hello", "refused"])):
            done = cluster("run", "--network", "cluster", f"--set=confined={confined}", "--", "sh", "-c", line, check=True)
            self.assertEqual(done.stdout.split(), expected)


if __name__ == "__main__":
    team_cluster.main()

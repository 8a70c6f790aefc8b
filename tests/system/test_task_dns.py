#!/usr/bin/env python3
"""DNS for tasks, published ports and tracked flows: on three machines, and with three agents on one."""
import os
import pathlib
import re
import socket
import socketserver
import subprocess
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import SLOWNESS, kill_all, processes_of, program, until
from machines import USER, on
from namespaces import address, command, run_in_namespaces
from service_probes import MachinesTest, placed

HERE = address(254)

# Answers with its word and the client's address, over TCP and UDP.
ANSWER = """
import select, socket, sys
word, port = sys.argv[1], int(sys.argv[2])
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(('', port))
tcp = socket.create_server(('', port))
while True:
    try:
        if udp in select.select([tcp, udp], [], [])[0]:
            peer = udp.recvfrom(9)[1]
            udp.sendto(f'{word}@{peer[0]}'.encode(), peer)
        else:
            client, peer = tcp.accept()
            with client: client.sendall(f'{word}@{peer[0]}'.encode())
    except OSError: pass
"""

# Prints the answer of each "HOST:PORT" or "HOST:PORT:SOURCE_PORT" (UDP), or the addresses of a "HOST".
ASK = """
import socket, sys
def ask(host, port=None, source=None):
    try:
        if not port: return ','.join(sorted(socket.gethostbyname_ex(host)[2]))
        with socket.socket(type=socket.SOCK_DGRAM if source else socket.SOCK_STREAM) as one:
            one.settimeout(1 if source else 15)
            one.bind(('', int(source or 0)))
            one.connect((host, int(port)))
            if source: one.send(b'?')
            return one.recv(99).decode() or 'refused'
    except socket.gaierror: return 'unknown'
    except ConnectionError: return 'refused'
    except TimeoutError: return 'silence'
    except OSError: return 'unreachable'
print(*(ask(*place.split(':')) for place in sys.argv[1:]))
"""
ASKER = ["/usr/bin/python3", "-c", ASK]


class Upstream(socketserver.BaseRequestHandler):
    """Knows small.test, and large.test, whose answer needs TCP."""

    def handle(self):
        is_udp = isinstance(self.request, tuple)
        query = self.request[0] if is_udp else self.request.recv(999)[2:]
        question = query[12:query.index(0, 12) + 5]
        flags, record = b"\x81\x80", b"\xc0\x0c\0\1\0\1\0\0\0\1\0\4" + bytes([192, 0, 2, 1 if is_udp else 2])
        if question[:-4] not in (b"\5small\4test\0", b"\5large\4test\0"):
            flags, record = b"\x81\x83", b""
        elif is_udp and b"large" in question:
            flags, record = b"\x83\x80", b""
        answer = query[:2] + flags + bytes([0, 1, 0, bool(record), 0, 0, 0, 0]) + question + record
        if is_udp:
            self.request[1].sendto(answer, self.client_address)
        else:
            self.request.sendall(len(answer).to_bytes(2, "big") + answer)


def service(name, machine, word, network="", port=8080, more="", mode="cluster"):
    """Machine 0 is any."""
    text = placed(name, machine, [ANSWER, word, str(port)])
    return (text if machine else text[:text.index("placement")]) + f'''kind = "service"
        {more}
        checks = [{{ kind = "tcp", port = {port}, purpose = "readiness", interval = "500ms" }}]
        [network]
        mode = "{mode}"
        {network}'''


def words(answers):
    return [answer.split("@")[0] for answer in answers]


def outside(machine, *places):
    """Asks as a program of a machine. Machine 0 is the test's own."""
    return subprocess.check_output([*(on(machine) if machine else []), *ASKER, *places], text=True).split()


class TaskDnsTest(MachinesTest):
    @classmethod
    def setUpClass(cls):
        # Nothing listens at the first server.
        pathlib.Path("/run/resolv.conf").write_text(f"nameserver 127.0.0.9\nnameserver {HERE}\nsearch test\n", "ascii")
        target = pathlib.Path("/etc/resolv.conf").resolve()
        if target.is_relative_to("/run"):
            target.parent.mkdir(parents=True, exist_ok=True)
            target.touch()
        command("mount", "--bind", "/run/resolv.conf", "/etc/resolv.conf")
        super().setUpClass()
        # The rootless agent is killed, and leaves its lock.
        lock = pathlib.Path(f"/tmp/cluster-ports-{0x5409}-{USER}-{os.stat('/run/netns/h3').st_ino}")
        cls.addClassCleanup(lock.unlink, missing_ok=True)
        for kind in (socketserver.UDPServer, socketserver.TCPServer):
            threading.Thread(target=kind((HERE, 53), Upstream).serve_forever, daemon=True).start()
        for project in ("shop", "blog"):
            cls.cluster("projects", "create", project, check=True)
        aliases = 'aliases = ["sql", { name = "front", ports = [{ port = 8000, target = 8080 }] }]'
        cls.deploy(service("db", 2, "shop", aliases, more='project = "shop"'),
                   service("app", 1, "app", port=53, more='project = "shop"\nordered = true'),
                   service("db", 3, "blog", aliases, more='project = "blog"'),
                   service("app", 3, "app", more='project = "blog"'),
                   service("client", 1, "client"))

    def tearDown(self):
        self.cluster.start()

    @classmethod
    def deploy(cls, *texts):
        with ThreadPoolExecutor() as pool:
            list(pool.map(cls.cluster.deploy, texts))

    def inside(self, name, *places):
        return self.cluster("exec", name, "--", *ASKER, *places, check=True, timeout=90).stdout.split()

    def test_projects_have_their_own_names_with_and_without_root(self):
        for project in ("shop", "blog"):
            places = ["db:8080", "sql:8080", "front:8000", f"front.{project}:8000",
                      f"db.{project}.svc.cluster.local:8080"]
            until(lambda: words(self.inside(f"{project}~app", *places)) == [project] * 5, 20, f"{project} answers")
        own = self.cluster.instances("shop~app")[0]["address"]
        self.assertEqual(self.inside("shop~app", "db:8080", "db:8080:4000", "app-0.app"), [f"shop@{own}"] * 2 + [own])
        self.assertEqual(words(self.inside("shop~db", "app:53", "db:8080")), ["app", "shop"])
        self.assertEqual(self.inside("client", "db", "db.shop:8080"), ["unknown", "refused"])

    def test_an_agent_learns_of_a_project_before_its_first_client_starts(self):
        for project in ("mail", "wiki"):
            self.cluster("projects", "create", project, check=True)
        self.cluster("projects", "set", "mail", "--allow", "wiki", check=True)
        self.deploy(service("relay", 1, "relay", more='project = "mail"'))

        def first_answer(project):
            return words(self.cluster("run", "--project", project, "--set", 'placement=[{value="m2"}]', "--",
                                      *ASKER, "relay.mail.svc:8080", check=True, timeout=90).stdout.split())

        self.assertEqual(first_answer("shop"), ["unknown"])
        relay = self.cluster.instances("mail~relay")[0]["address"]
        self.assertEqual(words(outside(2, f"{relay}:8080")), ["relay"])
        self.assertNotIn("has not given it an address", self.cluster("why", "mail~relay").stdout)
        self.assertEqual(first_answer("wiki"), ["relay"])

    def test_the_hosts_file_of_a_task_on_the_host_network_has_its_project(self):
        self.deploy(service("tool", 1, "tool", "names = true", port=8099, more='project = "shop"', mode="host"))
        self.assertEqual(words(self.inside("shop~tool", "db:8080", "front.shop:8000", "client")),
                         ["shop", "shop", "unknown"])

    def test_other_names_are_forwarded_over_udp_and_tcp(self):
        self.deploy(service("own", 1, "own", f'dns = ["{HERE}"]'), service("closed", 1, "closed", "internal = true"))
        for name in ("shop~app", "blog~app", "own"):
            self.assertEqual(self.inside(name, "small.test", "large.test", "small", "none.test"),
                             ["192.0.2.1", "192.0.2.2", "192.0.2.1", "unknown"], name)
        self.assertEqual(self.inside("closed", "small.test"), ["unknown"])

    def test_a_silent_name_server_is_skipped_within_the_timeout_and_remembered(self):
        silent = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        command("ip", "address", "add", address(253), "dev", "lo")
        silent.bind((address(253), 53))
        self.deploy(service("hasty", 1, "hasty",
                            f'dns = ["{address(253)}", "{HERE}"]\ndns_options = ["timeout:2", "attempts:1"]'))
        self.assertEqual(self.inside("hasty", *["small.test."] * 3), ["192.0.2.1"] * 3)
        self.assertIn(b"small", silent.recv(999, socket.MSG_DONTWAIT))
        self.assertRaises(BlockingIOError, silent.recv, 999, socket.MSG_DONTWAIT)

    def test_names_need_neither_agent_nor_master(self):
        until(lambda: words(self.inside("shop~app", "db:8080")) == ["shop"], 20, "db answers")
        saved = self.cluster.instances("shop~db")[0]["address"]
        until(lambda: saved in self.read("m1/services/table.nft"), 20, "the rules are saved")
        task = processes_of(self.sandbox(1, self.cluster.instances("shop~app")[0]["task"]))[0]
        ask = ["nsenter", "--target", str(task), "--net", "--mount", *ASKER, "db:8080", "small.test"]
        self.cluster.kill("m1")
        self.cluster.kill("master")
        self.assertEqual(words(subprocess.check_output(ask, text=True).split()), ["shop", "192.0.2.1"])

        command(*on(1), "nft", "flush ruleset")
        self.cluster.processes["m1"] = subprocess.Popen(self.cluster.commands["m1"], stderr=subprocess.DEVNULL)
        until(lambda: subprocess.check_output(ask, text=True).startswith("shop@"), 20, "the rules are back")

    def test_addresses_ports_and_udp_flows_survive_a_new_version(self):
        publish = f'publish = ["3000:8080", "3000:8080/udp", "127.0.0.1:8088:8080", "{address(2)}:8089:8080"]'
        self.deploy(service("web", 2, "one", publish, more=f'stop_delay = "{1 + SLOWNESS}s"'))
        virtual, = self.inside("client", "web")

        def answers():
            return set(words(self.inside("client", f"{virtual}:8080", f"{virtual}:8080:4000")
                             + outside(0, f"{address(1)}:3000", f"{address(1)}:3000:4000", f"{address(2)}:8089")
                             + outside(1, "127.0.0.1:8088", "127.0.0.1:3000:4000")))

        until(lambda: answers() == {"one"}, 20, "the first version answers")
        self.assertEqual(outside(0, f"{address(2)}:3000", f"{address(2)}:8088", f"{address(1)}:8089"),
                         [f"one@{HERE}", "refused", "refused"])
        with ThreadPoolExecutor() as pool:
            update = pool.submit(self.deploy, service("web", 1, "two", publish))
            while not update.done():
                seen = outside(1, *["127.0.0.1:3000", f"{address(2)}:3000"] * 10)
                self.assertLessEqual(set(words(seen)), {"one", "two"})
            update.result()
        until(lambda: answers() == {"two"}, 20, "all clients have the second version")

        rival = self.cluster("deploy", self.cluster.file(service("rival", 1, "rival", 'publish = ["8088:80"]')))
        self.assertIn("port 8088/tcp belongs to service web", rival.stderr)

    def test_a_rootless_agent_publishes_ports(self):
        self.deploy(service("plain", 3, "plain", 'publish = ["3100:3100", "3100:3100/udp"]', port=3100))
        places = [f"{address(machine)}:3100{udp}" for machine in (1, 2, 3) for udp in ("", ":4000")]
        until(lambda: words(outside(0, *places)) == ["plain"] * 6, 20, "all machines answer")
        self.assertEqual(words(self.inside("plain", "plain:3100")), ["plain"])

    def test_an_instance_that_is_cut_off_is_avoided_until_it_answers(self):
        aliases = 'aliases = ["pair", { name = "peers", headless = true }]'
        self.deploy(service("near", 1, "near", aliases), service("far", 2, "far", aliases))
        both = ",".join(sorted(self.cluster.instances(name)[0]["address"] for name in ("near", "far")))
        until(lambda: self.inside("client", "peers") == [both], 20, "both are listed")
        self.cluster.networks.cut_both(1, 2)  # The master still reaches both.
        self.addCleanup(self.cluster.networks.heal)
        self.assertEqual(words(self.inside("client", *["pair:8080"] * 30)), ["near"] * 30)
        self.cluster.networks.heal()
        until(lambda: "far" in words(self.inside("client", *["pair:8080"] * 10)), 20, "it is used again")

    def test_other_machines_cannot_use_the_address_of_a_service(self):
        self.deploy(service("old", 2, "old", 'ports = ["8080/udp"]', mode="bridge"))
        until(lambda: words(self.inside("client", "old:8080:0")) == ["old"], 20, "tasks reach it")
        virtual, = self.inside("client", "old")
        command(*on(3), "ip", "route", "add", virtual, "via", address(1))
        self.assertEqual(outside(3, f"{virtual}:8080:0"), ["silence"])

    def test_half_closed_connections_are_tracked_for_an_hour(self):
        setting = "/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_close_wait"
        self.assertEqual(int(subprocess.check_output([*on(1), "cat", setting])), 3600)

    def test_why_tries_a_connection(self):
        self.deploy(service("user", 1, "user", mode="bridge"),
                    service("guarded", 2, "yes", 'ports = ["8080"]', more='allow_from = ["user"]', mode="bridge"))
        until(lambda: "to port 8080 succeeded" in self.cluster("why", "--from", "user", "guarded").stdout, 20, "it works")
        command(*on(2), "nft", "table ip wash { chain in { type filter hook prerouting priority -400; ip dscp set 0; }; }")
        self.addCleanup(command, *on(2), "nft", "delete table ip wash")
        self.assertRegex(self.cluster("why", "--from", "user", "guarded").stdout,
                         "(?s)user does not reach guarded: a connection .* failed.*DSCP")

    def test_the_agents_of_a_local_cluster_share_its_ports(self):
        directory = tempfile.mkdtemp(dir=self.cluster.base)
        os.chmod(directory, 0o755)

        def local(*arguments, **options):
            return program(*arguments, env={**os.environ, "CLUSTER_DIR": f"{directory}/c"}, timeout=90, **options)

        local("up", "--masters", "1", "--agents", "3", check=True)
        self.addCleanup(local, "down")
        with socket.create_server(("", 3200)):
            local("deploy", self.cluster.file(service("web", 0, "one", 'publish = ["3200:8080"]')), check=True)
            until(lambda: "cannot publish 3200/tcp: another program listens" in local("tasks", "--json").stdout,
                  20, "the task fails")
        until(lambda: words(outside(0, "127.0.0.1:3200") + outside(1, f"{HERE}:3200")) == ["one"] * 2, 30, "it is open")

        # Another agent takes over, and moves the port to one address.
        holder, = filter(holds_ports, processes_of(directory))
        name = re.search(r"agent-\d", pathlib.Path(f"/proc/{holder}/cmdline").read_text("utf-8"))[0]
        kill_all([holder])
        text = service("web", 0, "two", 'publish = ["127.0.0.1:3200:8080"]', more=f'placement = ["hostname unlike {name}"]')
        local("deploy", self.cluster.file(text), check=True)
        until(lambda: words(outside(0, "127.0.0.1:3200")) == ["two"], 30, "the second version answers")
        self.assertEqual(outside(1, f"{HERE}:3200"), ["refused"])
        local("down", check=True)
        socket.create_server(("", 3200)).close()


def holds_ports(pid):
    try:
        return any("cluster-ports" in os.path.realpath(file)
                   and "FLOCK" in pathlib.Path(f"/proc/{pid}/fdinfo/{file.name}").read_text("ascii")
                   for file in pathlib.Path(f"/proc/{pid}/fd").iterdir())
    except OSError:
        return False


if __name__ == "__main__":
    run_in_namespaces("--net")

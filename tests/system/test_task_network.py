#!/usr/bin/env python3
"""Tasks with the mode `cluster` have addresses, which only their project reaches.

The tests share their tasks. Those are asked through a FIFO, which needs no daemon.
"""
import contextlib
import hashlib
import io
import json
import os
import pathlib
import shutil
import socket
import subprocess
import tarfile
import unittest

from harness import Cluster, processes_of, until
from machines import Machines, on
from namespaces import address, command, run_in_namespaces
from service_probes import PROGRAMS, placed

CONNECT = """
import socket
def connect(place):
    host, _, port = place.partition(':')
    try:
        with socket.create_connection((host, int(port or 7000)), 3) as one:
            return one.recv(100).decode().strip() or 'refused'
    except ConnectionError: return 'refused'
    except OSError as error: return type(error).__name__
"""
# Tells each client its address, and connects to the places that it is asked for.
PEER = CONNECT + """
import os, threading
listener = socket.create_server(('', 7000))
def serve():
    while True:
        client, origin = listener.accept()
        with client:
            try: client.sendall(origin[0].encode())
            except ConnectionError: pass
os.mkfifo('ask'), os.mkfifo('answer')
threading.Thread(target=serve).start()
while True:
    answers = ' '.join(map(connect, open('ask').read().split()))
    with open('answer', 'w') as out: out.write(answers)
"""
ONCE = CONNECT + "import sys; print(*map(connect, sys.argv[1:]))"
TWO_PORTS = """
import contextlib, select, socket
listeners = [socket.create_server(('', port)) for port in (7001, 7000)]
while True:
    client, origin = select.select(listeners, [], [])[0][0].accept()
    with client, contextlib.suppress(ConnectionError): client.sendall(origin[0].encode())
"""
# Listens at the address that is its argument, on its first port.
LISTENER = "import os, signal, socket, sys; s = socket.create_server((sys.argv[1], int(os.environ['PORT0']))); signal.pause()"
READY = 'checks = [{ kind = "tcp", port = 7000, purpose = "readiness", interval = "300ms" }]\n'
SERVICES = {
    "shop~web": (1, 'network = { segments = ["default", "back"] }'),
    "shop~db": (2, 'network = { segments = ["back"], internal = true }'),
    "shop~cache": (2, 'network = { mode = "cluster", ports = ["tcp=7000"] }'),
    "shop~vault": (2, 'allow_from = ["web", "default~plain"]'),
    "blog~web": (1, 'network = { publish = ["7200:7000"] }'),
    "plain": (1, 'network = { mode = "host", names = true }'),
    "default-db": (2, 'network = { ports = ["sql=7000"] }'),
    "bridged": (2, 'network = { mode = "bridge", ports = [{ name = "tcp", port = 7000, host_port = 31090 }] }'),
}


def output(*arguments):
    return subprocess.run(arguments, capture_output=True, text=True, check=True).stdout


def connect_from(start, *places):
    return output(*start, "python3", "-c", ONCE, *places).split()


def write_image(directory, config):
    """Writes an OCI layout that has only busybox."""
    def blob(kind, data):
        digest = hashlib.sha256(data).hexdigest()
        (directory / "blobs/sha256" / digest).write_bytes(data)
        return {"mediaType": f"application/vnd.oci.image.{kind}", "digest": f"sha256:{digest}", "size": len(data)}

    (directory / "blobs/sha256").mkdir(parents=True)
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode="w", dereference=True) as files:
        files.add(shutil.which("busybox"), "busybox")
    layer = blob("layer.v1.tar", archive.getvalue())
    config = {"os": "linux", "config": config, "rootfs": {"type": "layers", "diff_ids": [layer["digest"]]}}
    manifest = {"schemaVersion": 2, "config": blob("config.v1+json", json.dumps(config).encode()), "layers": [layer]}
    index = {"schemaVersion": 2, "manifests": [blob("manifest.v1+json", json.dumps(manifest).encode())]}
    (directory / "index.json").write_text(json.dumps(index))
    (directory / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')


@unittest.skipUnless(os.getuid() == 0 and all(map(shutil.which, PROGRAMS)), f"needs root and {', '.join(PROGRAMS)}")
class TaskNetworkTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        command("mount", "-t", "tmpfs", "-o", "mode=755", "tmpfs", "/dev/net")
        command("mknod", "-m", "666", "/dev/net/tun", "c", "10", "200")
        cluster = cls.cluster = Machines(3, without_root=[3])
        cls.addClassCleanup(cluster.remove)
        cluster.commands["m2"] += ["--network-mtu", "1300", "--bridge-range", "10.99.0.0/24"]
        cls.commands = dict(cluster.commands)
        for machine in (1, 2):
            command(*on(machine), "sh", "-c", "echo 1 > /proc/sys/net/ipv4/conf/all/rp_filter")
        command(*on(1), "iptables", "-P", "FORWARD", "DROP")
        cluster.start()
        for project in ("shop", "blog"):
            cls.run_cluster("projects", "create", project)
        for key, (machine, settings) in SERVICES.items():
            project, _, name = key.rpartition("~")
            text = placed(name, machine, [PEER]) + f'kind = "service"\n{READY}{settings}'
            cls.run_cluster("deploy", "--project", project or "default", cluster.file(text))

        def ready():
            rows = {row["service"]: row for row in json.loads(cls.run_cluster("instances", "--json")) if row["ready"]}
            return len(rows) == len(SERVICES) and rows

        cls.rows = until(ready, 30, "all services are ready")
        cls.web, cls.db, cls.cache, cls.vault, cls.blog = (cls.rows[key]["address"] for key in list(SERVICES)[:5])
        until(lambda: cls.ask("shop~web", "web", "db", "cache", "vault")[1:] == [cls.web] * 3, 30, "all names work")

    @classmethod
    def run_cluster(cls, *arguments):
        return cls.cluster(*arguments, check=True).stdout

    @classmethod
    def ask(cls, service, *places):
        [sandbox] = pathlib.Path(cls.cluster.base).glob(f"m*/tasks/*/{cls.rows[service]['task']}/sandbox")
        (sandbox / "ask").write_text(" ".join(places))
        return (sandbox / "answer").read_text().split()

    def gateway(self, task):
        return task.rpartition(".")[0] + ".1"

    def restart_agents(self, *options):
        for name in ("m1", "m2"):
            self.cluster.kill(name)
            self.cluster.commands[name] = self.commands[name] + list(options)
        self.cluster.start()

    def await_route(self, part):
        for machine, peer in ((1, self.db), (2, self.web)):
            subnet = peer.rpartition(".")[0] + ".0/24"
            until(lambda at=machine, to=subnet: part in output(*on(at), "ip", "route", "show", to), 15, part)
        until(lambda: self.ask("shop~web", self.db) == [self.web], 15, "the route works")

    def test_undeclared_ports_work_and_servers_see_the_clients_address(self):
        self.assertEqual(self.ask("shop~web", self.db, "db", "web"), [self.web, self.web, self.gateway(self.web)])
        self.assertEqual(self.ask("shop~db", self.web), [self.db])
        subnets = {agent["hostname"]: agent["subnet"] for agent in json.loads(self.run_cluster("agents", "--json"))}
        self.assertEqual(subnets["m2"], self.db.rpartition(".")[0] + ".0/24")
        # The subnet of the rootless agent exists only behind its router.
        routes = subprocess.check_output([*on(1), "ip", "route"], text=True)
        self.assertEqual((subnets["m2"] in routes, subnets["m3"] in routes), (True, False), routes)

    def test_a_new_job_connects_at_once(self):
        answer = self.run_cluster("run", "--project", "shop", "--set", 'placement=[{value="m1"}]', "--", "sh", "-c",
                                  'python3 -c "$0" cache; echo $CLUSTER_ADDRESS; hostname -i', ONCE).split()
        self.assertEqual(answer, [answer[1]] * 3)

    def test_only_published_ports_are_open_to_other_machines(self):
        command("ip", "route", "replace", self.cache, "via", address(2))
        closed = [f"{address(2)}:{port}" for port in (7000, 31000, 31001)] + [self.cache]
        self.assertEqual(set(connect_from([], *closed)), {"refused"})
        self.assertEqual(connect_from([], f"{address(1)}:7200", f"{address(2)}:7200"),
                         [self.gateway(self.web), self.gateway(self.db)])
        # Without a firewall, the kernel carries them, and the instance sees its client.
        command(*on(1), "iptables", "-P", "FORWARD", "ACCEPT")
        self.addCleanup(command, *on(1), "iptables", "-P", "FORWARD", "DROP")
        until(lambda: connect_from([], f"{address(1)}:7200") == [address(254)], 15, "the proxy is bypassed")

    def test_a_declared_port_of_the_default_project_is_closed_to_other_machines_and_projects(self):
        row = self.rows["default-db"]
        places = [f"{address(2)}:{port}" for port in range(31000, 31004)]
        self.assertEqual(set(connect_from([], *places) + self.ask("blog~web", row["address"], *places)), {"refused"})
        self.assertEqual(self.ask("plain", "default-db"), [self.gateway(self.web)])

    def test_mapped_ports_admit_only_agents_unless_they_are_host_ports(self) -> None:
        both = 'ports = [{ port = 7000 }, { port = 7001, host_port = 31091 }]'
        for name, machine, network in (("written", 2, 'mode = "bridge", ports = ["7000"]'), ("mixed", 2, both),
                                       ("rootless", 3, both)):
            with self.subTest(name):
                self.addCleanup(self.cluster, "kill", "--wait", name)
                self.cluster.deploy(placed(name, machine, [TWO_PORTS]) + f'kind = "service"\n{READY}network = {{ {network} }}')
                private, *others = (f"{address(machine)}:{one['port']}" for one in self.cluster.instances(name)[0]["ports"])
                self.assertEqual(connect_from([], private, *others), ["refused"] + [address(254)] * len(others))
                self.assertEqual(connect_from(on(1), private), [address(1)])
                self.assertNotIn(connect_from(on(machine), private)[0], ("refused", "TimeoutError"))
        # A neighbour cannot go around the mappings either.
        own = self.run_cluster("exec", "written", "--", "hostname", "-I").split()[0]
        command("ip", "route", "replace", own, "via", address(2))
        self.assertEqual(connect_from([], own), ["refused"])

    def test_the_input_chain_of_a_firewall_decides_about_host_ports(self) -> None:
        place = f"{address(2)}:31090"
        command("ip", "address", "add", f"{address(253)}/24", "dev", "bridge0")
        self.addCleanup(command, "ip", "address", "delete", f"{address(253)}/24", "dev", "bridge0")
        command(*on(2), "nft", "table inet wall { chain input { type filter hook input priority 0; tcp dport 31090 drop; }; }")
        self.addCleanup(command, *on(2), "nft", "delete table inet wall")
        until(lambda: connect_from([], place) == ["TimeoutError"], 15, "the port is closed")
        self.assertEqual(connect_from(on(1), place), [address(1)])

        command(*on(2), "nft", f"insert rule inet wall input ip saddr {address(254)} tcp dport 31090 accept")
        until(lambda: connect_from([], place) == [address(254)], 15, "the operator has opened it")
        with self.assertRaises(TimeoutError):
            socket.create_connection((address(2), 31090), 3, (address(253), 0))

    def test_the_input_chain_of_a_firewall_decides_about_published_ports(self):
        place = f"{address(2)}:7200"
        inside = f"ct state established accept; iif lo accept; ip saddr {address(1)} accept; tcp dport 7002 accept;"
        for chains in (f"chain input {{ type filter hook input priority 0; policy drop; {inside} }}; "
                       "chain forward { type filter hook forward priority 0; policy drop; };",
                       "chain input { type filter hook input priority 0; tcp dport 7200 drop; };"):
            command(*on(2), "nft", f"table inet wall {{ {chains} }}")
            try:
                until(lambda: connect_from([], place) == ["TimeoutError"], 15, "the port is closed")
                command(*on(2), "nft", "insert rule inet wall input tcp dport 7200 accept")
                until(lambda: connect_from([], place) == [self.gateway(self.db)], 15, "the operator has opened it")
            finally:
                command(*on(2), "nft", "delete table inet wall")

    def test_an_update_that_listens_only_on_loopback_fails(self):
        for machine, mode in ((2, "cluster"), (2, "host"), (2, "bridge"), (3, "cluster")):
            name = f"local-{mode}-{machine}"
            self.addCleanup(self.cluster, "kill", "--wait", name)

            def deploy(host, machine=machine, mode=mode, name=name):
                text = placed(name, machine, [LISTENER, host]) + (
                    f'kind = "service"\nnetwork = {{ mode = "{mode}", ports = [{{ name = "tcp" }}] }}\n'
                    'checks = [{ kind = "tcp", interval = "200ms", grace = "3s" }]\n'
                    'deployment = { healthy_for = "1ms", failures_max = 1 }\n')
                return self.cluster("deploy", "--wait", self.cluster.file(text))

            with self.subTest(name):
                self.assertEqual(deploy("0.0.0.0").returncode, 0)
                failed = deploy("127.0.0.1")
                self.assertEqual(failed.returncode, 1)
                self.assertIn("listens only on 127.0.0.1", failed.stdout + failed.stderr)

    def test_such_an_update_rolls_back_without_a_network_check_too(self) -> None:
        own = LISTENER.replace("os.environ['PORT0']", "7000")
        probe = json.dumps(["python3", "-c", "import socket; socket.create_connection(('127.0.0.1', 7000))"])
        for name, machine, script, settings in (
                ("exposed", 2, own, 'network = { ports = ["admin=9", "http=7000"] }\nexpose = { port = "http" }'),
                ("on-host", 2, LISTENER, 'network = { mode = "host", ports = [{ name = "http" }] }\nexpose = { path = "/host" }'),
                ("published", 3, own, 'network = { publish = ["7201:7000"] }'),
                ("by-command", 2, own, f'network = {{ ports = ["7000"] }}\nchecks = [{{ command = {probe}, interval = "100ms" }}]')):
            with self.subTest(name):
                self.addCleanup(self.cluster, "kill", "--wait", name)
                text = f'kind = "service"\n{settings}\n'
                self.cluster.deploy(placed(name, machine, [script, "0.0.0.0"]) + text)
                [before] = self.cluster.instances(name)
                failed = self.cluster("deploy", "--wait", self.cluster.file(
                    placed(name, machine, [script, "127.0.0.1"]) + text + 'deployment = { deadline = "10s" }'))
                self.assertEqual(failed.returncode, 1)
                self.assertIn("listens only on 127.0.0.1", failed.stdout + failed.stderr)
                self.assertEqual([row["task"] for row in self.cluster.instances(name) if row["ready"]], [before["task"]])

    def test_a_service_need_not_listen_at_its_port(self) -> None:
        self.addCleanup(self.cluster, "kill", "--wait", "silent")
        self.cluster.deploy(placed("silent", 2, ["import signal; signal.pause()"]) +
                            'kind = "service"\nnetwork = { publish = ["7202:7000"] }')
        self.assertEqual([row["ready"] for row in self.cluster.instances("silent")], [True])

    def test_programs_of_machines_reach_tasks(self):
        self.assertEqual(connect_from(on(1), self.web, self.db), [self.gateway(self.web)] * 2)

    def test_projects_are_isolated_unless_they_allow_it(self):
        self.assertEqual(self.ask("blog~web", self.web, self.cache), ["refused"] * 2)
        self.assertEqual(self.ask("bridged", self.web, self.cache), ["refused"] * 2)
        self.assertIn("does not allow connections from the project blog",
                      self.cluster("why", "--from", "blog~web", "shop~cache").stdout)

        self.run_cluster("projects", "set", "shop", "--allow", "blog")
        until(lambda: self.ask("blog~web", self.web, self.cache) == [self.blog] * 2, 10, "blog is admitted")
        # The final dot rules out the search domains.
        until(lambda: self.ask("blog~web", "cache.shop.") == [self.blog], 10, "the short name is the service")
        self.assertEqual(self.ask("blog~web", self.vault) + self.ask("shop~web", self.blog), ["refused"] * 2)
        self.run_cluster("projects", "set", "shop", "--disallow", "blog")
        until(lambda: self.ask("blog~web", self.cache) == ["refused"], 10, "blog is refused again")

    def test_segments_and_internal_tasks(self):
        self.assertEqual(self.ask("shop~cache", self.db, self.web, address(1)), ["refused", self.cache, address(2)])
        self.assertEqual(self.ask("shop~db", self.cache, address(1), f"{address(2)}:7002"), ["refused"] * 3)

    def test_allow_from_needs_no_dscp(self):
        command(*on(2), "nft", "table ip clear { chain wan { type filter hook prerouting priority -400; ip dscp set 0; }; }")
        self.addCleanup(command, *on(2), "nft", "delete table ip clear")
        self.assertEqual(self.ask("shop~web", self.vault, "vault"), [self.web] * 2)
        self.assertEqual(self.ask("shop~cache", self.vault, "vault"), ["refused"] * 2)
        self.assertEqual(connect_from(on(1), self.vault) + connect_from(on(2), self.vault), ["refused"] * 2)
        self.assertEqual(self.ask("plain", self.vault), [self.gateway(self.web)])

    def test_range_and_mtu_are_options(self):
        def interface(service):
            return self.run_cluster("exec", service, "--", "ip", "address", "show", "eth0")

        self.assertIn("mtu 1450", interface("shop~web"))
        self.assertIn("mtu 1300", interface("shop~db"))
        self.assertRegex(interface("bridged"), r"(?s)mtu 1300.*inet 10\.99\.0\.")

    def test_rules_need_no_daemon_and_are_repaired_without_masters(self):
        mapped = f"{address(2)}:{self.rows['bridged']['ports'][0]['port']}"

        def works():
            return (self.ask("shop~web", self.db, self.blog) == [self.web, "refused"]
                    and connect_from([], mapped) == [address(254)]
                    and self.ask("shop~cache", address(1)) + self.ask("bridged", address(1)) == [address(2)] * 2)

        for name in ("master", "m1", "m2"):
            self.cluster.kill(name)
        self.addCleanup(self.cluster.start)
        self.assertTrue(works())

        for machine in (1, 2):
            command(*on(machine), "nft", "flush", "ruleset")
        command(*on(1), "nft", "table inet filter { chain forward { type filter hook forward priority 0; policy drop; }; }")
        command(*on(1), "ip", "route", "flush", "root", self.db.rpartition(".")[0] + ".0/24")
        for name in ("m1", "m2"):
            self.cluster.processes[name] = subprocess.Popen(self.commands[name], stderr=subprocess.DEVNULL)
        until(works, 10, "all rules are back")
        self.cluster.start()
        until(lambda: self.ask("shop~web", "db") == [self.web], 15, "service addresses are back")

    def test_a_respected_firewall_closes_published_ports_but_not_the_task_network(self):
        command(*on(1), "iptables", "-P", "FORWARD", "DROP")
        command(*on(2), "nft", "table inet wall { chain forward { type filter hook forward priority 0; policy drop; }; }")
        self.restart_agents("--respect-firewall")
        published = (f"{address(1)}:7200", f"{address(2)}:7200")
        try:
            until(lambda: "established" in output(*on(2), "nft", "list table inet wall")
                  and "ESTABLISHED" in output(*on(1), "iptables", "-S", "FORWARD"), 15, "the exceptions are replaced")
            until(lambda: connect_from([], *published) == ["TimeoutError"] * 2, 20, "the forward chains decide")
            self.assertEqual(self.ask("shop~web", self.db), [self.web])
            command(*on(2), "nft", "add rule inet wall forward meta l4proto tcp ct original proto-dst 7200 accept")
            self.assertEqual(connect_from([], published[1]), [self.gateway(self.db)])
        finally:
            command(*on(2), "nft", "delete table inet wall")
            self.restart_agents()
        until(lambda: connect_from([], published[0]) == [self.gateway(self.web)], 15, "the proxy carries the port again")

    def test_with_plain_routes(self):
        self.restart_agents("--network-backend", "routes")
        self.await_route("dev eth0")
        self.assertEqual(self.ask("blog~web", self.cache), ["refused"])

    @unittest.skipUnless(shutil.which("wg") and shutil.which("wireguard-go"), "needs wg and wireguard-go")
    def test_with_wireguard(self):
        self.restart_agents("--wireguard-port", "51820")
        self.await_route("dev clw")
        self.assertEqual(self.ask("blog~web", self.cache), ["refused"])
        self.restart_agents()
        self.await_route("dev clv")
        self.assertNotIn("clw", output(*on(1), "ip", "link"))

    @unittest.skipUnless(shutil.which("busybox") and shutil.which("skopeo"), "needs busybox and skopeo")
    def test_rootless_agents_map_exposed_ports_and_name_their_limits(self):
        image = pathlib.Path(self.cluster.base, "image")
        write_image(image, {"ExposedPorts": {"6379/tcp": {}},
                            "Cmd": ["/busybox", "nc", "-ll", "-p", "6379", "-e", "/busybox", "echo", "hello"]})
        text = f'kind = "service"\nimage = "oci:{image}"\ncpus = 0.1\nmem = 64\nplacement = [{{ value = "m3" }}]\n'
        self.run_cluster("deploy", "--project", "shop", "--wait", self.cluster.file(text + 'name = "redis"'))
        until(lambda: self.ask("shop~web", "redis:6379") == ["hello"], 15, "the exposed port works")
        [port] = self.cluster.instances("shop~redis")[0]["ports"]
        self.assertEqual(connect_from(on(3), f"{address(3)}:{port['port']}", f"127.0.0.1:{port['port']}"),
                         ["hello", "refused"])
        self.assertEqual(connect_from([], f"{address(3)}:{port['port']}"), ["refused"])
        self.run_cluster("deploy", "--project", "shop", "--wait", self.cluster.file(
            text + 'name = "open"\nnetwork = { ports = [{ port = 6379, host_port = 31050 }] }'))
        until(lambda: connect_from([], f"{address(3)}:31050") == ["hello"], 15, "a host port is open to all")
        self.assertIn("projects are not isolated", self.run_cluster("why", "shop~redis"))
        self.assertRegex(self.run_cluster("agents", "--features"), "network.address .*does not run as root")


@unittest.skipUnless(os.getuid() == 0 and all(map(shutil.which, PROGRAMS)), f"needs root and {', '.join(PROGRAMS)}")
class EarlierServicesTest(unittest.TestCase):
    def test_they_keep_their_ports_and_doctor_says_what_will_change(self) -> None:
        cluster = Machines(1)
        self.addCleanup(cluster.remove)
        cluster.commands["master"][0] = os.environ["CLUSTER_PREVIOUS"]
        cluster.start()
        rest = 'kind = "service"\n' + READY
        cluster.deploy(placed("db", 1, [PEER]) + rest + 'network = { mode = "bridge", ports = ["sql=7000"] }')
        cluster.deploy(placed("web", 1, [LISTENER.replace("os.environ['PORT0']", "7000"), "127.0.0.1"]) + rest +
                       'network = { publish = ["7200:7000"] }')

        port = cluster.instances("db")[0]["ports"][0]["port"]
        self.assertEqual(connect_from([], f"{address(1)}:{port}"), [address(254)])
        said = " ".join(cluster("doctor").stdout.split())
        self.assertRegex(said, f'Service db is open to all machines at port {port} of m1.*publish = ."7000:7000".')
        self.assertIn("iptables -A INPUT -p tcp --dport 7200 -j ACCEPT", said)
        self.assertRegex(said, "Service web answers only on loopback.*port 7000")
        self.assertNotIn("Service db answers only", said)


@unittest.skipUnless(os.getuid() == 0 and all(map(shutil.which, PROGRAMS)), f"needs root and {', '.join(PROGRAMS)}")
class OneMachineTest(unittest.TestCase):
    def test_agents_share_a_machine_and_leave_nothing_behind(self):
        command("ip", "link", "set", "lo", "up")
        command("iptables", "-P", "FORWARD", "DROP")
        self.addCleanup(command, "iptables", "-P", "FORWARD", "ACCEPT")
        cluster = Cluster("--masters", "1", "--agents", "2")
        self.addCleanup(cluster.remove)
        cluster.up()

        def traces():
            return output("sh", "-c", "ip route; ip address show lo; nft list ruleset | grep cluster-net || true")

        before = traces()
        cluster.submit(f'name = "peer"\nkind = "service"\ninstances = 2\ncpus = 0.1\n{READY}'
                       f'command = {json.dumps(["python3", "-c", PEER])}\nnetwork = {{ mode = "cluster" }}')
        until(lambda: sum(row["ready"] for row in cluster.json("instances")) == 2, 30, "both are ready")
        peers = [row["address"] for row in cluster.json("instances")]
        self.assertEqual(len({peer.rpartition(".")[0] for peer in peers}), 2)

        # The task fails once, and keeps its address in the restart.
        seen = cluster("run", "--cpus", "0.1", "--network", "cluster", "--set", 'restart={restarts_max=1,delay="1ms"}', "--",
                       "sh", "-c", 'python3 -c "$0" "$@"; echo $CLUSTER_ADDRESS; test "$CLUSTER_RESTARTS"', ONCE, *peers,
                       check=True).stdout.split()
        self.assertEqual(seen, [seen[-1]] * 6)
        # As a socket that is still closing does, these descriptors keep the tasks' namespaces.
        for process in processes_of(cluster.directory):
            with contextlib.suppress(OSError):
                self.addCleanup(os.close, os.open(f"/proc/{process}/ns/net", os.O_RDONLY))
        cluster("down", check=True)
        until(lambda: traces() == before, 10, "the machine is as before")


if __name__ == "__main__":
    run_in_namespaces("--net")

"""A removed master has no permissions, and a master without the key of secrets says so."""
import contextlib
import http.client
import os
import pathlib
import select
import socket
import socketserver
import ssl
import subprocess
import threading
import unittest

from harness import PROGRAM, Cluster, program, until
from test_stream_credentials import Stream
from test_web import Browser, address_of


def tls_of(protocol, folder):
    tls = ssl.SSLContext(protocol)
    tls.load_verify_locations(folder + "/ca.pem")
    tls.load_cert_chain(folder + "/cert.pem", folder + "/key.pem")
    return tls


class AgentProxy(socketserver.BaseRequestHandler):
    """Records what agent-1 receives from a master, after decryption."""

    def handle(self):
        cluster = self.server.cluster
        daemon = cluster.daemons()["agent-1"]
        host, port = daemon["endpoint"].split(":")
        as_agent = tls_of(ssl.PROTOCOL_TLS_SERVER, daemon["arguments"][daemon["arguments"].index("--certs") + 1])
        as_master = tls_of(ssl.PROTOCOL_TLS_CLIENT, cluster.directory + "/certs/member-1")
        with (contextlib.suppress(OSError), as_agent.wrap_socket(self.request, server_side=True) as master,
              as_master.wrap_socket(socket.create_connection((host, port)), server_hostname=host) as agent):
            agent.setblocking(False)
            while True:
                source = select.select([master, agent], [], [])[0][0]
                with contextlib.suppress(ssl.SSLWantReadError):
                    if not (data := source.recv(65536)):
                        return
                    if source is master:
                        self.server.received += data
                    (agent if source is master else master).sendall(data)


class MasterTrustTest(unittest.TestCase):
    def start(self, masters, *options):
        self.cluster = Cluster("--masters", masters, "--agents", "1", *options)
        self.addCleanup(self.cluster.remove)
        return self.cluster

    def own(self, process):
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def connect(self, daemon, member):
        folder = f"{self.cluster.directory}/certs/member-{member}"
        tls = ssl.create_default_context(cafile=folder + "/ca.pem")
        tls.load_cert_chain(folder + "/cert.pem", folder + "/key.pem")
        connection = http.client.HTTPSConnection(address_of(self.cluster, daemon), timeout=30, context=tls)
        self.addCleanup(connection.close)
        return connection

    def status(self, connection, path="/metrics"):
        try:
            connection.request("GET", path)
        except ConnectionRefusedError:
            return connection.close()
        response = connection.getresponse()
        response.read()
        return response.status

    def test_a_removed_master_is_rejected_everywhere(self):
        cluster = self.start("3")
        restarted, connections = [], []
        for daemon in ("master-2", "agent-1"):
            cluster.kill(daemon)
            restarted.append(self.own(cluster.start(daemon, "--http-tls")))
            connections.append(self.connect(daemon, 3))
            until(lambda: self.status(connections[-1]) == 200, 20, f"{daemon} serves a member")
        master = cluster.daemons()["master-1"]["endpoint"]
        certificate = ("--certs", cluster.directory + "/certs/member-3")
        self.own(subprocess.Popen([PROGRAM, "agent", "--dir", cluster.base + "/other", "--masters", master, "--no-cgroups",
                                   "--http", "off", "--service-addresses", "none", "--listen", "127.0.0.1:0",
                                   *certificate], stderr=subprocess.DEVNULL))

        def connected():
            return sum(agent["state"] == "registered" for agent in cluster.json("agents"))
        until(lambda: connected() == 2, 20, "an agent has registered with the member's certificate")

        program("members", "remove", "3", "--dir", cluster.directory, check=True)

        until(lambda: all(self.status(one) == 403 for one in connections), 20, "open connections are rejected")
        until(lambda: connected() == 1, 20, "its agent is disconnected")
        for path in ("/cluster/v1/jobs", "/v2/apps", "/state"):
            self.assertEqual(self.status(connections[0], path), 403)
        for command in (("rights", "grant", "carol", "admin"), ("kv", "put", "k", "v"), ("members", "remove", "2"),
                        ("backup", cluster.base + "/backup"), ("jobs",)):
            self.assertIn("member 3 was removed", program(*command, "--master", master, *certificate).stderr)
        self.assertIn("member 3 was removed", program("doctor", "--master", master, *certificate).stdout)

        # The agent remembers the removal while there is no leader.
        for process in restarted:
            process.kill()
            process.wait()
        cluster.kill("master-1")
        self.own(cluster.start("agent-1", "--http-tls"))
        member = self.connect("agent-1", 1)
        until(lambda: self.status(member) == 200, 20, "the agent serves a member")
        self.assertEqual(self.status(self.connect("agent-1", 3)), 403)

    def test_the_streams_of_a_removed_master_end(self):
        cluster = self.start("3")
        cluster.kill("master-1")
        self.own(cluster.start("master-1", "--http-tls"))
        until(lambda: program("members", "transfer", "1", "--dir", cluster.directory).returncode == 0, 30, "it leads")
        until(lambda: self.status(self.connect("master-1", 3), "/state") == 200, 20, "it serves a member")
        operator, marathon = self.connect("master-1", 3), self.connect("master-1", 3)
        operator.request("POST", "/api/v1", '{"type": "SUBSCRIBE"}', {"Content-Type": "application/json"})
        marathon.request("GET", "/v2/events")
        streams = [Stream(operator), Stream(marathon)]

        program("members", "remove", "3", "--dir", cluster.directory, check=True)

        until(lambda: not any(stream.is_alive() for stream in streams), 10, "the streams end")

    def test_agents_never_receive_the_masters_own_token(self):
        cluster = self.start("1", "--agent-timeout", "10m")
        proxy = socketserver.ThreadingTCPServer(("127.0.0.1", 0), AgentProxy)
        proxy.daemon_threads, proxy.cluster, proxy.received = True, cluster, b""
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.server_close)
        self.addCleanup(proxy.shutdown)
        cluster.kill("agent-1")
        agent = self.own(cluster.start("agent-1", "--advertise", f"127.0.0.1:{proxy.server_address[1]}"))
        cluster("run", "--", "mkdir", "a-folder", check=True)
        [task] = cluster.json("tasks")
        # The relay would bypass a slow proxy. An agent that finds no master cannot use it.
        agent.kill()
        agent.wait()
        closed = self.enterContext(socket.socket())
        closed.bind(("127.0.0.1", 0))
        arguments = cluster.daemons()["agent-1"]["arguments"]
        arguments[arguments.index("--masters") + 1] = f"127.0.0.1:{closed.getsockname()[1]}"
        self.own(subprocess.Popen([PROGRAM, *arguments], stderr=subprocess.DEVNULL))
        browser = Browser(address_of(cluster))

        path = f"/cluster/v1/tasks/{task['framework']}/{task['id']}/files?path=a-folder"
        until(lambda: browser.request("GET", path).status == 200, 30, "the agent answers")

        self.assertIn(b"a-folder", proxy.received)
        self.assertNotRegex(proxy.received, rb"own(-\d+){4}")

    def test_a_new_key_is_not_used_until_all_masters_have_it(self) -> None:
        cluster = self.start("3")
        leader = cluster.leader()
        files = {}
        for name, daemon in cluster.daemons().items():
            if name.startswith("master"):
                files[name] = pathlib.Path(daemon["arguments"][daemon["arguments"].index("--secrets-key") + 1])
        old = files[leader].read_text()
        for name in files:  # `up` gives all masters one file.
            cluster.kill(name)
            own = pathlib.Path(cluster.base, name + ".key")
            own.write_text(old)
            arguments = [str(own) if word == str(files[name]) else word for word in cluster.daemons()[name]["arguments"]]
            self.own(subprocess.Popen([PROGRAM, *arguments], stderr=subprocess.DEVNULL))
            files[name] = own
        leader = cluster.leader()

        def keys() -> set[str]:
            return {row["key"] for row in cluster.json("secrets")}

        cluster("secrets", "set", "first", input="value", check=True)
        before = keys()
        files[leader].write_text("ab" * 32 + "\n" + old)
        self.assertIn("is not known to be on master", cluster("secrets", "reseal").stderr)
        cluster("secrets", "set", "second", input="value", check=True)
        self.assertEqual(keys(), before)

        for file in files.values():
            file.write_text("ab" * 32 + "\n" + old)
        cluster("secrets", "reseal", check=True)
        self.assertEqual((len(keys()), keys() & before), (1, set()))

    def test_a_missing_key_is_reported_and_read_once_it_is_there(self):
        cluster = self.start("1")
        cluster("secrets", "set", "password", input="value", check=True)
        backup = cluster.base + "/backup"
        self.assertIn("secrets.key", cluster("backup", backup, check=True).stdout)
        self.assertIn("secrets.key", program("restore", backup, check=True).stdout)
        cluster.kill("master-1")
        key = cluster.directory + "/certs/member-1/secrets.key"
        os.rename(key, key + ".away")
        arguments = cluster.daemons()["master-1"]["arguments"]
        at = arguments.index("--secrets-key")
        self.own(subprocess.Popen([PROGRAM, *arguments[:at], *arguments[at + 2:]], stderr=subprocess.DEVNULL))
        cluster.leader()

        until(lambda: "Copy secrets.key" in cluster("doctor").stdout, 20, "doctor names the key")
        os.rename(key + ".away", key)
        done = cluster("run", "--set", 'secrets=[{name="password", variable="P"}]', "--", "printenv", "P", check=True)
        self.assertEqual(done.stdout, "value\n")
        cluster("doctor", check=True)


if __name__ == "__main__":
    unittest.main()

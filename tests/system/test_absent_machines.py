"""Machines without a leader: their volumes are fenced, their ingress serves, and they can join again."""
import contextlib
import http.client
import os
import pathlib
import shutil
import signal
import unittest

import test_recovery
from harness import alive, free_ports, until

SHOP = """
name = "shop"
kind = "service"
shell = "echo open >index.html; exec busybox httpd -f -p 127.0.0.1:$PORT0"
network.ports = [{ name = "http" }]
expose.host = ["shop.test"]
deployment = { healthy_for = "1ms" }
"""


class AbsentMachines(test_recovery.Machines):
    def test_a_machine_whose_agent_is_gone_joins_again_with_its_volumes(self) -> None:
        self.add_masters()
        self.join("d", "agent")
        for name in "abc":
            self.ok("agents", "deactivate", name)
        process = self.deploy()
        self.kill("d")
        self.ok("agents", "drain", "--wait", "30s", "c")
        for name in "cd":
            self.ok("agents", "gone", "--allow-empty", name)
        until(lambda: "cluster join" in self.call("doctor").stdout, 20, "the doctor sees the refused agent")
        until(lambda: "revoked" in self.ok("identities"), 20, "the key of d is revoked")
        self.kill("c")
        self.refused("token", "join", self.removed_token(), "--dir", "d", "--foreground")

        self.join_again("d", "agent")
        self.join_again("c", "master")

        self.assertEqual(sorted(self.agents().values()), ["gone"] * 2 + ["registered"] * 4)
        until(lambda: not alive(process), 20, "the former database has ended")
        self.assertEqual([file.read_text() for file in self.base.glob("d/agent/volumes/**/row")], ["kept\n"])

    def test_neither_a_timeout_nor_a_revocation_gives_up_a_database(self) -> None:
        self.kill("a")
        self.start("a", "create", "--dir", "a", "--foreground", "--agent-gone-after", "1s", awaited="")
        until(lambda: self.call("agents", "deactivate", "a").returncode == 0, 30, "the master is back")
        self.join("b", "agent")
        self.deploy()
        self.join("c", "agent")
        ids = {row["hostname"]: row["id"] for row in self.rows("agents")}

        self.ok("identities", "revoke", ids["b"])
        until(lambda: self.agents()[ids["b"]] != "registered", 30, "b is locked out")
        self.kill("c")

        until(lambda: self.agents()[ids["c"]] == "gone", 60, "the agent without volumes is gone")
        self.assertEqual(self.agents()[ids["b"]], "unreachable")

    def removed_token(self) -> str:
        token = self.ok("join-tokens", "create", "agent")
        for row in self.rows("join-tokens"):
            self.ok("join-tokens", "remove", row["id"])
        return token

    def test_fencing_stops_a_database_whose_agent_hangs_or_is_dead(self) -> None:
        self.join("b", "agent")
        self.ok("agents", "deactivate", "a")
        process = self.deploy()
        self.kill("b")
        self.refused("between 5s and 24h", "join", "--dir", "b", "--foreground", "--fence-after", "1s", code=2)
        self.start("b", "join", "--dir", "b", "--foreground", "--fence-after", "5s")

        def is_fenced() -> bool:
            return any(row.get("fence_wait_seconds") == 0 for row in self.rows("agents"))

        self.assertFalse(is_fenced())
        self.nodes["b"].send_signal(signal.SIGSTOP)
        until(is_fenced, 30, "the leader knows that the lease has expired")
        self.assertFalse(alive(process))
        self.nodes["b"].send_signal(signal.SIGCONT)
        self.expect_row()
        self.assertIn("had no leader", self.ok("events", "--since", "10m"))

        pid = next(self.base.glob("b/agent/volumes/**/pid"))
        until(lambda: pid.read_text().strip() not in ("", str(process)), 20, "it has a new process")
        self.kill("b")
        self.ok("agents", "reactivate", "a")
        self.ok("replace-machine", "b", "--allow-empty")
        self.assertFalse(alive(int(pid.read_text())))

    def test_fencing_stops_a_database_whose_supervisor_is_blocked(self) -> None:
        self.set_up("b", "join", self.ok("join-tokens", "create", "agent"), "--fence-after", "5s")
        self.ok("agents", "deactivate", "a")
        process = self.deploy()
        supervisor = int(pathlib.Path(f"/proc/{process}/stat").read_text("utf-8").rpartition(")")[2].split()[1])

        os.kill(supervisor, signal.SIGSTOP)  # As a disk that hangs does, in any write of output.
        self.nodes["b"].send_signal(signal.SIGSTOP)

        until(lambda: any(row.get("fence_wait_seconds") == 0 for row in self.rows("agents")), 30, "the leader relies on it")
        self.assertFalse(alive(process))
        self.nodes["b"].send_signal(signal.SIGCONT)
        os.kill(supervisor, signal.SIGCONT)
        until(lambda: "had no leader" in self.ok("tasks", "--json") + self.ok("events", "--since", "10m"), 30, "it is fenced")
        self.expect_row()

    def test_an_agent_is_gone_only_after_fencing_has_stopped_its_database(self) -> None:
        self.set_up("b", "join", self.ok("join-tokens", "create", "agent"), "--fence-after", "5s")
        self.ok("agents", "deactivate", "a")
        process = self.deploy()
        self.kill("b")

        self.assertIn("is gone", self.ok("agents", "gone", "b", "--allow-empty", "--idempotency-key", "once"))

        self.assertFalse(alive(process))

    @unittest.skipUnless(shutil.which("haproxy") and shutil.which("busybox"), "needs haproxy and busybox")
    def test_an_ingress_keeps_its_routes_through_a_restart_without_a_quorum(self) -> None:
        port, = free_ports(1)

        def serves() -> bool:
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, 5)) as connection:
                try:
                    connection.request("GET", "/", headers={"Host": "shop.test"})
                    return connection.getresponse().read() == b"open\n"
                except OSError:
                    return False

        self.add_masters()
        self.kill("a")
        self.start("a", "create", "--dir", "a", "--foreground", "--ingress-http", f"127.0.0.1:{port}", awaited="")
        (self.base / "shop.toml").write_text(SHOP)
        self.ok("deploy", "--wait", "shop.toml")
        until(serves, 30, "the route serves")
        self.kill("b", "c")
        self.nodes["a"].terminate()
        self.nodes["a"].wait()
        self.assertFalse(serves())

        self.start("a", "node", "--dir", "a", awaited="")

        until(serves, 30, "the stored route serves")


if __name__ == "__main__":
    unittest.main()

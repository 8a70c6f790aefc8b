"""Machines of a cluster from `create` are lost, and the commands that `doctor` prints recover it."""
from __future__ import annotations

import json
import os
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import tempfile
import typing
import unittest

from harness import PROGRAM, SLOWNESS, alive, free_ports, kill_all, processes_of, program, until

LOCAL = ("--listen", "127.0.0.1", "--agent-port", "0", "--http-port", "0", "--service-addresses", "none",
         "--agent-timeout", "3s", "--log-reserve", "0", "--foreground")
DATABASE = """
name = "db"
kind = "service"
shell = "echo $$ >data/pid; exec sleep 600"
volumes = [{ kind = "persistent", source = "rows", target = "data", backup = { %s } }]
deployment = { healthy_for = "1ms" }
"""
WORKER = """
name = "worker"
kind = "service"
shell = "exec sleep 600"
unreachable_max = "8760h"
deployment = { healthy_for = "1s" }
"""


class Machines(unittest.TestCase):
    def setUp(self) -> None:
        self.base = pathlib.Path(tempfile.mkdtemp(prefix="cluster-recovery-"))
        self.base.chmod(0o755)
        self.addCleanup(shutil.rmtree, self.base, ignore_errors=True)
        self.addCleanup(lambda: kill_all(processes_of(str(self.base))))
        self.environment = {"HOME": str(self.base), "PATH": os.environ["PATH"]}
        self.nodes: dict[str, subprocess.Popen[bytes]] = {}
        self.ok("login", re.findall(r"cluster-user-\S+", self.set_up("a", "create", awaited="name all masters"))[0])

    def call(self, *arguments: str) -> subprocess.CompletedProcess[str]:
        done: subprocess.CompletedProcess[str] = program(*arguments, env=self.environment, cwd=self.base)
        return done

    def ok(self, *arguments: str) -> str:
        done = self.call(*arguments)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout.strip()

    def refused(self, says: str, *arguments: str, code: int = 1) -> None:
        done = self.call(*arguments)
        self.assertIn(says, done.stderr)
        self.assertEqual(done.returncode, code)

    def rows(self, *arguments: str) -> typing.Any:
        return json.loads(self.ok(*arguments, "--json"))

    def start(self, name: str, *arguments: str, awaited: str = "this machine is") -> str:
        descriptor, path = tempfile.mkstemp(".log", name, self.base)
        with open(descriptor, "wb") as log:
            # pylint: disable-next=consider-using-with
            node = self.nodes[name] = subprocess.Popen([PROGRAM, *arguments], stdout=log, stderr=log, cwd=self.base,
                                                       env=self.environment)
        self.addCleanup(node.wait)
        self.addCleanup(node.kill)
        read = pathlib.Path(path).read_text
        until(lambda: awaited in read() or node.poll() is not None, 40, f"{name} has started")
        self.assertIn(awaited, read())
        return read()

    def set_up(self, name: str, *arguments: str, awaited: str = "this machine is") -> str:
        return self.start(name, *arguments, "--dir", name, "--hostname", name, "--port", str(free_ports(1)[0]), *LOCAL,
                          awaited=awaited)

    def join(self, name: str, kind: str) -> None:
        self.set_up(name, "join", "--as", kind, self.ok("join-tokens", "create", kind))

    def join_again(self, name: str, kind: str) -> None:
        self.start(name, "join", "--as", kind, self.ok("join-tokens", "create", kind), "--dir", name, "--foreground")

    def add_masters(self) -> None:
        for name in "bc":
            self.join(name, "master")
        until(lambda: self.call("members", "promote", "2", "3") and self.ok("members").count(" voter ") == 3, 30,
              "three masters vote")

    def kill(self, *names: str) -> None:
        for name in names:
            self.nodes[name].kill()
            self.nodes[name].wait()

    def deploy(self, backup: str = "disabled = true") -> int:
        """Returns the process of the database, which has one row."""
        (self.base / "db.toml").write_text(DATABASE % backup)
        self.ok("deploy", "--wait", "db.toml")
        self.ok("exec", "db", "--", "sh", "-c", "echo kept >data/row")
        return int(until(lambda: self.call("exec", "db", "--", "cat", "data/pid").stdout, 20, "it runs"))

    def expect_row(self) -> None:
        until(lambda: self.call("exec", "db", "--", "cat", "data/row").stdout == "kept\n", 30, "db has its row")

    def advice(self, word: str, *arguments: str) -> list[str]:
        return shlex.split(until(lambda: re.search(f"`(?:sudo )?cluster ({word}.*?)`",
                                                   self.call("doctor", *arguments).stdout), 30, "the advice")[1])

    def agents(self) -> dict[str, str]:
        return {row["id"]: row["state"] for row in self.rows("agents")}


class Recovery(Machines):
    def test_a_lost_machine_is_replaced_and_does_not_write_when_it_returns(self) -> None:
        process = self.deploy('every = "5s"')
        self.add_masters()
        until(lambda: any(row.get("backed_up_at") for row in self.rows("volumes")), 40, "there is a backup")
        self.refused("is not lost", "replace-machine", "a")
        self.refused("no machine is called", "replace-machine", "z")
        self.kill("a")

        command = self.advice("replace-machine agent")
        report = self.call("doctor").stdout
        self.assertIn("Instances of db may be down", report)
        self.assertNotIn("members add", report)
        self.assertRegex(self.ok("replace-machine", "1", "--dry-run"), r"restore volume rows as of .* ago")
        self.assertEqual(len(self.rows("members")), 3)
        self.ok(*command)

        self.assertEqual(self.ok("exec", "db", "--", "cat", "data/row"), "kept")
        self.assertEqual([row["id"] for row in self.rows("members")], [2, 3])
        self.assertEqual(self.agents()[command[1]], "gone")
        self.assertEqual(self.rows(*command)["volumes"], [])
        until(lambda: "revoked" in self.ok("identities"), 20, "its key is revoked")
        self.assertTrue(alive(process))
        self.refused("is revoked", "node", "--dir", "a")
        until(lambda: not alive(process), 20, "the former database has ended")
        self.assertEqual((self.base / "a/agent/volumes/rows/row").read_text(), "kept\n")

        self.ok("exec", "db", "--", "sh", "-c", "echo newer >data/row")
        self.join_again("a", "master")
        self.assertEqual(sorted(self.agents().values()), ["gone"] + ["registered"] * 3)
        self.assertEqual((self.base / "a/agent/volumes/rows/row").read_text(), "kept\n")
        self.assertEqual(self.ok("exec", "db", "--", "cat", "data/row"), "newer")

    def test_doctor_leads_back_to_a_returned_copy_and_from_an_empty_volume_to_the_backup(self) -> None:
        self.ok("agents", "deactivate", "a")
        self.join("b", "agent")
        process = self.deploy('every = "5s"')
        self.ok("agents", "reactivate", "a")
        until(lambda: any(row.get("backed_up_at") for row in self.rows("volumes")), 40, "there is a backup")
        self.kill("b")
        os.kill(process, signal.SIGKILL)
        (self.base / "b/agent/volumes/rows/late").write_text("late")
        until(lambda: "unreachable" in self.agents().values(), 30, "b is lost")
        self.ok("volumes", "recover", "--agent", "b")
        self.start("b", "node", "--dir", "b", awaited="")

        command = self.advice("volumes use")
        self.assertIn("has newer writes", self.call("doctor").stdout)
        until(lambda: "conflict" in self.ok("volumes", "--agent", "b"), 30, "the copy is not left over")
        self.ok(*command)
        until(lambda: self.call("exec", "db", "--", "cat", "data/late").stdout == "late", 30, "db has its last write")

        self.ok("agents", "drain", "--wait", "30s", "b")
        self.refused("has the volume rows of db", "agents", "gone", "b")
        self.ok("agents", "gone", "--allow-empty", "b")
        self.ok(*self.advice("volumes recover"))
        self.expect_row()
        until(lambda: "former data" not in self.call("doctor").stdout, 30, "the finding has ended")

    def test_an_agent_with_a_damaged_checkpoint_returns_with_its_volumes(self) -> None:
        self.ok("agents", "deactivate", "a")
        self.join("b", "agent")
        process = self.deploy()
        self.kill("b")
        os.kill(process, signal.SIGKILL)
        (self.base / "b/agent/checkpoint/data.mdb").write_bytes(b"x" * 16384)

        self.refused("b/agent/checkpoint away", "node", "--dir", "b")
        [remedy] = json.loads(self.call("doctor", "b", "--json").stdout)[0]["remedies"]
        self.assertEqual(remedy["kind"], "reset_agent")
        subprocess.run(remedy["command"], shell=True, check=True, cwd=self.base)
        self.start("b", *self.advice("join", "b"), "--foreground")
        self.expect_row()

    def test_a_quorum_is_recovered_in_place_and_the_old_masters_stop(self) -> None:
        process = self.deploy()
        self.add_masters()
        self.join("d", "agent")
        agents = dict.fromkeys(self.agents(), "registered")
        self.refused("is not lost", "recover", "--in-place", "a")
        self.refused("has no master", "recover", "--in-place", "d")
        self.kill("b", "c")

        self.assertEqual(self.advice("recover"), ["recover", "--in-place"])
        self.start("a", *self.advice("recover", "--socket", "a"))

        self.expect_row()
        self.assertIn("only voter already", self.ok("recover", "--in-place", "a"))
        until(lambda: self.ok("identities").count("revoked") == 2, 20, "the other masters are revoked")
        # They return while they cannot reach the survivor, and form a quorum of their own.
        self.nodes["a"].send_signal(signal.SIGSTOP)
        self.start("b", "node", "--dir", "b", awaited="")
        self.start("c", "join", "--dir", "c", "--foreground")
        self.nodes["a"].send_signal(signal.SIGCONT)
        for name in "bc":
            self.assertEqual(self.nodes[name].wait(30 * SLOWNESS), 1)
            self.refused("is revoked", "recover", "--in-place", name)
            self.start(name, "join", "--as", "master", self.ok("join-tokens", "create", "master"), "--dir", name,
                       "--foreground")
        self.assertEqual([row["id"] for row in self.rows("members")], [1, 4, 5])
        until(lambda: self.agents() == agents, 30, "the same agents are registered")
        self.assertTrue(alive(process))

    def test_recovered_masters_start_no_database_until_told_to_do_without_missing_agents(self) -> None:
        self.deploy()
        self.add_masters()
        self.ok("scale", "db", "0", "--wait")
        self.kill("b", "c")
        self.start("a", *self.advice("recover", "--socket", "a"))
        self.ok("scale", "db", "1")

        command = self.advice("volumes use")
        until(lambda: "reported their volumes" in self.ok("why", "db"), 30, "the reason")
        plan = self.call("replace-machine", "b", "--dry-run")
        self.assertIn("that copy is given up", plan.stdout + plan.stderr)
        self.ok(*command)

        self.expect_row()
        self.assertNotIn("may have moved", self.call("doctor").stdout)

    def test_a_drain_that_leaves_a_volume_names_the_command_that_moves_it(self) -> None:
        self.deploy()
        self.join("b", "agent")
        self.assertNotRegex(self.ok("volumes", "protection"), r" \d+d ")  # It has no backup, and so no age.
        self.assertIn("--move-volumes", self.ok("plan", "--drain", "a"))
        self.refused("--move-volumes", "volumes", "move", "rows", code=2)
        self.assertIn("--move-volumes", self.call("agents", "drain", "a").stderr)

        command = until(lambda: re.search("`cluster (agents drain .*?)`", self.ok("why", "db")), 30, "the advice")[1]
        self.ok(*command.split(), "--wait")

        self.expect_row()

    def test_a_machine_is_replaced_only_when_its_kernel_no_longer_answers(self) -> None:
        self.join("b", "agent")
        self.ok("agents", "deactivate", "a")
        (self.base / "worker.toml").write_text(WORKER)
        self.ok("deploy", "--wait", "worker.toml")
        self.ok("agents", "reactivate", "a")
        self.nodes["b"].send_signal(signal.SIGSTOP)

        self.refused("its kernel answers", "replace-machine", "b")
        self.kill("b")
        self.ok("replace-machine", "b")

        self.assertNotIn("worker", self.call("doctor").stdout)
        self.assertEqual(sorted(self.agents().values()), ["gone", "registered"])

    def test_a_machine_is_not_replaced_while_any_port_of_its_tasks_answers(self) -> None:
        self.join("b", "agent")
        self.ok("agents", "deactivate", "a")
        server = ("import os, signal, socket; s = socket.create_server(('127.0.0.1', int(os.environ['PORT1']))); "
                  "print(os.getpid(), flush=True); signal.pause()")
        job = {"name": "server", "kind": "service", "command": ["python3", "-c", server], "unreachable_max": "1h",
               "network": {"mode": "host", "ports": [{"name": "idle"}, {"name": "open"}]}}
        (self.base / "server.json").write_text(json.dumps(job))
        self.ok("submit", "server.json")
        process = int(until(lambda: re.search(r"\b\d+$", self.call("logs", "server").stdout), 30, "it listens")[0])
        self.kill("b")

        self.refused("accepts connections", "replace-machine", "b")
        os.kill(process, signal.SIGKILL)
        until(lambda: not alive(process), 20, "it has ended")
        self.ok("replace-machine", "b")

    def test_an_absent_machine_keeps_volumes_that_nothing_uses_until_they_are_given_up(self) -> None:
        self.join("b", "agent")
        self.ok("agents", "deactivate", "a")
        self.ok("run", "--volume", "notes:v", "--", "sh", "-c", "echo old >v/note")
        self.ok("agents", "reactivate", "a")
        self.kill("b")
        until(lambda: "unreachable" in self.agents().values(), 30, "b is lost")

        self.refused("has the volume notes", "agents", "gone", "b")
        self.refused("no backup of notes", "replace-machine", "b")
        self.ok("replace-machine", "b", "--allow-empty-for", "notes")

        self.ok("run", "--volume", "notes:v", "--", "sh", "-c", "echo new >>v/note")
        until(lambda: "revoked" in self.ok("identities"), 20, "the key of b is revoked")
        self.join_again("b", "agent")
        until(lambda: [row["name"] for row in json.loads(self.call("volumes", "--json").stdout or "[]")] == ["notes"] * 2,
              30, "both copies are listed")
        read = ("run", "--volume", "notes:v", "--", "cat", "v/note")
        self.assertEqual(self.ok(*read), "new")
        self.ok("volumes", "remove", "notes", "--agent", "a")
        self.assertEqual(self.ok(*read), "old")

    def test_a_host_name_in_use_is_reported(self) -> None:
        first, second = (self.start(name, "join", self.ok("join-tokens", "create"), "--dir", name, *LOCAL)
                         for name in "bc")
        self.assertNotIn("--hostname", first)
        self.assertIn("--hostname", second)
        self.assertIn("2 agents have the host name", self.call("doctor").stdout)


if __name__ == "__main__":
    unittest.main()

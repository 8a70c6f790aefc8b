"""A second mishap during `replace-machine` and `volumes recover` loses nothing, and users can see what goes on."""
from __future__ import annotations

import json
import shutil
import signal
import subprocess
import typing
import unittest

from harness import PROGRAM, SLOWNESS, until
from test_recovery import LOCAL, Machines

SERVICE = """
name = "db"
kind = "service"
ordered = true
shell = "[ -e data/row ] || echo first >data/row; exec sleep 600"
checks = [{ command = ["test", "-s", "data/row"], purpose = "readiness", interval = "200ms" }]
volumes = [{ kind = "persistent", source = "data", target = "data", backup = { %s } }]
placement = [{ rule = "unique" }]
deployment = { healthy_for = "1ms" }
"""


class Replacement(Machines):
    def protect(self, policy: str = 'every = "1h"') -> None:
        (self.base / "db.toml").write_text(SERVICE % policy)
        self.ok("deploy", "--wait", "db.toml")

    def protect_on_b(self, policy: str, *options: str) -> None:
        self.set_up("b", "join", self.ok("join-tokens", "create", "agent"), *options)
        self.ok("agents", "deactivate", "a")
        self.protect(policy)
        self.ok("agents", "reactivate", "a")

    def backups(self, count: int = 1, name: str = "db.0") -> typing.Any:
        return until(lambda: [row["points"] for row in self.rows("volumes", "protection", name)
                              if len(row["points"]) >= count], 40, f"{name} has {count} backups")[0]

    def row(self, name: str = "db.0") -> str:
        return str(until(lambda: self.call("exec", name, "--", "cat", "data/row").stdout.strip(), 30, f"{name} runs"))

    def write(self, name: str = "db.0") -> None:
        self.ok("exec", name, "--", "sh", "-c", "echo later >data/row")

    def last_use(self, prefix: str) -> str:
        return str(next(row["used_at"] for row in self.rows("volumes") if row["name"].startswith(prefix)))

    def events(self, kind: str, *options: str) -> list[typing.Any]:
        return list(self.rows("events", "--kind", kind, *options))

    def await_step(self, step: str) -> typing.Any:
        return until(lambda: [row for row in self.rows("volumes", "restores") if row["step"] == step], 30, step)[0]

    def lose(self, name: str) -> None:
        self.kill(name)
        until(lambda: any(row["hostname"] == name and row["state"] == "unreachable" for row in self.rows("agents")), 30,
              f"{name} is unreachable")

    def interrupt_replacement(self) -> None:
        with subprocess.Popen([PROGRAM, "replace-machine", "b"], env=self.environment, text=True, stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL)) as command:
            try:
                self.await_step("fencing")
            finally:
                command.send_signal(signal.SIGINT)
            plan, advice = command.communicate(timeout=30 * SLOWNESS)
        self.assertIn("wait until it has stopped", plan)
        self.assertIn("cluster volumes cancel-restore", advice)

    def test_an_interrupted_restore_is_shown_and_ends_on_request_or_when_the_machine_returns(self) -> None:
        self.protect_on_b('every = "1h"', "--fence-after", "1h")
        self.backups()
        self.write()
        self.lose("b")

        self.interrupt_replacement()
        why = self.ok("why", "db")
        self.assertIn("`cluster volumes cancel-restore db.0.data`", why)
        self.assertNotIn("agents gone", why)
        for names in (["db.0.data"], ["--agent", "b"]):
            self.assertEqual([row["step"] for row in self.rows("volumes", "cancel-restore", *names)], ["cancelled"])
        self.interrupt_replacement()
        self.start("b", "node", "--dir", "b", awaited="")

        self.assertEqual(self.await_step("cancelled")["reason"], "source_returned")
        self.assertEqual(self.row(), "later")
        self.assertEqual([row["reason"] for row in self.events("restore_cancelled", "--service", "db")],
                         ["restore_cancelled", "source_returned"])

    def test_a_replica_needs_a_decision_which_is_carried_out_once(self) -> None:
        self.protect_on_b('every = "1h"')
        self.ok("scale", "db", "2", "--wait")
        self.backups()
        self.write("db.1")
        self.join("c", "agent")
        self.lose("b")

        self.refused("--replicas", "replace-machine", "b")
        self.refused("--replicas", "volumes", "recover", "db")
        self.assertEqual(self.rows("volumes", "restores"), [])
        plan = self.rows("replace-machine", "b", "--replicas", "copy", "--dry-run")
        self.assertEqual([(row["action"], row["holder"], row["target"]) for row in plan["volumes"]], [("copy", "a", "c")])
        self.assertIn("switch it off", self.ok("replace-machine", "b", "--replicas", "rebuild"))
        self.assertEqual((self.row(), self.row("db.1")), ("first", "later"))

        self.write()
        self.ok("replace-machine", "b", "--replicas", "rebuild")
        self.ok("replace-machine", "b")
        self.assertEqual(self.row(), "later")

    def test_a_backup_that_is_away_or_damaged_is_skipped_only_on_request(self) -> None:
        self.protect_on_b('every = "2s", to = "c"')
        until(lambda: self.events("backup_failed"), 30, "the missing holder is reported")
        self.join("c", "agent")
        self.backups(2)
        self.lose("b")
        self.lose("c")
        self.refused("is on c, which is away", "replace-machine", "b", "--allow-empty")
        self.start("c", "node", "--dir", "c", awaited="")
        until(lambda: "refused" not in self.ok("replace-machine", "b", "--dry-run"), 30, "the holder is back")
        newest, older = (point["taken_at"] for point in self.backups(2)[:2])
        max(self.base.glob("c/agent/volumes/backups,/*/*/[0-9]*/row")).write_text("wrong\n")

        self.refused("--allow-older", "replace-machine", "b")
        self.refused(older, "replace-machine", "b", "--allow-older", "--not-before", newest)
        self.assertRegex(self.ok("replace-machine", "b", "--allow-older", "--to", "c"), f"as of {older} .* from c to c;")

        self.assertEqual(self.row(), "first")
        self.assertLessEqual({"backup_failed", "backup_resumed", "backup_damaged"}, {row["kind"] for row in self.events("backup")})
        self.assertEqual(len(self.events("restore_succeeded")), 1)

    def test_a_member_tests_a_backup_beside_the_live_data_and_then_goes_back_to_it(self) -> None:
        self.join("b", "agent")
        members = []
        for team in ("shop", "blog"):
            self.ok("projects", "create", team, "--role", team)
            self.ok("rights", "grant", team, "developer", "--project", team)
            members.append(("--token", self.ok("tokens", "make", team)))
        own, other = (*members[0], "--project", "shop"), members[1]
        (self.base / "db.toml").write_text(SERVICE % 'every = "1h"' + 'network.mode = "host"')
        self.ok("deploy", "--wait", "db.toml", "--project", "shop")
        self.backups(1, "shop~db")
        self.write("shop~db")

        self.assertIn("would restore volume shop~trial", self.ok("volumes", "recover", "db", "--as", "trial", "--dry-run", *own))
        self.assertEqual(self.rows("volumes", "restores"), [])
        self.ok("volumes", "recover", "db", "--as", "trial", *own)
        self.assertEqual(self.ok("run", "--project", "shop", "--network", "host", "--volume", "trial:t", "--", "cat", "t/row"), "first")
        self.assertEqual(self.row("shop~db"), "later")
        started = self.last_use("shop~db.0.data")
        self.refused("reads with host privileges", "volumes", "recover", "db", "--force", *own)
        self.ok("rights", "grant", "shop", "host", "--project", "shop")
        self.ok("volumes", "recover", "db", "--force", *own)

        self.assertGreater(self.last_use("shop~db.0.data.replaced-"), started)
        self.assertEqual(self.row("shop~db"), "first")
        self.assertEqual(len(self.events("restore_succeeded", *own)), 2)
        self.assertIn("restore", json.dumps(self.events("task_stopped", *own)))
        self.assertEqual(self.events("task_preempted") + self.events("restore", *other), [])
        self.assertEqual(len(self.rows("volumes", "restores", *own)), 2)
        self.assertEqual(self.rows("volumes", "restores", *other) + self.rows("volumes", "restores", "--project", "blog"), [])

    def test_a_returned_copy_that_is_chosen_is_backed_up_at_once(self) -> None:
        self.protect_on_b('every = "1h"')
        self.backups()
        self.write()
        self.join("c", "agent")
        self.lose("b")
        self.ok("volumes", "recover", "--agent", "b", "--to", "c")
        self.assertEqual(self.row(), "first")
        self.start("b", "node", "--dir", "b", awaited="")
        until(lambda: "conflict" in self.call("volumes", "--agent", "b").stdout, 30, "the copy has returned")

        self.ok("volumes", "use", "db.0.data", "--on", "b")

        until(lambda: "later\n" in [row.read_text() for row in self.base.glob("*/agent/volumes/backups,/*/*/[0-9]*/row")], 40,
              "a backup has the write that only this copy had")

    def test_the_last_backup_of_an_abandoned_copy_is_marked_and_stays(self) -> None:
        self.protect_on_b('every = "2s", keep = 1')
        self.backups()
        self.join("c", "agent")
        self.lose("b")
        self.ok("volumes", "recover", "--agent", "b", "--to", "c")
        restored = self.backups()[0]["taken_at"]
        self.start("b", "node", "--dir", "b", awaited="")
        until(lambda: "conflict" in self.call("volumes", "--agent", "b").stdout, 30, "the copy has returned")
        until(lambda: self.backups()[0]["taken_at"] != restored, 30, "the restored copy has a backup")

        self.ok("volumes", "use", "db.0.data", "--on", "b")

        until(lambda: [point["is_bypassed"] for point in self.backups()] == [False, True], 40, "each copy has one backup")

    def test_the_backups_of_a_removed_namesake_do_not_replace_a_lost_volume(self) -> None:
        self.protect_on_b('every = "1h"')
        self.backups()
        self.ok("kill", "db")
        until(lambda: self.call("volumes", "remove", "db.0.data", "--agent", "b").returncode == 0, 30, "the volume is removed")
        self.ok("agents", "deactivate", "a")
        self.protect('every = "1h", to = "nowhere"')
        self.ok("agents", "reactivate", "a")
        until(lambda: len(self.rows("volumes", "protection")) == 2, 30, "both volumes are listed")
        self.lose("b")

        self.refused("an earlier volume of this name", "volumes", "recover", "db")
        self.assertEqual(self.rows("volumes", "restores"), [])

    def test_a_replacement_does_not_wait_for_an_instance_on_another_lost_machine(self) -> None:
        self.join("b", "agent")
        self.join("c", "agent")
        self.ok("agents", "deactivate", "a")
        self.protect('every = "1h", to = "a"')
        self.ok("scale", "db", "2", "--wait")
        self.ok("agents", "reactivate", "a")
        for instance in ("db.0", "db.1"):
            self.backups(1, instance)
        self.lose("b")
        self.kill("c")

        self.refused("b is removed, but service db also waits for c,", "replace-machine", "b", "--replicas", "alone")

    def test_a_restored_master_is_not_taken_for_the_lost_one(self) -> None:
        self.protect()
        [lost] = self.agents()
        self.join("b", "agent")
        self.backups()
        endpoint = self.rows("members")[0]["endpoint"]
        self.ok("backup", "masters.backup")
        shutil.copy(self.base / "a/pki/secrets.key", self.base)
        self.kill("a")
        self.ok("restore", "masters.backup", "--dir", "new", "--listen", endpoint)
        self.start("new", "create", "--dir", "new", "--no-agent", "--secrets-key", "secrets.key",
                   "--port", endpoint.split(":")[1], *LOCAL)

        self.assertNotIn("remove master", self.ok("replace-machine", lost))

        self.assertEqual([row["hostname"] for row in self.rows("instances", "db")], ["b"])
        self.assertEqual(self.await_step("done")["source"], lost)


if __name__ == "__main__":
    unittest.main()

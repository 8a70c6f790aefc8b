"""A client that reaches only followers works through them, as itself, and is told so."""
import shutil
import unittest
from typing import Any

import team_cluster
import three_masters
from harness import until
from namespaces import command

AGENT = "127.0.0.4"
GROUP = 4000  # The firewall knows the packets of the cut-off client by this group.


@unittest.skipUnless(shutil.which("nft"), "it needs nft")
class Detours(three_masters.ThreeMasters):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.base.chmod(0o755)  # Tasks run as another user.
        token = cls.admin("join-tokens", "create", "agent").stdout.strip()
        cls.start(AGENT, "join", token, "--no-cgroups", "--network-range", "none", has_agent=True)
        until(lambda: "registered" in cls.admin("agents").stdout, 30, "the agent has joined")
        cls.admin("context", "refresh", "default")

    def cut_off(self, verdict: str, only_client: str = f"meta skgid {GROUP}") -> str:
        """Blocks new connections to the leader and the agent. Returns the leader's host."""
        leader = str(self.roles()[0])
        command("nft", f"table ip cut {{ chain out {{ type filter hook output priority 0; {only_client} "
                       f"ip daddr {{ {leader}, {AGENT} }} tcp flags syn / syn,ack {verdict}; }}; }}")
        self.addCleanup(command, "nft", "delete table ip cut")
        return leader

    def remote(self, *words: str, **options: Any) -> str:
        return str(self.admin(*words, group=GROUP, **options).stdout)

    def assert_commands_work(self, leader: str) -> None:
        (self.admin.home / "job.toml").write_text('name = "hello"\nshell = "echo hello there"\n', "utf-8")
        job = self.remote("submit", "job.toml").split()[0]
        self.remote("wait", job)

        self.assertIn("hello there", self.remote("logs", job))
        self.assertRegex(self.remote("status"), rf"(?s)leader +master \d \({leader}:.*3 of 3.*only through")
        self.assertRegex(self.remote("masters"), rf"{leader}:\d+ +leader .*only through")
        findings = self.remote("doctor", check=False)
        self.assertRegex(findings, rf"cannot reach the leader, member \d \({leader}:\d+\), and works through")
        self.assertNotRegex(findings, "Nobody leads|does not answer")
        self.assertNotIn("cannot reach the leader", self.admin("doctor", check=False).stdout)

    def test_dropped_packets(self) -> None:
        self.assert_commands_work(self.cut_off("drop"))

    def test_refused_connections(self) -> None:
        self.assert_commands_work(self.cut_off("reject with tcp reset"))

    def test_a_client_keeps_its_permissions_and_its_name(self) -> None:
        self.cut_off("reject with tcp reset")
        for way, group in ("direct", None), ("forwarded", GROUP):
            self.admin("rights", "grant", f"{way}-certificate", "viewer", group=group)
            self.admin("rights", "grant", f"{way}-token", "viewer", "--token", self.token, group=group)

        self.assertIn("vera lacks", self.vera.refused("rights", "grant", "vera", "admin", group=GROUP))
        self.vera("jobs", group=GROUP)
        audit = self.admin.json("audit")
        for proof in "certificate", "token":
            [direct], [forwarded] = ([row["who"] for row in audit if f"{way}-{proof}" in row["what"]]
                                     for way in ("direct", "forwarded"))
            self.assertEqual(forwarded, direct)

    def test_a_newcomer_logs_in(self) -> None:
        token = self.admin("join-tokens", "create", "user", "nina", "--rights", "viewer").stdout.strip()
        self.cut_off("drop")
        nina = team_cluster.User(self.base, "nina")

        nina("login", token, group=GROUP)

        nina("jobs", group=GROUP)

    def test_a_leader_that_no_follower_can_dial_is_not_taken_for_lost(self) -> None:
        leader = self.cut_off("reject with tcp reset", only_client="")

        self.assertIn(f"cannot reach the leader at {leader}:", self.admin.refused("status"))
        findings = self.admin("doctor", check=False).stdout
        self.assertIn("although its followers do", findings)
        self.assertNotRegex(findings, "Nobody leads|replace")


if __name__ == "__main__":
    team_cluster.main()

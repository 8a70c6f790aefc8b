"""One team reaches its share of a limit, while another team and the administrator continue."""
import http.client
import json
import re
import shutil
import ssl
import subprocess
import unittest
from pathlib import Path

import team_cluster
from harness import PROGRAM, SLOWNESS, until
from namespaces import command

ROOT = Path(__file__).resolve().parents[2]
API = "/cluster/v1"
SLEEP = {"cpus": 0.01, "mem": 16, "shell": "echo up; exec sleep 600"}
# Each number in these structs needs its row of `cluster limits`, or one of these reasons.
REASONS = {"each": "it bounds one object, request or connection", "anonymous": "it precedes authentication",
           "renewable": "only a cache or an unused record is lost", "pace": "it delays work, and refuses none"}
DECLARED = {
    ("include/cluster/size_limits.hpp", "ClusterSizeLimits"):
        "agents=agents services=services instances=instances jobs=jobs tasks=tasks job_mib=job_mib",
    ("src/master/state/cluster_state.hpp", "RegistryLimits"): """
        ended_tasks_kept=ended_tasks ended_jobs_kept=ended_jobs unreachable_agents_kept=agents gone_agents_kept=agents
        removed_frameworks_kept=renewable roles_max=roles audit_kept=audit audit_text_max=each task_steps_max=each
        secrets_max=secrets grants_max=grants documents_max=documents tokens_max=tokens events_kept=events
        receipt_bytes_max=receipt_mib""",
    ("src/master/operator/request.hpp", "RequestLimits"): "pending_max=requests",
    ("src/master/operator/request_listener.hpp", "ListenerLimits"):
        "sessions_max=connections requests_max=each message_size_max=each",
    ("src/registry/service/key_service.hpp", "KeyServiceLimits"): "questions=requests watches=requests",
    ("src/api/admin/relay/hub_core.hpp", "HubLimits"):
        "connections_max=relays of_caller_max=relays of_agent_max=agent_relays forwarded_clients_max=connections",
    ("src/master/controllers/notices/core.hpp", "NoticeTuning"): "calls_max=pace notices_max=webhooks record_size_max=renewable",
    ("src/runtime/http/limits.hpp", "HttpLimits"): """
        connections_max=anonymous header_size_max=each body_size_max=each untaken_max=each pipelined_max=each unsent_max=each""",
}


class SharesTest(team_cluster.TeamTest):
    def share(self, limit, amount):
        self.admin("limits", "set", f"{limit}={amount}", "--team", "blog")
        self.addCleanup(self.admin, "limits", "set", f"{limit}=default", "--team", "blog")

    def used(self, limit):
        return next(row["used"] for row in self.admin.json("limits", "--team", "blog")["shares"] if row["limit"] == limit)

    def test_each_limit_of_the_masters_is_declared_and_documented(self):
        names = {row["name"] for row in self.admin.json("limits")["limits"]}
        for (path, struct), text in DECLARED.items():
            body = re.search(rf"struct {struct} {{(.*?)\n}};", (ROOT / path).read_text(), re.S)[1]
            rows = dict(word.split("=") for word in text.split())
            self.assertEqual(set(re.findall(r"std::\w+_t (\w+) =", body)), set(rows), f"give each limit of {struct} a share")
            self.assertLessEqual(set(rows.values()), names | set(REASONS))
        self.assertLessEqual(names, set(re.findall(r"`(\w+)`", (ROOT / "docs/operations/shares.md").read_text())))

    def test_a_full_share_of_secrets_concerns_only_its_team(self):
        self.share("secrets", 2)
        for name in "a", "b", "a":
            self.bob("secrets", "set", name, input="x")

        self.assertIn("cluster limits set secrets=NUMBER --team blog", self.bob.refused("secrets", "set", "c", input="x"))
        self.alice("secrets", "set", "c", input="x")
        for user in self.admin, self.bob:
            self.assertIn("Team blog uses 2 of its share of 2 for the limit secrets", user("doctor", check=False).stdout)
        self.assertIn({"limit": "secrets", "team": "blog", "user": "", "used": 2, "share": 2},
                      self.bob.json("teams", "show", "blog")["shares"])
        self.assertNotIn("blog", self.alice("doctor", check=False).stdout + self.alice("limits").stdout)
        self.assertIn("no team blog", self.alice.refused("limits", "--team", "blog"))
        self.bob.refused("limits", "set", "secrets=9", "--team", "blog")
        self.bob("secrets", "remove", "a")
        self.bob("secrets", "set", "c", input="x")

    def test_an_array_launches_only_its_share_of_tasks(self):
        self.share("tasks", 2)
        self.bob("submit", "-", input=json.dumps(SLEEP | {"name": "sweep", "array": "1-5"}))
        self.addCleanup(self.bob, "kill", "--wait", "sweep")
        until(lambda: "limit tasks" in self.bob("why", "sweep", check=False).stdout and self.used("tasks") >= 2, 20, "the rest waits")
        self.alice("run", "--cpus", "0.01", "--mem", "16", "--", "true")
        self.assertEqual(self.used("tasks"), 2)

        self.share("tasks", 3)
        until(lambda: self.used("tasks") == 3, 20, "one more is launched")

    def test_neither_scaling_a_job_nor_every_agent_passes_the_share_of_instances(self):
        self.share("instances", 1)
        placement = [{"attribute": "tier", "rule": "is", "value": "edge"}]
        self.bob("deploy", "-", input=json.dumps(SLEEP | {"name": "each", "kind": "service", "every_agent": True, "placement": placement}))
        self.addCleanup(self.bob, "services", "remove", "--wait", "each")
        until(lambda: self.used("instances") == 0, 20, "no agent suits it")
        self.bob("submit", "-", input=json.dumps(SLEEP | {"name": "plain", "kind": "service"}))
        self.admin("agents", "label", self.admin.json("agents")[0]["id"], "tier=edge")

        job = next(row["id"] for row in self.bob.json("jobs") if "plain" in row["id"])
        self.assertIn("limit instances", self.bob.refused("scale", job, "2"))
        self.assertEqual(self.used("instances"), 1)
        self.bob("kill", "--wait", job)
        until(lambda: self.used("instances") == 1, 30, "the service takes the free share")

    def test_tokens_have_a_share(self):
        self.share("tokens", self.used("tokens") + 1)
        self.bob("tokens", "make")
        self.assertIn("limit tokens", self.bob.refused("tokens", "make"))
        self.alice("tokens", "make")

    def test_wrong_shares_are_refused(self):
        for word, says in ("secret=5", "secrets"), ("audit=5", "no limit with shares"), ("secrets=9001", "9000"), ("jobs", "write"):
            self.assertIn(says, self.admin.refused("limits", "set", word))

    def test_open_waits_leave_room_for_others_and_for_a_revocation(self):
        self.invite("leaver")
        job = json.loads(self.bob.http(API + "/jobs?project=blog", SLEEP | {"name": "long"})[1])["id"]
        self.addCleanup(self.bob, "kill", "--wait", job)
        self.share("http_calls", 3)
        context = ssl.create_default_context(cafile=self.bob.authority)
        waits = [http.client.HTTPSConnection(team_cluster.ADDRESS, 5050, context=context) for _ in range(3)]
        for wait in waits:
            wait.request("GET", f"{API}/jobs/{job}/wait", headers={"Authorization": f"Bearer {self.bob.token}"})
        until(lambda: self.used("http_calls") == 3, 10, "the waits are open")

        status, text = self.bob.http(API + "/calls/jobs", {})
        self.assertEqual((status, json.loads(text)["reason"]["name"]), (503, "share_exceeded"))
        self.assertEqual(self.alice.http(API + "/limits?team=shop")[0], 200)
        self.assertEqual(self.admin.http(API + "/identities/leaver/revoke", {})[0], 200)
        for wait in waits:
            wait.close()
        until(lambda: self.used("http_calls") == self.used("requests") == 0, 10, "the share is free")

    @unittest.skipUnless(shutil.which("nft"), "needs nftables")
    def test_relayed_connections_have_a_share(self):
        for user in self.bob, self.alice:
            user("submit", "-", input=json.dumps(SLEEP | {"name": "far"}))
            self.addCleanup(user, "kill", "--wait", "far")
            until(lambda user=user: "up" in user("logs", "far", check=False).stdout, 30, "it runs")
        port = self.admin.json("agents")[0]["endpoint"].rpartition(":")[2]
        command("nft", f"add table inet far {{ chain in {{ type filter hook input priority 0; tcp dport {port} reject with tcp reset; }}; }}")
        self.addCleanup(command, "nft", "delete table inet far")
        self.share("agent_relays", 1)
        follower = self.enterContext(subprocess.Popen([PROGRAM, "logs", "-f", "far"], env=self.bob.environment, stdout=subprocess.DEVNULL))
        self.addCleanup(follower.kill)
        until(lambda: self.used("agent_relays") == 1, 10, "it follows")

        self.assertIn("limit agent_relays", self.bob("logs", "far", check=False).stderr)
        self.assertIn("up", self.alice("logs", "far").stdout)

    def test_posted_files_have_a_share(self):
        self.share("job_file_mib", 1)
        large = SLEEP | {"name": "x" * (1 << 20)}
        self.assertEqual([user.http(API + "/jobs?check", large)[0] == 503 for user in (self.bob, self.alice)], [True, False])

    def test_connections_have_a_share(self):
        until(lambda: self.used("connections") == 0, 10, "earlier commands have disconnected")
        follower = self.enterContext(subprocess.Popen([PROGRAM, "events", "-f"], env=self.bob.environment, stdout=subprocess.DEVNULL))
        self.addCleanup(follower.kill)
        until(lambda: self.used("requests") > 0, 10, "it waits")
        self.share("connections", 1)

        self.assertIn("limit connections", self.bob.refused("jobs", "--timeout", f"{2 * SLOWNESS:.0f}s"))
        self.alice("jobs")


class JobMemoryTest(team_cluster.TeamTest):
    @unittest.skipIf(b"san_init" in Path(PROGRAM).read_bytes(), "sanitizers keep freed memory")
    def test_the_master_returns_the_memory_of_large_jobs_that_it_forgets(self):
        def megabytes():
            return int(re.search(r"RssAnon:\s*(\d+)", Path(f"/proc/{self.node.pid}/status").read_text())[1]) >> 10

        job = "".join(f'[[stage]]\nname = "s{i}"\nshell = "true"\nafter = {[f"s{i - 1}"] if i else []}\n' for i in range(10_000))
        before = megabytes()

        for _ in range(8):
            self.bob("kill", self.bob("submit", "-", input=job).stdout.strip())

        until(lambda: megabytes() - before < 230, 10, "the master has only the team's share of these jobs")


if __name__ == "__main__":
    team_cluster.main()

"""Stages a bad version, out-of-memory kills, a killed agent and a failover. Afterwards the CLI and
the web UI must each say what changed, what failed first, what it printed and what it used.

With CLUSTER_PICTURES=DIRECTORY, it uses plain texts and writes screenshots for docs/applications/troubleshooting.md.
"""

import base64
import json
import os
import pathlib
import signal
import subprocess
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))

import browser
from harness import PROGRAM, Cluster, alive, until  # type: ignore[import]

PICTURES = os.environ.get("CLUSTER_PICTURES")
HTML = "" if PICTURES else "<img/src=x/onerror=window.hacked=1>"
SECRETS = ("stored-value", "plain-value")
ALLOCATE = "exec dd if=/dev/zero of=/dev/null bs=200M count=1"
LIMIT = 32 << 20
WEB = f"""name = "web"
kind = "service"
instances = 2
cpus = 0.1
mem = %d
shell = 'echo "loading the $CACHE cache" >&2; case $CACHE in full*) {ALLOCATE};; esac; exec sleep 1000'
env = {{ CACHE = "%s{HTML}", DB_PASSWORD = "plain-value-%d" }}
secrets = [{{ name = "api", variable = "API" }}]
checks = [{{ kind = "command", purpose = "readiness", command = ["sh", "-c", '! echo $CACHE | grep full'], interval = "200ms" }}]
deployment = {{ failures_max = 2 }}
"""
VERSIONS = (WEB % (64, "tiny", 1), WEB % (64, "small", 1), WEB % (32, "full", 2))


class Incident(unittest.TestCase):
    cluster: Cluster
    plan: str
    job: str
    leader: str
    lost: dict[str, str]
    before: list[dict[str, str]]

    @classmethod
    def setUpClass(cls) -> None:
        cluster = cls.cluster = Cluster("--masters", "3", "--agents", "3", "--agent-timeout", "3s")
        cls.addClassCleanup(cluster.remove)
        if not all("memory" in agent["isolation"] for agent in cluster.json("agents")):
            raise unittest.SkipTest("no memory limits on this machine")
        cluster("secrets", "set", "api", input=SECRETS[0], check=True)
        for good in VERSIONS[:2]:
            cluster("deploy", "--wait", "-", input=good, check=True)
        cls.plan = cluster("plan", "-", input=VERSIONS[2], check=True).stdout
        assert cluster("deploy", "--wait", "-", input=VERSIONS[2]).returncode == 1
        until(lambda: cluster.json("events", "--kind", "deployment_rolled_back"), 30, "the rollback")
        cls.lose_an_agent()
        cls.before = cluster.json("events", "--since", "1h")
        cluster.kill(cluster.leader())
        cls.leader = cluster.leader()
        until(lambda: all(row["state"] == "registered" for row in cluster.json("agents")), 30, "all agents")

    @classmethod
    def lose_an_agent(cls) -> None:
        """One of its tasks runs out of memory while it is down."""
        cluster = cls.cluster
        pid = pathlib.Path(cluster.base, "pid")
        script = f"trap '{ALLOCATE}' USR1; echo $$ >{pid}; while sleep 0.1; do :; done"
        cls.job = cluster.submit(f'name = "report{HTML}"\ncpus = 0.1\nmem = 32\nshell = "{script}"')
        cls.lost = until(lambda: cluster.running(cls.job), 30, "the batch runs")[0]
        process = until(lambda: pid.exists() and pid.read_text().strip(), 30, "its process")
        name = next(name for name, one in cluster.daemons().items() if one["endpoint"] == cls.lost["agent_endpoint"])
        cluster.kill(name)
        os.kill(int(process), signal.SIGUSR1)
        until(lambda: not alive(process), 30, "the task dies")
        until(lambda: cluster.json("events", "--job", cls.job, "--kind", "task_lost"), 30, "the task is lost")
        arguments = cluster.daemons()[name]["arguments"]
        arguments[arguments.index("--hostname") + 1] += HTML
        agent = subprocess.Popen([PROGRAM, *arguments], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        cls.addClassCleanup(agent.wait)
        cls.addClassCleanup(agent.kill)
        cls.addClassCleanup(cluster.remove)  # Its tasks end while it still runs.
        until(lambda: cluster.json("events", "--agent", cls.lost["agent"], "--kind", "agent_returned"), 30, "it is back")

    def text(self, *arguments: str) -> str:
        text: str = self.cluster(*arguments, check=True).stdout
        if PICTURES:
            print("$ cluster", *arguments, "\n" + text)
        self.assert_no_secret(text)
        return text

    def assert_no_secret(self, text: str) -> None:
        for secret in SECRETS:
            self.assertNotIn(secret, text)

    def test_the_command_line_explains_the_incident(self) -> None:
        first = self.cluster.json("events", "--since", "1h", "--severity", "error")[0]
        self.assertEqual(
            [first[key] for key in ("kind", "reason", "service", "version")], ["task_failed", "memory_limit", "web", 3]
        )
        self.assertRegex(self.text("events", "--since", "1h"), r"deployment_started +web .*3 replaces version 2, by \S")

        changes = f'  ~ env.CACHE: "small{HTML}" -> "full{HTML}"\n  ~ env.DB_PASSWORD: (hidden)\n  ~ mem: 64 -> 32\n'
        self.assertEqual(self.text("versions", "web", "--diff"), "version 2 -> 3\n" + changes)
        self.assertIn(changes, self.plan)
        self.assert_no_secret(self.plan)
        self.assertIn("secrets[api]", self.text("versions", "web", "--diff", "--to", "1", "--json"))

        printed = self.text("logs", "web", "--since", "1h", "--grep", "full")
        self.assertIn(f"[{first['task']}] loading the full{HTML} cache", printed)

        self.assertIn("memory_limit", self.text("task", first["task"]))
        used = self.cluster.json("task", first["task"])
        self.assertAlmostEqual(used["memory_peak_bytes"], LIMIT, delta=LIMIT / 4)
        self.assertGreater(used["cpu_seconds"], 0)
        self.assertGreaterEqual(self.cluster.json("services")[0]["restarts"], 2)

    def test_every_end_has_its_cause_and_time(self) -> None:
        self.assertEqual({task["why"] for task in self.cluster.tasks("web.1")}, {"replaced by version 2"})
        lost = self.cluster.json("task", self.lost["id"])
        self.assertEqual((lost["state"], lost["reason"], lost["steps"][-1]["state"]), ("lost", "memory_limit", "lost"))
        kinds = [event["kind"] for event in self.cluster.json("events", "--job", self.job)]
        self.assertEqual(kinds[:2], ["task_failed", "task_lost"])

    def test_the_history_survives_the_failover(self) -> None:
        after = self.cluster.json("events", "--since", "1h")
        self.assertLessEqual({event["id"] for event in self.before}, {event["id"] for event in after})
        self.assertIn(self.leader.replace("-", " ") + " leads", [event["message"] for event in after])
        self.assertRegex(
            self.text("events", "--agent", self.lost["agent"]), "(?s)agent_disconnected.*agent_unreachable.*agent_returned"
        )

    def test_new_events_can_be_followed(self) -> None:
        output = pathlib.Path(self.cluster.base, "followed")
        with output.open("w") as file:
            command = [PROGRAM, "events", "--dir", self.cluster.directory, "--job", self.job, "-f", "--json"]
            follower = subprocess.Popen(command, stdout=file)
        self.addCleanup(follower.wait)
        self.addCleanup(follower.kill)
        until(lambda: "task_lost" in output.read_text(), 30, "past events")
        self.cluster("kill", self.job, check=True)
        until(lambda: "job_stopped" in output.read_text(), 30, "the new event")
        seen = [(event["id"], event["count"]) for event in map(json.loads, output.read_text().splitlines())]
        self.assertEqual(len(seen), len(set(seen)))

    def inspect(self, page: browser.Browser, name: str, selector: str) -> str:
        """Returns the text of an element, and checks that the page has run no HTML."""
        element = page.find(selector)
        self.assertEqual(page.run("return [window.hacked ?? 0, document.querySelectorAll('[src^=x]').length]"), [0, 0])
        self.assert_no_secret(page.text())
        if PICTURES and name:
            picture = base64.b64decode(page.call("GET", f"/element/{element}/screenshot"))
            pathlib.Path(PICTURES, f"incident-{name}.png").write_bytes(picture)
        return str(page.run("return document.querySelector(arguments[0]).innerText", selector))

    @unittest.skipIf(browser.missing(), browser.missing())
    def test_a_browser_explains_the_incident(self) -> None:
        arguments = self.cluster.daemons()[self.leader]["arguments"]
        url = f"http://{arguments[arguments.index('--http') + 1]}/ui/"
        page = browser.Browser(1100, 1100)
        self.addCleanup(page.close)

        page.open(url + "events")
        page.see("leader elected")
        self.assertIn(self.lost["hostname"] + HTML, self.inspect(page, "events", ".history"))
        page.click("option[value=error]")
        page.until(lambda: "deployment started" not in page.text(), "errors alone")
        page.click(".history li:last-child .text > a")
        page.see(f"loading the full{HTML} cache")
        self.assertRegex(self.inspect(page, "task", "main"), r"(?s)web\.3.*more memory.*Peak memory\s+3\d")

        page.open(url + "services/web/versions")
        page.click("//tr[th[.='Version 3']]//button[.='Changes']")
        page.find("dialog .diff")
        self.assertIn(f'env.CACHE\t"small{HTML}"\t"full{HTML}"', self.inspect(page, "diff", "dialog"))
        page.press("Escape")
        page.click_text("Roll back")
        self.assertIn(f'"small{HTML}"\t"tiny{HTML}"', self.inspect(page, "", "dialog .diff"))
        page.press("Escape")
        page.click("//main//a[.='Logs']")
        page.type("input[name=pattern]", "full" + HTML + browser.KEYS["Enter"])
        page.until(lambda: f"full{HTML} cache" in self.inspect(page, "", ".log-line"), "the search result")
        self.inspect(page, "", "[aria-label=Logs]")
        page.click_text("Usage")
        page.find("[aria-label=Usage] svg")

        page.open(url + "deploy")
        page.click_text("Job file")
        page.find("#file")
        page.run("file.value = arguments[0]; file.dispatchEvent(new Event('input'))", VERSIONS[2])
        page.click_text("Show the plan")
        self.assertIn("mem\t64\t32", self.inspect(page, "", ".plan .diff"))

        page.open(url + "agents/" + self.lost["agent"])
        page.see("agent returned")
        page.see("report" + HTML)
        self.inspect(page, "", "[aria-label='What happened']")
        self.assertEqual(page.errors(), [])

        for field in ("service", "agent", "project"):
            page.open(url + "events")
            page.find(".history")
            page.type(f"input[name={field}]", "other" + HTML + browser.KEYS["Enter"])
            page.until(lambda: "leader elected" not in self.inspect(page, "", "main"), "a filtered list")


if __name__ == "__main__":
    browser.enter_own_network()
    unittest.main()

"""What people do with the pages of a real cluster: find a failure, see why a task waits, drain an agent, be refused."""

import concurrent.futures
import json
import os
import signal
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))

import browser
from harness import STRANGER, Cluster, until  # type: ignore[import]

HOSTILE = "<img src=x onerror=window.hacked=1>"


@unittest.skipIf(browser.missing(), browser.missing())
class Operations(unittest.TestCase):
    cluster: Cluster
    page: browser.Browser
    url: str
    tokens: dict[str, str]

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster("--masters", "1", "--agents", "2")
        cls.addClassCleanup(cls.cluster.remove)
        arguments = cls.cluster.daemons()["master-1"]["arguments"]
        cls.url = f"http://{arguments[arguments.index('--http') + 1]}/ui/"
        for principal, rights in [("local", "admin"), ("olga", "operator"), ("victor", "viewer")]:
            cls.cluster("rights", "grant", principal, rights, check=True)
        cls.tokens = {
            name: cls.cluster("tokens", "make", name, check=True).stdout.strip()
            for name in ("olga", "victor")
        }
        cls.page = browser.Browser()
        cls.addClassCleanup(cls.page.close)
        cls.page.add_headers(STRANGER)

    def log_in(self, name: str, path: str = "") -> None:
        """Opens a page without a session, and logs in when it asks."""
        self.page.call("DELETE", "/cookie")
        self.page.open(self.url + path)
        self.page.type("#token", self.tokens[name])
        self.page.click_text("Log in", "button")
        self.page.see("Log out")
        self.page.errors()  # Forgets those of earlier tests.

    def test_somebody_finds_a_failing_job_and_reads_its_output(self) -> None:
        job = self.cluster.submit(f'name = "{HOSTILE}"\nshell = "echo \'{HOSTILE}\' >&2; exit 3"')
        until(lambda: self.cluster.job(job)["state"] == "failed", 30, f"{job} failed")
        self.log_in("olga")
        self.page.click(f"//a[contains(., '{job}')]")
        self.page.see("failed with exit code 3")
        self.page.click_text("Read its output")
        self.page.see("The task failed")
        self.page.until(
            lambda: HOSTILE
            in self.page.run("return document.querySelector('[role=log]').innerText"),
            "output",
        )
        self.assertIsNone(self.page.run("return window.hacked ?? null"))
        self.assertEqual(self.page.errors(), [])

    def test_somebody_sees_why_a_task_waits(self) -> None:
        job = self.cluster.submit('name = "large"\nshell = "true"\ncpus = 5000')
        self.log_in("victor", "tasks")
        self.page.click_text("Waiting")
        self.page.click(f"//tr[contains(., '{job}')]/th/a")
        self.page.see("Why it is pending")
        self.page.see("the largest agent has")

    def test_routes_volumes_and_backups_are_shown_to_those_who_may_see_them(self) -> None:
        backups = f"{self.cluster.base}/{HOSTILE}"
        os.mkdir(backups)
        with open(self.cluster.base + "/wiki.toml", "w", encoding="utf-8") as file:
            file.write("""name = "wiki"
                kind = "service"
                ordered = true
                shell = "exec sleep 600"
                deployment = { healthy_for = "100ms" }
                network = { ports = [{ name = "http" }] }
                volumes = [{ kind = "persistent", source = "data", target = "data" }]
                expose = { host = ["wiki.test"], allow_addresses = ["10.0.0.0/8"] }""")
        self.cluster("deploy", "--wait", file.name, check=True)
        self.addCleanup(lambda: self.cluster("kill", "--wait", "wiki", check=True))
        self.cluster("volumes", "snapshot", "wiki", "before", check=True)
        for _ in range(2):
            self.cluster("volumes", "backup", "--keep", "1", "wiki", backups, "--", "date", check=True)
        (backup,) = self.cluster.json("volumes", "backups")
        self.assertTrue(os.path.exists(backup["place"]))

        self.log_in("victor", "routes")
        self.page.find("//tr[contains(., 'wiki.test/')][contains(., 'from 10.0.0.0/8')]")
        self.page.click_text("Volumes")
        self.page.see(backup["place"])
        self.page.click("//table[@aria-label='Snapshots']//tr[th='wiki.0.data.before']//a")
        self.page.see("not available on this agent")
        self.assertNotIn("placement", self.page.run("return document.body.textContent"))
        self.assertEqual(self.page.errors(), [])

        self.cluster("rights", "grant", "paula", "developer", "--role", "press", check=True)
        token = self.cluster("tokens", "make", "paula", check=True).stdout.strip()
        self.assertEqual(self.cluster.json("routes", "--token", token), [])
        self.assertEqual(self.cluster.json("volumes", "backups", "--token", token), [])
        forget = ("volumes", "forget-backup", "wiki.0", backup["place"])
        self.assertEqual(self.cluster(*forget, "--token", self.tokens["victor"]).returncode, 1)
        self.cluster(*forget, check=True)
        self.assertEqual(self.cluster.json("volumes", "backups"), [])

    def test_somebody_cancels_a_restore(self) -> None:
        with open(self.cluster.base + "/notes.toml", "w", encoding="utf-8") as file:
            file.write("""name = "notes"
                kind = "service"
                shell = "exec sleep 600"
                deployment = { healthy_for = "100ms" }
                volumes = [{ kind = "persistent", source = "notes", target = "data", backup = { every = "1h" } }]""")
        self.cluster("deploy", "--wait", file.name, check=True)
        self.addCleanup(lambda: self.cluster("kill", "--wait", "notes", check=True))
        points = until(lambda: [point for row in self.cluster.json("volumes", "protection", "notes")
                                for point in row["points"]], 30, "it has a backup")
        self.log_in("olga", "volumes")
        self.page.see("notes")
        holder = self.cluster.daemons()[points[0]["hostname"]]["pid"]
        with concurrent.futures.ThreadPoolExecutor() as pool:
            os.kill(holder, signal.SIGSTOP)
            try:
                command = pool.submit(self.cluster, "volumes", "recover", "notes", "--as", "trial")
                self.page.click_text("Cancel restore", "button")
                self.page.click("//dialog//button[contains(., 'Cancel restore')]")
                self.page.find("//table[@aria-label='Restores']//tr[contains(., 'trial')][contains(., 'cancelled')]")
            finally:
                os.kill(holder, signal.SIGCONT)
        self.assertIn("cancelled", command.result().stderr)
        self.assertEqual(self.page.errors(), [])

    def test_somebody_sees_what_a_pool_costs_and_pauses_it(self) -> None:
        pool = """name = "spare"
            provider = "local"
            machines_min = 1
            types = [{ name = "small", resources = "cpus:0.01;mem:1", price = 0.25 }]"""
        self.cluster("pools", "set", "--wait", "-", input=pool, check=True)
        self.addCleanup(lambda: self.cluster("pools", "remove", "--wait", "spare", check=True))
        self.log_in("olga", "pools")
        self.page.find("//tr[contains(., '0.25')][contains(., 'the pool is at machines_min')]")
        self.page.click_text("Pause", "button")
        self.page.click("//dialog//button[contains(., 'Pause')]")
        self.page.see("Resume")
        self.assertEqual(self.page.errors(), [])

    def test_an_operator_drains_an_agent(self) -> None:
        self.log_in("olga", "agents")
        self.page.click("tbody th a")
        self.page.click_text("Drain")
        self.page.see("until it is activated again")
        self.page.click("dialog .danger")
        self.page.find("//h1/following-sibling::*[.='drained']")
        self.assertIn("drained", [row["service"] for row in self.cluster.json("agents")])
        self.page.click_text("Activate")
        self.page.click("dialog .primary")
        self.page.see("Deactivate")

    def test_an_operator_deploys_and_scales_a_service(self) -> None:
        self.addCleanup(lambda: self.cluster("kill", "--wait", "shop", check=True))
        self.log_in("olga", "deploy")
        self.page.type("#field-name", "shop")
        self.page.type("#field-command", "exec sleep 1000")
        self.page.press("Enter")
        self.page.click_text("Deploy", "button")
        self.page.see("2 of 2 ready", 60)
        self.page.click_text("Scale")
        self.page.run("document.querySelector('dialog input').select()")
        self.page.press("1", "Enter")
        self.page.see("scaled from 2 to 1", 30)
        self.page.see("1 of 1 ready", 60)
        self.page.click_text("Deploy a new version")
        self.page.until(
            lambda: "exec sleep" in self.page.run("return document.querySelector('#file').value"),
            "the file of the present version",
        )
        self.page.click_text("Show the plan")
        self.page.see("What happens when shop is deployed")
        self.assertEqual(
            [row["what"] for row in self.cluster.json("audit") if "shop" in row["what"]],
            ["deploy shop", "scale shop to 1"],
        )

    def test_the_form_changes_only_what_was_edited(self) -> None:
        self.cluster("deploy", "--force", "-", check=True, input="""name = "desk"
            kind = "service"
            command = ["sh", "-c", "exec sleep 1000"]
            env = { GREETING = "hello" }
            kill_grace = "1s"
            resources = "disk:7"
            network.ports = [{ name = "http" }]
            checks = [{ kind = "http", purpose = "readiness", path = "/", interval = "3s" }]""")
        self.addCleanup(self.cluster, "kill", "--wait", "desk")
        self.log_in("olga", "deploy?service=desk")
        self.page.until(lambda: "sleep" in self.page.run("return document.querySelector('#file').value"), "the file")
        self.page.click_text("Form", "button")
        self.page.type("#field-command", " 'two words'")
        self.page.press("Enter")
        self.page.click_text("Deploy", "button")
        self.page.see("desk is being deployed.")
        changes = self.cluster.json("versions", "desk", "--diff")["changes"]
        self.assertEqual([(one["field"], json.loads(one["after"])) for one in changes],
                         [("command", ["sh", "-c", "exec sleep 1000", "two words"])])

    def test_a_narrowed_grant_replaces_the_wide_one(self) -> None:
        for principal, rights in [("ada", "admin"), ("wilma", "developer")]:
            self.cluster("rights", "grant", principal, rights, check=True)
        self.tokens["ada"] = self.cluster("tokens", "make", "ada", check=True).stdout.strip()
        self.log_in("ada", "permissions")
        self.page.click("//tr[contains(., 'wilma')]//button[.='Change']")
        self.page.type("#field-role", "web")
        self.page.press("Enter")
        self.page.see("wilma has: developer")
        self.assertEqual([row["role"] for row in self.cluster.json("rights") if row["principal"] == "wilma"], ["web"])

    def test_a_logout_that_fails_says_so(self) -> None:
        self.log_in("victor")
        self.page.devtools("Network.enable")
        self.page.devtools("Network.setBlockedURLs", urls=["*/session"])
        self.addCleanup(self.page.devtools, "Network.setBlockedURLs", urls=[])
        self.page.click_text("Log out", "button")
        self.page.see("You are still logged in")

    def test_an_operator_creates_and_removes_a_project(self) -> None:
        self.log_in("olga", "projects")
        self.page.click_text("Create a project", "button")
        self.page.type("dialog input", "blog")
        self.page.press("Enter")
        self.page.see("The project is created")
        service = 'name = "web"\nkind = "service"\nshell = "exec sleep 1000"\nnetwork.mode = "host"'
        self.cluster("deploy", "--project", "blog", "-", input=service, check=True)
        self.page.click("//th/a[.='blog']")
        self.page.click("//th/a[.='blog~web']")
        self.page.click_text("Deploy a new version")
        self.page.until(
            lambda: "exec sleep" in self.page.run("return document.querySelector('#file').value"),
            "the file of the present version",
        )
        self.page.click_text("Show the plan")
        self.page.see("What happens when blog~web is deployed")
        self.page.open(self.url + "projects")
        self.page.click_text("Remove", "button")
        self.page.click("dialog .danger")
        self.page.see("blog is removed", 30)
        self.assertEqual([row["name"] for row in self.cluster.json("projects")], ["default"])

    def test_a_viewer_is_refused(self) -> None:
        self.log_in("victor", "run")
        self.page.click_text("Run", "button")
        self.page.see("can grant it")  # The master's refusal, with advice.
        self.page.open(self.url + "agents")
        self.page.click("tbody th a")
        self.page.click_text("Drain")
        self.page.see("You may not drain this")
        refused = [row["who"] for row in self.cluster.json("audit") if row["refused"]]
        self.assertIn("victor", refused)


@unittest.skipIf(browser.missing(), browser.missing())
class Failover(unittest.TestCase):
    def test_an_open_page_goes_on_at_another_master(self) -> None:
        cluster = Cluster("--masters", "3", "--agents", "0")
        self.addCleanup(cluster.remove)
        leader = cluster.leader()
        arguments = cluster.daemons()[leader]["arguments"]
        address = arguments[arguments.index("--http") + 1]
        page = browser.Browser()
        self.addCleanup(page.close)

        def knows_the_others() -> bool:
            page.open(f"http://{address}/ui/jobs")
            page.see("Run a job")
            session = "return fetch('/cluster/v1/session').then(answer => answer.json())"
            return len(page.run(session)["other_masters"]) == 2

        until(knows_the_others, 30, "the leader is connected to both")
        cluster.kill(leader)
        page.until(lambda: address not in page.run("return location.host"), "another master", 60)
        page.see("There is no job yet.", 60)
        self.assertEqual(page.run("return location.pathname"), "/ui/jobs")
        self.assertEqual([error for error in page.errors() if "Uncaught" in error], [])


if __name__ == "__main__":
    browser.enter_own_network()
    unittest.main()

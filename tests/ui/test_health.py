"""Colours and banners show health and its cause; the terminal and the secrets work, with their permissions."""

import json
import os
import pathlib
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))

import browser
from harness import STRANGER, Cluster, alive, until  # type: ignore[import]

SERVICE = """name = "%s"
kind = "service"
cpus = 0.1
mem = 64
shell = "%s"
deployment = { healthy_for = "100ms", failures_max = 1 }
checks = [{ kind = "command", purpose = "readiness", command = ["test", "!", "-e", "%s"], interval = "300ms" }]
"""


@unittest.skipIf(browser.missing(), browser.missing())
class Health(unittest.TestCase):
    cluster: Cluster
    page: browser.Browser
    url: str
    tokens: dict[str, str]

    @classmethod
    def setUpClass(cls) -> None:
        cluster = cls.cluster = Cluster("--masters", "1", "--agents", "1")
        cls.addClassCleanup(cluster.remove)
        arguments = cluster.daemons()["master-1"]["arguments"]
        cls.url = f"http://{arguments[arguments.index('--http') + 1]}/ui/"
        cls.tokens = {}
        for name, rights in (("local", "admin"), ("victor", "viewer")):
            cluster("rights", "grant", name, rights, check=True)
            cls.tokens[name] = cluster("tokens", "make", name, check=True).stdout.strip()
        for name in ("web", "sick"):
            cluster("deploy", "--wait", "-", input=SERVICE % (name, "exec sleep 1000", f"{cluster.base}/{name}"), check=True)
        pathlib.Path(cluster.base, "sick").touch()
        cls.page = browser.Browser()
        cls.addClassCleanup(cls.page.close)
        cls.page.add_headers(STRANGER)

    def log_in(self, name: str, path: str) -> None:
        self.page.call("DELETE", "/cookie")
        self.page.open(self.url + path)
        self.page.type("#token", self.tokens[name])
        self.page.click_text("Log in", "button")
        self.page.see("Log out")
        self.page.errors()

    def see_badge(self, row: str, tone: str, text: str) -> None:
        self.page.find(f"//tr[contains(th, '{row}')]//*[@class='badge {tone}'][.='{text}']")

    def test_only_what_works_is_green(self) -> None:
        large = self.cluster.submit('name = "large"\nshell = "true"\ncpus = 5000')
        self.assertEqual(self.cluster("deploy", "--wait", "-", input=SERVICE % ("web", "exit 1", "/")).returncode, 1)
        self.log_in("victor", "jobs")
        self.see_badge("web.1", "good", "1 of 1 ready")
        self.see_badge("web.2", "wait", "rolled back")
        self.see_badge("sick.1", "bad", "0 of 1 ready")
        self.see_badge(large, "wait", "waiting")
        self.page.open(self.url + "services/sick/tasks")
        self.see_badge("sick", "wait", "running, not ready")
        self.page.click_text("What would help?")
        self.page.see("Look again")
        self.page.find("//*[@class='callout bad']/strong[.='Its checks do not pass']")
        self.assertEqual(self.page.errors(), [])

    def test_a_crash_loop_is_red_although_the_service_is_ready(self) -> None:
        trigger = pathlib.Path(self.cluster.base, "crash")
        self.cluster("deploy", "--wait", "-", check=True, input=SERVICE % (
            "shaky", f"until rm {trigger} 2>/dev/null; do sleep 0.1; done; exit 1", "/nowhere"))
        self.addCleanup(self.cluster, "kill", "--wait", "shaky")
        for _ in range(3):
            trigger.touch()
            until(lambda: not trigger.exists(), 30, "the instance crashes")
        self.log_in("victor", "jobs")
        self.see_badge("shaky.1", "bad", "crash loop")
        self.page.open(self.url + "services/shaky")
        self.page.find("//*[@class='callout bad']/strong[.='It crashes repeatedly']")

    def test_a_banner_names_an_oom_kill(self) -> None:
        if "memory" not in self.cluster.json("agents")[0]["isolation"]:
            self.skipTest("no memory limits on this machine")
        job = self.cluster.submit('name = "greedy"\ncpus = 0.5\nmem = 16\nshell = "exec dd if=/dev/zero of=/dev/null bs=200M count=1"')
        self.log_in("victor", "jobs/" + job)
        self.page.see("ran out of memory at its limit")
        self.assertNotIn("with exit code 137", self.page.text())
        self.page.click_text("Read its output")
        self.page.see("The task ran out of memory")

    def test_a_retry_after_a_clean_up_asks_what_it_has_undone(self) -> None:
        stages = [{"name": "setup", "shell": "true"},
                  {"name": "work", "after": ["setup"], "shell": "test $CLUSTER_ATTEMPT = 3"},
                  {"name": "clean", "after": ["work"], "when": "ended", "shell": "true"}]
        job = self.cluster("submit", "--wait", "-", input=json.dumps({"name": "undone", "stage": stages})).stdout.strip()
        for choice, code, setups in ("Keep them", 1, 1), ("Run all stages again", 0, 2):
            self.log_in("local", "jobs/" + job)
            self.page.click_text("Retry")
            self.page.see("clean may have undone")
            self.page.click(f"//dialog//option[contains(., '{choice}')]")
            self.page.click("dialog .primary")
            self.page.see("undone continues.")
            self.assertEqual(self.cluster("wait", job).returncode, code)
            self.assertEqual(sum(".setup." in task["id"] for task in self.cluster.tasks(job)), setups)

    def test_the_overview_tells_reserved_from_used_memory(self) -> None:
        self.log_in("victor", "")
        row = "//table[@class='utilization']//tr[contains(th, 'emory')]"
        self.page.find(row + "[td[1]/text()='128 MB'][td[2]/text()!='128 MB'][td[2]/div][td[3]/div]")

    def connect(self) -> None:
        self.page.click("input[name=reader]")  # Otherwise, the text is only on a canvas.
        self.page.click_text("Connect")
        self.page.see("Terminal in web.1")

    def test_a_terminal_runs_a_shell_until_its_page_is_left(self) -> None:
        page = self.page
        self.log_in("local", "services/web")
        if not page.run("return import('/ui/xterm/modules.js').then(all => Object.keys(all.default).length)"):
            self.skipTest("built without node-xterm")
        page.click_text("Terminal")
        self.connect()
        page.press(*r"printf '<b>\303\251%s\n' $((6*7))", "Enter")
        page.see("<b>é42")
        rows = "return document.querySelector('.xterm-accessibility-tree').children.length"
        before = page.run(rows)
        page.resize(1280, 1100)
        page.until(lambda: bool(page.run(rows) > before), "larger terminal")
        page.press(*"echo rows=$(stty size); exit 3", "Enter")
        page.see(f"rows={page.run(rows)} ")
        page.see("exited with code 3")
        page.click_text("Connect")
        page.see("Terminal in web.1")
        page.press("Shift+Tab")
        self.assertIsNone(page.run("return document.activeElement.closest('.screen')"))
        page.click_text("Disconnect")
        page.see("Disconnected.")

        [task] = self.cluster.running("web.1")
        page.open(f"{self.url}tasks/{task['framework']}/{task['id']}/terminal")
        self.connect()
        file = pathlib.Path(self.cluster.base, "pid")
        page.press(*f"echo $$ >{file}", "Enter")
        pid = until(lambda: file.exists() and file.read_text().strip(), 30, "the shell's pid")
        self.assertTrue(alive(pid))
        page.click_text("Jobs")
        until(lambda: not alive(pid), 30, "the shell ends")
        self.assertEqual(page.errors(), [])

    def test_a_fifth_terminal_is_refused(self) -> None:
        self.log_in("local", "services/web/terminal")
        self.addCleanup(self.page.call, "POST", "/refresh")
        for _ in range(4):  # The terminal of another tab holds such a lock.
            self.page.run("navigator.locks.request('terminal', {mode: 'shared'}, () => new Promise(() => {}))")
        self.page.click_text("Connect")
        self.page.see("This browser has 4 terminals open")

    def test_a_viewer_gets_no_terminal_and_no_secrets(self) -> None:
        self.log_in("victor", "services/web/terminal")
        self.page.see("You lack the permission “exec”")
        self.page.click("//ul[@aria-label='Access']//a[.='Secrets']")
        self.page.see("You lack the permission “secrets”")

    def test_a_secret_is_stored_and_removed(self) -> None:
        self.log_in("local", "secrets")
        self.page.type("#secret-name", "db/password")
        self.page.type("#secret-value", "é\nb")
        self.page.click_text("Store")
        self.page.click("dialog .primary")
        self.page.find("//tr[th='db/password'][td='4 B']")
        self.assertEqual(self.page.run("return document.querySelector('#secret-value').value"), "")
        self.page.click_text("Remove")
        self.page.click("dialog .danger")
        self.page.see("There is no secret yet.")
        self.assertEqual(self.page.errors(), [])


if __name__ == "__main__":
    browser.enter_own_network()
    unittest.main()

"""Pages show the cause of trouble without a click, and offer the way out.

With CLUSTER_PICTURES=DIRECTORY, it writes screenshots for a laptop and a phone.
"""

import os
import pathlib
import sys
import unittest

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))

import browser
from harness import Cluster, until  # type: ignore[import]

PICTURES = os.environ.get("CLUSTER_PICTURES")
SHOP = """name = "shop"
kind = "service"
shell = "%s"
deployment = { healthy_for = "100ms", failures_max = 3, rollback = false }
checks = [{ kind = "command", purpose = "readiness", command = ["%s"], interval = "1s" }]
"""
SWEEP = """name = "sweep"
inputs = ["é.csv", "<b>bad", "c.csv"]
running_max = 1
shell = 'case $CLUSTER_INPUT in *bad) echo diverged >&2; exit 1;; esac; echo "score of $CLUSTER_INPUT" | tee $CLUSTER_RESULT'
"""
GRAPH = """name = "release"
stage = [{ name = "build", shell = "exec sleep 1000" }, { name = "publish", after = ["build"], shell = "true" },
         { name = "tidy", after = ["build"], when = "ended", shell = "exec sleep 1000" }]
"""
PLAIN_LINKS = """return [...document.querySelectorAll('main a:not(.button)')].filter((link) =>
    [...link.parentNode.childNodes].some((node) => node.nodeType === Node.TEXT_NODE && node.data.trim()) &&
    getComputedStyle(link).textDecorationLine !== 'underline').map((link) => link.outerHTML)"""


@unittest.skipIf(browser.missing(), browser.missing())
class Causes(unittest.TestCase):
    cluster: Cluster
    page: browser.Browser
    url: str

    @classmethod
    def setUpClass(cls) -> None:
        cls.cluster = Cluster("--masters", "1", "--agents", "1")
        cls.addClassCleanup(cls.cluster.remove)
        arguments = cls.cluster.daemons()["master-1"]["arguments"]
        cls.url = f"http://{arguments[arguments.index('--http') + 1]}/ui/"
        cls.page = browser.Browser()
        cls.addClassCleanup(cls.page.close)

    def inspect(self, name: str) -> None:
        """Checks that links in text are underlined, and that the page fits both screens."""
        self.assertEqual(self.page.run(PLAIN_LINKS), [])
        for width, height in ((390, 1300), (1366, 950)):
            self.page.resize(width, height)
            if PICTURES:
                self.page.screenshot(f"{PICTURES}/{name}-{width}.png")
            self.assertLessEqual(self.page.run("return document.documentElement.scrollWidth"), width)
        self.assertEqual(self.page.errors(), [])

    def see_state(self, tone: str, text: str) -> None:
        self.page.find(f"//h1/following-sibling::*[@class='badge {tone}'][.='{text}']")

    def test_a_failed_deployment_shows_its_cause_and_is_rolled_back(self) -> None:
        page = self.page
        self.cluster("deploy", "--wait", "-", input=SHOP % ("exec sleep 1000", "true"), check=True)
        self.addCleanup(self.cluster, "kill", "--wait", "shop")
        self.addCleanup(page.open, "about:blank")
        self.assertEqual(self.cluster("deploy", "--wait", "-", input=SHOP % ("echo no database; echo deprecated >&2; exit 3", "false")).returncode, 1)
        page.open(self.url)
        page.find("//ul[@class='failures'][count(li[a='shop'])=1]/li[a='shop'][contains(span, 'failures')]")
        page.type("#finder input", "shop")
        page.find("//ul[@id='found'][li/span='shop.1'][li/span='shop.2']")
        self.inspect("overview")
        page.open(self.url + "services/shop")
        banner = "//*[@class='callout bad'][strong='The deployment of version 2 failed']"
        page.find(banner + "[normalize-space(pre)='no database deprecated']")
        page.click_text("What would help?")
        page.find("//ul[@class='points']//a[starts-with(@href, '/ui/tasks/jobs/shop.2.')]")
        self.assertNotIn("cluster logs", page.text())
        self.inspect("deployment")
        page.click(banner + "/button[.='Roll back']")
        page.click("dialog .primary")
        page.until(lambda: bool(page.run("return !document.querySelector('.callout.bad')")), "healthy service", 30)
        self.assertEqual([(row["version"], row["ready"]) for row in self.cluster.json("services")], [(1, 1)])

    def test_an_open_dialog_does_not_undo_a_later_deployment(self) -> None:
        def deploy(seconds: int) -> None:
            file = SHOP.replace("shop", "till") % (f"exec sleep {seconds}", "true")
            self.cluster("deploy", "--wait", "-", input=file, check=True)

        deploy(1001)
        self.addCleanup(self.cluster, "kill", "--wait", "till")
        self.addCleanup(self.page.open, "about:blank")
        deploy(1002)
        self.page.open(self.url + "services/till")
        self.page.click_text("Versions")
        self.page.click_text("Roll back")
        deploy(1003)
        self.page.click("dialog .primary")
        self.page.find("//dialog[contains(., 'revision')]")
        self.assertEqual([error for error in self.page.errors() if "412" not in error], [])
        self.assertEqual([row["version"] for row in self.cluster.json("services")], [3])

    def test_the_dialogs_of_an_idle_agent_name_its_files(self) -> None:
        self.cluster("run", "--output", "o", "--", "touch", "o", check=True)
        self.addCleanup(self.page.open, "about:blank")
        for button in "Drain", "Declare gone":
            self.page.open(self.url + "agents/" + self.cluster.json("agents")[0]["id"])
            self.page.click_text(button)
            self.page.find("//dialog[contains(., 'the outputs')]")
        self.assertEqual(self.page.errors(), [])

    def test_an_agent_with_a_needed_volume_offers_to_move_it(self) -> None:
        self.cluster("deploy", "--wait", "-", input=SHOP.replace('"shop"', '"notes"') % ("exec sleep 1000", "true")
                     + 'volumes = ["pages:data"]', check=True)
        self.addCleanup(self.cluster, "kill", "--wait", "notes")
        self.addCleanup(self.page.open, "about:blank")
        for button, text in ("Declare gone", "pages of notes"), ("Move volumes", "volume pages"):
            self.page.open(self.url + "agents/" + self.cluster.json("agents")[0]["id"])
            self.page.click_text(button)
            self.page.find(f"//dialog[contains(., '{text}')]")
        self.assertEqual(self.page.errors(), [])

    def test_a_pending_service_says_why_without_a_click(self) -> None:
        self.cluster("deploy", "--force", "-", input='name = "huge"\nkind = "service"\nshell = "true"\ncpus = 5000', check=True)
        self.addCleanup(self.cluster, "kill", "--wait", "huge")
        self.addCleanup(self.page.open, "about:blank")
        until(lambda: "the largest agent has" in self.cluster("why", "huge").stdout, 30, "it has a reason")
        self.page.open(self.url + "services/huge")
        self.page.find("//*[strong='Why it is pending'][contains(ul, 'the largest agent has')]")
        self.inspect("pending")

    def test_a_sweep_has_inputs_logs_and_results(self) -> None:
        job = self.cluster.submit(SWEEP)
        until(lambda: self.cluster.job(job)["state"] in ("failed", "succeeded"), 30, "it ends")
        self.page.open(self.url + "jobs/" + job)
        self.page.see("sweep (input <b>bad) failed with exit code 1")
        self.page.find("//tr[th/a='sweep (input é.csv)']")
        self.inspect("sweep")
        self.page.click_text("Results")
        self.page.find("//tr[td='é.csv'][contains(td/pre, 'score of é.csv')]")
        self.inspect("results")
        self.page.click("//main//a[.='Logs']")
        self.page.find("//*[@aria-label='Log lines'][contains(., 'diverged')][contains(., 'score of é.csv')]")
        self.inspect("logs")
        self.page.click_text("Timeline")
        self.page.see("main: <b>bad")

    def test_a_batch_is_held_throttled_and_resumed(self) -> None:
        gate = pathlib.Path(self.cluster.base, "gate")
        job = self.cluster.submit(f'name = "slow"\narray = "1-3"\nrunning_max = 1\nshell = "until [ -e {gate} ]; do sleep 0.2; done"')
        self.addCleanup(gate.touch)
        self.page.open(self.url + "jobs/" + job)
        self.page.click_text("Hold")
        self.see_state("wait", "held")
        self.page.click_text("Throttle")
        self.page.run("document.querySelector('dialog input').select()")
        self.page.press("2", "Enter")
        self.page.see("at most 2 tasks at once")
        self.inspect("held")
        self.page.click_text("Resume")
        until(lambda: len(self.cluster.running(job)) == 2, 30, "two tasks run")

    def test_work_that_never_began_is_skipped_and_not_red(self) -> None:
        job = self.cluster.submit(GRAPH)
        follower = self.cluster.submit(f'name = "announce"\nshell = "true"\nafter_jobs = ["{job}"]')
        until(lambda: self.cluster.running(job), 30, "it runs")
        self.page.open(f"{self.url}jobs/{job}?stage=1")
        self.page.click_text("Stop")
        self.page.see("Its clean-up stages still run.")
        self.page.click("dialog .danger")
        self.page.see("skipped because the job was stopped")
        self.inspect("stages")
        self.page.click_text("Abort")
        self.page.click("dialog .danger")
        self.see_state("calm", "stopped")
        self.page.open(self.url + "jobs/" + follower)
        self.see_state("calm", "skipped")
        self.assertIsNone(self.page.run("return document.querySelector('.callout.bad')"))
        self.page.click_text("Overview")
        self.page.see("Needs attention")
        self.assertNotIn(follower, self.page.text())

    def test_a_truncated_list_gives_the_total(self) -> None:
        job = self.cluster.submit('name = "huge"\narray = "1-30000"\nresources = "cpus:1000"\nshell = "true"')
        self.addCleanup(self.cluster, "kill", "--wait", job)
        self.page.open(self.url + "tasks?job=" + job)
        self.page.see("of 30000 waiting tasks are listed")

    def test_a_hung_schedule_is_not_green(self) -> None:
        self.cluster.submit('name = "backup"\nschedule = "every 1s"\nshell = "exec sleep 1000"')
        self.addCleanup(self.cluster, "kill", "backup")
        self.addCleanup(self.cluster, "schedules", "remove", "backup")
        until(lambda: self.cluster.json("schedules")[0]["skipped"] > 1, 30, "runs are skipped")
        self.page.open(self.url)
        self.page.click_text("schedule backup")
        self.page.find("//tr[th/a='backup']//*[@class='badge wait'][.='overdue']")
        self.page.find(".calendar")
        self.inspect("schedule")
        self.page.click_text("Show the run")
        self.page.see("exec sleep 1000")


if __name__ == "__main__":
    browser.enter_own_network()
    unittest.main()

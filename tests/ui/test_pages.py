"""The pages with a large invented cluster: how quickly they react, and what they do with hostile texts."""

import unittest
import urllib.parse

import browser
import mock_server
from mock_batches import LOOP, PIPELINE, TANGLE
from mock_data import HOSTILE

SHOWN = HOSTILE.replace("\u202e", "\ufffd")  # This character would turn the text after it around.


@unittest.skipIf(browser.missing(), browser.missing())
class Pages(unittest.TestCase):
    page: browser.Browser
    server: mock_server.Server

    @classmethod
    def setUpClass(cls) -> None:
        cls.server = mock_server.start(agents=10_000, tasks=100_000)
        cls.addClassCleanup(cls.server.shutdown)
        cls.page = browser.Browser()
        cls.addClassCleanup(cls.page.close)

    def open(self, *path: str) -> None:
        self.page.open(
            "/".join([self.server.url, "ui", *[urllib.parse.quote(part, "") for part in path]])
        )

    def work(self) -> float:
        """Returns the seconds of processor time that the page has used, which do not depend on other processes."""
        values = self.page.devtools("Performance.getMetrics")["metrics"]
        return float(next(one["value"] for one in values if one["name"] == "TaskDuration"))

    def test_a_key_press_is_answered_within_100_ms(self) -> None:
        self.page.devtools("Performance.enable", timeDomain="threadTicks")
        self.open("tasks")
        self.page.see("of 100,000 tasks")
        self.page.click("main input[type=search]")
        keys = "executor 1234"
        before = self.work()
        self.page.press(*keys)
        self.page.see("executor 12340")
        self.assertLess((self.work() - before) / len(keys), 0.1)

        self.open()
        self.page.see("Point at an agent")  # All 10,000 agents are drawn.
        self.page.run("document.querySelector('canvas').focus()")
        before = self.work()
        self.page.press(*["ArrowRight"] * 10)
        self.page.see("r000-n09.example.org: active")
        self.assertLess((self.work() - before) / 10, 0.1)
        self.page.press("Enter")
        self.page.see("Declare gone")
        self.assertEqual(self.page.errors(), [])

    def test_reserved_used_and_reclaimed_stand_side_by_side(self) -> None:
        agent = next(row for row in self.server.data.agents if row["cpus_used"] == 4)
        self.open("agents", agent["id"])
        self.page.see("Reserved\tUsed\tReclaimed")
        self.page.find("//tr[td[1]/text()='4'][td[2]/text()='3'][td[3]/text()='1'][contains(., '2 reclaimable')]")

    def test_the_keyboard_is_enough(self) -> None:
        self.open()
        self.page.see("Needs attention")
        self.page.press("Tab", "Enter")  # The first link skips the navigation.
        self.assertEqual(self.page.run("return document.activeElement.id"), "main")
        self.page.press("Control+k", *"nightly-report-0002")
        self.page.see("succeeded")
        self.page.press("Enter")
        self.page.see("python3 /srv/wordcount.py map")
        self.assertEqual(
            self.page.run("return document.activeElement.textContent"), "nightly-report"
        )  # The heading.

    def test_the_stages_of_a_batch_lead_to_their_tasks(self) -> None:
        self.open("jobs", PIPELINE)
        self.page.see("failed, 3 of 4 tasks")
        # The Tab key reaches the failed stage, and the arrow keys the others.
        self.page.run("document.querySelector('.graph [tabindex=\"0\"]').focus()")
        focused = "return document.activeElement.querySelector('.name').textContent"
        self.assertEqual(self.page.run(focused), "train")
        self.page.press("ArrowRight")
        self.assertIn(self.page.run(focused), ("publish", "tidy"))
        self.page.press("ArrowLeft", "Enter")
        self.page.see("after clean and check")
        self.page.see("stage: train")
        self.page.see("5 tasks")  # One of the four was tried twice.
        self.page.click_text("Timeline")
        self.page.find("//*[contains(@aria-label, 'attempt 2: failed with exit code 2')]")
        self.page.click("//li[contains(., 'train.2')]/a")
        self.page.see("The task failed")
        self.assertEqual(self.page.errors(), [])

    def test_a_thousand_stages_stay_usable(self) -> None:
        self.page.devtools("Performance.enable", timeDomain="threadTicks")
        self.open("jobs", TANGLE)
        self.page.see("step-999")
        self.assertLess(self.work(), 3)
        self.page.run("document.querySelector('.graph [tabindex=\"0\"]').focus()")
        before = self.work()
        self.page.press(*["ArrowRight"] * 10, "Enter")
        self.page.see("for each task")
        self.assertLess((self.work() - before) / 11, 0.1)

        self.open("jobs", LOOP)
        self.page.click("//a[contains(., 'part-… (499)')]")
        self.page.see("python3 /srv/part-050.py")  # The first that has failed.
        self.page.click("//a[starts-with(., 'part-498')]")
        self.page.see("python3 /srv/part-498.py")
        self.assertEqual(self.page.errors(), [])

    def test_the_timeline_of_a_large_job_says_what_it_leaves_out(self) -> None:
        job = max(
            (row for row in self.server.data.jobs if row["kind"] == "batch"),
            key=lambda row: int(row["tasks"]),
        )
        self.page.open(f"{self.server.url}/ui/jobs/{job['id']}?show=timeline")
        self.page.see("Shows the latest 500 tasks and those that run longest.")
        self.page.see("others are left out")

    def test_a_failed_batch_is_retried(self) -> None:
        job = next(row for row in self.server.data.jobs if row["state"] == "failed")
        self.open("jobs", job["id"])
        self.page.click_text("Retry")
        self.page.see("What has not succeeded runs again")
        self.page.click("dialog .primary")
        self.page.see("continues.")
        self.page.find("//h1/following-sibling::*[.='active']")

    def test_the_calendar_of_schedules_leads_to_the_jobs_of_runs(self) -> None:
        self.open("schedules")
        self.page.see("tick: ")  # Many runs share a line.
        self.page.click("//tr[contains(., 'backup')]/th/a")
        self.page.see("Runs of backup")
        self.page.until(lambda: "tick: " not in self.page.text(), "page without other schedules")
        self.page.click("//*[contains(@class, 'calendar')]//a[contains(., 'backup, failed')]")
        self.page.see("Retry")
        self.page.click_text("backup")  # The schedule of the run.
        self.page.click_text("Pause")
        self.page.click("dialog .primary")
        self.page.see("backup is paused.")
        self.page.see("Resume")
        self.assertEqual(self.page.errors(), [])

    def test_a_deployment_is_promoted(self) -> None:
        self.open("services")
        self.page.click_text("Being deployed")
        self.page.see("6 of 6 ready, 1 of them new")
        self.page.click_text("checkout")
        self.page.see("Batch 1 of 3")
        self.page.click_text("Promote")
        self.page.see("Version 5 replaces the remaining instances.")
        self.page.click("dialog .primary")
        self.page.see("The deployment of checkout continues.")
        self.assertEqual(self.page.errors(), [])

    def test_the_graph_of_services_shows_connections_and_errors(self) -> None:
        self.open("services")
        self.page.see("120,345 connections")
        self.page.see("17 failed of 8,211")
        self.page.see("on 200 of 10,000 agents")
        self.assertEqual(self.page.errors(), [])

    def test_a_failed_version_is_deployed_again_only_with_a_warning(self) -> None:
        self.open("services", "search")
        self.page.click_text("Versions")
        self.page.click_text("Try again")
        self.page.see("Version 5 failed when it was deployed (3 instances of it failed)")
        self.page.press("Escape")

    def test_a_version_that_is_being_deployed_can_be_replaced(self) -> None:
        self.open("services", "checkout")
        self.page.see("Batch 1 of 3")
        self.page.click_text("Deploy a new version")
        value = "return document.querySelector('#file').value"
        self.page.until(lambda: '"name"' in self.page.run(value), "the file of the version")

    def test_services_that_need_attention_come_first(self) -> None:
        self.open()
        self.page.see("All 40 services")
        first = "return document.querySelector('main section li a').textContent"
        self.assertEqual(self.page.run(first), "search")
        # The longest label leaves the bar beside it free.
        gap = """
            const row = document.querySelector('.service-list li');
            const [label, bar] = ['.badge', '.progress'].map((one) => row.querySelector(one));
            label.textContent = 'deployment failed';
            return bar.getBoundingClientRect().left - label.getBoundingClientRect().right;"""
        self.assertGreater(self.page.run(gap), 0)

    def test_a_new_version_begins_with_the_current_values(self) -> None:
        self.page.open(f"{self.server.url}/ui/deploy?service=shop")
        self.page.until(
            lambda: '"name"' in self.page.run("return document.querySelector('#file').value"),
            "the file of the current version",
        )
        self.page.click_text("Form", "button")
        value = "return document.querySelector('#field-command').value"
        self.page.until(lambda: bool(self.page.run(value)), "the current command")
        self.page.click_text("Job file", "button")
        self.assertIn('"scaling"', self.page.run("return document.querySelector('#file').value"))

    def test_output_is_followed_without_a_gap(self) -> None:
        task = next(row for row in self.server.data.tasks if row["state"] == "running")
        self.open("tasks", task["framework"], task["id"])
        self.page.see("Following the output.")
        lines = (  # The output may begin inside a line, which then counts as -1.
            "return document.querySelector('[role=log]').innerText.split('\\n')"
            ".filter(Boolean).map(line => Number(line.match(/^line (\\d+):/)?.[1] ?? -1))"
        )

        def begins_with_the_first() -> bool:
            if self.page.run(lines)[0] == 0:
                return True
            # The response to the previous click may have removed the button by now.
            self.page.run("[...document.querySelectorAll('button')]"
                          ".find(one => one.innerText.includes('Show earlier output') && one.checkVisibility())?.click()")
            return False

        self.page.until(begins_with_the_first, "first line")
        self.page.until(lambda: bool(self.page.run(lines)[-1] > 2001), "new output")
        numbers = self.page.run(lines)
        self.assertEqual(numbers, list(range(len(numbers))))

    def test_the_plan_is_shown_before_a_service_is_deployed(self) -> None:
        self.open("deploy")
        self.page.type("#field-name", "shop")
        self.page.type("#field-image", "nginx:1.25")
        self.page.press("Enter")
        self.page.see("1 instance starts, 1 ends")
        self.page.see(SHOWN)
        self.page.click_text("Deploy", "button")
        self.page.see("shop is being deployed.")
        self.page.click_text("Scale")
        self.page.run("document.querySelector('dialog input').select()")
        self.page.press("9", "Enter")
        self.page.see("scaled from 3 to 9")
        self.assertEqual(self.page.errors(), [])

    def test_somebody_asks_why_a_task_waits(self) -> None:
        task = next(row for row in self.server.data.tasks if row["state"] == "waiting")
        self.open("tasks", task["framework"], task["id"])
        self.page.click_text("What would help?")
        self.page.see("reactivate agent a-17")
        self.page.see(SHOWN)

    def test_rights_are_checked_and_taken(self) -> None:
        self.open("permissions", "check")
        self.page.type("#field-principal", "bob")
        self.page.press("Enter")
        self.page.see('bob lacks the right "run"')
        self.open("permissions")
        self.page.click("//tr[contains(., 'ci')]//button[.='Remove']")
        self.page.click("dialog .danger")
        self.page.see("ci has lost these permissions.")
        self.page.see("4 grants")
        self.assertEqual(self.page.errors(), [])

    def test_hostile_texts_stay_text(self) -> None:
        data = self.server.data
        task = next(row for row in data.tasks if row["name"] == HOSTILE)
        job = next(row for row in data.jobs if row["name"] == HOSTILE)
        places = [
            ("jobs",),
            ("jobs", job["id"]),
            ("jobs", PIPELINE),
            ("schedules",),
            ("tasks", task["framework"], task["id"], "settings"),
            ("audit",),
            ("services", "checkout"),
            ("services", "checkout", "versions"),
            ("services", "checkout", "terminal"),
            ("permissions",),
            ("permissions", "tokens"),
            ("tasks", task["framework"], task["id"]),
            ("tasks", task["framework"], task["id"], "files"),
        ]
        for place in places:
            with self.subTest(place=place):
                self.open(*place)
                self.page.see(SHOWN)
                self.assertIsNone(self.page.run("return window.hacked ?? null"))
                self.assertEqual(
                    self.page.run(
                        "return document.querySelectorAll('img[src=x], main script').length"
                    ),
                    0,
                )
                self.assertEqual(self.page.errors(), [])
        self.page.open(f"{self.server.url}/ui/jobs/{PIPELINE}?stage=2")
        result = "return document.querySelector('.stage pre').textContent"
        self.page.until(lambda: bool(self.page.run(result) == SHOWN), "result of the stage")
        self.assertIsNone(self.page.run("return window.hacked ?? null"))


if __name__ == "__main__":
    browser.enter_own_network()
    unittest.main()

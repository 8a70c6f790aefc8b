#!/usr/bin/env python3
"""The web API of a real cluster, as a browser uses it."""
from __future__ import annotations

import http.client
import json
import ssl
import subprocess
import unittest
import urllib.parse
from dataclasses import dataclass
from typing import Any

from harness import HAS_ADAPTERS, PROGRAM, STRANGER, Cluster, ClusterTest, until
from oidc_provider import Provider

CHANGE = {"X-Cluster-Request": "1"}


@dataclass
class Response:
    status: int
    headers: list[tuple[str, str]]
    text: str

    def header(self, name: str) -> str:
        return next((value for one, value in self.headers if one.lower() == name.lower()), "")


class Browser:
    """Keeps cookies, and sends one request after another."""

    def __init__(self, address: str, tls: ssl.SSLContext | None = None, is_owner: bool = True) -> None:
        self.address = address
        self.headers = {} if is_owner else STRANGER
        self.tls = tls
        self.cookies: dict[str, str] = {}

    def request(self, method: str, path: str, body: str | None = None,
                headers: dict[str, str] | None = None) -> Response:
        connection = (http.client.HTTPSConnection(self.address, timeout=60, context=self.tls)
                      if self.tls else http.client.HTTPConnection(self.address, timeout=60))
        cookies = "; ".join(f"{name}={value}" for name, value in self.cookies.items())
        connection.request(method, path, body, {"Cookie": cookies, **self.headers, **(headers or {})})
        received = connection.getresponse()
        response = Response(received.status, received.getheaders(), received.read().decode())
        connection.close()
        for name, value in response.headers:
            if name == "Set-Cookie":
                key, _, rest = value.partition("=")
                self.cookies[key] = rest.partition(";")[0]
        return response

    def get(self, path: str, status: int = 200) -> Any:
        response = self.request("GET", "/cluster/v1/" + path)
        assert response.status == status, f"{path}: {response.status} {response.text}"
        return json.loads(response.text)

    def post(self, path: str, body: str = "", status: int = 200) -> Any:
        response = self.request("POST", "/cluster/v1/" + path, body, CHANGE)
        assert response.status == status, f"{path}: {response.status} {response.text}"
        return json.loads(response.text)


def address_of(cluster: Cluster, master: str = "master-1") -> str:
    arguments: list[str] = cluster.daemons()[master]["arguments"]
    return arguments[arguments.index("--http") + 1]


def restart_master(test: unittest.TestCase, cluster: Cluster, *more: str) -> subprocess.Popen[bytes]:
    """Starts the only master again, with more options."""
    cluster.kill("master-1")
    arguments = cluster.daemons()["master-1"]["arguments"]
    path = cluster.directory + "/log/master-1.log"
    with open(path, "ab") as log:
        master = subprocess.Popen([PROGRAM, *arguments, *more], stderr=log)
    test.addCleanup(master.wait)
    test.addCleanup(master.kill)

    def leads() -> bool:
        if master.poll() is not None:
            with open(path, encoding="utf-8", errors="replace") as said:
                raise AssertionError(f"it exited with {master.returncode}:\n{said.read()[-3000:]}")
        return cluster("status", "--wait", "1s").returncode == 0
    until(leads, 30, "the master leads again")
    return master


class WebTest(ClusterTest):
    """Before there are permissions, everybody on this machine may do everything."""

    def setUp(self) -> None:
        # Waits until the state can have an audit trail, about a second after the first start.
        self.cluster("roles", "web", "--weight", "1", check=True)
        self.browser = Browser(address_of(self.cluster))

    def test_a_job_and_its_output(self) -> None:
        browser = self.browser
        job = {"name": "hello", "shell": "printf 'one\\nzwei \u00e4\\n'; sleep 300", "cpus": 0.1}
        name = browser.post("jobs", json.dumps(job))["id"]
        tasks = until(lambda: browser.get(f"tasks?job={name}&state=running")["rows"], 30, "it runs")
        path = f"tasks/{tasks[0]['framework']}/{tasks[0]['id']}"
        part = until(lambda: browser.get(path + "/output")["data"], 30, "it writes")
        self.assertEqual(part, "one\nzwei \u00e4\n")
        last = browser.get(path + "/output?offset=-3")
        self.assertEqual((last["data"], last["end"]), ("\u00e4\n", 12))
        names = [file["name"] for file in browser.get(path + "/files")["entries"]]
        self.assertIn("stdout", names)
        self.assertEqual(browser.request("GET", f"/cluster/v1/{path}/download?path=stdout").text,
                         "one\nzwei \u00e4\n")
        outside = browser.request("GET", f"/cluster/v1/{path}/files?path=../..")
        self.assertIn(outside.status, (400, 404), outside.text)
        self.assertEqual(browser.get(path)["spec"]["command"], job["shell"])
        self.assertGreater(browser.get(path + "/usage")["memory_bytes"], 0)
        self.assertEqual(browser.get(f"jobs/{name}")["stages"][0]["launched"], 1)
        self.assertEqual(browser.get("overview")["agents"]["connected"], 1)

        browser.post(path + "/kill")
        browser.post(f"jobs/{name}/stop")
        # If its task has ended by then, the job has failed already.
        until(lambda: browser.get(f"jobs/{name}")["state"] in ("failed", "stopped"), 30, "it stops")
        until(lambda: browser.get("audit?search=kill%20task")["rows"], 30, "the kill is recorded")

    def test_batches_and_schedules(self) -> None:
        browser = self.browser
        flag = self.cluster.base + "/flag"
        command = f"test -e {flag} && echo 7 > $CLUSTER_RESULT"
        file = {"name": "flaky", "shell": command, "cpus": 0.1}
        job = browser.post("jobs", json.dumps(file))["id"]
        until(lambda: browser.get(f"jobs/{job}")["state"] == "failed", 30, "it fails")
        with open(flag, "w", encoding="utf-8"):
            pass

        def is_retried() -> bool:
            retry = browser.request("POST", f"/cluster/v1/jobs/{job}/retry", headers=CHANGE)
            return retry.status == 200
        until(is_retried, 30, "the masters know retries")
        until(lambda: browser.get(f"jobs/{job}")["state"] == "succeeded", 30, "it succeeds")
        stage = browser.get(f"jobs/{job}")["stages"][0]
        self.assertEqual((stage["outcome"], stage["result"]), ("succeeded", "7\n"))
        task = browser.get(f"tasks?job={job}&state=finished")["rows"][0]
        path = f"tasks/{task['framework']}/{task['id']}"
        self.assertEqual(browser.get(path)["result"], "7\n")

        file = {"name": "nightly", "schedule": "0 2 * * *", "shell": "true", "cpus": 0.1}
        self.assertEqual(browser.post("jobs", json.dumps(file)), {"schedule": "nightly"})
        schedule = browser.get("schedules?name=nightly")["rows"][0]
        self.assertEqual((len(schedule["coming"]), schedule["coming"][0]), (50, schedule["next"]))
        browser.post("schedules/nightly/run")
        until(lambda: browser.get("schedules?last_state=succeeded")["rows"], 30, "a run")
        browser.post("schedules/nightly/remove")

    def test_changes(self) -> None:
        cursor = self.browser.get("changes?cursor=now")["cursor"]
        job = self.browser.post("jobs", 'name = "quick"\nshell = "true"')["id"]

        def changed() -> list[str]:
            after = urllib.parse.quote(cursor, safe="")
            return [row["key"] for row in self.browser.get("changes?cursor=" + after)["rows"]]
        until(lambda: job in changed(), 30, "the job is among the changes")

        connection = http.client.HTTPConnection(self.browser.address, timeout=60)
        self.addCleanup(connection.close)
        connection.request("GET", "/cluster/v1/events", headers={"Last-Event-ID": cursor})
        stream = connection.getresponse()
        lines = iter(stream.readline, b"")
        data = next(line for line in lines if line.startswith(b"data: "))
        self.assertIn("rows", json.loads(data[len(b"data: "):]))

    def test_wrong_requests_say_what_is_right(self) -> None:
        browser = self.browser
        self.assertIn("X-Cluster-Request", browser.request("POST", "/cluster/v1/jobs", "{}").text)
        self.assertIn("nothing to run", browser.post("jobs", '{"name": "x"}', 400)["error"])
        self.assertIn("no field 'x'", browser.get("tasks?x=1", 400)["error"])
        self.assertIn("rows", browser.get("tasks?_=1"))
        self.assertIn("no agent", browser.post("agents/nobody/drain", status=404)["error"])
        browser.get("nothing", 404)

    def test_foreign_pages_are_refused(self) -> None:
        for headers in ({"Origin": "http://evil.example"}, {"Host": "evil.example"},
                        {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "no-cors"}):
            for path in ("/state?jsonp=steal", "/cluster/v1/tasks", "/metrics"):
                self.assertEqual(self.browser.request("GET", path, headers=headers).status, 403)

    def test_unchanged_lists_are_not_sent_again(self) -> None:
        def is_unchanged() -> bool:
            tag = self.browser.request("GET", "/cluster/v1/roles").header("ETag")
            again = self.browser.request("GET", "/cluster/v1/roles", headers={"If-None-Match": tag})
            return again.status == 304
        until(is_unchanged, 30, "the list stays the same for a moment")

    def test_metrics(self) -> None:
        page = self.browser.request("GET", "/metrics")
        self.assertIn("\ncluster_master_agents_connected 1\n", page.text)
        families = [line.split()[2] for line in page.text.splitlines() if line.startswith("# TYPE")]
        self.assertEqual(len(families), len(set(families)), "each family is listed once")
        arguments = self.cluster.daemons()["agent-1"]["arguments"]
        agent = Browser(arguments[arguments.index("--http") + 1])
        self.assertIn("\ncluster_agent_", agent.request("GET", "/metrics").text)
        history = self.browser.get("metrics/history?names=cluster_http_connections")
        self.assertEqual([one["name"] for one in history["series"]], ["cluster_http_connections"])


class LoginTest(unittest.TestCase):
    def test_permissions_tokens_and_a_login_provider(self) -> None:
        cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(cluster.remove)
        provider = Provider(cluster.base, "cluster", "s\u00fc:ss")
        self.addCleanup(provider.close)
        secret = cluster.base + "/secret"
        with open(secret, "w", encoding="utf-8") as file:
            file.write(provider.secret + "\n")
        cluster("rights", "grant", "local", "admin", check=True)
        cluster("rights", "grant", "group:all readers", "viewer", check=True)
        oidc = ("--oidc-issuer", provider.issuer, "--oidc-client", "cluster", "--oidc-secret-file", secret)
        master = restart_master(self, cluster, *oidc)
        address = address_of(cluster)

        nobody = Browser(address, is_owner=False)
        self.assertEqual(nobody.get("session")["rights"], [])
        self.assertEqual(nobody.get("tasks", 401)["right"], "view")
        for path in ("/metrics", "/state", "/api/v1/scheduler") if HAS_ADAPTERS else ("/metrics",):
            self.assertEqual(nobody.request("GET", path).status, 401, path)
        self.assertEqual(nobody.request("GET", "/health").status, 200)

        with self.subTest("a token"):
            token = cluster("tokens", "make", "bob", "--group", "all readers", check=True).stdout.strip()
            bob = Browser(address, is_owner=False)
            bob.request("POST", "/cluster/v1/session", json.dumps({"token": token}), CHANGE)
            self.assertEqual(bob.get("session")["principal"], "bob")
            bob.get("tasks")
            self.assertEqual(bob.post("jobs", '{"name": "x", "shell": "true"}', 403)["right"], "run")
            bearer = {"Authorization": "Bearer " + token}
            self.assertEqual(nobody.request("GET", "/state" if HAS_ADAPTERS else "/metrics",
                                            headers=bearer).status, 200)
            bob.request("DELETE", "/cluster/v1/session", headers=CHANGE)
            bob.get("tasks", 401)

        with self.subTest("what somebody may not see answers like what does not exist"):
            self.compare_hidden_and_missing(cluster, address)

        with self.subTest("a login provider"):
            provider.claims = {"email": "carol@example.com", "email_verified": True}
            provider.info = {"groups": ["all readers", "others"]}
            carol = Browser(address, is_owner=False)
            carol.cookies["cluster-session"] = "cluster_an_oldone"
            carol.get("tasks", 401)
            start = carol.request("GET", "/cluster/v1/login")
            self.assertEqual(start.status, 303, start.text)
            back = urllib.parse.urlparse(provider.log_in(start.header("Location")))
            stolen = nobody.request("GET", f"{back.path}?{back.query}")
            self.assertIn("/ui/login?problem=", stolen.header("Location"))
            done = carol.request("GET", f"{back.path}?{back.query}")
            self.assertEqual(done.header("Location"), "/ui/", done.text)
            session = carol.get("session")
            self.assertEqual((session["principal"], session["groups"]),
                             ("carol@example.com", ["all readers", "others"]))
            carol.get("tasks")

        def browser_after_login(**claims: object) -> Browser:
            provider.claims, browser = claims, Browser(address, is_owner=False)
            back = urllib.parse.urlparse(provider.log_in(browser.request("GET", "/cluster/v1/login").header("Location")))
            browser.request("GET", f"{back.path}?{back.query}")
            return browser

        def name_after_login(**claims: object) -> str:
            return browser_after_login(**claims).get("session")["principal"]

        with self.subTest("the provider replaces its key"):
            for label in ({"kid": "1"}, {}):
                provider.replace_key(label)
                self.assertEqual(name_after_login(email="carol@example.com", email_verified=True), "carol@example.com")

        with self.subTest("a login does not take another user's name"):
            self.assertEqual(name_after_login(email="local"), "")
            self.assertEqual(name_after_login(email="carol@example.com"), "")
            for name in ("builder", "dave"):
                cluster("tokens", "make", name, check=True)
            master.kill()
            master.wait()
            restart_master(self, cluster, *oidc, "--oidc-name", "nick", "--oidc-local-users", "ann dave")
            names = [name_after_login(nick=name) for name in ("admin", "local", "builder", "dave", "fay", "fay")]
            self.assertEqual(names, ["", "", "", "dave", "fay", "fay"])

        with self.subTest("a session ends when its name becomes a local user's"):
            fay, gus = browser_after_login(nick="fay"), browser_after_login(nick="gus")
            cluster("tokens", "make", "fay", check=True)
            self.assertEqual([one.get("session")["principal"] for one in (fay, gus)], ["", "gus"])

    def compare_hidden_and_missing(self, cluster: Cluster, address: str) -> None:
        cluster("rights", "grant", "eve", "developer", "--job", "eve-*", check=True)
        root, eve = Browser(address), Browser(address)
        for browser, name in ((root, "local"), (eve, "eve")):
            token = cluster("tokens", "make", name, check=True).stdout.strip()
            browser.cookies["cluster-session"] = token
        job = cluster.submit('name = "vault"\nshell = "sleep 1000"\ncpus = 0.1')
        task = until(lambda: root.get(f"tasks?job={job}&state=running")["rows"], 30, "it runs")[0]
        place = f"{task['framework']}/{task['id']}"
        for method, path, hidden in (
                ("GET", "jobs/NAME", job), ("GET", "why/NAME", job), ("GET", "services/NAME", job),
                ("GET", "frameworks/NAME", task["framework"]), ("GET", "tasks/NAME", place),
                ("GET", "tasks/NAME/output", place), ("GET", "tasks/NAME/files", place),
                ("GET", "tasks/NAME/usage", place), ("GET", "tasks/NAME/download?path=x", place),
                ("POST", "tasks/NAME/kill", place), ("POST", "jobs/NAME/stop", job)):
            with self.subTest(path=path):
                answers = []
                missing = "vault-00000000" if hidden == job else "nothing"  # The advice depends on the name's form.
                for name in (hidden, "no/thing" if "/" in hidden else missing):
                    where = "/cluster/v1/" + path.replace("NAME", name)
                    answer = eve.request(method, where, headers=CHANGE)
                    text = answer.text
                    for part in (name, name.partition("/")[2] or name):
                        text = text.replace(part, "NAME")
                    answers.append((answer.status, text))
                self.assertEqual(answers[0], answers[1])
                self.assertGreaterEqual(answers[0][0], 400)
        self.assertEqual(eve.get("demand")["waiting"], [])
        self.assertEqual(eve.get("metrics/history?names=x", 403)["right"], "view")
        root.post(f"jobs/{job}/stop")

    def test_browsers_without_a_certificate_log_in(self) -> None:
        cluster = Cluster("--masters", "1", "--agents", "0")
        self.addCleanup(cluster.remove)
        restart_master(self, cluster, "--http-tls", "--http-login")
        certificates = cluster.directory + "/certs"
        tls = ssl.create_default_context(cafile=certificates + "/ca.pem")
        anybody = Browser(address_of(cluster), tls, is_owner=False)
        self.assertIn("others need a token", anybody.get("tasks", 401)["error"])

        cluster("rights", "grant", "local", "admin", check=True)
        cluster("rights", "grant", "bob", "viewer", check=True)
        self.assertEqual(anybody.get("tasks", 401)["right"], "view")
        token = cluster("tokens", "make", "bob", check=True).stdout.strip()
        login = anybody.request("POST", "/cluster/v1/session", json.dumps({"token": token}), CHANGE)
        self.assertIn("; Secure", login.header("Set-Cookie"))
        self.assertEqual(anybody.get("session")["principal"], "bob")
        anybody.get("tasks")

        owner = ssl.create_default_context(cafile=certificates + "/ca.pem")
        owner.load_cert_chain(certificates + "/client-local/cert.pem",
                              certificates + "/client-local/key.pem")
        self.assertEqual(Browser(address_of(cluster), owner).get("session")["principal"], "local")


class FollowerTest(ClusterTest):
    """Whichever master somebody opens, the leader serves the pages and their data."""
    up = ("--masters", "3", "--agents", "0")

    def test_followers_send_everybody_to_the_leader(self) -> None:
        leader = self.cluster.leader()
        follower = "master-1" if leader != "master-1" else "master-2"
        browser = Browser(address_of(self.cluster, follower))
        there = f"{address_of(self.cluster, leader)}/"

        def location(path: str) -> str:
            response = browser.request("GET", path, headers={"Accept": "text/html"})
            return response.header("Location") if response.status == 307 else ""
        until(lambda: location("/ui/jobs") == f"//{there}ui/jobs", 30, "the pages are the leader's")
        self.assertEqual(location("/cluster/v1/tasks?limit=1"),
                         f"http://{there}cluster/v1/tasks?limit=1")
        self.assertEqual(browser.request("GET", "/ui/main.js").status, 200)


class LogoutTest(ClusterTest):
    up = ("--masters", "3", "--agents", "0")

    def test_a_logout_at_a_follower_ends_the_session_or_says_that_it_could_not(self) -> None:
        self.cluster("rights", "grant", "local", "admin", check=True)
        self.cluster("rights", "grant", "bob", "viewer", check=True)
        leader = self.cluster.leader()
        follower, third = sorted({"master-1", "master-2", "master-3"} - {leader})
        at_leader, at_follower = (Browser(address_of(self.cluster, name), is_owner=False) for name in (leader, follower))

        def log_in() -> None:
            url = self.cluster("ui", "--print", "--user", "bob", check=True).stdout.strip()
            at_leader.request("GET", url[url.index("/cluster/v1/"):])
            at_leader.get("tasks")
            at_follower.cookies = dict(at_leader.cookies)

        log_in()
        self.assertEqual(at_follower.request("DELETE", "/cluster/v1/session", headers=CHANGE).status, 200)
        until(lambda: at_leader.request("GET", "/cluster/v1/tasks").status == 401, 10, "the session has ended")

        log_in()
        self.cluster.kill(leader)
        self.cluster.kill(third)
        refused = at_follower.request("DELETE", "/cluster/v1/session", headers=CHANGE)
        self.assertIn("the session has not ended", refused.text)
        self.assertEqual(at_follower.cookies, at_leader.cookies)


if __name__ == "__main__":
    unittest.main()

"""The permission `host`: what a developer's tasks may ask for."""
import http.server
import json
import pathlib
import socket
import sys
import threading
import unittest

import team_cluster
from harness import HAS_ADAPTERS, until

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tools/acceptance.d"))
from docker_setup import Registry  # noqa: E402

HOST_NETWORK = 'network.mode = "host"\n'


class HostPrivileges(team_cluster.TeamTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.carol = cls.invite("carol", "developer")

    def file(self, name, text):
        path = self.base / f"{name}.toml"
        path.write_text(f'name = "{name}"\n{text}')
        return path

    def service(self, name, more=""):
        return self.file(name, f'kind = "service"\nshell = "exec sleep 600"\n{more}')

    def denied(self, user, *arguments):
        errors = user.refused(*arguments)
        self.assertIn('lacks the right "host"', errors)
        return errors

    def test_default_settings_run_confined(self):
        marker = self.file("marker", "")
        script = ("--", "sh", "-c", f"id -u; test -e {marker} && echo visible || echo hidden")
        for user, *scope in (self.alice,), (self.carol, "--role", "team-c"), (self.admin, "--project", "shop"):
            user_id, seen = user("run", *scope, *script).stdout.split()
            self.assertNotEqual(user_id, "0")
            self.assertEqual(seen, "hidden")
        self.assertEqual(self.admin("run", *script).stdout.split(), ["0", "visible"])

    def test_the_host_network_is_refused_and_not_replaced(self):
        for user in self.alice, self.carol:
            self.assertIn("network.mode = host", self.denied(user, "run", "--network", "host", "--", "true"))
            self.denied(user, "run", "--network", "host", "--image", "any", "--", "true")
            self.denied(user, "deploy", self.service("open", HOST_NETWORK))
            self.denied(user, "plan", self.service("open", HOST_NETWORK))
            self.denied(user, "submit", self.file("often", 'shell = "true"\nschedule = "every 1h"\n' + HOST_NETWORK))

    def test_a_denial_advises_a_change_first_and_warns_of_the_grant(self):
        self.assertRegex(self.denied(self.alice, "run", "--network", "host", "--", "true"),
                         "leave out these settings.*every agent.*amounts to admin: cluster rights grant alice host")
        self.assertRegex(self.alice.refused("tokens", "make", "--for", "2000h"), r"30 days \(720h\).*amounts to admin")
        self.alice("tokens", "make", "--for", "720h")
        self.assertNotIn("amounts to", self.alice.refused("run", "--project", "blog", "--", "true"))

    def test_an_admin_is_warned_of_a_grant_that_only_looks_limited(self):
        for words in ("rights grant zed host --project shop", "teams create ops --member op --rights operator",
                      "join-tokens create user una --rights admin --project shop"):
            self.assertIn("amounts to cluster-wide admin", self.admin(*words.split()).stderr)
        self.assertEqual(self.admin("rights", "grant", "zoe", "developer", "--project", "shop").stderr, "")
        self.assertIn("ask an admin to do this", self.alice.refused("quota", "set", "team-a", "--limit", "cpus:9"))
        for words in ["audit"], ["kv", "get", "a"]:
            self.assertIn("of all teams", self.alice.refused(*words))

    def test_the_advised_grant_lets_a_member_create_a_project(self):
        erin = self.invite("erin", "developer", "--project", "shop")
        self.admin(*erin.refused("projects", "create", "second").split(": cluster ")[-1].split())
        erin("projects", "create", "second")
        self.assertEqual(self.admin.json("projects", "show", "second")["role"], "team-a")

    def test_a_user_without_grants_is_advised_to_join_a_team(self):
        ian = self.invite("ian")
        for words in ["run", "--", "true"], ["jobs"]:
            self.assertIn("cluster teams create TEAM --member ian", ian.refused(*words))

    def test_a_command_forges_no_line_of_advice_or_of_the_log(self):
        self.alice("deploy", self.file("odd", 'kind = "service"\ncommand = ["/none\\nFORGED\\u001b[2J"]'))
        self.addCleanup(self.alice, "kill", "odd")
        until(lambda: "FORGED" in self.alice("why", "odd").stdout, 30, "the failure")
        for text in (self.alice("why", "odd").stdout, self.admin("doctor", check=False).stdout,
                     (self.base / "node.log").read_text()):
            self.assertNotRegex(text, "\nFORGED|\x1b")

    def test_a_confined_task_cannot_have_the_host_network(self):
        self.assertIn("leave out `confined`", self.admin.refused("deploy", self.service("both", "confined = true\n" + HOST_NETWORK)))

    def test_a_grant_gives_the_right_in_one_project(self):
        dave = self.invite("dave", "developer")
        self.admin("rights", "grant", "dave", "host", "--project", "blog")
        dave("run", "--project", "blog", "--network", "host", "--", "true")
        self.denied(dave, "run", "--project", "shop", "--network", "host", "--", "true")

    def test_a_user_of_an_image_needs_no_right(self):
        self.assertEqual(self.alice("run", "--image", Registry().image, "--user", "1000", "--", "id", "-u").stdout, "1000\n")

    def test_a_developer_neither_enters_nor_restores_a_privileged_service(self):
        path = self.service("probe", HOST_NETWORK)
        self.admin("deploy", "--wait", "--project", "shop", path)
        self.denied(self.alice, "exec", "probe", "--", "true")
        self.denied(self.alice, "cp", path, "probe:copy")
        self.denied(self.alice, "cp", f"probe:{path}", "copy")
        self.denied(self.alice, "scale", "probe", "2")
        self.alice("logs", "probe")

        self.alice("deploy", "--wait", self.service("probe"))

        self.alice("exec", "shop~probe.2.main.0.1", "--", "true")
        self.alice("cp", "shop~probe.2.main.0.1:stdout", "copy")
        self.denied(self.alice, "rollback", "probe")
        self.alice("kill", "probe")

    def test_a_developer_does_not_change_what_a_privileged_service_reads(self):
        alice, mount = self.alice, 'volumes = [{kind = "persistent", source = "code", target = "code", shared = true}]\n'
        alice("secrets", "set", "script", input="true")
        alice("deploy", "--wait", self.service("writer", mount))
        inputs = mount + 'secrets = [{name = "script", variable = "SCRIPT"}]\n'
        self.admin("deploy", "--wait", "--project", "shop", self.service("reader", inputs + HOST_NETWORK))

        alice("volumes", "snapshot", "code", "monday")
        alice("run", "--volume", "code:code:ro", "--", "true")
        changes = [("secrets", "set", "script", "--file", self.file("value", "")), ("secrets", "remove", "script"),
                   ("exec", "writer", "--", "true"), ("run", "--volume", "code:code", "--", "true")]
        for change in *changes, ("deploy", self.service("reader", inputs)):
            self.assertIn("shop~reader reads with host privileges", self.denied(alice, *change))
        alice("services", "remove", "--wait", "reader")
        for change in changes[:2] + changes[3:]:  # The agent remembers the denial of `exec` for some seconds.
            alice(*change)

        alice("services", "remove", "--wait", "writer")
        self.admin("submit", "--project", "shop", self.file("later", f'shell = "true"\nschedule = "0 0 29 2 *"\n{mount}{HOST_NETWORK}'))
        self.addCleanup(alice, "schedules", "remove", "later")
        alice("volumes", "backup", "code", "code.tar.zst")
        for change in ("restore", "code", "code.tar.zst"), ("copy", "--force", "code.monday", "code"), ("remove", "code"):
            self.denied(alice, "volumes", *change)

    def test_a_developer_does_not_repeat_privileged_batches(self):
        self.admin("submit", "--project", "shop", self.file("nightly", 'shell = "true"\nschedule = "0 0 29 2 *"\n' + HOST_NETWORK))
        self.denied(self.alice, "schedules", "run", "nightly")
        self.alice("schedules", "remove", "nightly")
        self.admin.refused("run", "--project", "shop", "--name", "once", "--network", "host", "--", "false")
        self.denied(self.alice, "retry", "once")

    def test_an_unchanged_file_changes_nothing_whoever_deploys_it(self):
        path = self.service("steady", 'network.ports = [{name = "http"}]\n')
        for _ in range(2):
            self.carol("deploy", "--wait", "--idempotency-key", "first", path)
        for user in self.carol, self.admin:
            user("deploy", path)
            self.assertEqual([job["id"] for job in self.admin.json("jobs") if job["name"] == "steady"], ["steady.1"])
        self.carol("kill", "steady")

    def test_a_confined_service_keeps_its_port_on_the_machine(self):
        self.carol("deploy", "--wait", self.file("site", 'kind = "service"\nshell = "exec busybox httpd -f -p $PORT_HTTP"\n'
                                       'network.ports = [{name = "http", host_port = 31900}]\n'
                                       'checks = [{kind = "tcp", interval = "200ms"}]\n'))
        socket.create_connection((team_cluster.ADDRESS, 31900), 10).close()
        self.carol("kill", "site")

    @unittest.skipUnless(HAS_ADAPTERS, "the build has no Marathon API")
    def test_marathon_apps_follow_the_same_rules(self):
        app = {"id": "/app", "cmd": "sleep 600", "instances": 0}
        self.assertEqual(self.carol.http("/v2/apps", app | {"networks": [{"mode": "host"}]})[0], 403)
        self.assertEqual(self.carol.http("/v2/apps", app)[0], 201)
        self.assertIn("confined = true", self.carol("job", "app", "--file").stdout)

    def test_the_leader_calls_its_own_loopback_only_for_privileged_jobs(self):
        calls = []

        class Hook(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                calls.append(json.loads(self.rfile.read(int(self.headers["Content-Length"])))["name"])
                self.send_response_only(204)
                self.end_headers()

        server = http.server.HTTPServer(("", 0), Hook)  # The test has its own network namespace.
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        for user, name, host in ((self.carol, "local", "localhost"), (self.carol, "public", team_cluster.ADDRESS),
                                 (self.admin, "trusted", "localhost")):
            user("submit", self.file(name, f'shell = "false"\non_failure = "http://{host}:{server.server_port}/"\n'))

        until(lambda: len(calls) >= 2 and "is blocked" in (self.base / "node.log").read_text(), 30, "all were tried")
        self.assertCountEqual(calls, ["public", "trusted"])

    def test_a_user_who_loses_the_right_confines_their_service_by_deploying_it_again(self):
        erik = self.invite("erik", "developer", "host", "--role", "lab")
        path = self.service("earlier", 'role = "lab"\nnetwork.mode = "none"\nvolumes = ["kept:kept"]')
        erik("deploy", "--wait", path)

        self.admin("rights", "revoke", "erik", "host", "--role", "lab")

        report = self.admin.json("rights", "host")
        self.assertIn({"kind": "service", "name": "earlier", "privileges": ["confined = false"]}, report["workloads"])
        self.assertNotIn("earlier", self.bob("rights", "host").stdout)
        self.admin("exec", "earlier", "--", "true")
        self.assertIn("deploy it again", self.denied(erik, "exec", "earlier", "--", "true"))
        erik("deploy", "--wait", path)
        erik("exec", "earlier.2.main.0.1", "--", "true")
        erik("kill", "earlier")


if __name__ == "__main__":
    team_cluster.main()

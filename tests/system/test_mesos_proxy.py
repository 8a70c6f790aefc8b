"""`cluster apis env mesos`, and its proxy for clients without TLS or tokens."""
import concurrent.futures
import http.client
import json
import os
import socket
from pathlib import Path

import team_cluster
import three_masters
from harness import SLOWNESS, processes_of, until
from three_masters import HOSTS, SUBSCRIBE, app, next_event


def is_listening(address):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(address.split(":")[1]))) == 0


class Proxy(three_masters.ThreeMasters):
    def proxy(self, user, *options):
        self.addCleanup(user, "apis", "proxy", "--stop")
        return user.json("apis", "env", "mesos", *options)["MESOS_MASTER"]

    def plain(self, address, path, body=None, **options):
        return self.send(http.client.HTTPConnection(address, timeout=40 * SLOWNESS), path, body, **options)

    def test_each_proxy_acts_as_its_user_whatever_the_client_sends(self):
        old_secret = {"Authorization": "Basic bWVzb3M6c2VjcmV0"}
        self.assert_status(self.plain(self.proxy(self.admin), "/v2/apps", app("/own"), headers=old_secret), 201)
        viewer = self.proxy(self.vera)
        self.assert_status(self.plain(viewer, "/v2/apps/own"), 200)
        self.assert_status(self.plain(viewer, "/v2/apps/own", method="DELETE"), 403)
        self.assertEqual(self.plain(viewer, "/redirect").getheader("Location"), f"//{viewer}")

    def test_a_token_replaces_the_certificate_and_is_in_no_command_line(self):
        token = self.vera("tokens", "make").stdout.strip()
        self.proxy(self.admin)
        self.assert_status(self.plain(self.proxy(self.admin, "--token", token), "/v2/apps", app("/denied")), 403)
        lines = [Path(f"/proc/{pid}/cmdline").read_text() for pid in processes_of(str(self.admin.home))]
        self.assertEqual([token in line for line in lines], [False, False])

    def test_it_selects_a_project(self):
        self.admin("projects", "create", "shop")
        self.assert_status(self.plain(self.proxy(self.admin, "--project", "shop"), "/v2/apps", app("/web")), 201)
        self.assertIn("shop~web", self.admin("services").stdout)

    def test_other_users_and_web_pages_are_refused(self):
        address = self.proxy(self.admin)
        connection = http.client.HTTPConnection(address, timeout=30)
        os.seteuid(4242)
        try:
            connection.connect()
        finally:
            os.seteuid(0)
        self.assertIn(b"another user", self.assert_status(self.send(connection, "/v2/apps", app("/foreign")), 403).read())
        for headers in ({"Origin": "http://127.0.0.1:8000"}, {"Sec-Fetch-Site": "same-site"}, {"Host": "rebound.example"},
                        {"Host": "neighbour:80"}):
            self.assert_status(self.plain(address, "/v2/apps", app("/foreign"), headers=headers), 403)
        self.assert_status(self.plain(address, "/v2/apps/foreign"), 404)
        self.assert_status(self.plain(address, "/cluster/v1/tokens"), 404)

    def test_shells_share_one_proxy_whose_successor_has_its_port(self):
        user = self.invite("sam", "viewer")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            (address,) = set(pool.map(self.proxy, [user] * 3))
        self.assertIn(address, user("apis", "proxy", "--stop").stdout)
        self.assertFalse(is_listening(address))
        self.assertEqual(self.proxy(user), address)
        self.assertIn(address, self.admin.refused("apis", "env", "mesos", "--port", address.split(":")[1]))
        user("context", "remove", next(user.home.glob(".config/cluster/contexts/*/pki")).parent.name)
        until(lambda: not is_listening(address), 10, "the proxy has ended with its context")

    def test_a_revoked_user_is_told_and_gets_a_new_proxy_after_a_login(self):
        user = self.invite("rita", "viewer")
        address = self.proxy(user)
        self.admin("identities", "revoke", "rita")
        until(lambda: self.plain(address, "/state").status == 403, 10, "the revocation applies")
        self.assertIn(b"log in again", self.assert_status(self.plain(address, "/v2/apps", app("/late")), 403).read())
        user("login", self.admin("join-tokens", "create", "user", "rita").stdout.strip())
        self.assert_status(self.plain(self.proxy(user), "/state"), 200)
        until(lambda: not is_listening(address), 10, "the proxy with the revoked certificate has ended")

    def test_a_framework_subscribes_again_after_its_leader_hangs(self):
        leader, _ = self.roles()
        address = self.proxy(self.admin)
        events = self.assert_status(self.plain(address, "/api/v1/scheduler", SUBSCRIBE), 200)
        self.assertEqual(next_event(events)["type"], "SUBSCRIBED")
        with self.frozen(leader):
            self.assertRaises(http.client.IncompleteRead, events.read)
            events = self.assert_status(self.plain(address, "/api/v1/scheduler", SUBSCRIBE), 200)
            self.assertEqual(next_event(events)["type"], "SUBSCRIBED")

    def test_pipelined_calls_keep_their_order_and_events_their_chunks(self):
        self.roles()
        address = self.proxy(self.admin)
        events = self.plain(address, "/api/v1/scheduler", SUBSCRIBE)

        def chunk():
            size, record = events.fp.read(int(events.fp.readline(), 16) + 2)[:-2].split(b"\n", 1)
            self.assertEqual(int(size), len(record))
            return json.loads(record)
        framework = chunk()["subscribed"]["framework_id"]
        names, text = [f"task-{number}" for number in range(30)], ""
        for name in names:
            body = json.dumps({"type": "RECONCILE", "framework_id": framework, "reconcile": {"tasks": [{"task_id": {"value": name}}]}})
            text += (f"POST /api/v1/scheduler HTTP/1.1\r\nHost: {address}\r\nContent-Type: application/json\r\n"
                     f"Mesos-Stream-Id: {events.getheader('Mesos-Stream-Id')}\r\nContent-Length: {len(body)}\r\n\r\n{body}")
        with socket.create_connection(address.split(":")) as calls:
            calls.sendall(text.encode())
            updates = (event["update"]["status"]["task_id"]["value"] for event in iter(chunk, None) if "update" in event)
            self.assertEqual([next(updates) for _ in names], names)

    def test_direct_variables_name_all_masters_and_no_certificate_beside_a_token(self):
        self.roles()
        variables = self.vera.json("apis", "env", "mesos", "--direct")
        self.assertCountEqual(variables["MESOS_MASTER"].split(","), [f"{host}:5050" for host in HOSTS])
        self.assertRegex(variables["MARATHON_URL"], r"^https://127\.0\.0\.\d:5050$")
        self.assertIn("PRIVATE KEY", Path(variables["LIBPROCESS_SSL_KEY_FILE"]).read_text())
        self.assertEqual(processes_of(str(self.vera.home)), [])
        variables = self.vera.json("apis", "env", "mesos", "--direct", "--token", self.token)
        self.assertEqual(variables["LIBPROCESS_SSL_KEY_FILE"], "")
        self.assertIn("CERTIFICATE", Path(variables["LIBPROCESS_SSL_CA_FILE"]).read_text())


if __name__ == "__main__":
    team_cluster.main()

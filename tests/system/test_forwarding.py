"""Followers forward the requests of Marathon, Chronos and Mesos' operator API to the leader."""
import base64
import http.client
import json

import team_cluster
import three_masters
from harness import STRANGER, until
from three_masters import HOSTS, SUBSCRIBE, app, next_event


class Forwarding(three_masters.ThreeMasters):
    def setUp(self):
        self.leader, self.follower = self.roles()

    def test_every_master_answers_with_each_form_of_a_token(self):
        basic = base64.b64encode(f"anyone:{self.token}".encode()).decode()
        for host in HOSTS:
            for form in (f"Basic {basic}", f"token={self.token}"):
                for path in ("/v2/apps", "/v1/scheduler/jobs", "/state", "/master/slaves"):
                    with self.subTest(host=host, path=path, form=form[:5]):
                        response = self.assert_status(self.ask(host, path, headers={"Authorization": form}), 200)
                        self.assertIsInstance(json.load(response), (dict, list))
        head = self.ask(self.follower, "/state", method="HEAD", token=self.token)
        self.assertEqual((head.status, head.read()), (200, b""))

    def test_schedulers_are_redirected(self):
        moved = self.ask(self.follower, "/api/v1/scheduler", SUBSCRIBE, token=self.token)
        self.assertEqual((moved.status, moved.getheader("Location")), (307, f"//{self.leader}:5050/api/v1/scheduler"))

    def test_a_follower_reports_its_own_metrics(self):
        self.assertEqual(json.load(self.ask(self.follower, "/metrics/snapshot", token=self.token))["master/elected"], 0)

    def test_nobody_gets_the_permissions_of_the_follower(self):
        weights = [{"role": "denied", "weight": 2}]
        for path, body in ("/v2/apps", app("/denied")), ("/weights", weights):
            self.assert_status(self.ask(self.follower, path, body, headers=STRANGER), 401)
            self.assert_status(self.ask(self.follower, path, body, user=self.vera), 403)
            self.assert_status(self.ask(self.follower, path, body, user=self.vera, token="for:admin@127.0.0.1"), 401)
            self.assert_status(self.ask(self.follower, path, body, user=self.vera, headers={"Authorization": "Other x"}), 403)
        self.assert_status(self.ask(self.follower, "/v2/apps/denied", user=self.vera), 404)

    def test_the_audit_log_names_the_client(self):
        self.assert_status(self.ask(self.follower, "/v2/apps", app("/audited-1"), user=self.admin), 201)
        self.assert_status(self.ask(self.follower, "/v2/apps", app("/audited-2"), token=self.token), 201)
        claim = {"Cluster-Forwarded-For": "127.0.0.99"}
        self.assert_status(self.ask(self.leader, "/v2/apps", app("/audited-3"), token=self.token, headers=claim), 201)
        lines = [line for line in self.admin("audit", "--json-lines").stdout.splitlines() if "audited-" in line]
        self.assertGreaterEqual(len(lines), 3)
        for line in lines:
            self.assertIn('"admin', line)
            self.assertIn("127.0.0.77", line)

    def test_a_subscription_made_with_a_certificate_stays(self):
        path = "/v2/eventSubscriptions?callbackUrl=http://127.0.0.1:9/events"
        self.assert_status(self.ask(self.follower, path, method="POST", user=self.admin), 200)
        self.assertIn(b"127.0.0.1:9", self.ask(self.follower, "/v2/eventSubscriptions", user=self.admin).read())
        self.assert_status(self.ask(self.follower, path, method="DELETE", user=self.admin), 200)

    def test_large_bodies_arrive_unchanged(self):
        large = app("/large") | {"labels": {"text": "0123456789" * 3000}, "padding": "x" * (8 << 20)}
        self.assert_status(self.ask(self.follower, "/v2/apps", large, token=self.token), 201)
        self.assertEqual(json.load(self.ask(self.follower, "/v2/apps/large", token=self.token))["app"]["labels"], large["labels"])

    def test_a_stream_ends_with_its_token(self):
        made = self.admin.json("tokens", "make")
        until(lambda: self.ask(self.follower, "/state", token=made["token"]).status == 200, 10, "the follower knows the token")
        events = self.ask(self.follower, "/api/v1", {"type": "SUBSCRIBE"}, token=made["token"])
        self.assertEqual(next_event(events)["type"], "SUBSCRIBED")
        self.admin("tokens", "remove", made["id"])
        self.assertRaises(http.client.IncompleteRead, events.read)

    def test_a_leader_that_hangs_ends_streams_and_loses_no_read(self):
        events = self.assert_status(self.ask(self.follower, "/v2/events", token=self.token), 200)
        with self.frozen(self.leader):
            self.assert_status(self.ask(self.follower, "/v2/apps", token=self.token), 200)
            self.assertRaises(http.client.IncompleteRead, events.read)

    def test_a_change_that_may_have_arrived_is_not_repeated(self):
        self.assert_status(self.ask(self.follower, "/v2/apps", token=self.token), 200)  # Its connection stays open.
        with self.frozen(self.leader):
            response = self.ask(self.follower, "/v2/apps", app("/once"), token=self.token)
            self.assertIn(b"may or may not", self.assert_status(response, 502).read())
            self.assert_status(self.ask(self.follower, "/v2/apps/once", token=self.token), 404)

    def test_the_leader_responds_to_the_request_that_deposes_it(self):
        self.assert_status(self.ask(self.follower, "/v2/leader", method="DELETE", token=self.token), 200)
        until(lambda: self.roles()[0] != self.leader, 30, "another master leads")
        self.assert_status(self.ask(self.leader, "/v2/apps", app("/later"), token=self.token), 201)


if __name__ == "__main__":
    team_cluster.main()

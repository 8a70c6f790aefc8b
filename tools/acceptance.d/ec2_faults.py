"""Runs the EC2 provider and the AWS CLI against scripted responses, for the failures that moto does not have."""
from __future__ import annotations

import base64
import http.server
import json
import pathlib
import subprocess
import sys
import tempfile
import threading
import typing
import unittest
import urllib.parse

PROVIDER = pathlib.Path(__file__).resolve().parents[2] / "share/providers/ec2"
Response = tuple[int, str]
DROPPED = (0, "")


def error(status: int, code: str, message: str = "no") -> Response:
    return status, f"<Response><Errors><Error><Code>{code}</Code><Message>{message}</Message></Error></Errors></Response>"


def page(*numbers: int, token: str = "", spot: bool = False, state: str = "running") -> Response:
    lifecycle = "<instanceLifecycle>spot</instanceLifecycle>" if spot else ""
    lifecycle += f"<instanceState><name>{state}</name></instanceState><stateReason><message>why</message></stateReason>"
    items = "".join(f"<item><instanceId>i-{n}</instanceId>{lifecycle}<tagSet><item><key>libcluster:machine</key>"
                    f"<value>p-{n}</value></item></tagSet></item>" for n in numbers)
    more = f"<nextToken>{token}</nextToken>" if token else ""
    return 200, f"<R><reservationSet><item><instancesSet>{items}</instancesSet></item></reservationSet>{more}</R>"


class Handler(http.server.BaseHTTPRequestHandler):
    """It repeats the last response."""
    script: typing.ClassVar[list[Response]] = []
    seen: typing.ClassVar[list[dict[str, str]]] = []

    def do_POST(self) -> None:
        status, body = self.script[min(len(self.seen), len(self.script) - 1)]
        self.seen.append(dict(urllib.parse.parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode())))
        if (status, body) != DROPPED:
            self.send_response_only(status)
            self.end_headers()
            self.wfile.write(body.encode())


class Faults(unittest.TestCase):
    def setUp(self) -> None:
        self.server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Handler))
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(self.server.shutdown)
        self.settings = {"region": "eu-west-1", "image": "ami-1"}
        self.environment = {"HOME": self.enterContext(tempfile.TemporaryDirectory()), "PATH": f"{sys.argv[1]}/bin",
                            "AWS_ENDPOINT_URL": f"http://127.0.0.1:{self.server.server_port}",
                            "AWS_ACCESS_KEY_ID": "invented", "AWS_SECRET_ACCESS_KEY": "invented",
                            "AWS_EC2_METADATA_DISABLED": "true"}

    def call(self, verb: str, *script: Response) -> dict[str, typing.Any]:
        Handler.script, Handler.seen = list(script), []
        request = {"cluster": "c1", "pool": "p", "machine": "p-1", "provider_id": "i-1", "type": "m5.large",
                   "settings": self.settings, "type_settings": {}, "resources": "cpus:2", "attributes": {},
                   "join_token": "token"}
        done = subprocess.run([sys.executable, PROVIDER, verb], input=json.dumps(request), env=self.environment,
                              capture_output=True, text=True, timeout=120, check=False)
        self.assertEqual(done.stderr, "")
        return dict(json.loads(done.stdout))

    def assert_rejected(self, text: str) -> None:
        output = self.call("create")
        self.assertEqual((output["error"], Handler.seen), ("rejected", []))
        self.assertIn(text, output["message"])

    def test_a_refused_creation_is_not_repeated(self) -> None:
        for status, code, kind in ((500, "InsufficientInstanceCapacity", "sold_out"),
                                   (400, "VcpuLimitExceeded", "sold_out"), (503, "RequestLimitExceeded", "throttled"),
                                   (400, "UnfulfillableCapacity", "sold_out"),
                                   (400, "ReservationCapacityExceeded", "sold_out"),
                                   (400, "AuthFailure.ServiceLinkedRoleCreationNotPermitted", "rejected"),
                                   (400, "RequestExpired", "rejected"), (500, "InternalError", "failed")):
            with self.subTest(code):
                self.assertEqual((self.call("create", error(status, code))["error"], len(Handler.seen)), (kind, 1))

    def test_a_machine_gets_imdsv2_with_one_hop_unless_it_inherits_its_options(self) -> None:
        restricted = {"MetadataOptions.HttpTokens": "required", "MetadataOptions.HttpPutResponseHopLimit": "1"}
        cases: list[tuple[dict[str, str], dict[str, str]]] = [({}, restricted), ({"metadata": "inherit"}, {})]
        for settings, expected in cases:
            self.settings |= settings
            self.call("create", error(400, "VcpuLimitExceeded"))
            self.assertEqual({key: value for key, value in Handler.seen[0].items() if "Metadata" in key}, expected)

    def test_a_machine_waits_five_minutes_for_its_node_unless_the_options_have_a_timeout(self) -> None:
        for options, expected in (("--attribute a=b", "--attribute a=b --timeout=5m"), ("--timeout 9m", "--timeout 9m"),
                                  ("--timeout=9m", "--timeout=9m")):
            self.settings["join_options"] = options
            self.call("create", error(400, "VcpuLimitExceeded"))
            self.assertIn(f" join - {expected}; then", base64.b64decode(Handler.seen[0]["UserData"]).decode())

    def test_a_lost_response_never_counts_as_a_refusal(self) -> None:
        self.assertEqual(self.call("create", DROPPED, error(400, "VcpuLimitExceeded"))["error"], "failed")

    def test_a_list_has_all_pages_or_fails(self) -> None:
        found = self.call("list", page(1, token="a"), page(token="b"), page(2))
        self.assertEqual([one["provider_id"] for one in found["machines"]], ["i-1", "i-2"])
        self.assertEqual(self.call("list", page(1, token="a"), error(503, "RequestLimitExceeded"))["error"], "throttled")

    def test_a_denial_keeps_its_code_and_loses_its_encoded_part(self) -> None:
        denial = error(403, "UnauthorizedOperation", "No iam:PassRole. Encoded authorization failure message: " + "x" * 900)
        self.assertRegex(self.call("create", denial)["message"], r"UnauthorizedOperation.*iam:PassRole\.$")

    def test_stopped_and_ended_instances_have_their_reason(self) -> None:
        found = self.call("list", page(1, token="a"), page(2, token="b", state="stopped"), page(3, state="terminated"))
        self.assertEqual([one["stopped"] for one in found["machines"]], [False, True])
        self.assertEqual([(one["provider_id"], one["reason"]) for one in found["ended"]], [("i-3", "why")])

    def test_an_interruption_notice_is_reported(self) -> None:
        notice = "<R><spotInstanceRequestSet><item><instanceId>i-2</instanceId></item></spotInstanceRequestSet></R>"
        found = self.call("list", page(1, 2, spot=True), (200, notice))
        self.assertEqual([one["interrupted"] for one in found["machines"]], [False, True])

    def test_only_an_instance_with_the_tags_of_this_cluster_is_terminated(self) -> None:
        self.assertEqual(self.call("delete", page()), {})
        (query,) = Handler.seen
        self.assertEqual((query["Filter.1.Name"], query["Filter.1.Value.1"]), ("tag:libcluster:cluster", "c1"))

    def test_a_deletion_fails_until_all_of_ec2_knows_the_instance(self) -> None:
        self.assertIn("error", self.call("delete", page(1), error(400, "InvalidInstanceID.NotFound")))

    def test_a_page_of_a_proxy_is_no_empty_list(self) -> None:
        self.assertEqual(self.call("list", (200, "<html></html>"))["error"], "failed")

    def test_without_the_cli(self) -> None:
        self.environment["PATH"] = self.environment["HOME"]
        self.assert_rejected("is not in the master's PATH")

    def test_without_credentials(self) -> None:
        del self.environment["AWS_ACCESS_KEY_ID"], self.environment["AWS_SECRET_ACCESS_KEY"]
        self.assert_rejected("credentials")

    def test_without_a_region(self) -> None:
        del self.settings["region"]
        self.assert_rejected("region")

    def test_without_a_connection(self) -> None:
        self.server.shutdown()
        self.server.server_close()
        self.assert_rejected("Could not connect")

    def test_wrong_settings_are_noticed_before_a_machine_is_needed(self) -> None:
        for name, value in (("join_options", "'"), ("spot", "yes"), ("metadata", "v1"), ("tarball_sha256", "12")):
            self.settings = {"region": "eu-west-1", name: value}
            self.assertIn(f"settings.{name}", self.call("list", page()).get("message", ""))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])

"""Streams, long polls and callbacks end with the token or the permission of their caller, in every API."""
import contextlib
import http.client
import http.server
import json
import select
import threading
import unittest
import urllib.parse

from harness import SLOWNESS, Cluster, program, until
from optional_apis import enable_api
from test_web import address_of


def send(address, path, token, body=None, method=None, **headers):
    """Returns the connection, on which the response is still to be read."""
    connection = http.client.HTTPConnection(address, timeout=200 * SLOWNESS)
    headers = {"Content-Type": "application/json", "X-Cluster-Request": "1"} | headers
    if token:
        headers.setdefault("Authorization", f"Bearer {token}")
    connection.request(method or ("POST" if body else "GET"), path, body and json.dumps(body), headers)
    return connection


class Stream(threading.Thread):
    """Reads a response until the server ends it."""

    def __init__(self, connection):
        super().__init__(daemon=True)
        self.connection, self.response, self.data = connection, connection.getresponse(), b""
        assert self.response.status == 200, self.response.read()
        self.start()

    def run(self):
        with contextlib.closing(self.connection), self.response, contextlib.suppress(OSError, http.client.HTTPException):
            while part := self.response.read1():
                self.data += part


class Receiver(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        self.server.events.append((self.path, self.rfile.read(int(self.headers["Content-Length"]))))
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class StreamTest(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster("--masters", "1", "--agents", "1")
        self.addCleanup(self.cluster.remove)
        self.master, self.agent = address_of(self.cluster), address_of(self.cluster, "agent-1")
        self.docker = f"127.0.0.1:{enable_api(self.cluster, 'docker').port}"
        self.cluster("deploy", "--wait", "-", check=True, input='name = "web"\nkind = "service"\ncpus = 0.01\n'
                     'shell = "while echo line; do sleep 0.5; done"\ndeployment.healthy_for = "1ms"\n')
        containers = self.call("/api/v1", "", {"type": "GET_CONTAINERS", "get_containers": {}}, address=self.agent)
        self.container = containers["get_containers"]["containers"][0]["container_id"]

    def call(self, path, token, body=None, method=None, address=None):
        with contextlib.closing(send(address or self.master, path, token, body, method)) as connection:
            response = connection.getresponse()
            text = response.read()
        self.assertLess(response.status, 300, text)
        return json.loads(text)

    def user(self, name, *options):
        for principal in ("local", name):
            self.cluster("rights", "grant", principal, "admin", check=True)
        return self.cluster("tokens", "make", name, *options, check=True).stdout.strip()

    def remove_token(self, token):
        self.cluster("tokens", "remove", token.split("_")[1], check=True)

    def create_app(self, name, token):
        self.call("/v2/apps", token, {"id": name, "cmd": "sleep 600", "cpus": 0.01, "mem": 8})

    def ask_agent(self, token, call, **fields):
        return send(self.agent, "/api/v1", token, {"type": call.upper(), call: fields},
                    **{"Accept": "application/recordio", "Message-Accept": "application/json"})

    def open_streams(self, name, token):
        framework = {"user": "nobody", "name": name, "roles": ["*"], "capabilities": [{"type": "MULTI_ROLE"}]}
        connections = {path: send(self.master, path, token) for path in (
            "/cluster/v1/events", "/cluster/v1/events/watch", "/cluster/v1/logs/web?follow=true",
            "/cluster/v1/log-search?name=web&pattern=line&follow=true", "/v2/events")}
        connections |= {
            "DC/OS header": send(self.master, "/v2/events", "", **({"Authorization": f"token={token}"} if token else {})),
            "operator": send(self.master, "/api/v1", token, {"type": "SUBSCRIBE"}),
            "scheduler": send(self.master, "/api/v1/scheduler", token, {
                "type": "SUBSCRIBE", "subscribe": {"framework_info": framework, "suppressed_roles": ["*"]}}),
            "docker": send(self.docker, "/events", token),
            "attach": self.ask_agent(token, "attach_container_output", container_id=self.container),
            "session": self.ask_agent(token, "launch_nested_container_session", command={"value": "echo in; exec sleep 600"},
                                      container_id={"value": name, "parent": self.container})}
        return {f"{name}: {path}": Stream(connection) for path, connection in connections.items()}

    def assert_end(self, streams, seconds=8):
        def still_open():
            return [name for name, stream in streams.items() if stream.is_alive()]

        with contextlib.suppress(AssertionError):
            until(lambda: not still_open(), seconds, "the streams end")
        self.assertEqual(still_open(), [])

    def test_streams_end_with_the_token_or_the_grant(self):
        ending, kept = {}, self.open_streams("owner", "")
        tokens = {name: self.user(name) for name in ("removed", "ungranted", "kept")}
        kept |= self.open_streams("kept", tokens["kept"])
        for name in ("removed", "ungranted"):
            ending |= self.open_streams(name, tokens[name])

        self.remove_token(tokens["removed"])
        self.cluster("rights", "remove", "ungranted", check=True)
        self.create_app("afterwards", tokens["kept"])

        for name in ("/v2/events", "operator", "/cluster/v1/events"):
            until(lambda stream=kept[f"kept: {name}"]: b"afterwards" in stream.data, 20, f"{name} has the new app")
        with self.subTest("no later event"):
            self.assertEqual([name for name, stream in ending.items() if b"afterwards" in stream.data], [])
        self.assert_end(ending)
        self.assertEqual([name for name, stream in kept.items() if not stream.is_alive()], [])

    def test_streams_end_when_the_token_expires(self):
        self.assert_end(self.open_streams("brief", self.user("brief", "--for", f"{2 * SLOWNESS:.0f}s")), 25)

    def test_a_failover_of_the_master_leaves_the_streams_of_agents_open(self):
        token = self.user("kept")
        streams = self.open_streams("kept", token)
        attach, session = streams["kept: attach"], streams["kept: session"]
        self.cluster.kill("master-1")
        # Twelve lines take longer than the agent remembers a verdict.
        wanted = attach.data.count(b"STDOUT") + 12
        until(lambda: attach.data.count(b"STDOUT") >= wanted, 20, "the output continues")
        self.assertTrue(session.is_alive())

        self.cluster.up()
        self.remove_token(token)
        self.assert_end({"attach": attach, "session": session}, 20)

    def test_input_ends_with_its_token(self):
        token, owner = self.user("removed"), self.user("kept")
        shell = {"value": "shell", "parent": self.container}
        output = Stream(self.ask_agent(owner, "launch_nested_container_session", container_id=shell, command={"value": "cat"}))
        connection = send(self.agent, "/api/v1", token, method="POST", **{
            "Content-Type": "application/recordio", "Message-Content-Type": "application/json", "Transfer-Encoding": "chunked"})
        self.addCleanup(connection.close)

        def write(**call):
            text = json.dumps({"type": "ATTACH_CONTAINER_INPUT", "attach_container_input": call})
            record = f"{len(text)}\n{text}"
            connection.send(f"{len(record):x}\r\n{record}\r\n".encode())

        def is_refused():
            with contextlib.suppress(OSError):
                write(type="PROCESS_IO", process_io={"type": "DATA", "data": {"type": "STDIN", "data": "aGkK"}})
            return select.select([connection.sock], [], [], 0)[0]

        write(type="CONTAINER_ID", container_id=shell)
        self.assertFalse(is_refused())
        until(lambda: b"aGkK" in output.data, 10, "the input arrives")
        for who, what in ("kept", ": cat"), ("removed", "attach input to container shell"):
            until(lambda who=who, what=what: any(what in row["what"] for row in self.cluster.json("audit", "--who", who)),
                  10, f"{what} is audited")
        self.remove_token(token)
        until(is_refused, 8, "the agent ends the input")
        self.assertTrue(output.is_alive())

    def test_a_waiting_request_gets_no_later_change(self):
        tokens = {name: self.user(name) for name in ("removed", "ungranted", "kept")}
        program("kv", "put", "--dir", self.cluster.directory, "key", "old", check=True)
        revision = self.call("/cluster/v1/keys", tokens["kept"])["revision"]
        cursor = urllib.parse.quote(self.call("/cluster/v1/services/web/instances", tokens["kept"])["cursor"])
        polls = {(name, path): send(self.master, "/cluster/v1/" + path, token) for name, token in tokens.items()
                 for path in (f"key-changes?after={revision}&wait=60", f"services/web/instances?cursor={cursor}&wait=60s")}

        self.remove_token(tokens["removed"])
        self.cluster("rights", "remove", "ungranted", check=True)
        program("kv", "put", "--dir", self.cluster.directory, "key", "new", check=True)
        self.cluster("scale", "web", "0", check=True)

        for (name, path), poll in polls.items():
            with self.subTest(name=name, path=path), contextlib.closing(poll):
                self.assertIn(poll.getresponse().status, (200,) if name == "kept" else (401, 403))

    def test_a_waiting_request_is_denied_after_its_grant_was_narrowed(self):
        token = self.user("narrow")
        self.cluster("rights", "grant", "narrow", "admin", "--role", "other", check=True)
        revision = self.call("/cluster/v1/keys", token)["revision"]
        with contextlib.closing(send(self.master, f"/cluster/v1/key-changes?after={revision}&wait=60", token)) as poll:
            self.cluster("rights", "revoke", "narrow", "admin", check=True)
            program("kv", "put", "--dir", self.cluster.directory, "key", "new", check=True)

            self.assertEqual(poll.getresponse().status, 403)

    def test_a_narrower_grant_applies_to_an_open_stream_at_once(self):
        token, admin = self.user("narrow"), self.user("kept")
        self.cluster("rights", "grant", "narrow", "view", "--job", "visible", check=True)
        stream = Stream(send(self.master, "/v2/events", token))

        self.cluster("rights", "revoke", "narrow", "admin", check=True)
        self.create_app("hidden", admin)
        self.create_app("visible", admin)

        until(lambda: b"visible" in stream.data, 20, "the stream continues")
        self.assertNotIn(b"/hidden", stream.data)

    def test_logs_and_commands_say_that_their_right_is_lost(self):
        token = self.user("narrow")
        self.cluster("rights", "grant", "narrow", "viewer", check=True)
        session = self.call("/cluster/v1/exec/web/start", token, {"command": ["sh", "-c", "while echo x; do sleep 0.5; done"]})
        streams = {"logs": Stream(send(self.master, "/cluster/v1/logs/web?follow", token)),
                   "exec": Stream(send(self.master, f"/cluster/v1/exec-sessions/{session['id']}/output", token, method="POST"))}

        self.cluster("rights", "revoke", "narrow", "admin", check=True)

        self.assert_end(streams)
        for stream in streams.values():
            error = json.loads(stream.data.splitlines()[-1])
            self.assertEqual((error["code"], error["reason"]["name"]), ("permission", "missing_right"))

    def test_callbacks_belong_to_their_user(self):
        admin, member = self.user("owner"), self.user("member")
        self.cluster("rights", "grant", "member", "developer", "--job", "visible", check=True)
        self.cluster("rights", "revoke", "member", "admin", check=True)
        events = Stream(send(self.master, "/v2/events", member))
        url, path = f"http://{self.master}/hook-", "/v2/eventSubscriptions"
        for name, token in ("owner", admin), ("member", member):
            self.call(f"{path}?callbackUrl={url}{name}", token, method="POST")

        for method in "POST", "DELETE":
            with contextlib.closing(send(self.master, f"{path}?callbackUrl={url}owner", member, method=method)) as attempt:
                self.assertEqual(attempt.getresponse().status, 403)
        self.assertEqual(self.call(path, member)["callbackUrls"], [url + "member"])
        self.call(f"{path}?callbackUrl={url}member", admin, method="DELETE")
        self.assertEqual(self.call(path, admin)["callbackUrls"], [url + "owner"])
        self.create_app("visible", admin)
        until(lambda: b"visible" in events.data, 20, "a later event arrives")
        self.assertNotIn(b"hook-owner", events.data)

    def test_callbacks_end_with_the_grant_of_their_user(self):
        admin, former = self.user("owner"), self.user("former")
        self.call(f"/v2/eventSubscriptions?callbackUrl=http://{self.master}/hook", former, method="POST")

        self.cluster("rights", "remove", "former", check=True)

        self.assertEqual(self.call("/v2/eventSubscriptions", admin)["callbackUrls"], [])

    def test_callbacks_end_with_their_token_also_after_a_restart(self):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
        server.events = []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        base = f"http://127.0.0.1:{server.server_port}/"
        tokens = {"removed": self.user("lb"), "kept": self.user("lb"), "brief": self.user("lb", "--for", f"{2 * SLOWNESS:.0f}s")}
        for name, token in tokens.items():
            self.call(f"/v2/eventSubscriptions?callbackUrl={base}{name}", token, method="POST")

        def expect_receivers(app, paths):
            self.create_app(app, tokens["kept"])
            until(lambda: paths <= {path for path, event in server.events if app.encode() in event and b"TASK_RUNNING" in event},
                  30, "the app's events arrive")
            self.assertEqual({path for path, event in server.events if app.encode() in event}, paths)

        self.remove_token(tokens["removed"])
        until(lambda: self.call("/v2/eventSubscriptions", tokens["kept"])["callbackUrls"] == [base + "kept"], 5,
              "only the callback with a valid token is listed")
        expect_receivers("first-app", {"/kept"})
        self.cluster.kill("master-1")
        self.cluster.up()
        self.call(f"/v2/eventSubscriptions?callbackUrl={base}brief", tokens["kept"], method="POST")
        expect_receivers("second-app", {"/kept", "/brief"})


if __name__ == "__main__":
    unittest.main()

"""Scripted masters cause the failures that tests/system/test_http_clients.py cannot time."""
import gc
import http.server
import json
import queue
import threading

import pytest

import pylibcluster as cluster
from conftest import PATIENCE

SUCCESS = b"HTTP/1.0 200 OK\r\n\r\n"


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.server.freezes and self.server.bodies:
            self.rfile.read()
        else:
            self.wfile.write(SUCCESS)

    def do_POST(self):
        self.server.bodies.append(json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        self.wfile.write(self.rfile.read() if self.server.freezes else self.server.responses.get(timeout=PATIENCE))


@pytest.fixture
def scripted(request):
    """Starts a master that responds to each call with the next text, and closes the connection."""
    def start(*responses, freezes=False):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.url, server.freezes = f"http://127.0.0.1:{server.server_port}", freezes
        server.bodies, server.responses = [], queue.Queue()
        for response in responses:
            server.responses.put(response)
        threading.Thread(target=server.serve_forever, args=[0.01]).start()
        request.addfinalizer(server.server_close)
        request.addfinalizer(server.shutdown)
        return server

    return start


def test_a_lost_change_is_repeated_with_its_key(scripted):
    master = scripted(b"", SUCCESS + b"{}", SUCCESS + b"{}")
    with cluster.SyncHttpClient(master.url) as client:
        client.service_api.restart("web")
        client.service_api.restart("web")
    first, again, other = master.bodies
    assert first == again != other
    pytest.raises(cluster.Closed, client.job_api.list)


@pytest.mark.parametrize("response, name, may_have_run", [
    (b"", "no leader", True),
    (b"HTTP/1.0 502 Bad Gateway\r\n\r\n", "no leader", True),
    (b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n-1\r\n", "no leader", True),
    (b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n{}", "no leader", True),
    (SUCCESS + b"<html>", "protocol error", True),
    (b'HTTP/1.0 404 No\r\n\r\n{"error": "there is no POST /x", "code": "not_found"}', "unsupported", False)])
def test_a_command_is_not_repeated_and_says_whether_it_may_have_run(scripted, response, name, may_have_run):
    master = scripted(response, SUCCESS + b"{}")
    with cluster.SyncHttpClient(master.url) as client:
        error = pytest.raises(cluster.ClusterError, client.exec_api.run, "web", ["true"]).value
    assert (error.name, error.may_have_been_applied, len(master.bodies)) == (name, may_have_run, 1)


def test_events_resume_and_logs_fail(scripted):
    torn = SUCCESS + b'{"cursor": "c7"}\n{'
    master = scripted(torn, SUCCESS + b'{"cursor": "c8"}\n', torn)
    with cluster.SyncHttpClient(master.url) as client:
        assert [batch.cursor for batch in client.monitoring_api.events()] == ["c7", "c8"]
        assert master.bodies[1]["cursor"] == "c7"
        logs = client.task_api.logs("web")
        next(logs)
        for _ in range(2):
            assert not pytest.raises(cluster.NoLeader, next, logs).value.may_have_been_applied


def test_a_read_that_times_out_loses_no_value(scripted):
    master = scripted()
    with cluster.SyncHttpClient(master.url) as client:
        events, batch = client.monitoring_api.events(timeout=0.05), None
        pytest.raises(cluster.TimedOut, next, events)
        master.responses.put(SUCCESS + b'{"cursor": "c7"}\n')
        for _ in range(PATIENCE * 20):
            try:
                batch = batch or next(events)
            except cluster.TimedOut:
                continue
    assert batch.cursor == "c7" and len(master.bodies) == 1


def test_a_call_leaves_a_frozen_master(scripted):
    with cluster.SyncHttpClient([scripted(freezes=True).url, scripted(SUCCESS + b"[]").url], timeout=4) as client:
        assert client.job_api.list() == []


def test_a_dropped_client_ends_its_thread(scripted):
    master, before = scripted(SUCCESS + b"[]"), set(threading.enumerate())
    client = cluster.SyncHttpClient(master.url).with_project("shop")
    [thread] = set(threading.enumerate()) - before
    assert client.job_api.list() == []
    del client
    gc.collect()
    thread.join(PATIENCE)
    assert not thread.is_alive()


def test_options_are_checked(scripted, tmp_path):
    url = scripted().url
    for problem, options in (("write https://HOST:PORT", {"urls": url.removeprefix("http://")}),
                             ("has no TLS", {"urls": url, "authorities": tmp_path / "ca.pem"}),
                             ("ca.pem", {"urls": url.replace(":", "s:", 1), "authorities": tmp_path / "ca.pem"}),
                             ("cluster login", {"context": "local"})):
        with pytest.raises(cluster.InvalidArgument, match=problem):
            cluster.HttpClient(**options)
    (tmp_path / "token").write_text("\n")
    with cluster.SyncHttpClient(url, token_file=tmp_path / "token") as client:
        pytest.raises(cluster.PermissionDenied, client.job_api.list)
